/* The start: opens the log directories and recovers the logs. Only metadata can tell which logs belong to replicas of this node. Until then
 * they are unclaimed. Logs that metadata does not know are set aside and never attached (D-STRAY, D-RESURRECT). See disks.h. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/log_aside.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define CHECKPOINT_BYTES_MAX (64 << 20) /* 100,000 partitions take about 3 MB */

struct name_list {
    char **names;
    size_t count, capacity;
    bool has_journal, has_kafka_checkpoint;
};

static void collect_directory(void *context, const char *name, bool is_directory)
{
    struct name_list *list = context;
    list->has_journal |= strcmp(name, JOURNAL_FILE) == 0;
    list->has_kafka_checkpoint |= strcmp(name, CHECKPOINT_KAFKA_CLEANER) == 0;
    /* `kafka-storage.sh format` creates __cluster_metadata-0 for Kafka's own controllers. It is not one of our logs. */
    if (!is_directory || strcmp(name, "__cluster_metadata-0") == 0) return;
    ARRAY_GROW(list->names, list->count, list->capacity, 64);
    list->names[list->count++] = mem_strdup(name);
}

static void free_names(struct name_list *list)
{
    for (size_t i = 0; i < list->count; i++) mem_free(list->names[i]);
    mem_free(list->names);
}

static bool has_ending(struct slice text, struct slice end)
{
    return text.n >= end.n && memcmp(text.p + text.n - end.n, end.p, end.n) == 0;
}

/* ---- the offset checkpoints, as the last process left them ---- */

/* Maps TOPIC-PARTITION to an offset. */
struct offset_map {
    struct map by_name;
    bool is_whole;
};
struct offset_entry {
    int64_t offset;
    size_t name_size;
    char name[];
};

static void add_offset(void *context, struct slice topic, int32_t partition, int64_t offset)
{
    struct offset_map *map = context;
    struct offset_entry *entry = mem_alloc(sizeof *entry + topic.n + 13);
    entry->offset = offset;
    int n = snprintf(entry->name, topic.n + 13, "%.*s-%d", SLICE_ARG(topic), partition);
    entry->name_size = (size_t)n;
    if (map_get(&map->by_name, slice_make(entry->name, entry->name_size)) == NULL)
        map_put(&map->by_name, slice_make(entry->name, entry->name_size), entry);
    else
        mem_free(entry);
}

/* Of a damaged file, the entries before the damage are used. */
static void offset_map_load(struct offset_map *map, const struct log_dir *dir, const char *file)
{
    map_init(&map->by_name, env_random64(dir->env));
    struct buf *text = NULL;
    enum err err = file_read_wait(dir->env, dir->path, file, CHECKPOINT_BYTES_MAX, &text);
    map->is_whole = err == ERR_OK && offset_checkpoint_parse(buf_slice(text), add_offset, map);
    bool is_unused = err == ERR_OK && text->size == 0 && strcmp(file, CHECKPOINT_KAFKA_CLEANER) == 0; /* Kafka creates it empty */
    if (!map->is_whole && err != ERR_NOT_FOUND && !is_unused)
        log_line(env_logger(dir->env), LOG_WARN, "log", "%s/%s cannot be read as a whole; what is missing is recovered from the logs",
                 dir->path, file);
    buf_unref(text);
}

static void offset_map_deinit(struct offset_map *map)
{
    MAP_FOR_EACH (&map->by_name, struct offset_entry, entry) mem_free(entry);
    map_deinit(&map->by_name);
}

/* 0 if the log is not in the map. */
static int64_t offset_map_get(const struct offset_map *map, const char *name)
{
    const struct offset_entry *entry = map_get(&map->by_name, slice_str(name));
    return entry ? entry->offset : 0;
}

/* ---- one log ---- */

/* What the start knows of one directory. */
struct claims {
    struct name_list names;
    struct dir_openings *openings; /* in the order of the names */
    size_t taken;                  /* so many of them are dealt with */
    struct offset_map recovery_points, log_starts, high_watermarks, kafka_cleaned_ends;
    struct journal_copy journal_file;
    struct journal_contents journal;
    int64_t redone_bytes; /* that logs have taken from the journal so far */
    uint64_t aside_seed;
    bool has_failed_at_damage;
};

