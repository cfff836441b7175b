/* See share_progress.h. */
#include "broker/coordinators/share/core/share_progress.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

void share_progress_deinit(struct share_progress *progress)
{
    mem_free(progress->ranges);
    *progress = (struct share_progress){0};
}

struct share_progress share_progress_copy(const struct share_progress *progress)
{
    struct share_progress copy = {.start = progress->start, .over_count = progress->over_count};
    for (uint32_t i = 0; i < progress->count; i++) share_progress_add(&copy, progress->ranges[i]);
    return copy;
}

static bool is_sound_range(const struct share_range *range)
{
    bool is_stored_state =
        range->delivery_state >= 0 && range->delivery_state <= DELIVERY_ARCHIVED && range->delivery_state != DELIVERY_ACQUIRED;
    return is_stored_state && range->delivery_count >= 0 && range->first_offset >= 0 && range->first_offset <= range->last_offset &&
           range->last_offset < INT64_MAX;
}

void share_progress_add(struct share_progress *progress, struct share_range range)
{
    struct share_range *last = progress->count ? &progress->ranges[progress->count - 1] : NULL;
    if (last && is_sound_range(last) && is_sound_range(&range) && last->last_offset + 1 == range.first_offset &&
        last->delivery_state == range.delivery_state && last->delivery_count == range.delivery_count) {
        last->last_offset = range.last_offset;
        return;
    }
    if (progress->count == progress->capacity) {
        progress->capacity = 2 * progress->capacity + 2;
        progress->ranges = mem_realloc(progress->ranges, progress->capacity, sizeof range);
    }
    progress->ranges[progress->count++] = range;
}

bool share_progress_is_sound(const struct share_progress *progress)
{
    for (uint32_t i = 0; i < progress->count; i++)
        if (!is_sound_range(&progress->ranges[i]) || (i > 0 && progress->ranges[i].first_offset <= progress->ranges[i - 1].last_offset))
            return false;
    return progress->start >= SHARE_UNKNOWN && progress->over_count >= SHARE_UNKNOWN;
}

/* Kafka lets the count decide first. Then a late write of a released record could undo its acceptance. */
static int32_t rank_of_range(const struct share_range *range)
{
    int32_t stage = delivery_is_over(range->delivery_state) ? 2 : range->delivery_state == DELIVERY_ARCHIVING;
    if (MUTANT("share_count_beats_end")) stage = 0;
    return stage << 24 | range->delivery_count << 8 | range->delivery_state;
}

/* The first range that reaches `offset`, or NULL. *at only moves on. */
static const struct share_range *range_from(const struct share_progress *progress, uint32_t *at, int64_t offset)
{
    while (*at < progress->count && progress->ranges[*at].last_offset < offset) ++*at;
    return *at < progress->count ? &progress->ranges[*at] : NULL;
}

/* The last offset from `offset` on for which nothing changes about this range: it stays inside, or outside. */
static int64_t range_edge(const struct share_range *range, int64_t offset)
{
    if (!range) return INT64_MAX - 1;
    return range->first_offset > offset ? range->first_offset - 1 : range->last_offset;
}

void share_progress_merge(struct share_progress *progress, const struct share_progress *write)
{
    struct share_progress merged = {.start = max_i64(progress->start, write->start), .over_count = write->over_count};
    uint32_t at_old = 0, at_new = 0;
    for (int64_t offset = max_i64(merged.start, 0);;) {
        const struct share_range *old = range_from(progress, &at_old, offset), *new = range_from(write, &at_new, offset), *winner = NULL;
        if (!old && !new) break;
        int64_t last = min_i64(range_edge(old, offset), range_edge(new, offset));
        if (old && old->first_offset <= offset) winner = old;
        if (new &&new->first_offset <= offset && (!winner || rank_of_range(new) > rank_of_range(winner))) winner = new;
        if (winner) share_progress_add(&merged, (struct share_range){offset, last, winner->delivery_state, winner->delivery_count});
        offset = last + 1;
    }
    share_progress_deinit(progress);
    *progress = merged;
}

void share_progress_cut(struct share_progress *progress, int64_t end)
{
    int64_t over_count = 0;
    progress->start = min_i64(progress->start, end);
    while (progress->count > 0 && progress->ranges[progress->count - 1].first_offset >= end) progress->count--;
    for (struct share_range *range = progress->ranges; progress->count > 0 && range < progress->ranges + progress->count; range++) {
        range->last_offset = min_i64(range->last_offset, end - 1);
        if (delivery_is_over(range->delivery_state)) over_count += range->last_offset - range->first_offset + 1;
    }
    progress->over_count = (int32_t)min_i64(progress->over_count, over_count);
}
