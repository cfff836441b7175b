/* All that snappy needs of the C++ library, under the names of the Itanium ABI. */
#include "common/mem.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

void *_Znwm(size_t size);                 /* operator new */
void _ZdlPvm(void *pointer, size_t size); /* operator delete */
void __cxa_pure_virtual(void);
int __cxa_guard_acquire(const _Atomic bool *is_initialized);
void __cxa_guard_release(_Atomic bool *is_initialized);

void *_Znwm(size_t size) { return mem_realloc(NULL, 1, size); }

void _ZdlPvm(void *pointer, size_t) { mem_free(pointer); }

void __cxa_pure_virtual(void) { abort(); }

/* Held while a function initializes a static variable. */
static pthread_mutex_t initializing = PTHREAD_MUTEX_INITIALIZER;

int __cxa_guard_acquire(const _Atomic bool *is_initialized)
{
    (void)pthread_mutex_lock(&initializing);
    if (!*is_initialized) return 1;
    (void)pthread_mutex_unlock(&initializing);
    return 0;
}

void __cxa_guard_release(_Atomic bool *is_initialized)
{
    *is_initialized = true;
    (void)pthread_mutex_unlock(&initializing);
}
