/* Finds out what a bucket holds: its cluster, the topics and offsets of the catalog (broker/server/catalog.h), and each partition's
 * manifest. */
#include "broker/cli/backup/bucket.h"
#include "broker/storage/tier/catalog_key.h"
#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/str.h"
#include "gen/catalog.pb-c.h"

#define CLUSTERS_NAMED_MAX 20

struct bucket_survey {
    struct job *job;
    Skiff__Backup *backup;
    struct map topics; /* struct bucket_topic: by name while they are found, then by id */
    size_t cluster_count;
};

static bool fail_unreadable(struct job *job, const char *key)
{
    return job_fail(job, "%s is not valid, or has a newer format: use the version of skiff that wrote it", key);
}

/* The message lives in `arena`, which this initializes. NULL: *err says why. */
static const void *read_catalog_object(struct job *job, const char *key, const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                                       enum err *err)
{
    struct store_read read;
    store_read_sealed(job->store, &read, key, (int64_t)MANIFEST_BYTES_MAX);
    struct slice bytes = store_read_await(&read);
    const void *message = tier_decode(descriptor, bytes, arena);
    *err = read.err;
    if (!message && !read.err) fail_unreadable(job, key);
    store_read_end(&read);
    return message;
}

/* ---- the cluster --------------------------------------------------------------------------------------------------- */

static bool note_bucket_cluster(void *context, struct slice name)
{
    struct bucket_survey *survey = context;
    struct job *job = survey->job;
    char prefix[STORE_KEY_MAX];
    bool has_topics = false;
    if (name.n > CATALOG_CLUSTER_ID_MAX) return true;
    (void)snprintf(prefix, sizeof prefix, "%.*s/topics/", SLICE_ARG(name));
    if (!store_has_folder(job->store, prefix, &has_topics)) return false;
    if (has_topics && survey->cluster_count++ < CLUSTERS_NAMED_MAX) {
        const char *before = survey->backup->cluster_id;
        survey->backup->cluster_id =
            arena_text(&job->arena, arena_printf(&job->arena, "%s%s%.*s", before, *before ? ", " : "", SLICE_ARG(name)));
    }
    return true;
}

static bool choose_bucket_cluster(struct bucket_survey *survey)
{
    struct job *job = survey->job;
    const char *url = job->options->store_url, *wanted = job->options->cluster_id;
    if (wanted && !note_bucket_cluster(survey, slice_str(tier_cluster_folder(wanted).name))) return false;
    if (survey->cluster_count == 1) return true;
    if (!store_each_folder(job->store, "", note_bucket_cluster, survey)) return false;
    if (survey->cluster_count == 0)
        return job_fail(
            job, "%s has no tiered topics: name the remote.log.storage.url of the cluster, and its --cluster-id if that has a slash", url);
    if (wanted) return job_fail(job, "%s has no topics of cluster %s, only of %s", url, wanted, survey->backup->cluster_id);
    return survey->cluster_count == 1 || job_fail(job, "%s has the topics of %zu clusters: choose with --cluster-id among %s", url,
                                                  survey->cluster_count, survey->backup->cluster_id);
}

/* ---- topics -------------------------------------------------------------------------------------------------------- */

static void grow_bucket_topic(struct job *job, struct bucket_topic *topic, size_t count)
{
    Skiff__BackupPartition **saved = manifest_list(job, count);
    struct bucket_partition *stored = arena_calloc(&job->arena, count, sizeof *stored);
    for (size_t p = 0; p < count; p++) {
        saved[p] = p < topic->saved.n_partitions ? topic->saved.partitions[p] : MANIFEST_NEW(job, backup_partition);
        if (p < topic->saved.n_partitions) stored[p] = topic->partitions[p];
    }
    topic->saved.partitions = saved;
    topic->saved.n_partitions = count;
    topic->partitions = stored;
}

