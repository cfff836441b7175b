/* The command line: `skiff COMMAND ...` and `skiff NOUN VERB ...`. Each is one function; commands.def and verbs.def list them. Runs on the
 * main thread. */
#ifndef SKIFF_BROKER_CLI_COMMAND_CLI_H
#define SKIFF_BROKER_CLI_COMMAND_CLI_H

/* Exit status. argv[0] is the command's own name. */
#define COMMAND(name, function, section, summary) int function(int argc, char **argv);
#include "broker/cli/command/commands.def"
#undef COMMAND
#define NOUN(name, summary)
#define VERB(noun, verb, function, summary) int function(int argc, char **argv);
#include "broker/cli/command/verbs.def"
#undef NOUN
#undef VERB

/* `skiff server` for a node that `skiff server-stop` in the folder `tree` stops. */
int command_server_in_tree(const char *tree, int argc, char **argv);
int cli_main(int argc, char **argv);
/* The command behind one of Kafka's names; NULL for any other program. */
const char *cli_command_of_program(const char *path);

#endif
