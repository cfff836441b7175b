/* Runs drains and the balancer (controller/control/move_control.h) while this node is the active controller.
 *
 *   the image changes --> timer --there is work--> step --needs sizes--> survey --> step --> timer ...
 *
 * Without work no timer runs, and no broker is asked. */
#include "common/mem.h"
#include "controller/control/move_control.h"
#include "controller/control/note_control.h"
#include "controller/metadata/cordon.h"
#include "controller/node/controller_internal.h"
#include "controller/node/log_survey.h"

#define PAUSE_US               250000   /* between two steps ... */
#define PAUSE_PER_PARTITION_US 50       /* ... and more in a large cluster, because a step looks at every partition */
#define WARNING_US             60000000 /* between two warnings; also how long moves may go without progress */

struct mover {
    struct controller_node *controller;
    struct env_timer timer;
    bool is_busy;              /* the timer, a step or a survey is under way */
    struct log_survey *survey; /* NULL: none */
    int64_t brokers_changed_us;
    int64_t least_bytes_left, progress_us; /* the least that the moves under way had left to copy, and when */
    int64_t warn_from_us;
    uint64_t news_hash; /* of the last line, which is not repeated */
};

static void schedule_mover(struct mover *mover, int64_t now_us)
{
    struct controller_node *node = mover->controller;
    mover->is_busy = true;
    env_timer_set(node->env, &mover->timer, now_us + PAUSE_US + node->image.partition_count * PAUSE_PER_PARTITION_US);
}

static void log_move_outcome(struct mover *mover, const struct move_outcome *outcome, int64_t now_us)
{
    const struct controller_node *node = mover->controller;
    const struct logger *logger = env_logger(node->env);
    if (outcome->news.n && map_hash(0, outcome->news) != mover->news_hash) {
        mover->news_hash = map_hash(0, outcome->news);
        log_line(logger, LOG_INFO, "controller", "%.*s", SLICE_ARG(outcome->news));
    }
    bool is_stalled = outcome->bytes_left > 0 && now_us - mover->progress_us >= WARNING_US;
    if (now_us < mover->warn_from_us || (!outcome->obstacle.n && !is_stalled)) return;
    mover->warn_from_us = now_us + WARNING_US;
    if (outcome->obstacle.n) log_line(logger, LOG_WARN, "controller", "replicas cannot move: %.*s", SLICE_ARG(outcome->obstacle));
    if (is_stalled)
        log_line(logger, LOG_WARN, "controller",
                 "moving replicas are %lld bytes behind and have not gained for %lld s: if producers write more than %lld bytes a second "
                 "to them, raise balancer.bytes.per.second, or --throttle of skiff node",
                 (long long)outcome->bytes_left, (long long)((now_us - mover->progress_us) / 1000000),
                 (long long)move_throttle_rate(&node->image));
}

static void submit_move_step(void *user);

static void decide_move_step(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct mover *mover = node->mover;
    struct control control = operation_control(operation);
    int64_t now_us = env_now_us(node->env);
    struct move_input input = {.calm_ms = (now_us - mover->brokers_changed_us) / 1000,
                               .survey = mover->survey ? log_survey_result(mover->survey) : NULL};
    struct move_outcome outcome = move_step(&control, &input);
    bool has_changed_moves = !records_is_empty(control.records);
    if (has_changed_moves || (outcome.bytes_left > 0 && outcome.bytes_left < mover->least_bytes_left)) {
        mover->least_bytes_left = has_changed_moves ? INT64_MAX : outcome.bytes_left;
        mover->progress_us = now_us;
    }
    log_move_outcome(mover, &outcome, now_us);
    if (mover->survey) log_survey_destroy(mover->survey);
    mover->survey = outcome.needs_survey
                        ? log_survey_start(node->env, node_security_to_brokers(node->security), &node->image, submit_move_step, node)
                        : NULL;
    if (!mover->survey) schedule_mover(mover, now_us);
}

static const struct operation_kind MOVE_STEP = {"move replicas", operation_lock_all_brokers, decide_move_step, NULL, false};

static void submit_move_step(void *user) { operation_submit(operation_create(user, &MOVE_STEP, NULL, SIZE_MAX)); }

static void on_mover_timer(struct env_timer *timer, int64_t)
{
    struct mover *mover = CONTAINER_OF(timer, struct mover, timer);
    struct controller_node *node = mover->controller;
    mover->is_busy = move_has_work(&node->image, node->config.settings.file);
    if (mover->is_busy) submit_move_step(node);
}

void mover_on_committed(struct controller_node *node, int64_t now_us)
{
    struct mover *mover = node->mover;
    if (!mover) return;
    if (node->delta.brokers.count) mover->brokers_changed_us = now_us;
    if (!mover->is_busy) schedule_mover(mover, now_us);
}

void mover_begin_office(struct controller_node *node, int64_t now_us)
{
    struct mover *mover = node->mover = mem_alloc(sizeof *mover);
    *mover = (struct mover){.controller = node, .brokers_changed_us = now_us, .least_bytes_left = INT64_MAX, .warn_from_us = now_us};
    env_timer_init(&mover->timer, on_mover_timer);
    schedule_mover(mover, now_us);
}

void mover_end_office(struct controller_node *node)
{
    struct mover *mover = node->mover;
    if (!mover) return;
    if (mover->survey) log_survey_destroy(mover->survey);
    env_timer_clear(node->env, &mover->timer);
    mem_free(mover);
    node->mover = NULL;
}

/* ---- cordons --------------------------------------------------------------------------------------------------------- */

static void decide_cordon(struct operation *operation)
{
    struct control control = operation_control(operation);
    const bool *is_cordoned = operation->message;
    int32_t id = (int32_t)operation->broker_id;
    if (image_broker_get(control.image, id)) note_put_broker(&control, id, NOTE_CORDONED, *is_cordoned ? NOTE_SET : NULL);
}

static const struct operation_kind CORDON = {"note a cordon", operation_lock_all_brokers, decide_cordon, NULL, false};

void mover_on_heartbeat(struct controller_node *node, const struct image_broker *broker, const Skiff__BrokerHeartbeatRequest *heartbeat)
{
    bool is_noted = note_of_broker(&node->image, broker->id, NOTE_CORDONED) != NULL;
    bool knows_its_settings = heartbeat->applied_index >= broker->registered_index;
    if (!knows_its_settings || is_noted == (bool)heartbeat->is_cordoned) return;
    struct operation *operation = operation_create(node, &CORDON, NULL, SIZE_MAX);
    bool *is_cordoned = operation->message = arena_alloc(&operation->arena, sizeof *is_cordoned);
    *is_cordoned = !is_noted;
    operation->broker_id = broker->id;
    operation_submit(operation);
}
