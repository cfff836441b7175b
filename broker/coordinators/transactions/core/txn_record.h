/* The records of __transaction_state, with Kafka's own keys and values. A record holds the whole state of one transactional id, so the
 * newest one is all that counts. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_RECORD_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_RECORD_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/buf.h"

/* The numbers are those in the records. */
enum txn_state {
    TXN_EMPTY,
    TXN_ONGOING,
    TXN_PREPARE_COMMIT,
    TXN_PREPARE_ABORT,
    TXN_COMPLETE_COMMIT,
    TXN_COMPLETE_ABORT,
    TXN_DEAD,                /* the id has no record, or a tombstone */
    TXN_PREPARE_EPOCH_FENCE, /* only a name that ListTransactions must know */
    TXN_STATE_COUNT
};
/* Kafka's: "PrepareCommit". */
const char *txn_state_name(enum txn_state state);
static inline bool txn_is_prepared(enum txn_state state) { return state == TXN_PREPARE_COMMIT || state == TXN_PREPARE_ABORT; }
static inline bool txn_is_open(enum txn_state state) { return state == TXN_ONGOING || txn_is_prepared(state); }

struct txn_producer {
    int64_t id;
    int16_t epoch;
};
#define TXN_NO_PRODUCER ((struct txn_producer){-1, -1})

struct txn_partition {
    struct slice topic;
    int32_t partition;
    bool is_missing; /* only in the answer to TXN_VERIFY */
};

struct txn_value {
    enum txn_state state;
    struct txn_producer producer;
    /* What `producer` was before its epoch was last raised. The epoch is -1 unless that client may still ask for the new one: it has not
     * been fenced, and has not used the new one yet. */
    struct txn_producer last;
    int64_t next_producer_id; /* takes over when the transaction is complete, because the epochs have run out; or -1 */
    int16_t version;          /* 2: the transaction's end raises the epoch; otherwise 0 */
    int32_t timeout_ms;
    int64_t started_ms, updated_ms;   /* wall clock */
    struct txn_partition *partitions; /* sorted, each once; only of an open transaction */
    size_t partition_count;
};
#define TXN_NO_VALUE                                                                                                                       \
    ((struct txn_value){.state = TXN_DEAD, .producer = {-1, -1}, .last = {-1, -1}, .next_producer_id = -1, .started_ms = -1})

/* Sorts the partitions and removes those that come twice. */
void txn_value_sort(struct txn_value *value);
bool txn_value_has(const struct txn_value *value, const struct txn_partition *partition);
/* How many partitions from `first` on have its topic. */
size_t txn_value_run(const struct txn_value *value, size_t first);
/* The numbers of these `count` partitions. */
int32_t *txn_value_numbers(const struct txn_value *value, size_t first, size_t count, struct arena *arena);

struct buf *txn_record_key(struct slice transactional_id);
/* NULL for TXN_DEAD. Without `is_flexible` (transaction.version 0) the record has version 0 unless that would lose something. */
struct buf *txn_record_value(const struct txn_value *value, bool is_flexible);
/* False: malformed, or of an unknown kind. */
NODISCARD bool txn_record_parse_key(struct slice key, struct slice *transactional_id);
/* The same. Null bytes give TXN_DEAD. The caller frees value->partitions, whose topics point into `bytes`. */
NODISCARD bool txn_record_parse_value(struct slice bytes, struct txn_value *value);

#endif
