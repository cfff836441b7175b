/* What a producer is told when its records are not taken: an error that clients repeat without harm, and the true reason. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/pool.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

static const struct produce_response_partition_responses *produce(struct fixture *f, int16_t version, const struct buf *batch)
{
    return &fixture_produce(f, version, "events", -1, batch)->responses[0].partition_responses[0];
}

static bool tells(const struct produce_response_partition_responses *answer, const char *words)
{
    char message[1024];
    (void)snprintf(message, sizeof message, "%.*s", SLICE_ARG(answer->error_message));
    return strstr(message, words) != NULL;
}

START_TEST(a_full_disk_is_named_and_the_records_can_be_sent_again)
{
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    struct buf *batch = fixture_batch("value");
    sim_disk_set_capacity(f->nodes[0].host.node, sim_disk_used(f->nodes[0].host.node));
    const struct produce_response_partition_responses *answer = produce(f, 12, batch);
    ck_assert_int_eq(answer->error_code, KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_msg(tells(answer, "ode 0") && tells(answer, "/data is full"), "%.*s", SLICE_ARG(answer->error_message));
    sim_disk_set_capacity(f->nodes[0].host.node, INT64_C(1) << 40);
    sim_run_for(f->sim, SIM_SECOND); /* a full directory is looked at each second */
    answer = produce(f, 12, batch);
    ck_assert_int_eq(answer->error_code, KAFKA_NONE);
    ck_assert_int_eq(answer->base_offset, 0);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

static int16_t produce_as(struct fixture *f, int64_t producer_id, int32_t sequence)
{
    struct buf *batch = batch_of_producer(1, producer_id, sequence);
    int16_t error = produce(f, 12, batch)->error_code;
    buf_unref(batch);
    return error;
}

static int16_t produce_sequence(struct fixture *f, int32_t sequence) { return produce_as(f, 7, sequence); }

/* One batch each of a thousand new producers. Returns the error of the last. */
static int16_t produce_as_many(struct fixture *f, int64_t first_id)
{
    enum { COUNT = 1000 };
    static struct produce_request_partition_data data[COUNT];
    struct buf *batches[COUNT];
    for (int i = 0; i < COUNT; i++) data[i].records = buf_slice(batches[i] = batch_of_producer(1, first_id + i, 0));
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL("events"), .partition_data = data, .partition_data_count = COUNT};
    struct produce_request request = {.acks = -1, .timeout_ms = 10000, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *response = fixture_ask(f, API_PRODUCE, 12, &request);
    for (int i = 0; i < COUNT; i++) buf_unref(batches[i]);
    return response->responses[0].partition_responses[COUNT - 1].error_code;
}

START_TEST(known_producers_go_on_when_there_is_no_memory_for_new_ones)
{
    struct fixture *f = fixture_create("num.shards=1\nlog.retention.ms=-1");
    struct replica_manager *replicas = first_replicas(f->broker);
    replicas->options.memory_limit_bytes = 1; /* so each budget has its least size */
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    int64_t count = 0;
    while (count < 100000 && produce_as_many(f, count) == KAFKA_NONE) count += 1000;
    ck_assert(count >= 25000 && count < 27000);
    ck_assert_int_eq(replica_manager_producers_percent(replicas), 100);
    ck_assert(replica_producers_admit(replicas, pool_user_of(SLICE_LITERAL("User:other"))));
    ck_assert_int_eq(produce_as_many(f, 500000), KAFKA_NOT_ENOUGH_REPLICAS);
    for (int seconds = 0; seconds < 4200; seconds += 30) {
        ck_assert_int_eq(produce_as(f, 1000000, 0), KAFKA_NOT_ENOUGH_REPLICAS);
        sim_run_for(f->sim, 30L * SIM_SECOND);
    }
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_NONE);
    ck_assert_int_eq(produce_sequence(f, 5), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(fixture_alter_config(f, 1, 4, "", "producer.id.expiration.ms", 0, "3600000"), KAFKA_NONE);
    sim_run_for(f->sim, 11L * SIM_SECOND);
    ck_assert_int_eq(produce_as(f, 1000000, 0), KAFKA_NONE);
    ck_assert_int_eq(replica_manager_producers_percent(replicas), 0);
    fixture_end(f);
}
END_TEST

