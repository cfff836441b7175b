/* Reference-counted bytes: what sockets, the log and followers share without copying.
 * The count is atomic, so a reference may be dropped on any thread; the bytes are written by one owner before the buffer
 * is shared and never after. */
#ifndef SKIFF_COMMON_BUF_H
#define SKIFF_COMMON_BUF_H

#include "common/slice.h"

#include <stdatomic.h>

struct buf {
    _Atomic uint32_t references;
    uint32_t unused;
    size_t size;     /* bytes in use */
    size_t capacity; /* bytes allocated */
    uint8_t data[];
};

/* One reference, size 0.  The data is not zeroed. */
struct buf *buf_create(size_t capacity);
struct buf *buf_copy(struct slice bytes);
/* For the only holder. The system moves the pages of a large one without copying them. */
struct buf *buf_resize(struct buf *buf, size_t capacity);
/* Frees the memory behind the bytes in use. The caller must hold the only reference; the buffer may move. */
static inline struct buf *buf_shrink(struct buf *buf) { return buf_resize(buf, buf->size); }
struct buf *buf_ref(struct buf *buf);
/* Drops a reference. `buf` may be NULL. */
void buf_unref(struct buf *buf);
static inline struct slice buf_slice(const struct buf *buf) { return slice_make(buf->data, buf->size); }

#endif
