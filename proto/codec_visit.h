/* Walks the fields of a decoded message, for tools that show any message. No state: any thread. */
#ifndef SKIFF_PROTO_CODEC_VISIT_H
#define SKIFF_PROTO_CODEC_VISIT_H

#include "proto/schema.h"

enum codec_step { CODEC_VALUE, CODEC_NULL, CODEC_STRUCT, CODEC_ARRAY, CODEC_END };

struct codec_visitor {
    /* `name` is in snake case; NULL for the elements of an array and with CODEC_END, which closes a struct or an array. With CODEC_VALUE,
     * `at` points to the C value of that type. */
    void (*step)(void *user, enum codec_step step, const char *name, enum schema_type type, const void *at);
    void *user;
};

/* Visits the message as a struct of that name. Leaves out tagged fields that have their default. */
void codec_visit(enum kmsg kmsg, int16_t version, const void *message, const char *name, const struct codec_visitor *visitor);

#endif
