/* The settings of a topic as the broker uses them: values from the metadata image override those of the node's server.properties. Pure. */
#ifndef SKIFF_BROKER_CLUSTER_TOPIC_SETTINGS_H
#define SKIFF_BROKER_CLUSTER_TOPIC_SETTINGS_H

#include "broker/storage/log/log_clean.h"
#include "common/config/topic_config.h"
#include "controller/metadata/image.h"
#include "proto/records/compression.h"
#include "proto/table_status.h"

enum disk_priority { DISK_PRIORITY_NORMAL, DISK_PRIORITY_LOW, DISK_PRIORITY_EXPENDABLE };

struct topic_settings {
    const struct config *file; /* of the node, for the settings whose defaults depend on the cluster; may be NULL */
    struct plog_config log;
    struct plog_clean_policy cleaning;
    int64_t retention_ms;                              /* -1: no limit */
    int64_t retention_bytes;                           /* -1: no limit */
    int64_t local_retention_ms, local_retention_bytes; /* the same for what a tiered topic keeps on the brokers; -2: as above */
    int64_t min_insync;                                /* min.insync.replicas */
    int64_t flush_messages, flush_ms;
    int64_t set_delete_delay_ms; /* log.delete_delay_ms if somebody has set it; otherwise -1 */
    int64_t max_message_bytes;
    int64_t table_hold_bytes;     /* iceberg.hold.bytes; 0 without a table */
    int64_t offsets_active_bytes; /* cleaning.active_bytes_max of the coordinators' topics: a load reads all that is not compacted */
    int64_t timestamp_before_max_ms, timestamp_after_max_ms;
    bool is_deleted_by_age; /* cleanup.policy has delete */
    bool heeds_delay_headers; /* share.delay.headers.enable */
    bool is_tiered;         /* remote.storage.enable */
    bool is_copy_disabled;  /* remote.log.copy.disable */
    bool is_recompressed;   /* compression.type is not "producer" */
    bool is_of_groups;      /* __consumer_offsets or __share_group_state */
    bool is_of_schemas;     /* _schemas */
    enum compression compression;
    enum disk_priority disk_priority;
    enum flush_rule flush_rule; /* flush.policy */
    int64_t gzip_level, lz4_level, zstd_level;
    /* The notes of controller/metadata/links.h, or NULL. Only the settings of replicas have them. */
    const struct Skiff__LinkedTopic *linked;
    const char *read_only_for;
    const struct schema_rules *schema_rules; /* NULL: records are not checked. Only the settings of replicas have them. */
};

/* Kafka's defaults, which server.properties overrides. */
extern const struct topic_settings topic_settings_default;

/* Takes `node`, the static settings of broker `broker_id`, and overrides them with what the image has for all brokers, for that broker and
 * for `topic`. Ignores a value that does not parse: a newer node may have written it. */
void topic_settings_resolve(const struct topic_settings *node, const struct image *image, int32_t broker_id,
                            const struct image_topic *topic, struct topic_settings *out);

/* For a number or flag that only a topic can have; 0 if it has none. */
int64_t topic_own_number(const struct image_topic *topic, enum topic_config key);

enum table_mode topic_table_mode(const struct image_topic *topic);

/* `type` is a value of compression.type. */
void topic_settings_set_compression(struct topic_settings *settings, const char *type);
int32_t topic_settings_compression_level(const struct topic_settings *settings);

#endif
