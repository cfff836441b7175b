/* The five requests with which brokers reach the coordinators of __share_group_state. */
#include "broker/handlers/share_calls.h"

#include "broker/coordinators/share/state_batch.h"
#include "broker/coordinators/share/state_wire.h"
#include "proto/api.h"

#define STATE_READS_MAX 64

struct state_exchange {
    struct state_batch batch;
    struct call *call;
    const void *message;
    size_t answered;
};

static void count_state_request(void *count, struct state_request request)
{
    share_progress_deinit(&request.progress);
    ++*(size_t *)count;
}

static void add_state_request(void *context, struct state_request request)
{
    struct state_batch *batch = context;
    batch->requests[batch->count++] = request;
}

static const struct state_request *next_state_answer(void *context)
{
    struct state_exchange *x = context;
    return &x->batch.requests[x->answered++];
}

static void answer_state_exchange(struct state_batch *batch, int64_t)
{
    struct state_exchange *x = CONTAINER_OF(batch, struct state_exchange, batch);
    struct call *call = x->call;
    const void *response = state_wire_respond(call->api_key, x->message, next_state_answer, x, &call->arena);
    for (size_t i = 0; i < batch->count; i++) share_progress_deinit(&batch->requests[i].progress);
    call_respond(call, response);
}

enum request_progress handle_share_state(struct call *call, const void *message)
{
    size_t count = 0;
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    state_wire_each(call->api_key, message, count_state_request, &count);
    /* A read answers with a whole state. Brokers ask for one at a time. */
    size_t count_max = call->api_key == API_READ_SHARE_GROUP_STATE ? STATE_READS_MAX : STATE_BATCH_MAX;
    if (count > count_max) return call_refuse_entries(call, count_max);
    struct state_exchange *x = arena_alloc(&call->arena, sizeof *x);
    *x = (struct state_exchange){.call = call, .message = message};
    x->batch = (struct state_batch){.requests = arena_calloc(&call->arena, count, sizeof *x->batch.requests),
                                    .timeout_ms = config_number(call->dispatch->config, CONFIG_SHARE_COORDINATOR_WRITE_TIMEOUT_MS),
                                    .is_relayed = true,
                                    .done = answer_state_exchange};
    state_wire_each(call->api_key, message, add_state_request, &x->batch);
    call_is_of_broker(call);
    if (count == 0) {
        answer_state_exchange(&x->batch, 0);
        return REQUEST_DONE;
    }
    state_batch_start(queues_states(call->dispatch->queues), &x->batch);
    return REQUEST_PARKED;
}
