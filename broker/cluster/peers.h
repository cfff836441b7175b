/* Calls to other brokers, on their inter-broker listener, through a pool of connections that are opened on demand.
 *
 * A connection answers in the order of its requests, so a slow request holds up those behind it. Therefore a call gets a connection of its
 * own, up to a limit. Users that must not wait for each other have a pool each. Calls to this broker itself need no connection
 * (local_calls.h).
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_CLUSTER_PEERS_H
#define SKIFF_BROKER_CLUSTER_PEERS_H

#include "controller/metadata/image.h"
#include "proto/net/channel.h"

/* How this broker reaches the others. */
struct peer_network {
    struct env *env;
    const struct image *image;
    struct dialer *dialer;     /* NULL: neither TLS nor SASL */
    const char *listener_name; /* inter.broker.listener.name; NULL: a broker's first listener */
    int32_t node_id;
    struct local_calls *local; /* NULL: there are no handlers to call */
    struct log_limit *wrong_broker_lines;
};

/* The address at which this node reaches another broker, and the epoch of that broker's registration. NULL: it is not registered. */
const struct image_listener *peer_endpoint(const struct peer_network *network, int32_t broker_id, int64_t *broker_epoch);

struct peer_options {
    const char *purpose;        /* the client id is broker-ID-PURPOSE */
    int64_t connect_timeout_us; /* 0: three seconds */
    int32_t response_bytes_max; /* 0: ANSWER_BYTES_MAX */
    bool is_transient;          /* for a pool of rare calls: they share one connection to a broker, which closes after the last of them */
};

/* Opens a connection outside any pool, for a user that must see it break. The broker must be registered. */
struct channel *peer_connect(const struct peer_network *network, int32_t broker_id, const struct peer_options *options,
                             const struct channel_handler *handler);

struct peers;

/* A part of the caller's state, which must live until done() or peer_cancel(). */
struct peer_call {
    int16_t api_key, api_version;
    const struct ProtobufCMessageDescriptor *protobuf; /* see struct typed_call */
    int64_t timeout_ms;
    bool needs_principal; /* ACLs are to decide, so even a call to this broker uses a connection and logs in */
    /* `response` is the API's response struct, and lives during the call. NULL: no answer came, and the request may or may not have had
     * its effect. Never called inside peer_send(). It may send and cancel calls. */
    void (*done)(struct peer_call *call, const void *response, int64_t now_us);
    /* Only for the pool. Both pointers are NULL unless the call is under way. */
    struct peer_link *link;
    struct local_call *local;
    struct typed_call typed;
};

/* Copies `network`. */
struct peers *peers_create(const struct peer_network *network, struct peer_options options);
/* All calls must have ended. Not from inside a done(). */
void peers_destroy(struct peers *peers);
/* Encodes `request`, the API's request struct, at once. False: nothing was sent, because that broker is not registered or the request is
 * too large. */
NODISCARD bool peer_send(struct peers *peers, struct peer_call *call, int32_t broker_id, const void *request);
/* Does nothing if the call is not under way. */
void peer_cancel(struct peer_call *call);
static inline bool peer_call_is_pending(const struct peer_call *call) { return call->link || call->local; }

#endif
