/* See server.h. */
#include "broker/http/server.h"

#include "broker/http/question.h"
#include "common/io/io.h"
#include "common/mem.h"

#include <arpa/inet.h>
#include <sys/socket.h>

struct http_connection {
    struct list_node node; /* not linked: it is being closed */
    struct MHD_Connection *connection;
    bool was_used;
    char address[INET6_ADDRSTRLEN];
};

void http_connections_init(struct http_connections *all, const struct http_library *library, const char *setting, size_t count_max)
{
    *all = (struct http_connections){.library = library, .setting = setting, .count_max = count_max};
    list_init(&all->by_use);
}

static void note_http_address(const struct http_connections *all, struct http_connection *one)
{
    const void *address = all->library->connection_info(one->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    const struct sockaddr_in *four = address;
    const struct sockaddr_in6 *six = address;
    if (!address) return;
    if (four->sin_family == AF_INET) (void)inet_ntop(AF_INET, &four->sin_addr, one->address, sizeof one->address);
    if (four->sin_family == AF_INET6) (void)inet_ntop(AF_INET6, &six->sin6_addr, one->address, sizeof one->address);
}

/* `address` NULL: of any. A suspended connection waits for the node's answer, and stays. */
static void close_idlest_beyond(struct http_connections *all, const char *address, size_t count_max)
{
    struct http_connection *idlest = NULL, *unused = NULL;
    size_t count = 0, unused_count = 0;
    LIST_FOR_EACH (&all->by_use, node) {
        struct http_connection *one = CONTAINER_OF(node, struct http_connection, node);
        if (address && strcmp(one->address, address) != 0) continue;
        count++;
        if (!one->was_used && unused_count++ == 0) unused = one;
        if (!idlest && !all->library->connection_info(one->connection, MHD_CONNECTION_INFO_CONNECTION_SUSPENDED)->suspended) idlest = one;
    }
    if (unused_count > count / 2) idlest = unused; /* a crowd that sends nothing does not push out the clients that work */
    if (count <= count_max || !idlest) return;
    struct logger logger = io_stderr_logger(LOG_WARN);
    const char *label = budget_label(BUDGET_HTTP_CONNECTIONS);
    log_line_limited(&logger, &all->lines, admin_now_ms() * 1000, label, "limits",
                     "%s: %s has more than %zu connections%s, and closes an idle one of %s", label, all->setting, count_max,
                     address ? " from one address" : "", idlest->address);
    all->closed_count++;
    list_remove(&idlest->node);
    (void)shutdown(all->library->connection_info(idlest->connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd, SHUT_RDWR);
}

void http_connections_notify(void *all, struct MHD_Connection *connection, void **context, enum MHD_ConnectionNotificationCode code)
{
    struct http_connections *connections = all;
    struct http_connection *one = *context;
    if (code != MHD_CONNECTION_NOTIFY_STARTED) {
        if (one && list_is_linked(&one->node)) list_remove(&one->node);
        mem_free(one);
        return;
    }
    *context = one = mem_alloc(sizeof *one);
    one->connection = connection;
    note_http_address(connections, one);
    list_push_back(&connections->by_use, &one->node);
    close_idlest_beyond(connections, one->address, (connections->count_max + 1) / 2);
    close_idlest_beyond(connections, NULL, connections->count_max);
}

void http_connections_touch(struct http_connections *all, struct MHD_Connection *connection)
{
    struct http_connection *one = all->library->connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    if (!one || !list_is_linked(&one->node)) return;
    one->was_used = true;
    list_remove(&one->node);
    list_push_back(&all->by_use, &one->node);
}

const char *http_connection_address(const struct http_library *library, struct MHD_Connection *connection)
{
    const struct http_connection *one = library->connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    return one ? one->address : "";
}
