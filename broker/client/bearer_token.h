/* A tool's token for OAUTHBEARER: from a file, or from an issuer by the client credentials grant (RFC 6749, 4.4). Any thread. */
#ifndef SKIFF_BROKER_CLIENT_BEARER_TOKEN_H
#define SKIFF_BROKER_CLIENT_BEARER_TOKEN_H

#include "common/arena.h"
#include "common/tls_options.h"

struct bearer_source {
    const char *url;
    const char *client_id, *client_secret, *scope; /* may be NULL */
    bool encodes_header;                           /* sasl.oauthbearer.header.urlencode */
    struct tls_options trust;
};
struct bearer_token {
    const char *text;
    int64_t lifetime_s;
};

/* Waits for the issuer. Returns NULL, or what is wrong, without a secret. Texts are in the arena. */
const char *bearer_token_fetch(const struct bearer_source *source, struct arena *arena, struct bearer_token *token);

#endif
