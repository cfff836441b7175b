/* TxnOffsetCommit on whole nodes: verification, markers, failovers, compaction. test_group_staged.c tests the rules in one shard. */
#include "tests/node/fixture/txn_offsets_client.h"

static void add_offsets(struct fixture *f, struct txn_writer writer)
{
    struct add_offsets_to_txn_request request = {.transactional_id = SLICE_LITERAL(TXN_ID),
                                                 .producer_id = writer.id,
                                                 .producer_epoch = writer.epoch,
                                                 .group_id = SLICE_LITERAL(GROUP)};
    (void)go_to_leader(f, TRANSACTIONS_TOPIC);
    EVENTUALLY(f, !((const struct add_offsets_to_txn_response *)answer_to(f, API_ADD_OFFSETS_TO_TXN, 3, &request))->error_code);
}

START_TEST(the_unstable_version_needs_its_setting_and_has_no_two_phase_commit)
{
    struct fixture *f = begin_with_group(_i ? SETTINGS "unstable.api.versions.enable=true\n" : SETTINGS, 1);
    struct init_producer_id_request request = {
        .transactional_id = SLICE_LITERAL("new"), .transaction_timeout_ms = 1000, .producer_id = -1, .producer_epoch = -1};
    (void)init_writer(f);
    const struct init_producer_id_response *answer = answer_to(f, API_INIT_PRODUCER_ID, 6, &request);
    CHECK_EQ(answer->error_code, _i ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION);
    CHECK_EQ(answer->ongoing_txn_producer_id, -1);
    request.enable2_pc = true;
    answer = answer_to(f, API_INIT_PRODUCER_ID, 6, &request);
    CHECK_EQ(answer->error_code, _i ? KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED : KAFKA_UNSUPPORTED_VERSION);
    fixture_end(f);
}
END_TEST

START_TEST(t_off_commit_and_abort_at_every_version)
{
    struct fixture *f = begin_with_group(SETTINGS, _i ? 3 : 1);
    struct txn_writer writer = init_writer(f);
    int64_t expected = -1;
    for (int round = 0; round < 12; round++) {
        int16_t version = (int16_t)(round / 2);
        if (version < 5) add_offsets(f, writer);
        CHECK_EQ(commit_in_txn(f, version, writer, 100), KAFKA_NONE);
        CHECK_EQ(commit_in_txn(f, version, writer, round), KAFKA_NONE);
        CHECK_EQ(group_offset(f, true), UNSTABLE);
        CHECK_EQ(group_offset(f, false), expected);
        end_txn(f, version, &writer, round % 2 == 0);
        if (round % 2 == 0) expected = round;
        EVENTUALLY(f, group_offset(f, true) == expected);
    }
    fixture_end(f);
}
END_TEST

