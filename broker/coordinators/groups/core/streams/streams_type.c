/* The table of functions for streams groups, and when a member may have a task. */
#include "broker/coordinators/groups/core/streams/streams_internal.h"

#include "common/mutant.h"

#define PAIRS_PER_TASK 10 /* the assignor's work for a task, in pairs of member and topic */

_Static_assert(sizeof(struct streams_group) <= CONSUMER_GROUP_BYTES, "the estimate covers a streams group");
_Static_assert(sizeof(struct streams_member) <= CONSUMER_MEMBER_BYTES, "the estimate covers its members");

/* A classic member may take an empty group over. */
static void streams_on_classic_request(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (request->type == GROUP_JOIN && group_size(group) == 0)
        on_classic_member(shard, group, request);
    else
        refuse_classic_member(shard, group, request);
}

static int64_t streams_extra_pairs(const struct group *group)
{
    return streams_of(group)->topology ? streams_of(group)->topology->task_count * (int64_t)PAIRS_PER_TASK : 0;
}

static bool streams_wants_tasks(const struct group_cluster *, const struct consumer_member *member, struct uuid key)
{
    return topology_find(streams_of(member->group)->topology, key) != NULL;
}

static void add_tasks_as_active(struct held_set *to, const struct held_set *from)
{
    for (uint32_t i = 0; i < from->count; i++)
        held_set_add(to, task_key_as(from->items[i].topic_id, TASK_ACTIVE), from->items[i].partition, 0);
}

/* The tasks that the other members of its process hold, all with the key of an active one. */
static struct held_set streams_tasks_beside(const struct consumer_member *member)
{
    struct held_set tasks = {0};
    MAP_FOR_EACH (&member->group->consumer->members, const struct consumer_member, other) {
        if (other == member || !slice_equal(streams_member_of(other)->process_id, streams_member_of(member)->process_id)) continue;
        add_tasks_as_active(&tasks, &other->holding.assigned);
        add_tasks_as_active(&tasks, &other->holding.revoking);
    }
    held_set_sort(&tasks);
    return tasks;
}

/* A task may have many standbys. But the threads of a process share the task's files, so only one of them may hold it, in any role. */
static bool is_task_unreleased(const struct consumer_member *member, const struct held_set *beside, const struct held_partition *task)
{
    if (held_set_find(beside, task_key_as(task->topic_id, TASK_ACTIVE), task->partition) && !MUTANT("streams_shares_task_in_process"))
        return true;
    return task_key_role(task->topic_id) == TASK_ACTIVE && consumer_is_held_by_other(member, task) && !MUTANT("streams_takes_held");
}

static struct held_set streams_unreleased(const struct consumer_member *member, const struct held_set *wanted)
{
    struct held_set unreleased = {0}, beside = streams_tasks_beside(member);
    for (const struct held_partition *task = wanted->items; task != held_set_end(wanted); task++)
        if (is_task_unreleased(member, &beside, task)) held_set_add(&unreleased, task->topic_id, task->partition, 0);
    held_set_deinit(&beside);
    return unreleased;
}

/* The key of the active tasks that read the topic. Returns false if none do. */
static bool streams_key_of_input(const struct group *group, struct slice topic, struct uuid *key)
{
    const struct topology_topic *input = streams_of(group)->topology ? map_get(&streams_of(group)->topology->topics, topic) : NULL;
    if (!input || !input->reader) return false;
    *key = input->reader->key;
    return true;
}

static enum consumer_group_state streams_group_state(const struct consumer_group *consumer)
{
    return ((const struct streams_group *)consumer)->validated_epoch < 0 ? CONSUMER_GROUP_NOT_READY : consumer_assignment_state(consumer);
}

const struct consumer_type streams_group_type = {
    .group = {.name = "streams",
              .has_offsets = true,
              .on_classic_request = streams_on_classic_request,
              .defers_delete = consumer_defers_delete,
              CONSUMER_GROUP_FUNCTIONS},
    .kind = GROUP_KIND_STREAMS,
    .group_bytes = sizeof(struct streams_group),
    .member_bytes = sizeof(struct streams_member),
    .reset = streams_reset,
    .apply = streams_apply,
    .write_epoch = streams_write_epoch,
    .write_target = streams_write_target,
    .write_holding = streams_write_holding,
    .hash_topics = streams_topics_hash,
    .compute_targets = streams_make_targets,
    .extra_pairs = streams_extra_pairs,
    .wants_topic = streams_wants_tasks,
    .unreleased = streams_unreleased,
    .key_of_topic = streams_key_of_input,
    .state = streams_group_state,
};
