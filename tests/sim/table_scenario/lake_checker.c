/* Compares each version of the table with the one before it, and with the topic. lake.h lists the invariants. */
#include "tests/sim/table_scenario/lake.h"

#include <stdlib.h>

#define RECORD_FORMAT      "offset %lld of partition %lld"
#define RECORD_ARG(record) (long long)(record)->name.offset, (long long)(record)->name.partition

/* ---- files ---- */

static struct lake_object *find_named_object(const struct lake *lake, struct slice path)
{
    struct lake_object *object = map_get(&lake->objects, location_key_of(LAKE_LOCATION, path));
    if (!object || !object->bytes) lake_fail(lake, "TB-FILES", "a snapshot names %.*s, which does not exist", SLICE_ARG(path));
    return object;
}

/* `manifest` is NULL for a list. */
static void decode_named_object(struct lake *lake, struct lake_object *object, const struct manifest *manifest)
{
    if (object->is_decoded) return;
    const char *flaw = manifest ? manifest_file_decode(buf_slice(object->bytes), manifest, &lake->arena, &object->entries)
                                : manifest_list_decode(buf_slice(object->bytes), &lake->arena, &object->manifests);
    if (flaw) lake_fail(lake, "TB-FILES", "%s cannot be read: %s", object->key, flaw);
    object->is_decoded = true;
    object->part_count = manifest ? object->entries.count : object->manifests.count;
    object->parts = (struct lake_object **)arena_calloc(&lake->arena, object->part_count, sizeof *object->parts);
    for (size_t i = 0; i < object->part_count; i++) {
        object->parts[i] = find_named_object(lake, manifest ? object->entries.at[i].path : object->manifests.at[i].path);
        if (!manifest) decode_named_object(lake, object->parts[i], &object->manifests.at[i]);
        if (manifest && object->entries.at[i].rows != (int64_t)object->parts[i]->row_count)
            lake_fail(lake, "TB-ONCE", "%s has another number of rows than its manifest says", object->parts[i]->key);
    }
}

struct lake_object *lake_list_of(struct lake *lake, const json_t *snapshot)
{
    struct lake_object *list = find_named_object(lake, slice_str(doc_text(snapshot, "manifest-list")));
    decode_named_object(lake, list, NULL);
    return list;
}

static void mark_named_object(const struct lake *lake, struct lake_object *object)
{
    if (object->named_in == lake->version) return;
    if (!object->bytes) lake_fail(lake, "TB-FILES", "a snapshot names %s, which was deleted", object->key);
    object->named_in = lake->version;
    for (size_t i = 0; i < object->part_count; i++) mark_named_object(lake, object->parts[i]);
}

/* ---- rows ---- */

static bool has_mark(const struct lake_snapshot *snapshot, const struct lake_record *record, unsigned mark)
{
    return record->serial < snapshot->mark_count && snapshot->marks[record->serial] & mark;
}

bool lake_is_row_deleted(const struct lake_object *list, const struct lake_object *file, const struct lake_record *row)
{
    for (size_t i = 0; i < list->part_count; i++) {
        const struct lake_object *manifest = list->parts[i];
        for (size_t at = 0; list->manifests.at[i].has_deletes && at < manifest->part_count; at++)
            if (manifest->parts[at]->target == file && manifest->parts[at]->rows[0] == row) return true;
    }
    return false;
}

static void check_file_columns(const struct lake *lake, const struct lake_object *file)
{
    const json_t *fields = doc_get(metadata_current_schema(lake->metadata), "fields");
    for (const struct lake_column *column = file->columns; column && column < file->columns + file->column_count; column++) {
        if (!slice_equal_str(slice_str(doc_text(table_json_find(fields, "id", column->id), "name")), column->name))
            lake_fail(lake, "TB-VALUE", "%s has %s under the id %lld, but the table does not", file->key, column->name,
                      (long long)column->id);
    }
}

