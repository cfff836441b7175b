/* A store in a directory, which many machines may share: an object is a file, and its key is the path below the root.
 *
 * A PUT writes a draft in the root, flushes it and renames it. Directories come with their first object and go with their last one.
 *
 * The root is never made here, and each call opens it anew. If it is missing, its file system is probably not mounted: the call fails, and
 * says nothing about which objects exist. */
#include "common/array.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/store/backend.h"
#include "common/str.h"
#include "common/writer.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT_PREFIX     ".put~" /* no key has a '~' */
#define LOCK_NAME        ".lock~" /* conditional PUTs take turns by this file in the root */
#define DRAFT_AGE_MAX_S  3600    /* a draft that nobody has written to for so long is left from a crash */
#define SWEEP_EVERY_S    600
#define COPY_BYTES       ((size_t)256 << 10)
#define READ_BYTES       ((size_t)1 << 20)
#define WRITE_BACK_BYTES ((int64_t)8 << 20)
#define RENAME_TRIES_MAX 100
#define PAGE_KEYS_MAX    10000 /* each page reads its directories again */
#define OPEN_DIRECTORY   (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

struct directory_store {
    struct store_backend backend;
    char *path;
    char hang_reason[STORE_REASON_MAX];
    _Atomic int64_t swept_s;
};

/* One call. */
struct visit {
    struct directory_store *store;
    struct store_task *task;
    int root;
};

/* Says that the file system has answered. False: nobody waits for the call any more. */
static bool go_on_visiting(const struct visit *visit)
{
    atomic_store(&visit->task->has_moved, true);
    return !atomic_load(&visit->task->is_cancelled);
}

static bool is_absent(int error_number) { return error_number == ENOENT || error_number == ENOTDIR; }

/* For the errno of the call before. Never ERR_NOT_FOUND. */
static enum err fail_with_errno(const struct visit *visit, const char *action)
{
    struct store_call *call = &visit->task->call;
    enum err err = err_of_errno(errno);
    if (err != ERR_NO_SPACE && err != ERR_DENIED) err = ERR_IO;
    return store_fail(call->reason, err, "cannot %s %s/%s: %s", action, visit->store->path, call->key, strerror(errno));
}

static enum err fail_without_root(const struct visit *visit)
{
    return store_fail(visit->task->call.reason, errno == EACCES ? ERR_DENIED : ERR_IO,
                      "cannot open the store's directory %s: %s. Mount its file system, or create it for the user that runs Skiff",
                      visit->store->path, strerror(errno));
}

static void close_keeping_errno(int fd)
{
    int error_number = errno;
    close(fd);
    errno = error_number;
}

/* Opens each directory on the way. That makes an NFS client ask its server, instead of remembering that a name was missing. */
static int open_step_by_step(int root, const char *path, int flags)
{
    int at = openat(root, ".", OPEN_DIRECTORY);
    struct slice rest = slice_str(path);
    for (struct slice part; at >= 0 && str_split(&rest, '/', &part) && part.n > 0;) {
        char name[STORE_KEY_MAX];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_ARG(part));
        int next = openat(at, name, slice_is_null(rest) ? flags : OPEN_DIRECTORY);
        close_keeping_errno(at);
        at = next;
    }
    return at;
}

/* Cuts off the last part of a path. False: that was the only one. */
static bool go_to_parent(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash) *slash = 0;
    return slash != NULL;
}

/* A directory that is gone has no object left that would need it. */
static bool flush_directory_at(int root, const char *path)
{
    int fd = openat(root, path, OPEN_DIRECTORY);
    if (fd < 0) return is_absent(errno);
    bool is_flushed = os_sync(fd) == 0 || errno == EINVAL; /* SMB has no such call: its server changes names at once */
    close_keeping_errno(fd);
    return is_flushed;
}

