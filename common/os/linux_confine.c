/* os_confine() and os_confine_client(): Landlock (Linux 5.13) for files, and seccomp for all else. */
#include "common/os/os.h"

#ifdef __linux__
#include "common/array.h"

#include <fcntl.h>
#include <link.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- Landlock. Older systems lack its header, and the numbers are the same on all processors. ---- */

enum { LANDLOCK_CREATE = 444, LANDLOCK_ADD = 445, LANDLOCK_RESTRICT = 446 };
enum { LANDLOCK_PATH_BENEATH = 1, LANDLOCK_READ_FILE = 1 << 2, LANDLOCK_FIRST_RIGHTS = (1 << 13) - 1 };
enum { LANDLOCK_READ_FOLDER = 1 << 3, LANDLOCK_WRITE_FILE = 1 << 1, LANDLOCK_REMOVE = 3 << 4, LANDLOCK_MAKE_FILE_OR_FOLDER = 3 << 7 };
enum { LANDLOCK_MOVE = 1 << 13 }; /* between folders. Before Linux 5.19 no rule allows that, and a writer's files are not confined */

enum { LANDLOCK_ASK_VERSION = 1, LANDLOCK_VERSION_WITH_MOVE = 2 };

bool os_lacks_landlock(bool writes)
{
    return syscall(LANDLOCK_CREATE, NULL, 0, LANDLOCK_ASK_VERSION) < (writes ? LANDLOCK_VERSION_WITH_MOVE : 1);
}

static void allow_path(int rules, const char *path, uint64_t rights)
{
    struct __attribute__((packed)) {
        uint64_t rights;
        int32_t fd;
    } rule = {rights, open(path, O_PATH | O_CLOEXEC)};
    if (rule.fd < 0) return;
    (void)syscall(LANDLOCK_ADD, rules, LANDLOCK_PATH_BENEATH, &rule, 0);
    (void)close(rule.fd);
}

static void allow_reading(int rules, const char *path) { allow_path(rules, path, LANDLOCK_READ_FILE); }

/* The kernel refuses the right to list for a path that is no folder, so that right has a rule of its own. */
static void allow_client_paths(int rules, const char *const *readable, const char *writable)
{
    static const char *const OF_NAMES_AND_TLS[] = {"/etc/hosts",
                                                   "/etc/resolv.conf",
                                                   "/etc/nsswitch.conf",
                                                   "/etc/host.conf",
                                                   "/etc/gai.conf",
                                                   "/etc/services",
                                                   "/etc/gss",
                                                   "/etc/krb5.conf",
                                                   "/etc/krb5.conf.d",
                                                   "/etc/ssl/certs",
                                                   "/etc/ssl/cert.pem",
                                                   "/etc/ssl/openssl.cnf",
                                                   "/etc/pki/tls/certs",
                                                   "/etc/pki/ca-trust",
                                                   "/etc/pki/tls/openssl.cnf",
                                                   "/etc/crypto-policies",
                                                   "/usr/share/crypto-policies",
                                                   "/usr/share/ca-certificates",
                                                   "/usr/local/share/ca-certificates"};
    for (size_t i = 0; i < ARRAY_COUNT(OF_NAMES_AND_TLS); i++) allow_reading(rules, OF_NAMES_AND_TLS[i]);
    for (; *readable; readable++) {
        allow_reading(rules, *readable);
        allow_path(rules, *readable, LANDLOCK_READ_FOLDER);
    }
    if (writable) allow_path(rules, writable, LANDLOCK_WRITE_FILE | LANDLOCK_REMOVE | LANDLOCK_MAKE_FILE_OR_FOLDER | LANDLOCK_MOVE);
}

static void allow_library_folder(int rules, const char *path, size_t size)
{
    char folder[PATH_BYTES_MAX];
    (void)snprintf(folder, sizeof folder, "%.*s", (int)size, path);
    if (*folder == '/' && size > 1) allow_reading(rules, folder);
}

/* Packages that bring their own libraries have all of them in one folder. */
static int allow_folder_of_library(struct dl_phdr_info *library, size_t, void *rules)
{
    const char *name = library->dlpi_name;
    const char *slash = name && strstr(name, ".so") ? strrchr(name, '/') : NULL;
    if (slash) allow_library_folder(*(int *)rules, name, (size_t)(slash - name));
    return 0;
}

