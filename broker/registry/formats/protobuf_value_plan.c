/* Derives the plans of messages and enums, and finds messages by name. */
#include "broker/registry/formats/protobuf_value_internal.h"

#include "common/array.h"

#define WELL_KNOWN_PACKAGE "google.protobuf"

const struct pb_scalar pb_scalars[] = {
    [0] = {.wire = WIRE_BYTES},
    [PB_TYPE_DOUBLE] = {.wire = WIRE_FIXED64},
    [PB_TYPE_FLOAT] = {.wire = WIRE_FIXED32},
    [PB_TYPE_INT64] = {WIRE_VARINT, 64, .is_signed = true},
    [PB_TYPE_UINT64] = {WIRE_VARINT, 64, .is_signed = false},
    [PB_TYPE_INT32] = {WIRE_VARINT, 32, .is_signed = true},
    [PB_TYPE_FIXED64] = {WIRE_FIXED64, 64, .is_signed = false},
    [PB_TYPE_FIXED32] = {WIRE_FIXED32, 32, .is_signed = false},
    [PB_TYPE_BOOL] = {.wire = WIRE_VARINT},
    [PB_TYPE_STRING] = {.wire = WIRE_BYTES},
    [PB_TYPE_GROUP] = {.wire = WIRE_GROUP},
    [PB_TYPE_MESSAGE] = {.wire = WIRE_BYTES},
    [PB_TYPE_BYTES] = {.wire = WIRE_BYTES},
    [PB_TYPE_UINT32] = {WIRE_VARINT, 32, .is_signed = false},
    [PB_TYPE_ENUM] = {WIRE_VARINT, 32, .is_signed = true},
    [PB_TYPE_SFIXED32] = {WIRE_FIXED32, 32, .is_signed = true},
    [PB_TYPE_SFIXED64] = {WIRE_FIXED64, 64, .is_signed = true},
    [PB_TYPE_SINT32] = {WIRE_VARINT, 32, .is_signed = true, .is_zigzag = true},
    [PB_TYPE_SINT64] = {WIRE_VARINT, 64, .is_signed = true, .is_zigzag = true},
};

/* The registry stores the descriptor of an edition without a line "syntax", and so does it with most of proto2. What tells the two apart is
 * lost, so such a file is read by the more lenient rules of both. Older versions of the registry have also dropped its features. */
static bool pb_may_be_edition(const struct pb_node *node) { return node->file->syntax == 0; }

/* Whether the nearest declaration around the node that sets this feature gives it this value. */
static bool pb_has_feature(struct work *work, const struct pb_node *node, const char *name, const char *value)
{
    for (node = pb_may_be_edition(node) ? node : NULL; node; node = node->parent) {
        const struct pb_option *all = pb_option_named(work, node->options, PB_FEATURES),
                               *feature = all ? pb_option_named(work, all->items, name) : NULL;
        if (feature) return slice_equal_str(feature->text, value);
    }
    return false;
}

static struct pb_field pb_typed_field(struct work *work, const struct pb_node *node, const struct pb_type *type)
{
    int named = !type->target ? 0 : node->group ? PB_TYPE_GROUP : type->target->kind == PB_ENUM ? PB_TYPE_ENUM : PB_TYPE_MESSAGE;
    return (struct pb_field){.type = type->scalar ? type->scalar : named,
                             .target = type->target,
                             .oneof = -1,
                             .has_presence = true,
                             .needs_utf8 = node->file->syntax == 3 || pb_has_feature(work, node, "utf8_validation", "VERIFY")};
}

static struct items pb_names_of_fields(struct work *work, const struct pb_plan *plan)
{
    struct items names = {0};
    for (struct pb_field *field = plan->fields; field < plan->fields + plan->field_count; field++) {
        struct pb_field_name *both = work_alloc(work, 2 * sizeof *both);
        both[0] = (struct pb_field_name){field->json_name, field};
        both[1] = (struct pb_field_name){field->name, field};
        items_add(work, &names, &both[0]);
        if (!slice_equal(field->name, field->json_name)) items_add(work, &names, &both[1]);
    }
    return items_by_name(work, names);
}

