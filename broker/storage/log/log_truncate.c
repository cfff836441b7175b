/* Removing segments from either end, and truncation.
 *
 * A truncation changes the memory at once, and then the disk in steps. Each step that changes the disk ends with a commit:
 *
 *   WRITE_BACK   Waits until no record is durable in the journal alone, because the next step makes the log's entries outdated.
 *
 *   LIMIT        Waits for its turn (struct truncation_turns).
 *                Raises the log's generation. Writes RECOVERY_LIMIT_FILE, if a checkpoint file may have a recovery point above the cut.
 *                Makes the snapshot of plog_seed_producers() durable.
 *
 *   REMOVE       Deletes the segments above the cut, the last one first.
 *
 *   COPY         Only if readers may have ranges above the cut: copies the part below it to a new file.
 *
 *   RENAME       Renames the copy over the old file.
 *
 *   LAST         Cuts the file of the last segment.
 *
 *   REPLAY       Makes the state of the producers again. Changes nothing on the disk.
 *
 * A crash between two steps leaves the old log or a shorter one without gaps. So does an error, after which no further step comes. If the
 * disk is full, the step is tried again later: the space that the truncation gives back may be what others need. The loop waits for the
 * disk only to read an index and a few batch headers around the cut. */
#include "broker/storage/log/damage_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define DELETED_SUFFIX     ".deleted"
#define FULL_DISK_AGAIN_US ((int64_t)500 * 1000)

static const char *const segment_suffixes[] = {".log", ".index", ".timeindex", ABORTS_SUFFIX, SEAL_SUFFIX};
#define SUFFIX_COUNT ARRAY_COUNT(segment_suffixes)

/* ---- removal of segments ------------------------------------------------------------------------------------------- */

struct removal_permit plog_permit(struct plog *log, struct removal_cause cause, struct removal_range range)
{
    return removal_permit(log->shared->env, &log->shared->removed, cause, log->name, &range);
}

struct removal_permit plog_permit_resumed(struct plog *log, const char *done)
{
    char what[LOG_LINE_MAX];
    (void)snprintf(what, sizeof what, "the %s segments of %s", done, log->name);
    return removal_permit(log->shared->env, &log->shared->removed, (struct removal_cause){.reason = REMOVE_RESUMED}, what, NULL);
}

struct removal_range plog_range_of(const struct plog *log, uint32_t from, uint32_t to)
{
    if (from == to) return (struct removal_range){0};
    struct removal_range range = {.first = log->segments[from]->base_offset, .end = log->segments[to - 1]->next_offset};
    for (uint32_t i = from; i < to; i++) range.bytes += log->segments[i]->size;
    return range;
}

