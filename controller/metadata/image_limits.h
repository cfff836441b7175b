/* How much of their budgets ACLs, delegation tokens and the settings of groups take. They stay in the memory of every node until somebody
 * removes them. Pure. */
#ifndef SKIFF_CONTROLLER_METADATA_IMAGE_LIMITS_H
#define SKIFF_CONTROLLER_METADATA_IMAGE_LIMITS_H

#include "common/config/config.h"
#include "controller/metadata/image.h"

#define ACL_BYTES_MAX         (32 << 20)
#define CONFIGURED_GROUPS_MAX 100000

/* An estimate, for the images of broker and controller together. */
size_t image_group_settings_bytes(const char *group, size_t setting_count);
/* -1: this budget is not about the metadata. */
int32_t image_percent_used(const struct image *image, const struct config *config, enum budget budget);

#endif
