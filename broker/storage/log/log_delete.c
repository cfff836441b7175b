/* Deletes old segments (retention) and whole logs, and what a crash left of a deleted log. */
#include "broker/storage/log/log_export.h"
#include "broker/storage/log/log_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "broker/storage/log/relink.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

/* ---- retention ----------------------------------------------------------------------------------------------------- */

static bool is_expendable(struct plog *log, struct segment *segment, int64_t retention_ms, int64_t excess_bytes)
{
    if (segment->next_offset <= log->start || excess_bytes >= segment->size) return true;
    return retention_ms >= 0 && plog_is_segment_expired(log, segment, retention_ms);
}

/* leader-epoch-checkpoint may keep older epochs: recovery drops those below the log start. */
static void raise_start(struct plog *log, int64_t start)
{
    ASSERT(start >= log->start);
    log->start = start;
    plog_accept_start(log);
    (void)epoch_cache_cut_start(&log->epochs, start);
}

/* If the log becomes empty, the name of an empty segment file tells the next start at which offset the log goes on. The file is created
 * before the others are removed, and the file system keeps that order. */
static enum err create_active(struct plog *log)
{
    struct env_file *file = NULL;
    return plog_active(log)->size > 0 ? ERR_OK : plog_open_active(log, &file);
}

static void expire_segments(struct plog *log, uint32_t from, uint32_t to, struct removal_cause cause)
{
    struct removal_permit permit = plog_permit(log, cause, plog_range_of(log, from, to));
    for (uint32_t i = from; i < to; i++) {
        struct removal *removal = plog_queue_removal(log, log->segments[i]->base_offset, REMOVAL_EXPIRED);
        removal->bytes = log->segments[i]->size;
        removal->permit = permit;
        segment_destroy(log->segments[i]);
    }
}

/* I-DUP. Once the segments are gone, only the snapshot at the new start knows their producers. So it is made durable first. If a full
 * disk had no room for it, it is written after them. */
static void drop_front(struct plog *log, uint32_t count, struct removal_cause cause)
{
    int64_t first = log->segments[count]->base_offset;
    bool has_snapshot = plog_has_snapshot(log, first);
    bool is_durable = has_snapshot && count <= log->settled_count; /* it was flushed with the indexes of the segment before it */
    bool needs_snapshot = !is_durable && producer_state_count(&log->producers) > 0;
    if (needs_snapshot && has_snapshot) plog_queue_removal(log, first, REMOVAL_PRODUCERS);
    uint32_t below = 0;
    while (below < count && log->segments[below]->next_offset <= log->start) below++;
    expire_segments(log, 0, below, (struct removal_cause){.reason = REMOVE_LOG_START, .offset = log->start});
    expire_segments(log, below, count, cause);
    if (needs_snapshot && !has_snapshot) plog_queue_removal(log, first, REMOVAL_PRODUCERS);
    log->segment_count -= count;
    memmove(log->segments, log->segments + count, log->segment_count * sizeof(struct segment *));
    plog_count_segments(log);
    raise_start(log, max_i64(log->start, first));
    log->flushed_end = max_i64(log->flushed_end, first);
    enum err err = needs_snapshot ? ERR_OK : plog_remove_snapshots_below(log, first);
    if (err) plog_fail(log, err);
    /* The log is empty now. The epoch of its last record must be in leader-epoch-checkpoint before the segment files are removed. */
    if (log->start == plog_end(log)) plog_write_epochs(log);
    plog_run_removals(log);
}

static bool has_batch_below(const struct producer_state *state, int64_t offset)
{
    if (offset == 0) return false;
    MAP_FOR_EACH (&state->producers, struct producer, producer)
        if (producer->batch_count > 0 && producer->batches[0].last_offset < offset) return true;
    return false;
}

/* The disk may still have been full when drop_front() had ended. */
static void make_up_for_snapshot(struct plog *log)
{
    int64_t first = log->segments[0]->base_offset;
    if (plog_has_snapshot(log, first) || !list_is_empty(&log->removals) || !has_batch_below(&log->producers, first)) return;
    plog_queue_removal(log, first, REMOVAL_PRODUCERS);
    plog_run_removals(log);
}

/* ---- the active segment ---- */

#define DEAD_BYTES_MIN ((int64_t)1 << 20) /* with fewer bytes below the log start, the active segment is not closed early */

/* Whether most of the active segment lies below the log start. If it is closed now, its space is free as soon as the log start has passed
 * its end. */
static bool is_active_dead(const struct plog *log)
{
    const struct segment *active = plog_active(log);
    if (log->start <= active->base_offset) return false;
    int64_t dead_bytes = segment_index_floor(&active->index, (uint32_t)(log->start - active->base_offset));
    return dead_bytes >= max_i64(DEAD_BYTES_MIN, active->size / 2);
}

