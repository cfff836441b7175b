/* Pings this broker's neighbours, and reports the unhealthy ones to the controller. The rules are in broker/cluster/neighbours.h.
 *
 * Pings leave only after a round through all shards, so one loop that hangs silences the node.
 *
 * A broker that is no longer trusted has probably been replaced. If it gets no metadata that says so, its clients would wait for their own
 * timeouts. So it closes their connections, a few times, which makes them look for the leaders. If a neighbour shows it that there is
 * newer metadata, it also refuses Metadata requests. It serves all else, because it may have the only replica of a partition.
 *
 * A producer without idempotence stores a batch twice if it gets no answer. So a broker that still makes progress, and is only slow,
 * answers the requests that it has begun before it closes a connection. While its flush is late, it does so for such
 * producers alone.
 *
 * One owner thread: the first shard's, except where a function takes a shard. */
#ifndef SKIFF_BROKER_SERVER_HEALTH_CHECK_H
#define SKIFF_BROKER_SERVER_HEALTH_CHECK_H

#include "proto/net/connection.h"

struct broker_node;
struct broker_shard;
struct health_check;

struct health_check *health_check_create(struct broker_node *node);
/* Both take NULL, too. */
void health_check_destroy(struct health_check *check);
void health_check_on_metadata(struct health_check *check);
/* Answers a PRIVATE_API_PING. */
enum request_progress health_check_on_ping(struct broker_shard *shard, struct request *request);

#endif
