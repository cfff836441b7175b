/* See log_dir.h. */
#include "broker/storage/disks/log_dir.h"

#include "broker/storage/disks/disks_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdio.h>

#define META_BYTES_MAX 65536
/* Kafka ignores the second field. Release 0.3.0 changes the number of shards only if it is there. */
#define CLEAN_MARK "{\"version\":0,\"skiffVersion\":9}"

#define TRUNCATION_FILES_SHARE 32
#define TRUNCATIONS_MIN        2

bool log_dir_join(const char *directory, const char *name, char path[static PATH_BYTES_MAX])
{
    int n = snprintf(path, PATH_BYTES_MAX, "%s/%s", directory, name);
    return n > 0 && n < PATH_BYTES_MAX;
}

enum err log_dir_write_meta_wait(struct log_dir *dir)
{
    struct log_dir_meta meta = dir->meta;
    /* Only this process knows of the damage, once the log is cut. If it ends before it registers, the next one must claim nothing. */
    if (dir->has_untold_damage) meta.broker_epoch = -1;
    LOCAL_WRITER(w, 256);
    log_dir_meta_write(&meta, &w);
    return file_replace_wait(dir->env, dir->path, CHECKPOINT_META, writer_slice(&w));
}

enum err log_dir_note_damage(struct log_dir *dir)
{
    if (dir->has_untold_damage || dir->meta.broker_epoch < 0) return ERR_OK;
    dir->has_untold_damage = true;
    enum err err = log_dir_write_meta_wait(dir);
    if (err == ERR_NO_SPACE && log_dir_free_kept_space(dir)) err = log_dir_write_meta_wait(dir);
    dir->has_untold_damage = err == ERR_OK;
    return err;
}

/* Does not write meta.properties yet. That happens with the first broker epoch, when the cluster's id is known. */
static enum err begin_identity(struct log_dir *dir, int32_t node_id)
{
    dir->meta = (struct log_dir_meta){.node_id = node_id, .broker_epoch = -1, .more_shards = dir->disks->options.more_shards};
    dir->meta.directory_id = env_random_uuid(dir->env);
    return ERR_OK;
}

struct uuid log_dir_cluster_id(struct env *env, const char *path)
{
    struct log_dir_meta meta;
    struct uuid cluster_id = {{0}};
    struct buf *text = NULL;
    if (file_read_wait(env, path, CHECKPOINT_META, META_BYTES_MAX, &text) != ERR_OK) return cluster_id;
    if (log_dir_meta_parse(&meta, buf_slice(text))) cluster_id = uuid_of_name(slice_str(meta.cluster_id));
    buf_unref(text);
    return cluster_id;
}

enum err log_dir_read_meta(struct env *env, const char *path, int32_t node_id, struct log_dir_meta *meta, char *reason, size_t reason_size)
{
    struct buf *text = NULL;
    enum err err = file_read_wait(env, path, CHECKPOINT_META, META_BYTES_MAX, &text);
    if (err != ERR_OK) return err;
    bool is_good = log_dir_meta_parse(meta, buf_slice(text));
    buf_unref(text);
    if (!is_good) {
        (void)snprintf(reason, reason_size, "%s/%s cannot be read; restore it, or point log.dirs to another directory", path,
                       CHECKPOINT_META);
        return ERR_CORRUPT;
    }
    if (meta->node_id == node_id) return ERR_OK;
    (void)snprintf(reason, reason_size, "%s belongs to node %d, this is node %d; set node.id or log.dirs", path, meta->node_id, node_id);
    return ERR_INVALID;
}

enum err log_dir_check(struct env *env, const char *path, int32_t node_id, char *reason, size_t reason_size)
{
    struct log_dir_meta meta;
    enum err err = log_dir_read_meta(env, path, node_id, &meta, reason, reason_size);
    return err == ERR_CORRUPT || err == ERR_INVALID ? err : ERR_OK;
}

/* With another number, shards would look for their logs in the wrong folders, and begin empty ones. */
static enum err check_shard_count(const struct log_dir *dir, const struct log_dir_meta *meta, char *reason, size_t reason_size)
{
    if (!meta->is_resharding && meta->more_shards == dir->disks->options.more_shards) return ERR_OK;
    (void)snprintf(reason, reason_size, "%s is not divided among %u shards like this node; the log lines before this one say why",
                   dir->entry, dir->disks->options.more_shards + 1);
    return ERR_CORRUPT;
}

