/* What every replica knows of the store, and reads from it. See replica_tier_internal.h. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/tier_internal.h"
#include "broker/replication/tier_owner_internal.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"

#include <stdio.h>

#define BACKOFF_US        ((struct backoff){TIER_AGAIN_US, 12800000})
#define DAMAGED_LOADS_MAX 8         /* if a manifest is damaged so many times, then it is so in the store */
#define CALM_US           120000000 /* without an error for so long, the store counts as working */

static const Skiff__TierManifest empty_manifest = SKIFF__TIER_MANIFEST__INIT;

static bool has_failed_lately(const struct tiers *tiers)
{
    return tiers->errors > 0 && env_now_us(tiers->manager->env) - tiers->failed_us < CALM_US;
}

int32_t tiers_failing_s(const struct tiers *tiers)
{
    return has_failed_lately(tiers) ? (int32_t)((tiers->failed_us - tiers->failing_since_us) / 1000000) : 0;
}

void replica_manager_count_store_error(struct replica_manager *manager)
{
    struct tiers *tiers = manager->tiers;
    if (!has_failed_lately(tiers)) tiers->failing_since_us = env_now_us(manager->env);
    tiers->failed_us = env_now_us(manager->env);
    tiers->errors++;
}

void tiers_report(struct tiers *tiers, const char *subject, const char *reason)
{
    struct env *env = tiers->manager->env;
    replica_manager_count_store_error(tiers->manager);
    log_line_limited(env_logger(env), &tiers->error_limit, env_now_us(env), "errors of the object store", "tier", "%s: %s", subject,
                     reason);
}

void tiers_note_trait(struct tiers *tiers, enum store_trait trait, bool has_it)
{
    struct store_trait_words words = store_trait_words(trait);
    int32_t bit = (int32_t)trait;
    if (has_it && !(tiers->traits & bit)) log_line(env_logger(tiers->manager->env), LOG_WARN, "tier", "%s; %s", words.text, words.cure);
    tiers->traits = has_it ? tiers->traits | bit : tiers->traits & ~bit;
}

int32_t tiers_store_traits(const struct tiers *tiers) { return tiers->traits; }

int64_t tier_backoff_us(uint32_t failures) { return backoff_after(BACKOFF_US, failures); }

static void wake_readers(const struct replica *replica)
{
    replica_fetch_wake(replica);
    replica_offsets_wake(replica->manager);
}

/* ---- the manifest ---- */

void held_manifest_clear(struct held_manifest *held)
{
    if (held->message) arena_deinit(&held->arena);
    *held = (struct held_manifest){0};
}

bool held_manifest_decode(struct held_manifest *held, struct tier_name name, struct slice bytes)
{
    held_manifest_clear(held);
    held->message = tier_decode_manifest(bytes, &held->arena);
    if (!held->message) arena_deinit(&held->arena);
    if (held->message) held->name = name;
    return held->message != NULL;
}

struct manifest_load {
    struct store_call call;
    struct replica_tier *tier;
    struct tier_name name;
};

static void on_manifest_loaded(struct store_call *call, enum err err, int64_t now_us)
{
    struct manifest_load *load = CONTAINER_OF(call, struct manifest_load, call);
    struct replica_tier *tier = load->tier;
    bool is_outdated = load->name.token != tier->state.manifest_token;
    bool is_wanted = !err && tier->manifest.name.number < load->name.number;
    bool has_failed = is_wanted ? !held_manifest_decode(&tier->manifest, load->name, buf_slice(call->bytes)) : err && !is_outdated;
    if (has_failed) {
        tiers_report(tier->tiers, call->key, err ? call->reason : "the manifest is damaged");
        tier->load_again_us = now_us + tier_backoff_us(tier->load_failures);
    }
    tier->load_failures = has_failed ? tier->load_failures + 1 : 0;
    if (!err) tier->damaged_loads = has_failed ? tier->damaged_loads + 1 : 0;
    bool is_damaged = !err && tier->damaged_loads >= DAMAGED_LOADS_MAX && !MUTANT("tier_waits_for_damaged_manifest");
    if (err == ERR_NOT_FOUND || is_damaged) tier->lost_token = load->name.token;
    buf_unref(call->bytes);
    mem_free(load);
    tier->load = NULL;
    wake_readers(tier->replica);
    if (tier->keeper) tier_keeper_look_soon(tier->keeper);
    if (!has_failed) tier_seed_wake(tier);
}

