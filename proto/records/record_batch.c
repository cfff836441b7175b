/* Headers of record batches, changes in place, and the iterator over records. */
#include "proto/records/record_batch.h"

#include "common/assert.h"
#include "common/big_endian.h"
#include "common/crc32c.h"

#define LENGTH_AT         8
#define LEADER_EPOCH_AT   12
#define CRC_AT            17
#define ATTRIBUTES_AT     RECORD_BATCH_CRC_FROM
#define MAX_TIMESTAMP_AT  35
#define PRODUCER_ID_AT    43
#define PRODUCER_EPOCH_AT 51
#define SEQUENCE_AT       53
#define LENGTH_MIN        (RECORD_BATCH_HEADER - RECORD_BATCH_PREFIX)

enum err record_batch_peek_size(struct slice bytes, size_t *size)
{
    struct reader r = reader_make(bytes);
    (void)reader_i64(&r);
    int32_t length = reader_i32(&r);
    if (!reader_ok(&r)) return ERR_AGAIN;
    if (length < LENGTH_MIN || length > INT32_MAX - RECORD_BATCH_PREFIX) return ERR_CORRUPT;
    *size = RECORD_BATCH_PREFIX + (size_t)length;
    return ERR_OK;
}

enum err record_batch_parse_header(struct slice bytes, struct record_batch *out, size_t *size)
{
    enum err err = record_batch_peek_size(bytes, size);
    if (err) return err;
    if (bytes.n > RECORD_BATCH_MAGIC_AT && bytes.p[RECORD_BATCH_MAGIC_AT] != RECORD_BATCH_MAGIC) return ERR_CORRUPT;
    if (bytes.n < RECORD_BATCH_HEADER) return ERR_AGAIN;
    struct reader r = reader_make(slice_make(bytes.p, RECORD_BATCH_HEADER));
    out->base_offset = reader_i64(&r);
    (void)reader_i32(&r); /* the length: read above */
    out->partition_leader_epoch = reader_i32(&r);
    (void)reader_i8(&r); /* the magic: checked above */
    out->crc = reader_u32(&r);
    out->attributes = reader_i16(&r);
    out->last_offset_delta = reader_i32(&r);
    out->base_timestamp = reader_i64(&r);
    out->max_timestamp = reader_i64(&r);
    out->producer_id = reader_i64(&r);
    out->producer_epoch = reader_i16(&r);
    out->base_sequence = reader_i32(&r);
    out->count = reader_i32(&r);
    out->bytes = slice_make(bytes.p, RECORD_BATCH_HEADER);
    ASSERT(reader_done(&r));
    return ERR_OK;
}

enum err record_batch_parse(struct slice bytes, struct record_batch *out)
{
    size_t size = 0;
    enum err err = record_batch_parse_header(bytes, out, &size);
    if (err) return err;
    if (bytes.n < size) return ERR_AGAIN;
    out->bytes.n = size;
    return ERR_OK;
}

static struct slice checked_part(const uint8_t *batch, size_t size)
{
    ASSERT(size >= RECORD_BATCH_HEADER);
    return slice_make(batch + ATTRIBUTES_AT, size - ATTRIBUTES_AT);
}

bool record_batch_is_crc_valid(const struct record_batch *batch)
{
    return crc32c(checked_part(batch->bytes.p, batch->bytes.n)) == batch->crc;
}

int32_t record_batch_last_sequence(const struct record_batch *batch)
{
    if (batch->base_sequence == NO_SEQUENCE) return NO_SEQUENCE;
    return (int32_t)(((uint32_t)batch->base_sequence + (uint32_t)batch->last_offset_delta) & INT32_MAX);
}

/* ---- changes in place -------------------------------------------------------------------------------------------- */

void record_batch_stamp(uint8_t *batch, int64_t base_offset, int32_t partition_leader_epoch)
{
    ASSERT(base_offset >= 0);
    ASSERT(batch[RECORD_BATCH_MAGIC_AT] == RECORD_BATCH_MAGIC);
    big_endian_store(batch, (uint64_t)base_offset, 8);
    big_endian_store(batch + LEADER_EPOCH_AT, (uint32_t)partition_leader_epoch, 4);
}

void record_batch_set_crc(uint8_t *batch, size_t size) { big_endian_store(batch + CRC_AT, crc32c(checked_part(batch, size)), 4); }

/* The CRC of the header alone, as far as the batch's CRC covers it. */
static uint32_t header_crc(const uint8_t *batch) { return crc32c(slice_make(batch + ATTRIBUTES_AT, RECORD_BATCH_HEADER - ATTRIBUTES_AT)); }

/* Changes the header and adjusts the batch's CRC without reading the records. That works because CRCs are linear: the difference in the
 * header's CRC, shifted by the length of the records, is the difference in the batch's CRC. */