static void load_claims(struct claims *claims, const struct log_dir *dir)
{
    claims->aside_seed = env_random64(dir->env) | 1;
    offset_map_load(&claims->recovery_points, dir, CHECKPOINT_RECOVERY_POINT);
    offset_map_load(&claims->log_starts, dir, CHECKPOINT_LOG_START);
    offset_map_load(&claims->high_watermarks, dir, CHECKPOINT_HIGH_WATERMARK);
    offset_map_load(&claims->kafka_cleaned_ends, dir, CHECKPOINT_KAFKA_CLEANER);
}

static void free_claims(struct claims *claims)
{
    for (size_t i = claims->taken; i < claims->openings->count; i++)
        if (claims->openings->logs[i].log) plog_destroy(claims->openings->logs[i].log);
    mem_free(claims->openings->logs);
    free_names(&claims->names);
    offset_map_deinit(&claims->recovery_points);
    offset_map_deinit(&claims->log_starts);
    offset_map_deinit(&claims->high_watermarks);
    offset_map_deinit(&claims->kafka_cleaned_ends);
    journal_contents_deinit(&claims->journal);
    journal_copy_deinit(&claims->journal_file);
}

/* Remembers a damaged replica for the registration, so that the controller removes it from the ISR before it elects a leader. */
static void note_damaged(struct disks *disks, const struct log_dir *dir, const char *name, int32_t partition)
{
    struct topic_id_partition target = {log_dir_read_topic_id(dir, name), partition};
    if (uuid_is_zero(target.topic_id)) return;
    ARRAY_GROW_BY_COUNT(disks->damaged, disks->damaged_count);
    disks->damaged[disks->damaged_count++] = target;
}

/* Keeps the log up to the damage. The replica leaves the in-sync set (note_damaged()), and its leader fills in the rest. Nothing good is
 * thrown away, because after a power cut all replicas may be damaged. */
static enum err open_damaged(struct disks *disks, struct log_dir *dir, const char *name, struct plog_claims *claim, struct plog **log,
                             struct plog_recovery *recovery)
{
    log_line(env_logger(disks->env), LOG_ERROR, "log",
             "%s/%s is damaged: %s; offsets below %lld are kept, this replica leaves the in-sync replicas, and its leader refills it from "
             "there on",
             dir->path, name, recovery->reason, (long long)recovery->end);
    env_mark(disks->env, "recovery cut a damaged log");
    claim->cut_damage = true;
    enum err err = plog_open(&disks->logs, dir->path, name, disks->options.log_defaults, claim, log, recovery);
    if (err != ERR_CORRUPT) return err;
    log_line(env_logger(disks->env), LOG_ERROR, "log", "%s/%s cannot be repaired and is set aside as -stray: %s", dir->path, name,
             recovery->reason);
    return disks_set_log_aside(disks, dir, name, "Recovery could not repair it.");
}

static void keep_unclaimed(struct disks *disks, struct log_dir *dir, struct plog *plog, int64_t high_watermark)
{
    struct disk_log *log = disk_log_create(dir, (struct topic_id_partition){plog_topic_id(plog), plog_partition(plog)});
    log->log = plog;
    log->high_watermark = high_watermark;
    list_push_back(&dir->unclaimed, &log->in_dir);
    if (map_get(&disks->unclaimed, slice_str(plog_name(plog))))
        disks->has_namesakes = true;
    else
        map_put(&disks->unclaimed, slice_str(plog_name(plog)), log);
}

/* Two directories have a log of this name, for example because one of them was not mounted for a while. The directory with the higher
 * broker epoch was recovered first, and its log is kept. If both have the same epoch, or this one has given up its epoch because of
 * damage, nobody can tell which log is current. Then the replica counts as damaged.
 *
 * The newer log may have begun empty after an unclean election, or its refill may be unfinished. The older one then raises the alert. */