/* If two fields would have one name in JSON, all keep the names of the schema. */
static void pb_index_fields(struct work *work, struct pb_plan *plan)
{
    plan->by_name = pb_names_of_fields(work, plan);
    bool is_ambiguous = items_repeated(plan->by_name) || items_find(work, plan->by_name, SLICE_LITERAL("@type"));
    for (struct pb_field *field = plan->fields; field < plan->fields + plan->field_count; field++) {
        if (is_ambiguous) field->json_name = field->name;
        if (field->is_required) items_add(work, &plan->required, field);
    }
    if (is_ambiguous) plan->by_name = pb_names_of_fields(work, plan);
}

/* With a key that protoc would refuse, the field stays a list of entries. */
static void pb_plan_map(struct work *work, struct pb_field *field, const struct pb_node *node, const struct pb_type *key,
                        const struct pb_type *value)
{
    struct pb_plan *entry = WORK_NEW(work, struct pb_plan);
    *entry = (struct pb_plan){.node = node, .fields = work_alloc(work, 2 * sizeof *entry->fields), .field_count = 2};
    for (int i = 0; i < 2; i++) {
        entry->fields[i] = pb_typed_field(work, node, i == 0 ? key : value);
        entry->fields[i].name = entry->fields[i].json_name = slice_str(i == 0 ? "key" : "value");
        entry->fields[i].number = i + 1;
    }
    pb_index_fields(work, entry);
    field->type = PB_TYPE_MESSAGE;
    field->plan = entry;
    field->is_repeated = true;
    field->is_map = key->scalar == PB_TYPE_STRING || key->scalar == PB_TYPE_BOOL || pb_scalars[key->scalar].bits > 0;
}

static int64_t pb_oneof_index(struct work *work, const struct pb_node *field)
{
    if (field->parent->kind != PB_ONEOF) return -1;
    ITEMS_FOR_EACH (work, field->parent->parent->oneofs, const struct pb_node, oneof) {
        if (oneof == field->parent) return oneof_at;
    }
    return -1;
}

static void pb_apply_features(struct work *work, struct pb_field *field, const struct pb_node *node)
{
    bool is_plain = !field->is_repeated && field->oneof < 0;
    field->may_be_delimited = pb_may_be_edition(node) && field->type == PB_TYPE_MESSAGE && !field->plan;
    if (is_plain && pb_has_feature(work, node, "field_presence", "LEGACY_REQUIRED")) field->is_required = true;
    if (is_plain && field->type != PB_TYPE_MESSAGE && pb_has_feature(work, node, "field_presence", "IMPLICIT")) field->has_presence = false;
    if (field->may_be_delimited && pb_has_feature(work, node, "message_encoding", "DELIMITED")) field->type = PB_TYPE_GROUP;
    if (pb_may_be_packed(field) && pb_has_feature(work, node, "repeated_field_encoding", "PACKED")) field->is_packed = true;
}

static struct pb_field pb_plan_field(struct work *work, const struct pb_node *node)
{
    const struct pb_option *json_name = pb_option_named(work, node->options, "json_name"),
                           *packed = pb_option_named(work, node->options, "packed");
    const struct pb_type *key, *value;
    struct pb_field field = pb_typed_field(work, node, &node->type);
    field.name = node->name;
    field.json_name = json_name && json_name->text.p && text_is_utf8(json_name->text) ? json_name->text : pb_camel_case(work, node->name);
    field.number = node->number;
    field.oneof = pb_oneof_index(work, node);
    field.is_repeated = node->label == PB_REPEATED;
    field.is_required = node->label == PB_REQUIRED;
    field.has_presence = node->label != PB_NO_LABEL || field.oneof >= 0 || field.type == PB_TYPE_MESSAGE;
    if (pb_map_types(node, &key, &value) && (field.is_repeated || node->other.name.p)) pb_plan_map(work, &field, node, key, value);
    field.is_packed = pb_may_be_packed(&field) && (packed ? slice_equal_str(packed->text, "true") : node->file->syntax == 3);
    pb_apply_features(work, &field, node);
    return field;
}

