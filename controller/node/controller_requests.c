/* Requests of brokers to the active controller. */
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/control/producer_ids.h"
#include "controller/control/replication_control.h"
#include "controller/control/tier_control.h"
#include "controller/metadata/salvage.h"
#include "controller/node/controller_internal.h"
#include "controller/security/act_as.h"
#include "proto/api.h"
#include "proto/pb.h"

#include <stdio.h>

#define EVIDENCE_WAIT_US 500000  /* how long a new process of a broker waits for evidence that the previous one is gone */
#define LEAVE_WAIT_US    1000000 /* how long a broker that shuts down waits for the others before it is told to go on asking */

/* A request that is looked at again when something happens: a registration, while the previous process of the broker is being dialed; a
 * heartbeat of a broker that may leave as soon as the others know; an unclean election, until the replicas have reported their logs; or any
 * request to a leader that has not applied the whole log of its predecessors yet. */
struct held_request {
    struct list_node node;
    struct request *request;
    int64_t until_us;
};

/* ---- answers --------------------------------------------------------------------------------------------------------- */

/* Every response to a node begins with its outcome, so one kind serves for all refusals. Clients get Kafka's answers. */
void controller_refuse(struct controller_node *node, struct request *request, enum kafka_error error, const char *message)
{
    if (request->api_key < PRIVATE_API_PROBE) {
        controller_refuse_tool(node, request, error, message);
        return;
    }
    Skiff__Outcome outcome;
    Skiff__ForwardResponse response;
    skiff__outcome__init(&outcome);
    skiff__forward_response__init(&response);
    outcome.error_code = error;
    outcome.error_message = pb_lend(message);
    outcome.leader_id = node->leader.id;
    response.outcome = &outcome;
    request_respond_buf(request, pb_pack(&response.base));
}

/* ---- connections ----------------------------------------------------------------------------------------------------- */

/* Connections have numbers, so that a session can name one that is gone. The number is stored in place of the connection's user pointer. */
_Static_assert(sizeof(void *) == sizeof(uint64_t), "");

static uint64_t id_of(const struct connection *connection)
{
    uint64_t id = NO_CONNECTION;
    void *user = connection_user(connection);
    memcpy(&id, &user, sizeof id);
    return id;
}

uint64_t controller_connection_id(struct controller_node *node, struct request *request)
{
    if (!request->connection) return NO_CONNECTION;
    uint64_t id = id_of(request->connection);
    if (id == NO_CONNECTION) {
        void *user = NULL;
        id = ++node->last_connection;
        memcpy(&user, &id, sizeof user);
        connection_set_user(request->connection, user);
    }
    return id;
}

void controller_on_closed(void *user, struct connection *connection)
{
    struct controller_node *node = user;
    uint64_t id = id_of(connection);
    if (id == NO_CONNECTION || !controller_is_active(node)) return;
    int64_t now_us = env_now_us(node->env);
    if (heartbeats_on_closed(&node->heartbeats, id, now_us) != NO_BROKER) sessions_update(node, now_us);
}

/* The connection of the operation's request; NO_CONNECTION if it has broken meanwhile. */
static uint64_t live_connection(const struct operation *operation)
{
    return operation->request && operation->request->connection ? operation->connection : NO_CONNECTION;
}

/* ---- REGISTER_BROKER ------------------------------------------------------------------------------------------------- */

/* After a restart of the whole cluster every endpoint answers again, so no dial is ever refused. Then it is evidence that the new process
 * has locked the directories of the previous one. If its directories are new, it must have the endpoint of the previous process, and that
 * one must have had EVIDENCE_WAIT_US to say that it is alive. */
static bool is_predecessor_gone(const struct controller_node *node, const struct image_broker *before,
                                const Skiff__RegisterBrokerRequest *message, int64_t waited_us)
{
    if (heartbeats_is_gone(&node->heartbeats, before, env_now_us(node->env))) return true;
    if (heartbeats_is_connected(&node->heartbeats, before)) return false;
    return cluster_has_directories(before, message) || (cluster_has_endpoint(before, message) && waited_us >= EVIDENCE_WAIT_US);
}

