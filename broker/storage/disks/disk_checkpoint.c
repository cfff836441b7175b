/* The three offset checkpoints and the inventory of a log directory (log_dir.h). See disks.h. */
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define CHECKPOINT_AGAIN_US 10000 /* the wait after a checkpoint that could not be written */
/* The wait for an inventory grows with its size, so that many new logs share one write. */
#define INVENTORY_WAIT_US         20000
#define INVENTORY_WAIT_PER_LOG_US 50

static const char *const checkpoint_names[LOG_DIR_CHECKPOINTS] = {CHECKPOINT_RECOVERY_POINT, CHECKPOINT_LOG_START,
                                                                  CHECKPOINT_HIGH_WATERMARK, INVENTORY_FILE};

#define CHECKPOINT_OF_STARTS 1 /* index of CHECKPOINT_LOG_START in checkpoint_names */
#define CHECKPOINT_OF_LOGS   3 /* and of INVENTORY_FILE */

/* ---- the text ---- */

static struct used_logs find_used_logs(const struct log_dir *dir)
{
    struct used_logs used = {.logs = mem_realloc(NULL, dir->log_count + 1, sizeof(struct disk_log *))};
    LIST_FOR_EACH (&dir->attached, node)
        if (!plog_is_blank(disk_log_in_dir(node)->log)) used.logs[used.count++] = disk_log_in_dir(node);
    ASSERT(used.count <= dir->log_count);
    return used;
}

/* Asks the owner. Without an owner, the last known value. */
static int64_t watermark_of(const struct disk_log *log)
{
    return log->owner ? log->dir->disks->options.events->high_watermark(log->owner) : log->high_watermark;
}

/* A log without a line counts as 0, here and in Kafka. Returns how many it has written. */
static size_t write_log_offset(struct writer *w, size_t which, const struct disk_log *log)
{
    int64_t offset = which == 0                      ? plog_recovery_point(log->log)
                     : which == CHECKPOINT_OF_STARTS ? plog_checkpoint_start(log->log)
                                                     : plog_durable_watermark(log->log, watermark_of(log));
    if (offset == 0) return 0;
    offset_checkpoint_write_entry(w, plog_topic(log->log), plog_partition(log->log), offset);
    if (log->alias) offset_checkpoint_write_entry(w, slice_str(log->alias), plog_partition(log->log), offset);
    return log->alias ? 2 : 1;
}

static void write_checkpoint_text(const struct log_dir *dir, size_t which, struct used_logs used, struct writer *w)
{
    if (which == CHECKPOINT_OF_LOGS) {
        log_dir_write_inventory(dir, w);
        return;
    }
    size_t count = 0;
    LOCAL_WRITER(lines, 1024);
    for (size_t i = 0; i < used.count; i++) count += write_log_offset(&lines, which, used.logs[i]);
    LIST_FOR_EACH (&dir->unclaimed, node) count += write_log_offset(&lines, which, disk_log_in_dir(node));
    LIST_FOR_EACH (&dir->arriving, node) count += write_log_offset(&lines, which, CONTAINER_OF(node, struct disk_log, in_target));
    checkpoint_write_head(w, count);
    writer_bytes(w, writer_slice(&lines));
}

/* ---- names of deleted logs ---- */

void log_dir_drop_claims(struct log_dir *dir)
{
    dir->dropped++;
    if (!dir->disks->is_stopped) env_timer_set(dir->env, &dir->disks->checkpoint, env_now_us(dir->env));
}

bool log_dir_has_stale_claims(const struct log_dir *dir)
{
    for (size_t which = 0; dir->is_online && which < LOG_DIR_CHECKPOINTS; which++)
        if (dir->checkpoints[which].covered < dir->dropped) return true;
    return false;
}

static bool has_any_stale_claims(const struct disks *disks, bool counts_full_dirs)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (log_dir_has_stale_claims(disks->dirs[i]) && (counts_full_dirs || !log_dir_is_held_up(disks->dirs[i]))) return true;
    return false;
}

/* If logs wait to be created, and no checkpoint names deleted logs any more, tells the user to create them. */
static void look_at_claims(struct disks *disks)
{
    if (!disks->awaits_checkpoint || disks->is_stopped) return;
    for (size_t i = 0; i < disks->dir_count; i++)
        for (size_t which = 0; which < LOG_DIR_CHECKPOINTS; which++)
            if (disks->dirs[i]->is_online && !log_dir_is_stalled(disks->dirs[i]) && disks->dirs[i]->checkpoints[which].is_under_way) return;
    disks->awaits_checkpoint = has_any_stale_claims(disks, true);
    if (disks->awaits_checkpoint) {
        env_timer_set(disks->env, &disks->checkpoint, saturating_add_i64(env_now_us(disks->env), CHECKPOINT_AGAIN_US));
        if (!disks->awaits_dir_with_space || has_any_stale_claims(disks, false)) return;
    }
    disks->awaits_dir_with_space = false;
    disks->options.events->on_names_free(disks->options.user);
}

/* ---- writing ---- */

