/* The leader of a tiered partition decides what to copy to the store and what to delete there, and has the controller commit the outcome.
 */
#include "broker/replication/tier_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define RESEND_US          500000
#define SWEEP_PAUSE_MAX_US (INT64_C(86400) * 1000000)
#define REFUSAL_TAKES_US   5000000
#define GAP_WAIT_MAX_US    600000000

static struct env *keeper_env(const struct tier_keeper *keeper) { return keeper->tier->tiers->manager->env; }

void tier_keeper_look_soon(struct tier_keeper *keeper)
{
    env_timer_set(keeper_env(keeper), &keeper->look, max_i64(env_now_us(keeper_env(keeper)), keeper->not_before_us));
}

bool tier_keeper_leads(const struct tier_keeper *keeper)
{
    const struct partition *partition = &keeper->tier->replica->partition;
    return partition_is_leader(partition) && partition->leader_epoch == keeper->epoch;
}

/* An elected replica that must begin where the store ends cannot lead without the manifest. */
static bool has_work_before_leading(const struct replica_tier *tier, int32_t epoch)
{
    bool lacks_manifest = tier_has_records(&tier->state) && tier->lost_token == tier->state.manifest_token;
    return lacks_manifest || tier_needs_first_look(tier, epoch);
}

/* ---- the controller ---- */

static void send_tier_change(struct tier_keeper *keeper)
{
    const struct replica *replica = keeper->tier->replica;
    const struct image_tier *state = &keeper->tier->state;
    struct image_tier *wanted = &keeper->change.wanted;
    if (!keeper->is_proposing && (!state->is_on || keeper->wanted_start <= state->start)) {
        controller_channel_cancel_tier(&keeper->change);
        return;
    }
    if (!keeper->is_proposing) *wanted = *state;
    wanted->key = (struct image_partition_key){replica->target.topic_id, replica->target.partition};
    if (wanted->is_on && keeper->wanted_start > wanted->start) wanted->start = keeper->wanted_start;
    if (wanted->end < wanted->start) wanted->end = wanted->start, wanted->last_epoch = -1;
    keeper->change.leader_epoch = keeper->epoch;
    keeper->change.prior_sequence = state->sequence;
    controller_channel_alter_tier(replica->manager->channel, &keeper->change);
    env_timer_set(keeper_env(keeper), &keeper->resend, env_now_us(keeper_env(keeper)) + RESEND_US);
}

static void on_tier_resend(struct env_timer *timer, int64_t) { send_tier_change(CONTAINER_OF(timer, struct tier_keeper, resend)); }

static void propose_tier(struct tier_keeper *keeper, struct image_tier next)
{
    keeper->change.wanted = next;
    keeper->is_proposing = true;
    send_tier_change(keeper);
}

void tier_keeper_propose(struct tier_keeper *keeper, int64_t start, int64_t end)
{
    const Skiff__TierManifest *manifest = keeper->next.message;
    const Skiff__TierSegment *last = manifest && manifest->n_segments > 0 ? manifest->segments[manifest->n_segments - 1] : NULL;
    propose_tier(keeper, (struct image_tier){.is_on = true,
                                             .start = start,
                                             .end = end,
                                             .last_epoch = last && last->end == end ? tier_epoch_at(manifest, end - 1) : -1,
                                             .sequence = manifest ? keeper->next.name.number : keeper->tier->state.sequence + 1,
                                             .manifest_epoch = manifest ? keeper->next.name.epoch : keeper->epoch,
                                             .manifest_token = keeper->next.name.token});
}

/* Only now may the objects go that the old manifest needed and the new one does not. */
static void on_tier_committed(struct tier_keeper *keeper)
{
    struct held_manifest *old = &keeper->tier->manifest;
    bool knows_both = old->message && keeper->next.message && keeper->next.name.token == keeper->tier->state.manifest_token;
    if (knows_both) {
        tier_objects_add(&keeper->garbage, (struct tier_object){old->name, TIER_MANIFEST});
        tier_objects_add_dropped(&keeper->garbage, old->message, keeper->next.message);
    }
    if (!keeper->tier->state.is_on) keeper->sweep_at_us = 0;
    keeper->is_behind = false;
    held_manifest_clear(old);
    *old = keeper->next;
    keeper->next = (struct held_manifest){0};
    keeper->is_proposing = false;
}

