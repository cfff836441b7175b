#include "controller/metadata/dynamic_rules.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/notes.h"

#include <stdio.h>

/* The settings that one broker may change, without the defaults of topics. */
static const enum config_key keys[] = {
    CONFIG_MAX_CONNECTIONS,
    CONFIG_MAX_CONNECTIONS_PER_IP,
    CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES,
    CONFIG_MAX_CONNECTION_CREATION_RATE,
    CONFIG_CORDONED_LOG_DIRS,
    CONFIG_PRODUCER_ID_EXPIRATION_MS,
    CONFIG_TRANSACTIONAL_ID_EXPIRATION_MS,
    CONFIG_TRANSACTION_PARTITION_VERIFICATION_ENABLE,
    CONFIG_GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_COORDINATOR_CACHED_BUFFER_MAX_BYTES,
    CONFIG_SASL_KERBEROS_MIN_TIME_BEFORE_RELOGIN,
    CONFIG_SASL_KERBEROS_TICKET_RENEW_JITTER,
    CONFIG_SASL_KERBEROS_TICKET_RENEW_WINDOW_FACTOR,
    CONFIG_BACKGROUND_THREADS,
    CONFIG_NUM_IO_THREADS,
    CONFIG_NUM_NETWORK_THREADS,
    CONFIG_NUM_REPLICA_FETCHERS,
    CONFIG_NUM_RECOVERY_THREADS_PER_DATA_DIR,
    CONFIG_LOG_CLEANER_THREADS,
    CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE,
    CONFIG_LOG_CLEANER_BACKOFF_MS,
    CONFIG_LOG_CLEANER_IO_BUFFER_LOAD_FACTOR,
    CONFIG_LOG_CLEANER_IO_BUFFER_SIZE,
    CONFIG_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND,
    CONFIG_LEADER_REPLICATION_THROTTLED_RATE,
    CONFIG_FOLLOWER_REPLICATION_THROTTLED_RATE,
    CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND,
    CONFIG_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND,
    CONFIG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND,
};

/* Controllers decide by these, so a single broker cannot have its own. */
static const enum config_key cluster_keys[] = {
    CONFIG_MIN_INSYNC_REPLICAS,
    CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE,
    CONFIG_DELETE_INTERNAL_TOPIC_ENABLE,
    CONFIG_BALANCER_ENABLE,
    CONFIG_BALANCER_DELAY_MS,
    CONFIG_BALANCER_BYTES_PER_SECOND,
    CONFIG_DRAINED_BROKERS,
    CONFIG_REMOTE_LOG_STORAGE_TAKE_OVER,
};

static bool is_default_of_topics(const struct setting *setting)
{
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++)
        if (topic_config_table[i].broker_name && strcmp(topic_config_table[i].broker_name, setting->name) == 0) return true;
    return false;
}

enum dynamic_config_mode dynamic_config_mode(const struct setting *setting)
{
    ASSERT(setting >= config_table && setting < config_table + CONFIG_COUNT);
    enum config_key key = (enum config_key)(setting - config_table);
    for (size_t i = 0; i < ARRAY_COUNT(cluster_keys); i++)
        if (cluster_keys[i] == key) return DYNAMIC_CONFIG_CLUSTER;
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        if (keys[i] == key) return DYNAMIC_CONFIG_BROKER;
    return is_default_of_topics(setting) ? DYNAMIC_CONFIG_BROKER : DYNAMIC_CONFIG_NEVER;
}

bool dynamic_config_is_unknown(const char *name)
{
    struct listener_key of_listener;
    return !setting_find(config_table, CONFIG_COUNT, slice_str(name)) && !listener_key_parse(slice_str(name), &of_listener) &&
           !note_is_name(name);
}

