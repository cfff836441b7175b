/* Q-POLICY and G-LOSS on whole nodes: topics that choose their flush policy, and power cuts of all their replicas. */
#include "tests/node/fixture/one_partition.h"

#include "broker/replication/replica_internal.h"
#include "common/mem.h"
#include "proto/codec.h"

#define GROUP "readers"
#define SETTINGS                                                                                                                           \
    "num.shards=1\nunclean.recovery.timeout.ms=20000\noffsets.topic.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n"

static const struct image_partition *state(void) { return &fixture_topic(f, 4, TOPIC)->partitions[0]; }
static enum flush_rule rule(void) { return (enum flush_rule)state()->flush_rule; }

static void set_policy(const char *policy, enum flush_rule expected)
{
    set_topic("flush.policy", policy);
    AWAIT(rule() == expected && replica_on(0).leader_epoch == state()->leader_epoch);
}

static void stall_logs(int64_t us)
{
    for (int32_t node = 0; node < 3; node++) sim_env_stall_commits(f->nodes[node].host.env, sim_now_us(f->sim) + us);
}

/* Ten records that were promised a flush, and twenty that only the page caches have. */
static void begin_with_tail(void)
{
    begin_with(SETTINGS, 3);
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("flushed"));
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    for (int32_t node = 0; node < 3; node++) ck_assert_int_eq(replica_on(node).durable_end, 10);
}

/* The nodes leave in the order 0, 1, 2, so the ELR has the last two. `spared` keeps its page cache. */
static void crash_replicas(int32_t spared)
{
    for (int32_t node = 0; node < 3; node++) {
        sim_disk_set_outcome(host_of(node), SIM_DISK_DROP_ALL);
        sim_node_crash(host_of(node), node == spared ? SIM_CRASH_PROCESS : SIM_CRASH_POWER);
        sim_run_for(f->sim, 100L * SIM_MS);
    }
}

static void restart_replicas(void)
{
    for (int32_t node = 0; node < 3; node++) sim_node_start(host_of(node));
    AWAIT(fixture_is_active(f) && state()->isr_count == 3);
    fixture_connect_to(f, state()->leader);
}

/* ---- what waits for a flush ---- */

START_TEST(only_a_topic_with_fsync_waits_for_the_disks)
{
    static const char *const nodes[] = {SETTINGS, SETTINGS "log.flush.policy=os"};
    begin_with(nodes[_i], 3);
    for (int round = 0; round < 4; round++) {
        const bool is_fsync = round % 2;
        set_policy(is_fsync ? "fsync" : "os", is_fsync ? FLUSH_FSYNC : FLUSH_OS);
        int64_t before_us = sim_now_us(f->sim);
        stall_logs(300L * SIM_MS);
        fixture_fill(f, TOPIC, -1, 1, fixture_batch("one"));
        ck_assert_int_eq(sim_now_us(f->sim) - before_us >= 300L * SIM_MS, is_fsync);
        ck_assert_int_eq(fixture_fetch(f, 11, TOPIC, 0, 0, "")->responses->partitions->high_watermark, round + 1);
    }
    fixture_end(f);
}
END_TEST

START_TEST(records_that_nobody_waits_for_are_flushed_soon)
{
    begin_with_tail();
    sim_run_for(f->sim, 1500L * SIM_MS);
    for (int32_t node = 0; node < 3; node++) ck_assert_int_eq(replica_on(node).durable_end, 30);
    fixture_end(f);
}
END_TEST

