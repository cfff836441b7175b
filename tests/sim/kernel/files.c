/* The file calls of struct env on the simulated disk, and its faults. */
#include "tests/sim/kernel/sim_internal.h"

#include "common/checked.h"
#include "common/crc32c.h"

#include <stdio.h>

struct sim_file {
    struct env_file file;
    struct list_node node_link;
    struct sim_node *node;
    struct inode *inode;
    unsigned flags;
    bool is_lock;
    char name[40]; /* the end of its path */
};

struct direct_write {
    struct bytes bytes; /* with their padding */
    size_t position;
    const struct commit_operation *commit; /* NULL: it has not begun */
    bool is_written, is_cancelled;
    enum err err;
};

static bool may_change(const struct inode *file) { return !file->direct || file->direct->is_cancelled; }

/* A loop that reads or writes 1 GiB stands still for a second. The logs here are a thousand times shorter, so a byte costs more. */
#define BYTE_NS 1000

static struct sim_file *file_of(const struct env_file *file)
{
    return CONTAINER_OF((struct env_file *)(uintptr_t)file, struct sim_file, file);
}
static struct sim_node *node_of(struct env *env) { return sim_env_of(env)->node; }

/* ---- every changing operation is counted, and may be the one during which power fails ------------------------------- */

static bool begin_change(struct sim_node *node, char kind, uint64_t detail)
{
    if (sim_node_is_dead(node)) return false;
    node->disk.operations++;
    sim_hash_add(node->sim, (uint64_t)kind << 56 ^ (uint64_t)node->index << 48 ^ detail);
    return true;
}

static void release_vain(struct sim_operation *operation) { sim_free(operation); }

/* A node whose power has failed in this turn does nothing more. The operation is dropped with its env, so that its owner frees it. */
static bool is_begun_in_vain(struct env *env, struct env_op *op)
{
    if (!sim_node_is_dead(node_of(env))) return false;
    if (!op->dropped) return true;
    struct sim_operation *operation = sim_alloc(sizeof *operation);
    *operation = (struct sim_operation){.release = release_vain};
    sim_operation_begin(sim_env_of(env), operation, op, SIM_SECOND);
    return true;
}

static enum err end_change(struct sim_node *node, enum err err)
{
    if (node->disk.crash_at != 0 && node->disk.operations >= node->disk.crash_at) {
        node->disk.crash_at = 0;
        sim_node_doom(node, SIM_CRASH_POWER);
        return ERR_IO;
    }
    return err;
}

static bool takes_fault(uint32_t *count)
{
    if (*count == 0) return false;
    --*count;
    return true;
}

/* ---- opening and closing ------------------------------------------------------------------------------------------- */

static struct sim_file *handle_create(struct sim_node *node, struct inode *inode, unsigned flags, const char *path)
{
    size_t length = strlen(path);
    struct sim_file *file = sim_alloc(sizeof *file);
    file->file.ops = sim_env_ops();
    atomic_init(&file->file.references, 1);
    file->node = node;
    file->inode = inode_ref(inode);
    file->flags = flags;
    (void)snprintf(file->name, sizeof file->name, "%s", length < sizeof file->name ? path : path + length - (sizeof file->name - 1));
    list_push_back(&node->files, &file->node_link);
    return file;
}

void sim_file_close(struct env_file *handle)
{
    struct sim_file *file = file_of(handle);
    list_remove(&file->node_link);
    inode_unref(file->inode);
    sim_free(file);
}

static void free_direct_write(struct inode *file)
{
    if (file->direct) bytes_free(&file->direct->bytes);
    sim_free(file->direct);
    file->direct = NULL;
}

void sim_files_free(struct sim_node *node)
{
    LIST_FOR_EACH (&node->disk.inodes, link) free_direct_write(CONTAINER_OF(link, struct inode, disk_link));
    LIST_FOR_EACH (&node->files, link) sim_file_close(&CONTAINER_OF(link, struct sim_file, node_link)->file);
}

/* The file's inode, created when asked for. */
static enum err find_or_create(struct sim_node *node, const char *path, bool create, struct inode **out)
{
    const char *name = NULL;
    size_t size = 0;
    struct inode *parent = disk_find_parent(&node->disk, path, &name, &size);
    if (!parent) return ERR_NOT_FOUND;
    *out = directory_get(parent, name, size);
    if (*out) return (*out)->is_directory ? ERR_INVALID : ERR_OK;
    if (!create) return ERR_NOT_FOUND;
    if (!begin_change(node, 'c', size)) return ERR_IO;
    *out = directory_create(parent, name, size, false);
    return end_change(node, ERR_OK);
}

