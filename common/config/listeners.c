#include "common/config/listeners.h"

#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>

static const char *const protocol_names[PROTOCOL_COUNT] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

static enum err fail_listener(char *reason, const char *format, ...) PRINTF_LIKE(2, 3);
static enum err fail_listener(char *reason, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, CONFIG_LINE_MAX, format, arguments);
    va_end(arguments);
    return ERR_INVALID;
}

static void copy_listener_text(char *into, size_t size, struct slice text) { (void)snprintf(into, size, "%.*s", SLICE_ARG(text)); }

static uint8_t capital(uint8_t c) { return c >= 'a' && c <= 'z' ? (uint8_t)(c - 'a' + 'A') : c; }

bool listener_names_equal(struct slice a, struct slice b)
{
    size_t i = 0;
    while (i < a.n && i < b.n && capital(a.p[i]) == capital(b.p[i])) i++;
    return i == a.n && i == b.n;
}

enum security_protocol protocol_find(struct slice name)
{
    enum security_protocol found = PROTOCOL_PLAINTEXT;
    while (found < PROTOCOL_COUNT && !listener_names_equal(name, slice_str(protocol_names[found]))) found++;
    return found;
}

const char *protocol_name(enum security_protocol protocol) { return protocol_names[protocol]; }

const struct listener_config *listeners_find(const struct listeners *listeners, struct slice name)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listener_names_equal(name, slice_str(listeners->items[i].name))) return &listeners->items[i];
    return NULL;
}

const struct listener_config *listeners_implied(const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].is_implied) return &listeners->items[i];
    return NULL;
}

const char *listeners_settings_name(const struct listeners *listeners, const struct listener_config *listener)
{
    return listener->is_implied ? listeners->of_brokers.name : listener->name;
}

/* "NAME://HOST:PORT" */
static bool split_endpoint(struct slice text, struct slice *name, struct slice *host, uint16_t *port)
{
    const char mark[] = "://";
    for (size_t i = 0; i + 3 <= text.n; i++) {
        if (memcmp(text.p + i, mark, 3) != 0) continue;
        *name = slice_make(text.p, i);
        return i > 0 && i <= LISTENER_NAME_MAX && str_parse_host_port(slice_make(text.p + i + 3, text.n - i - 3), host, port) &&
               host->n <= HOST_MAX;
    }
    return false;
}

/* ---- hosts --------------------------------------------------------------------------------------------------------- */

/* The characters that Kafka takes in a host: names, IPv4, IPv6 with a zone. */
static bool is_of_host(uint8_t c)
{
    return (c >= '0' && c <= '9') || (capital(c) >= 'A' && capital(c) <= 'Z') || (c && strchr("-._:%", c) != NULL);
}

static bool has_any(struct slice text, const char *characters)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] && strchr(characters, text.p[i])) return true;
    return false;
}

/* Without this check the mistake would only show at the clients. */
const char *listeners_explain_host(struct slice host)
{
    size_t good = 0, colons = 0;
    for (size_t i = 0; i < host.n; i++) colons += host.p[i] == ':';
    while (good < host.n && is_of_host(host.p[good])) good++;
    bool is_windows_variable = host.n > 2 && host.p[0] == '%' && host.p[host.n - 1] == '%';
    if (good == host.n && !is_windows_variable) return colons == 1 ? "there is a colon too many" : NULL; /* IPv6 has two or more */
    if (is_windows_variable || has_any(host, "$<>{}")) return "a placeholder that nothing has filled in: put the real host there";
    if (has_any(host, "/") && has_any(host, "; \t")) return "listeners are separated by commas";
    if (has_any(host, "\"'`")) return "leave out the quotes";
    if (has_any(host, " \t")) return "leave out the blank";
    if (has_any(host, "/")) return "give a host, not a URL";
    return "a host has only letters, digits, dots and hyphens";
}

static enum err check_host(const char *setting, struct slice text, struct slice host, char *reason)
{
    const char *why = listeners_explain_host(host);
    return why ? fail_listener(reason, "%s: %.*s: the host is %.*s: %s", setting, SLICE_ARG(text), SLICE_ARG(host), why) : ERR_OK;
}

/* ---- listeners ----------------------------------------------------------------------------------------------------- */

/* Whether the same listener was named before: then it is ignored. */
static bool is_listener_repeated(const struct listeners *listeners, struct slice name, struct slice host, uint16_t port)
{
    const struct listener_config *same = listeners_find(listeners, name);
    return same && same->port == port && slice_equal_str(host, same->host);
}

