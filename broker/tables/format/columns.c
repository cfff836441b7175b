/* Reads and changes Iceberg's schema. Changes are made in its JSON, so that what other engines have put there stays. */
#include "broker/tables/format/columns_internal.h"

#include "broker/tables/format/table_json.h"
#include "common/array.h"
#include "common/str.h"

#define SCHEMA_DEPTH_MAX 64

static const char *const KIND_NAMES[] = {[TYPE_BOOLEAN] = "boolean",     [TYPE_INT] = "int",         [TYPE_LONG] = "long",
                                         [TYPE_FLOAT] = "float",         [TYPE_DOUBLE] = "double",   [TYPE_DATE] = "date",
                                         [TYPE_TIMESTAMP] = "timestamp", [TYPE_STRING] = "string",   [TYPE_TIMESTAMPTZ] = "timestamptz",
                                         [TYPE_BINARY] = "binary",       [TYPE_DECIMAL] = "decimal", [TYPE_STRUCT] = "struct",
                                         [TYPE_LIST] = "list",           [TYPE_MAP] = "map"};

/* The members of a list's or a map's type in JSON. */
static const struct container_part {
    enum type_kind kind;
    const char *name, *id_key, *required_key;
} CONTAINER_PARTS[] = {{TYPE_LIST, "element", "element-id", "element-required"},
                       {TYPE_MAP, "key", "key-id", NULL},
                       {TYPE_MAP, "value", "value-id", "value-required"}};

const char *column_type_name(const struct column *column, struct arena *arena)
{
    return column->kind == TYPE_DECIMAL ? ARENA_TEXT(arena, "decimal(%d, %d)", column->precision, column->scale) : KIND_NAMES[column->kind];
}

static struct column *add_child_column(struct columns *columns, struct column *parent, struct column child)
{
    struct column *column = arena_alloc(columns->arena, sizeof *column);
    *column = child;
    ARRAY_GROW_IN(columns->arena, parent->children, parent->count, parent->capacity, 4);
    parent->children[parent->count++] = column;
    columns->count++;
    return column;
}

size_t column_child_index(const struct column *parent, int32_t id)
{
    size_t at = 0;
    while (at < parent->count && parent->children[at]->id != id) at++;
    return at;
}

void columns_add_origin(struct columns *columns, struct column_origin origin)
{
    ARRAY_GROW_IN(columns->arena, columns->origins, columns->origin_count, columns->origin_capacity, 32);
    columns->origins[columns->origin_count++] = origin;
}

/* ---- reading ---- */

static bool parse_decimal_type(struct slice text, struct column *column)
{
    struct slice digits;
    int64_t precision = 0, scale = 0;
    if (!str_begins_with(text, "decimal(") || text.p[text.n - 1] != ')') return false;
    text = slice_make(text.p + strlen("decimal("), text.n - strlen("decimal()"));
    if (!str_split(&text, ',', &digits) || !str_parse_i64(str_trim(digits), &precision) || !str_parse_i64(str_trim(text), &scale))
        return false;
    if (precision < 1 || precision > TYPE_DIGITS_MAX || scale < 0 || scale > precision) return false;
    column->precision = (int32_t)precision;
    column->scale = (int32_t)scale;
    return true;
}

static void parse_column_kind(const char *name, bool is_nested, struct column *column)
{
    column->kind = TYPE_DECIMAL;
    column->is_foreign = is_nested || !parse_decimal_type(slice_str(name), column);
    for (size_t kind = 0; column->is_foreign && kind < ARRAY_COUNT(KIND_NAMES); kind++) {
        if (kind == TYPE_DECIMAL || type_is_nested((enum type_kind)kind) != is_nested || strcmp(name, KIND_NAMES[kind]) != 0) continue;
        column->kind = (enum type_kind)kind;
        column->is_foreign = false;
    }
}

static bool parse_column_type(struct columns *columns, struct column *column, json_t *type, unsigned depth);

static bool parse_child_column(struct columns *columns, struct column *parent, struct column child, const char *id_key, unsigned depth)
{
    if (!child.name || !doc_number(child.holder, id_key, &child.id) || child.id <= 0 || child.id > columns->last_id) return false;
    return parse_column_type(columns, add_child_column(columns, parent, child), doc_get(child.holder, child.type_key), depth + 1);
}

