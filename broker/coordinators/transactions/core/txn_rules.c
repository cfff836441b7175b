/* What a request does to the state of its transactional id, and what it is told. See txn_internal.h. */
#include "broker/coordinators/transactions/core/txn_internal.h"

#include "common/mutant.h"

/* No client gets a greater epoch, so that one is left for the markers that fence it. */
#define CLIENT_EPOCH_MAX (INT16_MAX - 1)

static bool is_same_producer(struct txn_producer a, struct txn_producer b) { return a.id == b.id && a.epoch == b.epoch && a.epoch >= 0; }

/* The client has not learned of its new epoch: an answer was lost, or its transaction timed out. */
static bool is_one_epoch_behind(const struct txn_value *value, const struct txn_request *request)
{
    return is_same_producer(value->last, request->producer) && !MUTANT("txn_retry_is_fenced");
}

static enum kafka_error check_txn_producer(const struct txn_value *value, struct txn_producer producer)
{
    if (is_same_producer(value->producer, producer)) return KAFKA_NONE;
    bool is_known = producer.id >= 0 && (producer.id == value->producer.id || producer.id == value->last.id);
    return is_known ? KAFKA_PRODUCER_FENCED : KAFKA_INVALID_PRODUCER_ID_MAPPING;
}

static enum txn_verdict answer_txn(struct txn_request *request, enum kafka_error error)
{
    request->error = error;
    return TXN_ANSWER;
}

/* ---- the end of a transaction ---- */

/* Prepares an end whose markers carry the next epoch, so that no late request of this transaction is taken anywhere (T-890). */
static enum txn_verdict prepare_with_next_epoch(const struct txn_shard *shard, struct txn_value *value, enum txn_state state)
{
    if (value->producer.epoch >= CLIENT_EPOCH_MAX) {
        if (shard->spare_producer_id < 0) return TXN_NEEDS_ID;
        value->next_producer_id = shard->spare_producer_id;
    }
    if (value->state != TXN_ONGOING) value->started_ms = shard->event->wall_ms;
    value->state = state;
    value->version = 2;
    value->last = value->producer;
    if (value->producer.epoch < INT16_MAX) value->producer.epoch++;
    return TXN_WRITE;
}

static enum txn_verdict prepare_in_same_epoch(struct txn_value *value, enum txn_state state)
{
    value->state = state;
    value->version = 0;
    return TXN_WRITE;
}

enum txn_verdict txn_force_abort(const struct txn_shard *shard, struct txn_value *value)
{
    if (MUTANT("txn_fence_keeps_epoch")) return prepare_in_same_epoch(value, TXN_PREPARE_ABORT);
    return prepare_with_next_epoch(shard, value, TXN_PREPARE_ABORT);
}

static struct txn_producer producer_after(const struct txn_value *value)
{
    return value->next_producer_id < 0 ? value->producer : (struct txn_producer){value->next_producer_id, 0};
}

void txn_complete(struct txn_value *value)
{
    value->state = value->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
    value->producer = producer_after(value);
    value->next_producer_id = -1;
    value->partition_count = 0;
}

