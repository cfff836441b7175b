/* Reads the log of a new office into its core, as a consumer would. See coordinator_shell.h. */
#include "broker/coordinators/runtime/shell_internal.h"

#include "common/assert.h"
#include "common/checked.h"

#define LOAD_BYTES       (1 << 20) /* read and replayed in one turn: a few milliseconds */
#define LOAD_WAIT_MS     500
#define LOAD_AGAIN_US    10000
#define SNAPPY_AGAIN_US  1000000
#define DECOMPRESSED_MAX (64 << 20)
#define NEXT_TURN        0 /* a time in the past: the timer fires in the next turn of the loop, never in the one that sets it */

static void load_later(struct office *office, int64_t now_us)
{
    env_timer_set(office->shell->env, &office->load_again, now_us + LOAD_AGAIN_US);
}

static void finish_loading(struct office *office, int64_t now_us)
{
    office->is_serving = true;
    office->shell->binding->loaded(office, now_us);
}

/* Returns false without libsnappy. To skip such a batch would bring back old offsets, and forget transactions. */
static bool replay_coordinator_batch(struct office *office, const struct record_batch *batch, int64_t now_us)
{
    const struct shell_binding *binding = office->shell->binding;
    struct record_iterator it;
    struct record record;
    struct txn_marker marker;
    if (record_batch_is_control(batch)) {
        if (binding->replay_marker && record_batch_read_marker(batch, &marker))
            binding->replay_marker(office, batch->producer_id, marker.is_abort, now_us);
        return true;
    }
    enum err err = record_iterator_init(&it, batch, DECOMPRESSED_MAX);
    while (!err && record_iterator_next(&it, &record))
        if (!slice_is_null(record.key)) binding->replay(office, batch, &record, now_us);
    record_iterator_deinit(&it);
    if (err == ERR_NO_SNAPPY) return false;
    office->unreadable_count += err != ERR_OK;
    return true;
}

/* This and the next return false if they have stopped at a batch that needs libsnappy. */
static bool replay(struct office *office, struct slice bytes, int64_t now_us)
{
    struct record_batch batch;
    while (record_batch_parse(bytes, &batch) == ERR_OK) {
        if (record_batch_last_offset(&batch) >= office->position.offset) {
            if (!replay_coordinator_batch(office, &batch, now_us)) return false;
            office->position.offset = record_batch_next_offset(&batch);
        }
        bytes = slice_make(bytes.p + record_batch_size(&batch), bytes.n - record_batch_size(&batch));
    }
    return true;
}

static bool replay_pieces(struct office *office, const struct fetch_result *result, int64_t now_us)
{
    struct buf *whole = buf_create((size_t)result->bytes);
    size_t at = 0;
    for (size_t i = 0; i < result->piece_count; i++) {
        const struct env_piece *piece = &result->pieces[i];
        ASSERT(piece->buf != NULL); /* the fetch asked for memory, not for ranges of a file (is_in_memory) */
        memcpy(whole->data + at, piece->buf->data + piece->position, (size_t)piece->length);
        at += (size_t)piece->length;
    }
    bool is_whole = replay(office, slice_make(whole->data, at), now_us);
    buf_unref(whole);
    return is_whole;
}

/* The load may have read a value whose tombstone is removed before the load gets there. That takes a cleaning that passes the tombstone,
 * and then another one. So the load begins again after the first. This ends, because nothing is appended meanwhile. */
static void reload_if_cleaned(struct office *office, int64_t read_from, int64_t now_us)
{
    struct coordinator_shell *shell = office->shell;
    struct replica_info info;
    if (!replica_manager_info(shell->replicas, office->topic_id, office->partition, &info)) return;
    if (info.cleaned_end <= max_i64(office->cleaned_end, read_from)) return;
    env_mark(shell->env, "groups: a cleaning overtook the load");
    shell->binding->close(office, now_us);
    memset(office->core, 0, shell->binding->core_size);
    shell->binding->open(office);
    office->unreadable_count = 0;
    office->end_offset = NO_OFFSET;
}

