/* Names of the codecs, and compression. For the other direction see decompression.c. */
#include "proto/records/compression.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/library.h"
#include "proto/records/snappy.h"

#include <lz4frame.h>
#define ZSTD_SMALL_LEVEL_MAX 6 /* above it, the tables for a large batch would take up to 250 MB */
#define ZSTD_TABLE_BITS      19
#define ZLIB_CONST           /* next_in points to const */
#include <zlib.h>
#include <zstd.h>
#ifdef SKIFF_STATIC
#include <snappy-c.h>
#endif

static const char *const names[] = {"none", "gzip", "snappy", "lz4", "zstd"};
#define COUNT ARRAY_COUNT(names)

bool compression_is_known(enum compression type) { return (size_t)type < COUNT; }
const char *compression_name(enum compression type) { return compression_is_known(type) ? names[type] : "unknown"; }

enum err compression_parse(struct slice name, enum compression *out)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (!slice_equal_str(name, names[i])) continue;
        *out = (enum compression)i;
        return ERR_OK;
    }
    return ERR_NOT_FOUND;
}

/* ---- levels -------------------------------------------------------------------------------------------------------- */

#define LZ4_LEVEL_DEFAULT 9 /* one of Kafka's levels; the next three are the library's */
#define LZ4_FAST          0
#define LZ4_THOROUGH_MIN  3
#define LZ4_THOROUGH_MAX  12

int32_t compression_default_level(enum compression type)
{
    switch (type) {
    case COMPRESSION_GZIP: return Z_DEFAULT_COMPRESSION;
    case COMPRESSION_LZ4: return LZ4_LEVEL_DEFAULT;
    case COMPRESSION_ZSTD: return ZSTD_CLEVEL_DEFAULT;
    case COMPRESSION_NONE:
    case COMPRESSION_SNAPPY: break;
    }
    return 0;
}

/* ---- the codecs ---------------------------------------------------------------------------------------------------- */

#define GZIP_WINDOW_BITS (15 + 16) /* + 16 asks zlib for the gzip format */

static enum err gzip(struct slice in, int32_t level, struct writer *out)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n};
    int status = deflateInit2(&z, level, Z_DEFLATED, GZIP_WINDOW_BITS, 8, Z_DEFAULT_STRATEGY);
    ASSERT(status == Z_OK);
    size_t bound = deflateBound(&z, (uLong)in.n);
    z.next_out = writer_reserve(out, bound);
    z.avail_out = (uInt)bound;
    status = deflate(&z, Z_FINISH);
    ASSERT(status == Z_STREAM_END);
    out->buf->size -= z.avail_out;
    deflateEnd(&z);
    return ERR_OK;
}

static enum err lz4(struct slice in, int32_t level, struct writer *out)
{
    /* Kafka can read only independent blocks. */
    const LZ4F_preferences_t preferences = {
        .frameInfo = {.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent},
        .compressionLevel = level == LZ4_LEVEL_DEFAULT ? LZ4_FAST : min_i32(max_i32(level, LZ4_THOROUGH_MIN), LZ4_THOROUGH_MAX),
    };
    size_t bound = LZ4F_compressFrameBound(in.n, &preferences);
    size_t size = LZ4F_compressFrame(writer_reserve(out, bound), bound, in.p, in.n, &preferences);
    ASSERT(!LZ4F_isError(size));
    out->buf->size -= bound - size;
    return ERR_OK;
}

static enum err zstd(struct slice in, int32_t level, struct writer *out)
{
    size_t bound = ZSTD_compressBound(in.n);
    ZSTD_CCtx *context = ZSTD_createCCtx();
    ASSERT(context != NULL);
    (void)ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level);
    if (level > ZSTD_SMALL_LEVEL_MAX) {
        (void)ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, ZSTD_TABLE_BITS);
        (void)ZSTD_CCtx_setParameter(context, ZSTD_c_chainLog, ZSTD_TABLE_BITS);
    }
    size_t size = ZSTD_compress2(context, writer_reserve(out, bound), bound, in.p, in.n);
    ZSTD_freeCCtx(context);
    ASSERT(!ZSTD_isError(size));
    out->buf->size -= bound - size;
    return ERR_OK;
}

/* Loading is retried, so that a moment without a free file descriptor does not refuse all later batches. */
enum err snappy_load(struct snappy *snappy)
{
#ifdef SKIFF_STATIC
    *snappy = (struct snappy){snappy_compress, snappy_uncompress, snappy_uncompressed_length, snappy_max_compressed_length};
    return ERR_OK;
#else
    /* In the order of struct snappy. */
    static const char *const functions[] = {"snappy_compress", "snappy_uncompress", "snappy_uncompressed_length",
                                            "snappy_max_compressed_length", NULL};
    static struct snappy loaded;
    static struct library library = {.file = "libsnappy.so.1", .names = functions, .functions = &loaded, .is_retried = true};
    if (!library_load(&library)) return ERR_NO_SNAPPY;
    *snappy = loaded;
    return ERR_OK;
#endif
}

static enum err compress_with_snappy(struct slice in, struct writer *out)
{
    struct snappy snappy = {0};
    enum err err = snappy_load(&snappy);
    if (err) return err;
    size_t bound = snappy.max_compressed_length(in.n), size = bound;
    unsigned status = snappy.compress((const char *)in.p, in.n, (char *)writer_reserve(out, bound), &size);
    ASSERT(status == 0);
    out->buf->size -= bound - size;
    return ERR_OK;
}

enum err compression_compress(enum compression type, struct slice in, struct writer *out)
{
    return compression_compress_at(type, compression_default_level(type), in, out);
}

enum err compression_compress_at(enum compression type, int32_t level, struct slice in, struct writer *out)
{
    ASSERT(in.n <= INT32_MAX);
    switch (type) {
    case COMPRESSION_NONE: writer_bytes(out, in); return ERR_OK;
    case COMPRESSION_GZIP: return gzip(in, level, out);
    case COMPRESSION_SNAPPY: return compress_with_snappy(in, out);
    case COMPRESSION_LZ4: return lz4(in, level, out);
    case COMPRESSION_ZSTD: return zstd(in, level, out);
    }
    return ERR_INVALID;
}
