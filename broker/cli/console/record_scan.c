#include "broker/cli/console/record_scan.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"

#include <stdio.h>

#define SCANNED_BYTES_MAX ((size_t)256 << 20)
#define FETCH_BYTES_MAX   ((size_t)4 << 20)
#define SHARE_BYTES_MIN   ((size_t)32 << 10) /* of one partition in a fetch; often enough for a page */
#define SHARE_BYTES_MAX   ((size_t)1 << 20)
#define FETCH_RANGES_MAX  (FETCH_BYTES_MAX / SHARE_BYTES_MIN)
#define STEP_GROWTH_MAX   4
#define PIECE_RECORDS     64

struct fetched_batch {
    struct record_batch batch;
    struct batch_transaction transaction;
    int64_t rank; /* the greatest timestamp of the batches before it in its fetch */
};
struct fetched_batches {
    struct fetched_batch *at;
    size_t count, capacity;
};

/* A batch is scanned in pieces, because testing all its records can take longer than a request may. */
struct batch_piece {
    struct record_iterator it; /* before its first record */
    int64_t offset;            /* of that one */
    int64_t rank;              /* the greatest timestamp before it */
    int64_t count;
};
struct batch_pieces {
    struct batch_piece *at;
    size_t count, capacity;
};

/* ---- when to stop ---- */

static bool is_range_open(const struct record_scan *scan, struct scan_range *range)
{
    bool is_backward = scan->picks.wants_newest;
    struct scan_pick next = {.range = range, .rank = range->rank, .record.offset = range->at - is_backward};
    bool has_offsets = is_backward ? range->at > range->from : range->at < range->to;
    return has_offsets && !*range->trouble && !record_picks_refuse(&scan->picks, &next);
}

static bool is_scan_late(struct record_scan *scan)
{
    bool is_late = env_clock_ns(client_env(scan->client)) >= scan->until_ns;
    scan->is_exhausted |= is_late;
    return is_late;
}

/* The time counts only after the first batch, so that each request gets further than the one before. */
static bool may_scan_on(struct record_scan *scan, struct scan_range *range)
{
    if (!is_range_open(scan, range)) return false;
    scan->is_exhausted |= scan->scanned_bytes >= SCANNED_BYTES_MAX;
    return !scan->is_exhausted && !(scan->scanned_bytes > 0 && is_scan_late(scan));
}

/* ---- one batch ---- */

/* Of the records from `from` to before `to`. Returns false if the batch is damaged. */
static bool list_batch_pieces(struct record_iterator it, int64_t rank, int64_t from, int64_t to, struct batch_pieces *pieces)
{
    struct record record;
    for (struct record_iterator before = it; record_iterator_next(&it, &record); before = it) {
        if (record.offset >= to) return true;
        if (record.offset < from) continue;
        if (pieces->count == 0 || pieces->at[pieces->count - 1].count == PIECE_RECORDS) {
            ARRAY_GROW(pieces->at, pieces->count, pieces->capacity, 16);
            pieces->at[pieces->count++] = (struct batch_piece){before, record.offset, rank, 0};
        }
        pieces->at[pieces->count - 1].count++;
        rank = max_i64(rank, record.timestamp);
    }
    return record_iterator_is_whole(&it);
}

static void offer_piece_records(struct record_scan *scan, struct batch_piece piece, struct scan_pick pick)
{
    struct scan_range *range = pick.range;
    bool is_backward = scan->picks.wants_newest;
    int64_t count = pick.transaction.is_marker ? 0 : piece.count;
    int64_t direction = count == 0 ? 0 : is_backward ? -1 : 1;
    int64_t rank_max = range->rank_max;
    pick.rank = is_backward ? piece.rank : range->rank;
    pick.records_before = direction < 0 ? range->records + count : range->records - direction;
    range->records += count;
    if (is_backward) range->rank = rank_max;
    while (piece.count-- > 0 && record_iterator_next(&piece.it, &pick.record) && pick.record.offset < range->to) {
        pick.records_before += direction;
        pick.rank = min_i64(max_i64(pick.rank, pick.record.timestamp), rank_max);
        range->rank = is_backward ? min_i64(range->rank, pick.rank) : pick.rank;
        scan->scanned_records++;
        if (pick.record.offset < range->from || (scan->matches && !scan->matches(scan->user, &pick))) continue;
        if (is_backward) range->rank_max = min_i64(range->rank_max, pick.rank);
        record_picks_offer(&scan->picks, pick);
    }
}

