/* Space in the log directories. A directory counts as full a little before its file system is full. The rest is for checkpoints, deletions,
 * the metadata log and other programs. A full directory takes no records:
 *
 *   leaders     refuse before the append, with the reason (replica_produce.c)
 *   followers   tell their leader, and fetch only offsets (replica_fetcher.c), so they leave the ISR when new records come
 *   controller  learns it with the next heartbeat, and prefers other replicas as leaders and in the ISR
 *
 * Records can still be read, and deletions and retention make room. While a directory is full, retention runs more often, and also before
 * this broker is registered. A group cannot read without writing, so the topics of groups may use half of the reserved bytes.
 *
 * Two steps come before that, for topics that ask for them (replica_priority.c). When less than log.dir.priority.bytes is free above the
 * reserved bytes, expendable topics are trimmed. At half of that the directory is scarce. Deleted segments and topics that are still
 * kept go before anything is trimmed.
 *
 * A broker must write meta.properties before it can register, and it must register before anybody can delete topics on it. So each
 * directory has a file that only keeps some space. It is deleted if another program has filled the file system. */
#include "broker/storage/disks/disks_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/metrics.h"

#include <stdio.h>

#define LOOK_EVERY_US   1000000
#define RETAIN_EVERY_US 10000000             /* in a full directory */
#define REFUSED_FOR_US  10000000             /* after a refused write, because free bytes do not show a quota or missing inodes */
#define RESERVED_MAX    ((int64_t)256 << 20) /* the default for large file systems */
#define RESERVED_SHARE  10                   /* the default for small ones is this part of the total: 1/10 */
#define SHORT_TIMES     8                    /* below so many times the reserved bytes, logs reserve no space ahead */
#define LOOK_STEP_MIN   ((int64_t)64 << 10)  /* the least number of written bytes between two looks */
#define MEBIBYTE        ((double)(1 << 20))
#define KEPT_BYTES      (1 << 20)

#define PRIORITY_SHARE       10       /* the default of log.dir.priority.bytes is 1/10 of the total */
#define FREED_WITHIN_US      30000000 /* so long the space of a deleted file may take to show as free */
#define DELETED_WITHIN_US    5000000  /* so long trimming counts on the space of deleted segments and topics */
#define WARNINGS_PER_HORIZON 6

static int64_t reserved_bytes(const struct log_dir *dir)
{
    int64_t asked = dir->disks->options.reserved_bytes;
    return asked >= 0 ? asked : min_i64(RESERVED_MAX, dir->space.total_bytes / RESERVED_SHARE);
}

/* The reserved bytes, and so many eighths of log.dir.priority.bytes. */
static int64_t priority_limit(const struct log_dir *dir, int64_t eighths)
{
    int64_t asked = dir->disks->options.priority_bytes;
    return saturating_add_i64(reserved_bytes(dir), (asked >= 0 ? asked : dir->space.total_bytes / PRIORITY_SHARE) / 8 * eighths);
}

/* ---- who is told ---- */

static void log_change(const struct log_dir *dir)
{
    const struct log_dir_space *space = &dir->space;
    const struct logger *logger = env_logger(dir->env);
    double free_mb = (double)space->free_bytes / MEBIBYTE, total_mb = (double)space->total_bytes / MEBIBYTE;
    if (space->is_full)
        log_line(
            logger, LOG_WARN, "log",
            "log directory %s is full and takes no records: %.1f of %.1f MiB are free, %.1f MiB stay reserved (log.dir.reserved.bytes). "
            "Delete topics or records, lower retention (retention.ms, retention.bytes), or enlarge the file system",
            dir->path, free_mb, total_mb, (double)reserved_bytes(dir) / MEBIBYTE);
    else
        log_line(logger, LOG_INFO, "log", "log directory %s has space again and takes records: %.1f of %.1f MiB are free", dir->path,
                 free_mb, total_mb);
}

static void change_fullness(struct log_dir *dir, bool is_full)
{
    struct disks *disks = dir->disks;
    dir->space.is_full = is_full;
    log_change(dir);
    env_mark(disks->env, is_full ? "a log directory was full" : "a full log directory had space again");
}

/* ---- the space that is kept for a start ---- */

static enum err open_kept(const struct log_dir *dir, unsigned flags, char path[static PATH_BYTES_MAX], struct env_file **file)
{
    int n = snprintf(path, PATH_BYTES_MAX, "%s/" KEPT_SPACE_FILE, dir->path);
    return n > 0 && n < PATH_BYTES_MAX ? env_open(dir->env, path, ENV_OPEN_WRITE | flags, file) : ERR_LIMIT;
}

static void keep_some(struct log_dir *dir)
{
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    if (open_kept(dir, ENV_OPEN_CREATE, path, &file) != ERR_OK) return;
    dir->space.keeps_some = env_allocate(dir->env, file, 0, KEPT_BYTES) == ERR_OK;
    if (dir->space.keeps_some) dir->space.has_lent = false;
    env_file_unref(file);
}

