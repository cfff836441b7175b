/* The window of a share group in one partition: who gets which records, what ends a delivery, and what is saved. share_fixture.h explains
 * the texts. */
#include "broker/coordinators/share/core/share_window.h"
#include "common/mem.h"
#include "tests/support/suite.h"
#include "tests/unit/coordinators/share/share_fixture.h"

#define LOCK_MS    1000
#define BATCH      10  /* records, in the default log */
#define BATCH_SIZE 100 /* bytes */
#define RUNS_MAX   16
enum { ANNA = 1, BERT };

static struct share_window window;
static struct share_counters counters;
static struct share_rules rules;
static struct share_progress stored; /* what the coordinator has */
static struct share_run runs[RUNS_MAX];
static uint32_t run_count;
static struct share_grant grant; /* of the last fetch */
static int64_t now_ms;

/* Adds a record batch, or with `size` 0 a stretch without records. */
static void append_run(int64_t records, uint32_t size, int64_t due_ms)
{
    int64_t first = run_count ? runs[run_count - 1].last + 1 : 0;
    runs[run_count] = (struct share_run){first, first + records - 1, due_ms, size ? run_count * BATCH_SIZE : 0, size};
    run_count++;
}

static void forget_grant(void)
{
    share_progress_deinit(&grant.acquired);
    mem_free(grant.bytes);
    grant = (struct share_grant){0};
}

/* The next leader. */
static void reload(void)
{
    share_window_deinit(&window);
    share_window_init(&window, &stored, &counters);
}

static void setup(void)
{
    rules = (struct share_rules){.delivery_limit = 5, .locks_max = 100, .lock_ms = LOCK_MS, .may_renew = true};
    counters = (struct share_counters){0};
    now_ms = 1;
    run_count = 0;
    for (int i = 0; i < 4; i++) append_run(BATCH, BATCH_SIZE, 0);
    reload();
}

static void teardown(void)
{
    forget_grant();
    share_window_deinit(&window);
    share_progress_deinit(&stored);
}

static const char *fetch_with(struct share_wish wish)
{
    forget_grant();
    int64_t next = share_window_next(&window, &rules, 0);
    if (!wish.bytes) wish.bytes = INT32_MAX;
    if (!wish.lot_size) wish.lot_size = INT32_MAX;
    if (next != SHARE_UNKNOWN && next <= runs[run_count - 1].last)
        (void)share_window_acquire(&window, &rules, runs, run_count, &wish, &grant, now_ms);
    return ranges_text(&grant.acquired);
}
#define FETCHES(who, count, text) ck_assert_str_eq(fetch_with((struct share_wish){.member = (who), .records = (count)}), text)
#define FETCHES_EXACTLY(who, count, text)                                                                                                  \
    ck_assert_str_eq(fetch_with((struct share_wish){.member = (who), .records = (count), .is_exact = true}), text)

static enum kafka_error acknowledge_all(uint64_t member, const struct share_ack *acks, int32_t count)
{
    const char *why = NULL;
    ck_assert(share_acks_are_sound(acks, count, true));
    enum kafka_error error = share_window_acknowledge(&window, &rules, member, acks, count, now_ms, &why);
    ck_assert(!error == !why);
    return error;
}

static enum kafka_error acknowledge(uint64_t member, int64_t first, int64_t last, enum share_ack_type type)
{
    return acknowledge_all(member, &(struct share_ack){first, last, &(int8_t){(int8_t)type}, 1}, 1);
}
#define ACKS(who, first, last, type)    ck_assert_int_eq(acknowledge(who, first, last, SHARE_ACK_##type), KAFKA_NONE)
#define REFUSED(who, first, last, type) ck_assert_int_eq(acknowledge(who, first, last, SHARE_ACK_##type), KAFKA_INVALID_RECORD_STATE)

static const struct share_progress *save(void)
{
    if (!window.has_unsaved) return &stored;
    struct share_progress changes = share_window_begin_save(&window);
    ck_assert(share_progress_is_sound(&changes));
    share_progress_merge(&stored, &changes);
    share_progress_deinit(&changes);
    window.saves_done = window.saves_begun;
    return &stored;
}

static void pass_ms(int64_t ms) { share_window_tick(&window, &rules, now_ms += ms); }

/* ---- handing out ---- */

START_TEST(a_batch_is_handed_out_to_its_end_unless_the_fetch_is_exact)
{
    FETCHES(ANNA, 3, "0-9h1");
    FETCHES_EXACTLY(BERT, 3, "10-12h1");
    FETCHES(ANNA, 8, "13-29h1");
    ck_assert_uint_eq(grant.bytes_count, 1);
    ck_assert_uint_eq(grant.bytes->at, BATCH_SIZE);
    ck_assert_uint_eq(grant.bytes->size, 2 * BATCH_SIZE);
    ck_assert(!window.has_unsaved);
}
END_TEST

