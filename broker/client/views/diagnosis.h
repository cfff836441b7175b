/* Finds causes in a view whose versions are loaded, so that `doctor`, `node list` and the dashboard name the same ones. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_DIAGNOSIS_H
#define SKIFF_BROKER_CLIENT_VIEWS_DIAGNOSIS_H

#include "broker/client/views/cluster_view.h"
#include "proto/codec.h"

/* Why a partition lacks a leader or replicas in sync. If several hold, the first counts. */
enum partition_cause {
    CAUSE_BROKER_DOWN,
    CAUSE_DISK_FAILED,
    CAUSE_DISK_FULL,
    CAUSE_NOT_CHECKED,
    CAUSE_RECORDS_LOST,
    CAUSE_REPLICA_BEHIND,
    CAUSE_COUNT
};
enum partition_cause diagnose_partition(const struct cluster_view *view, const struct view_partition *partition);
/* The cause and what to do, as a clause in small letters. */
const char *partition_cause_advice(enum partition_cause cause);

static inline bool view_node_is_full(const struct view_node *node) { return node->facts && node->facts->skiff_full_log_dirs_count > 0; }

/* NULL, or how often and why the group keeps rebalancing: "has rebalanced ...". `cause` may be NULL; it gets the last one. */
const char *diagnose_rebalances(struct client *client, const struct describe_groups_response_groups *group, struct slice *cause);

#endif
