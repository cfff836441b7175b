/* Which log directory a log belongs in. See disks.h.
 *
 * A wish names the directory for a log that cannot move there now: it is not attached yet, or is just finishing another move. */
#include "broker/log/log_mirror.h"
#include "broker/partitions/disks_internal.h"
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
    for (size_t i = 0; i < disks->dir_count; i++) disks->dirs[i]->is_cordoned = cordon_has(cordoned, slice_str(disks->dirs[i]->path));
}

bool log_dir_is_cordoned(const struct log_dir *dir) { return dir->is_cordoned; }

struct log_dir *disks_find_dir(const struct disks *disks, struct slice path)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        if (cordon_is_same_path(slice_str(disks->dirs[i]->path), path)) return disks->dirs[i];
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
};

static bool is_moved_copy(const struct log_dir *dir, const struct log_dir *source, const char *name)
{
    char path[PATH_BYTES_MAX];
    struct buf *mark = NULL;
    enum err err = file_read_wait(dir->env, log_dir_entry(dir, name, path), PLOG_MIRROR_MARK, 0, &mark);
    buf_unref(mark);
    return err == ERR_OK && uuid_equal(log_dir_read_topic_id(dir, name), log_dir_read_topic_id(source, name));
}

static enum err commit_names_wait(const struct log_dir *dir)
{
    const char *path = dir->path;
    return env_commit_wait(dir->env, NULL, 0, &path, 1);
}

/* After kill -9 the copy's name may be only in memory, so it is committed first. After an error recovery finds both logs. */
static void drop_moved_original(struct log_dir *source, struct log_dir *target, const char *name)
{
    char unique[ENTRY_NAME_SIZE];
    enum err err = commit_names_wait(target);
    if (err == ERR_OK) err = log_dir_rename(source, name, log_dir_unique_name(source, name, DELETE_ENDING, unique));
    if (err == ERR_OK) err = commit_names_wait(source);
    log_line(env_logger(source->env), err == ERR_OK ? LOG_INFO : LOG_WARN, "log", "finishing the move of %s from %s to %s: %s", name,
             source->path, target->path, err_text(err));
}

/* Nothing tells how much of an unfinished copy is good, so its move begins again. */
static void restart_unfinished_move(struct log_dir *dir, const char *name, struct slice log_name)
{
    log_dir_wish(dir, log_name);
    enum err err = plog_remove_directory(dir->env, dir->path, name);
    if (err != ERR_OK) log_line(env_logger(dir->env), LOG_WARN, "log", "%s/%s cannot be removed: %s", dir->path, name, err_text(err));
}

static void look_for_move_trace(void *context, const char *name, bool is_directory)
{
    struct move_traces *traces = context;
    struct log_dir *dir = traces->dir;
    const char *dot = strrchr(name, '.'), *dash = strrchr(name, '-');
    struct slice topic;
    int32_t partition = 0;
    if (!is_directory || !dash) return;
    bool is_future = dot && strcmp(dash, FUTURE_ENDING) == 0;
    struct slice log_name = slice_make(name, is_future ? (size_t)(dot - name) : strlen(name));
    if (!plog_parse_name(log_name, &topic, &partition)) return;
    const struct placed_name *twin = map_get(&traces->logs, log_name);
    int64_t twin_epoch = twin ? twin->dir->meta.broker_epoch : INT64_MIN;
    if (is_future)
        restart_unfinished_move(dir, name, log_name);
    else if (!twin || twin_epoch < dir->meta.broker_epoch)
        put_placed_name(&traces->logs, log_name, dir);
    else if (twin_epoch == dir->meta.broker_epoch && is_moved_copy(dir, twin->dir, name))
        drop_moved_original(twin->dir, dir, name);
    else if (twin_epoch == dir->meta.broker_epoch && is_moved_copy(twin->dir, dir, name))
        drop_moved_original(dir, twin->dir, name);
}

void disks_recover_moves(struct disks *disks)
{
    struct move_traces traces;
    map_init(&traces.logs, 0);
    for (size_t i = 0; i < disks->dir_count; i++) {
        traces.dir = disks->dirs[i];
        if (!traces.dir->is_online) continue;
        enum err err = env_list(disks->env, traces.dir->path, look_for_move_trace, &traces);
        (void)err; /* recovery lists the directory, too, and reports that */
    }
    free_placed_names(&traces.logs);
}
