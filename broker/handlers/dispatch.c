#include "broker/handlers/api_versions.h"
#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "broker/handlers/share_calls.h"
#include "common/array.h"
#include "common/metrics.h"
#include "controller/security/act_as.h"
#include "controller/security/authorizer.h"
#include "proto/api.h"
#include "proto/frame.h"
#include "proto/net/connection_list.h"
#include "proto/net/stand_in.h"
#include "proto/private_api.h"
#include "proto/refusal.h"

const struct handler handlers[] = {
#define HANDLER(api_key_, version_min_, version_max_, function, operation_, resource_, scope_)                                             \
    {.api_key = (api_key_),                                                                                                                \
     .version_min = (version_min_),                                                                                                        \
     .version_max = (version_max_),                                                                                                        \
     .handle = (function),                                                                                                                 \
     .operation = (operation_),                                                                                                            \
     .resource = (resource_),                                                                                                              \
     .scope = SCOPE_##scope_},
#include "broker/handlers/handlers.def"
#undef HANDLER
};
const size_t handler_count = ARRAY_COUNT(handlers);

const struct handler *handler_find(int16_t api_key)
{
    for (size_t i = 0; i < handler_count; i++)
        if (handlers[i].api_key == api_key) return &handlers[i];
    return NULL;
}

/* ---- dispatch ------------------------------------------------------------------------------------------------------ */

static struct request_cost cost_of_request(const struct dispatch *dispatch, const struct request *request)
{
    return (struct request_cost){.api_key = request->api_key,
                                 .api_version = request->api_version,
                                 .memory_limit_bytes = dispatch->config->memory_limit_bytes,
                                 .partition_count = dispatch->image->partition_count,
                                 .seed = image_seed(dispatch->image),
                                 .spare_bytes = dispatch->server ? dispatch->server->limits.spare_bytes : NULL};
}

/* Whether a short name in the request may stand for much in the response. */
static bool describes_things(const struct handler *handler)
{
    return handler->operation == ACL_DESCRIBE || handler->operation == ACL_DESCRIBE_CONFIGS || handler->api_key == API_DESCRIBE_PRODUCERS;
}

static enum request_progress refuse_request(struct dispatch *dispatch, struct request *request, const char *what)
{
    dispatch->refused_count++;
    request_close(request, "%s: %s (key %d) version %d", what, api_name(request->api_key), request->api_key, request->api_version);
    return REQUEST_DONE;
}

/* Answers UNSUPPORTED_VERSION to a request that this broker does not serve, but whose format it knows. Some clients do not ask for our
 * versions, or ignore them. If the broker closed the connection instead, they would try again and again. */
static bool answer_unserved(struct request_cost cost, const struct request *request, struct slice body, struct arena *arena,
                            struct writer *answer)
{
    void *message = NULL;
    if (request_decode(&cost, body, arena, &message) != ERR_OK) return false;
    arena->cap = arena->used + request_response_budget(&cost, NULL);
    struct slice reason =
        arena_printf(arena, "This broker does not serve %s version %d.", api_name(request->api_key), request->api_version);
    void *response = arena_alloc(arena, codec_struct_size(api_response(request->api_key)));
    if (!refusal_fill(request->api_key, request->api_version, message, KAFKA_UNSUPPORTED_VERSION, reason, arena, response)) return false;
    if (api_response_header_version(request->api_key, request->api_version) > 0) writer_u8(answer, 0);
    return codec_encode_answer(request->api_key, request->api_version, response, answer) == ERR_OK;
}

static enum request_progress refuse_unserved(struct dispatch *dispatch, struct request *request, const char *what)
{
    struct frame_request frame;
    bool is_readable =
        refusal_is_possible(request->api_key, request->api_version) && frame_parse_request(buf_slice(request->frame), &frame) == ERR_OK;
    if (!is_readable) return refuse_request(dispatch, request, what);
    LOCAL_ARENA(arena, SIZE_MAX);
    LOCAL_WRITER(answer, 64);
    if (answer_unserved(cost_of_request(dispatch, request), request, frame.body, &arena, &answer)) {
        dispatch->refused_count++;
        request_respond_buf(request, writer_take(&answer));
    } else {
        (void)refuse_request(dispatch, request, what);
    }
    return REQUEST_DONE;
}

static struct call *call_create(struct dispatch *dispatch, struct request *request, const struct handler *handler, struct slice body)
{
    struct call *call = mem_alloc(sizeof *call);
    call->dispatch = dispatch;
    call->request = request;
    call->api_key = request->api_key;
    call->api_version = request->api_version;
    call->body = body;
    call->received_us = request->received_us;
    call->timed_as = request->stand_in ? NOT_TIMED : (size_t)(handler - handlers);
    call->is_metered = call->is_throttled = false;
    call->working_since_ns = 0;
    arena_init(&call->arena, SIZE_MAX);
    call->handler = handler;
    call_find_access(call);
    call_meter(call);
    call->cost = cost_of_request(dispatch, request);
    return call;
}

static enum request_progress dispatch_peer_request(struct dispatch *dispatch, struct request *request)
{
    struct topic_id_partition target;
    if (!authorizer_admits_node(dispatch->authorizer, request)) return REQUEST_DONE;
    if (dispatch->shard_count > 1 && replica_peer_target(request, &target)) {
        shard_set owner = shard_set_of_owner(dispatch, target.topic_id, target.partition);
        if (owner != shard_set_of_home(dispatch)) return shard_relay(dispatch, request, NULL, owner);
    }
    return replica_manager_answer_peer(dispatch->replicas, request) ? REQUEST_DONE : REQUEST_BLOCKED;
}

static enum request_progress dispatch_act_as(struct dispatch *dispatch, struct request *request)
{
    const struct image_broker *self = image_broker_get(dispatch->image, dispatch->node_id);
    return act_as_serve(dispatch->security, self && self->listener_count > 0 ? self->listeners[0].name : "", dispatch->registry, request);
}

/* The connection has parsed the header but for its tagged fields, and clients send none. Returns false if the header is malformed. */
static bool find_request_body(const struct request *request, struct slice *body)
{
    struct reader rest = reader_make(request->body);
    bool is_flexible = request->api_version >= api_flexible_min(request->api_key);
    if (request->api_version >= 0 && (!is_flexible || reader_u8(&rest) == 0) && reader_ok(&rest)) {
        *body = slice_make(rest.p, rest.left);
        return true;
    }
    struct frame_request frame;
    if (frame_parse_request(buf_slice(request->frame), &frame)) return false;
    *body = frame.body;
    return true;
}

static enum request_progress serve_call(struct call *call, const void *message)
{
    struct dispatch *dispatch = call->dispatch;
    struct request *request = call->request;
    shard_set home = shard_set_of_home(dispatch);
    shard_set shards = dispatch->shard_count > 1 && !(request->stand_in && request->stand_in->is_copy) ? shard_route(call, message) : home;
    if (shards != home) return shard_relay(dispatch, request, call, shards);
    if (!call_may_begin(call, message)) return call_deny(call, message, call->handler->resource);
    dispatch->running = call;
    enum request_progress progress = call->handler->handle(call, message);
    bool has_ended = dispatch->running != call;
    dispatch->running = NULL;
    if (has_ended) return progress;
    call_pause(call);
    request_hold_memory(request, (int64_t)call->arena.used);
    return progress;
}

enum request_progress dispatch_request(void *user, struct request *request)
{
    struct dispatch *dispatch = user;
    const struct handler *handler = handler_find(request->api_key);
    struct slice body = SLICE_NULL;
    if (request->api_key == PRIVATE_API_REPLICA) return dispatch_peer_request(dispatch, request);
    if (!handler && request->api_key == PRIVATE_API_FAULTS) return fault_admin_serve(dispatch, request);
    if (!handler && request->api_key == PRIVATE_API_ACT_AS) return dispatch_act_as(dispatch, request);
    if (!handler) return refuse_unserved(dispatch, request, "an API that is not served");
    /* ApiVersions must be answered at any version (KIP-511). Its handler checks the version. */
    bool is_api_versions = handler->handle == handle_api_versions;
    bool has_version = request->api_version >= handler->version_min &&
                       request->api_version <= api_versions_served_max(dispatch, handler->api_key, handler->version_max);
    if (!has_version && !is_api_versions) return refuse_unserved(dispatch, request, "a version that is not served");
    if (!find_request_body(request, &body)) return refuse_request(dispatch, request, "a malformed header");
    struct call *call = call_create(dispatch, request, handler, body);
    void *message = has_version ? NULL : arena_alloc(&call->arena, sizeof(struct api_versions_request));
    enum err err = has_version ? request_decode(&call->cost, body, &call->arena, &message) : ERR_OK;
    if (err == ERR_LIMIT) return call_refuse_too_much(call);
    if (err) {
        call_close(call, "a malformed request: %s (key %d) version %d", api_name(request->api_key), request->api_key, request->api_version);
        return REQUEST_DONE;
    }
    call->arena.cap = call->arena.used + request_response_budget(&call->cost, has_version && describes_things(handler) ? message : NULL);
    if (request->api_key == API_SHARE_FETCH) share_tag_connection(dispatch, request);
    if (dispatch->faults && has_version && fault_inject(call, message)) return REQUEST_BLOCKED;
    bool may_outlive_call = call->fault != NULL; /* fault_answer() may hold the answer back */
    enum request_progress progress = serve_call(call, message);
    return may_outlive_call ? REQUEST_BLOCKED : progress;
}

void dispatch_init(struct dispatch *dispatch, struct env *env, const struct config *config, const struct image *image,
                   struct replica_manager *replicas, struct controller_channel *controller, struct group_coordinator *groups,
                   int32_t node_id)
{
    *dispatch = (struct dispatch){.env = env,
                                  .config = config,
                                  .image = image,
                                  .replicas = replicas,
                                  .controller = controller,
                                  .groups = groups,
                                  .node_id = node_id,
                                  .shard_count = 1};
    list_init(&dispatch->visitors);
    dispatch->times = mem_calloc(handler_count + 1, sizeof *dispatch->times);
    dispatch->throttled = mem_calloc(handler_count + 1, sizeof *dispatch->throttled);
    list_init(&dispatch->creations);
    list_init(&dispatch->failed_creations);
    leader_hold_init(&dispatch->hold, env, image, replicas, node_id);
    quotas_init(&dispatch->quotas, env_random64(env));
}

/* ---- times --------------------------------------------------------------------------------------------------------- */

void dispatch_measure(const struct dispatch *dispatch, struct metrics *metrics)
{
    for (size_t i = 0; i <= handler_count; i++) {
        const struct histogram *times = &dispatch->times[i];
        const char *name = i == handler_count                 ? "FetchFollower"
                           : handlers[i].api_key == API_FETCH ? "FetchConsumer"
                                                              : api_name(handlers[i].api_key);
        struct slice label = slice_str(name);
        bool has_byte_rate = i < handler_count && (handlers[i].api_key == API_PRODUCE || handlers[i].api_key == API_FETCH);
        metrics_put_labelled(metrics, METRIC_REQUESTS, &label, (double)times->count);
        if (dispatch->throttled[i] > 0 || has_byte_rate)
            metrics_put_labelled(metrics, METRIC_REQUESTS_THROTTLED, &label, (double)dispatch->throttled[i]);
        if (times->count > 0) metrics_put_histogram(metrics, METRIC_REQUEST_SECONDS, &label, times);
    }
    for (enum budget budget = 0; budget < BUDGET_COUNT; budget++) {
        int32_t percent = dispatch_percent_used(dispatch, budget);
        if (percent >= 0) metrics_put_one(metrics, METRIC_LIMIT_USED, budget_label(budget), percent / 100.0);
    }
    metrics_put(metrics, METRIC_REQUESTS_REFUSED, (double)dispatch->refused_count);
    if (dispatch->faults) metrics_put(metrics, METRIC_FAULTS_INJECTED, (double)dispatch->faults->injected_count);
}