static void decide_registration(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    const Skiff__RegisterBrokerRequest *request = operation->message;
    struct control control = operation_control(operation);
    const struct image_broker *before = image_broker_get(&node->image, request->broker_id);
    int64_t waited_us = env_now_us(node->env) - operation->request->received_us;
    bool is_gone = !before || is_predecessor_gone(node, before, request, waited_us);
    Skiff__Outcome outcome;
    Skiff__RegisterBrokerResponse response;
    skiff__outcome__init(&outcome);
    skiff__register_broker_response__init(&response);
    response.outcome = &outcome;
    operation->forgotten_epoch = cluster_forgotten_epoch(&node->image, request);
    cluster_register_broker(&control, request, is_gone ? PREVIOUS_IS_GONE : PREVIOUS_MAY_LIVE, &response);
    operation->answer = pb_pack(&response.base);
    operation->broker_id = request->broker_id;
}

/* Only now is the epoch proof: a deposed controller does not know it either, but commits nothing. The broker gets no new epoch, so that its
 * directories keep the proof. */
static void halt_for_forgotten_epoch(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    Skiff__Outcome outcome;
    Skiff__RegisterBrokerResponse response;
    skiff__outcome__init(&outcome);
    skiff__register_broker_response__init(&response);
    outcome.error_code = KAFKA_NOT_CONTROLLER;
    outcome.leader_id = RAFT_NOBODY;
    response.outcome = &outcome;
    buf_unref(operation->answer);
    operation->answer = pb_pack(&response.base);
    /* Each `skiff recover` that was forgotten has added a jump. The epoch itself says nothing: an adopted cluster goes on with Kafka's. */
    int64_t jumps = (operation->forgotten_epoch - node->image.last_broker_epoch + SALVAGE_EPOCH_JUMP / 2) / SALVAGE_EPOCH_JUMP;
    int64_t generation = raft_generation(raft_node_raft(node->raft)).number + jumps;
    raft_node_on_rollback(node->raft, (int32_t)operation->broker_id, operation->index, (int32_t)min_i64(generation, RAFT_GENERATIONS_MAX));
}

static void registration_committed(struct operation *operation, int64_t now_us)
{
    struct controller_node *node = operation->controller;
    const struct image_broker *broker = image_broker_get(&node->image, (int32_t)operation->broker_id);
    ASSERT(broker);
    if (operation->forgotten_epoch > 0) {
        halt_for_forgotten_epoch(operation);
        return;
    }
    heartbeats_on_registered(&node->heartbeats, broker, live_connection(operation), now_us);
    told_replicas_tell(&node->full, broker->id, NULL, 0);
    told_replicas_tell(&node->offline, broker->id, NULL, 0);
    log_line(env_logger(node->env), LOG_INFO, "controller", "broker %d registered at %s:%u, epoch %lld", broker->id,
             broker->listeners[0].host, broker->listeners[0].port, (long long)broker->epoch);
    sessions_update(node, now_us);
}

static const struct operation_kind REGISTRATION = {"register broker", operation_lock_all_brokers, decide_registration,
                                                   registration_committed, false};

void controller_hold_request(struct controller_node *node, struct request *request, int64_t wait_us)
{
    struct held_request *held = mem_alloc(sizeof *held);
    held->request = request;
    held->until_us = request->received_us + wait_us;
    list_push_back(&node->held, &held->node);
}

/* Another process is registered for this broker, and may be dying: the registration waits for the dial. */
static bool hold_registration(struct controller_node *node, struct request *request, const Skiff__RegisterBrokerRequest *message)
{
    const struct image_broker *before = image_broker_get(&node->image, message->broker_id);
    int64_t now_us = env_now_us(node->env);
    bool is_same = before && slice_equal(pb_slice(message->incarnation_id), slice_make(before->incarnation.bytes, 16));
    if (before && !before->fenced && request->connection && sessions_must_leave_later(node, before->id, now_us)) {
        controller_hold_request(node, request, now_us - request->received_us + EVIDENCE_WAIT_US);
        return true;
    }
    if (!before || is_same || !heartbeats_is_undecided(&node->heartbeats, before, now_us)) return false;
    int64_t waited_us = now_us - request->received_us;
    if (waited_us >= EVIDENCE_WAIT_US || is_predecessor_gone(node, before, message, waited_us)) return false;
    controller_hold_request(node, request, EVIDENCE_WAIT_US);
    sessions_update(node, now_us);
    return true;
}

/* ---- BROKER_HEARTBEAT ------------------------------------------------------------------------------------------------ */

