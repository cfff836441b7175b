/* Shared libraries that are loaded at their first use, so that a node which does not need one does not pay for it. Any thread.
 *
 *   #define FUNCTIONS(F) F(zlibVersion) F(crc32)
 *   struct zlib { FUNCTIONS(LIBRARY_POINTER) };
 *   LIBRARY_DEFINE(static, load_zlib, struct zlib, "libz.so.1", FUNCTIONS)
 *
 * load_zlib() then returns the functions, or NULL if the library is not installed or lacks one of them. The static program
 * (SKIFF_STATIC) has them linked in, and lacks library.c. */
#ifndef SKIFF_COMMON_LIBRARY_H
#define SKIFF_COMMON_LIBRARY_H

#include <stddef.h>

struct library {
    const char *file;
    const char *const *names; /* ends with NULL */
    void *functions;          /* a struct with a pointer for each name */
    bool is_retried;          /* after a failure, each call tries again */
    _Atomic int state;
};
const void *library_load(struct library *library);
/* Fills `functions` at each call, and does not remember a failure. Returns NULL, or what the system's loader says is missing. */
const char *library_open(const char *file, const char *const *names, void *functions);
/* `report` is called at the first failure to load each library, on the thread that needed it. Set it before there is a second thread. */
typedef void library_report_fn(const char *file, const char *reason);
#ifdef SKIFF_STATIC
static inline void library_report_failures(library_report_fn *) {}
#else
void library_report_failures(library_report_fn *report);
#endif

#define LIBRARY_POINTER(name) __typeof__(name) *name; // NOLINT(bugprone-macro-parentheses)
#define LIBRARY_NAME(name)    #name,
#define LIBRARY_ADDRESS(name) name,
#ifdef SKIFF_STATIC
#define LIBRARY_DEFINE(linkage, loader, type, file_, LIST)                                                                                 \
    linkage const type *loader(void)                                                                                                       \
    {                                                                                                                                      \
        static const type functions = {LIST(LIBRARY_ADDRESS)};                                                                             \
        return &functions;                                                                                                                 \
    }
#else
#define LIBRARY_DEFINE(linkage, loader, type, file_, LIST)                                                                                 \
    linkage const type *loader(void)                                                                                                       \
    {                                                                                                                                      \
        static const char *const names[] = {LIST(LIBRARY_NAME) NULL};                                                                      \
        static type functions;                                                                                                             \
        static struct library library = {.file = (file_), .names = names, .functions = &functions};                                        \
        return library_load(&library);                                                                                                     \
    }
#endif

#endif
