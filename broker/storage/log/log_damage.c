/* Which segments are damaged, and what inspections and patches have in common. See damage.h. */
#include "broker/storage/log/damage_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

/* Apache Kafka leaves no marks in a log that it has compacted, and another replica may be compacted further than this one. */
int64_t plog_tolerated_gaps_end(const struct plog *log) { return log->config.is_compacted ? INT64_MAX : plog_gaps_end(log); }

struct batch_walk plog_walk_of(const struct plog *log, const struct segment *segment, struct env_file *file)
{
    return (struct batch_walk){.env = log->shared->env,
                               .file = file,
                               .base_offset = segment->base_offset,
                               .next_offset = segment->next_offset,
                               .size = segment->size,
                               .gaps_end = plog_tolerated_gaps_end(log),
                               .may_end_early = plog_may_end_early(log, segment->base_offset, segment->next_offset),
                               .has_loose_index = segment->base_offset < log->kafka_end,
                               .epochs = log->doubts_epochs ? NULL : &log->epochs,
                               .index = &segment->index,
                               .offset = segment->base_offset};
}

/* ---- suspects and flaws -------------------------------------------------------------------------------------------- */

void plog_tell_damage(const struct plog *log)
{
    if (log->shared->on_suspect) log->shared->on_suspect(log->shared->suspect_user, log->topic_id, log->partition);
}

void plog_suspect(struct plog *log, int64_t offset)
{
    if (log->is_deleted || log->is_failed) return;
    struct segment_health *health = &log->segments[plog_segment_at(log, offset)]->health;
    segment_health_distrust(health);
    tail_truncate(&log->tail, INT64_MIN);
    if (health->is_suspect || health->flaw_count == SEGMENT_FLAWS_MAX) return;
    health->is_suspect = true;
    plog_tell_damage(log);
}

static const struct plog_flaw *flaw_above(const struct segment *segment, int64_t offset)
{
    for (uint32_t i = 0; i < segment->health.flaw_count; i++) {
        const struct plog_flaw *flaw = &segment->health.flaws[i];
        if (flaw->next_offset > max_i64(offset, flaw->offset)) return flaw;
    }
    return NULL;
}

enum segment_trait { TRAIT_ANY = 1, TRAIT_SUSPECT = 2, TRAIT_FLAWED = 4 };

static int64_t next_segment_with(const struct plog *log, int64_t offset, unsigned traits)
{
    offset = max_i64(offset, log->start);
    for (uint32_t i = plog_segment_at(log, offset); i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        unsigned has = TRAIT_ANY;
        if (segment->health.is_suspect || segment->health.is_patched) has |= TRAIT_SUSPECT;
        if (flaw_above(segment, offset)) has |= TRAIT_FLAWED;
        if ((has & traits) && segment->size > 0 && segment->next_offset > offset) return segment->base_offset;
    }
    return -1;
}

int64_t plog_next_segment(const struct plog *log, int64_t offset) { return next_segment_with(log, offset, TRAIT_ANY); }
int64_t plog_next_suspect(const struct plog *log, int64_t offset) { return next_segment_with(log, offset, TRAIT_SUSPECT); }

int64_t plog_next_damaged(const struct plog *log, int64_t offset)
{
    const struct segment *first = log->segments[plog_segment_at(log, offset)];
    return next_segment_with(log, first->base_offset < offset ? first->next_offset : offset, TRAIT_SUSPECT | TRAIT_FLAWED);
}

bool plog_next_flaw(const struct plog *log, int64_t offset, struct plog_flaw *flaw)
{
    int64_t base = next_segment_with(log, offset, TRAIT_FLAWED);
    const struct plog_flaw *found = base < 0 ? NULL : flaw_above(log->segments[plog_segment_at(log, base)], max_i64(offset, log->start));
    if (found) *flaw = *found;
    return found != NULL;
}

void plog_doubt_epochs(struct plog *log)
{
    if (log->doubts_epochs) return;
    log->doubts_epochs = true;
    log_line(env_logger(log->shared->env), LOG_ERROR, "log",
             "%s/%s contradicts the batches, which are served all the same. A start rebuilds that file if it is missing, but then cuts "
             "the log at its first bad batch. So stop the node, and delete the file only if `skiff check-log` finds no other damage",
             log->directory, LEADER_EPOCH_FILE);
}

void plog_believe_batch(struct plog *log, const struct plog_flaw *flaw)
{
    struct segment_health *health = &log->segments[plog_segment_at(log, flaw->offset)]->health;
    uint16_t kept = 0;
    for (uint32_t i = 0; i < health->flaw_count; i++)
        if (health->flaws[i].offset != flaw->offset) health->flaws[kept++] = health->flaws[i];
    health->flaw_count = kept;
    health->is_patched = true;
    if (flaw->dispute == PLOG_DISPUTED_EPOCH) plog_doubt_epochs(log);
}

