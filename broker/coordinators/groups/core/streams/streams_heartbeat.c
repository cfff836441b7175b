/* StreamsGroupHeartbeat, version 0. Members move as those of a consumer group do (consumer_member.c), and a heartbeat that comes twice is
 * treated alike (consumer_heartbeat.c). All checks come before the first change. The error messages are Kafka's where it has one. */
#include "broker/coordinators/groups/core/streams/streams_internal.h"

#include "common/assert.h"
#include "common/mutant.h"

#include <stdio.h>

#define STREAMS_PROFILE_BYTES_MAX (4u << 10) /* an endpoint goes to every member */
#define CLIENT_TAGS_MAX           32         /* Kafka Streams allows 5 */
#define STATUSES_MAX              4

struct pulse {
    struct group_shard *shard;
    struct group *group; /* NULL: none yet */
    struct group_request *request;
    const struct streams_group_heartbeat_request *in;
    struct consumer_owned owned;
    struct slice new_topology, new_profile; /* values to write; SLICE_NULL: none */
};

#define EXPLAINED(request, error, ...)                                                                                                     \
    ((request)->out.streams_heartbeat.error_message = arena_explain(&(request)->arena, __VA_ARGS__), (error))

/* ---- the request by itself ---- */

/* What Kafka 4.3 does not have either. */
static const char *unserved_streams_feature(const struct streams_group_heartbeat_request *in)
{
    if (!slice_is_null(in->instance_id)) return "Static membership is not yet supported.";
    if (in->task_offsets_count >= 0) return "TaskOffsets are not supported yet.";
    if (in->task_end_offsets_count >= 0) return "TaskEndOffsets are not supported yet.";
    if (in->warmup_tasks_count > 0) return "WarmupTasks are not supported yet.";
    for (int32_t i = 0; in->topology && i < in->topology->subtopologies_count; i++)
        if (in->topology->subtopologies[i].source_topic_regex_count > 0)
            return "Regular expressions for source topics are not supported yet.";
    return NULL;
}

