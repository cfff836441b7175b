/* The steps of a cleaning. It first learns the keys of the dirty segments. Then it replaces the segments from the front of the log, a few
 * at a time. Exactly one thing is under way at any moment, a chore, a commit or a pause, and `then` is the step after it.
 *
 * The job knows segments only by their offsets. Whoever removes or changes one that it has yet to replace calls plog_stop_cleaning(). */
#include "broker/storage/log/clean_internal.h"

#include "broker/storage/log/damage.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define COMMIT_EVERY_BYTES ((int64_t)32 << 20) /* one commit of a whole segment would hold up the flushes of producers */
#define PASS_PIECE_MIN     ((size_t)256)
#define PASS_PIECE_MAX     ((size_t)16 << 20)
/* Segments are merged up to this size at most. Delete horizons make records longer, and the result must fit into a segment. */
#define MERGED_BYTES_MAX ((int64_t)1 << 30)

struct cleaning_job {
    struct plog *log; /* counted */
    struct plog_cleaning *cleaning;
    struct compaction *compaction; /* NULL: plog_cut_front() */
    struct segment_pass pass;
    struct producer_state kept_txns;
    int64_t from, to; /* the offsets of the segments in `pass` */
    bool has_new_files;
    int64_t uncommitted_bytes;
    enum err err; /* the first reason to end */
    void (*then)(struct cleaning_job *job);
    struct env_op op;
    struct env_timer pause;
    bool is_pausing;
};

/* ---- the end ---- */

static void drop_cleaning_target(struct cleaning_job *job)
{
    if (job->pass.target) segment_destroy(job->pass.target);
    job->pass.target = NULL;
}

static void drop_new_files(struct cleaning_job *job)
{
    if (job->has_new_files) plog_swap_cancel(job->log, job->from);
    job->has_new_files = false;
}

/* A chore. */
static void release_cleaning(void *arg)
{
    struct cleaning_job *job = arg;
    segment_pass_close(&job->pass);
    if (job->compaction) compaction_destroy(job->compaction);
    job->compaction = NULL;
}

void plog_abandon_cleaning(struct plog_cleaning *cleaning)
{
    struct cleaning_job *job = cleaning->job;
    if (!job) return;
    env_timer_clear(job->log->shared->env, &job->pause);
    release_cleaning(job);
    drop_cleaning_target(job);
    cleaning->job = job->log->cleaning = NULL;
    plog_unref(job->log);
    producer_state_deinit(&job->kept_txns);
    mem_free(job);
}

static void on_cleaning_released(struct env_op *op, enum err err, int64_t now_us)
{
    struct cleaning_job *job = CONTAINER_OF(op, struct cleaning_job, op);
    struct plog_cleaning *cleaning = job->cleaning;
    (void)err;
    enum err result = job->log->is_failed ? ERR_IO : job->err;
    plog_abandon_cleaning(cleaning);
    cleaning->done(cleaning, result, now_us);
}

static void end_cleaning(struct cleaning_job *job, enum err err)
{
    if (!job->err) job->err = err;
    drop_new_files(job);
    job->op.done = on_cleaning_released;
    env_chore(job->log->shared->env, &job->op, release_cleaning, job);
}

/* Ends the cleaning if an operation on the log's files has failed. */
static bool ends_cleaning(struct cleaning_job *job, enum err err)
{
    if (err) end_cleaning(job, plog_check(job->log, err));
    return err != ERR_OK;
}

/* ---- waiting ---- */

static void resume_cleaning(struct cleaning_job *job)
{
    if (job->err || job->log->is_failed)
        end_cleaning(job, ERR_IO);
    else
        job->then(job);
}

static void on_cleaning_op(struct env_op *op, enum err err, int64_t)
{
    struct cleaning_job *job = CONTAINER_OF(op, struct cleaning_job, op);
    if (err) plog_fail(job->log, err);
    resume_cleaning(job);
}

static void on_cleaning_pause(struct env_timer *timer, int64_t)
{
    struct cleaning_job *job = CONTAINER_OF(timer, struct cleaning_job, pause);
    job->is_pausing = false;
    resume_cleaning(job);
}

static void clean_in_chore(struct cleaning_job *job, void (*chore)(void *pass), void (*then)(struct cleaning_job *job))
{
    job->then = then;
    env_chore(job->log->shared->env, &job->op, chore, &job->pass);
}

