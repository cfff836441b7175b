/* When the epoch of a consumer group rises, and how its members get their targets. See consumer_group.h, assignor.h. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/checked.h"

#include <stdlib.h>

#define ASSIGNED_PAIRS_PER_MS 1000 /* of member and topic: the assignor pauses about five times as long as its worst run takes */

/* ---- the group epoch ---- */

static uint64_t hash_topic_racks(const struct group_cluster *cluster, const struct known_topic *topic)
{
    uint64_t hash = 0;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        struct slice rack;
        for (uint32_t r = 0; !slice_is_null(rack = cluster->replica_rack(cluster, topic, p, r)); r++)
            if (rack.n) hash += map_hash((uint64_t)p, rack);
    }
    return hash;
}

/* The hash is a sum with fixed seeds, so each coordinator finds the same. */
int64_t consumer_hash_topics(const struct group_cluster *cluster, const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    if (consumer->hashed_version == cluster->version && !consumer->topics.is_changed) return consumer->topics_hash;
    uint64_t hash = 0;
    MAP_FOR_EACH (&consumer->topics.keys, const struct counted_key, name) {
        struct known_topic topic;
        if (!cluster->topic_by_name(cluster, counted_key_text(name), &topic)) continue;
        uint64_t racks = consumer->rack_count > 0 ? hash_topic_racks(cluster, &topic) : 0;
        hash += map_hash((uint64_t)topic.partition_count + racks, MAP_KEY(&topic.id));
    }
    return (int64_t)hash;
}

static void note_topics_hashed(const struct group_cluster *cluster, struct consumer_group *consumer)
{
    consumer->hashed_version = cluster->version;
    consumer->topics.is_changed = false;
}

void consumer_remember(struct group_shard *shard, struct group *group, enum rebalance_cause cause, const struct consumer_member *member)
{
    group_add_reason(shard, group, cause, group->consumer->epoch, member ? member->id : SLICE_NULL, member ? member->heard_ms : 0,
                     SLICE_NULL);
}

void consumer_raise_epoch(struct group_shard *shard, struct group *group)
{
    struct consumer_group *consumer = group->consumer;
    int32_t epoch = consumer->epoch == INT32_MAX ? CONSUMER_FIRST_EPOCH : consumer->epoch + 1;
    group->consumer->type->write_epoch(shard, group, epoch, group->consumer->type->hash_topics(shard->config->cluster, group));
    note_topics_hashed(shard->config->cluster, consumer);
    shard->counters.epochs[consumer->kind]++;
}

void consumer_look_at_topics(struct group_shard *shard, struct group *group)
{
    if (group->consumer->type->hash_topics(shard->config->cluster, group) == group->consumer->topics_hash) {
        note_topics_hashed(shard->config->cluster, group->consumer);
        return;
    }
    consumer_remember(shard, group, REBALANCE_TOPICS_CHANGED, NULL);
    consumer_raise_epoch(shard, group);
}

/* ---- the question to the assignor ---- */

enum assignor consumer_assignor(const struct group_shard *shard, const struct consumer_group *consumer)
{
    const struct group_config *config = shard->config;
    uint32_t votes[ASSIGNOR_COUNT + 1] = {0};
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        if (member->profile.assignor.n) votes[assignor_find(member->profile.assignor)]++;
    enum assignor winner = config->assignors[0];
    for (uint32_t i = 1; i < config->assignor_count; i++)
        if (votes[config->assignors[i]] > votes[winner]) winner = config->assignors[i];
    return winner;
}

/* Static members come first, by their instance ids, so that they keep their ranges when their member ids change. */
static int compare_planned_members(const void *left, const void *right)
{
    const struct consumer_member *a = *(struct consumer_member *const *)left, *b = *(struct consumer_member *const *)right;
    int order = slice_is_null(a->profile.instance_id) - slice_is_null(b->profile.instance_id);
    if (!order) order = slice_compare(a->profile.instance_id, b->profile.instance_id);
    return order ? order : slice_compare(a->id, b->id);
}

static int compare_planned_topics(const void *a, const void *b)
{
    return slice_compare(((const struct known_topic *)a)->name, ((const struct known_topic *)b)->name);
}

