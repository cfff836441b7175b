/* An HTTP server on the address of a setting, with or without TLS. Owned by the thread that starts the node. */
#ifndef SKIFF_BROKER_HTTP_HTTP_PORT_H
#define SKIFF_BROKER_HTTP_HTTP_PORT_H

#include "broker/http/server.h"
#include "common/config/console_door.h"
#include "common/io/listen_sockets.h"
#include "controller/security/audit.h"

/* The owner zeroes it, and sets `config`, `audit` and the callbacks of `server`. */
struct http_port {
    struct http_port_config config;
    struct audit_sink audit;
    struct http_server server;
    struct https_relay *relay;      /* NULL: no TLS */
    struct listen_sockets sockets;  /* none with TLS; the daemon takes the first, unless it starts on demand */
    struct http_acceptor *acceptor; /* for the other sockets; NULL: there are none */
    uint16_t number;
};

/* With `is_implicit`, a busy port gives way to a free one, and libmicrohttpd is loaded only for a visitor. On an error `reason` says what,
 * where and what to do. */
enum err http_port_open(struct http_port *port, const struct config *config, bool is_implicit, char reason[static CONFIG_LINE_MAX]);
/* No connection comes any more; http_server_stop() ends the others. The port need not have been opened. */
void http_port_stop_listening(struct http_port *port);

#endif
