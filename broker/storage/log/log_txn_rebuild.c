/* Makes a doubted index of aborted transactions again (abort_index.h), while the log is in use.
 *
 * A transaction may begin many segments before its marker. So the job begins at the nearest segment that has a producer snapshot, and moves
 * on from segment to segment. In a compacted log it begins at the first one: a patch may bring back batches that no snapshot has seen.
 *
 * The same walk makes a doubted state of the producers again. It then goes on to the log end, and leaves the indexes to later jobs. */
#include "broker/storage/log/damage_internal.h"

#include "common/checked.h"
#include "common/mem.h"

struct abort_rebuild {
    struct care_job job;
    int64_t wanted; /* base offset of the doubted segment */
    bool is_for_producers, has_met_txn;
    int64_t now_us; /* for the ages of the producers */
    struct env_file *snapshot;
    int64_t snapshot_bytes;
    struct producer_state producers;
    /* Of the segment that the job is at. */
    struct batch_walk walk;
    bool was_closed;
    int64_t step_end; /* a position */
    struct writer entries;
    bool is_good; /* what the last chore has read */
};

static struct abort_rebuild *abort_rebuild_of(struct care_job *job) { return CONTAINER_OF(job, struct abort_rebuild, job); }
static uint32_t place_of_care_job(const struct care_job *job) { return plog_segment_at(job->log, job->segment->base_offset); }

static void destroy_abort_rebuild(struct care_job *job)
{
    struct abort_rebuild *r = abort_rebuild_of(job);
    env_file_unref(r->snapshot);
    producer_state_deinit(&r->producers);
    batch_walk_deinit(&r->walk);
    writer_deinit(&r->entries);
    mem_free(r);
}

/* ---- chores ---- */

static void read_rebuild_snapshot(void *rebuild)
{
    struct abort_rebuild *r = rebuild;
    struct buf *bytes = buf_create((size_t)r->snapshot_bytes);
    r->is_good = r->snapshot_bytes > 0 &&
                 env_pread_wait(r->job.env, r->snapshot, bytes->data, (size_t)r->snapshot_bytes, 0, &bytes->size) == ERR_OK &&
                 producer_snapshot_parse(&r->producers, buf_slice(bytes), r->now_us);
    buf_unref(bytes);
}

static bool take_rebuild_batch(struct abort_rebuild *r)
{
    struct batch_walk *walk = &r->walk;
    struct record_batch batch;
    struct producer_event event;
    const uint8_t *bytes = batch_walk_judge(walk, 0) == BATCH_GOOD ? batch_walk_bytes(walk, walk->position, walk->batch_size) : NULL;
    if (!bytes || record_batch_parse(slice_make(bytes, (size_t)walk->batch_size), &batch) != ERR_OK) return false;
    if (record_batch_forgets_producers(&batch)) producer_state_forget_all(&r->producers);
    if (!plog_producer_event(&batch, &event)) return batch_walk_step(walk);
    r->has_met_txn |= event.is_transactional;
    if (r->is_for_producers)
        (void)producer_state_append(&r->producers, &event, r->now_us);
    else
        abort_entries_add(&r->entries, producer_state_follow_txn(&r->producers, &event));
    return batch_walk_step(walk);
}

static void read_rebuild_batches(void *rebuild)
{
    struct abort_rebuild *r = rebuild;
    while (r->is_good && r->walk.position < r->step_end) r->is_good = take_rebuild_batch(r);
}

/* ---- the segments ---- */

static void begin_rebuild_walk(struct care_job *job);

static void leave_rebuilt_segment(struct care_job *job)
{
    const struct abort_rebuild *r = abort_rebuild_of(job);
    struct segment *next = r->was_closed ? job->log->segments[place_of_care_job(job) + 1] : NULL;
    bool goes_on = next && (r->is_for_producers || next->base_offset <= r->wanted || segment_doubts_aborts(next));
    enum err err = goes_on ? care_job_move(job, next) : ERR_OK;
    if (err || !goes_on)
        care_job_end(job, err);
    else
        begin_rebuild_walk(job);
}

