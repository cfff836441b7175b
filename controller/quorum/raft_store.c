#include "common/array.h"
#include "common/assert.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/quorum/raft_store_internal.h"

#include <inttypes.h>
#include <stdio.h>

#define RETRY_US   ((struct backoff){100000, 5000000}) /* how long a volume may have space again before the log uses it */
#define RESERVE_US 10000000                            /* before another attempt to reserve space */

struct operation *store_operation_create(struct raft_store *store)
{
    struct operation *operation = mem_alloc(sizeof *operation);
    operation->store = store;
    return operation;
}

static void on_operation_dropped(struct env_op *op)
{
    struct operation *operation = CONTAINER_OF(op, struct operation, op);
    operation->is_under_way = false;
    if (!operation->store) mem_free(operation);
}

void store_operation_begin(struct operation *operation, void (*done)(struct env_op *op, enum err err, int64_t now_us))
{
    ASSERT(!operation->is_under_way);
    operation->is_under_way = true;
    operation->op.done = done;
    operation->op.dropped = on_operation_dropped;
}

struct raft_store *store_operation_end(struct env_op *op)
{
    struct operation *operation = CONTAINER_OF(op, struct operation, op);
    struct raft_store *store = operation->store;
    operation->is_under_way = false;
    if (!store) mem_free(operation);
    return store && !store->has_failed ? store : NULL;
}

void store_operation_forget(struct operation *operation)
{
    operation->store = NULL;
    if (!operation->is_under_way) mem_free(operation);
}

void raft_store_fail(struct raft_store *store, enum err err, const char *what, int64_t now_us)
{
    if (store->has_failed) return;
    store->has_failed = true;
    log_line(env_logger(store->env), LOG_ERROR, "raft", "%s: %s failed: %s", store->directory, what, err_text(err));
    store->callbacks.failed(store->callbacks.user, err, what, now_us);
}

/* What recovery has read may be only in the page cache: a killed process leaves it there, and a power cut then takes it away. So it is made
 * durable before any of it is called durable. */
enum err raft_store_settle(struct raft_store *store)
{
    const char *directory = store->directory;
    size_t count = 0;
    bool has_new_names = false;
    struct env_file **files = mem_calloc(2 * store_log_segment_count(&store->log) + 2, sizeof(struct env_file *));
    (void)store_log_dirty(&store->log, files, &has_new_names);
    files[count++] = store->state.file;
    if (store->snapshot.file) files[count++] = store->snapshot.file;
    LIST_FOR_EACH (&store->log.segments, node) files[count++] = CONTAINER_OF(node, struct log_segment, node)->file;
    enum err err = env_commit_wait(store->env, files, count, &directory, 1);
    mem_free(files);
    if (err != ERR_OK) {
        log_line(env_logger(store->env), LOG_ERROR, "raft", "cannot make %s durable: %s", store->directory, err_text(err));
        return err;
    }
    if (store->state.identity.is_new) store_state_durable(&store->state);
    store->state.identity.is_new = false;
    store_log_durable(&store->log);
    return ERR_OK;
}

/* ---- a full volume --------------------------------------------------------------------------------------------------- */

int64_t store_free_bytes(const struct raft_store *store)
{
    int64_t left = 0, total = 0;
    return env_space(store->env, store->directory, &left, &total) == ERR_OK ? left : -1;
}

/* One line when the space runs out, one when there is some again, and one between them when the reserve is used up. */
static void tell_space(struct raft_store *store)
{
    const struct logger *logger = env_logger(store->env);
    if (store->log.is_on_reserve && !store->has_told_full) {
        log_line(logger, LOG_WARN, "raft",
                 "the volume of %s is full (%" PRId64 " bytes free): the metadata log continues in the %d MB that it had reserved; delete "
                 "topics, shorten their retention or enlarge the volume",
                 store->directory, store_free_bytes(store), RESERVE_BYTES >> 20);
        store->has_told_full = true;
    } else if (store->has_told_full && !store->log.is_on_reserve && !store->is_full) {
        log_line(logger, LOG_INFO, "raft", "%s takes writes again (%" PRId64 " bytes free): the metadata log continues", store->directory,
                 store_free_bytes(store));
        store->has_told_full = false;
    }
}

