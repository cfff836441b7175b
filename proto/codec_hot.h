/* Generated code for the messages that every produce, fetch and commit takes (kmsgc_hot.c), and the steps that it is made of.
 *
 * It handles only what is valid and usual. On anything else it returns false, and the interpreter of the tables starts over. So the
 * interpreter alone decides about errors, limits and unknown tags. Private to proto/. */
#ifndef SKIFF_PROTO_CODEC_HOT_H
#define SKIFF_PROTO_CODEC_HOT_H

#include "common/limits.h"
#include "proto/codec.h"
#include "proto/codec_fields.h"
#include "proto/errors.h"

struct hot_reader {
    const uint8_t *at, *end;
    struct arena *arena;
    size_t entries; /* how many more the arrays may have */
    size_t records; /* bytes */
};

/* Where and how a message is written, by generated code or by the interpreter. */
struct encoder {
    uint8_t *at;
    const uint8_t *start;
    size_t before; /* bytes in the writer before `start` */
    codec_records_fn *on_records;
    void *context;
    bool is_answer; /* replace error codes that this API version does not know: */
    int16_t api_key, api_version;
};

/* The same code first measures a message, and then writes it. */
struct hot_writer {
    const struct encoder *encoder;
    uint8_t *start;
    bool is_measuring;
    size_t size;    /* without the records that are left out; measuring leaves out all */
    size_t records; /* bytes */
};

struct hot_codec {
    /* The message must be zeroed. */
    bool (*decode)(int16_t version, struct hot_reader *reader, void *message);
    bool (*measure)(int16_t version, struct hot_writer *writer, const void *message);
    /* Succeeds if `measure` did. */
    bool (*encode)(int16_t version, struct hot_writer *writer, const void *message);
};

/* NULL: the message has no generated code. */
const struct hot_codec *hot_codec_of(enum kmsg kmsg);

/* ---- decoding: `flags` are those of the field at this version ---- */

static ALWAYS_INLINE bool hot_has(const struct hot_reader *r, size_t size) { return size <= (size_t)(r->end - r->at); }

static ALWAYS_INLINE const uint8_t *hot_take(struct hot_reader *r, size_t size)
{
    r->at += size;
    return r->at - size;
}

static ALWAYS_INLINE bool hot_read_uvarint(struct hot_reader *r, int32_t *value)
{
    if (!hot_has(r, 1)) return false;
    *value = *r->at & 0x7f;
    for (int shift = 7; *r->at++ & 0x80; shift += 7) {
        if (shift > 21 || !hot_has(r, 1)) return false;
        *value |= (*r->at & 0x7f) << shift;
    }
    return true;
}

static ALWAYS_INLINE bool hot_read_length(struct hot_reader *r, unsigned flags, size_t classic_size, int32_t *length)
{
    if (flags & SCHEMA_COMPACT) {
        if (!hot_read_uvarint(r, length)) return false;
        --*length;
    } else {
        if (!hot_has(r, classic_size)) return false;
        uint64_t bits = big_endian_load(hot_take(r, classic_size), classic_size);
        *length = classic_size == 2 ? (int16_t)bits : (int32_t)bits;
    }
    return *length >= (flags & SCHEMA_NULLABLE ? -1 : 0);
}

static ALWAYS_INLINE bool hot_read_slice(struct hot_reader *r, enum schema_type type, unsigned flags, struct slice *out)
{
    int32_t length = 0;
    if (!hot_read_length(r, flags, type == SCHEMA_STRING ? 2 : 4, &length)) return false;
    *out = SLICE_NULL;
    if (length < 0) return true;
    if (!hot_has(r, (size_t)length) || (type == SCHEMA_STRING && length > STRING_MAX)) return false;
    *out = slice_make(hot_take(r, (size_t)length), (size_t)length);
    if (type == SCHEMA_RECORDS) r->records += out->n;
    return true;
}