START_TEST(only_the_first_batch_may_exceed_the_bytes)
{
    ck_assert_str_eq(fetch_with((struct share_wish){ANNA, .records = 40, .bytes = 1}), "0-9h1");
    ck_assert_str_eq(fetch_with((struct share_wish){ANNA, .records = 40, .bytes = 1, .has_records = true}), "");
    ck_assert_str_eq(fetch_with((struct share_wish){ANNA, .records = 40, .bytes = 3 * BATCH_SIZE - 1}), "10-29h1");
}
END_TEST

START_TEST(an_answer_has_only_the_batches_of_its_records)
{
    FETCHES(ANNA, 40, "0-39h1");
    ACKS(ANNA, 2, 2, RELEASE);
    ACKS(ANNA, 7, 7, RELEASE);
    ACKS(ANNA, 35, 35, RELEASE);
    FETCHES(BERT, 40, "2-2h2 7-7h2 35-35h2");
    ck_assert_uint_eq(grant.bytes_count, 2);
    ck_assert(grant.bytes[0].at == 0 && grant.bytes[0].size == BATCH_SIZE);
    ck_assert(grant.bytes[1].at == 3 * BATCH_SIZE && grant.bytes[1].size == BATCH_SIZE);
}
END_TEST

START_TEST(the_oldest_open_record_limits_how_far_the_group_reads)
{
    rules.locks_max = 15;
    FETCHES_EXACTLY(ANNA, 40, "0-14h1");
    ACKS(ANNA, 1, 14, ACCEPT);
    FETCHES(BERT, 40, "");
    ACKS(ANNA, 0, 0, ACCEPT);
    FETCHES(BERT, 40, "15-29h1");
}
END_TEST

START_TEST(offsets_without_records_are_passed_over)
{
    run_count = 1;
    append_run(1000000, 0, 0);
    append_run(BATCH, BATCH_SIZE, 0);
    FETCHES(ANNA, 20, "0-9h1 1000010-1000019h1");
    PROGRESS_IS(save(), 0, "10-1000009x0");
    ck_assert_int_eq(stored.over_count, 1000000);
}
END_TEST

START_TEST(a_failing_record_comes_with_fewer_and_fewer_others)
{
    run_count = 2;
    const char *const deliveries[] = {"0-9h1", "0-9h2", "0-9h3", "0-4h4", "0-0h5"};
    for (size_t i = 0; i < COUNT_OF(deliveries); i++) {
        FETCHES(ANNA, i < 3 ? BATCH : 2 * BATCH, deliveries[i]);
        share_window_release(&window, &rules, ANNA, 0);
    }
    PROGRESS_IS(save(), 1, "1-4a4 5-9a3");
    FETCHES(ANNA, 20, "1-1h5");
}
END_TEST

START_TEST(a_record_from_a_state_with_a_higher_limit_gets_one_more_delivery)
{
    rules.delivery_limit = 2;
    stored = progress_from(0, "0-9a200");
    reload();
    FETCHES(ANNA, 20, "0-0h201");
    ACKS(ANNA, 0, 0, RELEASE);
    PROGRESS_IS(save(), 1, "1-9a200");
}
END_TEST

START_TEST(a_window_never_has_more_ranges_than_a_snapshot_holds)
{
    run_count = 0;
    append_run(2 * SHARE_RANGES_MAX, BATCH_SIZE, 0);
    rules.locks_max = INT32_MAX;
    FETCHES(ANNA, 1, "0-29999h1");
    FETCHES(BERT, 1, "");
}
END_TEST

/* ---- delays ---- */

START_TEST(s_due_records_pass_those_that_wait)
{
    rules.locks_max = 5;
    runs[0].due_ms = runs[1].due_ms = 500;
    FETCHES(ANNA, 1, "20-29h1");
    ACKS(ANNA, 20, 29, ACCEPT);
    ck_assert_int_eq(share_window_deadline(&window), 500);
    pass_ms(498);
    FETCHES(ANNA, 40, "30-39h1");
    pass_ms(1);
    FETCHES(BERT, 40, "0-19h1");
}
END_TEST

START_TEST(s_due_holds_at_the_next_leader_and_follows_the_settings)
{
    runs[0].due_ms = 500;
    FETCHES(ANNA, 40, "10-39h1");
    ACKS(ANNA, 10, 39, ACCEPT);
    PROGRESS_IS(save(), 0, "10-39y1");
    reload();
    FETCHES(ANNA, 40, "");
    runs[0].due_ms = 0;
    FETCHES(ANNA, 40, "");
    share_window_forget_delays(&window);
    FETCHES(ANNA, 40, "0-9h1");
}
END_TEST

