/* Translates the node's settings into the options of its controller. */
#include "common/checked.h"
#include "controller/metadata/demotion.h"
#include "controller/node/controller_node.h"

static int64_t number_if_set(const struct config *config, enum config_key key)
{
    return config_is_set(config, key) ? config_number(config, key) : 0;
}

void controller_node_configure(struct controller_node_config *out, const struct config *config, const struct listeners *listeners)
{
    *out = (struct controller_node_config){
        .listeners = listeners,
        .session_timeout_ms = config_number(config, CONFIG_BROKER_SESSION_TIMEOUT_MS),
        .demotion_timeout_ms = demotion_configured_ms(config),
        .rebalance_interval_ms = config_flag(config, CONFIG_AUTO_LEADER_REBALANCE_ENABLE)
                                     ? config_number(config, CONFIG_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS) * 1000
                                     : 0,
        .settings = {.file = config,
                     .default_partitions = (int32_t)config_number(config, CONFIG_NUM_PARTITIONS),
                     .default_replication_factor = (int16_t)number_if_set(config, CONFIG_DEFAULT_REPLICATION_FACTOR),
                     .unclean_recovery_ms = config_number(config, CONFIG_UNCLEAN_RECOVERY_TIMEOUT_MS),
                     .is_topic_deletion_enabled = config_flag(config, CONFIG_DELETE_TOPIC_ENABLE),
                     .internal_replicas = (uint32_t)min_i64(config_number(config, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR), REPLICAS_MAX)},
        .defaults = {.min_insync_replicas = (int32_t)number_if_set(config, CONFIG_MIN_INSYNC_REPLICAS),
                     .is_flushing = strcmp(config_text(config, CONFIG_LOG_FLUSH_POLICY), "fsync") == 0,
                     .is_unclean_allowed = config_flag(config, CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE)},
    };
    for (size_t i = 0; i < listeners->count && !out->listener_name; i++) {
        if (!listeners->items[i].is_controller) continue;
        out->listener_name = listeners->items[i].name;
        out->host = listeners->items[i].host;
        out->port = listeners->items[i].port;
    }
}
