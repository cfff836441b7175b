/* Throttled replication (KIP-73). Limits how fast this node sends the replicas that are named in leader.replication.throttled.replicas, and
 * how fast it fetches those in follower.replication.throttled.replicas.
 *
 * All bytes of a throttled replica count. But only followers that are not in sync have to wait, so that a throttle never pushes a replica
 * out of the ISR. kafka-reassign-partitions sets rates and lists with --throttle, and removes them with --verify. Without a rate, or
 * without a list, nothing is counted. Kafka averages over eleven seconds; here a bucket holds one second's worth, and one fetch of a
 * partition takes no more. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_THROTTLE_H
#define SKIFF_BROKER_REPLICATION_REPLICA_THROTTLE_H

#include "common/token_bucket.h"
#include "controller/metadata/image.h"

enum throttle_side { THROTTLE_LEADER, THROTTLE_FOLLOWER, THROTTLE_SIDES };

/* The throttled.rate of this side, as it is set for the broker or for all brokers. If neither is set: `otherwise`, where INT64_MAX means no
 * limit. */
double replica_throttle_rate(const struct image *image, int32_t broker_id, enum throttle_side side, int64_t otherwise);
/* The same for any setting that is a rate. */
double replica_throttle_named_rate(const struct image *image, int32_t broker_id, const char *name, int64_t otherwise);
/* Whether the topic's throttled.replicas of this side names the broker's replica. */
bool replica_throttle_names(const struct image_topic *topic, int32_t partition, int32_t broker_id, enum throttle_side side);

#endif
