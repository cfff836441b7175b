/* Commit rounds, truncations and deletions of logs. See disks.h.
 *
 * After a failed round the directory goes offline, unless disk_repair.c can help. The kernel may have dropped the unwritten pages, and the
 * next sync would succeed without them. */
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define RECOVERED_FILES_SHARE 2 /* the part that journaled logs may have later */
/* Each log with files costs blocks, and time at each start and stop. So a directory with more logs leaves the further ones blank. */
#define AHEAD_LOGS_MAX     1000
#define AHEAD_LOGS_A_ROUND 128
#define AHEAD_FILES_SHARE  16 /* a new log holds three descriptors until its flush */

static bool has_listener(const struct disk_log *log) { return log->owner && log->dir->is_online; }

void disk_log_free_when_over(struct disk_log *log)
{
    bool is_deleted = !log->is_deleting && log->deletion.done;
    if (is_deleted && !log->is_flushing && !log->is_truncating && !list_is_linked(&log->to_write_back)) disk_log_free(log);
}

/* ---- files for new logs ---- */

static bool is_every_dir_online(const struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (!disks->dirs[i]->is_online) return false;
    return true;
}

/* Nobody needs these files yet, so they must not take the last space or the last descriptors. */
static bool can_spare_files(const struct log_dir *dir)
{
    const struct disks *disks = dir->disks;
    return !disks->is_stopped && !dir->space.is_full && !dir->space.is_short && disks->logs.reserve_opens == 0;
}

/* A replica that seems new may have its records in a directory that is offline. */
bool log_dir_creates_ahead(const struct log_dir *dir)
{
    return log_dir_is_slow(dir) && dir->log_count <= AHEAD_LOGS_MAX && can_spare_files(dir) && is_every_dir_online(dir->disks);
}

/* The first flush of a log takes several of the device. A producer with five requests in flight would wait for those once for every five
 * partitions, whereas the logs of a new topic can share them. */
static void create_logs_ahead(struct log_dir *dir)
{
    size_t left = min_size(AHEAD_LOGS_A_ROUND, 1 + dir->disks->options.open_files_max / AHEAD_FILES_SHARE / dir->disks->dir_count);
    for (struct list_node *node; left > 0 && (node = list_pop_front(&dir->to_create));) {
        struct disk_log *log = CONTAINER_OF(node, struct disk_log, to_save);
        if (!dir->is_online || !can_spare_files(dir) || log->move) continue;
        if (!plog_is_blank(log->log) || plog_is_busy(log->log) || plog_is_failed(log->log)) continue;
        env_mark(dir->env, "a log got its files before its first append");
        enum err err = plog_create_files(log->log);
        if (err == ERR_OK)
            disk_log_flush(log);
        else
            disk_log_on_error(log, "creating a log", err);
        left--;
    }
}

/* ---- commit rounds ---- */

void disk_log_flush(struct disk_log *log)
{
    struct log_dir *dir = log->dir;
    if (log->is_in_background && list_is_linked(&log->to_sync)) list_remove(&log->to_sync);
    log->is_in_background = false;
    if (!log->log || !dir->is_online || list_is_linked(&log->to_sync)) return;
    bool is_small = dir->journal.is_in_use && !dir->journal.lacks_space && plog_journal_bytes(log->log) > 0;
    list_push_back(is_small ? &dir->journal.to_write : &dir->to_flush, &log->to_sync);
    disks_schedule(dir->disks);
}

void disk_log_enter_flush(struct disk_log *log, struct list *under_way)
{
    log->is_flushing = true;
    log->flush_truncations = log->truncations;
    list_push_back(under_way, &log->to_sync);
}

void disk_log_end_flush(struct disk_log *log, enum err err, int64_t now_us)
{
    const struct disk_events *events = log->dir->disks->options.events;
    bool was_unused = plog_flushed_end(log->log) == 0;
    bool has_moved = plog_flush_done(log->log, &log->flush, err) || MUTANT("stale_flush_counts");
    if (was_unused && has_moved) log_dir_want_inventory(log->dir);
    list_remove(&log->to_sync);
    log->is_flushing = false;
    if (err == ERR_OK && has_moved && has_listener(log)) events->on_durable(log->owner, log->flush.end, log->flush_truncations, now_us);
    if (err == ERR_OK && has_listener(log)) events->on_flush_end(log->owner);
    disk_log_free_when_over(log);
}

