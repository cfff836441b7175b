/* Kafka's own APIs on the controller's port, for tools with --bootstrap-controller. Every controller answers ApiVersions and
 * DescribeCluster (of controllers), which names the active one, and describes settings and quotas. Only the active one answers the rest.
 * The others answer DescribeQuorum with NOT_LEADER_OR_FOLLOWER, as Kafka's do, and requests that change something with NOT_CONTROLLER.
 * Changes are operations, like those that brokers forward (controller_forward.c). */
#include "common/array.h"
#include "common/assert.h"
#include "common/version.h"
#include "controller/control/acl_control.h"
#include "controller/control/feature_control.h"
#include "controller/control/quota_control.h"
#include "controller/control/reassign_control.h"
#include "controller/control/scram_control.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/describe.h"
#include "controller/node/controller_internal.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/frame.h"
#include "proto/refusal.h"

#include <stdlib.h>

#define ENDPOINT_BROKERS            1
#define ENDPOINT_CONTROLLERS        2
#define OPERATIONS_UNKNOWN          INT32_MIN
#define FEATURES_FROM               3
#define SUPPORTED_WITH_LEVEL_0_FROM 4 /* older clients stumble over features whose least level is 0 (KAFKA-17492) */

struct tool_call {
    struct controller_node *node;
    struct request *request;
    int16_t api_version; /* of the answer */
    struct access access;
    struct arena arena;
    struct request_cost cost;
};

#define UNCHECKED ACL_OPERATION_END

struct tool_api {
    int16_t key, version_min, version_max;
    enum acl_operation on_cluster;                              /* the right that it needs; UNCHECKED: none, or it is checked later */
    void (*serve)(struct tool_call *call, const void *message); /* NULL: the request is an operation */
};

static void serve_api_versions(struct tool_call *call, const void *message);
static void serve_node_facts(struct tool_call *call, const void *message);
static void serve_describe_quorum(struct tool_call *call, const void *message);
static void serve_describe_cluster(struct tool_call *call, const void *message);
static void serve_list_reassignments(struct tool_call *call, const void *message);
static void serve_describe_configs(struct tool_call *call, const void *message);
static void serve_list_config_resources(struct tool_call *call, const void *message);
static void serve_describe_quotas(struct tool_call *call, const void *message);
static void serve_describe_acls(struct tool_call *call, const void *message);
static void serve_describe_users(struct tool_call *call, const void *message);

static const struct tool_api APIS[] = {
    {API_API_VERSIONS, 0, 4, UNCHECKED, serve_api_versions},
    {API_DESCRIBE_QUORUM, 0, 2, ACL_DESCRIBE, serve_describe_quorum},
    {API_DESCRIBE_CLUSTER, 0, 2, ACL_ALTER, serve_describe_cluster},
    {API_LIST_PARTITION_REASSIGNMENTS, 0, 0, ACL_DESCRIBE, serve_list_reassignments},
    {API_DESCRIBE_CONFIGS, 1, 4, UNCHECKED, serve_describe_configs},
    {API_LIST_CONFIG_RESOURCES, 0, 1, ACL_DESCRIBE_CONFIGS, serve_list_config_resources},
    {API_DESCRIBE_CLIENT_QUOTAS, 0, 1, ACL_DESCRIBE_CONFIGS, serve_describe_quotas},
    {API_DESCRIBE_ACLS, 1, 3, ACL_DESCRIBE, serve_describe_acls},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, ACL_DESCRIBE, serve_describe_users},
    {API_SASL_HANDSHAKE, 0, 1, UNCHECKED, NULL}, /* these two never get here: controller_on_request() passes them on */
    {API_SASL_AUTHENTICATE, 0, 2, UNCHECKED, NULL},
    {API_CREATE_ACLS, 1, 3, UNCHECKED, NULL},
    {API_DELETE_ACLS, 1, 3, UNCHECKED, NULL},
    {API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, UNCHECKED, NULL},
    {API_ALTER_CONFIGS, 0, 2, UNCHECKED, NULL},
    {API_INCREMENTAL_ALTER_CONFIGS, 0, 1, UNCHECKED, NULL},
    {API_ALTER_CLIENT_QUOTAS, 0, 1, UNCHECKED, NULL},
    {API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, UNCHECKED, NULL},
    {API_UPDATE_FEATURES, 0, 2, UNCHECKED, NULL},
    {API_UNREGISTER_BROKER, 0, 0, UNCHECKED, NULL},
    {API_ADD_RAFT_VOTER, 0, 1, UNCHECKED, NULL},
    {API_REMOVE_RAFT_VOTER, 0, 0, UNCHECKED, NULL},
    {API_UPDATE_RAFT_VOTER, 0, 0, UNCHECKED, NULL},
    {PRIVATE_API_NODE_FACTS, 4, 4, UNCHECKED, serve_node_facts},
    {PRIVATE_API_CHANGE_LINK, 0, 0, UNCHECKED, NULL},
};
static const size_t API_COUNT = ARRAY_COUNT(APIS);

