/* The presets `tables` and `table-day`: the writers of one table, on models of a topic, a registry, a store and a REST catalog.
 *
 *   stranger   Another engine that changes the table.
 *   passed     A record is passed when the table's offsets are beyond it.
 *   lost       A record is lost when the log has diverged below it, or its topic was created again.
 *
 * Anything may happen before each call of a writer, also whole rounds of other writers. A broken invariant ends the process.
 *
 *   TB-ONCE      each passed record that was committed is one row, no other record is a row, and rows leave only by retention
 *   TB-GAP       a passed record is missing only if the log had removed it, and the table has recorded that
 *   TB-LATEST    in mode latest, a partition's rows are the last value of each key below the table's offset
 *   TB-VALUE     a row has its record's values under the right field ids, and an error only if the record is bad
 *   TB-FOREIGN   no commit brings back a row that a stranger has deleted, or drops a stranger's column or tag
 *   TB-FILES     each file that a snapshot names exists
 *   TB-RELEASE   a round reports only offsets that a commit has stored
 *   TB-KNOWN     a writer that knows of a table begins no other one, unless it is resumed
 *   TB-LIVE      a table stops only for a reason, and catches up when the faults are over
 *   TB-TIDY      small files and manifests stay few, and unused files and old snapshots go */
#ifndef SKIFF_TESTS_SIM_TABLE_SCENARIO_LAKE_H
#define SKIFF_TESTS_SIM_TABLE_SCENARIO_LAKE_H

#include "broker/tables/folder_catalog.h"
#include "broker/tables/format/manifest.h"
#include "broker/tables/format/metadata.h"
#include "broker/tables/table_writer.h"
#include "common/map.h"
#include "tests/sim/kernel/seed.h"

#define LAKE_TOPIC          "orders"
#define LAKE_ROOT           "s3://lake/kafka"
#define LAKE_LOCATION       LAKE_ROOT "/" LAKE_TOPIC
#define LAKE_MINUTE_MS      INT64_C(60000)
#define LAKE_HOUR_MS        (60 * LAKE_MINUTE_MS)
#define LAKE_DAY_MS         (24 * LAKE_HOUR_MS)
#define LAKE_PARTITIONS_MAX 4
#define LAKE_KEYS           12
#define LAKE_SCHEMAS_MAX    5
#define LAKE_WRITERS        3
#define LAKE_LATE_MAX       4

/* LAKE_EVENT(ID, name, weight, seeds in which it must happen once). A seed draws about half of these kinds. */
/* clang-format off */
#define LAKE_EVENTS(E) \
    E(OVERLAP, "overlap", 30, 20) E(PAUSE, "pause", 6, 20) E(OUTAGE, "outage", 3, 20) E(CRASH, "crash", 12, 20) \
    E(REFUSAL, "refusal", 12, 20) E(LOST_ANSWER, "lost-answer", 20, 20) E(LATE_EFFECT, "late-effect", 20, 20) \
    E(SCHEMA, "schema", 6, 30) E(PARTITION, "partition", 3, 20) E(LEADER, "leader", 6, 20) E(TRIM, "trim", 6, 20) \
    E(CLEAN, "clean", 30, 30) E(DELETE_ROW, "delete-row", 8, 20) E(DELETE_FILE, "delete-file", 4, 20) E(REWRITE, "rewrite", 4, 20) \
    E(ADD_COLUMN, "add-column", 3, 20) E(EXPIRE, "expire", 4, 20) E(TAG, "tag", 3, 20) E(ROLLBACK, "rollback", 4, 20) \
    E(RECREATE, "recreate", 2, 60) E(DIVERGE, "diverge", 4, 60) E(DROP, "drop", 2, 60) E(SWITCH_MODE, "switch-mode", 2, 60) \
    E(FAILOVER, "failover", 6, 200) E(UNMOUNT, "unmount", 4, 60)
/* clang-format on */
enum lake_event {
#define LAKE_EVENT_ID(id, name, weight, seeds) LAKE_##id,
    LAKE_EVENTS(LAKE_EVENT_ID)
#undef LAKE_EVENT_ID
        LAKE_EVENT_KINDS
};

