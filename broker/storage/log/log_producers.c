/* The state of a log's producers: takes it from batch headers, and writes its snapshot files. log_replay.c reads both after a start. */
#include "broker/storage/log/damage_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define THINNED_SNAPSHOTS 64 /* only the newest are looked at, because a log may have thousands of segments */

int64_t plog_producer_time_us(const struct plog *log)
{
    struct env *env = log->shared->env;
    return MUTANT("producers_age_by_wall_clock") ? env_wall_ms(env) * 1000 : env_now_us(env);
}

bool plog_producer_event(const struct record_batch *batch, struct producer_event *event)
{
    if (batch->producer_id < 0 || batch->producer_epoch < 0) return false;
    *event = (struct producer_event){.producer_id = batch->producer_id,
                                     .producer_epoch = batch->producer_epoch,
                                     .first_sequence = batch->base_sequence,
                                     .offset_delta = batch->last_offset_delta,
                                     .base_offset = batch->base_offset,
                                     .timestamp_ms = batch->max_timestamp,
                                     .is_transactional = record_batch_is_transactional(batch),
                                     .is_marker = record_batch_is_control(batch)};
    if (!event->is_marker) return batch->base_sequence >= 0;
    struct txn_marker marker;
    if (!record_batch_read_marker(batch, &marker)) return false;
    event->coordinator_epoch = marker.coordinator_epoch;
    event->is_abort = marker.is_abort;
    return true;
}

/* ---- snapshots ----------------------------------------------------------------------------------------------------- */

void plog_note_snapshot(struct plog *log, int64_t offset)
{
    ARRAY_GROW(log->snapshots, log->snapshot_count, log->snapshot_capacity, 2);
    uint32_t i = log->snapshot_count++;
    for (; i > 0 && log->snapshots[i - 1] > offset; i--) log->snapshots[i] = log->snapshots[i - 1];
    ASSERT_IMPLIES(i > 0, log->snapshots[i - 1] < offset);
    log->snapshots[i] = offset;
}

/* The number of snapshots below `offset`. */
static uint32_t count_snapshots_below(const struct plog *log, int64_t offset)
{
    uint32_t count = 0;
    while (count < log->snapshot_count && log->snapshots[count] < offset) count++;
    return count;
}

bool plog_has_snapshot(const struct plog *log, int64_t offset)
{
    uint32_t i = count_snapshots_below(log, offset);
    return i < log->snapshot_count && log->snapshots[i] == offset;
}

enum err plog_write_snapshot_at(struct plog *log, int64_t offset, struct file_set *set)
{
    char *path = segment_path(log->directory, offset, ".snapshot");
    struct env *env = log->shared->env;
    struct env_file *file = NULL;
    LOCAL_WRITER(w, 64);
    producer_snapshot_write_below(&log->producers, offset, &w);
    struct slice bytes = writer_slice(&w);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file);
    if (!err) err = env_pwritev(env, file, &bytes, 1, 0);
    if (!err) {
        file_set_add_file(set, file);
        file_set_add_directory(set, log->directory);
        plog_note_snapshot(log, offset);
    }
    env_file_unref(file);
    mem_free(path);
    return err == ERR_NO_SPACE ? plog_unlink_file(log, offset, ".snapshot") : err; /* recovery begins with an older one then */
}

enum err plog_write_snapshot(struct plog *log) { return plog_write_snapshot_to(log, &log->unsynced); }

enum err plog_write_snapshot_to(struct plog *log, struct file_set *set)
{
    int64_t end = plog_end(log);
    enum err err = MUTANT("snapshot_before_aborts") ? ERR_OK : plog_write_aborts(log, set);
    if (err) return err == ERR_NO_SPACE ? ERR_OK : err;
    if (log->snapshot_count > 0 && log->snapshots[log->snapshot_count - 1] == end) return ERR_OK;
    return plog_write_snapshot_at(log, end, set);
}