static uint32_t count_open_files(struct sim_node *node)
{
    uint32_t count = 0;
    LIST_FOR_EACH (&node->files, link) count++;
    return count;
}

enum err sim_file_open(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    struct sim_node *node = node_of(env);
    struct inode *inode = NULL;
    *out = NULL;
    if (sim_node_is_dead(node)) return ERR_IO;
    enum err err = find_or_create(node, path, (flags & ENV_OPEN_CREATE) != 0, &inode);
    if (err != ERR_OK) return err;
    if ((flags & ENV_OPEN_TRUNCATE) && inode->live.size > 0) {
        if (!begin_change(node, 't', 0)) return ERR_IO;
        file_truncate(inode, 0);
        inode->changed_ms = env_wall_ms(env);
        if ((err = end_change(node, ERR_OK)) != ERR_OK) return err;
    }
    *out = &handle_create(node, inode, flags, path)->file;
    (*out)->is_from_reserve = node->disk.reserve_from > 0 && count_open_files(node) > node->disk.reserve_from;
    return ERR_OK;
}

enum err sim_file_lock(struct env *env, const char *path)
{
    struct sim_node *node = node_of(env);
    struct inode *inode = NULL;
    enum err err = find_or_create(node, path, true, &inode);
    if (err != ERR_OK) return err;
    LIST_FOR_EACH (&node->files, link) {
        const struct sim_file *other = CONTAINER_OF(link, struct sim_file, node_link);
        if (other->is_lock && other->inode == inode) return ERR_IN_USE;
    }
    handle_create(node, inode, ENV_OPEN_WRITE, path)->is_lock = true;
    return ERR_OK;
}

enum err sim_file_size(struct env_file *file, int64_t *size)
{
    *size = (int64_t)file_of(file)->inode->live.size;
    return sim_node_is_dead(file_of(file)->node) ? ERR_IO : ERR_OK;
}

enum err sim_file_changed_ms(struct env_file *file, int64_t *changed_ms)
{
    *changed_ms = file_of(file)->inode->changed_ms;
    return sim_node_is_dead(file_of(file)->node) ? ERR_IO : ERR_OK;
}

/* ---- writing ------------------------------------------------------------------------------------------------------- */

static size_t slices_size(const struct slice *slices, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += slices[i].n;
    return size;
}

/* How many of the bytes fit on the disk; what overwrites costs nothing. */
static size_t bytes_that_fit(const struct disk *disk, const struct inode *inode, size_t position, size_t size)
{
    int64_t room = disk->capacity - disk->used;
    size_t end = position + size, free_end = file_charge(inode) + (size_t)(room > 0 ? room : 0);
    if (end <= free_end || end <= inode->live.size) return size;
    return free_end > position ? free_end - position : 0;
}

enum err sim_file_pwritev(struct env *env, struct env_file *handle, const struct slice *slices, size_t count, int64_t position)
{
    struct sim_node *node = node_of(env);
    struct sim_file *file = file_of(handle);
    ASSERT(file->node == node && (file->flags & ENV_OPEN_WRITE) && may_change(file->inode));
    size_t size = slices_size(slices, count);
    if (!begin_change(node, 'w', (uint64_t)position << 16 ^ size)) return ERR_IO;
    if (takes_fault(&node->disk.writes_to_fail)) return end_change(node, ERR_IO);
    size_t fits = bytes_that_fit(&node->disk, file->inode, (size_t)position, size), at = 0;
    struct bytes all = {0};
    for (size_t i = 0; i < count; at += slices[i++].n) bytes_write(&all, slices[i].p, slices[i].n, at);
    if (fits > 0) file_write(file->inode, all.p, fits, (size_t)position);
    file->inode->changed_ms = env_wall_ms(env);
    sim_hash_add(node->sim, crc32c(slice_make(all.p, all.size)));
    bytes_free(&all);
    return end_change(node, fits == size ? ERR_OK : ERR_NO_SPACE);
}

