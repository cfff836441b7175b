/* Reads small files and replaces them. To replace a file: write a temporary one, commit it, rename it over the old one, commit the
 * directory. If the rename reached the disk before the data, a crash could leave an empty file. */
#include "broker/storage/log/checkpoint.h"

#include "broker/storage/log/removal.h"
#include "common/assert.h"
#include "common/limits.h"
#include "common/mem.h"

#include <stdio.h>

#define TEMPORARY_SUFFIX ".tmp" /* Kafka's */

static char *checkpoint_path_of(const char *directory, const char *name, const char *suffix)
{
    size_t size = strlen(directory) + strlen(name) + strlen(suffix) + 2;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s%s", directory, name, suffix);
    return path;
}

static enum err read_whole(struct env *env, struct env_file *file, size_t bytes_max, struct buf **out)
{
    int64_t size = 0;
    enum err err = env_file_size(file, &size);
    if (err) return err;
    if ((uint64_t)size > bytes_max) return ERR_CORRUPT;
    struct buf *buf = buf_create((size_t)size);
    err = env_pread_wait(env, file, buf->data, (size_t)size, 0, &buf->size);
    if (err) {
        buf_unref(buf);
        return err;
    }
    *out = buf;
    return ERR_OK;
}

enum err file_read_wait(struct env *env, const char *directory, const char *name, size_t bytes_max, struct buf **out)
{
    struct env_file *file = NULL;
    char *path = checkpoint_path_of(directory, name, "");
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    mem_free(path);
    if (err) return err;
    err = read_whole(env, file, bytes_max, out);
    env_file_unref(file);
    return err;
}

/* Writes the temporary file, but does not commit it. *out is the caller's reference. */
static enum err write_temporary(struct env *env, const char *temporary, struct slice bytes, struct env_file **out)
{
    enum err err = env_open(env, temporary, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, out);
    if (err) return err;
    err = env_pwritev(env, *out, &bytes, 1, 0);
    if (!err) return ERR_OK;
    env_file_unref(*out);
    *out = NULL;
    return removal_unlink_other(env, temporary) == ERR_IO ? ERR_IO : err;
}

enum err file_replace_prepare(struct env *env, const char *directory, const char *name, struct slice bytes, struct env_file **file)
{
    char *temporary = checkpoint_path_of(directory, name, TEMPORARY_SUFFIX);
    enum err err = write_temporary(env, temporary, bytes, file);
    mem_free(temporary);
    return err;
}

enum err file_replace_finish(struct env *env, const char *directory, const char *name)
{
    char *path = checkpoint_path_of(directory, name, ""), *temporary = checkpoint_path_of(directory, name, TEMPORARY_SUFFIX);
    enum err err = removal_rename_other(env, temporary, path);
    mem_free(path);
    mem_free(temporary);
    return err;
}

enum err file_replace_wait(struct env *env, const char *directory, const char *name, struct slice bytes)
{
    struct env_file *file = NULL;
    enum err err = file_replace_prepare(env, directory, name, bytes, &file);
    if (!err) err = env_commit_wait(env, &file, 1, NULL, 0);
    if (!err) err = file_replace_finish(env, directory, name);
    if (!err) err = env_commit_wait(env, NULL, 0, &directory, 1);
    env_file_unref(file);
    return err;
}

enum err file_remove_wait(struct env *env, const char *directory, const char *name)
{
    char *path = checkpoint_path_of(directory, name, "");
    enum err err = removal_unlink_other(env, path);
    mem_free(path);
    if (err == ERR_NOT_FOUND) return ERR_OK;
    return err ? err : env_commit_wait(env, NULL, 0, &directory, 1);
}

void file_replace_abandon(struct file_replace *replace)
{
    mem_free(replace->directory);
    mem_free(replace->path);
    mem_free(replace->temporary);
    replace->directory = replace->path = replace->temporary = NULL;
}

