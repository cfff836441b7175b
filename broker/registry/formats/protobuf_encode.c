/* From the linked tree to a descriptor, with the options that protobuf_decode.c knows.
 *
 * A record names its message by its position among the nested ones. Java's serializer counts only the messages of the text, so the entry
 * messages of maps, and groups, come behind those. protoc would put each where its field is. */
#include "broker/registry/formats/protobuf_descriptor_internal.h"
#include "broker/registry/formats/protobuf_internal.h"
#include "common/str.h"

static void wire_put_varint(struct text *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) text_byte(out, (uint8_t)(value | 0x80));
    text_byte(out, (uint8_t)value);
}

static void wire_put_number(struct text *out, unsigned field, int64_t number)
{
    wire_put_varint(out, field << 3 | WIRE_VARINT);
    wire_put_varint(out, (uint64_t)number);
}

static void wire_put_bytes(struct text *out, unsigned field, struct slice bytes)
{
    wire_put_varint(out, field << 3 | WIRE_BYTES);
    wire_put_varint(out, bytes.n);
    text_add(out, bytes);
}

static struct text wire_named(struct work *work, struct slice name)
{
    struct text out = {.work = work};
    wire_put_bytes(&out, ANY_NAME, name);
    return out;
}

static void pb_encode_option(struct text *out, const struct pb_known_option *known, const struct pb_option *option);

static struct slice pb_encode_entries(struct work *work, const struct pb_known_option *known, struct items options)
{
    struct text out = {.work = work};
    for (; known->name; known++) {
        if (strcmp(known->name, PB_FEATURES) == 0) continue; /* Protobuf's libraries refuse them in a descriptor that names no edition */
        ITEMS_FOR_EACH (work, options, const struct pb_option, option) {
            if (!work_same(work, option->name, slice_str(known->name))) continue;
            if (option->in_parentheses == (known->number == PB_META_NUMBER)) pb_encode_option(&out, known, option);
        }
    }
    return text_slice(&out);
}

/* A value of the wrong kind is left out. */
static void pb_encode_option(struct text *out, const struct pb_known_option *known, const struct pb_option *option)
{
    int constant = known->as == PB_AS_ENUM && option->text.n ? word_index(known->constants, option->text) : -1;
    if (option->kind == PB_LIST) {
        ITEMS_FOR_EACH (out->work, option->items, const struct pb_option, element) pb_encode_option(out, known, element);
    } else if (option->kind == PB_MAP && known->as == PB_AS_MESSAGE) {
        wire_put_bytes(out, known->number, pb_encode_entries(out->work, known->fields, option->items));
    } else if (option->text.p && known->as == PB_AS_STRING) {
        wire_put_bytes(out, known->number, option->text);
    } else if (known->as == PB_AS_BOOL || constant >= 0) {
        wire_put_number(out, known->number, constant >= 0 ? constant : slice_equal_str(option->text, "true"));
    }
}

static void pb_encode_options(struct text *out, unsigned field, const struct pb_node *node)
{
    if (node->options.count == 0) return;
    struct slice bytes = pb_encode_entries(out->work, pb_known_options(node->kind), pb_normal_options(out->work, node->options));
    if (bytes.n) wire_put_bytes(out, field, bytes);
}

static struct slice pb_type_name(struct work *work, const struct pb_type *type)
{
    return type->target ? work_printf(work, ".%.*s", SLICE_ARG(type->target->full_name)) : type->name;
}

static void pb_encode_type(struct text *out, const struct pb_type *type, bool is_group)
{
    int named = !type->target ? 0 : is_group ? PB_TYPE_GROUP : type->target->kind == PB_ENUM ? PB_TYPE_ENUM : PB_TYPE_MESSAGE;
    if (type->scalar || named) wire_put_number(out, FIELD_TYPE, type->scalar ? type->scalar : named);
    if (!type->scalar) wire_put_bytes(out, FIELD_TYPE_NAME, pb_type_name(out->work, type));
}

/* "price_by_id" has the entry message "PriceByIdEntry". */
static struct slice pb_entry_name(struct work *work, struct slice field)
{
    struct text out = {.work = work};
    for (size_t i = 0; i < field.n; i++) {
        uint8_t c = field.p[i];
        if (c != '_') text_byte(&out, (i == 0 || field.p[i - 1] == '_') && c >= 'a' && c <= 'z' ? (uint8_t)(c - 'a' + 'A') : c);
    }
    text_put(&out, "Entry");
    return text_slice(&out);
}

static struct slice pb_encode_entry(struct work *work, const struct pb_node *map)
{
    struct text out = wire_named(work, pb_entry_name(work, map->name));
    for (int number = 1; number <= 2; number++) {
        struct text field = wire_named(work, slice_str(number == 1 ? "key" : "value"));
        wire_put_number(&field, FIELD_NUMBER, number);
        wire_put_number(&field, FIELD_LABEL, PB_OPTIONAL);
        pb_encode_type(&field, number == 1 ? &map->other : &map->type, false);
        wire_put_bytes(&out, MESSAGE_FIELD, text_slice(&field));
    }
    struct pb_node entry = {.kind = PB_MESSAGE};
    pb_add_option(work, &entry.options, SLICE_LITERAL("map_entry"), PB_WORD, SLICE_LITERAL("true"));
    pb_encode_options(&out, MESSAGE_OPTIONS, &entry);
    return text_slice(&out);
}

