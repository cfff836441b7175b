/* Which member of a share group has which record of one partition, as a state machine. Kafka calls this a share-partition.
 *
 *      available --acquire--> acquired --accept--> accepted
 *          ^                     | | |
 *          +-- release, or the --+ | +--reject--> [archiving -->] archived
 *              lock runs out       +--the same at the last delivery--^
 *
 * The window reaches from the first record that is not over to the last one that was looked at. A change takes effect at once, and is
 * collected for the next save. That a record is acquired is never saved: the next leader hands it out again.
 *
 * Time comes with each call. One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_WINDOW_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_WINDOW_H

#include "broker/coordinators/share/core/share_progress.h"
#include "proto/errors.h"

/* The most ranges that a window can fall into, so that its snapshot fits into the default max.message.bytes. */
#define SHARE_RANGES_MAX 30000

/* The group's settings. They may change between calls. */
struct share_rules {
    int32_t delivery_limit, locks_max, lock_ms;
    int32_t backoff_ms; /* before the second delivery; 0: records come again at once */
    bool may_renew, has_dead_letters;
};

/* Neighbouring records that are alike. */
struct share_span {
    int64_t first, last;
    enum delivery_state state;
    int16_t deliveries;
    bool was_delayed, is_rejected;
    int64_t until_ms; /* ACQUIRED: the end of the lock. AVAILABLE: when it is due; 0: now */
    uint64_t owner;   /* ACQUIRED: the member. ARCHIVING: the number of the save that has this state */
    /* The records that were first delivered together. After failures they are delivered in ever smaller parts. */
    int64_t lot_first, lot_size;
};

struct share_counters {
    uint64_t delivered, accepted, released, rejected, expired, archived;
};

struct share_window {
    int64_t start, end;
    struct share_span *spans; /* they cover [start, end) */
    uint32_t count, capacity;
    struct share_progress unsaved;
    bool has_unsaved;
    uint64_t saves_begun, saves_done;
    struct share_counters *counters; /* the caller's */
};

/* `stored` has a start. */
void share_window_init(struct share_window *window, const struct share_progress *stored, struct share_counters *counters);
void share_window_deinit(struct share_window *window);

/* ---- handing out ---- */

/* A stretch of the log. Runs follow each other without a gap. */
struct share_run {
    int64_t first, last;
    int64_t due_ms;    /* on the monotonic clock */
    uint32_t at, size; /* of the record batch that it is a part of; size 0: it has nothing to deliver */
};

/* What a fetch still wants. share_window_acquire() counts it down. */
struct share_wish {
    uint64_t member;
    int64_t records, bytes;
    int32_t lot_size;
    bool is_exact;    /* otherwise a record batch is handed out to its end */
    bool has_records; /* until then a record batch may be larger than `bytes` */
};

/* What a fetch has got from one partition. The arrays are on the heap. */
struct share_grant {
    struct share_progress acquired; /* only its ranges; neighbours are not joined */
    int64_t next;                   /* a fetch gets its records in their order, so only those from here on; INT64_MAX: no more */
    struct share_bytes {
        uint32_t at, size;
    } * bytes;
    uint32_t bytes_count, bytes_capacity;
    int64_t batch_end; /* of the last record batch that it has */
};

/* The first offset from `from` on that could be handed out, if the log has it. SHARE_UNKNOWN: none. */
int64_t share_window_next(const struct share_window *window, const struct share_rules *rules, int64_t from);
/* Acquires records from share_window_next(grant->next) on, which the runs must have. Adds to the grant. Returns whether anything has
 * changed: it also passes over what is void or not due. */
bool share_window_acquire(struct share_window *window, const struct share_rules *rules, const struct share_run *runs, uint32_t run_count,
                          struct share_wish *wish, struct share_grant *grant, int64_t now_ms);

/* ---- taking back ---- */

/* The numbers are Kafka's. */
enum share_ack_type { SHARE_ACK_GAP, SHARE_ACK_ACCEPT, SHARE_ACK_RELEASE, SHARE_ACK_REJECT, SHARE_ACK_RENEW };
struct share_ack {
    int64_t first, last;
    const int8_t *types; /* one for all, or one for each */
    int32_t type_count;
};
/* Whether they are in order, and have possible numbers. */
bool share_acks_are_sound(const struct share_ack *acks, int32_t count, bool may_renew);
/* Takes all of these sound acknowledgements, or none: then *why is a static text. */
enum kafka_error share_window_acknowledge(struct share_window *window, const struct share_rules *rules, uint64_t member,
                                          const struct share_ack *acks, int32_t count, int64_t now_ms, const char **why);
/* The member has gone. */
void share_window_release(struct share_window *window, const struct share_rules *rules, uint64_t member, int64_t now_ms);
/* Ends locks and delays. The second says when that is needed next; INT64_MAX: the window has neither. */
void share_window_tick(struct share_window *window, const struct share_rules *rules, int64_t now_ms);
int64_t share_window_deadline(const struct share_window *window);
/* The rules for delays have changed, so the records are looked at again. */
void share_window_forget_delays(struct share_window *window);
/* The log begins at `log_start` now. Members keep what they have. Returns the number of offsets that were still to be delivered. */
int64_t share_window_skip_to(struct share_window *window, int64_t log_start);
/* Whether a member has a record, a record waits for its next delivery, or a dead letter is to be written. The wait is not saved. */
bool share_window_is_in_use(const struct share_window *window);

/* ---- dead letters ---- */

int64_t share_window_count_archiving(const struct share_window *window);
/* The first records that are archiving, and saved as such; NULL: none. Valid until the window changes. */
const struct share_span *share_window_dead_letters(const struct share_window *window);
void share_window_archive(struct share_window *window, int64_t first, int64_t last);

/* ---- saving: one at a time ---- */

/* The number of the save that will have all changes so far. */
static inline uint64_t share_window_save_needed(const struct share_window *window) { return window->saves_begun + window->has_unsaved; }
/* Returns the changes, which the caller frees. When they are stored, it sets saves_done. */
struct share_progress share_window_begin_save(struct share_window *window);

#endif
