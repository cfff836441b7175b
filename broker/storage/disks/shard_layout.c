/* See shard_layout.h. */
#include "broker/storage/disks/shard_layout.h"

#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/disks/log_dir.h"
#include "broker/storage/log/relink.h"
#include "common/array.h"
#include "common/big_endian.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define LIST_BYTES_MAX  (64 << 20)
#define SPARE_BYTES_MIN (1 << 20)                 /* for the small files of the new folders, besides copies of the checkpoints */
#define NOT_INLINED     __attribute__((noinline)) /* with the paths of its callers the frame would be too large */

_Static_assert(LOG_DIRS_MAX <= 64, "locked_dirs has a bit for each");

static const char *const OFFSET_FILES[] = {CHECKPOINT_RECOVERY_POINT, CHECKPOINT_LOG_START, CHECKPOINT_HIGH_WATERMARK};
#define OFFSET_FILE_COUNT ARRAY_COUNT(OFFSET_FILES)

/* One entry of log.dirs. */
struct layout_dir {
    struct env *env;
    const char *path;
    int32_t node_id;
    bool is_readable;
    bool has_meta;
    struct log_dir_meta meta;
    uint32_t count;       /* 0: it has no data, or is between two numbers */
    const char *obstacle; /* why the number cannot change; NULL: it can */
};

static enum err read_folder_meta(const struct layout_dir *dir, uint32_t shard, struct log_dir_meta *meta)
{
    char path[PATH_BYTES_MAX], reason[1];
    return log_dir_read_meta(dir->env, shard_folder(dir->path, shard, path), dir->node_id, meta, reason, sizeof reason);
}

static enum err write_folder_meta(struct env *env, const char *path, const struct log_dir_meta *meta)
{
    LOCAL_WRITER(w, 256);
    log_dir_meta_write(meta, &w);
    return file_replace_wait(env, path, CHECKPOINT_META, writer_slice(&w));
}

/* ---- the names in a folder ---- */

struct folder_names {
    bool wants_directories;
    struct writer text; /* each name ends with NUL */
};

static void collect_folder_name(void *context, const char *name, bool is_directory)
{
    struct folder_names *names = context;
    if (is_directory == names->wants_directories) writer_bytes(&names->text, slice_make(name, strlen(name) + 1));
}

/* Calls `each` after the listing, so that it may rename and remove. Ends at the first error. */
static enum err walk_folder(struct env *env, const char *path, bool wants_directories,
                            enum err (*each)(void *context, const char *path, const char *name), void *context)
{
    struct folder_names names = {.wants_directories = wants_directories};
    writer_init(&names.text, 1024);
    enum err err = env_list(env, path, collect_folder_name, &names);
    struct slice text = writer_slice(&names.text);
    for (size_t at = 0; !err && at < text.n; at += strlen((const char *)text.p + at) + 1)
        err = each(context, path, (const char *)text.p + at);
    writer_deinit(&names.text);
    return err;
}

NOT_INLINED static enum err move_folder_entry(struct env *env, const char *from, const char *to, const char *name)
{
    char old[PATH_BYTES_MAX], new[PATH_BYTES_MAX];
    return log_dir_join(from, name, old) && log_dir_join(to, name, new) ? relink_rename_wait(env, old, new) : ERR_LIMIT;
}

/* Also of the unfinished copy of a move, so that the move goes on in the right shard. */
static bool parse_log_entry(const char *name, int32_t *partition)
{
    const char *dot = strrchr(name, '.'), *dash = strrchr(name, '-');
    bool is_future = dot && dash && strcmp(dash, FUTURE_ENDING) == 0;
    struct slice topic;
    return plog_parse_name(slice_make(name, is_future ? (size_t)(dot - name) : strlen(name)), &topic, partition) &&
           !slice_equal_str(topic, "__cluster_metadata");
}

/* ---- checkpoints and inventories ---- */

struct line_filter {
    struct replica_share share; /* of an inventory; count 0: all lines stay */
    struct writer lines;
    size_t count;
};

static void filter_line(void *context, struct slice name, int32_t partition, int64_t value)
{
    struct line_filter *filter = context;
    struct uuid topic_id;
    if (filter->share.count > 0 && !(uuid_parse(name, &topic_id) && replica_share_has(filter->share, topic_id, partition))) return;
    offset_checkpoint_write_entry(&filter->lines, name, partition, value);
    filter->count++;
}