static void end_transaction_of(struct fixture *f, int64_t producer_id)
{
    struct write_txn_markers_request_topics topic = {
        .name = SLICE_LITERAL("events"), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker = {.producer_id = producer_id, .topics = &topic, .topics_count = 1};
    const struct write_txn_markers_response *answer =
        fixture_ask(f, API_WRITE_TXN_MARKERS, 1, &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1});
    ck_assert_int_eq(answer->markers->topics->partitions->error_code, KAFKA_NONE);
}

/* _i: the memory is nearly full. */
START_TEST(a_transactional_producer_expires_early_only_if_memory_is_short)
{
    struct fixture *f = fixture_create("num.shards=1\nlog.retention.ms=-1");
    struct replica_manager *replicas = first_replicas(f->broker);
    replicas->options.memory_limit_bytes = 1;
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    for (int64_t count = 0; count < (_i ? 25000 : 1000); count += 1000) ck_assert_int_eq(produce_as_many(f, count), KAFKA_NONE);
    end_transaction_of(f, 1000000);
    const struct plog *log = replica_used_log(replica_find(replicas, fixture_topic(f, 0, "events")->id, 0));
    sim_run_for(f->sim, 55L * 60 * SIM_SECOND);
    ck_assert(plog_knows_producer(log, 1000000));
    sim_run_for(f->sim, 20L * 60 * SIM_SECOND);
    ck_assert(plog_knows_producer(log, 1000000) == !_i && plog_knows_producer(log, 7));
    fixture_end(f);
}
END_TEST

/* The test stands in for requests that closed connections have left. */
START_TEST(i_gap_a_user_who_has_left_too_many_requests_sends_again_in_order)
{
    struct fixture *f = fixture_create("num.shards=1");
    struct pool *pool = &f->broker->shards[0]->server.abandoned;
    struct pool_holding left = {0};
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    pool_assign(pool, &left, pool_user_of(SLICE_LITERAL("User:ANONYMOUS")));
    pool_set(pool, &left, pool->size / 4 * 3 + 3);
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_NOT_ENOUGH_REPLICAS);
    pool_release(pool, &left);
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

/* A producer can learn of a new topic from another broker before its leader does. */
START_TEST(i_gap_a_batch_that_came_before_the_topic_is_waited_for)
{
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_NONE);
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

START_TEST(i_gap_a_first_batch_that_was_appended_but_not_committed_is_waited_for)
{
    struct fixture *f = fixture_create_nodes("min.insync.replicas=1\nbroker.session.timeout.ms=60000\nreplica.lag.time.max.ms=60000", 5);
    fixture_create_topic_on(f, "events", (int32_t[]){3, 4}, 2);
    sim_net_block(f->sim, f->nodes[3].host.node, f->nodes[4].host.node);
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_REQUEST_TIMED_OUT);
    for (int32_t node = 4; node >= 3; node--) {
        ck_assert_int_eq(fixture_reassign(f, "events", &node, 1), KAFKA_NONE);
        sim_run_for(f->sim, 5L * SIM_SECOND);
        ck_assert_int_eq(fixture_topic(f, 3, "events")->partitions[0].leader, node);
        sim_net_heal(f->sim);
    }
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(produce_sequence(f, 0), KAFKA_NONE);
    ck_assert_int_eq(produce_sequence(f, 1), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_full_disk_is_named_and_the_records_can_be_sent_again),
        TEST(known_producers_go_on_when_there_is_no_memory_for_new_ones),
        TEST_LOOP(a_transactional_producer_expires_early_only_if_memory_is_short, 0, 2),
        TEST(i_gap_a_user_who_has_left_too_many_requests_sends_again_in_order),
        TEST(i_gap_a_batch_that_came_before_the_topic_is_waited_for),
        TEST(i_gap_a_first_batch_that_was_appended_but_not_committed_is_waited_for),
    };
    return check_main("produce refusal", tests, COUNT_OF(tests), NULL, NULL);
}