/* NULL: the numbers or the name are not valid. */
static struct bucket_topic *make_bucket_topic(struct job *job, struct uuid id, const Skiff__CatalogTopic *told)
{
    if (told->partitions <= 0 || told->partitions > TOPIC_PARTITIONS_MAX) return NULL;
    struct bucket_topic *topic = arena_alloc(&job->arena, sizeof *topic);
    *topic = (struct bucket_topic){.id = id, .metadata_index = told->metadata_index};
    skiff__backup_topic__init(&topic->saved);
    topic->saved.name = arena_text(&job->arena, slice_str(told->name));
    topic->saved.replication_factor = told->replication_factor;
    topic->saved.settings = manifest_list(job, told->n_settings);
    for (size_t i = 0; i < told->n_settings; i++) {
        Skiff__BackupSetting *setting = topic->saved.settings[topic->saved.n_settings++] = MANIFEST_NEW(job, backup_setting);
        setting->name = arena_text(&job->arena, slice_str(told->settings[i]->name));
        setting->value = arena_text(&job->arena, slice_str(told->settings[i]->value));
        setting->is_own = told->settings[i]->is_own;
    }
    grow_bucket_topic(job, topic, (size_t)told->partitions);
    for (size_t i = 0; i < told->n_copied_partitions; i++) {
        if (told->copied_partitions[i] < 0 || told->copied_partitions[i] >= told->partitions) return NULL;
        topic->partitions[told->copied_partitions[i]].was_copied = true;
    }
    return manifest_is_topic_sound(&topic->saved) ? topic : NULL;
}

/* Of two topics with one name the older is deleted, and its objects were about to go. */
static void keep_newer_topic(struct bucket_survey *survey, struct bucket_topic *topic)
{
    struct bucket_topic *other = map_remove(&survey->topics, slice_str(topic->saved.name));
    if (other && other->metadata_index > topic->metadata_index) topic = other;
    map_put(&survey->topics, slice_str(topic->saved.name), topic);
}

static bool note_stored_records(void *has_records, struct slice name)
{
    struct tier_object object;
    *(bool *)has_records |= tier_parse_key(name, &object) && object.kind == TIER_INDEX;
    return true;
}

/* The deletion of a topic begins with its description, too. Only the operator can tell that from a loss. */
static bool leave_out_nameless(struct bucket_survey *survey, struct uuid id, const char *key)
{
    char prefix[STORE_KEY_MAX];
    bool has_records = false;
    tier_topic_prefix(survey->backup->cluster_id, id, prefix);
    if (survey->job->options->topic_count == 0 && !store_each_key(survey->job->store, prefix, note_stored_records, &has_records))
        return false;
    if (has_records)
        return job_fail(survey->job,
                        "the store has segments of a topic, but not %s with its name. Put that back; or, if the topic was being deleted, "
                        "choose the others with --topic '*'",
                        key);
    (void)fprintf(stderr, "note: %s is missing: that topic was deleted or was very new, and is left out\n", key);
    return true;
}

static bool note_bucket_topic(void *context, struct slice name)
{
    struct bucket_survey *survey = context;
    struct job *job = survey->job;
    char key[STORE_KEY_MAX];
    struct uuid id;
    struct arena arena;
    enum err err = ERR_OK;
    if (!uuid_parse(name, &id)) return true;
    catalog_topic_key(survey->backup->cluster_id, id, key);
    const Skiff__CatalogTopic *told = read_catalog_object(job, key, &skiff__catalog_topic__descriptor, &arena, &err);
    struct bucket_topic *topic = told ? make_bucket_topic(job, id, told) : NULL;
    if (told && !topic) fail_unreadable(job, key);
    arena_deinit(&arena);
    if (topic) topic->cluster_id = survey->backup->cluster_id;
    if (topic) keep_newer_topic(survey, topic);
    return err == ERR_NOT_FOUND ? leave_out_nameless(survey, id, key) : topic && manifest_has_room(job);
}

static bool find_bucket_topics(struct bucket_survey *survey)
{
    Skiff__Backup *backup = survey->backup;
    char prefix[STORE_KEY_MAX];
    (void)snprintf(prefix, sizeof prefix, "%s/topics/", backup->cluster_id);
    if (!store_each_folder(survey->job->store, prefix, note_bucket_topic, survey)) return false;
    backup->topics = manifest_list(survey->job, map_count(&survey->topics));
    MAP_FOR_EACH (&survey->topics, struct bucket_topic, topic) {
        backup->topics[backup->n_topics++] = &topic->saved;
        (void)map_remove(&survey->topics, slice_str(topic->saved.name));
    }
    return manifest_choose(survey->job, backup, "the store");
}

/* ---- partitions ---------------------------------------------------------------------------------------------------- */

