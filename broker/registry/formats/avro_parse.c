/* From JSON to Avro's types. A name may be used before its definition, so each text takes two passes: the first builds the types, the
 * second links the names and checks what needs them linked. */
#include "broker/registry/formats/avro_internal.h"

#include <stdlib.h>
#include <strings.h>

const char *const avro_kind_names[] = {"null",  "boolean", "int",   "long",   "float", "double", "bytes", "string",
                                       "array", "map",     "union", "record", "enum",  "fixed",  NULL};

/* A use of a name that had no definition yet. */
struct avro_link {
    struct slice written, full;
    void *slot; /* the pointer to fill: a struct avro_type *, or a void * in a union's list */
};

struct avro_parser {
    struct work *work;
    bool is_new;
    struct map *named;
    struct avro_type *primitives[AVRO_STRING + 1];
    struct items links, unions, records, redefined; /* for the second pass */
    struct items own_records;
};

/* A stored schema may have any letters of Unicode. */
static void avro_check_name(const struct avro_parser *p, const char *what, struct slice name)
{
    bool ok = name.n > 0 && !(name.p[0] >= '0' && name.p[0] <= '9');
    for (size_t i = 0; ok && i < name.n; i++) {
        int c = name.p[i];
        ok = c == '_' || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c >= 0x80 && !p->is_new);
    }
    if (!ok) work_fail(p->work, "The %s \"%.*s\" is invalid: use letters, digits and '_', and no digit first", what, BRIEF(name));
}

static void avro_check_space(const struct avro_parser *p, struct slice space)
{
    for (struct slice rest = space; p->is_new && rest.n > 0;) {
        struct slice part = name_last_part(rest);
        avro_check_name(p, "part of a namespace", part);
        if (rest.n == part.n + 1) avro_check_name(p, "namespace", space);
        rest = name_scope(rest);
    }
}

static struct items avro_properties(struct work *work, const struct tree *json, const char *const *reserved)
{
    struct items properties = {0};
    ITEMS_FOR_EACH (work, json->items, struct tree, member) {
        if (word_index(reserved, member->name) < 0) items_add(work, &properties, member);
    }
    return properties;
}

static struct slice avro_full_alias(const struct avro_parser *p, struct slice alias, struct slice space)
{
    struct slice name = name_last_part(alias);
    if (p->is_new) avro_check_name(p, "alias", name);
    if (name.n == alias.n) return work_qualified(p->work, space, alias);
    return name_scope(alias).n == 0 && space.n == 0 ? name : alias;
}

/* Each alias once. `type` is NULL for a field, whose aliases have no namespace. */
static struct items avro_aliases(const struct avro_parser *p, const struct tree *json, const struct avro_type *type)
{
    struct items all = {0}, distinct = {0};
    const struct tree *list = tree_get(p->work, json, "aliases");
    if (!list) return all;
    struct slice owner = tree_get_string(p->work, json, "name");
    if (list->kind != TREE_ARRAY) work_fail(p->work, "The aliases of %.*s must be an array", BRIEF(owner));
    ITEMS_FOR_EACH (p->work, list->items, const struct tree, alias) {
        if (alias->kind != TREE_STRING) work_fail(p->work, "The aliases of %.*s must be strings", BRIEF(owner));
        items_add(p->work, &all, work_boxed(p->work, type ? avro_full_alias(p, alias->text, type->space) : alias->text));
    }
    struct items sorted = items_by_name(p->work, all);
    for (uint32_t i = sorted.count; i > 1; i--) {
        struct slice *later = sorted.at[i - 1], *earlier = sorted.at[i - 2];
        if (slice_equal(*later, *earlier)) *later = SLICE_NULL;
    }
    ITEMS_FOR_EACH (p->work, all, struct slice, alias) {
        if (alias->p) items_add(p->work, &distinct, alias);
    }
    return distinct;
}

static void avro_read_type(struct avro_parser *p, const struct tree *json, struct slice space, void *slot);

static const char *avro_read_order(struct work *work, const struct tree *order, struct slice field)
{
    static const char *const orders[] = {"ascending", "descending", "ignore"};
    if (!order) return NULL;
    for (size_t i = 0; order->kind == TREE_STRING && i < 3; i++) {
        size_t n = strlen(orders[i]);
        if (order->text.n == n && strncasecmp((const char *)order->text.p, orders[i], n) == 0) return i ? orders[i] : NULL;
    }
    work_fail(work, "The order of the field %.*s must be ascending, descending or ignore", BRIEF(field));
    return NULL;
}

