/* Inside of struct plog, for the log_*.c files only.
 *
 *   segments   At least one, with increasing base offsets. The last one is open (also called active), the others are closed.
 *
 *   unsynced   Index, snapshot and metadata files, and directories, that no commit covers yet. Segments have a flag for this (is_dirty).
 *
 *   flushing   What a flush under way has taken from `unsynced`.
 *
 * Segment files are removed one segment at a time, and the directory is committed before the next one is removed. Retention removes from
 * the front, truncation from the back. So a crash between two steps leaves no gap between segments. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_INTERNAL_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_INTERNAL_H

#include "broker/storage/log/abort_index.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/producer_state.h"
#include "broker/storage/log/segment.h"

#define MARKS_PREFIX     "compacted-"
#define KAFKA_PREFIX     "written-by-kafka-"
#define SKIPPED_SUFFIX   ".skipped"
#define SWAP_SUFFIX      ".log.swap"
#define ABORT_LIST_FILE  "segments-with-aborts"
#define SAVED_INDEX_FILE "saved-index" /* see log_save.c; Kafka has no such file */

/* A step in the removal of segments. */
enum removal_kind {
    REMOVAL_CUT,       /* a truncation deletes the files at once */
    REMOVAL_EXPIRED,   /* retention first renames them to .deleted */
    REMOVAL_PRODUCERS, /* makes the snapshot at base_offset durable, and then deletes the older ones */
};
struct removal {
    struct list_node node;
    int64_t base_offset;
    int64_t bytes;                /* of an expired segment */
    struct removal_permit permit; /* for that segment */
    enum removal_kind kind;
};

/* See log_truncate.c. */
enum truncation_step {
    TRUNCATION_NONE,
    TRUNCATION_WRITE_BACK,
    TRUNCATION_LIMIT,
    TRUNCATION_REMOVE,
    TRUNCATION_COPY,
    TRUNCATION_RENAME,
    TRUNCATION_LAST,
    TRUNCATION_REPLAY
};

/* A write of leader-epoch-checkpoint that is under way. */
struct epochs_write {
    struct file_replace replace;
    struct plog *log;
    int64_t missing; /* if the write fails, the file may lack epochs from this offset on */
};
/* A plog_delete() that is under way. */
struct deletion {
    struct plog *log;
    struct plog_op *done;
    enum err err;
    bool awaits_write_back;
    struct env_op op;
};

/* What decides whether appends are direct (log_direct.c). */
struct direct_history {
    int64_t unflushed_bytes; /* appended since the last flush began */
    int64_t end;             /* no batch from this offset on was written past the page cache */
    int64_t paused_until_us;
    uint8_t large_flushes; /* of the recent ones, less the small ones */
    uint8_t pause_step;
    bool holds_file; /* a descriptor, from the first direct append until the cut of the padding is flushed */
};

/* A node has thousands of logs, most of them idle. So the state of an operation is allocated only when the operation begins. */
struct plog {
    struct plog_shared *shared;
    char *name, *log_dir, *directory;
    int32_t partition;
    struct uuid topic_id;
    struct plog_config config;
    uint32_t references; /* the owner's and one for each operation under way */

    struct segment **segments;
    uint32_t segment_count, segment_capacity;
    int64_t closed_bytes;   /* of all segments but the last */
    uint32_t settled_count; /* number of segments at the front that are closed and durable with their indexes: a flush skips them */
    int64_t *snapshots;     /* offsets of the snapshot files, increasing */
    uint32_t snapshot_count, snapshot_capacity;
    int64_t start, flushed_end;
    uint64_t generation;
    struct tail tail;
    struct epoch_cache epochs;
    struct producer_state producers;
    struct plog_ending {
        int64_t first, end;
    } ending;                /* the last run of batches that end a link */
    int64_t skipped_from;    /* plog_doubt_producers(); INT64_MAX: no doubt */
    struct log_txns *txns;   /* log_txn.c; NULL: no sign of transactions */
    uint32_t abort_list_crc; /* in ABORT_LIST_FILE; 0: it lists nothing */

