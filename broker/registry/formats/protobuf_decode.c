/* From a descriptor to the tree. As in Confluent's registry, a map stays a field with an entry message, and custom options other than
 * Confluent's own are dropped: their types are not known here. */
#include "broker/registry/formats/protobuf_descriptor_internal.h"
#include "broker/registry/formats/protobuf_internal.h"

#include "common/reader.h"

struct wire_value {
    struct slice bytes; /* null for a number */
    uint64_t number;
};

/* Finds the next value of one field in a message. */
static bool wire_next(struct work *work, struct reader *r, unsigned field, struct wire_value *value)
{
    while (r->left > 0 && !work->failed) {
        work_spend(work, 1);
        uint32_t tag = reader_uvarint32(r), type = tag & 7;
        struct wire_value read = {SLICE_NULL, type == WIRE_VARINT || type == WIRE_BYTES ? reader_uvarint(r, 64) : 0};
        if (type == WIRE_BYTES) read.bytes = reader_bytes(r, read.number);
        if (type == WIRE_FIXED64 || type == WIRE_FIXED32) (void)reader_bytes(r, type == WIRE_FIXED64 ? 8 : 4);
        if (!reader_ok(r) || tag >> 3 == 0 || (type > WIRE_BYTES && type != WIRE_FIXED32)) {
            work_fail(work, "The schema is neither the text of a .proto file nor an intact FileDescriptorProto in base64");
        } else if (tag >> 3 == field) {
            *value = read;
            return true;
        }
    }
    return false;
}

/* The last value of a field counts. Null if there is none. */
static struct slice wire_bytes(struct work *work, struct slice message, unsigned field)
{
    struct wire_value value = {0};
    for (struct reader r = reader_make(message); wire_next(work, &r, field, &value);) continue;
    return value.bytes;
}

static int32_t wire_number(struct work *work, struct slice message, unsigned field, int32_t absent)
{
    struct wire_value value = {.number = (uint32_t)absent};
    for (struct reader r = reader_make(message); wire_next(work, &r, field, &value);) continue;
    return (int32_t)(uint32_t)value.number;
}

/* Of struct slice. */
static struct items wire_repeated(struct work *work, struct slice message, unsigned field)
{
    struct items all = {0};
    struct wire_value value;
    for (struct reader r = reader_make(message); wire_next(work, &r, field, &value);) {
        if (value.bytes.p) items_add(work, &all, work_boxed(work, value.bytes));
    }
    return all;
}

/* The values of a field that holds one message are merged. protoc writes one for each "(option).part = ...". */
static struct slice wire_merged(struct work *work, struct slice message, unsigned field)
{
    struct text all = {.work = work};
    struct wire_value value;
    for (struct reader r = reader_make(message); wire_next(work, &r, field, &value);) text_add(&all, value.bytes);
    return text_slice(&all);
}

/* The tree is printed, so a name must not bring syntax along. */
static struct slice pb_decode_name(struct work *work, struct slice message, unsigned field)
{
    struct slice name = wire_bytes(work, message, field);
    if (!pb_is_word(name)) work_fail(work, "The descriptor has the invalid name \"%.*s\"", BRIEF(name));
    return name;
}

static void pb_decode_options(struct work *work, struct items *options, const struct pb_known_option *known, struct slice message);

static void pb_decode_value(struct work *work, struct items *into, const struct pb_known_option *known, struct wire_value value)
{
    struct slice name = slice_str(known->name);
    if (known->as == PB_AS_BOOL) pb_add_option(work, into, name, PB_WORD, slice_str(value.number ? "true" : "false"));
    if (known->as == PB_AS_STRING && value.bytes.p) pb_add_option(work, into, name, PB_STRING, value.bytes);
    for (size_t i = 0; known->as == PB_AS_ENUM && known->constants[i]; i++) {
        if (i == value.number && *known->constants[i]) pb_add_option(work, into, name, PB_WORD, slice_str(known->constants[i]));
    }
    if (known->as != PB_AS_MESSAGE) return;
    struct pb_option *map = pb_add_option(work, NULL, name, PB_MAP, SLICE_NULL);
    map->in_parentheses = known->number == PB_META_NUMBER;
    pb_decode_options(work, &map->items, known->fields, value.bytes);
    if (map->items.count) items_add(work, into, map);
    /* The registry prints these two parameters of a decimal with the value first. */
    const struct pb_option *key = pb_option_named(work, map->items, "key");
    if (key && map->items.count == 2 && (slice_equal_str(key->text, "precision") || slice_equal_str(key->text, "scale"))) {
        void *first = map->items.at[0];
        map->items.at[0] = map->items.at[1];
        map->items.at[1] = first;
    }
}