bool log_dir_lend_kept_space(struct log_dir *dir)
{
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    if (dir->space.has_lent || open_kept(dir, 0, path, &file) != ERR_OK) return false;
    dir->space.has_lent = true;
    dir->space.keeps_some = false;
    enum err err = env_truncate(dir->env, file, 0);
    if (err == ERR_OK) err = env_allocate(dir->env, file, 0, KEPT_BYTES / 2);
    env_file_unref(file);
    return err == ERR_OK || err == ERR_NO_SPACE;
}

bool log_dir_free_kept_space(struct log_dir *dir)
{
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    dir->space.keeps_some = false;
    if (open_kept(dir, 0, path, &file) != ERR_OK) return false;
    enum err err = env_truncate(dir->env, file, 0); /* frees the space at once; unlink alone would free it later */
    env_file_unref(file);
    return removal_unlink_other(dir->env, path) == ERR_OK && err == ERR_OK;
}

/* ---- looking ---- */

/* The free bytes below which the directory is full. A full one needs a quarter more to have space again. Otherwise it would change with
 * every deleted segment. */
static int64_t limit_of(const struct log_dir *dir)
{
    int64_t reserved = reserved_bytes(dir);
    return dir->space.is_full ? reserved + reserved / 4 : reserved;
}

/* The same for an exhausted and for a scarce directory. */
static int64_t exhausted_limit_of(const struct log_dir *dir) { return reserved_bytes(dir) / 8 * (dir->space.is_exhausted ? 5 : 4); }
static int64_t scarce_limit_of(const struct log_dir *dir) { return priority_limit(dir, dir->space.is_scarce ? 5 : 4); }

bool log_dir_is_exhausted(const struct log_dir *dir) { return dir->space.is_exhausted; }
bool log_dir_is_scarce(const struct log_dir *dir) { return dir->space.is_scarce; }

static void refuse_low_priority(struct log_dir *dir)
{
    struct log_dir_space *space = &dir->space;
    (void)snprintf(space->refusal, sizeof space->refusal,
                   "Node %d has not taken these records: its log directory %s has %.1f of %.1f MiB free, and a topic of this disk.priority "
                   "needs %.1f MiB (log.dir.priority.bytes). Free space there, or set disk.priority=normal on the topic.",
                   dir->disks->options.node_id, dir->entry, (double)space->free_bytes / MEBIBYTE, (double)space->total_bytes / MEBIBYTE,
                   (double)scarce_limit_of(dir) / MEBIBYTE);
    dir->produce_refusal = space->refusal;
}

static void note_scarcity(struct log_dir *dir)
{
    struct log_dir_space *space = &dir->space;
    int64_t left = space->free_bytes - scarce_limit_of(dir);
    bool was_scarce = space->is_scarce;
    space->is_scarce = left < 0;
    if (space->is_scarce)
        refuse_low_priority(dir);
    else
        space->look_after_bytes = min_i64(space->look_after_bytes, max_i64(left / 2, LOOK_STEP_MIN));
    if (space->is_scarce != was_scarce) dir->disks->options.events->on_scarcity(dir->disks->options.user, dir);
}

static void refuse_producers(struct log_dir *dir)
{
    struct log_dir_space *space = &dir->space;
    (void)snprintf(
        space->refusal, sizeof space->refusal,
        "Node %d has not taken these records: its log directory %s is full, %.1f of %.1f MiB are free and %.1f MiB stay reserved. "
        "Delete topics or records there, lower retention (retention.ms, retention.bytes), or enlarge the file system.",
        dir->disks->options.node_id, dir->entry, (double)space->free_bytes / MEBIBYTE, (double)space->total_bytes / MEBIBYTE,
        (double)reserved_bytes(dir) / MEBIBYTE);
    dir->produce_refusal = space->refusal;
}

/* Each log reserves up to 32 MiB ahead of its appends. When space is short this must stop, or the logs together would take the reserved
 * bytes. */
static void note_shortage(struct log_dir *dir)
{
    struct disks *disks = dir->disks;
    dir->space.is_short = dir->space.free_bytes / SHORT_TIMES < reserved_bytes(dir);
    disks->logs.is_space_short = false;
    for (size_t i = 0; i < disks->dir_count; i++) disks->logs.is_space_short |= disks->dirs[i]->space.is_short;
}

