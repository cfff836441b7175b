#include "common/library.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <string.h>

enum { LIBRARY_UNTRIED, LIBRARY_LOADING, LIBRARY_LOADED, LIBRARY_MISSING };

static library_report_fn *report_failure;

void library_report_failures(library_report_fn *report) { report_failure = report; }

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
    bool is_due = state == LIBRARY_UNTRIED || (state == LIBRARY_MISSING && library->is_retried);
    if (is_due && atomic_compare_exchange_strong(&library->state, &state, LIBRARY_LOADING)) {
        const char *reason = library_open(library->file, library->names, library->functions);
        if (reason && state == LIBRARY_UNTRIED && report_failure) report_failure(library->file, reason);
        state = reason ? LIBRARY_MISSING : LIBRARY_LOADED;
        atomic_store(&library->state, state);
    }
    while (state == LIBRARY_LOADING) state = atomic_load(&library->state); /* another thread needs a few milliseconds for it */
    return state == LIBRARY_LOADED ? library->functions : NULL;
}
