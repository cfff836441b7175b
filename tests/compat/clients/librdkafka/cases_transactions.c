/* Transactions: commits, aborts, fences, and a copy that is made exactly once. */
#include "tests/compat/clients/librdkafka/kit.h"

#include <stdio.h>

enum { COPIED_RECORDS = 500, COPIED_BATCH = 100 };

static void expect_success(const char *call, const rd_kafka_error_t *error)
{
    if (error) kit_fail("%s: %s", call, rd_kafka_error_string(error));
}

static rd_kafka_t *transactional_producer(const char *id)
{
    char settings[256];
    (void)snprintf(settings, sizeof settings, "transactional.id=%s", id);
    rd_kafka_t *producer = kit_producer(settings, NULL);
    expect_success("init_transactions", rd_kafka_init_transactions(producer, KIT_TIMEOUT_MS));
    return producer;
}

static void begin_with_numbers(rd_kafka_t *producer, const char *topic, int first, int last)
{
    expect_success("begin_transaction", rd_kafka_begin_transaction(producer));
    kit_send_numbered(producer, topic, first, last, 0);
    kit_flush(producer, NULL);
}

static void expect_commit(rd_kafka_t *producer)
{
    expect_success("commit_transaction", rd_kafka_commit_transaction(producer, KIT_TIMEOUT_MS));
}

/* librdkafka reads only committed records by default. A commit becomes visible a moment after it is acknowledged. */
static void expect_committed_numbers(const char *topic, int count)
{
    struct kit_messages messages = {0};
    for (int64_t deadline_ms = kit_now_ms() + KIT_TIMEOUT_MS; messages.count < (size_t)count && kit_now_ms() < deadline_ms;) {
        kit_forget(&messages);
        kit_read_all(topic, &messages);
    }
    kit_expect_numbered(&messages, count);
}

void cases_txn(void)
{
    const char *topic = kit_topic("txn", 3, "");
    rd_kafka_t *producer = transactional_producer(topic);
    begin_with_numbers(producer, topic, 1, 100);
    expect_commit(producer);
    begin_with_numbers(producer, topic, 201, 300);
    expect_success("abort_transaction", rd_kafka_abort_transaction(producer, KIT_TIMEOUT_MS));
    begin_with_numbers(producer, topic, 101, 200);
    expect_commit(producer);
    expect_committed_numbers(topic, 200);
}

void cases_txn_fenced(void)
{
    const char *topic = kit_topic("fenced", 3, "");
    rd_kafka_t *old = transactional_producer(topic);
    begin_with_numbers(old, topic, 101, 200);
    rd_kafka_t *successor = transactional_producer(topic);
    begin_with_numbers(successor, topic, 1, 100);
    const rd_kafka_error_t *error = rd_kafka_commit_transaction(old, KIT_TIMEOUT_MS);
    kit_expect_error("the old producer's commit", RD_KAFKA_RESP_ERR__FENCED, rd_kafka_error_code(error));
    expect_commit(successor);
    expect_committed_numbers(topic, 100);
}

/* Copies a topic. Its group and its transactional id have the name of the output. */
struct copier {
    rd_kafka_t *producer, *consumer;
    const char *output;
};

static struct copier start_copier(const char *input, const char *output)
{
    struct copier copier = {transactional_producer(output), kit_consumer(output, "enable.auto.commit=false"), output};
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    (void)rd_kafka_topic_partition_list_add(topics, input, RD_KAFKA_PARTITION_UA);
    kit_expect_error("subscribe", RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_subscribe(copier.consumer, topics));
    rd_kafka_topic_partition_list_destroy(topics);
    return copier;
}

static int next_input_number(rd_kafka_t *consumer)
{
    int number = 0;
    while (number == 0) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, KIT_TIMEOUT_MS);
        if (!message) kit_fail("no more input comes");
        if (!message->err) number = kit_number(message); /* the client heals errors of a connection */
        rd_kafka_message_destroy(message);
    }
    return number;
}

/* Writes the next batch and its offsets, and leaves the transaction open. */
static void stage_copy(const struct copier *copier)
{
    rd_kafka_topic_partition_list_t *offsets = NULL;
    expect_success("begin_transaction", rd_kafka_begin_transaction(copier->producer));
    for (int i = 0; i < COPIED_BATCH; i++) {
        int number = next_input_number(copier->consumer);
        kit_send_numbered(copier->producer, copier->output, number, number, 0);
    }
    kit_flush(copier->producer, NULL);
    kit_expect_error("assignment", RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_assignment(copier->consumer, &offsets));
    kit_expect_error("position", RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_position(copier->consumer, offsets));
    rd_kafka_consumer_group_metadata_t *group = rd_kafka_consumer_group_metadata(copier->consumer);
    expect_success("send_offsets_to_transaction", rd_kafka_send_offsets_to_transaction(copier->producer, offsets, group, KIT_TIMEOUT_MS));
    rd_kafka_consumer_group_metadata_destroy(group);
    rd_kafka_topic_partition_list_destroy(offsets);
}

void cases_eos_pipeline(void)
{
    const char *input = kit_topic("eos-input", 3, ""), *output = kit_topic("eos-output", 3, "");
    rd_kafka_t *feeder = kit_producer("enable.idempotence=true", NULL);
    kit_send_numbered(feeder, input, 1, COPIED_RECORDS, 0);
    kit_flush(feeder, NULL);

    struct copier first = start_copier(input, output);
    stage_copy(&first);
    expect_commit(first.producer);
    stage_copy(&first);
    kit_expect_error("close", RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_consumer_close(first.consumer));

    struct copier second = start_copier(input, output);
    for (int copied = COPIED_BATCH; copied < COPIED_RECORDS; copied += COPIED_BATCH) {
        stage_copy(&second);
        if (copied == COPIED_BATCH) kit_kill_coordinator("__transaction_state", output);
        expect_commit(second.producer);
    }
    expect_committed_numbers(output, COPIED_RECORDS);
}
