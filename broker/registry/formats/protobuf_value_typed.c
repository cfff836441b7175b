/* The types of a Protobuf schema, and its values by those types. */
#include "broker/registry/formats/protobuf_value_internal.h"
#include "broker/registry/formats/value_type_internal.h"
#include "common/checked.h"

#include <inttypes.h>

#define UINT64_DIGITS 20

/* ---- types ---- */

static const struct value_type *pb_derive_message(struct type_builder *builder, const void *part);

static bool pb_is_message(const struct pb_field *field)
{
    return field->type == PB_TYPE_MESSAGE || field->type == PB_TYPE_GROUP || field->type == 0;
}

static bool pb_is_wrapper(const struct pb_plan *plan) { return plan->form == PB_FORM_ONLY_FIELD && !plan->fields->is_repeated; }

static const struct value_type *pb_derive_single(struct type_builder *builder, struct pb_field *field)
{
    const struct pb_scalar *scalar = &pb_scalars[field->type];
    if (pb_is_message(field)) {
        const struct pb_plan *plan = field->plan || field->target ? pb_plan_of_field(builder->codec, field) : NULL;
        return plan ? pb_derive_message(builder, plan) : type_json(builder);
    }
    if (field->type == PB_TYPE_ENUM || field->type == PB_TYPE_STRING) return type_simple(builder, TYPE_STRING, CONVERT_NOTHING);
    if (field->type == PB_TYPE_BYTES) return type_simple(builder, TYPE_BINARY, CONVERT_NOTHING);
    if (field->type == PB_TYPE_BOOL) return type_simple(builder, TYPE_BOOLEAN, CONVERT_NOTHING);
    if (scalar->bits == 0) return type_simple(builder, field->type == PB_TYPE_FLOAT ? TYPE_FLOAT : TYPE_DOUBLE, CONVERT_NOTHING);
    if (scalar->bits == 64 && !scalar->is_signed) return type_decimal(builder, UINT64_DIGITS, 0);
    return type_simple(builder, scalar->bits == 32 && scalar->is_signed ? TYPE_INT : TYPE_LONG, CONVERT_NOTHING);
}

static const struct value_type *pb_derive_field(struct type_builder *builder, struct pb_field *field)
{
    if (!field->is_repeated) return pb_derive_single(builder, field);
    struct value_type *type = type_open(builder, field, field->is_map ? TYPE_MAP : TYPE_LIST, field->is_map ? 2 : 1);
    if (!type) return type_json(builder);
    for (uint32_t i = 0; i < type->field_count; i++)
        type->fields[i].type = pb_derive_single(builder, field->is_map ? &field->plan->fields[i] : field);
    return type_close(builder, type);
}

static const struct value_type *pb_derive_message(struct type_builder *builder, const void *part)
{
    const struct pb_plan *plan = part;
    if (plan->form == PB_FORM_TIMESTAMP) return type_simple(builder, TYPE_TIMESTAMPTZ, CONVERT_NOTHING);
    if (pb_is_wrapper(plan)) return pb_derive_single(builder, plan->fields);
    bool is_struct = plan->form == PB_FORM_USUAL || plan->form == PB_FORM_DURATION || plan->form == PB_FORM_FIELD_MASK;
    struct value_type *type = is_struct ? type_open(builder, plan, TYPE_STRUCT, plan->field_count) : NULL;
    if (!type) return type_json(builder);
    for (uint32_t i = 0; i < plan->field_count; i++) {
        struct pb_field *field = &plan->fields[i];
        struct slice identity = work_printf(builder->work, "%.*s.%" PRId64, SLICE_ARG(plan->node->name), field->number);
        /* The registry refuses two fields with one number, but a schema from another registry may have them. */
        if (i > 0 && plan->fields[i - 1].number == field->number)
            identity = work_printf(builder->work, "%.*s=%.*s", SLICE_ARG(identity), SLICE_ARG(field->name));
        type->fields[i] = (struct type_field){.name = field->name, .identity = identity, .type = pb_derive_field(builder, field)};
    }
    return type_close(builder, type);
}

/* ---- values ---- */

static bool pb_take_message(struct value_codec *codec, const struct pb_plan *plan, struct pb_run parts, const struct value_type *type,
                            struct datum *datum);

static bool pb_convert_enum(struct value_codec *codec, struct pb_field *field, int32_t number, struct datum *datum)
{
    const struct pb_plan *plan = pb_plan_of_field(codec, field);
    const struct pb_node *constant = plan ? pb_constant_numbered(plan, number) : NULL;
    *datum = datum_of_bytes(constant ? constant->name : work_printf(&codec->work, "%d", number));
    return plan != NULL;
}

static bool pb_convert_scalar(struct value_codec *codec, struct pb_field *field, struct pb_value value, const struct value_type *type,
                              struct datum *datum)
{
    if (field->type == PB_TYPE_ENUM) return pb_convert_enum(codec, field, (int32_t)value.number, datum);
    if (type->kind == TYPE_STRING && !field->needs_utf8 && !text_is_utf8(pb_bytes_of(&value)))
        return value_refuse(codec, "this string is not valid UTF-8");
    if (type->kind == TYPE_STRING || type->kind == TYPE_BINARY)
        *datum = datum_of_bytes(pb_bytes_of(&value));
    else if (type->kind == TYPE_FLOAT || type->kind == TYPE_DOUBLE)
        *datum = datum_of_real_bits(value.number, pb_fixed_size(pb_scalars[field->type].wire));
    else if (type->kind == TYPE_DECIMAL)
        *datum = (struct datum){.is_present = true, .units = value.number};
    else
        *datum = datum_of_integer(type->kind == TYPE_BOOLEAN ? value.number != 0 : pb_integer_of(field, value.number));
    return true;
}

