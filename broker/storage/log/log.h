/* One partition's log, in Apache Kafka's on-disk format: a directory TOPIC-PARTITION with segments (%020d.log and its .index,
 * .timeindex, .txnindex), producer snapshots, leader-epoch-checkpoint and partition.metadata. The log knows nothing of replication: the
 * caller passes the high watermark where a rule needs it.
 *
 * Offsets: log_start <= flushed_end <= end, and recovery_point <= flushed_end. `end` is the offset of the next record.
 *   - Appended batches get offsets without gaps (L-ORDER), and their epochs never decrease (L-EPOCH).
 *   - Records below the flushed end survive a power cut: they are in synced files or in the journal. A flush
 *     does not count if the log was truncated after it began (`generation`).
 *   - Bytes that a reader got as a file range never change: a segment is appended to or replaced by a new file, but not overwritten.
 *     Only damaged bytes are (damage.h).
 *
 * The files are created with the first append. An idle log may hold no descriptor: all logs share a limited number of them (file_cache.h).
 *
 * Errors. ERR_NO_SPACE: the log was cut back to its last good batch and stays usable. ERR_IO: the log is unusable from now on,
 * and the caller takes its whole log directory offline. Owner: one thread, the env's. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_H

#include "broker/storage/log/file_cache.h"
#include "broker/storage/log/file_set.h"
#include "broker/storage/log/journal.h"
#include "broker/storage/log/producer_state.h"
#include "broker/storage/log/removal.h"
#include "broker/storage/log/tail_cache.h"
#include "common/clock_trust.h"
#include "common/env.h"
#include "common/uuid.h"

struct plog;

/* ---- life ---------------------------------------------------------------------------------------------------------- */

/* What all logs of a node share. It must outlive them. */
struct plog_shared {
    struct env *env;
    struct clock_trust clock;  /* for the age of records */
    struct file_cache files;   /* open segments; the one that was not used for the longest time is closed first */
    struct tail_cache tails;   /* the newest bytes of all logs, for replication and tailing consumers */
    bool is_space_short;       /* set by the owner when a disk is nearly full: then no space is reserved ahead of the appends */
    size_t journal_append_max; /* set by the owner: a flush of more bytes than this does not go through the journal; 0: none does */
    size_t fresh_bytes;        /* log_journal.c */
    uint32_t reserve_opens;    /* how often a log kept a file open when few descriptors were left; the owner sets it back */
    uint32_t reserve_max;      /* set by the owner: with more reserve_opens, retention and compaction neither roll nor empty a log */
    int64_t last_generation;
    struct {                     /* log_direct.c */
        int64_t flush_bytes_min; /* set by the owner, who must then flush after each append; 0: no append is direct */
        size_t held_bytes_max;   /* set by the owner */
        size_t held_bytes;
        uint32_t held_files;
        int64_t written_bytes;
    } direct;
    uint32_t running_checks; /* log_read_async.c */
    /* Optional, set by the owner: a log needs an inspection or a patch (damage.h). Comes from inside reads, so it must only take a note. */
    void (*on_suspect)(void *user, struct uuid topic_id, int32_t partition);
    void *suspect_user;
    /* Optional, set by the owner: whether that log directory needs the space of deleted segments at once. */
    bool (*is_filling)(void *user, const char *log_dir);
    void *filling_user;
    size_t delaying_logs; /* those with plog_delayed_bytes() */
    struct removal_counts removed;
};
static inline bool plog_shared_lacks_descriptors(const struct plog_shared *shared) { return shared->reserve_opens > shared->reserve_max; }
/* At most files_max open descriptors, and tail_bytes_max bytes of recent appends in memory. */
void plog_shared_init(struct plog_shared *shared, struct env *env, uint32_t files_max, size_t tail_bytes_max);
void plog_shared_deinit(struct plog_shared *shared);

