#include "broker/cluster/topic_settings.h"

#include "broker/cluster/dynamic_config.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/config/topic_config.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/topic_rules.h"

#include <stdlib.h>

#define SEGMENT_BYTES_LEAST 78 /* the marker that ends a transaction must fit */

const struct topic_settings topic_settings_default = {
    .log =
        {
            .segment_bytes = 1 << 30,
            .segment_ms = 604800000,
            .segment_index_bytes = 10485760,
            .index_interval_bytes = 4096,
            .producer_id_expiration_ms = 86400000,
        },
    .cleaning = {.max_lag_ms = INT64_MAX, .delete_retention_ms = 86400000, .dirty_ratio = 0.5},
    .retention_ms = 604800000,
    .retention_bytes = -1,
    .local_retention_ms = -2,
    .local_retention_bytes = -2,
    .min_insync = 1,
    .flush_messages = INT64_MAX,
    .flush_ms = INT64_MAX,
    .set_delete_delay_ms = -1,
    .max_message_bytes = 1048588,
    .timestamp_before_max_ms = INT64_MAX,
    .timestamp_after_max_ms = 3600000,
    .is_deleted_by_age = true,
    .gzip_level = -1,
    .lz4_level = 9,
    .zstd_level = 3,
};

/* The topic's own value, otherwise the one that is set for the broker or for all brokers, otherwise the cluster's. NULL: the node's file
 * decides. Stored values that are not allowed are ignored: older releases accepted some that are refused today, and a newer node may allow
 * more. */
static const char *topic_text_of(const struct image *image, int32_t broker_id, const struct image_topic *topic, enum topic_config key,
                                 enum config_key broker_key)
{
    const char *own = image_configs_get(&topic->configs, topic_config_table[key].name);
    const char *text = setting_allows(&topic_config_table[key], own) ? own : dynamic_config_value(image, broker_id, broker_key);
    if (text || !cluster_decides_setting(image, broker_key) || MUTANT("own_file_decides_retention")) return text;
    text = cluster_setting_text(image, NULL, broker_key);
    return text ? text : topic_config_table[key].default_text;
}

static int64_t number_of(const char *text, int64_t otherwise)
{
    int64_t number = 0;
    return text && str_parse_i64(str_trim(slice_str(text)), &number) ? number : otherwise;
}

void topic_settings_set_compression(struct topic_settings *settings, const char *type)
{
    settings->compression = COMPRESSION_NONE;
    settings->is_recompressed = strcmp(type, "producer") != 0;
    if (!settings->is_recompressed || strcmp(type, "uncompressed") == 0) return;
    if (compression_parse(slice_str(type), &settings->compression) != ERR_OK) settings->is_recompressed = false; /* a newer node wrote it */
}

int32_t topic_settings_compression_level(const struct topic_settings *settings)
{
    switch (settings->compression) {
    case COMPRESSION_GZIP: return (int32_t)settings->gzip_level;
    case COMPRESSION_LZ4: return (int32_t)settings->lz4_level;
    case COMPRESSION_ZSTD: return (int32_t)settings->zstd_level;
    case COMPRESSION_NONE:
    case COMPRESSION_SNAPPY: break;
    }
    return 0;
}

int64_t topic_own_number(const struct image_topic *topic, enum topic_config key)
{
    const char *own = image_configs_get(&topic->configs, topic_config_table[key].name);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    return own && setting_parse(&topic_config_table[key], slice_str(own), &number, reason) ? number : 0;
}

/* Only the topic's own value counts, so that no default of a broker can make records expendable. The oldest segments of a topic that is
 * only compacted hold live keys, and all clients depend on the coordinators' topics. */
static enum disk_priority disk_priority_of(const struct image_topic *topic, bool is_deleted_by_age)
{
    const char *own = image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_DISK_PRIORITY].name);
    if (!own || topic_is_of_coordinators(slice_str(topic->name))) return DISK_PRIORITY_NORMAL;
    if (strcmp(own, "expendable") == 0) return is_deleted_by_age ? DISK_PRIORITY_EXPENDABLE : DISK_PRIORITY_LOW;
    return strcmp(own, "low") == 0 ? DISK_PRIORITY_LOW : DISK_PRIORITY_NORMAL;
}

