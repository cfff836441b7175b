/* Expected failures.  Every function that can fail returns one; the caller may not ignore it. */
#ifndef SKIFF_COMMON_ERR_H
#define SKIFF_COMMON_ERR_H

#define SNAPPY_MISSING "libsnappy is not installed (Debian package libsnappy1v5)"

enum [[nodiscard]] err {
#define ERR(name, text) ERR_##name,
#include "common/err.def"
#undef ERR
    ERR_COUNT
};

/* A static string, never NULL. */
const char *err_text(enum err err);
/* For an errno. */
enum err err_of_errno(int error_number);

#endif
