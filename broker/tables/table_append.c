/* Mode append: adds the records that follow the table's offsets. */
#include "broker/tables/row_writer_internal.h"

#include "common/checked.h"
#include "common/mutant.h"

#include <inttypes.h>

/* ---- the notes of ranges ---- */

const char *range_note_print(const struct range_note *note, struct arena *arena)
{
    json_t *ranges = doc_array();
    json_t *json = table_json_make("{s:I,s:o}", "check", (json_int_t)note->check, "ranges", ranges);
    for (size_t p = 0; p < note->count; p++)
        doc_append(ranges, table_json_make("[II]", (json_int_t)note->from[p], (json_int_t)note->to[p]));
    const char *text = table_json_print(json, arena);
    doc_unref(json);
    return text;
}

/* A partition that was added later has an empty range. */
bool range_note_parse(struct slice text, size_t count, struct arena *arena, struct range_note *note)
{
    json_t *json = table_json_parse(text);
    const json_t *ranges = doc_get(json, "ranges");
    bool is_valid = doc_size(ranges) > 0 && doc_size(ranges) <= count;
    *note = (struct range_note){arena_calloc(arena, count, sizeof *note->from), arena_calloc(arena, count, sizeof *note->to), count,
                                (uint64_t)table_json_number(json, "check", 0)};
    for (size_t p = 0; is_valid && p < doc_size(ranges); p++) {
        note->from[p] = jansson()->json_integer_value(doc_at(doc_at(ranges, p), 0));
        note->to[p] = jansson()->json_integer_value(doc_at(doc_at(ranges, p), 1));
        is_valid = note->from[p] >= 0 && note->from[p] <= note->to[p];
    }
    doc_unref(json);
    return is_valid;
}

void range_manifest_add(struct table_round *round, struct table_change *change, struct file_name name, const struct range_note *note,
                        struct manifest_entries files)
{
    name.kind = FILE_RANGE;
    name.data_bytes = 0;
    for (size_t i = 0; i < files.count; i++) name.data_bytes += files.at[i].bytes;
    table_change_add(round, change, (struct new_manifest){name, range_note_print(note, round->arena), files});
}

/* ---- appending ---- */

struct append {
    struct log_scan scan;
    struct row_writer rows;
    struct table_change change;
    struct range_note range;
};

void table_skip_deleted(struct table_round *round, struct table_state *state, int32_t partition)
{
    struct table_partition *own = &state->partitions[partition];
    int64_t start = round->topic.partitions[partition].start;
    if (start <= own->next) return;
    if (!MUTANT("table_hides_gap")) table_state_note_gap(state, (struct table_gap){partition, own->next, start, round->began_ms});
    own->next = start;
    own->epoch = -1;
}

static enum take_result take_appended_record(struct log_scan *scan, int32_t partition, const struct record *record, const char *flaw)
{
    return row_writer_add(&CONTAINER_OF(scan, struct append, scan)->rows, partition, record, flaw);
}

static void note_compacted_offsets(struct log_scan *scan, int32_t partition, int64_t first, int64_t end)
{
    struct table_state *state = &CONTAINER_OF(scan, struct append, scan)->change.state;
    first = max_i64(first, state->partitions[partition].first_end);
    if (first < end && !MUTANT("table_hides_compaction"))
        table_state_note_gap(state, (struct table_gap){partition, first, end, scan->round->began_ms});
}

static void begin_append(struct append *append, struct table_round *round)
{
    size_t count = (size_t)round->topic.partition_count;
    append->change = table_change_begin(round, "append");
    append->change.may_rebase = !round->is_resumed;
    append->range = (struct range_note){arena_calloc(round->arena, count, sizeof(int64_t)),
                                        arena_calloc(round->arena, count, sizeof(int64_t)), count, 0};
    row_writer_init(&append->rows, round);
    log_scan_init(&append->scan, round);
    append->scan.take = take_appended_record;
    append->scan.skip = round->options->is_compacted ? note_compacted_offsets : NULL;
    for (int32_t p = 0; p < round->topic.partition_count; p++) {
        const struct table_partition *own = &append->change.state.partitions[p];
        int64_t end = round->topic.partitions[p].end;
        table_skip_deleted(round, &append->change.state, p);
        append->range.from[p] = own->next;
        log_scan_aim(&append->scan, (struct log_position){p, MUTANT("table_ignores_epoch") ? -1 : own->epoch, own->next}, end);
    }
}

