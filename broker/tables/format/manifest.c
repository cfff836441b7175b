#include "broker/tables/format/manifest.h"

#include "broker/tables/format/table_json.h"
#include "common/array.h"
#include "common/checked.h"

#include <inttypes.h>

#define COUNT_MAX (INT64_C(1) << 40) /* of rows or bytes in one entry, so that sums cannot overflow */

/* clang-format off */
#define FIELD(id, name, type)    "{\"name\":\"" name "\",\"type\":" type ",\"field-id\":" #id "}"
#define OPTIONAL(id, name, type) "{\"name\":\"" name "\",\"type\":[\"null\"," type "],\"default\":null,\"field-id\":" #id "}"
#define RECORD(name, fields)     "{\"type\":\"record\",\"name\":\"" name "\",\"fields\":[" fields "]}"
#define INT    "\"int\""
#define LONG   "\"long\""
#define BYTES  "\"bytes\""
#define STRING "\"string\""
#define BY_COLUMN(id, name, key, value, type) \
    OPTIONAL(id, name, "{\"type\":\"array\",\"logicalType\":\"map\",\"items\":" \
             RECORD("k" #key "_v" #value, FIELD(key, "key", INT) "," FIELD(value, "value", type)) "}")

/* It takes the name, the type and the id of the partition field. */
#define ENTRY_SCHEMA RECORD("manifest_entry", \
    FIELD(0, "status", INT) "," \
    OPTIONAL(1, "snapshot_id", LONG) "," \
    OPTIONAL(3, "sequence_number", LONG) "," \
    OPTIONAL(4, "file_sequence_number", LONG) "," \
    FIELD(2, "data_file", RECORD("r2", \
        FIELD(134, "content", INT) "," \
        FIELD(100, "file_path", STRING) "," \
        FIELD(101, "file_format", STRING) "," \
        FIELD(102, "partition", RECORD("r102", "{\"name\":\"%s\",\"type\":[\"null\",%s],\"default\":null,\"field-id\":%" PRId64 "}")) "," \
        FIELD(103, "record_count", LONG) "," \
        FIELD(104, "file_size_in_bytes", LONG) "," \
        BY_COLUMN(108, "column_sizes", 117, 118, LONG) "," \
        BY_COLUMN(109, "value_counts", 119, 120, LONG) "," \
        BY_COLUMN(110, "null_value_counts", 121, 122, LONG) "," \
        BY_COLUMN(137, "nan_value_counts", 138, 139, LONG) "," \
        BY_COLUMN(125, "lower_bounds", 126, 127, BYTES) "," \
        BY_COLUMN(128, "upper_bounds", 129, 130, BYTES))))

#define LIST_SCHEMA RECORD("manifest_file", \
    FIELD(500, "manifest_path", STRING) "," \
    FIELD(501, "manifest_length", LONG) "," \
    FIELD(502, "partition_spec_id", INT) "," \
    FIELD(517, "content", INT) "," \
    FIELD(515, "sequence_number", LONG) "," \
    FIELD(516, "min_sequence_number", LONG) "," \
    FIELD(503, "added_snapshot_id", LONG) "," \
    FIELD(504, "added_files_count", INT) "," \
    FIELD(505, "existing_files_count", INT) "," \
    FIELD(506, "deleted_files_count", INT) "," \
    FIELD(512, "added_rows_count", LONG) "," \
    FIELD(513, "existing_rows_count", LONG) "," \
    FIELD(514, "deleted_rows_count", LONG) "," \
    OPTIONAL(507, "partitions", "{\"type\":\"array\",\"element-id\":508,\"items\":" RECORD("r508", \
        FIELD(509, "contains_null", "\"boolean\"") "," \
        OPTIONAL(518, "contains_nan", "\"boolean\"") "," \
        OPTIONAL(510, "lower_bound", BYTES) "," \
        OPTIONAL(511, "upper_bound", BYTES)) "}"))
/* clang-format on */