static enum heartbeat_wish wish_of(const struct controller_node *node, const Skiff__BrokerHeartbeatRequest *request)
{
    return cluster_heartbeat_wish(&node->image, request, heartbeats_lowest_applied(&node->heartbeats, &node->image, request->broker_id),
                                  heartbeats_shutdown_index(&node->heartbeats, request->broker_id));
}

/* Writes what an unfenced broker may rely on for its lease (broker/cluster/lease.h). */
static void promise_request(const struct controller_node *node, const struct operation *operation, Skiff__BrokerHeartbeatResponse *response)
{
    const Skiff__BrokerHeartbeatRequest *request = operation->message;
    int64_t confirmed_us = raft_node_confirmed_us(node->raft);
    if (response->is_fenced || request->want_shutdown || confirmed_us == INT64_MIN) return;
    if (sessions_is_fencing(node, request->broker_id)) return; /* nobody will wait for the lease of a fenced broker */
    response->session_timeout_us = node->heartbeats.timeout_us;
    response->confirmed_ago_us = max_i64(operation->request->received_us - confirmed_us, 0);
    response->index = node->image.index;
    response->others_applied = min_i64(heartbeats_lowest_applied(&node->heartbeats, &node->image, request->broker_id), node->image.index);
}

static void decide_heartbeat(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    const Skiff__BrokerHeartbeatRequest *request = operation->message;
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__BrokerHeartbeatResponse response;
    skiff__outcome__init(&outcome);
    skiff__broker_heartbeat_response__init(&response);
    response.outcome = &outcome;
    enum heartbeat_wish wish = wish_of(node, request);
    cluster_heartbeat(&control, request, wish, &response);
    if (wish != HEARTBEAT_STALE) promise_request(node, operation, &response);
    operation->answer = pb_pack(&response.base);
    operation->broker_id = request->broker_id;
    operation->is_shutdown = wish == HEARTBEAT_SHUT_DOWN;
}

static void heartbeat_committed(struct operation *operation, int64_t now_us)
{
    struct controller_node *node = operation->controller;
    const Skiff__BrokerHeartbeatRequest *request = operation->message;
    const struct image_broker *broker = image_broker_get(&node->image, (int32_t)operation->broker_id);
    if (operation->is_shutdown) {
        heartbeats_on_shutting_down(&node->heartbeats, (int32_t)operation->broker_id, operation->index);
        /* The answer comes when the other brokers have applied it. */
        controller_hold_request(node, operation->request, LEAVE_WAIT_US);
        operation->request = NULL;
    }
    if (broker && request->n_offline == 0)
        log_line(env_logger(node->env), LOG_INFO, "controller", "broker %d is %s", broker->id,
                 broker->in_controlled_shutdown ? (broker->fenced ? "shut down" : "shutting down")
                 : broker->fenced               ? "fenced"
                                                : "unfenced");
    sessions_update(node, now_us);
    controller_retry_held(node);
}

static const struct operation_kind HEARTBEAT = {"heartbeat", operation_lock_all_brokers, decide_heartbeat, heartbeat_committed, false};

/* The session learns of the heartbeat first, whatever comes of the rest. Most heartbeats want nothing and are answered at once. */
static void on_request_heartbeat(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    const Skiff__BrokerHeartbeatRequest *request = operation->message;
    int64_t now_us = env_now_us(node->env);
    const struct image_broker *broker = image_broker_get(&node->image, request->broker_id);
    if (broker && broker->epoch == request->broker_epoch && operation->connection != NO_CONNECTION) {
        bool was_stuck = heartbeats_is_stuck(&node->heartbeats, request->broker_id);
        heartbeats_on_contact(&node->heartbeats, request->broker_id, operation->connection, request->applied_index, now_us);
        watch_on_word(node, request->broker_id, false, now_us);
        node->config.settings.ignores_case |= request->ignores_case;
        sessions_on_returning(node, request);
        sessions_on_applied(node, request, now_us);
        sessions_on_full(node, request);
        /* It can now take over from leaders that were kept for lack of another. */
        if (was_stuck && !heartbeats_is_stuck(&node->heartbeats, request->broker_id)) sessions_set_aside(node);
        sessions_on_offline(node, request);
        demoter_on_heartbeat(node, request, now_us);
        mover_on_heartbeat(node, broker, request);
        file_reports_on_heartbeat(node, request, now_us);
        operations_on_applied(node, now_us);
    }
    enum heartbeat_wish wish = wish_of(node, request);
    bool may_leave_soon = request->want_shutdown && wish == HEARTBEAT_NOTHING && broker && !broker->fenced;
    if (may_leave_soon && now_us - operation->request->received_us < LEAVE_WAIT_US) {
        controller_hold_request(node, operation->request, LEAVE_WAIT_US);
        operation_forget(operation);
    } else if (wish == HEARTBEAT_NOTHING || wish == HEARTBEAT_STALE)
        operation_decide_now(operation);
    else
        operation_submit(operation);
    controller_retry_held(node);
}