/* On a full disk the entries are used from memory. */
static void install_rebuilt_aborts(struct care_job *job)
{
    struct abort_rebuild *r = abort_rebuild_of(job);
    struct file_set set;
    job->care->rebuilt_indexes++;
    env_mark(job->env, "log: an index of aborted transactions was made again");
    log_line(env_logger(job->env), LOG_INFO, "log", "%s/%020lld" ABORTS_SUFFIX " had no matching checksum, and is rebuilt from the batches",
             job->log->directory, (long long)job->segment->base_offset);
    segment_replace_aborts(job->segment, &r->entries, r->walk.next_offset);
    file_set_init(&set);
    enum err err = segment_write_aborts(job->segment, &set);
    if (!err) plog_update_abort_list(job->log);
    segment_update_cache(job->segment);
    if (err && err != ERR_NO_SPACE)
        care_job_end(job, err);
    else
        file_set_commit(&set, job->env, care_job_then(job, leave_rebuilt_segment));
    file_set_deinit(&set);
}

/* Steps over flaws that hide no record above the log start, and ends the next step at the next flaw. False: another flaw is in the way. */
static bool plan_rebuild_step(struct abort_rebuild *r)
{
    const struct segment_health *health = &r->job.segment->health;
    int64_t end = r->walk.size;
    for (uint32_t i = 0; i < health->flaw_count; i++) {
        const struct plog_flaw *flaw = &health->flaws[i];
        if (flaw->next_offset > max_i64(flaw->offset, r->job.log->start)) return false;
        if (flaw->position > r->walk.position) end = min_i64(end, flaw->position);
        if (flaw->position != r->walk.position) continue;
        if (flaw->next_offset > flaw->offset) producer_state_clear(&r->producers);
        batch_walk_jump(&r->walk, flaw->position + flaw->size, flaw->next_offset);
    }
    r->step_end = min_i64(end, r->walk.position + CARE_STEP_BYTES);
    return true;
}

static void continue_rebuild_walk(struct care_job *job);

/* With chores alone the job would never reach the end of a busy log. So the loop reads the last step, as far as the page cache has it. */
static void read_appended_batches(struct abort_rebuild *r)
{
    struct segment *segment = r->job.segment;
    struct batch_walk *walk = &r->walk;
    batch_walk_deinit(walk);
    walk->size = r->step_end = segment->size;
    walk->next_offset = segment->next_offset;
    walk->gaps_end = plog_tolerated_gaps_end(r->job.log);
    r->was_closed = segment->is_closed;
    if (!segment->file || walk->size - walk->position > CARE_STEP_BYTES) return;
    walk->file = segment->file;
    walk->may_wait = false;
    read_rebuild_batches(r);
    /* A chore meets any trouble again. */
    batch_walk_deinit(walk);
    walk->file = r->job.file;
    walk->may_wait = r->is_good = true;
    walk->err = ERR_OK;
}

static void catch_up_producers(struct care_job *job)
{
    struct abort_rebuild *r = abort_rebuild_of(job);
    struct plog *log = job->log;
    read_appended_batches(r);
    if (r->wanted != log->skipped_from) { /* a truncation has met older damage */
        care_job_end(job, ERR_AGAIN);
    } else if (r->walk.position < r->walk.size) {
        continue_rebuild_walk(job);
    } else if (job->segment->next_offset < plog_end(log)) {
        leave_rebuilt_segment(job);
    } else {
        if (r->has_met_txn) plog_use_txns(log);
        care_job_end(job, plog_replace_producers(log, &r->producers));
    }
}

