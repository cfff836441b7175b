/* What each port allows without a login. See review.h. */
#include "common/config/console_door.h"
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/str.h"

#define SECURE_IT "require a login there, or let only trusted hosts reach the port"

static bool listener_has(const struct config *config, const char *listener, enum config_key key, const char *value)
{
    return slice_equal_str(config_of_listener(config, listener, NULL, key)->text, value);
}

static bool demands_login(const struct config *config, const char *listener, enum security_protocol protocol)
{
    if (protocol_has_sasl(protocol) && listener_has(config, listener, CONFIG_SASL_TRANSITION, "off")) return true;
    if (!protocol_has_tls(protocol) || !listener_has(config, listener, CONFIG_SSL_TRANSITION, "off")) return false;
    return protocol == PROTOCOL_SSL ? listener_has(config, listener, CONFIG_SSL_CLIENT_AUTH, "required")
                                    : config_requires_certificate(config, listener);
}

static bool has_logins(const struct config *config, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (demands_login(config, listeners_settings_name(listeners, &listeners->items[i]), listeners->items[i].protocol)) return true;
    return false;
}

enum security_protocol config_registry_protocol(const struct config *config, const struct listeners *listeners)
{
    const char *name = config_text(config, CONFIG_SCHEMA_REGISTRY_SECURITY_PROTOCOL);
    return name ? protocol_find(slice_str(name)) : listeners->of_brokers.protocol;
}

bool config_registry_is_open_by_accident(const struct config *config, const struct listeners *listeners)
{
    return !config_is_set(config, CONFIG_SCHEMA_REGISTRY_SECURITY_PROTOCOL) && has_logins(config, listeners) &&
           !demands_login(config, REST_LISTENER_NAME, listeners->of_brokers.protocol);
}

bool config_is_secured(const struct config *config, const struct listeners *listeners)
{
    return config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0 || has_logins(config, listeners);
}

/* ---- the findings ---- */

static const char ONLY_BY_ACLS[] = "anybody can do what ACLs allow User:ANONYMOUS or User:*";

static const char *rights_without_login(struct config *config, bool may_be_super_user, const char *everything)
{
    if (config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n == 0) return ARENA_TEXT(&config->arena, "anybody can %s", everything);
    for (struct slice rest = config->values[CONFIG_SUPER_USERS].text, user; may_be_super_user && str_split(&rest, ';', &user);)
        if (slice_equal_str(str_trim(user), "User:ANONYMOUS"))
            return ARENA_TEXT(&config->arena, "anybody is the super user ANONYMOUS, and can %s", everything);
    if (!config_flag(config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND)) return ONLY_BY_ACLS;
    return ARENA_TEXT(&config->arena, "%s, and everything with resources that have no ACL", ONLY_BY_ACLS);
}

/* `rights` NULL: none. */
static void add_port(struct config *config, const char *port, const char *rights, const char *advice)
{
    config_add_finding(config, advice ? CONFIG_PORT_SURPRISING : CONFIG_PORT_AS_EXPECTED,
                       ARENA_TEXT(&config->arena, "%s: without a login, %s", port, rights ? rights : "nothing is allowed"), advice);
}

static bool is_transition_in_vain(const struct config *config, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].protocol != PROTOCOL_PLAINTEXT) return false;
    return !listener_has(config, "", CONFIG_SSL_TRANSITION, "off") || !listener_has(config, "", CONFIG_SASL_TRANSITION, "off");
}

