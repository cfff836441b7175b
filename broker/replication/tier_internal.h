/* Shared by the files behind replica_tier_internal.h. */
#ifndef SKIFF_BROKER_REPLICATION_TIER_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_TIER_INTERNAL_H

#include "broker/replication/replica_tier_internal.h"
#include "broker/storage/log/log_export.h"
#include "broker/storage/tier/tier_manifest.h"
#include "broker/storage/tier/tier_read.h"
#include "common/log_limit.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/salvage.h"

#define TIER_AGAIN_US 100000 /* after the first error; see tier_backoff_us() */
/* A write that failed, or that an earlier leader began, is expected to have arrived or not after so many task intervals. */
#define TIER_GRACE_INTERVALS 20

/* One for each replica manager. */
struct tiers {
    struct replica_manager *manager;
    struct store *store; /* behind the fence. NULL: this node has none; then there is no owner, no cache and no reaper */
    struct tier_owner *owner;
    struct tier_cache *cache;
    struct tier_reaper *reaper;
    struct list replicas; /* struct replica_tier */
    struct list waiting;  /* keepers that have work, and wait for their turn */
    uint32_t job_count;
    struct clock_trust clock;
    struct rate_limit copy_throttle;
    uint64_t copied_bytes, errors;
    int64_t failing_since_us, failed_us; /* the first and the last one of the latest run of errors */
    struct log_limit error_limit;
    int32_t traits; /* bits of enum store_trait */
};

/* A manifest in memory. */
struct held_manifest {
    struct tier_name name;
    const Skiff__TierManifest *message; /* NULL: none is held */
    struct arena arena;
};

struct replica_tier {
    const struct replica *replica;
    struct tiers *tiers;
    struct list_node node;
    struct image_tier state;       /* as in the image */
    struct held_manifest manifest; /* loaded on first use; may be older than `state` */
    struct manifest_load *load;    /* under way, or NULL */
    uint32_t load_failures, damaged_loads;
    int64_t load_again_us;
    uint64_t lost_token;        /* the store has no manifest with this token, or a damaged one */
    struct tier_seed *seed;     /* replica_tier_seed.c */
    struct tier_check *check;   /* replica_tier_check.c */
    struct tier_keeper *keeper; /* only a leader has one */
};

/* TierSegment.arrived_ms for the records below `end`. A node of 0.3.0 refuses a manifest with that field. */
static inline int64_t tier_arrival_ms(const struct replica_tier *tier, int64_t end)
{
    return safe_defaults_apply(tier->tiers->manager->image) ? plog_arrival_ms(tier->replica->log, end) : 0;
}

/* ---- replica_tier.c ---- */

static inline struct tier_place tier_place_of(const struct replica_tier *tier)
{
    return (struct tier_place){tier->tiers->manager->image->cluster_id, tier->replica->target.topic_id, tier->replica->target.partition};
}
static inline struct tier_name tier_manifest_name(const struct image_tier *state)
{
    return (struct tier_name){state->sequence, state->manifest_epoch, state->manifest_token};
}
static inline bool tier_has_records(const struct image_tier *state) { return state->is_on && state->start < state->end; }
static inline int64_t tier_interval_us(const struct tiers *tiers) { return tiers->manager->options.tier.interval_ms * 1000; }
/* After `skiff recover` the store may be ahead of metadata and log. So a leader first looks there, and commits a manifest of its own. */
static inline bool tier_needs_first_look(const struct replica_tier *tier, int32_t leader_epoch)
{
    return tier->tiers->store && tier->replica->settings->is_tiered && tier->state.manifest_epoch < salvage_first_epoch(leader_epoch);
}
/* The manifest that `state` names. NULL: it is being loaded. */
const Skiff__TierManifest *tier_current_manifest(struct replica_tier *tier);
/* The same, but an older one will do if it reaches beyond `offset`. */
const Skiff__TierManifest *tier_manifest_beyond(struct replica_tier *tier, int64_t offset);
/* False: the bytes are damaged, and nothing is held. */
NODISCARD bool held_manifest_decode(struct held_manifest *held, struct tier_name name, struct slice bytes);
void held_manifest_clear(struct held_manifest *held);
/* Counts and logs an error. `subject` is a key or a partition. */
void tiers_report(struct tiers *tiers, const char *subject, const char *reason);
/* Logs a trait when it appears. */
void tiers_note_trait(struct tiers *tiers, enum store_trait trait, bool has_it);
int64_t tier_backoff_us(uint32_t failures);

