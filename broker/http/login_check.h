/* Checks a login against the users of the listener that the console stands for, and before each request whether it still holds. These
 * functions wait for the node's loops. Any thread. */
#ifndef SKIFF_BROKER_HTTP_LOGIN_CHECK_H
#define SKIFF_BROKER_HTTP_LOGIN_CHECK_H

#include "broker/http/site_node.h"

#define CONSOLE_PASSWORD_MAX 511

struct console_user {
    char name[PAGE_USER_MAX + 1];           /* the principal without "User:" */
    const struct listener_config *listener; /* that knows the user */
    enum sasl_mechanism mechanism;
    struct digest account; /* of SCRAM: a hash of the user's key, which changes with the password */
    /* Kept only below SKIFF_LEVEL_ACT_AS, where brokers know a user by nothing else. */
    char password[CONSOLE_PASSWORD_MAX + 1];
};

struct login_verdict {
    enum http_status status;
    const char *error; /* NULL: the user gets in */
};

/* `user` has the name, the listener and the password, and gets the rest. */
struct login_verdict login_check_password(const struct site_node *node, struct console_user *user);
/* Wipes the password if the brokers do not need it. */
struct login_verdict login_check_standing(const struct site_node *node, struct console_user *user);

#endif
