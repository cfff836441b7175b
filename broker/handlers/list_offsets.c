/* ListOffsets, where each partition may wait for the disk, and OffsetForLeaderEpoch, which is answered at once. */
#include "broker/handlers/faults.h"
#include "broker/handlers/handler.h"
#include "common/array.h"
#include "common/checked.h"

#define LEADER_EPOCH_FROM 4 /* answers of earlier versions have no field for the leader epoch, and cannot be encoded with one */
#define OLD_STYLE_MAX     2 /* offsets of a partition in an answer of version 0 */

struct list_offsets_call {
    struct call *call;
    struct list_offsets_response response;
    size_t pending;
};
struct list_offsets_item {
    struct replica_list_offset request;
    struct list_offsets_response_partitions *answer;
    struct list_offsets_call *owner;
    int32_t old_style_max; /* version 0: how many offsets the answer may have */
};

static void finish_one_list_offset(struct list_offsets_call *l)
{
    if (--l->pending == 0) call_respond(l->call, &l->response);
}

/* Version 0 answers with a descending list, which in Kafka has the end of the log and the starts of its segments. Here it has the offset
 * that was asked for, and then the start of the log. For a time after all records, that offset is the end of the log. */
static void on_listed_old_style(struct replica_list_offset *request, int64_t)
{
    struct list_offsets_item *item = CONTAINER_OF(request, struct list_offsets_item, request);
    struct list_offsets_response_partitions *answer = item->answer;
    int32_t *count = &answer->old_style_offsets_count;
    answer->error_code = request->error;
    if (request->error)
        *count = 0;
    else if (request->offset >= 0 && *count < item->old_style_max && (*count == 0 || request->offset < answer->old_style_offsets[0]))
        answer->old_style_offsets[(*count)++] = request->offset;
    if (request->error || *count >= item->old_style_max || request->timestamp == LIST_OFFSETS_EARLIEST) {
        finish_one_list_offset(item->owner);
        return;
    }
    request->timestamp = *count == 0 && request->timestamp >= 0 ? LIST_OFFSETS_LATEST : LIST_OFFSETS_EARLIEST;
    replica_manager_list_offset(item->owner->call->dispatch->replicas, request);
}

static void on_listed(struct replica_list_offset *request, int64_t)
{
    struct list_offsets_item *item = CONTAINER_OF(request, struct list_offsets_item, request);
    item->answer->error_code = request->error;
    item->answer->timestamp = request->found_timestamp;
    item->answer->offset = request->offset;
    if (item->owner->call->api_version >= LEADER_EPOCH_FROM) item->answer->leader_epoch = request->leader_epoch;
    finish_one_list_offset(item->owner);
}

/* Whether the request names this partition twice, which Kafka refuses, too. Compares only with the first 64 partitions. */
static bool is_duplicate(const struct list_offsets_request_topics *topic, int32_t at)
{
    for (int32_t i = 0; i < topic->partitions_count && i < 64; i++)
        if (i != at && topic->partitions[i].partition_index == topic->partitions[at].partition_index) return true;
    return false;
}

/* For each special timestamp -1 (latest), -2, ... -6: the version from which on a request may have it. */
static const int16_t special_times_from[] = {0, 0, 7, 8, 9, 11};

static bool is_known_time(const struct call *call, int64_t timestamp)
{
    const int64_t count = ARRAY_COUNT(special_times_from);
    return timestamp >= 0 || (timestamp >= -count && call->api_version >= special_times_from[-timestamp - 1]);
}

static void start_one(struct list_offsets_call *l, const struct list_offsets_request *request,
                      const struct list_offsets_request_topics *topic, bool is_allowed, int32_t at,
                      struct list_offsets_response_partitions *answer)
{
    struct call *call = l->call;
    const struct list_offsets_request_partitions *from = &topic->partitions[at];
    const struct image_topic *known = image_topic_by_name(call_image(call), topic->name);
    *answer = (struct list_offsets_response_partitions){
        .partition_index = from->partition_index, .timestamp = -1, .offset = -1, .leader_epoch = -1};
    if (!is_allowed)
        answer->error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
    else if (call->api_version > 0 && is_duplicate(topic, at))
        answer->error_code = KAFKA_INVALID_REQUEST;
    else if (!is_known_time(call, from->timestamp))
        answer->error_code = KAFKA_UNSUPPORTED_VERSION;
    else if (!known)
        answer->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    else
        answer->error_code = call_injected_error(call, topic->name);
    if (answer->error_code) return;
    struct list_offsets_item *item = arena_alloc(&call->arena, sizeof *item);
    item->answer = answer;
    item->owner = l;
    item->request = (struct replica_list_offset){.topic_id = known->id,
                                                 .partition = from->partition_index,
                                                 .current_leader_epoch = from->current_leader_epoch,
                                                 .timestamp = from->timestamp,
                                                 .is_read_committed = request->isolation_level == 1,
                                                 .is_replica = request->replica_id >= 0 || request->replica_id == DEBUGGING_CONSUMER,
                                                 .may_read_followers = request->replica_id == DEBUGGING_CONSUMER,
                                                 .needs_sure_leader = request->needs_sure_leader,
                                                 .counts_arrival = request->skiff_counts_arrival && from->timestamp > 0,
                                                 .done = on_listed};
    if (call->api_version == 0) {
        item->request.done = on_listed_old_style;
        item->old_style_max = min_i32(from->max_num_offsets, OLD_STYLE_MAX);
        answer->old_style_offsets = arena_calloc(&call->arena, OLD_STYLE_MAX, sizeof *answer->old_style_offsets);
    }
    l->pending++;
    replica_manager_list_offset(call->dispatch->replicas, &item->request);
}

