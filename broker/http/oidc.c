#include "broker/http/oidc.h"

#include "common/base64.h"
#include "common/config/listener_settings.h"
#include "common/io/io.h"
#include "common/jansson_library.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/store/service_http.h"
#include "common/str.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#define RESPONSE_BYTES_MAX (256 << 10)
#define ENDPOINTS_FRESH_MS 600000
#define STOP_CHECK_US      100000
#define RANDOM_BYTES       32
#define URL_BYTES_MAX      1024

static const struct login_verdict GOES_ON = {HTTP_OK, ""};

struct oidc_endpoints {
    char authorization[URL_BYTES_MAX], token[URL_BYTES_MAX];
    int64_t until_ms;
};

struct oidc {
    const struct site_node *node;
    const char *issuer;
    const struct tls_options *trust;
    pthread_mutex_t mutex;
    struct oidc_endpoints endpoints; /* under the mutex */
};

/* Visits of one session run at the same time, and an issuer may take a refresh token only once. So one renews while the others wait. */
struct oidc_grant {
    atomic_size_t references;
    pthread_mutex_t mutex;
    char *refresh_token; /* NULL: there is none */
    int64_t expiry_ms;
    struct login_verdict failure; /* of the last renewal */
    int64_t failed_ms;
};

/* ---- requests to the issuer ---- */

struct issuer_call {
    struct env_download download;
    struct env_timer stop_check;
    struct question_gate *gate;
    struct io *io;
    json_t *response;
    char reason[TLS_REASON_MAX];
};

static void on_issuer_response(struct env_download *download, struct slice body, const char *reason, int64_t)
{
    struct issuer_call *call = CONTAINER_OF(download, struct issuer_call, download);
    if (!slice_is_null(body)) call->response = jansson()->json_loadb((const char *)body.p, body.n, 0, NULL);
    (void)snprintf(call->reason, sizeof call->reason, "%s", slice_is_null(body) ? reason : "its response is no JSON");
    io_stop(call->io);
}

/* A node that stops does not wait for a slow issuer. */
static void on_stop_check(struct env_timer *timer, int64_t now_us)
{
    struct issuer_call *call = CONTAINER_OF(timer, struct issuer_call, stop_check);
    if (gate_is_closed(call->gate))
        io_stop(call->io);
    else
        env_timer_set(io_env(call->io), timer, now_us + STOP_CHECK_US);
}

/* The caller has set the URL of the download, and the form and header of a POST. */
static void call_issuer(const struct oidc *oidc, struct issuer_call *call)
{
    struct logger logger = io_stderr_logger(LOG_ERROR);
    call->download.trust = *oidc->trust;
    call->download.bytes_max = RESPONSE_BYTES_MAX;
    call->download.done = on_issuer_response;
    call->gate = oidc->node->gate;
    call->io = io_try_create(&logger);
    (void)snprintf(call->reason, sizeof call->reason, "this node is stopping, or has too many open files");
    if (!call->io) return;
    struct env *env = io_env(call->io);
    env_timer_init(&call->stop_check, on_stop_check);
    env_timer_set(env, &call->stop_check, env_now_us(env) + STOP_CHECK_US);
    env_download(env, &call->download);
    io_run(call->io);
    env_timer_clear(env, &call->stop_check);
    io_destroy(call->io);
}

/* Empty if the response has no such text. */
static const char *issuer_text(const struct issuer_call *call, const char *name)
{
    const char *text = jansson()->json_string_value(jansson()->json_object_get(call->response, name));
    return text ? text : "";
}

static void end_issuer_call(struct issuer_call *call)
{
    if (call->response) jansson()->json_delete(call->response);
}

/* ---- discovery ---- */

static bool take_endpoint(const struct oidc *oidc, const char *url, char into[static URL_BYTES_MAX])
{
    bool may_lack_tls = str_begins_with(slice_str(oidc->issuer), "http://");
    bool is_allowed = str_begins_with(slice_str(url), "https://") || (may_lack_tls && str_begins_with(slice_str(url), "http://"));
    return is_allowed && snprintf(into, URL_BYTES_MAX, "%s", url) < URL_BYTES_MAX;
}

