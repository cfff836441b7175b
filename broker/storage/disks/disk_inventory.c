/* The inventory of a log directory: which replicas live there. It is written with the checkpoints and in their format, with a line
 * "TOPIC-ID PARTITION 1" for a log that has had records, and 0 for an unused one. An unused log has no files, so without the inventory the
 * next start could not tell it from a lost one.
 *
 * A directory vouches for the logs that it has and the unused ones that it lists. So no log may take records in one directory while another
 * one with the same broker epoch vouches for it (D-HOME):
 *
 *   1. An unused log stays in its directory over a restart. A move takes it out of the inventory first.
 *
 *   2. A deleted log is made again only when the inventory is written without it (disks_may_attach()).
 *
 *   3. If its directory fails before that, it is made again in that directory, and so is offline.
 *
 *   4. A release that keeps no inventory drops skiff.inventory from meta.properties. The file is then outdated, and is removed. */
#include "broker/storage/disks/disks_internal.h"
#include "common/array.h"
#include "common/mem.h"

#include <stdio.h>

#define INVENTORY_BYTES_MAX (64 << 20)

enum listed_as { LISTED_UNUSED, LISTED_USED, LISTED_NOT };

/* A replica that has no struct disk_log in the directory. USED: its files are lost. NOT: it has left, but the disk may still show it. */
struct absent_log {
    struct topic_id_partition target;
    enum listed_as listed;
};

static bool forget_absent(struct log_dir *dir, struct topic_id_partition target)
{
    struct absent_log *absent = map_remove(&dir->absent, MAP_KEY(&target));
    if (!absent) return false;
    dir->log_count -= absent->listed != LISTED_NOT;
    mem_free(absent);
    return true;
}

static void note_absent(struct log_dir *dir, struct topic_id_partition target, enum listed_as listed)
{
    struct absent_log *absent = mem_alloc(sizeof *absent);
    *absent = (struct absent_log){target, listed};
    forget_absent(dir, target);
    map_put(&dir->absent, MAP_KEY(&absent->target), absent);
    dir->log_count += listed != LISTED_NOT;
}

void log_dir_note_departure(struct log_dir *dir, const struct disk_log *log)
{
    note_absent(dir, log->target, LISTED_NOT);
    log_dir_drop_claims(dir);
}

void log_dir_forget_departures(struct log_dir *dir)
{
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent)
        if (absent->listed == LISTED_NOT) forget_absent(dir, absent->target);
}

void log_dir_dismiss_absent(struct log_dir *dir)
{
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent) {
        if (absent->listed == LISTED_NOT) continue;
        absent->listed = LISTED_NOT;
        dir->log_count--;
        log_dir_drop_claims(dir);
    }
}

void log_dir_free_absent(struct log_dir *dir)
{
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent) mem_free(absent);
    map_deinit(&dir->absent);
}

/* A log that seems lost may have moved to a directory that is offline, so that one comes first. */
struct log_dir *disks_find_home(const struct disks *disks, struct topic_id_partition target)
{
    struct log_dir *lost_in = NULL;
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct absent_log *absent = map_get(&disks->dirs[i]->absent, MAP_KEY(&target));
        if (!absent) continue;
        if (absent->listed == LISTED_UNUSED || !disks->dirs[i]->is_online) return disks->dirs[i];
        if (absent->listed == LISTED_USED) lost_in = disks->dirs[i];
    }
    return lost_in;
}

bool log_dir_lists_as_used(const struct log_dir *dir, struct topic_id_partition target)
{
    const struct absent_log *absent = map_get(&dir->absent, MAP_KEY(&target));
    return absent && absent->listed == LISTED_USED;
}

void disk_log_note_present(const struct disk_log *log) { forget_absent(log->dir, log->target); }

bool disks_note_offline(struct disks *disks, struct uuid topic_id, int32_t partition)
{
    bool has_offline = false;
    for (size_t i = 0; i < disks->dir_count; i++) {
        if (disks->dirs[i]->is_online) continue;
        note_absent(disks->dirs[i], (struct topic_id_partition){topic_id, partition}, LISTED_NOT);
        has_offline = true;
    }
    return has_offline;
}

