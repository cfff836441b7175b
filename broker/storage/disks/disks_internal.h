/* Shared by disks.c (life, logs, failure), log_dir.c (opening a directory) and the disk_*.c files. No other file includes it. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_DISKS_INTERNAL_H
#define SKIFF_BROKER_STORAGE_DISKS_DISKS_INTERNAL_H

#include "broker/storage/disks/burst.h"
#include "broker/storage/disks/disk_speed.h"
#include "broker/storage/disks/disks.h"
#include "broker/storage/disks/fill_forecast_internal.h"
#include "broker/storage/disks/group_commit.h"
#include "broker/storage/log/checkpoint.h"
#include "common/histogram.h"
#include "common/map.h"
#include "common/patience.h"
#include "common/token_bucket.h"

struct disk_log {
    struct plog *log; /* NULL until disk_log_use() */
    struct topic_id_partition target;
    struct log_dir *dir;
    void *owner;                    /* the replica that gets the events; NULL: none */
    int64_t high_watermark;         /* the last known one; only used while there is no owner to ask */
    struct list_node in_dir;        /* in dir->attached, unused, unclaimed or deleted */
    struct list_node to_save;       /* in dir->saves.waiting; before it has files, in dir->to_create */
    struct list_node to_sync;       /* in dir->to_flush or flushing, or in dir->journal.to_write or writing */
    struct list_node to_write_back; /* while the log is journaled: in dir->journal.journaled, due or writing_back */
    struct disk_move *move;         /* to another directory, or NULL */
    struct list_node in_target;     /* in `arriving` of that directory */
    struct kept_log *kept;          /* disk_kept.c; NULL unless its topic is deleted */
    char *alias;                    /* during a rename: the other topic name, under which checkpoints list it, too */
    bool is_flushing, is_writing_back;
    bool is_in_background, is_large; /* to_sync was last put into dir->background.large or waiting */
    struct plog_flush flush;    /* under way */
    uint32_t flush_truncations; /* the value of `truncations` when the flush began */
    uint32_t truncations;
    bool is_truncating, is_deleting;
    struct plog_op truncation, deletion;
    int64_t writing_start; /* the log start in the checkpoint that is being written */
};

/* The attached logs of a directory that are not blank. A checkpoint finds them once for all its files. */
struct used_logs {
    struct disk_log **logs;
    size_t count;
};

/* One each for recovery points, log starts, high watermarks and the inventory. */
#define LOG_DIR_CHECKPOINTS 4
struct log_dir_checkpoint {
    struct file_replace replace;
    struct log_dir *dir;
    bool is_under_way;
    uint64_t hash;             /* of the text that was written last. The same text is not written again, so an idle node writes nothing. */
    uint64_t covers, covered;  /* the value of log_dir.dropped when the file under way was made, and the same for the file on the disk */
    uint64_t writes, refusals; /* how often it was written, and how often there was no space since then */
};

/* The space on the file system, as of the last look (disk_space.c). */
struct log_dir_space {
    int64_t free_bytes, total_bytes;
    int64_t written_bytes, look_after_bytes; /* bytes written to logs since then, and how many of them cause the next look */
    int64_t refused_until_us;                /* set after a write was refused though there are free bytes */
    int64_t retain_at_us;                    /* while the directory is full: when retention is asked next to delete something */
    bool has_lent;                           /* half of the kept space has gone to checkpoints */
    bool keeps_some;                         /* there is a file that keeps some space for the next start */
    bool is_short;                           /* too little is left to reserve space for each log ahead of its appends */
    bool is_full;                            /* the partitions here take no records */
    bool is_exhausted;                       /* not even those of groups do */
    char refusal[512];                       /* the reason, for producers */

    bool is_scarce;
    int64_t trim_at_us;          /* after a trim that found nothing: when to try again, unless something is written before */
    int64_t expected_free_bytes; /* after a trim: what will be free when the file system has given the space back */
    int64_t expected_until_us;

