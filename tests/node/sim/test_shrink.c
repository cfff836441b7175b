/* The shrinker, on made-up seeds with 12 features and 30 faults of each of two kinds. */
#include "tests/sim/kernel/shrink.h"
#include "tests/support/suite.h"

#include <stdio.h>

/* It needs feature7, kill 3 and wipe 20. Without kill 3, another invariant breaks. */
static const struct seed_run *run_made_up_seed(void *is_racy, const struct seed_input *input)
{
    static struct seed_run run;
    bool has_feature = false, has_kill = false, has_wipe = false, has_first_kill = false;
    memset(&run, 0, sizeof run);
    run.input = *input;
    for (int i = 0; i < 30; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "feature%d", i);
        has_feature |= i < 12 && seed_allows(&run, name, NULL) && i == 7;
        const bool kills = seed_allows(&run, "kill", NULL);
        has_first_kill |= kills && i == 0;
        has_kill |= kills && i == 3;
        has_wipe |= seed_allows(&run, "wipe", NULL) && i == 20;
    }
    const bool wins_race = !*(bool *)is_racy || has_first_kill || input->timing == 2;
    if (has_feature && has_wipe && wins_race) verdict_fail(&run.verdict, has_kill ? "Q-LOST" : "N-STUCK", "made up");
    return &run;
}

static void expect_shrunk(bool is_racy, uint64_t timing)
{
    static struct seed_run failure;
    char text[SHRINK_TEXT_MAX];
    failure = *run_made_up_seed(&is_racy, &(struct seed_input){0});
    ck_assert_uint_lt(shrink_seed(&failure, run_made_up_seed, &is_racy), SHRINK_TRIES_MAX);
    ck_assert_str_eq(shrink_format(&failure.input.only, text), "kill:3,wipe:20,feature7");
    ck_assert_uint_eq(failure.input.timing, timing);
    ck_assert_str_eq(run_made_up_seed(&is_racy, &failure.input)->verdict.id, "Q-LOST");
}

START_TEST(a_seed_shrinks_to_what_breaks_the_same_invariant) { expect_shrunk(false, 0); }
END_TEST

START_TEST(a_fault_that_only_shifts_the_timing_is_left_out) { expect_shrunk(true, 2); }
END_TEST

START_TEST(a_printed_list_of_choices_is_read_back)
{
    static const char *const wrong[] = {",", "kill:", "kill:64", "kill:5-3", "kill:1x", "a-name-that-is-far-too-long-for-a-fault"};
    struct seed_choices choices = {0};
    char text[SHRINK_TEXT_MAX];
    ck_assert(shrink_parse("os-flush,kill:0-2,kill:9,power-all:62-63", &choices));
    ck_assert_str_eq(shrink_format(&choices, text), "os-flush,kill:0-2,kill:9,power-all:62-63");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) ck_assert_msg(!shrink_parse(wrong[i], &choices), "%s", wrong[i]);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_seed_shrinks_to_what_breaks_the_same_invariant),
        TEST(a_fault_that_only_shifts_the_timing_is_left_out),
        TEST(a_printed_list_of_choices_is_read_back),
    };
    return check_main("shrink", tests, COUNT_OF(tests), NULL, NULL);
}
