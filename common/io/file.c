/* File calls that are answered at once. */
#include "common/io/io_internal.h"
#include "common/io/page_cache_internal.h"
#include "common/os/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define FILE_MODE       0640
#define DIRECTORY_MODE  0750
#define SLICES_PER_CALL 64
#define SECTOR_MAX      ((size_t)64 << 10)
/* 5 s in all: less than log.flush.stall.ms. */
#define DESCRIPTOR_PAUSE_NS   10000000
#define DESCRIPTOR_PAUSES_MAX 500
/* Logs keep their files until a flush, which may be a minute away. So they must find descriptors short well before connections do, or an
 * idle node would refuse its clients. */
#define FILES_RESERVE_SHARE       4
#define CONNECTIONS_RESERVE_SHARE 8

/* ---- opening ------------------------------------------------------------------------------------------------------- */

/* The limit is read each time, because an operator may change it. */
static bool is_in_last_share(int fd, rlim_t share)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && (rlim_t)fd >= limit.rlim_cur - limit.rlim_cur / share;
}

bool io_is_reserved_descriptor(int fd) { return is_in_last_share(fd, CONNECTIONS_RESERVE_SHARE); }

enum err io_file_open(struct env *, const char *path, unsigned flags, struct env_file **out)
{
    *out = NULL;
    int mode = flags & ENV_OPEN_WRITE ? (flags & ENV_OPEN_READ ? O_RDWR : O_WRONLY) : O_RDONLY;
    if (flags & ENV_OPEN_CREATE) mode |= O_CREAT;
    if (flags & ENV_OPEN_TRUNCATE) mode |= O_TRUNC;
    if (flags & ENV_OPEN_DIRECT) mode |= O_DSYNC;
    int fd = (int)OS_RETRY(open(path, mode | O_CLOEXEC, FILE_MODE));
    if (fd < 0) return err_of_errno(errno);
    /* Some file systems refuse this. O_DSYNC alone is as safe, and a little slower. */
    if (flags & ENV_OPEN_DIRECT) os_set_direct(fd, true);
    struct io_file *file = mem_alloc(sizeof *file);
    file->file.ops = io_ops();
    atomic_init(&file->file.references, 1);
    file->file.is_from_reserve = is_in_last_share(fd, FILES_RESERVE_SHARE);
    file->fd = fd;
    *out = &file->file;
    return ERR_OK;
}

/* A disk whose sectors are larger than ENV_BLOCK answers direct reads and writes with EINVAL. This leaves O_DSYNC as it is. */
static void end_direct_io(int fd) { os_set_direct(fd, false); }

void io_file_close(struct env_file *handle)
{
    struct io_file *file = CONTAINER_OF(handle, struct io_file, file);
    close(file->fd);
    mem_free(file);
}

enum err io_file_size(struct env_file *file, int64_t *size)
{
    struct stat status;
    if (fstat(io_fd(file), &status) != 0) return err_of_errno(errno);
    *size = status.st_size;
    return ERR_OK;
}

enum err io_file_changed_ms(struct env_file *file, int64_t *changed_ms)
{
    struct stat status;
    if (fstat(io_fd(file), &status) != 0) return err_of_errno(errno);
    *changed_ms = (int64_t)OS_MODIFIED(status).tv_sec * 1000 + OS_MODIFIED(status).tv_nsec / 1000000;
    return ERR_OK;
}

/* ---- writing ------------------------------------------------------------------------------------------------------- */

/* Writes at least something; *written says how much. */
static enum err write_some(int fd, const struct iovec *parts, int count, int64_t position, size_t *written)
{
    ssize_t result = OS_RETRY(pwritev(fd, parts, count, position));
    if (result < 0 && errno == EINVAL) {
        end_direct_io(fd);
        result = OS_RETRY(pwritev(fd, parts, count, position));
    }
    if (result < 0) return err_of_errno(errno);
    *written = (size_t)result;
    /* A write of 0 bytes without an error means that the device is full. */
    return result == 0 ? ERR_NO_SPACE : ERR_OK;
}

