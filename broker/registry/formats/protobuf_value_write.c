/* Writes JSON in Protobuf's wire format, by Protobuf's JSON mapping. Fields are written in the order of their numbers. */
#include "broker/registry/formats/protobuf_value_internal.h"

#include "common/base64.h"
#include "common/str.h"

/* A member of a JSON object, with its field. */
struct pb_member {
    struct pb_field *field;
    const struct tree *json;
};

static bool pb_write_message(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json);

void pb_put_tag(struct value_codec *codec, const struct pb_field *field, unsigned wire)
{
    value_put_varint(codec, (uint64_t)field->number << 3 | wire);
}

void pb_put_sized(struct value_codec *codec, struct slice bytes)
{
    value_put_varint(codec, bytes.n);
    value_put(codec, bytes);
}

void pb_insert_length(struct value_codec *codec, size_t start)
{
    uint8_t length[10];
    size_t size = writer_size(&codec->out) - start, length_size = uvarint_size(size);
    work_spend(&codec->work, size / 64);
    value_put_varint(codec, size);
    if (codec->work.failed) return;
    uint8_t *content = codec->out.buf->data + start;
    memcpy(length, content + size, length_size);
    memmove(content + length_size, content, size);
    memcpy(content, length, length_size);
}

/* Either alphabet, with or without padding. Bits behind the last byte are ignored, as in Protobuf's libraries. Null if it is not base64. */
static struct slice pb_bytes_of_json(struct value_codec *codec, const struct tree *json)
{
    if (json->kind != TREE_STRING) return SLICE_NULL;
    size_t count = json->text.n;
    while (count > 0 && json->text.p[count - 1] == '=') count--;
    size_t whole = (count + 3) / 4 * 4;
    uint8_t *digits = memset(work_alloc(&codec->work, whole), 'A', whole);
    for (size_t i = 0; i < count; i++) digits[i] = (uint8_t)(json->text.p[i] == '+' ? '-' : json->text.p[i] == '/' ? '_' : json->text.p[i]);
    struct slice bytes = base64_decode(&codec->work.arena, BASE64_URL, slice_make(digits, whole));
    return bytes.p && count % 4 != 1 ? slice_make(bytes.p, count * 3 / 4) : SLICE_NULL;
}

static bool pb_parse_integer(const struct pb_field *field, const struct tree *json, uint64_t *bits)
{
    struct decimal number;
    return (tree_is_number(json) || json->kind == TREE_STRING) && decimal_parse(json->text, &number) &&
           decimal_to_integer(&number, pb_scalars[field->type].bits, pb_scalars[field->type].is_signed, bits);
}

static bool pb_write_enum(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    const struct pb_plan *plan = pb_plan_of_field(codec, field);
    if (!plan) return false;
    const struct pb_node *constant = json->kind == TREE_STRING ? items_find(&codec->work, plan->by_name, json->text) : NULL;
    uint64_t number = constant ? (uint64_t)constant->number : 0;
    if (!constant && !(plan->form == PB_FORM_NULL && json->kind == TREE_NULL) && !pb_parse_integer(field, json, &number))
        return value_expected(codec, (const char *)work_printf(&codec->work, "a value of %.*s", BRIEF(plan->node->full_name)).p, json);
    value_put_varint(codec, number);
    return true;
}

static bool pb_write_scalar(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    const struct pb_scalar *scalar = &pb_scalars[field->type];
    uint64_t bits = slice_equal_str(json->text, "true");
    if (field->type == PB_TYPE_ENUM) return pb_write_enum(codec, field, json);
    if (scalar->wire == WIRE_BYTES) {
        struct slice bytes = field->type == PB_TYPE_BYTES ? pb_bytes_of_json(codec, json)
                             : json->kind == TREE_STRING  ? json->text
                                                          : SLICE_NULL;
        pb_put_sized(codec, bytes);
        return bytes.p || value_expected(codec, field->type == PB_TYPE_BYTES ? "bytes in base64" : "a string", json);
    }
    bool fits = field->type == PB_TYPE_BOOL ? json->kind == TREE_BOOLEAN
                : scalar->bits              ? pb_parse_integer(field, json, &bits)
                                            : value_parse_real(codec, json, pb_fixed_size(scalar->wire), true, &bits);
    if (!fits)
        return value_expected(codec, (const char *)work_printf(&codec->work, "a value of the type %s", pb_scalar_names[field->type]).p,
                              json);
    if (scalar->wire == WIRE_VARINT)
        value_put_varint(codec, scalar->is_zigzag ? value_zigzag((int64_t)bits) : bits);
    else
        value_put_little_endian(codec, bits, pb_fixed_size(scalar->wire));
    return true;
}

