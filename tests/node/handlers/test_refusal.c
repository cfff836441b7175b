/* A request for an API that is not served gets an error that the client can decode, and the connection stays open. */
#include "tests/node/fixture/nodes.h"

#include "broker/handlers/handler.h"
#include "common/prng.h"
#include "proto/refusal.h"
#include "tests/support/codec_text.h"
#include "tests/support/suite.h"

/* ---- the answer ------------------------------------------------------------------------------------------------------ */

START_TEST(errors_in_lists_stand_beside_what_was_asked)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    int32_t partitions[] = {4, 7};
    struct alter_replica_log_dirs_request_topics topics[] = {{.name = SLICE_LITERAL("a"), .partitions = partitions, .partitions_count = 2},
                                                             {.name = SLICE_LITERAL("b"), .partitions = partitions, .partitions_count = 1}};
    struct alter_replica_log_dirs_request_dirs dir = {.path = SLICE_LITERAL("/x"), .topics = topics, .topics_count = 2};
    struct alter_replica_log_dirs_request request = {.dirs = &dir, .dirs_count = 1};
    struct alter_replica_log_dirs_response response;
    ck_assert(refusal_fill(API_ALTER_REPLICA_LOG_DIRS, 2, &request, 35, SLICE_LITERAL(""), &arena, &response));
    ck_assert_int_eq(response.results_count, 2);
    ck_assert(slice_equal_str(response.results[0].topic_name, "a") && slice_equal_str(response.results[1].topic_name, "b"));
    ck_assert_int_eq(response.results[0].partitions_count, 2);
    ck_assert_int_eq(response.results[0].partitions[1].partition_index, 7);
    ck_assert_int_eq(response.results[0].partitions[1].error_code, 35);
    arena_deinit(&arena);
}
END_TEST

/* Java's admin client waits for an answer about each of them. */
START_TEST(a_refusal_has_one_entry_for_each_quota_entry)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct alter_client_quotas_request_entity user = {.entity_type = SLICE_LITERAL("user")};
    struct alter_client_quotas_request_ops ops[3] = {0};
    struct alter_client_quotas_request_entries entries[2] = {0};
    if (_i > 0) entries[1] = (struct alter_client_quotas_request_entries){.entity = &user, .entity_count = 1, .ops = ops, .ops_count = 3};
    struct alter_client_quotas_response quotas;
    ck_assert(refusal_fill(API_ALTER_CLIENT_QUOTAS, 1, &(struct alter_client_quotas_request){.entries = entries, .entries_count = 2}, 31,
                           SLICE_NULL, &arena, &quotas));
    ck_assert_int_eq(quotas.entries_count, 2);
    ck_assert(quotas.entries[0].error_code == 31 && quotas.entries[0].entity_count == 0);
    ck_assert(quotas.entries[1].error_code == 31 && quotas.entries[1].entity_count == _i);
    arena_deinit(&arena);
}
END_TEST

/* The request has one level of lists more than its answer. */
START_TEST(a_refused_write_of_a_share_state_is_named)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct uuid id;
    memset(&id, 5, sizeof id);
    struct write_share_group_state_request_partitions partition = {.partition = 7};
    struct write_share_group_state_request_topics topic = {.topic_id = id, .partitions = &partition, .partitions_count = 1};
    struct write_share_group_state_response response;
    ck_assert(refusal_fill(API_WRITE_SHARE_GROUP_STATE, 1, &(struct write_share_group_state_request){.topics = &topic, .topics_count = 1},
                           31, SLICE_NULL, &arena, &response));
    ck_assert(response.results_count == 1 && uuid_equal(response.results->topic_id, id) && response.results->partitions_count == 1);
    ck_assert(response.results->partitions->partition == 7 && response.results->partitions->error_code == 31);
    arena_deinit(&arena);
}
END_TEST

