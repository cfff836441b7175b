/* ConsumerGroupHeartbeat, both versions. See consumer_group.h. All checks come before the first change, so a refused request leaves
 * nothing behind. The error messages are Kafka's where it has one, because applications and tests compare them.
 *
 * A heartbeat that comes twice does no harm:
 *
 *  1. One with the member's previous epoch is a repeat. It is told the member's state, and does not move the member: what it says about
 *     partitions is older than what the member may have been given.
 *
 *  2. The assignment is told again after each heartbeat interval until the member reports it as its own, in case the answer with the
 *     change went to a double.
 *
 *  3. A static member that joins again under its own member id does not find its instance id taken. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/mutant.h"
#include "common/pattern.h"
#include "common/str.h"

struct beat {
    struct group_shard *shard;
    struct group *group; /* NULL: none yet */
    struct group_request *request;
    const struct consumer_group_heartbeat_request *in;
    struct slice member_id;
    struct consumer_owned owned;
};

/* Gives the answer its error message, and stands for the error. */
#define EXPLAINED(request, error, ...)                                                                                                     \
    ((request)->out.consumer_heartbeat.error_message = arena_explain(&(request)->arena, __VA_ARGS__), (error))

/* ---- the request by itself ---- */

bool is_blank_field(struct slice text) { return !slice_is_null(text) && str_trim(text).n == 0; }

