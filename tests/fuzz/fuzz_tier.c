/* What a broker reads from the object store. The input is tried as a key, and with a right checksum as a manifest and as an index.
 * Whatever is accepted can be searched, and a manifest gives a next one that is accepted, too. */
#include "broker/storage/tier/tier_manifest.h"
#include "common/crc32c.h"
#include "common/writer.h"
#include "tests/fuzz/fuzz.h"

static void try_as_key(struct slice input)
{
    struct tier_object object, again;
    char key[STORE_KEY_MAX];
    if (!tier_parse_key(input, &object)) return;
    tier_object_key((struct tier_place){.cluster_id = "cluster"}, object, key);
    ASSERT(tier_parse_key(slice_str(key), &again) && again.kind == object.kind && again.name.token == object.name.token);
}

static void edit_fuzzed_manifest(const Skiff__TierManifest *manifest)
{
    struct arena arena;
    struct tier_objects dropped = {0};
    Skiff__TierSegment added = SKIFF__TIER_SEGMENT__INIT;
    added.token = 1, added.bytes = added.index_bytes = 1;
    added.from = manifest->start, added.end = manifest->end - (manifest->end - manifest->start) / 2;
    struct buf *bytes = tier_edit_manifest(manifest, &(struct tier_edit){.segment = added.from < added.end ? &added : NULL});
    const Skiff__TierManifest *next = tier_decode_manifest(buf_slice(bytes), &arena);
    ASSERT(next != NULL);
    tier_objects_add_dropped(&dropped, manifest, next);
    tier_objects_deinit(&dropped);
    arena_deinit(&arena);
    buf_unref(bytes);
}

static void try_as_manifest(struct slice bytes)
{
    struct arena arena;
    const Skiff__TierManifest *manifest = tier_decode_manifest(bytes, &arena);
    for (size_t i = 0; manifest && i < manifest->n_segments; i++) {
        char key[STORE_KEY_MAX];
        const Skiff__TierSegment *segment = manifest->segments[i];
        ASSERT(tier_segment_at(manifest, segment->from) == i && tier_segment_at(manifest, segment->end - 1) == i);
        ASSERT(tier_stored_bytes(manifest, segment->from) > 0);
        tier_object_key((struct tier_place){.cluster_id = "cluster"}, tier_object_of(segment, TIER_SNAPSHOT), key);
    }
    if (manifest) edit_fuzzed_manifest(manifest);
    arena_deinit(&arena);
}

static void try_as_index(struct slice bytes, int64_t segment_bytes)
{
    struct arena arena;
    const Skiff__TierIndex *index = tier_decode_index(bytes, segment_bytes, &arena);
    for (size_t i = 0; index && i < index->n_chunks; i++)
        ASSERT(index->chunks[i]->position >= 0 && index->chunks[i]->bytes > 0 &&
               index->chunks[i]->position + index->chunks[i]->bytes <= segment_bytes);
    arena_deinit(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_make(data, size);
    struct writer w;
    writer_init(&w, size + sizeof(uint32_t));
    writer_bytes(&w, input);
    writer_u32(&w, crc32c(input));
    try_as_key(input);
    try_as_manifest(input);
    try_as_manifest(writer_slice(&w));
    try_as_index(writer_slice(&w), 100);
    writer_deinit(&w);
    return 0;
}
