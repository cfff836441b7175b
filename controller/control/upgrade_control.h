/* The step from the skiff.version of an earlier release to SKIFF_LEVEL_MIN. controller/node/controller_upgrade.c decides when it is taken.
 */
#ifndef SKIFF_CONTROLLER_CONTROL_UPGRADE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_UPGRADE_CONTROL_H

#include "common/config/config.h"
#include "controller/metadata/features.h"
#include "controller/metadata/records.h"

/* False also for an image without a cluster. */
static inline bool upgrade_is_needed(const struct image *image)
{
    return image->cluster_id[0] && image_feature_level(image, FEATURE_SKIFF) < SKIFF_LEVEL_MIN;
}

/* A topic that the node with this config would begin to compact after the step, or NULL. */
const struct image_topic *upgrade_find_newly_compacted(const struct image *image, const struct config *file);
/* Writes the step. The levels are in the last batch, so a step that was interrupted is simply written again. */
void upgrade_write(const struct image *image, struct records *records);

/* Whether a value of upgrade.lost.nodes is a list of node ids, and whether it has this one. */
bool upgrade_check_lost_nodes(struct slice list);
bool upgrade_is_node_lost(struct slice list, int32_t node_id);

#endif
