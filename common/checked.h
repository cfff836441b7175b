/* Arithmetic that says when it does not fit.  Each returns false on overflow and then leaves *out unspecified. */
#ifndef SKIFF_COMMON_CHECKED_H
#define SKIFF_COMMON_CHECKED_H

#include "common/attr.h"

#include <stdbool.h>
#include <stdckdint.h>
#include <stddef.h>
#include <stdint.h>

NODISCARD static inline bool checked_add_size(size_t a, size_t b, size_t *out) { return !ckd_add(out, a, b); }
NODISCARD static inline bool checked_mul_size(size_t a, size_t b, size_t *out) { return !ckd_mul(out, a, b); }
NODISCARD static inline bool checked_add_i64(int64_t a, int64_t b, int64_t *out) { return !ckd_add(out, a, b); }
NODISCARD static inline bool checked_mul_i64(int64_t a, int64_t b, int64_t *out) { return !ckd_mul(out, a, b); }
NODISCARD static inline bool checked_narrow_i32(int64_t a, int32_t *out) { return !ckd_add(out, a, 0); }

/* a + b, or INT64_MAX when that does not fit: for deadlines. */
static inline int64_t saturating_add_i64(int64_t a, int64_t b)
{
    int64_t sum = 0;
    if (!ckd_add(&sum, a, b)) return sum;
    return b > 0 ? INT64_MAX : INT64_MIN;
}

static inline int64_t min_i64(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t max_i64(int64_t a, int64_t b) { return a > b ? a : b; }
static inline int32_t min_i32(int32_t a, int32_t b) { return a < b ? a : b; }
static inline int32_t max_i32(int32_t a, int32_t b) { return a > b ? a : b; }
static inline size_t min_size(size_t a, size_t b) { return a < b ? a : b; }
static inline size_t max_size(size_t a, size_t b) { return a > b ? a : b; }

#endif