static enum err read_lines(struct env *env, const char *path, const char *file, struct line_filter *filter)
{
    struct buf *text = NULL;
    enum err err = file_read_wait(env, path, file, LIST_BYTES_MAX, &text);
    if (!err && !offset_checkpoint_parse(buf_slice(text), filter_line, filter)) err = ERR_CORRUPT;
    buf_unref(text);
    return err;
}

/* Writes `file` in `to` with the lines that it has in `from`, and in `also` unless that is NULL. Does nothing if `from` lacks it. */
static enum err copy_lines(struct env *env, const char *file, const char *from, const char *also, const char *to,
                           struct replica_share share)
{
    struct line_filter filter = {.share = share};
    writer_init(&filter.lines, 1024);
    LOCAL_WRITER(w, 1024);
    enum err err = read_lines(env, from, file, &filter);
    bool is_missing = err == ERR_NOT_FOUND;
    if (!err && also && (err = read_lines(env, also, file, &filter)) == ERR_NOT_FOUND) err = ERR_OK;
    checkpoint_write_head(&w, filter.count);
    writer_bytes(&w, writer_slice(&filter.lines));
    if (!err) err = file_replace_wait(env, to, file, writer_slice(&w));
    writer_deinit(&filter.lines);
    return is_missing ? ERR_OK : err;
}

static enum err copy_if_there(struct env *env, const char *file, const char *from, const char *to)
{
    struct buf *text = NULL;
    enum err err = file_read_wait(env, from, file, LIST_BYTES_MAX, &text);
    if (err) return err == ERR_NOT_FOUND ? ERR_OK : err;
    err = file_replace_wait(env, to, file, buf_slice(text));
    buf_unref(text);
    return err;
}

/* ---- what a directory has ---- */

static enum err stop_at_log(void *, const char *, const char *name)
{
    int32_t partition = 0;
    return parse_log_entry(name, &partition) ? ERR_EXISTS : ERR_OK;
}

static bool has_any_data(const struct layout_dir *dir)
{
    char path[PATH_BYTES_MAX];
    for (uint32_t shard = 0; shard < dir->count; shard++) {
        enum err err = walk_folder(dir->env, shard_folder(dir->path, shard, path), true, stop_at_log, NULL);
        if ((err && err != ERR_NOT_FOUND) || (shard == 0 && log_dir_has_served(dir->env, path, dir->node_id))) return true;
    }
    return false;
}

/* If meta.properties is lost, the folders of the other shards still know their number. */
static void find_layout(struct layout_dir *dir)
{
    struct log_dir_meta other;
    enum err err = read_folder_meta(dir, 0, &dir->meta);
    dir->has_meta = err == ERR_OK;
    dir->count = dir->has_meta ? dir->meta.more_shards + 1 : 1;
    for (uint32_t shard = 1; err == ERR_NOT_FOUND && shard < SHARDS_MAX; shard++)
        if ((err = read_folder_meta(dir, shard, &other)) == ERR_OK) dir->count = other.more_shards + 1;
    dir->is_readable = err == ERR_OK || err == ERR_NOT_FOUND;
}

static bool has_whole_lists(const struct layout_dir *dir, const char *path, int64_t *bytes)
{
    struct line_filter filter = {0};
    writer_init(&filter.lines, 1024);
    enum err err = read_lines(dir->env, path, INVENTORY_FILE, &filter);
    for (size_t i = 0; !err && i < OFFSET_FILE_COUNT; i++) err = read_lines(dir->env, path, OFFSET_FILES[i], &filter);
    *bytes += (int64_t)writer_size(&filter.lines);
    writer_deinit(&filter.lines);
    return err == ERR_OK;
}

struct earlier_folders {
    const struct layout_dir *dir;
    uint32_t count;
};

/* Only the file system knows which names it takes for equal. */
NOT_INLINED static enum err stop_at_taken_name(void *context, const char *path, const char *name)
{
    const struct earlier_folders *earlier = context;
    char folder[PATH_BYTES_MAX], other[PATH_BYTES_MAX];
    int64_t free_bytes = 0, total_bytes = 0;
    int32_t partition = 0;
    for (uint32_t shard = 0; shard < earlier->count && parse_log_entry(name, &partition); shard++) {
        if (!log_dir_join(shard_folder(earlier->dir->path, shard, folder), name, other)) continue;
        if (env_space(earlier->dir->env, other, &free_bytes, &total_bytes) != ERR_OK || MUTANT("shards_ignore_taken_names")) continue;
        log_line(env_logger(earlier->dir->env), LOG_WARN, "log", "%s/%s has the same name as a log in %s", path, name, folder);
        return ERR_EXISTS;
    }
    return ERR_OK;
}

