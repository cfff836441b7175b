/* A log's part in the journal of its directory. See log.h.
 *
 * Terms
 *
 *   fresh        A copy of the newest batches, for which no flush has begun. Only kept while they are few enough for the journal.
 *
 *   journaled    The bytes of a segment file that the journal has, and that no commit of the file covers. They are one range of one file,
 *                because a new segment and a large append each cause a commit of the files before the next entry.
 *
 *   generation   A number in each entry, and in the name of an empty file in the log's directory. Recovery uses an entry only if the two
 *                are equal (J-LIFE). A truncation renames the file. All logs of a node draw their numbers from one counter, so a log that
 *                is deleted and made again gets a higher one, too. */
#include "broker/storage/log/log_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define FRESH_BYTES_MAX ((size_t)16 << 20) /* of all logs of a node; reached only while a disk stalls */

struct log_journal {
    struct writer fresh;
    int64_t fresh_offset;  /* of the first batch in `fresh`; the last one ends at the log end */
    struct env_file *file; /* counted; NULL: nothing is journaled */
    int64_t segment_base;
    int64_t from, to;  /* the journaled range */
    int64_t synced_to; /* `from` will be this when the write-back that is under way has ended */
};

/* ---- the generation ---- */

static void generation_path(const struct plog *log, int64_t generation, char path[static PATH_BYTES_MAX])
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/" GENERATION_PREFIX "%lld", log->directory, (long long)generation);
}

void plog_note_generation(struct plog *log, const char *file_name)
{
    const size_t prefix = sizeof GENERATION_PREFIX - 1;
    int64_t generation = 0;
    if (strncmp(file_name, GENERATION_PREFIX, prefix) != 0 || file_name[prefix] < '1' || file_name[prefix] > '9') return;
    if (!str_parse_i64(slice_str(file_name + prefix), &generation) || generation > INT64_MAX / 2) return;
    log->journal_generation = max_i64(log->journal_generation, generation);
    log->shared->last_generation = max_i64(log->shared->last_generation, generation);
}

/* The directory is unsynced afterwards. So the next flush commits the files, and the name is durable before the first entry. */
enum err plog_ensure_generation(struct plog *log)
{
    if (log->journal_generation > 0 || log->shared->journal_append_max == 0) return ERR_OK;
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    int64_t generation = ++log->shared->last_generation;
    generation_path(log, generation, path);
    enum err err = env_open(log->shared->env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (err) return err;
    file_set_add_file(&log->unsynced, file);
    file_set_add_directory(&log->unsynced, log->directory);
    env_file_unref(file);
    log->journal_generation = generation;
    return ERR_OK;
}

enum err plog_raise_generation(struct plog *log)
{
    char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX];
    if (log->journal_generation == 0 || MUTANT("journal_replays_across_truncation")) return ERR_OK;
    int64_t generation = ++log->shared->last_generation;
    generation_path(log, log->journal_generation, from);
    generation_path(log, generation, to);
    enum err err = removal_rename_other(log->shared->env, from, to);
    if (!err) log->journal_generation = generation;
    return err;
}

/* ---- fresh batches ---- */

static size_t fresh_bytes(const struct plog *log) { return log->journal ? writer_size(&log->journal->fresh) : 0; }

void plog_drop_fresh(struct plog *log)
{
    if (fresh_bytes(log) == 0) return;
    log->shared->fresh_bytes -= fresh_bytes(log);
    writer_deinit(&log->journal->fresh);
}

void plog_keep_fresh(struct plog *log, const struct slice *batches, size_t count, size_t bytes)
{
    struct plog_shared *shared = log->shared;
    if (fresh_bytes(log) + bytes > shared->journal_append_max || shared->fresh_bytes + bytes > FRESH_BYTES_MAX) {
        plog_drop_fresh(log);
        return;
    }
    /* A directory that was made without a journal has no generation. If it cannot get one, the log stays out of the journal. */
    if (log->journal_generation == 0 && plog_ensure_generation(log) != ERR_OK) return;
    if (!log->journal) log->journal = mem_alloc(sizeof *log->journal);
    if (fresh_bytes(log) == 0) {
        writer_init(&log->journal->fresh, bytes);
        log->journal->fresh_offset = plog_end(log);
    }
    for (size_t i = 0; i < count; i++) writer_bytes(&log->journal->fresh, batches[i]);
    shared->fresh_bytes += bytes;
}

/* ---- a flush through the journal ---- */