/* A reference may define a well-known type itself, so its fields must be the expected ones. */
static enum pb_form pb_form_of(const struct pb_plan *plan)
{
    static const struct {
        const char *name;
        enum pb_form form;
        int types[6];
        bool is_repeated;
    } forms[] = {
        {"Any", PB_FORM_ANY, {PB_TYPE_STRING, PB_TYPE_BYTES}, false},
        {"BoolValue", PB_FORM_ONLY_FIELD, {PB_TYPE_BOOL}, false},
        {"BytesValue", PB_FORM_ONLY_FIELD, {PB_TYPE_BYTES}, false},
        {"DoubleValue", PB_FORM_ONLY_FIELD, {PB_TYPE_DOUBLE}, false},
        {"Duration", PB_FORM_DURATION, {PB_TYPE_INT64, PB_TYPE_INT32}, false},
        {"Empty", PB_FORM_USUAL, {0}, false},
        {"FieldMask", PB_FORM_FIELD_MASK, {PB_TYPE_STRING}, true},
        {"FloatValue", PB_FORM_ONLY_FIELD, {PB_TYPE_FLOAT}, false},
        {"Int32Value", PB_FORM_ONLY_FIELD, {PB_TYPE_INT32}, false},
        {"Int64Value", PB_FORM_ONLY_FIELD, {PB_TYPE_INT64}, false},
        {"ListValue", PB_FORM_ONLY_FIELD, {PB_TYPE_MESSAGE}, true},
        {"StringValue", PB_FORM_ONLY_FIELD, {PB_TYPE_STRING}, false},
        {"Struct", PB_FORM_ONLY_FIELD, {PB_TYPE_MESSAGE}, true},
        {"Timestamp", PB_FORM_TIMESTAMP, {PB_TYPE_INT64, PB_TYPE_INT32}, false},
        {"UInt32Value", PB_FORM_ONLY_FIELD, {PB_TYPE_UINT32}, false},
        {"UInt64Value", PB_FORM_ONLY_FIELD, {PB_TYPE_UINT64}, false},
        {"Value", PB_FORM_VALUE, {PB_TYPE_ENUM, PB_TYPE_DOUBLE, PB_TYPE_STRING, PB_TYPE_BOOL, PB_TYPE_MESSAGE, PB_TYPE_MESSAGE}, false},
    };
    bool is_well_known = slice_equal_str(name_scope(plan->node->full_name), WELL_KNOWN_PACKAGE);
    for (size_t i = 0; is_well_known && i < ARRAY_COUNT(forms); i++) {
        bool matches = slice_equal_str(plan->node->name, forms[i].name) && plan->field_count <= ARRAY_COUNT(forms[i].types);
        for (uint32_t at = 0; matches && at < ARRAY_COUNT(forms[i].types); at++) {
            const struct pb_field *field = at < plan->field_count ? &plan->fields[at] : NULL;
            matches = !field ? forms[i].types[at] == 0
                             : field->type == forms[i].types[at] && field->number == at + 1 && field->is_repeated == forms[i].is_repeated;
        }
        if (matches) return forms[i].form;
    }
    return plan->node->file->is_built_in && plan->field_count == 0 ? PB_FORM_OPAQUE : PB_FORM_USUAL;
}

static void pb_plan_message(struct work *work, struct pb_plan *plan)
{
    const struct pb_node *message = plan->node;
    plan->fields = work_alloc(work, message->fields.count * sizeof *plan->fields);
    plan->choices = work_alloc(work, message->oneofs.count * sizeof *plan->choices);
    plan->has_oneofs = message->oneofs.count > 0;
    ITEMS_FOR_EACH (work, message->fields, const struct pb_node, field) plan->fields[plan->field_count++] = pb_plan_field(work, field);
    pb_index_fields(work, plan);
    plan->form = pb_form_of(plan);
}

static int pb_order_of_constants(const void *a, const void *b)
{
    int64_t one = ((const struct pb_node *)a)->number, other = ((const struct pb_node *)b)->number;
    return (one > other) - (one < other);
}

