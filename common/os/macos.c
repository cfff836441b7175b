/* os.h for macOS 13 and later. Nobody has run it. */
#include "common/os/os.h"

#ifdef __APPLE__
#include <fcntl.h>
#include <limits.h>
#include <mach-o/dyld.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysctl.h>
#include <sys/uio.h>
#include <unistd.h>

#define SIGNAL_POLL_MS 5

_Static_assert(PATH_BYTES_MAX >= PATH_MAX, "F_GETPATH writes up to PATH_MAX bytes");

static int fail_as_unsupported(void)
{
    errno = EOPNOTSUPP;
    return -1;
}

/* ---- files ---- */

enum os_file_system os_file_system_of(int) { return OS_FS_OTHER; }

int os_anonymous_file(const char *name)
{
    char path[PATH_MAX];
    const char *folder = getenv("TMPDIR");
    (void)snprintf(path, sizeof path, "%s/%s-XXXXXX", folder && *folder ? folder : "/tmp", name);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) (void)unlink(path);
    return fd;
}

bool os_path_of(int fd, char path[static PATH_BYTES_MAX]) { return fcntl(fd, F_GETPATH, path) == 0; }

/* F_PREALLOCATE adds to the space that the file has. */
int os_allocate(int fd, int64_t position, int64_t size)
{
    struct stat status;
    if (fstat(fd, &status) != 0) return -1;
    fstore_t more = {
        .fst_flags = F_ALLOCATEALL, .fst_posmode = F_PEOFPOSMODE, .fst_length = position + size - status.st_blocks * S_BLKSIZE};
    if (more.fst_length <= 0 || fcntl(fd, F_PREALLOCATE, &more) == 0) return 0;
    return errno == ENOTSUP ? fail_as_unsupported() : -1;
}

ssize_t os_pread(int fd, void *into, size_t size, int64_t position, bool is_cached_only)
{
    return is_cached_only ? fail_as_unsupported() : pread(fd, into, size, position);
}

/* Only F_FULLFSYNC empties the disk's cache. Network file systems may lack it. */
int os_sync(int fd)
{
    if (fcntl(fd, F_FULLFSYNC) == 0) return 0;
    return errno == ENOTSUP || errno == ENOTTY ? fsync(fd) : -1;
}

int os_sync_data(int fd) { return os_sync(fd); }
int os_sync_file_system(int fd) { return !fsync_volume_np(fd, SYNC_VOLUME_FULLSYNC | SYNC_VOLUME_WAIT) ? 0 : -1; }
int os_write_back(int fd) { return fsync(fd); }

void os_set_direct(int fd, bool is_direct) { (void)fcntl(fd, F_NOCACHE, is_direct); }

/* F_NOCACHE still reads the pages that are cached, so it would prove nothing about the disk. */
int os_reopen_direct(int, int) { return fail_as_unsupported(); }

void os_drop_cache(int, int64_t) {}

/* ---- sockets and pipes ---- */

static int set_descriptor_flags(int fd, enum os_blocking blocking)
{
    if (fd < 0) return -1;
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    if (blocking == OS_NONBLOCKING) (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    return fd;
}

static int set_flags_of_ends(int result, const int ends[static 2])
{
    for (int i = 0; result == 0 && i < 2; i++) (void)set_descriptor_flags(ends[i], OS_NONBLOCKING);
    return result;
}

int os_socket(int family, int type, enum os_blocking blocking) { return set_descriptor_flags(socket(family, type, 0), blocking); }

int os_accept(int listening_fd, struct sockaddr *peer, socklen_t *size)
{
    return set_descriptor_flags(accept(listening_fd, peer, size), OS_NONBLOCKING);
}

int os_socket_pair(int ends[static 2]) { return set_flags_of_ends(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), ends); }
int os_pipe(int ends[static 2]) { return set_flags_of_ends(pipe(ends), ends); }

/* This sendfile() takes a size of 0 for the whole file, and fails when it has sent only a part. */
ssize_t os_sendfile(int socket_fd, int file_fd, int64_t position, size_t size)
{
    off_t sent = (off_t)size;
    if (size == 0 || sendfile(file_fd, socket_fd, position, &sent, NULL, 0) == 0) return sent;
    return (errno == EAGAIN || errno == EINTR) && sent > 0 ? sent : -1;
}

void os_prefer_cubic(int socket_fd) { (void)socket_fd; /* it is the default */ }
void os_acknowledge_now(int) {}
void os_defer_port(int) {}

/* SO_REUSEADDR does not let two sockets have one address, so an unbound socket replaces this one. */
int os_share_port(int socket_fd)
{
    int unbound = os_socket(AF_INET, SOCK_STREAM, OS_BLOCKING);
    if (unbound < 0) return -1;
    int replaced = set_descriptor_flags(dup2(unbound, socket_fd), OS_BLOCKING);
    (void)close(unbound);
    return replaced < 0 ? -1 : 0;
}

/* ---- timers ---- */

int os_create_timer(void) { return fail_as_unsupported(); }

int os_set_timer(int, int64_t) { return fail_as_unsupported(); }

/* ---- processes ---- */

const char *os_program_path(void)
{
    static _Thread_local char path[PATH_MAX];
    return _NSGetExecutablePath(path, &(uint32_t){sizeof path}) == 0 ? path : "";
}

void os_name_thread(const char *name) { (void)pthread_setname_np(name); }
void os_die_with_parent(void) {}

void os_close_from(int first_fd)
{
    for (int fd = getdtablesize() - 1; fd >= first_fd; fd--) (void)close(fd);
}

int os_await_signal(const sigset_t *signals, int64_t timeout_ms)
{
    for (sigset_t pending; sigpending(&pending) != 0 || !(pending & *signals); timeout_ms -= SIGNAL_POLL_MS) {
        if (timeout_ms <= 0) return -1;
        (void)usleep(SIGNAL_POLL_MS * 1000);
    }
    int number = 0;
    return sigwait(signals, &number) == 0 ? number : -1;
}

/* The limit starts at 256. The hard limit says "unlimited", but the kernel has one of its own. */
void os_raise_file_limit(void)
{
    struct rlimit limit;
    int allowed = OPEN_MAX;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    (void)sysctlbyname("kern.maxfilesperproc", &allowed, &(size_t){sizeof allowed}, NULL, 0);
    limit.rlim_cur = limit.rlim_max < (rlim_t)allowed ? limit.rlim_max : (rlim_t)allowed;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

int os_limit_file_size(pid_t, const struct rlimit *) { return fail_as_unsupported(); }

void os_confine(void) {}
void os_confine_client(const char *const *, const char *) {}
bool os_lacks_landlock(bool) { return false; }
int64_t os_core_count(void) { return sysconf(_SC_NPROCESSORS_ONLN); }
void os_prefer_huge_pages(void *, size_t) {}
#endif
