/* What single faults and plots share. */
#ifndef SKIFF_TESTS_SIM_CLUSTER_FAULTS_INTERNAL_H
#define SKIFF_TESTS_SIM_CLUSTER_FAULTS_INTERNAL_H

#include "tests/sim/cluster/cluster.h"

/* Each fault asks this first, so that a failing seed can be shrunk. It then draws from `cluster->faults`. */
bool faults_allow(struct cluster *cluster, const char *name);
/* Adds a fault to the story of the run. `node` may be NULL. */
void faults_tell(struct cluster *cluster, const char *what, const struct cluster_node *node);
/* Tells and counts it. */
void faults_count(enum fault fault, const struct cluster_node *node);
struct cluster_node *faults_draw_target(struct cluster *cluster);
void faults_fill_disk(struct cluster_node *node, int64_t until_us);
/* Some time from now, in virtual microseconds. */
int64_t faults_later(struct cluster *cluster, int64_t least_ms, int64_t most_ms);
/* The node dies, and comes back after a while. */
void faults_crash(struct cluster_node *node, enum sim_crash how);
/* Power loss, and an empty disk. */
void faults_wipe(struct cluster_node *node);
/* For a node that does not run. This does not count as the run's lost disk. */
void faults_empty_disk(struct cluster_node *node);
/* Nothing reaches the node (`in`) or leaves it (`out`), until undo_network_at. */
void faults_isolate(const struct cluster_node *node, bool in, bool out, bool from_clients);
/* The promise covers one lost disk in a run, and not that of the only voter. */
bool faults_may_lose_disk(const struct cluster_node *node);

/* faults_plots.c: several faults, one after the other, aimed at one rule. False: not possible now. */
bool plot_amnesia(struct cluster *cluster);
bool plot_depose(struct cluster_node *node);
bool plot_unclean(struct cluster *cluster);
bool plot_restore(struct cluster_node *node);
bool plot_usurp(struct cluster_node *node);
/* Is it the moment for one of a coordinator that is about to hand over? */
void plot_handover(struct cluster *cluster);
/* The node and the active controller lose each other for longer than a session. So it leads on without knowing of its successor, and still
 * reaches clients and the other brokers. */
bool plot_estrange(struct cluster_node *node);
/* For txn_history.on_request; the context is the cluster. */
void plot_on_request(void *context, int16_t api_key, int32_t node, int32_t coordinator);

#endif