static void mark_snapshot_rows(struct lake *lake, const struct lake_object *list, struct lake_snapshot *snapshot)
{
    bool has_deletes = false;
    lake->live_files = 0;
    lake->live_manifests = list->part_count;
    for (size_t i = 0; i < list->part_count; i++) has_deletes |= list->manifests.at[i].has_deletes;
    for (size_t i = 0; i < list->part_count; i++) {
        for (size_t at = 0; !list->manifests.at[i].has_deletes && at < list->parts[i]->part_count; at++, lake->live_files++) {
            const struct lake_object *file = list->parts[i]->parts[at];
            check_file_columns(lake, file);
            for (size_t row = 0; row < file->row_count; row++) {
                const struct lake_record *record = file->rows[row];
                if (has_deletes && lake_is_row_deleted(list, file, record)) continue;
                if (has_mark(snapshot, record, MARK_IS_ROW))
                    lake_fail(lake, "TB-ONCE", RECORD_FORMAT " is there twice", RECORD_ARG(record));
                if (!lake_record_is_committed(record)) lake_fail(lake, "TB-ONCE", RECORD_FORMAT " was never committed", RECORD_ARG(record));
                snapshot->marks[record->serial] |= MARK_IS_ROW;
            }
        }
    }
}

/* ---- commits ---- */

struct checked_commit {
    const struct lake *lake;
    const struct lake_author *author;
    const struct lake_snapshot *before, *after;
    const struct lake_snapshot *passed; /* whose offsets the commit goes on from */
};

static int32_t topic_of_state(const struct table_state *state) { return (int32_t)strtol(state->topic_id, NULL, 10); }

static int64_t next_of_state(const struct table_state *state, int64_t partition)
{
    return partition < state->partition_count ? state->partitions[partition].next : 0;
}

/* A record of a later epoch than the table's is one that has taken the place of a lost record. */
static bool is_passed_by(const struct table_state *state, int32_t topic, const struct lake_record *record)
{
    if (record->topic != topic || record->name.offset >= next_of_state(state, record->name.partition)) return false;
    int32_t epoch = state->partitions[record->name.partition].epoch;
    return epoch < 0 || record->epoch <= epoch;
}

/* A table owes nothing that was removed before it began on a topic. An offset that it had passed in another history is no new gap. */
static void check_missing_record(const struct checked_commit *commit, const struct lake_record *record)
{
    const struct table_state *state = &commit->after->state, *earlier = &commit->passed->state;
    int64_t offset = record->name.offset;
    if (!record->is_trimmed && !record->is_cleaned) lake_fail(commit->lake, "TB-ONCE", RECORD_FORMAT " is left out", RECORD_ARG(record));
    if (topic_of_state(earlier) != record->topic || offset < next_of_state(earlier, record->name.partition)) return;
    if (record->is_cleaned && offset < state->partitions[record->name.partition].first_end) return;
    for (const struct table_gap *gap = state->gaps; gap < state->gaps + state->gap_count; gap++)
        if (gap->partition == record->name.partition && gap->first != GAP_FIRST_UNKNOWN && gap->first <= offset && offset < gap->end)
            return;
    lake_fail(commit->lake, "TB-GAP", RECORD_FORMAT " is missing, and no gap is recorded", RECORD_ARG(record));
}

static void check_appended_record(const struct checked_commit *commit, const struct lake_record *record)
{
    const struct lake *lake = commit->lake;
    bool was_row = has_mark(commit->before, record, MARK_IS_ROW), is_row = has_mark(commit->after, record, MARK_IS_ROW);
    bool was_passed = has_mark(commit->passed, record, MARK_IS_PASSED), is_passed = has_mark(commit->after, record, MARK_IS_PASSED);
    bool has_expired = lake->options.retention_ms >= 0 && record->name.timestamp >= 0 &&
                       record->name.timestamp < commit->author->clock_ms - lake->options.retention_ms;
    if (was_row && !is_row && !has_expired) lake_fail(lake, "TB-ONCE", RECORD_FORMAT " has left the table", RECORD_ARG(record));
    if (is_row && !was_row && was_passed) lake_fail(lake, "TB-FOREIGN", RECORD_FORMAT " has come back", RECORD_ARG(record));
    if (record->is_lost) return;
    if (is_row && !is_passed) lake_fail(lake, "TB-ONCE", RECORD_FORMAT " is beyond the table's offset", RECORD_ARG(record));
    if (is_passed && !was_passed && !is_row && lake_record_is_committed(record)) check_missing_record(commit, record);
}

