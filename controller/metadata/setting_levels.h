/* The topic settings that a cluster refuses below some skiff.version, whatever their value. No state: any thread. */
#ifndef SKIFF_CONTROLLER_METADATA_SETTING_LEVELS_H
#define SKIFF_CONTROLLER_METADATA_SETTING_LEVELS_H

#include "common/config/topic_config.h"
#include "controller/metadata/features.h"

struct setting_level {
    uint32_t level;     /* 0: any */
    const char *topics; /* those that have the setting, as the subject of a sentence */
};

/* Tiered storage and tables need more than a level, so the controller has separate checks for their settings. */
static inline struct setting_level topic_setting_level(struct slice name)
{
    const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, name);
    if (!setting) return (struct setting_level){0};
    if (setting == &topic_config_table[TOPIC_CONFIG_DISK_PRIORITY])
        return (struct setting_level){SKIFF_LEVEL_STORAGE, "Topics with a disk.priority"};
    if (setting == &topic_config_table[TOPIC_CONFIG_INTERNAL_SEGMENT_BYTES])
        return (struct setting_level){SKIFF_LEVEL_SAFE_DELETION, "Topics with internal.segment.bytes"};
    if (setting == &topic_config_table[TOPIC_CONFIG_FLUSH_POLICY])
        return (struct setting_level){SKIFF_LEVEL_FLUSH_POLICY, "Topics with a flush.policy"};
    if (topic_config_is_of_schemas(setting)) return (struct setting_level){SKIFF_LEVEL_SCHEMA_CHECK, "Topics that check schemas"};
    if (topic_config_is_of_delays(setting)) return (struct setting_level){SKIFF_LEVEL_QUEUES, "Topics with delayed records"};
    return (struct setting_level){0};
}

#endif
