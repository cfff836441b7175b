#include "broker/http/http_form.h"

#include "common/crypto/crypto.h"
#include "common/str.h"

#include <ctype.h>
#include <stdlib.h>

static struct slice decode_form_text(struct arena *arena, struct slice text)
{
    uint8_t *decoded = arena_alloc(arena, text.n + 1);
    size_t size = 0;
    for (size_t at = 0; at < text.n; at++) {
        bool is_escape = text.p[at] == '%' && at + 2 < text.n && isxdigit(text.p[at + 1]) && isxdigit(text.p[at + 2]);
        if (is_escape) {
            decoded[size++] = (uint8_t)strtol((char[]){(char)text.p[at + 1], (char)text.p[at + 2], '\0'}, NULL, 16);
            at += 2;
        } else {
            decoded[size++] = text.p[at] == '+' ? ' ' : text.p[at];
        }
    }
    return slice_make(decoded, size);
}

bool http_form_next(struct slice *form, struct arena *arena, struct slice *name, struct slice *value)
{
    if (form->n == 0 || !str_split(form, '&', value)) return false;
    (void)str_split(value, '=', name);
    *name = decode_form_text(arena, *name);
    *value = decode_form_text(arena, *value);
    return true;
}

void http_wipe(struct slice text)
{
    union {
        const uint8_t *shown;
        uint8_t *owned;
    } bytes = {text.p};
    secret_wipe(bytes.owned, text.n);
}