static const char *heartbeat_flaw(const struct consumer_group_heartbeat_request *in, int16_t version)
{
    bool needs_id = version >= 1 || in->member_epoch > 0 || in->member_epoch == CONSUMER_EPOCH_LEAVE;
    if (needs_id && is_blank_field(in->member_id)) return "MemberId can't be empty.";
    if (is_blank_field(in->group_id)) return "GroupId can't be empty.";
    if (is_blank_field(in->instance_id)) return "InstanceId can't be empty.";
    if (is_blank_field(in->rack_id)) return "RackId can't be empty.";
    if (in->member_epoch < CONSUMER_EPOCH_AWAY) return "MemberEpoch is invalid.";
    if (in->member_epoch == CONSUMER_EPOCH_AWAY && slice_is_null(in->instance_id)) return "InstanceId can't be null.";
    if (in->member_epoch != CONSUMER_EPOCH_JOIN) return NULL;
    if (in->rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
    if (in->topic_partitions_count != 0) return "TopicPartitions must be empty when (re-)joining.";
    if (in->subscribed_topic_names_count >= 0 || !slice_is_null(in->subscribed_topic_regex)) return NULL;
    return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.";
}

enum kafka_error group_check_consumer_heartbeat(const struct group_config *config, struct group_request *request)
{
    const struct consumer_group_heartbeat_request *in = request->in.consumer_heartbeat;
    const char *flaw = heartbeat_flaw(in, request->version);
    if (flaw) return EXPLAINED(request, KAFKA_INVALID_REQUEST, "%s", flaw);
    if (slice_is_null(in->server_assignor)) return KAFKA_NONE;
    struct slice names = SLICE_NULL;
    for (uint32_t i = 0; i < config->assignor_count; i++) {
        const char *name = assignor_name(config->assignors[i]);
        if (slice_equal_str(in->server_assignor, name)) return KAFKA_NONE;
        names = arena_printf(&request->arena, "%.*s%s%s", SLICE_ARG(names), i ? ", " : "", name);
    }
    return EXPLAINED(request, KAFKA_UNSUPPORTED_ASSIGNOR, "ServerAssignor %.*s is not supported. Supported assignors: %.*s.",
                     SLICE_ARG(in->server_assignor), SLICE_ARG(names));
}

/* ---- the request and the group ---- */

static enum kafka_error refuse_other_kind(const struct beat *beat)
{
    return EXPLAINED(beat->request, KAFKA_GROUP_ID_NOT_FOUND, "Group %.*s is not a consumer group.", SLICE_ARG(beat->in->group_id));
}

static enum kafka_error refuse_for_capacity(const struct beat *beat)
{
    return EXPLAINED(beat->request, KAFKA_GROUP_MAX_SIZE_REACHED, "The consumer group has reached its maximum capacity of %u members.",
                     beat->group ? group_size(beat->group) : 0);
}

static enum kafka_error check_beat_member(const struct beat *beat)
{
    const struct consumer_group_heartbeat_request *in = beat->in;
    struct group_request *request = beat->request;
    if (!beat->group)
        return EXPLAINED(request, KAFKA_GROUP_ID_NOT_FOUND, "%s %.*s not found.", in->member_epoch < 0 ? "Group" : "Consumer group",
                         SLICE_ARG(in->group_id));
    if (!beat->group->consumer) return refuse_other_kind(beat);
    enum kafka_error error = consumer_check_member(beat->group, in->member_id, in->instance_id);
    if (error == KAFKA_NONE) return error;
    const struct consumer_member *holder = consumer_find_instance(beat->group, in->instance_id);
    if (holder)
        return EXPLAINED(request, error, "Static member %.*s with instance id %.*s was fenced by member %.*s.", SLICE_ARG(in->member_id),
                         SLICE_ARG(in->instance_id), SLICE_ARG(holder->id));
    bool is_full = (int64_t)group_size(beat->group) >= beat->shard->config->group_consumer_max_size;
    if (is_full && in->member_epoch > 0 && !consumer_find_member(beat->group, in->member_id)) return refuse_for_capacity(beat);
    if (!slice_is_null(in->instance_id)) return EXPLAINED(request, error, "Instance id %.*s is unknown.", SLICE_ARG(in->instance_id));
    return EXPLAINED(request, error, "Member %.*s is not a member of group %.*s.", SLICE_ARG(in->member_id), SLICE_ARG(in->group_id));
}

enum kafka_error consumer_fence_epoch(const struct consumer_member *member, int32_t epoch, struct arena *arena, struct slice *message)
{
    *message =
        arena_explain(arena,
                      "The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d). The member "
                      "must abandon all its partitions and rejoin.",
                      member->group->type->name, epoch > member->holding.epoch ? "greater" : "smaller", epoch, member->holding.epoch);
    return KAFKA_FENCED_MEMBER_EPOCH;
}

static enum kafka_error check_beat_epoch(const struct beat *beat, const struct consumer_member *member)
{
    const struct consumer_holding *holding = &member->holding;
    int32_t epoch = beat->in->member_epoch;
    if (epoch == holding->epoch) return KAFKA_NONE;
    bool is_previous = epoch < holding->epoch && epoch == holding->previous_epoch;
    if (is_previous && consumer_owned_in(beat->owned, &holding->assigned) == consumer_owned_count(beat->owned)) return KAFKA_NONE;
    return consumer_fence_epoch(member, epoch, &beat->request->arena, &beat->request->out.consumer_heartbeat.error_message);
}

/* A classic member does not say when it stops, so its instance id can be taken at any time. */
static enum kafka_error check_beat_join(const struct beat *beat)
{
    const struct consumer_member *member = consumer_find_member(beat->group, beat->member_id);
    const struct consumer_member *holder = consumer_find_instance(beat->group, beat->in->instance_id);
    if (holder && holder != member && (member || (holder->holding.epoch != CONSUMER_EPOCH_AWAY && !consumer_member_is_classic(holder))))
        return EXPLAINED(beat->request, KAFKA_UNRELEASED_INSTANCE_ID,
                         "Static member %.*s with instance id %.*s cannot join the group because the instance id is owned by %.*s member.",
                         SLICE_ARG(beat->member_id), SLICE_ARG(beat->in->instance_id), SLICE_ARG(holder->id));
    if (member || holder) return KAFKA_NONE;
    if (beat->group && !beat->group->consumer && (int64_t)group_size(beat->group) > beat->shard->config->group_consumer_max_size)
        return EXPLAINED(
            beat->request, KAFKA_GROUP_ID_NOT_FOUND,
            "Cannot upgrade classic group %.*s to consumer group because it has %u members, and group.consumer.max.size is %d.",
            SLICE_ARG(beat->group->id), group_size(beat->group), beat->shard->config->group_consumer_max_size);
    if (beat->group && group_find_member(beat->group, beat->member_id))
        return EXPLAINED(beat->request, KAFKA_INVALID_REQUEST, "MemberId %.*s belongs to a classic member. Choose another one.",
                         SLICE_ARG(beat->member_id));
    enum kafka_error error = consumer_check_room(beat->shard, beat->group, beat->shard->config->group_consumer_max_size);
    return error == KAFKA_GROUP_MAX_SIZE_REACHED ? refuse_for_capacity(beat) : error;
}

static enum kafka_error check_beat_regex(const struct beat *beat)
{
    struct slice text = beat->in->subscribed_topic_regex;
    char reason[PATTERN_REASON_MAX];
    if (text.n == 0 || (beat->group && beat->group->consumer && map_get(&beat->group->consumer->regexes, text))) return KAFKA_NONE;
    struct pattern *pattern = pattern_create(text, reason);
    if (!pattern)
        return EXPLAINED(beat->request, KAFKA_INVALID_REGULAR_EXPRESSION,
                         "SubscribedTopicRegex `%.*s` is not a valid regular expression: %s.", SLICE_ARG(text), reason);
    pattern_destroy(pattern);
    return KAFKA_NONE;
}

/* ---- the profile ---- */

/* Most heartbeats say nothing about the member. */
static bool tells_profile(const struct beat *beat, const struct consumer_member *member)
{
    const struct consumer_group_heartbeat_request *in = beat->in;
    if (!member || consumer_member_is_classic(member) || in->rebalance_timeout_ms != -1 || in->subscribed_topic_names_count >= 0)
        return true;
    if (!slice_is_null(in->subscribed_topic_regex) || !slice_is_null(in->rack_id) || !slice_is_null(in->server_assignor)) return true;
    return !slice_equal(member->profile.client_id, beat->request->client_id) ||
           !slice_equal(member->profile.client_host, beat->request->client_host);
}

static struct slice told_or_kept(struct slice told, struct slice kept) { return slice_is_null(told) ? kept : told; }

/* A null field stays as it is. A member that joins says everything, so nothing of an earlier process stays but the instance id. */
static struct consumer_profile profile_after_beat(const struct beat *beat, const struct consumer_member *member)
{
    const struct consumer_group_heartbeat_request *in = beat->in;
    struct consumer_profile before = member && in->member_epoch != CONSUMER_EPOCH_JOIN ? member->profile : consumer_blank_profile();
    bool has_names = in->subscribed_topic_names_count >= 0;
    return (struct consumer_profile){
        .instance_id = told_or_kept(in->instance_id, member ? member->profile.instance_id : SLICE_NULL),
        .rack = told_or_kept(in->rack_id, before.rack),
        .assignor = told_or_kept(in->server_assignor, before.assignor),
        .client_id = beat->request->client_id,
        .client_host = beat->request->client_host,
        .topics = has_names ? name_set_make(in->subscribed_topic_names, in->subscribed_topic_names_count)
                            : name_set_make(before.topics.items, before.topics.count),
        .regex = told_or_kept(in->subscribed_topic_regex, before.regex),
        .rebalance_timeout_ms = in->rebalance_timeout_ms == -1 ? before.rebalance_timeout_ms : in->rebalance_timeout_ms,
    };
}

/* Creates or upgrades the group, and hands a static member's partitions over. */
static enum kafka_error make_place_for_member(struct beat *beat)
{
    if (!beat->group) beat->group = classic_create(beat->shard, beat->request->group_id);
    const char *obstacle = beat->group->consumer ? NULL : consumer_upgrade(beat->shard, beat->group, &consumer_group_type);
    if (obstacle)
        return EXPLAINED(beat->request, KAFKA_GROUP_ID_NOT_FOUND, "Cannot upgrade classic group %.*s to consumer group because %s.",
                         SLICE_ARG(beat->group->id), obstacle);
    struct consumer_member *holder = consumer_find_instance(beat->group, beat->in->instance_id);
    if (holder && !slice_equal(holder->id, beat->member_id)) consumer_replace_member(beat->shard, holder, beat->member_id);
    return KAFKA_NONE;
}

static enum kafka_error take_beat_profile(struct beat *beat, bool *is_resubscribed)
{
    const struct consumer_member *member = consumer_find_member(beat->group, beat->member_id);
    if (!tells_profile(beat, member)) return KAFKA_NONE;
    struct consumer_profile profile = profile_after_beat(beat, member);
    struct slice bytes = consumer_encode_profile(GROUP_KIND_CONSUMER, &profile, &beat->request->arena);
    enum kafka_error error = check_beat_regex(beat);
    if (!error && slice_is_null(bytes))
        error = EXPLAINED(beat->request, KAFKA_INVALID_REQUEST,
                          "The subscription to %d topics takes more than %u bytes. Subscribe to fewer topics.", profile.topics.count,
                          CONSUMER_RECORD_BYTES_MAX);
    if (!error && beat->group && !consumer_has_room_for_topics(beat->group, &profile.topics))
        error = EXPLAINED(beat->request, KAFKA_GROUP_MAX_SIZE_REACHED,
                          "A group of %u members has no room for these %d topics. Subscribe to fewer, or split the group.",
                          group_size(beat->group), profile.topics.count);
    if (!error && shard_is_exhausted(beat->shard) && (!member || bytes.n > member->profile_bytes.n))
        error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (!error && beat->in->member_epoch == CONSUMER_EPOCH_JOIN) error = make_place_for_member(beat);
    if (!error) *is_resubscribed = consumer_set_profile(beat->shard, beat->group, beat->member_id, &profile, bytes);
    name_set_deinit(&profile.topics);
    return error;
}

/* ---- the answer ---- */

static void fill_beat_assignment(struct group_request *request, const struct held_set *assigned)
{
    struct consumer_group_heartbeat_response_assignment *out = arena_alloc(&request->arena, sizeof *out);
    const struct held_topic *topics = held_set_by_topic(assigned, &request->arena, &out->topic_partitions_count);
    out->topic_partitions = arena_calloc(&request->arena, (size_t)out->topic_partitions_count, sizeof *out->topic_partitions);
    for (int32_t i = 0; i < out->topic_partitions_count; i++)
        out->topic_partitions[i] =
            (struct consumer_group_heartbeat_response_topic_partitions){topics[i].id, topics[i].partitions, topics[i].count};
    request->out.consumer_heartbeat.assignment = out;
}

/* A client sends all fields when it joins, and after an error. */
static void fill_beat_answer(const struct beat *beat, struct consumer_member *member)
{
    const struct consumer_group_heartbeat_request *in = beat->in;
    struct consumer_group_heartbeat_response *out = &beat->request->out.consumer_heartbeat;
    bool has_subscription = in->subscribed_topic_names_count >= 0 || !slice_is_null(in->subscribed_topic_regex);
    bool is_full = in->rebalance_timeout_ms != -1 && has_subscription && beat->owned.count >= 0;
    out->member_id = beat->member_id;
    out->member_epoch = member->holding.epoch;
    out->heartbeat_interval_ms = consumer_setting_of(beat->shard, beat->group, CONSUMER_HEARTBEAT_INTERVAL_MS);
    bool is_due = in->member_epoch != out->member_epoch || beat->shard->now_ms >= member->tell_again_ms;
    if (!is_full && (member->knows_assignment || !is_due)) return;
    member->tell_again_ms = beat->shard->now_ms + out->heartbeat_interval_ms;
    fill_beat_assignment(beat->request, &member->holding.assigned);
}

static enum kafka_error move_beat_member(struct beat *beat)
{
    bool is_resubscribed = false;
    enum kafka_error error = take_beat_profile(beat, &is_resubscribed);
    if (error != KAFKA_NONE) return error;
    struct consumer_member *member = consumer_find_member(beat->group, beat->member_id);
    ASSERT(beat->group != NULL && member != NULL);
    struct consumer_regex *regex = consumer_regex_of(member);
    consumer_member_heard(beat->shard, member);
    if (regex) consumer_regex_refresh(beat->shard, regex, beat->request->subscriber);
    if (regex && regex->is_too_wide)
        return EXPLAINED(beat->request, KAFKA_INVALID_REGULAR_EXPRESSION,
                         "The names of the topics that match take more than %u bytes, or are too many for %u members. Use a narrower "
                         "expression than `%.*s`.",
                         CONSUMER_RECORD_BYTES_MAX, group_size(beat->group), SLICE_ARG(regex->text));
    consumer_update_targets(beat->shard, beat->group);
    bool is_repeat = beat->in->member_epoch != CONSUMER_EPOCH_JOIN && beat->in->member_epoch != member->holding.epoch;
    if (!is_repeat || MUTANT("consumer_trusts_repeat")) {
        if (beat->owned.count >= 0) member->knows_assignment = consumer_owns_exactly(beat->owned, &member->holding.assigned);
        consumer_reconcile(beat->shard, member, beat->owned, is_resubscribed);
    }
    fill_beat_answer(beat, member);
    return KAFKA_NONE;
}

static void let_member_leave(const struct beat *beat, struct consumer_member *member)
{
    beat->request->out.consumer_heartbeat.member_id = beat->member_id;
    beat->request->out.consumer_heartbeat.member_epoch = beat->in->member_epoch;
    if (beat->in->member_epoch == CONSUMER_EPOCH_AWAY) {
        consumer_suspend_member(beat->shard, member);
        return;
    }
    consumer_remove_member(beat->shard, member, REBALANCE_MEMBER_LEFT);
    consumer_members_removed(beat->shard, beat->group);
}

static enum kafka_error handle_beat(struct beat *beat)
{
    int32_t epoch = beat->in->member_epoch;
    enum kafka_error error = epoch == CONSUMER_EPOCH_JOIN ? check_beat_join(beat) : check_beat_member(beat);
    if (error != KAFKA_NONE) return error;
    if (epoch == CONSUMER_EPOCH_JOIN) return move_beat_member(beat);
    struct consumer_member *member = consumer_find_member(beat->group, beat->member_id);
    ASSERT(member != NULL);
    if (epoch < 0) {
        let_member_leave(beat, member);
        return KAFKA_NONE;
    }
    error = check_beat_epoch(beat, member);
    return error ? error : move_beat_member(beat);
}

/* An upgrade that the log refuses goes back to the committed classic record. So it waits until no newer one is on its way. */
bool consumer_heartbeat_defers(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (group && group->consumer) return consumer_defers(shard, group, request);
    if (request->is_unsure) {
        request_fail(shard, request, KAFKA_NOT_COORDINATOR);
        return true;
    }
    if (!group) return false;
    if (request_waits(shard, group, request)) return true;
    struct group_batch *batch = batch_with_classic_record(shard, group);
    if (batch) request_waits_for_batch(shard, batch, request);
    return batch != NULL;
}

void on_consumer_heartbeat(struct group_shard *shard, struct group_request *request)
{
    const struct consumer_group_heartbeat_request *in = request->in.consumer_heartbeat;
    struct beat beat = {
        shard, group_get(shard, request->group_id), request, in, in->member_id, {in->topic_partitions, in->topic_partitions_count}};
    if (beat.group && beat.group->consumer && beat.group->consumer->kind != GROUP_KIND_CONSUMER) {
        request_fail(shard, request, refuse_other_kind(&beat));
        return;
    }
    struct consumer_member *member = consumer_find_member(beat.group, in->member_id);
    if (consumer_heartbeat_defers(shard, beat.group, request)) {
        if (member) consumer_member_heard(shard, member); /* it is alive, though it cannot be served */
        return;
    }
    if (in->member_id.n == 0 && in->member_epoch == CONSUMER_EPOCH_JOIN) beat.member_id = consumer_new_member_id(request);
    enum kafka_error error = handle_beat(&beat);
    if (beat.group && beat.group->consumer)
        consumer_answer(shard, beat.group, request, error);
    else
        request_fail(shard, request, error);
}