static void pb_decode_options(struct work *work, struct items *options, const struct pb_known_option *known, struct slice message)
{
    for (; message.n > 0 && known->name; known++) {
        if (known->as == PB_AS_MESSAGE && !known->is_repeated) {
            pb_decode_value(work, options, known, (struct wire_value){.bytes = wire_merged(work, message, known->number)});
            continue;
        }
        struct items values = {0};
        struct wire_value value;
        for (struct reader r = reader_make(message); wire_next(work, &r, known->number, &value);)
            pb_decode_value(work, &values, known, value);
        if (values.count && known->is_repeated) pb_add_option(work, options, slice_str(known->name), PB_LIST, SLICE_NULL)->items = values;
        if (values.count && !known->is_repeated) items_add(work, options, values.at[values.count - 1]);
    }
}

static struct pb_node *pb_decode_node(struct work *work, struct pb_node *parent, enum pb_kind kind, struct slice bytes, unsigned options)
{
    struct pb_node *node = pb_add_node(work, parent, kind, pb_decode_name(work, bytes, ANY_NAME));
    pb_decode_options(work, &node->options, pb_known_options(kind), wire_merged(work, bytes, options));
    return node;
}

static void pb_decode_ranges(struct work *work, struct pb_node *parent, enum pb_kind kind, struct items ranges)
{
    ITEMS_FOR_EACH (work, ranges, const struct slice, bytes) {
        struct pb_node *range = pb_add_node(work, pb_add_node(work, parent, kind, SLICE_NULL), PB_RANGE, SLICE_NULL);
        range->number = wire_number(work, *bytes, RANGE_START, 0);
        range->last = (int64_t)wire_number(work, *bytes, RANGE_END, 0) - (parent->kind == PB_MESSAGE);
        range->is_span = range->last != range->number;
    }
}

static void pb_decode_reserved(struct work *work, struct pb_node *parent, struct slice bytes, unsigned ranges_field, unsigned names_field)
{
    pb_decode_ranges(work, parent, PB_RESERVED, wire_repeated(work, bytes, ranges_field));
    struct items names = wire_repeated(work, bytes, names_field);
    ITEMS_FOR_EACH (work, names, const struct slice, name)
        pb_add_node(work, pb_add_node(work, parent, PB_RESERVED, SLICE_NULL), PB_RANGE, *name);
}

/* `scope` has its messages indexed: a group's is among them. */
static void pb_decode_field(struct work *work, struct pb_node *parent, const struct pb_node *scope, struct slice bytes, int syntax)
{
    struct pb_node *field = pb_decode_node(work, parent, PB_FIELD, bytes, FIELD_OPTIONS);
    int32_t label = wire_number(work, bytes, FIELD_LABEL, PB_OPTIONAL), type = wire_number(work, bytes, FIELD_TYPE, 0);
    field->number = wire_number(work, bytes, FIELD_NUMBER, 0);
    field->label = label == PB_REPEATED ? PB_REPEATED : syntax == 3 ? PB_NO_LABEL : label == PB_REQUIRED ? PB_REQUIRED : PB_OPTIONAL;
    if (wire_number(work, bytes, FIELD_PROTO3_OPTIONAL, 0)) field->label = PB_OPTIONAL;
    if (parent->kind == PB_ONEOF) field->label = PB_NO_LABEL;
    bool is_scalar = type > 0 && type <= PB_TYPE_LAST && *pb_scalar_names[type];
    field->type.name = is_scalar ? slice_str(pb_scalar_names[type]) : pb_decode_name(work, bytes, FIELD_TYPE_NAME);
    struct pb_node *group = type == PB_TYPE_GROUP ? items_find(work, scope->messages, name_last_part(field->type.name)) : NULL;
    if (group && !group->group) {
        group->group = field;
        field->group = group;
    }
    struct slice initial = wire_bytes(work, bytes, FIELD_DEFAULT), json_name = wire_bytes(work, bytes, FIELD_JSON_NAME);
    if (initial.p && syntax != 3) {
        pb_add_option(work, &field->options, SLICE_LITERAL("default"), PB_STRING,
                      type == PB_TYPE_BYTES ? pb_unescape(work, initial) : initial);
    }
    if (json_name.p) pb_add_option(work, &field->options, SLICE_LITERAL("json_name"), PB_STRING, json_name);
}

