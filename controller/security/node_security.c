#include "common/config/console_door.h"
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/security/security_internal.h"
#include "proto/net/connection.h"

#include <stdarg.h>
#include <stdio.h>

bool security_refuse(struct node_security *security, const char *listener, const char *format, ...)
{
    int size = snprintf(security->reason, CONFIG_LINE_MAX, "listener %s: ", listener);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(security->reason + size, CONFIG_LINE_MAX - (size_t)size, format, arguments);
    va_end(arguments);
    return false;
}

bool security_check_class(struct node_security *security, const char *listener, const char *mechanism, enum config_key key, const char *own)
{
    const char *name = (const char *)config_of_listener(security->config, listener, mechanism, key)->text.p;
    if (!name || !*name || (own && strncmp(name, "org.apache.kafka.", strlen("org.apache.kafka.")) == 0 && strstr(name, own))) return true;
    return security_refuse(security, listener, "%s=%s: Java classes cannot be loaded, and without this one other clients would get in",
                           config_table[key].name, name);
}

static const char *security_text(struct node_security *security, const char *before, const char *text)
{
    return (const char *)arena_printf(&security->arena, "%s%s", before, text).p;
}

static bool is_transition_at(const struct config *config, const char *listener, enum config_key key, const char *step)
{
    return slice_equal_str(config_of_listener(config, listener, NULL, key)->text, step);
}

/* ---- options of TLS ---- */

/* Where a setting of a listener is looked for, in this order. */
struct setting_places {
    const char *listener;
    const struct dynamic_config_change *changes; /* that a client asks for */
    size_t change_count;
    struct arena *arena;                /* for their texts */
    const struct image_configs *stored; /* may be NULL */
    const struct config *file;
    const char **unfilled; /* gets the reason why a placeholder cannot be filled in */
};

/* Only passwords, since errors quote other values to the client who has set them. */
static const char *fill_dynamic_setting(const struct setting_places *places, enum config_key key, struct slice value)
{
    struct providers providers = config_providers(places->file);
    providers.needs_allowlist = true;
    if (providers.reader && config_table[key].type == SETTING_PASSWORD && providers_may_apply(value)) {
        const char *wrong = providers_fill(&providers, places->arena, &value);
        if (wrong) *places->unfilled = wrong;
        value = str_trim(value);
    }
    return ARENA_TEXT(places->arena, "%.*s", SLICE_ARG(value));
}

static bool names_listener_setting(struct slice name, const char *listener, enum config_key key)
{
    struct listener_key parts;
    return listener_key_parse(name, &parts) && parts.key == key && listener_names_equal(parts.listener, slice_str(listener));
}

static const char *find_listener_setting(const void *user, enum config_key key)
{
    const struct setting_places *places = user;
    bool counts_stored = places->stored && is_setting_of_tls_store(key);
    for (size_t i = 0; i < places->change_count; i++) {
        struct slice value = places->changes[i].value;
        if (!names_listener_setting(places->changes[i].name, places->listener, key)) continue;
        if (!slice_is_null(value)) return fill_dynamic_setting(places, key, value);
        counts_stored = false;
    }
    for (uint32_t i = 0; counts_stored && i < places->stored->count; i++)
        if (names_listener_setting(slice_str(places->stored->items[i].name), places->listener, key))
            return fill_dynamic_setting(places, key, slice_str(places->stored->items[i].value));
    return (const char *)config_of_listener(places->file, places->listener, NULL, key)->text.p;
}

static struct tls_options options_of_use(const struct tls_use *use, struct setting_places places)
{
    const struct config *file = places.file;
    /* Beside SASL only the listener's own setting counts (KIP-684). */
    const struct config_value *demand = use->has_sasl ? config_own_of_listener(file, use->listener, NULL, CONFIG_SSL_CLIENT_AUTH)
                                                      : config_of_listener(file, use->listener, NULL, CONFIG_SSL_CLIENT_AUTH);
    struct tls_options options = {.name = use->label,
                                  .is_server = use->is_server,
                                  .is_for_nodes = use->is_for_nodes,
                                  .allows_dn_changes = config_of_listener(file, use->listener, NULL, CONFIG_SSL_ALLOW_DN_CHANGES)->number,
                                  .allows_san_changes =
                                      config_of_listener(file, use->listener, NULL, CONFIG_SSL_ALLOW_SAN_CHANGES)->number};
    if (use->is_server && demand && !slice_equal_str(demand->text, "none"))
        options.client_auth = slice_equal_str(demand->text, "requested") ? TLS_CLIENT_AUTH_REQUESTED : TLS_CLIENT_AUTH_REQUIRED;
    places.listener = use->listener;
    tls_options_fill(&options, find_listener_setting, &places);
    if (use->takes_any_host) options.checks_host = false;
    return options;
}

