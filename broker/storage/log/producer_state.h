/* What a log remembers of idempotent and transactional producers: enough to answer a retry with the original offset and to
 * refuse a gap (I-DUP, I-GAP, I-EPOCH, I-NOSTATE). Pure: no clock, no files. Owner: the log.
 *
 * The state is a function of the batches in the log (I-REPL): a follower, or a leader after a restart, gives the same answers.
 * Only the expiry depends on a clock. It counts the time since this process last saw the producer, by the monotonic clock. It does not use
 * record timestamps, because clients choose them, nor the wall clock: after a jump by a day, the log would forget a producer and append its
 * retry again. */
#ifndef SKIFF_BROKER_STORAGE_LOG_PRODUCER_STATE_H
#define SKIFF_BROKER_STORAGE_LOG_PRODUCER_STATE_H

#include "common/attr.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/writer.h"

#define PRODUCER_NO_SEQUENCE        (-1)
#define PRODUCER_SNAPSHOT_BYTES_MAX ((int64_t)256 * 1024 * 1024)

struct producer_batch {
    int32_t last_sequence;
    int32_t offset_delta; /* last offset - base offset; also last sequence - first sequence, unless that wraps around */
    int64_t last_offset;
    int64_t timestamp_ms; /* largest in the batch */
};

struct producer {
    int64_t id;
    int16_t epoch;
    uint8_t batch_count;
    bool is_marker_inclusive;                             /* the last marker may have ended a transaction of its own epoch */
    int32_t coordinator_epoch;                            /* of the last transaction marker; -1: none */
    int64_t txn_first_offset;                             /* of the open transaction; -1: none */
    int64_t txn_opened_us;                                /* as seen_us, for its first batch */
    int64_t marker_end;                                   /* the offset after the last marker, if this process has seen that; otherwise 0 */
    int64_t last_timestamp_ms;                            /* of the last batch or marker */
    int64_t seen_us;                                      /* monotonic clock: when its last batch came, or when this process loaded it */
    struct producer_batch batches[PRODUCER_BATCHES_KEPT]; /* of this epoch, oldest first */
};

struct producer_state {
    struct map producers;   /* by id */
    struct producer **open; /* those with an open transaction, by its first offset */
    uint32_t open_transactions, open_capacity;
    int64_t forgotten_marker_end; /* the greatest marker_end of the expired producers */
};

/* What a leader knows of a batch besides its bytes. Zeros: it is a client's, and has no guard (broker/replication/replica_txn.h). */
struct producer_origin {
    bool is_coordinator; /* its sequence numbers mean nothing */
    bool is_v2;          /* each transaction has an epoch of its own (KIP-890) */
    bool is_guarded;
    int64_t guarded_end; /* where the log ended when the guard was taken */
};

/* A transaction that a marker has ended: an entry of Kafka's .txnindex, if it was aborted. */
struct ended_txn {
    int64_t producer_id;
    int64_t first_offset; /* -1: the batch has ended none */
    int64_t marker_offset;
    int64_t stable_offset; /* no transaction that ends later begins below it */
    bool is_aborted;
};

/* The fields of a batch header that are needed here. */
struct producer_event {
    int64_t producer_id; /* >= 0 */
    int16_t producer_epoch;
    int32_t first_sequence; /* data batches */
    int32_t offset_delta;
    int64_t base_offset;
    int64_t timestamp_ms;
    bool is_transactional;
    bool is_marker;            /* the end of a transaction */
    int32_t coordinator_epoch; /* markers */
    bool is_abort;             /* markers */
    struct producer_origin origin;
};

enum producer_verdict {
    PRODUCER_OK,
    PRODUCER_DUPLICATE,
    PRODUCER_OUT_OF_ORDER,
    PRODUCER_OLD_EPOCH,
    PRODUCER_OLD_COORDINATOR,
    PRODUCER_BAD_TXN_STATE
};

void producer_state_init(struct producer_state *state, uint64_t seed);
void producer_state_deinit(struct producer_state *state);
void producer_state_clear(struct producer_state *state);

/* Whether a leader may append this. Ignores base_offset, and changes nothing. With PRODUCER_DUPLICATE *original is the batch that the log
 * has already. */
enum producer_verdict producer_state_check(const struct producer_state *state, const struct producer_event *event,
                                           const struct producer_batch **original);
/* The state of a producer before an append. */
struct producer_undo {
    struct producer before;
    bool is_new;
};
/* To be called for every appended batch. Only a leader calls producer_state_check() first: a follower and recovery accept the order in the
 * log. */
struct ended_txn producer_state_append(struct producer_state *state, const struct producer_event *event, int64_t now_us);
/* To be called before producer_state_append() if the write may still fail: producer_state_undo() then restores the producer. Several
 * appends must be undone in reverse order. */
void producer_state_prepare_undo(const struct producer_state *state, int64_t producer_id, struct producer_undo *undo);
void producer_state_undo(struct producer_state *state, const struct producer_undo *undo);
/* Forgets producers that were not seen for `expiration_ms`, but never one with an open transaction (I-EXPIRE). */
void producer_state_expire(struct producer_state *state, int64_t now_us, int64_t expiration_ms);
/* The same, but only for those that have had a marker. */
void producer_state_expire_transactional(struct producer_state *state, int64_t now_us, int64_t expiration_ms);
/* For record_batch_forgets_producers(). */
void producer_state_forget_all(struct producer_state *state);
const struct producer *producer_state_get(const struct producer_state *state, int64_t producer_id);
static inline uint32_t producer_state_count(const struct producer_state *state) { return map_count(&state->producers); }
/* The first offset of the oldest open transaction; -1: none. */
int64_t producer_state_first_unstable(const struct producer_state *state);

/* producer_state_append() for a state that is only to find where transactions begin and end. It forgets each producer at its marker. */
struct ended_txn producer_state_follow_txn(struct producer_state *state, const struct producer_event *event);
/* Every change of txn_first_offset goes through this. -1: none. */
void producer_state_set_txn(struct producer_state *state, struct producer *producer, int64_t first_offset);

/* The last sequence number of a batch with offset_delta + 1 records. After INT32_MAX comes 0. */
int32_t producer_last_sequence(int32_t first_sequence, int32_t offset_delta);

/* Kafka's .snapshot file. An entry has room for one batch, so a producer with several batches gets several entries, oldest first. Kafka
 * keeps only the last entry of an id, which is the one that it would have written itself. We read all of them.
 *
 * The batches from `end` on are left out. Whoever appends those to it gets this state again, except that a transaction which has ended
 * seems to begin at `end` or later. */
void producer_snapshot_write_below(const struct producer_state *state, int64_t end, struct writer *w);
/* Returns false if the bytes are not a whole snapshot. The state is then empty. */
NODISCARD bool producer_snapshot_parse(struct producer_state *state, struct slice bytes, int64_t now_us);

#endif
