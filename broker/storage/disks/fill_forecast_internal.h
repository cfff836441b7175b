/* Foretells when a log directory will be full, from its room in the past. Pure. Owner: the log directory.
 *
 * Terms
 *
 *   room      The free bytes above those that stay reserved.
 *
 *   horizon   How long before the end the operator wants to know: 6 hours by default.
 *
 *   step      1/72 of the horizon: 5 minutes. The past is kept in steps, for four horizons.
 *
 *   window    2, 4, 8, 16 or 32 steps. Its low is the least room that there was in it.
 *
 * A directory is filling if the lows of the last four windows of one length fall. The rate is the smallest of the three falls, so a burst
 * that is shorter than a window does not count.
 *
 * Retention makes a saw-tooth. Teeth that are shorter than a window do not move its low. The flank of a longer tooth looks like filling, so
 * a fall does not count if the room has twice come back from such a level. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_FILL_FORECAST_INTERNAL_H
#define SKIFF_BROKER_STORAGE_DISKS_FILL_FORECAST_INTERNAL_H

#include <stdbool.h>
#include <stdint.h>

#define FILL_STEPS_PER_HORIZON 72
#define FILL_STEPS_KEPT        288
#define FILL_SECONDS_MAX       ((int64_t)30 * 24 * 3600)

struct fill_step {
    int64_t low;
    int64_t freed; /* the largest rise of the room in this step */
};

/* Begins as zeros. */
struct fill_forecast {
    struct fill_step past[FILL_STEPS_KEPT]; /* a ring */
    int64_t step_count;                     /* all steps that have ended */
    struct fill_step open;
    int64_t step_us, open_until_us;
    int64_t room;
};

/* To be called about once a second, always with the same horizon. Returns whether a step has ended. */
bool fill_forecast_note(struct fill_forecast *forecast, int64_t horizon_ms, int64_t now_us, int64_t room);
/* The seconds until no room is left: 1 or more. FILL_SECONDS_MAX: no end is in sight. */
int64_t fill_forecast_seconds(const struct fill_forecast *forecast);

#endif
