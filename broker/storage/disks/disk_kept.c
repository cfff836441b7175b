/* Logs of deleted topics that are kept. See disks.h.
 *
 * A kept log has no owner, and stays in `attached`, so that checkpoints and the inventory go on naming it. It gets its topic's hidden name,
 * and a topic's name again before an undelete attaches it. Checkpoints know logs only by name, so a rename takes three steps:
 *
 *   REST     The log is flushed and written back, and its move is ended.
 *
 *   LIST     The checkpoints list it under both names.
 *
 *   COMMIT   Its directory has the new name. The next inventory commits that, and then the old name leaves the checkpoints.
 *
 * So after a crash the log has its offsets under whichever name it has. No other log of the directory may have either name meanwhile. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/log_mirror.h"
#include "common/checked.h"
#include "common/hidden_name.h"
#include "common/mem.h"

#include <ctype.h>
#include <stdio.h>

#define RENAME_AGAIN_US  500 /* the first pause between two passes; each further one is a quarter longer */
#define RENAME_LATEST_US 1000000

enum rename_step { RENAME_REST, RENAME_LIST, RENAME_COMMIT, RENAME_DONE };

struct kept_log {
    struct disk_log *log;
    struct list_node in_work; /* in disks->kept.renaming, until it is DONE or cannot go on */
    enum rename_step step;
    char *wanted;     /* the topic name that it shall have */
    char *held;       /* its key in dir->held_names: TOPIC-PARTITION, by a name that is not hidden. Or NULL */
    uint64_t listing; /* the value of log_dir.dropped that the awaited checkpoints must cover */
};

static char *copy_topic_name(const struct plog *log) { return mem_strndup((const char *)plog_topic(log).p, plog_topic(log).n); }

static void wake_renames(struct disks *disks)
{
    disks->kept.pause_us = 0;
    if (!disks->is_stopped) env_timer_set(disks->env, &disks->kept.timer, env_now_us(disks->env));
}

/* ---- names ---- */

/* Names that the file system takes for equal have the same key. */
static struct slice key_of_log_name(const struct log_dir *dir, const char *name, char key[static ENTRY_NAME_SIZE + 16])
{
    (void)snprintf(key, ENTRY_NAME_SIZE + 16, "%s", name);
    for (char *at = key; dir->ignores_case && *at; at++) *at = (char)tolower((unsigned char)*at);
    return slice_str(key);
}

/* False: another kept log has it. */
static bool hold_log_name(struct kept_log *kept, struct slice topic)
{
    char name[ENTRY_NAME_SIZE + 16], key[ENTRY_NAME_SIZE + 16];
    if (hidden_name_is(topic)) return true;
    (void)snprintf(name, sizeof name, "%.*s-%d", SLICE_ARG(topic), kept->log->target.partition);
    if (log_dir_holds_name(kept->log->dir, name)) return false;
    ASSERT(!kept->held);
    kept->held = mem_strdup((const char *)key_of_log_name(kept->log->dir, name, key).p);
    map_put(&kept->log->dir->held_names, slice_str(kept->held), kept);
    return true;
}

static void release_log_name(struct kept_log *kept, struct log_dir *dir)
{
    if (kept->held) map_remove(&dir->held_names, slice_str(kept->held));
    mem_free(kept->held);
    kept->held = NULL;
}

bool log_dir_holds_name(const struct log_dir *dir, const char *name)
{
    char key[ENTRY_NAME_SIZE + 16];
    return map_get(&dir->held_names, key_of_log_name(dir, name, key)) != NULL;
}

void disk_log_note_moved(struct disk_log *log, struct log_dir *source)
{
    if (!log->kept) return;
    release_log_name(log->kept, source);
    (void)hold_log_name(log->kept, plog_topic(log->log));
}

/* ---- a rename ---- */

static bool can_be_renamed(const struct disk_log *log) { return log->dir->is_online && !disk_log_is_stranded(log); }

/* The pass raises dir->dropped at its end, once for all logs. */
static void await_listing(struct kept_log *kept, enum rename_step step)
{
    struct log_dir *dir = kept->log->dir;
    kept->step = step;
    kept->listing = dir->wanted_listing = dir->dropped + 1;
}

static bool bring_to_rest(struct disk_log *log)
{
    if (!disk_log_cancel_move(log) || log->is_truncating || plog_is_cleaning(log->log)) return false;
    if (plog_is_at_rest(log->log)) return true;
    disk_log_flush(log);
    disk_log_hurry_write_back(log);
    return false;
}

/* Stale claims may be those of a deleted log with the wanted name, which a crash could still bring back. The way from one topic's name to
 * another leads over the hidden one, because only by that does the start find two logs of one partition (disk_kept_start.c). */
static void begin_rename(struct kept_log *kept)
{
    struct disk_log *log = kept->log;
    char hidden[HIDDEN_NAME_SIZE];
    struct slice now = plog_topic(log->log), next = slice_str(kept->wanted);
    if (!bring_to_rest(log)) return;
    if (!hidden_name_is(now) && !hidden_name_is(next)) next = hidden_name_write(now, log->target.topic_id, hidden);
    if (slice_equal_str(now, kept->wanted)) {
        kept->step = RENAME_DONE;
    } else if (!log_dir_has_stale_claims(log->dir) && hold_log_name(kept, next)) {
        log->alias = mem_strndup((const char *)next.p, next.n);
        await_listing(kept, RENAME_LIST);
    }
}

