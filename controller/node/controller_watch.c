/* The watch that nodes keep with the active controller, to find brokers that are cut off. The rules are in controller/control/reach.h.
 *
 *   node        WATCH --> ... held for HOLD_US ... --> answer --> WATCH --> ...
 *   controller  no request of broker 2 for 500 ms: probes its kernel; no answer: answers all WATCHes that it holds with "probe broker 2"
 *   node        probes it, and reports in its next WATCH
 *
 * A node that misses the active controller probes the kernel of that machine. For Raft a silent kernel counts as a broken connection, and
 * the node tells the next controller. A controller that refuses this node's certificate for a while closes the connection, so it is asked
 * again after longer and longer pauses.
 *
 * A controller whose kernel answers is replaced after broker.demotion.timeout.ms. If the others do not hear it, they campaign. If it gets
 * no watches while Raft's own connections still work, it hands over.
 *
 * A node that misses the others may be the one that is cut off, so it warns its own broker. */
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/metadata/demotion.h"
#include "controller/node/controller_internal.h"
#include "controller/node/kernel_probe.h"
#include "proto/net/channel.h"
#include "proto/pb.h"

#include <stdio.h>

#define HOLD_US            200000
#define CONNECT_TIMEOUT_US 1000000
#define REQUEST_TIMEOUT_US 5000000
#define RETRY_US           50000
#define REFUSAL_PAUSE_US   ((struct backoff){RETRY_US, 60000000}) /* after a connection that was closed without an answer */
#define PATIENCE_US        ((struct backoff){REACH_SILENCE_US, 4000000})
#define REPORTS_MAX        16 /* brokers that a node probes at a time */
#define FRAME_BYTES_MAX    65536

/* A probe of a broker, and what came of it. */
struct watch_probe {
    struct list_node node;
    struct controller_node *controller;
    struct kernel_probe *probe; /* NULL: done */
    int32_t broker_id;
    uint64_t serial; /* of struct reach, if the active controller probes for itself */
    enum kernel_sign sign;
    int64_t began_us;
};

/* A WATCH that waits for its answer. */
struct watcher {
    struct list_node node;
    struct request *request;
    int32_t node_id;
    int64_t until_us;
};

struct watch {
    struct controller_node *controller;
    struct env_timer timer;
    /* The active controller's side. */
    struct list watchers; /* struct watcher */
    struct list probes;   /* struct watch_probe: the controller's own */
    int64_t warned_us;    /* when it last warned its broker, or took office */
    /* A node's side. */
    const struct raft_node_voter *leader;  /* the controller that it watches; NULL: none */
    struct raft_node_voter leader_address; /* `leader` points here */
    int64_t term;
    struct channel *channel;
    struct channel_call call;
    uint32_t refusals; /* since the last answer of this leader */
    bool has_answered; /* this leader has answered, so it can be missed */
    int64_t heard_us, next_us;
    int64_t patience_us; /* silence after which its kernel is probed */
    struct list asked;   /* struct watch_probe: on behalf of the controller */
    struct kernel_probe *leader_probe;
    int32_t silent_id; /* a controller whose kernel was silent; RAFT_NOBODY: none */
    int64_t silent_us;
    int64_t answered_us; /* when the leader last answered; unlike heard_us, no probe moves it */
    /* Both sides. */
    int64_t stall_from_us; /* earlier silence is no stall of the controller, or has been acted on */
    int64_t stall_seen_us; /* when half the timeout was first seen to be over */
};

static void watch_schedule(struct controller_node *node);
static void answer_watchers(struct controller_node *node, int64_t now_us);

static void drop_probes(struct list *probes)
{
    for (struct list_node *each; (each = list_pop_front(probes));) {
        struct watch_probe *probe = CONTAINER_OF(each, struct watch_probe, node);
        if (probe->probe) kernel_probe_cancel(probe->probe);
        mem_free(probe);
    }
}

