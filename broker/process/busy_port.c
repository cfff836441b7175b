#include "broker/process/busy_port.h"

#include "broker/http/port_owner.h"
#include "broker/process/node_status.h"
#include "common/io/listen_sockets.h"

#include <stdio.h>

/* Tries the listener again, to name the address if its port is taken on only some of them. */
static bool explain_taken_address(const struct listener_config *listener, char reason[static CONFIG_LINE_MAX])
{
    struct listen_sockets sockets;
    if (listen_sockets_open(&sockets, listener->host, listener->port, 1, NULL) == ERR_OK) listen_sockets_close(&sockets);
    listen_sockets_explain(&sockets, listener->host, reason, CONFIG_LINE_MAX);
    return *sockets.taken_on != 0;
}

static void explain_port_owner(const struct listeners *listeners, bool has_config, char reason[static CONFIG_LINE_MAX])
{
    struct port_owner owner;
    struct node_status status;
    uint16_t port = listeners->items[0].port;
    if (!has_config)
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "port %u is in use: stop the other program, or start beside it: skiff server --override port=%u", port,
                       port < 65000 ? port + 100u : 9092u);
    for (size_t i = 0; i < listeners->count; i++) {
        size_t size = strlen(reason);
        port = listeners->items[i].port;
        if (!port_owner_find(port, &owner)) continue;
        if (has_config && node_status_of(owner.pid, &status))
            (void)snprintf(reason, CONFIG_LINE_MAX,
                           "port %u is in use by skiff pid %d (node %d): stop that node, or choose another port in listeners", port,
                           owner.pid, status.node_id);
        else
            (void)snprintf(reason + size, CONFIG_LINE_MAX - size, " (%s, pid %d, has it)", owner.name, owner.pid);
        return;
    }
}

void busy_port_explain(const struct listeners *listeners, bool has_config, char reason[static CONFIG_LINE_MAX])
{
    explain_port_owner(listeners, has_config, reason);
    for (size_t i = 0; i < listeners->count; i++)
        if (explain_taken_address(&listeners->items[i], reason)) return;
}
