/* What is stored of a share group: how writes merge, and the table of a partition of __share_group_state. After each test another
 * coordinator loads the log, and must know the same. share_fixture.h explains the texts. */
#include "broker/coordinators/share/core/order_fence.h"
#include "broker/coordinators/share/core/share_window.h"
#include "broker/coordinators/share/core/state_table.h"
#include "tests/support/suite.h"
#include "tests/unit/coordinators/share/share_fixture.h"

#define LOG_MAX 32

static struct state_table table;
static struct {
    struct writer key, value;
} records[LOG_MAX];
static size_t record_count, log_start;
static struct state_request answer;

static struct state_key key_of(int32_t partition) { return (struct state_key){SLICE_LITERAL("g"), {{7}}, partition}; }

static bool apply_record(struct state_table *to, size_t i)
{
    return state_table_apply(to, writer_slice(&records[i].key),
                             writer_size(&records[i].value) ? writer_slice(&records[i].value) : SLICE_NULL);
}

static enum kafka_error commit_request(struct state_request request)
{
    ck_assert_uint_lt(record_count, LOG_MAX);
    writer_init(&records[record_count].key, 64);
    writer_init(&records[record_count].value, 64);
    if (slice_is_null(request.key.group)) request.key = key_of(0);
    enum kafka_error error = state_table_decide(&table, &request, NULL, 1000, &records[record_count].key, &records[record_count].value);
    share_progress_deinit(&request.progress);
    if (!error) {
        ck_assert(apply_record(&table, record_count++));
        return error;
    }
    writer_deinit(&records[record_count].key);
    writer_deinit(&records[record_count].value);
    return error;
}
#define ASKS(error, op_, ...) ck_assert_int_eq(commit_request((struct state_request){.op = STATE_##op_, __VA_ARGS__}), KAFKA_##error)
#define WRITES(error, state, leader, start, text)                                                                                          \
    ASKS(error, WRITE, .state_epoch = (state), .leader_epoch = (leader), .progress = progress_from(start, text))

static const struct share_progress *state_of(int32_t partition)
{
    answer.op = STATE_READ;
    answer.key = key_of(partition);
    state_table_answer(&table, &answer, NULL);
    return &answer.progress;
}

static void setup(void)
{
    state_table_init(&table, 1);
    record_count = log_start = 0;
    ASKS(NONE, INITIALIZE, .state_epoch = 2, .progress.start = SHARE_UNKNOWN);
}

static void teardown(void)
{
    struct state_table successor;
    state_table_init(&successor, 2);
    for (size_t i = log_start; i < record_count; i++) ck_assert(apply_record(&successor, i));
    ck_assert_uint_eq(map_count(&successor.states), map_count(&table.states));
    MAP_FOR_EACH (&table.states, const struct share_state, state) {
        const struct share_state *other = map_get(&successor.states, slice_make(state->name, state->name_size));
        char text[512];
        ck_assert(other && other->state_epoch == state->state_epoch && other->leader_epoch == state->leader_epoch);
        (void)snprintf(text, sizeof text, "%s", ranges_text(&state->progress));
        PROGRESS_IS(&other->progress, state->progress.start, text);
    }
    state_table_deinit(&successor);
    state_table_deinit(&table);
    ck_assert_uint_eq(table.bytes, 0);
    for (size_t i = 0; i < record_count; i++) {
        writer_deinit(&records[i].key);
        writer_deinit(&records[i].value);
    }
    share_progress_deinit(&answer.progress);
}

/* ---- merging ---- */

static const struct {
    const char *one, *other, *merged;
} merges[] = {
    {"0-4a1", "5-9a1", "0-9a1"},
    {"0-9a1", "3-4a2", "0-2a1 3-4a2 5-9a1"},
    {"0-4y1", "2-9a3", "0-4y1 5-9a3"},
    {"0-4d1", "0-4a4", "0-4d1"},
    {"0-4d5", "2-2x1 4-6y1", "0-1d5 2-2x1 3-3d5 4-6y1"},
    {"0-0a1 9-9a1", "4-4y1", "0-0a1 4-4y1 9-9a1"},
    {"0-9223372036854775806x0", "5-5a1", "0-9223372036854775806x0"},
};

START_TEST(s_once_nothing_goes_back_in_whichever_order_writes_come)
{
    for (int is_swapped = 0; is_swapped < 2; is_swapped++) {
        struct share_progress first = progress_from(0, is_swapped ? merges[_i].other : merges[_i].one);
        struct share_progress second = progress_from(0, is_swapped ? merges[_i].one : merges[_i].other);
        share_progress_merge(&first, &second);
        PROGRESS_IS(&first, 0, merges[_i].merged);
        share_progress_deinit(&first);
        share_progress_deinit(&second);
    }
}
END_TEST