/* The maps of a data file, in the order of ENTRY_SCHEMA. */
enum statistic { COLUMN_SIZES, VALUE_COUNTS, NULL_COUNTS, NAN_COUNTS, LOWER_BOUNDS, UPPER_BOUNDS, STATISTICS };
static const char *const STATISTIC_NAMES[] = {"column_sizes",     "value_counts", "null_value_counts",
                                              "nan_value_counts", "lower_bounds", "upper_bounds"};

/* In the order of LIST_SCHEMA. Older writers have the second name. */
static const struct {
    enum entry_status status;
    const char *files, *old_files, *rows;
} COUNTS[] = {{ENTRY_ADDED, "added_files_count", "added_data_files_count", "added_rows_count"},
              {ENTRY_EXISTING, "existing_files_count", "existing_data_files_count", "existing_rows_count"},
              {ENTRY_DELETED, "deleted_files_count", "deleted_data_files_count", "deleted_rows_count"}};

void manifest_entries_add(struct manifest_entries *entries, struct arena *arena, struct manifest_entry entry)
{
    ARRAY_GROW_IN(arena, entries->at, entries->count, entries->capacity, 4);
    entries->at[entries->count++] = entry;
}

void manifests_add(struct manifests *manifests, struct arena *arena, struct manifest manifest)
{
    ARRAY_GROW_IN(arena, manifests->at, manifests->count, manifests->capacity, 16);
    manifests->at[manifests->count++] = manifest;
}

/* ---- Avro's unions and arrays ---- */

static void put_optional_long(struct writer *out, int64_t number, int64_t none)
{
    writer_varint64(out, number != none);
    if (number != none) writer_varint64(out, number);
}

static void put_optional_bytes(struct writer *out, struct slice bytes)
{
    writer_varint64(out, bytes.p != NULL);
    if (bytes.p) avro_put_bytes(out, bytes);
}

/* Frees the items. */
static void put_optional_array(struct writer *out, struct writer *items, size_t count)
{
    writer_varint64(out, count > 0);
    if (count == 0) return;
    writer_varint64(out, (int64_t)count);
    writer_bytes(out, writer_slice(items));
    writer_varint64(out, 0);
    writer_deinit(items);
}

static struct slice move_to_arena(struct writer *bytes, struct arena *arena)
{
    struct slice copy = arena_copy(arena, writer_slice(bytes));
    writer_deinit(bytes);
    return copy;
}

/* Returns how many it has written: none if the column has no such value. */
static size_t put_statistic(struct writer *items, enum statistic which, int64_t id, int64_t number, struct slice bound)
{
    if (which < LOWER_BOUNDS ? number < 0 : !bound.p) return 0;
    writer_varint64(items, id);
    if (which < LOWER_BOUNDS) writer_varint64(items, number);
    if (which >= LOWER_BOUNDS) avro_put_bytes(items, bound);
    return 1;
}

/* ---- writing ---- */

struct slice manifest_encode_statistics(const struct column_statistics *columns, size_t count, struct arena *arena)
{
    struct writer out = {0};
    for (enum statistic which = COLUMN_SIZES; which < STATISTICS; which++) {
        struct writer items = {0};
        size_t item_count = 0;
        for (const struct column_statistics *column = columns; column < columns + count; column++) {
            const int64_t numbers[STATISTICS] = {column->bytes, column->values, column->nulls, column->nans};
            item_count += put_statistic(&items, which, column->id, numbers[which], which == LOWER_BOUNDS ? column->lower : column->upper);
        }
        put_optional_array(&out, &items, item_count);
    }
    return move_to_arena(&out, arena);
}

static void put_entry(struct writer *out, const struct manifest_entry *entry)
{
    writer_varint64(out, entry->status);
    put_optional_long(out, entry->snapshot_id, -1);
    put_optional_long(out, entry->sequence, -1);
    put_optional_long(out, entry->file_sequence, -1);
    writer_varint64(out, 0);
    avro_put_bytes(out, entry->path);
    avro_put_bytes(out, entry->format);
    put_optional_long(out, entry->partition, NO_PARTITION);
    writer_varint64(out, entry->rows);
    writer_varint64(out, entry->bytes);
    writer_bytes(out, entry->statistics);
}