/* Topic settings, under Kafka's names. */
struct plog_config {
    int64_t segment_bytes;             /* segment.bytes */
    int64_t segment_ms;                /* segment.ms */
    int64_t segment_jitter_ms;         /* segment.jitter.ms */
    int64_t segment_index_bytes;       /* segment.index.bytes */
    int64_t index_interval_bytes;      /* index.interval.bytes */
    int64_t producer_id_expiration_ms; /* producer.id.expiration.ms (a broker setting) */
    int64_t delete_delay_ms;           /* file.delete.delay.ms */
    int64_t arrival_step_ms;           /* plog_arrival_step_ms() with retention.by.arrival; otherwise 0 */
    bool is_log_append_time;           /* message.timestamp.type=LogAppendTime */
    bool is_compacted;                 /* cleanup.policy contains compact */
};
/* Kafka's defaults, but without a delay. */
extern const struct plog_config plog_config_default;

/* A new, empty log that starts at offset 0. Writes nothing. The directory of the partition will be in `log_dir`. */
struct plog *plog_create(struct plog_shared *shared, const char *log_dir, const char *topic, int32_t partition, struct uuid topic_id,
                         const struct plog_config *config);

/* What the checkpoint files of the log directory say about this log; 0 where they do not name it. */
struct plog_claims {
    int64_t recovery_point;
    int64_t log_start;
    int64_t high_watermark;    /* from plog_durable_watermark(), so everything below it was flushed */
    int64_t kafka_cleaned_end; /* Apache Kafka has compacted the log up to here, so segments may lack their last batches */
    bool is_clean;             /* .kafka_cleanshutdown existed: no batches are read */
    bool is_from_kafka;        /* the directory may be Apache Kafka's, whose checkpoint leaves out a start at the first segment */
    bool cut_damage;       /* cut at the first damage, whatever follows: only if an operator wants it, or the leader fills the log again */
    bool are_offsets_lost; /* the checkpoints are gone, so what looks like a torn write may have been committed */
    uint64_t aside_seed;   /* random, for plog_aside_name(). 0: what recovery cuts off is deleted */
    const struct journal_contents *journal; /* what the journal of the log directory holds; NULL: nothing */
    /* Optional: is told again and again how many more bytes of batches were read. */
    void (*on_scanned)(void *user, int64_t bytes);
    void *user;
};
enum plog_found {
    PLOG_WHOLE,   /* all batches in the files are good */
    PLOG_CUT,     /* an unfinished write at the end was cut off; nothing that had been flushed */
    PLOG_DAMAGED, /* flushed bytes are wrong or missing; without `cut_damage` nothing was cut */
};
struct plog_recovery {
    enum plog_found found;
    int64_t end; /* where the good batches end */
    int64_t scanned_bytes;
    int64_t redone_bytes;     /* that the files lacked and the journal had */
    size_t unwritten_entries; /* so many of its last entries in the journal do not continue the log. The caller sets them aside */
    int64_t cut_bytes;
    bool is_padding;               /* with PLOG_CUT: they were only the zeros after a direct write */
    char reason[160];              /* why the log was cut or is damaged, for the operator */
    struct removal_counts removed; /* by plog_open_apart(); the owner adds them to those of `shared` */
};
/* Opens the log in `log_dir`/`name` and recovers it, waiting for the disk: start-up only. ERR_CORRUPT comes with PLOG_DAMAGED: *log is then
 * NULL, and nothing is removed. The caller reports the damage and may set the directory aside. */
enum err plog_open(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config,
                   const struct plog_claims *claims, struct plog **log, struct plog_recovery *recovery);
/* The same for the threads of env_parallel(): changes nothing in `shared`. The owner calls plog_take_over() before it uses the log. */
enum err plog_open_apart(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config,
                         const struct plog_claims *claims, struct plog **log, struct plog_recovery *recovery);
