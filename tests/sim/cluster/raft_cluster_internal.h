/* Shared by raft_cluster.c (nodes, client, faults, verdict) and raft_operator.c (changes of the voters). */
#ifndef SKIFF_TESTS_SIM_CLUSTER_RAFT_CLUSTER_INTERNAL_H
#define SKIFF_TESTS_SIM_CLUSTER_RAFT_CLUSTER_INTERNAL_H

#include "controller/quorum/raft_node.h"
#include "tests/sim/checkers/raft_checker.h"
#include "tests/sim/cluster/raft_cluster.h"
#include "tests/sim/kernel/sim.h"

#define NODES_MAX     8
#define PORT          9093
#define PROPOSALS_MAX 100000

struct cluster;

struct replica {
    struct cluster *cluster;
    int number;
    struct sim_node *node;
    struct env *env; /* of the running process */
    struct server server;
    struct raft_node *raft;
    uint64_t incarnation;
    uint16_t port;
    char seeds[16 * NODES_MAX];
    int64_t wiped_us;
    bool is_wiped;         /* its lost disk may still be among the voters */
    struct uuid directory; /* zero: not known since the last wipe */
    /* The state machine: a hash of everything it was given. */
    int64_t applied_index;
    uint64_t digest;
    bool is_leader;
};

struct proposal {
    int64_t index, term;
    uint64_t id;
    int replica;
    uint64_t incarnation;
    bool is_acknowledged;
};

struct cluster {
    const struct raft_cluster_options *options;
    struct raft_cluster_result *result;
    struct sim *sim;
    struct raft_checker *checker;
    struct replica replicas[NODES_MAX];
    int count;
    struct prng workload, faults;
    bool is_peaceful;
    struct proposal *proposals;
    size_t proposal_count;
    int64_t last_leader_term;
    bool has_three_voters; /* and will never have fewer, so that a disk may be lost */
};

/* Draws one fault. The context of both events is the cluster. */
void raft_cluster_fault(void *context);
/* Comes again by itself until there is peace. */
void raft_operator_act(void *context);
/* Replaces the list of voters by seeds. */
void raft_operator_configure(struct replica *replica, struct raft_node_config *config);

#endif
