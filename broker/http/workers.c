#include "broker/http/workers.h"

#include "broker/http/page_order.h"
#include "broker/http/question.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORKERS_MAX  3
#define TURN_WAIT_MS 10000

bool workers_init(struct workers *workers)
{
    workers->turns = eventfd(WORKERS_MAX, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    workers->stop = eventfd(0, EFD_CLOEXEC);
    return workers->turns >= 0 && workers->stop >= 0;
}

void workers_deinit(const struct workers *workers)
{
    if (workers->turns >= 0) (void)close(workers->turns);
    if (workers->stop >= 0) (void)close(workers->stop);
}

void workers_stop(const struct workers *workers) { (void)eventfd_write(workers->stop, 1); }

/* Returns what read() does, or -1 if the time is over or the node stops. */
static ssize_t read_unless_stopped(const struct workers *workers, int fd, void *into, size_t size, int64_t timeout_ms)
{
    int64_t until_ms = admin_now_ms() + timeout_ms;
    for (int64_t left_ms = timeout_ms; left_ms > 0; left_ms = until_ms - admin_now_ms()) {
        struct pollfd watched[] = {{.fd = fd, .events = POLLIN}, {.fd = workers->stop, .events = POLLIN}};
        (void)poll(watched, 2, (int)left_ms);
        if (watched[1].revents) break;
        ssize_t got = read(fd, into, size);
        if (got >= 0) return got;
    }
    return -1;
}

/* posix_spawn() copies no page tables and holds up only this thread. /proc/self/exe is this very program, also after an upgrade has
 * replaced its file. */
static bool spawn_worker(int order, int answer, int status, pid_t *pid)
{
    char program[] = "skiff", command[] = "internal", what[] = PAGE_WORKER_COMMAND;
    char *arguments[] = {program, command, what, NULL};
    posix_spawn_file_actions_t files;
    if (posix_spawn_file_actions_init(&files)) return false;
    bool has_failed = posix_spawn_file_actions_adddup2(&files, order, STDIN_FILENO) ||
                      posix_spawn_file_actions_adddup2(&files, answer, STDOUT_FILENO) ||
                      posix_spawn_file_actions_adddup2(&files, status, PAGE_STATUS_FD) ||
                      posix_spawn(pid, "/proc/self/exe", &files, NULL, arguments, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    return !has_failed;
}

static enum worker_end await_worker(const struct workers *workers, pid_t pid, int pipe, unsigned *status)
{
    ssize_t got = read_unless_stopped(workers, pipe, status, sizeof *status, (int64_t)PAGE_SECONDS_MAX * 1000);
    if (got < 0) (void)kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    return got == (ssize_t)sizeof *status ? WORKER_ANSWERED : WORKER_CUT_SHORT;
}

static enum worker_end run_one_worker(const struct workers *workers, int order, int answer, unsigned *status)
{
    int ends[2];
    pid_t pid = 0;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return WORKER_NOT_STARTED;
    bool is_started = spawn_worker(order, answer, ends[1], &pid);
    (void)close(ends[1]);
    enum worker_end end = is_started ? await_worker(workers, pid, ends[0], status) : WORKER_NOT_STARTED;
    (void)close(ends[0]);
    return end;
}

enum worker_end workers_run(const struct workers *workers, int order, int answer, unsigned *status)
{
    eventfd_t turn = 0;
    if (read_unless_stopped(workers, workers->turns, &turn, sizeof turn, TURN_WAIT_MS) < 0) return WORKER_NO_TURN;
    enum worker_end end = run_one_worker(workers, order, answer, status);
    (void)eventfd_write(workers->turns, 1);
    return end;
}
