/* How a login travels between browser and node: first in a form, and then as a cookie and a header. No state. */
#ifndef SKIFF_BROKER_HTTP_SITE_LOGIN_H
#define SKIFF_BROKER_HTTP_SITE_LOGIN_H

#include "broker/http/oidc.h"
#include "broker/http/server.h"
#include "broker/http/site_limits.h"
#include "broker/http/web_sessions.h"

#define SITE_TOKEN_HEADER "X-Skiff-Token"
#define SITE_POLL_HEADER  "X-Skiff-Poll"
#define SITE_OIDC_PATH    "/session/oidc" /* tells the browser where to log in */

/* POST /session, POST SITE_OIDC_PATH, or a request for a token of the catalog. */
struct login_attempt {
    uint8_t form[SMALL_BODY_BYTES_MAX];
    bool only_begins;
    bool is_for_catalog;     /* an OAuth request, whose client is a user with a password */
    const char *certificate; /* the subject of the visitor's own, or NULL */
    char method[16], redirect_uri[1024], code[4096], verifier[129];
    struct writer answer; /* if it only begins */
};
/* Takes the method, and a name and a password, into `user`. Returns NULL, or what is wrong. */
const char *site_login_read_form(struct login_attempt *attempt, size_t size, struct console_user *user);
/* The same for the catalog. `authorization` is the header, or NULL. */
const char *site_login_read_client(struct login_attempt *attempt, size_t size, const char *authorization, struct console_user *user);
/* On the visit's thread. `oidc` may be NULL unless that is the method. */
struct login_verdict site_login_try(const struct site_node *node, struct oidc *oidc, struct login_attempt *attempt,
                                    struct console_user *user);
/* NULL is a no-op. */
void site_login_destroy(struct login_attempt *attempt);

/* NULL: the request belongs to no session. One that has begun with a certificate needs it for each request. */
const struct web_session *site_login_find_session(const struct config *config, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions);
/* The token in this header, which may be NULL. Null: it has none. */
struct slice site_login_bearer(const char *authorization);
/* `id` NULL removes the cookie. */
void site_login_set_cookie(const struct config *config, struct MHD_Connection *connection, struct MHD_Response *response, const char *id);

#endif
