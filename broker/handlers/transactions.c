/* The requests that change a transaction: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn. */
#include "broker/handlers/transactions.h"

#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/topic_creation.h"
#include "broker/handlers/topic_view.h"

#define ADD_OF_BROKERS_FROM 4 /* the version from which brokers send AddPartitionsToTxn, for several transactions at once */
#define END_V2_FROM         5

/* The requests to the coordinator that belong to one call; in its arena. */
struct txn_fan {
    struct call *call;
    const void *message;
    void (*answer)(const struct txn_fan *fan);
    size_t count, pending;
    struct txn_call items[];
};

static struct txn_fan *txn_fan_create(struct call *call, size_t count, void (*answer)(const struct txn_fan *fan))
{
    struct txn_fan *fan = arena_alloc(&call->arena, sizeof *fan + count * sizeof *fan->items);
    *fan = (struct txn_fan){.call = call, .answer = answer, .count = count, .pending = count + 1}; /* one for txn_fan_send() */
    return fan;
}

static void on_txn_item_done(struct txn_call *item)
{
    struct txn_fan *fan = item->user;
    if (--fan->pending == 0) fan->answer(fan);
}

static enum request_progress txn_fan_send(struct txn_fan *fan)
{
    uint64_t user = pool_user_of(slice_str(request_origin(fan->call->request).principal));
    for (size_t i = 0; i < fan->count; i++) {
        fan->items[i].done = on_txn_item_done;
        fan->items[i].user = fan;
        fan->items[i].request.user = user;
        txn_coordinator_send(fan->call->dispatch->transactions, &fan->items[i]);
    }
    if (--fan->pending > 0) return REQUEST_PARKED;
    fan->answer(fan);
    return REQUEST_DONE;
}

static enum request_progress ask_txn_coordinator(struct call *call, const struct txn_request *request,
                                                 void (*answer)(const struct txn_fan *fan))
{
    struct txn_fan *fan = txn_fan_create(call, 1, answer);
    fan->items[0].request = *request;
    return txn_fan_send(fan);
}

/* ---- InitProducerId, EndTxn ---- */

static void answer_txn_init(const struct txn_fan *fan)
{
    const struct txn_request *done = &fan->items[0].request;
    const struct init_producer_id_response response = {.error_code = done->error,
                                                       .producer_id = done->granted.id,
                                                       .producer_epoch = done->granted.epoch,
                                                       .ongoing_txn_producer_id = -1,
                                                       .ongoing_txn_producer_epoch = -1};
    call_respond(fan->call, &response);
}

enum request_progress init_transactional_producer(struct call *call, const struct init_producer_id_request *request)
{
    const struct txn_request asked = {.type = TXN_INIT,
                                      .transactional_id = request->transactional_id,
                                      .producer = {request->producer_id, request->producer_epoch},
                                      .timeout_ms = request->transaction_timeout_ms};
    return ask_txn_coordinator(call, &asked, answer_txn_init);
}

static void answer_end_txn(const struct txn_fan *fan)
{
    const struct txn_request *done = &fan->items[0].request;
    const struct end_txn_response response = {
        .error_code = done->error, .producer_id = done->granted.id, .producer_epoch = done->granted.epoch};
    call_respond(fan->call, &response);
}

enum request_progress handle_end_txn(struct call *call, const void *message)
{
    const struct end_txn_request *request = message;
    const struct txn_request asked = {.type = request->committed ? TXN_COMMIT : TXN_ABORT,
                                      .transactional_id = request->transactional_id,
                                      .producer = {request->producer_id, request->producer_epoch},
                                      .is_v2 = call->api_version >= END_V2_FROM};
    return ask_txn_coordinator(call, &asked, answer_end_txn);
}

/* ---- AddOffsetsToTxn ---- */

static void answer_add_offsets(const struct txn_fan *fan)
{
    enum kafka_error error = fan->items[0].request.error;
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        /* Nobody has asked for a group yet. With this error clients ask the same broker again soon. */
        topic_creation_start(fan->call->dispatch, SLICE_LITERAL(OFFSETS_TOPIC));
        error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    call_respond(fan->call, &(struct add_offsets_to_txn_response){.error_code = error});
}

enum request_progress handle_add_offsets_to_txn(struct call *call, const void *message)
{
    const struct add_offsets_to_txn_request *request = message;
    if (!access_allows(&call->access, ACL_READ, ACL_GROUP, request->group_id)) return call_deny(call, message, ACL_GROUP);
    struct txn_partition *offsets = arena_alloc(&call->arena, sizeof *offsets);
    offsets->topic = SLICE_LITERAL(OFFSETS_TOPIC);
    (void)group_coordinator_partition(call->dispatch->groups, request->group_id, &offsets->partition);
    const struct txn_request asked = {.type = TXN_ADD,
                                      .transactional_id = request->transactional_id,
                                      .producer = {request->producer_id, request->producer_epoch},
                                      .partitions = offsets,
                                      .partition_count = 1};
    return ask_txn_coordinator(call, &asked, answer_add_offsets);
}

/* ---- AddPartitionsToTxn ---- */

/* Gives a client's request the form of a broker's. */
static struct add_partitions_to_txn_request_transactions added_transaction(const struct txn_fan *fan, size_t item)
{
    const struct add_partitions_to_txn_request *request = fan->message;
    if (fan->call->api_version >= ADD_OF_BROKERS_FROM) return request->transactions[item];
    return (struct add_partitions_to_txn_request_transactions){.transactional_id = request->v3_and_below_transactional_id,
                                                               .producer_id = request->v3_and_below_producer_id,
                                                               .producer_epoch = request->v3_and_below_producer_epoch,
                                                               .topics = request->v3_and_below_topics,
                                                               .topics_count = request->v3_and_below_topics_count};
}