static void rename_listed_log(struct kept_log *kept)
{
    struct disk_log *log = kept->log;
    if (!bring_to_rest(log)) return;
    char *old_name = copy_topic_name(log->log);
    enum err err = plog_rename(log->log, log->alias);
    if (err != ERR_OK) {
        mem_free(old_name);
        if (err == ERR_AGAIN)
            disk_log_flush(log);
        else
            disk_log_on_error(log, "renaming the log of a deleted topic", err);
        return;
    }
    mem_free(log->alias);
    log->alias = old_name;
    await_listing(kept, RENAME_COMMIT);
}

static void end_rename(struct kept_log *kept)
{
    struct disk_log *log = kept->log;
    enum err err = plog_end_rename(log->log);
    if (err != ERR_OK) {
        log_dir_fail(log->dir, "renaming the log of a deleted topic", err);
        return;
    }
    if (!hidden_name_is(slice_str(log->alias))) release_log_name(kept, log->dir);
    mem_free(log->alias);
    log->alias = NULL;
    await_listing(kept, RENAME_REST);
}

static void continue_rename(struct kept_log *kept)
{
    if (kept->step != RENAME_REST && !log_dir_await_checkpoints(kept->log->dir, kept->listing)) return;
    if (kept->step == RENAME_LIST)
        rename_listed_log(kept);
    else if (kept->step == RENAME_COMMIT)
        end_rename(kept);
    if (kept->step == RENAME_REST) begin_rename(kept);
}

void disks_on_rename_timer(struct env_timer *timer, int64_t now_us)
{
    struct disks *disks = CONTAINER_OF(timer, struct disks, kept.timer);
    struct kept_logs *all = &disks->kept;
    all->pause_us = min_i64(max_i64(all->pause_us + all->pause_us / 4, RENAME_AGAIN_US), RENAME_LATEST_US);
    LIST_FOR_EACH (&all->renaming, node) {
        struct kept_log *kept = CONTAINER_OF(node, struct kept_log, in_work);
        enum rename_step before = kept->step;
        if (can_be_renamed(kept->log)) continue_rename(kept);
        if (kept->step != before) all->pause_us = RENAME_AGAIN_US;
        if (kept->step != RENAME_DONE && can_be_renamed(kept->log)) continue;
        list_remove(node);
        all->has_news = true;
    }
    for (size_t i = 0; i < disks->dir_count; i++)
        if (disks->dirs[i]->wanted_listing > disks->dirs[i]->dropped) log_dir_drop_claims(disks->dirs[i]);
    if (!list_is_empty(&all->renaming)) env_timer_set(disks->env, timer, now_us + all->pause_us);
    bool must_tell = all->has_news && all->is_awaited;
    all->has_news = false;
    all->is_awaited &= !must_tell;
    if (must_tell) disks->options.events->on_names_free(disks->options.user);
}

void disk_log_rename(struct disk_log *log, const char *topic)
{
    struct kept_log *kept = log->kept;
    if (strcmp(kept->wanted, topic) == 0) return;
    mem_free(kept->wanted);
    kept->wanted = mem_strdup(topic);
    if (kept->step == RENAME_DONE) kept->step = RENAME_REST;
    if (!list_is_linked(&kept->in_work)) list_push_back(&log->dir->disks->kept.renaming, &kept->in_work);
    wake_renames(log->dir->disks);
}

/* ---- kept logs come and go ---- */

void disk_log_keep(struct disk_log *log)
{
    struct disks *disks = log->dir->disks;
    struct kept_log *kept = mem_alloc(sizeof *kept);
    ASSERT(!log->owner && !log->kept);
    plog_stop_cleaning(log->log);
    *kept = (struct kept_log){.log = log, .wanted = copy_topic_name(log->log)};
    log->kept = kept;
    (void)hold_log_name(kept, plog_topic(log->log));
    map_put(&disks->kept.logs, MAP_KEY(&log->target), log);
    list_push_back(&disks->kept.renaming, &kept->in_work);
    wake_renames(disks);
}

void disk_log_end_keeping(struct disk_log *log)
{
    struct kept_log *kept = log->kept;
    struct disks *disks = log->dir->disks;
    if (!kept) return;
    disks->kept.has_news |= kept->held != NULL;
    if (disks->kept.has_news) wake_renames(disks);
    release_log_name(kept, log->dir);
    map_remove(&disks->kept.logs, MAP_KEY(&log->target));
    if (list_is_linked(&kept->in_work)) list_remove(&kept->in_work);
    if (!log->is_flushing && list_is_linked(&log->to_sync)) list_remove(&log->to_sync);
    mem_free(kept->wanted);
    mem_free(kept);
    mem_free(log->alias);
    log->kept = NULL;
    log->alias = NULL;
}

struct disk_log *disks_find_kept(const struct disks *disks, struct uuid topic_id, int32_t partition)
{
    struct topic_id_partition target = {topic_id, partition};
    return map_count(&disks->kept.logs) > 0 ? map_get(&disks->kept.logs, MAP_KEY(&target)) : NULL;
}

struct disk_log *disks_next_kept(const struct disks *disks, uint32_t *at) { return map_next(&disks->kept.logs, at); }

bool disk_log_is_back(struct disk_log *log, const char *topic)
{
    disk_log_rename(log, topic);
    bool is_back = log->kept->step == RENAME_DONE || !can_be_renamed(log);
    log->dir->disks->kept.is_awaited |= !is_back;
    return is_back;
}