/* NULL: there is no such broker, or it is fenced and leads nothing. */
static struct watch_probe *begin_probe(struct controller_node *node, struct list *list, int32_t broker_id, kernel_probe_fn *done)
{
    const struct image_broker *broker = image_broker_get(&node->image, broker_id);
    if (!broker || broker->fenced) return NULL;
    struct watch_probe *probe = mem_alloc(sizeof *probe);
    *probe = (struct watch_probe){.controller = node, .broker_id = broker_id};
    list_push_back(list, &probe->node);
    probe->probe = kernel_probe_start(node->env, broker->listeners[0].host, broker->listeners[0].port, done, probe);
    return probe;
}

/* ---- the active controller: verdicts --------------------------------------------------------------------------------- */

/* Counts unfenced brokers and all others that can be witnesses: fenced brokers and controllers that keep a watch, and this node. */
static uint32_t count_alive(const struct controller_node *node, int64_t now_us)
{
    uint32_t count = 0;
    struct image_broker *broker;
    for (uint32_t at = 0; (broker = image_next_broker(&node->image, &at));)
        count += !broker->fenced || broker->id == node->config.raft.node_id || reach_is_watching(&node->reach, broker->id, now_us);
    const struct raft_voters *voters = &raft_membership_now(raft_node_raft(node->raft))->current;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->voters[i].id;
        if (image_broker_get(&node->image, id)) continue;
        count += id == node->config.raft.node_id || reach_is_watching(&node->reach, id, now_us);
    }
    return count;
}

static void judge_watch(struct controller_node *node, int64_t now_us)
{
    uint32_t witnesses = 0, alive = count_alive(node, now_us);
    for (int32_t id; (id = reach_next_cut_off(&node->reach, alive, &witnesses, now_us)) != RAFT_NOBODY;) {
        const struct image_broker *broker = image_broker_get(&node->image, id);
        if (!broker || broker->fenced) continue;
        log_line(
            env_logger(node->env), LOG_WARN, "controller",
            "broker %d is cut off: %u of %u nodes get no answer from its machine; in-sync replicas elsewhere take its leaderships over", id,
            witnesses, alive);
        env_mark(node->env, "a broker was cut off");
        sessions_set_aside(node);
    }
}

static void on_own_probe(void *user, enum kernel_sign sign, int64_t began_us, int64_t now_us)
{
    struct watch_probe *probe = user;
    struct controller_node *node = probe->controller;
    reach_on_probed(&node->reach, node->config.raft.node_id, probe->broker_id, probe->serial, sign == KERNEL_SILENT, began_us, now_us);
    list_remove(&probe->node);
    mem_free(probe);
    judge_watch(node, now_us);
    answer_watchers(node, now_us);
    watch_schedule(node);
}

static void probe_silent(struct controller_node *node, int64_t now_us)
{
    uint64_t serial = 0;
    for (int32_t id; (id = reach_next_probe(&node->reach, &serial, now_us)) != RAFT_NOBODY;) {
        struct watch_probe *probe = begin_probe(node, &node->watch->probes, id, on_own_probe);
        if (probe)
            probe->serial = serial;
        else
            reach_on_probed(&node->reach, node->config.raft.node_id, id, serial, false, now_us, now_us);
    }
}

/* ---- the active controller: those who watch -------------------------------------------------------------------------- */

static void answer_watcher(struct controller_node *node, struct watcher *watcher, int64_t now_us)
{
    Skiff__Outcome outcome;
    Skiff__WatchResponse response;
    int32_t questions[REPORTS_MAX];
    uint32_t at = 0;
    skiff__outcome__init(&outcome);
    skiff__watch_response__init(&response);
    response.outcome = &outcome;
    response.probe = questions;
    for (int32_t id; response.n_probe < REPORTS_MAX && (id = reach_next_question(&node->reach, watcher->node_id, &at, now_us)) >= 0;)
        questions[response.n_probe++] = id;
    struct request *request = watcher->request;
    list_remove(&watcher->node);
    mem_free(watcher);
    request_respond_buf(request, pb_pack(&response.base));
}

static void answer_watchers(struct controller_node *node, int64_t now_us)
{
    LIST_FOR_EACH (&node->watch->watchers, each) {
        struct watcher *watcher = CONTAINER_OF(each, struct watcher, node);
        uint32_t at = 0;
        bool has_question = reach_next_question(&node->reach, watcher->node_id, &at, now_us) != RAFT_NOBODY;
        if (has_question || now_us >= watcher->until_us) answer_watcher(node, watcher, now_us);
    }
}

