/* Controllers on volumes that fill up: none of them ends, the office goes to one that has space, and all goes on when there is space again.
 */
#include "tests/sim/cluster/raft_rig.h"
#include "tests/support/suite.h"

#define RETRY_US (6 * SIM_SECOND) /* a full node looks for space every 5 s */

static void fill(struct raft_rig *rig, int node) { sim_disk_set_capacity(rig->nodes[node].host, sim_disk_used(rig->nodes[node].host)); }
static void free_up(struct raft_rig *rig, int node) { sim_disk_set_capacity(rig->nodes[node].host, INT64_C(1) << 40); }

static bool have_all_the_same(void *context)
{
    const struct raft_rig *rig = context;
    for (int i = 0; i < rig->count; i++)
        if (!rig->nodes[i].raft || rig->nodes[i].applied_index != rig->nodes[0].applied_index) return false;
    return true;
}

static void check_health(struct raft_rig *rig)
{
    ck_assert(sim_wait(rig->sim, have_all_the_same, rig, 20 * SIM_SECOND));
    for (int i = 0; i < rig->count; i++) ck_assert(!rig->nodes[i].has_failed);
}

START_TEST(a_full_leader_hands_over_and_comes_back)
{
    struct raft_rig *rig = raft_rig_create(1, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    int full = raft_rig_leader(rig);
    fill(rig, full);
    (void)raft_rig_write(rig, 1, 100);
    sim_run_for(rig->sim, SIM_SECOND);
    int next = raft_rig_leader(rig);
    ck_assert(next >= 0 && next != full);
    ck_assert_int_eq(raft_rig_write(rig, 50, 100), 50); /* the other two are a majority */
    sim_run_for(rig->sim, 60 * (int64_t)SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, full, "ERROR the volume of " RIG_DIRECTORY " is full (0 bytes free)"),
                     1); /* not one for each attempt */
    free_up(rig, full);
    sim_run_for(rig->sim, RETRY_US);
    check_health(rig);
    ck_assert_int_eq(raft_rig_lines(rig, full, "INFO " RIG_DIRECTORY " takes writes again"), 1);
    sim_node_crash(rig->nodes[next].host, SIM_CRASH_PROCESS);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5); /* it counts again */
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(all_of_them_fill_up_together)
{
    struct raft_rig *rig = raft_rig_create(2, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    for (int i = 0; i < 3; i++) fill(rig, i);
    ck_assert_int_eq(raft_rig_write(rig, 1, 100), 0);
    sim_run_for(rig->sim, 300 * (int64_t)SIM_SECOND);
    for (int i = 0; i < 3; i++) ck_assert(sim_node_is_running(rig->nodes[i].host) && !rig->nodes[i].has_failed);
    for (int i = 0; i < 3; i++) free_up(rig, i);
    sim_run_for(rig->sim, RETRY_US);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(a_lone_controller_waits_for_space)
{
    struct raft_rig *rig = raft_rig_create(3, 1);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    fill(rig, 0);
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 0);
    free_up(rig, 0);
    sim_run_for(rig->sim, RETRY_US);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

/* Also with the leader gone meanwhile, and with a power cut: what the node then has is what it had confirmed. */
START_TEST(a_start_on_a_full_volume)
{
    struct raft_rig *rig = raft_rig_create(4, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    for (int i = 0; i < 3; i++) {
        sim_node_crash(rig->nodes[i].host, i == 1 ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
        fill(rig, i);
    }
    raft_rig_start_all(rig);
    sim_run_for(rig->sim, 20 * SIM_SECOND);
    for (int i = 0; i < 3; i++) ck_assert(rig->nodes[i].raft != NULL && !rig->nodes[i].has_failed);
    for (int i = 0; i < 3; i++) free_up(rig, i);
    sim_run_for(rig->sim, RETRY_US);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

/* Other files take the rest of the volume: the metadata log goes on in what it owns, also after a restart. */
START_TEST(the_reserve_keeps_a_controller_going)
{
    struct raft_rig *rig = raft_rig_create(6, 1);
    rig->nodes[0].config.snapshot_log_bytes = INT64_C(1) << 30;
    sim_disk_keep_reservations(rig->nodes[0].host);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    fill(rig, 0);
    ck_assert_int_eq(raft_rig_write(rig, 30, 100000), 30); /* 3 MB; the first of two reserves holds 2 */
    ck_assert_int_eq(raft_rig_lines(rig, 0, "WARN the volume of " RIG_DIRECTORY " is full ("), 1);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "ERROR the volume"), 0);
    sim_node_crash(rig->nodes[0].host, SIM_CRASH_POWER);
    raft_rig_start(rig, 0);
    ck_assert_int_eq(raft_rig_write(rig, 5, 1000), 5);
    ck_assert_int_lt(raft_rig_write(rig, 20, 100000), 15); /* and then it is used up */
    ck_assert_int_eq(raft_rig_lines(rig, 0, "ERROR the volume of " RIG_DIRECTORY " is full ("), 1);
    free_up(rig, 0);
    sim_run_for(rig->sim, RETRY_US);
    ck_assert_int_eq(raft_rig_write(rig, 5, 1000), 5);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "INFO " RIG_DIRECTORY " takes writes again"), 1);
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(snapshots_wait_for_space)
{
    struct raft_rig *rig = raft_rig_create(5, 3);
    for (int i = 0; i < 3; i++) rig->nodes[i].config.snapshot_log_bytes = 2000;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    int away = (raft_rig_leader(rig) + 1) % 3;
    sim_node_crash(rig->nodes[away].host, SIM_CRASH_PROCESS);
    ck_assert_int_eq(raft_rig_write(rig, 1500, 100), 1500); /* more than what is kept for those that are a little behind */
    fill(rig, away);
    raft_rig_start(rig, away);
    sim_run_for(rig->sim, SIM_SECOND);
    uint64_t before = sim_event_count(rig->sim);
    sim_run_for(rig->sim, 60 * (int64_t)SIM_SECOND);
    ck_assert_uint_lt(sim_event_count(rig->sim) - before, 60 * 500); /* heartbeats, and no snapshot after the other */
    ck_assert(!rig->nodes[away].has_failed);
    ck_assert_int_eq(raft_rig_lines(rig, away, "cannot write the leader's snapshot of the metadata (16 bytes): no space left"), 1);
    free_up(rig, away);
    sim_run_for(rig->sim, 60 * (int64_t)SIM_SECOND);
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

/* What it would have said meanwhile is old: it says the last of it. */
START_TEST(a_learner_that_was_full_for_long_has_one_question)
{
    struct raft_rig *rig = raft_rig_create(7, 4);
    for (int i = 0; i < 4; i++) rig->nodes[i].config.voter_count = 3;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    sim_run_for(rig->sim, SIM_SECOND);
    fill(rig, 3);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    sim_run_for(rig->sim, 600 * (int64_t)SIM_SECOND);
    free_up(rig, 3);
    uint64_t before = sim_event_count(rig->sim);
    sim_run_for(rig->sim, RETRY_US);
    ck_assert_uint_lt(sim_event_count(rig->sim) - before, 3500); /* four nodes at rest take 2,300 */
    check_health(rig);
    raft_rig_destroy(rig);
}
END_TEST

static enum err refuse_to_open(struct env *, const char *, unsigned, struct env_file **out)
{
    *out = NULL;
    return ERR_LIMIT;
}

/* Connections and segments have taken all descriptors of the process. */
START_TEST(without_a_file_descriptor_it_waits)
{
    struct raft_rig *rig = raft_rig_create(8, 1);
    rig->nodes[0].config.snapshot_log_bytes = 20000;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    struct env *env = rig->nodes[0].env;
    const struct env_ops *real = env->ops;
    struct env_ops limited = *real;
    limited.open = refuse_to_open;
    env->ops = &limited;
    ck_assert_int_eq(raft_rig_write(rig, 100, 100000), 100); /* no snapshot, and more than two segments */
    ck_assert_int_eq(raft_rig_lines(rig, 0, "cannot write a snapshot of the metadata (16 bytes): over a limit"), 1);
    ck_assert(!rig->nodes[0].has_failed);
    env->ops = real;
    sim_run_for(rig->sim, 300 * (int64_t)SIM_SECOND);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    sim_run_for(rig->sim, SIM_SECOND);
    ck_assert_int_ge(raft_rig_lines(rig, 0, "INFO took a snapshot"), 1);
    raft_rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_full_leader_hands_over_and_comes_back),
        TEST(all_of_them_fill_up_together),
        TEST(a_lone_controller_waits_for_space),
        TEST(a_start_on_a_full_volume),
        TEST(the_reserve_keeps_a_controller_going),
        TEST(snapshots_wait_for_space),
        TEST(a_learner_that_was_full_for_long_has_one_question),
        TEST(without_a_file_descriptor_it_waits),
    };
    return check_main("raft_full_disk", tests, COUNT_OF(tests), NULL, NULL);
}
