#include "broker/storage/compaction/compaction.h"

#include "broker/storage/compaction/key_map.h"
#include "broker/storage/compaction/txn_outcomes.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdlib.h>

#define OUTCOMES_SHARE 16 /* transactions take at most this part of the memory */
#define RUN_RECORDS    16 /* so many keys are hashed before the first of them is looked up */

/* A batch or an epoch that a producer's state is made of. */
struct anchor {
    int64_t producer_id;
    int64_t value; /* the last offset of the batch, or -1 - epoch */
};

/* Some records of a batch. */
struct record_run {
    struct record_iterator it;
    int32_t last_delta;
    bool is_misnumbered;
    size_t count;
    struct run_record {
        struct record record;
        struct slice bytes;
        struct key_slot hash;
    } records[RUN_RECORDS];
};

struct compaction {
    struct compaction_rules rules;
    struct compaction_result result;
    enum compaction_pass pass;
    struct key_map keys;
    int64_t learned_end; /* the keys below it are in the map */
    struct txn_outcomes outcomes;
    bool needs_outcomes, has_outcomes;
    struct anchor *anchors;
    size_t anchor_count, anchor_capacity;
    struct record_run run;
    /* Of the filter. */
    int32_t leader_epoch;     /* of the last batch */
    struct map unfinished;    /* ids of producers of whose current transaction a batch was kept */
    struct writer kept_bytes; /* records of the current batch */
};

/* ---- life ---- */

struct compaction *compaction_create(const struct compaction_rules *rules)
{
    ASSERT(rules->cleaned_end <= rules->dirty_end);
    struct compaction *c = mem_alloc(sizeof *c);
    size_t outcome_bytes = rules->memory_bytes / OUTCOMES_SHARE;
    c->rules = *rules;
    c->result = (struct compaction_result){
        .end = rules->dirty_end, .horizon_ms = COMPACTION_NO_HORIZON, .coming_horizon_ms = COMPACTION_NO_HORIZON, .awaited_end = INT64_MAX};
    c->learned_end = rules->cleaned_end;
    c->leader_epoch = -1;
    key_map_init(&c->keys, rules->memory_bytes - outcome_bytes, rules->load_factor, rules->dirty_end - rules->cleaned_end, rules->seeds);
    txn_outcomes_init(&c->outcomes, outcome_bytes, rules->dirty_end, rules->seeds[0]);
    map_init(&c->unfinished, rules->seeds[0]);
    return c;
}

void compaction_destroy(struct compaction *c)
{
    MAP_FOR_EACH (&c->unfinished, int64_t, id) mem_free(id);
    map_deinit(&c->unfinished);
    key_map_deinit(&c->keys);
    txn_outcomes_deinit(&c->outcomes);
    writer_deinit(&c->kept_bytes);
    mem_free(c->anchors);
    mem_free(c);
}

/* ---- producers ---- */

void compaction_keep_batch(struct compaction *c, int64_t producer_id, int64_t last_offset)
{
    ARRAY_GROW(c->anchors, c->anchor_count, c->anchor_capacity, 8);
    c->anchors[c->anchor_count++] = (struct anchor){producer_id, last_offset};
}

void compaction_keep_epoch(struct compaction *c, int64_t producer_id, int16_t epoch) { compaction_keep_batch(c, producer_id, -1 - epoch); }

static int compare_anchors(const void *left, const void *right)
{
    const struct anchor *a = left, *b = right;
    if (a->producer_id != b->producer_id) return a->producer_id < b->producer_id ? -1 : 1;
    return a->value < b->value ? -1 : a->value > b->value;
}

static bool is_anchor(const struct compaction *c, const struct record_batch *batch)
{
    struct anchor anchor = {batch->producer_id,
                            record_batch_is_control(batch) ? -1 - batch->producer_epoch : record_batch_last_offset(batch)};
    if (MUTANT("cleaner_forgets_producers")) return false;
    return c->anchors && bsearch(&anchor, c->anchors, c->anchor_count, sizeof anchor, compare_anchors);
}

