/* From Avro's types back to JSON. A named type is written out where it is met first, unless a reference defines it.
 * The identity also sorts aliases, properties and the members of values. The normalized form does that, drops empty docs, and writes
 * the defaults of real numbers as such. */
#include "broker/registry/formats/avro_internal.h"
#include "common/array.h"

struct avro_printer {
    struct work *work;
    bool normalize, sort;
    struct map *written;
    struct items referenced;
};

static void avro_put(const struct avro_printer *p, struct tree *object, const char *name, const struct tree *value)
{
    tree_put(p->work, object, slice_str(name), value);
}

static void avro_put_string(const struct avro_printer *p, struct tree *object, const char *name, struct slice text)
{
    if (text.p) avro_put(p, object, name, &(struct tree){.kind = TREE_STRING, .text = text});
}

/* Leaves the namespace out where a reader would add it again. */
static struct tree *avro_name_within(struct work *work, struct slice name, struct slice space)
{
    struct slice simple = name_last_part(name);
    work_spend(work, name.n / 8);
    bool is_near = space.n > 0 && work_same(work, name_scope(name), space) && word_index(avro_kind_names, simple) < 0;
    return tree_new(work, TREE_STRING, is_near ? simple : name);
}

static struct tree *avro_names(struct work *work, struct items names, struct slice space)
{
    struct tree *list = tree_new(work, TREE_ARRAY, SLICE_NULL);
    ITEMS_FOR_EACH (work, names, const struct slice, name) items_add(work, &list->items, avro_name_within(work, *name, space));
    return list;
}

static void avro_put_aliases(const struct avro_printer *p, struct tree *object, struct items aliases, struct slice space)
{
    if (aliases.count) avro_put(p, object, "aliases", avro_names(p->work, p->sort ? items_by_name(p->work, aliases) : aliases, space));
}

static bool avro_is_decimal(struct work *work, const struct avro_type *type, struct items properties, int64_t *scale)
{
    const double log10_of_2 = 0.30102999566398120;
    int64_t precision, most = type->kind == AVRO_BYTES ? INT32_MAX : (int64_t)(log10_of_2 * (double)(8 * type->size - 1));
    const struct tree *given = items_find(work, properties, SLICE_LITERAL("scale"));
    return tree_integer(items_find(work, properties, SLICE_LITERAL("precision")), 1, most, &precision) &&
           (!given || tree_integer(given, 0, precision, scale));
}

/* How many of logicalType, precision and scale lead the normalized properties: none unless the logical type is a valid one. */
static size_t avro_leading_properties(struct work *work, const struct avro_type *type, struct items properties)
{
    static const struct {
        const char *name;
        enum avro_kind kind;
        int64_t size;
    } logical[] = {
        {"date", AVRO_INT, 0},
        {"time-millis", AVRO_INT, 0},
        {"time-micros", AVRO_LONG, 0},
        {"timestamp-millis", AVRO_LONG, 0},
        {"timestamp-micros", AVRO_LONG, 0},
        {"timestamp-nanos", AVRO_LONG, 0},
        {"local-timestamp-millis", AVRO_LONG, 0},
        {"local-timestamp-micros", AVRO_LONG, 0},
        {"local-timestamp-nanos", AVRO_LONG, 0},
        {"big-decimal", AVRO_BYTES, 0},
        {"uuid", AVRO_STRING, 0},
        {"uuid", AVRO_FIXED, 16},
        {"duration", AVRO_FIXED, 12},
    };
    const struct tree *name = items_find(work, properties, SLICE_LITERAL("logicalType"));
    if (!type || !name) return 0;
    int64_t scale = 0;
    if (slice_equal_str(name->text, "decimal")) return !avro_is_decimal(work, type, properties, &scale) ? 0 : scale ? 3 : 2;
    for (size_t i = 0; i < ARRAY_COUNT(logical); i++) {
        if (slice_equal_str(name->text, logical[i].name) && type->kind == logical[i].kind && type->size == logical[i].size) return 1;
    }
    return 0;
}

/* `type` is NULL for the properties of a field. */
static void avro_put_properties(const struct avro_printer *p, struct tree *object, struct items properties, const struct avro_type *type)
{
    static const char *const leading[] = {"logicalType", "precision", "scale", NULL};
    if (!p->sort) {
        ITEMS_FOR_EACH (p->work, properties, struct tree, property) items_add(p->work, &object->items, property);
        return;
    }
    struct items sorted = items_by_name(p->work, properties);
    size_t count = avro_leading_properties(p->work, type, sorted);
    for (size_t i = 0; i < count; i++) items_add(p->work, &object->items, items_find(p->work, sorted, slice_str(leading[i])));
    ITEMS_FOR_EACH (p->work, sorted, const struct tree, property) {
        int index = word_index(leading, property->name);
        if (index < 0 || (size_t)index >= count) items_add(p->work, &object->items, tree_sorted(p->work, property));
    }
}

