/* A streams group's state as Kafka 4.3's records, and back. See streams_internal.h. */
#include "broker/coordinators/groups/core/streams/streams_internal.h"

#include "common/assert.h"
#include "common/str.h"

#define STANDBY_SETTING "num.standby.replicas"
#define STATE_SHIFT     1 /* the stored state of a member is enum consumer_progress plus this */

/* ---- reading ---- */

static void widen_target_tasks(const struct streams_group_target_assignment_member_value_task_ids *from, int32_t count, enum task_role role,
                               struct consumer_group_target_assignment_member_value *to)
{
    for (int32_t i = 0; i < count; i++)
        to->topic_partitions[to->topic_partitions_count++] = (struct consumer_group_target_assignment_member_value_topic_partitions){
            task_key(from[i].subtopology_id, role), from[i].partitions, from[i].partitions_count};
}

static struct consumer_group_target_assignment_member_value
widen_streams_target(const struct streams_group_target_assignment_member_value *from, struct arena *arena)
{
    size_t count = (size_t)from->active_tasks_count + (size_t)from->standby_tasks_count + (size_t)from->warmup_tasks_count;
    struct consumer_group_target_assignment_member_value to = {arena_calloc(arena, count, sizeof *to.topic_partitions), 0};
    widen_target_tasks(from->active_tasks, from->active_tasks_count, TASK_ACTIVE, &to);
    widen_target_tasks(from->standby_tasks, from->standby_tasks_count, TASK_STANDBY, &to);
    widen_target_tasks(from->warmup_tasks, from->warmup_tasks_count, TASK_WARMUP, &to);
    return to;
}

struct stored_tasks {
    const struct streams_group_current_member_assignment_value_task_ids *items;
    int32_t count;
};

/* `roles` has an element for each role. */
static struct consumer_group_current_member_assignment_value_topic_partitions *widen_held_tasks(const struct stored_tasks *roles,
                                                                                                struct arena *arena, int32_t *count)
{
    size_t total = (size_t)roles[TASK_ACTIVE].count + (size_t)roles[TASK_STANDBY].count + (size_t)roles[TASK_WARMUP].count;
    struct consumer_group_current_member_assignment_value_topic_partitions *to = arena_calloc(arena, total, sizeof *to);
    for (enum task_role role = TASK_ACTIVE; role <= TASK_WARMUP; role++)
        for (int32_t i = 0; i < roles[role].count; i++) {
            const struct streams_group_current_member_assignment_value_task_ids *from = &roles[role].items[i];
            to[(*count)++] = (struct consumer_group_current_member_assignment_value_topic_partitions){
                task_key(from->subtopology_id, role), from->partitions, from->partitions_count, from->assignment_epochs,
                from->assignment_epochs_count};
        }
    return to;
}

static struct consumer_group_current_member_assignment_value
widen_streams_holding(const struct streams_group_current_member_assignment_value *from, struct arena *arena)
{
    const struct stored_tasks assigned[] = {{from->active_tasks, from->active_tasks_count},
                                            {from->standby_tasks, from->standby_tasks_count},
                                            {from->warmup_tasks, from->warmup_tasks_count}};
    const struct stored_tasks revoking[] = {{from->active_tasks_pending_revocation, from->active_tasks_pending_revocation_count},
                                            {from->standby_tasks_pending_revocation, from->standby_tasks_pending_revocation_count},
                                            {from->warmup_tasks_pending_revocation, from->warmup_tasks_pending_revocation_count}};
    struct consumer_group_current_member_assignment_value to = {.member_epoch = from->member_epoch,
                                                                .previous_member_epoch = from->previous_member_epoch,
                                                                .state = (int8_t)(from->state - STATE_SHIFT)};
    to.assigned_partitions = widen_held_tasks(assigned, arena, &to.assigned_partitions_count);
    to.partitions_pending_revocation = widen_held_tasks(revoking, arena, &to.partitions_pending_revocation_count);
    return to;
}

