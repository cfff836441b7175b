/* Appending. The batches of one call are collected in groups. Each group is one write at the end of the active segment.
 *
 * The state of the producers is changed before the write, because a batch may continue another one of the same group. If the write finds
 * the disk full, the log is cut back to its last good batch, and the state of the producers is restored. */
#include "broker/storage/log/log_internal.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define GROUP_BATCHES_MAX 32

struct group {
    struct slice slices[GROUP_BATCHES_MAX];
    struct record_batch heads[GROUP_BATCHES_MAX];
    struct buf *bufs[GROUP_BATCHES_MAX];
    struct plog_batch *batches[GROUP_BATCHES_MAX]; /* of the caller; NULL on a follower */
    struct producer_undo undos[GROUP_BATCHES_MAX];
    struct ended_txn ended[GROUP_BATCHES_MAX];
    uint32_t count, ended_count, undo_count;
    int64_t bytes;
    int64_t next_offset;
    int64_t wall_ms; /* when the call began */
    bool is_first_copy; /* in this cluster: the log is the leader's */
};

static void group_begin(struct plog *log, struct group *group)
{
    group->count = group->ended_count = group->undo_count = 0;
    group->bytes = 0;
    group->next_offset = plog_end(log);
}

/* Begins the first group of a call. All batches of the call get the same time. */
static void group_begin_call(struct plog *log, struct group *group, bool is_first_copy)
{
    group->is_first_copy = is_first_copy;
    group->wall_ms = env_wall_ms(log->shared->env);
    group_begin(log, group);
}

static void group_add(struct plog *log, struct group *group, const struct record_batch *head, struct buf *buf, struct plog_batch *batch)
{
    struct producer_event event;
    ASSERT(group->count < GROUP_BATCHES_MAX && head->base_offset >= group->next_offset);
    if (plog_producer_event(head, &event)) {
        if (batch) event.origin = batch->origin;
        if (event.is_transactional) log->transactional_end = record_batch_next_offset(head);
        producer_state_prepare_undo(&log->producers, event.producer_id, &group->undos[group->undo_count++]);
        struct ended_txn ended = producer_state_append(&log->producers, &event, plog_producer_time_us(log));
        if (ended.first_offset >= 0) group->ended[group->ended_count++] = ended;
    }
    group->slices[group->count] = head->bytes;
    group->heads[group->count] = *head;
    group->bufs[group->count] = buf;
    group->batches[group->count] = batch;
    group->count++;
    group->bytes += (int64_t)record_batch_size(head);
    group->next_offset = record_batch_next_offset(head);
}

/* ---- writing a group ----------------------------------------------------------------------------------------------- */

static void count_in(struct plog *log, struct segment *active, const struct record_batch *head, struct buf *buf)
{
    int64_t position = active->size;
    if (head->base_offset > plog_end(log)) tail_truncate(&log->tail, INT64_MIN); /* the tail has no gaps */
    if (record_batch_forgets_producers(head)) {
        producer_state_forget_all(&log->producers);
        plog_note_ending_batch(log, head);
    }
    segment_add(active, head, record_batch_size(head), log->config.index_interval_bytes);
    if (epoch_cache_assign(&log->epochs, head->partition_leader_epoch, head->base_offset)) plog_epochs_changed(log, head->base_offset);
    if (buf)
        tail_push(&log->tail, buf, (size_t)(head->bytes.p - buf->data), record_batch_size(head), head->base_offset,
                  record_batch_next_offset(head), active->base_offset, position);
}

/* The disk is full. A part of the group may be in the file after the last good batch: removes it. */
static enum err cut_back(struct plog *log, struct group *group)
{
    struct segment *active = plog_active(log);
    env_mark(log->shared->env, "log: a write found the disk full");
    while (group->undo_count > 0) producer_state_undo(&log->producers, &group->undos[--group->undo_count]);
    enum err err = active->file ? env_truncate(log->shared->env, active->file, active->size) : ERR_OK;
    /* XFS needs space even to cut nothing, if a reflink copy shares the last block. */
    int64_t size = -1;
    if (err == ERR_NO_SPACE && env_file_size(active->file, &size) == ERR_OK && size == active->size) err = ERR_OK;
    active->allocated = 0;
    /* The next flush must commit the file: an entry in the journal would not make this cut durable. */
    if (active->file) file_set_add_file(&log->unsynced, active->file);
    if (err) plog_fail(log, err);
    return err ? ERR_IO : ERR_NO_SPACE;
}