static void pb_decode_extensions(struct work *work, struct pb_node *scope, struct items fields, int syntax)
{
    struct items blocks = {0};
    ITEMS_FOR_EACH (work, fields, const struct slice, bytes) {
        struct slice extended = pb_decode_name(work, *bytes, FIELD_EXTENDEE);
        struct pb_node *block = NULL;
        ITEMS_FOR_EACH (work, blocks, struct pb_node, earlier) {
            if (work_same(work, earlier->name, extended)) block = earlier;
        }
        if (!block) items_add(work, &blocks, block = pb_add_node(work, scope, PB_EXTEND, extended));
        pb_decode_field(work, block, scope, *bytes, syntax);
    }
}

static void pb_decode_enum(struct work *work, struct pb_node *parent, struct slice bytes)
{
    struct pb_node *node = pb_decode_node(work, parent, PB_ENUM, bytes, ENUM_OPTIONS);
    struct items constants = wire_repeated(work, bytes, ENUM_CONSTANT);
    ITEMS_FOR_EACH (work, constants, const struct slice, constant) {
        pb_decode_node(work, node, PB_CONSTANT, *constant, CONSTANT_OPTIONS)->number = wire_number(work, *constant, CONSTANT_NUMBER, 0);
    }
    pb_decode_reserved(work, node, bytes, ENUM_RESERVED_RANGE, ENUM_RESERVED_NAME);
}

/* proto3 gives each optional field a oneof of its own, which the text does not have. */
static void pb_decode_fields(struct work *work, struct pb_node *message, struct slice bytes, int syntax)
{
    struct items oneofs = {0}, declared = wire_repeated(work, bytes, MESSAGE_ONEOF), fields = wire_repeated(work, bytes, MESSAGE_FIELD);
    ITEMS_FOR_EACH (work, declared, const struct slice, oneof) {
        items_add(work, &oneofs, pb_add_node(work, NULL, PB_ONEOF, pb_decode_name(work, *oneof, ANY_NAME)));
    }
    ITEMS_FOR_EACH (work, fields, const struct slice, field) {
        int32_t index = wire_number(work, *field, FIELD_PROTO3_OPTIONAL, 0) ? -1 : wire_number(work, *field, FIELD_ONEOF, -1);
        if (index >= (int64_t)oneofs.count) {
            work_fail(work, "A field of %.*s in the descriptor is in oneof %d, but there are %u", BRIEF(message->name), index,
                      oneofs.count);
        } else {
            pb_decode_field(work, index < 0 ? message : oneofs.at[index], message, *field, syntax);
        }
    }
    ITEMS_FOR_EACH (work, oneofs, struct pb_node, oneof) {
        if (oneof->children.count) items_add(work, &message->children, oneof);
    }
}

