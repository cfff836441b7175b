/* JoinGroup, SyncGroup, Heartbeat and LeaveGroup in a consumer group. See consumer_group.h.
 *
 * A classic member waits for no other one, and never leads. A Heartbeat tells it to join again when it can move towards its target. Its
 * JoinGroup says which partitions it still has, and its SyncGroup fetches those that are assigned to it. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/mem.h"

#define MEMBER_ID_REQUIRED_FROM 4 /* JoinGroup (KIP-394) */
#define SEVERAL_LEAVERS_FROM    3 /* LeaveGroup */

/* ---- JoinGroup ---- */

static bool fits_classic_members(const struct group_shard *shard, const struct group *group, const struct join_group_request *in)
{
    if (!shard->config->may_upgrade && !shard->config->may_downgrade) return false;
    if (!slice_equal_str(in->protocol_type, "consumer") || in->protocols_count > CONSUMER_PROTOCOLS_MAX) return false;
    for (int32_t i = 0; i < in->protocols_count; i++)
        if (consumer_all_support(group->consumer, in->protocols[i].name)) return true;
    return false;
}

static enum kafka_error check_classic_join(const struct group_shard *shard, const struct group *group, const struct join_group_request *in)
{
    bool is_known = consumer_find_member(group, in->member_id) || consumer_find_instance(group, in->group_instance_id);
    enum kafka_error room = is_known ? KAFKA_NONE : consumer_check_room(shard, group, shard->config->group_consumer_max_size);
    if (room == KAFKA_GROUP_MAX_SIZE_REACHED) return room;
    if (!fits_classic_members(shard, group, in)) return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    if (in->member_id.n > 0 && !slice_is_null(in->group_instance_id))
        return consumer_check_member(group, in->member_id, in->group_instance_id);
    return room;
}

/* The caller frees the topics and the protocols. */
static struct consumer_profile profile_of_join(const struct group *group, const struct group_request *request,
                                               const struct consumer_protocol_subscription *subscription)
{
    const struct join_group_request *in = request->in.join;
    const struct consumer_member *known = consumer_find_member(group, in->member_id);
    struct consumer_profile profile = {
        .instance_id = known ? known->profile.instance_id : in->group_instance_id,
        .rack = subscription->rack_id.n ? subscription->rack_id : SLICE_NULL,
        .client_id = request->client_id,
        .client_host = request->client_host,
        .topics = name_set_make(subscription->topics, subscription->topics_count),
        .regex = SLICE_LITERAL(""),
        .rebalance_timeout_ms = request->version == 0 ? in->session_timeout_ms : in->rebalance_timeout_ms,
        .session_timeout_ms = in->session_timeout_ms,
    };
    profile.protocols = protocols_copy(group, in->protocols, in->protocols_count, &profile.protocol_count);
    return profile;
}

static enum kafka_error take_join_profile(struct group_shard *shard, struct group *group, struct group_request *request, struct slice id,
                                          const struct consumer_protocol_subscription *subscription)
{
    struct consumer_profile profile = profile_of_join(group, request, subscription);
    struct slice bytes = consumer_encode_profile(GROUP_KIND_CONSUMER, &profile, &request->arena);
    const struct consumer_member *known = consumer_find_member(group, id);
    struct consumer_member *holder = consumer_find_instance(group, request->in.join->group_instance_id);
    enum kafka_error error = slice_is_null(bytes) ? KAFKA_INVALID_REQUEST : KAFKA_NONE;
    if (!error && !consumer_has_room_for_topics(group, &profile.topics)) error = KAFKA_GROUP_MAX_SIZE_REACHED;
    if (!error && shard_is_exhausted(shard) && (!known || bytes.n > known->profile_bytes.n)) error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (!error && holder && !known) consumer_replace_member(shard, holder, id);
    if (!error) (void)consumer_set_profile(shard, group, id, &profile, bytes);
    name_set_deinit(&profile.topics);
    mem_free(profile.protocols);
    return error;
}

/* If the member has taken the place of the last one of the consumer protocol, the group becomes classic. It goes on without a rebalance
 * if every member has its target. */