static void change_header(uint8_t *batch, size_t size, uint8_t attributes, int64_t max_timestamp)
{
    ASSERT(size >= RECORD_BATCH_HEADER);
    ASSERT(batch[RECORD_BATCH_MAGIC_AT] == RECORD_BATCH_MAGIC);
    struct reader r = reader_make(slice_make(batch + CRC_AT, 4));
    uint32_t crc = reader_u32(&r), before = header_crc(batch);
    batch[ATTRIBUTES_AT + 1] = attributes;
    big_endian_store(batch + MAX_TIMESTAMP_AT, (uint64_t)max_timestamp, 8);
    big_endian_store(batch + CRC_AT, crc32c_combine(before ^ header_crc(batch), crc, size - RECORD_BATCH_HEADER), 4);
}

void record_batch_set_max_timestamp(uint8_t *batch, size_t size, int64_t max_timestamp)
{
    change_header(batch, size, batch[ATTRIBUTES_AT + 1], max_timestamp);
}

void record_batch_set_log_append_time(uint8_t *batch, size_t size, int64_t timestamp)
{
    change_header(batch, size, batch[ATTRIBUTES_AT + 1] | RECORD_BATCH_LOG_APPEND_TIME, timestamp);
}

void record_batch_clear_transactional(uint8_t *batch, size_t size)
{
    batch[RECORD_BATCH_CRC_FROM + 1] &= (uint8_t)~RECORD_BATCH_TRANSACTIONAL; /* the low byte of the attributes */
    record_batch_set_crc(batch, size);
}

void record_batch_set_producer(uint8_t *batch, size_t size, int64_t producer_id, int16_t producer_epoch, int32_t base_sequence)
{
    big_endian_store(batch + PRODUCER_ID_AT, (uint64_t)producer_id, 8);
    big_endian_store(batch + PRODUCER_EPOCH_AT, (uint64_t)producer_epoch, 2);
    big_endian_store(batch + SEQUENCE_AT, (uint64_t)base_sequence, 4);
    record_batch_set_crc(batch, size);
}

enum err record_batch_convert(const struct record_batch *batch, struct slice records, enum compression type, int32_t level,
                              struct buf **out)
{
    struct writer w;
    ASSERT(compression_is_known(type));
    writer_init(&w, RECORD_BATCH_HEADER + records.n / 2);
    writer_bytes(&w, slice_make(batch->bytes.p, RECORD_BATCH_HEADER));
    enum err err = compression_compress_at(type, level, records, &w);
    if (!err && writer_size(&w) > INT32_MAX) err = ERR_LIMIT;
    struct buf *buf = writer_take(&w);
    if (err) {
        buf_unref(buf);
        return err;
    }
    big_endian_store(buf->data + LENGTH_AT, (uint32_t)(buf->size - RECORD_BATCH_PREFIX), 4);
    buf->data[ATTRIBUTES_AT + 1] = (uint8_t)((buf->data[ATTRIBUTES_AT + 1] & ~RECORD_BATCH_COMPRESSION) | (int)type);
    big_endian_store(buf->data + MAX_TIMESTAMP_AT, (uint64_t)batch->max_timestamp, 8);
    record_batch_set_crc(buf->data, buf->size);
    *out = buf;
    return ERR_OK;
}

void record_batch_renumber(struct slice records, int32_t count, struct writer *out)
{
    struct reader r = reader_make(records);
    for (int32_t i = 0; i < count; i++) {
        struct reader body = reader_make(reader_bytes(&r, (size_t)reader_varint32(&r)));
        const uint8_t *from = body.p;
        (void)reader_i8(&body);
        (void)reader_varint64(&body); /* the timestamp */
        struct slice before = slice_make(from, (size_t)(body.p - from));
        (void)reader_varint32(&body);
        ASSERT(reader_ok(&body));
        writer_varint32(out, (int32_t)(before.n + uvarint_size((uint64_t)i << 1) + body.left));
        writer_bytes(out, before);
        writer_varint32(out, i);
        writer_bytes(out, slice_make(body.p, body.left));
    }
    ASSERT(reader_done(&r));
}

