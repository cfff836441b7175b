#include "proto/net/assembler.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/big_endian.h"
#include "common/checked.h"
#include "common/limits.h"

/* The buffer of a frame above FRAME_CHARGE_MIN has at most this many times the bytes that came. So a client cannot make the node hold much
 * memory by announcing a large frame. A larger factor means less copying while the buffer grows. */
#define GROWTH_FACTOR 16

void assembler_init(struct assembler *assembler, int32_t frame_bytes_min, int32_t frame_bytes_max)
{
    ASSERT(frame_bytes_min > 0);
    ASSERT(frame_bytes_max >= frame_bytes_min);
    *assembler = (struct assembler){.frame_bytes_min = frame_bytes_min, .frame_bytes_max = frame_bytes_max, .whole_max = FRAME_CHARGE_MIN};
}

void assembler_deinit(struct assembler *assembler)
{
    buf_unref(assembler->unfinished);
    assembler->unfinished = NULL;
    assembler->length_count = 0;
}

static void take_length(struct assembler *assembler, struct slice *input)
{
    while (assembler->length_count < 4 && input->n > 0) {
        assembler->length[assembler->length_count++] = *input->p++;
        input->n--;
    }
    assembler->frame_size = (int32_t)big_endian_load(assembler->length, 4);
}

/* Makes room for at least one more byte. Returns false if may_grow() refused. */
static bool make_room_in_assembler(struct assembler *assembler, size_t available)
{
    struct buf *old = assembler->unfinished;
    size_t have = old ? old->size : 0, frame_size = (size_t)assembler->frame_size;
    if (old && have < old->capacity) return true;
    size_t capacity = min_size(max_size((size_t)assembler->whole_max, (have + available) * GROWTH_FACTOR), frame_size);
    if (assembler->may_grow && !assembler->may_grow(assembler, capacity)) return false;
    assembler->unfinished = old ? buf_resize(old, capacity) : buf_create(capacity);
    return true;
}

enum assembler_result assembler_feed(struct assembler *assembler, struct slice *input, struct buf **frame)
{
    if (assembler->length_count < 4) {
        take_length(assembler, input);
        if (assembler->length_count < 4) return ASSEMBLER_MORE;
    }
    if (assembler->frame_size < assembler->frame_bytes_min || assembler->frame_size > assembler->frame_bytes_max) return ASSEMBLER_BAD_SIZE;
    if (assembler->frame_size == 0) {
        assembler->length_count = 0;
        *frame = buf_create(0);
        return ASSEMBLER_FRAME;
    }
    while (input->n > 0) {
        if (!make_room_in_assembler(assembler, input->n)) return ASSEMBLER_NO_SPACE;
        struct buf *buf = assembler->unfinished;
        size_t take = min_size(buf->capacity - buf->size, input->n);
        if (input->p != buf->data + buf->size) memcpy(buf->data + buf->size, input->p, take);
        buf->size += take;
        *input = slice_make(input->p + take, input->n - take);
        if (buf->size < (size_t)assembler->frame_size) continue;
        ASSERT(buf->size == (size_t)assembler->frame_size);
        assembler->unfinished = NULL;
        assembler->length_count = 0;
        *frame = buf;
        return ASSEMBLER_FRAME;
    }
    return ASSEMBLER_MORE;
}

size_t assembler_room(const struct assembler *assembler, uint8_t **room)
{
    struct buf *buf = assembler->unfinished;
    *room = buf ? buf->data + buf->size : NULL;
    return buf ? buf->capacity - buf->size : 0;
}

const char *assembler_guess(const uint8_t length[static 4])
{
    static const char *const http[] = {"GET ", "POST", "HEAD", "PUT ", "DELE", "OPTI", "PATC", "CONN", "HTTP"};
    for (size_t i = 0; i < ARRAY_COUNT(http); i++)
        if (memcmp(length, http[i], 4) == 0) return "an HTTP request";
    if (length[0] == 0x16 && length[1] == 0x03) return "a TLS hello";
    if (memcmp(length, "SSH-", 4) == 0) return "an SSH client";
    return NULL;
}