void log_dir_end_round(struct log_dir *dir, enum err err, int64_t now_us)
{
    dir->is_committing = false;
    histogram_add(&dir->disks->flushes, now_us - dir->committing_since_us, now_us);
    flush_watch_end(&dir->watch, err == ERR_OK);
    if (err == ERR_OK) log_dir_end_write_backs(dir);
    while (!list_is_empty(&dir->flushing)) disk_log_end_flush(disk_log_to_sync(list_first(&dir->flushing)), err, now_us);
    if (err != ERR_OK) log_dir_fail(dir, "a flush", err);
    disks_schedule(dir->disks);
}

static void on_commit(struct env_op *op, enum err err, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(op, struct log_dir, commit);
    if (err == ERR_OK || !log_dir_begin_repair(dir)) log_dir_end_round(dir, err, now_us);
}

static void join_round(struct disk_log *log, struct file_set *set)
{
    uint32_t batches = plog_unflushed_batches(log->log);
    list_remove(&log->to_sync);
    if (!plog_flush_begin(log->log, set, &log->flush)) return;
    flush_group_add(&log->dir->round_group, log->dir, batches);
    disk_log_begin_write_back(log, set);
    disk_log_enter_flush(log, &log->dir->flushing);
}

/* After a crash all logs may ask for a flush at once, and their files are not open. Those that find no room wait for the next round. */
static void fill_round(struct log_dir *dir, struct file_set *set)
{
    size_t opened = 0, opened_max = dir->disks->options.open_files_max / RECOVERED_FILES_SHARE / dir->disks->dir_count;
    LIST_FOR_EACH (&dir->to_flush, node) {
        struct disk_log *log = disk_log_to_sync(node);
        uint32_t opens = plog_flush_opens(log->log);
        if (opens > 0 && opened > opened_max && !list_is_empty(&dir->flushing)) continue;
        opened += opens;
        join_round(log, set);
        if (opens > 0 && plog_holds_reserve(log->log)) opened_max = 0;
    }
}

void log_dir_start_commit(struct log_dir *dir)
{
    if (!dir->is_committing) create_logs_ahead(dir);
    if (dir->is_committing || !dir->is_online || flush_group_waits(&dir->round_group, dir, &dir->to_flush)) return;
    if (list_is_empty(&dir->to_flush) && list_is_empty(&dir->journal.due)) return;
    struct file_set set;
    file_set_init(&set);
    fill_round(dir, &set);
    log_dir_begin_due_write_backs(dir, &set);
    if (!list_is_empty(&dir->flushing) || !list_is_empty(&dir->journal.writing_back)) {
        dir->is_committing = true;
        dir->committing_since_us = env_now_us(dir->env);
        dir->commit = (struct env_op){.done = on_commit};
        flush_watch_begin(&dir->watch, dir);
        file_set_commit(&set, dir->env, &dir->commit);
    }
    file_set_deinit(&set);
}

int64_t disks_flush_wait_us(const struct disks *disks)
{
    int64_t now_us = env_now_us(disks->env), since_us = now_us;
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir *dir = disks->dirs[i];
        if (!dir->is_online) continue;
        bool is_awaited = !list_is_empty(&dir->flushing) || !list_is_empty(&dir->to_flush);
        if (dir->is_committing && is_awaited) since_us = min_i64(since_us, dir->committing_since_us);
        if (dir->journal.is_writing) since_us = min_i64(since_us, dir->journal.writing_since_us);
    }
    return now_us - since_us;
}

/* ---- descriptors ---- */

static bool is_any_flush_pending(const struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir *dir = disks->dirs[i];
        bool is_pending = dir->is_committing || dir->background.is_under_way || dir->journal.is_writing || !list_is_empty(&dir->to_flush) ||
                          !list_is_empty(&dir->journal.to_write);
        if (dir->is_online && is_pending) return true;
    }
    return false;
}

static bool does_any_log_commit(const struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->attached, node)
            if (disks->dirs[i]->is_online && plog_commits_by_itself(disk_log_in_dir(node)->log)) return true;
    return false;
}

