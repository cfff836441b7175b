/* One request of HTTP/1.0 on a socket that is connected already. Some releases of libcurl connect such a socket again. It blocks. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_SOCKET_HTTP_H
#define SKIFF_BROKER_CLI_SCHEMAS_SOCKET_HTTP_H

#include "common/attr.h"
#include "common/err.h"
#include "common/writer.h"

/* Sends `request`, which is whole, and reads until the server closes. `body` must be empty. The timeout is for each wait. */
enum err socket_http_exchange(int socket, struct slice request, int timeout_ms, size_t bytes_max, long *status, struct writer *body);

#endif
