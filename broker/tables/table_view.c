/* Loads a table with its state, its columns and its manifests, or creates it. */
#include "broker/tables/round_internal.h"

#include "broker/tables/row_type.h"
#include "common/crc32c.h"
#include "common/mutant.h"

#define FIRST_PARTITION_FIELD_ID 1000

/* How the table of each mode is partitioned. */
static const struct {
    const char *column, *transform, *name;
} PARTITIONINGS[] = {[TABLE_APPEND] = {"_kafka_timestamp", "day", "_kafka_timestamp_day"},
                     [TABLE_LATEST] = {"_kafka_partition", "identity", "_kafka_partition"}};

void table_view_deinit(struct table_view *view)
{
    doc_unref(view->loaded.metadata);
    columns_deinit(&view->columns);
    *view = (struct table_view){0};
}

/* A rollback removes all manifests of Skiff's last commit. A rewrite of files does so too, but it keeps the number of rows. That number
 * proves nothing if an earlier snapshot has had as many. */
static bool shows_last_commit(const struct table_view *view)
{
    for (size_t i = 0; i < view->manifests.count; i++)
        if (view->manifests.at[i].snapshot_id == view->state.snapshot_id) return true;
    int64_t rows = manifests_count_rows(view->manifests);
    return (rows == view->state.rows && rows > view->state.earlier_rows) || MUTANT("table_assumes_no_rollback");
}

/* No ancestor of the current snapshot has a state. The property is right only if the oldest one descends from Skiff's last commit.
 * Without evidence for or against that, the table goes on, because a deletion of rows looks the same. It then reports a possible gap. */
static void judge_expired_history(struct table_view *view, const json_t *oldest, int64_t now_ms)
{
    const json_t *metadata = view->loaded.metadata;
    int64_t own_id = view->state.snapshot_id, parent_id = table_json_number(oldest, "parent-snapshot-id", NO_SNAPSHOT);
    int64_t sequence = table_json_number(oldest, "sequence-number", 0);
    if (own_id > 0 && parent_id == own_id) return;
    /* Snapshots expire by age, so Skiff's last one would have gone before one that descends from it. */
    bool outlives_parent = metadata_snapshot(metadata, own_id) && !metadata_has_reference(metadata, own_id);
    bool has_other_base = own_id > 0 && parent_id != NO_SNAPSHOT && (sequence == view->state.sequence + 1 || outlives_parent);
    view->has_foreign_changes |= oldest != NULL;
    view->is_state_doubtful = sequence < view->state.sequence || has_other_base;
    view->has_new_doubt = view->state.mode == TABLE_APPEND && own_id > 0 && !view->is_state_doubtful && !shows_last_commit(view);
    if (view->has_new_doubt) view->state.doubted_ms = now_ms;
}

/* The state in a summary follows a rollback. The property is for a table whose snapshots with a state have all expired. */
static bool read_state_and_manifests(struct table_round *round, struct table_view *view)
{
    const json_t *metadata = view->loaded.metadata, *current = metadata_current_snapshot(metadata), *snapshot = current, *oldest = NULL;
    const char *text = NULL;
    for (; snapshot && !(text = doc_text(doc_get(snapshot, "summary"), STATE_PROPERTY));
         snapshot = metadata_parent_snapshot(metadata, snapshot)) {
        view->has_foreign_changes |= !slice_equal_str(slice_str(doc_text(doc_get(snapshot, "summary"), "operation")), "replace");
        oldest = snapshot;
    }
    if (!text || MUTANT("table_ignores_rollback")) text = metadata_property(metadata, STATE_PROPERTY);
    if (!text) {
        return ROUND_STOP(round, "the table at %s was not made by Skiff: rename or drop it, or choose another iceberg.namespace",
                          view->location);
    }
    if (!table_state_parse(text, round->arena, &view->state))
        return ROUND_STOP(round, "the table's %s is damaged, or of a newer version of Skiff", STATE_PROPERTY);
    if (current && !table_read_list(round->world, view->location, current, round->arena, &view->manifests)) return false;
    if (!snapshot) judge_expired_history(view, oldest, round->began_ms);
    return true;
}