static void replace_end(struct file_replace *replace, enum err err, int64_t now_us)
{
    file_replace_abandon(replace);
    replace->done(replace, err, now_us);
}

static void on_checkpoint_committed(struct env_op *op, enum err err, int64_t now_us)
{
    struct file_replace *replace = CONTAINER_OF(op, struct file_replace, op);
    if (!err && !replace->is_renamed && !replace->is_cancelled) {
        err = removal_rename_other(replace->env, replace->temporary, replace->path);
        if (!err) {
            const char *directory = replace->directory;
            replace->is_renamed = true;
            env_commit(replace->env, op, NULL, 0, &directory, 1);
            return;
        }
    }
    replace_end(replace, err, now_us);
}

enum err file_replace_start(struct file_replace *replace, struct env *env, const char *directory, const char *name, struct slice bytes)
{
    ASSERT(replace->done != NULL && replace->path == NULL);
    struct env_file *file = NULL;
    char *temporary = checkpoint_path_of(directory, name, TEMPORARY_SUFFIX);
    enum err err = write_temporary(env, temporary, bytes, &file);
    if (err) {
        mem_free(temporary);
        return err;
    }
    replace->env = env;
    replace->op.done = on_checkpoint_committed;
    replace->directory = mem_strdup(directory);
    replace->path = checkpoint_path_of(directory, name, "");
    replace->temporary = temporary;
    replace->is_renamed = replace->is_cancelled = false;
    replace->is_from_reserve = file->is_from_reserve;
    if (replace->group) {
        list_push_back(&replace->group->members, &replace->in_group);
        file_set_add_file(&replace->group->files, file);
    } else {
        env_commit(env, &replace->op, &file, 1, NULL, 0);
    }
    env_file_unref(file);
    return ERR_OK;
}

static void end_group_member(struct list_node *node, enum err err, int64_t now_us)
{
    list_remove(node);
    replace_end(CONTAINER_OF(node, struct file_replace, in_group), err, now_us);
}

static void on_group_directories_committed(struct env_op *op, enum err err, int64_t now_us)
{
    struct file_replace_group *group = CONTAINER_OF(op, struct file_replace_group, op);
    while (!list_is_empty(&group->members)) end_group_member(list_first(&group->members), err, now_us);
    group->is_under_way = false;
}

static void on_group_files_committed(struct env_op *op, enum err err, int64_t now_us)
{
    struct file_replace_group *group = CONTAINER_OF(op, struct file_replace_group, op);
    struct file_set directories;
    file_set_init(&directories);
    LIST_FOR_EACH (&group->members, node) {
        struct file_replace *replace = CONTAINER_OF(node, struct file_replace, in_group);
        enum err renamed = err || replace->is_cancelled ? err : removal_rename_other(group->env, replace->temporary, replace->path);
        replace->is_renamed = !renamed && !replace->is_cancelled;
        if (replace->is_renamed)
            file_set_add_directory(&directories, replace->directory);
        else
            end_group_member(node, renamed, now_us);
    }
    group->op = (struct env_op){.done = on_group_directories_committed};
    group->is_under_way = !list_is_empty(&group->members);
    if (group->is_under_way) file_set_commit(&directories, group->env, &group->op);
    file_set_deinit(&directories);
}

struct file_replace_group *file_replace_group_open(struct file_replace_group *group, struct env *env)
{
    if (group->is_under_way) return NULL;
    group->env = env;
    list_init(&group->members);
    return group;
}

void file_replace_group_commit(struct file_replace_group *group)
{
    group->op = (struct env_op){.done = on_group_files_committed};
    group->is_under_way = !list_is_empty(&group->members);
    if (group->is_under_way) file_set_commit(&group->files, group->env, &group->op);
    file_set_deinit(&group->files);
}

enum err file_create_empty(struct env *env, const char *path)
{
    struct env_file *file = NULL;
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    env_file_unref(file);
    return err;
}
