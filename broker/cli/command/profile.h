/* Where profiles are kept. A profile is a file like that of --command-config, with the address of its cluster in bootstrap.servers. */
#ifndef SKIFF_BROKER_CLI_COMMAND_PROFILE_H
#define SKIFF_BROKER_CLI_COMMAND_PROFILE_H

#include "common/attr.h"
#include "common/limits.h"

#include <stdbool.h>

#define PROFILE_NAME_MAX     64
#define PROFILE_NAME_RULE    "a profile's name has 1 to 64 of a-z, A-Z, 0-9, '.', '_' and '-', and begins with a letter or a digit"
#define PROFILE_SUFFIX       ".properties"
#define PROFILE_CURRENT_FILE "current" /* has the name that `skiff profile use` chose */

bool profile_is_name(const char *name);
/* The path of a file in ${XDG_CONFIG_HOME:-~/.config}/skiff/profiles. False: neither that variable nor $HOME is set. */
NODISCARD bool profile_path(const char *name, const char *suffix, char path[static PATH_BYTES_MAX]);
/* The name in $SKIFF_PROFILE if that is set, else the one that `skiff profile use` chose. Empty: none. It may not be a valid name. */
void profile_current(char name[static PROFILE_NAME_MAX + 2]);

#endif
