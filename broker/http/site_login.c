#include "broker/http/site_login.h"

#include "broker/http/http_form.h"
#include "common/config/console_door.h"
#include "common/str.h"

#include <stdio.h>

#define COOKIE_NAME "skiff_session_%d" /* with the node's id, because nodes on one host share their cookies */

static bool take_login_field(struct slice value, char *into, size_t size_max)
{
    if (*into || value.n == 0 || value.n > size_max || memchr(value.p, 0, value.n)) return false;
    memcpy(into, value.p, value.n);
    return true;
}

const char *site_login_read_form(struct slice form, struct console_user *user)
{
    struct arena arena;
    bool is_good = true;
    arena_init(&arena, SIZE_MAX);
    for (struct slice name, value; http_form_next(&form, &arena, &name, &value);) {
        if (slice_equal_str(name, "user"))
            is_good &= take_login_field(value, user->name, PAGE_USER_MAX);
        else
            is_good &= slice_equal_str(name, "password") && take_login_field(value, user->password, CONSOLE_PASSWORD_MAX);
        http_wipe(value);
    }
    arena_deinit(&arena);
    return is_good && *user->name && *user->password ? NULL : "send one user of 1 to 255 bytes and one password of 1 to 511, without NUL";
}

const struct web_session *site_login_find_session(const struct config *config, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions)
{
    char name[32];
    (void)snprintf(name, sizeof name, COOKIE_NAME, config_node_id(config));
    const char *id = microhttpd()->MHD_lookup_connection_value(connection, MHD_COOKIE_KIND, name);
    const char *token = http_header(connection, SITE_TOKEN_HEADER);
    bool is_poll = http_header(connection, SITE_POLL_HEADER) != NULL;
    return web_sessions_use(sessions, slice_str(id ? id : ""), slice_str(token ? token : ""), is_poll, admin_now_ms());
}

void site_login_set_cookie(const struct config *config, struct MHD_Connection *connection, struct MHD_Response *response, const char *id)
{
    char cookie[160];
    const char *origin = http_header(connection, "Origin"); /* tells of a proxy that ends TLS */
    bool is_secure = config_console_port(config).has_tls || (origin && str_begins_with(slice_str(origin), "https://"));
    (void)snprintf(cookie, sizeof cookie, COOKIE_NAME "=%s; HttpOnly; SameSite=Strict%s%s", config_node_id(config), id ? id : "",
                   is_secure ? "; Secure" : "", id ? "" : "; Max-Age=0");
    (void)microhttpd()->MHD_add_response_header(response, "Set-Cookie", cookie);
}