/* Hands the objects of one partition after the other to take(). A list has the keys of a partition together. */
struct partition_walk {
    struct bucket_survey *survey;
    struct bucket_topic *topic;
    bool (*take)(struct partition_walk *walk);
    int32_t partition;
    struct tier_objects objects;
    bool is_alive; /* the topic has a manifest, or a sign of life */
};

static bool end_walked_partition(struct partition_walk *walk)
{
    bool ok = walk->objects.count == 0 || walk->take(walk);
    tier_objects_deinit(&walk->objects);
    return ok;
}

static bool walk_over_key(void *context, struct slice name)
{
    struct partition_walk *walk = context;
    struct tier_object object;
    struct slice folder;
    int64_t partition = 0;
    walk->is_alive |= slice_equal_str(name, CATALOG_SIGN_OF_LIFE);
    if (!tier_parse_key(name, &object) || !str_split(&name, '/', &folder) || !str_parse_i64(folder, &partition)) return true;
    if (partition < 0 || partition >= TOPIC_PARTITIONS_MAX) return true;
    if (partition != walk->partition && !end_walked_partition(walk)) return false;
    walk->partition = (int32_t)partition;
    tier_objects_add(&walk->objects, object);
    return true;
}

static bool walk_partitions(struct partition_walk *walk)
{
    char prefix[STORE_KEY_MAX];
    tier_topic_prefix(walk->topic->cluster_id, walk->topic->id, prefix);
    bool ok = store_each_key(walk->survey->job->store, prefix, walk_over_key, walk) && end_walked_partition(walk);
    tier_objects_deinit(&walk->objects);
    return ok;
}

static void adopt_tier_manifest(struct partition_walk *walk, const Skiff__TierManifest *manifest, struct slice bytes)
{
    struct bucket_survey *survey = walk->survey;
    Skiff__BackupPartition *saved = walk->topic->saved.partitions[walk->partition];
    int64_t cleaned_end = 0;
    walk->topic->partitions[walk->partition].manifest = arena_copy(&survey->job->arena, bytes);
    saved->start_offset = manifest->start;
    saved->end_offset = manifest->end;
    for (size_t i = tier_segment_at(manifest, manifest->start); i < manifest->n_segments; i++) {
        const Skiff__TierSegment *segment = manifest->segments[i];
        manifest_note_time(saved, segment->max_timestamp_ms);
        survey->backup->began_ms = max_i64(survey->backup->began_ms, segment->stored_ms);
        cleaned_end = max_i64(cleaned_end, segment->cleaned_end);
    }
    if (cleaned_end > manifest->end)
        (void)fprintf(stderr,
                      "note: %s-%d was compacted up to offset %lld, but the store ends at %lld: keys written between them are missing\n",
                      walk->topic->saved.name, walk->partition, (long long)cleaned_end, (long long)manifest->end);
}

/* What the manifests of a partition have shown, newest first. */
struct manifest_search {
    bool is_adopted;
    int64_t start, end; /* the highest */
};

/* The leader copies one segment, and then writes a manifest. So more than one above a manifest's end show that a later one is lost. */
static bool has_segments_beyond(const struct tier_objects *objects, struct tier_name name, int64_t end)
{
    for (size_t i = 0; i < objects->count; i++)
        if (objects->items[i].kind == TIER_INDEX && objects->items[i].name.epoch >= name.epoch && objects->items[i].name.number > end)
            return true;
    return false;
}

/* Adopts the manifest if the store has all its objects, and nothing shows that the partition went further. */
static bool try_tier_manifest(struct partition_walk *walk, struct tier_name name, struct manifest_search *search)
{
    struct job *job = walk->survey->job;
    struct tier_place place = {walk->topic->cluster_id, walk->topic->id, walk->partition};
    char key[STORE_KEY_MAX];
    struct store_read read;
    struct arena arena;
    tier_object_key(place, (struct tier_object){name, TIER_MANIFEST}, key);
    store_read_sealed(job->store, &read, key, TIER_OBJECT_BYTES_MAX);
    struct slice bytes = store_read_await(&read);
    const Skiff__TierManifest *manifest = tier_decode_manifest(bytes, &arena);
    if (!manifest && !read.err) fail_unreadable(job, key);
    bool is_whole = manifest && tier_objects_cover(&walk->objects, manifest);
    search->is_adopted = is_whole && manifest->end >= search->end && !has_segments_beyond(&walk->objects, name, manifest->end);
    if (manifest) search->start = max_i64(search->start, manifest->start), search->end = max_i64(search->end, manifest->end);
    if (search->is_adopted) adopt_tier_manifest(walk, manifest, bytes);
    if (manifest && !search->is_adopted)
        (void)fprintf(stderr, "note: %s %s, and does not count\n", key,
                      is_whole ? "ends before the partition does" : "lists objects that the store does not have");
    arena_deinit(&arena);
    store_read_end(&read);
    return manifest && manifest_has_room(job);
}