/* Notes the time of the group's newest record, by the monotonic clock. A record with a time in the future, or without a time, counts as
 * made now. */
static void note_age(struct segment *active, const struct group *group, int64_t now_us)
{
    int64_t newest_ms = -1;
    for (uint32_t i = 0; i < group->count; i++) newest_ms = max_i64(newest_ms, group->heads[i].max_timestamp);
    int64_t age_ms = newest_ms >= 0 ? max_i64(0, group->wall_ms - newest_ms) : 0;
    active->newest_us = max_i64(active->newest_us, now_us - age_ms * 1000);
    active->appended_us = now_us;
}

static enum err write_buffered(struct plog *log, struct env_file *file, const struct group *group)
{
    struct segment *active = plog_active(log);
    enum err err = log->is_failed ? ERR_IO : segment_reserve(active, group->bytes, log->config.segment_bytes);
    if (!err) err = env_pwritev(log->shared->env, file, group->slices, group->count, active->size);
    if (err) return err;
    if (log->has_late_flushes && log->transactional_end <= plog_end(log))
        plog_drop_fresh(log);
    else
        plog_keep_fresh(log, group->slices, group->count, (size_t)group->bytes);
    return ERR_OK;
}

enum err plog_note_arrival(struct plog *log, int64_t until_ms)
{
    if (until_ms <= plog_arrival_ms(log, plog_end(log) + 1)) return ERR_OK;
    enum err err = log->is_failed ? ERR_IO : plog_ensure_directory(log);
    if (!err) err = plog_write_arrival(log, until_ms);
    return err ? plog_check(log, err) : ERR_OK;
}

/* A batch is late if its timestamp does not tell when it has arrived. */
static enum err note_if_late(struct plog *log, int64_t timestamp_ms, int64_t now_ms)
{
    if (log->config.arrival_step_ms == 0 || timestamp_ms >= now_ms - plog_arrival_slack_ms(&log->config)) return ERR_OK;
    return now_ms <= plog_arrival_ms(log, plog_end(log) + 1) ? ERR_OK : plog_note_arrival(log, now_ms + log->config.arrival_step_ms);
}

static enum err group_write(struct plog *log, struct group *group)
{
    if (group->count == 0) return ERR_OK;
    struct env_file *file = NULL;
    enum err err = plog_open_active(log, &file);
    struct segment *active = plog_active(log);
    for (uint32_t i = 0; !err && group->is_first_copy && i < group->count; i++)
        err = note_if_late(log, group->heads[i].max_timestamp, group->wall_ms);
    log->unflushed_batches += group->count;
    if (log->has_late_flushes && !MUTANT("os_append_stays_in_memory")) plog_use_page_cache(log);
    if (!err && !plog_append_direct(log, group->slices, group->bufs, group->count, group->bytes)) err = write_buffered(log, file, group);
    if (err == ERR_NO_SPACE) return cut_back(log, group);
    if (err) return plog_check(log, err);
    for (uint32_t i = 0; i < group->count; i++) {
        count_in(log, active, &group->heads[i], group->is_first_copy ? group->bufs[i] : NULL);
        if (group->batches[i]) group->batches[i]->verdict = PLOG_APPENDED;
    }
    for (uint32_t i = 0; i < group->ended_count; i++) plog_note_ended_txn(log, group->ended[i]);
    note_age(active, group, env_now_us(log->shared->env));
    segment_mark_dirty(active, true);
    group_begin(log, group);
    return ERR_OK;
}

/* ---- rolling ------------------------------------------------------------------------------------------------------- */

static bool is_index_full(const struct plog *log, const struct segment *active)
{
    if (abort_entries_count(segment_aborts(active)) >= ABORTS_A_SEGMENT_MAX) return true;
    int64_t room = log->config.segment_index_bytes / OFFSET_INDEX_ENTRY_BYTES;
    return (int64_t)active->index.offset_count + GROUP_BATCHES_MAX >= max_i64(room, 2LL * GROUP_BATCHES_MAX);
}

/* Whether the segment was open for segment.ms. As in Kafka, this is the time from its first batch to this one, by their timestamps. If the
 * first batch has no timestamp, it is the time since this process created or opened the segment. That time counts for late records, too:
 * their timestamps may hardly move, and retention spares a segment that still gets records. */
