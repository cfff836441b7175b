/* ListOffsets and OffsetForLeaderEpoch. See replica_manager.h. */
#include "broker/partitions/replica_internal.h"
#include "common/assert.h"
#include "common/mem.h"

struct offset_queue {
    struct list waiting;  /* requests that wait for the disk */
    struct list answered; /* done() is due */
};

static void finish_list_offset(struct replica_list_offset *request, enum kafka_error error)
{
    struct replica_manager *m = request->manager;
    request->error = error;
    if (error != KAFKA_NONE) {
        request->offset = request->found_timestamp = -1;
        request->leader_epoch = -1;
    }
    if (list_is_linked(&request->node)) list_remove(&request->node);
    list_push_back(&m->offsets->answered, &request->node);
    replica_manager_schedule(m);
}

static void answer_found_offset(struct replica_list_offset *request, const struct replica *replica, int64_t offset)
{
    request->offset = offset;
    /* The epoch of the record at that offset. At the log end this is the current epoch, which the next record will get. */
    int32_t epoch = offset < replica->partition.log_end ? plog_epoch_at(replica->log, offset) : replica->partition.leader_epoch;
    request->leader_epoch = epoch;
    finish_list_offset(request, KAFKA_NONE);
}

static void search(struct replica_list_offset *request);

/* A read from the disk. It is not a part of the request, because the caller may abandon that while the disk works. */
struct offset_cold_read {
    struct plog_disk_read disk_read;
    struct replica_manager *manager;
    struct fetch_target target;
    struct replica_list_offset *request;
};

static void on_list_offset_cold_read(struct plog_disk_read *disk_read, enum err err, int64_t now_us)
{
    (void)now_us;
    struct offset_cold_read *cold = CONTAINER_OF(disk_read, struct offset_cold_read, disk_read);
    struct replica_list_offset *request = cold->request;
    if (err != ERR_OK) replica_on_read_error(cold->manager, cold->target, err);
    mem_free(cold);
    if (!request) return;
    request->cold = NULL;
    list_remove(&request->node);
    if (err != ERR_OK)
        finish_list_offset(request, KAFKA_KAFKA_STORAGE_ERROR);
    else
        search(request);
}

static void wait_for_disk(struct replica_list_offset *request, struct plog_want *want)
{
    struct replica_manager *m = request->manager;
    struct offset_cold_read *cold = mem_alloc(sizeof *cold);
    cold->disk_read.done = on_list_offset_cold_read;
    cold->manager = m;
    cold->target = (struct fetch_target){request->topic_id, request->partition};
    cold->request = request;
    request->cold = cold;
    list_push_back(&m->offsets->waiting, &request->node);
    plog_fetch_from_disk(m->env, &cold->disk_read, want);
}

/* The first offset that the request may not see. For clients this is the high watermark, or the last stable offset. */
static int64_t search_limit(const struct replica_list_offset *request, const struct replica *replica)
{
    return request->is_replica ? replica->partition.log_end : replica_visible_end(replica, request->is_read_committed);
}

/* Q-HW: a new leader may not yet know the high watermark that clients have seen. If it answered with a smaller end, or did not find a
 * record that was there before, clients would believe that records are lost. */
static bool is_end_hidden(const struct replica_list_offset *request, const struct replica *replica)
{
    bool lacks_stable_end = request->is_read_committed && !plog_knows_stable_end(replica->log, replica->partition.high_watermark);
    return !request->is_replica && (lacks_stable_end || !partition_is_end_known(&replica->partition));
}

