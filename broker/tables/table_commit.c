/* Commits a change: its manifests, the schema, the state, and the expiry of old snapshots, all at once or not at all. */
#include "broker/tables/round_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"

#include <inttypes.h>
#include <stdlib.h>

#define ATTEMPTS_MAX  5
#define SNAPSHOTS_MAX 100 /* each is in the metadata, which each commit writes and each query reads */

/* ---- changes ---- */

struct table_change table_change_begin(struct table_round *round, const char *operation)
{
    return (struct table_change){.operation = operation,
                                 .state = table_state_copy(&round->table.state, round->topic.partition_count, round->arena)};
}

void table_change_add(struct table_round *round, struct table_change *change, struct new_manifest manifest)
{
    if (manifest.entries.count == 0) return;
    ARRAY_GROW_IN(round->arena, change->added, change->added_count, change->added_capacity, 2);
    change->added[change->added_count++] = manifest;
}

/* Removed files are listed, because other engines look for them to find that their own change conflicts with this one. */
bool table_change_drop(struct table_round *round, struct table_change *change, size_t index, struct manifest_entries *kept)
{
    const struct manifest *manifest = &round->table.manifests.at[index];
    bool is_of_own_spec = !manifest->has_deletes && manifest->spec_id == table_json_number(round->table.spec, "spec-id", 0);
    ASSERT(!change->may_rebase && (is_of_own_spec || !kept));
    if (!change->is_dropped) change->is_dropped = arena_calloc(round->arena, round->table.manifests.count, sizeof *change->is_dropped);
    change->is_dropped[index] = true;
    return !is_of_own_spec || table_read_manifest(round, manifest, round->arena, kept ? kept : &change->removed, NULL);
}

/* ---- expiry ---- */

struct snapshot_age {
    int64_t sequence;
    const json_t *json;
    bool is_needed; /* by a branch */
};
ORDER_BY(compare_snapshot_ages, snapshot_age, sequence)

/* Queries begin on a snapshot until its child is committed, which in a quiet table may be days later. */
static bool was_replaced_since(const json_t *snapshots, int64_t id, int64_t since_ms)
{
    for (size_t i = 0; i < doc_size(snapshots); i++) {
        const json_t *child = doc_at(snapshots, i);
        if (table_json_number(child, "parent-snapshot-id", NO_SNAPSHOT) == id && table_json_number(child, "timestamp-ms", 0) >= since_ms)
            return true;
    }
    return false;
}

/* A branch keeps what its own retention asks for. Any branch may become the main one, so it also keeps the ancestors that lead to its
 * offsets. */
static void mark_branch_history(const struct table_round *round, const json_t *branch, int64_t id, struct snapshot_age *ages, size_t count)
{
    int64_t wanted = 1, kept = 0, age_max_ms = table_json_number(branch, "max-snapshot-age-ms", 0);
    bool has_offsets = false;
    if (!str_parse_i64(slice_str(metadata_property(round->table.loaded.metadata, "history.expire.min-snapshots-to-keep")), &wanted))
        wanted = 1;
    wanted = table_json_number(branch, "min-snapshots-to-keep", wanted);
    for (size_t i = count; i-- > 0;) {
        if (table_json_number(ages[i].json, "snapshot-id", NO_SNAPSHOT) != id) continue;
        bool is_young = age_max_ms > 0 && table_json_number(ages[i].json, "timestamp-ms", 0) >= round->began_ms - age_max_ms;
        if (has_offsets && kept >= wanted && !is_young) return;
        ages[i].is_needed = true;
        kept++;
        has_offsets |= doc_text(doc_get(ages[i].json, "summary"), STATE_PROPERTY) != NULL;
        id = table_json_number(ages[i].json, "parent-snapshot-id", NO_SNAPSHOT);
    }
}