/* ---- passes ---- */

enum compaction_pass compaction_pass(const struct compaction *c) { return c->pass; }
struct compaction_result compaction_result(const struct compaction *c) { return c->result; }

void compaction_end_pass(struct compaction *c)
{
    if (c->pass == COMPACTION_OUTCOMES) {
        c->result.end = max_i64(txn_outcomes_finish(&c->outcomes), c->learned_end);
        c->has_outcomes = true;
        c->pass = COMPACTION_KEYS;
    } else if (c->needs_outcomes && !c->has_outcomes) {
        c->pass = COMPACTION_OUTCOMES;
    } else {
        if (c->anchors) qsort(c->anchors, c->anchor_count, sizeof *c->anchors, compare_anchors);
        c->pass = COMPACTION_FILTER;
    }
}

/* ---- reading records ---- */

static enum err begin_runs(struct record_run *run, const struct record_batch *batch)
{
    run->last_delta = -1;
    run->is_misnumbered = false;
    return record_iterator_init(&run->it, batch, COMPACTION_BATCH_BYTES_MAX);
}

/* Hashes the keys of records below `hashed_end`. False: no more records. */
static bool next_run(struct compaction *c, int64_t hashed_end)
{
    struct record_run *run = &c->run;
    for (run->count = 0; run->count < RUN_RECORDS; run->count++) {
        struct run_record *next = &run->records[run->count];
        const uint8_t *from = run->it.r.p;
        if (!record_iterator_next(&run->it, &next->record)) break;
        run->is_misnumbered = next->record.offset_delta <= run->last_delta || next->record.offset_delta > run->it.batch->last_offset_delta;
        if (run->is_misnumbered) return false;
        run->last_delta = next->record.offset_delta;
        next->bytes = slice_make(from, (size_t)(run->it.r.p - from));
        if (next->record.key.p && next->record.offset < hashed_end) next->hash = key_map_hash(&c->keys, next->record.key);
    }
    return run->count > 0;
}

static enum err end_runs(struct record_run *run, enum err err)
{
    if (!err && (run->is_misnumbered || !record_iterator_is_whole(&run->it))) err = ERR_CORRUPT;
    record_iterator_deinit(&run->it);
    return err;
}

/* ---- learning ---- */

/* The map may become full inside a batch. Otherwise a batch with more keys than the map holds would never be cleaned. */
static void learn_key(struct compaction *c, const struct run_record *one)
{
    int64_t offset = one->record.offset;
    if (offset < c->learned_end || offset >= c->result.end) return;
    if (!one->record.key.p)
        c->result.keyless++;
    else if (!key_map_put(&c->keys, one->hash, offset))
        c->result.end = offset;
}

static enum err learn_keys(struct compaction *c, const struct record_batch *batch)
{
    if (batch->count == 0 || record_batch_is_control(batch)) return ERR_OK;
    if (record_batch_is_transactional(batch) && txn_outcomes_is_aborted(&c->outcomes, batch) && !MUTANT("cleaner_believes_aborted"))
        return ERR_OK;
    enum err err = begin_runs(&c->run, batch);
    while (!err && next_run(c, c->result.end))
        for (size_t i = 0; i < c->run.count; i++) learn_key(c, &c->run.records[i]);
    return end_runs(&c->run, err);
}

enum err compaction_learn(struct compaction *c, const struct record_batch *batch, bool *wants_more)
{
    ASSERT(c->pass != COMPACTION_FILTER);
    *wants_more = true;
    if (record_batch_next_offset(batch) <= c->learned_end) return ERR_OK;
    if (c->pass == COMPACTION_OUTCOMES) {
        *wants_more = txn_outcomes_add(&c->outcomes, batch);
        return ERR_OK;
    }
    *wants_more = false;
    if (batch->base_offset >= c->result.end) return ERR_OK;
    c->needs_outcomes |= record_batch_is_transactional(batch);
    if (c->needs_outcomes && !c->has_outcomes) return ERR_OK;
    enum err err = learn_keys(c, batch);
    c->learned_end = min_i64(record_batch_next_offset(batch), c->result.end);
    *wants_more = c->learned_end < c->result.end;
    return err;
}

