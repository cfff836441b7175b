#include "broker/handlers/group_call.h"

#include "broker/coordinators/share/queues.h"
#include "broker/coordinators/share/share_order.h"
#include "common/assert.h"

struct group_fan *group_fan_create(struct call *call, size_t count, group_fan_fn *answer)
{
    struct group_fan *fan = mem_alloc(sizeof *fan + count * sizeof *fan->items);
    fan->call = call;
    fan->count = count;
    fan->answer = answer;
    return fan;
}

static void destroy_group_call(struct group_fan *fan)
{
    for (size_t i = 0; i < fan->count; i++)
        if (fan->items[i].is_asked) group_request_deinit(&fan->items[i].group.request);
    mem_free(fan);
}

static void finish_one_group_call(struct group_fan *fan)
{
    ASSERT(fan->pending > 0);
    if (--fan->pending > 0) return;
    if (fan->is_too_much)
        (void)call_refuse_too_much(fan->call);
    else
        fan->answer(fan);
    destroy_group_call(fan);
}

static void on_done(struct group_call *group, int64_t now_us);

/* A share group is deleted after its states. */
static void on_order_carried_out(struct group_call *group, int64_t now_us)
{
    struct group_fan *fan = CONTAINER_OF(group, struct group_fan_item, group)->fan;
    struct group_request *request = &group->request;
    for (uint32_t i = 0; request->type == GROUP_DELETE && i < request->order.count; i++)
        if (request->order.partitions[i].error) request->out.deleted = KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (request->type != GROUP_DELETE || request->out.deleted) {
        finish_one_group_call(fan);
        return;
    }
    group_request_clear_answer(request);
    group->done = on_done;
    group_coordinator_send(fan->call->dispatch->groups, group, now_us);
}

/* A heartbeat does not wait for its order. */
static void on_done(struct group_call *group, int64_t)
{
    struct group_fan *fan = CONTAINER_OF(group, struct group_fan_item, group)->fan;
    struct dispatch *dispatch = fan->call->dispatch;
    bool is_awaited = group->request.order.count > 0 && group->request.type != GROUP_SHARE_HEARTBEAT;
    fan->is_too_much |= group->request.is_too_much;
    group->done = on_order_carried_out;
    if (group->request.order.count > 0) share_order_run(queues_states(dispatch->queues), dispatch->groups, group, is_awaited);
    if (!is_awaited) finish_one_group_call(fan);
}

struct group_request *group_fan_ask(struct group_fan *fan, size_t item, enum group_request_type type, struct slice group_id)
{
    ASSERT(fan->count <= GROUPS_PER_REQUEST_MAX);
    ASSERT(item < fan->count);
    struct group_fan_item *to = &fan->items[item];
    to->fan = fan;
    to->is_asked = true;
    to->group.done = on_done;
    group_request_init(&to->group.request, type, fan->call->api_version, group_id);
    to->group.request.user = pool_user_of(slice_str(request_origin(fan->call->request).principal));
    to->group.request.room = &fan->room;
    return &to->group.request;
}

static bool is_input_needed(const struct group_fan *fan)
{
    for (size_t i = 0; i < fan->count; i++)
        if (fan->items[i].is_asked && fan->items[i].group.request.is_input_needed) return true;
    return false;
}

enum request_progress group_fan_send(struct group_fan *fan)
{
    struct dispatch *dispatch = fan->call->dispatch;
    int64_t now_us = env_now_us(dispatch->env);
    fan->room = arena_room(&fan->call->arena);
    fan->pending = 1; /* for this function: the call may be answered only when all requests have been sent */
    for (size_t i = 0; i < fan->count; i++) fan->pending += fan->items[i].is_asked;
    for (size_t i = 0; i < fan->count; i++)
        if (fan->items[i].is_asked) group_coordinator_send(dispatch->groups, &fan->items[i].group, now_us);
    bool is_done = fan->pending == 1;
    if (!is_done && fan->can_release_frame && !is_input_needed(fan)) call_release_frame(fan->call);
    finish_one_group_call(fan);
    return is_done ? REQUEST_DONE : REQUEST_PARKED;
}

int32_t coordinator_of_group(const struct call *call, struct slice group_id)
{
    int32_t partition = 0;
    if (group_coordinator_partition(call->dispatch->groups, group_id, &partition) != KAFKA_NONE) return NO_LEADER;
    return image_topic_by_name(call_image(call), SLICE_LITERAL(OFFSETS_TOPIC))->partitions[partition].leader;
}
