/* What a heartbeat's answer allows, in logical time. The whole of it, with cut networks and clocks that drift, is for `sim groups`. */
#include "broker/cluster/lease.h"
#include "tests/support/suite.h"

#define SECOND  ((int64_t)1000000)
#define TIMEOUT (8 * SECOND)
#define LASTS   LEASE_SHARE(TIMEOUT)

static struct lease lease;

static void setup(void) { lease_init(&lease); }

/* Both clocks run alike; the wall clock began earlier. */
#define WALL_MS 1700000000000
static struct lease_time at(int64_t now_us) { return (struct lease_time){now_us, WALL_MS + now_us / 1000}; }

static struct lease_promise promise(int64_t confirmed_ago_us, int64_t index)
{
    return (struct lease_promise){
        .session_timeout_us = TIMEOUT, .confirmed_ago_us = confirmed_ago_us, .index = index, .others_applied = index};
}

static void hear(int64_t sent_us, int64_t confirmed_ago_us, int64_t index, int64_t applied_index)
{
    struct lease_promise said = promise(confirmed_ago_us, index);
    lease_on_promise(&lease, &said, at(sent_us), applied_index);
}

static bool holds(int64_t now_us) { return lease_holds(&lease, at(now_us)); }

START_TEST(a_lease_counts_from_when_the_question_left)
{
    ck_assert(!holds(0));
    hear(10 * SECOND, 0, 5, 5);
    ck_assert(holds(10 * SECOND + LASTS - 1));
    ck_assert(!holds(10 * SECOND + LASTS));
    ck_assert_int_lt(LASTS, TIMEOUT);
    hear(11 * SECOND, 0, 5, 5);
    ck_assert(holds(11 * SECOND + LASTS - 1));
    hear(9 * SECOND, 0, 5, 5); /* nothing is taken back */
    ck_assert(holds(11 * SECOND + LASTS - 1));
}
END_TEST

START_TEST(a_controller_that_was_confirmed_long_ago_promises_less)
{
    hear(10 * SECOND, SECOND, 5, 5);
    ck_assert(holds(9 * SECOND + LASTS - 1));
    ck_assert(!holds(9 * SECOND + LASTS));
    setup();
    hear(10 * SECOND, LASTS, 5, 5);
    ck_assert(!holds(10 * SECOND));
    hear(10 * SECOND, -1, 5, 5); /* nonsense */
    ck_assert(!holds(10 * SECOND));
    struct lease_promise none = {.index = 5};
    lease_on_promise(&lease, &none, at(10 * SECOND), 5);
    ck_assert(!holds(10 * SECOND));
}
END_TEST

START_TEST(a_promise_counts_when_the_metadata_of_then_is_applied)
{
    hear(10 * SECOND, 0, 7, 5);
    ck_assert(!holds(10 * SECOND));
    lease_on_applied(&lease, 6);
    ck_assert(!holds(10 * SECOND));
    hear(11 * SECOND, 0, 9, 6); /* does not replace the one that waits */
    lease_on_applied(&lease, 7);
    ck_assert(holds(10 * SECOND + LASTS - 1));
    ck_assert(!holds(10 * SECOND + LASTS));
    hear(12 * SECOND, 0, 9, 9);
    ck_assert(holds(12 * SECOND + LASTS - 1));
}
END_TEST

START_TEST(a_lease_that_is_given_up_is_over)
{
    hear(10 * SECOND, 0, 5, 5);
    hear(10 * SECOND, 0, 9, 5); /* waits */
    lease_drop(&lease);
    ck_assert(!holds(10 * SECOND));
    lease_on_applied(&lease, 9);
    ck_assert(!holds(10 * SECOND));
}
END_TEST

/* A machine slept: the monotonic clock stood still. */
START_TEST(a_lease_ends_by_the_wall_clock_when_the_other_missed_time)
{
    hear(10 * SECOND, 0, 5, 5);
    struct lease_time later = at(11 * SECOND);
    later.wall_ms += LASTS / 1000 - 1001;
    ck_assert(lease_holds(&lease, later));
    later.wall_ms++;
    ck_assert(!lease_holds(&lease, later));
    struct lease_time back = at(10 * SECOND + LASTS - 1);
    back.wall_ms -= 3600000;
    ck_assert_msg(lease_holds(&lease, back), "a clock that is put back extends nothing");
    back.now_us++;
    ck_assert(!lease_holds(&lease, back));
}
END_TEST

START_TEST(an_office_begins_when_all_know_or_a_session_later)
{
    const struct handover from_nobody = {0}, handover = {.index = 7, .seen_us = 10 * SECOND};
    ck_assert(lease_is_handed_over(&lease, &from_nobody, 0));
    ck_assert(!lease_is_handed_over(&lease, &handover, INT64_MAX)); /* nobody has told how long a session is */
    hear(10 * SECOND, 0, 6, 6);
    ck_assert(!lease_is_handed_over(&lease, &handover, 10 * SECOND + TIMEOUT - 1));
    ck_assert(lease_is_handed_over(&lease, &handover, 10 * SECOND + TIMEOUT));
    hear(11 * SECOND, 0, 7, 7);
    ck_assert(lease_is_handed_over(&lease, &handover, 11 * SECOND));
}
END_TEST

START_TEST(a_handover_from_an_unregistered_broker_takes_a_whole_session)
{
    const struct handover handover = {
        .index = 7, .seen_us = 11 * SECOND, .is_from_unregistered = true, .unregistered_seen_us = 10 * SECOND};
    hear(11 * SECOND, 0, 7, 7);
    ck_assert(!lease_is_handed_over(&lease, &handover, 10 * SECOND + TIMEOUT - 1));
    ck_assert(lease_is_handed_over(&lease, &handover, 10 * SECOND + TIMEOUT));
}
END_TEST

START_TEST(what_others_have_applied_counts_when_this_broker_has_applied_it)
{
    const struct handover handover = {.index = 7, .seen_us = 10 * SECOND};
    hear(11 * SECOND, 0, 8, 7);
    ck_assert(!lease_is_handed_over(&lease, &handover, 11 * SECOND));
    lease_on_applied(&lease, 8);
    ck_assert(lease_is_handed_over(&lease, &handover, 11 * SECOND));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_lease_counts_from_when_the_question_left),
        TEST(a_controller_that_was_confirmed_long_ago_promises_less),
        TEST(a_promise_counts_when_the_metadata_of_then_is_applied),
        TEST(a_lease_that_is_given_up_is_over),
        TEST(a_lease_ends_by_the_wall_clock_when_the_other_missed_time),
        TEST(an_office_begins_when_all_know_or_a_session_later),
        TEST(a_handover_from_an_unregistered_broker_takes_a_whole_session),
        TEST(what_others_have_applied_counts_when_this_broker_has_applied_it),
    };
    return check_main("lease", tests, COUNT_OF(tests), setup, NULL);
}
