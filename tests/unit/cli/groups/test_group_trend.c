/* Whether a lag grows, and when it will be gone (broker/cli/groups/group_trend.h). */
#include "broker/cli/groups/group_trend.h"
#include "tests/support/suite.h"

#define SAMPLE_MS 250

/* A partition whose consumer commits every five seconds, first after one second, and stops reading at `stop_ms`. */
static struct partition_pace watch_partition(int64_t lag, int64_t read_rate, int64_t write_rate, int64_t window_ms, int64_t stop_ms)
{
    struct partition_pace pace = {0};
    for (int64_t ms = 0; ms <= window_ms; ms += SAMPLE_MS) {
        int64_t commits = ((ms < stop_ms ? ms : stop_ms) + 4000) / 5000;
        partition_pace_add(&pace, ms * 1000, commits * 5 * read_rate, lag + write_rate * ms / 1000);
    }
    return pace;
}

START_TEST(commits_in_steps_give_the_true_speed)
{
    struct partition_pace pace = watch_partition(10000, 120, 100, 6000, INT32_MAX);
    struct lag_trend trend = lag_trend_of(&pace, 1);
    ck_assert_int_eq(trend.direction, LAG_SHRINKS);
    ck_assert_int_eq((int64_t)trend.read_rate, 120);
    ck_assert_int_eq(trend.gone_in_ms, (10000 + 600 - 1200) * 1000 / 20);
    /* Two commits in six seconds must not pass for catching up. */
    pace = watch_partition(10000, 100, 100, 6000, INT32_MAX);
    ck_assert_int_eq(lag_trend_of(&pace, 1).direction, LAG_STEADY);
    pace = watch_partition(10000, 80, 100, 6000, INT32_MAX);
    ck_assert_int_eq(lag_trend_of(&pace, 1).direction, LAG_GROWS);
    ck_assert_int_eq(lag_trend_of(&pace, 1).gone_in_ms, -1);
}
END_TEST

START_TEST(a_consumer_that_has_stopped_loses_its_speed)
{
    struct partition_pace pace = watch_partition(10000, 120, 100, 60000, 6000);
    ck_assert_int_eq(lag_trend_of(&pace, 1).direction, LAG_GROWS);
}
END_TEST

START_TEST(the_slowest_partition_decides)
{
    struct partition_pace paces[] = {watch_partition(101000, 1000, 0, 6000, INT32_MAX), watch_partition(2100, 10, 0, 6000, INT32_MAX),
                                     watch_partition(5, 0, 0, 6000, INT32_MAX)};
    ck_assert_int_eq(lag_trend_of(paces, 2).gone_in_ms, 200000);
    struct lag_trend trend = lag_trend_of(paces, 3);
    ck_assert(trend.direction == LAG_SHRINKS && trend.gone_in_ms == -1 && trend.stalled == 1);
    ck_assert_int_eq(lag_trend_of(paces + 2, 1).direction, LAG_STALLED);
}
END_TEST

START_TEST(one_sample_is_no_trend)
{
    struct partition_pace pace = watch_partition(100, 1, 1, 0, INT32_MAX);
    ck_assert(lag_trend_of(&pace, 1).direction == LAG_NOT_MEASURED && lag_trend_of(&pace, 1).gone_in_ms == -1);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(commits_in_steps_give_the_true_speed),
        TEST(a_consumer_that_has_stopped_loses_its_speed),
        TEST(the_slowest_partition_decides),
        TEST(one_sample_is_no_trend),
    };
    return check_main("group_trend", tests, COUNT_OF(tests), NULL, NULL);
}
