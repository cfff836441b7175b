#include "broker/process/own_address.h"

#include "common/limits.h"
#include "common/os/host_lookup.h"
#include "common/os/os.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* Whether the address is this machine's: no other can be bound. */
static bool can_bind(const struct addrinfo *address)
{
    int fd = os_socket(address->ai_family, SOCK_STREAM, OS_BLOCKING);
    if (fd < 0) return false;
    os_defer_port(fd);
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
    if (host_lookup(name, NULL, &hints, &found) != 0) return false;
    for (const struct addrinfo *at = found; at && !is_own; at = at->ai_next) is_own = can_bind(at);
    freeaddrinfo(found);
    return is_own;
}

/* Empty for anything but an IP address. */
static void ip_as_text(const struct sockaddr *address, char text[static NI_MAXHOST])
{
    text[0] = 0;
    if (!address || (address->sa_family != AF_INET && address->sa_family != AF_INET6)) return;
    socklen_t size = address->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    (void)getnameinfo(address, size, text, NI_MAXHOST, NULL, 0, NI_NUMERICHOST);
}

static bool is_same_ip(const char *ip, const struct sockaddr *address)
{
    char text[NI_MAXHOST];
    ip_as_text(address, text);
    return strcmp(ip, text) == 0;
}

/* With ip_nonlocal_bind any address can be bound, so the interfaces decide, unless a sandbox hides them. */
static bool is_ip_of_interface(const char *ip, const struct addrinfo *address)
{
    struct ifaddrs *interfaces = NULL;
    bool is_own = is_loopback_host(ip);
    if (getifaddrs(&interfaces) != 0) return is_own || can_bind(address);
    for (const struct ifaddrs *at = interfaces; at; at = at->ifa_next) is_own |= is_same_ip(ip, at->ifa_addr);
    freeifaddrs(interfaces);
    return is_own;
}

bool find_ip_of_host(const char *host, char ip[static HOST_MAX + 1])
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    char text[NI_MAXHOST] = "";
    if (host_lookup(strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, NULL, &hints, &found) != 0) return false;
    for (const struct addrinfo *at = found; at; at = at->ai_next)
        if (!*text || (strchr(text, ':') && at->ai_family == AF_INET)) ip_as_text(at->ai_addr, text);
    freeaddrinfo(found);
    (void)snprintf(ip, HOST_MAX + 1, "%.*s", HOST_MAX, text);
    return true;
}

bool is_any_address(const char *host) { return !*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0; }

bool leads_only_to_listener(struct slice host, const char *bound_host)
{
    char name[HOST_MAX + 1], ip[NI_MAXHOST];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL, *bound = NULL;
    bool is_listening = is_any_address(bound_host), is_only_here = true;
    (void)snprintf(name, sizeof name, "%.*s", SLICE_ARG(host));
    if (is_any_address(name)) return true;
    if (host_lookup(name, NULL, &hints, &found) != 0) return false;
    if (!is_listening && host_lookup(bound_host, NULL, &hints, &bound) != 0) bound = NULL;
    for (const struct addrinfo *at = found; at; at = at->ai_next) {
        ip_as_text(at->ai_addr, ip);
        is_only_here &= is_ip_of_interface(ip, at);
        for (const struct addrinfo *each = bound; each; each = each->ai_next) is_listening |= is_same_ip(ip, each->ai_addr);
    }
    if (bound) freeaddrinfo(bound);
    freeaddrinfo(found);
    return is_listening && is_only_here;
}

/* The kernel lists the default route with the lowest metric first. */
static void find_default_interface(char name[static IF_NAMESIZE])
{
    char line[256], mask[9];
    bool is_found = false;
    FILE *routes = fopen("/proc/net/route", "re");
    /* interface, destination, gateway, flags, references, uses, metric, mask */
    while (routes && !is_found && fgets(line, sizeof line, routes))
        is_found = sscanf(line, "%15s %*s %*s %*s %*s %*s %*s %8s", name, mask) == 2 && strcmp(mask, "00000000") == 0;
    if (routes) (void)fclose(routes);
    if (!is_found) name[0] = '\0';
}

/* The highest rank is advertised; 0: never. */
static int rank_interface_address(const struct ifaddrs *interface, const char *ip, const char *default_interface)
{
    bool is_of_link = strchr(ip, '%') || strncmp(ip, "169.254.", 8) == 0;
    if (!*ip || is_of_link || (interface->ifa_flags & IFF_LOOPBACK) || !(interface->ifa_flags & IFF_RUNNING)) return 0;
    return (strchr(ip, ':') ? 1 : 3) + (strcmp(interface->ifa_name, default_interface) == 0);
}

void find_network_address(char address[static HOST_MAX + 1])
{
    char ip[NI_MAXHOST], default_interface[IF_NAMESIZE];
    struct ifaddrs *interfaces = NULL;
    int best = 0;
    (void)snprintf(address, HOST_MAX + 1, "127.0.0.1");
    if (getifaddrs(&interfaces) != 0) return;
    find_default_interface(default_interface);
    for (const struct ifaddrs *at = interfaces; at; at = at->ifa_next) {
        ip_as_text(at->ifa_addr, ip);
        int rank = rank_interface_address(at, ip, default_interface);
        if (rank <= best) continue;
        best = rank;
        (void)snprintf(address, HOST_MAX + 1, "%.*s", HOST_MAX, ip);
    }
    freeifaddrs(interfaces);
}