/* `readable` is NULL unless the process is a client. */
static void confine_files(const char *const *readable, const char *writable)
{
    static const char *const USUAL[] = {"/etc/ld.so.cache", "/lib",           "/lib64",          "/usr/lib",
                                        "/usr/lib64",       "/usr/local/lib", "/usr/local/lib64"};
    uint64_t handled = LANDLOCK_FIRST_RIGHTS | (writable ? LANDLOCK_MOVE : 0);
    int rules = (int)syscall(LANDLOCK_CREATE, &handled, sizeof handled, 0);
    if (rules < 0) return;
    for (size_t i = 0; i < ARRAY_COUNT(USUAL); i++) allow_reading(rules, USUAL[i]);
    allow_reading(rules, "/dev/urandom"); /* Jansson seeds its hash tables there */
    (void)dl_iterate_phdr(allow_folder_of_library, &rules);
    for (const char *rest = getenv("LD_LIBRARY_PATH"); rest && *rest; rest += *rest == ':') {
        size_t size = strcspn(rest, ":");
        allow_library_folder(rules, rest, size);
        rest += size;
    }
    if (readable) allow_client_paths(rules, readable, writable);
    (void)syscall(LANDLOCK_RESTRICT, rules, 0);
    (void)close(rules);
}

/* ---- seccomp ---- */

#if defined(__x86_64__) || (defined(__aarch64__) && !defined(__AARCH64EB__))
#ifdef __x86_64__
#define OWN_ARCHITECTURE AUDIT_ARCH_X86_64
#else
#define OWN_ARCHITECTURE AUDIT_ARCH_AARCH64
#endif
#define CALL_EPOLL_PWAIT2 441
#define INSTRUCTIONS_MAX  320

/* clang-format off */
static const uint32_t HARMLESS_CALLS[] = {
    SYS_read, SYS_readv, SYS_pread64, SYS_write, SYS_writev, SYS_pwrite64, SYS_lseek, SYS_ftruncate, SYS_close, SYS_dup, SYS_dup3,
    SYS_memfd_create, SYS_fstat, SYS_newfstatat, SYS_faccessat, SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_brk,
    SYS_recvfrom, SYS_recvmsg, SYS_sendto, SYS_sendmsg, SYS_shutdown, SYS_getsockopt, SYS_setsockopt, SYS_getsockname, SYS_getpeername,
    SYS_ppoll, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, CALL_EPOLL_PWAIT2, SYS_eventfd2, SYS_pipe2, SYS_timerfd_create,
    SYS_timerfd_settime, SYS_clock_gettime, SYS_clock_getres, SYS_clock_nanosleep, SYS_nanosleep, SYS_gettimeofday, SYS_futex,
    SYS_set_robust_list, SYS_sched_yield, SYS_sched_getaffinity, SYS_getrandom, SYS_getpid, SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid,
    SYS_getegid, SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_restart_syscall, SYS_exit, SYS_exit_group,
#ifdef SYS_rseq
    SYS_rseq,
#endif
#ifdef __x86_64__
    SYS_access, SYS_dup2, SYS_epoll_wait, SYS_poll, SYS_stat, SYS_time,
#endif
};
static const uint32_t CLIENT_CALLS[] = {
    SYS_socket, SYS_socketpair, SYS_connect, SYS_bind, SYS_sendmmsg, SYS_uname, SYS_getdents64, SYS_readlinkat, SYS_statx, SYS_statfs,
    SYS_fstatfs, SYS_sysinfo, SYS_getcwd, SYS_pselect6,
};
static const uint32_t WRITER_CALLS[] = {
    SYS_openat, SYS_mkdirat, SYS_unlinkat, SYS_linkat, SYS_renameat2, SYS_fsync, SYS_fdatasync, SYS_flock,
#ifdef SYS_renameat
    SYS_renameat,
#endif
#ifdef __x86_64__
    SYS_open, SYS_mkdir, SYS_rmdir, SYS_unlink, SYS_link, SYS_rename,
#endif
};
/* clang-format on */