    bool is_filling;       /* it needs the space of what is deleted */
    int64_t deleted_bytes; /* that will be free soon; they count until deleted_until_us */
    int64_t deleted_until_us, deleted_again_us;

    struct fill_forecast forecast;
    int64_t warn_again_us; /* 0: no warning stands */
};

/* disk_stall.c: watches one flush. */
struct flush_watch {
    struct patience patience;
    struct log_dir *dir;
    bool is_overdue;
};

/* disk_journal.c */
struct log_dir_journal {
    struct journal *ring; /* NULL: the directory has no journal */
    struct uuid id;       /* zero if it has none */
    bool is_in_use;       /* the id is durable in meta.properties */

    struct list to_write; /* logs that wait for the next frame */
    struct list writing;  /* logs in the frame that is under way */
    bool is_writing;
    bool lacks_space; /* the last frame must be written again, and no entry can be added until then */
    int64_t writing_since_us;
    struct env_op write;
    struct flush_watch watch;
    size_t writing_bytes;
    bool has_just_prepared; /* the last write was no frame */
    struct disk_speed speed;
    struct commit_group group;
    struct bursts bursts;
    uint32_t burst_in_frame; /* batches of the open burst that are being written */
    bool was_idle;           /* at the end of the last turn */

    struct list journaled;    /* logs whose write-back can wait for the next sweep */
    struct list due;          /* logs that the next rounds write back */
    struct list writing_back; /* in the round that is under way */
    int64_t sweep_end;        /* what the sweep that is under way will release; 0: none is */
    bool has_unswept;         /* there are entries that no sweep covers */
    bool is_sweep_wanted;
    struct disk_repair *waiting_repair; /* it begins when the frame under way is written */

    uint64_t written_bytes, overflows, repairs; /* for metrics */
};

/* disk_background.c */
struct log_dir_background {
    struct list large, waiting; /* logs that are due, and those that wait for their turn */
    struct list flushing;
    int64_t turn_us; /* of those that wait */
    bool is_under_way;
    struct env_timer timer;
    struct env_op commit;
    struct flush_watch watch;
};

/* disk_save.c */
struct log_dir_saves {
    struct list waiting;
    bool is_under_way;
    int64_t until_us; /* no further save begins after this time */
    struct env_op commit;
};

/* disk_kept.c */
struct kept_logs {
    struct map logs; /* struct disk_log by target */
    struct list renaming;
    struct env_timer timer;
    int64_t pause_us;
    bool is_awaited; /* disks_may_attach() said no because of one of them */
    bool has_news;   /* it may say yes now */
};

struct log_dir {
    struct env *env;
    struct disks *disks;
    char *entry; /* of log.dirs, by which operators know it */
    char *path;  /* the folder of this shard in it */
    struct log_dir_meta meta;
    bool is_online;
    bool is_unread; /* it has been offline since the start, so nobody knows which logs it has */
    bool is_cordoned;
    bool ignores_case;           /* in the names of files */
    bool has_untold_damage;      /* recovery found a damaged log, and this broker has not registered since */
    bool keeps_crash_known;
    bool was_clean;              /* the last process that used the directory wrote the mark of a clean shutdown */
    const char *produce_refusal; /* see log_dir_produce_refusal() */
    struct list attached;        /* logs of replicas, after disk_log_use() */
    struct list unused;          /* and before. Checkpoints do not walk these: a million would take a tenth of a second */
    uint64_t arrivals;           /* counts the logs that have come into those two lists */
    struct list unclaimed;
    struct list deleted; /* deleted logs whose last operations have not ended */
    size_t log_count;    /* that live here or are on their way; to spread new ones */
    size_t operations;   /* truncations and deletions under way */
    struct truncation_turns truncation_turns;
    struct log_dir_space space;