enum err plog_add_snapshot(const struct plog *log, int64_t offset, struct file_set *set)
{
    struct env_file *file = NULL;
    char *path = segment_path(log->directory, offset, ".snapshot");
    enum err err = env_open(log->shared->env, path, ENV_OPEN_READ, &file);
    if (!err) file_set_add_file(set, file);
    env_file_unref(file);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err plog_remove_snapshots_below(struct plog *log, int64_t offset)
{
    enum err err = ERR_OK;
    uint32_t count = count_snapshots_below(log, offset);
    if (count == 0) return ERR_OK;
    for (uint32_t i = 0; !err && i < count; i++) err = plog_unlink_file(log, log->snapshots[i], ".snapshot");
    log->snapshot_count -= count;
    memmove(log->snapshots, log->snapshots + count, log->snapshot_count * sizeof *log->snapshots);
    return err;
}

enum err plog_remove_snapshot(struct plog *log, uint32_t i)
{
    ASSERT(i < log->snapshot_count);
    enum err err = plog_unlink_file(log, log->snapshots[i], ".snapshot");
    if (err) return err;
    log->snapshot_count--;
    memmove(log->snapshots + i, log->snapshots + i + 1, (log->snapshot_count - i) * sizeof *log->snapshots);
    return ERR_OK;
}

enum err plog_replace_lost_snapshot(struct plog *log)
{
    if (!log->has_lost_snapshot) return ERR_OK;
    log->has_lost_snapshot = false;
    return plog_write_snapshot(log);
}

/* Whether a truncation that would use this snapshot can do with the one before: it then reads at most twice what it cuts off. */
static bool is_snapshot_spare(const struct plog *log, uint32_t i)
{
    const int64_t *offsets = log->snapshots;
    if (log->segments[plog_segment_at(log, offsets[i])]->base_offset >= offsets[i]) return false;
    int64_t before = i > 0 ? offsets[i - 1] : log->segments[0]->base_offset;
    return (offsets[i + 1] - before) / 2 < offsets[log->snapshot_count - 1] - offsets[i + 1];
}

enum err plog_thin_snapshots(struct plog *log)
{
    for (uint32_t i = (uint32_t)max_i64(0, (int64_t)log->snapshot_count - THINNED_SNAPSHOTS); i + 2 < log->snapshot_count; i++) {
        if (!is_snapshot_spare(log, i)) continue;
        enum err err = plog_remove_snapshot(log, i);
        if (err) return err;
    }
    return ERR_OK;
}

/* ---- after damage -------------------------------------------------------------------------------------------------- */

bool plog_doubts_producers(const struct plog *log) { return log->skipped_from != INT64_MAX; }

enum err plog_trust_producers(struct plog *log)
{
    enum err err = plog_doubts_producers(log) ? plog_unlink_file(log, log->skipped_from, SKIPPED_SUFFIX) : ERR_OK;
    if (!err) log->skipped_from = INT64_MAX;
    return err;
}

/* The file needs no commit, because its name is made before that of any wrong snapshot. Without room for it, only this process knows. */
enum err plog_doubt_producers(struct plog *log, int64_t base_offset)
{
    struct env_file *file = NULL;
    if (base_offset >= log->skipped_from || MUTANT("skipped_batches_are_forgotten")) return ERR_OK;
    char *path = segment_path(log->directory, base_offset, SKIPPED_SUFFIX);
    enum err err = env_open(log->shared->env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    env_file_unref(file);
    mem_free(path);
    if (!err) err = plog_trust_producers(log);
    log->skipped_from = base_offset;
    return err == ERR_NO_SPACE ? ERR_OK : err;
}

enum err plog_replace_producers(struct plog *log, struct producer_state *producers)
{
    struct producer_state old = log->producers;
    enum err err = ERR_OK;
    log->producers = *producers;
    log->producers.forgotten_marker_end = old.forgotten_marker_end;
    *producers = old;
    for (uint32_t i = plog_segment_at(log, log->skipped_from); log->txns && i < log->segment_count; i++)
        if (log->segments[i]->size > 0) segment_doubt_aborts(log->segments[i]);
    while (!err && log->snapshot_count > 0 && log->snapshots[log->snapshot_count - 1] > log->skipped_from)
        err = plog_remove_snapshot(log, log->snapshot_count - 1);
    if (!err) err = plog_write_aborts(log, &log->unsynced);
    if (!err) err = plog_write_snapshot(log);
    return err ? err : plog_trust_producers(log);
}

/* ---- views --------------------------------------------------------------------------------------------------------- */

const struct producer *plog_next_producer(const struct plog *log, uint32_t *at) { return map_next(&log->producers.producers, at); }

const struct producer_state *plog_producers(const struct plog *log) { return &log->producers; }

bool plog_knows_producer(const struct plog *log, int64_t producer_id) { return producer_state_get(&log->producers, producer_id) != NULL; }

/* ---- batches that make the log forget its producers ---- */

/* They end a link, and consumers must not get them by themselves (X-ENDING). Appends keep track of the last run of them. After a start or a
 * truncation it is read back, from the place where consumers have to wait. */
void plog_note_ending_batch(struct plog *log, const struct record_batch *head)
{
    if (log->ending.end != head->base_offset || log->ending.first == log->ending.end) log->ending.first = head->base_offset;
    log->ending.end = record_batch_next_offset(head);
}

/* The bytes at the end of a file cannot tell, because a record may look like a batch. So this walks there from the index. */
static bool read_batch_before(struct segment *segment, int64_t offset, struct record_batch *head)
{
    struct segment_cursor cursor;
    int64_t position = 0;
    size_t size = 0;
    bool is_good = segment->is_index_loaded;
    if (segment->health.is_suspect || (!is_good && segment_read_index_wait(segment, &is_good) != ERR_OK) || !is_good) return false;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_LOOKUP, true);
    enum err err = segment_cursor_seek(&cursor, offset - 1, &position, head, &size);
    segment_cursor_deinit(&cursor);
    return !err && record_batch_next_offset(head) == offset;
}

/* Returns where the ending batch begins that ends at `offset`, or else `offset`. Damage is left to the reads that need the batch. */
static int64_t step_over_ending_batch(struct plog *log, int64_t offset)
{
    struct record_batch head;
    if (offset <= max_i64(log->start, log->segments[0]->base_offset)) return offset;
    struct segment *segment = log->segments[plog_segment_at(log, offset - 1)];
    if (segment->max_timestamp_last == offset - 1) return offset; /* so most logs need no read: an ending batch has no time */
    bool was_open = segment->file != NULL;
    bool is_ending = read_batch_before(segment, offset, &head) && record_batch_forgets_producers(&head);
    if (!was_open) segment_close_file(segment);
    return is_ending ? head.base_offset : offset;
}

void plog_find_ending_wait(struct plog *log)
{
    int64_t open = producer_state_first_unstable(&log->producers);
    /* No transaction stays open across an ending batch, so none can follow the first offset of an open one. */
    int64_t end = open >= 0 ? open : plog_end(log), first = end;
    for (int64_t before; (before = step_over_ending_batch(log, first)) < first;) first = before;
    if (first < end) log->ending = (struct plog_ending){first, end};
}

int64_t plog_before_ending(const struct plog *log, int64_t end)
{
    return end > log->ending.first && end <= log->ending.end ? log->ending.first : end;
}
