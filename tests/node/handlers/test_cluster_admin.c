/* What operators ask of whole nodes: replicas move with their records, and the answers of a cluster without security; and consumers that
 * read from the replica in their rack. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_manager.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

static void produce(struct fixture *f, const char *topic, int records) { fixture_fill(f, topic, -1, records, fixture_batch("value")); }

static const struct fetch_response_partitions *fetch(struct fixture *f, int16_t version, const char *topic, int64_t offset,
                                                     const char *rack)
{
    const struct fetch_response *response = fixture_fetch(f, version, topic, offset, 0, rack);
    ck_assert_int_eq(response->responses_count, 1);
    return &response->responses[0].partitions[0];
}

/* ---- reassignment -------------------------------------------------------------------------------------------------- */

static int32_t listed(struct fixture *f)
{
    struct list_partition_reassignments_request request = {.timeout_ms = 1000, .topics_count = -1};
    const struct list_partition_reassignments_response *response = fixture_ask(f, API_LIST_PARTITION_REASSIGNMENTS, 0, &request);
    ck_assert(slice_is_null(response->error_message)); /* as Kafka */
    ck_assert_int_eq(response->error_code, 0);
    return response->topics_count ? response->topics[0].partitions[0].adding_replicas_count : 0;
}

/* As every node knows, for the next question may go to any of them. */
static bool has_moved(void *context)
{
    const struct fixture *f = context;
    for (int32_t i = 0; i < f->node_count; i++)
        if (map_count(&broker_node_image(f->nodes[i].broker)->reassignments) > 0) return false;
    return fixture_topic(f, 0, "events")->partitions[0].leader == 2;
}

START_TEST(replicas_move_with_their_records)
{
    struct fixture *f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){0}, 1);
    produce(f, "events", 5);
    sim_node_pause(f->nodes[1].host.node);
    ck_assert_int_eq(fixture_reassign(f, "events", (int32_t[]){2, 1}, 2), 0);
    ck_assert_int_eq(listed(f), 2);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(listed(f), 2);
    sim_node_resume(f->nodes[1].host.node);
    ck_assert(sim_wait(f->sim, has_moved, f, 60 * SIM_SECOND));
    fixture_connect_to(f, 2);
    ck_assert_int_eq(listed(f), 0);
    const struct fetch_response_partitions *answer = fetch(f, 12, "events", 4, "");
    ck_assert_int_eq(answer->error_code, 0);
    ck_assert_int_eq(answer->high_watermark, 5);
    struct replica_info info;
    ck_assert(!broker_node_replica_info(f->nodes[0].broker, fixture_topic(f, 0, "events")->id, 0, &info));
    produce(f, "events", 1);
    ck_assert_int_eq(fixture_reassign(f, "events", NULL, -1), KAFKA_NO_REASSIGNMENT_IN_PROGRESS);
    fixture_end(f);
}
END_TEST

/* ---- racks (KIP-392) ------------------------------------------------------------------------------------------------- */

/* Each node of the fixture is a rack of its own. */
START_TEST(consumers_are_sent_to_the_replica_in_their_rack)
{
    struct fixture *f = fixture_create_nodes("replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n", 2);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1}, 2);
    produce(f, "events", 3);
    sim_run_for(f->sim, SIM_SECOND);
    for (int16_t version = 10; version <= 18; version++) {
        const char *const at_home[] = {"", "rack0", "rack9"};
        for (size_t i = 0; i < 3; i++) {
            const struct fetch_response_partitions *own = fetch(f, version, "events", 0, at_home[i]);
            ck_assert_int_eq(own->preferred_read_replica, -1);
            ck_assert_int_gt((int)own->records.n, 0);
        }
        const struct fetch_response_partitions *answer = fetch(f, version, "events", 3, "rack1");
        ck_assert_int_eq(answer->error_code, 0);
        ck_assert_int_eq(answer->preferred_read_replica, version < 11 ? -1 : 1);
        ck_assert_int_eq(answer->high_watermark, 3);
        ck_assert_int_eq((int)answer->records.n, 0);
    }
    fixture_connect_to(f, 1);
    for (int16_t version = 10; version <= 18; version++) {
        const struct fetch_response_partitions *answer = fetch(f, version, "events", 0, "rack1");
        ck_assert_int_eq(answer->error_code, version < 11 ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_NONE);
        if (version < 11) continue;
        ck_assert_int_gt((int)answer->records.n, 0);
        ck_assert_int_eq(answer->preferred_read_replica, -1);
        ck_assert_int_eq(answer->high_watermark, 3);
        ck_assert_int_eq(fetch(f, version, "events", 9, "rack1")->error_code, KAFKA_OFFSET_OUT_OF_RANGE);
        ck_assert_int_eq(fetch(f, version, "events", 9, "")->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER); /* it meant the leader */
    }
    fixture_end(f);
}
END_TEST