void plog_take_over(struct plog *log);
/* Splits "TOPIC-PARTITION". False for any other name, also for those that end in -delete, -stray or -future. */
bool plog_parse_name(struct slice name, struct slice *topic, int32_t *partition);
/* Whether that file of a log, or of a log directory, is one that Kafka does not have. After a clean stop all records are there without it.
 * The marks of compaction are not among them: they tell a later adoption that the log has gaps. */
bool plog_is_skiffs_note(const char *name);
bool log_dir_is_skiffs_note(const char *name);
/* Whether that file of a log shows a compaction or a repair that only its own program can end. */
bool plog_is_unfinished_work(const char *name);

/* Whether the bytes from `position` to the end of a segment file are the zeros with which a direct write fills its last block. */
bool plog_is_padding(int64_t position, struct slice rest);

/* Writes indexes and the producer snapshot, and commits everything, waiting for the disk. To be called before the mark of a clean shutdown
 * is written. All logs share two commits, unless descriptors are short. plog_may_close() must be true for each. */
enum err plog_close_together(struct plog *const *logs, size_t count);
/* False while a flush, a truncation or a file of the log is under way, or it needs a write-back. */
bool plog_may_close(const struct plog *log);
/* Operations under way still end, and call done(). The memory is freed after the last of them. */
void plog_destroy(struct plog *log);

/* For the simulator, when it has killed a process: frees the log at once. The operations under way will never complete. */
void plog_abandon(struct plog *log);

void plog_configure(struct plog *log, const struct plog_config *config);
const char *plog_name(const struct plog *log); /* TOPIC-PARTITION */
/* From partition.metadata; zero when that file was missing or unreadable. The caller then decides which topic the log belongs to. */
struct slice plog_topic(const struct plog *log);
int32_t plog_partition(const struct plog *log);
/* Whether the log has never been used: it has no files, and nothing that a checkpoint would keep. */
bool plog_is_blank(const struct plog *log);
/* Creates the directory and the empty segment of a blank log, as its first append would. Its next flush makes them durable. */
enum err plog_create_files(struct plog *log);
struct uuid plog_topic_id(const struct plog *log);
int64_t plog_start(const struct plog *log);       /* log start offset */
int64_t plog_end(const struct plog *log);         /* log end offset */
int64_t plog_flushed_end(const struct plog *log); /* <= end */
/* For recovery-point-offset-checkpoint: <= flushed end. The log remembers the largest value that it returned. A truncation below that value
 * writes a note in the log's directory: without it, an older checkpoint would make recovery trust records that were appended after the
 * truncation. */
int64_t plog_recovery_point(struct plog *log);
/* For replication-offset-checkpoint: the high watermark, but at most the flushed end. The high watermark can be above that on a follower
 * that fell out of the in-sync set, and on any replica with log.flush.policy=os. The log remembers the value, as with
 * plog_recovery_point(), for the same reason. */
int64_t plog_durable_watermark(struct plog *log, int64_t high_watermark);
/* The log start. But if recovery has found the oldest segments gone without a known reason, the start that the log had before, until the
 * start moves again or plog_accept_start() is called. */
int64_t plog_recorded_start(const struct plog *log);
void plog_accept_start(struct plog *log);
/* For a log that has begun again at the start of another one, whose recorded start is `from`. */
void plog_note_missing(struct plog *log, int64_t from);
/* For log-start-offset-checkpoint: the recorded start, but the earlier one until plog_truncate_fully() has changed the disk. */
int64_t plog_checkpoint_start(const struct plog *log);
int64_t plog_size(const struct plog *log);   /* bytes in all segments */
bool plog_is_failed(const struct plog *log); /* after ERR_IO */
/* The log has failed only because another one has its directory. It has touched no file. */
bool plog_is_name_taken(const struct plog *log);

/* ---- append -------------------------------------------------------------------------------------------------------- */

