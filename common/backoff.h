/* Exponential back-off: a delay that doubles with each failure, up to a limit. The caller chooses the unit. */
#ifndef SKIFF_COMMON_BACKOFF_H
#define SKIFF_COMMON_BACKOFF_H

#include "common/checked.h"

struct backoff {
    int64_t first, max;
};

/* The delay that follows `previous`, which is 0 before the first one. */
static inline int64_t backoff_next(struct backoff backoff, int64_t previous)
{
    return min_i64(max_i64(saturating_add_i64(previous, previous), backoff.first), backoff.max);
}

/* The delay when so many attempts had failed before this one. */
static inline int64_t backoff_after(struct backoff backoff, uint32_t failures)
{
    return failures < 63 && backoff.first <= backoff.max >> failures ? backoff.first << failures : backoff.max;
}

#endif
