/* os.h for Linux 3.17 and later, with glibc or musl. */
#include "common/os/os.h"

#ifdef __linux__
#include <fcntl.h>
#include <linux/magic.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define FD_LINK_BYTES 32

/* ---- files ---- */

enum os_file_system os_file_system_of(int fd)
{
    struct statfs status;
    if (fstatfs(fd, &status) != 0) return OS_FS_OTHER;
    switch ((uint32_t)status.f_type) {
    case EXT4_SUPER_MAGIC: return OS_FS_EXT;
    case XFS_SUPER_MAGIC: return OS_FS_XFS;
    case BTRFS_SUPER_MAGIC: return OS_FS_BTRFS;
    case TMPFS_MAGIC: return OS_FS_TMPFS;
    default: return OS_FS_OTHER;
    }
}

int os_anonymous_file(const char *name) { return memfd_create(name, MFD_CLOEXEC); }

static const char *link_of_descriptor(int fd, char link[static FD_LINK_BYTES])
{
    (void)snprintf(link, FD_LINK_BYTES, "/proc/self/fd/%d", fd);
    return link;
}

bool os_path_of(int fd, char path[static PATH_BYTES_MAX])
{
    char link[FD_LINK_BYTES];
    ssize_t size = readlink(link_of_descriptor(fd, link), path, PATH_BYTES_MAX - 1);
    if (size > 0) path[size] = '\0';
    return size > 0;
}

int os_allocate(int fd, int64_t position, int64_t size) { return fallocate(fd, FALLOC_FL_KEEP_SIZE, position, size); }

ssize_t os_pread(int fd, void *into, size_t size, int64_t position, bool is_cached_only)
{
    return preadv2(fd, &(struct iovec){into, size}, 1, position, is_cached_only ? RWF_NOWAIT : 0);
}

int os_sync(int fd) { return fsync(fd); }
int os_sync_data(int fd) { return fdatasync(fd); }
int os_sync_file_system(int fd) { return syncfs(fd); }
int os_write_back(int fd) { return sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE); }

void os_set_direct(int fd, bool is_direct) { (void)fcntl(fd, F_SETFL, is_direct ? O_DIRECT : 0); }

int os_reopen_direct(int fd, int mode)
{
    char link[FD_LINK_BYTES];
    return open(link_of_descriptor(fd, link), mode | O_DIRECT | O_CLOEXEC);
}

void os_drop_cache(int fd, int64_t position) { (void)posix_fadvise(fd, position, 0, POSIX_FADV_DONTNEED); }

/* ---- sockets and pipes ---- */

int os_socket(int family, int type, enum os_blocking blocking)
{
    return socket(family, type | SOCK_CLOEXEC | (blocking == OS_NONBLOCKING ? SOCK_NONBLOCK : 0), 0);
}

int os_accept(int listening_fd, struct sockaddr *peer, socklen_t *size)
{
    return accept4(listening_fd, peer, size, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

int os_socket_pair(int ends[static 2]) { return socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends); }
int os_pipe(int ends[static 2]) { return pipe2(ends, O_NONBLOCK | O_CLOEXEC); }

ssize_t os_sendfile(int socket_fd, int file_fd, int64_t position, size_t size)
{
    return sendfile(socket_fd, file_fd, &(off_t){position}, size);
}

void os_prefer_cubic(int socket_fd) { (void)setsockopt(socket_fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", sizeof "cubic" - 1); }
void os_acknowledge_now(int socket_fd) { (void)setsockopt(socket_fd, IPPROTO_TCP, TCP_QUICKACK, &(int){1}, sizeof(int)); }
void os_defer_port(int socket_fd) { (void)setsockopt(socket_fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int)); }
int os_share_port(int socket_fd) { return setsockopt(socket_fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)); }

/* ---- timers ---- */

int os_create_timer(void) { return timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC); }

int os_set_timer(int fd, int64_t after_us)
{
    const struct itimerspec once = {.it_value = {.tv_sec = after_us / 1000000, .tv_nsec = after_us % 1000000 * 1000}};
    return timerfd_settime(fd, 0, &once, NULL);
}

/* ---- processes ---- */

/* The link leads to this very program, also after an upgrade has replaced its file. */
const char *os_program_path(void) { return access("/proc/self/exe", F_OK) == 0 ? "/proc/self/exe" : (const char *)getauxval(AT_EXECFN); }

void os_name_thread(const char *name) { (void)prctl(PR_SET_NAME, name); }
void os_die_with_parent(void) { (void)prctl(PR_SET_PDEATHSIG, SIGKILL); }

/* close_range() came with Linux 5.9. */
void os_close_from(int first_fd)
{
    if (syscall(SYS_close_range, first_fd, ~0U, 0) == 0) return;
    for (int fd = first_fd; fd < FD_SETSIZE; fd++) (void)close(fd);
}

int os_await_signal(const sigset_t *signals, int64_t timeout_ms)
{
    return sigtimedwait(signals, NULL, &(struct timespec){timeout_ms / 1000, timeout_ms % 1000 * 1000000});
}

void os_raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
}

int os_limit_file_size(pid_t pid, const struct rlimit *limit) { return prlimit(pid, RLIMIT_FSIZE, limit, NULL); }

int64_t os_core_count(void)
{
    cpu_set_t allowed[OS_CORES_MAX / CPU_SETSIZE];
    return sched_getaffinity(0, sizeof allowed, allowed) == 0 ? CPU_COUNT_S(sizeof allowed, allowed) : 1;
}

void os_prefer_huge_pages(void *mapping, size_t size) { (void)madvise(mapping, size, MADV_HUGEPAGE); }
#endif
