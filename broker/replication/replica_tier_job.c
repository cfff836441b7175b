/* The jobs of a keeper (tier_internal.h). A job is a chain of calls to the store. One that writes a manifest ends with a proposal. */
#include "broker/replication/tier_job_internal.h"
#include "broker/storage/log/damage.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define CALL_ATTEMPTS     5 /* so that one refusal does not throw away the upload of a large segment */
#define LISTED_MAX        ((size_t)4 * TIER_SEGMENTS_MAX)
#define DELETIONS_AT_A_GO 100 /* then other partitions get their turn */

/* ---- ends and calls ---- */

void tier_job_cancel(struct tier_keeper *keeper)
{
    struct tier_job *job = keeper->job;
    if (!job) return;
    store_cancel(keeper->tier->tiers->store, &job->call);
    env_timer_clear(tier_job_env(job), &job->again);
    buf_unref(job->call.bytes);
    buf_unref(job->body);
    tier_objects_deinit(&job->listed);
    tier_found_deinit(&job->found);
    plog_export_end(job->export);
    mem_free(job);
    keeper->job = NULL;
}

void tier_job_end(struct tier_job *job, bool has_failed)
{
    struct tier_keeper *keeper = job->keeper;
    tier_job_cancel(keeper);
    tier_keeper_on_job_end(keeper, has_failed);
}

void tier_job_abort(struct tier_keeper *keeper) { tier_job_end(keeper->job, false); }

void tier_job_fail(struct tier_job *job, const char *reason)
{
    tiers_report(tier_of_job(job)->tiers, REPLICA_NAME(tier_of_job(job)->replica), reason);
    tier_job_end(job, true);
}

/* The job may leave objects that no manifest names. */
static void expect_orphans(struct tier_job *job)
{
    struct tier_keeper *keeper = job->keeper;
    keeper->sweep_pause_us = TIER_GRACE_INTERVALS * tier_interval_us(keeper->tier->tiers);
    keeper->sweep_at_us = min_i64(keeper->sweep_at_us, env_now_us(tier_job_env(job)) + keeper->sweep_pause_us);
}

static void on_tier_call_again(struct env_timer *timer, int64_t)
{
    struct tier_job *job = CONTAINER_OF(timer, struct tier_job, again);
    store_begin(tier_of_job(job)->tiers->store, &job->call);
}

bool tier_job_call_again(struct tier_job *job)
{
    if (job->attempts + 1 >= CALL_ATTEMPTS) return false;
    buf_unref(job->call.bytes);
    job->call.bytes = NULL;
    env_timer_set(tier_job_env(job), &job->again, env_now_us(tier_job_env(job)) + tier_backoff_us(job->attempts++));
    return true;
}

static void on_tier_call_done(struct store_call *call, enum err err, int64_t)
{
    struct tier_job *job = CONTAINER_OF(call, struct tier_job, call);
    if (!err) {
        job->then(job);
        return;
    }
    tiers_report(tier_of_job(job)->tiers, call->key, call->reason);
    if (call->verb == STORE_PUT) expect_orphans(job);
    if (err == ERR_DENIED && job->when_denied)
        job->when_denied(job);
    else if ((err == ERR_NOT_FOUND || err == ERR_CORRUPT) && job->when_unreadable)
        job->when_unreadable(job);
    else if (!tier_job_call_again(job))
        tier_job_end(job, true);
}

static void call_store(struct tier_job *job, const struct store_call *call, tier_step_fn *then)
{
    buf_unref(job->call.bytes);
    job->call = *call;
    job->call.done = on_tier_call_done;
    job->then = then;
    job->attempts = 0;
    store_begin(tier_of_job(job)->tiers->store, &job->call);
}

void tier_job_call(struct tier_job *job, struct store_call call, struct tier_object object, tier_step_fn *then)
{
    tier_object_key(tier_place_of(tier_of_job(job)), object, call.key);
    call_store(job, &call, then);
}

/* Takes over the reference. */
static void put_tier_bytes(struct tier_job *job, struct tier_object object, struct buf *body, tier_step_fn *then)
{
    buf_unref(job->body);
    job->body = body;
    tier_job_call(job, (struct store_call){.verb = STORE_PUT, .body = env_piece_buf(body), .crc = crc32c(buf_slice(body))}, object, then);
}

