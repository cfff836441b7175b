/* All log directories of a node, and how logs come, go and fail. See disks.h. */
#include "broker/storage/disks/disks_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"

#include <stdio.h>

/* Descriptors are short for files a quarter of open_files_max before they are for connections, and a log that rolls holds up to six until
 * its flush. */
#define RESERVE_OPENS_SHARE 64

/* ---- finding ---- */

const char *log_dir_path(const struct log_dir *dir) { return dir->path; }
const char *log_dir_entry_name(const struct log_dir *dir) { return dir->entry; }
struct uuid log_dir_id(const struct log_dir *dir) { return dir->meta.directory_id; }
bool log_dir_is_online(const struct log_dir *dir) { return dir->is_online; }
bool log_dir_was_clean(const struct log_dir *dir) { return dir->was_clean; }
void disk_log_keep_crash_known(const struct disk_log *log) { log->dir->keeps_crash_known = true; }
bool log_dir_is_full(const struct log_dir *dir) { return dir->space.is_full; }
const char *log_dir_produce_refusal(const struct log_dir *dir) { return dir->produce_refusal; }

void disks_watch_suspects(struct disks *disks, void (*on_suspect)(void *user, struct uuid topic_id, int32_t partition), void *user)
{
    disks->logs.on_suspect = on_suspect;
    disks->logs.suspect_user = user;
}

struct plog *disk_log_plog(const struct disk_log *log) { return log->log; }
const struct plog *disk_log_view(const struct disk_log *log) { return log->log ? log->log : log->dir->disks->blank; }

struct plog *disk_log_use(struct disk_log *log, const char *topic, const struct plog_config *config)
{
    if (log->log) return log->log;
    log->log = plog_create(&log->dir->disks->logs, log->dir->path, topic, log->target.partition, log->target.topic_id, config);
    list_remove(&log->in_dir);
    list_push_back(&log->dir->attached, &log->in_dir);
    return log->log;
}

struct log_dir *disk_log_dir(const struct disk_log *log) { return log->dir; }
int64_t disk_log_high_watermark(const struct disk_log *log) { return log->high_watermark; }

const struct log_dir *disks_dir(const struct disks *disks, size_t i) { return i < disks->dir_count ? disks->dirs[i] : NULL; }

bool disks_is_any_online(const struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (disks->dirs[i]->is_online) return true;
    return false;
}

void log_dir_each_unclaimed(struct log_dir *dir, void (*each)(void *context, struct plog *log, int64_t high_watermark), void *context)
{
    LIST_FOR_EACH (&dir->unclaimed, node) {
        const struct disk_log *log = disk_log_in_dir(node);
        each(context, log->log, log->high_watermark);
        if (plog_holds_reserve(log->log)) return; /* an unclaimed log is not flushed, so it keeps the files that it has opened */
    }
}

/* ---- failure ---- */

static void stop_background_flushes(struct log_dir *dir)
{
    env_timer_clear(dir->env, &dir->background.timer);
    while (list_pop_front(&dir->background.large) || list_pop_front(&dir->background.waiting)) continue;
}

void log_dir_fail(struct log_dir *dir, const char *what, enum err err)
{
    const struct disks_options *options = &dir->disks->options;
    if (!dir->is_online) return;
    dir->is_online = false;
    char reason[512];
    (void)snprintf(reason, sizeof reason, "log directory %s is offline: %s failed: %s", dir->path, what, err_text(err));
    log_line(env_logger(dir->env), LOG_ERROR, "log", "%s", reason);
    env_mark(dir->env, "a log directory went offline");
    flush_watch_end(&dir->watch, false);
    flush_watch_end(&dir->journal.watch, false);
    flush_watch_end(&dir->background.watch, false);
    stop_background_flushes(dir);
    while (list_pop_front(&dir->to_flush) != NULL) continue;
    while (list_pop_front(&dir->journal.to_write) != NULL) continue;
    disks_schedule(dir->disks);
    disks_wake_moves(dir->disks);
    options->events->on_failed(options->user, dir, reason);
}

void disk_log_on_error(struct disk_log *log, const char *what, enum err err)
{
    /* If only space was missing, the log was cut back to its last good batch and is usable. After any other error, nobody knows what is on
     * the medium. */
    if (err == ERR_NO_SPACE && !plog_is_failed(disk_log_view(log)))
        log_dir_on_no_space(log->dir);
    else if (!plog_is_name_taken(disk_log_view(log)))
        log_dir_fail(log->dir, what, err);
    else if (log->owner && log->dir->is_online)
        log->dir->disks->options.events->on_stranded(log->owner);
}

