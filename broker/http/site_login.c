#include "broker/http/site_login.h"

#include "broker/http/http_form.h"
#include "common/array.h"
#include "common/base64.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>
#include <strings.h>

#define COOKIE_NAME "skiff_session_%d" /* with the node's id, because nodes on one host share their cookies */

/* ---- the form ---- */

static bool take_login_field(struct login_attempt *attempt, struct console_user *user, struct slice name, struct slice value)
{
    const struct {
        const char *name;
        char *into;
        size_t size;
    } fields[] = {{"user", user->name, sizeof user->name},
                  {"password", user->password, sizeof user->password},
                  {"method", attempt->method, sizeof attempt->method},
                  {"redirect_uri", attempt->redirect_uri, sizeof attempt->redirect_uri},
                  {"code", attempt->code, sizeof attempt->code},
                  {"verifier", attempt->verifier, sizeof attempt->verifier}};
    for (size_t i = 0; i < ARRAY_COUNT(fields); i++) {
        if (!slice_equal_str(name, fields[i].name)) continue;
        if (*fields[i].into || value.n == 0 || value.n >= fields[i].size || memchr(value.p, 0, value.n)) return false;
        memcpy(fields[i].into, value.p, value.n);
        return true;
    }
    return false;
}

static const char *check_login_fields(const struct login_attempt *attempt, const struct console_user *user, bool are_good)
{
    if (user->method == CONSOLE_PASSWORD)
        return are_good && *user->name && *user->password ? NULL
                                                          : "send one user of 1 to 255 bytes and one password of 1 to 511, without NUL";
    are_good &= !*user->name && !*user->password;
    if (attempt->only_begins) return are_good && *attempt->redirect_uri ? NULL : "send one redirect_uri";
    if (user->method == CONSOLE_OIDC)
        return are_good && *attempt->redirect_uri && *attempt->code && *attempt->verifier ? NULL : "send redirect_uri, code and verifier";
    return are_good && user->method == CONSOLE_CERTIFICATE ? NULL : "the method is password, oidc, or certificate without other fields";
}

const char *site_login_read_form(struct login_attempt *attempt, size_t size, struct console_user *user)
{
    bool are_good = true;
    LOCAL_ARENA(arena, SIZE_MAX);
    for (struct slice form = slice_make(attempt->form, size), name, value; http_form_next(&form, &arena, &name, &value);) {
        are_good &= take_login_field(attempt, user, name, value);
        http_wipe(value);
    }
    user->method = attempt->only_begins ? CONSOLE_OIDC : CONSOLE_PASSWORD;
    while (*attempt->method && user->method < CONSOLE_METHOD_COUNT && strcmp(attempt->method, console_method_name(user->method)) != 0)
        user->method++;
    return check_login_fields(attempt, user, are_good && (!attempt->only_begins || !*attempt->method));
}

/* Null unless the header has this scheme. */
static struct slice credentials_of(const char *authorization, const char *scheme)
{
    size_t size = strlen(scheme);
    bool has_scheme = authorization && strncasecmp(authorization, scheme, size) == 0 && authorization[size] == ' ';
    return has_scheme ? str_trim(slice_str(authorization + size)) : SLICE_NULL;
}

/* The grant type does not matter: Iceberg's Java client renews a token by an exchange, for which it sends its credentials again. */
const char *site_login_read_client(struct login_attempt *attempt, size_t size, const char *authorization, struct console_user *user)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct slice basic = credentials_of(authorization, "Basic"), name = SLICE_NULL, value;
    struct slice both = basic.p ? base64_decode(&arena, BASE64_PADDED, basic) : basic, password = both;
    if (both.p && str_split(&password, ':', &name) && password.p && take_login_field(attempt, user, SLICE_LITERAL("user"), name))
        (void)take_login_field(attempt, user, SLICE_LITERAL("password"), password);
    if (both.p) http_wipe(both);
    for (struct slice form = slice_make(attempt->form, size); http_form_next(&form, &arena, &name, &value); http_wipe(value)) {
        if (slice_equal_str(name, "client_id")) (void)take_login_field(attempt, user, SLICE_LITERAL("user"), value);
        if (slice_equal_str(name, "client_secret")) (void)take_login_field(attempt, user, SLICE_LITERAL("password"), value);
    }
    user->method = CONSOLE_PASSWORD;
    return *user->name && *user->password ? NULL : "send a Kafka user as client_id, and that user's password as client_secret";
}

struct login_verdict site_login_try(const struct site_node *node, struct oidc *oidc, struct login_attempt *attempt,
                                    struct console_user *user)
{
    if (user->method == CONSOLE_PASSWORD) return login_check_password(node, user);
    if (attempt->only_begins) return oidc_begin(oidc, attempt->redirect_uri, &(struct json){.buffer = &attempt->answer});
    if (user->method == CONSOLE_OIDC) return oidc_redeem(oidc, attempt->redirect_uri, attempt->code, attempt->verifier, user);
    if (attempt->certificate) return login_check_certificate(node, attempt->certificate, user);
    return login_refuse(HTTP_UNAUTHORIZED, "this connection has no client certificate, or only that of a proxy");
}

void site_login_destroy(struct login_attempt *attempt)
{
    if (!attempt) return;
    writer_deinit(&attempt->answer);
    secret_wipe(attempt, sizeof *attempt);
    mem_free(attempt);
}

/* ---- the cookie ---- */

static bool has_certificate_of(struct MHD_Connection *connection, const struct console_user *user)
{
    const char *subject = http_connection_certificate(connection);
    struct digest hash = subject ? crypto_hash(DIGEST_SHA256, slice_str(subject)) : (struct digest){0};
    return secret_equal(digest_slice(&hash), digest_slice(&user->subject));
}

const struct web_session *site_login_find_session(const struct config *config, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions)
{
    char name[32];
    (void)snprintf(name, sizeof name, COOKIE_NAME, config_node_id(config));
    const char *id = microhttpd()->MHD_lookup_connection_value(connection, MHD_COOKIE_KIND, name);
    const char *token = http_header(connection, SITE_TOKEN_HEADER);
    bool is_poll = http_header(connection, SITE_POLL_HEADER) != NULL;
    const struct web_session *session =
        web_sessions_use(sessions, slice_str(id ? id : ""), slice_str(token ? token : ""), is_poll, admin_now_ms());
    if (!session || MUTANT("http_session_needs_no_certificate")) return session;
    return session->user.method != CONSOLE_CERTIFICATE || has_certificate_of(connection, &session->user) ? session : NULL;
}

struct slice site_login_bearer(const char *authorization) { return credentials_of(authorization, "Bearer"); }

void site_login_set_cookie(const struct config *config, struct MHD_Connection *connection, struct MHD_Response *response, const char *id)
{
    char cookie[160];
    const char *origin = http_header(connection, "Origin"); /* tells of a proxy that ends TLS */
    bool is_secure = config_console_port(config).has_tls || (origin && str_begins_with(slice_str(origin), "https://"));
    (void)snprintf(cookie, sizeof cookie, COOKIE_NAME "=%s; HttpOnly; SameSite=Strict%s%s", config_node_id(config), id ? id : "",
                   is_secure && !MUTANT("http_cookie_lacks_secure") ? "; Secure" : "", id ? "" : "; Max-Age=0");
    (void)microhttpd()->MHD_add_response_header(response, "Set-Cookie", cookie);
}
