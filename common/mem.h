/* Heap memory. Allocation never fails for the caller. What clients can make a node allocate is limited where their requests come in
 * (common/limits.h), so running out of memory ends the process. Any thread. */
#ifndef SKIFF_COMMON_MEM_H
#define SKIFF_COMMON_MEM_H

#include <stddef.h>

#define MEM_SMALL_MAX 1024u /* blocks up to this size are the cheapest */

/* Zeroed memory; never NULL, also for size 0. */
void *mem_alloc(size_t size);
void *mem_calloc(size_t count, size_t size);
/* Grows or shrinks; bytes beyond the old size are not zeroed.  `pointer` may be NULL. */
void *mem_realloc(void *pointer, size_t count, size_t size);
void mem_free(void *pointer);
/* A NUL-terminated copy of `size` bytes. */
char *mem_strndup(const char *text, size_t size);
char *mem_strdup(const char *text);

/* For a process that moves messages: keeps freed memory for the next message, up to a limit, instead of giving it back to the system, which
 * clears each page before it gives it out again. To be called once, before there are threads. */
void mem_keep_freed(void);
/* For a process whose threads come and go. Otherwise glibc spreads them over eight arenas for each core, and mem_give_back() cannot
 * shorten those. To be called once, before there are threads. */
void mem_use_one_arena(void);
/* Gives the free memory of all threads back to the system. To be called after work that took much more memory than usual. Takes a
 * millisecond or two. */
void mem_give_back(void);

#endif
