/* DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. This broker checks changes to the settings of brokers, and the controller
 * all others. */
#include "broker/handlers/forwarded.h"
#include "common/assert.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/config_resource.h"
#include "controller/security/node_security.h"
#include "proto/api.h"

#define ALTERED_MAX 100000 /* resources in one request: each may need an error text of its own */

static struct asked_node asked_broker(struct call *call)
{
    return (struct asked_node){.id = call->dispatch->node_id,
                               .image = call_image(call),
                               .file = call->dispatch->config,
                               .env = call->dispatch->env,
                               .arena = &call->arena,
                               .check_addresses = address_limits_check,
                               .access = &call->access,
                               .check_stores = node_security_check_stores,
                               .user = call->dispatch->security};
}

enum request_progress handle_describe_configs(struct call *call, const void *message)
{
    struct asked_node node = asked_broker(call);
    struct describe_configs_response response;
    if (!config_describe(&node, message, &response)) return call_refuse_too_much(call);
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- altering ------------------------------------------------------------------------------------------------------ */

/* A request to alter several resources. As in Kafka, each one succeeds or fails by itself. The controller gets the resources that are not
 * refused here. The answer then has the results of all, in the order of the request. */
struct alteration {
    const void *message;
    struct refusal *refusals; /* for each resource, why it is refused here; not refused: the controller decides */
    int32_t passed_count;     /* resources that the controller gets */
};

/* Returns NULL if there are too many resources: then the call has been answered. */
static struct alteration *alteration_create(struct call *call, const void *message, int32_t count)
{
    if (count > ALTERED_MAX) {
        respond_error(call, message, KAFKA_INVALID_REQUEST, SLICE_LITERAL("More than 100000 resources in one request."));
        return NULL;
    }
    struct alteration *a = arena_alloc(&call->arena, sizeof *a);
    a->message = message;
    a->refusals = arena_calloc(&call->arena, (size_t)count, sizeof *a->refusals);
    return a;
}

/* The controller checks the rights. This check only keeps a stranger from learning about this broker's settings and files. */
static struct refusal check_right_on_broker(const struct call *call, int8_t type)
{
    bool is_denied = type == CONFIG_RESOURCE_BROKER && access_denies_cluster(&call->access, ACL_ALTER_CONFIGS);
    return refusal_of_error(is_denied ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : KAFKA_NONE);
}

/* The code is INVALID_REQUEST, as in Kafka (KAFKA-13609). */
static struct refusal refusal_of_rules(struct slice reason)
{
    return (struct refusal){reason.p ? KAFKA_INVALID_REQUEST : KAFKA_NONE, reason};
}

static int64_t alter_timeout_ms(const struct call *call)
{
    return config_number(call->dispatch->config, CONFIG_CONTROLLER_SOCKET_TIMEOUT_MS);
}

/* `passed` is the request without the resources that are refused here. */
static enum request_progress forward_passed(struct call *call, struct alteration *a, const void *passed, forward_answer_fn *answer)
{
    LOCAL_WRITER(w, call->body.n);
    enum err err = codec_encode(api_request(call->api_key), call->api_version, passed, &w);
    ASSERT(err == ERR_OK); /* the client sent it in this version */
    return forward_part(call, a->message, alter_timeout_ms(call), writer_slice(&w), answer, a);
}

static bool decode_told(struct call *call, struct slice told, void *response)
{
    call->arena.cap = SIZE_MAX; /* the changes are made, so the client must hear of them */
    return codec_decode_exact(api_response(call->api_key), call->api_version, told, &call->arena, response) == ERR_OK;
}

/* The controller's answer cannot be read, or has another number of resources than the request. */
static void answer_nonsense(struct call *call, const struct alteration *a)
{
    respond_error(call, a->message, KAFKA_UNKNOWN_SERVER_ERROR, SLICE_LITERAL("The controller's response cannot be read."));
}

/* ---- AlterConfigs ---- */

static void answer_altered(struct call *call, void *state, struct slice told)
{
    const struct alteration *a = state;
    const struct alter_configs_request *request = a->message;
    struct alter_configs_response passed = {0}, response = {.responses_count = request->resources_count};
    if (a->passed_count > 0 && (!decode_told(call, told, &passed) || passed.responses_count != a->passed_count)) {
        answer_nonsense(call, a);
        return;
    }
    response.responses = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *response.responses);
    for (int32_t i = 0, at = 0; i < request->resources_count; i++) {
        const struct alter_configs_request_resources *resource = &request->resources[i];
        if (!is_refused(a->refusals[i])) {
            ASSERT(passed.responses && at < passed.responses_count);
            response.responses[i] = passed.responses[at++];
            continue;
        }
        response.responses[i] = (struct alter_configs_response_responses){.error_code = a->refusals[i].error,
                                                                          .error_message = a->refusals[i].message,
                                                                          .resource_type = resource->resource_type,
                                                                          .resource_name = resource->resource_name};
    }
    call_respond(call, &response);
}

