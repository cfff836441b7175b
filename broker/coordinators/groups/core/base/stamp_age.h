/* The age of a time stamp: a time of the wall clock that this coordinator wrote, or read from the log. Offsets expire by that age.
 *
 * The wall clock may jump; the monotonic clock does not. So the coordinator remembers each jump that it sees, with both clocks:
 *
 *     monotonic   0 ------------ 10 min ------------ 20 min
 *     wall        12:00 -------- 12:10 | 8 days later, 12:10 ---- 12:20
 *
 *   1. If the wall clock has shown the time since this coordinator began, the monotonic clock tells the age. If it has shown
 *      the time twice, because it was put back, the younger age counts.
 *
 *   2. Any other time was written before. common/clock_trust.h judges it, and waits until both clocks have agreed for an hour.
 *
 * So nothing needs a second time stamp: a million offsets stay as small as they are. Pure; one owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_STAMP_AGE_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_STAMP_AGE_H

#include "common/clock_trust.h"

#include <stddef.h>

#define STAMP_STRETCHES_MAX 8 /* after more jumps the oldest are forgotten, and their times count as written before */

struct stamp_clock {
    struct clock_trust trust;
    /* Between two jumps; the last one goes on. */
    struct stamp_stretch {
        int64_t from_ms; /* monotonic */
        int64_t wall_ms; /* at that moment */
    } stretches[STAMP_STRETCHES_MAX];
    size_t count;   /* 0: not looked at yet */
    int64_t now_ms; /* monotonic, of the last look */
};

/* Notes both clocks. To be called before stamp_age_ms(). A zeroed struct is valid before the first call. */
void stamp_clock_look(struct stamp_clock *clock, int64_t wall_ms, int64_t now_ms);
int64_t stamp_age_ms(const struct stamp_clock *clock, int64_t stamp_ms);

#endif
