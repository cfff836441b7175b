/* Voters come and go, and a lost quorum is made anew: one story for each guard. tests/sim/cluster/raft_operator.c draws changes among faults. */
#include "controller/quorum/raft_recovery.h"
#include "controller/raft/raft_membership.h"
#include "tests/sim/cluster/raft_rig.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define FIRST "node0:9093"
#define THREE "node0:9093, node1:9093, node2:9093"

static struct raft_rig *rig;

static void teardown(void) { raft_rig_destroy(rig); }
static void run_seconds(int seconds) { sim_run_for(rig->sim, seconds * SIM_SECOND); }
static const struct raft *raft_of(int node) { return raft_node_raft(rig->nodes[node].raft); }
static void cut_power(int node) { sim_node_crash(rig->nodes[node].host, SIM_CRASH_POWER); }

/* Five controllers that know only these addresses. None runs yet. */
static void configure(int seed, const char *seeds)
{
    rig = raft_rig_create((uint64_t)seed + 1, 5);
    for (int i = 0; i < rig->count; i++) {
        struct raft_node_config *config = &rig->nodes[i].config;
        config->advertised = config->voters[i];
        config->voter_count = 0;
        config->seeds = seeds;
        config->snapshot_log_bytes = 5000;
    }
}

/* Nodes are named by digits: "012". */
static void start(const char *nodes)
{
    for (; *nodes; nodes++) raft_rig_start(rig, *nodes - '0');
    run_seconds(2);
}

static int leader(void)
{
    int node = raft_rig_leader(rig);
    ck_assert_int_ge(node, 0);
    return node;
}

static const char *voters(void)
{
    static char text[VOTERS_MAX + 1];
    const struct raft *raft = raft_of(leader());
    const struct raft_voters *current = &raft_membership_now(raft)->current;
    for (uint32_t i = 0; i < current->count; i++) snprintf(text + i, 2, "%c", '0' + current->voters[i].id);
    return raft_membership_is_settled(raft) ? text : "changing";
}

/* Asks for up to a second, as the active controller does, and returns the last verdict. */
static enum raft_change_verdict change_to(const char *nodes)
{
    struct raft_voters wanted = {0};
    enum raft_change_verdict verdict = RAFT_CHANGE_BUSY;
    for (; *nodes; nodes++) {
        const struct raft_member *voter = raft_voters_find(&raft_membership_now(raft_of(leader()))->current, *nodes - '0');
        raft_voters_put(&wanted,
                        voter ? *voter : (struct raft_member){*nodes - '0', raft_node_directory_id(rig->nodes[*nodes - '0'].raft)});
    }
    for (int i = 0; i < 10 && verdict != RAFT_CHANGE_BEGUN; i++) {
        verdict = raft_node_change_voters(rig->nodes[leader()].raft, &wanted);
        sim_run_for(rig->sim, 100 * SIM_MS);
    }
    return verdict;
}

static void expect_all_to_follow(void)
{
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 3);
    sim_run_for(rig->sim, 500 * SIM_MS);
    for (int i = 0; i < rig->count; i++)
        if (sim_node_is_running(rig->nodes[i].host)) ck_assert_int_eq(rig->nodes[i].applied_index, rig->nodes[leader()].applied_index);
}

/* ---- finding each other ---- */

START_TEST(seeds_found_one_cluster_when_all_of_them_answer)
{
    configure(_i, THREE);
    start("013");
    ck_assert_int_eq(raft_rig_leader(rig), -1);
    ck_assert_int_gt(raft_rig_lines(rig, 0, "bootstrap server node2:9093: "), 0);
    ck_assert_int_gt(raft_rig_lines(rig, 0, "to begin with one controller, name only that one"), 0);
    start("2");
    ck_assert_str_eq(voters(), "012");
    expect_all_to_follow();
}
END_TEST