/* ---- the end of a delivery ---- */

START_TEST(s_once_a_record_is_acknowledged_once)
{
    FETCHES(ANNA, 10, "0-9h1");
    ACKS(ANNA, 0, 1, ACCEPT);
    ACKS(ANNA, 5, 5, ACCEPT);
    REFUSED(ANNA, 0, 1, ACCEPT);
    REFUSED(ANNA, 1, 2, ACCEPT);
    REFUSED(ANNA, 5, 5, RELEASE);
    ck_assert_int_eq(acknowledge(ANNA, 9, INT64_MAX, SHARE_ACK_ACCEPT), KAFKA_INVALID_REQUEST);
    ck_assert_uint_eq(counters.accepted, 3);
}
END_TEST

START_TEST(s_lock_only_the_holder_ends_a_delivery)
{
    FETCHES(ANNA, 10, "0-9h1");
    FETCHES(BERT, 10, "10-19h1");
    REFUSED(BERT, 9, 10, ACCEPT);
    share_window_release(&window, &rules, BERT, 0);
    PROGRESS_IS(save(), 0, "10-19a1");
    ACKS(ANNA, 0, 9, ACCEPT);
    ck_assert(!share_window_is_in_use(&window));
}
END_TEST

START_TEST(s_lock_runs_out_unless_it_is_renewed)
{
    run_count = 1;
    FETCHES(ANNA, 10, "0-9h1");
    pass_ms(LOCK_MS - 1);
    FETCHES(BERT, 10, "");
    ACKS(ANNA, 3, 4, RENEW);
    ck_assert(!window.has_unsaved);
    pass_ms(1);
    REFUSED(ANNA, 0, 0, ACCEPT);
    FETCHES(BERT, 10, "0-2h2 5-9h2");
    ck_assert_int_eq(share_window_deadline(&window), now_ms + LOCK_MS - 1);
    rules.may_renew = false;
    REFUSED(ANNA, 3, 4, RENEW);
    ACKS(ANNA, 3, 4, ACCEPT);
    ck_assert_uint_eq(counters.expired, 8);
}
END_TEST

START_TEST(acknowledgements_count_together_or_not_at_all)
{
    const int8_t types[] = {SHARE_ACK_RELEASE, SHARE_ACK_ACCEPT, SHARE_ACK_ACCEPT, SHARE_ACK_REJECT, SHARE_ACK_GAP, SHARE_ACK_RENEW};
    const struct share_ack acks[] = {{0, 5, types, 6}, {9, 10, &types[1], 1}};
    FETCHES(ANNA, 10, "0-9h1");
    FETCHES(BERT, 10, "10-19h1");
    ck_assert_int_eq(acknowledge_all(ANNA, acks, 2), KAFKA_INVALID_RECORD_STATE);
    ck_assert(!window.has_unsaved);
    ck_assert_int_eq(acknowledge_all(ANNA, acks, 1), KAFKA_NONE);
    PROGRESS_IS(save(), 0, "0-0a1 1-2y1 3-4x1");
    ck_assert_int_eq(stored.over_count, 4);
}
END_TEST

START_TEST(acknowledgements_that_make_no_sense_are_unsound)
{
    const int8_t types[] = {SHARE_ACK_ACCEPT, SHARE_ACK_ACCEPT, SHARE_ACK_RENEW, 5, -1};
    const struct share_ack unsound[] = {{-1, 0, types, 1},    {3, 2, types, 1},     {0, 0, types, 0},        {0, 2, types, 2},
                                        {0, 0, &types[3], 1}, {0, 0, &types[4], 1}, {0, INT64_MAX, types, 2}};
    for (size_t i = 0; i < COUNT_OF(unsound); i++) ck_assert(!share_acks_are_sound(&unsound[i], 1, true));
    ck_assert(!share_acks_are_sound((struct share_ack[]){{0, 1, types, 1}, {1, 2, types, 1}}, 2, true));
    ck_assert(!share_acks_are_sound(&(struct share_ack){0, 2, types, 3}, 1, false));
    ck_assert(share_acks_are_sound(&(struct share_ack){0, 2, types, 3}, 1, true));
}
END_TEST

START_TEST(s_keep_the_start_waits_for_a_record_that_is_held)
{
    FETCHES(ANNA, 10, "0-9h1");
    ACKS(ANNA, 1, 9, ACCEPT);
    PROGRESS_IS(save(), 0, "1-9y1");
    reload();
    FETCHES(BERT, 1, "0-0h1");
    ACKS(BERT, 0, 0, ACCEPT);
    PROGRESS_IS(save(), 10, "");
}
END_TEST

