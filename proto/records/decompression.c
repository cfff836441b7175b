#include "proto/records/decompression.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/reader.h"
#include "proto/records/snappy.h"

#include <lz4frame.h>
#define ZLIB_CONST /* next_in points to const */
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define WINDOW           65536u            /* the output of compression_decompress() grows by this much at a time */
#define GZIP_WINDOW_BITS (15 + 16)         /* + 16 asks zlib for the gzip format */
#define ZSTD_WINDOW_LOG  24                /* zstd may keep a window of 16 MiB at most; for larger ones see zstd_at_once() */
#define SPILL_KEPT_MAX   ((size_t)4 << 20) /* a larger spill buffer is freed after its use */

/* The state of a codec is created on its first use. */
struct decompressor {
    enum compression type;
    struct slice in;
    size_t at;   /* bytes of `in` that were consumed */
    size_t left; /* bytes that the output may still have */
    bool is_over;
    z_stream gzip;
    bool has_gzip;
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
    struct snappy snappy;
    bool has_snappy;
    bool is_framed; /* snappy with xerial's framing */
    /* Some codecs cannot stop in the middle. Their output waits here if it does not fit the caller's room. */
    struct writer spill;
    size_t spill_at, spill_max;
    bool lacks_memory;
};

struct decompressor *decompressor_create(void)
{
    struct decompressor *d = mem_alloc(sizeof *d);
    d->spill_max = SIZE_MAX;
    return d;
}

void decompressor_limit_memory(struct decompressor *d, size_t bytes) { d->spill_max = bytes; }
bool decompressor_lacks_memory(const struct decompressor *d) { return d->lacks_memory; }

void decompressor_destroy(struct decompressor *d)
{
    if (!d) return;
    if (d->has_gzip) inflateEnd(&d->gzip);
    LZ4F_freeDecompressionContext(d->lz4);
    ZSTD_freeDCtx(d->zstd);
    writer_deinit(&d->spill);
    mem_free(d);
}

/* ---- the spill buffer -------------------------------------------------------------------------------------------- */

static bool has_spilled(const struct decompressor *d) { return d->spill_at < writer_size(&d->spill); }

static void spill_clear(struct decompressor *d)
{
    if (d->spill.buf && d->spill.buf->capacity > SPILL_KEPT_MAX) writer_deinit(&d->spill);
    if (d->spill.buf) d->spill.buf->size = 0;
    d->spill_at = 0;
}

static size_t spill_read(struct decompressor *d, uint8_t *into, size_t room)
{
    size_t n = min_size(room, writer_size(&d->spill) - d->spill_at);
    memcpy(into, d->spill.buf->data + d->spill_at, n);
    d->spill_at += n;
    if (!has_spilled(d)) spill_clear(d);
    return n;
}

/* ---- gzip ---------------------------------------------------------------------------------------------------------- */

static enum err gzip_begin(struct decompressor *d)
{
    int status = d->has_gzip ? inflateReset(&d->gzip) : inflateInit2(&d->gzip, GZIP_WINDOW_BITS);
    if (status != Z_OK) return ERR_CORRUPT;
    d->has_gzip = true;
    d->gzip.next_in = d->in.p;
    d->gzip.avail_in = (uInt)d->in.n;
    return ERR_OK;
}

/* The input may have several gzip members. The last one ends with the input. */
static enum err gzip_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    z_stream *z = &d->gzip;
    z->next_out = into;
    z->avail_out = (uInt)room;
    int status = inflate(z, Z_NO_FLUSH);
    *got = room - z->avail_out;
    if (status == Z_STREAM_END) {
        d->is_over = z->avail_in == 0;
        return d->is_over || inflateReset(z) == Z_OK ? ERR_OK : ERR_CORRUPT;
    }
    bool is_cut = z->avail_in == 0 && z->avail_out > 0;
    return status == Z_OK && !is_cut ? ERR_OK : ERR_CORRUPT;
}

/* ---- lz4 ----------------------------------------------------------------------------------------------------------- */

