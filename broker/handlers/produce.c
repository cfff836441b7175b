/* Produce.
 *
 *   handle_produce ---- names to ids, what can be refused at once ----> replica_manager_produce
 *        | the frame is given back with the append                            |
 *        v                                                                     v  appended (acks 0, 1), or high watermark passed it (all)
 *      PARKED ................................................................ on_produced -> the answer
 *
 * The answer keeps the request's order of topics and partitions. With acks=0 there is no answer: the broker can report an error only by
 * closing the connection. */
#include "broker/handlers/faults.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/produce_txn.h"
#include "broker/handlers/shards.h"
#include "broker/handlers/topic_view.h"
#include "broker/replication/core/producer_gaps.h"
#include "common/assert.h"
#include "common/mutant.h"
#include "common/pool.h"
#include "proto/records/record_batch.h"

#define HINTS_FROM      10 /* KIP-951 */
#define TOPIC_IDS_FROM  13 /* KIP-516 */
#define ADMIN_CLIENT_ID "__admin_client"

struct produce_place {
    struct produce_response_partition_responses *answer;
};
/* The memory that each partition of a request takes until the answer. */
#define PARTITION_BYTES                                                                                                                    \
    (sizeof(struct produce_partition) + sizeof(struct produce_place) + sizeof(struct produce_response_partition_responses))

struct produce_call {
    struct replica_produce produce; /* the partitions that were not refused at once */
    struct call *call;
    int16_t acks;
    struct produce_response response;
    struct produce_place *places; /* of each partition of `produce` in the answer */
    struct endpoints endpoints;
};

/* ---- the answer ---------------------------------------------------------------------------------------------------- */

/* Names the records that are at fault, so that clients can report the reason for these, and for the others of the batch only that the batch
 * was refused (KIP-467). */
static void add_record_errors(struct produce_call *p, const struct produce_partition *from, struct produce_response_partition_responses *to)
{
    to->record_errors = arena_calloc(&p->call->arena, (size_t)from->fault_count, sizeof *to->record_errors);
    to->record_errors_count = from->fault_count;
    for (int32_t i = 0; i < from->fault_count; i++)
        to->record_errors[i] = (struct produce_response_record_errors){.batch_index = from->faults[i].index,
                                                                       .batch_index_error_message = slice_str(from->faults[i].message)};
}

/* The text must fit the error code that the client gets, which may be an older one (kafka_error_for()). */
static struct slice text_for(const struct produce_call *p, enum kafka_error error)
{
    return slice_str(kafka_error_message(kafka_error_for(API_PRODUCE, p->call->api_version, error)));
}

static void fill_answer(struct produce_call *p, const struct produce_partition *from, struct produce_response_partition_responses *to)
{
    to->error_code = from->error;
    to->base_offset = from->base_offset;
    to->log_append_time_ms = from->append_time_ms;
    to->log_start_offset = from->log_start_offset;
    if (from->error) to->error_message = from->error_message ? slice_str(from->error_message) : text_for(p, from->error);
    if (from->fault_count > 0) add_record_errors(p, from, to);
    if (p->call->api_version < HINTS_FROM || (from->error != KAFKA_NOT_LEADER_OR_FOLLOWER && from->error != KAFKA_FENCED_LEADER_EPOCH))
        return;
    to->current_leader = (struct produce_response_current_leader){.leader_id = from->leader_id, .leader_epoch = from->leader_epoch};
    endpoints_add(&p->endpoints, from->leader_id);
}

static void add_produce_endpoints(struct produce_call *p)
{
    struct call *call = p->call;
    p->response.node_endpoints = arena_calloc(&call->arena, p->endpoints.count, sizeof *p->response.node_endpoints);
    for (size_t i = 0; i < p->endpoints.count; i++) {
        const struct image_broker *broker = image_broker_get(call_image(call), p->endpoints.ids[i]);
        const struct image_listener *listener = call_endpoint(call, broker);
        if (!listener) continue;
        p->response.node_endpoints[p->response.node_endpoints_count++] =
            (struct produce_response_node_endpoints){.node_id = broker->id,
                                                     .host = slice_str(listener->host),
                                                     .port = listener->port,
                                                     .rack = *broker->rack ? slice_str(broker->rack) : SLICE_NULL};
    }
}

