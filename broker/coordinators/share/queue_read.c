/* See queues_internal.h. */
#include "broker/coordinators/share/queues_internal.h"

#include "common/errand.h"
#include "common/mem.h"

enum { READ_CANCELLED = 1 };

struct queue_read {
    struct errand errand;
    struct errand_leg leg;
    struct queue *queue;
    struct queue_read **slot;
    struct read_wish wish;
    queue_read_fn *done;
    struct replica_manager *replicas;
    struct fetch_position position;
    struct replica_fetch fetch;
    struct replica_list_offset lookup;
    bool has_results;
};

/* ---- at the shard with the partition ---- */

static void on_queue_fetched(struct replica_fetch *fetch, int64_t)
{
    struct queue_read *read = CONTAINER_OF(fetch, struct queue_read, fetch);
    read->has_results = true;
    errand_return(&read->leg);
}

static void on_queue_looked_up(struct replica_list_offset *lookup, int64_t)
{
    errand_return(&CONTAINER_OF(lookup, struct queue_read, lookup)->leg);
}

static void begin_queue_read(struct errand_leg *leg, int64_t)
{
    struct queue_read *read = CONTAINER_OF(leg, struct queue_read, leg);
    if (read->wish.is_lookup)
        replica_manager_list_offset(read->replicas, &read->lookup);
    else
        replica_manager_fetch(read->replicas, &read->fetch);
}

static void abandon_queue_read(struct errand_leg *leg, uint32_t)
{
    struct queue_read *read = CONTAINER_OF(leg, struct queue_read, leg);
    if (read->wish.is_lookup)
        replica_manager_abandon_list_offset(&read->lookup);
    else
        replica_manager_abandon_fetch(&read->fetch);
    errand_return(leg);
}

/* ---- at the queue ---- */

/* Returns a reference. The newest records may come in several pieces. */
static struct buf *join_fetched_pieces(const struct fetch_result *result, struct slice *batches)
{
    const struct env_piece *pieces = result->pieces;
    struct buf *buf = result->piece_count == 1 ? buf_ref(pieces->buf) : buf_create((size_t)result->bytes);
    *batches = slice_make(buf->data + (result->piece_count == 1 ? pieces->position : 0), (size_t)result->bytes);
    for (size_t i = 0; result->piece_count > 1 && i < result->piece_count; buf->size += (size_t)pieces[i++].length)
        memcpy(buf->data + buf->size, pieces[i].buf->data + pieces[i].position, (size_t)pieces[i].length);
    return buf;
}

static void on_queue_read_back(struct errand *errand, int64_t)
{
    struct queue_read *read = CONTAINER_OF(errand, struct queue_read, errand);
    const struct fetch_result *result = read->fetch.result_count > 0 ? read->fetch.results : NULL;
    struct read_outcome outcome = {
        .error = read->wish.is_lookup ? read->lookup.error : read->fetch.error, .offset = read->lookup.offset, .log_start = -1};
    if (result) {
        outcome.error = result->error;
        outcome.log_start = result->log_start_offset;
        outcome.aborted = &result->aborted;
        if (result->bytes > 0) outcome.buf = join_fetched_pieces(result, &outcome.batches);
    }
    *read->slot = NULL;
    read->done(read->queue, &read->wish, &outcome);
    queue_wake(read->queue);
    if (outcome.buf) buf_unref(outcome.buf);
}

static void deinit_queue_read(struct errand *errand)
{
    struct queue_read *read = CONTAINER_OF(errand, struct queue_read, errand);
    if (read->has_results) replica_manager_release_fetch(&read->fetch);
}

static const struct errand_type QUEUE_READ = {
    .begin = begin_queue_read, .on_signal = abandon_queue_read, .on_done = on_queue_read_back, .deinit = deinit_queue_read};

void queue_read_start(struct queue *queue, struct queue_read **slot, struct read_wish wish, queue_read_fn *done)
{
    const struct queues_options *options = &queue->queues->options;
    const struct state_key *key = &queue->key;
    struct queue_read *read = *slot = mem_alloc(sizeof *read);
    struct env *env = NULL;
    *read = (struct queue_read){.queue = queue, .slot = slot, .wish = wish, .done = done};
    read->replicas = options->shard_at(
        options->user, replica_share_of(key->topic_id, key->partition, replica_manager_share(options->replicas).count), &env);
    read->position = (struct fetch_position){.target = {key->topic_id, key->partition},
                                             .current_leader_epoch = -1,
                                             .offset = wish.offset,
                                             .last_fetched_epoch = -1,
                                             .log_start = -1,
                                             .bytes_max = wish.bytes_max};
    read->fetch = (struct replica_fetch){.replica_id = -1,
                                         .replica_epoch = -1,
                                         .max_wait_ms = wish.wait_ms,
                                         .min_bytes = 1,
                                         .max_bytes = wish.bytes_max,
                                         .is_read_committed = wish.is_committed,
                                         .rack = SLICE_LITERAL(""),
                                         .is_in_memory = true,
                                         .session_epoch = FETCH_EPOCH_FINAL,
                                         .partitions = &read->position,
                                         .partition_count = 1,
                                         .done = on_queue_fetched};
    read->lookup = (struct replica_list_offset){.topic_id = key->topic_id,
                                                .partition = key->partition,
                                                .current_leader_epoch = -1,
                                                .timestamp = wish.offset,
                                                .needs_sure_leader = true, /* a replaced one would begin a group at an old end */
                                                .done = on_queue_looked_up};
    errand_init(&read->errand, &QUEUE_READ, options->env);
    errand_add(&read->errand, &read->leg, env);
    errand_start(&read->errand);
}

const struct read_wish *queue_read_wish(const struct queue_read *read) { return &read->wish; }

void queue_read_cancel(struct queue_read **slot)
{
    if (*slot) errand_abandon(&(*slot)->errand, READ_CANCELLED);
    *slot = NULL;
}