static enum err lz4_begin(struct decompressor *d)
{
    LZ4F_frameInfo_t info;
    if (!d->lz4) {
        size_t status = LZ4F_createDecompressionContext(&d->lz4, LZ4F_VERSION);
        ASSERT(!LZ4F_isError(status));
    }
    LZ4F_resetDecompressionContext(d->lz4);
    size_t consumed = d->in.n, want = LZ4F_getFrameInfo(d->lz4, &info, d->in.p, &consumed);
    if (LZ4F_isError(want) || info.dictID != 0) return ERR_CORRUPT;
    if (info.blockMode != LZ4F_blockIndependent) return ERR_CORRUPT; /* Kafka, and so every Java consumer, refuses these */
    d->at = consumed;
    d->is_over = want == 0;
    return ERR_OK;
}

static enum err lz4_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    size_t consumed = d->in.n - d->at;
    *got = room;
    size_t want = LZ4F_decompress(d->lz4, into, got, d->in.p + d->at, &consumed, NULL);
    if (LZ4F_isError(want)) *got = 0;
    bool is_stuck = consumed == 0 && *got == 0;
    if (LZ4F_isError(want) || (want != 0 && is_stuck)) return ERR_CORRUPT;
    d->at += consumed;
    d->is_over = want == 0;
    return d->is_over && d->at != d->in.n ? ERR_CORRUPT : ERR_OK;
}

/* ---- zstd ---------------------------------------------------------------------------------------------------------- */

static enum err zstd_begin(struct decompressor *d)
{
    if (!d->zstd) {
        d->zstd = ZSTD_createDCtx();
        ASSERT(d->zstd != NULL);
        size_t status = ZSTD_DCtx_setParameter(d->zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG);
        ASSERT(!ZSTD_isError(status));
    }
    size_t status = ZSTD_DCtx_reset(d->zstd, ZSTD_reset_session_only);
    return ZSTD_isError(status) ? ERR_CORRUPT : ERR_OK;
}

/* The highest levels of compression write frames with a window larger than ZSTD_WINDOW_LOG allows. Such a frame is decoded as a whole,
 * since then the output itself serves as the window. The function tries buffers of doubling sizes, because it cannot trust the size that
 * the frame claims. */
static enum err zstd_at_once(struct decompressor *d)
{
    for (size_t room = WINDOW;; room *= 2) {
        room = min_size(room, min_size(d->left, d->spill_max));
        uint8_t *at = writer_reserve(&d->spill, room);
        size_t size = ZSTD_decompressDCtx(d->zstd, at, room, d->in.p, d->in.n);
        d->spill.buf->size -= ZSTD_isError(size) ? room : room - size;
        if (!ZSTD_isError(size)) return ERR_OK;
        if (ZSTD_getErrorCode(size) != ZSTD_error_dstSize_tooSmall) return ERR_CORRUPT;
        d->lacks_memory = room == d->spill_max && room < d->left;
        if (room == d->left || d->lacks_memory) return ERR_LIMIT;
    }
}

static enum err zstd_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    ZSTD_inBuffer input = {d->in.p, d->in.n, d->at};
    ZSTD_outBuffer output = {.size = room};
    output.dst = into;
    size_t want = ZSTD_decompressStream(d->zstd, &output, &input);
    if (d->at == 0 && output.pos == 0 && ZSTD_getErrorCode(want) == ZSTD_error_frameParameter_windowTooLarge) {
        d->is_over = true;
        return zstd_at_once(d);
    }
    bool is_stuck = input.pos == d->at && output.pos == 0;
    if (ZSTD_isError(want) || is_stuck) return ERR_CORRUPT;
    *got = output.pos;
    d->at = input.pos;
    d->is_over = want == 0 && input.pos == input.size;
    return ERR_OK;
}

/* ---- snappy -------------------------------------------------------------------------------------------------------- */

