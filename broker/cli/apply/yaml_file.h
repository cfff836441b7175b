/* A YAML file as a tree, read with libyaml, which is loaded on first use. JSON is YAML, too. All scalars are text.
 *
 * A function that returns false has printed why, with the file's name and the line. */
#ifndef SKIFF_BROKER_CLI_APPLY_YAML_FILE_H
#define SKIFF_BROKER_CLI_APPLY_YAML_FILE_H

#include "broker/cli/command/options.h"
#include "common/arena.h"

#define YAML_DEPTH_MAX   16
#define YAML_ANCHORS_MAX 1000
#define YAML_MERGED_MAX  8   /* mappings in the list of one `<<` */
#define YAML_KEYS_MAX    200 /* of one mapping, with those that `<<` merges into it */

enum yaml_type { YAML_NULL, YAML_TEXT, YAML_LIST, YAML_MAP };

/* An alias is the same node as its anchor. */
struct yaml {
    enum yaml_type type;
    size_t line;
    const char *text;
    struct yaml_item {
        const char *key; /* NULL in a list */
        size_t line;
        const struct yaml *value;
    } *items;
    size_t count, capacity;
    size_t bytes; /* the least that it would take in a file without aliases */
};

/* Reads one document, which may be empty. The tree lives in the arena. */
NODISCARD bool yaml_file_read(const struct cli_command *command, const char *path, struct arena *arena, const struct yaml **root);
/* NULL if the mapping lacks the key, or its value is null. */
const struct yaml *yaml_get(const struct yaml *map, const char *key);

#endif
