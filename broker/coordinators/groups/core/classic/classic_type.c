/* The functions of struct group_type for classic groups, and DescribeGroups. */
#include "broker/coordinators/groups/core/classic/classic_internal.h"
#include "broker/coordinators/groups/core/classic/subscription.h"

/* ---- batches ---- */

static void classic_add_tombstones(struct group_batch *batch) { batch_add_classic_record(batch, SLICE_NULL); }

/* Goes on with what waited for the batch: the SyncGroups of a generation, or the JoinGroup of a static member. */
static void continue_after_batch(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    if (batch->is_given_up) return;
    if (batch->kind == BATCH_ASSIGNMENT) on_assignment_stored(shard, batch, error);
    if (batch->kind == BATCH_STATIC) on_static_stored(shard, batch, error);
    group_account(shard, batch->group);
}

/* The batch has one record: that of the group. */
static void classic_on_committed(struct group_shard *shard, struct group_batch *batch)
{
    batch->group->is_committed = true;
    group_note_logged(batch->group, batch->append.records[0].value);
    group_account(shard, batch->group);
    continue_after_batch(shard, batch, KAFKA_NONE);
}

static void classic_on_refused(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    if (batch->kind == BATCH_CREATE) on_create_failed(shard, batch->group, error);
    continue_after_batch(shard, batch, error);
}

/* ---- members ---- */

static void classic_on_request(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (request->type == GROUP_JOIN)
        on_join(shard, group, request);
    else if (request->type == GROUP_SYNC)
        on_sync(shard, group, request);
    else if (request->type == GROUP_HEARTBEAT)
        on_heartbeat(shard, group, request);
    else
        on_leave(shard, group, request);
}

static struct group_member *classic_find_evicted(const struct group *group, struct group_request *request)
{
    MAP_FOR_EACH (&group->members, struct group_member, member)
        if (group_request_evicts(request, member->id, member->instance_id, member->client_id)) return member;
    return NULL;
}

static void classic_on_forced_change(struct group_shard *shard, struct group *group, struct group_request *request)
{
    struct group_member *evicted = request->type == GROUP_EVICT ? classic_find_evicted(group, request) : NULL;
    if (request->type == GROUP_EVICT && !evicted) {
        request_fail(shard, request, KAFKA_UNKNOWN_MEMBER_ID);
        return;
    }
    group_remember(shard, group, REBALANCE_FORCED, evicted, SLICE_NULL);
    if (evicted) member_drop(shard, evicted);
    rebalance_prepare_or_complete(shard, group);
    group_account(shard, group);
    request_complete(shard, request);
}

static void classic_fail_requests(struct group_shard *shard, struct group *group, enum kafka_error error)
{
    MAP_FOR_EACH (&group->members, struct group_member, member) {
        member_fail_join(shard, member, member->id, error);
        member_fail_sync(shard, member, error);
    }
}

/* ---- offsets ---- */

static enum kafka_error admit_member_commit(struct group_shard *shard, const struct group *group, const struct group_request *request)
{
    const struct offset_commit_request *in = request->in.commit;
    enum kafka_error error = group_check_member(group, in->member_id, in->group_instance_id);
    if (error != KAFKA_NONE) return error;
    if (in->generation_id_or_member_epoch != group->generation) return KAFKA_ILLEGAL_GENERATION;
    if (request->is_transactional) return KAFKA_NONE; /* the next owner of a partition waits for the marker (require_stable) */
    /* The member knows the new generation but not its assignment: its partitions may belong to another member by now. */
    if (group->state == GROUP_COMPLETING_REBALANCE) return KAFKA_REBALANCE_IN_PROGRESS;
    member_heard(shard, group_find_member(group, in->member_id)); /* a consumer's commit counts as a heartbeat */
    return KAFKA_NONE;
}

/* Tools, and consumers that choose their partitions themselves, send a generation below 0. They may commit only while the group has no
 * members. A transaction may do so at any time, because TxnOffsetCommit names no member before version 3. */
static enum kafka_error classic_admit_commit(struct group_shard *shard, const struct group *group, const struct group_request *request)
{
    const struct offset_commit_request *in = request->in.commit;
    if (in->generation_id_or_member_epoch < 0 && group->state == GROUP_EMPTY) return KAFKA_NONE;
    bool is_member = in->generation_id_or_member_epoch >= 0 || in->member_id.n > 0 || !slice_is_null(in->group_instance_id);
    if (is_member) return admit_member_commit(shard, group, request);
    return request->is_transactional ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
}

