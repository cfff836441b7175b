/* Where the node connects for one worker, and with which credentials. The worker is not trusted, so it reaches only this cluster's nodes.
 *
 *   a visitor without a login    the brokers' first listener, with admin.http.command.config
 *   a user                       the same listener as the node itself, which then acts for the user (controller/security/act_as.h)
 *   a user, at this node         the same through a socket pair, which needs no login: a single node may lack a working one
 *
 * One owner thread: the visit's. The functions wait for the controller's loop and for the disk. */
#ifndef SKIFF_BROKER_HTTP_WORKER_DIALER_H
#define SKIFF_BROKER_HTTP_WORKER_DIALER_H

#include "broker/http/login_check.h"

struct dial_target {
    char host[HOST_MAX + 1];
    uint16_t port;
    char advertised_host[HOST_MAX + 1]; /* what its certificate and its Kerberos principal name */
    char registry_host[HOST_MAX + 1];
    bool is_controller, is_own;
};

struct worker_dialer {
    const struct site_node *node;
    const struct console_user *user; /* NULL: a visitor without a login */
    struct env *env;
    struct arena arena;
    struct credentials configured;
    enum { CLIENT_CONFIG_UNREAD, CLIENT_CONFIG_READ, CLIENT_CONFIG_WRONG } client_config;
    struct dialer dialers[2];        /* to brokers and to controllers; env NULL: not made yet */
    struct env_tls *registry_tls[2]; /* without and with a key */
    char failure[TLS_REASON_MAX];
};

void worker_dialer_init(struct worker_dialer *dialer, const struct site_node *node, const struct console_user *user, struct env *env);
/* After all streams are closed. */
void worker_dialer_deinit(struct worker_dialer *dialer);
/* False: admin.http.command.config cannot be used, and the log says why. */
bool worker_dialer_read_client_config(struct worker_dialer *dialer);

/* Replaces an address that the worker has named by the one to dial. */
enum err worker_dialer_find(struct worker_dialer *dialer, struct dial_target *target);
/* A socket whose other end this node's own broker or controller serves, or -1. */
int worker_dialer_open_own(struct worker_dialer *dialer, const struct dial_target *target);
/* NULL: `failure` says why. */
struct dialer *worker_dialer_for(struct worker_dialer *dialer, const struct dial_target *target);

struct registry_login {
    struct env_tls *tls;       /* NULL: none */
    const char *authorization; /* the header's value, or NULL */
};
/* For a broker's registry with this protocol. `ticket` is that broker's, or empty. False: `failure` says why. */
NODISCARD bool worker_dialer_for_registry(struct worker_dialer *dialer, enum security_protocol protocol, const char *ticket,
                                          struct registry_login *login);

#endif
