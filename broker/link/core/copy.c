#include "broker/link/core/copy.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#define GAP_SPAN_MAX (INT32_MAX / 2)

static void copy_invariants(const struct copy *copy)
{
    ASSERT(copy->end >= 0 && copy->last_epoch >= -1);
    ASSERT_IMPLIES(copy->fault, !copy->is_verified && copy->fault < LINK_TOPIC_GONE);
    ASSERT_IMPLIES(copy->overtaken_at > 0, copy->overtaken_at > copy->end);
    ASSERT_IMPLIES(copy->wanted_gap_end > 0, copy->wanted_gap_end > copy->end);
    ASSERT_IMPLIES(copy->wanted_unsure_end > 0, copy->wanted_unsure_end > copy->unsure_end);
}

static void find_copy_fault(struct copy *copy, enum link_fault fault, int64_t offset)
{
    copy->fault = fault;
    copy->fault_offset = offset;
    copy->is_verified = false;
}

bool copy_allows_epoch(struct copy *copy, int32_t source_epoch)
{
    if (source_epoch < copy->leader_epoch - LINK_EPOCH_JUMP / 2 || MUTANT("link_ignores_epochs")) return true;
    copy->outgrown_by = max_i32(source_epoch, 0);
    return false;
}

/* ---- what the controller stores ---- */

void copy_take_stored(struct copy *copy, const Skiff__LinkedPartition *stored)
{
    copy->gap_start = stored ? stored->gap_start : 0;
    copy->gap_end = stored ? stored->gap_end : 0;
    copy->unsure_end = stored ? stored->unsure_end : 0;
    if (copy_is_in_gap(copy)) copy->wanted_gap_end = copy->overtaken_at = 0;
    if (copy->unsure_end >= copy->wanted_unsure_end) copy->wanted_unsure_end = 0;
    copy->doubts_history &= copy->wanted_unsure_end > 0;
    copy_invariants(copy);
}

void copy_check_gap_room(struct copy *copy, int64_t open_transactions)
{
    ASSERT(copy->wanted_gap_end > copy->end);
    if (open_transactions <= copy->wanted_gap_end - copy->end) return;
    find_copy_fault(copy, LINK_OVERTAKEN, copy->wanted_gap_end);
    copy->wanted_gap_end = 0;
}

int32_t copy_gap_span(const struct copy *copy)
{
    ASSERT(copy_is_in_gap(copy));
    return (int32_t)min_i64(copy->gap_end - copy->end, GAP_SPAN_MAX);
}

/* ---- history ---- */

static bool may_be_compacted(const struct record_batch *batch)
{
    return record_batch_is_thinned(batch) || (batch->attributes & RECORD_BATCH_DELETE_HORIZON);
}

enum batch_match copy_match_batches(const struct record_batch *ours, const struct record_batch *theirs)
{
    bool is_in_place = ours->base_offset == theirs->base_offset && ours->last_offset_delta == theirs->last_offset_delta &&
                       ours->partition_leader_epoch >= theirs->partition_leader_epoch;
    if (is_in_place && ours->crc == theirs->crc) return BATCHES_EQUAL;
    if (record_batch_forgets_producers(ours) || record_batch_forgets_producers(theirs)) return BATCHES_DIFFER;
    if (ours->count == 0 || theirs->count == 0) return BATCHES_COMPACTED;
    bool is_alike = is_in_place && ours->producer_id == theirs->producer_id && ours->base_sequence == theirs->base_sequence;
    return is_alike && (may_be_compacted(ours) || may_be_compacted(theirs)) ? BATCHES_COMPACTED : BATCHES_DIFFER;
}

/* Epochs come second to the checksum: a source can lose records without a new epoch, and some of ours are stamped here. */
static void verify_by_epoch(struct copy *copy)
{
    copy->is_verified = true;
    if (copy->last_epoch >= 0 && copy->epoch_end >= 0 && copy->epoch_end < copy->end) find_copy_fault(copy, LINK_DIVERGED, copy->epoch_end);
}

/* The source's start may lie inside a batch, which is copied whole. So only a fetch tells where the gap ends, unless the source is empty.
 */
static void follow_source_start(struct copy *copy, struct source_range range)
{
    if (copy->fault) return;
    if (range.start < range.log_end)
        copy->overtaken_at = range.start;
    else
        copy->wanted_gap_end = range.start;
}

void copy_take_range(struct copy *copy, struct source_range range)
{
    ASSERT(range.start >= 0 && range.log_end >= 0);
    bool is_overtaken = range.start > copy->end;
    copy->is_verified = MUTANT("link_believes_source");
    copy->epoch_end = range.epoch_end;
    copy->overtaken_at = 0;
    if (range.log_end < copy->end)
        find_copy_fault(copy, LINK_DIVERGED, range.log_end);
    else if (is_overtaken && copy->has_newer_epoch) /* no batch is left to compare, and the epochs show another history */
        find_copy_fault(copy, LINK_DIVERGED, copy->has_last ? copy->last.base_offset : 0);
    else if (copy->end > 0 && copy->end == copy->gap_end)
        copy->is_verified = true; /* the last batch and its epoch were written here, and the source has nothing to compare them with */
    else if (!copy->has_last || range.start >= copy->end)
        verify_by_epoch(copy);
    if (is_overtaken) follow_source_start(copy, range);
    copy_invariants(copy);
}

