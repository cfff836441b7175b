/* On a full disk, makes retention.bytes and DeleteRecords free space inside the first segment of a log, which may be its only one.
 *
 * The replicas of all full directories take turns. Each moves its log start, waits until that is durable, and copies what stays of the
 * segment into the reserved space. A directory that no longer fills is passed over. One owner thread: the manager's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_FRONT_H
#define SKIFF_BROKER_REPLICATION_REPLICA_FRONT_H

#include "broker/replication/replica_internal.h"

struct front_cuts *front_cuts_create(struct replica_manager *manager);
/* Begins a round, unless one is under way. */
void front_cuts_begin(struct front_cuts *cuts);
void front_cuts_stop(struct front_cuts *cuts);
void front_cuts_destroy(struct front_cuts *cuts);

#endif
