/* Reads record batches as a share group sees them: which offsets have something to deliver, and when. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_RUNS_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_RUNS_H

#include "broker/coordinators/share/core/share_window.h"
#include "common/slice.h"

struct share_reading {
    struct slice batches; /* whole ones */
    int64_t from;         /* the offset that was asked for */
    const struct share_aborted {
        int64_t producer_id, first_offset;
    } *aborted; /* by first offset */
    size_t aborted_count;
    int64_t delay_ms; /* the topic's share.delay.ms */
    bool heeds_headers;
    /* Kafka hands out the markers of transactions, and clients acknowledge them as gaps. A marker must not become a dead letter. */
    bool skips_markers;
    int64_t now_ms, wall_ms;
    uint64_t seed;
};

/* Returns runs from `from` on, on the heap. They may end before the batches do. *count is 0 if the first batch is damaged, or waits for
 * libsnappy. */
struct share_run *share_runs_make(const struct share_reading *reading, uint32_t *count);

#endif
