/* The types of a JSON Schema, and its values by those types.
 *
 * A schema allows more than its type can hold: members that it does not declare, integers of any size, a "date-time" that is none. Such
 * parts of a value go into its rest, which has the shape of the value. */
#include "broker/registry/formats/json_schema_value_internal.h"
#include "broker/registry/formats/value_type_internal.h"

#include <math.h>

#define INDIRECTIONS_MAX 32 /* references and combinations between a part and its type */

/* ---- types ---- */

static const struct value_type *js_derive_type(struct type_builder *builder, const void *part);

static bool js_is_null_schema(struct work *work, const struct tree *json)
{
    return tree_is(json, TREE_OBJECT) && slice_equal_str(tree_get_string(work, json, "type"), "null");
}

/* The one element of a list of schemas, or of names of types, that is not null. NULL if there are more or fewer. */
static const struct tree *js_only_choice(struct work *work, const struct tree *choices)
{
    const struct tree *only = NULL;
    if (!tree_is(choices, TREE_ARRAY)) return NULL;
    ITEMS_FOR_EACH (work, choices->items, const struct tree, choice) {
        if (js_is_null_schema(work, choice) || (choice->kind == TREE_STRING && slice_equal_str(choice->text, "null"))) continue;
        if (only) return NULL;
        only = choice;
    }
    return only;
}

/* Follows what only points to another schema. NULL if that leads to no object. */
static const struct tree *js_resolve_part(struct work *work, const struct tree *json)
{
    static const char *const combinations[] = {"oneOf", "anyOf", "allOf", NULL};
    for (int i = 0; tree_is(json, TREE_OBJECT) && i < INDIRECTIONS_MAX; i++) {
        const struct tree *reference = tree_get(work, json, "$ref"), *next = reference ? reference->target : NULL;
        for (const char *const *word = combinations; !next && *word; word++) next = js_only_choice(work, tree_get(work, json, *word));
        if (!next || tree_get(work, json, "properties")) return json;
        json = next;
    }
    return NULL;
}

/* The name of its only type beside null; null if it has several. */
static struct slice js_type_name(struct work *work, const struct tree *json)
{
    const struct tree *type = tree_get(work, json, "type"), *values = tree_get(work, json, "enum");
    if (tree_is(type, TREE_ARRAY)) type = js_only_choice(work, type);
    if (tree_is(type, TREE_STRING)) return type->text;
    if (tree_get(work, json, "type")) return SLICE_NULL;
    if (tree_get(work, json, "properties") || tree_get(work, json, "allOf")) return SLICE_LITERAL("object");
    if (tree_is(tree_get(work, json, "const"), TREE_STRING)) return SLICE_LITERAL("string");
    if (!tree_is(values, TREE_ARRAY)) return SLICE_NULL;
    ITEMS_FOR_EACH (work, values->items, const struct tree, value) {
        if (value->kind != TREE_STRING && value->kind != TREE_NULL) return SLICE_NULL;
    }
    return SLICE_LITERAL("string");
}

/* Also those of the schemas that it extends. `budget` bounds the walk, because references may form a circle. */
static void js_collect_properties(struct work *work, const struct tree *json, int *budget, struct items *properties)
{
    if (!tree_is(json, TREE_OBJECT) || (*budget)-- <= 0) return;
    const struct tree *own = tree_get(work, json, "properties"), *parts = tree_get(work, json, "allOf");
    const struct tree *reference = tree_get(work, json, "$ref");
    if (reference) js_collect_properties(work, reference->target, budget, properties);
    if (tree_is(parts, TREE_ARRAY)) {
        ITEMS_FOR_EACH (work, parts->items, const struct tree, part) js_collect_properties(work, part, budget, properties);
    }
    if (!tree_is(own, TREE_OBJECT)) return;
    uint32_t inherited = properties->count;
    ITEMS_FOR_EACH (work, own->items, struct tree, property) {
        bool is_new = properties->count <= TYPE_FIELDS_MAX && js_find_surrogate(property->name) == property->name.n;
        for (uint32_t i = 0; is_new && i < inherited; i++)
            is_new = !work_same(work, ((struct tree *)properties->at[i])->name, property->name);
        if (is_new) items_add(work, properties, property);
    }
}