struct buf *controller_encode_answer(int16_t api_key, int16_t api_version, const void *response)
{
    struct writer body;
    writer_init(&body, 256);
    if (api_response_header_version(api_key, api_version) > 0) writer_u8(&body, 0); /* no tagged fields */
    if (codec_encode_answer(api_key, api_version, response, &body) == ERR_OK) return writer_take(&body);
    writer_deinit(&body);
    return NULL;
}

static void answer_tool(struct tool_call *call, const void *response)
{
    struct buf *body = controller_encode_answer(call->request->api_key, call->api_version, response);
    if (body)
        request_respond_buf(call->request, body);
    else
        request_close(call->request, "the response to %s would be too large", api_name(call->request->api_key));
}

/* ---- refusals -------------------------------------------------------------------------------------------------------- */

struct request_cost controller_cost_of(const struct controller_node *node, int16_t api_key, int16_t api_version)
{
    return (struct request_cost){.api_key = api_key,
                                 .api_version = api_version,
                                 .memory_limit_bytes = node->config.settings.file ? node->config.settings.file->memory_limit_bytes : 0,
                                 .partition_count = node->image.partition_count,
                                 .seed = image_seed(&node->image),
                                 .spare_bytes = node->config.limits.spare_bytes};
}

void controller_refuse_cost(struct controller_node *node, struct request *request, const struct request_cost *cost)
{
    struct request_origin origin = request_origin(request);
    struct frame_request frame;
    LOCAL_WRITER(w, 0);
    struct slice body = frame_parse_request(buf_slice(request->frame), &frame) == ERR_OK ? frame.body : SLICE_NULL;
    if (api_response_header_version(request->api_key, request->api_version) > 0) writer_u8(&w, 0);
    if (request_refuse_cost(cost, body, env_budgets(node->env), origin.principal, origin.peer, &w))
        request_respond_buf(request, writer_take(&w));
    else
        request_close(request, "its %s exceeds the limit %s", api_name(request->api_key), budget_label(cost->budget));
}

static struct buf *make_refusal(struct request_cost *cost, const void *message, struct arena *arena, enum kafka_error error,
                                struct slice text)
{
    arena->cap = arena->used + request_response_budget(cost, NULL);
    void *response = arena_alloc(arena, codec_struct_size(api_response(cost->api_key)));
    if (!refusal_fill(cost->api_key, cost->api_version, message, error, text, arena, response)) return NULL;
    return controller_encode_answer(cost->api_key, cost->api_version, response);
}

