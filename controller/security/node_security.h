/* The security of one half of a node, put together from its settings: a gate for each of its listeners, dialers towards brokers and
 * controllers, and the authorizer. The broker and the controller each have their own. One owner thread: the env's. */
#ifndef SKIFF_CONTROLLER_SECURITY_NODE_SECURITY_H
#define SKIFF_CONTROLLER_SECURITY_NODE_SECURITY_H

#include "common/config/listeners.h"
#include "controller/metadata/dynamic_rules.h"
#include "controller/security/authorizer.h"
#include "proto/net/login_settings.h"

/* Beside an implied listener with TLS or SASL a controller has this one on the loopback interface, for the broker of its process. */
#define OWN_LISTENER_NAME "OWN_BROKER"

struct node_security;
struct api_versions_response;
struct connection;
struct gate;
struct metrics;

struct node_security_options {
    const struct config *config;       /* outlives it; NULL: there is no security */
    const struct listeners *listeners; /* NULL: they are all PLAINTEXT */
    const struct image *image;         /* has the users and the ACLs */
    bool is_of_controller;
    struct audit_sink audit;
};

/* Reads keys and certificates, which waits for the disk. NULL: `reason` says what is wrong, where, and what to do. */
struct node_security *node_security_create(struct env *env, const struct node_security_options *options,
                                           char reason[static CONFIG_LINE_MAX]);
/* After the server and all channels. `security` may be NULL. */
void node_security_destroy(struct node_security *security);

struct authorizer *node_security_authorizer(struct node_security *security);
/* These return NULL where nothing is demanded. */
struct gate *node_security_gate(struct node_security *security, const char *listener);
struct dialer *node_security_to_brokers(struct node_security *security);
struct dialer *node_security_to_controllers(struct node_security *security);
/* Towards the addresses of zookeeper.connect. */
struct dialer *node_security_to_seeds(struct node_security *security);
/* Towards OWN_LISTENER_NAME; NULL: there is no such listener. */
struct dialer *node_security_to_own_controller(struct node_security *security);
/* The counter of the first listener that demands TLS or SASL, or NULL. */
const uint64_t *node_security_refused_logins(const struct node_security *security);
/* What the node logs in with at brokers or at controllers, for a dialer on another loop. The texts live as long as `arena` and this. */
struct credentials node_security_credentials(const struct node_security *security, bool is_for_controllers, struct arena *arena);
/* How the listener reaches the issuer of its OAUTHBEARER tokens. It does not change, so any thread may read it. */
const struct tls_options *node_security_issuer_trust(struct node_security *security, const char *listener);
/* Whether a dynamic config has given the listener another truststore than the file does. */
bool node_security_has_new_truststore(const struct node_security *security, const char *listener);

/* The brokers or the features in the image have changed, or the image has caught up. */
void node_security_on_cluster(struct node_security *security);
/* Another node has sent the controller a request on this connection, which may be NULL. */
void node_security_on_node(struct node_security *security, struct connection *connection);
/* Which connection of this controller to another node the step to SKIFF_LEVEL_MIN would cut, and what to do. NULL: none. */
const char *node_security_failed_login(const struct node_security *security, struct arena *arena);
/* Adds what only a running node knows to the findings of its config, for `skiff doctor`. `security` may be NULL. */
void node_security_review(const struct node_security *security, struct arena *arena, struct api_versions_response *response);
/* The settings of brokers in the image have changed. */
void node_security_on_configs(struct node_security *security);
/* A controller connects and accepts before its image is up to date. Until then it uses the dynamic stores of `image`, which is the metadata
 * as it last knew it. */
void node_security_recall(struct node_security *security, const struct image *image);
/* Ends that time. If a listener has a dynamic truststore, its clients must connect again: a node on an empty disk could not recall it. */
void node_security_on_caught_up(struct node_security *security);
/* The check_stores() of struct asked_node; `user` is the node_security. */
bool node_security_check_stores(void *user, bool replaces, const struct dynamic_config_change *changes, size_t count,
                                char reason[static CONFIG_LINE_MAX]);
void node_security_measure(const struct node_security *security, struct metrics *metrics);

/* The options of a TLS server with the settings of this listener name, for a port that is not Kafka's. They borrow from the config. */
struct tls_options node_security_server_options(const struct config *config, const char *listener);
/* NULL: the listener has no such user of PLAIN. Any thread. */
const char *node_security_plain_password(const struct config *config, const char *listener, const char *user, struct arena *arena);

#endif
