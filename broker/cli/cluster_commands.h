/* --stdin-commands: how the test packages kill, pause and restart nodes. deploy/testing/README.md describes the lines. */
#ifndef SKIFF_BROKER_CLI_CLUSTER_COMMANDS_H
#define SKIFF_BROKER_CLI_CLUSTER_COMMANDS_H

#include "broker/cli/command/local_cluster.h"

/* Returns after `stop`, at the end of the input, or when the cluster is cancelled. */
void cluster_commands_serve(struct local_cluster *cluster);

#endif
