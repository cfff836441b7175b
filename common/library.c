#include "common/library.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

enum { LIBRARY_UNTRIED, LIBRARY_LOADING, LIBRARY_LOADED, LIBRARY_MISSING };

static bool find_library_functions(const struct library *library)
{
    void *file = dlopen(library->file, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    bool is_whole = file != NULL;
    for (size_t i = 0; is_whole && library->names[i]; i++) {
        void *function = dlsym(file, library->names[i]);
        memcpy((char *)library->functions + i * sizeof function, &function, sizeof function);
        is_whole = function != NULL;
    }
    if (file) dlclose(file);
    return is_whole;
}

const void *library_load(struct library *library)
{
    int state = atomic_load(&library->state);
    if (state == LIBRARY_UNTRIED && atomic_compare_exchange_strong(&library->state, &state, LIBRARY_LOADING)) {
        state = find_library_functions(library) ? LIBRARY_LOADED : LIBRARY_MISSING;
        atomic_store(&library->state, state);
    }
    while (state == LIBRARY_LOADING) state = atomic_load(&library->state); /* another thread needs a few milliseconds for it */
    return state == LIBRARY_LOADED ? library->functions : NULL;
}
