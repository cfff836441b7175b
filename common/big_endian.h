/* Big-endian numbers of 1 to 8 bytes. With a constant size each becomes a move and a byte swap; a loop over the bytes stays a loop. */
#ifndef SKIFF_COMMON_BIG_ENDIAN_H
#define SKIFF_COMMON_BIG_ENDIAN_H

#include <stdint.h>
#include <string.h>

static inline uint64_t big_endian_swap(uint64_t word) { return __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? word : __builtin_bswap64(word); }

static inline uint64_t big_endian_load(const uint8_t *from, size_t size)
{
    uint64_t word = 0;
    memcpy(&word, from, size);
    return big_endian_swap(word) >> (64 - 8 * size);
}

static inline void big_endian_store(uint8_t *to, uint64_t value, size_t size)
{
    uint64_t word = big_endian_swap(value << (64 - 8 * size));
    memcpy(to, &word, size);
}

#endif
