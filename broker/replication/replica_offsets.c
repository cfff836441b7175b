/* ListOffsets and OffsetForLeaderEpoch. See replica_manager.h. */
#include "broker/replication/replica_tier_internal.h"
#include "broker/replication/replica_unflushed_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define ASK_STORE_AGAIN_US 100000 /* also notices new leaders, and the end of a request's time */

struct offset_queue {
    struct replica_manager *manager;
    struct list waiting; /* requests that wait for the disk */
    struct list stored;  /* requests that wait for the object store, or for the flush of acknowledged records */
    struct env_timer again;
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
    request->leader_epoch = offset < replica->partition.log_start ? replica_tier_epoch_at(replica, offset) : epoch;
    finish_list_offset(request, KAFKA_NONE);
}

static void search(struct replica_list_offset *request);

/* A read from the disk. It is not a part of the request, because the caller may abandon that while the disk works. */
struct offset_cold_read {
    struct plog_disk_read disk_read;
    struct replica_manager *manager;
    struct topic_id_partition target;
    struct replica_list_offset *request;
};

static void on_list_offset_cold_read(struct plog_disk_read *disk_read, enum err err, int64_t)
{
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
    cold->target = (struct topic_id_partition){request->topic_id, request->partition};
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

static void search_again_later(struct replica_list_offset *request)
{
    struct replica_manager *m = request->manager;
    if (list_is_empty(&m->offsets->stored)) env_timer_set(m->env, &m->offsets->again, env_now_us(m->env) + ASK_STORE_AGAIN_US);
    list_push_back(&m->offsets->stored, &request->node);
}

static void wait_for_store(struct replica_list_offset *request)
{
    struct replica_manager *m = request->manager;
    if ((env_now_us(m->env) - request->arrived_us) / 1000 >= m->options.tier.look_up_timeout_ms)
        finish_list_offset(request, KAFKA_REQUEST_TIMED_OUT);
    else
        search_again_later(request);
}

static void on_ask_store_again(struct env_timer *timer, int64_t)
{
    struct offset_queue *queue = CONTAINER_OF(timer, struct offset_queue, again);
    struct list due;
    list_init(&due);
    for (struct list_node *node; (node = list_pop_front(&queue->stored)) != NULL;) list_push_back(&due, node);
    for (struct list_node *node; (node = list_pop_front(&due)) != NULL;) search(CONTAINER_OF(node, struct replica_list_offset, node));
}

void replica_offsets_wake(struct replica_manager *m)
{
    if (!list_is_empty(&m->offsets->stored)) env_timer_set(m->env, &m->offsets->again, env_now_us(m->env));
}

/* These two return ERR_AGAIN without a wanted file if they wait for the object store. */
static enum err find_first_from_time(const struct replica *replica, int64_t timestamp_ms, int64_t limit, struct plog_found_offset *out)
{
    enum err err = replica_is_offloaded(replica) ? replica_tier_find_timestamp(replica, timestamp_ms, out) : ERR_NOT_FOUND;
    return err == ERR_NOT_FOUND ? plog_find_timestamp(replica_use_log(replica), timestamp_ms, limit, out) : err;
}

static enum err find_greatest_time(const struct replica *replica, struct plog_found_offset *out)
{
    struct plog_found_offset stored = {.offset = -1};
    int64_t stored_ms = -1;
    enum err err = plog_find_max_timestamp(replica_use_log(replica), out);
    if (!err && replica_is_offloaded(replica)) err = replica_tier_max_timestamp(replica, &stored_ms);
    if (err || stored_ms < 0 || stored_ms < out->timestamp_ms) return err;
    err = replica_tier_find_timestamp(replica, stored_ms, &stored);
    if (!err) *out = stored;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static void search_time(struct replica_list_offset *request, const struct replica *replica)
{
    struct plog_found_offset result = {.offset = -1};
    int64_t limit = search_limit(request, replica);
    enum err err = request->timestamp == LIST_OFFSETS_MAX_TIMESTAMP ? find_greatest_time(replica, &result)
                                                                    : find_first_from_time(replica, request->timestamp, limit, &result);
    if (err == ERR_AGAIN && !result.want.file) {
        wait_for_store(request);
        return;
    }
    if (err == ERR_AGAIN) {
        wait_for_disk(request, &result.want);
        return;
    }
    if (err == ERR_NO_SNAPPY) {
        finish_list_offset(request, KAFKA_UNSUPPORTED_COMPRESSION_TYPE);
        return;
    }
    if (err != ERR_OK) {
        replica_on_read_error(request->manager, replica->target, err);
        finish_list_offset(request, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    int64_t arrived = request->counts_arrival ? plog_first_arrived_since(replica->log, request->timestamp) : INT64_MAX;
    if (arrived < (result.offset < 0 ? limit : result.offset))
        result =
            (struct plog_found_offset){.offset = max_i64(arrived, replica_first_offset(replica)), .timestamp_ms = -1, .leader_epoch = -1};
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
    if (request->needs_sure_leader && replica_may_be_replaced(replica) && !MUTANT("registry_trusts_old_leader")) {
        controller_channel_renew_lease(replica->manager->channel);
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (request->needs_sure_leader && replica_awaits_schemas_handover(replica->manager)) return KAFKA_OFFSET_NOT_AVAILABLE;
    return request->timestamp == LIST_OFFSETS_LATEST && is_end_hidden(request, replica) ? KAFKA_OFFSET_NOT_AVAILABLE : KAFKA_NONE;
}

/* As in Kafka, both offsets are -1 while the object store has no records. */
static void answer_tiered_offset(struct replica_list_offset *request, const struct replica *replica)
{
    const struct image_tier *tier = replica_tier_state(replica);
    if (!tier->is_on || tier->start == tier->end)
        finish_list_offset(request, KAFKA_NONE);
    else
        answer_found_offset(request, replica, request->timestamp == LIST_OFFSETS_LATEST_TIERED ? tier->end - 1 : tier->end);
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
    bool shows_end = request->timestamp >= LIST_OFFSETS_LATEST || request->timestamp == LIST_OFFSETS_MAX_TIMESTAMP;
    if (shows_end && !request->is_replica && replica_unflushed_hides(replica, request->arrived_us)) {
        if (env_now_us(request->manager->env) < replica_unflushed_deadline_us(replica))
            search_again_later(request);
        else
            finish_list_offset(request, KAFKA_OFFSET_NOT_AVAILABLE);
        return;
    }
    switch (request->timestamp) {
    case LIST_OFFSETS_LATEST: answer_found_offset(request, replica, search_limit(request, replica)); return;
    case LIST_OFFSETS_EARLIEST: answer_found_offset(request, replica, replica_first_offset(replica)); return;
    case LIST_OFFSETS_EARLIEST_LOCAL: answer_found_offset(request, replica, replica->partition.log_start); return;
    case LIST_OFFSETS_LATEST_TIERED:
    case LIST_OFFSETS_EARLIEST_PENDING_UPLOAD: answer_tiered_offset(request, replica); return;
    default: search_time(request, replica);
    }
}

void replica_manager_list_offset(struct replica_manager *m, struct replica_list_offset *request)
{
    request->manager = m;
    request->offset = request->found_timestamp = -1;
    request->leader_epoch = -1;
    request->cold = NULL;
    request->arrived_us = env_now_us(m->env);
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

struct offset_queue *offset_queue_create(struct replica_manager *m)
{
    struct offset_queue *queue = mem_alloc(sizeof *queue);
    queue->manager = m;
    env_timer_init(&queue->again, on_ask_store_again);
    list_init(&queue->stored);
    list_init(&queue->waiting);
    list_init(&queue->answered);
    return queue;
}

void offset_queue_destroy(struct offset_queue *queue)
{
    LIST_FOR_EACH (&queue->waiting, node) replica_manager_abandon_list_offset(CONTAINER_OF(node, struct replica_list_offset, node));
    env_timer_clear(queue->manager->env, &queue->again);
    while (list_pop_front(&queue->stored) != NULL) continue;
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
    if (replica_is_offloaded(replica) && replica_tier_epoch_end(replica, leader_epoch, &end.leader_epoch, &end.end_offset)) return end;
    plog_epoch_end(replica->log, leader_epoch, &end.leader_epoch, &end.end_offset);
    return end;
}
