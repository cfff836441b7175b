/* DescribeConfigs and ListConfigResources. Brokers and controllers answer them alike. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_CONFIG_DESCRIBE_H
#define SKIFF_CONTROLLER_METADATA_CONFIG_DESCRIBE_H

#include "common/config/review.h"
#include "controller/metadata/dynamic_rules.h"

/* Returns false if the arena has outgrown its cap. */
NODISCARD bool config_describe(const struct asked_node *node, const struct describe_configs_request *request,
                               struct describe_configs_response *response);
/* Of groups, only those with settings of their own are listed. */
void config_list_resources(const struct image *image, int16_t version, const struct list_config_resources_request *request,
                           struct arena *arena, struct list_config_resources_response *response);

/* Its text is NULL unless the cluster overrules the file's min.insync.replicas. */
struct config_finding config_review_min_insync(const struct config *file, const struct image *image, struct arena *arena);
/* That finding and those of the file, for `skiff doctor`. */
void config_describe_findings(const struct config *file, const struct image *image, struct arena *arena,
                              struct api_versions_response *response);

#endif
