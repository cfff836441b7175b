/* TLS for the HTTP port. A thread of its own ends the TLS of each connection and passes the bytes on through a socket pair, so HTTPS has
 * the key stores, reloading and messages of every other listener. Owned by the thread that starts the node. */
#ifndef SKIFF_BROKER_ADMIN_HTTPS_RELAY_H
#define SKIFF_BROKER_ADMIN_HTTPS_RELAY_H

#include "common/config/config.h"

#define HTTPS_LISTENER_NAME "http" /* listener.name.http.ssl.keystore.location */

struct https_relay;
struct https_relay_options {
    const struct config *config;
    const char *listener; /* HOST:PORT */
    uint32_t connections_max;
    /* Takes over the HTTP server's end of a connection from this address. On the relay's thread. */
    void (*serve)(void *user, int socket, const char *peer);
    void *user;
};

/* On an error `reason` says what is wrong and what to do. */
NODISCARD enum err https_relay_open(const struct https_relay_options *options, struct https_relay **out, uint16_t *port,
                                    char reason[static CONFIG_LINE_MAX]);
/* NULL is a no-op. */
void https_relay_close(struct https_relay *relay);

#endif
