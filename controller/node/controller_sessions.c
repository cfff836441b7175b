/* Finds out which brokers are alive, and fences the others. Gives leaderships back to preferred replicas, and internal topics more
 * replicas. Stores the settings on which the brokers agree. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/control/demotion_control.h"
#include "controller/control/min_isr_control.h"
#include "controller/control/reassign_control.h"
#include "controller/control/replication_control.h"
#include "controller/control/upgrade_control.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/node/controller_internal.h"

#define DIAL_TIMEOUT_US  1000000
#define UPDATE_AGAIN_US  5000    /* what is due is under way: a fence waits for its locks */
#define TICK_US          1000000 /* often enough to see that this process stood still ... */
#define STALL_US         500000  /* ... for so long that brokers could not be heard */
#define RUNNING_US       1000000 /* a voter that has answered Raft since then runs */
#define BALANCE_DELAY_US 2000000 /* a node that is back joins its ISRs one after the other: move its leaderships together */
#define FENCE_STEP_LEADERS (3 * METADATA_RECORDS_PER_OPERATION_MAX) /* each step scans the partitions again */
#define FENCE_ISR_BATCH    2000    /* small, because a broker serves the clients of its new leaderships only between batches */
#define BALANCE_BATCH    1000    /* leaderships moved at a time */

/* A connection attempt to a broker's registered endpoint. Only the answer of the kernel matters. */
struct dial {
    struct list_node node;
    struct controller_node *controller;
    struct env_stream *stream;
    int32_t broker_id;
    uint64_t serial;
};

/* ---- fencing --------------------------------------------------------------------------------------------------------- */

static bool is_still_lost(struct controller_node *node, int32_t broker_id)
{
    uint32_t at = 0;
    for (int32_t id; (id = heartbeats_next_lost(&node->heartbeats, &node->image, &at, env_now_us(node->env))) != NO_BROKER;)
        if (id == broker_id) return true;
    return false;
}

/* Evidence may have been refuted while the operation waited for its locks, but a fence that has begun is completed. In a large cluster the
 * leaderships move in steps, so that brokers apply the first ones while the rest is decided. */
static void decide_fence(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct control control = operation_control(operation);
    int32_t id = (int32_t)operation->broker_id;
    if (!operation->has_more_steps) {
        if (!is_still_lost(node, id)) return;
        operation->has_evidence = heartbeats_has_evidence(&node->heartbeats, id);
    }
    bool is_large = node->image.partition_count > METADATA_RECORDS_PER_OPERATION_MAX;
    operation->has_more_steps = is_large && replication_leader_leaves(&control, id, FENCE_STEP_LEADERS) > 0;
    if (operation->has_more_steps) return;
    if (is_large) operation->records.batch_records_max = FENCE_ISR_BATCH;
    cluster_fence_broker(&control, id);
}

static void fence_committed(struct operation *operation, int64_t now_us)
{
    struct controller_node *node = operation->controller;
    int32_t id = (int32_t)operation->broker_id;
    if (operation->has_evidence)
        log_line(env_logger(node->env), LOG_WARN, "controller",
                 "broker %d is fenced: its connection has ended, and its port refuses new ones", id);
    else
        log_line(env_logger(node->env), LOG_WARN, "controller",
                 "broker %d is fenced: it has sent no heartbeat for %lld ms (broker.session.timeout.ms)", id,
                 (long long)(node->heartbeats.timeout_us / 1000));
    sessions_update(node, now_us);
    controller_retry_held(node);
}

static const struct operation_kind FENCE = {"fence broker", operation_lock_all_brokers, decide_fence, fence_committed, false};

bool sessions_is_fencing(const struct controller_node *node, int32_t broker_id) { return operation_is_under_way(node, &FENCE, broker_id); }

