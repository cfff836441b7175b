/* Dynamic configs of topics, brokers, groups and client metrics: validation and records.
 *
 * Configs are checked here, with the tables of common/config. Those of brokers must also pass dynamic_rules.h: on the broker that forwards
 * the request, or here if there is none. */
#ifndef SKIFF_CONTROLLER_CONTROL_CONFIG_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_CONFIG_CONTROL_H

#include "controller/control/topic_defaults.h"
#include "gen/kmsg.h"

void config_incremental_alter(struct control *control, const struct incremental_alter_configs_request *request,
                              struct incremental_alter_configs_response *response);
void config_alter(struct control *control, const struct alter_configs_request *request, struct alter_configs_response *response);

/* Checks the configs of a topic that is being created, also together with the defaults. */
struct refusal config_check_new_topic(struct control *control, struct slice topic, const struct create_topics_request_configs *configs,
                                      int32_t count, const struct topic_default *defaults);

#endif
