/* Checks a login against the users of the listener that the console stands for, and before each request whether it still holds. These
 * functions wait for the node's loops. Any thread. */
#ifndef SKIFF_BROKER_HTTP_LOGIN_CHECK_H
#define SKIFF_BROKER_HTTP_LOGIN_CHECK_H

#include "broker/http/site_node.h"
#include "common/config/console_door.h"

#define CONSOLE_PASSWORD_MAX 511

struct console_user {
    char name[PAGE_USER_MAX + 1];           /* the principal without "User:" */
    const struct listener_config *listener; /* that knows the user */
    enum console_method method;
    bool relies_on_certificate; /* which the console has checked in the listener's place */
    struct digest subject;      /* after a login with a certificate: a hash of its subject */
    struct oidc_grant *grant;   /* after one with OpenID Connect. A session and each of its visits have a reference. */
    enum sasl_mechanism mechanism;
    struct digest account; /* of SCRAM: a hash of the user's key under the node's login_key; it changes with the password */
    bool is_of_catalog;    /* known by a token of the catalog, which may be older than this process */
    /* Only until it is checked. */
    char password[CONSOLE_PASSWORD_MAX + 1];
};

struct login_verdict {
    enum http_status status;
    char error[CONFIG_LINE_MAX]; /* empty: the user gets in */
};
struct login_verdict login_refuse(enum http_status status, const char *format, ...) PRINTF_LIKE(2, 3);

/* `user` has the name, the listener and the password, and gets the rest. The check wipes the password. */
struct login_verdict login_check_password(const struct site_node *node, struct console_user *user);
/* These two get only the listener. The token is an access token, and *expiry_ms its end by the wall clock. */
struct login_verdict login_check_certificate(const struct site_node *node, const char *subject, struct console_user *user);
struct login_verdict login_check_token(const struct site_node *node, const char *token, struct console_user *user, int64_t *expiry_ms);
struct login_verdict login_check_standing(const struct site_node *node, struct console_user *user);

#endif
