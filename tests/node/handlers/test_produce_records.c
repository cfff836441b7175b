/* What a producer says about its records is checked against them: a whole node, asked as clients ask. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/support/suite.h"

#define OLD INT64_C(1700000000000)

static struct buf *batch_of(enum compression codec, const int64_t *times, int count, size_t value_bytes)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    uint8_t *value = mem_calloc(value_bytes + 1, 1);
    record_batch_spec_init(&spec);
    spec.compression = codec;
    record_batch_builder_init(&builder, &spec);
    for (int i = 0; i < count; i++) {
        for (size_t k = 0; k < value_bytes; k++) value[k] = (uint8_t)(k * 2654435761u >> (k % 13) ^ (size_t)i);
        record_batch_builder_add(&builder, times[i], SLICE_LITERAL("key"), slice_make(value, value_bytes), NULL, 0);
    }
    mem_free(value);
    return record_batch_builder_finish(&builder);
}

static const struct produce_response_partition_responses *produce(struct fixture *f, const struct buf *batch)
{
    return &fixture_produce(f, 9, "events", -1, batch)->responses[0].partition_responses[0];
}

static int64_t offset_at(struct fixture *f, int64_t timestamp)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL("events"), .partitions = &partition, .partitions_count = 1};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct list_offsets_response *response = fixture_ask(f, API_LIST_OFFSETS, 7, &request);
    ck_assert_int_eq(response->topics[0].partitions[0].error_code, 0);
    return response->topics[0].partitions[0].offset;
}

/* sarama before 1.45.1 sends -1, kafka-go and ruby-kafka the time of the last record. _i: the codec. */
START_TEST(records_are_found_by_their_time_whatever_the_header_says)
{
    static const int64_t times[] = {OLD + 10, OLD + 30, OLD + 20}, claims[] = {-1, OLD + 20};
    for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
        struct fixture *f = fixture_create("");
        struct buf *batch = batch_of((enum compression)_i, times, 3, 10);
        record_batch_set_max_timestamp(batch->data, batch->size, claims[i]);
        ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
        ck_assert_int_eq(produce(f, batch)->error_code, KAFKA_NONE);
        ck_assert_int_eq(offset_at(f, OLD), 0);
        ck_assert_int_eq(offset_at(f, OLD + 25), 1);
        ck_assert_int_eq(offset_at(f, OLD + 31), -1);
        ck_assert_int_eq(offset_at(f, -3), 1); /* the largest time */
        buf_unref(batch);
        fixture_end(f);
    }
}
END_TEST

/* Small ones are opened on the loop, large ones on another thread. _i: how many bytes a value has. */
START_TEST(what_no_consumer_can_open_is_refused)
{
    static const int64_t times[] = {OLD, OLD, OLD, OLD};
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    for (int codec = COMPRESSION_GZIP; codec <= COMPRESSION_ZSTD; codec++) {
        struct buf *good = batch_of((enum compression)codec, times, 4, (size_t)_i), *bad = buf_copy(buf_slice(good));
        memset(bad->data + RECORD_BATCH_HEADER, 'x', bad->size - RECORD_BATCH_HEADER);
        record_batch_set_crc(bad->data, bad->size);
        ck_assert_int_eq(produce(f, bad)->error_code, KAFKA_INVALID_RECORD);
        ck_assert_int_eq(produce(f, good)->error_code, KAFKA_NONE);
        bad->data[bad->size - 1] ^= 1; /* a checksum that is wrong is another matter: sent again, the batch may arrive whole */
        ck_assert_int_eq(produce(f, bad)->error_code, KAFKA_CORRUPT_MESSAGE);
        buf_unref(good);
        buf_unref(bad);
    }
    fixture_end(f);
}
END_TEST

/* The header of a compressed batch has the first time and the largest: a record in between may be older than both. */
START_TEST(each_time_in_a_compressed_batch_counts)
{
    struct fixture *f = fixture_create("log.message.timestamp.before.max.ms=3600000\n");
    int64_t now_ms = env_wall_ms(f->client.env), times[] = {now_ms, now_ms - 2 * 86400000, now_ms};
    struct buf *batch = batch_of(COMPRESSION_LZ4, times, 3, 10);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    const struct produce_response_partition_responses *answer = produce(f, batch);
    ck_assert_int_eq(answer->error_code, KAFKA_INVALID_TIMESTAMP);
    ck_assert_int_eq(answer->record_errors_count, 1);
    ck_assert_int_eq(answer->record_errors[0].batch_index, 1);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

START_TEST(producers_can_be_trusted)
{
    static const int64_t times[] = {OLD, OLD};
    struct fixture *f = fixture_create("produce.records.check=headers\n");
    struct buf *batch = batch_of(COMPRESSION_LZ4, times, 2, 10);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    memset(batch->data + RECORD_BATCH_HEADER, 'x', batch->size - RECORD_BATCH_HEADER);
    record_batch_set_crc(batch->data, batch->size);
    ck_assert_int_eq(produce(f, batch)->error_code, KAFKA_NONE);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(records_are_found_by_their_time_whatever_the_header_says, 0, 5),
        TEST_LOOP(what_no_consumer_can_open_is_refused, 10, 11),
        TEST_LOOP(what_no_consumer_can_open_is_refused, 20000, 20001),
        TEST(each_time_in_a_compressed_batch_counts),
        TEST(producers_can_be_trusted),
    };
    return check_main("produced records", tests, COUNT_OF(tests), NULL, NULL);
}