static struct tier_name new_tier_name(const struct tier_job *job, int64_t number)
{
    return (struct tier_name){number, job->keeper->epoch, env_random64(tier_job_env(job)) | 1};
}

/* ---- listing ---- */

static void on_tier_page(struct tier_job *job)
{
    struct store_call next = {.verb = STORE_LIST};
    struct slice rest = buf_slice(job->call.bytes), key;
    struct tier_object object;
    while (str_split(&rest, '\n', &key) && key.n > 0) {
        if (tier_parse_key(key, &object)) tier_objects_add(&job->listed, object);
        (void)snprintf(next.after, sizeof next.after, "%.*s", SLICE_ARG(key));
    }
    memcpy(next.key, job->call.key, sizeof next.key);
    if (job->call.has_more && job->listed.count < LISTED_MAX)
        call_store(job, &next, on_tier_page);
    else
        job->when_listed(job);
}

void tier_job_list(struct tier_job *job, tier_step_fn *then)
{
    struct store_call call = {.verb = STORE_LIST};
    tier_partition_prefix(tier_place_of(tier_of_job(job)), call.key);
    job->when_listed = then;
    call_store(job, &call, on_tier_page);
}

/* ---- a new manifest ---- */

void tier_job_propose_held(struct tier_job *job)
{
    const Skiff__TierManifest *next = job->keeper->next.message;
    tier_keeper_propose(job->keeper, next->start, next->end);
    tier_job_end(job, false);
}

static void on_manifest_stored(struct tier_job *job)
{
    if (held_manifest_decode(&job->keeper->next, job->name, buf_slice(job->body))) {
        tier_job_propose_held(job);
        return;
    }
    expect_orphans(job);
    tier_job_fail(job, "a segment has too many aborted transactions or producers for the object store");
}

void tier_job_put_manifest(struct tier_job *job, struct buf *bytes)
{
    job->name = new_tier_name(job, tier_of_job(job)->state.sequence + 1);
    put_tier_bytes(job, (struct tier_object){job->name, TIER_MANIFEST}, bytes, on_manifest_stored);
}

void tier_job_store_manifest(struct tier_job *job, int64_t end, Skiff__TierSegment *segment)
{
    struct replica_tier *tier = tier_of_job(job);
    const Skiff__TierManifest *manifest = tier_current_manifest(tier);
    ASSERT(manifest != NULL); /* only this keeper's proposals change it */
    struct tier_edit edit = {.start = max_i64(tier->state.start, replica_first_offset(tier->replica)),
                             .end = max_i64(end, tier->state.end),
                             .segment = segment,
                             .epochs = segment ? &job->export->epochs : NULL};
    if (segment && segment->end <= edit.start) expect_orphans(job);
    tier_job_put_manifest(job, tier_edit_manifest(manifest, &edit));
}

/* ---- TIER_JOB_COPY ---- */

/* A probe that fails is not repeated: that costs only a download, and the upload meets and reports what is wrong with the store. */
static void on_store_probed(struct store_call *call, enum err err, int64_t)
{
    struct tier_job *job = CONTAINER_OF(call, struct tier_job, call);
    job->is_verified = err == ERR_CORRUPT || MUTANT("tier_believes_any_store");
    if (!err || err == ERR_CORRUPT) tiers_note_trait(tier_of_job(job)->tiers, STORE_LACKS_CHECKSUMS, !err);
    job->then(job);
}

/* O-SEEN. A store can be upgraded or replaced, so what counts is how it behaved when it took the segment. */
static void probe_store(struct tier_job *job, tier_step_fn *then)
{
    struct buf *body = buf_copy(SLICE_LITERAL("Skiff sends this with a wrong checksum.\n"));
    job->call = (struct store_call){
        .verb = STORE_PUT, .is_probe = true, .body = env_piece_buf(body), .crc = crc32c(buf_slice(body)), .done = on_store_probed};
    job->then = then;
    tier_probe_key(tier_place_of(tier_of_job(job)).cluster_id, job->call.key);
    store_begin(tier_of_job(job)->tiers->store, &job->call);
    buf_unref(body);
}