START_TEST(t_890_a_commit_outside_a_transaction_is_refused)
{
    struct fixture *f = begin_with_group(SETTINGS, 3);
    struct txn_writer old = init_writer(f);
    CHECK_EQ(commit_in_txn(f, 3, old, 1), KAFKA_INVALID_TXN_STATE);
    CHECK_EQ(commit_in_txn(f, 4, old, 1), KAFKA_TRANSACTION_ABORTABLE);
    CHECK_EQ(commit_in_txn(f, 5, (struct txn_writer){old.id + 1, 0}, 1), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    CHECK_EQ(commit_in_txn(f, 5, (struct txn_writer){-1, 0}, 1), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    CHECK_EQ(commit_in_txn(f, 5, (struct txn_writer){old.id, -1}, 1), KAFKA_INVALID_PRODUCER_EPOCH);
    send_txn_commit(&f->caller, 5, old, "", 1);
    CHECK_EQ(txn_commit_answer(&f->caller), KAFKA_INVALID_GROUP_ID);
    fixture_connect_to(f, (agreed_leader(f, OFFSETS_TOPIC) + 1) % 3);
    send_txn_commit(&f->caller, 5, old, GROUP, 1);
    CHECK_EQ(txn_commit_answer(&f->caller), KAFKA_NOT_COORDINATOR);
    CHECK_EQ(write_marker(f, OFFSETS_TOPIC, old, true), KAFKA_NOT_LEADER_OR_FOLLOWER);
    CHECK_EQ(replica_at(f, agreed_leader(f, OFFSETS_TOPIC), OFFSETS_TOPIC).log_end, 0);
    CHECK_EQ(commit_in_txn(f, 5, old, 1), KAFKA_NONE);
    (void)init_writer(f);
    CHECK_EQ(commit_in_txn(f, 5, old, 2), KAFKA_INVALID_PRODUCER_EPOCH);
    CHECK_EQ(group_offset(f, true), -1);
    fixture_end(f);
}
END_TEST

START_TEST(t_890_a_marker_during_the_verification_refuses_the_commit)
{
    struct fixture *f = begin_with_group(SETTINGS, 3);
    struct txn_writer writer = init_writer(f);
    struct caller slow = {0};
    int32_t far = agreed_leader(f, TRANSACTIONS_TOPIC), near = (far + 1) % 3;
    move_to(f, OFFSETS_TOPIC, near);
    add_offsets(f, writer);
    CHECK_EQ(group_offset(f, true), -1);
    sim_node_pause(f->nodes[far].host.node);
    caller_connect(&slow, &f->client, &f->nodes[near].host, BROKER_PORT);
    send_txn_commit(&slow, 4, writer, GROUP, 1);
    CHECK(!caller_wait(&slow, 50 * SIM_MS));
    CHECK_EQ(write_marker(f, OFFSETS_TOPIC, writer, false), KAFKA_NONE);
    sim_node_resume(f->nodes[far].host.node);
    CHECK_EQ(txn_commit_answer(&slow), KAFKA_INVALID_TXN_STATE);
    CHECK_EQ(group_offset(f, true), -1);
    caller_end(&slow);
    fixture_end(f);
}
END_TEST

START_TEST(a_commit_is_dropped_if_its_connection_closes_during_the_verification)
{
    struct fixture *f = begin_with_group(SETTINGS, 3);
    struct txn_writer writer = init_writer(f);
    struct caller gone = {0};
    int32_t far = agreed_leader(f, TRANSACTIONS_TOPIC), near = (far + 1) % 3;
    move_to(f, OFFSETS_TOPIC, near);
    CHECK_EQ(group_offset(f, true), -1);
    sim_node_pause(f->nodes[far].host.node);
    caller_connect(&gone, &f->client, &f->nodes[near].host, BROKER_PORT);
    send_txn_commit(&gone, 5, writer, GROUP, 1);
    CHECK(!caller_wait(&gone, 50 * SIM_MS));
    caller_end(&gone);
    sim_run_for(f->sim, 50 * SIM_MS);
    sim_node_resume(f->nodes[far].host.node);
    sim_run_for(f->sim, SIM_SECOND);
    CHECK_EQ(group_offset(f, true), -1);
    fixture_end(f);
}
END_TEST

static void restart_group_coordinator(struct fixture *f)
{
    struct sim_node *node = f->nodes[go_to_leader(f, OFFSETS_TOPIC)].host.node;
    sim_node_crash(node, SIM_CRASH_POWER);
    sim_node_start(node);
    CHECK(sim_wait(f->sim, fixture_is_active, f, 30 * SIM_SECOND));
}

START_TEST(g_offdur_staged_offsets_outlive_the_coordinator)
{
    struct fixture *f = begin_with_group(SETTINGS, 3);
    struct txn_writer writer = init_writer(f);
    CHECK_EQ(commit_in_txn(f, 5, writer, 7), KAFKA_NONE);
    restart_group_coordinator(f);
    CHECK_EQ(group_offset(f, true), UNSTABLE);
    CHECK_EQ(group_offset(f, false), -1);
    end_txn(f, 5, &writer, _i);
    EVENTUALLY(f, group_offset(f, true) == (_i ? 7 : -1));
    restart_group_coordinator(f);
    CHECK_EQ(group_offset(f, true), _i ? 7 : -1);
    fixture_end(f);
}
END_TEST

START_TEST(a_marker_in_doubt_takes_effect_when_it_is_committed)
{
    struct fixture *f = begin_with_group(SETTINGS UNVERIFIED, 3);
    struct txn_writer writer = {5000, 1};
    CHECK_EQ(fixture_alter_config(f, 1, 2, OFFSETS_TOPIC, "min.insync.replicas", 0, "3"), KAFKA_NONE);
    CHECK_EQ(commit_in_txn(f, 4, writer, 7), KAFKA_NONE);
    CHECK_EQ(write_marker(f, OFFSETS_TOPIC, (struct txn_writer){5000, 0}, false), KAFKA_INVALID_PRODUCER_EPOCH);
    struct sim_node *follower = f->nodes[(agreed_leader(f, OFFSETS_TOPIC) + 1) % 3].host.node;
    sim_node_pause(follower);
    CHECK(write_marker(f, OFFSETS_TOPIC, writer, true) != KAFKA_NONE);
    CHECK_EQ(group_offset(f, true), UNSTABLE);
    sim_node_resume(follower);
    EVENTUALLY(f, group_offset(f, true) == 7);
    fixture_end(f);
}
END_TEST

#define SMALL_LOG SETTINGS "offsets.topic.snapshot.min.bytes=4096\nlog.cleaner.backoff.ms=100\n"

/* The only offset that counts is at the start of the log, and one transaction after the other holds its key. */
START_TEST(g_offdur_an_offset_outlives_aborts_in_a_log_that_is_kept_small)
{
    struct fixture *f = begin_with_group(_i ? SMALL_LOG : SMALL_LOG "log.cleaner.enable=false\n", 1);
    struct txn_writer writer = init_writer(f);
    for (int round = 0; round < 100; round++) {
        CHECK_EQ(commit_in_txn(f, 5, writer, round), KAFKA_NONE);
        end_txn(f, 5, &writer, round == 1);
        sim_run_for(f->sim, 200 * SIM_MS);
    }
    CHECK_EQ(commit_in_txn(f, 5, writer, 100), KAFKA_NONE);
    struct replica_info info = replica_at(f, 0, OFFSETS_TOPIC);
    CHECK((_i ? info.cleaned_end : info.log_start) > 10);
    restart_group_coordinator(f);
    CHECK_EQ(group_offset(f, false), 1);
    end_txn(f, 5, &writer, true);
    EVENTUALLY(f, group_offset(f, true) == 100);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(the_unstable_version_needs_its_setting_and_has_no_two_phase_commit, 0, 2),
        TEST_LOOP(t_off_commit_and_abort_at_every_version, 0, 2),
        TEST(t_890_a_commit_outside_a_transaction_is_refused),
        TEST(t_890_a_marker_during_the_verification_refuses_the_commit),
        TEST(a_commit_is_dropped_if_its_connection_closes_during_the_verification),
        TEST_LOOP(g_offdur_staged_offsets_outlive_the_coordinator, 0, 2),
        TEST(a_marker_in_doubt_takes_effect_when_it_is_committed),
        TEST_LOOP(g_offdur_an_offset_outlives_aborts_in_a_log_that_is_kept_small, 0, 2),
    };
    return check_main("txn_offsets", tests, COUNT_OF(tests), NULL, NULL);
}
