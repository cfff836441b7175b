/* The transaction coordinators of whole nodes: requests, verification, and markers that reach their partitions whatever fails.
 * tests/unit/coordinators/transactions/test_transactions.c tests a coordinator by itself. */
#include "tests/node/fixture/nodes.h"

#include "broker/coordinators/transactions/txn_coordinator.h"
#include "common/metrics.h"
#include "tests/support/suite.h"

#define ID    SLICE_LITERAL("shop")
#define TOPIC "orders"

static struct fixture *f;
static struct txn_producer producer;
static int32_t coordinator, leader, third; /* as they are at first */

/* ---- what a client does ---- */

static int32_t leader_of(const char *topic) { return fixture_topic(f, third, topic)->partitions[0].leader; }

static void *ask_leader_of(const char *topic, int16_t api_key, int16_t version, const void *request)
{
    fixture_connect_to(f, leader_of(topic));
    caller_send(&f->caller, api_key, version, request);
    return caller_answer(&f->caller);
}

static void init_producer(void)
{
    const struct init_producer_id_request request = {
        .transactional_id = ID, .transaction_timeout_ms = 600000, .producer_id = -1, .producer_epoch = -1};
    const struct init_producer_id_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_INIT_PRODUCER_ID, 4, &request);
    ck_assert_int_eq(response->error_code, KAFKA_NONE);
    producer = (struct txn_producer){response->producer_id, response->producer_epoch};
}

/* Adds the first `count` partitions of TOPIC, which has one. */
static const struct add_partitions_to_txn_response_results_by_partition *add_partitions(int16_t version, int32_t count)
{
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {SLICE_LITERAL(TOPIC), (int32_t[]){0, 1}, count};
    const struct add_partitions_to_txn_request request = {NULL, 0, ID, producer.id, producer.epoch, &topic, 1};
    const struct add_partitions_to_txn_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_ADD_PARTITIONS_TO_TXN, version, &request);
    return response->results_by_topic_v3_and_below->results_by_partition;
}

