/* The settings of a topic, a group, a broker or the cluster, as the verbs show and change them. */
#ifndef SKIFF_BROKER_CLI_NOUNS_SETTINGS_H
#define SKIFF_BROKER_CLI_NOUNS_SETTINGS_H

#include "broker/cli/admin/config_edit.h"

/* Reads the command's words from `first` on as SETTING=VALUE, and the names in `unset`, which may be NULL. */
NODISCARD bool settings_parse(struct tool *tool, size_t first, const struct cli_texts *unset, struct config_edit *edit);
/* Refuses unknown names, asks if records would be deleted, changes all or nothing, and prints each change. */
NODISCARD bool settings_change(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit);
/* Without `wants_all` it leaves out those that have their default. */
void settings_print(struct tool *tool, const struct describe_configs_response_results *all, bool wants_all);

#endif
