/* The status is lines of NAME=VALUE. A reader passes over names that it does not know. */
#include "proto/table_status.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/checked.h"
#include "common/str.h"

#include <inttypes.h>

#define SILENT_MS     600000 /* one round may take minutes */
#define RECENT_GAP_MS 86400000

#define NUMBERS(F)                                                                                                                         \
    F(rows)                                                                                                                                \
    F(bad_rows)                                                                                                                            \
    F(files) F(missed_offsets) F(missed_ms) F(diverged_ms) F(doubted_ms) F(committed_ms) F(reported_ms) F(troubled_ms) F(writer_node)
#define TEXTS(F) F(name) F(location) F(reason) F(topic_id) F(table_id)

const char *const table_mode_names[] = {"off", "append", "latest"};
const char *const table_condition_names[] = {"unknown", "running", "waiting", "stopped"};

static size_t index_of_name(const char *const *names, size_t count, struct slice name)
{
    while (count > 1 && !slice_equal_str(name, names[count - 1])) count--;
    return count - 1;
}

enum table_mode table_mode_parse(struct slice name) { return (enum table_mode)index_of_name(table_mode_names, TABLE_MODES, name); }

static struct slice append_status_text(struct arena *arena, struct slice before, const char *name, struct slice text)
{
    size_t size = min_size(text.n, TABLE_STATUS_TEXT_MAX);
    uint8_t *line = (uint8_t *)arena_text(arena, slice_make(text.p, size));
    charset_mend_utf8(line, size);
    charset_make_printable(line, size);
    return size ? arena_printf(arena, "%.*s\n%s=%s", SLICE_ARG(before), name, (const char *)line) : before;
}

struct slice table_status_encode(const struct table_status *status, struct arena *arena)
{
    struct slice text = arena_printf(arena, "condition=%s", table_condition_names[status->condition]);
#define PUT_NUMBER(name) text = arena_printf(arena, "%.*s\n" #name "=%" PRId64, SLICE_ARG(text), status->name);
#define PUT_TEXT(name)   text = append_status_text(arena, text, #name, status->name);
    NUMBERS(PUT_NUMBER)
    TEXTS(PUT_TEXT)
    return text;
}

struct table_status table_status_decode(struct slice text)
{
    struct table_status status = TABLE_STATUS_UNKNOWN;
    for (struct slice value, key; str_split(&text, '\n', &value);) {
        int64_t number = -1;
        if (!str_split(&value, '=', &key)) continue;
        if (!str_parse_i64(value, &number) || number < 0 || number > INT64_MAX / 2) number = -1;
        if (slice_equal_str(key, "condition"))
            status.condition = (enum table_condition)index_of_name(table_condition_names, TABLE_CONDITIONS, value);
#define TAKE_NUMBER(name) status.name = slice_equal_str(key, #name) ? number : status.name;
#define TAKE_TEXT(name)   status.name = slice_equal_str(key, #name) ? value : status.name;
        NUMBERS(TAKE_NUMBER)
        TEXTS(TAKE_TEXT)
    }
    return status;
}

void table_status_put_json(const struct table_status *status, struct json *json)
{
    json_put_text(json, "state", slice_str(table_condition_names[status->condition]));
#define PUT_JSON_NUMBER(name) json_put_known(json, #name, status->name);
#define PUT_JSON_TEXT(name)   json_put_text(json, #name, status->name);
    NUMBERS(PUT_JSON_NUMBER)
    TEXTS(PUT_JSON_TEXT)
}

int64_t table_status_stuck_ms(const struct table_status *status, int64_t since_ms, int64_t now_ms)
{
    if (status->condition == TABLE_UNKNOWN) return max_i64(now_ms - since_ms, 0);
    if (status->condition != TABLE_RUNNING) return max_i64(now_ms - status->troubled_ms, 0);
    return now_ms - status->reported_ms > SILENT_MS ? now_ms - status->reported_ms : 0;
}

bool table_status_has_recent_gap(const struct table_status *status, int64_t now_ms)
{
    return status->missed_ms >= 0 && now_ms - status->missed_ms < RECENT_GAP_MS;
}

const char *table_status_explain_gap(const struct table_status *status, struct arena *arena)
{
    const char *deleted =
        ARENA_TEXT(arena, "the records of %" PRId64 " offsets were deleted before the table had them", status->missed_offsets);
    const char *replaced = "the table may lack records that an unclean election has brought back, so compare it with the topic";
    const char *doubted = "another engine has changed the table's rows, and has expired the snapshots that would show how. If it has "
                          "rolled the table back, records are missing, so compare the table with the topic";
    if (status->diverged_ms < 0 && status->missed_offsets <= 0) return doubted;
    const char *cause = status->diverged_ms < 0      ? deleted
                        : status->missed_offsets > 0 ? ARENA_TEXT(arena, "%s. Also, %s", deleted, replaced)
                                                     : replaced;
    const char *listed = ARENA_TEXT(arena, "%s. Its property skiff.state lists the last gaps", cause);
    return status->doubted_ms < 0 ? listed : ARENA_TEXT(arena, "%s. Also, %s", listed, doubted);
}