/* ---- ALTER_PARTITION, ALLOCATE_PRODUCER_IDS, ALTER_TIER -------------------------------------------------------------- */

static void lock_altered(struct operation *operation)
{
    const Skiff__AlterPartitionRequest *request = operation->message;
    operation_lock_brokers(operation, LOCK_SHARED);
    for (size_t i = 0; i < request->n_items; i++) operation_lock_topic_id(operation, request->items[i]->topic_id);
}

static void decide_alter(struct operation *operation)
{
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__AlterPartitionResponse response;
    skiff__outcome__init(&outcome);
    skiff__alter_partition_response__init(&response);
    response.outcome = &outcome;
    replication_alter_partition(&control, operation->message, &response);
    operation->answer = pb_pack(&response.base);
}

static void lock_producer_ids(struct operation *operation) { operation_lock_name(operation, "producer ids"); }

static void decide_producer_ids(struct operation *operation)
{
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__AllocateProducerIdsResponse response;
    skiff__outcome__init(&outcome);
    skiff__allocate_producer_ids_response__init(&response);
    response.outcome = &outcome;
    producer_ids_allocate(&control, operation->message, &response);
    operation->answer = pb_pack(&response.base);
}

static void lock_tiers(struct operation *operation)
{
    const Skiff__AlterTierRequest *request = operation->message;
    operation_lock_brokers(operation, LOCK_SHARED);
    if (request->store_owner) operation_lock_name(operation, "store owner");
    for (size_t i = 0; i < request->n_changes; i++)
        if (request->changes[i]->wanted) operation_lock_topic_id(operation, request->changes[i]->wanted->topic_id);
}

static void decide_tiers(struct operation *operation)
{
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__AlterTierResponse response = SKIFF__ALTER_TIER_RESPONSE__INIT;
    skiff__outcome__init(&outcome);
    response.outcome = &outcome;
    tier_alter(&control, operation->message);
    operation->answer = pb_pack(&response.base);
}

static const struct operation_kind ALTER_TIER = {"alter tier", lock_tiers, decide_tiers, NULL, false};
static const struct operation_kind ALTER_PARTITION = {"alter partition", lock_altered, decide_alter, NULL, false};
static const struct operation_kind PRODUCER_IDS = {"producer ids", lock_producer_ids, decide_producer_ids, NULL, false};

/* ---- dispatch -------------------------------------------------------------------------------------------------------- */

static void on_registration(struct operation *operation)
{
    if (hold_registration(operation->controller, operation->request, operation->message))
        operation_forget(operation);
    else
        operation_submit(operation);
}

struct rpc {
    int16_t key;
    const ProtobufCMessageDescriptor *descriptor;
    const struct operation_kind *kind;
    void (*start)(struct operation *operation);
};

static const struct rpc RPCS[] = {
    {PRIVATE_API_REGISTER_BROKER, &skiff__register_broker_request__descriptor, &REGISTRATION, on_registration},
    {PRIVATE_API_BROKER_HEARTBEAT, &skiff__broker_heartbeat_request__descriptor, &HEARTBEAT, on_request_heartbeat},
    {PRIVATE_API_ALTER_PARTITION, &skiff__alter_partition_request__descriptor, &ALTER_PARTITION, operation_submit},
    {PRIVATE_API_ALLOCATE_PRODUCER_IDS, &skiff__allocate_producer_ids_request__descriptor, &PRODUCER_IDS, operation_submit},
    {PRIVATE_API_ALTER_TIER, &skiff__alter_tier_request__descriptor, &ALTER_TIER, operation_submit},
    {PRIVATE_API_REPORT_LOGS, &skiff__report_logs_request__descriptor, &REPORT_LOGS, controller_on_log_reports},
    {PRIVATE_API_REPORT_DELETED, &skiff__report_deleted_request__descriptor, &REPORT_DELETED, operation_submit},
    {PRIVATE_API_FORWARD, &skiff__forward_request__descriptor, NULL, controller_on_forward},
    {PRIVATE_API_WATCH, &skiff__watch_request__descriptor, NULL, watch_on_request},
};