/* Released versions have stored any text under such a name, so a value that is not allowed does not count. */
static bool find_stored_limit(const struct image_configs *stored, const char *listener, enum config_key key, int64_t *limit)
{
    char reason[SETTING_REASON_MAX];
    struct listener_key parts;
    for (uint32_t i = 0; i < stored->count; i++)
        if (listener_key_parse(slice_str(stored->items[i].name), &parts) && parts.key == key &&
            listener_names_equal(parts.listener, slice_str(listener)) &&
            setting_parse(&config_table[key], slice_str(stored->items[i].value), limit, reason) && *limit > 0)
            return true;
    return false;
}

uint32_t dynamic_limit_of_listener(const struct image *image, const struct config *config, const char *listener, enum config_key key)
{
    ASSERT(is_limit_of_listener(key));
    int64_t limit = 0;
    if (find_stored_limit(image_broker_configs(image, config_node_id(config)), listener, key, &limit) ||
        find_stored_limit(image_broker_configs(image, NO_BROKER), listener, key, &limit))
        return (uint32_t)limit;
    const struct config_value *own = config_own_of_listener(config, listener, NULL, key);
    return own ? (uint32_t)own->number : INT32_MAX;
}

bool dynamic_config_is_hidden(const struct setting *setting)
{
    enum config_key key = (enum config_key)(setting - config_table);
    return setting->use == SETTING_INTERNAL || key == CONFIG_LEADER_REPLICATION_THROTTLED_RATE ||
           key == CONFIG_FOLLOWER_REPLICATION_THROTTLED_RATE || key == CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND;
}

/* ---- changes --------------------------------------------------------------------------------------------------------- */

/* Puts one setting into `config`, a temporary copy that borrows the text. Ignores unknown names and invalid values. */
static void overlay(struct config *config, struct slice name, struct slice value)
{
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, name);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (!setting || slice_is_null(value) || !setting_parse(setting, value, &number, reason)) return;
    config->values[setting - config_table] = (struct config_value){.text = value, .number = number, .is_set = true};
}

static bool is_change_among(const struct dynamic_config_change *changes, size_t count, struct slice name)
{
    for (size_t i = 0; i < count; i++)
        if (slice_equal(changes[i].name, name)) return true;
    return false;
}

static void overlay_stored(struct config *config, const struct image_configs *stored, const struct dynamic_config_change *changes,
                           size_t count)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        struct slice name = slice_str(stored->items[i].name);
        if (!is_change_among(changes, count, name)) overlay(config, name, slice_str(stored->items[i].value));
    }
}

static void overlay_changes(struct config *config, const struct dynamic_config_change *changes, size_t count)
{
    for (size_t i = 0; i < count; i++) overlay(config, changes[i].name, changes[i].value);
}

/* Marks the settings that the request may change. config_rules_check() looks only at rules about these, since the request cannot break
 * others. */
static void mark_changed(bool *changed, const struct dynamic_config_change *changes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct setting *setting = setting_find(config_table, CONFIG_COUNT, changes[i].name);
        if (setting) changed[setting - config_table] = true;
    }
}

bool dynamic_config_check(const struct image *image, const struct config *config, int32_t broker_id, bool replaces,
                          const struct dynamic_config_change *changes, size_t count, char reason[static CONFIG_LINE_MAX])
{
    bool is_of_all = broker_id == NO_BROKER;
    const struct image_configs *of_all = image_broker_configs(image, NO_BROKER);
    const struct image_configs *own = image_broker_configs(image, is_of_all ? config_node_id(config) : broker_id);
    const struct image_configs *stored = is_of_all ? of_all : own;
    bool changed[CONFIG_COUNT] = {false};
    struct config *after = mem_alloc(sizeof *after);
    *after = *config;
    mark_changed(changed, changes, count);
    for (uint32_t i = 0; replaces && i < stored->count; i++)
        mark_changed(changed, &(struct dynamic_config_change){.name = slice_str(stored->items[i].name)}, 1);
    if (!is_of_all) overlay_stored(after, of_all, NULL, 0);
    if (!replaces) overlay_stored(after, stored, changes, count);
    overlay_changes(after, changes, count);
    if (is_of_all) overlay_stored(after, own, NULL, 0);
    bool holds = config_rules_check(after, changed, reason);
    mem_free(after);
    return holds;
}

