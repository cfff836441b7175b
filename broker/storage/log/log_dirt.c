/* Finds the part of a log that may be cleaned, without reading it. */
#include "broker/storage/log/clean_internal.h"

#include "broker/storage/log/damage.h"
#include "broker/storage/log/log_direct_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

/* L-CLOCK. Once the clocks have agreed for delete.retention.ms, a horizon was either set by this wall clock, or is that old anyway. */
static int64_t expired_horizon_ms(const struct plog *log, int64_t delete_retention_ms)
{
    const struct clock_trust *clock = &log->shared->clock;
    bool is_trusted = clock_trust_is_settled(clock) || clock_age_ms(clock->agreed_us, clock->looked_us) >= delete_retention_ms;
    return is_trusted ? clock->offset_ms + clock->looked_us / 1000 : INT64_MIN;
}

/* How much older than max.compaction.lag.ms the segment's first record is. A wrong wall clock only makes a cleaning come early or late. */
static int64_t overdue_ms_of(const struct plog *log, const struct segment *segment, int64_t max_lag_ms)
{
    struct env *env = log->shared->env;
    if (max_lag_ms == INT64_MAX || segment->size == 0) return 0;
    if (segment->first_timestamp_ms >= 0) return max_i64(max_i64(env_wall_ms(env) - segment->first_timestamp_ms, 0) - max_lag_ms, 0);
    /* A start does not read closed segments. Cleaning once too early is cheaper. */
    return max_i64(clock_age_ms(segment->created_us, env_now_us(env)) - max_lag_ms, segment->is_closed);
}

static void find_stable_end(const struct plog *log, int64_t high_watermark, struct plog_dirt *dirt)
{
    uint32_t committed = plog_segment_at(log, MUTANT("cleaner_passes_watermark") ? INT64_MAX : high_watermark);
    dirt->needs_flush = log->settled_count < committed;
    dirt->stable_end = log->segments[dirt->needs_flush ? log->settled_count : committed]->base_offset;
}

static void weigh_dirt(const struct plog *log, const struct plog_clean_policy *policy, struct plog_dirt *dirt)
{
    int64_t cleaned_end = dirt->dirty_end, all_bytes = 0, dirty_bytes = 0;
    for (uint32_t i = 0; log->segments[i]->base_offset < dirt->stable_end; i++) {
        const struct segment *segment = log->segments[i];
        bool is_dirty = segment->next_offset > cleaned_end;
        if (is_dirty && policy->min_lag_ms > 0 && plog_segment_age_ms(log, segment) < policy->min_lag_ms) break;
        all_bytes += segment->size;
        if (!is_dirty) continue;
        dirty_bytes += segment->size;
        dirt->dirty_end = segment->next_offset;
        dirt->overdue_ms = max_i64(dirt->overdue_ms, overdue_ms_of(log, segment, policy->max_lag_ms));
    }
    dirt->ratio = all_bytes > 0 ? (double)dirty_bytes / (double)all_bytes : 0;
}

struct plog_dirt plog_look_for_dirt(struct plog *log, const struct plog_clean_policy *policy, int64_t high_watermark)
{
    struct env *env = log->shared->env;
    struct plog_dirt dirt = {.dirty_end = plog_cleaned_end(log)};
    if (log->is_failed || plog_is_busy(log) || log->cleaning || log->clean_holds > 0 || plog_next_damaged(log, 0) >= 0) return dirt;
    if (plog_is_write_stalled(log)) return dirt;
    if (plog_doubts_producers(log)) return dirt; /* they decide which batches must stay */
    clock_trust_look(&log->shared->clock, env_wall_ms(env), env_now_us(env));
    /* After a truncation or a start, a cleaned segment may be the active one. Its tombstones go only when it is closed again. */
    bool is_cleaned = plog_active(log)->base_offset < max_i64(dirt.dirty_end, min_i64(policy->wanted_end, plog_end(log)));
    bool is_large = policy->active_bytes_max > 0 && plog_active(log)->size > policy->active_bytes_max;
    bool rolls = is_cleaned || is_large || overdue_ms_of(log, plog_active(log), policy->max_lag_ms) > 0;
    if (rolls && plog_roll_early(log) != ERR_OK) return dirt;
    find_stable_end(log, high_watermark, &dirt);
    if (dirt.stable_end < dirt.dirty_end) return dirt;
    weigh_dirt(log, policy, &dirt);
    int64_t horizon_ms = plog_marks(log).horizon_ms;
    dirt.expired_ms = expired_horizon_ms(log, policy->delete_retention_ms);
    dirt.is_past_horizon = horizon_ms > 0 && horizon_ms <= dirt.expired_ms;
    return dirt;
}
