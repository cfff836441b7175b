/* Clients' admin requests: a Kafka request body comes in, a Kafka response body goes out. Most are forwarded by the clients' brokers; some
 * tools ask the controller itself (controller_tools.c). */
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "controller/control/config_control.h"
#include "controller/control/feature_control.h"
#include "controller/control/link_control.h"
#include "controller/control/quota_control.h"
#include "controller/control/reassign_control.h"
#include "controller/control/topic_control.h"
#include "controller/metadata/features.h"
#include "controller/node/change_text.h"
#include "controller/node/controller_internal.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/pb.h"
#include "proto/refusal.h"

#define LOG_REPORT_WAIT_MS 5000 /* brokers repeat their reports every second */

/* The operation's message: the forwarded request, and the client's request in it. */
struct forwarded {
    const Skiff__ForwardRequest *request;
    void *kafka;    /* struct of the API's request */
    bool is_direct; /* the client asked this controller itself: the answer goes to the client, not to a broker that unwraps it */
};

/* ---- answers --------------------------------------------------------------------------------------------------------- */

void forward_answer(struct operation *operation, const void *response)
{
    const struct forwarded *forwarded = operation->message;
    if (forwarded->is_direct) {
        operation->answer =
            controller_encode_answer((int16_t)forwarded->request->api_key, (int16_t)forwarded->request->api_version, response);
        return;
    }
    Skiff__Outcome outcome;
    Skiff__ForwardResponse wrapped;
    skiff__outcome__init(&outcome);
    skiff__forward_response__init(&wrapped);
    wrapped.outcome = &outcome;
    LOCAL_WRITER(body, 256);
    int16_t key = (int16_t)forwarded->request->api_key;
    if (codec_encode_answer(key, (int16_t)forwarded->request->api_version, response, &body) != ERR_OK)
        outcome.error_code = KAFKA_UNKNOWN_SERVER_ERROR;
    wrapped.body = pb_lend_bytes(writer_slice(&body));
    operation->answer = pb_pack(&wrapped.base);
}

void *forward_request(struct operation *operation) { return ((struct forwarded *)operation->message)->kafka; }

int16_t forward_version(const struct operation *operation)
{
    return (int16_t)((const struct forwarded *)operation->message)->request->api_version;
}

void forward_answer_error(struct operation *operation, enum kafka_error error, struct slice message)
{
    const struct forwarded *forwarded = operation->message;
    int16_t key = (int16_t)forwarded->request->api_key;
    void *response = arena_alloc(&operation->arena, codec_struct_size(api_response(key)));
    bool fits = refusal_fill(key, (int16_t)forwarded->request->api_version, forwarded->kafka, error, message, &operation->arena, response);
    ASSERT(fits); /* the arena has no limit */
    forward_answer(operation, response);
}

/* ---- quotas of partitions -------------------------------------------------------------------------------------------- */

/* Before these versions clients do not know THROTTLING_QUOTA_EXCEEDED. Their requests pass, and the clients wait afterwards (KIP-599). */
static bool is_strict(const Skiff__ForwardRequest *request)
{
    int32_t from = request->api_key == API_CREATE_TOPICS ? 6 : request->api_key == API_DELETE_TOPICS ? 5 : 3;
    return request->api_version >= from;
}

static struct quota_mutation mutation_of(const struct operation *operation)
{
    const struct forwarded *forwarded = operation->message;
    const Skiff__ForwardRequest *request = forwarded->request;
    return (struct quota_mutation){.quotas = &operation->controller->quotas,
                                   .user = quota_user(request->principal),
                                   .client_id = slice_str(request->client_id),
                                   .now_us = env_now_us(operation->controller->env),
                                   .is_strict = is_strict(request)};
}

static int32_t throttle_ms(const struct quota_mutation *mutation) { return (int32_t)((mutation->wait_us + 999) / 1000); }

/* ---- topics ---------------------------------------------------------------------------------------------------------- */

static void lock_created_topics(struct operation *operation)
{
    const struct create_topics_request *request = forward_request(operation);
    operation_lock_brokers(operation, LOCK_SHARED);
    for (int32_t i = 0; i < request->topics_count; i++) operation_lock_topic(operation, request->topics[i].name);
}