void watch_on_word(struct controller_node *node, int32_t node_id, bool is_watching, int64_t now_us)
{
    if (node_id == node->config.raft.node_id) return;
    if (reach_is_silent(&node->reach, node_id)) sessions_balance_soon(node, now_us); /* elections may have passed it over */
    if (!reach_on_word(&node->reach, node_id, is_watching, now_us)) return;
    log_line(env_logger(node->env), LOG_INFO, "controller", "broker %d is reachable again", node_id);
}

void watch_on_request(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    const Skiff__WatchRequest *message = operation->message;
    int64_t now_us = env_now_us(node->env);
    int32_t witness = message->sender->node_id;
    watch_on_word(node, witness, true, now_us);
    for (size_t i = 0; i < message->n_reports && i < REPORTS_MAX; i++) {
        const Skiff__ProbeReport *report = message->reports[i];
        int64_t ago_us = max_i64(report->began_ago_us, 0);
        const struct image_broker *broker = image_broker_get(&node->image, report->broker_id);
        /* Reports about this node do not count: a majority follows it, even if another node did not reach it a while ago. */
        if (ago_us > REACH_EVIDENCE_US || !broker || broker->fenced || broker->id == node->config.raft.node_id) continue;
        reach_on_report(&node->reach, witness, report->broker_id, report->is_silent, now_us - ago_us, now_us);
    }
    struct watcher *watcher = mem_alloc(sizeof *watcher);
    *watcher = (struct watcher){.request = operation->request, .node_id = witness, .until_us = now_us + HOLD_US};
    list_push_back(&node->watch->watchers, &watcher->node);
    operation_forget(operation);
    judge_watch(node, now_us);
    answer_watchers(node, now_us);
    watch_schedule(node);
}

/* ---- a node: its watch ----------------------------------------------------------------------------------------------- */

static bool has_open_probes(const struct watch *watch)
{
    LIST_FOR_EACH (&watch->asked, each)
        if (CONTAINER_OF(each, struct watch_probe, node)->probe) return true;
    return false;
}

static void add_report(Skiff__WatchRequest *request, Skiff__ProbeReport *report, int32_t broker_id, bool is_silent, int64_t ago_us)
{
    skiff__probe_report__init(report);
    report->broker_id = broker_id;
    report->is_silent = is_silent;
    report->began_ago_us = ago_us;
    request->reports[request->n_reports++] = report;
}

static struct buf *encode_watch(struct controller_node *node, int64_t now_us)
{
    struct watch *watch = node->watch;
    char cluster_id[UUID_TEXT_SIZE] = "";
    Skiff__Sender sender;
    Skiff__WatchRequest request;
    Skiff__ProbeReport reports[REPORTS_MAX + 1], *pointers[REPORTS_MAX + 1];
    skiff__sender__init(&sender);
    skiff__watch_request__init(&request);
    if (!uuid_is_zero(node->cluster_id)) uuid_text(node->cluster_id, cluster_id);
    sender.node_id = node->config.raft.node_id;
    sender.cluster_id = node->image.cluster_id[0] ? node->image.cluster_id : cluster_id; /* one from Kafka may be any text */
    request.sender = &sender;
    request.reports = pointers;
    LIST_FOR_EACH (&watch->asked, each) {
        const struct watch_probe *probe = CONTAINER_OF(each, struct watch_probe, node);
        if (probe->sign != KERNEL_UNKNOWN)
            add_report(&request, &reports[request.n_reports], probe->broker_id, probe->sign == KERNEL_SILENT, now_us - probe->began_us);
    }
    if (watch->silent_id != RAFT_NOBODY && now_us - watch->silent_us < REACH_EVIDENCE_US)
        add_report(&request, &reports[request.n_reports], watch->silent_id, true, now_us - watch->silent_us);
    drop_probes(&watch->asked);
    return pb_pack(&request.base);
}