void controller_refuse_tool(struct controller_node *node, struct request *request, enum kafka_error error, const char *message)
{
    struct request_cost cost = controller_cost_of(node, request->api_key, request->api_version);
    struct frame_request frame;
    void *decoded = NULL;
    cost.spare_bytes = NULL; /* A lack of memory must not hide `error`, which the client may retry. */
    LOCAL_ARENA(arena, SIZE_MAX);
    enum err err =
        frame_parse_request(buf_slice(request->frame), &frame) ? ERR_CORRUPT : request_decode(&cost, frame.body, &arena, &decoded);
    struct buf *body = err ? NULL : make_refusal(&cost, decoded, &arena, error, *message ? slice_str(message) : SLICE_NULL);
    if (body)
        request_respond_buf(request, body);
    else if (err == ERR_CORRUPT)
        request_close(request, "a malformed request: %s version %d", api_name(request->api_key), request->api_version);
    else
        controller_refuse_cost(node, request, &cost);
}

/* ---- ApiVersions ----------------------------------------------------------------------------------------------------- */

static void add_tool_features(struct tool_call *call, struct api_versions_response *response)
{
    const struct image *image = &call->node->image;
    response->finalized_features_epoch = image->index > 0 ? image->index : -1;
    response->supported_features = arena_calloc(&call->arena, FEATURE_COUNT, sizeof *response->supported_features);
    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        if (FEATURES[i].level_min == 0 && call->api_version < SUPPORTED_WITH_LEVEL_0_FROM) continue;
        response->supported_features[response->supported_features_count++] = (struct api_versions_response_supported_features){
            slice_str(FEATURES[i].name), (int16_t)FEATURES[i].level_min, (int16_t)FEATURES[i].level_max};
    }
    response->finalized_features = arena_calloc(&call->arena, image->feature_count, sizeof *response->finalized_features);
    for (uint32_t i = 0; i < image->feature_count; i++) {
        const struct image_feature *feature = &image->features[i];
        if (feature->level_max == 0) continue;
        response->finalized_features[response->finalized_features_count++] = (struct api_versions_response_finalized_features){
            slice_str(feature->name), (int16_t)feature->level_max, (int16_t)feature->level_max};
    }
}

static struct api_versions_response describe_tool_apis(struct tool_call *call, bool is_for_tool)
{
    struct api_versions_response response = {.finalized_features_epoch = -1};
    response.api_keys = arena_calloc(&call->arena, API_COUNT, sizeof *response.api_keys);
    response.skiff_api_keys = arena_calloc(&call->arena, PRIVATE_API_TOOL_COUNT, sizeof *response.skiff_api_keys);
    for (const struct tool_api *api = APIS; api < APIS + API_COUNT; api++) {
        if (!private_api_is_of_tools(api->key))
            response.api_keys[response.api_keys_count++] =
                (struct api_versions_response_api_keys){api->key, api->version_min, api->version_max};
        else if (is_for_tool)
            response.skiff_api_keys[response.skiff_api_keys_count++] = api->key;
    }
    if (call->api_version >= FEATURES_FROM) add_tool_features(call, &response);
    if (is_for_tool) response.skiff_version = slice_str(SKIFF_VERSION);
    return response;
}

static bool has_passed_login(const struct request *request)
{
    return request->connection && connection_proof(request->connection) != PROOF_PENDING;
}

static void serve_api_versions(struct tool_call *call, const void *message)
{
    const struct api_versions_request *request = message;
    struct api_versions_response response =
        describe_tool_apis(call, has_passed_login(call->request) && slice_equal_str(request->client_software_name, PRIVATE_SOFTWARE_NAME));
    answer_tool(call, &response);
}

/* A controller has only its version and the findings about its settings to report. */
static void serve_node_facts(struct tool_call *call, const void *)
{
    struct api_versions_response response = describe_tool_apis(call, true);
    if (call->node->config.settings.file && access_would_allow_cluster(&call->access, ACL_DESCRIBE_CONFIGS))
        config_describe_findings(call->node->config.settings.file, &call->node->image, &call->arena, &response);
    answer_tool(call, &response);
}

