/* InitProducerId for idempotent producers: always returns a new id from this node's block of ids, with epoch 0. */
#include "broker/handlers/transactions.h"

struct init_producer_id_call {
    struct producer_id_request request;
    struct call *call;
    bool *is_answered; /* points into the handler while that runs; NULL afterwards */
};

static void answer_producer_id(struct call *call, enum kafka_error error, int64_t producer_id)
{
    struct init_producer_id_response response = {.error_code = error,
                                                 .producer_id = error ? -1 : producer_id,
                                                 .producer_epoch = error ? -1 : 0,
                                                 .ongoing_txn_producer_id = -1,
                                                 .ongoing_txn_producer_epoch = -1};
    call_respond(call, &response);
}

static void on_producer_id(struct producer_id_request *request, enum kafka_error error, int64_t producer_id, int64_t)
{
    struct init_producer_id_call *i = CONTAINER_OF(request, struct init_producer_id_call, request);
    if (i->is_answered) *i->is_answered = true;
    answer_producer_id(i->call, error, producer_id);
}

static void on_producer_id_abandoned(struct request *request)
{
    struct call *call = request->user;
    struct init_producer_id_call *i = call->state;
    controller_channel_cancel_producer_id(&i->request);
    call_finish(call);
}

enum request_progress handle_init_producer_id(struct call *call, const void *message)
{
    const struct init_producer_id_request *request = message;
    if (!slice_is_null(request->transactional_id) && !call_may(call, request->transactional_id))
        return call_deny(call, message, ACL_TRANSACTIONAL_ID);
    if (slice_is_null(request->transactional_id) && !access_would_allow_some_topic(&call->access, ACL_WRITE) &&
        !access_allows_cluster(&call->access, ACL_IDEMPOTENT_WRITE))
        return call_deny(call, message, ACL_CLUSTER);
    /* The client must give both its old id and its epoch, or neither (-1). */
    bool is_known = request->producer_id >= 0 && request->producer_epoch >= 0;
    bool is_half_known = !is_known && (request->producer_id != -1 || request->producer_epoch != -1);
    if (is_half_known || (!slice_is_null(request->transactional_id) && request->transactional_id.n == 0)) {
        answer_producer_id(call, KAFKA_INVALID_REQUEST, -1);
        return REQUEST_DONE;
    }
    if (request->enable2_pc || request->keep_prepared_txn) { /* Kafka's answers while two-phase commit is off */
        answer_producer_id(call, request->enable2_pc ? KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED : KAFKA_UNSUPPORTED_VERSION, -1);
        return REQUEST_DONE;
    }
    if (!slice_is_null(request->transactional_id)) return init_transactional_producer(call, request);
    struct init_producer_id_call *i = arena_alloc(&call->arena, sizeof *i);
    bool is_answered = false; /* mostly true after the next call: the node holds a block of ids */
    i->call = call;
    i->is_answered = &is_answered;
    i->request.done = on_producer_id;
    call->state = i;
    call->request->user = call;
    call->request->on_abandoned = on_producer_id_abandoned;
    controller_channel_next_producer_id(call->dispatch->controller, &i->request);
    if (is_answered) return REQUEST_DONE;
    i->is_answered = NULL;
    return REQUEST_PARKED;
}
