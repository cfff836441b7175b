/* The console's sessions, and the limit on guessing passwords. Times are arguments. One owner thread: libmicrohttpd's.
 *
 * A session has two secrets. The id is an HttpOnly cookie, which scripts cannot read. The token is a header that only the page's own
 * origin knows: it stops forged requests, and makes the cookie useless to other ports of the same host, which browsers also send it to. */
#ifndef SKIFF_BROKER_HTTP_WEB_SESSIONS_H
#define SKIFF_BROKER_HTTP_WEB_SESSIONS_H

#include "broker/http/page_order.h"
#include "common/slice.h"

#define SESSIONS_MAX          256
#define SESSIONS_OF_USER_MAX  16
#define SESSION_IDLE_MS       (INT64_C(60) * 60 * 1000)
#define SESSION_LIFETIME_MS   (12 * SESSION_IDLE_MS)
#define SESSION_SECRET_CHARS  32
#define LOGIN_BURST           10 /* failed logins of one address, after which it gets one try in each interval */
#define LOGIN_INTERVAL_MS     INT64_C(6000)
#define LOGIN_ADDRESS_BUCKETS 256

struct web_session {
    char id[SESSION_SECRET_CHARS + 1], token[SESSION_SECRET_CHARS + 1];
    struct page_login login;
    int64_t began_ms, used_ms;
};
/* Zero at the start. */
struct web_sessions {
    struct web_session *at[SESSIONS_MAX];
    int64_t paid_until_ms[LOGIN_ADDRESS_BUCKETS];
};

/* Beyond a limit it ends the least recently used session: one of the same user, if that user is at the limit. */
const struct web_session *web_sessions_begin(struct web_sessions *sessions, const struct page_login *login, int64_t now_ms);
/* NULL: there is none with both secrets, or it has expired. The pointer is valid until the next call. */
const struct web_session *web_sessions_use(struct web_sessions *sessions, struct slice id, struct slice token, int64_t now_ms);
/* `id` may be the session's own. */
void web_sessions_end(struct web_sessions *sessions, const char *id);
void web_sessions_deinit(struct web_sessions *sessions);

/* Counts a login as failed before it is tried, so that parallel ones count too. Returns 0, or how long the address has to wait. */
int64_t web_sessions_charge_login(struct web_sessions *sessions, const char *address, int64_t now_ms);
/* Takes back the charge for a login that was no wrong guess. */
void web_sessions_refund_login(struct web_sessions *sessions, const char *address);

#endif