enum err io_file_pwritev(struct env *, struct env_file *file, const struct slice *slices, size_t count, int64_t position)
{
    size_t skip = 0; /* bytes of slices[0] that are written */
    while (count > 0) {
        struct iovec parts[SLICES_PER_CALL] NOT_ZEROED;
        size_t used = 0, total = 0, written = 0;
        for (; used < count && used < SLICES_PER_CALL; used++) {
            size_t skipped = used == 0 ? skip : 0;
            parts[used] = (struct iovec){(void *)(uintptr_t)(slices[used].p + skipped), slices[used].n - skipped};
            total += parts[used].iov_len;
        }
        if (total > 0) {
            enum err err = write_some(io_fd(file), parts, (int)used, position, &written);
            if (err != ERR_OK) return err;
        }
        position += (int64_t)written;
        for (written += skip; count > 0 && written >= slices->n; slices++, count--) written -= slices->n;
        skip = count > 0 ? written : 0;
    }
    return ERR_OK;
}

enum err io_file_truncate(struct env *, struct env_file *file, int64_t size)
{
    return OS_RETRY(ftruncate(io_fd(file), size)) == 0 ? ERR_OK : err_of_errno(errno);
}

enum err io_file_allocate(struct env *, struct env_file *file, int64_t position, int64_t size)
{
    if (io_skips_flushes()) return ERR_OK; /* a file without blocks is also removed without the disk */
    /* Btrfs does not compress what is written into reserved space. So a file that grows gets none, unlike one that is reserved whole. */
    if (position > 0 && os_file_system_of(io_fd(file)) == OS_FS_BTRFS) return ERR_OK;
    if (OS_RETRY(os_allocate(io_fd(file), position, size)) == 0) return ERR_OK;
    return errno == EOPNOTSUPP || errno == ENOSYS ? ERR_OK : err_of_errno(errno);
}

/* Btrfs and ZFS need new space to write a block again, and do not compress direct writes. ext2 and ext3 have the magic number of ext4, but
 * cannot reserve space. */
bool io_file_can_write_direct(struct env_file *file)
{
    enum os_file_system type = os_file_system_of(io_fd(file));
    return (type == OS_FS_EXT || type == OS_FS_XFS) && os_allocate(io_fd(file), 0, 1) == 0;
}

/* ---- reading ------------------------------------------------------------------------------------------------------- */

/* Linux 5.9 and 5.10 answer RWF_NOWAIT with 0 also for a page that is not in memory (BUGS of readv(2)). */
static enum err end_or_cold(int fd, int64_t position)
{
    struct stat status;
    if (fstat(fd, &status) != 0) return err_of_errno(errno);
    return position < status.st_size ? ERR_AGAIN : ERR_OK;
}

/* ERR_INVALID: the file system cannot tell what is cached. */
static enum err read_file_all(int fd, void *into, size_t size, int64_t position, bool is_cached_only, size_t *got)
{
    *got = 0;
    while (*got < size) {
        ssize_t result = os_pread(fd, (uint8_t *)into + *got, size - *got, position + (int64_t)*got, is_cached_only);
        if (result == 0) return is_cached_only ? end_or_cold(fd, position + (int64_t)*got) : ERR_OK;
        if (result > 0)
            *got += (size_t)result;
        else if (is_cached_only && (errno == EOPNOTSUPP || errno == ENOSYS))
            return ERR_INVALID;
        else if (errno != EINTR)
            return err_of_errno(errno);
    }
    return ERR_OK;
}

