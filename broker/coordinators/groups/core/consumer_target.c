/* When the epoch of a consumer group rises, and how its members get their targets. See consumer_group.h, assignor.h. */
#include "broker/coordinators/groups/core/share_internal.h"
#include "broker/coordinators/groups/core/streams_internal.h"

#include "common/assert.h"
#include "common/checked.h"

#include <stdlib.h>

#define ASSIGNED_PAIRS_PER_MS 1000 /* of member and topic: the assignor pauses about five times as long as its worst run takes */
#define PAIRS_PER_TASK        10   /* a task of a streams group counts as this many */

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

/* Covers all that an assignor is told about topics. It is a sum with fixed seeds, so each coordinator finds the same. */
static int64_t hash_subscribed_topics(const struct group_cluster *cluster, const struct consumer_group *consumer)
{
    if (consumer->kind == GROUP_KIND_STREAMS) return streams_topics_hash(cluster, consumer);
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
    struct rebalance_reason reason = {
        .cause = cause,
        .generation = group->consumer->epoch,
        .wall_ms = shard->wall_ms,
        .gap_ms = member && member->heard_ms > 0 ? shard->now_ms - member->heard_ms : -1,
    };
    group_add_reason(group, &reason, member ? member->id : SLICE_NULL, SLICE_NULL);
}

void consumer_raise_epoch(struct group_shard *shard, struct group *group)
{
    struct consumer_group *consumer = group->consumer;
    int32_t epoch = consumer->epoch == INT32_MAX ? CONSUMER_FIRST_EPOCH : consumer->epoch + 1;
    consumer_write_epoch(shard, group, epoch, hash_subscribed_topics(shard->config->cluster, consumer));
    note_topics_hashed(shard->config->cluster, consumer);
    shard->counters.epochs[consumer->kind]++;
}

void consumer_look_at_topics(struct group_shard *shard, struct group *group)
{
    if (hash_subscribed_topics(shard->config->cluster, group->consumer) == group->consumer->topics_hash) {
        note_topics_hashed(shard->config->cluster, group->consumer);
        return;
    }
    consumer_remember(shard, group, REBALANCE_TOPICS_CHANGED, NULL);
    consumer_raise_epoch(shard, group);
}

/* ---- the question to the assignor ---- */

struct target_plan {
    const struct group_cluster *cluster;
    struct arena arena;
    struct consumer_member **members;
    struct assignor_member *spec_members;
    uint32_t member_count;
    struct known_topic *topics;
    struct assignor_topic *spec_topics;
    uint32_t topic_count;
    struct map by_name, by_id; /* -> an element of `topics` */
    struct map subscriptions;  /* a regex, also the empty one -> the first of spec_members that has it */
    struct slice racks[ASSIGNOR_RACKS_MAX];
    uint32_t rack_count;
};