static bool is_running_voter(const struct controller_node *node, int32_t id, int64_t now_us)
{
    size_t count = raft_node_peers_status(node->raft, NULL, 0);
    struct raft_peer_status *peers = mem_calloc(count, sizeof *peers);
    bool is_running = id == node->config.raft.node_id;
    (void)raft_node_peers_status(node->raft, peers, count);
    for (size_t i = 0; i < count; i++)
        is_running |= peers[i].member.id == id && peers[i].is_voter && peers[i].last_contact_us > now_us - RUNNING_US;
    mem_free(peers);
    return is_running;
}

static bool is_named_as_lost(const struct controller_node *node, int32_t id)
{
    const struct config *file = node->config.settings.file;
    return file && upgrade_is_node_lost(file->values[CONFIG_UPGRADE_LOST_NODES].text, id);
}

/* After a restart of the whole cluster the old processes leave the ISRs one by one. With min.insync.replicas=1, as in the configs that have
 * a zookeeper.connect, only the last one may lead again. So that must not be a node that has stayed down, or is in upgrade.lost.nodes. Any
 * order is safe. The wait ends with the other broker's session at the latest. */
bool sessions_must_leave_later(const struct controller_node *node, int32_t broker_id, int64_t now_us)
{
    const struct image_broker *other = NULL;
    if (is_named_as_lost(node, broker_id)) return false;
    bool follows_absent = node->config.raft.meeting && is_running_voter(node, broker_id, now_us);
    for (uint32_t at = 0; (other = image_next_broker(&node->image, &at));) {
        if (other->fenced || heartbeats_is_connected(&node->heartbeats, other)) continue;
        if (is_named_as_lost(node, other->id) || (follows_absent && !is_running_voter(node, other->id, now_us))) return true;
    }
    return false;
}

static void fence_lost(struct controller_node *node, int64_t now_us)
{
    uint32_t at = 0;
    for (int32_t id; (id = heartbeats_next_lost(&node->heartbeats, &node->image, &at, now_us)) != NO_BROKER;) {
        if (sessions_is_fencing(node, id) || sessions_must_leave_later(node, id, now_us)) continue;
        struct operation *operation = operation_create(node, &FENCE, NULL, SIZE_MAX);
        operation->broker_id = id;
        operation_submit(operation);
    }
}

/* ---- dialing --------------------------------------------------------------------------------------------------------- */

static void on_dial_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct dial *dial = user;
    struct controller_node *node = dial->controller;
    if (event->type != ENV_STREAM_CONNECTED && event->type != ENV_STREAM_CLOSED) return;
    struct dial found = *dial;
    bool is_refused = event->type == ENV_STREAM_CLOSED && event->err == ERR_REFUSED;
    if (event->type == ENV_STREAM_CONNECTED) env_stream_close(node->env, stream);
    list_remove(&dial->node);
    mem_free(dial);
    heartbeats_on_dialed(&node->heartbeats, found.broker_id, found.serial, is_refused, event->now_us);
    sessions_update(node, event->now_us);
    controller_retry_held(node);
}

static void dial_broker(struct controller_node *node, int32_t broker_id, uint64_t serial)
{
    const struct image_broker *broker = image_broker_get(&node->image, broker_id);
    struct dial *dial = mem_alloc(sizeof *dial);
    dial->controller = node;
    dial->broker_id = broker_id;
    dial->serial = serial;
    list_push_back(&node->dials, &dial->node);
    dial->stream = env_connect(node->env, broker->listeners[0].host, broker->listeners[0].port, DIAL_TIMEOUT_US, on_dial_event, dial);
}

/* ---- the office ------------------------------------------------------------------------------------------------------ */

void sessions_begin(struct controller_node *node, int64_t now_us)
{
    heartbeats_take_office(&node->heartbeats, &node->image, now_us);
    node->session_timer_us = now_us;
    sessions_balance_soon(node, now_us);
    sessions_update(node, now_us);
}

