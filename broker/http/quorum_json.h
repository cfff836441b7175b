/* What /ready says of the controllers.  On the controller's loop. */
#ifndef SKIFF_BROKER_HTTP_QUORUM_JSON_H
#define SKIFF_BROKER_HTTP_QUORUM_JSON_H

#include "common/writer.h"

struct raft_node;
/* Members of a JSON object: "controller", the active one or null, and "unreachable_controllers". */
void quorum_describe(const struct raft_node *node, struct writer *members);

#endif
