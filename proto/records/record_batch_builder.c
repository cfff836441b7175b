#include "common/assert.h"
#include "common/checked.h"
#include "proto/records/record_batch.h"

void record_batch_spec_init(struct record_batch_spec *spec)
{
    *spec = (struct record_batch_spec){.producer_id = NO_PRODUCER_ID, .producer_epoch = NO_PRODUCER_EPOCH, .base_sequence = NO_SEQUENCE};
}

void record_batch_builder_init(struct record_batch_builder *b, const struct record_batch_spec *spec)
{
    *b = (struct record_batch_builder){.spec = *spec, .max_timestamp = NO_TIMESTAMP};
    writer_init(&b->w, (size_t)2 * RECORD_BATCH_HEADER);
    memset(writer_reserve(&b->w, RECORD_BATCH_HEADER), 0, RECORD_BATCH_HEADER);
}

static size_t varint_size(int64_t value) { return uvarint_size((uint64_t)value << 1 ^ (0u - ((uint64_t)value >> 63))); }

static size_t field_size(struct slice field) { return slice_is_null(field) ? varint_size(-1) : varint_size((int64_t)field.n) + field.n; }

static void put_field(struct writer *w, struct slice field)
{
    ASSERT(field.n <= INT32_MAX);
    writer_varint32(w, slice_is_null(field) ? -1 : (int32_t)field.n);
    writer_bytes(w, field);
}

void record_batch_builder_add(struct record_batch_builder *b, int64_t timestamp, struct slice key, struct slice value,
                              const struct record_header *headers, int32_t header_count)
{
    ASSERT(header_count >= 0);
    ASSERT(b->count < INT32_MAX);
    if (b->count == 0) b->base_timestamp = timestamp;
    b->max_timestamp = max_i64(b->max_timestamp, timestamp);
    int64_t timestamp_delta = (int64_t)((uint64_t)timestamp - (uint64_t)b->base_timestamp); /* wraps, as the sum of a reader does */
    size_t size =
        1 + varint_size(timestamp_delta) + varint_size(b->count) + field_size(key) + field_size(value) + varint_size(header_count);
    for (int32_t i = 0; i < header_count; i++) size += field_size(headers[i].key) + field_size(headers[i].value);
    ASSERT(size <= INT32_MAX);
    writer_varint32(&b->w, (int32_t)size);
    writer_i8(&b->w, 0);
    writer_varint64(&b->w, timestamp_delta);
    writer_varint32(&b->w, b->count);
    put_field(&b->w, key);
    put_field(&b->w, value);
    writer_varint32(&b->w, header_count);
    for (int32_t i = 0; i < header_count; i++) {
        ASSERT(!slice_is_null(headers[i].key));
        put_field(&b->w, headers[i].key);
        put_field(&b->w, headers[i].value);
    }
    b->count++;
}

size_t record_batch_builder_size(const struct record_batch_builder *b) { return writer_size(&b->w); }

static int16_t attributes_of(const struct record_batch_spec *spec)
{
    int bits = (int)spec->compression;
    if (spec->is_log_append_time) bits |= RECORD_BATCH_LOG_APPEND_TIME;
    if (spec->is_transactional) bits |= RECORD_BATCH_TRANSACTIONAL;
    if (spec->is_control) bits |= RECORD_BATCH_CONTROL;
    return (int16_t)bits;
}

/* The CRC is set later. */
static void write_batch_header(const struct record_batch *head, size_t size, struct writer *w)
{
    writer_i64(w, head->base_offset);
    writer_i32(w, (int32_t)(size - RECORD_BATCH_PREFIX));
    writer_i32(w, head->partition_leader_epoch);
    writer_i8(w, RECORD_BATCH_MAGIC);
    writer_u32(w, 0);
    writer_i16(w, head->attributes);
    writer_i32(w, head->last_offset_delta);
    writer_i64(w, head->base_timestamp);
    writer_i64(w, head->max_timestamp);
    writer_i64(w, head->producer_id);
    writer_i16(w, head->producer_epoch);
    writer_i32(w, head->base_sequence);
    writer_i32(w, head->count);
}

