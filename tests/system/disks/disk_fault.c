/* Loaded with LD_PRELOAD into a node: makes its disk fail, and its wall clock wrong, on demand.
 *
 * The file named by $SKIFF_FAULT holds one line, or nothing: "CALL ERRNO-NUMBER PART-OF-PATH", e.g. "pwritev 28 /orders-0/".
 * While it says so, that call on a file whose path contains the part fails with that error, or with -1 does not return.  Read
 * anew at each call, so a test switches the fault on and off from outside. Below -1, -N delays the call by N milliseconds. With a fourth
 * word "once" the first such call removes the file.
 *
 * The file named by $SKIFF_CLOCK holds the seconds by which the wall clock is ahead. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

/* 0, or the error that `call` on `fd` has to fail with; negative: it has to wait. */
static int read_plan(const char *call, int fd)
{
    char line[512] = "", link[64], path[1024], wanted[32], part[256];
    int error = 0;
    const char *control = getenv("SKIFF_FAULT");
    FILE *file = control ? fopen(control, "re") : NULL;
    if (!file) return 0;
    bool planned = fgets(line, sizeof line, file) && sscanf(line, "%31s %d %255s", wanted, &error, part) == 3;
    (void)fclose(file);
    if (!planned || strcmp(wanted, call) != 0) return 0;
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, sizeof path - 1);
    if (n < 0) return 0;
    path[n] = '\0';
    if (!strstr(path, part)) return 0;
    return !strstr(line, " once") || unlink(control) == 0 ? error : 0;
}

static int planned_error(const char *call, int fd)
{
    int error;
    while ((error = read_plan(call, fd)) == -1) (void)usleep(10000);
    if (error >= 0) return error;
    (void)usleep((useconds_t)-error * 1000);
    return 0;
}

static int sync_with(const char *call, int fd)
{
    union {
        void *symbol;
        int (*call)(int);
    } real = {.symbol = dlsym(RTLD_NEXT, call)};
    int error = planned_error(call, fd);
    if (error == 0) return real.call(fd);
    errno = error;
    return -1;
}

__attribute__((visibility("default"))) int fsync(int fd) { return sync_with("fsync", fd); }
__attribute__((visibility("default"))) int fdatasync(int fd) { return sync_with("fdatasync", fd); }

__attribute__((visibility("default"))) ssize_t sendfile(int to, int from, off_t *position, size_t size)
{
    union {
        void *symbol;
        ssize_t (*call)(int, int, off_t *, size_t);
    } real = {.symbol = dlsym(RTLD_NEXT, "sendfile")};
    int error = planned_error("sendfile", from);
    if (error == 0) return real.call(to, from, position, size);
    errno = error;
    return -1;
}

__attribute__((visibility("default"))) ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t position)
{
    union {
        void *symbol;
        ssize_t (*call)(int, const struct iovec *, int, off_t);
    } real = {.symbol = dlsym(RTLD_NEXT, "pwritev")};
    int error = planned_error("pwritev", fd);
    if (error == 0 && (fcntl(fd, F_GETFL) & O_DSYNC)) error = planned_error("fdatasync", fd); /* such a write includes a flush */
    if (error == 0) return real.call(fd, parts, count, position);
    errno = error;
    return -1;
}

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *now)
{
    union {
        void *symbol;
        int (*call)(clockid_t, struct timespec *);
    } real = {.symbol = dlsym(RTLD_NEXT, "clock_gettime")};
    int status = real.call(clock, now);
    const char *control = getenv("SKIFF_CLOCK");
    FILE *file = clock == CLOCK_REALTIME && control ? fopen(control, "re") : NULL;
    if (!file) return status;
    long ahead_s = 0;
    if (fscanf(file, "%ld", &ahead_s) == 1) now->tv_sec += ahead_s;
    (void)fclose(file);
    return status;
}
