#include "broker/tables/table_state.h"

#include "broker/tables/format/table_json.h"
#include "common/array.h"
#include "common/checked.h"

#define STATE_FORMAT 1
#define NUMBER_MAX   (INT64_MAX / 4)
#define ROW_WIDTH    4u

#define STATE_NUMBERS(F) F(sequence) F(token) F(committed_ms) F(appends) F(resumed) F(missed_offsets)
#define STATE_TEXTS(F)   F(topic) F(cluster_id) F(topic_id) F(value_field)

/* Partitions and gaps are arrays of their members, which keeps a snapshot's summary short. */
static bool parse_row(const json_t *row, int64_t numbers[static ROW_WIDTH])
{
    for (size_t i = 0; i < ROW_WIDTH; i++) {
        numbers[i] = jansson()->json_integer_value(doc_at(row, i));
        if (!json_is_integer(doc_at(row, i)) || numbers[i] < -1 || numbers[i] > NUMBER_MAX) return false;
    }
    return true;
}

static void print_row(json_t *rows, const int64_t numbers[static ROW_WIDTH])
{
    json_t *row = doc_array();
    for (size_t i = 0; i < ROW_WIDTH; i++) doc_append(row, doc_integer(numbers[i]));
    doc_append(rows, row);
}

static bool parse_state_rows(const json_t *json, struct arena *arena, struct table_state *state)
{
    const json_t *partitions = doc_get(json, "partitions"), *gaps = doc_get(json, "gaps");
    int64_t row[ROW_WIDTH];
    state->partition_count = (int32_t)doc_size(partitions);
    state->partitions = arena_calloc(arena, doc_size(partitions), sizeof *state->partitions);
    for (size_t i = 0; i < doc_size(partitions); i++) {
        if (!parse_row(doc_at(partitions, i), row) || row[0] < 0 || row[1] > INT32_MAX || row[3] > INT64_MAX >> 24) return false;
        state->partitions[i] = (struct table_partition){row[0], (int32_t)row[1], row[2], row[3]};
    }
    for (size_t i = 0; i < min_size(doc_size(gaps), STATE_GAPS_MAX); i++) {
        if (!parse_row(doc_at(gaps, i), row) || row[0] > INT32_MAX) return false;
        state->gaps[state->gap_count++] = (struct table_gap){(int32_t)row[0], row[1], row[2], row[3]};
    }
    return state->partition_count > 0;
}

bool table_state_parse(const char *text, struct arena *arena, struct table_state *out)
{
    json_t *json = table_json_parse(slice_str(text));
    *out = (struct table_state){.mode = table_mode_parse(slice_str(doc_text(json, "mode")))};
    bool is_valid = table_json_number(json, "format", 0) == STATE_FORMAT && out->mode != TABLE_OFF && parse_state_rows(json, arena, out);
#define PARSE_NUMBER(name)                                                                                                                 \
    out->name = table_json_number(json, #name, -1);                                                                                        \
    is_valid &= out->name >= 0 && out->name <= NUMBER_MAX;
#define PARSE_TEXT(name) out->name = arena_text(arena, slice_str(doc_text(json, #name)));
    STATE_NUMBERS(PARSE_NUMBER)
    STATE_TEXTS(PARSE_TEXT)
    out->snapshot_id = table_json_number(json, "snapshot_id", 0);
    out->rows = table_json_number(json, "rows", -1);
    out->earlier_rows = table_json_number(json, "earlier_rows", 0);
    out->doubted_ms = table_json_number(json, "doubted_ms", 0);
    doc_unref(json);
    return is_valid;
}

const char *table_state_print(const struct table_state *state, struct arena *arena)
{
    json_t *json = table_json_make("{s:i,s:s}", "format", STATE_FORMAT, "mode", table_mode_names[state->mode]);
#define PRINT_NUMBER(name) doc_put(json, #name, doc_integer(state->name));
#define PRINT_TEXT(name)   doc_put_text(json, #name, state->name);
    STATE_TEXTS(PRINT_TEXT)
    STATE_NUMBERS(PRINT_NUMBER)
    PRINT_NUMBER(snapshot_id)
    PRINT_NUMBER(rows)
    PRINT_NUMBER(earlier_rows)
    PRINT_NUMBER(doubted_ms)
    json_t *partitions = table_json_ensure(json, "partitions", JSON_ARRAY), *gaps = table_json_ensure(json, "gaps", JSON_ARRAY);
    for (const struct table_partition *each = state->partitions; each < state->partitions + state->partition_count; each++)
        print_row(partitions, (const int64_t[]){each->next, each->epoch, each->first_end, each->bad_rows});
    for (const struct table_gap *gap = state->gaps; gap < state->gaps + state->gap_count; gap++)
        print_row(gaps, (const int64_t[]){gap->partition, gap->first, gap->end, gap->noticed_ms});
    const char *text = table_json_print(json, arena);
    doc_unref(json);
    return text;
}

struct table_state table_state_copy(const struct table_state *state, int32_t partition_count, struct arena *arena)
{
    struct table_state copy = *state;
    copy.partition_count = max_i32(partition_count, state->partition_count);
    copy.partitions = arena_calloc(arena, (size_t)copy.partition_count, sizeof *copy.partitions);
    for (int32_t p = 0; p < copy.partition_count; p++)
        copy.partitions[p] = p < state->partition_count ? state->partitions[p] : (struct table_partition){.epoch = -1};
    return copy;
}

/* The deletions that one round finds in a partition are one entry. */
void table_state_note_gap(struct table_state *state, struct table_gap gap)
{
    bool is_deletion = gap.first != GAP_FIRST_UNKNOWN;
    ASSERT(gap.first < gap.end);
    if (is_deletion) state->missed_offsets = min_i64(saturating_add_i64(state->missed_offsets, gap.end - gap.first), NUMBER_MAX);
    for (struct table_gap *earlier = state->gaps; is_deletion && earlier < state->gaps + state->gap_count; earlier++) {
        if (earlier->partition != gap.partition || earlier->noticed_ms != gap.noticed_ms || earlier->first == GAP_FIRST_UNKNOWN) continue;
        earlier->end = gap.end;
        return;
    }
    if (state->gap_count == STATE_GAPS_MAX) memmove(state->gaps, state->gaps + 1, --state->gap_count * sizeof gap);
    state->gaps[state->gap_count++] = gap;
}
