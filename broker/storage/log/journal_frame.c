#include "broker/storage/log/journal_frame.h"

#include "common/array.h"
#include "common/big_endian.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/reader.h"

#include <stdlib.h>

#define JOURNAL_MAGIC  0x534b4a31u /* "SKJ1" */
#define CHECKED_FROM   ((size_t)8) /* the checksum covers everything after the magic and itself */
#define POSITION_LIMIT (INT64_MAX / 2)

static size_t whole_blocks(size_t size) { return (size + ENV_BLOCK - 1) / ENV_BLOCK * ENV_BLOCK; }

static uint32_t frame_checksum(const uint8_t *bytes, size_t size) { return crc32c(slice_make(bytes + CHECKED_FROM, size - CHECKED_FROM)); }

int64_t journal_frame_next(const struct journal_frame *frame)
{
    return frame->position + min_i64((int64_t)whole_blocks(frame->size), frame->ring_bytes - frame->position % frame->ring_bytes);
}

/* ---- writing ---- */

static uint8_t *store_big_endian(uint8_t *p, int64_t value, size_t n)
{
    big_endian_store(p, (uint64_t)value, n);
    return p + n;
}

static uint8_t *store_uuid(uint8_t *p, struct uuid id)
{
    memcpy(p, id.bytes, sizeof id.bytes);
    return p + sizeof id.bytes;
}

size_t journal_entry_put(uint8_t *into, const struct journal_entry *entry)
{
    uint8_t *p = store_uuid(into, entry->topic_id);
    p = store_big_endian(p, entry->partition, 4);
    p = store_big_endian(p, entry->generation, 8);
    p = store_big_endian(p, entry->segment_base, 8);
    p = store_big_endian(p, entry->at, 4);
    p = store_big_endian(p, entry->next_offset, 8);
    p = store_big_endian(p, (int64_t)entry->batches.n, 4);
    ASSERT(p == into + JOURNAL_ENTRY_HEAD);
    memcpy(p, entry->batches.p, entry->batches.n);
    return JOURNAL_ENTRY_HEAD + entry->batches.n;
}

size_t journal_frame_seal(uint8_t *bytes, const struct journal_frame *frame)
{
    uint8_t *p = store_uuid(bytes + CHECKED_FROM, frame->identity.directory_id);
    p = store_uuid(p, frame->identity.journal_id);
    p = store_big_endian(p, frame->ring_bytes, 8);
    p = store_big_endian(p, frame->position, 8);
    p = store_big_endian(p, frame->released, 8);
    p = store_big_endian(p, (int64_t)frame->size, 4);
    ASSERT(p == bytes + JOURNAL_FRAME_HEAD);
    p = store_big_endian(bytes, JOURNAL_MAGIC, 4);
    (void)store_big_endian(p, frame_checksum(bytes, frame->size), 4);
    memset(bytes + frame->size, 0, whole_blocks(frame->size) - frame->size);
    return whole_blocks(frame->size);
}

/* ---- reading ---- */

static struct uuid load_uuid(struct reader *r)
{
    struct uuid id = UUID_ZERO;
    struct slice bytes = reader_bytes(r, sizeof id.bytes);
    if (reader_ok(r)) memcpy(id.bytes, bytes.p, sizeof id.bytes);
    return id;
}

bool journal_read_identity(struct slice head, struct journal_identity *identity)
{
    struct reader r = reader_make(head);
    bool has_magic = reader_u32(&r) == JOURNAL_MAGIC;
    (void)reader_u32(&r);
    identity->directory_id = load_uuid(&r);
    identity->journal_id = load_uuid(&r);
    return has_magic && reader_ok(&r);
}

static bool is_frame_in_place(const struct journal_frame *frame, size_t at)
{
    if (frame->ring_bytes <= 0 || frame->ring_bytes > INT32_MAX || frame->position > POSITION_LIMIT) return false;
    if (frame->released < 0 || frame->released > frame->position) return false;
    return frame->position - frame->released < frame->ring_bytes && frame->position % frame->ring_bytes == (int64_t)at;
}

/* Whether a whole frame of this journal begins at byte `at` of the file. */
static bool parse_journal_frame(struct slice file, size_t at, struct journal_identity identity, struct journal_frame *frame)
{
    if (at >= file.n) return false;
    struct reader r = reader_make(slice_make(file.p + at, file.n - at));
    if (reader_u32(&r) != JOURNAL_MAGIC) return false;
    uint32_t checksum = reader_u32(&r);
    if (!uuid_equal(load_uuid(&r), identity.directory_id) || !uuid_equal(load_uuid(&r), identity.journal_id)) return false;
    frame->identity = identity;
    frame->ring_bytes = reader_i64(&r);
    frame->position = reader_i64(&r);
    frame->released = reader_i64(&r);
    frame->size = reader_u32(&r);
    if (!reader_ok(&r) || frame->size < JOURNAL_FRAME_HEAD || frame->size > min_size(JOURNAL_FRAME_MAX, file.n - at)) return false;
    return is_frame_in_place(frame, at) && frame_checksum(file.p + at, frame->size) == checksum;
}

