/* Requests to the coordinator of a share group: ShareGroupHeartbeat, ShareGroupDescribe, AlterShareGroupOffsets, DeleteShareGroupOffsets.
 */
#include "broker/handlers/share_calls.h"

#include "broker/coordinators/share/state_batch.h"

static void answer_share_heartbeat(struct group_fan *fan) { call_respond(fan->call, &fan->items[0].group.request.out); }

enum request_progress handle_share_group_heartbeat(struct call *call, const void *message)
{
    const struct share_group_heartbeat_request *in = message;
    for (int32_t i = 0; i < in->subscribed_topic_names_count; i++)
        if (!access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, in->subscribed_topic_names[i]))
            return call_deny(call, message, ACL_TOPIC);
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    if (in->member_id.n > SHARE_MEMBER_ID_MAX)
        return refuse_share_call(call, message, KAFKA_INVALID_REQUEST, SLICE_LITERAL("MemberId can't be longer than 36 bytes."));
    struct group_fan *fan = group_fan_create(call, 1, answer_share_heartbeat);
    struct group_request *request = group_fan_ask(fan, 0, GROUP_SHARE_HEARTBEAT, in->group_id);
    request->client_id = slice_is_null(call->request->client_id) ? SLICE_LITERAL("") : call->request->client_id;
    request->client_host = arena_printf(&call->arena, "/%s", request_origin(call->request).peer);
    request->in.share_heartbeat = in;
    return group_fan_send(fan);
}

/* ---- ShareGroupDescribe ---- */

static bool may_see_share_topics(const struct call *call, const struct share_group_describe_response_groups *group)
{
    for (int32_t m = 0; !access_is_unlimited(&call->access) && m < group->members_count; m++) {
        const struct share_group_describe_response_assignment *assignment = &group->members[m].assignment;
        for (int32_t t = 0; t < assignment->topic_partitions_count; t++)
            if (!access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, assignment->topic_partitions[t].topic_name)) return false;
    }
    return true;
}

static void describe_share_group(struct call *call, struct slice id, struct share_group_describe_response_groups *out)
{
    enum kafka_error error = KAFKA_UNSUPPORTED_VERSION;
    if (has_share_groups(call))
        error = !call_may(call, id) ? KAFKA_GROUP_AUTHORIZATION_FAILED : id.n == 0 ? KAFKA_INVALID_GROUP_ID : KAFKA_NONE;
    const struct group_shard *shard = error ? NULL : group_coordinator_shard(call->dispatch->groups, id, &error);
    if (shard) group_shard_describe_share(shard, id, &call->arena, out);
    if (shard && may_see_share_topics(call, out)) return;
    CODEC_INIT(share_group_describe_response_groups, out);
    out->group_id = id;
    out->error_code = shard ? KAFKA_TOPIC_AUTHORIZATION_FAILED : error;
    if (shard) out->error_message = SLICE_LITERAL("The group has described topic(s) that the client is not authorized to describe.");
}

/* These bytes stay in the group until the answer is encoded, so the call's arena does not count them. */
static size_t borrowed_share_bytes(const struct share_group_describe_response_groups *group)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct share_group_describe_response_members *member = &group->members[i];
        bytes += member->member_id.n + member->rack_id.n + member->client_id.n;
        for (int32_t k = 0; k < member->subscribed_topic_names_count; k++) bytes += 1 + member->subscribed_topic_names[k].n;
    }
    return bytes;
}