    enum err inventory_err;          /* why the start could not read the inventory that meta.properties promises */
    bool is_inventory_due;           /* the one on the disk is outdated, and must not get a new broker epoch (D-HOME) */
    struct map originals;            /* of moves to this directory, during the start (disk_place.c) */
    struct map absent;               /* by struct topic_id_partition (disk_inventory.c) */
    struct topic_id_partition *held; /* for disks_claims() */
    struct list moves;               /* to this directory; the first one is under way */
    struct list arriving;            /* frozen logs of other directories, which the checkpoints here must name already */

    struct map held_names;   /* names that kept logs have, or are about to get (disk_kept.c) */
    uint64_t wanted_listing; /* the value of `dropped` that their renames wait for */

    struct list to_create; /* blank logs whose files are to be made before their first append */
    struct list to_flush; /* logs that wait for the next round */
    struct list flushing; /* logs in the round that is under way */
    struct commit_group round_group;
    bool is_committing;
    int64_t committing_since_us;
    struct env_op commit;
    struct flush_watch watch;
    uint32_t stall_count; /* flushes that are overdue */
    struct log_dir_journal journal;
    struct log_dir_saves saves;
    struct log_dir_background background;

    struct log_dir_checkpoint checkpoints[LOG_DIR_CHECKPOINTS];
    uint64_t dropped;     /* counts changes that checkpoints must cover: mostly deleted logs, which they name until then */
    bool is_start_wanted; /* an owner waits for a durable log start: write that checkpoint as soon as possible */
    struct file_replace_group replaces; /* on a slow disk: the files of a periodic checkpoint */
    struct file_replace meta_replace;
    bool is_writing_meta;
    bool is_meta_due; /* there was no space for meta.properties: write it again when there may be some */
    struct {
        struct file_replace replace;
        bool is_under_way;
        int64_t index, writing_index; /* the last entry that the file has, and that it is about to get */
    } history;
};

struct disks {
    struct env *env;
    struct disks_options options;
    struct plog *blank; /* is read in place of each log that is not in use yet, and never written */
    struct plog_shared logs;
    struct log_dir *dirs[LOG_DIRS_MAX];
    size_t dir_count;
    struct map unclaimed; /* by TOPIC-PARTITION */
    struct topic_id_partition *damaged;
    size_t damaged_count;
    uint32_t journaled_count, journaled_max; /* logs, in all directories */
    bool is_stopped;
    bool has_registered;
    bool awaits_checkpoint;      /* disks_may_attach() said no, because a checkpoint on a disk may still have the name */
    bool is_freeing_descriptors; /* disks_may_append() waits for flushes */
    bool awaits_dir_with_space;  /* and that disk was not full: ask again when only full ones are left */
    struct env_timer checkpoint, inventory, space;
    int64_t earlier_broker_epoch; /* the highest that a directory had at the start */
    struct histogram flushes;
    struct env_timer group_timer; /* the earliest end of a wait for more batches */
    struct {
        void (*done)(void *user, enum err err, int64_t now_us);
        void *user;
        int64_t broker_epoch;
        size_t pending;
        enum err err;
    } epoch_write;

    struct topic_id_partition *lost; /* disk_inventory.c */
    size_t lost_count;
    bool has_namesakes; /* some unclaimed logs are not in the map (disks.c) */
    struct map wishes;  /* by TOPIC-PARTITION (disk_place.c) */
    struct list ended_moves;
    struct rate_limit move_throttle;
    uint64_t moved_bytes, failed_moves; /* for metrics */
    struct list discarded;              /* disk_discard.c */
    struct env_timer discard;
    struct list asides; /* disk_aside.c */
    struct kept_logs kept;
    struct {
        struct buf *bytes;
        int64_t index, urgent_index; /* the last entry in `bytes`, and the last one that must not wait for a checkpoint */
    } history;
};

