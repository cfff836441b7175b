/* What the files of the transaction coordinator share. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_CORE_TXN_INTERNAL_H

#include "broker/coordinators/transactions/core/txn_shard.h"

/* ---- txn_rules.c: each function turns `value` into the state that follows, and changes nothing in the shard ---- */

enum txn_verdict {
    TXN_ANSWER,      /* the request has its answer, and the state stays */
    TXN_WRITE,       /* the request has its answer, which counts when the new state is committed */
    TXN_WRITE_FIRST, /* an open transaction is aborted; afterwards the request is judged again */
    TXN_NEEDS_ID,    /* the shard has no spare producer id */
};

/* `value` must not be prepared. New partitions are in the arena. */
enum txn_verdict txn_judge(const struct txn_shard *shard, struct txn_request *request, struct txn_value *value, struct arena *arena);
/* An abort that the producer did not ask for. TXN_WRITE or TXN_NEEDS_ID. */
enum txn_verdict txn_force_abort(const struct txn_shard *shard, struct txn_value *value);
void txn_complete(struct txn_value *value);
/* Whether the request's producer has an ongoing transaction with all the request's partitions. */
bool txn_covers(const struct txn_value *value, const struct txn_request *request);
/* Asserts that one state may follow the other (T-SM, T-EPOCH). */
void txn_check_transition(const struct txn_value *from, const struct txn_value *to);

/* ---- txn_entry.c ---- */

struct txn_entry *txn_entry_obtain(struct txn_shard *shard, struct slice id);
void txn_entry_destroy(struct txn_shard *shard, struct txn_entry *entry);
/* Makes a committed record the entry's state. `record` is NULL for a tombstone. False: malformed, and nothing has changed. */
NODISCARD bool txn_entry_replay(struct txn_shard *shard, struct txn_entry *entry, struct buf *record);
/* Does all that the entry can do now, and sets its timer. This and the next function destroy an entry of which nothing is left. */
void txn_entry_advance(struct txn_shard *shard, struct txn_entry *entry);
void txn_entry_appended(struct txn_shard *shard, struct txn_entry *entry, bool is_committed);
void txn_entry_expire(struct txn_shard *shard, struct txn_entry *entry);
void txn_request_finish(struct txn_shard *shard, struct txn_request *request, enum kafka_error error);

#endif
