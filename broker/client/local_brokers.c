#include "broker/client/local_brokers.h"

#include "common/os/host_lookup.h"
#include "common/os/os.h"

#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NAME_PREFIX        "skiff-broker/"
#define WAITING_PREFIX     "skiff-waiting/"
#define LISTED_MAX         8
#define ADDRESS_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]"

static int bind_announcement(const char *prefix, const char *host, uint16_t port)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (!*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) host = "localhost";
    size_t room = sizeof address.sun_path - 1;
    size_t size = (size_t)snprintf(address.sun_path + 1, room, strchr(host, ':') ? "%s[%s]:%u" : "%s%s:%u", prefix, host, port);
    int fd = size < room ? os_socket(AF_UNIX, SOCK_STREAM, OS_BLOCKING) : -1;
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + size)) == 0) return fd;
    (void)close(fd);
    return -1;
}

int local_brokers_announce(const char *host, uint16_t port) { return bind_announcement(NAME_PREFIX, host, port); }
int local_brokers_announce_waiting(const char *host, uint16_t port) { return bind_announcement(WAITING_PREFIX, host, port); }

static const char *list_announcements(struct arena *arena, const char *prefix)
{
    const char *list = "";
    char line[256];
    FILE *file = fopen("/proc/net/unix", "re");
    if (!file) return list;
    for (int count = 0; count < LISTED_MAX && fgets(line, sizeof line, file);) {
        const char *mark = strstr(line, prefix);
        if (!mark) continue;
        const char *address = mark + strlen(prefix);
        list = (const char *)arena_printf(arena, "%s%s%.*s", list, count++ ? "," : "", (int)strspn(address, ADDRESS_CHARACTERS), address).p;
    }
    (void)fclose(file);
    return list;
}

const char *local_brokers_list(struct arena *arena) { return list_announcements(arena, " @" NAME_PREFIX); }
const char *local_brokers_list_waiting(struct arena *arena) { return list_announcements(arena, " @" WAITING_PREFIX); }

bool local_brokers_is_here(const char *host)
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *found = NULL;
    bool is_here = false;
    if (host_lookup(*host ? host : "localhost", NULL, &hints, &found) != 0) return false;
    for (const struct addrinfo *at = found; at && !is_here; at = at->ai_next) {
        int fd = os_socket(at->ai_family, SOCK_DGRAM, OS_BLOCKING);
        if (fd < 0) continue;
        is_here = bind(fd, at->ai_addr, at->ai_addrlen) == 0;
        (void)close(fd);
    }
    freeaddrinfo(found);
    return is_here;
}