static void decide_create_topics(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct quota_mutation mutation = mutation_of(operation);
    struct create_topics_response response;
    codec_set_defaults(KMSG_CREATE_TOPICS_RESPONSE, &response);
    control.mutation = &mutation;
    topic_create(&control, forward_request(operation), &response);
    response.throttle_time_ms = throttle_ms(&mutation);
    operation->change = change_created_topics(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

static void lock_deleted_topics(struct operation *operation)
{
    const struct delete_topics_request *request = forward_request(operation);
    for (int32_t i = 0; i < request->topic_names_count; i++) operation_lock_topic(operation, request->topic_names[i]);
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct uuid id = request->topics[i].topic_id;
        if (slice_is_null(request->topics[i].name))
            operation_lock_topic_id(operation, pb_uuid_data(&id));
        else
            operation_lock_topic(operation, request->topics[i].name);
    }
    /* Fencing a broker changes partitions of all topics. Topics that are deleted already have no locks of their own. */
    operation_lock_brokers(operation, request->skiff_action ? LOCK_EXCLUSIVE : LOCK_SHARED);
}

/* Names that belong to other topics now than when the client sent the request. The rest of the request goes on without them. */
struct lost_names {
    struct slice *items;
    int32_t count;
};

/* Puts the names into `gone`. */
static void find_lost_names(const struct operation *operation, struct map *gone)
{
    const Skiff__ForwardRequest *request = ((const struct forwarded *)operation->message)->request;
    const struct image *image = &operation->controller->image;
    map_init(gone, image_seed(image));
    for (size_t i = 0; i < request->n_resolved; i++) {
        struct slice name = pb_slice(request->resolved[i]->name);
        const struct image_topic *topic = image_topic_by_name(image, name);
        struct uuid meant;
        if (topic && pb_uuid(request->resolved[i]->topic_id, &meant) && !uuid_equal(meant, topic->id) && !map_get(gone, name))
            map_put(gone, name, gone);
    }
}

static struct lost_names take_out_lost_names(struct operation *operation, struct delete_topics_request *request)
{
    int32_t names = 0, topics = 0;
    struct lost_names lost = {0};
    struct map gone;
    find_lost_names(operation, &gone);
    lost.items = arena_calloc(&operation->arena, (size_t)request->topic_names_count + (size_t)request->topics_count, sizeof *lost.items);
    for (int32_t i = 0; i < request->topic_names_count; i++) {
        if (map_get(&gone, request->topic_names[i]))
            lost.items[lost.count++] = request->topic_names[i];
        else
            request->topic_names[names++] = request->topic_names[i];
    }
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (map_get(&gone, request->topics[i].name))
            lost.items[lost.count++] = request->topics[i].name;
        else
            request->topics[topics++] = request->topics[i];
    }
    map_deinit(&gone);
    request->topic_names_count = names;
    request->topics_count = topics;
    return lost;
}

/* For the client these topics no longer exist. Perhaps this very request deleted them when it came the first time. */
static void add_lost_names(struct operation *operation, const struct lost_names *lost, struct delete_topics_response *response)
{
    if (lost->count == 0) return;
    size_t before = (size_t)response->responses_count;
    struct delete_topics_response_responses *all = arena_calloc(&operation->arena, before + (size_t)lost->count, sizeof *all);
    if (before) memcpy(all, response->responses, before * sizeof *all);
    for (int32_t i = 0; i < lost->count; i++)
        all[before + (size_t)i] =
            (struct delete_topics_response_responses){.name = lost->items[i], .error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION};
    response->responses = all;
    response->responses_count += lost->count;
}

static void decide_delete_topics(struct operation *operation)
{
    const struct forwarded *forwarded = operation->message;
    if (((const struct delete_topics_request *)forwarded->kafka)->skiff_action) {
        deletions_decide_action(operation);
        return;
    }
    struct control control = operation_control(operation);
    struct quota_mutation mutation = mutation_of(operation);
    struct delete_topics_response response;
    codec_set_defaults(KMSG_DELETE_TOPICS_RESPONSE, &response);
    control.mutation = &mutation;
    struct lost_names lost = take_out_lost_names(operation, forwarded->kafka);
    topic_delete(&control, (int16_t)forwarded->request->api_version, forwarded->kafka, &response);
    add_lost_names(operation, &lost, &response);
    response.throttle_time_ms = throttle_ms(&mutation);
    operation->change = change_deleted_topics(&operation->arena, &response);
    forward_answer(operation, &response);
}

