/* Makes up a value of a Protobuf message, in the wire format. A function returns false if it would put a message within itself; a field
 * that is not required is then left out. */
#include "broker/registry/formats/protobuf_value_internal.h"

static bool pb_put_example_message(struct value_codec *codec, const struct pb_plan *plan, const struct example_scope *outer);

static bool pb_put_example_constant(struct value_codec *codec, const struct pb_plan *plan)
{
    if (plan->constants.count == 0) return false;
    const struct pb_node *least = plan->constants.at[0];
    value_put_varint(codec, pb_constant_numbered(plan, 0) ? 0 : (uint64_t)least->number);
    return true;
}

static bool pb_put_example_field(struct value_codec *codec, struct pb_field *field, const struct example_scope *scope)
{
    unsigned wire = pb_scalars[field->type].wire;
    pb_put_tag(codec, field, wire);
    size_t start = writer_size(&codec->out);
    if (field->target || field->plan) {
        const struct pb_plan *plan = pb_plan_of_field(codec, field);
        if (!plan) return false;
        if (field->type == PB_TYPE_ENUM) return pb_put_example_constant(codec, plan);
        if (!pb_put_example_message(codec, plan, scope)) return false;
        if (wire == WIRE_GROUP) pb_put_tag(codec, field, WIRE_GROUP_END);
        if (wire == WIRE_BYTES) pb_insert_length(codec, start);
    } else if (wire == WIRE_BYTES) {
        pb_put_sized(codec, slice_str(field->type == PB_TYPE_STRING ? EXAMPLE_STRING : ""));
    } else {
        value_put_little_endian(codec, 0, wire == WIRE_VARINT ? 1 : pb_fixed_size(wire));
    }
    return field->type != 0;
}

/* No message is entered twice at a time, so the choices in its plan stay those of this call. A map's entry needs both of its fields. */
static bool pb_put_example_fields(struct value_codec *codec, const struct pb_plan *plan, const struct example_scope *scope)
{
    for (uint32_t i = 0; i < plan->node->oneofs.count; i++) plan->choices[i].is_settled = false;
    for (struct pb_field *field = plan->fields; field < plan->fields + plan->field_count && work_goes_on(&codec->work); field++) {
        bool is_needed = field->is_required || plan->node->kind == PB_FIELD;
        if ((field->oneof >= 0 && plan->choices[field->oneof].is_settled) || (!example_has_room(codec) && !is_needed)) continue;
        size_t start = writer_size(&codec->out);
        if (pb_put_example_field(codec, field, scope)) {
            if (field->oneof >= 0) plan->choices[field->oneof].is_settled = true;
            continue;
        }
        if (is_needed) return false;
        value_truncate(codec, start);
    }
    return true;
}

/* An Any, a Timestamp and the like stay empty, since their fields take only certain values. */
static bool pb_put_example_message(struct value_codec *codec, const struct pb_plan *plan, const struct example_scope *outer)
{
    const struct example_scope scope = {plan, outer};
    if (plan->form != PB_FORM_USUAL && plan->form != PB_FORM_ONLY_FIELD) return true;
    return !example_is_within(outer, plan) && value_enter(codec) && value_leave(codec, pb_put_example_fields(codec, plan, &scope));
}

bool protobuf_write_example(struct value_codec *codec, struct slice message)
{
    const struct pb_plan *plan = pb_begin_record(codec, message);
    return plan && (pb_put_example_message(codec, plan, NULL) ||
                    value_refuse(codec, "the message has no value: a required field must hold its own message, or has an unknown type"));
}
