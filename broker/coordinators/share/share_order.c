/* See share_order.h. */
#include "broker/coordinators/share/share_order.h"

#include "broker/coordinators/groups/core/share/share_group.h"
#include "broker/coordinators/share/state_batch.h"
#include "common/mem.h"
#include "common/mutant.h"

struct running_order {
    struct state_batch batch;
    struct group_call report; /* its arena has the copies of the group's id and of the order */
    struct share_order order;
    struct group_coordinator *groups;
    struct group_call *awaiting;
};

static void on_order_reported(struct group_call *report, int64_t now_us)
{
    struct running_order *running = CONTAINER_OF(report, struct running_order, report);
    struct group_call *call = running->awaiting;
    for (uint32_t i = 0; call && i < running->order.count; i++) {
        enum kafka_error error = running->order.partitions[i].error;
        call->request.order.partitions[i].error = error ? error : report->request.out.share_report;
    }
    group_request_deinit(&report->request);
    mem_free(running);
    if (call) call->done(call, now_us);
}

/* The state of a topic that is gone needs no deletion. */
static void on_order_done(struct state_batch *batch, int64_t now_us)
{
    struct running_order *running = CONTAINER_OF(batch, struct running_order, batch);
    for (uint32_t i = 0; i < running->order.count; i++) {
        enum kafka_error error = batch->requests[i].error;
        running->order.partitions[i].error = running->order.is_erasing && error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? KAFKA_NONE : error;
    }
    running->report.request.in.share_report = &running->order;
    group_coordinator_send(running->groups, &running->report, now_us);
}

/* This needs no lease: a coordinator that has not heard of its successor stamps its tries with older metadata. */
static bool is_order_current(struct state_batch *batch)
{
    const struct running_order *running = CONTAINER_OF(batch, struct running_order, batch);
    struct slice group_id = running->report.request.group_id;
    int32_t partition = 0;
    if (MUTANT("share_old_order_goes_on")) return true;
    if (group_coordinator_partition(running->groups, group_id, &partition) != KAFKA_NONE) return false;
    const struct group_shard *shard = group_coordinator_shard_at(running->groups, partition);
    const struct group *group = shard ? group_shard_find(shard, group_id) : NULL;
    return group_is_of_kind(group, GROUP_KIND_SHARE) && share_of(group)->order_token == running->order.token;
}

void share_order_run(struct state_caller *caller, struct group_coordinator *groups, struct group_call *call, bool is_awaited)
{
    const struct share_order *order = &call->request.order;
    struct running_order *running = mem_alloc(sizeof *running);
    struct group_request *report = &running->report.request;
    *running =
        (struct running_order){.report.done = on_order_reported, .order = *order, .groups = groups, .awaiting = is_awaited ? call : NULL};
    group_request_init(report, GROUP_SHARE_REPORT, 0, SLICE_NULL);
    report->group_id = arena_copy(&report->arena, call->request.group_id);
    running->order.partitions = arena_calloc(&report->arena, order->count, sizeof *order->partitions);
    running->batch = (struct state_batch){.requests = arena_calloc(&report->arena, order->count, sizeof *running->batch.requests),
                                          .count = order->count,
                                          .timeout_ms = SHARE_ORDER_MS * 2 / 3,
                                          .is_current = is_order_current,
                                          .done = on_order_done};
    for (uint32_t i = 0; i < order->count; i++) {
        const struct order_partition *part = &order->partitions[i];
        running->order.partitions[i] = *part;
        running->batch.requests[i] = (struct state_request){.op = order->is_erasing ? STATE_DELETE : STATE_INITIALIZE,
                                                            .key = {report->group_id, part->topic_id, part->partition},
                                                            .state_epoch = order->state_epoch,
                                                            .progress.start = part->start_offset};
    }
    state_batch_start(caller, &running->batch);
}