static struct login_verdict discover_endpoints(const struct oidc *oidc, struct arena *arena, struct oidc_endpoints *endpoints)
{
    char checked[URL_BYTES_MAX];
    struct login_verdict verdict = GOES_ON;
    if (!take_endpoint(oidc, oidc->issuer, checked))
        return login_refuse(HTTP_UNAVAILABLE, "OpenID Connect needs a URL in sasl.oauthbearer.expected.issuer");
    const char *url = ARENA_TEXT(arena, "%s%s.well-known/openid-configuration", oidc->issuer, str_ends_with(oidc->issuer, "/") ? "" : "/");
    struct issuer_call call = {.download.url = url};
    call_issuer(oidc, &call);
    if (!call.response)
        verdict = login_refuse(HTTP_UNAVAILABLE, "%s cannot be fetched: %s", url, call.reason);
    else if (strcmp(issuer_text(&call, "issuer"), oidc->issuer) != 0 && !MUTANT("http_discovery_takes_any_issuer"))
        verdict = login_refuse(HTTP_UNAVAILABLE, "%s names another issuer than sasl.oauthbearer.expected.issuer does", url);
    else if (!take_endpoint(oidc, issuer_text(&call, "authorization_endpoint"), endpoints->authorization) ||
             !take_endpoint(oidc, issuer_text(&call, "token_endpoint"), endpoints->token))
        verdict = login_refuse(HTTP_UNAVAILABLE, "%s lacks an authorization_endpoint or a token_endpoint with https", url);
    end_issuer_call(&call);
    return verdict;
}

static struct login_verdict find_endpoints(struct oidc *oidc, struct arena *arena, struct oidc_endpoints *endpoints)
{
    pthread_mutex_lock(&oidc->mutex);
    *endpoints = oidc->endpoints;
    pthread_mutex_unlock(&oidc->mutex);
    if (admin_now_ms() < endpoints->until_ms) return GOES_ON;
    struct login_verdict verdict = discover_endpoints(oidc, arena, endpoints);
    if (*verdict.error) return verdict;
    endpoints->until_ms = admin_now_ms() + ENDPOINTS_FRESH_MS;
    pthread_mutex_lock(&oidc->mutex);
    oidc->endpoints = *endpoints;
    pthread_mutex_unlock(&oidc->mutex);
    return verdict;
}

/* ---- the way to the issuer ---- */

static const char *encoded_setting(const struct oidc *oidc, struct arena *arena, enum config_key key)
{
    const char *text = config_text(oidc->node->config, key);
    return service_http_encode(arena, text ? text : "");
}

static void put_authorization_request(const struct oidc *oidc, const char *endpoint, const char *redirect_uri,
                                      uint8_t random[2][RANDOM_BYTES], struct json *json)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct slice state = base64_encode(&arena, BASE64_URL, slice_make(random[0], RANDOM_BYTES));
    struct slice verifier = base64_encode(&arena, BASE64_URL, slice_make(random[1], RANDOM_BYTES));
    struct digest challenge = crypto_hash(DIGEST_SHA256, verifier);
    json_begin_object(json, NULL);
    json_put_text(json, "url",
                  arena_printf(&arena, "%s%cresponse_type=code&client_id=%s&scope=%s&redirect_uri=%s&state=%s&code_challenge=%s%s",
                               endpoint, strchr(endpoint, '?') ? '&' : '?', encoded_setting(oidc, &arena, CONFIG_ADMIN_HTTP_OIDC_CLIENT_ID),
                               encoded_setting(oidc, &arena, CONFIG_ADMIN_HTTP_OIDC_SCOPE), service_http_encode(&arena, redirect_uri),
                               state.p, base64_encode(&arena, BASE64_URL, digest_slice(&challenge)).p, "&code_challenge_method=S256"));
    json_put_text(json, "state", state);
    json_put_text(json, "verifier", verifier);
    json_end(json);
}

struct login_verdict oidc_begin(struct oidc *oidc, const char *redirect_uri, struct json *json)
{
    uint8_t random[2][RANDOM_BYTES];
    struct oidc_endpoints endpoints;
    if (getentropy(random, sizeof random) != 0) return login_refuse(HTTP_UNAVAILABLE, "the system gives this node no random numbers");
    LOCAL_ARENA(arena, SIZE_MAX);
    struct login_verdict verdict = find_endpoints(oidc, &arena, &endpoints);
    if (!*verdict.error) put_authorization_request(oidc, endpoints.authorization, redirect_uri, random, json);
    return verdict;
}

/* ---- tokens ---- */

static void set_refresh_token(struct oidc_grant *grant, const char *token)
{
    if (grant->refresh_token) secret_wipe(grant->refresh_token, strlen(grant->refresh_token));
    mem_free(grant->refresh_token);
    grant->refresh_token = token ? mem_strdup(token) : NULL;
}

static struct env_download describe_token_request(const struct oidc *oidc, struct arena *arena, const char *url, const char *form)
{
    const char *id = encoded_setting(oidc, arena, CONFIG_ADMIN_HTTP_OIDC_CLIENT_ID);
    const char *secret = encoded_setting(oidc, arena, CONFIG_ADMIN_HTTP_OIDC_CLIENT_SECRET);
    if (!*secret)
        return (struct env_download){
            .url = url, .form = ARENA_TEXT(arena, "%s&client_id=%s", form, id), .header = "Accept: application/json"};
    struct slice login = base64_encode(arena, BASE64_PADDED, arena_printf(arena, "%s:%s", id, secret));
    return (struct env_download){.url = url, .form = form, .header = ARENA_TEXT(arena, "Authorization: Basic %s", login.p)};
}

