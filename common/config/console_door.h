/* The HTTP ports of a node, and the rule that a login at the console is never weaker than at the listener that it stands for. No state. */
#ifndef SKIFF_COMMON_CONFIG_CONSOLE_DOOR_H
#define SKIFF_COMMON_CONFIG_CONSOLE_DOOR_H

#include "common/config/listeners.h"

#define HTTPS_LISTENER_NAME   "http"
#define CONSOLE_LISTENER_NAME "console"

struct http_port_config {
    const char *name;                  /* for its ssl settings */
    const char *setting, *tls_setting; /* for messages */
    const char *address;               /* HOST:PORT; empty: the node has no such port */
    bool has_tls, asks_for_certificate, requires_certificate;
};
/* admin.http.listener */
struct http_port_config config_monitoring_port(const struct config *config);
/* admin.http.console.listener, or else the same. */
struct http_port_config config_console_port(const struct config *config);
bool config_has_own_console_port(const struct config *config);
/* A port that requires certificates but has no TLS refuses every request. */
static inline bool http_port_is_closed(struct http_port_config port) { return port.requires_certificate && !port.has_tls; }

enum console_method { CONSOLE_PASSWORD, CONSOLE_CERTIFICATE, CONSOLE_OIDC, CONSOLE_METHOD_COUNT };
/* As in POST /session. */
const char *console_method_name(enum console_method method);

/* One way to log in. */
struct console_door {
    const struct listener_config *listener; /* whose users log in; NULL: nobody does */
    bool checks_certificate;                /* the console does that for the listener */
    char refusal[CONFIG_LINE_MAX];          /* why those of a listener may not, and which setting allows it; otherwise empty */
};
struct console_door config_console_door(const struct config *config, const struct listeners *listeners, enum console_method method);
/* Whether admin.http.login.without has this item. */
bool config_console_goes_without(const struct config *config, const char *guard);
/* Whether the listeners of these names have the same truststore settings. */
bool config_has_same_truststore(const struct config *config, const char *one, const char *other);

#endif
