/* Shared by node_security.c, which has the life and TLS, listener_sasl.c and implied_listener.c. */
#ifndef SKIFF_CONTROLLER_SECURITY_SECURITY_INTERNAL_H
#define SKIFF_CONTROLLER_SECURITY_SECURITY_INTERNAL_H

#include "controller/security/issuer_keys.h"
#include "controller/security/node_security.h"
#include "proto/net/dialer.h"
#include "proto/net/gate.h"

#define STRANGER_FRAME_MIN 1024

struct guarded_listener {
    struct node_security *security;
    const char *name;     /* of its settings */
    const char *own_name; /* differs from that for an implied listener */
    struct gate gate;
    struct sasl_rules sasl;
    struct issuer_keys issuer;
    bool has_tls_transition, has_sasl_transition; /* by its settings */
    const struct sasl_login *own_login;           /* of an implied listener with SCRAM between brokers: this node's; otherwise NULL */
    struct scram_account own_account;
};

/* An env_tls, and what is needed to make its options again. */
struct tls_use {
    struct env_tls *tls;
    const char *listener, *label;
    bool is_server, is_for_nodes, has_sasl, takes_any_host;
};

struct node_security {
    const char *listener_of_nodes; /* where other nodes connect to this broker or controller */
    struct env *env;
    const struct config *config;
    const struct image *image;
    const struct image_configs *recalled; /* stands in for this node's settings in the image until it has caught up; may be NULL */
    bool is_of_controller;
    struct arena arena;
    struct authorizer authorizer;
    struct guarded_listener *listeners[LISTENERS_MAX];
    size_t listener_count;
    struct tls_use uses[LISTENERS_MAX + 2];
    size_t use_count;
    struct dialer *to_brokers, *to_controllers, *to_seeds, *to_own_controller;
    struct guarded_listener *implied; /* NULL: there is none, or it demands nothing */
    bool meets_others;                /* other nodes connect to an implied listener that has TLS or SASL */
    const char *obstacle;             /* what must happen before that listener demands them; NULL: it does */
    char *reason; /* while it is created */
};

/* Sets the reason, and returns false. */
bool security_refuse(struct node_security *security, const char *listener, const char *format, ...) PRINTF_LIKE(3, 4);
/* Refuses a listener for which the setting names a Java class other than `own`, which may be NULL: it would let other people in. */
bool security_check_class(struct node_security *security, const char *listener, const char *mechanism, enum config_key key,
                          const char *own);

/* Makes `listener` the one for the node's own broker. */
void implied_guard_own_listener(struct guarded_listener *listener, const char *password);
/* After the dialer towards brokers is made. That towards the seeds gets the same TLS. */
void implied_open_dialers(struct node_security *security, const char *own_password);

/* Returns NULL, or what is wrong. *entry may be NULL. */
const char *listener_sasl_read_jaas(const struct config *config, const char *listener, enum sasl_mechanism mechanism, struct arena *arena,
                                    const struct jaas_entry **entry);
NODISCARD bool listener_sasl_open(struct guarded_listener *listener);
/* `key` is the setting that names the mechanism. */
NODISCARD bool listener_sasl_set_login(struct node_security *security, const char *listener, enum config_key key, struct dialer *dialer);

#endif
