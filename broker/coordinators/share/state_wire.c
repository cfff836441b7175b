/* See state_wire.h. The five have the same shape, but each has structs of its own. So macros do what they share. */
#include "broker/coordinators/share/state_wire.h"

#include "proto/api.h"
#include "proto/codec.h"

/* ---- asking ---- */

/* Declares `message` with one topic and one partition, which is `part`. */
#define ONE_PARTITION(name, key)                                                                                                           \
    struct name##_request_partitions part = {.partition = (key).partition};                                                                \
    struct name##_request_topics topic = {(key).topic_id, &part, 1};                                                                       \
    const struct name##_request message = {(key).group, &topic, 1}

#define PUT_STAMP(part, stamp)                                                                                                             \
    ((part).skiff_metadata_index = (stamp).metadata_index, (part).skiff_sent_us = (stamp).sent_us,                                         \
     (part).skiff_broker_id = (stamp).broker_id)
#define STAMP_OF(part) ((struct order_stamp){(part)->skiff_metadata_index, (part)->skiff_sent_us, (part)->skiff_broker_id})

static bool send_state_message(struct peers *peers, struct peer_call *call, int32_t broker_id, int16_t api_key, const void *message)
{
    call->api_key = api_key;
    call->api_version = (int16_t)(api_key == API_WRITE_SHARE_GROUP_STATE || api_key == API_READ_SHARE_GROUP_STATE_SUMMARY);
    return peer_send(peers, call, broker_id, message);
}

static bool send_state_write(struct peers *peers, struct peer_call *call, int32_t broker_id, const struct state_request *request)
{
    ONE_PARTITION(write_share_group_state, request->key);
    LOCAL_ARENA(arena, SIZE_MAX);
    part.state_epoch = request->state_epoch;
    part.skiff_created_ms = request->created_ms;
    part.leader_epoch = request->leader_epoch;
    part.start_offset = request->progress.start;
    part.delivery_complete_count = request->progress.over_count;
    SHARE_RANGES_TO(&part, &request->progress, &arena);
    return send_state_message(peers, call, broker_id, API_WRITE_SHARE_GROUP_STATE, &message);
}

bool state_wire_send(struct peers *peers, struct peer_call *call, int32_t broker_id, const struct state_request *request)
{
    if (request->op == STATE_INITIALIZE) {
        ONE_PARTITION(initialize_share_group_state, request->key);
        part.state_epoch = request->state_epoch;
        part.start_offset = request->progress.start;
        PUT_STAMP(part, request->stamp);
        return send_state_message(peers, call, broker_id, API_INITIALIZE_SHARE_GROUP_STATE, &message);
    }
    if (request->op == STATE_READ) {
        ONE_PARTITION(read_share_group_state, request->key);
        part.leader_epoch = request->leader_epoch;
        return send_state_message(peers, call, broker_id, API_READ_SHARE_GROUP_STATE, &message);
    }
    if (request->op == STATE_DELETE) {
        ONE_PARTITION(delete_share_group_state, request->key);
        PUT_STAMP(part, request->stamp);
        return send_state_message(peers, call, broker_id, API_DELETE_SHARE_GROUP_STATE, &message);
    }
    if (request->op == STATE_SUMMARY) {
        ONE_PARTITION(read_share_group_state_summary, request->key);
        return send_state_message(peers, call, broker_id, API_READ_SHARE_GROUP_STATE_SUMMARY, &message);
    }
    return send_state_write(peers, call, broker_id, request);
}

#define ONLY_RESULT(response)                                                                                                              \
    ((response)->results_count == 1 && (response)->results->partitions_count == 1 ? (response)->results->partitions : NULL)
