/* Counts durations: since the start, and in the last minutes for quantiles that follow what happens now. The bounds are fixed, so that the
 * histograms of all nodes can be added. One owner thread. */
#ifndef SKIFF_COMMON_HISTOGRAM_H
#define SKIFF_COMMON_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_BOUNDS    17                     /* 100 us to 30 s, about 2.5 times each */
#define HISTOGRAM_BUCKETS   (HISTOGRAM_BOUNDS + 1) /* the last one has no bound */
#define HISTOGRAM_WINDOW_US ((int64_t)60000000)    /* quantiles cover this window and the one before */

extern const int64_t histogram_bounds_us[HISTOGRAM_BOUNDS];

/* Zeroed memory is an empty one. */
struct histogram {
    uint64_t counts[HISTOGRAM_BUCKETS]; /* of durations <= the bound, and above the one before */
    uint64_t count;
    int64_t sum_us;
    uint32_t recent[2][HISTOGRAM_BUCKETS]; /* this window, the one before */
    int64_t window_us;                     /* when this window began */
};

/* A negative duration counts as 0. */
void histogram_add(struct histogram *histogram, int64_t duration_us, int64_t now_us);
/* Adds all durations of `from`. */
void histogram_merge(struct histogram *into, const struct histogram *from, int64_t now_us);
/* Estimates a quantile (0 < quantile <= 1) of the recent windows, as if durations were spread evenly within a bucket. 0 when there was
 * none. */
double histogram_quantile_us(const struct histogram *histogram, double quantile, int64_t now_us);

#endif
