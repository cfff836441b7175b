/* Operations: what changes the metadata, from the request to the answer.
 *
 *   submit --> WAITING --locks--> decide --> PROPOSED --last batch replayed--> COMMITTED --brokers have applied it--> answered
 *                 |                  |           |                                 (kinds that wait for brokers; 1 s at most)
 *                 |                  +-- no records: answered; those kinds are first UNCONFIRMED, until a majority answers a heartbeat
 *                 +------------------------------+-- office lost: NOT_CONTROLLER
 *
 * An operation of several steps goes from PROPOSED back to decide. Operations that wait start in the order in which they came, so that none
 * starves. */
#include "common/assert.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/node/controller_internal.h"
#include "proto/pb.h"

#define APPLIED_WAIT_US  1000000 /* a broker that is about to die must not hold an answer for a whole session */
#define PROPOSED_BYTES   (1 << 20) /* batches of an operation share a round trip and a flush up to about this size */
#define CONFIRM_CHECK_US 3000      /* the early heartbeats have usually been answered by then */
#define PROPOSE_RETRY_US 10000   /* the reasons why Raft does not take an entry are over soon */

static void propose_operation(struct operation *operation);
static void pump_operation(struct controller_node *node);

/* ---- life ------------------------------------------------------------------------------------------------------------ */

struct operation *operation_create(struct controller_node *node, const struct operation_kind *kind, struct request *request,
                                   size_t memory_max)
{
    struct operation *operation = mem_alloc(sizeof *operation);
    operation->controller = node;
    operation->kind = kind;
    operation->request = request;
    operation->broker_id = NO_BROKER;
    operation->sender_id = node->config.raft.node_id;
    operation->locks_index = -1;
    if (request) operation->connection = controller_connection_id(node, request);
    arena_init(&operation->arena, memory_max);
    records_init(&operation->records);
    return operation;
}

static void destroy_operation(struct operation *operation)
{
    if (list_is_linked(&operation->node)) list_remove(&operation->node);
    for (uint32_t i = operation->batch_next; i < operation->batch_count; i++) buf_unref(operation->batches[i]);
    mem_free(operation->batches);
    records_deinit(&operation->records);
    arena_deinit(&operation->arena);
    buf_unref(operation->answer);
    mem_free(operation);
}

void operation_answer(struct operation *operation)
{
    if (operation->request && operation->answer) {
        request_respond_buf(operation->request, operation->answer);
        operation->answer = NULL;
    } else if (operation->request) {
        request_close(operation->request, "the response to %s would be too large", operation->kind->name);
    }
    destroy_operation(operation);
}

static void refuse_operation(struct operation *operation, enum kafka_error error, const char *message)
{
    if (operation->request) controller_refuse(operation->controller, operation->request, error, message);
    destroy_operation(operation);
}

void operation_forget(struct operation *operation) { destroy_operation(operation); }

void operation_decide_now(struct operation *operation)
{
    operation->kind->decide(operation);
    ASSERT(records_is_empty(&operation->records));
    operation_answer(operation);
}

static void unlock_operation(struct operation *operation)
{
    locks_release(&operation->controller->locks, &operation->locks);
    operation->locks.count = 0;
}

static void move_to(struct operation *operation, struct list *list, enum operation_state state)
{
    if (list_is_linked(&operation->node)) list_remove(&operation->node);
    list_push_back(list, &operation->node);
    operation->state = state;
}

struct control operation_control(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    return (struct control){.image = &node->image,
                            .settings = &node->config.settings,
                            .prng = &node->prng,
                            .arena = &operation->arena,
                            .records = &operation->records,
                            .refusals = news_refusals(node),
                            .budgets = env_budgets(node->env),
                            .access = operation->access,
                            .wall_ms = env_wall_ms(node->env),
                            .uncounted_ms = deletions_uncounted_ms(node),
                            .full = &node->full,
                            .offline = &node->offline,
                            .logs = &node->log_reports,
                            .reach = &node->reach};
}

/* ---- deciding and proposing ------------------------------------------------------------------------------------------ */

/* A topic id in the request becomes the name that the topic has in the current image. */
static void build_locks(struct operation *operation)
{
    arena_rewind(&operation->arena, operation->before_locks);
    operation->locks = (struct lock_set){0};
    operation->locks_index = operation->controller->image.index;
    operation->kind->locks(operation);
}

static bool try_lock(struct operation *operation)
{
    if (operation->locks_index != operation->controller->image.index) build_locks(operation);
    return locks_try(&operation->controller->locks, &operation->locks);
}

static bool is_too_large(const struct operation *operation)
{
    for (uint32_t i = 0; i < operation->batch_count; i++)
        if (operation->batches[i]->size > RAFT_ENTRY_BYTES_MAX) return true;
    return false;
}

/* A controller that has been replaced may not know it yet. It would answer that there is no ACL to delete, although its successor has
 * created one. With records, the commit proves that the image was current. Without, a majority must still follow (Raft's read index). */
