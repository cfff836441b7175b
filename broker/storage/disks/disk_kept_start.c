/* Logs of deleted topics at the start. A node that was away may have one under either of its names, whether the topic is deleted now or
 * not. So they are found by their topic id. See disks.h. */
#include "broker/storage/disks/disks_internal.h"
#include "common/hidden_name.h"

#include <stdio.h>

/* Without its partition.metadata a log is a stray. */
static bool has_hidden_name(const struct disk_log *log)
{
    struct uuid id;
    return hidden_name_parse(plog_topic(log->log), &id) && uuid_equal(id, log->target.topic_id);
}

/* A crash during relink_rename_wait() leaves the same files under both names. Then there is no doubt about which log is right. */
static bool are_twins_alike(const struct disk_log *a, const struct disk_log *b)
{
    return a->dir == b->dir && plog_size(a->log) == plog_size(b->log) && plog_end(a->log) == plog_end(b->log) &&
           plog_last_epoch(a->log) == plog_last_epoch(b->log);
}

/* The log of the directory with the higher broker epoch stays. */
static enum err settle_hidden_twin(struct disk_log *hidden, struct disk_log *other)
{
    char name[ENTRY_NAME_SIZE];
    bool is_hidden_newer = hidden->dir->meta.broker_epoch >= other->dir->meta.broker_epoch;
    struct disk_log *newer = is_hidden_newer ? hidden : other, *older = is_hidden_newer ? other : hidden;
    struct log_dir *dir = older->dir;
    bool is_alike = are_twins_alike(hidden, other);
    (void)snprintf(name, sizeof name, "%s", plog_name(older->log));
    disk_log_end_unclaimed(older);
    log_dir_drop_claims(dir);
    dir->log_count--;
    plog_destroy(older->log);
    disk_log_free(older);
    if (is_alike) return plog_set_aside(dir->env, dir->path, name);
    return disks_set_twin_aside(dir->disks, newer, dir, name, newer->target.partition);
}

enum err disks_settle_hidden_twins(struct disks *disks, char *reason, size_t reason_size)
{
    enum err err = ERR_OK;
    LOCAL_MAP(hidden, 0);
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->unclaimed, node) {
            struct disk_log *log = disk_log_in_dir(node);
            if (has_hidden_name(log) && !map_get(&hidden, MAP_KEY(&log->target))) map_put(&hidden, MAP_KEY(&log->target), log);
        }
    for (size_t i = 0; err == ERR_OK && map_count(&hidden) > 0 && i < disks->dir_count; i++)
        for (struct list_node *node = list_first(&disks->dirs[i]->unclaimed); err == ERR_OK && node;) {
            struct disk_log *log = disk_log_in_dir(node), *twin = map_get(&hidden, MAP_KEY(&log->target));
            node = list_next(&disks->dirs[i]->unclaimed, node);
            if (!twin || twin == log) continue;
            map_remove(&hidden, MAP_KEY(&twin->target));
            err = settle_hidden_twin(twin, log);
            node = list_first(&disks->dirs[i]->unclaimed);
        }
    if (err != ERR_OK) (void)snprintf(reason, reason_size, "the second log of a deleted topic cannot be set aside: %s", err_text(err));
    return err;
}

void disks_keep_unclaimed(struct disks *disks, bool (*is_kept)(void *context, struct slice name, struct topic_id_partition), void *context)
{
    for (size_t i = 0; i < disks->dir_count; i++)
        LIST_FOR_EACH (&disks->dirs[i]->unclaimed, node) {
            struct disk_log *log = disk_log_in_dir(node);
            if (!has_hidden_name(log) && !is_kept(context, plog_topic(log->log), log->target)) continue;
            if (disks_find_kept(disks, log->target.topic_id, log->target.partition)) continue;
            disk_log_end_unclaimed(log);
            list_push_back(&log->dir->attached, &log->in_dir);
            log->dir->arrivals++;
            disk_log_keep(log);
        }
}
