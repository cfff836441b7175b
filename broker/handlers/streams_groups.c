/* StreamsGroupHeartbeat and StreamsGroupDescribe (KIP-1071). The coordinator decides; here are the rights, and the creation of topics. */
#include "broker/handlers/group_call.h"

#include "broker/coordinators/groups/core/streams/streams_topology.h"
#include "broker/handlers/topic_creation.h"
#include "broker/handlers/topic_view.h"

#define FAILURES_NAMED 3 /* in a status */

/* Returns the first topic of a subtopology for which `is_bad` holds. Requests and descriptions have the same fields in different structs.
 */
#define RETURN_BAD_TOPIC(part, is_bad, call)                                                                                               \
    do {                                                                                                                                   \
        for (int32_t t = 0; t < (part)->source_topics_count; t++)                                                                          \
            if (is_bad(call, (part)->source_topics[t])) return &(part)->source_topics[t];                                                  \
        for (int32_t t = 0; t < (part)->repartition_sink_topics_count; t++)                                                                \
            if (is_bad(call, (part)->repartition_sink_topics[t])) return &(part)->repartition_sink_topics[t];                              \
        for (int32_t t = 0; t < (part)->repartition_source_topics_count; t++)                                                              \
            if (is_bad(call, (part)->repartition_source_topics[t].name)) return &(part)->repartition_source_topics[t].name;                \
        for (int32_t t = 0; t < (part)->state_changelog_topics_count; t++)                                                                 \
            if (is_bad(call, (part)->state_changelog_topics[t].name)) return &(part)->state_changelog_topics[t].name;                      \
    } while (0)

static bool is_hidden_topic(const struct call *call, struct slice name)
{
    return !access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, name);
}

static bool is_unusable_topic(const struct call *call, struct slice name)
{
    return is_internal_topic(name) || !is_valid_topic_name(name) || is_hidden_topic(call, name);
}

/* ---- StreamsGroupHeartbeat ---- */

/* What is added to the status about missing topics: a few names, each with its reason. */
struct creation_report {
    struct slice text;
    int32_t count;
};

static void report_uncreated_topic(struct call *call, struct creation_report *report, struct slice name, struct slice reason)
{
    if (report->count++ >= FAILURES_NAMED) return;
    report->text = arena_printf(&call->arena, "%.*s%s%.*s", SLICE_ARG(report->text), report->text.n ? ", " : "", SLICE_ARG(name));
    if (reason.n) report->text = arena_printf(&call->arena, "%.*s (%.*s)", SLICE_ARG(report->text), SLICE_ARG(reason));
}

static void add_creation_report(struct call *call, struct streams_group_heartbeat_response *out, const char *what,
                                const struct creation_report *report)
{
    struct slice more =
        report->count > FAILURES_NAMED ? arena_printf(&call->arena, " and %d more", report->count - FAILURES_NAMED) : SLICE_NULL;
    for (int32_t i = 0; report->count > 0 && i < out->status_count; i++)
        if (out->status[i].status_code == STREAMS_MISSING_INTERNAL_TOPICS)
            out->status[i].status_detail = arena_printf(&call->arena, "%.*s; %s %.*s%.*s.", SLICE_ARG(out->status[i].status_detail), what,
                                                        SLICE_ARG(report->text), SLICE_ARG(more));
}

/* As in Kafka, none is created unless the client may create all. A topology from another program's log may have any names. */
static void create_missing_topics(struct call *call, struct group_request *request)
{
    struct streams_group_heartbeat_response *out = &request->out.streams_heartbeat;
    const struct create_topics_request *missing = &request->missing;
    struct creation_report denied = {0}, failed = {0};
    for (int32_t i = 0; i < missing->topics_count; i++) {
        struct slice name = missing->topics[i].name;
        if (!is_valid_topic_name(name) || !access_allows_topic_or_cluster(&call->access, ACL_CREATE, name))
            report_uncreated_topic(call, &denied, shown(name), SLICE_NULL);
    }
    for (int32_t i = 0; denied.count == 0 && i < missing->topics_count; i++) {
        struct slice reason = topic_creation_for_client(call, &missing->topics[i], 2 * (int64_t)out->heartbeat_interval_ms);
        if (!slice_is_null(reason)) report_uncreated_topic(call, &failed, missing->topics[i].name, reason);
    }
    add_creation_report(call, out, "Unauthorized to CREATE on topics", &denied);
    add_creation_report(call, out, "Creation failed:", &failed);
}

static void answer_streams_heartbeat(struct group_fan *fan)
{
    create_missing_topics(fan->call, &fan->items[0].group.request);
    call_respond(fan->call, &fan->items[0].group.request.out);
}