/* KIP-511: a version that is not served is answered in version 0, with the versions that are. */
static void refuse_api_versions(struct tool_call *call, const struct tool_api *api)
{
    struct api_versions_response_api_keys key = {api->key, api->version_min, api->version_max};
    struct api_versions_response response = {
        .error_code = KAFKA_UNSUPPORTED_VERSION, .api_keys = &key, .api_keys_count = 1, .finalized_features_epoch = -1};
    call->api_version = 0;
    answer_tool(call, &response);
}

/* ---- DescribeCluster ------------------------------------------------------------------------------------------------- */

struct controller_list {
    uint32_t count;
    const struct raft_node_voter *items[2 * VOTERS_MAX];
};

static void list_controller(const struct controller_node *node, int32_t id, struct controller_list *list)
{
    const struct raft_node_voter *address = raft_node_address(node->raft, id);
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i]->id == id) return;
    if (address && list->count < 2 * VOTERS_MAX) list->items[list->count++] = address;
}

/* The voters; before this node knows any, those of its config. The leader adds the controllers that follow it without a vote. */
static struct controller_list list_controllers(const struct controller_node *node, struct arena *arena)
{
    const struct raft_voters *voters = &raft_membership_now(raft_node_raft(node->raft))->current;
    struct controller_list list = {0};
    size_t count = raft_node_peers_status(node->raft, NULL, 0);
    struct raft_peer_status *peers = arena_calloc(arena, count, sizeof *peers);
    (void)raft_node_peers_status(node->raft, peers, count);
    for (uint32_t i = 0; i < voters->count; i++) list_controller(node, voters->voters[i].id, &list);
    for (uint32_t i = 0; voters->count == 0 && i < node->config.raft.voter_count; i++)
        list_controller(node, node->config.raft.voters[i].id, &list);
    for (size_t i = 0; i < count; i++)
        if (!peers[i].is_broker_only) list_controller(node, peers[i].member.id, &list);
    return list;
}

/* Tools with --zookeeper know no other address. Kafka's controllers refuse this question, and so do ours without zookeeper.connect. */
static void answer_with_brokers(struct tool_call *call, struct describe_cluster_response *response)
{
    const struct image *image = &call->node->image;
    const struct image_broker *broker = NULL;
    response->endpoint_type = ENDPOINT_BROKERS;
    response->brokers = arena_calloc(&call->arena, map_count(&image->brokers), sizeof *response->brokers);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (!broker->fenced && broker->listener_count > 0)
            response->brokers[response->brokers_count++] = (struct describe_cluster_response_brokers){
                .broker_id = broker->id, .host = slice_str(broker->listeners[0].host), .port = broker->listeners[0].port};
    answer_tool(call, response);
}

static void serve_describe_cluster(struct tool_call *call, const void *message)
{
    const struct describe_cluster_request *request = message;
    struct controller_list list = list_controllers(call->node, &call->arena);
    struct describe_cluster_response response = {
        .endpoint_type = ENDPOINT_CONTROLLERS,
        .cluster_id = slice_str(call->node->image.cluster_id),
        .controller_id = call->node->leader.id,
        .cluster_authorized_operations = OPERATIONS_UNKNOWN,
    };
    if (request->endpoint_type == ENDPOINT_BROKERS && call->node->config.raft.meeting) {
        answer_with_brokers(call, &response);
        return;
    }
    if (request->endpoint_type != ENDPOINT_CONTROLLERS) {
        bool is_known = request->endpoint_type == ENDPOINT_BROKERS;
        response.endpoint_type = ENDPOINT_BROKERS; /* the default: version 0 can say no other */
        response.error_code = is_known ? KAFKA_MISMATCHED_ENDPOINT_TYPE : KAFKA_UNSUPPORTED_ENDPOINT_TYPE;
        response.error_message =
            is_known ? SLICE_LITERAL("The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER")
                     : arena_explain(&call->arena, "Unsupported endpoint type %d", request->endpoint_type);
        answer_tool(call, &response);
        return;
    }
    response.brokers = arena_calloc(&call->arena, list.count, sizeof *response.brokers);
    for (uint32_t i = 0; i < list.count; i++)
        response.brokers[response.brokers_count++] = (struct describe_cluster_response_brokers){
            .broker_id = list.items[i]->id, .host = slice_str(list.items[i]->host), .port = list.items[i]->port};
    answer_tool(call, &response);
}

