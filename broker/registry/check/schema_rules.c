#include "broker/registry/check/schema_rules.h"

#include "common/config/topic_config.h"
#include "common/str.h"

#include <stdio.h>

static const char *own_schema_setting(const struct image_topic *topic, enum topic_config key)
{
    const char *value = image_configs_get(&topic->configs, topic_config_table[key].name);
    return value ? value : "";
}

/* Confluent's switch and Skiff's setting may both be set. The stricter one counts. */
static enum schema_check schema_check_of(const struct image_topic *topic, enum topic_config own, enum topic_config confluents)
{
    struct slice check = str_trim(slice_str(own_schema_setting(topic, own)));
    const char *flag = own_schema_setting(topic, confluents);
    char reason[SETTING_REASON_MAX];
    int64_t is_on = 0;
    if (slice_equal_str(check, "content")) return SCHEMA_CHECK_CONTENT;
    if (slice_equal_str(check, "id")) return SCHEMA_CHECK_ID;
    return *flag && setting_parse(&topic_config_table[confluents], slice_str(flag), &is_on, reason) && is_on ? SCHEMA_CHECK_ID
                                                                                                             : SCHEMA_CHECK_NONE;
}

static enum subject_strategy subject_strategy_of(const struct image_topic *topic, enum topic_config key)
{
    const char *name = own_schema_setting(topic, key);
    if (strstr(name, ".TopicRecordNameStrategy")) return SUBJECT_BY_TOPIC_AND_RECORD;
    return strstr(name, ".RecordNameStrategy") ? SUBJECT_BY_RECORD : SUBJECT_BY_TOPIC;
}

const struct schema_rules *schema_rules_read(const struct image_topic *topic, struct arena *arena)
{
    enum schema_check keys = schema_check_of(topic, TOPIC_CONFIG_SCHEMA_CHECK_KEYS, TOPIC_CONFIG_CONFLUENT_KEY_VALIDATION);
    enum schema_check values = schema_check_of(topic, TOPIC_CONFIG_SCHEMA_CHECK, TOPIC_CONFIG_CONFLUENT_VALUE_VALIDATION);
    if ((!keys && !values) || topic_is_written_by_brokers(slice_str(topic->name))) return NULL;
    struct schema_rules *rules = arena_alloc(arena, sizeof *rules);
    *rules = (struct schema_rules){.sides = {[RECORD_KEY] = {keys, subject_strategy_of(topic, TOPIC_CONFIG_CONFLUENT_KEY_STRATEGY)},
                                             [RECORD_VALUE] = {values, subject_strategy_of(topic, TOPIC_CONFIG_CONFLUENT_VALUE_STRATEGY)}}};
    (void)snprintf(rules->topic, sizeof rules->topic, "%s", topic->name);
    return rules;
}