START_TEST(a_mebibyte_is_flushed_at_once_and_a_long_flush_of_many_is_no_hang)
{
    enum { VALUE_BYTES = 600000 };
    char *value = memset(mem_alloc(VALUE_BYTES + 1), 'v', VALUE_BYTES);
    begin_with(SETTINGS "log.flush.stall.ms=2000\nbroker.demotion.enable=false", 3);
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 2, fixture_batch(value));
    sim_run_for(f->sim, 100L * SIM_MS);
    ck_assert_int_eq(replica_on(0).durable_end, 2);
    stall_logs(2050L * SIM_MS);
    fixture_fill(f, TOPIC, -1, 2, fixture_batch(value));
    AWAIT(replica_on(0).durable_end == 4);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a log directory stalled"), 0);
    mem_free(value);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_fsync_counts_when_the_whole_isr_has_flushed)
{
    begin_with_tail();
    sim_env_stall_commits(f->nodes[2].host.env, sim_now_us(f->sim) + 400L * SIM_MS);
    set_topic("flush.policy", _i ? "fsync" : "node");
    sim_run_for(f->sim, 200L * SIM_MS);
    ck_assert_int_eq(rule(), FLUSH_PENDING);
    AWAIT(rule() == (_i ? FLUSH_FSYNC : FLUSH_BY_NODE));
    crash_replicas(NO_BROKER);
    restart_replicas();
    ck_assert(replica_on(0).log_end == 30 && state()->unclean_epoch == 0);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_a_new_replica_flushes_before_it_joins)
{
    begin_with(SETTINGS, 3);
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 30, fixture_batch("cached"));
    sim_env_stall_commits(f->nodes[3].host.env, sim_now_us(f->sim) + 400L * SIM_MS);
    ck_assert_int_eq(fixture_reassign(f, TOPIC, (int32_t[]){0, 1, 3}, 3), KAFKA_NONE);
    AWAIT(node_ids_contain(image_isr(state()), 3));
    ck_assert_int_eq(replica_on(3).durable_end, 30);
    fixture_end(f);
}
END_TEST

START_TEST(records_are_flushed_before_they_are_deleted)
{
    begin_with_tail();
    int64_t before_us = sim_now_us(f->sim);
    fixture_delete_records(f, TOPIC, _i ? -1 : 30);
    ck_assert_int_lt(sim_now_us(f->sim) - before_us, 700L * SIM_MS);
    for (int32_t node = 0; node < 3; node++) ck_assert(replica_on(node).log_start == 30 && replica_on(node).durable_end == 30);
    crash_replicas(NO_BROKER);
    restart_replicas();
    ck_assert(replica_on(0).log_start == 30 && replica_on(0).log_end == 30);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_retention_and_compaction_wait_for_the_flush)
{
    begin_with(SETTINGS "log.cleaner.backoff.ms=20\nlog.retention.check.interval.ms=20", 3);
    set_topic("internal.segment.bytes", "1000");
    set_topic(_i ? "cleanup.policy" : "retention.bytes", _i ? "compact" : "0");
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 100, batch_of_value(1, 0, "newer"));
    sim_run_for(f->sim, 400L * SIM_MS);
    ck_assert(replica_on(0).log_start == 0 && replica_on(0).cleaned_end == 0);
    AWAIT(replica_on(0).log_start + replica_on(0).cleaned_end > 0);
    ck_assert_int_eq(replica_on(0).durable_end, 100);
    fixture_end(f);
}
END_TEST

/* ---- elections ---- */