static void mark_needed_snapshots(const struct table_round *round, struct snapshot_age *ages, size_t count)
{
    const json_t *metadata = round->table.loaded.metadata;
    json_t *references = doc_get(metadata, "refs");
    size_t name_count = 0;
    const char **names = doc_sorted_names(references, round->arena, &name_count);
    if (!doc_get(references, "main"))
        mark_branch_history(round, NULL, table_json_number(metadata, "current-snapshot-id", NO_SNAPSHOT), ages, count);
    for (size_t i = 0; i < name_count; i++) {
        const json_t *reference = doc_get(references, names[i]);
        if (slice_equal_str(slice_str(doc_text(reference, "type")), "branch"))
            mark_branch_history(round, reference, table_json_number(reference, "snapshot-id", NO_SNAPSHOT), ages, count);
    }
}

static void add_expiries(const struct table_round *round, json_t *updates)
{
    const json_t *metadata = round->table.loaded.metadata, *snapshots = doc_get(metadata, "snapshots");
    size_t count = doc_size(snapshots);
    int64_t age_max_ms = HOUR_MS;
    bool has_own_age = str_parse_i64(slice_str(metadata_property(metadata, "history.expire.max-snapshot-age-ms")), &age_max_ms);
    if (!has_own_age) age_max_ms = HOUR_MS;
    if (!table_may_delete(round)) return;
    struct snapshot_age *ages = arena_calloc(round->arena, count, sizeof *ages);
    for (size_t i = 0; i < count; i++)
        ages[i] = (struct snapshot_age){table_json_number(doc_at(snapshots, i), "sequence-number", 0), doc_at(snapshots, i), false};
    qsort(ages, count, sizeof *ages, compare_snapshot_ages);
    mark_needed_snapshots(round, ages, count);
    for (size_t i = count; i-- > 0;) {
        int64_t id = table_json_number(ages[i].json, "snapshot-id", NO_SNAPSHOT);
        bool is_old = table_json_number(ages[i].json, "timestamp-ms", 0) < round->began_ms - max_i64(age_max_ms, 0);
        if (!has_own_age) is_old = i + SNAPSHOTS_MAX < count || (is_old && !was_replaced_since(snapshots, id, round->began_ms - HOUR_MS));
        if (is_old && !ages[i].is_needed && (!metadata_has_reference(metadata, id) || MUTANT("table_expires_tags")))
            doc_append(updates, table_json_make("{s:s,s:[I]}", "action", "remove-snapshots", "snapshot-ids", (json_int_t)id));
    }
}

bool table_has_expired_snapshots(const struct table_round *round)
{
    json_t *updates = doc_array();
    add_expiries(round, updates);
    size_t count = doc_size(updates);
    doc_unref(updates);
    return count > 0;
}

/* ---- the snapshot ---- */

struct commit_attempt {
    struct table_round *round;
    struct table_change *change;
    const struct columns *columns;
    struct manifest_context context;
    struct manifests manifests;
    int64_t files[ENTRY_STATUSES], rows[ENTRY_STATUSES], bytes[ENTRY_STATUSES];
};

static bool store_new_manifest(struct commit_attempt *attempt, struct new_manifest *added)
{
    struct table_round *round = attempt->round;
    struct manifest manifest;
    for (struct manifest_entry *entry = added->entries.at; entry < added->entries.at + added->entries.count; entry++) {
        if (entry->status != ENTRY_EXISTING) entry->snapshot_id = attempt->context.snapshot_id;
        attempt->files[entry->status]++;
        attempt->rows[entry->status] += entry->rows;
        attempt->bytes[entry->status] += entry->bytes;
    }
    attempt->context.note = added->note;
    struct buf *file = manifest_file_encode(&attempt->context, added->entries, round->arena, &manifest);
    manifest.path = table_store_metadata(round, added->name, file);
    manifests_add(&attempt->manifests, round->arena, manifest);
    return manifest.path.p != NULL;
}

