#include "broker/tables/format/avro_file.h"

#include "common/checked.h"
#include "proto/records/compression.h"

#define ZLIB_CONST
#include <zlib.h>

#define MAGIC           "Obj\1"
#define SYNC_MARKER     "Skiff's manifest" /* it only serves to split large files, so it need not be random */
#define SYNC_BYTES      16u
#define BLOCK_BYTES     ((size_t)64 << 10)
#define BLOCK_BYTES_MAX ((size_t)16 << 20)
#define INFLATE_STEP    ((size_t)64 << 10)
#define SNAPPY_CRC      4u

/* ---- writing ---- */

void avro_file_begin(struct avro_file_writer *writer, const struct avro_header_entry *entries, size_t count)
{
    *writer = (struct avro_file_writer){0};
    int64_t present = 1;
    for (size_t i = 0; i < count; i++) present += entries[i].value != NULL;
    writer_bytes(&writer->file, SLICE_LITERAL(MAGIC));
    writer_varint64(&writer->file, present);
    avro_put_bytes(&writer->file, SLICE_LITERAL("avro.codec"));
    avro_put_bytes(&writer->file, SLICE_LITERAL("null"));
    for (size_t i = 0; i < count; i++) {
        if (!entries[i].value) continue;
        avro_put_bytes(&writer->file, slice_str(entries[i].name));
        avro_put_bytes(&writer->file, slice_str(entries[i].value));
    }
    writer_varint64(&writer->file, 0);
    writer_bytes(&writer->file, SLICE_LITERAL(SYNC_MARKER));
}

static void finish_block(struct avro_file_writer *writer)
{
    if (writer->count == 0) return;
    writer_varint64(&writer->file, writer->count);
    avro_put_bytes(&writer->file, writer_slice(&writer->record));
    writer_bytes(&writer->file, SLICE_LITERAL(SYNC_MARKER));
    writer_deinit(&writer->record);
    writer->count = 0;
}

void avro_file_end_record(struct avro_file_writer *writer)
{
    writer->count++;
    if (writer_size(&writer->record) >= BLOCK_BYTES) finish_block(writer);
}

struct buf *avro_file_finish(struct avro_file_writer *writer)
{
    finish_block(writer);
    return writer_take(&writer->file);
}

/* ---- items ---- */

static struct avro_item make_avro_item(const struct value_type *type, const struct datum *datum)
{
    return datum->is_present ? (struct avro_item){type, datum} : (struct avro_item){0};
}

struct avro_item avro_item_field(struct avro_item record, const char *name)
{
    const struct type_field *field = record.type ? type_field_named(record.type, slice_str(name)) : NULL;
    return field ? make_avro_item(field->type, &record.datum->items[field - record.type->fields]) : (struct avro_item){0};
}

size_t avro_item_count(struct avro_item list) { return list.type && list.type->kind == TYPE_LIST ? list.datum->count : 0; }

struct avro_item avro_item_at(struct avro_item list, size_t index)
{
    return index < avro_item_count(list) ? make_avro_item(list.type->fields->type, &list.datum->items[index]) : (struct avro_item){0};
}

int64_t avro_item_integer(struct avro_item item, int64_t fallback)
{
    bool is_integer = item.type && (item.type->kind <= TYPE_LONG || item.type->kind == TYPE_DATE);
    return is_integer ? item.datum->integer : fallback;
}

struct slice avro_item_bytes(struct avro_item item)
{
    return item.type && (item.type->kind == TYPE_STRING || item.type->kind == TYPE_BINARY) ? item.datum->bytes : SLICE_NULL;
}

/* ---- reading ---- */

static struct slice take_sized_bytes(struct reader *in) { return reader_bytes(in, (size_t)reader_varint64(in)); }

/* Leaves the reader at the first sync marker. */
static struct slice read_container_header(struct reader *in, const char *name)
{
    struct slice found = SLICE_NULL;
    if (!slice_equal_str(reader_bytes(in, strlen(MAGIC)), MAGIC)) reader_fail(in);
    for (int64_t count; (count = reader_varint64(in)) != 0;) {
        if (count < 0) (void)reader_varint64(in);
        for (uint64_t left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count; left > 0 && reader_ok(in); left--) {
            struct slice key = take_sized_bytes(in), value = take_sized_bytes(in);
            if (slice_equal_str(key, name)) found = value;
        }
    }
    return reader_ok(in) ? found : SLICE_NULL;
}