/* ---- logs come and go ---- */

struct disk_log *disk_log_create(struct log_dir *dir, struct topic_id_partition target)
{
    struct disk_log *log = mem_alloc(sizeof *log);
    log->target = target;
    log->dir = dir;
    dir->log_count++;
    return log;
}

void disk_log_free(struct disk_log *log)
{
    disk_log_end_keeping(log);
    if (list_is_linked(&log->in_dir)) list_remove(&log->in_dir);
    if (list_is_linked(&log->to_save)) list_remove(&log->to_save);
    mem_free(log);
}

/* NULL: no acknowledged record depends on it. */
static const char *why_stray_matters(const struct disks *disks, const struct plog *log)
{
    const struct disk_events *events = disks->options.events;
    if (plog_size(log) == 0) return NULL;
    if (uuid_is_zero(plog_topic_id(log))) return "Its file partition.metadata was missing.";
    bool may_be_last = events->may_be_last_copy && events->may_be_last_copy(disks->options.user, log, disks->earlier_broker_epoch);
    return may_be_last ? "The metadata has no such replica on this node, after it was recovered or after an unclean election." : NULL;
}

/* The log belongs to no replica of this node (D-STRAY, D-RESURRECT). */
static void set_aside(struct disk_log *log)
{
    struct log_dir *dir = log->dir;
    char name[TOPIC_NAME_MAX + 16];
    (void)snprintf(name, sizeof name, "%s", plog_name(log->log));
    char id[UUID_TEXT_SIZE];
    uuid_text(plog_topic_id(log->log), id);
    map_remove(&dir->disks->unclaimed, slice_str(name));
    log_dir_note_departure(dir, log);
    dir->log_count--;
    const char *why = why_stray_matters(dir->disks, log->log);
    plog_destroy(log->log);
    log_line(env_logger(dir->env), LOG_WARN, "log", "%s/%s, topic id %s, belongs to no replica of this node; set aside as -stray",
             dir->path, name, id);
    env_mark(dir->env, "a stray log was set aside");
    disk_log_free(log);
    enum err err = why ? disks_set_log_aside(dir->disks, dir, name, why) : plog_set_aside(dir->env, dir->path, name);
    if (err != ERR_OK) log_dir_fail(dir, "setting a stray log aside", err);
}

void disks_set_unclaimed_aside(struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->unclaimed, node) set_aside(disk_log_in_dir(node));
    for (size_t i = 0; i < disks->dir_count; i++) log_dir_dismiss_absent(disks->dirs[i]);
}

/* If a topic was deleted and made again while a directory was offline, two logs have one name. The map has only the first of them. */
static struct disk_log *find_namesake_log(struct disks *disks, const char *name)
{
    for (size_t i = 0; disks->has_namesakes && i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->unclaimed, node) {
            struct disk_log *log = disk_log_in_dir(node);
            if (strcmp(plog_name(log->log), name) != 0) continue;
            map_put(&disks->unclaimed, slice_str(plog_name(log->log)), log);
            return log;
        }
    return NULL;
}

void disk_log_end_unclaimed(struct disk_log *log)
{
    struct disks *disks = log->dir->disks;
    list_remove(&log->in_dir);
    if (map_get(&disks->unclaimed, slice_str(plog_name(log->log))) != log) return;
    map_remove(&disks->unclaimed, slice_str(plog_name(log->log)));
    (void)find_namesake_log(disks, plog_name(log->log));
}

static struct disk_log *find_unclaimed(struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id)
{
    char name[TOPIC_NAME_MAX + 16];
    if (map_count(&disks->unclaimed) == 0) return NULL;
    (void)snprintf(name, sizeof name, "%s-%d", topic, partition);
    struct disk_log *log = map_get(&disks->unclaimed, slice_str(name));
    for (; log && !uuid_equal(plog_topic_id(log->log), topic_id); log = find_namesake_log(disks, name)) set_aside(log);
    return log;
}

static struct log_dir *dir_of_new_log(const struct disks *disks, const char *topic, struct topic_id_partition target)
{
    struct log_dir *home = disks_find_home(disks, target);
    return home ? home : disks_choose_dir(disks, topic, target.partition);
}

/* A full or stalled directory may be unable to write its checkpoints for long. So it holds back only a log that would be made in it,
 * or that its inventory may still list (D-HOME). */
static bool must_await_checkpoints(struct disks *disks, const char *topic, struct topic_id_partition target)
{
    bool must_wait = false;
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir *dir = disks->dirs[i];
        if (!log_dir_has_stale_claims(dir)) continue;
        disks->awaits_dir_with_space |= !log_dir_is_held_up(dir);
        must_wait |= !log_dir_is_held_up(dir) || dir == dir_of_new_log(disks, topic, target) || map_get(&dir->absent, MAP_KEY(&target));
    }
    return must_wait;
}