static void answer_when_confirmed(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    operation->decided_us = env_now_us(node->env);
    raft_node_confirm(node->raft);
    if (raft_node_confirmed_us(node->raft) >= operation->decided_us || MUTANT("replaced_controller_answers")) {
        operation_answer(operation);
        return;
    }
    if (list_is_empty(&node->unconfirmed)) env_timer_set(node->env, &node->confirm_timer, operation->decided_us + CONFIRM_CHECK_US);
    move_to(operation, &node->unconfirmed, OPERATION_UNCONFIRMED);
}

void operations_on_confirm_time(struct env_timer *timer, int64_t now_us)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, confirm_timer);
    for (struct list_node *first; (first = list_first(&node->unconfirmed));) {
        struct operation *operation = CONTAINER_OF(first, struct operation, node);
        if (raft_node_confirmed_us(node->raft) < operation->decided_us) {
            env_timer_set(node->env, timer, now_us + CONFIRM_CHECK_US);
            return;
        }
        list_remove(first); /* an answer may end a connection, and that leads back to the operations */
        operation_answer(operation);
    }
}

static void decide(struct operation *operation)
{
    operation->records.announce |= operation->kind->waits_for_brokers;
    operation->kind->decide(operation);
    mem_free(operation->batches);
    operation->batch_next = 0;
    operation->batches = records_take(&operation->records, &operation->batch_count);
    if (operation->batch_count && !is_too_large(operation)) {
        own_change_on_decided(operation);
        move_to(operation, &operation->controller->proposed, OPERATION_PROPOSED);
        propose_operation(operation);
        return;
    }
    unlock_operation(operation);
    if (operation->batch_count)
        refuse_operation(operation, KAFKA_POLICY_VIOLATION, "The request would change too much metadata at once.");
    else if (operation->kind->waits_for_brokers)
        answer_when_confirmed(operation);
    else
        operation_answer(operation);
}

static void propose_operation(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    ASSERT(operation->batch_next < operation->batch_count);
    operation->index = 0;
    for (size_t bytes = 0; bytes < PROPOSED_BYTES && operation->batch_next < operation->batch_count; operation->batch_next++) {
        struct buf *batch = operation->batches[operation->batch_next];
        if (raft_node_propose(node->raft, batch, &operation->index, &operation->term) != ERR_OK) break;
        bytes += batch->size;
        buf_unref(batch);
    }
    if (operation->index > 0) return;
    /* Raft has too many uncommitted entries, or is handing the leadership over, which may fail. If it is lost, all is dropped. */
    env_timer_set(node->env, &node->retry_timer, env_now_us(node->env) + PROPOSE_RETRY_US);
}

/* Followers learn of a commit at the end of the turn, and must not wait for a long decision. */
static void decide_in_next_turn(struct operation *operation, int64_t now_us)
{
    operation->index = 0;
    env_timer_set(operation->controller->env, &operation->controller->retry_timer, now_us + 1);
}

void operations_on_retry(struct env_timer *timer, int64_t)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, retry_timer);
    LIST_FOR_EACH (&node->proposed, each) {
        struct operation *operation = CONTAINER_OF(each, struct operation, node);
        if (operation->index > 0) continue;
        if (operation->batch_next < operation->batch_count)
            propose_operation(operation);
        else
            decide(operation);
    }
    pump_operation(node);
}

void operation_submit(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    operation->before_locks = arena_mark(&operation->arena);
    move_to(operation, &node->waiting, OPERATION_WAITING);
    pump_operation(node);
}

/* Starts all operations that can start, in the order in which they came. */
static void pump_operation(struct controller_node *node)
{
    if (node->is_pumping) return;
    node->is_pumping = true;
    struct list_node *first;
    while (controller_is_active(node) && (first = list_first(&node->waiting))) {
        struct operation *operation = CONTAINER_OF(first, struct operation, node);
        if (!try_lock(operation)) break;
        list_remove(&operation->node);
        decide(operation);
    }
    node->is_pumping = false;
}

/* ---- after the commit ------------------------------------------------------------------------------------------------ */

static bool is_applied(const struct operation *operation)
{
    const struct controller_node *node = operation->controller;
    return heartbeats_lowest_applied(&node->heartbeats, &node->image, NO_BROKER) >= operation->index;
}

static void finish_operation(struct operation *operation, int64_t now_us)
{
    struct controller_node *node = operation->controller;
    unlock_operation(operation);
    if (operation->kind->committed) operation->kind->committed(operation, now_us);
    if (!operation->kind->waits_for_brokers || is_applied(operation)) {
        operation_answer(operation);
        return;
    }
    operation->answer_by_us = now_us + APPLIED_WAIT_US;
    if (list_is_empty(&node->committed)) env_timer_set(node->env, &node->answer_timer, operation->answer_by_us);
    move_to(operation, &node->committed, OPERATION_COMMITTED);
}

