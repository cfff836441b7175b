/* Keeps room for new connections of a libmicrohttpd daemon: beyond the limit, the one that has been idle for longest is closed. The
 * library's own limits would let idle connections keep a liveness probe waiting. Owner: the daemon's thread. */
#ifndef SKIFF_BROKER_HTTP_SERVER_H
#define SKIFF_BROKER_HTTP_SERVER_H

#include "broker/http/http_library.h"
#include "common/list.h"
#include "common/log_limit.h"

struct http_connections {
    const struct http_library *library;
    const char *setting; /* names the port in the log */
    size_t count_max;    /* half of it for one address */
    struct list by_use;
    struct log_limit lines;
    _Atomic uint64_t closed_count; /* any thread may read it */
};

void http_connections_init(struct http_connections *all, const struct http_library *library, const char *setting, size_t count_max);
/* For MHD_OPTION_CONNECTION_LIMIT: the library takes a moment to notice those that were closed. */
static inline unsigned http_connections_hard_limit(const struct http_connections *all) { return 2 * (unsigned)all->count_max; }
/* For MHD_OPTION_NOTIFY_CONNECTION. */
void http_connections_notify(void *all, struct MHD_Connection *connection, void **context, enum MHD_ConnectionNotificationCode code);
/* A request, or a part of one, has come. */
void http_connections_touch(struct http_connections *all, struct MHD_Connection *connection);
const char *http_connection_address(const struct http_library *library, struct MHD_Connection *connection);

#endif
