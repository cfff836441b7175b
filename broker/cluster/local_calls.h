/* Calls of a broker to itself, for peers.c. They need no connection: in a container a node often cannot reach its advertised address.
 *
 * The request goes to this shard's handlers, which pass it on to other shards as they do with a client's. It has all rights.
 *
 * One owner thread: the shard's. */
#ifndef SKIFF_BROKER_CLUSTER_LOCAL_CALLS_H
#define SKIFF_BROKER_CLUSTER_LOCAL_CALLS_H

#include "proto/net/connection.h"

struct local_call;
struct peer_call;

struct local_calls {
    struct env *env;
    enum request_progress (*serve)(void *user, struct request *request);
    void *user;
    struct list serving; /* struct local_call: its handler has neither finished the request nor been told to give it up */
};

/* Behaves like peer_send(), for one of Kafka's APIs. */
NODISCARD bool local_call_send(struct local_calls *calls, struct peer_call *call, const char *client_id, const void *request);
void local_call_cancel(struct local_call *local);
/* Treats the requests as if their connections had broken. To be called where the shard closes its connections for good. */
void local_calls_abandon(struct local_calls *calls);

#endif
