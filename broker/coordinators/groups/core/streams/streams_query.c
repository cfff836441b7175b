/* What a streams group tells: the endpoints for interactive queries, the topics to create, and StreamsGroupDescribe. */
#include "broker/coordinators/groups/core/streams/streams_internal.h"

#include "common/assert.h"

#include <stdlib.h>

#define MISSING_TOPICS_MAX 500 /* for one heartbeat; later ones get the rest */

/* ---- endpoints ---- */

uint64_t streams_endpoint_hash(const struct consumer_member *member)
{
    if (slice_is_null(streams_member_of(member)->endpoint_host)) return 0;
    uint64_t seed = map_hash(streams_member_of(member)->endpoint_port, streams_member_of(member)->endpoint_host), hash = seed;
    for (uint32_t i = 0; i < member->holding.assigned.count; i++)
        hash += map_hash(seed, held_partition_key(&member->holding.assigned.items[i]));
    return hash;
}

/* Clients only compare the epoch. A hash of what it stands for needs no record, and is the same after a failover. 0: no endpoints. */
static int32_t endpoints_epoch(struct group *group)
{
    struct streams_group *streams = streams_of(group);
    if (!streams->is_endpoints_hash_known) {
        streams->endpoints_hash = 0;
        MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member)
            streams->endpoints_hash += streams_member_of(member)->endpoint_hash;
        streams->is_endpoints_hash_known = true;
    }
    return streams->endpoints_hash == 0 ? 0 : (int32_t)((streams->endpoints_hash + (uint64_t)group->consumer->topics_hash) % INT32_MAX) + 1;
}

static int compare_member_endpoints(const void *left, const void *right)
{
    const struct streams_member *a = streams_member_of(*(const struct consumer_member *const *)left);
    const struct streams_member *b = streams_member_of(*(const struct consumer_member *const *)right);
    int order = slice_compare(a->endpoint_host, b->endpoint_host);
    return order ? order : a->endpoint_port - b->endpoint_port;
}

/* An input that is narrower than its subtopology has no partition for the last tasks. */
static struct streams_group_heartbeat_response_topic_partition *
partitions_of_tasks(const struct topology *topology, const struct held_set *tasks, enum task_role role, struct arena *arena, int32_t *count)
{
    int32_t list_count = 0;
    size_t capacity = 0;
    const struct task_list *lists = streams_task_lists(topology, tasks, role, arena, &list_count);
    for (const struct task_list *list = lists; list < lists + list_count; list++)
        for (int32_t i = 0; i < list->part->input_count; i++) capacity += list->partitions[0] < list->part->inputs[i]->found;
    struct streams_group_heartbeat_response_topic_partition *out = arena_calloc(arena, capacity, sizeof *out);
    for (const struct task_list *list = lists; list < lists + list_count; list++)
        for (int32_t i = 0; i < list->part->input_count; i++) {
            const struct topology_topic *input = list->part->inputs[i];
            int32_t existing = 0;
            while (existing < list->count && list->partitions[existing] < input->found) existing++;
            if (existing > 0)
                out[(*count)++] =
                    (struct streams_group_heartbeat_response_topic_partition){arena_copy(arena, input->name), list->partitions, existing};
        }
    return out;
}

/* The threads of a process are members with one endpoint. Returns how many of the sorted members have that of the first. */
static uint32_t tell_one_endpoint(const struct topology *topology, const struct consumer_member **members, uint32_t count,
                                  struct arena *arena, struct streams_group_heartbeat_response_partitions_by_user_endpoint *out)
{
    struct held_set tasks = {0};
    uint32_t taken = 0;
    for (; taken < count && compare_member_endpoints(&members[0], &members[taken]) == 0; taken++)
        held_set_add_all(&tasks, &members[taken]->holding.assigned);
    held_set_sort(&tasks);
    out->user_endpoint.host = arena_copy(arena, streams_member_of(members[0])->endpoint_host);
    out->user_endpoint.port = streams_member_of(members[0])->endpoint_port;
    out->active_partitions = partitions_of_tasks(topology, &tasks, TASK_ACTIVE, arena, &out->active_partitions_count);
    out->standby_partitions = partitions_of_tasks(topology, &tasks, TASK_STANDBY, arena, &out->standby_partitions_count);
    held_set_deinit(&tasks);
    return taken;
}