/* ---- delete horizons (KIP-534) ---- */

/* A horizon in the dirty part was set by another replica. It does not count here, where older values of the key could still be read. */
static bool has_own_horizon(const struct compaction *c, const struct record_batch *batch)
{
    return (batch->attributes & RECORD_BATCH_DELETE_HORIZON) && record_batch_next_offset(batch) <= c->rules.cleaned_end;
}

/* C-TOMB, C-AGREE. A marker needs more than a tombstone: other replicas must also have removed what replaced its transaction's records. */
static bool is_past_horizon(const struct compaction *c, const struct record_batch *batch)
{
    int64_t needed = record_batch_is_control(batch) ? c->rules.cleaned_end : record_batch_next_offset(batch);
    if (needed > c->rules.agreed_end && !MUTANT("cleaner_ignores_replicas")) return false;
    return has_own_horizon(c, batch) && (batch->base_timestamp <= c->rules.expired_ms || MUTANT("cleaner_ignores_horizon"));
}

/* The horizon takes the place of the base timestamp, so each record needs another delta. */
static void set_horizon(struct compaction *c, struct record_batch *head)
{
    struct buf *old = writer_take(&c->kept_bytes);
    record_batch_shift_times(buf_slice(old), head->base_timestamp, c->rules.horizon_ms, &c->kept_bytes);
    buf_unref(old);
    head->attributes |= RECORD_BATCH_DELETE_HORIZON;
    head->base_timestamp = c->rules.horizon_ms;
}

/* Notes what a kept tombstone or marker waits for. */
static void note_horizon(struct compaction *c, const struct record_batch *kept, bool is_new)
{
    struct compaction_result *result = &c->result;
    result->horizon_ms = min_i64(result->horizon_ms, kept->base_timestamp);
    if (is_new || kept->base_timestamp > c->rules.expired_ms)
        result->coming_horizon_ms = min_i64(result->coming_horizon_ms, kept->base_timestamp);
    else
        result->awaited_end = min_i64(result->awaited_end, record_batch_is_control(kept) ? result->end : record_batch_next_offset(kept));
}

/* ---- the filter ---- */

/* What stays of a batch. Its records are in kept_bytes. */
struct remainder {
    struct record_batch head;
    bool awaits_horizon; /* it has a tombstone, or is a marker that nothing needs any more */
};

static bool is_newest_of_key(const struct compaction *c, const struct run_record *one)
{
    int64_t offset = one->record.offset;
    if (offset >= c->result.end) return true;
    if (offset >= c->rules.cleaned_end) return key_map_count_newest(&c->keys, offset, offset + 1) > 0;
    return one->record.key.p && !key_map_has(&c->keys, one->hash);
}

/* Whether nothing stays, as far as that is known without opening the batch. */
static bool is_wholly_replaced(const struct compaction *c, const struct record_batch *batch)
{
    int64_t next = record_batch_next_offset(batch);
    bool is_dirty = batch->base_offset >= c->rules.cleaned_end && next <= c->result.end;
    return is_dirty && !record_batch_is_control(batch) && key_map_count_newest(&c->keys, batch->base_offset, next) == 0;
}

static enum err choose_records(struct compaction *c, const struct record_batch *batch, struct remainder *left)
{
    *left = (struct remainder){.head = *batch};
    left->head.count = 0;
    if (batch->count == 0 || is_wholly_replaced(c, batch)) return ERR_OK;
    if (c->kept_bytes.buf) c->kept_bytes.buf->size = 0;
    bool is_marker = record_batch_is_control(batch), is_past = is_past_horizon(c, batch);
    enum err err = begin_runs(&c->run, batch);
    while (!err && next_run(c, c->rules.cleaned_end))
        for (const struct run_record *one = c->run.records; one < c->run.records + c->run.count; one++) {
            bool expires = is_marker || !one->record.value.p;
            if ((expires && is_past) || (!is_marker && !is_newest_of_key(c, one))) continue;
            writer_bytes(&c->kept_bytes, one->bytes);
            if (left->head.count++ == 0 || one->record.timestamp > left->head.max_timestamp)
                left->head.max_timestamp = one->record.timestamp;
            left->awaits_horizon |= expires;
        }
    return end_runs(&c->run, err);
}