static const struct produce_response_partition_responses *first_error(const struct produce_response *response)
{
    for (int32_t t = 0; t < response->responses_count; t++)
        for (int32_t i = 0; i < response->responses[t].partition_responses_count; i++)
            if (response->responses[t].partition_responses[i].error_code) return &response->responses[t].partition_responses[i];
    return NULL;
}

static void answer_produce(struct produce_call *p)
{
    const struct produce_response_partition_responses *failed = first_error(&p->response);
    if (p->acks != 0) {
        add_produce_endpoints(p);
        call_respond(p->call, &p->response);
    } else if (failed && p->call->fault && failed->error_code == p->call->fault->error) {
        request_end_connection(p->call->request); /* without a warning, because a test has asked for it */
        call_end(p->call);
    } else if (failed) {
        call_close(p->call, "a produce with acks=0 failed with %s", kafka_error_name(failed->error_code));
    } else {
        call_finish(p->call);
    }
}

/* Until now the frame counts against queued.max.request.bytes. Otherwise a slow turn, or a queue of compressed batches, would hold a frame
 * of every producer. */
static void on_batches_dequeued(struct replica_produce *produce)
{
    struct call *call = CONTAINER_OF(produce, struct produce_call, produce)->call;
    if (produce->has_transactional_id) request_unblock(call->request);
    call_release_frame(call);
}

static enum kafka_error injected_produce_error(const struct call *call, const struct produce_partition *part)
{
    const struct image_topic *topic = image_topic_by_id(call_image(call), part->topic_id);
    return topic ? fault_rule_error_of(call->fault, slice_make(topic->name, topic->name_size)) : KAFKA_NONE;
}

/* As in Kafka, the answer keeps the offset of a batch that fails after its append. */
static void inject_errors_after_append(struct produce_call *p)
{
    for (struct produce_partition *part = p->produce.partitions; part < p->produce.partitions + p->produce.partition_count; part++)
        if (!part->error) part->error = injected_produce_error(p->call, part);
}

static void on_produced(struct replica_produce *produce, int64_t)
{
    struct produce_call *p = CONTAINER_OF(produce, struct produce_call, produce);
    if (p->call->watch) fault_watch_review(p->call, NULL);
    if (p->call->fault && p->call->fault->effect == EFFECT_ERROR_AFTER) inject_errors_after_append(p);
    for (size_t i = 0; i < produce->partition_count; i++) fill_answer(p, &produce->partitions[i], p->places[i].answer);
    answer_produce(p);
}

/* ---- the request --------------------------------------------------------------------------------------------------- */

struct produce_refusal {
    enum kafka_error error;
    const char *message;
};

/* Errors that apply to every partition of the request. */
static struct produce_refusal check_produce_request(const struct call *call, const struct produce_request *request)
{
    if (!slice_is_null(request->transactional_id) &&
        !access_allows(&call->access, ACL_WRITE, ACL_TRANSACTIONAL_ID, request->transactional_id))
        return (struct produce_refusal){KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, NULL};
    if (request->acks < -1 || request->acks > 1) return (struct produce_refusal){KAFKA_INVALID_REQUIRED_ACKS, NULL};
    return (struct produce_refusal){KAFKA_NONE, NULL};
}

static const struct image_topic *find_produce_topic(const struct call *call, const struct produce_request_topic_data *topic)
{
    return call->api_version >= TOPIC_IDS_FROM ? image_topic_by_id(call_image(call), topic->topic_id)
                                               : image_topic_by_name(call_image(call), topic->name);
}

/* Clients may not write to the coordinators' topics. As in Kafka, the client id of its admin client is exempt. */
static bool may_write(const struct call *call, const struct image_topic *topic)
{
    return !is_internal_topic(slice_make(topic->name, topic->name_size)) || slice_equal_str(call->request->client_id, ADMIN_CLIENT_ID);
}

