/* See queues.h. */
#include "broker/coordinators/share/queues_internal.h"

#include "common/array.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"

#define ROUND_QUEUES_MAX 1000 /* then the loop reads its sockets */

/* Only those that are awake now: work may wake a queue again. */
static void work_on_queues(struct soon *soon, int64_t now_us)
{
    struct queues *queues = CONTAINER_OF(soon, struct queues, work);
    struct list awake;
    list_init(&awake);
    size_t count = 0;
    for (struct list_node *node; count < ROUND_QUEUES_MAX && (node = list_pop_front(&queues->awake)); count++) list_push_back(&awake, node);
    bool has_more = !list_is_empty(&queues->awake);
    for (struct list_node *node; (node = list_pop_front(&awake));) work_on_queue(CONTAINER_OF(node, struct queue, in_awake), now_us);
    share_calls_answer(queues, now_us);
    soon_cancel(soon); /* so that the next round comes after the reads that this one has begun */
    if (has_more)
        soon_yield(soon);
    else if (!list_is_empty(&queues->awake) || !list_is_empty(&queues->due))
        soon_ask(soon);
}

struct queues *queues_create(const struct queues_options *options)
{
    struct queues *queues = mem_alloc(sizeof *queues);
    *queues = (struct queues){.options = *options, .env = options->env, .seed = image_seed(options->image)};
    queues->coordinator.shell = (struct coordinator_shell){.env = options->env,
                                                           .image = options->image,
                                                           .replicas = options->replicas,
                                                           .controller = options->controller,
                                                           .node_id = options->node_id};
    queues->coordinator.rewrite_bytes_min = config_number(options->config, CONFIG_OFFSETS_TOPIC_SNAPSHOT_MIN_BYTES) / 4;
    queues->coordinator.pool.size = config_budget(options->config, BUDGET_SHARE_STATE_BYTES);
    env_budgets(options->env)->pools[BUDGET_SHARE_STATE_BYTES] = &queues->coordinator.pool;
    state_coordinator_init(&queues->coordinator);
    queues->states =
        (struct state_caller){.coordinator = &queues->coordinator, .create_topic = options->create_topic, .user = options->user};
    state_caller_init(&queues->states);
    queues->peers = peers_create(replica_manager_network(options->replicas), (struct peer_options){.purpose = "share-groups"});
    map_init(&queues->all, queues->seed);
    map_init(&queues->sessions, queues->seed);
    map_init(&queues->connections, queues->seed);
    list_init(&queues->awake);
    list_init(&queues->due);
    list_init(&queues->chunks);
    soon_init(&queues->work, options->env, work_on_queues);
    return queues;
}

/* If the epoch has risen by one and this broker still leads, no other one has led in between, and the members keep their records. */
static void follow_leadership(struct queue *queue)
{
    struct share_target target = {queue->key.topic_id, queue->key.partition};
    enum kafka_error error = queues_check_leader(queue->queues, target);
    if (error) {
        if (!MUTANT("share_window_outlives_leader") || queue->phase != QUEUE_SERVING) queue_resign(queue, error);
        return;
    }
    int32_t epoch = image_partition_get(queue->queues->options.image, target.topic_id, target.partition)->leader_epoch;
    if (epoch > queue->leader_epoch + 1 && !MUTANT("share_window_outlives_leader")) queue_unload(queue, KAFKA_NOT_LEADER_OR_FOLLOWER);
    queue->leader_epoch = epoch;
    queue_wake(queue); /* its settings may have changed */
}

void queues_apply(struct queues *queues, const struct image_delta *delta, int64_t now_us)
{
    state_coordinator_apply(&queues->coordinator, delta, now_us);
    if (shell_topic(&queues->coordinator.shell)) coordinator_caller_reroute(&queues->states.calls);
    MAP_FOR_EACH (&queues->all, struct queue, queue) follow_leadership(queue);
}

void queues_stop(struct queues *queues, int64_t now_us)
{
    queues->is_stopped = true;
    MAP_FOR_EACH (&queues->all, struct queue, queue) queue_resign(queue, KAFKA_NOT_LEADER_OR_FOLLOWER);
    shell_stop(&queues->coordinator.shell, now_us);
    coordinator_caller_stop(&queues->states.calls, now_us);
    share_calls_answer(queues, now_us);
}

void queues_destroy(struct queues *queues)
{
    if (!queues) return;
    MAP_FOR_EACH (&queues->sessions, struct share_session, session) share_session_close(session);
    MAP_FOR_EACH (&queues->all, struct queue, queue) queue_destroy(queue);
    soon_cancel(&queues->work);
    map_deinit(&queues->all);
    map_deinit(&queues->sessions);
    map_deinit(&queues->connections);
    peers_destroy(queues->peers);
    state_caller_deinit(&queues->states);
    state_coordinator_deinit(&queues->coordinator);
    mem_free(queues);
}

struct state_caller *queues_states(struct queues *queues) { return &queues->states; }
struct peers *queues_peers(struct queues *queues) { return queues->peers; }

int64_t queues_count_waiting_letters(const struct queues *queues)
{
    int64_t count = 0;
    MAP_FOR_EACH (&queues->all, const struct queue, queue) count += queue_count_waiting_letters(queue, env_now_us(queues->env));
    return count;
}

void queues_measure(const struct queues *queues, struct metrics *metrics)
{
    const struct share_counters *c = &queues->counters;
    const struct {
        const char *event;
        uint64_t count;
    } counts[] = {{"delivered", c->delivered},
                  {"accepted", c->accepted},
                  {"released", c->released},
                  {"rejected", c->rejected},
                  {"expired", c->expired},
                  {"archived", c->archived},
                  {"dead_letter", queues->letter_count},
                  {"dead_letter_lost", queues->lost_letter_count}};
    metrics_put(metrics, METRIC_SHARE_SESSIONS, map_count(&queues->sessions));
    metrics_put(metrics, METRIC_SHARE_WAITING_LETTERS, (double)queues_count_waiting_letters(queues));
    metrics_put(metrics, METRIC_SHARE_QUEUES, map_count(&queues->all));
    for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
        struct slice label = slice_str(counts[i].event);
        metrics_put_labelled(metrics, METRIC_SHARE_RECORDS, &label, (double)counts[i].count);
    }
}