static const struct value_type *js_derive_container(struct type_builder *builder, const struct tree *json, enum type_kind kind,
                                                    const struct tree *element)
{
    bool is_map = kind == TYPE_MAP;
    struct value_type *type = tree_is(element, TREE_OBJECT) ? type_open(builder, json, kind, is_map ? 2 : 1) : NULL;
    if (!type) return type_json(builder);
    type->fields[is_map].type = js_derive_type(builder, element);
    return type_close(builder, type);
}

static const struct value_type *js_derive_object(struct type_builder *builder, const struct tree *json)
{
    struct items properties = {0};
    js_collect_properties(builder->work, json, &(int){INDIRECTIONS_MAX}, &properties);
    if (properties.count == 0) return js_derive_container(builder, json, TYPE_MAP, tree_get(builder->work, json, "additionalProperties"));
    struct value_type *type = type_open(builder, json, TYPE_STRUCT, properties.count);
    if (!type) return type_json(builder);
    for (uint32_t i = 0; i < properties.count; i++) {
        const struct tree *property = properties.at[i];
        type->fields[i] = (struct type_field){.name = property->name, .type = js_derive_type(builder, property)};
    }
    return type_close(builder, type);
}

static const struct value_type *js_derive_logical(struct type_builder *builder, const struct tree *json, enum type_kind plain)
{
    const struct value_type *type = type_of_logical_name(builder, tree_get_string(builder->work, json, "format"), plain);
    struct slice title = tree_get_string(builder->work, json, "title");
    if (!type && title.p && memchr(title.p, '.', title.n)) type = type_of_logical_name(builder, title, plain); /* Connect's name */
    return type ? type : type_simple(builder, plain, CONVERT_NOTHING);
}

static const struct value_type *js_derive_type(struct type_builder *builder, const void *part)
{
    const struct tree *json = js_resolve_part(builder->work, part);
    struct slice name = json ? js_type_name(builder->work, json) : SLICE_NULL;
    if (slice_equal_str(name, "object")) return js_derive_object(builder, json);
    if (slice_equal_str(name, "array") && !tree_get(builder->work, json, "prefixItems"))
        return js_derive_container(builder, json, TYPE_LIST, tree_get(builder->work, json, "items"));
    if (slice_equal_str(name, "string")) return js_derive_logical(builder, json, TYPE_STRING);
    if (slice_equal_str(name, "integer")) return js_derive_logical(builder, json, TYPE_LONG);
    if (slice_equal_str(name, "number")) return type_simple(builder, TYPE_DOUBLE, CONVERT_NOTHING);
    if (slice_equal_str(name, "boolean")) return type_simple(builder, TYPE_BOOLEAN, CONVERT_NOTHING);
    return type_json(builder);
}

/* ---- values ---- */

static const struct tree *js_take_datum(struct value_codec *codec, const struct tree *json, const struct value_type *type,
                                        struct datum *datum);

static void js_add_to_rest(struct work *work, struct tree **rest, struct slice name, const struct tree *part)
{
    if (!part) return;
    if (!*rest) *rest = tree_new(work, TREE_OBJECT, SLICE_NULL);
    tree_put(work, *rest, name, part);
}

static const struct tree *js_take_struct(struct value_codec *codec, const struct tree *json, const struct value_type *type,
                                         struct datum *datum)
{
    struct tree *rest = NULL;
    uint32_t next = 0;
    datum_begin_struct(codec, type, datum);
    ITEMS_FOR_EACH (&codec->work, json->items, const struct tree, member) {
        /* Most values have their members in the order of the schema. */
        bool is_next = next < type->field_count && slice_equal(type->fields[next].name, member->name);
        const struct type_field *field = is_next ? &type->fields[next] : type_field_named(type, member->name);
        if (!is_next) work_spend(&codec->work, type->field_count / 4);
        if (field) next = (uint32_t)(field - type->fields) + 1;
        js_add_to_rest(&codec->work, &rest, member->name,
                       field ? js_take_datum(codec, member, field->type, &datum->items[next - 1]) : member);
    }
    return rest;
}

