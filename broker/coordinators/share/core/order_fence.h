/* Keeps an InitializeShareGroupState or DeleteShareGroupState that was delayed from undoing a later one (S-RESET). Kafka's state epoch
 * cannot do that: a deletion has none, and a new group of the same name begins with the same epochs.
 *
 * The group coordinator stamps each try, and tries only while the order is the last one of its group. So a later order has a later stamp:
 * either the same broker sends it, or one that has applied newer metadata. The share coordinator refuses a stamp that another one has
 * overtaken. It does not tell groups apart, because a sender that still wants its order tries again with a new stamp.
 *
 * One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_ORDER_FENCE_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_ORDER_FENCE_H

#include <stdbool.h>
#include <stdint.h>

#define ORDER_FENCE_SENDERS_MAX 1024

struct order_stamp {
    int64_t metadata_index; /* the sender has applied the metadata up to here; 0 means that the request has no stamp */
    int64_t sent_us;        /* by the sender's monotonic clock */
    int32_t broker_id;
};

/* A zeroed fence has seen nothing. */
struct order_fence {
    int64_t metadata_index;
    struct order_stamp *newest; /* one for each broker that has sent a stamp with that index */
    uint32_t count, capacity;
};

/* Refuses stamps with older metadata from now on. A new share coordinator calls this, as it does not know what the one before has seen. */
void order_fence_raise(struct order_fence *fence, int64_t metadata_index);
/* Returns whether the request may take effect. Requests must then take effect in the order of these calls. */
bool order_fence_admit(struct order_fence *fence, struct order_stamp stamp);
void order_fence_deinit(struct order_fence *fence);

#endif
