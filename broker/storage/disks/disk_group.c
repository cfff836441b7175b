/* On a slow disk, a frame or a commit round waits for the batches that the last one has released (group_commit.h), and a frame for
 * the rest of a burst (burst.h). See disks.h. */
#include "broker/storage/disks/disks_internal.h"

static uint32_t count_unflushed_batches(const struct list *logs)
{
    uint32_t count = 0;
    LIST_FOR_EACH (logs, node) count += plog_unflushed_batches(disk_log_to_sync(node)->log);
    return count;
}

void flush_group_add(struct commit_group *commit, const struct log_dir *dir, uint32_t batches)
{
    if (disk_speed_is_slow(&dir->journal.speed)) group_commit_on_append(commit, batches, env_now_us(dir->env));
}

void disks_on_group_timer(struct env_timer *timer, int64_t) { disks_schedule(CONTAINER_OF(timer, struct disks, group_timer)); }

static void end_group_wait_at(struct log_dir *dir, int64_t at_us)
{
    struct env_timer *timer = &dir->disks->group_timer;
    if (!heap_is_linked(&timer->node) || at_us < timer->node.key) env_timer_set(dir->env, timer, at_us);
}

/* The first call after a flush comes at the end of its turn. Batches that were held back meanwhile have been appended by then, and no
 * producer has had its answer. */
bool flush_group_waits(struct commit_group *commit, struct log_dir *dir, const struct list *logs)
{
    int64_t now_us = env_now_us(dir->env);
    if (commit->appended > 0) group_commit_on_flush(commit, count_unflushed_batches(logs), now_us);
    if (commit->expected == 0 || list_is_empty(logs) || !group_commit_waits(commit, count_unflushed_batches(logs), now_us)) return false;
    env_mark(dir->env, "a flush waited for more batches");
    end_group_wait_at(dir, commit->deadline_us);
    return true;
}

bool log_dir_awaits_burst(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    bool has_batches = !list_is_empty(&journal->to_write);
    int64_t now_us = env_now_us(dir->env);
    if (has_batches && journal->was_idle && log_dir_is_slow(dir)) {
        const struct disk_log *first = disk_log_to_sync(list_first(&journal->to_write));
        burst_begin(&journal->bursts, map_hash(0, MAP_KEY(&first->target)), journal->speed.flush_us, now_us);
    }
    journal->was_idle = !has_batches && !journal->is_writing;
    if (!burst_is_open(&journal->bursts, now_us)) return false;
    uint32_t queued = count_unflushed_batches(&journal->to_write);
    if (journal->is_writing) {
        (void)burst_count(&journal->bursts, journal->burst_in_frame + queued + count_unflushed_batches(&journal->writing));
        return false;
    }
    journal->burst_in_frame = queued;
    if (!has_batches || !burst_count(&journal->bursts, queued)) return false;
    env_mark(dir->env, "a frame waited for the rest of a burst");
    end_group_wait_at(dir, journal->bursts.until_us);
    return true;
}
