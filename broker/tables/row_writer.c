#include "broker/tables/row_writer_internal.h"

#include "broker/cli/reader/json_text.h"
#include "broker/tables/row_type.h"
#include "common/charset.h"
#include "common/checked.h"
#include "common/str.h"

#define LIKELY_ID_MAX   (1 << 20)
#define OPEN_FILES_MAX  1000u
#define ROW_VALUES_MAX  ((size_t)8 << 20)  /* with the nulls */
#define SMALL_ROW_BYTES ((size_t)64 << 10) /* a value that is decoded within this cannot have so many */
#define DAY_US          (DAY_MS * 1000)

struct row_binding {
    uint64_t fingerprint;
    const struct binding *binding; /* NULL: the table has no room for its columns */
};

struct open_file {
    int64_t partition;
    struct parquet_writer *parquet;
};

/* One row while it is made. */
struct row {
    struct datum own[ROW_OWN_FIELDS];
    struct typed_value value; /* without a type if the record has no schema */
    int32_t version;
    bool is_large;
};

/* ---- schemas ---- */

/* A record is bad only if the registry has answered. Otherwise the table waits. */
static struct schema_match watch_match(struct row_writer *writer, struct schema_match match)
{
    const char *missing = match.schema ? value_missing_library(match.schema->type) : NULL; /* good records would become bad rows */
    if (!missing && (match.relation != RELATION_UNKNOWN || match.is_unreadable)) return match;
    writer->lacks_registry = true;
    if (missing)
        world_fail(writer->round->world, "its schema cannot be used: %s", missing);
    else
        world_fail(writer->round->world, "the schema registry: %s", match.reason);
    return match;
}

static struct schema_match find_watched_schema(void *user, const char *subject, const struct value_frame *frame)
{
    const struct schema_supplier *schemas = &((struct row_writer *)user)->round->world->schemas;
    return watch_match(user, schemas->find(schemas->user, subject, frame));
}

static struct schema_match find_watched_format(void *user, const char *subject, bool)
{
    const struct row_writer *writer = user;
    const struct schema_supplier *schemas = &writer->round->world->schemas;
    if (writer->older_format) return (struct schema_match){.relation = RELATION_OWN, .schema = writer->older_format};
    return watch_match(user, schemas->latest(schemas->user, subject, true));
}

void row_writer_init(struct row_writer *writer, struct table_round *round)
{
    *writer = (struct row_writer){.round = round};
    writer->bad_rows = arena_calloc(round->arena, (size_t)round->topic.partition_count, sizeof *writer->bad_rows);
    writer->reader = record_reader_create((struct schema_supplier){find_watched_schema, find_watched_format, writer}, NULL);
    map_init(&writer->bindings, 0);
    map_init(&writer->open_files, round->world->random(round->world));
    arena_init(&writer->scratch, SIZE_MAX);
    (void)arena_alloc(&writer->scratch, 1); /* so that the first chunk stays */
    writer->scratch_start = arena_mark(&writer->scratch);
}

void row_writer_deinit(struct row_writer *writer)
{
    MAP_FOR_EACH (&writer->open_files, struct open_file, file) parquet_writer_destroy(file->parquet);
    map_deinit(&writer->open_files);
    map_deinit(&writer->bindings);
    arena_deinit(&writer->scratch);
    record_reader_destroy(writer->reader);
}

/* ---- files ---- */

static bool store_open_file(struct row_writer *writer, const struct open_file *open)
{
    struct table_round *round = writer->round;
    struct parquet_file file = parquet_writer_finish(open->parquet, &writer->scratch);
    struct manifest_entry entry = {.status = ENTRY_ADDED,
                                   .sequence = -1,
                                   .file_sequence = -1,
                                   .format = SLICE_LITERAL("PARQUET"),
                                   .partition = open->partition,
                                   .rows = file.rows,
                                   .bytes = (int64_t)file.bytes->size,
                                   .statistics = manifest_encode_statistics(file.statistics, file.statistics_count, round->arena)};
    entry.path = table_store_data(round, file.bytes);
    manifest_entries_add(&writer->files, round->arena, entry);
    return entry.path.p != NULL;
}

bool row_writer_flush(struct row_writer *writer)
{
    MAP_FOR_EACH (&writer->open_files, struct open_file, file) {
        writer->has_failed = writer->has_failed || !store_open_file(writer, file);
        parquet_writer_destroy(file->parquet);
        (void)map_remove(&writer->open_files, MAP_KEY(&file->partition));
    }
    writer->last_file = NULL;
    writer->memory = 0;
    return !writer->has_failed;
}

