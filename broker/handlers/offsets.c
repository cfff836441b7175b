/* OffsetFetch and OffsetDelete. The handlers look the topics up, send the coordinator one request for each group, and answer
 * in the order of the client's request.
 *
 * Offsets of a partition that does not exist cannot be deleted. If its topic was deleted, they can still be fetched by
 * name until the group forgets them or a new topic has the name. */
#include "broker/handlers/group_call.h"

#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "common/assert.h"
#include "common/map.h"

#define TOPIC_IDS_FROM   10 /* OffsetFetch */
#define GROUPS_FROM      8  /* OffsetFetch: the request has several groups */
#define GROUP_ERROR_FROM 2  /* OffsetFetch: earlier versions repeat an error of the group at each partition */
#define NO_OFFSET        (-1)
#define METADATA_LAG_US  100000 /* far more than one healthy broker is behind another */

/* ---- OffsetFetch --------------------------------------------------------------------------------------------------- */

struct fetch_context {
    struct offset_fetch_request_groups *groups; /* as the client asked */
    struct offset_fetch_request_groups *known;  /* as the coordinator is asked: by name, without the topics that are refused */
    struct group_refusal {
        enum kafka_error of_group, *of_topics;
    } * refusals;
};

static struct offset_fetch_response_groups_topics
refuse_offsets_topic(struct call *call, const struct offset_fetch_request_groups_topics *from, enum kafka_error error)
{
    struct offset_fetch_response_groups_topics to = {
        .name = from->name, .topic_id = from->topic_id, .partitions_count = from->partition_indexes_count};
    to.partitions = arena_calloc(&call->arena, (size_t)from->partition_indexes_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partition_indexes_count; i++)
        to.partitions[i] = (struct offset_fetch_response_groups_topics_partitions){.partition_index = from->partition_indexes[i],
                                                                                   .committed_offset = NO_OFFSET,
                                                                                   .committed_leader_epoch = -1,
                                                                                   .metadata = SLICE_LITERAL(""),
                                                                                   .error_code = error};
    return to;
}

/* Drops offsets that were committed to a deleted topic, whether or not another one has its name now. */
static void keep_own(struct offset_fetch_response_groups_topics *topic, const struct uuid *committed_to)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < topic->partitions_count; i++)
        if (uuid_is_zero(committed_to[i]) || uuid_equal(committed_to[i], topic->topic_id)) topic->partitions[kept++] = topic->partitions[i];
    topic->partitions_count = kept;
}

/* For a request for all topics of a group. Requests by id do not get topics that were deleted, since these have no id any more. */
static void keep_existing(struct call *call, const struct group_request *request, struct offset_fetch_response_groups *group)
{
    const struct uuid *committed_to = request->fetched_ids;
    int32_t kept = 0;
    for (int32_t i = 0; i < group->topics_count; i++) {
        struct offset_fetch_response_groups_topics topic = group->topics[i];
        const struct image_topic *now = image_topic_by_name(call_image(call), topic.name);
        const struct uuid *ids = committed_to;
        committed_to += topic.partitions_count;
        if (!now && call->api_version >= TOPIC_IDS_FROM) continue;
        if (!access_would_allow(&call->access, ACL_DESCRIBE, ACL_TOPIC, topic.name)) continue;
        topic.topic_id = now ? now->id : UUID_ZERO;
        keep_own(&topic, ids);
        if (topic.partitions_count > 0) group->topics[kept++] = topic;
    }
    group->topics_count = kept;
}

/* The answer has first the topics that the coordinator was asked about, then those that are refused, as in Kafka. */
static void add_refused_topics(struct call *call, const struct offset_fetch_request_groups *asked, const enum kafka_error *errors,
                               struct offset_fetch_response_groups *group)
{
    struct offset_fetch_response_groups_topics *topics = arena_calloc(&call->arena, (size_t)asked->topics_count, sizeof *topics);
    int32_t known = 0, refused = group->topics_count;
    if (group->error_code) return;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        const struct offset_fetch_request_groups_topics *from = &asked->topics[i];
        if (errors[i]) {
            topics[refused++] = refuse_offsets_topic(call, from, errors[i]);
            continue;
        }
        topics[known] = group->topics[known];
        topics[known++].topic_id = from->topic_id;
    }
    group->topics = topics;
    group->topics_count = asked->topics_count;
}