static bool is_segment_over(const struct plog *log, const struct segment *active, int64_t first_ms, const struct record_batch *batch)
{
    int64_t open_ms = batch->max_timestamp - first_ms;
    if (first_ms < 0) open_ms = 0;
    if (first_ms < 0 || log->arrival_count > 0) open_ms = max_i64(open_ms, clock_age_ms(active->created_us, env_now_us(log->shared->env)));
    return open_ms > plog_segment_ms(log, active);
}

/* Whether the batch must go to a new segment, instead of the active one after the group. */
static bool must_roll(const struct plog *log, const struct group *group, const struct record_batch *batch, int64_t base_offset)
{
    const struct segment *active = plog_active(log);
    int64_t filled = active->size + group->bytes;
    if (filled == 0) return false;
    if (filled + (int64_t)record_batch_size(batch) > min_i64(log->config.segment_bytes, SEGMENT_POSITION_MAX)) return true;
    if (base_offset + batch->last_offset_delta - active->base_offset > SEGMENT_POSITION_MAX) return true;
    /* X-ENDING: such batches share their segment with the next records, so that retention does not take them before those. */
    bool has_only_ending = group->count == 0 && plog_before_ending(log, plog_end(log)) <= active->base_offset;
    if (has_only_ending || record_batch_forgets_producers(batch)) return !has_only_ending;
    int64_t first_ms = active->size ? active->first_timestamp_ms : group->heads[0].max_timestamp;
    return is_segment_over(log, active, first_ms, batch) || is_index_full(log, active);
}

/* Makes room for one more batch in the group and in the active segment. For this it may write the group and begin a new segment. */
static enum err make_room_in_segment(struct plog *log, struct group *group, const struct record_batch *batch, int64_t base_offset)
{
    bool rolls = must_roll(log, group, batch, base_offset);
    if (!rolls && group->count < GROUP_BATCHES_MAX) return ERR_OK;
    enum err err = group_write(log, group);
    return err || !rolls ? err : plog_roll(log);
}

/* ---- the leader ---------------------------------------------------------------------------------------------------- */

static enum plog_verdict check_producer(const struct plog *log, struct plog_batch *batch, const struct record_batch *head)
{
    struct producer_event event;
    const struct producer_batch *original = NULL;
    if (!plog_producer_event(head, &event)) return PLOG_APPENDED;
    event.origin = batch->origin;
    switch (producer_state_check(&log->producers, &event, &original)) {
    case PRODUCER_OK: return PLOG_APPENDED;
    case PRODUCER_OUT_OF_ORDER: return PLOG_OUT_OF_ORDER;
    case PRODUCER_OLD_EPOCH: return PLOG_OLD_PRODUCER_EPOCH;
    case PRODUCER_OLD_COORDINATOR: return PLOG_OLD_COORDINATOR;
    case PRODUCER_BAD_TXN_STATE: return PLOG_BAD_TXN_STATE;
    case PRODUCER_DUPLICATE: break;
    }
    batch->base_offset = original->last_offset - original->offset_delta;
    if (log->config.is_log_append_time) batch->append_time_ms = original->timestamp_ms;
    return PLOG_DUPLICATE;
}

static void stamp(struct plog *log, struct plog_batch *batch, int64_t base_offset, int32_t leader_epoch, int64_t now_ms)
{
    uint8_t *bytes = batch->buf->data + batch->at;
    record_batch_stamp(bytes, base_offset, leader_epoch);
    batch->base_offset = base_offset;
    if (!log->config.is_log_append_time || batch->size == RECORD_BATCH_HEADER) return; /* the gap of a restore has no time */
    record_batch_set_log_append_time(bytes, batch->size, now_ms);
    batch->append_time_ms = now_ms;
}

static void parse_whole(const struct plog_batch *batch, struct record_batch *head)
{
    enum err err = record_batch_parse(slice_make(batch->buf->data + batch->at, batch->size), head);
    ASSERT(err == ERR_OK && record_batch_size(head) == batch->size);
    ASSERT(head->last_offset_delta >= 0);
}

