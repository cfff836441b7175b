/* Lets the batches of a burst share one flush.
 *
 * A producer sends the records of a transaction in one request for each partition, and a follower gets them from several leaders. They
 * arrive within a fraction of a slow flush. If the first one began that flush at once, the others would wait for it, and then for their
 * own. So a batch that finds the journal idle waits for as many others as have usually followed one of its log, for at most a quarter of
 * a flush. Those that come in that time are counted even if nothing waits for them, so a batch that is usually alone never waits. Pure. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_BURST_H
#define SKIFF_BROKER_STORAGE_DISKS_BURST_H

#include <stdbool.h>
#include <stdint.h>

#define BURST_SLOTS 1024

/* Begins as zeros. */
struct bursts {
    uint8_t sizes[BURST_SLOTS][3]; /* of the last bursts that a log has begun; logs that share a slot only wait less aptly */
    uint32_t slot;                 /* of the newest burst */
    int64_t until_us;              /* when it ends */
    uint32_t expected;
};

/* A batch has found the journal idle. */
void burst_begin(struct bursts *bursts, uint64_t log_hash, int64_t flush_us, int64_t now_us);
static inline bool burst_is_open(const struct bursts *bursts, int64_t now_us) { return now_us < bursts->until_us; }
/* Notes how many batches the open burst has so far, and returns whether more are expected before until_us. */
bool burst_count(struct bursts *bursts, uint32_t batches);

#endif
