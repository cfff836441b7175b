/* The states of share groups. The input is a list of requests, whose numbers are small or extreme, and of changes to the bytes of their
 * records. A write that succeeds takes nothing back; a snapshot of each state gives the same state; a window can begin from each. */
#include "broker/coordinators/share/core/share_window.h"
#include "broker/coordinators/share/core/state_table.h"
#include "common/assert.h"
#include "common/mem.h"
#include "common/reader.h"
#include "tests/fuzz/fuzz.h"

#define PARTITIONS   2
#define SMALL        64 /* offsets */
#define REQUESTS_MAX 200

static int64_t draw_state_number(struct reader *r, int64_t greatest)
{
    const int64_t extremes[] = {-1, -2, -greatest - 1, greatest, greatest - 1, greatest - 2, greatest / 2, 200};
    uint8_t bits = reader_u8(r);
    return bits < 248 ? bits % 8 : extremes[bits % 8];
}

/* Most ranges follow the one before. */
static struct state_request draw_state_request(struct reader *r)
{
    static const enum state_op ops[] = {STATE_INITIALIZE, STATE_READ,  STATE_DELETE, STATE_REWRITE,
                                        STATE_WRITE,      STATE_WRITE, STATE_WRITE,  STATE_WRITE};
    uint8_t bits = reader_u8(r);
    struct state_request request = {.op = ops[bits % 8], .key = {SLICE_LITERAL("g"), {{1}}, bits / 8 % PARTITIONS}};
    request.state_epoch = (int32_t)draw_state_number(r, INT32_MAX) / 4;
    request.leader_epoch = (int32_t)draw_state_number(r, INT32_MAX) / 4;
    request.progress.start = draw_state_number(r, INT64_MAX);
    request.progress.over_count = (int32_t)draw_state_number(r, INT32_MAX);
    for (int64_t count = request.op == STATE_WRITE ? bits / 32 : 0, end = 0; count > 0; count--) {
        int64_t gap = draw_state_number(r, INT64_MAX), length = draw_state_number(r, INT64_MAX);
        struct share_range range = {.first_offset = gap < 8 && gap > -8 ? end + gap : gap};
        bool is_near = length >= -1 && length < 8 && range.first_offset < SMALL && range.first_offset > -8;
        range.last_offset = is_near ? range.first_offset + length : length;
        range.delivery_state = (int8_t) "\0\2\3\4\0\2\0\4\0\2\3\4\0\2\1\5"[reader_u8(r) % 16];
        range.delivery_count = (int16_t)draw_state_number(r, INT16_MAX);
        share_progress_add(&request.progress, range);
        if (is_near) end = range.last_offset + 1;
    }
    return request;
}

static struct state_request read_fuzzed_state(const struct state_table *table, struct state_key key)
{
    struct state_request read = {.op = STATE_READ, .key = key};
    state_table_answer(table, &read, NULL);
    ASSERT(share_progress_is_sound(&read.progress));
    return read;
}

/* Higher is further. */
static int32_t stage_at(const struct share_progress *progress, int64_t offset)
{
    if (offset < progress->start) return INT32_MAX;
    for (uint32_t i = 0; i < progress->count; i++) {
        const struct share_range *range = &progress->ranges[i];
        if (offset < range->first_offset || offset > range->last_offset) continue;
        return delivery_is_over(range->delivery_state) ? INT32_MAX : range->delivery_state << 16 | range->delivery_count;
    }
    return 0;
}