/* All of them, because whoever has made one may not have flushed it yet. */
static bool flush_parents(int root, const char *key)
{
    char path[STORE_KEY_MAX];
    (void)snprintf(path, sizeof path, "%s", key);
    while (go_to_parent(path))
        if (!flush_directory_at(root, path)) return false;
    return flush_directory_at(root, ".");
}

static void remove_empty_parents(int root, const char *key)
{
    char path[STORE_KEY_MAX];
    (void)snprintf(path, sizeof path, "%s", key);
    while (go_to_parent(path))
        if (unlinkat(root, path, AT_REMOVEDIR) != 0 && errno != ENOENT) return;
}

/* ---- PUT ----------------------------------------------------------------------------------------------------------- */

/* A new draft tells the time of the file server, whose clock may differ from ours. If a PUT that only hangs loses its draft, it fails. */
static void sweep_old_drafts(const struct visit *visit, int new_draft)
{
    struct stat now, status;
    if (fstat(new_draft, &now) != 0 || llabs(now.st_mtime - atomic_load(&visit->store->swept_s)) < SWEEP_EVERY_S) return;
    atomic_store(&visit->store->swept_s, now.st_mtime);
    DIR *directory = opendir(visit->store->path);
    if (!directory) return;
    for (const struct dirent *entry; (entry = readdir(directory));)
        if (strncmp(entry->d_name, DRAFT_PREFIX, strlen(DRAFT_PREFIX)) == 0 && fstatat(visit->root, entry->d_name, &status, 0) == 0 &&
            now.st_mtime - status.st_mtime > DRAFT_AGE_MAX_S)
            (void)unlinkat(visit->root, entry->d_name, 0);
    closedir(directory);
}

static bool write_to_draft(int draft, const uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size;) {
        ssize_t written = write(draft, bytes + at, size - at);
        if (written == 0) errno = ENOSPC;
        if (written <= 0) return false;
        at += (size_t)written;
    }
    return true;
}

/* Waits for the piece before, and sends off the newest one. Gigabytes of dirty pages would make the kernel slow down the writes of the
 * logs, too. An error that is reported here is not reported again by fsync(). */
static bool write_back_draft(int draft)
{
    return os_write_back(draft) == 0 || errno == ENOSYS || errno == EOPNOTSUPP;
}

static enum err fill_draft(const struct visit *visit, int draft)
{
    struct store_task *task = visit->task;
    struct buf *piece = buf_create(min_size(COPY_BYTES, (size_t)task->call.body.length));
    enum err err = ERR_OK;
    while (!err && task->body_read < task->call.body.length) {
        err = go_on_visiting(visit) ? store_read_body(task, piece->data, piece->capacity, &piece->size) : ERR_CLOSED;
        if (!err && !write_to_draft(draft, piece->data, piece->size)) err = fail_with_errno(visit, "write");
        if (!err && task->body_read % WRITE_BACK_BYTES == 0 && !write_back_draft(draft)) err = fail_with_errno(visit, "write");
    }
    buf_unref(piece);
    if (!err && os_sync(draft) != 0) err = fail_with_errno(visit, "flush");
    /* The page cache is better spent on the local logs. */
    if (!err) os_drop_cache(draft, 0);
    return err;
}

static bool make_parents(int root, const char *key)
{
    char path[STORE_KEY_MAX];
    for (const char *slash = strchr(key, '/'); slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(path, sizeof path, "%.*s", (int)(slash - key), key);
        if (mkdirat(root, path, 0770) != 0 && errno != EEXIST) return false;
    }
    return true;
}

/* A DELETE may remove an empty directory between its making and the renaming. */
static bool rename_draft(int root, const char *draft, const char *key)
{
    for (int i = 0; i < RENAME_TRIES_MAX; i++) {
        if ((i == 0 || make_parents(root, key)) && renameat(root, draft, root, key) == 0) return true;
        if (errno != ENOENT && errno != ESTALE) break;
    }
    return false;
}

