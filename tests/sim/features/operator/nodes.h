/* Nodes are added, drained, removed and replaced with `skiff node` and `skiff quorum`, and the balancer gives new ones their share. The
 * last node is absent at first. In the end each node of the cluster's shape is there, and each controller votes.
 *
 *   M-DONE     what a command reports as done was true of the committed metadata at some moment while it ran
 *   M-DRAINED  a drained broker gets no replica, and deletes the logs that have moved away
 *   M-FACTOR   drains and the balancer keep the replication factor
 *   M-REMOVED  a removed broker does not register again with its old disk
 *   M-REFUSED  a wrong change of voters, replicas or leaders is refused */
#ifndef SKIFF_TESTS_SIM_FEATURES_OPERATOR_NODES_H
#define SKIFF_TESTS_SIM_FEATURES_OPERATOR_NODES_H

#include "controller/quorum/raft_node.h"
#include "tests/sim/cluster/faults_internal.h"

/* How nodes find the quorum. */
enum discovery {
    DISCOVERY_SEEDS,     /* controller.quorum.bootstrap.servers names the founders */
    DISCOVERY_AUTO_JOIN, /* node 0 founds it, and the others have controller.quorum.auto.join.enable */
    DISCOVERY_MEETING,   /* zookeeper.connect */
};

/* What can be true of a node. */
enum node_fact { FACT_OPEN, FACT_EMPTIED, FACT_GONE, FACT_REFILLED, FACT_VOTER, FACT_NO_VOTER, FACT_COUNT };

struct node_changes {
    enum discovery discovery;
    uint32_t rack_count;
    int64_t balancer_delay_ms, throttle;
    struct cluster_node *leaver;
    /* By the committed metadata. Sets of nodes are bits. */
    int64_t image_index, voters_index;
    uint32_t facts[FACT_COUNT], facts_seen[FACT_COUNT]; /* now, and at any moment since the last command began */
    uint32_t registered, drained, removed;
    uint32_t replica_counts[WORKLOAD_NODES_MAX];
    uint64_t done[FACT_COUNT], refusals, balanced;
};
static inline struct node_changes *node_changes_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_NODES); }

/* nodes_check.c */
void nodes_look(struct cluster *cluster, const struct checker_view *view, const struct image *newest);
/* Runs `skiff VERB ID OPTIONS`, whose success claims the fact. */
bool nodes_run(const struct cluster_node *node, enum node_fact claim, const char *verb, const char *options);
void nodes_check_logs_go(struct cluster *cluster);

/* nodes_config.c */
void nodes_configure(const struct cluster_node *node, struct config *config);
void nodes_configure_quorum(const struct cluster_node *node, struct raft_node_config *raft);

/* nodes_requests.c, for operator_ask() */
void nodes_send_wrong_requests(struct cluster *cluster, struct client *client);
void nodes_elect_preferred_leaders(struct cluster *cluster, struct client *client);
/* Those to the node that leaves, which is off. A drain never touches them, and the controller's log asks for this. */
void nodes_cancel_blocked_reassignments(struct cluster *cluster, struct client *client);
/* Leaves two replicas to a partition of __consumer_offsets. The controller must add a third. */
void nodes_shrink_offsets_topic(struct cluster *cluster, struct client *client);

#endif
