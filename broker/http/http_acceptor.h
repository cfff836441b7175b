/* Accepts HTTP connections on further listening sockets, because a libmicrohttpd daemon has only one, and for a daemon that starts with
 * its first connection. Has a thread of its own. Owned by the thread that starts the node. */
#ifndef SKIFF_BROKER_HTTP_HTTP_ACCEPTOR_H
#define SKIFF_BROKER_HTTP_HTTP_ACCEPTOR_H

#include "broker/http/server.h"

struct http_acceptor;

/* Gives the server each connection that comes to one of the sockets, and starts it if it does not run yet. They and the server must outlive
 * the acceptor. Returns NULL if the system has no thread or descriptor left. */
struct http_acceptor *http_acceptor_create(struct http_server *server, const int *fds, size_t count);
/* NULL is a no-op. */
void http_acceptor_destroy(struct http_acceptor *acceptor);

#endif
