/* See spans_internal.h. */
#include "broker/coordinators/share/core/spans_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

uint32_t spans_find(const struct share_window *window, int64_t offset)
{
    uint32_t low = 0, high = window->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (window->spans[middle].last < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void insert_span(struct share_window *window, uint32_t at, struct share_span span)
{
    ARRAY_GROW(window->spans, window->count, window->capacity, 4);
    memmove(&window->spans[at + 1], &window->spans[at], (window->count++ - at) * sizeof span);
    window->spans[at] = span;
}

void spans_append(struct share_window *window, struct share_span span)
{
    ASSERT(span.first == window->end && span.last >= span.first);
    insert_span(window, window->count, span);
    window->end = span.last + 1;
}

/* The second part begins at `offset`. */
static void split_span(struct share_window *window, uint32_t at, int64_t offset)
{
    insert_span(window, at, window->spans[at]);
    window->spans[at].last = offset - 1;
    window->spans[at + 1].first = offset;
}

struct share_span *spans_cut(struct share_window *window, int64_t first, int64_t last)
{
    ASSERT(window->start <= first && first <= last);
    if (first >= window->end) spans_append(window, (struct share_span){.first = window->end, .last = last});
    uint32_t at = spans_find(window, first);
    if (window->spans[at].first < first) split_span(window, at++, first);
    if (window->spans[at].last > last) split_span(window, at, last + 1);
    return &window->spans[at];
}

void spans_note(struct share_progress *changes, const struct share_span *span)
{
    share_progress_add(changes, (struct share_range){span->first, span->last, (int8_t)span->state, span->deliveries});
}

static bool are_spans_alike(const struct share_span *a, const struct share_span *b)
{
    if (a->state != b->state || a->deliveries != b->deliveries) return false;
    return delivery_is_over(a->state) || (a->until_ms == b->until_ms && a->owner == b->owner && a->lot_first == b->lot_first &&
                                          a->was_delayed == b->was_delayed && a->is_rejected == b->is_rejected);
}

void spans_tidy(struct share_window *window, struct share_progress *changes)
{
    uint32_t kept = 0;
    for (const struct share_span *span = window->spans; span < window->spans + window->count; span++) {
        if (kept == 0 &&
            (delivery_is_over(span->state) || (span->state == DELIVERY_ACQUIRED && changes->count && MUTANT("share_start_passes_held"))))
            window->start = span->last + 1;
        else if (kept > 0 && are_spans_alike(&window->spans[kept - 1], span))
            window->spans[kept - 1].last = span->last;
        else
            window->spans[kept++] = *span;
    }
    window->count = kept;
    if (changes->count > 0) {
        changes->start = window->start;
        share_progress_merge(&window->unsaved, changes);
        window->has_unsaved = true;
    }
    share_progress_deinit(changes);
}
