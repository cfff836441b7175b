/* Both sides of SASL GSSAPI (RFC 4752), without a security layer. The first step reads files and may ask the KDC, so it belongs to the
 * env, and runs on another thread. Owner: the env's thread. */
#ifndef SKIFF_COMMON_KERBEROS_H
#define SKIFF_COMMON_KERBEROS_H

#include "common/env.h"

#define KERBEROS_REASON_MAX 512

struct kerberos_options {
    const char *principal;    /* NULL: that of the ticket cache */
    const char *keytab;       /* NULL: a client uses a ticket cache */
    const char *ticket_cache; /* NULL: the user's */
    const char *service;      /* the first part of the servers' principals */
};

/* Valid until the next call on its exchange. */
struct kerberos_step {
    const char *failure; /* NULL: none */
    bool is_replay;      /* two logins of one user can have the same time, so the client should try again */
    struct slice reply;
    bool is_last;
    const char *client, *default_realm; /* for a server; the client has proved its name only with the last step */
};
typedef void kerberos_step_fn(void *user, const struct kerberos_step *step);

struct kerberos_exchange;
struct kerberos_ops {
    /* Whether the library is installed, and the keytab has the principal. Waits for the disk. */
    bool (*check)(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX]);
    /* Both copy their arguments, and call `done` with the first step. */
    struct kerberos_exchange *(*accept)(struct env *env, const struct kerberos_options *options, struct slice token, kerberos_step_fn *done,
                                        void *user);
    struct kerberos_exchange *(*initiate)(struct env *env, const struct kerberos_options *options, const char *host, kerberos_step_fn *done,
                                          void *user);
    /* After a step that was neither the last nor a failure. */
    const struct kerberos_step *(*step)(struct kerberos_exchange *exchange, struct slice token);
    /* At any time; `done` is not called afterwards. */
    void (*destroy)(struct kerberos_exchange *exchange);
};
/* NULL in the simulator. */
static inline const struct kerberos_ops *env_kerberos(const struct env *env) { return env->ops->kerberos; }

#endif