/* A call that is allowed if the low half of one argument has a value under a mask. */
struct guarded_call {
    uint32_t call, argument, mask, value;
};

struct call_filter {
    struct sock_filter at[INSTRUCTIONS_MAX];
    unsigned short count;
};

static void add_instruction(struct call_filter *filter, uint16_t code, uint32_t operand, uint8_t skip_unless_equal)
{
    filter->at[filter->count++] = (struct sock_filter){code, 0, skip_unless_equal, operand};
}

static void allow_guarded_call(struct call_filter *filter, struct guarded_call guarded)
{
    uint32_t argument = (uint32_t)(offsetof(struct seccomp_data, args) + (sizeof(uint64_t) * guarded.argument));
    add_instruction(filter, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr), 0);
    add_instruction(filter, BPF_JMP | BPF_JEQ | BPF_K, guarded.call, 4);
    add_instruction(filter, BPF_LD | BPF_W | BPF_ABS, argument, 0);
    add_instruction(filter, BPF_ALU | BPF_AND | BPF_K, guarded.mask, 0);
    add_instruction(filter, BPF_JMP | BPF_JEQ | BPF_K, guarded.value, 1);
    add_instruction(filter, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0);
}

static void allow_calls(struct call_filter *filter, const uint32_t *calls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add_instruction(filter, BPF_JMP | BPF_JEQ | BPF_K, calls[i], 1);
        add_instruction(filter, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0);
    }
}

/* Other calls fail with ENOSYS, at which libraries fall back to older ones. */
static void confine_calls(bool is_client, bool is_writer)
{
    const uint32_t writes = O_ACCMODE | O_CREAT | O_TRUNC;
    const struct guarded_call guarded[] = {
#ifdef __x86_64__
        {SYS_open, 1, writes, O_RDONLY},
#endif
        {SYS_openat, 2, writes, O_RDONLY},
        {SYS_clone, 0, CLONE_THREAD, CLONE_THREAD},
        {SYS_tgkill, 0, UINT32_MAX, (uint32_t)getpid()},
        {SYS_ioctl, 1, UINT32_MAX, FIONBIO},
        {SYS_ioctl, 1, UINT32_MAX, FIONREAD},
        {SYS_fcntl, 1, ~3U, 0}, /* F_DUPFD to F_GETFL. F_SETOWN would signal other processes. */
        {SYS_fcntl, 1, UINT32_MAX, F_SETFL},
        {SYS_fcntl, 1, UINT32_MAX, F_DUPFD_CLOEXEC},
    };
    enum { PLAIN_COUNT = ARRAY_COUNT(HARMLESS_CALLS) + ARRAY_COUNT(CLIENT_CALLS) + ARRAY_COUNT(WRITER_CALLS) };
    _Static_assert(4 + (2 * PLAIN_COUNT) + (6 * (ARRAY_COUNT(guarded) + 1)) + 1 <= INSTRUCTIONS_MAX, "the filter fits");
    struct call_filter filter = {.at = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
                                        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OWN_ARCHITECTURE, 1, 0),
                                        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
                                        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))},
                                 .count = 4};
    allow_calls(&filter, HARMLESS_CALLS, ARRAY_COUNT(HARMLESS_CALLS));
    if (is_client) allow_calls(&filter, CLIENT_CALLS, ARRAY_COUNT(CLIENT_CALLS));
    if (is_writer) allow_calls(&filter, WRITER_CALLS, ARRAY_COUNT(WRITER_CALLS));
    for (size_t i = 0; i < ARRAY_COUNT(guarded); i++) allow_guarded_call(&filter, guarded[i]);
    /* Kerberos locks a keytab while it reads it. */
    if (is_client) allow_guarded_call(&filter, (struct guarded_call){SYS_fcntl, 1, UINT32_MAX, F_OFD_SETLKW});
    add_instruction(&filter, BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS, 0);
    (void)prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){filter.count, filter.at});
}
#else
static void confine_calls(bool, bool) {}
#endif

void os_confine(void)
{
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return;
    confine_files(NULL, NULL);
    confine_calls(false, false);
}

void os_confine_client(const char *const *readable, const char *writable)
{
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return;
    confine_files(readable, writable);
    confine_calls(true, writable != NULL);
}
#endif
