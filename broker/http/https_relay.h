/* TLS for an HTTP port. A loop ends the TLS of each connection and passes the bytes on through a socket pair, so HTTPS has the key stores,
 * reloading and messages of every other listener. Owned by the thread that starts the node. */
#ifndef SKIFF_BROKER_HTTP_HTTPS_RELAY_H
#define SKIFF_BROKER_HTTP_HTTPS_RELAY_H

#include "common/config/console_door.h"
#include "common/io/io.h"
#include "controller/security/audit.h"

struct https_relay;
struct https_relay_options {
    const struct config *config;
    const char *listener; /* HOST:PORT */
    uint32_t connections_max;
    /* Takes over the HTTP server's end of a connection from this client. On the relay's thread, like the next one. */
    void (*serve)(void *user, int socket, const struct env_stream *client);
    void *user;
    /* Optional. A handshake has failed. */
    void (*on_refused)(void *user, const char *peer, struct slice reason);
    struct audit_sink audit; /* https_relay_open() writes failed handshakes there */
};

/* Runs on a thread of its own, with the ssl settings of `http`. On an error `reason` says what is wrong and what to do. */
enum err https_relay_open(const struct https_relay_options *options, const struct http_port_config *http, struct https_relay **out,
                          uint16_t *port, char reason[static CONFIG_LINE_MAX]);
/* NULL is a no-op. */
void https_relay_close(struct https_relay *relay);

/* The same on the caller's loop, which must not run during these two calls. `tls` NULL: the bytes are passed on as they are. */
enum err https_relay_attach(const struct https_relay_options *options, struct io *io, struct env_tls *tls, bool is_tls_optional,
                            struct https_relay **out, uint16_t *port);
/* On the relay's thread. */
void https_relay_close_connections(struct https_relay *relay);
/* NULL is a no-op. */
void https_relay_detach(struct https_relay *relay);

#endif
