#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "controller/quorum/raft_store_internal.h"

#include <inttypes.h>

/* How long the leader's snapshot waits before it is sent again, if there was no space for it. Twice as long each time. */
#define SNAPSHOT_AGAIN_LEAST_US 5000000
#define SNAPSHOT_AGAIN_MOST_US  60000000

/* ---- writing ------------------------------------------------------------------------------------------------------- */

static struct snapshot_job *job_of(struct raft_store *store, const struct env_op *op)
{
    return op == &store->own.commit->op ? &store->own : &store->leaders;
}

static void on_snapshot_named(struct env_op *op, enum err err, int64_t now_us)
{
    struct raft_store *store = store_operation_end(op);
    if (!store) return;
    struct snapshot_job *job = job_of(store, op);
    if (err != ERR_OK) {
        raft_store_fail(store, err, "making a snapshot's name durable", now_us);
        return;
    }
    store_snapshot_switch(&job->writer);
    job->has_told_space = false;
    job->again_us = SNAPSHOT_AGAIN_LEAST_US;
    const struct raft_snapshot *written = &job->writer.description;
    log_line(env_logger(store->env), LOG_INFO, "raft", "%s snapshot up to entry %" PRId64 " (%" PRId64 " bytes)",
             job == &store->own ? "took a" : "installed the leader's", written->index, written->size);
    if (job == &store->own)
        store->callbacks.snapshot_taken(store->callbacks.user, written->index, written->size, now_us);
    else
        store->callbacks.snapshot_installed(store->callbacks.user, written->index, now_us);
}

static void on_snapshot_written(struct env_op *op, enum err err, int64_t now_us)
{
    struct raft_store *store = store_operation_end(op);
    if (!store) return;
    struct snapshot_job *job = job_of(store, op);
    if (err == ERR_OK) err = store_snapshot_rename(&job->writer);
    if (err != ERR_OK) {
        raft_store_fail(store, err, "writing a snapshot", now_us);
        return;
    }
    const char *directory = store->directory;
    store_operation_begin(job->commit, on_snapshot_named);
    env_commit(store->env, &job->commit->op, NULL, 0, &directory, 1);
}

static enum err commit_snapshot(struct raft_store *store, struct snapshot_job *job)
{
    enum err err = store_snapshot_end(&job->writer);
    if (err != ERR_OK) return err;
    /* Once the snapshot has replaced the entries, only the history says who wrote them (R-ROLLBACK). */
    struct env_file *history = MUTANT("snapshot_outlives_history") ? NULL : store_state_open_again(&store->state, store->directory);
    store_operation_begin(job->commit, on_snapshot_written);
    env_commit(store->env, &job->commit->op, (struct env_file *[]){job->writer.file, history}, history ? 2 : 1, NULL, 0);
    if (history) env_file_unref(history);
    return ERR_OK;
}

static void tell_no_snapshot(struct raft_store *store, struct snapshot_job *job, enum err err, int64_t size)
{
    if (job->has_told_space) return;
    job->has_told_space = true;
    log_line(env_logger(store->env), LOG_WARN, "raft",
             "%s: cannot write %s snapshot of the metadata (%" PRId64 " bytes): %s (%" PRId64
             " bytes free). Until it can, %s; it retries with backoff",
             store->directory, job == &store->own ? "a" : "the leader's", size, err_text(err), store_free_bytes(store),
             job == &store->own ? "the log grows" : "this node stays behind");
}

bool raft_store_take_snapshot(struct raft_store *store, const struct raft_snapshot *description, struct buf *bytes)
{
    struct snapshot_job *job = &store->own;
    if (job->commit->is_under_way || store->has_failed) return false;
    struct raft_snapshot snapshot = *description;
    snapshot.size = (int64_t)bytes->size;
    enum err err = store_snapshot_begin(&job->writer, &snapshot);
    if (err == ERR_OK) err = store_snapshot_append(&job->writer, buf_slice(bytes));
    if (err == ERR_OK) err = commit_snapshot(store, job);
    if (store_log_is_passing(err)) {
        tell_no_snapshot(store, job, err, snapshot.size);
        store_snapshot_give_up(&job->writer);
    } else if (err != ERR_OK) {
        raft_store_fail(store, err, "writing a snapshot", env_now_us(store->env));
    }
    return err == ERR_OK;
}