static bool find_table_columns(struct table_round *round, struct table_view *view)
{
    const json_t *metadata = view->loaded.metadata;
    const char *column_name = PARTITIONINGS[view->state.mode].column, *transform = PARTITIONINGS[view->state.mode].transform;
    if (!columns_init(&view->columns, round->arena, metadata_current_schema(metadata),
                      (int32_t)table_json_number(metadata, "last-column-id", 0), metadata_property(metadata, ORIGINS_PROPERTY)))
        return ROUND_STOP(round, "the table's schema or its property %s is damaged", ORIGINS_PROPERTY);
    const struct column *column = columns_find(&view->columns, column_name);
    view->spec = column ? metadata_find_spec(metadata, column->id, transform) : NULL;
    return view->spec ||
           ROUND_STOP(round, "the table no longer has a partition spec with only %s(%s): add it again", transform, column_name);
}

static bool read_loaded_table(struct table_round *round, struct table_view *view)
{
    const json_t *metadata = view->loaded.metadata;
    const char *obstacle = metadata_find_obstacle(metadata);
    if (obstacle) return ROUND_STOP(round, "Skiff cannot write to the table, because %s", obstacle);
    struct slice location = slice_str(doc_text(metadata, "location"));
    while (location.n > 0 && location.p[location.n - 1] == '/') location.n--;
    view->location = arena_text(round->arena, location);
    view->file_prefix = ARENA_TEXT(round->arena, "skiff-%08x-", crc32c(slice_str(doc_text(metadata, "table-uuid"))));
    return read_state_and_manifests(round, view) && find_table_columns(round, view);
}

enum err table_view_load(struct table_round *round, struct table_view *view)
{
    *view = (struct table_view){0};
    enum err err = round->world->catalog->load(round->world->catalog, round->options->topic, &view->loaded);
    round->is_stopped |= err == ERR_CORRUPT || err == ERR_INVALID;
    if (!err && !read_loaded_table(round, view)) err = ERR_IO;
    if (err) table_view_deinit(view);
    return err;
}

/* A catalog may give the columns other ids, so the table begins with Skiff's own columns, which are then found by their names. */
bool table_create(struct table_round *round)
{
    const struct topic_facts *topic = &round->topic;
    enum table_mode mode = round->options->mode;
    struct table_state state = {round->options->topic, topic->cluster_id, topic->topic_id, mode, .committed_ms = round->began_ms};
    struct columns columns;
    state = table_state_copy(&state, topic->partition_count, round->arena);
    for (int32_t p = 0; p < topic->partition_count; p++) {
        if (topic->partitions[p].end < 0) return false;
        state.partitions[p] =
            (struct table_partition){.next = topic->partitions[p].start, .epoch = -1, .first_end = topic->partitions[p].end};
    }
    bool is_empty = columns_init(&columns, round->arena, NULL, 0, NULL);
    ASSERT(is_empty);
    (void)columns_bind(&columns, row_type_make(NULL, round->arena), -1);
    doc_put(columns.schema, "schema-id", doc_integer(0));
    json_t *field =
        table_json_make("{s:s,s:s,s:i,s:i}", "name", PARTITIONINGS[mode].name, "transform", PARTITIONINGS[mode].transform, "source-id",
                        columns_find(&columns, PARTITIONINGS[mode].column)->id, "field-id", FIRST_PARTITION_FIELD_ID);
    json_t *request = table_json_make("{s:O,s:{s:i,s:[o]},s:{s:s,s:s}}", "schema", columns.schema, "partition-spec", "spec-id", 0, "fields",
                                      field, "properties", "format-version", "2", STATE_PROPERTY, table_state_print(&state, round->arena));
    enum err err = round->world->catalog->create(round->world->catalog, round->options->topic, request);
    doc_unref(request);
    columns_deinit(&columns);
    return err == ERR_OK || err == ERR_STALE;
}
