/* broker/storage/disks/group_commit.h for a leader whose log has direct writes. Smaller appends share the flushes of the journal. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_GROUP_COMMIT_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_GROUP_COMMIT_INTERNAL_H

#include "broker/replication/replica_internal.h"

void replica_group_commit_on_append(const struct replica *replica, uint32_t batches);
void replica_group_commit_on_flush(const struct replica *replica, uint32_t queued);
/* If so, `resume` is called when the time is over. */
bool replica_group_commit_waits(const struct replica *replica, uint32_t queued, void (*resume)(const struct replica *replica));
void replica_group_commit_forget(const struct replica *replica);

#endif
