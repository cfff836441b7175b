/* Questions to other replicas of a partition, and the answers to theirs (proto/replica_rpc.proto). They are rare, so a connection to
 * another broker exists only while a question to it is under way. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_PEERS_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_PEERS_INTERNAL_H

#include "broker/replication/replica_internal.h"
#include "gen/replica_rpc.pb-c.h"
#include "proto/net/channel.h"

/* A part of the caller's state, which must live until done() or replica_call_cancel(). */
struct replica_call {
    /* `response` lives during the call. NULL: the broker did not answer, or answered with an error. */
    void (*done)(struct replica_call *call, const Skiff__ReplicaResponse *response, int64_t now_us);
    struct channel_call call;
    struct replica_peer *peer; /* NULL: not under way */
};

/* Whether skiff.version allows these questions. */
bool replica_peers_may_ask(const struct replica_manager *manager);
/* The caller sets only the body of `request`. False: nothing was sent, because that broker is not registered or may not be asked. */
NODISCARD bool replica_call_send(struct replica_call *call, const struct replica *replica, int32_t broker_id,
                                 Skiff__ReplicaRequest request);
/* Does nothing if the call is not under way. */
void replica_call_cancel(struct replica_call *call);
void peer_respond(struct request *request, const Skiff__ReplicaResponse *response);

struct replica_peers *replica_peers_create(struct env *env);
/* All calls must have ended. */
void replica_peers_destroy(struct replica_peers *peers);

#endif