/* The messages, enums and extensions in a file or a message. */
static void pb_decode_scope(struct work *work, struct pb_node *scope, struct slice bytes, int syntax, unsigned nesting)
{
    bool is_file = scope->kind == PB_FILE;
    if (nesting > NESTING_MAX) work_fail(work, "The schema is nested more than %u levels deep", NESTING_MAX);
    struct items messages = wire_repeated(work, bytes, is_file ? FILE_MESSAGE : MESSAGE_MESSAGE);
    ITEMS_FOR_EACH (work, messages, const struct slice, nested) {
        struct pb_node *message = pb_decode_node(work, scope, PB_MESSAGE, *nested, MESSAGE_OPTIONS);
        pb_decode_scope(work, message, *nested, syntax, nesting + 1);
        pb_decode_fields(work, message, *nested, syntax);
        pb_decode_reserved(work, message, *nested, MESSAGE_RESERVED_RANGE, MESSAGE_RESERVED_NAME);
        pb_decode_ranges(work, message, PB_EXTENSIONS, wire_repeated(work, *nested, MESSAGE_EXTENSION_RANGE));
    }
    scope->messages = items_by_name(work, pb_children(work, scope, PB_MESSAGE));
    struct items enums = wire_repeated(work, bytes, is_file ? FILE_ENUM : MESSAGE_ENUM);
    ITEMS_FOR_EACH (work, enums, const struct slice, each) pb_decode_enum(work, scope, *each);
    pb_decode_extensions(work, scope, wire_repeated(work, bytes, is_file ? FILE_EXTENSION : MESSAGE_EXTENSION), syntax);
}

static void pb_decode_service(struct work *work, struct pb_node *file, struct slice bytes)
{
    struct pb_node *service = pb_decode_node(work, file, PB_SERVICE, bytes, SERVICE_OPTIONS);
    struct items methods = wire_repeated(work, bytes, SERVICE_RPC);
    ITEMS_FOR_EACH (work, methods, const struct slice, method) {
        struct pb_node *rpc = pb_decode_node(work, service, PB_RPC, *method, RPC_OPTIONS);
        rpc->type.name = pb_decode_name(work, *method, RPC_REQUEST);
        rpc->other.name = pb_decode_name(work, *method, RPC_RESPONSE);
        rpc->streams[0] = wire_number(work, *method, RPC_REQUEST_STREAMS, 0) != 0;
        rpc->streams[1] = wire_number(work, *method, RPC_RESPONSE_STREAMS, 0) != 0;
    }
}

static void pb_mark_import(const struct pb_node *file, uint64_t index, enum pb_import how)
{
    if (index < file->children.count) ((struct pb_node *)file->children.at[index])->import = how;
}

/* While the file has no other children than its imports. The indexes may be packed. */
static void pb_mark_imports(struct work *work, const struct pb_node *file, struct slice bytes, unsigned field, enum pb_import how)
{
    struct wire_value value;
    for (struct reader r = reader_make(bytes); wire_next(work, &r, field, &value);) {
        if (!value.bytes.p) pb_mark_import(file, value.number, how);
        for (struct reader packed = reader_make(value.bytes); packed.left > 0;) pb_mark_import(file, reader_uvarint(&packed, 64), how);
    }
}

struct pb_node *pb_decode_file(struct work *work, struct slice descriptor)
{
    struct pb_node *file = pb_add_node(work, NULL, PB_FILE, SLICE_NULL);
    if (wire_bytes(work, descriptor, FILE_PACKAGE).n) file->name = pb_decode_name(work, descriptor, FILE_PACKAGE);
    struct slice syntax = wire_bytes(work, descriptor, FILE_SYNTAX);
    file->syntax = slice_equal_str(syntax, "proto3") ? 3 : slice_equal_str(syntax, "proto2") ? 2 : 0;
    struct items imports = wire_repeated(work, descriptor, FILE_IMPORT), services = wire_repeated(work, descriptor, FILE_SERVICE);
    ITEMS_FOR_EACH (work, imports, const struct slice, path) pb_add_node(work, file, PB_IMPORT, *path);
    pb_mark_imports(work, file, descriptor, FILE_WEAK_IMPORT, PB_WEAK_IMPORT);
    pb_mark_imports(work, file, descriptor, FILE_PUBLIC_IMPORT, PB_PUBLIC_IMPORT);
    pb_decode_options(work, &file->options, pb_known_options(PB_FILE), wire_merged(work, descriptor, FILE_OPTIONS));
    pb_decode_scope(work, file, descriptor, file->syntax, 0);
    ITEMS_FOR_EACH (work, services, const struct slice, service) pb_decode_service(work, file, *service);
    return file;
}
