#include "broker/http/workers.h"

#include "broker/http/question.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#define WORKERS_MAX  3
#define TURN_WAIT_MS 10000

static bool put_into_pipe(const int ends[static 2], size_t count) { return write(ends[1], (char[WORKERS_MAX]){0}, count) > 0; }

bool workers_init(struct workers *workers)
{
    *workers = (struct workers){{-1, -1}, {-1, -1}};
    return os_pipe(workers->turns) == 0 && os_pipe(workers->stop) == 0 && put_into_pipe(workers->turns, WORKERS_MAX);
}

void workers_deinit(const struct workers *workers)
{
    for (size_t i = 0; i < 2; i++) {
        if (workers->turns[i] >= 0) (void)close(workers->turns[i]);
        if (workers->stop[i] >= 0) (void)close(workers->stop[i]);
    }
}

void workers_stop(const struct workers *workers) { (void)put_into_pipe(workers->stop, 1); }

/* Returns what read() does, or -1 if the time is over or the node stops. */
static ssize_t read_unless_stopped(const struct workers *workers, int fd, void *into, size_t size, int64_t timeout_ms)
{
    int64_t until_ms = admin_now_ms() + timeout_ms;
    for (int64_t left_ms = timeout_ms; left_ms > 0; left_ms = until_ms - admin_now_ms()) {
        struct pollfd watched[] = {{.fd = fd, .events = POLLIN}, {.fd = workers->stop[0], .events = POLLIN}};
        (void)poll(watched, 2, (int)left_ms);
        if (watched[1].revents) break;
        ssize_t got = read(fd, into, size);
        if (got >= 0) return got;
    }
    return -1;
}

/* posix_spawn() copies no page tables and holds up only this thread. */
static bool spawn_worker(int order, int answer, int status, pid_t *pid)
{
    char program[] = "skiff", command[] = "internal", what[] = PAGE_WORKER_COMMAND;
    char *arguments[] = {program, command, what, NULL};
    posix_spawn_file_actions_t files;
    if (posix_spawn_file_actions_init(&files)) return false;
    bool has_failed = posix_spawn_file_actions_adddup2(&files, order, STDIN_FILENO) ||
                      posix_spawn_file_actions_adddup2(&files, answer, STDOUT_FILENO) ||
                      posix_spawn_file_actions_adddup2(&files, status, PAGE_STATUS_FD) ||
                      posix_spawn(pid, os_program_path(), &files, NULL, arguments, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    return !has_failed;
}

static enum worker_end await_worker(const struct workers *workers, pid_t pid, int pipe, struct page_result *result)
{
    ssize_t got = read_unless_stopped(workers, pipe, result, sizeof *result, (int64_t)PAGE_SECONDS_MAX * 1000);
    if (got < 0) (void)kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    return got == (ssize_t)sizeof *result ? WORKER_ANSWERED : WORKER_CUT_SHORT;
}

static enum worker_end run_one_worker(const struct workers *workers, int order, int answer, struct page_result *result)
{
    int ends[2];
    pid_t pid = 0;
    if (os_pipe(ends) != 0) return WORKER_NOT_STARTED;
    bool is_started = spawn_worker(order, answer, ends[1], &pid);
    (void)close(ends[1]);
    enum worker_end end = is_started ? await_worker(workers, pid, ends[0], result) : WORKER_NOT_STARTED;
    (void)close(ends[0]);
    return end;
}

enum worker_end workers_run(const struct workers *workers, int order, int answer, struct page_result *result)
{
    char turn = 0;
    if (read_unless_stopped(workers, workers->turns[0], &turn, sizeof turn, TURN_WAIT_MS) < 0) return WORKER_NO_TURN;
    enum worker_end end = run_one_worker(workers, order, answer, result);
    (void)put_into_pipe(workers->turns, 1);
    return end;
}
