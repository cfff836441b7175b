/* `skiff restore --from-segments`: makes a partition's manifest from the indexes of its segments. See bucket.h. */
#include "broker/backup/bucket.h"
#include "broker/tier/tier_rebuild.h"
#include "common/checked.h"

static bool read_found_index(struct job *job, struct tier_place place, struct tier_object index, struct tier_found *found)
{
    char key[STORE_KEY_MAX];
    struct store_read read;
    tier_object_key(place, index, key);
    store_read_sealed(job->store, &read, key, TIER_OBJECT_BYTES_MAX);
    struct slice bytes = store_read_await(&read);
    bool ok = !read.err && (tier_found_add(found, index.name, bytes) || job_fail(job, "%s is not valid, or has a newer format", key));
    store_read_end(&read);
    return ok;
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
    int64_t first = INT64_MAX;
    bool ok = true;
    tier_objects_sort(objects);
    for (size_t i = 0; ok && i < objects->count; i++) {
        struct tier_object object = objects->items[i];
        if (object.kind != TIER_INDEX || !tier_objects_have(objects, (struct tier_object){object.name, TIER_LOG})) continue;
        ok = read_found_index(job, place, object, &found);
        first = min_i64(first, object.name.number);
    }
    struct tier_rebuild rebuild = {.start = max_i64(found.count > 0 ? first : 0, least_start), .end = -1, .filled_from = INT64_MAX};
    struct buf *manifest = ok ? tier_rebuild_manifest(&found, &rebuild) : NULL;
    tier_found_deinit(&found);
    if (ok && tell_rebuilt(job, topic, partition, &rebuild)) return manifest;
    buf_unref(manifest);
    return NULL;
}