/* Commits the files and the log's directory. */
static void commit_cleaning(struct cleaning_job *job, struct env_file *const *files, size_t count, void (*then)(struct cleaning_job *job))
{
    const char *directory = job->log->directory;
    job->then = then;
    job->uncommitted_bytes = 0;
    env_commit(job->log->shared->env, &job->op, files, count, &directory, 1);
}

/* ---- the swap ---- */

static void begin_next_pass(struct cleaning_job *job);
static void succeed_cleaning(struct cleaning_job *job);

static void leave_pass(struct cleaning_job *job)
{
    drop_new_files(job);
    drop_cleaning_target(job);
    job->from = job->to;
    clean_in_chore(job, segment_pass_close, job->compaction ? begin_next_pass : succeed_cleaning);
}

/* Without a compaction the job cuts off what lies below the log start. The job's owner logs the result. */
static struct removal_permit permit_swap(const struct cleaning_job *job)
{
    struct plog *log = job->log;
    struct removal_cause cause = {job->compaction ? REMOVE_COMPACTED : REMOVE_LOG_START, log->start, .has_own_line = true};
    struct removal_range range = plog_range_of(log, plog_segment_at(log, job->from), plog_segment_at(log, job->to - 1) + 1);
    if (!job->compaction) range.end = job->pass.kept_from;
    return plog_permit(log, cause, range);
}

static void finish_swap(struct cleaning_job *job)
{
    if (ends_cleaning(job, plog_swap_finish(job->log, permit_swap(job), job->pass.target))) return;
    job->pass.target = NULL;
    job->has_new_files = false;
    commit_cleaning(job, NULL, 0, leave_pass);
}

static void decide_swap(struct cleaning_job *job)
{
    if (!ends_cleaning(job, plog_swap_decide(job->log, job->pass.target))) commit_cleaning(job, NULL, 0, finish_swap);
}

static void prepare_swap(struct cleaning_job *job)
{
    struct file_set set;
    ASSERT(job->pass.target && job->pass.target->next_offset == job->to);
    file_set_init(&set);
    if (!MUTANT("swap_before_commit")) file_set_add_file(&set, job->pass.file);
    if (!ends_cleaning(job, plog_swap_prepare(job->log, job->pass.target, &set)))
        commit_cleaning(job, set.files, set.file_count, decide_swap);
    file_set_deinit(&set);
}

/* ---- a pass ---- */

static void after_pass_step(struct cleaning_job *job);

static void continue_pass(struct cleaning_job *job)
{
    const struct segment_pass *pass = &job->pass;
    if (pass->is_over && pass->target) job->cleaning->bytes_after += pass->target->size;
    if (pass->is_over && pass->is_changed)
        prepare_swap(job);
    else if (pass->is_over)
        leave_pass(job);
    else if (job->uncommitted_bytes >= COMMIT_EVERY_BYTES)
        commit_cleaning(job, &pass->file, 1, continue_pass);
    else
        clean_in_chore(job, segment_pass_step, after_pass_step);
}

static void after_pass_step(struct cleaning_job *job)
{
    const struct segment_pass *pass = &job->pass;
    struct plog_cleaning *cleaning = job->cleaning;
    int64_t now_us = env_now_us(pass->env);
    cleaning->read_bytes += pass->read_bytes;
    job->uncommitted_bytes += pass->written_bytes;
    if (pass->err) {
        if (pass->err == ERR_IO) plog_fail(job->log, ERR_IO);
        if (pass->err == ERR_CORRUPT || pass->err == ERR_LIMIT) plog_suspect(job->log, pass->offset);
        cleaning->bad_offset = pass->offset;
        end_cleaning(job, pass->err);
        return;
    }
    int64_t pause_us = cleaning->throttle_us ? cleaning->throttle_us(cleaning, pass->read_bytes + pass->written_bytes, now_us) : 0;
    job->then = continue_pass;
    job->is_pausing = pause_us > 0;
    if (job->is_pausing)
        env_timer_set(pass->env, &job->pause, now_us + pause_us);
    else
        continue_pass(job);
}

