/* The one way to ask before a command destroys something. The command has CLI_OPTION_YES among its options.
 *
 * The format says what will happen: "delete the topic %s with %lld records". The cluster's id, address and profile are added; `client` is
 * NULL where no cluster is concerned. It returns false after it has printed that nothing was changed. The status is CLI_FAILED. */
#ifndef SKIFF_BROKER_CLI_COMMAND_CONFIRM_H
#define SKIFF_BROKER_CLI_COMMAND_CONFIRM_H

#include "broker/cli/command/options.h"
#include "broker/client/client.h"

/* clang-format off */
#define CLI_OPTION_YES_FOR(verbs) {"--yes", NULL, "do not ask for confirmation", .letter = 'y', .only_with = (verbs)}
#define CLI_OPTION_YES            CLI_OPTION_YES_FOR(NULL)
/* clang-format on */

/* Asks on a terminal. Without one it refuses, unless --yes is given. */
NODISCARD bool confirm(const struct cli_command *command, struct client *client, const char *format, ...) PRINTF_LIKE(3, 4);
/* Whether stdin and stderr are terminals, so that a person sees a prompt and can answer it. */
bool confirm_has_terminal(void);

#endif