static enum txn_verdict judge_txn_end(const struct txn_shard *shard, struct txn_request *request, struct txn_value *value)
{
    bool is_commit = request->type == TXN_COMMIT;
    bool has_ended_so = value->state == (is_commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
    enum txn_state prepared = is_commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
    if (request->is_v2 && is_one_epoch_behind(value, request)) {
        if (has_ended_so) return answer_txn(request, KAFKA_NONE);
        /* A commit that lost against the timeout counts as fenced: Kafka Streams recovers only from that error (KAFKA-20785). */
        return answer_txn(request, value->state == TXN_COMPLETE_COMMIT ? KAFKA_INVALID_TXN_STATE : KAFKA_PRODUCER_FENCED);
    }
    enum kafka_error error = check_txn_producer(value, request->producer);
    if (error) return answer_txn(request, error);
    if (!request->is_v2 || MUTANT("txn_end_keeps_epoch")) {
        if (value->state == TXN_ONGOING) return prepare_in_same_epoch(value, prepared);
        return answer_txn(request, has_ended_so ? KAFKA_NONE : KAFKA_INVALID_TXN_STATE);
    }
    /* A v2 client cannot know whether a partition was added for it, so it may abort what has not begun. */
    if (is_commit && value->state != TXN_ONGOING) return answer_txn(request, KAFKA_INVALID_TXN_STATE);
    return prepare_with_next_epoch(shard, value, prepared);
}

/* ---- InitProducerId ---- */

static enum txn_verdict begin_producer_epoch(const struct txn_shard *shard, const struct txn_request *request, struct txn_value *value)
{
    struct txn_value next = TXN_NO_VALUE;
    if (value->state == TXN_DEAD)
        next.producer = (struct txn_producer){shard->spare_producer_id, shard->config.first_epoch};
    else if (value->producer.epoch >= CLIENT_EPOCH_MAX)
        next.producer = (struct txn_producer){shard->spare_producer_id, 0};
    else
        next.producer = (struct txn_producer){value->producer.id, (int16_t)(value->producer.epoch + 1)};
    if (next.producer.id < 0) return TXN_NEEDS_ID;
    next.state = TXN_EMPTY;
    next.timeout_ms = request->timeout_ms;
    next.last = request->producer;
    /* A fenced client is told so even if the producer id has just been replaced. */
    if (next.last.id < 0) next.last.id = next.producer.id == value->producer.id ? value->last.id : value->producer.id;
    *value = next;
    return TXN_WRITE;
}

/* The client gets the epoch that the end of its transaction, or its first try, has begun. Its timeout counts from now on. */
static enum txn_verdict resume_producer_epoch(const struct txn_request *request, struct txn_value *value)
{
    if (value->state == TXN_ONGOING || (value->state == TXN_EMPTY && value->timeout_ms == request->timeout_ms)) return TXN_ANSWER;
    value->state = TXN_EMPTY;
    value->timeout_ms = request->timeout_ms;
    value->started_ms = -1;
    return TXN_WRITE;
}

static enum txn_verdict judge_txn_init(const struct txn_shard *shard, struct txn_request *request, struct txn_value *value)
{
    bool is_newcomer = request->producer.id < 0;
    if (value->state == TXN_DEAD && pool_percent_used(shard->config.pool, NULL, request->user, 0) >= 100)
        return answer_txn(request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    if (value->state != TXN_DEAD && !is_newcomer && !is_same_producer(value->producer, request->producer))
        return is_one_epoch_behind(value, request) ? resume_producer_epoch(request, value) : answer_txn(request, KAFKA_PRODUCER_FENCED);
    if (value->state != TXN_ONGOING) return begin_producer_epoch(shard, request, value);
    if (txn_force_abort(shard, value) == TXN_NEEDS_ID) return TXN_NEEDS_ID;
    if (is_newcomer && !MUTANT("txn_zombie_learns_epoch")) value->last.epoch = -1;
    return TXN_WRITE_FIRST;
}

/* ---- partitions ---- */

bool txn_covers(const struct txn_value *value, const struct txn_request *request)
{
    if (value->state != TXN_ONGOING || !is_same_producer(value->producer, request->producer)) return false;
    for (size_t i = 0; i < request->partition_count; i++)
        if (!txn_value_has(value, &request->partitions[i])) return false;
    return true;
}

static size_t txn_partitions_bytes(const struct txn_value *value)
{
    size_t bytes = value->partition_count * sizeof(int32_t);
    for (size_t at = 0; at < value->partition_count; at += txn_value_run(value, at)) bytes += value->partitions[at].topic.n + 6;
    return bytes;
}

static void join_txn_partitions(struct txn_value *value, const struct txn_request *request, struct arena *arena)
{
    struct txn_partition *all = arena_calloc(arena, value->partition_count + request->partition_count, sizeof *all);
    for (size_t i = 0; i < value->partition_count; i++) all[i] = value->partitions[i];
    for (size_t i = 0; i < request->partition_count; i++) all[value->partition_count++] = request->partitions[i];
    value->partitions = all;
    txn_value_sort(value);
}

static enum txn_verdict judge_txn_add(const struct txn_shard *shard, struct txn_request *request, struct txn_value *value,
                                      struct arena *arena)
{
    enum kafka_error error = check_txn_producer(value, request->producer);
    if (error || txn_covers(value, request)) return answer_txn(request, error);
    if (pool_percent_used_alone(shard->config.pool, &request->entry->memory, POOL_NO_USER, 0) >= 125)
        return answer_txn(request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    join_txn_partitions(value, request, arena);
    if (txn_partitions_bytes(value) > TXN_PARTITIONS_BYTES_MAX) return answer_txn(request, KAFKA_INVALID_REQUEST);
    if (value->state != TXN_ONGOING) value->started_ms = shard->event->wall_ms;
    value->state = TXN_ONGOING;
    value->version = request->is_v2 ? 2 : 0;
    value->last.epoch = -1;
    return TXN_WRITE;
}

static enum txn_verdict judge_txn_verify(struct txn_request *request, const struct txn_value *value)
{
    if (MUTANT("txn_verify_always")) return TXN_ANSWER;
    for (size_t i = 0; i < request->partition_count; i++)
        request->partitions[i].is_missing = !txn_value_has(value, &request->partitions[i]);
    return answer_txn(request, check_txn_producer(value, request->producer));
}

/* ---- all requests ---- */

enum txn_verdict txn_judge(const struct txn_shard *shard, struct txn_request *request, struct txn_value *value, struct arena *arena)
{
    enum txn_verdict verdict = TXN_ANSWER;
    ASSERT(!txn_is_prepared(value->state));
    request->error = KAFKA_NONE;
    switch (request->type) {
    case TXN_INIT: verdict = judge_txn_init(shard, request, value); break;
    case TXN_ADD: verdict = judge_txn_add(shard, request, value, arena); break;
    case TXN_VERIFY: verdict = judge_txn_verify(request, value); break;
    case TXN_COMMIT:
    case TXN_ABORT: verdict = judge_txn_end(shard, request, value); break;
    }
    request->granted = producer_after(value);
    return verdict;
}

void txn_check_transition(const struct txn_value *from, const struct txn_value *to)
{
    enum { IDLE = 1 << TXN_EMPTY | 1 << TXN_COMPLETE_COMMIT | 1 << TXN_COMPLETE_ABORT };
    static const int sources[TXN_STATE_COUNT] = {
        [TXN_EMPTY] = IDLE | 1 << TXN_DEAD,
        [TXN_ONGOING] = IDLE | 1 << TXN_ONGOING,
        [TXN_PREPARE_COMMIT] = 1 << TXN_ONGOING,
        [TXN_PREPARE_ABORT] = IDLE | 1 << TXN_ONGOING,
        [TXN_COMPLETE_COMMIT] = 1 << TXN_PREPARE_COMMIT,
        [TXN_COMPLETE_ABORT] = 1 << TXN_PREPARE_ABORT,
        [TXN_DEAD] = IDLE,
    };
    ASSERT(sources[to->state] & 1 << from->state);
    if (!txn_is_open(to->state)) return;
    ASSERT(to->producer.id == from->producer.id && to->producer.epoch >= from->producer.epoch);
    ASSERT(to->partition_count >= from->partition_count);
}