static inline void disks_schedule(struct disks *disks) { env_at_turn_end(disks->env, disks->options.turn_end); }
static inline bool log_dir_is_slow(const struct log_dir *dir) { return dir->journal.is_in_use && disk_speed_is_slow(&dir->journal.speed); }
static inline struct disk_log *disk_log_in_dir(struct list_node *node) { return CONTAINER_OF(node, struct disk_log, in_dir); }
static inline struct disk_log *disk_log_to_sync(struct list_node *node) { return CONTAINER_OF(node, struct disk_log, to_sync); }
static inline struct disk_log *disk_log_to_write_back(struct list_node *node) { return CONTAINER_OF(node, struct disk_log, to_write_back); }

/* ---- disks.c ---- */

struct disk_log *disk_log_create(struct log_dir *dir, struct topic_id_partition target);
void disk_log_free(struct disk_log *log);
/* Takes the log out of the unclaimed ones, and out of its list. */
void disk_log_end_unclaimed(struct disk_log *log);
/* Takes the directory offline. */
void log_dir_fail(struct log_dir *dir, const char *what, enum err err);

/* ---- log_dir.c ---- */

#define LOCK_FILE             ".lock"
#define LOCK_FILE_IN_CAPITALS ".LOCK"

/* False: the path is too long. */
NODISCARD bool log_dir_join(const char *directory, const char *name, char path[static PATH_BYTES_MAX]);
/* ERR_NOT_FOUND: the directory belongs to no node yet. */
enum err log_dir_read_meta(struct env *env, const char *path, int32_t node_id, struct log_dir_meta *meta, char *reason, size_t reason_size);
/* ERR_NOT_FOUND: the directory has no mark of a clean shutdown. */
enum err log_dir_read_clean_mark(struct env *env, const char *path);
enum err log_dir_write_clean_mark(const struct log_dir *dir);
/* Creates, locks and reads the directory, and waits for the disk. A new directory gets its id here. On an error `reason` says what is wrong
 * and what to do. Removes the mark of a clean shutdown, and remembers it in was_clean. */
enum err log_dir_open(struct disks *disks, const char *path, struct log_dir **out, char *reason, size_t reason_size);
void log_dir_destroy(struct log_dir *dir);
/* To be called when opening or recovering the directory has failed. ERR_OK: it is offline, and the start goes on with the others. */
enum err log_dir_leave_unread(struct log_dir *dir, enum err err, const char *reason);
/* From partition.metadata in its entry `name`, waiting for the disk. Zero: unknown. */
struct uuid log_dir_read_topic_id(const struct log_dir *dir, const char *name);
enum err log_dir_write_meta_wait(struct log_dir *dir);
/* To be called before the traces of damage are removed. Takes the broker epoch off the disk until this broker has registered. */
enum err log_dir_note_damage(struct log_dir *dir);

/* ---- disk_history.c ---- */

/* Both do nothing if the file is up to date. */
void log_dir_write_history(struct log_dir *dir);
void log_dir_write_history_wait(struct log_dir *dir);

/* ---- disk_commit.c ---- */

/* Whether a new log should get its files before its first append. */
bool log_dir_creates_ahead(const struct log_dir *dir);
void log_dir_start_commit(struct log_dir *dir);
void log_dir_end_round(struct log_dir *dir, enum err err, int64_t now_us);
/* To be called when the log has begun a flush. `under_way` is the list of its round or frame. */
void disk_log_enter_flush(struct disk_log *log, struct list *under_way);
void disk_log_end_flush(struct disk_log *log, enum err err, int64_t now_us);
/* Frees a deleted log when none of its operations is under way. */
void disk_log_free_when_over(struct disk_log *log);

/* ---- disk_group.c ---- */

/* A flush begins that covers these batches. */
void flush_group_add(struct commit_group *commit, const struct log_dir *dir, uint32_t batches);
/* Whether the flush of these logs should wait. Call it at the end of each turn in which it could begin. */
bool flush_group_waits(struct commit_group *commit, struct log_dir *dir, const struct list *logs);
/* Whether the next frame should wait for the rest of a burst. Call it at the end of each turn, also while a frame is under way. */
bool log_dir_awaits_burst(struct log_dir *dir);
void disks_on_group_timer(struct env_timer *timer, int64_t now_us);