enum plog_verdict {
    PLOG_APPENDED,
    PLOG_DUPLICATE,          /* the log has this batch already, among the producer's last five: success with the original offset */
    PLOG_OUT_OF_ORDER,       /* OUT_OF_ORDER_SEQUENCE_NUMBER: a gap, an overlap, or older than the five */
    PLOG_OLD_PRODUCER_EPOCH, /* INVALID_PRODUCER_EPOCH */
    PLOG_OLD_COORDINATOR,    /* TRANSACTION_COORDINATOR_FENCED */
    PLOG_BAD_TXN_STATE,      /* INVALID_TXN_STATE */
    PLOG_TOO_LARGE,          /* RECORD_LIST_TOO_LARGE: more than segment.bytes */
    PLOG_MISPLACED,          /* OFFSET_OUT_OF_RANGE: the log does not end where the batch's condition says */
    PLOG_FAILED,             /* not appended, because of the error that the call returns */
};

/* Makes an append a compare-and-swap: the writer has decided from the records before `offset`, and no other record may come between. */
struct plog_condition {
    bool is_set;
    int64_t offset;
};

/* One record batch on its way into the log. */
struct plog_batch {
    /* In: the batch is size bytes at buf->data + at. The log writes offset and epoch into these bytes and keeps a reference to the buffer.
     * So nobody else may read the buffer yet, and the caller must not write to it any more. */
    struct buf *buf;
    size_t at, size;
    struct producer_origin origin;
    struct plog_condition condition;
    bool skips_flush; /* its producer does not wait for a flush, so it must be in the page cache at once to outlive the process */
    bool is_restored; /* it may be larger than segment.bytes, which may have been lowered since the batch was first written */
    /* Out. */
    enum plog_verdict verdict;
    int64_t base_offset;    /* with APPENDED and DUPLICATE; otherwise -1 */
    int64_t append_time_ms; /* with LogAppendTime; otherwise -1 */
};

/* Appends batches as the leader. They must have passed record_batch_validate(), which also checks message.timestamp.*.max.ms. This function
 * sets their offsets, the leader epoch and, with LogAppendTime, the time, and it checks sequence numbers and producer epochs. All batches
 * of the call that go to one segment are written together, up to 32 at a time. On ERR_OK look at each verdict. After an error no batch with
 * verdict FAILED is in the log. */
enum err plog_append_leader(struct plog *log, struct plog_batch *batches, size_t count, int32_t leader_epoch);

/* If only transactions wait for a flush, batches go to the page cache at once, and no copy of the others is kept for the journal. */
void plog_expect_late_flushes(struct plog *log, bool are_late);
/* No transactional batch or marker that this process has appended lies behind this offset. */
int64_t plog_transactional_end(const struct plog *log);
/* What was appended since the last flush began. */
int64_t plog_unflushed_bytes(const struct plog *log);

/* Appends batches from a leader's answer as a follower. An unfinished batch at the end of the bytes is left out. Each batch must continue
 * the log: its CRC is right, its offset is the next one, and its epoch is neither lower than the one before nor above max_epoch. Otherwise
 * returns ERR_CORRUPT; the batches before the bad one are appended. */
struct plog_follower_append {
    int64_t first_offset; /* of the appended batches */
    int64_t bytes;        /* 0: nothing was appended */
    int64_t gap_end;      /* with ERR_CORRUPT: the batch looks compacted, and needs plog_allow_gaps() up to here; otherwise 0 */
    bool is_epoch_older;  /* with ERR_CORRUPT: the batch has an epoch below the last one of this log */
};
enum err plog_append_follower(struct plog *log, struct buf *buf, size_t at, size_t size, int32_t max_epoch,
                              struct plog_follower_append *out);
/* As plog_append_follower(), for a leader that copies from another cluster. It keeps the buffer for its followers. */
enum err plog_append_linked(struct plog *log, struct buf *buf, size_t at, size_t size, int32_t max_epoch, struct plog_follower_append *out);

/* ---- when records arrived (log_arrival.c) ---- */

