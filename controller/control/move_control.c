#include "controller/control/move_control.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/config/drain_order.h"
#include "common/mutant.h"
#include "controller/control/note_control.h"
#include "controller/control/partition_edit.h"
#include "controller/control/reassign_control.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/safe_defaults.h"

/* The moves to a broker share its throttle, and each must outrun the producers of its partition. So only a few run at a time. */
#define BACKLOG_SECONDS   5 /* no more moves start while so much is left to copy */
#define DRAIN_MOVES_MAX   100
#define BALANCE_MOVES_MAX 10

/* ---- settings -------------------------------------------------------------------------------------------------------- */

static struct slice balancer_setting(const struct image *image, const struct config *file, enum config_key key)
{
    const char *stored = image_configs_get(image_broker_configs(image, NO_BROKER), config_table[key].name);
    if (setting_allows(&config_table[key], stored)) return slice_str(stored);
    return slice_str(file ? config_text(file, key) : config_table[key].default_text);
}

static int64_t balancer_number(const struct control *control, enum config_key key)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    bool is_valid = setting_parse(&config_table[key], balancer_setting(control->image, control->settings->file, key), &number, reason);
    ASSERT(is_valid);
    return number;
}

static bool is_balancer_on(const struct image *image, const struct config *file)
{
    struct slice wish = balancer_setting(image, file, CONFIG_BALANCER_ENABLE);
    if (!slice_equal_str(wish, "auto")) return slice_equal_str(wish, "true");
    return slice_equal_str(slice_str(note_of_broker(image, NO_BROKER, NOTE_BALANCER)), NOTE_BALANCER_FOUNDED);
}

/* ---- what there is to do --------------------------------------------------------------------------------------------- */

struct holding {
    int64_t replicas;
    int64_t behind; /* replicas that have a leader and are not in sync */
};

static struct holding count_holding(const struct image *image, int32_t broker_id)
{
    struct holding holding = {0};
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            if (!node_ids_contain(image_replicas(partition), broker_id)) continue;
            holding.replicas++;
            holding.behind += partition->leader != NO_LEADER && !node_ids_contain(image_isr(partition), broker_id);
        }
    return holding;
}

/* The orders that are not yet carried out. */
struct open_orders {
    int64_t rate;     /* the lowest of their rates; 0: there is none */
    bool has_drain;   /* a drained broker has replicas */
    int32_t refilled; /* a broker whose refill is over; NO_BROKER */
};

static struct open_orders find_open_orders(const struct image *image)
{
    struct open_orders open = {.refilled = NO_BROKER};
    struct slice orders = cordon_drain_orders(image);
    for (struct drain_order order; drain_order_next(&orders, &order);) {
        struct holding holding = count_holding(image, order.broker_id);
        bool is_refill = drain_order_is_refill(&order);
        if (!is_refill && holding.replicas == 0) continue;
        if (is_refill && holding.behind == 0) open.refilled = order.broker_id;
        open.has_drain |= !is_refill;
        open.rate = open.rate ? min_i64(open.rate, order.rate) : order.rate;
    }
    return open;
}

static bool is_any_share_due(const struct image *image)
{
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (note_of_broker(image, broker->id, NOTE_SHARE_DUE) && !cordon_is_closed(image, broker->id)) return true;
    return false;
}

/* Growth that waits for a broker that is down is no work: the image changes when that broker is back. */
static bool can_any_topic_grow(const struct image *image)
{
    const struct image_broker *broker = NULL;
    const struct image_topic *topic = NULL;
    uint32_t factor = safe_replication_factor(image), open = 0;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        open += image_broker_is_active(broker) && !cordon_is_closed(image, broker->id);
    for (uint32_t at = 0; factor > 1 && (topic = image_next_topic(image, &at));) {
        if (!image_configs_get(&topic->configs, NOTE_GROWS)) continue;
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            if (partition->replica_count >= factor || partition->leader == NO_LEADER || image_reassignment_get(image, topic->id, i))
                continue;
            uint32_t taken = 0;
            for (uint32_t k = 0; k < partition->replica_count; k++)
                taken +=
                    image_is_active(image, image_replicas(partition).ids[k]) && !cordon_is_closed(image, image_replicas(partition).ids[k]);
            if (taken < open) return !MUTANT("topics_do_not_grow");
        }
    }
    return false;
}

bool move_has_work(const struct image *image, const struct config *file)
{
    if (move_throttle_rate(image) || find_open_orders(image).rate || can_any_topic_grow(image)) return true;
    return is_balancer_on(image, file) && (!note_of_broker(image, NO_BROKER, NOTE_BALANCER) || is_any_share_due(image));
}

/* ---- clearing up ----------------------------------------------------------------------------------------------------- */

