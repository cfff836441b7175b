/* Compaction of one log. A cleaning reads and writes on another thread, and the log takes appends and reads meanwhile.
 *
 * A compacted log has gaps only before batches: each segment ends with a batch, perhaps an empty one, where the next segment begins. So
 * recovery still notices a segment that has lost its end. Owner: the log's thread. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_CLEAN_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_CLEAN_H

#include "broker/storage/log/log.h"

/* ---- how far a log is compacted ------------------------------------------------------------------------------------ */

/* A batch may follow a gap only if its base offset is at most this. Other gaps are damage, since no CRC covers the base offset. */
int64_t plog_gaps_end(const struct plog *log);
/* The same from the name of a file in a log's directory; 0 if it is not the file that tells. */
int64_t plog_gaps_end_of_name(const char *file_name);
/* For a log that is not open: notes in its directory that Apache Kafka has written it up to `end`. Kafka's offset indexes are less exact,
 * and its compaction leaves gaps, also at the ends of segments. `old_marks` is NULL or the name of a file with plog_gaps_end_of_name()
 * above 0, which is replaced. The caller makes all that durable. */
enum err plog_mark_as_kafkas(struct env *env, const char *directory, int64_t end, bool is_compacted, const char *old_marks);
/* Below this offset each key has one record at most, and no record belongs to an aborted transaction. */
int64_t plog_cleaned_end(const struct plog *log);
/* The batches below this offset are durable in their files. They may have other places there than the journal says. */
int64_t plog_rewritten_end(const struct plog *log);
/* The marks prove that the records below this offset are committed. A repair may rewrite a segment that reaches further. */
int64_t plog_committed_end(const struct plog *log);
/* Tombstones and markers may have been removed below this offset. */
int64_t plog_purged_end(const struct plog *log);
/* For a follower, with the two offsets of its leader. plog_append_follower() takes compacted batches a little later, when they are durable.
 */
enum err plog_allow_gaps(struct plog *log, int64_t gaps_end, int64_t purged_end);

/* ---- whether to clean it ------------------------------------------------------------------------------------------- */

struct plog_clean_policy {
    int64_t min_lag_ms, max_lag_ms; /* min., max.compaction.lag.ms */
    int64_t delete_retention_ms;    /* delete.retention.ms */
    double dirty_ratio;             /* min.cleanable.dirty.ratio */
    int64_t active_bytes_max;       /* 0: segment.bytes is the only limit */
    int64_t wanted_end;             /* the active segment is closed if it begins below this */
};

struct plog_dirt {
    int64_t stable_end;   /* the segments below it are closed, committed, and durable in their own files (C-HEAD) */
    int64_t dirty_end;    /* a cleaning would get so far; plog_cleaned_end() if nothing is dirty */
    double ratio;         /* of the dirty bytes to all bytes below dirty_end */
    int64_t overdue_ms;   /* how much older than max_lag_ms the first dirty record is; 0: it is not */
    int64_t expired_ms;   /* delete horizons up to this one have passed */
    bool is_past_horizon; /* some tombstones or markers may go, if the other replicas agree */
    bool needs_flush;     /* a flush would raise stable_end */
};
/* Also closes the active segment if it is beyond max_lag_ms or active_bytes_max. Finds no dirt while the log cannot be cleaned. */
struct plog_dirt plog_look_for_dirt(struct plog *log, const struct plog_clean_policy *policy, int64_t high_watermark);

/* ---- a cleaning ---------------------------------------------------------------------------------------------------- */

/* Belongs to the caller, and must live until done(). */
struct plog_cleaning {
    /* In. */
    struct plog_dirt dirt; /* of this turn */
    int64_t delete_retention_ms;
    int64_t agreed_end; /* all other replicas are cleaned up to here */
    size_t memory_bytes, io_bytes;
    double load_factor;
    int64_t others_max; /* cleanings that may take disk space beside this one */
    /* Optional. So many bytes were read and written: returns how long to pause. */
    int64_t (*throttle_us)(struct plog_cleaning *cleaning, int64_t bytes, int64_t now_us);
    /* Never comes from inside a call; the log may be gone by then. Segments that were replaced stay so after an error.
     *   ERR_AGAIN      It was stopped.
     *   ERR_NO_SPACE   A new segment would have taken more than its share of half the free space.
     *   ERR_IO         The log has failed.
     *   others         The batch at or after `bad_offset` cannot be read. */
    void (*done)(struct plog_cleaning *cleaning, enum err err, int64_t now_us);
    /* Out. */
    int64_t read_bytes, bytes_before, bytes_after, keyless, bad_offset;
    int64_t coming_horizon_ms, awaited_end; /* more tombstones can go at this time, or with this agreed_end; INT64_MAX: none */
    /* For the log. */
    struct cleaning_job *job;
};
void plog_clean(struct plog *log, struct plog_cleaning *cleaning);
bool plog_is_cleaning(const struct plog *log);
/* A cleaning that is under way changes none of the log's files any more, and ends soon. */
void plog_stop_cleaning(struct plog *log);
/* Counted. Stops a cleaning, and lets none begin while the log is held. */
void plog_hold_cleaning(struct plog *log, bool is_held);
/* For the end of the process, before plog_abandon(). done() does not come. */
void plog_abandon_cleaning(struct plog_cleaning *cleaning);

/* ---- the front of the first segment, in a log that is not compacted ------------------------------------------------ */

/* For a full disk. Moves the log start into the first segment, so that `retention_bytes` stay (-1: no such limit), and closes the segment.
 * ERR_NOT_FOUND: nothing was done, because less than half of the segment would go, or the rest cannot be copied. ERR_AGAIN as in
 * plog_read(). */
enum err plog_prepare_front_cut(struct plog *log, int64_t retention_bytes, int64_t high_watermark, struct plog_want *want);
/* False until the log has been flushed since. */
bool plog_may_cut_front(const struct plog *log);
/* A cleaning that replaces the first segment by one without the batches below the log start, which must be durable. Of the inputs it needs
 * only io_bytes and done(). */
void plog_cut_front(struct plog *log, struct plog_cleaning *cleaning);

#endif
