/* Batches whose leader was replaced before it could acknowledge them (Q-ACK).
 *
 * The new leader has most of them. A producer without idempotence would send them again after an error, and store them twice. So the former
 * leader goes on waiting as a follower, and acknowledges a batch that it still has when the high watermark passes it. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_DOUBT_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_DOUBT_INTERNAL_H

#include "broker/replication/replica_manager.h"

struct doubts {
    struct replica_manager *manager;
    struct list waiters; /* struct produce_waiter */
    struct env_timer timer;
    void (*settle)(struct produce_partition *part, bool is_committed);
};

void doubts_init(struct doubts *doubts, void (*settle)(struct produce_partition *part, bool is_committed));
void doubts_deinit(struct doubts *doubts, struct env *env);
/* Takes a batch whose wait has failed. False: it must be refused at once. purgatory_cancel() takes it out again. */
bool doubts_add(struct doubts *doubts, struct produce_partition *part);
/* The new leader has committed the records of this epoch below `end`. A truncation on a slow disk would hide that for several flushes. */
void doubts_confirm(struct doubts *doubts, struct topic_id_partition target, int32_t leader_epoch, int64_t end);
/* Settles the batches whose fate is known or whose time is over, and all if the manager stops. */
void doubts_check(struct doubts *doubts);

#endif
