/* The defaults that differ from Kafka's, because Kafka's can lose records. They apply from skiff.version 10 on. Below that, a cluster may
 * have nodes of 0.3.0, and all nodes must act alike. deploy/package/config/kafka-defaults.properties has Kafka's values. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_SAFE_DEFAULTS_H
#define SKIFF_CONTROLLER_METADATA_SAFE_DEFAULTS_H

#include "common/config/config.h"
#include "controller/metadata/image.h"

#define SKIFF_LEVEL_SAFE_DEFAULTS 10

#define SAFE_REPLICAS 3 /* the most that a topic gets if nobody has chosen its replication factor */
#define SAFE_MIN_ISR  2 /* min.insync.replicas, if nobody has set it and SAFE_REPLICAS have been in sync */

struct safe_default {
    enum config_key key;
    const char *kafka_text;
    const char *change; /* what an upgraded cluster does differently, as a sentence for its operator */
};
extern const struct safe_default SAFE_DEFAULTS[];
extern const size_t SAFE_DEFAULT_COUNT;

bool safe_defaults_apply(const struct image *image);
/* The replication factor of a topic for which nobody has chosen one. A broker that is only down counts. */
uint32_t safe_replication_factor(const struct image *image);

/* The value of a setting that neither the metadata nor a node's file has. Valid until the image changes. */
const char *setting_default_text(const struct image *image, enum config_key key);
/* The value for the node with this file, which may be NULL. It comes from the first of these that has one: the dynamic settings of that
 * node, those of all brokers, the cluster (cluster_settings.h) or else the file, and the default. Not for log.retention.ms, whose default
 * has another unit. */
const char *setting_text_in_force(const struct image *image, const struct config *file, enum config_key key);
/* The same for a number. A flag gives 0 or 1. */
int64_t setting_number_in_force(const struct image *image, const struct config *file, enum config_key key);

/* How long the offsets of an unused group stay at least. `keeps_unread` says whether they then stay with their unread records. */
struct offsets_retention {
    int64_t ms;
    bool keeps_unread;
};
struct offsets_retention offsets_retention_in_force(const struct image *image, const struct config *file);

#endif