/* ---- what a cluster without security answers --------------------------------------------------------------------- */

START_TEST(unsecured_answers_at_every_version)
{
    struct fixture *f = fixture_create("");
    for (int16_t version = 1; version <= 3; version++) {
        struct describe_acls_request request = {
            .resource_type_filter = 1, .pattern_type_filter = version == 1 ? 3 : 1, .operation = 1, .permission_type = 1};
        ck_assert_int_eq(((const struct describe_acls_response *)fixture_ask(f, API_DESCRIBE_ACLS, version, &request))->error_code,
                         KAFKA_SECURITY_DISABLED);
    }
    struct describe_user_scram_credentials_request_users user = {.name = SLICE_LITERAL("alice")};
    struct describe_user_scram_credentials_request all = {.users_count = -1}, one = {.users = &user, .users_count = 1};
    const struct describe_user_scram_credentials_response *response = fixture_ask(f, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &all);
    ck_assert_int_eq(response->error_code, 0);
    ck_assert_int_eq(response->results_count, 0);
    response = fixture_ask(f, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &one);
    ck_assert_int_eq(response->results[0].error_code, KAFKA_RESOURCE_NOT_FOUND);
    fixture_end(f);
}
END_TEST

START_TEST(config_resources_are_listed)
{
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    struct list_config_resources_request request = {0};
    const struct list_config_resources_response *response = fixture_ask(f, API_LIST_CONFIG_RESOURCES, 0, &request);
    ck_assert_int_eq(response->config_resources_count, 0);
    response = fixture_ask(f, API_LIST_CONFIG_RESOURCES, 1, &request);
    ck_assert_int_eq(response->config_resources_count, 3); /* the topic, the broker, its logger */
    request = (struct list_config_resources_request){.resource_types = (int8_t[]){2}, .resource_types_count = 1};
    response = fixture_ask(f, API_LIST_CONFIG_RESOURCES, 1, &request);
    ck_assert_int_eq(response->config_resources_count, 1);
    ck_assert(slice_equal_str(response->config_resources[0].resource_name, "events"));
    request = (struct list_config_resources_request){.resource_types = (int8_t[]){99}, .resource_types_count = 1};
    response = fixture_ask(f, API_LIST_CONFIG_RESOURCES, 1, &request);
    ck_assert_int_eq(response->error_code, KAFKA_UNSUPPORTED_VERSION);
    fixture_end(f);
}
END_TEST