/* `topic` may be NULL. Then a name is checked all the same, so that the answer does not tell whether the topic exists. */
static struct produce_refusal check_produce_right(const struct produce_call *p, const struct image_topic *topic, struct slice name)
{
    const struct call *call = p->call;
    if (!topic && call->api_version >= TOPIC_IDS_FROM)
        return (struct produce_refusal){access_is_unlimited(&call->access) ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_ID, NULL};
    if (topic) name = slice_make(topic->name, topic->name_size);
    if (!call_may(call, name) && !MUTANT("produce_needs_no_right")) return (struct produce_refusal){KAFKA_TOPIC_AUTHORIZATION_FAILED, NULL};
    if (p->produce.is_restore && !access_would_allow(&call->access, ACL_ALTER, ACL_TOPIC, name))
        return (struct produce_refusal){KAFKA_TOPIC_AUTHORIZATION_FAILED, "A restore needs permission to alter the topic."};
    return (struct produce_refusal){KAFKA_NONE, NULL};
}

static void refuse_produce_call(struct produce_response_partition_responses *to, struct produce_refusal refusal)
{
    to->error_code = refusal.error;
    to->error_message = refusal.message ? slice_str(refusal.message) : error_text(refusal.error);
}

static void take_partition(struct produce_call *p, struct uuid topic_id, const struct produce_request_partition_data *from,
                           struct produce_response_partition_responses *to)
{
    if (from->records.n == 0) {
        refuse_produce_call(
            to, (struct produce_refusal){KAFKA_INVALID_RECORD, "A partition of a Produce request must hold exactly one record batch."});
        return;
    }
    size_t at = p->produce.partition_count++;
    p->produce.partitions[at] = (struct produce_partition){.topic_id = topic_id,
                                                           .partition = from->index,
                                                           .records = from->records,
                                                           .base_offset = -1,
                                                           .append_time_ms = -1,
                                                           .log_start_offset = -1,
                                                           .leader_id = -1,
                                                           .leader_epoch = -1};
    p->places[at].answer = to;
    if (p->call->fault && p->call->fault->effect == EFFECT_ENTRY_ERROR)
        p->produce.partitions[at].refusal = injected_produce_error(p->call, &p->produce.partitions[at]);
}

static void take_topic(struct produce_call *p, const struct produce_request_topic_data *from, struct produce_refusal refusal,
                       struct produce_response_responses *to)
{
    struct call *call = p->call;
    const struct image_topic *topic = find_produce_topic(call, from);
    enum kafka_error unknown = call->api_version >= TOPIC_IDS_FROM ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    /* Batches for an unknown topic go to the partitions, too, which remember that they were refused. */
    struct uuid topic_id = topic ? topic->id : call->api_version >= TOPIC_IDS_FROM ? from->topic_id : producer_gaps_id_of_name(from->name);
    struct produce_refusal denial =
        refusal.error == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ? refusal : check_produce_right(p, topic, from->name);
    if (denial.error) refusal = denial;
    if (topic && !refusal.error && !may_write(call, topic))
        refusal = (struct produce_refusal){KAFKA_INVALID_TOPIC_EXCEPTION, "Only the brokers write to internal topics."};
    *to = (struct produce_response_responses){.topic_id = from->topic_id, .partition_responses_count = from->partition_data_count};
    /* Copy the name, because the frame is released before the answer. */
    to->name = call->api_version >= TOPIC_IDS_FROM ? SLICE_LITERAL("") : arena_copy(&call->arena, from->name);
    to->partition_responses = arena_calloc(&call->arena, (size_t)from->partition_data_count, sizeof *to->partition_responses);
    for (int32_t i = 0; i < from->partition_data_count; i++) {
        struct produce_response_partition_responses *partition = &to->partition_responses[i];
        *partition = (struct produce_response_partition_responses){.index = from->partition_data[i].index,
                                                                   .base_offset = -1,
                                                                   .log_append_time_ms = -1,
                                                                   .log_start_offset = -1,
                                                                   .current_leader = {.leader_id = -1, .leader_epoch = -1}};
        if (refusal.error)
            refuse_produce_call(partition, refusal);
        else if (!topic && from->partition_data[i].records.n == 0)
            refuse_produce_call(partition, (struct produce_refusal){unknown, NULL});
        else
            take_partition(p, topic_id, &from->partition_data[i], partition);
    }
}