/* Java's clients write xerial's framing: a magic, two versions, then blocks with an int32 size each. */
static enum err snappy_begin(struct decompressor *d)
{
    static const uint8_t magic[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
    enum err err = d->has_snappy ? ERR_OK : snappy_load(&d->snappy);
    if (err) return err;
    d->has_snappy = true;
    d->is_framed = d->in.n >= sizeof magic + 8 && memcmp(d->in.p, magic, sizeof magic) == 0;
    if (!d->is_framed) return ERR_OK;
    d->at = sizeof magic + 8;
    d->is_over = d->at == d->in.n;
    return ERR_OK;
}

static enum err snappy_next_block(struct decompressor *d, struct slice *block)
{
    struct reader r = reader_make(slice_make(d->in.p + d->at, d->in.n - d->at));
    int32_t size = d->is_framed ? reader_i32(&r) : (int32_t)r.left;
    if (d->is_framed && size <= 0) return ERR_CORRUPT;
    *block = reader_bytes(&r, (size_t)size);
    if (!reader_ok(&r)) return ERR_CORRUPT;
    d->at = d->in.n - r.left;
    d->is_over = r.left == 0;
    return ERR_OK;
}

/* A block tells its decompressed size. Snappy makes at most 64 bytes out of 3, so a block that claims more is damaged. */
#define SNAPPY_RATIO_MAX 22

static enum err snappy_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    struct slice block;
    size_t size = 0;
    enum err err = snappy_next_block(d, &block);
    if (err) return err;
    if (d->snappy.uncompressed_length((const char *)block.p, block.n, &size) != 0) return ERR_CORRUPT;
    if (size > d->left) return ERR_LIMIT;
    if (size / SNAPPY_RATIO_MAX > block.n) return ERR_CORRUPT;
    bool fits = size <= room;
    d->lacks_memory = !fits && size > d->spill_max;
    if (d->lacks_memory) return ERR_LIMIT;
    uint8_t *at = fits ? into : writer_reserve(&d->spill, size);
    size_t produced = size;
    if (d->snappy.uncompress((const char *)block.p, block.n, (char *)at, &produced) != 0 || produced != size) return ERR_CORRUPT;
    if (fits) *got = size;
    return ERR_OK;
}

/* -------------------------------------------------------------------------------------------------------------------- */

enum err decompressor_begin(struct decompressor *d, enum compression type, struct slice in, size_t out_max)
{
    ASSERT(in.n <= INT32_MAX);
    ASSERT(out_max < SIZE_MAX);
    d->type = type;
    d->in = in;
    d->at = 0;
    d->left = out_max;
    d->is_over = d->lacks_memory = false;
    spill_clear(d);
    switch (type) {
    case COMPRESSION_NONE: d->is_over = in.n == 0; return ERR_OK;
    case COMPRESSION_GZIP: return gzip_begin(d);
    case COMPRESSION_SNAPPY: return snappy_begin(d);
    case COMPRESSION_LZ4: return lz4_begin(d);
    case COMPRESSION_ZSTD: return zstd_begin(d);
    }
    return ERR_INVALID;
}

/* May produce nothing although the end is not reached. */
static enum err read_some(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    if (has_spilled(d)) {
        *got = spill_read(d, into, room);
        return ERR_OK;
    }
    switch (d->type) {
    case COMPRESSION_NONE:
        *got = min_size(room, d->in.n - d->at);
        memcpy(into, d->in.p + d->at, *got);
        d->at += *got;
        d->is_over = d->at == d->in.n;
        return ERR_OK;
    case COMPRESSION_GZIP: return gzip_read(d, into, room, got);
    case COMPRESSION_SNAPPY: return snappy_read(d, into, room, got);
    case COMPRESSION_LZ4: return lz4_read(d, into, room, got);
    case COMPRESSION_ZSTD: return zstd_read(d, into, room, got);
    }
    UNREACHABLE();
}

enum err decompressor_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got)
{
    enum err err = ERR_OK;
    ASSERT(room > 0);
    *got = 0;
    /* Allow one byte more than the limit. Otherwise a payload that is too large would look like a codec that waits for room. */
    room = min_size(room, d->left + 1);
    while (!err && *got == 0 && (!d->is_over || has_spilled(d))) err = read_some(d, into, room, got);
    if (!err && *got > d->left) err = ERR_LIMIT;
    if (err)
        *got = 0;
    else
        d->left -= *got;
    return err;
}

enum err compression_decompress(enum compression type, struct slice in, size_t out_max, struct writer *out)
{
    struct decompressor *d = decompressor_create();
    enum err err = decompressor_begin(d, type, in, out_max);
    for (size_t got = 1; !err && got > 0;) {
        size_t room = min_size(d->left + 1, WINDOW);
        uint8_t *window = writer_reserve(out, room);
        err = decompressor_read(d, window, room, &got);
        out->buf->size -= room - got;
    }
    decompressor_destroy(d);
    return err;
}