/* Gives `user` the name in the new token, and updates the grant. */
static struct login_verdict fetch_token(struct oidc *oidc, struct arena *arena, const char *form, struct console_user *user)
{
    struct oidc_endpoints endpoints;
    struct login_verdict verdict = find_endpoints(oidc, arena, &endpoints);
    if (*verdict.error) return verdict;
    struct issuer_call call = {.download = describe_token_request(oidc, arena, endpoints.token, form)};
    call_issuer(oidc, &call);
    if (*issuer_text(&call, "refresh_token")) set_refresh_token(user->grant, issuer_text(&call, "refresh_token"));
    if (*issuer_text(&call, "access_token"))
        verdict = login_check_token(oidc->node, issuer_text(&call, "access_token"), user, &user->grant->expiry_ms);
    else
        verdict = login_refuse(HTTP_UNAUTHORIZED, "the issuer gives no token (%s): log in again, or check the admin.http.oidc settings",
                               call.response ? "its response has no access_token" : call.reason);
    end_issuer_call(&call);
    return verdict;
}

struct login_verdict oidc_redeem(struct oidc *oidc, const char *redirect_uri, const char *code, const char *verifier,
                                 struct console_user *user)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    user->grant = mem_alloc(sizeof *user->grant);
    user->grant->references = 1;
    pthread_mutex_init(&user->grant->mutex, NULL);
    const char *form =
        ARENA_TEXT(&arena, "grant_type=authorization_code&code=%s&redirect_uri=%s&code_verifier=%s", service_http_encode(&arena, code),
                   service_http_encode(&arena, redirect_uri), service_http_encode(&arena, verifier));
    return fetch_token(oidc, &arena, form, user);
}

/* With the grant's mutex. */
static struct login_verdict refresh_grant(struct oidc *oidc, const struct console_user *user)
{
    struct oidc_grant *grant = user->grant;
    struct console_user renewed = *user;
    if (!grant->refresh_token) return login_refuse(HTTP_UNAUTHORIZED, "the issuer's token has expired: log in again");
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *form = ARENA_TEXT(&arena, "grant_type=refresh_token&refresh_token=%s", service_http_encode(&arena, grant->refresh_token));
    struct login_verdict verdict = fetch_token(oidc, &arena, form, &renewed);
    if (!*verdict.error && strcmp(renewed.name, user->name) != 0 && !MUTANT("http_renewal_changes_user"))
        verdict = login_refuse(HTTP_UNAUTHORIZED, "the issuer's new token is of another user: log in again");
    if (*verdict.error) grant->expiry_ms = 0;
    return verdict;
}

struct login_verdict oidc_renew(struct oidc *oidc, const struct console_user *user)
{
    struct oidc_grant *grant = user->grant;
    int64_t began_ms = admin_now_ms();
    struct login_verdict verdict = GOES_ON;
    pthread_mutex_lock(&grant->mutex);
    if (*grant->failure.error && grant->failed_ms >= began_ms) {
        verdict = grant->failure;
    } else if ((int64_t)time(NULL) * 1000 >= grant->expiry_ms) {
        verdict = grant->failure = refresh_grant(oidc, user);
        grant->failed_ms = admin_now_ms();
    }
    pthread_mutex_unlock(&grant->mutex);
    return verdict;
}

/* ---- life ---- */

void oidc_grant_ref(struct oidc_grant *grant)
{
    if (grant) grant->references++;
}

void oidc_grant_unref(struct oidc_grant *grant)
{
    if (!grant || --grant->references > 0) return;
    set_refresh_token(grant, NULL);
    pthread_mutex_destroy(&grant->mutex);
    mem_free(grant);
}

struct oidc *oidc_create(const struct site_node *node, const struct listener_config *listener)
{
    struct oidc *oidc = mem_alloc(sizeof *oidc);
    oidc->node = node;
    oidc->issuer =
        (const char *)config_of_listener(node->config, listener->name, "OAUTHBEARER", CONFIG_SASL_OAUTHBEARER_EXPECTED_ISSUER)->text.p;
    oidc->trust = node_security_issuer_trust(node->broker_security, listener->name);
    pthread_mutex_init(&oidc->mutex, NULL);
    return oidc;
}

void oidc_destroy(struct oidc *oidc)
{
    if (oidc) pthread_mutex_destroy(&oidc->mutex);
    mem_free(oidc);
}
