/* The state of a log's producers: takes it from batch headers, and writes its snapshot files. log_replay.c reads both after a start. */
#include "broker/log/log_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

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
    return true;
}

/* ---- snapshots ----------------------------------------------------------------------------------------------------- */

void plog_note_snapshot(struct plog *log, int64_t offset)
{
    ASSERT_IMPLIES(log->snapshot_count > 0, log->snapshots[log->snapshot_count - 1] < offset);
    if (log->snapshot_count == log->snapshot_capacity) {
        log->snapshot_capacity = log->snapshot_capacity ? 2 * log->snapshot_capacity : 2;
        log->snapshots = mem_realloc(log->snapshots, log->snapshot_capacity, sizeof *log->snapshots);
    }
    log->snapshots[log->snapshot_count++] = offset;
}

static enum err write_snapshot_file(struct plog *log, const char *path)
{
    struct env *env = log->shared->env;
    struct env_file *file = NULL;
    struct writer w;
    writer_init(&w, 64);
    producer_snapshot_write(&log->producers, &w);
    struct slice bytes = writer_slice(&w);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file);
    if (!err) err = env_pwritev(env, file, &bytes, 1, 0);
    if (!err) {
        file_set_add_file(&log->unsynced, file);
        file_set_add_directory(&log->unsynced, log->directory);
    }
    env_file_unref(file);
    writer_deinit(&w);
    return err;
}

enum err plog_write_snapshot(struct plog *log)
{
    int64_t end = plog_end(log);
    if (log->snapshot_count > 0 && log->snapshots[log->snapshot_count - 1] == end) return ERR_OK;
    char *path = segment_path(log->directory, end, ".snapshot");
    enum err err = write_snapshot_file(log, path);
    if (!err) plog_note_snapshot(log, end);
    if (err == ERR_NO_SPACE) {
        /* Without this snapshot, recovery begins with an older one. */
        enum err unlinked = env_unlink(log->shared->env, path);
        err = unlinked == ERR_NOT_FOUND ? ERR_OK : unlinked;
    }
    mem_free(path);
    return err;
}

const struct producer *plog_next_producer(const struct plog *log, uint32_t *at) { return map_next(&log->producers.producers, at); }

bool plog_knows_producer(const struct plog *log, int64_t producer_id) { return producer_state_get(&log->producers, producer_id) != NULL; }