static bool pb_is_proto3_optional(const struct pb_node *field) { return field->label == PB_OPTIONAL && field->file->syntax == 3; }

static void pb_encode_default(struct text *out, const struct pb_node *field)
{
    const struct pb_option *option = pb_option_named(out->work, field->options, "default");
    if (!option) return;
    struct text escaped = {.work = out->work};
    if (field->type.scalar == PB_TYPE_BYTES) pb_escape(&escaped, option->text, true);
    struct slice plain = option->kind == PB_WORD ? pb_normal_word(out->work, option->text) : option->text;
    wire_put_bytes(out, FIELD_DEFAULT, escaped.n ? text_slice(&escaped) : plain);
}

/* `oneof` is an index, or -1. */
static struct slice pb_encode_field(struct work *work, const struct pb_node *field, const struct pb_node *scope, int64_t oneof)
{
    struct text out = wire_named(work, field->name);
    if (field->parent->kind == PB_EXTEND) wire_put_bytes(&out, FIELD_EXTENDEE, pb_type_name(work, &field->parent->type));
    wire_put_number(&out, FIELD_NUMBER, field->number);
    wire_put_number(&out, FIELD_LABEL, field->other.name.p ? PB_REPEATED : field->label ? field->label : PB_OPTIONAL);
    if (field->other.name.p) {
        struct pb_node entry = {.kind = PB_MESSAGE, .full_name = work_qualified(work, scope->full_name, pb_entry_name(work, field->name))};
        pb_encode_type(&out, &(struct pb_type){.target = &entry}, false);
    } else {
        pb_encode_type(&out, &field->type, field->group != NULL);
    }
    pb_encode_default(&out, field);
    pb_encode_options(&out, FIELD_OPTIONS, field);
    if (oneof >= 0) wire_put_number(&out, FIELD_ONEOF, oneof);
    const struct pb_option *json_name = pb_option_named(work, field->options, "json_name");
    if (json_name) wire_put_bytes(&out, FIELD_JSON_NAME, json_name->text);
    if (pb_is_proto3_optional(field)) wire_put_number(&out, FIELD_PROTO3_OPTIONAL, 1);
    return text_slice(&out);
}

static void pb_encode_oneof(struct text *out, struct slice name)
{
    struct text oneof = wire_named(out->work, name);
    wire_put_bytes(out, MESSAGE_ONEOF, text_slice(&oneof));
}

/* The oneofs that proto3 makes for optional fields must come behind the declared ones. */
static void pb_encode_fields(struct text *out, const struct pb_node *message)
{
    struct work *work = out->work;
    struct items by_name = items_by_name(work, message->fields);
    struct text made = {.work = work};
    int64_t declared = 0, next_made = message->oneofs.count;
    ITEMS_FOR_EACH (work, message->children, const struct pb_node, child) {
        if (child->kind == PB_ONEOF) {
            ITEMS_FOR_EACH (work, child->children, const struct pb_node, field) {
                wire_put_bytes(out, MESSAGE_FIELD, pb_encode_field(work, field, message, declared));
            }
            pb_encode_oneof(out, child->name);
            declared++;
        }
        if (child->kind != PB_FIELD) continue;
        wire_put_bytes(out, MESSAGE_FIELD, pb_encode_field(work, child, message, pb_is_proto3_optional(child) ? next_made++ : -1));
        if (!pb_is_proto3_optional(child)) continue;
        struct slice name = work_printf(work, "%s%.*s", str_begins_with(child->name, "_") ? "" : "_", SLICE_ARG(child->name));
        while (!work->failed && (items_find(work, by_name, name) || items_find(work, message->oneofs, name))) {
            name = work_printf(work, "X%.*s", SLICE_ARG(name));
        }
        pb_encode_oneof(&made, name);
    }
    text_add(out, text_slice(&made));
}

static void pb_encode_ranges(struct text *out, const struct pb_node *statement)
{
    bool in_enum = statement->parent->kind == PB_ENUM;
    unsigned field = in_enum ? ENUM_RESERVED_RANGE : statement->kind == PB_RESERVED ? MESSAGE_RESERVED_RANGE : MESSAGE_EXTENSION_RANGE;
    ITEMS_FOR_EACH (out->work, statement->children, const struct pb_node, range) {
        if (range->name.p) {
            wire_put_bytes(out, in_enum ? ENUM_RESERVED_NAME : MESSAGE_RESERVED_NAME, range->name);
            continue;
        }
        int64_t last = !range->is_span || range->last < PB_NUMBER_MAX ? range->last : in_enum ? INT32_MAX : PB_NUMBER_MAX;
        struct text bytes = {.work = out->work};
        wire_put_number(&bytes, RANGE_START, range->number);
        wire_put_number(&bytes, RANGE_END, last + !in_enum);
        wire_put_bytes(out, field, text_slice(&bytes));
    }
}