enum request_progress handle_share_group_describe(struct call *call, const void *message)
{
    const struct share_group_describe_request *request = message;
    if (request->group_ids_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    struct share_group_describe_response response = {.groups_count = request->group_ids_count};
    response.groups = CODEC_NEW(&call->arena, share_group_describe_response_groups, (size_t)response.groups_count);
    size_t borrowed = 0;
    for (int32_t i = 0; i < response.groups_count; i++) {
        describe_share_group(call, request->group_ids[i], &response.groups[i]);
        if (!response.groups[i].error_code && request->include_authorized_operations)
            response.groups[i].authorized_operations = access_operations(&call->access, ACL_GROUP, request->group_ids[i]);
        borrowed += borrowed_share_bytes(&response.groups[i]);
        if (!call_has_room(call, borrowed, 1)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- changing offsets. The coordinator gets the topics that the client may read; the context has the others ---- */

static bool may_read_topic(const struct call *call, struct slice name) { return access_allows(&call->access, ACL_READ, ACL_TOPIC, name); }

/* The order has the partitions without an error, in the order of the answer. */
static void answer_share_alter(struct group_fan *fan)
{
    const struct group_request *request = &fan->items[0].group.request;
    const struct alter_share_group_offsets_request *denied = fan->context;
    const struct order_partition *ordered = request->order.partitions;
    struct alter_share_group_offsets_response out = request->out.share_alter;
    int32_t allowed_count = out.responses_count;
    if (slice_is_null(out.error_message)) out.error_message = error_text((enum kafka_error)out.error_code);
    out.responses = call_grow(fan->call, out.responses, (size_t)out.responses_count,
                              (size_t)out.responses_count + (size_t)denied->topics_count, sizeof *out.responses);
    for (const struct alter_share_group_offsets_request_topics *from = denied->topics;
         !out.error_code && from < denied->topics + denied->topics_count; from++) {
        struct alter_share_group_offsets_response_partitions *to =
            arena_calloc(&fan->call->arena, (size_t)from->partitions_count, sizeof *to);
        for (int32_t p = 0; p < from->partitions_count; p++)
            to[p] = (struct alter_share_group_offsets_response_partitions){.partition_index = from->partitions[p].partition_index,
                                                                           .error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED};
        out.responses[out.responses_count++] = (struct alter_share_group_offsets_response_responses){
            .topic_name = from->topic_name, .partitions = to, .partitions_count = from->partitions_count};
    }
    for (int32_t t = 0; t < out.responses_count; t++)
        for (int32_t p = 0; p < out.responses[t].partitions_count; p++) {
            struct alter_share_group_offsets_response_partitions *to = &out.responses[t].partitions[p];
            if (t < allowed_count && !to->error_code) to->error_code = (ordered++)->error;
            to->error_message = error_text((enum kafka_error)to->error_code);
        }
    call_respond(fan->call, &out);
}

enum request_progress handle_alter_share_group_offsets(struct call *call, const void *message)
{
    const struct alter_share_group_offsets_request *in = message;
    struct alter_share_group_offsets_request *parts = arena_calloc(&call->arena, 2, sizeof *parts); /* denied, allowed */
    size_t count = 0;
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    for (int i = 0; i < 2; i++) parts[i].topics = arena_calloc(&call->arena, (size_t)in->topics_count, sizeof *in->topics);
    for (int32_t t = 0; t < in->topics_count; t++) {
        struct alter_share_group_offsets_request *part = &parts[may_read_topic(call, in->topics[t].topic_name)];
        part->topics[part->topics_count++] = in->topics[t];
        count += (size_t)in->topics[t].partitions_count;
    }
    if (count > STATE_BATCH_MAX) return call_refuse_entries(call, STATE_BATCH_MAX);
    struct group_fan *fan = group_fan_create(call, 1, answer_share_alter);
    fan->context = &parts[0];
    group_fan_ask(fan, 0, GROUP_SHARE_ALTER, in->group_id)->in.share_alter = &parts[1];
    return group_fan_send(fan);
}

/* The order has the partitions of the topics without an error, in the order of the answer. */
static void answer_share_erase(struct group_fan *fan)
{
    const struct group_request *request = &fan->items[0].group.request;
    const struct delete_share_group_offsets_request *denied = fan->context;
    struct delete_share_group_offsets_response out = request->out.share_erase;
    uint32_t at = 0;
    if (slice_is_null(out.error_message)) out.error_message = error_text((enum kafka_error)out.error_code);
    out.responses = call_grow(fan->call, out.responses, (size_t)out.responses_count,
                              (size_t)out.responses_count + (size_t)denied->topics_count, sizeof *out.responses);
    for (int32_t t = 0; !out.error_code && t < denied->topics_count; t++)
        out.responses[out.responses_count++] = (struct delete_share_group_offsets_response_responses){
            .topic_name = denied->topics[t].topic_name, .error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED};
    for (struct delete_share_group_offsets_response_responses *to = out.responses; to < out.responses + out.responses_count; to++) {
        for (; at < request->order.count && uuid_equal(request->order.partitions[at].topic_id, to->topic_id); at++)
            if (request->order.partitions[at].error) to->error_code = request->order.partitions[at].error;
        if (slice_is_null(to->error_message)) to->error_message = error_text((enum kafka_error)to->error_code);
    }
    call_respond(fan->call, &out);
}

enum request_progress handle_delete_share_group_offsets(struct call *call, const void *message)
{
    const struct delete_share_group_offsets_request *in = message;
    struct delete_share_group_offsets_request *parts = arena_calloc(&call->arena, 2, sizeof *parts); /* denied, allowed */
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    for (int i = 0; i < 2; i++) parts[i].topics = arena_calloc(&call->arena, (size_t)in->topics_count, sizeof *in->topics);
    for (int32_t t = 0; t < in->topics_count; t++) {
        struct delete_share_group_offsets_request *part = &parts[may_read_topic(call, in->topics[t].topic_name)];
        part->topics[part->topics_count++] = in->topics[t];
    }
    struct group_fan *fan = group_fan_create(call, 1, answer_share_erase);
    fan->context = &parts[0];
    group_fan_ask(fan, 0, GROUP_SHARE_ERASE, in->group_id)->in.share_erase = &parts[1];
    return group_fan_send(fan);
}