static bool has_partition_moved(const struct checked_commit *commit, int32_t partition)
{
    for (size_t i = 0; i < commit->lake->record_count; i++) {
        const struct lake_record *record = commit->lake->records[i];
        bool has_changed = has_mark(commit->before, record, MARK_IS_ROW) != has_mark(commit->after, record, MARK_IS_ROW);
        if (record->name.partition == partition && has_changed) return true;
    }
    return next_of_state(&commit->passed->state, partition) != next_of_state(&commit->after->state, partition);
}

/* The map is that of a consumer which has read each record before anything removed it. DeleteRecords may take a key out of it. */
static void check_latest_partition(const struct lake *lake, const struct lake_snapshot *snapshot, int32_t partition)
{
    const struct lake_partition *log = &lake->partitions[partition];
    bool is_replaced[LAKE_KEYS] = {0};
    for (size_t i = lake->record_count; i-- > 0;) {
        const struct lake_record *record = lake->records[i];
        if (record->name.partition != partition) continue;
        bool counts =
            !record->is_lost && record->name.offset < next_of_state(&snapshot->state, partition) && lake_record_is_committed(record);
        bool has_key = record->kind != RECORD_UNREADABLE;
        bool is_last = counts && !(has_key && is_replaced[record->key]) && record->kind != RECORD_TOMBSTONE;
        bool is_row = has_mark(snapshot, record, MARK_IS_ROW);
        is_replaced[record->key] |= counts && has_key;
        if (is_row && !is_last) lake_fail(lake, "TB-LATEST", RECORD_FORMAT " is a row, but no last value", RECORD_ARG(record));
        if (is_last && !is_row && record->name.offset >= log->start)
            lake_fail(lake, "TB-LATEST", RECORD_FORMAT " is a last value, but no row", RECORD_ARG(record));
    }
}

/* A round during which the log has lost records may have read either history. The next round corrects that. */
static void check_latest_commit(const struct checked_commit *commit)
{
    const struct lake *lake = commit->lake;
    if (commit->before->has_strangers_deletes && !commit->author->resumes)
        lake_fail(lake, "TB-FOREIGN", "a commit follows a stranger's deletion, and nobody has resumed the table");
    for (int32_t p = 0; p < lake->partition_count && commit->author->histories == lake->histories; p++) {
        if (has_partition_moved(commit, p)) check_latest_partition(lake, commit->after, p);
        if (lake->histories == 0 && next_of_state(&commit->after->state, p) < next_of_state(&commit->passed->state, p))
            lake_fail(lake, "TB-LATEST", "partition %d goes back to older values", p);
    }
}

static uint64_t hash_state_offsets(const struct table_state *state)
{
    uint64_t hash = map_hash((uint64_t)state->token, slice_str(state->topic_id));
    for (int32_t p = 0; p < state->partition_count; p++) hash = map_hash(hash, MAP_KEY(&state->partitions[p].next));
    return hash;
}

static void take_own_state(struct lake *lake, struct lake_snapshot *snapshot, const char *text)
{
    if (!table_state_parse(text, &lake->arena, &snapshot->state)) lake_fail(lake, "TB-ONCE", "the state cannot be read: %s", text);
    uint64_t hash = hash_state_offsets(&snapshot->state);
    int32_t topic = topic_of_state(&snapshot->state);
    if (!map_get(&lake->stored_offsets, MAP_KEY(&hash))) map_put(&lake->stored_offsets, arena_copy(&lake->arena, MAP_KEY(&hash)), lake);
    for (size_t i = 0; i < snapshot->mark_count; i++) {
        const struct lake_record *record = lake->records[i];
        if (has_mark(snapshot, record, MARK_IS_ROW) && record->is_lost) snapshot->marks[i] |= MARK_IS_PASSED;
        if (!record->is_lost && is_passed_by(&snapshot->state, topic, record)) snapshot->marks[i] |= MARK_IS_PASSED;
    }
    lake->last_own = snapshot->own = snapshot;
}

static bool has_ancestor_with_state(const json_t *metadata)
{
    const json_t *snapshot = metadata_current_snapshot(metadata);
    while (snapshot && !doc_text(doc_get(snapshot, "summary"), STATE_PROPERTY)) snapshot = metadata_parent_snapshot(metadata, snapshot);
    return snapshot != NULL;
}

