#include "broker/process/dial.h"

#include "common/os/host_lookup.h"
#include "common/os/os.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define CONNECT_TIMEOUT_US 500000
#define ANSWER_TIMEOUT_S   2

/* Both return a socket, or a negative errno. */
static int dial_one_address(const struct addrinfo *address)
{
    struct timeval to_connect = {.tv_usec = CONNECT_TIMEOUT_US}, to_answer = {.tv_sec = ANSWER_TIMEOUT_S};
    int fd = os_socket(address->ai_family, SOCK_STREAM, OS_BLOCKING);
    if (fd < 0) return -EAFNOSUPPORT;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &to_connect, sizeof to_connect);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &to_answer, sizeof to_answer);
    if (connect(fd, address->ai_addr, address->ai_addrlen) == 0) return fd;
    int error = errno == EINPROGRESS ? ETIMEDOUT : errno;
    (void)close(fd);
    return -error;
}

static int dial_any_address(const char *host, uint16_t port)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found = NULL;
    char service[8];
    int fd = -EHOSTUNREACH;
    (void)snprintf(service, sizeof service, "%u", port);
    if (host_lookup(host, service, &hints, &found) != 0) return fd;
    for (const struct addrinfo *at = found; at && fd < 0; at = at->ai_next) fd = dial_one_address(at);
    freeaddrinfo(found);
    return fd;
}

bool dial_connects(const char *host, uint16_t port)
{
    int fd = dial_any_address(host, port);
    if (fd >= 0)
        (void)close(fd);
    else
        errno = -fd;
    return fd >= 0;
}

void dial_ask(const char *host, uint16_t port, const char *question, char *answer, size_t size)
{
    int fd = dial_any_address(host, port);
    ssize_t got = fd >= 0 && send(fd, question, strlen(question), MSG_NOSIGNAL) > 0 ? recv(fd, answer, size - 1, MSG_WAITALL) : 0;
    answer[got > 0 ? got : 0] = '\0';
    if (fd >= 0) (void)close(fd);
}
