/* Reads the committed records of a topic between given offsets. */
#include "broker/tables/round_internal.h"

#include "common/checked.h"
#include "common/mutant.h"
#include "proto/records/aborted.h"

#include <inttypes.h>
#include <stdio.h>

#define EXPANDED_BYTES_MAX ((size_t)32 << 20) /* of one batch */
#define IDLE_FETCHES_MAX   20                 /* a quota may leave responses empty for a while */

void log_scan_init(struct log_scan *scan, struct table_round *round)
{
    *scan = (struct log_scan){.round = round, .count = (size_t)round->topic.partition_count};
    scan->cursors = arena_calloc(round->arena, scan->count, sizeof *scan->cursors);
    for (size_t p = 0; p < scan->count; p++) log_scan_aim(scan, (struct log_position){(int32_t)p, -1, 0}, 0);
}

void log_scan_aim(struct log_scan *scan, struct log_position from, int64_t end)
{
    ASSERT(from.partition >= 0 && (size_t)from.partition < scan->count && from.offset >= 0);
    struct scan_cursor *cursor = &scan->cursors[from.partition];
    *cursor = (struct scan_cursor){.position = from, .end = end < 0 ? from.offset : end, .diverged_at = -1, .diverged_epoch = -1};
    cursor->is_unconfirmed = end >= 0 && from.epoch >= 0 && !MUTANT("table_trusts_same_end");
}

static void block_cursor(struct log_scan *scan, struct scan_cursor *cursor, const char *why)
{
    cursor->is_blocked = true;
    (void)snprintf(scan->blocked_reason, sizeof scan->blocked_reason, "partition %d cannot be read at offset %" PRId64 ": %.900s",
                   cursor->position.partition, cursor->position.offset, why);
}

/* Over offsets without a record. */
static void skip_to_offset(struct log_scan *scan, struct scan_cursor *cursor, int64_t offset, bool were_removed)
{
    offset = min_i64(offset, cursor->end);
    if (offset <= cursor->position.offset) return;
    if (were_removed && scan->skip) scan->skip(scan, cursor->position.partition, cursor->position.offset, offset);
    cursor->position.offset = offset;
}

static void offer_record(struct log_scan *scan, struct scan_cursor *cursor, const struct record_batch *batch, const struct record *record,
                         const char *flaw)
{
    scan->result = scan->take(scan, cursor->position.partition, record, flaw);
    if (scan->result == TAKE_FAILED) return;
    cursor->position.epoch = batch->partition_leader_epoch;
    cursor->position.offset = flaw ? min_i64(record_batch_next_offset(batch), cursor->end) : record->offset + 1;
}

/* A batch that its producer has made unreadable becomes one row, so that it does not stop the table. */
static void scan_records(struct log_scan *scan, struct scan_cursor *cursor, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    enum err err = record_iterator_init(&records, batch, EXPANDED_BYTES_MAX);
    while (!err && scan->result == TAKE_MORE && cursor->position.offset < cursor->end && record_iterator_next(&records, &record)) {
        if (record.offset > record_batch_last_offset(batch)) err = ERR_CORRUPT;
        if (err || record.offset < cursor->position.offset) continue;
        skip_to_offset(scan, cursor, record.offset, true);
        if (record.offset < cursor->end) offer_record(scan, cursor, batch, &record, NULL);
    }
    bool has_more = scan->result == TAKE_MORE && cursor->position.offset < min_i64(cursor->end, record_batch_next_offset(batch));
    if (err == ERR_NO_SNAPPY) {
        block_cursor(scan, cursor, SNAPPY_MISSING);
    } else if (has_more && (err || !record_iterator_is_whole(&records))) {
        record = (struct record){.offset = cursor->position.offset, .timestamp = batch->max_timestamp, .value = batch->bytes};
        offer_record(scan, cursor, batch, &record,
                     err == ERR_LIMIT ? "this batch expands to more than 32 MiB" : "the records of this batch cannot be read");
    }
    record_iterator_deinit(&records);
}

static void scan_one_batch(struct log_scan *scan, struct scan_cursor *cursor, const struct record_batch *batch, bool is_committed)
{
    skip_to_offset(scan, cursor, batch->base_offset, true);
    if (cursor->position.offset >= min_i64(cursor->end, record_batch_next_offset(batch))) return;
    if (is_committed && batch->count > 0) scan_records(scan, cursor, batch);
    if (scan->result != TAKE_MORE || cursor->is_blocked) return;
    skip_to_offset(scan, cursor, record_batch_next_offset(batch), is_committed && record_batch_is_thinned(batch));
    cursor->position.epoch = batch->partition_leader_epoch;
}