static struct parquet_writer *find_open_file(struct row_writer *writer, int64_t partition)
{
    struct table_round *round = writer->round;
    if (!writer->last_file || writer->last_file->partition != partition)
        writer->last_file = map_get(&writer->open_files, MAP_KEY(&partition));
    if (!writer->last_file) {
        struct open_file *file = writer->last_file = arena_alloc(round->arena, sizeof *file);
        *file = (struct open_file){partition, parquet_writer_create(&round->table.columns.root, round->world->random(round->world))};
        map_put(&writer->open_files, MAP_KEY(&file->partition), file);
        writer->memory += parquet_writer_memory(file->parquet);
    }
    return writer->last_file->parquet;
}

/* An open file has the columns as they were, so it is stored before they change. */
static const struct binding *find_row_binding(struct row_writer *writer, const struct row *row)
{
    struct columns *columns = &writer->round->table.columns;
    uint64_t fingerprint = row->value.fingerprint;
    if (!writer->last_binding || writer->last_binding->fingerprint != fingerprint)
        writer->last_binding = map_get(&writer->bindings, MAP_KEY(&fingerprint));
    if (writer->last_binding) return writer->last_binding->binding;
    const struct value_type *type = row_type_make(row->value.type, &writer->scratch);
    enum column_need need = columns_need(columns, type, row->version);
    if (need == COLUMNS_MUST_CHANGE) {
        if (!row_writer_flush(writer)) return NULL;
        map_deinit(&writer->bindings);
        map_init(&writer->bindings, 0);
    }
    struct row_binding *kept = writer->last_binding = arena_alloc(writer->round->arena, sizeof *kept);
    *kept = (struct row_binding){fingerprint, need == COLUMNS_TOO_MANY ? NULL : columns_bind(columns, type, row->version)};
    map_put(&writer->bindings, MAP_KEY(&kept->fingerprint), kept);
    return kept->binding;
}

/* ---- rows ---- */

/* A small number is valid UTF-8, too. Without the check for NUL, the numbers of one topic would be spread over two columns. */
static bool is_plain_text(struct slice bytes) { return bytes.n == 0 || (!memchr(bytes.p, 0, bytes.n) && charset_is_utf8(bytes)); }

static bool is_part_bad(const struct record_part *part)
{
    return part->mark == MARK_BAD || (part->mark == MARK_UNDECODED && !part->may_be_plain);
}

static void set_row_error(struct row_writer *writer, struct row *row, const char *part, const char *reason)
{
    row->own[ROW_ERROR] = datum_of_bytes(charset_legible(&writer->scratch, arena_printf(&writer->scratch, "%s: %s", part, reason)));
}

static void refuse_value(struct row_writer *writer, struct row *row, const char *reason)
{
    set_row_error(writer, row, "value", reason);
    row->own[ROW_VALUE_BYTES] = datum_of_bytes(record_reader_record(writer->reader)->value);
    row->own[ROW_VALUE] = row->own[ROW_REST] = (struct datum){0};
    row->own[ROW_TOMBSTONE] = datum_of_integer(false);
    row->value = (struct typed_value){0};
}

static void put_headers(struct row_writer *writer, struct row *row, const struct plain_record *record)
{
    struct datum *items = record->header_count ? arena_calloc(&writer->scratch, 3 * record->header_count, sizeof *items) : NULL;
    row->own[ROW_HEADERS] = (struct datum){.is_present = true, .count = (uint32_t)record->header_count, .items = items};
    for (size_t i = 0; i < record->header_count; i++) {
        items[i] = (struct datum){.is_present = true, .items = &items[record->header_count + 2 * i]};
        items[i].items[0] = datum_of_bytes(charset_legible(&writer->scratch, record->headers[i].key));
        items[i].items[1] = datum_of_bytes(record->headers[i].value);
    }
}

static void put_key(struct row_writer *writer, struct row *row)
{
    const struct record_part *key = record_reader_part(writer->reader, PART_KEY, true);
    bool may_be_long = key->mark == MARK_UNDECODED && key->bytes.n == sizeof(int64_t); /* a large one begins like a schema id */
    bool is_bad = is_part_bad(key) && !may_be_long, is_text = !is_bad && (key->is_json || is_plain_text(key->bytes));
    row->own[is_text ? ROW_KEY : ROW_KEY_BYTES] = datum_of_bytes(is_text ? key->text : key->bytes);
    if (is_bad) set_row_error(writer, row, "key", key->reason);
}

