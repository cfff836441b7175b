/* Checks every record of a batch before the broker appends it. This must be fast: keys, values and headers are skipped, nothing is
 * allocated, and compressed records pass through one window, which is used for all batches. To read the records themselves use a
 * record_iterator. */
#ifndef SKIFF_PROTO_RECORDS_RECORD_WALK_H
#define SKIFF_PROTO_RECORDS_RECORD_WALK_H

#include "proto/records/record_batch.h"

/* Holds the window and the memory of the codecs. One thread at a time. */
struct record_walker;
struct record_walker *record_walker_create(void);
void record_walker_destroy(struct record_walker *walker);
/* See decompressor_limit_memory(). */
void record_walker_limit_memory(struct record_walker *walker, size_t bytes);
bool record_walker_lacks_memory(const struct record_walker *walker);

struct record_walk {
    enum err err;          /* of the decompression */
    int32_t index;         /* where the walk ended: all records before this one are well formed */
    bool is_whole;         /* the batch has as many records as its header says, and nothing behind them */
    bool is_misnumbered;   /* the offset deltas of the records are not 0, 1, 2 ... */
    int64_t max_timestamp; /* NO_TIMESTAMP: no record has one */
    int32_t fault_count;   /* records that the rules refuse; the walk ends when `faults` is full */
};
/* `records` is the payload of the batch. `is_open`: it is decompressed already. */
struct record_walk record_walk(struct record_walker *walker, const struct record_batch *batch, struct slice records, bool is_open,
                               const struct record_batch_rules *rules, struct record_fault *faults, int32_t fault_max);

#endif