/* A restored source uses its epochs again. So once it has written on and compacted our last records away, only a comparison of the keys can
 * tell whether it ever had them. */
static void doubt_compacted_history(struct copy *copy, const struct record_batch *first)
{
    bool is_gone = first->base_offset >= copy->end || first->count == 0;
    bool is_unrecognizable = first->count < copy->last.count && first->producer_id < 0; /* it has no sequence number to go by */
    bool is_doubtful = copy->last.count > 0 && (is_gone || is_unrecognizable) && copy->source_end > copy->end;
    if (!is_doubtful || copy->fault || copy->end < copy->unsure_end) return;
    copy->wanted_unsure_end = copy->end + 1; /* so no comparison clears it while that batch is the last one, which would raise it again */
    copy->doubts_history = true;
}

/* Takes the first batch of the fetch that begins with our last offset. */
static void verify_by_batch(struct copy *copy, const struct record_batch *first)
{
    enum batch_match match = first->base_offset < copy->end ? copy_match_batches(&copy->last, first) : BATCHES_COMPACTED;
    switch (match) {
    case BATCHES_EQUAL: copy->is_verified = true; break;
    case BATCHES_COMPACTED:
        verify_by_epoch(copy);
        doubt_compacted_history(copy, first);
        break;
    case BATCHES_DIFFER: find_copy_fault(copy, LINK_DIVERGED, copy->last.base_offset); break;
    }
}

/* ---- batches ---- */

/* Takes the first batch of the fetch that begins at the source's start. */
static void find_gap_end(struct copy *copy, const struct record_batch *first)
{
    if (first->base_offset > copy->end) copy->wanted_gap_end = min_i64(first->base_offset, copy->overtaken_at);
    copy->overtaken_at = 0;
}

/* False where that suspicion is stored already. */
static bool may_have_missed_tombstones(const struct copy *copy, const struct record_batch *batch, int64_t now_us)
{
    if (record_batch_next_offset(batch) <= copy->unsure_end) return false;
    bool was_behind = (now_us - copy->caught_up_us) / 1000 > copy->delete_retention_ms || copy->doubts_time;
    return copy->last_epoch >= 0 && was_behind && !MUTANT("link_misses_tombstones");
}

static bool is_irregular(const struct copy *copy, const struct record_batch *batch, int64_t next, int64_t now_us)
{
    bool is_compacted = batch->base_offset > next || record_batch_is_thinned(batch);
    bool overlaps = batch->base_offset < next && (copy->last_epoch >= 0 || next > copy->end);
    return overlaps || batch->base_offset - next > GAP_SPAN_MAX || (is_compacted && may_have_missed_tombstones(copy, batch, now_us));
}

/* Returns copy_step.gap. */
static int32_t take_irregular(struct copy *copy, const struct record_batch *batch, int64_t now_us)
{
    bool is_unsure = may_have_missed_tombstones(copy, batch, now_us);
    if (batch->base_offset < copy->end && batch->count > 0)
        find_copy_fault(copy, LINK_DIVERGED, batch->base_offset);
    else if (is_unsure)
        copy->wanted_unsure_end = max_i64(copy->source_end, record_batch_next_offset(batch));
    return copy_is_halted(copy) ? 0 : (int32_t)min_i64(record_batch_next_offset(batch) - copy->end, GAP_SPAN_MAX);
}

/* ERR_INVALID: it has one of the formats before Kafka 0.11. */
static enum err parse_source_batch(struct slice bytes, struct record_batch *batch)
{
    if (bytes.n > RECORD_BATCH_MAGIC_AT && bytes.p[RECORD_BATCH_MAGIC_AT] < RECORD_BATCH_MAGIC) return ERR_INVALID;
    enum err err = record_batch_parse(bytes, batch);
    return !err && (batch->base_offset < 0 || batch->base_offset > INT64_MAX / 2 || batch->last_offset_delta < 0) ? ERR_CORRUPT : err;
}

