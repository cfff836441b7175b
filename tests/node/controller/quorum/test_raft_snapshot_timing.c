/* When a node takes a snapshot. */
#include "tests/sim/cluster/raft_rig.h"
#include "tests/support/suite.h"

START_TEST(a_snapshot_waits_for_the_end_of_a_burst_or_twice_its_bytes)
{
    struct raft_rig *rig = raft_rig_create(1, 1);
    rig->nodes[0].config.snapshot_log_bytes = 200000;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 7, 50000), 7);
    sim_run_for(rig->sim, SIM_SECOND / 2);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "took a snapshot"), 0);
    sim_run_for(rig->sim, 3L * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "took a snapshot"), 1);
    ck_assert_int_eq(raft_rig_write(rig, 9, 50000), 9);
    sim_run_for(rig->sim, SIM_SECOND / 2);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "took a snapshot"), 2);
    raft_rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_snapshot_waits_for_the_end_of_a_burst_or_twice_its_bytes)};
    return check_main("raft_snapshot_timing", tests, COUNT_OF(tests), NULL, NULL);
}
