/* Encodes messages in two passes. The first one measures and checks, so that the second one cannot fail. */
#include "proto/api.h"
#include "proto/codec.h"

#include "common/big_endian.h"
#include "common/checked.h"
#include "common/limits.h"
#include "proto/codec_hot.h"
#include "proto/errors.h"

/* ---- encoding, first pass: measure and check --------------------------------------------------------------------- */

struct sizer {
    size_t bytes;   /* with records */
    size_t records; /* only records */
    enum err err;   /* the first error */
};

static void size_struct(struct sizer *z, uint16_t index, const uint8_t *base);

static void size_fail(struct sizer *z, enum err err)
{
    if (!z->err) z->err = err;
}

/* `length` -1 means null. */
static void size_length(struct sizer *z, const struct schema_op *op, bool is_short, int64_t length)
{
    if (length < 0 && !(op->flags & SCHEMA_NULLABLE)) size_fail(z, ERR_INVALID);
    if (op->flags & SCHEMA_COMPACT)
        z->bytes += uvarint_size((uint64_t)(length + 1));
    else
        z->bytes += is_short ? 2 : 4;
}

static void size_slice(struct sizer *z, const struct schema_op *op, struct slice s)
{
    bool is_string = op->type == SCHEMA_STRING;
    if (s.n > (is_string ? STRING_MAX : INT32_MAX - 1)) {
        size_fail(z, ERR_LIMIT);
        return;
    }
    size_length(z, op, is_string, slice_is_null(s) ? -1 : (int64_t)s.n);
    z->bytes += s.n;
    if (op->type == SCHEMA_RECORDS) z->records += s.n;
}

static void size_pointer(struct sizer *z, const struct schema_op *op, const void *inner)
{
    if (op->flags & SCHEMA_NULLABLE) z->bytes++;
    if (inner)
        size_struct(z, op->layout, inner);
    else if (!(op->flags & SCHEMA_NULLABLE))
        size_fail(z, ERR_INVALID);
}

static void size_scalar(struct sizer *z, const struct schema_op *op, const void *at)
{
    if (wire_sizes[op->type])
        z->bytes += wire_sizes[op->type];
    else if (op->type != SCHEMA_STRUCT)
        size_slice(z, op, *(const struct slice *)at);
    else if (op->flags & SCHEMA_POINTER)
        size_pointer(z, op, *(const void *const *)at);
    else
        size_struct(z, op->layout, at);
}

static void size_array(struct sizer *z, const struct schema_op *op, const void *at)
{
    const uint8_t *elements = *(const uint8_t *const *)at;
    int32_t count = *array_count_const(at);
    ASSERT(count <= 0 || elements != NULL);
    size_length(z, op, false, count < 0 ? -1 : count);
    if (wire_sizes[op->type] && count > 0) {
        z->bytes += (size_t)count * wire_sizes[op->type];
        return;
    }
    size_t size = op_element_size(op);
    const struct schema_op element = op_element(op);
    for (int32_t i = 0; i < count && !z->err; i++) size_scalar(z, &element, elements + (size_t)i * size);
}

static void size_field(struct sizer *z, const struct schema_op *op, const void *at)
{
    if (op->flags & SCHEMA_ARRAY)
        size_array(z, op, at);
    else
        size_scalar(z, op, at);
}

static void size_tags(struct sizer *z, const struct schema_op *op, const struct schema_op *end, const uint8_t *base)
{
    size_t count = 0;
    for (; op < end; op++) {
        const void *at = base + op->offset;
        if (field_is_default(&schema_fields[op->field], at)) continue;
        size_t before = z->bytes;
        size_field(z, op, at);
        z->bytes += uvarint_size(op->tag) + uvarint_size(z->bytes - before);
        count++;
    }
    z->bytes += uvarint_size(count);
}

static void size_struct(struct sizer *z, uint16_t index, const uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[index];
    const struct schema_op *op = &schema_ops[layout->op_first];
    const struct schema_op *present_end = op + layout->present, *tagged_end = present_end + layout->tagged;
    const struct schema_op *end = tagged_end + layout->absent;
    for (; op < present_end; op++) size_field(z, op, base + op->offset);
    if (layout->is_flexible) size_tags(z, present_end, tagged_end, base);
    for (op = tagged_end; op < end; op++) {
        if (!(op->flags & SCHEMA_FORBIDDEN)) continue;
        if (!field_is_default(&schema_fields[op->field], base + op->offset)) size_fail(z, ERR_INVALID);
    }
}

