/* Questions to a partition's manifest, and the manifest that follows it. Pure. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_MANIFEST_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_MANIFEST_H

#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/tier/tier_format.h"

/* The place of the first segment that ends above `offset`; n_segments if there is none. */
size_t tier_segment_at(const Skiff__TierManifest *manifest, int64_t offset);
/* Of the segments that end above `start`. */
int64_t tier_stored_bytes(const Skiff__TierManifest *manifest, int64_t start);
/* The leader epoch of the record at `offset`; -1: unknown. */
int32_t tier_epoch_at(const Skiff__TierManifest *manifest, int64_t offset);
/* As plog_epoch_end(). False: the manifest has no epoch above `epoch`. */
bool tier_epoch_end(const Skiff__TierManifest *manifest, int32_t epoch, int32_t *found_epoch, int64_t *end_offset);

struct tier_edit {
    int64_t start, end;               /* neither goes back */
    Skiff__TierSegment *segment;      /* takes the place of all that has its offsets, and leaves a gap if it has no bytes; NULL: none */
    const struct epoch_cache *epochs; /* of that segment */
};
/* The encoded manifest after the edit. Returns one reference. */
struct buf *tier_edit_manifest(const Skiff__TierManifest *manifest, const struct tier_edit *edit);

/* A list of objects. Zeros are an empty one. */
struct tier_objects {
    struct tier_object *items;
    size_t count, capacity;
};
void tier_objects_add(struct tier_objects *objects, struct tier_object object);
void tier_objects_deinit(struct tier_objects *objects);
/* Adds the objects of all segments. */
void tier_objects_add_segments(struct tier_objects *objects, const Skiff__TierManifest *manifest);
/* Adds the objects of the segments that `old` has and `next` has not. */
void tier_objects_add_dropped(struct tier_objects *objects, const Skiff__TierManifest *old, const Skiff__TierManifest *next);
/* Whether the list has every object of every segment. Sorts the list. */
bool tier_objects_cover(struct tier_objects *objects, const Skiff__TierManifest *manifest);
/* Adds the TIER_LOG object of each segment that ends above `start` and lacks an object in `listed`. Sorts both lists. */
void tier_objects_add_missing(struct tier_objects *objects, struct tier_objects *listed, const Skiff__TierManifest *manifest,
                              int64_t start);
void tier_objects_sort(struct tier_objects *objects);
bool tier_objects_have(const struct tier_objects *sorted, struct tier_object object);

/* The leader epochs whose objects a leader can judge: not those of a later leader, nor those that its metadata may have forgotten. */
struct tier_epochs {
    int32_t first, last;
};
/* Keeps only what a leader may delete when `name` is the partition's manifest: not that, not its segments, and nothing of other epochs.
 * Manifests come first, so that none is left without its segments. */
void tier_objects_keep_garbage(struct tier_objects *objects, const Skiff__TierManifest *manifest, struct tier_name name,
                               struct tier_epochs epochs);
/* Whether a manifest of these epochs is further than a leader can get without a commit after `sequence`. */
bool tier_objects_are_ahead(const struct tier_objects *objects, int64_t sequence, struct tier_epochs epochs);
/* Takes the newest manifest out of the list: that of the latest leader, with the highest sequence. False: there is none. */
bool tier_objects_take_newest(struct tier_objects *objects, struct tier_name *name);

#endif
