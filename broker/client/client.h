/* A client for commands: its connections, the nodes that it knows, and why the last request failed. admin.h has the requests. It asks one
 * node at a time and waits for the response. Runs on the main thread.
 *
 * After a failure client_error() has the code for programs, and client_reason() a sentence for a person. Responses live until
 * client_destroy(). */
#ifndef SKIFF_BROKER_CLIENT_CLIENT_H
#define SKIFF_BROKER_CLIENT_CLIENT_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/env.h"
#include "common/slice.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

#include <stdbool.h>
#include <stdint.h>

#define CLIENT_API_KEYS 128 /* more than Kafka has */

struct client;
struct client_node {
    int32_t id;
    char host[256];
    uint16_t port;
    struct channel *channel; /* NULL: none open */
    bool is_silent;          /* the last request got no response */
    bool has_versions;       /* they were asked for on this connection */
    bool has_tool_apis;      /* likewise */
    bool is_of_cluster;      /* on this connection it has named the client's cluster */
    uint32_t tool_apis;      /* a bit for each key of proto/tool_apis.def that the node serves */
    struct {
        int8_t min, max;
    } versions[CLIENT_API_KEYS];
};

/* `bootstrap` is "HOST:PORT,...". NULL: no node answered, and *why has the error and a static text. `timeout_ms` is the time for one
 * question, and also how long one is repeated. */
struct client *client_create(const char *bootstrap, int64_t timeout_ms, struct refusal *why);
/* Knows no broker: for client_node_at(). */
struct client *client_create_unconnected(int64_t timeout_ms);
/* For the source of a link, which only the brokers of `via` can reach and log in to. It shares the arena, the timeout and the failures of
 * `via`, and ends with it. */
struct client *client_create_relayed(struct client *via);
/* Chooses the node of `via` that passes the requests on, and the file there that has the login. If `cluster_id` is not empty, that node
 * sends them to no other cluster. */
void client_relay_through(struct client *relayed, int32_t node, const char *config_path, const char *cluster_id, bool is_skiff);
enum client_endpoint { CLIENT_BROKERS = 1, CLIENT_CONTROLLERS = 2 };
/* Learns the brokers, or the controllers, from the first address of "HOST:PORT,..." that names them. Returns false if none does. */
NODISCARD bool client_connect(struct client *client, const char *addresses, enum client_endpoint endpoint);
/* Returns a socket that is connected and logged in, to the node at this address or to its schema registry. After -1, *err is set, and
 * `reason` may say more. */
typedef int client_connector(const char *host, uint16_t port, bool is_for_registry, int64_t timeout_ms, enum err *err, char *reason,
                             size_t reason_size);
/* Makes all clients of this process get their connections from `connector`. */
void client_set_connector(client_connector *connector);
/* NULL: they dial. */
client_connector *client_get_connector(void);
void client_destroy(struct client *client);
/* Empty before the client is connected. */
struct slice client_cluster_id(const struct client *client);
/* What a node has said that has halted for a rollback of the metadata; null: none has. */
struct slice client_rollback(const struct client *client);
int64_t client_timeout_ms(const struct client *client);
void client_set_timeout(struct client *client, int64_t timeout_ms);
struct arena *client_arena(struct client *client);
struct env *client_env(struct client *client);
/* For a process without credentials. The dialer is made for client_env(), and client_destroy() calls `release` before that ends. */
struct lent_dialer {
    struct dialer *dialer;
    void (*release)(void *user);
    void *user;
};
void client_lend_dialer(struct client *client, struct lent_dialer lent);
int64_t client_now_us(struct client *client);
/* For an answer that will change soon: waits a moment. Returns false if the timeout has passed since `began_us`. */
bool client_may_try_again(struct client *client, int64_t began_us);
/* `begin` is called before each wait for a node, and `end` afterwards, with what `begin` has returned. */
void client_watch_waits(struct client *client, void *(*begin)(int32_t node, const char *api), void (*end)(void *wait));

/* Makes all clients of this process call `watch` before each request that changes something in their cluster. */
void client_watch_changes(void (*watch)(struct client *client));
/* For a change that goes to this client's cluster in another way, such as through librdkafka. */
void client_announce_change(struct client *client);

/* ---- failures ---- */

/* The Kafka error of the last request. */
enum kafka_error client_error(const struct client *client);
/* That error with client_reason(). */
struct refusal client_refusal(const struct client *client);
/* Why the last request got no usable response. ERR_OK: it got one, which may be a refusal. */
enum err client_failure(const struct client *client);
/* The broker's message if it has sent one. */
const char *client_reason(const struct client *client);
/* Sets client_reason(). */
void client_complain(struct client *client, const char *format, ...) PRINTF_LIKE(2, 3);
/* Takes the error of a response, or of an item in one, as that of the last request, and returns it. `message` may be null. */
enum kafka_error client_judge(struct client *client, enum kafka_error error, struct slice message);
/* Whether the error says that a coordinator moves or loads, so that a retry can succeed. */
bool client_is_coordinator_moving(enum kafka_error error);

/* ---- nodes, and which of them gets a request ---- */

/* The brokers of the cluster, or its controllers with the active one first. */
const struct client_node *client_nodes(const struct client *client, size_t *count);
/* "HOST:PORT", with brackets around an IPv6 address. */
const char *client_address_text(struct arena *arena, struct slice host, int32_t port);
/* "HOST:PORT,..." of at most that many of client_nodes(). */
const char *client_list_addresses(const struct client *client, struct arena *arena, size_t count_max);
/* NULL: none of client_nodes() has this id. */
struct client_node *client_find_node(struct client *client, int32_t id);
/* Replaces them with the brokers that the response names. */
void client_learn_brokers(struct client *client, const struct metadata_response *metadata);
/* Removes those whose last request got no response. */
void client_forget_silent_nodes(struct client *client);
/* The index of the broker that has answered client_connect(), as far as its address tells. */
size_t client_seed_index(const struct client *client);

/* A request's `node` is the id of one of client_nodes(), the result of client_node_at(), or one of these two. The first stays with one node
 * until that fails, and then tries each of the others. The second finds the group's coordinator, and retries until the timeout while that
 * moves or loads. */
#define CLIENT_ANY_NODE    INT32_MIN
#define CLIENT_COORDINATOR (INT32_MIN + 1)
/* The `node` for any address, with a connection of its own. Use it at once: the client remembers only a few addresses. */
int32_t client_node_at(struct client *client, struct slice host, int32_t port);
/* The id that CLIENT_ANY_NODE stands for now. */
int32_t client_any_node(const struct client *client);
/* Makes CLIENT_ANY_NODE begin with that index in client_nodes(), modulo their count. */
void client_route_to(struct client *client, size_t index);
/* Makes CLIENT_ANY_NODE begin with another node than that. */
void client_pass_over(struct client *client, int32_t id);
/* For a caller that retries until a deadline of its own. Each request then goes to one node only, and a silent node gets no more. */
void client_try_only_once(struct client *client);

#endif
