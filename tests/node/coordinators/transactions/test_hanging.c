/* Hanging transactions on whole nodes: which are aborted, and above all which are not. Without verification a producer that no coordinator
 * knows can open one. tests/system/transactions/hanging.sh has one in an ordinary topic, with real clients. */
#include "tests/node/fixture/txn_offsets_client.h"

#include "common/metrics.h"

#define WATCHED  SETTINGS UNVERIFIED "transaction.hanging.grace.ms=1000\ntransaction.max.timeout.ms=120000\n"
#define GRACE_US SIM_SECOND

static const struct txn_writer stranger = {5000, 3};

struct counts {
    int hanging, aborted, late;
};

static struct counts counts_at(struct fixture *f, int32_t node)
{
    struct metrics metrics;
    metrics_init(&metrics, 0);
    measure_all_shards(f->nodes[node].broker, &metrics);
    struct counts counts = {(int)metrics.series[METRIC_TRANSACTIONS_HANGING].first->value,
                            (int)metrics.series[METRIC_TRANSACTIONS_HANGING_ABORTED].first->value,
                            (int)metrics.series[METRIC_TRANSACTIONS_LATE].first->value};
    metrics_deinit(&metrics);
    return counts;
}

static void check_spared(struct fixture *f, int32_t node, int64_t for_us)
{
    sim_run_for(f->sim, for_us);
    CHECK_EQ(counts_at(f, node).hanging, 0);
    CHECK_EQ(counts_at(f, node).aborted, 0);
}

START_TEST(t_hang_only_the_orphan_is_aborted_and_only_after_the_grace)
{
    struct fixture *f = begin_with_group(WATCHED, _i ? 3 : 1);
    struct txn_writer writer = init_writer(f);
    int32_t node = agreed_leader(f, OFFSETS_TOPIC);
    CHECK_EQ(commit_in_txn(f, 5, writer, 7), KAFKA_NONE);
    CHECK_EQ(commit_in_txn(f, 4, stranger, 8), KAFKA_NONE);
    EVENTUALLY(f, counts_at(f, node).hanging == 1);
    sim_run_for(f->sim, GRACE_US * 9 / 10);
    CHECK_EQ(counts_at(f, node).aborted, 0);
    sim_run_for(f->sim, 3 * GRACE_US);
    CHECK_EQ(counts_at(f, node).aborted, 1);
    CHECK_EQ(counts_at(f, node).hanging, 0);
    end_txn(f, 5, &writer, true);
    EVENTUALLY(f, group_offset(f, true) == 7);
    fixture_end(f);
}
END_TEST

START_TEST(without_a_grace_it_is_only_reported)
{
    struct fixture *f = begin_with_group(SETTINGS UNVERIFIED "transaction.hanging.grace.ms=-1\n", 1);
    (void)init_writer(f);
    CHECK_EQ(commit_in_txn(f, 4, stranger, 8), KAFKA_NONE);
    for (int i = 0; i < 300; i++) {
        sim_run_for(f->sim, SIM_SECOND);
        CHECK_EQ(group_offset(f, true), UNSTABLE);
    }
    CHECK_EQ(counts_at(f, 0).hanging, 1);
    CHECK_EQ(write_marker(f, OFFSETS_TOPIC, stranger, false), KAFKA_NONE);
    check_spared(f, 0, 61 * SIM_SECOND);
    fixture_end(f);
}
END_TEST

/* There is no coordinator at all, or it knows the producer but not the partition. */
START_TEST(without_a_proof_it_is_late)
{
    struct fixture *f = begin_with_group(WATCHED, 1);
    CHECK_EQ(commit_in_txn(f, 4, _i ? init_writer(f) : stranger, 8), KAFKA_NONE);
    check_spared(f, 0, 119 * SIM_SECOND);
    CHECK_EQ(counts_at(f, 0).late, 0);
    check_spared(f, 0, 3 * SIM_SECOND);
    CHECK_EQ(counts_at(f, 0).late, 1);
    fixture_end(f);
}
END_TEST

