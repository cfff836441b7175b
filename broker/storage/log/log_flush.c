/* Flushes, and the recovery point. */
#include "broker/storage/log/log_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#include <stdio.h>

/* ---- flush --------------------------------------------------------------------------------------------------------- */

static void swap_sets(struct file_set *a, struct file_set *b)
{
    struct file_set c = *a;
    *a = *b;
    *b = c;
}

static void add_all(struct file_set *to, const struct file_set *from)
{
    for (size_t i = 0; i < from->file_count; i++) file_set_add_file(to, from->files[i]);
    for (size_t i = 0; i < from->directory_count; i++) file_set_add_directory(to, from->directories[i]);
}

static enum err add_dirty_segments(struct plog *log, struct file_set *set)
{
    for (uint32_t i = log->segment_count; i > log->settled_count; i--) {
        struct segment *segment = log->segments[i - 1];
        struct env_file *file = NULL;
        bool is_created = false;
        if (segment->is_closed && segment->index_state == SEGMENT_INDEX_WRITTEN) segment->index_state = SEGMENT_INDEX_FLUSHING;
        if (!segment->is_dirty) continue;
        enum err err = segment_open_to_append(segment, false, &is_created, &file);
        if (err) return err;
        file_set_add_file(set, file);
        /* Bytes that are written from now on belong to the next flush. The set holds a reference, so the descriptor stays open until the
         * commit. */
        segment_mark_dirty(segment, false);
    }
    return ERR_OK;
}

/* An earlier process may have written partition.metadata, and its flush may have failed. Then another flush alone does nothing: the file
 * must also be written again. */
static enum err add_metadata(struct plog *log, struct file_set *set)
{
    if (!log->is_metadata_dirty) return ERR_OK;
    log->is_metadata_dirty = false;
    if (uuid_is_zero(log->topic_id)) return ERR_OK;
    enum err err = plog_write_metadata(log, set);
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

/* Includes the files of a flush that is under way, because it may end later than the caller's commit. */
enum err plog_add_unsynced(struct plog *log, struct file_set *set)
{
    add_all(set, &log->unsynced);
    add_all(set, &log->flushing);
    return add_metadata(log, set);
}

bool plog_may_flush(const struct plog *log)
{
    return !log->is_failed && !log->is_deleted && !log->is_flushing && log->truncation == TRUNCATION_NONE;
}

int64_t plog_unflushed_bytes(const struct plog *log) { return log->direct.unflushed_bytes; }

uint32_t plog_flush_opens(const struct plog *log)
{
    uint32_t count = log->is_metadata_dirty;
    for (uint32_t i = log->settled_count; i < log->segment_count; i++) count += log->segments[i]->is_only_scanned;
    return count;
}

static bool has_file_from_reserve(const struct file_set *set)
{
    for (uint32_t i = 0; i < set->file_count; i++)
        if (set->files[i]->is_from_reserve) return true;
    return false;
}

bool plog_holds_reserve(const struct plog *log) { return has_file_from_reserve(&log->unsynced) || has_file_from_reserve(&log->flushing); }

bool plog_holds_idle_files(const struct plog *log) { return log->unsynced.file_count > 0 && log->flushed_end == plog_end(log); }

uint32_t plog_unflushed_batches(const struct plog *log) { return log->unflushed_batches; }

void plog_enter_flush(struct plog *log, struct plog_flush *flush)
{
    *flush = (struct plog_flush){.generation = log->generation, .end = plog_end(log)};
    log->is_flushing = true;
    log->unflushed_batches = 0;
    plog_drop_fresh(log);
    plog_count_flush_size(log);
    plog_ref(log);
}

bool plog_flush_begin(struct plog *log, struct file_set *set, struct plog_flush *flush)
{
    if (!plog_may_flush(log)) return false;
    if (log->flushed_end == plog_end(log) && file_set_is_empty(&log->unsynced)) return false;
    swap_sets(&log->unsynced, &log->flushing);
    ASSERT(file_set_is_empty(&log->unsynced));
    enum err err = add_dirty_segments(log, &log->flushing);
    if (!err) err = add_metadata(log, &log->flushing);
    if (err) {
        plog_fail(log, err);
        return false;
    }
    add_all(set, &log->flushing);
    plog_begin_direct_write(log);
    plog_enter_flush(log, flush);
    return true;
}

/* The flush does not count, so the next one must cover its files again. */
static void take_back(struct plog *log)
{
    add_all(&log->unsynced, &log->flushing);
    for (uint32_t i = log->settled_count; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->index_state == SEGMENT_INDEX_FLUSHING) segment->index_state = SEGMENT_INDEX_WRITTEN;
        if (segment->next_offset > log->flushed_end && segment->size > 0) segment_mark_dirty(segment, true);
    }
}

/* Removes RECOVERY_LIMIT_FILE when everything below the highest offset in any checkpoint file is durable again. */
static void drop_limit(struct plog *log)
{
    if (!log->has_limit || plog_recoverable_end(log) < log->recovery_claimed) return;
    size_t size = strlen(log->directory) + sizeof RECOVERY_LIMIT_FILE + 1;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", log->directory, RECOVERY_LIMIT_FILE);
    enum err err = removal_unlink_other(log->shared->env, path);
    mem_free(path);
    if (err && err != ERR_NOT_FOUND) plog_fail(log, err);
    log->has_limit = false;
}

