/* Finds out which transactions in a range of a log were aborted, from the markers in it. Pure. One thread at a time. */
#ifndef SKIFF_BROKER_STORAGE_COMPACTION_TXN_OUTCOMES_H
#define SKIFF_BROKER_STORAGE_COMPACTION_TXN_OUTCOMES_H

#include "common/map.h"
#include "proto/records/record_batch.h"

struct txn_span {
    int64_t producer_id, first_offset, marker_offset;
};

struct txn_outcomes {
    struct map open; /* struct txn_span by producer id */
    struct txn_span *aborted;
    size_t aborted_count, count_max;
    int64_t end; /* transactions that begin here or later are not followed */
};

void txn_outcomes_init(struct txn_outcomes *outcomes, size_t bytes_max, int64_t end, uint64_t seed);
void txn_outcomes_deinit(struct txn_outcomes *outcomes);
/* For each batch in order. False: further batches would change nothing. */
bool txn_outcomes_add(struct txn_outcomes *outcomes, const struct record_batch *batch);
/* Returns the offset below which the outcome of every batch is known. */
int64_t txn_outcomes_finish(struct txn_outcomes *outcomes);
/* After txn_outcomes_finish(). */
bool txn_outcomes_is_aborted(const struct txn_outcomes *outcomes, const struct record_batch *batch);

#endif