static void on_asked_probe(void *user, enum kernel_sign sign, int64_t began_us, int64_t now_us)
{
    struct watch_probe *probe = user;
    probe->probe = NULL;
    probe->sign = sign;
    probe->began_us = began_us;
    probe->controller->watch->next_us = now_us;
    watch_schedule(probe->controller);
}

static void on_watch_answer(struct channel_call *call, enum err err, struct buf *, struct slice body, int64_t now_us)
{
    struct controller_node *node = call->user;
    struct watch *watch = node->watch;
    if (err != ERR_OK) {
        watch->next_us = now_us + RETRY_US;
        watch_schedule(node);
        return;
    }
    LOCAL_ARENA(arena, pb_unpack_budget(body.n));
    const Skiff__WatchResponse *response = pb_unpack(&skiff__watch_response__descriptor, body, &arena);
    bool is_good = response && response->outcome && response->outcome->error_code == KAFKA_NONE;
    if (response && response->outcome) channel_note_error_code(watch->channel, response->outcome->error_code);
    watch->heard_us = watch->answered_us = now_us;
    watch->patience_us = REACH_SILENCE_US;
    watch->refusals = 0;
    watch->has_answered |= is_good;
    watch->next_us = is_good ? now_us : now_us + RETRY_US;
    for (size_t i = 0; is_good && i < response->n_probe && i < REPORTS_MAX; i++)
        (void)begin_probe(node, &watch->asked, response->probe[i], on_asked_probe);
    watch_schedule(node);
}

static void on_watch_closed(void *user, struct channel *, enum err err, int64_t now_us)
{
    struct controller_node *node = user;
    struct watch *watch = node->watch;
    watch->channel = NULL;
    bool is_refused = err == ERR_RESET && !watch->has_answered;
    watch->next_us = now_us + (is_refused ? backoff_after(REFUSAL_PAUSE_US, watch->refusals++) : RETRY_US);
    watch_schedule(node);
}

static void send_watch(struct controller_node *node, int64_t now_us)
{
    struct watch *watch = node->watch;
    if (!watch->channel) {
        char client_id[32];
        struct channel_handler handler = {.on_closed = on_watch_closed, .user = node};
        (void)snprintf(client_id, sizeof client_id, "watch-%d", node->config.raft.node_id);
        watch->channel = channel_open(node->env, node->config.raft.dialer, watch->leader->host, watch->leader->port, client_id,
                                      CONNECT_TIMEOUT_US, FRAME_BYTES_MAX, &handler);
    }
    struct env_piece piece = env_piece_buf(encode_watch(node, now_us));
    watch->call =
        (struct channel_call){.api_key = PRIVATE_API_WATCH, .api_version = PRIVATE_API_VERSION, .done = on_watch_answer, .user = node};
    channel_send(watch->channel, &watch->call, &piece, 1, REQUEST_TIMEOUT_US);
}

/* ---- a node: the controller is silent -------------------------------------------------------------------------------- */

static void on_leader_probe(void *user, enum kernel_sign sign, int64_t began_us, int64_t now_us)
{
    struct controller_node *node = user;
    struct watch *watch = node->watch;
    watch->leader_probe = NULL;
    bool is_silent = sign == KERNEL_SILENT && watch->heard_us < began_us;
    watch->heard_us = max_i64(watch->heard_us, now_us);
    /* Each probe leaves it a connection that it must accept some day. */
    watch->patience_us = backoff_next(PATIENCE_US, watch->patience_us);
    watch_schedule(node);
    if (!is_silent) return;
    log_line(env_logger(node->env), LOG_WARN, "controller", "the machine of controller %d does not answer", watch->leader->id);
    watch->silent_id = watch->leader->id;
    watch->silent_us = began_us;
    raft_node_on_silence(node->raft, watch->silent_id); /* this may find another leader at once */
}

static int64_t leader_missed_us(const struct watch *watch)
{
    bool can_be_missed = watch->leader && watch->has_answered && !watch->leader_probe;
    return can_be_missed ? saturating_add_i64(watch->heard_us, watch->patience_us) : INT64_MAX;
}

