/* Requests that only Skiff serves. See admin.h. */
#include "broker/client/client_internal.h"

#define DELETED_TIMEOUT_MS 15000
#define LINK_CHANGE_MS     10000 /* less than a broker waits for a source that it relays to */

/* A node without the key, such as one of Apache Kafka, gets the same request as ApiVersions. */
static enum kafka_error ask_for_report(struct client *client, int32_t node, int16_t key, struct api_versions_request request,
                                       struct api_versions_response **out)
{
    request.client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME);
    request.client_software_version = slice_str(api_name(key));
    request.node_id = -1;
    *out = client_ask(client, node, REQUEST_OF_TOOLS(key), &request);
    return ERROR_OF(client, *out);
}

enum kafka_error admin_node_facts(struct client *client, int32_t node, struct api_versions_response **out)
{
    return ask_for_report(client, node, PRIVATE_API_NODE_FACTS, (struct api_versions_request){0}, out);
}

enum kafka_error admin_list_connections(struct client *client, int32_t node, struct api_versions_response **out)
{
    return ask_for_report(client, node, PRIVATE_API_LIST_CONNECTIONS, (struct api_versions_request){0}, out);
}

enum kafka_error admin_read_history(struct client *client, int32_t node, enum history_scope scope, struct slice name,
                                    struct api_versions_response **out)
{
    struct api_versions_request request = {.skiff_history_scope = (int8_t)scope, .skiff_history_name = name};
    return ask_for_report(client, node, PRIVATE_API_READ_HISTORY, request, out);
}

enum kafka_error admin_query_links(struct client *client, int32_t node, uint32_t shard, const Skiff__LinkQuery *query,
                                   const Skiff__LinkAnswer **out)
{
    struct arena *arena = client_arena(client);
    struct describe_cluster_request request = {
        .endpoint_type = CLIENT_BROKERS, .skiff_link = pb_pack_in(arena, &query->base), .skiff_shard = (int32_t)shard};
    const struct describe_cluster_response *response = client_ask(client, node, REQUEST_OF_TOOLS(PRIVATE_API_QUERY_LINKS), &request);
    *out = response ? pb_unpack_in(arena, &skiff__link_answer__descriptor, response->skiff_link) : NULL;
    bool is_unserved = response ? !*out && !response->error_code : client_error(client) == KAFKA_UNSUPPORTED_VERSION;
    if (!is_unserved) return ERROR_AND_MESSAGE_OF(client, response);
    return client_judge(client, KAFKA_UNSUPPORTED_VERSION,
                        SLICE_LITERAL("that broker has no links: it is not Skiff, or an older one. Send the command to the destination"));
}

static bool relay_request(struct client *client, const struct client_node *node, int16_t api_key, int16_t version, struct slice *body)
{
    struct arena *arena = client_arena(client);
    Skiff__LinkQuery *query = PB_NEW(arena, link_query);
    const Skiff__LinkAnswer *answer = NULL;
    query->relay = PB_NEW(arena, link_relay);
    query->relay->config_path = pb_lend(client->via_config_path);
    query->relay->address = pb_lend(client_address_text(arena, slice_str(node->host), node->port));
    query->relay->cluster_id = pb_lend(client->relayed_cluster_id);
    query->relay->is_skiff = client->is_relayed_to_skiff;
    query->relay->api_key = api_key;
    query->relay->api_version = version;
    query->relay->body = pb_lend_bytes(*body);
    enum kafka_error error = admin_query_links(client->via, client->via_node, 0, query, &answer);
    ASSERT(error || answer);
    if (error) (void)client_fail(client, client_failure(client) ? client_failure(client) : ERR_RESET, error);
    if (!error) *body = pb_slice(answer->relayed);
    return !error;
}

struct client *client_create_relayed(struct client *via)
{
    struct client *client = arena_alloc(client_arena(via), sizeof *client);
    client->core = via->core;
    client->via = via;
    client->relay = relay_request;
    return client;
}

void client_relay_through(struct client *relayed, int32_t node, const char *config_path, const char *cluster_id, bool is_skiff)
{
    relayed->via_node = node;
    relayed->via_config_path = config_path;
    relayed->relayed_cluster_id = cluster_id;
    relayed->is_relayed_to_skiff = is_skiff;
}

enum kafka_error admin_change_link(struct client *client, int32_t node, const Skiff__LinkChange *change)
{
    struct update_features_request request = {.timeout_ms = LINK_CHANGE_MS, .skiff_link = pb_pack_in(client_arena(client), &change->base)};
    const struct update_features_response *response = client_change(client, node, REQUEST_OF_TOOLS(PRIVATE_API_CHANGE_LINK), &request);
    return ERROR_AND_MESSAGE_OF(client, response);
}

enum kafka_error admin_send_fault(struct client *client, int32_t node, const Skiff__FaultRequest *request, const Skiff__FaultResponse **out)
{
    *out = client_ask_private(client, node, PRIVATE_API_FAULTS, &request->base, &skiff__fault_response__descriptor);
    if (!*out) return client_error(client);
    return client_judge(client, (int16_t)(*out)->error, slice_str((*out)->error_message));
}

const struct delete_topics_response *deleted_topics_send(struct client *client, enum deleted_action action, struct uuid id,
                                                         const char *new_name)
{
    struct delete_topics_request request = {
        .timeout_ms = DELETED_TIMEOUT_MS, .skiff_action = (int8_t)action, .skiff_topic_id = id, .skiff_new_name = slice_str(new_name)};
    bool is_change = action != DELETED_LIST && action != DELETED_PREVIEW;
    return (is_change ? client_change : client_ask)(client, CLIENT_ANY_NODE, REQUEST_DELETED_TOPICS, &request);
}

const struct delete_topics_response *deleted_topics_ask(struct client *client, enum deleted_action action, struct uuid id,
                                                        const char *new_name)
{
    const struct delete_topics_response *response = deleted_topics_send(client, action, id, new_name);
    if (!response || (response->skiff_action && !response->skiff_error_code)) return response;
    (void)client_judge(client, (int16_t)(response->skiff_action ? response->skiff_error_code : KAFKA_UNSUPPORTED_VERSION),
                       response->skiff_error_message);
    if (!response->skiff_action)
        client_complain(client, "this cluster keeps no deleted topics: it is not Skiff, or an earlier release");
    else if (response->skiff_error_message.n == 0)
        client_complain(client, "%s. `skiff topic deleted` shows what is kept now", kafka_error_name(response->skiff_error_code));
    return NULL;
}
