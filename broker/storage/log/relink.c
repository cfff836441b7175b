/* See relink.h. */
#include "broker/storage/log/relink.h"

#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_internal.h"
#include "common/mem.h"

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

enum err relink_copy(struct env *env, const char *from, const char *parent, char **copy)
{
    char *name = plog_unique_name(env, "links-0", "delete"), *path = plog_join_path(parent, name);
    struct relinking relinking = {.env = env, .from = from, .copy = path};
    enum err err = env_mkdir(env, path);
    if (!err) err = env_list(env, from, link_listed, &relinking);
    if (!err) err = relinking.err;
    if (err && plog_remove_tree(removal_without_loss(env), path) == ERR_IO) err = ERR_IO;
    if (!err) env_mark(env, "a directory was renamed by links");
    mem_free(name);
    if (err) mem_free(path);
    *copy = err ? NULL : path;
    return err;
}

/* The topic id goes first, so that no start takes a part of the files for the log. */
enum err relink_remove(struct removal_permit permit, const char *path)
{
    char *id_path = plog_join_path(path, CHECKPOINT_PARTITION);
    enum err err = removal_unlink_other(permit.env, id_path);
    mem_free(id_path);
    return err && err != ERR_NOT_FOUND ? err : plog_remove_tree(permit, path);
}

enum err relink_rename_wait(struct env *env, const char *from, const char *to)
{
    enum err err = removal_rename_other(env, from, to);
    if (err != ERR_CROSS_DEVICE) return err;
    char *parent = mem_strndup(to, (size_t)(strrchr(to, '/') - to)), *copy = NULL;
    err = relink_copy(env, from, parent, &copy);
    if (!err) err = env_commit_wait(env, NULL, 0, (const char *[]){copy}, 1);
    if (!err) err = removal_rename(removal_without_loss(env), copy, to);
    if (!err) err = env_commit_wait(env, NULL, 0, (const char *[]){parent}, 1);
    if (!err && relink_remove(removal_without_loss(env), from) != ERR_OK) err = ERR_IO; /* with both names there, nobody may go on */
    mem_free(parent);
    mem_free(copy);
    return err;
}
