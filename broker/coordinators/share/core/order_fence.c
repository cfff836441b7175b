/* See order_fence.h. */
#include "broker/coordinators/share/core/order_fence.h"

#include "common/array.h"
#include "common/mem.h"
#include "common/mutant.h"

void order_fence_raise(struct order_fence *fence, int64_t metadata_index)
{
    if (metadata_index <= fence->metadata_index) return;
    fence->metadata_index = metadata_index;
    fence->count = 0;
}

bool order_fence_admit(struct order_fence *fence, struct order_stamp stamp)
{
    if (stamp.metadata_index == 0 || MUTANT("share_takes_late_order")) return true;
    if (stamp.metadata_index < fence->metadata_index) return false;
    order_fence_raise(fence, stamp.metadata_index);
    for (uint32_t i = 0; i < fence->count; i++) {
        if (fence->newest[i].broker_id != stamp.broker_id) continue;
        if (stamp.sent_us < fence->newest[i].sent_us) return false;
        fence->newest[i] = stamp;
        return true;
    }
    if (fence->count == ORDER_FENCE_SENDERS_MAX) return false;
    ARRAY_GROW(fence->newest, fence->count, fence->capacity, 4);
    fence->newest[fence->count++] = stamp;
    return true;
}

void order_fence_deinit(struct order_fence *fence) { mem_free(fence->newest); }
