/* One loop of a broker (broker_node.h), for whoever runs and watches the loops. The functions are for that loop's thread. */
#ifndef SKIFF_BROKER_SERVER_BROKER_SHARD_H
#define SKIFF_BROKER_SERVER_BROKER_SHARD_H

#include "common/env.h"

struct broker_shard;
struct image;
struct metrics;
struct replica_manager;

/* Whether clients can be served and every replica has begun to lead or follow. If not, `reason` says why. If so,
 * *lagging_count is the number of replicas that have yet to join their ISR. */
#define BROKER_REASON_MAX 160
bool broker_shard_is_ready(const struct broker_shard *shard, char reason[static BROKER_REASON_MAX], size_t *lagging_count);
/* Adds its metrics. The pages of a node's shards make one with metrics_merge(). With several shards they lack the lags of groups. */
void broker_shard_measure(const struct broker_shard *shard, struct metrics *metrics);
/* For each committed offset on the page whose partition has a replica here, adds the lag. */
void broker_shard_measure_lags(const struct broker_shard *shard, struct metrics *metrics);
/* For the tests' checkers. */
struct replica_manager *broker_shard_replicas(const struct broker_shard *shard);
const struct image *broker_shard_image(const struct broker_shard *shard);

#endif