/* ---- requests -------------------------------------------------------------------------------------------------------- */

/* The part of a client's text that a refusal repeats. */
static struct slice quotable(struct slice text) { return slice_make(text.p, min_size(text.n, CLIENT_ID_MAX)); }

struct slice dynamic_rules_check_name(const struct asked_node *node, struct slice name)
{
    int64_t id = 0;
    if (name.n == 0) return SLICE_NULL;
    if (!str_parse_i64(name, &id))
        return arena_printf(node->arena, "Node id must be an integer, but it is: %.*s", SLICE_ARG(quotable(name)));
    if (id == node->id) return SLICE_NULL;
    return arena_printf(node->arena, "Unexpected broker id, expected %d or empty string, but received %lld: ask that broker itself.",
                        node->id, (long long)id);
}

/* Checks on limits of connections that the tables of settings and of rules cannot make. */
static bool check_connections(const struct asked_node *node, const struct setting *setting, struct slice value, int64_t number,
                              char reason[static SETTING_REASON_MAX])
{
    enum config_key key = (enum config_key)(setting - config_table);
    if (key == CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES) return node->check_addresses(node->env, value, reason);
    if (number != 0 || (key != CONFIG_MAX_CONNECTION_CREATION_RATE && key != CONFIG_MAX_CONNECTIONS)) return true;
    /* With a limit of 0 nobody could connect to change it back. */
    (void)snprintf(reason, SETTING_REASON_MAX, "would refuse all clients");
    return false;
}

/* Returns why cordoned.log.dirs cannot have this value, or null. */
static struct slice check_cordoned_dirs(const struct asked_node *node, struct slice resource_name, struct slice value)
{
    struct slice log_dirs = config_log_dirs(node->file), unknown = cordon_find_unknown(value, log_dirs);
    if (resource_name.n == 0) return SLICE_LITERAL("cordoned.log.dirs can only be set for one broker (--entity-name).");
    if (node->is_controller || slice_is_null(unknown)) return SLICE_NULL; /* controllers have a rule of their own (config_control.c) */
    return arena_explain(node->arena, "cordoned.log.dirs must be * or name directories of log.dirs: %.*s is not among %.*s.",
                         QUOTE_ARG(quotable(unknown)), QUOTE_ARG(log_dirs));
}

/* Returns why the change is refused, or null. `value` is null if the setting is to be removed. */
static struct slice check_broker_setting(const struct asked_node *node, struct slice resource_name, struct slice name, struct slice value)
{
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, name);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    struct listener_key of_listener;
    bool is_of_listener = listener_key_parse(name, &of_listener);
    if (is_of_listener && is_limit_of_listener(of_listener.key)) {
        setting = &config_table[of_listener.key];
    } else if (is_of_listener) {
        if (resource_name.n > 0 && of_listener.mechanism.n == 0 && is_setting_of_tls_store(of_listener.key)) return SLICE_NULL;
        return arena_printf(
            node->arena,
            "%.*s: of a listener's security only the keystore and the truststore can change while it runs, and only for one broker "
            "(--entity-name).",
            SLICE_ARG(quotable(name)));
    }
    if (setting && is_setting_of_tls_store((enum config_key)(setting - config_table)))
        return arena_printf(node->arena, "Name the listener: listener.name.LISTENER.%s.", setting->name);
    if (!setting) return SLICE_NULL; /* Kafka takes any name, for its plugins */
    enum dynamic_config_mode mode = dynamic_config_mode(setting);
    if (mode == DYNAMIC_CONFIG_NEVER)
        return arena_printf(node->arena,
                            "Cannot update these configs dynamically: [%s]. Set it in server.properties and restart the broker.",
                            setting->name);
    if (mode == DYNAMIC_CONFIG_CLUSTER && resource_name.n > 0)
        return arena_printf(node->arena, "%s can only be changed for all brokers (--entity-default): controllers decide by it.",
                            setting->name);
    if (setting == &config_table[CONFIG_CORDONED_LOG_DIRS] && !slice_is_null(value)) return check_cordoned_dirs(node, resource_name, value);
    if (slice_is_null(value) || (setting_parse(setting, value, &number, reason) && check_connections(node, setting, value, number, reason)))
        return SLICE_NULL;
    return arena_printf(node->arena, "%.*s=%.*s: it %s.", SLICE_ARG(quotable(name)), SLICE_ARG(quotable(value)), reason);
}

