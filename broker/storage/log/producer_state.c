#include "broker/storage/log/producer_state.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/clock_trust.h"
#include "common/mem.h"
#include "common/mutant.h"

void producer_state_init(struct producer_state *state, uint64_t seed)
{
    *state = (struct producer_state){0};
    map_init(&state->producers, seed);
}

void producer_state_clear(struct producer_state *state)
{
    uint64_t seed = state->producers.seed;
    MAP_FOR_EACH (&state->producers, struct producer, producer) mem_free(producer);
    map_deinit(&state->producers);
    mem_free(state->open);
    producer_state_init(state, seed);
}

void producer_state_deinit(struct producer_state *state)
{
    producer_state_clear(state);
    map_deinit(&state->producers);
}

static struct producer *find_producer(const struct producer_state *state, int64_t producer_id)
{
    return map_get(&state->producers, MAP_KEY(&producer_id));
}

const struct producer *producer_state_get(const struct producer_state *state, int64_t producer_id)
{
    return find_producer(state, producer_id);
}

/* ---- open transactions --------------------------------------------------------------------------------------------- */

static uint32_t count_open_below(const struct producer_state *state, int64_t offset)
{
    uint32_t low = 0;
    for (uint32_t high = state->open_transactions; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (state->open[middle]->txn_first_offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void producer_state_set_txn(struct producer_state *state, struct producer *producer, int64_t first_offset)
{
    if (producer->txn_first_offset >= 0) {
        uint32_t at = count_open_below(state, producer->txn_first_offset);
        while (state->open[at] != producer) at++; /* damage can give two transactions one offset */
        memmove(state->open + at, state->open + at + 1, (--state->open_transactions - at) * sizeof(struct producer *));
    }
    producer->txn_first_offset = max_i64(first_offset, -1);
    if (first_offset < 0) return;
    ARRAY_GROW(state->open, state->open_transactions, state->open_capacity, 2);
    uint32_t at = count_open_below(state, first_offset);
    memmove(state->open + at + 1, state->open + at, (state->open_transactions++ - at) * sizeof(struct producer *));
    state->open[at] = producer;
}

int64_t producer_state_first_unstable(const struct producer_state *state)
{
    return state->open_transactions > 0 ? state->open[0]->txn_first_offset : -1;
}

/* ---- sequence numbers ---------------------------------------------------------------------------------------------- */

int32_t producer_last_sequence(int32_t first_sequence, int32_t offset_delta)
{
    ASSERT(first_sequence >= 0 && offset_delta >= 0);
    return (int32_t)(((int64_t)first_sequence + offset_delta) & INT32_MAX);
}

static bool is_next(int32_t last_sequence, int32_t first_sequence)
{
    if (last_sequence == PRODUCER_NO_SEQUENCE || last_sequence == INT32_MAX) return first_sequence == 0;
    return first_sequence == last_sequence + 1;
}

static int32_t last_sequence_of(const struct producer *producer)
{
    return producer->batch_count ? producer->batches[producer->batch_count - 1].last_sequence : PRODUCER_NO_SEQUENCE;
}

/* ---- checks of a leader -------------------------------------------------------------------------------------------- */

static const struct producer_batch *find_duplicate(const struct producer *producer, const struct producer_event *event)
{
    if (event->producer_epoch != producer->epoch) return NULL;
    int32_t last = producer_last_sequence(event->first_sequence, event->offset_delta);
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];
        if (batch->last_sequence == last && batch->offset_delta == event->offset_delta) return batch;
    }
    return NULL;
}

/* T-ORDER: whether a marker has come since the batch got its guard. */
static bool is_overtaken_by_marker(const struct producer_event *event, int64_t marker_end)
{
    return event->origin.is_guarded && marker_end > event->origin.guarded_end && !MUTANT("append_ignores_guard");
}

/* A marker of v2 has the epoch of the next transaction, unless there is no higher one. */
static bool may_end_own_epoch(const struct producer_event *marker) { return !marker->origin.is_v2 || marker->producer_epoch == INT16_MAX; }

/* T-MARK, T-EPOCH. A repeated marker is appended again if it ends nothing. */
static enum producer_verdict check_txn_marker(const struct producer *producer, const struct producer_event *event)
{
    bool ends_own_epoch = event->producer_epoch == producer->epoch && producer->txn_first_offset >= 0;
    if (event->producer_epoch < producer->epoch) return PRODUCER_OLD_EPOCH;
    if (ends_own_epoch && !may_end_own_epoch(event) && !MUTANT("late_marker_ends_next_txn")) return PRODUCER_OLD_EPOCH;
    bool is_fenced = event->coordinator_epoch < producer->coordinator_epoch && !MUTANT("marker_of_old_coordinator");
    return is_fenced ? PRODUCER_OLD_COORDINATOR : PRODUCER_OK;
}

/* I-NOSTATE: retention may have deleted the producer's earlier batches. But a transaction of v2 always begins with 0. */
static enum producer_verdict check_unknown_producer(const struct producer_state *state, const struct producer_event *event)
{
    if (event->is_marker || !event->is_transactional) return PRODUCER_OK;
    if (is_overtaken_by_marker(event, state->forgotten_marker_end)) return PRODUCER_BAD_TXN_STATE;
    return event->origin.is_v2 && event->first_sequence != 0 ? PRODUCER_OUT_OF_ORDER : PRODUCER_OK;
}

/* The epoch is checked before the sequence number: a batch with an old epoch is refused whatever its number is. */
static enum producer_verdict check_data(const struct producer *producer, const struct producer_event *event)
{
    if (event->producer_epoch < producer->epoch) return PRODUCER_OLD_EPOCH;
    bool may_have_ended = event->producer_epoch == producer->epoch && producer->is_marker_inclusive;
    if (may_have_ended && is_overtaken_by_marker(event, producer->marker_end)) return PRODUCER_BAD_TXN_STATE;
    int32_t last = event->producer_epoch > producer->epoch ? PRODUCER_NO_SEQUENCE : last_sequence_of(producer);
    if (!is_next(last, event->first_sequence) && !event->origin.is_coordinator) return PRODUCER_OUT_OF_ORDER;
    if (producer->txn_first_offset >= 0 && !event->is_transactional) return PRODUCER_BAD_TXN_STATE;
    return PRODUCER_OK;
}

enum producer_verdict producer_state_check(const struct producer_state *state, const struct producer_event *event,
                                           const struct producer_batch **original)
{
    ASSERT(event->producer_id >= 0);
    const struct producer *producer = find_producer(state, event->producer_id);
    *original = NULL;
    if (!producer) return check_unknown_producer(state, event);
    if (event->is_marker) return check_txn_marker(producer, event);
    if (!event->origin.is_coordinator) *original = find_duplicate(producer, event);
    return *original ? PRODUCER_DUPLICATE : check_data(producer, event);
}

/* ---- what was appended --------------------------------------------------------------------------------------------- */

static void push_batch(struct producer *producer, const struct producer_batch *batch)
{
    if (producer->batch_count == PRODUCER_BATCHES_KEPT) {
        producer->batch_count--;
        memmove(producer->batches, producer->batches + 1, producer->batch_count * sizeof *batch);
    }
    producer->batches[producer->batch_count++] = *batch;
}

static struct producer *get_or_add(struct producer_state *state, int64_t producer_id, int16_t epoch)
{
    struct producer *producer = find_producer(state, producer_id);
    if (producer) return producer;
    producer = mem_alloc(sizeof *producer);
    *producer = (struct producer){.id = producer_id, .epoch = epoch, .coordinator_epoch = -1, .txn_first_offset = -1};
    map_put(&state->producers, MAP_KEY(&producer->id), producer);
    return producer;
}

static struct ended_txn take_txn_marker(struct producer_state *state, struct producer *producer, const struct producer_event *event)
{
    struct ended_txn ended = {producer->id, producer->txn_first_offset, event->base_offset, event->base_offset + 1, event->is_abort};
    producer_state_set_txn(state, producer, -1);
    producer->coordinator_epoch = event->coordinator_epoch;
    producer->marker_end = event->base_offset + 1;
    producer->is_marker_inclusive = may_end_own_epoch(event);
    if (state->open_transactions > 0) ended.stable_offset = producer_state_first_unstable(state);
    return ended;
}

struct ended_txn producer_state_append(struct producer_state *state, const struct producer_event *event, int64_t now_us)
{
    ASSERT(event->producer_id >= 0);
    struct producer *producer = get_or_add(state, event->producer_id, event->producer_epoch);
    if (producer->epoch != event->producer_epoch) {
        producer->epoch = event->producer_epoch;
        producer->batch_count = 0;
    }
    producer->last_timestamp_ms = event->timestamp_ms;
    producer->seen_us = now_us;
    if (event->is_marker) return take_txn_marker(state, producer, event);
    push_batch(producer, &(struct producer_batch){.last_sequence = producer_last_sequence(event->first_sequence, event->offset_delta),
                                                  .offset_delta = event->offset_delta,
                                                  .last_offset = event->base_offset + event->offset_delta,
                                                  .timestamp_ms = event->timestamp_ms});
    if (event->is_transactional && producer->txn_first_offset < 0) {
        producer_state_set_txn(state, producer, event->base_offset);
        producer->txn_opened_us = now_us;
    }
    return (struct ended_txn){.first_offset = -1};
}

struct ended_txn producer_state_follow_txn(struct producer_state *state, const struct producer_event *event)
{
    if (!event->is_transactional) return (struct ended_txn){.first_offset = -1};
    struct ended_txn ended = producer_state_append(state, event, 0);
    if (event->is_marker) mem_free(map_remove(&state->producers, MAP_KEY(&event->producer_id)));
    return ended;
}

void producer_state_prepare_undo(const struct producer_state *state, int64_t producer_id, struct producer_undo *undo)
{
    const struct producer *producer = find_producer(state, producer_id);
    undo->is_new = producer == NULL;
    undo->before = producer ? *producer : (struct producer){.id = producer_id, .txn_first_offset = -1};
}

void producer_state_undo(struct producer_state *state, const struct producer_undo *undo)
{
    struct producer *producer = find_producer(state, undo->before.id);
    ASSERT(producer != NULL);
    producer_state_set_txn(state, producer, undo->before.txn_first_offset);
    if (undo->is_new) {
        (void)map_remove(&state->producers, MAP_KEY(&undo->before.id));
        mem_free(producer);
    } else {
        *producer = undo->before;
    }
}

static void forget_unless_in_txn(struct producer_state *state, struct producer *producer)
{
    if (producer->txn_first_offset >= 0) return;
    state->forgotten_marker_end = max_i64(state->forgotten_marker_end, producer->marker_end);
    (void)map_remove(&state->producers, MAP_KEY(&producer->id));
    mem_free(producer);
}

void producer_state_expire(struct producer_state *state, int64_t now_us, int64_t expiration_ms)
{
    ASSERT(expiration_ms > 0);
    MAP_FOR_EACH (&state->producers, struct producer, producer)
        if (clock_age_ms(producer->seen_us, now_us) >= expiration_ms) forget_unless_in_txn(state, producer);
}

void producer_state_expire_transactional(struct producer_state *state, int64_t now_us, int64_t expiration_ms)
{
    MAP_FOR_EACH (&state->producers, struct producer, producer)
        if (producer->coordinator_epoch >= 0 && clock_age_ms(producer->seen_us, now_us) >= expiration_ms)
            forget_unless_in_txn(state, producer);
}

void producer_state_forget_all(struct producer_state *state)
{
    if (MUTANT("link_keeps_producers")) return;
    MAP_FOR_EACH (&state->producers, struct producer, producer) forget_unless_in_txn(state, producer);
}