static void move_classic_member(struct group_shard *shard, struct consumer_member *member, struct consumer_owned owned, bool was_mixed)
{
    struct group *group = member->group;
    bool is_last = was_mixed && consumer_can_downgrade(shard, group);
    if (is_last && group->consumer->assigned_ms >= 0)
        consumer_look_at_topics(shard, group);
    else
        consumer_update_targets(shard, group);
    consumer_reconcile(shard, member, owned, true);
    if (is_last) consumer_downgrade(shard, group, consumer_group_state(group->consumer) != CONSUMER_GROUP_STABLE);
    consumer_member_heard(shard, member);
    timer_set(shard, &member->deadline, member->profile.rebalance_timeout_ms); /* for its SyncGroup */
}

static enum kafka_error join_consumer_group(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct join_group_request *in = request->in.join;
    struct join_group_response *out = &request->out.join;
    struct consumer_protocol_subscription subscription;
    enum kafka_error error = check_classic_join(shard, group, in);
    if (error != KAFKA_NONE) return error;
    struct slice id = in->member_id.n ? in->member_id : consumer_new_member_id(request);
    if (in->member_id.n == 0 && slice_is_null(in->group_instance_id) && request->version >= MEMBER_ID_REQUIRED_FROM) {
        out->member_id = id;
        return KAFKA_MEMBER_ID_REQUIRED;
    }
    if (!consumer_parse_subscription(in->protocols[0].metadata, &request->arena, &subscription)) return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    bool was_mixed = group->consumer->classic_count < group_size(group);
    error = take_join_profile(shard, group, request, id, &subscription);
    if (error != KAFKA_NONE) return error;
    struct consumer_member *member = consumer_find_member(group, id);
    ASSERT(member != NULL);
    move_classic_member(shard, member, consumer_owned_by(shard, &subscription, &request->arena), was_mixed);
    out->member_id = id;
    out->generation_id = member->holding.epoch;
    out->protocol_type = in->protocol_type;
    out->protocol_name =
        group->consumer->is_downgrading ? arena_copy(&request->arena, consumer_common_protocol(group->consumer)) : in->protocols[0].name;
    return KAFKA_NONE;
}

