/* How much memory the system lets this process have: the least limit of its control group and of those above it. Reads files; no state. */
#ifndef SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H
#define SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H

#include "common/config/config.h"
#include "common/logger.h"

/* Sets the limit in the config: that of the control group, or -Xmx of KAFKA_HEAP_OPTS if that is less. Logs what follows from it. */
void memory_limit_apply(struct config *config, const struct logger *logger);

#endif
