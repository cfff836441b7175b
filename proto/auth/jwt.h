/* Checks signed JSON Web Tokens (RFC 7519) against the public keys of their issuer (RFC 7517). One owner thread. */
#ifndef SKIFF_PROTO_AUTH_JWT_H
#define SKIFF_PROTO_AUTH_JWT_H

#include "common/arena.h"

struct jwt_keys;
/* Reads a JWKS document, and passes over keys that cannot verify a signature. NULL: *wrong says why there is none. */
struct jwt_keys *jwt_keys_create(struct slice json, const char **wrong);
void jwt_keys_destroy(struct jwt_keys *keys);

struct jwt_rules {
    struct jwt_keys *keys;
    const char *issuer, *audiences /* separated by commas */, *audience_claim, *subject_claim;
    int64_t clock_skew_s;
};
struct jwt_verdict {
    const char *wrong; /* NULL: the token is good */
    bool lacks_key;    /* it names a key that the set does not have */
    struct slice subject;
    int64_t expiry_ms;
};
/* The subject is in the arena. */
struct jwt_verdict jwt_verify(const struct jwt_rules *rules, struct slice token, int64_t wall_ms, struct arena *arena);

#endif