static void probe_leader(struct watch *watch)
{
    controller_publish_silence(watch->controller);
    watch->leader_probe =
        kernel_probe_start(watch->controller->env, watch->leader->host, watch->leader->port, on_leader_probe, watch->controller);
}

/* ---- a controller that stalls ---------------------------------------------------------------------------------------- */

/* Since when a majority of the voters has sent the active controller no request. INT64_MAX: the others are no majority. */
static int64_t unwatched_since_us(const struct controller_node *node)
{
    const struct raft_voters *voters = &raft_membership_now(raft_node_raft(node->raft))->current;
    int64_t heard_us[VOTERS_MAX], since_us = INT64_MAX;
    for (uint32_t i = 0; i < voters->count; i++)
        heard_us[i] = voters->voters[i].id == node->config.raft.node_id ? INT64_MAX : reach_heard_us(&node->reach, voters->voters[i].id);
    for (uint32_t i = 0; i < voters->count; i++) {
        uint32_t silent = 0;
        for (uint32_t j = 0; j < voters->count; j++) silent += heard_us[j] <= heard_us[i];
        if (2 * silent > voters->count) since_us = min_i64(since_us, heard_us[i]);
    }
    return since_us;
}

static int64_t stalled_since_us(const struct controller_node *node)
{
    const struct watch *watch = node->watch;
    int64_t since_us = controller_is_active(node) ? unwatched_since_us(node) : INT64_MAX;
    if (watch->leader) {
        const struct raft *raft = raft_node_raft(node->raft);
        /* A learner gives up after the voters, or they would only name the same leader again. */
        since_us = raft_is_voter(raft) ? raft_leader_contact_us(raft) : watch->answered_us + HOLD_US + RETRY_US;
    }
    return max_i64(since_us, watch->stall_from_us);
}

/* The timeout passes in two halves, so that a pause of this process itself can use up only the first. */
static int64_t stall_check_us(const struct controller_node *node)
{
    int64_t timeout_us = demotion_timeout_us(&node->image, node->config.demotion_timeout_ms);
    if (timeout_us == 0) return INT64_MAX;
    timeout_us = max_i64(timeout_us, node->config.raft.election_timeout_ms * 1000);
    return saturating_add_i64(max_i64(stalled_since_us(node), node->watch->stall_seen_us), timeout_us / 2);
}

static void check_controller_stall(struct controller_node *node, int64_t now_us)
{
    struct watch *watch = node->watch;
    int64_t since_us = stalled_since_us(node);
    if (watch->stall_seen_us <= since_us) {
        watch->stall_seen_us = now_us;
        return;
    }
    long long silent_ms = (now_us - since_us) / 1000;
    watch->stall_from_us = now_us;
    if (watch->leader) {
        log_line(env_logger(node->env), LOG_WARN, "controller",
                 "controller %d has been silent for %lld ms (broker.demotion.timeout.ms): looking for another", watch->leader->id,
                 silent_ms);
        raft_node_on_silence(node->raft, watch->leader->id);
    } else if (raft_node_confirmed_us(node->raft) > watch->stall_seen_us) {
        log_line(env_logger(node->env), LOG_WARN, "controller",
                 "most voters have not reached this controller for %lld ms, so it hands over: check the network to its listener",
                 silent_ms);
        raft_node_transfer(node->raft);
    }
}

/* ---- time ------------------------------------------------------------------------------------------------------------ */

static bool may_send(const struct watch *watch)
{
    return watch->leader && !channel_call_is_pending(&watch->call) && !has_open_probes(watch);
}

/* When the active controller has not heard from a majority for so long that the other voters may replace it. */
static int64_t majority_missed_us(const struct controller_node *node)
{
    if (!controller_is_active(node) || raft_membership_now(raft_node_raft(node->raft))->current.count == 1) return INT64_MAX;
    return max_i64(raft_node_confirmed_us(node->raft), node->watch->warned_us) + REACH_SILENCE_US;
}