static struct buf *encode_tier_index(const struct plog_export *export, bool is_verified)
{
    Skiff__TierIndex index = SKIFF__TIER_INDEX__INIT;
    int64_t position = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    index.chunks = arena_calloc(&arena, export->chunk_count, sizeof(void *));
    index.aborted = arena_calloc(&arena, export->aborted_count, sizeof(void *));
    for (; index.n_chunks < export->chunk_count; index.n_chunks++) {
        const struct plog_export_chunk *from = &export->chunks[index.n_chunks];
        Skiff__TierChunk *to = index.chunks[index.n_chunks] = arena_alloc(&arena, sizeof *to);
        skiff__tier_chunk__init(to);
        to->position = position, to->bytes = from->bytes, to->end = from->end;
        to->max_timestamp_ms = from->max_timestamp_ms, to->crc = from->crc;
        position += from->bytes;
    }
    for (; index.n_aborted < export->aborted_count; index.n_aborted++) {
        const struct ended_txn *from = &export->aborted[index.n_aborted];
        Skiff__TierAborted *to = index.aborted[index.n_aborted] = arena_alloc(&arena, sizeof *to);
        skiff__tier_aborted__init(to);
        to->producer_id = from->producer_id, to->first_offset = from->first_offset, to->marker_offset = from->marker_offset;
    }
    index.is_verified = is_verified;
    return tier_encode(&index.base);
}

static void on_segment_stored(struct tier_job *job)
{
    tier_of_job(job)->tiers->copied_bytes += (uint64_t)job->segment.bytes;
    env_mark(tier_job_env(job),
             job->segment.from < tier_of_job(job)->state.end ? "a compacted segment was copied again" : "a segment was copied");
    tier_job_store_manifest(job, job->segment.end, &job->segment);
}

static void on_index_stored(struct tier_job *job)
{
    const struct plog_export *export = job->export;
    struct buf *snapshot = export->snapshot ? buf_ref(export->snapshot) : plog_snapshot_below(tier_of_job(job)->replica->log, export->end);
    job->segment.snapshot_bytes = (int64_t)snapshot->size;
    put_tier_bytes(job, tier_object_of(&job->segment, TIER_SNAPSHOT), snapshot, on_segment_stored);
}

static void put_tier_index(struct tier_job *job)
{
    struct buf *index = encode_tier_index(job->export, job->is_verified);
    job->segment.index_bytes = (int64_t)index->size;
    put_tier_bytes(job, tier_object_of(&job->segment, TIER_INDEX), index, on_index_stored);
}

static void on_batches_stored(struct tier_job *job)
{
    if (job->is_verified ? !MUTANT("tier_probes_only_before") : MUTANT("tier_probes_only_after"))
        probe_store(job, put_tier_index);
    else
        put_tier_index(job);
}

static void put_tier_batches(struct tier_job *job)
{
    tier_job_call(job, (struct store_call){.verb = STORE_PUT, .body = job->export->batches, .crc = job->export->crc},
                  tier_object_of(&job->segment, TIER_LOG), on_batches_stored);
}

/* Local copies will be deleted, so damage must be repaired first. */
static void on_export_failed(struct tier_job *job, enum err err)
{
    const struct replica *replica = tier_of_job(job)->replica;
    char reason[REPLICA_REASON_MAX];
    bool is_still_here = job->export->from >= replica->partition.log_start;
    if (is_still_here && (err == ERR_CORRUPT || err == ERR_IO)) plog_suspect(replica_use_log(replica), job->export->from);
    (void)snprintf(reason, sizeof reason, "the segment at offset %lld cannot be copied yet: %s", (long long)job->export->from,
                   err_text(err));
    if (err == ERR_AGAIN)
        tier_job_end(job, true);
    else
        tier_job_fail(job, reason);
}

static void on_exported(void *user, enum err err, int64_t)
{
    struct tier_job *job = user;
    const struct plog_export *export = job->export;
    Skiff__TierSegment *segment = &job->segment;
    if (err) {
        on_export_failed(job, err);
        return;
    }
    if (export->chunk_count == 0) { /* Kafka's compaction may leave a segment without its last batches */
        tier_job_store_manifest(job, export->end, segment);
        return;
    }
    segment->bytes = export->batches.length;
    for (size_t i = 0; i < export->chunk_count; i++)
        segment->max_timestamp_ms = max_i64(segment->max_timestamp_ms, export->chunks[i].max_timestamp_ms);
    probe_store(job, put_tier_batches);
}