struct copy_step copy_plan(struct copy *copy, uint8_t *records, size_t size, int64_t now_us)
{
    struct copy_step step = {0};
    struct record_batch batch;
    int32_t epoch = max_i32(copy->last_epoch, 0);
    int64_t next = copy->end;
    enum err err = ERR_OK;
    for (size_t at = 0; (err = parse_source_batch(slice_make(records + at, size - at), &batch)) == ERR_OK; at += batch.bytes.n) {
        if (!copy->is_verified) verify_by_batch(copy, &batch);
        if (copy->overtaken_at > 0) find_gap_end(copy, &batch);
        if (copy_is_halted(copy)) break;
        if (step.size == 0 && record_batch_next_offset(&batch) <= next) {
            step.skip += batch.bytes.n;
            continue;
        }
        if (!copy_allows_epoch(copy, batch.partition_leader_epoch)) break;
        if (is_irregular(copy, &batch, next, now_us)) {
            if (step.size == 0) step.gap = take_irregular(copy, &batch, now_us);
            break;
        }
        epoch = max_i32(epoch, batch.partition_leader_epoch);
        if (epoch != batch.partition_leader_epoch) record_batch_stamp(records + at, batch.base_offset, epoch);
        next = record_batch_next_offset(&batch);
        step.size += batch.bytes.n;
    }
    if (step.size == 0 && err == ERR_INVALID) find_copy_fault(copy, LINK_OLD_FORMAT, next);
    step.is_corrupt = step.size == 0 && err == ERR_CORRUPT;
    ASSERT(step.skip + step.size <= size && step.gap >= 0 && (step.size > 0) + (step.gap > 0) + step.is_corrupt <= 1);
    ASSERT_IMPLIES(step.size > 0 || step.gap > 0, copy->is_verified && !copy->wanted_gap_end);
    copy_invariants(copy);
    return step;
}

static void note_caught_up(struct copy *copy, int64_t at_us)
{
    copy->caught_up_us = at_us;
    copy->doubts_time = false;
}

void copy_on_appended(struct copy *copy, struct slice batches, int64_t now_us)
{
    struct record_batch batch;
    for (; record_batch_parse(batches, &batch) == ERR_OK; batches = slice_make(batches.p + batch.bytes.n, batches.n - batch.bytes.n)) {
        ASSERT(record_batch_next_offset(&batch) > copy->end && batch.partition_leader_epoch >= copy->last_epoch); /* X-COPY */
        ASSERT(batch.partition_leader_epoch < copy->leader_epoch || MUTANT("link_ignores_epochs"));               /* X-EPOCH */
        if (copy->last_epoch < 0) note_caught_up(copy, now_us); /* tombstones that went before took their keys with them */
        copy->end = record_batch_next_offset(&batch);
        copy->last_epoch = batch.partition_leader_epoch;
        copy->has_last = true;
        copy->last = batch;
        copy->last.bytes = SLICE_NULL;
    }
}

void copy_note_progress(struct copy *copy, int64_t at_us)
{
    if (copy->end >= copy->source_end) {
        note_caught_up(copy, at_us);
        copy->complete_us = at_us;
    }
    if (copy->end < copy->marked_end) return;
    if (copy->marked_end > 0) {
        note_caught_up(copy, max_i64(copy->caught_up_us, copy->marked_us));
        copy->complete_us = max_i64(copy->complete_us, copy->marked_us);
    }
    copy->marked_end = copy->source_end;
    copy->marked_us = at_us;
}

/* ---- texts ---- */

static const char *describe_link_fault(struct arena *arena, enum link_fault fault, long long end, long long at)
{
    switch (fault) {
    case LINK_NO_FAULT: break;
    case LINK_DIVERGED:
        return ARENA_TEXT(arena, "the source has lost or replaced offsets %lld to %lld, and perhaps earlier ones", at, end - 1);
    case LINK_OVERTAKEN: return ARENA_TEXT(arena, "the source has deleted offsets %lld to %lld before they were copied", end, at - 1);
    case LINK_MISSED_TOMBSTONES:
        return ARENA_TEXT(arena,
                          "the link was behind for longer than delete.retention.ms, and the source is compacted from offset %lld, so "
                          "deleted keys could stay",
                          at);
    case LINK_OLD_FORMAT:
        return ARENA_TEXT(arena, "offset %lld has a format from before Kafka 0.11. Wait until the source has deleted such records", at);
    case LINK_TOPIC_GONE: return "the source no longer has this partition";
    case LINK_TOPIC_REPLACED: return "the source's topic was deleted and created again";
    case LINK_OTHER_CLUSTER: return "another cluster answers at the source's address";
    }
    return "";
}

const char *link_fault_text(struct arena *arena, const char *link, const char *topic, enum link_fault fault, int64_t end,
                            int64_t fault_offset)
{
    const char *what = describe_link_fault(arena, fault, end, fault_offset);
    if (fault == LINK_OTHER_CLUSTER)
        return ARENA_TEXT(arena,
                          "%s. `skiff link alter %s --source HOST:PORT` corrects the address; `skiff link resync %s` sets all copies aside "
                          "and copies that cluster; `skiff link failover %s` keeps all copies and makes them writable",
                          what, link, link, link);
    const char *keep = ARENA_TEXT(arena, "`skiff link failover %s --topic %s` keeps the copy and makes it writable", link, topic);
    if (fault == LINK_TOPIC_GONE) return ARENA_TEXT(arena, "%s; %s", what, keep);
    return ARENA_TEXT(arena, "%s. `skiff link resync %s --topic %s` sets %s aside and follows the source; %s", what, link, topic,
                      fault == LINK_DIVERGED ? "what differs" : "the copy", keep);
}
