#include "broker/server/broker_options.h"

#include "broker/storage/disks/log_dir.h"
#include "broker/storage/tier/tier_cache.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/demotion.h"

#include <stdio.h>
#include <stdlib.h>

#define TAIL_BYTES_MAX (16u << 20) /* recent records kept in memory for followers and tailing consumers; at most the request memory */
/* The request memory if queued.max.request.bytes is not set. It has room for so many requests of the largest size, but takes at most
 * 1/MEMORY_SHARE of the process's memory limit: recent records may take as much again, and answers, waiting fetches and the metadata need
 * room, too. */
#define REQUESTS_OF_THE_LARGEST_SIZE 4
#define MEMORY_SHARE                 8
#define REQUEST_MEMORY_MIN           (4 << 20) /* a few batches of the usual largest size */
#define CHUNKS_IN_CACHE_MIN          32        /* a node with a small cache cuts the segments that it copies into smaller chunks */

void log_dir_names_init(struct log_dir_names *dirs, const struct config *config)
{
    struct slice rest = config_log_dirs(config), part;
    *dirs = (struct log_dir_names){.count = 0};
    while (dirs->count < LOG_DIRS_MAX && str_split(&rest, ',', &part)) {
        part = str_trim(part);
        if (part.n > 0) dirs->names[dirs->count++] = mem_strndup((const char *)part.p, part.n);
    }
}

void log_dir_names_deinit(struct log_dir_names *dirs)
{
    for (size_t i = 0; i < dirs->count; i++) mem_free(dirs->names[i]);
    dirs->count = 0;
}

struct uuid broker_cluster_id(struct env *env, const struct config *config)
{
    struct log_dir_names dirs;
    struct uuid cluster_id = {{0}};
    log_dir_names_init(&dirs, config);
    for (size_t i = 0; i < dirs.count && uuid_is_zero(cluster_id); i++) cluster_id = log_dir_cluster_id(env, dirs.names[i]);
    log_dir_names_deinit(&dirs);
    return cluster_id;
}

void broker_read_history(struct env *env, const struct config *config, struct term_history *history)
{
    struct log_dir_names dirs;
    *history = (struct term_history){0};
    log_dir_names_init(&dirs, config);
    for (size_t i = 0; i < dirs.count; i++) log_dir_read_history(env, dirs.names[i], history);
    log_dir_names_deinit(&dirs);
}

static int64_t default_request_memory(const struct config *config)
{
    int64_t bytes = REQUESTS_OF_THE_LARGEST_SIZE * config_number(config, CONFIG_SOCKET_REQUEST_MAX_BYTES);
    if (config->memory_limit_bytes == 0) return bytes;
    return min_i64(bytes, max_i64(REQUEST_MEMORY_MIN, config->memory_limit_bytes / MEMORY_SHARE));
}

struct server_limits broker_server_limits(const struct config *config)
{
    int64_t frame_bytes = config_number(config, CONFIG_SOCKET_REQUEST_MAX_BYTES),
            memory_bytes = config_number(config, CONFIG_QUEUED_MAX_REQUEST_BYTES);
    int64_t idle_ms = config_number(config, CONFIG_CONNECTIONS_MAX_IDLE_MS);
    if (memory_bytes <= 0) memory_bytes = default_request_memory(config);
    return (struct server_limits){.frame_bytes_max = (int32_t)min_i64(frame_bytes, (int64_t)config_budget(config, BUDGET_REQUEST_BYTES)),
                                  .pending_bytes_max = (int64_t)config_budget(config, BUDGET_PENDING_BYTES),
                                  .memory_bytes_max = memory_bytes,
                                  .idle_timeout_us = idle_ms > 0 && idle_ms < INT64_MAX / 1000 ? idle_ms * 1000 : 0,
                                  .connections_max = (uint32_t)config_number(config, CONFIG_MAX_CONNECTIONS),
                                  .connections_per_ip_max = (uint32_t)config_number(config, CONFIG_MAX_CONNECTIONS_PER_IP),
                                  .connections_per_s_max = (uint32_t)config_number(config, CONFIG_MAX_CONNECTION_CREATION_RATE)};
}