/* A shard whose folder is missing has only the entry of log.dirs to tell whether it may make one. */
static enum err check_entry_of_shard(const struct log_dir *dir, int32_t node_id, char *reason, size_t reason_size)
{
    struct log_dir_meta meta;
    enum err err = log_dir_read_meta(dir->env, dir->entry, node_id, &meta, reason, reason_size);
    return err == ERR_NOT_FOUND ? ERR_OK : err ? err : check_shard_count(dir, &meta, reason, reason_size);
}

/* Reads meta.properties. A directory without that file becomes ours. Returns an error if it belongs to another node. */
static enum err read_identity(struct log_dir *dir, int32_t node_id, char *reason, size_t reason_size)
{
    enum err err = log_dir_read_meta(dir->env, dir->path, node_id, &dir->meta, reason, reason_size);
    if (err == ERR_NOT_FOUND) return begin_identity(dir, node_id);
    if (err != ERR_OK) return err;
    err = check_shard_count(dir, &dir->meta, reason, reason_size);
    if (err != ERR_OK) return err;
    if (!uuid_is_zero(dir->meta.directory_id)) return ERR_OK;
    dir->meta.directory_id = env_random_uuid(dir->env);
    return log_dir_write_meta_wait(dir);
}

enum err log_dir_write_clean_mark(const struct log_dir *dir)
{
    return file_replace_wait(dir->env, dir->path, CHECKPOINT_CLEAN_SHUTDOWN, SLICE_LITERAL(CLEAN_MARK));
}

enum err log_dir_read_clean_mark(struct env *env, const char *path)
{
    struct buf *mark = NULL;
    enum err err = file_read_wait(env, path, CHECKPOINT_CLEAN_SHUTDOWN, META_BYTES_MAX, &mark);
    buf_unref(mark);
    return err;
}