static void tell_waiting(const struct raft_store *store, enum err err)
{
    const char *directory = store->directory, *consequence = "this node confirms no change of the metadata and leads no quorum";
    if (err == ERR_LIMIT)
        log_line(
            env_logger(store->env), LOG_ERROR, "raft",
            "no file can be created in %s: this process has no file descriptor left. Until one is free %s; raise the limit (ulimit -n), or "
            "lower max.connections",
            directory, consequence);
    else
        log_line(env_logger(store->env), LOG_ERROR, "raft",
                 "the volume of %s is full (%" PRId64
                 " bytes free), also what was reserved for the metadata log: until there is space %s; delete "
                 "topics, shorten their retention or enlarge the volume",
                 directory, store_free_bytes(store), consequence);
}

/* Waits for space, or for a file descriptor. */
static void wait_and_retry(struct raft_store *store, enum err err, int64_t now_us)
{
    store->is_waiting = true;
    env_timer_set(store->env, &store->retry, now_us + store->retry_us);
    store->retry_us = backoff_next(RETRY_US, store->retry_us);
    if (store->is_full) return;
    store->is_full = store->has_told_full = true;
    tell_waiting(store, err);
    store->callbacks.full(store->callbacks.user, true, now_us);
}

static void on_retry(struct env_timer *timer, int64_t)
{
    struct raft_store *store = CONTAINER_OF(timer, struct raft_store, retry);
    store->is_waiting = false;
    raft_store_flush(store);
}

static void keep_reserve(struct raft_store *store, int64_t now_us)
{
    if (now_us < store->reserve_us) return;
    if (!store_log_keep_reserve(&store->log)) store->reserve_us = now_us + RESERVE_US;
    tell_space(store);
}

/* ---- opening --------------------------------------------------------------------------------------------------------- */

/* A crash may take the hard state of a term and leave entries of it. They were never acknowledged, and neither was a vote in that term. */
static void raise_term(struct raft_store_recovered *recovered)
{
    struct raft_recovered *raft = &recovered->raft;
    int64_t last_term = raft->count ? raft->entries[raft->count - 1].term : raft->snapshot.term;
    if (last_term <= raft->hard_state.term) return;
    raft->hard_state.term = last_term;
    raft->hard_state.vote = RAFT_NO_MEMBER;
}

/* Refuses a log without the id of its cluster. Then only the file quorum-state was lost, and this node may have voted without remembering
 * it. There is one harmless case: the first entries may have been written together with the id, and power failed when only the log had
 * reached the disk. Then nothing was acknowledged. */
static enum err check_store_together(struct raft_store *store, struct raft_store_recovered *recovered)
{
    bool has_log = recovered->raft.count > 0 || recovered->raft.snapshot.index > 0;
    if (!has_log || !uuid_is_zero(recovered->raft.hard_state.cluster_id)) return ERR_OK;
    bool is_first_write = !store->state.identity.is_new && recovered->raft.snapshot.index == 0 && store->log.known_durable == 0;
    if (is_first_write) {
        for (int64_t i = 0; i < recovered->raft.count; i++) buf_unref(recovered->raft.entries[i].bytes);
        recovered->raft.count = 0;
        store_log_clear(&store->log);
        return ERR_OK;
    }
    log_line(env_logger(store->env), LOG_ERROR, "raft",
             "%s holds a log but quorum-state is new or older than it: empty the directory, and the node catches up from the others",
             store->directory);
    return ERR_CORRUPT;
}

