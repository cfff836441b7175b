/* Broker settings that can change while the broker runs. They are set for one broker or for all, are kept in the cluster's metadata, and
 * override server.properties.
 *
 * The list is Kafka's: the defaults of topics, the limits of connections, and the sizes of pools. Pool sizes are accepted but have no
 * effect here. No state. */
#ifndef SKIFF_BROKER_SETTINGS_DYNAMIC_CONFIG_H
#define SKIFF_BROKER_SETTINGS_DYNAMIC_CONFIG_H

#include "common/config/config.h"
#include "common/logger.h"
#include "controller/metadata/delta.h"

enum dynamic_config_mode {
    DYNAMIC_CONFIG_NEVER,   /* needs a restart */
    DYNAMIC_CONFIG_CLUSTER, /* can be set for all brokers only, since the controllers use it */
    DYNAMIC_CONFIG_BROKER,  /* can be set for one broker, too */
};
/* `setting` is an entry of config_table. */
enum dynamic_config_mode dynamic_config_mode(const struct setting *setting);
/* True for internal settings and throttles: they are described only while somebody has set them. Kafka's tools take a throttle that is
 * described for one in force. */
bool dynamic_config_is_hidden(const struct setting *setting);

/* The value that is set for this broker, otherwise the one for all brokers. NULL if there is neither: then server.properties decides.
 * Stored values that are not allowed are ignored: older releases accepted some that are refused today. dynamic_config_report() logs them.
 */
const char *dynamic_config_value(const struct image *image, int32_t broker_id, enum config_key key);
/* The same by name. */
const char *dynamic_config_text(const struct image *image, int32_t broker_id, const char *name);
/* The number in force on this node, from the metadata or from `config`. Of a boolean: 0 or 1. */
int64_t dynamic_config_number(const struct image *image, const struct config *config, enum config_key key);

/* One change that a request makes to a broker's settings. A null value removes the setting. */
struct dynamic_config_change {
    struct slice name, value;
};
/* Whether this node's settings would still fit together after the changes (common/config/config_rules.h). If not, `reason` says why.
 * `is_of_all`: the changes are for all brokers, otherwise for this one. `replaces`: the request also removes the stored settings that it
 * does not name. */
NODISCARD bool dynamic_config_check(const struct image *image, const struct config *config, bool is_of_all, bool replaces,
                                    const struct dynamic_config_change *changes, size_t count, char reason[static CONFIG_LINE_MAX]);

/* Checks the stored settings of the brokers and topics that the delta changed. Logs each one that is not allowed, with the command that
 * removes it. */
void dynamic_config_report(const struct image *image, const struct image_delta *delta, int32_t broker_id, const struct logger *logger);

#endif
