/* Many state calls, a limited number at a time. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_STATE_BATCH_H
#define SKIFF_BROKER_COORDINATORS_SHARE_STATE_BATCH_H

#include "broker/coordinators/share/state_call.h"

#define STATE_BATCH_MAX 100000

struct state_batch {
    struct state_request *requests; /* with their answers in done(); the caller frees their progress */
    size_t count;
    int64_t timeout_ms; /* for all together */
    bool is_relayed;
    bool (*is_current)(struct state_batch *batch);           /* as in struct state_call */
    void (*done)(struct state_batch *batch, int64_t now_us); /* never inside state_batch_start() */
    /* Only for the batch: */
    struct state_caller *caller;
    struct state_lane *lanes;
    size_t begun, ended;
    int64_t deadline_us;
};

/* It has at least one request. */
void state_batch_start(struct state_caller *caller, struct state_batch *batch);

#endif
