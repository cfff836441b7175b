/* DescribeConfigs and ListConfigResources. Brokers and controllers answer them alike. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_CONFIG_DESCRIBE_H
#define SKIFF_CONTROLLER_METADATA_CONFIG_DESCRIBE_H

#include "controller/metadata/dynamic_rules.h"

/* Returns false if the arena has outgrown its cap. */
NODISCARD bool config_describe(const struct asked_node *node, const struct describe_configs_request *request,
                               struct describe_configs_response *response);
/* Of groups, only those with settings of their own are listed. */
void config_list_resources(const struct image *image, int16_t version, const struct list_config_resources_request *request,
                           struct arena *arena, struct list_config_resources_response *response);

#endif