static void load_current_manifest(struct replica_tier *tier)
{
    int64_t now_us = env_now_us(tier->tiers->manager->env);
    if (tier->load || now_us < tier->load_again_us) return;
    if (!tier->tiers->store) {
        tiers_report(tier->tiers, REPLICA_NAME(tier->replica),
                     "it has records in the object store, but this node has no remote.log.storage.url");
        tier->load_again_us = now_us + BACKOFF_US.max;
        return;
    }
    struct manifest_load *load = tier->load = mem_alloc(sizeof *load);
    load->tier = tier;
    load->name = tier_manifest_name(&tier->state);
    load->call = (struct store_call){
        .verb = STORE_GET, .is_awaited = true, .is_whole = true, .size = TIER_OBJECT_BYTES_MAX, .done = on_manifest_loaded};
    tier_object_key(tier_place_of(tier), (struct tier_object){load->name, TIER_MANIFEST}, load->call.key);
    store_begin(tier->tiers->store, &load->call);
}

const Skiff__TierManifest *tier_current_manifest(struct replica_tier *tier)
{
    if (tier->state.manifest_token == 0) return &empty_manifest;
    if (tier->manifest.name.token == tier->state.manifest_token) return tier->manifest.message;
    load_current_manifest(tier);
    return NULL;
}

const Skiff__TierManifest *tier_manifest_beyond(struct replica_tier *tier, int64_t offset)
{
    const Skiff__TierManifest *manifest = tier_current_manifest(tier);
    if (!manifest) manifest = tier->manifest.message;
    return manifest && manifest->end > offset ? manifest : NULL;
}

/* ---- offsets ---- */

const struct image_tier *replica_tier_state(const struct replica *replica)
{
    static const struct image_tier off;
    return tier_part(replica)->tier ? &tier_part(replica)->tier->state : &off;
}

int64_t replica_bytes_after_segment(const struct replica *replica, int64_t offset)
{
    const struct replica_tier *tier = tier_part(replica)->tier;
    const Skiff__TierManifest *manifest = tier ? tier->manifest.message : NULL;
    if (!manifest || offset >= manifest->end) return plog_bytes_from(replica->log, saturating_add_i64(offset, 1));
    int64_t bytes = plog_bytes_from(replica->log, manifest->end);
    for (size_t i = tier_segment_at(manifest, offset) + 1; i < manifest->n_segments; i++) bytes += manifest->segments[i]->bytes;
    return bytes;
}

/* The local segments that hold no offset below this one. */
static struct replica_whole_size local_whole_size(const struct plog *log, int64_t offset)
{
    struct plog_closed_segment first;
    int64_t start = max_i64(offset, plog_start(log)), bytes = plog_bytes_from(log, start);
    if (plog_closed_segment_at(log, start, &first) && first.base_offset < start) start = first.end;
    return (struct replica_whole_size){.bytes = bytes, .start = bytes > 0 ? start : plog_end(log)};
}

struct replica_whole_size replica_manager_whole_size(const struct replica_manager *manager, struct uuid topic_id, int32_t partition)
{
    const struct replica *replica = replica_find(manager, topic_id, partition);
    if (!replica) return (struct replica_whole_size){0};
    int64_t start = replica_first_offset(replica);
    if (start >= plog_start(replica->log)) return local_whole_size(replica->log, start);
    const struct replica_tier *tier = tier_part(replica)->tier;
    const Skiff__TierManifest *manifest = tier ? tier->manifest.message : NULL;
    size_t at = manifest ? tier_segment_at(manifest, start) : 0;
    if (!manifest || at == manifest->n_segments) return (struct replica_whole_size){0};
    if (manifest->segments[at]->from < start) start = manifest->segments[at]->end;
    struct replica_whole_size local = local_whole_size(replica->log, manifest->end);
    return (struct replica_whole_size){tier_stored_bytes(manifest, start) + local.bytes, start, manifest->end, local.start};
}

int64_t replica_tiered_first_offset(const struct replica *replica)
{
    const struct image_tier *state = replica_tier_state(replica);
    const struct partition *p = &replica->partition;
    if (!state->is_on) return p->log_start;
    return min_i64(tier_has_records(state) ? state->start : max_i64(state->start, p->log_start), p->high_watermark);
}

int64_t replica_tier_followed_start(const struct replica *replica, int64_t leader_start)
{
    const struct image_tier *state = replica_tier_state(replica);
    return state->is_on && !MUTANT("tier_follows_local_start") ? min_i64(leader_start, state->start) : leader_start;
}

int64_t replica_tier_told_start(const struct replica *replica, int64_t leader_start)
{
    const struct image_tier *state = replica_tier_state(replica);
    if (!state->is_on || replica->durable_start < min_i64(leader_start, state->start)) return replica->durable_start;
    return max_i64(replica->durable_start, min_i64(min_i64(leader_start, state->end), replica->partition.log_end));
}

/* ---- reading ---- */

/* Records that are missing between the store's end and the local start are waited for, never skipped. They are in a manifest that this
 * node does not know yet, or the leader will find that retention has deleted them. */