/* Returns why this node's settings would not fit together after the changes, or null. */
static struct slice check_alterations(const struct asked_node *node, struct slice resource_name, bool replaces,
                                      const struct dynamic_config_change *changes, int32_t count)
{
    char reason[CONFIG_LINE_MAX];
    int64_t id = 0;
    if (!str_parse_i64(resource_name, &id)) id = NO_BROKER;
    if (dynamic_config_check(node->image, node->file, (int32_t)id, replaces, changes, (size_t)count, reason) &&
        (id != node->id || !node->check_stores || node->check_stores(node->user, replaces, changes, (size_t)count, reason)))
        return SLICE_NULL;
    return arena_printf(node->arena, "%s", reason);
}

static struct slice check_broker_resource(const struct asked_node *node, struct slice name, int32_t count)
{
    if (count <= CONFIG_NAMES_MAX) return node->is_controller ? SLICE_NULL : dynamic_rules_check_name(node, name);
    return arena_printf(node->arena, "More than %d configs for one resource.", CONFIG_NAMES_MAX);
}

struct slice dynamic_rules_check_whole(const struct asked_node *node, const struct alter_configs_request_resources *resource)
{
    if (resource->resource_type != CONFIG_RESOURCE_BROKER) return SLICE_NULL;
    struct slice refusal = check_broker_resource(node, resource->resource_name, resource->configs_count);
    if (!slice_is_null(refusal)) return refusal;
    struct dynamic_config_change *changes = mem_calloc((size_t)resource->configs_count, sizeof *changes);
    for (int32_t k = 0; slice_is_null(refusal) && k < resource->configs_count; k++) {
        changes[k] = (struct dynamic_config_change){resource->configs[k].name, resource->configs[k].value};
        refusal = check_broker_setting(node, resource->resource_name, changes[k].name, changes[k].value);
    }
    if (slice_is_null(refusal)) refusal = check_alterations(node, resource->resource_name, true, changes, resource->configs_count);
    mem_free(changes);
    return refusal;
}

struct slice dynamic_rules_check_incremental(const struct asked_node *node,
                                             const struct incremental_alter_configs_request_resources *resource)
{
    if (resource->resource_type != CONFIG_RESOURCE_BROKER) return SLICE_NULL;
    struct slice refusal = check_broker_resource(node, resource->resource_name, resource->configs_count);
    if (!slice_is_null(refusal)) return refusal;
    struct dynamic_config_change *changes = mem_calloc((size_t)resource->configs_count, sizeof *changes);
    for (int32_t k = 0; slice_is_null(refusal) && k < resource->configs_count; k++) {
        /* kafka-configs deletes with an empty value. */
        bool is_deleted = resource->configs[k].config_operation == CONFIG_DELETE;
        changes[k] = (struct dynamic_config_change){resource->configs[k].name, is_deleted ? SLICE_NULL : resource->configs[k].value};
        refusal = check_broker_setting(node, resource->resource_name, changes[k].name, changes[k].value);
    }
    if (slice_is_null(refusal)) refusal = check_alterations(node, resource->resource_name, false, changes, resource->configs_count);
    mem_free(changes);
    return refusal;
}