static bool pb_is_all_zero(struct slice written, size_t start)
{
    while (start < written.n && written.p[start] == 0) start++;
    return start == written.n;
}

/* One value with its tag. */
static bool pb_write_single(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    size_t before = writer_size(&codec->out);
    pb_put_tag(codec, field, pb_scalars[field->type].wire);
    size_t start = writer_size(&codec->out);
    if (field->type != PB_TYPE_MESSAGE && field->type != PB_TYPE_GROUP && field->type != 0) {
        if (!pb_write_scalar(codec, field, json)) return false;
        if (!field->has_presence && pb_is_all_zero(writer_slice(&codec->out), start)) value_truncate(codec, before);
        return true;
    }
    const struct pb_plan *plan = pb_plan_of_field(codec, field);
    if (!plan || !pb_write_message(codec, plan, json)) return false;
    if (field->type == PB_TYPE_GROUP)
        pb_put_tag(codec, field, WIRE_GROUP_END);
    else
        pb_insert_length(codec, start);
    return true;
}

static bool pb_write_entry(struct value_codec *codec, const struct pb_field *map, const struct tree *member)
{
    struct pb_field *key = &map->plan->fields[0], *value = &map->plan->fields[1];
    bool is_flag = key->type == PB_TYPE_BOOL && (slice_equal_str(member->name, "true") || slice_equal_str(member->name, "false"));
    value_at_name(codec, member->name);
    pb_put_tag(codec, map, WIRE_BYTES);
    size_t start = writer_size(&codec->out);
    if (!pb_write_single(codec, key, &(struct tree){.kind = is_flag ? TREE_BOOLEAN : TREE_STRING, .text = member->name})) return false;
    if (!pb_write_single(codec, value, member)) return false;
    pb_insert_length(codec, start);
    return true;
}

static bool pb_write_elements(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    bool is_packed = field->is_packed && json->items.count > 0;
    if (is_packed) pb_put_tag(codec, field, WIRE_BYTES);
    size_t start = writer_size(&codec->out);
    ITEMS_FOR_EACH (&codec->work, json->items, const struct tree, element) {
        value_at_index(codec, element_at);
        if (!(field->is_map ? pb_write_entry(codec, field, element)
                            : (is_packed ? pb_write_scalar : pb_write_single)(codec, field, element)))
            return false;
    }
    if (is_packed) pb_insert_length(codec, start);
    return true;
}

static bool pb_write_field(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    if (!field->is_repeated) return pb_write_single(codec, field, json);
    if (json->kind != (field->is_map ? TREE_OBJECT : TREE_ARRAY))
        return value_expected(codec, field->is_map ? "an object" : "an array", json);
    return value_enter(codec) && value_leave(codec, pb_write_elements(codec, field, json));
}

/* A null leaves a field unset, unless null is a value of its type. */
static bool pb_is_unset(struct value_codec *codec, struct pb_field *field, const struct tree *json)
{
    if (json->kind != TREE_NULL) return false;
    const struct pb_plan *plan = field->target && !field->is_repeated ? pb_plan_of_field(codec, field) : NULL;
    return !plan || (plan->form != PB_FORM_VALUE && plan->form != PB_FORM_NULL);
}

static int pb_order_of_members(const void *a, const void *b)
{
    const struct pb_field *one = ((const struct pb_member *)a)->field, *other = ((const struct pb_member *)b)->field;
    return (one > other) - (one < other);
}

static bool pb_check_oneofs(struct value_codec *codec, const struct pb_plan *plan, struct items members)
{
    ITEMS_FOR_EACH (&codec->work, members, const struct pb_member, member) {
        if (member->field->oneof >= 0) plan->choices[member->field->oneof].field = member->field;
    }
    ITEMS_FOR_EACH (&codec->work, members, const struct pb_member, member) {
        const struct pb_field *chosen = member->field->oneof >= 0 ? plan->choices[member->field->oneof].field : member->field;
        value_at_name(codec, member->json->name);
        if (chosen != member->field) return value_refuse(codec, "it is in a oneof with %.*s: give only one of them", BRIEF(chosen->name));
    }
    return true;
}

