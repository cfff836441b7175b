/* The log directories of a node, and the logs in them.
 *
 * Terms
 *
 *   attached    The log belongs to a replica of this node, which is its owner and is told what becomes of it.
 *
 *   unclaimed   The log was found at the start, and metadata has not yet told whether it belongs to a replica of this node.
 *
 *   kept        The log's topic is deleted, and may be brought back. It has no owner, and a hidden name (common/hidden_name.h).
 *
 *   round       One commit of a log directory. Only one is under way at a time. All logs that want a flush meanwhile share the next
 *               round, so that a hundred partitions cost one commit.
 *
 *   frame       One write to the journal of a log directory, with the small appends of all its logs. Only one is under way at a time,
 *               beside a round. Large appends and new files are flushed in rounds.
 *
 *   journaled   Some records of the log are durable only in the journal, until a write-back: a round that commits their segment file.
 *
 *   full        The directory takes no records. This begins a little before its file system is full: the rest is for checkpoints,
 *               deletions, the metadata log and other programs.
 *
 *   stalled     A flush of the directory has taken longer than log.flush.stall.ms, and has not ended yet.
 *
 *   scarce      The directory takes no records of topics with a low disk.priority. This begins before it is full.
 *
 * This module knows nothing of replicas, metadata or the network. It reports through struct disk_events. on_failed(), on_moved(),
 * on_space() and on_scarcity() may come from inside a call to this module, the other events come later. One owner thread: the env's. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_DISKS_H
#define SKIFF_BROKER_STORAGE_DISKS_DISKS_H

#include "broker/storage/log/log.h"
#include "common/limits.h"
#include "proto/partition_ids.h"

struct disks;
struct log_dir;
struct disk_log; /* one log in its directory */
struct metrics;

struct disk_events {
    /* About an attached log. */

    /* Asks the owner for the high watermark that the checkpoint shall hold. */
    int64_t (*high_watermark)(const void *owner);
    /* The log is durable up to `end`, if it has not been truncated since. `truncations` counts the truncations before the flush began. */
    void (*on_durable)(void *owner, int64_t end, uint32_t truncations, int64_t now_us);
    /* A flush of the log has ended. The owner asks for the next one if it needs it. */
    void (*on_flush_end)(void *owner);
    /* After a crash the log will start at `log_start` or above. */
    void (*on_start_durable)(void *owner, int64_t log_start);
    /* A move has changed the log's directory, or the log is no longer frozen. */
    void (*on_moved)(void *owner);
    /* The log must take no records until the next start: the other directory of a move has failed at its very end, or another log has its
     * directory. */
    void (*on_stranded)(void *owner);

    /* About a directory. */

    /* The directory is offline from now on; `reason` is for the operator. */
    void (*on_failed)(void *user, const struct log_dir *dir, const char *reason);
    /* Optional. log_dir_is_stalled() or disk_log_is_stalled() has changed. Also comes each second while the directory is stalled. */
    void (*on_stall)(void *user, const struct log_dir *dir);
    /* log_dir_is_full() or log_dir_is_exhausted() has changed. */
    void (*on_space)(void *user, const struct log_dir *dir);
    /* The directory is full: delete now what retention allows. Comes again and again while it is full. */
    void (*on_space_wanted)(void *user, struct log_dir *dir);
    /* log_dir_is_scarce() has changed. */
    void (*on_scarcity)(void *user, const struct log_dir *dir);
    /* Asks to delete so many bytes, if the directory has expendable topics. Returns the bytes that will be free soon. */
    int64_t (*trim)(void *user, struct log_dir *dir, int64_t wanted_bytes);
    /* The same for kept logs, which go first. */
    int64_t (*drop_kept)(void *user, const struct log_dir *dir, int64_t wanted_bytes);

    /* disks_may_attach() has said no because of a name, and would say yes now. */
    void (*on_names_free)(void *user);