static const char *find_obstacle(const struct layout_dir *dir, uint32_t wanted)
{
    char path[PATH_BYTES_MAX];
    int64_t list_bytes = 0, free_bytes = 0, total_bytes = 0;
    for (uint32_t shard = 0; shard < dir->count; shard++) {
        struct log_dir_meta meta;
        shard_folder(dir->path, shard, path);
        bool is_clean = read_folder_meta(dir, shard, &meta) == ERR_OK && log_dir_read_clean_mark(dir->env, path) == ERR_OK;
        if (!is_clean && !MUTANT("reshard_after_crash")) return "was not stopped cleanly: restart the node once more";
        if (!meta.has_inventory || meta.broker_epoch != dir->meta.broker_epoch || !has_whole_lists(dir, path, &list_bytes))
            return "has missing or damaged checkpoints, which this start writes anew: restart the node once more";
        if (shard > 0 && walk_folder(dir->env, path, true, stop_at_taken_name, &(struct earlier_folders){dir, shard}) == ERR_EXISTS)
            return "has two logs that one folder cannot hold: if two topics differ only in case, delete one. Then restart the node";
    }
    if (env_space(dir->env, dir->path, &free_bytes, &total_bytes) == ERR_OK && free_bytes < SPARE_BYTES_MIN + list_bytes * (wanted + 1))
        return "is too full for the change: free some space, and restart the node";
    return NULL;
}

static void survey_layout(struct layout_dir *dir, uint32_t wanted)
{
    find_layout(dir);
    if (!dir->is_readable || (dir->has_meta && dir->meta.is_resharding)) {
        dir->count = 0;
        return;
    }
    if (dir->count != wanted && has_any_data(dir)) dir->obstacle = find_obstacle(dir, wanted);
}

/* ---- fold ---- */

static enum err fold_entry(void *context, const char *path, const char *name)
{
    const struct layout_dir *dir = context;
    return move_folder_entry(dir->env, path, dir->path, name);
}

static enum err remove_folder_file(void *context, const char *path, const char *name)
{
    char file[PATH_BYTES_MAX];
    return log_dir_join(path, name, file) ? removal_unlink_other(((const struct layout_dir *)context)->env, file) : ERR_LIMIT;
}

NOT_INLINED static enum err fold_shard(struct layout_dir *dir, uint32_t shard)
{
    char path[PATH_BYTES_MAX];
    const char *both[] = {dir->path, shard_folder(dir->path, shard, path)};
    const struct replica_share all = {0};
    enum err err = copy_lines(dir->env, INVENTORY_FILE, path, dir->path, dir->path, all);
    for (size_t i = 0; !err && i < OFFSET_FILE_COUNT && !MUTANT("fold_forgets_offsets"); i++)
        err = copy_lines(dir->env, OFFSET_FILES[i], path, dir->path, dir->path, all);
    if (err) return err;
    err = walk_folder(dir->env, path, true, fold_entry, dir);
    if (err == ERR_NOT_FOUND) return ERR_OK; /* there is no such folder */
    if (!err) err = env_commit_wait(dir->env, NULL, 0, both, 2);
    if (!err) err = walk_folder(dir->env, path, false, remove_folder_file, dir);
    if (!err) err = env_rmdir(dir->env, path);
    return err ? err : env_commit_wait(dir->env, NULL, 0, both, 1);
}

/* ---- split ---- */

/* The checkpoints are copied whole. The start that follows takes the lines of other shards' logs out. */
NOT_INLINED static enum err make_shard_folder(const struct layout_dir *dir, uint32_t shard)
{
    char path[PATH_BYTES_MAX];
    struct log_dir_meta meta = dir->meta;
    meta.is_resharding = false;
    meta.directory_id = env_random_uuid(dir->env);
    enum err err = env_mkdir_durable(dir->env, shard_folder(dir->path, shard, path));
    if (!err) err = write_folder_meta(dir->env, path, &meta);
    if (!err) err = copy_lines(dir->env, INVENTORY_FILE, dir->path, NULL, path, (struct replica_share){shard, dir->count});
    for (size_t i = 0; !err && i < OFFSET_FILE_COUNT; i++) err = copy_if_there(dir->env, OFFSET_FILES[i], dir->path, path);
    if (!err) err = copy_if_there(dir->env, CHECKPOINT_KAFKA_CLEANER, dir->path, path);
    return err ? err : copy_if_there(dir->env, CHECKPOINT_CLEAN_SHUTDOWN, dir->path, path);
}

