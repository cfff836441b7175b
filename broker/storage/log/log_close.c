/* The clean stop of logs. Many logs share two commits: first all files, then all directories. In between, each new leader-epoch-checkpoint
 * takes its name. A log that has not changed since the last clean stop writes nothing. */
#include "broker/storage/log/log_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/mem.h"

struct closing {
    struct plog_flush flush;
    bool is_flushing, has_new_epochs;
};

static enum err write_last_index(struct plog *log)
{
    struct segment *active = plog_active(log);
    if (active->is_index_written) return ERR_OK;
    segment_finish_index(active);
    enum err err = segment_give_back(active);
    if (!err) err = segment_write_index(active, &log->unsynced);
    active->is_index_written = !err;
    active->index_state = SEGMENT_INDEX_DURABLE; /* the recovery point waits only for the indexes of closed segments */
    return err;
}

static enum err write_last_epochs(struct plog *log, struct closing *closing)
{
    struct env_file *file = NULL;
    LOCAL_WRITER(w, 64);
    epoch_cache_write(&log->epochs, &w);
    enum err err = file_replace_prepare(log->shared->env, log->directory, LEADER_EPOCH_FILE, writer_slice(&w), &file);
    if (err) return err;
    file_set_add_file(&log->unsynced, file);
    file_set_add_directory(&log->unsynced, log->directory);
    env_file_unref(file);
    closing->has_new_epochs = true;
    return ERR_OK;
}

static enum err begin_closing(struct plog *log, struct closing *closing, struct file_set *set)
{
    segment_end_direct(plog_active(log));
    if (log->is_failed && !log->is_name_taken) return ERR_IO;
    if (!log->has_directory) return ERR_OK;
    bool has_batches = plog_active(log)->size > 0;
    enum err err = has_batches ? write_last_index(log) : ERR_OK;
    if (!err && has_batches) err = plog_write_snapshot(log);
    if (!err) err = plog_thin_snapshots(log);
    if (!err && log->epochs_missing != INT64_MAX) err = write_last_epochs(log, closing);
    if (err) return plog_check(log, err);
    closing->is_flushing = plog_flush_begin(log, set, &closing->flush);
    return log->is_failed ? ERR_IO : ERR_OK;
}

static enum err commit_closings(struct plog *const *logs, const struct closing *closings, size_t count, const struct file_set *set)
{
    struct env *env = logs[0]->shared->env;
    enum err err = set->file_count > 0 ? env_commit_wait(env, set->files, set->file_count, NULL, 0) : ERR_OK;
    for (size_t i = 0; !err && i < count; i++)
        if (closings[i].is_flushing && closings[i].has_new_epochs) err = file_replace_finish(env, logs[i]->directory, LEADER_EPOCH_FILE);
    if (err || set->directory_count == 0) return err;
    return env_commit_wait(env, NULL, 0, (const char *const *)set->directories, set->directory_count);
}

static enum err end_closing(struct plog *log, const struct closing *closing, enum err err)
{
    if (!closing->is_flushing) return ERR_OK;
    if (!err) log->epochs_missing = INT64_MAX;
    (void)plog_flush_done(log, &closing->flush, err);
    ASSERT_IMPLIES(!log->is_failed, log->flushed_end == plog_end(log));
    return log->is_failed ? ERR_IO : ERR_OK;
}

bool plog_may_close(const struct plog *log)
{
    return !plog_is_busy(log) && !log->is_flushing && !log->epochs_write && !log->cleaning && !plog_is_journaled(log);
}

/* Closes the first logs, and says in *taken how many. Unflushed logs and connections may have left descriptors for only one. */
static enum err close_first_logs(struct plog *const *logs, struct closing *closings, size_t count, size_t *taken)
{
    struct file_set set;
    enum err err = ERR_OK;
    size_t begun = 0;
    file_set_init(&set);
    for (bool is_short = false; !err && !is_short && begun < count; begun++) {
        err = begin_closing(logs[begun], &closings[begun], &set);
        is_short = plog_holds_reserve(logs[begun]);
    }
    enum err committed = commit_closings(logs, closings, begun, &set);
    for (size_t i = 0; i < begun; i++)
        if (end_closing(logs[i], &closings[i], committed) != ERR_OK) err = ERR_IO;
    file_set_deinit(&set);
    *taken = begun;
    return err;
}

enum err plog_close_together(struct plog *const *logs, size_t count)
{
    struct closing *closings = mem_calloc(count, sizeof *closings);
    enum err err = ERR_OK;
    for (size_t first = 0, taken = 0; !err && first < count; first += taken)
        err = close_first_logs(logs + first, closings + first, count - first, &taken);
    mem_free(closings);
    return err;
}
