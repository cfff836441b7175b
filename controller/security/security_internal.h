/* Shared by node_security.c, which has the life and TLS, and listener_sasl.c. */
#ifndef SKIFF_CONTROLLER_SECURITY_SECURITY_INTERNAL_H
#define SKIFF_CONTROLLER_SECURITY_SECURITY_INTERNAL_H

#include "controller/security/issuer_keys.h"
#include "controller/security/node_security.h"
#include "proto/net/dialer.h"
#include "proto/net/gate.h"

struct guarded_listener {
    struct node_security *security;
    const char *name;
    struct gate gate;
    struct sasl_rules sasl;
    struct issuer_keys issuer;
};

/* An env_tls, and what is needed to make its options again. */
struct tls_use {
    struct env_tls *tls;
    const char *listener, *label;
    bool is_server, has_sasl;
};

struct node_security {
    struct env *env;
    const struct config *config;
    const struct image *image;
    bool is_of_controller;
    struct arena arena;
    struct authorizer authorizer;
    struct guarded_listener *listeners[LISTENERS_MAX];
    size_t listener_count;
    struct tls_use uses[LISTENERS_MAX + 2];
    size_t use_count;
    struct dialer *to_brokers, *to_controllers;
    char *reason; /* while it is created */
};

/* Sets the reason, and returns false. */
bool security_refuse(struct node_security *security, const char *listener, const char *format, ...) PRINTF_LIKE(3, 4);
/* Refuses a listener for which the setting names a Java class other than `own`, which may be NULL: it would let other people in. */
bool security_check_class(struct node_security *security, const char *listener, const char *mechanism, enum config_key key,
                          const char *own);

NODISCARD bool listener_sasl_open(struct guarded_listener *listener);
/* `key` is the setting that names the mechanism. */
NODISCARD bool listener_sasl_set_login(struct node_security *security, const char *listener, enum config_key key, struct dialer *dialer);

#endif
