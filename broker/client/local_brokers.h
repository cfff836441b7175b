/* Lets a command that was given a wrong address say where the brokers of this host listen.
 *
 * A broker binds an abstract Unix socket whose name holds its address, and never listens on it. Every user can read these names in
 * /proc/net/unix, they belong to one network namespace as the ports do, and they vanish with the process. No port has to be probed. */
#ifndef SKIFF_BROKER_CLIENT_LOCAL_BROKERS_H
#define SKIFF_BROKER_CLIENT_LOCAL_BROKERS_H

#include "common/arena.h"

/* For the rest of the process's life. Returns the descriptor, or -1 if the system does not allow it. */
int local_brokers_announce(const char *host, uint16_t port);
/* "HOST:PORT,...", a few at most; "" if there are none. */
const char *local_brokers_list(struct arena *arena);
/* The same two for brokers that do not serve yet. Closing the descriptor ends the announcement. */
int local_brokers_announce_waiting(const char *host, uint16_t port);
const char *local_brokers_list_waiting(struct arena *arena);
/* Whether the name or address is one of this host. */
bool local_brokers_is_here(const char *host);

#endif