/* JSON has no NaN and no infinity, so the default of a float or a double may be a string. */
static const struct tree *avro_real_of_string(struct work *work, const struct tree *string, struct slice field)
{
    static const char *const special[] = {"NaN", "Infinity", "+Infinity", "-Infinity", NULL};
    const char *text = (const char *)work_copy(work, string->text).p;
    char *end;
    double value = strtod(text, &end);
    bool is_number = strspn(text, "0123456789+-.eE") == string->text.n && end > text && *end == 0;
    if (!is_number && word_index(special, string->text) < 0) work_fail(work, "The default of the field %.*s is not a number", BRIEF(field));
    return tree_new_real(work, value, false);
}

static struct avro_field *avro_read_field(struct avro_parser *p, const struct tree *json, const struct avro_type *record)
{
    static const char *const reserved[] = {"name", "type", "doc", "default", "order", "aliases", NULL};
    struct work *work = p->work;
    struct avro_field *field = WORK_NEW(work, struct avro_field);
    field->name = tree_get_string(work, json, "name");
    if (!field->name.p) work_fail(work, "A field of the record %.*s has no name", BRIEF(record->name));
    avro_check_name(p, "field name", field->name);
    const struct tree *type = tree_get(work, json, "type");
    if (!type) work_fail(work, "The field %.*s of the record %.*s has no type", BRIEF(field->name), BRIEF(record->name));
    avro_read_type(p, type, record->space, &field->type);
    field->doc = tree_get_string(work, json, "doc");
    field->order = avro_read_order(work, tree_get(work, json, "order"), field->name);
    field->initial = tree_get(work, json, "default");
    if (tree_is(field->initial, TREE_STRING) && field->type && (field->type->kind == AVRO_FLOAT || field->type->kind == AVRO_DOUBLE)) {
        field->initial = avro_real_of_string(work, field->initial, field->name);
    }
    field->aliases = avro_aliases(p, json, NULL);
    field->properties = avro_properties(work, json, reserved);
    return field;
}

static void avro_read_members(struct avro_parser *p, const struct tree *json, struct avro_type *type)
{
    const char *key = type->kind == AVRO_RECORD ? "fields" : "symbols", *kind = avro_kind_names[type->kind];
    const struct tree *list = tree_get(p->work, json, key);
    if (!tree_is(list, TREE_ARRAY)) work_fail(p->work, "The %s %.*s needs an array \"%s\"", kind, BRIEF(type->name), key);
    if (!list) return;
    ITEMS_FOR_EACH (p->work, list->items, struct tree, member) {
        if (type->kind == AVRO_ENUM) {
            if (member->kind != TREE_STRING) work_fail(p->work, "The symbols of the enum %.*s must be strings", BRIEF(type->name));
            avro_check_name(p, "symbol", member->text);
        }
        items_add(p->work, &type->members, type->kind == AVRO_ENUM ? (void *)&member->text : avro_read_field(p, member, type));
    }
    type->by_name = items_by_name(p->work, type->members);
    const struct slice *twice = items_repeated(type->by_name);
    if (twice) work_fail(p->work, "The %s %.*s has two %s named %.*s", kind, BRIEF(type->name), key, BRIEF(*twice));
}

static bool avro_is_primitive(int kind) { return kind >= 0 && kind <= AVRO_STRING; }

static void avro_read_name(struct avro_parser *p, const struct tree *json, struct slice space, struct avro_type *type)
{
    struct slice name = tree_get_string(p->work, json, "name"), own_space = tree_get_string(p->work, json, "namespace");
    if (!name.p) work_fail(p->work, "A type of the kind %s needs a name", avro_kind_names[type->kind]);
    type->simple_name = name_last_part(name);
    type->space = type->simple_name.n < name.n ? name_scope(name) : own_space.p ? own_space : space;
    type->name = work_qualified(p->work, type->space, type->simple_name);
    avro_check_name(p, "name", type->simple_name);
    avro_check_space(p, type->space);
    if (avro_is_primitive(word_index(avro_kind_names, type->name))) work_fail(p->work, "%.*s is the name of a primitive type", BRIEF(name));
}