/* A full or stalled directory may be unable to rename a kept log for long. So it holds back only a log that would be made in it. */
static bool must_await_rename(struct disks *disks, const char *topic, struct topic_id_partition target)
{
    char name[TOPIC_NAME_MAX + 16];
    bool must_wait = false;
    if (map_count(&disks->kept.logs) == 0) return false;
    (void)snprintf(name, sizeof name, "%s-%d", topic, target.partition);
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir *dir = disks->dirs[i];
        if (dir->is_online && log_dir_holds_name(dir, name))
            must_wait |= !log_dir_is_held_up(dir) || dir == dir_of_new_log(disks, topic, target);
    }
    disks->kept.is_awaited |= must_wait;
    return must_wait;
}

/* Checkpoints name logs by topic and partition, not by id. If one still named a deleted log after a crash, recovery would apply its offsets
 * to a new log of the same name, and call that one damaged because it is shorter. So no log is created until the checkpoints are written
 * without the deleted logs. */
bool disks_may_attach(struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id)
{
    if (!disks_is_any_online(disks)) return false;
    bool is_found = find_unclaimed(disks, topic, partition, topic_id) != NULL;
    if (!disks_is_any_online(disks)) return false; /* setting a stray log aside has failed in the last directory */
    struct disk_log *kept = disks_find_kept(disks, topic_id, partition);
    if (kept) return disk_log_is_back(kept, topic);
    if (!is_found && must_await_rename(disks, topic, (struct topic_id_partition){topic_id, partition})) return false;
    if (is_found || !must_await_checkpoints(disks, topic, (struct topic_id_partition){topic_id, partition})) return true;
    if (!disks->awaits_checkpoint) env_timer_set(disks->env, &disks->checkpoint, env_now_us(disks->env));
    disks->awaits_checkpoint = true;
    return false;
}

struct disk_log *disks_attach(struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id,
                              const struct plog_config *config, void *owner)
{
    struct disk_log *log = disks_find_kept(disks, topic_id, partition);
    if (!log) log = find_unclaimed(disks, topic, partition, topic_id);
    bool is_new = !log && !disks_find_home(disks, (struct topic_id_partition){topic_id, partition});
    if (log) {
        if (!log->kept) map_remove(&disks->unclaimed, slice_str(plog_name(log->log)));
        disk_log_end_keeping(log);
        log->truncations = 0; /* as its new owner counts them */
        list_remove(&log->in_dir);
        plog_configure(log->log, config);
    } else {
        struct log_dir *dir = dir_of_new_log(disks, topic, (struct topic_id_partition){topic_id, partition});
        ASSERT(dir != NULL);
        log = disk_log_create(dir, (struct topic_id_partition){topic_id, partition});
    }
    log->owner = owner;
    list_push_back(log->log ? &log->dir->attached : &log->dir->unused, &log->in_dir);
    log->dir->arrivals++;
    if (map_count(&disks->wishes) > 0) (void)disk_log_use(log, topic, config); /* wishes go by name */
    if (is_new && log_dir_creates_ahead(log->dir)) {
        (void)disk_log_use(log, topic, config);
        list_push_back(&log->dir->to_create, &log->to_save);
        disks_schedule(disks);
    }
    disk_log_note_present(log);
    if (log->log) disk_log_follow_wish(log);
    return log;
}

void disk_log_release(struct disk_log *log)
{
    if (!log->owner) return;
    log->high_watermark = log->dir->disks->options.events->high_watermark(log->owner);
    log->owner = NULL;
    if (list_is_linked(&log->to_save)) list_remove(&log->to_save);
    if (!log->is_flushing && list_is_linked(&log->to_sync)) list_remove(&log->to_sync);
}

/* ---- life ---- */

