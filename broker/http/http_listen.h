/* The sockets of the HTTP listener. */
#ifndef SKIFF_BROKER_HTTP_HTTP_LISTEN_H
#define SKIFF_BROKER_HTTP_HTTP_LISTEN_H

#include "common/config/config.h"
#include "common/io/listen_sockets.h"

/* `listener` is HOST:PORT, from `setting`. Port 0: the system chooses. No host: all interfaces, with IPv4. On an error `reason` says what
 * is wrong and what to do. */
enum err http_listen(const char *setting, const char *listener, struct listen_sockets *sockets, char reason[static CONFIG_LINE_MAX]);

#endif
