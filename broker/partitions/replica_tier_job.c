/* The jobs of a keeper (tier_internal.h). A job is a chain of calls to the store. One that writes a manifest ends with a proposal. */
#include "broker/log/damage.h"
#include "broker/partitions/tier_internal.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define CALL_ATTEMPTS     5 /* so that one refusal does not throw away the upload of a large segment */
#define LISTED_MAX        ((size_t)4 * TIER_SEGMENTS_MAX)
#define DELETIONS_AT_A_GO 100 /* then other partitions get their turn */

typedef void tier_step_fn(struct tier_job *job);

struct tier_job {
    struct tier_keeper *keeper;
    struct store_call call;
    tier_step_fn *then; /* follows when the call has succeeded */
    uint32_t attempts;
    struct env_timer again;
    struct buf *body;
    struct tier_objects listed;
    tier_step_fn *when_listed;
    struct tier_name name; /* of the manifest that is read or written */
    size_t deleted_count;
    struct plog_export *export;
    Skiff__TierSegment segment;
};

static struct replica_tier *tier_of_job(const struct tier_job *job) { return job->keeper->tier; }
static struct env *tier_job_env(const struct tier_job *job) { return tier_of_job(job)->tiers->manager->env; }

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
    plog_export_end(job->export);
    mem_free(job);
    keeper->job = NULL;
}

static void end_tier_job(struct tier_job *job, bool has_failed)
{
    struct tier_keeper *keeper = job->keeper;
    tier_job_cancel(keeper);
    tier_keeper_on_job_end(keeper, has_failed);
}

static void fail_tier_job(struct tier_job *job, const char *reason)
{
    tiers_report(tier_of_job(job)->tiers, REPLICA_NAME(tier_of_job(job)->replica), reason);
    end_tier_job(job, true);
}

/* The job may leave objects that no manifest names. */
static void expect_orphans(struct tier_job *job)
{
    struct tier_keeper *keeper = job->keeper;
    keeper->sweep_pause_us = TIER_GRACE_INTERVALS * tier_interval_us(keeper->tier->tiers);
    keeper->sweep_at_us = min_i64(keeper->sweep_at_us, env_now_us(tier_job_env(job)) + keeper->sweep_pause_us);
}

static void on_tier_call_again(struct env_timer *timer, int64_t now_us)
{
    (void)now_us;
    struct tier_job *job = CONTAINER_OF(timer, struct tier_job, again);
    store_begin(tier_of_job(job)->tiers->store, &job->call);
}

