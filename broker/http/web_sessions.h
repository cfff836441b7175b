/* The console's sessions. Times are arguments. One owner thread: libmicrohttpd's.
 *
 * A session has two secrets. The id is an HttpOnly cookie, which scripts cannot read. The token is a header that only the page's own
 * origin knows: it stops forged requests, and makes the cookie useless to other ports of the same host, which browsers also send it to. */
#ifndef SKIFF_BROKER_HTTP_WEB_SESSIONS_H
#define SKIFF_BROKER_HTTP_WEB_SESSIONS_H

#include "broker/http/login_check.h"

#define SESSIONS_MAX         256
#define SESSIONS_OF_USER_MAX 16
#define SESSION_IDLE_MS      (INT64_C(60) * 60 * 1000)
#define SESSION_LIFETIME_MS  (12 * SESSION_IDLE_MS)
#define SESSION_SECRET_CHARS 32

struct web_session {
    char id[SESSION_SECRET_CHARS + 1], token[SESSION_SECRET_CHARS + 1];
    struct console_user user;
    int64_t began_ms, used_ms;
};
/* Zero at the start. */
struct web_sessions {
    struct web_session *at[SESSIONS_MAX];
};

/* Beyond a limit it ends the least recently used session: one of the same user, if that user is at the limit. */
const struct web_session *web_sessions_begin(struct web_sessions *sessions, const struct console_user *user, int64_t now_ms);
/* NULL: there is none with both secrets, or it has expired. The pointer is valid until the next call. A request
 * that the page repeats by itself is a poll, and leaves the session idle. */
const struct web_session *web_sessions_use(struct web_sessions *sessions, struct slice id, struct slice token, bool is_poll,
                                           int64_t now_ms);
/* Takes what a request has learnt of its user, if the session still exists. */
void web_sessions_update(struct web_sessions *sessions, const char *id, const struct console_user *user);
/* `id` may be the session's own. */
void web_sessions_end(struct web_sessions *sessions, const char *id);
void web_sessions_deinit(struct web_sessions *sessions);

#endif
