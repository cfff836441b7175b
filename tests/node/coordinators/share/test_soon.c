/* Work that keeps causing more of itself lets the loop go on to its next turn. */
#include "broker/coordinators/share/soon.h"
#include "tests/node/fixture/host.h"
#include "tests/support/suite.h"

#define RUNS 6

struct worker {
    struct soon soon;
    void (*again)(struct soon *soon);
    int runs, turns;
    int64_t last_us;
};

static void work(struct soon *soon, int64_t now_us)
{
    struct worker *worker = CONTAINER_OF(soon, struct worker, soon);
    worker->turns += now_us != worker->last_us;
    worker->last_us = now_us;
    if (++worker->runs < RUNS) worker->again(soon);
}

START_TEST(a_turn_has_three_runs_or_one_that_yields)
{
    struct sim *sim = sim_create(1);
    struct host host;
    struct worker worker = {.again = _i ? soon_yield : soon_ask, .last_us = -1};
    host_start_idle(&host, sim, "host");
    soon_init(&worker.soon, host.env, work);
    soon_ask(&worker.soon);
    sim_run_for(sim, SIM_SECOND);
    CHECK_EQ(worker.runs, RUNS);
    CHECK_EQ(worker.turns, _i ? RUNS : RUNS / 3);
    sim_destroy(sim);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(a_turn_has_three_runs_or_one_that_yields, 0, 2)};
    return check_main("soon", tests, COUNT_OF(tests), NULL, NULL);
}
