/* The messages of proto/tier.proto as bytes, and back. Pure. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_FORMAT_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_FORMAT_H

#include "broker/storage/tier/tier_key.h"
#include "gen/tier.pb-c.h"
#include "proto/pb.h"

#define TIER_SEGMENTS_MAX     250000 /* of one partition */
#define TIER_OBJECT_BYTES_MAX ((int64_t)64 << 20) /* of a manifest or an index */
#define TIER_ANY_SIZE         (-1)                /* for tier_decode_index() */

/* The message and its checksum. Returns one reference. */
struct buf *tier_encode(const ProtobufCMessage *message);
/* NULL: the bytes are damaged, or have a field that this version does not know. Initializes the arena in any case, and the message lives
 * there. */
void *tier_decode(const ProtobufCMessageDescriptor *descriptor, struct slice bytes, struct arena *arena);
/* The same, and also NULL if the offsets or sizes do not fit together. */
const Skiff__TierManifest *tier_decode_manifest(struct slice bytes, struct arena *arena);
const Skiff__TierIndex *tier_decode_index(struct slice bytes, int64_t segment_bytes, struct arena *arena);

static inline struct tier_object tier_object_of(const Skiff__TierSegment *segment, enum tier_kind kind)
{
    return (struct tier_object){{segment->base_offset, segment->leader_epoch, segment->token}, kind};
}

#endif
