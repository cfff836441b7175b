/* The JSON parser jansson, loaded at its first use. Any thread. */
#ifndef SKIFF_COMMON_JANSSON_LIBRARY_H
#define SKIFF_COMMON_JANSSON_LIBRARY_H

#include "common/library.h"

#include <jansson.h>

#define JANSSON_MISSING "jansson is not installed (Debian package libjansson4)"

/* clang-format off */
#define JANSSON_FUNCTIONS(F) \
    F(json_array_get) F(json_array_size) F(json_delete) F(json_loadb) F(json_number_value) F(json_object_get) F(json_string_value) \
    F(json_unpack_ex)
/* clang-format on */
struct jansson {
    JANSSON_FUNCTIONS(LIBRARY_POINTER)
};
/* NULL: it is not installed. */
const struct jansson *jansson(void);

#endif
