/* Keeps consumer groups from skipping records of a topic that comes back shorter, or in the place of another one of its name. */
#ifndef SKIFF_BROKER_CLI_ADMIN_UNDELETE_GROUPS_H
#define SKIFF_BROKER_CLI_ADMIN_UNDELETE_GROUPS_H

#include "broker/cli/admin/tool.h"

/* Before the undelete. A running consumer would keep a position that is not one in this topic. */
NODISCARD bool undelete_check_no_consumer_runs(struct tool *tool, const char *topic);
/* After it. Lowers the offsets that are beyond the records that came back. So many partitions are known to stay without a leader. */
NODISCARD bool undelete_lower_offsets(struct tool *tool, const char *topic, int32_t offline_count);

#endif