/* Returns the path of the list, or null. */
static struct slice store_manifests(struct commit_attempt *attempt)
{
    struct table_round *round = attempt->round;
    struct table_change *change = attempt->change;
    const struct manifests *before = &round->table.manifests;
    struct new_manifest removals = {.name.kind = FILE_PLAIN, .entries = change->removed};
    for (size_t i = 0; i < removals.entries.count; i++) removals.entries.at[i].status = ENTRY_DELETED;
    if (removals.entries.count > 0 && !store_new_manifest(attempt, &removals)) return SLICE_NULL;
    for (size_t i = 0; i < change->added_count; i++) {
        if (!store_new_manifest(attempt, &change->added[i])) return SLICE_NULL;
    }
    for (size_t i = 0; i < before->count; i++) {
        bool is_dropped = change->is_dropped && change->is_dropped[i];
        if (!is_dropped && manifest_live_files(&before->at[i]) > 0) manifests_add(&attempt->manifests, round->arena, before->at[i]);
    }
    return table_store_metadata(round, (struct file_name){.kind = FILE_PLAIN},
                                manifest_list_encode(&attempt->context, attempt->manifests, round->arena));
}

static void put_summary_number(struct commit_attempt *attempt, json_t *summary, const char *name, int64_t number)
{
    doc_put_text(summary, name, ARENA_TEXT(attempt->round->arena, "%" PRId64, number));
}

/* Some engines answer count(*) from the totals, so one that is not known is left out. */
static void put_summary_totals(struct commit_attempt *attempt, json_t *summary)
{
    static const char *const DELETE_TOTALS[] = {"total-delete-files", "total-position-deletes", "total-equality-deletes"};
    const json_t *before = doc_get(metadata_current_snapshot(attempt->round->table.loaded.metadata), "summary");
    int64_t files = 0, bytes = 0;
    bool has_deletes = false;
    for (const struct manifest *manifest = attempt->manifests.at; manifest < attempt->manifests.at + attempt->manifests.count; manifest++) {
        has_deletes |= manifest->has_deletes;
        files += manifest->has_deletes ? 0 : manifest_live_files(manifest);
    }
    put_summary_number(attempt, summary, "total-records", attempt->change->state.rows);
    put_summary_number(attempt, summary, "total-data-files", files);
    for (size_t i = 0; i < ARRAY_COUNT(DELETE_TOTALS); i++)
        doc_put_text(summary, DELETE_TOTALS[i], has_deletes ? doc_text(before, DELETE_TOTALS[i]) : "0");
    if (!before || (str_parse_i64(slice_str(doc_text(before, "total-files-size")), &bytes) && bytes >= 0 && bytes < INT64_MAX / 2))
        put_summary_number(attempt, summary, "total-files-size",
                           max_i64(bytes + attempt->bytes[ENTRY_ADDED] - attempt->bytes[ENTRY_DELETED], 0));
}

static json_t *make_snapshot(struct commit_attempt *attempt, struct slice list, const char *state)
{
    const json_t *metadata = attempt->round->table.loaded.metadata;
    json_t *summary = table_json_make("{s:s,s:s}", "operation", attempt->change->operation, STATE_PROPERTY, state);
    put_summary_number(attempt, summary, "added-data-files", attempt->files[ENTRY_ADDED]);
    put_summary_number(attempt, summary, "added-records", attempt->rows[ENTRY_ADDED]);
    put_summary_number(attempt, summary, "added-files-size", attempt->bytes[ENTRY_ADDED]);
    put_summary_number(attempt, summary, "deleted-data-files", attempt->files[ENTRY_DELETED]);
    put_summary_number(attempt, summary, "deleted-records", attempt->rows[ENTRY_DELETED]);
    put_summary_totals(attempt, summary);
    int64_t time_ms = max_i64(attempt->change->state.committed_ms, table_json_number(metadata, "last-updated-ms", 0) + 1);
    json_t *snapshot =
        table_json_make("{s:I,s:I,s:I,s:o,s:o,s:O}", "snapshot-id", (json_int_t)attempt->context.snapshot_id, "sequence-number",
                        (json_int_t)attempt->context.sequence, "timestamp-ms", (json_int_t)time_ms, "manifest-list", doc_string(list),
                        "summary", summary, "schema-id", doc_get(attempt->context.schema, "schema-id"));
    doc_put(snapshot, "parent-snapshot-id", json_incref(doc_get(metadata_current_snapshot(metadata), "snapshot-id")));
    return snapshot;
}

/* ---- the request ---- */