void sessions_end(struct controller_node *node)
{
    struct list_node *first;
    while ((first = list_pop_front(&node->dials))) {
        struct dial *dial = CONTAINER_OF(first, struct dial, node);
        env_stream_close(node->env, dial->stream);
        mem_free(dial);
    }
    heartbeats_resign(&node->heartbeats);
    told_replicas_clear(&node->full);
    told_replicas_clear(&node->offline);
    log_reports_clear(&node->log_reports);
    env_timer_clear(node->env, &node->session_timer);
    env_timer_clear(node->env, &node->balance_timer);
    node->is_balance_due = false;
}

/* The timer is always set. If it fires late, nothing in this process ran. */
static void forgive_stall(struct controller_node *node, int64_t now_us)
{
    int64_t late_us = now_us - node->session_timer_us;
    if (late_us < STALL_US) return;
    log_line(env_logger(node->env), LOG_WARN, "controller", "this process was paused for %lld ms: sessions are extended by that",
             (long long)(late_us / 1000));
    heartbeats_forgive(&node->heartbeats, late_us);
    node->session_timer_us = now_us;
}

void sessions_update(struct controller_node *node, int64_t now_us)
{
    if (!controller_is_active(node)) return;
    forgive_stall(node, now_us);
    uint64_t dial;
    for (int32_t id; (id = heartbeats_next_dial(&node->heartbeats, &node->image, &dial, now_us)) != NO_BROKER;) dial_broker(node, id, dial);
    fence_lost(node, now_us);
    struct refusal_log refusals = news_refusals(node);
    heartbeats_explain(&node->heartbeats, &node->image, &refusals);
    refusal_log_tick(&refusals);
    int64_t deadline = min_i64(heartbeats_deadline_us(&node->heartbeats, &node->image), controller_held_until_us(node));
    node->session_timer_us = min_i64(max_i64(deadline, now_us + UPDATE_AGAIN_US), now_us + TICK_US);
    env_timer_set(node->env, &node->session_timer, node->session_timer_us);
    operations_on_applied(node, now_us);
}

void sessions_on_timer(struct env_timer *timer, int64_t now_us)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, session_timer);
    sessions_update(node, now_us);
    controller_retry_held(node);
}

/* ---- preferred leaders ----------------------------------------------------------------------------------------------- */

static void decide_balance(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct control control = operation_control(operation);
    /* A partition can change only once in a batch, so the rest waits for the next operation. */
    replication_set_aside(&control, &operation->controller->heartbeats);
    if (records_is_empty(control.records)) demotion_move_partitions(&control);
    if (!records_is_empty(control.records) || min_isr_follow_replicas(&control, BALANCE_BATCH) > 0) return;
    uint32_t moved = replication_balance(&control, node->config.rebalance_interval_ms > 0, BALANCE_BATCH);
    if (moved == 0) reassign_grow_internal_topics(&control, control.settings->internal_replicas, BALANCE_BATCH);
}

/* If more is left, another operation follows: these records are changes, too, and so sessions_balance_soon() is called for them. */
static const struct operation_kind BALANCE = {"balance leaders", operation_lock_all_brokers, decide_balance, NULL, false};

void sessions_balance_soon(struct controller_node *node, int64_t now_us)
{
    if (!controller_is_active(node) || node->is_balance_due) return;
    int64_t interval_us = node->config.rebalance_interval_ms * 1000;
    node->is_balance_due = true;
    env_timer_set(node->env, &node->balance_timer, now_us + (interval_us > 0 ? min_i64(interval_us, BALANCE_DELAY_US) : BALANCE_DELAY_US));
}

void sessions_on_balance(struct env_timer *timer, int64_t)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, balance_timer);
    node->is_balance_due = false;
    log_reports_expire(&node->log_reports, &node->image);
    /* Not earlier, or the first elections of a new controller would all choose its own broker. */
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(&node->image, &at));)
        if (!broker->fenced && broker->id != node->config.raft.node_id) reach_expect(&node->reach, broker->id);
    operation_submit(operation_create(node, &BALANCE, NULL, SIZE_MAX));
}