enum request_progress handle_alter_configs(struct call *call, const void *message)
{
    const struct alter_configs_request *request = message;
    struct alter_configs_request passed = *request;
    struct asked_node node = asked_broker(call);
    struct alteration *a = alteration_create(call, message, request->resources_count);
    if (!a) return REQUEST_DONE;
    passed.resources = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *passed.resources);
    for (int32_t i = 0; i < request->resources_count; i++) {
        a->refusals[i] = check_right_on_broker(call, request->resources[i].resource_type);
        if (!is_refused(a->refusals[i])) a->refusals[i] = refusal_of_rules(dynamic_rules_check_whole(&node, &request->resources[i]));
        if (!is_refused(a->refusals[i])) passed.resources[a->passed_count++] = request->resources[i];
    }
    if (a->passed_count == request->resources_count) return forward_call(call, message, alter_timeout_ms(call));
    passed.resources_count = a->passed_count;
    if (a->passed_count > 0) return forward_passed(call, a, &passed, answer_altered);
    answer_altered(call, a, SLICE_NULL);
    return REQUEST_DONE;
}

/* ---- IncrementalAlterConfigs ---- */

static void answer_incrementally_altered(struct call *call, void *state, struct slice told)
{
    const struct alteration *a = state;
    const struct incremental_alter_configs_request *request = a->message;
    struct incremental_alter_configs_response passed = {0}, response = {.responses_count = request->resources_count};
    if (a->passed_count > 0 && (!decode_told(call, told, &passed) || passed.responses_count != a->passed_count)) {
        answer_nonsense(call, a);
        return;
    }
    response.responses = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *response.responses);
    for (int32_t i = 0, at = 0; i < request->resources_count; i++) {
        const struct incremental_alter_configs_request_resources *resource = &request->resources[i];
        if (!is_refused(a->refusals[i])) {
            ASSERT(passed.responses && at < passed.responses_count);
            response.responses[i] = passed.responses[at++];
            continue;
        }
        response.responses[i] = (struct incremental_alter_configs_response_responses){.error_code = a->refusals[i].error,
                                                                                      .error_message = a->refusals[i].message,
                                                                                      .resource_type = resource->resource_type,
                                                                                      .resource_name = resource->resource_name};
    }
    call_respond(call, &response);
}

enum request_progress handle_incremental_alter_configs(struct call *call, const void *message)
{
    const struct incremental_alter_configs_request *request = message;
    struct incremental_alter_configs_request passed = *request;
    struct asked_node node = asked_broker(call);
    struct alteration *a = alteration_create(call, message, request->resources_count);
    if (!a) return REQUEST_DONE;
    passed.resources = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *passed.resources);
    for (int32_t i = 0; i < request->resources_count; i++) {
        a->refusals[i] = check_right_on_broker(call, request->resources[i].resource_type);
        if (!is_refused(a->refusals[i])) a->refusals[i] = refusal_of_rules(dynamic_rules_check_incremental(&node, &request->resources[i]));
        if (!is_refused(a->refusals[i])) passed.resources[a->passed_count++] = request->resources[i];
    }
    if (a->passed_count == request->resources_count) return forward_call(call, message, alter_timeout_ms(call));
    passed.resources_count = a->passed_count;
    if (a->passed_count > 0) return forward_passed(call, a, &passed, answer_incrementally_altered);
    answer_incrementally_altered(call, a, SLICE_NULL);
    return REQUEST_DONE;
}
