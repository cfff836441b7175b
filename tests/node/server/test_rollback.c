/* R-ROLLBACK and Q-COMPARE on whole nodes: metadata returns from an old copy. */
#include "tests/node/fixture/one_partition.h"

#include "broker/storage/log/checkpoint.h"

#define METADATA_DIRECTORY "/data/controller"
#define SETTINGS           "num.shards=1\nunclean.recovery.timeout.ms=10000\n"
#define OLD_RECORDS        10
#define WRITING_EPOCH      5
#define SNAPSHOT_INDEX     100
#define HISTORY_POSITION   8192

static const struct raft_rollback *proof_of(int32_t node)
{
    return raft_rollback(raft_node_raft(controller_node_raft(f->nodes[node].controller)));
}
static int32_t set_aside_on(int32_t node)
{
    return replica_manager_activity(replicas_with(f->nodes[node].broker, topic_id, 0)).set_aside_logs;
}

static const struct image_partition *state_on(int32_t node)
{
    static const struct image_partition unknown = {.leader = NO_LEADER};
    const struct image_topic *topic = fixture_topic(f, node, TOPIC);
    return topic ? &topic->partitions[0] : &unknown;
}

static void begin_with_settings(const char *settings, int32_t count)
{
    f = fixture_create_nodes(settings, count);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1, 2}, count);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_topic("min.insync.replicas", "2");
    fixture_fill(f, TOPIC, -1, 1, fixture_batch("first"));
}

static void begin_on(int32_t count) { begin_with_settings(SETTINGS, count); }

/* Nodes 0 and `other` run. They take turns as the leader until WRITING_EPOCH, so that both histories write in that one. */
static void write_beside(int32_t other, int count, const char *value)
{
    const int32_t down = 3 - other;
    AWAIT(broker_node_is_active(f->nodes[0].broker) && state_on(0)->isr_count == 2 && !node_ids_contain(image_isr(state_on(0)), down));
    fixture_connect_to(f, 0);
    while (state_on(0)->leader_epoch < WRITING_EPOCH) {
        const int32_t next = other - state_on(0)->leader;
        CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){next, other - next, down}, 3), KAFKA_NONE);
        (void)fixture_ask(f, API_ELECT_LEADERS, 2, &(struct elect_leaders_request){.topic_partitions_count = -1, .timeout_ms = 10000});
        AWAIT(state_on(0)->leader == next && state_on(other)->leader == next);
    }
    ck_assert_int_eq(state_on(0)->leader_epoch, WRITING_EPOCH);
    fixture_connect_to(f, state_on(0)->leader);
    fixture_fill(f, TOPIC, -1, count, fixture_batch(value));
}

static void restart(int32_t node)
{
    sim_node_crash(host_of(node), SIM_CRASH_POWER);
    sim_node_start(host_of(node));
}

/* What a command of Skiff is told; NULL if the node serves. */
static const char *advice_of(int32_t node)
{
    static char text[512];
    fixture_connect_to(f, node);
    const struct metadata_response *response = fixture_ask(f, API_METADATA, 9, &(struct metadata_request){0});
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(response->skiff_rollback));
    return response->skiff_rollback.p ? text : NULL;
}

static void check_all_halt_and_name(int32_t keeper)
{
    char command[80];
    (void)snprintf(command, sizeof command, "stop node %d and run `skiff recover --config FILE` there", keeper);
    for (int32_t node = 0; node < f->node_count; node++) {
        AWAIT(proof_of(node) && proof_of(node)->keeper.id == keeper);
        AWAIT(raft_stays_halted(raft_node_raft(controller_node_raft(f->nodes[node].controller))));
        sim_run_for(f->sim, SIM_SECOND);
        ck_assert(advice_of(node) && strstr(advice_of(node), command));
        ck_assert_ptr_null(fixture_ask(f, API_API_VERSIONS, 0, &(struct api_versions_request){0}));
        ck_assert_int_ne(replica_on(node).role, PARTITION_LEADER);
        ck_assert_int_ne(replica_on(node).role, PARTITION_FOLLOWER);
    }
}

