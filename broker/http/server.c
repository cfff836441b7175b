/* See server.h. */
#include "broker/http/server.h"

#include "broker/http/question.h"
#include "common/io/io.h"
#include "common/mem.h"

#include <arpa/inet.h>
#include <strings.h>
#include <sys/socket.h>

struct http_certificate {
    int socket;
    char subject[];
};

struct http_connection {
    struct list_node node; /* not linked: it is being closed */
    struct MHD_Connection *connection;
    struct http_certificate *certificate; /* may be NULL */
    bool was_used, is_uncounted;
    char address[INET6_ADDRSTRLEN];
};

LIBRARY_DEFINE(, microhttpd, struct microhttpd, HTTP_LIBRARY_FILE, HTTP_FUNCTIONS)

/* ---- connections ---- */

/* Returns what the socket's number had before, which may be left from a connection that was refused. `certificate` may be NULL. */
static struct http_certificate *swap_http_certificate(struct http_server *server, int socket, struct http_certificate *certificate)
{
    pthread_mutex_lock(&server->mutex);
    struct http_certificate *before = map_get(&server->certificates, MAP_KEY(&socket));
    if (before) (void)map_remove(&server->certificates, MAP_KEY(&socket));
    if (certificate) map_put(&server->certificates, MAP_KEY(&certificate->socket), certificate);
    pthread_mutex_unlock(&server->mutex);
    return before;
}

