/* The settings of a group, from the table group_config.def. No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_GROUP_CONFIG_H
#define SKIFF_COMMON_CONFIG_GROUP_CONFIG_H

#include "common/config/config.h"

enum group_config_key {
#define GROUP_CONFIG(id, name, type, default_text, range, use, broker, least, greatest, doc) GROUP_CONFIG_##id,
#include "common/config/group_config.def"
#undef GROUP_CONFIG
    GROUP_CONFIG_COUNT
};
extern const struct setting group_config_table[GROUP_CONFIG_COUNT];

/* The node's setting that gives the default; CONFIG_COUNT if there is none. */
enum config_key group_config_broker_key(enum group_config_key key);
/* The nearest number within the bounds of the node's file. The bounds may have changed since the number was stored. */
int64_t group_config_clamp(const struct config *file, enum group_config_key key, int64_t number);
/* Checks a group's own values (null: not set) against those bounds and against each other. `file` NULL stands for the defaults. */
NODISCARD bool group_config_check(const struct config *file, const struct slice own[static GROUP_CONFIG_COUNT],
                                  char reason[static CONFIG_LINE_MAX]);

#endif
