/* The tokens of the table catalog. The node signs them and keeps no list, so they outlast its restart: Iceberg's Java client does not log
 * in again when its token is refused. A token ends early if its user's password or the listener's demands change. Any thread. */
#ifndef SKIFF_BROKER_HTTP_CATALOG_TOKEN_H
#define SKIFF_BROKER_HTTP_CATALOG_TOKEN_H

#include "broker/http/login_check.h"

#define CATALOG_TOKEN_LIFETIME_S (INT64_C(12) * 60 * 60)

/* For a user who has just logged in with a password. `now_s` is the wall clock. */
struct slice catalog_token_write(const struct site_node *node, const struct console_user *user, int64_t now_s, struct arena *arena);
/* `door` is the one for passwords, and the node's key must be set. After true, login_check_standing() must still check the user. */
bool catalog_token_read(const struct site_node *node, const struct console_door *door, struct slice token, int64_t now_s,
                        struct console_user *user);

#endif
