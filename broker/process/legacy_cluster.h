/* Turns a config from the days of ZooKeeper into what a controller needs: a port that other nodes reach, seeds, and whether it may found a
 * cluster (docs/operate/migrate.md; controller/quorum/raft_meeting.c has the rest). For the main thread, before the controller starts. */
#ifndef SKIFF_BROKER_PROCESS_LEGACY_CLUSTER_H
#define SKIFF_BROKER_PROCESS_LEGACY_CLUSTER_H

#include "broker/process/node_dirs.h"
#include "common/config/listeners.h"
#include "controller/quorum/raft_node.h"

struct legacy_cluster;

struct legacy_start {
    struct env *env;
    const char *file; /* of the config; NULL: none */
    const struct config *config;
    const struct node_dirs *dirs;
    struct listeners *listeners; /* the controller's listener is changed */
};

/* For every node. False: it must not start, and stderr says why. *out is NULL if the node meets no others at zookeeper.connect; otherwise
 * free it with mem_free() after the controller has ended. */
NODISCARD bool legacy_cluster_prepare(const struct legacy_start *start, struct legacy_cluster **out);
/* Those of its checks that need no network and write nothing. */
NODISCARD bool legacy_cluster_check(const struct legacy_start *start);
/* After quorum_config_fill(). */
void legacy_cluster_fill(const struct legacy_cluster *cluster, struct raft_node_config *raft);

#endif
