/* What Metadata, DescribeTopicPartitions and DescribeCluster have in common: facts about topics, partitions and brokers. No state; arrays
 * are in the call's arena. */
#ifndef SKIFF_BROKER_HANDLERS_TOPIC_VIEW_H
#define SKIFF_BROKER_HANDLERS_TOPIC_VIEW_H

#include "broker/handlers/handler.h"

struct ids {
    int32_t *items; /* in the call's arena */
    int32_t count;
};
struct partition_view {
    enum kafka_error error; /* LEADER_NOT_AVAILABLE, or error_of_listener */
    int32_t leader_id;      /* -1: there is no leader that this client can reach */
    int32_t leader_epoch;
    struct ids replicas, isr, elr, offline;
};
/* `error_of_listener` is the error if the leader has no address on this call's listener; old clients need another one. */
struct partition_view partition_view(struct call *call, const struct image_topic *topic, int32_t index, enum kafka_error error_of_listener);

/* Whether the broker is unfenced and has an address on this call's listener. */
bool is_visible_broker(const struct call *call, const struct image_broker *broker);
/* The broker that clients are told to be the controller. They send it what only the controller can do, and any broker forwards that. So it
 * is the active controller if that is a visible broker, otherwise this node. */
int32_t visible_controller(const struct call *call);
/* For the fields ClusterAuthorizedOperations. */
int32_t cluster_operations(const struct call *call);
bool is_internal_topic(struct slice name);

#endif
