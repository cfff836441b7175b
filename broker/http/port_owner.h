/* Finds the process that listens on a port of this machine, for "port in use" messages.  Reads /proc, as far as this user may. */
#ifndef SKIFF_BROKER_HTTP_PORT_OWNER_H
#define SKIFF_BROKER_HTTP_PORT_OWNER_H

#include <stdbool.h>
#include <stdint.h>

struct port_owner {
    int pid;
    char name[64];
};
/* False: no process listens there, or none that this user can see. */
bool port_owner_find(uint16_t port, struct port_owner *owner);

#endif
