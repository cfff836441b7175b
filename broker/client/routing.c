/* Chooses the node for a request, and retries. See client.h. */
#include "broker/client/client.h"
#include "common/assert.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

int32_t router_node(const struct router *router)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(router->client, &count);
    return count ? nodes[router->index % count].id : -1;
}

void *router_ask_any(struct router *router, int16_t api_key, int16_t version, const void *request)
{
    size_t count = 0;
    void *response = NULL;
    const struct client_node *nodes = client_nodes(router->client, &count);
    for (size_t i = 0; i < count && !response; i++) {
        if (i > 0) router->index++;
        const struct client_node *node = &nodes[router->index % count];
        if (router->is_single_try && node->is_silent && i + 1 < count) continue;
        response = (router->ask ? router->ask : client_ask)(router->client, node->id, api_key, version, request);
        if (router->is_single_try) break;
    }
    return response;
}

const struct find_coordinator_response *router_find_coordinator(struct router *router, enum client_key_type type, struct slice key)
{
    struct find_coordinator_request request = {.key = key, .key_type = (int8_t)type};
    return router_ask_any(router, API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION, &request);
}

bool client_is_coordinator_moving(int16_t error)
{
    return error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_NOT_COORDINATOR;
}

static int16_t find_coordinator(struct client *client, struct slice group, int try_number, int32_t *coordinator)
{
    struct router router = {.client = client, .index = (size_t)try_number, .is_single_try = true};
    const struct find_coordinator_response *response = router_find_coordinator(&router, CLIENT_KEY_GROUP, group);
    if (response && response->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED) return response->error_code;
    if (response && response->error_code)
        client_complain(client, "the group has no coordinator: %s", kafka_error_message(response->error_code));
    if (!response || response->error_code) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    *coordinator = response->node_id;
    return KAFKA_NONE;
}

/* A coordinator that is moving reports that for each partition, so the first error counts for the group. */
static int16_t first_commit_error(const struct offset_commit_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++)
            if (response->topics[t].partitions[p].error_code) return response->topics[t].partitions[p].error_code;
    return KAFKA_NONE;
}

#define ERROR_OF_ONLY(response, list) (int16_t)((response)->list##_count == 1 ? (response)->list->error_code : KAFKA_UNKNOWN_SERVER_ERROR)

static int16_t group_error_in_response(int16_t api_key, const void *response)
{
    switch (api_key) {
    case API_DESCRIBE_GROUPS: return ERROR_OF_ONLY((const struct describe_groups_response *)response, groups);
    case API_CONSUMER_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct consumer_group_describe_response *)response, groups);
    case API_STREAMS_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct streams_group_describe_response *)response, groups);
    case API_SHARE_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct share_group_describe_response *)response, groups);
    case API_DESCRIBE_SHARE_GROUP_OFFSETS: return ERROR_OF_ONLY((const struct describe_share_group_offsets_response *)response, groups);
    case API_ALTER_SHARE_GROUP_OFFSETS: return ((const struct alter_share_group_offsets_response *)response)->error_code;
    case API_DELETE_SHARE_GROUP_OFFSETS: return ((const struct delete_share_group_offsets_response *)response)->error_code;
    case API_OFFSET_FETCH: return ERROR_OF_ONLY((const struct offset_fetch_response *)response, groups);
    case API_DELETE_GROUPS: return ERROR_OF_ONLY((const struct delete_groups_response *)response, results);
    case API_OFFSET_DELETE: return ((const struct offset_delete_response *)response)->error_code;
    case API_OFFSET_COMMIT: return first_commit_error(response);
    default: UNREACHABLE();
    }
}

struct coordinator_result client_ask_coordinator(struct client *client, struct slice group, int16_t api_key, int16_t version,
                                                 const void *request)
{
    int64_t began_us = client_now_us(client);
    struct coordinator_result result = {.error = KAFKA_COORDINATOR_NOT_AVAILABLE, .node = -1};
    for (int i = 0; client_is_coordinator_moving(result.error) && (i == 0 || client_may_try_again(client, began_us)); i++) {
        result.error = find_coordinator(client, group, i, &result.node);
        if (result.error) continue;
        const void *response = client_ask(client, result.node, api_key, version, request);
        result.error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (!response) continue;
        result.response = response;
        result.error = group_error_in_response(api_key, response);
    }
    return result;
}