struct topic_settings topic_defaults(const struct config *config)
{
    struct topic_settings settings = topic_settings_default;
    const char *policy = config_text(config, CONFIG_LOG_CLEANUP_POLICY);
    settings.log.segment_bytes = config_number(config, CONFIG_LOG_SEGMENT_BYTES);
    settings.log.segment_ms = config_segment_ms(config);
    settings.log.segment_jitter_ms = config_segment_jitter_ms(config);
    settings.log.segment_index_bytes = config_number(config, CONFIG_LOG_INDEX_SIZE_MAX_BYTES);
    settings.log.index_interval_bytes = config_number(config, CONFIG_LOG_INDEX_INTERVAL_BYTES);
    settings.log.producer_id_expiration_ms = config_number(config, CONFIG_PRODUCER_ID_EXPIRATION_MS);
    settings.log.delete_delay_ms = config_number(config, CONFIG_LOG_SEGMENT_DELETE_DELAY_MS);
    if (config_is_set(config, CONFIG_LOG_SEGMENT_DELETE_DELAY_MS)) settings.set_delete_delay_ms = settings.log.delete_delay_ms;
    settings.log.is_log_append_time = strcmp(config_text(config, CONFIG_LOG_MESSAGE_TIMESTAMP_TYPE), "LogAppendTime") == 0;
    settings.log.is_compacted = str_list_has(slice_str(policy), slice_str("compact"));
    settings.cleaning.min_lag_ms = config_number(config, CONFIG_LOG_CLEANER_MIN_COMPACTION_LAG_MS);
    settings.cleaning.max_lag_ms = config_number(config, CONFIG_LOG_CLEANER_MAX_COMPACTION_LAG_MS);
    settings.cleaning.delete_retention_ms = config_number(config, CONFIG_LOG_CLEANER_DELETE_RETENTION_MS);
    settings.cleaning.dirty_ratio = strtod(config_text(config, CONFIG_LOG_CLEANER_MIN_CLEANABLE_RATIO), NULL);
    settings.timestamp_before_max_ms = config_number(config, CONFIG_LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS);
    settings.timestamp_after_max_ms = config_number(config, CONFIG_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS);
    settings.file = config;
    settings.retention_ms = config_retention_ms(config);
    settings.retention_bytes = config_number(config, CONFIG_LOG_RETENTION_BYTES);
    settings.local_retention_ms = config_number(config, CONFIG_LOG_LOCAL_RETENTION_MS);
    settings.local_retention_bytes = config_number(config, CONFIG_LOG_LOCAL_RETENTION_BYTES);
    settings.is_deleted_by_age = str_list_has(slice_str(policy), slice_str("delete"));
    topic_settings_set_compression(&settings, config_text(config, CONFIG_COMPRESSION_TYPE));
    settings.gzip_level = config_number(config, CONFIG_COMPRESSION_GZIP_LEVEL);
    settings.lz4_level = config_number(config, CONFIG_COMPRESSION_LZ4_LEVEL);
    settings.zstd_level = config_number(config, CONFIG_COMPRESSION_ZSTD_LEVEL);
    settings.max_message_bytes = config_number(config, CONFIG_MESSAGE_MAX_BYTES);
    bool has_flush_ms = config->values[CONFIG_LOG_FLUSH_INTERVAL_MS].text.n > 0;
    settings.flush_ms =
        max_i64(config_number(config, has_flush_ms ? CONFIG_LOG_FLUSH_INTERVAL_MS : CONFIG_LOG_FLUSH_SCHEDULER_INTERVAL_MS), 0);
    settings.flush_messages = config_number(config, CONFIG_LOG_FLUSH_INTERVAL_MESSAGES);
    settings.offsets_active_bytes = config_number(config, CONFIG_OFFSETS_TOPIC_SNAPSHOT_MIN_BYTES);
    return settings;
}

static const char *text_if_set(const struct config *config, enum config_key key)
{
    return config->values[key].text.n > 0 ? config_text(config, key) : NULL;
}