/* How much longer than retention.ms a copy of the log may keep a record that came late. */
int64_t plog_arrival_step_ms(int64_t retention_ms);
/* A record has arrived at most this long after its timestamp, unless plog_arrival_ms() says otherwise. */
int64_t plog_arrival_slack_ms(const struct plog_config *config);
/* By when the records below `end` had arrived that came later than that; 0: none did. */
int64_t plog_arrival_ms(const struct plog *log, int64_t end);
/* The first offset from which retention takes records to have arrived at that time or later, although they are stamped earlier. INT64_MAX:
 * there is none. It may lie below the log's start. */
int64_t plog_first_arrived_since(const struct plog *log, int64_t since_ms);
/* For a follower, before it appends: its leader's plog_arrival_ms() for these records. */
enum err plog_note_arrival(struct plog *log, int64_t until_ms);

/* ---- read ---------------------------------------------------------------------------------------------------------- */

#define PLOG_READ_PIECES_MAX 16

/* A range of a segment that must first be read from the disk. */
struct plog_want {
    struct env_file *file; /* a reference, or NULL */
    int64_t position;
    size_t size;
    struct list *waiters; /* not NULL: in place of a read, an operation of the log must end. Valid until the log is used again */
};
struct plog_read {
    /* In. */
    int64_t offset;
    int64_t limit;      /* only batches that end at or below this offset: HW, LSO or the log end */
    int64_t file_limit; /* the high watermark: batches below it may be returned as ranges of a file, those above it are copied */
    int32_t bytes_max;
    bool is_first_whole;  /* the first batch is returned even when it is larger than bytes_max (KIP-74) */
    bool is_in_memory;    /* return buffers only, for example for TLS */
    bool refuses_zstd;    /* the client cannot read zstd: return only batches before the first one with zstd */
    bool is_doubted;      /* the client may have found these bytes wrong: check them, even if they were good before */
    bool may_check_async; /* the CRCs of a large read may be checked on another thread, with ERR_AGAIN */
    /* Out: whole batches, the first one contains `offset`. The references are the caller's. */
    struct env_piece pieces[PLOG_READ_PIECES_MAX];
    size_t piece_count;
    int64_t bytes;
    int64_t next_offset;   /* first offset after them; `offset` when there are none */
    bool is_before_zstd;   /* the next batch has zstd and was left out for that reason */
    struct plog_want want; /* ERR_AGAIN: pass it to plog_fetch_from_disk(), then read again */
};
/* ERR_NOT_FOUND: offset is outside [start, end]. ERR_AGAIN: the bytes are not in memory. ERR_CORRUPT: the batch is damaged
 * (damage.h). Never blocks. */
enum err plog_read(struct plog *log, struct plog_read *read);
/* The same, but moves `offset` on while that gives only batches without records, and others follow. Not for followers. */
enum err plog_read_records(struct plog *log, struct plog_read *read);
void plog_read_release(struct plog_read *read);

/* Reads a wanted range, so that the kernel has it in its cache. Takes over the reference in `want`. */
struct plog_disk_read {
    void (*done)(struct plog_disk_read *disk_read, enum err err, int64_t now_us); /* the caller's */
    struct env_op op;
    struct list_node node;
    struct env_file *file;
    size_t got;
};
void plog_fetch_from_disk(struct env *env, struct plog_disk_read *disk_read, struct plog_want *want);

/* A record found by time. */
struct plog_found_offset {
    int64_t offset; /* -1: none */
    int64_t timestamp_ms;
    int32_t leader_epoch; /* of that offset */
    struct plog_want want;
};
/* The first record whose timestamp is at least timestamp_ms. Finds nothing if it is at or above offset `limit`. ERR_AGAIN as in
 * plog_read(). */
enum err plog_find_timestamp(struct plog *log, int64_t timestamp_ms, int64_t limit, struct plog_found_offset *out);
/* The first record with the greatest timestamp. */
enum err plog_find_max_timestamp(struct plog *log, struct plog_found_offset *out);

