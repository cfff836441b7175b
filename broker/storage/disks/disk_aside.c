/* Remembers where records were set aside (broker/storage/log/log_aside.h), until those directories are removed. See disks.h. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/log/log_aside.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

struct aside_note {
    struct list_node node;
    struct log_dir *dir;
    enum aside_kind kind;
    struct aside_refill refill;
    char name[];
};

static enum err open_in_aside(const struct aside_note *note, const char *file_name, struct env_file **file)
{
    char path[PATH_BYTES_MAX];
    if ((size_t)snprintf(path, sizeof path, "%s/%s/%s", note->dir->path, note->name, file_name) >= sizeof path) return ERR_LIMIT;
    return env_open(note->dir->env, path, ENV_OPEN_READ, file);
}

static bool is_note_there(const struct aside_note *note)
{
    struct env_file *file = NULL;
    enum err err = open_in_aside(note, PLOG_ASIDE_NOTE, &file);
    env_file_unref(file);
    return err != ERR_NOT_FOUND;
}

static bool parse_refill(struct slice text, struct aside_refill *refill)
{
    struct slice word;
    int64_t numbers[5];
    if (!str_split(&text, ' ', &word) || !uuid_parse(word, &refill->topic_id)) return false;
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        if (!str_split(&text, i < 4 ? ' ' : '\n', &word) || !str_parse_i64(word, &numbers[i]) || slice_is_null(text)) return false;
    refill->partition = (int32_t)numbers[0];
    refill->last_epoch = (int32_t)numbers[1];
    refill->committed_end = numbers[2];
    refill->end = numbers[3];
    refill->end_epoch = (int32_t)numbers[4];
    return true;
}

/* Reads the fields that follow `prefix` in one of the directory's files. */
static bool read_refill(struct aside_note *note, const char *file_name, const char *prefix)
{
    struct env_file *file = NULL;
    char text[1024] = "";
    size_t size = 0;
    enum err err = open_in_aside(note, file_name, &file);
    if (!err) err = env_pread_wait(note->dir->env, file, text, sizeof text - 1, 0, &size);
    env_file_unref(file);
    const char *found = err ? NULL : strstr(text, prefix);
    return found && parse_refill(slice_str(found + strlen(prefix)), &note->refill);
}

static enum aside_kind read_aside_kind(struct aside_note *note)
{
    if (read_refill(note, PLOG_ASIDE_REFILL, "")) return ASIDE_UNTIL_REFILLED;
    return read_refill(note, PLOG_ASIDE_NOTE, PLOG_ASIDE_UNCONFIRMED) ? ASIDE_UNCONFIRMED : ASIDE_KEPT;
}

void disks_note_aside(struct disks *disks, const struct log_dir *dir, const char *name)
{
    struct aside_note *note = mem_alloc(sizeof *note + strlen(name) + 1);
    for (size_t i = 0; i < disks->dir_count; i++)
        if (disks->dirs[i] == dir) note->dir = disks->dirs[i];
    memcpy(note->name, name, strlen(name) + 1);
    note->kind = read_aside_kind(note);
    if (is_note_there(note))
        list_push_back(&disks->asides, &note->node);
    else
        mem_free(note);
}

enum err disks_set_log_aside(struct disks *disks, const struct log_dir *dir, const char *name, const char *why)
{
    char path[PATH_BYTES_MAX], text[TOPIC_NAME_MAX + 256], id[UUID_TEXT_SIZE], unique[ENTRY_NAME_SIZE];
    const char *parent = dir->path;
    uuid_text(log_dir_read_topic_id(dir, name), id);
    (void)snprintf(text, sizeof text, "All offsets of %s (topic id %s). %s\n", name, id, why);
    enum err err = file_replace_wait(dir->env, log_dir_entry(dir, name, path), PLOG_ASIDE_NOTE, slice_str(text));
    if (err != ERR_IO) err = log_dir_rename(dir, name, log_dir_unique_name(dir, name, STRAY_ENDING, unique));
    if (!err) err = env_commit_wait(dir->env, NULL, 0, &parent, 1);
    if (!err) disks_note_aside(disks, dir, unique);
    return err;
}

