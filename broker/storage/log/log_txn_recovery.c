/* What a start does for transactions. log_txn.c says why that is enough. It reads only the indexes of the segments after the producer
 * snapshot: the others are checked when a consumer needs them. */
#include "broker/storage/log/recovery_internal.h"

#include "common/checked.h"
#include "common/mutant.h"

#include <stdio.h>

/* ---- the files ---- */

/* The names come in byte order: BASE.log, BASE.seal, BASE.txnindex. */
bool recovery_note_aborts(struct recovery *recovery, int64_t base_offset, const char *suffix)
{
    struct plog *log = recovery->log;
    bool is_seal = strcmp(suffix, SEAL_SUFFIX) == 0;
    if (!is_seal && strcmp(suffix, ABORTS_SUFFIX) != 0) return true;
    if (log->segment_count == 0) return false;
    /* If its own segment is lost, a repair will put those batches at the end of this one. */
    struct segment *segment = plog_active(log);
    if (segment->base_offset == base_offset && segment->aborts)
        segment_expect_aborts(segment);
    else
        plog_doubt_aborts(log, segment);
    return segment->base_offset == base_offset;
}

/* On a full disk the entries stay in memory, and no snapshot is written until the files are. */
static enum err write_recovered_aborts(struct segment *segment)
{
    struct file_set set;
    file_set_init(&set);
    enum err err = segment_write_aborts(segment, &set);
    if (err == ERR_NO_SPACE) err = ERR_OK;
    if (!err && !file_set_is_empty(&set)) err = file_set_commit_wait(&set, segment->shared->env);
    file_set_deinit(&set);
    return err;
}

enum err recovery_write_doubts(struct recovery *recovery)
{
    struct plog *log = recovery->log;
    enum err err = ERR_OK;
    for (uint32_t i = log->segment_count; log->txns && !err && i-- > 0;) {
        struct segment *segment = log->segments[i];
        bool is_lost = segment->size == 0 && segment->aborts && segment->base_offset < recovery->report->end;
        if (is_lost && i > 0) segment_doubt_aborts(log->segments[i - 1]);
        err = write_recovered_aborts(segment);
    }
    return err;
}

/* ---- the segments after the snapshot ---- */

/* replayed->ended[first .. end) have their markers in this segment. */
static enum err recover_segment_aborts(struct segment *segment, const struct replayed_txns *replayed, size_t first, size_t end)
{
    int64_t from = max_i64(replayed->from, segment->base_offset);
    enum err err = segment_load_aborts(segment, from, NULL);
    if (err || (segment->aborts && segment->aborts->sealed_end == segment->next_offset)) return err;
    segment_cut_aborts(segment, from);
    if (segment->size > 0 && segment->next_offset > replayed->sure_end) segment_doubt_aborts(segment);
    bool has_wrong_files = segment->aborts && segment->aborts->sealed_end < 0;
    for (size_t i = first; i < end && !MUTANT("recovery_forgets_aborts"); i++) segment_add_abort(segment, replayed->ended[i]);
    return has_wrong_files || segment->is_closed ? write_recovered_aborts(segment) : ERR_OK;
}

static enum err recover_replayed_aborts(struct plog *log, const struct replayed_txns *replayed)
{
    enum err err = ERR_OK;
    size_t end = 0;
    for (uint32_t i = plog_segment_at(log, replayed->from); !err && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        size_t first = end;
        while (end < replayed->count && replayed->ended[end].marker_offset < segment->next_offset) end++;
        err = recover_segment_aborts(segment, replayed, first, end);
        if (segment->is_closed) segment_unload_aborts(segment);
    }
    if (!err) plog_update_abort_list(log);
    return err;
}

/* ---- the last stable offset ---- */

/* The last stable offset at the newest snapshot that is not above the high watermark; 0 if that cannot be read. */
static int64_t stable_end_at_snapshot(const struct plog *log, int64_t high_watermark)
{
    struct producer_state producers;
    struct buf *bytes = NULL;
    char name[64];
    uint32_t count = log->snapshot_count;
    while (count > 0 && log->snapshots[count - 1] > high_watermark) count--;
    if (count == 0) return 0;
    (void)snprintf(name, sizeof name, "%020lld.snapshot", (long long)log->snapshots[count - 1]);
    if (file_read_wait(log->shared->env, log->directory, name, (size_t)PRODUCER_SNAPSHOT_BYTES_MAX, &bytes) != ERR_OK) return 0;
    producer_state_init(&producers, log->producers.producers.seed);
    int64_t end = producer_snapshot_parse(&producers, buf_slice(bytes), 0) ? producer_state_first_unstable(&producers) : 0;
    producer_state_deinit(&producers);
    buf_unref(bytes);
    return end < 0 ? log->snapshots[count - 1] : end;
}

/* A snapshot does not tell which transactions ended shortly before it. If the high watermark is below it, the last stable offset stays at
 * an older snapshot's until the high watermark is there. Reading the batches in between could take as long as reading the whole log. */
static void recover_unstable(struct plog *log, const struct replayed_txns *replayed, int64_t high_watermark)
{
    bool is_sure = replayed->sure_end >= plog_end(log);
    int64_t known_from = is_sure ? replayed->from : plog_end(log);
    plog_note_watermark(log, high_watermark);
    if (MUTANT("recovery_forgets_unstable")) return;
    if (high_watermark < known_from) plog_hold_stable(log, stable_end_at_snapshot(log, high_watermark), known_from);
    for (size_t i = 0; is_sure && i < replayed->count; i++)
        plog_hold_stable(log, replayed->ended[i].first_offset, replayed->ended[i].marker_offset + 1);
}

static bool has_transactional_producer(const struct plog *log)
{
    MAP_FOR_EACH (&log->producers.producers, const struct producer, producer)
        if (producer->txn_first_offset >= 0 || producer->coordinator_epoch != -1) return true;
    return false;
}

enum err recovery_apply_txns(struct recovery *recovery, const struct replayed_txns *replayed)
{
    struct plog *log = recovery->log;
    if (!log->txns && replayed->count == 0 && !has_transactional_producer(log)) return ERR_OK;
    plog_use_txns(log);
    recover_unstable(log, replayed, min_i64(recovery->claims->high_watermark, plog_end(log)));
    return recover_replayed_aborts(log, replayed);
}
