/* When an age may be believed: clocks that are wrong at the start, jump, or run apart. */
#include "common/clock_trust.h"
#include "tests/support/suite.h"

#define SECOND_US INT64_C(1000000)
#define HOUR_US   (3600 * SECOND_US)
#define HOUR_MS   INT64_C(3600000)
#define DAY_MS    (24 * HOUR_MS)
#define NOW_MS    INT64_C(1790000000000)
#define BEGIN_US  (5 * SECOND_US)

/* Looks every five minutes until `us` have passed. */
static void pass(struct clock_trust *trust, int64_t *wall_ms, int64_t *now_us, int64_t us)
{
    for (int64_t until = *now_us + us; *now_us < until;) {
        *now_us += 300 * SECOND_US;
        *wall_ms += 300000;
        clock_trust_look(trust, *wall_ms, *now_us);
    }
}

START_TEST(a_loaded_age_counts_after_an_hour_of_agreement)
{
    struct clock_trust trust;
    int64_t wall_ms = NOW_MS, now_us = BEGIN_US;
    clock_trust_init(&trust, wall_ms, now_us);
    clock_trust_look(&trust, wall_ms, now_us);
    ck_assert_int_eq(clock_trust_age_ms(&trust, NOW_MS - 30 * DAY_MS, BEGIN_US), 0);
    pass(&trust, &wall_ms, &now_us, HOUR_US - 300 * SECOND_US);
    ck_assert(!clock_trust_is_settled(&trust));
    ck_assert_int_eq(clock_trust_age_ms(&trust, NOW_MS - 30 * DAY_MS, BEGIN_US), HOUR_MS - 300000);
    pass(&trust, &wall_ms, &now_us, 300 * SECOND_US);
    ck_assert(clock_trust_is_settled(&trust));
    ck_assert_int_eq(clock_trust_age_ms(&trust, NOW_MS - 30 * DAY_MS, BEGIN_US), 30 * DAY_MS + HOUR_MS);
}
END_TEST

START_TEST(a_step_either_way_begins_the_hour_anew)
{
    static const int64_t steps_ms[] = {30 * DAY_MS, -30 * DAY_MS, HOUR_MS, -HOUR_MS, 60000, -60000};
    for (size_t i = 0; i < sizeof steps_ms / sizeof steps_ms[0]; i++) {
        struct clock_trust trust;
        int64_t wall_ms = NOW_MS, now_us = BEGIN_US;
        clock_trust_init(&trust, wall_ms, now_us);
        pass(&trust, &wall_ms, &now_us, 10 * HOUR_US);
        wall_ms += steps_ms[i];
        clock_trust_look(&trust, wall_ms, now_us); /* also within one turn of the loop */
        ck_assert(!clock_trust_is_settled(&trust));
        ck_assert_int_le(clock_trust_age_ms(&trust, NOW_MS, BEGIN_US), 10 * HOUR_MS);
        pass(&trust, &wall_ms, &now_us, HOUR_US - 300 * SECOND_US);
        ck_assert(!clock_trust_is_settled(&trust));
        pass(&trust, &wall_ms, &now_us, 300 * SECOND_US);
        ck_assert(clock_trust_is_settled(&trust));
    }
}
END_TEST

START_TEST(clocks_that_run_apart_a_little_agree)
{
    struct clock_trust trust;
    int64_t wall_ms = NOW_MS, now_us = BEGIN_US;
    clock_trust_init(&trust, wall_ms, now_us);
    for (int i = 0; i < 100; i++) {
        now_us += 600 * SECOND_US;
        wall_ms += 600000 + 300; /* 500 parts in a million, as a time server slews */
        clock_trust_look(&trust, wall_ms, now_us);
    }
    ck_assert(clock_trust_is_settled(&trust));
}
END_TEST

START_TEST(a_long_turn_of_the_loop_is_no_step)
{
    struct clock_trust trust;
    int64_t wall_ms = NOW_MS, now_us = BEGIN_US;
    clock_trust_init(&trust, wall_ms, now_us);
    pass(&trust, &wall_ms, &now_us, HOUR_US);
    for (int i = 0; i < 90; i++) clock_trust_look(&trust, wall_ms + 100 * i, now_us); /* nine seconds in one turn */
    pass(&trust, &wall_ms, &now_us, 300 * SECOND_US);
    ck_assert(clock_trust_is_settled(&trust));
}
END_TEST

START_TEST(two_looks_a_day_apart_settle_the_clock)
{
    struct clock_trust trust;
    clock_trust_init(&trust, NOW_MS, BEGIN_US);
    clock_trust_look(&trust, NOW_MS + DAY_MS, BEGIN_US + 24 * HOUR_US);
    ck_assert(clock_trust_is_settled(&trust));
    ck_assert_int_eq(clock_trust_age_ms(&trust, NOW_MS, BEGIN_US), DAY_MS);
}
END_TEST

START_TEST(a_time_of_1970_is_old_at_once)
{
    struct clock_trust trust;
    clock_trust_init(&trust, NOW_MS, BEGIN_US);
    ck_assert_int_gt(clock_trust_age_ms(&trust, 1000, BEGIN_US), 49 * 365 * DAY_MS);
    ck_assert_int_gt(clock_trust_age_ms(&trust, INT64_MIN, BEGIN_US), 49 * 365 * DAY_MS);
}
END_TEST

START_TEST(a_time_in_the_future_is_not_old)
{
    struct clock_trust trust;
    int64_t wall_ms = NOW_MS, now_us = BEGIN_US;
    clock_trust_init(&trust, wall_ms, now_us);
    pass(&trust, &wall_ms, &now_us, HOUR_US / 2);
    ck_assert_int_lt(clock_trust_age_ms(&trust, NOW_MS + DAY_MS, BEGIN_US), 0);
    ck_assert_int_lt(clock_trust_age_ms(&trust, INT64_MAX, BEGIN_US), 0);
    pass(&trust, &wall_ms, &now_us, HOUR_US);
    ck_assert_int_lt(clock_trust_age_ms(&trust, NOW_MS + DAY_MS, BEGIN_US), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_loaded_age_counts_after_an_hour_of_agreement),
        TEST(a_step_either_way_begins_the_hour_anew),
        TEST(clocks_that_run_apart_a_little_agree),
        TEST(a_long_turn_of_the_loop_is_no_step),
        TEST(two_looks_a_day_apart_settle_the_clock),
        TEST(a_time_of_1970_is_old_at_once),
        TEST(a_time_in_the_future_is_not_old),
    };
    return check_main("clock_trust", tests, COUNT_OF(tests), NULL, NULL);
}
