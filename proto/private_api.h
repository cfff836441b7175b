/* Skiff's own API keys. They are far above Kafka's, and are not among the ApiKeys of ApiVersions. Those of tool_apis.def carry Kafka's
 * messages, and a node names the ones that it serves in SkiffApiKeys. The others have Kafka's frames (request header v1, response header
 * v0), but protobuf bodies. */
#ifndef SKIFF_PROTO_PRIVATE_API_H
#define SKIFF_PROTO_PRIVATE_API_H

#include <stdbool.h>
#include <stdint.h>

enum private_api {
#define TOOL_API(constant, key, ...) PRIVATE_API_##constant = (key),
#include "proto/tool_apis.def"
#undef TOOL_API
    PRIVATE_API_TOOLS_END,
    PRIVATE_API_TOOLS_FIRST = PRIVATE_API_NODE_FACTS,
    /* Between controllers, and from learners to controllers (proto/raft.proto, controller/raft/raft.h). */
    PRIVATE_API_PROBE = 20000,
    PRIVATE_API_VOTE = 20001,
    PRIVATE_API_APPEND = 20002,
    PRIVATE_API_SNAPSHOT = 20003,
    PRIVATE_API_TIMEOUT_NOW = 20004,
    PRIVATE_API_HEARTBEAT = 20005,
    PRIVATE_API_FOLLOW = 20006,
    PRIVATE_API_RAFT_LAST = 20019,
    /* From brokers to the active controller (proto/controller_rpc.proto). */
    PRIVATE_API_REGISTER_BROKER = 20100,
    PRIVATE_API_BROKER_HEARTBEAT = 20101,
    PRIVATE_API_ALTER_PARTITION = 20102,
    PRIVATE_API_ALLOCATE_PRODUCER_IDS = 20103,
    PRIVATE_API_FORWARD = 20104,
    PRIVATE_API_ALTER_TIER = 20106,
    PRIVATE_API_REPORT_DELETED = 20108,
    PRIVATE_API_REPORT_LOGS = 20110,
    /* From every node to the active controller. */
    PRIVATE_API_WATCH = 20105,
    /* Between brokers (proto/replica_rpc.proto). */
    PRIVATE_API_REPLICA = 20200,
    PRIVATE_API_PING = 20201,
    /* From `skiff fault` to brokers (proto/faults.proto). */
    PRIVATE_API_FAULTS = 20202,
    /* From the console of a node to any node (proto/act_as.proto). */
    PRIVATE_API_ACT_AS = 20203,
};
#define PRIVATE_API_VERSION    0 /* of those with protobuf bodies */
#define PRIVATE_API_TOOL_COUNT (PRIVATE_API_TOOLS_END - PRIVATE_API_TOOLS_FIRST)
/* A client that has this software name in ApiVersions is told the version of the node, and its SkiffApiKeys. */
#define PRIVATE_SOFTWARE_NAME "skiff-cli"
/* A tool that asks for these keys gives the name of the API that it wants as its software version. This is how `skiff cluster connections`
 * finds its own connection in the list. */
#define PRIVATE_CONNECTIONS_VERSION "ListConnections"

static inline bool private_api_is_of_tools(int32_t key) { return key >= PRIVATE_API_TOOLS_FIRST && key < PRIVATE_API_TOOLS_END; }
static inline bool private_api_is_raft(int32_t key) { return key >= PRIVATE_API_PROBE && key <= PRIVATE_API_RAFT_LAST; }

#endif