/* ---- DescribeQuorum -------------------------------------------------------------------------------------------------- */

/* From version 2 on the answer has directories and addresses. An older answer that has them cannot be written. */
#define ADDRESSES_FROM 2

static void describe_replica(const struct controller_node *node, const struct raft_peer_status *peer, bool has_directory,
                             struct describe_quorum_response_replica_state *state)
{
    int64_t wall_ms = env_wall_ms(node->env), now_us = env_now_us(node->env);
    state->replica_id = peer->member.id;
    if (has_directory) state->replica_directory_id = peer->member.directory_id;
    state->log_end_offset = peer->match_index + 1;
    /* Monotonic times become the leader's wall clock. */
    state->last_fetch_timestamp = peer->last_contact_us == INT64_MIN ? -1 : wall_ms - (now_us - peer->last_contact_us) / 1000;
    state->last_caught_up_timestamp = peer->last_caught_up_us == INT64_MIN ? -1 : wall_ms - (now_us - peer->last_caught_up_us) / 1000;
}

static int compare_peers(const void *a, const void *b)
{
    const struct raft_peer_status *x = a, *y = b;
    return (x->member.id > y->member.id) - (x->member.id < y->member.id);
}

static void describe_replicas(const struct controller_node *node, bool has_directories, struct arena *arena,
                              struct describe_quorum_response_partitions *partition)
{
    size_t count = raft_node_peers_status(node->raft, NULL, 0);
    struct raft_peer_status *peers = arena_calloc(arena, count, sizeof *peers);
    count = raft_node_peers_status(node->raft, peers, count);
    qsort(peers, count, sizeof *peers, compare_peers);
    partition->current_voters = arena_calloc(arena, count, sizeof *partition->current_voters);
    partition->observers = arena_calloc(arena, count, sizeof *partition->observers);
    for (size_t i = 0; i < count; i++) {
        if (peers[i].is_voter)
            describe_replica(node, &peers[i], has_directories, &partition->current_voters[partition->current_voters_count++]);
        else
            describe_replica(node, &peers[i], has_directories, &partition->observers[partition->observers_count++]);
    }
}

static void describe_nodes(const struct controller_node *node, struct arena *arena, struct describe_quorum_response *response)
{
    struct controller_list list = list_controllers(node, arena);
    struct describe_quorum_response_listeners *listeners = arena_calloc(arena, list.count, sizeof *listeners);
    response->nodes = arena_calloc(arena, list.count, sizeof *response->nodes);
    response->nodes_count = (int32_t)list.count;
    for (uint32_t i = 0; i < list.count; i++) {
        const struct raft_node_voter *voter = list.items[i];
        listeners[i].name = slice_str(node->config.listener_name);
        listeners[i].host = slice_str(voter->host);
        listeners[i].port = voter->port;
        response->nodes[i].node_id = voter->id;
        response->nodes[i].listeners = &listeners[i];
        response->nodes[i].listeners_count = 1;
    }
}

