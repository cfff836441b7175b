/* Flushes that nobody waits for, of topics with flush.policy=os. They keep the unflushed tail short, so that a transaction, a change of the
 * policy or a stop has little to wait for. They may be large, so they stay out of the rounds that acknowledgements wait for. */
#include "broker/storage/disks/disks_internal.h"

#define BACKGROUND_PAUSE_US 1000000
#define BACKGROUND_LOGS_MAX 16 /* in one commit */

static void plan_background_flush(struct log_dir *dir)
{
    struct log_dir_background *background = &dir->background;
    if (background->is_under_way || heap_is_linked(&background->timer.node) || list_is_empty(&background->waiting)) return;
    env_timer_set(dir->env, &background->timer, env_now_us(dir->env) + BACKGROUND_PAUSE_US);
}

void disk_log_flush_in_background(struct disk_log *log)
{
    struct log_dir *dir = log->dir;
    if (!log->log || !dir->is_online || dir->disks->is_stopped || list_is_linked(&log->to_sync)) return;
    log->is_in_background = true;
    list_push_back(&dir->background.waiting, &log->to_sync);
    plan_background_flush(dir);
}

static void on_background_commit(struct env_op *op, enum err err, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(op, struct log_dir, background.commit);
    struct log_dir_background *background = &dir->background;
    background->is_under_way = false;
    flush_watch_end(&background->watch, err == ERR_OK);
    while (!list_is_empty(&background->flushing)) disk_log_end_flush(disk_log_to_sync(list_first(&background->flushing)), err, now_us);
    if (err != ERR_OK) log_dir_fail(dir, "a flush", err);
    plan_background_flush(dir);
    disks_schedule(dir->disks);
}

/* A log with entries in the journal needs a write-back, which only a round does. */
static void join_background_flush(struct disk_log *log, struct file_set *set)
{
    list_remove(&log->to_sync);
    log->is_in_background = false;
    if (list_is_linked(&log->to_write_back))
        disk_log_flush(log);
    else if (plog_flush_begin(log->log, set, &log->flush))
        disk_log_enter_flush(log, &log->dir->background.flushing);
}

static void on_background_due(struct env_timer *timer, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, background.timer);
    struct log_dir_background *background = &dir->background;
    struct file_set set;
    (void)now_us;
    file_set_init(&set);
    for (int i = 0; i < BACKGROUND_LOGS_MAX && !list_is_empty(&background->waiting); i++)
        join_background_flush(disk_log_to_sync(list_first(&background->waiting)), &set);
    if (!list_is_empty(&background->flushing)) {
        env_mark(dir->env, "logs were flushed in the background");
        background->is_under_way = true;
        background->commit = (struct env_op){.done = on_background_commit};
        flush_watch_begin(&background->watch, dir);
        file_set_commit(&set, dir->env, &background->commit);
    }
    file_set_deinit(&set);
    plan_background_flush(dir);
}

void log_dir_init_background(struct log_dir *dir)
{
    list_init(&dir->background.waiting);
    list_init(&dir->background.flushing);
    env_timer_init(&dir->background.timer, on_background_due);
}

void log_dir_stop_background(struct log_dir *dir)
{
    env_timer_clear(dir->env, &dir->background.timer);
    while (list_pop_front(&dir->background.waiting) != NULL) continue;
}
