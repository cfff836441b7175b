/* The settings of a group as its coordinator uses them. No state. */
#ifndef SKIFF_BROKER_CLUSTER_GROUP_SETTINGS_H
#define SKIFF_BROKER_CLUSTER_GROUP_SETTINGS_H

#include "common/config/group_config.h"
#include "controller/metadata/image.h"

/* The number in force: the group's own, within the bounds of `config`; otherwise the node's. `key` is one whose default a setting of the
 * node gives. Costs a few lookups in hash tables, so it can be asked for each heartbeat. */
int32_t group_settings_number(const struct image *image, const struct config *config, struct slice group_id, enum group_config_key key);

/* The group's own text, or the default. Valid until the image changes. */
const char *group_settings_text(const struct image *image, struct slice group_id, enum group_config_key key);
/* Whether that is the word, in any case. */
bool group_settings_is(const struct image *image, struct slice group_id, enum group_config_key key, const char *word);
/* share.isolation.level, whose default a setting of the node gives. */
bool group_settings_reads_committed(const struct image *image, const struct config *config, struct slice group_id);

#define RESET_TO_LATEST   (-1)
#define RESET_TO_EARLIEST (-2)
/* share.auto.offset.reset: one of those, or the milliseconds of by_duration. */
int64_t group_settings_reset_age(const struct image *image, struct slice group_id);

#endif
