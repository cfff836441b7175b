/* Where unclean elections may have shortened the logs of a topic. Coordinators read this to take back groups that had come further.
 * One owner thread: the image's. */
#ifndef SKIFF_CONTROLLER_METADATA_IMAGE_LOSSES_H
#define SKIFF_CONTROLLER_METADATA_IMAGE_LOSSES_H

#include "controller/metadata/delta.h"

/* NULL: the partition has none, or does not exist. `topic` may be NULL. */
const struct log_losses *image_losses_get(const struct image_topic *topic, int32_t partition);
/* Forgets the earlier losses that this one covers, and the oldest one if there are too many. */
void image_losses_add(struct image_topic *topic, int32_t partition, struct log_loss loss);
/* `to` has the same partitions, and no losses. */
void image_losses_copy(struct image_topic *to, const struct image_topic *from);
bool image_delta_has_loss(const struct image_delta *delta);

#endif
