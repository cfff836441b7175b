/* A schema in a local file. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_FILE_H
#define SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_FILE_H

#include "broker/cli/command/options.h"
#include "broker/cli/schemas/schema_fetch.h"

/* By the file's name, or else by its text. False if neither shows it. */
NODISCARD bool schema_file_guess_type(const char *path, struct slice text, enum schema_type *type);
/* Each of `references` is "[NAME=]FILE", behind those that it refers to. The imports of a .proto file are also looked for in its folder and
 * in those above. Prints why it fails. */
NODISCARD bool schema_file_load(const struct cli_command *command, const char *path, struct cli_texts references,
                                struct loaded_schema *loaded);

#endif
