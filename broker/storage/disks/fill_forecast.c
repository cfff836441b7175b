#include "broker/storage/disks/fill_forecast_internal.h"

#include "common/assert.h"
#include "common/checked.h"

#define WINDOWS          4
#define WINDOW_STEPS_MIN 2
#define WINDOW_STEPS_MAX 32
#define USUAL_COMEBACKS  2 /* a single one may have been an operator's work */

bool fill_forecast_note(struct fill_forecast *forecast, int64_t horizon_ms, int64_t now_us, int64_t room)
{
    ASSERT(horizon_ms > 0 && room >= 0);
    int64_t step_us = horizon_ms * 1000 / FILL_STEPS_PER_HORIZON;
    /* After a long pause of the process the past says nothing. */
    if (forecast->step_us == 0 || now_us - forecast->open_until_us > horizon_ms * 1000)
        *forecast = (struct fill_forecast){.open.low = room, .step_us = step_us, .open_until_us = now_us + step_us};
    forecast->room = room;
    forecast->open.low = min_i64(forecast->open.low, room);
    forecast->open.freed = max_i64(forecast->open.freed, room - forecast->open.low);
    if (now_us < forecast->open_until_us) return false;
    for (; now_us >= forecast->open_until_us; forecast->open_until_us += step_us) {
        forecast->past[forecast->step_count++ % FILL_STEPS_KEPT] = forecast->open;
        forecast->open = (struct fill_step){.low = room};
    }
    return true;
}

/* Age 0 is the step that ended last. */
static struct fill_step fill_step_at(const struct fill_forecast *forecast, int64_t age)
{
    return forecast->past[(forecast->step_count - 1 - age) % FILL_STEPS_KEPT];
}

static struct fill_step fill_window_at(const struct fill_forecast *forecast, int64_t age, int64_t steps)
{
    struct fill_step window = {.low = INT64_MAX};
    for (int64_t i = age * steps; i < (age + 1) * steps; i++) {
        struct fill_step step = fill_step_at(forecast, i);
        window = (struct fill_step){min_i64(window.low, step.low), max_i64(window.freed, step.freed)};
    }
    return window;
}

/* How often the room has risen from `level` or less to more, in steps of `age` and older. */
static int count_comebacks(const struct fill_forecast *forecast, int64_t age, int64_t level)
{
    int count = 0;
    for (; age + 1 < min_i64(forecast->step_count, FILL_STEPS_KEPT); age++)
        count += fill_step_at(forecast, age + 1).low <= level && fill_step_at(forecast, age).low > level;
    return count;
}

static int64_t seconds_by_windows(const struct fill_forecast *forecast, int64_t steps)
{
    int64_t low = fill_window_at(forecast, 0, steps).low, newer_low = low, fall = INT64_MAX, tooth = 0;
    for (int64_t age = 1; age < WINDOWS; age++) {
        struct fill_step window = fill_window_at(forecast, age, steps);
        fall = min_i64(fall, window.low - newer_low);
        tooth = max_i64(tooth, window.freed);
        newer_low = window.low;
    }
    if (fall <= 0 || count_comebacks(forecast, WINDOWS * steps - 1, low + fall) >= USUAL_COMEBACKS) return FILL_SECONDS_MAX;
    /* The tip of a tooth reaches the end first. But room beyond the usual tooth counts at once: somebody has made it. */
    int64_t room = max_i64(min_i64(low, forecast->room), forecast->room - tooth);
    double seconds = (double)room / (double)fall * (double)(steps * forecast->step_us) / 1e6;
    return seconds < (double)FILL_SECONDS_MAX ? (int64_t)seconds : FILL_SECONDS_MAX;
}

int64_t fill_forecast_seconds(const struct fill_forecast *forecast)
{
    int64_t seconds = FILL_SECONDS_MAX;
    for (int64_t steps = WINDOW_STEPS_MIN; steps <= WINDOW_STEPS_MAX && WINDOWS * steps <= forecast->step_count; steps *= 2)
        seconds = min_i64(seconds, seconds_by_windows(forecast, steps));
    return max_i64(seconds, 1);
}
