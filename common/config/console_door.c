#include "common/config/console_door.h"

#include "common/config/listener_settings.h"
#include "common/ip_text.h"
#include "common/str.h"

#include <stdio.h>

/* ---- ports ---- */

static struct http_port_config describe_http_port(const struct config *config, const char *name, enum config_key key, enum config_key tls)
{
    const struct config_value *demand = config_own_of_listener(config, name, NULL, CONFIG_SSL_CLIENT_AUTH);
    return (struct http_port_config){.name = name,
                                     .setting = config_table[key].name,
                                     .tls_setting = config_table[tls].name,
                                     .address = config->values[key].text.n > 0 ? config_text(config, key) : "",
                                     .has_tls = config_flag(config, tls),
                                     .asks_for_certificate = demand && !slice_equal_str(demand->text, "none"),
                                     .requires_certificate = config_requires_certificate(config, name)};
}

struct http_port_config config_monitoring_port(const struct config *config)
{
    return describe_http_port(config, HTTPS_LISTENER_NAME, CONFIG_ADMIN_HTTP_LISTENER, CONFIG_ADMIN_HTTP_TLS);
}

bool config_has_own_console_port(const struct config *config) { return config->values[CONFIG_ADMIN_HTTP_CONSOLE_LISTENER].text.n > 0; }

struct http_port_config config_console_port(const struct config *config)
{
    if (!config_has_own_console_port(config)) return config_monitoring_port(config);
    return describe_http_port(config, CONSOLE_LISTENER_NAME, CONFIG_ADMIN_HTTP_CONSOLE_LISTENER, CONFIG_ADMIN_HTTP_CONSOLE_TLS);
}

/* ---- the listener ---- */

static bool config_has_mechanism(const struct config *config, const struct listener_config *listener, const char *mechanism)
{
    return protocol_has_sasl(listener->protocol) &&
           str_list_has(config_of_listener(config, listener->name, NULL, CONFIG_SASL_ENABLED_MECHANISMS)->text, slice_str(mechanism));
}

static bool has_scram_users(const struct config *config, const struct listener_config *listener)
{
    return config_has_mechanism(config, listener, "SCRAM-SHA-256") || config_has_mechanism(config, listener, "SCRAM-SHA-512");
}

const char *console_method_name(enum console_method method)
{
    static const char *const NAMES[] = {[CONSOLE_PASSWORD] = "password", [CONSOLE_CERTIFICATE] = "certificate", [CONSOLE_OIDC] = "oidc"};
    return NAMES[method];
}

static bool offers_method(const struct config *config, const struct listener_config *listener, enum console_method method)
{
    struct http_port_config port = config_console_port(config);
    if (method == CONSOLE_PASSWORD) return config_has_mechanism(config, listener, "PLAIN") || has_scram_users(config, listener);
    if (method == CONSOLE_OIDC)
        return config->values[CONFIG_ADMIN_HTTP_OIDC_CLIENT_ID].text.n > 0 && config_has_mechanism(config, listener, "OAUTHBEARER");
    return port.has_tls && port.asks_for_certificate && listener->protocol == PROTOCOL_SSL &&
           !slice_equal_str(config_of_listener(config, listener->name, NULL, CONFIG_SSL_CLIENT_AUTH)->text, "none");
}

static bool is_named_for_logins(const struct config *config, const struct listener_config *listener)
{
    for (struct slice rest = config->values[CONFIG_ADMIN_HTTP_LOGIN_LISTENER].text, name; str_split(&rest, ',', &name);)
        if (listener_names_equal(str_trim(name), slice_str(listener->name))) return true;
    return false;
}

/* A proxy on the same host opens a console on loopback to others. */
static bool is_console_on_loopback(const struct config *config)
{
    struct slice host = SLICE_LITERAL("");
    uint16_t port = 0;
    char text[HOST_MAX + 1];
    if (!str_parse_host_port(slice_str(config_console_port(config).address), &host, &port)) return false;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(host));
    return is_loopback_host(text) && config->values[CONFIG_ADMIN_HTTP_TRUSTED_PROXIES].text.n == 0;
}

/* Who can reach a listener, from the widest to the narrowest. A narrow one may be weak because it is hidden, and the console would
 * expose it. A firewall often hides the one between brokers, and its users are super users. */
enum listener_reach { REACH_CLIENTS, REACH_BROKERS, REACH_THIS_HOST };

static enum listener_reach reach_of_listener(const struct config *config, const struct listeners *listeners,
                                             const struct listener_config *listener)
{
    size_t count = 0;
    if (is_loopback_host(listener->host) && !is_console_on_loopback(config)) return REACH_THIS_HOST;
    for (size_t i = 0; i < listeners->count; i++) count += !listeners->items[i].is_controller;
    return count > 1 && listener == &listeners->items[listeners->inter_broker] ? REACH_BROKERS : REACH_CLIENTS;
}