static void raise_tier_start(struct tier_keeper *keeper, int64_t offset)
{
    if (offset <= max_i64(keeper->wanted_start, keeper->tier->state.start)) return;
    keeper->wanted_start = offset;
    send_tier_change(keeper);
}

bool replica_tier_raise_start(const struct replica *replica, int64_t offset)
{
    const struct replica_tier *tier = tier_part(replica)->tier;
    if (!tier || !tier->state.is_on || offset <= tier->state.start || MUTANT("tier_keeps_deleted_records")) return false;
    if (tier->keeper) raise_tier_start(tier->keeper, offset); /* otherwise the replica is about to learn that it leads no more */
    return true;
}

/* ---- retention ---- */

/* L-CLOCK. Until the wall clock can be trusted, a segment is at most as old as this keeper has known it. */
static int64_t stored_age_ms(struct tier_keeper *keeper, const Skiff__TierSegment *segment)
{
    if (segment->end > keeper->seen_end) {
        keeper->seen_end = keeper->tier->state.end;
        keeper->seen_us = env_now_us(keeper_env(keeper));
    }
    int64_t stamp_ms = segment->max_timestamp_ms >= 0 ? segment->max_timestamp_ms : segment->stored_ms;
    const struct plog_config *config = &keeper->tier->replica->settings->log;
    /* L-ARRIVAL, as in log_age.c. */
    int64_t marked_ms = max_i64(segment->arrived_ms, saturating_add_i64(stamp_ms, plog_arrival_slack_ms(config)));
    if (config->arrival_step_ms > 0 && !MUTANT("tier_ignores_arrival"))
        stamp_ms = max_i64(stamp_ms, min_i64(marked_ms, segment->stored_ms));
    return clock_trust_age_ms(&keeper->tier->tiers->clock, stamp_ms, keeper->seen_us);
}

/* retention.ms and retention.bytes count for the store and the local log together. */
static void expire_stored(struct tier_keeper *keeper, const Skiff__TierManifest *manifest)
{
    const struct replica *replica = keeper->tier->replica;
    const struct topic_settings *settings = replica->settings;
    const struct image_tier *state = &keeper->tier->state;
    if (!settings->is_deleted_by_age) return;
    clock_trust_look(&keeper->tier->tiers->clock, env_wall_ms(keeper_env(keeper)), env_now_us(keeper_env(keeper)));
    /* A local segment that the store has in part is left out: too small a sum deletes nothing early. */
    int64_t bytes = tier_stored_bytes(manifest, state->start) + plog_bytes_from(replica->log, state->end), start = state->start;
    for (size_t i = tier_segment_at(manifest, start); i < manifest->n_segments; i++) {
        const Skiff__TierSegment *segment = manifest->segments[i];
        bytes -= segment->bytes;
        bool is_too_much = settings->retention_bytes >= 0 && bytes >= settings->retention_bytes;
        if (!is_too_much && (settings->retention_ms < 0 || stored_age_ms(keeper, segment) <= settings->retention_ms)) break;
        bool is_held = segment->end > replica_table_offset(replica) && bytes < settings->table_hold_bytes;
        if (is_held && !MUTANT("tier_ignores_table")) break;
        start = segment->end;
    }
    if (tier_segment_at(manifest, start) == manifest->n_segments) start = max_i64(start, manifest->end); /* compaction left a gap */
    raise_tier_start(keeper, min_i64(start, replica_deletable_end(replica)));
}

/* ---- what to copy ---- */

/* A replica may have fetched its log from one that was compacted further than it has been itself. */
static int64_t compacted_end(const struct plog *log) { return max_i64(plog_cleaned_end(log), plog_gaps_end(log)); }

/* Whether the log has lost records of this segment since it was copied. A copy by this leader has the gaps that were fetched already. */
static bool is_outdated_copy(const struct tier_keeper *keeper, const Skiff__TierSegment *copy, int64_t from)
{
    const struct plog *log = keeper->tier->replica->log;
    struct plog_closed_segment local;
    bool is_own = copy->leader_epoch == keeper->epoch && !MUTANT("tier_copies_gaps_for_ever");
    bool is_cleaned = (is_own ? plog_cleaned_end(log) : compacted_end(log)) > max_i64(copy->cleaned_end, from) ||
                      plog_purged_end(log) > max_i64(copy->purged_end, from);
    if (!is_cleaned || from < plog_start(log)) return false;
    if (!plog_closed_segment_at(log, from, &local)) return true; /* fetched with its gaps: close_due_segment() closes it */
    return local.base_offset != copy->from || local.end != copy->end || local.bytes != copy->bytes;
}