static enum err parse_listener(struct listeners *listeners, struct slice text, char *reason)
{
    struct slice name, host;
    uint16_t port = 0;
    if (has_any(text, "\"'")) return fail_listener(reason, "listeners: %.*s: leave out the quotes", SLICE_ARG(text));
    if (!split_endpoint(text, &name, &host, &port))
        return fail_listener(reason, "listeners: %.*s is not of the form NAME://HOST:PORT", SLICE_ARG(text));
    if (slice_equal_str(host, "0.0.0.0")) host.n = 0;
    if (is_listener_repeated(listeners, name, host, port)) return ERR_OK;
    if (listeners->count == LISTENERS_MAX) return fail_listener(reason, "listeners: at most %d", LISTENERS_MAX);
    if (listeners_find(listeners, name)) return fail_listener(reason, "listeners: the name %.*s is given twice", SLICE_ARG(name));
    enum err err = check_host("listeners", text, host, reason);
    if (err) return err;
    for (size_t i = 0; i < listeners->count; i++)
        if (port && listeners->items[i].port == port && slice_equal_str(host, listeners->items[i].host))
            return fail_listener(reason, "listeners: %s and %.*s share port %u", listeners->items[i].name, SLICE_ARG(name), port);
    struct listener_config *listener = &listeners->items[listeners->count++];
    copy_listener_text(listener->name, sizeof listener->name, name);
    copy_listener_text(listener->host, sizeof listener->host, host);
    listener->port = port;
    return ERR_OK;
}

static enum err parse_listeners(struct listeners *listeners, const struct config *config, char *reason)
{
    struct slice rest = config->values[CONFIG_LISTENERS].text, part;
    enum err err = ERR_OK;
    while (!err && str_split(&rest, ',', &part))
        if (str_trim(part).n > 0) err = parse_listener(listeners, str_trim(part), reason);
    if (!err && listeners->count == 0) return fail_listener(reason, "listeners: give at least one, e.g. PLAINTEXT://:9092");
    return err;
}

/* ---- roles --------------------------------------------------------------------------------------------------------- */

/* Nodes connect to the controllers by the first one. */
static struct slice first_controller_name(const struct config *config)
{
    struct slice rest = config->values[CONFIG_CONTROLLER_LISTENER_NAMES].text, name;
    while (str_split(&rest, ',', &name))
        if (str_trim(name).n > 0) return str_trim(name);
    return SLICE_NULL;
}

static void mark_controllers(struct listeners *listeners, const struct config *config)
{
    struct slice rest = config->values[CONFIG_CONTROLLER_LISTENER_NAMES].text, name;
    while (str_split(&rest, ',', &name))
        for (size_t i = 0; i < listeners->count; i++)
            if (listener_names_equal(str_trim(name), slice_str(listeners->items[i].name))) listeners->items[i].is_controller = true;
}

/* Kafka's rules for a node with one role: a controller has no listener for clients, and a broker none for controllers. */
static enum err check_roles(const struct listeners *listeners, const struct config *config, char *reason)
{
    bool is_broker = config_has_role(config, "broker"), is_controller = config_has_role(config, "controller");
    if ((!is_broker || !is_controller) && slice_is_null(first_controller_name(config)))
        return fail_listener(
            reason, "controller.listener.names: name the listener that the controllers use, e.g. CONTROLLER, also in process.roles=%s",
            is_broker ? "broker" : "controller");
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener_config *listener = &listeners->items[i];
        if (!is_broker && !listener->is_controller)
            return fail_listener(
                reason, "listeners: %s is not in controller.listener.names, and a node with process.roles=controller has no others",
                listener->name);
        if (!is_controller && listener->is_controller)
            return fail_listener(
                reason, "listeners: %s is in controller.listener.names: a node with process.roles=broker connects to it, and has none",
                listener->name);
    }
    return ERR_OK;
}

/* ---- security protocols -------------------------------------------------------------------------------------------- */

static enum err parse_pair(struct slice pair, struct slice *name, enum security_protocol *protocol, char *reason)
{
    struct slice rest = pair;
    (void)str_split(&rest, ':', name);
    *name = str_trim(*name), rest = str_trim(rest);
    *protocol = protocol_find(rest);
    if (*protocol < PROTOCOL_COUNT) return ERR_OK;
    return fail_listener(
        reason, "listener.security.protocol.map: %.*s is not of the form NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
        SLICE_ARG(pair));
}

