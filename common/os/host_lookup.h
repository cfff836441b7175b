/* Finds the addresses of a host. It may wait for a name server. Any thread. */
#ifndef SKIFF_COMMON_OS_HOST_LOOKUP_H
#define SKIFF_COMMON_OS_HOST_LOOKUP_H

#include <netdb.h>

/* Works like getaddrinfo(), but also finds "localhost" where no hosts file lists it, as in containers and fresh chroots (RFC 6761). */
int host_lookup(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found);

#endif
