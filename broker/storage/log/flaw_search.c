/* See flaw_search.h. */
#include "broker/storage/log/flaw_search.h"

#include "broker/storage/log/damage_internal.h"
#include "common/array.h"
#include "common/mutant.h"

static const char *const verdict_texts[] = {
    [BATCH_NO_HEADER] = "no batch header",    [BATCH_WRONG_CRC] = "a wrong checksum",       [BATCH_WRONG_OFFSET] = "a wrong base offset",
    [BATCH_OVERLAPS] = "overlapping offsets", [BATCH_WRONG_EPOCH] = "a wrong leader epoch",
};

/* The next entry of the time index, if it is for an offset that the walk has passed. */
static const struct time_entry *pass_time_entry(struct flaw_search *search)
{
    const struct batch_walk *walk = &search->walk;
    if (search->next_time == walk->index->time_count) return NULL;
    if (walk->base_offset + walk->index->times[search->next_time].relative >= walk->offset) return NULL;
    return &walk->index->times[search->next_time++];
}

/* ---- where a flaw ends --------------------------------------------------------------------------------------------- */

void flaw_search_add(struct flaw_search *search, struct plog_flaw flaw)
{
    ARRAY_GROW_BY_COUNT(search->found, search->found_count);
    search->found[search->found_count++] = (struct found_flaw){flaw, search->reason};
}

static void close_flaw(struct flaw_search *search, int64_t position, int64_t offset)
{
    struct batch_walk *walk = &search->walk;
    if (walk->err) return;
    flaw_search_add(search, (struct plog_flaw){walk->base_offset, walk->position, position - walk->position, walk->offset, offset,
                                               search->dispute, search->bad_epoch});
    search->dispute = PLOG_UNDISPUTED;
    search->reason = NULL;
    memset(search->txns, 0, sizeof search->txns);
    search->good.size = position;
    batch_walk_jump(walk, position, offset);
    while (pass_time_entry(search)) continue;
}

/* Closes the flaw if a good batch begins at `position`, or the segment ends there. */
static bool try_flaw_end(struct flaw_search *search, int64_t position)
{
    struct batch_walk *walk = &search->walk;
    int64_t flaw_position = walk->position, gaps_end = walk->gaps_end;
    walk->position = position;
    walk->gaps_end = INT64_MAX;
    bool is_good = batch_walk_judge(walk, 0) == BATCH_GOOD && walk->head.base_offset > walk->offset;
    walk->position = flaw_position;
    walk->gaps_end = gaps_end;
    if (!is_good && position != walk->size) return false;
    close_flaw(search, position, is_good ? walk->head.base_offset : walk->next_offset);
    return true;
}

/* Where the bad batch at `position` ends by its length. If the CRC is right with one bit of the length changed, that length counts. */
static int64_t stated_batch_end(struct batch_walk *walk, int64_t position)
{
    const uint8_t *bytes = batch_walk_bytes(walk, position + RECORD_BATCH_PREFIX - (int64_t)sizeof(uint32_t), sizeof(uint32_t));
    if (!bytes) return walk->size;
    struct reader r = reader_make(slice_make(bytes, sizeof(uint32_t)));
    uint32_t length = reader_u32(&r);
    for (uint32_t bit = 1; bit != 0; bit <<= 1) {
        int64_t size = RECORD_BATCH_PREFIX + (int64_t)(length ^ bit);
        if (size >= RECORD_BATCH_HEADER && size <= 2 * CARE_STEP_BYTES && batch_walk_has_crc(walk, position, size)) return position + size;
        walk->err = ERR_OK; /* a guess may reach an unreadable sector far behind the batch */
    }
    return position + RECORD_BATCH_PREFIX + length;
}

/* The length comes first, because a search byte by byte could find a batch that is only the value of a record. */
static void open_flaw(struct flaw_search *search, enum batch_verdict verdict)
{
    struct batch_walk *walk = &search->walk;
    int64_t last_bad = walk->position + (verdict == BATCH_OVERLAPS ? walk->batch_size : 0);
    search->reason = verdict_texts[verdict];
    search->probe = last_bad + 1;
    (void)try_flaw_end(search, stated_batch_end(walk, last_bad));
}

static void probe_flaw_end(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    const uint8_t *bytes = batch_walk_bytes(walk, search->probe, RECORD_BATCH_HEADER);
    if (!bytes || bytes[RECORD_BATCH_MAGIC_AT] == RECORD_BATCH_MAGIC) (void)try_flaw_end(search, bytes ? search->probe : walk->size);
    search->probe++;
}

/* ---- one batch ----------------------------------------------------------------------------------------------------- */

/* Whether the next batch contradicts the log's epochs in the same way. Two batches do not rot alike, so leader-epoch-checkpoint is wrong.
 */
static bool outvotes_epochs(struct batch_walk *walk)
{
    struct record_batch next;
    int64_t size = 0;
    return batch_walk_head(walk, walk->position + walk->batch_size, &next, &size) &&
           next.partition_leader_epoch == walk->head.partition_leader_epoch && !batch_has_epoch(&next, walk->epochs);
}