enum err disks_set_twin_aside(struct disks *disks, const struct disk_log *kept, const struct log_dir *dir, const char *name,
                              int32_t partition)
{
    log_line(env_logger(disks->env), LOG_WARN, "log", "%s/%s is in %s too; the one in %s is set aside", dir->path, name, kept->dir->path,
             dir->path);
    bool has_given_up_epoch = dir->meta.broker_epoch < 0 && dir->meta.has_inventory;
    if (has_given_up_epoch || kept->dir->meta.broker_epoch == dir->meta.broker_epoch) {
        enum err err = log_dir_note_damage(kept->dir);
        if (err != ERR_OK) return err;
        note_damaged(disks, dir, name, partition);
        return disks_set_log_aside(disks, dir, name, "Another log directory had this log, too.");
    }
    char path[PATH_BYTES_MAX];
    if (plog_continues_directory(kept->log, log_dir_entry(dir, name, path))) return plog_set_aside(disks->env, dir->path, name);
    return disks_set_log_aside(disks, dir, name, "Another log directory had a newer log, which lacked records of this one.");
}

/* meta.properties alone does not tell: it has none of our keys either if it was lost, and the node has not registered since. */
static bool was_last_used_by_kafka(const struct log_dir *dir, const struct name_list *names)
{
    return !dir->meta.has_inventory && ((names->has_kafka_checkpoint && !names->has_journal) || MUTANT("new_identity_passes_for_kafka"));
}

static struct plog_claims claims_of_log(const struct log_dir *dir, const struct claims *claims, const char *name)
{
    return (struct plog_claims){
        .recovery_point = offset_map_get(&claims->recovery_points, name),
        .log_start = offset_map_get(&claims->log_starts, name),
        .high_watermark = offset_map_get(&claims->high_watermarks, name),
        .kafka_cleaned_end = offset_map_get(&claims->kafka_cleaned_ends, name),
        .is_clean = dir->was_clean,
        .are_offsets_lost = !claims->recovery_points.is_whole && !claims->high_watermarks.is_whole,
        .aside_seed = claims->aside_seed,
        .is_from_kafka = was_last_used_by_kafka(dir, &claims->names),
        .journal = &claims->journal,
    };
}

/* Takes what a thread has made of the log. ERR_AGAIN: no thread has tried it. */
static enum err take_opened_log(struct claims *claims, const char *name, struct plog **log, struct plog_recovery *recovery)
{
    if (claims->taken == claims->openings->count || claims->openings->logs[claims->taken].name != name) return ERR_AGAIN;
    const struct log_opening *opening = &claims->openings->logs[claims->taken++];
    *log = opening->log;
    *recovery = opening->recovery;
    if (*log) plog_take_over(*log);
    return opening->err;
}

/* Without offset checkpoints only the inventory shows that a log had records. One that retention has emptied still has its end. */
static bool has_lost_all_records(const struct log_dir *dir, const struct claims *claims, const struct plog *log)
{
    bool has_offsets = claims->recovery_points.is_whole || claims->high_watermarks.is_whole;
    return !has_offsets && plog_end(log) == 0 &&
           log_dir_lists_as_used(dir, (struct topic_id_partition){plog_topic_id(log), plog_partition(log)});
}

static enum err set_last_entries_aside(struct log_dir *dir, const struct journal_contents *journal, const struct plog *log, size_t count)
{
    size_t first = 0, all = journal_contents_find(journal, plog_topic_id(log), plog_partition(log), &first);
    return log_dir_set_entries_aside(dir, plog_name(log), &journal->entries[first + all - count], count);
}

