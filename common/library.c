#include "common/library.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <string.h>

enum { LIBRARY_UNTRIED, LIBRARY_LOADING, LIBRARY_LOADED, LIBRARY_MISSING };

const char *library_open(const char *file, const char *const *names, void *functions)
{
    void *handle = dlopen(file, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    if (!handle) return dlerror();
    for (size_t i = 0; names[i]; i++) {
        void *function = dlsym(handle, names[i]);
        memcpy((char *)functions + i * sizeof function, &function, sizeof function);
        if (!function) return dlerror(); /* dlclose() would free this text */
    }
    dlclose(handle);
    return NULL;
}

const void *library_load(struct library *library)
{
    int state = atomic_load(&library->state);
    if (state == LIBRARY_UNTRIED && atomic_compare_exchange_strong(&library->state, &state, LIBRARY_LOADING)) {
        state = library_open(library->file, library->names, library->functions) ? LIBRARY_MISSING : LIBRARY_LOADED;
        atomic_store(&library->state, state);
    }
    while (state == LIBRARY_LOADING) state = atomic_load(&library->state); /* another thread needs a few milliseconds for it */
    return state == LIBRARY_LOADED ? library->functions : NULL;
}