static void watch_schedule(struct controller_node *node)
{
    const struct watch *watch = node->watch;
    int64_t at_us = min_i64(min_i64(leader_missed_us(watch), majority_missed_us(node)), stall_check_us(node));
    if (may_send(watch)) at_us = min_i64(at_us, watch->next_us);
    if (controller_is_active(node)) at_us = min_i64(at_us, reach_deadline_us(&node->reach));
    LIST_FOR_EACH (&watch->watchers, each) at_us = min_i64(at_us, CONTAINER_OF(each, struct watcher, node)->until_us);
    if (at_us == INT64_MAX)
        env_timer_clear(node->env, &node->watch->timer);
    else
        env_timer_set(node->env, &node->watch->timer, at_us);
}

static void on_watch_timer(struct env_timer *timer, int64_t now_us)
{
    struct watch *watch = CONTAINER_OF(timer, struct watch, timer);
    struct controller_node *node = watch->controller;
    if (controller_is_active(node)) {
        probe_silent(node, now_us);
        answer_watchers(node, now_us);
    }
    if (now_us >= majority_missed_us(node)) {
        watch->warned_us = now_us;
        controller_publish_silence(node);
    }
    if (may_send(watch) && now_us >= watch->next_us) send_watch(node, now_us);
    if (now_us >= leader_missed_us(watch)) probe_leader(watch);
    if (now_us >= stall_check_us(node)) check_controller_stall(node, now_us);
    watch_schedule(node);
}

/* ---- offices --------------------------------------------------------------------------------------------------------- */

void watch_on_leader(struct controller_node *node, int64_t now_us)
{
    struct watch *watch = node->watch;
    const struct raft_node_voter *leader = raft_node_address(node->raft, node->leader.id);
    if (node->leader.id == node->config.raft.node_id) leader = NULL;
    if (!leader == !watch->leader && node->leader.term == watch->term) return; /* a term has one leader */
    if (watch->channel) channel_close(watch->channel);
    if (watch->leader_probe) kernel_probe_cancel(watch->leader_probe);
    watch->channel = NULL;
    watch->leader_probe = NULL;
    if (leader) watch->leader_address = *leader;
    watch->leader = leader ? &watch->leader_address : NULL;
    watch->term = node->leader.term;
    watch->refusals = 0;
    watch->has_answered = false;
    watch->heard_us = watch->next_us = watch->stall_from_us = now_us;
    watch->patience_us = REACH_SILENCE_US;
    watch_schedule(node);
}

void watch_begin_office(struct controller_node *node, int64_t now_us)
{
    struct watch *watch = node->watch;
    watch->warned_us = watch->stall_from_us = now_us;
    reach_clear(&node->reach);
    /* The silent controller that made this node campaign. */
    if (watch->silent_id != RAFT_NOBODY && now_us - watch->silent_us < REACH_EVIDENCE_US)
        reach_on_report(&node->reach, node->config.raft.node_id, watch->silent_id, true, watch->silent_us, now_us);
    watch_schedule(node);
}

void watch_end_office(struct controller_node *node)
{
    reach_clear(&node->reach);
    drop_probes(&node->watch->probes);
    for (struct list_node *each; (each = list_pop_front(&node->watch->watchers));) {
        struct watcher *watcher = CONTAINER_OF(each, struct watcher, node);
        struct request *request = watcher->request;
        mem_free(watcher);
        controller_refuse(node, request, KAFKA_NOT_CONTROLLER, "");
    }
}

void watch_create(struct controller_node *node)
{
    struct watch *watch = node->watch = mem_alloc(sizeof *watch);
    *watch = (struct watch){.controller = node, .silent_id = RAFT_NOBODY};
    reach_init(&node->reach);
    env_timer_init(&watch->timer, on_watch_timer);
    list_init(&watch->watchers);
    list_init(&watch->probes);
    list_init(&watch->asked);
}

void watch_destroy(struct controller_node *node)
{
    struct watch *watch = node->watch;
    watch_end_office(node);
    drop_probes(&watch->asked);
    if (watch->leader_probe) kernel_probe_cancel(watch->leader_probe);
    if (watch->channel) channel_close(watch->channel);
    env_timer_clear(node->env, &watch->timer);
    reach_deinit(&node->reach);
    mem_free(watch);
}
