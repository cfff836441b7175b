/* The invariants of the object store. See features/tiers.h. */
#include "tests/sim/cluster/cluster.h"

#include "broker/server/broker_node.h"
#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"
#include "controller/metadata/salvage.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>
#include <stdlib.h>

#define TIDY_US      (180 * (int64_t)SIM_SECOND) /* sweeps get rarer as the run gets longer */
#define TIDY_LOOK_US (200 * SIM_MS)

/* ---- reading the store ---- */

static struct tier_place place_in_store(const struct cluster *cluster, uint32_t partition)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    return (struct tier_place){cluster->tiers.cluster_id, topic->id, (int32_t)(partition - topic->first)};
}

static bool is_owed_in_store(const struct cluster *cluster, uint32_t partition)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    return topic->is_tiered && !topic->is_deleted && !uuid_is_zero(topic->id);
}

/* -1: the key is not one of a partition that still counts. */
static int32_t partition_of_key(const struct cluster *cluster, const char *key)
{
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        char prefix[STORE_KEY_MAX];
        tier_partition_prefix(place_in_store(cluster, p), prefix);
        if (is_owed_in_store(cluster, p) && strncmp(key, prefix, strlen(prefix)) == 0) return (int32_t)p;
    }
    return -1;
}

/* Where the checker keeps a lost object. No node looks there. */
static const char *key_of_lost(const char *key, char lost[static STORE_KEY_MAX])
{
    (void)snprintf(lost, STORE_KEY_MAX, "lost/%.150s", key);
    return lost;
}

/* NULL: the run has failed. */
static const struct sim_object *needed_object(struct cluster *cluster, uint32_t partition, struct tier_object object)
{
    char key[STORE_KEY_MAX], lost[STORE_KEY_MAX];
    tier_object_key(place_in_store(cluster, partition), object, key);
    const struct sim_object *found = sim_store_find(cluster->sim, key);
    if (!found) found = sim_store_find(cluster->sim, key_of_lost(key, lost));
    if (!found) verdict_fail(&cluster->verdict, "O-WHOLE", "partition %u: the store lacks %s", partition, key);
    return found;
}

/* NULL: there is none, or the run has failed. Initializes the arena in any case. */
static const Skiff__TierManifest *committed_manifest(struct cluster *cluster, uint32_t partition, struct arena *arena)
{
    const struct image_tier *state = &cluster->tiers.states[partition];
    struct tier_object name = {{state->sequence, state->manifest_epoch, state->manifest_token}, TIER_MANIFEST};
    const struct sim_object *object = state->manifest_token ? needed_object(cluster, partition, name) : NULL;
    const Skiff__TierManifest *manifest = tier_decode_manifest(object ? sim_object_bytes(object) : SLICE_NULL, arena);
    ASSERT(manifest || !object);
    return manifest;
}

static bool take_stored_batch(struct slice *left, struct record_batch *batch)
{
    if (left->n == 0) return false;
    enum err err = record_batch_parse(*left, batch);
    ASSERT(err == ERR_OK && record_batch_is_crc_valid(batch));
    *left = slice_make(left->p + record_batch_size(batch), left->n - record_batch_size(batch));
    return true;
}

static void read_stored_segment(struct slice left, int64_t from, workload_record_fn *each, void *context)
{
    struct record_batch batch;
    struct record_iterator it;
    struct record record;
    while (take_stored_batch(&left, &batch)) {
        enum err err = record_iterator_init(&it, &batch, 1 << 20);
        ASSERT(err == ERR_OK);
        while (record_iterator_next(&it, &record))
            if (record.offset >= from) each(context, &batch, &record);
        record_iterator_deinit(&it);
    }
}

static void read_store_from(struct cluster *cluster, uint32_t partition, int64_t from, workload_record_fn *each, void *context)
{
    struct arena arena;
    const Skiff__TierManifest *manifest = committed_manifest(cluster, partition, &arena);
    for (size_t i = manifest ? tier_segment_at(manifest, from) : 0; manifest && i < manifest->n_segments; i++) {
        const struct sim_object *object = needed_object(cluster, partition, tier_object_of(manifest->segments[i], TIER_LOG));
        if (object) read_stored_segment(sim_object_bytes(object), max_i64(from, manifest->segments[i]->from), each, context);
    }
    arena_deinit(&arena);
}

void tiers_read_store(struct cluster *cluster, uint32_t partition, workload_record_fn *each, void *context)
{
    read_store_from(cluster, partition, cluster->tiers.states[partition].start, each, context);
}

static void note_stored_value(void *values, const struct record_batch *, const struct record *record)
{
    ((uint64_t *)values)[record->offset] = record_identity(record);
}

