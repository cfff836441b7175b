/* See txn_verify.h. */
#include "broker/coordinators/transactions/txn_verify.h"

#include "broker/coordinators/transactions/txn_internal.h"
#include "common/mem.h"

#define VERIFY_VERSION    5
#define VERIFY_TIMEOUT_MS (TXN_WAIT_MS + 2000)

/* Has its own copy of the request, and runs to its end even if the caller cancels. */
struct txn_question {
    struct coordinator_call route;
    struct txn_coordinator *coordinator;
    struct txn_verify *verify; /* NULL: cancelled */
    struct txn_call here;
    struct arena arena;
};

static struct txn_question *txn_question_of(struct coordinator_call *route) { return CONTAINER_OF(route, struct txn_question, route); }

/* ---- answers ---- */

/* A partition that the coordinator does not know yet is a reason to try again, like a coordinator that has moved. */
static enum kafka_error verification_result(enum kafka_error error)
{
    if (error == KAFKA_PRODUCER_FENCED) return KAFKA_INVALID_PRODUCER_EPOCH;
    bool is_passed_on = error == KAFKA_NONE || error == KAFKA_TRANSACTION_ABORTABLE || error == KAFKA_INVALID_PRODUCER_ID_MAPPING ||
                        error == KAFKA_CONCURRENT_TRANSACTIONS || error == KAFKA_INVALID_REQUEST;
    return is_passed_on ? error : KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static void deliver_txn_answer(struct coordinator_call *route, int64_t now_us)
{
    struct txn_question *question = txn_question_of(route);
    struct txn_verify *verify = question->verify;
    struct txn_coordinator *c = question->coordinator;
    arena_deinit(&question->arena);
    mem_free(question);
    if (!verify) return;
    for (size_t i = 0; i < verify->partition_count; i++) {
        enum kafka_error *error = &verify->partitions[i].error;
        *error = verification_result(c->shell.is_stopped ? KAFKA_NOT_COORDINATOR : *error);
        c->verifier.failure_count += *error != KAFKA_NONE;
    }
    verify->question = NULL;
    verify->done(verify, now_us);
}

static void on_txn_answers_due(struct env_timer *timer, int64_t now_us)
{
    struct txn_verifier *verifier = CONTAINER_OF(timer, struct txn_verifier, deliver);
    while (coordinator_caller_deliver(&verifier->calls, now_us)) continue;
}

static void deliver_in_next_turn(struct coordinator_call *route)
{
    struct txn_coordinator *c = txn_question_of(route)->coordinator;
    coordinator_call_finish(route);
    env_timer_set(c->shell.env, &c->verifier.deliver, TXN_NEXT_TURN);
}

static void on_verified_here(struct txn_call *call)
{
    struct txn_question *question = CONTAINER_OF(call, struct txn_question, here);
    for (size_t i = 0; question->verify && i < call->request.partition_count; i++)
        question->verify->partitions[i].error = txn_call_error_at(call, i);
    deliver_in_next_turn(&question->route);
}

/* The answer has the order of the request, with a topic for each partition. */
static void read_verification(struct txn_question *question, const struct add_partitions_to_txn_response_results_by_transaction *result)
{
    const struct txn_request *asked = &question->here.request;
    if ((size_t)result->topic_results_count != asked->partition_count) return;
    for (size_t i = 0; i < asked->partition_count; i++) {
        const struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result *topic = &result->topic_results[i];
        if (topic->results_by_partition_count == 1 && topic->results_by_partition->partition_index == asked->partitions[i].partition &&
            slice_equal(topic->name, asked->partitions[i].topic))
            question->verify->partitions[i].error = (enum kafka_error)topic->results_by_partition->partition_error_code;
    }
}

static void on_verified_elsewhere(struct peer_call *call, const void *message, int64_t now_us)
{
    struct txn_question *question = CONTAINER_OF(call, struct txn_question, route.remote);
    const struct add_partitions_to_txn_response *response = message;
    if (question->verify && response && !response->error_code && response->results_by_transaction_count == 1)
        read_verification(question, response->results_by_transaction);
    coordinator_call_cancel(&question->route);
    deliver_txn_answer(&question->route, now_us);
}

/* ---- questions ---- */

static bool verify_elsewhere(struct txn_question *question)
{
    struct coordinator_call *route = &question->route;
    const struct txn_request *asked = &question->here.request;
    struct add_partitions_to_txn_request_transactions transaction = {.transactional_id = asked->transactional_id,
                                                                     .producer_id = asked->producer.id,
                                                                     .producer_epoch = asked->producer.epoch,
                                                                     .verify_only = asked->type == TXN_VERIFY,
                                                                     .topics_count = (int32_t)asked->partition_count};
    const struct add_partitions_to_txn_request request = {
        .transactions = &transaction, .transactions_count = 1, .v3_and_below_transactional_id = SLICE_LITERAL("")};
    transaction.topics = arena_calloc(&question->arena, asked->partition_count, sizeof *transaction.topics);
    for (size_t i = 0; i < asked->partition_count; i++)
        transaction.topics[i] = (struct add_partitions_to_txn_request_add_partitions_to_txn_topic){asked->partitions[i].topic,
                                                                                                   &asked->partitions[i].partition, 1};
    route->remote = (struct peer_call){.api_key = API_ADD_PARTITIONS_TO_TXN,
                                       .api_version = VERIFY_VERSION,
                                       .timeout_ms = VERIFY_TIMEOUT_MS,
                                       .done = on_verified_elsewhere};
    return peer_send(route->caller->peers, &route->remote, route->broker_id, &request);
}

static struct txn_request copy_verification(const struct txn_verify *verify, struct arena *arena)
{
    struct txn_request request = {.type = verify->is_adding ? TXN_ADD : TXN_VERIFY,
                                  .transactional_id = arena_copy(arena, verify->transactional_id),
                                  .producer = {verify->producer_id, verify->producer_epoch},
                                  .is_v2 = verify->is_adding,
                                  .partitions = arena_calloc(arena, verify->partition_count, sizeof *request.partitions),
                                  .partition_count = verify->partition_count};
    for (size_t i = 0; i < verify->partition_count; i++)
        request.partitions[i] =
            (struct txn_partition){.topic = arena_copy(arena, verify->partitions[i].topic), .partition = verify->partitions[i].partition};
    return request;
}

void txn_verify_start(struct txn_coordinator *c, struct txn_verify *verify)
{
    struct txn_question *question = mem_alloc(sizeof *question);
    ASSERT(verify->done && !verify->question);
    verify->question = question;
    for (size_t i = 0; i < verify->partition_count; i++) verify->partitions[i].error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    *question = (struct txn_question){.coordinator = c, .verify = verify};
    arena_init(&question->arena, SIZE_MAX);
    question->here = (struct txn_call){.request = copy_verification(verify, &question->arena), .done = on_verified_here};
    bool is_refused_here = verify->transactional_id.n == 0 || c->shell.is_stopped;
    coordinator_call_start(&c->verifier.calls, &question->route);
    bool is_here = coordinator_call_route(&question->route, java_string_hash(verify->transactional_id));
    question->route.is_pinned = is_refused_here || is_here;
    if (question->route.is_pinned)
        txn_coordinator_send(c, &question->here);
    else if (!verify_elsewhere(question))
        deliver_in_next_turn(&question->route);
}

void txn_verify_cancel(struct txn_verify *verify)
{
    if (verify->question) verify->question->verify = NULL;
    verify->question = NULL;
}

/* ---- life ---- */

void txn_verifier_init(struct txn_coordinator *c)
{
    /* A verification whose coordinator has moved fails, and the producer retries. */
    c->verifier.calls = (struct coordinator_caller){.shell = &c->shell, .on_moved = deliver_in_next_turn, .done = deliver_txn_answer};
    coordinator_caller_init(&c->verifier.calls, "txn-verify");
    env_timer_init(&c->verifier.deliver, on_txn_answers_due);
}

void txn_verifier_deinit(struct txn_coordinator *c)
{
    env_timer_clear(c->shell.env, &c->verifier.deliver);
    coordinator_caller_deinit(&c->verifier.calls);
}
