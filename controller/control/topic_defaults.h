/* The settings of a topic that has none of its own: the dynamic ones of the brokers, else the cluster's or those in the file of the
 * controller that decides, else the defaults. No state. */
#ifndef SKIFF_CONTROLLER_CONTROL_TOPIC_DEFAULTS_H
#define SKIFF_CONTROLLER_CONTROL_TOPIC_DEFAULTS_H

#include "common/config/topic_config.h"
#include "controller/control/control.h"
#include "controller/metadata/config_resource.h"

struct topic_default {
    struct slice text;
    enum config_source source;
};

struct topic_default topic_default_find(const struct control *control, enum topic_config key);
/* An array of TOPIC_CONFIG_COUNT in the arena of `control`. Call it once for a request, because it looks up each setting. */
const struct topic_default *topic_defaults_find(const struct control *control);

#endif
