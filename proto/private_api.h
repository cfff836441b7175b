/* API keys of the requests between Skiff's own nodes. These have Kafka's frames (request header v1, response header v0), but protobuf
 * bodies. The keys are far above Kafka's own, and ApiVersions does not list them. */
#ifndef SKIFF_PROTO_PRIVATE_API_H
#define SKIFF_PROTO_PRIVATE_API_H

#include <stdbool.h>
#include <stdint.h>

enum private_api {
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
};
#define PRIVATE_API_VERSION 0
/* A client that has this software name in ApiVersions is told the version of the node. */
#define PRIVATE_SOFTWARE_NAME "skiff-cli"
/* With this software version it is also told what `skiff doctor` checks and the dashboard shows. */
#define PRIVATE_DOCTOR_VERSION "doctor"
/* With this one it is told the connections of the broker. */
#define PRIVATE_CONNECTIONS_VERSION "connections"
/* With this one it gets the last hour of what the request names (proto/history.h). */
#define PRIVATE_HISTORY_VERSION "history"

static inline bool private_api_is_raft(int32_t key) { return key >= PRIVATE_API_PROBE && key <= PRIVATE_API_RAFT_LAST; }

#endif