struct slice avro_file_header(struct slice file, const char *name)
{
    struct reader in = reader_make(file);
    return read_container_header(&in, name);
}

static bool inflate_block(struct slice in, struct writer *out)
{
    z_stream stream = {.next_in = in.p, .avail_in = (uInt)in.n};
    int result = inflateInit2(&stream, -MAX_WBITS);
    while (result == Z_OK && writer_size(out) < BLOCK_BYTES_MAX) {
        stream.next_out = writer_reserve(out, INFLATE_STEP);
        stream.avail_out = INFLATE_STEP;
        result = inflate(&stream, Z_NO_FLUSH);
        out->buf->size -= stream.avail_out;
    }
    (void)inflateEnd(&stream);
    return result == Z_STREAM_END;
}

static enum err decompress_block(struct slice codec, struct slice in, struct writer *out)
{
    if (slice_equal_str(codec, "deflate")) return inflate_block(in, out) ? ERR_OK : ERR_CORRUPT;
    if (slice_equal_str(codec, "zstandard")) return compression_decompress(COMPRESSION_ZSTD, in, BLOCK_BYTES_MAX, out);
    if (slice_equal_str(codec, "snappy"))
        return compression_decompress(COMPRESSION_SNAPPY, slice_make(in.p, in.n - min_size(in.n, SNAPPY_CRC)), BLOCK_BYTES_MAX, out);
    writer_bytes(out, in);
    return !codec.p || slice_equal_str(codec, "null") ? ERR_OK : ERR_INVALID;
}

struct avro_file_reader {
    struct arena *arena;
    struct slice codec_name;
    struct value_codec *codec;
    size_t expanded_bytes;
    avro_record_fn *take;
    void *user;
};

/* A block has the encoding of an array's items, so it is read as an array. */
static const char *read_block(struct avro_file_reader *reader, int64_t count, struct slice block)
{
    LOCAL_WRITER(array, 0);
    struct typed_value records = {0};
    struct value_error error;
    const char *why = NULL;
    LOCAL_ARENA(values, SIZE_MAX);
    writer_varint64(&array, count);
    enum err err = decompress_block(reader->codec_name, block, &array);
    if (err) why = err == ERR_NO_SNAPPY ? SNAPPY_MISSING : "a block cannot be decompressed";
    if (count > 0) writer_varint64(&array, 0);
    reader->expanded_bytes += writer_size(&array) + (size_t)count;
    if (!why && reader->expanded_bytes > 4 * (size_t)AVRO_FILE_BYTES_MAX) why = "it expands to more than 128 MiB";
    if (!why && !value_read_typed(reader->codec, &(struct value_frame){.data = writer_slice(&array)}, &values, &records, &error))
        why = arena_text(reader->arena, slice_str(error.message));
    struct avro_item list = {0};
    if (!why) list = make_avro_item(records.type, &records.datum);
    if (!why && avro_item_count(list) != (size_t)count) why = "a block has another number of records than it claims";
    for (size_t i = 0; !why && i < avro_item_count(list); i++) why = reader->take(reader->user, avro_item_at(list, i));
    return why;
}

const char *avro_file_read(struct slice file, struct arena *arena, avro_record_fn *take, void *user)
{
    struct reader in = reader_make(file);
    struct slice items = read_container_header(&in, "avro.schema"), marker = reader_bytes(&in, SYNC_BYTES), error = SLICE_NULL;
    if (!items.p || !marker.p) return "it is no Avro file";
    LOCAL_WRITER(text, 0);
    writer_bytes(&text, SLICE_LITERAL("{\"type\":\"array\",\"items\":"));
    writer_bytes(&text, items);
    writer_u8(&text, '}');
    struct schema *schema = schema_parse(&(struct schema_source){.type = SCHEMA_AVRO, .text = writer_slice(&text)}, arena, &error);
    if (!schema) return arena_text(arena, error);
    struct avro_file_reader reader = {arena, avro_file_header(file, "avro.codec"), value_codec_create(schema), 0, take, user};
    const char *why = NULL;
    while (!why && in.left > 0) {
        int64_t count = reader_varint64(&in);
        struct slice block = take_sized_bytes(&in);
        bool is_whole = slice_equal(reader_bytes(&in, SYNC_BYTES), marker) && count >= 0 && count <= INT32_MAX;
        why = is_whole ? read_block(&reader, count, block) : "a block is cut or damaged";
    }
    value_codec_destroy(reader.codec);
    schema_destroy(schema);
    return why;
}
