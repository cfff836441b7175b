/* See tier_format.h. */
#include "broker/storage/tier/tier_format.h"

#include "broker/storage/log/producer_state.h"

struct buf *tier_encode(const ProtobufCMessage *message) { return pb_pack_file(SLICE_LITERAL(""), message); }

void *tier_decode(const ProtobufCMessageDescriptor *descriptor, struct slice bytes, struct arena *arena)
{
    arena_init(arena, pb_unpack_budget(bytes.n));
    return pb_unpack_file(SLICE_LITERAL(""), descriptor, bytes, arena);
}

static bool is_size_within(int64_t bytes, int64_t least, int64_t most) { return bytes >= least && bytes <= most; }

static bool is_sound_tier_segment(const Skiff__TierSegment *segment, int64_t previous_end)
{
    return segment->token != 0 && segment->base_offset >= 0 && segment->leader_epoch >= 0 && segment->from >= previous_end &&
           segment->end > segment->from && is_size_within(segment->bytes, 1, INT32_MAX) &&
           is_size_within(segment->index_bytes, 1, TIER_OBJECT_BYTES_MAX) &&
           is_size_within(segment->snapshot_bytes, 0, PRODUCER_SNAPSHOT_BYTES_MAX);
}

const Skiff__TierManifest *tier_decode_manifest(struct slice bytes, struct arena *arena)
{
    const Skiff__TierManifest *manifest = tier_decode(&skiff__tier_manifest__descriptor, bytes, arena);
    int64_t end = 0;
    if (!manifest || manifest->start < 0 || manifest->start > manifest->end) return NULL;
    for (size_t i = 0; i < manifest->n_segments; i++) {
        if (!is_sound_tier_segment(manifest->segments[i], end)) return NULL;
        end = manifest->segments[i]->end;
    }
    for (size_t i = 1; i < manifest->n_epochs; i++)
        if (manifest->epochs[i]->epoch <= manifest->epochs[i - 1]->epoch || manifest->epochs[i]->start <= manifest->epochs[i - 1]->start)
            return NULL;
    return end <= manifest->end ? manifest : NULL;
}

const Skiff__TierIndex *tier_decode_index(struct slice bytes, int64_t segment_bytes, struct arena *arena)
{
    const Skiff__TierIndex *index = tier_decode(&skiff__tier_index__descriptor, bytes, arena);
    int64_t position = 0, end = 0, bytes_max = segment_bytes == TIER_ANY_SIZE ? INT32_MAX : segment_bytes;
    for (size_t i = 0; index && i < index->n_chunks; i++) {
        const Skiff__TierChunk *chunk = index->chunks[i];
        if (chunk->position != position || !is_size_within(chunk->bytes, 1, bytes_max - position) || chunk->end <= end) return NULL;
        position += chunk->bytes;
        end = chunk->end;
    }
    return position == segment_bytes || segment_bytes == TIER_ANY_SIZE ? index : NULL;
}