static void add_schema_change(struct commit_attempt *attempt, json_t *updates, json_t *properties)
{
    const struct columns *columns = attempt->columns;
    const json_t *metadata = attempt->round->table.loaded.metadata, *schemas = doc_get(metadata, "schemas");
    int64_t highest = 0;
    attempt->context.schema = columns->has_changed ? columns->schema : metadata_current_schema(metadata);
    if (columns->has_changed || !metadata_property(metadata, ORIGINS_PROPERTY))
        doc_put_text(properties, ORIGINS_PROPERTY, columns_print_origins(columns));
    if (!columns->has_changed) return;
    for (size_t i = 0; i < doc_size(schemas); i++) highest = max_i64(highest, table_json_number(doc_at(schemas, i), "schema-id", 0));
    doc_put(columns->schema, "schema-id", doc_integer(highest + 1));
    doc_append(updates,
               table_json_make("{s:s,s:O,s:i}", "action", "add-schema", "schema", columns->schema, "last-column-id", columns->last_id));
    doc_append(updates, table_json_make("{s:s,s:i}", "action", "set-current-schema", "schema-id", -1));
}

/* Only a snapshot that still exists can be the target of a rollback. Engines need not state its number of rows. */
static int64_t find_most_rows(const struct table_view *table)
{
    const json_t *snapshots = doc_get(table->loaded.metadata, "snapshots");
    int64_t most = 0;
    for (size_t i = 0; i < doc_size(snapshots); i++) {
        int64_t rows = 0;
        if (!str_parse_i64(slice_str(doc_text(doc_get(doc_at(snapshots, i), "summary"), "total-records")), &rows))
            rows = max_i64(table->state.earlier_rows, table->state.rows);
        most = max_i64(most, rows);
    }
    return most;
}

static bool add_snapshot(struct commit_attempt *attempt, json_t *updates)
{
    struct table_round *round = attempt->round;
    struct table_state *state = &attempt->change->state;
    const json_t *metadata = round->table.loaded.metadata;
    json_t *properties = doc_object(), *branch = doc_copy(doc_get(doc_get(metadata, "refs"), "main"));
    state->sequence = attempt->context.sequence = table_json_number(metadata, "last-sequence-number", 0) + 1;
    state->committed_ms = round->world->now_ms(round->world);
    state->snapshot_id = attempt->context.snapshot_id = (int64_t)(round->world->random(round->world) >> 1) | 1;
    attempt->context.spec = round->table.spec;
    add_schema_change(attempt, updates, properties);
    struct slice list = store_manifests(attempt);
    state->rows = manifests_count_rows(attempt->manifests);
    if (state->appends > round->table.state.appends || state->rows < round->table.state.rows)
        state->earlier_rows = find_most_rows(&round->table);
    state->doubted_ms = round->table.state.doubted_ms; /* the view is newer than the change if this attempt follows a conflict */
    const char *text = table_state_print(state, round->arena);
    doc_put_text(properties, STATE_PROPERTY, text);
    doc_put_text(branch, "action", "set-snapshot-ref");
    doc_put_text(branch, "ref-name", "main");
    doc_put_text(branch, "type", "branch");
    doc_put(branch, "snapshot-id", doc_integer(attempt->context.snapshot_id));
    if (list.p) doc_append(updates, table_json_make("{s:s,s:o}", "action", "add-snapshot", "snapshot", make_snapshot(attempt, list, text)));
    doc_append(updates, branch);
    doc_append(updates, table_json_make("{s:s,s:o}", "action", "set-properties", "updates", properties));
    return list.p != NULL;
}

static json_t *make_requirements(json_t *metadata)
{
    if (MUTANT("table_requires_nothing")) return doc_array();
    /* clang-format off */
    return table_json_make("[{s:s,s:O},{s:s,s:s,s:O?},{s:s,s:O},{s:s,s:O}]",
        "type", "assert-table-uuid", "uuid", doc_get(metadata, "table-uuid"),
        "type", "assert-ref-snapshot-id", "ref", "main", "snapshot-id", doc_get(metadata_current_snapshot(metadata), "snapshot-id"),
        "type", "assert-current-schema-id", "current-schema-id", doc_get(metadata, "current-schema-id"),
        "type", "assert-last-assigned-field-id", "last-assigned-field-id", doc_get(metadata, "last-column-id"));
    /* clang-format on */
}