#define REASON_MAX 160

/* The beginning of every request of controller_rpc.proto. */
struct any_request {
    ProtobufCMessage base;
    Skiff__Sender *sender;
};

/* Returns NULL, or why the sender is refused. `text` is room for the reason. */
static const char *check_sender(const struct controller_node *node, const struct any_request *message, char text[static REASON_MAX])
{
    if (!message || !message->sender) return "the request cannot be read";
    const char *own = node->image.cluster_id, *other = message->sender->cluster_id;
    if (!own[0] || !other[0] || strcmp(own, other) == 0) return NULL;
    (void)snprintf(text, REASON_MAX, "the sender belongs to cluster %s, this is cluster %s", other, own);
    return text;
}

static void start(struct controller_node *node, const struct rpc *rpc, struct request *request)
{
    struct operation *operation = operation_create(node, rpc->kind, request, pb_unpack_budget(request->body.n));
    struct any_request *message = pb_unpack(rpc->descriptor, request->body, &operation->arena);
    char text[REASON_MAX];
    const char *wrong = check_sender(node, message, text);
    if (wrong) {
        enum kafka_error error = message && message->sender ? KAFKA_INCONSISTENT_CLUSTER_ID : KAFKA_INVALID_REQUEST;
        operation_forget(operation);
        controller_refuse(node, request, error, wrong);
        return;
    }
    /* The limit was for decoding. What follows may need more. */
    operation->arena.cap = SIZE_MAX;
    operation->message = message;
    operation->sender_id = message->sender->node_id;
    rpc->start(operation);
}

static void dispatch_private(struct controller_node *node, struct request *request)
{
    for (size_t i = 0; i < ARRAY_COUNT(RPCS); i++) {
        if (RPCS[i].key != request->api_key) continue;
        bool is_elected = node->leader.id == node->config.raft.node_id && !controller_node_awaits_upgrade(node);
        if (controller_is_active(node))
            start(node, &RPCS[i], request);
        else if (is_elected)
            controller_hold_request(node, request, EVIDENCE_WAIT_US); /* this node is about to be active */
        else
            controller_refuse(node, request, KAFKA_NOT_CONTROLLER, "");
        return;
    }
    /* Kafka's admin client does not ask again when it is told that no controller is active: its call runs into the timeout. */
    if (request->api_key == API_DESCRIBE_CLUSTER && node->awaits_election)
        controller_hold_request(node, request, ELECTION_WAIT_US);
    else
        controller_on_tool_request(node, request);
}

enum request_progress controller_on_request(void *user, struct request *request)
{
    struct controller_node *node = user;
    controller_check_caught_up(node); /* a heartbeat may have told it, and committed nothing */
    if (request->api_key == API_SASL_HANDSHAKE || request->api_key == API_SASL_AUTHENTICATE) return request_serve_sasl(request);
    if (request->api_key == PRIVATE_API_ACT_AS) return act_as_serve(node->security, NULL, NULL, request);
    if (request->api_key >= PRIVATE_API_PROBE && !authorizer_admits_node(node->authorizer, request)) return REQUEST_DONE;
    if (private_api_is_raft(request->api_key) || request->api_key == PRIVATE_API_BROKER_HEARTBEAT)
        node_security_on_node(node->security, request->connection);
    if (private_api_is_raft(request->api_key)) return raft_node_on_request(node->raft, request);
    dispatch_private(node, request);
    return REQUEST_PARKED;
}

void controller_retry_held(struct controller_node *node)
{
    if (node->is_retrying) return;
    node->is_retrying = true;
    struct list again;
    list_init(&again);
    for (struct list_node *each; (each = list_pop_front(&node->held));) list_push_back(&again, each);
    for (struct list_node *each; (each = list_pop_front(&again));) {
        struct held_request *held = CONTAINER_OF(each, struct held_request, node);
        struct request *request = held->request;
        mem_free(held);
        dispatch_private(node, request);
    }
    node->is_retrying = false;
}

int64_t controller_held_until_us(const struct controller_node *node)
{
    int64_t until_us = INT64_MAX;
    LIST_FOR_EACH (&node->held, each) until_us = min_i64(until_us, CONTAINER_OF(each, struct held_request, node)->until_us);
    return until_us;
}