/* ---- replicas that cannot take records ------------------------------------------------------------------------------- */

static void decide_set_aside(struct operation *operation)
{
    struct control control = operation_control(operation);
    replication_set_aside(&control, &operation->controller->heartbeats);
}

static void set_aside_committed(struct operation *operation, int64_t) { operation->controller->set_aside_index = operation->index; }

static const struct operation_kind SET_ASIDE = {"set replicas aside", operation_lock_all_brokers, decide_set_aside, set_aside_committed,
                                                false};

void sessions_set_aside(struct controller_node *node) { operation_submit(operation_create(node, &SET_ASIDE, NULL, SIZE_MAX)); }

/* A demotion or an election may take a broker's leaderships before it counts as cut off. It must know of those too before it is fenced on
 * its return, because its successors then stop waiting for its lease (broker/cluster/lease.h). */
void sessions_on_committed(struct controller_node *node)
{
    for (uint32_t i = 0; i < node->delta.partition_count; i++) {
        const struct partition_change *change = &node->delta.partitions[i];
        if (change->is_new || change->old_leader == NO_LEADER || change->old_leader == partition_change_now(change)->leader) continue;
        node->set_aside_index = node->image.index;
        return;
    }
}

static void decide_replace_stuck(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct heartbeats *heartbeats = &operation->controller->heartbeats;
    int32_t id = (int32_t)operation->broker_id;
    if (!heartbeats_is_stuck(heartbeats, id) || heartbeats_is_immovable(heartbeats, id, control.image->index)) return;
    env_mark(operation->controller->env, "the leaderships of a stuck broker were scanned");
    struct stuck_leaderships found = replication_replace_stuck_leader(&control, heartbeats, id);
    if (found.movable == 0) heartbeats_on_immovable(heartbeats, id, control.image->index);
    if (found.moved == 0) return;
    log_line(env_logger(operation->controller->env), LOG_WARN, "controller",
             "broker %d has applied no metadata for %d s, so %u partitions get other leaders: check whether the disk of its metadata log "
             "hangs or is full",
             id, HEARTBEAT_STUCK_US / 1000000, found.moved);
}

static const struct operation_kind REPLACE_STUCK = {"replace stuck leaders", operation_lock_all_brokers, decide_replace_stuck, NULL, false};

void sessions_on_applied(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us)
{
    if (heartbeat->applied_index >= node->image.index) heartbeats_on_caught_up(&node->heartbeats, heartbeat->broker_id, now_us);
    if (!heartbeats_is_stuck(&node->heartbeats, heartbeat->broker_id) || !image_is_active(&node->image, heartbeat->broker_id) ||
        MUTANT("stuck_broker_leads_on"))
        return;
    struct operation *operation = operation_create(node, &REPLACE_STUCK, NULL, SIZE_MAX);
    operation->broker_id = heartbeat->broker_id;
    operation_submit(operation);
}

static void decide_return(struct operation *operation)
{
    struct control control = operation_control(operation);
    cluster_unfence_broker(&control, (int32_t)operation->broker_id);
}

static void decide_step_out(struct operation *operation)
{
    struct control control = operation_control(operation);
    int32_t id = (int32_t)operation->broker_id;
    /* A leadership may have moved while this operation waited for its locks. The next heartbeat then tries again. */
    if (!heartbeats_has_applied(&operation->controller->heartbeats, id, operation->controller->set_aside_index)) return;
    /* The fence would take those leaderships while the broker's lease lasts, and acks=1 records with them. Without it, idle replicas only
     * rejoin later. */
    if (replication_leads_followers(control.image, id) && !MUTANT("return_ignores_leader_acks"))
        reach_on_returned(&operation->controller->reach, id);
    else
        cluster_fence_broker(&control, id);
}

static const struct operation_kind RETURN = {"unfence a broker that was cut off", operation_lock_all_brokers, decide_return, NULL, false};