static enum err lead_one(struct plog *log, struct group *group, struct plog_batch *batch, int32_t leader_epoch)
{
    struct record_batch head;
    parse_whole(batch, &head);
    if ((int64_t)batch->size > log->config.segment_bytes && !batch->is_restored) {
        batch->verdict = PLOG_TOO_LARGE;
        return ERR_OK;
    }
    if (batch->condition.is_set && batch->condition.offset != group->next_offset && !MUTANT("append_ignores_offset")) {
        batch->verdict = PLOG_MISPLACED;
        return ERR_OK;
    }
    batch->verdict = check_producer(log, batch, &head);
    if (batch->verdict != PLOG_APPENDED) return ERR_OK;
    batch->verdict = PLOG_FAILED; /* until it is written */
    enum err err = make_room_in_segment(log, group, &head, group->next_offset);
    if (err) return err;
    stamp(log, batch, group->next_offset, leader_epoch, group->wall_ms);
    parse_whole(batch, &head);
    group_add(log, group, &head, batch->buf, batch);
    return ERR_OK;
}

enum err plog_append_leader(struct plog *log, struct plog_batch *batches, size_t count, int32_t leader_epoch)
{
    ASSERT(!plog_is_busy(log) && !log->is_deleted);
    ASSERT(leader_epoch >= epoch_cache_last(&log->epochs));
    struct group group NOT_ZEROED;
    for (size_t i = 0; i < count; i++) {
        if (batches[i].skips_flush && !MUTANT("acks_one_stays_in_memory")) plog_use_page_cache(log);
        batches[i].verdict = PLOG_FAILED;
        batches[i].base_offset = batches[i].append_time_ms = -1;
    }
    enum err err = log->is_failed ? ERR_IO : ERR_OK;
    group_begin_call(log, &group, true);
    for (size_t i = 0; !err && i < count; i++) err = lead_one(log, &group, &batches[i], leader_epoch);
    if (!err) err = group_write(log, &group);
    /* A batch may be a duplicate of another one in this call. If that was not written, the duplicate has failed, too. */
    for (size_t i = 0; err && i < count; i++) {
        if (batches[i].verdict == PLOG_DUPLICATE && batches[i].base_offset >= plog_end(log)) batches[i].verdict = PLOG_FAILED;
        if (batches[i].verdict == PLOG_FAILED) batches[i].base_offset = -1;
    }
    plog_invariants(log);
    return err;
}

void plog_expect_late_flushes(struct plog *log, bool are_late) { log->has_late_flushes = are_late; }
int64_t plog_transactional_end(const struct plog *log) { return log->transactional_end; }

/* ---- the follower -------------------------------------------------------------------------------------------------- */

/* The least plog_gaps_end() of a leader that has this batch, if compaction has removed records before it or in it. Otherwise 0. */
static int64_t needed_gaps_end(const struct group *group, const struct record_batch *head)
{
    if (record_batch_is_thinned(head) && head->base_offset == group->next_offset) return head->base_offset + 1;
    return head->base_offset > group->next_offset ? head->base_offset : 0;
}

/* Whether the batch continues the log (L-ORDER, L-EPOCH). It may follow a gap that compaction has left in the leader's log. */
static bool continues(const struct plog *log, const struct group *group, const struct record_batch *head, int32_t max_epoch)
{
    int32_t last_epoch = group->count ? group->heads[group->count - 1].partition_leader_epoch : epoch_cache_last(&log->epochs);
    if (head->last_offset_delta < 0 || head->base_offset > INT64_MAX - head->last_offset_delta - 1) return false;
    if (head->partition_leader_epoch < max_i32(last_epoch, 0) || head->partition_leader_epoch > max_epoch) return false;
    if (head->base_offset < group->next_offset || needed_gaps_end(group, head) > plog_allowed_gaps_end(log)) return false;
    return record_batch_last_offset(head) - group->next_offset <= SEGMENT_POSITION_MAX;
}

/* Replaces the only segment of an empty log by one that begins at `base_offset`. A log that has failed leaves its files as they are. */
static enum err rebase(struct plog *log, int64_t base_offset)
{
    struct segment *empty = plog_active(log);
    struct env_file *file = NULL;
    bool has_file = log->has_directory && !log->is_failed;
    ASSERT(log->segment_count == 1 && empty->size == 0);
    enum err err = has_file ? plog_unlink_records(log, removal_without_loss(log->shared->env), empty->base_offset, ".log") : ERR_OK;
    if (err) return plog_check(log, err);
    segment_destroy(empty);
    log->segment_count = 0;
    (void)plog_push_segment(log, base_offset);
    plog_count_segments(log);
    return has_file ? plog_open_active(log, &file) : ERR_OK;
}