static void recover_on(int32_t keeper)
{
    f->nodes[keeper].before_start = fixture_recover_node;
    restart(keeper);
    for (int32_t node = 0; node < f->node_count; node++) f->nodes[node].may_end = node != keeper;
    for (int32_t node = 0; node < f->node_count; node++) {
        if (node == keeper) continue;
        AWAIT(!sim_node_is_running(host_of(node)));
        sim_node_start(host_of(node));
    }
    AWAIT(state_on(keeper)->isr_count == f->node_count);
}

struct segment_copy {
    uint8_t bytes[1 << 14];
    size_t size;
};

static void collect_segments(void *context, const char *path, struct slice bytes)
{
    struct segment_copy *copy = context;
    if (!strstr(path, "/" TOPIC "-0/") || !strstr(path, ".log")) return;
    ck_assert_uint_le(copy->size + bytes.n, sizeof copy->bytes);
    memcpy(copy->bytes + copy->size, bytes.p, bytes.n);
    copy->size += bytes.n;
}

static int count_on(int32_t node, const char *value)
{
    static struct segment_copy copy;
    int count = 0;
    copy.size = 0;
    sim_disk_each_file(host_of(node), collect_segments, &copy);
    for (size_t at = 0; at + strlen(value) <= copy.size; at++) count += memcmp(copy.bytes + at, value, strlen(value)) == 0;
    return count;
}

static void check_all_have(int original, int rewritten)
{
    sim_run_for(f->sim, 30L * SIM_SECOND);
    for (int32_t node = 0; node < f->node_count; node++) {
        ck_assert_int_eq(replica_on(node).high_watermark, 1 + original + rewritten);
        ck_assert_int_eq(count_on(node, "original"), original);
        ck_assert_int_eq(count_on(node, "rewritten"), rewritten);
    }
}

/* Node 2 is down, and node 0 returns from a copy of that time. Only node 1 has what was decided and written in between. */
static void lose_history_but_on_node_1(int original)
{
    begin_on(3);
    sim_disk_keep_copy(host_of(0));
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    write_beside(1, original, "original");
    sim_run_for(f->sim, 6L * SIM_SECOND);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_put_back(host_of(0));
}

static void start_old_copies(void)
{
    sim_node_start(host_of(0));
    sim_node_start(host_of(2));
    AWAIT(broker_node_is_active(f->nodes[0].broker) && broker_node_is_active(f->nodes[2].broker));
}

enum witness { WITNESS_PAUSED, WITNESS_RESTARTS, WITNESS_HAS_NO_LOG_DIRECTORY, WITNESS_KINDS };

START_TEST(r_rollback_two_old_nodes_outvote_the_third_and_all_halt_until_it_is_recovered)
{
    lose_history_but_on_node_1(OLD_RECORDS);
    if (_i == WITNESS_PAUSED) sim_node_pause(host_of(1));
    if (_i != WITNESS_PAUSED) sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    if (_i == WITNESS_HAS_NO_LOG_DIRECTORY) sim_disk_write(host_of(1), "/data/" HISTORY_FILE, "", 0);
    start_old_copies();
    (_i == WITNESS_PAUSED ? sim_node_resume : sim_node_start)(host_of(1));
    check_all_halt_and_name(1);
    for (int32_t node = 0; node < 3; node++) sim_node_crash(host_of(node), SIM_CRASH_POWER);
    sim_node_start(host_of(0));
    sim_node_start(host_of(2));
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_msg(advice_of(0) && advice_of(2), "the others keep the proof without the witness");
    sim_node_start(host_of(1));
    check_all_halt_and_name(1);
    recover_on(1);
    check_all_have(OLD_RECORDS, 0);
    for (int32_t node = 0; node < 3; node++) ck_assert_int_eq(set_aside_on(node), 0);
    fixture_end(f);
}
END_TEST