    /* Optional. Whether the operator must hear of a log that belongs to no replica of this node. Usually its topic was deleted, or its
     * replica moved, while the node was down. The epoch is the highest that the directories had at the start. */
    bool (*may_be_last_copy)(void *user, const struct plog *log, int64_t earlier_broker_epoch);
};
struct disks_options {
    int32_t node_id;
    const char *const *paths; /* log.dirs */
    size_t path_count;
    uint32_t shard, more_shards;            /* which of the node's shards this is, and how many there are besides the first */
    uint64_t locked_dirs;                   /* as in struct shard_layout */
    const struct plog_config *log_defaults; /* for unclaimed logs; must outlive the disks */
    int64_t flush_stall_ms;                 /* log.flush.stall.ms */
    int64_t checkpoint_interval_ms;         /* replica.high.watermark.checkpoint.interval.ms */
    int64_t reserved_bytes;                 /* log.dir.reserved.bytes; -1: by the size of the file system */
    int64_t priority_bytes;                 /* log.dir.priority.bytes; -1: by the size of the file system */
    int64_t full_warning_ms;                /* log.dir.full.warning.ms */
    int64_t journal_bytes;                  /* log.journal.bytes; -1: by the size of the file system; 0: no journal */
    int64_t journal_append_max;             /* log.journal.append.max.bytes */
    bool adapts_journal;                    /* that grows on disks with slow flushes */
    bool keeps_direct_min;                  /* direct_bytes_min does not grow with it */
    int64_t direct_bytes_min;               /* log.flush.direct.min.bytes */
    uint32_t open_files_max;
    uint32_t recovery_threads;                   /* num.recovery.threads.per.data.dir */
    struct recovery_progress *recovery_progress; /* optional */
    size_t tail_bytes_max;
    struct env_turn_end *turn_end; /* the caller's; its run() calls disks_run_turn_end() */
    const struct disk_events *events;
    void *user;
};

/* ---- life ---------------------------------------------------------------------------------------------------------- */

/* Touches no disk before disks_recover(). */
struct disks *disks_create(struct env *env, const struct disks_options *options);
/* Opens the directories and recovers the logs in them, waiting for the disk. On an error `reason` says what, where and what to do. */
enum err disks_recover(struct disks *disks, char *reason, size_t reason_size);
/* Starts the commits that were asked for in this turn, and the checkpoints that somebody waits for. */
void disks_run_turn_end(struct disks *disks);
/* Ends the timers: no more periodic checkpoints and looks at free space. */
void disks_stop(struct disks *disks);
/* After disks_stop(): closes what can be closed. ERR_AGAIN: a disk still works for one of the logs; ask again. Another error: some log
 * cannot be closed, and the next start recovers. */
enum err disks_close(struct disks *disks);
/* The truncations and deletions that have not ended. */
size_t disks_count_operations(const struct disks *disks);
/* After disks_close(): writes checkpoints and the mark of a clean shutdown, waiting for the disk. */
NODISCARD bool disks_mark_clean(struct disks *disks);
/* The process is about to end. If it has never registered, this stops the disks and puts back the marks of a clean shutdown. */
void disks_put_marks_back(struct disks *disks);
/* Frees all logs. Operations under way never complete, because the process is dead. */
void disks_destroy(struct disks *disks);

/* ---- directories --------------------------------------------------------------------------------------------------- */

/* What a registration says of this node's disks. The controller decides by it which of its replicas may still count as in sync. */
struct disk_claims {
    struct directory_claims {
        struct uuid id;
        int64_t written_epoch; /* the broker epoch that was last written and synced there; -1: none */
        bool was_clean;
        const struct topic_id_partition *held; /* the replicas that live there */
        size_t held_count;
    } directories[LOG_DIRS_MAX];
    size_t directory_count;                   /* only usable ones */
    bool was_clean;                           /* the last process on these directories shut down cleanly */
    bool is_flushing;                         /* log.flush.policy=fsync */
    const struct topic_id_partition *damaged; /* replicas that recovery found damaged */
    size_t damaged_count;
    const struct topic_id_partition *lost; /* replicas whose files are gone from a usable directory */
    size_t lost_count;
    bool ignores_case;            /* the file system of some directory does */
    bool has_offline;             /* another directory is offline */
    const char *cluster_id; /* "": no directory has one yet */
};
/* What a restarting broker may claim of its disks. Its pointers are valid until the next call. The caller sets
 * is_flushing. */
struct disk_claims disks_claims(const struct disks *disks);
/* Writes and syncs the epoch, and the cluster's id, in every usable directory. done(OK) comes when each of them has it or has failed, an
 * error when all have failed, or after disks_stop(). A directory without space is waited for. */
void disks_write_epoch(struct disks *disks, int64_t broker_epoch, const char *cluster_id,
                       void (*done)(void *user, enum err err, int64_t now_us), void *user);
