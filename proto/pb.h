/* Uses protobuf-c with this project's memory: decoded messages live in an arena, encoded ones in a struct buf. Any thread. */
#ifndef SKIFF_PROTO_PB_H
#define SKIFF_PROTO_PB_H

#include "common/arena.h"
#include "common/buf.h"
#include "common/uuid.h"

#include <protobuf-c/protobuf-c.h>

/* The limit of the arena for a message of `size` encoded bytes. No valid message needs more. */
size_t pb_unpack_budget(size_t size);
/* NULL: the message is malformed, or needs more than the arena's limit. It is freed with the arena. */
void *pb_unpack(const ProtobufCMessageDescriptor *descriptor, struct slice bytes, struct arena *arena);
/* Whether the message, or one inside it, has a field that this build does not know. */
bool pb_has_unknown(const ProtobufCMessage *message);
/* A copy on the heap, for pb_free(), which also takes NULL. */
void *pb_clone(const ProtobufCMessage *message);
void pb_free(void *message);
/* Returns one reference. */
struct buf *pb_pack(const ProtobufCMessage *message);

/* A message as a file: `magic`, which may be empty, the message, and the big-endian CRC-32C of both. Returns one reference. */
struct buf *pb_pack_file(struct slice magic, const ProtobufCMessage *message);
/* Whether the file is long enough for its magic, and its checksum matches. */
bool pb_is_file_intact(struct slice magic, struct slice file);
/* NULL: the file is not intact, has another magic, fails pb_unpack(), or has a field that this build does not know. */
void *pb_unpack_file(struct slice magic, const ProtobufCMessageDescriptor *descriptor, struct slice file, struct arena *arena);

static inline struct slice pb_slice(ProtobufCBinaryData data) { return slice_make(data.data ? data.data : (const uint8_t *)"", data.len); }
/* protobuf-c's structs have no const pointers, even for memory that is only read. These two convert to such pointers. */
static inline char *pb_lend(const char *text)
{
    char *lent = NULL;
    memcpy(&lent, &text, sizeof lent);
    return lent;
}
static inline ProtobufCBinaryData pb_lend_bytes(struct slice bytes)
{
    ProtobufCBinaryData lent = {.len = bytes.n};
    memcpy(&lent.data, &bytes.p, sizeof lent.data);
    return lent;
}
/* Returns false if `data` does not have 16 bytes. */
bool pb_uuid(ProtobufCBinaryData data, struct uuid *out);
/* `uuid` must outlive the message. */
static inline ProtobufCBinaryData pb_uuid_data(struct uuid *uuid) { return (ProtobufCBinaryData){sizeof uuid->bytes, uuid->bytes}; }

#endif
