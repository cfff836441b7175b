#include "broker/handlers/handler.h"
#include "broker/handlers/shards.h"
#include "broker/handlers/share_calls.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/metrics.h"
#include "common/reader.h"
#include "controller/security/authorizer.h"
#include "proto/api.h"
#include "proto/frame.h"
#include "proto/net/stand_in.h"
#include "proto/private_api.h"
#include "proto/refusal.h"

#include <stdarg.h>
#include <stdio.h>

#define NOT_TIMED          SIZE_MAX        /* the shard with the connection counts the request */
#define PIECES_NEAR        16              /* pieces of an answer that need no allocation */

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

int16_t handler_version_max(const struct dispatch *dispatch, const struct handler *handler)
{
    bool has_unstable = handler->api_key == API_INIT_PRODUCER_ID && config_flag(dispatch->config, CONFIG_UNSTABLE_API_VERSIONS_ENABLE);
    return (int16_t)(handler->version_max + has_unstable);
}

const struct handler *handler_find(int16_t api_key)
{
    for (size_t i = 0; i < handler_count; i++)
        if (handlers[i].api_key == api_key) return &handlers[i];
    return NULL;
}

/* ---- the life of a call -------------------------------------------------------------------------------------------- */

void call_end(struct call *call)
{
    int64_t now_us = env_now_us(call->dispatch->env);
    (void)call_count_time(call);
    if (call->dispatch->running == call) call->dispatch->running = NULL;
    if (call->timed_as != NOT_TIMED) histogram_add(&call->dispatch->times[call->timed_as], now_us - call->received_us, now_us);
    arena_deinit(&call->arena);
    mem_free(call);
}

void call_finish(struct call *call)
{
    request_finish(call->request);
    call_end(call);
}