/* Kubernetes can give the address of a deleted service to a new one, while DNS caches still have the old answer. */
START_TEST(seeds_found_a_cluster_when_a_stale_name_has_expired)
{
    configure(_i, THREE);
    for (int i = 0; i <= _i; i++) sim_net_misdirect(rig->nodes[i].host, rig->nodes[0].host, rig->nodes[2].host);
    start("012");
    ck_assert_int_eq(raft_rig_leader(rig), -1);
    ck_assert_int_gt(raft_rig_lines(rig, 0, "bootstrap server node0:9093: node 2, which is in no cluster yet"), 0);
    sim_net_heal(rig->sim);
    ck_assert_str_eq(voters(), "012");
    expect_all_to_follow();
}
END_TEST

START_TEST(voters_elect_a_leader_when_their_stale_names_have_expired)
{
    configure(0, THREE);
    start("012");
    expect_all_to_follow();
    for (int i = 0; i < 3; i++) cut_power(i);
    for (int i = 0; i < 9; i++) sim_net_misdirect(rig->nodes[i / 3].host, rig->nodes[i % 3].host, rig->nodes[(i + 1) % 3].host);
    start("012");
    ck_assert_int_eq(raft_rig_leader(rig), -1);
    sim_net_heal(rig->sim);
    expect_all_to_follow();
}
END_TEST

/* The connection for heartbeats is opened before the name goes wrong, and the one for entries after that. So no election helps. */
START_TEST(a_leader_repeats_an_append_that_another_node_has_answered)
{
    configure(_i, THREE);
    start("012");
    int first = leader();
    struct sim_node *sender = rig->nodes[first].host, *follower = rig->nodes[(first + 1) % 3].host;
    sim_net_cut(rig->sim, sender, follower);
    run_seconds(2);
    ck_assert_int_eq(leader(), first);
    sim_net_misdirect(sender, follower, rig->nodes[(first + 2) % 3].host);
    ck_assert_int_eq(raft_rig_write(rig, 1, 100), 1);
    sim_run_for(rig->sim, 300 * SIM_MS);
    sim_net_heal(rig->sim);
    run_seconds(10);
    ck_assert_int_eq(leader(), first);
    ck_assert_int_eq(rig->nodes[(first + 1) % 3].applied_index, rig->nodes[first].applied_index);
}
END_TEST

START_TEST(two_seeds_with_one_node_id_found_nothing)
{
    configure(0, "node0:9093,node1:9093");
    rig->nodes[1].config.node_id = rig->nodes[1].config.advertised.id = 0;
    start("01");
    ck_assert_int_eq(raft_rig_leader(rig), -1);
}
END_TEST

/* 0: the addresses are in the log; 1: in a snapshot. */
START_TEST(voters_find_each_other_when_their_seed_is_gone)
{
    configure(0, FIRST);
    start("0123");
    ck_assert_int_eq(change_to("0123"), RAFT_CHANGE_BEGUN);
    ck_assert_int_eq(change_to("123"), RAFT_CHANGE_BEGUN);
    ck_assert_int_eq(raft_rig_write(rig, 3, _i ? 5000 : 10), 3);
    run_seconds(1);
    for (int i = 0; i < 4; i++) cut_power(i);
    start("123");
    expect_all_to_follow();
}
END_TEST

START_TEST(a_replaced_voter_may_have_another_address)
{
    configure(_i, THREE);
    start("012");
    rig->nodes[3].config.node_id = rig->nodes[3].config.advertised.id = 2;
    start("3");
    run_seconds(10);
    ck_assert(raft_is_voter(raft_of(2)) && !raft_is_voter(raft_of(3))); /* not while the old one answers */
    cut_power(2);
    run_seconds(10);
    ck_assert(raft_is_voter(raft_of(3)));
    cut_power(0);
    run_seconds(5);
    expect_all_to_follow();
}
END_TEST

/* 0: it is only a broker; 1: it advertises a wrong port. */
START_TEST(a_replacement_that_cannot_be_reached_gets_no_vote)
{
    configure(0, THREE);
    start("012");
    cut_power(2);
    rig->nodes[3].config.node_id = 2;
    rig->nodes[3].config.advertised.port = _i ? RIG_PORT + 1 : 0;
    start("3");
    run_seconds(10);
    ck_assert(!raft_is_voter(raft_of(3)));
    expect_all_to_follow();
}
END_TEST

