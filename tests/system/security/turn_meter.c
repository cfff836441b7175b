/* Loaded with LD_PRELOAD into a node: keeps the CPU time of the longest turn of its main thread's event loop, which serves the clients.
 *
 * The file named by $SKIFF_TURN holds that time in nanoseconds, as one int64_t. A test reads it, and sets it to 0. The time in which the
 * thread waits for a core does not count, so the figure does not depend on what else the machine runs. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static typeof(epoll_pwait) *real_wait;
static thread_local _Atomic int64_t *longest_ns; /* NULL in the other threads */
static int64_t turn_began_ns;

[[gnu::constructor]] static void begin(void)
{
    *(void **)&real_wait = dlsym(RTLD_NEXT, "epoll_pwait");
    const char *path = getenv("SKIFF_TURN");
    int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) abort();
    longest_ns = mmap(NULL, sizeof *longest_ns, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (longest_ns == MAP_FAILED) abort();
    (void)close(fd);
}

static int64_t thread_cpu_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (now.tv_sec * 1'000'000'000) + now.tv_nsec;
}

[[gnu::visibility("default")]] int epoll_pwait(int epfd, struct epoll_event *events, int maxevents, int timeout, const sigset_t *ss)
{
    if (!longest_ns) return real_wait(epfd, events, maxevents, timeout, ss);
    int64_t turn_ns = thread_cpu_ns() - turn_began_ns;
    if (turn_ns > *longest_ns) *longest_ns = turn_ns;
    int count = real_wait(epfd, events, maxevents, timeout, ss);
    turn_began_ns = thread_cpu_ns();
    return count;
}

[[gnu::visibility("default")]] int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
