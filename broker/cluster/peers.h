/* Kafka requests to other brokers, on their inter-broker listener. Connections are opened when they are needed, and kept.
 *
 * The answers of a connection come in the order of its requests, so a slow one holds up those behind it. Therefore a request gets a
 * connection of its own, up to TXN_LINKS_PER_BROKER. Kinds of requests that wait for each other must use different struct txn_links.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_CLUSTER_PEERS_H
#define SKIFF_BROKER_CLUSTER_PEERS_H

#include "controller/metadata/image.h"
#include "proto/net/channel.h"

#define TXN_LINKS_PER_BROKER 4

struct replica_manager;
struct txn_links;

/* The address at which this node reaches another broker, and the epoch of that broker's registration. NULL: it is not registered. */
const struct image_listener *replica_manager_endpoint(const struct replica_manager *manager, int32_t broker_id, int64_t *broker_epoch);
/* For channel_open() to such an endpoint. */
struct dialer *replica_manager_dialer(const struct replica_manager *manager);

/* A part of the caller's state, which must live until done() or txn_link_cancel(). */
struct txn_link_call {
    int16_t api_key, api_version;
    int64_t timeout_ms;
    /* `response` is the API's response struct, and lives during the call. NULL: no answer came, and the request may or may not have had
     * its effect. Never called inside txn_link_send(). It may send and cancel calls. */
    void (*done)(struct txn_link_call *call, const void *response, int64_t now_us);
    /* Only for the links: */
    struct txn_link *link; /* NULL: not under way */
    struct channel_call call;
};

/* `purpose` is a word for the client id. */
struct txn_links *txn_links_create(struct env *env, const struct replica_manager *replicas, int32_t node_id, const char *purpose);
/* All calls must have ended. Not from inside a done(). */
void txn_links_destroy(struct txn_links *links);
/* Encodes `request`, the API's request struct, at once. False: nothing was sent, because that broker is not registered or the request is
 * too large. */
NODISCARD bool txn_link_send(struct txn_links *links, struct txn_link_call *call, int32_t broker_id, const void *request);
/* Does nothing if the call is not under way. */
void txn_link_cancel(struct txn_link_call *call);

#endif
