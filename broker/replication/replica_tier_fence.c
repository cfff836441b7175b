/* The gate that all of a broker's calls to the object store go through. See tier_owner_internal.h. */
#include "broker/replication/tier_owner_internal.h"
#include "common/assert.h"
#include "common/mem.h"

#include <stdio.h>

#define OPEN_US 1000000 /* one read of the owner object covers the calls of so long a time */

struct held_call {
    struct list_node node;
    struct store_call *call;
    struct env_piece body; /* counted: the caller may drop its own reference */
    uint64_t number;
    int64_t since_us;
};

static struct store_fence *fence_of(struct store *store) { return CONTAINER_OF(store, struct store_fence, store); }

/* NULL: there is none. */
static struct held_call *oldest_held(const struct store_fence *fence)
{
    struct list_node *node = list_first(&fence->held);
    return node ? CONTAINER_OF(node, struct held_call, node) : NULL;
}

static struct store_call *unhold_call(struct held_call *held)
{
    list_remove(&held->node);
    held->call->internal = NULL;
    return held->call;
}

static void free_held_call(struct held_call *held)
{
    buf_unref(held->body.buf);
    if (held->body.file) env_file_unref(held->body.file);
    mem_free(held);
}

static void begin_fenced_call(struct store *store, struct store_call *call)
{
    struct store_fence *fence = fence_of(store);
    int64_t now_us = env_now_us(fence->env);
    if (call->verb == STORE_GET || call->verb == STORE_LIST || now_us <= fence->open_until_us) {
        store_begin(fence->inner, call);
        return;
    }
    ASSERT(!call->internal);
    struct held_call *held = mem_alloc(sizeof *held);
    *held = (struct held_call){.call = call, .number = fence->held_count++, .since_us = now_us};
    if (call->verb == STORE_PUT) held->body = call->body;
    if (held->body.buf) buf_ref(held->body.buf);
    if (held->body.file) env_file_ref(held->body.file);
    call->internal = held;
    list_push_back(&fence->held, &held->node);
    fence->on_held(fence);
}

static void cancel_fenced_call(struct store *store, struct store_call *call)
{
    struct store_fence *fence = fence_of(store);
    LIST_FOR_EACH (&fence->held, node) {
        struct held_call *held = CONTAINER_OF(node, struct held_call, node);
        if (held->call != call) continue;
        (void)unhold_call(held);
        free_held_call(held);
        return;
    }
    store_cancel(fence->inner, call);
}

static void close_fenced_store(struct store *store)
{
    ASSERT(!store_fence_has_calls(fence_of(store)));
    store_close(fence_of(store)->inner);
}

void store_fence_init(struct store_fence *fence, struct env *env, struct store *inner, void (*on_held)(struct store_fence *fence))
{
    static const struct store_ops fence_ops = {.begin = begin_fenced_call, .cancel = cancel_fenced_call, .close = close_fenced_store};
    *fence = (struct store_fence){.store.ops = &fence_ops, .inner = inner, .env = env, .on_held = on_held, .open_until_us = INT64_MIN};
    list_init(&fence->held);
}

void store_fence_open(struct store_fence *fence, int64_t read_us)
{
    fence->open_until_us = read_us + OPEN_US;
    LIST_FOR_EACH (&fence->held, node) {
        struct held_call *held = CONTAINER_OF(node, struct held_call, node);
        if (held->since_us > fence->open_until_us) return;
        store_begin(fence->inner, unhold_call(held));
        free_held_call(held);
    }
}

/* A caller's done() may cancel other calls, and begin new ones, which wait. */
void store_fence_refuse(struct store_fence *fence, int64_t since_us, const char *reason)
{
    uint64_t end = fence->held_count;
    for (struct held_call *held; (held = oldest_held(fence)) && held->number < end && held->since_us <= since_us;) {
        struct store_call *call = unhold_call(held);
        free_held_call(held);
        (void)snprintf(call->reason, sizeof call->reason, "%s", reason);
        call->done(call, ERR_IO, env_now_us(fence->env));
    }
}