static void summarize_partitions(struct manifest_entries entries, struct arena *arena, struct manifest *manifest)
{
    int64_t bounds[2] = {INT64_MAX, NO_PARTITION};
    struct writer items = {0}, out = {0};
    bool has_null = false;
    for (size_t i = 0; i < entries.count; i++) {
        has_null |= entries.at[i].partition == NO_PARTITION;
        if (entries.at[i].partition != NO_PARTITION) bounds[0] = min_i64(bounds[0], entries.at[i].partition);
        bounds[1] = max_i64(bounds[1], entries.at[i].partition);
    }
    writer_u8(&items, has_null);
    writer_bytes(&items, slice_make("\2\0", 2)); /* it has no NaN */
    for (size_t i = 0; i < 2; i++) {
        uint8_t bytes[sizeof(uint32_t)];
        big_endian_store(bytes, __builtin_bswap32((uint32_t)bounds[i]), sizeof bytes);
        put_optional_bytes(&items, bounds[1] == NO_PARTITION ? SLICE_NULL : slice_make(bytes, sizeof bytes));
    }
    put_optional_array(&out, &items, 1);
    manifest->least_partition = bounds[1] == NO_PARTITION ? NO_PARTITION : bounds[0];
    manifest->summaries = move_to_arena(&out, arena);
}

/* Readers find the partition field by its id, and a name that a user has chosen may not be valid in Avro. */
static const char *make_entry_schema(const json_t *field, struct arena *arena)
{
    bool is_day = slice_equal_str(slice_str(doc_text(field, "transform")), "day");
    return ARENA_TEXT(arena, ENTRY_SCHEMA, is_day ? "_kafka_timestamp_day" : "_kafka_partition",
                      is_day ? "{\"type\":\"int\",\"logicalType\":\"date\"}" : INT, table_json_number(field, "field-id", 0));
}

struct buf *manifest_file_encode(const struct manifest_context *context, struct manifest_entries entries, struct arena *arena,
                                 struct manifest *manifest)
{
    const json_t *fields = doc_get(context->spec, "fields");
    *manifest = (struct manifest){.spec_id = (int32_t)table_json_number(context->spec, "spec-id", 0),
                                  .sequence = context->sequence,
                                  .min_sequence = context->sequence,
                                  .snapshot_id = context->snapshot_id};
    struct arena_mark mark = arena_mark(arena);
    const struct avro_header_entry header[] = {
        {"avro.schema", make_entry_schema(doc_at(fields, 0), arena)},
        {"schema", table_json_print(context->schema, arena)},
        {"schema-id", ARENA_TEXT(arena, "%" PRId64, table_json_number(context->schema, "schema-id", 0))},
        {"partition-spec", table_json_print(fields, arena)},
        {"partition-spec-id", ARENA_TEXT(arena, "%d", manifest->spec_id)},
        {"format-version", "2"},
        {"content", "data"},
        {MANIFEST_NOTE, context->note}};
    struct avro_file_writer writer;
    avro_file_begin(&writer, header, ARRAY_COUNT(header));
    arena_rewind(arena, mark);
    for (const struct manifest_entry *entry = entries.at; entry < entries.at + entries.count; entry++) {
        ASSERT((entry->status == ENTRY_ADDED) == (entry->sequence < 0));
        manifest->files[entry->status]++;
        manifest->rows[entry->status] += entry->rows;
        if (entry->status == ENTRY_EXISTING) manifest->min_sequence = min_i64(manifest->min_sequence, entry->sequence);
        put_entry(&writer.record, entry);
        avro_file_end_record(&writer);
    }
    summarize_partitions(entries, arena, manifest);
    struct buf *file = avro_file_finish(&writer);
    manifest->bytes = (int64_t)file->size;
    return file;
}

