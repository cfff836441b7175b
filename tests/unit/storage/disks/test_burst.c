/* Bursts on a disk whose flushes take 4 ms. */
#include "broker/storage/disks/burst.h"
#include "tests/support/suite.h"

enum { FLUSH_US = 4000 };

/* Returns whether the first of the batches has waited. */
static bool run_burst(struct bursts *bursts, uint64_t log, uint32_t batches)
{
    burst_begin(bursts, log, FLUSH_US, bursts->until_us + FLUSH_US);
    bool has_waited = burst_count(bursts, 1);
    (void)burst_count(bursts, batches);
    return has_waited;
}

START_TEST(each_log_waits_for_the_batches_that_usually_follow_it)
{
    struct bursts bursts = {0};
    for (int i = 0; i < 10; i++) {
        ck_assert(run_burst(&bursts, 1, 3) == (i >= 2));
        ck_assert(!run_burst(&bursts, 2, 1));
    }
    burst_begin(&bursts, 1, FLUSH_US, 1000000);
    ck_assert(burst_count(&bursts, 2) && !burst_count(&bursts, 3));
    ck_assert(burst_is_open(&bursts, 1000000 + FLUSH_US / 4 - 1) && !burst_is_open(&bursts, 1000000 + FLUSH_US / 4));
}
END_TEST

START_TEST(one_unusual_burst_changes_nothing_but_two_do)
{
    struct bursts bursts = {0};
    const uint32_t sizes[] = {1, 1000, 1, 1, 2, 2, 1, 2, 2, 1, 1, 1};
    const bool waits[] = {false, false, false, false, false, false, true, true, true, true, true, false};
    for (size_t i = 0; i < COUNT_OF(sizes); i++) ck_assert_int_eq(run_burst(&bursts, 7, sizes[i]), waits[i]);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(each_log_waits_for_the_batches_that_usually_follow_it),
        TEST(one_unusual_burst_changes_nothing_but_two_do),
    };
    return check_main("burst", tests, COUNT_OF(tests), NULL, NULL);
}