START_TEST(refused_quotas_and_reassignments_are_named)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct alter_client_quotas_request_entity user = {.entity_type = SLICE_LITERAL("user"), .entity_name = SLICE_LITERAL("alice")};
    struct alter_client_quotas_request_entries entry = {.entity = &user, .entity_count = 1};
    struct alter_client_quotas_response quotas;
    ck_assert(refusal_fill(API_ALTER_CLIENT_QUOTAS, 1, &(struct alter_client_quotas_request){.entries = &entry, .entries_count = 1}, 31,
                           SLICE_NULL, &arena, &quotas));
    ck_assert(quotas.entries->error_code == 31 && quotas.entries->entity_count == 1);
    ck_assert(slice_equal_str(quotas.entries->entity->entity_name, "alice"));

    struct alter_partition_reassignments_request_partitions partition = {
        .partition_index = 7, .replicas = (int32_t[]){1, 2}, .replicas_count = 2};
    struct alter_partition_reassignments_request_topics topic = {
        .name = SLICE_LITERAL("a"), .partitions = &partition, .partitions_count = 1};
    struct alter_partition_reassignments_response moves;
    ck_assert(refusal_fill(API_ALTER_PARTITION_REASSIGNMENTS, 0,
                           &(struct alter_partition_reassignments_request){.topics = &topic, .topics_count = 1}, 31, SLICE_NULL, &arena,
                           &moves));
    ck_assert(moves.error_code == 31 && moves.responses_count == 1 && moves.responses->partitions_count == 1);
    ck_assert(moves.responses->partitions->partition_index == 7 && moves.responses->partitions->error_code == 31);
    arena_deinit(&arena);
}
END_TEST

START_TEST(an_answer_ends_at_the_cap)
{
    static struct slice ids[1000];
    struct arena arena;
    struct describe_transactions_request request = {.transactional_ids = ids, .transactional_ids_count = 1000};
    struct describe_transactions_response response;
    for (size_t i = 0; i < 1000; i++) ids[i] = SLICE_LITERAL("x");
    arena_init(&arena, 10000);
    ck_assert(!refusal_fill(API_DESCRIBE_TRANSACTIONS, 0, &request, 35, SLICE_LITERAL(""), &arena, &response));
    arena_deinit(&arena);
}
END_TEST

/* ---- a node ---------------------------------------------------------------------------------------------------------- */

/* A random request, and whether its answer has an error or lists nothing. */
static void ask(struct fixture *f, int16_t key, int16_t version, struct prng *prng)
{
    char text[4096];
    struct arena arena;
    arena_init(&arena, 1 << 20);
    void *request = arena_alloc(&arena, codec_struct_size(api_request(key)));
    codec_randomize(api_request(key), version, prng, &arena, request);
    const void *response = fixture_ask(f, key, version, request);
    ck_assert_msg(response != NULL, "%s %d: the connection was closed", api_name(key), version);
    (void)codec_print(api_response(key), version, response, text, sizeof text);
    bool is_told = strstr(text, "error_code: 35") || strstr(text, ": []}");
    ck_assert_msg(is_told, "%s %d: %s", api_name(key), version, text);
    arena_deinit(&arena);
}

START_TEST(every_api_that_is_not_served_says_so)
{
    struct fixture *f = fixture_create("");
    struct prng prng;
    prng_init(&prng, 1);
    int asked = 0;
    for (int16_t key = 0; key < API_KEY_COUNT; key++) {
        if (!api_is_known(key) || handler_find(key)) continue;
        for (int16_t version = api_version_min(key); version <= api_version_max(key); version++, asked++) ask(f, key, version, &prng);
    }
    ck_assert_int_gt(asked, 20);
    fixture_end(f);
}
END_TEST

START_TEST(a_client_that_wants_sasl_learns_that_there_is_none)
{
    struct fixture *f = fixture_create("");
    struct sasl_handshake_request handshake = {.mechanism = SLICE_LITERAL("PLAIN")};
    struct sasl_authenticate_request authenticate = {.auth_bytes = SLICE_LITERAL("\0user\0secret")};
    for (int16_t version = 0; version <= 1; version++) {
        const struct sasl_handshake_response *response = fixture_ask(f, API_SASL_HANDSHAKE, version, &handshake);
        ck_assert_ptr_nonnull(response);
        ck_assert_int_eq(response->error_code, KAFKA_ILLEGAL_SASL_STATE);
        ck_assert_int_eq(response->mechanisms_count, 0);
    }
    for (int16_t version = 0; version <= 2; version++) {
        const struct sasl_authenticate_response *response = fixture_ask(f, API_SASL_AUTHENTICATE, version, &authenticate);
        ck_assert_ptr_nonnull(response);
        ck_assert_int_eq(response->error_code, KAFKA_ILLEGAL_SASL_STATE);
    }
    ck_assert(!f->caller.is_closed);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(errors_in_lists_stand_beside_what_was_asked),
        TEST(a_refused_write_of_a_share_state_is_named),
        TEST(refused_quotas_and_reassignments_are_named),
        TEST_LOOP(a_refusal_has_one_entry_for_each_quota_entry, 0, 2),
        TEST(an_answer_ends_at_the_cap),
        TEST(every_api_that_is_not_served_says_so),
        TEST(a_client_that_wants_sasl_learns_that_there_is_none),
    };
    return check_main("refusal", tests, COUNT_OF(tests), NULL, NULL);
}
