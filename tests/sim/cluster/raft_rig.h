/* A few Raft nodes of production code in the simulator, for tests that say what happens to whom: each has a config of its own, its log
 * lines are kept, its state machine counts. raft_cluster.h draws faults from a seed instead. */
#ifndef SKIFF_TESTS_SIM_CLUSTER_RAFT_RIG_H
#define SKIFF_TESTS_SIM_CLUSTER_RAFT_RIG_H

#include "controller/quorum/raft_node.h"
#include "tests/sim/kernel/sim.h"

#define RIG_NODES_MAX  6
#define RIG_PORT       9093
#define RIG_DIRECTORY  "/data/controller"
#define RIG_LINES_SIZE (256 << 10)

struct raft_rig;

struct rig_node {
    struct raft_rig *rig;
    struct sim_node *host; /* "node0", "node1", ... */
    struct env *env;
    struct logger logger;
    struct server server;
    struct raft_node_config config;              /* may be changed before a start; at first all nodes of the rig are voters */
    struct raft_node *raft;                      /* NULL: does not run, or could not start */
    void (*before_start)(struct rig_node *node); /* optional: runs in the new process, before it opens its disk */
    enum err start_err;
    bool has_failed; /* the raft node said so: a process would have ended */
    int64_t applied_index;
    int64_t applied_bytes;
    struct raft_node_leader leader;
    char lines[RIG_LINES_SIZE]; /* "LEVEL text\n", of all its processes */
    size_t lines_size;
};

struct raft_rig {
    struct sim *sim;
    int count;
    struct rig_node nodes[RIG_NODES_MAX];
};

/* Nothing runs yet. */
struct raft_rig *raft_rig_create(uint64_t seed, int count);
void raft_rig_destroy(struct raft_rig *rig);
void raft_rig_start(struct raft_rig *rig, int node);
void raft_rig_start_all(struct raft_rig *rig);
/* Waits at most 30 s for a leader that serves; its number, or -1. */
int raft_rig_leader(struct raft_rig *rig);
/* Proposes so many entries of that size at the leader, one after the other, and waits for each; how many were committed. */
int raft_rig_write(struct raft_rig *rig, int entries, size_t bytes);
/* How many of its lines hold the text. */
int raft_rig_lines(const struct raft_rig *rig, int node, const char *text);

#endif
