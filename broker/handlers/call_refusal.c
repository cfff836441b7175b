/* Makes the response that refuses a whole request. See handler.h. */
#include "broker/handlers/handler.h"
#include "proto/api.h"
#include "proto/refusal.h"

bool call_fill_refusal(struct call *call, const void *message, enum kafka_error error, struct slice text, void *response)
{
    return refusal_fill(call->api_key, call->api_version, message, error, text, &call->arena, response);
}

/* Where Kafka's refusal is not made of the defaults of the fields. */
static void adjust_denial(const struct call *call, void *response)
{
    if (call->api_key == API_INIT_PRODUCER_ID) ((struct init_producer_id_response *)response)->producer_epoch = -1;
    if (call->api_key == API_JOIN_GROUP && call->api_version >= 7) ((struct join_group_response *)response)->protocol_name = SLICE_NULL;
    if (call->api_key == API_DESCRIBE_CLIENT_QUOTAS) ((struct describe_client_quotas_response *)response)->entries_count = -1;
    if (call->api_key == API_DESCRIBE_LOG_DIRS) ((struct describe_log_dirs_response *)response)->results_count = 0;
}

const void *call_make_refusal(struct call *call, const void *message, enum kafka_error error)
{
    void *response = arena_alloc(&call->arena, codec_struct_size(api_response(call->api_key)));
    if (!call_fill_refusal(call, message, error, error_text(error), response)) return NULL;
    adjust_denial(call, response);
    return response;
}
