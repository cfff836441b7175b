/* Flushes through the journal, and the write-backs that free its space. See disks.h.
 *
 * A sweep frees the space:
 *
 *   1. It begins between two rounds, and notes the end of the journal. Every journaled log becomes due.
 *
 *   2. Each round writes back a few of the due logs, so that flushes of large appends do not wait for all of them. On a slow disk
 *      it takes many, because each round delays the frames by several flushes.
 *
 *   3. When none is due, the journal is released up to the noted end (J-REUSE).
 *
 * A sweep begins when half of the journal is used, and with each checkpoint. While the journal is full, logs are flushed in rounds. */
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

#define WRITE_BACKS_A_ROUND 16
#define WRITE_BACKS_A_SLOW_ROUND 256

/* ---- the disk's speed ---- */

int32_t log_dir_flush_us(const struct log_dir *dir)
{
    return dir->is_online && dir->journal.is_in_use ? (int32_t)min_i64(dir->journal.speed.flush_us, INT32_MAX) : 0;
}

void disks_adapt_journals(struct disks *disks)
{
    const struct disks_options *options = &disks->options;
    int64_t bytes = INT64_MAX;
    disks->env->has_slow_disk = false;
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir_journal *journal = &disks->dirs[i]->journal;
        if (!journal->is_in_use) continue;
        disks->env->has_slow_disk |= disk_speed_is_slow(&journal->speed);
        bytes = min_i64(bytes, min_i64(disk_speed_journal_bytes(&journal->speed), (int64_t)journal_entry_max(journal->ring)));
    }
    if (bytes == INT64_MAX || !options->adapts_journal) return;
    bool has_grown = bytes > options->journal_append_max;
    disks->logs.journal_append_max = (size_t)(has_grown ? bytes : options->journal_append_max);
    if (options->direct_bytes_min > 0 && !options->keeps_direct_min)
        disks->logs.direct.flush_bytes_min = max_i64(options->direct_bytes_min, has_grown ? bytes : 0);
}

static void begin_journal_write(struct log_dir *dir, void (*done)(struct env_op *op, enum err err, int64_t now_us))
{
    struct log_dir_journal *journal = &dir->journal;
    journal->is_writing = true;
    journal->writing_since_us = env_now_us(dir->env);
    journal->write = (struct env_op){.done = done};
    flush_watch_begin(&journal->watch, dir);
}

static void end_journal_write(struct log_dir *dir, enum err err)
{
    dir->journal.is_writing = false;
    flush_watch_end(&dir->journal.watch, err == ERR_OK || err == ERR_NO_SPACE);
}

static void on_blocks_prepared(struct env_op *op, enum err err, int64_t)
{
    struct log_dir *dir = CONTAINER_OF(op, struct log_dir, journal.write);
    end_journal_write(dir, err);
    journal_prepared(dir->journal.ring, err);
    if (err != ERR_OK && err != ERR_NO_SPACE) log_dir_fail(dir, "a write to the journal", err);
    log_dir_continue_repair(dir);
    disks_schedule(dir->disks);
}

/* While appends wait, frames and zeros take turns. */
static bool start_preparing(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    bool is_frame_due = journal->has_just_prepared && (!list_is_empty(&journal->to_write) || journal_has_news(journal->ring));
    if (is_frame_due || !journal_is_unprepared(journal->ring) || !disk_speed_is_slow(&journal->speed)) return false;
    env_mark(dir->env, "blocks of a journal were prepared");
    begin_journal_write(dir, on_blocks_prepared);
    journal->has_just_prepared = true;
    (void)journal_prepare(journal->ring, &journal->write);
    return true;
}

/* ---- frames ---- */

static void end_frame_flushes(struct log_dir *dir, enum err err, int64_t now_us)
{
    while (!list_is_empty(&dir->journal.writing)) disk_log_end_flush(disk_log_to_sync(list_first(&dir->journal.writing)), err, now_us);
}

/* Btrfs needs new space for each write, and so does XFS for blocks that a reflink copy shares. The frame stays due, because later ones
 * would not be found behind a gap. To recovery that is only a slow write. */