static bool find_source(const struct replica *replica, int64_t offset, struct tier_source *source)
{
    struct replica_tier *tier = tier_part(replica)->tier;
    *source = (struct tier_source){tier->tiers->cache, tier_place_of(tier), tier_manifest_beyond(tier, offset), false};
    return source->manifest != NULL;
}

/* A read may go on in the local log only if the manifest covers all offsets below that. */
static enum err judge_stored_read(const struct replica *replica, const struct tier_source *source, enum err err)
{
    return err == ERR_NOT_FOUND && source->manifest->end < replica->partition.log_start ? ERR_AGAIN : err;
}

bool replica_tier_must_wait(const struct replica *replica, int64_t offset)
{
    struct tier_source source;
    return !find_source(replica, offset, &source) || judge_stored_read(replica, &source, tier_prepare_read(&source, offset)) == ERR_AGAIN;
}

enum err replica_tier_read(const struct replica *replica, struct plog_read *read, bool wants_every_batch, struct plog_aborted *aborted)
{
    struct tier_source source;
    if (!find_source(replica, read->offset, &source)) return ERR_AGAIN;
    source.wants_every_batch = wants_every_batch;
    enum err err = judge_stored_read(replica, &source, tier_read(&source, read, aborted));
    if (read->bytes > 0) env_mark(replica->manager->env, "records were read from the object store");
    return err;
}

enum err replica_tier_find_timestamp(const struct replica *replica, int64_t timestamp_ms, struct plog_found_offset *out)
{
    struct tier_source source;
    int64_t local_start = replica->partition.log_start;
    if (!find_source(replica, local_start - 1, &source)) return ERR_AGAIN;
    return tier_find_timestamp(&source, replica_first_offset(replica), local_start, timestamp_ms, out);
}

enum err replica_tier_max_timestamp(const struct replica *replica, int64_t *timestamp_ms)
{
    struct tier_source source;
    int64_t local_start = replica->partition.log_start;
    if (!find_source(replica, local_start - 1, &source)) return ERR_AGAIN;
    *timestamp_ms = tier_max_timestamp(source.manifest, replica_first_offset(replica), local_start);
    return ERR_OK;
}

int32_t replica_tier_epoch_at(const struct replica *replica, int64_t offset)
{
    const struct replica_tier *tier = tier_part(replica)->tier;
    return tier && tier->manifest.message ? tier_epoch_at(tier->manifest.message, offset) : -1;
}

bool replica_tier_epoch_end(const struct replica *replica, int32_t epoch, int32_t *found_epoch, int64_t *end_offset)
{
    const struct replica_tier *tier = tier_part(replica)->tier;
    if (tier && tier->manifest.message) return tier_epoch_end(tier->manifest.message, epoch, found_epoch, end_offset);
    /* The local log gives an end that is never too low. An error would stop consumers of new records while the store is down. */
    env_mark(replica->manager->env, "the end of an epoch was told without the manifest");
    return false;
}

/* ---- replicas come and go ---- */

static struct replica_tier *create_replica_tier(const struct replica *replica)
{
    struct replica_tier *tier = mem_alloc(sizeof *tier);
    tier->replica = replica;
    tier->tiers = replica->manager->tiers;
    list_push_back(&tier->tiers->replicas, &tier->node);
    return tier;
}

void replica_tier_update(const struct replica *replica)
{
    const struct image_tier *state = image_tier_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    struct replica_tier *tier = tier_part(replica)->tier;
    if (!tier && !replica->settings->is_tiered && state->sequence == 0) return;
    if (!tier) tier = tier_part(replica)->tier = create_replica_tier(replica);
    bool has_changed = state->sequence != tier->state.sequence || state->start != tier->state.start;
    if (state->manifest_token != tier->state.manifest_token) tier->load_again_us = tier->damaged_loads = 0;
    tier->state = *state;
    tier_keeper_update(tier);
    if (!state->is_on) held_manifest_clear(&tier->manifest);
    if (!state->is_on) tier_check_destroy(tier);
    if (!has_changed) return;
    replica_fetcher_remind(replica);
    replica_retain_soon(replica);
    replica_check_deletions(replica);
    wake_readers(replica);
}

void replica_tier_forget(const struct replica *replica)
{
    struct replica_tier *tier = tier_part(replica)->tier;
    if (!tier) return;
    tier_keeper_destroy(tier);
    tier_seed_destroy(tier);
    tier_check_destroy(tier);
    if (tier->load) store_cancel(tier->tiers->store, &tier->load->call);
    mem_free(tier->load);
    held_manifest_clear(&tier->manifest);
    list_remove(&tier->node);
    mem_free(tier);
    tier_part(replica)->tier = NULL;
}

/* ---- all of them ---- */

