/* See state_batch.h. */
#include "broker/coordinators/share/state_batch.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#define STATE_LANES 256

struct state_lane {
    struct state_call call;
    struct state_batch *batch;
    struct state_request *request;
};

static void on_state_lane_done(struct state_call *call, int64_t now_us);

static bool is_state_lane_current(struct state_call *call)
{
    struct state_batch *batch = CONTAINER_OF(call, struct state_lane, call)->batch;
    return batch->is_current(batch);
}

static void feed_state_lane(struct state_batch *batch, struct state_lane *lane, int64_t now_us)
{
    lane->batch = batch;
    lane->request = &batch->requests[batch->begun++];
    lane->call = (struct state_call){.request = *lane->request,
                                     .timeout_ms = (batch->deadline_us - now_us) / 1000,
                                     .is_relayed = batch->is_relayed,
                                     .is_current = batch->is_current ? is_state_lane_current : NULL,
                                     .done = on_state_lane_done};
    state_call_start(batch->caller, &lane->call);
}

static void on_state_lane_done(struct state_call *call, int64_t now_us)
{
    struct state_lane *lane = CONTAINER_OF(call, struct state_lane, call);
    struct state_batch *batch = lane->batch;
    *lane->request = call->request;
    for (batch->ended++; now_us >= batch->deadline_us && batch->begun < batch->count; batch->ended++)
        batch->requests[batch->begun++].error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (batch->begun < batch->count) feed_state_lane(batch, lane, now_us);
    if (batch->ended < batch->count) return;
    mem_free(batch->lanes);
    batch->done(batch, now_us);
}

void state_batch_start(struct state_caller *caller, struct state_batch *batch)
{
    int64_t now_us = env_now_us(caller->coordinator->shell.env);
    size_t lane_count = min_size(batch->count, STATE_LANES);
    ASSERT(batch->count > 0);
    batch->caller = caller;
    batch->begun = batch->ended = 0;
    batch->deadline_us = now_us + batch->timeout_ms * 1000;
    batch->lanes = mem_calloc(lane_count, sizeof *batch->lanes);
    for (size_t i = 0; i < lane_count; i++) feed_state_lane(batch, &batch->lanes[i], now_us);
}