static bool pb_take_single(struct value_codec *codec, struct pb_field *field, struct pb_run run, const struct value_type *type,
                           struct datum *datum)
{
    if (!pb_is_message(field)) return pb_convert_scalar(codec, field, pb_last_of(codec, run), type, datum);
    const struct pb_plan *plan = pb_plan_of_field(codec, field);
    return plan && pb_take_message(codec, plan, run, type, datum);
}

static bool pb_take_entry(struct value_codec *codec, const struct pb_plan *entry, size_t at, const struct value_type *type,
                          struct datum *items)
{
    struct pb_run rest;
    bool fits = pb_split_message(codec, entry, (struct pb_run){at, 1}, &rest);
    size_t first = rest.first;
    for (size_t i = 0; fits && i < 2; i++)
        fits = pb_take_single(codec, &entry->fields[i], pb_take_run(codec, &rest, &entry->fields[i]), type->fields[i].type, &items[i]);
    codec->pb_value_count = first;
    return fits;
}

static bool pb_take_elements(struct value_codec *codec, struct pb_field *field, size_t at, const struct value_type *type,
                             struct datum *list)
{
    struct pb_value value = codec->pb_values[at];
    value_at_index(codec, list->count);
    if (field->is_map) return pb_take_entry(codec, field->plan, at, type, datum_add_item(codec, type, list));
    if (!value.bytes || !pb_may_be_packed(field))
        return pb_take_single(codec, field, (struct pb_run){at, 1}, type->fields->type, datum_add_item(codec, type, list));
    for (struct reader in = reader_make(pb_bytes_of(&value)); in.left > 0;) {
        struct pb_value element = {0};
        if (!work_goes_on(&codec->work) || !pb_take_value(codec, &in, pb_scalars[field->type].wire, &element)) return false;
        if (!pb_convert_scalar(codec, field, element, type->fields->type, datum_add_item(codec, type, list))) return false;
    }
    return true;
}

static bool pb_take_field(struct value_codec *codec, struct pb_field *field, struct pb_run run, const struct value_type *type,
                          struct datum *datum)
{
    while (run.count > 0 && codec->pb_values[run.first].is_replaced) run = (struct pb_run){run.first + 1, run.count - 1};
    if (!field->is_repeated)
        return (run.count == 0 && (field->has_presence || field->type == 0)) || pb_take_single(codec, field, run, type, datum);
    if (type->conversion == CONVERT_TO_JSON) {
        datum_begin_printing(codec);
        bool fits = pb_read_run(codec, field, run);
        *datum = datum_end_printing(codec);
        return fits;
    }
    if (!value_enter(codec)) return false;
    *datum = (struct datum){.is_present = true};
    for (size_t i = 0; i < run.count; i++) {
        if (!work_goes_on(&codec->work) || !pb_take_elements(codec, field, run.first + i, type, datum)) return value_leave(codec, false);
    }
    if (field->is_map) datum_drop_replaced_entries(codec, type, datum);
    return value_leave(codec, true);
}

static bool pb_take_timestamp(struct value_codec *codec, const struct pb_plan *plan, struct pb_run values, struct datum *datum)
{
    int64_t seconds = (int64_t)pb_last_of(codec, pb_take_run(codec, &values, plan->fields)).number;
    int32_t nanos = (int32_t)pb_last_of(codec, values).number, us = nanos / 1000 - (nanos % 1000 < 0);
    *datum = datum_of_integer(0);
    return (checked_mul_i64(seconds, 1000000, &datum->integer) && checked_add_i64(datum->integer, us, &datum->integer)) ||
           value_refuse(codec, "the time %" PRId64 " is beyond what a table can hold", seconds);
}

static bool pb_take_fields(struct value_codec *codec, const struct pb_plan *plan, struct pb_run values, const struct value_type *type,
                           struct datum *datum)
{
    if (plan->form == PB_FORM_TIMESTAMP) return pb_take_timestamp(codec, plan, values, datum);
    if (pb_is_wrapper(plan)) return pb_take_single(codec, plan->fields, values, type, datum);
    datum_begin_struct(codec, type, datum);
    for (uint32_t i = 0; i < plan->field_count; i++) {
        struct pb_field *field = &plan->fields[i];
        value_at_name(codec, field->name);
        if (!pb_take_field(codec, field, pb_take_run(codec, &values, field), type->fields[i].type, &datum->items[i])) return false;
    }
    return true;
}

static bool pb_take_message(struct value_codec *codec, const struct pb_plan *plan, struct pb_run parts, const struct value_type *type,
                            struct datum *datum)
{
    struct pb_run values;
    if (type->conversion == CONVERT_TO_JSON) {
        datum_begin_printing(codec);
        bool fits = pb_read_message(codec, plan, parts);
        *datum = datum_end_printing(codec);
        return fits;
    }
    if (!value_enter(codec)) return false;
    bool fits = pb_split_message(codec, plan, parts, &values) && pb_take_fields(codec, plan, values, type, datum);
    codec->pb_value_count = values.first;
    return value_leave(codec, fits);
}

bool protobuf_read_typed(struct value_codec *codec, const struct value_frame *frame, bool reads, struct typed_value *out)
{
    const struct pb_plan *plan = pb_begin_reading(codec, frame);
    const struct pb_run whole = {0, 1};
    if (!plan || !type_of_root(codec, plan, pb_derive_message, out)) return false;
    return !reads || (pb_read_message(codec, plan, whole) && pb_take_message(codec, plan, whole, out->type, &out->datum));
}