bool disks_vouch_for(const struct disks *disks, const char *topic, int32_t partition, struct uuid topic_id)
{
    struct topic_id_partition target = {topic_id, partition};
    char name[TOPIC_NAME_MAX + 16];
    (void)snprintf(name, sizeof name, "%s-%d", topic, target.partition);
    const struct disk_log *log = map_get(&disks->unclaimed, slice_str(name));
    bool is_held = (log && uuid_equal(log->target.topic_id, target.topic_id)) || disks_find_kept(disks, topic_id, partition);
    for (size_t i = 0; i < disks->dir_count; i++) {
        const struct absent_log *absent = map_get(&disks->dirs[i]->absent, MAP_KEY(&target));
        is_held |= absent && absent->listed == LISTED_UNUSED;
    }
    return is_held;
}

/* ---- writing ---- */

static enum listed_as listing_of(const struct disk_log *log)
{
    if (log->log && plog_flushed_end(log->log) > 0) return LISTED_USED;
    return log->move ? LISTED_NOT : LISTED_UNUSED;
}

uint64_t log_dir_inventory_stamp(const struct log_dir *dir)
{
    uint64_t stamp = map_hash(dir->arrivals, MAP_KEY(&dir->dropped));
    LIST_FOR_EACH (&dir->attached, node) {
        const struct disk_log *log = disk_log_in_dir(node);
        if (listing_of(log) != LISTED_UNUSED) stamp += map_hash(listing_of(log), MAP_KEY(&log->target));
    }
    return stamp;
}

struct inventory_lines {
    struct writer text;
    size_t count;
    struct uuid topic_id; /* of the last line; the next one mostly has the same */
    char id[UUID_TEXT_SIZE];
};

static void write_inventory_line(struct inventory_lines *lines, struct topic_id_partition target, enum listed_as listed)
{
    if (listed == LISTED_NOT || uuid_is_zero(target.topic_id)) return;
    if (!uuid_equal(lines->topic_id, target.topic_id)) uuid_text(target.topic_id, lines->id);
    lines->topic_id = target.topic_id;
    offset_checkpoint_write_entry(&lines->text, slice_str(lines->id), target.partition, listed);
    lines->count++;
}

void log_dir_write_inventory(const struct log_dir *dir, struct writer *w)
{
    const struct list *lists[] = {&dir->attached, &dir->unused, &dir->unclaimed};
    struct inventory_lines lines = {0};
    writer_init(&lines.text, 1024);
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOR_EACH (lists[i], node) write_inventory_line(&lines, disk_log_in_dir(node)->target, listing_of(disk_log_in_dir(node)));
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent) write_inventory_line(&lines, absent->target, absent->listed);
    checkpoint_write_head(w, lines.count);
    writer_bytes(w, writer_slice(&lines.text));
    writer_deinit(&lines.text);
}

/* ---- the start ---- */

static void take_inventory_line(void *dir, struct slice id, int32_t partition, int64_t listed)
{
    struct topic_id_partition target = {.partition = partition};
    if (uuid_parse(id, &target.topic_id)) note_absent(dir, target, listed == LISTED_UNUSED ? LISTED_UNUSED : LISTED_USED);
}

enum err log_dir_read_inventory(struct log_dir *dir)
{
    struct buf *text = NULL;
    if (!dir->meta.has_inventory) return file_remove_wait(dir->env, dir->path, INVENTORY_FILE);
    enum err err = file_read_wait(dir->env, dir->path, INVENTORY_FILE, INVENTORY_BYTES_MAX, &text);
    dir->inventory_err = err == ERR_OK && !offset_checkpoint_parse(buf_slice(text), take_inventory_line, dir) ? ERR_CORRUPT : err;
    buf_unref(text);
    return ERR_OK;
}

static bool is_listed_later(const struct log_dir *dir, struct topic_id_partition target)
{
    for (size_t i = 0; i < dir->disks->dir_count; i++) {
        const struct log_dir *other = dir->disks->dirs[i];
        const struct absent_log *absent = map_get(&other->absent, MAP_KEY(&target));
        if (!absent || other == dir || !other->is_online) continue;
        if (other->meta.broker_epoch > dir->meta.broker_epoch) return true;
        if (other->meta.broker_epoch == dir->meta.broker_epoch && absent->listed == LISTED_USED) return true;
    }
    return false;
}