static void lock_grown_topics(struct operation *operation)
{
    const struct create_partitions_request *request = forward_request(operation);
    operation_lock_brokers(operation, LOCK_SHARED);
    for (int32_t i = 0; i < request->topics_count; i++) operation_lock_topic(operation, request->topics[i].name);
}

static void decide_create_partitions(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct quota_mutation mutation = mutation_of(operation);
    struct create_partitions_response response;
    codec_set_defaults(KMSG_CREATE_PARTITIONS_RESPONSE, &response);
    control.mutation = &mutation;
    topic_create_partitions(&control, forward_request(operation), &response);
    response.throttle_time_ms = throttle_ms(&mutation);
    operation->change = change_partitions(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

/* ---- configs --------------------------------------------------------------------------------------------------------- */

/* A default for all brokers may change min.insync.replicas of every topic. */
static void lock_resource(struct operation *operation, int8_t type, struct slice name)
{
    if (type == CONFIG_RESOURCE_TOPIC)
        operation_lock_topic(operation, name);
    else if (type == CONFIG_RESOURCE_BROKER)
        operation_lock_brokers(operation, LOCK_EXCLUSIVE);
    else
        operation_lock_name(operation, "configs of groups and client metrics");
}

static struct control control_for_configs(struct operation *operation)
{
    const struct forwarded *forwarded = operation->message;
    struct control control = operation_control(operation);
    if (forwarded->is_direct) control.asked = controller_as_asked(operation->controller, operation->access, &operation->arena);
    return control;
}

static void lock_incremental(struct operation *operation)
{
    const struct incremental_alter_configs_request *request = forward_request(operation);
    bool is_of_brokers = false;
    for (int32_t i = 0; i < request->resources_count; i++) {
        lock_resource(operation, request->resources[i].resource_type, request->resources[i].resource_name);
        is_of_brokers |= request->resources[i].resource_type == CONFIG_RESOURCE_BROKER;
    }
    if (!is_of_brokers) operation_lock_brokers(operation, LOCK_SHARED);
}

static void decide_incremental(struct operation *operation)
{
    struct control control = control_for_configs(operation);
    struct incremental_alter_configs_response response;
    codec_set_defaults(KMSG_INCREMENTAL_ALTER_CONFIGS_RESPONSE, &response);
    config_incremental_alter(&control, forward_request(operation), &response);
    operation->change = change_settings(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

static void lock_altered_configs(struct operation *operation)
{
    const struct alter_configs_request *request = forward_request(operation);
    bool is_of_brokers = false;
    for (int32_t i = 0; i < request->resources_count; i++) {
        lock_resource(operation, request->resources[i].resource_type, request->resources[i].resource_name);
        is_of_brokers |= request->resources[i].resource_type == CONFIG_RESOURCE_BROKER;
    }
    if (!is_of_brokers) operation_lock_brokers(operation, LOCK_SHARED);
}

static void decide_alter_configs(struct operation *operation)
{
    struct control control = control_for_configs(operation);
    struct alter_configs_response response;
    codec_set_defaults(KMSG_ALTER_CONFIGS_RESPONSE, &response);
    config_alter(&control, forward_request(operation), &response);
    operation->change = change_all_settings(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

/* ---- replicas and leaders -------------------------------------------------------------------------------------------- */

static void lock_reassigned(struct operation *operation)
{
    const struct alter_partition_reassignments_request *request = forward_request(operation);
    operation_lock_brokers(operation, LOCK_SHARED);
    for (int32_t i = 0; i < request->topics_count; i++) operation_lock_topic(operation, request->topics[i].name);
}

static void decide_reassign(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct alter_partition_reassignments_response response;
    codec_set_defaults(KMSG_ALTER_PARTITION_REASSIGNMENTS_RESPONSE, &response);
    reassign_partitions(&control, forward_request(operation), &response);
    operation->change = change_replicas(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

/* An election in all partitions locks only the brokers. That is enough, because every operation that reads or writes a partition locks
 * them. */
static void lock_elected(struct operation *operation)
{
    const struct elect_leaders_request *request = forward_request(operation);
    operation_lock_brokers(operation, request->topic_partitions_count < 0 ? LOCK_EXCLUSIVE : LOCK_SHARED);
    for (int32_t i = 0; i < request->topic_partitions_count; i++) operation_lock_topic(operation, request->topic_partitions[i].topic);
}

/* An operator who has started a broker may ask for an unclean election before that broker has reported its logs. Returns whether the
 * request is held for that, and the operation has ended. */
static bool hold_election(struct operation *operation)
{
    const struct elect_leaders_request *election = forward_request(operation);
    struct controller_node *node = operation->controller;
    struct request *request = operation->request;
    struct control control = operation_control(operation);
    int64_t now_us = env_now_us(node->env), wait_us = min_i64(election->timeout_ms, LOG_REPORT_WAIT_MS) * 1000;
    if (now_us >= request->received_us + wait_us || !access_would_allow_cluster(operation->access, ACL_ALTER)) return false;
    if (!elect_leaders_awaits_report(&control, election)) return false;
    operation_forget(operation);
    controller_hold_request(node, request, wait_us);
    sessions_update(node, now_us);
    return true;
}

static void decide_elect(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct elect_leaders_response response;
    codec_set_defaults(KMSG_ELECT_LEADERS_RESPONSE, &response);
    elect_leaders(&control, forward_request(operation), &response);
    if (((const struct forwarded *)operation->message)->request->api_version == 0) response.error_code = 0; /* it has none */
    operation->change = change_leaders(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

/* ---- the cluster ----------------------------------------------------------------------------------------------------- */

static void decide_unregister(struct operation *operation)
{
    const struct unregister_broker_request *request = forward_request(operation);
    struct control control = operation_control(operation);
    struct unregister_broker_response response;
    codec_set_defaults(KMSG_UNREGISTER_BROKER_RESPONSE, &response);
    cluster_unregister_broker(&control, request->broker_id, &response);
    operation->change.summary = arena_printf(&operation->arena, "removed broker %d from the cluster", request->broker_id);
    forward_answer(operation, &response);
}

static void decide_update_features(struct operation *operation)
{
    const struct forwarded *forwarded = operation->message;
    struct control control = operation_control(operation);
    struct update_features_response response;
    codec_set_defaults(KMSG_UPDATE_FEATURES_RESPONSE, &response);
    const struct update_features_request *request = forwarded->kafka;
    control.controllers = voters_lowest_level(operation->controller, SKIFF_LEVEL_MIN);
    feature_update(&control, (int16_t)forwarded->request->api_version, request, &response);
    operation->change = change_features(&operation->arena, request);
    forward_answer(operation, &response);
}

static void lock_for_link(struct operation *operation)
{
    operation_lock_all_brokers(operation);
    security_lock(operation);
}

static void decide_link_change(struct operation *operation)
{
    const struct update_features_request *request = forward_request(operation);
    struct control control = operation_control(operation);
    struct refusal refusal = link_change(&control, request->skiff_link, &operation->change.summary);
    operation->is_told_by_records = true;
    forward_answer(operation, &(struct update_features_response){.error_code = refusal.error, .error_message = refusal.message});
}

static void lock_quotas(struct operation *operation) { operation_lock_name(operation, "client quotas"); }

static void decide_alter_quotas(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct alter_client_quotas_response response;
    codec_set_defaults(KMSG_ALTER_CLIENT_QUOTAS_RESPONSE, &response);
    quota_alter(&control, forward_request(operation), &response);
    operation->change = change_quotas(&operation->arena, forward_request(operation), &response);
    forward_answer(operation, &response);
}

/* ---- DescribeQuorum -------------------------------------------------------------------------------------------------- */

static void lock_nothing(struct operation *) {}

static void decide_describe_quorum(struct operation *operation)
{
    const struct forwarded *forwarded = operation->message;
    struct describe_quorum_response response;
    controller_describe_quorum(operation->controller, forwarded->kafka, (int16_t)forwarded->request->api_version, &operation->arena,
                               &response);
    forward_answer(operation, &response);
}

/* ---- dispatch -------------------------------------------------------------------------------------------------------- */

/* Called only for operations that wrote records. A request for a check alone, or for nothing new, has changed nothing. */
static void tell_change(struct operation *operation, int64_t)
{
    const struct forwarded *forwarded = operation->message;
    const struct change_text *change = &operation->change;
    const struct change_part whole = {.text = change->summary};
    if (change->summary.n == 0) return;
    news_on_change(operation->controller, forwarded->request, change->summary);
    for (const struct change_part *part = change->parts ? change->parts : &whole; part && operation->access; part = part->next)
        audit_change(&operation->controller->authorizer->audit, operation->access, part->text);
}

void forward_finish(struct operation *operation, const void *response)
{
    tell_change(operation, env_now_us(operation->controller->env));
    forward_answer(operation, response);
    operation_answer(operation);
}

#define BY_DECISION ACL_OPERATION_END

struct forward_api {
    int16_t key;
    enum acl_operation on_cluster; /* the right that the request needs; BY_DECISION: its decision checks each thing that it names */
    struct operation_kind kind;
    void (*take)(struct operation *operation, const void *request); /* NULL: the operation is submitted */
};

/* A client that has changed metadata may go on at any broker, so the answers wait for all of them. */
static const struct forward_api APIS[] = {
    {API_CREATE_TOPICS, BY_DECISION, {"create topics", lock_created_topics, decide_create_topics, tell_change, true}, NULL},
    {API_DELETE_TOPICS, BY_DECISION, {"delete topics", lock_deleted_topics, decide_delete_topics, tell_change, true}, NULL},
    {API_CREATE_PARTITIONS, BY_DECISION, {"create partitions", lock_grown_topics, decide_create_partitions, tell_change, true}, NULL},
    {API_INCREMENTAL_ALTER_CONFIGS, BY_DECISION, {"alter configs", lock_incremental, decide_incremental, tell_change, true}, NULL},
    {API_ALTER_CONFIGS, BY_DECISION, {"alter configs", lock_altered_configs, decide_alter_configs, tell_change, true}, NULL},
    {API_ELECT_LEADERS, ACL_ALTER, {"elect leaders", lock_elected, decide_elect, tell_change, true}, NULL},
    {API_ALTER_PARTITION_REASSIGNMENTS, ACL_ALTER, {"reassign partitions", lock_reassigned, decide_reassign, tell_change, true}, NULL},
    {API_ALTER_CLIENT_QUOTAS, ACL_ALTER_CONFIGS, {"alter client quotas", lock_quotas, decide_alter_quotas, tell_change, true}, NULL},
    {API_UPDATE_FEATURES, ACL_ALTER, {"update features", operation_lock_all_brokers, decide_update_features, tell_change, true}, NULL},
    {PRIVATE_API_CHANGE_LINK, ACL_ALTER, {"change link", lock_for_link, decide_link_change, tell_change, true}, NULL},
    {API_UNREGISTER_BROKER, ACL_ALTER, {"unregister broker", operation_lock_all_brokers, decide_unregister, tell_change, true}, NULL},
    {API_CREATE_ACLS, ACL_ALTER, {"create ACLs", security_lock, security_decide_create_acls, tell_change, true}, NULL},
    {API_DELETE_ACLS, ACL_ALTER, {"delete ACLs", security_lock, security_decide_delete_acls, tell_change, true}, NULL},
    {API_ALTER_USER_SCRAM_CREDENTIALS, ACL_ALTER, {"alter users", security_lock, security_decide_users, tell_change, true}, NULL},
    {API_CREATE_DELEGATION_TOKEN, BY_DECISION, {"create token", security_lock, security_decide_create_token, tell_change, true}, NULL},
    {API_RENEW_DELEGATION_TOKEN, BY_DECISION, {"renew token", security_lock, security_decide_renew_token, tell_change, true}, NULL},
    {API_EXPIRE_DELEGATION_TOKEN, BY_DECISION, {"expire token", security_lock, security_decide_expire_token, tell_change, true}, NULL},
    {API_ADD_RAFT_VOTER, ACL_ALTER, {.name = "add voter"}, voters_on_add},
    {API_REMOVE_RAFT_VOTER, ACL_ALTER, {.name = "remove voter"}, voters_on_remove},
    {API_UPDATE_RAFT_VOTER, ACL_CLUSTER_ACTION, {.name = "update voter"}, voters_on_update},
    {API_DESCRIBE_QUORUM, ACL_DESCRIBE, {"describe quorum", lock_nothing, decide_describe_quorum, NULL, false}, NULL},
};

static const struct forward_api *find_forward(int32_t key)
{
    for (size_t i = 0; i < ARRAY_COUNT(APIS); i++)
        if (APIS[i].key == key) return &APIS[i];
    return NULL;
}

void forward_refuse(struct operation *operation, enum kafka_error error, const char *message)
{
    struct request *request = operation->request;
    struct controller_node *node = operation->controller;
    operation_forget(operation);
    controller_refuse(node, request, error, message);
}

/* NULL for a broker's own request, which has no client's address: the broker has checked whoever caused it. */
static struct access *access_of_forward(struct operation *operation, const Skiff__ForwardRequest *request, bool is_direct)
{
    struct authorizer *authorizer = operation->controller->authorizer;
    if (!is_direct && !request->client_address[0]) return NULL;
    struct access *access = arena_alloc(&operation->arena, sizeof *access);
    *access = authorizer_access(authorizer, request->principal, request->client_address);
    access->via = request->via;
    access->client_id = slice_str(request->client_id);
    access->api_key = (int16_t)request->api_key;
    access->has_credential = request->has_credential;
    /* Otherwise a cluster that gets its authorizer node by node would let everybody do everything until the last one has it. */
    if (!authorizer->is_on && request->has_authorizer)
        authorizer_adopt_rules(authorizer, access, request->is_super_user, request->allows_without_acl);
    return access;
}

void controller_on_forward(struct operation *operation)
{
    const Skiff__ForwardRequest *request = operation->message;
    const struct forward_api *api = find_forward(request->api_key);
    if (!api || request->api_version < INT16_MIN || request->api_version > INT16_MAX ||
        !api_has_version(api->key, (int16_t)request->api_version)) {
        forward_refuse(operation, KAFKA_UNSUPPORTED_VERSION, "the controller does not serve this request");
        return;
    }
    struct request_cost cost = controller_cost_of(operation->controller, api->key, (int16_t)request->api_version);
    struct forwarded *forwarded = arena_alloc(&operation->arena, sizeof *forwarded);
    forwarded->request = request;
    forwarded->is_direct = operation->request->api_key != PRIVATE_API_FORWARD;
    operation->message = forwarded;
    cost.is_forwarded = !forwarded->is_direct;
    enum err err = request_decode(&cost, pb_slice(request->body), &operation->arena, &forwarded->kafka);
    if (err == ERR_LIMIT && forwarded->is_direct) {
        struct request *direct = operation->request;
        struct controller_node *node = operation->controller;
        operation_forget(operation);
        controller_refuse_cost(node, direct, &cost);
        return;
    }
    if (err == ERR_LIMIT)
        budget_reached(env_budgets(operation->controller->env), cost.budget, "a forwarded %s of %.200s is refused: the limit here is %zu%s",
                       api_name(api->key), request->principal, cost.size,
                       cost.is_short_of_memory ? " while this node is short of memory" : "");
    if (err != ERR_OK) {
        forward_refuse(operation, KAFKA_INVALID_REQUEST, "the forwarded request cannot be read");
        return;
    }
    operation->kind = &api->kind;
    operation->access = access_of_forward(operation, request, forwarded->is_direct);
    if (api->key == API_ELECT_LEADERS && hold_election(operation)) return; /* first, so that the audit log has the request once */
    if (api->on_cluster != BY_DECISION && !access_allows_cluster(operation->access, api->on_cluster)) {
        forward_answer_error(operation, KAFKA_CLUSTER_AUTHORIZATION_FAILED, refusal_of_error(KAFKA_CLUSTER_AUTHORIZATION_FAILED).message);
        operation_answer(operation);
    } else if (api->take) {
        api->take(operation, forwarded->kafka);
    } else {
        operation_submit(operation);
    }
}

void controller_on_direct(struct controller_node *node, struct request *request, struct slice body)
{
    struct operation *operation = operation_create(node, NULL, request, SIZE_MAX);
    Skiff__ForwardRequest *forward = arena_alloc(&operation->arena, sizeof *forward);
    skiff__forward_request__init(forward);
    forward->principal = arena_text(&operation->arena, slice_str(connection_principal(request->connection)));
    forward->client_address = arena_text(&operation->arena, slice_str(connection_peer(request->connection)));
    const char *via = request_origin(request).via;
    if (via) forward->via = arena_text(&operation->arena, slice_str(via));
    forward->client_id = arena_text(&operation->arena, request->client_id);
    forward->has_credential = connection_proof(request->connection) == PROOF_CREDENTIAL;
    forward->api_key = request->api_key;
    forward->api_version = request->api_version;
    forward->body = pb_lend_bytes(body);
    operation->message = forward;
    controller_on_forward(operation);
}