bool disks_may_append(struct disks *disks)
{
    if (!plog_shared_lacks_descriptors(&disks->logs)) return true;
    if (!disks->is_freeing_descriptors) {
        budget_reached(
            env_budgets(disks->env), BUDGET_OPEN_FILES,
            "few file descriptors are left, so appends wait until all logs are flushed. Raise the limit of open files (ulimit -n)");
        for (size_t i = 0; i < disks->dir_count; i++)
            LIST_FOR_EACH (&disks->dirs[i]->attached, node) {
                struct disk_log *log = disk_log_in_dir(node);
                if (plog_flushed_end(log->log) < plog_end(log->log) || plog_holds_idle_files(log->log)) disk_log_flush(log);
            }
    }
    disks->is_freeing_descriptors = is_any_flush_pending(disks) || does_any_log_commit(disks);
    if (!disks->is_freeing_descriptors) disks->logs.reserve_opens = 0;
    return !disks->is_freeing_descriptors;
}

/* ---- truncation ---- */

static void on_log_truncated(struct plog_op *op, enum err err, int64_t now_us)
{
    struct disk_log *log = CONTAINER_OF(op, struct disk_log, truncation);
    struct log_dir *dir = log->dir;
    log->is_truncating = false;
    dir->operations--;
    /* The checkpoint could not take the start of a log that was starting over. */
    if (err == ERR_OK && has_listener(log) && plog_start(log->log) > log->writing_start) disk_log_want_durable_start(log);
    /* The files of a flush that the truncation has overtaken stay open until the next one, and no record may come that asks for it. */
    if (err == ERR_OK && has_listener(log) && plog_holds_idle_files(log->log)) disk_log_flush(log);
    if (err != ERR_OK)
        disk_log_on_error(log, "truncating a log", err == ERR_NO_SPACE ? ERR_IO : err);
    else if (has_listener(log))
        dir->disks->options.events->on_durable(log->owner, plog_flushed_end(log->log), log->truncations, now_us);
    disk_log_free_when_over(log);
}

static struct plog_op *begin_disk_truncation(struct disk_log *log, struct removal_cause cause)
{
    ASSERT(!log->is_truncating);
    log->is_truncating = true;
    log->truncations++;
    log->truncation.done = on_log_truncated;
    log->truncation.cause = cause;
    log->truncation.turns = &log->dir->truncation_turns;
    log->dir->operations++;
    disk_log_hurry_write_back(log);
    return &log->truncation;
}

void disk_log_truncate(struct disk_log *log, int64_t offset, struct removal_cause cause)
{
    plog_truncate_to(log->log, offset, begin_disk_truncation(log, cause));
}

void disk_log_restart(struct disk_log *log, int64_t offset, struct removal_cause cause)
{
    plog_truncate_fully(log->log, offset, begin_disk_truncation(log, cause));
}

bool disk_log_is_truncating(const struct disk_log *log) { return log->is_truncating; }

bool disk_log_has_free_turn(const struct disk_log *log) { return log->dir->truncation_turns.free_count > 0; }

/* ---- deletion ---- */

static void on_log_deleted(struct plog_op *op, enum err err, int64_t)
{
    struct disk_log *log = CONTAINER_OF(op, struct disk_log, deletion);
    struct log_dir *dir = log->dir;
    log->is_deleting = false;
    dir->operations--;
    disk_log_free_when_over(log);
    if (err != ERR_OK) log_dir_fail(dir, "deleting a log", err);
}

/* A truncation may still be under way; on_log_truncated() comes in any case. */
void disk_log_delete(struct disk_log *log, struct removal_cause cause)
{
    struct log_dir *dir = log->dir;
    ASSERT(!log->owner);
    disk_log_end_keeping(log);
    disk_log_end_move(log);
    list_remove(&log->in_dir);
    list_push_back(&dir->deleted, &log->in_dir);
    dir->log_count--;
    dir->operations++;
    log->is_deleting = true;
    log->deletion.done = on_log_deleted;
    log->deletion.cause = cause;
    disk_log_hurry_write_back(log); /* its open file keeps space on the disk */
    log_dir_note_departure(dir, log);
    plog_delete(log->log, &log->deletion);
}