void tier_keeper_on_missing(struct tier_keeper *keeper, const Skiff__TierSegment *segment)
{
    if (tier_objects_have(&keeper->missing, tier_object_of(segment, TIER_LOG))) return;
    tier_objects_add(&keeper->missing, tier_object_of(segment, TIER_LOG));
    tier_objects_sort(&keeper->missing);
    tier_keeper_look_soon(keeper);
}

/* Always the first offset that needs it. So no tombstone leaves the store while an earlier segment there has a value of its key. */
static int64_t first_offset_to_copy(const struct tier_keeper *keeper, const Skiff__TierManifest *manifest)
{
    const struct plog *log = keeper->tier->replica->log;
    const struct image_tier *state = &keeper->tier->state;
    bool may_have_bad_copy = compacted_end(log) > 0 || keeper->missing.count > 0;
    for (size_t i = tier_segment_at(manifest, state->start); may_have_bad_copy && i < manifest->n_segments; i++) {
        int64_t from = max_i64(manifest->segments[i]->from, state->start);
        bool is_missing = tier_objects_have(&keeper->missing, tier_object_of(manifest->segments[i], TIER_LOG));
        if (is_missing && from >= plog_start(log) && !MUTANT("tier_copies_nothing_again")) return from;
        if (is_outdated_copy(keeper, manifest->segments[i], from) && !MUTANT("tier_ignores_compaction")) return from;
    }
    return state->end;
}

/* The store gets only what no election can take back, and no transaction whose outcome is open. */
static bool may_copy_from(const struct tier_keeper *keeper, const Skiff__TierManifest *manifest, int64_t from)
{
    const struct replica *replica = keeper->tier->replica;
    struct plog_closed_segment local;
    if (plog_is_busy(replica->log) || !plog_closed_segment_at(replica->log, from, &local)) return false;
    if (manifest->n_segments >= TIER_SEGMENTS_MAX) {
        tiers_report(keeper->tier->tiers, REPLICA_NAME(replica), "the object store has 250,000 of its segments: lower its retention");
        return false;
    }
    if (MUTANT("tier_copies_uncommitted")) return true;
    return local.end <= replica_committed_end(replica, !MUTANT("tier_copies_open_transactions"));
}

/* Replicas roll at different offsets. So what the store needs again may be in this leader's open segment, which cannot be copied. */
static bool is_open_segment_needed(const struct tier_keeper *keeper)
{
    const Skiff__TierManifest *manifest = keeper->tier->state.is_on ? tier_current_manifest(keeper->tier) : NULL;
    struct plog_closed_segment closed;
    if (!manifest) return false;
    int64_t from = first_offset_to_copy(keeper, manifest);
    return from < keeper->tier->state.end && !plog_closed_segment_at(keeper->tier->replica->log, from, &closed);
}

static void close_due_segment(const struct tier_keeper *keeper)
{
    const struct replica *replica = keeper->tier->replica;
    const struct topic_settings *settings = replica->settings;
    struct plog *log = replica_used_log(replica);
    int64_t idle_ms = settings->local_retention_ms == -2 ? settings->retention_ms : settings->local_retention_ms;
    if (settings->log.is_compacted && !settings->is_deleted_by_age) idle_ms = -1;
    if (log && disks_may_append(replica->manager->disks)) plog_close_when_due(log, is_open_segment_needed(keeper) ? 0 : idle_ms);
    replica_flush_idle_files(replica);
    if (plog_is_failed(replica->log)) disk_log_on_error(replica->disk, "closing a segment", ERR_IO);
}

/* ---- the next job ---- */

static enum tier_job_kind next_tidying(const struct tier_keeper *keeper)
{
    if (env_now_us(keeper_env(keeper)) < keeper->tidy_not_before_us) return TIER_JOB_NONE;
    if (keeper->garbage.count > 0) return TIER_JOB_DELETE;
    return env_now_us(keeper_env(keeper)) >= keeper->sweep_at_us ? TIER_JOB_SWEEP : TIER_JOB_NONE;
}

/* Q-MISSING. The next manifest would skip the segments that this log has lost. A follower that has them takes over once it is in sync. The
 * wait is bounded, because one whose log ends among them gets in sync only after that manifest. */