enum table_mode topic_table_mode(const struct image_topic *topic)
{
    const char *own = image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_ICEBERG_MODE].name);
    return own && !topic_is_of_coordinators(slice_str(topic->name)) ? table_mode_parse(str_trim(slice_str(own))) : TABLE_OFF;
}

static int64_t table_hold_bytes_of(const struct image_topic *topic)
{
    const struct setting *setting = &topic_config_table[TOPIC_CONFIG_ICEBERG_HOLD_BYTES];
    const char *own = image_configs_get(&topic->configs, setting->name);
    if (topic_table_mode(topic) == TABLE_OFF) return 0;
    return number_of(setting_allows(setting, own) ? own : setting->default_text, 0);
}

void topic_settings_resolve(const struct topic_settings *node, const struct image *image, int32_t broker_id,
                            const struct image_topic *topic, struct topic_settings *out)
{
    *out = *node;
    const struct {
        enum topic_config key;
        enum config_key broker_key;
        int64_t *value;
    } numbers[] = {
        {TOPIC_CONFIG_SEGMENT_BYTES, CONFIG_LOG_SEGMENT_BYTES, &out->log.segment_bytes},
        {TOPIC_CONFIG_SEGMENT_MS, CONFIG_LOG_ROLL_MS, &out->log.segment_ms},
        {TOPIC_CONFIG_SEGMENT_JITTER_MS, CONFIG_LOG_ROLL_JITTER_MS, &out->log.segment_jitter_ms},
        {TOPIC_CONFIG_SEGMENT_INDEX_BYTES, CONFIG_LOG_INDEX_SIZE_MAX_BYTES, &out->log.segment_index_bytes},
        {TOPIC_CONFIG_INDEX_INTERVAL_BYTES, CONFIG_LOG_INDEX_INTERVAL_BYTES, &out->log.index_interval_bytes},
        {TOPIC_CONFIG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, CONFIG_LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, &out->timestamp_before_max_ms},
        {TOPIC_CONFIG_MESSAGE_TIMESTAMP_AFTER_MAX_MS, CONFIG_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS, &out->timestamp_after_max_ms},
        {TOPIC_CONFIG_MIN_COMPACTION_LAG_MS, CONFIG_LOG_CLEANER_MIN_COMPACTION_LAG_MS, &out->cleaning.min_lag_ms},
        {TOPIC_CONFIG_MAX_COMPACTION_LAG_MS, CONFIG_LOG_CLEANER_MAX_COMPACTION_LAG_MS, &out->cleaning.max_lag_ms},
        {TOPIC_CONFIG_DELETE_RETENTION_MS, CONFIG_LOG_CLEANER_DELETE_RETENTION_MS, &out->cleaning.delete_retention_ms},
        {TOPIC_CONFIG_RETENTION_MS, CONFIG_LOG_RETENTION_MS, &out->retention_ms},
        {TOPIC_CONFIG_RETENTION_BYTES, CONFIG_LOG_RETENTION_BYTES, &out->retention_bytes},
        {TOPIC_CONFIG_LOCAL_RETENTION_MS, CONFIG_LOG_LOCAL_RETENTION_MS, &out->local_retention_ms},
        {TOPIC_CONFIG_LOCAL_RETENTION_BYTES, CONFIG_LOG_LOCAL_RETENTION_BYTES, &out->local_retention_bytes},
        {TOPIC_CONFIG_FLUSH_MESSAGES, CONFIG_LOG_FLUSH_INTERVAL_MESSAGES, &out->flush_messages},
        {TOPIC_CONFIG_FLUSH_MS, CONFIG_LOG_FLUSH_INTERVAL_MS, &out->flush_ms},
        {TOPIC_CONFIG_FILE_DELETE_DELAY_MS, CONFIG_LOG_SEGMENT_DELETE_DELAY_MS, &out->set_delete_delay_ms},
        {TOPIC_CONFIG_MAX_MESSAGE_BYTES, CONFIG_MESSAGE_MAX_BYTES, &out->max_message_bytes},
        {TOPIC_CONFIG_COMPRESSION_GZIP_LEVEL, CONFIG_COMPRESSION_GZIP_LEVEL, &out->gzip_level},
        {TOPIC_CONFIG_COMPRESSION_LZ4_LEVEL, CONFIG_COMPRESSION_LZ4_LEVEL, &out->lz4_level},
        {TOPIC_CONFIG_COMPRESSION_ZSTD_LEVEL, CONFIG_COMPRESSION_ZSTD_LEVEL, &out->zstd_level},
    };
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        *numbers[i].value = number_of(topic_text_of(image, broker_id, topic, numbers[i].key, numbers[i].broker_key), *numbers[i].value);
    int64_t internal_bytes = topic_own_number(topic, TOPIC_CONFIG_INTERNAL_SEGMENT_BYTES);
    if (internal_bytes > 0) out->log.segment_bytes = max_i64(internal_bytes, SEGMENT_BYTES_LEAST);
    if (out->set_delete_delay_ms >= 0) out->log.delete_delay_ms = out->set_delete_delay_ms;
    /* A single broker cannot have its own value: the controllers, which elect leaders, must see the same one. */
    out->min_insync = image_min_isr_configured(image, topic);
    out->log.producer_id_expiration_ms =
        number_of(dynamic_config_value(image, broker_id, CONFIG_PRODUCER_ID_EXPIRATION_MS), out->log.producer_id_expiration_ms);
    const char *ratio =
        topic_text_of(image, broker_id, topic, TOPIC_CONFIG_MIN_CLEANABLE_DIRTY_RATIO, CONFIG_LOG_CLEANER_MIN_CLEANABLE_RATIO);
    if (ratio) out->cleaning.dirty_ratio = strtod(ratio, NULL);
    const char *time = topic_text_of(image, broker_id, topic, TOPIC_CONFIG_MESSAGE_TIMESTAMP_TYPE, CONFIG_LOG_MESSAGE_TIMESTAMP_TYPE);
    if (time) out->log.is_log_append_time = slice_equal_str(slice_str(time), "LogAppendTime");
    const char *compression = topic_text_of(image, broker_id, topic, TOPIC_CONFIG_COMPRESSION_TYPE, CONFIG_COMPRESSION_TYPE);
    if (compression) topic_settings_set_compression(out, compression);
    const char *policy = topic_text_of(image, broker_id, topic, TOPIC_CONFIG_CLEANUP_POLICY, CONFIG_LOG_CLEANUP_POLICY);
    if (policy) {
        out->log.is_compacted = str_list_has(slice_str(policy), slice_str("compact"));
        out->is_deleted_by_age = str_list_has(slice_str(policy), slice_str("delete"));
    }
    out->heeds_delay_headers = topic_own_number(topic, TOPIC_CONFIG_SHARE_DELAY_HEADERS_ENABLE);
    /* A default retention begins when a record is due. */
    if (out->retention_ms >= 0 && !image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_RETENTION_MS].name))
        out->retention_ms = saturating_add_i64(out->retention_ms, topic_own_number(topic, TOPIC_CONFIG_SHARE_DELAY_MS));
    const char *by_arrival = topic_text_of(image, broker_id, topic, TOPIC_CONFIG_RETENTION_BY_ARRIVAL, CONFIG_LOG_RETENTION_BY_ARRIVAL);
    if (!by_arrival) by_arrival = setting_text_in_force(image, node->file, CONFIG_LOG_RETENTION_BY_ARRIVAL);
    out->log.arrival_step_ms = topic_flag_is_on(slice_str(by_arrival)) ? plog_arrival_step_ms(out->retention_ms) : 0;
    if (topic_is_protected(image, node->file, slice_str(topic->name))) out->retention_ms = out->retention_bytes = -1;
    if (topic_is_of_coordinators(slice_str(topic->name))) out->cleaning.active_bytes_max = node->offsets_active_bytes;
    out->is_tiered = topic_own_number(topic, TOPIC_CONFIG_REMOTE_STORAGE_ENABLE) && !topic_is_of_coordinators(slice_str(topic->name));
    out->is_of_groups = topic_is_of_coordinators(slice_str(topic->name)) && !slice_equal_str(slice_str(topic->name), "__transaction_state");
    out->is_of_schemas = strcmp(topic->name, SCHEMAS_TOPIC) == 0;
    out->is_copy_disabled = topic_own_number(topic, TOPIC_CONFIG_REMOTE_LOG_COPY_DISABLE);
    out->table_hold_bytes = table_hold_bytes_of(topic);
    out->disk_priority = disk_priority_of(topic, out->is_deleted_by_age);
    out->flush_rule = topic_flush_rule(slice_str(image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_FLUSH_POLICY].name)));
}
