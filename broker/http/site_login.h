/* How a login travels between browser and node: first in a form, and then as a cookie and a header. No state. */
#ifndef SKIFF_BROKER_HTTP_SITE_LOGIN_H
#define SKIFF_BROKER_HTTP_SITE_LOGIN_H

#include "broker/http/server.h"
#include "broker/http/web_sessions.h"

#define SITE_TOKEN_HEADER "X-Skiff-Token"
#define SITE_POLL_HEADER  "X-Skiff-Poll"

/* Takes the name and the password from the body of POST /session. Returns NULL, or what is wrong. */
const char *site_login_read_form(struct slice form, struct console_user *user);
/* NULL: the request belongs to no session. */
const struct web_session *site_login_find_session(const struct config *config, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions);
/* `id` NULL removes the cookie. */
void site_login_set_cookie(const struct config *config, struct MHD_Connection *connection, struct MHD_Response *response, const char *id);

#endif
