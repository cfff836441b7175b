/* Records of the metadata log that a control function (control.h) writes, packed into batches.
 *
 * A batch is applied as a whole, so records that must stay together are written between two records_cut() calls. A decision that needs
 * more than METADATA_RECORDS_PER_OPERATION_MAX records (for example to fence a broker with 100,000 partitions) becomes several batches.
 * They are committed in order, and the state must be valid after each of them. One owner thread. */
#ifndef SKIFF_CONTROLLER_METADATA_RECORDS_H
#define SKIFF_CONTROLLER_METADATA_RECORDS_H

#include "common/limits.h"
#include "common/writer.h"
#include "controller/metadata/image.h"
#include "gen/metadata.pb-c.h"
#include "proto/partition_ids.h"

#define STORE_GENERATION_MAX (INT64_MAX / 2)

struct records {
    struct buf **batches; /* complete ones */
    uint32_t batch_count, batch_capacity;
    struct writer open; /* the batch under way */
    uint32_t open_count;
    size_t cut_size; /* size of `open` at the last cut */
    uint32_t cut_count;
    uint32_t batch_records_max; /* a batch with more is split at its last cut; 0: METADATA_RECORDS_PER_OPERATION_MAX */
    bool announce;
    const char *last_group; /* of the last record, if there was no cut since: records in a row name their group once. Only compared. */
};

/* What can change in a partition, outside an image (struct PartitionState in metadata.proto). */
struct partition_state {
    int32_t leader, leader_epoch, partition_epoch, last_known_leader, unclean_epoch, elr_epoch;
    bool recovering;
    enum leader_acks leader_acks;
    enum flush_rule flush_rule;
    bool has_crashed_elr;
    uint32_t replica_count, isr_count, elr_count, adding_count, removing_count;
    int32_t replicas[REPLICAS_MAX], isr[REPLICAS_MAX], elr[REPLICAS_MAX], adding[REPLICAS_MAX], removing[REPLICAS_MAX];
    bool has_new_replicas; /* the record of a change says the replicas, too */
};
void partition_state_of(const struct image *image, const struct image_topic *topic, int32_t partition, struct partition_state *out);

void records_init(struct records *records);
void records_deinit(struct records *records);
/* The records since the last cut stay in one batch. Later ones may go to another. */
void records_cut(struct records *records);
/* Drops the records since the last cut. */
void records_rollback(struct records *records);
static inline bool records_is_empty(const struct records *records) { return records->batch_count == 0 && records->open_count == 0; }
/* Closes the open batch and returns all batches. The caller owns the references; NULL and 0 if there are no records. */
struct buf **records_take(struct records *records, uint32_t *count);

void records_add(struct records *records, Skiff__MetadataRecord *record);
/* Adds a record with this body. CASE and `field` are its name in metadata.proto, in upper and in lower case. */
#define RECORDS_ADD(records, CASE, field, body)                                                                                            \
    records_add(records, &(Skiff__MetadataRecord){.base = PROTOBUF_C_MESSAGE_INIT(&skiff__metadata_record__descriptor),                    \
                                                  .body_case = SKIFF__METADATA_RECORD__BODY_##CASE,                                        \
                                                  .field = (body)})
void records_add_topic(struct records *records, struct uuid topic_id, struct slice name);
void records_add_partition(struct records *records, struct uuid topic_id, int32_t partition, struct node_ids replicas,
                           struct partition_state *state);
void records_add_partition_change(struct records *records, struct uuid topic_id, int32_t partition, struct partition_state *state);
void records_add_remove_topic(struct records *records, struct uuid topic_id);
void records_add_broker_change(struct records *records, const struct image_broker *broker, bool fenced, bool in_controlled_shutdown);
/* `value` NULL removes the setting. */
void records_add_config(struct records *records, Skiff__ConfigResource resource, const char *resource_name, const char *name,
                        const char *value);
void records_add_unregister_broker(struct records *records, const struct image_broker *broker);
void records_add_broker_epoch(struct records *records, int64_t broker_epoch);
/* `value` NULL removes the quota. */
void records_add_quota(struct records *records, const struct quota_entity *entity, const char *key, const double *value);
/* The texts of the ACL must be NUL-terminated. */
void records_add_acl(struct records *records, const struct acl *acl, bool is_removed);
void records_add_scram(struct records *records, Skiff__ScramRecord *body);
void records_add_token(struct records *records, Skiff__TokenRecord *body);
void records_add_feature(struct records *records, const char *name, uint32_t level);
void records_add_producer_ids(struct records *records, int64_t next_producer_id);
void records_add_cluster(struct records *records, const char *cluster_id);

/* The record borrows the topic's id from `tier`. */
Skiff__TierRecord tier_to_record(struct image_tier *tier);
/* False: the record makes no sense. */
NODISCARD bool tier_from_record(const Skiff__TierRecord *record, struct image_tier *tier);
void records_add_tier(struct records *records, struct image_tier tier);
void records_add_log_loss(struct records *records, struct uuid topic_id, int32_t partition, struct log_loss loss);
void records_add_leftovers(struct records *records, struct uuid topic_id, bool is_removed);
Skiff__StoreOwnerRecord store_owner_to_record(const struct image_store_owner *owner);
/* False: the record makes no sense. */
NODISCARD bool store_owner_from_record(const Skiff__StoreOwnerRecord *record, struct image_store_owner *owner);
void records_add_store_owner(struct records *records, const struct image_store_owner *owner);

#endif
