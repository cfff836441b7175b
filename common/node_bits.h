/* A set of node ids in a fixed space. It may also hold ids that differ from a member by a multiple of NODE_BITS. */
#ifndef SKIFF_COMMON_NODE_BITS_H
#define SKIFF_COMMON_NODE_BITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NODE_BITS 256

struct node_bits {
    uint8_t bytes[NODE_BITS / 8];
};

static inline void node_bits_add(struct node_bits *set, int32_t id)
{
    set->bytes[(uint32_t)id % NODE_BITS / 8] |= (uint8_t)(1u << (uint32_t)id % 8);
}
static inline bool node_bits_has(const struct node_bits *set, int32_t id)
{
    return set->bytes[(uint32_t)id % NODE_BITS / 8] >> (uint32_t)id % 8 & 1;
}

/* Returns whether the set has grown. */
static inline bool node_bits_add_all(struct node_bits *set, const struct node_bits *other)
{
    bool has_grown = false;
    for (size_t i = 0; i < sizeof set->bytes; i++) {
        has_grown |= (other->bytes[i] & ~set->bytes[i]) != 0;
        set->bytes[i] |= other->bytes[i];
    }
    return has_grown;
}

#endif