enum err record_batch_write(const struct record_batch *head, struct slice records, struct writer *out)
{
    size_t at = writer_size(out);
    write_batch_header(head, RECORD_BATCH_HEADER, out);
    enum err err = compression_compress(record_batch_compression(head), records, out);
    size_t size = writer_size(out) - at;
    if (err || size > INT32_MAX) return err ? err : ERR_LIMIT;
    writer_patch_i32(out, at + sizeof head->base_offset, (int32_t)(size - RECORD_BATCH_PREFIX));
    record_batch_set_crc(out->buf->data + at, size);
    return ERR_OK;
}

/* Writes the header and copies it to the space that was kept for it. */
static void fill_header(const struct record_batch_builder *b, int32_t span, uint8_t *batch, size_t size)
{
    const struct record_batch head = {.base_offset = b->spec.base_offset,
                                      .partition_leader_epoch = b->spec.partition_leader_epoch,
                                      .attributes = attributes_of(&b->spec),
                                      .last_offset_delta = span - 1,
                                      .base_timestamp = b->base_timestamp,
                                      .max_timestamp = b->max_timestamp,
                                      .producer_id = b->spec.producer_id,
                                      .producer_epoch = b->spec.producer_epoch,
                                      .base_sequence = b->spec.base_sequence,
                                      .count = b->count};
    LOCAL_WRITER(h, RECORD_BATCH_HEADER);
    write_batch_header(&head, size, &h);
    ASSERT(writer_size(&h) == RECORD_BATCH_HEADER);
    memcpy(batch, writer_slice(&h).p, RECORD_BATCH_HEADER);
    record_batch_set_crc(batch, size);
}

/* Compresses the records. The library of the codec must be installed. */
static void compress(struct record_batch_builder *b)
{
    struct writer packed;
    struct slice plain = writer_slice(&b->w);
    writer_init(&packed, plain.n);
    memset(writer_reserve(&packed, RECORD_BATCH_HEADER), 0, RECORD_BATCH_HEADER);
    struct slice records = slice_make(plain.p + RECORD_BATCH_HEADER, plain.n - RECORD_BATCH_HEADER);
    enum err err = compression_compress(b->spec.compression, records, &packed);
    ASSERT(err == ERR_OK);
    writer_deinit(&b->w);
    b->w = packed;
}

struct buf *record_batch_builder_finish(struct record_batch_builder *b)
{
    ASSERT(b->count > 0);
    if (b->spec.compression != COMPRESSION_NONE) compress(b);
    struct buf *buf = writer_take(&b->w);
    ASSERT(buf->size <= INT32_MAX);
    fill_header(b, b->count, buf->data, buf->size);
    return buf;
}

void record_batch_builder_deinit(struct record_batch_builder *b) { writer_deinit(&b->w); }

struct buf *record_batch_make_gap(int32_t span)
{
    struct record_batch_spec spec;
    struct record_batch_builder b;
    ASSERT(span > 0);
    record_batch_spec_init(&spec);
    record_batch_builder_init(&b, &spec);
    b.base_timestamp = NO_TIMESTAMP;
    struct buf *buf = writer_take(&b.w);
    fill_header(&b, span, buf->data, buf->size);
    return buf;
}

struct buf *record_batch_make_marker(int64_t producer_id, int16_t producer_epoch, struct txn_marker marker, int64_t timestamp)
{
    /* Key and value each begin with their version, an int16 of 0. */
    uint32_t epoch = (uint32_t)marker.coordinator_epoch;
    const uint8_t key[] = {0, 0, 0, !marker.is_abort};
    const uint8_t value[] = {0, 0, (uint8_t)(epoch >> 24), (uint8_t)(epoch >> 16), (uint8_t)(epoch >> 8), (uint8_t)epoch};
    struct record_batch_spec spec;
    struct record_batch_builder b;
    record_batch_spec_init(&spec);
    spec.is_transactional = spec.is_control = true;
    spec.producer_id = producer_id;
    spec.producer_epoch = producer_epoch;
    record_batch_builder_init(&b, &spec);
    record_batch_builder_add(&b, timestamp, slice_make(key, sizeof key), slice_make(value, sizeof value), NULL, 0);
    return record_batch_builder_finish(&b);
}
