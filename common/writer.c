#include "common/writer.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#define CAPACITY_MIN 128u
#define SPARE_MAX    4096u /* unused memory that may stay in a taken buffer, since a log may keep it for long */

struct writer writer_make(size_t capacity_hint) { return (struct writer){capacity_hint ? buf_create(capacity_hint) : NULL}; }

void writer_init(struct writer *w, size_t capacity_hint) { *w = writer_make(capacity_hint); }

void writer_deinit(struct writer *w)
{
    buf_unref(w->buf);
    w->buf = NULL;
}

struct buf *writer_take(struct writer *w)
{
    struct buf *buf = w->buf ? w->buf : buf_create(0);
    w->buf = NULL;
    return buf->capacity - buf->size > SPARE_MAX ? buf_shrink(buf) : buf;
}

static NOINLINE void grow_writer(struct writer *w, size_t more)
{
    size_t needed = 0;
    bool fits = checked_add_size(writer_size(w), more, &needed);
    ASSERT(fits);
    size_t capacity = max_size(w->buf ? w->buf->capacity * 2 : CAPACITY_MIN, needed);
    struct buf *bigger = buf_create(capacity);
    if (w->buf) {
        memcpy(bigger->data, w->buf->data, w->buf->size);
        bigger->size = w->buf->size;
        buf_unref(w->buf);
    }
    w->buf = bigger;
}

uint8_t *writer_reserve(struct writer *w, size_t n)
{
    if (!w->buf || n > w->buf->capacity - w->buf->size) grow_writer(w, n);
    uint8_t *at = w->buf->data + w->buf->size;
    w->buf->size += n;
    return at;
}

void writer_bytes(struct writer *w, struct slice bytes)
{
    if (bytes.n) memcpy(writer_reserve(w, bytes.n), bytes.p, bytes.n);
}

void writer_uvarint(struct writer *w, uint64_t value)
{
    while (value >= 0x80) {
        writer_u8(w, (uint8_t)(value | 0x80));
        value >>= 7;
    }
    writer_u8(w, (uint8_t)value);
}

void writer_patch_i32(struct writer *w, size_t at, int32_t value)
{
    ASSERT(w->buf != NULL);
    ASSERT(at + 4 <= w->buf->size);
    big_endian_store(w->buf->data + at, (uint32_t)value, 4);
}