static void respond_groups(struct group_fan *fan)
{
    struct call *call = fan->call;
    const struct fetch_context *context = fan->context;
    struct offset_fetch_response response = {.groups_count = (int32_t)fan->count};
    response.groups = arena_calloc(&call->arena, fan->count, sizeof *response.groups);
    for (size_t i = 0; i < fan->count; i++) {
        const struct group_request *request = &fan->items[i].group.request;
        response.groups[i] = request->out.fetch;
        response.groups[i].group_id = context->groups[i].group_id;
        if (!fan->items[i].is_asked)
            response.groups[i].error_code = context->refusals[i].of_group;
        else if (context->groups[i].topics_count < 0)
            keep_existing(call, request, &response.groups[i]);
        else
            add_refused_topics(call, &context->groups[i], context->refusals[i].of_topics, &response.groups[i]);
    }
    call_respond(call, &response);
}

static struct offset_fetch_response_topics old_topic(struct call *call, const struct offset_fetch_response_groups_topics *from)
{
    struct offset_fetch_response_topics to = {.name = from->name, .partitions_count = from->partitions_count};
    to.partitions = arena_calloc(&call->arena, (size_t)from->partitions_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partitions_count; i++)
        to.partitions[i] =
            (struct offset_fetch_response_topics_partitions){.partition_index = from->partitions[i].partition_index,
                                                             .committed_offset = from->partitions[i].committed_offset,
                                                             .committed_leader_epoch = from->partitions[i].committed_leader_epoch,
                                                             .metadata = from->partitions[i].metadata,
                                                             .error_code = from->partitions[i].error_code};
    return to;
}

static struct offset_fetch_response_topics failed_topic(struct call *call, const struct offset_fetch_request_groups_topics *from,
                                                        enum kafka_error error)
{
    struct offset_fetch_response_topics to = {.name = from->name, .partitions_count = from->partition_indexes_count};
    to.partitions = arena_calloc(&call->arena, (size_t)from->partition_indexes_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partition_indexes_count; i++)
        to.partitions[i] = (struct offset_fetch_response_topics_partitions){.partition_index = from->partition_indexes[i],
                                                                            .committed_offset = NO_OFFSET,
                                                                            .committed_leader_epoch = -1,
                                                                            .metadata = SLICE_LITERAL(""),
                                                                            .error_code = error};
    return to;
}

static void respond_single(struct group_fan *fan)
{
    struct call *call = fan->call;
    const struct fetch_context *context = fan->context;
    const struct offset_fetch_request_groups *asked = &context->groups[0];
    struct offset_fetch_response_groups *group = &fan->items[0].group.request.out.fetch;
    if (!fan->items[0].is_asked)
        group->error_code = context->refusals[0].of_group;
    else if (asked->topics_count < 0)
        keep_existing(call, &fan->items[0].group.request, group);
    else
        add_refused_topics(call, asked, context->refusals[0].of_topics, group);
    bool is_failed_each = group->error_code && call->api_version < GROUP_ERROR_FROM;
    struct offset_fetch_response response = {0};
    if (!is_failed_each) response.error_code = group->error_code;
    response.topics_count = is_failed_each ? asked->topics_count : group->error_code ? 0 : group->topics_count;
    response.topics = arena_calloc(&call->arena, (size_t)response.topics_count, sizeof *response.topics);
    for (int32_t i = 0; i < response.topics_count; i++)
        response.topics[i] = is_failed_each ? failed_topic(call, &asked->topics[i], group->error_code) : old_topic(call, &group->topics[i]);
    call_respond(call, &response);
}

static void answer_fetch(struct group_fan *fan)
{
    if (fan->call->api_version < GROUPS_FROM)
        respond_single(fan);
    else
        respond_groups(fan);
}

/* Converts a request of an old version, which has only one group, to the form of the newer versions. */
static struct offset_fetch_request_groups *old_groups(struct call *call, const struct offset_fetch_request *request)
{
    struct offset_fetch_request_groups *group = arena_alloc(&call->arena, sizeof *group);
    *group = (struct offset_fetch_request_groups){
        .group_id = request->group_id, .member_id = SLICE_NULL, .member_epoch = -1, .topics_count = request->topics_count};
    if (request->topics_count < 0) return group;
    group->topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *group->topics);
    for (int32_t i = 0; i < request->topics_count; i++)
        group->topics[i] =
            (struct offset_fetch_request_groups_topics){.name = request->topics[i].name,
                                                        .partition_indexes = request->topics[i].partition_indexes,
                                                        .partition_indexes_count = request->topics[i].partition_indexes_count};
    return group;
}

/* Gives the topic both its name and its id. The id matters also in a request by name: the group may still have offsets of a deleted topic
 * of the same name, if it had no coordinator when that was deleted. With these a consumer would skip records that it never saw. */