struct disks *disks_create(struct env *env, const struct disks_options *options)
{
    struct disks *disks = mem_alloc(sizeof *disks);
    disks->env = env;
    disks->options = *options;
    map_init(&disks->unclaimed, env_random64(env));
    map_init(&disks->wishes, disks->unclaimed.seed);
    list_init(&disks->ended_moves);
    list_init(&disks->discarded);
    list_init(&disks->asides);
    env_timer_init(&disks->discard, disks_on_discard_timer);
    map_init(&disks->kept.logs, disks->unclaimed.seed);
    list_init(&disks->kept.renaming);
    env_timer_init(&disks->kept.timer, disks_on_rename_timer);
    disks->journaled_max = options->journal_bytes == 0 ? 0 : options->open_files_max / 2;
    plog_shared_init(&disks->logs, env, options->open_files_max - disks->journaled_max, options->tail_bytes_max);
    disks->logs.reserve_max = options->open_files_max / RESERVE_OPENS_SHARE;
    disks->logs.direct.flush_bytes_min = options->direct_bytes_min;
    disks->logs.direct.held_bytes_max = 2 * options->tail_bytes_max;
    disks->logs.journal_append_max = options->journal_bytes == 0 ? 0 : (size_t)options->journal_append_max;
    disks->logs.is_filling = disks_is_filling;
    disks->logs.filling_user = disks;
    disks->blank = plog_create(&disks->logs, "", "blank", 0, UUID_ZERO, &plog_config_default);
    env_timer_init(&disks->checkpoint, disks_on_checkpoint_timer);
    env_timer_init(&disks->inventory, disks_on_inventory_timer);
    env_timer_init(&disks->group_timer, disks_on_group_timer);
    env_timer_init(&disks->space, disks_on_space_timer);
    env_timer_set(env, &disks->checkpoint, saturating_add_i64(env_now_us(env), options->checkpoint_interval_ms * 1000));
    return disks;
}

void disks_run_turn_end(struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++) {
        if (!disks->dirs[i]->is_online) log_dir_give_up_journal(disks->dirs[i]);
        log_dir_sweep(disks->dirs[i]);
        log_dir_start_frame(disks->dirs[i]);
        log_dir_start_commit(disks->dirs[i]);
    }
    for (size_t i = 0; i < disks->dir_count; i++) log_dir_write_wanted_starts(disks->dirs[i]);
}

void disks_stop(struct disks *disks)
{
    disks->is_stopped = true;
    env_timer_clear(disks->env, &disks->checkpoint);
    env_timer_clear(disks->env, &disks->inventory);
    env_timer_clear(disks->env, &disks->space);
    env_timer_clear(disks->env, &disks->kept.timer);
    env_timer_clear(disks->env, &disks->group_timer);
    for (size_t i = 0; i < disks->dir_count; i++) stop_background_flushes(disks->dirs[i]);
}

/* Whether an operation on the directory is under way. */
static bool is_busy(const struct log_dir *dir)
{
    bool is_busy = dir->is_committing || dir->background.is_under_way || dir->journal.is_writing || dir->is_writing_meta ||
                   dir->history.is_under_way || dir->operations > 0;
    is_busy |= dir->replaces.is_under_way;
    for (size_t i = 0; i < LOG_DIR_CHECKPOINTS; i++) is_busy |= dir->checkpoints[i].is_under_way;
    return is_busy;
}

static enum err close_dir(struct log_dir *dir)
{
    if (log_dir_is_stalled(dir)) log_dir_fail(dir, "a flush before the stop (log.flush.stall.ms)", ERR_TIMEOUT);
    if (dir->is_online && !dir->is_committing) log_dir_write_back_wait(dir);
    if (!dir->is_online) return disks_is_any_online(dir->disks) ? ERR_OK : ERR_IO; /* it gets no mark, but the others do */
    return is_busy(dir) ? ERR_AGAIN : log_dir_close_logs(dir);
}

enum err disks_close(struct disks *disks)
{
    enum err all = ERR_OK;
    if (!disks_close_moves(disks)) return ERR_AGAIN;
    for (size_t i = 0; i < disks->dir_count; i++) {
        enum err err = close_dir(disks->dirs[i]);
        if (err == ERR_AGAIN || all == ERR_OK) all = err;
    }
    return all;
}

size_t disks_count_operations(const struct disks *disks)
{
    size_t count = 0;
    for (size_t i = 0; i < disks->dir_count; i++) count += disks->dirs[i]->operations;
    return count;
}

/* D-CLAIM. The mark tells the controller that nothing was lost since the last registration. So it must not hide a crash before this start
 * of which the controller has not heard yet. */
static bool mark_dir_clean(struct log_dir *dir)
{
    if (!dir->is_online || log_dir_retire_journal(dir) != ERR_OK || !log_dir_write_checkpoints_wait(dir)) return false;
    log_dir_write_history_wait(dir);
    if (!dir->was_clean && (!dir->disks->has_registered || dir->keeps_crash_known)) return true;
    return log_dir_write_clean_mark(dir) == ERR_OK;
}

bool disks_mark_clean(struct disks *disks)
{
    bool are_all_clean = true;
    for (size_t i = 0; i < disks->dir_count; i++) are_all_clean &= mark_dir_clean(disks->dirs[i]);
    return are_all_clean;
}

