/* What `skiff node list` prints. */
#ifndef SKIFF_BROKER_CLI_NODES_NODE_LIST_H
#define SKIFF_BROKER_CLI_NODES_NODE_LIST_H

#include "broker/client/views/cluster_view.h"

void node_list_print(const struct cluster_view *view);
void node_list_print_json(const struct cluster_view *view);

#endif