/* Reads the count and allocates the elements, each of which has at least `wire_min` bytes in the input. */
static ALWAYS_INLINE bool hot_read_array(struct hot_reader *r, unsigned flags, size_t wire_min, size_t element_size, void *field)
{
    int32_t count = 0;
    if (!hot_read_length(r, flags, 4, &count)) return false;
    *array_count(field) = count;
    if (count <= 0) return true;
    if ((size_t)count > ARRAY_COUNT_MAX || (size_t)count > r->entries || !hot_has(r, (size_t)count * wire_min)) return false;
    if (element_size > 1) r->entries -= (size_t)count;
    *(void **)field = arena_try_alloc(r->arena, (size_t)count * element_size);
    return *(void **)field != NULL;
}

/* If the next tagged field has this tag, moves to its value and returns where that ends. Otherwise NULL. */
static ALWAYS_INLINE const uint8_t *hot_read_tag(struct hot_reader *r, int32_t tag)
{
    const uint8_t *start = r->at;
    int32_t found = 0, size = 0;
    if (hot_read_uvarint(r, &found) && found == tag && hot_read_uvarint(r, &size) && hot_has(r, (size_t)size)) return r->at + size;
    r->at = start;
    return NULL;
}

/* ---- encoding ---- */

static ALWAYS_INLINE void hot_put_number(struct hot_writer *w, int64_t value, size_t size)
{
    if (!w->is_measuring) big_endian_store(w->start + w->size, (uint64_t)value, size);
    w->size += size;
}

static ALWAYS_INLINE void hot_put_error(struct hot_writer *w, enum kafka_error error)
{
    const struct encoder *e = w->encoder;
    hot_put_number(w, !w->is_measuring && error && e->is_answer ? kafka_error_for(e->api_key, e->api_version, error) : error, 2);
}

static ALWAYS_INLINE void hot_put_bytes(struct hot_writer *w, const void *bytes, size_t size)
{
    if (!w->is_measuring) memcpy(w->start + w->size, bytes, size);
    w->size += size;
}

static ALWAYS_INLINE void hot_put_uvarint(struct hot_writer *w, int64_t value)
{
    for (; value >= 0x80; value >>= 7) hot_put_number(w, value | 0x80, 1);
    hot_put_number(w, value, 1);
}

static ALWAYS_INLINE bool hot_put_length(struct hot_writer *w, unsigned flags, size_t classic_size, int64_t length)
{
    if (w->is_measuring && length < (flags & SCHEMA_NULLABLE ? -1 : 0)) return false;
    if (flags & SCHEMA_COMPACT)
        hot_put_uvarint(w, length + 1);
    else
        hot_put_number(w, length, classic_size);
    return true;
}

static ALWAYS_INLINE bool hot_put_slice(struct hot_writer *w, enum schema_type type, unsigned flags, struct slice value)
{
    if (w->is_measuring && value.n > (type == SCHEMA_STRING ? STRING_MAX : INT32_MAX - 1)) return false;
    if (!hot_put_length(w, flags, type == SCHEMA_STRING ? 2 : 4, slice_is_null(value) ? -1 : (int64_t)value.n)) return false;
    if (value.n == 0) return true;
    if (type == SCHEMA_RECORDS && w->is_measuring)
        w->records += value.n;
    else if (type == SCHEMA_RECORDS && w->encoder->on_records)
        w->encoder->on_records(w->encoder->context, w->encoder->before + w->size, value);
    else
        hot_put_bytes(w, value.p, value.n);
    return true;
}

/* Leaves one byte for the number of tagged fields, or for the size of one. Returns its position. */
static ALWAYS_INLINE size_t hot_put_zero(struct hot_writer *w)
{
    hot_put_number(w, 0, 1);
    return w->size - 1;
}

static ALWAYS_INLINE bool hot_end_tag(struct hot_writer *w, size_t count_at, size_t size_at)
{
    size_t size = w->size - size_at - 1;
    if (w->is_measuring) return size < 0x80;
    w->start[size_at] = (uint8_t)size;
    w->start[count_at]++;
    return true;
}

#endif
