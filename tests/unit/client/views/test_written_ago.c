/* What a broker's history of end offsets tells about the time of a record (broker/client/views/group_lag.h). */
#include "broker/client/views/group_lag.h"
#include "tests/support/suite.h"

#define MINUTE_MS ((int64_t)HISTORY_MINUTE_MS)
#define NOW_MS    (1000 * MINUTE_MS + 5000)

/* The broker lost the partition from minute 993 to 996. The last point is the present. */
static struct written_ago ask_written_ago(int64_t offset)
{
    struct api_versions_response_points points[] = {{980, 10}, {990, 20}, {993, HISTORY_UNKNOWN}, {996, 30}, {1001, 40}};
    struct api_versions_response_skiff_history ends = {.points = points, .points_count = (int32_t)COUNT_OF(points)};
    return history_written_ago(&ends, offset, NOW_MS);
}

START_TEST(two_samples_enclose_a_record)
{
    ck_assert_int_eq(ask_written_ago(10).least_ms, (10 * MINUTE_MS) + 5000);
    ck_assert_int_eq(ask_written_ago(19).most_ms, (11 * MINUTE_MS) + 5000);
    ck_assert_int_eq(ask_written_ago(30).least_ms, 0);
    ck_assert_int_eq(ask_written_ago(30).most_ms, 5000);
}
END_TEST

START_TEST(a_gap_tells_nothing)
{
    ck_assert_int_eq(ask_written_ago(25).least_ms, (4 * MINUTE_MS) + 5000);
    ck_assert_int_eq(ask_written_ago(25).most_ms, (8 * MINUTE_MS) + 5000);
    ck_assert_int_eq(ask_written_ago(9).most_ms, INT64_MAX);
    ck_assert_int_eq(history_written_ago(NULL, 0, NOW_MS).least_ms, 0);
    ck_assert_int_eq(history_written_ago(NULL, 0, NOW_MS).most_ms, INT64_MAX);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(two_samples_enclose_a_record), TEST(a_gap_tells_nothing)};
    return check_main("written_ago", tests, COUNT_OF(tests), NULL, NULL);
}
