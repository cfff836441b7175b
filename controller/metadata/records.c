#include "controller/metadata/records.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"
#include "controller/metadata/partition_codec.h"
#include "proto/pb.h"

/* A batch is a MetadataBatch: its field 1 repeated, then field 2. Written piece by piece, so that nothing holds all records. */

void records_init(struct records *records) { *records = (struct records){0}; }

void records_deinit(struct records *records)
{
    for (uint32_t i = 0; i < records->batch_count; i++) buf_unref(records->batches[i]);
    mem_free(records->batches);
    writer_deinit(&records->open);
}

static void close_batch(struct records *records)
{
    if (records->announce) {
        writer_u8(&records->open, TAG_ANNOUNCE);
        writer_u8(&records->open, 1);
    }
    ARRAY_GROW(records->batches, records->batch_count, records->batch_capacity, 1);
    records->batches[records->batch_count++] = writer_take(&records->open);
    records->open_count = records->cut_count = 0;
    records->cut_size = 0;
}

/* The open batch ends at the last cut. The records after it begin the next batch. */
static void split_at_cut(struct records *records)
{
    struct slice all = writer_slice(&records->open);
    struct buf *rest = buf_copy(slice_make(all.p + records->cut_size, all.n - records->cut_size));
    uint32_t rest_count = records->open_count - records->cut_count;
    records->open.buf->size = records->cut_size;
    close_batch(records);
    writer_bytes(&records->open, buf_slice(rest));
    records->open_count = rest_count;
    buf_unref(rest);
}

void records_cut(struct records *records)
{
    uint32_t records_max = records->batch_records_max ? records->batch_records_max : METADATA_RECORDS_PER_OPERATION_MAX;
    if (records->open_count > records_max && records->cut_count > 0) split_at_cut(records);
    records->cut_size = writer_size(&records->open);
    records->cut_count = records->open_count;
    records->last_group = NULL;
}

void records_rollback(struct records *records)
{
    if (records->open.buf) records->open.buf->size = records->cut_size;
    records->open_count = records->cut_count;
    records->last_group = NULL;
}

struct buf **records_take(struct records *records, uint32_t *count)
{
    records_cut(records);
    if (records->open_count) close_batch(records);
    struct buf **batches = records->batches;
    *count = records->batch_count;
    records->batches = NULL;
    records->batch_count = records->batch_capacity = 0;
    return batches;
}

static void count_added_record(struct records *records)
{
    records->open_count++;
    records->last_group = NULL;
}

void records_add(struct records *records, Skiff__MetadataRecord *record)
{
    ASSERT(record->body_case != SKIFF__METADATA_RECORD__BODY__NOT_SET);
    size_t size = skiff__metadata_record__get_packed_size(record);
    writer_u8(&records->open, TAG_RECORD);
    writer_uvarint(&records->open, size);
    size_t written = skiff__metadata_record__pack(record, writer_reserve(&records->open, size));
    ASSERT(written == size);
    count_added_record(records);
}

/* ---- partitions ------------------------------------------------------------------------------------------------------ */

static uint32_t copy_record_ids(int32_t *to, struct node_ids from)
{
    ASSERT(from.count <= REPLICAS_MAX);
    if (from.count) memcpy(to, from.ids, from.count * sizeof *to);
    return from.count;
}

void partition_state_of(const struct image *image, const struct image_topic *topic, int32_t index, struct partition_state *out)
{
    const struct image_partition *partition = &topic->partitions[index];
    const struct image_reassignment *reassignment = image_reassignment_get(image, topic->id, index);
    /* Field by field, because clearing the five lists would be most of the work. */
    out->leader = partition->leader;
    out->leader_epoch = partition->leader_epoch;
    out->partition_epoch = partition->partition_epoch;
    out->last_known_leader = partition->last_known_leader;
    out->unclean_epoch = partition->unclean_epoch;
    out->elr_epoch = partition->elr_epoch;
    out->recovering = partition->recovering;
    out->leader_acks = (enum leader_acks)partition->leader_acks;
    out->flush_rule = (enum flush_rule)partition->flush_rule;
    out->has_crashed_elr = partition->has_crashed_elr;
    out->has_new_replicas = false;
    out->isr_count = copy_record_ids(out->isr, image_isr(partition));
    out->elr_count = copy_record_ids(out->elr, image_elr(partition));
    out->replica_count = copy_record_ids(out->replicas, image_replicas(partition));
    out->adding_count = copy_record_ids(out->adding, image_adding(reassignment));
    out->removing_count = copy_record_ids(out->removing, image_removing(reassignment));
}

void records_add_partition(struct records *records, struct uuid topic_id, int32_t partition, struct node_ids replicas,
                           struct partition_state *state)
{
    partition_codec_write_new(&records->open, topic_id, partition, replicas, state);
    count_added_record(records);
}