static const struct listener_config *choose_login_listener(const struct config *config, const struct listeners *listeners,
                                                           enum console_method method)
{
    bool has_names = config->values[CONFIG_ADMIN_HTTP_LOGIN_LISTENER].text.n > 0;
    const struct listener_config *found = NULL;
    for (const struct listener_config *each = listeners->items; each < listeners->items + listeners->count; each++) {
        if (each->is_controller || (has_names && !is_named_for_logins(config, each)) || !offers_method(config, each, method)) continue;
        if (!found || reach_of_listener(config, listeners, each) < reach_of_listener(config, listeners, found) ||
            (found == &listeners->items[listeners->inter_broker] && reach_of_listener(config, listeners, found) == REACH_THIS_HOST))
            found = each;
    }
    return found;
}

/* ---- its guards ---- */

bool config_console_goes_without(const struct config *config, const char *guard)
{
    return str_list_has(config->values[CONFIG_ADMIN_HTTP_LOGIN_WITHOUT].text, slice_str(guard));
}

bool config_has_same_truststore(const struct config *config, const char *one, const char *other)
{
    static const enum config_key KEYS[] = {CONFIG_SSL_TRUSTSTORE_LOCATION, CONFIG_SSL_TRUSTSTORE_CERTIFICATES};
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++)
        if (!slice_equal(config_of_listener(config, one, NULL, KEYS[i])->text, config_of_listener(config, other, NULL, KEYS[i])->text))
            return false;
    return true;
}

/* These two fill in the door, except for its listener. Another truststore cannot be waived here: its subjects would become principals. */
static void check_certificate_guards(const struct config *config, const struct listener_config *listener, struct console_door *door)
{
    const char *name = config_console_port(config).name;
    door->checks_certificate = true;
    if (!config_has_same_truststore(config, name, listener->name))
        (void)snprintf(door->refusal, sizeof door->refusal,
                       "listener %s has another truststore than the console: give listener.name.%s.ssl.truststore.location the same value",
                       listener->name, name);
}

static void check_sasl_guards(const struct config *config, const struct listener_config *listener, bool takes_scram,
                              struct console_door *door)
{
    char *refusal = door->refusal;
    struct http_port_config port = config_console_port(config);
    bool demands_tls = protocol_has_tls(listener->protocol) &&
                       slice_equal_str(config_of_listener(config, listener->name, NULL, CONFIG_SSL_TRANSITION)->text, "off");
    bool lacks_tls = (demands_tls || takes_scram) && !port.has_tls;
    bool has_certificates = port.has_tls && port.requires_certificate && config_has_same_truststore(config, port.name, listener->name);
    door->checks_certificate =
        demands_tls && config_requires_certificate(config, listener->name) && !config_console_goes_without(config, "certificate");
    if (door->checks_certificate && !has_certificates)
        (void)snprintf(refusal, CONFIG_LINE_MAX,
                       "listener %s also demands a client certificate, and the console does not demand the same: set %s=true and "
                       "listener.name.%s.ssl.client.auth=required with that listener's truststore, or allow it with "
                       "admin.http.login.without=%scertificate",
                       listener->name, port.tls_setting, port.name, lacks_tls ? "tls," : "");
    else if (lacks_tls && !config_console_goes_without(config, "tls"))
        (void)snprintf(refusal, CONFIG_LINE_MAX,
                       "listener %s %s, and the console has no TLS: set %s=true, or allow it with admin.http.login.without=tls, as "
                       "behind a proxy that ends TLS",
                       listener->name, demands_tls ? "demands TLS" : "has SCRAM, which sends no password", port.tls_setting);
}

struct console_door config_console_door(const struct config *config, const struct listeners *listeners, enum console_method method)
{
    struct console_door door = {0};
    const struct listener_config *listener = choose_login_listener(config, listeners, method);
    if (!listener || slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "off")) return door;
    enum listener_reach reach = reach_of_listener(config, listeners, listener);
    if (reach != REACH_CLIENTS && !is_named_for_logins(config, listener))
        (void)snprintf(door.refusal, sizeof door.refusal, "%s: allow them with admin.http.login.listener=%s",
                       reach == REACH_BROKERS ? "only the listener between brokers has such users"
                                              : "only a listener on loopback has such users, and other hosts can reach the console",
                       listener->name);
    else if (method == CONSOLE_CERTIFICATE)
        check_certificate_guards(config, listener, &door);
    else
        check_sasl_guards(config, listener, method == CONSOLE_PASSWORD && has_scram_users(config, listener), &door);
    if (!*door.refusal) door.listener = listener;
    return door;
}