static void note_http_address(struct http_connection *one)
{
    const void *address = microhttpd()->MHD_get_connection_info(one->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    const struct sockaddr_in *four = address;
    const struct sockaddr_in6 *six = address;
    if (!address) return;
    if (four->sin_family == AF_INET) (void)inet_ntop(AF_INET, &four->sin_addr, one->address, sizeof one->address);
    if (four->sin_family == AF_INET6) (void)inet_ntop(AF_INET6, &six->sin6_addr, one->address, sizeof one->address);
}

/* `address` NULL: of any. A suspended connection waits for the node's answer, and stays. */
static void close_idlest_beyond(struct http_server *server, const char *address, size_t count_max)
{
    struct http_connection *idlest = NULL, *unused = NULL;
    size_t count = 0, unused_count = 0;
    LIST_FOR_EACH (&server->by_use, node) {
        struct http_connection *one = CONTAINER_OF(node, struct http_connection, node);
        if (one->is_uncounted || (address && strcmp(one->address, address) != 0)) continue;
        count++;
        if (!one->was_used && unused_count++ == 0) unused = one;
        if (!idlest && !microhttpd()->MHD_get_connection_info(one->connection, MHD_CONNECTION_INFO_CONNECTION_SUSPENDED)->suspended)
            idlest = one;
    }
    if (unused_count > count / 2) idlest = unused; /* a crowd that sends nothing does not push out the clients that work */
    if (count <= count_max || !idlest) return;
    struct logger logger = io_stderr_logger(LOG_WARN);
    const char *label = budget_label(BUDGET_HTTP_CONNECTIONS);
    log_line_limited(&logger, &server->lines, admin_now_ms() * 1000, label, "limits",
                     "%s: %s has more than %zu connections%s, and closes an idle one of %s", label, server->setting, count_max,
                     address ? " from one address" : "", idlest->address);
    server->closed_count++;
    list_remove(&idlest->node);
    (void)shutdown(microhttpd()->MHD_get_connection_info(idlest->connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd, SHUT_RDWR);
}

static void on_http_connection(void *user, struct MHD_Connection *connection, void **context, enum MHD_ConnectionNotificationCode code)
{
    struct http_server *server = user;
    struct http_connection *one = *context;
    if (code != MHD_CONNECTION_NOTIFY_STARTED) {
        if (one && list_is_linked(&one->node)) list_remove(&one->node);
        if (one) mem_free(one->certificate);
        mem_free(one);
        return;
    }
    *context = one = mem_alloc(sizeof *one);
    one->connection = connection;
    one->certificate = swap_http_certificate(
        server, microhttpd()->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd, NULL);
    note_http_address(one);
    list_push_back(&server->by_use, &one->node);
    close_idlest_beyond(server, one->address, (server->connections_max + 1) / 2);
    close_idlest_beyond(server, NULL, server->connections_max);
}

static void touch_http_connection(struct http_server *server, struct MHD_Connection *connection)
{
    struct http_connection *one = microhttpd()->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    if (!one || !list_is_linked(&one->node)) return;
    one->was_used = true;
    list_remove(&one->node);
    list_push_back(&server->by_use, &one->node);
}

void http_connection_set_counted(struct MHD_Connection *connection, bool is_counted)
{
    struct http_connection *one = microhttpd()->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    if (one) one->is_uncounted = !is_counted;
}

const char *http_connection_address(struct MHD_Connection *connection)
{
    const struct http_connection *one =
        microhttpd()->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    return one ? one->address : "";
}

const char *http_connection_certificate(struct MHD_Connection *connection)
{
    const struct http_connection *one =
        microhttpd()->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    return one && one->certificate ? one->certificate->subject : NULL;
}

/* ---- requests ---- */

static enum MHD_Result on_http_access(void *user, struct MHD_Connection *connection, const char *path, const char *method, const char *,
                                      const char *upload, size_t *upload_size, void **request)
{
    struct http_server *server = user;
    struct slice body = slice_make(upload, *upload_size);
    *upload_size = 0;
    touch_http_connection(server, connection);
    return server->on_request(server->user, connection, method, path, body, request);
}

const char *http_header(struct MHD_Connection *connection, const char *name)
{
    return microhttpd()->MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

struct joined_headers {
    const char *name;
    struct writer *values;
};

static enum MHD_Result join_http_header(void *user, enum MHD_ValueKind, const char *name, size_t, const char *value, size_t value_size)
{
    const struct joined_headers *joined = user;
    if (strcasecmp(name, joined->name) != 0) return MHD_YES;
    if (writer_size(joined->values) > 0) writer_u8(joined->values, ',');
    writer_bytes(joined->values, slice_make(value, value_size));
    return MHD_YES;
}

void http_join_headers(struct MHD_Connection *connection, const char *name, struct writer *values)
{
    (void)microhttpd()->MHD_get_connection_values_n(connection, MHD_HEADER_KIND, join_http_header, &(struct joined_headers){name, values});
}

struct http_caller http_caller_of(struct MHD_Connection *connection, bool is_post)
{
    return (struct http_caller){http_header(connection, "Host"), http_header(connection, "Origin"),
                                http_header(connection, "Sec-Fetch-Site"), http_header(connection, "Sec-Fetch-Dest"), is_post};
}

enum MHD_Result http_respond(struct MHD_Connection *connection, unsigned status, struct MHD_Response *response, const char *headers[][2])
{
    if (!response) return MHD_NO;
    for (size_t i = 0; headers[i][1]; i++) (void)microhttpd()->MHD_add_response_header(response, headers[i][0], headers[i][1]);
    enum MHD_Result result = microhttpd()->MHD_queue_response(connection, status, response);
    microhttpd()->MHD_destroy_response(response);
    return result;
}

/* ---- start and stop ---- */

bool http_server_start(struct http_server *server, int socket)
{
    size_t stack_bytes = server->stack_bytes ? server->stack_bytes : (size_t)8 << 20; /* macOS would give too little for schemas */
    unsigned flags = MHD_USE_AUTO_INTERNAL_THREAD | MHD_USE_ITC | MHD_ALLOW_SUSPEND_RESUME | (socket < 0 ? MHD_USE_NO_LISTEN_SOCKET : 0);
    list_init(&server->by_use);
    server->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    map_init(&server->certificates, 0);
    server->daemon = microhttpd()->MHD_start_daemon(
        flags, 0, NULL, NULL, on_http_access, server, MHD_OPTION_CONNECTION_LIMIT, http_server_hard_limit(server),
        MHD_OPTION_NOTIFY_CONNECTION, on_http_connection, server, MHD_OPTION_CONNECTION_MEMORY_LIMIT, server->connection_bytes,
        MHD_OPTION_CONNECTION_TIMEOUT, server->timeout_s, MHD_OPTION_THREAD_STACK_SIZE, stack_bytes, MHD_OPTION_URI_LOG_CALLBACK,
        server->on_target, server->user, MHD_OPTION_NOTIFY_COMPLETED, server->on_completed, server->user,
        socket < 0 ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, socket, MHD_OPTION_END);
    return server->daemon != NULL;
}

bool http_server_start_on_demand(struct http_server *server, const char *what)
{
    if (server->daemon || (microhttpd() && http_server_start(server, -1))) return true;
    struct logger logger = io_stderr_logger(LOG_WARN);
    log_line_limited(&logger, &server->lines, admin_now_ms() * 1000, "start", "admin", "%s cannot start: %s", what,
                     microhttpd() ? "the process is out of files or threads" : "install libmicrohttpd12");
    return false;
}

void http_server_stop(struct http_server *server)
{
    if (!server->daemon) return;
    microhttpd()->MHD_stop_daemon(server->daemon);
    MAP_FOR_EACH (&server->certificates, struct http_certificate, left) mem_free(left);
    map_deinit(&server->certificates);
}

void http_server_adopt(struct http_server *server, int socket, const char *peer, const char *certificate)
{
    struct http_certificate *copy = certificate ? mem_alloc(sizeof *copy + strlen(certificate) + 1) : NULL;
    if (copy) copy->socket = socket;
    if (copy) memcpy(copy->subject, certificate, strlen(certificate) + 1);
    mem_free(swap_http_certificate(server, socket, copy));
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    bool is_v4 = inet_pton(AF_INET, peer, &v4.sin_addr) == 1 || inet_pton(AF_INET6, peer, &v6.sin6_addr) != 1;
    (void)microhttpd()->MHD_add_connection(server->daemon, socket, is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6,
                                           is_v4 ? sizeof v4 : sizeof v6);
}
