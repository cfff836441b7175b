/* From the log to the fetches that wait at a queue. See queues_internal.h.
 *
 * A queue has one read under way, however many members wait: at the end of the log that is one long poll. Answers refer to the chunk's
 * buffer, and copy nothing. */
#include "broker/coordinators/share/queues_internal.h"

#include "broker/coordinators/share/core/share_runs.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define CHUNK_BYTES      (1 << 20)
#define CHUNKS_BYTES_MAX (32u << 20) /* of all queues; beyond it the chunk that was used least lately goes */
#define READ_WAIT_MS     10000
#define READ_PAUSE_US    100000
#define FOREIGN_CHUNK_US 1000000 /* how long a chunk from another shard is used, whose log may have lost those records since */

static size_t chunk_heap_bytes(const struct queue_chunk *chunk) { return chunk->buf->capacity + chunk->run_count * sizeof *chunk->runs; }

void queue_drop_chunk(struct queue *queue)
{
    struct queue_chunk *chunk = &queue->chunk;
    if (!chunk->buf) return;
    queue->queues->chunk_bytes -= chunk_heap_bytes(chunk);
    list_remove(&chunk->node);
    buf_unref(chunk->buf);
    mem_free(chunk->runs);
    *chunk = (struct queue_chunk){0};
}

static struct share_run *runs_of_outcome(const struct queue *queue, int64_t from, const struct read_outcome *outcome, uint32_t *count)
{
    struct env *env = queue->queues->env;
    struct share_aborted *aborted = mem_calloc(outcome->aborted->count, sizeof *aborted);
    for (size_t i = 0; i < outcome->aborted->count; i++)
        aborted[i] = (struct share_aborted){outcome->aborted->txns[i].producer_id, outcome->aborted->txns[i].first_offset};
    const struct share_reading reading = {outcome->batches,
                                          from,
                                          aborted,
                                          outcome->aborted->count,
                                          queue->delay_ms,
                                          queue->heeds_headers,
                                          queue->rules.has_dead_letters,
                                          env_now_us(env) / 1000,
                                          env_wall_ms(env),
                                          queue->queues->seed};
    struct share_run *runs = share_runs_make(&reading, count);
    mem_free(aborted);
    return runs;
}

/* Retention does not wait for a delay, so even a group without lag can lose records to it. */
static void skip_deleted_records(struct queue *queue, int64_t log_start)
{
    struct queues *queues = queue->queues;
    int64_t count = share_window_skip_to(&queue->window, log_start);
    if (count == 0 || (queue->delay_ms == 0 && !queue->heeds_headers)) return;
    const struct image_topic *topic = image_topic_by_id(queues->options.image, queue->key.topic_id);
    if (!topic) return;
    log_line_limited(env_logger(queues->env), &queues->deletion_log, env_now_us(queues->env), "delayed records that were deleted", "queues",
                     "share group %.*s has missed %lld offsets of %s-%d below %lld, which were deleted before their delivery. The topic "
                     "delays records: keep its retention above the longest delay",
                     SLICE_ARG(queue->key.group), (long long)count, topic->name, queue->key.partition, (long long)log_start);
}

/* A start beyond the end of the log waits for the log to get there, as in Kafka. */
static void on_queue_chunk_read(struct queue *queue, const struct read_wish *wish, const struct read_outcome *outcome)
{
    struct queues *queues = queue->queues;
    skip_deleted_records(queue, outcome->log_start);
    if (outcome->error && outcome->log_start <= wish->offset) queue->pause_until_us = env_now_us(queues->env) + READ_PAUSE_US;
    if (outcome->error && outcome->error != KAFKA_OFFSET_OUT_OF_RANGE)
        LIST_FOR_EACH (&queue->fetchers, node) share_part_stop_fetching(CONTAINER_OF(node, struct share_part, in_fetchers), outcome->error);
    if (!outcome->buf) return;
    struct queue_chunk chunk = {
        .buf = outcome->buf, .position = (size_t)(outcome->batches.p - outcome->buf->data), .read_us = env_now_us(queues->env)};
    chunk.runs = runs_of_outcome(queue, wish->offset, outcome, &chunk.run_count);
    if (chunk.run_count == 0) {
        queue->pause_until_us = chunk.read_us + READ_PAUSE_US;
        return;
    }
    queue_drop_chunk(queue);
    queue->chunk = chunk;
    buf_ref(chunk.buf);
    queues->chunk_bytes += chunk_heap_bytes(&chunk);
    list_push_back(&queues->chunks, &queue->chunk.node);
}

