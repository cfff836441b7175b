/* The faults of a scenario. See scenario.h. */
#include "tests/sim/tier_scenario/scenario.h"

#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"

#include <stdlib.h>

#define OTHER_PREFIX "other/"

const char *scenario_fault_name(enum scenario_fault fault)
{
    static const char *const names[SCENARIO_FAULTS] = {
        [SCENARIO_RESTART] = "restarts in scenarios",
        [SCENARIO_OUTAGE] = "outages of the store in scenarios",
        [SCENARIO_OFF_AND_ON] = "times tiering was switched off and on",
        [SCENARIO_LOST_SEGMENT] = "segments lost before their drop",
        [SCENARIO_DAMAGED_SEGMENT] = "segments damaged before their drop",
        [SCENARIO_LOST_MANIFEST] = "manifests lost or damaged",
        [SCENARIO_LOST_OWNER] = "owner objects lost or damaged",
        [SCENARIO_OTHER_STORE] = "nodes with another store",
        [SCENARIO_RECOVER] = "recoveries from an old snapshot",
        [SCENARIO_CLONE] = "clones",
        [SCENARIO_REMOVED_SEGMENTS] = "leaders' segments removed before their copy",
    };
    return names[fault];
}

/* ---- nodes ---- */

static struct fixture_node *draw_node(struct scenario *s)
{
    return &s->cluster->nodes[prng_below(&s->prng, (uint64_t)s->cluster->node_count)];
}
static void let_time_pass(struct scenario *s, int64_t most_ms) { sim_run_for(s->sim, prng_range(&s->prng, 0, most_ms) * SIM_MS); }

static size_t committed_isr_count(const struct scenario *s)
{
    return image_isr(image_partition_get(scenario_image(s), s->topic_id, 0)).count;
}

/* The leader may not know yet that a restarted node has left the ISR. */
static bool are_all_in_sync(const struct scenario *s)
{
    const struct fixture_node *leader = scenario_leader(s, s->cluster);
    size_t all = (size_t)s->cluster->node_count;
    return fixture_is_active(s->cluster) && leader && scenario_replica(s, leader).isr_count == all && committed_isr_count(s) == all;
}

static void start_and_join(struct scenario *s, struct fixture_node *node)
{
    sim_node_start(node->host.node);
    SCENARIO_AWAIT(s, "N-STUCK", are_all_in_sync(s));
}

static bool restart_any_node(struct scenario *s)
{
    struct fixture_node *node = draw_node(s);
    sim_node_crash(node->host.node, SIM_CRASH_PROCESS);
    if (prng_chance(&s->prng, 1, 2)) sim_node_crash(node->host.node, SIM_CRASH_POWER);
    if (s->cluster->node_count > 1 && node->id != s->only_voter && prng_chance(&s->prng, 1, 2)) scenario_write(s);
    let_time_pass(s, 1000);
    start_and_join(s, node);
    return true;
}

static int64_t least_local_start(const struct scenario *s)
{
    int64_t least = INT64_MAX;
    for (int32_t id = 0; id < s->cluster->node_count; id++) least = min_i64(least, scenario_replica(s, &s->cluster->nodes[id]).local_start);
    return least;
}

static void write_and_copy(struct scenario *s)
{
    scenario_write(s);
    SCENARIO_AWAIT(s, "O-SURVIVES", scenario_tier(s).is_on && scenario_tier(s).end >= s->acked_end);
}

void scenario_offload(struct scenario *s)
{
    scenario_set_topic(s, s->cluster, "local.retention.bytes", "0");
    write_and_copy(s);
    SCENARIO_AWAIT(s, "O-SURVIVES", least_local_start(s) >= s->acked_end);
}

static void await_next_generation(struct scenario *s)
{
    int64_t generation = scenario_image(s)->store_owner.generation;
    SCENARIO_AWAIT(s, "O-OWNER", scenario_image(s)->store_owner.generation > generation);
}

/* ---- the store ---- */

static bool have_outage(struct scenario *s)
{
    struct sim_store_faults *faults = sim_store_faults(s->sim), before = *faults;
    uint64_t nodes = prng_chance(&s->prng, 1, 2) ? SIM_STORE_EVERYBODY : UINT64_C(1) << draw_node(s)->id;
    switch (prng_below(&s->prng, 5)) {
    case 0: faults->refused = nodes; break;
    case 1: faults->unanswered = nodes; break;
    case 2: faults->failing_percent = (uint32_t)prng_range(&s->prng, 5, 60); break;
    case 3: faults->wrong_percent = (uint32_t)prng_range(&s->prng, 5, 60); break;
    default: faults->forbidden = 1U << prng_below(&s->prng, STORE_LIST + 1);
    }
    scenario_write(s);
    let_time_pass(s, 3000);
    *faults = before;
    return true;
}

