/* Errors that are younger than a version of an API: clients of that version do not know them, so they get an older one. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/support/suite.h"

/* ---- the table ------------------------------------------------------------------------------------------------------ */

START_TEST(older_clients_get_older_errors)
{
    static const struct {
        int16_t key, version;
        enum kafka_error error, told;
    } cases[] = {
        {API_FETCH, 12, KAFKA_UNKNOWN_TOPIC_ID, KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
        {API_FETCH, 13, KAFKA_UNKNOWN_TOPIC_ID, KAFKA_UNKNOWN_TOPIC_ID},
        {API_FETCH, 5, KAFKA_KAFKA_STORAGE_ERROR, KAFKA_NOT_LEADER_OR_FOLLOWER},
        {API_FETCH, 6, KAFKA_KAFKA_STORAGE_ERROR, KAFKA_KAFKA_STORAGE_ERROR},
        {API_PRODUCE, 3, KAFKA_KAFKA_STORAGE_ERROR, KAFKA_NOT_LEADER_OR_FOLLOWER},
        {API_PRODUCE, 4, KAFKA_KAFKA_STORAGE_ERROR, KAFKA_KAFKA_STORAGE_ERROR},
        {API_LIST_OFFSETS, 4, KAFKA_OFFSET_NOT_AVAILABLE, KAFKA_LEADER_NOT_AVAILABLE},
        {API_LIST_OFFSETS, 5, KAFKA_OFFSET_NOT_AVAILABLE, KAFKA_OFFSET_NOT_AVAILABLE},
        {API_DELETE_TOPICS, 2, KAFKA_TOPIC_DELETION_DISABLED, KAFKA_INVALID_REQUEST},
        {API_DELETE_TOPICS, 3, KAFKA_TOPIC_DELETION_DISABLED, KAFKA_TOPIC_DELETION_DISABLED},
        {API_METADATA, 5, KAFKA_LISTENER_NOT_FOUND, KAFKA_LEADER_NOT_AVAILABLE},
        {API_OFFSET_COMMIT, 8, KAFKA_GROUP_ID_NOT_FOUND, KAFKA_GROUP_ID_NOT_FOUND},
        {API_DESCRIBE_CLUSTER, 0, KAFKA_MISMATCHED_ENDPOINT_TYPE, KAFKA_INVALID_REQUEST},
        {API_INIT_PRODUCER_ID, 3, KAFKA_PRODUCER_FENCED, KAFKA_INVALID_PRODUCER_EPOCH},
        {API_FETCH, 4, KAFKA_NONE, KAFKA_NONE},
        {API_FETCH, 4, KAFKA_UNKNOWN_SERVER_ERROR, KAFKA_UNKNOWN_SERVER_ERROR},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ck_assert_msg(kafka_error_for(cases[i].key, cases[i].version, cases[i].error) == (int16_t)cases[i].told, "case %zu", i);
}
END_TEST

/* A client that named no topic by its id cannot have asked for an unknown one. */
START_TEST(only_who_names_ids_is_told_of_them)
{
    for (size_t i = 0; i < handler_count; i++) {
        int16_t key = handlers[i].api_key;
        for (int16_t version = handlers[i].version_min; version <= handlers[i].version_max; version++) {
            bool has_ids =
                codec_has_field(api_request(key), version, "topic_id") || codec_has_field(api_request(key), version, "topic_ids");
            bool is_told = kafka_error_for(key, version, KAFKA_UNKNOWN_TOPIC_ID) == KAFKA_UNKNOWN_TOPIC_ID;
            ck_assert_msg(has_ids == is_told, "%s %d", api_name(key), version);
        }
    }
}
END_TEST

/* ---- where answers are written -------------------------------------------------------------------------------------- */

START_TEST(errors_are_replaced_wherever_they_stand_in_an_answer)
{
    struct arena arena;
    struct writer w;
    arena_init(&arena, 1 << 20);
    struct list_offsets_response *response = CODEC_NEW(&arena, list_offsets_response, 1), *read = arena_alloc(&arena, sizeof *read);
    response->topics = CODEC_NEW(&arena, list_offsets_response_topics, 1);
    response->topics_count = 1;
    response->topics[0].name = SLICE_LITERAL("t");
    response->topics[0].partitions = CODEC_NEW(&arena, list_offsets_response_partitions, 2);
    response->topics[0].partitions_count = 2;
    response->topics[0].partitions[1].error_code = KAFKA_OFFSET_NOT_AVAILABLE;
    writer_init(&w, 64);
    ck_assert_int_eq(codec_encode_answer(API_LIST_OFFSETS, 4, response, &w), ERR_OK);
    ck_assert_int_eq(codec_decode_exact(KMSG_LIST_OFFSETS_RESPONSE, 4, writer_slice(&w), &arena, read), ERR_OK);
    ck_assert_int_eq(read->topics[0].partitions[0].error_code, KAFKA_NONE);
    ck_assert_int_eq(read->topics[0].partitions[1].error_code, KAFKA_LEADER_NOT_AVAILABLE);
    writer_deinit(&w);
    arena_deinit(&arena);
}
END_TEST

static int16_t delete_topic(struct fixture *f, int16_t version, const char *name)
{
    struct slice names[] = {slice_str(name)};
    struct delete_topics_request_topics topic = {.name = slice_str(name)};
    struct delete_topics_request request = {.timeout_ms = 10000};
    if (version < 6) {
        request.topic_names = names;
        request.topic_names_count = 1;
    } else {
        request.topics = &topic;
        request.topics_count = 1;
    }
    const struct delete_topics_response *response = fixture_ask(f, API_DELETE_TOPICS, version, &request);
    ck_assert_int_eq(response->responses_count, 1);
    return response->responses[0].error_code;
}

START_TEST(deletion_that_is_switched_off_is_an_invalid_request_to_old_clients)
{
    struct fixture *f = fixture_create("delete.topic.enable=false\n");
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    for (int16_t version = 1; version <= 6; version++)
        ck_assert_int_eq(delete_topic(f, version, "events"), version < 3 ? KAFKA_INVALID_REQUEST : KAFKA_TOPIC_DELETION_DISABLED);
    fixture_end(f);
}
END_TEST

static void begin_fetch(struct caller *caller, int16_t version, struct uuid topic_id, const char *name)
{
    struct fetch_request_partitions partition = {
        .current_leader_epoch = -1, .last_fetched_epoch = -1, .log_start_offset = -1, .partition_max_bytes = 1000};
    struct fetch_request_topics topics = {.topic = slice_str(name), .topic_id = topic_id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request = {.replica_id = -1,
                                    .replica_state = {.replica_id = -1, .replica_epoch = -1},
                                    .max_wait_ms = 30000,
                                    .min_bytes = 1,
                                    .max_bytes = 1000,
                                    .session_epoch = -1,
                                    .topics = &topics,
                                    .topics_count = 1,
                                    .rack_id = SLICE_LITERAL("")};
    caller_send(caller, API_FETCH, version, &request);
}

START_TEST(a_waiting_fetch_is_told_of_a_deletion_in_its_own_words)
{
    for (int16_t version = 11; version <= 13; version++) {
        struct fixture *f = fixture_create("");
        struct caller w = {0};
        ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
        caller_connect(&w, &f->client, &f->nodes[0].host, BROKER_PORT);
        begin_fetch(&w, version, fixture_topic(f, 0, "events")->id, "events");
        sim_run_for(f->sim, SIM_SECOND);
        ck_assert(!w.is_answered);
        ck_assert_int_eq(delete_topic(f, 6, "events"), 0);
        ck_assert(caller_wait(&w, 10 * SIM_SECOND));
        const struct fetch_response *response = caller_answer(&w);
        ck_assert_int_eq(response->responses_count, 1);
        ck_assert_int_eq(response->responses[0].partitions[0].error_code,
                         version < 13 ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_UNKNOWN_TOPIC_ID);
        caller_end(&w);
        fixture_end(f);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(older_clients_get_older_errors),
        TEST(only_who_names_ids_is_told_of_them),
        TEST(errors_are_replaced_wherever_they_stand_in_an_answer),
        TEST(deletion_that_is_switched_off_is_an_invalid_request_to_old_clients),
        TEST(a_waiting_fetch_is_told_of_a_deletion_in_its_own_words),
    };
    return check_main("errors of versions", tests, COUNT_OF(tests), NULL, NULL);
}
