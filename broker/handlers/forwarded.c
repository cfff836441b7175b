#include "broker/handlers/forwarded.h"

#include "common/checked.h"
#include "controller/metadata/features.h"
#include "proto/api.h"

/* The controller ends a request by its timeout. If no answer has come so much later, the broker gives up. */
#define FORWARD_MARGIN_MS 1000

struct forward_call {
    struct forward forward;
    struct call *call;
    const void *message;
    forward_answer_fn *answer; /* NULL: the client gets the controller's answer unchanged */
    void *state;
};

/* ---- answers when there is no controller --------------------------------------------------------------------------- */

static void create_topics_error(struct call *call, const struct create_topics_request *request, enum kafka_error error, struct slice text)
{
    struct create_topics_response response = {.topics_count = request->topics_count};
    response.topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *response.topics);
    for (int32_t i = 0; i < request->topics_count; i++)
        response.topics[i] = (struct create_topics_response_topics){.name = request->topics[i].name,
                                                                    .error_code = error,
                                                                    .error_message = text,
                                                                    .num_partitions = -1,
                                                                    .replication_factor = -1,
                                                                    .configs_count = -1};
    call_respond(call, &response);
}

static void delete_topics_error(struct call *call, const struct delete_topics_request *request, enum kafka_error error, struct slice text)
{
    bool has_ids = call->api_version >= 6;
    struct delete_topics_response response = {.responses_count = has_ids ? request->topics_count : request->topic_names_count};
    response.responses = arena_calloc(&call->arena, (size_t)response.responses_count, sizeof *response.responses);
    for (int32_t i = 0; i < response.responses_count; i++)
        response.responses[i] =
            (struct delete_topics_response_responses){.name = has_ids ? request->topics[i].name : request->topic_names[i],
                                                      .topic_id = has_ids ? request->topics[i].topic_id : UUID_ZERO,
                                                      .error_code = error,
                                                      .error_message = text};
    response.skiff_action = request->skiff_action;
    if (request->skiff_action) response.skiff_error_code = error;
    call_respond(call, &response);
}

static void elect_leaders_error(struct call *call, const struct elect_leaders_request *request, enum kafka_error error)
{
    struct elect_leaders_response response = {.replica_election_results_count = max_i32(request->topic_partitions_count, 0)};
    if (call->api_version > 0) response.error_code = error;
    response.replica_election_results =
        CODEC_NEW(&call->arena, elect_leaders_response_replica_election_results, (size_t)response.replica_election_results_count);
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct elect_leaders_request_topic_partitions *asked = &request->topic_partitions[i];
        struct elect_leaders_response_replica_election_results *to = &response.replica_election_results[i];
        to->topic = asked->topic;
        to->partition_result = CODEC_NEW(&call->arena, elect_leaders_response_partition_result, (size_t)asked->partitions_count);
        to->partition_result_count = asked->partitions_count;
        for (int32_t k = 0; k < asked->partitions_count; k++)
            to->partition_result[k] =
                (struct elect_leaders_response_partition_result){.partition_id = asked->partitions[k], .error_code = error};
    }
    call_respond(call, &response);
}

static void respond_with_plain_error(struct call *call, const void *message, enum kafka_error error, struct slice text)
{
    void *response = arena_alloc(&call->arena, codec_struct_size(api_response(call->api_key)));
    if (call_fill_refusal(call, message, error, text, response))
        call_respond(call, response);
    else
        (void)call_refuse_too_much(call);
}

void respond_error(struct call *call, const void *message, enum kafka_error error, struct slice text)
{
    enum kafka_error code = error;
    switch (call->api_key) {
    case API_CREATE_TOPICS: create_topics_error(call, message, code, text); break;
    case API_DELETE_TOPICS: delete_topics_error(call, message, code, text); break;
    case API_ELECT_LEADERS: elect_leaders_error(call, message, code); break;
    default: respond_with_plain_error(call, message, error, text);
    }
}

/* ---- forwarding -------------------------------------------------------------------------------------------------- */

static void on_forwarded(struct forward *forward, enum kafka_error error, struct buf *frame, struct slice body, int64_t)
{
    struct forward_call *f = CONTAINER_OF(forward, struct forward_call, forward);
    if (error)
        respond_error(f->call, f->message, error, error_text(error));
    else if (f->answer)
        f->answer(f->call, f->state, body);
    else
        call_respond_encoded(f->call, frame, body);
}

static void on_forwarded_abandoned(struct request *request)
{
    struct call *call = request->user;
    struct forward_call *f = call->state;
    controller_channel_cancel_forward(&f->forward);
    call_finish(call);
}

static void resolve_topic(struct call *call, struct slice name, struct forward_topic *resolved, size_t *count)
{
    const struct image_topic *topic = slice_is_null(name) ? NULL : image_topic_by_name(call_image(call), name);
    if (topic) resolved[(*count)++] = (struct forward_topic){name, topic->id};
}