static enum err send_commit(struct table_round *round, struct table_change *change, const struct columns *columns)
{
    struct commit_attempt attempt = {.round = round, .change = change, .columns = columns};
    json_t *updates = doc_array();
    json_t *request = table_json_make("{s:o,s:o}", "requirements", make_requirements(round->table.loaded.metadata), "updates", updates);
    enum err err = !change->operation || add_snapshot(&attempt, updates) ? ERR_OK : ERR_IO;
    add_expiries(round, updates);
    if (!err) err = round->world->catalog->commit(round->world->catalog, round->options->topic, &round->table.loaded, request);
    doc_unref(request);
    return err;
}

/* ---- the outcome ---- */

/* The property is compared, too. It does not follow a rollback, so it shows that a sweep was in between, which may have deleted the files.
 */
static bool has_same_base(const struct table_view *before, const struct table_view *after)
{
    static const char *const MEMBERS[] = {"table-uuid", "current-schema-id", "last-column-id"};
    for (size_t i = 0; i < ARRAY_COUNT(MEMBERS) && !MUTANT("table_rebases_on_schema"); i++) {
        if (!doc_equal(doc_get(before->loaded.metadata, MEMBERS[i]), doc_get(after->loaded.metadata, MEMBERS[i]))) return false;
    }
    if (MUTANT("table_rebases_on_writer")) return true;
    return before->state.token == after->state.token && !after->is_state_doubtful &&
           slice_equal(slice_str(metadata_property(before->loaded.metadata, STATE_PROPERTY)),
                       slice_str(metadata_property(after->loaded.metadata, STATE_PROPERTY)));
}

/* Returns whether to try again. What the table has afterwards counts, not the answer: that may be lost, or be about an outdated version. */
static bool try_commit(struct table_round *round, struct table_change *change, const struct columns *columns, enum commit_result *result)
{
    struct table_view after;
    enum err err = send_commit(round, change, columns);
    const char *reason = arena_text(round->arena, slice_str(round->world->reason));
    *result = COMMIT_FAILED;
    enum err load_err = table_view_load(round, &after);
    if (load_err == ERR_NOT_FOUND) world_fail(round->world, "the table was dropped during a commit");
    if (load_err) return false;
    bool is_own = change->operation ? after.state.token == change->state.token : err == ERR_OK;
    bool is_same = has_same_base(&round->table, &after);
    if (MUTANT("table_trusts_answer")) {
        is_own = err == ERR_OK;
        is_same |= after.state.token == change->state.token;
    }
    table_view_deinit(&round->table);
    round->table = after;
    if (!is_own && err && err != ERR_STALE && is_same && !MUTANT("table_trusts_answer")) return world_fail(round->world, "%s", reason);
    *result = is_own ? COMMIT_DONE : COMMIT_OVERTAKEN;
    return !is_own && is_same && change->may_rebase;
}

enum commit_result table_commit(struct table_round *round, struct table_change *change)
{
    struct columns columns = round->table.columns;
    enum commit_result result = COMMIT_OVERTAKEN;
    bool would_hide_change = round->options->mode == TABLE_LATEST && round->table.has_foreign_changes && !round->is_resumed;
    if (would_hide_change && !MUTANT("table_overwrites_stranger")) return COMMIT_OVERTAKEN;
    for (int32_t p = 0; round->options->mode == TABLE_APPEND && !round->is_resumed && p < round->table.state.partition_count; p++)
        ASSERT(change->state.partitions[p].next >= round->table.state.partitions[p].next);
    round->table.columns.schema = NULL; /* the view is replaced by each attempt */
    change->state.token = (int64_t)(round->world->random(round->world) >> 4) | 1;
    for (int i = 0; i < ATTEMPTS_MAX && try_commit(round, change, &columns, &result); i++) continue;
    columns_deinit(&columns);
    if (result == COMMIT_DONE) table_delete_oldest_version(round);
    round->is_resumed &= result == COMMIT_FAILED;
    return result;
}