void streams_tell_endpoints(struct group *group, struct group_request *request)
{
    struct streams_group_heartbeat_response *out = &request->out.streams_heartbeat;
    out->endpoint_information_epoch = endpoints_epoch(group);
    if (out->endpoint_information_epoch == request->in.streams_heartbeat->endpoint_information_epoch) return;
    const struct consumer_member **members =
        arena_calloc(&request->arena, map_count(&group->consumer->members), sizeof(struct consumer_member *));
    uint32_t count = 0;
    MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member)
        if (!slice_is_null(streams_member_of(member)->endpoint_host)) members[count++] = member;
    qsort(members, count, sizeof(struct consumer_member *), compare_member_endpoints);
    out->partitions_by_user_endpoint = arena_calloc(&request->arena, count, sizeof *out->partitions_by_user_endpoint);
    out->partitions_by_user_endpoint_count = 0;
    for (uint32_t at = 0; at < count;)
        at += tell_one_endpoint(streams_of(group)->topology, members + at, count - at, &request->arena,
                                &out->partitions_by_user_endpoint[out->partitions_by_user_endpoint_count++]);
}

/* ---- topics to create ---- */

static struct create_topics_request_topics creatable_topic(const struct topology_topic *topic, struct arena *arena)
{
    const struct streams_group_topology_value_topic_info *info = topic->internal;
    struct create_topics_request_topics out = {.name = arena_copy(arena, topic->name),
                                               .num_partitions = topic->planned,
                                               .replication_factor = (int16_t)(info->replication_factor ? info->replication_factor : -1),
                                               .configs = arena_calloc(arena, (size_t)info->topic_configs_count, sizeof *out.configs),
                                               .configs_count = info->topic_configs_count};
    for (int32_t i = 0; i < out.configs_count; i++) {
        out.configs[i].name = arena_copy(arena, info->topic_configs[i].key);
        out.configs[i].value = arena_copy(arena, info->topic_configs[i].value);
    }
    return out;
}

void streams_tell_missing_topics(const struct topology *topology, struct group_request *request)
{
    struct create_topics_request *out = &request->missing;
    if (topology->status != STREAMS_MISSING_INTERNAL_TOPICS) return;
    out->topics = arena_calloc(&request->arena, MISSING_TOPICS_MAX, sizeof *out->topics);
    MAP_FOR_EACH (&topology->topics, const struct topology_topic, topic)
        if (topic->found == 0 && out->topics_count < MISSING_TOPICS_MAX)
            out->topics[out->topics_count++] = creatable_topic(topic, &request->arena);
}

/* ---- StreamsGroupDescribe ---- */

static struct streams_group_describe_response_topic_info *
describe_internal_topics(const struct topology *topology, const struct streams_group_topology_value_topic_info *from, int32_t count,
                         struct arena *arena)
{
    struct streams_group_describe_response_topic_info *to = arena_calloc(arena, (size_t)count, sizeof *to);
    for (int32_t i = 0; i < count; i++) {
        const struct topology_topic *topic = map_get(&topology->topics, from[i].name);
        ASSERT(topic != NULL);
        to[i] = (struct streams_group_describe_response_topic_info){
            .name = from[i].name,
            .partitions = topology->status == STREAMS_READY ? topic->planned : from[i].partitions,
            .replication_factor = from[i].replication_factor,
            .topic_configs = arena_calloc(arena, (size_t)from[i].topic_configs_count, sizeof *to->topic_configs),
            .topic_configs_count = from[i].topic_configs_count};
        for (int32_t k = 0; k < from[i].topic_configs_count; k++)
            to[i].topic_configs[k] =
                (struct streams_group_describe_response_key_value){from[i].topic_configs[k].key, from[i].topic_configs[k].value};
    }
    return to;
}

