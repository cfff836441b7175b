/* Files and folders of a stopped node. All calls wait for the disk. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_FOLDER_H
#define SKIFF_BROKER_CLI_MIGRATE_FOLDER_H

#include "common/arena.h"
#include "common/env.h"

struct folder_entry {
    const char *name;
    bool is_directory;
};
struct folder {
    struct folder_entry *entries; /* by name */
    size_t count;
};

/* Both results live in the arena. */
const char *folder_join(struct arena *arena, const char *folder, const char *name);
enum err folder_list(struct env *env, struct arena *arena, const char *path, struct folder *folder);
bool folder_has(const char *folder, const char *name);
/* With all that it has. A missing one is no error. */
enum err folder_remove(struct env *env, const char *path);
/* Makes all changes to the file system of `path` durable. */
enum err folder_sync_all(const char *path);

enum err file_map(const char *path, struct slice *bytes);
void file_unmap(struct slice bytes);

#endif
