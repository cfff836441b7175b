/* Requests of group members (JoinGroup, SyncGroup, Heartbeat, LeaveGroup, ConsumerGroupHeartbeat) and of tools (DescribeGroups,
 * ConsumerGroupDescribe, ListGroups, DeleteGroups). The coordinator's decisions are made in broker/coordinators/groups/core. */
#include "broker/handlers/group_call.h"

#include "common/charset.h"
#include "common/map.h"

#define AUTHORIZED_OPERATIONS_UNKNOWN INT32_MIN
#define ERROR_TEXT_FROM               6 /* DescribeGroups */
#define PROTOCOL_TOLD_FROM            5 /* SyncGroup */

/* ---- requests for one group -------------------------------------------------------------------------------------- */

static void answer_one(struct group_fan *fan) { call_respond(fan->call, &fan->items[0].group.request.out); }

static enum request_progress send_one(struct call *call, enum group_request_type type, struct slice group_id, const void *message)
{
    struct group_fan *fan = group_fan_create(call, 1, answer_one);
    struct group_request *request = group_fan_ask(fan, 0, type, group_id);
    request->client_id = slice_is_null(call->request->client_id) ? SLICE_LITERAL("") : call->request->client_id;
    request->client_host = arena_printf(&call->arena, "/%s", request_origin(call->request).peer);
    if (type == GROUP_CONSUMER_HEARTBEAT && !access_is_unlimited(&call->access))
        request->subscriber = arena_printf(&call->arena, "%s %s", call->access.address, call->access.principal);
    request->in.join = message; /* members of a union of pointers */
    fan->can_release_frame = type == GROUP_JOIN || type == GROUP_SYNC;
    return group_fan_send(fan);
}

enum request_progress handle_join_group(struct call *call, const void *message)
{
    const struct join_group_request *request = message;
    return send_one(call, GROUP_JOIN, request->group_id, request);
}

enum request_progress handle_sync_group(struct call *call, const void *message)
{
    const struct sync_group_request *request = message;
    bool says_protocol = !slice_is_null(request->protocol_type) && !slice_is_null(request->protocol_name);
    if (call->api_version >= PROTOCOL_TOLD_FROM && !says_protocol) {
        struct sync_group_response response;
        CODEC_INIT(sync_group_response, &response);
        response.error_code = KAFKA_INCONSISTENT_GROUP_PROTOCOL;
        call_respond(call, &response);
        return REQUEST_DONE;
    }
    return send_one(call, GROUP_SYNC, request->group_id, request);
}

enum request_progress handle_heartbeat(struct call *call, const void *message)
{
    const struct heartbeat_request *request = message;
    return send_one(call, GROUP_HEARTBEAT, request->group_id, request);
}

enum request_progress handle_leave_group(struct call *call, const void *message)
{
    const struct leave_group_request *request = message;
    return send_one(call, GROUP_LEAVE, request->group_id, request);
}

enum request_progress handle_consumer_group_heartbeat(struct call *call, const void *message)
{
    const struct consumer_group_heartbeat_request *request = message;
    for (int32_t i = 0; i < request->subscribed_topic_names_count; i++)
        if (!access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, request->subscribed_topic_names[i]))
            return call_deny(call, message, ACL_TOPIC);
    if (group_coordinator_serves_consumers(call->dispatch->groups))
        return send_one(call, GROUP_CONSUMER_HEARTBEAT, request->group_id, request);
    struct consumer_group_heartbeat_response response = {.error_code = KAFKA_UNSUPPORTED_VERSION};
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- describing and listing -------------------------------------------------------------------------------------- */

/* The slices point into the group. That is safe because the answer is encoded before the group can change. */
static void add_reasons(struct call *call, const struct group *group, struct describe_groups_response_groups *out)
{
    uint32_t count = group_reasons_count(&group->reasons);
    out->rebalance_reasons = arena_calloc(&call->arena, count, sizeof *out->rebalance_reasons);
    out->rebalance_reasons_count = (int32_t)count;
    for (uint32_t i = 0; i < count; i++) {
        const struct rebalance_reason *reason = group_reasons_at(&group->reasons, i);
        out->rebalance_reasons[i] =
            (struct describe_groups_response_rebalance_reasons){.cause = slice_str(rebalance_cause_text(reason->cause)),
                                                                .generation = reason->generation,
                                                                .wall_ms = reason->wall_ms,
                                                                .gap_ms = reason->gap_ms,
                                                                .member = slice_str(reason->member),
                                                                .told = slice_str(reason->told)};
    }
}