static struct streams_group_describe_response_topology *describe_topology(const struct topology *topology, struct arena *arena)
{
    struct streams_group_describe_response_topology *out = arena_alloc(arena, sizeof *out);
    if (!topology) return out;
    out->epoch = topology->value.epoch;
    out->subtopologies = arena_calloc(arena, (size_t)topology->count, sizeof *out->subtopologies);
    for (; out->subtopologies_count < topology->count; out->subtopologies_count++) {
        const struct streams_group_topology_value_subtopologies *told = &topology->value.subtopologies[out->subtopologies_count];
        out->subtopologies[out->subtopologies_count] = (struct streams_group_describe_response_groups_topology_subtopologies){
            .subtopology_id = told->subtopology_id,
            .source_topics = told->source_topics,
            .source_topics_count = told->source_topics_count,
            .repartition_sink_topics = told->repartition_sink_topics,
            .repartition_sink_topics_count = told->repartition_sink_topics_count,
            .state_changelog_topics =
                describe_internal_topics(topology, told->state_changelog_topics, told->state_changelog_topics_count, arena),
            .state_changelog_topics_count = told->state_changelog_topics_count,
            .repartition_source_topics =
                describe_internal_topics(topology, told->repartition_source_topics, told->repartition_source_topics_count, arena),
            .repartition_source_topics_count = told->repartition_source_topics_count};
    }
    return out;
}

static struct streams_group_describe_response_assignment describe_task_set(const struct topology *topology, const struct held_set *set,
                                                                           struct arena *arena)
{
    struct streams_group_describe_response_assignment out = {0};
    STREAMS_FILL_TASKS(out.active_tasks, topology, set, TASK_ACTIVE, arena);
    STREAMS_FILL_TASKS(out.standby_tasks, topology, set, TASK_STANDBY, arena);
    return out;
}

static void describe_streams_member(const struct consumer_member *member, struct arena *arena,
                                    struct streams_group_describe_response_members *out)
{
    const struct topology *topology = streams_of(member->group)->topology;
    LOCAL_ARENA(scratch, SIZE_MAX); /* the caller's has a cap */
    struct streams_group_member_metadata_value profile = streams_read_profile(member, &scratch);
    *out = (struct streams_group_describe_response_members){
        .member_id = member->id,
        .member_epoch = member->holding.epoch,
        .rack_id = member->profile.rack,
        .client_id = member->profile.client_id,
        .client_host = member->profile.client_host,
        .topology_epoch = streams_member_of(member)->topology_epoch,
        .process_id = streams_member_of(member)->process_id,
        .client_tags = arena_calloc(arena, (size_t)profile.client_tags_count, sizeof *out->client_tags),
        .client_tags_count = profile.client_tags_count,
        .assignment = describe_task_set(topology, &member->holding.assigned, arena),
        .target_assignment = describe_task_set(topology, &member->target, arena),
    };
    for (int32_t i = 0; i < profile.client_tags_count; i++)
        out->client_tags[i] = (struct streams_group_describe_response_key_value){profile.client_tags[i].key, profile.client_tags[i].value};
    if (profile.user_endpoint) {
        out->user_endpoint = arena_alloc(arena, sizeof *out->user_endpoint);
        *out->user_endpoint =
            (struct streams_group_describe_response_user_endpoint){profile.user_endpoint->host, profile.user_endpoint->port};
    }
}

void group_shard_describe_streams(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                  struct streams_group_describe_response_groups *out)
{
    const struct group *group = group_shard_find(shard, group_id);
    CODEC_INIT(streams_group_describe_response_groups, out);
    out->group_id = group_id;
    if (!group_is_of_kind(group, GROUP_KIND_STREAMS)) {
        out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
        out->error_message = arena_explain(arena, "Group %.*s %s.", QUOTE_ARG(group_id), group ? "is not a streams group" : "not found");
        return;
    }
    out->group_state = slice_str(consumer_group_state_name(consumer_group_state(group->consumer)));
    out->group_epoch = group->consumer->epoch;
    out->assignment_epoch = group->consumer->assignment_epoch;
    out->topology = describe_topology(streams_of(group)->topology, arena);
    out->members = arena_calloc(arena, group_size(group), sizeof *out->members);
    MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member)
        describe_streams_member(member, arena, &out->members[out->members_count++]);
}
