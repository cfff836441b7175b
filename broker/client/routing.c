/* Chooses the node for a request, and retries. See client.h. */
#include "broker/client/client_internal.h"
#include "common/assert.h"

void client_route_to(struct client *client, size_t index) { client->route = index; }
void client_pass_over(struct client *client, int32_t id) { client->route += client_any_node(client) == id; }
void client_try_only_once(struct client *client) { client->tries_once = true; }
int32_t client_request_timeout_ms(const struct client *client) { return (int32_t)(client->core->timeout_us / 1000 * 5 / 6); }

/* After a lost response, a second try of these would report a failure of what has succeeded, or hit what somebody has made since. */
static bool must_not_repeat(const struct client *client, int16_t api_key)
{
    return client->has_sent_change &&
           (api_key == API_CREATE_TOPICS || api_key == API_CREATE_PARTITIONS || api_key == API_DELETE_TOPICS ||
            api_key == API_DELETE_ACLS || api_key == API_ALTER_USER_SCRAM_CREDENTIALS || api_key == API_DELETE_GROUPS);
}

static void note_possible_change(struct client *client)
{
    if (client->has_sent_change) client_complain(client, "%s (the change may have been made)", client_reason(client));
}

static void *ask_any_node(struct client *client, struct request_versions kind, const void *request)
{
    void *response = NULL;
    for (size_t left = client->node_count ? client->node_count : 1; left > 0 && !response; left--) {
        bool is_passed_over = client->tries_once && left > 1 && client->nodes[client->route % client->node_count].is_silent;
        struct client_node *node = is_passed_over ? NULL : client_resolve(client, CLIENT_ANY_NODE);
        if (node) response = client_ask_node(client, node, kind, request);
        if (node && client->tries_once) break;
        client->route += !response && left > 1;
        if (node && must_not_repeat(client, kind.api_key)) break;
    }
    return response;
}

void *client_ask(struct client *client, int32_t node, struct request_versions kind, const void *request)
{
    if (node == CLIENT_ANY_NODE) return ask_any_node(client, kind, request);
    struct client_node *known = client_resolve(client, node);
    return known ? client_ask_node(client, known, kind, request) : NULL;
}

/* ---- changes ---- */

void *client_change(struct client *client, int32_t node, struct request_versions kind, const void *request)
{
    client->has_changed = true;
    client->has_sent_change = false;
    void *response = client_ask(client, node, as_change(kind), request);
    if (!response) note_possible_change(client);
    return response;
}

/* ---- coordinators ---- */

bool client_is_coordinator_moving(enum kafka_error error)
{
    return error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_NOT_COORDINATOR;
}

enum kafka_error admin_find_coordinator(struct client *client, enum admin_key_type type, struct slice key, int32_t *coordinator)
{
    struct find_coordinator_request request = {.key = key, .key_type = (int8_t)type};
    const struct find_coordinator_response *response = client_ask(client, CLIENT_ANY_NODE, REQUEST_FIND_COORDINATOR, &request);
    *coordinator = response && !response->error_code ? response->node_id : -1;
    return ERROR_AND_MESSAGE_OF(client, response);
}

/* A coordinator that is moving reports that for each partition, so the first error counts for the group. */
static enum kafka_error first_commit_error(const struct offset_commit_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++)
            if (response->topics[t].partitions[p].error_code) return response->topics[t].partitions[p].error_code;
    return KAFKA_NONE;
}

void admin_send_commits(struct client *client, const int32_t *coordinators, const struct offset_commit_request *requests, size_t count,
                        bool *is_done)
{
    struct arena *arena = client_arena(client);
    int32_t *nodes = arena_calloc(arena, count, sizeof *nodes);
    const void **each = arena_calloc(arena, count, sizeof(void *));
    void **responses = arena_calloc(arena, count, sizeof(void *));
    bool can_find = !client->via;
    for (size_t i = 0; i < count; i++) {
        nodes[i] = coordinators[i];
        each[i] = &requests[i];
        if (nodes[i] < 0 && can_find) can_find = !admin_find_coordinator(client, ADMIN_KEY_GROUP, requests[i].group_id, &nodes[i]);
    }
    client_ask_together(client, REQUEST_COMMIT_OFFSETS, nodes, each, count, responses);
    for (size_t i = 0; i < count; i++) is_done[i] = responses[i] && !first_commit_error(responses[i]);
}