/* ---- the topic ---- */

/* What a row must have to be this record's. */
struct record_name {
    int64_t partition, offset, timestamp;
};

struct lake_record {
    struct record_name name;
    size_t serial; /* its index in lake.records, and the value of its fields */
    int32_t topic, epoch;
    int64_t batch;       /* the offset at which its batch begins */
    int64_t transaction; /* the offset at which that begins; -1: it is in none */
    int32_t key, schema; /* the second is 0 without one */
    enum { RECORD_VALUE, RECORD_TOMBSTONE, RECORD_BAD, RECORD_UNREADABLE, RECORD_MARKER } kind;
    bool is_open, is_aborted, is_cleaned, is_trimmed, is_lost;
};

struct lake_partition {
    struct lake_record **at; /* by offset */
    size_t end, capacity;
    int64_t start, cleaned_end;
    int64_t transaction; /* that is open, or -1 */
    int32_t epoch;
    int64_t leaderless_until_ms;
};

/* ---- the store ---- */

struct lake_column {
    int64_t id;
    const char *name;
};

struct lake_object {
    const char *key;
    struct buf *bytes; /* NULL: it was deleted */
    uint64_t named_in; /* the last version of the table in which a snapshot names it */
    bool is_doomed;    /* TB-TIDY expects a sweep to delete it */
    /* A data file has rows and columns. A delete file has rows and the data file from which it deletes them. */
    struct lake_record **rows;
    size_t row_count;
    struct lake_column *columns;
    size_t column_count;
    const struct lake_object *target;
    /* Of a list and of a manifest, once a snapshot has named it. */
    bool is_decoded;
    struct manifests manifests;
    struct manifest_entries entries;
    struct lake_object **parts;
    size_t part_count;
};

/* The round from which a call comes. */
struct lake_author {
    bool is_stranger, resumes, knows_table;
    int64_t clock_ms;
    uint64_t version, histories; /* lake.version and lake.histories when it began */
};

/* A call that changes the store or the REST catalog. */
struct lake_change {
    struct lake_author author;
    struct store_call call;
    json_t *request; /* NULL: it is for the store */
};

struct lake_writer {
    struct table_world world;
    struct lake *lake;
    struct folder_catalog folder;
    struct table_catalog rest;
    struct table_memory memory;
    struct lake_author author;
    int64_t skew_ms;
    int32_t described_topic;
    bool is_in_round, has_crashed, is_changing_versions;
};

/* ---- what the checker knows of a snapshot ---- */

struct lake_snapshot {
    int64_t id;
    struct table_state state; /* its own, or that of its nearest ancestor with one */
    uint8_t *marks;           /* MARK_..., by serial */
    size_t mark_count;
    const struct lake_snapshot *own; /* Skiff's last commit among itself and its ancestors, even if that has expired */
    int64_t stored_rows;             /* in its data files */
    bool has_strangers_deletes;      /* since Skiff's last commit */
};
enum { MARK_IS_PASSED = 1, MARK_IS_ROW = 2 };

struct lake {
    struct seed_run *run;
    struct prng prng;
    struct arena arena;
    int64_t now_ms, rounds;
    uint32_t kinds;          /* bits of enum lake_event */
    uint32_t events_percent; /* of the calls are preceded by an event */
    struct table_options options;
    bool has_rest_catalog, has_odd_records, is_pausing, may_stop, asks_to_resume;
    int64_t store_down_until_ms, registry_down_until_ms, mode_switched_until_ms;
    int64_t unmounted_until_ms; /* the warehouse looks empty to writers, and takes nothing */
    size_t page_keys;
    struct lake_writer writers[LAKE_WRITERS];
    struct lake_change late[LAKE_LATE_MAX];
    size_t late_count;