static enum err recover_raft_store(struct raft_store *store, int32_t node_id, struct uuid proposed_cluster_id,
                                   struct raft_store_recovered *recovered)
{
    struct raft_entry *entries = NULL;
    enum err err = env_mkdir_durable(store->env, store->directory);
    if (err != ERR_OK) {
        log_line(env_logger(store->env), LOG_ERROR, "raft", "cannot create %s: %s", store->directory, err_text(err));
        return err;
    }
    err = store_state_open(&store->state, store->env, store->directory, node_id, proposed_cluster_id, &recovered->raft.hard_state);
    if (err != ERR_OK) return err;
    store_state_read_history(&store->state, &recovered->raft.committed);
    store->noted_index = term_history_last(&recovered->raft.committed).last;
    err = store_snapshot_open(&store->snapshot, store->env, store->directory, &recovered->snapshot_bytes);
    if (err == ERR_OK)
        err = store_log_open(&store->log, store->env, store->directory, &store->snapshot.current, &entries, &recovered->raft.first_index,
                             &recovered->raft.count);
    recovered->raft.entries = entries;
    recovered->raft.snapshot = store->snapshot.current;
    recovered->identity = store->state.identity;
    if (err == ERR_OK) err = check_store_together(store, recovered);
    if (err == ERR_OK) raise_term(recovered);
    bool must_settle = !store->state.identity.is_new && !MUTANT("recovered_without_commit");
    return err == ERR_OK && must_settle ? raft_store_settle(store) : err;
}

static void drop_entries(struct pending *pending, size_t keep)
{
    for (size_t i = keep; i < pending->count; i++) buf_unref(pending->entries[i].bytes);
    pending->count = keep;
}

void raft_store_close(struct raft_store *store)
{
    env_timer_clear(store->env, &store->retry);
    drop_entries(&store->pending, 0);
    mem_free(store->pending.entries);
    store_operation_forget(store->commit);
    store_transfers_close(store);
    store_log_close(&store->log);
    store_snapshot_close(&store->snapshot);
    store_state_close(&store->state);
    mem_free(store);
}

enum err raft_store_open(struct env *env, const char *directory, int32_t node_id, struct uuid proposed_cluster_id,
                         const struct raft_store_callbacks *callbacks, struct raft_store **out, struct raft_store_recovered *recovered)
{
    struct raft_store *store = mem_alloc(sizeof *store);
    *recovered = (struct raft_store_recovered){.raft.hard_state.vote = RAFT_NO_MEMBER};
    *out = NULL;
    store->env = env;
    store->callbacks = *callbacks;
    store->retry_us = RETRY_US.first;
    store_log_init(&store->log);
    env_timer_init(&store->retry, on_retry);
    store->commit = store_operation_create(store);
    store_transfers_init(store);
    (void)snprintf(store->directory, sizeof store->directory, "%s", directory);
    enum err err = recover_raft_store(store, node_id, proposed_cluster_id, recovered);
    if (err == ERR_OK) {
        *out = store;
        return ERR_OK;
    }
    raft_store_forget(recovered);
    raft_store_close(store);
    return err;
}

void raft_store_forget(struct raft_store_recovered *recovered)
{
    for (int64_t i = 0; recovered->raft.entries && i < recovered->raft.count; i++) buf_unref(recovered->raft.entries[i].bytes);
    mem_free(recovered->raft.entries);
    buf_unref(recovered->snapshot_bytes);
    *recovered = (struct raft_store_recovered){.raft.hard_state.vote = RAFT_NO_MEMBER};
}

/* ---- queueing -------------------------------------------------------------------------------------------------------- */

static void queue_truncation(struct raft_store *store, int64_t from)
{
    struct pending *pending = &store->pending;
    size_t keep = pending->count;
    while (keep > 0 && pending->entries[keep - 1].index >= from) keep--;
    drop_entries(pending, keep);
    if (from < store->log.next_index && !pending->restart_after)
        pending->truncate_from = pending->truncate_from ? min_i64(pending->truncate_from, from) : from;
}

static void queue_entry(struct pending *pending, int64_t index, const struct raft_entry *entry)
{
    ASSERT(pending->count == 0 || pending->entries[pending->count - 1].index + 1 == index);
    ARRAY_GROW(pending->entries, pending->count, pending->capacity, 64);
    pending->entries[pending->count++] = (struct log_entry){index, entry->term, entry->type, buf_ref(entry->bytes)};
}

void raft_store_write(struct raft_store *store, const struct raft *raft, const struct raft_actions *actions)
{
    struct pending *pending = &store->pending;
    if (actions->persist.directory_id) store->state.identity.directory_id = *actions->persist.directory_id;
    if (actions->persist.hard_state) {
        pending->has_hard_state = true;
        pending->hard_state = *actions->persist.hard_state;
    }
    if (actions->persist.restart_after) {
        drop_entries(pending, 0);
        pending->truncate_from = 0;
        pending->restart_after = actions->persist.restart_after;
    }
    if (actions->persist.truncate_from) queue_truncation(store, actions->persist.truncate_from);
    for (int64_t i = actions->persist.append_from; i <= actions->persist.append_to; i++) queue_entry(pending, i, raft_entry_at(raft, i));
    /* A step that asks for nothing leaves nothing to commit. Otherwise each completion would ask for the next commit. */
    if (actions->write == store->last_write) return;
    ASSERT(actions->write == store->last_write + 1);
    pending->write = store->last_write = actions->write;
}

