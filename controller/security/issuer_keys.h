/* Keeps the public keys of an issuer of tokens up to date. If they cannot be fetched, the last ones stay. One owner thread. */
#ifndef SKIFF_CONTROLLER_SECURITY_ISSUER_KEYS_H
#define SKIFF_CONTROLLER_SECURITY_ISSUER_KEYS_H

#include "common/env.h"
#include "proto/auth/jwt.h"

struct issuer_keys {
    /* In. */
    struct env *env;
    struct env_download download; /* its url and its trust */
    struct jwt_rules *rules;      /* gets the keys */
    int64_t refresh_ms, backoff_ms, backoff_max_ms;
    /* Its own. */
    struct env_timer timer;
    int64_t pause_ms; /* after the last failure; 0: the last try succeeded */
    int64_t hurried_us;
    bool is_fetching;
};

void issuer_keys_start(struct issuer_keys *keys);
/* A token names a key that is not there. Returns whether newer keys are on their way. */
bool issuer_keys_hurry(struct issuer_keys *keys);
/* To be called when the env runs no operation any more. Does nothing if it was never started. */
void issuer_keys_stop(struct issuer_keys *keys);

#endif
