/* The last hour of a shard (broker/history/history.h), on an env that has nothing but clocks and timers. */
#include "broker/history/history.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define FIRST_MINUTE 1000

static struct history_fixture {
    struct env env;
    struct history *history;
    struct arena arena;
    int records, end_offset; /* a negative offset: the partition is led elsewhere */
    int partitions, measured_count;
} f;

static int64_t fixture_wall_ms(struct env *env) { return (int64_t)FIRST_MINUTE * HISTORY_MINUTE_MS + env->now_us / 1000; }
static uint64_t fixture_random(struct env *env) { return (uint64_t)env->now_us; }
static void ignore_deadline(struct env *, int64_t) {}

static void measure_fixture(void *, struct metrics *page)
{
    f.measured_count++;
    metrics_put_one(page, METRIC_TOPIC_MESSAGES_IN, "orders", f.records);
    metrics_put_one(page, METRIC_TOPIC_MESSAGES_IN, "other", 7);
    for (int i = 0; f.end_offset >= 0 && i < f.partitions; i++) {
        char partition[16];
        (void)snprintf(partition, sizeof partition, "%d", i);
        metrics_put_labelled(page, METRIC_HIGH_WATERMARK, (struct slice[]){SLICE_LITERAL("orders"), slice_str(partition)}, f.end_offset);
    }
}

static void open_history_fixture(void)
{
    static const struct env_ops ops = {.wall_ms = fixture_wall_ms, .random64 = fixture_random, .deadline_changed = ignore_deadline};
    static const struct logger logger;
    f = (struct history_fixture){.end_offset = -1, .partitions = 1};
    env_init(&f.env, &ops, &logger, 0);
    arena_init(&f.arena, SIZE_MAX);
    f.history = history_create(&f.env, measure_fixture, NULL);
}

static void close_history_fixture(void)
{
    history_destroy(f.history);
    arena_deinit(&f.arena);
    env_deinit(&f.env);
}

static void pass_seconds(int count)
{
    for (int i = 0; i < count; i++) {
        f.env.now_us += 1000000;
        env_run_timers(&f.env);
    }
}

static struct api_versions_response describe_orders(void)
{
    struct api_versions_response response = {0};
    history_describe(f.history, HISTORY_OF_TOPIC, SLICE_LITERAL("orders"), &f.arena, &response);
    return response;
}

/* "MINUTE=VALUE ..." of the only series, with minutes since the start. */
static const char *points_of_orders(void)
{
    struct api_versions_response response = describe_orders();
    const char *text = "";
    ck_assert_int_eq(response.skiff_history_count, 1);
    for (int32_t i = 0; i < response.skiff_history->points_count; i++) {
        int32_t minute = response.skiff_history->points[i].minute;
        text = ARENA_TEXT(&f.arena, "%s%d=%lld ", text, minute ? minute - FIRST_MINUTE : 0,
                          (long long)response.skiff_history->points[i].value);
    }
    return text;
}

START_TEST(only_changes_are_kept_and_the_present_is_replaced)
{
    f.records = 5;
    pass_seconds(190);
    f.records = 8;
    ck_assert_str_eq(points_of_orders(), "0=0 1=5 4=8 ");
    f.records = 9;
    pass_seconds(60);
    ck_assert_str_eq(points_of_orders(), "0=0 1=5 4=9 ");
}
END_TEST

START_TEST(an_hour_is_kept_with_the_value_before_it)
{
    for (f.records = 1; f.records < 200; f.records++) pass_seconds(60);
    struct api_versions_response response = describe_orders();
    ck_assert_int_eq(response.skiff_history->points_count, HISTORY_MINUTES + 2);
    pass_seconds(62 * 60);
    ck_assert_str_eq(points_of_orders(), "200=200 ");
}
END_TEST

START_TEST(a_partition_that_leaves_is_unknown_and_then_forgotten)
{
    f.end_offset = 3;
    pass_seconds(60);
    f.end_offset = -1;
    pass_seconds(60);
    ck_assert_str_eq(points_of_orders(), "1=3 2=-1 ");
    pass_seconds(61 * 60);
    ck_assert_int_eq(describe_orders().skiff_history_count, 0);
}
END_TEST

START_TEST(its_memory_is_bounded_and_it_says_so)
{
    size_t points = 0;
    f.partitions = HISTORY_SERIES_MAX;
    for (f.end_offset = 0; f.end_offset < 30; f.end_offset++) pass_seconds(60);
    pass_seconds(1);
    struct api_versions_response response = describe_orders();
    for (int32_t i = 0; i < response.skiff_history_count; i++) points += (size_t)response.skiff_history[i].points_count;
    ck_assert(response.skiff_history_is_partial);
    ck_assert_uint_le(points * 2 * sizeof(int64_t), HISTORY_BYTES_MAX);
    ck_assert_int_eq(response.skiff_history->points[response.skiff_history->points_count - 1].value, 30);
}
END_TEST

START_TEST(frequent_reads_share_one_sample)
{
    f.records = 5;
    for (int i = 0; i < 5; i++) (void)describe_orders();
    ck_assert_int_eq(f.measured_count, 1);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(only_changes_are_kept_and_the_present_is_replaced),
        TEST(an_hour_is_kept_with_the_value_before_it),
        TEST(a_partition_that_leaves_is_unknown_and_then_forgotten),
        TEST(its_memory_is_bounded_and_it_says_so),
        TEST(frequent_reads_share_one_sample),
    };
    return check_main("history", tests, COUNT_OF(tests), open_history_fixture, close_history_fixture);
}