enum assignor consumer_assignor(const struct group_shard *shard, const struct consumer_group *consumer)
{
    const struct group_config *config = shard->config;
    uint32_t votes[ASSIGNOR_COUNT + 1] = {0};
    if (consumer->kind == GROUP_KIND_SHARE) return ASSIGNOR_UNIFORM;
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
    plan->topics = arena_calloc(&plan->arena, map_count(&consumer->topics.keys), sizeof *plan->topics);
    MAP_FOR_EACH (&consumer->topics.keys, const struct counted_key, name)
        plan->topic_count += plan->cluster->topic_by_name(plan->cluster, counted_key_text(name), &plan->topics[plan->topic_count]);
    qsort(plan->topics, plan->topic_count, sizeof *plan->topics, compare_planned_topics);
    plan->spec_topics = arena_calloc(&plan->arena, plan->topic_count, sizeof *plan->spec_topics);
    for (uint32_t t = 0; t < plan->topic_count; t++) {
        struct known_topic *topic = &plan->topics[t];
        if (consumer->kind == GROUP_KIND_SHARE) topic->partition_count = share_ready_count(consumer, topic);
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
    uint64_t *racks = arena_calloc(&plan->arena, (size_t)plan->spec_topics[t].partition_count, sizeof *racks);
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
    uint32_t *topics = arena_calloc(&plan->arena, (size_t)named.count + (size_t)matched.count, sizeof *topics);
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

/* A partition of a share group may have several owners. The assignor gives each partition to one member, so it is told of several copies of
 * it, a topic's partition count apart. There are just enough copies for every member to get one: each member claims an equal part of all
 * partitions that it could get, and a partition has as many copies as the claims on it come to. */
static void plan_shared_copies(struct target_plan *plan)
{
    const uint64_t whole = (uint64_t)1 << 32;
    uint64_t *claims = arena_calloc(&plan->arena, plan->topic_count, sizeof *claims);
    for (const struct assignor_member *member = plan->spec_members; member < plan->spec_members + plan->member_count; member++) {
        uint64_t partitions = 0;
        for (uint32_t i = 0; i < member->topic_count; i++) partitions += (uint64_t)plan->topics[member->topics[i]].partition_count;
        for (uint32_t i = 0; partitions > 0 && i < member->topic_count; i++) claims[member->topics[i]] += whole / partitions;
    }
    for (uint32_t t = 0; t < plan->topic_count; t++) plan->spec_topics[t].partition_count *= (int32_t)((claims[t] + whole - 1) / whole);
}

static void plan_no_owners(struct target_plan *plan, struct assignor_topic *topic)
{
    topic->owners = arena_calloc(&plan->arena, (size_t)topic->partition_count, sizeof *topic->owners);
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

static void sort_planned_members(struct target_plan *plan, const struct consumer_group *consumer)
{
    plan->members = arena_calloc(&plan->arena, map_count(&consumer->members), sizeof(struct consumer_member *));
    MAP_FOR_EACH (&consumer->members, struct consumer_member, member) plan->members[plan->member_count++] = member;
    qsort(plan->members, plan->member_count, sizeof(struct consumer_member *), compare_planned_members);
}

static void plan_all_members(struct target_plan *plan, const struct consumer_group *consumer)
{
    plan->spec_members = arena_calloc(&plan->arena, plan->member_count, sizeof *plan->spec_members);
    for (uint32_t m = 0; m < plan->member_count; m++) plan_member_topics(plan, m);
    if (consumer->kind == GROUP_KIND_SHARE) plan_shared_copies(plan);
    for (uint32_t t = 0; t < plan->topic_count; t++) plan_no_owners(plan, &plan->spec_topics[t]);
    for (uint32_t m = 0; m < plan->member_count; m++) plan_one_member(plan, m);
    for (uint32_t t = 0; plan->rack_count > 0 && t < plan->topic_count; t++) plan_topic_racks(plan, t);
}

/* ---- its answer ---- */

static struct held_set *assign_planned_topics(const struct group_shard *shard, const struct consumer_group *consumer,
                                              struct target_plan *plan)
{
    plan_subscribed_topics(plan, consumer);
    plan_all_members(plan, consumer);
    struct assignor_spec spec = {plan->spec_topics, plan->spec_members, plan->topic_count, plan->member_count};
    assignor_assign(consumer_assignor(shard, consumer), &spec);
    struct held_set *targets = arena_calloc(&plan->arena, plan->member_count, sizeof *targets);
    for (uint32_t t = 0; t < plan->topic_count; t++) {
        const int32_t *owners = plan->spec_topics[t].owners;
        for (int32_t p = 0; p < plan->spec_topics[t].partition_count; p++)
            if (owners[p] != ASSIGNOR_NOBODY) held_set_add(&targets[owners[p]], plan->topics[t].id, p % plan->topics[t].partition_count, 0);
    }
    return targets;
}

/* Each target is a unit of its own, so any number of them fit into the log. The assignment epoch comes last: a coordinator that loads only
 * some of them sees that they are due, and makes them again before a member moves. */
static void write_planned_targets(struct group_shard *shard, struct group *group, const struct target_plan *plan, struct held_set *targets)
{
    for (uint32_t m = 0; m < plan->member_count; m++) {
        const struct consumer_member *member = plan->members[m];
        held_set_sort(&targets[m]);
        consumer_end_unit(group);
        if (!member->has_target || !held_set_equal(&member->target, &targets[m]))
            consumer_write_target(shard, group, member->id, &targets[m]);
        held_set_deinit(&targets[m]);
    }
    consumer_write_assignment_epoch(shard, group, group->consumer->epoch);
    consumer_end_unit(group);
}

static void make_group_targets(struct group_shard *shard, struct group *group)
{
    struct target_plan plan = {.cluster = shard->config->cluster};
    arena_init(&plan.arena, SIZE_MAX);
    map_init(&plan.by_name, shard->seed);
    map_init(&plan.by_id, shard->seed);
    map_init(&plan.subscriptions, shard->seed);
    sort_planned_members(&plan, group->consumer);
    bool is_streams = group->consumer->kind == GROUP_KIND_STREAMS;
    write_planned_targets(shard, group, &plan,
                          is_streams ? streams_make_targets(shard, group, plan.members, &plan.arena)
                                     : assign_planned_topics(shard, group->consumer, &plan));
    group->consumer->assigned_ms = shard->now_ms;
    map_deinit(&plan.by_name);
    map_deinit(&plan.by_id);
    map_deinit(&plan.subscriptions);
    arena_deinit(&plan.arena);
}

/* Changes within consumer.assignment.interval.ms share one run of the assignor (KIP-1263). A large group pauses even if that is 0:
 * otherwise a thousand members that join in one turn of the loop would run it a thousand times. */
static bool are_targets_due(const struct group_shard *shard, const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    if (consumer->assignment_epoch == consumer->epoch) return false;
    if (consumer->assigned_ms < 0) return true;
    int64_t members = map_count(&consumer->members), pairs = members * map_count(&consumer->topics.keys);
    if (consumer->streams.topology) pairs += consumer->streams.topology->task_count * (int64_t)PAIRS_PER_TASK;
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
