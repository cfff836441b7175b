#include "broker/cli/console/record_scan.h"

#include "common/checked.h"
#include "common/mem.h"

#include <stdio.h>

#define PICKED_BYTES_MAX  ((size_t)1 << 20) /* but always one record */
#define SCANNED_BYTES_MAX ((size_t)256 << 20)
#define HEADER_JSON_BYTES 32
#define FIRST_FETCH_BYTES (32 << 10) /* often enough for a page */
#define FETCH_BYTES       (1 << 20)
#define STEP_RECORDS_MAX  2000 /* of one step back through a compacted log */

/* ---- picks --------------------------------------------------------------------------------------------------------- */

static size_t pick_weight(const struct record *record)
{
    return record->key.n + record->value.n + record->headers.n + (size_t)record->header_count * HEADER_JSON_BYTES;
}

static uint8_t *move_into_pick(uint8_t *at, struct slice *bytes)
{
    if (slice_is_null(*bytes)) return at;
    bytes->p = memcpy(at, bytes->p, bytes->n);
    return at + bytes->n;
}

static void drop_worst_pick(struct record_scan *scan)
{
    scan->pick_count--;
    struct scan_pick worst = scan->picks[scan->wants_newest ? 0 : scan->pick_count];
    if (scan->wants_newest) {
        memmove(scan->picks, scan->picks + 1, scan->pick_count * sizeof *scan->picks);
        worst.range->from = worst.record.offset + 1;
    } else {
        worst.range->to = worst.record.offset;
    }
    scan->has_dropped = true;
    scan->dropped_rank = worst.rank;
    scan->picked_bytes -= pick_weight(&worst.record);
    mem_free(worst.bytes);
}

static void pick_record(struct record_scan *scan, struct scan_range *range, const struct record *record,
                        struct batch_transaction transaction)
{
    struct scan_pick pick = {range, range->rank, *record, transaction, mem_alloc(record->key.n + record->value.n + record->headers.n)};
    move_into_pick(move_into_pick(move_into_pick(pick.bytes, &pick.record.key), &pick.record.value), &pick.record.headers);
    size_t at = scan->pick_count++;
    for (; at > 0 && scan->picks[at - 1].rank > pick.rank; at--) scan->picks[at] = scan->picks[at - 1];
    scan->picks[at] = pick;
    scan->picked_bytes += pick_weight(record);
    /* A small record must not take the place of a larger one with a better rank that did not fit. */
    if (scan->has_dropped && (scan->wants_newest ? pick.rank < scan->dropped_rank : pick.rank >= scan->dropped_rank)) {
        int64_t rank = scan->dropped_rank;
        drop_worst_pick(scan);
        scan->dropped_rank = rank;
    }
    while (scan->pick_count > scan->limit || (scan->pick_count > 1 && scan->picked_bytes > PICKED_BYTES_MAX)) drop_worst_pick(scan);
}

/* ---- reading ------------------------------------------------------------------------------------------------------- */

static bool may_scan_on(const struct record_scan *scan, const struct scan_range *range, int64_t at)
{
    if (scan->counted_max > 0 && scan->scanned_records > scan->counted_max) return false;
    return at < range->to && !*range->trouble && scan->scanned_bytes < SCANNED_BYTES_MAX &&
           env_clock_ns(client_env(scan->client)) < scan->until_ns;
}

/* Reads the records from `at` on. A batch that cannot be read is reported and stepped over, so that the next request gets past it. */
static void scan_page_batch(struct record_scan *scan, struct scan_range *range, const struct record_batch *batch, int64_t at,
                            struct batch_transaction transaction)
{
    struct record_iterator it;
    struct record record;
    enum err err = record_iterator_init(&it, batch, scan->batch_bytes_max);
    if (!record_batch_is_crc_valid(batch)) err = ERR_CORRUPT;
    scan->scanned_bytes += it.decompressed ? it.decompressed->size : record_batch_size(batch);
    bool is_enough = false;
    while (!err && !is_enough && record_iterator_next(&it, &record)) {
        is_enough = record.offset >= range->to;
        if (is_enough || record.offset < at) continue;
        scan->scanned_records++;
        if (scan->counted_max > 0 || (scan->matches && !scan->matches(scan->user, &record))) continue;
        range->rank = max_i64(range->rank, record.timestamp);
        pick_record(scan, range, &record, transaction);
    }
    if (!err && !is_enough && !record_iterator_is_whole(&it)) err = ERR_CORRUPT;
    record_iterator_deinit(&it);
    if (!err) return;
    char too_large[64];
    (void)snprintf(too_large, sizeof too_large, "expand to more than %zu MiB", scan->batch_bytes_max >> 20);
    const char *why = err == ERR_LIMIT ? too_large : err == ERR_NOT_FOUND ? "need libsnappy on this node" : "are damaged";
    (void)snprintf(range->trouble, sizeof range->trouble, "offsets %lld to %lld are left out: they %s", (long long)batch->base_offset,
                   (long long)record_batch_last_offset(batch), why);
}

