/* See relink.h. */
#include "broker/storage/log/relink.h"

#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_internal.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

struct relinking {
    struct env *env;
    const char *from, *copy;
    enum err err;
};

static bool join_relinked(const char *directory, const char *name, char path[static PATH_BYTES_MAX])
{
    return snprintf(path, PATH_BYTES_MAX, "%s/%s", directory, name) < PATH_BYTES_MAX;
}

static void link_listed(void *context, const char *name, bool is_directory)
{
    struct relinking *relinking = context;
    char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX];
    if (relinking->err) return;
    bool can_link = !is_directory && join_relinked(relinking->from, name, from) && join_relinked(relinking->copy, name, to);
    relinking->err = can_link ? env_link(relinking->env, from, to) : ERR_INVALID;
}

/* Until the rename the links are in a directory that the next start deletes. */
static enum err link_directory(struct env *env, const char *from, const char *to)
{
    char copy[PATH_BYTES_MAX];
    char *parent = mem_strndup(to, (size_t)(strrchr(to, '/') - to)), *name = plog_unique_name(env, "links-0", "delete");
    struct relinking relinking = {.env = env, .from = from, .copy = copy};
    enum err err = join_relinked(parent, name, copy) ? env_mkdir(env, copy) : ERR_LIMIT;
    if (!err) err = env_list(env, from, link_listed, &relinking);
    if (!err) err = relinking.err;
    if (!err && !MUTANT("links_are_not_flushed")) err = env_commit_wait(env, NULL, 0, &relinking.copy, 1);
    if (!err) err = removal_rename(removal_without_loss(env), copy, to);
    if (!err) err = env_commit_wait(env, NULL, 0, (const char *[]){parent}, 1);
    if (err && plog_remove_directory(removal_without_loss(env), parent, name) == ERR_IO) err = ERR_IO;
    mem_free(parent);
    mem_free(name);
    return err;
}

/* The topic id goes first, so that no start takes a part of the files for the log. */
static enum err unlink_directory(struct env *env, const char *path)
{
    char id_path[PATH_BYTES_MAX];
    enum err err = join_relinked(path, CHECKPOINT_PARTITION, id_path) ? removal_unlink_other(env, id_path) : ERR_LIMIT;
    if (!err) err = env_commit_wait(env, NULL, 0, &path, 1);
    return err && err != ERR_NOT_FOUND ? err : plog_remove_tree(removal_without_loss(env), path);
}

enum err relink_rename(struct env *env, const char *from, const char *to)
{
    enum err err = removal_rename_other(env, from, to);
    if (err != ERR_CROSS_DEVICE) return err;
    env_mark(env, "a directory was renamed by links");
    err = link_directory(env, from, to);
    if (err) return err;
    return unlink_directory(env, from) == ERR_OK ? ERR_OK : ERR_IO; /* with both names there, the caller must not go on */
}