/* The rows that the log has lost stay in the table. The epoch is needed to notice if it loses more before the next round.
 * A leader that lacks the table's epoch names the end of an older one, and the table may have left that one sooner. */
static bool accept_divergence(struct table_round *round, struct append *append, struct scan_cursor *cursor)
{
    int32_t partition = cursor->position.partition;
    bool has_lost_epoch = cursor->diverged_epoch >= 0 && cursor->diverged_epoch < cursor->position.epoch;
    if (!round->options->resumes) {
        return ROUND_STOP(round,
                          "partition %d has lost its records from offset %" PRId64 " on, as after an unclean election, but the table has "
                          "those up to %" PRId64 ". " RESUME_ADVICE " keeps these rows, and adds the new records at their offsets%s",
                          partition, cursor->diverged_at, cursor->position.offset - 1, round->options->topic,
                          has_lost_epoch ? ". The log may differ below that offset, too, since it has lost all that its last leader wrote. "
                                           "Such records are not added, so compare the table with the topic"
                                         : "");
    }
    if (has_lost_epoch)
        table_state_note_gap(&append->change.state, (struct table_gap){partition, GAP_FIRST_UNKNOWN, cursor->diverged_at, round->began_ms});
    cursor->position.offset = cursor->diverged_at;
    cursor->position.epoch = MUTANT("table_resumes_without_epoch") ? -1 : cursor->diverged_epoch;
    append->range.from[partition] = cursor->diverged_at;
    append->change.may_rebase = false;
    round->is_resumed = round->is_behind = true;
    return true;
}

static enum commit_result finish_append(struct append *append, struct table_round *round)
{
    struct table_state *state = &append->change.state;
    bool has_moved = false;
    for (int32_t p = 0; p < round->topic.partition_count; p++) {
        struct scan_cursor *cursor = &append->scan.cursors[p];
        if (cursor->diverged_at >= 0 && !accept_divergence(round, append, cursor)) return COMMIT_FAILED;
        has_moved |= cursor->position.offset != (p < round->table.state.partition_count ? round->table.state.partitions[p].next : 0);
        append->range.to[p] = state->partitions[p].next = cursor->position.offset;
        state->partitions[p].epoch = cursor->position.epoch;
        state->partitions[p].bad_rows += append->rows.bad_rows[p];
    }
    if (!row_writer_flush(&append->rows)) return COMMIT_FAILED;
    if (!has_moved && !round->is_resumed && !round->table.has_new_doubt) return COMMIT_DONE;
    state->appends += append->rows.files.count > 0;
    if (round->is_resumed) state->resumed = state->appends;
    append->range.check = append->rows.check;
    struct file_name name = {.first = state->appends, .last = state->appends, .day = round->began_ms / DAY_MS};
    range_manifest_add(round, &append->change, name, &append->range, append->rows.files);
    return table_commit(round, &append->change);
}

/* What was read before a failure is committed, so that one partition does not hold up the others. */
enum commit_result table_append(struct table_round *round)
{
    struct append append;
    begin_append(&append, round);
    bool is_read = log_scan_run(&append.scan);
    const char *reason = arena_text(round->arena, slice_str(round->world->reason));
    round->is_behind = append.scan.result == TAKE_ENOUGH;
    enum commit_result result = finish_append(&append, round);
    row_writer_deinit(&append.rows);
    if (is_read || result == COMMIT_FAILED) return result;
    world_fail(round->world, "%s", reason);
    return COMMIT_FAILED;
}
