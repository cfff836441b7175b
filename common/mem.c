#include "common/mem.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem_cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#ifdef __APPLE__
#include <malloc/malloc.h>
#define malloc_usable_size malloc_size
#else
#include <malloc.h>
#endif

#define OWN_MAPPING_FROM (4 << 20) /* larger than a usual fetch response: such a block goes back to the system when it is freed */
#define FREE_AT_END_MAX  (2 << 20) /* free memory that is kept at the end of the heap: a fetch response or two */

static NORETURN void out_of_memory(size_t size)
{
    (void)fprintf(stderr, "skiff: out of memory: cannot allocate %zu bytes\n", size);
    abort();
}

void mem_keep_freed(void)
{
#ifdef __GLIBC__
    (void)mallopt(M_MMAP_THRESHOLD, OWN_MAPPING_FROM);
    (void)mallopt(M_TRIM_THRESHOLD, FREE_AT_END_MAX);
#endif
}

void mem_use_one_arena(void)
{
#ifdef __GLIBC__
    (void)mallopt(M_ARENA_MAX, 1);
#endif
}

_Thread_local struct mem_cache mem_cache;

void mem_cache_switch(bool is_on)
{
    for (size_t size_class = 0; size_class < MEM_CLASS_COUNT; size_class++)
        while (mem_cache.first[size_class]) free(mem_cache_take(size_class));
    mem_cache.room = MEM_CACHE_BYTES;
    mem_cache.is_on = is_on;
}

void mem_cache_flush(void) { mem_cache_switch(mem_cache.is_on); }

void mem_cache_assert_absent(const struct mem_cached_block *block, size_t size_class)
{
    for (const struct mem_cached_block *freed = mem_cache.first[size_class]; freed; freed = mem_cache_next(freed)) ASSERT(freed != block);
}

void mem_give_back(void)
{
    mem_cache_flush();
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}

static void *allocated(void *pointer, size_t size)
{
    if (!pointer) out_of_memory(size);
    return pointer;
}

static size_t array_bytes(size_t count, size_t size)
{
    size_t total = 0;
    if (!checked_mul_size(count, size, &total)) out_of_memory(SIZE_MAX);
    return total;
}

/* Not inlined, or the compiler would make a calloc() of it and the memset(). glibc's calloc() does not use its cache of small blocks. */
static NOINLINE void *alloc_uncached(size_t size, size_t size_class)
{
    return allocated(malloc(mem_cache.is_on ? MEM_CLASS_BYTES(size_class) : max_size(size, 1)), size);
}

static inline void *alloc_small(size_t size)
{
    size_t size_class = max_size(MEM_CLASS_OF(size), 1);
    void *pointer = mem_cache_take(size_class);
    return pointer ? pointer : alloc_uncached(size, size_class);
}

void *mem_alloc(size_t size) { return size <= MEM_SMALL_MAX ? memset(alloc_small(size), 0, size) : allocated(calloc(1, size), size); }

void *mem_calloc(size_t count, size_t size) { return mem_alloc(array_bytes(count, size)); }

void *mem_realloc(void *pointer, size_t count, size_t size)
{
    size_t total = array_bytes(count, size);
    return !pointer && total <= MEM_SMALL_MAX ? alloc_small(total) : allocated(realloc(pointer, max_size(total, 1)), total);
}

void mem_free(void *pointer)
{
    if (pointer && !(mem_cache.is_on && mem_cache_put(pointer, malloc_usable_size(pointer)))) free(pointer);
}

char *mem_strndup(const char *text, size_t size)
{
    char *copy = mem_alloc(size + 1);
    if (size) memcpy(copy, text, size);
    return copy;
}

char *mem_strdup(const char *text) { return mem_strndup(text, strlen(text)); }