void record_batch_shift_times(struct slice records, int64_t old_base, int64_t new_base, struct writer *out)
{
    for (struct reader r = reader_make(records); r.left > 0;) {
        struct reader body = reader_make(reader_bytes(&r, (size_t)reader_varint32(&r)));
        int8_t attributes = reader_i8(&body);
        uint64_t delta = (uint64_t)reader_varint64(&body) + (uint64_t)old_base - (uint64_t)new_base;
        ASSERT(reader_ok(&body));
        writer_varint32(out, (int32_t)(1 + uvarint_size(delta << 1 ^ (0 - (delta >> 63))) + body.left));
        writer_i8(out, attributes);
        writer_varint64(out, (int64_t)delta);
        writer_bytes(out, slice_make(body.p, body.left));
    }
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

enum err record_iterator_init(struct record_iterator *it, const struct record_batch *batch, size_t decompressed_max)
{
    *it = (struct record_iterator){.batch = batch, .r = reader_make(record_batch_payload(batch))};
    enum compression compression = record_batch_compression(batch);
    if (compression == COMPRESSION_NONE) return ERR_OK;
    struct writer out;
    writer_init(&out, 0);
    enum err err = compression_decompress(compression, record_batch_payload(batch), decompressed_max, &out);
    it->decompressed = writer_take(&out);
    it->r = reader_make(buf_slice(it->decompressed));
    if (err) reader_fail(&it->r);
    return err;
}

void record_iterator_deinit(struct record_iterator *it)
{
    buf_unref(it->decompressed);
    it->decompressed = NULL;
}

/* Reads a varint length and that many bytes. Length -1 means null. */
static struct slice read_field(struct reader *r, bool is_nullable)
{
    int32_t length = reader_varint32(r);
    if (length < -1 || (length == -1 && !is_nullable)) reader_fail(r);
    if (length < 0 || !reader_ok(r)) return SLICE_NULL;
    return reader_bytes(r, (size_t)length);
}

static struct record_header read_header(struct reader *r)
{
    struct record_header header;
    header.key = read_field(r, false);
    header.value = read_field(r, true);
    return header;
}

/* Reads all headers once to check them, so that record_next_header() cannot fail. */
static void read_headers(struct reader *r, struct record *record)
{
    record->header_count = reader_varint32(r);
    if (record->header_count < 0 || (size_t)record->header_count > r->left / 2) reader_fail(r);
    record->headers = slice_make(r->p, r->left);
    for (int32_t i = 0; i < record->header_count && reader_ok(r); i++) (void)read_header(r);
}

/* The numbers come from the producer, and may have any value. So the sum must wrap: an overflow would be undefined. */
static int64_t add_wrapping(int64_t a, int64_t b) { return (int64_t)((uint64_t)a + (uint64_t)b); }

static void read_record(struct reader *r, const struct record_batch *batch, struct record *record)
{
    (void)reader_i8(r); /* attributes: none are defined */
    int64_t timestamp_delta = reader_varint64(r);
    record->offset_delta = reader_varint32(r);
    record->offset = add_wrapping(batch->base_offset, record->offset_delta);
    record->timestamp =
        record_batch_is_log_append_time(batch) ? batch->max_timestamp : add_wrapping(batch->base_timestamp, timestamp_delta);
    record->key = read_field(r, true);
    record->value = read_field(r, true);
    read_headers(r, record);
}

bool record_iterator_next(struct record_iterator *it, struct record *record)
{
    if (it->index >= it->batch->count || !reader_ok(&it->r)) return false;
    int32_t length = reader_varint32(&it->r);
    if (length < 0) reader_fail(&it->r);
    struct reader r = reader_make(reader_bytes(&it->r, length < 0 ? 0 : (size_t)length));
    read_record(&r, it->batch, record);
    if (!reader_done(&r)) reader_fail(&it->r);
    if (!reader_ok(&it->r)) return false;
    it->index++;
    return true;
}

bool record_iterator_is_whole(const struct record_iterator *it) { return it->index == it->batch->count && reader_done(&it->r); }

bool record_next_header(struct record *record, struct record_header *header)
{
    if (record->header_count == 0) return false;
    struct reader r = reader_make(record->headers);
    *header = read_header(&r);
    record->headers = slice_make(r.p, r.left);
    record->header_count--;
    return reader_ok(&r);
}

/* The key is a version (int16) and a type (int16), the value a version (int16) and the coordinator's epoch (int32). */
bool record_batch_read_marker(const struct record_batch *batch, struct txn_marker *marker)
{
    enum { TYPE_ABORT, TYPE_COMMIT };
    struct record_iterator it;
    struct record record;
    if (!record_batch_is_control(batch)) return false;
    bool is_marker = record_iterator_init(&it, batch, TXN_MARKER_BYTES_MAX) == ERR_OK && record_iterator_next(&it, &record);
    if (is_marker) {
        struct reader key = reader_make(record.key), value = reader_make(record.value);
        (void)reader_i16(&key);
        int16_t type = reader_i16(&key);
        (void)reader_i16(&value);
        *marker = (struct txn_marker){.is_abort = type == TYPE_ABORT, .coordinator_epoch = reader_i32(&value)};
        is_marker = reader_ok(&key) && reader_ok(&value) && (type == TYPE_ABORT || type == TYPE_COMMIT);
    }
    record_iterator_deinit(&it);
    return is_marker;
}
