/* The contents of the catalog's objects (catalog_content.c), for catalog.c. */
#ifndef SKIFF_BROKER_SERVER_CATALOG_INTERNAL_H
#define SKIFF_BROKER_SERVER_CATALOG_INTERNAL_H

#include "broker/server/catalog.h"

struct catalog_content {
    struct buf *bytes; /* one reference */
    uint32_t crc;      /* of all these bytes */
    uint64_t hash;     /* changes when the object must be written again */
};

/* Whether the catalog has the topic. Takes NULL. */
bool catalog_has_topic(const struct image *image, const struct image_topic *topic);
struct catalog_content catalog_describe_topic(const struct catalog_sources *sources, const struct image_topic *topic);

/* Collects the offsets of one coordinator over many turns of the loop: it may have millions. Each group is taken at one instant. Zeros are
 * an idle one. */
struct offset_harvest {
    struct buf *names;  /* of the groups at the beginning, each behind its length. NULL: idle */
    struct reader left; /* those that are not taken yet */
    struct writer out;
    uint32_t crc;
    uint64_t hash;
};
void offset_harvest_begin(struct offset_harvest *harvest, const struct group_shard *shard);
/* Takes the next group. Returns how many topics and offsets it has looked at. */
size_t offset_harvest_step(struct offset_harvest *harvest, const struct group_shard *shard, const struct image *image, int32_t partition);
/* When nothing is left. The harvest is idle afterwards. */
struct catalog_content offset_harvest_take(struct offset_harvest *harvest);
void offset_harvest_deinit(struct offset_harvest *harvest);

#endif