struct tls_options node_security_server_options(const struct config *config, const char *listener)
{
    /* As beside SASL: a demand for certificates that is meant for Kafka's clients would lock Prometheus out. */
    struct tls_use use = {.listener = listener, .label = listener, .is_server = true, .has_sasl = true};
    return options_of_use(&use, (struct setting_places){.file = config});
}

/* `host` is what a server advertises, and NULL for a client. Returns NULL: see the reason. */
static struct env_tls *open_tls_use(struct node_security *security, const char *listener, enum security_protocol protocol, const char *host,
                                    bool takes_any_host)
{
    bool is_server = host != NULL;
    struct tls_use use = {.listener = security_text(security, "", listener),
                          .label = security_text(security, is_server ? "listener " : "the client of listener ", listener),
                          .is_server = is_server,
                          .is_for_nodes = is_server && strcmp(listener, security->listener_of_nodes) == 0,
                          .has_sasl = protocol_has_sasl(protocol),
                          .takes_any_host = takes_any_host};
    struct tls_options options = options_of_use(&use, (struct setting_places){.file = security->config});
    char why[TLS_REASON_MAX];
    options.advertised_host = host;
    if (!security_check_class(security, listener, NULL, CONFIG_SSL_ENGINE_FACTORY_CLASS, "DefaultSslEngineFactory")) return NULL;
    if (env_tls_create(security->env, &options, &use.tls, why))
        (void)security_refuse(security, listener, "%s", why);
    else
        security->uses[security->use_count++] = use;
    return use.tls;
}

static const struct image_configs *own_stored_settings(const struct node_security *security)
{
    return security->recalled ? security->recalled : image_broker_configs(security->image, config_node_id(security->config));
}

static bool update_tls_use(struct node_security *security, const struct tls_use *use, struct setting_places places, bool is_trial,
                           char why[static TLS_REASON_MAX])
{
    const char *unfilled = NULL;
    LOCAL_ARENA(arena, SIZE_MAX);
    places.arena = &arena;
    places.file = security->config;
    places.unfilled = &unfilled;
    struct tls_options options = options_of_use(use, places);
    options.is_of_start = !is_trial && !security->authorizer.is_loaded;
    bool is_good = env_tls_update(security->env, use->tls, &options, is_trial || MUTANT("keystore_stays"), why) == ERR_OK && !unfilled;
    if (unfilled) (void)snprintf(why, TLS_REASON_MAX, "%s", unfilled);
    return is_good;
}

void node_security_on_configs(struct node_security *security)
{
    char why[TLS_REASON_MAX];
    for (const struct tls_use *use = security->uses; use < security->uses + security->use_count; use++) {
        if (!update_tls_use(security, use, (struct setting_places){.stored = own_stored_settings(security)}, false, why))
            log_line(env_logger(security->env), LOG_ERROR, "tls",
                     "%s keeps its keys and certificates, though their settings have changed: %s", use->label, why);
    }
}

static bool changes_listener(const struct dynamic_config_change *changes, size_t count, const char *listener)
{
    struct listener_key parts;
    for (size_t i = 0; i < count; i++)
        if (listener_key_parse(changes[i].name, &parts) && listener_names_equal(parts.listener, slice_str(listener))) return true;
    return false;
}

static bool has_tls_use(const struct node_security *security, const char *listener)
{
    for (size_t i = 0; i < security->use_count; i++)
        if (listener_names_equal(slice_str(security->uses[i].listener), slice_str(listener))) return true;
    return false;
}

