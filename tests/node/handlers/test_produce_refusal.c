/* What a producer is told when its records are not taken: an error that clients repeat without harm, and the true reason. */
#include "tests/node/fixture/nodes.h"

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

static int16_t produce_sequence(struct fixture *f, int32_t sequence)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    spec.producer_id = 7;
    spec.producer_epoch = 0;
    spec.base_sequence = sequence;
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, 1000, SLICE_NULL, SLICE_LITERAL("value"), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    record_batch_builder_deinit(&builder);
    int16_t error = produce(f, 12, batch)->error_code;
    buf_unref(batch);
    return error;
}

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
        TEST(i_gap_a_batch_that_came_before_the_topic_is_waited_for),
        TEST(i_gap_a_first_batch_that_was_appended_but_not_committed_is_waited_for),
    };
    return check_main("produce refusal", tests, COUNT_OF(tests), NULL, NULL);
}
