/* Names in a log directory, and the removal of what a move leaves behind. Deleting a large file takes long, so each loop turn deletes only
 * one. What is left at a stop or a crash is found by its name at the next start. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/relink.h"
#include "common/mem.h"

#include <stdio.h>

#define DISCARD_EVERY_US 100
#define DISCARD_WAIT_US  100000

struct discarded {
    struct list_node node;
    struct log_dir *dir;
    uint64_t listing; /* it waits for checkpoints that cover this value of log_dir.dropped */
    struct removal_permit permit;
    bool is_directory;
    char path[];
};

const char *log_dir_entry(const struct log_dir *dir, const char *name, char path[static PATH_BYTES_MAX])
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/%s", dir->path, name);
    return path;
}

const char *log_dir_unique_name(const struct log_dir *dir, const char *name, const char *ending, char unique[static ENTRY_NAME_SIZE])
{
    unsigned long long high = env_random64(dir->env), low = env_random64(dir->env);
    (void)snprintf(unique, ENTRY_NAME_SIZE, "%.*s.%016llx%016llx%.7s", MOVABLE_NAME_MAX, name, high, low, ending);
    return unique;
}

enum err log_dir_rename(const struct log_dir *dir, const char *from, const char *to)
{
    char from_path[PATH_BYTES_MAX], to_path[PATH_BYTES_MAX];
    return relink_rename_wait(dir->env, log_dir_entry(dir, from, from_path), log_dir_entry(dir, to, to_path));
}

static struct discarded *describe_discarded(struct log_dir *dir, const char *parent, const char *name, bool is_directory)
{
    size_t size = strlen(parent) + strlen(name) + 2;
    struct discarded *entry = mem_alloc(sizeof *entry + size);
    entry->dir = dir;
    entry->is_directory = is_directory;
    (void)snprintf(entry->path, size, "%s/%s", parent, name);
    return entry;
}

static void discard_listed(void *context, const char *name, bool is_directory)
{
    const struct discarded *parent = context;
    struct discarded *entry = describe_discarded(parent->dir, parent->path, name, is_directory);
    entry->listing = parent->listing;
    entry->permit = parent->permit;
    list_push_back(&parent->dir->disks->discarded, &entry->node);
}

void log_dir_discard(struct log_dir *dir, const char *name, struct removal_permit permit)
{
    char unique[ENTRY_NAME_SIZE];
    if (!dir->is_online) return;
    struct slice topic;
    int32_t partition = 0;
    bool has_log_name = plog_parse_name(slice_make(name, strlen(name)), &topic, &partition);
    if (has_log_name)
        log_dir_unique_name(dir, name, DELETE_ENDING, unique);
    else
        (void)snprintf(unique, sizeof unique, "%.*s" DELETE_ENDING, (int)(strlen(name) - strlen(DELETE_ENDING)), name);
    enum err err = strcmp(name, unique) == 0 ? ERR_OK : log_dir_rename(dir, name, unique);
    if (err != ERR_OK && has_log_name) {
        log_dir_fail(dir, "removing the copy of a log", err);
        return;
    }
    struct discarded *directory = describe_discarded(dir, dir->path, err == ERR_OK ? unique : name, true);
    directory->permit = permit;
    /* The checkpoints commit the rename. Before that, a power cut could bring back the log's name with only some of the files. */
    if (has_log_name) directory->listing = ++dir->dropped;
    if (env_list(dir->env, directory->path, discard_listed, directory) == ERR_IO) log_dir_fail(dir, "listing the copy of a log", ERR_IO);
    list_push_back(&dir->disks->discarded, &directory->node);
    env_timer_set(dir->env, &dir->disks->discard, env_now_us(dir->env));
}

void disks_on_discard_timer(struct env_timer *timer, int64_t now_us)
{
    struct disks *disks = CONTAINER_OF(timer, struct disks, discard);
    if (list_is_empty(&disks->discarded) || disks->is_stopped) return;
    struct discarded *entry = CONTAINER_OF(list_first(&disks->discarded), struct discarded, node);
    struct log_dir *dir = entry->dir;
    bool must_wait = dir->is_online && !log_dir_await_checkpoints(dir, entry->listing);
    env_timer_set(disks->env, timer, now_us + (must_wait ? DISCARD_WAIT_US : DISCARD_EVERY_US));
    if (must_wait) return;
    if (dir->is_online && (entry->is_directory ? env_rmdir(disks->env, entry->path) : removal_unlink(entry->permit, entry->path)) == ERR_IO)
        log_dir_fail(dir, "removing the copy of a log", ERR_IO);
    list_remove(&entry->node);
    mem_free(entry);
}

void disks_forget_discarded(struct disks *disks)
{
    env_timer_clear(disks->env, &disks->discard);
    for (struct list_node *node; (node = list_pop_front(&disks->discarded));) mem_free(CONTAINER_OF(node, struct discarded, node));
}