/* An HTTP port has no metadata. Whoever takes a CA out of its truststore must not be told that this has worked. A value that is stored
 * already may be sent again, as AlterConfigs does. */
static bool check_http_stores(const struct node_security *security, struct http_port_config port, struct setting_places places,
                              char reason[static CONFIG_LINE_MAX])
{
    const struct image_configs *stored = own_stored_settings(security);
    if (!port.has_tls || has_tls_use(security, port.name)) return true;
    for (size_t i = 0; i < places.change_count; i++) {
        const struct dynamic_config_change *change = &places.changes[i];
        bool is_new = !slice_is_null(change->value) && changes_listener(change, 1, port.name);
        for (uint32_t k = 0; is_new && stored && k < stored->count; k++)
            is_new = !slice_equal_str(change->name, stored->items[k].name) || !slice_equal_str(change->value, stored->items[k].value);
        if (!is_new) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "The port of %s takes its settings only from the config file. To change its keystore or truststore without a "
                       "restart, replace that store's file.",
                       port.setting);
        return false;
    }
    return true;
}

/* The registry's TLS belongs to another thread, so the new settings are tried on one that is made for this. */
static bool check_registry_stores(struct node_security *security, struct setting_places places, char reason[static CONFIG_LINE_MAX])
{
    struct tls_use use = {.listener = REST_LISTENER_NAME, .label = "listener " REST_LISTENER_NAME, .is_server = true};
    char why[TLS_REASON_MAX];
    if (!changes_listener(places.changes, places.change_count, use.listener)) return true;
    struct tls_options options = options_of_use(&use, (struct setting_places){.file = security->config});
    if (env_tls_create(security->env, &options, &use.tls, why)) return true; /* it has no TLS, or its first files are gone */
    bool is_good = update_tls_use(security, &use, places, true, why);
    if (!is_good) (void)snprintf(reason, CONFIG_LINE_MAX, "%s: %s.", use.label, why);
    env_tls_destroy(security->env, use.tls);
    return is_good;
}

bool node_security_check_stores(void *user, bool replaces, const struct dynamic_config_change *changes, size_t count,
                                char reason[static CONFIG_LINE_MAX])
{
    struct node_security *security = user;
    char why[TLS_REASON_MAX];
    struct setting_places places = {.changes = changes, .change_count = count, .stored = replaces ? NULL : own_stored_settings(security)};
    bool is_good = !security->config || (check_http_stores(security, config_monitoring_port(security->config), places, reason) &&
                                         check_http_stores(security, config_console_port(security->config), places, reason) &&
                                         check_registry_stores(security, places, reason));
    for (const struct tls_use *use = security->uses; is_good && use < security->uses + security->use_count; use++) {
        if (!replaces && !changes_listener(changes, count, use->listener)) continue;
        is_good = update_tls_use(security, use, places, true, why);
        if (!is_good) (void)snprintf(reason, CONFIG_LINE_MAX, "%s: %s.", use->label, why);
    }
    return is_good;
}

/* ---- gates ---- */

static void on_gate_refused(struct gate *gate, const struct connection *connection, struct slice user, const char *reason)
{
    struct guarded_listener *listener = CONTAINER_OF(gate, struct guarded_listener, gate);
    audit_stranger(&listener->security->authorizer.audit, connection_peer(connection), listener->own_name, user, reason);
}

static bool open_listener_tls(struct guarded_listener *listener, const struct listener_config *config)
{
    struct node_security *security = listener->security;
    char why[SETTING_REASON_MAX];
    listener->gate.principal_rules =
        principal_rules_create(config_of_listener(security->config, listener->name, NULL, CONFIG_SSL_PRINCIPAL_MAPPING_RULES)->text, why);
    if (!listener->gate.principal_rules) return security_refuse(security, listener->name, "%s", why);
    /* --check-config does not know the name that a listener on all interfaces gets, and voters have their own list of addresses. */
    bool has_host = !config->is_controller && (*config->host || config_is_set(security->config, CONFIG_ADVERTISED_LISTENERS));
    listener->gate.tls = open_tls_use(security, listener->name, config->protocol, has_host ? config->advertised_host : "", false);
    return listener->gate.tls != NULL;
}

