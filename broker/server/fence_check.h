/* Finds out from other brokers that this one was fenced, when it cannot hear that from the active controller.
 *
 * Its metadata then still names it as a leader, and clients that ask it would never find the real ones. Having no controller is no reason
 * by itself to turn them away: when the whole quorum is lost, nothing changes and all leaders go on. So a broker without a lease asks one
 * other broker in each interval, with Kafka's own requests: ApiVersions has the index of its metadata, Metadata the unfenced brokers.
 * Both must be answered from the same image, so they share one connection and do not use a pool. */
#ifndef SKIFF_BROKER_SERVER_FENCE_CHECK_H
#define SKIFF_BROKER_SERVER_FENCE_CHECK_H

#include "broker/cluster/controller_channel.h"
#include "broker/cluster/peers.h"

struct fence_check {
    /* Set by the owner: */
    struct env *env;
    const struct image *image;
    const struct controller_channel *controller;
    const struct peer_network *network;
    int32_t node_id;
    int64_t interval_us;
    void (*on_outdated)(struct fence_check *check);

    struct env_timer timer;
    struct channel *channel; /* NULL: no question is under way */
    struct typed_call call;
    uint32_t next_broker;
    int32_t peer_id;
    int64_t peer_index;
    int64_t needed_index; /* the image is outdated until it has reached this */
};

void fence_check_start(struct fence_check *check);
/* Both also take a zeroed check. */
void fence_check_stop(struct fence_check *check);
static inline bool fence_check_is_outdated(const struct fence_check *check)
{
    return check->needed_index > 0 && check->image->index < check->needed_index;
}

#endif