static void describe_one_group(struct call *call, const struct describe_groups_request *request, struct slice group_id,
                               struct describe_groups_response_groups *out)
{
    enum kafka_error error = KAFKA_GROUP_AUTHORIZATION_FAILED;
    const struct group_shard *shard = call_may(call, group_id) ? group_coordinator_shard(call->dispatch->groups, group_id, &error) : NULL;
    *out = (struct describe_groups_response_groups){.error_message = SLICE_NULL,
                                                    .group_id = group_id,
                                                    .group_state = SLICE_LITERAL(""),
                                                    .protocol_type = SLICE_LITERAL(""),
                                                    .protocol_data = SLICE_LITERAL(""),
                                                    .authorized_operations = AUTHORIZED_OPERATIONS_UNKNOWN};
    if (shard) group_shard_describe(shard, group_id, call->api_version, &call->arena, out);
    const struct group *group = shard ? group_shard_find(shard, group_id) : NULL;
    if (group && request->include_rebalance_reasons) add_reasons(call, group, out);
    if (error) out->error_code = error;
    if (error && call->api_version >= ERROR_TEXT_FROM) out->error_message = error_text(error);
    if (!out->error_code && request->include_authorized_operations)
        out->authorized_operations = access_operations(&call->access, ACL_GROUP, group_id);
}

/* These bytes stay in the group until the answer is encoded, so the call's arena does not count them. */
static size_t borrowed_classic_bytes(const struct describe_groups_response_groups *group)
{
    size_t bytes = group->protocol_type.n + group->protocol_data.n;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct describe_groups_response_members *member = &group->members[i];
        bytes += member->member_id.n + member->group_instance_id.n + member->client_id.n;
        bytes += member->member_metadata.n + member->member_assignment.n;
    }
    return bytes;
}

enum request_progress handle_describe_groups(struct call *call, const void *message)
{
    const struct describe_groups_request *request = message;
    struct describe_groups_response response = {.groups_count = request->groups_count};
    response.groups = arena_calloc(&call->arena, (size_t)request->groups_count, sizeof *response.groups);
    size_t borrowed = 0;
    for (int32_t i = 0; i < request->groups_count; i++) {
        describe_one_group(call, request, request->groups[i], &response.groups[i]);
        borrowed += borrowed_classic_bytes(&response.groups[i]);
        if (!call_has_room(call, borrowed, 1)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

static bool may_see_assignment(const struct call *call, const struct consumer_group_describe_response_assignment *assignment)
{
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++)
        if (!access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, assignment->topic_partitions[i].topic_name)) return false;
    return true;
}

static void hide_group_with_denied_topics(struct call *call, struct consumer_group_describe_response_groups *out)
{
    struct slice group_id = out->group_id;
    for (int32_t i = 0; !access_is_unlimited(&call->access) && i < out->members_count; i++) {
        if (may_see_assignment(call, &out->members[i].assignment) && may_see_assignment(call, &out->members[i].target_assignment)) continue;
        CODEC_INIT(consumer_group_describe_response_groups, out);
        out->group_id = group_id;
        out->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        out->error_message = SLICE_LITERAL("The group has described topic(s) that the client is not authorized to describe.");
    }
}

static void describe_consumer_group(struct call *call, struct slice group_id, struct consumer_group_describe_response_groups *out)
{
    enum kafka_error error = KAFKA_INVALID_GROUP_ID;
    const struct group_shard *shard = group_id.n ? group_coordinator_shard(call->dispatch->groups, group_id, &error) : NULL;
    out->group_id = group_id;
    if (!group_coordinator_serves_consumers(call->dispatch->groups))
        out->error_code = KAFKA_UNSUPPORTED_VERSION;
    else if (!call_may(call, group_id))
        out->error_code = KAFKA_GROUP_AUTHORIZATION_FAILED;
    else if (shard)
        group_shard_describe_consumer(shard, group_id, &call->arena, out);
    else
        out->error_code = error;
    hide_group_with_denied_topics(call, out);
}

static size_t borrowed_member_bytes(const struct consumer_group_describe_response_groups *group)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct consumer_group_describe_response_members *member = &group->members[i];
        bytes += member->member_id.n + member->instance_id.n + member->rack_id.n + member->client_id.n + member->subscribed_topic_regex.n;
        for (int32_t k = 0; k < member->subscribed_topic_names_count; k++) bytes += 1 + member->subscribed_topic_names[k].n;
    }
    return bytes;
}

