/* Deleted topics that are kept, so that they can be brought back (docs/use/topics.md).
 *
 * Such a topic is not among the image's topics, so no client sees it. It is like a topic whose brokers have all stopped:
 *
 *  1. No partition has a leader. The replicas that held all committed records are in its ELR.
 *
 *  2. A broker that registers must prove its claim to such a replica as to any other (replica_claims.h).
 *
 *  3. A broker drops its logs only after the metadata has taken it out of the ELRs.
 *
 *  4. So an undelete is an ordinary election from the ELR (D-UNDELETE).
 *
 * No wall clock decides how long it is kept: the active controller counts left_ms down by its monotonic clock. */
#ifndef SKIFF_CONTROLLER_METADATA_IMAGE_DELETED_H
#define SKIFF_CONTROLLER_METADATA_IMAGE_DELETED_H

#include "controller/metadata/image.h"

struct image_deleted_topic {
    struct image_topic *topic; /* under its hidden name (common/hidden_name.h) */
    char *name;                /* the one that it had */
    int64_t deleted_ms;        /* the controller's wall clock; only for people */
    int64_t delay_ms, left_ms; /* how long it is kept in all, and from the last DeletionClockRecord on */
    int64_t next_producer_id;  /* no producer from this id on has written to it */
    int32_t *dropped_by;       /* brokers that drop their logs of it */
    uint32_t dropped_count;
    bool was_name_reused; /* so consumers may have the positions of another topic */
};
static inline struct node_ids image_dropped_by(const struct image_deleted_topic *deleted)
{
    return (struct node_ids){deleted->dropped_by, deleted->dropped_count};
}

/* The marker of a transaction that ended while its partition was deleted. It is the first one of this producer since the deletion, so it
 * belongs to the transaction that the producer may have left open there. After an undelete the partition's leader appends it. */
struct image_marker {
    struct image_marker_key {
        struct uuid topic_id;
        int32_t partition;
        int32_t leader_epoch; /* of the deleted partition: the transaction began in an earlier one */
        int64_t producer_id;
    } key;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
    bool is_abort;
};

/* These return NULL if there is no such topic. */
struct image_deleted_topic *image_deleted_get(const struct image *image, struct uuid id);
struct image_deleted_topic *image_deleted_by_hidden_name(const struct image *image, struct slice name);
struct image_topic *image_topic_or_deleted(const struct image *image, struct uuid id);
/* As image_next_topic(), and then the deleted topics. */
struct image_topic *image_next_topic_or_deleted(const struct image *image, uint32_t *at);
const struct image_marker *image_marker_get(const struct image *image, const struct image_marker_key *key);

#endif
