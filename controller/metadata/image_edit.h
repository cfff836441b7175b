/* How replay.c, snapshot.c and salvage.c build an image: memory of topics, partitions, brokers and configs. No other code may use this.
 * These functions do not check whether a change makes sense; replay.c does. */
#ifndef SKIFF_CONTROLLER_METADATA_IMAGE_EDIT_H
#define SKIFF_CONTROLLER_METADATA_IMAGE_EDIT_H

#include "controller/metadata/replay.h"
#include "gen/metadata.pb-c.h"

/* -- topics -- */
struct image_topic *image_add_topic(struct image *image, struct uuid id, struct slice name);
/* Takes the topic out of the image, but not its tiers and markers. The caller then owns it. */
void image_take_topic(struct image *image, struct image_topic *topic);
void image_topic_destroy(struct image_topic *topic);
/* Appends a partition, zeroed and without replicas. */
struct image_partition *image_add_partition(struct image *image, struct image_topic *topic);
/* Also empties ISR and ELR. */
void image_partition_set_replicas(struct image_partition *partition, struct node_ids replicas);
/* `isr` and `elr` must be disjoint subsets of the replicas. */
void image_partition_set_isr(struct image_partition *partition, struct node_ids isr, struct node_ids elr);

/* Two empty lists end the reassignment. */
void image_set_reassignment(struct image *image, struct uuid topic_id, int32_t partition, struct node_ids adding, struct node_ids removing);

/* -- tiered storage -- */
void image_set_tier(struct image *image, const struct image_tier *tier);
void image_set_leftovers(struct image *image, struct uuid topic_id, bool has_some);
/* Forgets the tiers of a topic, which has leftovers if there were any. */
void image_drop_tiers(struct image *image, const struct image_topic *topic);

/* -- deleted topics: the replay_...() functions say what is wrong with the record, or return NULL -- */
const char *replay_deleted_topic(struct image *image, struct image_delta *delta, const Skiff__DeletedTopicRecord *record);
const char *replay_deletion_clock(struct image *image, struct image_delta *delta, const Skiff__DeletionClockRecord *record);
const char *replay_pending_marker(struct image *image, const Skiff__PendingMarkerRecord *record);
void image_drop_markers(struct image *image, struct uuid topic_id);
void image_deinit_deleted(struct image *image);

/* -- brokers -- */
struct image_broker *image_add_broker(struct image *image, int32_t id);
void image_remove_broker(struct image *image, struct image_broker *broker);
/* Frees what the last registration brought: listeners, rack, directories, features. */
void image_broker_forget_claims(struct image_broker *broker);

/* -- configs and features -- */
/* `value` NULL removes the setting. Returns whether anything changed. */
bool image_configs_set(struct image_configs *configs, const char *name, const char *value);
bool image_set_broker_config(struct image *image, int32_t id, const char *name, const char *value);
void image_set_named_config(struct image *image, enum named_kind kind, const char *resource, const char *name, const char *value);
/* Level 0 removes the feature. */
void image_set_feature(struct image *image, const char *name, uint32_t level);
/* `value` NULL removes the quota. */
void image_set_quota(struct image *image, const struct quota_entity *entity, const char *key, const double *value);
void image_set_cluster_id(struct image *image, const char *cluster_id);

/* -- batches -- */
/* image_replay() without moving the image's index. */
enum err image_replay_batch(struct image *image, struct slice bytes, int64_t index, struct image_delta *delta, char why[REPLAY_ERROR_MAX]);

/* -- deltas -- */
/* Adds a row for the partition unless the delta has one. */
void image_delta_touch(struct image_delta *delta, struct image_topic *topic, int32_t partition, bool is_new);
void topic_list_add(struct topic_list *list, struct image_topic *topic);
void image_delta_configured(struct image_delta *delta, struct image_topic *topic);
void broker_list_add_once(struct broker_list *list, int32_t id);
/* `image` was built from a snapshot: from now on the delta's rows point into it. */
void image_delta_rebase(struct image_delta *delta, struct image *image);
/* Takes over the topic, which the caller has taken out of the image. */
void image_delta_topic_removed(struct image_delta *delta, struct image_topic *topic);

#endif
