/* TIER_JOB_RESUME: what a keeper does when store and metadata may disagree. It lists the partition's objects, and then
 *
 *  1. adopts the newest manifest above the metadata's, if that is whole and has this log's history. Before the replica leads, any history
 *     will do: the log then begins where the store ends.
 *
 *  2. Otherwise it leaves newer manifests alone. It goes on beside those from before `skiff recover`. Others belong to another cluster, or
 *     to a later state of this one, and it does not go on at all.
 *
 *  3. It makes the metadata's manifest again from the segments, if the store has lost it. */
#include "broker/replication/tier_job_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

#include <stdio.h>

static struct store_call get_whole_object(void)
{
    return (struct store_call){.verb = STORE_GET, .is_whole = true, .size = TIER_OBJECT_BYTES_MAX};
}

/* The bytes may have changed on their way, so one reading is no reason to give an object up. */
static bool read_damaged_again(struct tier_job *job)
{
    tiers_report(tier_of_job(job)->tiers, job->call.key, "the object is damaged");
    return tier_job_call_again(job);
}

/* ---- a lost manifest ---- */

/* From this offset on a lost segment can be copied again. A log that is about to be emptied for the store's history has none to give. */
static int64_t first_offset_to_fill(const struct tier_job *job)
{
    const struct replica_tier *tier = tier_of_job(job);
    bool has_records = tier_keeper_leads(job->keeper) || tier_log_continues_store(tier) || MUTANT("tier_fills_gaps_without_records");
    /* Without an owner object a wrong URL looks like a store that has lost everything, and must not become the partition's new place. */
    bool is_right_place = job->found.count > 0 || tier->tiers->manager->image->store_owner.generation > 0;
    return has_records && is_right_place ? tier->replica->partition.log_start : INT64_MAX;
}

static void store_rebuilt_manifest(struct tier_job *job)
{
    const struct replica_tier *tier = tier_of_job(job);
    char reason[REPLICA_REASON_MAX];
    struct tier_rebuild rebuild = {.start = tier->state.start,
                                   .end = tier->state.end,
                                   .filled_from = first_offset_to_fill(job),
                                   .filler = {.epoch = job->keeper->epoch, .token = env_random64(tier_job_env(job)) | 1}};
    struct buf *bytes = tier_rebuild_manifest(&job->found, &rebuild);
    if (rebuild.gap_start < rebuild.gap_end) {
        buf_unref(bytes);
        (void)snprintf(reason, sizeof reason,
                       "the object store lacks its manifest, and offsets %lld to %lld. Check remote.log.storage.url; see "
                       "docs/operate/tiered-storage.md if "
                       "the objects are lost",
                       (long long)rebuild.gap_start, (long long)rebuild.gap_end - 1);
        tier_job_fail(job, reason);
        return;
    }
    log_line(env_logger(tier_job_env(job)), LOG_WARN, "tier", "%s: the object store has lost its manifest: it is rebuilt from %zu segments",
             REPLICA_NAME(tier->replica), job->found.count);
    env_mark(tier_job_env(job), "a leader rebuilt a manifest");
    job->keeper->sweep_at_us = 0;
    tier_job_put_manifest(job, bytes);
}

/* A segment may have been copied again because its first copy was damaged. The sweep deletes whichever copy the manifest leaves out, so
 * copies of the same offsets are read before one is chosen. */
static void check_next_doubled(struct tier_job *job);
static void read_doubled_chunk(struct tier_job *job);

static void on_doubled_damaged(struct tier_job *job)
{
    if (read_damaged_again(job)) return;
    tier_found_remove(&job->found, job->doubled.at);
    check_next_doubled(job);
}

static void on_doubled_chunk(struct tier_job *job)
{
    if (job->call.crc != job->chunk_crc) {
        on_doubled_damaged(job);
        return;
    }
    job->chunk++;
    read_doubled_chunk(job);
}