/* Looks up the ids of the topics to be deleted. If the controller's answer is lost, the request is sent again, and by then another topic
 * may have the same name: it must not be deleted. */
static void resolve_deleted_topics(struct call *call, const struct delete_topics_request *request, struct forward *forward)
{
    size_t count = (size_t)request->topic_names_count + (size_t)request->topics_count;
    struct forward_topic *resolved = arena_calloc(&call->arena, count, sizeof *resolved);
    for (int32_t i = 0; i < request->topic_names_count; i++)
        resolve_topic(call, request->topic_names[i], resolved, &forward->resolved_count);
    for (int32_t i = 0; i < request->topics_count; i++) resolve_topic(call, request->topics[i].name, resolved, &forward->resolved_count);
    forward->resolved = resolved;
}

/* The versions that Kafka 4 has dropped reach the controller as the next one, because controllers of released versions refuse them. */
static int16_t version_for_controller(const struct call *call)
{
    switch (call->api_key) {
    case API_CREATE_TOPICS: return (int16_t)max_i32(call->api_version, 2);
    case API_DELETE_TOPICS:
    case API_CREATE_ACLS:
    case API_DELETE_ACLS:
    case API_CREATE_DELEGATION_TOKEN:
    case API_RENEW_DELEGATION_TOKEN:
    case API_EXPIRE_DELEGATION_TOKEN: return (int16_t)max_i32(call->api_version, 1);
    default: return call->api_version;
    }
}

enum request_progress forward_part(struct call *call, const void *message, int64_t timeout_ms, struct slice body, forward_answer_fn *answer,
                                   void *state)
{
    struct forward_call *f = arena_alloc(&call->arena, sizeof *f);
    f->call = call;
    f->message = message;
    f->answer = answer;
    f->state = state;
    f->forward = (struct forward){.client = &call->access,
                                  .api_key = call->api_key,
                                  .api_version = version_for_controller(call),
                                  .body = body,
                                  .timeout_ms = timeout_ms,
                                  .done = on_forwarded};
    if (call->api_key == API_DELETE_TOPICS) resolve_deleted_topics(call, message, &f->forward);
    call->state = f;
    call->request->user = call;
    call->request->on_abandoned = on_forwarded_abandoned;
    controller_channel_forward(call->dispatch->controller, &f->forward);
    return REQUEST_BLOCKED;
}

static void answer_in_old_version(struct call *call, void *, struct slice body)
{
    const struct forward_call *f = call->state;
    const enum kmsg kmsg = api_response(call->api_key);
    call->arena.cap = SIZE_MAX; /* the changes are made, so the client must hear of them */
    void *response = arena_alloc(&call->arena, codec_struct_size(kmsg));
    if (codec_decode_exact(kmsg, version_for_controller(call), body, &call->arena, response) == ERR_OK)
        call_respond(call, response);
    else
        respond_error(call, f->message, KAFKA_UNKNOWN_SERVER_ERROR, SLICE_LITERAL("The controller's response cannot be read."));
}

enum request_progress forward_call(struct call *call, const void *message, int64_t timeout_ms)
{
    if (version_for_controller(call) == call->api_version) return forward_part(call, message, timeout_ms, call->body, NULL, NULL);
    LOCAL_WRITER(w, call->body.n);
    enum err err = codec_encode(api_request(call->api_key), version_for_controller(call), message, &w);
    ASSERT(err == ERR_OK); /* the later version has all fields of the client's */
    return forward_part(call, message, timeout_ms, writer_slice(&w), answer_in_old_version, NULL);
}

enum request_progress handle_forwarded(struct call *call, const void *message)
{
    int64_t default_ms = config_number(call->dispatch->config, CONFIG_CONTROLLER_SOCKET_TIMEOUT_MS), asked_ms = default_ms;
    if (call->api_key == API_CREATE_TOPICS) asked_ms = ((const struct create_topics_request *)message)->timeout_ms;
    if (call->api_key == API_DELETE_TOPICS) asked_ms = ((const struct delete_topics_request *)message)->timeout_ms;
    if (call->api_key == API_CREATE_PARTITIONS) asked_ms = ((const struct create_partitions_request *)message)->timeout_ms;
    if (call->api_key == API_ELECT_LEADERS) asked_ms = ((const struct elect_leaders_request *)message)->timeout_ms;
    if (api_kafka_key(call->api_key) == API_UPDATE_FEATURES) asked_ms = ((const struct update_features_request *)message)->timeout_ms;
    if (call->api_key == API_ALTER_PARTITION_REASSIGNMENTS)
        asked_ms = ((const struct alter_partition_reassignments_request *)message)->timeout_ms;
    return forward_call(call, message, (asked_ms < 0 ? 0 : asked_ms) + FORWARD_MARGIN_MS);
}