/* There is one log, and an answer describes it once: a request that names anything else, or more, gets an error for each partition. */
static enum kafka_error check_quorum_request(const struct controller_node *node, const struct describe_quorum_request *request)
{
    bool is_the_log = request->topics_count == 1 && slice_equal_str(request->topics[0].topic_name, "__cluster_metadata") &&
                      request->topics[0].partitions_count == 1 && request->topics[0].partitions[0].partition_index == 0;
    if (!is_the_log) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    return controller_is_active(node) ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

static void fill_topics(const struct describe_quorum_request *request, enum kafka_error error, struct arena *arena,
                        struct describe_quorum_response *response)
{
    response->topics_count = request->topics_count;
    response->topics = arena_calloc(arena, (size_t)request->topics_count, sizeof *response->topics);
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct describe_quorum_request_topics *topic = &request->topics[t];
        struct describe_quorum_response_topics *out = &response->topics[t];
        out->topic_name = topic->topic_name;
        out->partitions_count = topic->partitions_count;
        out->partitions = arena_calloc(arena, (size_t)topic->partitions_count, sizeof *out->partitions);
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            out->partitions[p].partition_index = topic->partitions[p].partition_index;
            out->partitions[p].error_code = error;
            if (error != KAFKA_NONE) out->partitions[p].error_message = slice_str(kafka_error_message(error));
            out->partitions[p].leader_id = out->partitions[p].leader_epoch = -1;
        }
    }
}

void controller_describe_quorum(const struct controller_node *node, const struct describe_quorum_request *request, int16_t api_version,
                                struct arena *arena, struct describe_quorum_response *response)
{
    enum kafka_error error = check_quorum_request(node, request);
    codec_set_defaults(KMSG_DESCRIBE_QUORUM_RESPONSE, response);
    fill_topics(request, error, arena, response);
    if (error != KAFKA_NONE) return;
    struct raft_status status;
    struct describe_quorum_response_partitions *partition = &response->topics[0].partitions[0];
    response->error_message = partition->error_message = SLICE_LITERAL(""); /* as Kafka: not null */
    raft_node_status(node->raft, &status);
    partition->leader_id = status.leader.id;
    partition->leader_epoch = (int32_t)status.term;
    partition->high_watermark = status.commit_index + 1;
    describe_replicas(node, api_version >= ADDRESSES_FROM, arena, partition);
    if (api_version >= ADDRESSES_FROM) describe_nodes(node, arena, response);
}

static void serve_describe_quorum(struct tool_call *call, const void *message)
{
    struct describe_quorum_response response;
    controller_describe_quorum(call->node, message, call->api_version, &call->arena, &response);
    answer_tool(call, &response);
}

/* ---- ListPartitionReassignments -------------------------------------------------------------------------------------- */

static void serve_list_reassignments(struct tool_call *call, const void *message)
{
    struct list_partition_reassignments_response response = {0};
    if (controller_is_active(call->node))
        reassign_list(&call->node->image, message, &call->arena, &response);
    else
        response.error_code = KAFKA_NOT_CONTROLLER;
    answer_tool(call, &response);
}

/* ---- settings and quotas --------------------------------------------------------------------------------------------- */

const struct asked_node *controller_as_asked(const struct controller_node *node, const struct access *access, struct arena *arena)
{
    struct controller_list list = list_controllers(node, arena);
    int32_t *ids = arena_calloc(arena, list.count, sizeof *ids);
    struct asked_node *asked = arena_alloc(arena, sizeof *asked);
    for (uint32_t i = 0; i < list.count; i++) ids[i] = list.items[i]->id;
    *asked = (struct asked_node){.id = node->config.raft.node_id,
                                 .image = &node->image,
                                 .file = node->config.settings.file,
                                 .env = node->env,
                                 .arena = arena,
                                 .check_addresses = address_limits_check,
                                 .access = access,
                                 .check_stores = node_security_check_stores,
                                 .user = node->security,
                                 .is_controller = true,
                                 .controllers = {ids, list.count}};
    if (asked->file) return asked;
    struct config *defaults = arena_alloc(arena, sizeof *defaults);
    config_init(defaults, NULL, NULL); /* takes no memory while nothing is loaded */
    asked->file = defaults;
    return asked;
}

