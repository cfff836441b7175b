#include "broker/cluster/dynamic_config.h"

#include "common/config/topic_config.h"
#include "common/limits.h"
#include "controller/metadata/dynamic_rules.h"

#include <stdio.h>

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

/* ---- stored values that are not allowed -------------------------------------------------------------------------- */

#define TOPICS_REPORTED_MAX 20 /* for each delta: thousands of topics may have the same wrong value */

/* Returns false if the value is allowed, or the setting unknown: then there is nothing to report. */
static bool report_item(const struct logger *logger, const struct setting *setting, const char *text, const char *whose, const char *entity)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (!setting || setting_parse(setting, slice_str(text), &number, reason)) return false;
    log_line(logger, LOG_WARN, "config",
             "%s=%s is stored for %s and is ignored: it %s. To remove it: kafka-configs --alter %s --delete-config %s", setting->name, text,
             whose, reason, entity, setting->name);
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
    for (uint32_t i = 0; i < configs->count; i++) {
        const char *name = configs->items[i].name;
        (void)report_item(logger, setting_find(config_table, CONFIG_COUNT, slice_str(name)), configs->items[i].value, whose, entity);
        if (dynamic_config_is_unknown(name))
            log_line(logger, LOG_WARN, "config",
                     "%s is stored for %s and has no effect: Skiff has no such setting. To remove it: kafka-configs --alter %s "
                     "--delete-config %s",
                     name, whose, entity, name);
    }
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
