/* Flushes that nobody waits for, of topics with flush.policy=os. They keep the unflushed tail short, so that a transaction, a change of the
 * policy or a stop has little to wait for. Each is small, because the flushes of other topics queue behind it in the device. When producers
 * outrun the disk they grow all the same, and so they stay out of the rounds that acknowledgements wait for. */
#include "broker/storage/disks/disks_internal.h"

#define BACKGROUND_BYTES    (1 << 20) /* so many make a log due, and end a commit */
#define BACKGROUND_LOGS_MAX 16        /* in one commit */
#define BACKGROUND_TURN_US  1000000

static void on_background_due(struct env_timer *timer, int64_t now_us);

static void plan_background_flush(struct log_dir *dir)
{
    struct log_dir_background *background = &dir->background;
    if (background->is_under_way || (list_is_empty(&background->large) && list_is_empty(&background->waiting))) return;
    if (!heap_is_linked(&background->timer.node)) env_timer_init(&background->timer, on_background_due);
    env_timer_set(dir->env, &background->timer, list_is_empty(&background->large) ? background->turn_us : env_now_us(dir->env));
}

void disk_log_flush_in_background(struct disk_log *log)
{
    struct log_dir *dir = log->dir;
    struct log_dir_background *background = &dir->background;
    if (!log->log || !dir->is_online || dir->disks->is_stopped) return;
    bool is_large = plog_unflushed_bytes(log->log) >= BACKGROUND_BYTES;
    if (list_is_linked(&log->to_sync)) {
        if (!log->is_in_background || log->is_large || !is_large) return;
        list_remove(&log->to_sync);
    }
    if (!is_large && list_is_empty(&background->waiting)) background->turn_us = env_now_us(dir->env) + BACKGROUND_TURN_US;
    log->is_in_background = true;
    log->is_large = is_large;
    list_push_back(is_large ? &background->large : &background->waiting, &log->to_sync);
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
    bool is_turn = !list_is_empty(&background->waiting) && now_us >= background->turn_us;
    struct list *logs = is_turn ? &background->waiting : &background->large;
    struct file_set set;
    int64_t bytes = 0;
    file_set_init(&set);
    for (int i = 0; i < BACKGROUND_LOGS_MAX && bytes < BACKGROUND_BYTES && !list_is_empty(logs); i++) {
        struct disk_log *log = disk_log_to_sync(list_first(logs));
        bytes += plog_unflushed_bytes(log->log);
        bool opens_files = plog_flush_opens(log->log) > 0;
        join_background_flush(log, &set);
        if (opens_files && plog_holds_reserve(log->log)) break;
    }
    if (is_turn) background->turn_us = now_us + BACKGROUND_TURN_US / (bytes < BACKGROUND_BYTES ? 1 : BACKGROUND_LOGS_MAX);
    if (!list_is_empty(&background->flushing)) {
        env_mark(dir->env, "logs were flushed in the background");
        background->is_under_way = true;
        background->commit = (struct env_op){.done = on_background_commit};
        flush_watch_begin_large(&background->watch, dir, bytes);
        file_set_commit(&set, dir->env, &background->commit);
    }
    file_set_deinit(&set);
    plan_background_flush(dir);
}
