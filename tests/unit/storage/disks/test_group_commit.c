/* A model of one partition, whose flushes take 1 ms, with several kinds of producers. */
#include "broker/storage/disks/group_commit.h"
#include "tests/support/suite.h"

enum { TICK_US = 50, FLUSH_TICKS = 20, TICKS = 400000 };

struct outcome {
    unsigned flushes, batches, waited_ticks;
};

/* With `return_ticks`, five batches are in flight, and the next comes so long after an acknowledgement. Otherwise the rate is fixed. */
static struct outcome run_model(int return_ticks, bool may_wait)
{
    struct commit_group commit = {0};
    struct outcome outcome = {0};
    uint32_t arrivals[256] = {1, 4}, queued = 0, flushing = 0;
    for (int64_t tick = 0, flushed_at = -1; tick < TICKS; tick++) {
        queued += return_ticks ? arrivals[tick % 256] : (uint32_t)(tick % 7 == 0);
        arrivals[tick % 256] = 0;
        if (tick == flushed_at) {
            arrivals[(tick + return_ticks) % 256] += flushing;
            outcome.batches += flushing;
            outcome.flushes++;
            flushing = 0;
            group_commit_on_flush(&commit, queued, tick * TICK_US);
        }
        if (flushing > 0 || queued == 0) continue;
        if (may_wait && group_commit_waits(&commit, queued, tick * TICK_US)) {
            outcome.waited_ticks++;
            continue;
        }
        group_commit_on_append(&commit, queued, tick * TICK_US);
        flushing = queued, queued = 0, flushed_at = tick + FLUSH_TICKS;
    }
    return outcome;
}

START_TEST(near_producers_share_one_flush)
{
    struct outcome with = run_model(5, true);
    ck_assert_uint_ge(with.batches, 5UL * (with.flushes - 1));
    ck_assert_uint_gt(with.batches, run_model(5, false).batches * 3 / 2);
}
END_TEST

START_TEST(no_distance_costs_throughput)
{
    for (int ticks = 1; ticks < 100; ticks += 6)
        ck_assert_uint_ge(run_model(ticks, true).batches, run_model(ticks, false).batches * 99 / 100);
}
END_TEST

START_TEST(a_fixed_rate_is_hardly_delayed) { ck_assert_uint_lt(run_model(0, true).waited_ticks, TICKS / 200); }
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(near_producers_share_one_flush), TEST(no_distance_costs_throughput),
                                 TEST(a_fixed_rate_is_hardly_delayed)};
    return check_main("group_commit", tests, COUNT_OF(tests), NULL, NULL);
}
