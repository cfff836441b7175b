/* Reads the files that options name, as editors save them (common/charset.h). On failure these print why and return false. */
#ifndef SKIFF_BROKER_CLI_COMMAND_TEXT_FILE_H
#define SKIFF_BROKER_CLI_COMMAND_TEXT_FILE_H

#include "broker/cli/command/options.h"
#include "common/config/properties.h"
#include "common/writer.h"

#include <stdio.h>

#define TEXT_FILE_BYTES_MAX (16 << 20)

struct property_list {
    struct property *at;
    size_t count;
};

/* *text is UTF-8, in the arena. */
NODISCARD bool text_file_read(const struct cli_command *command, const char *path, struct arena *arena, struct slice *text);
NODISCARD bool text_file_read_properties(const struct cli_command *command, const char *path, struct arena *arena,
                                         struct property_list *list);
/* The last value of that key, NUL-terminated, or NULL. */
const char *property_list_find(const struct property_list *list, struct arena *arena, const char *key);
/* The bytes of a file, as UTF-8 if it `decodes`. Prints nothing. Returns 0 or an errno: EFBIG if there are more than `bytes_max`. */
int text_file_load(const char *path, size_t bytes_max, bool decodes, struct arena *arena, struct slice *content);
/* Reads to the end, or until there are more than `bytes_max`, and closes the file. Prints nothing. Returns 0 or an errno. */
int text_file_drain(FILE *file, size_t bytes_max, struct writer *bytes);

#endif
