/* See translate.h. Records have the versions of METADATA_VERSION_WITH_DIRECTORIES, which every later Kafka reads. */
#include "broker/cli/migrate/translate.h"
#include "common/array.h"
#include "common/config/config_rules.h"
#include "common/config/group_config.h"
#include "common/config/topic_config.h"
#include "common/limits.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/features.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/quota.h"
#include "gen/metadata.pb-c.h"
#include "proto/pb.h"

#include <stdio.h>

#define REGISTER_BROKER_VERSION 3
#define PARTITION_VERSION       1

struct exporting {
    const struct image *image;
    struct kraft_snapshot *snapshot;
    struct findings *findings;
};

/* ---- the cluster ---- */

static bool has_dead_letter_topics(const struct image *image)
{
    MAP_FOR_EACH (&image->named[NAMED_GROUP], const struct image_named_configs, group)
        if (image_configs_get(&group->configs, group_config_table[GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME].name)) return true;
    return false;
}

/* Kafka 4.3 does not start with share.version 2, which brings only dead-letter topics. */
static void export_feature(const struct exporting *out, const char *name)
{
    ASSERT(name);
    struct feature_level_record record = {slice_str(name), (int16_t)image_feature_level(out->image, name)};
    if (strcmp(name, FEATURE_SHARE) == 0 && !has_dead_letter_topics(out->image)) record.feature_level = 1;
    kraft_snapshot_add(out->snapshot, KMSG_FEATURE_LEVEL_RECORD, 0, &record);
}

/* Kafka wants metadata.version first. */
static void export_features(const struct exporting *out)
{
    uint32_t level = image_feature_level(out->image, FEATURE_METADATA);
    if (level < METADATA_VERSION_WITH_DIRECTORIES)
        findings_refuse(out->findings,
                        FEATURE_METADATA " is %u: raise it to that of your Kafka, 3.7-IV2 or later, with `skiff features upgrade`", level);
    export_feature(out, FEATURE_METADATA);
    for (uint32_t i = 0; i < out->image->feature_count; i++) {
        const char *name = out->image->features[i].name;
        if (strcmp(name, FEATURE_METADATA) != 0 && strcmp(name, FEATURE_SKIFF) != 0) export_feature(out, name);
    }
}

/* It registers its other features when it starts. */
static void export_broker(const struct exporting *out, const struct image_broker *broker)
{
    struct register_broker_record_end_points points[LISTENERS_MAX];
    int16_t level = (int16_t)image_feature_level(out->image, FEATURE_METADATA);
    struct register_broker_record_features version = {SLICE_LITERAL(FEATURE_METADATA), level, level};
    struct register_broker_record record;
    for (uint32_t i = 0; i < broker->listener_count; i++) {
        const struct image_listener *listener = &broker->listeners[i];
        points[i] = (struct register_broker_record_end_points){slice_str(listener->name), slice_str(listener->host), listener->port,
                                                               listener->security_protocol};
    }
    CODEC_INIT(register_broker_record, &record);
    record.broker_id = broker->id, record.broker_epoch = broker->epoch, record.incarnation_id = broker->incarnation;
    record.end_points = points, record.end_points_count = (int32_t)broker->listener_count;
    record.features = &version, record.features_count = 1;
    record.log_dirs = broker->directories, record.log_dirs_count = (int32_t)broker->directory_count;
    record.rack = broker->rack[0] ? slice_str(broker->rack) : SLICE_NULL;
    record.fenced = true;
    kraft_snapshot_add(out->snapshot, KMSG_REGISTER_BROKER_RECORD, REGISTER_BROKER_VERSION, &record);
}

/* ---- settings ---- */

static bool is_only_skiffs(enum config_resource type, const char *name)
{
    struct setting_table table = config_resource_table((int8_t)type);
    const struct setting *setting = setting_find(table.settings, table.count, slice_str(name));
    if (!setting) return false;
    if (type == CONFIG_RESOURCE_BROKER) return setting >= &config_table[CONFIG_FIRST_OF_SKIFF];
    return setting == &topic_config_table[TOPIC_CONFIG_BALANCER_ENABLE] || setting == &topic_config_table[TOPIC_CONFIG_DISK_PRIORITY] ||
           setting == &topic_config_table[TOPIC_CONFIG_FLUSH_POLICY] || topic_config_is_of_delays(setting) ||
           (type == CONFIG_RESOURCE_TOPIC && (topic_config_is_of_schemas(setting) || topic_config_is_of_tables(setting)));
}

