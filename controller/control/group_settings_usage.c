/* See group_settings_usage.h. */
#include "controller/control/group_settings_usage.h"

#include "controller/metadata/access.h"
#include "controller/metadata/image_limits.h"

static struct settings_amount add_amount(struct settings_amount amount, size_t groups, size_t bytes)
{
    return (struct settings_amount){amount.groups + groups, amount.bytes + bytes};
}

static bool may_alter_group(const struct control *control, const char *group)
{
    return access_would_allow(control->access, ACL_ALTER_CONFIGS, ACL_GROUP, slice_str(group));
}

static void count_group_settings(const struct control *control, struct group_settings_usage *usage, bool has_share)
{
    MAP_FOR_EACH (&control->image->named[NAMED_GROUP], const struct image_named_configs, entry) {
        size_t bytes = image_group_settings_bytes(entry->name, entry->configs.count);
        usage->all = add_amount(usage->all, 1, bytes);
        if (has_share && may_alter_group(control, entry->name)) usage->of_user = add_amount(usage->of_user, 1, bytes);
    }
    usage->is_counted = true;
}

struct refusal group_settings_admit(struct control *control, struct group_settings_usage *usage, const char *group,
                                    const struct slice values[static GROUP_CONFIG_COUNT])
{
    size_t before = image_named_configs(control->image, NAMED_GROUP, slice_str(group))->count, after = 0;
    for (size_t i = 0; i < GROUP_CONFIG_COUNT; i++) after += !slice_is_null(values[i]);
    if (after <= before) return NOT_REFUSED;
    bool has_share = !may_alter_group(control, ""); /* only the wildcard covers the empty name */
    if (!usage->is_counted) count_group_settings(control, usage, has_share);
    size_t bytes = image_group_settings_bytes(group, after) - image_group_settings_bytes(group, before),
           most = config_budget(control->settings->file, BUDGET_GROUP_SETTINGS_BYTES);
    struct settings_amount all = add_amount(usage->all, before == 0, bytes), own = add_amount(usage->of_user, before == 0, bytes);
    bool is_over_share = has_share && (own.groups > CONFIGURED_GROUPS_MAX / 2 || own.bytes > most / 2);
    if (!is_over_share && all.groups <= CONFIGURED_GROUPS_MAX && all.bytes <= most) {
        usage->all = all;
        usage->of_user = own;
        return NOT_REFUSED;
    }
    struct refusal refusal = REFUSE(control, POLICY_VIOLATION,
                                    "Settings of groups are kept for at most %d names in %zu bytes of memory, and half of that for one "
                                    "user. %s would have %zu names in %zu bytes: remove those that are not used.",
                                    CONFIGURED_GROUPS_MAX, most, is_over_share ? "This user" : "The cluster",
                                    (is_over_share ? own : all).groups, (is_over_share ? own : all).bytes);
    budget_reached(control->budgets, BUDGET_GROUP_SETTINGS_BYTES, "%.200s is refused. %.*s",
                   control->access ? control->access->principal : "a node", SLICE_ARG(refusal.message));
    return refusal;
}