static bool awaits_missing_segments(struct tier_keeper *keeper)
{
    const struct replica *replica = keeper->tier->replica;
    int64_t now_us = env_now_us(keeper_env(keeper));
    if (replica_missing_from(replica) < 0 || MUTANT("tier_skips_missing_segments")) return false;
    if ((size_t)isr_count(replica->partition.isr) < replica->partition.replica_count)
        keeper->gap_not_before_us = now_us + tier_interval_us(keeper->tier->tiers) + REFUSAL_TAKES_US;
    if (now_us >= min_i64(keeper->gap_not_before_us, keeper->created_us + GAP_WAIT_MAX_US)) return false;
    tiers_report(keeper->tier->tiers, REPLICA_NAME(replica),
                 "nothing is copied for up to ten minutes: this leader has lost segments that the object store lacks, and waits for a "
                 "replica that has them. Start the brokers that are down");
    return true;
}

static enum tier_job_kind next_tier_job(struct tier_keeper *keeper, int64_t *from)
{
    struct replica_tier *tier = keeper->tier;
    const struct replica *replica = tier->replica;
    if (!tier_keeper_leads(keeper)) return has_work_before_leading(tier, keeper->epoch) ? TIER_JOB_RESUME : TIER_JOB_NONE;
    if (!replica->settings->is_tiered) return tier->state.sequence > 0 && !tier->state.is_on ? next_tidying(keeper) : TIER_JOB_NONE;
    if (awaits_missing_segments(keeper)) return TIER_JOB_NONE;
    if (!tier->state.is_on || keeper->is_behind) return TIER_JOB_RESUME;
    const Skiff__TierManifest *manifest = tier_current_manifest(tier);
    if (!manifest) return tier->lost_token == tier->state.manifest_token ? TIER_JOB_RESUME : TIER_JOB_NONE;
    if (replica->partition.log_start > tier->state.end) return TIER_JOB_RESUME;
    if (manifest->start < tier->state.start) return TIER_JOB_RESTATE;
    enum tier_job_kind tidying = next_tidying(keeper);
    if (tidying != TIER_JOB_NONE || replica->settings->is_copy_disabled) return tidying;
    *from = first_offset_to_copy(keeper, manifest);
    return may_copy_from(keeper, manifest, *from) ? TIER_JOB_COPY : TIER_JOB_NONE;
}

static void begin_tier_job(struct tier_keeper *keeper, int64_t now_us)
{
    struct tiers *tiers = keeper->tier->tiers;
    int64_t from = 0;
    enum tier_job_kind kind = next_tier_job(keeper, &from);
    int64_t held_us = kind == TIER_JOB_COPY ? rate_limit_wait_us(&tiers->copy_throttle, now_us) : 0;
    if (held_us > 0) env_timer_set(keeper_env(keeper), &keeper->look, now_us + min_i64(held_us, tier_interval_us(tiers)));
    if (kind == TIER_JOB_NONE || held_us > 0) return;
    if (tiers->job_count >= tiers->manager->options.tier.store.background_max) {
        list_push_back(&tiers->waiting, &keeper->waiting);
        return;
    }
    tiers->job_count++;
    keeper->job_kind = kind;
    tier_job_begin(keeper, kind, from);
}

static bool is_keeper_free(const struct tier_keeper *keeper)
{
    return !keeper->job && !keeper->is_proposing && !list_is_linked(&keeper->waiting);
}

static void on_keeper_look(struct env_timer *timer, int64_t now_us)
{
    struct tier_keeper *keeper = CONTAINER_OF(timer, struct tier_keeper, look);
    struct replica_tier *tier = keeper->tier;
    const struct replica *replica = tier->replica;
    const struct topic_settings *settings = replica->settings;
    env_timer_set(keeper_env(keeper), timer, max_i64(now_us + tier_interval_us(tier->tiers), keeper->not_before_us));
    const Skiff__TierManifest *manifest = tier->state.is_on && settings->is_tiered ? tier_current_manifest(tier) : NULL;
    if (manifest && tier_keeper_leads(keeper)) expire_stored(keeper, manifest);
    if (is_keeper_free(keeper) && tier->state.is_on && !settings->is_tiered)
        propose_tier(keeper, (struct image_tier){.last_epoch = -1, .sequence = tier->state.sequence + 1, .manifest_epoch = keeper->epoch});
    if (!tier->tiers->store) {
        if (settings->is_tiered)
            tiers_report(tier->tiers, REPLICA_NAME(replica), "nothing is copied: this node has no remote.log.storage.url");
        return;
    }
    if (settings->is_tiered && !settings->is_copy_disabled && tier_keeper_leads(keeper)) close_due_segment(keeper);
    keeper = tier_part(replica)->tier ? tier->keeper : NULL; /* the disk may have failed */
    if (keeper && is_keeper_free(keeper)) begin_tier_job(keeper, now_us);
}