static void on_tier_call_done(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_job *job = CONTAINER_OF(call, struct tier_job, call);
    if (!err) {
        job->then(job);
        return;
    }
    tiers_report(tier_of_job(job)->tiers, call->key, call->reason);
    if (call->verb == STORE_PUT) expect_orphans(job);
    if (job->attempts + 1 < CALL_ATTEMPTS)
        env_timer_set(tier_job_env(job), &job->again, now_us + tier_backoff_us(job->attempts++));
    else
        end_tier_job(job, true);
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

static void call_for_object(struct tier_job *job, struct store_call call, struct tier_object object, tier_step_fn *then)
{
    tier_object_key(tier_place_of(tier_of_job(job)), object, call.key);
    call_store(job, &call, then);
}

/* Takes over the reference. */
static void put_tier_bytes(struct tier_job *job, struct tier_object object, struct buf *body, tier_step_fn *then)
{
    buf_unref(job->body);
    job->body = body;
    call_for_object(job, (struct store_call){.verb = STORE_PUT, .body = env_piece_buf(body), .crc = crc32c(buf_slice(body))}, object, then);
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

static void list_tier_objects(struct tier_job *job, tier_step_fn *then)
{
    struct store_call call = {.verb = STORE_LIST};
    tier_partition_prefix(tier_place_of(tier_of_job(job)), call.key);
    job->when_listed = then;
    call_store(job, &call, on_tier_page);
}

/* ---- a new manifest ---- */

static void propose_held_manifest(struct tier_job *job)
{
    const Skiff__TierManifest *next = job->keeper->next.message;
    tier_keeper_propose(job->keeper, next->start, next->end);
    end_tier_job(job, false);
}

static void on_manifest_stored(struct tier_job *job)
{
    if (held_manifest_decode(&job->keeper->next, job->name, buf_slice(job->body))) {
        propose_held_manifest(job);
        return;
    }
    expect_orphans(job);
    fail_tier_job(job, "a segment has too many aborted transactions or producers for the object store");
}

static void store_manifest(struct tier_job *job, int64_t end, Skiff__TierSegment *segment)
{
    struct replica_tier *tier = tier_of_job(job);
    const Skiff__TierManifest *manifest = tier_current_manifest(tier);
    ASSERT(manifest != NULL); /* only this keeper's proposals change it */
    struct tier_edit edit = {.start = max_i64(tier->state.start, replica_first_offset(tier->replica)),
                             .end = max_i64(end, tier->state.end),
                             .segment = segment,
                             .epochs = segment ? &job->export->epochs : NULL};
    if (segment && segment->end <= edit.start) expect_orphans(job);
    job->name = new_tier_name(job, tier->state.sequence + 1);
    put_tier_bytes(job, (struct tier_object){job->name, TIER_MANIFEST}, tier_edit_manifest(manifest, &edit), on_manifest_stored);
}

/* ---- TIER_JOB_RESUME ---- */

static void try_newest_manifest(struct tier_job *job);

static void on_newer_manifest(struct tier_job *job)
{
    struct replica_tier *tier = tier_of_job(job);
    struct held_manifest *next = &job->keeper->next;
    bool is_sound = held_manifest_decode(next, job->name, buf_slice(job->call.bytes));
    /* The bytes may have changed on their way. If an older manifest were taken, the next sweep would delete what only this one names. */
    if (!is_sound && ++job->attempts < CALL_ATTEMPTS) {
        tiers_report(tier->tiers, job->call.key, "the manifest is damaged");
        buf_unref(job->call.bytes);
        job->call.bytes = NULL;
        env_timer_set(tier_job_env(job), &job->again, env_now_us(tier_job_env(job)) + tier_backoff_us(job->attempts));
        return;
    }
    bool is_whole = is_sound && tier_objects_cover(&job->listed, next->message);
    bool is_here = is_whole && next->message->end <= replica_visible_end(tier->replica, false);
    if (!is_here) held_manifest_clear(next);
    if (!is_whole) {
        try_newest_manifest(job);
    } else if (!is_here) {
        fail_tier_job(job, "the object store has records above this log's high watermark, of which the metadata does not know");
    } else {
        log_line(env_logger(tier_job_env(job)), LOG_WARN, "tier",
                 "%s: the object store has a newer manifest than the metadata: going on from it", REPLICA_NAME(tier->replica));
        env_mark(tier_job_env(job), "a leader adopted a manifest");
        job->keeper->sweep_at_us = 0;
        held_manifest_clear(&tier->manifest); /* the sweep finds the garbage, not a comparison with an unrelated manifest */
        propose_held_manifest(job);
    }
}

/* `skiff recover` may have set the metadata back. Without this the records that were copied since would be swept away. */
static void try_newest_manifest(struct tier_job *job)
{
    struct replica_tier *tier = tier_of_job(job);
    int64_t local_start = tier->replica->partition.log_start;
    while (!MUTANT("tier_adopts_nothing") && tier_objects_take_newest(&job->listed, &job->name)) {
        if (job->name.number <= tier->state.sequence) continue;
        struct store_call call = {.verb = STORE_GET, .is_whole = true, .size = TIER_OBJECT_BYTES_MAX};
        call_for_object(job, call, (struct tier_object){job->name, TIER_MANIFEST}, on_newer_manifest);
        return;
    }
    if (!tier->state.is_on) {
        /* Nothing is written before the metadata knows, so that the deletion of the topic finds it. */
        tier_keeper_propose(job->keeper, local_start, local_start);
        end_tier_job(job, false);
    } else if (tier_current_manifest(tier)) {
        store_manifest(job, local_start, NULL);
    } else {
        fail_tier_job(job, "the object store lacks its manifest. Check remote.log.storage.url; see docs/TIERED.md if the objects are lost");
    }
}

/* ---- TIER_JOB_COPY ---- */

static struct buf *encode_tier_index(const struct plog_export *export)
{
    Skiff__TierIndex index = SKIFF__TIER_INDEX__INIT;
    struct arena arena;
    int64_t position = 0;
    arena_init(&arena, SIZE_MAX);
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
    struct buf *encoded = tier_encode(&index.base);
    arena_deinit(&arena);
    return encoded;
}

static void on_segment_stored(struct tier_job *job)
{
    tier_of_job(job)->tiers->copied_bytes += (uint64_t)job->segment.bytes;
    env_mark(tier_job_env(job),
             job->segment.from < tier_of_job(job)->state.end ? "a compacted segment was copied again" : "a segment was copied");
    store_manifest(job, job->segment.end, &job->segment);
}

static void on_index_stored(struct tier_job *job)
{
    const struct plog_export *export = job->export;
    struct buf *snapshot = export->snapshot ? buf_ref(export->snapshot) : plog_snapshot_below(tier_of_job(job)->replica->log, export->end);
    job->segment.snapshot_bytes = (int64_t)snapshot->size;
    put_tier_bytes(job, tier_object_of(&job->segment, TIER_SNAPSHOT), snapshot, on_segment_stored);
}

static void on_batches_stored(struct tier_job *job)
{
    struct buf *index = encode_tier_index(job->export);
    job->segment.index_bytes = (int64_t)index->size;
    put_tier_bytes(job, tier_object_of(&job->segment, TIER_INDEX), index, on_index_stored);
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
        end_tier_job(job, true);
    else
        fail_tier_job(job, reason);
}

static void on_exported(void *user, enum err err, int64_t now_us)
{
    (void)now_us;
    struct tier_job *job = user;
    const struct plog_export *export = job->export;
    Skiff__TierSegment *segment = &job->segment;
    if (err) {
        on_export_failed(job, err);
        return;
    }
    if (export->chunk_count == 0) { /* Kafka's compaction may leave a segment without its last batches */
        store_manifest(job, export->end, segment);
        return;
    }
    segment->bytes = export->batches.length;
    for (size_t i = 0; i < export->chunk_count; i++)
        segment->max_timestamp_ms = max_i64(segment->max_timestamp_ms, export->chunks[i].max_timestamp_ms);
    call_for_object(job, (struct store_call){.verb = STORE_PUT, .body = export->batches, .crc = export->crc},
                    tier_object_of(segment, TIER_LOG), on_batches_stored);
}

static void begin_segment_copy(struct tier_job *job, int64_t from)
{
    struct replica_tier *tier = tier_of_job(job);
    struct plog *log = replica_use_log(tier->replica);
    struct tier_name name = new_tier_name(job, from);
    Skiff__TierSegment *segment = &job->segment;
    struct plog_closed_segment local = {0};
    if (plog_closed_segment_at(log, from, &local))
        replica_throttle_passed(&tier->tiers->copy_throttle, local.bytes, env_now_us(tier_job_env(job)));
    job->export = plog_export_begin(log, from, tier->tiers->manager->options.tier.chunk_bytes, on_exported, job);
    skiff__tier_segment__init(segment);
    segment->base_offset = name.number, segment->leader_epoch = name.epoch, segment->token = name.token;
    segment->from = from, segment->end = local.end;
    segment->max_timestamp_ms = -1, segment->stored_ms = env_wall_ms(tier_job_env(job));
    segment->cleaned_end = plog_cleaned_end(log), segment->purged_end = plog_purged_end(log);
}

/* ---- TIER_JOB_SWEEP, TIER_JOB_DELETE ---- */

static void on_swept(struct tier_job *job)
{
    struct tier_keeper *keeper = job->keeper;
    const Skiff__TierManifest *manifest = tier_current_manifest(keeper->tier);
    ASSERT(manifest != NULL && keeper->garbage.count == 0);
    tier_objects_keep_garbage(&job->listed, manifest, tier_manifest_name(&keeper->tier->state), keeper->epoch);
    if (job->listed.count > 0) env_mark(tier_job_env(job), "a sweep found orphans");
    tier_objects_deinit(&keeper->garbage);
    keeper->garbage = job->listed;
    job->listed = (struct tier_objects){0};
    keeper->sweep_at_us = env_now_us(tier_job_env(job)) + keeper->sweep_pause_us;
    keeper->sweep_pause_us *= 2;
    end_tier_job(job, false);
}

static void delete_garbage(struct tier_job *job);

static void on_garbage_deleted(struct tier_job *job)
{
    job->deleted_count++;
    delete_garbage(job);
}

static void delete_garbage(struct tier_job *job)
{
    struct tier_objects *garbage = &job->keeper->garbage;
    if (job->deleted_count < min_size(garbage->count, DELETIONS_AT_A_GO)) {
        call_for_object(job, (struct store_call){.verb = STORE_DELETE}, garbage->items[job->deleted_count], on_garbage_deleted);
        return;
    }
    garbage->count -= job->deleted_count;
    memmove(garbage->items, garbage->items + job->deleted_count, garbage->count * sizeof *garbage->items);
    if (garbage->count == 0) tier_objects_deinit(garbage);
    end_tier_job(job, false);
}

void tier_job_begin(struct tier_keeper *keeper, enum tier_job_kind kind, int64_t from)
{
    struct tier_job *job = keeper->job = mem_alloc(sizeof *job);
    job->keeper = keeper;
    env_timer_init(&job->again, on_tier_call_again);
    switch (kind) {
    case TIER_JOB_RESUME: list_tier_objects(job, try_newest_manifest); return;
    case TIER_JOB_RESTATE: store_manifest(job, 0, NULL); return;
    case TIER_JOB_COPY: begin_segment_copy(job, from); return;
    case TIER_JOB_SWEEP: list_tier_objects(job, on_swept); return;
    case TIER_JOB_DELETE: delete_garbage(job); return;
    case TIER_JOB_NONE: UNREACHABLE();
    }
}
