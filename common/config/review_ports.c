/* What each port allows without a login. See review.h. */
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/str.h"

#define SECURE_IT "require a login there, or let only trusted hosts reach the port"

bool config_requires_certificate(const struct config *config, const char *listener)
{
    const struct config_value *own = config_own_of_listener(config, listener, NULL, CONFIG_SSL_CLIENT_AUTH);
    return own && slice_equal_str(own->text, "required");
}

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

bool config_http_is_closed(const struct config *config)
{
    return config_requires_certificate(config, HTTPS_LISTENER_NAME) && !config_flag(config, CONFIG_ADMIN_HTTP_TLS);
}

bool config_is_secured(const struct config *config, const struct listeners *listeners)
{
    return config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0 || has_logins(config, listeners);
}

bool config_has_mechanism(const struct config *config, const struct listener_config *listener, const char *mechanism)
{
    return protocol_has_sasl(listener->protocol) &&
           str_list_has(config_of_listener(config, listener->name, NULL, CONFIG_SASL_ENABLED_MECHANISMS)->text, slice_str(mechanism));
}

static bool takes_client_passwords(const struct config *config, const struct listener_config *listener)
{
    return !listener->is_controller &&
           (config_has_mechanism(config, listener, "PLAIN") || config_has_mechanism(config, listener, "SCRAM-SHA-256") ||
            config_has_mechanism(config, listener, "SCRAM-SHA-512"));
}

const struct listener_config *config_console_listener(const struct config *config, const struct listeners *listeners)
{
    struct slice name = config->values[CONFIG_ADMIN_HTTP_LOGIN_LISTENER].text;
    const struct listener_config *found = NULL;
    if (slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "off")) return NULL;
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener_config *listener = &listeners->items[i];
        if (!takes_client_passwords(config, listener) || (name.n > 0 && !listener_names_equal(name, slice_str(listener->name)))) continue;
        if (!found || found == &listeners->items[listeners->inter_broker]) found = listener;
    }
    return found;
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
    if (config->is_legacy && listener->is_controller) port = "the controller's port, and that of zookeeper.connect";
    if (demands_login(config, listeners_settings_name(listeners, listener), listener->protocol)) {
        add_port(config, port, config->is_legacy && listener->is_implied ? "nothing is allowed, from skiff.version 9 on" : NULL, NULL);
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

static void review_registry_port(struct config *config, const struct listeners *listeners)
{
    const char *port = ARENA_TEXT(&config->arena, "the schema registry on %s", config_text(config, CONFIG_SCHEMA_REGISTRY_LISTENER));
    bool is_accident = config_registry_is_open_by_accident(config, listeners);
    if (demands_login(config, REST_LISTENER_NAME, config_registry_protocol(config, listeners)))
        add_port(config, port, NULL, NULL);
    else
        add_port(config, port, rights_without_login(config, !is_accident, "read, register and delete all schemas"),
                 is_accident ? "it has the protocol of the listener for brokers: choose one in schema.registry.security.protocol" : NULL);
}

static void review_http_port(struct config *config, const struct listeners *listeners)
{
    const char *port = ARENA_TEXT(&config->arena, "the HTTP port on %s", config_text(config, CONFIG_ADMIN_HTTP_LISTENER));
    struct slice records = config->values[CONFIG_ADMIN_HTTP_RECORDS].text;
    bool requires_login = slice_equal_str(config->values[CONFIG_ADMIN_HTTP_LOGIN].text, "required");
    bool wants_login = requires_login || config->values[CONFIG_ADMIN_HTTP_LOGIN_LISTENER].text.n > 0;
    if (config_http_is_closed(config))
        add_port(config, port, "nothing is allowed, and nobody can log in",
                 "listener.name.http.ssl.client.auth=required needs admin.http.tls=true");
    else if (wants_login && !config_console_listener(config, listeners))
        add_port(config, port, "nobody can log in to the console",
                 "admin.http.login and admin.http.login.listener need a listener for clients with PLAIN or SCRAM");
    else if (config_requires_certificate(config, HTTPS_LISTENER_NAME))
        add_port(config, port, NULL, NULL);
    else if (requires_login)
        add_port(config, port, "anybody can see metrics", NULL);
    else if (config_flag(config, CONFIG_ADMIN_HTTP_CHANGES))
        add_port(config, port, ARENA_TEXT(&config->arena, "anybody can change the cluster (admin.http.records=%.*s)", SLICE_ARG(records)),
                 has_logins(config, listeners) ? "set admin.http.changes=false, and let users log in" : NULL);
    else if (slice_equal_str(records, "off"))
        add_port(config, port, "anybody can see metrics, topics and groups, but no records", NULL);
    else
        add_port(config, port,
                 ARENA_TEXT(&config->arena, "anybody can see metrics, topics and groups, and %s records",
                            slice_equal_str(records, "read") ? "read" : "read and write"),
                 has_logins(config, listeners)
                     ? "set admin.http.records=off, or admin.http.tls=true and listener.name.http.ssl.client.auth=required"
                     : NULL);
}

void config_review_ports(struct config *config, const struct listeners *listeners)
{
    if (config->values[CONFIG_ADMIN_HTTP_LISTENER].text.n > 0) review_http_port(config, listeners);
    if (config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text.n > 0 && config_has_role(config, "broker"))
        review_registry_port(config, listeners);
    for (size_t i = listeners->count; i-- > 0;) review_listener_port(config, listeners, &listeners->items[i]);
}