static void review_listener_port(struct config *config, const struct listeners *listeners, const struct listener_config *listener)
{
    const char *port = ARENA_TEXT(&config->arena, "listener %s (%s) on %s:%u", listener->name, protocol_name(listener->protocol),
                                  listener->host, listener->port);
    if (config->is_legacy && listener->is_controller) port = LEGACY_PORTS;
    if (demands_login(config, listeners_settings_name(listeners, listener), listener->protocol)) {
        add_port(config, port, NULL, NULL);
        return;
    }
    const char *rights = rights_without_login(config, true,
                                              listener->is_controller ? "change the cluster, its users and its ACLs"
                                                                      : "read, write and delete all records, and change the cluster");
    bool is_weaker =
        listener->is_controller && listener->protocol == PROTOCOL_PLAINTEXT && listeners->of_brokers.protocol != PROTOCOL_PLAINTEXT;
    if (is_transition_in_vain(config, listeners))
        add_port(config, port, rights,
                 "ssl.transition and sasl.transition have no effect: change the protocols in listener.security.protocol.map");
    else
        add_port(config, port, rights, is_weaker || (rights != ONLY_BY_ACLS && has_logins(config, listeners)) ? SECURE_IT : NULL);
}

/* Beside SASL, only a setting with the listener's prefix demands a certificate (KIP-684), so the registry does not inherit it. */
static void review_registry_certificates(struct config *config, const struct listeners *listeners, const char *port)
{
    if (!protocol_has_sasl(config_registry_protocol(config, listeners)) ||
        config_own_of_listener(config, REST_LISTENER_NAME, NULL, CONFIG_SSL_CLIENT_AUTH))
        return;
    for (const struct listener_config *each = listeners->items; each < listeners->items + listeners->count; each++) {
        if (each->is_controller || each->protocol != PROTOCOL_SASL_SSL || !config_requires_certificate(config, each->name)) continue;
        config_add_finding(
            config, CONFIG_PORT_SURPRISING,
            ARENA_TEXT(&config->arena, "%s: a password or token is enough, but listener %s also demands a certificate", port, each->name),
            "give the registry SASL_SSL and listener.name.registry.ssl.client.auth=required, or set that to none if this is intended");
        return;
    }
}

static void review_registry_port(struct config *config, const struct listeners *listeners)
{
    const char *port = ARENA_TEXT(&config->arena, "the schema registry on %s", config_text(config, CONFIG_SCHEMA_REGISTRY_LISTENER));
    bool is_accident = config_registry_is_open_by_accident(config, listeners);
    if (demands_login(config, REST_LISTENER_NAME, config_registry_protocol(config, listeners)))
        add_port(config, port, NULL, NULL);
    else
        add_port(config, port, rights_without_login(config, !is_accident, "read, register and delete all schemas"),
                 is_accident ? "it has the protocol of the listener for brokers: choose one in schema.registry.security.protocol" : NULL);
    review_registry_certificates(config, listeners, port);
}

static const char *name_http_port(struct config *config, struct http_port_config http)
{
    return ARENA_TEXT(&config->arena, "the %s port on %s", strcmp(http.name, HTTPS_LISTENER_NAME) == 0 ? "HTTP" : "console's",
                      http.address);
}

/* Returns false if the port lets strangers in. */
static bool review_port_with_certificates(struct config *config, struct http_port_config http)
{
    if (http_port_is_closed(http))
        add_port(config, name_http_port(config, http), "nothing is allowed, and nobody can log in",
                 ARENA_TEXT(&config->arena, "listener.name.%s.ssl.client.auth=required needs %s=true", http.name, http.tls_setting));
    else if (http.requires_certificate)
        add_port(config, name_http_port(config, http), NULL, NULL);
    return http.requires_certificate;
}