/* ---- replica_tier_seed.c ---- */

/* To be called when a manifest or a snapshot has come. */
void tier_seed_wake(struct replica_tier *tier);
void tier_seed_destroy(struct replica_tier *tier);
/* Whether the log reaches the store's end with the same history, even if the replica has won an unclean election. */
bool tier_log_continues_store(const struct replica_tier *tier);

/* ---- replica_tier_check.c ---- */

void tier_check_destroy(struct replica_tier *tier);

/* ---- replica_tier_keep.c ---- */

enum tier_job_kind {
    TIER_JOB_NONE,
    TIER_JOB_RESUME,  /* find out whether the store knows more than the metadata, and let it end where the local log starts at least */
    TIER_JOB_RESTATE, /* write a manifest with the new start */
    TIER_JOB_COPY,    /* copy a segment from an offset on */
    TIER_JOB_SWEEP,   /* list the partition's objects to find garbage, and what is missing */
    TIER_JOB_DELETE,  /* delete the garbage */
};

/* What the leader of a partition keeps for one leader epoch, at times from before it leads. It runs one job at a time. */
struct tier_keeper {
    struct replica_tier *tier;
    int32_t epoch;
    struct env_timer look, resend;
    struct list_node waiting;
    struct tier_job *job;
    enum tier_job_kind job_kind;
    /* Failed jobs in a row, and the pause after them. Sweeps and deletions have their own, so that they hold up no copy. */
    uint32_t failures, tidy_failures;
    int64_t not_before_us, tidy_not_before_us;
    bool is_behind; /* the store has manifests that this metadata has not led to: nothing may be written or deleted */
    /* What the controller is asked for. */
    struct alter_tier change;
    int64_t wanted_start;
    bool is_proposing;         /* `change` has the next state, and no job begins until the metadata shows it */
    struct held_manifest next; /* its manifest */
    struct tier_objects garbage;
    struct tier_objects missing; /* the TIER_LOG objects of segments that the store has lost, sorted */
    int64_t sweep_at_us, sweep_pause_us;
    int64_t created_us, gap_not_before_us; /* see awaits_missing_segments() */
    int64_t seen_end, seen_us; /* the segments up to this offset existed at this time */
};
/* Creates, tells or ends the keeper, as the replica's role and state are now. */
void tier_keeper_update(struct replica_tier *tier);
void tier_keeper_destroy(struct replica_tier *tier);
void tier_keeper_look_soon(struct tier_keeper *keeper);
bool tier_keeper_leads(const struct tier_keeper *keeper);
/* The store lacks this segment. It is copied again if the log still has it. */
void tier_keeper_on_missing(struct tier_keeper *keeper, const Skiff__TierSegment *segment);
/* Asks the controller for the state that keeper->next leads to. */
void tier_keeper_propose(struct tier_keeper *keeper, int64_t start, int64_t end);
/* To be called by a job when it has ended. */
void tier_keeper_on_job_end(struct tier_keeper *keeper, bool has_failed);

/* ---- replica_tier_job.c ---- */

void tier_job_begin(struct tier_keeper *keeper, enum tier_job_kind kind, int64_t from);
void tier_job_abort(struct tier_keeper *keeper);
/* Without tier_keeper_on_job_end(). */
void tier_job_cancel(struct tier_keeper *keeper);

/* ---- replica_tier_reap.c ---- */

struct tier_reaper *tier_reaper_create(struct tiers *tiers);
/* Takes NULL. */
void tier_reaper_destroy(struct tier_reaper *reaper);

#endif