static void scan_fetched_batches(struct log_scan *scan, struct scan_cursor *cursor, struct fetch_response_partitions *response)
{
    struct aborted_filter aborted;
    struct record_batch batch;
    cursor->stable_end = response->last_stable_offset;
    aborted_filter_init(&aborted, response);
    for (struct slice rest = response->records; scan->result == TAKE_MORE && !cursor->is_blocked && cursor->position.offset < cursor->end;
         rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n)) {
        enum err err = record_batch_parse(rest, &batch);
        if (err == ERR_AGAIN) break;
        if (err || !record_batch_is_crc_valid(&batch)) {
            block_cursor(scan, cursor, "the leader has sent a damaged batch, or one of a format before Kafka 0.11");
            break;
        }
        bool is_committed = aborted_filter_passes(&aborted, &batch);
        scan_one_batch(scan, cursor, &batch, is_committed || (MUTANT("table_takes_aborted") && !record_batch_is_control(&batch)));
    }
    aborted_filter_deinit(&aborted);
}

static void note_divergence(struct scan_cursor *cursor, struct fetch_response_diverging_epoch common)
{
    cursor->diverged_at = min_i64(common.end_offset, cursor->position.offset);
    cursor->diverged_epoch = common.epoch;
}

static void take_fetch_response(void *user, struct fetch_response_partitions *response)
{
    struct log_scan *scan = user;
    if (scan->result != TAKE_MORE || response->partition_index < 0 || (size_t)response->partition_index >= scan->count) return;
    struct scan_cursor *cursor = &scan->cursors[response->partition_index];
    bool is_beyond_end = cursor->position.offset > cursor->end;
    if (!response->error_code) cursor->is_unconfirmed = false;
    if (response->error_code == KAFKA_OFFSET_OUT_OF_RANGE && is_beyond_end)
        cursor->diverged_at = cursor->end;
    else if (response->error_code == KAFKA_OFFSET_OUT_OF_RANGE)
        block_cursor(scan, cursor, "it was deleted meanwhile");
    else if (response->error_code)
        world_fail(scan->round->world, "%s", kafka_error_message(response->error_code));
    else if (response->diverging_epoch.end_offset >= 0)
        note_divergence(cursor, response->diverging_epoch);
    else if (is_beyond_end)
        cursor->end = cursor->position.offset;
    else
        scan_fetched_batches(scan, cursor, response);
}

/* A cursor at or beyond its end is fetched once, because only the leader can tell whether the log has lost or replaced records. */
static size_t list_open_cursors(const struct log_scan *scan, size_t first, struct log_position *positions, uint64_t *progress)
{
    size_t count = 0;
    *progress = 0;
    for (size_t i = 0; i < scan->count; i++) {
        const struct scan_cursor *cursor = &scan->cursors[(first + i) % scan->count];
        bool needs_fetch = cursor->position.offset != cursor->end || cursor->is_unconfirmed;
        *progress += (uint64_t)cursor->position.offset + !cursor->is_unconfirmed;
        if (needs_fetch && !cursor->is_blocked && cursor->diverged_at < 0) positions[count++] = cursor->position;
    }
    return count;
}

/* Each fetch begins with another partition, so that none is always the one for which no room is left. */
bool log_scan_run(struct log_scan *scan)
{
    struct table_world *world = scan->round->world;
    struct log_position *positions = arena_calloc(scan->round->arena, scan->count, sizeof *positions);
    size_t first = (size_t)(world->random(world) % scan->count), idle = 0, count = 0;
    uint64_t progress = 0, before = 0;
    for (; scan->result == TAKE_MORE && (count = list_open_cursors(scan, first++, positions, &progress)) > 0; before = progress) {
        idle = progress == before ? idle + 1 : 0;
        for (size_t i = 0; idle > IDLE_FETCHES_MAX && i < count; i++)
            block_cursor(scan, &scan->cursors[positions[i].partition], world->reason);
        if (idle > IDLE_FETCHES_MAX) break;
        world_fail(world, "its leader sends no records");
        world->fetch(world, positions, count, take_fetch_response, scan);
    }
    return scan->result != TAKE_FAILED && (!*scan->blocked_reason || world_fail(world, "%s", scan->blocked_reason));
}
