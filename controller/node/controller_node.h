/* A node's controller: its Raft replica, the metadata that the log builds, and the decisions while it leads. A node that is only a broker
 * has one, too. It is not among the voters, so it follows the log and never leads, and no other node connects to it.
 *
 *   brokers, tools --frames--> server --+--> raft_node (keys 20000-20019)
 *                                       +--> operation: decide -> propose -> committed -> replayed -> answered
 *   raft_node --committed--> image_replay() --> metadata_update --env_post--> the broker of this process
 *
 * Only committed entries change the image. A decision waits for the locks of the keys that it reads and writes, and holds them until its
 * records are replayed. When the node loses the leadership it drops all that waits, with NOT_CONTROLLER. Nothing has to be undone.
 *
 * One owner thread: the env's. It shares nothing with the broker but posted messages. */
#ifndef SKIFF_CONTROLLER_NODE_CONTROLLER_NODE_H
#define SKIFF_CONTROLLER_NODE_CONTROLLER_NODE_H

#include "controller/control/cluster_control.h"
#include "controller/metadata/update.h"
#include "controller/quorum/raft_node.h"
#include "controller/security/node_security.h"
#include "proto/net/connection.h"

struct controller_node;

struct controller_node_config {
    struct raft_node_config raft; /* node id, directory, voters, timeouts */
    /* The listener of this controller. listener_name NULL: it has none, because it is not among the voters. */
    const char *listener_name, *host;
    uint16_t port;
    struct server_limits limits;
    int64_t session_timeout_ms;    /* broker.session.timeout.ms */
    int64_t demotion_timeout_ms;   /* broker.demotion.timeout.ms; 0: off */
    int64_t rebalance_interval_ms; /* preferred leaders lead again after so long, or after 2 s if that is less; 0: never */
    struct control_settings settings;
    const struct listeners *listeners; /* for their protocols; NULL: PLAINTEXT */
    struct audit_sink audit;
    struct cluster_defaults defaults; /* of a new cluster */
    /* The broker of this process. Updates are posted to its env, with `on_update` as deliver function. broker_env NULL: no broker. */
    struct env *broker_env;
    void (*on_update)(struct env_message *message, int64_t now_us);
    void *receiver; /* metadata_update.receiver */
    /* The disk has failed, or the log holds a record that this version does not know. The node must end. Optional. */
    void (*on_failed)(void *user, const char *reason);
    /* controller_node_awaits_upgrade() has become false. Optional. */
    void (*on_upgraded)(void *user);
    /* The node has learnt its cluster's id, from its disk or from the quorum. Optional. */
    void (*on_cluster)(void *user, struct uuid cluster_id);
    void *user;
};

/* Sets all that the node's settings decide, except `raft` and `limits`, and zeroes the rest. The result points into `config` and
 * `listeners`. */
void controller_node_configure(struct controller_node_config *out, const struct config *config, const struct listeners *listeners);

/* Recovers the log (waits for the disk), listens and joins the quorum. The config is copied, except what it points to. ERR_LOGIN:
 * its settings of security are wrong, and the log says how. */
enum err controller_node_create(struct env *env, const struct controller_node_config *config, struct controller_node **out);
/* Whether the metadata is below the lowest skiff.version. If that is so after controller_node_create(), the broker must leave its logs
 * alone until on_upgraded(), so that an earlier release can still start on them. */
bool controller_node_awaits_upgrade(const struct controller_node *node);
/* Hands the leadership to another voter, if this node leads. False: there is no other one. */
bool controller_node_resign(struct controller_node *node);
/* No callback or update follows. Requests under way are dropped. */
void controller_node_destroy(struct controller_node *node);

/* The port that it listens on, for a config with port 0. */
uint16_t controller_node_port(const struct controller_node *node);
bool controller_node_is_leader(const struct controller_node *node);
/* Its office and the quorum, for /metrics. */
struct metrics;
void controller_node_measure(const struct controller_node *node, struct metrics *metrics);
/* True if the quorum has a leader that this node knows. Otherwise `reason` says in words why not. */
#define CONTROLLER_REASON_MAX 160
bool controller_node_is_ready(const struct controller_node *node, char reason[static CONTROLLER_REASON_MAX]);
/* For HTTP, tests and the simulator's checkers. */
const struct image *controller_node_image(const struct controller_node *node);
struct node_security *controller_node_security(const struct controller_node *node);
struct server *controller_node_server(struct controller_node *node);
struct raft_node *controller_node_raft(struct controller_node *node);

#endif