/* Returns whether the file system has told its size. Nothing may be trimmed by old or missing figures. */
static bool look_at_space(struct log_dir *dir, int64_t now_us)
{
    struct log_dir_space *space = &dir->space;
    space->written_bytes = 0;
    if (!dir->is_online || env_space(dir->env, dir->path, &space->free_bytes, &space->total_bytes) != ERR_OK) return false;
    note_shortage(dir);
    int64_t left = space->free_bytes - limit_of(dir);
    space->look_after_bytes = max_i64(left / 2, LOOK_STEP_MIN);
    bool is_full = left < 0 || now_us < space->refused_until_us;
    bool is_exhausted = space->free_bytes < exhausted_limit_of(dir) || now_us < space->refused_until_us;
    bool has_changed = is_full != space->is_full || is_exhausted != space->is_exhausted;
    space->is_exhausted = is_exhausted;
    if (is_full != space->is_full) change_fullness(dir, is_full);
    if (has_changed) dir->disks->options.events->on_space(dir->disks->options.user, dir);
    dir->produce_refusal = NULL;
    space->is_filling = is_full || space->free_bytes < priority_limit(dir, 8);
    note_scarcity(dir);
    if (is_full)
        refuse_producers(dir);
    else if (!space->keeps_some)
        keep_some(dir);
    return space->total_bytes > 0;
}

int64_t log_dir_room(const struct log_dir *dir)
{
    const struct log_dir_space *space = &dir->space;
    if (space->is_full) return 0;
    return space->total_bytes == 0 ? INT64_MAX : max_i64(space->free_bytes - space->written_bytes - limit_of(dir), 0);
}

bool log_dir_has_room(const struct log_dir *dir, int64_t bytes) { return log_dir_room(dir) >= max_i64(bytes, 1); }

void disk_log_count_written(struct disk_log *log, int64_t bytes) { log_dir_count_written(log->dir, bytes); }

void log_dir_count_written(struct log_dir *dir, int64_t bytes)
{
    dir->space.written_bytes += bytes;
    dir->space.expected_free_bytes -= bytes;
    dir->space.trim_at_us = 0;
    if (dir->space.written_bytes >= dir->space.look_after_bytes) (void)look_at_space(dir, env_now_us(dir->env));
}

void log_dir_on_no_space(struct log_dir *dir)
{
    dir->space.refused_until_us = saturating_add_i64(env_now_us(dir->env), REFUSED_FOR_US);
    (void)look_at_space(dir, env_now_us(dir->env));
    /* If the free bytes explain the refusal, they also show when there is space again. The time limit is then not needed. */
    if (dir->space.free_bytes < limit_of(dir)) dir->space.refused_until_us = 0;
}

/* ---- deleted segments and topics ---- */

bool log_dir_is_filling(const struct log_dir *dir) { return dir->space.is_filling; }

bool disks_is_any_filling(const struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (disks->dirs[i]->is_online && disks->dirs[i]->space.is_filling) return true;
    return false;
}

bool disks_is_filling(void *disks, const char *path)
{
    const struct log_dir *dir = NULL;
    for (size_t i = 0; (dir = disks_dir(disks, i)) != NULL; i++)
        if (strcmp(dir->path, path) == 0) return dir->space.is_filling;
    return false;
}

static int64_t end_segment_delays(struct log_dir *dir)
{
    struct list *lists[] = {&dir->attached, &dir->unclaimed};
    int64_t bytes = 0;
    for (size_t i = 0; dir->disks->logs.delaying_logs > 0 && i < ARRAY_COUNT(lists); i++)
        LIST_FOR_EACH (lists[i], node) {
            bytes += plog_delayed_bytes(disk_log_in_dir(node)->log);
            plog_end_delays(disk_log_in_dir(node)->log);
        }
    return bytes;
}

/* Returns the bytes that will be free soon. They count only for a while, because kept logs stay if no controller answers. While logs are
 * being removed, their space does not show yet, so no more are dropped. A directory that is full without a lack of bytes drops all. */
static int64_t free_deleted_space(struct log_dir *dir, int64_t lacking_bytes, int64_t now_us)
{
    struct log_dir_space *space = &dir->space;
    const struct disks_options *options = &dir->disks->options;
    int64_t wanted = lacking_bytes > 0 ? lacking_bytes : INT64_MAX, bytes = space->is_filling ? end_segment_delays(dir) : 0;
    if (space->is_filling && bytes < wanted && list_is_empty(&dir->deleted) && map_count(&dir->disks->kept.logs) > 0)
        bytes += options->events->drop_kept(options->user, dir, wanted - bytes);
    if (bytes > 0 && now_us >= space->deleted_again_us) {
        space->deleted_bytes = bytes;
        space->deleted_until_us = saturating_add_i64(now_us, DELETED_WITHIN_US);
        space->deleted_again_us = saturating_add_i64(now_us, FREED_WITHIN_US);
    }
    return now_us < space->deleted_until_us ? space->deleted_bytes : 0;
}