enum err sim_file_truncate(struct env *env, struct env_file *handle, int64_t size)
{
    struct sim_node *node = node_of(env);
    ASSERT((file_of(handle)->flags & ENV_OPEN_WRITE) && may_change(file_of(handle)->inode));
    if (!begin_change(node, 't', (uint64_t)size)) return ERR_IO;
    file_truncate(file_of(handle)->inode, (size_t)size);
    file_of(handle)->inode->changed_ms = env_wall_ms(env);
    return end_change(node, ERR_OK);
}

enum err sim_file_allocate(struct env *env, struct env_file *handle, int64_t position, int64_t size)
{
    struct sim_file *file = file_of(handle);
    if (sim_node_is_dead(node_of(env))) return ERR_IO;
    size_t fits = bytes_that_fit(&file->node->disk, file->inode, (size_t)position, (size_t)size);
    if (fits < (size_t)size) return ERR_NO_SPACE;
    if (file->node->disk.keeps_reservations) file_reserve(file->inode, (size_t)(position + size));
    return ERR_OK;
}

/* ---- direct writes ------------------------------------------------------------------------------------------------- */

bool sim_file_can_write_direct(struct env_file *file) { return file_of(file)->node->disk.keeps_reservations; }

/* A power cut before the commit has ended keeps any of its sectors, also of the first block, which had acknowledged bytes. */
static void perform_direct_write(struct inode *file)
{
    struct direct_write *write = file->direct;
    if (write->is_written || write->is_cancelled) return;
    write->is_written = true;
    bool fits = bytes_that_fit(file->disk, file, write->position, write->bytes.size) == write->bytes.size;
    if (!fits || takes_fault(&file->disk->writes_to_fail))
        write->err = ERR_IO;
    else
        file_write(file, write->bytes.p, write->bytes.size, write->position);
}

/* The bytes reach the file at once, or only at the end of the commit. */
void sim_file_write_at_commit(struct env *env, struct env_file *handle, const struct env_piece *pieces, size_t count, int64_t position)
{
    struct sim_node *node = node_of(env);
    struct inode *file = file_of(handle)->inode;
    if (sim_node_is_dead(node)) return;
    ASSERT(!file->direct);
    file->direct = sim_alloc(sizeof *file->direct);
    file->direct->position = (size_t)position;
    file->changed_ms = env_wall_ms(env);
    struct bytes *all = &file->direct->bytes;
    for (size_t i = 0; i < count; i++) bytes_write(all, pieces[i].buf->data + pieces[i].position, (size_t)pieces[i].length, all->size);
    bytes_resize(all, all->size + (0 - all->size) % ENV_BLOCK);
    sim_hash_add(node->sim, crc32c(slice_make(all->p, all->size)));
    if (prng_chance(&node->disk.prng, 2, 3)) perform_direct_write(file);
}

void sim_file_cancel_write(struct env_file *handle)
{
    if (file_of(handle)->inode->direct) file_of(handle)->inode->direct->is_cancelled = true;
}

/* ---- reading ------------------------------------------------------------------------------------------------------- */

size_t sim_file_read_live(const struct env_file *handle, void *into, size_t size, int64_t position)
{
    const struct bytes *live = &file_of(handle)->inode->live;
    if ((size_t)position >= live->size) return 0;
    size_t got = live->size - (size_t)position;
    if (got > size) got = size;
    if (into) memcpy(into, live->p + position, got);
    return got;
}

/* Waits for the medium, which may fail. */
static enum err read_medium(struct sim_node *node, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    *got = 0;
    if (sim_node_is_dead(node) || takes_fault(&node->disk.reads_to_fail)) return ERR_IO;
    file_load(file_of(file)->inode, (size_t)position, size);
    *got = sim_file_read_live(file, into, size, position);
    return ERR_OK;
}

enum err sim_file_pread_wait(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    struct disk *disk = &node_of(env)->disk;
    bool is_cached = file_is_cached(file_of(file)->inode, (size_t)position, size);
    enum err err = read_medium(node_of(env), file, into, size, position, got);
    int64_t seek_us = is_cached && err == ERR_OK ? 0 : sim_delay(&disk->prng, 60, 100);
    sim_env_block(sim_env_of(env), seek_us + (int64_t)*got * BYTE_NS / 1000, "pread_wait", file_of(file)->name);
    return err;
}