/* ---- leader epochs ------------------------------------------------------------------------------------------------- */

/* The epoch of the last batch, also after it was deleted. Without this a follower with an empty log would not notice that its leader has
 * another history below the follower's start. -1: the log never had a batch, or all were cut off by a truncation. */
int32_t plog_last_epoch(const struct plog *log);
/* The epoch of the batch at `offset`; -1: unknown. */
int32_t plog_epoch_at(const struct plog *log, int64_t offset);
/* Finds where `epoch` ends in this log (KIP-101, KIP-279). *found_epoch is the largest epoch <= `epoch` that the log has. *end_offset is
 * the start of the next epoch, or the log end if there is none. If the log has no epoch <= `epoch`, *found_epoch is `epoch` itself, and
 * *end_offset is the start of the log's first epoch, or the log end. The caller must refuse an epoch above the leader's own. */
void plog_epoch_end(const struct plog *log, int32_t epoch, int32_t *found_epoch, int64_t *end_offset);

/* Writes leader-epoch-checkpoint in the background, if an epoch is missing there. Call this some time before each recovery-point
 * checkpoint, because the recovery point never passes an epoch that is missing in the file. */
void plog_write_epochs(struct plog *log);
/* The same as a member of the group, unless that is NULL. */
struct file_replace_group;
void plog_write_epochs_in(struct plog *log, struct file_replace_group *group);
bool plog_is_writing_epochs(const struct plog *log);
/* True while that write holds one of the last file descriptors. */
bool plog_epochs_use_reserve(const struct plog *log);

/* ---- flush --------------------------------------------------------------------------------------------------------- */

struct plog_flush {
    uint64_t generation;
    int64_t end;
};
/* Adds to `set` the files and directories that must be committed to make everything up to flush->end durable. False when there is nothing
 * to do, or a flush of this log is under way. The caller commits the set, which may hold many logs, and reports to plog_flush_done(). For a
 * journaled log the set must contain a write-back, too. */
bool plog_flush_begin(struct plog *log, struct file_set *set, struct plog_flush *flush);
/* Returns whether the flushed end has moved. An error makes the log failed. Must be called for every flush that was begun, also after
 * plog_truncate_to(), plog_delete() and plog_destroy(). */
bool plog_flush_done(struct plog *log, const struct plog_flush *flush, enum err err);
/* In its place, if a flush through the journal has not touched the disk: the next flush covers the same records. */
void plog_flush_cancel(struct plog *log);

/* Whether its flushes write past the page cache. */
bool plog_is_direct(const struct plog *log);
/* Whether such a flush is under way. An append would then wait for the disk, so it should come after the flush. */
bool plog_is_writing(const struct plog *log);
/* To be called every few seconds: removes the padding that such writes have left in an idle log. True: the log needs a flush. */
bool plog_end_idle_direct(struct plog *log);

/* Whether the recovery point has moved far enough in the open segment to be worth a save. */
bool plog_wants_save(const struct plog *log);
/* If so, writes the indexes up to there and the producers, so that recovery can begin there. The caller commits `set` before the next save
 * and before a clean close. */
enum err plog_save(struct plog *log, struct file_set *set);

/* ---- the journal --------------------------------------------------------------------------------------------------- */

/* The bytes of batches that a flush through the journal would put there. 0: there is nothing to do, or it takes plog_flush_begin(). */
size_t plog_journal_bytes(const struct plog *log);
/* How many descriptors the next flush takes for files that an earlier process has left unflushed. */
uint32_t plog_flush_opens(const struct plog *log);
/* Whether the log keeps one of the last descriptors until a flush ends. Then no further log should open files for the same commit. */
bool plog_holds_reserve(const struct plog *log);
/* Whether only a flush can close files of the log, although it has no unflushed records. A roll without an append leaves it so. */
bool plog_holds_idle_files(const struct plog *log);
/* Whether a file is open for a commit of the log's own, which writes its epochs or keeps its producers. It ends without a flush. */
bool plog_commits_by_itself(const struct plog *log);
/* Those that were appended since the last flush began. */
uint32_t plog_unflushed_batches(const struct plog *log);
/* In place of plog_flush_begin(): adds an entry. The caller writes the frame, and reports to plog_flush_done(). */
void plog_journal_begin(struct plog *log, struct journal *journal, struct plog_flush *flush);
/* Whether some records are durable only in the journal. The caller then owes the log a write-back: a commit of their segment file. A
 * truncation, a clean close and a deletion wait for it. */
