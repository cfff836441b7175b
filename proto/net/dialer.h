/* How a node or a tool opens channels to one kind of listener: with TLS, with SASL, or with both. One owner thread. */
#ifndef SKIFF_PROTO_NET_DIALER_H
#define SKIFF_PROTO_NET_DIALER_H

#include "common/env.h"
#include "common/log_limit.h"
#include "proto/auth/sasl.h"

struct dialer {
    struct env *env;
    struct env_tls *tls;              /* NULL: no TLS. The owner creates and destroys it. */
    const char *tls_name;             /* what the certificate must name, read when a channel opens; NULL: the host that is dialed */
    struct sasl_login login;          /* user NULL: no SASL. The owner keeps the texts. */
    bool may_fall_back;               /* a channel whose TLS or login fails connects again without either */
    uint32_t fallen_back_count;       /* of the channels that are open */
    char failure[2 * TLS_REASON_MAX]; /* the last one, in words; it is also logged as a warning */
    struct log_limit log_limit;
};

/* Takes name and password from a JAAS entry, which may be NULL. Returns NULL, or what is missing. */
const char *dialer_set_login(struct dialer *dialer, enum sasl_mechanism mechanism, const struct jaas_entry *entry);
/* The same for GSSAPI. `service` is sasl.kerberos.service.name, or NULL. */
const char *dialer_set_kerberos(struct dialer *dialer, const struct jaas_entry *entry, const char *service);

#endif
