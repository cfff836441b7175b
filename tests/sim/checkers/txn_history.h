/* The transactions of a simulated cluster, and what the clients have learned of their outcomes.
 *
 * A write is one batch for a partition, or one offset for a group. A record names its transaction, write and index. An offset is the number
 * of its transaction, and is committed for the partition that has the number of the transactional id.
 *
 * Answers to EndTxn, Fetch, ListOffsets and OffsetFetch each tell something about an outcome. They must all agree:
 *
 *   T-ATOM   a transaction has one outcome, in all its partitions and offsets, on every replica; in the end a committed one is whole
 *   T-G1A    no record or offset is read as committed unless its producer has asked to commit it
 *   T-DIRTY  nothing at or above the last stable offset is handed to a read_committed consumer
 *   T-LSO    the last stable offset is at most the high watermark, and does not go back in a leader epoch
 *   T-EPOCH  a producer cannot commit after another one has taken over its id
 *   T-SELF   a producer is fenced or refused only after a timeout, or when another one has asked for its id
 *   T-OFF    an offset is not older than one that was read before; with require_stable, than one that was committed before
 *   T-HANG   when the faults are over, all partitions and offsets become stable, and every id can be used
 *
 * L-OFF1, I-DUP, I-GAP and Q-LOST (workload.h) hold for these records, too. */
#ifndef SKIFF_TESTS_SIM_CHECKERS_TXN_HISTORY_H
#define SKIFF_TESTS_SIM_CHECKERS_TXN_HISTORY_H

#include "tests/sim/workloads/workload.h"

#define TXN_IDS         3
#define TXN_GROUPS      2
#define TXN_PARTITIONS  (TXN_IDS + 1) /* in two topics */
#define TXN_COUNT_MAX   2048          /* in a run */
#define TXN_WRITES_MAX  5
#define TXN_RECORDS_MAX 3 /* in a write */

enum model_outcome { MODEL_UNDECIDED, MODEL_COMMITTED, MODEL_ABORTED };

struct model_write {
    uint32_t target;                        /* a partition, or a group */
    uint32_t record_count;                  /* 0: it is an offset */
    int64_t base_offset;                    /* -1: unknown */
    uint8_t final_readers[TXN_RECORDS_MAX]; /* a bit for each client whose final read found the record */
};
struct model_txn {
    uint32_t number, id;
    int64_t began_us, producer_id;
    int16_t epoch;
    struct model_write writes[TXN_WRITES_MAX];
    uint32_t write_count;
    bool is_commit_asked; /* after all writes were acknowledged */
    bool is_of_zombie;    /* when the commit was asked for, another producer had the id */
    enum model_outcome outcome;
    const char *witness; /* what first told the outcome ... */
    int64_t known_us;    /* ... and when */
};
/* The first bytes of a record's value. */
struct model_record {
    uint16_t txn;
    uint8_t write, index;
};

struct txn_counts {
    uint64_t commits, aborts, fencings, timeouts, new_producer_ids, records_read, records_skipped, offsets_read, offsets_unstable;
    uint64_t seen_open;
};
struct txn_history {
    struct workload *workload;
    struct model_txn txns[TXN_COUNT_MAX];
    uint32_t count;
    struct txn_counts counts;
    int64_t init_lingers_until_us[TXN_IDS]; /* an InitProducerId without an answer may still arrive */
    bool has_clock_jumped;                  /* a transaction may look older than it is */
    /* Drawn from the seed. */
    int16_t version;     /* transaction.version */
    int16_t first_epoch; /* of a new id */
    int32_t timeout_ms;
    int32_t id_expiration_ms, hanging_grace_ms; /* 0: the defaults, which no run reaches */
    uint32_t mishap_percent;                    /* of the producers' requests come late, come twice or lose their answer */
    bool has_zombies;
    /* A producer of that id sends a request to `node`. The context is the workload's. */
    void (*on_request)(void *context, int16_t api_key, int32_t node, int32_t coordinator);
};

/* The first record of a write shares its key with those of the next few transactions of its id. The others have keys of their own. */
uint32_t txn_history_key(const struct txn_history *history, struct model_record record);
void txn_history_learn(struct txn_history *history, struct model_txn *txn, enum model_outcome outcome, const char *witness);
/* Someone was told where the write is. */
void txn_history_place(struct txn_history *history, struct model_txn *txn, uint32_t write, int64_t base_offset);
/* A broker called the records of the partition below `offset` stable. */
void txn_history_stable(struct txn_history *history, uint32_t partition, int64_t offset);
/* An OffsetFetch that left at `asked_us` found `offset` (-1: none). */
void txn_history_offset(struct txn_history *history, uint32_t group, uint32_t id, int64_t offset, bool is_stable, int64_t asked_us);
/* Behind the last record of the partition whose offset is known. */
int64_t txn_history_end(const struct txn_history *history, uint32_t partition);
/* After every client has read all partitions. */
void txn_history_check_final(struct txn_history *history);

#endif