static void step_out_committed(struct operation *operation, int64_t)
{
    struct controller_node *node = operation->controller;
    struct operation *back = operation_create(node, &RETURN, NULL, SIZE_MAX);
    reach_on_returned(&node->reach, (int32_t)operation->broker_id);
    back->broker_id = operation->broker_id;
    operation_submit(back);
}

static const struct operation_kind STEP_OUT = {"fence a broker that was cut off", operation_lock_all_brokers, decide_step_out,
                                               step_out_committed, false};

bool sessions_is_stepping(const struct controller_node *node, int32_t broker_id)
{
    return operation_is_under_way(node, &STEP_OUT, broker_id) || operation_is_under_way(node, &RETURN, broker_id);
}

/* Fences and unfences the broker in two batches, so that the leaders see its replicas come back (reach.h). */
void sessions_on_returning(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat)
{
    int32_t id = heartbeat->broker_id;
    const struct image_broker *broker = image_broker_get(&node->image, id);
    if (!reach_is_returning(&node->reach, id)) return;
    if (broker->fenced) { /* its session was over: this heartbeat unfences it */
        reach_on_returned(&node->reach, id);
        return;
    }
    bool knows = !operation_is_under_way(node, &SET_ASIDE, NO_BROKER) && heartbeat->applied_index >= node->set_aside_index;
    if (!knows || operation_is_under_way(node, &STEP_OUT, id)) return;
    struct operation *operation = operation_create(node, &STEP_OUT, NULL, SIZE_MAX);
    operation->broker_id = id;
    operation_submit(operation);
}

void sessions_on_full(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat)
{
    uint32_t before = told_replicas_count(&node->full, heartbeat->broker_id);
    if (!told_replicas_tell(&node->full, heartbeat->broker_id, heartbeat->full, heartbeat->n_full)) return;
    uint32_t now = told_replicas_count(&node->full, heartbeat->broker_id);
    if (before == 0)
        log_line(
            env_logger(node->env), LOG_WARN, "controller",
            "broker %d has no disk space left for %u replicas, or their disk hangs, or it resigns as their damaged leader, or because it "
            "applies no metadata: they leave the ISR where another in-sync replica can take records",
            heartbeat->broker_id, now);
    if (now == 0)
        log_line(env_logger(node->env), LOG_INFO, "controller", "broker %d can take records for all its replicas again",
                 heartbeat->broker_id);
    heartbeats_on_immovable(&node->heartbeats, heartbeat->broker_id, -1);
    if (now > 0) sessions_set_aside(node);
}

void sessions_on_offline(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat)
{
    int32_t id = heartbeat->broker_id;
    uint32_t before = told_replicas_count(&node->offline, id);
    if (heartbeat->n_offline == 0) return;
    told_replicas_add(&node->offline, id, heartbeat->offline, heartbeat->n_offline);
    uint32_t now = told_replicas_count(&node->offline, id);
    if (now == before) return;
    log_line(env_logger(node->env), LOG_WARN, "controller",
             "broker %d has a log directory that failed, with %u replicas: its log names it; restart the broker when the disk works again",
             id, now);
}

static void decide_settings(struct operation *operation)
{
    struct control control = operation_control(operation);
    struct slice changes = file_reports_decide(operation->controller, &control);
    operation->message = changes.n ? arena_text(&operation->arena, changes) : NULL;
}

static void settings_committed(struct operation *operation, int64_t)
{
    if (operation->message)
        log_line(env_logger(operation->controller->env), LOG_INFO, "controller", "the cluster takes these from its brokers' settings: %s",
                 (const char *)operation->message);
}

static const struct operation_kind AGREE = {"store the brokers' settings", operation_lock_all_brokers, decide_settings, settings_committed,
                                            false};

void sessions_on_settings(struct env_timer *timer, int64_t)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, settings_timer);
    if (safe_defaults_apply(&node->image)) operation_submit(operation_create(node, &AGREE, NULL, SIZE_MAX));
}
