#include "broker/cli/tables/json_inference.h"

#include "broker/cli/reader/json_text.h"
#include "broker/registry/formats/value_type.h"
#include "broker/tables/format/table_json.h"
#include "common/array.h"
#include "common/str.h"

#define SHAPES_MAX 20000u

enum shape_kind { SHAPE_OBJECT, SHAPE_ARRAY, SHAPE_STRING, SHAPE_NUMBER, SHAPE_INTEGER, SHAPE_BOOLEAN, SHAPE_NULL, SHAPE_KINDS };
static const char *const SHAPE_NAMES[] = {"object", "array", "string", "number", "integer", "boolean", "null"};

void json_inference_init(struct json_inference *inference)
{
    *inference = (struct json_inference){0};
    arena_init(&inference->arena, SIZE_MAX);
    map_init(&inference->root.members, 0);
}

static void free_shape(struct json_shape *shape)
{
    MAP_FOR_EACH (&shape->members, struct json_shape, member) free_shape(member);
    if (shape->element) free_shape(shape->element);
    map_deinit(&shape->members);
}

void json_inference_deinit(struct json_inference *inference)
{
    free_shape(&inference->root);
    arena_deinit(&inference->arena);
}

static enum shape_kind kind_of_value(struct slice value)
{
    if (value.p[0] == '{') return SHAPE_OBJECT;
    if (value.p[0] == '[') return SHAPE_ARRAY;
    if (value.p[0] == '"') return SHAPE_STRING;
    if (value.p[0] == 'n') return SHAPE_NULL;
    if (value.p[0] == 't' || value.p[0] == 'f') return SHAPE_BOOLEAN;
    bool is_whole = !memchr(value.p, '.', value.n) && !memchr(value.p, 'e', value.n) && !memchr(value.p, 'E', value.n);
    return is_whole ? SHAPE_INTEGER : SHAPE_NUMBER;
}

/* NULL beyond the limits. `name` is null for the element of an array. */
static struct json_shape *find_inner_shape(struct json_inference *inference, struct json_shape *shape, struct slice name)
{
    struct json_shape *inner = name.p ? map_get(&shape->members, name) : shape->element;
    if (inner || inference->shape_count == SHAPES_MAX || map_count(&shape->members) > TYPE_FIELDS_MAX) return inner;
    inner = arena_alloc(&inference->arena, sizeof *inner);
    inner->name = arena_text(&inference->arena, name);
    map_init(&inner->members, 0);
    inference->shape_count++;
    if (name.p) map_put(&shape->members, slice_make(inner->name, name.n), inner);
    if (!name.p) shape->element = inner;
    return inner;
}

static void add_to_shape(struct json_inference *inference, struct json_shape *shape, struct slice value, unsigned depth)
{
    enum shape_kind kind = kind_of_value(value);
    struct writer name_text = {0};
    shape->kinds |= 1u << kind;
    if (kind == SHAPE_INTEGER) shape->has_wide_integer |= !str_parse_i64(value, &(int64_t){0});
    if (kind == SHAPE_STRING) shape->has_other_text |= !datum_convert_time_text(slice_make(value.p + 1, value.n - 2), &(struct datum){0});
    if (kind > SHAPE_ARRAY || depth == TYPE_DEPTH_MAX) return;
    struct json_items items = json_items_of(value);
    for (struct slice name, item; json_items_next(&items, &name, &item); writer_deinit(&name_text)) {
        if (name.p) json_text_unescape(name, &name_text);
        struct json_shape *inner = find_inner_shape(inference, shape, name.p ? writer_slice(&name_text) : SLICE_NULL);
        if (inner) add_to_shape(inference, inner, item, depth + 1);
    }
}

bool json_inference_add(struct json_inference *inference, struct slice text)
{
    text = json_text_trim(text);
    if (!json_text_is_value(text) || text.p[0] != '{') return false;
    add_to_shape(inference, &inference->root, text, 0);
    return true;
}

/* A place with several types, or with only nulls, allows anything, and becomes JSON text in the table. So does one with
 * integers beyond a long, such as unsigned ids, which a double would round. */
static json_t *describe_shape(const struct json_shape *shape, bool is_root)
{
    unsigned kinds = shape->kinds & ~(1u << SHAPE_NULL) & ~(shape->kinds & 1u << SHAPE_NUMBER ? 1u << SHAPE_INTEGER : 0);
    if (kinds == 0 || (kinds & (kinds - 1)) != 0) return doc_object();
    enum shape_kind kind = (enum shape_kind)__builtin_ctz(kinds);
    if (kind == SHAPE_INTEGER && shape->has_wide_integer) return doc_object();
    json_t *schema = table_json_make(is_root ? "{s:s}" : "{s:[s,s]}", "type", SHAPE_NAMES[kind], SHAPE_NAMES[SHAPE_NULL]);
    if (kind == SHAPE_STRING && !shape->has_other_text) doc_put_text(schema, "format", "date-time");
    if (kind == SHAPE_ARRAY && shape->element) doc_put(schema, "items", describe_shape(shape->element, false));
    if (kind != SHAPE_OBJECT || (!is_root && map_count(&shape->members) > INFERRED_MEMBERS_MAX)) return schema;
    MAP_FOR_EACH (&shape->members, const struct json_shape, member) {
        json_t *name = doc_string(slice_str(member->name));
        doc_put(table_json_ensure(schema, "properties", JSON_OBJECT), jansson()->json_string_value(name), describe_shape(member, false));
        doc_unref(name);
    }
    return schema;
}

json_t *json_inference_schema(const struct json_inference *inference, const char *title)
{
    json_t *schema = table_json_make("{s:s,s:s}", "$schema", "http://json-schema.org/draft-07/schema#", "title", title);
    json_t *root = describe_shape(&inference->root, true);
    doc_put_all(schema, root);
    doc_unref(root);
    return schema;
}