START_TEST(s_count_each_delivery_up_to_the_limit_also_over_leaders)
{
    char expected[16];
    rules.delivery_limit = _i;
    run_count = 0;
    append_run(1, BATCH_SIZE, 0);
    for (int delivery = 1; delivery <= _i; delivery++) {
        (void)snprintf(expected, sizeof expected, "0-0h%d", delivery);
        FETCHES(ANNA, 1, expected);
        if (delivery % 2) ACKS(ANNA, 0, 0, RELEASE);
        pass_ms(LOCK_MS);
        (void)save();
        reload();
    }
    PROGRESS_IS(&stored, 1, "");
    ck_assert_uint_eq(counters.archived, 1);
}
END_TEST

START_TEST(members_keep_what_the_log_has_lost)
{
    FETCHES(ANNA, 10, "0-9h1");
    ACKS(ANNA, 0, 4, RELEASE);
    share_window_skip_to(&window, 25);
    PROGRESS_IS(save(), 5, "10-24x0");
    FETCHES(BERT, 1, "25-29h1");
    ACKS(ANNA, 5, 9, ACCEPT);
    PROGRESS_IS(save(), 25, "");
}
END_TEST

/* ---- dead letters and saves ---- */

START_TEST(s_letter_waits_for_its_save_and_outlasts_the_leader)
{
    rules.has_dead_letters = true;
    FETCHES(ANNA, 10, "0-9h1");
    ACKS(ANNA, 0, 1, REJECT);
    ACKS(ANNA, 2, 9, GAP);
    ck_assert_ptr_null(share_window_dead_letters(&window));
    PROGRESS_IS(save(), 0, "0-1d1 2-9x1");
    ck_assert(share_window_dead_letters(&window)->is_rejected);
    reload();
    share_window_skip_to(&window, 10);
    ck_assert(share_window_is_in_use(&window));
    ck_assert_int_eq(share_window_dead_letters(&window)->last, 1);
    FETCHES(BERT, 1, "10-19h1");
    share_window_archive(&window, 0, 0);
    ck_assert_int_eq(share_window_dead_letters(&window)->first, 1);
    share_window_archive(&window, 1, 1);
    PROGRESS_IS(save(), 10, "");
}
END_TEST

START_TEST(changes_during_a_save_share_the_next_one)
{
    FETCHES(ANNA, 10, "0-9h1");
    ck_assert_uint_eq(share_window_save_needed(&window), 0);
    ACKS(ANNA, 0, 0, ACCEPT);
    struct share_progress first = share_window_begin_save(&window);
    PROGRESS_IS(&first, 1, "");
    share_progress_deinit(&first);
    ck_assert_uint_eq(share_window_save_needed(&window), 1);
    ACKS(ANNA, 5, 5, RELEASE);
    FETCHES_EXACTLY(BERT, 1, "5-5h2");
    ACKS(BERT, 5, 5, ACCEPT);
    ck_assert_uint_eq(share_window_save_needed(&window), 2);
    window.saves_done = 1;
    PROGRESS_IS(save(), 1, "5-5y2");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_batch_is_handed_out_to_its_end_unless_the_fetch_is_exact),
        TEST(only_the_first_batch_may_exceed_the_bytes),
        TEST(an_answer_has_only_the_batches_of_its_records),
        TEST(the_oldest_open_record_limits_how_far_the_group_reads),
        TEST(offsets_without_records_are_passed_over),
        TEST(a_failing_record_comes_with_fewer_and_fewer_others),
        TEST(a_record_from_a_state_with_a_higher_limit_gets_one_more_delivery),
        TEST(a_window_never_has_more_ranges_than_a_snapshot_holds),
        TEST(s_due_records_pass_those_that_wait),
        TEST(s_due_holds_at_the_next_leader_and_follows_the_settings),
        TEST(s_once_a_record_is_acknowledged_once),
        TEST(s_lock_only_the_holder_ends_a_delivery),
        TEST(s_lock_runs_out_unless_it_is_renewed),
        TEST(acknowledgements_count_together_or_not_at_all),
        TEST(acknowledgements_that_make_no_sense_are_unsound),
        TEST(s_keep_the_start_waits_for_a_record_that_is_held),
        TEST_LOOP(s_count_each_delivery_up_to_the_limit_also_over_leaders, 2, 11),
        TEST(members_keep_what_the_log_has_lost),
        TEST(s_letter_waits_for_its_save_and_outlasts_the_leader),
        TEST(changes_during_a_save_share_the_next_one),
    };
    return check_main("share_window", tests, COUNT_OF(tests), setup, teardown);
}
