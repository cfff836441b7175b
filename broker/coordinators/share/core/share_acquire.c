/* Which records a fetch gets. See share_window.h.
 *
 * A record that keeps failing must not take its neighbours with it. So from half the delivery limit on, each delivery has half as many
 * records of their lot as the one before, and nothing else; the last delivery has one record. The numbers are Kafka's. */
#include "broker/coordinators/share/core/spans_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

/* How many more records the window may take in. */
struct window_room {
    int64_t locks;  /* by the group's setting. Delayed records at its front do not count, or one would hold up all behind it */
    int64_t ranges; /* if each record that is not over became a range of its own */
};

/* A record that waits between its deliveries takes one lock, but not those of the finished records behind it. So one bad record does not
 * hold up the partition, and during an outage of the members no more records fail than there are locks. */
static struct window_room room_of_window(const struct share_window *window, const struct share_rules *rules)
{
    int64_t front = window->end, ranges = 0, failing = 0;
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++) {
        bool is_over = delivery_is_over(span->state);
        bool has_failed = rules->backoff_ms > 0 && span->deliveries > (span->state == DELIVERY_ACQUIRED);
        if (!is_over && has_failed && span->first < front) failing += span_size(span);
        if (!is_over && !has_failed && !span->was_delayed) front = min_i64(front, span->first);
        ranges += is_over ? 1 : span_size(span);
    }
    return (struct window_room){rules->locks_max - failing - (window->end - front), SHARE_RANGES_MAX - ranges};
}

int64_t share_window_next(const struct share_window *window, const struct share_rules *rules, int64_t from)
{
    if (from > window->end) return SHARE_UNKNOWN;
    for (uint32_t at = spans_find(window, from); at < window->count; at++)
        if (span_is_free(&window->spans[at])) return max_i64(from, window->spans[at].first);
    struct window_room room = room_of_window(window, rules);
    return room.locks > 0 && room.ranges > 0 ? window->end : SHARE_UNKNOWN;
}

struct handout {
    struct share_window *window;
    const struct share_rules *rules;
    struct share_wish *wish;
    struct share_grant *grant;
    int64_t now_ms;
    struct window_room room;
    struct share_progress changes;
    int64_t from;      /* the grant's records below it were acquired before */
    int64_t lot_first; /* of the last records that were taken */
    int64_t cautious;  /* how many more records of a failing lot it takes; -1: it has none */
    bool has_changed;
};

static bool has_taken_any(const struct handout *out) { return out->grant->next > out->from; }

/* How many records of the span the fetch takes at most. */
static int64_t count_to_take(struct handout *out, const struct share_span *span)
{
    int32_t limit = out->rules->delivery_limit, cautious_from = max_i32(2, (limit + 1) / 2);
    bool is_same_lot = has_taken_any(out) && span->deliveries > 0 && span->lot_first == out->lot_first;
    bool is_last_chance = limit > 2 && span->deliveries >= limit - 1;
    if (out->wish->records <= 0 && (out->wish->is_exact || !is_same_lot)) return 0;
    if (out->cautious >= 0 && (!is_same_lot || is_last_chance)) return 0;
    if (out->cautious < 0 && span->deliveries >= cautious_from) {
        if (out->grant->acquired.count > 0) return 0;
        out->cautious = is_last_chance ? 1 : max_i64(1, span->lot_size >> min_i32(span->deliveries - cautious_from + 1, 62));
    }
    return min_i64(out->cautious >= 0 ? out->cautious : INT64_MAX, out->wish->is_exact ? out->wish->records : INT64_MAX);
}

/* Returns false if the answer has no room for the run's record batch. */
static bool grant_batch(struct handout *out, const struct share_run *run, const struct share_run *end)
{
    struct share_grant *grant = out->grant;
    if (run->first < grant->batch_end) return true;
    if (run->size > out->wish->bytes && out->wish->has_records) return false;
    out->wish->bytes -= run->size;
    out->wish->has_records = true;
    for (const struct share_run *part = run; part < end && part->size > 0 && part->at == run->at; part++) grant->batch_end = part->last + 1;
    struct share_bytes *last = grant->bytes_count ? &grant->bytes[grant->bytes_count - 1] : NULL;
    if (last && last->at + last->size == run->at) {
        last->size += run->size;
        return true;
    }
    ARRAY_GROW(grant->bytes, grant->bytes_count, grant->bytes_capacity, 1);
    ASSERT(grant->bytes != NULL);
    grant->bytes[grant->bytes_count++] = (struct share_bytes){run->at, run->size};
    return true;
}