void records_add_partition_change(struct records *records, struct uuid topic_id, int32_t partition, struct partition_state *state)
{
    partition_codec_write_change(&records->open, topic_id, partition, state);
    count_added_record(records);
}

/* ---- the rest -------------------------------------------------------------------------------------------------------- */

void records_add_topic(struct records *records, struct uuid topic_id, struct slice name)
{
    char text[TOPIC_NAME_MAX + 1];
    ASSERT(name.n <= TOPIC_NAME_MAX);
    memcpy(text, name.p, name.n);
    text[name.n] = 0;
    Skiff__TopicRecord body;
    skiff__topic_record__init(&body);
    body.topic_id = pb_uuid_data(&topic_id);
    body.name = text;
    RECORDS_ADD(records, TOPIC, topic, &body);
}

void records_add_remove_topic(struct records *records, struct uuid topic_id)
{
    Skiff__RemoveTopicRecord body;
    skiff__remove_topic_record__init(&body);
    body.topic_id = pb_uuid_data(&topic_id);
    RECORDS_ADD(records, REMOVE_TOPIC, remove_topic, &body);
}

void records_add_broker_change(struct records *records, const struct image_broker *broker, bool fenced, bool in_controlled_shutdown)
{
    Skiff__BrokerChangeRecord body;
    skiff__broker_change_record__init(&body);
    body.broker_id = broker->id;
    body.broker_epoch = broker->epoch;
    body.fenced = fenced;
    body.in_controlled_shutdown = in_controlled_shutdown;
    RECORDS_ADD(records, BROKER_CHANGE, broker_change, &body);
}

void records_add_unregister_broker(struct records *records, const struct image_broker *broker)
{
    Skiff__UnregisterBrokerRecord body;
    skiff__unregister_broker_record__init(&body);
    body.broker_id = broker->id;
    body.broker_epoch = broker->epoch;
    RECORDS_ADD(records, UNREGISTER_BROKER, unregister_broker, &body);
}

void records_add_broker_epoch(struct records *records, int64_t broker_epoch)
{
    Skiff__BrokerEpochRecord body;
    skiff__broker_epoch_record__init(&body);
    body.broker_epoch = broker_epoch;
    RECORDS_ADD(records, BROKER_EPOCH, broker_epoch, &body);
}

void records_add_quota(struct records *records, const struct quota_entity *entity, const char *key, const double *value)
{
    Skiff__QuotaEntity who;
    Skiff__ClientQuotaRecord body;
    skiff__quota_entity__init(&who);
    skiff__client_quota_record__init(&body);
    who.has_user = entity->has[QUOTA_USER];
    who.has_client_id = entity->has[QUOTA_CLIENT_ID];
    who.has_ip = entity->has[QUOTA_IP];
    if (entity->names[QUOTA_USER]) who.user = entity->names[QUOTA_USER];
    if (entity->names[QUOTA_CLIENT_ID]) who.client_id = entity->names[QUOTA_CLIENT_ID];
    if (entity->names[QUOTA_IP]) who.ip = entity->names[QUOTA_IP];
    body.entity = &who;
    body.key = pb_lend(key);
    body.value = value ? *value : 0;
    body.removed = !value;
    RECORDS_ADD(records, CLIENT_QUOTA, client_quota, &body);
}

void records_add_config(struct records *records, Skiff__ConfigResource resource, const char *resource_name, const char *name,
                        const char *value)
{
    Skiff__ConfigRecord body;
    skiff__config_record__init(&body);
    body.resource = resource;
    body.has_same_resource = resource_name == records->last_group;
    body.resource_name = pb_lend(body.has_same_resource ? "" : resource_name);
    body.name = pb_lend(name);
    body.value = pb_lend(value ? value : "");
    body.removed = !value;
    RECORDS_ADD(records, CONFIG, config, &body);
    if (resource == SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_GROUP) records->last_group = resource_name;
}

void records_add_acl(struct records *records, const struct acl *acl, bool is_removed)
{
    Skiff__AclRecord body;
    skiff__acl_record__init(&body);
    body.resource_type = (uint32_t)acl->resource;
    body.pattern_type = (uint32_t)acl->pattern;
    body.operation = (uint32_t)acl->operation;
    body.permission = (uint32_t)acl->permission;
    body.name = pb_lend((const char *)acl->name.p);
    body.principal = pb_lend((const char *)acl->principal.p);
    body.host = pb_lend((const char *)acl->host.p);
    body.removed = is_removed;
    RECORDS_ADD(records, ACL, acl, &body);
}

void records_add_scram(struct records *records, Skiff__ScramRecord *body) { RECORDS_ADD(records, SCRAM, scram, body); }

void records_add_token(struct records *records, Skiff__TokenRecord *body) { RECORDS_ADD(records, TOKEN, token, body); }

