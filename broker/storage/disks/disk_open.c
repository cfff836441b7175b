/* Opens many logs at once, with num.recovery.threads.per.data.dir threads for each log directory. A thread changes only the opening that it
 * has taken, and atomic counters. disk_recover.c deals with the results afterwards, in the order of the names. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/disks/recovery_progress.h"
#include "common/checked.h"

#include <stdatomic.h>

#define THREADS_A_DIRECTORY_MAX 64
#define PROGRESS_EVERY_NS       1000000000

struct opening_run {
    struct disks *disks;
    struct dir_openings *dirs;
    struct recovery_progress *progress;
    int64_t log_count;
    _Atomic int64_t told_ns;
};

static size_t opening_threads(const struct opening_run *run, const struct dir_openings *dir)
{
    return min_size(dir->count, min_size(max_size(run->disks->options.recovery_threads, 1), THREADS_A_DIRECTORY_MAX));
}

static void count_recovered_bytes(void *user, int64_t bytes)
{
    struct opening_run *run = user;
    int64_t now_ns = env_clock_ns(run->disks->env), told_ns = run->told_ns;
    run->progress->read_bytes += bytes;
    if (now_ns - told_ns < PROGRESS_EVERY_NS || !atomic_compare_exchange_strong(&run->told_ns, &told_ns, now_ns)) return;
    log_line(env_logger(run->disks->env), LOG_INFO, "log", "%lld of %lld logs are recovered, %lld MB read",
             (long long)(run->log_count - run->progress->remaining_logs), (long long)run->log_count,
             (long long)(run->progress->read_bytes / 1000000));
}

static void open_next_logs(void *arg, size_t thread)
{
    struct opening_run *run = arg;
    struct dir_openings *dir = run->dirs;
    for (; thread >= opening_threads(run, dir); dir++) thread -= opening_threads(run, dir);
    for (size_t i = dir->next++; i < dir->count; i = dir->next++) {
        struct log_opening *opening = &dir->logs[i];
        struct plog_claims claims = opening->claims;
        claims.on_scanned = count_recovered_bytes;
        claims.user = run;
        opening->err = plog_open_apart(&run->disks->logs, dir->path, opening->name, run->disks->options.log_defaults, &claims,
                                       &opening->log, &opening->recovery);
        run->progress->remaining_logs--;
        count_recovered_bytes(run, 0);
    }
}

void disks_open_logs(struct disks *disks, struct dir_openings *dirs, size_t dir_count)
{
    struct recovery_progress unseen = {0};
    int64_t began_ns = env_clock_ns(disks->env);
    struct opening_run run = {.disks = disks, .dirs = dirs, .told_ns = began_ns};
    size_t threads = 0;
    for (size_t i = 0; i < dir_count; i++) {
        threads += opening_threads(&run, &dirs[i]);
        run.log_count += (int64_t)dirs[i].count;
    }
    if (threads == 0) return;
    run.progress = disks->options.recovery_progress ? disks->options.recovery_progress : &unseen;
    run.progress->remaining_logs = run.log_count;
    env_parallel(disks->env, threads, open_next_logs, &run);
    log_line(env_logger(disks->env), LOG_INFO, "log", "opened %lld logs in %lld ms with %zu threads, and read %lld bytes of their batches",
             (long long)run.log_count, (long long)((env_clock_ns(disks->env) - began_ns) / 1000000), threads,
             (long long)run.progress->read_bytes);
}
