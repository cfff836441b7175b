/* Which log directory a log belongs in. See disks.h.
 *
 * A wish names the directory for a log that cannot move there now: it is not attached yet, or is just finishing another move. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/damage.h"
#include "broker/storage/log/log_mirror.h"
#include "common/mem.h"
#include "controller/metadata/cordon.h"

#include <stdio.h>

#define WISHES_MAX 10000 /* then the oldest is forgotten */

/* A value of a map by name. */
struct placed_name {
    struct log_dir *dir;
    char name[];
};

static void put_placed_name(struct map *names, struct slice name, struct log_dir *dir)
{
    struct placed_name *placed = mem_alloc(sizeof *placed + name.n + 1);
    placed->dir = dir;
    memcpy(placed->name, name.p, name.n);
    mem_free(map_remove(names, name));
    map_put(names, slice_make(placed->name, name.n), placed);
}

static void free_placed_names(struct map *names)
{
    MAP_FOR_EACH (names, struct placed_name, placed) mem_free(placed);
    map_deinit(names);
}

/* ---- cordons and wishes ---- */

void disks_cordon(struct disks *disks, struct slice cordoned)
{
    for (size_t i = 0; i < disks->dir_count; i++) disks->dirs[i]->is_cordoned = cordon_has(cordoned, slice_str(disks->dirs[i]->entry));
}

bool log_dir_is_cordoned(const struct log_dir *dir) { return dir->is_cordoned; }

struct log_dir *disks_find_dir(const struct disks *disks, struct slice path)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (cordon_is_same_path(slice_str(disks->dirs[i]->entry), path)) return disks->dirs[i];
    return NULL;
}

void log_dir_wish(struct log_dir *dir, struct slice name)
{
    struct map *wishes = &dir->disks->wishes;
    uint32_t first = 0;
    put_placed_name(wishes, name, dir);
    if (map_count(wishes) <= WISHES_MAX) return;
    const struct placed_name *oldest = map_next(wishes, &first);
    mem_free(map_remove(wishes, slice_str(oldest->name)));
}

void disk_log_follow_wish(struct disk_log *log)
{
    struct placed_name *wish = map_remove(&log->dir->disks->wishes, slice_str(plog_name(log->log)));
    if (wish && !wish->dir->is_cordoned && disk_log_move(log, wish->dir) != ERR_OK) log->dir->disks->failed_moves++;
    mem_free(wish);
}

void disks_forget_wishes(struct disks *disks) { free_placed_names(&disks->wishes); }

/* ---- new logs ---- */

static bool is_emptier(const struct log_dir *a, const struct log_dir *b)
{
    if (a->is_cordoned != b->is_cordoned) return b->is_cordoned;
    if (log_dir_is_stalled(a) != log_dir_is_stalled(b)) return log_dir_is_stalled(b);
    if (a->space.is_full != b->space.is_full) return b->space.is_full;
    return a->space.is_scarce == b->space.is_scarce ? a->log_count < b->log_count : b->space.is_scarce;
}

struct log_dir *disks_choose_dir(const struct disks *disks, const char *topic, int32_t partition)
{
    char name[TOPIC_NAME_MAX + 16];
    (void)snprintf(name, sizeof name, "%s-%d", topic, partition);
    const struct placed_name *wish = map_get(&disks->wishes, slice_str(name));
    if (wish && wish->dir->is_online && !wish->dir->is_cordoned) return wish->dir;
    struct log_dir *best = NULL;
    for (size_t i = 0; i < disks->dir_count; i++)
        if (disks->dirs[i]->is_online && (!best || is_emptier(disks->dirs[i], best))) best = disks->dirs[i];
    return best;
}

/* ---- what the last process left of its moves ---- */

struct move_traces {
    struct log_dir *dir; /* being listed */
    struct map logs;     /* struct placed_name, of the directories so far */
    enum err err;        /* ends the start */
    char reason[2 * PATH_BYTES_MAX];
};

