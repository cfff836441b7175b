/* Runs a function at the end of this turn of the loop. Work that keeps causing more of itself goes on in the next turn, so that the loop
 * gets to its sockets. One owner thread: the env's. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_SOON_H
#define SKIFF_BROKER_COORDINATORS_SHARE_SOON_H

#include "common/env.h"

struct soon {
    struct env *env;
    void (*run)(struct soon *soon, int64_t now_us);
    struct env_turn_end turn_end;
    struct env_timer timer;
    int64_t turn_us;
    int runs; /* in that turn */
};

void soon_init(struct soon *soon, struct env *env, void (*run)(struct soon *soon, int64_t now_us));
void soon_ask(struct soon *soon);
/* From inside run(): the next run comes in the next turn. */
void soon_yield(struct soon *soon);
void soon_cancel(struct soon *soon);

#endif