START_TEST(the_start_only_rises_and_cuts_off_the_ranges)
{
    WRITES(NONE, 2, 0, 0, "0-9a1 20-29y1");
    WRITES(NONE, 2, 0, 22, "");
    WRITES(NONE, 2, 0, 5, "5-9a2");
    PROGRESS_IS(state_of(0), 22, "22-29y1");
}
END_TEST

START_TEST(a_write_that_makes_no_sense_is_refused)
{
    const char *const unsound[] = {"5-4a1", "0-4h1", "0-4a-1", "-1-4a1", "0-4a1 4-5y1", "5-6a1 0-1a1", "0-9223372036854775807a1"};
    for (size_t i = 0; i < COUNT_OF(unsound); i++) WRITES(INVALID_REQUEST, 2, 0, 0, unsound[i]);
    WRITES(INVALID_REQUEST, 2, 0, -2, "");
    ASKS(INVALID_REQUEST, WRITE, .key = key_of(1), .state_epoch = 2);
    ASKS(INVALID_REQUEST, READ, .key = key_of(1));
    PROGRESS_IS(state_of(0), SHARE_UNKNOWN, "");
}
END_TEST

START_TEST(a_state_has_a_limited_number_of_ranges)
{
    for (int64_t round = 0; round < 2; round++) {
        struct share_progress progress = {0};
        for (int64_t i = 0; i < SHARE_RANGES_MAX; i++)
            share_progress_add(&progress, (struct share_range){4 * i + 2 * round, 4 * i + 2 * round, DELIVERY_AVAILABLE, 1});
        enum kafka_error error = commit_request((struct state_request){.op = STATE_WRITE, .state_epoch = 2, .progress = progress});
        ck_assert_int_eq(error, round ? KAFKA_INVALID_REQUEST : KAFKA_NONE);
    }
    ASKS(NONE, REWRITE, .key = key_of(0));
    ck_assert_uint_lt(writer_size(&records[record_count - 1].value) * 3 / 2, 1 << 20);
}
END_TEST

/* ---- epochs ---- */

START_TEST(s_once_a_read_fences_the_leaders_before_it)
{
    ASKS(NONE, READ, .leader_epoch = 3);
    WRITES(NONE, 2, 3, 10, "");
    ASKS(NONE, READ, .leader_epoch = 4);
    WRITES(FENCED_LEADER_EPOCH, 2, 3, 20, "");
    ASKS(FENCED_LEADER_EPOCH, READ, .leader_epoch = 3);
    WRITES(NONE, -1, -1, 11, "");
    WRITES(FENCED_LEADER_EPOCH, 2, 3, 20, "");
    PROGRESS_IS(state_of(0), 11, "");
}
END_TEST

/* The new state has the same epoch, and the wall clock stands still. */
START_TEST(s_reset_a_state_that_is_made_anew_fences_the_writes_for_the_deleted_one)
{
    (void)state_of(0);
    int64_t deleted_ms = answer.created_ms;
    ASKS(NONE, DELETE, .key = key_of(0));
    ASKS(NONE, INITIALIZE, .state_epoch = 2, .progress.start = 0);
    ASKS(FENCED_STATE_EPOCH, WRITE, .state_epoch = 2, .created_ms = deleted_ms, .progress.start = 110);
    PROGRESS_IS(state_of(0), 0, "");
    ASKS(NONE, WRITE, .state_epoch = 2, .created_ms = answer.created_ms, .progress.start = 10);
    PROGRESS_IS(state_of(0), 10, "");
}
END_TEST

START_TEST(s_reset_fences_the_writes_and_orders_before_it)
{
    WRITES(NONE, 2, 3, 10, "12-12y1");
    ASKS(NONE, INITIALIZE, .state_epoch = 5, .progress.start = 4);
    WRITES(FENCED_STATE_EPOCH, 2, 3, 20, "");
    WRITES(FENCED_STATE_EPOCH, 6, 3, 20, "");
    WRITES(FENCED_LEADER_EPOCH, 5, 2, 20, "");
    ASKS(FENCED_STATE_EPOCH, INITIALIZE, .state_epoch = 2, .progress.start = SHARE_UNKNOWN);
    PROGRESS_IS(state_of(0), 4, "");
    ck_assert_int_eq(answer.state_epoch, 5);
}
END_TEST

