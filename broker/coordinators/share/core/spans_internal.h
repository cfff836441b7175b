/* The list of spans of a window (share_window.h), for the files that change it. A change is: cut the spans where it begins and ends,
 * alter them, and tidy. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_SPANS_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_SPANS_INTERNAL_H

#include "broker/coordinators/share/core/share_window.h"

static inline int64_t span_size(const struct share_span *span) { return span->last - span->first + 1; }
static inline bool span_is_free(const struct share_span *span) { return span->state == DELIVERY_AVAILABLE && span->until_ms == 0; }

/* The index of the span that has the offset; window->count if that is behind the end. */
uint32_t spans_find(const struct share_window *window, int64_t offset);
void spans_append(struct share_window *window, struct share_span span);
/* Returns the span that begins at `first`, and ends at `last` or before. Behind the end the window grows by available records. The pointer
 * is valid until the next cut. */
struct share_span *spans_cut(struct share_window *window, int64_t first, int64_t last);
/* Notes the span's new state for the next save. The spans of one change must come in their order. */
void spans_note(struct share_progress *changes, const struct share_span *span);
/* Joins equal neighbours, moves the start, and takes over the changes. */
void spans_tidy(struct share_window *window, struct share_progress *changes);

#endif