static void avro_read_named(struct avro_parser *p, const struct tree *json, struct slice space, struct avro_type *type)
{
    struct work *work = p->work;
    avro_read_name(p, json, space, type);
    type->doc = tree_get_string(work, json, "doc");
    type->aliases = avro_aliases(p, json, type);
    if (type->kind != AVRO_FIXED) {
        avro_read_members(p, json, type);
    } else if (!tree_integer(tree_get(work, json, "size"), 0, INT32_MAX - 8, &type->size)) {
        work_fail(work, "The fixed %.*s needs a size from 0 to %d", BRIEF(type->name), INT32_MAX - 8);
    }
    if (type->kind == AVRO_RECORD && p->is_new) items_add(work, &p->records, type);
    if (type->kind == AVRO_ENUM) type->default_symbol = tree_get_string(work, json, "default");
    if (type->default_symbol.p && !items_find(work, type->by_name, type->default_symbol)) {
        work_fail(work, "The default %.*s of the enum %.*s is none of its symbols", BRIEF(type->default_symbol), BRIEF(type->name));
    }
    if (work->failed) return;
    if (map_get(p->named, type->name)) {
        items_add(work, &p->redefined, type);
    } else {
        map_put(p->named, type->name, type);
        if (type->kind == AVRO_RECORD && !work->reference.p) items_add(work, &p->own_records, type);
    }
}

static struct avro_type *avro_new_type(struct work *work, enum avro_kind kind)
{
    struct avro_type *type = WORK_NEW(work, struct avro_type);
    type->kind = kind;
    type->name = type->simple_name = slice_str(avro_kind_names[kind]);
    return type;
}

static void avro_fill(void *slot, struct avro_type *type) { memcpy(slot, &type, sizeof(struct avro_type *)); }

static void avro_use_name(struct avro_parser *p, struct slice name, struct slice space, void *slot)
{
    int kind = word_index(avro_kind_names, name);
    if (avro_is_primitive(kind)) {
        avro_fill(slot, p->primitives[kind]);
        return;
    }
    struct slice full = name_last_part(name).n == name.n ? work_qualified(p->work, space, name) : name;
    struct avro_type *type = map_get(p->named, full);
    if (!type) type = map_get(p->named, name);
    avro_fill(slot, type);
    if (type) return;
    struct avro_link *link = WORK_NEW(p->work, struct avro_link);
    *link = (struct avro_link){name, full, slot};
    items_add(p->work, &p->links, link);
}

static struct avro_type *avro_read_union(struct avro_parser *p, const struct tree *json, struct slice space)
{
    struct avro_type *type = avro_new_type(p->work, AVRO_UNION);
    type->members = (struct items){work_alloc(p->work, json->items.count * sizeof(void *)), json->items.count, 0};
    ITEMS_FOR_EACH (p->work, json->items, const struct tree, branch) avro_read_type(p, branch, space, &type->members.at[branch_at]);
    items_add(p->work, &p->unions, type);
    return type;
}

static struct avro_type *avro_read_object(struct avro_parser *p, const struct tree *json, struct slice space, enum avro_kind kind)
{
    static const char *const reserved[] = {"default", "type",    "name",  "namespace", "doc",  "aliases",
                                           "fields",  "symbols", "items", "values",    "size", NULL};
    struct avro_type *type = avro_new_type(p->work, kind);
    type->is_error = slice_equal_str(tree_get_string(p->work, json, "type"), "error");
    type->properties = avro_properties(p->work, json, kind == AVRO_ENUM ? reserved : reserved + 1);
    if (avro_is_named(type)) avro_read_named(p, json, space, type);
    if (kind == AVRO_ARRAY || kind == AVRO_MAP) {
        const char *key = kind == AVRO_ARRAY ? "items" : "values";
        const struct tree *element = tree_get(p->work, json, key);
        if (!element) work_fail(p->work, "A type of the kind %s needs \"%s\"", avro_kind_names[kind], key);
        avro_read_type(p, element, space, &type->element);
    }
    return type;
}