/* A log without a topic id stays. Its shard misses it, and gives up its claim. */
static enum err split_entry(void *context, const char *path, const char *name)
{
    const struct layout_dir *dir = context;
    char other[PATH_BYTES_MAX];
    struct buf *text = NULL;
    struct uuid topic_id;
    int32_t partition = 0;
    if (!parse_log_entry(name, &partition) || !log_dir_join(path, name, other)) return ERR_OK;
    enum err err = file_read_wait(dir->env, other, CHECKPOINT_PARTITION, LIST_BYTES_MAX, &text);
    bool has_id = !err && partition_metadata_parse(buf_slice(text), &topic_id);
    buf_unref(text);
    if (!has_id) return err == ERR_NOT_FOUND ? ERR_OK : err;
    uint32_t shard = replica_share_of(topic_id, partition, dir->count);
    return shard == 0 ? ERR_OK : move_folder_entry(dir->env, path, shard_folder(path, shard, other), name);
}

static enum err split_dir(struct layout_dir *dir)
{
    char path[PATH_BYTES_MAX];
    enum err err = ERR_OK;
    for (uint32_t shard = 1; !err && shard < dir->count; shard++) err = make_shard_folder(dir, shard);
    if (!err) err = walk_folder(dir->env, dir->path, true, split_entry, dir);
    for (uint32_t shard = 1; !err && shard < dir->count; shard++) {
        const char *both[] = {dir->path, shard_folder(dir->path, shard, path)};
        err = env_commit_wait(dir->env, NULL, 0, both, 2);
    }
    return err ? err : copy_lines(dir->env, INVENTORY_FILE, dir->path, NULL, dir->path, (struct replica_share){0, dir->count});
}

/* ---- the change ---- */

/* Without meta.properties there is no data, but there may be folders of a start that never joined a cluster. */
static enum err reshard_dir(struct layout_dir *dir, uint32_t count)
{
    dir->count = count;
    dir->meta.more_shards = count - 1;
    dir->meta.is_resharding = true;
    enum err err = dir->has_meta ? write_folder_meta(dir->env, dir->path, &dir->meta) : ERR_OK;
    for (uint32_t shard = 1; !err && shard < SHARDS_MAX; shard++) err = fold_shard(dir, shard);
    if (err || !dir->has_meta) return err;
    if (count > 1) err = split_dir(dir);
    dir->meta.is_resharding = false;
    return err ? err : write_folder_meta(dir->env, dir->path, &dir->meta);
}

static bool is_new_dir(const struct layout_dir *dir) { return !dir->has_meta && dir->count == 1; }

/* If all meta.properties of a directory were removed, nothing says how many shards it had. Their logs would lie there unseen, and get in
 * the way of a later change. */
NOT_INLINED static void set_unused_folders_aside(const struct layout_dir *dir, uint32_t used)
{
    char path[PATH_BYTES_MAX];
    for (uint32_t shard = used; shard < SHARDS_MAX; shard++) {
        if (walk_folder(dir->env, shard_folder(dir->path, shard, path), true, stop_at_log, NULL) != ERR_EXISTS) continue;
        enum err err = plog_set_aside(dir->env, dir->path, strrchr(path, '/') + 1);
        log_line(env_logger(dir->env), LOG_ERROR, "log", "%s has logs, but belongs to no shard of this node; set aside as -stray%s%s", path,
                 err ? ", which has failed: " : "", err ? err_text(err) : "");
    }
}

/* Whether a start with several shards has left their folders, but never joined a cluster. */
NOT_INLINED static bool has_abandoned_folders(const struct layout_dir *dir)
{
    char path[PATH_BYTES_MAX];
    struct layout_dir all = *dir;
    all.count = SHARDS_MAX;
    return walk_folder(dir->env, shard_folder(dir->path, 1, path), true, stop_at_log, NULL) == ERR_OK && !has_any_data(&all);
}

/* Returns whether it has locked the directory. */
static bool change_layout(struct layout_dir *dir, uint32_t count)
{
    char lock[PATH_BYTES_MAX];
    if (!log_dir_join(dir->path, LOCK_FILE, lock) || env_lock_file(dir->env, lock) != ERR_OK) return false;
    enum err err = reshard_dir(dir, count);
    if (!err) env_mark(dir->env, "the number of shards has changed");
    if (err)
        log_line(env_logger(dir->env), LOG_ERROR, "log", "%s cannot be divided among %u shards: %s. The next start continues with that",
                 dir->path, count, err_text(err));
    else
        log_line(env_logger(dir->env), LOG_INFO, "log", "%s has changed to num.shards=%u", dir->path, count);
    return true;
}