static struct tier_options tier_options_of(const struct config *config)
{
    bool is_enabled = config_number(config, CONFIG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE);
    return (struct tier_options){
        .store = {.url = is_enabled ? text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_URL) : NULL,
                  .endpoint = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_ENDPOINT),
                  .region = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_REGION),
                  .access_key_id = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_ACCESS_KEY_ID),
                  .secret_key = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_SECRET_ACCESS_KEY),
                  .addressing_style = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_ADDRESSING_STYLE),
                  .encryption = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_ENCRYPTION),
                  .kms_key_id = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_KMS_KEY_ID),
                  .storage_class = text_if_set(config, CONFIG_REMOTE_LOG_STORAGE_S3_STORAGE_CLASS),
                  .awaited_max = (uint32_t)config_number(config, CONFIG_REMOTE_LOG_READER_THREADS),
                  .background_max = (uint32_t)config_number(config, CONFIG_REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE)},
        .always_downloads = strcmp(config_text(config, CONFIG_REMOTE_LOG_STORAGE_VERIFY), "download") == 0,
        .interval_ms = min_i64(config_number(config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS), INT32_MAX),
        .fetch_wait_ms = config_number(config, CONFIG_REMOTE_FETCH_MAX_WAIT_MS),
        .look_up_timeout_ms = min_i64(config_number(config, CONFIG_REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS), INT32_MAX),
        .cache_bytes = config_number(config, CONFIG_REMOTE_LOG_CACHE_BYTES),
        .chunk_bytes = min_i64(TIER_CHUNK_BYTES, config_number(config, CONFIG_REMOTE_LOG_CACHE_BYTES) / CHUNKS_IN_CACHE_MIN),
        .copy_rate = config_number(config, CONFIG_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND),
        .fetch_rate = config_number(config, CONFIG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND),
    };
}

struct replica_manager_options broker_replica_options(const struct config *config, const struct listeners *listeners,
                                                      uint32_t open_files_max)
{
    struct replica_manager_options options = replica_manager_options_default;
    options.node_id = config_node_id(config);
    options.listener_name = listeners->items[listeners->inter_broker].name;
    options.topic_defaults = topic_defaults(config);
    options.cleaner = cleaner_settings_of_file(config);
    options.tier = tier_options_of(config);
    options.counts_unflushed = strcmp(config_text(config, CONFIG_LOG_FLUSH_POLICY), "os") == 0;
    options.trusts_producers = strcmp(config_text(config, CONFIG_PRODUCE_RECORDS_CHECK), "headers") == 0;
    options.flush_stall_ms = config_number(config, CONFIG_LOG_FLUSH_STALL_MS);
    options.replica_lag_max_ms = config_number(config, CONFIG_REPLICA_LAG_TIME_MAX_MS);
    options.fetch_wait_max_ms = config_number(config, CONFIG_REPLICA_FETCH_WAIT_MAX_MS);
    options.fetch_partition_bytes = (int32_t)config_number(config, CONFIG_REPLICA_FETCH_MAX_BYTES);
    options.fetch_response_bytes = (int32_t)config_number(config, CONFIG_REPLICA_FETCH_RESPONSE_MAX_BYTES);
    options.fetch_backoff_ms = config_number(config, CONFIG_REPLICA_FETCH_BACKOFF_MS);
    options.socket_timeout_ms = config_number(config, CONFIG_REPLICA_SOCKET_TIMEOUT_MS);
    options.checkpoint_interval_ms = config_number(config, CONFIG_REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS);
    options.retention_check_ms = config_number(config, CONFIG_LOG_RETENTION_CHECK_INTERVAL_MS);
    options.producer_check_ms = config_number(config, CONFIG_PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS);
    options.journal_bytes = config_number(config, CONFIG_LOG_JOURNAL_BYTES);
    options.direct_bytes_min = config_number(config, CONFIG_LOG_FLUSH_DIRECT_MIN_BYTES);
    options.journal_append_max = config_number(config, CONFIG_LOG_JOURNAL_APPEND_MAX_BYTES);
    options.keeps_direct_min = config_is_set(config, CONFIG_LOG_FLUSH_DIRECT_MIN_BYTES);
    options.adapts_journal = !config_is_set(config, CONFIG_LOG_JOURNAL_APPEND_MAX_BYTES);
    options.scrub_bytes_per_second = config_number(config, CONFIG_LOG_SCRUB_BYTES_PER_SECOND);
    options.scrub_interval_ms = config_number(config, CONFIG_LOG_SCRUB_INTERVAL_MS);
    options.reserved_bytes = config_number(config, CONFIG_LOG_DIR_RESERVED_BYTES);
    options.priority_bytes = config_number(config, CONFIG_LOG_DIR_PRIORITY_BYTES);
    options.full_warning_ms = config_number(config, CONFIG_LOG_DIR_FULL_WARNING_MS);
    options.fetch_sessions_max = (uint32_t)config_number(config, CONFIG_MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);
    options.memory_limit_bytes = config->memory_limit_bytes;
    const char *selector = config_text(config, CONFIG_REPLICA_SELECTOR_CLASS);
    options.is_rack_aware = selector && strcmp(selector, "org.apache.kafka.common.replica.RackAwareReplicaSelector") == 0;
    options.throttled_rates[THROTTLE_LEADER] = config_number(config, CONFIG_LEADER_REPLICATION_THROTTLED_RATE);
    options.throttled_rates[THROTTLE_FOLLOWER] = config_number(config, CONFIG_FOLLOWER_REPLICATION_THROTTLED_RATE);
    options.dir_move_rate = config_number(config, CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND);
    options.cordoned_dirs = config->values[CONFIG_CORDONED_LOG_DIRS].text;
    options.recovery_threads = (uint32_t)config_number(config, CONFIG_NUM_RECOVERY_THREADS_PER_DATA_DIR);
    options.open_files_max = open_files_max;
    options.tail_bytes_max = (size_t)min_i64(TAIL_BYTES_MAX, broker_server_limits(config).memory_bytes_max);
    return options;
}