static void plan_subscribed_topics(struct target_plan *plan, const struct consumer_group *consumer)
{
    plan->topics = arena_calloc(plan->arena, map_count(&consumer->topics.keys), sizeof *plan->topics);
    MAP_FOR_EACH (&consumer->topics.keys, const struct counted_key, name)
        plan->topic_count += plan->cluster->topic_by_name(plan->cluster, counted_key_text(name), &plan->topics[plan->topic_count]);
    qsort(plan->topics, plan->topic_count, sizeof *plan->topics, compare_planned_topics);
    plan->spec_topics = arena_calloc(plan->arena, plan->topic_count, sizeof *plan->spec_topics);
    for (uint32_t t = 0; t < plan->topic_count; t++) {
        struct known_topic *topic = &plan->topics[t];
        plan->spec_topics[t].partition_count = topic->partition_count;
        map_put(&plan->by_name, topic->name, topic);
        map_put(&plan->by_id, MAP_KEY(&topic->id), topic);
    }
}

static uint64_t planned_rack_bit(const struct target_plan *plan, struct slice rack)
{
    for (uint32_t i = 0; i < plan->rack_count; i++)
        if (slice_equal(plan->racks[i], rack)) return (uint64_t)1 << i;
    return 0;
}

static void plan_topic_racks(struct target_plan *plan, uint32_t t)
{
    const struct known_topic *topic = &plan->topics[t];
    uint64_t *racks = arena_calloc(plan->arena, (size_t)plan->spec_topics[t].partition_count, sizeof *racks);
    for (int32_t p = 0; p < plan->spec_topics[t].partition_count; p++) {
        struct slice rack;
        for (uint32_t r = 0; !slice_is_null(rack = plan->cluster->replica_rack(plan->cluster, topic, p % topic->partition_count, r)); r++)
            racks[p] |= planned_rack_bit(plan, rack);
    }
    plan->spec_topics[t].racks = racks;
}

static void list_member_topics(struct target_plan *plan, const struct consumer_member *member, struct assignor_member *out)
{
    const struct consumer_regex *regex = consumer_regex_of(member);
    const struct name_set named = member->profile.topics, matched = regex ? regex->topics : (struct name_set){0};
    uint32_t *topics = arena_calloc(plan->arena, (size_t)named.count + (size_t)matched.count, sizeof *topics);
    for (int32_t i = 0; i < named.count; i++) {
        const struct known_topic *topic = map_get(&plan->by_name, named.items[i]);
        if (topic) topics[out->topic_count++] = (uint32_t)(topic - plan->topics);
    }
    for (int32_t i = 0; i < matched.count; i++) {
        const struct known_topic *topic = map_get(&plan->by_name, matched.items[i]);
        if (topic && !name_set_has(&named, topic->name)) topics[out->topic_count++] = (uint32_t)(topic - plan->topics);
    }
    out->topics = topics;
}

/* Most members subscribe alike, and then share one list of topics. */
static void plan_member_topics(struct target_plan *plan, uint32_t m)
{
    const struct consumer_member *member = plan->members[m];
    const struct assignor_member *first = map_get(&plan->subscriptions, member->profile.regex);
    struct assignor_member *out = &plan->spec_members[m];
    if (first && name_set_equal(&plan->members[first - plan->spec_members]->profile.topics, &member->profile.topics)) {
        *out = *first;
        return;
    }
    list_member_topics(plan, member, out);
    if (!first) map_put(&plan->subscriptions, member->profile.regex, out);
}

static void plan_no_owners(struct target_plan *plan, struct assignor_topic *topic)
{
    topic->owners = arena_calloc(plan->arena, (size_t)topic->partition_count, sizeof *topic->owners);
    for (int32_t p = 0; p < topic->partition_count; p++) topic->owners[p] = ASSIGNOR_NOBODY;
}

/* The member keeps the first copy that is free, or else takes the last one. */
static void plan_last_owner(const struct known_topic *topic, const struct assignor_topic *copies, int32_t partition, uint32_t m)
{
    int32_t at = partition;
    while (at + topic->partition_count < copies->partition_count && copies->owners[at] != ASSIGNOR_NOBODY) at += topic->partition_count;
    if (at < copies->partition_count) copies->owners[at] = (int32_t)m;
}

static void plan_one_member(struct target_plan *plan, uint32_t m)
{
    const struct consumer_member *member = plan->members[m];
    struct slice rack = member->profile.rack;
    if (rack.n && !planned_rack_bit(plan, rack) && plan->rack_count < ASSIGNOR_RACKS_MAX) plan->racks[plan->rack_count++] = rack;
    plan->spec_members[m].rack = planned_rack_bit(plan, rack);
    for (uint32_t i = 0; i < member->target.count; i++) {
        const struct held_partition *held = &member->target.items[i];
        const struct known_topic *topic = map_get(&plan->by_id, MAP_KEY(&held->topic_id));
        if (topic && held->partition >= 0 && held->partition < topic->partition_count)
            plan_last_owner(topic, &plan->spec_topics[topic - plan->topics], held->partition, m);
    }
}