/* The text of the member at the path, or null. */
static struct slice select_json_member(struct row_writer *writer, struct slice json, const char *path)
{
    json = json_text_trim(json);
    if (!json_text_is_value(json)) return SLICE_NULL;
    for (struct slice rest = slice_str(path), wanted; json.p && str_split(&rest, '.', &wanted) && !slice_equal_str(json, "null");) {
        if (json.p[0] != '{') return SLICE_NULL;
        struct json_items members = json_items_of(json);
        json = SLICE_NULL;
        for (struct slice name, value; json_items_next(&members, &name, &value);) {
            if (slice_equal(json_text_unescaped(&writer->scratch, name), wanted)) json = value;
        }
    }
    return json;
}

/* Returns false if it lacks the field. */
static bool put_plain_value(struct row_writer *writer, struct row *row, struct slice bytes, const char *path)
{
    bool is_text = is_plain_text(bytes);
    if (path && *path && bytes.p) {
        bytes = is_text ? select_json_member(writer, bytes, path) : SLICE_NULL;
        if (!bytes.p) return false;
        if (slice_equal_str(bytes, "null")) bytes = SLICE_NULL;
    }
    row->own[is_text ? ROW_VALUE : ROW_VALUE_BYTES] = datum_of_bytes(bytes);
    row->own[ROW_TOMBSTONE] = datum_of_integer(!bytes.p);
    return true;
}

/* Returns false if the value lacks the field. In JSON that leaves the datum absent, as does a member that its column cannot hold. Neither
 * may delete the row of a key. */
static bool put_typed_tombstone(struct row_writer *writer, struct row *row, const char *path)
{
    bool is_null = path && *path && !row->value.datum.is_present;
    if (is_null && row->value.json.p) {
        struct slice member = select_json_member(writer, row->value.json, path);
        if (!member.p) return false;
        is_null = slice_equal_str(member, "null");
    }
    row->own[ROW_TOMBSTONE] = datum_of_integer(is_null);
    return true;
}

/* The schema may be hidden from the writer, or come later. Bytes that only happen to begin with a zero seldom give so small an id,
 * unless they are a long. */
static bool lacks_its_schema(const struct record_part *part)
{
    if (part->bytes.n == sizeof(int64_t)) return false;
    return part->mark == MARK_UNDECODED && !part->schema_type && part->schema_id > 0 && part->schema_id <= LIKELY_ID_MAX;
}

/* Returns the newest earlier version that accepts the JSON, or NULL. */
static const struct record_schema *find_older_format(struct row_writer *writer, struct slice json, int32_t version)
{
    struct table_world *world = writer->round->world;
    const char *subject = ARENA_TEXT(&writer->scratch, "%s-value", writer->round->options->topic);
    struct value_frame frame = {.id = -1, .data = json};
    struct value_error error;
    for (;;) {
        const struct record_schema *older = watch_match(writer, world->find_older_schema(world, subject, version)).schema;
        if (!older || (older->type == SCHEMA_JSON && value_check(older->values, &frame, &error))) return older;
        version = older->version;
    }
}

/* Plain JSON does not name its schema, and may have been written before the latest version existed. */
static const struct record_part *read_row_value(struct row_writer *writer, size_t *arena_bytes)
{
    const struct record_part *part = record_reader_typed_value(writer->reader, arena_bytes);
    bool names_schema = part->data.n != part->bytes.n || plain_record_id_header(record_reader_record(writer->reader), PART_VALUE).p;
    if (part->mark != MARK_BAD || names_schema || part->version <= 1) return part;
    writer->older_format = find_older_format(writer, part->bytes, part->version);
    if (writer->older_format) part = record_reader_typed_value(writer->reader, arena_bytes);
    writer->older_format = NULL;
    return part;
}

static void put_value(struct row_writer *writer, struct row *row)
{
    const char *path = writer->round->options->value_field;
    size_t arena_bytes = 0;
    const struct record_part *part = read_row_value(writer, &arena_bytes);
    bool is_bad = is_part_bad(part) || lacks_its_schema(part);
    if (part->schema_id >= 0 && (part->typed.type || is_bad)) row->own[ROW_SCHEMA_ID] = datum_of_integer(part->schema_id);
    if (is_bad) {
        refuse_value(writer, row, part->reason);
        return;
    }
    row->value = part->typed;
    row->version = part->version;
    row->is_large = arena_bytes > SMALL_ROW_BYTES;
    row->own[ROW_REST] = datum_of_bytes(part->typed.rest);
    if (row->value.type && !row_select_field(&row->value, path))
        refuse_value(writer, row, ARENA_TEXT(&writer->scratch, "its schema has no field %s, which iceberg.value.field names", path));
    else if (!(row->value.type ? put_typed_tombstone(writer, row, path) : put_plain_value(writer, row, part->bytes, path)))
        refuse_value(writer, row, ARENA_TEXT(&writer->scratch, "it has no field %s, which iceberg.value.field names", path));
}