/* Releases the request's frame while the call waits for the disk. */
static void release_list_offset_frame(struct list_offsets_call *l)
{
    struct list_offsets_response *response = &l->response;
    size_t bytes = 0;
    for (int32_t t = 0; t < response->topics_count; t++) bytes += response->topics[t].name.n;
    if (!call_should_release_frame(l->call, bytes)) return;
    for (int32_t t = 0; t < response->topics_count; t++) response->topics[t].name = arena_copy(&l->call->arena, response->topics[t].name);
    call_release_frame(l->call);
}

enum request_progress handle_list_offsets(struct call *call, const void *message)
{
    const struct list_offsets_request *request = message;
    size_t partition_count = 0;
    for (int32_t t = 0; t < request->topics_count; t++) partition_count += (size_t)request->topics[t].partitions_count;
    size_t each = sizeof(struct list_offsets_item) + sizeof(struct list_offsets_response_partitions);
    if (call->api_version == 0) each += OLD_STYLE_MAX * sizeof(int64_t);
    if (!call_has_room(call, partition_count, each)) return call_refuse_too_much(call);
    struct list_offsets_call *l = arena_alloc(&call->arena, sizeof *l);
    l->call = call;
    l->pending = 1; /* for this function: the call may be answered only when all partitions have been started */
    l->response.topics_count = request->topics_count;
    l->response.topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *l->response.topics);
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct list_offsets_request_topics *topic = &request->topics[t];
        struct list_offsets_response_topics *to = &l->response.topics[t];
        *to = (struct list_offsets_response_topics){.name = topic->name, .partitions_count = topic->partitions_count};
        to->partitions = arena_calloc(&call->arena, (size_t)topic->partitions_count, sizeof *to->partitions);
        bool is_allowed = call_may(call, topic->name);
        for (int32_t i = 0; i < topic->partitions_count; i++) start_one(l, request, topic, is_allowed, i, &to->partitions[i]);
    }
    bool is_done = l->pending == 1;
    if (!is_done) release_list_offset_frame(l);
    finish_one_list_offset(l);
    return is_done ? REQUEST_DONE : REQUEST_PARKED;
}

enum request_progress handle_offset_for_leader_epoch(struct call *call, const void *message)
{
    const struct offset_for_leader_epoch_request *request = message;
    size_t partition_count = 0;
    for (int32_t t = 0; t < request->topics_count; t++) partition_count += (size_t)request->topics[t].partitions_count;
    if (!call_has_room(call, partition_count, sizeof(struct offset_for_leader_epoch_response_partitions)))
        return call_refuse_too_much(call);
    struct offset_for_leader_epoch_response response = {.topics_count = request->topics_count};
    response.topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *response.topics);
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct offset_for_leader_epoch_request_topics *topic = &request->topics[t];
        bool is_allowed = access_would_allow_cluster(&call->access, ACL_CLUSTER_ACTION) || call_may(call, topic->topic);
        const struct image_topic *known = is_allowed ? image_topic_by_name(call_image(call), topic->topic) : NULL;
        struct offset_for_leader_epoch_response_topics *to = &response.topics[t];
        *to = (struct offset_for_leader_epoch_response_topics){.topic = topic->topic, .partitions_count = topic->partitions_count};
        to->partitions = arena_calloc(&call->arena, (size_t)topic->partitions_count, sizeof *to->partitions);
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct offset_for_leader_epoch_request_partitions *from = &topic->partitions[i];
            struct replica_epoch_end end = {.error = is_allowed ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_TOPIC_AUTHORIZATION_FAILED,
                                            .leader_epoch = -1,
                                            .end_offset = -1};
            if (known)
                end = replica_manager_epoch_end(call->dispatch->replicas, known->id, from->partition, from->current_leader_epoch,
                                                from->leader_epoch);
            to->partitions[i] = (struct offset_for_leader_epoch_response_partitions){
                .error_code = end.error, .partition = from->partition, .leader_epoch = end.leader_epoch, .end_offset = end.end_offset};
        }
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}