static bool parse_column_type(struct columns *columns, struct column *column, json_t *type, unsigned depth)
{
    const char *simple = jansson()->json_string_value(type), *name = simple ? simple : doc_text(type, "type");
    const json_t *fields = doc_get(type, "fields");
    if (!name || depth > SCHEMA_DEPTH_MAX) return false;
    parse_column_kind(name, !simple, column);
    if (column->kind == TYPE_STRUCT && !json_is_array(fields)) return false;
    for (size_t i = 0; column->kind == TYPE_STRUCT && i < doc_size(fields); i++) {
        const char *field_name = doc_text(doc_at(fields, i), "name");
        struct column child = {
            .name = field_name ? arena_text(columns->arena, slice_str(field_name)) : NULL, .holder = doc_at(fields, i), .type_key = "type"};
        if (!parse_child_column(columns, column, child, "id", depth)) return false;
    }
    for (const struct container_part *part = CONTAINER_PARTS; part < CONTAINER_PARTS + ARRAY_COUNT(CONTAINER_PARTS); part++) {
        struct column child = {.name = part->name, .holder = type, .type_key = part->name};
        if (part->kind == column->kind && !parse_child_column(columns, column, child, part->id_key, depth)) return false;
    }
    return true;
}

static void adopt_columns(struct columns *columns, const struct column *parent)
{
    for (size_t i = 0; i < parent->count; i++) {
        const struct column *column = parent->children[i];
        if (parent->kind == TYPE_STRUCT) columns_add_origin(columns, (struct column_origin){column->id, parent->id, column->name, "", -1});
        adopt_columns(columns, column);
    }
}

/* Each is an array of the members of struct column_origin. */
static bool parse_origins(struct columns *columns, const char *text)
{
    json_t *all = table_json_parse(slice_str(text));
    bool is_valid = json_is_array(all);
    for (size_t i = 0; is_valid && i < doc_size(all); i++) {
        const char *name = NULL, *identity = NULL;
        struct column_origin origin = {0};
        is_valid = jansson()->json_unpack_ex(doc_at(all, i), NULL, 0, "[iissi]", &origin.id, &origin.parent_id, &name, &identity,
                                             &origin.version) == 0;
        origin.name = arena_text(columns->arena, slice_str(name));
        origin.identity = arena_text(columns->arena, slice_str(identity));
        columns_add_origin(columns, origin);
    }
    doc_unref(all);
    return is_valid;
}

bool columns_init(struct columns *columns, struct arena *arena, const json_t *schema, int32_t last_id, const char *origins)
{
    *columns = (struct columns){.arena = arena, .last_id = last_id, .root = {.name = "table"}};
    columns->schema = schema ? jansson()->json_deep_copy(schema) : table_json_make("{s:s,s:[]}", "type", "struct", "fields");
    if (last_id < 0 || last_id > INT32_MAX / 2) return false;
    if (!parse_column_type(columns, &columns->root, columns->schema, 0) || columns->root.kind != TYPE_STRUCT) return false;
    if (!origins) adopt_columns(columns, &columns->root);
    return !origins || parse_origins(columns, origins);
}

void columns_deinit(struct columns *columns)
{
    doc_unref(columns->schema);
    columns->schema = NULL;
}

const char *columns_print_origins(const struct columns *columns)
{
    json_t *all = doc_array();
    for (size_t i = 0; i < columns->origin_count; i++) {
        const struct column_origin *origin = &columns->origins[i];
        doc_append(all, table_json_make("[iissi]", origin->id, origin->parent_id, origin->name, origin->identity, origin->version));
    }
    const char *text = table_json_print(all, columns->arena);
    doc_unref(all);
    return text;
}

const struct column *columns_find(const struct columns *columns, const char *field)
{
    for (size_t i = 0; i < columns->origin_count; i++) {
        if (columns->origins[i].parent_id != 0 || strcmp(columns->origins[i].name, field) != 0) continue;
        size_t at = column_child_index(&columns->root, columns->origins[i].id);
        return at < columns->root.count ? columns->root.children[at] : NULL;
    }
    return NULL;
}

/* ---- changing ---- */

/* The lower case of the letters of the Latin, Greek and Cyrillic alphabets that have up to two bytes in UTF-8. Moves past the character. */
static uint32_t take_folded_character(const char **text)
{
    static const struct {
        uint32_t first, last, step, distance;
    } capitals[] = {{'A', 'Z', 1, 32},    {0xc0, 0xde, 1, 32},   {0x100, 0x136, 2, 1},  {0x139, 0x147, 2, 1}, {0x14a, 0x176, 2, 1},
                    {0x179, 0x17d, 2, 1}, {0x391, 0x3ab, 1, 32}, {0x400, 0x40f, 1, 80}, {0x410, 0x42f, 1, 32}};
    uint32_t code = (uint8_t)*(*text)++;
    if (code >= 0xc2 && code <= 0xdf && **text)
        code = (code & 0x1f) << 6 | ((uint8_t)*(*text)++ & 0x3fu);
    else if (code >= 0x80)
        return code << 16; /* one byte of a longer character */
    for (size_t i = 0; i < ARRAY_COUNT(capitals) && code >= capitals[i].first; i++) {
        if (code <= capitals[i].last && (code - capitals[i].first) % capitals[i].step == 0) return code + capitals[i].distance;
    }
    return code;
}

