/* A node's broker: listeners, handlers, partitions, the connection to the controller, and the metadata image that all of them read.
 *
 *   clients, followers --frames--> server --> dispatch --> handlers --> replica_manager
 *   controller_node --metadata_update (env_post)--> image_replay() --delta--> replica_manager, controller_channel
 *
 * The broker is *active* once the controller has unfenced it for the first time. Requests that come earlier wait for that: otherwise a
 * client that connects while the node starts would be told that nothing is there.
 *
 * All of that is a *shard*, of which a broker may have several, each on a loop of its own (docs/operate/production.md). The first one runs
 * on the env that creates the node, and the functions here are for its thread. */
#ifndef SKIFF_BROKER_SERVER_BROKER_NODE_H
#define SKIFF_BROKER_SERVER_BROKER_NODE_H

#include "broker/faults/fault_rule.h"
#include "broker/server/broker_shard.h"
#include "common/config/config.h"
#include "common/config/listeners.h"
#include "common/env.h"
#include "common/uuid.h"
#include "controller/security/audit.h"
#include "proto/net/login_settings.h"

struct broker_node;
struct image;

struct broker_node_options {
    const struct config *config;       /* outlives the node */
    const struct listeners *listeners; /* copied */
    struct audit_sink audit;
    uint32_t open_files_max;      /* for segments */
    int16_t first_producer_epoch; /* of a new transactional id; above 0 only in tests, which want to see epochs run out */
    bool allows_faults;
    bool keeps_history; /* for the console's charts */
    /* Counts the file descriptors of the process, for `skiff doctor`. Optional. */
    void (*count_descriptors)(int64_t *used, int64_t *max);
    /* How busy a shard's loop has been lately. Called on that loop. Optional. */
    int32_t (*busy_percent)(struct env *env);
    int64_t (*spare_bytes)(int64_t wanted); /* see struct server_limits */
    /* For the logins of links. Optional. */
    credentials_reader *read_credentials;
    /* Makes the loop of one more shard, during broker_node_open(). It must run only after that, and end before the node is destroyed. */
    struct env *(*create_loop)(void *user);
    /* The broker is active: clients are served from now on. Optional. */
    void (*on_active)(void *user, int64_t now_us);
    /* The node cannot go on, and the process must end: its disks failed, the controller refused it, or the metadata has a newer version. */
    void (*on_failed)(void *user, const char *reason);
    void *user;
};

/* Checks that the listeners can be opened; they are opened only when the broker has registered. On an error `reason` says what is wrong,
 * where, and what to do. */
enum err broker_node_create(struct env *env, const struct broker_node_options *options, struct broker_node **out,
                            char reason[static CONFIG_LINE_MAX]);
/* Recovers the logs, and blocks on the disk meanwhile. Metadata may come only afterwards. After an error, destroy the node. */
enum err broker_node_open(struct broker_node *node, char reason[static CONFIG_LINE_MAX]);
/* Controlled shutdown. The node goes on while its leaderships move to other brokers, for at most timeout_ms. Then it flushes everything
 * and marks the logs clean. Calls `stopped` when that is done and the last answers have left: destroy the node then. */
void broker_node_stop(struct broker_node *node, int64_t timeout_ms, void (*stopped)(void *user, bool is_clean), void *user);
/* Without broker_node_stop() before it, the next start finds the logs as after a crash. */
void broker_node_destroy(struct broker_node *node);

/* Receives metadata updates from the controller; for struct controller_node_config. */
void broker_node_on_update(struct env_message *message, int64_t now_us);

/* The bound port of a listener. The system chooses it if the config says port 0. */
uint16_t broker_node_port(const struct broker_node *node, size_t listener);
/* Lets Skiff's commands find the node's schema registry. Call it before broker_node_open(); `listener` outlives the loops. */
void broker_node_set_registry(struct broker_node *node, const struct listener_config *listener, const _Atomic int32_t *percent_used,
                              struct fault_sink faults);
bool broker_node_is_active(const struct broker_node *node);
/* The first shard's. */
const struct image *broker_node_image(const struct broker_node *node);
struct node_security *broker_node_security(const struct broker_node *node);
struct server *broker_node_server(const struct broker_node *node);
/* NULL: the node has fewer. Before broker_node_open() it has one. */
struct broker_shard *broker_node_shard(const struct broker_node *node, uint32_t index);
/* Any thread may call this one, also during broker_node_open(). */
void broker_node_measure_recovery(const struct broker_node *node, struct metrics *metrics);
/* For tests, whose loops share one thread: replica_manager_info() of the shard that has the partition. */
struct replica_info;
bool broker_node_replica_info(const struct broker_node *node, struct uuid topic_id, int32_t partition, struct replica_info *info);

#endif