static void grant_range(struct handout *out, const struct share_span *span, int64_t first, int64_t last)
{
    struct share_progress *acquired = &out->grant->acquired;
    struct share_range *before = acquired->count > 0 ? &acquired->ranges[acquired->count - 1] : NULL;
    struct share_range range = {first, last, DELIVERY_ACQUIRED, (int16_t)min_i32(span->deliveries + 1, INT16_MAX)};
    bool follows = before && before->last_offset + 1 == first && before->delivery_count == range.delivery_count;
    if (follows && (span->deliveries > 0 ? span->lot_first == out->lot_first
                                         : out->wish->is_exact || first - before->first_offset < out->wish->lot_size))
        before->last_offset = last;
    else
        share_progress_add(acquired, range);
    out->lot_first = span->deliveries > 0 ? span->lot_first : SHARE_UNKNOWN;
    out->grant->next = last + 1;
    out->wish->records -= last - first + 1;
    if (out->cautious >= 0) out->cautious -= last - first + 1;
}

static void pass_over(struct handout *out, const struct share_run *run, int64_t first, int64_t last)
{
    struct share_span *span = spans_cut(out->window, first, last);
    if (run->size > 0) {
        span->until_ms = run->due_ms;
        span->was_delayed = true;
        return;
    }
    span->state = DELIVERY_ARCHIVED;
    spans_note(&out->changes, span);
}

/* Deals with records of one run and one span, from `offset` on. Returns the offset behind them, or `offset` if the fetch has enough. */
static int64_t hand_out_next(struct handout *out, const struct share_run *run, const struct share_run *end, int64_t offset)
{
    bool is_new = offset >= out->window->end;
    struct share_span span = {.last = run->last};
    if (!is_new) span = out->window->spans[spans_find(out->window, offset)];
    if (!span_is_free(&span)) return span.last + 1;
    if (is_new && (out->room.locks <= 0 || out->room.ranges <= 0)) return offset;
    int64_t count = min_i64(span.last, run->last) - offset + 1;
    if (is_new && run->size > 0) count = min_i64(count, out->room.ranges);
    if (run->size == 0 || (span.deliveries == 0 && run->due_ms > out->now_ms && !MUTANT("share_ignores_due")))
        pass_over(out, run, offset, offset + count - 1);
    else {
        count = min_i64(count, count_to_take(out, &span));
        if (is_new && out->wish->is_exact) count = min_i64(count, out->room.locks);
        if (count == 0 || !grant_batch(out, run, end)) return offset;
        if (is_new) out->room.locks -= count;
        grant_range(out, &span, offset, offset + count - 1);
    }
    if (is_new) out->room.ranges -= run->size > 0 ? count : 1;
    out->has_changed = true;
    return offset + count;
}

static void lock_granted(const struct handout *out, const struct share_range *range)
{
    for (int64_t offset = max_i64(range->first_offset, out->from); offset <= range->last_offset;) {
        struct share_span *span = spans_cut(out->window, offset, range->last_offset);
        if (span->deliveries == 0) {
            span->lot_first = range->first_offset;
            span->lot_size = range->last_offset - range->first_offset + 1;
        }
        span->state = DELIVERY_ACQUIRED;
        span->deliveries = range->delivery_count;
        span->owner = out->wish->member;
        span->until_ms = out->now_ms + out->rules->lock_ms;
        out->window->counters->delivered += (uint64_t)span_size(span);
        offset = span->last + 1;
    }
}

/* The index of the first run from `low` on that reaches the offset. */
static uint32_t find_share_run(const struct share_run *runs, uint32_t low, uint32_t high, int64_t offset)
{
    if (low < high && runs[low].last >= offset) return low;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (runs[middle].last < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool share_window_acquire(struct share_window *window, const struct share_rules *rules, const struct share_run *runs, uint32_t run_count,
                          struct share_wish *wish, struct share_grant *grant, int64_t now_ms)
{
    struct handout out = {window, rules, wish, grant, now_ms, room_of_window(window, rules), .from = grant->next, .cautious = -1};
    int64_t offset = share_window_next(window, rules, grant->next);
    ASSERT(run_count > 0 && runs[0].first <= offset && offset <= runs[run_count - 1].last);
    for (uint32_t at = 0; (at = find_share_run(runs, at, run_count, offset)) < run_count;) {
        int64_t next = hand_out_next(&out, &runs[at], runs + run_count, offset);
        if (next == offset) break;
        offset = next;
    }
    for (uint32_t i = 0; i < grant->acquired.count; i++) lock_granted(&out, &grant->acquired.ranges[i]);
    if (out.cautious >= 0 && has_taken_any(&out)) grant->next = INT64_MAX;
    spans_tidy(window, &out.changes);
    return out.has_changed;
}
