#include "controller/control/move_survey.h"

#include "common/checked.h"
#include "common/config/drain_order.h"
#include "common/config/topic_config.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/safe_defaults.h"

#define LOG_BYTES_MAX (INT64_C(1) << 44) /* a broker's word is cut to this, so that sums fit */

struct surveying {
    const struct image *image;
    struct arena *arena;
    struct plan *plan;
    struct map first_partitions; /* topic name -> struct plan_partition, followed by the others of the topic */
    int64_t bytes_left;
};

static const struct survey_answer *find_survey_answer(const struct survey *survey, int32_t broker_id)
{
    for (size_t i = 0; i < survey->count; i++)
        if (survey->answers[i].broker_id == broker_id) return &survey->answers[i];
    return NULL;
}

int32_t survey_find_silent(const struct survey *survey, const struct image *image)
{
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (image_broker_is_active(broker) && !find_survey_answer(survey, broker->id)) return broker->id;
    return NO_BROKER;
}

/* ---- partitions ------------------------------------------------------------------------------------------------------ */

static bool is_topic_pinned(const struct image_topic *topic)
{
    struct slice wish = slice_str(image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_BALANCER_ENABLE].name));
    if (slice_equal_str(wish, "true")) return false;
    return slice_equal_str(wish, "false") || image_configs_get(&topic->configs, NOTE_PINNED);
}

static void add_surveyed_topic(struct surveying *s, const struct image_topic *topic)
{
    struct plan_partition common = {.topic = slice_make(topic->name, topic->name_size),
                                    .min_isr = image_min_isr_configured(s->image, topic),
                                    .is_pinned = is_topic_pinned(topic),
                                    .grows = image_configs_get(&topic->configs, NOTE_GROWS) != NULL};
    map_put(&s->first_partitions, common.topic, &s->plan->partitions[s->plan->partition_count]);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *now = &topic->partitions[i];
        const struct image_reassignment *reassignment = image_reassignment_get(s->image, topic->id, i);
        struct plan_partition *partition = &s->plan->partitions[s->plan->partition_count++];
        *partition = common;
        partition->index = i;
        partition->replica_count = now->replica_count - image_removing(reassignment).count;
        partition->replicas = arena_calloc(s->arena, (size_t)max_i64(partition->replica_count, SAFE_REPLICAS), sizeof *partition->replicas);
        memcpy(partition->replicas, image_replicas(now).ids, partition->replica_count * sizeof *partition->replicas);
        partition->has_leader = now->leader != NO_LEADER;
        partition->is_in_sync = now->isr_count == now->replica_count;
        /* A move of the controller's own may get another target: it might never end if one of its brokers has died. */
        partition->is_moving = reassignment && !note_of_move(topic, i);
    }
}

/* ---- logs ------------------------------------------------------------------------------------------------------------ */

struct surveyed_log {
    struct plan_broker *broker;
    const struct image_topic *topic;
    struct plan_partition *partition;
    int64_t bytes;
};
typedef void surveyed_log_fn(struct surveying *s, const struct surveyed_log *log);

/* A broker may name topics and partitions that the image no longer has. */
static void visit_topic_logs(struct surveying *s, struct plan_broker *broker, const struct describe_log_dirs_response_topics *told,
                             surveyed_log_fn *visit)
{
    const struct image_topic *topic = image_topic_by_name(s->image, told->name);
    struct plan_partition *first = map_get(&s->first_partitions, told->name);
    for (int32_t i = 0; topic && i < told->partitions_count; i++) {
        if (told->partitions[i].is_future_key) continue;
        int32_t index = told->partitions[i].partition_index;
        int64_t bytes = min_i64(max_i64(told->partitions[i].partition_size, 0), LOG_BYTES_MAX);
        if (index >= 0 && index < topic->partition_count) visit(s, &(struct surveyed_log){broker, topic, &first[index], bytes});
    }
}

