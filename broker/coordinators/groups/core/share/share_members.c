/* The members of a share group: ShareGroupHeartbeat and ShareGroupDescribe. See share_internal.h. The error messages are Kafka's where it
 * has one. An assignment only says where to fetch: the partitions' leaders decide who gets which record. */
#include "broker/coordinators/groups/core/share/share_internal.h"

#include "common/checked.h"

#define SHARE_HASTY_HEARTBEAT_MS 100 /* the least interval of a member that waits for its first partitions */
#define SHARE_ASSIGNOR           "simple"

#define EXPLAINED(request, error, ...)                                                                                                     \
    ((request)->out.share_heartbeat.error_message = arena_explain(&(request)->arena, __VA_ARGS__), (error))

static const char *share_heartbeat_flaw(const struct share_group_heartbeat_request *in)
{
    if (is_blank_field(in->member_id)) return "MemberId can't be empty.";
    if (is_blank_field(in->group_id)) return "GroupId can't be empty.";
    if (is_blank_field(in->rack_id)) return "RackId can't be empty.";
    if (in->member_epoch < CONSUMER_EPOCH_LEAVE) return "MemberEpoch is invalid.";
    return in->member_epoch == CONSUMER_EPOCH_JOIN && in->subscribed_topic_names_count <= 0
               ? "SubscribedTopicNames must be set in first request."
               : NULL;
}

enum kafka_error group_check_share_heartbeat(struct group_request *request)
{
    const char *flaw = share_heartbeat_flaw(request->in.share_heartbeat);
    return flaw ? EXPLAINED(request, KAFKA_INVALID_REQUEST, "%s", flaw) : KAFKA_NONE;
}

bool share_turns_away(struct group_shard *shard, struct group *group, struct group_request *request, struct slice *message)
{
    if (group_is_of_kind(group, GROUP_KIND_SHARE)) return consumer_defers(shard, group, request);
    if (!group && !request->is_unsure) return false;
    if (!request->is_unsure) *message = arena_explain(&request->arena, "Group %.*s is not a share group.", QUOTE_ARG(request->group_id));
    request_fail(shard, request, KAFKA_GROUP_ID_NOT_FOUND);
    return true;
}

struct group *share_create(struct group_shard *shard, struct slice id)
{
    struct group *group = classic_create(shard, id);
    consumer_create(shard, group, &share_group_type);
    return group;
}

/* ---- ShareGroupHeartbeat ---- */

static enum kafka_error check_share_member(const struct group_shard *shard, const struct group *group, struct group_request *request)
{
    const struct share_group_heartbeat_request *in = request->in.share_heartbeat;
    const struct consumer_member *member = consumer_find_member(group, in->member_id);
    int32_t epoch = in->member_epoch;
    enum kafka_error room = member || epoch < 0 ? KAFKA_NONE : consumer_check_room(shard, group, shard->config->group_share_max_size);
    if (room == KAFKA_GROUP_MAX_SIZE_REACHED)
        return EXPLAINED(request, room, "The share group has reached its maximum capacity of %u members.", group ? group_size(group) : 0);
    if (epoch == CONSUMER_EPOCH_JOIN) return room;
    if (!group)
        return EXPLAINED(request, KAFKA_GROUP_ID_NOT_FOUND, "%s %.*s not found.", epoch < 0 ? "Group" : "Share group",
                         SLICE_ARG(in->group_id));
    if (!member)
        return EXPLAINED(request, KAFKA_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.", SLICE_ARG(in->member_id),
                         SLICE_ARG(in->group_id));
    const struct consumer_holding *holding = &member->holding;
    if (epoch < 0 || epoch == holding->epoch || (epoch < holding->epoch && epoch == holding->previous_epoch)) return KAFKA_NONE;
    return consumer_fence_epoch(member, epoch, &request->arena, &request->out.share_heartbeat.error_message);
}