void operations_on_committed(struct controller_node *node, int64_t index, int64_t term, int64_t now_us)
{
    LIST_FOR_EACH (&node->proposed, each) {
        struct operation *operation = CONTAINER_OF(each, struct operation, node);
        if (operation->index != index) continue;
        /* Another leader has overwritten the entry: Raft is about to say that this office is over. */
        if (operation->term != term) break;
        if (operation->batch_next == operation->batch_count) own_change_on_committed(operation);
        if (operation->batch_next < operation->batch_count)
            propose_operation(operation);
        else if (operation->has_more_steps)
            decide_in_next_turn(operation, now_us);
        else
            finish_operation(operation, now_us);
        break;
    }
    pump_operation(node);
}

void operations_on_applied(struct controller_node *node, int64_t now_us)
{
    struct list due; /* an answer may end a connection, and that leads back here */
    list_init(&due);
    LIST_FOR_EACH (&node->committed, each) {
        struct operation *operation = CONTAINER_OF(each, struct operation, node);
        if (operation->answer_by_us <= now_us || is_applied(operation)) move_to(operation, &due, OPERATION_COMMITTED);
    }
    for (struct list_node *each; (each = list_first(&due));) operation_answer(CONTAINER_OF(each, struct operation, node));
    struct list_node *first = list_first(&node->committed);
    if (first) env_timer_set(node->env, &node->answer_timer, CONTAINER_OF(first, struct operation, node)->answer_by_us);
}

void operations_on_answer_time(struct env_timer *timer, int64_t now_us)
{
    operations_on_applied(CONTAINER_OF(timer, struct controller_node, answer_timer), now_us);
}

void operations_drop_all(struct controller_node *node)
{
    struct list_node *first;
    while ((first = list_first(&node->proposed))) {
        struct operation *operation = CONTAINER_OF(first, struct operation, node);
        unlock_operation(operation);
        refuse_operation(operation, KAFKA_NOT_CONTROLLER, "");
    }
    while ((first = list_first(&node->waiting))) refuse_operation(CONTAINER_OF(first, struct operation, node), KAFKA_NOT_CONTROLLER, "");
    while ((first = list_first(&node->unconfirmed)))
        refuse_operation(CONTAINER_OF(first, struct operation, node), KAFKA_NOT_CONTROLLER, "");
    /* These are committed. It is no failure that some broker has not applied them yet. */
    while ((first = list_first(&node->committed))) operation_answer(CONTAINER_OF(first, struct operation, node));
    env_timer_clear(node->env, &node->answer_timer);
    env_timer_clear(node->env, &node->retry_timer);
    env_timer_clear(node->env, &node->confirm_timer);
}

/* ---- keys ------------------------------------------------------------------------------------------------------------ */

void operation_lock_name(struct operation *operation, const char *name)
{
    lock_set_add(&operation->locks, &operation->arena, slice_str(name), LOCK_EXCLUSIVE);
}

/* Every partition depends on which brokers are active. Operations that elect, place or change an ISR read that; those that fence or unfence
 * write it. So a broker that is being fenced cannot slip back into an ISR before the records are replayed. */
void operation_lock_brokers(struct operation *operation, enum lock_mode mode)
{
    lock_set_add(&operation->locks, &operation->arena, SLICE_LITERAL("brokers"), mode);
}

void operation_lock_all_brokers(struct operation *operation) { operation_lock_brokers(operation, LOCK_EXCLUSIVE); }

/* "a.b" and "a_b" have the same key, because they must not be created at once. */
void operation_lock_topic(struct operation *operation, struct slice name)
{
    uint8_t *key = arena_alloc(&operation->arena, name.n + 1);
    key[0] = '/';
    for (size_t i = 0; i < name.n; i++) key[i + 1] = name.p[i] == '.' ? '_' : name.p[i];
    lock_set_add(&operation->locks, &operation->arena, slice_make(key, name.n + 1), LOCK_EXCLUSIVE);
}

void operation_lock_topic_id(struct operation *operation, ProtobufCBinaryData topic_id)
{
    struct uuid id;
    const struct image_topic *topic = pb_uuid(topic_id, &id) ? image_topic_by_id(&operation->controller->image, id) : NULL;
    /* An unknown id stays unknown: an id is never used twice, and no client knows the id of a topic that is just being created. */
    if (topic) operation_lock_topic(operation, slice_make(topic->name, topic->name_size));
}

bool operation_is_under_way(const struct controller_node *node, const struct operation_kind *kind, int32_t broker_id)
{
    const struct list *lists[] = {&node->waiting, &node->proposed};
    for (size_t l = 0; l < 2; l++) {
        LIST_FOR_EACH (lists[l], each) {
            const struct operation *operation = CONTAINER_OF(each, struct operation, node);
            if (operation->kind == kind && (broker_id == NO_BROKER || operation->broker_id == broker_id)) return true;
        }
    }
    return false;
}