static void pb_plan_enum(struct work *work, struct pb_plan *plan)
{
    struct items constants = pb_children(work, plan->node, PB_CONSTANT);
    plan->constants = items_sorted(work, constants, pb_order_of_constants);
    plan->by_name = items_by_name(work, constants);
    plan->is_closed = plan->node->file->syntax == 2 || pb_has_feature(work, plan->node, "enum_type", "CLOSED");
    if (slice_equal_str(plan->node->full_name, WELL_KNOWN_PACKAGE ".NullValue")) plan->form = PB_FORM_NULL;
}

struct pb_plan *pb_plan_of(struct value_codec *codec, const struct pb_node *node)
{
    struct pb_plan *plan = map_get(codec->plans, MAP_KEY(&node));
    if (!plan) {
        plan = WORK_NEW(&codec->lasting, struct pb_plan);
        plan->node = node;
        map_put(codec->plans, MAP_KEY(&plan->node), plan);
        (node->kind == PB_ENUM ? pb_plan_enum : pb_plan_message)(&codec->lasting, plan);
    }
    return value_pay_for_plans(codec) ? plan : NULL;
}

struct pb_plan *pb_plan_of_field(struct value_codec *codec, struct pb_field *field)
{
    if (!field->plan && !field->target) {
        work_fail(&codec->work, "The type of the field %.*s is not defined in the schema or in its references", BRIEF(field->name));
        return NULL;
    }
    if (!field->plan) field->plan = pb_plan_of(codec, field->target);
    return field->plan;
}

const struct pb_node *pb_constant_numbered(const struct pb_plan *plan, int32_t number)
{
    uint32_t low = 0;
    for (uint32_t high = plan->constants.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (((const struct pb_node *)plan->constants.at[middle])->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    const struct pb_node *constant = low < plan->constants.count ? plan->constants.at[low] : NULL;
    return constant && constant->number == number ? constant : NULL;
}

/* Each dot is tried, because the registry also takes a message whose own name has dots. */
const struct pb_node *pb_message_within(struct work *work, const struct pb_node *scope, struct slice name)
{
    const struct pb_node *found = items_find(work, scope->messages, name);
    for (size_t dot = 0; !found && dot < name.n && work_goes_on(work); dot++) {
        const struct pb_node *outer = name.p[dot] == '.' ? items_find(work, scope->messages, slice_make(name.p, dot)) : NULL;
        if (outer) found = pb_message_within(work, outer, slice_make(name.p + dot + 1, name.n - dot - 1));
    }
    return found;
}

const struct pb_node *pb_message_by_full_name(struct work *work, const struct pb_node *file, struct slice name)
{
    size_t package = file->name.n;
    if (package == 0) return pb_message_within(work, file, name);
    if (name.n <= package || name.p[package] != '.' || !work_same(work, slice_make(name.p, package), file->name)) return NULL;
    return pb_message_within(work, file, slice_make(name.p + package + 1, name.n - package - 1));
}

const struct pb_node *pb_message_of_url(struct value_codec *codec, struct slice url)
{
    size_t start = url.n;
    while (start > 0 && url.p[start - 1] != '/') start--;
    if (start == 0) return NULL;
    ITEMS_FOR_EACH (&codec->work, ((const struct pb_node *)codec->parsed)->files, const struct pb_node, file) {
        const struct pb_node *message = pb_message_by_full_name(&codec->work, file, slice_make(url.p + start, url.n - start));
        if (message) return message;
    }
    return NULL;
}

static void pb_list_unknown_types(struct value_codec *codec, const struct pb_node *scope)
{
    ITEMS_FOR_EACH (&codec->work, scope->fields, const struct pb_node, field) {
        if (!field->type.scalar && !field->type.target)
            value_note_unchecked(codec, "the type", field->type.name, "neither the schema nor its references define it");
    }
    ITEMS_FOR_EACH (&codec->work, scope->messages, const struct pb_node, message) pb_list_unknown_types(codec, message);
}

/* A stored schema may use a type that nothing defines. A check takes any value for such a field, but it cannot be printed. */
void protobuf_list_unchecked(struct value_codec *codec)
{
    ITEMS_FOR_EACH (&codec->work, ((const struct pb_node *)codec->parsed)->files, const struct pb_node, file)
        pb_list_unknown_types(codec, file);
}
