/* Transactional Produce and read_committed on whole nodes, when no coordinator answers or none is asked. */
#include "tests/node/fixture/nodes.h"
#include "tests/support/suite.h"

#include <stdlib.h>

/* One batch each of the producers 1 to `count`. */
static void send_txn_batches(struct fixture *f, int32_t count)
{
    struct buf *batches[2];
    struct produce_request_partition_data data[2] = {0};
    for (int32_t i = 0; i < count; i++) {
        batches[i] = batch_make(&(struct batch_wish){.records = 1, .producer_id = i + 1, .is_transactional = true});
        data[i].records = buf_slice(batches[i]);
    }
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL("t"), .partition_data = data, .partition_data_count = count};
    struct produce_request request = {
        .transactional_id = SLICE_LITERAL("id"), .acks = -1, .timeout_ms = 5000, .topic_data = &topic, .topic_data_count = 1};
    caller_send(&f->caller, API_PRODUCE, 11, &request);
    for (int32_t i = 0; i < count; i++) buf_unref(batches[i]);
}

static int16_t produce_txn_batches(struct fixture *f, int32_t count)
{
    send_txn_batches(f, count);
    const struct produce_response *answer = caller_answer(&f->caller);
    return answer->responses->partition_responses->error_code;
}

static int16_t abort_first_producer(struct fixture *f)
{
    struct write_txn_markers_request_topics topic = {
        .name = SLICE_LITERAL("t"), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker = {.producer_id = 1, .topics = &topic, .topics_count = 1};
    struct write_txn_markers_request request = {.markers = &marker, .markers_count = 1};
    const struct write_txn_markers_response *answer = fixture_ask(f, API_WRITE_TXN_MARKERS, 1, &request);
    return answer->markers->topics->partitions->error_code;
}

static const struct fetch_response_partitions *fetch_committed_at(struct fixture *f, int32_t node)
{
    struct fetch_request_partitions partition = {.current_leader_epoch = -1, .last_fetched_epoch = -1, .partition_max_bytes = 1000};
    struct fetch_request_topics topic = {.topic = SLICE_LITERAL("t"), .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.isolation_level = 1;
    request.max_wait_ms = 2000;
    request.topics = &topic;
    request.topics_count = 1;
    fixture_connect_to(f, node);
    const struct fetch_response *answer = fixture_ask(f, API_FETCH, 12, &request);
    return answer->responses->partitions;
}

START_TEST(nothing_is_appended_without_a_coordinator)
{
    struct fixture *f = fixture_create("");
    fixture_create_topic_on(f, "t", (int32_t[]){0}, 1);
    CHECK_EQ(produce_txn_batches(f, 1), KAFKA_NOT_ENOUGH_REPLICAS);
    CHECK_EQ(fetch_committed_at(f, 0)->high_watermark, 0);
    fixture_end(f);
}
END_TEST

START_TEST(the_client_leaves_while_the_coordinator_is_asked)
{
    struct fixture *f = fixture_create_nodes("transaction.state.log.num.partitions=1\n", 3);
    struct find_coordinator_request find = {.key = SLICE_LITERAL("id"), .key_type = 1};
    const struct find_coordinator_response *found = NULL;
    while ((found = fixture_ask(f, API_FIND_COORDINATOR, 3, &find))->error_code) continue;
    int32_t coordinator = found->node_id, leader = (coordinator + 1) % 3;
    fixture_create_topic_on(f, "t", &leader, 1);
    sim_node_pause(f->nodes[coordinator].host.node);
    send_txn_batches(f, 1);
    CHECK(!caller_wait(&f->caller, 50 * SIM_MS));
    fixture_connect_to(f, leader);
    send_txn_batches(f, 1);
    CHECK(!caller_wait(&f->caller, 50 * SIM_MS));
    sim_node_resume(f->nodes[coordinator].host.node);
    CHECK(caller_wait(&f->caller, 10 * SIM_SECOND));
    CHECK_EQ(fetch_committed_at(f, leader)->high_watermark, 0);
    fixture_end(f);
}
END_TEST

START_TEST(t_lso_followers_and_the_next_leader_know_the_transaction)
{
    struct fixture *f = fixture_create_nodes("transaction.partition.verification.enable=false\n", 3);
    fixture_create_topic_on(f, "t", (int32_t[]){2, 1, 0}, 3);
    CHECK_EQ(produce_txn_batches(f, 2), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    CHECK_EQ(produce_txn_batches(f, 1), KAFKA_NONE);
    sim_node_crash(f->nodes[2].host.node, SIM_CRASH_PROCESS);
    for (int32_t node = 0; node < 2; node++) {
        const struct fetch_response_partitions *got = fetch_committed_at(f, node);
        CHECK(got->high_watermark == 1 && got->last_stable_offset == 0 && got->records.n == 0);
    }
    CHECK_EQ(abort_first_producer(f), KAFKA_NONE);
    for (int32_t node = 0; node < 2; node++) {
        const struct fetch_response_partitions *got = fetch_committed_at(f, node);
        CHECK(got->last_stable_offset == 2 && got->aborted_transactions_count == 1 && got->aborted_transactions->producer_id == 1);
    }
    fixture_end(f);
}
END_TEST

START_TEST(markers_are_refused_while_too_many_bytes_wait_for_a_follower)
{
    static char long_name[30000];
    static struct write_txn_markers_request_topics topics[200];
    struct write_txn_markers_request_markers marker = {.producer_id = 1, .topics = topics, .topics_count = COUNT_OF(topics)};
    struct fixture *f = fixture_create_nodes("broker.demotion.enable=false\n", 3);
    fixture_create_topic_on(f, "t", (int32_t[]){0, 1}, 2);
    memset(long_name, 'x', sizeof long_name);
    topics[0] = (struct write_txn_markers_request_topics){
        .name = SLICE_LITERAL("t"), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    for (size_t i = 1; i < COUNT_OF(topics); i++) topics[i].name = slice_make(long_name, sizeof long_name);
    sim_node_pause(f->nodes[1].host.node);
    for (int i = 0; i < 3; i++) {
        caller_send(&f->caller, API_WRITE_TXN_MARKERS, 1, &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1});
        CHECK(!caller_wait(&f->caller, 4 * SIM_SECOND / 3));
        fixture_connect(f);
    }
    CHECK_EQ(abort_first_producer(f), KAFKA_NOT_ENOUGH_REPLICAS);
    sim_node_resume(f->nodes[1].host.node);
    sim_run_for(f->sim, SIM_SECOND);
    CHECK_EQ(abort_first_producer(f), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(nothing_is_appended_without_a_coordinator),
        TEST(the_client_leaves_while_the_coordinator_is_asked),
        TEST(t_lso_followers_and_the_next_leader_know_the_transaction),
        TEST(markers_are_refused_while_too_many_bytes_wait_for_a_follower),
    };
    return check_main("produce_txn", tests, COUNT_OF(tests), NULL, NULL);
}
