#include "controller/metadata/config_resource.h"

#include "common/config/client_metrics_config.h"
#include "common/config/config.h"
#include "common/config/group_config.h"
#include "common/config/topic_config.h"

struct setting_table config_resource_table(int8_t type)
{
    switch (type) {
    case CONFIG_RESOURCE_TOPIC: return (struct setting_table){topic_config_table, TOPIC_CONFIG_COUNT};
    case CONFIG_RESOURCE_BROKER: return (struct setting_table){config_table, CONFIG_COUNT};
    case CONFIG_RESOURCE_CLIENT_METRICS: return (struct setting_table){client_metrics_config_table, CLIENT_METRICS_CONFIG_COUNT};
    case CONFIG_RESOURCE_GROUP: return (struct setting_table){group_config_table, GROUP_CONFIG_COUNT};
    default: return (struct setting_table){NULL, 0};
    }
}
