#include "broker/http/http_port.h"

#include "broker/http/http_acceptor.h"
#include "broker/http/http_listen.h"
#include "broker/http/https_relay.h"

#include <stdio.h>

#define CONNECTION_BYTES     ((size_t)32768) /* a request's head, a copy of its cookies, and an answer's head */
#define CONNECTION_TIMEOUT_S 15U
#define STACK_BYTES          ((size_t)262144)

static void serve_decrypted(void *user, int socket, const struct env_stream *client)
{
    struct http_port *port = user;
    http_server_adopt(&port->server, socket, env_stream_peer(client), env_stream_subject(client));
}

/* Without a socket the connections come from the relay. */
static enum err start_http_daemon(struct http_port *port, int socket, char *reason)
{
    if (http_server_start(&port->server, socket)) return ERR_OK;
    (void)snprintf(reason, CONFIG_LINE_MAX, "%s: libmicrohttpd does not start; set it to nothing to go without", port->config.setting);
    return ERR_IO;
}

static enum err open_plain_http(struct http_port *port, bool is_implicit, char *reason)
{
    struct listen_sockets *sockets = &port->sockets;
    size_t taken = is_implicit ? 0 : 1;
    enum err err = http_listen(port->config.setting, port->config.address, sockets, reason);
    if (err && is_implicit) err = http_listen(port->config.setting, "127.0.0.1:0", sockets, reason);
    if (err) return err;
    port->number = sockets->port;
    if (taken) {
        err = start_http_daemon(port, sockets->fds[0], reason);
        sockets->fds[0] = -1;
    }
    if (err || sockets->count == taken) return err;
    port->acceptor = http_acceptor_create(&port->server, sockets->fds + taken, sockets->count - taken);
    if (port->acceptor) return ERR_OK;
    (void)snprintf(reason, CONFIG_LINE_MAX, "%s: too many open files or threads: raise the limit", port->config.setting);
    return ERR_LIMIT;
}

enum err http_port_open(struct http_port *port, const struct config *config, bool is_implicit, char reason[static CONFIG_LINE_MAX])
{
    struct http_server *server = &port->server;
    server->setting = port->config.setting;
    server->connections_max = config_budget(config, BUDGET_HTTP_CONNECTIONS);
    server->connection_bytes = CONNECTION_BYTES;
    server->stack_bytes = STACK_BYTES;
    server->timeout_s = CONNECTION_TIMEOUT_S;
    if (!is_implicit && !microhttpd()) {
        (void)snprintf(reason, CONFIG_LINE_MAX, "%s needs %s: install libmicrohttpd12, or set it to nothing", server->setting,
                       HTTP_LIBRARY_FILE);
        return ERR_NOT_FOUND;
    }
    if (!port->config.has_tls) return open_plain_http(port, is_implicit, reason);
    struct https_relay_options https = {.config = config,
                                        .listener = port->config.address,
                                        .connections_max = http_server_hard_limit(server),
                                        .serve = serve_decrypted,
                                        .user = port,
                                        .audit = port->audit};
    enum err err = start_http_daemon(port, -1, reason);
    return err ? err : https_relay_open(&https, &port->config, &port->relay, &port->number, reason);
}

void http_port_stop_listening(struct http_port *port)
{
    https_relay_close(port->relay);
    http_acceptor_destroy(port->acceptor);
    listen_sockets_close(&port->sockets);
}
