#include "broker/cluster/group_settings.h"

#include "broker/cluster/dynamic_config.h"
#include "common/assert.h"
#include "common/str.h"
#include "controller/metadata/safe_defaults.h"

#include <strings.h>

int32_t group_settings_number(const struct image *image, const struct config *config, struct slice group_id, enum group_config_key key)
{
    const char *own = image_configs_get(image_named_configs(image, NAMED_GROUP, group_id), group_config_table[key].name);
    enum config_key broker_key = group_config_broker_key(key);
    int64_t number = 0;
    ASSERT(broker_key != CONFIG_COUNT);
    if (!own || !str_parse_i64(slice_str(own), &number))
        number =
            (key == GROUP_CONFIG_SHARE_DELIVERY_BACKOFF_MS ? setting_number_in_force : dynamic_config_number)(image, config, broker_key);
    return (int32_t)group_config_clamp(config, key, number);
}

const char *group_settings_text(const struct image *image, struct slice group_id, enum group_config_key key)
{
    const char *own = image_configs_get(image_named_configs(image, NAMED_GROUP, group_id), group_config_table[key].name);
    return own ? own : group_config_table[key].default_text;
}

static bool setting_is_word(const char *value, const char *word)
{
    struct slice text = str_trim(slice_str(value));
    return text.n == strlen(word) && strncasecmp((const char *)text.p, word, text.n) == 0;
}

bool group_settings_is(const struct image *image, struct slice group_id, enum group_config_key key, const char *word)
{
    return setting_is_word(group_settings_text(image, group_id, key), word);
}

bool group_settings_reads_committed(const struct image *image, const struct config *config, struct slice group_id)
{
    const char *name = group_config_table[GROUP_CONFIG_SHARE_ISOLATION_LEVEL].name;
    const char *text = image_configs_get(image_named_configs(image, NAMED_GROUP, group_id), name);
    return setting_is_word(text ? text : setting_text_in_force(image, config, CONFIG_GROUP_SHARE_ISOLATION_LEVEL), "read_committed");
}

int64_t group_settings_reset_age(const struct image *image, struct slice group_id)
{
    const char *duration = strchr(group_settings_text(image, group_id, GROUP_CONFIG_SHARE_AUTO_OFFSET_RESET), ':');
    if (duration) return setting_duration_ms(duration);
    return group_settings_is(image, group_id, GROUP_CONFIG_SHARE_AUTO_OFFSET_RESET, "earliest") ? RESET_TO_EARLIEST : RESET_TO_LATEST;
}