/* The records of the committed segments from `from` on, by offset, in an array of `count`; 0: there is none. The caller frees it. */
static uint64_t *read_stored_values(struct cluster *cluster, uint32_t partition, int64_t from, int64_t count)
{
    uint64_t *values = sim_alloc((size_t)(max_i64(count, cluster->tiers.states[partition].end) + 1) * sizeof *values);
    read_store_from(cluster, partition, from, note_stored_value, values);
    return values;
}

/* ---- at every moment ---- */

static void check_no_hole(struct cluster *cluster, uint32_t partition, const Skiff__TierManifest *manifest)
{
    const struct image_tier *state = &cluster->tiers.states[partition];
    int64_t covered = state->start;
    for (size_t i = 0; manifest && i < manifest->n_segments && manifest->segments[i]->from <= covered; i++)
        covered = max_i64(covered, manifest->segments[i]->end);
    if (covered != state->end && !workload_topic_of(&cluster->workload, partition)->is_compacted)
        verdict_fail(&cluster->verdict, "O-WHOLE", "partition %u: the store is said to have offsets %lld to %lld, and has them up to %lld",
                     partition, (long long)state->start, (long long)state->end, (long long)covered);
}

/* No sweep takes what was written before `skiff recover`: the lost quorum may have committed it (broker/storage/tier/DESIGN.md). */
static bool may_be_swept(const struct cluster *cluster, uint32_t partition, int32_t epoch)
{
    return epoch >= salvage_first_epoch(cluster->checker.partitions[partition].leader_epoch);
}

/* O-WHOLE. Returns how many of the objects that may be swept the partition needs. */
static size_t check_store_is_whole(struct cluster *cluster, uint32_t partition)
{
    struct arena arena;
    struct tier_objects needed = {0};
    const Skiff__TierManifest *manifest = committed_manifest(cluster, partition, &arena);
    if (manifest) tier_objects_add_segments(&needed, manifest);
    for (size_t i = 0; i < needed.count; i++) (void)needed_object(cluster, partition, needed.items[i]);
    check_no_hole(cluster, partition, manifest);
    size_t count = manifest && may_be_swept(cluster, partition, cluster->tiers.states[partition].manifest_epoch);
    for (size_t i = 0; i < needed.count; i++) count += may_be_swept(cluster, partition, needed.items[i].name.epoch);
    tier_objects_deinit(&needed);
    arena_deinit(&arena);
    return count;
}

static void check_stored_is_committed(struct cluster *cluster, uint32_t partition, const struct sim_object *object)
{
    struct slice left = sim_object_bytes(object);
    struct record_batch batch;
    int64_t watermark = cluster->checker.partitions[partition].watermark;
    while (take_stored_batch(&left, &batch))
        if (record_batch_next_offset(&batch) > watermark && !workload_topic_of(&cluster->workload, partition)->is_unclean)
            verdict_fail(&cluster->verdict, "O-COMMITTED", "partition %u: the store has offset %lld; no high watermark was above %lld",
                         partition, (long long)record_batch_last_offset(&batch), (long long)watermark);
}

static void on_store_change(void *context, const char *key, const struct sim_object *object)
{
    struct cluster *cluster = context;
    struct tier_object named;
    int32_t partition = partition_of_key(cluster, key);
    if (partition < 0 || !tier_parse_key(slice_str(key), &named)) return;
    if (!object) (void)check_store_is_whole(cluster, (uint32_t)partition);
    if (object && named.kind == TIER_LOG) check_stored_is_committed(cluster, (uint32_t)partition, object);
}

void tiers_lose_object(struct cluster *cluster)
{
    struct prng *prng = &cluster->faults;
    uint32_t partition = (uint32_t)prng_below(prng, cluster->workload.partition_count);
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    const struct image_tier *state = &cluster->tiers.states[partition];
    struct tier_object object = {{state->sequence, state->manifest_epoch, state->manifest_token}, TIER_MANIFEST};
    char key[STORE_KEY_MAX], lost[STORE_KEY_MAX];
    struct arena arena;
    if (!is_owed_in_store(cluster, partition) || state->manifest_token == 0) return;
    const Skiff__TierManifest *manifest = committed_manifest(cluster, partition, &arena);
    /* Never both in one partition: a store that has nothing of it looks like another store. */
    bool loses_segments = topic->is_compacted && !topic->is_unclean && topic->first % 2 == partition % 2;
    if (manifest && loses_segments && manifest->n_segments > 0)
        object =
            tier_object_of(manifest->segments[prng_below(prng, manifest->n_segments)], prng_chance(prng, 1, 2) ? TIER_LOG : TIER_INDEX);
    arena_deinit(&arena);
    tier_object_key(place_in_store(cluster, partition), object, key);
    const struct sim_object *found = sim_store_find(cluster->sim, key);
    if (!found || loses_segments == (object.kind == TIER_MANIFEST)) return;
    sim_store_put(cluster->sim, key_of_lost(key, lost), sim_object_bytes(found));
    sim_store_delete(cluster->sim, key);
    cluster->tiers.loss_count++;
}

