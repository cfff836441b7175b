#include "broker/http/http_listen.h"

#include "broker/http/port_owner.h"
#include "common/limits.h"
#include "common/str.h"

#include <errno.h>
#include <stdio.h>

#define BACKLOG 16

static enum err fail_http(enum err err, char *reason, const char *setting, const char *listener, const char *what)
{
    (void)snprintf(reason, CONFIG_LINE_MAX, "%s=%.260s: %s", setting, listener, what);
    return err;
}

static enum err explain_http(int error, char *reason, const char *setting, const char *listener, uint16_t port)
{
    char text[200] = "";
    struct port_owner owner;
    if (error != EADDRINUSE) {
        (void)snprintf(text, sizeof text, "cannot listen there: %s", strerror(error));
        return fail_http(ERR_IO, reason, setting, listener, text);
    }
    if (port_owner_find(port, &owner))
        (void)snprintf(text, sizeof text, "the port is in use (%s, pid %d, has it): choose another", owner.name, owner.pid);
    else
        (void)snprintf(text, sizeof text, "the port is in use: stop the other program, or choose another");
    return fail_http(ERR_IN_USE, reason, setting, listener, text);
}

enum err http_listen(const char *setting, const char *listener, struct listen_sockets *sockets, char reason[static CONFIG_LINE_MAX])
{
    struct slice host_part;
    char host[HOST_MAX + 1];
    uint16_t port = 0;
    if (!str_parse_host_port(slice_str(listener), &host_part, &port) || host_part.n > HOST_MAX)
        return fail_http(ERR_INVALID, reason, setting, listener, "give HOST:PORT, e.g. 127.0.0.1:9644, or nothing for no HTTP");
    (void)snprintf(host, sizeof host, "%.*s", SLICE_ARG(host_part));
    enum err err = listen_sockets_open(sockets, *host ? host : "0.0.0.0", port, BACKLOG, NULL);
    if (err == ERR_OK) return ERR_OK;
    if (err == ERR_UNRESOLVED) return fail_http(err, reason, setting, listener, "this machine has no such address");
    err = explain_http(sockets->error_number, reason, setting, listener, port);
    listen_sockets_explain(sockets, host, reason, CONFIG_LINE_MAX);
    return err;
}