/* Node 4 still counts the old disk of node 1, which has the longest log of the three that run. */
START_TEST(a_voter_that_was_away_votes_for_a_replaced_disk)
{
    configure(0, THREE ",node3:9093,node4:9093");
    start("01234");
    cut_power(4);
    cut_power(1);
    sim_disk_wipe(rig->nodes[1].host);
    start("1");
    run_seconds(10);
    cut_power(2);
    run_seconds(5);
    ck_assert_int_eq(raft_rig_write(rig, 1, 10), 1);
    for (int i = 0; i < 4; i++) cut_power(i);
    start("124");
    ck_assert_int_eq(leader(), 1);
}
END_TEST

/* ---- joining and leaving ---- */

START_TEST(one_voter_becomes_three_in_one_change)
{
    configure(_i, FIRST);
    rig->nodes[1].config.wants_vote = rig->nodes[2].config.wants_vote = true;
    start("013");
    run_seconds(5);
    ck_assert_str_eq(voters(), "0");
    ck_assert_int_eq(raft_rig_lines(rig, 0, "a third controller must start first"), 1);
    start("2");
    ck_assert_str_eq(voters(), "012");
    ck_assert_int_eq(raft_rig_lines(rig, 0, "a change is in progress"), 1);
    ck_assert_int_eq(change_to("01"), RAFT_CHANGE_BEGUN);
    run_seconds(5);
    ck_assert_str_eq(voters(), "01"); /* the operator's word counts until node 2 starts again */
}
END_TEST

START_TEST(r_conf_a_controller_that_cannot_be_reached_gets_no_vote)
{
    configure(0, FIRST);
    rig->nodes[1].config.advertised.port = RIG_PORT + 1;
    start("01");
    ck_assert_int_eq(change_to("01"), RAFT_CHANGE_UNREACHED);
    expect_all_to_follow();
}
END_TEST

START_TEST(r_conf_a_controller_that_is_behind_gets_no_vote)
{
    configure(0, FIRST);
    start("01");
    sim_disk_stall_commits(rig->nodes[1].host, sim_now_us(rig->sim) + 60 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 3);
    sim_run_for(rig->sim, 1100 * SIM_MS);
    struct raft_voters both = raft_membership_now(raft_of(0))->current;
    raft_voters_put(&both, (struct raft_member){1, raft_node_directory_id(rig->nodes[1].raft)});
    ck_assert_int_eq(raft_node_change_voters(rig->nodes[0].raft, &both), RAFT_CHANGE_BEHIND);
}
END_TEST

START_TEST(r_conf_no_removal_leaves_a_minority_running)
{
    configure(0, THREE);
    start("012");
    cut_power(2);
    run_seconds(5);
    ck_assert_int_eq(change_to("02"), RAFT_CHANGE_NO_MAJORITY);
    ck_assert_int_eq(change_to("01"), RAFT_CHANGE_BEGUN);
    start("2");
    expect_all_to_follow(); /* also the one that was removed while it was down */
}
END_TEST

/* One of the three is the leader. */
START_TEST(a_removed_voter_follows_at_once)
{
    static const char *const others[] = {"12", "02", "01"};
    configure(0, THREE);
    start("012");
    ck_assert_int_eq(change_to(others[_i]), RAFT_CHANGE_BEGUN);
    expect_all_to_follow();
    ck_assert_str_eq(voters(), others[_i]);
    ck_assert(!raft_is_voter(raft_of(_i)));
}
END_TEST

/* ---- a new generation ---- */

static void recover_disk(struct rig_node *node)
{
    struct raft_recovery recovery;
    ck_assert_int_eq(raft_recovery_open(&recovery, node->env, &node->config), ERR_OK);
    ck_assert_int_eq(raft_recovery_commit(&recovery, SLICE_LITERAL("state")), ERR_OK);
    raft_recovery_close(&recovery);
}

static void recover(int node)
{
    rig->nodes[node].before_start = recover_disk;
    raft_rig_start(rig, node);
    rig->nodes[node].before_start = NULL;
    run_seconds(1);
    ck_assert(rig->nodes[node].leader.is_self);
}

