#include "controller/control/topic_defaults.h"

#include "controller/metadata/cluster_settings.h"

/* An older version may have stored a value that is not allowed. It does not count (broker/cluster/dynamic_config.h). */
static const char *stored(const struct image *image, int32_t broker_id, enum config_key key)
{
    const char *text = image_configs_get(image_broker_configs(image, broker_id), config_table[key].name);
    return setting_allows(&config_table[key], text) ? text : NULL;
}

struct topic_default topic_default_find(const struct control *control, enum topic_config key)
{
    const struct config *file = control->settings->file;
    enum config_key broker_key = topic_config_broker_key(key);
    if (broker_key != CONFIG_COUNT) {
        const char *own = file ? stored(control->image, config_node_id(file), broker_key) : NULL;
        if (own) return (struct topic_default){slice_str(own), CONFIG_SOURCE_BROKER};
        const char *of_all = stored(control->image, NO_BROKER, broker_key), *name = NULL;
        if (of_all) return (struct topic_default){slice_str(of_all), CONFIG_SOURCE_BROKER_DEFAULT};
        struct slice of_file = cluster_topic_default(control->image, file, key, control->arena, &name);
        if (!slice_is_null(of_file)) return (struct topic_default){of_file, CONFIG_SOURCE_STATIC};
    }
    return (struct topic_default){slice_str(topic_config_table[key].default_text), CONFIG_SOURCE_DEFAULT};
}

const struct topic_default *topic_defaults_find(const struct control *control)
{
    struct topic_default *defaults = arena_calloc(control->arena, TOPIC_CONFIG_COUNT, sizeof *defaults);
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++) defaults[i] = topic_default_find(control, (enum topic_config)i);
    return defaults;
}
