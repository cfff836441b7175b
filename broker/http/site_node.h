/* What the threads of visits know of their node. It does not change. Inquiries take a copy, since a loop may run them late. */
#ifndef SKIFF_BROKER_HTTP_SITE_NODE_H
#define SKIFF_BROKER_HTTP_SITE_NODE_H

#include "broker/http/question.h"
#include "common/config/listeners.h"
#include "controller/node/controller_node.h"

/* Signs the catalog's tokens. It is set once: after the ports have opened, and before the loops run. */
struct login_key {
    struct digest secret;
    _Atomic bool is_set;
};

struct site_node {
    const struct config *config;
    const struct listeners *listeners;
    uint16_t ports[LISTENERS_MAX]; /* on which the broker listens; 0 without one */
    credentials_reader *read_credentials;
    struct env *broker_loop, *controller_loop;
    struct io *broker_io, *controller_io;      /* of these loops */
    struct server *broker_server;              /* as the next one */
    struct node_security *broker_security;     /* only on the broker's loop; NULL without a broker */
    struct controller_node *const *controller; /* only on the controller's loop, which every node has */
    struct question_gate *gate;
    const struct login_key *login_key;
};

/* The address at which this node reaches one of its own listeners. */
static inline const char *site_own_host(const struct listener_config *listener)
{
    if (!*listener->host || strcmp(listener->host, "0.0.0.0") == 0) return "127.0.0.1";
    return strcmp(listener->host, "::") == 0 ? "::1" : listener->host;
}

#endif
