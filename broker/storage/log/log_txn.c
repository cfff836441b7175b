/* The last stable offset of a log, and its aborted transactions (abort_index.h).
 *
 * A transaction is *unstable* until its marker is below the high watermark. The state of the producers has the open ones. This file keeps
 * those that have ended.
 *
 * An append writes no index. Still no start misses an aborted transaction (T-G1A):
 *
 *   1. The indexes of all segments are written before each producer snapshot, and the file system keeps the order of names. If they cannot
 *      be written, neither is the snapshot.
 *
 *   2. So a segment without the two files has no aborted transaction below any snapshot. If it has them, the seal tells whether the
 *      index is whole. log_abort_list.c notices when both were lost.
 *
 *   3. A start finds the transactions after the snapshot in the batches (log_txn_recovery.c).
 *
 *   4. A cut removes a seal that reaches above it, before anything is appended. */
#include "broker/storage/log/damage_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdlib.h>

#define UNSTABLE_SPANS_MAX 1024 /* further ones are merged, which holds consumers back a little longer */

/* The last stable offset is at most first_offset while the high watermark is below `end`. */
struct unstable_span {
    int64_t first_offset, end;
};

struct log_txns {
    struct unstable_span *spans; /* both of their offsets rise */
    uint32_t count, capacity;
    int64_t watermark; /* spans that end at or below it are forgotten */
};

void plog_use_txns(struct plog *log)
{
    if (!log->txns) log->txns = mem_alloc(sizeof *log->txns);
}

void plog_free_txns(struct plog *log)
{
    if (log->txns) mem_free(log->txns->spans);
    mem_free(log->txns);
}

/* ---- the last stable offset (T-LSO) ---- */

void plog_hold_stable(struct plog *log, int64_t first_offset, int64_t end)
{
    plog_use_txns(log);
    struct log_txns *txns = log->txns;
    if (end <= txns->watermark || MUTANT("stable_before_marker_commits")) return;
    while (txns->count > 0 && txns->spans[txns->count - 1].first_offset >= first_offset) txns->count--;
    if (txns->count == UNSTABLE_SPANS_MAX) first_offset = txns->spans[--txns->count].first_offset;
    ARRAY_GROW(txns->spans, txns->count, txns->capacity, 2);
    txns->spans[txns->count++] = (struct unstable_span){first_offset, end};
}

void plog_note_ended_txn(struct plog *log, struct ended_txn ended)
{
    plog_hold_stable(log, ended.first_offset, ended.marker_offset + 1);
    if (!MUTANT("abort_is_not_indexed")) segment_add_abort(plog_active(log), ended);
}

static uint32_t count_stable_spans(const struct log_txns *txns, int64_t high_watermark)
{
    uint32_t count = 0;
    while (count < txns->count && txns->spans[count].end <= high_watermark) count++;
    return count;
}

void plog_note_watermark(struct plog *log, int64_t high_watermark)
{
    struct log_txns *txns = log->txns;
    if (!txns || high_watermark <= txns->watermark) return;
    uint32_t stable = count_stable_spans(txns, high_watermark);
    txns->watermark = high_watermark;
    txns->count -= stable;
    if (stable > 0) memmove(txns->spans, txns->spans + stable, txns->count * sizeof *txns->spans);
}

bool plog_knows_stable_end(const struct plog *log, int64_t high_watermark) { return !log->txns || high_watermark >= log->txns->watermark; }

int64_t plog_stable_end(const struct plog *log, int64_t high_watermark)
{
    const struct log_txns *txns = log->txns;
    int64_t open = producer_state_first_unstable(&log->producers);
    int64_t end = open < 0 || MUTANT("stable_ignores_open_txn") ? high_watermark : open;
    uint32_t stable = txns ? count_stable_spans(txns, high_watermark) : 0;
    if (txns && stable < txns->count) end = min_i64(end, txns->spans[stable].first_offset);
    if (!plog_knows_stable_end(log, high_watermark)) end = log->start;
    return min_i64(max_i64(end, log->start), high_watermark);
}

void plog_cut_unstable(struct plog *log)
{
    struct log_txns *txns = log->txns;
    if (!txns) return;
    int64_t end = plog_end(log);
    while (txns->count > 0 && txns->spans[txns->count - 1].first_offset >= end) txns->count--;
    for (uint32_t i = 0; i < txns->count; i++) txns->spans[i].end = min_i64(txns->spans[i].end, end);
    txns->watermark = min_i64(txns->watermark, end);
}