START_TEST(quotas_features_elections_and_removals_at_every_version)
{
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    for (int16_t version = 0; version <= 1; version++) {
        struct alter_client_quotas_request_entity entity = {SLICE_LITERAL("client-id"), SLICE_LITERAL("clerk")};
        struct alter_client_quotas_request_ops op = {.key = SLICE_LITERAL("producer_byte_rate"), .value = 100 + version};
        struct alter_client_quotas_request_entries entry = {.entity = &entity, .entity_count = 1, .ops = &op, .ops_count = 1};
        struct alter_client_quotas_request alter = {.entries = &entry, .entries_count = 1};
        const struct alter_client_quotas_response *altered = fixture_ask(f, API_ALTER_CLIENT_QUOTAS, version, &alter);
        ck_assert_int_eq(altered->entries[0].error_code, 0);
        struct describe_client_quotas_request describe = {0};
        const struct describe_client_quotas_response *described = fixture_ask(f, API_DESCRIBE_CLIENT_QUOTAS, version, &describe);
        ck_assert_int_eq(described->entries_count, 1);
        ck_assert_double_eq(described->entries[0].values[0].value, 100 + version);
    }
    for (int16_t version = 0; version <= 2; version++) {
        int32_t partition = 0;
        struct elect_leaders_request_topic_partitions topic = {
            .topic = SLICE_LITERAL("events"), .partitions = &partition, .partitions_count = 1};
        struct elect_leaders_request elect = {.topic_partitions = &topic, .topic_partitions_count = 1, .timeout_ms = 1000};
        const struct elect_leaders_response *elected = fixture_ask(f, API_ELECT_LEADERS, version, &elect);
        ck_assert_int_eq(elected->replica_election_results[0].partition_result[0].error_code, KAFKA_ELECTION_NOT_NEEDED);
        struct update_features_request_feature_updates update = {
            .feature = SLICE_LITERAL("eligible.leader.replicas.version"), .max_version_level = 1, .upgrade_type = 1};
        struct update_features_request features = {.timeout_ms = 1000, .feature_updates = &update, .feature_updates_count = 1};
        ck_assert_int_eq(((const struct update_features_response *)fixture_ask(f, API_UPDATE_FEATURES, version, &features))->error_code, 0);
    }
    struct unregister_broker_request unregister = {.broker_id = 9};
    const struct unregister_broker_response *unregistered = fixture_ask(f, API_UNREGISTER_BROKER, 0, &unregister);
    ck_assert_int_eq(unregistered->error_code, KAFKA_BROKER_ID_NOT_REGISTERED);
    fixture_end(f);
}
END_TEST

static bool is_registered_anew(void *context)
{
    const struct fixture *f = context;
    const struct image_broker *broker = image_broker_get(broker_node_image(f->broker), 2);
    return broker && !broker->fenced && fixture_topic(f, 0, "events")->partitions[0].isr_count == 3;
}