static void make_row(struct row_writer *writer, int32_t partition, const struct record *record, const char *flaw, struct row *row)
{
    int64_t us = 0;
    record_reader_take_stored(writer->reader, writer->round->options->topic, partition, NULL, *record);
    row->own[ROW_PARTITION] = datum_of_integer(partition);
    row->own[ROW_OFFSET] = datum_of_integer(record->offset);
    if (record->timestamp >= 0 && checked_mul_i64(record->timestamp, 1000, &us)) row->own[ROW_TIMESTAMP] = datum_of_integer(us);
    put_headers(writer, row, record_reader_record(writer->reader));
    put_key(writer, row);
    if (flaw)
        refuse_value(writer, row, flaw);
    else
        put_value(writer, row);
}

static struct datum join_row(struct row_writer *writer, struct row *row)
{
    const struct typed_value *value = &row->value;
    if (!value->type) return (struct datum){.is_present = true, .items = row->own};
    bool is_struct = value->type->kind == TYPE_STRUCT;
    size_t count = is_struct ? value->type->field_count : 1;
    struct datum *items = memcpy(arena_calloc(&writer->scratch, ROW_OWN_FIELDS + count, sizeof *items), row->own, sizeof row->own);
    if (value->datum.is_present) memcpy(items + ROW_OWN_FIELDS, is_struct ? value->datum.items : &value->datum, count * sizeof *items);
    return (struct datum){.is_present = true, .items = items};
}

/* NULL if the writer has failed. */
static const struct binding *bind_row(struct row_writer *writer, struct row *row, struct datum *joined)
{
    const struct binding *binding = find_row_binding(writer, row);
    const struct column *root = &writer->round->table.columns.root;
    *joined = join_row(writer, row);
    if (writer->has_failed) return NULL;
    if (binding && (!row->is_large || !row->value.type || parquet_count_values(root, binding, joined, ROW_VALUES_MAX) <= ROW_VALUES_MAX))
        return binding;
    ASSERT(row->value.type);
    refuse_value(writer, row,
                 binding ? "its row would have more than 8 million values and nulls"
                         : "with its fields the table would have more than 1,000 columns");
    return bind_row(writer, row, joined);
}

static void count_row(struct row_writer *writer, int32_t partition, const struct record *record, const struct row *row)
{
    bool is_bad = row->own[ROW_ERROR].is_present;
    const uint64_t facts[] = {(uint64_t)record->offset, (uint64_t)partition << 1 | is_bad,
                              (uint64_t)record->timestamp + ((uint64_t)row->own[ROW_VALUE].bytes.n << 44), row->value.fingerprint};
    writer->check += map_hash(0, slice_make(facts, sizeof facts));
    writer->bad_rows[partition] += is_bad;
}

enum take_result row_writer_add(struct row_writer *writer, int32_t partition, const struct record *record, const char *flaw)
{
    const struct table_options *options = writer->round->options;
    struct row row = {.version = -1};
    struct datum joined;
    arena_rewind(&writer->scratch, writer->scratch_start);
    make_row(writer, partition, record, flaw, &row);
    if (writer->lacks_registry) return TAKE_FAILED;
    if (options->mode == TABLE_LATEST && row.own[ROW_TOMBSTONE].integer) return TAKE_MORE;
    const struct binding *binding = bind_row(writer, &row, &joined);
    if (!binding) return TAKE_FAILED;
    int64_t day = row.own[ROW_TIMESTAMP].is_present ? row.own[ROW_TIMESTAMP].integer / DAY_US : NO_PARTITION;
    struct parquet_writer *file = find_open_file(writer, options->mode == TABLE_LATEST ? partition : day);
    writer->memory -= parquet_writer_memory(file);
    parquet_writer_add(file, binding, &joined);
    writer->memory += parquet_writer_memory(file);
    count_row(writer, partition, record, &row);
    return writer->memory >= options->round_bytes || map_count(&writer->open_files) >= OPEN_FILES_MAX ? TAKE_ENOUGH : TAKE_MORE;
}