/* Whether the log `name` in `dir` is a finished copy of the entry `original` in `source`. */
static bool is_moved_copy(const struct log_dir *dir, const char *name, const struct log_dir *source, const char *original)
{
    char path[PATH_BYTES_MAX];
    struct buf *mark = NULL;
    enum err err = file_read_wait(dir->env, log_dir_entry(dir, name, path), PLOG_MIRROR_MARK, 0, &mark);
    buf_unref(mark);
    return err == ERR_OK && uuid_equal(log_dir_read_topic_id(dir, name), log_dir_read_topic_id(source, original));
}

/* Of NAME.UNIQUE-ENDING. */
static const char *name_before_unique(const char *entry, char name[static ENTRY_NAME_SIZE])
{
    const char *dot = strrchr(entry, '.');
    (void)snprintf(name, ENTRY_NAME_SIZE, "%.*s", dot ? (int)(dot - entry) : 0, entry);
    return name;
}

static enum err commit_names_wait(const struct log_dir *dir)
{
    const char *path = dir->path;
    return env_commit_wait(dir->env, NULL, 0, &path, 1);
}

/* The original is a stray until the copy has recovered. After kill -9 the copy's name may be only in memory, so it is committed first. A
 * directory that fails here stays unread, and the log in the other one serves. */
static void set_original_aside(struct move_traces *traces, struct log_dir *target, const char *name, struct log_dir *source,
                               const char *original)
{
    char unique[ENTRY_NAME_SIZE];
    log_dir_unique_name(source, name, STRAY_ENDING, unique);
    enum err err = commit_names_wait(target);
    struct log_dir *failing = err == ERR_OK ? source : target;
    if (err == ERR_OK) err = log_dir_rename(source, original, unique);
    if (err == ERR_OK) err = commit_names_wait(source);
    if (err == ERR_OK) {
        put_placed_name(&target->originals, slice_str(unique), source);
        return;
    }
    (void)snprintf(traces->reason, sizeof traces->reason, "the move of %s cannot be finished in %s: %s", name, failing->path,
                   err_text(err));
    traces->err = log_dir_leave_unread(failing, err, traces->reason);
}

/* Nothing tells how much of an unfinished copy is good, so its move begins again. */
static void restart_unfinished_move(struct log_dir *dir, const char *name, struct slice log_name)
{
    log_dir_wish(dir, log_name);
    enum err err = plog_remove_directory(removal_without_loss(dir->env), dir->path, name);
    if (err != ERR_OK) log_line(env_logger(dir->env), LOG_WARN, "log", "%s/%s cannot be removed: %s", dir->path, name, err_text(err));
}

static void look_for_move_trace(void *context, const char *name, bool is_directory)
{
    struct move_traces *traces = context;
    struct log_dir *dir = traces->dir;
    const char *dot = strrchr(name, '.'), *dash = strrchr(name, '-');
    struct slice topic;
    int32_t partition = 0;
    if (!is_directory || !dash || !dir->is_online || traces->err != ERR_OK) return;
    bool is_future = dot && strcmp(dash, FUTURE_ENDING) == 0;
    struct slice log_name = slice_make(name, is_future ? (size_t)(dot - name) : strlen(name));
    if (!plog_parse_name(log_name, &topic, &partition)) return;
    const struct placed_name *twin = map_get(&traces->logs, log_name);
    int64_t twin_epoch = twin ? twin->dir->meta.broker_epoch : INT64_MIN;
    if (is_future)
        restart_unfinished_move(dir, name, log_name);
    else if (!twin || !twin->dir->is_online || twin_epoch < dir->meta.broker_epoch)
        put_placed_name(&traces->logs, log_name, dir);
    else if (twin_epoch == dir->meta.broker_epoch && is_moved_copy(dir, name, twin->dir, name))
        set_original_aside(traces, dir, name, twin->dir, name);
    else if (twin_epoch == dir->meta.broker_epoch && is_moved_copy(twin->dir, name, dir, name))
        set_original_aside(traces, twin->dir, name, dir, name);
}

