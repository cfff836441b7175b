#ifndef SKIFF_BROKER_PROCESS_BUSY_PORT_H
#define SKIFF_BROKER_PROCESS_BUSY_PORT_H

#include "common/config/listeners.h"

/* Adds to `reason` which process has the port of one of the listeners. Without `has_config` the advice is an option, not a setting. */
void busy_port_explain(const struct listeners *listeners, bool has_config, char reason[static CONFIG_LINE_MAX]);

#endif