void disks_put_marks_back(struct disks *disks)
{
    if (disks->has_registered || disks->is_stopped) return;
    disks_stop(disks);
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (dir->was_clean && (close_dir(dir) != ERR_OK || !mark_dir_clean(dir)))
            log_line(env_logger(dir->env), LOG_WARN, "log", "%s has lost its mark of a clean shutdown; the next start recovers it",
                     dir->path);
    }
}

static void abandon_dir(struct log_dir *dir)
{
    struct list *lists[] = {&dir->attached, &dir->unused, &dir->unclaimed, &dir->deleted};
    flush_watch_end(&dir->watch, false);
    flush_watch_end(&dir->journal.watch, false);
    flush_watch_end(&dir->background.watch, false);
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOR_EACH (lists[i], node) {
            struct disk_log *log = disk_log_in_dir(node);
            if (log->log) plog_abandon(log->log);
            disk_log_free(log);
        }
    for (size_t i = 0; i < LOG_DIR_CHECKPOINTS; i++)
        if (dir->checkpoints[i].is_under_way) file_replace_abandon(&dir->checkpoints[i].replace);
    if (dir->is_writing_meta) file_replace_abandon(&dir->meta_replace);
    if (dir->history.is_under_way) file_replace_abandon(&dir->history.replace);
    disk_repair_free(dir->journal.waiting_repair);
    log_dir_destroy(dir);
}

void disks_destroy(struct disks *disks)
{
    disks_stop(disks);
    disks_abandon_moves(disks);
    disks_forget_discarded(disks);
    disks_forget_asides(disks);
    disks_forget_wishes(disks);
    for (size_t i = 0; i < disks->dir_count; i++) abandon_dir(disks->dirs[i]);
    plog_destroy(disks->blank);
    plog_shared_deinit(&disks->logs);
    map_deinit(&disks->unclaimed);
    map_deinit(&disks->kept.logs);
    mem_free(disks->damaged);
    mem_free(disks->lost);
    buf_unref(disks->history.bytes);
    mem_free(disks);
}

static void measure_journal(const struct log_dir *dir, struct metrics *metrics)
{
    const struct log_dir_journal *journal = &dir->journal;
    metrics_put_one(metrics, METRIC_JOURNAL_USED_BYTES, dir->entry, (double)journal_used_bytes(journal->ring));
    metrics_put_one(metrics, METRIC_JOURNAL_WRITTEN_BYTES, dir->entry, (double)journal->written_bytes);
    metrics_put_one(metrics, METRIC_JOURNAL_OVERFLOWS, dir->entry, (double)journal->overflows);
    metrics_put_one(metrics, METRIC_JOURNAL_REPAIRS, dir->entry, (double)journal->repairs);
}

const struct histogram *disks_flushes(const struct disks *disks) { return &disks->flushes; }

struct removal_permit disks_permit(struct disks *disks, struct removal_cause cause, const char *what)
{
    return removal_permit(disks->env, &disks->logs.removed, cause, what, NULL);
}

void disks_measure(const struct disks *disks, struct metrics *metrics)
{
    size_t offline = 0, full = 0;
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct log_dir *dir = disks->dirs[i];
        offline += !dir->is_online;
        full += dir->is_online && dir->space.is_full;
        if (dir->journal.ring) measure_journal(dir, metrics);
        if (!dir->is_online || dir->space.total_bytes == 0) continue;
        metrics_put_one(metrics, METRIC_DIR_FREE_BYTES, dir->entry, (double)dir->space.free_bytes);
        metrics_put_one(metrics, METRIC_DIR_SIZE_BYTES, dir->entry, (double)dir->space.total_bytes);
        log_dir_measure_space(dir, metrics);
    }
    struct aside_counts asides = disks_count_asides(disks);
    metrics_put(metrics, METRIC_SET_ASIDE, asides.others);
    metrics_put(metrics, METRIC_UNCONFIRMED_TAILS, asides.unconfirmed);
    metrics_put(metrics, METRIC_FULL_DIRS, (double)full);
    metrics_put(metrics, METRIC_STALLED_DIRS, disks_count_stalled(disks));
    metrics_put(metrics, METRIC_DIRECT_BYTES, (double)disks->logs.direct.written_bytes);
    disks_measure_moves(disks, metrics);
    removal_measure(&disks->logs.removed, metrics);
    metrics_put(metrics, METRIC_OFFLINE_DIRS, (double)offline);
    metrics_put_histogram(metrics, METRIC_FLUSH_SECONDS, NULL, &disks->flushes);
}