START_TEST(q_policy_one_page_cache_is_enough_and_no_flushed_record_is_lost)
{
    begin_with_tail();
    crash_replicas(_i - 1);
    restart_replicas();
    for (int32_t node = 0; node < 3; node++) AWAIT(replica_on(node).high_watermark == (_i > 0 ? 30 : 10));
    ck_assert(state()->unclean_epoch > 0 && rule() == FLUSH_OS && !state()->has_crashed_elr);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_the_longest_log_leads_also_if_it_starts_earlier)
{
    begin_with(SETTINGS "log.retention.check.interval.ms=3600000", 3);
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("flushed"));
    for (int32_t node = 1; node < 3; node++) {
        const struct replica *replica = replica_find(first_replicas(f->nodes[node].broker), topic_id, 0);
        AWAIT(replica->partition.high_watermark == 10);
        ck_assert(plog_advance_start(replica_use_log(replica), 5));
        replica_feed_log(replica, PARTITION_TRIMMED, 5);
    }
    sim_run_for(f->sim, SIM_SECOND);
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    crash_replicas(0);
    restart_replicas();
    ck_assert_int_eq(replica_on(state()->leader).log_end, 30);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_a_survivor_does_not_wait_for_the_nodes_that_recovery_has_given_up)
{
    f = fixture_create_nodes(SETTINGS, 3);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1, 2}, 3);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_topic("min.insync.replicas", "3");
    set_topic("flush.policy", "os");
    AWAIT(fixture_topic(f, 0, TOPIC)->partitions->flush_rule == FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    for (int32_t node = 0; node < 3; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    f->nodes[0].before_start = fixture_recover_node;
    sim_node_start(host_of(0));
    AWAIT(f->nodes[0].broker && replica_on(0).role == PARTITION_LEADER);
    ck_assert_int_eq(replica_on(0).log_end, 20);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_the_election_waits_for_the_whole_elr_and_a_while_for_the_others)
{
    begin_with_tail();
    const int32_t late = _i;
    crash_replicas(late);
    for (int32_t node = 0; node < 3; node++)
        if (node != late) sim_node_start(host_of(node));
    AWAIT(state()->isr_count == 0 && state()->has_crashed_elr);
    const bool is_eligible = node_ids_contain(image_elr(state()), late);
    ck_assert_int_eq(is_eligible, late > 0);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(state()->leader, NO_LEADER);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(state()->leader == NO_LEADER, is_eligible);
    sim_node_start(host_of(late));
    AWAIT(state()->isr_count == 3);
    fixture_end(f);
}
END_TEST

START_TEST(q_policy_fsync_on_nodes_that_do_not_flush_survives_with_a_clean_election)
{
    begin_with(SETTINGS "log.flush.policy=os", 3);
    set_policy("fsync", FLUSH_FSYNC);
    fixture_fill(f, TOPIC, -1, 30, fixture_batch("flushed"));
    crash_replicas(NO_BROKER);
    restart_replicas();
    ck_assert(replica_on(0).log_end == 30 && state()->unclean_epoch == 0);
    fixture_end(f);
}
END_TEST

/* ---- groups ---- */

static const void *ask_coordinator(const char *topic, int16_t api_key, int16_t version, const void *request)
{
    AWAIT(fixture_topic(f, 4, topic) && fixture_topic(f, 4, topic)->partitions[0].leader != NO_LEADER);
    fixture_connect_to(f, fixture_topic(f, 4, topic)->partitions[0].leader);
    return fixture_ask(f, api_key, version, request);
}

static void make_coordinator(int8_t key_type, struct slice key)
{
    struct find_coordinator_request request = {
        .key = SLICE_LITERAL(""), .key_type = key_type, .coordinator_keys = &key, .coordinator_keys_count = 1};
    AWAIT(((const struct find_coordinator_response *)fixture_ask(f, API_FIND_COORDINATOR, 6, &request))->coordinators->error_code ==
          KAFKA_NONE);
}

static void commit(const char *group, int64_t offset)
{
    struct offset_commit_request_partitions partition = {.committed_offset = offset, .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request;
    codec_set_defaults(KMSG_OFFSET_COMMIT_REQUEST, &request);
    request.group_id = slice_str(group);
    request.topics = &topic;
    request.topics_count = 1;
    AWAIT(((const struct offset_commit_response *)ask_coordinator("__consumer_offsets", API_OFFSET_COMMIT, 7, &request))
              ->topics->partitions->error_code == KAFKA_NONE);
}

static int64_t committed(const char *group)
{
    struct offset_fetch_request request = {.group_id = slice_str(group), .topics_count = -1};
    const struct offset_fetch_response *response = NULL;
    AWAIT((response = ask_coordinator("__consumer_offsets", API_OFFSET_FETCH, 7, &request))->error_code == KAFKA_NONE);
    return response->topics->partitions->committed_offset;
}

/* Each crash leaves a longer log, so the metadata has to forget the first loss. */
static void crash_often(void)
{
    for (int i = 0; i <= LOG_LOSSES_MAX; i++) {
        fixture_connect_to(f, state()->leader);
        fixture_fill(f, TOPIC, -1, 30, fixture_batch("more"));
        sim_run_for(f->sim, 3L * SIM_SECOND);
        crash_replicas(NO_BROKER);
        restart_replicas();
    }
}

START_TEST(g_loss_a_group_goes_back_to_where_the_log_went_on)
{
    begin_with(SETTINGS, 3);
    make_coordinator(0, SLICE_LITERAL(GROUP));
    commit("behind", 5);
    fixture_connect_to(f, 0);
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("flushed"));
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    commit(GROUP, 30);
    crash_replicas(NO_BROKER);
    restart_replicas();
    ck_assert_int_eq(replica_on(0).log_end, 10);
    fixture_fill(f, TOPIC, -1, 40, fixture_batch("others at the same offsets"));
    ck_assert(committed(GROUP) == 10 && committed("behind") == 5);
    /* A coordinator whose clock is behind must not take a new commit for an old one. */
    for (int32_t node = 0; node < 5; node++) sim_node_shift_wall_clock(host_of(node), -60000);
    commit("later", 50);
    ck_assert_int_eq(committed("later"), 50);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    crash_often();
    ck_assert(committed(GROUP) == 10 && committed("behind") == 5 && committed("later") == 50);
    fixture_end(f);
}
END_TEST

static void make_coordinator_elsewhere(void)
{
    make_coordinator(0, SLICE_LITERAL(GROUP));
    ck_assert_int_eq(fixture_reassign(f, "__consumer_offsets", (int32_t[]){3}, 1), KAFKA_NONE);
    AWAIT(fixture_topic(f, 4, "__consumer_offsets") && fixture_topic(f, 4, "__consumer_offsets")->partitions->replica_count == 1);
}

static void lose_committed_tail(void)
{
    make_coordinator_elsewhere();
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("flushed"));
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    commit(GROUP, 30);
    crash_replicas(NO_BROKER);
}

