/* Chooses the node for a request, and retries. See client.h. */
#include "broker/client/client.h"
#include "common/assert.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

#define FIND_COORDINATOR_VERSION 3

void *client_ask_any(struct client *client, size_t first, int32_t *node, int16_t api_key, int16_t version, const void *request)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count);
    void *response = NULL;
    for (size_t i = first; i < first + count && !response; i++) {
        if (node) *node = nodes[i % count].id;
        response = client_ask(client, nodes[i % count].id, api_key, version, request);
    }
    return response;
}

bool client_is_coordinator_moving(int16_t error)
{
    return error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_NOT_COORDINATOR;
}

static int16_t find_coordinator(struct client *client, struct slice group, int try_number, int32_t *coordinator)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count);
    struct find_coordinator_request request = {.key = group};
    if (count == 0) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    const struct find_coordinator_response *response =
        client_ask(client, nodes[(size_t)try_number % count].id, API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION, &request);
    if (response && response->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED) return response->error_code;
    if (response && response->error_code)
        client_complain(client, "nobody coordinates the group: %s", kafka_error_message(response->error_code));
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
