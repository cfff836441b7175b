/* Makes a partition's manifest again from the indexes of its segments, when the store has lost it. Pure.
 *
 * The new manifest has no leader epochs. The store may have several objects for one offset, as after an upload that was not committed. That
 * of the latest leader counts, since a leader begins where the committed manifest ends. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_REBUILD_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_REBUILD_H

#include "broker/storage/tier/tier_manifest.h"

/* The segments that were found so far. Zeros are none. */
struct tier_found {
    Skiff__TierSegment *segments;
    size_t count, capacity;
};
/* Returns the segment, whose snapshot_bytes and stored_ms are the caller's to set. NULL: the index is damaged. */
Skiff__TierSegment *tier_found_add(struct tier_found *found, struct tier_name name, struct slice index_bytes);
void tier_found_deinit(struct tier_found *found);
void tier_found_sort(struct tier_found *found);
void tier_found_remove(struct tier_found *found, size_t at);

/* Over sorted segments. Those that reach beyond `end` stand in for no other. */
struct tier_found_walk {
    size_t at;
    int64_t start;   /* offsets below this do not count */
    int64_t covered; /* the segments before `at` reach so far */
};
/* Stops at the next segment whose offsets other segments have, too. False: there is none. */
bool tier_found_next_doubled(const struct tier_found *found, int64_t end, struct tier_found_walk *walk);
/* Goes on behind that segment. */
void tier_found_pass(const struct tier_found *found, int64_t end, struct tier_found_walk *walk);

struct tier_rebuild {
    /* In. */
    int64_t start;
    int64_t end; /* -1: where the segments end; is set to that */
    /* A gap from this offset on gets a segment with the epoch and token of `filler`. It has no objects, so it counts as lost. */
    int64_t filled_from;
    struct tier_name filler;
    /* Out: the first gap below that. They are equal if there is none. */
    int64_t gap_start, gap_end;
};
/* The encoded manifest. Returns one reference. Sorts `found`. */
struct buf *tier_rebuild_manifest(struct tier_found *found, struct tier_rebuild *rebuild);

#endif