static enum err map_protocol(const struct config *config, struct slice name, bool is_controller, enum security_protocol *out, char *reason)
{
    struct slice rest = config->values[CONFIG_LISTENER_SECURITY_PROTOCOL_MAP].text, part, mapped;
    enum security_protocol protocol;
    *out = PROTOCOL_COUNT;
    while (str_split(&rest, ',', &part)) {
        if (str_trim(part).n == 0) continue;
        enum err err = parse_pair(str_trim(part), &mapped, &protocol, reason);
        if (err) return err;
        if (listener_names_equal(mapped, name)) *out = protocol;
    }
    /* As in Kafka, the default of the map also covers the controllers' listener, unless the map was set. */
    if (*out == PROTOCOL_COUNT && is_controller && !config_is_set(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP)) *out = PROTOCOL_PLAINTEXT;
    /* Mostly the controllers' listener whose name is missing there, or another one. */
    const char *hint =
        !is_controller && config_has_role(config, "controller") ? "name it in controller.listener.names if controllers use it, else " : "";
    if (*out == PROTOCOL_COUNT)
        return fail_listener(reason, "listener %.*s has no protocol: %sadd %.*s:PLAINTEXT to listener.security.protocol.map",
                             SLICE_ARG(name), hint, SLICE_ARG(name));
    return ERR_OK;
}

/* Also maps the controllers' listener, to which a node that is only a broker connects. */
static enum err map_protocols(struct listeners *listeners, const struct config *config, char *reason)
{
    struct remote_listener *remote = &listeners->of_controllers;
    struct slice name = first_controller_name(config);
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < listeners->count; i++) {
        struct listener_config *listener = &listeners->items[i];
        err = map_protocol(config, slice_str(listener->name), listener->is_controller, &listener->protocol, reason);
    }
    /* A controller opens only the first of its listeners. */
    for (size_t i = listeners->count; i-- > 0;)
        if (listeners->items[i].is_controller) name = slice_str(listeners->items[i].name);
    copy_listener_text(remote->name, sizeof remote->name, name);
    if (!err && (!config_has_role(config, "controller") || listeners_find(listeners, name)))
        err = map_protocol(config, name, true, &remote->protocol, reason);
    return err;
}

/* ---- between brokers ----------------------------------------------------------------------------------------------- */

static enum err choose_inter_broker(struct listeners *listeners, size_t place)
{
    listeners->inter_broker = place;
    listeners->of_brokers.protocol = listeners->items[place].protocol;
    copy_listener_text(listeners->of_brokers.name, sizeof listeners->of_brokers.name, slice_str(listeners->items[place].name));
    return ERR_OK;
}

static enum err find_inter_broker(struct listeners *listeners, const struct config *config, char *reason)
{
    const char *name = config_text(config, CONFIG_INTER_BROKER_LISTENER_NAME);
    const char *protocol = config_text(config, CONFIG_SECURITY_INTER_BROKER_PROTOCOL), *wanted = name ? name : protocol;
    size_t first = LISTENERS_MAX;
    bool is_secure = strcmp(protocol, protocol_names[PROTOCOL_PLAINTEXT]) != 0;
    if (name && is_secure) return fail_listener(reason, "set inter.broker.listener.name or security.inter.broker.protocol, not both");
    if (!config_has_role(config, "broker")) {
        struct remote_listener *remote = &listeners->of_brokers;
        char ignored[CONFIG_LINE_MAX]; /* Kafka's controllers never connect to brokers, so their configs need not say how */
        copy_listener_text(remote->name, sizeof remote->name, slice_str(wanted));
        if (map_protocol(config, slice_str(wanted), false, &remote->protocol, ignored)) remote->protocol = PROTOCOL_PLAINTEXT;
        return ERR_OK;
    }
    for (size_t i = 0; i < listeners->count; i++) {
        if (listeners->items[i].is_controller) continue;
        if (first == LISTENERS_MAX) first = i;
        if (!listener_names_equal(slice_str(listeners->items[i].name), slice_str(wanted))) continue;
        return choose_inter_broker(listeners, i);
    }
    if (first == LISTENERS_MAX)
        return fail_listener(reason, "listeners: all of them are controller.listener.names, none is left for clients");
    if (name) return fail_listener(reason, "inter.broker.listener.name=%s is not among the listeners for clients", name);
    /* Without this check brokers could talk without encryption where the user asked for it. */
    if (is_secure) return fail_listener(reason, "security.inter.broker.protocol=%s: no listener for clients has that name", protocol);
    return choose_inter_broker(listeners, first);
}