bool plog_is_journaled(const struct plog *log);
/* No other commit of the log's files may run beside this one: the kernel would tell only one of them of a failed write. Flushes through the
 * journal may go on. */
void plog_write_back_begin(struct plog *log, struct file_set *set);
/* The commit has succeeded. Returns false if the log is still journaled, by entries that came meanwhile. */
bool plog_write_back_done(struct plog *log);
/* In place of a write-back, when the log directory is offline. The log is failed afterwards. */
void plog_give_up_write_back(struct plog *log);

/* What to pass to env_rewrite() after a failed write-back. If that succeeds, so has the write-back. */
struct plog_repair {
    struct env_file *file; /* borrowed */
    int64_t at;
    struct buf *bytes; /* the caller's reference */
    int64_t journaled; /* so many of the first bytes come from plog_repair_fill() */
};
/* To be called at once when the write-back has failed. False: the file may have lost bytes of which there is no copy. */
NODISCARD bool plog_repair_begin(const struct plog *log, struct plog_repair *repair);
/* False: the journal lacks some of the bytes. */
NODISCARD bool plog_repair_fill(const struct plog *log, struct plog_repair *repair, const struct journal_contents *contents);

/* ---- truncate, delete ---------------------------------------------------------------------------------------------- */

/* A truncation holds descriptors until its last commit, and thousands of logs may be cut at once. So those on one disk take turns. */
struct truncation_turns {
    size_t free_count;
    struct list waiting;
};

/* An operation on one log that ends later. The struct belongs to the caller and must live until done(). Between the call and done() the log
 * takes no appends; plog_end() and the others show the new state at once. */
struct plog_op {
    void (*done)(struct plog_op *op, enum err err, int64_t now_us);
    struct removal_cause cause;     /* the caller's */
    struct removal_permit permit;   /* the log's */
    struct truncation_turns *turns; /* the caller's; NULL: a truncation need not wait for others */
};
/* Removes all records at and above `offset`, and the whole batch that contains it. done() comes when the cut is durable. The log start
 * stays. */
void plog_truncate_to(struct plog *log, int64_t offset, struct plog_op *op);
/* Removes all records; the log starts at `offset` from then on. */
void plog_truncate_fully(struct plog *log, int64_t offset, struct plog_op *op);
bool plog_is_busy(const struct plog *log);   /* a truncation is under way, or the log is frozen */
bool plog_is_frozen(const struct plog *log); /* for the last moments of a move (log_mirror.h) */

/* Moves the log start up to `offset`, but at most to the log end: for DeleteRecords, and for a follower whose leader's log starts higher.
 * The next plog_delete_old_segments() removes the segments below it. False: the start was already there. */
bool plog_advance_start(struct plog *log, int64_t offset);
/* Removes old segments from the front of the log. Each must end at or below `high_watermark`, and one of these must hold:
 *   - its records are older than retention_ms (-1: no such limit);
 *   - without it the log still has retention_bytes (-1: no such limit);
 *   - it lies below the log start.
 * The active segment is closed if most of it lies below the log start, or if it may be removed like the others. `now_ms` is the wall clock.
 * It is not believed after a jump (L-CLOCK, common/clock_trust.h). Returns the number of segments. Their files get Kafka's suffix
 * .deleted, and are deleted after file.delete.delay.ms. */