/* Most engines take names that differ only in their case for the same. */
static bool are_same_column_name(const char *name, const char *other)
{
    while (*name && *other) {
        if (take_folded_character(&name) != take_folded_character(&other)) return false;
    }
    return *name == *other;
}

static bool is_column_name_taken(const struct column *parent, const struct column *own, const char *name)
{
    /* Iceberg's metadata columns, which Spark needs to delete rows, the partition field of mode append, and the columns that
     * pyarrow adds to each file that it scans. */
    static const char *const reserved[] = {"_file",         "_pos",
                                           "_partition",    "_spec_id",
                                           "_deleted",      "_kafka_timestamp_day",
                                           "__filename",    "__fragment_index",
                                           "__batch_index", "__last_in_fragment"};
    for (size_t i = 0; parent->id == 0 && i < ARRAY_COUNT(reserved); i++) {
        if (are_same_column_name(reserved[i], name)) return true;
    }
    for (size_t i = 0; i < parent->count; i++) {
        if (parent->children[i] != own && are_same_column_name(parent->children[i]->name, name)) return true;
    }
    return false;
}

/* Iceberg's libraries join nested names with dots, and cannot open a table in which "a.b" is both a column and the field b of a. */
static const char *choose_free_name(struct columns *columns, const struct column *parent, const struct column *own, const char *wanted)
{
    char *plain = arena_text(columns->arena, slice_str(*wanted ? wanted : "_"));
    const char *name = plain;
    for (char *dot = plain; (dot = strchr(dot, '.'));) *dot = '_';
    for (size_t number = 2; is_column_name_taken(parent, own, name); number++) name = ARENA_TEXT(columns->arena, "%s_%zu", plain, number);
    return name;
}

static void set_column_type(struct columns *columns, struct column *column, const struct value_type *type)
{
    column->kind = type->kind;
    column->precision = type->precision;
    column->scale = type->scale;
    columns->has_changed = true;
    json_t *name = doc_string(slice_str(column_type_name(column, columns->arena)));
    json_t *json = type_is_nested(type->kind) ? table_json_make("{s:o}", "type", name) : name;
    doc_put(column->holder, column->type_key, json);
    if (type->kind == TYPE_STRUCT) doc_put(json, "fields", doc_array());
    for (const struct container_part *part = CONTAINER_PARTS; part < CONTAINER_PARTS + ARRAY_COUNT(CONTAINER_PARTS); part++) {
        if (part->kind != type->kind) continue;
        const struct value_type *inner = type->fields[column->count].type;
        struct column child = {.id = ++columns->last_id, .name = part->name, .holder = json, .type_key = part->name};
        doc_put(json, part->id_key, doc_integer(child.id));
        if (part->required_key) doc_put(json, part->required_key, doc_flag(false));
        set_column_type(columns, add_child_column(columns, column, child), inner);
    }
}

struct column *columns_add(struct columns *columns, struct column *parent, const char *name, const struct value_type *type)
{
    struct column child = {.id = ++columns->last_id, .name = choose_free_name(columns, parent, NULL, name), .type_key = "type"};
    child.holder = table_json_make("{s:i,s:s,s:b}", "id", child.id, "name", child.name, "required", 0);
    doc_append(doc_get(parent->holder ? doc_get(parent->holder, parent->type_key) : columns->schema, "fields"), child.holder);
    struct column *column = add_child_column(columns, parent, child);
    set_column_type(columns, column, type);
    return column;
}

void columns_widen(struct columns *columns, struct column *column, const struct value_type *type)
{
    ASSERT(!type_is_nested(column->kind) && !type_is_nested(type->kind));
    set_column_type(columns, column, type);
}

void columns_rename(struct columns *columns, const struct column *parent, struct column *column, const char *name)
{
    column->name = choose_free_name(columns, parent, column, name);
    doc_put_text(column->holder, "name", column->name);
    columns->has_changed = true;
}