void target_plan_begin(struct target_plan *plan, const struct group_shard *shard, const struct group *group,
                       struct consumer_member *const *members, struct arena *arena)
{
    *plan = (struct target_plan){.cluster = shard->config->cluster, .arena = arena, .members = members, .member_count = group_size(group)};
    map_init(&plan->by_name, shard->seed);
    map_init(&plan->by_id, shard->seed);
    map_init(&plan->subscriptions, shard->seed);
    plan_subscribed_topics(plan, group->consumer);
    plan->spec_members = arena_calloc(arena, plan->member_count, sizeof *plan->spec_members);
    for (uint32_t m = 0; m < plan->member_count; m++) plan_member_topics(plan, m);
}

/* ---- its answer ---- */

struct held_set *target_plan_end(struct target_plan *plan, enum assignor assignor)
{
    for (uint32_t t = 0; t < plan->topic_count; t++) plan_no_owners(plan, &plan->spec_topics[t]);
    for (uint32_t m = 0; m < plan->member_count; m++) plan_one_member(plan, m);
    for (uint32_t t = 0; plan->rack_count > 0 && t < plan->topic_count; t++) plan_topic_racks(plan, t);
    struct assignor_spec spec = {plan->spec_topics, plan->spec_members, plan->topic_count, plan->member_count};
    assignor_assign(assignor, &spec);
    struct held_set *targets = arena_calloc(plan->arena, plan->member_count, sizeof *targets);
    for (uint32_t t = 0; t < plan->topic_count; t++) {
        const int32_t *owners = plan->spec_topics[t].owners;
        for (int32_t p = 0; p < plan->spec_topics[t].partition_count; p++)
            if (owners[p] != ASSIGNOR_NOBODY) held_set_add(&targets[owners[p]], plan->topics[t].id, p % plan->topics[t].partition_count, 0);
    }
    map_deinit(&plan->by_name);
    map_deinit(&plan->by_id);
    map_deinit(&plan->subscriptions);
    return targets;
}

/* Each target is a unit of its own, so any number of them fit into the log. The assignment epoch comes last: a coordinator that loads only
 * some of them sees that they are due, and makes them again before a member moves. */
static void write_planned_targets(struct group_shard *shard, struct group *group, struct consumer_member *const *members,
                                  struct held_set *targets)
{
    for (uint32_t m = 0; m < group_size(group); m++) {
        const struct consumer_member *member = members[m];
        held_set_sort(&targets[m]);
        consumer_end_unit(group);
        if (!member->has_target || !held_set_equal(&member->target, &targets[m]))
            group->consumer->type->write_target(shard, group, member->id, &targets[m]);
        held_set_deinit(&targets[m]);
    }
    consumer_write_assignment_epoch(shard, group, group->consumer->epoch);
    consumer_end_unit(group);
}

static void make_group_targets(struct group_shard *shard, struct group *group)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct consumer_member **members = arena_calloc(&arena, group_size(group), sizeof(struct consumer_member *));
    size_t count = 0;
    MAP_FOR_EACH (&group->consumer->members, struct consumer_member, member) members[count++] = member;
    qsort(members, count, sizeof(struct consumer_member *), compare_planned_members);
    write_planned_targets(shard, group, members, group->consumer->type->compute_targets(shard, group, members, &arena));
    group->consumer->assigned_ms = shard->now_ms;
}

/* Changes within consumer.assignment.interval.ms share one run of the assignor (KIP-1263). A large group pauses even if that is 0:
 * otherwise a thousand members that join in one turn of the loop would run it a thousand times. */
static bool are_targets_due(const struct group_shard *shard, const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    if (consumer->assignment_epoch == consumer->epoch) return false;
    if (consumer->assigned_ms < 0) return true;
    int64_t members = map_count(&consumer->members), pairs = members * map_count(&consumer->topics.keys);
    if (consumer->type->extra_pairs) pairs += consumer->type->extra_pairs(group);
    int64_t pause_ms = max_i64(consumer_setting_of(shard, group, CONSUMER_ASSIGNMENT_INTERVAL_MS),
                               max_i64(members / CONSUMER_MEMBERS_PER_MS, pairs / ASSIGNED_PAIRS_PER_MS));
    return shard->now_ms >= consumer->assigned_ms + pause_ms && !shard_is_exhausted(shard);
}

void consumer_make_due_targets(struct group_shard *shard, struct group *group)
{
    if (are_targets_due(shard, group)) make_group_targets(shard, group);
}

void consumer_update_targets(struct group_shard *shard, struct group *group)
{
    consumer_look_at_topics(shard, group);
    consumer_make_due_targets(shard, group);
}
