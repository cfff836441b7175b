/* Asks for the offsets and the status of each table whose topic has a replica on this shard (proto/table_status.h). The replicas keep what
 * the table lacks, and the metrics show how it does. Without tables it has no timer and no connection. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_SERVER_TABLE_WATCH_H
#define SKIFF_BROKER_SERVER_TABLE_WATCH_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/replication/replica_manager.h"

struct table_watch;

/* All of these outlive it. `interval_ms` is log.retention.check.interval.ms. */
struct table_watch *table_watch_create(struct env *env, const struct image *image, struct replica_manager *replicas,
                                       const struct group_coordinator *groups, int64_t interval_ms);
void table_watch_apply(struct table_watch *watch, const struct image_delta *delta);
/* These two take NULL. */
void table_watch_stop(struct table_watch *watch);
void table_watch_destroy(struct table_watch *watch);
void table_watch_measure(const struct table_watch *watch, struct metrics *metrics);
/* The sum of skiff_table_partitions_behind, which the watch keeps current. */
const int32_t *table_watch_partitions_behind(const struct table_watch *watch);

#endif