/* Every directory gets this history of the metadata: with its next checkpoint or inventory, or at once. */
struct term_history;
void disks_note_history(struct disks *disks, const struct term_history *history, bool is_urgent);
/* The broker epoch that is being written now; INT64_MAX: none. */
int64_t disks_epoch_under_way(const struct disks *disks);
bool disks_is_any_online(const struct disks *disks);
bool disks_is_any_filling(const struct disks *disks);
int32_t disks_count_stalled(const struct disks *disks);
/* Directory number `i` of log.dirs; NULL: there are not so many. */
const struct log_dir *disks_dir(const struct disks *disks, size_t i);
void disks_measure(const struct disks *disks, struct metrics *metrics);
const struct histogram *disks_flushes(const struct disks *disks);
/* removal_permit() for a directory that is not open, or for objects in the store. */
struct removal_permit disks_permit(struct disks *disks, struct removal_cause cause, const char *what);

/* The folder of this shard, and the entry of log.dirs in which it lies. */
const char *log_dir_path(const struct log_dir *dir);
const char *log_dir_entry_name(const struct log_dir *dir);
struct uuid log_dir_id(const struct log_dir *dir);
bool log_dir_is_online(const struct log_dir *dir);
bool log_dir_was_clean(const struct log_dir *dir); /* at the start */
/* If the last stop was not clean, the next one leaves no mark of a clean shutdown in the log's directory either. */
void disk_log_keep_crash_known(const struct disk_log *log);
bool log_dir_is_full(const struct log_dir *dir);
/* It is full, and half of the reserved bytes are gone too, or the file system refuses writes. */
bool log_dir_is_exhausted(const struct log_dir *dir);
bool log_dir_is_stalled(const struct log_dir *dir);
/* Also while the log is frozen by a move whose other directory is stalled. */
bool disk_log_is_stalled(const struct disk_log *log);
bool log_dir_is_scarce(const struct log_dir *dir);
/* Whether it is full, or has less than log.dir.priority.bytes above the reserved bytes. */
bool log_dir_is_filling(const struct log_dir *dir);
/* How many more bytes would not make it full, as of the last look. */
int64_t log_dir_room(const struct log_dir *dir);
/* -1: the directory is offline or full, or will not be full within log.dir.full.warning.ms. */
int32_t log_dir_full_in_seconds(const struct log_dir *dir);
/* What a small write to its journal takes; 0 without a journal. */
int32_t log_dir_flush_us(const struct log_dir *dir);
/* Of a full or scarce directory: the reason that producers get, with NOT_ENOUGH_REPLICAS. */
const char *log_dir_produce_refusal(const struct log_dir *dir);
void log_dir_each_unclaimed(struct log_dir *dir, void (*each)(void *context, struct plog *log, int64_t high_watermark), void *context);

/* ---- logs ---------------------------------------------------------------------------------------------------------- */

/* Whether disks_attach() may be called now. False if no directory is online. Also false while a checkpoint on a disk still names a log that
 * was deleted, or a kept log must be renamed first: on_names_free() comes when that is over. */
bool disks_may_attach(struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id);
/* Gives the owner the kept or unclaimed log of that topic id, or a new log in the emptiest directory. An unclaimed log of that name with
 * another topic id is set aside (D-RESURRECT). */
struct disk_log *disks_attach(struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id,
                              const struct plog_config *config, void *owner);
/* To be called before disks_attach() for a replica that metadata calls offline. Unless its log is found, it gets an offline directory.
 * Returns false if there is none. */
bool disks_note_offline(struct disks *disks, struct uuid topic_id, int32_t partition);
/* Whether the start has found that log, or has found it listed as unused. */
bool disks_vouch_for(const struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id);
/* `cordoned` is a value of cordoned.log.dirs. These directories get a new log only if no other one is online. */
void disks_cordon(struct disks *disks, struct slice cordoned);
bool log_dir_is_cordoned(const struct log_dir *dir);
/* Metadata is complete: logs that are still unclaimed belong to no replica of this node, and are set aside (D-STRAY). */
void disks_set_unclaimed_aside(struct disks *disks);
/* Sets plog_shared.on_suspect for all logs. */
void disks_watch_suspects(struct disks *disks, void (*on_suspect)(void *user, struct uuid topic_id, int32_t partition), void *user);

/* A new log has no struct plog, which would be half of the memory of a partition, until something wants to change it.
 * Meanwhile disk_log_view() gives an empty log that all share. Truncations, moves and deletions need disk_log_use() first. */
const struct plog *disk_log_view(const struct disk_log *log);
struct plog *disk_log_use(struct disk_log *log, const char *topic, const struct plog_config *config);
/* NULL before that. */
struct plog *disk_log_plog(const struct disk_log *log);
struct log_dir *disk_log_dir(const struct disk_log *log);
/* As the checkpoint had it at the start; 0 for a new log. */
int64_t disk_log_high_watermark(const struct disk_log *log);