START_TEST(s_once_a_repeated_order_undoes_nothing)
{
    WRITES(NONE, 2, 0, 10, "12-12y1");
    ASKS(NONE, INITIALIZE, .state_epoch = 2, .progress.start = SHARE_UNKNOWN);
    PROGRESS_IS(state_of(0), 10, "12-12y1");
}
END_TEST

/* ---- the log ---- */

START_TEST(a_deleted_state_takes_no_writes)
{
    WRITES(NONE, 2, 0, 10, "12-12y1");
    ASKS(NONE, DELETE, .key = key_of(0));
    ASKS(NONE, DELETE, .key = key_of(0));
    WRITES(INVALID_REQUEST, 2, 0, 11, "");
    PROGRESS_IS(state_of(0), SHARE_UNKNOWN, "");
    ck_assert_uint_eq(table.bytes, 0);
}
END_TEST

START_TEST(the_log_may_begin_anywhere_before_the_new_snapshots)
{
    ASKS(NONE, INITIALIZE, .key = key_of(1), .state_epoch = 2, .progress.start = 0);
    WRITES(NONE, 2, 3, 10, "12-12y1");
    log_start = record_count;
    table.round++;
    WRITES(NONE, 2, 3, 11, "14-14a2");
    for (int32_t p = 0; p < 2; p++) {
        struct list_node *first = list_first(&table.by_snapshot);
        ASSERT(first != NULL);
        const struct share_state *oldest = CONTAINER_OF(first, struct share_state, by_snapshot);
        ck_assert(oldest->key.partition == p && oldest->round != table.round);
        ASKS(NONE, REWRITE, .key = key_of(p));
    }
    WRITES(NONE, 2, 3, 11, "14-14y3");
    PROGRESS_IS(state_of(0), 11, "12-12y1 14-14y3");
}
END_TEST

START_TEST(a_record_that_is_cut_short_changes_nothing)
{
    WRITES(NONE, 2, 3, 10, "12-12y1");
    for (size_t i = 0; i < record_count; i++) {
        struct slice key = writer_slice(&records[i].key), value = writer_slice(&records[i].value);
        for (size_t n = 0; n < key.n; n++) ck_assert(!state_table_apply(&table, slice_make(key.p, n), value));
        for (size_t n = 0; n < value.n; n++) ck_assert(!state_table_apply(&table, key, slice_make(value.p, n)));
    }
    PROGRESS_IS(state_of(0), 10, "12-12y1");
}
END_TEST

START_TEST(a_full_fence_refuses_new_senders_until_the_metadata_changes)
{
    struct order_fence fence = {0};
    struct order_stamp stamp = {.metadata_index = 5, .sent_us = 10};
    for (; stamp.broker_id < ORDER_FENCE_SENDERS_MAX; stamp.broker_id++) ck_assert(order_fence_admit(&fence, stamp));
    ck_assert(!order_fence_admit(&fence, stamp));
    for (int32_t known = 0; known < ORDER_FENCE_SENDERS_MAX; known++) {
        ck_assert(!order_fence_admit(&fence, (struct order_stamp){.metadata_index = 5, .sent_us = 9, .broker_id = known}));
        ck_assert(order_fence_admit(&fence, (struct order_stamp){.metadata_index = 5, .sent_us = 11, .broker_id = known}));
    }
    stamp.metadata_index++;
    ck_assert(order_fence_admit(&fence, stamp));
    order_fence_deinit(&fence);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(s_once_nothing_goes_back_in_whichever_order_writes_come, 0, COUNT_OF(merges)),
        TEST(the_start_only_rises_and_cuts_off_the_ranges),
        TEST(a_write_that_makes_no_sense_is_refused),
        TEST(a_state_has_a_limited_number_of_ranges),
        TEST(s_once_a_read_fences_the_leaders_before_it),
        TEST(s_reset_a_state_that_is_made_anew_fences_the_writes_for_the_deleted_one),
        TEST(s_reset_fences_the_writes_and_orders_before_it),
        TEST(s_once_a_repeated_order_undoes_nothing),
        TEST(a_deleted_state_takes_no_writes),
        TEST(the_log_may_begin_anywhere_before_the_new_snapshots),
        TEST(a_record_that_is_cut_short_changes_nothing),
        TEST(a_full_fence_refuses_new_senders_until_the_metadata_changes),
    };
    return check_main("share_state", tests, COUNT_OF(tests), setup, teardown);
}