    /* -- durability -- */
    struct file_set unsynced, flushing;
    uint32_t unflushed_batches;
    bool is_flushing;
    bool has_late_flushes;             /* plog_expect_late_flushes() */
    bool has_directory;                /* with partition.metadata in it */
    char *spare_directory;             /* in a rename by links (relink.h): first the links, then the former directory */
    bool is_name_taken;
    bool has_made_directory;           /* perhaps without: the disk was full. A deletion must remove it all the same. */
    bool is_metadata_dirty;            /* partition.metadata exists, but may not be durable */
    int64_t recovery_claimed;          /* largest recovery point or high watermark that may be in a checkpoint file */
    bool has_limit;                    /* RECOVERY_LIMIT_FILE exists */
    int64_t epochs_missing;            /* leader-epoch-checkpoint may lack epochs from this offset on; INT64_MAX: it is complete */
    struct epochs_write *epochs_write; /* under way, or NULL */
    struct log_journal *journal;       /* log_journal.c; NULL before the first small append */
    int64_t journal_generation;        /* 0: the log's directory has none yet */
    struct direct_history direct;
    int64_t transactional_end;

    /* -- compaction -- */
    struct log_marks *marks;       /* log_marks.c; NULL: never compacted */
    struct arrival_mark {
        int64_t from, until_ms;
    } *arrivals; /* log_arrival.c; in no order */
    uint32_t arrival_count, arrival_capacity;
    struct cleaning_job *cleaning; /* log_clean.c; under way, or NULL */
    int64_t kafka_cleaned_end;     /* from plog_claims */
    int64_t kafka_end;             /* plog_mark_as_kafkas() */
    uint32_t clean_holds;

    /* -- failure -- */
    bool is_failed;
    bool is_deleted;
    bool awaits_age;        /* plog_awaits_age() */
    bool has_lost_snapshot; /* the last replay has removed a torn one */
    bool doubts_epochs;     /* an inspection found `epochs` wrong, so batches are not checked against them */

    /* -- background -- */
    struct list removals;
    bool is_frozen; /* log_mirror.h */
    bool is_removing;
    struct env_op removal_op;
    enum truncation_step truncation;
    struct plog_op *truncation_done;
    struct env_op truncation_op;
    int64_t truncation_kept; /* the log end after the truncation; 0 when everything is removed */
    int64_t missing_from;    /* plog_recorded_start(), where that is not the start; otherwise INT64_MAX */
    int64_t start_on_disk;   /* the log start before a plog_truncate_fully() that is under way or has failed; -1: there is none */
    struct truncation_wait *truncation_wait; /* while the truncation waits for its turn, or for space on the disk */
    bool has_truncation_turn;                /* see struct truncation_turns */
    bool must_replay;                        /* records were cut off: the state of the producers must be made again */
    bool has_new_seed;                       /* plog_seed_producers() has written a snapshot that is not durable yet */
    struct segment_copy *copy;               /* log_copy.c */
    struct producer_replay *replay;          /* log_replay.c */
    struct deletion *deletion;               /* NULL before plog_delete() */
    struct delayed_segments *delayed;        /* log_delayed.c; NULL: none */
};

/* ---- log.c --------------------------------------------------------------------------------------------------------- */

struct plog *plog_alloc(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config);
void plog_ref(struct plog *log);
void plog_unref(struct plog *log);
/* Marks the log as unusable, because its disk cannot be trusted any more. */
void plog_fail(struct plog *log, enum err err);
/* Returns ERR_NO_SPACE, ERR_AGAIN and ERR_OK as they are. After any other error the disk cannot be trusted: calls plog_fail() and returns
 * ERR_IO. */
enum err plog_check(struct plog *log, enum err err);
static inline struct segment *plog_active(const struct plog *log) { return log->segments[log->segment_count - 1]; }
struct segment *plog_push_segment(struct plog *log, int64_t base_offset);
/* Computes closed_bytes and settled_count again, after segments were opened or removed. */
void plog_count_segments(struct plog *log);
/* Raises settled_count over segments that have become durable. */
void plog_settle_segments(struct plog *log);
/* How long the segment may be open: segment.ms, less its jitter. */
int64_t plog_segment_ms(const struct plog *log, const struct segment *segment);
/* Index of the segment whose range contains `offset`; offsets past the end belong to the last. */
uint32_t plog_segment_at(const struct plog *log, int64_t offset);
/* Writes partition.metadata and adds it to `set`, which the caller commits. The text always has the same length, so the file need not be
 * truncated. */
