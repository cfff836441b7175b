/* The step of recovery that writes into the segment files what the journal has and they lack. Each entry says what becomes of it:
 *
 *   its generation is lower than the log's      Skipped: the log was truncated since, or deleted and made again.
 *
 *   its segment is before the log's first       Skipped: retention has removed it.
 *
 *   compaction has rewritten its records        Skipped: they were durable in their file before that.
 *
 *   its generation is higher, its segment is    The log is an older copy, because everything before an entry was durable when the entry was
 *   missing, or that file ends before it        written. The log counts as damaged, and these entries are set aside.
 *
 *   otherwise                                   Its batches are written to their place.
 *
 * Doing this twice changes nothing, so a crash meanwhile does no harm. */
#include "broker/storage/log/recovery_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

/* The segment file that the entries go to at present. */
struct redo {
    struct segment *segment; /* NULL: none */
    struct env_file *file;
};

static enum err leave_redo_segment(struct redo *redo, struct env *env)
{
    enum err err = redo->segment ? env_commit_wait(env, &redo->file, 1, NULL, 0) : ERR_OK;
    *redo = (struct redo){0};
    return err;
}

/* Dropping the cache makes durable what a killed process left there, and uncovers what a failed flush has lost. */
static enum err enter_redo_segment(struct redo *redo, struct segment *segment, int64_t position)
{
    bool is_created = false;
    enum err err = leave_redo_segment(redo, segment->shared->env);
    if (!err) err = segment_open(segment, false, &is_created, &redo->file);
    redo->segment = segment;
    return err ? err : env_drop_cache_from(segment->shared->env, redo->file, position);
}

/* Writes the batches even if the file seems to have them. Linux does not drop a page that is in use, so that may be one which a failed
 * flush has lost. */
static enum err redo_entry(struct recovery *recovery, struct redo *redo, const struct journal_entry *entry)
{
    struct env *env = recovery->log->shared->env;
    struct buf *found = buf_create(entry->batches.n);
    enum err err = env_pread_wait(env, redo->file, found->data, entry->batches.n, entry->at, &found->size);
    bool is_there = slice_equal(buf_slice(found), entry->batches);
    buf_unref(found);
    if (!err) err = env_pwritev(env, redo->file, &entry->batches, 1, entry->at);
    if (err || is_there) return err;
    env_mark(env, "log: the journal had records that a file lacked");
    redo->segment->size = max_i64(redo->segment->size, entry->at + (int64_t)entry->batches.n);
    recovery->report->redone_bytes += (int64_t)entry->batches.n;
    return ERR_OK;
}

static bool is_entry_outdated(const struct plog *log, const struct journal_entry *entry)
{
    if (entry->generation < log->journal_generation) return true;
    if (entry->generation > log->journal_generation) return false;
    if (entry->next_offset <= plog_rewritten_end(log) && !MUTANT("journal_replays_into_cleaned")) return true;
    return log->segment_count > 0 && entry->segment_base < log->segments[0]->base_offset;
}

/* NULL: the entry does not continue this log. */
static struct segment *segment_of_entry(const struct plog *log, const struct journal_entry *entry)
{
    if (entry->generation != log->journal_generation || log->segment_count == 0) return NULL;
    struct segment *segment = log->segments[plog_segment_at(log, entry->segment_base)];
    return segment->base_offset == entry->segment_base && entry->at <= segment->size ? segment : NULL;
}

enum err recovery_redo(struct recovery *recovery)
{
    const struct plog *log = recovery->log;
    const struct journal_contents *contents = recovery->claims->journal;
    if (!contents) return ERR_OK;
    size_t first = 0, count = journal_contents_find(contents, log->topic_id, log->partition, &first);
    struct redo redo = {0};
    enum err err = ERR_OK;
    for (size_t i = first; !err && i < first + count; i++) {
        const struct journal_entry *entry = &contents->entries[i];
        if (is_entry_outdated(log, entry)) continue;
        struct segment *segment = segment_of_entry(log, entry);
        recovery->is_older_than_journal = !segment;
        if (!segment) {
            recovery->report->unwritten_entries = first + count - i;
            break;
        }
        if (segment != redo.segment) err = enter_redo_segment(&redo, segment, entry->at);
        if (!err) err = redo_entry(recovery, &redo, entry);
        recovery->durable_end = max_i64(recovery->durable_end, entry->next_offset);
    }
    return err ? err : leave_redo_segment(&redo, log->shared->env);
}
