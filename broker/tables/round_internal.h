/* What the parts of a round share. A function that returns false has set the world's reason. */
#ifndef SKIFF_BROKER_TABLES_ROUND_INTERNAL_H
#define SKIFF_BROKER_TABLES_ROUND_INTERNAL_H

#include "broker/tables/format/manifest.h"
#include "broker/tables/format/metadata.h"
#include "broker/tables/table_writer.h"
#include "proto/records/record_batch.h"

#define HOUR_MS       INT64_C(3600000)
#define KEPT_VERSIONS 100 /* metadata files of the built-in catalog */
#define DAY_MS        (24 * HOUR_MS)

/* The table as it was loaded last. */
struct table_view {
    struct loaded_table loaded;
    const char *location;
    const char *file_prefix; /* of the files that Skiff has written for this table, and for no other one at its location */
    struct table_state state;
    bool has_foreign_changes; /* another engine may have changed rows since Skiff's last commit */
    bool is_state_doubtful;   /* it was rolled back to a snapshot whose offsets are not known */
    bool has_new_doubt;       /* it may have been, and state.doubted_ms is not committed yet */
    struct manifests manifests;
    struct columns columns; /* with the changes that are not committed yet */
    const json_t *spec;
};

struct table_round {
    struct table_world *world;
    const struct table_options *options;
    struct table_memory *memory;
    struct arena *arena;
    int64_t began_ms;
    struct topic_facts topic;
    struct table_view table;
    bool is_checked; /* the topic is described, and the table is its table */
    bool is_resumed; /* the next commit records that */
    bool is_stopped, is_behind, lacks_maintenance;
};

/* For what only a person can resolve. Returns false. */
#define ROUND_STOP(round, ...) ((round)->is_stopped = true, world_fail((round)->world, __VA_ARGS__))
#define RESUME_ADVICE          "`skiff table resume %s`"

/* ---- table_view.c ---- */

/* ERR_NOT_FOUND: there is no table. After an error the view is empty. */
enum err table_view_load(struct table_round *round, struct table_view *view);
void table_view_deinit(struct table_view *view);
NODISCARD bool table_create(struct table_round *round);

/* ---- table_files.c ---- */

/* What the name of one of Skiff's files says. */
struct file_name {
    enum file_kind {
        FILE_FOREIGN,
        FILE_PLAIN,
        FILE_RANGE,    /* a manifest with all rows of the appends `first` to `last` */
        FILE_PARTITION /* a manifest with all rows of the partition `first`, in mode latest */
    } kind;
    int64_t created_ms;
    int64_t first, last, data_bytes, day; /* the day on which the last append was made */
};
struct file_name table_file_name(const struct table_view *table, struct slice path);
struct slice path_last_part(struct slice path);
/* Stores the bytes under a new name, and takes their reference. Returns the path, or null. */
struct slice table_store_data(struct table_round *round, struct buf *bytes);
struct slice table_store_metadata(struct table_round *round, struct file_name name, struct buf *bytes);
/* These copy to `arena`. `note` may be NULL, and so may `entries`. */
NODISCARD bool table_read_list(struct table_world *world, const char *location, const json_t *snapshot, struct arena *arena,
                               struct manifests *out);
NODISCARD bool table_read_manifest(struct table_round *round, const struct manifest *manifest, struct arena *arena,
                                   struct manifest_entries *entries, struct slice *note);
NODISCARD bool table_delete_file(struct table_round *round, const char *key);
bool table_may_delete(const struct table_round *round);
/* Deletes the metadata file of the built-in catalog that a commit has made one too many. If that fails, a sweep does it. */
void table_delete_oldest_version(struct table_round *round);

/* ---- table_commit.c ---- */

struct new_manifest {
    struct file_name name;
    const char *note;
    struct manifest_entries entries;
};

struct table_change {
    const char *operation; /* Iceberg's; NULL: no snapshot is added, and old ones only expire */
    struct table_state state;
    struct new_manifest *added;
    size_t added_count, added_capacity;
    bool *is_dropped; /* for each manifest of the view; NULL: none is */
    struct manifest_entries removed;
    bool may_rebase; /* it only adds, so it may follow a commit of another engine */
};

struct table_change table_change_begin(struct table_round *round, const char *operation);
void table_change_add(struct table_round *round, struct table_change *change, struct new_manifest manifest);
/* Drops that manifest of the view. Its files go to `kept`, or are removed if that is NULL. */
NODISCARD bool table_change_drop(struct table_round *round, struct table_change *change, size_t index, struct manifest_entries *kept);
bool table_has_expired_snapshots(const struct table_round *round);

enum commit_result {
    COMMIT_DONE,
    COMMIT_OVERTAKEN, /* somebody else has changed the table, before or after this commit. The next round begins anew */
    COMMIT_FAILED,
};
/* Loads the table again afterwards. */
enum commit_result table_commit(struct table_round *round, struct table_change *change);

/* ---- log_scan.c ---- */

struct scan_cursor {
    struct log_position position;
    int64_t end;
    bool is_blocked;
    bool is_unconfirmed;    /* the leader has not said yet that its log leads to the position */
    int64_t diverged_at;    /* where the log stops being the one that the position was in; -1: it does not */
    int32_t diverged_epoch; /* of the batch before that; -1: unknown */
    int64_t stable_end;     /* the last stable offset of the response that is being read */
};

enum take_result { TAKE_MORE, TAKE_ENOUGH, TAKE_FAILED /* this record was not taken */ };

struct log_scan {
    struct table_round *round;
    struct scan_cursor *cursors; /* by partition */
    size_t count;
    /* With a `flaw`, the record stands for the rest of a batch that cannot be read, and its value is that batch. */
    enum take_result (*take)(struct log_scan *scan, int32_t partition, const struct record *record, const char *flaw);
    void (*skip)(struct log_scan *scan, int32_t partition, int64_t first, int64_t end); /* offsets that the cleaner has removed; or NULL */
    enum take_result result;
    char blocked_reason[TABLE_REASON_MAX];
};

/* With all cursors at their end. */
void log_scan_init(struct log_scan *scan, struct table_round *round);
/* A position with an epoch is checked with the leader, even if there is nothing to read. An `end` of -1 says that there is no leader. */
void log_scan_aim(struct log_scan *scan, struct log_position from, int64_t end);
/* Reads until each cursor is at its end, blocked or diverged, or until take() ends it. False if one is blocked or take() has failed. */
bool log_scan_run(struct log_scan *scan);

/* ---- the kinds of work ---- */

/* The note of a FILE_RANGE manifest. */
struct range_note {
    int64_t *from, *to; /* by partition */
    size_t count;
    uint64_t check; /* of struct row_writer */
};
const char *range_note_print(const struct range_note *note, struct arena *arena);
NODISCARD bool range_note_parse(struct slice text, size_t count, struct arena *arena, struct range_note *note);
void range_manifest_add(struct table_round *round, struct table_change *change, struct file_name name, const struct range_note *note,
                        struct manifest_entries files);

/* Moves the state past what was deleted from the partition, and records that as a gap. */
void table_skip_deleted(struct table_round *round, struct table_state *state, int32_t partition);

enum commit_result table_append(struct table_round *round);
enum commit_result table_rewrite_latest(struct table_round *round);
/* Each of these is COMMIT_DONE if it has nothing to do. */
enum commit_result table_merge_files(struct table_round *round);
enum commit_result table_join_manifests(struct table_round *round);
enum commit_result table_expire_rows(struct table_round *round);
NODISCARD bool table_check_retention(struct table_round *round);
enum commit_result table_sweep(struct table_round *round);

#endif
