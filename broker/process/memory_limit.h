/* How much memory the system lets this process have: the least limit of its control group and of those above it. Reads files; no state. */
#ifndef SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H
#define SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H

#include "common/config/config.h"
#include "common/logger.h"

/* Bytes; 0: no limit, or it is unknown. `membership` is /proc/self/cgroup, `mount` is /sys/fs/cgroup. */
int64_t memory_limit_find(const char *membership, const char *mount);
/* Sets the limit in the config: that of the control group, or -Xmx of KAFKA_HEAP_OPTS if that is less. Logs what follows from it. */
void memory_limit_apply(struct config *config, const struct logger *logger);

#endif
