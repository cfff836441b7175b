/* Builds and encodes protobuf messages in an arena. Any thread. */
#ifndef SKIFF_PROTO_PB_BUILD_H
#define SKIFF_PROTO_PB_BUILD_H

#include "common/checked.h"
#include "proto/pb.h"

static inline void *pb_new(struct arena *arena, const ProtobufCMessageDescriptor *descriptor)
{
    void *message = arena_alloc(arena, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, message);
    return message;
}
/* PB_NEW(arena, link_change) is an empty Skiff__LinkChange. */
#define PB_NEW(arena, name) pb_new(arena, &skiff__##name##__descriptor)

/* Makes room for one more item in an array that has only ever grown by this function. */
static inline void *pb_grow(struct arena *arena, void *items, size_t count, size_t size)
{
    if (count & (count - 1)) return items;
    void *grown = arena_calloc(arena, count ? 2 * count : 1, size);
    return count ? memcpy(grown, items, count * size) : grown;
}
/* Adds a string or a message to a repeated field, which must not come from pb_unpack(). */
#define PB_ADD(arena, message, field, item)                                                                                                \
    do {                                                                                                                                   \
        (message)->field = pb_grow(arena, (void *)(message)->field, (message)->n_##field, sizeof(void *));                                 \
        (message)->field[(message)->n_##field++] = (item);                                                                                 \
    } while (0)

static inline struct slice pb_pack_in(struct arena *arena, const ProtobufCMessage *message)
{
    uint8_t *bytes = arena_alloc(arena, protobuf_c_message_get_packed_size(message));
    return slice_make(bytes, protobuf_c_message_pack(message, bytes));
}

/* pb_unpack() in an arena that has another limit. It has room for lists of empty messages, which take two bytes each when packed. */
static inline void *pb_unpack_in(struct arena *arena, const ProtobufCMessageDescriptor *descriptor, struct slice bytes)
{
    size_t cap = arena->cap;
    arena->cap = arena->used + pb_unpack_budget(bytes.n) + min_size(128 * bytes.n, 64 << 20);
    void *message = slice_is_null(bytes) ? NULL : pb_unpack(descriptor, bytes, arena);
    arena->cap = cap;
    return message;
}

#endif