static enum err recover_disk_log(struct disks *disks, struct log_dir *dir, struct claims *claims, const char *name, int32_t partition)
{
    const struct disk_log *twin = map_get(&disks->unclaimed, slice_str(name));
    if (twin && uuid_equal(plog_topic_id(twin->log), log_dir_read_topic_id(dir, name)))
        return disks_set_twin_aside(disks, twin, dir, name, partition);
    struct plog_claims claim = claims_of_log(dir, claims, name);
    struct plog_recovery recovery = {0};
    struct plog *log = NULL;
    enum err err = take_opened_log(claims, name, &log, &recovery);
    removal_add_counts(&disks->logs.removed, &recovery.removed);
    /* There may be more space and more descriptors now than the threads had. */
    if (err == ERR_AGAIN || err == ERR_NO_SPACE || err == ERR_LIMIT)
        err = plog_open(&disks->logs, dir->path, name, disks->options.log_defaults, &claim, &log, &recovery);
    if (err == ERR_NO_SPACE && log_dir_free_kept_space(dir))
        err = plog_open(&disks->logs, dir->path, name, disks->options.log_defaults, &claim, &log, &recovery);
    claims->redone_bytes += recovery.redone_bytes;
    size_t unwritten_entries = recovery.unwritten_entries;
    if (err == ERR_CORRUPT) {
        note_damaged(disks, dir, name, partition);
        err = log_dir_note_damage(dir);
        if (err == ERR_OK) err = open_damaged(disks, dir, name, &claim, &log, &recovery);
        claims->has_failed_at_damage = err != ERR_OK;
    }
    if (recovery.found != PLOG_WHOLE) {
        char *aside = plog_aside_name(name, claims->aside_seed);
        disks_note_aside(disks, dir, aside);
        mem_free(aside);
    }
    if (err != ERR_OK || !log) return err;
    if (recovery.found == PLOG_CUT && !recovery.is_padding)
        log_line(env_logger(disks->env), LOG_WARN, "log", "%s/%s: cut what a crash left of unflushed writes, the log ends at %lld: %s",
                 dir->path, name, (long long)recovery.end, recovery.reason);
    if (plog_recorded_start(log) < plog_start(log))
        log_line(env_logger(disks->env), LOG_WARN, "log",
                 "%s/%s begins at offset %lld, but its checkpoint says %lld. If its oldest segments were removed by hand, and another "
                 "replica has them, they are copied again",
                 dir->path, name, (long long)plog_start(log), (long long)plog_recorded_start(log));
    if (has_lost_all_records(dir, claims, log)) {
        log_line(
            env_logger(disks->env), LOG_ERROR, "log",
            "%s/%s had records, but its segments and the offset checkpoints are gone: this replica leaves the in-sync replicas, and its "
            "leader refills it",
            dir->path, name);
        note_damaged(disks, dir, name, partition);
        err = log_dir_note_damage(dir);
    }
    if (err == ERR_OK && unwritten_entries > 0) err = set_last_entries_aside(dir, &claims->journal, log, unwritten_entries);
    keep_unclaimed(disks, dir, log, min_i64(claim.high_watermark, plog_end(log)));
    return err;
}

/* ---- one directory ---- */

/* It may be the original of a log that has moved to a directory which cannot be read. */
static enum err remove_deleted_entry(const struct log_dir *dir, const char *name)
{
    for (size_t i = 0; i < dir->disks->dir_count; i++)
        if (dir->disks->dirs[i]->is_unread) return ERR_OK;
    char path[PATH_BYTES_MAX];
    struct removal_cause cause = {.reason = REMOVE_RESUMED};
    return plog_remove_directory(disks_permit(dir->disks, cause, log_dir_entry(dir, name, path)), dir->path, name);
}

static enum err recover_entry(struct disks *disks, struct log_dir *dir, struct claims *claims, const char *name)
{
    struct slice topic;
    int32_t partition = 0;
    if (has_ending(slice_str(name), SLICE_LITERAL("-delete"))) return remove_deleted_entry(dir, name);
    if (has_ending(slice_str(name), SLICE_LITERAL(STRAY_ENDING))) disks_note_aside(disks, dir, name);
    if (!plog_parse_name(slice_str(name), &topic, &partition)) return ERR_OK;
    return recover_disk_log(disks, dir, claims, name, partition);
}

static bool claims_what_is_gone(const struct log_dir *dir, const struct offset_map *claims)
{
    size_t found = 0;
    LIST_FOR_EACH (&dir->unclaimed, node) found += map_get(&claims->by_name, slice_str(plog_name(disk_log_in_dir(node)->log))) != NULL;
    return map_count(&claims->by_name) > found;
}

static bool claims_gone_records(const struct name_list *names, const struct offset_map *claims)
{
    size_t claimed = 0, found = 0;
    MAP_FOR_EACH (&claims->by_name, struct offset_entry, entry) claimed += entry->offset > 0;
    for (size_t i = 0; i < names->count; i++) found += offset_map_get(claims, names->names[i]) > 0;
    return claimed > found;
}

/* The offset checkpoints also show whether a log with records is gone. But they lack its topic id, so the controller cannot be told which
 * replica it is, and the whole directory gives up its claims. */