enum err log_dir_set_entries_aside(struct log_dir *dir, const char *log_name, const struct journal_entry *entries, size_t count)
{
    char unique[ENTRY_NAME_SIZE];
    if (MUTANT("start_overwrites_unused_entries")) return ERR_OK;
    enum err err =
        plog_aside_entries(dir->env, dir->path, log_dir_unique_name(dir, log_name, STRAY_ENDING, unique), log_name, entries, count);
    if (err == ERR_NO_SPACE && log_dir_free_kept_space(dir))
        err = plog_aside_entries(dir->env, dir->path, unique, log_name, entries, count);
    if (err) return err;
    log_line(env_logger(dir->env), LOG_WARN, "log",
             "the journal has records that cannot be written to their log. They are set aside in %s/%s", dir->path, unique);
    disks_note_aside(dir->disks, dir, unique);
    return ERR_OK;
}

/* An entry has only its topic's id, which stands in for the name. */
static enum err set_aside_by_topic_id(struct log_dir *dir, const struct journal_entry *entries, size_t count)
{
    char id[UUID_TEXT_SIZE], name[UUID_TEXT_SIZE + 16];
    uuid_text(entries->topic_id, id);
    (void)snprintf(name, sizeof name, "%s-%d", id, entries->partition);
    return log_dir_set_entries_aside(dir, name, entries, count);
}

enum err log_dir_set_journal_aside(struct log_dir *dir, const struct journal_contents *journal)
{
    enum err err = ERR_OK;
    for (size_t at = 0, first = 0, count = 0; !err && at < journal->count; at += count) {
        count = journal_contents_find(journal, journal->entries[at].topic_id, journal->entries[at].partition, &first);
        err = set_aside_by_topic_id(dir, &journal->entries[at], count);
    }
    return err;
}

/* A log that was deleted or moved has left the inventory. */
static enum err set_aside_if_listed(struct log_dir *dir, const struct journal_entry *entries, size_t count)
{
    struct topic_id_partition target = {entries->topic_id, entries->partition};
    if (dir->inventory_err == ERR_OK && !map_get(&dir->absent, MAP_KEY(&target))) return ERR_OK;
    if (log_dir_has_original_of(dir, target)) return ERR_OK; /* a move writes the log back first */
    return set_aside_by_topic_id(dir, entries, count);
}

enum err log_dir_set_orphaned_entries_aside(struct log_dir *dir, const struct journal_contents *journal)
{
    bool *has_log = mem_calloc(journal->count + 1, sizeof *has_log); /* by the first entry of each log */
    size_t first = 0;
    enum err err = ERR_OK;
    LIST_FOR_EACH (&dir->unclaimed, node) {
        struct topic_id_partition target = disk_log_in_dir(node)->target;
        if (journal_contents_find(journal, target.topic_id, target.partition, &first) > 0) has_log[first] = true;
    }
    for (size_t at = 0, count = 0; !err && at < journal->count; at += count) {
        count = journal_contents_find(journal, journal->entries[at].topic_id, journal->entries[at].partition, &first);
        if (!has_log[at]) err = set_aside_if_listed(dir, &journal->entries[at], count);
    }
    mem_free(has_log);
    return err;
}

struct aside_counts disks_count_asides(const struct disks *disks)
{
    struct aside_counts counts = {0};
    LIST_FOR_EACH (&disks->asides, node) {
        const struct aside_note *note = CONTAINER_OF(node, struct aside_note, node);
        *(note->kind == ASIDE_UNCONFIRMED ? &counts.unconfirmed : &counts.others) += is_note_there(note);
    }
    return counts;
}

void disks_discard_asides(struct disks *disks, enum aside_kind kind, bool (*may_go)(void *context, const struct aside_refill *refill),
                          void *context)
{
    bool is_refill = kind == ASIDE_UNTIL_REFILLED;
    ASSERT(kind != ASIDE_KEPT);
    LIST_FOR_EACH (&disks->asides, node) {
        struct aside_note *note = CONTAINER_OF(node, struct aside_note, node);
        if (note->kind != kind || !note->dir->is_online || !may_go(context, &note->refill)) continue;
        if (is_refill) env_mark(disks->env, "what recovery had set aside was refilled");
        log_line(env_logger(disks->env), LOG_INFO, "log", "%s/%s is removed: %s", note->dir->path, note->name,
                 is_refill ? "the replica is in sync again, and has all that was committed" : "the partition's start has passed it");
        struct removal_cause cause = {.reason = is_refill ? REMOVE_REFILLED : REMOVE_TAIL_EXPIRED, .has_own_line = true};
        log_dir_discard(note->dir, note->name, disks_permit(disks, cause, note->name));
        list_remove(node);
        mem_free(note);
    }
}

void disks_forget_asides(struct disks *disks)
{
    for (struct list_node *node; (node = list_pop_front(&disks->asides));) mem_free(CONTAINER_OF(node, struct aside_note, node));
}