static int16_t produce(int16_t version, int32_t sequence)
{
    const struct record_batch_spec spec = {
        .is_transactional = true, .producer_id = producer.id, .producer_epoch = producer.epoch, .base_sequence = sequence};
    struct record_batch_builder builder;
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, env_wall_ms(f->client.env), SLICE_NULL, SLICE_LITERAL("value"), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL(TOPIC), .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {
        .transactional_id = ID, .acks = -1, .timeout_ms = 10000, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *response = ask_leader_of(TOPIC, API_PRODUCE, version, &request);
    buf_unref(batch);
    return response->responses->partition_responses->error_code;
}

static void commit(int16_t version)
{
    const struct end_txn_response *response =
        ask_leader_of(TRANSACTIONS_TOPIC, API_END_TXN, version, &(struct end_txn_request){ID, producer.id, producer.epoch, true});
    ck_assert_int_eq(response->error_code, KAFKA_NONE);
    if (version >= 5) producer = (struct txn_producer){response->producer_id, response->producer_epoch};
}

static const struct describe_transactions_response_transaction_states *describe(struct slice id)
{
    const struct describe_transactions_response *response =
        ask_leader_of(TRANSACTIONS_TOPIC, API_DESCRIBE_TRANSACTIONS, 0, &(struct describe_transactions_request){&id, 1});
    return response->transaction_states;
}

static bool is_open(void)
{
    struct replica_open_txn txn;
    struct uuid id = fixture_topic(f, third, TOPIC)->id;
    return replica_manager_open_txn(replicas_with(f->nodes[leader_of(TOPIC)].broker, id, 0), id, 0, producer.id, &txn);
}

static void expect_state_after(int64_t seconds, const char *state)
{
    sim_run_for(f->sim, seconds * SIM_SECOND);
    struct slice found = describe(ID)->transaction_state;
    ck_assert_msg(slice_equal_str(found, state), "the state is '%.*s', not %s", SLICE_ARG(found), state);
}

/* The first series of the metric. */
static int measured(int32_t node, enum metric_id id)
{
    struct metrics metrics;
    metrics_init(&metrics, 100);
    measure_all_shards(f->nodes[node].broker, &metrics);
    int value = (int)metrics.series[id].first->value;
    metrics_deinit(&metrics);
    return value;
}

static void start_cluster(int32_t count, int32_t replicas)
{
    f = fixture_create_nodes("transaction.state.log.num.partitions=1\noffsets.topic.num.partitions=1\n", count);
    caller_send(&f->caller, API_FIND_COORDINATOR, 3, &(struct find_coordinator_request){.key = ID, .key_type = 1});
    const struct find_coordinator_response *found = caller_answer(&f->caller);
    ck_assert_int_eq(found->error_code, KAFKA_NONE);
    coordinator = found->node_id;
    leader = (coordinator + 1) % count;
    third = (coordinator + 2) % count;
    fixture_create_topic_on(f, TOPIC, (int32_t[]){leader, third}, replicas);
    sim_run_for(f->sim, SIM_SECOND);
    init_producer();
}

static void end_cluster(void) { fixture_end(f); }

static void crash(int32_t node, enum sim_crash how) { sim_node_crash(f->nodes[node].host.node, how); }

/* ---- requests: on one node the coordinator is called, on three it is asked over the network ---- */

START_TEST(v1_takes_batches_only_for_added_partitions)
{
    start_cluster(1 + 2 * _i, 1);
    ck_assert_int_eq(produce(11, 0), KAFKA_TRANSACTION_ABORTABLE);
    const struct add_partitions_to_txn_response_results_by_partition *results = add_partitions(3, 2);
    ck_assert_int_eq(results[0].partition_error_code, KAFKA_OPERATION_NOT_ATTEMPTED);
    ck_assert_int_eq(results[1].partition_error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_int_eq(produce(10, 0), KAFKA_INVALID_TXN_STATE);
    for (int32_t sequence = 0; sequence < 3; sequence++) {
        ck_assert_int_eq(add_partitions(0, 1)->partition_error_code, KAFKA_NONE);
        ck_assert_int_eq(produce(10, sequence), KAFKA_NONE);
        ck_assert(is_open());
        commit(1);
    }
    expect_state_after(1, "CompleteCommit");
    ck_assert(!is_open());
    ck_assert_int_eq(measured(leader, METRIC_TXN_VERIFICATION_FAILURES), 2);
    ck_assert_int_eq(measured(coordinator, METRIC_TRANSACTIONS_ENDED), 3);
}
END_TEST

START_TEST(v2_goes_from_one_transaction_to_the_next_without_a_timer)
{
    start_cluster(1 + 2 * _i, 1);
    sim_net_set_delay(f->sim, 1, 2);
    for (int32_t i = 0; i < f->node_count; i++) sim_disk_set_commit_latency(f->nodes[i].host.node, 1, 2);
    int64_t began_us = sim_now_us(f->sim);
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
        commit(5);
    }
    ck_assert_int_eq(producer.epoch, 20);
    ck_assert_int_lt(sim_now_us(f->sim) - began_us, 100 * SIM_MS);
}
END_TEST

START_TEST(a_new_producer_aborts_and_fences_the_old_one)
{
    start_cluster(1 + 2 * _i, 1);
    struct txn_producer zombie = producer;
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    init_producer();
    ck_assert(!is_open());
    producer = zombie;
    ck_assert_int_eq(produce(12, 1), KAFKA_INVALID_PRODUCER_EPOCH);
    ck_assert_int_eq(add_partitions(1, 1)->partition_error_code, KAFKA_INVALID_PRODUCER_EPOCH);
    ck_assert_int_eq(add_partitions(2, 1)->partition_error_code, KAFKA_PRODUCER_FENCED);
}
END_TEST

START_TEST(offsets_can_be_added_before_any_group_exists)
{
    start_cluster(1, 1);
    const struct add_offsets_to_txn_request request = {ID, producer.id, producer.epoch, SLICE_LITERAL("readers")};
    for (int i = 0; i < 2; i++) {
        const struct add_offsets_to_txn_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_ADD_OFFSETS_TO_TXN, 0, &request);
        ck_assert_int_eq(response->error_code, i == 0 ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE);
        sim_run_for(f->sim, SIM_SECOND);
    }
    ck_assert(slice_equal_str(describe(ID)->topics->topic, OFFSETS_TOPIC));
    commit(1);
    expect_state_after(1, "CompleteCommit");
}
END_TEST