static enum err do_without_inventory(struct log_dir *dir, const struct claims *claims)
{
    bool has_offsets = claims->recovery_points.is_whole || claims->high_watermarks.is_whole;
    /* Older releases wrote the first inventory with the first checkpoint. A journal tells a crash before that from an emptied directory. */
    bool has_crashed = !dir->was_clean && (!uuid_is_zero(dir->meta.journal_id) || MUTANT("emptied_directory_is_new"));
    if (dir->inventory_err == ERR_NOT_FOUND && !has_offsets && has_crashed) return ERR_OK;
    bool is_complete = has_offsets && !claims_gone_records(&claims->names, &claims->recovery_points) &&
                       !claims_gone_records(&claims->names, &claims->high_watermarks);
    log_line(env_logger(dir->env), is_complete ? LOG_WARN : LOG_ERROR, "log",
             "%s/" INVENTORY_FILE " cannot be read, and is written anew: %s. %s", dir->path, err_text(dir->inventory_err),
             is_complete ? "The offset checkpoints show that no log is missing"
                         : "A log may be missing, too, so the replicas there leave the in-sync replicas, and their leaders refill them");
    if (is_complete) return ERR_OK;
    enum err err = log_dir_note_damage(dir);
    dir->meta.broker_epoch = -1;
    return err;
}

/* The checkpoints may still name deleted logs, if the last process ended before it had written them again. */
static void forget_gone_logs(struct log_dir *dir, const struct claims *claims)
{
    bool is_stale = claims_what_is_gone(dir, &claims->recovery_points) || claims_what_is_gone(dir, &claims->log_starts) ||
                    claims_what_is_gone(dir, &claims->high_watermarks);
    if (is_stale && !log_dir_write_checkpoints_wait(dir)) dir->dropped++;
}

static void explain_open_error(const struct log_dir *dir, const struct claims *claims, const char *name, enum err err, char *reason,
                               size_t reason_size)
{
    if (err == ERR_NO_SPACE && claims->has_failed_at_damage)
        (void)snprintf(reason, reason_size,
                       "%s/%s is damaged, and there is no space to begin its repair. Free 1 MiB in that file system, plus the size of the "
                       "damaged segment, and start again",
                       dir->path, name);
    else if (err == ERR_NO_SPACE && claims->journal.count > 0)
        (void)snprintf(reason, reason_size,
                       "%s/%s lacks records that the journal has, and there is no space to write them. Nothing is lost: "
                       "free %lld KiB in that file system, and start again",
                       dir->path, name, (long long)(claims->journal_file.size >> 10));
    else
        (void)snprintf(reason, reason_size, "%s/%s cannot be opened: %s", dir->path, name, err_text(err));
}

/* `planned` has the names of the directories before this one. A twin of theirs is not opened. */
static void plan_openings(const struct log_dir *dir, struct claims *claims, struct map *planned)
{
    struct dir_openings *openings = claims->openings;
    openings->path = dir->path;
    openings->logs = mem_calloc(claims->names.count, sizeof *openings->logs);
    for (size_t i = 0; i < claims->names.count; i++) {
        char *name = claims->names.names[i];
        struct slice topic;
        int32_t partition = 0;
        if (!plog_parse_name(slice_str(name), &topic, &partition) || map_get(planned, slice_str(name))) continue;
        map_put(planned, slice_str(name), name);
        openings->logs[openings->count++] = (struct log_opening){.name = name, .claims = claims_of_log(dir, claims, name)};
    }
}

/* Before the logs are opened. */
static enum err prepare_dir_recovery(struct log_dir *dir, struct claims *claims, struct map *planned, char *reason, size_t reason_size)
{
    enum err err = env_list(dir->env, dir->path, collect_directory, &claims->names);
    if (err != ERR_OK) (void)snprintf(reason, reason_size, "%s cannot be listed: %s", dir->path, err_text(err));
    load_claims(claims, dir);
    if (err == ERR_OK) err = log_dir_read_journal(dir, &claims->journal_file, &claims->journal, reason, reason_size);
    if (err == ERR_OK) plan_openings(dir, claims, planned);
    return err;
}