static void classic_mark_subscribed(const struct group *group, const struct map *topics)
{
    bool is_clear = true;
    if (!group_is_consumer(group) || map_count(topics) == 0) return;
    MAP_FOR_EACH (&group->members, const struct group_member, member) {
        struct slice metadata = group_member_metadata(member, group->protocol_name);
        is_clear = is_clear && !slice_is_null(metadata) && subscription_mark(metadata, topics);
    }
    if (is_clear) return;
    MAP_FOR_EACH (topics, bool, is_subscribed) *is_subscribed = true;
}

static bool classic_unused_since(const struct group *group, int64_t *since_ms)
{
    if (slice_is_null(group->protocol_type)) return true; /* a simple group: since its commit */
    if (group->state == GROUP_EMPTY) {
        if (group->state_ms != -1) *since_ms = group->state_ms;
        return true;
    }
    return group->state == GROUP_STABLE && group_is_consumer(group); /* topics it no longer subscribes to */
}

/* ---- DescribeGroups, ListGroups ---- */

static struct slice or_empty(struct slice text) { return slice_is_null(text) ? SLICE_LITERAL("") : text; }

static void describe_members(const struct group *group, struct arena *arena, struct describe_groups_response_groups *out)
{
    uint32_t count = group_member_count(group);
    bool is_stable = group->state == GROUP_STABLE; /* in other states the members may not have a protocol in common */
    out->members = CODEC_NEW(arena, describe_groups_response_members, count);
    out->members_count = (int32_t)count;
    struct describe_groups_response_members *to = out->members;
    MAP_FOR_EACH (&group->members, const struct group_member, member) {
        to->member_id = member->id;
        to->group_instance_id = member->instance_id;
        to->client_id = member->client_id;
        to->client_host = member->client_host;
        to->member_metadata = is_stable ? or_empty(group_member_metadata(member, group->protocol_name)) : SLICE_LITERAL("");
        to->member_assignment = member->assignment;
        to++;
    }
}

static void describe_missing(struct slice group_id, const char *why, int16_t version, struct arena *arena,
                             struct describe_groups_response_groups *out)
{
    out->group_state = slice_str(group_state_name(GROUP_DEAD));
    if (version < 6) return;
    out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
    out->error_message = arena_explain(arena, "Group %.*s %s.", QUOTE_ARG(group_id), why);
}

void group_shard_describe(const struct group_shard *shard, struct slice group_id, int16_t version, struct arena *arena,
                          struct describe_groups_response_groups *out)
{
    CODEC_INIT(describe_groups_response_groups, out);
    out->group_id = group_id;
    if (shard->state != GROUP_SHARD_ACTIVE) {
        out->error_code = shard->state == GROUP_SHARD_LOADING ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NOT_COORDINATOR;
        return;
    }
    const struct group *group = group_shard_find(shard, group_id);
    if (!group || group->type != &classic_group_type) {
        describe_missing(group_id, group ? "is not a classic group" : "not found", version, arena, out);
        return;
    }
    out->group_state = slice_str(group_state_name(group->state));
    out->protocol_type = or_empty(group->protocol_type);
    if (group->state == GROUP_STABLE) out->protocol_data = or_empty(group->protocol_name);
    describe_members(group, arena, out);
}

static void classic_describe(const struct group *group, struct list_groups_response_groups *out)
{
    out->protocol_type = or_empty(group->protocol_type);
    out->group_state = slice_str(group_state_name(group->state));
}

const struct group_type classic_group_type = {
    .name = "classic",
    .has_offsets = true,
    .replay = classic_replay,
    .resume = classic_resume,
    .add_tombstones = classic_add_tombstones,
    .on_committed = classic_on_committed,
    .on_refused = classic_on_refused,
    .on_timeout = continue_after_batch,
    .on_classic_request = classic_on_request,
    .on_forced_change = classic_on_forced_change,
    .admit_commit = classic_admit_commit,
    .mark_subscribed = classic_mark_subscribed,
    .unused_since = classic_unused_since,
    .member_count = group_member_count,
    .describe = classic_describe,
    .invariants = classic_invariants,
    .fail_requests = classic_fail_requests,
    .clear = group_forget_members,
};