static const struct tree *avro_normal_value(struct work *work, const struct tree *value, const struct avro_type *type)
{
    if (type && type->kind == AVRO_UNION) type = type->members.count ? type->members.at[0] : NULL;
    if (type && (type->kind == AVRO_FLOAT || type->kind == AVRO_DOUBLE) && tree_is_number(value)) {
        const struct tree *real = tree_new_real(work, tree_double(work, value), type->kind == AVRO_FLOAT);
        return real->kind == TREE_REAL ? real : value;
    }
    struct tree *copy = tree_new(work, value->kind, value->text);
    struct items parts = value->kind == TREE_OBJECT ? value->by_name : value->items;
    ITEMS_FOR_EACH (work, parts, const struct tree, part) {
        const struct avro_field *field = type && type->kind == AVRO_RECORD ? items_find(work, type->by_name, part->name) : NULL;
        tree_put(work, copy, part->name, avro_normal_value(work, part, field ? field->type : type ? type->element : NULL));
    }
    return copy;
}

static struct tree *avro_type_tree(const struct avro_printer *p, struct avro_type *type, struct slice space);

static struct tree *avro_field_tree(const struct avro_printer *p, const struct avro_field *field, struct slice space)
{
    struct tree *object = tree_new(p->work, TREE_OBJECT, SLICE_NULL);
    avro_put_string(p, object, "name", field->name);
    avro_put(p, object, "type", avro_type_tree(p, field->type, space));
    avro_put_string(p, object, "doc", field->doc);
    if (field->initial)
        avro_put(p, object, "default",
                 p->sort ? avro_normal_value(p->work, field->initial, p->normalize ? field->type : NULL) : field->initial);
    avro_put_string(p, object, "order", slice_str(field->order));
    avro_put_aliases(p, object, field->aliases, SLICE_NULL);
    avro_put_properties(p, object, field->properties, NULL);
    return object;
}

static void avro_put_definition(const struct avro_printer *p, struct tree *object, const struct avro_type *type, struct slice space)
{
    struct work *work = p->work;
    avro_put_string(p, object, "name", type->simple_name);
    if (!work_same(work, type->space, space)) avro_put_string(p, object, "namespace", type->space);
    if (type->doc.n || !p->normalize) avro_put_string(p, object, "doc", type->doc);
    if (type->kind == AVRO_FIXED) avro_put(p, object, "size", tree_new(work, TREE_INTEGER, work_printf(work, "%d", (int)type->size)));
    if (type->kind == AVRO_ENUM) avro_put(p, object, "symbols", avro_names(work, type->members, SLICE_NULL));
    avro_put_string(p, object, "default", type->default_symbol);
    if (type->kind != AVRO_RECORD) return;
    struct tree *fields = tree_new(work, TREE_ARRAY, SLICE_NULL);
    ITEMS_FOR_EACH (work, type->members, const struct avro_field, field)
        items_add(work, &fields->items, avro_field_tree(p, field, type->space));
    avro_put(p, object, "fields", fields);
}

static struct tree *avro_type_tree(const struct avro_printer *p, struct avro_type *type, struct slice space)
{
    struct work *work = p->work;
    if (type->kind <= AVRO_STRING && type->properties.count == 0) return tree_new(work, TREE_STRING, type->name);
    if (avro_is_named(type)) {
        if (map_get(p->written, type->name) || items_find(work, p->referenced, type->name))
            return avro_name_within(work, type->name, space);
        map_put(p->written, type->name, type);
    }
    struct tree *tree = tree_new(work, type->kind == AVRO_UNION ? TREE_ARRAY : TREE_OBJECT, SLICE_NULL);
    if (!work_descend(work)) return tree;
    if (type->kind == AVRO_UNION) {
        ITEMS_FOR_EACH (work, type->members, struct avro_type, branch) items_add(work, &tree->items, avro_type_tree(p, branch, space));
    } else {
        avro_put_string(p, tree, "type", slice_str(type->is_error && !p->normalize ? "error" : avro_kind_names[type->kind]));
        if (type->element) avro_put(p, tree, type->kind == AVRO_MAP ? "values" : "items", avro_type_tree(p, type->element, space));
        if (avro_is_named(type)) avro_put_definition(p, tree, type, space);
        avro_put_properties(p, tree, type->properties, type);
        avro_put_aliases(p, tree, type->aliases, type->space);
    }
    work_ascend(work);
    return tree;
}

struct slice avro_print(struct work *work, const void *schema, enum schema_form form)
{
    const struct avro_schema *avro = schema;
    struct avro_printer p = {.work = work, .normalize = form == SCHEMA_NORMALIZED, .written = work_map(work)};
    p.sort = p.normalize || form == SCHEMA_IDENTITY;
    if (form != SCHEMA_RESOLVED && form != SCHEMA_IDENTITY) p.referenced = avro->referenced;
    return tree_print(work, avro_type_tree(&p, avro->root, SLICE_NULL));
}