void tiers_watch_store(struct cluster *cluster) { sim_store_watch(cluster->sim, on_store_change, cluster); }

/* O-HISTORY. After an unclean election the history has forgotten everything, and learns again what the store has. */
static void tell_history_of_store(struct cluster *cluster, uint32_t partition)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    struct history *history = &cluster->workload.history;
    const struct image_tier *state = &tiers->states[partition];
    if (tiers->since_epochs[partition] != history->partitions[partition].since_epoch) tiers->told_ends[partition] = 0;
    tiers->since_epochs[partition] = history->partitions[partition].since_epoch;
    int64_t from = max_i64(state->start, tiers->told_ends[partition]);
    if (from >= state->end || workload_topic_of(&cluster->workload, partition)->is_transactional) return;
    uint64_t *values = read_stored_values(cluster, partition, from, 0);
    for (int64_t offset = from; offset < state->end; offset++)
        if (values[offset] != 0) history_place(history, partition, offset, values[offset], "the store (O-HISTORY)");
    tiers->told_ends[partition] = state->end;
    sim_free(values);
}

static void learn_tier_state(struct cluster *cluster, uint32_t partition, const struct image *newest)
{
    struct tier_place place = place_in_store(cluster, partition);
    struct image_tier *known = &cluster->tiers.states[partition];
    const struct image_tier *now = image_tier_get(newest, place.topic_id, place.partition);
    bool is_new = now->sequence != known->sequence;
    if (now->start < known->start || now->end < known->end || now->sequence < known->sequence)
        verdict_fail(&cluster->verdict, "O-WHOLE", "partition %u: the state of the store has gone back", partition);
    *known = *now;
    if (is_new) (void)check_store_is_whole(cluster, partition);
    tell_history_of_store(cluster, partition);
}

/* O-LOCAL. Before the first segment is copied, retention and DeleteRecords may have moved a log's start by themselves. */
static void check_local_start(void *context, struct uuid topic_id, int32_t index, const struct replica_info *info)
{
    struct cluster *cluster = context;
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        const struct workload_topic *topic = &cluster->workload.topics[t];
        if (!uuid_equal(topic->id, topic_id) || topic->is_deleted) continue;
        uint32_t partition = topic->first + (uint32_t)index;
        const struct image_tier *state = &cluster->tiers.states[partition];
        if (state->start < state->end && info->local_start > state->end && !topic->is_unclean)
            verdict_fail(&cluster->verdict, "O-LOCAL", "partition %u: a log starts at %lld, and the store has only offsets %lld to %lld",
                         partition, (long long)info->local_start, (long long)state->start, (long long)state->end);
    }
}

void tiers_look(struct cluster *cluster, const struct checker_view *view, const struct image *newest)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    if (newest && newest->index > tiers->index) {
        tiers->index = newest->index;
        (void)snprintf(tiers->cluster_id, sizeof tiers->cluster_id, "%s", newest->cluster_id);
        for (uint32_t p = 0; p < cluster->workload.partition_count; p++)
            if (is_owed_in_store(cluster, p)) learn_tier_state(cluster, p, newest);
    }
    for (uint32_t i = 0; i < view->shard_count; i++) replica_manager_each(view->replicas[i], check_local_start, cluster);
}

/* ---- in the end ---- */

static struct cluster_node *leader_in_the_end(struct cluster *cluster, uint32_t partition)
{
    int32_t leader = cluster->checker.partitions[partition].leader;
    return leader >= 0 && cluster->nodes[leader].broker ? &cluster->nodes[leader] : NULL;
}

/* Where the open segment of the node's log begins. */
static int64_t last_segment_base(const struct cluster_node *node, uint32_t partition)
{
    const struct workload_topic *topic = workload_topic_of(&node->cluster->workload, partition);
    int64_t base = 0;
    for (uint32_t d = 0; d < node->cluster->directory_count; d++) {
        char name[64], path[CLUSTER_PATH_MAX], *suffix = NULL;
        (void)snprintf(name, sizeof name, "%s-%u", topic->name, partition - topic->first);
        const struct inode *directory = cluster_find_log(node->node, d, name, path);
        for (uint32_t i = 0; directory && i < directory->live_entries.count; i++) {
            int64_t offset = strtoll(directory->live_entries.at[i].name, &suffix, 10);
            if (strcmp(suffix, ".log") == 0) base = max_i64(base, offset);
        }
    }
    return base;
}

