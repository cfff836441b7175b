/* `skiff topics --describe`. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOPIC_DESCRIBE_H
#define SKIFF_BROKER_CLI_ADMIN_TOPIC_DESCRIBE_H

#include "broker/cli/admin/tool.h"

#define PARTITION_FILTERS "--under-replicated-partitions --unavailable-partitions --under-min-isr-partitions --at-min-isr-partitions"

/* Prints one topic, as far as the tool's options choose it. `page_size` is the most partitions to ask for at once. */
NODISCARD bool topic_describe(struct tool *tool, const struct metadata_response_topics *topic,
                              const struct list_partition_reassignments_response *moves, int32_t page_size);

#endif