#define ERROR_OF_ONLY(response, list) (int16_t)((response)->list##_count == 1 ? (response)->list->error_code : KAFKA_UNKNOWN_SERVER_ERROR)

/* Old versions have no list of groups. */
static enum kafka_error fetched_offsets_error(const struct offset_fetch_response *response)
{
    if (response->groups_count == 0) return response->error_code;
    return ERROR_OF_ONLY(response, groups);
}

static enum kafka_error group_error_in_response(int16_t api_key, const void *response)
{
    switch (api_key) {
    case API_DESCRIBE_GROUPS: return ERROR_OF_ONLY((const struct describe_groups_response *)response, groups);
    case API_CONSUMER_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct consumer_group_describe_response *)response, groups);
    case API_STREAMS_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct streams_group_describe_response *)response, groups);
    case API_SHARE_GROUP_DESCRIBE: return ERROR_OF_ONLY((const struct share_group_describe_response *)response, groups);
    case API_DESCRIBE_SHARE_GROUP_OFFSETS: return ERROR_OF_ONLY((const struct describe_share_group_offsets_response *)response, groups);
    case API_ALTER_SHARE_GROUP_OFFSETS: return ((const struct alter_share_group_offsets_response *)response)->error_code;
    case API_DELETE_SHARE_GROUP_OFFSETS: return ((const struct delete_share_group_offsets_response *)response)->error_code;
    case API_OFFSET_FETCH: return fetched_offsets_error(response);
    case API_DELETE_GROUPS: return ERROR_OF_ONLY((const struct delete_groups_response *)response, results);
    case API_OFFSET_DELETE: return ((const struct offset_delete_response *)response)->error_code;
    case API_OFFSET_COMMIT: return first_commit_error(response);
    default: UNREACHABLE();
    }
}

static bool is_group_change(int16_t api_key)
{
    return api_key == API_OFFSET_COMMIT || api_key == API_OFFSET_DELETE || api_key == API_DELETE_GROUPS ||
           api_key == API_ALTER_SHARE_GROUP_OFFSETS || api_key == API_DELETE_SHARE_GROUP_OFFSETS;
}

/* Sets *response if one comes. */
static enum kafka_error try_coordinator(struct client *client, int32_t node, struct slice group, struct request_versions kind,
                                        const void *request, void **response)
{
    enum kafka_error error = KAFKA_NONE;
    if (node == CLIENT_COORDINATOR) error = admin_find_coordinator(client, ADMIN_KEY_GROUP, group, &node);
    if (error == KAFKA_GROUP_AUTHORIZATION_FAILED) return client_judge(client, error, SLICE_NULL);
    if (error && !client_failure(client)) client_complain(client, "the group has no coordinator: %s", kafka_error_message(error));
    void *latest = error ? NULL : client_ask(client, node, kind, request);
    if (latest) *response = latest;
    if (latest) return client_judge(client, group_error_in_response(kind.api_key, latest), SLICE_NULL);
    bool is_in_doubt = !error && must_not_repeat(client, kind.api_key);
    bool is_final = client_failure(client) == ERR_INVALID || client_failure(client) == ERR_LIMIT || is_in_doubt;
    if (is_in_doubt) note_possible_change(client);
    if (is_final) return client_error(client);
    return client_fail(client, client_failure(client), KAFKA_COORDINATOR_NOT_AVAILABLE);
}

void *client_ask_group(struct client *client, int32_t node, struct slice group, struct request_versions kind, const void *request)
{
    int64_t began_us = client_now_us(client);
    bool retries = node == CLIENT_COORDINATOR && !client->tries_once;
    void *response = NULL;
    kind.is_change = is_group_change(kind.api_key);
    /* The broker that has named the coordinator may have old metadata. */
    while (client_is_coordinator_moving(try_coordinator(client, node, group, kind, request, &response)) && retries &&
           client_may_try_again(client, began_us))
        client->route++;
    return response;
}