/* An entry is enough only if everything before it is durable: the older batches, and the names of all files (J-GAP). */
size_t plog_journal_bytes(const struct plog *log)
{
    if (fresh_bytes(log) == 0 || !plog_may_flush(log)) return 0;
    if (log->journal->fresh_offset != log->flushed_end && !MUTANT("journal_entry_after_gap")) return 0;
    /* An entry keeps the file open until its write-back, but a descriptor from the reserve must be free again after the flush. */
    if (!plog_is_journaled(log) && plog_active(log)->file && plog_active(log)->file->is_from_reserve) return 0;
    return file_set_is_empty(&log->unsynced) ? fresh_bytes(log) : 0;
}

/* The reference to the file keeps the descriptor to which the kernel reports a failed write, also when retention or a truncation removes
 * the segment. The one to the log lets a deleted log wait for its write-back. */
static void extend_journaled(struct plog *log, const struct segment *active, int64_t from)
{
    struct log_journal *own = log->journal;
    if (!own->file) {
        own->file = env_file_ref(active->file);
        own->segment_base = active->base_offset;
        own->from = own->to = from;
        plog_ref(log);
    }
    ASSERT((own->segment_base == active->base_offset && own->to == from) || MUTANT("journal_entry_after_gap"));
    own->to = active->size;
}

void plog_journal_begin(struct plog *log, struct journal *journal, struct plog_flush *flush)
{
    struct segment *active = plog_active(log);
    ASSERT(plog_journal_bytes(log) > 0 && active->is_dirty);
    struct journal_entry entry = {.topic_id = log->topic_id,
                                  .partition = log->partition,
                                  .generation = log->journal_generation,
                                  .segment_base = active->base_offset,
                                  .at = active->size - (int64_t)fresh_bytes(log),
                                  .next_offset = active->next_offset,
                                  .batches = writer_slice(&log->journal->fresh)};
    journal_add(journal, &entry);
    extend_journaled(log, active, entry.at);
    segment_mark_dirty(active, false);
    plog_enter_flush(log, flush);
}

/* ---- write-back ---- */

bool plog_is_journaled(const struct plog *log) { return log->journal && log->journal->file; }

void plog_write_back_begin(struct plog *log, struct file_set *set)
{
    ASSERT(plog_is_journaled(log));
    file_set_add_file(set, log->journal->file);
    log->journal->synced_to = log->journal->to;
}

static void end_journaled(struct plog *log)
{
    env_file_unref(log->journal->file);
    log->journal->file = NULL;
    if (log->truncation == TRUNCATION_WRITE_BACK) plog_continue_truncation(log, ERR_OK, env_now_us(log->shared->env));
    plog_resume_deletion(log);
    plog_unref(log);
}

bool plog_write_back_done(struct plog *log)
{
    struct log_journal *own = log->journal;
    own->from = own->synced_to;
    if (own->from < own->to) return false;
    end_journaled(log);
    return true;
}

/* A failed log raises no generation, so its entries stay valid for the next start. */
void plog_give_up_write_back(struct plog *log)
{
    log->is_failed = true;
    end_journaled(log);
}

/* ---- repair after a failed write-back ---- */

bool plog_repair_begin(const struct plog *log, struct plog_repair *repair)
{
    const struct log_journal *own = log->journal;
    if (log->is_failed || log->is_deleted || plog_is_busy(log)) return false;
    const struct segment *active = plog_active(log);
    if (active->base_offset != own->segment_base || own->to + (int64_t)fresh_bytes(log) != active->size) return false;
    *repair = (struct plog_repair){.file = own->file, .at = own->from, .journaled = own->to - own->from};
    repair->bytes = buf_create((size_t)(active->size - own->from));
    repair->bytes->size = (size_t)(active->size - own->from);
    memcpy(repair->bytes->data + repair->journaled, writer_slice(&own->fresh).p, fresh_bytes(log));
    return true;
}

bool plog_repair_fill(const struct plog *log, struct plog_repair *repair, const struct journal_contents *contents)
{
    size_t first = 0, count = journal_contents_find(contents, log->topic_id, log->partition, &first);
    int64_t filled = 0;
    for (size_t i = first; i < first + count; i++) {
        const struct journal_entry *entry = &contents->entries[i];
        if (entry->generation != log->journal_generation || entry->segment_base != log->journal->segment_base) continue;
        if (entry->at != repair->at + filled || (int64_t)entry->batches.n > repair->journaled - filled) continue;
        memcpy(repair->bytes->data + filled, entry->batches.p, entry->batches.n);
        filled += (int64_t)entry->batches.n;
    }
    return filled == repair->journaled;
}

void plog_free_journal(struct plog *log)
{
    plog_drop_fresh(log);
    if (log->journal) env_file_unref(log->journal->file);
    mem_free(log->journal);
}