/* Those that have waited come first, so that a busy partition cannot keep the others from copying. */
static void pass_turn_on(struct tiers *tiers)
{
    tiers->job_count--;
    while (!tiers->manager->is_closing && tiers->job_count < tiers->manager->options.tier.store.background_max &&
           !list_is_empty(&tiers->waiting))
        begin_tier_job(CONTAINER_OF(list_pop_front(&tiers->waiting), struct tier_keeper, waiting), env_now_us(tiers->manager->env));
}

void tier_keeper_on_job_end(struct tier_keeper *keeper, bool has_failed)
{
    int64_t now_us = env_now_us(keeper_env(keeper));
    bool is_tidying = keeper->job_kind == TIER_JOB_SWEEP || keeper->job_kind == TIER_JOB_DELETE;
    uint32_t *failures = is_tidying ? &keeper->tidy_failures : &keeper->failures;
    *(is_tidying ? &keeper->tidy_not_before_us : &keeper->not_before_us) = has_failed ? now_us + tier_backoff_us(*failures) : 0;
    *failures = has_failed ? *failures + 1 : 0;
    keeper->sweep_pause_us = min_i64(keeper->sweep_pause_us, SWEEP_PAUSE_MAX_US);
    tier_keeper_look_soon(keeper);
    pass_turn_on(keeper->tier->tiers);
}

/* ---- life ---- */

void tier_keeper_destroy(struct replica_tier *tier)
{
    struct tier_keeper *keeper = tier->keeper;
    if (!keeper) return;
    bool had_job = keeper->job != NULL;
    tier_job_cancel(keeper);
    env_timer_clear(keeper_env(keeper), &keeper->look);
    env_timer_clear(keeper_env(keeper), &keeper->resend);
    if (list_is_linked(&keeper->waiting)) list_remove(&keeper->waiting);
    controller_channel_cancel_tier(&keeper->change);
    held_manifest_clear(&keeper->next);
    tier_objects_deinit(&keeper->garbage);
    tier_objects_deinit(&keeper->missing);
    mem_free(keeper);
    tier->keeper = NULL;
    if (had_job) pass_turn_on(tier->tiers);
}

static struct tier_keeper *create_tier_keeper(struct replica_tier *tier, int32_t epoch)
{
    struct tier_keeper *keeper = mem_alloc(sizeof *keeper);
    keeper->tier = tier;
    keeper->epoch = epoch;
    keeper->created_us = env_now_us(keeper_env(keeper));
    keeper->gap_not_before_us = keeper->created_us + REFUSAL_TAKES_US;
    keeper->sweep_pause_us = TIER_GRACE_INTERVALS * tier_interval_us(tier->tiers);
    env_timer_init(&keeper->look, on_keeper_look);
    env_timer_init(&keeper->resend, on_tier_resend);
    return keeper;
}

void tier_keeper_update(struct replica_tier *tier)
{
    const struct replica *replica = tier->replica;
    const struct image_partition *now = image_partition_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    /* The state may already be that of a later leader, while the replica has not been told its new role. */
    bool is_elected = now && now->leader == replica->manager->options.node_id;
    bool leads = is_elected && partition_is_leader(&replica->partition) && now->leader_epoch == replica->partition.leader_epoch;
    if (tier->keeper && (!is_elected || tier->keeper->epoch != now->leader_epoch)) tier_keeper_destroy(tier);
    if (!tier->keeper && (leads || (is_elected && has_work_before_leading(tier, now->leader_epoch))))
        tier->keeper = create_tier_keeper(tier, now->leader_epoch);
    struct tier_keeper *keeper = tier->keeper;
    if (!keeper) return;
    if (keeper->is_proposing && tier->state.sequence != keeper->change.prior_sequence) on_tier_committed(keeper);
    /* Tiering is often switched off because the store fails, and on again a moment later. So no job and no pause may delay that. */
    if (tier->state.is_on && !replica->settings->is_tiered) {
        keeper->not_before_us = 0;
        if (keeper->job) tier_job_abort(keeper);
    }
    tier_keeper_look_soon(keeper);
}
