/* What a node's settings say of the quorum. A node finds its controllers in one of three ways:
 *
 *  - controller.quorum.voters names them, with their node ids.
 *
 *  - Otherwise controller.quorum.bootstrap.servers names addresses to ask.
 *
 *  - If that names only this node, or nothing, the node is its own and only controller (but see legacy_cluster.h).
 *
 * Checking and filling look up the names of hosts. */
#ifndef SKIFF_BROKER_PROCESS_QUORUM_CONFIG_H
#define SKIFF_BROKER_PROCESS_QUORUM_CONFIG_H

#include "broker/process/node_dirs.h"
#include "common/config/listeners.h"
#include "controller/quorum/raft_node.h"

/* False: the node names other controllers but could never be in one cluster with them, and stderr says what to write. A node that has
 * founded a cluster with such settings already goes on alone, with a warning, because its records are there. Also false for a wrong
 * initial.features. */
NODISCARD bool quorum_config_check(const struct config *config, const struct listeners *listeners, const char *controller_directory,
                                   const struct logger *logger);
/* False: the node would found a cluster by itself, although it belongs to the one that is `noted` (cluster_id_file.h). */
NODISCARD bool quorum_config_check_founding(const struct config *config, const struct listeners *listeners,
                                            const char *controller_directory, struct uuid noted);
/* Whether the node is in a cluster already. */
bool quorum_has_metadata(const char *directory);
/* All but the expected cluster id. `raft` points into `config` and `dirs`. */
void quorum_config_fill(struct raft_node_config *raft, const struct config *config, const struct listeners *listeners,
                        const struct node_dirs *dirs);

#endif