struct buf *manifest_list_encode(const struct manifest_context *context, struct manifests manifests, struct arena *arena)
{
    const struct avro_header_entry header[] = {{"avro.schema", LIST_SCHEMA},
                                               {"snapshot-id", ARENA_TEXT(arena, "%" PRId64, context->snapshot_id)},
                                               {"sequence-number", ARENA_TEXT(arena, "%" PRId64, context->sequence)},
                                               {"format-version", "2"}};
    struct avro_file_writer writer;
    avro_file_begin(&writer, header, ARRAY_COUNT(header));
    for (size_t at = 0; at < manifests.count; at++) {
        const struct manifest *manifest = &manifests.at[at];
        const int64_t numbers[] = {manifest->bytes,    manifest->spec_id,      manifest->has_deletes,
                                   manifest->sequence, manifest->min_sequence, manifest->snapshot_id};
        avro_put_bytes(&writer.record, manifest->path);
        for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) writer_varint64(&writer.record, numbers[i]);
        for (size_t i = 0; i < ARRAY_COUNT(COUNTS); i++) writer_varint64(&writer.record, manifest->files[COUNTS[i].status]);
        for (size_t i = 0; i < ARRAY_COUNT(COUNTS); i++) writer_varint64(&writer.record, manifest->rows[COUNTS[i].status]);
        writer_bytes(&writer.record, manifest->summaries);
        avro_file_end_record(&writer);
    }
    return avro_file_finish(&writer);
}

/* ---- reading ---- */

struct manifest_reader {
    struct arena *arena;
    const struct manifest *manifest;
    struct manifest_entries *entries;
    struct manifests *manifests;
};

static int64_t integer_field(struct avro_item record, const char *name, int64_t fallback)
{
    return avro_item_integer(avro_item_field(record, name), fallback);
}

static struct slice bytes_field(struct avro_item record, const char *name) { return avro_item_bytes(avro_item_field(record, name)); }
static bool is_count(int64_t number) { return number >= 0 && number <= COUNT_MAX; }

static struct slice copy_statistics(struct avro_item file, struct arena *arena)
{
    struct writer out = {0};
    for (enum statistic which = COLUMN_SIZES; which < STATISTICS; which++) {
        struct avro_item map = avro_item_field(file, STATISTIC_NAMES[which]);
        struct writer items = {0};
        size_t count = 0;
        for (size_t i = 0; i < avro_item_count(map); i++) {
            struct avro_item entry = avro_item_at(map, i);
            count += put_statistic(&items, which, (int32_t)integer_field(entry, "key", 0), integer_field(entry, "value", -1),
                                   bytes_field(entry, "value"));
        }
        put_optional_array(&out, &items, count);
    }
    return move_to_arena(&out, arena);
}

static int64_t read_first_partition(struct avro_item partition)
{
    if (!partition.type || partition.type->kind != TYPE_STRUCT || !partition.datum->items->is_present) return NO_PARTITION;
    int64_t value = avro_item_integer((struct avro_item){partition.type->fields->type, partition.datum->items}, NO_PARTITION);
    return value == (int32_t)value ? value : NO_PARTITION;
}

static const char *take_entry(void *user, struct avro_item record)
{
    const struct manifest_reader *reader = user;
    struct avro_item file = avro_item_field(record, "data_file");
    int64_t status = integer_field(record, "status", -1);
    struct manifest_entry entry = {.status = ENTRY_EXISTING,
                                   .snapshot_id = integer_field(record, "snapshot_id", reader->manifest->snapshot_id),
                                   .sequence = integer_field(record, "sequence_number", reader->manifest->sequence),
                                   .file_sequence = integer_field(record, "file_sequence_number", reader->manifest->sequence),
                                   .path = bytes_field(file, "file_path"),
                                   .format = bytes_field(file, "file_format"),
                                   .partition = read_first_partition(avro_item_field(file, "partition")),
                                   .rows = integer_field(file, "record_count", -1),
                                   .bytes = integer_field(file, "file_size_in_bytes", -1)};
    if (status == ENTRY_DELETED) return NULL;
    if (status < 0 || status > ENTRY_DELETED || !entry.path.p || !entry.format.p || !is_count(entry.rows) || !is_count(entry.bytes) ||
        entry.sequence < 0)
        return "an entry lacks its status, path, format, sequence number or counts";
    entry.path = arena_copy(reader->arena, entry.path);
    entry.format = arena_copy(reader->arena, entry.format);
    entry.statistics = copy_statistics(file, reader->arena);
    manifest_entries_add(reader->entries, reader->arena, entry);
    return NULL;
}

