#include "broker/http/workers.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/io/io.h"
#include "common/os/os.h"
#include "common/str.h"

#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define TURN_WAIT_NS  UINT64_C(10000000000)
#define VARIABLES_MAX 64

void workers_init(struct workers *workers, size_t count)
{
    *workers = (struct workers){.count = count};
    int failed = uv_mutex_init(&workers->mutex) | uv_cond_init(&workers->changed);
    ASSERT(!failed);
    list_init(&workers->waiting[0]);
    list_init(&workers->waiting[1]);
    list_init(&workers->running);
    list_init(&workers->turns);
}

void workers_deinit(struct workers *workers)
{
    uv_cond_destroy(&workers->changed);
    uv_mutex_destroy(&workers->mutex);
}

void workers_stop(struct workers *workers)
{
    uv_mutex_lock(&workers->mutex);
    workers->is_stopping = true;
    LIST_FOR_EACH (&workers->running, node) (void)kill(CONTAINER_OF(node, struct worker, node)->pid, SIGKILL);
    uv_cond_broadcast(&workers->changed);
    uv_mutex_unlock(&workers->mutex);
}

/* ---- turns ---- */

/* With the mutex. Returns false if the time is over or the node stops. */
static bool await_workers_change(struct workers *workers, uint64_t until_ns)
{
    uint64_t now_ns = uv_hrtime();
    if (workers->is_stopping || now_ns >= until_ns) return false;
    (void)uv_cond_timedwait(&workers->changed, &workers->mutex, until_ns - now_ns);
    return true;
}

bool workers_pause(struct workers *workers, int64_t us)
{
    uint64_t until_ns = uv_hrtime() + (uint64_t)us * 1000;
    uv_mutex_lock(&workers->mutex);
    while (await_workers_change(workers, until_ns)) continue;
    bool goes_on = !workers->is_stopping;
    uv_mutex_unlock(&workers->mutex);
    return goes_on;
}

static bool has_free_turn(struct workers *workers, const char *user)
{
    size_t count = 0;
    size_t count_of_user = 0;
    LIST_FOR_EACH (&workers->turns, node) {
        count++;
        count_of_user += strcmp(CONTAINER_OF(node, struct worker, turn)->user, user) == 0;
    }
    return count < workers->count && count_of_user < workers->count - 1;
}

static bool is_turn_of_worker(struct workers *workers, const struct worker *worker)
{
    for (size_t i = 0; i < ARRAY_COUNT(workers->waiting) && !workers->is_stopping; i++)
        LIST_FOR_EACH (&workers->waiting[i], node)
            if (has_free_turn(workers, CONTAINER_OF(node, struct worker, node)->user)) return node == &worker->node;
    return false;
}

bool workers_await_turn(struct workers *workers, struct worker *worker, const char *user)
{
    uint64_t until_ns = uv_hrtime() + TURN_WAIT_NS;
    *worker = (struct worker){.user = user, .socket = -1};
    uv_mutex_lock(&workers->mutex);
    list_push_back(&workers->waiting[!*user], &worker->node);
    while (!is_turn_of_worker(workers, worker) && await_workers_change(workers, until_ns)) continue;
    bool has_turn = is_turn_of_worker(workers, worker);
    if (has_turn) list_push_back(&workers->turns, &worker->turn);
    list_remove(&worker->node);
    uv_cond_broadcast(&workers->changed);
    uv_mutex_unlock(&workers->mutex);
    return has_turn;
}

/* ---- processes ---- */

/* The node's environment may have passwords and the keys of its object store. */
static const char *const PASSED_VARIABLES[] = {
    "LD_LIBRARY_PATH=", "DYLD_LIBRARY_PATH=", "TZ=", "ASAN_OPTIONS=", "LSAN_OPTIONS=", "TSAN_OPTIONS=", "UBSAN_OPTIONS=", "MUTANT="};

static bool is_variable_passed(const char *variable, const struct config *of_tables)
{
    for (size_t i = 0; i < ARRAY_COUNT(PASSED_VARIABLES); i++)
        if (str_begins_with(slice_str(variable), PASSED_VARIABLES[i])) return true;
    return of_tables && table_order_passes_variable(of_tables, variable);
}

/* posix_spawn() copies no page tables and holds up only this thread. */
bool workers_spawn_program(const char *name, const struct config *of_tables, const int *files, int file_count, pid_t *pid)
{
    char program[] = "skiff";
    char command[] = "internal";
    char what[32];
    char *arguments[] = {program, command, what, NULL};
    char *variables[VARIABLES_MAX + 1] = {NULL};
    size_t count = 0;
    (void)snprintf(what, sizeof what, "%s", name);
    for (char **each = environ; *each && count < VARIABLES_MAX; each++)
        if (is_variable_passed(*each, of_tables)) variables[count++] = *each;
    posix_spawn_file_actions_t actions;
    if (posix_spawn_file_actions_init(&actions)) return false;
    int failed = 0;
    for (int fd = 0; fd < file_count; fd++) failed |= posix_spawn_file_actions_adddup2(&actions, files[fd], fd);
    if (!failed) failed = posix_spawn(pid, os_program_path(), &actions, NULL, arguments, variables);
    (void)posix_spawn_file_actions_destroy(&actions);
    return !failed;
}

static void warn_without_landlock(void)
{
    struct logger logger = io_stderr_logger(LOG_WARN);
    if (os_lacks_landlock(false))
        log_line(&logger, LOG_WARN, "admin",
                 "the console's workers can read every file of this node's user, because Landlock is missing. Use Linux 5.13 or later, and "
                 "allow the landlock_* system calls");
}

bool workers_spawn(struct workers *workers, struct worker *worker, const int files[static 3], const struct config *of_tables)
{
    int ends[2];
    if (os_socket_pair(ends) != 0) return false;
    const int all[] = {files[0], files[1], files[2], [PAGE_NODE_FD] = ends[1]};
    bool is_started = workers_spawn_program(PAGE_WORKER_COMMAND, of_tables, all, ARRAY_COUNT(all), &worker->pid);
    (void)close(ends[1]);
    if (!is_started) {
        (void)close(ends[0]);
        return false;
    }
    worker->socket = ends[0];
    uv_mutex_lock(&workers->mutex);
    list_push_back(&workers->running, &worker->node);
    if (workers->is_stopping) (void)kill(worker->pid, SIGKILL);
    bool is_first = !workers->has_spawned;
    workers->has_spawned = true;
    uv_mutex_unlock(&workers->mutex);
    if (is_first) warn_without_landlock();
    return true;
}

/* The process leaves the list before it is reaped, so that workers_stop() never kills another one that has got its pid. */
int64_t workers_end_turn(struct workers *workers, struct worker *worker)
{
    struct rusage usage = {0};
    uv_mutex_lock(&workers->mutex);
    bool is_started = list_is_linked(&worker->node);
    if (is_started) list_remove(&worker->node);
    uv_mutex_unlock(&workers->mutex);
    if (is_started) {
        (void)kill(worker->pid, SIGKILL);
        (void)OS_RETRY(wait4(worker->pid, NULL, 0, &usage));
    }
    uv_mutex_lock(&workers->mutex);
    list_remove(&worker->turn);
    uv_cond_broadcast(&workers->changed);
    uv_mutex_unlock(&workers->mutex);
    return ((int64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000) + usage.ru_utime.tv_usec + usage.ru_stime.tv_usec;
}