/* After DeleteRecords the leader's log start can lie inside a batch. A new follower gets that batch whole, so its segment must begin before
 * the log start. */
static enum err rebase_for_first(struct plog *log, struct group *group, const struct record_batch *head)
{
    bool is_empty = log->segment_count == 1 && plog_active(log)->size == 0 && group->count == 0;
    bool contains_end = head->base_offset >= 0 && head->base_offset < plog_end(log) && head->last_offset_delta >= 0 &&
                        head->last_offset_delta >= plog_end(log) - head->base_offset;
    if (!is_empty || !contains_end) return ERR_OK;
    enum err err = log->has_directory ? plog_check(log, plog_limit_recovery(log, head->base_offset)) : ERR_OK;
    if (!err) err = rebase(log, head->base_offset);
    group_begin(log, group);
    return err;
}

static enum err follow_one(struct plog *log, struct group *group, struct buf *buf, const struct record_batch *head, int32_t max_epoch)
{
    enum err err = rebase_for_first(log, group, head);
    if (err) return err;
    if (!continues(log, group, head, max_epoch) || !record_batch_is_crc_valid(head)) return ERR_CORRUPT;
    err = make_room_in_segment(log, group, head, head->base_offset);
    if (err) return err;
    group_add(log, group, head, buf, NULL);
    return record_batch_forgets_producers(head) ? group_write(log, group) : ERR_OK; /* later producers must stay */
}

static enum err append_stamped(struct plog *log, struct buf *buf, size_t at, size_t size, int32_t max_epoch, bool is_first_copy,
                               struct plog_follower_append *out)
{
    ASSERT(!plog_is_busy(log) && !log->is_deleted);
    ASSERT(at + size <= buf->size);
    struct group group NOT_ZEROED;
    int64_t end_before = plog_end(log), size_before = plog_size(log);
    struct slice left = slice_make(buf->data + at, size);
    enum err err = log->is_failed ? ERR_IO : ERR_OK;
    *out = (struct plog_follower_append){.first_offset = end_before};
    group_begin_call(log, &group, is_first_copy);
    /* A follower keeps nothing in the tail, because hardly anybody reads the newest batches of a follower. The leader's answer is freed at
     * once, and the next one gets memory that is still in the processor's cache. Batches in the tail from the time as leader must go,
     * because a gap would follow them. */
    if (!is_first_copy) tail_truncate(&log->tail, INT64_MIN);
    while (!err) {
        struct record_batch head;
        err = record_batch_parse(left, &head);
        if (err) break;
        err = follow_one(log, &group, buf, &head, max_epoch);
        bool is_compacted = err == ERR_CORRUPT && needed_gaps_end(&group, &head) > plog_allowed_gaps_end(log);
        if (is_compacted && record_batch_is_crc_valid(&head)) out->gap_end = needed_gaps_end(&group, &head);
        out->is_epoch_older = err == ERR_CORRUPT && head.partition_leader_epoch < epoch_cache_last(&log->epochs);
        if (!err) left = slice_make(left.p + record_batch_size(&head), left.n - record_batch_size(&head));
    }
    /* ERR_AGAIN: the rest of the answer is no whole batch. After a bad batch the good ones before it are still written. */
    if (err == ERR_AGAIN || err == ERR_CORRUPT) {
        enum err written = group_write(log, &group);
        err = written ? written : err == ERR_AGAIN ? ERR_OK : err;
    }
    if (plog_active(log)->size == 0 && plog_end(log) < log->start) {
        enum err rebased = rebase(log, log->start);
        err = rebased ? rebased : err;
    }
    out->bytes = plog_size(log) - size_before;
    plog_invariants(log);
    return err;
}

enum err plog_append_follower(struct plog *log, struct buf *buf, size_t at, size_t size, int32_t max_epoch,
                              struct plog_follower_append *out)
{
    return append_stamped(log, buf, at, size, max_epoch, false, out);
}

enum err plog_append_linked(struct plog *log, struct buf *buf, size_t at, size_t size, int32_t max_epoch, struct plog_follower_append *out)
{
    return append_stamped(log, buf, at, size, max_epoch, true, out);
}