/* ---- what clients are told ----------------------------------------------------------------------------------------- */

/* Without a host only the port of the listener changes. `is_given` marks the listeners that have an advertised address, by index. */
static enum err advertise_one(struct listeners *listeners, struct slice text, bool *is_given, char *reason)
{
    struct slice name, host;
    uint16_t port = 0;
    if (has_any(text, "\"'")) return fail_listener(reason, "advertised.listeners: %.*s: leave out the quotes", SLICE_ARG(text));
    if (!split_endpoint(text, &name, &host, &port) || port == 0)
        return fail_listener(reason, "advertised.listeners: %.*s is not of the form NAME://HOST:PORT", SLICE_ARG(text));
    if (slice_equal_str(host, "0.0.0.0") || slice_equal_str(host, "::"))
        return fail_listener(reason, "advertised.listeners: %.*s: name an address that clients can reach", SLICE_ARG(text));
    enum err err = check_host("advertised.listeners", text, host, reason);
    if (err) return err;
    for (size_t i = 0; i < listeners->count; i++) {
        struct listener_config *listener = &listeners->items[i];
        if (!listener_names_equal(name, slice_str(listener->name))) continue;
        bool is_same_host = host.n == 0 || slice_equal_str(host, listener->advertised_host);
        if (is_given[i] && (port != listener->advertised_port || !is_same_host))
            return fail_listener(reason, "advertised.listeners: %s has two addresses: clients are told one", listener->name);
        is_given[i] = true;
        if (!is_same_host) copy_listener_text(listener->advertised_host, sizeof listener->advertised_host, host);
        listener->advertised_port = port;
        return ERR_OK;
    }
    return fail_listener(reason, "advertised.listeners: %.*s is not among the listeners", SLICE_ARG(name));
}

static enum err advertise_listener(struct listeners *listeners, const struct config *config, const char *local_host, char *reason)
{
    struct slice rest = config->values[CONFIG_ADVERTISED_LISTENERS].text, part;
    bool is_given[LISTENERS_MAX] = {false};
    enum err err = ERR_OK;
    for (size_t i = 0; i < listeners->count; i++) {
        struct listener_config *listener = &listeners->items[i];
        const char *host = *listener->host && strcmp(listener->host, "::") != 0 ? listener->host : local_host;
        copy_listener_text(listener->advertised_host, sizeof listener->advertised_host, slice_str(host));
        listener->advertised_port = listener->port;
    }
    while (!err && str_split(&rest, ',', &part))
        if (str_trim(part).n > 0) err = advertise_one(listeners, str_trim(part), is_given, reason);
    return err;
}

/* ---- controllers --------------------------------------------------------------------------------------------------- */

static enum err parse_voter(struct listeners *listeners, struct slice text, char *reason)
{
    struct slice address = text, id, host;
    int64_t number = 0;
    uint16_t port = 0;
    (void)str_split(&address, '@', &id);
    if (slice_is_null(address) || !str_parse_i64(id, &number) || number < 0 || number > INT32_MAX ||
        !str_parse_host_port(address, &host, &port) || port == 0 || host.n == 0 || host.n > HOST_MAX)
        return fail_listener(reason, "controller.quorum.voters: %.*s is not of the form ID@HOST:PORT", SLICE_ARG(text));
    for (size_t i = 0; i < listeners->voter_count; i++) {
        const struct voter_config *other = &listeners->voters[i];
        if (other->id != number) continue;
        if (other->port == port && slice_equal_str(host, other->host)) return ERR_OK;
        return fail_listener(reason, "controller.quorum.voters: node %lld is named twice", (long long)number);
    }
    if (listeners->voter_count == VOTERS_MAX) return fail_listener(reason, "controller.quorum.voters: at most %d", VOTERS_MAX);
    enum err err = check_host("controller.quorum.voters", text, host, reason);
    if (err) return err;
    struct voter_config *voter = &listeners->voters[listeners->voter_count++];
    voter->id = (int32_t)number;
    voter->port = port;
    copy_listener_text(voter->host, sizeof voter->host, host);
    return ERR_OK;
}

