/* In-sync replica sets as bit masks over a partition's replica list, and the high watermark as pure arithmetic.
 *
 * Bit i stands for replicas[i]; REPLICAS_MAX is 64, so a set is one word. Knows no clock, no network and no log. */
#ifndef SKIFF_BROKER_REPLICATION_CORE_ISR_H
#define SKIFF_BROKER_REPLICATION_CORE_ISR_H

#include "common/limits.h"
#include "proto/partition_ids.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

_Static_assert(REPLICAS_MAX <= 64, "a replica set is one 64-bit word");

#define ISR_OFFSET_UNKNOWN (-1) /* this replica has not fetched in this leader epoch */

static inline isr_set isr_of(size_t replica) { return (isr_set)1 << replica; }
static inline bool isr_has(isr_set set, size_t replica) { return (set >> replica & 1) != 0; }
/* A loop, because sets are small, and __builtin_popcountll() is a library call on plain x86-64. */
static inline int32_t isr_count(isr_set set)
{
    int32_t count = 0;
    for (; set; set &= set - 1) count++;
    return count;
}
static inline bool isr_contains(isr_set outer, isr_set inner) { return (inner & ~outer) == 0; }
/* The first `count` replicas. */
isr_set isr_all(size_t count);

/* The replicas that the leader must assume to be in sync. The controller may already have committed the proposal, and may elect the next
 * leader from either set. Whoever it elects must have every acknowledged record, so the high watermark waits for both sets. */
static inline isr_set isr_maximal(isr_set committed, isr_set proposed) { return committed | proposed; }

/* The least end of the members of `maximal`: all of them hold the log below it. ISR_OFFSET_UNKNOWN if the end of one is unknown. `maximal`
 * must not be empty. */
int64_t isr_least_end(const int64_t ends[static 1], size_t count, isr_set maximal);

/* min.insync.replicas, but at most the number of replicas (KIP-966). */
int32_t isr_effective_minimum(int32_t min_insync, size_t replica_count);

/* The new high watermark: the least end of the maximal ISR if the committed ISR has enough members, otherwise the old one. It never moves
 * back. */
struct isr_watermark_input {
    const int64_t *ends; /* by replica: the offset up to which it holds the log */
    size_t count;
    isr_set committed, proposed;
    int32_t min_insync;
    int64_t high_watermark;
};
int64_t isr_high_watermark(const struct isr_watermark_input *input);

#endif
