/* Broker settings that can change while the broker runs. They are set for one broker or for all, are kept in the cluster's metadata, and
 * override server.properties. controller/metadata/dynamic_rules.h says which ones. No state. */
#ifndef SKIFF_BROKER_CLUSTER_DYNAMIC_CONFIG_H
#define SKIFF_BROKER_CLUSTER_DYNAMIC_CONFIG_H

#include "common/config/config.h"
#include "common/logger.h"
#include "controller/metadata/delta.h"

/* The value that is set for this broker, otherwise the one for all brokers. NULL if there is neither: then server.properties decides.
 * Stored values that are not allowed are ignored: older releases accepted some that are refused today. dynamic_config_report() logs them.
 */
const char *dynamic_config_value(const struct image *image, int32_t broker_id, enum config_key key);
/* The same by name. */
const char *dynamic_config_text(const struct image *image, int32_t broker_id, const char *name);
/* The number in force on this node, from the metadata or from `config`. Of a boolean: 0 or 1. */
int64_t dynamic_config_number(const struct image *image, const struct config *config, enum config_key key);

/* Checks the stored settings of the brokers and topics that the delta changed. Logs each one that is not allowed, with the command that
 * removes it. */
void dynamic_config_report(const struct image *image, const struct image_delta *delta, int32_t broker_id, const struct logger *logger);

#endif