/* Takes the segments from job->from on that begin below `end`, as many as fit into one. */
static enum err open_pass_sources(struct cleaning_job *job, int64_t end)
{
    const struct plog *log = job->log;
    struct segment_pass *pass = &job->pass;
    int64_t room = min_i64(log->config.segment_bytes, MERGED_BYTES_MAX);
    for (uint32_t i = plog_segment_at(log, job->from); log->segments[i]->base_offset < end && pass->source_count < PASS_SOURCES_MAX; i++) {
        struct segment *segment = log->segments[i];
        struct env_file *file = NULL;
        bool is_created = false;
        ASSERT(i < log->settled_count);
        room -= segment->size;
        if (pass->source_count > 0 && (room < 0 || segment->next_offset - job->from > SEGMENT_POSITION_MAX)) break;
        enum err err = segment_open(segment, false, &is_created, &file);
        if (err) return err;
        pass->sources[pass->source_count++] = (struct pass_source){env_file_ref(file), segment->size, segment->next_offset,
                                                                   plog_may_end_early(log, segment->base_offset, segment->next_offset)};
        job->to = segment->next_offset;
    }
    return ERR_OK;
}

/* Compaction is a way out of a full disk, so it may use reserved space, but never all of it. */
static enum err open_pass_target(struct cleaning_job *job)
{
    struct plog *log = job->log;
    struct segment_pass *pass = &job->pass;
    int64_t free_bytes = 0, total_bytes = 0;
    /* A crash would bring back the segments that retention has yet to remove, and the new index would not name their aborted records. */
    if (log->txns && job->from == log->segments[0]->base_offset && !list_is_empty(&log->removals) && !MUTANT("cleaner_overtakes_retention"))
        return ERR_AGAIN;
    bool knows_space = env_space(pass->env, log->directory, &free_bytes, &total_bytes) == ERR_OK && total_bytes > 0;
    pass->bytes_max = knows_space ? free_bytes / 2 / (job->cleaning->others_max + 1) : INT64_MAX;
    pass->is_changed = pass->source_count > 1;
    pass->last_epoch = max_i32(epoch_cache_at(&log->epochs, job->to - 1), 0);
    pass->target = segment_create(log->shared, log->directory, job->from);
    for (uint32_t i = 0; i < pass->source_count; i++) job->cleaning->bytes_before += pass->sources[i].size;
    job->has_new_files = true;
    return plog_swap_open(log, pass->target, &pass->file);
}

static void begin_pass(struct cleaning_job *job, int64_t end)
{
    struct plog *log = job->log;
    job->from = log->segments[plog_segment_at(log, job->from)]->base_offset;
    job->pass = (struct segment_pass){.env = log->shared->env,
                                      .compaction = job->compaction,
                                      .kept_from = job->compaction ? 0 : log->start,
                                      .kept_txns = &job->kept_txns,
                                      .gaps_end = plog_gaps_end(log),
                                      .index_interval_bytes = log->config.index_interval_bytes,
                                      .piece_bytes = min_size(max_size(job->cleaning->io_bytes, PASS_PIECE_MIN), PASS_PIECE_MAX),
                                      .offset = job->from};
    enum err err = open_pass_sources(job, end);
    if (!err && (!job->compaction || compaction_pass(job->compaction) == COMPACTION_FILTER)) err = open_pass_target(job);
    if (!ends_cleaning(job, err)) continue_pass(job);
}

/* ---- from pass to pass ---- */

static void succeed_cleaning(struct cleaning_job *job) { end_cleaning(job, ERR_OK); }

static void note_cleaned(struct cleaning_job *job)
{
    struct compaction_result result = compaction_result(job->compaction);
    struct compaction_marks marks = plog_marks(job->log);
    marks.cleaned_end = result.end;
    marks.horizon_ms = result.horizon_ms == COMPACTION_NO_HORIZON ? 0 : max_i64(result.horizon_ms, 1);
    job->cleaning->keyless = result.keyless;
    job->cleaning->coming_horizon_ms = result.coming_horizon_ms;
    job->cleaning->awaited_end = result.awaited_end;
    if (!ends_cleaning(job, plog_set_marks(job->log, marks))) commit_cleaning(job, NULL, 0, succeed_cleaning);
}

static int64_t end_of_pass(const struct cleaning_job *job)
{
    return compaction_pass(job->compaction) == COMPACTION_OUTCOMES ? job->cleaning->dirt.stable_end
                                                                   : compaction_result(job->compaction).end;
}

