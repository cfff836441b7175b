/* What a listener demands of its clients before it serves them: TLS, SASL or both. The owner of the server fills it in. One owner thread.
 */
#ifndef SKIFF_PROTO_NET_GATE_H
#define SKIFF_PROTO_NET_GATE_H

#include "common/env.h"
#include "common/list.h"
#include "proto/auth/principal_rules.h"
#include "proto/auth/sasl.h"

struct connection;

struct gate {
    struct env_tls *tls;                      /* NULL: no TLS */
    struct principal_rules *principal_rules;  /* with TLS */
    const struct sasl_rules *sasl;            /* NULL: no SASL */
    bool is_tls_optional, is_sasl_optional;   /* ssl.transition, sasl.transition */
    bool was_optional;                        /* one of them has been, so some connections may lack TLS or SASL */
    bool ends_early_connections;              /* those that were opened before this was set end at their next request */
    int32_t stranger_frame_bytes_max;         /* sasl.server.max.receive.size */
    int64_t failure_delay_ms;                 /* connection.failed.authentication.delay.ms */
    int64_t session_ms[SASL_MECHANISM_COUNT]; /* connections.max.reauth.ms; 0: no end */
    /* Optional. A client has failed to authenticate. `user` is whom it claimed to be, and may be empty. */
    void (*on_refused)(struct gate *gate, const struct connection *connection, struct slice user, const char *reason);
    uint64_t accepted_count, refused_count;
    uint64_t lenient_count; /* connections that got in without TLS or SASL, because that is optional */
    struct log_limit lenient_lines;
    struct list lenient_nodes; /* see gate_note_node() */
};

/* Tells that a node uses the connection. If it has come through this gate without TLS or SASL, it is in lenient_nodes until it closes. */
void gate_note_node(struct gate *gate, struct connection *connection);
/* The peer of the first of those, or NULL. */
const char *gate_lenient_node(const struct gate *gate);

#endif
