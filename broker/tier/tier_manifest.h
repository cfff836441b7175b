/* Questions to a partition's manifest, and the manifest that follows it. Pure. */
#ifndef SKIFF_BROKER_TIER_TIER_MANIFEST_H
#define SKIFF_BROKER_TIER_TIER_MANIFEST_H

#include "broker/log/epoch_cache.h"
#include "broker/tier/tier_format.h"

/* The place of the first segment that ends above `offset`; n_segments if there is none. */
size_t tier_segment_at(const Skiff__TierManifest *manifest, int64_t offset);
/* Of the segments that end above `start`. */
int64_t tier_stored_bytes(const Skiff__TierManifest *manifest, int64_t start);
/* The leader epoch of the record at `offset`; -1: unknown. */
int32_t tier_epoch_at(const Skiff__TierManifest *manifest, int64_t offset);
/* As plog_epoch_end(). False: the manifest has no epoch up to `epoch`, or none above it. */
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
/* Keeps only what the leader of `epoch` may delete when `name` is the partition's manifest: not that, not its segments, and nothing of a
 * later leader. Manifests come first, so that none is left without its segments. */
void tier_objects_keep_garbage(struct tier_objects *objects, const Skiff__TierManifest *manifest, struct tier_name name, int32_t epoch);
/* Takes the newest manifest out of the list: that of the latest leader, with the highest sequence. False: there is none. */
bool tier_objects_take_newest(struct tier_objects *objects, struct tier_name *name);

#endif
