/* Keeps the files of an appended table few: merges small ones, joins manifests, and drops days that have expired.
 *
 * A merge reads the records again. That would bring back rows that another engine has deleted, but each such deletion leaves a trace: it
 * replaces the manifest of the file, or adds delete files. */
#include "broker/tables/row_writer_internal.h"

#include "common/array.h"
#include "common/mutant.h"

#include <stdlib.h>

#define NEIGHBOURS        16 /* of about one size are merged */
#define SMALL_BYTES       (INT64_C(8) << 20)
#define DAY_MERGE_BYTES   (INT64_C(64) << 20)
#define MANIFESTS_MAX     100u
#define UNJOINED_RANGES   50u /* the newest ones, which may still be merged */
#define JOINED_BYTES_MAX  (INT64_C(8) << 20)
#define EXPIRED_BYTES_MAX (INT64_C(16) << 20) /* of the manifests that one round rewrites */

struct range {
    int64_t first;
    struct file_name name;
    size_t index; /* of its manifest */
};
struct ranges {
    struct range *at;
    size_t count;
};
ORDER_BY(compare_ranges, range, first)

static bool is_of_own_spec(const struct table_view *table, const struct manifest *manifest)
{
    return !manifest->has_deletes && manifest->spec_id == table_json_number(table->spec, "spec-id", 0) && manifest_live_files(manifest) > 0;
}

static struct ranges list_ranges(struct table_round *round)
{
    const struct table_view *table = &round->table;
    struct ranges ranges = {arena_calloc(round->arena, table->manifests.count, sizeof *ranges.at), 0};
    for (size_t i = 0; i < table->manifests.count; i++) {
        struct file_name name = table_file_name(table, table->manifests.at[i].path);
        if (name.kind == FILE_RANGE && is_of_own_spec(table, &table->manifests.at[i]))
            ranges.at[ranges.count++] = (struct range){name.first, name, i};
    }
    qsort(ranges.at, ranges.count, sizeof *ranges.at, compare_ranges);
    return ranges;
}

/* ---- choosing what to merge ---- */

static int level_of_range(struct file_name name)
{
    int level = 0;
    for (int64_t appends = name.last - name.first + 1; appends >= NEIGHBOURS; appends /= NEIGHBOURS) level++;
    return level;
}

/* The neighbours from the first range on that can be merged: those of a finished day, or else enough of one level. */
static size_t count_mergeable(const struct table_round *round, struct ranges ranges)
{
    const struct file_name *head = &ranges.at->name;
    bool is_day_over = head->day < round->began_ms / DAY_MS;
    int64_t bytes = 0;
    size_t count = 0;
    if (head->first <= round->table.state.resumed || head->first <= round->memory->merge_after) return 0;
    for (; count < ranges.count && (is_day_over ? bytes < DAY_MERGE_BYTES : count < NEIGHBOURS); count++) {
        const struct file_name *name = &ranges.at[count].name;
        bool is_alike = is_day_over ? name->day == head->day : level_of_range(*name) == level_of_range(*head);
        if (!is_alike || name->data_bytes >= SMALL_BYTES || (count > 0 && name->first != ranges.at[count - 1].name.last + 1)) break;
        bytes += name->data_bytes;
    }
    return count >= (is_day_over ? 2 : NEIGHBOURS) ? count : 0;
}

/* ---- merging ---- */

struct merge {
    struct log_scan scan;
    struct row_writer rows;
    struct range_note whole;
};

static enum take_result take_merged_record(struct log_scan *scan, int32_t partition, const struct record *record, const char *flaw)
{
    struct row_writer *rows = &CONTAINER_OF(scan, struct merge, scan)->rows;
    enum take_result result = row_writer_add(rows, partition, record, flaw);
    return result != TAKE_ENOUGH ? result : row_writer_flush(rows) ? TAKE_MORE : TAKE_FAILED;
}

/* Returns false if the log no longer has the range. */
static bool extend_merge(struct merge *merge, const struct topic_facts *topic, struct slice text, struct arena *arena)
{
    struct range_note *whole = &merge->whole, note;
    if (!range_note_parse(text, (size_t)topic->partition_count, arena, &note)) return false;
    if (!whole->from) *whole = (struct range_note){note.from, note.to, note.count, 0};
    whole->check += note.check;
    for (size_t p = 0; p < note.count; p++) {
        if (note.from[p] == note.to[p]) continue;
        if (note.from[p] < topic->partitions[p].start || note.to[p] > topic->partitions[p].end || note.to[p] < whole->to[p]) return false;
        if (whole->from[p] == whole->to[p]) whole->from[p] = note.from[p];
        whole->to[p] = note.to[p];
    }
    return true;
}

static enum commit_result give_up_merging(struct table_round *round, const struct range *last)
{
    round->memory->merge_after = last->name.last;
    return COMMIT_DONE;
}

static enum commit_result merge_ranges(struct merge *merge, struct table_round *round, struct ranges ranges)
{
    struct table_change change = table_change_begin(round, "replace");
    const struct range *last = &ranges.at[ranges.count - 1];
    for (const struct range *range = ranges.at; range <= last; range++) {
        struct slice note = SLICE_NULL;
        if (!table_read_manifest(round, &round->table.manifests.at[range->index], round->arena, NULL, &note)) return COMMIT_FAILED;
        if (!extend_merge(merge, &round->topic, note, round->arena)) return give_up_merging(round, range);
    }
    for (int32_t p = 0; p < round->topic.partition_count; p++)
        log_scan_aim(&merge->scan, (struct log_position){p, -1, merge->whole.from[p]}, merge->whole.to[p]);
    if (!log_scan_run(&merge->scan)) return COMMIT_FAILED;
    if (merge->rows.check != merge->whole.check && !MUTANT("table_merges_other_rows")) return give_up_merging(round, last);
    if (!row_writer_flush(&merge->rows)) return COMMIT_FAILED;
    for (const struct range *range = ranges.at; range <= last; range++) {
        if (!table_change_drop(round, &change, range->index, NULL)) return COMMIT_FAILED;
    }
    struct file_name name = {.first = ranges.at->first, .last = last->name.last, .day = last->name.day};
    range_manifest_add(round, &change, name, &merge->whole, merge->rows.files);
    return table_commit(round, &change);
}

