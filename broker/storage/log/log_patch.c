/* Patches (damage.h). There are two ways to write one:
 *
 *   in place   The batches fit, as they do unless compaction has made the replicas differ. Only bad bytes are overwritten, so a crash
 *              leaves the flaw, a smaller one, or none.
 *
 *   splice     The segment is copied, with the batches in place of the flaw. The copy is committed, and then renamed over the file.
 *
 * The batches are the right ones because an offset and a leader epoch together name one batch in all replicas (L-MATCH). */
#include "broker/storage/log/clean_internal.h"
#include "broker/storage/log/damage_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define SPLICE_SUFFIX ".log.tmp"

struct patch {
    struct care_job job;
    uint32_t flaw_index;
    struct plog_flaw flaw;
    struct buf *batches;
    int64_t next_offset; /* the flaw's, or less: then the rest of the flaw stays */
    int64_t replaced;    /* bytes of the flaw */
    int64_t padding;     /* zeros that are added to the rest of the flaw, so that the next parts fit without a splice each */
    bool is_compacted;   /* the batches lack records */
    bool has_transactions;
    struct buf *scratch;
    /* For a splice. */
    char *copy_path; /* NULL: there is no copy to clean up */
    struct env_file *copy;
    int64_t old_size, copied;
    enum err copy_err;
};

static struct patch *patch_of(struct care_job *job) { return CONTAINER_OF(job, struct patch, job); }
static int64_t patch_growth(const struct patch *patch) { return (int64_t)patch->batches->size + patch->padding - patch->replaced; }

static void destroy_patch(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    if (patch->copy_path && removal_unlink_other(job->env, patch->copy_path))
        env_mark(job->env, "log: a splice left its copy to the next start");
    mem_free(patch->copy_path);
    env_file_unref(patch->copy);
    buf_unref(patch->batches);
    buf_unref(patch->scratch);
    mem_free(patch);
}

static void shrink_patched_flaw(struct patch *patch)
{
    struct segment_health *health = &patch->job.segment->health;
    struct plog_flaw *flaw = &health->flaws[patch->flaw_index];
    for (uint32_t i = patch->flaw_index; i < health->flaw_count; i++) health->flaws[i].position += patch_growth(patch);
    flaw->position += patch->replaced - patch->padding;
    flaw->size -= patch->replaced - patch->padding;
    flaw->offset = patch->next_offset;
    flaw->dispute = PLOG_UNDISPUTED;
    if (flaw->offset == flaw->next_offset) memmove(flaw, flaw + 1, (--health->flaw_count - patch->flaw_index) * sizeof *flaw);
    health->is_patched = true;
    segment_health_distrust(health);
    patch->job.segment->plain_end = 0;
    patch->job.segment->edition = 0;
    if (tail_find(&patch->job.log->tail, patch->next_offset - 1)) tail_truncate(&patch->job.log->tail, INT64_MIN);
}

static void end_patch(struct care_job *job) { care_job_end(job, ERR_OK); }

/* ---- in place ------------------------------------------------------------------------------------------------------ */

/* The loop writes, because a write from another thread could come after a truncation. It does not wait: the pages were just read. */
static void write_patch_in_place(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    struct slice bytes = buf_slice(patch->batches);
    enum err err = env_pwritev(job->env, job->file, &bytes, 1, patch->flaw.position);
    if (err) {
        care_job_end(job, err);
        return;
    }
    env_mark(job->env, "log: a flaw was patched in place");
    shrink_patched_flaw(patch);
    env_commit(job->env, care_job_then(job, end_patch), &job->file, 1, NULL, 0);
}

static void begin_patch_in_place(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    patch->scratch = buf_create(patch->batches->size);
    env_pread(job->env, care_job_then(job, write_patch_in_place), job->file, patch->scratch->data, patch->batches->size,
              patch->flaw.position, &patch->scratch->size);
}

/* ---- splice -------------------------------------------------------------------------------------------------------- */

static void take_spliced_copy(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    struct segment *segment = job->segment;
    const char *directory = job->log->directory;
    segment_forget_index_files(segment);
    enum err err = plog_unlink_indexes(job->log, segment->base_offset);
    char *path = segment_path(directory, segment->base_offset, ".log");
    struct removal_cause cause = {.reason = REMOVE_REPAIRED, .has_own_line = true};
    if (!err) err = removal_rename(removal_permit(job->env, &job->log->shared->removed, cause, path, NULL), patch->copy_path, path);
    mem_free(path);
    if (err) {
        care_job_end(job, err);
        return;
    }
    env_mark(job->env, "log: a flaw was patched by a splice");
    mem_free(patch->copy_path);
    patch->copy_path = NULL;
    segment->size += patch_growth(patch);
    segment_index_truncate(&segment->index, (uint32_t)(patch->flaw.offset - segment->base_offset), (uint32_t)patch->flaw.position);
    segment_replace_file(segment, env_file_ref(patch->copy));
    plog_count_segments(job->log);
    shrink_patched_flaw(patch);
    env_commit(job->env, care_job_then(job, end_patch), NULL, 0, &directory, 1);
}