/* proto3 wants the constant 0 first, but a normalized text begins with the negative ones. */
static struct slice pb_encode_enum(struct work *work, const struct pb_node *node)
{
    struct text out = wire_named(work, node->name), negative = {.work = work};
    ITEMS_FOR_EACH (work, node->children, const struct pb_node, child) {
        if (child->kind == PB_RESERVED) {
            pb_encode_ranges(&out, child);
            continue;
        }
        struct text constant = wire_named(work, child->name);
        wire_put_number(&constant, CONSTANT_NUMBER, child->number);
        pb_encode_options(&constant, CONSTANT_OPTIONS, child);
        wire_put_bytes(child->number < 0 && node->file->syntax == 3 ? &negative : &out, ENUM_CONSTANT, text_slice(&constant));
    }
    text_add(&out, text_slice(&negative));
    pb_encode_options(&out, ENUM_OPTIONS, node);
    return text_slice(&out);
}

static struct slice pb_encode_service(struct work *work, const struct pb_node *service)
{
    struct text out = wire_named(work, service->name);
    ITEMS_FOR_EACH (work, service->children, const struct pb_node, rpc) {
        struct text method = wire_named(work, rpc->name);
        wire_put_bytes(&method, RPC_REQUEST, pb_type_name(work, &rpc->type));
        wire_put_bytes(&method, RPC_RESPONSE, pb_type_name(work, &rpc->other));
        pb_encode_options(&method, RPC_OPTIONS, rpc);
        if (rpc->streams[0]) wire_put_number(&method, RPC_REQUEST_STREAMS, 1);
        if (rpc->streams[1]) wire_put_number(&method, RPC_RESPONSE_STREAMS, 1);
        wire_put_bytes(&out, SERVICE_RPC, text_slice(&method));
    }
    pb_encode_options(&out, SERVICE_OPTIONS, service);
    return text_slice(&out);
}

static struct slice pb_encode_message(struct work *work, const struct pb_node *message);

/* The declarations in a file or a message, but for fields and imports. */
static void pb_encode_scope(struct text *out, const struct pb_node *scope)
{
    struct work *work = out->work;
    bool is_file = scope->kind == PB_FILE;
    struct text groups = {.work = work};
    ITEMS_FOR_EACH (work, scope->children, const struct pb_node, child) {
        if (child->kind == PB_MESSAGE)
            wire_put_bytes(child->group ? &groups : out, is_file ? FILE_MESSAGE : MESSAGE_MESSAGE, pb_encode_message(work, child));
        if (child->kind == PB_ENUM) wire_put_bytes(out, is_file ? FILE_ENUM : MESSAGE_ENUM, pb_encode_enum(work, child));
        if (child->kind == PB_SERVICE) wire_put_bytes(out, FILE_SERVICE, pb_encode_service(work, child));
        if (child->kind == PB_RESERVED || child->kind == PB_EXTENSIONS) pb_encode_ranges(out, child);
        if (child->kind != PB_EXTEND) continue;
        ITEMS_FOR_EACH (work, child->children, const struct pb_node, field) {
            wire_put_bytes(out, is_file ? FILE_EXTENSION : MESSAGE_EXTENSION, pb_encode_field(work, field, scope, -1));
        }
    }
    text_add(out, text_slice(&groups));
    pb_encode_options(out, is_file ? FILE_OPTIONS : MESSAGE_OPTIONS, scope);
}

static struct slice pb_encode_message(struct work *work, const struct pb_node *message)
{
    struct text out = wire_named(work, message->name);
    pb_encode_fields(&out, message);
    pb_encode_scope(&out, message);
    ITEMS_FOR_EACH (work, message->fields, const struct pb_node, field) {
        if (field->other.name.p) wire_put_bytes(&out, MESSAGE_MESSAGE, pb_encode_entry(work, field));
    }
    return text_slice(&out);
}

/* The registry does not keep a file's name, and calls each "default". It leaves out an import that a client could not load. */
struct slice pb_encode_file(struct work *work, const struct pb_node *file)
{
    struct text out = wire_named(work, SLICE_LITERAL("default"));
    if (file->name.p) wire_put_bytes(&out, FILE_PACKAGE, file->name);
    struct items imports = pb_children(work, file, PB_IMPORT);
    int64_t index = 0;
    ITEMS_FOR_EACH (work, imports, const struct pb_node, import) {
        if (import->is_missing) continue;
        wire_put_bytes(&out, FILE_IMPORT, import->name);
        if (import->import) wire_put_number(&out, import->import == PB_PUBLIC_IMPORT ? FILE_PUBLIC_IMPORT : FILE_WEAK_IMPORT, index);
        index++;
    }
    pb_encode_scope(&out, file);
    if (file->syntax) wire_put_bytes(&out, FILE_SYNTAX, slice_str(file->syntax == 3 ? "proto3" : "proto2"));
    return text_slice(&out);
}