START_TEST(g_loss_a_consumer_that_starts_before_the_election_gets_an_epoch_or_waits)
{
    struct offset_fetch_request_topics topic = {SLICE_LITERAL(TOPIC), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct offset_fetch_request request = {.group_id = SLICE_LITERAL(GROUP), .topics = &topic, .topics_count = 1};
    const struct offset_fetch_response *response = NULL;
    begin_with(SETTINGS, 3);
    lose_committed_tail();
    for (int32_t node = 1; node < 3; node++) sim_node_start(host_of(node));
    AWAIT(state()->has_crashed_elr && state()->leader == NO_LEADER);
    AWAIT((response = ask_coordinator("__consumer_offsets", API_OFFSET_FETCH, 5, &request))->error_code == KAFKA_NONE);
    int32_t epoch = response->topics->partitions->committed_leader_epoch;
    response = ask_coordinator("__consumer_offsets", API_OFFSET_FETCH, 4, &request);
    ck_assert_int_eq(response->error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    sim_node_start(host_of(0));
    AWAIT(state()->isr_count == 3);
    fixture_connect_to(f, state()->leader);
    fixture_fill(f, TOPIC, -1, 40, fixture_batch("others at the same offsets"));
    ck_assert_int_eq(replica_manager_epoch_end(first_replicas(f->nodes[state()->leader].broker), topic_id, 0, -1, epoch).end_offset, 10);
    fixture_end(f);
}
END_TEST

START_TEST(g_loss_a_group_goes_back_after_an_election_that_the_topic_allows_to_be_unclean)
{
    begin_with(SETTINGS, 3);
    set_topic("unclean.leader.election.enable", "true");
    lose_committed_tail();
    sim_node_start(host_of(0));
    AWAIT(state()->leader == 0 && state()->unclean_epoch > 0);
    ck_assert_int_eq(committed(GROUP), 10);
    fixture_end(f);
}
END_TEST

/* Node 2 starts with ten records, and the nodes that have all thirty are down. */
static void start_replica_that_is_out_of_sync(void)
{
    make_coordinator_elsewhere();
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("on all replicas"));
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    AWAIT(state()->isr_count == 2);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("on two"));
    commit(GROUP, 30);
    for (int32_t node = 0; node < 2; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    sim_node_start(host_of(2));
}

START_TEST(g_loss_a_group_goes_back_when_a_replica_leads_that_was_out_of_sync)
{
    begin_with(SETTINGS, 3);
    set_topic("unclean.leader.election.enable", "true");
    start_replica_that_is_out_of_sync();
    AWAIT(state()->leader == 2);
    AWAIT(committed(GROUP) == 10);
    fixture_end(f);
}
END_TEST

static int16_t elect_uncleanly(bool names_partition, int32_t timeout_ms)
{
    struct elect_leaders_request_topic_partitions topic = {SLICE_LITERAL(TOPIC), .partitions = &(int32_t){0}, .partitions_count = 1};
    struct elect_leaders_request request = {
        .election_type = 1, .topic_partitions = &topic, .topic_partitions_count = names_partition ? 1 : -1, .timeout_ms = timeout_ms};
    const struct elect_leaders_response *response = fixture_ask(f, API_ELECT_LEADERS, 2, &request);
    const struct elect_leaders_response_replica_election_results *result = response->replica_election_results;
    while (!slice_equal(result->topic, SLICE_LITERAL(TOPIC))) result++;
    ck_assert_int_eq(result->partition_result_count, 1);
    return result->partition_result->error_code;
}

/* The broker is active a moment before its report of the log arrives. */
START_TEST(g_loss_a_group_goes_back_when_an_operator_elects_a_broker_that_has_just_started)
{
    begin_with(SETTINGS, 3);
    start_replica_that_is_out_of_sync();
    fixture_connect_to(f, 4);
    for (int64_t until_us = sim_now_us(f->sim) + (60L * SIM_SECOND); !image_is_active(broker_node_image(f->nodes[4].broker), 2);) {
        ck_assert_int_lt(sim_now_us(f->sim), until_us);
        sim_run_for(f->sim, 100);
    }
    if (_i == 2) ck_assert_int_eq(elect_uncleanly(true, 0), KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    int64_t before_us = sim_now_us(f->sim);
    ck_assert_int_eq(elect_uncleanly(_i > 0, 60000), KAFKA_NONE);
    ck_assert_int_lt(sim_now_us(f->sim) - before_us, 500L * SIM_MS);
    AWAIT(committed(GROUP) == 10);
    fixture_end(f);
}
END_TEST

START_TEST(g_loss_a_group_goes_back_after_a_power_cut_of_nodes_that_do_not_flush)
{
    begin_with(SETTINGS "log.flush.policy=os", _i ? 3 : 1);
    set_topic("min.insync.replicas", "1");
    make_coordinator_elsewhere();
    fixture_fill(f, TOPIC, -1, 30, fixture_batch("cached"));
    commit(GROUP, 30);
    crash_replicas(NO_BROKER);
    for (int32_t node = 0; node < 3; node++) sim_node_start(host_of(node));
    AWAIT(state()->unclean_epoch > 0);
    AWAIT(committed(GROUP) == 0);
    fixture_end(f);
}
END_TEST

static const struct read_share_group_state_response_partitions *read_share_state(void)
{
    struct read_share_group_state_request_partitions partition = {.leader_epoch = state()->leader_epoch};
    struct read_share_group_state_request_topics topic = {topic_id, &partition, 1};
    struct read_share_group_state_request request = {SLICE_LITERAL(GROUP), &topic, 1};
    const struct read_share_group_state_response *response = NULL;
    AWAIT((response = ask_coordinator("__share_group_state", API_READ_SHARE_GROUP_STATE, 0, &request))->results->partitions->error_code ==
          KAFKA_NONE);
    return response->results->partitions;
}

static void initialize_share_state(int32_t state_epoch, int64_t start)
{
    struct initialize_share_group_state_request_partitions partition = {.state_epoch = state_epoch, .start_offset = start};
    struct initialize_share_group_state_request_topics topic = {topic_id, &partition, 1};
    struct initialize_share_group_state_request request = {SLICE_LITERAL(GROUP), &topic, 1};
    AWAIT(((const struct initialize_share_group_state_response *)ask_coordinator("__share_group_state", API_INITIALIZE_SHARE_GROUP_STATE, 0,
                                                                                 &request))
              ->results->partitions->error_code == KAFKA_NONE);
}

START_TEST(g_loss_a_share_group_forgets_the_records_that_are_gone)
{
    char key[128], id[UUID_TEXT_SIZE];
    begin_with(SETTINGS, 3);
    uuid_text(topic_id, id);
    (void)snprintf(key, sizeof key, GROUP ":%s:0", id);
    make_coordinator(2, slice_str(key));
    initialize_share_state(1, 0);
    fixture_connect_to(f, 0);
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("flushed"));
    set_policy("os", FLUSH_OS);
    fixture_fill(f, TOPIC, -1, 20, fixture_batch("cached"));
    struct write_share_group_state_request_state_batches accepted = {.first_offset = _i ? 26 : 8, .last_offset = 29, 2, 1};
    struct write_share_group_state_request_partitions partition = {.state_epoch = 1,
                                                                   .leader_epoch = state()->leader_epoch,
                                                                   .start_offset = _i ? 25 : 5,
                                                                   .state_batches = &accepted,
                                                                   .state_batches_count = 1};
    struct write_share_group_state_request request = {SLICE_LITERAL(GROUP),
                                                      &(struct write_share_group_state_request_topics){topic_id, &partition, 1}, 1};
    const struct write_share_group_state_response *written =
        ask_coordinator("__share_group_state", API_WRITE_SHARE_GROUP_STATE, 1, &request);
    ck_assert_int_eq(written->results->partitions->error_code, KAFKA_NONE);
    crash_replicas(NO_BROKER);
    restart_replicas();
    if (_i) crash_often();
    const struct read_share_group_state_response_partitions *found = read_share_state();
    ck_assert(found->start_offset == (_i ? 10 : 5) && found->state_batches_count == !_i);
    if (!_i) ck_assert(found->state_batches->first_offset == 8 && found->state_batches->last_offset == 9);
    initialize_share_state(2, 500);
    ck_assert_int_eq(read_share_state()->start_offset, 500);
    fixture_end(f);
}
END_TEST

/* ---- who may have a policy ---- */

START_TEST(internal_topics_refuse_the_setting)
{
    f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "_schemas", 1), KAFKA_NONE);
    ck_assert_int_eq(fixture_alter_config(f, 1, RESOURCE_TOPIC, "_schemas", "flush.policy", 0, "os"), KAFKA_INVALID_CONFIG);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(only_a_topic_with_fsync_waits_for_the_disks, 0, 2),
        TEST(records_that_nobody_waits_for_are_flushed_soon),
        TEST(a_mebibyte_is_flushed_at_once_and_a_long_flush_of_many_is_no_hang),
        TEST_LOOP(q_policy_fsync_counts_when_the_whole_isr_has_flushed, 0, 2),
        TEST(q_policy_a_new_replica_flushes_before_it_joins),
        TEST_LOOP(records_are_flushed_before_they_are_deleted, 0, 2),
        TEST_LOOP(q_policy_retention_and_compaction_wait_for_the_flush, 0, 2),
        TEST_LOOP(q_policy_one_page_cache_is_enough_and_no_flushed_record_is_lost, 0, 4),
        TEST(q_policy_the_longest_log_leads_also_if_it_starts_earlier),
        TEST(q_policy_a_survivor_does_not_wait_for_the_nodes_that_recovery_has_given_up),
        TEST_LOOP(q_policy_the_election_waits_for_the_whole_elr_and_a_while_for_the_others, 0, 2),
        TEST(q_policy_fsync_on_nodes_that_do_not_flush_survives_with_a_clean_election),
        TEST(g_loss_a_group_goes_back_to_where_the_log_went_on),
        TEST(g_loss_a_consumer_that_starts_before_the_election_gets_an_epoch_or_waits),
        TEST(g_loss_a_group_goes_back_after_an_election_that_the_topic_allows_to_be_unclean),
        TEST(g_loss_a_group_goes_back_when_a_replica_leads_that_was_out_of_sync),
        TEST_LOOP(g_loss_a_group_goes_back_when_an_operator_elects_a_broker_that_has_just_started, 0, 3),
        TEST_LOOP(g_loss_a_group_goes_back_after_a_power_cut_of_nodes_that_do_not_flush, 0, 2),
        TEST_LOOP(g_loss_a_share_group_forgets_the_records_that_are_gone, 0, 2),
        TEST(internal_topics_refuse_the_setting),
    };
    return check_main("flush_policy", tests, COUNT_OF(tests), NULL, NULL);
}