static bool adopt_rebuilt_manifest(struct partition_walk *walk, const struct manifest_search *search)
{
    struct job *job = walk->survey->job;
    struct arena arena;
    struct buf *bytes = bucket_rebuild_manifest(job, walk->topic, walk->partition, &walk->objects, search->start);
    if (!bytes) return false;
    const Skiff__TierManifest *manifest = tier_decode_manifest(buf_slice(bytes), &arena);
    ASSERT(manifest != NULL);
    adopt_tier_manifest(walk, manifest, buf_slice(bytes));
    job->incomplete_count += manifest->end < search->end;
    if (manifest->end < search->end)
        (void)fprintf(stderr, "note: %s-%d: offsets %lld to %lld are lost\n", walk->topic->saved.name, walk->partition,
                      (long long)manifest->end, (long long)search->end - 1);
    arena_deinit(&arena);
    buf_unref(bytes);
    return manifest_has_room(job);
}

static bool choose_tier_manifest(struct partition_walk *walk)
{
    struct job *job = walk->survey->job;
    struct bucket_topic *topic = walk->topic;
    struct manifest_search search = {0};
    struct tier_name name = {0};
    bool has_manifest = tier_objects_take_newest(&walk->objects, &name);
    if (!has_manifest && !has_segments_beyond(&walk->objects, name, -1)) return true; /* its first copy was under way */
    /* The catalog may be older than the partition. */
    if ((size_t)walk->partition >= topic->saved.n_partitions) grow_bucket_topic(job, topic, (size_t)walk->partition + 1);
    topic->partitions[walk->partition].newest = name;
    walk->is_alive = true;
    for (bool has_more = has_manifest; has_more; has_more = !search.is_adopted && tier_objects_take_newest(&walk->objects, &name))
        if (!try_tier_manifest(walk, name, &search)) return false;
    if (search.is_adopted) return true;
    if (job->options->may_rebuild) return adopt_rebuilt_manifest(walk, &search);
    return job_fail(job,
                    "the store has lost %s of %s-%d, or was copied while in use, or the topic was being deleted. Put back what is missing, "
                    "take the segments that are there with --from-segments, or choose the other topics with --topic",
                    has_manifest ? "segments or the last manifest" : "the manifest", topic->saved.name, walk->partition);
}

static bool check_copied_partitions(struct job *job, const struct bucket_topic *topic)
{
    for (size_t p = 0; p < topic->saved.n_partitions; p++) {
        if (!topic->partitions[p].was_copied || topic->partitions[p].manifest.n > 0) continue;
        if (!job->options->may_rebuild)
            return job_fail(job,
                            "the store has lost all segments and the manifest of %s-%zu. Put them back, take the other partitions with "
                            "--from-segments, or choose the other topics with --topic",
                            topic->saved.name, p);
        (void)fprintf(stderr, "note: %s-%zu: all its records are lost\n", topic->saved.name, p);
        job->incomplete_count++;
    }
    return true;
}

static bool find_bucket_partitions(struct bucket_survey *survey)
{
    Skiff__Backup *backup = survey->backup;
    size_t kept = 0;
    for (size_t t = 0; t < backup->n_topics; t++) {
        struct bucket_topic *topic = CONTAINER_OF(backup->topics[t], struct bucket_topic, saved);
        struct partition_walk walk = {.survey = survey, .topic = topic, .take = choose_tier_manifest};
        if (!walk_partitions(&walk)) return false;
        if (!walk.is_alive) {
            (void)fprintf(stderr, "note: %s was deleted, and is left out: the store has only its settings\n", topic->saved.name);
            continue;
        }
        if (!check_copied_partitions(survey->job, topic)) return false;
        backup->topics[kept++] = &topic->saved;
        map_put(&survey->topics, MAP_KEY(&topic->id), topic);
    }
    backup->n_topics = kept;
    return manifest_choose(survey->job, backup, "the store");
}

