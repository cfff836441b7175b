/* Decides what one cleaning keeps of a log: batches in, batches out. DESIGN.md has the rules. Pure. One thread at a time.
 *
 *     log start ........ cleaned_end ........ end ........ dirty_end
 *                clean                dirty          left for the next cleaning
 *
 * The caller shows the batches in passes, as compaction_pass() asks for them, and calls compaction_end_pass() after each. */
#ifndef SKIFF_BROKER_STORAGE_COMPACTION_COMPACTION_H
#define SKIFF_BROKER_STORAGE_COMPACTION_COMPACTION_H

#include "proto/records/record_batch.h"

#define COMPACTION_NO_HORIZON      INT64_MAX
#define COMPACTION_BATCH_BYTES_MAX ((size_t)128 << 20) /* also when it is decompressed */

struct compaction_rules {
    int64_t cleaned_end, dirty_end;
    int64_t agreed_end; /* all other replicas are cleaned up to here */
    int64_t horizon_ms; /* for tombstones and markers that get their delete horizon now */
    int64_t expired_ms; /* horizons up to this one have passed */
    size_t memory_bytes;
    double load_factor;
    uint64_t seeds[2];
};

struct compaction_result {
    int64_t end;               /* the new cleaned_end; final when COMPACTION_FILTER begins */
    int64_t horizon_ms;        /* the earliest one of the tombstones and markers that were kept */
    int64_t coming_horizon_ms; /* the earliest of those that has not passed */
    int64_t awaited_end;       /* the least agreed_end with which one of the others could go; INT64_MAX: there are none */
    int64_t keyless;           /* records from before the topic was compacted, which were removed because they have no key */
};

enum compaction_pass {
    COMPACTION_KEYS,     /* compaction_learn(), from the batch with cleaned_end or an earlier one */
    COMPACTION_OUTCOMES, /* the same, and beyond dirty_end as far as batches are committed. Only for logs with transactions */
    COMPACTION_FILTER,   /* compaction_filter(), from the first batch of the log */
};

struct compaction *compaction_create(const struct compaction_rules *rules);
void compaction_destroy(struct compaction *compaction);
/* Before the first pass, for each producer that the log remembers: its last batches, or its epoch if it has no batch in that epoch. A new
 * replica must get the same state from the compacted log (I-REPL). */
void compaction_keep_batch(struct compaction *compaction, int64_t producer_id, int64_t last_offset);
void compaction_keep_epoch(struct compaction *compaction, int64_t producer_id, int16_t epoch);

enum compaction_pass compaction_pass(const struct compaction *compaction);
void compaction_end_pass(struct compaction *compaction);
struct compaction_result compaction_result(const struct compaction *compaction);

/* These two fail if the records of the batch cannot be read; the cleaning must then end. The caller has checked the CRC. */
enum err compaction_learn(struct compaction *compaction, const struct record_batch *batch, bool *wants_more);
/* Appends to `out` the batch, a smaller one with the same base and last offset, or nothing. `is_last`: the batch ends a new segment, so at
 * least its header stays. */
enum err compaction_filter(struct compaction *compaction, const struct record_batch *batch, bool is_last, struct writer *out);

#endif