static void count_own_commit(struct lake *lake, const struct checked_commit *commit, const json_t *summary)
{
    bool is_replace = strcmp(doc_text(summary, "operation"), "replace") == 0;
    bool adds_files = strcmp(doc_text(summary, "added-data-files"), "0") != 0;
    lake->commits++;
    lake->merges += is_replace && adds_files;
    lake->joins += is_replace && !adds_files;
    lake->expiries += strcmp(doc_text(summary, "operation"), "delete") == 0;
    lake->gaps += commit->after->state.missed_offsets > commit->passed->state.missed_offsets;
    lake->resumptions += commit->author->resumes;
}

static struct lake_snapshot *create_lake_snapshot(struct lake *lake, int64_t id)
{
    struct lake_snapshot *snapshot = arena_alloc(&lake->arena, sizeof *snapshot);
    *snapshot = (struct lake_snapshot){id, .marks = arena_alloc(&lake->arena, lake->record_count), .mark_count = lake->record_count};
    return snapshot;
}

/* A rollback that an expiry hides must not pass in silence, unless it has undone neither an append nor a deletion. */
static void check_hidden_rollback(const struct checked_commit *commit)
{
    const struct lake_snapshot *own = commit->before->own, *passed = commit->passed->own;
    bool is_rolled_back =
        own != passed && (commit->before->stored_rows != commit->passed->stored_rows || own->state.appends != passed->state.appends);
    bool is_told = commit->author->resumes || commit->after->state.doubted_ms >= commit->author->clock_ms;
    if (is_rolled_back && !is_told) lake_fail(commit->lake, "TB-GAP", "a commit goes on behind a rollback, and records no doubt");
}

/* `passed` is the snapshot whose offsets counted before. */
static const struct lake_snapshot *check_new_snapshot(struct lake *lake, const struct lake_author *author,
                                                      const struct lake_snapshot *passed)
{
    const json_t *json = metadata_current_snapshot(lake->metadata), *summary = doc_get(json, "summary");
    struct lake_snapshot *snapshot = create_lake_snapshot(lake, table_json_number(json, "snapshot-id", NO_SNAPSHOT));
    struct checked_commit commit = {lake, author, lake->current, snapshot, passed};
    map_put(&lake->snapshots, MAP_KEY(&snapshot->id), snapshot);
    for (size_t i = 0; i < passed->mark_count; i++) snapshot->marks[i] = passed->marks[i] & MARK_IS_PASSED;
    mark_snapshot_rows(lake, lake_list_of(lake, json), snapshot);
    snapshot->stored_rows = manifests_count_rows(lake_list_of(lake, json)->manifests);
    if (author->is_stranger) {
        snapshot->own = lake->current->own;
        snapshot->state = passed->state;
        snapshot->has_strangers_deletes = lake->current->has_strangers_deletes || strcmp(doc_text(summary, "operation"), "delete") == 0;
        return snapshot;
    }
    lake_trace(lake, "%s %s", doc_text(summary, "operation"), doc_text(summary, STATE_PROPERTY));
    take_own_state(lake, snapshot, doc_text(summary, STATE_PROPERTY));
    if (table_json_number(json, "parent-snapshot-id", NO_SNAPSHOT) != lake->current->id)
        lake_fail(lake, "TB-ONCE", "a commit has replaced another one");
    if (snapshot->state.missed_offsets > 0 && !lake->has_removed_records) lake_fail(lake, "TB-GAP", "a gap is recorded in a whole log");
    check_hidden_rollback(&commit);
    if (snapshot->state.mode == TABLE_LATEST) check_latest_commit(&commit);
    for (size_t i = 0; snapshot->state.mode == TABLE_APPEND && i < lake->record_count; i++)
        check_appended_record(&commit, lake->records[i]);
    count_own_commit(lake, &commit, summary);
    return snapshot;
}

