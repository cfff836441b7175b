/* Replaces adjacent closed segments by one new segment with the same range of offsets, under Kafka's names (C-SWAP):
 *
 *   PREPARE   BASE.log.cleaned, its indexes and the log's marks are committed. After a crash the new files are removed.
 *
 *   DECIDE    BASE.log.cleaned becomes BASE.log.swap. From here on, a start after a crash finishes the swap.
 *
 *   FINISH    The old segments are removed, and the new files get their names. BASE.log.swap is renamed last, and the file system keeps
 *             that order. Readers keep the old files open. */
#include "broker/storage/log/clean_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define CLEANED_LOG ".log.cleaned"

static const struct swapped_index {
    const char *cleaned, *final;
    void (*write)(const struct segment_index *index, struct writer *w);
} swapped_indexes[] = {{".index.cleaned", ".index", segment_index_write_offsets},
                       {".timeindex.cleaned", ".timeindex", segment_index_write_times}};
#define SWAPPED_INDEXES ARRAY_COUNT(swapped_indexes)

static enum err open_swap_file(struct plog *log, int64_t base_offset, const char *suffix, unsigned flags, struct env_file **file)
{
    char *path = segment_path(log->directory, base_offset, suffix);
    enum err err = env_open(log->shared->env, path, flags, file);
    mem_free(path);
    return err;
}

/* `permit` NULL: the file has no records. */
static enum err rename_swap_file(struct plog *log, const struct removal_permit *permit, int64_t base_offset, const char *from_suffix,
                                 const char *to_suffix)
{
    char *from = segment_path(log->directory, base_offset, from_suffix), *to = segment_path(log->directory, base_offset, to_suffix);
    enum err err = permit ? removal_rename(*permit, from, to) : removal_rename_other(log->shared->env, from, to);
    mem_free(from);
    mem_free(to);
    return err;
}

/* ---- prepare, decide, cancel ---- */

enum err plog_swap_open(struct plog *log, const struct segment *target, struct env_file **file)
{
    return open_swap_file(log, target->base_offset, CLEANED_LOG, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, file);
}

static enum err write_swapped_index(struct plog *log, const struct segment *target, const struct swapped_index *kind, struct file_set *set)
{
    struct env_file *file = NULL;
    LOCAL_WRITER(w, segment_index_bytes(&target->index));
    kind->write(&target->index, &w);
    struct slice bytes = writer_slice(&w);
    enum err err = open_swap_file(log, target->base_offset, kind->cleaned, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file);
    if (!err && bytes.n > 0) err = env_pwritev(log->shared->env, file, &bytes, 1, 0);
    if (!err) file_set_add_file(set, file);
    env_file_unref(file);
    return err;
}

enum err plog_swap_prepare(struct plog *log, struct segment *target, struct file_set *set)
{
    struct compaction_marks marks = plog_marks(log);
    marks.gaps_end = max_i64(marks.gaps_end, target->next_offset);
    marks.rewritten_end = max_i64(marks.rewritten_end, target->next_offset);
    enum err err = plog_set_marks(log, marks);
    segment_finish_index(target);
    for (size_t i = 0; !err && i < SWAPPED_INDEXES; i++) err = write_swapped_index(log, target, &swapped_indexes[i], set);
    if (target->aborts) plog_use_txns(log);
    return err ? err : segment_write_cleaned_aborts(target, set);
}

enum err plog_swap_decide(struct plog *log, const struct segment *target)
{
    struct removal_permit permit = removal_without_loss(log->shared->env);
    return rename_swap_file(log, &permit, target->base_offset, CLEANED_LOG, SWAP_SUFFIX);
}

void plog_swap_cancel(struct plog *log, int64_t base_offset)
{
    /* A log may have failed while it removed the old segments. The next start then needs the new one. */
    if (log->is_failed) return;
    enum err err = plog_unlink_records(log, removal_without_loss(log->shared->env), base_offset, SWAP_SUFFIX);
    if (!err) err = plog_unlink_file(log, base_offset, CLEANED_LOG);
    for (size_t i = 0; !err && i < SWAPPED_INDEXES; i++) err = plog_unlink_file(log, base_offset, swapped_indexes[i].cleaned);
    if (!err) err = plog_unlink_file(log, base_offset, CLEANED_ABORTS);
    if (!err) err = plog_unlink_file(log, base_offset, CLEANED_SEAL);
    if (err) plog_fail(log, err);
}

/* ---- finish ---- */

/* Removes the snapshots between the two offsets, so that their number shrinks with that of the segments. */
static enum err unlink_inner_snapshots(struct plog *log, int64_t from, int64_t to)
{
    enum err err = ERR_OK;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < log->snapshot_count; i++) {
        int64_t offset = log->snapshots[i];
        if (err || offset <= from || offset >= to)
            log->snapshots[kept++] = offset;
        else
            err = plog_unlink_file(log, offset, ".snapshot");
    }
    log->snapshot_count = kept;
    return err;
}

static enum err swap_aborts(struct plog *log, const struct segment *target)
{
    int64_t base = target->base_offset;
    enum err err =
        target->aborts ? rename_swap_file(log, NULL, base, CLEANED_ABORTS, ABORTS_SUFFIX) : plog_unlink_file(log, base, ABORTS_SUFFIX);
    if (err) return err;
    return target->aborts ? rename_swap_file(log, NULL, base, CLEANED_SEAL, SEAL_SUFFIX) : plog_unlink_file(log, base, SEAL_SUFFIX);
}

