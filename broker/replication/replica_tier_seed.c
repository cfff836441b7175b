/* A replica that begins where the store ends: a follower that needs records which its leader has only there, or a leader that lacks some of
 * them after an unclean election. It copies no records. It takes only the *seed*: the snapshot of the producers at that offset. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/tier_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define SNAPSHOT_READS_MAX 10 /* if it is damaged or missing so many times, then it is so in the store */

struct tier_seed {
    struct replica_tier *tier;
    int64_t offset;
    bool is_ready;
    struct store_call call; /* call.bytes: the snapshot, if there is one */
    uint32_t failures, damaged_reads;
    int64_t again_us;
    struct env_timer lead; /* while the replica waits to lead */
};

void tier_seed_destroy(struct replica_tier *tier)
{
    struct tier_seed *seed = tier->seed;
    if (!seed) return;
    store_cancel(tier->tiers->store, &seed->call);
    env_timer_clear(tier->tiers->manager->env, &seed->lead);
    buf_unref(seed->call.bytes);
    mem_free(seed);
    tier->seed = NULL;
}

void tier_seed_wake(struct replica_tier *tier)
{
    if (tier->seed) replica_fetcher_end_delay(tier->replica);
}

static void on_seed_loaded(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_seed *seed = CONTAINER_OF(call, struct tier_seed, call);
    bool is_damaged = err ? err == ERR_NOT_FOUND : !plog_is_snapshot_whole(buf_slice(call->bytes)) && !MUTANT("tier_believes_seed");
    seed->is_ready = is_damaged ? ++seed->damaged_reads >= SNAPSHOT_READS_MAX : !err;
    if (seed->is_ready) {
        tier_seed_wake(seed->tier);
        return;
    }
    tiers_report(seed->tier->tiers, call->key, err ? call->reason : "the snapshot of the producers is damaged");
    seed->again_us = now_us + tier_backoff_us(seed->failures++);
}

/* A manifest may name a segment without a snapshot. NULL: none that ends at or above `offset` has one. */
static const Skiff__TierSegment *last_with_snapshot(const Skiff__TierManifest *manifest, int64_t offset)
{
    for (size_t i = manifest->n_segments; i > 0 && manifest->segments[i - 1]->end >= offset; i--)
        if (manifest->segments[i - 1]->snapshot_bytes > 0) return manifest->segments[i - 1];
    return NULL;
}

static void load_seed(struct tier_seed *seed, const Skiff__TierManifest *manifest, int64_t offset)
{
    const Skiff__TierSegment *last = last_with_snapshot(manifest, offset);
    buf_unref(seed->call.bytes);
    seed->call =
        (struct store_call){.verb = STORE_GET, .is_awaited = true, .size = last ? last->snapshot_bytes : 0, .done = on_seed_loaded};
    seed->offset = last ? last->end : manifest->end;
    seed->is_ready = !last || MUTANT("tier_seeds_no_producers");
    if (seed->is_ready) return;
    tier_object_key(tier_place_of(seed->tier), tier_object_of(last, TIER_SNAPSHOT), seed->call.key);
    store_begin(seed->tier->tiers->store, &seed->call);
}

static void on_lead_again(struct env_timer *timer, int64_t)
{
    replica_apply_assignment(CONTAINER_OF(timer, struct tier_seed, lead)->tier->replica);
}

static struct tier_seed *seed_of(struct replica_tier *tier)
{
    if (tier->seed) return tier->seed;
    tier->seed = mem_alloc(sizeof *tier->seed);
    tier->seed->tier = tier;
    env_timer_init(&tier->seed->lead, on_lead_again);
    return tier->seed;
}

/* Whether the seed is for `offset` or a later one. If not, it is loaded. */
static bool has_seed_from(struct tier_seed *seed, int64_t offset)
{
    bool is_good = seed->is_ready && seed->offset >= offset;
    if (is_good || seed->call.internal || env_now_us(seed->tier->tiers->manager->env) < seed->again_us) return is_good;
    const Skiff__TierManifest *manifest = tier_manifest_beyond(seed->tier, offset - 1);
    if (manifest) load_seed(seed, manifest, offset);
    return manifest && seed->is_ready;
}