static void play_state_request(struct state_table *table, struct reader *r)
{
    struct state_request request = draw_state_request(r), before = read_fuzzed_state(table, request.key);
    struct writer key, value;
    writer_init(&key, 64);
    writer_init(&value, 64);
    bool has_record = state_table_decide(table, &request, NULL, 0, &key, &value) == KAFKA_NONE;
    if (has_record) {
        bool is_applied = state_table_apply(table, writer_slice(&key), writer_size(&value) ? writer_slice(&value) : SLICE_NULL);
        ASSERT(is_applied);
    }
    struct state_request after = read_fuzzed_state(table, request.key);
    for (int64_t offset = 0; offset < SMALL && request.op != STATE_INITIALIZE && request.op != STATE_DELETE; offset++) {
        int32_t old = stage_at(&before.progress, offset),
                new = has_record &&request.op == STATE_WRITE ? stage_at(&request.progress, offset) : 0;
        ASSERT(stage_at(&after.progress, offset) == (old > new ? old : new));
    }
    if (writer_size(&value) > 0 && reader_u8(r) >= 224) {
        struct buf *damaged = buf_copy(writer_slice(&value));
        for (int count = 1 + reader_u8(r) % 4; count > 0; count--) {
            size_t at = reader_u8(r) % damaged->size;
            damaged->data[at] = reader_u8(r);
        }
        (void)state_table_apply(table, writer_slice(&key), buf_slice(damaged));
        buf_unref(damaged);
    }
    writer_deinit(&key);
    writer_deinit(&value);
    share_progress_deinit(&request.progress);
    share_progress_deinit(&before.progress);
    share_progress_deinit(&after.progress);
}

/* The log has ten records where the window begins. */
static void serve_fuzzed_state(const struct share_progress *stored, int32_t delivery_limit)
{
    const struct share_rules rules = {.delivery_limit = delivery_limit, .locks_max = 100, .lock_ms = 10};
    struct share_counters counters = {0};
    struct share_window window;
    struct share_grant grant = {0};
    share_window_init(&window, stored, &counters);
    int64_t next = share_window_next(&window, &rules, 0);
    if (next >= 0 && next < INT64_MAX - 10)
        (void)share_window_acquire(&window, &rules, &(struct share_run){.first = next, .last = next + 9, .size = 1}, 1,
                                   &(struct share_wish){.member = 1, .records = 10}, &grant, 1);
    share_window_release(&window, &rules, 1, 0);
    if (window.has_unsaved) {
        struct share_progress save = share_window_begin_save(&window);
        ASSERT(share_progress_is_sound(&save));
        share_progress_deinit(&save);
    }
    share_progress_deinit(&grant.acquired);
    mem_free(grant.bytes);
    share_window_deinit(&window);
}

static void check_fuzzed_snapshot(const struct state_table *table, const struct share_state *state)
{
    struct state_table other;
    struct writer key, value;
    state_table_init(&other, 2);
    writer_init(&key, 64);
    writer_init(&value, 64);
    enum kafka_error error =
        state_table_decide(table, &(struct state_request){.op = STATE_REWRITE, .key = state->key}, NULL, 0, &key, &value);
    bool is_applied = !error && state_table_apply(&other, writer_slice(&key), writer_slice(&value));
    struct state_request copy = read_fuzzed_state(&other, state->key);
    ASSERT(is_applied && copy.state_epoch == state->state_epoch);
    ASSERT(copy.progress.start == state->progress.start && copy.progress.count == state->progress.count);
    for (int64_t offset = 0; offset < SMALL; offset++) ASSERT(stage_at(&copy.progress, offset) == stage_at(&state->progress, offset));
    share_progress_deinit(&copy.progress);
    writer_deinit(&key);
    writer_deinit(&value);
    state_table_deinit(&other);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader r = reader_make(slice_make(data, size));
    struct state_table table;
    int32_t delivery_limit = 2 + reader_u8(&r) % 4;
    state_table_init(&table, 1);
    for (int count = 0; count < REQUESTS_MAX && reader_ok(&r) && r.left > 0; count++) play_state_request(&table, &r);
    MAP_FOR_EACH (&table.states, const struct share_state, state) {
        check_fuzzed_snapshot(&table, state);
        if (state->progress.start != SHARE_UNKNOWN) serve_fuzzed_state(&state->progress, delivery_limit);
    }
    state_table_deinit(&table);
    ASSERT(table.bytes == 0);
    return 0;
}