struct step {
    struct control *control;
    const struct move_input *input;
    struct move_outcome outcome;
    struct open_orders orders;
    bool is_balancer_on, is_calm;
    int64_t rate;
    uint32_t moves; /* under way */
};

/* A broker that restarts keeps what it has copied, so its moves wait for it until the cluster is calm. */
static bool is_move_wanted(const struct step *step, const char *kind, const struct image_reassignment *reassignment)
{
    const struct image *image = step->control->image;
    struct node_ids adding = image_adding(reassignment), removing = image_removing(reassignment);
    for (uint32_t i = 0; i < adding.count; i++)
        if (cordon_is_drained(image, adding.ids[i]) || (step->is_calm && !image_is_active(image, adding.ids[i]))) return false;
    if (strcmp(kind, NOTE_MOVE_BALANCE) == 0) return step->is_balancer_on;
    for (uint32_t i = 0; i < removing.count; i++)
        if (cordon_is_drained(image, removing.ids[i])) return true;
    return removing.count == 0;
}

/* Returns false if the new replicas are needed by now to keep enough in sync. */
static bool cancel_move(struct control *control, const struct image_topic *topic, int32_t partition)
{
    struct partition_edit edit;
    partition_edit_begin(&edit, control, topic, partition);
    return partition_edit_revert(&edit) && partition_edit_commit(&edit, control->records);
}

static void review_topic_moves(struct step *step, const struct image_topic *topic)
{
    for (uint32_t i = 0; i < topic->configs.count; i++) {
        const struct image_config *note = &topic->configs.items[i];
        int32_t partition = note_moved_partition(note->name);
        if (partition < 0) continue;
        const struct image_reassignment *reassignment = image_reassignment_get(step->control->image, topic->id, partition);
        if (reassignment && (is_move_wanted(step, note->value, reassignment) || !cancel_move(step->control, topic, partition)))
            step->moves++;
        else
            note_put_move(step->control, topic, partition, NULL);
    }
}

static void drop_drain_order(struct control *control, int32_t broker_id)
{
    struct slice orders = cordon_drain_orders(control->image), rest = drain_order_select(control->arena, orders, broker_id, false);
    if (rest.n == orders.n) return;
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", config_table[CONFIG_DRAINED_BROKERS].name,
                       rest.n ? (const char *)rest.p : NULL);
}

/* A drained broker is due its share if the drain is undone. In an upgraded cluster any broker may have been added without getting one. */
static void mark_due_brokers(const struct step *step)
{
    struct control *control = step->control;
    const struct image_broker *broker = NULL;
    bool is_first_run = step->is_balancer_on && !note_of_broker(control->image, NO_BROKER, NOTE_BALANCER);
    if (is_first_run) note_put_broker(control, NO_BROKER, NOTE_BALANCER, NOTE_BALANCER_UPGRADED);
    for (uint32_t at = 0; (broker = image_next_broker(control->image, &at));)
        if (is_first_run || cordon_is_drained(control->image, broker->id)) note_put_broker(control, broker->id, NOTE_SHARE_DUE, NOTE_SET);
}

/* ---- starting moves -------------------------------------------------------------------------------------------------- */

/* Returns false, with the reason in the outcome, if the sizes of the partitions are not known. */
static bool begin_step_plan(struct step *step, struct plan *plan)
{
    const struct control *control = step->control;
    const struct survey *survey = step->input->survey;
    step->outcome.needs_survey = survey == NULL;
    if (!survey) return false;
    const struct image_broker *silent = image_broker_get(control->image, survey_find_silent(survey, control->image));
    if (silent) {
        step->outcome.obstacle =
            arena_printf(control->arena, "broker %d does not report the sizes of its logs: check that this controller can reach %s:%u",
                         silent->id, silent->listeners[0].host, silent->listeners[0].port);
        return false;
    }
    step->outcome.bytes_left = survey_make_plan(survey, control->image, control->arena, plan);
    return true;
}

static void start_move(struct step *step, const struct plan_partition *planned, const char *kind)
{
    struct control *control = step->control;
    const struct image_topic *topic = image_topic_by_name(control->image, planned->topic);
    struct partition_edit edit;
    uint32_t during = planned->replica_count;
    partition_edit_begin(&edit, control, topic, planned->index);
    for (uint32_t i = 0; i < planned->replica_count; i++) during += !node_ids_contain(image_replicas(edit.before), planned->replicas[i]);
    if (during > REPLICAS_MAX) {
        step->outcome.obstacle = arena_printf(control->arena, "%s-%d would have more than %d replicas while it moves: give it fewer",
                                              topic->name, planned->index, REPLICAS_MAX);
        return;
    }
    /* A new target cannot drop a replica that an earlier move has added while the ISR needs it. A later step tries again. */
    if (!partition_edit_reassign(&edit, plan_replicas(planned))) return;
    partition_edit_commit(&edit, control->records);
    if (edit.after.adding_count == 0) return; /* only the preferred leader has changed */
    note_put_move(control, topic, planned->index, kind);
    step->moves += note_of_move(topic, planned->index) == NULL;
}

