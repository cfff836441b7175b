/* Forms (application/x-www-form-urlencoded). No state. */
#ifndef SKIFF_BROKER_HTTP_HTTP_FORM_H
#define SKIFF_BROKER_HTTP_HTTP_FORM_H

#include "common/arena.h"

/* Cuts the first field off *form, and decodes it into the arena, with a NUL behind each text. Returns false at the end. */
bool http_form_next(struct slice *form, struct arena *arena, struct slice *name, struct slice *value);
/* Overwrites a decoded text, or the bytes of a body, that may have a password. */
void http_wipe(struct slice text);

#endif
