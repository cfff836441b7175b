/* Commits the verdicts of controller/control/demotion_control.h: first a broker's note, then the moves that follow from it. */
#include "common/mem.h"
#include "controller/control/demotion_control.h"
#include "controller/control/note_control.h"
#include "controller/metadata/notes.h"
#include "controller/node/controller_internal.h"

#define DEMOTION_TICK_US 250000 /* only while a broker has a note */

struct demoter {
    struct controller_node *controller;
    struct demotions demotions;
    struct env_timer timer;
    bool is_ticking;
    bool are_moves_due;
};

static void log_demotion(const struct controller_node *node, int32_t id, const struct demotion_verdict *verdict)
{
    static const char *const findings[] = {
        [HEALTH_CLOCK_BEHIND] = "its clock is behind by more than an hour or log.message.timestamp.after.max.ms. Set its clock",
        [HEALTH_DISK_HANGS] = "a flush takes longer than broker.demotion.timeout.ms. Check its disks",
        [HEALTH_UNRESPONSIVE] = "it is silent for longer than broker.demotion.timeout.ms. Check its process, disks and network"};
    const struct logger *logger = env_logger(node->env);
    if (verdict->after.level > DEMOTION_RECOVERING) {
        env_mark(node->env, "a broker was demoted");
        log_line(logger, LOG_WARN, "controller",
                 "broker %d is demoted: %u of %u neighbours report that %s. In-sync replicas lead in its place until it has been healthy "
                 "for %lld s",
                 id, verdict->witness_count, verdict->neighbour_count, findings[verdict->health], (long long)(verdict->delay_us / 1000000));
    } else if (verdict->after.level != verdict->before.level) {
        log_line(logger, LOG_INFO, "controller", "broker %d %s", id,
                 verdict->after.level == DEMOTION_NONE ? "is no longer demoted" : "is healthy again, and may rejoin its ISRs");
    }
}

static void decide_demotion_moves(struct operation *operation)
{
    struct control control = operation_control(operation);
    demotion_move_partitions(&control);
}

static const struct operation_kind DEMOTION_MOVES = {"move partitions of demoted brokers", operation_lock_all_brokers,
                                                     decide_demotion_moves, NULL, false};

/* Judges again, because the reports may have changed while the operation waited for its locks. */
static void decide_demotion(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct control control = operation_control(operation);
    const struct image_broker *broker = image_broker_get(&node->image, (int32_t)operation->broker_id);
    char text[DEMOTION_TEXT_MAX];
    if (!broker) return;
    struct demotion_verdict verdict = demotions_judge(&node->demoter->demotions, &node->image, broker, env_now_us(node->env));
    if (!demotion_is_change(&verdict)) return;
    operation->message = memcpy(arena_alloc(control.arena, sizeof verdict), &verdict, sizeof verdict);
    note_put_broker(&control, broker->id, NOTE_DEMOTION, demotion_text(verdict.after, broker->epoch, text));
    records_cut(control.records);
}

static void demotion_committed(struct operation *operation, int64_t)
{
    log_demotion(operation->controller, (int32_t)operation->broker_id, operation->message);
    operation_submit(operation_create(operation->controller, &DEMOTION_MOVES, NULL, SIZE_MAX));
}

static const struct operation_kind DEMOTION = {"demote broker", operation_lock_all_brokers, decide_demotion, demotion_committed, false};

static void keep_demoter_ticking(struct demoter *demoter, int64_t now_us)
{
    if (!demoter->is_ticking) env_timer_set(demoter->controller->env, &demoter->timer, now_us + DEMOTION_TICK_US);
    demoter->is_ticking = true;
}