START_TEST(q_compare_records_of_the_other_history_are_set_aside_whatever_their_epochs)
{
    const int rewritten = OLD_RECORDS + (_i % 3 - 1) * 5, keeper = _i < 3 ? 1 : 0;
    lose_history_but_on_node_1(OLD_RECORDS);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    start_old_copies();
    write_beside(2, rewritten, "rewritten");
    sim_node_start(host_of(1));
    check_all_halt_and_name(1);
    recover_on(keeper);
    check_all_have(keeper == 1 ? OLD_RECORDS : 0, keeper == 1 ? 0 : rewritten);
    for (int32_t node = 0; node < 3; node++) ck_assert_int_eq(set_aside_on(node) > 0, (node == 1) != (keeper == 1));
    fixture_end(f);
}
END_TEST

static int64_t snapshot_index_on(int32_t node)
{
    struct raft_status status;
    raft_status(raft_node_raft(controller_node_raft(f->nodes[node].controller)), &status);
    return status.snapshot.index;
}

enum history_loss { HISTORY_IS_UNFLUSHED, HISTORY_IS_TORN, HISTORY_LOSSES };

/* The old copy has the longer log, and has not come as far as the witness's snapshot. So only the exact fork keeps it from leading. */
START_TEST(r_rollback_a_witness_knows_the_terms_before_its_snapshot_after_a_power_cut)
{
    begin_with_settings(SETTINGS "metadata.log.max.record.bytes.between.snapshots=4096", 3);
    sim_disk_keep_copy(host_of(0));
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    write_beside(1, OLD_RECORDS, "original");
    for (int change = 0; snapshot_index_on(1) < SNAPSHOT_INDEX; change++) set_topic("retention.bytes", change % 2 ? "-1" : "1000000000");
    sim_run_for(f->sim, 6L * SIM_SECOND);
    sim_disk_set_outcome(host_of(1), SIM_DISK_DROP_ALL);
    sim_node_crash(host_of(1), SIM_CRASH_POWER);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_put_back(host_of(0));
    if (_i == HISTORY_IS_UNFLUSHED) sim_disk_write(host_of(1), "/data/" HISTORY_FILE, "", 0);
    if (_i == HISTORY_IS_TORN) ck_assert(sim_disk_flip_bit(host_of(1), METADATA_DIRECTORY "/quorum-state", HISTORY_POSITION, 0));
    start_old_copies();
    write_beside(2, 2 * OLD_RECORDS, "rewritten");
    sim_node_start(host_of(1));
    check_all_halt_and_name(1);
    recover_on(1);
    check_all_have(OLD_RECORDS, 0);
    fixture_end(f);
}
END_TEST

START_TEST(r_rollback_records_that_only_the_old_copy_got_stay)
{
    lose_history_but_on_node_1(0);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    start_old_copies();
    write_beside(2, OLD_RECORDS, "rewritten");
    sim_node_start(host_of(1));
    check_all_halt_and_name(1);
    recover_on(1);
    check_all_have(0, OLD_RECORDS);
    fixture_end(f);
}
END_TEST