static int16_t take_id(int number)
{
    char id[32];
    (void)snprintf(id, sizeof id, "sink-%d", number);
    const struct init_producer_id_request request = {
        .transactional_id = slice_str(id), .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    return ((const struct init_producer_id_response *)fixture_ask(f, API_INIT_PRODUCER_ID, 4, &request))->error_code;
}

/* The pool holds about 250 ids of one user. A new one comes every 20 seconds, for twice as long. */
START_TEST(a_sink_that_takes_an_id_for_each_checkpoint_is_never_refused)
{
    f = fixture_create_nodes("transaction.state.log.num.partitions=1\nnum.shards=1\n", 1);
    (void)fixture_ask(f, API_FIND_COORDINATOR, 3, &(struct find_coordinator_request){.key = ID, .key_type = 1});
    sim_run_for(f->sim, SIM_SECOND);
    env_budgets(f->nodes[0].host.env)->pools[BUDGET_TRANSACTION_BYTES]->size = 100000;
    for (int checkpoint = 0; checkpoint < 500; checkpoint++) {
        ck_assert_int_eq(take_id(checkpoint), KAFKA_NONE);
        sim_run_for(f->sim, 20 * SIM_SECOND);
    }
    ck_assert_uint_gt(sim_mark_count(f->sim, "transactions: ids expired early"), 0);
}
END_TEST

START_TEST(a_default_quota_spares_verifications_and_markers)
{
    start_cluster(3, 1);
    fixture_set_quota(f, NULL, "request_percentage", 0.1);
    sim_run_for(f->sim, SIM_SECOND);
    sim_set_work(f->sim, 5 * 1000000);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    commit(5);
    expect_state_after(1, "CompleteCommit");
    for (int i = 0; i < 2; i++) {
        struct metrics metrics;
        metrics_init(&metrics, 100);
        measure_all_shards(f->nodes[i ? leader : coordinator].broker, &metrics);
        double throttled = 0;
        for (const struct metric_sample *api = metrics.series[METRIC_REQUESTS_THROTTLED].first; api; api = api->next) {
            ck_assert(!slice_equal_str(api->labels[0], i ? "WriteTxnMarkers" : "AddPartitionsToTxn"));
            throttled += api->value;
        }
        ck_assert(throttled > 0); /* the client's requests */
        metrics_deinit(&metrics);
    }
}
END_TEST

/* The number of ids, or the error as a negative number. */
static int listed(const char *state, int64_t producer_id, int64_t duration_ms, const char *pattern)
{
    const struct list_transactions_request request = {.state_filters = (struct slice[]){slice_str(state)},
                                                      .state_filters_count = state != NULL,
                                                      .producer_id_filters = (int64_t[]){INT64_MAX, INT64_MAX - 1, producer_id},
                                                      .producer_id_filters_count = producer_id < 0 ? 0 : 3,
                                                      .duration_filter = duration_ms,
                                                      .transactional_id_pattern = slice_str(pattern)};
    const struct list_transactions_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_LIST_TRANSACTIONS, 2, &request);
    ck_assert_int_eq(response->unknown_state_filters_count, state && strcmp(state, "Odd") == 0);
    return response->error_code ? -response->error_code : response->transaction_states_count;
}

START_TEST(transactions_are_listed_by_their_filters)
{
    start_cluster(1, 1);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    expect_state_after(5, "Ongoing");
    ck_assert_int_eq(listed(NULL, -1, -1, NULL), 1);
    ck_assert_int_eq(listed("Ongoing", producer.id, 4000, "s.*p"), 1);
    ck_assert_int_eq(listed("Empty", -1, -1, NULL), 0);
    ck_assert_int_eq(listed("Odd", -1, -1, NULL), 0);
    ck_assert_int_eq(listed(NULL, producer.id + 1, -1, NULL), 0);
    ck_assert_int_eq(listed(NULL, -1, 6000, NULL), 0);
    ck_assert_int_eq(listed(NULL, -1, -1, "sho"), 0);
    ck_assert_int_eq(listed(NULL, -1, -1, "("), -KAFKA_INVALID_REGULAR_EXPRESSION);
    ck_assert_int_eq(describe(SLICE_LITERAL("other"))->error_code, KAFKA_TRANSACTIONAL_ID_NOT_FOUND);
    ck_assert_int_eq(describe(SLICE_LITERAL(""))->error_code, KAFKA_INVALID_REQUEST);
}
END_TEST

