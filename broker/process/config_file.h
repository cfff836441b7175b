/* A node's settings as people give them: a file in the encoding of whatever editor saved it, and the overrides of a command line.
 * Runs on the main thread before anything is started. Warnings go to the config's on_warning, errors to stderr, one line each. */
#ifndef SKIFF_BROKER_PROCESS_CONFIG_FILE_H
#define SKIFF_BROKER_PROCESS_CONFIG_FILE_H

#include "common/config/config.h"

/* False: `path` cannot be used, and stderr says why. */
NODISCARD bool config_file_read(struct config *config, const char *path);
/* The same in two steps, with room for overrides between them. `is_strict` also refuses a name that is probably misspelt. */
NODISCARD bool config_file_load(struct config *config, const char *path, bool is_strict);
NODISCARD bool config_file_fill(struct config *config);
/* Gives a config that names no directory its default (data_place.h). `is_for_node` also makes and locks it. */
NODISCARD bool config_file_place_data(struct config *config, bool is_for_node);
/* The node's id before config_finish(), which takes broker.id for node.id. */
int32_t config_file_node_id(const struct config *config);
/* For a file that may be anything: says nothing of what is wrong with it. */
NODISCARD bool config_file_peek(struct config *config, const char *path);
/* "key=value". It also replaces what the file says of the same thing under another name: log.dir replaces the file's log.dirs. */
NODISCARD bool config_file_override(struct config *config, const char *assignment);
/* Removes repeated directories from log.dirs. */
void config_file_unite_dirs(struct config *config);
/* Refuses a directory that does not exist if it is probably not the one that was meant, such as "${DATA}/kafka", which would be made under
 * that name. False: stderr says why. Call it before config_finish(), which puts the working directory in front of a relative path. */
NODISCARD bool config_file_check_dirs(const struct config *config);

#endif
