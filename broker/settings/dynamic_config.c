#include "broker/settings/dynamic_config.h"

#include "common/assert.h"
#include "common/config/config_rules.h"
#include "common/config/topic_config.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdio.h>

/* The settings that one broker may change, without the defaults of topics. */
static const enum config_key keys[] = {
    CONFIG_MAX_CONNECTIONS,
    CONFIG_MAX_CONNECTIONS_PER_IP,
    CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES,
    CONFIG_MAX_CONNECTION_CREATION_RATE,
    CONFIG_CORDONED_LOG_DIRS,
    CONFIG_PRODUCER_ID_EXPIRATION_MS,
    CONFIG_TRANSACTION_PARTITION_VERIFICATION_ENABLE,
    CONFIG_GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS,
    CONFIG_GROUP_COORDINATOR_CACHED_BUFFER_MAX_BYTES,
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
};

/* Controllers decide by these, so a single broker cannot have its own. */
static const enum config_key cluster_keys[] = {
    CONFIG_MIN_INSYNC_REPLICAS, CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE, CONFIG_BALANCER_ENABLE,
    CONFIG_BALANCER_DELAY_MS,   CONFIG_BALANCER_BYTES_PER_SECOND,      CONFIG_DRAINED_BROKERS,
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
    for (size_t i = 0; i < sizeof cluster_keys / sizeof *cluster_keys; i++)
        if (cluster_keys[i] == key) return DYNAMIC_CONFIG_CLUSTER;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (keys[i] == key) return DYNAMIC_CONFIG_BROKER;
    return is_default_of_topics(setting) ? DYNAMIC_CONFIG_BROKER : DYNAMIC_CONFIG_NEVER;
}

bool dynamic_config_is_hidden(const struct setting *setting)
{
    enum config_key key = (enum config_key)(setting - config_table);
    return setting->use == SETTING_INTERNAL || key == CONFIG_LEADER_REPLICATION_THROTTLED_RATE ||
           key == CONFIG_FOLLOWER_REPLICATION_THROTTLED_RATE || key == CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND;
}

const char *dynamic_config_value(const struct image *image, int32_t broker_id, enum config_key key)
{
    const struct setting *setting = &config_table[key];
    const char *own = image_configs_get(image_broker_configs(image, broker_id), setting->name);
    if (setting_allows(setting, own)) return own;
    const char *of_all = image_configs_get(image_broker_configs(image, NO_BROKER), setting->name);
    return setting_allows(setting, of_all) ? of_all : NULL;
}

const char *dynamic_config_text(const struct image *image, int32_t broker_id, const char *name)
{
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, slice_str(name));
    return setting ? dynamic_config_value(image, broker_id, (enum config_key)(setting - config_table)) : NULL;
}

int64_t dynamic_config_number(const struct image *image, const struct config *config, enum config_key key)
{
    const char *text = dynamic_config_value(image, config_node_id(config), key);
    int64_t number = 0;
    char reason[SETTING_REASON_MAX];
    return text && setting_parse(&config_table[key], slice_str(text), &number, reason) ? number : config_number(config, key);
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

bool dynamic_config_check(const struct image *image, const struct config *config, bool is_of_all, bool replaces,
                          const struct dynamic_config_change *changes, size_t count, char reason[static CONFIG_LINE_MAX])
{
    const struct image_configs *of_all = image_broker_configs(image, NO_BROKER);
    const struct image_configs *own = image_broker_configs(image, config_node_id(config));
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

/* ---- stored values that are not allowed -------------------------------------------------------------------------- */

#define TOPICS_REPORTED_MAX 20 /* for each delta: thousands of topics may have the same wrong value */

/* Returns false if the value is allowed, or the setting unknown: then there is nothing to report. */
static bool report_item(const struct logger *logger, const struct setting *setting, const char *text, const char *whose, const char *entity)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (!setting || setting_parse(setting, slice_str(text), &number, reason)) return false;
    log_line(logger, LOG_WARN, "config",
             "%s=%s is stored for %s and does not count: it %s. To remove it: kafka-configs --alter %s --delete-config %s", setting->name,
             text, whose, reason, entity, setting->name);
    return true;
}

static void report_broker(const struct image *image, int32_t id, const struct logger *logger)
{
    const struct image_configs *configs = image_broker_configs(image, id);
    char whose[32] = "all brokers", entity[64] = "--entity-type brokers --entity-default";
    if (id != NO_BROKER) {
        (void)snprintf(whose, sizeof whose, "broker %d", id);
        (void)snprintf(entity, sizeof entity, "--entity-type brokers --entity-name %d", id);
    }
    for (uint32_t i = 0; i < configs->count; i++)
        (void)report_item(logger, setting_find(config_table, CONFIG_COUNT, slice_str(configs->items[i].name)), configs->items[i].value,
                          whose, entity);
}

/* Returns false if there was nothing to report. */
static bool report_topic(const struct image_topic *topic, const struct logger *logger)
{
    bool is_wrong = false;
    char whose[TOPIC_NAME_MAX + 16], entity[TOPIC_NAME_MAX + 64];
    (void)snprintf(whose, sizeof whose, "topic %s", topic->name);
    (void)snprintf(entity, sizeof entity, "--entity-type topics --entity-name %s", topic->name);
    for (uint32_t i = 0; i < topic->configs.count; i++)
        is_wrong |= report_item(logger, setting_find(topic_config_table, TOPIC_CONFIG_COUNT, slice_str(topic->configs.items[i].name)),
                                topic->configs.items[i].value, whose, entity);
    return is_wrong;
}

void dynamic_config_report(const struct image *image, const struct image_delta *delta, int32_t broker_id, const struct logger *logger)
{
    for (uint32_t i = 0; i < delta->broker_configs.count; i++)
        if (delta->broker_configs.ids[i] == NO_BROKER || delta->broker_configs.ids[i] == broker_id)
            report_broker(image, delta->broker_configs.ids[i], logger);
    for (uint32_t i = 0, told = 0; i < delta->topics_configured.count && told < TOPICS_REPORTED_MAX; i++)
        told += report_topic(delta->topics_configured.items[i], logger);
}