static void export_configs(const struct exporting *out, enum config_resource type, const char *owner, const struct image_configs *configs)
{
    for (uint32_t i = 0; i < configs->count; i++) {
        const struct image_config *config = &configs->items[i];
        ASSERT(config->name);
        struct config_record record = {(int8_t)type, slice_str(owner), slice_str(config->name), slice_str(config->value)};
        if (strncmp(config->name, NOTE_OFFLINE, strlen(NOTE_OFFLINE)) == 0)
            findings_refuse(out->findings, "a replica of %s is in a log directory that is offline: repair or remove that directory first",
                            owner);
        else if (type == CONFIG_RESOURCE_TOPIC && strcmp(config->name, "remote.storage.enable") == 0 && topic_flag_is_on(record.value))
            findings_refuse(out->findings, "%s is tiered, and Kafka cannot read Skiff's objects: mirror it, or switch that off", owner);
        else if (is_only_skiffs(type, config->name))
            findings_remark(out->findings, "%s=%s of %s is left out: Kafka has no such setting", config->name, config->value,
                            *owner ? owner : "all brokers");
        else if (!note_is_name(config->name))
            kraft_snapshot_add(out->snapshot, KMSG_CONFIG_RECORD, 0, &record);
    }
}

static void export_other_configs(const struct exporting *out)
{
    MAP_FOR_EACH (&out->image->broker_configs, const struct image_broker_configs, entry) {
        char name[16] = "";
        if (entry->id != NO_BROKER) (void)snprintf(name, sizeof name, "%d", entry->id);
        export_configs(out, CONFIG_RESOURCE_BROKER, name, &entry->configs);
    }
    MAP_FOR_EACH (&out->image->named[NAMED_GROUP], const struct image_named_configs, group)
        export_configs(out, CONFIG_RESOURCE_GROUP, group->name, &group->configs);
    MAP_FOR_EACH (&out->image->named[NAMED_CLIENT_METRICS], const struct image_named_configs, subscription)
        export_configs(out, CONFIG_RESOURCE_CLIENT_METRICS, subscription->name, &subscription->configs);
}

static void export_quota(const struct exporting *out, const struct image_quota *quota)
{
    struct client_quota_record_entity parts[QUOTA_ENTITY_TYPES];
    struct client_quota_record record = {.entity = parts};
    for (enum quota_entity_type type = 0; type < QUOTA_ENTITY_TYPES; type++)
        if (quota->entity.has[type])
            parts[record.entity_count++] =
                (struct client_quota_record_entity){slice_str(QUOTA_ENTITY_NAMES[type]), slice_str(quota->entity.names[type])};
    for (uint32_t i = 0; i < quota->count; i++) {
        record.key = slice_str(quota->values[i].key), record.value = quota->values[i].value;
        kraft_snapshot_add(out->snapshot, KMSG_CLIENT_QUOTA_RECORD, 0, &record);
    }
}

/* ---- topics ---- */

/* The ELR becomes a part of the ISR, since not every Kafka has one. A directory id of zero lets each broker report the real one. */
static void export_partition(const struct exporting *out, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    struct uuid directories[REPLICAS_MAX] = {0};
    int32_t replicas[REPLICAS_MAX], complete[REPLICAS_MAX];
    struct partition_record record;
    CODEC_INIT(partition_record, &record);
    record.topic_id = topic->id, record.partition_id = index;
    record.leader_epoch = p->leader_epoch + 1, record.partition_epoch = p->partition_epoch + 1;
    record.replicas = replicas, record.isr = complete, record.directories = directories;
    record.replicas_count = record.directories_count = p->replica_count;
    for (uint32_t i = 0; i < p->replica_count; i++) {
        int32_t id = replicas[i] = image_replicas(p).ids[i];
        if (node_ids_contain(image_isr(p), id) || node_ids_contain(image_elr(p), id)) complete[record.isr_count++] = id;
    }
    if (record.isr_count == 0)
        findings_refuse(out->findings, "no replica of %s-%d is known to have all its records: elect a leader for it first", topic->name,
                        index);
    /* Kafka would elect any of them, and the others would cut their logs to its length. */
    if (p->has_crashed_elr)
        findings_refuse(out->findings,
                        "the replicas of %s-%d may have lost unflushed records in a crash: start Skiff on all nodes, and let it elect the "
                        "longest log",
                        topic->name, index);
    if (image_reassignment_get(out->image, topic->id, index))
        findings_refuse(out->findings, "%s-%d is being reassigned: wait until that finishes, or cancel it", topic->name, index);
    kraft_snapshot_add(out->snapshot, KMSG_PARTITION_RECORD, PARTITION_VERSION, &record);
}

