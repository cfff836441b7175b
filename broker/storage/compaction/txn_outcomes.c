#include "broker/storage/compaction/txn_outcomes.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"

#include <stdlib.h>

#define BYTES_PER_TRANSACTION 128 /* of an open one, with its share of the map */

void txn_outcomes_init(struct txn_outcomes *outcomes, size_t bytes_max, int64_t end, uint64_t seed)
{
    *outcomes = (struct txn_outcomes){.count_max = max_size(bytes_max / BYTES_PER_TRANSACTION, 1), .end = end};
    map_init(&outcomes->open, seed);
}

void txn_outcomes_deinit(struct txn_outcomes *outcomes)
{
    MAP_FOR_EACH (&outcomes->open, struct txn_span, span) mem_free(span);
    map_deinit(&outcomes->open);
    mem_free(outcomes->aborted);
}

static void open_txn_span(struct txn_outcomes *outcomes, const struct record_batch *batch)
{
    if (batch->base_offset >= outcomes->end || map_get(&outcomes->open, MAP_KEY(&batch->producer_id))) return;
    if (outcomes->aborted_count + map_count(&outcomes->open) == outcomes->count_max) {
        outcomes->end = batch->base_offset;
        return;
    }
    struct txn_span *span = mem_alloc(sizeof *span);
    *span = (struct txn_span){.producer_id = batch->producer_id, .first_offset = batch->base_offset};
    map_put(&outcomes->open, MAP_KEY(&span->producer_id), span);
}

static void close_txn_span(struct txn_outcomes *outcomes, const struct record_batch *batch, bool is_abort)
{
    struct txn_span *span = map_remove(&outcomes->open, MAP_KEY(&batch->producer_id));
    size_t count = outcomes->aborted_count;
    if (span && is_abort) {
        ARRAY_GROW_BY_COUNT(outcomes->aborted, count);
        span->marker_offset = batch->base_offset;
        outcomes->aborted[outcomes->aborted_count++] = *span;
    }
    mem_free(span);
}

bool txn_outcomes_add(struct txn_outcomes *outcomes, const struct record_batch *batch)
{
    struct txn_marker marker;
    if (record_batch_read_marker(batch, &marker))
        close_txn_span(outcomes, batch, marker.is_abort);
    else if (record_batch_is_transactional(batch) && !record_batch_is_control(batch))
        open_txn_span(outcomes, batch);
    return record_batch_next_offset(batch) < outcomes->end || map_count(&outcomes->open) > 0;
}

/* Spans that overlap are equal. */
static int compare_txn_spans(const void *left, const void *right)
{
    const struct txn_span *a = left, *b = right;
    if (a->producer_id != b->producer_id) return a->producer_id < b->producer_id ? -1 : 1;
    return a->marker_offset < b->first_offset ? -1 : a->first_offset > b->marker_offset;
}

int64_t txn_outcomes_finish(struct txn_outcomes *outcomes)
{
    MAP_FOR_EACH (&outcomes->open, struct txn_span, span) outcomes->end = min_i64(outcomes->end, span->first_offset);
    if (outcomes->aborted) qsort(outcomes->aborted, outcomes->aborted_count, sizeof *outcomes->aborted, compare_txn_spans);
    return outcomes->end;
}

bool txn_outcomes_is_aborted(const struct txn_outcomes *outcomes, const struct record_batch *batch)
{
    const struct txn_span span = {batch->producer_id, batch->base_offset, batch->base_offset};
    return outcomes->aborted && bsearch(&span, outcomes->aborted, outcomes->aborted_count, sizeof span, compare_txn_spans);
}