static void avro_read_type(struct avro_parser *p, const struct tree *json, struct slice space, void *slot)
{
    if (!json || p->work->failed) return;
    if (json->kind == TREE_ARRAY) {
        avro_fill(slot, avro_read_union(p, json, space));
        return;
    }
    struct slice name = json->kind == TREE_STRING ? json->text : tree_get_string(p->work, json, "type");
    if (!name.p) {
        struct slice shown = tree_print(p->work, json);
        work_fail(p->work, "A type is a name, an array, or an object with a string \"type\", but not %.*s", BRIEF(shown));
        return;
    }
    int kind = slice_equal_str(name, "error") ? AVRO_RECORD : word_index(avro_kind_names, name);
    if (json->kind == TREE_STRING || kind < 0 || kind == AVRO_UNION) {
        avro_use_name(p, name, space, slot);
    } else {
        avro_fill(slot, avro_read_object(p, json, space, (enum avro_kind)kind));
    }
}

static bool avro_same_properties(struct work *work, struct items a, struct items b)
{
    struct tree one = {.kind = TREE_OBJECT, .items = a}, other = {.kind = TREE_OBJECT, .items = b, .by_name = items_by_name(work, b)};
    return tree_equal(work, &one, &other);
}

static bool avro_same_definition(struct work *work, const struct avro_type *a, const struct avro_type *b);

/* Two definitions of one name are compared on their own, so the name is enough here. */
static bool avro_same_use(struct work *work, const struct avro_type *a, const struct avro_type *b)
{
    return avro_is_named(a) ? a->kind == b->kind && work_same(work, a->name, b->name) : avro_same_definition(work, a, b);
}

static bool avro_same_field(struct work *work, const struct avro_field *a, const struct avro_field *b)
{
    return work_same(work, a->name, b->name) && a->order == b->order && tree_equal(work, a->initial, b->initial) &&
           avro_same_properties(work, a->properties, b->properties) && avro_same_use(work, a->type, b->type);
}

/* Docs and aliases do not count. */
static bool avro_same_definition(struct work *work, const struct avro_type *a, const struct avro_type *b)
{
    if (a->kind != b->kind || a->size != b->size || a->members.count != b->members.count) return false;
    ITEMS_FOR_EACH (work, a->members, const void, one) {
        const void *other = b->members.at[one_at];
        if (a->kind == AVRO_UNION && !avro_same_use(work, one, other)) return false;
        if (a->kind == AVRO_RECORD && !avro_same_field(work, one, other)) return false;
        if (a->kind == AVRO_ENUM && !work_same(work, *(const struct slice *)one, *(const struct slice *)other)) return false;
    }
    return avro_same_properties(work, a->properties, b->properties) && (!a->element || avro_same_use(work, a->element, b->element));
}

static bool avro_value_fits(struct work *work, const struct avro_type *type, const struct tree *value);

static bool avro_parts_fit(struct work *work, const struct avro_type *type, const struct tree *value)
{
    if (value->kind != (type->kind == AVRO_ARRAY ? TREE_ARRAY : TREE_OBJECT)) return false;
    ITEMS_FOR_EACH (work, type->members, const struct avro_field, field) {
        const struct tree *given = items_find(work, value->by_name, field->name);
        if (!avro_value_fits(work, field->type, given ? given : field->initial)) return false;
    }
    for (uint32_t i = 0; type->element && i < value->items.count; i++) {
        if (!avro_value_fits(work, type->element, value->items.at[i])) return false;
    }
    return true;
}

/* Like Java, this takes any string for an enum or a fixed, and any branch of a union. */
static bool avro_value_fits(struct work *work, const struct avro_type *type, const struct tree *value)
{
    if (!value || !work_descend(work)) return false;
    bool fits = false;
    int64_t number;
    switch (type->kind) {
    case AVRO_NULL: fits = value->kind == TREE_NULL; break;
    case AVRO_BOOLEAN: fits = value->kind == TREE_BOOLEAN; break;
    case AVRO_INT: fits = tree_integer(value, INT32_MIN, INT32_MAX, &number); break;
    case AVRO_LONG: fits = tree_integer(value, INT64_MIN, INT64_MAX, &number); break;
    case AVRO_FLOAT:
    case AVRO_DOUBLE: fits = tree_is_number(value); break;
    case AVRO_BYTES:
    case AVRO_STRING:
    case AVRO_ENUM:
    case AVRO_FIXED: fits = value->kind == TREE_STRING; break;
    case AVRO_ARRAY:
    case AVRO_MAP:
    case AVRO_RECORD: fits = avro_parts_fit(work, type, value); break;
    case AVRO_UNION:
        for (uint32_t i = 0; !fits && i < type->members.count; i++) fits = avro_value_fits(work, type->members.at[i], value);
        break;
    }
    work_ascend(work);
    return fits;
}