enum request_progress handle_consumer_group_describe(struct call *call, const void *message)
{
    const struct consumer_group_describe_request *request = message;
    if (request->group_ids_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    struct consumer_group_describe_response response = {.groups_count = request->group_ids_count};
    response.groups = CODEC_NEW(&call->arena, consumer_group_describe_response_groups, (size_t)response.groups_count);
    size_t borrowed = 0;
    for (int32_t i = 0; i < response.groups_count; i++) {
        describe_consumer_group(call, request->group_ids[i], &response.groups[i]);
        if (!response.groups[i].error_code && request->include_authorized_operations)
            response.groups[i].authorized_operations = access_operations(&call->access, ACL_GROUP, request->group_ids[i]);
        borrowed += borrowed_member_bytes(&response.groups[i]);
        if (!call_has_room(call, borrowed, 1)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

static size_t count_groups(const struct group_coordinator *groups)
{
    size_t count = 0;
    const struct group_shard *shard;
    for (uint32_t at = 0; (shard = group_coordinator_next(groups, &at));) count += map_count(&shard->groups);
    return count;
}

static void list_shard(const struct group_shard *shard, const struct list_groups_request *request, struct list_groups_response *response)
{
    const struct group *group;
    for (uint32_t at = 0; (group = group_shard_next(shard, &at));)
        if (group_matches_filters(group, request->states_filter, request->states_filter_count, request->types_filter,
                                  request->types_filter_count))
            group_list_entry(group, &response->groups[response->groups_count++]);
}

static void keep_visible_groups(const struct call *call, struct list_groups_response *response)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < response->groups_count; i++)
        if (call_may_see(call, response->groups[i].group_id)) response->groups[kept++] = response->groups[i];
    response->groups_count = kept;
}

enum request_progress handle_list_groups(struct call *call, const void *message)
{
    const struct list_groups_request *request = message;
    const struct group_coordinator *groups = call->dispatch->groups;
    struct list_groups_response response = {0};
    const struct group_shard *shard;
    response.error_code = group_coordinator_check_all(groups);
    if (!response.error_code) {
        response.groups = arena_calloc(&call->arena, count_groups(groups), sizeof *response.groups);
        for (uint32_t at = 0; (shard = group_coordinator_next(groups, &at));) list_shard(shard, request, &response);
    }
    if (!access_would_allow_cluster(&call->access, ACL_DESCRIBE)) keep_visible_groups(call, &response);
    /* A group id may be invalid UTF-8, for example if an application uses Latin-1. Some clients fail on that, and could then list
     * no groups at all. */
    for (int32_t i = 0; i < response.groups_count; i++) {
        response.groups[i].group_id = charset_legible(&call->arena, response.groups[i].group_id);
        if (call_is_too_much(call)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- DeleteGroups -------------------------------------------------------------------------------------------------- */

static void answer_group_delete(struct group_fan *fan)
{
    struct call *call = fan->call;
    struct delete_groups_response response = {.results_count = (int32_t)fan->count};
    response.results = arena_calloc(&call->arena, fan->count, sizeof *response.results);
    for (size_t i = 0; i < fan->count; i++) {
        const struct slice *names = fan->context;
        enum kafka_error error = fan->items[i].is_asked ? fan->items[i].group.request.out.deleted : KAFKA_GROUP_AUTHORIZATION_FAILED;
        response.results[i] =
            (struct delete_groups_response_results){.group_id = names[i], .error_code = error, .error_message = error_text(error)};
    }
    call_respond(call, &response);
}

/* Takes each name once: a second deletion would fail, because the group is gone. */
static size_t take_distinct(const struct call *call, const struct delete_groups_request *request, struct slice *names)
{
    size_t count = 0;
    LOCAL_MAP(seen, image_seed(call_image(call)));
    for (int32_t i = 0; i < request->groups_names_count; i++) {
        struct slice name = request->groups_names[i];
        if (map_get(&seen, name)) continue;
        names[count++] = name;
        map_put(&seen, name, names);
    }
    return count;
}

enum request_progress handle_delete_groups(struct call *call, const void *message)
{
    const struct delete_groups_request *request = message;
    if (request->groups_names_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    struct slice *names = arena_calloc(&call->arena, (size_t)request->groups_names_count, sizeof *names);
    size_t count = take_distinct(call, request, names);
    struct group_fan *fan = group_fan_create(call, count, answer_group_delete);
    fan->context = names;
    for (size_t i = 0; i < count; i++)
        if (call_may(call, names[i])) (void)group_fan_ask(fan, i, GROUP_DELETE, names[i]);
    return group_fan_send(fan);
}