/* An empty group becomes classic whatever the policy is, and then gets the request again. */
static void join_empty_consumer_group(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct join_group_request *in = request->in.join;
    if (in->member_id.n > 0 || in->protocol_type.n == 0 || in->protocols_count == 0) {
        request->out.join.member_id = in->member_id;
        consumer_answer(shard, group, request, in->member_id.n > 0 ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    consumer_downgrade(shard, group, false);
    consumer_flush(shard, group);
    request_waits_for_batch(shard, group->consumer->batch, request);
}

/* ---- SyncGroup, Heartbeat ---- */

/* Returns NULL with an error, or the member. */
static struct consumer_member *find_classic_member(const struct group *group, struct slice id, struct slice instance_id, int32_t generation,
                                                   enum kafka_error *error)
{
    struct consumer_member *member = consumer_find_member(group, id);
    *error = consumer_check_member(group, id, instance_id);
    if (*error != KAFKA_NONE) return NULL;
    ASSERT(member != NULL);
    if (!consumer_member_is_classic(member))
        *error = KAFKA_UNKNOWN_MEMBER_ID;
    else if (generation != member->holding.epoch)
        *error = KAFKA_ILLEGAL_GENERATION;
    return *error ? NULL : member;
}

static bool is_assigned_deleted_topic(const struct group_cluster *cluster, const struct consumer_member *member, struct arena *arena)
{
    int32_t count = 0;
    const struct held_topic *topics = held_set_by_topic(&member->holding.assigned, arena, &count);
    struct known_topic topic;
    for (int32_t i = 0; i < count; i++)
        if (cluster_has_deleted(cluster, topics[i].id, &topic)) return true;
    return false;
}

/* Any protocol of the member is taken: its JoinGroup may have been answered by the classic group, which chose among them. */
static enum kafka_error sync_consumer_group(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct sync_group_request *in = request->in.sync;
    enum kafka_error error = KAFKA_NONE;
    struct consumer_member *member = find_classic_member(group, in->member_id, in->group_instance_id, in->generation_id, &error);
    if (!member) return error;
    if (!slice_is_null(in->protocol_type) && !slice_equal_str(in->protocol_type, "consumer")) return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    if (!slice_is_null(in->protocol_name) && slice_is_null(consumer_protocol_metadata(member, in->protocol_name)))
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    consumer_member_heard(shard, member);
    if (member->holding.epoch != group->consumer->assignment_epoch && member->holding.progress != CONSUMER_REVOKING) {
        consumer_start_deadline(shard, member);
        return KAFKA_REBALANCE_IN_PROGRESS;
    }
    timer_cancel(shard, &member->deadline);
    request->out.sync.protocol_type = in->protocol_type;
    request->out.sync.protocol_name = in->protocol_name;
    request->out.sync.assignment = consumer_encode_assignment(shard, member, false, &request->arena);
    /* Otherwise an undelete before the next heartbeat would go unnoticed, and the member would never get these partitions. */
    if (is_assigned_deleted_topic(shard->config->cluster, member, &request->arena)) consumer_look_at_topics(shard, group);
    return KAFKA_NONE;
}

static bool can_move_on(const struct consumer_member *member)
{
    if (member->holding.epoch != member->group->consumer->assignment_epoch || member->holding.progress == CONSUMER_REVOKING) return true;
    return member->holding.progress == CONSUMER_AWAITING && !consumer_is_blocked(member);
}

/* It updates the targets, too. Otherwise a group of only classic members would never give away the partitions of one that has left. */
static enum kafka_error beat_in_consumer_group(struct group_shard *shard, struct group *group, const struct heartbeat_request *in)
{
    enum kafka_error error = KAFKA_NONE;
    struct consumer_member *member = find_classic_member(group, in->member_id, in->group_instance_id, in->generation_id, &error);
    if (!member) return error;
    consumer_member_heard(shard, member);
    consumer_update_targets(shard, group);
    if (!can_move_on(member)) return KAFKA_NONE;
    consumer_start_deadline(shard, member);
    return KAFKA_REBALANCE_IN_PROGRESS;
}

/* ---- LeaveGroup ---- */

/* An administrator removes members of both protocols this way, and may name only the instance id. */
static enum kafka_error remove_named_member(struct group_shard *shard, struct group *group, struct slice id, struct slice instance_id)
{
    const struct consumer_member *holder = consumer_find_instance(group, instance_id);
    if (holder && id.n == 0) id = holder->id;
    enum kafka_error error = consumer_check_member(group, id, instance_id);
    if (error == KAFKA_NONE) consumer_remove_member(shard, consumer_find_member(group, id), REBALANCE_MEMBER_LEFT);
    return error;
}

static enum kafka_error leave_consumer_group(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct leave_group_request *in = request->in.leave;
    struct leave_group_response *out = &request->out.leave;
    uint32_t size = group_size(group);
    bool has_list = request->version >= SEVERAL_LEAVERS_FROM;
    enum kafka_error error = has_list ? KAFKA_NONE : remove_named_member(shard, group, in->member_id, SLICE_NULL);
    out->members_count = has_list ? in->members_count : 0;
    out->members = CODEC_NEW(&request->arena, leave_group_response_members, (size_t)out->members_count);
    for (int32_t i = 0; i < out->members_count; i++) {
        out->members[i].member_id = in->members[i].member_id;
        out->members[i].group_instance_id = in->members[i].group_instance_id;
        out->members[i].error_code = remove_named_member(shard, group, in->members[i].member_id, in->members[i].group_instance_id);
    }
    if (group_size(group) < size) consumer_members_removed(shard, group);
    return error;
}

void refuse_classic_member(struct group_shard *shard, struct group *, struct group_request *request)
{
    if (request->type == GROUP_JOIN)
        request_fail(shard, request, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    else
        classic_group_type.on_classic_request(shard, NULL, request); /* as if there were no group */
}

void on_classic_member(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (consumer_defers(shard, group, request)) {
        struct consumer_member *member =
            request->type == GROUP_HEARTBEAT ? consumer_find_member(group, request->in.heartbeat->member_id) : NULL;
        if (member) consumer_member_heard(shard, member); /* it is alive, though it cannot be served */
    } else if (request->type == GROUP_JOIN && group_size(group) == 0)
        join_empty_consumer_group(shard, group, request);
    else if (request->type == GROUP_JOIN)
        consumer_answer(shard, group, request, join_consumer_group(shard, group, request));
    else if (request->type == GROUP_SYNC)
        consumer_answer(shard, group, request, sync_consumer_group(shard, group, request));
    else if (request->type == GROUP_HEARTBEAT)
        consumer_answer(shard, group, request, beat_in_consumer_group(shard, group, request->in.heartbeat));
    else
        consumer_answer(shard, group, request, leave_consumer_group(shard, group, request));
}