static void review_demotion(struct controller_node *node, const struct image_broker *broker, int64_t now_us)
{
    struct demotion_verdict verdict = demotions_judge(&node->demoter->demotions, &node->image, broker, now_us);
    bool is_pending = operation_is_under_way(node, &DEMOTION, broker->id);
    if (verdict.before.count > 0 || verdict.after.count > 0 || is_pending) keep_demoter_ticking(node->demoter, now_us);
    if (!demotion_is_change(&verdict)) return;
    /* This controller probably shares the disk and the network of its broker, and so may be unable to commit. The operation waits for
     * the transfer, and goes ahead only if that fails. */
    if (broker->id == node->config.raft.node_id && verdict.after.level == DEMOTION_STALLED) raft_node_transfer(node->raft);
    if (is_pending) return;
    struct operation *operation = operation_create(node, &DEMOTION, NULL, SIZE_MAX);
    operation->broker_id = broker->id;
    operation_submit(operation);
}

static void on_demoter_tick(struct env_timer *timer, int64_t now_us)
{
    struct controller_node *node = CONTAINER_OF(timer, struct demoter, timer)->controller;
    const struct image_broker *broker = NULL;
    node->demoter->is_ticking = false;
    if (node->demoter->are_moves_due && !operation_is_under_way(node, &DEMOTION_MOVES, NO_BROKER)) {
        node->demoter->are_moves_due = false;
        operation_submit(operation_create(node, &DEMOTION_MOVES, NULL, SIZE_MAX));
    }
    for (uint32_t at = 0; node->demoter && (broker = image_next_broker(&node->image, &at));)
        if (demotion_of(&node->image, broker->id).count > 0 || operation_is_under_way(node, &DEMOTION, broker->id))
            review_demotion(node, broker, now_us);
}

void demoter_on_heartbeat(struct controller_node *node, const Skiff__BrokerHeartbeatRequest *heartbeat, int64_t now_us)
{
    struct health_reports reports = {0};
    for (size_t i = 0; i < heartbeat->n_unhealthy && i < NEIGHBOURS_MAX; i++) {
        const Skiff__HealthReport *report = heartbeat->unhealthy[i];
        if (report->health <= HEALTH_UNRESPONSIVE && image_is_active(&node->image, report->broker_id))
            reports.items[reports.count++] = (struct health_report){report->broker_id, report->broker_epoch, (enum health)report->health};
    }
    if (node->demoter) demotions_on_reports(&node->demoter->demotions, heartbeat->broker_id, &reports, now_us);
    for (uint32_t i = 0; node->demoter && i < reports.count; i++)
        review_demotion(node, image_broker_get(&node->image, reports.items[i].broker_id), now_us);
}

/* A partition that is new, or whose ISR has grown, may now do without a demoted broker. */
void demoter_on_committed(struct controller_node *node)
{
    struct demoter *demoter = node->demoter;
    for (uint32_t i = 0; demoter && demoter->is_ticking && !demoter->are_moves_due && i < node->delta.partition_count; i++) {
        const struct image_partition *partition = partition_change_now(&node->delta.partitions[i]);
        struct node_ids isr = image_isr(partition);
        demoter->are_moves_due = demotion_of(&node->image, partition->leader).level != DEMOTION_NONE;
        for (uint32_t j = 0; j < isr.count; j++) demoter->are_moves_due |= demotion_is_stalled(&node->image, isr.ids[j]);
    }
}

void demoter_begin_office(struct controller_node *node, int64_t now_us)
{
    struct demoter *demoter = node->demoter = mem_alloc(sizeof *demoter);
    demoter->controller = node;
    demotions_init(&demoter->demotions, node->config.demotion_timeout_ms, now_us);
    env_timer_init(&demoter->timer, on_demoter_tick);
    keep_demoter_ticking(demoter, now_us);
    /* The previous controller may have committed a note without its moves. */
    operation_submit(operation_create(node, &DEMOTION_MOVES, NULL, SIZE_MAX));
}

void demoter_end_office(struct controller_node *node)
{
    if (!node->demoter) return;
    env_timer_clear(node->env, &node->demoter->timer);
    demotions_deinit(&node->demoter->demotions);
    mem_free(node->demoter);
    node->demoter = NULL;
}
