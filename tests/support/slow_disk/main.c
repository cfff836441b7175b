/* Runs a command with real file systems on block devices that have the timing of users' disks.
 *
 *   slow-disk [--xfs] cloud|desktop FOLDER... -- COMMAND...
 *
 * Each FOLDER gets a new ext4 or XFS on a device of its own, whose bytes lie in memory. FOLDER.device/counts has the writes, the bytes
 * and the flushes that have reached that device. The exit status is the command's, or 77 if this machine cannot make such devices.
 *
 * The command has its own namespaces for mounts and processes. So however it or this program ends, the kernel ends what it has started,
 * unmounts, and frees the loop devices. The process that serves the devices stays outside: as the last one inside, it would have to
 * serve its own unmount. */
#include "tests/support/slow_disk/device.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/loop.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { DEVICES_MAX = 8, STATUS_USAGE = 2, STATUS_UNAVAILABLE = 77, STATUS_NO_COMMAND = 127 };

static const struct device_timing timings[] = {
    /* A network volume with its default limits. */
    {.name = "cloud", .operation_us = 1000, .operations_per_s = 3000, .megabytes_per_s = 125},
    /* An SSD without a capacitor. */
    {.name = "desktop", .flush_us = 5000, .operations_per_s = 100000, .megabytes_per_s = 1000},
};

struct slow_disks {
    const struct device_timing *timing;
    bool is_xfs;
    char **folders, **command;
    int count;
    struct device devices[DEVICES_MAX];
};

static void insist(bool is_done, const char *what)
{
    if (is_done) return;
    (void)fprintf(stderr, "slow-disk: %s: %s\n", what, strerror(errno));
    exit(1);
}

static void need_of_machine(bool is_there, const char *what)
{
    if (is_there) return;
    (void)fprintf(stderr, "slow-disk: this machine lacks %s (%s)\n", what, strerror(errno));
    exit(STATUS_UNAVAILABLE);
}