/* Linux never says here that a page cannot be read: it is not in memory, and the error comes to whoever waits for it. */
enum err sim_file_pread_now(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    struct disk *disk = &node_of(env)->disk;
    struct inode *inode = file_of(file)->inode;
    *got = 0;
    if (sim_node_is_dead(node_of(env))) return ERR_IO;
    bool is_cold = disk->cold_per_million > 0 && prng_chance(&disk->prng, disk->cold_per_million, 1000000);
    if (is_cold && list_is_empty(&inode->changes)) file_evict(inode, (size_t)position, size);
    if (is_cold || disk->reads_to_fail > 0 || !file_is_cached(inode, (size_t)position, size)) return ERR_AGAIN;
    *got = sim_file_read_live(file, into, size, position);
    return ERR_OK;
}

struct read_operation {
    struct sim_operation operation;
    struct env_file *file; /* counted */
    void *into;
    size_t size, *got;
    int64_t position;
};

static void perform_read(struct sim_operation *operation)
{
    struct read_operation *read = CONTAINER_OF(operation, struct read_operation, operation);
    operation->err = read_medium(operation->env->node, read->file, read->into, read->size, read->position, read->got);
}

static void release_read(struct sim_operation *operation)
{
    struct read_operation *read = CONTAINER_OF(operation, struct read_operation, operation);
    env_file_unref(read->file);
    sim_free(read);
}

void sim_file_pread(struct env *env, struct env_op *op, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    struct sim_node *node = node_of(env);
    if (is_begun_in_vain(env, op)) return;
    struct read_operation *read = sim_alloc(sizeof *read);
    *read = (struct read_operation){.operation = {.perform = perform_read, .release = release_read}};
    read->file = env_file_ref(file);
    read->into = into, read->size = size, read->position = position, read->got = got;
    sim_operation_begin(sim_env_of(env), &read->operation, op, sim_delay(&node->disk.prng, 60, 100));
}

/* ---- names --------------------------------------------------------------------------------------------------------- */

enum err sim_file_rename(struct env *env, const char *from, const char *to)
{
    struct sim_node *node = node_of(env);
    const char *from_name = NULL, *to_name = NULL;
    size_t from_size = 0, to_size = 0;
    struct inode *parent = disk_find_parent(&node->disk, from, &from_name, &from_size);
    if (!parent || !directory_get(parent, from_name, from_size)) return ERR_NOT_FOUND;
    struct inode *new_parent = disk_find_parent(&node->disk, to, &to_name, &to_size);
    if (!new_parent) return ERR_NOT_FOUND;
    /* A rename between directories is not one change on every file system: only a change of the number of shards may count on it,
     * and recovery when it sets segments aside. */
    ASSERT(parent == new_parent || strstr(from, "/shard") || strstr(to, "/shard") || strstr(to, "-stray/"));
    const struct inode *target = directory_get(new_parent, to_name, to_size);
    if (target && target->is_directory && target->live_entries.count > 0) return ERR_EXISTS;
    if (directory_get(parent, from_name, from_size)->is_in_image) return ERR_CROSS_DEVICE;
    if (!begin_change(node, 'r', from_size << 8 ^ to_size)) return ERR_IO;
    if (parent == new_parent)
        directory_rename(parent, from_name, from_size, to_name, to_size);
    else
        directory_move(parent, from_name, from_size, new_parent, to_name, to_size);
    return end_change(node, ERR_OK);
}

enum err sim_file_link(struct env *env, const char *from, const char *to)
{
    struct sim_node *node = node_of(env);
    const char *name = NULL;
    size_t size = 0;
    struct inode *file = disk_find(&node->disk, from), *parent = disk_find_parent(&node->disk, to, &name, &size);
    if (!file || !parent) return ERR_NOT_FOUND;
    if (directory_get(parent, name, size)) return ERR_EXISTS;
    ASSERT(!file->is_directory);
    if (!begin_change(node, 'l', size)) return ERR_IO;
    directory_link(parent, name, size, inode_ref(file));
    return end_change(node, ERR_OK);
}

static enum err remove_name(struct env *env, const char *path, bool directory)
{
    struct sim_node *node = node_of(env);
    const char *name = NULL;
    size_t size = 0;
    struct inode *parent = disk_find_parent(&node->disk, path, &name, &size);
    const struct inode *inode = parent ? directory_get(parent, name, size) : NULL;
    if (!inode) return ERR_NOT_FOUND;
    if (inode->is_directory != directory) return ERR_INVALID;
    if (inode->live_entries.count > 0) return ERR_EXISTS;
    if (!begin_change(node, 'u', size)) return ERR_IO;
    directory_unlink(parent, name, size);
    return end_change(node, ERR_OK);
}

