/* The forecast of a full disk, for courses of the room over days. */
#include "broker/storage/disks/fill_forecast_internal.h"
#include "common/checked.h"
#include "tests/support/suite.h"

#define MINUTE  INT64_C(60)
#define HOUR    (60 * MINUTE)
#define HORIZON (6 * HOUR)
#define MB      INT64_C(1000000)
#define LOOK    10 /* seconds between two looks */

static int64_t foretell(struct fill_forecast *forecast, int64_t second, int64_t room)
{
    (void)fill_forecast_note(forecast, HORIZON * 1000, second * 1000000, room);
    return fill_forecast_seconds(forecast);
}

START_TEST(a_steady_rate_gives_the_time_after_forty_minutes)
{
    struct fill_forecast forecast = {0};
    for (int64_t t = 0, end = 50 * HOUR; t < end; t += LOOK) {
        int64_t expected = t < 40 * MINUTE ? FILL_SECONDS_MAX : end - t;
        ck_assert_int_le(llabs(foretell(&forecast, t, (end - t) * MB) - expected), 1);
    }
}
END_TEST

static const int64_t PERIODS[] = {5 * MINUTE, 7 * MINUTE, 25 * MINUTE, HOUR, 130 * MINUTE, 8 * HOUR};

/* Each flank would reach the end ten minutes after its tip. Long teeth are known as such from the third one on. */
START_TEST(the_teeth_of_retention_raise_no_warning)
{
    struct fill_forecast forecast = {0};
    int64_t period = PERIODS[_i], known_from = period < 30 * MINUTE ? 0 : 2 * period + 15 * MINUTE;
    for (int64_t t = 0; t < 48 * HOUR; t += LOOK) {
        int64_t seconds = foretell(&forecast, t, (10 * MINUTE + period - t % period) * MB);
        if (t >= known_from) ck_assert_msg(seconds >= HORIZON, "%lld s at minute %lld", (long long)seconds, (long long)(t / MINUTE));
    }
}
END_TEST

/* Retention deletes nine tenths of what is written. */
START_TEST(growth_under_the_teeth_is_told_hours_before)
{
    struct fill_forecast forecast = {0};
    int64_t period = PERIODS[_i], end = 40 * HOUR;
    for (int64_t t = 0; t < end; t += LOOK) {
        int64_t seconds = foretell(&forecast, t, (end - t + 9 * (period - t % period)) * MB);
        if (t > end - 2 * HOUR) ck_assert_int_lt(seconds, HORIZON);
        if (period < HOUR && t > end - 5 * HOUR) ck_assert_int_lt(seconds, HORIZON);
        if (period < HOUR && t < end - 9 * HOUR) ck_assert_int_ge(seconds, HORIZON);
    }
}
END_TEST

/* On top of slow growth, nine minutes take most of the room. */
START_TEST(a_burst_raises_no_warning)
{
    struct fill_forecast forecast = {0};
    for (int64_t t = 0, begin = 12 * HOUR + _i * MINUTE; t < 24 * HOUR; t += LOOK) {
        int64_t burst = min_i64(max_i64(t - begin, 0), 9 * MINUTE) * 1000;
        ck_assert_int_ge(foretell(&forecast, t, (200 * HOUR - t - burst) * MB), 25 * HOUR);
    }
}
END_TEST

START_TEST(new_room_counts_at_once_and_the_next_filling_is_told_again)
{
    struct fill_forecast forecast = {0};
    for (int64_t t = 0; t < 24 * HOUR; t += LOOK) {
        int64_t left = 13 * HOUR - t % (12 * HOUR), seconds = foretell(&forecast, t, left * MB);
        if (left != HORIZON) ck_assert_int_eq(seconds < HORIZON, left < HORIZON);
    }
}
END_TEST

START_TEST(a_long_pause_makes_it_begin_anew)
{
    struct fill_forecast forecast = {0};
    for (int64_t t = 0; t < HOUR; t += LOOK) (void)foretell(&forecast, t, (2 * HOUR - t) * MB);
    ck_assert_int_lt(fill_forecast_seconds(&forecast), HORIZON);
    ck_assert_int_eq(foretell(&forecast, 100000 * HOUR, MB), FILL_SECONDS_MAX);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_steady_rate_gives_the_time_after_forty_minutes),           TEST_LOOP(the_teeth_of_retention_raise_no_warning, 0, 6),
        TEST_LOOP(growth_under_the_teeth_is_told_hours_before, 0, 5),     TEST_LOOP(a_burst_raises_no_warning, 0, 5),
        TEST(new_room_counts_at_once_and_the_next_filling_is_told_again), TEST(a_long_pause_makes_it_begin_anew),
    };
    return check_main("fill forecast", tests, COUNT_OF(tests), NULL, NULL);
}