static const struct tree *js_take_map(struct value_codec *codec, const struct tree *json, const struct value_type *type,
                                      struct datum *datum)
{
    struct tree *rest = NULL;
    *datum = (struct datum){.is_present = true};
    ITEMS_FOR_EACH (&codec->work, json->items, const struct tree, member) {
        struct datum *entry = js_find_surrogate(member->name) == member->name.n ? datum_add_item(codec, type, datum) : NULL;
        if (entry) entry[0] = datum_of_bytes(member->name);
        js_add_to_rest(&codec->work, &rest, member->name, entry ? js_take_datum(codec, member, type->fields[1].type, &entry[1]) : member);
    }
    return rest;
}

/* The rest has null for each element that has none, up to the last one that has. */
static const struct tree *js_take_list(struct value_codec *codec, const struct tree *json, const struct value_type *type,
                                       struct datum *datum)
{
    struct work *work = &codec->work;
    struct tree *rest = NULL;
    *datum = (struct datum){.is_present = true};
    ITEMS_FOR_EACH (work, json->items, const struct tree, element) {
        const struct tree *part = js_take_datum(codec, element, type->fields->type, datum_add_item(codec, type, datum));
        if (!part) continue;
        if (!rest) rest = tree_new(work, TREE_ARRAY, SLICE_NULL);
        while (rest->items.count < element_at && work_goes_on(work))
            items_add(work, &rest->items, tree_new(work, TREE_NULL, SLICE_LITERAL("null")));
        tree_put(work, rest, SLICE_NULL, part);
    }
    return rest;
}

static bool js_convert_single(struct value_codec *codec, const struct tree *json, const struct value_type *type, struct datum *datum)
{
    struct decimal number;
    uint64_t bits = 0;
    if (type->conversion == CONVERT_TIME_TEXT) return json->kind == TREE_STRING && datum_convert_time_text(json->text, datum);
    if (type->kind == TYPE_STRING && type->conversion == CONVERT_NOTHING) {
        *datum = datum_of_bytes(json->text);
        return json->kind == TREE_STRING && js_find_surrogate(json->text) == json->text.n;
    }
    if (type->kind == TYPE_BOOLEAN) {
        *datum = datum_of_integer(slice_equal_str(json->text, "true"));
        return json->kind == TREE_BOOLEAN;
    }
    if (!tree_is_number(json) || type_is_nested(type->kind)) return false;
    if (type->kind == TYPE_DOUBLE) {
        *datum = (struct datum){.is_present = true, .real = tree_double(&codec->work, json)};
        return isfinite(datum->real);
    }
    return decimal_parse(json->text, &number) && decimal_to_integer(&number, 64, true, &bits) &&
           datum_convert_integer(codec, type, (int64_t)bits, datum);
}

/* Returns the part of the value that the type cannot hold, or NULL. */
static const struct tree *js_take_datum(struct value_codec *codec, const struct tree *json, const struct value_type *type,
                                        struct datum *datum)
{
    if (json->kind == TREE_NULL) return NULL;
    if (type->kind == TYPE_STRUCT && json->kind == TREE_OBJECT) return js_take_struct(codec, json, type, datum);
    if (type->kind == TYPE_MAP && json->kind == TREE_OBJECT) return js_take_map(codec, json, type, datum);
    if (type->kind == TYPE_LIST && json->kind == TREE_ARRAY) return js_take_list(codec, json, type, datum);
    if (type->conversion == CONVERT_TO_JSON) {
        datum_begin_printing(codec);
        js_print_value(codec, json);
        *datum = datum_end_printing(codec);
        return NULL;
    }
    if (js_convert_single(codec, json, type, datum)) return NULL;
    *datum = (struct datum){0};
    return json;
}

bool json_schema_read_typed(struct value_codec *codec, const struct value_frame *frame, bool reads, struct typed_value *out)
{
    if (!type_of_root(codec, ((const struct js_node *)codec->parsed)->json, js_derive_type, out)) return false;
    if (!reads) return true;
    out->json = frame->data;
    const struct tree *json = js_read_tree(codec, frame);
    const struct tree *rest = json ? js_take_datum(codec, json, out->type, &out->datum) : NULL;
    if (rest && !codec->work.failed) {
        datum_begin_printing(codec);
        js_print_value(codec, rest);
        out->rest = datum_end_printing(codec).bytes;
    }
    return json != NULL;
}
