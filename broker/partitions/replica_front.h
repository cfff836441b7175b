/* On a full disk, makes retention.bytes and DeleteRecords free space inside the first segment of a log, which may be its only one.
 *
 * The replicas of the full directory take turns. Each moves its log start, waits until that is durable, and copies what stays of the
 * segment into the reserved space. The round ends when the directory no longer fills. One owner thread: the manager's. */
#ifndef SKIFF_BROKER_PARTITIONS_REPLICA_FRONT_H
#define SKIFF_BROKER_PARTITIONS_REPLICA_FRONT_H

#include "broker/partitions/replica_internal.h"

struct front_cuts *front_cuts_create(struct replica_manager *manager);
/* Begins a round in the full directory, unless one is under way. */
void front_cuts_begin(struct front_cuts *cuts, const struct log_dir *dir);
void front_cuts_stop(struct front_cuts *cuts);
void front_cuts_destroy(struct front_cuts *cuts);

#endif
