/* See tier_manifest.h. */
#include "broker/storage/tier/tier_manifest.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdlib.h>

/* ---- questions ---- */

size_t tier_segment_at(const Skiff__TierManifest *manifest, int64_t offset)
{
    size_t low = 0, high = manifest->n_segments;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (manifest->segments[middle]->end <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int64_t tier_stored_bytes(const Skiff__TierManifest *manifest, int64_t start)
{
    int64_t bytes = 0;
    for (size_t i = tier_segment_at(manifest, start); i < manifest->n_segments; i++) bytes += manifest->segments[i]->bytes;
    return bytes;
}

int32_t tier_epoch_at(const Skiff__TierManifest *manifest, int64_t offset)
{
    int32_t epoch = -1;
    for (size_t i = 0; i < manifest->n_epochs && manifest->epochs[i]->start <= offset; i++) epoch = manifest->epochs[i]->epoch;
    return offset < manifest->end ? epoch : -1;
}

bool tier_epoch_end(const Skiff__TierManifest *manifest, int32_t epoch, int32_t *found_epoch, int64_t *end_offset)
{
    size_t above = 0;
    while (above < manifest->n_epochs && manifest->epochs[above]->epoch <= epoch) above++;
    if (above == manifest->n_epochs) return false;
    *found_epoch = above == 0 ? epoch : manifest->epochs[above - 1]->epoch;
    *end_offset = manifest->epochs[above]->start;
    return true;
}

/* ---- the next manifest ---- */

/* An old segment that reaches beyond the new one stays, without the offsets that they share. `rest` is room for it. */
static void edit_tier_segments(const Skiff__TierManifest *old, Skiff__TierSegment *added, Skiff__TierManifest *next,
                               Skiff__TierSegment *rest)
{
    size_t i = tier_segment_at(old, next->start);
    for (; i < old->n_segments && (!added || old->segments[i]->end <= added->from); i++)
        next->segments[next->n_segments++] = old->segments[i];
    if (!added) return;
    if (added->end > next->start && added->bytes > 0) next->segments[next->n_segments++] = added;
    for (; i < old->n_segments; i++) {
        Skiff__TierSegment *segment = old->segments[i];
        if (segment->end <= added->end) continue;
        if (segment->from < added->end) {
            *rest = *segment;
            rest->from = added->end;
            segment = rest;
        }
        next->segments[next->n_segments++] = segment;
    }
}

/* The old epochs go with the last old segment: an unclean election may then bring a history with lower ones. */
static void edit_tier_epochs(const Skiff__TierManifest *old, const struct epoch_cache *added, Skiff__TierManifest *next,
                             Skiff__TierEpoch *room)
{
    bool has_records = tier_segment_at(old, next->start) < old->n_segments;
    for (size_t i = 0; has_records && i < old->n_epochs; i++)
        if (i + 1 == old->n_epochs || old->epochs[i + 1]->start > next->start) next->epochs[next->n_epochs++] = old->epochs[i];
    for (uint32_t i = 0; added && i < added->count; i++) {
        const Skiff__TierEpoch *last = next->n_epochs > 0 ? next->epochs[next->n_epochs - 1] : NULL;
        if (last && (added->entries[i].epoch <= last->epoch || added->entries[i].start <= last->start)) continue;
        skiff__tier_epoch__init(&room[i]);
        room[i].epoch = added->entries[i].epoch;
        room[i].start = added->entries[i].start;
        next->epochs[next->n_epochs++] = &room[i];
    }
}

struct buf *tier_edit_manifest(const Skiff__TierManifest *manifest, const struct tier_edit *edit)
{
    size_t added_epochs = edit->epochs ? edit->epochs->count : 0;
    Skiff__TierManifest next = SKIFF__TIER_MANIFEST__INIT;
    Skiff__TierSegment rest;
    Skiff__TierEpoch *room = mem_calloc(added_epochs + 1, sizeof *room);
    next.start = max_i64(manifest->start, edit->start);
    next.end = max_i64(max_i64(manifest->end, edit->end), next.start);
    next.segments = mem_calloc(manifest->n_segments + 1, sizeof(void *));
    next.epochs = mem_calloc(manifest->n_epochs + added_epochs + 1, sizeof(void *));
    edit_tier_segments(manifest, edit->segment, &next, &rest);
    /* The last epoch counts up to the manifest's end. A rebuilt manifest has none, and must not get one from an earlier segment. */
    bool is_last = (edit->segment && edit->segment->end >= next.end) || MUTANT("earlier_segment_names_last_epoch");
    edit_tier_epochs(manifest, is_last ? edit->epochs : NULL, &next, room);
    struct buf *encoded = tier_encode(&next.base);
    mem_free(next.segments);
    mem_free(next.epochs);
    mem_free(room);
    return encoded;
}

/* ---- lists of objects ---- */

void tier_objects_add(struct tier_objects *objects, struct tier_object object)
{
    ARRAY_GROW(objects->items, objects->count, objects->capacity, 8);
    objects->items[objects->count++] = object;
}

void tier_objects_deinit(struct tier_objects *objects)
{
    mem_free(objects->items);
    *objects = (struct tier_objects){0};
}

static void add_segment_objects(struct tier_objects *objects, const Skiff__TierSegment *segment)
{
    tier_objects_add(objects, tier_object_of(segment, TIER_LOG));
    tier_objects_add(objects, tier_object_of(segment, TIER_INDEX));
    if (segment->snapshot_bytes > 0) tier_objects_add(objects, tier_object_of(segment, TIER_SNAPSHOT));
}

void tier_objects_add_segments(struct tier_objects *objects, const Skiff__TierManifest *manifest)
{
    for (size_t i = 0; i < manifest->n_segments; i++) add_segment_objects(objects, manifest->segments[i]);
}

void tier_objects_add_dropped(struct tier_objects *objects, const Skiff__TierManifest *old, const Skiff__TierManifest *next)
{
    for (size_t i = 0; i < old->n_segments; i++) {
        size_t at = tier_segment_at(next, old->segments[i]->end - 1);
        if (at == next->n_segments || next->segments[at]->token != old->segments[i]->token) add_segment_objects(objects, old->segments[i]);
    }
}

static int compare_tier_objects(const void *left, const void *right)
{
    const struct tier_object *a = left, *b = right;
    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    if (a->name.epoch != b->name.epoch) return a->name.epoch < b->name.epoch ? -1 : 1;
    if (a->name.number != b->name.number) return a->name.number < b->name.number ? -1 : 1;
    return a->name.token < b->name.token ? -1 : a->name.token > b->name.token;
}

void tier_objects_sort(struct tier_objects *objects)
{
    if (objects->count > 1) qsort(objects->items, objects->count, sizeof *objects->items, compare_tier_objects);
}

bool tier_objects_have(const struct tier_objects *sorted, struct tier_object object)
{
    return sorted->count > 0 && bsearch(&object, sorted->items, sorted->count, sizeof object, compare_tier_objects);
}

void tier_objects_add_missing(struct tier_objects *objects, struct tier_objects *listed, const Skiff__TierManifest *manifest, int64_t start)
{
    tier_objects_sort(listed);
    for (size_t i = tier_segment_at(manifest, start); i < manifest->n_segments; i++) {
        const Skiff__TierSegment *segment = manifest->segments[i];
        bool is_whole = tier_objects_have(listed, tier_object_of(segment, TIER_LOG)) &&
                        tier_objects_have(listed, tier_object_of(segment, TIER_INDEX)) &&
                        (segment->snapshot_bytes == 0 || tier_objects_have(listed, tier_object_of(segment, TIER_SNAPSHOT)));
        if (!is_whole) tier_objects_add(objects, tier_object_of(segment, TIER_LOG));
    }
    tier_objects_sort(objects);
}

bool tier_objects_cover(struct tier_objects *objects, const Skiff__TierManifest *manifest)
{
    struct tier_objects missing = {0};
    tier_objects_add_missing(&missing, objects, manifest, 0);
    bool has_all = missing.count == 0;
    tier_objects_deinit(&missing);
    return has_all;
}

void tier_objects_keep_garbage(struct tier_objects *objects, const Skiff__TierManifest *manifest, struct tier_name name,
                               struct tier_epochs epochs)
{
    struct tier_objects needed = {0};
    size_t kept = 0;
    tier_objects_add(&needed, (struct tier_object){name, TIER_MANIFEST});
    tier_objects_add_segments(&needed, manifest);
    tier_objects_sort(&needed);
    for (size_t i = 0; i < objects->count; i++) {
        bool is_later = objects->items[i].name.epoch > epochs.last && !MUTANT("tier_sweeps_later_leader");
        bool is_forgotten = objects->items[i].name.epoch < epochs.first && !MUTANT("tier_sweeps_what_recover_forgot");
        if (!is_later && !is_forgotten && !tier_objects_have(&needed, objects->items[i])) objects->items[kept++] = objects->items[i];
    }
    objects->count = kept;
    tier_objects_sort(objects);
    tier_objects_deinit(&needed);
}

bool tier_objects_are_ahead(const struct tier_objects *objects, int64_t sequence, struct tier_epochs epochs)
{
    for (size_t i = 0; i < objects->count; i++) {
        struct tier_name name = objects->items[i].name;
        bool is_judged = objects->items[i].kind == TIER_MANIFEST && name.epoch >= epochs.first && name.epoch <= epochs.last;
        if (is_judged && name.number > sequence && name.number - sequence > 1) return !MUTANT("tier_sweeps_store_that_is_ahead");
    }
    return false;
}

bool tier_objects_take_newest(struct tier_objects *objects, struct tier_name *name)
{
    size_t count = 0;
    tier_objects_sort(objects);
    while (count < objects->count && objects->items[count].kind == TIER_MANIFEST) count++;
    if (count == 0) return false;
    *name = objects->items[count - 1].name;
    objects->items[count - 1] = objects->items[--objects->count];
    return true;
}
