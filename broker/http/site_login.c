#include "broker/http/site_login.h"

#include "broker/http/question.h"
#include "common/config/console_door.h"
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/str.h"
#include "proto/auth/sasl.h"

#include <stdio.h>

struct listener_lookup {
    const struct config *config;
    const char *name;
};

static const char *find_login_tls_setting(const void *user, enum config_key key)
{
    const struct listener_lookup *lookup = user;
    return (const char *)config_of_listener(lookup->config, lookup->name, NULL, key)->text.p;
}

/* The worker trusts what the listener trusts, as a broker does that dials another. It gets the node's key only if it has to show one. */
static void describe_login_listener(struct site_login *login, const struct config *config, const struct listener_config *listener,
                                    struct tls_options *tls)
{
    (void)snprintf(login->host, sizeof login->host, "%s", listener->host);
    for (enum sasl_mechanism mechanism = SASL_PLAIN; mechanism <= SASL_SCRAM_SHA_512; mechanism++)
        if (config_has_mechanism(config, listener, sasl_mechanism_name(mechanism))) login->mechanisms |= 1u << mechanism;
    login->has_tls = protocol_has_tls(listener->protocol);
    if (login->has_tls) tls_options_fill(tls, find_login_tls_setting, &(struct listener_lookup){config, listener->name});
    login->checks_host = tls->checks_host;
    if (config_requires_certificate(config, listener->name)) return;
    for (enum tls_text text = TLS_KEYSTORE_LOCATION; text <= TLS_KEYSTORE_CERTIFICATE_CHAIN; text++) tls->texts[text] = NULL;
}

void site_login_init(struct site_login *login, const struct config *config, const struct listeners *listeners, uint16_t port)
{
    const struct listener_config *listener = config_console_door(config, listeners).listener;
    struct tls_options tls = {0};
    *login = (struct site_login){.is_https = config_console_port(config).has_tls, .port = port};
    (void)snprintf(login->cookie_name, sizeof login->cookie_name, "skiff_session_%d", config_node_id(config));
    if (listener) describe_login_listener(login, config, listener, &tls);
    for (size_t i = 0; i < TLS_TEXT_COUNT; i++) {
        struct slice text = slice_str(tls.texts[i] ? tls.texts[i] : "");
        writer_u32(&login->tls_texts, (uint32_t)text.n);
        writer_bytes(&login->tls_texts, text);
    }
}

void site_login_deinit(struct site_login *login) { writer_deinit(&login->tls_texts); }

const struct web_session *site_login_find_session(const struct site_login *login, struct MHD_Connection *connection,
                                                  struct web_sessions *sessions)
{
    const char *id = microhttpd()->MHD_lookup_connection_value(connection, MHD_COOKIE_KIND, login->cookie_name);
    const char *token = http_header(connection, SITE_TOKEN_HEADER);
    bool is_poll = http_header(connection, SITE_POLL_HEADER) != NULL;
    return web_sessions_use(sessions, slice_str(id ? id : ""), slice_str(token ? token : ""), is_poll, admin_now_ms());
}

void site_login_set_cookie(const struct site_login *login, struct MHD_Connection *connection, struct MHD_Response *response, const char *id)
{
    char cookie[160];
    const char *origin = http_header(connection, "Origin"); /* tells of a proxy that ends TLS */
    bool is_secure = login->is_https || (origin && str_begins_with(slice_str(origin), "https://"));
    (void)snprintf(cookie, sizeof cookie, "%s=%s; HttpOnly; SameSite=Strict%s%s", login->cookie_name, id ? id : "",
                   is_secure ? "; Secure" : "", id ? "" : "; Max-Age=0");
    (void)microhttpd()->MHD_add_response_header(response, "Set-Cookie", cookie);
}

void site_set_order_address(struct page_order *order, const char *host, uint16_t port)
{
    if (!*host || strcmp(host, "0.0.0.0") == 0) host = "127.0.0.1";
    (void)snprintf(order->host, sizeof order->host, "%s", strcmp(host, "::") == 0 ? "::1" : host);
    order->port = port;
}

void site_login_fill_order(const struct site_login *login, const struct page_login *user, struct page_order *order)
{
    site_set_order_address(order, login->host, login->port);
    order->login = user ? *user : (struct page_login){.mechanisms = login->mechanisms};
    order->has_tls = login->has_tls;
    order->checks_host = login->checks_host;
    order->access = PAGE_ACCESS_WRITE;
}