/* Creates the group if it is NULL. A null field of the request stays as it is. */
static enum kafka_error take_share_profile(struct group_shard *shard, struct group **group, struct group_request *request)
{
    const struct share_group_heartbeat_request *in = request->in.share_heartbeat;
    const struct consumer_member *member = consumer_find_member(*group, in->member_id);
    struct consumer_profile profile = member ? member->profile : consumer_blank_profile();
    bool has_names = in->subscribed_topic_names_count >= 0;
    if (!has_names && slice_is_null(in->rack_id)) return KAFKA_NONE;
    if (!slice_is_null(in->rack_id)) profile.rack = in->rack_id;
    profile.client_id = request->client_id;
    profile.client_host = request->client_host;
    profile.topics = has_names ? name_set_make(in->subscribed_topic_names, in->subscribed_topic_names_count)
                               : name_set_make(profile.topics.items, profile.topics.count);
    struct slice bytes = consumer_encode_profile(GROUP_KIND_SHARE, &profile, &request->arena);
    enum kafka_error error = KAFKA_NONE;
    if (slice_is_null(bytes) || !consumer_has_room_for_topics(*group, &profile.topics))
        error = EXPLAINED(request, KAFKA_INVALID_REQUEST,
                          "The group has no room for a subscription to these %d topics. Subscribe to fewer.", profile.topics.count);
    else if (shard_is_exhausted(shard) && (!member || bytes.n > member->profile_bytes.n))
        error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    else {
        if (!*group) *group = share_create(shard, request->group_id);
        (void)consumer_set_profile(shard, *group, in->member_id, &profile, bytes);
    }
    name_set_deinit(&profile.topics);
    return error;
}

/* Returns whether the member's partitions have changed. */
static bool move_share_member(struct group_shard *shard, struct consumer_member *member, bool is_resubscribed)
{
    const struct consumer_holding *now = &member->holding;
    struct consumer_holding next = {.epoch = member->group->consumer->assignment_epoch, .previous_epoch = now->epoch};
    if (next.epoch == now->epoch && !is_resubscribed) return false;
    next.assigned = consumer_wanted_part(shard->config->cluster, member, &member->target);
    bool has_changed = !held_set_equal(&now->assigned, &next.assigned);
    if (has_changed || next.epoch != now->epoch) consumer_write_holding(shard, member->group, member->id, &next);
    held_set_deinit(&next.assigned);
    return has_changed;
}

static void fill_share_assignment(struct group_request *request, const struct held_set *assigned)
{
    struct share_group_heartbeat_response_assignment *out = arena_alloc(&request->arena, sizeof *out);
    const struct held_topic *topics = held_set_by_topic(assigned, &request->arena, &out->topic_partitions_count);
    out->topic_partitions = arena_calloc(&request->arena, (size_t)out->topic_partitions_count, sizeof *out->topic_partitions);
    for (int32_t i = 0; i < out->topic_partitions_count; i++)
        out->topic_partitions[i] =
            (struct share_group_heartbeat_response_topic_partitions){topics[i].id, topics[i].partitions, topics[i].count};
    request->out.share_heartbeat.assignment = out;
}

/* A member that has no partition, and is about to get one, is asked back early. Otherwise a new group would idle for a whole interval. */
static int32_t share_heartbeat_interval(const struct group_shard *shard, const struct consumer_member *member, bool lacks_states)
{
    const struct consumer_group *consumer = member->group->consumer;
    int32_t interval_ms = consumer_setting_of(shard, member->group, CONSUMER_HEARTBEAT_INTERVAL_MS);
    if (member->holding.assigned.count > 0 || (!lacks_states && consumer->assignment_epoch == consumer->epoch)) return interval_ms;
    int64_t due_ms = consumer->assigned_ms + consumer_setting_of(shard, member->group, CONSUMER_ASSIGNMENT_INTERVAL_MS) - shard->now_ms;
    return (int32_t)min_i64(interval_ms, max_i64(due_ms + 1, SHARE_HASTY_HEARTBEAT_MS));
}

static bool is_in_any_target(const struct consumer_group *consumer, struct uuid topic_id, int32_t partition)
{
    MAP_FOR_EACH (&consumer->members, const struct consumer_member, member)
        if (held_set_find(&member->target, topic_id, partition)) return true;
    return false;
}

/* Raises the epoch if partitions have become ready, unless new targets are due anyway. */
static void look_at_ledger(struct group_shard *shard, struct group *group)
{
    struct consumer_group *consumer = group->consumer;
    const struct group_cluster *cluster = shard->config->cluster;
    struct share_group *share = share_of(group);
    share->has_new_ledger |= consumer->epoch < share->ledger_epoch; /* an append has failed, and the targets were rolled back */
    if (!share->has_new_ledger || consumer->assignment_epoch != consumer->epoch) return;
    share->has_new_ledger = false;
    MAP_FOR_EACH (&consumer->topics.keys, const struct counted_key, name) {
        struct known_topic topic;
        int32_t ready = cluster->topic_by_name(cluster, counted_key_text(name), &topic) ? share_ready_count(group, &topic) : 0;
        if (ready == 0 || is_in_any_target(consumer, topic.id, ready - 1)) continue;
        consumer_remember(shard, group, REBALANCE_TOPICS_CHANGED, NULL);
        consumer_raise_epoch(shard, group);
        break;
    }
    share->ledger_epoch = consumer->epoch;
}