enum err plog_close_damaged(struct plog *log)
{
    struct env_file *file = NULL;
    enum err err = plog_roll(log);
    if (!err) err = plog_open_active(log, &file); /* its name tells recovery where the damaged segment ends */
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

enum err plog_find_cut_in_damage(const struct plog *log, struct segment *segment, int64_t offset, int64_t *position, int64_t *end)
{
    struct env_file *file = NULL;
    bool is_created = false;
    enum err err = segment_open(segment, false, &is_created, &file);
    if (err) return err;
    struct batch_walk walk = plog_walk_of(log, segment, file);
    walk.may_wait = true;
    walk.chunk_bytes = SEGMENT_CHUNK_SCAN;
    /* The nearest entry may be what is wrong. */
    uint32_t entries = segment_index_count_up_to(&segment->index, (uint32_t)min_i64(offset - segment->base_offset, SEGMENT_POSITION_MAX));
    int64_t at = walk.position = entries >= 2 ? segment->index.offsets[entries - 2].position : 0;
    while (at < walk.size && walk.offset < offset && !walk.err) {
        if (!batch_walk_head(&walk, at, &walk.head, &walk.batch_size) || walk.head.base_offset < walk.offset ||
            !batch_walk_has_crc(&walk, at, walk.batch_size)) {
            at++;
        } else if (record_batch_next_offset(&walk.head) <= offset) {
            at += walk.batch_size;
            batch_walk_jump(&walk, at, record_batch_next_offset(&walk.head));
        } else {
            offset = min_i64(offset, walk.head.base_offset);
            break;
        }
    }
    bool ends_in_flaw = at > walk.position && offset > walk.offset;
    *position = ends_in_flaw ? at : walk.position;
    *end = ends_in_flaw ? offset : walk.offset;
    batch_walk_deinit(&walk);
    return !walk.err && *position > 0 && *end == segment->base_offset ? ERR_CORRUPT : walk.err;
}

void segment_health_drop_checks(struct segment_health *health)
{
    for (struct read_check *check; (check = health->checks);) {
        health->checks = check->next;
        check->is_dropped = true;
        check->shared->running_checks -= check->job != NULL;
        if (!check->job) mem_free(check);
    }
}

void segment_health_reset(struct segment_health *health)
{
    if (health->job) health->job->segment = NULL;
    mem_free(health->flaws);
    segment_health_drop_checks(health);
    *health = (struct segment_health){.is_suspect = segment_health_is_damaged(health)};
}

bool segment_health_find_border(const struct segment_health *health, int64_t offset, int64_t *position)
{
    for (uint32_t i = 0; i < health->flaw_count; i++) {
        *position = health->flaws[i].position;
        if (health->flaws[i].offset == offset) return true;
    }
    return false;
}

/* ---- jobs ---------------------------------------------------------------------------------------------------------- */

void care_job_free(struct care_job *job)
{
    if (job->care) job->care->job = NULL;
    if (job->segment) job->segment->health.job = NULL;
    env_file_unref(job->file);
    job->destroy(job);
}

void care_job_end(struct care_job *job, enum err err)
{
    struct plog_care *care = job->care;
    int64_t now_us = env_now_us(job->env);
    care_job_free(job);
    if (care) care->done(care, err, now_us);
}

static bool takes_care(const struct plog *log) { return !log->is_failed && !log->is_deleted && !plog_is_busy(log); }

static void on_care_op(struct env_op *op, enum err err, int64_t)
{
    struct care_job *job = CONTAINER_OF(op, struct care_job, op);
    if (err || !job->care || !job->segment || !takes_care(job->log))
        care_job_end(job, err ? err : ERR_AGAIN);
    else
        job->step(job);
}

static void on_care_dropped(struct env_op *op) { care_job_free(CONTAINER_OF(op, struct care_job, op)); }

static void on_care_pause(struct env_timer *timer, int64_t now_us)
{
    struct care_job *job = CONTAINER_OF(timer, struct care_job, pause);
    job->is_paused = false;
    on_care_op(&job->op, ERR_OK, now_us);
}

enum err care_job_begin(struct care_job *job, struct plog *log, struct segment *segment, unsigned open_flags, struct plog_care *care)
{
    ASSERT(care->done && !care->job);
    if (segment->direct && !plog_is_write_stalled(log)) segment_end_direct(segment);
    if (segment->health.job) segment->health.job->segment = NULL;
    segment->health.job = care->job = job;
    job->env = log->shared->env;
    job->care = care;
    job->log = log;
    job->segment = segment;
    job->op = (struct env_op){.done = on_care_op, .dropped = on_care_dropped};
    env_timer_init(&job->pause, on_care_pause);
    enum err err = takes_care(log) && !segment->direct ? care_job_open(job, ".log", open_flags, &job->file) : ERR_AGAIN;
    if (err) care_job_free(job);
    return err;
}

enum err care_job_move(struct care_job *job, struct segment *segment)
{
    job->segment->health.job = NULL;
    segment_end_direct(segment);
    if (segment->health.job) segment->health.job->segment = NULL;
    segment->health.job = job;
    job->segment = segment;
    env_file_unref(job->file);
    job->file = NULL;
    return care_job_open(job, ".log", ENV_OPEN_READ | ENV_OPEN_DIRECT, &job->file);
}

struct env_op *care_job_then(struct care_job *job, void (*step)(struct care_job *job))
{
    job->step = step;
    return &job->op;
}

void care_job_pause(struct care_job *job, int64_t duration_us, void (*step)(struct care_job *job))
{
    job->step = step;
    job->is_paused = true;
    env_timer_set(job->env, &job->pause, env_now_us(job->env) + duration_us);
}

void plog_care_cancel(struct plog_care *care)
{
    struct care_job *job = care->job;
    if (!job) return;
    care->job = NULL;
    job->care = NULL;
    if (!job->is_paused) return;
    env_timer_clear(job->env, &job->pause);
    care_job_free(job);
}

enum err care_job_open(const struct care_job *job, const char *suffix, unsigned flags, struct env_file **file)
{
    char *path = segment_path(job->log->directory, job->segment->base_offset, suffix);
    enum err err = env_open(job->env, path, flags, file);
    mem_free(path);
    return err;
}

enum err care_job_rename(const struct care_job *job, const char *from, const char *to)
{
    char *from_path = segment_path(job->log->directory, job->segment->base_offset, from);
    char *to_path = segment_path(job->log->directory, job->segment->base_offset, to);
    enum err err = removal_rename_other(job->env, from_path, to_path);
    mem_free(from_path);
    mem_free(to_path);
    return err;
}