/* Whether the index has another offset for the batch, with which it would also fit between its neighbours. That takes a gap. Only another
 * replica can tell then which offset is right. */
static bool may_have_moved(struct batch_walk *walk)
{
    struct record_batch next;
    int64_t size = 0;
    if (walk->entry == walk->index->offset_count || walk->index->offsets[walk->entry].position != walk->position) return false;
    int64_t last = walk->base_offset + walk->index->offsets[walk->entry].relative, base = last - walk->head.last_offset_delta;
    if (walk->position == 0 || base == walk->head.base_offset || base < walk->offset || base > walk->gaps_end) return false;
    return last < (batch_walk_head(walk, walk->position + walk->batch_size, &next, &size) ? next.base_offset : walk->next_offset);
}

static bool is_epoch_in_order(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    struct record_batch next;
    int64_t size = 0;
    bool has_next = batch_walk_head(walk, walk->position + walk->batch_size, &next, &size);
    int32_t epoch = walk->head.partition_leader_epoch;
    return epoch >= search->good_epoch && epoch <= (has_next ? next.partition_leader_epoch : epoch_cache_last(walk->epochs));
}

/* This may miss transactions, because one abort is enough to show that the segment needs a .txnindex. */
static void pass_txn_batch(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    struct record_batch batch = walk->head;
    struct followed_txn *txn = &search->txns[MUTANT("scrubber_follows_one_transaction") ? 0 : (uint64_t)batch.producer_id % FOLLOWED_TXNS];
    struct txn_marker marker;
    if (!record_batch_is_control(&batch) && batch.count > 0) {
        txn->producer_id = batch.producer_id;
        txn->end = record_batch_next_offset(&batch);
    }
    if (!record_batch_is_control(&batch) || batch.producer_id != txn->producer_id || txn->end == 0) return;
    const uint8_t *bytes = batch_walk_bytes(walk, walk->position, walk->batch_size);
    bool is_read = bytes && record_batch_parse(slice_make(bytes, (size_t)walk->batch_size), &batch) == ERR_OK;
    if (is_read && record_batch_read_marker(&batch, &marker) && marker.is_abort) search->aborted_end = txn->end;
    txn->end = 0;
}

static void pass_good_batch(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    struct segment *good = &search->good;
    search->good_epoch = walk->head.partition_leader_epoch;
    if (record_batch_is_transactional(&walk->head)) pass_txn_batch(search);
    segment_add(good, &walk->head, (size_t)walk->batch_size, search->index_interval_bytes);
    search->is_index_wrong |= !batch_walk_step(walk);
    for (const struct time_entry *entry; (entry = pass_time_entry(search)) != NULL;)
        search->is_index_wrong |=
            entry->timestamp_ms != good->max_timestamp_ms || walk->base_offset + entry->relative != good->max_timestamp_last;
}

static void search_next_batch(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    enum batch_verdict verdict = batch_walk_judge(walk, 0);
    search->bad_epoch = walk->head.partition_leader_epoch;
    search->dispute = verdict == BATCH_WRONG_EPOCH && is_epoch_in_order(search) ? PLOG_DISPUTED_EPOCH : PLOG_UNDISPUTED;
    if (verdict == BATCH_GOOD && !search->believes_offsets && may_have_moved(walk)) {
        verdict = BATCH_WRONG_OFFSET;
        search->dispute = PLOG_DISPUTED_OFFSET;
    }
    if (verdict == BATCH_GOOD)
        pass_good_batch(search);
    else if (verdict == BATCH_WRONG_EPOCH && outvotes_epochs(walk))
        walk->epochs = NULL;
    else
        open_flaw(search, verdict);
}

static bool pass_known_flaw(struct flaw_search *search)
{
    const struct batch_walk *walk = &search->walk;
    while (search->next_known < search->known_count && search->known[search->next_known].position < walk->position) search->next_known++;
    if (search->next_known == search->known_count) return false;
    const struct plog_flaw *known = &search->known[search->next_known];
    if (known->position != walk->position || known->offset != walk->offset) return false;
    search->next_known++;
    search->dispute = known->dispute;
    search->bad_epoch = known->epoch;
    close_flaw(search, known->position + known->size, known->next_offset);
    return true;
}

static void end_flaw_search(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    search->reason = "the file ends too early";
    if (batch_walk_ends_early(walk)) close_flaw(search, walk->size, walk->next_offset);
    search->is_index_wrong |= search->next_time < walk->index->time_count;
    search->is_done = true;
}

void flaw_search_step(struct flaw_search *search)
{
    struct batch_walk *walk = &search->walk;
    for (int64_t until = walk->read_bytes + CARE_STEP_BYTES; !search->is_done && !walk->err && walk->read_bytes < until;) {
        if (search->found_count == SEGMENT_FLAWS_MAX)
            search->is_done = true;
        else if (search->reason)
            probe_flaw_end(search);
        else if (pass_known_flaw(search))
            continue;
        else if (walk->position < walk->size)
            search_next_batch(search);
        else
            end_flaw_search(search);
    }
}
