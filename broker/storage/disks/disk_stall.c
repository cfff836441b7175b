/* Flushes that take longer than log.flush.stall.ms. Time in which this process stood still does not count.
 *
 * Such a flush has not failed: shared storage that hangs usually comes back with all that was written. So the directory stays online. Its
 * replicas give way to others meanwhile, and return when that same flush has succeeded. */
#include "broker/storage/disks/disks_internal.h"

#define STALL_REMINDER_US    1000000
#define SLOWEST_BYTES_PER_US 10

bool log_dir_is_stalled(const struct log_dir *dir) { return dir->is_online && dir->stall_count > 0; }

int32_t disks_count_stalled(const struct disks *disks)
{
    int32_t count = 0;
    for (size_t i = 0; i < disks->dir_count; i++) count += log_dir_is_stalled(disks->dirs[i]);
    return count;
}

static void report_stall(const struct log_dir *dir)
{
    const struct disks_options *options = &dir->disks->options;
    if (options->events->on_stall) options->events->on_stall(options->user, dir);
}

static void on_flush_overdue(struct patience *patience, int64_t now_us)
{
    struct flush_watch *watch = CONTAINER_OF(patience, struct flush_watch, patience);
    struct log_dir *dir = watch->dir;
    if (!dir->is_online) return;
    bool is_first = !watch->is_overdue && dir->stall_count++ == 0;
    watch->is_overdue = true;
    patience_begin(patience, dir->env, STALL_REMINDER_US, on_flush_overdue);
    if (is_first) {
        env_mark(dir->env, "a log directory stalled");
        log_line(env_logger(dir->env), LOG_ERROR, "log",
                 "log directory %s hangs: a flush has taken more than %lld ms (log.flush.stall.ms). Other replicas take over where they "
                 "can, until it has ended. Check the disk",
                 dir->path, (long long)dir->disks->options.flush_stall_ms);
    }
    report_stall(dir);
    /* New logs of other directories may have been waiting for the checkpoints of this one. */
    if (is_first && dir->disks->awaits_checkpoint && !dir->disks->is_stopped) env_timer_set(dir->env, &dir->disks->checkpoint, now_us);
}

void flush_watch_begin(struct flush_watch *watch, struct log_dir *dir) { flush_watch_begin_large(watch, dir, 0); }

void flush_watch_begin_large(struct flush_watch *watch, struct log_dir *dir, int64_t bytes)
{
    ASSERT(!watch->is_overdue);
    watch->dir = dir;
    patience_begin(&watch->patience, dir->env, dir->disks->options.flush_stall_ms * 1000 + bytes / SLOWEST_BYTES_PER_US, on_flush_overdue);
}

void flush_watch_end(struct flush_watch *watch, bool has_succeeded)
{
    struct log_dir *dir = watch->dir;
    patience_end(&watch->patience);
    if (!watch->is_overdue) return;
    watch->is_overdue = false;
    dir->stall_count--;
    if (!has_succeeded || !dir->is_online) return;
    if (dir->stall_count == 0) {
        env_mark(dir->env, "a stalled log directory came back");
        log_line(env_logger(dir->env), LOG_INFO, "log", "log directory %s works again, and has lost nothing", dir->path);
    }
    report_stall(dir);
}
