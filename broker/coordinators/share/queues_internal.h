/* What the files of this folder share. Only they include it.
 *
 * An event only changes a queue and wakes it. All that follows from that is done at the end of the loop's turn (queue.c: work_on_queue()).
 */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_QUEUES_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_SHARE_QUEUES_INTERNAL_H

#include "broker/coordinators/share/queues.h"
#include "common/log_limit.h"

struct queues {
    struct queues_options options;
    struct env *env;
    uint64_t seed;
    struct state_coordinator coordinator;
    struct state_caller states;
    struct peers *peers;
    struct map all;         /* state_key_write() -> struct queue */
    struct map sessions;    /* group and member -> struct share_session */
    struct map connections; /* tag -> the sessions of a connection */
    size_t entry_count;     /* of all sessions */
    struct list awake;      /* struct queue */
    struct list due;        /* struct share_call that may be complete */
    struct list chunks;     /* struct queue with a chunk, the last used at the end */
    size_t chunk_bytes;
    struct soon work;
    struct share_counters counters;
    uint64_t letter_count, lost_letter_count;
    struct log_limit state_log, letter_log, deletion_log;
    bool is_stopped;
};

/* ---- reading the partition, on whichever shard has it (queue_read.c) ---- */

struct queue_read;
struct read_wish {
    int64_t offset;    /* with is_lookup: a timestamp, or one of LIST_OFFSETS_… */
    bool is_lookup;    /* finds an offset, and reads no record */
    bool is_committed; /* read_committed */
    int32_t bytes_max;
    int64_t wait_ms;
};
struct read_outcome {
    enum kafka_error error;
    int64_t offset;    /* of a lookup; -1: none */
    int64_t log_start; /* -1: not known */
    struct buf *buf;   /* borrowed; NULL: no records */
    struct slice batches;
    const struct plog_aborted *aborted;
};
typedef void queue_read_fn(struct queue *queue, const struct read_wish *wish, const struct read_outcome *outcome);
/* *slot is the read until done() is called, which is never inside this call. */
void queue_read_start(struct queue *queue, struct queue_read **slot, struct read_wish wish, queue_read_fn *done);
const struct read_wish *queue_read_wish(const struct queue_read *read);
/* Does nothing if *slot is NULL. */
void queue_read_cancel(struct queue_read **slot);

/* ---- queues (queue.c, queue_chunk.c, queue_letters.c) ---- */

/* The record batches that were read last. Fetches that follow each other are served from them. */
struct queue_chunk {
    struct buf *buf; /* NULL: none */
    size_t position; /* of the first batch */
    struct share_run *runs;
    uint32_t run_count;
    int64_t read_us;
    struct list_node node; /* in queues->chunks */
};

/* The dead letters that are being written. */
struct queue_letters {
    struct share_span span;
    struct queue_read *read;
    struct peer_call produce;
    int64_t pause_until_us;
    int64_t began_us; /* the first attempt to write them; 0: there are none */
    bool had_copy, is_refused;
    enum { LETTERS_MANY, LETTERS_SINGLE, LETTERS_BARE } size; /* smaller each time that the topic finds them too large */
};

enum queue_phase {
    QUEUE_UNLOADED,
    QUEUE_LOADING,  /* its state is being read */
    QUEUE_PLACING,  /* the state has no start, and the log is asked for one */
    QUEUE_STARTING, /* that start is being saved: the next leader must not choose a later one */
    QUEUE_SERVING,
};

struct queue {
    struct queues *queues;
    struct state_key key; /* its group is owned */
    struct writer name;
    uint32_t users; /* entries of sessions */
    enum queue_phase phase;
    int32_t leader_epoch, state_epoch;
    int64_t state_created_ms;
    struct share_window window; /* while it serves */
    struct state_call state;
    int64_t stored_start, stored_over_count; /* as the last read or write had them */
    int64_t answered_us;                     /* of the last call */
    int64_t fetch_ended_us;
    int64_t placed;                          /* PLACING: the end of the log, once that is known */
    /* The settings as they were at this index of the metadata. */
    int64_t settings_index;
    struct share_rules rules;
    bool is_committed, heeds_headers;
    int64_t delay_ms;
    int64_t wall_offset_ms; /* The wall clock was this far ahead of the monotonic clock when the due times were worked out. */

    struct list fetchers, savers; /* struct share_part */
    struct queue_read *read;
    struct queue_chunk chunk;
    struct queue_letters letters;
    int64_t pause_until_us; /* after a failure no load or read begins before this */
    struct env_timer timer;
    struct list_node in_awake;
};

/* Whether this broker leads the partition. */
enum kafka_error queues_check_leader(const struct queues *queues, struct share_target target);
/* NULL: there is none, and `must_exist` was false. */
struct queue *queue_find(struct queues *queues, struct slice group, struct share_target target, bool must_exist);
void queue_wake(struct queue *queue);
/* Brings the settings up to date. */
void queue_look_at_settings(struct queue *queue);
/* To be called before a fetch begins. Now and then the queue first asks whether its state is still the same. */
void queue_check_for_reset(struct queue *queue, bool is_new_user);
/* Forgets all that is not stored. Acknowledgements that wait get the error. */
void queue_unload(struct queue *queue, enum kafka_error error);
/* Also ends the fetches. */
void queue_resign(struct queue *queue, enum kafka_error error);
void queue_destroy(struct queue *queue);
void work_on_queue(struct queue *queue, int64_t now_us);

/* Serves the fetches that wait, and begins the read that they need. */
void queue_serve_fetchers(struct queue *queue, int64_t now_us);
void queue_drop_chunk(struct queue *queue);

/* Whether the group writes dead letters for records of `source`. */
bool queue_has_letter_topic(const struct queue *queue, const struct image_topic *source);
void queue_write_letters(struct queue *queue, int64_t now_us);
int64_t queue_count_waiting_letters(const struct queue *queue, int64_t now_us);
void queue_cancel_letters(struct queue *queue);

/* ---- sessions and calls (share_session.c, share_call.c) ---- */

enum share_owner { SHARE_OWNER_USER, SHARE_OWNER_GROUP, SHARE_OWNER_CONNECTION, SHARE_OWNER_LEVELS };

struct share_session {
    uint64_t owners[SHARE_OWNER_LEVELS];
    struct queues *queues;
    struct writer name;
    struct slice group; /* in the name */
    uint64_t member;
    int32_t epoch; /* of the next request */
    struct map entries;
    struct share_call *fetch; /* NULL: none waits */
    struct share_connection *connection;
    struct list_node in_connection;
};

void share_part_stop_fetching(struct share_part *part, enum kafka_error error);
void share_part_saved(struct share_part *part, enum kafka_error error);
/* The part has more bytes. */
void share_part_fed(struct share_part *part, int64_t bytes);
void share_call_stop_fetching(struct share_call *call);
/* Answers the calls of queues->due that are complete. */
void share_calls_answer(struct queues *queues, int64_t now_us);

#endif