/* The object of an Any also has the member "@type". */
static bool pb_write_members(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json, bool is_in_any)
{
    struct work *work = &codec->work;
    struct items members = {0};
    ITEMS_FOR_EACH (work, json->items, const struct tree, given) {
        if (is_in_any && slice_equal_str(given->name, "@type")) continue;
        const struct pb_field_name *name = items_find(work, plan->by_name, given->name);
        value_at_name(codec, given->name);
        if (!name) return value_refuse(codec, "the message %.*s has no such field", BRIEF(plan->node->full_name));
        if (pb_is_unset(codec, name->field, given)) continue;
        struct pb_member *member = WORK_NEW(work, struct pb_member);
        *member = (struct pb_member){name->field, given};
        items_add(work, &members, member);
    }
    if (!pb_check_oneofs(codec, plan, members)) return false;
    members = items_sorted(work, members, pb_order_of_members);
    ITEMS_FOR_EACH (work, members, const struct pb_member, member) {
        value_at_name(codec, member->json->name);
        if (member_at > 0 && pb_order_of_members(member, members.at[member_at - 1]) == 0)
            return value_refuse(codec, "it is given twice, under both of its names");
        if (!pb_write_field(codec, member->field, member->json)) return false;
    }
    return true;
}

/* ---- well-known types ---- */

static bool pb_write_any(struct value_codec *codec, const struct pb_plan *any, const struct tree *json, const struct tree *url)
{
    const struct pb_node *message = url->kind == TREE_STRING ? pb_message_of_url(codec, url->text) : NULL;
    value_at_name(codec, url->name);
    if (!message) return value_expected(codec, "the URL of a message that the schema or its references define", url);
    const struct pb_plan *plan = pb_plan_of(codec, message);
    const struct tree *value = tree_get(&codec->work, json, "value");
    if (!plan || !pb_write_single(codec, &any->fields[0], url)) return false;
    if (plan->form != PB_FORM_USUAL && (!value || json->items.count != 2))
        return value_refuse(codec, "this type needs one more member, \"value\"");
    size_t before = writer_size(&codec->out);
    pb_put_tag(codec, &any->fields[1], WIRE_BYTES);
    size_t start = writer_size(&codec->out);
    value_at_name(codec, SLICE_LITERAL("value"));
    if (!(plan->form == PB_FORM_USUAL ? pb_write_members(codec, plan, json, true) : pb_write_message(codec, plan, value))) return false;
    if (writer_size(&codec->out) == start)
        value_truncate(codec, before);
    else
        pb_insert_length(codec, start);
    return true;
}

static bool pb_write_time(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json)
{
    struct pb_time time = {0};
    bool is_duration = plan->form == PB_FORM_DURATION;
    if (json->kind != TREE_STRING || !(is_duration ? pb_parse_duration : pb_parse_timestamp)(json->text, &time))
        return value_expected(codec, is_duration ? "a duration such as \"1.5s\"" : "a time such as \"2030-01-31T12:00:00Z\"", json);
    const int64_t numbers[] = {time.seconds, time.nanos};
    for (size_t i = 0; i < 2; i++) {
        if (numbers[i] == 0) continue;
        pb_put_tag(codec, &plan->fields[i], WIRE_VARINT);
        value_put_varint(codec, (uint64_t)numbers[i]);
    }
    return true;
}

static bool pb_write_field_mask(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json)
{
    if (json->kind != TREE_STRING || memchr(json->text.p, '_', json->text.n))
        return value_expected(codec, "a string of paths in lowerCamelCase", json);
    for (struct slice rest = json->text.n ? json->text : SLICE_NULL, path; !codec->work.failed && str_split(&rest, ',', &path);) {
        pb_put_tag(codec, plan->fields, WIRE_BYTES);
        pb_put_sized(codec, pb_snake_case(&codec->work, path));
    }
    return true;
}

