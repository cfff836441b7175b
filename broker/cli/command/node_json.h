/* A node in the words that `skiff node list` and the dashboard share. */
#ifndef SKIFF_BROKER_CLI_COMMAND_NODE_JSON_H
#define SKIFF_BROKER_CLI_COMMAND_NODE_JSON_H

#include "broker/client/views/cluster_view.h"
#include "common/json.h"

/* "up", "down", "draining", ... */
const char *view_node_state(const struct view_node *node);
/* Writes members into an object that is open. */
void view_put_node(struct json *json, const struct view_node *node);

#endif
