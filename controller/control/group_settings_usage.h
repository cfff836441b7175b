/* Settings of groups stay in the memory of every node until somebody removes them, so they have a budget. The metadata does not say who
 * has set them. A user's share is therefore that of all groups that the user may alter. */
#ifndef SKIFF_CONTROLLER_CONTROL_GROUP_SETTINGS_USAGE_H
#define SKIFF_CONTROLLER_CONTROL_GROUP_SETTINGS_USAGE_H

#include "common/config/group_config.h"
#include "controller/control/control.h"

/* For one request, with its changes so far. All zeros at first. */
struct group_settings_usage {
    struct settings_amount {
        size_t groups, bytes;
    } all, of_user;
    bool is_counted;
};

/* `values` are those that the group would have; null: not set. A change that adds no setting always passes. */
struct refusal group_settings_admit(struct control *control, struct group_settings_usage *usage, const char *group,
                                    const struct slice values[static GROUP_CONFIG_COUNT]);

#endif