void records_add_feature(struct records *records, const char *name, uint32_t level)
{
    Skiff__FeatureRecord body;
    skiff__feature_record__init(&body);
    body.name = pb_lend(name);
    body.level = level;
    RECORDS_ADD(records, FEATURE, feature, &body);
}

void records_add_producer_ids(struct records *records, int64_t next_producer_id)
{
    Skiff__ProducerIdsRecord body;
    skiff__producer_ids_record__init(&body);
    body.next_producer_id = next_producer_id;
    RECORDS_ADD(records, PRODUCER_IDS, producer_ids, &body);
}

void records_add_cluster(struct records *records, const char *cluster_id)
{
    Skiff__ClusterRecord body;
    skiff__cluster_record__init(&body);
    body.cluster_id = pb_lend(cluster_id);
    RECORDS_ADD(records, CLUSTER, cluster, &body);
}

Skiff__TierRecord tier_to_record(struct image_tier *tier)
{
    Skiff__TierRecord record = SKIFF__TIER_RECORD__INIT;
    record.topic_id = pb_uuid_data(&tier->key.topic_id);
    record.partition = tier->key.partition;
    record.is_on = tier->is_on;
    record.start = tier->start;
    record.end = tier->end;
    record.last_epoch = tier->last_epoch;
    record.sequence = tier->sequence;
    record.manifest_epoch = tier->manifest_epoch;
    record.manifest_token = tier->manifest_token;
    return record;
}

bool tier_from_record(const Skiff__TierRecord *record, struct image_tier *tier)
{
    *tier = (struct image_tier){.key.partition = record->partition,
                                .is_on = record->is_on,
                                .start = record->start,
                                .end = record->end,
                                .last_epoch = record->last_epoch,
                                .sequence = record->sequence,
                                .manifest_epoch = record->manifest_epoch,
                                .manifest_token = record->manifest_token};
    return pb_uuid(record->topic_id, &tier->key.topic_id) && tier->start >= 0 && tier->start <= tier->end && tier->sequence >= 0 &&
           tier->sequence < INT64_MAX && tier->manifest_epoch >= 0;
}

void records_add_tier(struct records *records, struct image_tier tier)
{
    Skiff__TierRecord body = tier_to_record(&tier);
    RECORDS_ADD(records, TIER, tier, &body);
    records_cut(records);
}

void records_add_log_loss(struct records *records, struct uuid topic_id, int32_t partition, struct log_loss loss)
{
    Skiff__LogLossRecord body = SKIFF__LOG_LOSS_RECORD__INIT;
    body.topic_id = pb_uuid_data(&topic_id);
    body.partition = partition;
    body.leader_epoch = loss.leader_epoch;
    body.end_offset = loss.end_offset;
    body.wall_ms = loss.wall_ms;
    RECORDS_ADD(records, LOG_LOSS, log_loss, &body);
}

void records_add_leftovers(struct records *records, struct uuid topic_id, bool is_removed)
{
    Skiff__LeftoversRecord body = SKIFF__LEFTOVERS_RECORD__INIT;
    body.topic_id = pb_uuid_data(&topic_id);
    body.removed = is_removed;
    RECORDS_ADD(records, LEFTOVERS, leftovers, &body);
    records_cut(records);
}

Skiff__StoreOwnerRecord store_owner_to_record(const struct image_store_owner *owner)
{
    Skiff__StoreOwnerRecord record = SKIFF__STORE_OWNER_RECORD__INIT;
    record.sequence = owner->sequence;
    record.owner_id = owner->owner_id;
    record.generation = owner->generation;
    record.token = owner->token;
    record.next_generation = owner->next_generation;
    record.next_token = owner->next_token;
    record.is_recovered = owner->is_recovered;
    return record;
}

bool store_owner_from_record(const Skiff__StoreOwnerRecord *record, struct image_store_owner *owner)
{
    *owner = (struct image_store_owner){.sequence = record->sequence,
                                        .owner_id = record->owner_id,
                                        .generation = record->generation,
                                        .token = record->token,
                                        .next_generation = record->next_generation,
                                        .next_token = record->next_token,
                                        .is_recovered = record->is_recovered};
    bool is_next_above = owner->next_generation == 0 || owner->next_generation > owner->generation;
    return owner->sequence > 0 && owner->sequence <= STORE_GENERATION_MAX && owner->generation >= 0 && is_next_above &&
           owner->generation <= STORE_GENERATION_MAX && owner->next_generation <= STORE_GENERATION_MAX;
}

void records_add_store_owner(struct records *records, const struct image_store_owner *owner)
{
    Skiff__StoreOwnerRecord body = store_owner_to_record(owner);
    RECORDS_ADD(records, STORE_OWNER, store_owner, &body);
    records_cut(records);
}