/* As pb_print_well_known() prints it, a well-known type that is a string may also be an object with its fields. */
static bool pb_write_content(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json)
{
    static const uint8_t value_fields[] = {[TREE_NULL] = 0,    [TREE_INTEGER] = 1, [TREE_REAL] = 1, [TREE_STRING] = 2,
                                           [TREE_BOOLEAN] = 3, [TREE_OBJECT] = 4,  [TREE_ARRAY] = 5};
    if (plan->form == PB_FORM_ONLY_FIELD) return pb_write_field(codec, plan->fields, json);
    if (plan->form == PB_FORM_VALUE) return pb_write_field(codec, &plan->fields[value_fields[json->kind]], json);
    if (json->kind == TREE_OBJECT) {
        const struct tree *url = plan->form == PB_FORM_ANY ? tree_get(&codec->work, json, "@type") : NULL;
        return url ? pb_write_any(codec, plan, json, url) : pb_write_members(codec, plan, json, false);
    }
    if (plan->form == PB_FORM_DURATION || plan->form == PB_FORM_TIMESTAMP) return pb_write_time(codec, plan, json);
    if (plan->form == PB_FORM_FIELD_MASK) return pb_write_field_mask(codec, plan, json);
    struct slice bytes = plan->form == PB_FORM_OPAQUE ? pb_bytes_of_json(codec, json) : SLICE_NULL;
    value_put(codec, bytes);
    return bytes.p || value_expected(codec, plan->form == PB_FORM_OPAQUE ? "a message in base64" : "an object", json);
}

static bool pb_write_message(struct value_codec *codec, const struct pb_plan *plan, const struct tree *json)
{
    return value_enter(codec) && value_leave(codec, pb_write_content(codec, plan, json));
}

/* ---- the frame ---- */

static int64_t pb_index_of(struct work *work, const struct pb_node *message)
{
    int64_t index = 0;
    ITEMS_FOR_EACH (work, message->parent->children, const struct pb_node, sibling) {
        if (sibling == message) break;
        index += pb_is_indexed(sibling);
    }
    return index;
}

static void pb_put_indexes(struct value_codec *codec, const struct pb_node *message, int64_t depth)
{
    int64_t index = pb_index_of(&codec->work, message);
    bool is_outermost = message->parent->kind == PB_FILE, is_first_of_file = is_outermost && depth == 1 && index == 0;
    if (!is_outermost) pb_put_indexes(codec, message->parent, depth + 1);
    if (is_outermost && !is_first_of_file) value_put_varint(codec, value_zigzag(depth));
    value_put_varint(codec, value_zigzag(index));
}

/* Returns NULL after a refusal that lists the outermost messages. */
static const struct pb_node *pb_choose_message(struct value_codec *codec, struct slice name)
{
    struct work *work = &codec->work;
    const struct pb_node *file = codec->parsed, *message = pb_message_by_full_name(work, file, name);
    if (!message) message = pb_message_within(work, file, name);
    const struct pb_node *outer = message;
    while (outer && pb_is_indexed(outer)) outer = outer->parent;
    if (outer == file) return message;
    struct text names = {.work = work};
    ITEMS_FOR_EACH (work, file->children, const struct pb_node, child) {
        if (pb_is_indexed(child) && !name.p) return child;
        if (pb_is_indexed(child)) text_add(&names, work_printf(work, "%s%.*s", names.n ? ", " : "", BRIEF(child->name)));
    }
    if (names.n == 0) (void)value_refuse(codec, "the schema has no messages");
    if (names.n > 0) (void)value_refuse(codec, "the schema has no message %.*s; it has %.*s", BRIEF(name), BRIEF(text_slice(&names)));
    return NULL;
}

const struct pb_plan *pb_begin_record(struct value_codec *codec, struct slice message_name)
{
    const struct pb_node *message = pb_choose_message(codec, message_name);
    if (!message) return NULL;
    pb_put_indexes(codec, message, 1);
    return pb_plan_of(codec, message);
}

/* Reading the result finds what only a check knows, such as a missing required field. */
bool protobuf_write_value(struct value_codec *codec, struct slice message_name, const struct tree *json)
{
    size_t start = writer_size(&codec->out);
    const struct pb_plan *plan = pb_begin_record(codec, message_name);
    if (!plan || !pb_write_message(codec, plan, json)) return false;
    struct slice written = writer_slice(&codec->out);
    codec->prints = false;
    return protobuf_read_value(codec, &(struct value_frame){.data = slice_make(written.p + start, written.n - start)});
}
