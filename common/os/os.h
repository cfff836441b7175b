/* The calls that differ between Linux (linux*.c) and macOS (macos.c). Any thread.
 *
 * A function that returns a number fails like a system call: with -1 and errno. Every new descriptor is closed on exec. Code that only
 * reads /proc or /sys needs nothing from here, because it must also work in a root without them. */
#ifndef SKIFF_COMMON_OS_OS_H
#define SKIFF_COMMON_OS_OS_H

#include "common/limits.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#ifdef __APPLE__
#define OS_DSYNC_IS_DURABLE   false           /* O_DSYNC leaves the bytes in the disk's cache */
#define OS_CLOCK_WITH_SUSPEND CLOCK_MONOTONIC /* goes on while the machine sleeps */
#define OS_MSG_MORE           0
#define OS_MODIFIED(status)   ((status).st_mtimespec)
#define OS_CHANGED(status)    ((status).st_ctimespec)
extern char **environ;
#else
#define OS_DSYNC_IS_DURABLE   true
#define OS_CLOCK_WITH_SUSPEND CLOCK_BOOTTIME
#define OS_MSG_MORE           MSG_MORE
#define OS_MODIFIED(status)   ((status).st_mtim)
#define OS_CHANGED(status)    ((status).st_ctim)
#endif

/* Repeats a call that a signal has interrupted. */
#define OS_RETRY(call)                                                                                                                     \
    __extension__({                                                                                                                        \
        ssize_t outcome_;                                                                                                                  \
        while ((outcome_ = (call)) < 0 && errno == EINTR) continue;                                                                        \
        outcome_;                                                                                                                          \
    })

/* ---- files ---- */

enum os_file_system { OS_FS_OTHER, OS_FS_EXT, OS_FS_XFS, OS_FS_BTRFS, OS_FS_TMPFS };
enum os_file_system os_file_system_of(int fd);
/* An empty file that no directory lists. */
int os_anonymous_file(const char *name);
bool os_path_of(int fd, char path[static PATH_BYTES_MAX]);
/* Reserves space, and keeps the file's size. EOPNOTSUPP or ENOSYS: the system cannot. */
int os_allocate(int fd, int64_t position, int64_t size);
/* With `is_cached_only`, EAGAIN means that the disk is needed, and EOPNOTSUPP or ENOSYS that the system cannot tell. */
ssize_t os_pread(int fd, void *into, size_t size, int64_t position, bool is_cached_only);

/* After these, the file survives a power cut. The second one leaves out its times. */
int os_sync(int fd);
int os_sync_data(int fd);
int os_sync_file_system(int fd);
/* Keeps the dirty pages of a growing file few. Promises no durability. */
int os_write_back(int fd);

/* Reads and writes bypass the page cache, if the file system allows it. */
void os_set_direct(int fd, bool is_direct);
/* A second descriptor of the file, which bypasses the page cache. */
int os_reopen_direct(int fd, int mode);
/* A hint to evict the clean pages from `position` on. */
void os_drop_cache(int fd, int64_t position);

/* ---- sockets and pipes ---- */

enum os_blocking { OS_BLOCKING, OS_NONBLOCKING };
int os_socket(int family, int type, enum os_blocking blocking);
/* The descriptors of these three do not block. */
int os_accept(int listening_fd, struct sockaddr *peer, socklen_t *size);
int os_socket_pair(int ends[static 2]);
int os_pipe(int ends[static 2]);
ssize_t os_sendfile(int socket_fd, int file_fd, int64_t position, size_t size);
void os_prefer_cubic(int socket_fd);
/* Lets TCP acknowledge now what was read, where the system can. */
void os_acknowledge_now(int socket_fd);
/* A hint that bind() to port 0 need not choose a port yet. */
void os_defer_port(int socket_fd);
/* Lets a listener bind the port of this socket, which was bound only to reserve it. */
int os_share_port(int socket_fd);

/* ---- timers ---- */

/* A descriptor that becomes readable some microseconds after os_set_timer(), and stays so until the next such call or a read of 8 bytes. */
int os_create_timer(void);
int os_set_timer(int fd, int64_t after_us);

/* ---- processes ---- */

/* What to execute to run this program again. */
const char *os_program_path(void);
void os_name_thread(const char *name);
/* Kills this process when the thread ends that started it. Has no effect on macOS. */
void os_die_with_parent(void);
/* For good, and before there are threads: the process can use the descriptors that it has or is sent, make anonymous files, and load shared
 * libraries. It can open no other file, and reach no address and no other process. Each part that the kernel lacks is left out. */
void os_confine(void);
/* The same for a client: it can also reach addresses, read what TLS and names need and what is at or below the paths `readable`, which end
 * with NULL, and change what is below `writable`, which may be NULL. */
void os_confine_client(const char *const *readable, const char *writable);
/* Whether the kernel lacks what these two need to keep files closed. `writes`: for a client with a path `writable`. Always false on macOS,
 * which confines nothing. */
bool os_lacks_landlock(bool writes);
void os_close_from(int first_fd);
/* For a child of a node: it ends with the node, leaves no core, and is the first to go if the machine runs out of memory. It closes the
 * descriptors that the node has inherited. */
void os_become_expendable(const char *name, int first_closed_fd);
/* Takes one of these blocked signals and returns it, or -1 after the timeout. */
int os_await_signal(const sigset_t *signals, int64_t timeout_ms);
/* Raises the limit of open files as far as the system allows. */
void os_raise_file_limit(void);
int os_limit_file_size(pid_t pid, const struct rlimit *limit);
#define OS_CORES_MAX 8192 /* Linux supports no more */
int64_t os_core_count(void);
void os_prefer_huge_pages(void *mapping, size_t size);

#endif
