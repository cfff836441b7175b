/* Answers what shards ask about the cluster (broker/coordinators/groups/core/base/group_cluster.h) from the broker's image and settings.
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_IMAGE_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_IMAGE_H

#include "broker/coordinators/groups/core/group_step.h"
#include "common/config/config.h"
#include "controller/metadata/delta.h"

struct group_image {
    struct group_cluster cluster;
    const struct image *image;
    const struct config *config;
    struct authorizer *authorizer; /* set by the owner before any request has a subscriber */
    uint64_t acls_fingerprint;
    bool is_consumer_listed, is_streams_listed; /* in group.coordinator.rebalance.protocols */
};

/* Also fills what `shards` has for consumer groups. The image and the config must outlive it. */
void group_image_init(struct group_image *view, const struct image *image, const struct config *config, struct group_config *shards);
/* To be called when the image has changed by `delta`. */
void group_image_apply(struct group_image *view, const struct image_delta *delta);
bool group_image_has_consumer_protocol(const struct group_image *view);
bool group_image_has_streams_protocol(const struct group_image *view);

#endif
