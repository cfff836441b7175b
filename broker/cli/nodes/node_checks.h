/* Whether a job of `skiff node` can be done, and how much of it is left. Texts live in the arena of the view's client. */
#ifndef SKIFF_BROKER_CLI_NODES_NODE_CHECKS_H
#define SKIFF_BROKER_CLI_NODES_NODE_CHECKS_H

#include "broker/cli/nodes/node_job.h"
#include "broker/client/views/cluster_view.h"

struct node_work {
    int64_t replicas, bytes; /* that have yet to be copied */
    int64_t busiest_bytes;   /* what the broker that gets the most has to copy */
    int64_t blocked;         /* those of the replicas that cannot be copied */
    struct slice obstacle;   /* why the first of these cannot; null: there is none */
    struct slice rack_loss;  /* a partition that would be in fewer racks; null: none */
    int64_t diverted;        /* replicas that the successor cannot take, and other brokers will */
};

/* Why the nodes of the cluster do not allow the job; null if they do. Needs view_load_versions(). */
struct slice node_check_job(const struct cluster_view *view, const struct node_job *job);
/* Why the quorum cannot do without this node; null if it can. */
struct slice node_check_quorum(const struct cluster_view *view, const struct view_node *node);
/* A warning if the quorum would no longer tolerate a failure without this node; otherwise null. */
struct slice node_warn_of_vote(const struct cluster_view *view, const struct view_node *node);
/* Plans the whole drain as the controller would. Needs view_load_min_isr(). */
struct node_work node_drain_work(const struct cluster_view *view, const struct node_job *job);
struct node_work node_refill_work(const struct cluster_view *view, int32_t broker_id);

#endif
