#include "broker/cluster/local_calls.h"

#include "broker/cluster/peers.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/frame.h"
#include "proto/net/stand_in.h"

/* Each step starts from the timer, because caller and handler may be the same coordinator, which must not be entered twice. */
struct local_call {
    struct local_calls *calls;
    struct peer_call *caller; /* NULL: it has cancelled or timed out */
    struct stand_in stand_in;
    struct env_timer timer;
    struct list_node node;
    bool has_started;
};

static void destroy_local_call(struct local_call *local)
{
    env_timer_clear(local->calls->env, &local->timer);
    stand_in_deinit(&local->stand_in);
    mem_free(local);
}

static void schedule_local_call(struct local_call *local, int64_t delay_us)
{
    env_timer_set(local->calls->env, &local->timer, env_now_us(local->calls->env) + delay_us);
}

/* May free the call. */
static void abandon_local_call(struct local_call *local)
{
    list_remove(&local->node);
    env_timer_clear(local->calls->env, &local->timer);
    stand_in_abandon(&local->stand_in);
}

static void ignore_local_progress(struct stand_in *) {}

static void on_local_call_served(struct stand_in *stand_in)
{
    struct local_call *local = CONTAINER_OF(stand_in, struct local_call, stand_in);
    if (list_is_linked(&local->node)) list_remove(&local->node);
    if (local->caller)
        schedule_local_call(local, 0);
    else
        destroy_local_call(local);
}

static const void *decode_local_response(const struct peer_call *call, const struct buf *answer, struct arena *arena)
{
    enum kmsg kmsg = api_response(call->api_key);
    void *response = arena_alloc(arena, codec_struct_size(kmsg));
    struct slice body = stand_in_response_body(answer, call->api_key, call->api_version);
    return codec_decode_exact(kmsg, call->api_version, body, arena, response) == ERR_OK ? response : NULL;
}

/* There is no response after a timeout, or if the handler has refused the request. */
static void complete_local_call(struct local_call *local, int64_t now_us)
{
    struct peer_call *call = local->caller;
    struct buf *answer = local->stand_in.answer ? buf_ref(local->stand_in.answer) : NULL;
    LOCAL_ARENA(arena, SIZE_MAX);
    local_call_cancel(local);
    call->done(call, answer ? decode_local_response(call, answer, &arena) : NULL, now_us);
    buf_unref(answer);
}

static void on_local_call_timer(struct env_timer *timer, int64_t now_us)
{
    struct local_call *local = CONTAINER_OF(timer, struct local_call, timer);
    if (!local->has_started) {
        local->has_started = true;
        list_push_back(&local->calls->serving, &local->node);
        schedule_local_call(local, local->caller->timeout_ms * 1000);
        (void)local->calls->serve(local->calls->user, local->stand_in.request);
    } else if (local->caller) {
        complete_local_call(local, now_us);
    } else {
        abandon_local_call(local);
    }
}

bool local_call_send(struct local_calls *calls, struct peer_call *call, const char *client_id, const void *request)
{
    struct writer w;
    writer_init(&w, 256);
    if (frame_encode_request(call->api_key, call->api_version, 0, slice_str(client_id), request, &w) != ERR_OK) {
        writer_deinit(&w);
        return false;
    }
    struct buf *frame = writer_take(&w);
    frame->size -= sizeof(int32_t); /* handlers get a frame without its length */
    memmove(frame->data, frame->data + sizeof(int32_t), frame->size);

    struct local_call *local = call->local = mem_alloc(sizeof *local);
    local->calls = calls;
    local->caller = call;
    stand_in_init_local(&local->stand_in, frame, env_now_us(calls->env));
    local->stand_in.on_unblocked = local->stand_in.on_frame_released = ignore_local_progress;
    local->stand_in.on_finished = on_local_call_served;
    env_timer_init(&local->timer, on_local_call_timer);
    schedule_local_call(local, 0);
    return true;
}

void local_call_cancel(struct local_call *local)
{
    local->caller->local = NULL;
    local->caller = NULL;
    if (!local->has_started || !local->stand_in.request)
        destroy_local_call(local);
    else if (list_is_linked(&local->node))
        schedule_local_call(local, 0);
}

void local_calls_abandon(struct local_calls *calls)
{
    for (struct list_node *node; (node = list_first(&calls->serving));) abandon_local_call(CONTAINER_OF(node, struct local_call, node));
}