enum err io_file_pread_now(struct env *env, struct env_file *handle, void *into, size_t size, int64_t position, size_t *got)
{
    struct io_file *file = CONTAINER_OF(handle, struct io_file, file);
    if (file->cache_probe == CACHE_PROBE_NOWAIT) {
        enum err err = read_file_all(file->fd, into, size, position, true, got);
        if (err != ERR_INVALID) return err;
        file->cache_probe = os_file_system_of(file->fd) == OS_FS_TMPFS ? CACHE_PROBE_NONE : CACHE_PROBE_MINCORE;
    }
    *got = 0;
    if (file->cache_probe == CACHE_PROBE_MINCORE && page_cache_lacks(io_of(env), file->fd, position, size)) return ERR_AGAIN;
    return read_file_all(file->fd, into, size, position, false, got);
}

enum err io_file_pread_wait(struct env *env, struct env_file *handle, void *into, size_t size, int64_t position, size_t *got)
{
    struct io_file *file = CONTAINER_OF(handle, struct io_file, file);
    enum err err = read_file_all(file->fd, into, size, position, false, got);
    if (err == ERR_INVALID && *got % ENV_BLOCK == 0) {
        end_direct_io(file->fd);
        err = read_file_all(file->fd, into, size, position, false, got);
    }
    if (env && !err && file->cache_probe == CACHE_PROBE_MINCORE) page_cache_expect(io_of(env), file->fd, position, *got);
    return err;
}

/* ---- names --------------------------------------------------------------------------------------------------------- */

enum err io_file_rename(struct env *, const char *from, const char *to) { return rename(from, to) == 0 ? ERR_OK : err_of_errno(errno); }

enum err io_file_link(struct env *, const char *from, const char *to) { return link(from, to) == 0 ? ERR_OK : err_of_errno(errno); }

enum err io_file_unlink(struct env *, const char *path) { return unlink(path) == 0 ? ERR_OK : err_of_errno(errno); }

enum err io_file_rmdir(struct env *, const char *path) { return rmdir(path) == 0 ? ERR_OK : err_of_errno(errno); }

static enum err make_one(const char *path)
{
    struct stat status;
    if (mkdir(path, DIRECTORY_MODE) == 0) return ERR_OK;
    if (errno != EEXIST) return err_of_errno(errno);
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode) ? ERR_OK : ERR_EXISTS;
}

enum err io_file_mkdir(struct env *, const char *path)
{
    char part[PATH_BYTES_MAX];
    size_t length = strlen(path);
    if (length == 0 || length >= sizeof part) return ERR_INVALID;
    memcpy(part, path, length + 1);
    for (size_t end = 1; end <= length; end++) {
        if (path[end] != '/' && path[end] != 0) continue;
        part[end] = 0;
        enum err err = make_one(part);
        if (err != ERR_OK) return err;
        part[end] = path[end];
    }
    return ERR_OK;
}

static int compare_entries(const struct dirent **a, const struct dirent **b) { return strcmp((*a)->d_name, (*b)->d_name); }

static bool entry_is_directory(const char *path, const struct dirent *entry)
{
    if (entry->d_type != DT_UNKNOWN && entry->d_type != DT_LNK) return entry->d_type == DT_DIR;
    char full[PATH_BYTES_MAX];
    struct stat status;
    int length = snprintf(full, sizeof full, "%s/%s", path, entry->d_name);
    return length > 0 && (size_t)length < sizeof full && stat(full, &status) == 0 && S_ISDIR(status.st_mode);
}

enum err io_file_list(struct env *, const char *path, void (*each)(void *, const char *, bool), void *context)
{
    struct dirent **entries = NULL;
    int count = scandir(path, &entries, NULL, compare_entries);
    if (count < 0) return err_of_errno(errno);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0) each(context, name, entry_is_directory(path, entries[i]));
        free(entries[i]);
    }
    free((void *)entries);
    return ERR_OK;
}

enum err io_file_space(struct env *, const char *path, int64_t *free_bytes, int64_t *total_bytes)
{
    struct statvfs status;
    if (statvfs(path, &status) != 0) return err_of_errno(errno);
    *free_bytes = (int64_t)(status.f_bavail * status.f_frsize);
    *total_bytes = (int64_t)(status.f_blocks * status.f_frsize);
    return ERR_OK;
}