static void export_topic(const struct exporting *out, const struct image_topic *topic)
{
    kraft_snapshot_add(out->snapshot, KMSG_TOPIC_RECORD, 0, &(struct topic_record){slice_str(topic->name), topic->id});
    for (int32_t i = 0; i < topic->partition_count; i++) export_partition(out, topic, i);
    export_configs(out, CONFIG_RESOURCE_TOPIC, topic->name, &topic->configs);
}

/* ---- security ---- */

/* Kafka's ACLs have ids, which must be the same on all nodes. */
static void export_acl(const struct exporting *out, const struct acl_entry *entry)
{
    struct slice key = slice_make(entry->key, entry->key_size);
    struct access_control_entry_record record = {.resource_type = entry->acl.resource,
                                                 .resource_name = entry->acl.name,
                                                 .pattern_type = entry->acl.pattern,
                                                 .principal = entry->acl.principal,
                                                 .host = entry->acl.host,
                                                 .operation = entry->acl.operation,
                                                 .permission_type = entry->acl.permission};
    for (uint64_t seed = 0; !uuid_from_random(map_hash(seed, key), map_hash(seed + 1, key), &record.id);) seed += 2;
    kraft_snapshot_add(out->snapshot, KMSG_ACCESS_CONTROL_ENTRY_RECORD, 0, &record);
}

static void export_scram_user(const struct exporting *out, const Skiff__ScramRecord *user)
{
    struct user_scram_credential_record record = {.name = slice_str(user->name),
                                                  .mechanism = (int8_t)user->mechanism,
                                                  .salt = pb_slice(user->salt),
                                                  .stored_key = pb_slice(user->stored_key),
                                                  .server_key = pb_slice(user->server_key),
                                                  .iterations = user->iterations};
    kraft_snapshot_add(out->snapshot, KMSG_USER_SCRAM_CREDENTIAL_RECORD, 0, &record);
}

static void export_security(const struct exporting *out)
{
    const struct image *image = out->image;
    MAP_FOR_EACH (&image->acls.entries, const struct acl_entry, entry) export_acl(out, entry);
    for (size_t i = 0; i < ARRAY_COUNT(image->scram_users); i++)
        MAP_FOR_EACH (&image->scram_users[i], const Skiff__ScramRecord, user) export_scram_user(out, user);
    if (map_count(&image->tokens) > 0)
        findings_refuse(out->findings, "there are %u delegation tokens: expire them, and issue new ones afterwards",
                        map_count(&image->tokens));
}

void translate_to_kafka(const struct image *image, struct kraft_snapshot *snapshot, struct findings *findings)
{
    const struct exporting out = {image, snapshot, findings};
    export_features(&out);
    MAP_FOR_EACH (&image->brokers, const struct image_broker, broker) export_broker(&out, broker);
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic) export_topic(&out, topic);
    MAP_FOR_EACH (&image->deleted, const struct image_deleted_topic, deleted)
        findings_refuse(findings, "deleted topic %s is still kept: start Skiff, and run `skiff topic purge` or `undelete`", deleted->name);
    export_other_configs(&out);
    MAP_FOR_EACH (&image->quotas, const struct image_quota, quota) export_quota(&out, quota);
    export_security(&out);
    if (image->next_producer_id > 0)
        kraft_snapshot_add(snapshot, KMSG_PRODUCER_IDS_RECORD, 0, &(struct producer_ids_record){NO_BROKER, -1, image->next_producer_id});
    if (snapshot->err) findings_refuse(findings, "a name or a value does not fit into Kafka's records: %s", err_text(snapshot->err));
}