static int64_t deleted_bytes_in(const struct log_dir *dir)
{
    int64_t bytes = 0;
    if (dir->disks->logs.delaying_logs == 0 && map_count(&dir->disks->kept.logs) == 0) return 0;
    LIST_FOR_EACH (&dir->attached, node) {
        const struct disk_log *log = disk_log_in_dir(node);
        bytes += plog_delayed_bytes(log->log) + (log->kept ? plog_size(log->log) : 0);
    }
    return bytes;
}

/* ---- trimming ---- */

/* Deleted segments show as free space late: their files are removed in the background, readers keep them open, and some file systems take
 * their time. Without the expected free bytes, each look meanwhile would trim more records for the same lack. */
static void trim_if_wanted(struct log_dir *dir, int64_t now_us)
{
    struct log_dir_space *space = &dir->space;
    const struct disks_options *options = &dir->disks->options;
    int64_t limit = max_i64(priority_limit(dir, 8), limit_of(dir));
    limit -= free_deleted_space(dir, limit - space->free_bytes, now_us);
    if (space->free_bytes >= min_i64(limit, space->expected_free_bytes)) space->expected_until_us = 0;
    bool is_expecting = now_us < space->expected_until_us;
    if (!is_expecting) space->expected_free_bytes = space->free_bytes;
    if (space->expected_free_bytes >= limit || now_us < space->trim_at_us) return;
    int64_t freed = options->events->trim(options->user, dir, limit - space->expected_free_bytes);
    space->expected_free_bytes += freed;
    if (freed == 0)
        space->trim_at_us = saturating_add_i64(now_us, RETAIN_EVERY_US);
    else if (!is_expecting)
        space->expected_until_us = saturating_add_i64(now_us, FREED_WITHIN_US);
}

/* ---- the warning ---- */

int32_t log_dir_full_in_seconds(const struct log_dir *dir)
{
    int64_t seconds = fill_forecast_seconds(&dir->space.forecast);
    return dir->is_online && !dir->space.is_full && seconds * 1000 < dir->disks->options.full_warning_ms ? (int32_t)seconds : -1;
}

/* A warning ends only at twice the horizon. Otherwise a rate near the limit would begin and end it at each step. */
static void warn_of_filling(struct log_dir *dir, int64_t now_us)
{
    struct log_dir_space *space = &dir->space;
    int64_t horizon_ms = dir->disks->options.full_warning_ms, room = max_i64(space->free_bytes - reserved_bytes(dir), 0);
    if (!fill_forecast_note(&space->forecast, horizon_ms, now_us, room) || space->is_full) return;
    int64_t seconds = fill_forecast_seconds(&space->forecast);
    if (seconds * 1000 < horizon_ms && now_us >= space->warn_again_us) {
        space->warn_again_us = saturating_add_i64(now_us, horizon_ms * 1000 / WARNINGS_PER_HORIZON);
        log_line(env_logger(dir->env), LOG_WARN, "log",
                 "log directory %s will be full in about %lld min if it goes on filling like this: %.1f of %.1f MiB are free. "
                 "Lower retention (retention.ms, retention.bytes), move replicas away, or enlarge the file system",
                 dir->path, (long long)(seconds + 59) / 60, (double)space->free_bytes / MEBIBYTE, (double)space->total_bytes / MEBIBYTE);
    } else if (seconds * 1000 >= 2 * horizon_ms && space->warn_again_us != 0) {
        space->warn_again_us = 0;
        log_line(env_logger(dir->env), LOG_INFO, "log", "log directory %s is no longer about to fill up", dir->path);
    }
}

void log_dir_measure_space(const struct log_dir *dir, struct metrics *metrics)
{
    const struct log_dir_space *space = &dir->space;
    metrics_put_one(metrics, METRIC_DIR_FULL_IN_SECONDS, dir->entry, space->is_full ? 0 : (double)fill_forecast_seconds(&space->forecast));
    metrics_put_one(metrics, METRIC_DIR_DELETED_BYTES, dir->entry, (double)deleted_bytes_in(dir));
    metrics_put_one(metrics, METRIC_DIR_SCARCE, dir->entry, space->is_scarce || space->is_full);
}

/* ---- each second ---- */

void disks_on_space_timer(struct env_timer *timer, int64_t now_us)
{
    struct disks *disks = CONTAINER_OF(timer, struct disks, space);
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (look_at_space(dir, now_us)) {
            warn_of_filling(dir, now_us);
            trim_if_wanted(dir, now_us);
        }
        log_dir_retry_frame(dir);
        if (!dir->space.is_full || now_us < dir->space.retain_at_us) continue;
        disks->options.events->on_space_wanted(disks->options.user, dir);
        dir->space.retain_at_us = saturating_add_i64(now_us, RETAIN_EVERY_US);
    }
    disks_write_epochs_again(disks);
    env_timer_set(disks->env, timer, saturating_add_i64(now_us, LOOK_EVERY_US));
}
