/* Three whole nodes: what a client's admin request waits for when the active controller has just been killed. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/support/suite.h"

static int32_t active_controller(const struct fixture *f)
{
    for (int32_t i = 0; i < f->node_count; i++)
        if (sim_node_is_running(f->nodes[i].host.node) && controller_node_is_leader(f->nodes[i].controller)) return i;
    return -1;
}

/* At once, a moment later, and while the next one takes office; also when both others campaign at the same time (_i = 2). */
START_TEST(a_topic_is_created_within_60_ms_of_the_controllers_death)
{
    struct fixture *f = fixture_create_nodes("", 3);
    sim_run_for(f->sim, 2 * SIM_SECOND + _i * 7 * SIM_MS);
    int32_t killed = active_controller(f);
    fixture_connect_to(f, (killed + 1 + _i % 2) % 3);
    ck_assert_int_eq(fixture_create_topic(f, "before", 1), KAFKA_NONE);
    sim_node_crash(f->nodes[killed].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, _i * 3 * SIM_MS);
    int64_t began_us = sim_now_us(f->sim);
    f->node_count = 2; /* replicas */
    int16_t error = fixture_create_topic(f, "after", 3);
    int64_t took_us = sim_now_us(f->sim) - began_us;
    f->node_count = 3;
    ck_assert_int_eq(error, KAFKA_NONE);
    ck_assert_msg(took_us <= 60 * SIM_MS, "took %lld us", (long long)took_us);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_topic_is_created_within_60_ms_of_the_controllers_death, 0, 40),
    };
    return check_main("controller_death", tests, COUNT_OF(tests), NULL, NULL);
}