/* ---- committing ------------------------------------------------------------------------------------------------------ */

static void on_store_committed(struct env_op *op, enum err err, int64_t now_us)
{
    struct raft_store *store = store_operation_end(op);
    if (!store) return;
    uint64_t write = store->write_under_way;
    ASSERT(write > 0);
    store->write_under_way = 0;
    if (err != ERR_OK) {
        raft_store_fail(store, err, "making the metadata log durable", now_us);
        return;
    }
    if (store->has_state_under_way) store_state_durable(&store->state);
    store_log_durable(&store->log);
    keep_reserve(store, now_us);
    store->callbacks.durable(store->callbacks.user, write, now_us);
    /* The owner flushes again at the end of its turn. */
}

/* What is written leaves `pending`, so that after ERR_NO_SPACE it goes on from there. The hard state is written again, as it may change. */
static enum err write_pending(struct raft_store *store)
{
    struct pending *pending = &store->pending;
    enum err err = ERR_OK;
    if (pending->has_hard_state) err = store_state_write(&store->state, &pending->hard_state);
    if (err == ERR_OK && pending->restart_after) {
        err = store_log_restart(&store->log, pending->restart_after);
        if (err == ERR_OK) pending->restart_after = 0;
    }
    if (err == ERR_OK && pending->truncate_from) {
        err = store_log_truncate(&store->log, pending->truncate_from);
        if (err == ERR_OK) pending->truncate_from = 0;
    }
    if (err == ERR_OK && pending->count) err = store_log_append(&store->log, pending->entries, pending->count);
    if (err == ERR_OK) drop_entries(pending, 0);
    return err;
}

static void begin_commit(struct raft_store *store)
{
    const char *directory = store->directory;
    struct env_file **files = mem_calloc(store_log_segment_count(&store->log) + 1, sizeof(struct env_file *));
    bool has_new_names = false;
    size_t count = store_log_dirty(&store->log, files, &has_new_names);
    store->has_state_under_way = store->pending.has_hard_state || store->state.identity.is_new;
    if (store->has_state_under_way) files[count++] = store->state.file;
    has_new_names |= store->state.identity.is_new;
    store->state.identity.is_new = store->pending.has_hard_state = false;
    store->write_under_way = store->pending.write;
    store->pending.write = 0;
    store_operation_begin(store->commit, on_store_committed);
    env_commit(store->env, &store->commit->op, files, count, &directory, has_new_names ? 1 : 0);
    mem_free(files);
}

void raft_store_flush(struct raft_store *store)
{
    int64_t now_us = env_now_us(store->env);
    if (store->has_failed || store->write_under_way || store->pending.write == 0 || store->is_waiting) return;
    enum err err = write_pending(store);
    if (store_log_is_passing(err) && !MUTANT("full_disk_is_final")) {
        wait_and_retry(store, err, now_us);
        return;
    }
    if (err != ERR_OK) {
        raft_store_fail(store, err, "writing the metadata log", now_us);
        return;
    }
    begin_commit(store);
    bool was_full = store->is_full;
    store->is_full = false;
    store->retry_us = RETRY_US.first;
    tell_space(store);
    if (was_full) store->callbacks.full(store->callbacks.user, false, now_us);
}

void raft_store_note_committed(struct raft_store *store, const struct term_history *history)
{
    int64_t index = term_history_last(history).last;
    if (index == store->noted_index || store->has_failed || MUTANT("restart_forgets_commits")) return;
    store->noted_index = index;
    store_state_write_history(&store->state, history);
}

const char *raft_store_directory(const struct raft_store *store) { return store->directory; }

void raft_store_compact(struct raft_store *store, int64_t index) { store_log_compact(&store->log, index); }
