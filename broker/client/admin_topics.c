/* Requests about topics and their replicas. See admin.h. */
#include "broker/client/client_internal.h"

enum kafka_error admin_metadata(struct client *client, int32_t node, const struct slice *topics, int32_t count,
                                struct metadata_response **out)
{
    struct metadata_request request = {.topics_count = count, .allow_auto_topic_creation = false};
    if (count > 0) request.topics = CODEC_NEW(client_arena(client), metadata_request_topics, (size_t)count);
    for (int32_t i = 0; i < count; i++) request.topics[i].name = topics[i];
    struct metadata_response *response = client_ask(client, node, count == 0 ? REQUEST_BROKERS : REQUEST_METADATA, &request);
    *out = NULL;
    if (!response) return client_error(client);
    const struct client_node *asked = node >= 0 || node == CLIENT_ANY_NODE ? client_find_node(client, client->last_node) : NULL;
    if (asked && !client_check_cluster(client, asked, response)) return client_error(client);
    *out = response;
    return KAFKA_NONE;
}

enum kafka_error admin_describe_topic(struct client *client, int32_t node, struct slice name, struct metadata_response_topics **out)
{
    struct metadata_response *response;
    *out = NULL;
    (void)admin_metadata(client, node, &name, 1, &response);
    REQUIRE_FIT(client, REQUEST_METADATA, response, response->topics_count == 1);
    *out = response->topics;
    return client_judge(client, response->topics->error_code, SLICE_NULL);
}

enum kafka_error admin_describe_partitions(struct client *client, int32_t node, struct slice topic, int32_t first, int32_t count,
                                           struct describe_topic_partitions_response **out)
{
    struct describe_topic_partitions_request_topics asked = {.name = topic};
    struct describe_topic_partitions_request_cursor cursor = {.topic_name = topic, .partition_index = first};
    struct describe_topic_partitions_request request = {
        .topics = &asked, .topics_count = 1, .response_partition_limit = count, .cursor = &cursor};
    *out = client_ask(client, node, REQUEST_DESCRIBE_PARTITIONS, &request);
    REQUIRE_FIT(client, REQUEST_DESCRIBE_PARTITIONS, *out, (*out)->topics_count == 1);
    return client_judge(client, (*out)->topics->error_code, SLICE_NULL);
}

enum kafka_error admin_create_topics(struct client *client, int32_t node, struct create_topics_request_topics *topics, int32_t count,
                                     bool only_validates, struct create_topics_response **out)
{
    struct create_topics_request request = {
        .topics = topics, .topics_count = count, .timeout_ms = client_request_timeout_ms(client), .validate_only = only_validates};
    *out = (only_validates ? client_ask : client_change)(client, node, REQUEST_CREATE_TOPICS, &request);
    REQUIRE_FIT(client, REQUEST_CREATE_TOPICS, *out, (*out)->topics_count == count);
    RETURN_FIRST_ERROR(client, *out, topics);
}

enum kafka_error admin_grow_topics(struct client *client, int32_t node, struct create_partitions_request_topics *topics, int32_t count,
                                   bool only_validates, struct create_partitions_response **out)
{
    struct create_partitions_request request = {
        .topics = topics, .topics_count = count, .timeout_ms = client_request_timeout_ms(client), .validate_only = only_validates};
    *out = (only_validates ? client_ask : client_change)(client, node, REQUEST_CREATE_PARTITIONS, &request);
    REQUIRE_FIT(client, REQUEST_CREATE_PARTITIONS, *out, (*out)->results_count == count);
    RETURN_FIRST_ERROR(client, *out, results);
}

enum kafka_error admin_delete_topics(struct client *client, int32_t node, struct slice *names, int32_t count,
                                     struct delete_topics_response **out)
{
    struct delete_topics_request request = {
        .topic_names = names, .topic_names_count = count, .timeout_ms = client_request_timeout_ms(client)};
    *out = client_change(client, node, REQUEST_DELETE_TOPICS, &request);
    REQUIRE_FIT(client, REQUEST_DELETE_TOPICS, *out, (*out)->responses_count == count);
    RETURN_FIRST_ERROR(client, *out, responses);
}

enum kafka_error admin_list_reassignments(struct client *client, int32_t node, struct list_partition_reassignments_response **out)
{
    struct list_partition_reassignments_request request = {.timeout_ms = client_request_timeout_ms(client), .topics_count = -1};
    *out = client_ask(client, node, REQUEST_LIST_REASSIGNMENTS, &request);
    return ERROR_AND_MESSAGE_OF(client, *out);
}

enum kafka_error admin_alter_reassignments(struct client *client, int32_t node, struct alter_partition_reassignments_request_topics *topics,
                                           int32_t count, bool may_change_factor, struct alter_partition_reassignments_response **out)
{
    struct alter_partition_reassignments_request request = {.timeout_ms = client_request_timeout_ms(client),
                                                            .allow_replication_factor_change = may_change_factor,
                                                            .topics = topics,
                                                            .topics_count = count};
    *out = client_change(client, node, REQUEST_ALTER_REASSIGNMENTS, &request);
    return ERROR_AND_MESSAGE_OF(client, *out);
}

enum kafka_error admin_elect_leaders(struct client *client, int32_t node, struct elect_leaders_request_topic_partitions *topics,
                                     int32_t count, bool is_unclean, struct elect_leaders_response **out)
{
    struct elect_leaders_request request = {.election_type = (int8_t)is_unclean,
                                            .topic_partitions = topics,
                                            .topic_partitions_count = count,
                                            .timeout_ms = client_request_timeout_ms(client)};
    *out = client_change(client, node, REQUEST_ELECT_LEADERS, &request);
    return ERROR_OF(client, *out);
}
