#include "common/config/topic_config.h"

#include "common/str.h"

#include "common/array.h"

const struct setting topic_config_table[TOPIC_CONFIG_COUNT] = {
#define TOPIC_CONFIG(id, name_, type_, default_, range_, use_, broker_name_, doc_)                                                         \
    {.name = (name_),                                                                                                                      \
     .type = SETTING_##type_,                                                                                                              \
     .default_text = (default_),                                                                                                           \
     .range = (range_),                                                                                                                    \
     .use = SETTING_##use_,                                                                                                                \
     .broker_name = (broker_name_),                                                                                                        \
     .doc = (doc_)},
#include "common/config/topic_config.def"
#undef TOPIC_CONFIG
};

enum config_key topic_config_broker_key(enum topic_config key)
{
    const char *name = topic_config_table[key].broker_name;
    const struct setting *setting = name ? setting_find(config_table, CONFIG_COUNT, slice_str(name)) : NULL;
    return setting ? (enum config_key)(setting - config_table) : CONFIG_COUNT;
}

/* Settings of a node that mean the same in other units. The first one that is set counts. */
static const struct synonyms {
    enum topic_config key;
    struct {
        enum config_key key;
        int64_t unit_ms;
    } items[3];
} synonyms[] = {
    {TOPIC_CONFIG_RETENTION_MS,
     {{CONFIG_LOG_RETENTION_MS, 1}, {CONFIG_LOG_RETENTION_MINUTES, 60000}, {CONFIG_LOG_RETENTION_HOURS, 3600000}}},
    {TOPIC_CONFIG_SEGMENT_MS, {{CONFIG_LOG_ROLL_MS, 1}, {CONFIG_LOG_ROLL_HOURS, 3600000}}},
    {TOPIC_CONFIG_SEGMENT_JITTER_MS, {{CONFIG_LOG_ROLL_JITTER_MS, 1}, {CONFIG_LOG_ROLL_JITTER_HOURS, 3600000}}},
    {TOPIC_CONFIG_FLUSH_MS, {{CONFIG_LOG_FLUSH_INTERVAL_MS, 1}, {CONFIG_LOG_FLUSH_SCHEDULER_INTERVAL_MS, 1}}},
};

static struct slice duration_of_file(const struct config *file, const struct synonyms *of, struct arena *arena, const char **name)
{
    for (size_t i = 0; i < ARRAY_COUNT(of->items) && of->items[i].unit_ms > 0; i++) {
        if (!config_is_set(file, of->items[i].key)) continue;
        int64_t number = config_number(file, of->items[i].key);
        *name = config_table[of->items[i].key].name;
        /* A number below zero means "without limit" in every unit. */
        return arena_printf(arena, "%lld", number < 0 ? -1LL : (long long)(number * of->items[i].unit_ms));
    }
    return SLICE_NULL;
}

struct slice topic_config_of_file(const struct config *file, enum topic_config key, struct arena *arena, const char **name)
{
    for (size_t i = 0; i < ARRAY_COUNT(synonyms); i++)
        if (synonyms[i].key == key) return duration_of_file(file, &synonyms[i], arena, name);
    enum config_key broker_key = topic_config_broker_key(key);
    if (broker_key == CONFIG_COUNT || !config_is_set(file, broker_key)) return SLICE_NULL;
    *name = config_table[broker_key].name;
    return file->values[broker_key].text;
}

bool topic_is_of_coordinators(struct slice topic)
{
    return slice_equal_str(topic, "__consumer_offsets") || slice_equal_str(topic, "__transaction_state") ||
           slice_equal_str(topic, "__share_group_state");
}

bool topic_is_written_by_brokers(struct slice topic) { return topic_is_of_coordinators(topic) || slice_equal_str(topic, "_schemas"); }
