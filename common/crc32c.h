/* CRC-32C (Castagnoli), as in Kafka's record batches and our own file formats.  Uses the instructions of x86-64 (SSE4.2) and
 * ARMv8 where the processor has them. */
#ifndef SKIFF_COMMON_CRC32C_H
#define SKIFF_COMMON_CRC32C_H

#include "common/slice.h"

/* `crc` is the value of the bytes before these; 0 at the start. */
uint32_t crc32c_extend(uint32_t crc, struct slice bytes);
static inline uint32_t crc32c(struct slice bytes) { return crc32c_extend(0, bytes); }
/* Returns the value of two pieces, one after the other, from the value of each. Cheaper than reading the second piece again. */
uint32_t crc32c_combine(uint32_t first, uint32_t second, size_t second_size);

/* The slowest first. A processor that can do one can do those before it. */
enum crc32c_method {
    CRC32C_TABLES,
    CRC32C_INSTRUCTION,
    CRC32C_STREAMS, /* with PCLMULQDQ */
    CRC32C_FOLDING, /* with AVX-512 and VPCLMULQDQ */
};
/* The one that crc32c_extend() uses. */
enum crc32c_method crc32c_best_method(void);
uint32_t crc32c_extend_by(enum crc32c_method method, uint32_t crc, struct slice bytes);

#endif
