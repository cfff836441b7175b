/* The addresses of a node: its listeners, the addresses that clients are told, and the controllers of its cluster. Made from the settings
 * listeners, advertised.listeners, listener.security.protocol.map, inter.broker.listener.name, controller.listener.names and
 * controller.quorum.voters. Plain data. */
#ifndef SKIFF_COMMON_CONFIG_LISTENERS_H
#define SKIFF_COMMON_CONFIG_LISTENERS_H

#include "common/config/config.h"
#include "common/limits.h"

#define LISTENER_NAME_MAX 63
#define OWN_PASSWORD_SIZE 32

/* Kafka's numbers. */
enum security_protocol { PROTOCOL_PLAINTEXT, PROTOCOL_SSL, PROTOCOL_SASL_PLAINTEXT, PROTOCOL_SASL_SSL, PROTOCOL_COUNT };
static inline bool protocol_has_tls(enum security_protocol p) { return p == PROTOCOL_SSL || p == PROTOCOL_SASL_SSL; }
static inline bool protocol_has_sasl(enum security_protocol p) { return p == PROTOCOL_SASL_PLAINTEXT || p == PROTOCOL_SASL_SSL; }
/* In any letter case. PROTOCOL_COUNT: there is none of that name. */
enum security_protocol protocol_find(struct slice name);
const char *protocol_name(enum security_protocol protocol);

struct listener_config {
    char name[LISTENER_NAME_MAX + 1];
    enum security_protocol protocol;
    char host[HOST_MAX + 1]; /* "" : all interfaces */
    uint16_t port;           /* 0: the system chooses */
    char advertised_host[HOST_MAX + 1];
    uint16_t advertised_port; /* 0: the port on which the node listens */
    bool is_controller;
    bool is_implied; /* a controller's that the config does not name: it has the protocol and the settings of the one for brokers */
};
struct voter_config {
    int32_t id;
    char host[HOST_MAX + 1];
    uint16_t port; /* 0: this node is the only voter, at the port that it gets */
};
/* A listener of other nodes to which this node connects, with the settings that it has for that name. */
struct remote_listener {
    char name[LISTENER_NAME_MAX + 1];
    enum security_protocol protocol;
};
struct listeners {
    struct listener_config items[LISTENERS_MAX];
    size_t count;
    size_t inter_broker; /* the place in items[] of the listener for other brokers; meaningless without the broker role */
    struct remote_listener of_brokers, of_controllers;
    struct voter_config voters[VOTERS_MAX];
    size_t voter_count;
    /* With it the broker logs in at the controller of its own process, if that has an implied listener. The process draws it. */
    char own_password[OWN_PASSWORD_SIZE];
};

/* `local_host` is this machine's name, which clients are told for listeners on all interfaces. On an error `reason` says what is wrong,
 * where, and what to do. Without controller.quorum.voters a broker has no voters here, and a controller only itself, by default on a port
 * of the loopback interface. A node that is only a controller has no other listener than that for controllers; one that is only a broker
 * has none for controllers. */
enum err listeners_parse(struct listeners *listeners, const struct config *config, const char *local_host,
                         char reason[static CONFIG_LINE_MAX]);
/* Whether controller.quorum.bootstrap.servers is a list of addresses. */
enum err listeners_check_seeds(const struct config *config, char reason[static CONFIG_LINE_MAX]);
/* Says what is wrong with a host name; NULL if a client can look it up. */
const char *listeners_explain_host(struct slice host);
const struct listener_config *listeners_find(const struct listeners *listeners, struct slice name);
/* NULL: the config names its listener for controllers, or the node has none. */
const struct listener_config *listeners_implied(const struct listeners *listeners);
/* The name under which the settings of a listener are found. */
const char *listeners_settings_name(const struct listeners *listeners, const struct listener_config *listener);
/* Kafka writes the names of listeners in capitals, whatever the config does: INTERNAL and internal are one. Here they stay as they were
 * written, so that nodes which compare them byte by byte go on finding them. */
bool listener_names_equal(struct slice a, struct slice b);

#endif
