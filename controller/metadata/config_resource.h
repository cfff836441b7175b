/* The kinds of resources that have dynamic configs, and Kafka's numbers in the requests about them. */
#ifndef SKIFF_CONTROLLER_METADATA_CONFIG_RESOURCE_H
#define SKIFF_CONTROLLER_METADATA_CONFIG_RESOURCE_H

#include "common/config/setting.h"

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

/* Kafka's numbers of where a value comes from. */
enum config_source {
    CONFIG_SOURCE_TOPIC = 1,
    CONFIG_SOURCE_BROKER = 2,         /* dynamic, of one broker */
    CONFIG_SOURCE_BROKER_DEFAULT = 3, /* dynamic, of all brokers */
    CONFIG_SOURCE_STATIC = 4,         /* the node's file */
    CONFIG_SOURCE_DEFAULT = 5,
    CONFIG_SOURCE_LOGGER = 6,
    CONFIG_SOURCE_CLIENT_METRICS = 7,
    CONFIG_SOURCE_GROUP = 8,
};

#endif
