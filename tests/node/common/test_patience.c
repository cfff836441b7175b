/* common/patience: deadlines that a standstill of the process does not use up. */
#include "common/patience.h"
#include "tests/node/fixture/host.h"
#include "tests/support/suite.h"

struct waiter {
    struct sim *sim;
    struct host host;
    struct patience patience;
    int64_t over_us;
};

static void on_over(struct patience *patience, int64_t now_us)
{
    struct waiter *h = CONTAINER_OF(patience, struct waiter, patience);
    ck_assert_int_eq(h->over_us, 0);
    h->over_us = now_us;
}

static void begin(struct waiter *h)
{
    *h = (struct waiter){.sim = sim_create(1)};
    host_start_idle(&h->host, h->sim, "host");
    patience_begin(&h->patience, h->host.env, 10 * SIM_SECOND, on_over);
}

START_TEST(it_is_over_in_time)
{
    struct waiter h;
    begin(&h);
    sim_run_for(h.sim, 10 * SIM_SECOND - 1);
    ck_assert_int_eq(h.over_us, 0);
    sim_run_for(h.sim, SIM_SECOND);
    ck_assert_int_ne(h.over_us, 0);
    sim_destroy(h.sim);
}
END_TEST

START_TEST(a_standstill_costs_one_step)
{
    struct waiter h;
    begin(&h);
    sim_run_for(h.sim, SIM_SECOND / 2);
    sim_node_pause(h.host.node);
    sim_run_for(h.sim, 1000 * SIM_SECOND);
    sim_node_resume(h.host.node);
    sim_run_for(h.sim, 8 * SIM_SECOND);
    ck_assert_int_eq(h.over_us, 0);
    sim_run_for(h.sim, 2 * SIM_SECOND);
    ck_assert_int_ne(h.over_us, 0);
    sim_destroy(h.sim);
}
END_TEST

START_TEST(one_that_has_ended_is_never_over)
{
    struct waiter h;
    begin(&h);
    patience_begin(&h.patience, h.host.env, 20 * SIM_SECOND, on_over); /* anew */
    sim_run_for(h.sim, 15 * SIM_SECOND);
    patience_end(&h.patience);
    patience_end(&h.patience);
    sim_run_for(h.sim, 100 * SIM_SECOND);
    ck_assert_int_eq(h.over_us, 0);
    sim_destroy(h.sim);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(it_is_over_in_time),
        TEST(a_standstill_costs_one_step),
        TEST(one_that_has_ended_is_never_over),
    };
    return check_main("patience", tests, COUNT_OF(tests), NULL, NULL);
}
