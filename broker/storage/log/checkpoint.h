/* The small text files of a log directory, in Apache Kafka's formats. Each file is replaced as a whole: a crash leaves the old or the new
 * one. The functions at the end read and write files, the others are pure.
 *
 * Offsets (recovery-point-offset-checkpoint, log-start-offset-checkpoint, replication-offset-checkpoint):
 *     0 NEWLINE count NEWLINE, then a line "topic partition offset" each */
#ifndef SKIFF_BROKER_STORAGE_LOG_CHECKPOINT_H
#define SKIFF_BROKER_STORAGE_LOG_CHECKPOINT_H

#include "broker/storage/log/file_set.h"
#include "common/env.h"
#include "common/limits.h"
#include "common/uuid.h"
#include "common/writer.h"

#define CHECKPOINT_RECOVERY_POINT "recovery-point-offset-checkpoint"
#define CHECKPOINT_LOG_START      "log-start-offset-checkpoint"
#define CHECKPOINT_KAFKA_CLEANER  "cleaner-offset-checkpoint" /* only read */
#define CHECKPOINT_HIGH_WATERMARK "replication-offset-checkpoint"
#define CHECKPOINT_CLEAN_SHUTDOWN ".kafka_cleanshutdown"
#define CHECKPOINT_META           "meta.properties"
#define CHECKPOINT_PARTITION      "partition.metadata"
#define LEADER_EPOCH_FILE         "leader-epoch-checkpoint"
#define KEPT_SPACE_FILE           "reserved-space"
#define HISTORY_FILE              "skiff.history"
#define INVENTORY_FILE            "skiff.inventory"
#define SCRUB_NOTES_FILE          "skiff.scrub"
#define GENERATION_PREFIX         "journal-generation-"
/* Contains an offset. Recovery does not trust a recovery point above it (see plog_recovery_point()). Kafka has no such file. */
#define RECOVERY_LIMIT_FILE "recovery-limit"

/* ---- lines of numbers ---------------------------------------------------------------------------------------------- */

/* Removes the head "version NEWLINE count NEWLINE" from *text. False if it is missing or has another version than 0. */
NODISCARD bool checkpoint_parse_head(struct slice *text, int64_t *count);
void checkpoint_write_head(struct writer *w, size_t count);
/* Removes the next line from *text; *line is without the newline. False if no newline is left. */
NODISCARD bool checkpoint_next_line(struct slice *text, struct slice *line);
void checkpoint_write_number(struct writer *w, int64_t value);

/* ---- offsets of many logs ------------------------------------------------------------------------------------------ */

void offset_checkpoint_write_entry(struct writer *w, struct slice topic, int32_t partition, int64_t offset);
/* Calls `each` for every entry. Returns false if the text is damaged; `each` was then called for the entries before the damage. */
NODISCARD bool offset_checkpoint_parse(struct slice text,
                                       void (*each)(void *context, struct slice topic, int32_t partition, int64_t offset), void *context);

/* ---- meta.properties ----------------------------------------------------------------------------------------------- */

struct log_dir_meta {
    char cluster_id[64]; /* Kafka allows any text, we write a uuid; "" before the node has joined a cluster */
    int32_t node_id;
    struct uuid directory_id;
    int64_t broker_epoch; /* skiff.broker.epoch: shows the controller how new this directory is; -1 if the line is missing */
    /* skiff.journal.id; zero: the segment files lack nothing. With an id, the epoch is written as skiff.journal.broker.epoch. A release
     * that ignores the journal does not find it there, and so claims no place in the ISR (J-BACK). */
    struct uuid journal_id;
    bool has_inventory; /* skiff.inventory: the last process kept the file of that name up to date */
    /* skiff.shards, less one, and skiff.resharding (broker/storage/disks/shard_layout.h) */
    uint32_t more_shards;
    bool is_resharding;
};
/* The directory of a shard in an entry of log.dirs. Returns `path`. */
const char *shard_folder(const char *log_dir, uint32_t shard, char path[static PATH_BYTES_MAX]);
void log_dir_meta_write(const struct log_dir_meta *meta, struct writer *w);
NODISCARD bool log_dir_meta_parse(struct log_dir_meta *meta, struct slice text);

/* ---- partition.metadata -------------------------------------------------------------------------------------------- */

void partition_metadata_write(struct uuid topic_id, struct writer *w);
NODISCARD bool partition_metadata_parse(struct slice text, struct uuid *topic_id);

/* ---- reading and replacing files ----------------------------------------------------------------------------------- */

/* Reads the whole file, waiting for the disk. *out is the caller's reference. ERR_CORRUPT: the file is larger than `bytes_max`. */
enum err file_read_wait(struct env *env, const char *directory, const char *name, size_t bytes_max, struct buf **out);
/* Replaces directory/name durably. Waits for the disk, so only for start and stop. */
enum err file_replace_wait(struct env *env, const char *directory, const char *name, struct slice bytes);
/* The same in steps, for many files at once. The caller commits *file, which is its reference, before the second call, and the directory
 * after it. */
enum err file_replace_prepare(struct env *env, const char *directory, const char *name, struct slice bytes, struct env_file **file);
enum err file_replace_finish(struct env *env, const char *directory, const char *name);
/* Neither the file nor its name is durable afterwards. */
enum err file_create_empty(struct env *env, const char *path);
/* Removes directory/name durably, waiting for the disk. A missing file is no error. */
enum err file_remove_wait(struct env *env, const char *directory, const char *name);

/* A file_replace_wait() in the background. The struct belongs to the caller and must live until done(). Each file may have only one at a
 * time. */
struct file_replace {
    void (*done)(struct file_replace *replace, enum err err, int64_t now_us); /* the caller's */
    struct file_replace_group *group;                                         /* the caller's; NULL: it has commits of its own */
    struct list_node in_group;
    struct env *env;
    struct env_op op;
    char *directory, *path, *temporary;
    bool is_renamed;
    bool is_from_reserve; /* few descriptors were left when it began */
    bool is_cancelled;    /* set by the caller when the directory is being deleted: the new file is then not renamed */
};
/* If this returns an error, done() does not come. */
enum err file_replace_start(struct file_replace *replace, struct env *env, const char *directory, const char *name, struct slice bytes);
/* Frees the memory of one that is under way and will never complete (see plog_abandon()). */
void file_replace_abandon(struct file_replace *replace);

/* Files of one disk that are replaced with the same two commits. An error of a commit is the error of all. Begins as zeros. */
struct file_replace_group {
    struct env *env;
    struct list members;
    struct file_set files; /* until the first commit */
    struct env_op op;
    bool is_under_way;
};
/* Returns the group, for file_replace.group, or NULL if its last files are still under way. file_replace_group_commit() must follow in the
 * same turn of the loop. */
struct file_replace_group *file_replace_group_open(struct file_replace_group *group, struct env *env);
void file_replace_group_commit(struct file_replace_group *group);

#endif
