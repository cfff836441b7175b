/* What an operator should know about a finished config: the settings that the node cannot obey, and what each port allows without a
 * login. The start, `--check-config` and `doctor` all report this one list. No state. */
#ifndef SKIFF_COMMON_CONFIG_REVIEW_H
#define SKIFF_COMMON_CONFIG_REVIEW_H

#include "common/config/listeners.h"

#define REST_LISTENER_NAME "registry"
#define LEGACY_PORTS       "the controller's port, and that of zookeeper.connect" /* begins the finding about them */

/* The numbers are in ApiVersions. */
enum config_finding_kind {
    CONFIG_PORT_AS_EXPECTED = 0,
    CONFIG_PORT_SURPRISING = 1,   /* such as an open port of a node that demands logins on others */
    CONFIG_IGNORED = 2,           /* stops a new node. One with data starts, so that no upgrade fails half-way. */
    CONFIG_LETS_STRANGERS_IN = 3, /* stops every node */
    CONFIG_ALLOWS_FAULTS = 4,
    CONFIG_UNLIMITED_LINKS = 5,
    CONFIG_DISAGREES = 6 /* the cluster has stored another value */
};

struct config_finding {
    const struct config_finding *next;
    enum config_finding_kind kind;
    const char *text, *advice; /* `advice` is NULL for CONFIG_PORT_AS_EXPECTED */
};

/* These three add to the front of config->findings. */
void config_review_settings(struct config *config, const struct listeners *listeners);
void config_review_ports(struct config *config, const struct listeners *listeners);
void config_add_finding(struct config *config, enum config_finding_kind kind, const char *text, const char *advice);

/* PROTOCOL_COUNT: the setting is wrong. */
enum security_protocol config_registry_protocol(const struct config *config, const struct listeners *listeners);
/* Whether the registry has inherited an inner listener's lack of logins. User:ANONYMOUS is then no super user there. */
bool config_registry_is_open_by_accident(const struct config *config, const struct listeners *listeners);
/* Whether the node has an authorizer, or a listener that demands a login. */
bool config_is_secured(const struct config *config, const struct listeners *listeners);

#endif