/* O-MAP. What the store lacks of the partition is taken from the leader, as a consumer of a restored cluster would get it later. */
static void check_stored_map(struct cluster *cluster, uint32_t partition, struct verdict *verdict)
{
    struct history *history = &cluster->workload.history;
    const struct image_tier *state = &cluster->tiers.states[partition];
    int64_t count = history->partitions[partition].count;
    uint64_t *stored = read_stored_values(cluster, partition, state->start, count);
    uint64_t *local = cluster_read_values(cluster, partition, (uint32_t)cluster->checker.partitions[partition].leader);
    for (int64_t offset = state->start; offset < count; offset++) {
        if (offset >= state->end) stored[offset] = local[offset];
        if (stored[offset] != 0 && local[offset] == 0 && !record_is_tombstone(stored[offset]))
            verdict_fail(verdict, "O-MAP", "partition %u: the store keeps offset %lld, which the leader has removed", partition,
                         (long long)offset);
    }
    if (!verdict->id) history_fill_gaps(history, partition, stored, history->partitions[partition].trim_asked, count, "the store (O-MAP)");
    sim_free(stored);
    sim_free(local);
}

static void check_nothing_stays_lost(struct cluster *cluster, uint32_t partition, struct verdict *verdict)
{
    struct arena arena;
    struct tier_objects needed = {0};
    char key[STORE_KEY_MAX];
    const struct image_tier *state = &cluster->tiers.states[partition];
    const Skiff__TierManifest *manifest = committed_manifest(cluster, partition, &arena);
    if (manifest)
        tier_objects_add(&needed, (struct tier_object){{state->sequence, state->manifest_epoch, state->manifest_token}, TIER_MANIFEST});
    if (manifest) tier_objects_add_segments(&needed, manifest);
    for (size_t i = 0; i < needed.count; i++) {
        tier_object_key(place_in_store(cluster, partition), needed.items[i], key);
        if (!sim_store_find(cluster->sim, key))
            verdict_fail(verdict, "O-WHOLE", "partition %u: the lost %s is not replaced", partition, key);
    }
    tier_objects_deinit(&needed);
    arena_deinit(&arena);
}

static void check_partition_is_tidy(struct cluster *cluster, uint32_t partition, struct verdict *verdict)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    const struct cluster_node *leader = leader_in_the_end(cluster, partition);
    char prefix[STORE_KEY_MAX];
    size_t count = 0, needed = topic->is_deleted ? 0 : check_store_is_whole(cluster, partition);
    tier_partition_prefix(place_in_store(cluster, partition), prefix);
    const struct sim_object *objects = sim_store_list(cluster->sim, prefix, &count);
    for (size_t i = count; !topic->is_deleted && i-- > 0;) {
        struct tier_object named;
        count -= tier_parse_key(slice_str(objects[i].key), &named) && !may_be_swept(cluster, partition, named.name.epoch);
    }
    if (count != needed && !(topic->is_deleted && topic->is_undeletable)) /* that one is kept for an hour */
        verdict_fail(verdict, "O-TIDY", "partition %u%s has %zu objects, and needs %zu", partition,
                     topic->is_deleted ? " of a deleted topic" : "", count, needed);
    if (topic->is_deleted || !topic->is_tiered) return;
    check_nothing_stays_lost(cluster, partition, verdict);
    if (!leader || last_segment_base(leader, partition) > cluster->tiers.states[partition].end)
        verdict_fail(verdict, "O-TIDY", "partition %u: nothing is copied from offset %lld on", partition,
                     (long long)cluster->tiers.states[partition].end);
    if (!verdict->id && topic->is_compacted && topic_is_idempotent(topic) && !topic->is_transactional)
        check_stored_map(cluster, partition, verdict);
}

static void check_store_is_tidy(struct cluster *cluster, struct verdict *verdict)
{
    const struct image *newest = cluster_newest_image(cluster);
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) check_partition_is_tidy(cluster, p, verdict);
    if (!newest || map_count(&newest->leftovers) > 0) verdict_fail(verdict, "O-TIDY", "the metadata still names a deleted topic");
}

void tiers_finish(struct cluster *cluster)
{
    struct verdict untidy = {0};
    for (int64_t waited_us = 0; waited_us < TIDY_US && !cluster->verdict.id; waited_us += TIDY_LOOK_US) {
        untidy.id = NULL;
        check_store_is_tidy(cluster, &untidy);
        if (!untidy.id) return;
        sim_run_for(cluster->sim, TIDY_LOOK_US);
    }
    if (!cluster->verdict.id) cluster->verdict = untidy;
}