/* An operator's reassignment is never touched, and one to a broker that is down for good would hold the drain up for ever. */
static struct slice find_blocked_reassignment(const struct control *control, const struct plan_partition *partition)
{
    for (uint32_t i = 0; partition->is_moving && i < partition->replica_count; i++)
        if (!image_is_active(control->image, partition->replicas[i]))
            return arena_printf(
                control->arena,
                "the reassignment of %.*s-%d waits for broker %d: start it, or cancel with skiff reassign-partitions --cancel",
                SLICE_ARG(partition->topic), partition->index, partition->replicas[i]);
    return SLICE_NULL;
}

static bool are_enough_under_way(const struct step *step, const struct plan *plan, int64_t backlog)
{
    bool is_enough_for_each_broker = step->moves + 1 >= plan->broker_count;
    return step->moves >= DRAIN_MOVES_MAX || (is_enough_for_each_broker && backlog / BACKLOG_SECONDS >= step->rate);
}

/* The internal topics come first, and then the smallest partitions, so that most are safe soon. Growth does not wait for calm: until it
 * ends, a disk can lose records. */
static void start_growth(struct step *step)
{
    struct plan plan;
    const struct image *image = step->control->image;
    if (reassign_grow_internal_topics(step->control, step->control->settings->internal_replicas, DRAIN_MOVES_MAX) > 0) return;
    if (!begin_step_plan(step, &plan)) return;
    int64_t backlog = step->outcome.bytes_left;
    uint32_t factor = safe_replication_factor(image);
    for (size_t i = plan.partition_count; i-- > 0 && !are_enough_under_way(step, &plan, backlog);) {
        struct plan_partition *partition = &plan.partitions[i];
        if (!partition->grows || note_of_move(image_topic_by_name(image, partition->topic), partition->index)) continue;
        bool pauses_writes = plan_pauses_writes(partition);
        enum plan_obstacle obstacle = plan_grow(&plan, partition, factor);
        if ((obstacle == PLAN_NO_SPACE || obstacle == PLAN_LONG_PAUSE) && !step->outcome.obstacle.n)
            step->outcome.obstacle = plan_explain(step->control->arena, partition, obstacle);
        if (!partition->is_changed) continue;
        start_move(step, partition, pauses_writes ? NOTE_MOVE_RUSH : NOTE_MOVE_GROW);
        backlog += partition->bytes;
        step->outcome.news = arena_printf(step->control->arena, "topics without a chosen replication factor grow to %u replicas", factor);
    }
}

static void start_drain_moves(struct step *step)
{
    struct plan plan;
    if (!begin_step_plan(step, &plan)) return;
    int64_t backlog = step->outcome.bytes_left;
    for (size_t i = 0; i < plan.partition_count; i++) {
        struct plan_partition *partition = &plan.partitions[i];
        if (are_enough_under_way(step, &plan, backlog) &&
            !note_of_move(image_topic_by_name(step->control->image, partition->topic), partition->index))
            continue;
        enum plan_obstacle obstacle = plan_drain(&plan, partition);
        if (obstacle != PLAN_NO_OBSTACLE && !step->outcome.obstacle.n)
            step->outcome.obstacle = plan_explain(step->control->arena, partition, obstacle);
        if (!step->outcome.obstacle.n) step->outcome.obstacle = find_blocked_reassignment(step->control, partition);
        if (!partition->is_changed) continue;
        start_move(step, partition, plan_pauses_writes(partition) ? NOTE_MOVE_RUSH : NOTE_MOVE_DRAIN);
        backlog += partition->bytes;
    }
}

/* Why the balancer starts nothing now; null if it may. */
static struct slice find_balancer_hindrance(const struct step *step)
{
    const struct control *control = step->control;
    const struct image_broker *broker = NULL;
    if (map_count(&control->image->reassignments) > step->moves) return SLICE_LITERAL("the balancer waits for other reassignments to end");
    for (uint32_t at = 0; (broker = image_next_broker(control->image, &at));)
        if (!image_broker_is_active(broker) && !cordon_is_drained(control->image, broker->id))
            return arena_printf(control->arena, "the balancer waits for broker %d: start it, or run skiff node remove %d", broker->id,
                                broker->id);
    return SLICE_NULL;
}