/* ---- aborted transactions ---- */

enum err plog_write_aborts(struct plog *log, struct file_set *set)
{
    enum err err = ERR_OK;
    for (uint32_t i = 0; log->txns && !err && i < log->segment_count; i++) err = segment_write_aborts(log->segments[i], set);
    if (!err) plog_update_abort_list(log);
    return err;
}

void plog_doubt_aborts(struct plog *log, struct segment *segment)
{
    plog_use_txns(log);
    segment_doubt_aborts(segment);
}

int64_t plog_next_doubted(const struct plog *log, int64_t offset)
{
    for (uint32_t i = 0; log->txns && i < log->segment_count; i++)
        if (log->segments[i]->base_offset >= offset && segment_doubts_aborts(log->segments[i])) return log->segments[i]->base_offset;
    return -1;
}

static enum err load_aborts_to_read(struct plog *log, struct segment *segment, struct plog_want *want)
{
    if (segment_doubts_aborts(segment)) return ERR_CORRUPT;
    enum err err = segment_load_aborts(segment, segment->next_offset, want);
    if (err) return err == ERR_IO ? plog_check(log, err) : err;
    segment_update_cache(segment);
    if (segment_doubts_aborts(segment)) plog_tell_damage(log);
    return segment_doubts_aborts(segment) ? ERR_CORRUPT : ERR_OK;
}

/* Returns true if no later segment can have more. */
static bool collect_aborted(struct slice entries, int64_t from, int64_t end, struct ended_txn **txns, size_t *count)
{
    for (size_t i = abort_entries_below(entries, from); i < abort_entries_count(entries); i++) {
        struct ended_txn ended = abort_entries_get(entries, i);
        if (ended.first_offset < end) {
            ARRAY_GROW_BY_COUNT(*txns, *count);
            (*txns)[(*count)++] = ended;
        }
        if (ended.stable_offset >= end) return true;
    }
    return false;
}

/* A skipped marker joins two transactions, and a skipped batch lets one begin too late. Neither changes the outcome of records behind the
 * damaged segments, so those can be read even if no repair ever comes. Once all is patched, the new state is only moments away. */
static bool may_misjudge_txns(const struct plog *log, int64_t from)
{
    if (!plog_doubts_producers(log)) return false;
    int64_t base_offset = log->segments[plog_segment_at(log, from)]->base_offset;
    return base_offset <= log->skipped_from || plog_next_damaged(log, base_offset) >= 0 || plog_next_damaged(log, log->skipped_from) < 0;
}

enum err plog_list_aborted(struct plog *log, int64_t from, int64_t end, struct plog_want *want, struct ended_txn **txns, size_t *count)
{
    bool may_misjudge = may_misjudge_txns(log, from);
    for (uint32_t i = plog_segment_at(log, from); log->txns && i < log->segment_count; i++) {
        if (may_misjudge && log->segments[i]->next_offset > log->skipped_from) return ERR_CORRUPT;
        enum err err = log->segments[i]->aborts ? load_aborts_to_read(log, log->segments[i], want) : ERR_OK;
        if (err || collect_aborted(segment_aborts(log->segments[i]), from, end, txns, count)) return err;
    }
    return ERR_OK;
}

static int compare_aborted_txns(const void *left, const void *right)
{
    const struct plog_aborted_txn *a = left, *b = right;
    return a->first_offset < b->first_offset ? -1 : a->first_offset > b->first_offset;
}

enum err plog_find_aborted(struct plog *log, struct plog_read *read, struct plog_aborted *found)
{
    *found = (struct plog_aborted){0};
    if (!log->txns || read->bytes == 0) return ERR_OK;
    struct ended_txn *txns = NULL;
    size_t count = 0;
    enum err err = plog_list_aborted(log, read->offset, read->next_offset, &read->want, &txns, &count);
    if (!err && count > 0) {
        *found = (struct plog_aborted){mem_calloc(count, sizeof *found->txns), count};
        for (size_t i = 0; i < count; i++) found->txns[i] = (struct plog_aborted_txn){txns[i].producer_id, txns[i].first_offset};
        qsort(found->txns, count, sizeof *found->txns, compare_aborted_txns);
    }
    mem_free(txns);
    return err;
}