static void look_for_deleted_original(void *context, const char *entry, bool is_directory)
{
    struct move_traces *traces = context;
    char name[ENTRY_NAME_SIZE];
    const char *dash = strrchr(entry, '-');
    if (!is_directory || !dash || strcmp(dash, DELETE_ENDING) != 0 || !traces->dir->is_online || traces->err != ERR_OK) return;
    const struct placed_name *copy = map_get(&traces->logs, slice_str(name_before_unique(entry, name)));
    if (copy && copy->dir != traces->dir && copy->dir->is_online && is_moved_copy(copy->dir, name, traces->dir, entry))
        set_original_aside(traces, copy->dir, name, traces->dir, entry);
}

static void list_move_traces(struct disks *disks, struct move_traces *traces,
                             void (*look)(void *traces, const char *name, bool is_directory))
{
    for (size_t i = 0; i < disks->dir_count; i++) {
        traces->dir = disks->dirs[i];
        if (!traces->dir->is_online) continue;
        enum err err = env_list(disks->env, traces->dir->path, look, traces);
        (void)err; /* recovery lists the directory, too, and reports that */
    }
}

enum err disks_recover_moves(struct disks *disks, char *reason, size_t reason_size)
{
    struct move_traces traces = {0};
    map_init(&traces.logs, 0);
    for (size_t i = 0; i < disks->dir_count; i++) map_init(&disks->dirs[i]->originals, 0);
    list_move_traces(disks, &traces, look_for_move_trace);
    if (disks->dir_count > 1) list_move_traces(disks, &traces, look_for_deleted_original);
    free_placed_names(&traces.logs);
    if (traces.err != ERR_OK) (void)snprintf(reason, reason_size, "%s", traces.reason);
    return traces.err;
}

bool log_dir_has_original_of(const struct log_dir *source, struct topic_id_partition target)
{
    char name[ENTRY_NAME_SIZE];
    struct slice topic;
    int32_t partition = 0;
    for (size_t i = 0; i < source->disks->dir_count; i++)
        MAP_FOR_EACH (&source->disks->dirs[i]->originals, struct placed_name, original) {
            if (original->dir != source || !plog_parse_name(slice_str(name_before_unique(original->name, name)), &topic, &partition))
                continue;
            if (partition == target.partition && uuid_equal(log_dir_read_topic_id(source, original->name), target.topic_id)) return true;
        }
    return false;
}

static void settle_original(const struct placed_name *original, const struct log_dir *target, bool is_target_sound)
{
    const struct log_dir *source = original->dir;
    struct removal_cause cause = {.reason = REMOVE_MOVED, .has_own_line = true};
    if (is_target_sound && source->is_online &&
        plog_remove_directory(disks_permit(source->disks, cause, original->name), source->path, original->name) == ERR_OK)
        log_line(env_logger(source->env), LOG_INFO, "log", "finished a move to %s, and removed its original %s/%s", target->path,
                 source->path, original->name);
    else
        log_line(env_logger(source->env), LOG_WARN, "log",
                 "%s/%s is the original of a log that has moved to %s. It is kept, because one of the two directories has a fault. Remove "
                 "it when the partition is in sync again",
                 source->path, original->name, target->path);
}

void disks_settle_originals(struct disks *disks, bool is_recovered)
{
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *target = disks->dirs[i];
        bool is_sound = is_recovered && target->is_online && !target->has_untold_damage && target->meta.broker_epoch >= 0;
        LIST_FOR_EACH (&target->unclaimed, node) is_sound &= plog_next_damaged(disk_log_in_dir(node)->log, 0) < 0;
        MAP_FOR_EACH (&target->originals, struct placed_name, original) settle_original(original, target, is_sound);
        free_placed_names(&target->originals);
    }
}