static enum err finish_dir_recovery(struct log_dir *dir, struct claims *claims, char *reason, size_t reason_size)
{
    for (size_t i = 0; i < claims->names.count; i++) {
        enum err err = recover_entry(dir->disks, dir, claims, claims->names.names[i]);
        if (err == ERR_OK) continue;
        explain_open_error(dir, claims, claims->names.names[i], err, reason, reason_size);
        return err;
    }
    if (claims->journal.count > 0)
        log_line(env_logger(dir->env), LOG_INFO, "log", "%s: the journal had %lld bytes of records, of which the logs lacked %lld",
                 dir->path, (long long)claims->journal.batch_bytes, (long long)claims->redone_bytes);
    enum err err = log_dir_set_orphaned_entries_aside(dir, &claims->journal);
    if (err != ERR_OK) {
        (void)snprintf(reason, reason_size,
                       "%s/" JOURNAL_FILE " has records of a log that is gone, and they cannot be set aside: %s. That takes up to %lld KiB",
                       dir->path, err_text(err), (long long)(claims->journal_file.size >> 10));
        return err;
    }
    err = dir->inventory_err == ERR_OK ? ERR_OK : do_without_inventory(dir, claims);
    if (err != ERR_OK) {
        (void)snprintf(reason, reason_size, "%s/" CHECKPOINT_META " cannot be written: %s", dir->path, err_text(err));
        return err;
    }
    forget_gone_logs(dir, claims);
    return log_dir_begin_journal(dir, reason, reason_size);
}

/* ---- all directories ---- */

static enum err recover_dirs(struct disks *disks, struct log_dir *const *dirs, size_t count, char *reason, size_t reason_size)
{
    struct dir_openings openings[LOG_DIRS_MAX] = {0};
    struct claims *claims = mem_calloc(count, sizeof *claims);
    size_t prepared = 0;
    enum err err = ERR_OK;
    LOCAL_MAP(planned, env_random64(disks->env));
    for (; err == ERR_OK && prepared < count; prepared++) {
        ASSERT(dirs[prepared] != NULL);
        claims[prepared].openings = &openings[prepared];
        err = prepare_dir_recovery(dirs[prepared], &claims[prepared], &planned, reason, reason_size);
        if (err != ERR_OK) err = log_dir_leave_unread(dirs[prepared], err, reason);
    }
    if (err == ERR_OK) disks_open_logs(disks, openings, count);
    for (size_t i = 0; i < prepared; i++) {
        enum err own = err == ERR_OK && dirs[i]->is_online ? finish_dir_recovery(dirs[i], &claims[i], reason, reason_size) : ERR_OK;
        if (own != ERR_OK) err = log_dir_leave_unread(dirs[i], own, reason);
        free_claims(&claims[i]);
    }
    mem_free(claims);
    return err;
}

static enum err open_dirs(struct disks *disks, char *reason, size_t reason_size)
{
    for (size_t i = 0; i < disks->options.path_count; i++) {
        struct log_dir *dir = NULL;
        enum err err = log_dir_open(disks, disks->options.paths[i], &dir, reason, reason_size);
        if (err != ERR_OK) return err;
        disks->dirs[disks->dir_count++] = dir;
    }
    return ERR_OK;
}

/* Sorts the directories that are online by broker epoch, the highest first. Returns their number. */
static size_t sort_dirs(const struct disks *disks, struct log_dir *sorted[static LOG_DIRS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < disks->dir_count; i++) {
        if (!disks->dirs[i]->is_online) continue;
        size_t at = count++;
        for (; at > 0 && sorted[at - 1]->meta.broker_epoch < disks->dirs[i]->meta.broker_epoch; at--) sorted[at] = sorted[at - 1];
        sorted[at] = disks->dirs[i];
    }
    return count;
}

enum err disks_recover(struct disks *disks, char *reason, size_t reason_size)
{
    struct log_dir *sorted[LOG_DIRS_MAX] = {0};
    reason[0] = '\0';
    env_timer_set(disks->env, &disks->space, env_now_us(disks->env));
    enum err err = open_dirs(disks, reason, reason_size);
    if (err != ERR_OK) return err;
    err = disks_recover_moves(disks, reason, reason_size);
    size_t count = sort_dirs(disks, sorted);
    disks->earlier_broker_epoch = count > 0 ? sorted[0]->meta.broker_epoch : -1;
    if (err == ERR_OK) err = recover_dirs(disks, sorted, count, reason, reason_size);
    if (err == ERR_OK) err = disks_settle_hidden_twins(disks, reason, reason_size);
    if (err == ERR_OK) err = disks_check_inventories(disks, reason, reason_size);
    disks_settle_originals(disks, err == ERR_OK);
    return err;
}