static void write_file_version(struct slice bytes, char version[static STORE_VERSION_MAX])
{
    (void)snprintf(version, STORE_VERSION_MAX, "%016" PRIx64, map_hash(0, bytes));
}

static enum err check_put_condition(const struct visit *visit)
{
    const struct store_call *call = &visit->task->call;
    uint8_t bytes[STORE_VERSIONED_BYTES_MAX + 1];
    char version[STORE_VERSION_MAX];
    int fd = open_step_by_step(visit->root, call->key, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && !is_absent(errno)) return fail_with_errno(visit, "open");
    if (fd < 0) return call->condition == STORE_IF_ABSENT ? ERR_OK : store_fail_condition(visit->task);
    ssize_t got = read(fd, bytes, sizeof bytes);
    close_keeping_errno(fd);
    if (got < 0) return fail_with_errno(visit, "read");
    write_file_version(slice_make(bytes, (size_t)got), version);
    return call->condition == STORE_IF_UNCHANGED && strcmp(version, call->version) == 0 ? ERR_OK : store_fail_condition(visit->task);
}

static enum err publish_draft(const struct visit *visit, const char *draft)
{
    return rename_draft(visit->root, draft, visit->task->call.key) ? ERR_OK : fail_with_errno(visit, "create");
}

/* On a file system without locks, two writers can both pass the check. Nobody waits for the lock, since its holder may be stopped. */
static enum err publish_draft_on_condition(const struct visit *visit, const char *draft)
{
    int lock = openat(visit->root, LOCK_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0660);
    bool is_contended = lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    enum err err = is_contended ? store_fail_condition(visit->task) : check_put_condition(visit);
    if (!err) err = publish_draft(visit, draft);
    if (lock >= 0) close(lock);
    return err;
}

static enum err put_file(const struct visit *visit)
{
    const char *key = visit->task->call.key;
    char name[32];
    uint64_t token = 0;
    if (visit->task->call.is_probe) return store_fail(visit->task->call.reason, ERR_INVALID, "a directory keeps no checksums");
    if (getentropy(&token, sizeof token) < 0) return fail_with_errno(visit, "name");
    (void)snprintf(name, sizeof name, DRAFT_PREFIX "%016" PRIx64, token);
    int draft = openat(visit->root, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0660);
    if (draft < 0) return fail_with_errno(visit, "create");
    sweep_old_drafts(visit, draft);
    enum err err = fill_draft(visit, draft);
    if (close(draft) != 0 && !err) err = fail_with_errno(visit, "write");
    if (!err) err = visit->task->call.condition == STORE_ALWAYS ? publish_draft(visit, name) : publish_draft_on_condition(visit, name);
    if (!err) return flush_parents(visit->root, key) ? ERR_OK : fail_with_errno(visit, "flush the directories of");
    (void)unlinkat(visit->root, name, 0);
    remove_empty_parents(visit->root, key);
    return err;
}

/* ---- GET and DELETE ------------------------------------------------------------------------------------------------ */

static enum err fail_without_file(const struct visit *visit)
{
    struct store_call *call = &visit->task->call;
    return store_fail(call->reason, ERR_NOT_FOUND, "there is no file %s/%s", visit->store->path, call->key);
}

/* O_DIRECT wants whole blocks at an aligned address. `blocks` has room for those around READ_BYTES, or around all that is asked for. */
static enum err read_next_blocks(const struct visit *visit, int fd, uint8_t *blocks)
{
    struct store_call *call = &visit->task->call;
    if (!go_on_visiting(visit)) return ERR_CLOSED;
    int64_t position = call->position + (int64_t)call->bytes->size;
    size_t before = (size_t)position % ENV_BLOCK, wanted = min_size((size_t)call->size - call->bytes->size, READ_BYTES - before);
    size_t size = (before + wanted + ENV_BLOCK - 1) / ENV_BLOCK * ENV_BLOCK;
    ssize_t got = pread(fd, blocks, size, position - (int64_t)before);
    /* The device has larger blocks: go through the page cache. */
    if (got < 0 && errno == EINVAL && fcntl(fd, F_SETFL, 0) == 0) got = pread(fd, blocks, size, position - (int64_t)before);
    if (got < 0) return fail_with_errno(visit, "read");
    if ((size_t)got <= before) return store_fail_short(visit->task);
    store_append_received(call, slice_make(blocks + before, min_size((size_t)got - before, wanted)));
    return ERR_OK;
}

