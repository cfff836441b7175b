/* How a login travels: as a cookie and a header between browser and node, and in the order between node and worker. Read-only after
 * site_login_init(). */
#ifndef SKIFF_BROKER_HTTP_SITE_LOGIN_H
#define SKIFF_BROKER_HTTP_SITE_LOGIN_H

#include "broker/http/server.h"
#include "broker/http/web_sessions.h"
#include "common/config/listeners.h"
#include "common/writer.h"

#define SITE_TOKEN_HEADER "X-Skiff-Token"
#define SITE_POLL_HEADER  "X-Skiff-Poll"

struct site_login {
    char cookie_name[32]; /* has the node's id, because nodes on one host share their cookies */
    bool is_https;
    /* The listener for logins. */
    char host[HOST_MAX + 1];
    uint16_t port;
    uint32_t mechanisms;
    bool has_tls, checks_host;
    struct writer tls_texts; /* as an order has them */
};

void site_login_init(struct site_login *login, const struct config *config, const struct listeners *listeners, uint16_t port);
void site_login_deinit(struct site_login *login);
/* NULL: the request belongs to no session. */
const struct web_session *site_login_find_session(const struct site_login *login, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions);
/* `id` NULL removes the cookie. */
void site_login_set_cookie(const struct site_login *login, struct MHD_Connection *connection, struct MHD_Response *response,
                           const char *id);
/* Lets the worker act as this user. With NULL, it is to try a login. */
void site_login_fill_order(const struct site_login *login, const struct page_login *user, struct page_order *order);
/* Names the broker of this node, which listens on `host`. */
void site_set_order_address(struct page_order *order, const char *host, uint16_t port);

#endif
