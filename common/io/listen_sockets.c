#include "common/io/listen_sockets.h"

#include "common/checked.h"
#include "common/io/io_internal.h"
#include "common/os/os.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ANY_PORT_TRIES 32

/* Set to 1, a listener on 127.0.0.1 also listens on ::1. deploy/local-cluster.sh uses it in place of "localhost" in its configs, which
 * Apache Kafka reads, too. Kafka needs a hosts file for that name. */
#define BOTH_LOOPBACKS_VARIABLE "SKIFF_LISTEN_BOTH_LOOPBACKS"

union listen_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* The addresses to bind, each once and without a port. */
struct listen_plan {
    union listen_address *addresses;
    size_t count;
    int backlog;
    void (*tune)(int fd);
};

/* ---- which addresses ----------------------------------------------------------------------------------------------- */

static void add_listen_address(struct listen_plan *plan, const void *bytes, size_t size)
{
    union listen_address address;
    memset(&address, 0, sizeof address);
    memcpy(&address, bytes, min_size(size, sizeof address));
    for (size_t i = 0; i < plan->count; i++)
        if (memcmp(&plan->addresses[i].v6, &address.v6, sizeof address.v6) == 0) return;
    plan->addresses[plan->count++] = address;
}

static void add_listen_family(struct listen_plan *plan, const struct addrinfo *found, int family)
{
    for (; found; found = found->ai_next)
        if (found->ai_family == family) add_listen_address(plan, found->ai_addr, found->ai_addrlen);
}

static bool wants_both_loopbacks(const char *host)
{
    const char *value = getenv(BOTH_LOOPBACKS_VARIABLE);
    return value && strcmp(value, "1") == 0 && strcmp(host, IO_LOOPBACK) == 0;
}

/* IPv4 comes first whatever the resolver's order, so of two processes that race for a port one gets all its addresses. */
static void resolve_listen_plan(struct listen_plan *plan, const char *host)
{
    const struct sockaddr_in loopback_v4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr_in6 loopback_v6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    struct addrinfo *found = NULL;
    size_t count = 2; /* the loopback addresses */
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0) found = NULL;
    for (const struct addrinfo *at = found; at; at = at->ai_next) count++;
    plan->addresses = mem_calloc(count, sizeof *plan->addresses);
    /* glibc gives IPv4 clients 127.0.0.1 for localhost also where the hosts file lists only ::1. */
    if (io_is_localhost(host)) add_listen_address(plan, &loopback_v4, sizeof loopback_v4);
    add_listen_family(plan, found, AF_INET);
    add_listen_family(plan, found, AF_INET6);
    if ((io_is_localhost(host) && !found) || wants_both_loopbacks(host)) add_listen_address(plan, &loopback_v6, sizeof loopback_v6);
    if (found) freeaddrinfo(found);
}

/* ---- binding ------------------------------------------------------------------------------------------------------- */

/* Adds a socket on `sockets->port`, and replaces port 0 by the system's choice. Returns 0, or an errno. */
static int add_listen_socket(struct listen_sockets *sockets, const struct listen_plan *plan, union listen_address address)
{
    bool is_v4 = address.any.sa_family == AF_INET;
    in_port_t *port = is_v4 ? &address.v4.sin_port : &address.v6.sin6_port;
    socklen_t size = is_v4 ? sizeof address.v4 : sizeof address.v6;
    int on = 1;
    int is_v6_only = plan->count > 1; /* alone, "::" takes IPv4, too; beside IPv4 sockets that would be a conflict with ourselves */
    int fd = os_socket(address.any.sa_family, SOCK_STREAM, OS_NONBLOCKING);
    if (fd < 0) return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (!is_v4) (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &is_v6_only, sizeof is_v6_only);
    if (plan->tune) plan->tune(fd);
    *port = htons(sockets->port);
    if (bind(fd, &address.any, size) != 0 || listen(fd, plan->backlog) != 0 || getsockname(fd, &address.any, &size) != 0) {
        int error_number = errno;
        (void)close(fd);
        return error_number;
    }
    sockets->port = ntohs(*port);
    sockets->fds[sockets->count++] = fd;
    return 0;
}

static void note_taken_address(struct listen_sockets *sockets, const union listen_address *address)
{
    const void *bytes = address->any.sa_family == AF_INET ? (const void *)&address->v4.sin_addr : &address->v6.sin6_addr;
    if (!inet_ntop(address->any.sa_family, bytes, sockets->taken_on, sizeof sockets->taken_on)) sockets->taken_on[0] = 0;
}

/* An address that this machine cannot use is skipped: IPv6 may be off, or the name may stand for several machines. A taken port is an
 * error on any address, because some clients of the name would reach the other program. */
static enum err bind_listen_plan(struct listen_sockets *sockets, const struct listen_plan *plan, uint16_t port)
{
    *sockets = (struct listen_sockets){.fds = mem_calloc(plan->count, sizeof *sockets->fds), .port = port};
    bool is_fatal = false;
    for (size_t i = 0; i < plan->count && !is_fatal; i++) {
        int error_number = add_listen_socket(sockets, plan, plan->addresses[i]);
        enum err err = err_of_errno(error_number);
        is_fatal = err == ERR_IN_USE || err == ERR_LIMIT;
        if (is_fatal || !sockets->error_number || (err && sockets->error_number == EADDRNOTAVAIL)) sockets->error_number = error_number;
        if (err == ERR_IN_USE && sockets->count > 0) note_taken_address(sockets, &plan->addresses[i]);
    }
    if (!is_fatal && sockets->count > 0) return ERR_OK;
    listen_sockets_close(sockets);
    return err_of_errno(sockets->error_number);
}

static enum err listen_on_host(struct listen_sockets *sockets, const char *host, uint16_t port, int backlog, void (*tune)(int fd))
{
    struct listen_plan plan = {.backlog = backlog, .tune = tune};
    enum err err = ERR_UNRESOLVED;
    *sockets = (struct listen_sockets){0};
    resolve_listen_plan(&plan, host);
    /* The system chooses a port for the first address only, and it may be taken on another. */
    for (int tries = 0; plan.count > 0 && tries < ANY_PORT_TRIES; tries++) {
        err = bind_listen_plan(sockets, &plan, port);
        if (err != ERR_IN_USE || port != 0) break;
    }
    mem_free(plan.addresses);
    return err;
}

enum err listen_sockets_open(struct listen_sockets *sockets, const char *host, uint16_t port, int backlog, void (*tune)(int fd))
{
    /* IPv6's wildcard address takes IPv4, too. */
    enum err err = listen_on_host(sockets, *host ? host : "::", port, backlog, tune);
    if (!*host && err != ERR_OK && err != ERR_IN_USE) err = listen_on_host(sockets, "0.0.0.0", port, backlog, tune);
    return err;
}

void listen_sockets_close(struct listen_sockets *sockets)
{
    for (size_t i = 0; i < sockets->count; i++)
        if (sockets->fds[i] >= 0) (void)close(sockets->fds[i]);
    mem_free(sockets->fds);
    sockets->fds = NULL;
    sockets->count = 0;
}

void listen_sockets_explain(const struct listen_sockets *sockets, const char *host, char *text, size_t size)
{
    size_t used = strlen(text);
    if (!*sockets->taken_on) return;
    (void)snprintf(text + used, size - used, ". %s also means %s, and the port is taken there", host, sockets->taken_on);
}