/* ---- markers ---- */

START_TEST(a_marker_follows_the_leader)
{
    start_cluster(3, 2);
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, TOPIC, "min.insync.replicas", 0, "1"), KAFKA_NONE);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    commit(5);
    crash(leader, _i ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
    expect_state_after(14, "CompleteCommit");
    ck_assert(leader_of(TOPIC) == third && !is_open());
    ck_assert_int_gt(measured(coordinator, METRIC_TXN_MARKER_RETRIES), 0);
}
END_TEST

static void commit_without_leader(void)
{
    start_cluster(3, 1);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    crash(leader, SIM_CRASH_PROCESS);
    expect_state_after(15, "Ongoing");
    commit(5);
    expect_state_after(20, "PrepareCommit");
    ck_assert_int_eq(measured(coordinator, METRIC_TXN_MARKERS_PENDING), 1);
}

START_TEST(t_atom_a_marker_waits_for_its_partition_and_survives_its_coordinator)
{
    commit_without_leader();
    ck_assert_int_eq(add_partitions(3, 1)->partition_error_code, KAFKA_CONCURRENT_TRANSACTIONS);
    if (_i) crash(coordinator, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[leader].host.node);
    expect_state_after(30, "CompleteCommit");
    ck_assert(!is_open());
}
END_TEST

START_TEST(a_stuck_marker_does_not_occupy_the_connections_between_brokers)
{
    start_cluster(3, 1);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    crash(leader, SIM_CRASH_PROCESS);
    expect_state_after(15, "Ongoing");
    commit(5);
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {SLICE_LITERAL(TOPIC), (int32_t[]){0}, 1};
    struct add_partitions_to_txn_request_transactions next = {
        .transactional_id = ID, .producer_id = producer.id, .producer_epoch = producer.epoch, .topics = &topic, .topics_count = 1};
    const struct add_partitions_to_txn_request request = {
        .transactions = &next, .transactions_count = 1, .v3_and_below_transactional_id = SLICE_LITERAL("")};
    int64_t began_us = sim_now_us(f->sim);
    for (int i = 0; i < 3; i++) { /* only the first one waits */
        const struct add_partitions_to_txn_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_ADD_PARTITIONS_TO_TXN, 5, &request);
        ck_assert_int_eq(response->results_by_transaction->topic_results->results_by_partition->partition_error_code,
                         KAFKA_CONCURRENT_TRANSACTIONS);
        ck_assert_int_lt(llabs((sim_now_us(f->sim) - began_us) / SIM_MS - TXN_MARKERS_SLOW_MS), 200);
    }
}
END_TEST

static void delete_topic(void)
{
    const struct delete_topics_request request = {.topic_names = &SLICE_LITERAL(TOPIC), .topic_names_count = 1, .timeout_ms = 10000};
    const struct delete_topics_response *response = ask_leader_of(TRANSACTIONS_TOPIC, API_DELETE_TOPICS, 4, &request);
    ck_assert_int_eq(response->responses->error_code, KAFKA_NONE);
}

START_TEST(a_deleted_topic_needs_no_marker)
{
    commit_without_leader();
    delete_topic();
    expect_state_after(1, "CompleteCommit");
}
END_TEST

START_TEST(a_topic_that_was_created_again_gets_the_marker)
{
    start_cluster(3, 1);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    delete_topic();
    fixture_create_topic_on(f, TOPIC, &third, 1);
    expect_state_after(1, "Ongoing");
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    commit(5);
    expect_state_after(1, "CompleteCommit");
    ck_assert(!is_open());
}
END_TEST

/* Sends what the coordinator would send. */
static int16_t write_marker(int64_t round, int32_t leader_epoch)
{
    struct write_txn_markers_request_topics topic = {SLICE_LITERAL(TOPIC), (int32_t[]){0}, 1, &leader_epoch, 1};
    struct write_txn_markers_request_markers marker = {
        .producer_id = producer.id, .producer_epoch = producer.epoch, .topics = &topic, .topics_count = 1};
    const struct write_txn_markers_request request = {&marker, 1, coordinator,
                                                      image_broker_get(broker_node_image(f->broker), coordinator)->epoch, round};
    const struct write_txn_markers_response *response = ask_leader_of(TOPIC, API_WRITE_TXN_MARKERS, 2, &request);
    return response->markers->topics->partitions->error_code;
}