/* Also collects the orphans of the namespace. */
static int await_status(pid_t pid)
{
    int status = 0;
    for (pid_t ended = 0; ended != pid;) {
        ended = wait(&status);
        insist(ended > 0, "wait");
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* Returns -1 if the program cannot be started. */
static int run_to_end(char **command)
{
    pid_t pid = 0;
    errno = posix_spawnp(&pid, command[0], NULL, NULL, command, environ);
    return errno == 0 ? await_status(pid) : -1;
}

/* ---- inside the namespaces ---- */

/* Leaves /dev/fuse to the server alone, so that the server's end fails all requests. */
static void mount_device(const struct device *device, const char *folder)
{
    char path[PATH_MAX], options[96];
    (void)snprintf(path, sizeof path, "%s.device", folder);
    (void)snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other", device->fuse, S_IFDIR);
    insist(mkdir(folder, 0777) == 0 || errno == EEXIST, folder);
    insist(mkdir(path, 0777) == 0 || errno == EEXIST, path);
    need_of_machine(mount("slow-disk", path, "fuse", MS_NOSUID | MS_NODEV, options) == 0, "the right to mount FUSE");
    (void)close(device->fuse);
}

/* Writes straight to the memory, which takes no time and is not counted. */
static void format_device(const struct device *device, bool is_xfs)
{
    char ext4[] = "mkfs.ext4", xfs[] = "mkfs.xfs", quiet[] = "-q", eager[] = "-Elazy_itable_init=0,lazy_journal_init=0", path[32];
    char *for_ext4[] = {ext4, quiet, eager, path, NULL}, *for_xfs[] = {xfs, quiet, path, NULL};
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", device->memory);
    int status = run_to_end(is_xfs ? for_xfs : for_ext4);
    need_of_machine(status >= 0, is_xfs ? xfs : ext4);
    if (status > 0) exit(1);
    (void)close(device->memory);
}

/* Returns the open loop device, or -1 if another process has taken it first. */
static int attach_free_loop(int control, int image, char *path, size_t size)
{
    struct loop_config config = {.fd = (uint32_t)image, .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
    (void)snprintf(path, size, "/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
    int loop = open(path, O_RDWR | O_CLOEXEC);
    need_of_machine(loop >= 0, "a free loop device");
    if (ioctl(loop, LOOP_CONFIGURE, &config) == 0) return loop;
    need_of_machine(errno == EBUSY, "loop devices with direct I/O");
    (void)close(loop);
    return -1;
}

static void mount_files(const char *folder, const char *type)
{
    char path[PATH_MAX];
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC), loop = -1;
    need_of_machine(control >= 0, "loop devices");
    (void)snprintf(path, sizeof path, "%s.device/image", folder);
    int image = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    insist(image >= 0, path);
    while (loop < 0) loop = attach_free_loop(control, image, path, sizeof path);
    need_of_machine(mount(path, folder, type, 0, NULL) == 0, type);
    (void)close(loop);
    (void)close(image);
    (void)close(control);
}

/* Process 1 of the namespace. It writes a byte to the server when the devices are mounted, and closes the pipe after the command. */
static int run_inside(const struct slow_disks *s, int to_server)
{
    insist(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0, "prctl");
    need_of_machine(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && mount("proc", "/proc", "proc", 0, NULL) == 0,
                    "the right to mount, outside a plain chroot");
    for (int i = 0; i < s->count; i++) mount_device(&s->devices[i], s->folders[i]);
    insist(write(to_server, "", 1) == 1, "the devices' server");
    for (int i = 0; i < s->count; i++) format_device(&s->devices[i], s->is_xfs);
    for (int i = 0; i < s->count; i++) mount_files(s->folders[i], s->is_xfs ? "xfs" : "ext4");
    int status = run_to_end(s->command);
    if (status < 0) (void)fprintf(stderr, "slow-disk: %s: %s\n", s->command[0], strerror(errno));
    (void)close(to_server);
    return status < 0 ? STATUS_NO_COMMAND : status;
}

/* ---- outside ---- */

static void open_device(struct device *device, const struct device_timing *timing)
{
    device->timing = timing;
    device->fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    need_of_machine(device->fuse >= 0, "FUSE, or the right to use it");
    device->memory = memfd_create("slow-disk", 0);
    insist(device->memory >= 0 && ftruncate(device->memory, DEVICE_BYTES) == 0, "the device's memory");
}

static void serve_until_unmount(struct slow_disks *s, int from_inside)
{
    char byte = 0;
    if (read(from_inside, &byte, 1) != 1) return;
    for (int i = 0; i < s->count; i++) insist(device_serve(&s->devices[i]), "a thread");
    insist(read(from_inside, &byte, 1) == 0, "the pipe");
    for (int i = 0; i < s->count; i++) s->devices[i].is_hurried = true; /* the unmount writes all that is still in the page cache */
}

static bool parse_slow_disks(struct slow_disks *s, char **arguments)
{
    s->is_xfs = *arguments && strcmp(*arguments, "--xfs") == 0;
    if (s->is_xfs) arguments++;
    for (size_t i = 0; *arguments && i < sizeof timings / sizeof *timings; i++)
        if (strcmp(*arguments, timings[i].name) == 0) s->timing = &timings[i];
    if (!s->timing) return false;
    s->folders = arguments + 1;
    while (s->folders[s->count] && strcmp(s->folders[s->count], "--") != 0) s->count++;
    s->command = s->folders + s->count + 1;
    return s->count >= 1 && s->count <= DEVICES_MAX && s->folders[s->count] && s->command[0];
}

int main(int argc, char **argv)
{
    static struct slow_disks s;
    int ends[2];
    if (argc < 1 || !parse_slow_disks(&s, argv + 1)) {
        (void)fprintf(stderr, "usage: slow-disk [--xfs] cloud|desktop FOLDER... -- COMMAND...   (at most %d folders)\n", DEVICES_MAX);
        return STATUS_USAGE;
    }
    errno = EPERM;
    need_of_machine(geteuid() == 0, "root for this run");
    for (int i = 0; i < s.count; i++) open_device(&s.devices[i], s.timing);
    insist(pipe2(ends, O_CLOEXEC) == 0, "pipe2");
    /* After unshare(CLONE_NEWPID), this process could start no threads. */
    pid_t inside = (pid_t)syscall(SYS_clone, CLONE_NEWNS | CLONE_NEWPID | SIGCHLD, NULL, NULL, NULL, NULL);
    need_of_machine(inside >= 0, "the right to make namespaces");
    (void)close(ends[inside == 0 ? 0 : 1]);
    if (inside == 0) return run_inside(&s, ends[1]);
    serve_until_unmount(&s, ends[0]);
    return await_status(inside);
}
