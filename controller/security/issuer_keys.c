#include "controller/security/issuer_keys.h"

#include "common/backoff.h"
#include "common/checked.h"

#define JWKS_BYTES_MAX (256 << 10)
#define HURRY_PAUSE_US 10000000 /* anybody can make up the id of a key, and must not be able to flood the issuer that way */
#define PAUSE_MS_MIN   10
#define PAUSE_MS_MAX   ((int64_t)1 << 40)

static void on_issuer_timer(struct env_timer *timer, int64_t)
{
    struct issuer_keys *keys = CONTAINER_OF(timer, struct issuer_keys, timer);
    keys->is_fetching = true;
    env_download(keys->env, &keys->download);
}

static void on_issuer_keys(struct env_download *download, struct slice body, const char *reason, int64_t now_us)
{
    struct issuer_keys *keys = CONTAINER_OF(download, struct issuer_keys, download);
    /* A download can be cut unnoticed if the server does not give its length. What is left is then no JSON object. */
    struct jwt_keys *fresh = slice_is_null(body) ? NULL : jwt_keys_create(body, &reason);
    const struct logger *logger = env_logger(keys->env);
    if (!fresh && keys->pause_ms == 0)
        log_line(logger, LOG_WARN, "oauth", "no keys from sasl.oauthbearer.jwks.endpoint.url: %s. %s", reason,
                 keys->rules->keys ? "The earlier ones stay in use" : "Clients with tokens must wait until there are some");
    if (fresh && (keys->pause_ms > 0 || !keys->rules->keys))
        log_line(logger, LOG_INFO, "oauth", "the keys of %s were fetched", keys->rules->issuer);
    if (fresh) {
        jwt_keys_destroy(keys->rules->keys);
        keys->rules->keys = fresh;
    }
    keys->is_fetching = false;
    keys->pause_ms =
        fresh ? 0 : max_i64(backoff_next((struct backoff){keys->backoff_ms, keys->backoff_max_ms}, keys->pause_ms), PAUSE_MS_MIN);
    env_timer_set(keys->env, &keys->timer, now_us + 1000 * max_i64(fresh ? keys->refresh_ms : keys->pause_ms, PAUSE_MS_MIN));
}

void issuer_keys_start(struct issuer_keys *keys)
{
    keys->refresh_ms = min_i64(keys->refresh_ms, PAUSE_MS_MAX);
    keys->backoff_max_ms = min_i64(keys->backoff_max_ms, PAUSE_MS_MAX);
    keys->download.bytes_max = JWKS_BYTES_MAX;
    keys->download.done = on_issuer_keys;
    keys->hurried_us = env_now_us(keys->env) - HURRY_PAUSE_US;
    env_timer_init(&keys->timer, on_issuer_timer);
    env_timer_set(keys->env, &keys->timer, env_now_us(keys->env));
}

bool issuer_keys_hurry(struct issuer_keys *keys)
{
    int64_t now_us = env_now_us(keys->env);
    if (keys->is_fetching || now_us - keys->hurried_us < HURRY_PAUSE_US) return keys->is_fetching;
    keys->hurried_us = now_us;
    env_timer_clear(keys->env, &keys->timer);
    on_issuer_timer(&keys->timer, now_us);
    return true;
}

void issuer_keys_stop(struct issuer_keys *keys)
{
    if (!keys->download.done) return;
    env_timer_clear(keys->env, &keys->timer);
    jwt_keys_destroy(keys->rules->keys);
}
