#include "common/mem.h"

#include "common/assert.h"
#include "common/checked.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OWN_MAPPING_FROM (4 << 20) /* larger than a usual fetch response: such a block goes back to the system when it is freed */
#define FREE_AT_END_MAX  (2 << 20) /* free memory that is kept at the end of the heap: a fetch response or two */

static NORETURN void out_of_memory(size_t size)
{
    (void)fprintf(stderr, "skiff: out of memory: cannot allocate %zu bytes\n", size);
    abort();
}

void mem_keep_freed(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, OWN_MAPPING_FROM);
    (void)mallopt(M_TRIM_THRESHOLD, FREE_AT_END_MAX);
}

void mem_give_back(void) { (void)malloc_trim(0); }

/* glibc's calloc() does not use the thread's cache of small blocks, and so runs several times as many instructions as malloc(). */
static void *alloc_small(size_t size)
{
    void *pointer = malloc(size ? size : 1), *opaque = pointer;
    __asm__("" : "+r"(opaque)); /* otherwise the compiler makes a calloc() of the two calls */
    if (pointer) memset(opaque, 0, size);
    return pointer;
}

void *mem_calloc(size_t count, size_t size)
{
    size_t total = 0;
    if (!checked_mul_size(count, size, &total)) out_of_memory(SIZE_MAX);
    void *pointer = total <= MEM_SMALL_MAX ? alloc_small(total) : calloc(1, total);
    if (!pointer) out_of_memory(total);
    return pointer;
}

void *mem_alloc(size_t size) { return mem_calloc(1, size); }

void *mem_realloc(void *pointer, size_t count, size_t size)
{
    size_t total = 0;
    if (!checked_mul_size(count, size, &total)) out_of_memory(SIZE_MAX);
    void *grown = pointer ? realloc(pointer, max_size(total, 1)) : malloc(max_size(total, 1));
    if (!grown) out_of_memory(total);
    return grown;
}

void mem_free(void *pointer) { free(pointer); }

char *mem_strndup(const char *text, size_t size)
{
    char *copy = mem_alloc(size + 1);
    if (size) memcpy(copy, text, size);
    return copy;
}

char *mem_strdup(const char *text) { return mem_strndup(text, strlen(text)); }
