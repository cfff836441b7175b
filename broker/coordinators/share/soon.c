/* See soon.h. */
#include "broker/coordinators/share/soon.h"

#define RUNS_PER_TURN 3

static void on_soon_turn_end(struct env_turn_end *turn_end, int64_t now_us)
{
    struct soon *soon = CONTAINER_OF(turn_end, struct soon, turn_end);
    soon->runs = soon->turn_us == now_us ? soon->runs + 1 : 1;
    soon->turn_us = now_us;
    if (soon->runs > RUNS_PER_TURN)
        env_timer_set(soon->env, &soon->timer, now_us + 1);
    else
        soon->run(soon, now_us);
}

static void on_soon_timer(struct env_timer *timer, int64_t) { soon_ask(CONTAINER_OF(timer, struct soon, timer)); }

void soon_init(struct soon *soon, struct env *env, void (*run)(struct soon *soon, int64_t now_us))
{
    *soon = (struct soon){.env = env, .run = run, .turn_end.run = on_soon_turn_end};
    env_timer_init(&soon->timer, on_soon_timer);
}

void soon_ask(struct soon *soon) { env_at_turn_end(soon->env, &soon->turn_end); }

void soon_yield(struct soon *soon)
{
    soon->runs = RUNS_PER_TURN;
    soon_ask(soon);
}

void soon_cancel(struct soon *soon)
{
    env_cancel_turn_end(soon->env, &soon->turn_end);
    env_timer_clear(soon->env, &soon->timer);
}
