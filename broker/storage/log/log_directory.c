/* The names of directories that hold no open log, and their removal. */
#include "broker/storage/log/log_internal.h"
#include "common/mem.h"

#include <stdio.h>

#define NAME_BYTES_MAX 255 /* the longest file name in Linux; Kafka also cuts the topic's name to fit */

char *plog_join_path(const char *directory, const char *name)
{
    size_t size = strlen(directory) + strlen(name) + 2;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", directory, name);
    return path;
}

char *plog_marked_name(const char *name, uint64_t high, uint64_t low, const char *suffix)
{
    char ending[64];
    int size = snprintf(ending, sizeof ending, ".%016llx%016llx-%s", (unsigned long long)high, (unsigned long long)low, suffix);
    ASSERT(size > 0 && (size_t)size < sizeof ending);
    char *whole = mem_alloc(NAME_BYTES_MAX + 1);
    (void)snprintf(whole, NAME_BYTES_MAX + 1, "%.*s%s", NAME_BYTES_MAX - size, name, ending);
    return whole;
}

char *plog_unique_name(struct env *env, const char *name, const char *suffix)
{
    uint64_t low = env_random64(env);
    return plog_marked_name(name, env_random64(env), low, suffix);
}

struct listing {
    struct removal_permit permit;
    const char *directory;
    enum err err;
};

static void unlink_listed(void *context, const char *name, bool is_directory)
{
    struct listing *listing = context;
    if (is_directory || listing->err) return;
    char *path = plog_join_path(listing->directory, name);
    listing->err = removal_unlink(listing->permit, path);
    mem_free(path);
}

enum err plog_remove_tree(struct removal_permit permit, const char *directory)
{
    struct env *env = permit.env;
    struct listing listing = {.permit = permit, .directory = directory};
    enum err err = env_list(env, directory, unlink_listed, &listing);
    if (err) return err == ERR_NOT_FOUND ? ERR_OK : err;
    return listing.err ? listing.err : env_rmdir(env, directory);
}

enum err plog_remove_directory(struct removal_permit permit, const char *log_dir, const char *name)
{
    char *path = plog_join_path(log_dir, name);
    enum err err = plog_remove_tree(permit, path);
    mem_free(path);
    return err;
}
