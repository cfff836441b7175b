/* Base64 (RFC 4648). No state: any thread. */
#ifndef SKIFF_COMMON_BASE64_H
#define SKIFF_COMMON_BASE64_H

#include "common/arena.h"

enum base64_form {
    BASE64_PADDED, /* with + and /, and = at the end */
    BASE64_URL,    /* with - and _, without padding */
};

/* The text is NUL-terminated. */
struct slice base64_encode(struct arena *arena, enum base64_form form, struct slice bytes);
/* Returns null unless the text is exactly what base64_encode() would write. */
struct slice base64_decode(struct arena *arena, enum base64_form form, struct slice text);

#endif