/* Returns whether the inventory names a log that lives in another directory. */
static bool strike_found_logs(struct log_dir *dir)
{
    bool is_outdated = false;
    for (size_t i = 0; i < dir->disks->dir_count; i++)
        LIST_FOR_EACH (&dir->disks->dirs[i]->unclaimed, node)
            is_outdated |= forget_absent(dir, disk_log_in_dir(node)->target) && dir->disks->dirs[i] != dir;
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent)
        if (is_listed_later(dir, absent->target)) is_outdated |= forget_absent(dir, absent->target);
    return is_outdated;
}

static void report_lost_log(struct log_dir *dir, struct topic_id_partition target)
{
    struct disks *disks = dir->disks;
    char id[UUID_TEXT_SIZE];
    uuid_text(target.topic_id, id);
    log_line(env_logger(dir->env), LOG_WARN, "log",
             "%s had records of partition %d of the topic with id %s, whose directory is gone. Unless that replica was being deleted or "
             "moved, it leaves the in-sync replicas, and its leader refills it",
             dir->path, target.partition, id);
    ARRAY_GROW_BY_COUNT(disks->lost, disks->lost_count);
    disks->lost[disks->lost_count++] = target;
}

static enum err check_inventory(struct log_dir *dir)
{
    /* The file comes before meta.properties promises it, so its absence shows an emptied directory. Only a full disk puts that off. */
    bool is_outdated = strike_found_logs(dir), is_missing = !dir->meta.has_inventory || dir->inventory_err == ERR_NOT_FOUND;
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent)
        if (absent->listed == LISTED_USED) report_lost_log(dir, absent->target);
    if (!is_outdated && !is_missing) return ERR_OK;
    LOCAL_WRITER(w, 1024);
    log_dir_write_inventory(dir, &w);
    enum err err = file_replace_wait(dir->env, dir->path, INVENTORY_FILE, writer_slice(&w));
    dir->is_inventory_due = err == ERR_NO_SPACE && is_outdated;
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

enum err disks_check_inventories(struct disks *disks, char *reason, size_t reason_size)
{
    enum err err = ERR_OK;
    for (size_t i = 0; err == ERR_OK && i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (dir->is_online) err = check_inventory(dir);
        if (err == ERR_OK) continue;
        (void)snprintf(reason, reason_size, "%s/" INVENTORY_FILE " cannot be written: %s", dir->path, err_text(err));
        err = log_dir_leave_unread(dir, err, reason);
    }
    return err;
}

/* ---- what a restarting broker may claim ---- */

static size_t list_held(struct log_dir *dir)
{
    const struct list *lists[] = {&dir->attached, &dir->unused, &dir->unclaimed};
    size_t count = 0;
    dir->held = mem_realloc(dir->held, dir->log_count + 1, sizeof *dir->held);
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOR_EACH (lists[i], node) dir->held[count++] = disk_log_in_dir(node)->target;
    MAP_FOR_EACH (&dir->absent, struct absent_log, absent)
        if (absent->listed == LISTED_UNUSED) dir->held[count++] = absent->target;
    ASSERT(count <= dir->log_count);
    return count;
}

struct disk_claims disks_claims(const struct disks *disks)
{
    struct disk_claims claims = {.was_clean = true, .damaged = disks->damaged, .damaged_count = disks->damaged_count, .cluster_id = ""};
    claims.lost = disks->lost;
    claims.lost_count = disks->lost_count;
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        claims.was_clean &= dir->was_clean;
        claims.has_offline |= !dir->is_online;
        claims.ignores_case |= dir->ignores_case;
        if (!claims.cluster_id[0]) claims.cluster_id = dir->meta.cluster_id;
        if (!dir->is_online) continue;
        size_t held_count = list_held(dir);
        claims.directories[claims.directory_count++] = (struct directory_claims){.id = dir->meta.directory_id,
                                                                                 .written_epoch = dir->meta.broker_epoch,
                                                                                 .was_clean = dir->was_clean,
                                                                                 .held = dir->held,
                                                                                 .held_count = held_count};
    }
    return claims;
}