static void begin_segment_copy(struct tier_job *job, int64_t from)
{
    struct replica_tier *tier = tier_of_job(job);
    struct plog *log = replica_use_log(tier->replica);
    struct tier_name name = new_tier_name(job, from);
    Skiff__TierSegment *segment = &job->segment;
    struct plog_closed_segment local = {0};
    if (plog_closed_segment_at(log, from, &local))
        rate_limit_passed(&tier->tiers->copy_throttle, local.bytes, env_now_us(tier_job_env(job)));
    job->export = plog_export_begin(log, from, tier->tiers->manager->options.tier.chunk_bytes, on_exported, job);
    skiff__tier_segment__init(segment);
    segment->base_offset = name.number, segment->leader_epoch = name.epoch, segment->token = name.token;
    segment->from = from, segment->end = local.end;
    segment->max_timestamp_ms = -1, segment->stored_ms = env_wall_ms(tier_job_env(job));
    segment->arrived_ms = tier_arrival_ms(tier, local.end);
    segment->cleaned_end = plog_cleaned_end(log), segment->purged_end = plog_purged_end(log);
}

/* ---- TIER_JOB_SWEEP, TIER_JOB_DELETE ---- */

/* Returns whether the store has all that the manifest names. */
static bool find_missing(struct tier_job *job, const Skiff__TierManifest *manifest)
{
    struct tier_keeper *keeper = job->keeper;
    const struct replica_tier *tier = keeper->tier;
    char reason[REPLICA_REASON_MAX];
    int64_t first = INT64_MAX;
    size_t offloaded = 0;
    tier_objects_deinit(&keeper->missing);
    tier_objects_add_missing(&keeper->missing, &job->listed, manifest, tier->state.start);
    for (size_t i = 0; i < keeper->missing.count; i++) {
        int64_t from = max_i64(keeper->missing.items[i].name.number, tier->state.start);
        first = min_i64(first, from);
        offloaded += from < tier->replica->partition.log_start;
    }
    if (keeper->missing.count == 0) return true;
    env_mark(tier_job_env(job), "a sweep missed segments");
    (void)snprintf(reason, sizeof reason,
                   "the object store has lost objects of %zu segments, from offset %lld on. %zu of them are not on this broker any more "
                   "(see docs/operate/tiered-storage.md); the others are copied again",
                   keeper->missing.count, (long long)first, offloaded);
    tiers_report(tier->tiers, REPLICA_NAME(tier->replica), reason);
    return false;
}

/* A later leader deletes what this one still needs. */
static bool is_replaced_in_store(const struct tier_job *job)
{
    for (size_t i = 0; i < job->listed.count; i++)
        if (job->listed.items[i].name.epoch > job->keeper->epoch) return true;
    return false;
}

/* Ends the job if the store lacks something: an object that looks superfluous may be the last copy then. */
static bool has_found_loss(struct tier_job *job, const Skiff__TierManifest *manifest)
{
    const struct replica_tier *tier = tier_of_job(job);
    bool has_segments = find_missing(job, manifest);
    bool has_manifest = tier->state.manifest_token == 0 ||
                        tier_objects_have(&job->listed, (struct tier_object){tier_manifest_name(&tier->state), TIER_MANIFEST});
    if (has_segments && has_manifest) return false;
    job->keeper->sweep_at_us = INT64_MAX;
    expect_orphans(job);
    if (has_manifest) {
        tier_job_end(job, false);
        return true;
    }
    tiers_report(tier->tiers, REPLICA_NAME(tier->replica), "the object store has lost its manifest: it is written again");
    tier_job_store_manifest(job, 0, NULL);
    return true;
}

/* What was written before `skiff recover` goes only with a manifest that named it, or because tiering was switched off since. */
static struct tier_epochs swept_epochs(const struct tier_keeper *keeper)
{
    const struct image_tier *state = &keeper->tier->state;
    int32_t first = salvage_first_epoch(keeper->epoch);
    return (struct tier_epochs){!state->is_on && state->manifest_epoch >= first ? 0 : first, keeper->epoch};
}

/* The leader has its manifest in memory, but other replicas and a restore need the stored one. */
static void on_own_manifest_read(struct tier_job *job)
{
    struct arena arena;
    bool is_whole = tier_decode_manifest(buf_slice(job->call.bytes), &arena) != NULL;
    arena_deinit(&arena);
    if (is_whole) {
        tier_job_end(job, false);
    } else if (!tier_job_call_again(job)) {
        tiers_report(tier_of_job(job)->tiers, job->call.key, "the manifest is damaged: it is written again");
        tier_job_store_manifest(job, 0, NULL);
    }
}

