/* See burst.h. */
#include "broker/storage/disks/burst.h"

#include "common/checked.h"

#define BURSTS_A_FLUSH 4
#define BURST_US_MAX   2000

/* The median ignores a single burst that was late, or that another batch has joined by chance. */
static uint32_t usual_burst_size(const uint8_t sizes[static 3])
{
    return (uint32_t)max_i32(min_i32(sizes[0], sizes[1]), min_i32(max_i32(sizes[0], sizes[1]), sizes[2]));
}

void burst_begin(struct bursts *bursts, uint64_t log_hash, int64_t flush_us, int64_t now_us)
{
    uint8_t *sizes = bursts->sizes[log_hash % BURST_SLOTS];
    bursts->slot = (uint32_t)(log_hash % BURST_SLOTS);
    bursts->until_us = now_us + min_i64(flush_us / BURSTS_A_FLUSH, BURST_US_MAX);
    bursts->expected = usual_burst_size(sizes);
    sizes[2] = sizes[1];
    sizes[1] = sizes[0];
    sizes[0] = 1;
}

bool burst_count(struct bursts *bursts, uint32_t batches)
{
    uint8_t *size = &bursts->sizes[bursts->slot][0];
    *size = (uint8_t)min_i64(max_i64(*size, batches), UINT8_MAX);
    return batches < bursts->expected;
}