uint32_t plog_delete_old_segments(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t now_ms, int64_t high_watermark);
/* The same for another cause than retention. Segments below the log start go for that reason in any case. */
uint32_t plog_delete_segments_for(struct plog *log, struct removal_cause cause, int64_t retention_ms, int64_t retention_bytes,
                                  int64_t now_ms, int64_t high_watermark);
/* The size of the segments that wait for that delay. plog_end_delays() deletes them soon. */
int64_t plog_delayed_bytes(const struct plog *log);
void plog_end_delays(struct plog *log);
/* The size of the first segment, if it is closed and ends at or below `high_watermark`; otherwise 0. */
int64_t plog_oldest_bytes(const struct plog *log, int64_t high_watermark);

/* Gives the log and its directory another topic name. Nothing may work on its files. ERR_AGAIN: flush the log, and call again.
 * After ERR_OK the caller commits the log directory, and then calls plog_end_rename(). The former name is taken until then. */
enum err plog_rename(struct plog *log, const char *topic);
enum err plog_end_rename(struct plog *log);
/* Renames the directory to TOPIC-PARTITION.UNIQUE-delete at once, so that a new log can take the name. Removes the directory in the
 * background when the rename is durable, then calls done() and destroys the log. If a truncation is under way, it takes no further step. */
void plog_delete(struct plog *log, struct plog_op *op);
/* For start-up; waits for the disk. Removes a directory that a crash left half deleted. */
enum err plog_remove_directory(struct removal_permit permit, const char *log_dir, const char *name);
/* For start-up; waits for the disk. Renames the directory to TOPIC-PARTITION.UNIQUE-stray. The node never uses it again; it is kept for the
 * operator. */
enum err plog_set_aside(struct env *env, const char *log_dir, const char *name);

/* ---- producers ----------------------------------------------------------------------------------------------------- */

/* Forgets producers that have been silent for producer.id.expiration.ms, by the monotonic clock. Transactional ones go after
 * `transactional_ms`, if that is sooner. */
void plog_expire_producers(struct plog *log, int64_t transactional_ms);
/* Iterates over the producers that the log remembers. *at begins at 0. NULL: no more. */
const struct producer *plog_next_producer(const struct plog *log, uint32_t *at);
/* Whether the log remembers a batch of this producer. */
bool plog_knows_producer(const struct plog *log, int64_t producer_id);
/* Out of date while a truncation is under way. */
const struct producer_state *plog_producers(const struct plog *log);

/* ---- transactions -------------------------------------------------------------------------------------------------- */

/* The last stable offset: the first offset of the oldest transaction that has no marker below the high watermark, or else the high
 * watermark. It is never below the log start. */
int64_t plog_stable_end(const struct plog *log, int64_t high_watermark);
/* False while a truncation below the high watermark is under way. plog_stable_end() is the log start then. */
bool plog_knows_stable_end(const struct plog *log, int64_t high_watermark);
/* Takes the high watermark or the last stable offset. If batches that end a link lie right below it, returns the offset of the first one,
 * which may be below the log start. Otherwise returns `end`. */
int64_t plog_before_ending(const struct plog *log, int64_t end);
/* Lets the log forget the transactions that have become stable. */
void plog_note_watermark(struct plog *log, int64_t high_watermark);

struct plog_aborted {
    struct plog_aborted_txn {
        int64_t producer_id, first_offset;
    } *txns; /* by first offset; the caller frees them */
    size_t count;
};
/* The aborted transactions that overlap the batches of a read below the last stable offset. ERR_AGAIN as in plog_read(). ERR_CORRUPT: an
 * index is doubted, or the state of the producers from which it was made (damage.h). */
enum err plog_find_aborted(struct plog *log, struct plog_read *read, struct plog_aborted *found);

/* Asserts the rules above, as far as that is cheap. SKIFF_VERIFY builds also check each segment. */
void plog_invariants(const struct plog *log);

#endif