START_TEST(t_late_a_late_marker_does_not_end_the_next_transaction)
{
    start_cluster(3, 1);
    ck_assert_int_eq(write_marker(2, 0), KAFKA_NONE);
    ck_assert_int_eq(add_partitions(3, 1)->partition_error_code, KAFKA_NONE);
    ck_assert_int_eq(produce(10, 0), KAFKA_NONE);
    ck_assert_int_eq(write_marker(1, 0), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(write_marker(2, -1), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert(is_open());
}
END_TEST

START_TEST(a_batch_is_refused_while_its_coordinator_is_silent)
{
    start_cluster(3, 1);
    crash(coordinator, SIM_CRASH_POWER);
    ck_assert_int_eq(produce(12, 0), KAFKA_NOT_ENOUGH_REPLICAS);
    expect_state_after(30, "Empty");
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
}
END_TEST

static int32_t brokers_listed_for(const char *software)
{
    fixture_connect_to(f, third);
    (void)fixture_ask(
        f, API_API_VERSIONS, 3,
        &(struct api_versions_request){.client_software_name = slice_str(software), .client_software_version = SLICE_LITERAL("1")});
    const struct metadata_response *response = fixture_ask(f, API_METADATA, 12, &(struct metadata_request){0});
    return response->brokers_count;
}

START_TEST(librdkafka_sees_a_dead_broker_for_as_long_as_on_kafka)
{
    start_cluster(3, 2);
    crash(leader, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(leader_of(TOPIC), third);
    ck_assert_int_eq(brokers_listed_for("apache-kafka-java"), 2);
    ck_assert_int_eq(brokers_listed_for("librdkafka"), 3);
    ck_assert_int_eq(brokers_listed_for("confluent-kafka-python"), 3);
    sim_run_for(f->sim, 9 * SIM_SECOND);
    ck_assert_int_eq(brokers_listed_for("librdkafka"), 2);
}
END_TEST

/* By its timeout, or by its producer. */
START_TEST(a_transaction_ends_on_a_full_disk_and_no_other_begins)
{
    start_cluster(1, 1);
    ck_assert_int_eq(produce(12, 0), KAFKA_NONE);
    sim_disk_set_capacity(f->nodes[0].host.node, sim_disk_used(f->nodes[0].host.node) * 21 / 20);
    expect_state_after(2, "Ongoing");
    ck_assert_int_eq(produce(12, 1), KAFKA_NOT_ENOUGH_REPLICAS);
    if (_i == 0) {
        for (int i = 0; i < 59; i++) expect_state_after(10, "Ongoing");
        expect_state_after(10, "CompleteAbort");
    } else {
        commit(5);
        expect_state_after(1, "CompleteCommit");
        ck_assert_int_eq(add_partitions(3, 1)->partition_error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    ck_assert(!is_open());
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(v1_takes_batches_only_for_added_partitions, 0, 2),
        TEST_LOOP(v2_goes_from_one_transaction_to_the_next_without_a_timer, 0, 2),
        TEST_LOOP(a_new_producer_aborts_and_fences_the_old_one, 0, 2),
        TEST(offsets_can_be_added_before_any_group_exists),
        TEST(a_sink_that_takes_an_id_for_each_checkpoint_is_never_refused),
        TEST(a_default_quota_spares_verifications_and_markers),
        TEST(transactions_are_listed_by_their_filters),
        TEST_LOOP(a_marker_follows_the_leader, 0, 2),
        TEST_LOOP(t_atom_a_marker_waits_for_its_partition_and_survives_its_coordinator, 0, 2),
        TEST(a_stuck_marker_does_not_occupy_the_connections_between_brokers),
        TEST(a_deleted_topic_needs_no_marker),
        TEST_LOOP(a_transaction_ends_on_a_full_disk_and_no_other_begins, 0, 2),
        TEST(a_topic_that_was_created_again_gets_the_marker),
        TEST(t_late_a_late_marker_does_not_end_the_next_transaction),
        TEST(a_batch_is_refused_while_its_coordinator_is_silent),
        TEST(librdkafka_sees_a_dead_broker_for_as_long_as_on_kafka),
    };
    return check_main("txn_coordinator", tests, COUNT_OF(tests), NULL, end_cluster);
}