static struct guarded_listener *add_guarded_listener(struct node_security *security, const char *name, const char *own_name)
{
    struct guarded_listener *listener = security->listeners[security->listener_count++] = arena_alloc(&security->arena, sizeof *listener);
    listener->security = security;
    listener->name = security_text(security, "", name);
    listener->own_name = security_text(security, "", own_name);
    listener->gate.on_refused = on_gate_refused;
    list_init(&listener->gate.lenient_nodes);
    return listener;
}

static bool open_guarded_listener(struct node_security *security, const struct listener_config *config, const char *name)
{
    struct guarded_listener *listener = add_guarded_listener(security, name, config->name);
    struct gate *gate = &listener->gate;
    if (config->is_implied) security->implied = listener;
    gate->is_tls_optional = listener->has_tls_transition =
        protocol_has_tls(config->protocol) && !is_transition_at(security->config, name, CONFIG_SSL_TRANSITION, "off");
    gate->is_sasl_optional = listener->has_sasl_transition =
        protocol_has_sasl(config->protocol) && !is_transition_at(security->config, name, CONFIG_SASL_TRANSITION, "off");
    if (gate->is_tls_optional || gate->is_sasl_optional)
        log_line(env_logger(security->env), LOG_WARN, "config", "listener %s also lets clients in without %s, until %s.transition is off",
                 config->name, gate->is_sasl_optional ? "SASL" : "TLS", gate->is_sasl_optional ? "sasl" : "ssl");
    return security_check_class(security, name, NULL, CONFIG_PRINCIPAL_BUILDER_CLASS, "DefaultKafkaPrincipalBuilder") &&
           (!protocol_has_tls(config->protocol) || open_listener_tls(listener, config)) &&
           (!protocol_has_sasl(config->protocol) || listener_sasl_open(listener));
}

struct gate *node_security_gate(struct node_security *security, const char *listener)
{
    for (size_t i = 0; i < security->listener_count; i++)
        if (strcmp(security->listeners[i]->own_name, listener) == 0) return &security->listeners[i]->gate;
    return NULL;
}

const uint64_t *node_security_refused_logins(const struct node_security *security)
{
    return security->listener_count > 0 ? &security->listeners[0]->gate.refused_count : NULL;
}

const struct tls_options *node_security_issuer_trust(struct node_security *security, const char *listener)
{
    return &CONTAINER_OF(node_security_gate(security, listener), struct guarded_listener, gate)->issuer.download.trust;
}

bool node_security_has_new_truststore(const struct node_security *security, const char *listener)
{
    static const enum config_key KEYS[] = {CONFIG_SSL_TRUSTSTORE_LOCATION, CONFIG_SSL_TRUSTSTORE_CERTIFICATES};
    const struct image_configs *stored = own_stored_settings(security);
    for (uint32_t i = 0; stored && i < stored->count; i++)
        for (size_t k = 0; k < sizeof KEYS / sizeof *KEYS; k++)
            if (names_listener_setting(slice_str(stored->items[i].name), listener, KEYS[k]) &&
                !slice_equal_str(config_of_listener(security->config, listener, NULL, KEYS[k])->text, stored->items[i].value))
                return true;
    return false;
}

static char *copy_setting_text(struct node_security *security, const char *text)
{
    return memcpy(arena_alloc(&security->arena, strlen(text) + 1), text, strlen(text) + 1);
}

void node_security_recall(struct node_security *security, const struct image *image)
{
    const struct image_configs *own = image_broker_configs(image, config_node_id(security->config));
    struct image_configs *copy = arena_alloc(&security->arena, sizeof *copy);
    copy->count = own ? own->count : 0;
    copy->items = arena_calloc(&security->arena, copy->count, sizeof *copy->items);
    for (uint32_t i = 0; own && i < own->count; i++)
        copy->items[i] =
            (struct image_config){copy_setting_text(security, own->items[i].name), copy_setting_text(security, own->items[i].value)};
    security->recalled = copy;
    node_security_on_configs(security);
}

void node_security_on_caught_up(struct node_security *security)
{
    if (security->recalled) {
        security->recalled = NULL;
        node_security_on_configs(security);
    }
    for (size_t i = 0; i < security->listener_count; i++) {
        struct guarded_listener *listener = security->listeners[i];
        listener->gate.ends_early_connections = listener->gate.tls && node_security_has_new_truststore(security, listener->name);
    }
}

