/* `skiff group list` and `describe`. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_SHOW_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_SHOW_H

#include "broker/cli/admin/tool.h"
#include "broker/client/group_questions.h"

NODISCARD bool group_show_list(struct tool *tool);
/* Watches the lag for up to `window_ms`. */
NODISCARD bool group_show_one(struct tool *tool, const char *name, int64_t window_ms);
/* Describes a group of any kind. One that is missing is reported, with a similar name. */
NODISCARD bool group_look_up(struct tool *tool, const char *name, struct group_description *described);
/* Reports a Kafka error about the group. Returns false. */
bool group_fail(struct tool *tool, struct slice name, enum kafka_error error);

#endif