static void trim_chunks(struct queues *queues)
{
    while (queues->chunk_bytes > CHUNKS_BYTES_MAX) queue_drop_chunk(CONTAINER_OF(list_first(&queues->chunks), struct queue, chunk.node));
}

/* Only a leader knows the start. A replica that has failed or stops has forgotten the object store, and gives its local start. */
static void follow_start_of_log(struct queue *queue, int64_t now_us)
{
    struct replica_info info;
    if (replica_manager_info(queue->queues->options.replicas, queue->key.topic_id, queue->key.partition, &info) &&
        (info.role == PARTITION_LEADER || MUTANT("share_follows_failed_replica")))
        skip_deleted_records(queue, info.log_start);
    else if (now_us - queue->chunk.read_us > FOREIGN_CHUNK_US)
        queue_drop_chunk(queue);
}

static void hand_out_chunk(struct queue *queue, struct share_part *part, int64_t now_us)
{
    struct queue_chunk *chunk = &queue->chunk;
    struct share_grant *grant = &part->grant;
    int64_t bytes = 0;
    bool has_changed =
        share_window_acquire(&queue->window, &queue->rules, chunk->runs, chunk->run_count, &part->call->wish, grant, now_us / 1000);
    if (grant->bytes_count > 0) part->pieces = mem_realloc(part->pieces, part->piece_count + grant->bytes_count, sizeof *part->pieces);
    for (uint32_t i = 0; i < grant->bytes_count; bytes += grant->bytes[i++].size)
        part->pieces[part->piece_count++] = (struct env_piece){
            .buf = buf_ref(chunk->buf), .position = (int64_t)(chunk->position + grant->bytes[i].at), .length = grant->bytes[i].size};
    grant->bytes_count = 0;
    list_remove(&chunk->node);
    list_push_back(&queue->queues->chunks, &chunk->node);
    if (bytes > 0) share_part_fed(part, bytes);
    if (!has_changed || grant->next == INT64_MAX) share_part_stop_fetching(part, KAFKA_NONE);
}

/* Serves the part from the chunk. Returns the offset that it needs to be read; SHARE_UNKNOWN: none. */
static int64_t serve_fetcher(struct queue *queue, struct share_part *part, int64_t now_us)
{
    const struct queue_chunk *chunk = &queue->chunk;
    while (part->fetched) {
        int64_t offset = share_window_next(&queue->window, &queue->rules, part->grant.next);
        if (!chunk->buf || offset < chunk->runs[0].first || offset > chunk->runs[chunk->run_count - 1].last) return offset;
        hand_out_chunk(queue, part, now_us);
    }
    return SHARE_UNKNOWN;
}

/* The member that has waited longest comes first. If one without records gets none, neither would those behind it. */
void queue_serve_fetchers(struct queue *queue, int64_t now_us)
{
    int64_t wanted = INT64_MAX;
    if (!list_is_empty(&queue->fetchers)) follow_start_of_log(queue, now_us);
    LIST_FOR_EACH (&queue->fetchers, node) {
        struct share_part *part = CONTAINER_OF(node, struct share_part, in_fetchers);
        int64_t offset = serve_fetcher(queue, part, now_us);
        if (offset != SHARE_UNKNOWN) wanted = min_i64(wanted, offset);
        if (part->fetched && part->grant.next == 0) break;
    }
    if (wanted != INT64_MAX && queue->read && queue_read_wish(queue->read)->offset > wanted) queue_read_cancel(&queue->read);
    if (wanted != INT64_MAX && !queue->read && now_us >= queue->pause_until_us)
        queue_read_start(
            queue, &queue->read,
            (struct read_wish){.offset = wanted, .is_committed = queue->is_committed, .bytes_max = CHUNK_BYTES, .wait_ms = READ_WAIT_MS},
            on_queue_chunk_read);
    if (queue->chunk.buf && share_window_next(&queue->window, &queue->rules, 0) > queue->chunk.runs[queue->chunk.run_count - 1].last)
        queue_drop_chunk(queue);
    trim_chunks(queue->queues);
}