/* ---- disk_stall.c ---- */

void flush_watch_begin(struct flush_watch *watch, struct log_dir *dir);
/* The same, but it allows the time that a very slow disk needs for so many bytes. */
void flush_watch_begin_large(struct flush_watch *watch, struct log_dir *dir, int64_t bytes);
/* Also takes a watch that has not begun. */
void flush_watch_end(struct flush_watch *watch, bool has_succeeded);
/* Such a directory may be unable to write its checkpoints, or to rename a log, for long. */
static inline bool log_dir_is_held_up(const struct log_dir *dir) { return log_dir_is_full(dir) || log_dir_is_stalled(dir); }

/* ---- disk_journal.c ---- */

void log_dir_start_frame(struct log_dir *dir);
/* Lets the speeds of the disks decide up to which size appends go through the journals. */
void disks_adapt_journals(struct disks *disks);
/* Does nothing unless the last frame has found no space. */
void log_dir_retry_frame(struct log_dir *dir);
/* Begins or ends a sweep, if it is time. */
void log_dir_sweep(struct log_dir *dir);
void log_dir_want_sweep(struct log_dir *dir);
/* These two do nothing for a log that is not journaled. */
void disk_log_begin_write_back(struct disk_log *log, struct file_set *set);
void disk_log_hurry_write_back(struct disk_log *log);
void log_dir_begin_due_write_backs(struct log_dir *dir, struct file_set *set);
/* The round has succeeded. */
void log_dir_end_write_backs(struct log_dir *dir);
/* The directory is offline: its logs wait for no write-back any more. Their records stay in the journal. */
void log_dir_give_up_journal(struct log_dir *dir);
/* Writes back all logs, waiting for the disk. No round may be under way. */
void log_dir_write_back_wait(struct log_dir *dir);

/* ---- disk_journal_start.c ---- */

/* Of the journal that meta.properties names. */
struct journal_identity log_dir_journal_identity(const struct log_dir *dir);
/* Before the logs are recovered. The caller has zeroed both structs, and deinits them in any case. */
enum err log_dir_read_journal(struct log_dir *dir, struct journal_copy *copy, struct journal_contents *contents, char *reason,
                              size_t reason_size);
/* After the logs are recovered. */
enum err log_dir_begin_journal(struct log_dir *dir, char *reason, size_t reason_size);
/* Notes in meta.properties that the segment files lack nothing, waiting for the disk. */
enum err log_dir_retire_journal(struct log_dir *dir);

/* ---- disk_open.c ---- */

/* The arguments and results of one plog_open_apart(). */
struct log_opening {
    const char *name;
    struct plog_claims claims;
    enum err err;
    struct plog *log;
    struct plog_recovery recovery;
};
struct dir_openings {
    const char *path;
    struct log_opening *logs;
    size_t count;
    _Atomic size_t next; /* the first that no thread has taken */
};
/* Waits for the disks, and tells its progress. */
void disks_open_logs(struct disks *disks, struct dir_openings *dirs, size_t dir_count);

/* ---- disk_save.c ---- */

/* To be called with each checkpoint. */
void log_dir_save_logs(struct log_dir *dir, struct used_logs used, struct file_replace_group *group);
/* Calls plog_close_together() for all logs of the directory. ERR_AGAIN: one may not close yet. */
enum err log_dir_close_logs(struct log_dir *dir);

/* ---- disk_repair.c ---- */

/* The round has failed. Returns false if that cannot be repaired. Otherwise the repair ends the round. */
bool log_dir_begin_repair(struct log_dir *dir);
void log_dir_continue_repair(struct log_dir *dir);
void disk_repair_free(struct disk_repair *repair);