/* Returns false if the scan of the range ends between two pieces. */
static bool offer_batch_pieces(struct record_scan *scan, struct batch_pieces pieces, struct scan_pick pick)
{
    bool is_backward = scan->picks.wants_newest;
    for (size_t done = 0; done < pieces.count; done++) {
        size_t i = is_backward ? pieces.count - 1 - done : done;
        if (done > 0) pick.range->at = pieces.at[i + is_backward].offset;
        if (done > 0 && (!is_range_open(scan, pick.range) || is_scan_late(scan))) return false;
        offer_piece_records(scan, pieces.at[i], pick);
    }
    return true;
}

static void report_unreadable_batch(struct scan_range *range, const struct record_batch *batch, enum err err, size_t bytes_max)
{
    char too_large[64];
    (void)snprintf(too_large, sizeof too_large, "expand to more than %zu MiB", bytes_max >> 20);
    const char *why = err == ERR_NO_SNAPPY ? "need libsnappy on this node" : "are damaged";
    (void)snprintf(range->trouble, sizeof range->trouble, "offsets %lld to %lld are left out: they %s", (long long)batch->base_offset,
                   (long long)record_batch_last_offset(batch), err == ERR_LIMIT ? too_large : why);
}

/* Offers the records from `from` to before `to`. Returns false if it has stopped within the batch, at range->at. A batch that cannot be
 * read is reported and stepped over, so that the next request gets past it. */
static bool scan_batch(struct record_scan *scan, struct scan_range *range, const struct fetched_batch *fetched, int64_t from, int64_t to)
{
    const struct record_batch *batch = &fetched->batch;
    struct record_iterator it;
    struct batch_pieces pieces = {0};
    size_t bytes_max = scan->memory_bytes / 4;
    struct scan_pick pick = {.range = range,
                             .transaction = fetched->transaction,
                             .compression = record_batch_compression(batch),
                             .is_log_append_time = record_batch_is_log_append_time(batch)};
    scan->scanned_bytes += record_batch_size(batch);
    if (record_batch_is_control(batch) && !(fetched->transaction.is_marker && scan->wants_markers)) return true;
    enum err err = record_iterator_init(&it, batch, bytes_max);
    if (!record_batch_is_crc_valid(batch)) err = ERR_CORRUPT;
    scan->scanned_bytes += it.decompressed ? it.decompressed->size : 0;
    int64_t rank = max_i64(fetched->rank, batch->base_offset >= range->unused_end ? range->unused_rank : INT64_MIN);
    if (!err && !list_batch_pieces(it, rank, from, to, &pieces)) err = ERR_CORRUPT;
    if (err) report_unreadable_batch(range, batch, err, bytes_max);
    bool is_done = err || offer_batch_pieces(scan, pieces, pick);
    mem_free(pieces.at);
    record_iterator_deinit(&it);
    return is_done;
}

/* ---- one partition's part of a fetch ---- */

static struct fetched_batches list_fetched_batches(struct arena *arena, struct fetch_response_partitions *fetched)
{
    struct fetched_batches batches = {0};
    struct fetched_batch next = {.rank = INT64_MIN};
    for (struct slice rest = fetched->records; !fetched->error_code && !record_batch_parse(rest, &next.batch);) {
        next.transaction = group_transaction_of_batch(fetched, &next.batch);
        ARRAY_GROW_IN(arena, batches.at, batches.count, batches.capacity, 16);
        batches.at[batches.count++] = next;
        next.rank = max_i64(next.rank, next.batch.max_timestamp);
        rest = slice_make(rest.p + next.batch.bytes.n, rest.n - next.batch.bytes.n);
    }
    return batches;
}

static int64_t next_fetch_offset(const struct record_scan *scan, const struct scan_range *range)
{
    return scan->picks.wants_newest ? max_i64(range->at - range->step, range->from) : range->at;
}