static struct controller_channel_listener advertise_broker(const struct listener_config *listener, uint16_t bound)
{
    return (struct controller_channel_listener){.name = listener->name,
                                                .host = listener->advertised_host,
                                                .port = listener->advertised_port ? listener->advertised_port : bound,
                                                .security_protocol = (int16_t)listener->protocol};
}

struct controller_channel_options broker_channel_options(const struct config *config, const struct listeners *listeners,
                                                         const uint16_t *ports,
                                                         struct controller_channel_listener advertised[static LISTENERS_MAX])
{
    const char *rack = config_text(config, CONFIG_BROKER_RACK);
    size_t count = 0;
    /* The listener for other brokers comes first. */
    advertised[count++] = advertise_broker(&listeners->items[listeners->inter_broker], ports[listeners->inter_broker]);
    for (size_t i = 0; i < listeners->count; i++)
        if (!listeners->items[i].is_controller && i != listeners->inter_broker)
            advertised[count++] = advertise_broker(&listeners->items[i], ports[i]);
    struct controller_channel_options options = {.node_id = config_node_id(config),
                                                 .listeners = advertised,
                                                 .listener_count = count,
                                                 .log_dirs = config_log_dirs(config),
                                                 .cordoned_dirs = config->values[CONFIG_CORDONED_LOG_DIRS].text,
                                                 .rack = rack ? rack : "",
                                                 .heartbeat_interval_ms = config_number(config, CONFIG_BROKER_HEARTBEAT_INTERVAL_MS),
                                                 .request_timeout_ms = config_number(config, CONFIG_CONTROLLER_SOCKET_TIMEOUT_MS)};
    cluster_settings_report(config, options.file_settings);
    return options;
}

void broker_explain_listen(const struct listener_config *listener, enum err err, char reason[static CONFIG_LINE_MAX])
{
    const char *host = *listener->host ? listener->host : "*";
    if (err == ERR_IN_USE)
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "listener %s: port %u on %s is in use: stop the other program, or choose another port in listeners", listener->name,
                       listener->port, host);
    else if (err == ERR_UNRESOLVED || err == ERR_UNREACHABLE_HOST)
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "listener %s: this machine has no address %s: change listeners (an address that only clients know belongs in "
                       "advertised.listeners)",
                       listener->name, host);
    else if (err == ERR_DENIED)
        (void)snprintf(reason, CONFIG_LINE_MAX, "listener %s: port %u is not for this user: choose one above 1023 in listeners",
                       listener->name, listener->port);
    else
        (void)snprintf(reason, CONFIG_LINE_MAX, "listener %s: cannot listen on %s port %u: %s", listener->name, host, listener->port,
                       err_text(err));
}