static void serve_share_member(struct group_shard *shard, struct consumer_member *member, struct group_request *request)
{
    const struct share_group_heartbeat_request *in = request->in.share_heartbeat;
    bool is_full = in->subscribed_topic_names_count >= 0;
    consumer_member_heard(shard, member);
    look_at_ledger(shard, member->group);
    consumer_update_targets(shard, member->group);
    /* With an older epoch it has missed an answer. */
    if (move_share_member(shard, member, is_full) || is_full || in->member_epoch != member->holding.epoch)
        fill_share_assignment(request, &member->holding.assigned);
    request->out.share_heartbeat.member_epoch = member->holding.epoch;
    request->out.share_heartbeat.heartbeat_interval_ms =
        share_heartbeat_interval(shard, member, share_make_states(shard, member->group, request));
}

void on_share_heartbeat(struct group_shard *shard, struct group_request *request)
{
    const struct share_group_heartbeat_request *in = request->in.share_heartbeat;
    struct share_group_heartbeat_response *out = &request->out.share_heartbeat;
    struct group *group = group_get(shard, request->group_id);
    struct consumer_member *member = group_is_of_kind(group, GROUP_KIND_SHARE) ? consumer_find_member(group, in->member_id) : NULL;
    if (share_turns_away(shard, group, request, &out->error_message)) {
        if (member) consumer_member_heard(shard, member); /* it is alive, though it cannot be served */
        return;
    }
    enum kafka_error error = check_share_member(shard, group, request);
    if (!error && in->member_epoch != CONSUMER_EPOCH_LEAVE) error = take_share_profile(shard, &group, request);
    if (!group) {
        request_fail(shard, request, error);
        return;
    }
    member = consumer_find_member(group, in->member_id);
    if (!error) out->member_id = in->member_id;
    if (!error && in->member_epoch == CONSUMER_EPOCH_LEAVE) {
        out->member_epoch = CONSUMER_EPOCH_LEAVE;
        consumer_remove_member(shard, member, REBALANCE_MEMBER_LEFT);
        consumer_members_removed(shard, group);
    } else if (!error)
        serve_share_member(shard, member, request);
    consumer_answer(shard, group, request, error);
}

/* ---- ShareGroupDescribe ---- */

static void describe_share_member(const struct group_cluster *cluster, const struct consumer_member *member, struct arena *arena,
                                  struct share_group_describe_response_members *out)
{
    int32_t count = 0;
    const struct held_topic *topics = held_set_by_topic(&member->holding.assigned, arena, &count);
    *out = (struct share_group_describe_response_members){
        .member_id = member->id,
        .rack_id = member->profile.rack,
        .member_epoch = member->holding.epoch,
        .client_id = member->profile.client_id,
        .client_host = member->profile.client_host,
        .subscribed_topic_names = member->profile.topics.items,
        .subscribed_topic_names_count = member->profile.topics.count,
        .assignment.topic_partitions = arena_calloc(arena, (size_t)count, sizeof *out->assignment.topic_partitions),
    };
    for (int32_t i = 0; i < count; i++) {
        struct known_topic topic;
        if (cluster->topic_by_id(cluster, topics[i].id, &topic))
            out->assignment.topic_partitions[out->assignment.topic_partitions_count++] =
                (struct share_group_describe_response_topic_partitions){topic.id, topic.name, topics[i].partitions, topics[i].count};
    }
}

void group_shard_describe_share(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                struct share_group_describe_response_groups *out)
{
    const struct group *group = group_shard_find(shard, group_id);
    CODEC_INIT(share_group_describe_response_groups, out);
    out->group_id = group_id;
    if (!group_is_of_kind(group, GROUP_KIND_SHARE)) {
        out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
        out->error_message = arena_explain(arena, "Group %.*s %s.", QUOTE_ARG(group_id), group ? "is not a share group" : "not found");
        return;
    }
    out->group_state = slice_str(consumer_group_state_name(consumer_group_state(group->consumer)));
    out->group_epoch = group->consumer->epoch;
    out->assignment_epoch = group->consumer->assignment_epoch;
    out->assignor_name = SLICE_LITERAL(SHARE_ASSIGNOR);
    out->members = arena_calloc(arena, group_size(group), sizeof *out->members);
    MAP_FOR_EACH (&group->consumer->members, const struct consumer_member, member)
        describe_share_member(shard->config->cluster, member, arena, &out->members[out->members_count++]);
}
