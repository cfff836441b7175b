#include "controller/metadata/image_limits.h"

#include "common/checked.h"

#define BYTES_PER_GROUP   256
#define BYTES_PER_SETTING 256

size_t image_group_settings_bytes(const char *group, size_t setting_count)
{
    return setting_count > 0 ? BYTES_PER_GROUP + 2 * slice_str(group).n + setting_count * BYTES_PER_SETTING : 0;
}

static int32_t percent_of_budget(size_t used, size_t most) { return (int32_t)(used * 100 / most); }

static int32_t percent_of_group_settings(const struct image *image, size_t most)
{
    size_t bytes = 0;
    MAP_FOR_EACH (&image->named[NAMED_GROUP], const struct image_named_configs, entry)
        bytes += image_group_settings_bytes(entry->name, entry->configs.count);
    return max_i32(percent_of_budget(bytes, most), percent_of_budget(map_count(&image->named[NAMED_GROUP]), CONFIGURED_GROUPS_MAX));
}

int32_t image_percent_used(const struct image *image, const struct config *config, enum budget budget)
{
    size_t most = config_budget(config, budget);
    if (budget == BUDGET_ACLS)
        return max_i32(percent_of_budget(map_count(&image->acls.entries), most), percent_of_budget(image->acls.bytes, ACL_BYTES_MAX));
    if (budget == BUDGET_TOKENS) return percent_of_budget(map_count(&image->tokens), most);
    return budget == BUDGET_GROUP_SETTINGS_BYTES ? percent_of_group_settings(image, most) : -1;
}
