/* Makes up a value of an Avro schema, in the binary encoding. A function returns false if its type would hold a record within itself; the
 * union, array or map around it then does without. */
#include "broker/registry/formats/avro_internal.h"
#include "broker/registry/formats/value_internal.h"

#define EXAMPLE_MS INT64_C(1767225600000) /* 2026-01-01 */

static bool avro_put_example(struct value_codec *codec, const struct avro_type *type, const struct example_scope *scope);

/* A time shows by its digits which unit it has. */
static int64_t avro_example_number(struct work *work, const struct avro_type *type)
{
    const struct avro_time *time = avro_time_of(work, type);
    return time ? EXAMPLE_MS * time->units / time->ms : 0;
}

static void avro_put_example_text(struct value_codec *codec, const char *text)
{
    value_put_varint(codec, value_zigzag((int64_t)strlen(text)));
    value_put_word(codec, text);
}

static void avro_put_example_bytes(struct value_codec *codec, const struct avro_type *type)
{
    struct avro_decimal decimal;
    bool is_decimal = avro_decimal_of(&codec->work, type, &decimal);
    bool is_root = type == ((const struct avro_schema *)codec->parsed)->root; /* see avro_read_value() */
    int64_t size = type->kind == AVRO_FIXED ? type->size : is_decimal;
    if (type->kind == AVRO_BYTES && !is_root) value_put_varint(codec, value_zigzag(size));
    for (int64_t i = 0; i < size && work_goes_on(&codec->work); i++) value_put_varint(codec, is_decimal ? 0 : 'x');
}

static bool avro_put_example_record(struct value_codec *codec, const struct avro_type *type, const struct example_scope *outer)
{
    const struct example_scope scope = {type, outer};
    if (example_is_within(outer, type) || !value_enter(codec)) return false;
    ITEMS_FOR_EACH (&codec->work, type->members, const struct avro_field, field) {
        if (!avro_put_example(codec, field->type, &scope)) return value_leave(codec, false);
    }
    return value_leave(codec, true);
}

static void avro_put_example_items(struct value_codec *codec, const struct avro_type *type, const struct example_scope *scope)
{
    size_t start = writer_size(&codec->out);
    if (example_has_room(codec) && value_enter(codec)) {
        value_put_varint(codec, value_zigzag(1));
        if (type->kind == AVRO_MAP) avro_put_example_text(codec, "key");
        if (!value_leave(codec, avro_put_example(codec, type->element, scope))) value_truncate(codec, start);
    }
    value_put_varint(codec, 0);
}

/* Null shows least of a type, so it comes last while there is room. */
static bool avro_put_example_branch(struct value_codec *codec, const struct avro_type *type, const struct example_scope *scope)
{
    size_t start = writer_size(&codec->out);
    bool wants_null = !example_has_room(codec);
    for (int round = 0; round < 2; round++, wants_null = !wants_null) {
        ITEMS_FOR_EACH (&codec->work, type->members, const struct avro_type, branch) {
            if ((branch->kind == AVRO_NULL) != wants_null) continue;
            value_put_varint(codec, value_zigzag(branch_at));
            if (avro_put_example(codec, branch, scope)) return true;
            value_truncate(codec, start);
        }
    }
    return false;
}

static bool avro_put_example(struct value_codec *codec, const struct avro_type *type, const struct example_scope *scope)
{
    struct work *work = &codec->work;
    switch (type->kind) {
    case AVRO_NULL: break;
    case AVRO_BOOLEAN:
    case AVRO_ENUM: value_put_varint(codec, 0); return type->kind == AVRO_BOOLEAN || type->members.count > 0;
    case AVRO_INT:
    case AVRO_LONG: value_put_varint(codec, value_zigzag(avro_example_number(work, type))); break;
    case AVRO_FLOAT:
    case AVRO_DOUBLE: value_put_little_endian(codec, 0, type->kind == AVRO_FLOAT ? sizeof(float) : sizeof(double)); break;
    case AVRO_STRING:
        avro_put_example_text(codec, slice_equal_str(avro_logical_type(work, type), "uuid") ? EXAMPLE_UUID : EXAMPLE_STRING);
        break;
    case AVRO_BYTES:
    case AVRO_FIXED: avro_put_example_bytes(codec, type); break;
    case AVRO_ARRAY:
    case AVRO_MAP: avro_put_example_items(codec, type, scope); break;
    case AVRO_UNION: return avro_put_example_branch(codec, type, scope);
    case AVRO_RECORD: return avro_put_example_record(codec, type, scope);
    }
    return true;
}

bool avro_write_example(struct value_codec *codec, struct slice)
{
    return avro_put_example(codec, ((const struct avro_schema *)codec->parsed)->root, NULL) ||
           value_refuse(codec, "the schema has no value: a record must hold itself, or an enum or a union is empty");
}
