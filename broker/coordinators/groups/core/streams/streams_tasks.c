/* The tasks of a streams group as sets of held partitions, and the way from its members to the assignor and back. */
#include "broker/coordinators/groups/core/assignors/streams_assignor.h"
#include "broker/coordinators/groups/core/streams/streams_internal.h"

#include "common/checked.h"

#include <stdlib.h>

static int compare_task_lists(const void *left, const void *right)
{
    const struct task_list *a = left, *b = right;
    return (a->part > b->part) - (a->part < b->part);
}

struct task_list *streams_task_lists(const struct topology *topology, const struct held_set *set, enum task_role role, struct arena *arena,
                                     int32_t *count)
{
    int32_t key_count = 0;
    const struct held_topic *keys = held_set_by_topic(set, arena, &key_count);
    struct task_list *lists = arena_calloc(arena, (size_t)key_count, sizeof *lists);
    *count = 0;
    for (int32_t i = 0; i < key_count; i++) {
        const struct subtopology *part = task_key_role(keys[i].id) == role ? topology_find(topology, keys[i].id) : NULL;
        if (part) lists[(*count)++] = (struct task_list){part, keys[i].partitions, keys[i].epochs, keys[i].count};
    }
    qsort(lists, (size_t)*count, sizeof *lists, compare_task_lists);
    return lists;
}

/* ---- when the epoch rises ---- */

int64_t streams_topics_hash(const struct group_cluster *cluster, const struct group *group)
{
    if (!streams_of(group)->topology) return 0;
    topology_fit(streams_of(group)->topology, cluster);
    return streams_of(group)->topology->topics_hash;
}

bool streams_is_outdated(const struct group_shard *shard, const struct group *group)
{
    if (streams_topics_hash(shard->config->cluster, group) != group->consumer->topics_hash) return true;
    return streams_ready_epoch(group) != streams_of(group)->validated_epoch ||
           consumer_setting_of(shard, group, STREAMS_NUM_STANDBY_REPLICAS) != streams_of(group)->standby_count;
}

/* ---- targets ---- */

static void number_processes(struct sticky_spec *spec, struct consumer_member *const *members, uint64_t seed, struct arena *arena)
{
    uint32_t *process_of = arena_calloc(arena, spec->member_count, sizeof *process_of);
    LOCAL_MAP(firsts, seed); /* process id -> the element of process_of for its first member */
    for (uint32_t m = 0; m < spec->member_count; m++) {
        const uint32_t *first = map_get(&firsts, streams_member_of(members[m])->process_id);
        process_of[m] = first ? *first : spec->process_count++;
        if (!first) map_put(&firsts, streams_member_of(members[m])->process_id, &process_of[m]);
    }
    spec->process_of = process_of;
}

static void list_topology_tasks(struct sticky_spec *spec, const struct topology *topology, struct arena *arena)
{
    spec->tasks = arena_calloc(arena, (size_t)topology->task_count, sizeof *spec->tasks);
    for (const struct subtopology *part = topology->subtopologies; part < topology->subtopologies + topology->count; part++)
        for (int32_t p = 0; p < part->task_count; p++)
            spec->tasks[spec->task_count++] =
                (struct sticky_task){.partition = p, .is_stateful = part->told->state_changelog_topics_count > 0};
}

static void note_former_tasks(const struct sticky_spec *spec, const struct topology *topology, const struct held_set *target, uint32_t m,
                              struct arena *arena)
{
    for (uint32_t i = 0; i < target->count; i++) {
        const struct held_partition *held = &target->items[i];
        const struct subtopology *part = topology_find(topology, held->topic_id);
        if (!part || held->partition < 0 || held->partition >= part->task_count) continue;
        struct sticky_task *task = &spec->tasks[part->first_task + held->partition];
        struct former_holder *former = arena_alloc(arena, sizeof *former);
        *former = (struct former_holder){task->formers, m, task_key_role(held->topic_id) == TASK_ACTIVE};
        task->formers = former;
    }
}

struct held_set *streams_make_targets(const struct group_shard *shard, const struct group *group, struct consumer_member *const *members,
                                      struct arena *arena)
{
    const struct topology *topology = streams_of(group)->topology;
    struct sticky_spec spec = {.member_count = group_size(group), .standby_count = (uint32_t)max_i32(streams_of(group)->standby_count, 0)};
    struct held_set *targets = arena_calloc(arena, spec.member_count, sizeof *targets);
    if (streams_ready_epoch(group) < 0) return targets;
    number_processes(&spec, members, shard->seed, arena);
    list_topology_tasks(&spec, topology, arena);
    for (uint32_t m = 0; m < spec.member_count; m++) note_former_tasks(&spec, topology, &members[m]->target, m, arena);
    sticky_assign(&spec, arena);
    for (const struct subtopology *part = topology->subtopologies; part < topology->subtopologies + topology->count; part++)
        for (int32_t p = 0; p < part->task_count; p++) {
            const struct sticky_task *task = &spec.tasks[part->first_task + p];
            for (uint32_t i = 0; i < task->holder_count; i++)
                held_set_add(&targets[task->holders[i]], task_key_as(part->key, i == 0 ? TASK_ACTIVE : TASK_STANDBY), p, 0);
        }
    return targets;
}
