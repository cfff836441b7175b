/* `skiff restore --from-segments`: makes a partition's manifest from the indexes of its segments. See bucket.h. */
#include "broker/cli/backup/bucket.h"
#include "broker/storage/tier/tier_rebuild.h"
#include "common/checked.h"

/* False: the read has failed for another reason than damage. */
static bool pass_over_damage(const struct job *job, enum err err)
{
    bool is_damage = err == ERR_CORRUPT || err == ERR_LIMIT;
    if (is_damage) (void)fprintf(stderr, "note: %s. That copy of the segment is left out\n", job->reason);
    return !err || is_damage;
}

static enum err read_found_index(struct job *job, struct tier_place place, struct tier_object index, struct tier_found *found)
{
    char key[STORE_KEY_MAX];
    struct store_read read;
    tier_object_key(place, index, key);
    store_read_sealed(job->store, &read, key, TIER_OBJECT_BYTES_MAX);
    struct slice bytes = store_read_await(&read);
    enum err err = read.err;
    if (!err && !tier_found_add(found, index.name, bytes)) {
        job_fail(job, "%s is not valid, or has a newer format", key);
        err = ERR_INVALID;
    }
    store_read_end(&read);
    return err;
}

static enum err verify_found_segment(struct job *job, struct tier_place place, const Skiff__TierSegment *segment)
{
    char key[STORE_KEY_MAX];
    struct store_read read;
    struct arena arena;
    tier_object_key(place, tier_object_of(segment, TIER_INDEX), key);
    store_read_sealed(job->store, &read, key, segment->index_bytes);
    const Skiff__TierIndex *index = tier_decode_index(store_read_await(&read), segment->bytes, &arena);
    tier_object_key(place, tier_object_of(segment, TIER_LOG), key);
    for (size_t i = 0; index && !read.err && i < index->n_chunks; i++) {
        if (index->chunks[i]->bytes > CHUNK_BYTES_MAX) continue; /* the restore refuses it */
        store_read_end(&read);
        store_read_range(job->store, &read, key, index->chunks[i]->position, index->chunks[i]->bytes, index->chunks[i]->crc);
        (void)store_read_await(&read);
    }
    enum err err = read.err;
    store_read_end(&read);
    arena_deinit(&arena);
    return err;
}

/* A leader copies a damaged segment again, and the store may still have both copies. */
static bool drop_damaged_duplicates(struct job *job, struct tier_place place, struct tier_found *found, int64_t start)
{
    tier_found_sort(found);
    for (struct tier_found_walk walk = {.start = start}; tier_found_next_doubled(found, INT64_MAX, &walk);) {
        enum err err = verify_found_segment(job, place, &found->segments[walk.at]);
        if (!pass_over_damage(job, err)) return false;
        if (err)
            tier_found_remove(found, walk.at);
        else
            tier_found_pass(found, INT64_MAX, &walk);
    }
    return true;
}

static bool has_found_offset(const struct tier_found *found, int64_t offset)
{
    for (size_t i = 0; i < found->count; i++)
        if (found->segments[i].base_offset <= offset && offset < found->segments[i].end) return true;
    return false;
}

/* A damaged index is passed over only if another segment has its first offset. */
static bool read_found_indexes(struct job *job, struct tier_place place, struct tier_objects *objects, struct tier_found *found)
{
    struct tier_objects damaged = {0};
    bool ok = true;
    tier_objects_sort(objects);
    for (size_t i = 0; ok && i < objects->count; i++) {
        struct tier_object object = objects->items[i];
        if (object.kind != TIER_INDEX || !tier_objects_have(objects, (struct tier_object){object.name, TIER_LOG})) continue;
        enum err err = read_found_index(job, place, object, found);
        if (err) tier_objects_add(&damaged, object);
        ok = pass_over_damage(job, err);
    }
    for (size_t i = 0; ok && i < damaged.count; i++) {
        char key[STORE_KEY_MAX];
        tier_object_key(place, damaged.items[i], key);
        ok = has_found_offset(found, damaged.items[i].name.number) || job_fail(job, "%s is damaged, and the store has no other copy", key);
    }
    tier_objects_deinit(&damaged);
    return ok;
}

/* A lost index looks like an upload or a deletion that was under way. */
static void name_segments_without_index(struct tier_place place, const struct tier_objects *objects, const struct tier_found *found)
{
    for (size_t i = 0; i < objects->count; i++) {
        char key[STORE_KEY_MAX];
        struct tier_object object = objects->items[i];
        if (object.kind != TIER_LOG || tier_objects_have(objects, (struct tier_object){object.name, TIER_INDEX})) continue;
        tier_object_key(place, object, key);
        if (!has_found_offset(found, object.name.number))
            (void)fprintf(stderr, "note: %s has no index, and its records are left out. It has the format of a local segment\n", key);
    }
}

static bool is_compacted_topic(const Skiff__BackupTopic *topic)
{
    for (size_t i = 0; i < topic->n_settings; i++)
        if (strcmp(topic->settings[i]->name, "cleanup.policy") == 0) return strstr(topic->settings[i]->value, "compact") != NULL;
    return false;
}

/* Only a manifest tells a gap that compaction has left from a lost segment. */
static bool tell_rebuilt(struct job *job, const struct bucket_topic *topic, int32_t partition, const struct tier_rebuild *rebuild)
{
    const char *name = topic->saved.name;
    long long gap_first = rebuild->gap_start, gap_last = rebuild->gap_end - 1;
    if (gap_first <= gap_last && !is_compacted_topic(&topic->saved))
        return job_fail(job,
                        "the store has no segment with offsets %lld to %lld of %s-%d: put it back, or choose the other topics with --topic",
                        gap_first, gap_last, name, partition);
    if (gap_first <= gap_last)
        (void)fprintf(stderr, "note: %s-%d: offsets %lld to %lld were compacted away, or are lost\n", name, partition, gap_first, gap_last);
    (void)fprintf(stderr,
                  "note: %s-%d is taken from its segments, which have offsets %lld to %lld. Nothing tells whether there were others\n",
                  name, partition, (long long)rebuild->start, (long long)rebuild->end - 1);
    return true;
}

struct buf *bucket_rebuild_manifest(struct job *job, const struct bucket_topic *topic, int32_t partition, struct tier_objects *objects,
                                    int64_t least_start)
{
    struct tier_place place = {topic->cluster_id, topic->id, partition};
    struct tier_found found = {0};
    bool ok = read_found_indexes(job, place, objects, &found) && drop_damaged_duplicates(job, place, &found, least_start);
    if (ok) name_segments_without_index(place, objects, &found);
    int64_t first = found.count > 0 ? found.segments[0].base_offset : 0;
    struct tier_rebuild rebuild = {.start = max_i64(first, least_start), .end = -1, .filled_from = INT64_MAX};
    struct buf *manifest = ok ? tier_rebuild_manifest(&found, &rebuild) : NULL;
    tier_found_deinit(&found);
    if (ok && tell_rebuilt(job, topic, partition, &rebuild)) return manifest;
    buf_unref(manifest);
    return NULL;
}