static bool count_flush(struct plog *log, const struct plog_flush *flush)
{
    ASSERT(flush->end <= plog_end(log));
    for (uint32_t i = log->settled_count; i < log->segment_count; i++)
        if (log->segments[i]->index_state == SEGMENT_INDEX_FLUSHING) log->segments[i]->index_state = SEGMENT_INDEX_DURABLE;
    plog_settle_segments(log);
    bool moved = flush->end > log->flushed_end;
    log->flushed_end = max_i64(log->flushed_end, flush->end);
    drop_limit(log);
    return moved;
}

bool plog_flush_done(struct plog *log, const struct plog_flush *flush, enum err err)
{
    ASSERT(log->is_flushing);
    bool moved = false;
    plog_finish_direct_write(log, err);
    if (err)
        plog_fail(log, err);
    else if (flush->generation != log->generation)
        take_back(log);
    else if (!log->is_failed && !log->is_deleted)
        moved = count_flush(log, flush);
    file_set_clear(&log->flushing);
    log->is_flushing = false;
    plog_invariants(log);
    plog_unref(log);
    return moved;
}

void plog_flush_cancel(struct plog *log) { (void)plog_flush_done(log, &(struct plog_flush){.generation = log->generation + 1}, ERR_OK); }

/* ---- the recovery point -------------------------------------------------------------------------------------------- */

/* A log that starts over counts as flushed up to its new start at once. Its files end elsewhere until the truncation's last step. */
static int64_t claimable_end(const struct plog *log) { return log->start_on_disk < 0 ? log->flushed_end : 0; }

/* Below the recovery point, recovery trusts indexes and epochs without reading the batches. So the recovery point stays below the first
 * segment whose index files are not durable, and below the first epoch that is missing in leader-epoch-checkpoint. */
int64_t plog_recoverable_end(const struct plog *log)
{
    int64_t end = min_i64(claimable_end(log), log->epochs_missing);
    if (log->epochs_write) end = min_i64(end, log->epochs_write->missing);
    for (uint32_t i = log->settled_count; i < log->segment_count && log->segments[i]->base_offset < end; i++)
        if (log->segments[i]->index_state != SEGMENT_INDEX_DURABLE) end = log->segments[i]->base_offset;
    return end;
}

int64_t plog_recovery_point(struct plog *log)
{
    int64_t end = plog_recoverable_end(log);
    log->recovery_claimed = max_i64(log->recovery_claimed, end);
    return end;
}

int64_t plog_durable_watermark(struct plog *log, int64_t high_watermark)
{
    int64_t durable = min_i64(high_watermark, claimable_end(log));
    log->recovery_claimed = max_i64(log->recovery_claimed, durable);
    return durable;
}

int64_t plog_recorded_start(const struct plog *log) { return min_i64(log->start, log->missing_from); }
void plog_accept_start(struct plog *log) { log->missing_from = INT64_MAX; }
void plog_note_missing(struct plog *log, int64_t from) { log->missing_from = from; }

/* With the new start in the checkpoint, a crash would leave a log that starts there without the snapshot of its producers. */
int64_t plog_checkpoint_start(const struct plog *log)
{
    return min_i64(plog_recorded_start(log), log->start_on_disk < 0 ? INT64_MAX : log->start_on_disk);
}

static void on_epochs_written(struct file_replace *replace, enum err err, int64_t now_us)
{
    struct epochs_write *write = CONTAINER_OF(replace, struct epochs_write, replace);
    struct plog *log = write->log;
    ASSERT(log->epochs_write == write);
    if (err) log->epochs_missing = min_i64(log->epochs_missing, write->missing);
    log->epochs_write = NULL;
    mem_free(write);
    if (!log->is_deleted && err != ERR_NO_SPACE && err != ERR_LIMIT && err) plog_fail(log, err);
    /* A quiet log has no further flush, and the limit would hide damage to its records. */
    bool is_at_rest = !log->is_deleted && !log->is_failed && !plog_is_busy(log) && log->flushed_end == plog_end(log);
    if (is_at_rest && plog_size(log) > 0) drop_limit(log);
    /* Before segments are removed, epochs that changed during this write are written, too. But not after an error: on a full disk, the
     * removal of segments is what gives space. */
    if (!err && !list_is_empty(&log->removals)) plog_write_epochs(log);
    plog_resume_removals(log, now_us);
    plog_unref(log);
}

bool plog_is_writing_epochs(const struct plog *log) { return log->epochs_write != NULL; }
bool plog_epochs_use_reserve(const struct plog *log) { return log->epochs_write && log->epochs_write->replace.is_from_reserve; }

void plog_write_epochs(struct plog *log) { plog_write_epochs_in(log, NULL); }

void plog_write_epochs_in(struct plog *log, struct file_replace_group *group)
{
    if (log->is_failed || log->is_deleted || log->epochs_write || plog_is_busy(log)) return;
    if (log->epochs_missing == INT64_MAX || !log->has_directory) return;
    LOCAL_WRITER(w, 64);
    epoch_cache_write(&log->epochs, &w);
    struct epochs_write *write = mem_alloc(sizeof *write);
    *write = (struct epochs_write){.replace = {.done = on_epochs_written, .group = group}, .log = log, .missing = log->epochs_missing};
    enum err err = file_replace_start(&write->replace, log->shared->env, log->directory, LEADER_EPOCH_FILE, writer_slice(&w));
    if (err) mem_free(write);
    if (err == ERR_LIMIT || plog_check(log, err)) return; /* without space or a descriptor, the next checkpoint tries again */
    log->epochs_write = write;
    log->shared->reserve_opens += plog_epochs_use_reserve(log);
    log->epochs_missing = INT64_MAX;
    plog_ref(log);
}
