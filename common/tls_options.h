/* What one end of TLS connections presents and demands. Plain data. */
#ifndef SKIFF_COMMON_TLS_OPTIONS_H
#define SKIFF_COMMON_TLS_OPTIONS_H

#include <stdbool.h>

#define TLS_REASON_MAX 400

/* TEXT(id): each has the meaning of the setting CONFIG_SSL_id. */
/* clang-format off */
#define TLS_TEXTS(TEXT) \
    TEXT(KEYSTORE_LOCATION) TEXT(KEYSTORE_PASSWORD) TEXT(KEY_PASSWORD) TEXT(KEYSTORE_KEY) TEXT(KEYSTORE_CERTIFICATE_CHAIN) \
    TEXT(TRUSTSTORE_LOCATION) TEXT(TRUSTSTORE_PASSWORD) TEXT(TRUSTSTORE_CERTIFICATES) TEXT(ENABLED_PROTOCOLS) TEXT(CIPHER_SUITES)
/* clang-format on */
enum tls_text {
#define TLS_TEXT_ID(id) TLS_##id,
    TLS_TEXTS(TLS_TEXT_ID) TLS_TEXT_COUNT
};

enum tls_client_auth { TLS_CLIENT_AUTH_NONE, TLS_CLIENT_AUTH_REQUESTED, TLS_CLIENT_AUTH_REQUIRED };

struct tls_options {
    const char *name;                  /* for log lines: "listener SSL" */
    const char *texts[TLS_TEXT_COUNT]; /* NULL: not set */
    bool is_server;
    bool is_for_nodes;                          /* nodes connect to this server with stores like its own */
    const char *advertised_host;                /* a new server warns if its certificate lacks it; may be NULL */
    enum tls_client_auth client_auth;           /* of a server */
    bool checks_host;                           /* a client demands a certificate for the host that it has dialed */
    bool allows_dn_changes, allows_san_changes; /* when the own certificate is replaced */
    bool is_of_start;                           /* the node has stored these options before its start, so the names may change */
};

#endif