/* ---- disk_checkpoint.c ---- */

/* To be called when a log was deleted. The checkpoints on the disk must then be written without it. */
void log_dir_drop_claims(struct log_dir *dir);
/* Whether a checkpoint on the disk may still name a deleted log. */
bool log_dir_has_stale_claims(const struct log_dir *dir);
/* Whether the checkpoints on the disk cover this value of dir->dropped. If not, they are being written. */
bool log_dir_await_checkpoints(struct log_dir *dir, uint64_t dropped);
/* ERR_OK: the inventory on the disk is no older than the ticket. ERR_AGAIN: it is being written. Or ERR_NO_SPACE. */
uint64_t log_dir_inventory_ticket(const struct log_dir *dir);
enum err log_dir_await_inventory(struct log_dir *dir, uint64_t ticket);
/* Causes on_start_durable(), which does not come for a frozen log. */
void disk_log_confirm_start(struct disk_log *log);
/* To be called when a log's first records are durable. Until the inventory says so, the loss of its directory would not be noticed. */
void log_dir_want_inventory(const struct log_dir *dir);
void disks_on_inventory_timer(struct env_timer *timer, int64_t now_us);
void disks_on_checkpoint_timer(struct env_timer *timer, int64_t now_us);
void log_dir_write_wanted_starts(struct log_dir *dir);
NODISCARD bool log_dir_write_checkpoints_wait(struct log_dir *dir);

/* ---- disk_inventory.c ---- */

/* The first before the logs are recovered, the second when those of all directories are. */
enum err log_dir_read_inventory(struct log_dir *dir);
enum err disks_check_inventories(struct disks *disks, char *reason, size_t reason_size);
/* Changes when the inventory must be written. Costs less than its text. */
uint64_t log_dir_inventory_stamp(const struct log_dir *dir);
void log_dir_write_inventory(const struct log_dir *dir, struct writer *w);
bool log_dir_lists_as_used(const struct log_dir *dir, struct topic_id_partition target);
/* The directory in which a log without files must be made; NULL: any. */
struct log_dir *disks_find_home(const struct disks *disks, struct topic_id_partition target);
void disk_log_note_present(const struct disk_log *log);
/* The log leaves the directory. Includes log_dir_drop_claims(). */
void log_dir_note_departure(struct log_dir *dir, const struct disk_log *log);
/* The inventory on the disk covers all departures. */
void log_dir_forget_departures(struct log_dir *dir);
/* Metadata is complete: listed logs that are not attached belong to no replica. */
void log_dir_dismiss_absent(struct log_dir *dir);
void log_dir_free_absent(struct log_dir *dir);

/* ---- disk_place.c ---- */

/* For a new log. NULL: no directory is online. */
struct log_dir *disks_choose_dir(const struct disks *disks, const char *topic, int32_t partition);
void disk_log_follow_wish(struct disk_log *log);
void disks_forget_wishes(struct disks *disks);
/* When the directories are open, before their logs are recovered. */
enum err disks_recover_moves(struct disks *disks, char *reason, size_t reason_size);
/* After that, when recovery has ended or failed. */
void disks_settle_originals(struct disks *disks, bool is_recovered);
/* Until that call: whether this start has finished a move of the log out of `source`. */
bool log_dir_has_original_of(const struct log_dir *source, struct topic_id_partition target);

/* ---- disk_recover.c ---- */

/* `dir` has a second copy of the log `kept`, which is not open. */
enum err disks_set_twin_aside(struct disks *disks, const struct disk_log *kept, const struct log_dir *dir, const char *name,
                              int32_t partition);

/* ---- disk_kept.c, disk_kept_start.c ---- */