static enum err copy_splice_piece(struct patch *patch)
{
    struct env *env = patch->job.env;
    struct slice bytes = buf_slice(patch->batches);
    int64_t at = patch->flaw.position;
    enum err err = patch->copied == 0 && bytes.n > 0 ? env_pwritev(env, patch->copy, &bytes, 1, at) : ERR_OK;
    if (patch->copied == at) patch->copied += patch->replaced;
    bool is_before = patch->copied < at;
    size_t size = (size_t)min_i64((is_before ? at : patch->old_size) - patch->copied, CARE_STEP_BYTES);
    if (err || size == 0) return err;
    err = env_pread_wait(env, patch->job.file, patch->scratch->data, size, patch->copied, &patch->scratch->size);
    if (err) return err;
    memset(patch->scratch->data + patch->scratch->size, 0, size - patch->scratch->size); /* the file was cut short: that stays a flaw */
    bytes = slice_make(patch->scratch->data, size);
    err = env_pwritev(env, patch->copy, &bytes, 1, patch->copied + (is_before ? 0 : patch_growth(patch)));
    patch->copied += (int64_t)size;
    return err;
}

static void run_splice_chore(void *argument)
{
    struct patch *patch = argument;
    patch->copy_err = copy_splice_piece(patch);
}

static void continue_splice(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    if (patch->copy_err)
        care_job_end(job, patch->copy_err);
    else if (patch->copied < patch->old_size)
        env_chore(job->env, care_job_then(job, continue_splice), run_splice_chore, patch);
    else
        env_commit(job->env, care_job_then(job, take_spliced_copy), &patch->copy, 1, NULL, 0);
}

static void begin_splice(struct care_job *job)
{
    struct patch *patch = patch_of(job);
    patch->old_size = job->segment->size;
    patch->scratch = buf_create((size_t)min_i64(patch->old_size, CARE_STEP_BYTES));
    patch->copy_path = segment_path(job->log->directory, job->segment->base_offset, SPLICE_SUFFIX);
    patch->copy_err =
        env_open(job->env, patch->copy_path, ENV_OPEN_READ | ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &patch->copy);
    if (!patch->copy_err) patch->copy_err = env_truncate(job->env, patch->copy, patch->old_size + patch_growth(patch));
    continue_splice(job);
}

/* ---- the batches --------------------------------------------------------------------------------------------------- */

static bool is_patch_batch_good(const struct plog *log, const struct record_batch *batch, int64_t offset)
{
    if (batch->last_offset_delta < 0 || batch->base_offset < offset || batch->base_offset >= plog_end(log) - batch->last_offset_delta)
        return false;
    /* No replica serves what lies below the log start, so that part of a flaw becomes a gap. */
    if (batch->base_offset > max_i64(offset, log->start) && batch->base_offset > plog_tolerated_gaps_end(log)) return false;
    return batch_has_epoch(batch, &log->epochs) && record_batch_is_crc_valid(batch);
}

/* A segment must end with a batch (log_clean.h). The other replica may have removed that one, because its segments end elsewhere. */
static enum err write_patch_ending(const struct plog *log, int64_t last_offset, struct writer *out)
{
    const struct record_batch empty = {.base_offset = last_offset,
                                       .partition_leader_epoch = plog_epoch_at(log, last_offset),
                                       .base_timestamp = NO_TIMESTAMP,
                                       .max_timestamp = NO_TIMESTAMP,
                                       .producer_id = NO_PRODUCER_ID,
                                       .producer_epoch = NO_PRODUCER_EPOCH,
                                       .base_sequence = NO_SEQUENCE};
    return empty.partition_leader_epoch < 0 ? ERR_AGAIN : record_batch_write(&empty, SLICE_LITERAL(""), out);
}

/* Takes the batches that belong into the flaw. */
static enum err choose_patch_batches(struct patch *patch, const struct plog *log, const struct segment *segment, struct slice offered,
                                     struct writer *out)
{
    int64_t end = patch->flaw.next_offset;
    struct record_batch batch;
    patch->next_offset = patch->flaw.offset;
    while (patch->next_offset < end && !record_batch_parse(offered, &batch) && is_patch_batch_good(log, &batch, patch->next_offset)) {
        patch->is_compacted |= batch.base_offset > patch->next_offset || record_batch_is_thinned(&batch);
        patch->next_offset = min_i64(record_batch_next_offset(&batch), end);
        if (batch.base_offset >= end) return end == segment->next_offset ? write_patch_ending(log, end - 1, out) : ERR_OK;
        if (record_batch_next_offset(&batch) > end) return ERR_CORRUPT;
        patch->has_transactions |= record_batch_is_transactional(&batch);
        writer_bytes(out, batch.bytes);
        offered = slice_make(offered.p + batch.bytes.n, offered.n - batch.bytes.n);
    }
    return patch->next_offset == patch->flaw.offset ? ERR_CORRUPT : ERR_OK;
}

