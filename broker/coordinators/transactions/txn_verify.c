/* See txn_verify.h. */
#include "broker/coordinators/transactions/txn_verify.h"

#include "broker/cluster/peers.h"
#include "broker/coordinators/transactions/txn_internal.h"
#include "common/mem.h"

#define VERIFY_VERSION    5
#define VERIFY_TIMEOUT_MS (TXN_WAIT_MS + 2000)

/* Has its own copy of the request, and runs to its end even if the caller cancels. */
struct txn_question {
    struct list_node node; /* in no list while the coordinator here has it */
    struct txn_coordinator *coordinator;
    struct txn_verify *verify; /* NULL: cancelled */
    int32_t broker_id;
    struct txn_call here;
    struct peer_call elsewhere;
    struct arena arena;
};

static struct txn_question *txn_question_of(struct list_node *node) { return CONTAINER_OF(node, struct txn_question, node); }

/* ---- answers ---- */

/* A partition that the coordinator does not know yet is a reason to try again, like a coordinator that has moved. */
static enum kafka_error verification_result(enum kafka_error error)
{
    if (error == KAFKA_PRODUCER_FENCED) return KAFKA_INVALID_PRODUCER_EPOCH;
    bool is_passed_on = error == KAFKA_NONE || error == KAFKA_TRANSACTION_ABORTABLE || error == KAFKA_INVALID_PRODUCER_ID_MAPPING ||
                        error == KAFKA_CONCURRENT_TRANSACTIONS || error == KAFKA_INVALID_REQUEST;
    return is_passed_on ? error : KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static void deliver_txn_answer(struct txn_question *question, int64_t now_us)
{
    struct txn_verify *verify = question->verify;
    struct txn_coordinator *c = question->coordinator;
    list_remove(&question->node);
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
    for (struct list_node *node; (node = list_first(&verifier->answered));) deliver_txn_answer(txn_question_of(node), now_us);
}

static void deliver_in_next_turn(struct txn_question *question)
{
    struct txn_coordinator *c = question->coordinator;
    if (list_is_linked(&question->node)) list_remove(&question->node);
    list_push_back(&c->verifier.answered, &question->node);
    env_timer_set(c->shell.env, &c->verifier.deliver, TXN_NEXT_TURN);
}

static void on_verified_here(struct txn_call *call)
{
    struct txn_question *question = CONTAINER_OF(call, struct txn_question, here);
    for (size_t i = 0; question->verify && i < call->request.partition_count; i++)
        question->verify->partitions[i].error = txn_call_error_at(call, i);
    deliver_in_next_turn(question);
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
    struct txn_question *question = CONTAINER_OF(call, struct txn_question, elsewhere);
    const struct add_partitions_to_txn_response *response = message;
    if (question->verify && response && !response->error_code && response->results_by_transaction_count == 1)
        read_verification(question, response->results_by_transaction);
    deliver_txn_answer(question, now_us);
}

/* ---- questions ---- */

static void verify_elsewhere(struct txn_question *question)
{
    struct txn_verifier *verifier = &question->coordinator->verifier;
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
    question->elsewhere = (struct peer_call){.api_key = API_ADD_PARTITIONS_TO_TXN,
                                             .api_version = VERIFY_VERSION,
                                             .timeout_ms = VERIFY_TIMEOUT_MS,
                                             .done = on_verified_elsewhere};
    list_push_back(&verifier->remote, &question->node);
    if (!peer_send(verifier->peers, &question->elsewhere, question->broker_id, &request)) deliver_in_next_turn(question);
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
    *question = (struct txn_question){.coordinator = c, .verify = verify, .broker_id = txn_coordinator_leader(c, verify->transactional_id)};
    arena_init(&question->arena, SIZE_MAX);
    question->here = (struct txn_call){.request = copy_verification(verify, &question->arena), .done = on_verified_here};
    bool is_refused_here = verify->transactional_id.n == 0 || c->shell.is_stopped;
    const struct image_topic *topic = image_topic_by_name(c->shell.image, SLICE_LITERAL(TRANSACTIONS_TOPIC));
    bool is_here =
        question->broker_id == c->shell.node_id && shell_leads(&c->shell, topic, partition_of_key(topic, verify->transactional_id));
    if (is_refused_here || is_here)
        txn_coordinator_send(c, &question->here);
    else
        verify_elsewhere(question);
}

void txn_verify_cancel(struct txn_verify *verify)
{
    if (verify->question) verify->question->verify = NULL;
    verify->question = NULL;
}

/* ---- life ---- */

void txn_verifier_init(struct txn_coordinator *c)
{
    c->verifier.peers = peers_create(replica_manager_network(c->shell.replicas), (struct peer_options){.purpose = "txn-verify"});
    list_init(&c->verifier.remote);
    list_init(&c->verifier.answered);
    env_timer_init(&c->verifier.deliver, on_txn_answers_due);
}

void txn_verifier_reroute(struct txn_coordinator *c)
{
    LIST_FOR_EACH (&c->verifier.remote, node) {
        struct txn_question *question = txn_question_of(node);
        if (!c->shell.is_stopped && txn_coordinator_leader(c, question->here.request.transactional_id) == question->broker_id) continue;
        peer_cancel(&question->elsewhere);
        deliver_in_next_turn(question);
    }
}

void txn_verifier_stop(struct txn_coordinator *c, int64_t now_us)
{
    txn_verifier_reroute(c);
    on_txn_answers_due(&c->verifier.deliver, now_us);
}

void txn_verifier_deinit(struct txn_coordinator *c)
{
    ASSERT(list_is_empty(&c->verifier.remote) && list_is_empty(&c->verifier.answered));
    env_timer_clear(c->shell.env, &c->verifier.deliver);
    peers_destroy(c->verifier.peers);
}