static void flush_without_journal(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    if (!journal->lacks_space) {
        env_mark(dir->env, "a frame of a journal found no space");
        log_line(env_logger(dir->env), LOG_WARN, "log",
                 "log directory %s has no space to write its journal. Each partition is flushed separately until it has, which is as safe "
                 "but slower",
                 dir->path);
    }
    journal->lacks_space = true;
    for (struct list_node *node; (node = list_pop_front(&journal->to_write));) list_push_back(&dir->to_flush, node);
    for (struct list_node *node; (node = list_pop_front(&journal->writing));) {
        struct disk_log *log = disk_log_to_sync(node);
        plog_flush_cancel(log->log);
        log->is_flushing = false;
        if (log->owner) list_push_back(&dir->to_flush, node);
        disk_log_free_when_over(log);
    }
    log_dir_on_no_space(dir);
}

static void on_frame_written(struct env_op *op, enum err err, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(op, struct log_dir, journal.write);
    struct log_dir_journal *journal = &dir->journal;
    end_journal_write(dir, err);
    if (!list_is_empty(&journal->writing)) histogram_add(&dir->disks->flushes, now_us - journal->writing_since_us, now_us);
    if (err == ERR_NO_SPACE && dir->is_online && !MUTANT("journal_without_space_fails")) {
        flush_without_journal(dir);
    } else {
        if (err == ERR_OK) journal_written(journal->ring);
        journal->lacks_space = false;
        end_frame_flushes(dir, err, now_us);
        if (err != ERR_OK) log_dir_fail(dir, "a write to the journal", err);
        disk_speed_note(&journal->speed, journal->writing_bytes, now_us - journal->writing_since_us);
        disks_adapt_journals(dir->disks);
    }
    log_dir_continue_repair(dir);
    disks_schedule(dir->disks);
}

/* Each journaled log keeps a file open. */
static enum journal_room room_for_log(const struct disk_log *log, size_t bytes)
{
    const struct disks *disks = log->dir->disks;
    if (!list_is_linked(&log->to_write_back) && disks->journaled_count >= disks->journaled_max) return JOURNAL_ROOM_NONE;
    return journal_room(log->dir->journal.ring, bytes);
}

static void join_frame(struct disk_log *log)
{
    struct log_dir_journal *journal = &log->dir->journal;
    flush_group_add(&journal->group, log->dir, plog_unflushed_batches(log->log));
    plog_journal_begin(log->log, journal->ring, &log->flush);
    disk_log_enter_flush(log, &journal->writing);
    journal->has_unswept = true;
    if (list_is_linked(&log->to_write_back)) return;
    list_push_back(&journal->journaled, &log->to_write_back);
    log->dir->disks->journaled_count++;
}

/* A log may have got more records since it asked, and then be too large for the journal. */
static void fill_frame(struct log_dir *dir)
{
    LIST_FOR_EACH (&dir->journal.to_write, node) {
        struct disk_log *log = disk_log_to_sync(node);
        size_t bytes = plog_journal_bytes(log->log);
        enum journal_room room = bytes > 0 ? room_for_log(log, bytes) : JOURNAL_ROOM_NONE;
        if (room == JOURNAL_ROOM_NEXT) return;
        list_remove(node);
        if (room == JOURNAL_ROOM_NOW) {
            join_frame(log);
            continue;
        }
        list_push_back(&dir->to_flush, node);
        dir->journal.overflows += bytes > 0;
        if (bytes > 0) env_mark(dir->env, "a journal was full");
    }
}

static bool may_write_frame(const struct log_dir *dir)
{
    return dir->journal.is_in_use && !dir->journal.is_writing && dir->is_online && !dir->disks->is_stopped;
}

static void write_journal_frame(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    begin_journal_write(dir, on_frame_written);
    journal->has_just_prepared = false;
    journal->writing_bytes = journal_write(journal->ring, &journal->write);
    journal->written_bytes += journal->writing_bytes;
}

void log_dir_start_frame(struct log_dir *dir)
{
    bool awaits_burst = log_dir_awaits_burst(dir);
    if (!may_write_frame(dir) || dir->journal.lacks_space || start_preparing(dir)) return;
    if (flush_group_waits(&dir->journal.group, dir, &dir->journal.to_write) || awaits_burst) return;
    fill_frame(dir);
    if (!journal_has_news(dir->journal.ring)) return;
    write_journal_frame(dir);
    if (MUTANT("journal_entry_counts_before_write")) end_frame_flushes(dir, ERR_OK, env_now_us(dir->env));
}

void log_dir_retry_frame(struct log_dir *dir)
{
    if (may_write_frame(dir) && dir->journal.lacks_space) write_journal_frame(dir);
}