static void finish_share(struct step *step, const struct plan_broker *broker)
{
    note_put_broker(step->control, broker->id, NOTE_SHARE_DUE, NULL);
    step->outcome.news =
        arena_printf(step->control->arena, "broker %d has its share: %lld replicas with %lld bytes, %lld leaderships", broker->id,
                     (long long)broker->load.replicas, (long long)broker->load.bytes, (long long)broker->load.leaders);
}

/* The balancer works in rounds: it plans the next moves when all of the last ones have ended. */
static void start_balancer_round(struct step *step)
{
    struct plan plan;
    int64_t backlog = 0;
    step->outcome.news = find_balancer_hindrance(step);
    if (step->outcome.news.n || !begin_step_plan(step, &plan) || step->moves > 0) return;
    for (uint32_t count = 0; count < BALANCE_MOVES_MAX && backlog / BACKLOG_SECONDS < step->rate; count++) {
        const struct plan_broker *receiver = plan_next_due(&plan);
        ASSERT(receiver); /* an open broker is due, and all of them are active */
        int64_t before = receiver->load.bytes;
        if (!plan_share(&plan, receiver)) {
            if (count == 0) finish_share(step, receiver);
            break;
        }
        backlog += receiver->load.bytes - before;
        step->outcome.news = arena_printf(step->control->arena, "the balancer gives broker %d its share, at %lld bytes a second",
                                          receiver->id, (long long)step->rate);
    }
    for (size_t i = 0; i < plan.partition_count; i++)
        if (plan.partitions[i].is_changed) start_move(step, &plan.partitions[i], NOTE_MOVE_BALANCE);
}

struct move_outcome move_step(struct control *control, const struct move_input *input)
{
    const struct image *image = control->image;
    const struct image_topic *topic = NULL;
    struct step step = {.control = control,
                        .input = input,
                        .orders = find_open_orders(image),
                        .is_balancer_on = is_balancer_on(image, control->settings->file),
                        .is_calm = input->calm_ms >= balancer_number(control, CONFIG_BALANCER_DELAY_MS)};
    step.rate = step.orders.rate ? step.orders.rate : balancer_number(control, CONFIG_BALANCER_BYTES_PER_SECOND);
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));) review_topic_moves(&step, topic);
    if (step.orders.refilled != NO_BROKER) drop_drain_order(control, step.orders.refilled);
    mark_due_brokers(&step);
    bool is_balancing = !step.orders.rate && step.is_balancer_on && step.is_calm && is_any_share_due(image);
    /* A plan is made from the image, which does not have the records of this step yet. */
    bool is_image_current = records_is_empty(control->records);
    if (is_image_current && step.orders.has_drain) start_drain_moves(&step);
    if (is_image_current && records_is_empty(control->records) && can_any_topic_grow(image)) start_growth(&step);
    if (is_image_current && records_is_empty(control->records) && is_balancing) start_balancer_round(&step);
    /* The rate stays between the rounds, because a change of it makes each broker look at all its replicas. */
    bool needs_rate = step.orders.rate || step.moves || (is_balancing && move_throttle_rate(image));
    note_put_broker(control, NO_BROKER, NOTE_MOVE_RATE,
                    needs_rate ? (const char *)arena_printf(control->arena, "%lld", (long long)step.rate).p : NULL);
    records_cut(control->records);
    return step.outcome;
}

/* ---- brokers that come and go ---------------------------------------------------------------------------------------- */

void move_on_broker_added(struct control *control, int32_t broker_id)
{
    note_put_broker(control, broker_id, NOTE_REMOVED, NULL);
    if (control->image->partition_count > 0) note_put_broker(control, broker_id, NOTE_SHARE_DUE, NOTE_SET);
}

struct refusal move_check_removal(struct control *control, int32_t broker_id)
{
    int64_t replicas = cordon_is_drained(control->image, broker_id) ? count_holding(control->image, broker_id).replicas : 0;
    if (replicas == 0) return NOT_REFUSED;
    return REFUSE(control, POLICY_VIOLATION, "Broker %d is being drained and still has %lld replica(s). Wait with: skiff node drain %d",
                  broker_id, (long long)replicas, broker_id);
}

void move_on_broker_removed(struct control *control, const struct image_broker *broker)
{
    char directory[UUID_TEXT_SIZE];
    uuid_text(broker->directories[0], directory);
    if (cordon_is_drained(control->image, broker->id)) note_put_broker(control, broker->id, NOTE_REMOVED, directory);
    note_put_broker(control, broker->id, NOTE_SHARE_DUE, NULL);
    note_put_broker(control, broker->id, NOTE_CORDONED, NULL);
    note_put_broker(control, broker->id, NOTE_DEMOTION, NULL);
    drop_drain_order(control, broker->id);
}