enum err sim_file_unlink(struct env *env, const char *path) { return remove_name(env, path, false); }
enum err sim_file_rmdir(struct env *env, const char *path) { return remove_name(env, path, true); }

enum err sim_file_mkdir(struct env *env, const char *path)
{
    struct sim_node *node = node_of(env);
    size_t length = strlen(path);
    ASSERT(length < PATH_BYTES_MAX);
    char part[PATH_BYTES_MAX];
    memcpy(part, path, length + 1);
    for (size_t end = 1; end <= length; end++) {
        if (path[end] != '/' && path[end] != 0) continue;
        part[end] = 0;
        const struct inode *found = disk_find(&node->disk, part);
        if (found && !found->is_directory) return ERR_EXISTS;
        const char *name = NULL;
        size_t size = 0;
        if (!found) {
            struct inode *parent = disk_find_parent(&node->disk, part, &name, &size);
            if (!begin_change(node, 'm', size)) return ERR_IO;
            directory_create(parent, name, size, true);
            enum err err = end_change(node, ERR_OK);
            if (err != ERR_OK) return err;
        }
        part[end] = path[end];
    }
    return ERR_OK;
}

enum err sim_file_list(struct env *env, const char *path, void (*each)(void *, const char *, bool), void *context)
{
    const struct inode *directory = disk_find(&node_of(env)->disk, path);
    if (!directory) return ERR_NOT_FOUND;
    if (!directory->is_directory) return ERR_INVALID;
    /* `each` may change the directory. */
    struct entries copy = {0};
    entries_assign(&copy, &directory->live_entries);
    for (uint32_t i = 0; i < copy.count; i++) each(context, copy.at[i].name, copy.at[i].inode->is_directory);
    entries_assign(&copy, &(struct entries){0});
    sim_free(copy.at);
    return ERR_OK;
}

enum err sim_file_space(struct env *env, const char *path, int64_t *free_bytes, int64_t *total_bytes)
{
    const struct disk *disk = &node_of(env)->disk;
    if (!disk_find(disk, path)) return ERR_NOT_FOUND;
    *total_bytes = disk->capacity;
    *free_bytes = disk->used < disk->capacity ? disk->capacity - disk->used : 0;
    return ERR_OK;
}

/* ---- commit -------------------------------------------------------------------------------------------------------- */

struct commit_operation {
    struct sim_operation operation;
    uint64_t up_to; /* sequence of the last change before the call */
    bool fails;
    size_t count;
    struct inode *inodes[]; /* counted */
};

static struct commit_operation *commit_collect(struct sim_node *node, struct env_file *const *files, size_t file_count,
                                               const char *const *directories, size_t directory_count)
{
    struct commit_operation *commit = sim_alloc(sizeof *commit + (file_count + directory_count) * sizeof *commit->inodes);
    commit->up_to = node->disk.next_sequence;
    commit->fails = takes_fault(&node->disk.commits_to_fail);
    for (size_t i = 0; i < file_count; i++) commit->inodes[commit->count++] = inode_ref(file_of(files[i])->inode);
    for (size_t i = 0; i < file_count; i++)
        if (commit->inodes[i]->direct && !commit->inodes[i]->direct->commit) commit->inodes[i]->direct->commit = commit;
    for (size_t i = 0; i < directory_count; i++) {
        struct inode *directory = disk_find(&node->disk, directories[i]);
        if (directory && directory->is_directory) commit->inodes[commit->count++] = inode_ref(directory);
    }
    return commit;
}

static bool has_direct_write(const struct commit_operation *commit, const struct inode *file)
{
    return file->direct && file->direct->commit == commit;
}

static void perform_commit(struct sim_operation *operation)
{
    struct commit_operation *commit = CONTAINER_OF(operation, struct commit_operation, operation);
    for (size_t i = 0; i < commit->count; i++) {
        struct inode *inode = commit->inodes[i];
        const struct direct_write *write = has_direct_write(commit, inode) ? inode->direct : NULL;
        bool writes = write && !write->is_cancelled;
        if (writes) perform_direct_write(inode);
        if (write && write->err) operation->err = write->err;
        (commit->fails ? inode_lose_changes : inode_commit)(inode, writes ? inode->disk->next_sequence : commit->up_to);
        if (writes) file_evict(inode, write->position, write->bytes.size);
    }
    if (commit->fails) operation->err = ERR_IO;
}