static void avro_check_defaults(struct work *work, const struct avro_type *record)
{
    ITEMS_FOR_EACH (work, record->members, const struct avro_field, field) {
        bool is_real = field->type->kind == AVRO_FLOAT || field->type->kind == AVRO_DOUBLE;
        if (!field->initial || (is_real && field->initial->kind == TREE_STRING)) continue; /* avro_real_of_string() made that string */
        if (avro_value_fits(work, field->type, field->initial)) continue;
        struct slice shown = tree_print(work, field->initial);
        work_fail(work, "The default %.*s of the field %.*s in %.*s does not fit its type (%.*s)", BRIEF(shown), BRIEF(field->name),
                  BRIEF(record->name), BRIEF(field->type->name));
    }
}

static void avro_check_union(struct work *work, const struct avro_type *type)
{
    ITEMS_FOR_EACH (work, type->members, const struct avro_type, branch) {
        if (branch->kind == AVRO_UNION) work_fail(work, "A union must not have a union as a branch");
    }
    const struct avro_type *twice = items_repeated(items_by_name(work, type->members));
    if (twice) work_fail(work, "A union has two branches of the type %.*s", BRIEF(twice->name));
}

static void avro_second_pass(struct avro_parser *p)
{
    ITEMS_FOR_EACH (p->work, p->links, const struct avro_link, link) {
        struct avro_type *type = map_get(p->named, link->full);
        if (!type && !p->is_new) type = map_get(p->named, link->written); /* as Avro did before 1.12 */
        if (!type) work_fail(p->work, "The type %.*s is not defined, in the schema or in its references", BRIEF(link->full));
        avro_fill(link->slot, type);
    }
    ITEMS_FOR_EACH (p->work, p->unions, const struct avro_type, type) avro_check_union(p->work, type);
    ITEMS_FOR_EACH (p->work, p->redefined, const struct avro_type, type) {
        if (!avro_same_definition(p->work, type, map_get(p->named, type->name))) {
            work_fail(p->work, "The type %.*s has two definitions that differ", BRIEF(type->name));
        }
    }
    ITEMS_FOR_EACH (p->work, p->records, const struct avro_type, record) avro_check_defaults(p->work, record);
    p->links = p->unions = p->records = p->redefined = (struct items){0};
}

static struct avro_type *avro_read_text(struct avro_parser *p, struct slice text)
{
    struct avro_type **root = WORK_NEW(p->work, struct avro_type *);
    avro_read_type(p, tree_parse(p->work, text, TREE_AVRO), SLICE_LITERAL(""), root);
    avro_second_pass(p);
    return *root;
}

void *avro_parse(struct work *work, const struct schema_source *source)
{
    struct avro_parser p = {.work = work, .is_new = source->is_new, .named = work_map(work)};
    struct avro_schema *schema = WORK_NEW(work, struct avro_schema);
    for (int kind = 0; kind <= AVRO_STRING; kind++) p.primitives[kind] = avro_new_type(work, (enum avro_kind)kind);
    for (size_t i = 0; i < source->reference_count; i++) {
        work->reference = source->references[i].name;
        struct avro_type *root = avro_read_text(&p, source->references[i].text);
        if (work->failed) return NULL;
        if (avro_is_named(root)) items_add(work, &schema->referenced, root);
    }
    work->reference = SLICE_NULL;
    schema->referenced = items_by_name(work, schema->referenced);
    schema->root = avro_read_text(&p, source->text);
    schema->own_records = p.own_records;
    return schema;
}

struct items avro_fields(struct work *, const void *schema)
{
    const struct avro_type *root = ((const struct avro_schema *)schema)->root;
    return root->kind == AVRO_RECORD ? root->members : (struct items){0};
}