enum err plog_write_metadata(struct plog *log, struct file_set *set);
/* Creates the directory and partition.metadata if they do not exist. */
enum err plog_ensure_directory(struct plog *log);
/* Adds to `set` all files and directories that are unsynced, or in a flush that is under way. */
enum err plog_add_unsynced(struct plog *log, struct file_set *set);
/* Opens the file of the active segment, and creates it if it is missing. */
enum err plog_open_active(struct plog *log, struct env_file **file);
/* Closes the active segment and begins the next one. Does nothing if the active segment is empty. */
enum err plog_roll(struct plog *log);
/* For a roll that no append needs, and that may be due in all logs at once. ERR_AGAIN: descriptors are short. */
enum err plog_roll_early(struct plog *log);
/* Notes that leader-epoch-checkpoint is out of date from `offset` on. */
void plog_epochs_changed(struct plog *log, int64_t offset);

/* ---- log_read_wait.c ----------------------------------------------------------------------------------------------- */

/* Ends the disk reads in a list of plog_want.waiters: the first in a later turn, the second at once. */
void plog_resume_disk_reads(struct env *env, struct list *waiters);
void plog_finish_disk_reads(struct list *waiters, int64_t now_us);

/* ---- log_marks.c --------------------------------------------------------------------------------------------------- */

/* Whether the closed segment with these offsets may lack its last batches, as one does that Apache Kafka has compacted. */
bool plog_may_end_early(const struct plog *log, int64_t base_offset, int64_t next_offset);

/* ---- log_producers.c ----------------------------------------------------------------------------------------------- */

/* Returns false if the batch has no idempotent producer. `head` must have its records only if it is a marker. */
bool plog_producer_event(const struct record_batch *batch, struct producer_event *event);
/* The clock for the age of producers. It is monotonic: a jump of the wall clock must not make the log forget a producer. */
int64_t plog_producer_time_us(const struct plog *log);
/* Writes a snapshot of the producers at the log end. On a full disk there will be none, which is no error. */
enum err plog_write_snapshot(struct plog *log);
/* The same, but the caller commits `set`, in place of the log's next flush. */
enum err plog_write_snapshot_to(struct plog *log, struct file_set *set);
/* Removes snapshots inside segments, so that they lie the further apart the older they are. The newest two stay. */
enum err plog_thin_snapshots(struct plog *log);
enum err plog_remove_snapshot(struct plog *log, uint32_t i);
/* For the end of a replay. If that has removed a torn snapshot, writes a new one: retention will remove those before it. */
enum err plog_replace_lost_snapshot(struct plog *log);
void plog_note_snapshot(struct plog *log, int64_t offset);
bool plog_has_snapshot(const struct plog *log, int64_t offset);
/* Adds the file of an existing snapshot to `set`. */
enum err plog_add_snapshot(const struct plog *log, int64_t offset, struct file_set *set);
/* Writes a new one with producer_snapshot_write_below(). On a full disk there will be none, which is no error. */
enum err plog_write_snapshot_at(struct plog *log, int64_t offset, struct file_set *set);
enum err plog_remove_snapshots_below(struct plog *log, int64_t offset);
/* For a replay that may miss batches of the segment at `base_offset`. The state of the producers, later snapshots and later entries of
 * aborted transactions may then be wrong, until plog_remake_producers(). The empty file BASE.skipped tells that to the next start. */
enum err plog_doubt_producers(struct plog *log, int64_t base_offset);
enum err plog_trust_producers(struct plog *log);
/* Ends the doubt with the right state at the log end, and discards what was derived from the old one. `producers` gets the old one. */
enum err plog_replace_producers(struct plog *log, struct producer_state *producers);
/* To be called for each appended batch with record_batch_forgets_producers(). */
void plog_note_ending_batch(struct plog *log, const struct record_batch *head);
/* For the end of a recovery or a truncation, when the open transactions are known. May wait for the disk. */
void plog_find_ending_wait(struct plog *log);

/* ---- log_txn.c ----------------------------------------------------------------------------------------------------- */