/* Flushes the log with the next frame or round. */
void disk_log_flush(struct disk_log *log);
/* Flushes it some time, for records that nobody waits for. */
void disk_log_flush_in_background(struct disk_log *log);
/* A log holds its files open from an append or a roll to the next flush. False: descriptors run out, and all logs are being flushed: ask
 * again soon. */
NODISCARD bool disks_may_append(struct disks *disks);
/* The age of the oldest disk operation for which the flush of a log waits; 0: none waits. */
int64_t disks_flush_wait_us(const struct disks *disks);
/* Cuts the log at `offset`. on_durable() comes when the cut is durable. */
void disk_log_truncate(struct disk_log *log, int64_t offset, struct removal_cause cause);
/* Empties the log; it starts at `offset` from now on. on_durable() comes as above. */
void disk_log_restart(struct disk_log *log, int64_t offset, struct removal_cause cause);
bool disk_log_is_truncating(const struct disk_log *log);
/* False: a truncation of this log would first wait for those of other logs. */
bool disk_log_has_free_turn(const struct disk_log *log);
/* Writes the log's start to the checkpoint as soon as possible; then on_start_durable() comes. */
void disk_log_want_durable_start(struct disk_log *log);
/* Tells how many bytes were appended, so that a directory that fills up is noticed in time. */
void disk_log_count_written(struct disk_log *log, int64_t bytes);
/* Tells that an operation on the log failed. The log is still good if only space was missing; otherwise its directory goes offline. */
void disk_log_on_error(struct disk_log *log, const char *what, enum err err);
/* The owner gets no more events. The log stays in its directory. */
void disk_log_release(struct disk_log *log);
/* After disk_log_release(). The log's files are deleted in the background. */
void disk_log_delete(struct disk_log *log, struct removal_cause cause);

/* ---- logs of deleted topics ---------------------------------------------------------------------------------------- */

/* After disk_log_release(), for a log that is not blank. It is kept until disk_log_delete() or disks_attach(). */
void disk_log_keep(struct disk_log *log);
/* For the first complete metadata, before any log is attached: keeps the unclaimed logs with hidden names, and those that `is_kept`. */
void disks_keep_unclaimed(struct disks *disks, bool (*is_kept)(void *context, struct slice name, struct topic_id_partition), void *context);
/* Gives a kept log this topic name, in the background. */
void disk_log_rename(struct disk_log *log, const char *topic);
/* These two return NULL if there is none. *at begins at 0; logs may be deleted meanwhile. */
struct disk_log *disks_find_kept(const struct disks *disks, struct uuid topic_id, int32_t partition);
struct disk_log *disks_next_kept(const struct disks *disks, uint32_t *at);

/* ---- records that were set aside ----------------------------------------------------------------------------------- */

/* Does nothing unless `name` is a directory of broker/storage/log/log_aside.h. */
void disks_note_aside(struct disks *disks, const struct log_dir *dir, const char *name);
struct aside_refill;
enum aside_kind {
    ASIDE_KEPT,           /* only the operator removes it */
    ASIDE_UNTIL_REFILLED, /* recovery has made it */
    ASIDE_UNCONFIRMED     /* a tail that was committed only if the leader runs on an old copy of its disk */
};
/* Removes those of these directories for which the function returns true. */
void disks_discard_asides(struct disks *disks, enum aside_kind kind, bool (*may_go)(void *context, const struct aside_refill *refill),
                          void *context);
struct aside_counts {
    int32_t unconfirmed, others;
};
/* How many of them are still there. */
struct aside_counts disks_count_asides(const struct disks *disks);

/* ---- moves between directories ------------------------------------------------------------------------------------- */

#define MOVABLE_NAME_MAX 215 /* of TOPIC-PARTITION: the name of the copy has 40 more bytes */

/* NULL: log.dirs has no such directory. */
struct log_dir *disks_find_dir(const struct disks *disks, struct slice path);
/* The log TOPIC-PARTITION is made in this directory, or moves there, when it is attached. */
void log_dir_wish(struct log_dir *dir, struct slice name);
/* Begins to move the log, in place of an earlier move. Its own directory only cancels. Errors: a directory is offline, or lacks space. */
enum err disk_log_move(struct disk_log *log, struct log_dir *target);
/* See on_stranded(). */
bool disk_log_is_stranded(const struct disk_log *log);
/* The copy that a move makes. */
struct disk_future {
    const struct log_dir *dir; /* NULL: there is none */
    int64_t bytes, offset_lag;
};
struct disk_future disk_log_future(const struct disk_log *log);
/* For all moves together, in bytes a second; 0: no limit. */
void disks_set_move_rate(struct disks *disks, double rate);

#endif