static void refuse_snapshot(struct raft_store *store, enum err err, const struct raft_snapshot_chunk *chunk)
{
    struct snapshot_job *job = &store->leaders;
    if (!job->has_no_space) {
        tell_no_snapshot(store, job, err, chunk->snapshot.size);
        job->writer.description = chunk->snapshot;
        store_snapshot_give_up(&job->writer);
    }
    job->has_no_space = true;
    if (!chunk->is_last) return;
    env_timer_set(store->env, &job->again, env_now_us(store->env) + job->again_us);
    job->again_us = min_i64(2 * job->again_us, SNAPSHOT_AGAIN_MOST_US);
}

void raft_store_chunk(struct raft_store *store, const struct raft_snapshot_chunk *chunk)
{
    struct snapshot_job *job = &store->leaders;
    ASSERT(!job->commit->is_under_way); /* Raft lets no chunk in before it is installed */
    if (store->has_failed) return;
    enum err err = ERR_OK;
    if (chunk->offset == 0) {
        job->has_no_space = false;
        err = store_snapshot_begin(&job->writer, &chunk->snapshot);
    }
    if (job->has_no_space) err = ERR_NO_SPACE;
    if (err == ERR_OK) err = store_snapshot_append(&job->writer, chunk->bytes);
    if (err == ERR_OK && chunk->is_last) err = commit_snapshot(store, job);
    if (store_log_is_passing(err))
        refuse_snapshot(store, err, chunk);
    else if (err != ERR_OK)
        raft_store_fail(store, err, "writing the leader's snapshot", env_now_us(store->env));
}

enum err raft_store_load_snapshot(struct raft_store *store, struct buf **bytes)
{
    enum err err = store_snapshot_load(&store->snapshot, bytes);
    if (err != ERR_OK) raft_store_fail(store, err, "reading a snapshot", env_now_us(store->env));
    return err;
}

/* ---- reading for a peer ---------------------------------------------------------------------------------------------- */

static void on_read_dropped(struct env_op *op)
{
    struct raft_store_read *read = CONTAINER_OF(op, struct raft_store_read, op);
    buf_unref(read->bytes);
    read->bytes = NULL;
    read->dropped(read);
}

static void on_read(struct env_op *op, enum err err, int64_t now_us)
{
    struct raft_store_read *read = CONTAINER_OF(op, struct raft_store_read, op);
    struct buf *bytes = read->bytes;
    read->bytes = NULL;
    bytes->size = read->got;
    if (err == ERR_OK && read->got < read->wanted) err = ERR_CORRUPT;
    if (err != ERR_OK) {
        buf_unref(bytes);
        bytes = NULL;
    }
    read->done(read, err, bytes, now_us);
}

bool raft_store_read_snapshot(struct raft_store *store, struct raft_store_read *read, int64_t index, int64_t offset, int64_t length)
{
    const struct store_snapshot *snapshot = &store->snapshot;
    if (!snapshot->file || snapshot->current.index != index) return false;
    ASSERT(offset >= 0 && length >= 0 && offset + length <= snapshot->current.size);
    read->bytes = buf_create((size_t)length);
    read->wanted = (size_t)length;
    read->got = 0;
    read->op.done = on_read;
    read->op.dropped = on_read_dropped;
    env_pread(store->env, &read->op, snapshot->file, read->bytes->data, (size_t)length, snapshot->data_position + offset, &read->got);
    return true;
}

/* ---- life ------------------------------------------------------------------------------------------------------------ */

static void on_snapshot_again(struct env_timer *timer, int64_t now_us)
{
    struct raft_store *store = CONTAINER_OF(timer, struct raft_store, leaders.again);
    store->callbacks.snapshot_refused(store->callbacks.user, store->leaders.writer.description.index, now_us);
}

void store_transfers_init(struct raft_store *store)
{
    store->own.commit = store_operation_create(store);
    store->own.writer = (struct store_snapshot_writer){.snapshot = &store->snapshot, .name = "own.snapshot.tmp"};
    store->leaders.commit = store_operation_create(store);
    store->leaders.writer = (struct store_snapshot_writer){.snapshot = &store->snapshot, .name = "leader.snapshot.tmp"};
    store->leaders.again_us = SNAPSHOT_AGAIN_LEAST_US;
    env_timer_init(&store->leaders.again, on_snapshot_again);
}

void store_transfers_close(struct raft_store *store)
{
    env_timer_clear(store->env, &store->leaders.again);
    store_operation_forget(store->own.commit);
    store_operation_forget(store->leaders.commit);
    store_snapshot_abandon(&store->own.writer);
    store_snapshot_abandon(&store->leaders.writer);
}