static struct sizer size_message(uint16_t layout, const void *message)
{
    struct sizer z = {0};
    size_struct(&z, layout, message);
    if (z.bytes > INT32_MAX || z.bytes - z.records > ANSWER_BYTES_MAX) size_fail(&z, ERR_LIMIT);
    return z;
}

enum err codec_size(enum kmsg kmsg, int16_t version, const void *message, size_t *size)
{
    struct sizer z = size_message(message_layout(kmsg, version), message);
    *size = z.bytes;
    return z.err;
}

/* ---- encoding, second pass: write what was measured; nothing can fail -------------------------------------------- */

static void encode_struct(struct encoder *e, uint16_t index, const uint8_t *base);

static void put_codec_big_endian(struct encoder *e, uint64_t value, size_t n)
{
    big_endian_store(e->at, value, n);
    e->at += n;
}

static void put_signed(struct encoder *e, int64_t value, size_t n) { put_codec_big_endian(e, (uint64_t)value, n); }

static void encode_i16(struct encoder *e, const struct schema_op *op, int16_t value)
{
    if (value != 0 && e->is_answer && (op->flags & SCHEMA_ERROR)) value = kafka_error_for(e->api_key, e->api_version, value);
    put_signed(e, value, 2);
}

static void put_uvarint(struct encoder *e, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) *e->at++ = (uint8_t)(value | 0x80);
    *e->at++ = (uint8_t)value;
}

static void put_length(struct encoder *e, const struct schema_op *op, bool is_short, int64_t length)
{
    if (op->flags & SCHEMA_COMPACT)
        put_uvarint(e, (uint64_t)(length + 1));
    else if (is_short)
        put_signed(e, length, 2);
    else
        put_signed(e, length, 4);
}

static void encode_slice(struct encoder *e, const struct schema_op *op, struct slice s)
{
    put_length(e, op, op->type == SCHEMA_STRING, slice_is_null(s) ? -1 : (int64_t)s.n);
    if (s.n == 0) return;
    if (op->type == SCHEMA_RECORDS && e->on_records) {
        e->on_records(e->context, e->before + (size_t)(e->at - e->start), s);
        return;
    }
    memcpy(e->at, s.p, s.n);
    e->at += s.n;
}

static void encode_pointer(struct encoder *e, const struct schema_op *op, const void *inner)
{
    if (op->flags & SCHEMA_NULLABLE) put_signed(e, inner ? 1 : -1, 1);
    if (inner) encode_struct(e, op->layout, inner);
}

static void encode_scalar(struct encoder *e, const struct schema_op *op, const void *at)
{
    switch ((enum schema_type)op->type) {
    case SCHEMA_BOOL: put_codec_big_endian(e, *(const bool *)at, 1); return;
    case SCHEMA_INT8: put_signed(e, *(const int8_t *)at, 1); return;
    case SCHEMA_INT16: encode_i16(e, op, *(const int16_t *)at); return;
    case SCHEMA_UINT16: put_codec_big_endian(e, *(const uint16_t *)at, 2); return;
    case SCHEMA_INT32: put_signed(e, *(const int32_t *)at, 4); return;
    case SCHEMA_INT64: put_signed(e, *(const int64_t *)at, 8); return;
    case SCHEMA_FLOAT64: {
        uint64_t bits = 0;
        memcpy(&bits, at, sizeof bits);
        put_codec_big_endian(e, bits, 8);
        return;
    }
    case SCHEMA_UUID:
        memcpy(e->at, at, sizeof(struct uuid));
        e->at += sizeof(struct uuid);
        return;
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_RECORDS: encode_slice(e, op, *(const struct slice *)at); return;
    case SCHEMA_STRUCT:
        if (op->flags & SCHEMA_POINTER)
            encode_pointer(e, op, *(const void *const *)at);
        else
            encode_struct(e, op->layout, at);
        return;
    }
    UNREACHABLE();
}