static int64_t find_expendable_end(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t limit)
{
    int64_t excess = retention_bytes >= 0 ? plog_size(log) - retention_bytes : -1, end = log->start;
    for (uint32_t i = 0; i < log->segment_count && !log->is_failed; i++) {
        struct segment *segment = log->segments[i];
        int64_t next = i + 1 < log->segment_count ? log->segments[i + 1]->base_offset : plog_end(log);
        if (next > limit || !is_expendable(log, segment, retention_ms, excess)) break;
        excess -= segment->size;
        end = max_i64(end, next);
    }
    return end;
}

/* X-ENDING. A group that has read everything waits before the batches that end a link, and would be out of range if the start passed them.
 * So their segment stays. Where f6ffa4a2 has put them behind older records, the start moves up to them. Returns the new limit. */
static int64_t spare_ending_batches(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t limit)
{
    if (log->ending.end <= log->start) return limit;
    int64_t end = find_expendable_end(log, retention_ms, retention_bytes, limit), first = plog_before_ending(log, end);
    if (first == end) return limit;
    if (first > log->start && first > log->segments[plog_segment_at(log, first)]->base_offset) raise_start(log, first);
    return first;
}

uint32_t plog_delete_old_segments(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t now_ms, int64_t high_watermark)
{
    struct removal_cause cause = {.reason = REMOVE_RETENTION, .offset = high_watermark};
    return plog_delete_segments_for(log, cause, retention_ms, retention_bytes, now_ms, high_watermark);
}

uint32_t plog_delete_segments_for(struct plog *log, struct removal_cause cause, int64_t retention_ms, int64_t retention_bytes,
                                  int64_t now_ms, int64_t high_watermark)
{
    log->awaits_age = false;
    if (log->is_failed || log->is_deleted || plog_is_busy(log)) return 0;
    clock_trust_look(&log->shared->clock, now_ms, env_now_us(log->shared->env));
    if (is_active_dead(log) && !plog_is_write_stalled(log) && plog_roll_early(log) == ERR_IO) return 0;
    if (cause.reason != REMOVE_IN_STORE) high_watermark = spare_ending_batches(log, retention_ms, retention_bytes, high_watermark);
    int64_t excess = retention_bytes >= 0 ? plog_size(log) - retention_bytes : -1;
    uint32_t count = 0;
    for (; count + 1 < log->segment_count; count++) {
        struct segment *segment = log->segments[count];
        if (segment->next_offset > high_watermark) break;
        if (!is_expendable(log, segment, retention_ms, excess)) break;
        excess -= segment->size;
    }
    /* A log that becomes empty opens files for its new segment and its epochs. */
    if (count > 0 && count + 1 == log->segment_count && plog_active(log)->size == 0 && plog_shared_lacks_descriptors(log->shared)) count--;
    /* If the active segment may be removed, too, it is closed first, as in Kafka. */
    bool takes_all = count + 1 == log->segment_count && plog_end(log) <= high_watermark && plog_active(log)->size > 0 &&
                     is_expendable(log, plog_active(log), retention_ms, excess) && plog_roll_early(log) == ERR_OK;
    count += takes_all;
    if (count > 0 && create_active(log) != ERR_OK) count = 0;
    if (count > 0) plog_stop_cleaning_below(log, log->segments[count]->base_offset);
    if (count > 0 && !log->is_failed) drop_front(log, count, cause);
    if (count == 0 && !log->is_failed) make_up_for_snapshot(log);
    if (count == 0 && !log->is_failed) plog_drop_old_arrivals(log);
    plog_invariants(log);
    return count;
}

int64_t plog_expired_end(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t limit)
{
    return max_i64(plog_before_ending(log, find_expendable_end(log, retention_ms, retention_bytes, limit)), log->start);
}

int64_t plog_oldest_bytes(const struct plog *log, int64_t high_watermark)
{
    return log->segment_count > 1 && log->segments[0]->next_offset <= high_watermark ? log->segments[0]->size : 0;
}

bool plog_advance_start(struct plog *log, int64_t offset)
{
    ASSERT(!log->is_deleted);
    offset = min_i64(offset, plog_end(log));
    if (offset <= log->start) {
        log->missing_from = max_i64(log->missing_from, offset);
        return false;
    }
    raise_start(log, offset);
    return true;
}

/* ---- whole logs ---------------------------------------------------------------------------------------------------- */

enum err plog_set_aside(struct env *env, const char *log_dir, const char *name)
{
    char *from = plog_join_path(log_dir, name), *aside = plog_unique_name(env, name, "stray"), *to = plog_join_path(log_dir, aside);
    enum err err = relink_rename_wait(env, from, to);
    if (!err) err = env_commit_wait(env, NULL, 0, &log_dir, 1);
    mem_free(from);
    mem_free(aside);
    mem_free(to);
    return err;
}

static void end_log_deletion(struct plog *log, enum err err, int64_t now_us)
{
    struct plog_op *done = log->deletion->done;
    done->done(done, err, now_us);
    plog_unref(log);
}

/* Called when the rename is durable, and then once for each segment: removing a large file takes long, so each loop turn removes only one.
 * After a failure the next start finds the directory by its name. */