enum err plog_unlink_records(struct plog *log, struct removal_permit permit, int64_t base_offset, const char *suffix)
{
    char *path = segment_path(log->directory, base_offset, suffix);
    enum err err = removal_unlink(permit, path);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err plog_unlink_file(struct plog *log, int64_t base_offset, const char *suffix)
{
    char *path = segment_path(log->directory, base_offset, suffix);
    enum err err = removal_unlink_other(log->shared->env, path);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err rename_deleted(struct plog *log, struct removal_permit permit, int64_t base_offset, const char *suffix)
{
    char to_suffix[32];
    (void)snprintf(to_suffix, sizeof to_suffix, "%s%s", suffix, DELETED_SUFFIX);
    char *from = segment_path(log->directory, base_offset, suffix), *to = segment_path(log->directory, base_offset, to_suffix);
    enum err err = removal_rename(permit, from, to);
    mem_free(from);
    mem_free(to);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err unlink_deleted(struct plog *log, struct removal_permit permit, int64_t base_offset, const char *suffix)
{
    char whole_suffix[32];
    (void)snprintf(whole_suffix, sizeof whole_suffix, "%s%s", suffix, DELETED_SUFFIX);
    return plog_unlink_records(log, permit, base_offset, whole_suffix);
}

static enum err each_suffix(struct plog *log, struct removal_permit permit, int64_t base_offset,
                            enum err (*action)(struct plog *, struct removal_permit, int64_t, const char *))
{
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < SUFFIX_COUNT; i++) err = action(log, permit, base_offset, segment_suffixes[i]);
    return err;
}

enum err plog_unlink_segment(struct plog *log, struct removal_permit permit, int64_t base_offset)
{
    return each_suffix(log, permit, base_offset, plog_unlink_records);
}

enum err plog_unlink_deleted(struct plog *log, struct removal_permit permit, int64_t base_offset)
{
    return each_suffix(log, permit, base_offset, unlink_deleted);
}

enum err plog_unlink_indexes(struct plog *log, int64_t base_offset)
{
    enum err err = plog_unlink_file(log, base_offset, ".index");
    return err ? err : plog_unlink_file(log, base_offset, ".timeindex");
}

struct removal *plog_queue_removal(struct plog *log, int64_t base_offset, enum removal_kind kind)
{
    struct removal *removal = mem_alloc(sizeof *removal);
    removal->base_offset = base_offset;
    removal->kind = kind;
    list_push_back(&log->removals, &removal->node);
    return removal;
}

/* A snapshot that is made late lacks the transactions that have ended since. So no older segment may be left that a crash brings back. */
static enum err keep_producers(struct plog *log, const struct removal *removal, struct file_set *set)
{
    enum err err = ERR_OK;
    if (plog_has_snapshot(log, removal->base_offset))
        err = plog_add_snapshot(log, removal->base_offset, set);
    else if (list_last(&log->removals) == &removal->node && log->truncation == TRUNCATION_NONE)
        err = plog_write_snapshot_at(log, removal->base_offset, set);
    return err == ERR_LIMIT ? ERR_OK : err; /* a lack of descriptors must not stop what frees the disk */
}

/* Changes the files, and names in `set` what else than the directory must be committed. */
static enum err begin_log_removal(struct plog *log, const struct removal *removal, struct file_set *set)
{
    switch (removal->kind) {
    case REMOVAL_CUT: return plog_unlink_segment(log, log->truncation_done->permit, removal->base_offset);
    case REMOVAL_EXPIRED: return each_suffix(log, removal->permit, removal->base_offset, rename_deleted);
    case REMOVAL_PRODUCERS: return keep_producers(log, removal, set);
    }
    UNREACHABLE();
}

static enum err finish_log_removal(struct plog *log, const struct removal *removal)
{
    if (removal->kind == REMOVAL_EXPIRED)
        return plog_delay_removal(log, removal) ? ERR_OK : plog_unlink_deleted(log, removal->permit, removal->base_offset);
    /* A truncation may have moved the start down meanwhile. */
    int64_t first = min_i64(removal->base_offset, log->segments[0]->base_offset);
    return removal->kind == REMOVAL_PRODUCERS ? plog_remove_snapshots_below(log, first) : ERR_OK;
}

static void end_removals(struct plog *log, enum err err, int64_t now_us)
{
    log->is_removing = false;
    if (log->truncation == TRUNCATION_REMOVE) plog_continue_truncation(log, log->is_failed ? ERR_IO : err, now_us);
    plog_unref(log);
}

/* Called when the first removal of the queue is durable in the directory. */
static void on_cut_removed(struct env_op *op, enum err err, int64_t now_us)
{
    struct plog *log = CONTAINER_OF(op, struct plog, removal_op);
    struct removal *removal = CONTAINER_OF(list_pop_front(&log->removals), struct removal, node);
    if (!err && !log->is_deleted) err = finish_log_removal(log, removal);
    mem_free(removal);
    if (err && !log->is_deleted) plog_fail(log, err);
    if (log->is_failed || log->is_deleted || list_is_empty(&log->removals)) {
        end_removals(log, err, now_us);
        return;
    }
    log->is_removing = false;
    plog_run_removals(log);
    plog_unref(log);
}

void plog_run_removals(struct plog *log)
{
    if (log->is_removing || log->epochs_write || list_is_empty(&log->removals)) return;
    const struct removal *removal = CONTAINER_OF(list_first(&log->removals), struct removal, node);
    /* Retention may be at work when a truncation begins. The truncation's own segments must still wait for their step. */
    if (removal->kind == REMOVAL_CUT && log->truncation != TRUNCATION_REMOVE) return;
    struct file_set set;
    file_set_init(&set);
    file_set_add_directory(&set, log->directory);
    enum err err = begin_log_removal(log, removal, &set);
    if (err) plog_fail(log, err);
    log->is_removing = true;
    log->removal_op.done = on_cut_removed;
    plog_ref(log);
    file_set_commit(&set, log->shared->env, &log->removal_op);
    file_set_deinit(&set);
}

bool plog_commits_by_itself(const struct plog *log)
{
    struct list_node *first = log->is_removing ? list_first(&log->removals) : NULL;
    return log->epochs_write || (first && CONTAINER_OF(first, struct removal, node)->kind == REMOVAL_PRODUCERS);
}

void plog_resume_removals(struct plog *log, int64_t now_us)
{
    if (log->is_failed && !log->is_removing && log->truncation == TRUNCATION_REMOVE)
        plog_continue_truncation(log, ERR_IO, now_us);
    else if (!log->is_failed)
        plog_run_removals(log);
}

/* ---- truncation: waiting for a turn, or for space ------------------------------------------------------------------ */

struct truncation_wait {
    struct plog *log;
    struct list_node for_turn;
    struct env_timer timer;
};

static void write_limit_step(struct plog *log);
static void cut_file(struct plog *log, int64_t now_us);
static void on_waited(struct env_timer *timer, int64_t now_us);

static struct truncation_wait *begin_truncation_wait(struct plog *log)
{
    ASSERT(!log->truncation_wait && !log->has_truncation_turn);
    log->truncation_wait = mem_alloc(sizeof *log->truncation_wait);
    log->truncation_wait->log = log;
    env_timer_init(&log->truncation_wait->timer, on_waited);
    return log->truncation_wait;
}

void plog_abandon_truncation_wait(struct plog *log)
{
    struct truncation_wait *wait = log->truncation_wait;
    if (!wait) return;
    if (list_is_linked(&wait->for_turn)) list_remove(&wait->for_turn);
    env_timer_clear(log->shared->env, &wait->timer);
    mem_free(wait);
    log->truncation_wait = NULL;
}

/* False: on_waited() goes on when another truncation has passed its turn to this one. */
static bool take_truncation_turn(struct plog *log)
{
    struct truncation_turns *turns = log->truncation_done->turns;
    if (!turns || log->has_truncation_turn) return true;
    if (turns->free_count == 0) {
        env_mark(log->shared->env, "log: a truncation waited for its turn");
        list_push_back(&turns->waiting, &begin_truncation_wait(log)->for_turn);
        return false;
    }
    turns->free_count--;
    log->has_truncation_turn = true;
    return true;
}

static void pass_truncation_turn(struct plog *log)
{
    if (!log->has_truncation_turn) return;
    log->has_truncation_turn = false;
    struct truncation_turns *turns = log->truncation_done->turns;
    struct list_node *first = list_pop_front(&turns->waiting);
    if (!first) {
        turns->free_count++;
        return;
    }
    struct truncation_wait *next = CONTAINER_OF(first, struct truncation_wait, for_turn);
    next->log->has_truncation_turn = true;
    env_timer_set(log->shared->env, &next->timer, env_now_us(log->shared->env));
}

static void on_waited(struct env_timer *timer, int64_t now_us)
{
    struct plog *log = CONTAINER_OF(timer, struct truncation_wait, timer)->log;
    plog_abandon_truncation_wait(log);
    if (log->is_failed || log->is_deleted)
        plog_continue_truncation(log, ERR_OK, now_us);
    else if (log->truncation == TRUNCATION_LIMIT)
        write_limit_step(log);
    else if (take_truncation_turn(log))
        cut_file(log, now_us);
}

/* The turn is passed on, because another truncation may free the space. */
static void wait_for_space_to_cut(struct plog *log)
{
    struct env *env = log->shared->env;
    env_mark(env, "log: a truncation found the disk full");
    plog_empty_copy(log);
    plog_abandon_copy(log);
    pass_truncation_turn(log);
    env_timer_set(env, &begin_truncation_wait(log)->timer, env_now_us(env) + FULL_DISK_AGAIN_US);
}

/* ---- truncation: the disk ------------------------------------------------------------------------------------------ */

static void end_truncation(struct plog *log, enum err err, int64_t now_us)
{
    struct plog_op *done = log->truncation_done;
    if (!err && !log->is_deleted && plog_active(log)->health.is_suspect) err = plog_close_damaged(log);
    if (err && !log->is_deleted) plog_fail(log, err);
    if (!log->is_failed) log->start_on_disk = -1;
    pass_truncation_turn(log);
    log->truncation = TRUNCATION_NONE;
    log->truncation_done = NULL;
    if (log->must_replay && !log->is_failed && !log->is_deleted) plog_find_ending_wait(log);
    log->must_replay = false;
    if (!log->is_deleted) plog_cut_unstable(log);
    plog_abandon_copy(log);
    done->done(done, err ? ERR_IO : ERR_OK, now_us);
    plog_unref(log);
}

static void on_truncation_committed(struct env_op *op, enum err err, int64_t now_us)
{
    /* Also when the disk was full: the commit has then lost bytes, so trying again would not help. */
    plog_continue_truncation(CONTAINER_OF(op, struct plog, truncation_op), err ? ERR_IO : ERR_OK, now_us);
}

/* The last commit also covers everything that is unsynced. A flush may never come, and an emptied log counts as flushed up to its end at
 * once. */
static void commit_step(struct plog *log, enum truncation_step step, struct env_file *file)
{
    struct file_set set;
    file_set_init(&set);
    log->truncation = step;
    if (file) file_set_add_file(&set, file);
    if (log->has_directory) file_set_add_directory(&set, log->directory);
    enum err err = step == TRUNCATION_LAST || log->has_new_seed ? plog_add_unsynced(log, &set) : ERR_OK;
    log->has_new_seed = false;
    if (err) plog_fail(log, err);
    file_set_commit(&set, log->shared->env, &log->truncation_op);
    file_set_deinit(&set);
    if (step != TRUNCATION_LAST || log->unsynced.file_count == 0) return;
    /* These descriptors must not outlast the turn. No flush begins before the commit ends, and the log fails if the commit does. */
    file_set_clear(&log->unsynced);
    file_set_add_directory(&log->unsynced, log->directory); /* so that the next flush counts the indexes as durable */
}

/* On a full disk the file stays empty, and recovery then trusts nothing. That is safe, but makes recovery slower. */
static enum err write_limit(struct plog *log, int64_t limit, struct env_file **file)
{
    struct env *env = log->shared->env;
    size_t size = strlen(log->directory) + sizeof RECOVERY_LIMIT_FILE + 1;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", log->directory, RECOVERY_LIMIT_FILE);
    LOCAL_WRITER(w, 32);
    checkpoint_write_number(&w, limit);
    writer_u8(&w, '\n');
    struct slice text = writer_slice(&w);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, file);
    log->has_limit = true;
    if (!err) err = env_pwritev(env, *file, &text, 1, 0);
    if (err == ERR_NO_SPACE && *file) err = env_truncate(env, *file, 0);
    mem_free(path);
    return err;
}

enum err plog_limit_recovery(struct plog *log, int64_t limit)
{
    struct env_file *file = NULL;
    enum err err = log->has_limit ? ERR_OK : write_limit(log, limit, &file);
    if (err && !file) log->has_limit = false;
    env_file_unref(file);
    return err;
}

/* ---- step by step ---- */

static void write_limit_step(struct plog *log)
{
    log->truncation = TRUNCATION_LIMIT;
    if (!take_truncation_turn(log)) return;
    struct env_file *limit = NULL;
    bool needs_limit = !log->is_failed && log->has_directory && log->truncation_kept < log->recovery_claimed;
    enum err err = log->is_failed ? ERR_OK : plog_raise_generation(log);
    if (!err && needs_limit) err = write_limit(log, log->truncation_kept, &limit);
    if (err && err != ERR_NO_SPACE) plog_fail(log, err);
    if (err == ERR_NO_SPACE)
        wait_for_space_to_cut(log);
    else
        commit_step(log, TRUNCATION_LIMIT, limit);
    env_file_unref(limit);
}

/* The old seal goes even on a full disk, and the cut must not wait for the space that it frees itself. */
static enum err write_cut_aborts(struct plog *log)
{
    enum err err = log->must_replay ? segment_write_aborts(plog_active(log), &log->unsynced) : ERR_OK;
    if (!err) plog_update_abort_list(log);
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

/* Cuts the file of the last segment. Its index files are deleted, because they have entries for batches above the cut. */
static void cut_file(struct plog *log, int64_t now_us)
{
    struct segment *segment = plog_active(log);
    struct env_file *file = NULL;
    bool is_created = false;
    segment_forget_index_files(segment);
    enum err err = plog_unlink_indexes(log, segment->base_offset);
    if (!err) err = write_cut_aborts(log);
    if (!err) err = plog_cut_marks(log, log->truncation_kept);
    if (!err && segment->published > segment->size) {
        log->truncation = TRUNCATION_COPY;
        plog_copy_segment(log, now_us);
        return;
    }
    /* A missing file is created: if the log is empty, the file's name tells the next start at which offset the log goes on. */
    if (!err) err = plog_ensure_directory(log);
    if (!err) err = segment_open(segment, true, &is_created, &file);
    struct removal_permit permit = log->must_replay ? log->truncation_done->permit : removal_without_loss(log->shared->env);
    if (!err) err = removal_truncate(permit, file, segment->size);
    if (err)
        plog_continue_truncation(log, err, now_us);
    else
        commit_step(log, TRUNCATION_LAST, file);
}

void plog_continue_truncation(struct plog *log, enum err err, int64_t now_us)
{
    bool is_over = log->is_failed || log->is_deleted;
    if (err == ERR_NO_SPACE && !is_over) {
        wait_for_space_to_cut(log);
        return;
    }
    if (err || is_over) {
        end_truncation(log, log->is_failed ? ERR_IO : err, now_us);
        return;
    }
    switch (log->truncation) {
    case TRUNCATION_WRITE_BACK: write_limit_step(log); return;
    case TRUNCATION_LIMIT:
        if (log->has_new_seed) {
            commit_step(log, TRUNCATION_LIMIT, NULL);
            return;
        }
        log->truncation = TRUNCATION_REMOVE;
        if (list_is_empty(&log->removals))
            cut_file(log, now_us);
        else
            plog_run_removals(log);
        return;
    case TRUNCATION_REMOVE: cut_file(log, now_us); return;
    case TRUNCATION_COPY: commit_step(log, TRUNCATION_RENAME, plog_copy_file(log)); return;
    case TRUNCATION_RENAME:
        err = plog_take_copy(log);
        if (err)
            plog_continue_truncation(log, err, now_us);
        else
            commit_step(log, TRUNCATION_LAST, NULL);
        return;
    case TRUNCATION_LAST:
        log->truncation = TRUNCATION_REPLAY;
        if (log->must_replay)
            plog_rebuild_producers(log, now_us);
        else
            end_truncation(log, ERR_OK, now_us);
        return;
    case TRUNCATION_REPLAY: end_truncation(log, ERR_OK, now_us); return;
    case TRUNCATION_NONE: UNREACHABLE();
    }
}

/* `kept` is the new log end, or 0 if everything is removed. The first step always ends with a commit, so that done() never comes from
 * inside the call. */
static void begin_truncation(struct plog *log, int64_t kept, enum err err, struct plog_op *op)
{
    plog_stop_cleaning(log);
    log->truncation_done = op;
    log->truncation_op.done = on_truncation_committed;
    log->generation++;
    plog_ref(log);
    log->truncation_kept = kept;
    if (err) plog_fail(log, err);
    plog_drop_fresh(log);
    log->truncation = TRUNCATION_WRITE_BACK;
    if (!plog_is_journaled(log) || MUTANT("truncation_before_write_back")) write_limit_step(log);
    plog_invariants(log);
}

/* ---- truncation: the memory ---------------------------------------------------------------------------------------- */

static void drop_segments_above(struct plog *log, uint32_t keep)
{
    while (log->segment_count > keep) {
        struct segment *segment = log->segments[--log->segment_count];
        if (log->has_directory) plog_queue_removal(log, segment->base_offset, REMOVAL_CUT);
        segment_destroy(segment);
    }
}

static enum err drop_snapshots_above(struct plog *log, int64_t offset)
{
    enum err err = ERR_OK;
    while (log->snapshot_count > 0 && log->snapshots[log->snapshot_count - 1] > offset && !err)
        err = plog_unlink_file(log, log->snapshots[--log->snapshot_count], ".snapshot");
    return err;
}

static enum err load_index_wait(struct segment *segment)
{
    bool is_good = true;
    if (segment->is_index_loaded) return ERR_OK;
    enum err err = segment_read_index_wait(segment, &is_good);
    segment->is_index_loaded = true; /* without index files the index is empty, and every search reads from the start of the segment */
    return err;
}

/* The offset after the batch that ends at `position`. In a compacted log the next batch may begin later. */
static enum err find_end_before(struct segment_cursor *cursor, int64_t position, int64_t *end)
{
    struct record_batch head;
    size_t size = 0;
    enum err err = ERR_OK;
    int64_t at = position > 0 ? segment_index_floor_position(&cursor->segment->index, SEGMENT_POSITION_MAX, (uint32_t)position - 1) : 0;
    for (*end = cursor->segment->base_offset; !err && at < position; at += (int64_t)size) {
        err = segment_cursor_head(cursor, at, &head, &size);
        if (!err) *end = record_batch_next_offset(&head);
    }
    return err;
}

enum err segment_find_cut_wait(struct segment *segment, int64_t offset, int64_t *position, int64_t *end)
{
    struct segment_cursor cursor;
    struct record_batch head;
    size_t size = 0;
    enum err err = load_index_wait(segment);
    if (err) return err;
    *end = offset;
    if (segment_health_find_border(&segment->health, offset, position)) return ERR_OK;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_LOOKUP, true);
    err = segment_cursor_seek(&cursor, offset, position, &head, &size);
    if (!err) err = find_end_before(&cursor, *position, end);
    segment_cursor_deinit(&cursor);
    if (err == ERR_NOT_FOUND) {
        *position = segment->size;
        *end = segment->next_offset;
        return ERR_OK;
    }
    return err;
}

/* After the segments were cut: cuts what is derived from their batches. */
static enum err forget_above(struct plog *log)
{
    int64_t end = plog_end(log);
    tail_truncate(&log->tail, end);
    if (!MUTANT("truncation_keeps_aborts")) segment_cut_aborts(plog_active(log), end);
    if (segment_doubts_aborts(plog_active(log))) plog_tell_damage(log);
    if (epoch_cache_cut_end(&log->epochs, end)) plog_epochs_changed(log, end);
    log->flushed_end = min_i64(log->flushed_end, end);
    log->start = min_i64(log->start, end);
    log->ending = (struct plog_ending){min_i64(log->ending.first, end), min_i64(log->ending.end, end)};
    log->must_replay = true;
    enum err err = drop_snapshots_above(log, end);
    return !err && MUTANT("truncation_reads_on_loop") ? plog_rebuild_producers_wait(log, NULL) : err;
}

/* Without this an empty log would take the last epoch in the file for its own. */
static enum err unlink_epochs(struct plog *log)
{
    size_t size = strlen(log->directory) + sizeof LEADER_EPOCH_FILE + 1;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", log->directory, LEADER_EPOCH_FILE);
    enum err err = removal_unlink_other(log->shared->env, path);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* The log begins again at `offset`. The cause must cover its records from `first` on. */
static void empty_log(struct plog *log, int64_t offset, int64_t first, struct plog_op *op)
{
    ASSERT(op->done != NULL && !plog_is_busy(log) && !log->is_deleted);
    ASSERT(offset >= 0);
    segment_end_direct(plog_active(log));
    enum err err = log->is_failed ? ERR_IO : ERR_OK;
    /* An empty file that has the right name stays. Without it, a crash would leave nothing that says where the log ends. */
    bool keeps_file = log->segment_count == 1 && plog_active(log)->size == 0 && plog_active(log)->base_offset == offset;
    op->permit = plog_permit(log, op->cause, (struct removal_range){first, plog_end(log), plog_size(log)});
    drop_segments_above(log, keeps_file ? 1 : 0);
    if (!keeps_file) (void)plog_push_segment(log, offset);
    plog_count_segments(log);
    tail_truncate(&log->tail, INT64_MIN);
    if (epoch_cache_cut_end(&log->epochs, 0)) plog_epochs_changed(log, 0);
    producer_state_clear(&log->producers);
    log->ending = (struct plog_ending){0};
    log->start_on_disk = plog_checkpoint_start(log);
    /* A checkpoint may still name that start. Without a limit, recovery would then miss the segment that is about to go. */
    log->recovery_claimed = max_i64(log->recovery_claimed, log->start_on_disk);
    log->start = log->flushed_end = offset;
    plog_accept_start(log);
    if (!err) err = drop_snapshots_above(log, -1);
    if (!err) err = unlink_epochs(log);
    begin_truncation(log, 0, err, op);
}

void plog_truncate_fully(struct plog *log, int64_t offset, struct plog_op *op)
{
    /* If the cause is that of the log's last records, it need not cover those below the new log start. */
    int64_t first = min_i64(offset, op->cause.offset);
    if (first < log->start || first >= plog_end(log)) first = log->start;
    empty_log(log, offset, first, op);
}

void plog_truncate_to(struct plog *log, int64_t offset, struct plog_op *op)
{
    ASSERT(op->done != NULL && !plog_is_busy(log) && !log->is_deleted);
    if (offset < log->segments[0]->base_offset) {
        plog_truncate_fully(log, offset, op);
        return;
    }
    segment_end_direct(plog_active(log));
    enum err err = log->is_failed ? ERR_IO : ERR_OK;
    if (!err && offset < plog_end(log)) {
        int64_t position = 0, end = 0;
        uint32_t at = plog_segment_at(log, offset);
        err = segment_find_cut_wait(log->segments[at], offset, &position, &end);
        bool is_damaged = err == ERR_CORRUPT;
        if (is_damaged) err = plog_find_cut_in_damage(log, log->segments[at], offset, &position, &end);
        if (!err && end < log->start) { /* The log start lies inside that batch, or in a gap that compaction has left before it. */
            empty_log(log, log->start, max_i64(offset, log->start), op);
            return;
        }
        if (!err) err = segment_load_aborts(log->segments[at], end, NULL);
        if (!err) {
            struct removal_range range = plog_range_of(log, at, log->segment_count);
            op->permit =
                plog_permit(log, op->cause, (struct removal_range){max_i64(offset, log->start), range.end, range.bytes - position});
            drop_segments_above(log, at + 1);
            err = segment_cut_wait(log->segments[at], position, end);
            plog_count_segments(log);
            if (position > 0 && (is_damaged || err == ERR_CORRUPT)) plog_suspect(log, end);
            if (err == ERR_CORRUPT) err = ERR_OK;
        }
        if (!err) err = forget_above(log);
    }
    begin_truncation(log, plog_end(log), err, op);
}
