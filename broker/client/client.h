/* A client for commands: asks nodes one question at a time and waits for the answer. Runs on the main thread.
 *
 * After a failure client_reason() has the reason, as a sentence for a person. Answers live until client_destroy(). */
#ifndef SKIFF_BROKER_CLIENT_CLIENT_H
#define SKIFF_BROKER_CLIENT_CLIENT_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/env.h"
#include "common/slice.h"

#include <stdbool.h>
#include <stdint.h>

struct client;
struct client_node {
    int32_t id;
    char host[256];
    uint16_t port;
    struct client *client;
    struct channel *channel; /* NULL: none open */
    bool is_silent;          /* the last client_ask() got no response */
};

/* `bootstrap` is "HOST:PORT,...". NULL: no node answered, and *reason says why (static). `timeout_ms` is the time for one question, and
 * also how long one is repeated. */
struct client *client_create(const char *bootstrap, int64_t timeout_ms, const char **reason);
/* Knows no broker: for client_ask_address(). */
struct client *client_create_unconnected(int64_t timeout_ms);
enum client_endpoint { CLIENT_BROKERS = 1, CLIENT_CONTROLLERS = 2 };
/* Learns the brokers, or the controllers, from the first address of "HOST:PORT,..." that names them. Returns false if none does. */
NODISCARD bool client_connect(struct client *client, const char *addresses, enum client_endpoint endpoint);
/* Makes all clients of this process dial that broker here, whatever it advertises. `host` stays the caller's. */
void client_redirect_broker(int32_t id, const char *host, uint16_t port);
/* Empty before the client is connected. */
struct slice client_cluster_id(const struct client *client);
/* What a node has said that has halted for a rollback of the metadata; null: none has. */
struct slice client_rollback(const struct client *client);
/* Why the last question got no answer. */
enum err client_failure(const struct client *client);
void client_set_timeout(struct client *client, int64_t timeout_ms);
void client_destroy(struct client *client);
const char *client_reason(const struct client *client);
struct arena *client_arena(struct client *client);
struct env *client_env(struct client *client);
/* The brokers of the cluster, or its controllers with the active one first. */
const struct client_node *client_nodes(const struct client *client, size_t *count);
/* Replaces them with the ids and addresses of `nodes`, which is an array of the caller. */
void client_set_nodes(struct client *client, const struct client_node *nodes, size_t count);
/* Which of them to ask first: the broker that has answered client_connect(), as far as its address tells. */
size_t client_seed_index(const struct client *client);
/* NULL: none of client_nodes() has this id. */
struct client_node *client_find_node(struct client *client, int32_t id);
/* Returns the decoded answer, or NULL. `node` is the id of one of client_nodes(). */
void *client_ask(struct client *client, int32_t node, int16_t api_key, int16_t version, const void *request);
/* The same for any address, on a connection of its own. */
void *client_ask_address(struct client *client, struct slice host, uint16_t port, int16_t api_key, int16_t version, const void *request);
/* Like client_ask(), for an API of proto/private_api.h. */
struct ProtobufCMessage;
struct ProtobufCMessageDescriptor;
void *client_ask_private(struct client *client, int32_t node, int16_t api_key, const struct ProtobufCMessage *request,
                         const struct ProtobufCMessageDescriptor *response_type);
/* What a node tells about its version, disks and settings. Most of it needs Describe on the cluster. */
const struct api_versions_response *client_ask_facts(struct client *client, struct slice host, uint16_t port);
/* Sets client_reason(). */
void client_complain(struct client *client, const char *format, ...) PRINTF_LIKE(2, 3);
int64_t client_now_us(struct client *client);
/* For an answer that will change soon: waits a moment. Returns false if the timeout has passed since `began_us`. */
bool client_may_try_again(struct client *client, int64_t began_us);

/* ---- routing ---- */

/* Chooses the node for requests that any node can answer. It stays with a node until that one fails. */
struct router {
    struct client *client;
    size_t index; /* in client_nodes(), modulo their count */
    /* Optional, in place of client_ask(). */
    void *(*ask)(struct client *client, int32_t node, int16_t api_key, int16_t version, const void *request);
    /* For a caller that retries until a deadline of its own: only one node is tried, and silent ones are passed over. */
    bool is_single_try;
};
/* The node that got the last request, and gets the next. */
int32_t router_node(const struct router *router);
/* Tries each node once, and returns the first response. */
void *router_ask_any(struct router *router, int16_t api_key, int16_t version, const void *request);
#define FIND_COORDINATOR_VERSION 3
enum client_key_type { CLIENT_KEY_GROUP = 0, CLIENT_KEY_TRANSACTION = 1 };
const struct find_coordinator_response *router_find_coordinator(struct router *router, enum client_key_type type, struct slice key);
/* Whether the error says that a coordinator moves or loads, so that a retry can succeed. */
bool client_is_coordinator_moving(int16_t error);

struct coordinator_result {
    int16_t error;        /* of the group; KAFKA_COORDINATOR_NOT_AVAILABLE if no node has responded */
    int32_t node;         /* the last coordinator that was found, or -1 */
    const void *response; /* the last one that came, or NULL */
};
/* Sends a request about one group to its coordinator. Retries until the timeout while the coordinator moves or loads. */
struct coordinator_result client_ask_coordinator(struct client *client, struct slice group, int16_t api_key, int16_t version,
                                                 const void *request);

#endif
