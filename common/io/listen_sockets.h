/* Opens the listening sockets of one HOST:PORT: one for each address of the host that this machine has. Any thread; waits for the
 * resolver. */
#ifndef SKIFF_COMMON_IO_LISTEN_SOCKETS_H
#define SKIFF_COMMON_IO_LISTEN_SOCKETS_H

#include "common/env.h"

struct listen_sockets {
    int *fds; /* not blocking; IPv4 first */
    size_t count;
    uint16_t port; /* of all of them */
    /* After a failure: the errno, or 0 if the host did not resolve. */
    int error_number;
    /* After ERR_IN_USE: the address on which the port is taken, if it was free on an earlier one. Otherwise empty. */
    char taken_on[ENV_ADDRESS_MAX];
};

/* `host` is an address, a name, or "" for all interfaces. Port 0: the system chooses one that is free on all addresses. `tune` is NULL, or
 * sets options on each socket before it listens. After an error nothing is open. */
enum err listen_sockets_open(struct listen_sockets *sockets, const char *host, uint16_t port, int backlog, void (*tune)(int fd));
/* Closes the sockets. The caller takes one over by setting its entry to -1. */
void listen_sockets_close(struct listen_sockets *sockets);

/* Appends to a "port in use" message which address of `host` has the conflict, if only a later one has. */
void listen_sockets_explain(const struct listen_sockets *sockets, const char *host, char *text, size_t size);

#endif