void plog_use_txns(struct plog *log);
void plog_free_txns(struct plog *log);
/* To be called for a marker that was appended and has ended a transaction. */
void plog_note_ended_txn(struct plog *log, struct ended_txn ended);
/* Keeps the last stable offset at or below first_offset until the high watermark is at `end`, which must rise from call to call. */
void plog_hold_stable(struct plog *log, int64_t first_offset, int64_t end);
/* For the end of a truncation, when the state of the producers knows which transactions are open again. */
void plog_cut_unstable(struct plog *log);
/* segment_write_aborts() for all segments. */
enum err plog_write_aborts(struct plog *log, struct file_set *set);
void plog_doubt_aborts(struct plog *log, struct segment *segment);
/* As plog_find_aborted() for the offsets from `from` up to `end`, but with the markers, and in their order. The caller frees *txns. */
enum err plog_list_aborted(struct plog *log, int64_t from, int64_t end, struct plog_want *want, struct ended_txn **txns, size_t *count);
/* log_abort_list.c. To be called when a segment may have got or lost its index files. */
void plog_update_abort_list(struct plog *log);

/* ---- log_replay.c -------------------------------------------------------------------------------------------------- */

/* The transactions that end after the snapshot. */
struct replayed_txns {
    int64_t from;            /* offset of the snapshot */
    int64_t sure_end;        /* from here on the list may be wrong: batches are damaged, or it got too long */
    struct ended_txn *ended; /* the caller frees them */
    size_t count;
};
/* Makes the state at the log end from the newest good snapshot and the headers of the batches after it. Waits for the disk. `txns` may be
 * NULL. */
enum err plog_rebuild_producers_wait(struct plog *log, struct replayed_txns *txns);
/* The same as a step of a truncation, without waiting. */
void plog_rebuild_producers(struct plog *log, int64_t now_us);
/* Lets the scan of a recovery do that work, if the newest good snapshot is not below `offset`. The scan must then pass every batch from
 * there on to plog_replay_scanned(), and plog_rebuild_producers_wait() reads nothing. */
enum err plog_replay_with_scan(struct plog *log, int64_t offset);
enum err plog_replay_scanned(struct plog *log, struct segment_cursor *cursor, int64_t position, struct record_batch head, size_t size);
void plog_abandon_replay(struct plog *log);

/* ---- log_copy.c ---------------------------------------------------------------------------------------------------- */

/* A step of a truncation: copies what stays of the last segment to a new file, which is then committed and takes the old one's name. */
void plog_copy_segment(struct plog *log, int64_t now_us);
struct env_file *plog_copy_file(const struct plog *log);
enum err plog_take_copy(struct plog *log);
/* The disk is full: gives back the space that the unfinished copy takes. */
void plog_empty_copy(struct plog *log);
void plog_abandon_copy(struct plog *log);

/* ---- log_truncate.c ------------------------------------------------------------------------------------------------ */

/* To be called when a step of the truncation has ended: begins the next one. */
void plog_continue_truncation(struct plog *log, enum err err, int64_t now_us);
void plog_abandon_truncation_wait(struct plog *log);
/* To be called before an empty log's file is replaced. Until the next flush, recovery then expects neither a file nor records from `limit`
 * on. Nothing is committed: if a power cut loses the limit, the empty replica only counts as damaged, and is refilled. */
enum err plog_limit_recovery(struct plog *log, int64_t limit);
struct removal *plog_queue_removal(struct plog *log, int64_t base_offset, enum removal_kind kind);
void plog_run_removals(struct plog *log);
/* To be called when a write of leader-epoch-checkpoint has ended: removals wait for it. */
void plog_resume_removals(struct plog *log, int64_t now_us);
/* removal_permit() for records of this log. */
struct removal_permit plog_permit(struct plog *log, struct removal_cause cause, struct removal_range range);
/* For recovery, which removes the segments that the last process has `done`: "deleted" or "compacted". */
struct removal_permit plog_permit_resumed(struct plog *log, const char *done);
/* The offsets and bytes of the segments from number `from` up to `to`. */
struct removal_range plog_range_of(const struct plog *log, uint32_t from, uint32_t to);
/* A missing file is no error. */
enum err plog_unlink_records(struct plog *log, struct removal_permit permit, int64_t base_offset, const char *suffix);
/* The same for a file without records. */
enum err plog_unlink_file(struct plog *log, int64_t base_offset, const char *suffix);
/* Deletes the files of a segment at once. The caller makes that durable. */
enum err plog_unlink_segment(struct plog *log, struct removal_permit permit, int64_t base_offset);
/* plog_unique_name() with these numbers in place of random ones. */
char *plog_marked_name(const char *name, uint64_t high, uint64_t low, const char *suffix);
/* The same when they have been renamed to .deleted. */
enum err plog_unlink_deleted(struct plog *log, struct removal_permit permit, int64_t base_offset);
/* Finds the batch that contains `offset`. Everything from *position on is cut off. *end is the new log end. */
enum err segment_find_cut_wait(struct segment *segment, int64_t offset, int64_t *position, int64_t *end);
/* Makes the name TOPIC-PARTITION.UNIQUE-SUFFIX, which no partition can have. The caller frees it. */
char *plog_unique_name(struct env *env, const char *name, const char *suffix);
/* The caller frees the result. */
char *plog_join_path(const char *directory, const char *name);
/* plog_remove_directory() for a whole path. */
enum err plog_remove_tree(struct removal_permit permit, const char *directory);
/* Deletes the index files of a segment that was cut, because they have entries for batches above the cut. */
enum err plog_unlink_indexes(struct plog *log, int64_t base_offset);