/* ---- dialers ---- */

static bool open_dialer(struct node_security *security, const struct remote_listener *remote, enum config_key mechanism_key,
                        struct dialer **out)
{
    bool has_tls = protocol_has_tls(remote->protocol) && !is_transition_at(security->config, remote->name, CONFIG_SSL_TRANSITION, "accept");
    bool has_sasl =
        protocol_has_sasl(remote->protocol) && !is_transition_at(security->config, remote->name, CONFIG_SASL_TRANSITION, "accept");
    if (!has_tls && !has_sasl) return true;
    struct dialer *dialer = arena_alloc(&security->arena, sizeof *dialer);
    dialer->env = security->env;
    if (has_sasl && !listener_sasl_set_login(security, remote->name, mechanism_key, dialer)) return false;
    if (has_tls && !(dialer->tls = open_tls_use(security, remote->name, remote->protocol, NULL, false))) return false;
    *out = dialer;
    return true;
}

static bool open_dialers(struct node_security *security, const struct listeners *listeners)
{
    if (!open_dialer(security, &listeners->of_controllers, CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL, &security->to_controllers))
        return false;
    const struct dialer *dialer = security->to_controllers;
    bool has_several = listeners->voter_count > 1 || strchr(config_text(security->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS), ',');
    if (dialer && dialer->login.user && scram_is_mechanism(dialer->login.mechanism) && has_several)
        return security_refuse(security, listeners->of_controllers.name,
                               "several controllers cannot log in at each other with SCRAM: its users are in the metadata, which they have "
                               "only when they agree. Set sasl.mechanism.controller.protocol=PLAIN, or use certificates");
    bool is_open = open_dialer(security, &listeners->of_brokers, CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL, &security->to_brokers);
    if (config_has_role(security->config, "broker")) return is_open;
    /* Kafka's controllers never connect to brokers, so their configs may not say how. */
    if (!security->to_brokers) security->to_brokers = security->to_controllers;
    return true;
}

struct dialer *node_security_to_brokers(struct node_security *security) { return security->to_brokers; }
struct dialer *node_security_to_controllers(struct node_security *security) { return security->to_controllers; }
struct dialer *node_security_to_seeds(struct node_security *security)
{
    return security->to_seeds ? security->to_seeds : security->to_controllers;
}
struct dialer *node_security_to_own_controller(struct node_security *security) { return security->to_own_controller; }

struct credentials node_security_credentials(const struct node_security *security, bool is_for_controllers, struct arena *arena)
{
    const struct dialer *dialer = is_for_controllers ? security->to_controllers : security->to_brokers;
    const char *unfilled = NULL;
    struct setting_places places = {
        .arena = arena, .stored = own_stored_settings(security), .file = security->config, .unfilled = &unfilled};
    struct credentials credentials = {0};
    if (!dialer) return credentials;
    credentials.login = dialer->login;
    credentials.has_tls = dialer->tls != NULL;
    for (const struct tls_use *use = security->uses; use < security->uses + security->use_count; use++)
        if (use->tls == dialer->tls) credentials.tls = options_of_use(use, places);
    return credentials;
}

/* ---- life ---- */

/* Where the listener for brokers is PLAINTEXT, so is an implied one for controllers, and the nodes are anonymous there. */
static bool check_own_broker_gets_in(struct node_security *security, const struct listeners *listeners)
{
    struct access anonymous = authorizer_access(&security->authorizer, ANONYMOUS_PRINCIPAL, "");
    const struct listener_config *implied = security->is_of_controller ? listeners_implied(listeners) : NULL;
    if (!implied || implied->protocol != PROTOCOL_PLAINTEXT || access_is_unlimited(&anonymous) || anonymous.allows_without_acl) return true;
    (void)snprintf(security->reason, CONFIG_LINE_MAX,
                   "with an authorizer, the broker must log in at its own controller, but the inter-broker listener %s is PLAINTEXT: "
                   "name one with SASL or client certificates in inter.broker.listener.name, and add the nodes' user to super.users",
                   listeners->of_brokers.name);
    return false;
}