/* Returns the offset behind what was read. */
static int64_t scan_one_fetch(struct record_scan *scan, struct scan_range *range, int64_t at, int32_t bytes)
{
    struct fetch_response_partitions fetched = group_fetch_with_outcomes(scan->client, range->row, at, bytes);
    struct slice rest = fetched.records;
    struct record_batch batch;
    int16_t error = fetched.error_code;
    scan->is_denied |= error == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (error || record_batch_parse(rest, &batch))
        (void)snprintf(range->trouble, sizeof range->trouble, "node %d sends no records at offset %lld: %s", range->row->leader,
                       (long long)at, error ? kafka_error_message(error) : "try again");
    while (may_scan_on(scan, range, at) && !record_batch_parse(rest, &batch)) {
        struct batch_transaction transaction = group_transaction_of_batch(&fetched, &batch);
        if (!record_batch_is_control(&batch) || (transaction.is_marker && scan->wants_markers))
            scan_page_batch(scan, range, &batch, at, transaction);
        at = max_i64(at, record_batch_next_offset(&batch));
        rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n);
    }
    return at;
}

static void scan_whole_range(struct record_scan *scan, struct scan_range *range)
{
    struct arena *arena = client_arena(scan->client);
    int64_t at = range->from;
    range->rank = INT64_MIN;
    for (int32_t bytes = FIRST_FETCH_BYTES; may_scan_on(scan, range, at); bytes = FETCH_BYTES) {
        struct arena_mark mark = arena_mark(arena);
        at = scan_one_fetch(scan, range, at, bytes);
        arena_rewind(arena, mark);
    }
    if (scan->wants_newest && at < range->to && !*range->trouble)
        (void)snprintf(range->trouble, sizeof range->trouble, "its newest records were not reached: ask for fewer, or for one partition");
    range->to = min_i64(range->to, at);
}

/* ---- compacted logs ------------------------------------------------------------------------------------------------ */

/* Returns an offset with `missing` records between it and the range, as far as half of the remaining time and bytes allow. Steps double to
 * cross a gap, and halve once one of them has met too many records. */
static int64_t step_back_over_gaps(struct record_scan *scan, const struct scan_range *range, int64_t missing)
{
    struct record_scan count = {.client = scan->client,
                                .batch_bytes_max = scan->batch_bytes_max,
                                .wants_markers = scan->wants_markers,
                                .counted_max = STEP_RECORDS_MAX};
    size_t held_back = (SCANNED_BYTES_MAX - min_size(scan->scanned_bytes, SCANNED_BYTES_MAX)) / 2;
    count.scanned_bytes = scan->scanned_bytes + held_back;
    count.until_ns = scan->until_ns / 2 + env_clock_ns(client_env(scan->client)) / 2;
    int64_t from = range->from, step = missing;
    for (bool has_overshot = false; missing > 0 && step > 0 && from > range->row->start;) {
        struct scan_range part = {.row = range->row, .from = max_i64(from - step, range->row->start), .to = from};
        count.scanned_records = 0;
        scan_whole_range(&count, &part);
        if (part.to < from) {
            if (count.scanned_records <= count.counted_max) break;
            has_overshot = true;
            step /= 2;
            continue;
        }
        from = part.from;
        missing -= count.scanned_records;
        if (!has_overshot) step = saturating_add_i64(step, step);
    }
    scan->scanned_bytes = count.scanned_bytes - held_back;
    return from;
}

static void unpick_range(struct record_scan *scan, const struct scan_range *range)
{
    size_t kept = 0;
    for (size_t i = 0; i < scan->pick_count; i++) {
        if (scan->picks[i].range != range) {
            scan->picks[kept++] = scan->picks[i];
            continue;
        }
        scan->picked_bytes -= pick_weight(&scan->picks[i].record);
        mem_free(scan->picks[i].bytes);
    }
    scan->pick_count = kept;
}

/* The last N offsets of a compacted log hold fewer than N records. Then the range begins earlier, and is read again. */
static void scan_enough_of_range(struct record_scan *scan, struct scan_range *range)
{
    int64_t from = range->from, scanned_before = scan->scanned_records;
    scan_whole_range(scan, range);
    if (!scan->wants_newest || scan->matches || *range->trouble || range->from != from) return;
    range->from = step_back_over_gaps(scan, range, (int64_t)scan->limit - (scan->scanned_records - scanned_before));
    if (range->from == from) return;
    unpick_range(scan, range);
    scan->scanned_records = scanned_before;
    scan_whole_range(scan, range);
}

void record_scan_run(struct record_scan *scan, int64_t time_ms)
{
    scan->picks = mem_calloc(scan->limit + 1, sizeof *scan->picks);
    scan->until_ns = env_clock_ns(client_env(scan->client)) + time_ms * 1000000;
    for (size_t i = 0; i < scan->range_count; i++) scan_enough_of_range(scan, &scan->ranges[i]);
}

void record_scan_deinit(struct record_scan *scan)
{
    for (size_t i = 0; i < scan->pick_count; i++) mem_free(scan->picks[i].bytes);
    mem_free(scan->picks);
}
