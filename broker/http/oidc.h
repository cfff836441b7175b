/* The console as a client of OpenID Connect: the authorization code flow with PKCE, at the issuer of a listener's OAUTHBEARER tokens. The
 * listener's own rules judge each access token, so the login is as strong as there, and has the same principal.
 *
 * The browser keeps the state and the verifier of a login under way, so that strangers leave nothing in the node. The functions wait for
 * the issuer. Any thread. */
#ifndef SKIFF_BROKER_HTTP_OIDC_H
#define SKIFF_BROKER_HTTP_OIDC_H

#include "broker/http/login_check.h"
#include "common/json.h"

struct oidc;
/* Contacts nobody yet. `node` outlives it. */
struct oidc *oidc_create(const struct site_node *node, const struct listener_config *listener);
/* NULL is a no-op. */
void oidc_destroy(struct oidc *oidc);

/* Writes an object with the `url` to which the browser goes, and the `state` and `verifier` that it keeps. */
struct login_verdict oidc_begin(struct oidc *oidc, const char *redirect_uri, struct json *json);
/* Gives `user` its name and its grant. */
struct login_verdict oidc_redeem(struct oidc *oidc, const char *redirect_uri, const char *code, const char *verifier,
                                 struct console_user *user);
/* A listener ends a connection with its token. So does this a session, unless the issuer gives a new token for the same user. */
struct login_verdict oidc_renew(struct oidc *oidc, const struct console_user *user);

/* Both take NULL. */
void oidc_grant_ref(struct oidc_grant *grant);
void oidc_grant_unref(struct oidc_grant *grant);

#endif