/* Returns what a streams group's value has in common with a consumer group's. */
static union consumer_value streams_widen(enum consumer_record kind, const union consumer_value *value, struct arena *arena)
{
    union consumer_value common = *value;
    if (kind == CONSUMER_RECORD_EPOCH)
        common.epoch = (struct consumer_group_metadata_value){value->streams_epoch.epoch, value->streams_epoch.metadata_hash};
    else if (kind == CONSUMER_RECORD_PROFILE)
        common.profile = (struct consumer_group_member_metadata_value){.rack_id = value->streams_profile.rack_id,
                                                                       .client_id = value->streams_profile.client_id,
                                                                       .client_host = value->streams_profile.client_host,
                                                                       .rebalance_timeout_ms = value->streams_profile.rebalance_timeout_ms};
    else if (kind == CONSUMER_RECORD_TARGET)
        common.target = widen_streams_target(&value->streams_target, arena);
    else if (kind == CONSUMER_RECORD_HOLDING)
        common.holding = widen_streams_holding(&value->streams_holding, arena);
    return common;
}

static void apply_streams_epoch(struct streams_group *streams, const struct streams_group_metadata_value *value)
{
    streams->validated_epoch = value ? value->validated_topology_epoch : -1;
    streams->standby_count = -1;
    for (int32_t i = 0; value && i < value->last_assignment_configs_count; i++) {
        const struct streams_group_metadata_value_last_assignment_configs *setting = &value->last_assignment_configs[i];
        int64_t number = 0;
        if (slice_equal_str(setting->key, STANDBY_SETTING) && str_parse_i64(setting->value, &number) && number >= 0 && number <= INT32_MAX)
            streams->standby_count = (int32_t)number;
    }
}

static void apply_streams_profile(struct streams_member *member, const struct streams_group_member_metadata_value *value)
{
    member->process_id = value->process_id;
    member->topology_epoch = value->topology_epoch;
    member->endpoint_host = value->user_endpoint ? value->user_endpoint->host : SLICE_NULL;
    member->endpoint_port = value->user_endpoint ? value->user_endpoint->port : 0;
}

static void count_topology_inputs(struct group *group, void (*count)(struct counted_set *set, struct slice key))
{
    if (!streams_of(group)->topology) return;
    MAP_FOR_EACH (&streams_of(group)->topology->topics, const struct topology_topic, topic)
        if (topic->reader) count(&group->consumer->topics, topic->name);
}

static void streams_forget_topology(struct group *group)
{
    count_topology_inputs(group, counted_set_remove);
    group->consumer->bytes -= topology_heap_bytes(streams_of(group)->topology);
    topology_destroy(streams_of(group)->topology);
    streams_of(group)->topology = NULL;
}

static bool apply_streams_topology(struct group *group, const struct streams_group_topology_value *value, uint64_t seed)
{
    char flaw[EXPLANATION_MAX];
    struct topology *topology = value ? topology_create(value, seed, flaw) : NULL;
    if (value && !topology) return false;
    streams_forget_topology(group);
    group->consumer->bytes += topology_heap_bytes(topology);
    streams_of(group)->topology = topology;
    count_topology_inputs(group, counted_set_add);
    return true;
}

void streams_reset(struct group *group)
{
    streams_forget_topology(group);
    apply_streams_epoch(streams_of(group), NULL);
}

bool streams_apply(struct group_shard *shard, struct group *group, const struct group_record_key *key, const union consumer_value *value,
                   struct slice bytes)
{
    union consumer_value common;
    LOCAL_ARENA(arena, SIZE_MAX);
    if (value) common = streams_widen(key->kind, value, &arena);
    consumer_apply_value(shard, group, key, value ? &common : NULL, bytes);
    struct streams_group *streams = streams_of(group);
    struct streams_member *member = (struct streams_member *)consumer_find_member(group, key->name);
    streams->is_endpoints_hash_known = false;
    if (group_size(group) == 0) streams->shutdown_by[0] = '\0';
    if (key->kind == CONSUMER_RECORD_TOPOLOGY) return apply_streams_topology(group, value ? &value->topology : NULL, shard->seed);
    if (key->kind == CONSUMER_RECORD_EPOCH) apply_streams_epoch(streams, value ? &value->streams_epoch : NULL);
    if (!member) return true;
    if (slice_is_null(member->member.profile_bytes))
        apply_streams_profile(member, &(struct streams_group_member_metadata_value){.process_id = SLICE_LITERAL("")});
    else if (value && key->kind == CONSUMER_RECORD_PROFILE)
        apply_streams_profile(member, &value->streams_profile);
    member->endpoint_hash = streams_endpoint_hash(&member->member);
    return true;
}