static void visit_surveyed_logs(struct surveying *s, const struct survey *survey, surveyed_log_fn *visit)
{
    for (size_t b = 0; b < s->plan->broker_count; b++) {
        struct plan_broker *broker = &s->plan->brokers[b];
        const struct survey_answer *answer = find_survey_answer(survey, broker->id);
        for (int32_t d = 0; answer && d < answer->dirs.results_count; d++)
            for (int32_t t = 0; t < answer->dirs.results[d].topics_count; t++)
                visit_topic_logs(s, broker, &answer->dirs.results[d].topics[t], visit);
    }
}

static void take_partition_size(struct surveying *, const struct surveyed_log *log)
{
    log->partition->bytes = max_i64(log->partition->bytes, log->bytes);
}

/* A replica that is being added will grow to the size of its partition. */
static void reserve_missing_bytes(struct surveying *s, const struct surveyed_log *log)
{
    const struct plan_partition *partition = log->partition;
    if (!node_ids_contain(image_adding(image_reassignment_get(s->image, log->topic->id, partition->index)), log->broker->id)) return;
    log->broker->free_bytes -= partition->bytes - log->bytes;
    if (note_of_move(log->topic, partition->index)) s->bytes_left += partition->bytes - log->bytes;
}

/* ---- brokers --------------------------------------------------------------------------------------------------------- */

static void add_surveyed_broker(struct surveying *s, const struct survey *survey, int32_t id)
{
    const struct image_broker *registered = image_broker_get(s->image, id);
    const struct survey_answer *answer = find_survey_answer(survey, id);
    struct drain_order order = {.successor = NO_BROKER};
    bool is_drained = drain_order_find(cordon_drain_orders(s->image), id, &order) && !drain_order_is_refill(&order);
    s->plan->brokers[s->plan->broker_count++] = (struct plan_broker){.id = id,
                                                                     .rack = registered ? slice_str(registered->rack) : SLICE_NULL,
                                                                     .is_active = image_broker_is_active(registered),
                                                                     .is_closed = cordon_is_closed(s->image, id),
                                                                     .is_drained = is_drained,
                                                                     .is_due = note_of_broker(s->image, id, NOTE_SHARE_DUE) != NULL,
                                                                     .successor = order.successor,
                                                                     .free_bytes = answer ? plan_free_bytes(&answer->dirs) : 0};
}

/* Kafka's tools can unregister a broker that partitions still name, and such a broker can be drained, too. */
static void add_surveyed_brokers(struct surveying *s, const struct survey *survey)
{
    struct slice orders = cordon_drain_orders(s->image);
    const struct image_broker *broker = NULL;
    s->plan->brokers = arena_calloc(s->arena, map_count(&s->image->brokers) + (orders.n + 1) / 2, sizeof *s->plan->brokers);
    for (uint32_t at = 0; (broker = image_next_broker(s->image, &at));) add_surveyed_broker(s, survey, broker->id);
    for (struct drain_order order; drain_order_next(&orders, &order);)
        if (!image_broker_get(s->image, order.broker_id) && !drain_order_is_refill(&order)) add_surveyed_broker(s, survey, order.broker_id);
}

int64_t survey_make_plan(const struct survey *survey, const struct image *image, struct arena *arena, struct plan *plan)
{
    struct surveying s = {.image = image, .arena = arena, .plan = plan};
    const struct image_topic *topic = NULL;
    *plan = (struct plan){.partitions = arena_calloc(arena, (size_t)image->partition_count, sizeof *plan->partitions)};
    map_init(&s.first_partitions, image_seed(image));
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));) add_surveyed_topic(&s, topic);
    add_surveyed_brokers(&s, survey);
    visit_surveyed_logs(&s, survey, take_partition_size);
    visit_surveyed_logs(&s, survey, reserve_missing_bytes);
    map_deinit(&s.first_partitions);
    plan_begin(plan);
    return s.bytes_left;
}