static void read_doubled_chunk(struct tier_job *job)
{
    struct arena arena;
    const Skiff__TierSegment *segment = &job->found.segments[job->doubled.at];
    const Skiff__TierIndex *index = tier_decode_index(buf_slice(job->body), segment->bytes, &arena);
    if (!index) {
        on_doubled_damaged(job);
    } else if (job->chunk < index->n_chunks) {
        const Skiff__TierChunk *chunk = index->chunks[job->chunk];
        job->chunk_crc = chunk->crc;
        tier_job_call(job, (struct store_call){.verb = STORE_GET, .position = chunk->position, .size = chunk->bytes},
                      tier_object_of(segment, TIER_LOG), on_doubled_chunk);
    } else {
        tier_found_pass(&job->found, tier_of_job(job)->state.end, &job->doubled);
        check_next_doubled(job);
    }
    arena_deinit(&arena);
}

static void on_doubled_index(struct tier_job *job)
{
    buf_unref(job->body);
    job->body = buf_ref(job->call.bytes);
    job->chunk = 0;
    read_doubled_chunk(job);
}

static void check_next_doubled(struct tier_job *job)
{
    bool has_more =
        tier_found_next_doubled(&job->found, tier_of_job(job)->state.end, &job->doubled) && !MUTANT("tier_rebuilds_from_any_copy");
    job->when_unreadable = has_more ? on_doubled_damaged : NULL;
    if (has_more)
        tier_job_call(job, get_whole_object(), tier_object_of(&job->found.segments[job->doubled.at], TIER_INDEX), on_doubled_index);
    else
        store_rebuilt_manifest(job);
}

static void read_next_index(struct tier_job *job);

static void on_found_snapshot(struct tier_job *job)
{
    job->found.segments[job->found.count - 1].snapshot_bytes = (int64_t)job->call.bytes->size;
    read_next_index(job);
}

static void on_found_index(struct tier_job *job)
{
    struct tier_object snapshot = {job->name, TIER_SNAPSHOT};
    Skiff__TierSegment *segment = tier_found_add(&job->found, job->name, buf_slice(job->call.bytes));
    if (!segment && read_damaged_again(job)) return;
    if (segment) segment->stored_ms = env_wall_ms(tier_job_env(job));
    if (segment) segment->arrived_ms = tier_arrival_ms(tier_of_job(job), segment->end);
    if (segment && tier_objects_have(&job->listed, snapshot))
        tier_job_call(job, (struct store_call){.verb = STORE_GET, .is_whole = true, .size = PRODUCER_SNAPSHOT_BYTES_MAX}, snapshot,
                      on_found_snapshot);
    else
        read_next_index(job);
}

static void read_next_index(struct tier_job *job)
{
    while (job->listed_at < job->listed.count) {
        struct tier_object object = job->listed.items[job->listed_at++];
        if (object.kind != TIER_INDEX || !tier_objects_have(&job->listed, (struct tier_object){object.name, TIER_LOG})) continue;
        job->name = object.name;
        tier_job_call(job, get_whole_object(), object, on_found_index);
        return;
    }
    tier_found_sort(&job->found);
    job->doubled = (struct tier_found_walk){.start = tier_of_job(job)->state.start};
    check_next_doubled(job);
}

static void begin_manifest_rebuild(struct tier_job *job)
{
    if (job->is_list_denied && !MUTANT("tier_rebuilds_without_list")) {
        tier_job_fail(job, "the object store has lost its manifest, which is rebuilt only when the store allows lists");
        return;
    }
    tier_objects_sort(&job->listed);
    read_next_index(job);
}

/* ---- nothing to adopt ---- */

static void go_on_from_metadata(struct tier_job *job)
{
    struct replica_tier *tier = tier_of_job(job);
    int64_t local_start = tier->replica->partition.log_start;
    if (job->is_store_ahead) {
        tier_job_fail(job, TIER_IS_AHEAD);
    } else if (!tier->state.is_on) {
        /* Nothing is written before the metadata knows, so that the deletion of the topic finds it. */
        tier_keeper_propose(job->keeper, local_start, local_start);
        tier_job_end(job, false);
    } else if (tier_current_manifest(tier)) {
        tier_job_store_manifest(job, local_start, NULL);
    } else if (tier->lost_token == tier->state.manifest_token && !MUTANT("tier_rebuilds_nothing")) {
        begin_manifest_rebuild(job);
    } else {
        tier_job_end(job, true); /* the manifest is being loaded */
    }
}

