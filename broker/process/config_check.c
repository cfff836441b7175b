#include "broker/process/config_check.h"

#include "broker/http/server.h"
#include "broker/http/visitor_address.h"
#include "broker/process/legacy_cluster.h"
#include "broker/process/own_address.h"
#include "broker/process/quorum_config.h"
#include "broker/process/refuse.h"
#include "broker/registry/rest.h"
#include "broker/server/broker_options.h"
#include "common/config/console_door.h"
#include "common/config/review.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/security/node_security.h"
#include "proto/net/address_limits.h"

#include <stdio.h>

/* Checks an address of `listener` against this machine, and against the first `other_count` listeners. */
static bool check_listener_address(const struct listener_config *listener, const struct listeners *listeners, size_t other_count)
{
    for (size_t i = 0; i < other_count; i++) {
        const struct listener_config *other = &listeners->items[i];
        bool has_same_host = !*other->host || !*listener->host || strcmp(other->host, listener->host) == 0;
        if (listener->port && listener->port == other->port && has_same_host)
            return refuse_start("%s and %s share port %u: give each its own", other->name, listener->name, listener->port);
    }
    return is_own_address(slice_str(listener->host)) ||
           refuse_start("%s: this machine has no address %s (an address that only clients know belongs in advertised.listeners)",
                        listener->name, listener->host);
}

static bool check_all_listeners(const struct config *config, struct listeners *listeners)
{
    char reason[CONFIG_LINE_MAX];
    if (listeners_parse(listeners, config, "localhost", reason)) return refuse_start("%s", reason);
    for (size_t i = 0; i < listeners->count; i++)
        if (!check_listener_address(&listeners->items[i], listeners, i)) return false;
    return true;
}

static bool check_http_listener(const struct config *config, const struct listeners *listeners, struct http_port_config port)
{
    struct listener_config http = {0};
    struct slice text = slice_str(port.address), host;
    char reason[CONFIG_LINE_MAX];
    if (text.n == 0) return true;
    (void)snprintf(http.name, sizeof http.name, "%s", port.setting);
    if (!visitor_address_check_proxies(config->values[CONFIG_ADMIN_HTTP_TRUSTED_PROXIES].text, reason)) return refuse_start("%s", reason);
    if (!str_parse_host_port(text, &host, &http.port) || host.n > HOST_MAX)
        return refuse_start("%s=%.*s: give HOST:PORT, e.g. 127.0.0.1:9644, or nothing for no HTTP", http.name, SLICE_ARG(text));
    if (!microhttpd()) return refuse_start("%s needs %s: install libmicrohttpd12, or set it to nothing", http.name, HTTP_LIBRARY_FILE);
    if (!slice_equal_str(host, "0.0.0.0")) (void)snprintf(http.host, sizeof http.host, "%.*s", SLICE_ARG(host));
    return check_listener_address(&http, listeners, listeners->count);
}

static bool check_connection_limits(const struct config *config, struct env *env)
{
    enum config_key key = CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES;
    char reason[SETTING_REASON_MAX];
    return address_limits_check(env, config->values[key].text, reason) || refuse_start("%s: it %s", config_table[key].name, reason);
}

static bool check_security_of_half(const struct config *config, const struct listeners *listeners, struct env *env, const char *role)
{
    char reason[CONFIG_LINE_MAX];
    struct node_security_options options = {.config = config, .listeners = listeners, .is_of_controller = strcmp(role, "controller") == 0};
    if (!config_has_role(config, role)) return true;
    struct node_security *security = node_security_create(env, &options, reason);
    if (!security) return refuse_start("%s", reason);
    node_security_destroy(security);
    return true;
}

static bool check_https(const struct config *config, struct env *env, struct http_port_config port)
{
    struct tls_options options = node_security_server_options(config, port.name);
    struct env_tls *tls = NULL;
    char reason[TLS_REASON_MAX];
    if (!port.has_tls) return true;
    if (env_tls_create(env, &options, &tls, reason)) return refuse_start("%s: %s", port.tls_setting, reason);
    env_tls_destroy(env, tls);
    return true;
}

static bool check_registry(const struct config *config, const struct listeners *listeners, struct env *env)
{
    struct listener_config listener;
    char reason[CONFIG_LINE_MAX];
    if (!rest_is_wanted(config)) return true;
    return rest_check(config, listeners, env, &listener, reason) ? check_listener_address(&listener, listeners, listeners->count)
                                                                 : refuse_start("%s", reason);
}

static bool check_store_options(const struct config *config, const struct listeners *listeners, struct env *env)
{
    char reason[STORE_REASON_MAX];
    if (!config_has_role(config, "broker")) return true;
    struct store_options options = broker_replica_options(config, listeners, 0).tier.store;
    if (!options.url) return true;
    struct store *store = store_open(env, &options, reason);
    if (!store) return refuse_start("the object store of remote.log.storage.url cannot be used: %s", reason);
    store_close(store);
    return true;
}

bool config_check_findings(const struct config *config, const char *metadata_dir, const struct logger *logger)
{
    for (const struct config_finding *each = config->findings; each; each = each->next) {
        if (each->kind == CONFIG_LETS_STRANGERS_IN || (each->kind == CONFIG_IGNORED && !quorum_has_metadata(metadata_dir)))
            return refuse_start("%s; %s", each->text, each->advice);
        if (each->advice)
            log_line(logger, each->kind == CONFIG_IGNORED ? LOG_ERROR : LOG_WARN, "config", "%s; %s", each->text, each->advice);
    }
    return true;
}

bool config_check(struct config *config, const struct logger *logger)
{
    struct io *io = io_create(logger);
    struct listeners *listeners = mem_alloc(sizeof *listeners);
    struct node_dirs dirs;
    bool has_own_console = config_has_own_console_port(config);
    bool is_good = check_all_listeners(config, listeners) && check_http_listener(config, listeners, config_monitoring_port(config)) &&
                   (!has_own_console || check_http_listener(config, listeners, config_console_port(config))) &&
                   check_connection_limits(config, io_env(io)) && check_security_of_half(config, listeners, io_env(io), "broker") &&
                   check_security_of_half(config, listeners, io_env(io), "controller") &&
                   check_https(config, io_env(io), config_monitoring_port(config)) &&
                   (!has_own_console || check_https(config, io_env(io), config_console_port(config))) &&
                   check_registry(config, listeners, io_env(io)) && check_store_options(config, listeners, io_env(io)) &&
                   node_dirs_check(&dirs, io_env(io), config) && quorum_config_check(config, listeners, dirs.controller, logger) &&
                   legacy_cluster_check(&(struct legacy_start){io_env(io), NULL, config, &dirs, listeners});
    if (is_good) {
        config_review_ports(config, listeners);
        config_review_settings(config, listeners);
        is_good = config_check_findings(config, dirs.controller, logger);
    }
    mem_free(listeners);
    io_destroy(io);
    return is_good;
}
