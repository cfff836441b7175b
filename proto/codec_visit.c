#include "proto/codec_visit.h"

#include "proto/codec_fields.h"

static void visit_struct(const struct codec_visitor *visitor, const char *name, uint16_t index, const uint8_t *base);

static void visit_scalar(const struct codec_visitor *visitor, const char *name, const struct schema_op *op, const void *at)
{
    if (op->flags & SCHEMA_POINTER) at = *(const void *const *)at;
    if (at && op->type == SCHEMA_STRUCT)
        visit_struct(visitor, name, op->layout, at);
    else
        visitor->step(visitor->user, at ? CODEC_VALUE : CODEC_NULL, name, (enum schema_type)op->type, at);
}

static void visit_array(const struct codec_visitor *visitor, const char *name, const struct schema_op *op, const void *at)
{
    const struct schema_op element = op_element(op);
    const uint8_t *elements = *(const uint8_t *const *)at;
    int32_t count = *array_count_const(at);
    visitor->step(visitor->user, count < 0 ? CODEC_NULL : CODEC_ARRAY, name, (enum schema_type)op->type, at);
    if (count < 0) return;
    for (int32_t i = 0; i < count; i++) visit_scalar(visitor, NULL, &element, elements + (size_t)i * op_element_size(op));
    visitor->step(visitor->user, CODEC_END, NULL, (enum schema_type)op->type, at);
}

/* A layout has its tagged fields last. Kafka's tools print them where the schema declares them. */
static const struct schema_op *next_declared_op(const struct schema_layout *layout, const struct schema_op *last)
{
    const struct schema_op *next = NULL, *first = &schema_ops[layout->op_first];
    for (const struct schema_op *op = first; op < first + layout->present + layout->tagged; op++)
        if ((!last || op->field > last->field) && (!next || op->field < next->field)) next = op;
    return next;
}

static void visit_struct(const struct codec_visitor *visitor, const char *name, uint16_t index, const uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[index];
    visitor->step(visitor->user, CODEC_STRUCT, name, SCHEMA_STRUCT, base);
    for (const struct schema_op *op = NULL; (op = next_declared_op(layout, op));) {
        const struct schema_field *field = &schema_fields[op->field];
        if (op >= &schema_ops[layout->op_first + layout->present] && field_is_default(field, base + op->offset)) continue;
        (op->flags & SCHEMA_ARRAY ? visit_array : visit_scalar)(visitor, schema_names + field->name, op, base + op->offset);
    }
    visitor->step(visitor->user, CODEC_END, NULL, SCHEMA_STRUCT, base);
}

void codec_visit(enum kmsg kmsg, int16_t version, const void *message, const char *name, const struct codec_visitor *visitor)
{
    visit_struct(visitor, name, message_layout(kmsg, version), message);
}
