/* Builds lists of Kafka messages whose lengths are not known in advance, and decodes responses. Any thread. */
#ifndef SKIFF_PROTO_CODEC_BUILD_H
#define SKIFF_PROTO_CODEC_BUILD_H

#include "proto/api.h"
#include "proto/codec.h"
#include "proto/pb_build.h"

/* Adds an item with its defaults to a list that has only ever grown so, and returns it. `name` is the item's struct. */
#define CODEC_ADD(arena, parent, field, name)                                                                                              \
    ((parent)->field = pb_grow(arena, (parent)->field, (size_t)(parent)->field##_count, sizeof(struct name)),                              \
     CODEC_INIT(name, &(parent)->field[(parent)->field##_count]), &(parent)->field[(parent)->field##_count++])

/* Adds a partition to the last topic of a request, or to a new topic if that one's member `key` has another name. `kind` is the name of the
 * request's struct. */
#define CODEC_ADD_PARTITION(arena, request, kind, key, topic)                                                                              \
    ((request)->topics_count > 0 && slice_equal((request)->topics[(request)->topics_count - 1].key, topic)                                 \
         ? (void)0                                                                                                                         \
         : (void)(CODEC_ADD(arena, request, topics, kind##_topics)->key = (topic)),                                                        \
     CODEC_ADD(arena, &(request)->topics[(request)->topics_count - 1], partitions, kind##_partitions))

/* Iterates over a list, which may be null. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `item` is declared */
#define CODEC_EACH(item, parent, field)                                                                                                    \
    for (__typeof__(*(parent)->field) *item = (parent)->field; (item) && (item) - (parent)->field < (parent)->field##_count; (item)++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* The result points into `body`. NULL: that is null or malformed. */
static inline void *codec_decode_response(struct arena *arena, int16_t api_key, int16_t version, struct slice body)
{
    void *response = arena_alloc(arena, codec_struct_size(api_response(api_key)));
    size_t cap = arena->cap;
    arena->cap = arena->used + codec_decode_budget(body.n);
    bool is_read = !slice_is_null(body) && codec_decode_exact(api_response(api_key), version, body, arena, response) == ERR_OK;
    arena->cap = cap;
    return is_read ? response : NULL;
}

#endif
