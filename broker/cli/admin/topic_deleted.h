/* What the other commands need to know of deleted topics that are kept. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOPIC_DELETED_H
#define SKIFF_BROKER_CLI_ADMIN_TOPIC_DELETED_H

#include "broker/cli/admin/tool.h"

/* Prints a note for each of these topics that could not be undeleted if it were deleted now. */
void topic_warn_of_final_deletions(struct tool *tool, const struct names *names);

#endif
