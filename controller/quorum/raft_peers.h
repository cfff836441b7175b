/* Connections to the other controllers. Each has two, so that a heartbeat never waits behind a request that waits for a disk.
 *
 * The control lane carries requests that are answered at once, the data lane those that are answered when something is durable. A lane
 * connects when there is something to send. A watched peer (the leader) is always connected, so that the end of its process is noticed when
 * it happens.
 *
 * One owner thread. Handlers are never called from inside a call of this header. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_PEERS_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_PEERS_H

#include "common/env.h"
#include "controller/quorum/raft_addresses.h"

struct raft_peers;

enum raft_lane { RAFT_LANE_CONTROL, RAFT_LANE_DATA, RAFT_LANES };

struct raft_peers_handler {
    void *user;
    void (*answered)(void *user, int32_t node_id, struct slice body, int64_t now_us);
    /* At least one request to that node got no answer, and will get none. */
    void (*send_failed)(void *user, int32_t node_id, enum err err, int64_t now_us);
    /* The peer closed the connection, or nothing listens there: evidence that its process is gone. */
    void (*broken)(void *user, int32_t node_id, int64_t now_us);
};

struct raft_peers *raft_peers_create(struct env *env, const struct raft_node_config *config, const struct raft_addresses *addresses,
                                     const struct raft_peers_handler *handler);
void raft_peers_destroy(struct raft_peers *peers);
/* Takes over the pieces. A request to a node whose address is not known fails. */
void raft_peers_send(struct raft_peers *peers, int32_t node_id, enum raft_lane lane, int16_t api_key, struct env_piece *pieces,
                     size_t count, int64_t timeout_us);
/* Another node seems to answer at that peer's address. See channel_doubt_peer(). */
void raft_peers_doubt(struct raft_peers *peers, int32_t node_id);
/* The peer to watch; RAFT_NOBODY: none. */
void raft_peers_watch(struct raft_peers *peers, int32_t node_id);

#endif