static void lose_or_damage(struct scenario *s, const char *key, bool damages)
{
    struct sim_object *object = sim_store_find(s->sim, key);
    if (object && damages) object->bytes[prng_below(&s->prng, object->size)] ^= (uint8_t)(1U << prng_below(&s->prng, 8));
    if (!damages) sim_store_delete(s->sim, key);
}

static const char *key_in_store(const struct scenario *s, struct tier_object object, char key[static STORE_KEY_MAX])
{
    tier_object_key((struct tier_place){s->cluster_id, s->topic_id, 0}, object, key);
    return key;
}

static const char *key_of_manifest(const struct scenario *s, char key[static STORE_KEY_MAX])
{
    struct image_tier tier = scenario_tier(s);
    return key_in_store(s, (struct tier_object){{tier.sequence, tier.manifest_epoch, tier.manifest_token}, TIER_MANIFEST}, key);
}

/* The store begins or ceases to verify checksums before, during or after the next upload. */
static void change_checksums_soon(struct scenario *s)
{
    struct sim_store_faults *faults = sim_store_faults(s->sim);
    faults->next_checksums = faults->checksums == SIM_CHECKSUMS_VERIFIED ? SIM_CHECKSUMS_REPEATED : SIM_CHECKSUMS_VERIFIED;
    faults->uploads_until_next = (uint32_t)prng_below(&s->prng, 4);
    if (faults->uploads_until_next == 0) faults->checksums = faults->next_checksums;
}

/* A new segment, so that all replicas still have its records. */
static bool spoil_segment(struct scenario *s, bool damages)
{
    char key[STORE_KEY_MAX];
    struct arena arena;
    scenario_offload(s);
    scenario_set_topic(s, s->cluster, "local.retention.bytes", "-2");
    int64_t from = s->acked_end;
    if (prng_chance(&s->prng, 1, 2)) change_checksums_soon(s);
    write_and_copy(s);
    const struct sim_object *object = sim_store_find(s->sim, key_of_manifest(s, key));
    const Skiff__TierManifest *manifest = tier_decode_manifest(object ? sim_object_bytes(object) : SLICE_NULL, &arena);
    if (!manifest) scenario_fail(s, "O-WHOLE", "the store lacks %s", key);
    enum tier_kind kind = prng_chance(&s->prng, 2, 3) ? TIER_LOG : TIER_INDEX;
    lose_or_damage(s, key_in_store(s, tier_object_of(manifest->segments[tier_segment_at(manifest, from)], kind), key), damages);
    arena_deinit(&arena);
    return true;
}

static bool spoil_manifest(struct scenario *s)
{
    char key[STORE_KEY_MAX];
    write_and_copy(s);
    lose_or_damage(s, key_of_manifest(s, key), prng_chance(&s->prng, 1, 2));
    return prng_chance(&s->prng, 1, 2) || restart_any_node(s);
}

static bool do_all_keep_out(const struct scenario *s)
{
    for (int32_t id = 0; id < s->cluster->node_count; id++)
        if (!store_access_keeps_out(scenario_access(&s->cluster->nodes[id]))) return false;
    return true;
}

/* A write of the object that is under way may repair it. */
static bool spoil_owner_object(struct scenario *s)
{
    char key[STORE_KEY_MAX];
    int64_t generation = scenario_image(s)->store_owner.generation;
    tier_owner_key(s->cluster_id, key);
    lose_or_damage(s, key, prng_chance(&s->prng, 1, 2));
    scenario_write(s);
    SCENARIO_AWAIT(s, "O-OWNER", do_all_keep_out(s) || scenario_image(s)->store_owner.generation > generation + 1);
    if (do_all_keep_out(s)) scenario_take_over(s);
    await_next_generation(s);
    return true;
}

static void clear_other_store(struct scenario *s)
{
    size_t count = 0;
    for (const struct sim_object *first; (first = sim_store_list(s->sim, OTHER_PREFIX, &count));) sim_store_delete(s->sim, first->key);
}