    int32_t cluster, topic, partition_count;
    int32_t diverged_partition; /* the last one */
    struct lake_partition partitions[LAKE_PARTITIONS_MAX];
    struct lake_record **records;
    size_t record_count, record_capacity;
    struct map records_by_name;
    int64_t last_timestamp;
    uint64_t histories; /* how often records were lost */
    bool has_removed_records;
    struct schema *schemas[LAKE_SCHEMAS_MAX];
    struct record_schema versions[LAKE_SCHEMAS_MAX];
    int32_t schema_count;

    struct map objects;
    json_t *metadata;       /* NULL: there is no table */
    int64_t folder_version; /* of that */
    uint64_t version;       /* counts the changes of all tables */
    uint64_t tagged_in;     /* the version with the newest tag */
    struct map snapshots, stored_offsets;
    const struct lake_snapshot *current, *last_own; /* in a table without snapshots, these stand for its creation */
    size_t live_files, live_manifests;

    uint64_t events[LAKE_EVENT_KINDS];
    uint64_t commits, merges, joins, expiries, gaps, resumptions, swept_files, swept_versions;
};

/* ---- lake.c ---- */

void lake_run(struct seed_run *run);
/* A day without faults, with one record a second and one round a minute. */
void lake_run_day(struct seed_run *run);
_Noreturn void lake_fail(const struct lake *lake, const char *id, const char *format, ...) PRINTF_LIKE(3, 4);
/* Adds a line to the log of SIM_LOG. */
void lake_trace(const struct lake *lake, const char *format, ...) PRINTF_LIKE(2, 3);
/* Lets things happen before a call, and returns what befalls the call itself: one of LAKE_REFUSAL, LAKE_LOST_ANSWER and LAKE_LATE_EFFECT,
 * or LAKE_EVENT_KINDS for nothing. */
enum lake_event lake_before_call(struct lake_writer *writer, bool is_commit);

/* ---- lake_topic.c ---- */

void lake_topic_attach(struct lake_writer *writer);
void lake_topic_create(struct lake *lake);
void lake_add_schema(struct lake *lake);
void lake_produce_batch(struct lake *lake, int32_t partition, int64_t count);
/* Some batches, and the beginnings and ends of transactions. */
void lake_produce(struct lake *lake);
void lake_end_transactions(struct lake *lake);
/* As retention does under the table's hold. */
void lake_trim_passed_records(struct lake *lake);
/* Returns false if the event is not possible now. */
bool lake_change_topic(struct lake *lake, enum lake_event event);
static inline bool lake_record_is_committed(const struct lake_record *record)
{
    return record->kind != RECORD_MARKER && !record->is_open && !record->is_aborted;
}

/* ---- lake_store.c ---- */

void lake_store_attach(struct lake_writer *writer);
/* Takes the reference to `bytes`. */
struct lake_object *lake_put_object(struct lake *lake, const char *key, struct buf *bytes);
void lake_remove_object(struct lake_object *object);
void lake_apply_late_change(struct lake *lake, size_t index);
/* Makes this the table's metadata, in either catalog. Takes the reference. */
void lake_commit_as_stranger(struct lake *lake, json_t *metadata);
/* Returns false if that is not possible now. */
bool lake_drop_table(struct lake *lake);

/* ---- lake_stranger.c ---- */

/* Returns false if the event is not possible now. */
bool lake_act_as_stranger(struct lake *lake, enum lake_event event);

/* ---- lake_checker.c ---- */

/* Checks a new version of the table, and makes it lake.metadata. Takes the reference. */
void lake_check_version(struct lake *lake, json_t *metadata, const struct lake_author *author);
void lake_check_outcome(const struct lake *lake, const struct table_outcome *outcome);
/* Whether the table has passed all records of the topic. */
bool lake_is_caught_up(const struct lake *lake);
/* The decoded list of a snapshot of lake.metadata. */
struct lake_object *lake_list_of(struct lake *lake, const json_t *snapshot);
/* Whether a delete file of the list deletes this row of the data file. */
bool lake_is_row_deleted(const struct lake_object *list, const struct lake_object *file, const struct lake_record *row);

/* ---- lake_parquet.c ---- */

/* Finds the records and the columns of a data file that a writer has stored, and checks its values. */
void lake_read_data_file(struct lake *lake, struct lake_object *file);

#endif
