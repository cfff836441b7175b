/* Q-COMPARE. Two histories of the metadata may each have given the same leader epoch to a leader. Their replicas then have different
 * records under one offset and epoch, and truncation by epochs does not see it. So after `skiff recover` has ended a rollback, a follower
 * compares its last batch with the leader's before it fetches. If they differ, it sets that epoch aside and compares again. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_peers_internal.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/salvage.h"
#include "proto/records/record_batch.h"

struct comparison {
    struct peer_call call;
    const struct replica *replica;
    struct record_batch own; /* only the header's fields */
    int32_t leader_epoch;
    uint32_t truncations;
    enum batch_verdict verdict; /* holds while the two fields above are the partition's */
};
static struct compare_part *compare_part(const struct replica *replica) { return REPLICA_PART(replica, compare); }

/* ---- reading a header ---- */

/* Nothing waits for this read. It only brings the batch into the page cache, where the next attempt finds it. */
struct cache_fill {
    struct env_op op;
    struct env_file *file;
    size_t got;
};

static void end_cache_fill(struct env_op *op)
{
    struct cache_fill *fill = CONTAINER_OF(op, struct cache_fill, op);
    env_file_unref(fill->file);
    mem_free(fill);
}

static void on_cache_filled(struct env_op *op, enum err, int64_t) { end_cache_fill(op); }

static void fill_cache(struct env *env, const struct plog_want *want)
{
    struct cache_fill *fill = mem_alloc(sizeof *fill);
    *fill = (struct cache_fill){.op = {.done = on_cache_filled, .dropped = end_cache_fill}, .file = want->file};
    env_pread(env, &fill->op, fill->file, NULL, want->waiters ? 0 : want->size, want->position, &fill->got);
}

/* Of the batch that has `offset`, or of the next one. ERR_NOT_FOUND: the log has neither. */
static enum err read_batch_header(const struct replica *replica, int64_t offset, struct record_batch *batch)
{
    struct plog_read read = {
        .offset = offset, .limit = replica->partition.log_end, .bytes_max = 1, .is_first_whole = true, .is_in_memory = true};
    size_t size = 0;
    enum err err = plog_read(replica_use_log(replica), &read);
    if (err == ERR_AGAIN) fill_cache(replica->manager->env, &read.want);
    if (err != ERR_OK) return err;
    const struct env_piece *piece = read.pieces;
    err = read.piece_count > 0
              ? record_batch_parse_header(slice_make(piece->buf->data + piece->position, (size_t)piece->length), batch, &size)
              : ERR_NOT_FOUND;
    batch->bytes = SLICE_NULL;
    plog_read_release(&read);
    return err;
}

/* ---- the leader ---- */

void replica_answer_batch(const struct replica *replica, struct request *request, const Skiff__BatchRequest *question)
{
    const struct partition *p = &replica->partition;
    Skiff__ReplicaResponse response = SKIFF__REPLICA_RESPONSE__INIT;
    Skiff__BatchResponse answer = SKIFF__BATCH_RESPONSE__INIT;
    struct record_batch batch = {.base_offset = -1};
    bool is_leading = p->role == PARTITION_LEADER && p->leader_epoch == question->leader_epoch;
    enum err err = is_leading ? read_batch_header(replica, question->offset, &batch) : ERR_AGAIN;
    if (err != ERR_OK && err != ERR_NOT_FOUND) response.error = KAFKA_REPLICA_NOT_AVAILABLE;
    answer.epoch = question->offset >= p->log_start && question->offset < p->log_end ? plog_epoch_at(replica->log, question->offset) : -1;
    answer.base_offset = batch.base_offset;
    answer.last_offset_delta = batch.last_offset_delta;
    answer.crc = batch.crc;
    response.body_case = SKIFF__REPLICA_RESPONSE__BODY_BATCH;
    response.batch = &answer;
    peer_respond(request, &response);
}

/* ---- the follower ---- */

/* Where the leader has a later epoch or no record, the next fetch truncates or starts over as usual. A batch that only one side has
 * compacted counts as different, which costs a copy and loses nothing. */
static void on_leaders_batch(struct peer_call *call, const void *message, int64_t)
{
    struct comparison *comparison = CONTAINER_OF(call, struct comparison, call);
    const Skiff__ReplicaResponse *response = message;
    const struct record_batch *own = &comparison->own;
    if (!response || response->error != KAFKA_NONE || response->body_case != SKIFF__REPLICA_RESPONSE__BODY_BATCH) return;
    const Skiff__BatchResponse *other = response->batch;
    bool is_equal = other->base_offset == own->base_offset && other->last_offset_delta == own->last_offset_delta && other->crc == own->crc;
    bool may_fetch =
        other->epoch == own->partition_leader_epoch ? is_equal : other->epoch < 0 || other->epoch > own->partition_leader_epoch;
    comparison->verdict = may_fetch ? BATCH_MAY_FETCH : BATCH_DIFFERS;
    replica_fetcher_end_delay(comparison->replica);
}

static void ask_for_leaders_batch(struct comparison *comparison)
{
    const struct replica *replica = comparison->replica;
    const struct partition *p = &replica->partition;
    Skiff__BatchRequest question = SKIFF__BATCH_REQUEST__INIT;
    Skiff__ReplicaRequest request = SKIFF__REPLICA_REQUEST__INIT;
    enum err err = read_batch_header(replica, p->log_end - 1, &comparison->own);
    if (err != ERR_OK && err != ERR_AGAIN) comparison->verdict = BATCH_DIFFERS;
    if (err != ERR_OK) return;
    question.leader_epoch = p->leader_epoch;
    question.offset = p->log_end - 1;
    request.body_case = SKIFF__REPLICA_REQUEST__BODY_BATCH;
    request.batch = &question;
    comparison->call = (struct peer_call){.done = on_leaders_batch};
    (void)replica_send_peer_request(&comparison->call, replica, p->leader_id, &request); /* if not, the fetcher comes again */
}

/* A member of the ISR has compared already. A linked partition has the source's records and epochs in both histories. */
static bool must_compare(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    return plog_last_epoch(replica->log) < salvage_first_epoch(p->leader_epoch) && salvage_follows_rollback(replica->manager->image) &&
           p->log_start < p->log_end && !isr_has(p->isr, p->local) && !replica_is_linked(replica) && !MUTANT("equal_epochs_are_believed");
}

enum batch_verdict replica_compare_last_batch(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    struct comparison *comparison = compare_part(replica)->comparison;
    bool is_current = comparison && comparison->leader_epoch == p->leader_epoch && comparison->truncations == p->truncations;
    if (!is_current) replica_compare_forget(replica);
    if (!must_compare(replica)) return BATCH_MAY_FETCH;
    if (!is_current) {
        comparison = compare_part(replica)->comparison = mem_alloc(sizeof *comparison);
        *comparison = (struct comparison){.replica = replica, .leader_epoch = p->leader_epoch, .truncations = p->truncations};
    }
    if (comparison->verdict == BATCH_UNKNOWN && !peer_call_is_pending(&comparison->call)) ask_for_leaders_batch(comparison);
    return comparison->verdict;
}

void replica_compare_forget(const struct replica *replica)
{
    struct comparison *comparison = compare_part(replica)->comparison;
    if (comparison) peer_cancel(&comparison->call);
    mem_free(comparison);
    compare_part(replica)->comparison = NULL;
}