/* ---- write-backs ---- */

void disk_log_begin_write_back(struct disk_log *log, struct file_set *set)
{
    if (!list_is_linked(&log->to_write_back)) return;
    plog_write_back_begin(log->log, set);
    log->is_writing_back = true;
    list_remove(&log->to_write_back);
    list_push_back(&log->dir->journal.writing_back, &log->to_write_back);
}

void disk_log_hurry_write_back(struct disk_log *log)
{
    if (!list_is_linked(&log->to_write_back) || log->is_writing_back) return;
    list_remove(&log->to_write_back);
    list_push_front(&log->dir->journal.due, &log->to_write_back);
    disks_schedule(log->dir->disks);
}

/* The log stays in its list during plog_write_back_done(). That may end a truncation, which would otherwise free a deleted log. */
void log_dir_end_write_backs(struct log_dir *dir)
{
    LIST_FOR_EACH (&dir->journal.writing_back, node) {
        struct disk_log *log = disk_log_to_write_back(node);
        bool is_whole = plog_write_back_done(log->log);
        log->is_writing_back = false;
        list_remove(node);
        if (is_whole) {
            dir->disks->journaled_count--;
            disk_log_free_when_over(log);
            continue;
        }
        list_push_back(&dir->journal.journaled, node);
        if (log->is_truncating || !log->owner) disk_log_hurry_write_back(log);
    }
}

void log_dir_begin_due_write_backs(struct log_dir *dir, struct file_set *set)
{
    if (dir->disks->is_stopped) return; /* log_dir_write_back_wait() takes them all */
    int count = log_dir_is_slow(dir) ? WRITE_BACKS_A_SLOW_ROUND : WRITE_BACKS_A_ROUND;
    for (int i = 0; i < count && !list_is_empty(&dir->journal.due); i++)
        disk_log_begin_write_back(disk_log_to_write_back(list_first(&dir->journal.due)), set);
}

void log_dir_write_back_wait(struct log_dir *dir)
{
    struct file_set set;
    file_set_init(&set);
    LIST_FOR_EACH (&dir->journal.due, node) disk_log_begin_write_back(disk_log_to_write_back(node), &set);
    LIST_FOR_EACH (&dir->journal.journaled, node) disk_log_begin_write_back(disk_log_to_write_back(node), &set);
    enum err err = file_set_commit_wait(&set, dir->env);
    file_set_deinit(&set);
    if (err == ERR_OK)
        log_dir_end_write_backs(dir);
    else
        log_dir_fail(dir, "a flush", err);
}

static void give_up_write_backs(struct log_dir *dir, struct list *logs)
{
    LIST_FOR_EACH (logs, node) {
        struct disk_log *log = disk_log_to_write_back(node);
        plog_give_up_write_back(log->log);
        list_remove(node);
        dir->disks->journaled_count--;
        disk_log_free_when_over(log);
    }
}

void log_dir_give_up_journal(struct log_dir *dir)
{
    give_up_write_backs(dir, &dir->journal.journaled);
    give_up_write_backs(dir, &dir->journal.due);
    if (!dir->is_committing) give_up_write_backs(dir, &dir->journal.writing_back);
}

/* ---- sweeps ---- */

void log_dir_want_sweep(struct log_dir *dir)
{
    if (!dir->journal.has_unswept) return;
    dir->journal.is_sweep_wanted = true;
    disks_schedule(dir->disks);
}

static void begin_sweep(struct log_dir_journal *journal)
{
    journal->sweep_end = journal_end(journal->ring);
    journal->is_sweep_wanted = journal->has_unswept = false;
    for (struct list_node *node; (node = list_pop_front(&journal->journaled));) list_push_back(&journal->due, node);
}

void log_dir_sweep(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    if (!journal->is_in_use || dir->is_committing || !dir->is_online) return;
    bool is_half_used = journal_used_bytes(journal->ring) >= journal_ring_bytes(journal->ring) / 2;
    if (journal->sweep_end == 0 && (journal->is_sweep_wanted || is_half_used)) begin_sweep(journal);
    if (journal->sweep_end == 0 || (!list_is_empty(&journal->due) && !MUTANT("journal_released_before_write_back"))) return;
    journal_release(journal->ring, journal->sweep_end);
    journal->sweep_end = 0;
}
