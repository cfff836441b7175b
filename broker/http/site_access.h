/* Who may use which route of the site. A visitor with a login may use all, because the brokers check that user's ACLs. Without one, a
 * worker has the rights of admin.http.command.config, so the settings decide. Read-only after site_access_init(). */
#ifndef SKIFF_BROKER_HTTP_SITE_ACCESS_H
#define SKIFF_BROKER_HTTP_SITE_ACCESS_H

#include "broker/http/page_order.h"
#include "common/config/console_door.h"
#include "common/json.h"

struct site_access {
    enum page_access records;
    bool allows_changes;
    bool is_secured; /* so that a visitor without a login must not see ACLs, users and settings */
    struct console_door doors[CONSOLE_METHOD_COUNT];
    bool has_login;
    const char *login_refusal; /* of the first door that has one, or NULL */
    bool has_metrics;          /* on the same port */
    bool requires_login;       /* admin.http.login=required */
    bool shuts_out_guest;      /* the brokers would not let a worker without a login in */
};

void site_access_init(struct site_access *access, const struct config *config, const struct listeners *listeners);
/* NULL, or why a visitor without a login is refused. */
const char *site_access_refusal(const struct site_access *access, enum page_need need);
/* NULL, or why nobody can log in this way. */
const char *site_access_login_refusal(const struct site_access *access, enum console_method method);
/* Writes the members of GET /session. `user` is NULL without a login. */
void site_access_describe(const struct site_access *access, const char *user, struct json *json);

#endif