/* After a crash a frozen log may be in another directory, whose checkpoint has an older start. */
static void tell_durable_starts(struct log_dir *dir)
{
    LIST_FOR_EACH (&dir->attached, node) {
        const struct disk_log *log = disk_log_in_dir(node);
        if (log->owner && !plog_is_frozen(log->log)) dir->disks->options.events->on_start_durable(log->owner, log->writing_start);
    }
}

/* The space that is kept for a start goes only to a checkpoint that moves or new logs may wait for. */
static void note_refused_checkpoint(struct log_dir_checkpoint *checkpoint)
{
    struct log_dir *dir = checkpoint->dir;
    bool is_awaited = checkpoint == &dir->checkpoints[CHECKPOINT_OF_LOGS] || checkpoint->covered < dir->dropped;
    bool has_freed = is_awaited && dir->is_online && (dir->is_inventory_due ? log_dir_free_kept_space(dir) : log_dir_lend_kept_space(dir));
    checkpoint->refusals += !has_freed;
}

/* Without space or without a free descriptor the disk is well, and the next checkpoint tries again. */
static void note_failed_checkpoint(struct log_dir_checkpoint *checkpoint, enum err err)
{
    if (err == ERR_NO_SPACE)
        note_refused_checkpoint(checkpoint);
    else if (err == ERR_LIMIT)
        checkpoint->refusals++;
    else
        log_dir_fail(checkpoint->dir, "writing a checkpoint", err);
}

static void note_written_checkpoint(struct log_dir_checkpoint *checkpoint)
{
    checkpoint->covered = checkpoint->covers;
    checkpoint->writes++;
    checkpoint->refusals = 0;
    if (checkpoint == &checkpoint->dir->checkpoints[CHECKPOINT_OF_LOGS]) checkpoint->dir->is_inventory_due = false;
}

static void on_checkpoint_written(struct file_replace *replace, enum err err, int64_t)
{
    struct log_dir_checkpoint *checkpoint = CONTAINER_OF(replace, struct log_dir_checkpoint, replace);
    checkpoint->is_under_way = false;
    struct log_dir *dir = checkpoint->dir;
    bool is_of_starts = checkpoint == &dir->checkpoints[CHECKPOINT_OF_STARTS];
    if (err == ERR_OK)
        note_written_checkpoint(checkpoint);
    else
        checkpoint->hash = 0;
    if (err != ERR_OK) note_failed_checkpoint(checkpoint, err);
    if (err == ERR_OK && is_of_starts) tell_durable_starts(dir);
    if (dir->is_online && dir->checkpoints[CHECKPOINT_OF_LOGS].covered == dir->dropped) log_dir_forget_departures(dir);
    if (dir->is_start_wanted) disks_schedule(dir->disks);
    look_at_claims(dir->disks);
}

static void note_starts(struct log_dir *dir)
{
    LIST_FOR_EACH (&dir->attached, node) {
        struct disk_log *log = disk_log_in_dir(node);
        log->writing_start = plog_checkpoint_start(log->log);
    }
}

static void start_checkpoint(struct log_dir *dir, size_t which, struct slice text, uint64_t hash, struct file_replace_group *group)
{
    struct log_dir_checkpoint *checkpoint = &dir->checkpoints[which];
    checkpoint->dir = dir;
    checkpoint->covers = dir->dropped;
    checkpoint->replace = (struct file_replace){.done = on_checkpoint_written, .group = group};
    enum err err = file_replace_start(&checkpoint->replace, dir->env, dir->path, checkpoint_names[which], text);
    if (err == ERR_OK) {
        checkpoint->hash = hash;
        checkpoint->is_under_way = true;
        if (which == CHECKPOINT_OF_STARTS) note_starts(dir);
    } else {
        note_failed_checkpoint(checkpoint, err);
    }
}

static void write_checkpoint_with(struct log_dir *dir, size_t which, struct used_logs used, struct file_replace_group *group)
{
    struct log_dir_checkpoint *checkpoint = &dir->checkpoints[which];
    bool is_inventory = which == CHECKPOINT_OF_LOGS;
    if (checkpoint->is_under_way || (is_inventory && log_dir_inventory_stamp(dir) == checkpoint->hash)) return;
    LOCAL_WRITER(w, 1024);
    write_checkpoint_text(dir, which, used, &w);
    uint64_t hash = is_inventory ? log_dir_inventory_stamp(dir) : map_hash(0, writer_slice(&w));
    if (hash == checkpoint->hash)
        checkpoint->covered = dir->dropped;
    else
        start_checkpoint(dir, which, writer_slice(&w), hash, group);
}

static void write_checkpoint(struct log_dir *dir, size_t which)
{
    if (dir->checkpoints[which].is_under_way) return;
    struct used_logs used = find_used_logs(dir);
    write_checkpoint_with(dir, which, used, NULL);
    mem_free(used.logs);
}