struct streams_group_member_metadata_value streams_read_profile(const struct consumer_member *member, struct arena *arena)
{
    union consumer_value value;
    CODEC_INIT(streams_group_member_metadata_value, &value.streams_profile);
    if (!member || slice_is_null(member->profile_bytes)) return value.streams_profile;
    enum err err = group_record_parse_consumer(GROUP_KIND_STREAMS, CONSUMER_RECORD_PROFILE, member->profile_bytes, arena, &value);
    ASSERT(err == ERR_OK);
    return value.streams_profile;
}

/* ---- writing ---- */

int32_t streams_ready_epoch(const struct group *group)
{
    const struct topology *topology = streams_of(group)->topology;
    return topology && topology->status == STREAMS_READY ? topology->value.epoch : -1;
}

void streams_write_epoch(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct streams_group_metadata_value_last_assignment_configs standbys = {
        SLICE_LITERAL(STANDBY_SETTING), arena_printf(&arena, "%d", consumer_setting_of(shard, group, STREAMS_NUM_STANDBY_REPLICAS))};
    union consumer_value value;
    CODEC_INIT(streams_group_metadata_value, &value.streams_epoch);
    value.streams_epoch.epoch = epoch;
    value.streams_epoch.metadata_hash = topics_hash;
    value.streams_epoch.validated_topology_epoch = streams_ready_epoch(group);
    value.streams_epoch.last_assignment_configs = &standbys;
    value.streams_epoch.last_assignment_configs_count = 1;
    consumer_write_value(shard, group, CONSUMER_RECORD_EPOCH, SLICE_NULL, &value);
}

void streams_write_target(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target)
{
    union consumer_value value = {.streams_target = {0}};
    LOCAL_ARENA(arena, SIZE_MAX);
    STREAMS_FILL_TASKS(value.streams_target.active_tasks, streams_of(group)->topology, target, TASK_ACTIVE, &arena);
    STREAMS_FILL_TASKS(value.streams_target.standby_tasks, streams_of(group)->topology, target, TASK_STANDBY, &arena);
    consumer_write_value(shard, group, CONSUMER_RECORD_TARGET, member_id, &value);
}

/* Only active tasks have epochs: no other one commits offsets. */
static struct streams_group_current_member_assignment_value_task_ids *
held_tasks_to_record(const struct topology *topology, const struct held_set *set, enum task_role role, struct arena *arena, int32_t *count)
{
    const struct task_list *lists = streams_task_lists(topology, set, role, arena, count);
    struct streams_group_current_member_assignment_value_task_ids *out =
        CODEC_NEW(arena, streams_group_current_member_assignment_value_task_ids, (size_t)*count);
    for (int32_t i = 0; i < *count; i++) {
        out[i].subtopology_id = lists[i].part->told->subtopology_id;
        out[i].partitions = lists[i].partitions;
        out[i].partitions_count = lists[i].count;
        if (role != TASK_ACTIVE) continue;
        out[i].assignment_epochs = lists[i].epochs;
        out[i].assignment_epochs_count = lists[i].count;
    }
    return out;
}

void streams_write_holding(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding)
{
    const struct topology *topology = streams_of(group)->topology;
    const struct held_set *assigned = &holding->assigned, *revoking = &holding->revoking;
    union consumer_value value = {.streams_holding = {.member_epoch = holding->epoch,
                                                      .previous_member_epoch = holding->previous_epoch,
                                                      .state = (int8_t)(holding->progress + STATE_SHIFT)}};
    struct streams_group_current_member_assignment_value *out = &value.streams_holding;
    LOCAL_ARENA(arena, SIZE_MAX);
    out->active_tasks = held_tasks_to_record(topology, assigned, TASK_ACTIVE, &arena, &out->active_tasks_count);
    out->standby_tasks = held_tasks_to_record(topology, assigned, TASK_STANDBY, &arena, &out->standby_tasks_count);
    out->active_tasks_pending_revocation =
        held_tasks_to_record(topology, revoking, TASK_ACTIVE, &arena, &out->active_tasks_pending_revocation_count);
    out->standby_tasks_pending_revocation =
        held_tasks_to_record(topology, revoking, TASK_STANDBY, &arena, &out->standby_tasks_pending_revocation_count);
    consumer_write_value(shard, group, CONSUMER_RECORD_HOLDING, member_id, &value);
}
