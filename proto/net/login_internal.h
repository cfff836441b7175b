/* The requests with which a channel logs in. Only for channel.c. */
#ifndef SKIFF_PROTO_NET_LOGIN_INTERNAL_H
#define SKIFF_PROTO_NET_LOGIN_INTERNAL_H

#include "proto/net/channel.h"
#include "proto/net/dialer.h"

static inline bool dialer_has_login(const struct dialer *dialer) { return dialer && dialer->login.user; }
void dialer_complain(struct dialer *dialer, const char *format, ...) PRINTF_LIKE(2, 3);

struct login;
struct login *login_create(struct dialer *dialer);
/* `login` may be NULL. */
void login_destroy(struct login *login);
/* To be called next. True: the first request must wait until `done` has passed a Kerberos ticket to login_take_ticket(). */
NODISCARD bool login_requests_ticket(struct login *login, const char *peer, kerberos_step_fn *done, void *user);
/* After false the dialer has the reason. */
NODISCARD bool login_take_ticket(struct login *login, const struct kerberos_step *ticket, const char *peer);
/* Returns the body of the next request, and sets its API and version in `call`. */
struct buf *login_take_request(struct login *login, struct channel_call *call);
/* After SASL_REFUSED the dialer has the reason. With SASL_ACCEPTED *lifetime_ms is that of the session, or 0. */
enum sasl_verdict login_on_answer(struct login *login, struct slice body, const char *peer, int64_t *lifetime_ms);

#endif