static enum kafka_error resolve_offsets_topic(struct call *call, struct offset_fetch_request_groups_topics *asked)
{
    bool has_id = call->api_version >= TOPIC_IDS_FROM;
    const struct image_topic *topic =
        has_id ? image_topic_by_id(call_image(call), asked->topic_id) : image_topic_by_name(call_image(call), asked->name);
    if (has_id && !topic) return KAFKA_UNKNOWN_TOPIC_ID;
    if (has_id) asked->name = arena_copy(&call->arena, slice_make(topic->name, topic->name_size));
    if (topic) asked->topic_id = topic->id;
    return access_allows(&call->access, ACL_DESCRIBE, ACL_TOPIC, asked->name) ? KAFKA_NONE : KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

/* Returns the error of each topic. Those that have one are left out of *known. */
static enum kafka_error *resolve_offsets_topics(struct call *call, struct offset_fetch_request_groups *asked,
                                                struct offset_fetch_request_groups *known)
{
    *known = *asked;
    if (asked->topics_count < 0) return NULL;
    enum kafka_error *errors = arena_calloc(&call->arena, (size_t)asked->topics_count, sizeof *errors);
    known->topics = arena_calloc(&call->arena, (size_t)asked->topics_count, sizeof *known->topics);
    known->topics_count = 0;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        errors[i] = resolve_offsets_topic(call, &asked->topics[i]);
        if (!errors[i]) known->topics[known->topics_count++] = asked->topics[i];
    }
    return errors;
}