/* ---- newer manifests ---- */

static void try_newest_manifest(struct tier_job *job);

static bool has_other_history(const struct replica *replica, const Skiff__TierManifest *manifest)
{
    int64_t last = manifest->end - 1;
    if (MUTANT("tier_adopts_other_history")) return false;
    if (manifest->end > replica->partition.log_end) return true;
    int32_t own = last >= replica->partition.log_start ? plog_epoch_at(replica->log, last) : -1, stored = tier_epoch_at(manifest, last);
    return own >= 0 && stored >= 0 && own != stored;
}

static void leave_manifest_alone(struct tier_job *job)
{
    held_manifest_clear(&job->keeper->next);
    if (job->name.epoch >= salvage_first_epoch(job->keeper->epoch))
        job->is_store_ahead |= job->name.number > tier_of_job(job)->state.sequence + 1;
    else
        log_line(
            env_logger(tier_job_env(job)), LOG_ERROR, "tier",
            "%s: %s is from before `skiff recover`, and this log does not continue it. Its objects stay in the store, but are not served",
            REPLICA_NAME(tier_of_job(job)->replica), job->call.key);
    try_newest_manifest(job);
}

static void on_newer_manifest(struct tier_job *job)
{
    struct replica_tier *tier = tier_of_job(job);
    struct held_manifest *next = &job->keeper->next;
    bool is_sound = held_manifest_decode(next, job->name, buf_slice(job->call.bytes)), leads = tier_keeper_leads(job->keeper);
    if (!is_sound && read_damaged_again(job)) return;
    if (!is_sound || !tier_objects_cover(&job->listed, next->message) || (leads && has_other_history(tier->replica, next->message))) {
        leave_manifest_alone(job);
        return;
    }
    if (leads && next->message->end > replica_committed_end(tier->replica, false)) {
        held_manifest_clear(next);
        tier_job_fail(job, "the object store has records above this log's high watermark, of which the metadata does not know");
        return;
    }
    log_line(env_logger(tier_job_env(job)), LOG_WARN, "tier",
             "%s: the object store has a newer manifest than the metadata: going on from it", REPLICA_NAME(tier->replica));
    env_mark(tier_job_env(job), "a leader adopted a manifest");
    job->keeper->sweep_at_us = 0;
    held_manifest_clear(&tier->manifest); /* the sweep finds the garbage, not a comparison with an unrelated manifest */
    tier_job_propose_held(job);
}

static void try_newest_manifest(struct tier_job *job)
{
    const struct image_tier *state = &tier_of_job(job)->state;
    job->when_denied = NULL;
    while (!MUTANT("tier_adopts_nothing") && tier_objects_take_newest(&job->listed, &job->name)) {
        bool was_left_alone = job->name.epoch < salvage_first_epoch(state->manifest_epoch);
        bool is_older = job->name.number <= state->sequence && (state->is_on || !MUTANT("tier_resumes_deleted_manifest"));
        if (is_older || was_left_alone) continue;
        tier_job_call(job, get_whole_object(), (struct tier_object){job->name, TIER_MANIFEST}, on_newer_manifest);
        return;
    }
    go_on_from_metadata(job);
}

static void go_on_without_list(struct tier_job *job)
{
    job->is_list_denied = true;
    try_newest_manifest(job);
}

void tier_job_resume(struct tier_job *job)
{
    const struct replica_tier *tier = tier_of_job(job);
    /* A store that forbids lists is never swept either. Without a list, a gap below the local log cannot be judged. */
    bool has_gap = tier->state.is_on && tier->replica->partition.log_start > tier->state.end;
    if (!has_gap && !job->keeper->is_behind) job->when_denied = go_on_without_list;
    tier_job_list(job, try_newest_manifest);
}
