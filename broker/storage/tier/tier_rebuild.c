/* See tier_rebuild.h. */
#include "broker/storage/tier/tier_rebuild.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"

#include <stdlib.h>

static Skiff__TierSegment *add_named_segment(struct tier_found *found, struct tier_name name)
{
    ARRAY_GROW(found->segments, found->count, found->capacity, 8);
    Skiff__TierSegment *segment = &found->segments[found->count++];
    skiff__tier_segment__init(segment);
    segment->base_offset = segment->from = name.number;
    segment->leader_epoch = name.epoch;
    segment->token = name.token;
    segment->max_timestamp_ms = -1;
    return segment;
}

Skiff__TierSegment *tier_found_add(struct tier_found *found, struct tier_name name, struct slice index_bytes)
{
    struct arena arena;
    Skiff__TierSegment *segment = NULL;
    const Skiff__TierIndex *index = tier_decode_index(index_bytes, TIER_ANY_SIZE, &arena);
    const Skiff__TierChunk *last = index && index->n_chunks > 0 ? index->chunks[index->n_chunks - 1] : NULL;
    if (last && name.number >= 0 && name.epoch >= 0 && last->end > name.number) {
        segment = add_named_segment(found, name);
        segment->end = last->end;
        segment->bytes = last->position + last->bytes;
        segment->index_bytes = (int64_t)index_bytes.n;
        for (size_t i = 0; i < index->n_chunks; i++)
            segment->max_timestamp_ms = max_i64(segment->max_timestamp_ms, index->chunks[i]->max_timestamp_ms);
    }
    arena_deinit(&arena);
    return segment;
}

void tier_found_deinit(struct tier_found *found)
{
    mem_free(found->segments);
    *found = (struct tier_found){0};
}

static int compare_found_bases(const void *left, const void *right)
{
    const Skiff__TierSegment *a = left, *b = right;
    if (a->base_offset != b->base_offset) return a->base_offset < b->base_offset ? -1 : 1;
    return a->token < b->token ? -1 : a->token > b->token;
}

void tier_found_sort(struct tier_found *found)
{
    if (found->count > 1) qsort(found->segments, found->count, sizeof *found->segments, compare_found_bases);
}

bool tier_found_next_doubled(const struct tier_found *found, int64_t end, struct tier_found_walk *walk)
{
    for (; walk->at < found->count; tier_found_pass(found, end, walk)) {
        const Skiff__TierSegment *segment = &found->segments[walk->at];
        int64_t covered = max_i64(max_i64(walk->covered, walk->start), segment->base_offset);
        for (size_t i = walk->at + 1; i < found->count && found->segments[i].base_offset <= covered && covered < segment->end; i++)
            if (found->segments[i].end <= end) covered = max_i64(covered, found->segments[i].end);
        if (covered >= segment->end && segment->end > walk->start) return true;
    }
    return false;
}

void tier_found_pass(const struct tier_found *found, int64_t end, struct tier_found_walk *walk)
{
    const Skiff__TierSegment *segment = &found->segments[walk->at++];
    if (segment->end <= end) walk->covered = max_i64(walk->covered, segment->end);
}

void tier_found_remove(struct tier_found *found, size_t at)
{
    found->count--;
    memmove(found->segments + at, found->segments + at + 1, (found->count - at) * sizeof *found->segments);
}

/* Of two copies by one leader the later one is compacted: it reaches further, or is smaller. */
static bool is_later_copy(const Skiff__TierSegment *a, const Skiff__TierSegment *b)
{
    if (a->leader_epoch != b->leader_epoch) return a->leader_epoch > b->leader_epoch;
    return a->end != b->end ? a->end > b->end : a->bytes < b->bytes;
}

/* The segment that counts at `offset`. If none has it, returns NULL, and *next_base is where the next one begins, or `end`. */
static const Skiff__TierSegment *choose_found(const struct tier_found *found, size_t first, int64_t offset, int64_t end, int64_t *next_base)
{
    const Skiff__TierSegment *best = NULL;
    size_t i = first;
    for (; i < found->count && found->segments[i].base_offset <= offset; i++) {
        const Skiff__TierSegment *segment = &found->segments[i];
        if (segment->end > offset && segment->end <= end && (!best || is_later_copy(segment, best))) best = segment;
    }
    *next_base = i < found->count ? min_i64(found->segments[i].base_offset, end) : end;
    return best;
}

static void bridge_gap(struct tier_found *chain, struct tier_rebuild *rebuild, int64_t from, int64_t end)
{
    if (from >= rebuild->filled_from) {
        Skiff__TierSegment *filler = add_named_segment(chain, (struct tier_name){from, rebuild->filler.epoch, rebuild->filler.token});
        filler->end = end;
        filler->bytes = filler->index_bytes = 1;
    } else if (rebuild->gap_start == rebuild->gap_end) {
        rebuild->gap_start = from;
        rebuild->gap_end = end;
    }
}

static void chain_found(const struct tier_found *found, struct tier_rebuild *rebuild, struct tier_found *chain)
{
    size_t first = 0;
    for (int64_t offset = rebuild->start, next = 0; offset < rebuild->end; offset = next) {
        while (first < found->count && found->segments[first].end <= offset) first++;
        const Skiff__TierSegment *best = choose_found(found, first, offset, rebuild->end, &next);
        if (!best) {
            bridge_gap(chain, rebuild, offset, next);
            continue;
        }
        Skiff__TierSegment *segment = add_named_segment(chain, (struct tier_name){0});
        *segment = *best;
        segment->from = offset;
        next = best->end;
    }
}

struct buf *tier_rebuild_manifest(struct tier_found *found, struct tier_rebuild *rebuild)
{
    struct tier_found chain = {0};
    int64_t found_end = 0;
    tier_found_sort(found);
    for (size_t i = 0; i < found->count; i++) found_end = max_i64(found_end, found->segments[i].end);
    if (rebuild->end < 0) rebuild->end = max_i64(found_end, rebuild->start);
    rebuild->gap_start = rebuild->gap_end = 0;
    chain_found(found, rebuild, &chain);
    Skiff__TierManifest manifest = SKIFF__TIER_MANIFEST__INIT;
    manifest.start = rebuild->start;
    manifest.end = rebuild->end;
    manifest.segments = mem_calloc(chain.count + 1, sizeof(void *));
    for (; manifest.n_segments < chain.count; manifest.n_segments++)
        manifest.segments[manifest.n_segments] = &chain.segments[manifest.n_segments];
    struct buf *encoded = tier_encode(&manifest.base);
    mem_free(manifest.segments);
    tier_found_deinit(&chain);
    return encoded;
}