static void begin_next_pass(struct cleaning_job *job)
{
    struct plog *log = job->log;
    while (compaction_pass(job->compaction) != COMPACTION_FILTER && (job->pass.has_learned_all || job->from >= end_of_pass(job))) {
        compaction_end_pass(job->compaction);
        job->pass.has_learned_all = false;
        job->from = compaction_pass(job->compaction) == COMPACTION_FILTER ? log->segments[0]->base_offset : plog_cleaned_end(log);
    }
    if (compaction_result(job->compaction).end <= plog_cleaned_end(log) && !job->cleaning->dirt.is_past_horizon)
        succeed_cleaning(job); /* the dirty part begins with an open transaction */
    else if (job->from < end_of_pass(job))
        begin_pass(job, end_of_pass(job));
    else
        note_cleaned(job);
}

/* ---- the caller's side ---- */

static struct compaction *create_log_compaction(struct plog *log, const struct plog_cleaning *cleaning)
{
    struct env *env = log->shared->env;
    struct compaction_rules rules = {.cleaned_end = plog_cleaned_end(log),
                                     .dirty_end = cleaning->dirt.dirty_end,
                                     .agreed_end = cleaning->agreed_end,
                                     .horizon_ms = saturating_add_i64(env_wall_ms(env), cleaning->delete_retention_ms),
                                     .expired_ms = cleaning->dirt.is_past_horizon ? cleaning->dirt.expired_ms : INT64_MIN,
                                     .memory_bytes = cleaning->memory_bytes,
                                     .load_factor = cleaning->load_factor};
    for (size_t i = 0; i < 2; i++) rules.seeds[i] = env_random64(env);
    struct compaction *compaction = compaction_create(&rules);
    const struct producer *producer = NULL;
    for (uint32_t at = 0; (producer = plog_next_producer(log, &at)) != NULL;) {
        if (producer->batch_count == 0) compaction_keep_epoch(compaction, producer->id, producer->epoch);
        for (uint8_t i = 0; i < producer->batch_count; i++)
            compaction_keep_batch(compaction, producer->id, producer->batches[i].last_offset);
    }
    return compaction;
}

static struct cleaning_job *create_cleaning_job(struct plog *log, struct plog_cleaning *cleaning, int64_t from)
{
    ASSERT(cleaning->done && !log->cleaning && !log->is_deleted);
    struct cleaning_job *job = mem_alloc(sizeof *job);
    *job = (struct cleaning_job){.log = log, .cleaning = cleaning, .from = from, .op.done = on_cleaning_op};
    producer_state_init(&job->kept_txns, log->producers.producers.seed);
    env_timer_init(&job->pause, on_cleaning_pause);
    cleaning->job = log->cleaning = job;
    plog_ref(log);
    return job;
}

void plog_cut_front(struct plog *log, struct plog_cleaning *cleaning)
{
    ASSERT(!log->cleaning && !plog_is_busy(log) && log->settled_count > 0);
    begin_pass(create_cleaning_job(log, cleaning, log->segments[0]->base_offset), log->segments[1]->base_offset);
}

void plog_clean(struct plog *log, struct plog_cleaning *cleaning)
{
    ASSERT(cleaning->dirt.dirty_end > plog_cleaned_end(log) || cleaning->dirt.is_past_horizon);
    struct cleaning_job *job = create_cleaning_job(log, cleaning, plog_cleaned_end(log));
    job->compaction = create_log_compaction(log, cleaning);
    struct compaction_marks marks = plog_marks(log);
    if (cleaning->dirt.is_past_horizon) marks.purged_end = max_i64(marks.purged_end, min_i64(marks.cleaned_end, cleaning->agreed_end));
    if (!ends_cleaning(job, plog_set_marks(log, marks))) begin_next_pass(job);
}

bool plog_is_cleaning(const struct plog *log) { return log->cleaning != NULL; }

void plog_stop_cleaning(struct plog *log)
{
    struct cleaning_job *job = log->cleaning;
    if (!job || job->err) return;
    job->err = ERR_AGAIN;
    drop_new_files(job);
    if (job->is_pausing) env_timer_set(log->shared->env, &job->pause, env_now_us(log->shared->env));
}

void plog_stop_cleaning_below(struct plog *log, int64_t offset)
{
    if (log->cleaning && log->cleaning->from < offset) plog_stop_cleaning(log);
}

void plog_hold_cleaning(struct plog *log, bool is_held)
{
    ASSERT(is_held || log->clean_holds > 0);
    log->clean_holds = is_held ? log->clean_holds + 1 : log->clean_holds - 1;
    if (is_held) plog_stop_cleaning(log);
}
