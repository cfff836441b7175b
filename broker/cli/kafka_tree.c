#include "broker/cli/kafka_tree.h"

#include "broker/process/data_place.h"
#include "common/str.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char *keep_tree_path(struct kafka_tree *tree, const char *path)
{
    size_t size = strlen(path) + 1;
    return memcpy(arena_alloc(&tree->arena, size), path, size);
}

char *kafka_tree_join(struct kafka_tree *tree, const char *directory, const char *name)
{
    return keep_tree_path(tree, (const char *)arena_printf(&tree->arena, "%s/%s", directory, name).p);
}

static char *find_tree_logs(struct kafka_tree *tree)
{
    char place[PATH_BYTES_MAX], *own = kafka_tree_join(tree, tree->folder, "logs");
    const char *given = getenv("LOG_DIR");
    if (given && *given) return keep_tree_path(tree, given);
    bool is_tree = access(kafka_tree_join(tree, tree->folder, "config"), F_OK) == 0;
    if (is_tree && (access(own, W_OK) == 0 || access(tree->folder, W_OK) == 0)) return own;
    data_place_find_lasting(place, sizeof place);
    return *place ? kafka_tree_join(tree, place, "logs") : own;
}

bool kafka_tree_init(struct kafka_tree *tree)
{
    char path[PATH_BYTES_MAX];
    if (!realpath("/proc/self/exe", path)) {
        perror("skiff: cannot find its own executable in /proc/self/exe (`skiff server` works without it)");
        return false;
    }
    arena_init(&tree->arena, SIZE_MAX);
    tree->program = keep_tree_path(tree, path);
    tree->folder = keep_tree_path(tree, dirname(dirname(path)));
    tree->logs = find_tree_logs(tree);
    return true;
}

void kafka_tree_deinit(struct kafka_tree *tree) { arena_deinit(&tree->arena); }

const char *kafka_tree_pid_file(struct kafka_tree *tree, const char *config, int32_t node_id)
{
    const char *slash = strrchr(config, '/'), *name = slash ? slash + 1 : config, *suffix = strrchr(name, '.');
    size_t size = strlen(name) - (suffix && strcmp(suffix, ".properties") == 0 ? strlen(suffix) : 0);
    if (node_id >= 0) return (const char *)arena_printf(&tree->arena, "%s/%.*s.node-%d.pid", tree->logs, (int)size, name, node_id).p;
    return (const char *)arena_printf(&tree->arena, "%s/%.*s.pid", tree->logs, (int)size, name).p;
}

int kafka_tree_read_pid(const char *path)
{
    char line[32];
    int64_t pid = 0;
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    bool is_read = fgets(line, sizeof line, file) && str_parse_i64(str_trim(slice_str(line)), &pid);
    (void)fclose(file);
    return is_read && pid > 0 && pid <= INT32_MAX ? (int)pid : 0;
}