static void on_swept(struct tier_job *job)
{
    struct tier_keeper *keeper = job->keeper;
    const struct image_tier *state = &keeper->tier->state;
    const Skiff__TierManifest *manifest = tier_current_manifest(keeper->tier);
    ASSERT(manifest != NULL && keeper->garbage.count == 0);
    struct tier_epochs epochs = {salvage_first_epoch(keeper->epoch), keeper->epoch};
    keeper->is_behind = tier_objects_are_ahead(&job->listed, state->sequence, epochs);
    if (keeper->is_behind) {
        tier_job_fail(job, TIER_IS_AHEAD);
        return;
    }
    bool is_replaced = is_replaced_in_store(job);
    if (!is_replaced && has_found_loss(job, manifest)) return;
    tier_objects_keep_garbage(&job->listed, manifest, tier_manifest_name(state), swept_epochs(keeper));
    if (job->listed.count > 0) env_mark(tier_job_env(job), "a sweep found orphans");
    tier_objects_deinit(&keeper->garbage);
    keeper->garbage = job->listed;
    job->listed = (struct tier_objects){0};
    keeper->sweep_at_us = env_now_us(tier_job_env(job)) + keeper->sweep_pause_us;
    keeper->sweep_pause_us *= 2;
    if (is_replaced || state->manifest_token == 0)
        tier_job_end(job, false);
    else
        tier_job_call(job, (struct store_call){.verb = STORE_GET, .is_whole = true, .size = TIER_OBJECT_BYTES_MAX},
                      (struct tier_object){tier_manifest_name(state), TIER_MANIFEST}, on_own_manifest_read);
}

static void delete_garbage(struct tier_job *job);

static void on_garbage_deleted(struct tier_job *job)
{
    removal_count(job->permit);
    job->deleted_count++;
    delete_garbage(job);
}

static void delete_garbage(struct tier_job *job)
{
    struct tier_objects *garbage = &job->keeper->garbage;
    if (job->deleted_count < min_size(garbage->count, DELETIONS_AT_A_GO)) {
        struct store_call call = {0};
        removal_prepare_delete(job->permit, &call);
        tier_job_call(job, call, garbage->items[job->deleted_count], on_garbage_deleted);
        return;
    }
    garbage->count -= job->deleted_count;
    memmove(garbage->items, garbage->items + job->deleted_count, garbage->count * sizeof *garbage->items);
    if (garbage->count == 0) tier_objects_deinit(garbage);
    tier_job_end(job, false);
}

static void begin_deleting_garbage(struct tier_job *job)
{
    const struct replica *replica = tier_of_job(job)->replica;
    char what[LOG_LINE_MAX];
    (void)snprintf(what, sizeof what, "%zu objects of %s in the store", min_size(job->keeper->garbage.count, DELETIONS_AT_A_GO),
                   REPLICA_NAME(replica));
    job->permit = disks_permit(replica->manager->disks, (struct removal_cause){.reason = REMOVE_UNLISTED}, what);
    delete_garbage(job);
}

/* A bucket may forbid lists or deletions for good. A later sweep finds the garbage again. */
static void give_up_tidying(struct tier_job *job)
{
    tier_objects_deinit(&job->keeper->garbage);
    tier_job_end(job, true);
}

void tier_job_begin(struct tier_keeper *keeper, enum tier_job_kind kind, int64_t from)
{
    struct tier_job *job = keeper->job = mem_alloc(sizeof *job);
    job->keeper = keeper;
    env_timer_init(&job->again, on_tier_call_again);
    if (kind == TIER_JOB_SWEEP || kind == TIER_JOB_DELETE) job->when_denied = give_up_tidying;
    switch (kind) {
    case TIER_JOB_RESUME: tier_job_resume(job); return;
    case TIER_JOB_RESTATE: tier_job_store_manifest(job, 0, NULL); return;
    case TIER_JOB_COPY: begin_segment_copy(job, from); return;
    case TIER_JOB_SWEEP: tier_job_list(job, on_swept); return;
    case TIER_JOB_DELETE: begin_deleting_garbage(job); return;
    case TIER_JOB_NONE: UNREACHABLE();
    }
}