static void encode_field(struct encoder *e, const struct schema_op *op, const void *at)
{
    if (!(op->flags & SCHEMA_ARRAY)) {
        encode_scalar(e, op, at);
        return;
    }
    const uint8_t *elements = *(const uint8_t *const *)at;
    int32_t count = *array_count_const(at);
    put_length(e, op, false, count < 0 ? -1 : count);
    size_t size = op_element_size(op);
    const struct schema_op element = op_element(op);
    for (int32_t i = 0; i < count; i++) encode_scalar(e, &element, elements + (size_t)i * size);
}

/* Each tagged field begins with its size, so it must be measured again here. */
static void encode_tags(struct encoder *e, const struct schema_op *op, const struct schema_op *end, const uint8_t *base)
{
    uint8_t *count = e->at++;
    *count = 0;
    for (; op < end; op++) {
        const void *at = base + op->offset;
        if (field_is_default(&schema_fields[op->field], at)) continue;
        struct sizer z = {0};
        size_field(&z, op, at);
        put_uvarint(e, op->tag);
        put_uvarint(e, z.bytes);
        if ((op->flags & SCHEMA_POINTER) && !*(const void *const *)at)
            put_uvarint(e, 0); /* under a tag a null struct is 0, elsewhere -1 */
        else
            encode_field(e, op, at);
        ++*count;
        ASSERT(*count < 128); /* still a varint of one byte */
    }
}

static void encode_struct(struct encoder *e, uint16_t index, const uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[index];
    const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present;
    for (; op < end; op++) encode_field(e, op, base + op->offset);
    if (layout->is_flexible) encode_tags(e, end, end + layout->tagged, base);
}

static bool encode_hot(const struct hot_codec *hot, int16_t version, const void *message, struct writer *w, struct encoder *options,
                       size_t *records_bytes)
{
    struct hot_writer out = {.encoder = options};
    if (!hot || !hot->measure(version, &out, message) || out.size > ANSWER_BYTES_MAX || out.size + out.records > INT32_MAX) return false;
    if (records_bytes) *records_bytes = out.records;
    size_t size = options->on_records ? out.size : out.size + out.records;
    options->before = writer_size(w);
    out.start = writer_reserve(w, size);
    bool is_written = hot->encode(version, &out, message);
    ASSERT(is_written && out.size == size);
    return true;
}

/* `made` has the options of the encoder. This function sets where it writes. */
static enum err encode_codec(enum kmsg kmsg, int16_t version, const void *message, struct writer *w, struct encoder made,
                             size_t *records_bytes)
{
    uint16_t layout = message_layout(kmsg, version);
    if (encode_hot(hot_codec_of(kmsg), version, message, w, &made, records_bytes)) return ERR_OK;
    struct sizer z = size_message(layout, message);
    if (records_bytes) *records_bytes = z.records;
    if (z.err) return z.err;
    size_t size = made.on_records ? z.bytes - z.records : z.bytes;
    made.before = writer_size(w);
    made.at = writer_reserve(w, size);
    made.start = made.at;
    encode_struct(&made, layout, message);
    ASSERT((size_t)(made.at - made.start) == size);
    return ERR_OK;
}

enum err codec_encode_pieces(enum kmsg kmsg, int16_t version, const void *message, struct writer *w, codec_records_fn *on_records,
                             void *context, size_t *records_bytes)
{
    return encode_codec(kmsg, version, message, w, (struct encoder){.on_records = on_records, .context = context}, records_bytes);
}

enum err codec_encode(enum kmsg kmsg, int16_t version, const void *message, struct writer *w)
{
    return encode_codec(kmsg, version, message, w, (struct encoder){0}, NULL);
}

enum err codec_encode_answer_pieces(int16_t api_key, int16_t api_version, const void *response, struct writer *w,
                                    codec_records_fn *on_records, void *context)
{
    struct encoder e = {.on_records = on_records, .context = context, .is_answer = true, .api_key = api_key, .api_version = api_version};
    return encode_codec(api_response(api_key), api_version, response, w, e, NULL);
}

enum err codec_encode_answer(int16_t api_key, int16_t api_version, const void *response, struct writer *w)
{
    return codec_encode_answer_pieces(api_key, api_version, response, w, NULL, NULL);
}
