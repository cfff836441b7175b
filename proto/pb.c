#include "proto/pb.h"

#include "common/assert.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/writer.h"

#define UNPACK_FACTOR 48 /* a one-byte varint may become a submessage struct of that size */
#define UNPACK_BASE   4096
#define CRC_BYTES     4

size_t pb_unpack_budget(size_t size) { return UNPACK_BASE + size * UNPACK_FACTOR; }

static void *arena_allocate(void *arena, size_t size) { return arena_try_alloc(arena, size); }
static void arena_keep(void *, void *) {}

void *pb_unpack(const ProtobufCMessageDescriptor *descriptor, struct slice bytes, struct arena *arena)
{
    ProtobufCAllocator allocator = {arena_allocate, arena_keep, arena};
    return protobuf_c_message_unpack(descriptor, &allocator, bytes.n, bytes.p);
}

/* Returns the number of the field's submessages. *out are the pointers to them. */
static size_t submessages(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field, ProtobufCMessage *const **out)
{
    const uint8_t *base = (const uint8_t *)message;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        size_t count = 0;
        memcpy(&count, base + field->quantifier_offset, sizeof count);
        memcpy(out, base + field->offset, sizeof *out);
        return count;
    }
    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
        uint32_t chosen = 0;
        memcpy(&chosen, base + field->quantifier_offset, sizeof chosen);
        if (chosen != field->id) return 0;
    }
    *out = (ProtobufCMessage *const *)(const void *)(base + field->offset);
    return **out != NULL;
}

/* The recursion is not deeper than the .proto files: no message there contains itself. */
bool pb_has_unknown(const ProtobufCMessage *message)
{
    if (message->n_unknown_fields) return true;
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (field->type != PROTOBUF_C_TYPE_MESSAGE) continue;
        ProtobufCMessage *const *items = NULL;
        size_t count = submessages(message, field, &items);
        for (size_t at = 0; at < count; at++)
            if (pb_has_unknown(items[at])) return true;
    }
    return false;
}

struct buf *pb_pack(const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    struct buf *buf = buf_create(size);
    buf->size = protobuf_c_message_pack(message, buf->data);
    ASSERT(buf->size == size);
    return buf;
}

struct buf *pb_pack_file(struct slice magic, const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    struct writer file;
    writer_init(&file, magic.n + size + CRC_BYTES);
    writer_bytes(&file, magic);
    (void)protobuf_c_message_pack(message, writer_reserve(&file, size));
    writer_u32(&file, crc32c(writer_slice(&file)));
    return writer_take(&file);
}

bool pb_is_file_intact(struct slice magic, struct slice file)
{
    if (file.n < magic.n + CRC_BYTES) return false;
    return big_endian_load(file.p + file.n - CRC_BYTES, CRC_BYTES) == crc32c(slice_make(file.p, file.n - CRC_BYTES));
}

void *pb_unpack_file(struct slice magic, const ProtobufCMessageDescriptor *descriptor, struct slice file, struct arena *arena)
{
    if (!pb_is_file_intact(magic, file) || !slice_equal(slice_make(file.p, magic.n), magic)) return NULL;
    ProtobufCMessage *message = pb_unpack(descriptor, slice_make(file.p + magic.n, file.n - magic.n - CRC_BYTES), arena);
    return message && !pb_has_unknown(message) ? message : NULL;
}

bool pb_uuid(ProtobufCBinaryData data, struct uuid *out)
{
    if (data.len != sizeof out->bytes) return false;
    memcpy(out->bytes, data.data, sizeof out->bytes);
    return true;
}

static void *heap_allocate(void *, size_t size) { return mem_alloc(size); }

static void heap_release(void *, void *pointer) { mem_free(pointer); }

void *pb_clone(const ProtobufCMessage *message)
{
    struct buf *bytes = pb_pack(message);
    ProtobufCAllocator heap = {heap_allocate, heap_release, NULL};
    void *copy = protobuf_c_message_unpack(message->descriptor, &heap, bytes->size, bytes->data);
    ASSERT(copy != NULL);
    buf_unref(bytes);
    return copy;
}

void pb_free(void *message)
{
    if (message) protobuf_c_message_free_unpacked(message, &(ProtobufCAllocator){heap_allocate, heap_release, NULL});
}
