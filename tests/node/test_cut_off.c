/* Three whole nodes, one of which silently loses its network for a moment. test_controller_sessions.c tests the controller's part. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/unit/suite.h"

static const struct image_partition *partition_seen_by(const struct fixture *f, int32_t node)
{
    return &fixture_topic(f, node, "idle")->partitions[0];
}

static int32_t absent;

static bool is_set_aside(void *context)
{
    const struct image_partition *partition = partition_seen_by(context, (absent + 1) % 3);
    return !node_ids_contain(image_isr(partition), absent) && partition->leader != absent;
}

static bool is_whole(void *context)
{
    for (int32_t i = 0; i < 3; i++)
        if (partition_seen_by(context, i)->isr_count != 3) return false;
    return true;
}

/* Nobody writes, so no fetch tells the leader anything new: its connections even outlive the gap. */
START_TEST(p_isr_an_idle_replica_is_back_in_sync_after_a_gap_in_its_network)
{
    struct fixture *f = fixture_create_nodes("", 3);
    ck_assert_int_eq(fixture_create_topic(f, "idle", 1), KAFKA_NONE);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    absent = _i % 3;
    sim_net_partition(f->sim, 1u << absent, 7u & ~(1u << absent));
    ck_assert(sim_wait(f->sim, is_set_aside, f, 1500 * SIM_MS));
    sim_run_for(f->sim, _i * 100 * SIM_MS);
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 5 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(p_isr_an_idle_replica_is_back_in_sync_after_a_gap_in_its_network, 0, 12),
    };
    return check_main("cut_off", tests, COUNT_OF(tests), NULL, NULL);
}