/* Its position is -1 if the file has no frame. */
static struct journal_frame find_newest_frame(struct slice file, struct journal_identity identity)
{
    struct journal_frame newest = {.position = -1}, frame = {0};
    for (size_t at = 0; at < file.n; at += ENV_BLOCK)
        if (parse_journal_frame(file, at, identity, &frame) && frame.position > newest.position) newest = frame;
    return newest;
}

static bool parse_journal_entry(struct reader *r, struct journal_entry *entry)
{
    entry->topic_id = load_uuid(r);
    entry->partition = reader_i32(r);
    entry->generation = reader_i64(r);
    entry->segment_base = reader_i64(r);
    entry->at = reader_i32(r);
    entry->next_offset = reader_i64(r);
    entry->batches = reader_bytes(r, reader_u32(r));
    return reader_ok(r) && entry->generation > 0 && entry->at >= 0 && entry->segment_base >= 0 && entry->next_offset > entry->segment_base;
}

static bool collect_entries(struct journal_contents *contents, size_t *capacity, struct slice bytes)
{
    for (struct reader r = reader_make(bytes); r.left > 0;) {
        struct journal_entry entry;
        if (!parse_journal_entry(&r, &entry)) return false;
        ARRAY_GROW(contents->entries, contents->count, *capacity, 64);
        contents->entries[contents->count++] = entry;
        contents->batch_bytes += (int64_t)entry.batches.n;
    }
    return true;
}

static int order_of_i64(int64_t a, int64_t b) { return (a > b) - (a < b); }

static int order_of_logs(const struct journal_entry *entry, struct uuid topic_id, int32_t partition)
{
    int order = memcmp(entry->topic_id.bytes, topic_id.bytes, sizeof topic_id.bytes);
    return order ? order : order_of_i64(entry->partition, partition);
}

static int order_of_entries(const void *left, const void *right)
{
    const struct journal_entry *a = left, *b = right;
    int order = order_of_logs(a, b->topic_id, b->partition);
    if (!order) order = order_of_i64(a->generation, b->generation);
    return order ? order : order_of_i64(a->next_offset, b->next_offset);
}

/* Whether the head of a frame with this position is in its place. That of an earlier lap has a lower position. */
static bool has_frame_head(struct slice file, int64_t position, const struct journal_frame *before)
{
    struct journal_frame frame = {.position = -1};
    (void)parse_journal_frame(file, (size_t)(position % before->ring_bytes), before->identity, &frame);
    return frame.position == position;
}

/* A frame is written only when the one before it is durable. So the newest whole frame proves that all from its `released` on were whole
 * once. After a missing one, the search goes on block by block. */
void journal_contents_parse(struct journal_contents *contents, struct slice file, struct journal_identity identity)
{
    struct journal_frame newest = find_newest_frame(file, identity), frame = {0};
    size_t capacity = 0;
    *contents = (struct journal_contents){.is_damaged = newest.position < 0 || (int64_t)file.n < newest.ring_bytes};
    for (int64_t position = newest.released; position <= newest.position;) {
        size_t at = (size_t)(position % newest.ring_bytes);
        bool is_good = parse_journal_frame(file, at, identity, &frame) && frame.position == position &&
                       collect_entries(contents, &capacity, slice_make(file.p + at + JOURNAL_FRAME_HEAD, frame.size - JOURNAL_FRAME_HEAD));
        contents->is_damaged |= !is_good;
        position = is_good ? journal_frame_next(&frame) : position + (int64_t)ENV_BLOCK;
    }
    contents->has_bad_end = newest.position >= 0 && has_frame_head(file, journal_frame_next(&newest), &newest);
    if (contents->count > 0) qsort(contents->entries, contents->count, sizeof *contents->entries, order_of_entries);
}

void journal_contents_deinit(struct journal_contents *contents)
{
    mem_free(contents->entries);
    *contents = (struct journal_contents){0};
}

size_t journal_contents_find(const struct journal_contents *contents, struct uuid topic_id, int32_t partition, size_t *first)
{
    size_t low = 0, high = contents->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (order_of_logs(&contents->entries[middle], topic_id, partition) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < contents->count && order_of_logs(&contents->entries[high], topic_id, partition) == 0) high++;
    *first = low;
    return high - low;
}
