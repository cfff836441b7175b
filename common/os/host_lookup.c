#include "common/os/host_lookup.h"

#include <string.h>

int host_lookup(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    int result = getaddrinfo(host, service, hints, found);
    return result != 0 && strcmp(host, "localhost") == 0 ? getaddrinfo("127.0.0.1", service, hints, found) : result;
}