static void on_cache_change(void *user, struct uuid topic_id, int32_t partition)
{
    const struct replica *replica = replica_find(((struct tiers *)user)->manager, topic_id, partition);
    if (replica) wake_readers(replica);
}

static void on_cache_error(void *tiers, const char *key, const char *reason) { tiers_report(tiers, key, reason); }

struct store *replica_manager_store(const struct replica_manager *m) { return m->tiers->store; }

struct tiers *tiers_create(struct replica_manager *m)
{
    struct tiers *tiers = mem_alloc(sizeof *tiers);
    tiers->manager = m;
    list_init(&tiers->replicas);
    list_init(&tiers->waiting);
    clock_trust_init(&tiers->clock, env_wall_ms(m->env), env_now_us(m->env));
    return tiers;
}

enum err tiers_open(struct tiers *tiers, char reason[static REPLICA_REASON_MAX])
{
    const struct replica_manager *m = tiers->manager;
    const struct tier_options *options = &m->options.tier;
    char why[STORE_REASON_MAX] = "";
    if (!options->store.url) return ERR_OK;
    struct store *store = store_open(m->env, &options->store, why);
    if (!store) {
        (void)snprintf(reason, REPLICA_REASON_MAX, "the object store of remote.log.storage.url cannot be used: %s", why);
        return ERR_INVALID;
    }
    tiers->owner = tier_owner_create(tiers, store);
    tiers->store = tier_owner_store(tiers->owner);
    struct tier_cache_options cache = {.store = tiers->store,
                                       .bytes_max = options->cache_bytes / m->options.share.count,
                                       .loads_max = options->store.awaited_max,
                                       .on_change = on_cache_change,
                                       .on_error = on_cache_error,
                                       .user = tiers};
    tiers->cache = tier_cache_create(m->env, &cache);
    if (m->options.share.index == 0) tiers->reaper = tier_reaper_create(tiers);
    return ERR_OK;
}

static double tier_rate_of(const struct replica_manager *m, enum config_key key, int64_t otherwise)
{
    return replica_throttle_named_rate(m->image, m->options.node_id, config_table[key].name, otherwise) / m->options.share.count;
}

void tiers_configure(struct tiers *tiers)
{
    const struct replica_manager *m = tiers->manager;
    if (!tiers->store) return;
    tiers->copy_throttle.rate = tier_rate_of(m, CONFIG_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND, m->options.tier.copy_rate);
    tier_cache_set_rate(tiers->cache, tier_rate_of(m, CONFIG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND, m->options.tier.fetch_rate));
}

void tiers_on_metadata(struct tiers *tiers)
{
    if (tiers->owner) tier_owner_on_metadata(tiers->owner);
}

enum store_access tiers_store_access(const struct tiers *tiers)
{
    return tiers->owner && tiers->manager->options.share.index == 0 ? tier_owner_access(tiers->owner) : STORE_ACCESS_NONE;
}

void tiers_measure(const struct tiers *tiers, struct metrics *metrics)
{
    int64_t stored_bytes = 0, lag_bytes = 0;
    LIST_FOR_EACH (&tiers->replicas, node) {
        const struct replica_tier *tier = CONTAINER_OF(node, struct replica_tier, node);
        const struct topic_settings *settings = tier->replica->settings;
        if (!tier->keeper) continue;
        if (tier->manifest.message) stored_bytes += tier_stored_bytes(tier->manifest.message, tier->state.start);
        if (settings->is_tiered && !settings->is_copy_disabled) lag_bytes += plog_closed_bytes_above(tier->replica->log, tier->state.end);
    }
    metrics_put(metrics, METRIC_TIER_STORED_BYTES, (double)stored_bytes);
    metrics_put(metrics, METRIC_TIER_LAG_BYTES, (double)lag_bytes);
    metrics_put(metrics, METRIC_TIER_COPIED_BYTES, (double)tiers->copied_bytes);
    metrics_put(metrics, METRIC_TIER_FETCHED_BYTES, tiers->cache ? (double)tier_cache_loaded_bytes(tiers->cache) : 0);
    metrics_put(metrics, METRIC_TIER_CACHE_BYTES, tiers->cache ? (double)tier_cache_bytes(tiers->cache) : 0);
    metrics_put(metrics, METRIC_TIER_ERRORS, (double)tiers->errors);
}

void tiers_stop(struct tiers *tiers)
{
    tier_reaper_destroy(tiers->reaper);
    tiers->reaper = NULL;
    if (tiers->owner) tier_owner_stop(tiers->owner);
}

void tiers_destroy(struct tiers *tiers)
{
    ASSERT(list_is_empty(&tiers->replicas));
    tiers_stop(tiers);
    tier_cache_destroy(tiers->cache);
    tier_owner_destroy(tiers->owner);
    mem_free(tiers);
}
