/* Checks the batches of a large read on another thread, which also waits for the disk. The result stays with the segment until the read
 * is repeated. If it is of no use then, as after damage or an error, the loop checks the batches itself. So a read waits only once. */
#include "broker/storage/log/damage_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"

#define ASYNC_INDEX_INTERVALS 16 /* a shorter read costs the loop less than two wake-ups would: 64 KiB by default */
#define ASYNC_BYTES_MIN_MAX   (INT64_C(256) << 10)
#define SEGMENT_CHECKS_MAX    8
#define CHECK_FILES_SHARE     8        /* of the descriptors that the file cache may have */
#define CHECK_VALID_US        10000000 /* after that its pages may have been evicted and read again */

/* What the thread works on. */
struct check_job {
    struct env_op op;
    struct read_check *check;
    struct segment *segment; /* for the loop, unless the check was dropped */
    struct list waiters;
    struct segment window; /* has only the base offset, and the index entries around the read */
    struct epoch_cache epochs;
    struct batch_walk walk;
    struct plog_read read;
    struct batch_range range;
    bool is_good;
};

static void unlink_read_check(struct read_check **link)
{
    struct read_check *check = *link;
    *link = check->next;
    mem_free(check);
}

/* ---- the job ---- */

static void run_check_job(void *arg)
{
    struct check_job *job = arg;
    job->is_good = segment_check_range(&job->window, &job->walk, &job->read, job->read.limit, &job->range);
    batch_walk_deinit(&job->walk);
}

static void free_check_job(struct env_op *op)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    job->check->job = NULL;
    if (job->check->is_dropped)
        mem_free(job->check);
    else
        job->check->shared->running_checks--;
    env_file_unref(job->walk.file);
    segment_index_deinit(&job->window.index);
    epoch_cache_deinit(&job->epochs);
    mem_free(job);
}

static void on_check_job_done(struct env_op *op, enum err err, int64_t now_us)
{
    struct check_job *job = CONTAINER_OF(op, struct check_job, op);
    if (!job->check->is_dropped && job->walk.may_wait) segment_health_distrust(&job->segment->health);
    if (!err && job->is_good) {
        job->check->range = job->range;
        job->check->ended_us = now_us;
    }
    plog_finish_disk_reads(&job->waiters, now_us);
    free_check_job(op);
}

/* From the entry at which the walk begins, to the first one that it cannot reach. */
static void copy_index_window(const struct segment_index *index, uint32_t relative, int64_t bytes_max, struct segment_index *window)
{
    uint32_t above = segment_index_count_up_to(index, relative);
    for (uint32_t i = above > 0 ? above - 1 : 0; i < index->offset_count; i++) {
        ARRAY_GROW(window->offsets, window->offset_count, window->offset_capacity, 64);
        window->offsets[window->offset_count++] = index->offsets[i];
        if (i > above && index->offsets[i].position > index->offsets[above].position + bytes_max) break;
    }
}

static uint32_t relative_read_offset(const struct segment *segment, const struct plog_read *read)
{
    return (uint32_t)max_i64(0, min_i64(read->offset - segment->base_offset, SEGMENT_POSITION_MAX));
}

static struct check_job *start_check_job(struct plog *log, struct segment *segment, const struct plog_read *read, int64_t limit)
{
    struct check_job *job = mem_alloc(sizeof *job);
    job->op = (struct env_op){.done = on_check_job_done, .dropped = free_check_job};
    job->segment = segment;
    list_init(&job->waiters);
    job->window.base_offset = segment->base_offset;
    copy_index_window(&segment->index, relative_read_offset(segment, read), read->bytes_max, &job->window.index);
    for (uint32_t i = 0; i < log->epochs.count; i++)
        (void)epoch_cache_assign(&job->epochs, log->epochs.entries[i].epoch, log->epochs.entries[i].start);
    job->walk = plog_walk_of(log, segment, env_file_ref(segment->file));
    job->walk.waits_when_cold = true;
    job->walk.index = &job->window.index;
    if (job->walk.epochs) job->walk.epochs = &job->epochs;
    job->read = (struct plog_read){.offset = read->offset, .limit = limit, .bytes_max = read->bytes_max, .is_first_whole = true};
    env_read_work(log->shared->env, &job->op, run_check_job, job);
    return job;
}

/* ---- the read ---- */

/* Drops the results that were used. If too many others are left, also drops the oldest, and returns false. */
static bool make_room_for_check(struct segment_health *health)
{
    size_t count = 0;
    for (struct read_check **link = &health->checks; *link;) {
        if (!(*link)->is_used && ++count < SEGMENT_CHECKS_MAX)
            link = &(*link)->next;
        else if (!(*link)->job)
            unlink_read_check(link);
        else
            break;
    }
    return count < SEGMENT_CHECKS_MAX;
}

static struct read_check *begin_read_check(struct plog *log, struct segment *segment, const struct plog_read *read, int64_t limit)
{
    struct env_file *file = NULL;
    bool is_created = false;
    int64_t bytes = min_i64(read->bytes_max, segment->size - segment_index_floor(&segment->index, relative_read_offset(segment, read)));
    if (bytes <= min_i64(ASYNC_INDEX_INTERVALS * log->config.index_interval_bytes, ASYNC_BYTES_MIN_MAX)) return NULL;
    if (log->shared->running_checks > log->shared->files.files_max / CHECK_FILES_SHARE) return NULL;
    if (!make_room_for_check(&segment->health) || segment_open(segment, false, &is_created, &file) != ERR_OK) return NULL;
    struct read_check *check = mem_alloc(sizeof *check);
    *check = (struct read_check){
        .next = segment->health.checks, .offset = read->offset, .bytes_max = read->bytes_max, .edition = segment_edition(segment)};
    check->shared = log->shared;
    log->shared->running_checks++;
    check->job = start_check_job(log, segment, read, limit);
    check->job->check = segment->health.checks = check;
    return check;
}

static bool is_result_usable(const struct read_check *check, const struct segment *segment, const struct plog_read *read, int64_t limit)
{
    int64_t bytes = check->range.to - check->range.from;
    if (check->edition != segment->edition) return false;
    if (bytes == 0 || env_now_us(segment->shared->env) - check->ended_us > CHECK_VALID_US || check->range.next_offset > limit) return false;
    return bytes <= read->bytes_max || (read->is_first_whole && bytes > check->bytes_max);
}

enum err plog_check_range_async(struct plog *log, struct segment *segment, struct plog_read *read, int64_t limit, struct batch_range *range)
{
    struct read_check *check = segment->health.checks;
    struct env_file *file = NULL;
    bool is_created = false;
    if (!read->may_check_async || read->is_doubted || segment_health_is_damaged(&segment->health))
        return plog_find_checked_range(log, segment, read, limit, range);
    while (check && check->offset != read->offset) check = check->next;
    if (!check) check = begin_read_check(log, segment, read, limit);
    if (check && check->job) {
        read->want = (struct plog_want){.file = env_file_ref(check->job->walk.file), .waiters = &check->job->waiters};
        return ERR_AGAIN;
    }
    if (check) check->is_used = true;
    if (!check || !is_result_usable(check, segment, read, limit) || segment_open(segment, false, &is_created, &file) != ERR_OK)
        return plog_find_checked_range(log, segment, read, limit, range);
    env_mark(log->shared->env, "log: another thread has checked a read");
    *range = check->range;
    segment_remember_checked(segment, range);
    return ERR_OK;
}
