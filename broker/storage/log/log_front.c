/* Finds out whether it is worth cutting off the front of a log's first segment. log_clean.c does the cut. See log_clean.h. */
#include "broker/storage/log/clean_internal.h"

#include "broker/storage/log/damage.h"
#include "common/checked.h"

#define CUT_BYTES_MIN ((int64_t)1 << 20)

/* The greatest offset at which a batch begins, and before which the segment has at most `bytes`, as far as its index tells. */
static int64_t offset_after_bytes(const struct segment *segment, int64_t bytes)
{
    const struct segment_index *index = &segment->index;
    int64_t offset = segment->base_offset;
    for (uint32_t i = 1; i < index->offset_count && index->offsets[i].position <= bytes; i++)
        offset = segment->base_offset + index->offsets[i - 1].relative + 1;
    return offset;
}

static bool has_room_for_copy(const struct plog *log, int64_t bytes)
{
    int64_t free_bytes = 0, total_bytes = 0;
    return env_space(log->shared->env, log->log_dir, &free_bytes, &total_bytes) == ERR_OK && bytes < free_bytes / 2;
}

static bool may_rewrite_front(const struct plog *log)
{
    return !log->is_failed && !plog_is_busy(log) && !log->cleaning && log->clean_holds == 0 && plog_next_damaged(log, 0) < 0;
}

enum err plog_prepare_front_cut(struct plog *log, int64_t retention_bytes, int64_t high_watermark, struct plog_want *want)
{
    struct segment *first = log->segments[0];
    int64_t worth = max_i64(min_i64(CUT_BYTES_MIN, log->config.segment_bytes / 4), first->size / 2);
    int64_t excess = retention_bytes >= 0 ? plog_size(log) - retention_bytes : 0;
    if (!may_rewrite_front(log) || first->next_offset > high_watermark || first->size <= worth) return ERR_NOT_FOUND;
    if (excess < worth && log->start <= first->base_offset) return ERR_NOT_FOUND;
    enum err err = first->is_index_loaded ? ERR_OK : segment_load_index(first, want);
    if (err) return err;
    int64_t start = max_i64(log->start, offset_after_bytes(first, excess));
    if (start >= first->next_offset) return ERR_NOT_FOUND;
    int64_t cut_bytes = segment_index_floor(&first->index, (uint32_t)(start - first->base_offset));
    if (cut_bytes < worth || !has_room_for_copy(log, first->size - cut_bytes)) return ERR_NOT_FOUND;
    if (!first->is_closed) err = plog_roll(log);
    if (!err) (void)plog_advance_start(log, start);
    return err;
}

/* I-DUP. Afterwards only a snapshot knows the producers of the batches that are cut off. */
bool plog_may_cut_front(const struct plog *log)
{
    if (!may_rewrite_front(log) || log->settled_count == 0) return false;
    return producer_state_count(&log->producers) == 0 || plog_has_snapshot(log, log->segments[1]->base_offset);
}