#define ONLY_ERROR(name, response)                                                                                                         \
    (ONLY_RESULT((const struct name##_response *)(response))                                                                               \
         ? (enum kafka_error)((const struct name##_response *)(response))->results->partitions->error_code                                 \
         : KAFKA_UNKNOWN_SERVER_ERROR)

static enum kafka_error take_state_read(const struct read_share_group_state_response_partitions *part, struct state_request *request)
{
    if (!part || part->error_code) return part ? (enum kafka_error)part->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    share_progress_deinit(&request->progress);
    request->state_epoch = part->state_epoch;
    request->created_ms = part->skiff_created_ms;
    request->progress.start = part->start_offset;
    SHARE_RANGES_FROM(&request->progress, part);
    return share_progress_is_sound(&request->progress) ? KAFKA_NONE : KAFKA_UNKNOWN_SERVER_ERROR;
}

static enum kafka_error take_state_summary(const struct read_share_group_state_summary_response_partitions *part,
                                           struct state_request *request)
{
    if (!part) return KAFKA_UNKNOWN_SERVER_ERROR;
    request->state_epoch = part->state_epoch;
    request->leader_epoch = part->leader_epoch;
    request->progress = (struct share_progress){.start = part->start_offset, .over_count = part->delivery_complete_count};
    return (enum kafka_error)part->error_code;
}

void state_wire_take(const void *response, struct state_request *request)
{
    const struct read_share_group_state_response *read = response;
    const struct read_share_group_state_summary_response *summary = response;
    switch (request->op) {
    case STATE_INITIALIZE: request->error = ONLY_ERROR(initialize_share_group_state, response); break;
    case STATE_DELETE: request->error = ONLY_ERROR(delete_share_group_state, response); break;
    case STATE_READ: request->error = take_state_read(ONLY_RESULT(read), request); break;
    case STATE_SUMMARY: request->error = take_state_summary(ONLY_RESULT(summary), request); break;
    case STATE_REWRITE:
    case STATE_WRITE: request->error = ONLY_ERROR(write_share_group_state, response); break;
    }
}

/* ---- being asked ---- */

/* The statements see `part`, and fill `request`. */
#define TAKE_EACH(name, op_, ...)                                                                                                          \
    do {                                                                                                                                   \
        const struct name##_request *in = message;                                                                                         \
        for (int32_t t = 0; t < in->topics_count; t++)                                                                                     \
            for (int32_t p = 0; p < in->topics[t].partitions_count; p++) {                                                                 \
                const struct name##_request_partitions *part = &in->topics[t].partitions[p];                                               \
                struct state_request request = {.op = (op_), .key = {in->group_id, in->topics[t].topic_id, part->partition}};              \
                __VA_ARGS__;                                                                                                               \
                take(context, request);                                                                                                    \
            }                                                                                                                              \
    } while (0)

static void take_written(const struct write_share_group_state_request_partitions *part, struct state_request *request)
{
    request->state_epoch = part->state_epoch;
    request->created_ms = part->skiff_created_ms;
    request->leader_epoch = part->leader_epoch;
    request->progress = (struct share_progress){.start = part->start_offset, .over_count = part->delivery_complete_count};
    SHARE_RANGES_FROM(&request->progress, part);
}

void state_wire_each(int16_t api_key, const void *message, void (*take)(void *context, struct state_request request), void *context)
{
    if (api_key == API_INITIALIZE_SHARE_GROUP_STATE)
        TAKE_EACH(initialize_share_group_state, STATE_INITIALIZE, request.state_epoch = part->state_epoch;
                  request.progress.start = part->start_offset; request.stamp = STAMP_OF(part));
    else if (api_key == API_READ_SHARE_GROUP_STATE)
        TAKE_EACH(read_share_group_state, STATE_READ, request.leader_epoch = part->leader_epoch);
    else if (api_key == API_WRITE_SHARE_GROUP_STATE)
        TAKE_EACH(write_share_group_state, STATE_WRITE, take_written(part, &request));
    else if (api_key == API_DELETE_SHARE_GROUP_STATE)
        TAKE_EACH(delete_share_group_state, STATE_DELETE, request.stamp = STAMP_OF(part));
    else
        TAKE_EACH(read_share_group_state_summary, STATE_SUMMARY, (void)0);
}

/* The statement sees `request`, and fills `part`. */
#define ANSWER_EACH(name, statement)                                                                                                       \
    do {                                                                                                                                   \
        const struct name##_request *in = message;                                                                                         \
        struct name##_response *out = response;                                                                                            \
        out->results_count = in->topics_count;                                                                                             \
        out->results = CODEC_NEW(arena, name##_response_results, (size_t)in->topics_count);                                                \
        for (int32_t t = 0; t < in->topics_count; t++) {                                                                                   \
            struct name##_response_partitions *part =                                                                                      \
                CODEC_NEW(arena, name##_response_partitions, (size_t)in->topics[t].partitions_count);                                      \
            out->results[t] = (struct name##_response_results){in->topics[t].topic_id, part, in->topics[t].partitions_count};              \
            for (int32_t p = 0; p < in->topics[t].partitions_count; p++, part++) {                                                         \
                const struct state_request *request = next(context);                                                                       \
                part->partition = request->key.partition;                                                                                  \
                part->error_code = request->error;                                                                                         \
                if (request->error) part->error_message = slice_str(kafka_error_message(part->error_code));                                \
                statement;                                                                                                                 \
            }                                                                                                                              \
        }                                                                                                                                  \
    } while (0)

static void answer_state_read(const struct state_request *request, struct read_share_group_state_response_partitions *part,
                              struct arena *arena)
{
    part->state_epoch = request->state_epoch;
    part->skiff_created_ms = request->created_ms;
    part->start_offset = request->progress.start;
    SHARE_RANGES_TO(part, &request->progress, arena);
}

static void answer_state_summary(const struct state_request *request, struct read_share_group_state_summary_response_partitions *part)
{
    part->state_epoch = request->state_epoch;
    part->leader_epoch = request->leader_epoch;
    part->start_offset = request->progress.start;
    part->delivery_complete_count = request->progress.over_count;
}

void *state_wire_respond(int16_t api_key, const void *message, const struct state_request *(*next)(void *context), void *context,
                         struct arena *arena)
{
    void *response = arena_alloc(arena, codec_struct_size(api_response(api_key)));
    if (api_key == API_INITIALIZE_SHARE_GROUP_STATE)
        ANSWER_EACH(initialize_share_group_state, (void)0);
    else if (api_key == API_READ_SHARE_GROUP_STATE)
        ANSWER_EACH(read_share_group_state, answer_state_read(request, part, arena));
    else if (api_key == API_WRITE_SHARE_GROUP_STATE)
        ANSWER_EACH(write_share_group_state, (void)0);
    else if (api_key == API_DELETE_SHARE_GROUP_STATE)
        ANSWER_EACH(delete_share_group_state, (void)0);
    else
        ANSWER_EACH(read_share_group_state_summary, answer_state_summary(request, part));
    return response;
}
