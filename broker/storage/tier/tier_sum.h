/* The checksum of a local log's batches, as the chunk of an index has it. It is taken in steps, since the log may change or go between
 * them. Owner: the log's thread. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_SUM_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_SUM_H

#include "broker/storage/log/log.h"

/* Belongs to the caller, and must live until done() or tier_sum_cancel(). */
struct tier_sum {
    int64_t offset, end; /* the batches that are left */
    int64_t bytes;       /* of those before */
    uint32_t crc;
    void (*done)(struct tier_sum *sum, enum err err, int64_t now_us);
    struct sum_step *step; /* NULL: none is under way */
};

/* Begins to add some batches, or only to get them from the disk. False: the log cannot give them, and done() does not come. */
NODISCARD bool tier_sum_step(struct tier_sum *sum, struct env *env, struct plog *log, int64_t high_watermark);
void tier_sum_cancel(struct tier_sum *sum);

#endif