static void scan_forward(struct record_scan *scan, struct scan_range *range, struct fetched_batches batches)
{
    for (size_t i = 0; i < batches.count && may_scan_on(scan, range); i++) {
        if (!scan_batch(scan, range, &batches.at[i], range->at, range->to)) return;
        range->at = max_i64(range->at, record_batch_next_offset(&batches.at[i].batch));
    }
}

/* Kafka has no fetch that ends at an offset, so `step` is a guess. A fetch that does not reach the records that are read is not used, and
 * the step is halved. After any other, the step is fitted to `share` bytes; so it also grows to cross the gaps of a compacted log.
 *
 * A record with an old timestamp gets its rank from those before it. At the start of a fetch it would keep its own, and drag all older
 * records down with it. So the first of several batches is left to the next fetch, and a fetch that is not used still gives its rank. */
static void scan_backward(struct record_scan *scan, struct scan_range *range, struct fetched_batches batches, int64_t offset, size_t share)
{
    const struct fetched_batch *last = &batches.at[batches.count - 1];
    int64_t end = range->at;
    int64_t missing = end - record_batch_next_offset(&last->batch);
    int64_t lowest = scan->matches ? range->from : offset; /* a search takes all of a batch that it has decompressed */
    bool leaves_first = offset > range->from && batches.count > 1 && batches.at[1].batch.base_offset < end;
    size_t bytes = 0;
    if (missing > 0) {
        range->step = max_i64(min_i64((end - offset) / 2, missing), 1);
        range->unused_end = end - missing;
        range->unused_rank = max_i64(last->rank, last->batch.max_timestamp);
        return;
    }
    for (size_t i = batches.count; i-- > 0;) {
        const struct record_batch *batch = &batches.at[i].batch;
        if (batch->base_offset >= range->at) continue;
        bytes += record_batch_size(batch);
        if (i == 0 && leaves_first) break;
        if (!may_scan_on(scan, range) || !scan_batch(scan, range, &batches.at[i], lowest, range->at)) return;
        range->at = max_i64(batch->base_offset, lowest);
    }
    if (!leaves_first) range->at = min_i64(range->at, offset);
    double growth = (double)share * 3 / 4 / (double)(bytes + 1);
    double step = (double)(end - min_i64(batches.at->batch.base_offset, offset)) * (growth < STEP_GROWTH_MAX ? growth : STEP_GROWTH_MAX);
    range->step = step < (double)range->at ? (int64_t)step + 1 : range->at;
}

/* `shared` is the range's part of a fetch of several, or NULL. It has no batch if the next one is larger than its share, or lies behind
 * the last stable offset. Then the range gets a fetch of its own. */
static void scan_fetched_range(struct record_scan *scan, struct scan_range *range, int64_t offset, size_t share,
                               struct fetch_response_partitions *shared)
{
    struct arena *arena = client_arena(scan->client);
    struct arena_mark mark = arena_mark(arena);
    struct fetched_batches batches = shared ? list_fetched_batches(arena, shared) : (struct fetched_batches){0};
    struct fetch_response_partitions own = {0};
    if (batches.count == 0) {
        own = group_fetch_with_outcomes(scan->client, range->row, offset, (int32_t)share);
        batches = list_fetched_batches(arena, &own);
    }
    scan->is_denied |= own.error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    range->is_unread = batches.count == 0 || record_batch_next_offset(&batches.at[batches.count - 1].batch) <= offset;
    if (range->is_unread)
        (void)snprintf(range->trouble, sizeof range->trouble, "node %d sends no records at offset %lld: %s", range->row->leader,
                       (long long)offset, own.error_code ? kafka_error_message(own.error_code) : "try again");
    else if (scan->picks.wants_newest)
        scan_backward(scan, range, batches, offset, share);
    else
        scan_forward(scan, range, batches);
    arena_rewind(arena, mark);
}

/* ---- rounds ---- */

static struct fetch_response_partitions *find_fetched_partition(const struct fetch_response_responses *topic, int32_t partition)
{
    for (int32_t i = 0; topic && i < topic->partitions_count; i++)
        if (topic->partitions[i].partition_index == partition) return &topic->partitions[i];
    return NULL;
}

