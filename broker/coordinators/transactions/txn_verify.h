/* Asks the coordinator of a transactional id whether partitions belong to its open transaction, before their first batch is appended
 * (KIP-890). With transactions v2 the same question adds them. The coordinator may be this broker or another one.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_VERIFY_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_VERIFY_H

#include "common/slice.h"
#include "proto/errors.h"

struct txn_coordinator;

struct txn_verify_partition {
    struct slice topic;
    int32_t partition;
    /* The result. NONE, or:
     *
     *  - TRANSACTION_ABORTABLE: the partition is not in the transaction.
     *
     *  - INVALID_PRODUCER_EPOCH or INVALID_PRODUCER_ID_MAPPING: this is not the producer that has the id now.
     *
     *  - CONCURRENT_TRANSACTIONS: the transaction before is slow to end. The client should try again.
     *
     *  - COORDINATOR_NOT_AVAILABLE: no coordinator could answer, for whatever reason. The client should try again.
     *
     *  - INVALID_REQUEST: the id is null or empty, or the transaction would have too many partitions. */
    enum kafka_error error;
};

/* A part of the caller's state. It and `partitions` must live until done() or txn_verify_cancel(). The texts are copied. */
struct txn_verify {
    struct slice transactional_id;
    int64_t producer_id;
    int16_t producer_epoch;
    bool is_adding; /* v2: Produce 12+, TxnOffsetCommit 5+ */
    struct txn_verify_partition *partitions;
    size_t partition_count;
    /* Called once, within seconds, and never inside txn_verify_start(). */
    void (*done)(struct txn_verify *verify, int64_t now_us);
    struct txn_question *question; /* NULL: not under way */
};

void txn_verify_start(struct txn_coordinator *coordinator, struct txn_verify *verify);
/* Forgets the question without done(). Does nothing if it is not under way. */
void txn_verify_cancel(struct txn_verify *verify);

#endif