static void review_console_door(struct config *config, const struct console_door *door, enum console_method method, const char *port)
{
    static const char *const WAYS[] = {
        [CONSOLE_PASSWORD] = "passwords", [CONSOLE_CERTIFICATE] = "certificates", [CONSOLE_OIDC] = "OpenID Connect"};
    struct slice without = config->values[CONFIG_ADMIN_HTTP_LOGIN_WITHOUT].text;
    if (door->listener)
        config_add_finding(config, CONFIG_PORT_AS_EXPECTED,
                           ARENA_TEXT(&config->arena, "%s: the users of listener %s log in to the console with %s%s%.*s", port,
                                      door->listener->name, WAYS[method], without.n ? ", under admin.http.login.without=" : "",
                                      SLICE_ARG(without)),
                           NULL);
    else if (method == CONSOLE_OIDC && config->values[CONFIG_ADMIN_HTTP_OIDC_CLIENT_ID].text.n > 0)
        config_add_finding(config, CONFIG_PORT_SURPRISING, ARENA_TEXT(&config->arena, "%s: the console refuses OpenID Connect", port),
                           *door->refusal ? ARENA_TEXT(&config->arena, "%s", door->refusal)
                                          : "admin.http.oidc.client.id needs a listener for clients with OAUTHBEARER");
    else if (*door->refusal)
        config_add_finding(config, CONFIG_PORT_AS_EXPECTED,
                           ARENA_TEXT(&config->arena, "%s: the console refuses %s, because %s", port, WAYS[method], door->refusal), NULL);
}

/* A refusal is a warning only if the config asks for logins: most nodes have the port for their metrics. */
static void review_console_login(struct config *config, const struct listeners *listeners, const char *port)
{
    const char *advice =
        "admin.http.login and admin.http.login.listener need a listener for clients with PLAIN, SCRAM, OAUTHBEARER or mTLS";
    bool lacks_login = slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "required") ||
                       config->values[CONFIG_ADMIN_HTTP_LOGIN_LISTENER].text.n > 0;
    bool has_logins_off = slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "off");
    for (enum console_method method = CONSOLE_METHOD_COUNT; method-- > 0 && !has_logins_off && config_has_role(config, "broker");) {
        struct console_door door = config_console_door(config, listeners, method);
        review_console_door(config, &door, method, port);
        lacks_login &= !door.listener;
        if (*door.refusal) advice = ARENA_TEXT(&config->arena, "%s", door.refusal);
    }
    if (lacks_login) add_port(config, port, "nobody can log in to the console", advice);
}

static void review_console_port(struct config *config, const struct listeners *listeners, struct http_port_config http)
{
    const char *port = name_http_port(config, http), *metrics = config_has_own_console_port(config) ? "" : "metrics, ";
    struct slice records = config->values[CONFIG_ADMIN_HTTP_RECORDS].text;
    if (!http_port_is_closed(http)) review_console_login(config, listeners, port);
    if (review_port_with_certificates(config, http)) return;
    if (slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "required"))
        add_port(config, port, *metrics ? "anybody can see metrics" : NULL, NULL);
    else if (config_flag(config, CONFIG_ADMIN_HTTP_CHANGES))
        add_port(config, port, ARENA_TEXT(&config->arena, "anybody can change the cluster (admin.http.records=%.*s)", SLICE_ARG(records)),
                 has_logins(config, listeners) ? "set admin.http.changes=false, and let users log in" : NULL);
    else if (slice_equal_str(records, "off"))
        add_port(config, port, ARENA_TEXT(&config->arena, "anybody can see %stopics and groups, but no records", metrics), NULL);
    else
        add_port(config, port,
                 ARENA_TEXT(&config->arena, "anybody can see %stopics and groups, and %s records", metrics,
                            slice_equal_str(records, "read") ? "read" : "read and write"),
                 has_logins(config, listeners)
                     ? ARENA_TEXT(&config->arena, "set admin.http.records=off, or %s=true and listener.name.%s.ssl.client.auth=required",
                                  http.tls_setting, http.name)
                     : NULL);
}

void config_review_ports(struct config *config, const struct listeners *listeners)
{
    struct http_port_config console = config_console_port(config), monitoring = config_monitoring_port(config);
    if (*console.address) review_console_port(config, listeners, console);
    if (config_has_own_console_port(config) && *monitoring.address && !review_port_with_certificates(config, monitoring))
        add_port(config, name_http_port(config, monitoring), "anybody can see metrics", NULL);
    if (config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text.n > 0 && config_has_role(config, "broker"))
        review_registry_port(config, listeners);
    for (size_t i = listeners->count; i-- > 0;) review_listener_port(config, listeners, &listeners->items[i]);
}