static void release_commit(struct sim_operation *operation)
{
    struct commit_operation *commit = CONTAINER_OF(operation, struct commit_operation, operation);
    for (size_t i = 0; i < commit->count; i++) {
        if (has_direct_write(commit, commit->inodes[i])) free_direct_write(commit->inodes[i]);
        inode_unref(commit->inodes[i]);
    }
    sim_free(commit);
}

static int64_t commit_delay(const struct sim_env *env)
{
    struct disk *disk = &env->node->disk;
    int64_t delay_us = sim_delay(&disk->prng, disk->commit_least_us, disk->commit_mean_us);
    int64_t waited_us = env->node->is_starting ? env->node->start_blocked_us : env->blocked.duration_us;
    int64_t stall_us = max_i64(disk->stall_until_us, env->stall_until_us) - env->node->sim->now_us - waited_us;
    return stall_us > delay_us ? stall_us : delay_us;
}

/* `err` is what done() gets if the commit itself succeeds. */
static void begin_commit(struct env *env, struct env_op *op, struct env_file *const *files, size_t file_count,
                         const char *const *directories, size_t directory_count, enum err err)
{
    struct sim_node *node = node_of(env);
    if (is_begun_in_vain(env, op) || !begin_change(node, 'f', file_count << 8 ^ directory_count)) return;
    /* If the power fails now, the operation is dropped with all others, so that its owner can free it. */
    err = end_change(node, err);
    struct commit_operation *commit = commit_collect(node, files, file_count, directories, directory_count);
    commit->operation = (struct sim_operation){.perform = perform_commit, .release = release_commit, .err = err};
    sim_operation_begin(sim_env_of(env), &commit->operation, op, commit_delay(sim_env_of(env)));
}

void sim_file_commit(struct env *env, struct env_op *op, struct env_file *const *files, size_t file_count, const char *const *directories,
                     size_t directory_count)
{
    begin_commit(env, op, files, file_count, directories, directory_count, ERR_OK);
}

/* Until done() a power cut keeps any of its sectors, as with a write that was not committed. */
void sim_file_write_durable(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, size_t size, int64_t position)
{
    struct slice bytes = slice_make(env_first_block(buf), size);
    const struct disk *disk = &node_of(env)->disk;
    bool lacks_space = disk->copies_on_write && disk->capacity - disk->used < (int64_t)size;
    ASSERT(file_of(file)->flags & ENV_OPEN_DIRECT);
    begin_commit(env, op, &file, 1, NULL, 0, lacks_space ? ERR_NO_SPACE : sim_file_pwritev(env, file, &bytes, 1, position));
}

void sim_file_rewrite(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, int64_t position)
{
    struct slice bytes = buf_slice(buf);
    begin_commit(env, op, &file, 1, NULL, 0, sim_file_pwritev(env, file, &bytes, 1, position));
}

enum err sim_file_commit_wait(struct env *env, struct env_file *const *files, size_t file_count, const char *const *directories,
                              size_t directory_count)
{
    struct sim_node *node = node_of(env);
    if (!begin_change(node, 'f', file_count << 8 ^ directory_count)) return ERR_IO;
    if (end_change(node, ERR_OK) != ERR_OK) return ERR_IO;
    struct commit_operation *commit = commit_collect(node, files, file_count, directories, directory_count);
    perform_commit(&commit->operation);
    enum err err = commit->operation.err;
    release_commit(&commit->operation);
    sim_env_block(sim_env_of(env), commit_delay(sim_env_of(env)), "commit_wait", file_count > 0 ? file_of(files[0])->name : directories[0]);
    return err;
}

enum err sim_file_drop_cache(struct env *env, struct env_file *file, int64_t position)
{
    enum err err = sim_file_commit_wait(env, &file, 1, NULL, 0);
    if (err == ERR_OK) file_evict(file_of(file)->inode, (size_t)position, SIZE_MAX);
    return err;
}

/* ---- what tests set and look at ------------------------------------------------------------------------------------ */