static enum err write_remainder(struct compaction *c, const struct record_batch *batch, struct remainder *left, struct writer *out)
{
    bool awaits = left->awaits_horizon && record_batch_next_offset(batch) <= c->result.end;
    bool gets_horizon = awaits && !has_own_horizon(c, batch);
    if (gets_horizon) set_horizon(c, &left->head);
    if (awaits) note_horizon(c, &left->head, gets_horizon);
    if (gets_horizon || left->head.count != batch->count) return record_batch_write(&left->head, writer_slice(&c->kept_bytes), out);
    writer_bytes(out, batch->bytes);
    return ERR_OK;
}

/* A header that only marks offsets belongs to no producer. So it opens no transaction, and brings no expired producer back. */
static void empty_remainder(struct record_batch *head, bool keeps_producer)
{
    head->attributes = (int16_t)(head->attributes & (RECORD_BATCH_LOG_APPEND_TIME | (keeps_producer ? RECORD_BATCH_TRANSACTIONAL : 0)));
    head->base_timestamp = NO_TIMESTAMP;
    head->max_timestamp = max_i64(head->max_timestamp, 0); /* for record_batch_is_thinned() */
    if (keeps_producer) return;
    head->producer_id = NO_PRODUCER_ID;
    head->producer_epoch = NO_PRODUCER_EPOCH;
    head->base_sequence = NO_SEQUENCE;
}

static void note_unfinished(struct compaction *c, const struct record_batch *kept)
{
    if (!record_batch_is_transactional(kept) || record_batch_is_control(kept) || map_get(&c->unfinished, MAP_KEY(&kept->producer_id)))
        return;
    int64_t *id = mem_alloc(sizeof *id);
    *id = kept->producer_id;
    map_put(&c->unfinished, MAP_KEY(id), id);
}

/* C-TXN: a marker stays as long as a batch of its transaction does. Control batches of other kinds stay for good. */
static bool take_control_batch(struct compaction *c, const struct record_batch *batch)
{
    struct txn_marker marker;
    if (!record_batch_read_marker(batch, &marker)) return batch->count > 0;
    int64_t *id = map_remove(&c->unfinished, MAP_KEY(&batch->producer_id));
    bool is_needed = (id && !MUTANT("cleaner_drops_markers_early")) || is_anchor(c, batch);
    mem_free(id);
    return is_needed;
}

enum err compaction_filter(struct compaction *c, const struct record_batch *batch, bool is_last, struct writer *out)
{
    ASSERT(c->pass == COMPACTION_FILTER);
    /* A new replica learns from the batches where each epoch begins. As a leader it needs that to tell followers where to cut. */
    bool begins_epoch = batch->partition_leader_epoch != c->leader_epoch && !MUTANT("cleaner_forgets_epochs");
    c->leader_epoch = batch->partition_leader_epoch;
    if (batch->base_offset >= c->result.end || record_batch_forgets_producers(batch) ||
        (record_batch_is_control(batch) && take_control_batch(c, batch))) {
        writer_bytes(out, batch->bytes);
        return ERR_OK;
    }
    struct remainder left;
    enum err err = choose_records(c, batch, &left);
    if (err) return err;
    if (left.head.count == 0) {
        bool keeps_producer = !record_batch_is_control(batch) && is_anchor(c, batch);
        if (!keeps_producer && !begins_epoch && !is_last) return ERR_OK;
        empty_remainder(&left.head, keeps_producer);
    }
    note_unfinished(c, &left.head);
    return left.head.count > 0 ? write_remainder(c, batch, &left, out) : record_batch_write(&left.head, SLICE_LITERAL(""), out);
}
