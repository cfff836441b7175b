/* Dynamic configs of topics, brokers, groups and client metrics: validation and records.
 *
 * Configs are checked here, with the tables of common/config. Those of brokers must also pass dynamic_rules.h: on the broker that forwards
 * the request, or here if there is none. */
#ifndef SKIFF_CONTROLLER_METADATA_CONFIG_CONTROL_H
#define SKIFF_CONTROLLER_METADATA_CONFIG_CONTROL_H

#include "controller/metadata/topic_defaults.h"
#include "gen/kmsg.h"

/* Kafka's numbers of resource types. */
enum config_resource {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_LOGGER = 8,
    CONFIG_RESOURCE_CLIENT_METRICS = 16,
    CONFIG_RESOURCE_GROUP = 32
};
/* Those of the operations of IncrementalAlterConfigs. */
enum config_operation { CONFIG_SET = 0, CONFIG_DELETE = 1, CONFIG_APPEND = 2, CONFIG_SUBTRACT = 3 };

struct setting_table {
    const struct setting *settings;
    size_t count;
};
/* What can be set on a resource of that type. */
struct setting_table config_resource_table(int8_t type);

void config_incremental_alter(struct control *control, const struct incremental_alter_configs_request *request,
                              struct incremental_alter_configs_response *response);
void config_alter(struct control *control, const struct alter_configs_request *request, struct alter_configs_response *response);

/* Checks the configs of a topic that is being created, also together with the defaults. */
struct refusal config_check_new_topic(struct control *control, const struct create_topics_request_configs *configs, int32_t count,
                                      const struct topic_default *defaults);

#endif
