/* See state_call.h. */
#include "broker/coordinators/share/state_call.h"

#include "broker/coordinators/share/state_wire.h"
#include "common/assert.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "controller/metadata/image_deleted.h"

#define PAUSE_US        ((struct backoff){2000, 200000})
#define LINK_TIMEOUT_MS 7000 /* longer than the default of share.coordinator.write.timeout.ms */

static struct state_caller *state_caller_of(const struct state_call *call)
{
    return CONTAINER_OF(call->route.caller, struct state_caller, calls);
}
static struct coordinator_shell *shell_of_call(const struct state_call *call) { return call->route.caller->shell; }

int32_t state_key_hash(const struct state_key *key)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    return java_string_hash(state_key_text(key, &arena));
}

static void end_state_try(struct state_call *call)
{
    state_coordinator_cancel(&call->here);
    peer_cancel(&call->route.remote);
    env_timer_clear(shell_of_call(call)->env, &call->timer);
}

void state_call_cancel(struct state_call *call)
{
    if (!state_call_is_running(call)) return;
    end_state_try(call);
    coordinator_call_cancel(&call->route);
}

static void finish_state_call(struct state_call *call, enum kafka_error error)
{
    end_state_try(call);
    call->request.error = error;
    coordinator_call_finish(&call->route);
    soon_ask(&state_caller_of(call)->deliver);
}

/* Only those that have finished so far: their done() may begin calls that fail at once. */
static void deliver_state_calls(struct soon *soon, int64_t now_us)
{
    (void)coordinator_caller_deliver(&CONTAINER_OF(soon, struct state_caller, deliver)->calls, now_us);
}

static void on_state_call_done(struct coordinator_call *route, int64_t now_us)
{
    struct state_call *call = CONTAINER_OF(route, struct state_call, route);
    call->done(call, now_us);
}

/* The metadata of one of the two brokers may lag behind, so an unknown partition is a reason to try again. */
static void on_state_try_over(struct state_call *call, enum kafka_error error)
{
    struct coordinator_shell *shell = shell_of_call(call);
    bool is_passing = error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
                      error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
                      (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && image_topic_by_id(shell->image, call->request.key.topic_id));
    if (!is_passing || call->is_relayed || shell->is_stopped) {
        finish_state_call(call, error);
        return;
    }
    env_timer_set(shell->env, &call->timer, min_i64(env_now_us(shell->env) + call->pause_us, call->deadline_us));
    call->pause_us = backoff_next(PAUSE_US, call->pause_us);
}

static void on_state_answered_here(struct state_visit *visit)
{
    on_state_try_over(CONTAINER_OF(visit, struct state_call, here), visit->request->error);
}

static void on_state_answered_elsewhere(struct peer_call *link_call, const void *response, int64_t)
{
    struct state_call *call = CONTAINER_OF(link_call, struct state_call, route.remote);
    if (response) state_wire_take(response, &call->request);
    on_state_try_over(call, response ? call->request.error : KAFKA_COORDINATOR_NOT_AVAILABLE);
}

static enum kafka_error check_state_key(const struct coordinator_shell *shell, const struct state_key *key, enum state_op op)
{
    if (shell->is_stopped) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (key->group.n == 0 || key->group.n > INT16_MAX || key->partition < 0) return KAFKA_INVALID_REQUEST;
    if (op == STATE_DELETE && image_deleted_get(shell->image, key->topic_id)) return KAFKA_NONE;
    return image_partition_get(shell->image, key->topic_id, key->partition) ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static void try_state_call(struct state_call *call)
{
    struct state_caller *caller = state_caller_of(call);
    struct coordinator_shell *shell = shell_of_call(call);
    enum kafka_error error = check_state_key(shell, &call->request.key, call->request.op);
    if (!error && call->is_current && !call->is_current(call)) error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    end_state_try(call);
    if (error) {
        finish_state_call(call, error);
        return;
    }
    bool is_leader = coordinator_call_route(&call->route, state_key_hash(&call->request.key));
    bool has_topic = call->route.partition >= 0;
    env_timer_set(shell->env, &call->timer, call->deadline_us);
    if (!has_topic && !call->is_relayed) caller->create_topic(caller->user, SLICE_LITERAL(SHARE_STATE_TOPIC));
    bool is_here = is_leader || (has_topic && call->is_relayed);
    if (call->is_current) call->request.stamp = (struct order_stamp){shell->image->index, env_now_us(shell->env), shell->node_id};
    if (is_here)
        state_coordinator_send(caller->coordinator, call->route.partition, &call->here);
    else if (!state_wire_send(caller->calls.peers, &call->route.remote, call->route.broker_id, &call->request))
        on_state_try_over(call, KAFKA_COORDINATOR_NOT_AVAILABLE);
}

static void on_state_call_timer(struct env_timer *timer, int64_t now_us)
{
    struct state_call *call = CONTAINER_OF(timer, struct state_call, timer);
    if (now_us >= call->deadline_us)
        finish_state_call(call, KAFKA_COORDINATOR_NOT_AVAILABLE);
    else
        try_state_call(call);
}

void state_call_start(struct state_caller *caller, struct state_call *call)
{
    ASSERT(call->done);
    coordinator_call_start(&caller->calls, &call->route);
    call->route.is_pinned = call->is_relayed;
    call->here = (struct state_visit){.request = &call->request, .done = on_state_answered_here};
    call->route.remote = (struct peer_call){.timeout_ms = LINK_TIMEOUT_MS, .done = on_state_answered_elsewhere};
    call->deadline_us = env_now_us(shell_of_call(call)->env) + call->timeout_ms * 1000;
    call->pause_us = PAUSE_US.first;
    env_timer_init(&call->timer, on_state_call_timer);
    try_state_call(call);
}

static void on_state_coordinator_moved(struct coordinator_call *route)
{
    struct state_call *call = CONTAINER_OF(route, struct state_call, route);
    call->pause_us = PAUSE_US.first;
    try_state_call(call);
}

void state_caller_init(struct state_caller *caller)
{
    struct coordinator_shell *shell = &caller->coordinator->shell;
    caller->calls = (struct coordinator_caller){.shell = shell, .on_moved = on_state_coordinator_moved, .done = on_state_call_done};
    coordinator_caller_init(&caller->calls, "share-states");
    soon_init(&caller->deliver, shell->env, deliver_state_calls);
}

void state_caller_deinit(struct state_caller *caller)
{
    soon_cancel(&caller->deliver);
    coordinator_caller_deinit(&caller->calls);
}