static void continue_rebuild_walk(struct care_job *job)
{
    struct abort_rebuild *r = abort_rebuild_of(job);
    const struct batch_walk *walk = &r->walk;
    r->now_us = plog_producer_time_us(job->log);
    if (walk->err || !plan_rebuild_step(r)) {
        care_job_end(job, walk->err ? walk->err : ERR_CORRUPT);
    } else if (!r->is_good || (walk->position >= walk->size && batch_walk_ends_early(walk))) {
        plog_suspect(job->log, walk->base_offset);
        care_job_end(job, ERR_CORRUPT);
    } else if (walk->position < walk->size) {
        env_chore(job->env, care_job_then(job, continue_rebuild_walk), read_rebuild_batches, r);
    } else if (r->is_for_producers) {
        care_job_pause(job, 0, catch_up_producers);
    } else {
        care_job_pause(job, 0, segment_doubts_aborts(job->segment) ? install_rebuilt_aborts : leave_rebuilt_segment);
    }
}

static void begin_rebuild_walk(struct care_job *job)
{
    static const struct segment_index no_index;
    struct abort_rebuild *r = abort_rebuild_of(job);
    batch_walk_deinit(&r->walk);
    buf_unref(writer_take(&r->entries));
    r->walk = plog_walk_of(job->log, job->segment, job->file);
    r->walk.may_wait = true;
    r->walk.chunk_bytes = (size_t)CARE_STEP_BYTES;
    r->walk.epochs = NULL;
    r->walk.index = &no_index;
    r->was_closed = job->segment->is_closed;
    r->is_good = true;
    continue_rebuild_walk(job);
}

/* ---- where to begin ---- */

static void after_rebuild_snapshot(struct care_job *job);

static void try_rebuild_snapshot(struct care_job *job)
{
    struct abort_rebuild *r = abort_rebuild_of(job);
    env_file_unref(r->snapshot);
    r->snapshot = NULL;
    enum err err = care_job_open(job, ".snapshot", ENV_OPEN_READ, &r->snapshot);
    if (!err) err = env_file_size(r->snapshot, &r->snapshot_bytes);
    if (err || r->snapshot_bytes > PRODUCER_SNAPSHOT_BYTES_MAX) r->snapshot_bytes = 0;
    env_chore(job->env, care_job_then(job, after_rebuild_snapshot), read_rebuild_snapshot, r);
}

static void after_rebuild_snapshot(struct care_job *job)
{
    uint32_t place = place_of_care_job(job);
    if (abort_rebuild_of(job)->is_good || place == 0) {
        begin_rebuild_walk(job);
        return;
    }
    enum err err = care_job_move(job, job->log->segments[place - 1]);
    if (err)
        care_job_end(job, err);
    else
        try_rebuild_snapshot(job);
}

static enum err begin_rebuild(struct plog *log, struct segment *first, struct abort_rebuild wish, struct plog_care *care)
{
    struct abort_rebuild *r = mem_alloc(sizeof *r);
    *r = wish;
    r->job.destroy = destroy_abort_rebuild;
    r->now_us = plog_producer_time_us(log);
    producer_state_init(&r->producers, env_random64(log->shared->env));
    enum err err = care_job_begin(&r->job, log, first, ENV_OPEN_READ | ENV_OPEN_DIRECT, care);
    if (!err) try_rebuild_snapshot(&r->job);
    return err;
}

enum err plog_rebuild_aborts(struct plog *log, int64_t segment, struct plog_care *care)
{
    struct segment *first = log->segments[log->marks ? 0 : plog_segment_at(log, segment)];
    struct plog_flaw flaw;
    if (plog_next_flaw(log, first->base_offset, &flaw) && flaw.segment <= segment) return ERR_CORRUPT;
    return begin_rebuild(log, first, (struct abort_rebuild){.wanted = segment}, care);
}

enum err plog_remake_producers(struct plog *log, struct plog_care *care)
{
    struct segment *first = log->segments[plog_segment_at(log, log->skipped_from)];
    struct plog_flaw flaw;
    if (plog_is_busy(log)) return ERR_AGAIN;
    if (log->skipped_from < first->base_offset || log->skipped_from >= plog_end(log)) { /* the segment is gone */
        enum err err = plog_trust_producers(log);
        return err ? err : ERR_AGAIN;
    }
    if (plog_next_flaw(log, first->base_offset, &flaw)) return ERR_CORRUPT;
    return begin_rebuild(log, first, (struct abort_rebuild){.wanted = log->skipped_from, .is_for_producers = true}, care);
}