bool log_dir_await_checkpoints(struct log_dir *dir, uint64_t dropped)
{
    bool is_covered = true;
    for (size_t which = 0; which < LOG_DIR_CHECKPOINTS; which++) {
        if (dir->is_online && dir->checkpoints[which].covered < dropped) write_checkpoint(dir, which);
        is_covered &= dir->checkpoints[which].covered >= dropped;
    }
    return is_covered;
}

uint64_t log_dir_inventory_ticket(const struct log_dir *dir)
{
    const struct log_dir_checkpoint *inventory = &dir->checkpoints[CHECKPOINT_OF_LOGS];
    return inventory->writes + inventory->is_under_way;
}

enum err log_dir_await_inventory(struct log_dir *dir, uint64_t ticket)
{
    const struct log_dir_checkpoint *inventory = &dir->checkpoints[CHECKPOINT_OF_LOGS];
    if (inventory->writes > ticket) return ERR_OK;
    if (inventory->is_under_way) return ERR_AGAIN;
    if (inventory->hash == log_dir_inventory_stamp(dir)) return ERR_OK;
    write_checkpoint(dir, CHECKPOINT_OF_LOGS);
    return inventory->refusals > 0 ? ERR_NO_SPACE : ERR_AGAIN;
}

void disk_log_confirm_start(struct disk_log *log)
{
    if (plog_start(log->log) == 0 || !log->owner) return;
    log->dir->checkpoints[CHECKPOINT_OF_STARTS].hash = 0;
    disk_log_want_durable_start(log);
}

void disk_log_want_durable_start(struct disk_log *log)
{
    log->dir->is_start_wanted = true;
    disks_schedule(log->dir->disks);
}

/* If this checkpoint is being written just now, it may lack the new log start. Then on_checkpoint_written() causes another call. */
void log_dir_write_wanted_starts(struct log_dir *dir)
{
    if (!dir->is_online || !dir->is_start_wanted || dir->checkpoints[CHECKPOINT_OF_STARTS].is_under_way) return;
    dir->is_start_wanted = false;
    write_checkpoint(dir, CHECKPOINT_OF_STARTS);
}

bool log_dir_write_checkpoints_wait(struct log_dir *dir)
{
    bool is_written = true;
    struct used_logs used = find_used_logs(dir);
    for (size_t which = 0; which < LOG_DIR_CHECKPOINTS; which++) {
        LOCAL_WRITER(w, 1024);
        write_checkpoint_text(dir, which, used, &w);
        is_written &= file_replace_wait(dir->env, dir->path, checkpoint_names[which], writer_slice(&w)) == ERR_OK;
    }
    mem_free(used.logs);
    return is_written;
}

/* ---- time ---- */

void log_dir_want_inventory(const struct log_dir *dir)
{
    struct env_timer *timer = &dir->disks->inventory;
    if (dir->disks->is_stopped || heap_is_linked(&timer->node) || MUTANT("inventory_waits_for_checkpoint")) return;
    env_timer_set(dir->env, timer, env_now_us(dir->env) + INVENTORY_WAIT_US + (int64_t)dir->log_count * INVENTORY_WAIT_PER_LOG_US);
}

void disks_on_inventory_timer(struct env_timer *timer, int64_t)
{
    struct disks *disks = CONTAINER_OF(timer, struct disks, inventory);
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (!dir->is_online) continue;
        if (dir->checkpoints[CHECKPOINT_OF_LOGS].is_under_way) log_dir_want_inventory(dir);
        write_checkpoint(dir, CHECKPOINT_OF_LOGS);
        log_dir_write_history(dir);
    }
}

/* Some operations of a log have no callback: removing old segments, and writing its epochs. This finds the logs where one has failed. */
static void notice_failed_logs(struct used_logs used)
{
    for (size_t i = 0; i < used.count; i++)
        if (plog_is_failed(used.logs[i]->log)) disk_log_on_error(used.logs[i], "work in the background", ERR_IO);
}

static void take_checkpoint(struct log_dir *dir)
{
    struct used_logs used = find_used_logs(dir);
    for (size_t i = 0; dir->is_online && i < used.count; i++)
        if (plog_end_idle_direct(used.logs[i]->log)) disk_log_flush(used.logs[i]);
    notice_failed_logs(used);
    log_dir_want_sweep(dir);
    struct file_replace_group *group = log_dir_is_slow(dir) ? file_replace_group_open(&dir->replaces, dir->env) : NULL;
    for (size_t which = 0; dir->is_online && which < LOG_DIR_CHECKPOINTS; which++) write_checkpoint_with(dir, which, used, group);
    log_dir_write_history(dir);
    log_dir_save_logs(dir, used, group);
    if (group) file_replace_group_commit(group);
    mem_free(used.logs);
}

void disks_on_checkpoint_timer(struct env_timer *timer, int64_t)
{
    struct disks *disks = CONTAINER_OF(timer, struct disks, checkpoint);
    for (size_t i = 0; i < disks->dir_count; i++) take_checkpoint(disks->dirs[i]);
    look_at_claims(disks);
    env_timer_set(disks->env, timer, saturating_add_i64(env_now_us(disks->env), disks->options.checkpoint_interval_ms * 1000));
}