/* Without the mark, a missing inventory looks like one that was never written. An empty one tells the next start that it was lost. */
static enum err note_lost_inventory(const struct log_dir *dir)
{
    enum err err = dir->inventory_err == ERR_NOT_FOUND ? file_replace_wait(dir->env, dir->path, INVENTORY_FILE, SLICE_LITERAL("")) : ERR_OK;
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

/* Removes the mark of a clean shutdown, because it is valid for one start only: after a crash it must not be there. */
static enum err take_clean_mark(struct log_dir *dir)
{
    enum err err = log_dir_read_clean_mark(dir->env, dir->path);
    if (err == ERR_NOT_FOUND) return ERR_OK;
    if (err == ERR_OK) err = note_lost_inventory(dir);
    if (err != ERR_OK) return err;
    dir->was_clean = true;
    return file_remove_wait(dir->env, dir->path, CHECKPOINT_CLEAN_SHUTDOWN);
}

static enum err lock_dir(struct log_dir *dir, char *reason, size_t reason_size)
{
    char path[PATH_BYTES_MAX];
    if (!log_dir_join(dir->path, LOCK_FILE, path)) return ERR_LIMIT;
    enum err err = env_lock_file(dir->env, path);
    if (err == ERR_IN_USE) (void)snprintf(reason, reason_size, "another process uses the log directory %s; stop it first", dir->path);
    return err;
}

/* No constant of the build can say this: the Linux image also runs on folders of macOS and Windows. The lock file is not opened, because
 * closing it would end the lock. */
static bool probe_ignores_case(const struct log_dir *dir)
{
    char path[PATH_BYTES_MAX];
    int64_t free_bytes = 0, total_bytes = 0;
    return log_dir_join(dir->path, LOCK_FILE_IN_CAPITALS, path) && env_space(dir->env, path, &free_bytes, &total_bytes) == ERR_OK;
}

static enum err open_steps(struct log_dir *dir, int32_t node_id, char *reason, size_t reason_size)
{
    enum err err = dir->disks->options.shard > 0 ? check_entry_of_shard(dir, node_id, reason, reason_size) : ERR_OK;
    if (err == ERR_OK) err = env_mkdir_durable(dir->env, dir->path);
    bool is_locked = dir->disks->options.locked_dirs >> dir->disks->dir_count & 1;
    if (err == ERR_OK && !is_locked) err = lock_dir(dir, reason, reason_size);
    if (err == ERR_OK) dir->ignores_case = probe_ignores_case(dir);
    if (err == ERR_OK) err = read_identity(dir, node_id, reason, reason_size);
    if (err == ERR_OK) err = log_dir_read_inventory(dir);
    if (err == ERR_OK) err = take_clean_mark(dir);
    return err;
}

bool log_dir_is_disk_error(enum err err)
{
    return err == ERR_IO || err == ERR_DENIED || err == ERR_EXISTS || err == ERR_NOT_FOUND || err == ERR_CORRUPT;
}

bool log_dir_has_served(struct env *env, const char *path, int32_t node_id)
{
    char reason[1];
    struct log_dir_meta meta;
    return log_dir_read_meta(env, path, node_id, &meta, reason, sizeof reason) == ERR_OK && (meta.broker_epoch >= 0 || meta.has_inventory);
}

/* On a node that has never served, a directory that cannot be used is a mistake in its settings. */
static bool has_serving_sibling(const struct log_dir *dir)
{
    const struct disks *disks = dir->disks;
    for (size_t i = 0; i < disks->options.path_count; i++) {
        const char *path = disks->options.paths[i];
        bool is_usable = strcmp(path, dir->entry) != 0 && (i >= disks->dir_count || disks->dirs[i]->is_online);
        if (is_usable && log_dir_has_served(dir->env, path, disks->options.node_id)) return true;
    }
    return false;
}

enum err log_dir_leave_unread(struct log_dir *dir, enum err err, const char *reason)
{
    if (!log_dir_is_disk_error(err) || !has_serving_sibling(dir)) return err;
    log_line(env_logger(dir->env), LOG_ERROR, "log", "log directory %s is offline, and the node starts with its others: %s", dir->path,
             reason);
    dir->is_online = dir->was_clean = false;
    dir->is_unread = true;
    return ERR_OK;
}

struct uuid log_dir_read_topic_id(const struct log_dir *dir, const char *name)
{
    char path[PATH_BYTES_MAX];
    struct buf *text = NULL;
    struct uuid id;
    enum err err = file_read_wait(dir->env, log_dir_entry(dir, name, path), CHECKPOINT_PARTITION, META_BYTES_MAX, &text);
    if (err != ERR_OK || !partition_metadata_parse(buf_slice(text), &id)) id = UUID_ZERO;
    buf_unref(text);
    return id;
}

enum err log_dir_open(struct disks *disks, const char *path, struct log_dir **out, char *reason, size_t reason_size)
{
    char folder[PATH_BYTES_MAX];
    *out = NULL;
    reason[0] = '\0';
    struct log_dir *dir = mem_alloc(sizeof *dir);
    dir->env = disks->env;
    dir->disks = disks;
    dir->entry = mem_strdup(path);
    dir->path = mem_strdup(shard_folder(path, disks->options.shard, folder));
    dir->is_online = true;
    map_init(&dir->absent, 0);
    map_init(&dir->held_names, 0);
    struct list *lists[] = {&dir->attached,
                            &dir->unclaimed,
                            &dir->deleted,
                            &dir->to_create,
                            &dir->to_flush,
                            &dir->flushing,
                            &dir->journal.to_write,
                            &dir->journal.writing,
                            &dir->journal.journaled,
                            &dir->journal.due,
                            &dir->journal.writing_back,
                            &dir->moves,
                            &dir->arriving,
                            &dir->unused};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) list_init(lists[i]);
    list_init(&dir->saves.waiting);
    list_init(&dir->background.large);
    list_init(&dir->background.waiting);
    list_init(&dir->background.flushing);
    list_init(&dir->truncation_turns.waiting);
    dir->truncation_turns.free_count =
        max_size(TRUNCATIONS_MIN, disks->options.open_files_max / TRUNCATION_FILES_SHARE / disks->options.path_count);
    enum err err = open_steps(dir, disks->options.node_id, reason, reason_size);
    if (err != ERR_OK && !reason[0]) (void)snprintf(reason, reason_size, "log directory %s: %s; log.dirs names it", path, err_text(err));
    if (err != ERR_OK) err = log_dir_leave_unread(dir, err, reason);
    if (err == ERR_OK)
        *out = dir;
    else
        log_dir_destroy(dir);
    return err;
}

void log_dir_destroy(struct log_dir *dir)
{
    ASSERT(list_is_empty(&dir->attached) && list_is_empty(&dir->unused) && list_is_empty(&dir->unclaimed) && list_is_empty(&dir->deleted));
    journal_destroy(dir->journal.ring);
    log_dir_free_absent(dir);
    map_deinit(&dir->held_names);
    mem_free(dir->held);
    mem_free(dir->entry);
    mem_free(dir->path);
    mem_free(dir);
}

void log_dir_read_history(struct env *env, const char *path, struct term_history *newest)
{
    struct term_history found;
    struct buf *bytes = NULL;
    if (file_read_wait(env, path, HISTORY_FILE, TERM_HISTORY_BYTES_MAX, &bytes) != ERR_OK) return;
    bool is_own = term_history_parse(&found, buf_slice(bytes)) && uuid_equal(found.cluster_id, log_dir_cluster_id(env, path));
    if (is_own && term_history_last(&found).last > term_history_last(newest).last) *newest = found;
    buf_unref(bytes);
}