static void serve_describe_configs(struct tool_call *call, const void *message)
{
    struct describe_configs_response response;
    if (config_describe(controller_as_asked(call->node, &call->access, &call->arena), message, &response))
        answer_tool(call, &response);
    else
        controller_refuse_cost(call->node, call->request, &call->cost);
}

static void serve_list_config_resources(struct tool_call *call, const void *message)
{
    struct list_config_resources_response response;
    config_list_resources(&call->node->image, call->api_version, message, &call->arena, &response);
    answer_tool(call, &response);
}

static void serve_describe_quotas(struct tool_call *call, const void *message)
{
    struct describe_client_quotas_response response;
    codec_set_defaults(KMSG_DESCRIBE_CLIENT_QUOTAS_RESPONSE, &response);
    quota_describe(&call->node->image, message, &call->arena, &response);
    answer_tool(call, &response);
}

/* ---- ACLs and users ---------------------------------------------------------------------------------------------------- */

static void serve_describe_acls(struct tool_call *call, const void *message)
{
    struct describe_acls_response response;
    acl_describe(&call->node->image, call->access.has_authorizer, message, &call->arena, &response);
    answer_tool(call, &response);
}

static void serve_describe_users(struct tool_call *call, const void *message)
{
    struct describe_user_scram_credentials_response response;
    scram_describe(&call->node->image, message, &call->arena, &response);
    answer_tool(call, &response);
}

/* ---- dispatch -------------------------------------------------------------------------------------------------------- */

static const struct tool_api *find_tool(int16_t key)
{
    for (size_t i = 0; i < API_COUNT; i++)
        if (APIS[i].key == key) return &APIS[i];
    return NULL;
}

static void serve(struct tool_call *call, const struct tool_api *api, struct slice body)
{
    void *message = NULL;
    call->cost = controller_cost_of(call->node, api->key, call->api_version);
    enum err err = request_decode(&call->cost, body, &call->arena, &message);
    if (err == ERR_OK) call->arena.cap = call->arena.used + request_response_budget(&call->cost, message);
    if (err == ERR_OK)
        api->serve(call, message);
    else if (err == ERR_LIMIT)
        controller_refuse_cost(call->node, call->request, &call->cost);
    else
        request_close(call->request, "a malformed request: %s version %d", api_name(api->key), call->api_version);
}

void controller_on_tool_request(struct controller_node *node, struct request *request)
{
    const struct tool_api *api = find_tool(request->api_key);
    struct frame_request frame;
    if (!api) {
        request_close(request, "%s (key %d) is not served on the controller's port", api_name(request->api_key), request->api_key);
        return;
    }
    bool has_version = request->api_version >= api->version_min && request->api_version <= api->version_max;
    bool is_readable = frame_parse_request(buf_slice(request->frame), &frame) == ERR_OK;
    if (!is_readable || (!has_version && api->key != API_API_VERSIONS)) {
        request_close(request, "%s: %s version %d", is_readable ? "a version that is not served" : "a malformed header",
                      api_name(request->api_key), request->api_version);
        return;
    }
    if (has_version && !api->serve) {
        if (controller_is_active(node))
            controller_on_direct(node, request, frame.body);
        else
            controller_refuse(node, request, KAFKA_NOT_CONTROLLER, "");
        return;
    }
    struct tool_call call = {node, request, request->api_version, .access = authorizer_access_of_request(node->authorizer, request)};
    /* The audit log is not told that these reads are allowed, though DescribeCluster needs Alter here, as in Kafka. */
    if (api->on_cluster != UNCHECKED && access_denies_cluster(&call.access, api->on_cluster)) {
        controller_refuse_tool(node, request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, kafka_error_message(KAFKA_CLUSTER_AUTHORIZATION_FAILED));
        return;
    }
    arena_init(&call.arena, SIZE_MAX);
    if (has_version)
        serve(&call, api, frame.body);
    else
        refuse_api_versions(&call, api);
    arena_deinit(&call.arena);
}