static void copy_to_other_store(struct scenario *s)
{
    char prefix[STORE_KEY_MAX], key[STORE_KEY_MAX];
    size_t count = 0;
    (void)snprintf(prefix, sizeof prefix, "%s/", s->cluster_id);
    (void)sim_store_list(s->sim, prefix, &count);
    for (size_t i = 0; i < count; i++) {
        const struct sim_object *object = &sim_store_list(s->sim, prefix, &count)[i];
        (void)snprintf(key, sizeof key, OTHER_PREFIX "%.150s", object->key);
        sim_store_put(s->sim, key, sim_object_bytes(object));
    }
}

/* The other store is empty, or an older copy. A cluster of one node would rightly take the copy for its store. */
static bool use_other_store(struct scenario *s)
{
    struct fixture_node *node = draw_node(s);
    clear_other_store(s);
    if (s->cluster->node_count > 1 && prng_chance(&s->prng, 1, 2)) copy_to_other_store(s);
    for (int i = 0; i < 2; i++) await_next_generation(s);
    sim_node_crash(node->host.node, SIM_CRASH_PROCESS);
    node->own_settings = SCENARIO_STORE "/" OTHER_PREFIX;
    sim_run_for(s->sim, sim_store_faults(s->sim)->late_us + 10L * SIM_MS);
    uint64_t changes = sim_store_change_count(s->sim, node->host.node);
    sim_node_start(node->host.node);
    /* It cannot join the ISR if it has to begin where the store ends. */
    SCENARIO_AWAIT(s, "O-OWNER", are_all_in_sync(s) || store_access_keeps_out(scenario_access(node)));
    if (are_all_in_sync(s) && prng_chance(&s->prng, 2, 3)) scenario_move_leader(s, node->id);
    scenario_write(s);
    SCENARIO_AWAIT(s, "O-OWNER", store_access_keeps_out(scenario_access(node)));
    if (sim_store_change_count(s->sim, node->host.node) > changes)
        scenario_fail(s, "O-OWNER", "node %d has changed the other store", node->id);
    sim_node_crash(node->host.node, SIM_CRASH_PROCESS);
    node->own_settings = SCENARIO_STORE;
    start_and_join(s, node);
    return true;
}

/* ---- operators ---- */

/* Without deletions the old objects are still there when tiering is on again. */
static bool switch_off_and_on(struct scenario *s)
{
    sim_store_faults(s->sim)->forbidden = prng_chance(&s->prng, 1, 2) ? 1U << STORE_DELETE : 0;
    scenario_set_topic(s, s->cluster, "remote.storage.enable", "false");
    for (int32_t id = 0; id < s->cluster->node_count; id++)
        s->owed_start = max_i64(s->owed_start, scenario_replica(s, &s->cluster->nodes[id]).local_start);
    if (prng_chance(&s->prng, 1, 2)) scenario_write(s);
    if (prng_chance(&s->prng, 1, 2)) let_time_pass(s, 1000);
    if (prng_chance(&s->prng, 1, 4)) (void)restart_any_node(s);
    scenario_set_topic(s, s->cluster, "remote.storage.enable", "true");
    let_time_pass(s, 300);
    sim_store_faults(s->sim)->forbidden = 0;
    return true;
}

static bool is_segment_below(void *end, const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    return strstr(path, "/" SCENARIO_TOPIC "-0/0") && strtoll(name, NULL, 10) < *(const int64_t *)end;
}

/* The store takes nothing, so the disks fill, and an operator removes the leader's oldest segments. The leader is the first to be back. */
static bool remove_uncopied_segments(struct scenario *s)
{
    struct fixture *f = s->cluster;
    int64_t removed_end = 0;
    if (f->node_count == 1) return false;
    scenario_offload(s);
    sim_store_faults(s->sim)->forbidden = 1U << STORE_PUT;
    for (int64_t count = prng_range(&s->prng, 2, 3); count > 0; count--) {
        removed_end = s->acked_end;
        scenario_write(s);
        let_time_pass(s, 1500);
    }
    SCENARIO_AWAIT(s, "N-STUCK", are_all_in_sync(s));
    int32_t leader = scenario_leader(s, f)->id;
    for (int32_t i = 1; i <= f->node_count; i++) {
        sim_node_crash(f->nodes[(leader + i) % f->node_count].host.node, SIM_CRASH_PROCESS);
        let_time_pass(s, 300);
    }
    sim_disk_remove_files(f->nodes[leader].host.node, is_segment_below, &removed_end);
    sim_store_faults(s->sim)->forbidden = 0;
    for (int32_t i = 0; i < f->node_count; i++) {
        sim_node_start(f->nodes[(leader + i) % f->node_count].host.node);
        let_time_pass(s, 4000);
    }
    SCENARIO_AWAIT(s, "O-SURVIVES", are_all_in_sync(s));
    write_and_copy(s);
    return true;
}

