/* Finds offsets by time. */
#include "broker/storage/log/damage_internal.h"
#include "broker/storage/log/log_export.h"

#include "broker/storage/log/log_direct_internal.h"
#include "common/assert.h"
#include "common/checked.h"

/* The most that a batch may expand to when it is searched. For a larger one the answer is its first offset. */
#define DECOMPRESSED_MAX ((size_t)128 * 1024 * 1024)
#define WANT_BYTES       ((size_t)128 * 1024)

enum err plog_find_in_batch(const struct record_batch *batch, int64_t start, int64_t timestamp_ms, struct plog_found_offset *out)
{
    struct record_iterator it;
    struct record record;
    bool is_found = false;
    enum err err = record_iterator_init(&it, batch, DECOMPRESSED_MAX);
    while (!err && !is_found && record_iterator_next(&it, &record)) {
        is_found = record.timestamp >= timestamp_ms && record.offset >= start;
        out->offset = record.offset;
        out->timestamp_ms = record.timestamp;
    }
    record_iterator_deinit(&it);
    if (err == ERR_NO_SNAPPY) return err;
    if (err) {
        out->offset = max_i64(batch->base_offset, start);
        out->timestamp_ms = batch->max_timestamp;
        is_found = true;
    }
    if (is_found) out->leader_epoch = batch->partition_leader_epoch;
    return is_found ? ERR_OK : ERR_NOT_FOUND;
}

/* Reads the whole batch at `position` and searches its records. */
static enum err search_batch(struct segment_cursor *cursor, int64_t position, size_t size, int64_t start, int64_t timestamp_ms,
                             struct plog_found_offset *out, bool *is_found)
{
    struct segment *segment = cursor->segment;
    struct buf *buf = buf_create(size);
    struct record_batch batch;
    enum err err = env_pread_now(segment->shared->env, segment->file, buf->data, size, position, &buf->size);
    if (!err && record_batch_parse(buf_slice(buf), &batch)) err = ERR_CORRUPT;
    if (!err) {
        err = plog_find_in_batch(&batch, start, timestamp_ms, out);
        *is_found = !err;
        if (err == ERR_NOT_FOUND) err = ERR_OK;
    }
    if (err == ERR_AGAIN) out->want = (struct plog_want){.file = env_file_ref(segment->file), .position = position, .size = size};
    buf_unref(buf);
    return err;
}

/* Checks a batch as for a fetch. A wrong offset in the answer would make a consumer skip records. */
static enum err check_timed_batch(struct plog *log, struct segment *segment, int64_t position, int64_t offset, struct plog_want *want)
{
    struct plog_read read = {.offset = offset, .is_first_whole = true};
    struct batch_range range = {0};
    if (position >= segment->size - segment->health.added_bytes) return ERR_OK;
    enum err err = plog_find_checked_range(log, segment, &read, INT64_MAX, &range);
    *want = read.want;
    return err == ERR_NOT_FOUND || (!err && range.from != position) ? ERR_CORRUPT : err;
}

/* Searches the segment from the batch that contains `offset` on, for a record that is not below `start`. ERR_NOT_FOUND: there is none. */
static enum err search_segment(struct plog *log, struct segment *segment, int64_t offset, int64_t start, int64_t timestamp_ms,
                               struct plog_found_offset *out)
{
    struct segment_cursor cursor;
    struct record_batch head;
    size_t size = 0;
    int64_t position = 0;
    bool is_found = false;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_LOOKUP, false);
    cursor.want = &out->want;
    cursor.want_size = WANT_BYTES;
    enum err err = plog_prepare_file_read(log, segment, &out->want);
    if (!err) err = segment_load_index_at(segment, offset, 0, &out->want);
    if (!err) err = segment_cursor_seek(&cursor, offset, &position, &head, &size);
    while (!err && !is_found) {
        bool is_candidate = head.max_timestamp >= timestamp_ms;
        if (is_candidate) err = check_timed_batch(log, segment, position, head.base_offset, &out->want);
        if (is_candidate && !err) err = search_batch(&cursor, position, size, start, timestamp_ms, out, &is_found);
        if (err || is_found) break;
        position += (int64_t)size;
        err = position < segment->size ? segment_cursor_head(&cursor, position, &head, &size) : ERR_NOT_FOUND;
    }
    segment_cursor_deinit(&cursor);
    if (err == ERR_CORRUPT && segment->health.flaw_count == 0) plog_suspect(log, segment->base_offset);
    return err;
}

static void not_found(struct plog_found_offset *out)
{
    *out = (struct plog_found_offset){.offset = -1, .timestamp_ms = -1, .leader_epoch = -1};
}

/* ERR_NOT_FOUND becomes a good answer without an offset. After ERR_IO the log fails. */
static enum err finish_time(struct plog *log, enum err err, struct plog_found_offset *out)
{
    struct plog_want want = out->want;
    if (err) not_found(out);
    out->want = want;
    if (err == ERR_NOT_FOUND) return ERR_OK;
    return err == ERR_IO ? plog_check(log, err) : err;
}

enum err plog_find_timestamp(struct plog *log, int64_t timestamp_ms, int64_t limit, struct plog_found_offset *out)
{
    enum err err = ERR_NOT_FOUND;
    not_found(out);
    if (log->is_failed) return ERR_IO;
    for (uint32_t i = 0; err == ERR_NOT_FOUND && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->size == 0 || segment->max_timestamp_ms < timestamp_ms || segment->next_offset <= log->start) continue;
        int64_t from = 0;
        err = segment_floor_time(segment, timestamp_ms, i > 0 ? log->segments[i - 1]->max_timestamp_ms : -1, &out->want, &from);
        if (err) break;
        err = search_segment(log, segment, max_i64(from, log->start), log->start, timestamp_ms, out);
    }
    if (!err && out->offset >= limit) err = ERR_NOT_FOUND;
    return finish_time(log, err, out);
}

enum err plog_find_max_timestamp(struct plog *log, struct plog_found_offset *out)
{
    struct segment *best = NULL;
    not_found(out);
    if (log->is_failed) return ERR_IO;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->max_timestamp_ms >= 0 && (!best || segment->max_timestamp_ms > best->max_timestamp_ms)) best = segment;
    }
    if (!best) return ERR_OK;
    enum err err = search_segment(log, best, best->max_timestamp_last, 0, best->max_timestamp_ms, out);
    return finish_time(log, err, out);
}