/* Whether a kept log has the name TOPIC-PARTITION in this directory. */
bool log_dir_holds_name(const struct log_dir *dir, const char *name);
/* Whether the kept log may be attached under this topic name. If not, it is being renamed, and on_names_free() will come. */
bool disk_log_is_back(struct disk_log *log, const char *topic);
/* These two do nothing for a log that is not kept. */
void disk_log_end_keeping(struct disk_log *log);
void disk_log_note_moved(struct disk_log *log, struct log_dir *source);
void disks_on_rename_timer(struct env_timer *timer, int64_t now_us);
/* When the logs of all directories are recovered: one may be there under its hidden name and under its old one. */
enum err disks_settle_hidden_twins(struct disks *disks, char *reason, size_t reason_size);

/* ---- disk_move.c ---- */

/* Ends the log's move, if it has one, and removes the files that the log does not use. */
void disk_log_end_move(struct disk_log *log);
/* The same, unless the log is just changing its directory. Returns whether it has no move now. */
bool disk_log_cancel_move(struct disk_log *log);
/* A directory has failed. */
void disks_wake_moves(struct disks *disks);
/* Leaves unfinished copies to the next start. False: ask again. */
bool disks_close_moves(struct disks *disks);
void disks_abandon_moves(struct disks *disks);
void disks_measure_moves(const struct disks *disks, struct metrics *metrics);

/* ---- disk_discard.c ---- */

#define ENTRY_NAME_SIZE 256
#define FUTURE_ENDING   "-future"
#define STRAY_ENDING    "-stray"
#define DELETE_ENDING   "-delete"

/* Both return their last argument: the path of an entry, and NAME.UNIQUE-ENDING. */
const char *log_dir_entry(const struct log_dir *dir, const char *name, char path[static PATH_BYTES_MAX]);
const char *log_dir_unique_name(const struct log_dir *dir, const char *name, const char *ending, char unique[static ENTRY_NAME_SIZE]);
enum err log_dir_rename(const struct log_dir *dir, const char *from, const char *to);
/* Renames a directory that no log uses to -delete, and removes it in the background. */
void log_dir_discard(struct log_dir *dir, const char *name, struct removal_permit permit);
void disks_on_discard_timer(struct env_timer *timer, int64_t now_us);
void disks_forget_discarded(struct disks *disks);

/* ---- disk_aside.c ---- */

/* For a log that is not open, and may be the last copy of its records. Without space for its note, it is only renamed. */
enum err disks_set_log_aside(struct disks *disks, const struct log_dir *dir, const char *name, const char *why);
/* For entries of the journal that recovery could not write to their log. */
enum err log_dir_set_entries_aside(struct log_dir *dir, const char *log_name, const struct journal_entry *entries, size_t count);
enum err log_dir_set_journal_aside(struct log_dir *dir, const struct journal_contents *journal);
/* For those whose log is gone. To be called when the directory's logs are open, before its journal begins again. */
enum err log_dir_set_orphaned_entries_aside(struct log_dir *dir, const struct journal_contents *journal);
void disks_forget_asides(struct disks *disks);

/* ---- disk_epoch.c ---- */

/* Writes broker epochs again for which there was no space. */
void disks_write_epochs_again(struct disks *disks);

/* ---- disk_space.c ---- */

/* Whether so many more bytes would not make it full, as of the last look. */
bool log_dir_has_room(const struct log_dir *dir, int64_t bytes);
void log_dir_count_written(struct log_dir *dir, int64_t bytes);
/* To be called when a write was refused because there was no space. */
void log_dir_on_no_space(struct log_dir *dir);
/* Frees the space that was kept for a start on a full file system. False: none was kept, or it is already freed. */
bool log_dir_free_kept_space(struct log_dir *dir);
/* The same for half of it, once: the next start needs the rest. */
bool log_dir_lend_kept_space(struct log_dir *dir);
/* For plog_shared. */
bool disks_is_filling(void *disks, const char *path);
void disks_on_space_timer(struct env_timer *timer, int64_t now_us);
void log_dir_measure_space(const struct log_dir *dir, struct metrics *metrics);

#endif
