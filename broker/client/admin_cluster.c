/* Requests about nodes, their directories and the quorum. See admin.h. */
#include "broker/client/client_internal.h"
#include "proto/private_api.h"

#define SETTLE_US INT64_C(2000000)

enum kafka_error admin_probe(struct client *client, int32_t node)
{
    struct client_node *known = client_resolve(client, node);
    if (!known || !client_negotiate(client, known)) return client_error(client);
    return client_judge(client, KAFKA_NONE, SLICE_NULL);
}

enum kafka_error admin_api_versions(struct client *client, int32_t node, struct api_versions_response **out)
{
    struct api_versions_request request = {
        .client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME), .client_software_version = SLICE_LITERAL("1"), .node_id = -1};
    *out = client_ask(client, node, REQUEST_API_VERSIONS, &request);
    return ERROR_OF(client, *out);
}

enum kafka_error admin_describe_cluster(struct client *client, int32_t node, enum client_endpoint endpoint, bool includes_fenced,
                                        struct describe_cluster_response **out)
{
    struct describe_cluster_request request = {.endpoint_type = (int8_t)endpoint, .include_fenced_brokers = includes_fenced};
    *out = client_ask(client, node, REQUEST_DESCRIBE_CLUSTER, &request);
    return ERROR_AND_MESSAGE_OF(client, *out);
}

enum kafka_error admin_unregister_broker(struct client *client, int32_t node, int32_t broker_id)
{
    const struct unregister_broker_response *response =
        client_change(client, node, REQUEST_UNREGISTER_BROKER, &(struct unregister_broker_request){.broker_id = broker_id});
    return ERROR_AND_MESSAGE_OF(client, response);
}

/* ---- the quorum ---- */

enum kafka_error admin_describe_quorum(struct client *client, int32_t node, struct describe_quorum_response **out)
{
    struct describe_quorum_request_partitions partition = {0};
    struct describe_quorum_request_topics topic = {
        .topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    *out = client_ask(client, node, REQUEST_DESCRIBE_QUORUM, &(struct describe_quorum_request){.topics = &topic, .topics_count = 1});
    REQUIRE_FIT(client, REQUEST_DESCRIBE_QUORUM, *out,
                (*out)->error_code || ((*out)->topics_count == 1 && (*out)->topics->partitions_count == 1));
    if ((*out)->error_code) return ERROR_AND_MESSAGE_OF(client, *out);
    RETURN_FIRST_ERROR(client, (*out)->topics, partitions);
}

enum kafka_error admin_add_voter(struct client *client, int32_t node, int32_t id, struct uuid directory,
                                 struct add_raft_voter_request_listeners *listeners, int32_t count)
{
    struct add_raft_voter_request request = {.cluster_id = client->cluster_id,
                                             .timeout_ms = client_request_timeout_ms(client),
                                             .voter_id = id,
                                             .voter_directory_id = directory,
                                             .listeners = listeners,
                                             .listeners_count = count,
                                             .ack_when_committed = true};
    const struct add_raft_voter_response *response = client_change(client, node, REQUEST_ADD_VOTER, &request);
    return ERROR_AND_MESSAGE_OF(client, response);
}

enum kafka_error admin_remove_voter(struct client *client, int32_t node, int32_t id, struct uuid directory)
{
    struct remove_raft_voter_request request = {.cluster_id = client->cluster_id, .voter_id = id, .voter_directory_id = directory};
    const struct remove_raft_voter_response *response = client_change(client, node, REQUEST_REMOVE_VOTER, &request);
    return ERROR_AND_MESSAGE_OF(client, response);
}

enum kafka_error admin_update_features(struct client *client, int32_t node, struct update_features_request_feature_updates *updates,
                                       int32_t count, bool only_validates)
{
    struct update_features_request request = {.timeout_ms = client_request_timeout_ms(client),
                                              .feature_updates = updates,
                                              .feature_updates_count = count,
                                              .validate_only = only_validates};
    const struct update_features_response *response = client_change(client, node, REQUEST_UPDATE_FEATURES, &request);
    if (!response || response->error_code) return ERROR_AND_MESSAGE_OF(client, response);
    RETURN_FIRST_ERROR(client, response, results);
}

/* The features epoch of a node is the offset of its metadata. The change is made either way, so a node that does not answer is no failure.
 */
void admin_await_metadata(struct client *client)
{
    struct describe_quorum_response *quorum;
    int64_t began_us = client_now_us(client), timeout_us = client->core->timeout_us;
    client->core->timeout_us = SETTLE_US;
    bool is_known = admin_describe_quorum(client, client_any_node(client), &quorum) == KAFKA_NONE && quorum;
    for (size_t i = 0; is_known && i < client->node_count;) {
        struct api_versions_response *versions;
        bool is_behind = admin_api_versions(client, client->nodes[i].id, &versions) == KAFKA_NONE &&
                         versions->finalized_features_epoch < quorum->topics->partitions->high_watermark - 1;
        if (!is_behind || !client_may_try_again(client, began_us)) i++;
    }
    client->core->timeout_us = timeout_us;
}

void admin_await_changes(struct client *client)
{
    if (client->has_changed) admin_await_metadata(client);
    client->has_changed = false;
}

/* ---- log directories ---- */

enum kafka_error admin_describe_log_dirs(struct client *client, int32_t node, bool lists_logs, struct describe_log_dirs_response **out)
{
    *out = client_ask(client, node, REQUEST_DESCRIBE_LOG_DIRS, &(struct describe_log_dirs_request){.topics_count = lists_logs ? -1 : 0});
    return ERROR_OF(client, *out);
}

enum kafka_error admin_move_log(struct client *client, int32_t node, struct slice topic, int32_t partition, const char *path)
{
    struct alter_replica_log_dirs_request_topics moved = {.name = topic, .partitions = &partition, .partitions_count = 1};
    struct alter_replica_log_dirs_request_dirs dir = {.path = slice_str(path), .topics = &moved, .topics_count = 1};
    const struct alter_replica_log_dirs_response *response = client_ask(
        client, node, as_change(REQUEST_ALTER_LOG_DIRS), &(struct alter_replica_log_dirs_request){.dirs = &dir, .dirs_count = 1});
    REQUIRE_FIT(client, REQUEST_ALTER_LOG_DIRS, response, response->results_count == 1 && response->results->partitions_count == 1);
    return client_judge(client, response->results->partitions->error_code, SLICE_NULL);
}
