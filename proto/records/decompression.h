/* Decompresses payloads piece by piece, into memory of the caller. A decompressor can read many payloads, one after the other, and keeps
 * its memory between them, since a broker opens every compressed batch.
 *
 * Input may be hostile: the size that it claims is not trusted, and the output has a limit. One thread at a time. */
#ifndef SKIFF_PROTO_RECORDS_DECOMPRESSION_H
#define SKIFF_PROTO_RECORDS_DECOMPRESSION_H

#include "proto/records/compression.h"

struct decompressor;

struct decompressor *decompressor_create(void);
void decompressor_destroy(struct decompressor *d);
/* Snappy without framing, and zstd at its highest levels, need memory for the whole output. Beyond this limit they fail with ERR_LIMIT, and
 * decompressor_lacks_memory() says so until the next payload. */
void decompressor_limit_memory(struct decompressor *d, size_t bytes);
bool decompressor_lacks_memory(const struct decompressor *d);

/* `in` must live until the last read. ERR_INVALID: unknown codec; ERR_NO_SNAPPY; ERR_CORRUPT. */
enum err decompressor_begin(struct decompressor *d, enum compression type, struct slice in, size_t out_max);
/* Reads the next bytes, at most `room`, which must not be 0. *got is 0 at the end. ERR_CORRUPT: damaged input; ERR_LIMIT: the payload has
 * more than out_max bytes in all. */
enum err decompressor_read(struct decompressor *d, uint8_t *into, size_t room, size_t *got);

#endif
