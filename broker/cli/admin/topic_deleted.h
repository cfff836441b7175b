/* The verbs of `skiff topic` for deleted topics that are kept (docs/use/topics.md). */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOPIC_DELETED_H
#define SKIFF_BROKER_CLI_ADMIN_TOPIC_DELETED_H

#include "broker/cli/command/options.h"

#define TOPIC_DELETED_VERBS "deleted undelete purge"

/* The command has one of these verbs, and may have the options --id and --unclean. Returns the exit status. */
int topic_deleted_run(const struct cli_command *command, const char *bootstrap);

#endif