enum err listeners_check_seeds(const struct config *config, char reason[static CONFIG_LINE_MAX])
{
    const char *setting = config_table[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].name;
    struct slice rest = config->values[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].text, part, host;
    uint16_t port = 0;
    size_t count = 0;
    while (str_split(&rest, ',', &part)) {
        part = str_trim(part);
        if (part.n == 0) continue;
        if (!str_parse_host_port(part, &host, &port) || port == 0 || host.n == 0 || host.n > HOST_MAX || memchr(host.p, '@', host.n))
            return fail_listener(reason, "%s: %.*s is not of the form HOST:PORT", setting, SLICE_ARG(part));
        if (check_host(setting, part, host, reason)) return ERR_INVALID;
        if (++count > VOTERS_MAX) return fail_listener(reason, "%s: at most %d", setting, VOTERS_MAX);
    }
    if (count > 0) return ERR_OK;
    return fail_listener(reason,
                         "controller.quorum.voters: a node with process.roles=broker needs to know its controllers: ID@HOST:PORT, ..., or "
                         "HOST:PORT, ... in %s",
                         setting);
}

/* Without controller.quorum.voters a controller knows only itself by its id. It listens on the loopback interface, unless `listeners` names
 * another one. */
static enum err stand_alone(struct listeners *listeners, const struct config *config, char *reason)
{
    struct listener_config *own = NULL;
    for (size_t i = 0; !own && i < listeners->count; i++)
        if (listeners->items[i].is_controller) own = &listeners->items[i];
    if (!config_has_role(config, "controller")) return listeners_check_seeds(config, reason);
    if (!own && listeners->count == LISTENERS_MAX) return fail_listener(reason, "listeners: at most %d", LISTENERS_MAX);
    if (!own) {
        own = &listeners->items[listeners->count++];
        *own = (struct listener_config){.name = "CONTROLLER", .host = "127.0.0.1", .advertised_host = "127.0.0.1", .is_controller = true};
        own->is_implied = true;
        own->protocol = listeners->of_brokers.protocol;
    }
    struct voter_config *voter = &listeners->voters[listeners->voter_count++];
    voter->id = config_node_id(config);
    voter->port = own->port;
    copy_listener_text(voter->host, sizeof voter->host, slice_str(own->advertised_host));
    return ERR_OK;
}

static enum err parse_voters(struct listeners *listeners, const struct config *config, char *reason)
{
    struct slice rest = config->values[CONFIG_CONTROLLER_QUORUM_VOTERS].text, part;
    bool is_voter = false, has_listener = false, is_controller = config_has_role(config, "controller");
    enum err err = ERR_OK;
    while (!err && str_split(&rest, ',', &part))
        if (str_trim(part).n > 0) err = parse_voter(listeners, str_trim(part), reason);
    if (err) return err;
    if (listeners->voter_count == 0) return stand_alone(listeners, config, reason);
    for (size_t i = 0; i < listeners->voter_count; i++) is_voter |= listeners->voters[i].id == config_node_id(config);
    for (size_t i = 0; i < listeners->count; i++) has_listener |= listeners->items[i].is_controller;
    if (is_controller && !is_voter)
        return fail_listener(reason, "controller.quorum.voters does not name this node (node.id=%d), which is a controller",
                             config_node_id(config));
    if (!is_controller && is_voter)
        return fail_listener(reason,
                             "controller.quorum.voters names this node (node.id=%d), which is not a controller: process.roles=broker",
                             config_node_id(config));
    if (is_controller && !has_listener)
        return fail_listener(reason, "controller.listener.names: name the listener that the controllers use, e.g. CONTROLLER with "
                                     "CONTROLLER://HOST:PORT in listeners");
    return ERR_OK;
}

enum err listeners_parse(struct listeners *listeners, const struct config *config, const char *local_host,
                         char reason[static CONFIG_LINE_MAX])
{
    *listeners = (struct listeners){0};
    enum err err = parse_listeners(listeners, config, reason);
    if (err) return err;
    mark_controllers(listeners, config);
    if ((err = check_roles(listeners, config, reason))) return err;
    if ((err = map_protocols(listeners, config, reason))) return err;
    if ((err = find_inter_broker(listeners, config, reason))) return err;
    if ((err = advertise_listener(listeners, config, local_host, reason))) return err;
    return parse_voters(listeners, config, reason);
}
