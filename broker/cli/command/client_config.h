/* The file of --command-config: the settings of a Java client, with librdkafka's names for a login. */
#ifndef SKIFF_BROKER_CLI_COMMAND_CLIENT_CONFIG_H
#define SKIFF_BROKER_CLI_COMMAND_CLIENT_CONFIG_H

#include "broker/cli/command/text_file.h"

/* clang-format off */
/* Two options. cli_parse() turns a profile into the path of its file. */
#define CLI_OPTION_CLIENT_CONFIG(to) \
    {"--command-config", "FILE", "client settings, as KEY=VALUE lines ($SKIFF_COMMAND_CONFIG)", .text = (to), .letter = 'c'}, \
    {"--profile", "PROFILE", "a cluster saved by skiff profile ($SKIFF_PROFILE)", .text = (to), .not_with = "--command-config"}
/* clang-format on */

/* The given path, else that of the environment, else NULL. */
const char *client_config_path(const char *given);
/* Reads the file, and sets the credentials of this process from it. These two return false after they have printed why. */
NODISCARD bool client_config_read(const struct cli_command *command, const char *path, struct arena *arena, struct property_list *list);
/* For a command that needs only the credentials. */
NODISCARD bool client_config_use(const struct cli_command *command, const char *given);

#endif
