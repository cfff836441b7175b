/* WriteTxnMarkers, from transaction coordinators and from `kafka-transactions abort`. The answer has the order of the request, and leaves
 * when each marker is committed or has failed. */
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/handler.h"
#include "broker/replication/replica_txn.h"

#define MARKER_TIMEOUT_MS 30000      /* the request has none; this is Kafka's request.timeout.ms */
#define MARKER_BYTES_MAX  (16 << 20) /* of all requests that wait; further markers are refused, and their coordinators repeat them */

struct markers_call {
    struct call *call;
    struct write_txn_markers_response response;
    size_t pending, bytes;
    bool is_late;
};

struct requested_marker {
    struct replica_marker marker;
    struct write_txn_markers_response_partitions *answer;
};

static void on_requested_marker(struct replica_marker *marker, int64_t)
{
    struct markers_call *m = marker->user;
    CONTAINER_OF(marker, struct requested_marker, marker)->answer->error_code = marker->error;
    if (--m->pending > 0) return;
    m->call->dispatch->marker_bytes -= m->bytes;
    call_respond(m->call, &m->response);
}

/* NONE: the marker is under way. */
static enum kafka_error begin_requested_marker(struct markers_call *m, const struct write_txn_markers_request_markers *from,
                                               const struct image_topic *topic, struct write_txn_markers_response_partitions *answer)
{
    if (m->is_late) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (!topic) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (m->call->dispatch->marker_bytes > MARKER_BYTES_MAX) return KAFKA_NOT_ENOUGH_REPLICAS;
    struct requested_marker *requested = arena_alloc(&m->call->arena, sizeof *requested);
    requested->answer = answer;
    requested->marker = (struct replica_marker){.topic_id = topic->id,
                                                .partition = answer->partition_index,
                                                .producer_id = from->producer_id,
                                                .producer_epoch = from->producer_epoch,
                                                .coordinator_epoch = from->coordinator_epoch,
                                                .is_abort = !from->transaction_result,
                                                .transaction_version = from->transaction_version,
                                                .timeout_ms = MARKER_TIMEOUT_MS,
                                                .done = on_requested_marker,
                                                .user = m};
    return group_coordinator_write_marker(m->call->dispatch->groups, &requested->marker);
}

static void take_marker_topic(struct markers_call *m, const struct write_txn_markers_request_markers *marker,
                              const struct write_txn_markers_request_topics *from, struct write_txn_markers_response_topics *to)
{
    const struct image_topic *topic = image_topic_by_name(call_image(m->call), from->name);
    to->name = arena_copy(&m->call->arena, from->name);
    to->partitions_count = from->partition_indexes_count;
    to->partitions = arena_calloc(&m->call->arena, (size_t)to->partitions_count, sizeof *to->partitions);
    for (int32_t i = 0; i < to->partitions_count; i++) {
        to->partitions[i].partition_index = from->partition_indexes[i];
        enum kafka_error error = begin_requested_marker(m, marker, topic, &to->partitions[i]);
        to->partitions[i].error_code = error;
        m->pending += error == KAFKA_NONE;
    }
}

/* Also counts each producer and topic, which take room in the answer even without a partition. */
static size_t count_requested_markers(const struct write_txn_markers_request *request)
{
    size_t count = (size_t)request->markers_count;
    for (int32_t i = 0; i < request->markers_count; i++)
        for (int32_t t = 0; t < request->markers[i].topics_count; t++)
            count += 1 + (size_t)request->markers[i].topics[t].partition_indexes_count;
    return count;
}

enum request_progress handle_write_txn_markers(struct call *call, const void *message)
{
    const struct write_txn_markers_request *request = message;
    /* kafka-transactions abort sends markers, too. */
    if (!access_would_allow_cluster(&call->access, ACL_ALTER) && !call_may(call, SLICE_LITERAL(ACL_CLUSTER_NAME)))
        return call_deny(call, message, ACL_CLUSTER);
    call_is_of_broker(call);
    if (!call_has_room(call, count_requested_markers(request), sizeof(struct requested_marker))) return call_refuse_too_much(call);
    struct markers_call *m = arena_alloc(&call->arena, sizeof *m);
    m->call = call;
    m->is_late = !txn_coordinator_admit_markers(call->dispatch->transactions, request);
    m->response.markers_count = request->markers_count;
    m->response.markers = arena_calloc(&call->arena, (size_t)request->markers_count, sizeof *m->response.markers);
    for (int32_t i = 0; i < request->markers_count; i++) {
        const struct write_txn_markers_request_markers *from = &request->markers[i];
        struct write_txn_markers_response_markers *to = &m->response.markers[i];
        to->producer_id = from->producer_id;
        to->topics_count = from->topics_count;
        to->topics = arena_calloc(&call->arena, (size_t)from->topics_count, sizeof *to->topics);
        for (int32_t t = 0; t < from->topics_count; t++) take_marker_topic(m, from, &from->topics[t], &to->topics[t]);
    }
    if (m->pending == 0) {
        call_respond(call, &m->response);
        return REQUEST_DONE;
    }
    m->bytes = call->arena.used;
    call->dispatch->marker_bytes += m->bytes;
    call_release_frame(call);
    return REQUEST_PARKED;
}
