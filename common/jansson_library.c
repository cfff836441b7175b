#include "common/jansson_library.h"

LIBRARY_DEFINE(extern, jansson, struct jansson, "libjansson.so.4", JANSSON_FUNCTIONS)