static void on_produce_txn_abandoned(struct request *request)
{
    struct call *call = request->user;
    if (produce_txn_cancel(call->state)) call_finish(call);
}

static enum request_progress pass_batches_on(struct produce_call *p, struct slice transactional_id)
{
    struct call *call = p->call;
    bool is_in_txn = p->produce.has_transactional_id = !slice_is_null(transactional_id);
    if (call->dispatch->shard_count > 1 && shard_produce(call, transactional_id, &p->produce))
        return is_in_txn ? REQUEST_BLOCKED : REQUEST_PARKED;
    if (!is_in_txn) {
        replica_manager_produce(call->dispatch->replicas, &p->produce);
        return REQUEST_PARKED;
    }
    call->state = arena_alloc(&call->arena, sizeof(struct produce_txn));
    call->request->user = call;
    call->request->on_abandoned = on_produce_txn_abandoned;
    return produce_in_txn(call->state, call->dispatch, transactional_id, &p->produce) ? REQUEST_BLOCKED : REQUEST_PARKED;
}

enum request_progress handle_produce(struct call *call, const void *message)
{
    const struct produce_request *request = message;
    struct produce_call *p = arena_alloc(&call->arena, sizeof *p);
    size_t partition_count = 0;
    for (int32_t i = 0; i < request->topic_data_count; i++) partition_count += (size_t)request->topic_data[i].partition_data_count;
    size_t copies = call->api_version < TOPIC_IDS_FROM ? call->dispatch->shard_count : 1; /* at most; see shard_produce.c */
    if (!call_has_room(call, partition_count, copies * PARTITION_BYTES)) return call_refuse_too_much(call);
    p->call = call;
    p->acks = request->acks;
    p->places = arena_calloc(&call->arena, partition_count, sizeof *p->places);
    p->produce = (struct replica_produce){.buf = call->request->frame,
                                          .acks = request->acks,
                                          .api_version = call->api_version,
                                          .is_restore = request->is_restore,
                                          .condition = {request->is_conditional, request->expected_offset},
                                          .timeout_ms = request->timeout_ms,
                                          .partitions = arena_calloc(&call->arena, partition_count, sizeof *p->produce.partitions),
                                          .arena = &call->arena,
                                          .on_dequeued = on_batches_dequeued,
                                          .done = on_produced};
    struct request_origin origin = request_origin(call->request);
    p->produce.user_id = pool_user_of(slice_str(origin.principal));
    p->produce.sender = origin.sender;
    if (request_user_has_abandoned_too_much(call->request)) {
        p->produce.postponement = "Too many requests of this user still wait after their connections have closed. Send the batch again.";
        budget_reached(env_budgets(call->dispatch->env), BUDGET_ABANDONED_BYTES,
                       "%.200s has closed connections whose Produce requests still wait, and must send further ones again",
                       origin.principal);
    }
    p->response.throttle_time_ms = call_charge(call, QUOTA_PRODUCE, call->request->client_id, (int64_t)call->request->frame->size);
    p->response.responses_count = request->topic_data_count;
    p->response.responses = arena_calloc(&call->arena, (size_t)request->topic_data_count, sizeof *p->response.responses);
    struct produce_refusal refusal = check_produce_request(call, request);
    for (int32_t i = 0; i < request->topic_data_count; i++) take_topic(p, &request->topic_data[i], refusal, &p->response.responses[i]);
    if (p->produce.partition_count == 0) {
        answer_produce(p);
        return REQUEST_DONE;
    }
    struct record_batch first;
    call->request->is_unsafe_to_repeat = record_batch_parse(p->produce.partitions->records, &first) == ERR_OK && first.producer_id < 0;
    return pass_batches_on(p, request->transactional_id);
}
