/* An HTTP server on a thread of libmicrohttpd, which runs all callbacks. The library is loaded only if HTTP is configured: it brings
 * GnuTLS, which other nodes should not have to map.
 *
 * The server keeps room for new connections: beyond the limit, the one that has been idle for longest is closed. The library's own limits
 * would let idle connections keep a liveness probe waiting. */
#ifndef SKIFF_BROKER_HTTP_SERVER_H
#define SKIFF_BROKER_HTTP_SERVER_H

#include "broker/http/http_guard.h"
#include "common/library.h"
#include "common/list.h"
#include "common/log_limit.h"
#include "common/map.h"
#include "common/writer.h"

#include <microhttpd.h>
#include <pthread.h>

#define HTTP_LIBRARY_FILE "libmicrohttpd.so.12"
#define HTTP_JSON         "application/json"

#define HTTP_FUNCTIONS(F)                                                                                                                  \
    F(MHD_start_daemon)                                                                                                                    \
    F(MHD_stop_daemon)                                                                                                                     \
    F(MHD_create_response_from_buffer)                                                                                                     \
    F(MHD_create_response_from_fd)                                                                                                         \
    F(MHD_add_response_header)                                                                                                             \
    F(MHD_queue_response)                                                                                                                  \
    F(MHD_destroy_response)                                                                                                                \
    F(MHD_lookup_connection_value)                                                                                                         \
    F(MHD_lookup_connection_value_n)                                                                                                       \
    F(MHD_get_connection_values_n)                                                                                                         \
    F(MHD_suspend_connection)                                                                                                              \
    F(MHD_resume_connection)                                                                                                               \
    F(MHD_add_connection)                                                                                                                  \
    F(MHD_get_connection_info)
struct microhttpd {
    HTTP_FUNCTIONS(LIBRARY_POINTER)
};
/* NULL: the library is not installed, or lacks a function. Check that before a server starts. Any thread. */
const struct microhttpd *microhttpd(void);

struct http_server {
    const char *setting;                  /* names the port in the log */
    size_t connections_max;               /* half of it for one address */
    size_t connection_bytes, stack_bytes; /* stack_bytes 0: 8 MiB */
    unsigned timeout_s;
    /* Optional. Gets the target as it was sent, and returns the first value of *request. */
    void *(*on_target)(void *user, const char *target, struct MHD_Connection *connection);
    /* Called for the head. Until it responds, also for each part of the body, for its end, and after each resume. */
    enum MHD_Result (*on_request)(void *user, struct MHD_Connection *connection, const char *method, const char *path, struct slice body,
                                  void **request);
    MHD_RequestCompletedCallback on_completed;
    void *user;
    /* The owner sets the fields above, and leaves these zero. */
    struct MHD_Daemon *daemon;
    struct list by_use;
    pthread_mutex_t mutex;
    struct map certificates; /* under the mutex: by socket, from http_server_adopt() until the connection starts */
    struct log_limit lines;
    _Atomic uint64_t closed_count; /* any thread may read it */
};

/* Takes the listening socket, also when it fails. With -1 all connections come from http_server_adopt(). */
NODISCARD bool http_server_start(struct http_server *server, int socket);
/* Starts it without a socket, unless it runs. False: a log line says why `what` cannot start. Always call it on the same thread. */
NODISCARD bool http_server_start_on_demand(struct http_server *server, const char *what);
/* Closes the socket and ends the thread, if the server has started. No connection may be suspended. */
void http_server_stop(struct http_server *server);
/* Takes a connected socket whose client has the address `peer`, and closes it also when it refuses it. `certificate` is the subject of the
 * client's, or NULL. Any thread. */
void http_server_adopt(struct http_server *server, int socket, const char *peer, const char *certificate);
/* For a connection that another limit covers. Such connections must stay well below connections_max. */
void http_connection_set_counted(struct MHD_Connection *connection, bool is_counted);
/* The most connections that can be open: the library takes a moment to notice those that were closed. */
static inline unsigned http_server_hard_limit(const struct http_server *server) { return 2 * (unsigned)server->connections_max; }

const char *http_connection_address(struct MHD_Connection *connection);
/* The subject of the client's certificate, or NULL. */
const char *http_connection_certificate(struct MHD_Connection *connection);
/* NULL: the request has no such header. */
const char *http_header(struct MHD_Connection *connection, const char *name);
/* Appends the values of all headers of this name, separated by commas. */
void http_join_headers(struct MHD_Connection *connection, const char *name, struct writer *values);
struct http_caller http_caller_of(struct MHD_Connection *connection, bool is_post);
/* Takes `response`; NULL closes the connection. `headers` are pairs of name and value, and end at the first NULL value. */
enum MHD_Result http_respond(struct MHD_Connection *connection, unsigned status, struct MHD_Response *response, const char *headers[][2]);

#endif