/* A REST catalog has no requirement that keeps out a new tag, so there a tag may go with its snapshot if it is newer than the round. */
static void check_strangers_metadata(struct lake *lake, json_t *before, const struct lake_author *author)
{
    const json_t *fields = doc_get(metadata_current_schema(before), "fields");
    const json_t *fields_after = doc_get(metadata_current_schema(lake->metadata), "fields");
    size_t count = 0;
    const char **names = doc_sorted_names(doc_get(before, "refs"), &lake->arena, &count);
    for (size_t i = 0; i < doc_size(fields); i++) {
        if (!doc_equal(doc_at(fields, i), table_json_find(fields_after, "id", table_json_number(doc_at(fields, i), "id", 0))))
            lake_fail(lake, "TB-FOREIGN", "the column %s has changed", doc_text(doc_at(fields, i), "name"));
    }
    for (size_t i = 0; i < count && !(lake->has_rest_catalog && lake->tagged_in > author->version); i++) {
        const json_t *tag = doc_get(doc_get(before, "refs"), names[i]);
        bool is_kept = doc_equal(tag, doc_get(doc_get(lake->metadata, "refs"), names[i])) &&
                       metadata_snapshot(lake->metadata, table_json_number(tag, "snapshot-id", NO_SNAPSHOT));
        if (!is_kept && strcmp(names[i], "main") != 0) lake_fail(lake, "TB-FOREIGN", "%s is lost", names[i]);
    }
}

/* Once a stranger has expired all ancestors with offsets, those of Skiff's last commit count, and the table may ask to be resumed. */
void lake_check_version(struct lake *lake, json_t *metadata, const struct lake_author *author)
{
    json_t *before = lake->metadata;
    const json_t *snapshots = doc_get(metadata, "snapshots");
    int64_t id = table_json_number(metadata, "current-snapshot-id", NO_SNAPSHOT);
    const struct lake_snapshot *known = map_get(&lake->snapshots, MAP_KEY(&id));
    lake->metadata = metadata;
    lake->version++;
    lake_trace(lake, "version %llu, with %zu snapshots", (unsigned long long)lake->version, doc_size(snapshots));
    for (size_t i = 0; i < doc_size(snapshots); i++) mark_named_object(lake, lake_list_of(lake, doc_at(snapshots, i)));
    if (before && !doc_equal(doc_get(before, "table-uuid"), doc_get(metadata, "table-uuid")))
        lake_fail(lake, "TB-ONCE", "another table has taken the place of this one");
    if (!before) {
        struct lake_snapshot *creation = create_lake_snapshot(lake, NO_SNAPSHOT);
        if (id != NO_SNAPSHOT) lake_fail(lake, "TB-FILES", "a table that was dropped is back");
        take_own_state(lake, creation, metadata_property(metadata, STATE_PROPERTY));
        lake->current = creation;
    } else if (id != lake->current->id) {
        if (known && !author->is_stranger) lake_fail(lake, "TB-FOREIGN", "a commit has gone back to another snapshot");
        lake->current = known ? known : check_new_snapshot(lake, author, has_ancestor_with_state(before) ? lake->current : lake->last_own);
    }
    if (before && !author->is_stranger) check_strangers_metadata(lake, before, author);
    lake->may_stop |= author->is_stranger && id != NO_SNAPSHOT && !has_ancestor_with_state(metadata);
    doc_unref(before);
}

/* ---- rounds ---- */

void lake_check_outcome(const struct lake *lake, const struct table_outcome *outcome)
{
    uint64_t hash = outcome->state ? hash_state_offsets(outcome->state) : 0;
    if (outcome->state && !map_get(&lake->stored_offsets, MAP_KEY(&hash)))
        lake_fail(lake, "TB-RELEASE", "a round reports offsets that no commit has stored");
    if (outcome->status.condition == TABLE_STOPPED && !lake->may_stop)
        lake_fail(lake, "TB-LIVE", "the table stops for no reason: %.*s", SLICE_ARG(outcome->status.reason));
}

bool lake_is_caught_up(const struct lake *lake)
{
    if (!lake->current) return false;
    const struct lake_snapshot *passed = has_ancestor_with_state(lake->metadata) ? lake->current : lake->last_own;
    if (topic_of_state(&passed->state) != lake->topic) return false;
    for (int32_t p = 0; p < lake->partition_count; p++) {
        const struct lake_partition *log = &lake->partitions[p];
        if (next_of_state(&passed->state, p) != (int64_t)log->end) return false;
        if (log->end > 0 && !is_passed_by(&passed->state, lake->topic, log->at[log->end - 1])) return false;
    }
    return true;
}