static bool open_beside_implied(struct node_security *security, const struct listeners *listeners)
{
    const struct remote_listener *remote = &listeners->of_brokers;
    if (!listeners_implied(listeners) || remote->protocol == PROTOCOL_PLAINTEXT) return true;
    if (security->is_of_controller && *listeners->own_password)
        implied_guard_own_listener(add_guarded_listener(security, OWN_LISTENER_NAME, OWN_LISTENER_NAME), listeners->own_password);
    implied_open_dialers(security, listeners->own_password);
    struct dialer *to_seeds = security->to_seeds;
    return !to_seeds || !to_seeds->tls || (to_seeds->tls = open_tls_use(security, remote->name, remote->protocol, NULL, true));
}

static bool open_node_security(struct node_security *security, const struct listeners *listeners)
{
    char why[SETTING_REASON_MAX];
    if (!scram_check_initial(security->config->values[CONFIG_INITIAL_SCRAM_CREDENTIALS].text, why)) {
        (void)snprintf(security->reason, CONFIG_LINE_MAX, "initial.scram.credentials, %s", why);
        return false;
    }
    security->listener_of_nodes =
        security_text(security, "", security->is_of_controller ? listeners->of_controllers.name : listeners->of_brokers.name);
    for (const struct listener_config *each = listeners->items; each < listeners->items + listeners->count; each++) {
        if (each->is_controller != security->is_of_controller) continue;
        if (each->protocol != PROTOCOL_PLAINTEXT && !open_guarded_listener(security, each, listeners_settings_name(listeners, each)))
            return false;
    }
    return check_own_broker_gets_in(security, listeners) && open_dialers(security, listeners) && open_beside_implied(security, listeners);
}

struct node_security *node_security_create(struct env *env, const struct node_security_options *options,
                                           char reason[static CONFIG_LINE_MAX])
{
    struct node_security *security = mem_alloc(sizeof *security);
    *security = (struct node_security){
        .env = env, .config = options->config, .image = options->image, .is_of_controller = options->is_of_controller, .reason = reason};
    arena_init(&security->arena, SIZE_MAX);
    bool is_open = authorizer_init(&security->authorizer, env, options->config, options->image, options->audit, reason) &&
                   (!options->config || !options->listeners || open_node_security(security, options->listeners));
    security->reason = NULL;
    if (is_open) return security;
    node_security_destroy(security);
    return NULL;
}

void node_security_destroy(struct node_security *security)
{
    if (!security) return;
    for (size_t i = 0; i < security->listener_count; i++) {
        issuer_keys_stop(&security->listeners[i]->issuer);
        kerberos_rules_destroy(security->listeners[i]->sasl.kerberos_names);
        principal_rules_destroy(security->listeners[i]->gate.principal_rules);
    }
    for (size_t i = 0; i < security->use_count; i++) env_tls_destroy(security->env, security->uses[i].tls);
    authorizer_deinit(&security->authorizer);
    arena_deinit(&security->arena);
    mem_free(security);
}

struct authorizer *node_security_authorizer(struct node_security *security) { return &security->authorizer; }

void node_security_measure(const struct node_security *security, struct metrics *metrics)
{
    for (size_t i = 0; i < security->listener_count; i++) {
        const struct gate *gate = &security->listeners[i]->gate;
        const char *name = security->listeners[i]->own_name;
        metrics_put_one(metrics, METRIC_AUTHENTICATIONS, name, (double)gate->accepted_count);
        metrics_put_one(metrics, METRIC_AUTHENTICATIONS_FAILED, name, (double)gate->refused_count);
        metrics_put_one(metrics, METRIC_CONNECTIONS_UNSECURED, name, (double)gate->lenient_count);
        if (gate->tls) metrics_put_one(metrics, METRIC_CERTIFICATE_EXPIRY, name, (double)env_tls_expiry_s(security->env, gate->tls));
    }
    if (security->authorizer.is_on)
        metrics_put_one(metrics, METRIC_AUTHORIZATIONS_DENIED, security->is_of_controller ? "controller" : "broker",
                        (double)security->authorizer.denied_count);
}