void call_close(struct call *call, const char *format, ...)
{
    char reason[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    call->dispatch->refused_count++;
    request_close(call->request, "%s", reason);
    call_end(call);
}

bool call_is_too_much(const struct call *call) { return arena_room(&call->arena) == 0; }

bool call_has_room(const struct call *call, size_t count, size_t size) { return count < arena_room(&call->arena) / size; }

void call_release_frame(struct call *call)
{
    call->body = SLICE_NULL;
    request_release_frame(call->request);
}

bool call_should_release_frame(const struct call *call, size_t repeated) { return repeated <= call->request->frame->size / 4; }

/* ---- answers ------------------------------------------------------------------------------------------------------- */

/* A flexible response header ends with its tagged fields, of which there are none. */
static void begin_answer(const struct call *call, struct writer *w, size_t capacity)
{
    writer_init(w, capacity);
    if (api_response_header_version(call->api_key, call->api_version) > 0) writer_u8(w, 0);
}

static void encoding_failed(struct call *call, enum err err)
{
    request_close(call->request, "the answer to %s version %d cannot be written: %s", api_name(call->api_key), call->api_version,
                  err_text(err));
}

void call_respond(struct call *call, const void *response)
{
    struct writer w;
    response = call_with_throttle(call, response, call_throttle(call));
    begin_answer(call, &w, 256);
    enum err err = codec_encode_answer(call->api_key, call->api_version, response, &w);
    if (err) {
        writer_deinit(&w);
        encoding_failed(call, err);
    } else {
        request_respond_buf(call->request, writer_take(&w));
    }
    call_end(call);
}

enum request_progress call_refuse_too_much(struct call *call)
{
    struct request_origin origin = request_origin(call->request);
    struct writer w;
    begin_answer(call, &w, 256);
    /* Answers of several shards are merged by position, so a refusal cannot be one of them. */
    bool may_answer = call->request->frame && !call->request->stand_in;
    if (request_refuse_cost(&call->cost, may_answer ? call->body : SLICE_NULL, env_budgets(call->dispatch->env), origin.principal,
                            origin.peer, &w)) {
        request_respond_buf(call->request, writer_take(&w));
        call_end(call);
    } else {
        writer_deinit(&w);
        call_close(call, "its %s passes the limit %s", api_name(call->api_key), budget_label(call->cost.budget));
    }
    return REQUEST_DONE;
}

enum request_progress call_refuse_entries(struct call *call, size_t entries_max)
{
    call->cost.budget = BUDGET_REQUEST_ENTRIES;
    call->cost.size = entries_max;
    return call_refuse_too_much(call);
}

void call_respond_encoded(struct call *call, struct buf *frame, struct slice body)
{
    struct writer w;
    struct env_piece pieces[2];
    size_t count = 0;
    int32_t throttle_ms = call_throttle(call);
    begin_answer(call, &w, 8);
    if (call_heed_throttle(call, body, throttle_ms)) {
        writer_i32(&w, throttle_ms);
        body = slice_make(body.p + 4, body.n - 4);
    }
    if (writer_size(&w) > 0) pieces[count++] = env_piece_buf(writer_take(&w));
    if (body.n > 0)
        pieces[count++] = (struct env_piece){.buf = buf_ref(frame), .position = body.p - frame->data, .length = (int64_t)body.n};
    writer_deinit(&w);
    request_respond(call->request, pieces, count);
    call_end(call);
}

/* A place in the encoded answer where record bytes belong. The token stands for them (call_send_pieces()). */
struct splice {
    size_t position;
    struct slice token;
};
struct splices {
    struct arena *arena;
    struct splice *items;
    size_t count, capacity;
};

static void on_splice(void *context, size_t position, struct slice token)
{
    struct splices *splices = context;
    if (splices->count == splices->capacity) {
        size_t capacity = splices->capacity ? 2 * splices->capacity : 8;
        struct splice *items = arena_calloc(splices->arena, capacity, sizeof *items);
        if (splices->count) memcpy(items, splices->items, splices->count * sizeof *items);
        splices->items = items;
        splices->capacity = capacity;
    }
    splices->items[splices->count++] = (struct splice){position, token};
}

struct pieces {
    struct arena *arena;
    struct env_piece *items;
    size_t count, capacity;
};

static void add_piece(struct pieces *pieces, struct env_piece piece)
{
    if (pieces->count == pieces->capacity) {
        struct env_piece *more = arena_calloc(pieces->arena, pieces->capacity * 2, sizeof *more);
        memcpy(more, pieces->items, pieces->count * sizeof *more);
        pieces->items = more;
        pieces->capacity *= 2;
    }
    if (piece.buf) buf_ref(piece.buf);
    if (piece.file) env_file_ref(piece.file);
    pieces->items[pieces->count++] = piece;
}

static void add_text(struct pieces *pieces, struct buf *text, size_t from, size_t to)
{
    if (to > from) add_piece(pieces, (struct env_piece){.buf = text, .position = (int64_t)from, .length = (int64_t)(to - from)});
}

void call_send_pieces(struct call *call, const void *response, call_records_fn *on_records, void *context)
{
    struct writer w;
    struct splices splices = {.arena = &call->arena};
    struct env_piece near[PIECES_NEAR];
    struct pieces pieces = {.arena = &call->arena, .items = near, .capacity = PIECES_NEAR};
    size_t at = 0;
    begin_answer(call, &w, 512);
    enum err err = codec_encode_answer_pieces(call->api_key, call->api_version, response, &w, on_splice, &splices);
    struct buf *text = writer_take(&w);
    for (size_t i = 0; !err && i < splices.count; i++) {
        const struct env_piece *records = NULL;
        size_t count = 0;
        add_text(&pieces, text, at, splices.items[i].position);
        at = splices.items[i].position;
        on_records(context, splices.items[i].token, &records, &count);
        for (size_t k = 0; k < count; k++) add_piece(&pieces, records[k]);
    }
    if (err) {
        encoding_failed(call, err);
    } else {
        add_text(&pieces, text, at, text->size);
        request_respond(call->request, pieces.items, pieces.count);
    }
    buf_unref(text);
}

/* ---- dispatch ------------------------------------------------------------------------------------------------------ */

static struct request_cost cost_of_request(const struct dispatch *dispatch, const struct request *request)
{
    return (struct request_cost){.api_key = request->api_key,
                                 .api_version = request->api_version,
                                 .memory_limit_bytes = dispatch->config->memory_limit_bytes,
                                 .partition_count = dispatch->image->partition_count,
                                 .seed = image_seed(dispatch->image)};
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
    struct arena arena;
    struct writer answer;
    bool is_readable =
        refusal_is_possible(request->api_key, request->api_version) && frame_parse_request(buf_slice(request->frame), &frame) == ERR_OK;
    if (!is_readable) return refuse_request(dispatch, request, what);
    arena_init(&arena, SIZE_MAX);
    writer_init(&answer, 64);
    if (answer_unserved(cost_of_request(dispatch, request), request, frame.body, &arena, &answer)) {
        dispatch->refused_count++;
        request_respond_buf(request, writer_take(&answer));
    } else {
        (void)refuse_request(dispatch, request, what);
    }
    writer_deinit(&answer);
    arena_deinit(&arena);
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

enum request_progress dispatch_request(void *user, struct request *request)
{
    struct dispatch *dispatch = user;
    const struct handler *handler = handler_find(request->api_key);
    struct frame_request frame;
    if (request->api_key == PRIVATE_API_REPLICA) return dispatch_peer_request(dispatch, request);
    if (!handler) return refuse_unserved(dispatch, request, "an API that is not served");
    /* ApiVersions must be answered at any version (KIP-511). Its handler checks the version. */
    bool is_api_versions = handler->handle == handle_api_versions;
    bool has_version = request->api_version >= handler->version_min && request->api_version <= handler_version_max(dispatch, handler);
    if (!has_version && !is_api_versions) return refuse_unserved(dispatch, request, "a version that is not served");
    if (frame_parse_request(buf_slice(request->frame), &frame)) return refuse_request(dispatch, request, "a malformed header");
    struct call *call = call_create(dispatch, request, handler, frame.body);
    void *message = has_version ? NULL : arena_alloc(&call->arena, sizeof(struct api_versions_request));
    enum err err = has_version ? request_decode(&call->cost, frame.body, &call->arena, &message) : ERR_OK;
    if (err == ERR_LIMIT) return call_refuse_too_much(call);
    if (err) {
        call_close(call, "a malformed request: %s (key %d) version %d", api_name(request->api_key), request->api_key, request->api_version);
        return REQUEST_DONE;
    }
    call->arena.cap = call->arena.used + request_response_budget(&call->cost, has_version && describes_things(handler) ? message : NULL);
    if (request->api_key == API_SHARE_FETCH) share_tag_connection(dispatch, request);
    shard_set home = shard_set_of_home(dispatch);
    shard_set shards = dispatch->shard_count > 1 && !request->stand_in ? shard_route(call, message) : home;
    if (shards != home) return shard_relay(dispatch, request, call, shards);
    if (!call_may_begin(call, message)) return call_deny(call, message, handler->resource);
    dispatch->running = call;
    enum request_progress progress = handler->handle(call, message);
    bool has_ended = dispatch->running != call;
    dispatch->running = NULL;
    if (has_ended) return progress;
    call_pause(call);
    request_hold_memory(request, (int64_t)call->arena.used);
    return progress;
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

void call_is_of_broker(struct call *call)
{
    call->is_metered = false;
    call->working_since_ns = 0;
    if (call->request->stand_in) call->request->stand_in->is_of_broker = true;
}

void call_is_of_follower(struct call *call)
{
    ASSERT(call->api_key == API_FETCH);
    call->timed_as = handler_count;
    call_is_of_broker(call);
}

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
    metrics_put(metrics, METRIC_REQUESTS_REFUSED, (double)dispatch->refused_count);
}

/* ---- helpers of several handlers --------------------------------------------------------------------------------- */

void endpoints_add(struct endpoints *endpoints, int32_t id)
{
    for (size_t i = 0; i < endpoints->count; i++)
        if (endpoints->ids[i] == id) return;
    if (id >= 0 && endpoints->count < REPLICAS_MAX) endpoints->ids[endpoints->count++] = id;
}

const struct image_listener *call_endpoint(const struct call *call, const struct image_broker *broker)
{
    if (!broker || !call->request->connection) return NULL;
    return image_broker_listener(broker, slice_str(connection_listener(call->request->connection)));
}

bool is_valid_topic_name(struct slice name)
{
    if (name.n == 0 || name.n > TOPIC_NAME_MAX || slice_equal_str(name, ".") || slice_equal_str(name, "..")) return false;
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i], letter = c | 0x20;
        if (!(letter >= 'a' && letter <= 'z') && !(c >= '0' && c <= '9') && c != '.' && c != '_' && c != '-') return false;
    }
    return true;
}
