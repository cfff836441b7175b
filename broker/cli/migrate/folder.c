#include "broker/cli/migrate/folder.h"

#include "common/array.h"
#include "common/limits.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

const char *folder_join(struct arena *arena, const char *folder, const char *name)
{
    return (const char *)arena_printf(arena, "%s/%s", folder, name).p;
}

struct folder_listing {
    struct arena *arena;
    struct folder *folder;
    size_t capacity;
};

static void add_folder_entry(void *context, const char *name, bool is_directory)
{
    struct folder_listing *listing = context;
    struct folder *folder = listing->folder;
    ARRAY_GROW_IN(listing->arena, folder->entries, folder->count, listing->capacity, 16);
    folder->entries[folder->count++] = (struct folder_entry){(const char *)arena_printf(listing->arena, "%s", name).p, is_directory};
}

enum err folder_list(struct env *env, struct arena *arena, const char *path, struct folder *folder)
{
    *folder = (struct folder){0};
    struct folder_listing listing = {arena, folder, 0};
    return env_list(env, path, add_folder_entry, &listing);
}

bool folder_has(const char *folder, const char *name)
{
    char path[PATH_BYTES_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

enum err folder_remove(struct env *env, const char *path)
{
    struct stat status;
    if (lstat(path, &status) != 0) return errno == ENOENT ? ERR_OK : err_of_errno(errno);
    if (!S_ISDIR(status.st_mode)) return env_unlink(env, path);
    struct folder folder;
    LOCAL_ARENA(arena, SIZE_MAX);
    enum err err = folder_list(env, &arena, path, &folder);
    for (size_t i = 0; !err && i < folder.count; i++) err = folder_remove(env, folder_join(&arena, path, folder.entries[i].name));
    return err ? err : env_rmdir(env, path);
}

enum err folder_sync_all(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return err_of_errno(errno);
    enum err err = os_sync_file_system(fd) == 0 ? ERR_OK : err_of_errno(errno);
    close(fd);
    return err;
}

enum err file_map(const char *path, struct slice *bytes)
{
    struct stat status;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    *bytes = SLICE_LITERAL("");
    if (fd < 0) return err_of_errno(errno);
    enum err err = fstat(fd, &status) == 0 ? ERR_OK : err_of_errno(errno);
    void *at = !err && status.st_size > 0 ? mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
    if (at == MAP_FAILED) err = err_of_errno(errno);
    if (at && !err) *bytes = slice_make(at, (size_t)status.st_size);
    close(fd);
    return err;
}

void file_unmap(struct slice bytes)
{
    if (bytes.n > 0) (void)munmap((void *)(uintptr_t)bytes.p, bytes.n);
}