static enum err read_object_file(const struct visit *visit, int fd)
{
    struct store_call *call = &visit->task->call;
    struct stat status;
    if (fstat(fd, &status) != 0) return fail_with_errno(visit, "read");
    if (S_ISDIR(status.st_mode)) return fail_without_file(visit);
    if (call->is_whole && status.st_size > call->size) return store_fail_large(visit->task);
    if (call->is_whole) call->size = status.st_size;
    if (call->position + call->size > status.st_size) return store_fail_short(visit->task);
    store_make_room(visit->task, (size_t)call->size);
    struct buf *window = buf_create(min_size((size_t)call->size, READ_BYTES) + 3 * ENV_BLOCK);
    /* The broker has its own cache of what it reads here. The page cache would cost CPU, and push out the local logs. */
    os_set_direct(fd, true);
    enum err err = ERR_OK;
    while (!err && call->bytes->size < (size_t)call->size) err = read_next_blocks(visit, fd, env_first_block(window));
    buf_unref(window);
    if (!err && call->is_whole && call->size <= STORE_VERSIONED_BYTES_MAX) write_file_version(buf_slice(call->bytes), call->version);
    return err;
}

static enum err get_file(const struct visit *visit)
{
    const char *key = visit->task->call.key;
    int fd = openat(visit->root, key, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno != EACCES) fd = open_step_by_step(visit->root, key, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return is_absent(errno) ? fail_without_file(visit) : fail_with_errno(visit, "open");
    enum err err = read_object_file(visit, fd);
    close(fd);
    return err;
}

static enum err delete_file(const struct visit *visit)
{
    const char *key = visit->task->call.key;
    if (unlinkat(visit->root, key, 0) != 0 && !is_absent(errno) && errno != EISDIR) return fail_with_errno(visit, "delete");
    remove_empty_parents(visit->root, key);
    return flush_parents(visit->root, key) ? ERR_OK : fail_with_errno(visit, "flush the directories of");
}

/* ---- LIST ---------------------------------------------------------------------------------------------------------- */

/* The paths that a page has yet to look at, the smallest last. That of a directory ends with '/', and so sorts where its keys do. */
struct path_stack {
    char **paths;
    size_t count, capacity;
};

static void push_path(struct path_stack *stack, const char *path)
{
    ARRAY_GROW(stack->paths, stack->count, stack->capacity, 64);
    stack->paths[stack->count++] = mem_strdup(path);
}

static int compare_paths_falling(const void *a, const void *b) { return strcmp(*(char *const *)b, *(char *const *)a); }

/* Returns false after an error. */
static bool push_entry(struct path_stack *stack, DIR *directory, const struct dirent *entry, const char *parent, const char *after)
{
    char path[STORE_KEY_MAX + 1];
    size_t size = (size_t)snprintf(path, sizeof path, "%s%s", parent, entry->d_name);
    if (!store_is_key(slice_make(path, size))) return true;
    struct stat status = {.st_mode = (mode_t)DTTOIF(entry->d_type)};
    bool is_unclear = entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK;
    if (is_unclear && fstatat(dirfd(directory), entry->d_name, &status, 0) != 0) return is_absent(errno);
    if (S_ISDIR(status.st_mode)) {
        memcpy(path + size, "/", 2);
        if (strncmp(path, after, size + 1) >= 0) push_path(stack, path);
    } else if (S_ISREG(status.st_mode) && strcmp(path, after) > 0) {
        push_path(stack, path);
    }
    return true;
}

static enum err push_directory(const struct visit *visit, struct path_stack *stack, const char *path)
{
    int fd = open_step_by_step(visit->root, path, OPEN_DIRECTORY);
    if (fd < 0) return is_absent(errno) ? ERR_OK : fail_with_errno(visit, "list");
    DIR *directory = fdopendir(fd);
    if (!directory) {
        close_keeping_errno(fd);
        return fail_with_errno(visit, "list");
    }
    size_t first = stack->count;
    const struct dirent *entry = NULL;
    do {
        errno = 0;
        entry = readdir(directory);
    } while (go_on_visiting(visit) && entry && push_entry(stack, directory, entry, path, visit->task->call.after));
    enum err err = errno ? fail_with_errno(visit, "list") : ERR_OK;
    if (!go_on_visiting(visit)) err = ERR_CLOSED;
    closedir(directory);
    if (stack->count > first) qsort((void *)(stack->paths + first), stack->count - first, sizeof *stack->paths, compare_paths_falling);
    return err;
}

static enum err list_files(const struct visit *visit)
{
    struct store_call *call = &visit->task->call;
    struct path_stack stack = {0};
    struct writer keys = {0};
    enum err err = push_directory(visit, &stack, call->key);
    for (size_t count = 0; !err && !call->has_more && stack.count > 0;) {
        char *path = stack.paths[--stack.count];
        if (path[strlen(path) - 1] == '/') {
            err = push_directory(visit, &stack, path);
        } else if (count++ == PAGE_KEYS_MAX) {
            call->has_more = true;
        } else {
            writer_bytes(&keys, slice_str(path));
            writer_u8(&keys, '\n');
        }
        mem_free(path);
    }
    while (stack.count > 0) mem_free(stack.paths[--stack.count]);
    mem_free((void *)stack.paths);
    call->bytes = writer_take(&keys);
    return err;
}

/* ---- the backend --------------------------------------------------------------------------------------------------- */

static enum err run_verb_on_files(const struct visit *visit)
{
    switch (visit->task->call.verb) {
    case STORE_PUT: return put_file(visit);
    case STORE_GET: return get_file(visit);
    case STORE_DELETE: return delete_file(visit);
    case STORE_LIST: return list_files(visit);
    }
    return ERR_INVALID;
}

static enum err run_in_directory(struct store_backend *backend, struct store_task *task, void **)
{
    struct directory_store *store = CONTAINER_OF(backend, struct directory_store, backend);
    struct visit visit = {.store = store, .task = task, .root = open(store->path, OPEN_DIRECTORY)};
    if (visit.root < 0) return fail_without_root(&visit);
    enum err err = run_verb_on_files(&visit);
    close(visit.root);
    /* A root that went away during the call has taken its objects along. */
    bool tells_absence = err == ERR_NOT_FOUND || (!err && task->call.verb != STORE_GET);
    return tells_absence && access(store->path, F_OK) != 0 ? fail_without_root(&visit) : err;
}

static void destroy_directory_store(struct store_backend *backend)
{
    struct directory_store *store = CONTAINER_OF(backend, struct directory_store, backend);
    mem_free(store->path);
    mem_free(store);
}

struct store_backend *store_directory_create(const char *path, char reason[static STORE_REASON_MAX])
{
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/') size--;
    if (path[0] != '/' || size == 0 || size >= PATH_BYTES_MAX) {
        (void)store_fail(reason, ERR_INVALID, "a directory's URL has three slashes and then its path, as in file:///mnt/nfs/skiff");
        return NULL;
    }
    struct directory_store *store = mem_alloc(sizeof *store);
    store->backend = (struct store_backend){.run = run_in_directory, .destroy = destroy_directory_store};
    store->path = mem_strndup(path, size);
    store->backend.hang_reason = store->hang_reason;
    (void)store_fail(store->hang_reason, ERR_TIMEOUT, "the file system of %s has not answered for a minute: check its server or disk",
                     store->path);
    return &store->backend;
}
