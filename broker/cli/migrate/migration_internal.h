/* What the two directions of a migration share. After all checks a node is changed in these steps:
 *
 *  1. Each directory gets a *marker*, a folder whose name is that of no partition. Neither Skiff nor a Kafka broker starts beside it.
 *     Kafka does remove its mark of a clean stop when it tries, and its controller may write to its log.
 *
 *  2. The new metadata and the small files of the directories are written. This can be repeated: it leaves all that the checks read.
 *
 *  3. The old metadata moves into its marker. From now on a second run has only step 4 to do.
 *
 *  4. The markers go, that of the metadata last. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_MIGRATION_INTERNAL_H
#define SKIFF_BROKER_CLI_MIGRATE_MIGRATION_INTERNAL_H

#include "broker/cli/migrate/folder.h"
#include "broker/cli/migrate/handover.h"
#include "broker/process/quorum_config.h"
#include "broker/storage/log/checkpoint.h"
#include "controller/metadata/image.h"

/* Keeps Kafka's metadata, and keeps Kafka from starting without it. */
#define ADOPTED_FOLDER "adopted-from-kafka"

#define SMALL_FILE_BYTES_MAX ((size_t)64 << 20)

struct migrated_dir {
    const char *path;
    bool has_logs; /* it is in the log.dirs of a broker */
    struct log_dir_meta meta;
    int lock; /* -1: none */
};

struct migration {
    const struct direction *direction;
    struct env *env;
    struct arena arena;
    struct findings findings;
    bool is_dry;
    bool is_resumed; /* an earlier run has passed the checks, and has got beyond step 1 */
    const char *config_path;
    struct config config;
    struct listeners listeners;
    struct node_dirs node_dirs;
    struct raft_node_config raft;
    struct migrated_dir dirs[LOG_DIRS_MAX + 1]; /* the first one has the metadata */
    size_t dir_count;
    struct handovers handovers;
    struct image image;      /* of the newest handover */
    struct map cleaned_logs; /* kafka_logs.c: the names in Kafka's cleaner-offset-checkpoint */
};

struct direction {
    const char *name, *usage;
    bool is_from_kafka;
    const char *from, *to; /* the programs */
    const char *marker, *old_metadata;
    /* Fills in what the node's own metadata says. False after a refusal. */
    bool (*read_own)(struct migration *migration, Skiff__Handover *own);
    /* Looks for refusals that only this direction has. */
    void (*check)(struct migration *migration);
    enum err (*write)(struct migration *migration);                          /* step 2 */
    enum err (*end_marker)(struct migration *migration, const char *marker); /* step 4 */
};

/* ---- migration.c ---- */

int migration_run(const struct direction *direction, int argc, char **argv);
/* Sets the state of the handover. */
void migration_put_state(struct migration *migration, Skiff__Handover *own, const struct image *image);
/* Writes dir->meta, with the cluster's id. */
enum err migration_write_meta(struct migration *migration, struct migrated_dir *dir);

/* ---- node_survey.c ---- */

/* Lists and locks the directories, and reads their meta.properties. False: stop here. */
NODISCARD bool survey_open_dirs(struct migration *migration);
void survey_close_dirs(struct migration *migration);
/* Whether the broker was stopped cleanly, and its directories are those that the image knows. */
void survey_check_broker(struct migration *migration);

struct surveyed_log {
    const char *path;
    const struct image_topic *topic; /* NULL: the image has no such replica on this node */
    struct folder files;
};
/* Visits each folder of a partition. What `visit` takes from migration->arena is given back after it. An error is a refusal, too. */
enum err survey_each_log(struct migration *migration, enum err (*visit)(struct migration *migration, const struct surveyed_log *log));

/* ---- start_check.c ---- */

void start_check_config(struct migration *migration);

/* ---- kafka_logs.c ---- */

/* Refuses what Kafka may have in a partition and Skiff cannot serve. */
enum err kafka_log_check(struct migration *migration, const struct surveyed_log *log);
/* A part of step 2: notes in each log how far Kafka has written and compacted it. */
enum err kafka_logs_prepare(struct migration *migration);
/* 0 for a file that belongs to no offset. */
int64_t offset_in_file_name(const char *name);
/* The name of the file which says that compaction has left gaps in the log, or NULL. */
const char *find_gaps_mark(const struct surveyed_log *log);

/* ---- link_ending.c: for survey_each_log(), in an export's checks and in its step 2 ---- */

enum err link_ending_check(struct migration *migration, const struct surveyed_log *log);
enum err link_ending_remove(struct migration *migration, const struct surveyed_log *log);

#endif