/* A manifest that is cut between two blocks looks whole, and files would be deleted that it still refers to. */
const char *manifest_file_decode(struct slice file, const struct manifest *manifest, struct arena *arena, struct manifest_entries *out)
{
    size_t count_before = out->count;
    const char *why = avro_file_read(file, arena, take_entry, &(struct manifest_reader){arena, manifest, out, NULL});
    if (why || (int64_t)(out->count - count_before) == manifest_live_files(manifest)) return why;
    return ARENA_TEXT(arena, "it has %zu files, but its list says %" PRId64, out->count - count_before, manifest_live_files(manifest));
}

static void copy_summaries(struct avro_item summaries, struct arena *arena, struct manifest *manifest)
{
    struct writer items = {0}, out = {0};
    struct slice least = bytes_field(avro_item_at(summaries, 0), "lower_bound");
    for (size_t i = 0; i < avro_item_count(summaries); i++) {
        struct avro_item summary = avro_item_at(summaries, i);
        int64_t has_nan = integer_field(summary, "contains_nan", -1);
        writer_u8(&items, integer_field(summary, "contains_null", 1) != 0);
        writer_varint64(&items, has_nan >= 0);
        if (has_nan >= 0) writer_u8(&items, has_nan != 0);
        put_optional_bytes(&items, bytes_field(summary, "lower_bound"));
        put_optional_bytes(&items, bytes_field(summary, "upper_bound"));
    }
    put_optional_array(&out, &items, avro_item_count(summaries));
    manifest->summaries = move_to_arena(&out, arena);
    manifest->least_partition = NO_PARTITION;
    if (least.n == sizeof(int32_t)) manifest->least_partition = (int32_t)__builtin_bswap32((uint32_t)big_endian_load(least.p, least.n));
}

static const char *take_manifest(void *user, struct avro_item record)
{
    const struct manifest_reader *reader = user;
    struct manifest manifest = {.path = bytes_field(record, "manifest_path"),
                                .bytes = integer_field(record, "manifest_length", -1),
                                .spec_id = (int32_t)integer_field(record, "partition_spec_id", -1),
                                .has_deletes = integer_field(record, "content", 0) != 0,
                                .sequence = integer_field(record, "sequence_number", 0),
                                .min_sequence = integer_field(record, "min_sequence_number", 0),
                                .snapshot_id = integer_field(record, "added_snapshot_id", -1)};
    bool is_valid = manifest.path.p && is_count(manifest.bytes) && manifest.spec_id >= 0;
    for (size_t i = 0; i < ARRAY_COUNT(COUNTS); i++) {
        int64_t files = integer_field(record, COUNTS[i].files, integer_field(record, COUNTS[i].old_files, -1));
        manifest.files[COUNTS[i].status] = files;
        manifest.rows[COUNTS[i].status] = integer_field(record, COUNTS[i].rows, -1);
        is_valid &= files >= 0 && files <= INT32_MAX && is_count(manifest.rows[COUNTS[i].status]);
    }
    if (!is_valid) return "a manifest lacks its path, length, spec or counts";
    if (bytes_field(record, "key_metadata").p) return "a manifest is encrypted";
    manifest.path = arena_copy(reader->arena, manifest.path);
    copy_summaries(avro_item_field(record, "partitions"), reader->arena, &manifest);
    manifests_add(reader->manifests, reader->arena, manifest);
    return NULL;
}

const char *manifest_list_decode(struct slice file, struct arena *arena, struct manifests *out)
{
    return avro_file_read(file, arena, take_manifest, &(struct manifest_reader){arena, NULL, NULL, out});
}