/* All nodes are lost, and one comes back from a snapshot. The store is whole, and has more than that. */
static bool recover_from_snapshot(struct scenario *s)
{
    struct fixture *f = s->cluster;
    struct fixture_node *survivor = s->only_voter >= 0 ? &f->nodes[s->only_voter] : draw_node(s);
    scenario_offload(s);
    if (prng_chance(&s->prng, 1, 2)) scenario_set_topic(s, f, "local.retention.bytes", "-2");
    if (prng_chance(&s->prng, 1, 2)) scenario_write(s);
    sim_disk_keep_copy(survivor->host.node);
    for (int64_t count = prng_range(&s->prng, 1, 3); count > 0; count--) write_and_copy(s);
    let_time_pass(s, 1500);
    if (prng_chance(&s->prng, 1, 2)) scenario_write(s);
    for (int64_t stored_end = scenario_tier(s).end; s->acked_end > stored_end;) s->acked[--s->acked_end] = 0;
    for (int32_t id = 0; id < f->node_count; id++) {
        sim_node_crash(f->nodes[id].host.node, SIM_CRASH_POWER);
        sim_disk_wipe(f->nodes[id].host.node);
    }
    sim_disk_put_back(survivor->host.node);
    survivor->before_start = fixture_recover_node;
    s->only_voter = survivor->id;
    sim_node_start(survivor->host.node);
    SCENARIO_AWAIT(s, "N-STUCK", broker_node_is_active(survivor->broker));
    for (int32_t id = 0; id < f->node_count; id++)
        if (id != survivor->id) sim_node_start(f->nodes[id].host.node);
    SCENARIO_AWAIT(s, "O-SURVIVES", are_all_in_sync(s));
    return true;
}

static bool does_clone_run(const struct scenario *s) { return sim_node_is_running(s->clone->nodes[s->cloned_id].host.node); }

void scenario_snapshot_for_clone(struct scenario *s)
{
    if (does_clone_run(s)) return;
    struct fixture_node *node = s->only_voter >= 0 ? &s->cluster->nodes[s->only_voter] : draw_node(s);
    s->cloned_id = node->id;
    sim_disk_keep_copy(node->host.node);
    sim_disk_put_copy_of(s->clone->nodes[node->id].host.node, node->host.node);
}

/* The clone runs until the end. One node of several needs `skiff recover` to run alone. */
static bool start_clone(struct scenario *s)
{
    if (does_clone_run(s)) return false;
    await_next_generation(s);
    if (prng_chance(&s->prng, 1, 3)) scenario_snapshot_for_clone(s);
    struct fixture_node *node = &s->clone->nodes[s->cloned_id];
    if (s->clone->node_count > 1 || prng_chance(&s->prng, 1, 3)) node->before_start = fixture_recover_node;
    sim_node_start(node->host.node);
    scenario_set_topic(s, s->clone, "min.insync.replicas", "1");
    scenario_set_topic(s, s->clone, "remote.storage.enable", "true");
    (void)scenario_try_produce(s, s->clone);
    scenario_write(s);
    SCENARIO_AWAIT(s, "O-OWNER", store_access_keeps_out(scenario_access(node)) || sim_store_change_count(s->sim, node->host.node) > 0);
    if (prng_chance(&s->prng, 1, 3)) scenario_set_topic(s, s->clone, "remote.storage.enable", "false");
    if (prng_chance(&s->prng, 1, 3)) scenario_delete_topic(s->clone);
    return true;
}

bool scenario_inject(struct scenario *s, enum scenario_fault fault)
{
    switch (fault) {
    case SCENARIO_RESTART: return restart_any_node(s);
    case SCENARIO_OUTAGE: return have_outage(s);
    case SCENARIO_OFF_AND_ON: return switch_off_and_on(s);
    case SCENARIO_LOST_SEGMENT: return spoil_segment(s, false);
    case SCENARIO_DAMAGED_SEGMENT: return spoil_segment(s, true);
    case SCENARIO_LOST_MANIFEST: return spoil_manifest(s);
    case SCENARIO_LOST_OWNER: return spoil_owner_object(s);
    case SCENARIO_OTHER_STORE: return use_other_store(s);
    case SCENARIO_RECOVER: return recover_from_snapshot(s);
    case SCENARIO_CLONE: return start_clone(s);
    case SCENARIO_REMOVED_SEGMENTS: return remove_uncopied_segments(s);
    case SCENARIO_FAULTS: break;
    }
    return false;
}
