/* Who is cut off: evidence in logical time. Whole clusters are in test_controller_sessions.c. */
#include "controller/control/reach.h"
#include "tests/support/suite.h"

#define SECOND 1000000
#define SELF   0

static struct reach reach;

static void setup(void) { reach_init(&reach); }
static void teardown(void) { reach_deinit(&reach); }

static void all_watch(int32_t count, int64_t now_us)
{
    for (int32_t id = 1; id < count; id++) reach_on_word(&reach, id, true, now_us);
}

static int32_t next_probe(uint64_t *serial, int64_t now_us) { return reach_next_probe(&reach, serial, now_us); }

static int32_t next_question(int32_t witness, int64_t now_us)
{
    uint32_t at = 0;
    return reach_next_question(&reach, witness, &at, now_us);
}

static int32_t cut_off(uint32_t alive, int64_t now_us)
{
    uint32_t witnesses = 0;
    return reach_next_cut_off(&reach, alive, &witnesses, now_us);
}

/* All but node 1 go on speaking; the own probe of it gets no answer. */
static int64_t miss_node_1(int32_t count)
{
    int64_t now_us = REACH_SILENCE_US;
    uint64_t serial = 0;
    all_watch(count, 0);
    for (int32_t id = 2; id < count; id++) reach_on_word(&reach, id, true, now_us - 1);
    ck_assert_int_eq(reach_deadline_us(&reach), now_us);
    ck_assert_int_eq(next_probe(&serial, now_us - 1), -1);
    ck_assert_int_eq(next_probe(&serial, now_us), 1);
    ck_assert_msg(next_probe(&serial, now_us) == -1, "one probe at a time");
    reach_on_probed(&reach, SELF, 1, serial, true, now_us, now_us + 1);
    return now_us + 1;
}

START_TEST(a_majority_of_those_who_live_must_agree)
{
    int64_t now_us = miss_node_1(5);
    ck_assert_int_eq(next_question(2, now_us), 1);
    ck_assert_msg(next_question(1, now_us) == -1, "it is not asked about itself");
    reach_on_report(&reach, 2, 1, true, now_us, now_us);
    ck_assert_msg(next_question(2, now_us) == -1, "it has answered");
    ck_assert_int_eq(cut_off(5, now_us), -1);
    ck_assert_msg(cut_off(4, now_us) == -1, "two of four are no majority");
    reach_on_report(&reach, 2, 1, true, now_us, now_us);
    ck_assert_msg(cut_off(5, now_us) == -1, "a witness counts once");
    reach_on_report(&reach, 3, 1, true, now_us, now_us);
    ck_assert_int_eq(cut_off(5, now_us), 1);
    ck_assert_msg(cut_off(5, now_us) == -1, "it is told once");
    ck_assert(reach_is_cut_off(&reach, 1) && reach_has_cut_off(&reach));
    ck_assert(reach_on_word(&reach, 1, false, now_us));
    ck_assert(!reach_on_word(&reach, 1, false, now_us));
    ck_assert_msg(reach_is_cut_off(&reach, 1) && reach_is_returning(&reach, 1), "until it knows what was moved");
    reach_on_returned(&reach, 1);
    ck_assert(!reach_is_cut_off(&reach, 1) && !reach_has_cut_off(&reach));
}
END_TEST

START_TEST(of_two_nobody_is_cut_off)
{
    int64_t now_us = miss_node_1(2);
    reach_on_report(&reach, 1, 1, true, now_us, now_us); /* nonsense: about itself */
    ck_assert_int_eq(cut_off(2, now_us), -1);
}
END_TEST

START_TEST(whoever_spoke_since_the_probe_began_is_not_silent)
{
    int64_t now_us = miss_node_1(3);
    reach_on_word(&reach, 1, false, now_us);
    reach_on_report(&reach, 2, 1, true, now_us - 1, now_us + 1);
    ck_assert_int_eq(cut_off(3, now_us + 1), -1);
}
END_TEST

START_TEST(old_evidence_does_not_count)
{
    int64_t now_us = miss_node_1(3);
    now_us += REACH_EVIDENCE_US;
    reach_on_report(&reach, 2, 1, true, now_us, now_us);
    ck_assert_int_eq(cut_off(3, now_us), -1);
}
END_TEST

START_TEST(a_kernel_that_answers_is_asked_less_and_less_often)
{
    uint64_t serial = 0;
    int64_t now_us = REACH_SILENCE_US;
    int count = 0;
    all_watch(2, 0);
    for (; now_us < 5 * SECOND; now_us += 10000) {
        if (next_probe(&serial, now_us) != 1) continue;
        count++;
        reach_on_probed(&reach, SELF, 1, serial, false, now_us, now_us);
    }
    ck_assert_int_ge(count, 3);
    ck_assert_int_le(count, 6);
}
END_TEST

START_TEST(one_answer_to_anybody_ends_the_question)
{
    int64_t now_us = miss_node_1(5);
    reach_on_report(&reach, 2, 1, false, now_us, now_us);
    ck_assert_int_eq(next_question(3, now_us), -1);
}
END_TEST

/* Versions before the watch: heartbeats alone. */
START_TEST(whoever_never_kept_a_watch_is_not_missed)
{
    uint64_t serial = 0;
    reach_on_word(&reach, 1, false, 0);
    ck_assert_int_eq(reach_deadline_us(&reach), INT64_MAX);
    ck_assert_int_eq(next_probe(&serial, 8 * SECOND), -1);
}
END_TEST

/* The last controller was cut off: those who found out tell the next one. */
START_TEST(a_new_controller_takes_the_evidence_that_elected_it)
{
    reach_on_report(&reach, SELF, 1, true, SECOND, SECOND + 1);
    ck_assert_int_eq(cut_off(3, SECOND + 1), -1);
    reach_on_report(&reach, 2, 1, true, SECOND, SECOND + 1);
    ck_assert_int_eq(cut_off(3, SECOND + 1), 1);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_majority_of_those_who_live_must_agree),
        TEST(of_two_nobody_is_cut_off),
        TEST(whoever_spoke_since_the_probe_began_is_not_silent),
        TEST(old_evidence_does_not_count),
        TEST(a_kernel_that_answers_is_asked_less_and_less_often),
        TEST(one_answer_to_anybody_ends_the_question),
        TEST(whoever_never_kept_a_watch_is_not_missed),
        TEST(a_new_controller_takes_the_evidence_that_elected_it),
    };
    return check_main("reach", tests, COUNT_OF(tests), setup, teardown);
}