static void on_deletion_step(struct env_op *op, enum err err, int64_t now_us)
{
    struct deletion *deletion = CONTAINER_OF(op, struct deletion, op);
    struct plog *log = deletion->log;
    if (!err) err = deletion->err;
    if (err || !log->has_directory) {
        end_log_deletion(log, err, now_us);
        return;
    }
    /* A journaled log has a file open, and NFS cannot remove a directory with such a file. */
    deletion->awaits_write_back = plog_is_journaled(log);
    if (deletion->awaits_write_back) return;
    if (log->delayed) {
        deletion->err = plog_remove_oldest_delayed(log);
        env_commit(log->shared->env, op, NULL, 0, NULL, 0);
        return;
    }
    if (log->segment_count > 0) {
        struct segment *segment = log->segments[--log->segment_count];
        deletion->err = plog_unlink_segment(log, deletion->done->permit, segment->base_offset);
        segment_destroy(segment);
        env_commit(log->shared->env, op, NULL, 0, NULL, 0);
        return;
    }
    end_log_deletion(log, plog_remove_tree(deletion->done->permit, log->directory), now_us);
}

void plog_resume_deletion(struct plog *log)
{
    if (log->deletion && log->deletion->awaits_write_back) env_commit(log->shared->env, &log->deletion->op, NULL, 0, NULL, 0);
}

/* Takes `path`, and returns the former one. */
static char *swap_log_directory(struct plog *log, char *path)
{
    char *former = log->directory;
    log->directory = path;
    for (uint32_t i = 0; i < log->segment_count; i++) log->segments[i]->directory = path;
    return former;
}

enum err plog_end_rename(struct plog *log)
{
    enum err err = log->spare_directory ? relink_remove(removal_without_loss(log->shared->env), log->spare_directory) : ERR_OK;
    mem_free(log->spare_directory);
    log->spare_directory = NULL;
    return err;
}

/* A directory that cannot be renamed is removed at once, because a new log may need its name. */
static enum err rename_away(struct plog *log, struct removal_permit permit)
{
    char *name = plog_unique_name(permit.env, log->name, "delete"), *path = plog_join_path(log->log_dir, name);
    enum err err = plog_end_rename(log);
    if (!err) err = removal_rename_other(permit.env, log->directory, path);
    if (err == ERR_CROSS_DEVICE) {
        env_mark(permit.env, "a directory that cannot be renamed was deleted");
        err = relink_remove(permit, log->directory);
        log->has_directory = false;
    }
    mem_free(err ? path : swap_log_directory(log, path));
    mem_free(name);
    return err;
}

/* The first call makes the links, which the log's next flush commits. The second one gives them the name. */
static enum err rename_by_links(struct plog *log, const char *path)
{
    struct env *env = log->shared->env;
    if (!log->spare_directory) {
        enum err err = relink_copy(env, log->directory, log->log_dir, &log->spare_directory);
        if (!err && !MUTANT("links_are_not_flushed")) file_set_add_directory(&log->unsynced, log->spare_directory);
        return err ? err : ERR_AGAIN;
    }
    enum err err = removal_rename(removal_without_loss(env), log->spare_directory, path);
    if (err) return err;
    mem_free(log->spare_directory);
    log->spare_directory = mem_strdup(log->directory);
    return ERR_OK;
}

enum err plog_rename(struct plog *log, const char *topic)
{
    char name[TOPIC_NAME_MAX + 16];
    (void)snprintf(name, sizeof name, "%s-%d", topic, log->partition);
    char *path = plog_join_path(log->log_dir, name);
    enum err err = log->has_directory || log->has_made_directory ? removal_rename_other(log->shared->env, log->directory, path) : ERR_OK;
    if (err == ERR_CROSS_DEVICE) err = rename_by_links(log, path);
    mem_free(err ? path : swap_log_directory(log, path));
    if (err) return err;
    mem_free(log->name);
    log->name = mem_strdup(name);
    return ERR_OK;
}

void plog_delete(struct plog *log, struct plog_op *op)
{
    ASSERT(op->done != NULL && !log->is_deleted);
    const char *log_dir = log->log_dir;
    op->permit = plog_permit(log, op->cause, (struct removal_range){log->start, plog_end(log), plog_size(log)});
    plog_stop_cleaning(log);
    log->is_deleted = true;
    segment_end_direct(plog_active(log));
    log->has_directory |= log->has_made_directory;
    if (log->epochs_write) log->epochs_write->replace.is_cancelled = true;
    tail_truncate(&log->tail, INT64_MIN);
    struct deletion *deletion = mem_alloc(sizeof *deletion);
    *deletion = (struct deletion){.log = log, .done = op, .err = log->has_directory ? rename_away(log, op->permit) : ERR_OK};
    deletion->op.done = on_deletion_step;
    log->deletion = deletion;
    env_commit(log->shared->env, &deletion->op, NULL, 0, &log_dir, 1);
}