static void search_time(struct replica_list_offset *request, const struct replica *replica)
{
    struct plog_found_offset result = {.offset = -1};
    int64_t limit = search_limit(request, replica);
    enum err err = request->timestamp == LIST_OFFSETS_MAX_TIMESTAMP
                       ? plog_find_max_timestamp(replica_use_log(replica), &result)
                       : plog_find_timestamp(replica_use_log(replica), request->timestamp, limit, &result);
    if (err == ERR_AGAIN) {
        wait_for_disk(request, &result.want);
        return;
    }
    if (err != ERR_OK) {
        replica_on_read_error(request->manager, replica->target, err);
        finish_list_offset(request, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    bool is_hidden = result.offset < 0 || result.offset >= limit;
    request->offset = is_hidden ? -1 : result.offset;
    request->found_timestamp = is_hidden ? -1 : result.timestamp_ms;
    request->leader_epoch = is_hidden ? -1 : result.leader_epoch;
    finish_list_offset(request, is_hidden && is_end_hidden(request, replica) ? KAFKA_OFFSET_NOT_AVAILABLE : KAFKA_NONE);
}

static enum kafka_error check_list_offset(const struct replica_list_offset *request, const struct replica *replica)
{
    enum kafka_error error = request->may_read_followers ? partition_check_reader(&replica->partition, request->current_leader_epoch)
                                                         : partition_check_leader(&replica->partition, request->current_leader_epoch);
    if (error != KAFKA_NONE) return error;
    if (request->needs_sure_leader && replica_may_be_replaced(replica)) {
        controller_channel_renew_lease(replica->manager->channel);
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return request->timestamp == LIST_OFFSETS_LATEST && is_end_hidden(request, replica) ? KAFKA_OFFSET_NOT_AVAILABLE : KAFKA_NONE;
}

static void search(struct replica_list_offset *request)
{
    const struct replica *replica = replica_find(request->manager, request->topic_id, request->partition);
    enum kafka_error error =
        replica ? check_list_offset(request, replica) : replica_absent_error(request->manager, request->topic_id, request->partition);
    if (error != KAFKA_NONE) {
        finish_list_offset(request, error);
        return;
    }
    ASSERT(replica != NULL);
    switch (request->timestamp) {
    case LIST_OFFSETS_LATEST: answer_found_offset(request, replica, search_limit(request, replica)); return;
    case LIST_OFFSETS_EARLIEST:
    case LIST_OFFSETS_EARLIEST_LOCAL: answer_found_offset(request, replica, replica->partition.log_start); return;
    case LIST_OFFSETS_LATEST_TIERED:
    case LIST_OFFSETS_EARLIEST_PENDING_UPLOAD:
        finish_list_offset(request, KAFKA_NONE);
        return; /* there is no tiered storage: the answer is -1 */
    default: search_time(request, replica);
    }
}

void replica_manager_list_offset(struct replica_manager *m, struct replica_list_offset *request)
{
    request->manager = m;
    request->offset = request->found_timestamp = -1;
    request->leader_epoch = -1;
    request->cold = NULL;
    list_node_init(&request->node);
    search(request);
}

void replica_manager_abandon_list_offset(struct replica_list_offset *request)
{
    if (request->cold) request->cold->request = NULL;
    request->cold = NULL;
    if (list_is_linked(&request->node)) list_remove(&request->node);
}

void replica_offsets_answer(struct replica_manager *m, int64_t now_us)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&m->offsets->answered)) != NULL) {
        struct replica_list_offset *request = CONTAINER_OF(node, struct replica_list_offset, node);
        request->done(request, now_us);
    }
}

struct offset_queue *offset_queue_create(void)
{
    struct offset_queue *queue = mem_alloc(sizeof *queue);
    list_init(&queue->waiting);
    list_init(&queue->answered);
    return queue;
}

void offset_queue_destroy(struct offset_queue *queue)
{
    LIST_FOR_EACH (&queue->waiting, node) replica_manager_abandon_list_offset(CONTAINER_OF(node, struct replica_list_offset, node));
    while (list_pop_front(&queue->answered) != NULL) continue;
    mem_free(queue);
}

struct replica_epoch_end replica_manager_epoch_end(struct replica_manager *m, struct uuid topic_id, int32_t partition,
                                                   int32_t current_leader_epoch, int32_t leader_epoch)
{
    struct replica_epoch_end end = {.leader_epoch = -1, .end_offset = -1};
    const struct replica *replica = replica_find(m, topic_id, partition);
    end.error = replica ? partition_check_leader(&replica->partition, current_leader_epoch) : replica_absent_error(m, topic_id, partition);
    if (end.error != KAFKA_NONE) return end;
    ASSERT(replica != NULL);
    if (leader_epoch < 0 || leader_epoch > replica->partition.leader_epoch) return end;
    if (leader_epoch == replica->partition.leader_epoch) {
        end.leader_epoch = leader_epoch;
        end.end_offset = replica->partition.log_end;
        return end;
    }
    plog_epoch_end(replica->log, leader_epoch, &end.leader_epoch, &end.end_offset);
    return end;
}
