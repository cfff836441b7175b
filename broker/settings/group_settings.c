#include "broker/settings/group_settings.h"

#include "broker/settings/dynamic_config.h"
#include "common/assert.h"
#include "common/str.h"

int32_t group_settings_number(const struct image *image, const struct config *config, struct slice group_id, enum group_config_key key)
{
    const char *own = image_configs_get(image_named_configs(image, NAMED_GROUP, group_id), group_config_table[key].name);
    enum config_key broker_key = group_config_broker_key(key);
    int64_t number = 0;
    ASSERT(broker_key != CONFIG_COUNT);
    if (!own || !str_parse_i64(slice_str(own), &number)) number = dynamic_config_number(image, config, broker_key);
    return (int32_t)group_config_clamp(config, key, number);
}