static enum request_progress send_offset_fetch(struct call *call, const struct offset_fetch_request *request, enum kafka_error error)
{
    bool is_single = call->api_version < GROUPS_FROM;
    if (!is_single && request->groups_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    size_t count = is_single ? 1 : (size_t)request->groups_count;
    struct fetch_context *context = arena_alloc(&call->arena, sizeof *context);
    struct group_fan *fan = group_fan_create(call, count, answer_fetch);
    context->groups = is_single ? old_groups(call, request) : request->groups;
    context->known = arena_calloc(&call->arena, count, sizeof *context->known);
    context->refusals = arena_calloc(&call->arena, count, sizeof *context->refusals);
    fan->context = context;
    LOCAL_MAP(told, image_seed(call_image(
                        call))); /* groups that were asked for all their topics: only once each, because the answer may be large */
    for (size_t i = 0; i < count; i++) {
        bool wants_all = context->groups[i].topics_count < 0;
        enum kafka_error *refusal = &context->refusals[i].of_group;
        *refusal = error ? error : call_injected_error(call, context->groups[i].group_id);
        if (wants_all && map_get(&told, context->groups[i].group_id)) *refusal = KAFKA_INVALID_REQUEST;
        if (!call_may(call, context->groups[i].group_id)) *refusal = KAFKA_GROUP_AUTHORIZATION_FAILED;
        if (*refusal) continue;
        if (wants_all) map_put(&told, context->groups[i].group_id, fan);
        context->refusals[i].of_topics = resolve_offsets_topics(call, &context->groups[i], &context->known[i]);
        struct group_request *ask = group_fan_ask(fan, i, GROUP_OFFSET_FETCH, context->groups[i].group_id);
        ask->in.fetch = &context->known[i];
        ask->require_stable = request->require_stable;
        ask->wants_origin = request->skiff_wants_origin;
    }
    return group_fan_send(fan);
}

/* False for a request about several groups, which comes from a tool. */
static bool is_coordinated_elsewhere(const struct call *call, const void *message)
{
    const struct offset_fetch_request *request = message;
    if (call->api_version >= GROUPS_FROM && request->groups_count != 1) return false;
    struct slice group_id = call->api_version < GROUPS_FROM ? request->group_id : request->groups[0].group_id;
    return coordinator_of_group(call, group_id) != call->dispatch->node_id;
}

/* A request that came before the offsets topic may have waited at the wrong shard. The client's next one goes to the right one. */
static void send_held_offset_fetch(struct call *call, const void *message)
{
    bool is_misrouted = call->dispatch->shard_count > 1 && !is_coordinated_elsewhere(call, message) &&
                        shard_route(call, message) != shard_set_of_home(call->dispatch);
    (void)send_offset_fetch(call, message, is_misrouted ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE);
}

/* Another broker may name this one as the coordinator before the same metadata has arrived here. After NOT_COORDINATOR a librdkafka
 * consumer that has used assign() never asks again, so the request waits a moment. It waits longer for the offsets topic itself, because
 * a broker that has just started may be far behind. */
enum request_progress handle_offset_fetch(struct call *call, const void *message)
{
    static const struct leader_question of_leader = {.answer = send_held_offset_fetch, .birth_us = METADATA_LAG_US};
    static const struct leader_question of_topic = {.answer = send_held_offset_fetch, .birth_us = LEADER_BIRTH_US};
    if (!is_coordinated_elsewhere(call, message)) return send_offset_fetch(call, message, KAFKA_NONE);
    bool has_topic = image_topic_by_name(call_image(call), SLICE_LITERAL(OFFSETS_TOPIC)) != NULL;
    return leader_hold_ask_early(&call->dispatch->hold, call, has_topic ? &of_leader : &of_topic, is_coordinated_elsewhere, message);
}

/* ---- OffsetDelete -------------------------------------------------------------------------------------------------- */

struct delete_context {
    const struct offset_delete_request *request;
    struct offset_delete_request known; /* topics and partitions that exist */
    struct offset_place *places;        /* of each topic of the request */
};

static struct offset_delete_response_topics deleted_topic(struct call *call, const struct offset_delete_request_topics *from,
                                                          const struct offset_place *place, const struct offset_delete_response *answer)
{
    struct offset_delete_response_topics to = {.name = from->name, .partitions_count = from->partitions_count};
    const struct offset_delete_response_partitions *next = place->known >= 0 ? answer->topics[place->known].partitions : NULL;
    to.partitions = arena_calloc(&call->arena, (size_t)from->partitions_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partitions_count; i++) {
        if (place->exists[i]) {
            ASSERT(next != NULL);
            to.partitions[i] = *next++;
            continue;
        }
        to.partitions[i] =
            (struct offset_delete_response_partitions){.partition_index = from->partitions[i].partition_index, .error_code = place->error};
    }
    return to;
}

static void answer_offset_delete(struct group_fan *fan)
{
    struct call *call = fan->call;
    const struct delete_context *context = fan->context;
    const struct offset_delete_response *answer = &fan->items[0].group.request.out.offset_delete;
    struct offset_delete_response response = {0};
    response.error_code = answer->error_code;
    if (!response.error_code) response.topics_count = context->request->topics_count;
    response.topics = arena_calloc(&call->arena, (size_t)response.topics_count, sizeof *response.topics);
    for (int32_t i = 0; i < response.topics_count; i++)
        response.topics[i] = deleted_topic(call, &context->request->topics[i], &context->places[i], answer);
    call_respond(call, &response);
}

static void find_deleted_partitions(struct call *call, struct delete_context *context, const struct offset_delete_request_topics *from,
                                    struct offset_place *place)
{
    const struct image_topic *topic = image_topic_by_name(call_image(call), from->name);
    size_t count = (size_t)from->partitions_count;
    struct offset_delete_request_topics to = {.name = from->name};
    *place = (struct offset_place){.known = -1, .exists = arena_calloc(&call->arena, count, sizeof(bool))};
    bool is_allowed = access_allows(&call->access, ACL_READ, ACL_TOPIC, from->name);
    place->error = is_allowed ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (!topic || !is_allowed) return;
    to.partitions = arena_calloc(&call->arena, count, sizeof *to.partitions);
    for (size_t i = 0; i < count; i++) {
        int32_t index = from->partitions[i].partition_index;
        place->exists[i] = index >= 0 && index < topic->partition_count;
        if (place->exists[i]) to.partitions[to.partitions_count++] = from->partitions[i];
    }
    if (to.partitions_count == 0) return;
    place->known = context->known.topics_count++;
    context->known.topics[place->known] = to;
}

enum request_progress handle_offset_delete(struct call *call, const void *message)
{
    const struct offset_delete_request *request = message;
    struct delete_context *context = arena_alloc(&call->arena, sizeof *context);
    struct group_fan *fan = group_fan_create(call, 1, answer_offset_delete);
    size_t count = (size_t)request->topics_count;
    fan->context = context;
    context->request = request;
    context->known = (struct offset_delete_request){.group_id = request->group_id};
    context->known.topics = arena_calloc(&call->arena, count, sizeof *context->known.topics);
    context->places = arena_calloc(&call->arena, count, sizeof *context->places);
    for (size_t i = 0; i < count; i++) find_deleted_partitions(call, context, &request->topics[i], &context->places[i]);
    /* Ask the coordinator even if no topic is left: errors of the group itself come first, as in Kafka. */
    group_fan_ask(fan, 0, GROUP_OFFSET_DELETE, request->group_id)->in.offset_delete = &context->known;
    return group_fan_send(fan);
}
