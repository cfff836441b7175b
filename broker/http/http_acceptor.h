/* Accepts HTTP connections on further listening sockets, because a libmicrohttpd daemon has only one. Has a thread of its own. Owned by the
 * thread that starts the node. */
#ifndef SKIFF_BROKER_HTTP_HTTP_ACCEPTOR_H
#define SKIFF_BROKER_HTTP_HTTP_ACCEPTOR_H

#include "broker/http/server.h"

struct http_acceptor;

/* Gives the daemon each connection that comes to one of the sockets. They and the daemon must outlive the acceptor. Returns NULL if the
 * system has no thread or descriptor left. */
struct http_acceptor *http_acceptor_create(struct MHD_Daemon *daemon, const int *fds, size_t count);
/* NULL is a no-op. */
void http_acceptor_destroy(struct http_acceptor *acceptor);

#endif