/* The ranges have one leader. */
static void scan_ranges_in_one_fetch(struct record_scan *scan, struct scan_range **ranges, size_t count, size_t share)
{
    struct arena_mark mark = arena_mark(client_arena(scan->client));
    struct admin_fetch fetches[FETCH_RANGES_MAX];
    struct fetch_response_responses *topic = NULL;
    int32_t leader = ranges[0]->row->leader;
    for (size_t i = 0; i < count; i++)
        fetches[i] = (struct admin_fetch){.partition = {.topic = ranges[i]->row->topic, .index = ranges[i]->row->partition},
                                          .leader_epoch = -1,
                                          .last_fetched_epoch = -1,
                                          .offset = next_fetch_offset(scan, ranges[i]),
                                          .bytes = (int32_t)share,
                                          .is_read_committed = true};
    enum kafka_error error = KAFKA_NONE;
    if (count > 1) error = admin_fetch_several(scan->client, leader, fetches, (int32_t)count, &topic);
    for (size_t i = 0; i < count; i++) {
        ranges[i]->is_unread = error != KAFKA_NONE;
        if (error)
            (void)snprintf(ranges[i]->trouble, sizeof ranges[i]->trouble, "node %d sends no records: %s", leader,
                           kafka_error_message(error));
        if (may_scan_on(scan, ranges[i]))
            scan_fetched_range(scan, ranges[i], fetches[i].offset, share, find_fetched_partition(topic, ranges[i]->row->partition));
    }
    arena_rewind(client_arena(scan->client), mark);
}

/* Takes the ranges out of `waiting`. */
static void scan_round(struct record_scan *scan, struct scan_range **waiting, size_t count, size_t share, size_t fetch_bytes)
{
    for (size_t first = 0; first < count; first++) {
        struct scan_range *together[FETCH_RANGES_MAX];
        size_t taken = 0;
        if (!waiting[first] || !may_scan_on(scan, waiting[first])) continue;
        int32_t leader = waiting[first]->row->leader;
        for (size_t i = first; i < count && (taken == 0 || (taken + 1) * share <= fetch_bytes); i++) {
            if (!waiting[i] || waiting[i]->row->leader != leader || !is_range_open(scan, waiting[i])) continue;
            together[taken++] = waiting[i];
            waiting[i] = NULL;
        }
        if (taken > 0) scan_ranges_in_one_fetch(scan, together, taken, share);
    }
}

/* The shares begin small, so that even a short scan has time for whole rounds. Which range comes first is left to chance, so that a series
 * of scans that end within a round prefers none. */
static void scan_rounds(struct record_scan *scan)
{
    struct scan_range **waiting = (struct scan_range **)arena_calloc(client_arena(scan->client), scan->range_count, sizeof *waiting);
    size_t fetch_bytes = min_size(scan->memory_bytes / 16, FETCH_BYTES_MAX);
    size_t first = env_random64(client_env(scan->client)) % scan->range_count;
    for (size_t share = SHARE_BYTES_MIN; !scan->is_exhausted; share = min_size(share * 2, SHARE_BYTES_MAX)) {
        size_t count = 0;
        for (size_t i = 0; i < scan->range_count; i++) {
            struct scan_range *range = &scan->ranges[(first + i) % scan->range_count];
            if (is_range_open(scan, range)) waiting[count++] = range;
        }
        if (count == 0) return;
        share = max_size(min_size(share, fetch_bytes / count), SHARE_BYTES_MIN);
        scan_round(scan, waiting, count, share, fetch_bytes);
    }
}

void record_scan_run(struct record_scan *scan, int64_t time_ms)
{
    bool is_backward = scan->picks.wants_newest;
    scan->until_ns = env_clock_ns(client_env(scan->client)) + (time_ms * 1000000);
    for (struct scan_range *range = scan->ranges; range < scan->ranges + scan->range_count; range++) {
        range->at = is_backward ? range->to : range->from;
        range->rank = is_backward ? INT64_MAX : INT64_MIN;
        range->rank_max = INT64_MAX;
        range->unused_rank = INT64_MIN;
        range->step = (int64_t)scan->picks.limit + 1;
    }
    scan_rounds(scan);
    for (struct scan_range *range = scan->ranges; range < scan->ranges + scan->range_count; range++) {
        if (is_backward)
            range->from = max_i64(range->from, range->at);
        else
            range->to = min_i64(range->to, range->at);
    }
}