static const struct slice *find_unusable_topic(const struct call *call, const struct streams_group_heartbeat_request_topology *topology)
{
    for (int32_t i = 0; topology && i < topology->subtopologies_count; i++)
        RETURN_BAD_TOPIC(&topology->subtopologies[i], is_unusable_topic, call);
    return NULL;
}

static enum request_progress refuse_streams_heartbeat(struct call *call, enum kafka_error error, struct slice message)
{
    struct streams_group_heartbeat_response response;
    CODEC_INIT(streams_group_heartbeat_response, &response);
    response.error_code = error;
    response.error_message = message;
    call_respond(call, &response);
    return REQUEST_DONE;
}

static enum request_progress refuse_topology_topic(struct call *call, struct slice name)
{
    if (is_internal_topic(name))
        return refuse_streams_heartbeat(
            call, KAFKA_STREAMS_INVALID_TOPOLOGY,
            arena_explain(&call->arena, "Use of Kafka internal topics %.*s in a Kafka Streams topology is prohibited.", QUOTE_ARG(name)));
    if (is_valid_topic_name(name)) return refuse_streams_heartbeat(call, KAFKA_TOPIC_AUTHORIZATION_FAILED, SLICE_NULL);
    return refuse_streams_heartbeat(call, KAFKA_STREAMS_INVALID_TOPOLOGY,
                                    arena_explain(&call->arena, "Topic names %.*s are not valid topic names.", QUOTE_ARG(name)));
}

enum request_progress handle_streams_group_heartbeat(struct call *call, const void *message)
{
    const struct streams_group_heartbeat_request *in = message;
    if (!group_coordinator_serves_streams(call->dispatch->groups))
        return refuse_streams_heartbeat(call, KAFKA_UNSUPPORTED_VERSION, SLICE_NULL);
    const struct slice *unusable = find_unusable_topic(call, in->topology);
    if (unusable) return refuse_topology_topic(call, *unusable);
    struct group_fan *fan = group_fan_create(call, 1, answer_streams_heartbeat);
    struct group_request *request = group_fan_ask(fan, 0, GROUP_STREAMS_HEARTBEAT, in->group_id);
    request->client_id = slice_is_null(call->request->client_id) ? SLICE_LITERAL("") : call->request->client_id;
    request->client_host = arena_printf(&call->arena, "/%s", request_origin(call->request).peer);
    request->in.streams_heartbeat = in;
    return group_fan_send(fan);
}

/* ---- StreamsGroupDescribe ---- */

static const struct slice *find_hidden_topic(const struct call *call, const struct streams_group_describe_response_topology *topology)
{
    for (int32_t i = 0; topology && i < topology->subtopologies_count; i++)
        RETURN_BAD_TOPIC(&topology->subtopologies[i], is_hidden_topic, call);
    return NULL;
}

/* Returns a bound of the bytes that stay in the group until the answer is encoded: the call's arena does not count them. */
static size_t describe_streams_group(struct call *call, struct slice id, struct streams_group_describe_response_groups *out)
{
    enum kafka_error error = KAFKA_UNSUPPORTED_VERSION;
    if (group_coordinator_serves_streams(call->dispatch->groups))
        error = !call_may(call, id) ? KAFKA_GROUP_AUTHORIZATION_FAILED : id.n == 0 ? KAFKA_INVALID_GROUP_ID : KAFKA_NONE;
    const struct group_shard *shard = error ? NULL : group_coordinator_shard(call->dispatch->groups, id, &error);
    if (shard) group_shard_describe_streams(shard, id, &call->arena, out);
    if (shard && !find_hidden_topic(call, out->topology)) return out->error_code ? 0 : group_shard_find(shard, id)->consumer->bytes;
    CODEC_INIT(streams_group_describe_response_groups, out);
    out->group_id = id;
    out->error_code = shard ? KAFKA_TOPIC_AUTHORIZATION_FAILED : error;
    if (shard) out->error_message = SLICE_LITERAL("The described group uses topics that the client is not authorized to describe.");
    return 0;
}

enum request_progress handle_streams_group_describe(struct call *call, const void *message)
{
    const struct streams_group_describe_request *request = message;
    if (request->group_ids_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    struct streams_group_describe_response response = {.groups_count = request->group_ids_count};
    response.groups = CODEC_NEW(&call->arena, streams_group_describe_response_groups, (size_t)response.groups_count);
    size_t borrowed = 0;
    for (int32_t i = 0; i < response.groups_count; i++) {
        borrowed += describe_streams_group(call, request->group_ids[i], &response.groups[i]);
        if (!response.groups[i].error_code && request->include_authorized_operations)
            response.groups[i].authorized_operations = access_operations(&call->access, ACL_GROUP, request->group_ids[i]);
        if (!call_has_room(call, borrowed, 1)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}