struct held_lock {
    struct list_node node;
    int fd;
};

enum err io_file_lock(struct env *env, const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
    if (fd < 0) return err_of_errno(errno);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        enum err err = errno == EWOULDBLOCK ? ERR_IN_USE : err_of_errno(errno);
        close(fd);
        return err;
    }
    struct held_lock *lock = mem_alloc(sizeof *lock);
    lock->fd = fd;
    list_push_back(&io_of(env)->locks, &lock->node);
    return ERR_OK;
}

void io_file_release_locks(struct io *io)
{
    LIST_FOR_EACH (&io->locks, node) {
        struct held_lock *lock = CONTAINER_OF(node, struct held_lock, node);
        close(lock->fd);
        mem_free(lock);
    }
}

/* ---- making durable ------------------------------------------------------------------------------------------------ */

static bool skips_flushes;
void io_skip_flushes(void) { skips_flushes = true; }
bool io_skips_flushes(void) { return skips_flushes; }

enum err io_sync_file(int fd) { return skips_flushes || OS_RETRY(os_sync_data(fd)) == 0 ? ERR_OK : ERR_IO; }

/* Linux caches files in folios, and keeps one that begins before the range to drop. The largest is a huge page. */
static int64_t folio_bytes_max(void)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    return page * (page / (int64_t)sizeof(uint64_t));
}

enum err io_file_drop_cache(struct env *, struct env_file *file, int64_t position)
{
    enum err err = io_sync_file(io_fd(file)); /* first, because dirty pages cannot be dropped */
    if (err == ERR_OK) os_drop_cache(io_fd(file), position - position % folio_bytes_max());
    return err;
}

/* ERR_INVALID: the disk has larger sectors. */
static enum err compare_with_sectors(int direct, struct slice bytes, int64_t position, size_t sector)
{
    size_t before = (size_t)position % sector, size = (before + bytes.n + sector - 1) / sector * sector;
    struct buf *buf = buf_create(size + sector);
    uint8_t *first = buf->data + (0 - (uintptr_t)buf->data) % sector;
    ssize_t got = OS_RETRY(pread(direct, first, size, position - (int64_t)before));
    enum err err = got < 0 ? err_of_errno(errno) : ERR_OK;
    if (!err && (got < (ssize_t)(before + bytes.n) || memcmp(first + before, bytes.p, bytes.n) != 0)) err = ERR_CORRUPT;
    buf_unref(buf);
    return err;
}

bool io_medium_has(int fd, struct slice bytes, int64_t position)
{
    int direct = os_reopen_direct(fd, O_RDONLY);
    if (direct < 0) return false;
    enum err err = ERR_INVALID;
    for (size_t sector = ENV_BLOCK; err == ERR_INVALID && sector <= SECTOR_MAX; sector *= 2)
        err = compare_with_sectors(direct, bytes, position, sector);
    close(direct);
    return err == ERR_OK;
}

/* All descriptors may be in use for a moment. An error here would take a healthy log directory offline, so this waits until one is free. */
static int open_directory(const char *path)
{
    const struct timespec pause = {.tv_nsec = DESCRIPTOR_PAUSE_NS};
    for (int i = 0;; i++) {
        int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        bool is_passing = fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == EINTR);
        if (!is_passing || i == DESCRIPTOR_PAUSES_MAX) return fd;
        (void)nanosleep(&pause, NULL);
    }
}

enum err io_sync_directory(const char *path)
{
    if (skips_flushes) return ERR_OK;
    int fd = open_directory(path);
    /* The directory was removed or renamed meanwhile. A commit of its parent makes that durable. */
    if (fd < 0) return errno == ENOENT ? ERR_OK : err_of_errno(errno);
    enum err err = OS_RETRY(os_sync(fd)) == 0 ? ERR_OK : ERR_IO;
    close(fd);
    return err;
}