/* Of the directories that cannot change, the newest decides. With one that cannot be read, all that have data keep their number, or it
 * would not fit when it is back. */
static const struct layout_dir *find_deciding_dir(struct layout_dir *dirs, size_t count, uint32_t wanted)
{
    const struct layout_dir *deciding = NULL;
    bool has_unreadable = false, has_obstacle = false;
    for (size_t i = 0; i < count; i++) has_unreadable |= !dirs[i].is_readable;
    for (struct layout_dir *dir = dirs; dir < dirs + count; dir++) {
        if (has_unreadable && dir->count > 0 && dir->count != wanted && !dir->obstacle && has_any_data(dir))
            dir->obstacle = "must match another log directory, which cannot be read: fix that one, or take it out of log.dirs";
        has_obstacle |= dir->obstacle != NULL;
    }
    for (struct layout_dir *dir = dirs; has_obstacle && dir < dirs + count; dir++) {
        if (dir->count == wanted && has_any_data(dir)) dir->obstacle = find_obstacle(dir, SHARDS_MAX);
        bool knows_more = deciding && is_new_dir(deciding) && !is_new_dir(dir); /* without any meta.properties its count is a guess */
        if (dir->obstacle && (!deciding || knows_more || dir->meta.broker_epoch > deciding->meta.broker_epoch)) deciding = dir;
    }
    return deciding;
}

uint32_t shard_layout_find_count(struct env *env, const char *const *log_dirs, size_t dir_count, int32_t node_id)
{
    uint32_t count = 0;
    int64_t newest_epoch = INT64_MIN;
    for (size_t i = 0; i < dir_count; i++) {
        struct layout_dir dir = {.env = env, .path = log_dirs[i], .node_id = node_id, .meta.broker_epoch = -1};
        find_layout(&dir);
        if (dir.is_readable && !has_any_data(&dir)) continue;
        /* Without a readable meta.properties the count is a guess, which any other directory overrides. */
        int64_t epoch = is_new_dir(&dir) ? INT64_MIN : dir.meta.broker_epoch;
        if (count > 0 && epoch <= newest_epoch) continue;
        count = dir.count;
        newest_epoch = epoch;
    }
    return count;
}

struct shard_layout shard_layout_settle(struct env *env, const char *const *log_dirs, size_t dir_count, int32_t node_id, uint32_t wanted)
{
    struct layout_dir *dirs = mem_calloc(dir_count, sizeof *dirs);
    for (size_t i = 0; i < dir_count; i++) {
        dirs[i] = (struct layout_dir){.env = env, .path = log_dirs[i], .node_id = node_id, .meta.broker_epoch = -1};
        survey_layout(&dirs[i], wanted);
    }
    const struct layout_dir *deciding = find_deciding_dir(dirs, dir_count, wanted);
    struct shard_layout layout = {.count = deciding ? deciding->count : wanted};
    if (layout.count != wanted)
        log_line(env_logger(env), LOG_WARN, "log", "num.shards is %u, but this node continues with %u, because %s %s", wanted, layout.count,
                 deciding->path, deciding->obstacle);
    for (size_t i = 0; i < dir_count; i++) {
        if (dirs[i].count > 0) set_unused_folders_aside(&dirs[i], dirs[i].has_meta ? dirs[i].count : layout.count);
        if (!dirs[i].is_readable || dirs[i].obstacle) continue;
        bool must_change = is_new_dir(&dirs[i]) ? has_abandoned_folders(&dirs[i]) : dirs[i].count != layout.count;
        if (must_change && change_layout(&dirs[i], layout.count)) layout.locked_dirs |= UINT64_C(1) << i;
    }
    mem_free(dirs);
    return layout;
}

/* Steps of the golden ratio spread the partitions of a topic evenly, also those of one broker, which has every n-th of them. */
uint32_t replica_share_of(struct uuid topic_id, int32_t partition, uint32_t count)
{
    const uint64_t golden_step = 0x9e3779b9;
    uint64_t first = big_endian_load(topic_id.bytes + 12, 4);
    return (uint32_t)(((first + (uint32_t)partition * golden_step) & UINT32_MAX) * count >> 32);
}
