/* What this process knows about the bytes of one segment. damage.h defines the terms. Zeros mean that it knows nothing. */
#ifndef SKIFF_BROKER_STORAGE_LOG_SEGMENT_HEALTH_H
#define SKIFF_BROKER_STORAGE_LOG_SEGMENT_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

struct segment_health {
    /* Bytes that were good in the page cache, and are sent without another check. */
    int32_t added_bytes;              /* the last ones of the segment, which this process has appended or scanned */
    int32_t checked_from, checked_to; /* the positions that reads have checked last */

    uint16_t flaw_count;
    bool is_suspect;
    bool is_patched;         /* suspect, too: an inspection must read the patch back, and look at the index */
    struct plog_flaw *flaws; /* by position */
    struct care_job *job;
    struct read_check *checks; /* log_read_async.c; the newest first */
};

static inline bool segment_health_is_damaged(const struct segment_health *health)
{
    return health->is_suspect || health->is_patched || health->flaw_count > 0;
}
/* To be called when bytes come from the disk. The kernel reads ahead, so from then on any page of the file may have come from there. */
static inline void segment_health_distrust(struct segment_health *health)
{
    health->added_bytes = health->checked_from = health->checked_to = 0;
}
void segment_health_drop_checks(struct segment_health *health);
/* To be called when the segment is cut or destroyed. Frees the flaws; a segment that had some becomes suspect. */
void segment_health_reset(struct segment_health *health);
/* Whether a flaw begins at `offset`. A truncation needs this position, because there may be no header to find it by. */
bool segment_health_find_border(const struct segment_health *health, int64_t offset, int64_t *position);

#endif
