/* How much memory the system lets this process have. Reads files; no state. */
#ifndef SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H
#define SKIFF_BROKER_PROCESS_MEMORY_LIMIT_H

#include "common/config/config.h"
#include "common/logger.h"

/* Sets the limit in the config: the least of the machine's memory, the limits of the control group, and -Xmx of KAFKA_HEAP_OPTS. Logs what
 * follows from it. */
void memory_limit_apply(struct config *config, const struct logger *logger);
/* What the process can still take before the kernel ends it, less a margin for the kernel's own memory. -Xmx does not count here, since
 * nothing enforces it. INT64_MAX if that is unknown. If less than `wanted` is left, the free memory that malloc keeps first goes back to
 * the system, because neither a large block nor another thread can use it. Any thread. */
int64_t memory_limit_spare_bytes(int64_t wanted);

#endif