/* Nodes 1 and 2 commit entries that node 0 never gets, and are then taken for lost. */
static void lose_two_of_three(int seed)
{
    configure(seed, THREE);
    start("012");
    cut_power(0);
    run_seconds(5);
    ck_assert_int_eq(raft_rig_write(rig, 10, 1000), 10);
    cut_power(1);
    cut_power(2);
    recover(0);
}

START_TEST(r_gen_lost_voters_that_return_elect_nobody)
{
    lose_two_of_three(_i);
    int offices = raft_rig_lines(rig, 1, "INFO leader,") + raft_rig_lines(rig, 2, "INFO leader,");
    sim_node_pause(rig->nodes[0].host); /* they hear each other long before the survivor */
    raft_rig_start(rig, 1);
    raft_rig_start(rig, 2);
    sim_run_for(rig->sim, 500 * SIM_MS);
    sim_node_resume(rig->nodes[0].host);
    run_seconds(2);
    expect_all_to_follow();
    ck_assert_str_eq(voters(), "0");
    ck_assert_int_eq(raft_rig_lines(rig, 1, "INFO leader,") + raft_rig_lines(rig, 2, "INFO leader,"), offices);
    ck_assert_int_eq(change_to("012"), RAFT_CHANGE_BEGUN);
    cut_power(0);
    run_seconds(5);
    expect_all_to_follow();
}
END_TEST

/* Nothing can stop them while they reach no node that knows better. */
START_TEST(r_gen_an_old_majority_ends_for_good_at_the_first_contact)
{
    lose_two_of_three(_i);
    sim_net_partition(rig->sim, 1, 6);
    start("12");
    run_seconds(5);
    ck_assert(rig->nodes[1].leader.is_self || rig->nodes[2].leader.is_self);
    sim_net_heal(rig->sim);
    run_seconds(10);
    ck_assert(rig->nodes[1].has_failed && rig->nodes[2].has_failed);
    cut_power(0);
    start("12");
    ck_assert_int_eq(raft_rig_leader(rig), -1);
    start("0");
    run_seconds(3);
    expect_all_to_follow();
}
END_TEST

START_TEST(r_gen_two_recoveries_of_one_generation_do_not_mix)
{
    lose_two_of_three(0);
    start("2");
    cut_power(0);
    recover(1);
    run_seconds(10);
    ck_assert_int_eq(rig->nodes[2].leader.id, RAFT_NOBODY);
    ck_assert_int_gt(raft_rig_lines(rig, 2, "`skiff recover` was run on two nodes"), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(seeds_found_one_cluster_when_all_of_them_answer, 0, 3),
        TEST_LOOP(seeds_found_a_cluster_when_a_stale_name_has_expired, 0, 3),
        TEST(voters_elect_a_leader_when_their_stale_names_have_expired),
        TEST_LOOP(a_leader_repeats_an_append_that_another_node_has_answered, 0, 4),
        TEST(two_seeds_with_one_node_id_found_nothing),
        TEST_LOOP(voters_find_each_other_when_their_seed_is_gone, 0, 2),
        TEST_LOOP(a_replaced_voter_may_have_another_address, 0, 3),
        TEST_LOOP(a_replacement_that_cannot_be_reached_gets_no_vote, 0, 2),
        TEST(a_voter_that_was_away_votes_for_a_replaced_disk),
        TEST_LOOP(one_voter_becomes_three_in_one_change, 0, 3),
        TEST(r_conf_a_controller_that_cannot_be_reached_gets_no_vote),
        TEST(r_conf_a_controller_that_is_behind_gets_no_vote),
        TEST(r_conf_no_removal_leaves_a_minority_running),
        TEST_LOOP(a_removed_voter_follows_at_once, 0, 3),
        TEST_LOOP(r_gen_lost_voters_that_return_elect_nobody, 0, 5),
        TEST_LOOP(r_gen_an_old_majority_ends_for_good_at_the_first_contact, 0, 5),
        TEST(r_gen_two_recoveries_of_one_generation_do_not_mix),
    };
    return check_main("raft voters", tests, COUNT_OF(tests), NULL, teardown);
}
