/* The life of a queue: its settings, and the way of its state from and to the coordinator. See queues_internal.h.
 *
 * No record is accepted twice (S-ONCE):
 *
 *  1. An acceptance is answered when the coordinator has committed it, and it is never taken back there (share_progress_merge()).
 *
 *  2. A queue hands out records only after it has read the state. That read fences the leaders before it.
 *
 *  3. When a save fails, the queue fails all acknowledgements that wait, and reads the state again. */
#include "broker/coordinators/share/queues_internal.h"

#include "broker/cluster/group_settings.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/features.h"

#define STATE_TIMEOUT_MS 20000 /* below the 30 s that clients wait for an answer */
#define RELOAD_PAUSE_US  100000
#define STATE_TRUST_US   5000000 /* after the coordinator's last answer; then a fetch asks whether the offsets were reset */
#define FETCH_PAUSE_US   250000  /* so does the first fetch after such a pause, in which the group may have been empty */
#define CLOCK_STEP_MS    1000    /* a wall clock that has moved this far against the monotonic clock has been set */

enum kafka_error queues_check_leader(const struct queues *queues, struct share_target target)
{
    const struct image_topic *topic = image_topic_by_id(queues->options.image, target.topic_id);
    if (!topic) return KAFKA_UNKNOWN_TOPIC_ID;
    if (target.partition < 0 || target.partition >= topic->partition_count) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    return topic->partitions[target.partition].leader == queues->options.node_id && !queues->is_stopped ? KAFKA_NONE
                                                                                                        : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

void queue_wake(struct queue *queue)
{
    if (!list_is_linked(&queue->in_awake)) list_push_back(&queue->queues->awake, &queue->in_awake);
    soon_ask(&queue->queues->work);
}

/* ---- settings ---- */

/* The records are read again, to find out anew when each is due. */
static void forget_due_times(struct queue *queue)
{
    queue_drop_chunk(queue);
    if (queue->phase != QUEUE_SERVING) return;
    queue_read_cancel(&queue->read);
    share_window_forget_delays(&queue->window);
}

/* Due times are kept on the monotonic clock. If they were worked out while the wall clock was wrong, they are wrong by as much. */
static void follow_wall_clock(struct queue *queue)
{
    struct env *env = queue->queues->env;
    if (!queue->heeds_headers && queue->delay_ms == 0) return;
    int64_t offset_ms = env_wall_ms(env) - env_now_us(env) / 1000;
    if (offset_ms > queue->wall_offset_ms - CLOCK_STEP_MS && offset_ms < queue->wall_offset_ms + CLOCK_STEP_MS) return;
    queue->wall_offset_ms = offset_ms;
    forget_due_times(queue);
}

/* A chunk was read under the old settings. */
void queue_look_at_settings(struct queue *queue)
{
    const struct image *image = queue->queues->options.image;
    const struct config *config = queue->queues->options.config;
    const struct image_topic *topic = image_topic_by_id(image, queue->key.topic_id);
    struct slice group = queue->key.group;
    if (queue->settings_index == image->index || !topic) return;
    bool had_dead_letters = queue->rules.has_dead_letters;
    queue->settings_index = image->index;
    queue->rules = (struct share_rules){
        .delivery_limit = group_settings_number(image, config, group, GROUP_CONFIG_SHARE_DELIVERY_COUNT_LIMIT),
        .locks_max = group_settings_number(image, config, group, GROUP_CONFIG_SHARE_PARTITION_MAX_RECORD_LOCKS),
        .lock_ms = group_settings_number(image, config, group, GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS),
        .backoff_ms = group_settings_number(image, config, group, GROUP_CONFIG_SHARE_DELIVERY_BACKOFF_MS),
        .may_renew = group_settings_is(image, group, GROUP_CONFIG_SHARE_RENEW_ACKNOWLEDGE_ENABLE, "true"),
        .has_dead_letters = queue_has_letter_topic(queue, topic),
    };
    bool is_committed = group_settings_reads_committed(image, config, group);
    bool heeds_headers = topic_own_number(topic, TOPIC_CONFIG_SHARE_DELAY_HEADERS_ENABLE);
    int64_t delay_ms = topic_own_number(topic, TOPIC_CONFIG_SHARE_DELAY_MS);
    if (queue->rules.has_dead_letters != had_dead_letters) queue_drop_chunk(queue);
    if (is_committed != queue->is_committed || heeds_headers != queue->heeds_headers || delay_ms != queue->delay_ms)
        forget_due_times(queue);
    queue->is_committed = is_committed;
    queue->heeds_headers = heeds_headers;
    queue->delay_ms = delay_ms;
}

/* ---- the state ---- */

static struct share_part *first_saver(const struct queue *queue)
{
    struct list_node *node = list_first(&queue->savers);
    return node ? CONTAINER_OF(node, struct share_part, in_savers) : NULL;
}

void queue_unload(struct queue *queue, enum kafka_error error)
{
    for (struct share_part *part; (part = first_saver(queue));) share_part_saved(part, error);
    state_call_cancel(&queue->state);
    share_progress_deinit(&queue->state.request.progress);
    queue_read_cancel(&queue->read);
    queue_cancel_letters(queue);
    queue_drop_chunk(queue);
    share_window_deinit(&queue->window);
    queue->phase = QUEUE_UNLOADED;
    queue_wake(queue);
}

void queue_resign(struct queue *queue, enum kafka_error error)
{
    for (struct list_node *node; (node = list_first(&queue->fetchers));)
        share_part_stop_fetching(CONTAINER_OF(node, struct share_part, in_fetchers), error);
    queue_unload(queue, error);
}

/* Fetches go on waiting: clients end at errors about a coordinator there. */
static void unload_after_failure(struct queue *queue, enum kafka_error error)
{
    struct queues *queues = queue->queues;
    const struct image_topic *topic = image_topic_by_id(queues->options.image, queue->key.topic_id);
    bool is_fenced = error == KAFKA_FENCED_LEADER_EPOCH || error == KAFKA_FENCED_STATE_EPOCH;
    if (!is_fenced && topic && !queues->is_stopped)
        log_line_limited(
            env_logger(queues->env), &queues->state_log, env_now_us(queues->env), "states of share groups", "queues",
            "share group %.*s cannot read or save its state of %s-%d: %s", SLICE_ARG(queue->key.group), topic->name, queue->key.partition,
            error == KAFKA_INVALID_REQUEST ? "it has none, since no member has subscribed to the topic" : kafka_error_name(error));
    queue->pause_until_us = env_now_us(queues->env) + RELOAD_PAUSE_US;
    queue_unload(queue, is_fenced ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_COORDINATOR_NOT_AVAILABLE);
}

static void on_queue_state(struct state_call *call, int64_t now_us);

static void ask_for_state(struct queue *queue, enum state_op op, struct share_progress progress)
{
    queue->state = (struct state_call){.request = {.op = op,
                                                   .key = queue->key,
                                                   .state_epoch = queue->state_epoch,
                                                   .leader_epoch = queue->leader_epoch,
                                                   .created_ms = queue->state_created_ms,
                                                   .progress = progress},
                                       .timeout_ms = STATE_TIMEOUT_MS,
                                       .done = on_queue_state};
    state_call_start(&queue->queues->states, &queue->state);
}

/* The end of the log is looked up before a time, and stands in if no record is that new. The other way round one could slip between. */
static void on_queue_placed(struct queue *queue, const struct read_wish *wish, const struct read_outcome *outcome)
{
    int64_t age_ms = group_settings_reset_age(queue->queues->options.image, queue->key.group);
    if (outcome->error) {
        queue->pause_until_us = env_now_us(queue->queues->env) + RELOAD_PAUSE_US;
        queue_unload(queue, outcome->error);
        return;
    }
    if (outcome->offset >= 0) queue->placed = outcome->offset;
    if (wish->offset == LIST_OFFSETS_LATEST && age_ms != RESET_TO_LATEST) {
        int64_t timestamp = age_ms == RESET_TO_EARLIEST ? LIST_OFFSETS_EARLIEST : max_i64(env_wall_ms(queue->queues->env) - age_ms, 0);
        queue_read_start(queue, &queue->read, (struct read_wish){.offset = timestamp, .is_lookup = true}, on_queue_placed);
        return;
    }
    queue->phase = QUEUE_STARTING;
    if (MUTANT("share_start_not_saved")) {
        share_window_init(&queue->window, &(struct share_progress){.start = queue->placed}, &queue->queues->counters);
        queue->phase = QUEUE_SERVING;
        return;
    }
    ask_for_state(queue, STATE_WRITE, (struct share_progress){.start = queue->placed, .over_count = SHARE_UNKNOWN});
}

/* A group's offsets are reset while it has no members, and nobody tells the leaders. The session of a former member can keep a queue
 * meanwhile. At the end of its log that queue saves nothing, and so would not find out. */
void queue_check_for_reset(struct queue *queue, bool is_new_user)
{
    int64_t now_us = env_now_us(queue->queues->env);
    bool has_paused = list_is_empty(&queue->fetchers) && now_us - queue->fetch_ended_us > FETCH_PAUSE_US;
    bool is_due = is_new_user || has_paused || now_us - queue->answered_us > STATE_TRUST_US;
    if (is_due && queue->phase == QUEUE_SERVING && !state_call_is_running(&queue->state) && !MUTANT("share_misses_reset"))
        ask_for_state(queue, STATE_SUMMARY, (struct share_progress){0});
}

static bool is_checking_for_reset(const struct queue *queue)
{
    return state_call_is_running(&queue->state) && queue->state.request.op == STATE_SUMMARY;
}

/* The epochs of a new group of the same name begin again, so the epoch alone does not tell its state from the old one. */
static void on_queue_summary(struct queue *queue, const struct state_request *summary)
{
    if (summary->state_epoch != queue->state_epoch || summary->progress.start != queue->stored_start ||
        max_i32(summary->progress.over_count, 0) < queue->stored_over_count)
        queue_unload(queue, KAFKA_NOT_LEADER_OR_FOLLOWER);
    queue_wake(queue);
}

static void on_queue_state(struct state_call *call, int64_t now_us)
{
    struct queue *queue = CONTAINER_OF(call, struct queue, state);
    struct state_request *request = &call->request;
    queue->answered_us = now_us;
    if (request->error && !(request->op == STATE_WRITE && MUTANT("share_ignores_failed_save"))) {
        unload_after_failure(queue, request->error);
        return;
    }
    if (request->op == STATE_SUMMARY) {
        on_queue_summary(queue, request);
        return;
    }
    queue->state_epoch = request->state_epoch;
    queue->state_created_ms = request->created_ms;
    queue->stored_start = request->progress.start;
    queue->stored_over_count = request->progress.over_count;
    if (queue->phase == QUEUE_SERVING)
        queue->window.saves_done = queue->window.saves_begun;
    else if (request->progress.start == SHARE_UNKNOWN) {
        queue->phase = QUEUE_PLACING;
        queue_read_start(queue, &queue->read, (struct read_wish){.offset = LIST_OFFSETS_LATEST, .is_lookup = true}, on_queue_placed);
    } else {
        share_window_init(&queue->window, &request->progress, &queue->queues->counters);
        queue->phase = QUEUE_SERVING;
    }
    share_progress_deinit(&request->progress);
    queue_wake(queue);
}

static void load_queue(struct queue *queue)
{
    queue->phase = QUEUE_LOADING;
    queue->leader_epoch = image_partition_get(queue->queues->options.image, queue->key.topic_id, queue->key.partition)->leader_epoch;
    ask_for_state(queue, STATE_READ, (struct share_progress){0});
}

/* Changes that come during a save share the next one. */
static void save_queue(struct queue *queue)
{
    for (struct share_part *part; (part = first_saver(queue)) && (part->save <= queue->window.saves_done || MUTANT("share_answers_early"));)
        share_part_saved(part, KAFKA_NONE);
    if (queue->window.has_unsaved && !state_call_is_running(&queue->state))
        ask_for_state(queue, STATE_WRITE, share_window_begin_save(&queue->window));
}

/* ---- life ---- */

static void on_queue_timer(struct env_timer *timer, int64_t) { queue_wake(CONTAINER_OF(timer, struct queue, timer)); }

struct queue *queue_find(struct queues *queues, struct slice group, struct share_target target, bool must_exist)
{
    struct state_key key = {group, target.topic_id, target.partition};
    struct writer name;
    writer_init(&name, 64);
    state_key_write(&key, &name);
    struct queue *queue = map_get(&queues->all, writer_slice(&name));
    if (queue || !must_exist) {
        writer_deinit(&name);
        return queue;
    }
    queue = mem_alloc(sizeof *queue);
    *queue = (struct queue){.queues = queues, .key = key, .name = name, .settings_index = -1};
    queue->key.group.p = writer_slice(&queue->name).p + sizeof(int16_t); /* behind its length */
    list_init(&queue->fetchers);
    list_init(&queue->savers);
    env_timer_init(&queue->timer, on_queue_timer);
    map_put(&queues->all, writer_slice(&queue->name), queue);
    return queue;
}

void queue_destroy(struct queue *queue)
{
    ASSERT(queue->users == 0);
    queue_resign(queue, KAFKA_NOT_LEADER_OR_FOLLOWER);
    list_remove(&queue->in_awake);
    env_timer_clear(queue->queues->env, &queue->timer);
    map_remove(&queue->queues->all, writer_slice(&queue->name));
    writer_deinit(&queue->name);
    mem_free(queue);
}

static bool is_queue_needed(const struct queue *queue)
{
    if (queue->users > 0 || !list_is_empty(&queue->fetchers)) return true;
    return queue->phase == QUEUE_SERVING && (state_call_is_running(&queue->state) || share_window_is_in_use(&queue->window));
}

void work_on_queue(struct queue *queue, int64_t now_us)
{
    int64_t wake_us = INT64_MAX;
    queue_look_at_settings(queue);
    follow_wall_clock(queue);
    if (queue->phase == QUEUE_UNLOADED && !list_is_empty(&queue->fetchers) && now_us >= queue->pause_until_us) load_queue(queue);
    if (queue->phase == QUEUE_SERVING) {
        share_window_tick(&queue->window, &queue->rules, now_us / 1000);
        if (!is_checking_for_reset(queue)) queue_serve_fetchers(queue, now_us);
    }
    if (queue->phase == QUEUE_SERVING) {
        queue_write_letters(queue, now_us);
        save_queue(queue);
        int64_t deadline_ms = share_window_deadline(&queue->window);
        if (deadline_ms < INT64_MAX / 1000) wake_us = deadline_ms * 1000;
    }
    if (queue->pause_until_us > now_us) wake_us = min_i64(wake_us, queue->pause_until_us);
    if (queue->letters.pause_until_us > now_us) wake_us = min_i64(wake_us, queue->letters.pause_until_us);
    if (!is_queue_needed(queue))
        queue_destroy(queue);
    else if (wake_us < INT64_MAX)
        env_timer_set(queue->queues->env, &queue->timer, wake_us);
}