/* Whether the local log may go. Its committed records are set aside, unless the store has the same ones. */
static bool may_drop_for_seed(struct replica_tier *tier, int64_t seed_offset)
{
    const struct replica *replica = tier->replica;
    const struct partition *p = &replica->partition;
    enum tier_finding finding = replica_tier_look_for(replica, min_i64(p->log_end, seed_offset));
    if (finding == TIER_LOOKING) return false;
    /* Only committed records get into the store, also where a restart has set this replica's high watermark back. */
    if (finding == TIER_MISSING) return replica_may_drop_committed(replica, tier->state.start, p->log_end);
    int64_t last = min_i64(p->high_watermark, seed_offset) - 1;
    int32_t own = last >= max_i64(p->log_start, tier->state.start) ? plog_epoch_at(replica->log, last) : -1;
    int32_t stored = replica_tier_epoch_at(replica, last);
    bool is_stored = finding == TIER_FOUND && (own < 0 || stored < 0 || own == stored);
    return replica_may_drop(replica, is_stored ? seed_offset : tier->state.start);
}

/* False: later. */
static bool restart_from_seed(struct replica_tier *tier, int64_t offset)
{
    const struct replica *replica = tier->replica;
    struct tier_seed *seed = seed_of(tier);
    if (!has_seed_from(seed, offset) || plog_is_busy(replica->log)) return false;
    /* The snapshot of the producers would hold a descriptor for as long as the truncation waits. */
    if (!disk_log_has_free_turn(replica->disk) || !may_drop_for_seed(tier, seed->offset)) return false;
    log_line(env_logger(replica->manager->env), LOG_INFO, "tier",
             "%s: our log ends at %lld; it begins again at %lld, where the object store ends", REPLICA_NAME(replica),
             (long long)replica->partition.log_end, (long long)seed->offset);
    env_mark(replica->manager->env, "a replica began where the object store ends");
    replica_restart_log(replica, seed->offset);
    if (seed->call.bytes) plog_seed_producers(replica_use_log(replica), buf_slice(seed->call.bytes));
    tier_seed_destroy(tier);
    return true;
}

enum tier_restart replica_tier_restart(const struct replica *replica, int64_t offset, int64_t leader_start)
{
    const struct image_tier *state = replica_tier_state(replica);
    /* The leader knows of a later end than this node's metadata, or is about to commit one. */
    if (state->is_on && leader_start > state->end) return TIER_RESTART_LATER;
    /* A compacted log takes all that the leader has: one that is partly in the store only lets no tombstone go. */
    if (replica->settings->log.is_compacted) return TIER_RESTART_PLAIN;
    if (!tier_has_records(state) || offset <= state->start || offset > state->end) return TIER_RESTART_PLAIN;
    return restart_from_seed(tier_part(replica)->tier, offset) ? TIER_RESTART_DONE : TIER_RESTART_LATER;
}

/* Only an unclean election or `skiff recover` brings another history. After a clean one, a wrong epoch in the store must not cost the
 * records above it. */
static bool continues_store(const struct replica *replica, const struct image_tier *state, bool is_unclean)
{
    if (replica->partition.log_end < state->end) return false;
    if (!is_unclean || state->last_epoch < 0 || replica->partition.log_start >= state->end) return true;
    int32_t epoch = plog_epoch_at(replica->log, state->end - 1);
    return epoch < 0 || epoch == state->last_epoch;
}

bool tier_log_continues_store(const struct replica_tier *tier) { return continues_store(tier->replica, &tier->state, true); }

bool replica_tier_may_lead(const struct replica *replica, const struct image_partition *now)
{
    struct replica_tier *tier = tier_part(replica)->tier;
    struct env *env = replica->manager->env;
    if (!tier) return true;
    if (tier_needs_first_look(tier, now->leader_epoch) && !MUTANT("tier_leads_without_first_look")) {
        env_mark(env, "a leader looked at the object store first");
        replica_stand_by(replica);
        env_timer_set(env, &seed_of(tier)->lead, env_now_us(env) + TIER_AGAIN_US);
        return false;
    }
    int32_t first_epoch = salvage_first_epoch(now->leader_epoch);
    bool is_unclean = now->recovering || (first_epoch > 0 && plog_last_epoch(replica->log) < first_epoch);
    if (!tier->state.is_on || continues_store(replica, &tier->state, is_unclean) || MUTANT("tier_leader_has_other_history")) return true;
    env_mark(env, "a new leader lacked records of the object store");
    replica_stand_by(replica);
    if (tier_has_records(&tier->state) && restart_from_seed(tier, tier->state.end)) return true;
    if (!tier_has_records(&tier->state) && !plog_is_busy(replica->log) && replica_may_drop(replica, tier->state.end)) {
        replica_restart_log(replica, tier->state.end);
        return true;
    }
    env_timer_set(env, &seed_of(tier)->lead, env_now_us(env) + TIER_AGAIN_US);
    return false;
}
