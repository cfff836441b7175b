/* The memory that a shard's logs take to remember producers (BUDGET_PRODUCER_BYTES).
 *
 * A log that forgets an idempotent producer may append its retry again, so a full budget refuses new producers instead. Only transactional
 * ones make room early: once their transaction has ended, its coordinator refuses their retries. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_PRODUCERS_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_PRODUCERS_INTERNAL_H

#include "broker/replication/replica_manager.h"

#define NO_ROOM_FOR_PRODUCERS                                                                                                              \
    "The memory for the state of producers, or this user's share of it, is full. Lower producer.id.expiration.ms, let applications "       \
    "reuse their producers, or give the broker more memory."

/* All zeros is valid. */
struct producer_census {
    size_t count; /* as last counted, and the new producers that were admitted since */
    int64_t next_count_us;
    /* Logs do not know whose a producer is. So only the user who has brought most of them is tracked, by how many more than all others. */
    uint64_t largest_user;
    size_t lead;
};

/* Forgets the producers that have expired, and counts the others. */
void replica_producers_sweep(struct replica_manager *m);
/* Whether a log of a leader may get to know another producer. */
NODISCARD bool replica_producers_admit(struct replica_manager *m, uint64_t user);

#endif
