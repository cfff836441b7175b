#include "broker/process/own_address.h"

#include "common/limits.h"

#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* Whether the address is this machine's: no other can be bound. */
static bool can_bind(const struct addrinfo *address)
{
    int on = 1, fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return false;
    (void)setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    bool is_own = bind(fd, address->ai_addr, address->ai_addrlen) == 0;
    (void)close(fd);
    return is_own;
}

bool is_own_address(struct slice host)
{
    char name[HOST_MAX + 1];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    bool is_own = false;
    (void)snprintf(name, sizeof name, "%.*s", SLICE_ARG(host));
    if (host.n == 0) return true;
    if (getaddrinfo(name, NULL, &hints, &found) != 0) return false;
    for (const struct addrinfo *at = found; at && !is_own; at = at->ai_next) is_own = can_bind(at);
    freeaddrinfo(found);
    return is_own;
}