static struct add_partitions_to_txn_response_results_by_transaction added_result(const struct txn_fan *fan, size_t item)
{
    const struct add_partitions_to_txn_request_transactions asked = added_transaction(fan, item);
    struct arena *arena = &fan->call->arena;
    struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result *topics =
        arena_calloc(arena, (size_t)asked.topics_count, sizeof *topics);
    struct add_partitions_to_txn_response_results_by_partition *rows =
        arena_calloc(arena, fan->items[item].request.partition_count, sizeof *rows);
    size_t at = 0;
    for (int32_t t = 0; t < asked.topics_count; t++) {
        topics[t].name = asked.topics[t].name;
        topics[t].results_by_partition = rows + at;
        topics[t].results_by_partition_count = asked.topics[t].partitions_count;
        for (int32_t p = 0; p < asked.topics[t].partitions_count; p++, at++) {
            rows[at].partition_index = asked.topics[t].partitions[p];
            rows[at].partition_error_code = txn_call_error_at(&fan->items[item], at);
        }
    }
    return (struct add_partitions_to_txn_response_results_by_transaction){asked.transactional_id, topics, asked.topics_count};
}

static void answer_add_partitions(const struct txn_fan *fan)
{
    struct add_partitions_to_txn_response response = {0};
    struct add_partitions_to_txn_response_results_by_transaction *results = arena_calloc(&fan->call->arena, fan->count, sizeof *results);
    for (size_t i = 0; i < fan->count; i++) results[i] = added_result(fan, i);
    if (fan->call->api_version >= ADD_OF_BROKERS_FROM) {
        response.results_by_transaction = results;
        response.results_by_transaction_count = (int32_t)fan->count;
    } else {
        response.results_by_topic_v3_and_below = results->topic_results;
        response.results_by_topic_v3_and_below_count = results->topic_results_count;
    }
    call_respond(fan->call, &response);
}

/* Returns false if the partitions are more than `*room`, which it lowers. */
static bool prepare_added_item(struct txn_fan *fan, size_t item, size_t *room)
{
    const struct add_partitions_to_txn_request_transactions asked = added_transaction(fan, item);
    struct txn_request *to = &fan->items[item].request;
    size_t count = 0;
    for (int32_t t = 0; t < asked.topics_count; t++) count += (size_t)asked.topics[t].partitions_count;
    if (count > *room) return false;
    *room -= count;
    *to = (struct txn_request){.type = asked.verify_only ? TXN_VERIFY : TXN_ADD,
                               .transactional_id = asked.transactional_id,
                               .producer = {asked.producer_id, asked.producer_epoch},
                               .is_v2 = fan->call->api_version >= ADD_OF_BROKERS_FROM,
                               .is_of_broker = fan->call->api_version >= ADD_OF_BROKERS_FROM,
                               .partitions = arena_calloc(&fan->call->arena, count, sizeof *to->partitions)};
    for (int32_t t = 0; t < asked.topics_count; t++)
        for (int32_t p = 0; p < asked.topics[t].partitions_count; p++)
            to->partitions[to->partition_count++] =
                (struct txn_partition){.topic = asked.topics[t].name, .partition = asked.topics[t].partitions[p]};
    return true;
}

/* If the client may not write to one of the topics, none is added. */
static enum request_progress deny_added_topics(struct call *call, const struct add_partitions_to_txn_request *request)
{
    struct add_partitions_to_txn_response response;
    enum kafka_error denied = KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (!call_fill_refusal(call, request, denied, error_text(denied), &response)) return call_refuse_too_much(call);
    for (int32_t t = 0; t < response.results_by_topic_v3_and_below_count; t++) {
        const struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result *result = &response.results_by_topic_v3_and_below[t];
        if (is_internal_topic(result->name) || !access_would_allow(&call->access, ACL_WRITE, ACL_TOPIC, result->name)) continue;
        const struct image_topic *topic = image_topic_by_name(call_image(call), result->name);
        for (int32_t i = 0; i < result->results_by_partition_count; i++) {
            bool exists = topic && image_partition_get(call_image(call), topic->id, result->results_by_partition[i].partition_index);
            result->results_by_partition[i].partition_error_code =
                exists ? KAFKA_OPERATION_NOT_ATTEMPTED : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

enum request_progress handle_add_partitions_to_txn(struct call *call, const void *message)
{
    const struct add_partitions_to_txn_request *request = message;
    bool is_of_broker = call->api_version >= ADD_OF_BROKERS_FROM;
    size_t count = is_of_broker ? (size_t)request->transactions_count : 1, room = TOPIC_PARTITIONS_MAX;
    if (is_of_broker && !access_allows_cluster(&call->access, ACL_CLUSTER_ACTION)) return call_deny(call, message, ACL_CLUSTER);
    if (!is_of_broker && !call_may(call, request->v3_and_below_transactional_id)) return call_deny(call, message, ACL_TRANSACTIONAL_ID);
    for (int32_t t = 0; t < request->v3_and_below_topics_count; t++)
        if (!access_allows(&call->access, ACL_WRITE, ACL_TOPIC, request->v3_and_below_topics[t].name))
            return deny_added_topics(call, request);
    if (is_of_broker) call_is_of_broker(call);
    if (count > TXN_REQUESTS_MAX) return call_refuse_entries(call, TXN_REQUESTS_MAX);
    struct txn_fan *fan = txn_fan_create(call, count, answer_add_partitions);
    fan->message = message;
    for (size_t i = 0; i < count; i++)
        if (!prepare_added_item(fan, i, &room)) return call_refuse_entries(call, TOPIC_PARTITIONS_MAX);
    return txn_fan_send(fan);
}
