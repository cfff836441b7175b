/* Small blocks that a loop's thread has freed, kept for its next requests. A part of mem.c.
 *
 * glibc caches seven blocks of a size, but one turn of a loop may hold those of a thousand requests. Each block is an ordinary one of the
 * C library, so any thread may free it. */
#ifndef SKIFF_COMMON_MEM_CACHE_H
#define SKIFF_COMMON_MEM_CACHE_H

#include "common/mem.h"
#include <stdbool.h>
#include <stdint.h>

/* Sanitizers must see every free. */
#ifdef SKIFF_VERIFY
#define MEM_CACHE_IS_USED false
#else
#define MEM_CACHE_IS_USED true
#endif

#define MEM_CACHE_BYTES ((size_t)4 << 20)

/* The size classes are glibc's, so rounding up to one wastes nothing. */
#define MEM_CLASS_OF(size)          (((size) + 7) / 16)
#define MEM_CLASS_BYTES(size_class) ((size_class) * 16 + 8)
#define MEM_CLASS_COUNT             (MEM_CLASS_OF(MEM_SMALL_MAX) + 1)

/* As in glibc, the link is masked with its own address, and a mark shows a second free. */
struct mem_cached_block {
    uintptr_t masked_next;
    const void *mark;
};

struct mem_cache {
    size_t room; /* in bytes */
    bool is_on;
    struct mem_cached_block *first[MEM_CLASS_COUNT];
};
extern _Thread_local struct mem_cache mem_cache __attribute__((tls_model("local-exec")));

/* For the calling thread, which must switch it off before it ends. */
void mem_cache_switch(bool is_on);
/* Frees the blocks of the calling thread. */
void mem_cache_flush(void);
/* Ends the process if the block is in the cache. */
void mem_cache_assert_absent(const struct mem_cached_block *block, size_t size_class);

static inline uintptr_t mem_cache_mask(const struct mem_cached_block *block) { return (uintptr_t)block >> 12; }

static inline struct mem_cached_block *mem_cache_next(const struct mem_cached_block *block)
{
    return (struct mem_cached_block *)(block->masked_next ^ mem_cache_mask(block));
}

/* NULL: it has no block of this class. */
static inline void *mem_cache_take(size_t size_class)
{
    struct mem_cached_block *block = mem_cache.first[size_class];
    if (!block) return NULL;
    mem_cache.first[size_class] = mem_cache_next(block);
    mem_cache.room += MEM_CLASS_BYTES(size_class);
    block->mark = NULL;
    return block;
}

/* Returns false if the caller has to free the block. */
static inline bool mem_cache_put(void *pointer, size_t usable_size)
{
    struct mem_cached_block *block = pointer;
    size_t size_class = (usable_size - MEM_CLASS_BYTES(0)) / 16;
    if (size_class == 0 || size_class >= MEM_CLASS_COUNT) return false;
    if (block->mark == &mem_cache) mem_cache_assert_absent(block, size_class);
    if (MEM_CLASS_BYTES(size_class) > mem_cache.room) return false;
    *block = (struct mem_cached_block){(uintptr_t)mem_cache.first[size_class] ^ mem_cache_mask(block), &mem_cache};
    mem_cache.first[size_class] = block;
    mem_cache.room -= MEM_CLASS_BYTES(size_class);
    return true;
}

#endif
