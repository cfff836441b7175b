#include "broker/coordinators/groups/core/base/stamp_age.h"

#include "common/checked.h"

#include <string.h>

static struct stamp_stretch *last_stretch(struct stamp_clock *clock) { return &clock->stretches[clock->count - 1]; }

static void begin_stretch(struct stamp_clock *clock, int64_t wall_ms, int64_t now_ms)
{
    if (clock->count == STAMP_STRETCHES_MAX) memmove(clock->stretches, clock->stretches + 1, --clock->count * sizeof *clock->stretches);
    clock->stretches[clock->count++] = (struct stamp_stretch){now_ms, wall_ms};
}

void stamp_clock_look(struct stamp_clock *clock, int64_t wall_ms, int64_t now_ms)
{
    if (clock->count == 0) {
        clock_trust_init(&clock->trust, wall_ms, now_ms * 1000);
        begin_stretch(clock, wall_ms, now_ms);
    }
    clock_trust_look(&clock->trust, wall_ms, now_ms * 1000);
    const struct stamp_stretch *last = last_stretch(clock);
    int64_t moved_ms = saturating_add_i64(wall_ms, -(last->wall_ms + (now_ms - last->from_ms)));
    if (moved_ms > CLOCK_TRUST_STEP_MS || moved_ms < -CLOCK_TRUST_STEP_MS) begin_stretch(clock, wall_ms, now_ms);
    clock->now_ms = now_ms;
}

int64_t stamp_age_ms(const struct stamp_clock *clock, int64_t stamp_ms)
{
    int64_t until_ms = clock->now_ms;
    stamp_ms = max_i64(stamp_ms, -INT64_MAX);
    for (size_t i = clock->count; i-- > 0; until_ms = clock->stretches[i].from_ms) {
        const struct stamp_stretch *stretch = &clock->stretches[i];
        int64_t since_ms = saturating_add_i64(stamp_ms, -stretch->wall_ms);
        /* The clocks may be a step apart within a stretch. */
        if (since_ms < 0 || since_ms > until_ms - stretch->from_ms + CLOCK_TRUST_STEP_MS) continue;
        return clock->now_ms - min_i64(stretch->from_ms + since_ms, clock->now_ms);
    }
    return clock_trust_age_ms(&clock->trust, stamp_ms, clock->count ? clock->stretches[0].from_ms * 1000 : 0);
}