/* After a crash the index under the final name may be the old or the new one. */
static enum err doubt_swapped_aborts(struct plog *log, struct segment *target, const struct segment *old)
{
    enum err err = rename_swap_file(log, NULL, target->base_offset, CLEANED_ABORTS, ABORTS_SUFFIX);
    if (err && err != ERR_NOT_FOUND) return err;
    if (!err || old->aborts) plog_doubt_aborts(log, target);
    return plog_unlink_file(log, target->base_offset, SEAL_SUFFIX);
}

/* Replaces the files, and puts `target` in the place of the segments that it covers. */
static enum err replace_segments(struct plog *log, struct removal_permit permit, struct segment *target, int64_t end, bool has_indexes)
{
    int64_t base = target->base_offset;
    uint32_t first = plog_segment_at(log, base), last = plog_segment_at(log, end - 1);
    ASSERT(first <= last && log->segments[first]->base_offset == base);
    enum err err = unlink_inner_snapshots(log, base, end);
    for (uint32_t i = last; !err && i > first; i--) err = plog_unlink_segment(log, permit, log->segments[i]->base_offset);
    for (const struct swapped_index *kind = swapped_indexes; !err && kind < swapped_indexes + SWAPPED_INDEXES; kind++)
        err = has_indexes ? rename_swap_file(log, NULL, base, kind->cleaned, kind->final) : plog_unlink_file(log, base, kind->final);
    if (!err) err = has_indexes ? swap_aborts(log, target) : doubt_swapped_aborts(log, target, log->segments[first]);
    if (!err) err = rename_swap_file(log, &permit, base, SWAP_SUFFIX, ".log");
    if (err) return err;
    for (uint32_t i = first; i <= last; i++) segment_destroy(log->segments[i]);
    log->segments[first] = target;
    memmove(log->segments + first + 1, log->segments + last + 1, (log->segment_count - last - 1) * sizeof(struct segment *));
    log->segment_count -= last - first;
    return ERR_OK;
}

/* The records are as old as they were. */
static void inherit_ages(const struct plog *log, struct segment *target)
{
    target->appended_us = INT64_MIN;
    for (uint32_t i = plog_segment_at(log, target->base_offset); log->segments[i]->base_offset < target->next_offset; i++) {
        target->appended_us = max_i64(target->appended_us, log->segments[i]->appended_us);
        target->newest_us = max_i64(target->newest_us, log->segments[i]->newest_us);
        target->file_ms = max_i64(target->file_ms, log->segments[i]->file_ms);
        /* A segment of empty batches has no timestamp, and would count as one of 1970. */
        if (target->max_timestamp_ms < 0) target->file_ms = max_i64(target->file_ms, log->segments[i]->max_timestamp_ms);
    }
}

enum err plog_swap_finish(struct plog *log, struct removal_permit permit, struct segment *target)
{
    inherit_ages(log, target);
    segment_health_distrust(&target->health); /* a cleaning does not check leader epochs */
    segment_index_deinit(&target->index);
    target->is_index_loaded = false;
    target->is_closed = true;
    segment_unload_aborts(target);
    enum err err = replace_segments(log, permit, target, target->next_offset, true);
    if (err) {
        plog_fail(log, err);
        return ERR_IO;
    }
    if (tail_find(&log->tail, target->next_offset - 1)) tail_truncate(&log->tail, INT64_MIN);
    plog_update_abort_list(log);
    plog_count_segments(log);
    plog_invariants(log);
    return ERR_OK;
}

/* ---- after a crash ---- */

/* The offset after the last batch. If the file has rotted, the scan that follows finds that out. */
static enum err find_swap_end(struct plog *log, int64_t base_offset, int64_t *end)
{
    struct segment *segment = segment_create(log->shared, log->directory, base_offset);
    struct segment_cursor cursor;
    struct record_batch head;
    size_t size = 0;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_SCAN, true);
    enum err err = open_swap_file(log, base_offset, SWAP_SUFFIX, ENV_OPEN_READ, &segment->file);
    if (!err) err = env_file_size(segment->file, &segment->size);
    *end = base_offset + 1;
    for (int64_t at = 0; !err && at < segment->size; at += (int64_t)size) {
        err = segment_cursor_head(&cursor, at, &head, &size);
        if (!err && record_batch_last_offset(&head) < plog_rewritten_end(log)) *end = record_batch_next_offset(&head);
    }
    segment_cursor_deinit(&cursor);
    segment_destroy(segment);
    return err == ERR_CORRUPT ? ERR_OK : err;
}

enum err plog_recover_swap(struct plog *log, int64_t base_offset)
{
    struct env *env = log->shared->env;
    const char *directory = log->directory;
    int64_t end = 0;
    bool has_base = log->segment_count > 0 && log->segments[plog_segment_at(log, base_offset)]->base_offset == base_offset;
    if (!has_base || MUTANT("recovery_drops_swap")) return plog_unlink_records(log, removal_without_loss(env), base_offset, SWAP_SUFFIX);
    env_mark(env, "log: a start finished the swap of a cleaned segment");
    struct segment *target = segment_create(log->shared, log->directory, base_offset);
    enum err err = find_swap_end(log, base_offset, &end);
    if (!err) err = env_commit_wait(env, NULL, 0, &directory, 1); /* a killed process may not have committed the name */
    if (!err) err = replace_segments(log, plog_permit_resumed(log, "compacted"), target, end, false);
    if (err) segment_destroy(target);
    return err ? err : env_commit_wait(env, NULL, 0, &directory, 1);
}
