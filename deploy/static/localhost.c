/* In a root without a hosts file, musl would wait five seconds for a name server to resolve localhost. The linker sends all calls of
 * getaddrinfo() here, also those of the libraries. */
#include <netdb.h>
#include <string.h>
#include <sys/stat.h>

#ifdef __linux__
__typeof__(getaddrinfo) __real_getaddrinfo, __wrap_getaddrinfo;

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    struct stat hosts;
    if (host && strcmp(host, "localhost") == 0 && (stat("/etc/hosts", &hosts) != 0 || hosts.st_size == 0)) host = "127.0.0.1";
    return __real_getaddrinfo(host, service, hints, found);
}
#endif