START_TEST(r_rollback_the_log_of_a_keeper_that_was_down_does_not_lead)
{
    begin_on(3);
    sim_disk_keep_copy(host_of(0));
    sim_disk_keep_copy(host_of(1));
    set_topic("retention.bytes", "-1");
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    write_beside(1, OLD_RECORDS, "original");
    sim_run_for(f->sim, 6L * SIM_SECOND);
    for (int32_t node = 0; node < 2; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    for (int32_t node = 0; node < 2; node++) sim_disk_put_back_only(host_of(node), METADATA_DIRECTORY);
    for (int32_t node = 0; node < 2; node++) sim_node_start(host_of(node));
    AWAIT(proof_of(0) && proof_of(1));
    sim_node_start(host_of(2));
    check_all_halt_and_name(2);
    recover_on(2);
    check_all_have(OLD_RECORDS, 0);
    fixture_end(f);
}
END_TEST

static int64_t write_as_new_producer(void)
{
    struct init_producer_id_request request = {.transaction_timeout_ms = 1000, .producer_id = -1, .producer_epoch = -1};
    AWAIT(broker_node_is_active(f->nodes[0].broker) && state_on(0)->leader == 0);
    fixture_connect_to(f, 0);
    const int64_t id = ((const struct init_producer_id_response *)fixture_ask(f, API_INIT_PRODUCER_ID, 4, &request))->producer_id;
    fixture_fill(f, TOPIC, -1, 1, batch_of_producer(5, id, 0));
    return id;
}

enum proof { PROOF_IS_PRODUCER_IDS, PROOF_IS_ENTRY_OF_A_REPEATED_TERM, PROOF_IS_BROKER_EPOCH, PROOF_KINDS };

START_TEST(r_rollback_the_log_directory_proves_that_the_metadata_is_old)
{
    begin_on(1);
    sim_disk_keep_copy(host_of(0));
    if (_i != PROOF_IS_PRODUCER_IDS) restart(0);
    const int64_t used = write_as_new_producer();
    sim_run_for(f->sim, 100L * SIM_MS);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_put_back_only(host_of(0), METADATA_DIRECTORY);
    if (_i == PROOF_IS_BROKER_EPOCH) sim_disk_write(host_of(0), "/data/" HISTORY_FILE, "", 0);
    sim_node_start(host_of(0));
    check_all_halt_and_name(0);
    restart(0);
    check_all_halt_and_name(0);
    recover_on(0);
    ck_assert_int_gt(write_as_new_producer(), used);
    ck_assert_int_eq(replica_on(0).high_watermark, 11);
    restart(0);
    AWAIT(broker_node_is_active(f->nodes[0].broker));
    fixture_end(f);
}
END_TEST

START_TEST(r_rollback_across_a_recovery_moves_beyond_that_one)
{
    begin_on(1);
    sim_disk_keep_copy(host_of(0));
    recover_on(0);
    const int64_t used = write_as_new_producer();
    sim_run_for(f->sim, 100L * SIM_MS);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_put_back_only(host_of(0), METADATA_DIRECTORY);
    if (_i) sim_disk_write(host_of(0), "/data/" HISTORY_FILE, "", 0);
    sim_node_start(host_of(0));
    check_all_halt_and_name(0);
    recover_on(0);
    ck_assert_int_gt(write_as_new_producer(), used);
    fixture_end(f);
}
END_TEST

START_TEST(one_old_copy_among_three_is_no_rollback)
{
    begin_on(3);
    sim_disk_keep_copy(host_of(0));
    restart(2);
    fixture_fill(f, TOPIC, -1, OLD_RECORDS, fixture_batch("original"));
    AWAIT(fixture_is_active(f) && state_on(1)->isr_count == 3);
    sim_run_for(f->sim, 6L * SIM_SECOND);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    if (_i) sim_disk_put_back_only(host_of(0), METADATA_DIRECTORY);
    if (!_i) sim_disk_put_back(host_of(0));
    sim_node_start(host_of(0));
    check_all_have(OLD_RECORDS, 0);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a node halted for a rollback"), 0);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(r_rollback_two_old_nodes_outvote_the_third_and_all_halt_until_it_is_recovered, 0, WITNESS_KINDS),
        TEST_LOOP(q_compare_records_of_the_other_history_are_set_aside_whatever_their_epochs, 0, 6),
        TEST(r_rollback_the_log_of_a_keeper_that_was_down_does_not_lead),
        TEST_LOOP(r_rollback_a_witness_knows_the_terms_before_its_snapshot_after_a_power_cut, 0, HISTORY_LOSSES),
        TEST(r_rollback_records_that_only_the_old_copy_got_stay),
        TEST_LOOP(r_rollback_the_log_directory_proves_that_the_metadata_is_old, 0, PROOF_KINDS),
        TEST_LOOP(r_rollback_across_a_recovery_moves_beyond_that_one, 0, 2),
        TEST_LOOP(one_old_copy_among_three_is_no_rollback, 0, 2),
    };
    return check_main("rollback", tests, COUNT_OF(tests), NULL, NULL);
}