/* ---- the beginning ------------------------------------------------------------------------------------------------- */

/* The other replica may be compacted further, or less far. A start must then expect gaps, and the cleaner must look at the range again. */
static enum err mark_patched_range(const struct patch *patch, struct plog *log, const struct segment *segment)
{
    struct compaction_marks marks = plog_marks(log);
    plog_stop_cleaning(log);
    if (!log->marks && !patch->is_compacted) return ERR_OK;
    if (patch->is_compacted) marks.gaps_end = max_i64(marks.gaps_end, patch->next_offset);
    if (patch_growth(patch) != 0) marks.rewritten_end = max_i64(marks.rewritten_end, segment->next_offset);
    if (patch_growth(patch) < 0) marks.purged_end = max_i64(marks.purged_end, min_i64(marks.cleaned_end, patch->next_offset));
    marks.cleaned_end = min_i64(marks.cleaned_end, max_i64(patch->flaw.offset, plog_purged_end(log)));
    return plog_set_marks(log, marks);
}

/* Unless the batches are those that were there, the index of aborted transactions may not fit them. In a compacted log aborted records may
 * come back whose marker lies in any later segment. */
static enum err doubt_patched_aborts(const struct patch *patch, struct plog *log, const struct segment *segment)
{
    bool is_same = patch->next_offset == patch->flaw.next_offset && patch_growth(patch) == 0 && !log->marks;
    if (is_same || !(patch->has_transactions || (log->marks && log->txns)) || MUTANT("patch_keeps_aborts")) return ERR_OK;
    uint32_t first = plog_segment_at(log, segment->base_offset), end = log->marks ? log->segment_count : first + 1;
    for (uint32_t i = first; i < end; i++)
        if (log->segments[i]->size > 0) plog_doubt_aborts(log, log->segments[i]);
    return plog_write_aborts(log, &log->unsynced);
}

/* A splice moves batches, so nothing may be appended to the segment any more, and the journal must not be needed for it. */
static enum err prepare_splice(const struct patch *patch, struct plog *log, const struct segment *segment)
{
    if (segment->size + patch_growth(patch) > SEGMENT_POSITION_MAX) return ERR_LIMIT;
    enum err err = segment->is_closed ? ERR_OK : plog_roll(log);
    return err ? err : plog_segment_at(log, segment->base_offset) < log->settled_count ? ERR_OK : ERR_AGAIN;
}

static enum err prepare_patch(struct patch *patch, struct plog *log, const struct segment *segment, struct slice offered)
{
    const struct plog_flaw *flaw = &patch->flaw;
    struct writer chosen;
    writer_init(&chosen, RECORD_BATCH_HEADER);
    enum err err = choose_patch_batches(patch, log, segment, offered, &chosen);
    patch->batches = writer_take(&chosen);
    int64_t size = (int64_t)patch->batches->size;
    /* Some bad bytes stay until the last part comes. In a compacted log nothing else would show the next start that records are missing. */
    patch->replaced = patch->next_offset == flaw->next_offset ? flaw->size : size < flaw->size ? size : 0;
    if (patch->next_offset < flaw->next_offset && patch->replaced == 0)
        patch->padding = max_i64(0, min_i64(segment->size / 2, SEGMENT_POSITION_MAX - segment->size - size));
    if (!err && patch_growth(patch) != 0) err = prepare_splice(patch, log, segment);
    if (!err) err = mark_patched_range(patch, log, segment);
    return err ? err : doubt_patched_aborts(patch, log, segment);
}

enum err plog_patch(struct plog *log, int64_t offset, struct slice batches, struct plog_care *care)
{
    struct segment *segment = log->segments[plog_segment_at(log, offset)];
    const char *directory = log->directory;
    uint32_t i = 0;
    while (i < segment->health.flaw_count && segment->health.flaws[i].offset != offset) i++;
    if (i == segment->health.flaw_count) return ERR_AGAIN;
    struct patch *patch = mem_alloc(sizeof *patch);
    *patch = (struct patch){.job.destroy = destroy_patch, .flaw_index = i, .flaw = segment->health.flaws[i]};
    enum err err = care_job_begin(&patch->job, log, segment, ENV_OPEN_READ | ENV_OPEN_WRITE, care);
    if (err) return err;
    err = prepare_patch(patch, log, segment, batches);
    care->next_offset = patch->next_offset;
    if (err)
        care_job_free(&patch->job);
    else
        env_commit(patch->job.env, care_job_then(&patch->job, patch_growth(patch) ? begin_splice : begin_patch_in_place), NULL, 0,
                   &directory, 1);
    return err;
}
