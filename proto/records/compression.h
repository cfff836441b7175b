/* Kafka's codecs behind one interface: gzip, snappy (with and without xerial's framing), lz4 frames, zstd.
 *
 * Input may be hostile. So memory for the output grows as it is produced, not by the size that the input claims, and the output has a
 * limit.
 *
 * libsnappy is loaded on first use, since it brings libstdc++ into the process. If it is not installed, snappy fails with ERR_NO_SNAPPY.
 * Any thread. */
#ifndef SKIFF_PROTO_RECORDS_COMPRESSION_H
#define SKIFF_PROTO_RECORDS_COMPRESSION_H

#include "common/attr.h"
#include "common/err.h"
#include "common/writer.h"

/* The numbers are those in a batch's attributes. */
enum compression { COMPRESSION_NONE, COMPRESSION_GZIP, COMPRESSION_SNAPPY, COMPRESSION_LZ4, COMPRESSION_ZSTD };

bool compression_is_known(enum compression type);
/* "none", "gzip", ..., or "unknown". */
const char *compression_name(enum compression type);
/* The inverse. ERR_NOT_FOUND: there is no codec of that name. */
enum err compression_parse(struct slice name, enum compression *out);

/* Appends to `out`. ERR_CORRUPT: damaged input; ERR_LIMIT: the output has more than out_max bytes; ERR_INVALID: unknown codec;
 * ERR_NO_SNAPPY. After an error `out` may hold a part of the output. */
enum err compression_decompress(enum compression type, struct slice in, size_t out_max, struct writer *out);
/* Appends to `out`. ERR_INVALID and ERR_NO_SNAPPY as above. */
enum err compression_compress(enum compression type, struct slice in, struct writer *out);
/* The same with one of Kafka's levels: gzip -1 (the library's default) to 9, lz4 1 to 17, zstd -131072 to 22. The others have no levels. As
 * in Kafka, level 9 of lz4, the default, uses the fast compressor, and all others the thorough one. */
enum err compression_compress_at(enum compression type, int32_t level, struct slice in, struct writer *out);
/* Kafka's default. */
int32_t compression_default_level(enum compression type);

#endif