static bool compare_newest_manifest(struct partition_walk *walk)
{
    const struct bucket_topic *topic = walk->topic;
    struct tier_name name;
    if (!tier_objects_take_newest(&walk->objects, &name)) return true;
    if ((size_t)walk->partition < topic->saved.n_partitions && topic->partitions[walk->partition].newest.token == name.token) return true;
    return job_fail(walk->survey->job, "%s-%d has got a new manifest meanwhile. " STORE_IS_CHANGING, topic->saved.name, walk->partition);
}

bool bucket_check_unchanged(struct job *job, const Skiff__Backup *backup)
{
    struct bucket_survey survey = {.job = job};
    for (size_t t = 0; t < backup->n_topics; t++) {
        struct bucket_topic *topic = CONTAINER_OF(backup->topics[t], struct bucket_topic, saved);
        if (!walk_partitions(&(struct partition_walk){.survey = &survey, .topic = topic, .take = compare_newest_manifest})) return false;
    }
    return true;
}

/* ---- committed offsets --------------------------------------------------------------------------------------------- */

static void add_bucket_group(struct job *job, Skiff__BackupTopic *topic, const Skiff__BackupGroup *told)
{
    Skiff__BackupGroup *group = MANIFEST_NEW(job, backup_group);
    group->name = pb_lend_bytes(arena_copy(&job->arena, pb_slice(told->name)));
    group->offsets = manifest_list(job, told->n_offsets);
    for (size_t i = 0; i < told->n_offsets; i++) {
        const Skiff__BackupOffset *committed = told->offsets[i];
        if ((size_t)committed->partition >= topic->n_partitions) continue;
        Skiff__BackupOffset *saved = group->offsets[group->n_offsets++] = MANIFEST_NEW(job, backup_offset);
        saved->partition = committed->partition;
        saved->offset = committed->offset;
        saved->metadata = pb_lend_bytes(arena_copy(&job->arena, pb_slice(committed->metadata)));
    }
    if (group->n_offsets > 0) manifest_add_group(job, topic, group);
}

static bool add_bucket_offsets(struct bucket_survey *survey, const Skiff__CatalogOffsets *offsets, const char *key)
{
    for (size_t i = 0; i < offsets->n_commits; i++) {
        const Skiff__CatalogCommits *commits = offsets->commits[i];
        struct bucket_topic *topic = map_get(&survey->topics, pb_slice(commits->topic_id));
        if (!commits->group || !manifest_is_group_sound(commits->group, TOPIC_PARTITIONS_MAX)) return fail_unreadable(survey->job, key);
        if (topic) add_bucket_group(survey->job, &topic->saved, commits->group);
        if (!manifest_has_room(survey->job)) return false;
    }
    return true;
}

static bool note_bucket_offsets(void *context, struct slice name)
{
    struct bucket_survey *survey = context;
    char key[STORE_KEY_MAX];
    struct arena arena;
    int64_t partition = 0;
    enum err err = ERR_OK;
    if (!str_parse_i64(name, &partition) || partition < 0 || partition >= TOPIC_PARTITIONS_MAX) return true;
    catalog_offsets_key(survey->backup->cluster_id, (int32_t)partition, key);
    const Skiff__CatalogOffsets *offsets = read_catalog_object(survey->job, key, &skiff__catalog_offsets__descriptor, &arena, &err);
    bool ok = offsets && add_bucket_offsets(survey, offsets, key);
    arena_deinit(&arena);
    return ok;
}

static bool find_bucket_offsets(struct bucket_survey *survey)
{
    struct job *job = survey->job;
    char prefix[STORE_KEY_MAX];
    (void)snprintf(prefix, sizeof prefix, "%s/offsets/", survey->backup->cluster_id);
    return job->options->is_without_offsets || store_each_key(job->store, prefix, note_bucket_offsets, survey) ||
           job_fail(job, "committed offsets (--no-offsets leaves them out): %s", job->reason);
}

Skiff__Backup *bucket_read_catalog(struct job *job)
{
    struct bucket_survey survey = {.job = job, .backup = MANIFEST_NEW(job, backup)};
    job->store = store_reader_open(job);
    map_init(&survey.topics, 0);
    bool ok = job->store && choose_bucket_cluster(&survey) && find_bucket_topics(&survey) && find_bucket_partitions(&survey) &&
              find_bucket_offsets(&survey);
    map_deinit(&survey.topics);
    return ok ? survey.backup : NULL;
}