void sim_disk_set_outcome(struct sim_node *node, enum sim_disk_outcome outcome) { node->disk.outcome = outcome; }
uint64_t sim_disk_operations(const struct sim_node *node) { return node->disk.operations; }
void sim_disk_crash_at(struct sim_node *node, uint64_t operation) { node->disk.crash_at = operation; }
void sim_disk_set_commit_latency(struct sim_node *node, int64_t least_us, int64_t mean_us)
{
    node->disk.commit_least_us = least_us;
    node->disk.commit_mean_us = mean_us;
}
void sim_disk_reserve_descriptors(struct sim_node *node, uint32_t from) { node->disk.reserve_from = from; }
void sim_disk_stall_commits(struct sim_node *node, int64_t until_us) { node->disk.stall_until_us = until_us; }
void sim_env_stall_commits(struct env *env, int64_t until_us) { sim_env_of(env)->stall_until_us = until_us; }

void sim_disk_end_stall(struct sim_node *node)
{
    node->disk.stall_until_us = 0;
    LIST_FOR_EACH (&node->envs, at) {
        struct sim_env *env = CONTAINER_OF(at, struct sim_env, node_link);
        env->stall_until_us = 0;
        LIST_FOR_EACH (&env->operations, each) {
            struct sim_operation *operation = CONTAINER_OF(each, struct sim_operation, env_link);
            if (operation->perform != perform_commit || operation->event.place == 0) continue;
            sim_event_schedule(node->sim, &operation->event, min_i64(operation->event.at_us, node->sim->now_us + commit_delay(env)));
        }
    }
}

void sim_disk_ignore_case(struct sim_node *node) { node->disk.ignores_case = true; }

void sim_disk_make_image(struct sim_node *node)
{
    LIST_FOR_EACH (&node->disk.inodes, at) {
        struct inode *inode = CONTAINER_OF(at, struct inode, disk_link);
        inode->is_in_image = inode->is_directory;
    }
}

void sim_disk_fail_commits(struct sim_node *node, uint32_t count) { node->disk.commits_to_fail = count; }
void sim_disk_fail_writes(struct sim_node *node, uint32_t count) { node->disk.writes_to_fail = count; }
void sim_disk_fail_reads(struct sim_node *node, uint32_t count) { node->disk.reads_to_fail = count; }
void sim_disk_copy_on_write(struct sim_node *node, bool is_on) { node->disk.copies_on_write = is_on; }
void sim_disk_set_capacity(struct sim_node *node, int64_t bytes) { node->disk.capacity = bytes; }
int64_t sim_disk_used(const struct sim_node *node) { return node->disk.used; }
void sim_disk_keep_reservations(struct sim_node *node) { node->disk.keeps_reservations = true; }
void sim_disk_set_cold_rate(struct sim_node *node, uint32_t per_million) { node->disk.cold_per_million = per_million; }

void sim_disk_wipe(struct sim_node *node)
{
    sim_node_reap(node);
    ASSERT(!node->is_running && list_is_empty(&node->files));
    struct inode *root = node->disk.root;
    while (root->live_entries.count) {
        const char *name = root->live_entries.at[0].name;
        directory_unlink(root, name, strlen(name));
    }
    inode_commit(root, node->disk.next_sequence);
}

bool sim_disk_read(const struct sim_node *node, const char *path, void *into, size_t capacity, size_t *size)
{
    const struct inode *inode = disk_find(&node->disk, path);
    if (!inode || inode->is_directory) return false;
    *size = inode->live.size;
    size_t copied = *size < capacity ? *size : capacity;
    if (copied) memcpy(into, inode->live.p, copied);
    return true;
}

void sim_disk_write(struct sim_node *node, const char *path, const void *bytes, size_t size)
{
    const char *name = NULL;
    size_t name_size = 0;
    struct inode *parent = disk_find_parent(&node->disk, path, &name, &name_size);
    ASSERT(parent != NULL);
    struct inode *file = directory_get(parent, name, name_size);
    if (!file) file = directory_create(parent, name, name_size, false);
    file_truncate(file, 0);
    if (size) file_write(file, bytes, size, 0);
    inode_commit(parent, node->disk.next_sequence);
    inode_commit(file, node->disk.next_sequence);
}

bool sim_disk_flip_bit(struct sim_node *node, const char *path, int64_t position, unsigned bit)
{
    struct inode *file = disk_find(&node->disk, path);
    ASSERT(bit < 8);
    if (!file || file->is_directory || (size_t)position >= file->live.size) return false;
    file->live.p[position] ^= (uint8_t)(1u << bit);
    if ((size_t)position < file->durable.size) file->durable.p[position] ^= (uint8_t)(1u << bit);
    return true;
}
