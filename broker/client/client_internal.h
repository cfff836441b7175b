/* What the files of the client share. Other folders cannot include this, so no command can send a request of its own or name a version. */
#ifndef SKIFF_BROKER_CLIENT_CLIENT_INTERNAL_H
#define SKIFF_BROKER_CLIENT_CLIENT_INTERNAL_H

#include "broker/client/admin.h"
#include "broker/client/versions_internal.h"
#include "proto/codec_build.h"
#include "proto/net/dialer.h"

#define CLIENT_NAME          "skiff"
#define CLIENT_REASON_BYTES  1024
#define CLIENT_ADDRESSES     8
#define CLIENT_FIRST_ADDRESS (CLIENT_COORDINATOR + 1)

/* What a client has in common with those that are relayed through it. */
struct client_core {
    struct logger logger;
    struct io *io;
    struct dialer dialer;
    struct lent_dialer lent;
    struct arena arena;
    struct arena lasting; /* nobody rewinds it */
    struct env_timer pause;
    int64_t timeout_us;
    void *(*begin_wait)(int32_t node, const char *api);
    void (*end_wait)(void *wait);
    enum kafka_error error;
    enum err failure;
    char reason[CLIENT_REASON_BYTES];
};

struct client {
    struct client_core *core;
    struct client_node *nodes; /* on the heap; in the arena if the client is relayed */
    size_t node_count, seed_index, route;
    struct client_node addresses[CLIENT_ADDRESSES]; /* a ring */
    size_t addresses_used;
    int32_t last_node; /* the one that has got the last request */
    struct slice cluster_id, rollback;
    struct slice last_cluster_id; /* in the core's `lasting` */
    bool tries_once, has_changed;
    bool has_sent_change; /* the last request to a node was a change, and may have reached it */
    struct client *via;   /* NULL: it is not relayed */
    int32_t via_node;
    const char *via_config_path, *relayed_cluster_id;
    bool is_relayed_to_skiff;
    /* Replaces the request in *body by its response. False: the failure is set. */
    bool (*relay)(struct client *client, const struct client_node *node, int16_t api_key, int16_t version, struct slice *body);
};

/* ---- client.c ---- */

/* Forgets the nodes, and makes room for `count` calls of client_add_node(). */
void client_renew_nodes(struct client *client, struct slice cluster_id, int32_t count);
void client_add_node(struct client *client, int32_t id, struct slice host, int32_t port);
/* NULL: `node` names none, and the failure is set. For CLIENT_ANY_NODE it is the one that would be tried first. */
struct client_node *client_resolve(struct client *client, int32_t node);
void client_disconnect(struct client_node *node);
void client_disconnect_addresses(struct client *client);
/* Sets the failure and its code, but not the reason. Returns the code. */
enum kafka_error client_fail(struct client *client, enum err failure, enum kafka_error error);

/* ---- connection.c: one request to one node. NULL: there is no response, and the failure is set. ---- */

void *client_ask_node(struct client *client, struct client_node *node, struct request_versions kind, const void *request);
/* Sends changes that may be repeated, each to its node, before it waits for the first response. A response is NULL if anything has gone
 * wrong, and for a relayed client: the caller then sends that request by itself, and learns why. */
void client_ask_together(struct client *client, struct request_versions kind, const int32_t *nodes, const void *const *requests,
                         size_t count, void **responses);
void *client_ask_private(struct client *client, int32_t node, int16_t api_key, const ProtobufCMessage *request,
                         const ProtobufCMessageDescriptor *response_type);
/* Learns the node's versions, unless this connection has done that. */
NODISCARD bool client_negotiate(struct client *client, struct client_node *node);
/* False: the response is from another cluster, and the failure is set. */
NODISCARD bool client_check_cluster(struct client *client, const struct client_node *node, const struct metadata_response *response);
/* Fails because a response is not about what was asked. */
enum kafka_error client_misfit(struct client *client, struct request_versions kind);

/* ---- routing.c ---- */

/* Like client_ask(), for a request that changes the metadata: see admin_await_changes(). */
void *client_change(struct client *client, int32_t node, struct request_versions kind, const void *request);
/* For a request about one group. Returns the last response that came, or NULL. client_error() is that of the group. */
void *client_ask_group(struct client *client, int32_t node, struct slice group, struct request_versions kind, const void *request);
/* For the TimeoutMs of a request: shorter than the client's, so that the broker's own explanation arrives. */
int32_t client_request_timeout_ms(const struct client *client);

/* The error of a request whose response may be NULL, without and with a message. */
#define ERROR_OF(client, response) ((response) ? client_judge(client, (response)->error_code, SLICE_NULL) : client_error(client))
#define ERROR_AND_MESSAGE_OF(client, response)                                                                                             \
    ((response) ? client_judge(client, (response)->error_code, (response)->error_message) : client_error(client))
/* Returns from the function unless a response has come and `fits`. One that does not fit becomes NULL. */
#define REQUIRE_FIT(client, kind, response, fits)                                                                                          \
    do {                                                                                                                                   \
        if (!(response)) return client_error(client);                                                                                      \
        if (fits) break;                                                                                                                   \
        (response) = NULL;                                                                                                                 \
        return client_misfit(client, kind);                                                                                                \
    } while (0)
/* Returns from the function with the first error in a list of the response. */
#define RETURN_FIRST_ERROR(client, response, list)                                                                                         \
    do {                                                                                                                                   \
        CODEC_EACH (item, response, list)                                                                                                  \
            if (item->error_code) return client_judge(client, item->error_code, item->error_message);                                      \
        return KAFKA_NONE;                                                                                                                 \
    } while (0)

#endif