/* It finds out by its next heartbeat. */
START_TEST(a_broker_that_runs_registers_anew)
{
    struct fixture *f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1, 2}, 3);
    struct unregister_broker_request unregister = {.broker_id = 2};
    const struct unregister_broker_response *response = fixture_ask(f, API_UNREGISTER_BROKER, 0, &unregister);
    ck_assert_int_eq(response->error_code, 0);
    ck_assert(sim_wait(f->sim, is_registered_anew, f, 30 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

static const struct create_topics_response *create_at(struct fixture *f, int16_t version, const char *name, int32_t partitions)
{
    struct create_topics_request_topics topic = {.name = slice_str(name), .num_partitions = partitions, .replication_factor = 1};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    return fixture_ask(f, API_CREATE_TOPICS, version, &request);
}

static int16_t delete_topic(struct fixture *f, const char *name)
{
    struct delete_topics_request_topics topic = {.name = slice_str(name)};
    struct delete_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 300};
    const struct delete_topics_response *response = fixture_ask(f, API_DELETE_TOPICS, 6, &request);
    ck_assert_ptr_nonnull(response);
    return response->responses[0].error_code;
}

static void heal(void *context) { sim_net_heal(context); }

/* The broker has not heard yet that the topic was deleted and created again: its client does not mean the new one. */
START_TEST(a_deleted_name_is_what_it_meant_to_the_broker_that_was_asked)
{
    struct fixture *f = fixture_create_nodes("", 3);
    int32_t controller = 0;
    while (!controller_node_is_leader(f->nodes[controller].controller)) controller++;
    int32_t late = (controller + 1) % 3;
    fixture_connect_to(f, controller);
    ck_assert_int_eq(create_at(f, 7, "t", 1)->topics[0].error_code, 0);
    sim_run_for(f->sim, SIM_SECOND);
    sim_net_block(f->sim, f->nodes[controller].host.node, f->nodes[late].host.node);
    (void)delete_topic(f, "t");
    (void)create_at(f, 7, "t", 1);
    struct uuid born = fixture_topic(f, controller, "t")->id;
    fixture_connect_to(f, late);
    sim_at(f->sim, sim_now_us(f->sim) + 100 * SIM_MS, heal, f->sim);
    ck_assert_int_eq(delete_topic(f, "t"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    const struct image_topic *topic = fixture_topic(f, controller, "t");
    ck_assert(topic && uuid_equal(topic->id, born));
    fixture_end(f);
}
END_TEST

START_TEST(a_quota_of_partitions_is_kept_by_the_controller_and_heeded_by_the_broker)
{
    struct fixture *f = fixture_create("");
    fixture_set_quota(f, NULL, "controller_mutation_rate", 1);
    const struct create_topics_response *created = create_at(f, 7, "a", 13);
    ck_assert_int_eq(created->topics[0].error_code, 0);
    ck_assert_int_eq(created->throttle_time_ms, 0);
    created = create_at(f, 7, "b", 1);
    ck_assert_int_eq(created->topics[0].error_code, KAFKA_THROTTLING_QUOTA_EXCEEDED);
    ck_assert_int_gt(created->throttle_time_ms, 1000);
    ck_assert_int_le(created->throttle_time_ms, 2000);
    /* It is not heard meanwhile, and then it owes nothing. */
    created = create_at(f, 5, "b", 3);
    ck_assert_int_eq(created->topics[0].error_code, 0);
    ck_assert_int_gt(created->throttle_time_ms, 2000);
    ck_assert_int_le(created->throttle_time_ms, 3000);
    fixture_end(f);
}
END_TEST

static int32_t metadata_throttle(struct fixture *f)
{
    struct metadata_request request = {.topics_count = 0};
    return ((const struct metadata_response *)fixture_ask(f, API_METADATA, 9, &request))->throttle_time_ms;
}

START_TEST(who_takes_too_much_of_the_threads_time_is_told_and_not_heard)
{
    struct fixture *f = fixture_create("");
    sim_set_work(f->sim, 5 * 1000000); /* a request takes 10 ms, half of them before its answer */
    for (int i = 0; i < 5; i++) ck_assert_int_eq(metadata_throttle(f), 0);
    fixture_set_quota(f, NULL, "request_percentage", 2);
    ck_assert_int_eq(metadata_throttle(f), 0); /* a second's worth is there at first: 20 ms */
    ck_assert_int_eq(metadata_throttle(f), 0);
    int32_t throttle_ms = metadata_throttle(f);
    ck_assert_int_gt(throttle_ms, 200);
    ck_assert_int_le(throttle_ms, 250);
    /* Answers that the controller made say it, too. */
    int64_t before_us = env_now_us(f->client.env);
    struct create_topics_request_topics topic = {.name = SLICE_LITERAL("a"), .num_partitions = 1, .replication_factor = 1};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    const struct create_topics_response *created = fixture_ask(f, API_CREATE_TOPICS, 7, &request);
    ck_assert_int_eq(created->topics[0].error_code, 0);
    ck_assert(slice_equal_str(created->topics[0].name, "a"));
    ck_assert_int_gt(created->throttle_time_ms, 0);
    ck_assert_int_ge(env_now_us(f->client.env) - before_us, 200 * SIM_MS); /* it was not heard */
    sim_set_work(f->sim, 500 * 1000000);
    throttle_ms = metadata_throttle(f);
    ck_assert_int_eq(throttle_ms, 1000); /* at most */
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(replicas_move_with_their_records),
        TEST(consumers_are_sent_to_the_replica_in_their_rack),
        TEST(unsecured_answers_at_every_version),
        TEST(config_resources_are_listed),
        TEST(a_quota_of_partitions_is_kept_by_the_controller_and_heeded_by_the_broker),
        TEST(who_takes_too_much_of_the_threads_time_is_told_and_not_heard),
        TEST(quotas_features_elections_and_removals_at_every_version),
        TEST(a_broker_that_runs_registers_anew),
        TEST(a_deleted_name_is_what_it_meant_to_the_broker_that_was_asked),
    };
    return check_main("cluster_admin", tests, COUNT_OF(tests), NULL, NULL);
}
