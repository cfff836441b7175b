/* What a log directory writes so that the next start is short: epochs and saves with each checkpoint, and everything at a clean stop.
 *
 * Logs save one after the other, and only in the first tenth of the time between two checkpoints. So flushes that producers wait for keep
 * the disk most of the time. Logs that did not get their turn are the first after the next checkpoint. On a slow disk it is the number of
 * flushes that delays producers, so several logs save with one commit. */
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"

#define SAVE_US_A_CHECKPOINT_MS 100
/* Each of the logs that write together has up to this number of files open. */
#define FILES_A_CLOSING_LOG 8
#define SLOW_SAVES_TOGETHER 32
#define LOGS_TOGETHER_MAX   1024
#define EPOCH_FILES_SHARE   4 /* the epoch files of all directories take 1/4 of open_files_max */

static size_t logs_together(const struct log_dir *dir)
{
    return max_size(1, min_size(LOGS_TOGETHER_MAX, dir->disks->options.open_files_max / 2 / FILES_A_CLOSING_LOG));
}

/* ---- with each checkpoint ---- */

static void save_next_log(struct log_dir *dir);

static void on_log_saved(struct env_op *op, enum err err, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(op, struct log_dir, saves.commit);
    dir->saves.is_under_way = false;
    if (err != ERR_OK) log_dir_fail(dir, "saving an index", err);
    if (now_us < dir->saves.until_us) save_next_log(dir);
}

/* The further logs must leave the last descriptors to appends. */
static bool has_room_for_save(const struct log_dir *dir, const struct file_set *set, size_t log_count)
{
    size_t count_max = log_dir_is_slow(dir) ? min_size(SLOW_SAVES_TOGETHER, logs_together(dir) / 2 / dir->disks->dir_count) : 1;
    if (file_set_is_empty(set)) return true;
    return log_count < count_max && set->file_count > 0 && !set->files[set->file_count - 1]->is_from_reserve;
}

static void save_next_log(struct log_dir *dir)
{
    struct log_dir_saves *saves = &dir->saves;
    struct file_set set;
    if (saves->is_under_way || dir->space.is_full || dir->disks->is_stopped) return;
    file_set_init(&set);
    for (size_t count = 0; dir->is_online && has_room_for_save(dir, &set, count); count++) {
        struct list_node *node = list_pop_front(&saves->waiting);
        if (!node) break;
        struct disk_log *log = CONTAINER_OF(node, struct disk_log, to_save);
        if (!file_set_is_empty(&set)) env_mark(dir->env, "several logs saved with one commit");
        enum err err = log->dir == dir ? plog_save(log->log, &set) : ERR_OK;
        if (err != ERR_OK) log_dir_fail(dir, "saving an index", err);
    }
    saves->is_under_way = dir->is_online && !file_set_is_empty(&set);
    saves->commit = (struct env_op){.done = on_log_saved};
    if (saves->is_under_way) file_set_commit(&set, dir->env, &saves->commit);
    file_set_deinit(&set);
}

/* The recovery points in the next checkpoint can only be as high as the epochs that are written now. After a failover all logs have a new
 * one. Some then wait for a later checkpoint, because flushes and a stop wait behind these writes. */
void log_dir_save_logs(struct log_dir *dir, struct used_logs used, struct file_replace_group *group)
{
    size_t writes_max = min_size(LOGS_TOGETHER_MAX, 1 + dir->disks->options.open_files_max / EPOCH_FILES_SHARE / dir->disks->dir_count);
    size_t epoch_writes = 0;
    if (!dir->is_online) return;
    for (size_t i = 0; i < used.count; i++) {
        struct disk_log *log = used.logs[i];
        if (log->owner && !list_is_linked(&log->to_save) && plog_wants_save(log->log)) list_push_back(&dir->saves.waiting, &log->to_save);
        if (epoch_writes < writes_max) plog_write_epochs_in(log->log, group);
        epoch_writes += plog_is_writing_epochs(log->log);
        /* The other epochs can wait, but an append that finds no descriptor takes the directory offline. */
        if (plog_epochs_use_reserve(log->log)) writes_max = 0;
    }
    dir->saves.until_us = saturating_add_i64(env_now_us(dir->env), dir->disks->options.checkpoint_interval_ms * SAVE_US_A_CHECKPOINT_MS);
    save_next_log(dir);
}

/* ---- at a clean stop ---- */

static bool may_close_all(struct list *logs)
{
    bool may_close = true;
    LIST_FOR_EACH (logs, node) may_close &= plog_may_close(disk_log_in_dir(node)->log);
    return may_close;
}

static enum err close_in_groups(struct list *logs, size_t group_size)
{
    struct plog *group[LOGS_TOGETHER_MAX] = {0};
    size_t count = 0;
    LIST_FOR_EACH (logs, node) {
        group[count++] = disk_log_in_dir(node)->log;
        if (count < group_size) continue;
        enum err err = plog_close_together(group, count);
        if (err != ERR_OK) return err;
        count = 0;
    }
    return plog_close_together(group, count);
}

enum err log_dir_close_logs(struct log_dir *dir)
{
    if (dir->saves.is_under_way || !may_close_all(&dir->attached) || !may_close_all(&dir->unclaimed)) return ERR_AGAIN;
    enum err err = close_in_groups(&dir->attached, logs_together(dir));
    return err != ERR_OK ? err : close_in_groups(&dir->unclaimed, logs_together(dir));
}