static const char *streams_join_flaw(const struct streams_group_heartbeat_request *in)
{
    if (in->rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
    if (in->active_tasks_count != 0) return "ActiveTasks must be empty when (re-)joining.";
    if (in->standby_tasks_count != 0) return "StandbyTasks must be empty when (re-)joining.";
    if (in->warmup_tasks_count != 0) return "WarmupTasks must be empty when (re-)joining.";
    return in->topology ? NULL : "Topology must be non-null when (re-)joining.";
}

static const char *streams_heartbeat_flaw(const struct streams_group_heartbeat_request *in)
{
    if (is_blank_field(in->member_id)) return "MemberId can't be empty.";
    if (is_blank_field(in->group_id)) return "GroupId can't be empty.";
    if (is_blank_field(in->rack_id)) return "RackId can't be empty.";
    if (in->member_epoch == CONSUMER_EPOCH_JOIN) return streams_join_flaw(in);
    if (in->member_epoch == CONSUMER_EPOCH_AWAY) return "InstanceId can't be null.";
    bool has_tasks = in->active_tasks_count >= 0;
    if (has_tasks != (in->standby_tasks_count >= 0) || has_tasks != (in->warmup_tasks_count >= 0))
        return "If one task-type is non-null, all must be non-null.";
    return in->topology ? "Topology can only be provided when (re-)joining." : NULL;
}

enum kafka_error group_check_streams_heartbeat(struct group_request *request)
{
    const struct streams_group_heartbeat_request *in = request->in.streams_heartbeat;
    const char *flaw = unserved_streams_feature(in);
    if (!flaw && in->member_epoch < CONSUMER_EPOCH_AWAY)
        return EXPLAINED(request, KAFKA_INVALID_REQUEST, "MemberEpoch is %d, but must be greater than or equal to -2.", in->member_epoch);
    if (!flaw) flaw = streams_heartbeat_flaw(in);
    return flaw ? EXPLAINED(request, KAFKA_INVALID_REQUEST, "%s", flaw) : KAFKA_NONE;
}

static struct consumer_owned owned_tasks_of(const struct streams_group_heartbeat_request *in, struct arena *arena)
{
    if (in->active_tasks_count < 0) return (struct consumer_owned){NULL, -1};
    int32_t count = in->active_tasks_count + in->standby_tasks_count;
    struct consumer_group_heartbeat_request_topic_partitions *keys = arena_calloc(arena, (size_t)count, sizeof *keys);
    for (int32_t i = 0; i < count; i++) {
        bool is_active = i < in->active_tasks_count;
        const struct streams_group_heartbeat_request_task_ids *tasks =
            is_active ? &in->active_tasks[i] : &in->standby_tasks[i - in->active_tasks_count];
        keys[i] = (struct consumer_group_heartbeat_request_topic_partitions){
            task_key(tasks->subtopology_id, is_active ? TASK_ACTIVE : TASK_STANDBY), tasks->partitions, tasks->partitions_count};
    }
    return (struct consumer_owned){keys, count};
}

/* ---- the topology ---- */

static struct streams_group_topology_value_topic_info *topic_infos_to_record(const struct streams_group_heartbeat_request_topic_info *from,
                                                                             int32_t count, struct arena *arena)
{
    struct streams_group_topology_value_topic_info *to = arena_calloc(arena, (size_t)count, sizeof *to);
    for (int32_t i = 0; i < count; i++) {
        struct streams_group_topology_value_topic_configs *configs =
            arena_calloc(arena, (size_t)from[i].topic_configs_count, sizeof *configs);
        for (int32_t k = 0; k < from[i].topic_configs_count; k++)
            configs[k] = (struct streams_group_topology_value_topic_configs){from[i].topic_configs[k].key, from[i].topic_configs[k].value};
        to[i] = (struct streams_group_topology_value_topic_info){from[i].name, from[i].partitions, from[i].replication_factor, configs,
                                                                 from[i].topic_configs_count};
    }
    return to;
}

static struct streams_group_topology_value_subtopologies
subtopology_to_record(const struct streams_group_heartbeat_request_subtopologies *from, struct arena *arena)
{
    struct streams_group_topology_value_subtopologies to = {
        .subtopology_id = from->subtopology_id,
        .source_topics = from->source_topics,
        .source_topics_count = from->source_topics_count,
        .state_changelog_topics = topic_infos_to_record(from->state_changelog_topics, from->state_changelog_topics_count, arena),
        .state_changelog_topics_count = from->state_changelog_topics_count,
        .repartition_sink_topics = from->repartition_sink_topics,
        .repartition_sink_topics_count = from->repartition_sink_topics_count,
        .repartition_source_topics = topic_infos_to_record(from->repartition_source_topics, from->repartition_source_topics_count, arena),
        .repartition_source_topics_count = from->repartition_source_topics_count,
        .copartition_groups = arena_calloc(arena, (size_t)from->copartition_groups_count, sizeof *to.copartition_groups),
        .copartition_groups_count = from->copartition_groups_count,
    };
    for (int32_t i = 0; i < to.copartition_groups_count; i++)
        to.copartition_groups[i] = (struct streams_group_topology_value_copartition_groups){
            .source_topics = from->copartition_groups[i].source_topics,
            .source_topics_count = from->copartition_groups[i].source_topics_count,
            .repartition_source_topics = from->copartition_groups[i].repartition_source_topics,
            .repartition_source_topics_count = from->copartition_groups[i].repartition_source_topics_count};
    return to;
}

static struct topology *topology_of_pulse(const struct pulse *pulse, char flaw[static EXPLANATION_MAX])
{
    const struct streams_group_heartbeat_request_topology *in = pulse->in->topology;
    LOCAL_ARENA(arena, SIZE_MAX);
    struct streams_group_topology_value value = {
        in->epoch, arena_calloc(&arena, (size_t)in->subtopologies_count, sizeof *value.subtopologies), in->subtopologies_count};
    for (int32_t i = 0; i < in->subtopologies_count; i++) value.subtopologies[i] = subtopology_to_record(&in->subtopologies[i], &arena);
    return topology_create(&value, pulse->shard->seed, flaw);
}

static struct topology *known_topology(const struct group *group) { return group && group->consumer ? streams_of(group)->topology : NULL; }

/* As in Kafka 4.3, a group keeps its first topology. A member with an older one may stay, and is told so. */
static enum kafka_error check_pulse_topology(struct pulse *pulse)
{
    char flaw[EXPLANATION_MAX];
    const struct topology *known = known_topology(pulse->group);
    struct topology *told = topology_of_pulse(pulse, flaw);
    if (!told) return EXPLAINED(pulse->request, KAFKA_STREAMS_INVALID_TOPOLOGY, "%s", flaw);
    bool is_update = known && told->value.epoch >= known->value.epoch && !slice_equal(told->bytes, known->bytes);
    if (!known) pulse->new_topology = arena_copy(&pulse->request->arena, told->bytes);
    topology_destroy(told);
    return is_update ? EXPLAINED(pulse->request, KAFKA_INVALID_REQUEST, "Topology updates are not supported yet.") : KAFKA_NONE;
}

/* ---- the member ---- */

static enum kafka_error check_pulse_join(struct pulse *pulse)
{
    enum kafka_error error = KAFKA_NONE;
    if (!consumer_find_member(pulse->group, pulse->in->member_id))
        error = consumer_check_room(pulse->shard, pulse->group, pulse->shard->config->group_streams_max_size);
    if (error != KAFKA_GROUP_MAX_SIZE_REACHED) return error ? error : check_pulse_topology(pulse);
    return EXPLAINED(pulse->request, error, "The streams group has reached its maximum capacity of %u members.",
                     pulse->group ? group_size(pulse->group) : 0);
}

/* A task that the member still holds is no flaw, though its topic has come back with fewer partitions. */
static enum kafka_error check_told_tasks(const struct pulse *pulse, const struct consumer_holding *holding,
                                         const struct streams_group_heartbeat_request_task_ids *tasks, int32_t count, enum task_role role)
{
    const struct topology *topology = known_topology(pulse->group);
    for (int32_t i = 0; topology && topology->status == STREAMS_READY && i < count; i++) {
        struct uuid key = task_key(tasks[i].subtopology_id, role);
        const struct subtopology *part = topology_find(topology, key);
        if (!part)
            return EXPLAINED(pulse->request, KAFKA_INVALID_REQUEST, "Subtopology %.*s does not exist in the topology.",
                             SLICE_ARG(tasks[i].subtopology_id));
        for (int32_t k = 0; k < tasks[i].partitions_count; k++) {
            int32_t p = tasks[i].partitions[k];
            if ((p >= 0 && p < part->task_count) || held_set_find(&holding->assigned, key, p) || held_set_find(&holding->revoking, key, p))
                continue;
            return EXPLAINED(pulse->request, KAFKA_INVALID_REQUEST,
                             "Task %d for subtopology %.*s is invalid. Number of tasks for this subtopology: %d", p,
                             SLICE_ARG(tasks[i].subtopology_id), part->task_count);
        }
    }
    return KAFKA_NONE;
}

static enum kafka_error check_pulse_member(const struct pulse *pulse, const struct consumer_member *member)
{
    const struct streams_group_heartbeat_request *in = pulse->in;
    const struct consumer_holding *holding = &member->holding;
    bool is_previous = in->member_epoch < holding->epoch && in->member_epoch == holding->previous_epoch && pulse->owned.count >= 0;
    if (in->member_epoch != holding->epoch &&
        !(is_previous && consumer_owned_in(pulse->owned, &holding->assigned) == consumer_owned_count(pulse->owned)))
        return consumer_fence_epoch(member, in->member_epoch, &pulse->request->arena, &pulse->request->out.streams_heartbeat.error_message);
    if (!known_topology(pulse->group) || slice_is_null(member->profile_bytes))
        return EXPLAINED(pulse->request, KAFKA_FENCED_MEMBER_EPOCH, "A record of the group is lost. The member must rejoin.");
    topology_fit(known_topology(pulse->group), pulse->shard->config->cluster);
    enum kafka_error error = check_told_tasks(pulse, holding, in->active_tasks, in->active_tasks_count, TASK_ACTIVE);
    return error ? error : check_told_tasks(pulse, holding, in->standby_tasks, in->standby_tasks_count, TASK_STANDBY);
}

/* Most heartbeats say nothing about the member. */
static bool pulse_tells_profile(const struct pulse *pulse, const struct consumer_member *member)
{
    const struct streams_group_heartbeat_request *in = pulse->in;
    if (!member || in->rebalance_timeout_ms != -1 || in->user_endpoint || in->client_tags_count >= 0) return true;
    if (!slice_is_null(in->rack_id) || !slice_is_null(in->process_id)) return true;
    return !slice_equal(member->profile.client_id, pulse->request->client_id) ||
           !slice_equal(member->profile.client_host, pulse->request->client_host);
}

/* A null field stays as it is. A member that joins says everything. */
static struct streams_group_member_metadata_value profile_after_pulse(const struct pulse *pulse, const struct consumer_member *member)
{
    const struct streams_group_heartbeat_request *in = pulse->in;
    struct arena *arena = &pulse->request->arena;
    struct streams_group_member_metadata_value profile = streams_read_profile(in->topology ? NULL : member, arena);
    profile.instance_id = SLICE_NULL;
    profile.client_id = pulse->request->client_id;
    profile.client_host = pulse->request->client_host;
    if (in->topology) profile.topology_epoch = in->topology->epoch;
    if (in->topology || !slice_is_null(in->rack_id)) profile.rack_id = in->rack_id;
    if (in->rebalance_timeout_ms != -1) profile.rebalance_timeout_ms = in->rebalance_timeout_ms;
    if (!slice_is_null(in->process_id)) profile.process_id = in->process_id;
    if (in->user_endpoint) {
        profile.user_endpoint = arena_alloc(arena, sizeof *profile.user_endpoint);
        *profile.user_endpoint =
            (struct streams_group_member_metadata_value_user_endpoint){in->user_endpoint->host, in->user_endpoint->port};
    }
    if (in->client_tags_count < 0) return profile;
    profile.client_tags = arena_calloc(arena, (size_t)in->client_tags_count, sizeof *profile.client_tags);
    profile.client_tags_count = in->client_tags_count;
    for (int32_t i = 0; i < in->client_tags_count; i++)
        profile.client_tags[i] = (struct streams_group_member_metadata_value_client_tags){in->client_tags[i].key, in->client_tags[i].value};
    return profile;
}

static enum kafka_error check_pulse_profile(struct pulse *pulse)
{
    const struct consumer_member *member = consumer_find_member(pulse->group, pulse->in->member_id);
    if (!pulse_tells_profile(pulse, member)) return KAFKA_NONE;
    if (pulse->in->client_tags_count > CLIENT_TAGS_MAX)
        return EXPLAINED(pulse->request, KAFKA_INVALID_REQUEST, "The member has %d client tags; at most %d are possible.",
                         pulse->in->client_tags_count, CLIENT_TAGS_MAX);
    union consumer_value value = {.streams_profile = profile_after_pulse(pulse, member)};
    struct slice bytes = consumer_encode_value(GROUP_KIND_STREAMS, CONSUMER_RECORD_PROFILE, &value,
                                               STREAMS_PROFILE_BYTES_MAX + pulse->request->client_id.n, &pulse->request->arena);
    if (slice_is_null(bytes))
        return EXPLAINED(pulse->request, KAFKA_INVALID_REQUEST,
                         "The process id, rack, endpoint and client tags take more than %u bytes. Use shorter ones.",
                         STREAMS_PROFILE_BYTES_MAX);
    if (shard_is_exhausted(pulse->shard) && (!member || bytes.n > member->profile_bytes.n)) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (!member || !slice_equal(member->profile_bytes, bytes)) pulse->new_profile = bytes;
    return KAFKA_NONE;
}

/* Creates the group, or takes an empty classic one over with its offsets. The first member waits for others to come. */
static void make_place_in_streams_group(struct pulse *pulse)
{
    if (!pulse->group) pulse->group = classic_create(pulse->shard, pulse->request->group_id);
    struct group *group = pulse->group;
    const char *obstacle = group->consumer ? NULL : consumer_upgrade(pulse->shard, group, &streams_group_type);
    ASSERT(!obstacle && group->consumer != NULL);
    if (group_size(group) == 0)
        streams_of(group)->delayed_until_ms =
            pulse->shard->now_ms + consumer_setting_of(pulse->shard, group, STREAMS_INITIAL_REBALANCE_DELAY_MS);
    if (!slice_is_null(pulse->new_topology)) consumer_write(pulse->shard, group, CONSUMER_RECORD_TOPOLOGY, SLICE_NULL, pulse->new_topology);
}

/* The epoch rises once, for all that has changed. */
static struct consumer_member *take_pulse_changes(struct pulse *pulse)
{
    bool is_known = consumer_find_member(pulse->group, pulse->in->member_id) != NULL, has_changed = !slice_is_null(pulse->new_profile);
    if (pulse->in->member_epoch == CONSUMER_EPOCH_JOIN) make_place_in_streams_group(pulse);
    if (has_changed) consumer_write(pulse->shard, pulse->group, CONSUMER_RECORD_PROFILE, pulse->in->member_id, pulse->new_profile);
    struct consumer_member *member = consumer_find_member(pulse->group, pulse->in->member_id);
    ASSERT(member != NULL);
    if (has_changed)
        consumer_remember(pulse->shard, pulse->group, is_known ? REBALANCE_RESUBSCRIBED : REBALANCE_MEMBER_JOINED, member);
    else if (streams_is_outdated(pulse->shard, pulse->group))
        consumer_remember(pulse->shard, pulse->group, REBALANCE_TOPOLOGY_REFITTED, NULL);
    else
        return member;
    consumer_raise_epoch(pulse->shard, pulse->group);
    return member;
}

/* ---- the answer ---- */

static void add_pulse_status(struct group_request *request, enum streams_status status, struct slice detail)
{
    struct streams_group_heartbeat_response *out = &request->out.streams_heartbeat;
    ASSERT(out->status_count < STATUSES_MAX);
    out->status[out->status_count++] = (struct streams_group_heartbeat_response_status){(int8_t)status, detail};
}

static void tell_pulse_statuses(const struct pulse *pulse, const struct consumer_member *member)
{
    const struct consumer_group *consumer = pulse->group->consumer;
    const struct topology *topology = streams_of(pulse->group)->topology;
    struct group_request *request = pulse->request;
    if (streams_member_of(member)->topology_epoch < topology->value.epoch)
        add_pulse_status(request, STREAMS_STALE_TOPOLOGY,
                         arena_printf(&request->arena, "The member's topology epoch %d is behind the group's topology epoch %d.",
                                      streams_member_of(member)->topology_epoch, topology->value.epoch));
    if (consumer->assignment_epoch != consumer->epoch)
        add_pulse_status(request, STREAMS_ASSIGNMENT_DELAYED,
                         arena_printf(&request->arena, "Assignment delayed due to the configured %s.",
                                      pulse->shard->now_ms < streams_of(pulse->group)->delayed_until_ms ? "initial rebalance delay"
                                                                                                        : "assignment interval"));
    if (topology->status != STREAMS_READY)
        add_pulse_status(request, topology->status, arena_copy(&request->arena, slice_str(topology->detail)));
    if (streams_of(pulse->group)->shutdown_by[0])
        add_pulse_status(
            request, STREAMS_SHUTDOWN_APPLICATION,
            arena_printf(&request->arena,
                         "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.",
                         streams_of(pulse->group)->shutdown_by));
}

/* The answer may wait for the log, and the topology may be gone by then. */
static void keep_subtopology_ids(struct streams_group_heartbeat_response_task_ids *tasks, int32_t count, struct arena *arena)
{
    for (int32_t i = 0; i < count; i++) tasks[i].subtopology_id = arena_copy(arena, tasks[i].subtopology_id);
}

static void tell_pulse_tasks(const struct pulse *pulse, struct consumer_member *member)
{
    const struct topology *topology = known_topology(pulse->group);
    struct streams_group_heartbeat_response *out = &pulse->request->out.streams_heartbeat;
    struct arena *arena = &pulse->request->arena;
    bool is_due = pulse->in->member_epoch != out->member_epoch || pulse->shard->now_ms >= member->tell_again_ms;
    if (pulse->in->member_epoch != CONSUMER_EPOCH_JOIN && (member->knows_assignment || !is_due)) return;
    member->tell_again_ms = pulse->shard->now_ms + out->heartbeat_interval_ms;
    STREAMS_FILL_TASKS(out->active_tasks, topology, &member->holding.assigned, TASK_ACTIVE, arena);
    STREAMS_FILL_TASKS(out->standby_tasks, topology, &member->holding.assigned, TASK_STANDBY, arena);
    out->warmup_tasks_count = 0;
    keep_subtopology_ids(out->active_tasks, out->active_tasks_count, arena);
    keep_subtopology_ids(out->standby_tasks, out->standby_tasks_count, arena);
}

static void begin_pulse_answer(const struct pulse *pulse, int32_t member_epoch)
{
    struct streams_group_heartbeat_response *out = &pulse->request->out.streams_heartbeat;
    out->member_id = pulse->in->member_id;
    out->member_epoch = member_epoch;
    out->status = arena_calloc(&pulse->request->arena, STATUSES_MAX, sizeof *out->status);
    out->status_count = 0;
}

/* ---- the steps ---- */

/* The wish holds until the group is empty. A member that was removed meanwhile may still make it, when it leaves. */
static void note_shutdown_wish(const struct pulse *pulse)
{
    struct streams_group *streams = streams_of(pulse->group);
    if (pulse->in->shutdown_application && group_size(pulse->group) > 0 && !streams->shutdown_by[0])
        (void)snprintf(streams->shutdown_by, sizeof streams->shutdown_by, "%.*s", SLICE_ARG(pulse->in->member_id));
}

static void serve_streams_member(const struct pulse *pulse, struct consumer_member *member)
{
    bool is_repeat = pulse->in->member_epoch != CONSUMER_EPOCH_JOIN && pulse->in->member_epoch != member->holding.epoch;
    consumer_member_heard(pulse->shard, member);
    note_shutdown_wish(pulse);
    if (pulse->shard->now_ms >= streams_of(pulse->group)->delayed_until_ms) consumer_make_due_targets(pulse->shard, pulse->group);
    if (!is_repeat || MUTANT("streams_trusts_repeat")) {
        if (pulse->owned.count >= 0) member->knows_assignment = consumer_owns_exactly(pulse->owned, &member->holding.assigned);
        consumer_reconcile(pulse->shard, member, pulse->owned, false);
    }
    begin_pulse_answer(pulse, member->holding.epoch);
    pulse->request->out.streams_heartbeat.heartbeat_interval_ms =
        consumer_setting_of(pulse->shard, pulse->group, CONSUMER_HEARTBEAT_INTERVAL_MS);
    tell_pulse_tasks(pulse, member);
    tell_pulse_statuses(pulse, member);
    streams_tell_endpoints(pulse->group, pulse->request);
    streams_tell_missing_topics(streams_of(pulse->group)->topology, pulse->request);
}

static enum kafka_error handle_pulse(struct pulse *pulse)
{
    const struct streams_group_heartbeat_request *in = pulse->in;
    struct consumer_member *member = consumer_find_member(pulse->group, in->member_id);
    bool is_joining = in->member_epoch == CONSUMER_EPOCH_JOIN, is_leaving = in->member_epoch == CONSUMER_EPOCH_LEAVE;
    if (!is_joining && !pulse->group)
        return EXPLAINED(pulse->request, KAFKA_GROUP_ID_NOT_FOUND, "%s %.*s not found.", is_leaving ? "Group" : "Streams group",
                         SLICE_ARG(in->group_id));
    if (is_leaving) note_shutdown_wish(pulse);
    if (!is_joining && !member)
        return EXPLAINED(pulse->request, KAFKA_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.", SLICE_ARG(in->member_id),
                         SLICE_ARG(in->group_id));
    if (is_leaving) {
        begin_pulse_answer(pulse, CONSUMER_EPOCH_LEAVE);
        consumer_remove_member(pulse->shard, member, REBALANCE_MEMBER_LEFT);
        consumer_members_removed(pulse->shard, pulse->group);
        return KAFKA_NONE;
    }
    pulse->owned = owned_tasks_of(in, &pulse->request->arena);
    enum kafka_error error = is_joining ? check_pulse_join(pulse) : check_pulse_member(pulse, member);
    if (!error) error = check_pulse_profile(pulse);
    if (!error) serve_streams_member(pulse, take_pulse_changes(pulse));
    return error;
}

static bool is_group_of_other_kind(const struct pulse *pulse)
{
    if (!pulse->group) return false;
    if (pulse->group->consumer) return pulse->group->consumer->kind != GROUP_KIND_STREAMS;
    return pulse->in->member_epoch != CONSUMER_EPOCH_JOIN || group_size(pulse->group) > 0;
}

void on_streams_heartbeat(struct group_shard *shard, struct group_request *request)
{
    const struct streams_group_heartbeat_request *in = request->in.streams_heartbeat;
    struct pulse pulse = {.shard = shard, .group = group_get(shard, request->group_id), .request = request, .in = in};
    if (is_group_of_other_kind(&pulse)) {
        request_fail(shard, request,
                     EXPLAINED(request, KAFKA_GROUP_ID_NOT_FOUND, "Group %.*s is not a streams group.", SLICE_ARG(in->group_id)));
        return;
    }
    struct consumer_member *member = consumer_find_member(pulse.group, in->member_id);
    if (consumer_heartbeat_defers(shard, pulse.group, request)) {
        if (member) consumer_member_heard(shard, member); /* it is alive, though it cannot be served */
        return;
    }
    enum kafka_error error = handle_pulse(&pulse);
    if (pulse.group && pulse.group->consumer)
        consumer_answer(shard, pulse.group, request, error);
    else
        request_fail(shard, request, error);
}