enum commit_result table_merge_files(struct table_round *round)
{
    struct ranges ranges = list_ranges(round);
    /* A table that was dropped or rolled back uses the numbers of its appends again. */
    if (round->memory->merge_after > round->table.state.appends) round->memory->merge_after = 0;
    for (size_t i = 0; i < round->table.manifests.count; i++) {
        const struct manifest *manifest = &round->table.manifests.at[i];
        if (manifest->has_deletes && manifest_live_files(manifest) > 0 && !MUTANT("table_merges_despite_deletes")) return COMMIT_DONE;
    }
    while (ranges.count > 0 && count_mergeable(round, ranges) == 0) ranges = (struct ranges){ranges.at + 1, ranges.count - 1};
    if (ranges.count == 0 || MUTANT("table_never_merges")) return COMMIT_DONE;
    struct merge merge = {0};
    log_scan_init(&merge.scan, round);
    merge.scan.take = take_merged_record;
    row_writer_init(&merge.rows, round);
    enum commit_result result = merge_ranges(&merge, round, (struct ranges){ranges.at, count_mergeable(round, ranges)});
    row_writer_deinit(&merge.rows);
    return result;
}

/* ---- manifests ---- */

enum commit_result table_join_manifests(struct table_round *round)
{
    const struct table_view *table = &round->table;
    if (table->manifests.count <= MANIFESTS_MAX || MUTANT("table_never_joins")) return COMMIT_DONE;
    struct ranges ranges = list_ranges(round);
    int64_t kept_from = ranges.count > UNJOINED_RANGES ? ranges.at[ranges.count - UNJOINED_RANGES].first : 0, bytes = 0;
    size_t *chosen = arena_calloc(round->arena, table->manifests.count, sizeof *chosen), count = 0;
    for (size_t i = 0; i < table->manifests.count && bytes < JOINED_BYTES_MAX; i++) {
        const struct manifest *manifest = &table->manifests.at[i];
        struct file_name name = table_file_name(table, manifest->path);
        bool is_joinable = name.kind == FILE_PLAIN || (name.kind == FILE_RANGE && name.first < kept_from);
        if (!is_joinable || !is_of_own_spec(table, manifest) || manifest->bytes > JOINED_BYTES_MAX / 2) continue;
        chosen[count++] = i;
        bytes += manifest->bytes;
    }
    if (count < NEIGHBOURS && bytes < JOINED_BYTES_MAX) return COMMIT_DONE;
    struct table_change change = table_change_begin(round, "replace");
    struct new_manifest joined = {.name.kind = FILE_PLAIN};
    for (size_t i = 0; i < count; i++) {
        if (!table_change_drop(round, &change, chosen[i], &joined.entries)) return COMMIT_FAILED;
    }
    table_change_add(round, &change, joined);
    return table_commit(round, &change);
}

/* ---- retention ---- */

static bool drop_expired_files(struct table_round *round, struct table_change *change, size_t index, int64_t first_day)
{
    struct manifest_entries all = {0};
    struct new_manifest kept = {.name.kind = FILE_PLAIN};
    if (!table_change_drop(round, change, index, &all)) return false;
    for (size_t i = 0; i < all.count; i++) {
        bool is_expired = all.at[i].partition != NO_PARTITION && all.at[i].partition < first_day + MUTANT("table_expires_day_early");
        manifest_entries_add(is_expired ? &change->removed : &kept.entries, round->arena, all.at[i]);
    }
    table_change_add(round, change, kept);
    return true;
}

/* A day goes when all of it is older than the retention. */
enum commit_result table_expire_rows(struct table_round *round)
{
    const struct table_view *table = &round->table;
    if (round->options->retention_ms < 0 || round->options->retention_ms > round->began_ms) return COMMIT_DONE;
    struct table_change change = table_change_begin(round, "delete");
    int64_t first_day = (round->began_ms - round->options->retention_ms) / DAY_MS, bytes = 0;
    for (size_t i = 0; i < table->manifests.count && bytes < EXPIRED_BYTES_MAX; i++) {
        const struct manifest *manifest = &table->manifests.at[i];
        if (!is_of_own_spec(table, manifest) || manifest->least_partition == NO_PARTITION || manifest->least_partition >= first_day)
            continue;
        if (!drop_expired_files(round, &change, i, first_day)) return COMMIT_FAILED;
        bytes += manifest->bytes;
    }
    return change.is_dropped ? table_commit(round, &change) : COMMIT_DONE;
}

/* Skiff writes manifests only for its own partition spec, so it cannot remove files of another one. */
bool table_check_retention(struct table_round *round)
{
    const struct table_view *table = &round->table;
    for (size_t i = 0; round->options->retention_ms >= 0 && i < table->manifests.count; i++) {
        const struct manifest *manifest = &table->manifests.at[i];
        if (manifest->has_deletes || manifest_live_files(manifest) == 0 || is_of_own_spec(table, manifest)) continue;
        return world_fail(round->world, "iceberg.retention.ms cannot delete rows that another engine has partitioned differently. Rewrite "
                                        "them with only day(_kafka_timestamp), or unset it and let that engine delete old rows");
    }
    return true;
}