static int32_t raft_leader_of(struct fixture *f)
{
    struct describe_quorum_request_partitions partition = {0};
    struct describe_quorum_request_topics topic = {
        .topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request request = {.topics = &topic, .topics_count = 1};
    return ((const struct describe_quorum_response *)answer_to(f, API_DESCRIBE_QUORUM, 0, &request))->topics[0].partitions[0].leader_id;
}

/* The group is on one node, the active controller on another. `far` is the third. */
struct scene {
    struct fixture *f;
    int32_t near, far, controller;
    struct txn_writer writer;
};

static struct scene set_scene(void)
{
    struct scene s = {.f = begin_with_group(WATCHED, 3)};
    s.writer = init_writer(s.f);
    s.controller = raft_leader_of(s.f);
    s.near = (s.controller + 1) % 3;
    s.far = (s.controller + 2) % 3;
    move_to(s.f, OFFSETS_TOPIC, s.near);
    EVENTUALLY(s.f, commit_in_txn(s.f, 5, s.writer, 7) == KAFKA_NONE);
    return s;
}

static void check_commits(struct scene *s)
{
    end_txn(s->f, 5, &s->writer, true);
    EVENTUALLY(s->f, group_offset(s->f, true) == 7);
    fixture_end(s->f);
}

START_TEST(t_hang_a_coordinator_that_is_away_proves_nothing)
{
    struct scene s = set_scene();
    move_to(s.f, TRANSACTIONS_TOPIC, s.far);
    if (_i)
        sim_node_crash(s.f->nodes[s.far].host.node, SIM_CRASH_PROCESS);
    else
        sim_net_block(s.f->sim, s.f->nodes[s.far].host.node, s.f->nodes[s.near].host.node);
    CHECK_EQ(commit_in_txn(s.f, 4, stranger, 8), KAFKA_NONE);
    check_spared(s.f, s.near, 25 * SIM_SECOND);
    sim_net_heal(s.f->sim);
    if (_i) sim_node_start(s.f->nodes[s.far].host.node);
    EVENTUALLY(s.f, counts_at(s.f, s.near).aborted == 1);
    check_commits(&s);
}
END_TEST

START_TEST(t_hang_a_coordinator_that_skipped_a_record_proves_nothing)
{
    struct scene s = set_scene();
    move_to(s.f, TRANSACTIONS_TOPIC, s.near);
    s.f->caller.client_id = "__admin_client";
    fixture_connect_to(s.f, s.near);
    fixture_fill(s.f, TRANSACTIONS_TOPIC, -1, 1, fixture_batch("of a later version"));
    move_to(s.f, TRANSACTIONS_TOPIC, s.far);
    CHECK_EQ(commit_in_txn(s.f, 4, stranger, 8), KAFKA_NONE);
    check_spared(s.f, s.near, 25 * SIM_SECOND);
    fixture_end(s.f);
}
END_TEST

/* It answers ListTransactions with an empty list and no error. */
START_TEST(t_hang_a_leader_that_has_not_heard_of_its_election_proves_nothing)
{
    struct scene s = set_scene();
    struct fixture *f = s.f;
    move_to(f, TRANSACTIONS_TOPIC, s.near);
    CHECK_EQ(fixture_reassign(f, TRANSACTIONS_TOPIC, (int32_t[]){s.far, s.near}, 2), KAFKA_NONE);
    EVENTUALLY(f, replica_at(f, s.near, TRANSACTIONS_TOPIC).isr_count == 2);
    sim_net_block(f->sim, f->nodes[s.controller].host.node, f->nodes[s.far].host.node);
    CHECK_EQ(fixture_reassign(f, TRANSACTIONS_TOPIC, &s.far, 1), KAFKA_NONE);
    check_spared(f, s.near, 3 * GRACE_US);
    CHECK_EQ(fixture_topic(f, s.near, TRANSACTIONS_TOPIC)->partitions[0].leader, s.far);
    CHECK_EQ(fixture_topic(f, s.far, TRANSACTIONS_TOPIC)->partitions[0].leader, s.near);
    sim_net_heal(f->sim);
    check_commits(&s);
}
END_TEST

START_TEST(t_hang_a_transaction_that_begins_during_the_search_gets_its_own_grace)
{
    struct scene s = set_scene();
    struct fixture *f = s.f;
    move_to(f, TRANSACTIONS_TOPIC, s.far);
    CHECK_EQ(commit_in_txn(f, 4, stranger, 8), KAFKA_NONE);
    EVENTUALLY(f, counts_at(f, s.near).hanging == 1);
    sim_net_block(f->sim, f->nodes[s.far].host.node, f->nodes[s.near].host.node);
    sim_run_for(f->sim, GRACE_US);
    CHECK_EQ(write_marker(f, OFFSETS_TOPIC, stranger, false), KAFKA_NONE);
    CHECK_EQ(commit_in_txn(f, 4, stranger, 9), KAFKA_NONE);
    sim_net_heal(f->sim);
    EVENTUALLY(f, counts_at(f, s.near).hanging == 0);
    CHECK_EQ(counts_at(f, s.near).aborted, 0);
    check_commits(&s);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(t_hang_only_the_orphan_is_aborted_and_only_after_the_grace, 0, 2),
        TEST(without_a_grace_it_is_only_reported),
        TEST_LOOP(without_a_proof_it_is_late, 0, 2),
        TEST_LOOP(t_hang_a_coordinator_that_is_away_proves_nothing, 0, 2),
        TEST(t_hang_a_coordinator_that_skipped_a_record_proves_nothing),
        TEST(t_hang_a_leader_that_has_not_heard_of_its_election_proves_nothing),
        TEST(t_hang_a_transaction_that_begins_during_the_search_gets_its_own_grace),
    };
    return check_main("hanging", tests, COUNT_OF(tests), NULL, NULL);
}