/* ---- log_age.c ----------------------------------------------------------------------------------------------------- */

/* The age of the segment's newest record, at the last look at the clock. */
int64_t plog_segment_age_ms(const struct plog *log, const struct segment *segment);
/* Whether retention may remove the segment for its age. May set awaits_age. */
bool plog_is_segment_expired(struct plog *log, struct segment *segment, int64_t retention_ms);

/* ---- log_arrival.c ------------------------------------------------------------------------------------------------- */

/* For each name in the log's directory, at the start. */
void plog_note_arrival_file(struct plog *log, const char *file_name);
/* Marks the records that will be appended next. The log's directory must exist. */
enum err plog_write_arrival(struct plog *log, int64_t until_ms);
void plog_drop_old_arrivals(struct plog *log);

/* ---- log_delete.c -------------------------------------------------------------------------------------------------- */

/* To be called when the log is no longer journaled. */
void plog_resume_deletion(struct plog *log);

/* ---- log_delayed.c ------------------------------------------------------------------------------------------------- */

/* To be called when the files of a segment have been renamed to .deleted. False: the caller must remove them now. */
NODISCARD bool plog_delay_removal(struct plog *log, const struct removal *removal);
/* To be called when the delay may have changed. */
void plog_plan_delayed(struct plog *log);
/* There must be a delayed segment. */
enum err plog_remove_oldest_delayed(struct plog *log);
/* Leaves the files. */
void plog_forget_delayed(struct plog *log);

/* ---- compaction (clean_internal.h) --------------------------------------------------------------------------------- */

/* For each file that recovery finds in the log's directory. */
void plog_note_marks(struct plog *log, const char *file_name);
/* For recovery, before it opens a segment: finishes the swap of BASE.log.swap. */
enum err plog_recover_swap(struct plog *log, int64_t base_offset);
/* For the end of recovery, which has accepted gaps up to `found_gaps_end`, and may have cut the log. */
enum err plog_recover_marks(struct plog *log, int64_t found_gaps_end);
/* For a truncation, after the journal's entries were made outdated. The caller commits the directory. */
enum err plog_cut_marks(struct plog *log, int64_t end);
/* A follower may append a batch after a gap if its base offset is at most this. */
int64_t plog_allowed_gaps_end(const struct plog *log);
/* To be called before the segments below `offset` are removed. */
void plog_stop_cleaning_below(struct plog *log, int64_t offset);

/* ---- log_flush.c --------------------------------------------------------------------------------------------------- */

/* Whether a flush may begin now. */
bool plog_may_flush(const struct plog *log);
/* Notes that a flush of all records has begun. */
void plog_enter_flush(struct plog *log, struct plog_flush *flush);
/* The value of plog_recovery_point(), but the log does not remember it. */
int64_t plog_recoverable_end(const struct plog *log);

/* ---- log_journal.c ------------------------------------------------------------------------------------------------- */

/* To be called for batches that were written at the log end, before that moves. `bytes` is their sum. */
void plog_keep_fresh(struct plog *log, const struct slice *batches, size_t count, size_t bytes);
void plog_drop_fresh(struct plog *log);
/* For each file that recovery finds in the log's directory. */
void plog_note_generation(struct plog *log, const char *file_name);
/* Gives the log's directory its first generation, if the node uses a journal. */
enum err plog_ensure_generation(struct plog *log);
/* Makes all entries of the log outdated, once its directory is committed. */
enum err plog_raise_generation(struct plog *log);
void plog_free_journal(struct plog *log);

#endif
