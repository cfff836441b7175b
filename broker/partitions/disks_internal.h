/* Shared by disks.c (life, logs, failure), log_dir.c (opening a directory), disk_recover.c (the start), disk_commit.c (flushes,
 * truncations, deletions), disk_checkpoint.c, disk_epoch.c and disk_space.c. No other file includes it. */
#ifndef SKIFF_BROKER_PARTITIONS_DISKS_INTERNAL_H
#define SKIFF_BROKER_PARTITIONS_DISKS_INTERNAL_H

#include "broker/log/checkpoint.h"
#include "broker/partitions/disks.h"
#include "broker/replica/fetch_session.h"
#include "common/histogram.h"
#include "common/map.h"
#include "common/patience.h"

struct disk_log {
    struct plog *log;
    struct log_dir *dir;
    void *owner;              /* the replica that gets the events; NULL: none */
    int64_t high_watermark;   /* the last known one; only used while there is no owner to ask */
    struct list_node in_dir;  /* in dir->attached, unclaimed or deleted */
    struct list_node to_sync; /* in dir->to_flush or flushing */
    bool is_flushing;
    struct plog_flush flush;    /* under way */
    uint32_t flush_truncations; /* the value of `truncations` when the flush began */
    uint32_t truncations;
    bool is_truncating, is_deleting;
    struct plog_op truncation, deletion;
    int64_t writing_start; /* the log start in the checkpoint that is being written */
};

/* One each for recovery points, log starts and high watermarks. */
#define LOG_DIR_CHECKPOINTS 3
struct log_dir_checkpoint {
    struct file_replace replace;
    struct log_dir *dir;
    bool is_under_way;
    uint64_t hash;            /* of the text that was written last. The same text is not written again, so an idle node writes nothing. */
    uint64_t covers, covered; /* the value of log_dir.dropped when the file under way was made, and the same for the file on the disk */
};

/* The space on the file system, as of the last look (disk_space.c). */
struct log_dir_space {
    int64_t free_bytes, total_bytes;
    int64_t written_bytes, look_after_bytes; /* bytes written to logs since then, and how many of them cause the next look */
    int64_t refused_until_us;                /* set after a write was refused though there are free bytes */
    int64_t retain_at_us;                    /* while the directory is full: when retention is asked next to delete something */
    bool keeps_some;                         /* there is a file that keeps some space for the next start */
    bool is_short;                           /* too little is left to reserve space for each log ahead of its appends */
    bool is_full;                            /* the partitions here take no records */
    char refusal[512];                       /* the reason, for producers */
};

struct log_dir {
    struct env *env;
    struct disks *disks;
    char *path;
    struct log_dir_meta meta;
    bool is_online;
    bool is_cordoned;
    bool was_clean;              /* the last process that used the directory wrote the mark of a clean shutdown */
    const char *produce_refusal; /* see log_dir_produce_refusal() */
    struct list attached;        /* in the order in which they were attached */
    struct list unclaimed;
    struct list deleted;   /* deleted logs whose last operations have not ended */
    size_t attached_count; /* to spread new partitions */
    size_t operations;     /* truncations and deletions under way */
    struct log_dir_space space;

    struct list to_flush; /* logs that wait for the next round */
    struct list flushing; /* logs in the round that is under way */
    bool is_committing;
    int64_t committing_since_us;
    struct env_op commit;
    struct patience stall;

    struct log_dir_checkpoint checkpoints[LOG_DIR_CHECKPOINTS];
    uint64_t dropped;     /* counts deleted logs. A checkpoint on the disk names them until it is written again. */
    bool is_start_wanted; /* an owner waits for a durable log start: write that checkpoint as soon as possible */
    struct file_replace meta_replace;
    bool is_writing_meta;
    bool is_meta_due; /* there was no space for meta.properties: write it again when there may be some */
};

struct disks {
    struct env *env;
    struct disks_options options;
    struct plog_shared logs;
    struct log_dir *dirs[LOG_DIRS_MAX];
    size_t dir_count;
    struct map unclaimed; /* by TOPIC-PARTITION */
    struct fetch_target *damaged;
    size_t damaged_count;
    bool is_stopped;
    bool awaits_checkpoint; /* disks_may_attach() said no, because a checkpoint on a disk may still have the name */
    struct env_timer checkpoint, space;
    struct histogram flushes;
    struct {
        void (*done)(void *user, enum err err, int64_t now_us);
        void *user;
        int64_t broker_epoch;
        size_t pending;
        enum err err;
    } epoch_write;
};

static inline void disks_schedule(struct disks *disks) { env_at_turn_end(disks->env, disks->options.turn_end); }
static inline struct disk_log *disk_log_in_dir(struct list_node *node) { return CONTAINER_OF(node, struct disk_log, in_dir); }

/* ---- disks.c ---- */

struct disk_log *disk_log_create(struct log_dir *dir, struct plog *log);
void disk_log_free(struct disk_log *log);
/* Takes the directory offline. */
void log_dir_fail(struct log_dir *dir, const char *what, enum err err);

/* ---- log_dir.c ---- */

/* Creates, locks and reads the directory, and waits for the disk. A new directory gets its id here. On an error `reason` says what is wrong
 * and what to do. Removes the mark of a clean shutdown, and remembers it in was_clean. */
NODISCARD enum err log_dir_open(struct disks *disks, const char *path, struct log_dir **out, char *reason, size_t reason_size);
void log_dir_destroy(struct log_dir *dir);

/* ---- disk_commit.c ---- */

void log_dir_start_commit(struct log_dir *dir);

/* ---- disk_checkpoint.c ---- */

/* To be called when a log was deleted. The checkpoints on the disk must then be written without it. */
void log_dir_drop_claims(struct log_dir *dir);
/* Whether a checkpoint on some disk may still name a deleted log. */
bool disks_have_stale_claims(const struct disks *disks);
void disks_on_checkpoint_timer(struct env_timer *timer, int64_t now_us);
void log_dir_write_wanted_starts(struct log_dir *dir);
NODISCARD bool log_dir_write_checkpoints_wait(struct log_dir *dir);

/* ---- disk_epoch.c ---- */

/* Writes broker epochs again for which there was no space. */
void disks_write_epochs_again(struct disks *disks);

/* ---- disk_space.c ---- */

/* To be called when a write was refused because there was no space. */
void log_dir_on_no_space(struct log_dir *dir);
/* Frees the space that was kept for a start on a full file system. False: none was kept, or it is already freed. */
bool log_dir_free_kept_space(struct log_dir *dir);
void disks_on_space_timer(struct env_timer *timer, int64_t now_us);

#endif
