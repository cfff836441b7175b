#include "common/shared_bytes.h"

#include "common/assert.h"

#include <stdatomic.h>

#define RETRY_US 5000
#define YIELD_US (INT64_C(2) * RETRY_US)

static void set_claim_waiting(struct shared_claim *claim, bool is_waiting)
{
    if (is_waiting && !claim->is_waiting) atomic_fetch_add(&claim->shared->waiting_count, 1);
    if (!is_waiting && claim->is_waiting) atomic_fetch_sub(&claim->shared->waiting_count, 1);
    claim->is_waiting = is_waiting;
}

/* A take that fails again sets the timer again. Until that is known, the other loops must go on seeing this one as waiting. */
static void on_claim_timer(struct env_timer *timer, int64_t)
{
    struct shared_claim *claim = CONTAINER_OF(timer, struct shared_claim, timer);
    claim->on_retry(claim);
    if (!heap_is_linked(&timer->node)) set_claim_waiting(claim, false);
}

void shared_claim_init(struct shared_claim *claim, struct shared_bytes *shared, struct env *env,
                       void (*on_retry)(struct shared_claim *claim))
{
    *claim = (struct shared_claim){.shared = shared, .env = env, .on_retry = on_retry};
    env_timer_init(&claim->timer, on_claim_timer);
}

void shared_claim_deinit(struct shared_claim *claim)
{
    env_timer_clear(claim->env, &claim->timer);
    set_claim_waiting(claim, false);
}

bool shared_claim_take(struct shared_claim *claim, size_t bytes, size_t limit)
{
    int64_t now_us = env_now_us(claim->env);
    ASSERT(bytes <= limit);
    for (size_t used = atomic_load(&claim->shared->used); now_us >= claim->from_us && used + bytes <= limit;)
        if (atomic_compare_exchange_weak(&claim->shared->used, &used, used + bytes)) return true;
    set_claim_waiting(claim, true);
    if (!heap_is_linked(&claim->timer.node)) env_timer_set(claim->env, &claim->timer, now_us + RETRY_US);
    return false;
}

void shared_claim_give_back(struct shared_claim *claim, size_t bytes)
{
    size_t before = atomic_fetch_sub(&claim->shared->used, bytes);
    ASSERT(before >= bytes);
    if (shared_claim_keeps_others_waiting(claim)) claim->from_us = env_now_us(claim->env) + YIELD_US;
}

bool shared_claim_keeps_others_waiting(const struct shared_claim *claim)
{
    return atomic_load(&claim->shared->waiting_count) > (claim->is_waiting ? 1U : 0U);
}