static void on_coordinator_fetched(struct replica_fetch *fetch, int64_t now_us)
{
    struct office *office = CONTAINER_OF(fetch, struct office, fetch);
    const struct fetch_result *result = fetch->result_count == 1 ? &fetch->results[0] : NULL;
    enum kafka_error error = result ? result->error : fetch->error;
    int64_t log_start = result ? result->log_start_offset : NO_OFFSET;
    const int64_t before = office->position.offset;
    office->is_fetching = false;
    bool lacks_snappy = result && result->bytes > 0 && !replay_pieces(office, result, now_us);
    replica_manager_release_fetch(fetch);
    if (error == KAFKA_OFFSET_OUT_OF_RANGE && log_start > office->position.offset) office->position.offset = log_start;
    reload_if_cleaned(office, before, now_us);
    if (lacks_snappy)
        env_timer_set(office->shell->env, &office->load_again, now_us + SNAPPY_AGAIN_US);
    else if (error == KAFKA_NONE && office->position.offset > before)
        env_timer_set(office->shell->env, &office->load_again, NEXT_TURN); /* so that the loop serves others in between */
    else
        load_later(office, now_us); /* an error, or the high watermark has not reached the next records yet */
}

static void fetch_more(struct office *office)
{
    office->is_fetching = true;
    office->fetch = (struct replica_fetch){.replica_id = -1,
                                           .replica_epoch = -1,
                                           .max_wait_ms = LOAD_WAIT_MS,
                                           .min_bytes = 1,
                                           .max_bytes = LOAD_BYTES,
                                           .is_in_memory = true,
                                           .session_epoch = FETCH_EPOCH_FINAL,
                                           .partitions = &office->position,
                                           .partition_count = 1,
                                           .done = on_coordinator_fetched};
    replica_manager_fetch(office->shell->replicas, &office->fetch);
}

/* Notes where the log ends as the epoch begins. Returns false if the replica is not leader of this epoch yet. */
static bool find_end(struct office *office)
{
    struct replica_info info;
    if (office->end_offset != NO_OFFSET) return true;
    if (!replica_manager_info(office->shell->replicas, office->topic_id, office->partition, &info)) return false;
    if (info.role != PARTITION_LEADER || info.leader_epoch != office->leader_epoch) return false;
    office->end_offset = info.log_end;
    office->log_bytes = info.size_bytes;
    office->cleaned_end = info.cleaned_end;
    office->position.offset = info.log_start;
    return true;
}

/* Whether no other broker can still answer for this partition. If one can, asks the controller for news. */
static bool is_coordinator_handed_over(const struct office *office, int64_t now_us)
{
    const struct coordinator_shell *shell = office->shell;
    if (lease_is_handed_over(controller_channel_lease(shell->controller), &shell->handovers[office->partition], now_us)) return true;
    controller_channel_ask(shell->controller);
    return false;
}

static void load_coordinator(struct office *office, int64_t now_us)
{
    ASSERT(!office->is_fetching);
    if (!find_end(office))
        load_later(office, now_us);
    else if (office->position.offset < office->end_offset)
        fetch_more(office);
    else if (is_coordinator_handed_over(office, now_us))
        finish_loading(office, now_us);
    else
        load_later(office, now_us);
}

static void on_load_again(struct env_timer *timer, int64_t now_us)
{
    load_coordinator(CONTAINER_OF(timer, struct office, load_again), now_us);
}

void office_begin_loading(struct office *office, int64_t now_us)
{
    office->end_offset = NO_OFFSET;
    office->began_us = now_us;
    office->position = (struct fetch_position){.target = {.topic_id = office->topic_id, .partition = office->partition},
                                               .current_leader_epoch = office->leader_epoch,
                                               .last_fetched_epoch = -1,
                                               .log_start = -1,
                                               .bytes_max = LOAD_BYTES};
    env_timer_init(&office->load_again, on_load_again);
    office->shell->binding->open(office);
    load_coordinator(office, now_us);
}

void office_end_loading(struct office *office)
{
    env_timer_clear(office->shell->env, &office->load_again);
    if (office->is_fetching) replica_manager_abandon_fetch(&office->fetch);
}
