/* From JSON to nodes. In a new schema a keyword with a wrong value is an error; in a stored one it is ignored. The target of a "$ref" is
 * loaded later, from a list, so a long chain of them needs no stack. */
#include "broker/registry/formats/json_schema_internal.h"
#include "common/array.h"
#include "common/str.h"

const struct js_limit js_limits[] = {
    {"maximum", "MAXIMUM", JS_NUMBER, true},
    {"minimum", "MINIMUM", JS_NUMBER, false},
    {"exclusiveMaximum", "EXCLUSIVE_MAXIMUM", JS_NUMBER, true},
    {"exclusiveMinimum", "EXCLUSIVE_MINIMUM", JS_NUMBER, false},
    {"maxLength", "MAX_LENGTH", JS_STRING, true},
    {"minLength", "MIN_LENGTH", JS_STRING, false},
    {"maxItems", "MAX_ITEMS", JS_ARRAY, true},
    {"minItems", "MIN_ITEMS", JS_ARRAY, false},
    {"maxProperties", "MAX_PROPERTIES", JS_OBJECT, true},
    {"minProperties", "MIN_PROPERTIES", JS_OBJECT, false},
    {.keyword = NULL},
};

struct js_loader {
    struct work *work;
    bool is_new;
    enum js_draft draft; /* of the schema; it counts for the references, too */
    struct js_documents documents;
    struct map *loaded; /* nodes by their JSON */
    struct items references;
};

#define KIND(kind) (1u << (kind))
#define SCHEMA     (KIND(TREE_OBJECT) | KIND(TREE_BOOLEAN))
#define NUMBER     (KIND(TREE_INTEGER) | KIND(TREE_REAL))

/* `value` if it is of one of these kinds, otherwise NULL. */
static struct tree *js_checked(const struct js_loader *l, struct tree *value, struct slice keyword, unsigned kinds)
{
    static const char *const names[] = {"null", "a boolean", "an integer", "a fraction", "a string", "an array", "an object"};
    if (!value || (kinds & KIND(value->kind))) return value;
    if (!l->is_new) return NULL;
    struct text wanted = {.work = l->work};
    for (unsigned kind = TREE_OBJECT; kind > TREE_NULL; kind--) {
        if (kinds & KIND(kind)) text_add(&wanted, work_printf(l->work, "%s%s", wanted.n ? " or " : "", names[kind]));
    }
    struct slice shown = tree_print(l->work, value), words = text_slice(&wanted);
    work_fail(l->work, "Expected %.*s for \"%.*s\", but found %.*s", SLICE_ARG(words), BRIEF(keyword), BRIEF(shown));
    return NULL;
}

static struct tree *js_keyword(const struct js_loader *l, const struct tree *json, const char *keyword, unsigned kinds)
{
    return js_checked(l, tree_get(l->work, json, keyword), slice_str(keyword), kinds);
}

static struct items js_items_of(const struct tree *json) { return json ? json->items : (struct items){0}; }

static struct js_node *js_new_node(struct work *work, enum js_kind kind, const struct tree *json)
{
    struct js_node *node = WORK_NEW(work, struct js_node);
    node->kind = kind;
    node->json = json;
    return node;
}

static struct js_node *js_load(struct js_loader *l, struct tree *json, struct slice keyword);

static struct js_node *js_load_keyword(struct js_loader *l, const struct tree *json, const char *keyword)
{
    struct tree *value = js_keyword(l, json, keyword, SCHEMA);
    return value ? js_load(l, value, value->name) : NULL;
}

static struct items js_load_list(struct js_loader *l, const struct tree *list)
{
    struct items nodes = {0}, elements = js_items_of(list);
    ITEMS_FOR_EACH (l->work, elements, struct tree, element) items_add(l->work, &nodes, js_load(l, element, list->name));
    return nodes;
}

static struct items js_load_names(const struct js_loader *l, const struct tree *list)
{
    struct items names = {0}, elements = js_items_of(list);
    ITEMS_FOR_EACH (l->work, elements, struct tree, element) {
        if (js_checked(l, element, list->name, KIND(TREE_STRING))) items_add(l->work, &names, &element->text);
    }
    return items_by_name(l->work, names);
}

/* The members of an object that are of these kinds, by name. Arrays are lists of names; all else must be a schema. */
static struct items js_load_members(struct js_loader *l, const struct tree *json, const char *keyword, unsigned kinds)
{
    struct items members = {0}, given = js_items_of(js_keyword(l, json, keyword, KIND(TREE_OBJECT)));
    ITEMS_FOR_EACH (l->work, given, struct tree, value) {
        if (!(kinds & KIND(value->kind))) continue;
        struct js_member *member = WORK_NEW(l->work, struct js_member);
        member->name = value->name;
        if (kinds == KIND(TREE_ARRAY)) member->names = js_load_names(l, value);
        if (kinds != KIND(TREE_ARRAY)) member->schema = js_load(l, value, value->name);
        if (member->schema || member->names.count) items_add(l->work, &members, member);
    }
    return items_by_name(l->work, members);
}

static void js_load_additional(struct js_loader *l, struct js_node *node, const char *keyword)
{
    struct js_node *additional = js_load_keyword(l, node->json, keyword);
    node->is_closed = additional && additional->kind == JS_NOTHING;
    if (additional && additional->json->kind == TREE_OBJECT) node->additional = additional;
}

static void js_load_object(struct js_loader *l, struct js_node *node)
{
    bool is_modern = l->draft == JS_DRAFT_2019;
    node->properties = js_load_members(l, node->json, "properties", ~0u);
    node->patterns = js_load_members(l, node->json, "patternProperties", ~0u);
    node->required = js_load_names(l, js_keyword(l, node->json, "required", KIND(TREE_ARRAY)));
    node->needed_names = js_load_members(l, node->json, is_modern ? "dependentRequired" : "dependencies", KIND(TREE_ARRAY));
    node->needed_schemas = js_load_members(l, node->json, is_modern ? "dependentSchemas" : "dependencies", ~KIND(TREE_ARRAY));
    js_load_additional(l, node, "additionalProperties");
    if (l->draft > JS_DRAFT_4) (void)js_load_keyword(l, node->json, "propertyNames");
    if (is_modern) node->unevaluated = js_load_keyword(l, node->json, "unevaluatedProperties");
}

/* 2020-12 renamed the two keywords of a tuple; 2019-09 still has the old ones. */
static void js_load_array(struct js_loader *l, struct js_node *node)
{
    const struct tree *items = js_keyword(l, node->json, "items", SCHEMA | KIND(TREE_ARRAY));
    if (l->draft == JS_DRAFT_2019 && !tree_is(items, TREE_ARRAY)) {
        node->parts = js_load_list(l, js_keyword(l, node->json, "prefixItems", KIND(TREE_ARRAY)));
        js_load_additional(l, node, "items");
        if (node->parts.count == 0) {
            node->only = node->additional;
            node->additional = NULL;
        }
    } else {
        if (tree_is(items, TREE_ARRAY)) node->parts = js_load_list(l, items);
        if (!tree_is(items, TREE_ARRAY)) node->only = js_load_keyword(l, node->json, "items");
        js_load_additional(l, node, "additionalItems");
        if (node->only) node->is_closed = false; /* one schema for all items leaves no additional ones to forbid */
    }
    (void)js_keyword(l, node->json, "uniqueItems", KIND(TREE_BOOLEAN));
    node->counts_contained = l->draft > JS_DRAFT_4 && js_load_keyword(l, node->json, "contains") && l->draft == JS_DRAFT_2019;
    if (l->draft == JS_DRAFT_2019) node->unevaluated = js_load_keyword(l, node->json, "unevaluatedItems");
}

static struct js_node *js_load_typed(struct js_loader *l, const struct tree *json, enum js_kind kind)
{
    struct js_node *node = js_new_node(l->work, kind, json);
    if (kind == JS_INTEGER) kind = JS_NUMBER;
    for (const struct js_limit *limit = js_limits; limit->keyword; limit++) {
        bool is_flag = l->draft == JS_DRAFT_4 && str_begins_with(slice_str(limit->keyword), "exclusive");
        if (limit->kind == kind) (void)js_keyword(l, json, limit->keyword, is_flag ? KIND(TREE_BOOLEAN) : NUMBER);
    }
    if (kind == JS_OBJECT) js_load_object(l, node);
    if (kind == JS_ARRAY) js_load_array(l, node);
    if (kind == JS_STRING) (void)js_keyword(l, json, "pattern", KIND(TREE_STRING));
    const struct tree *divisor = kind == JS_NUMBER ? js_keyword(l, json, "multipleOf", NUMBER) : NULL;
    if (divisor && l->is_new && tree_double(l->work, divisor) == 0) work_fail(l->work, "\"multipleOf\" must not be 0");
    return node;
}

/* Adds the kinds that "type" names to *covered. */
static struct js_node *js_load_type(struct js_loader *l, const struct tree *json, struct tree *type, unsigned *covered)
{
    if (type->kind == TREE_ARRAY) {
        struct js_node *any = js_new_node(l->work, JS_ANY_OF, json);
        ITEMS_FOR_EACH (l->work, type->items, struct tree, name) {
            if (js_checked(l, name, type->name, KIND(TREE_STRING))) items_add(l->work, &any->parts, js_load_type(l, json, name, covered));
        }
        return any;
    }
    int kind = word_index(js_kind_names, type->text);
    if (kind < 0 || kind > JS_INTEGER) {
        if (l->is_new)
            work_fail(l->work, "Unknown type \"%.*s\": use string, number, integer, boolean, null, array or object", BRIEF(type->text));
        return js_new_node(l->work, JS_ANYTHING, json);
    }
    *covered |= KIND(kind == JS_INTEGER ? JS_NUMBER : kind);
    return js_load_typed(l, json, (enum js_kind)kind);
}

/* Whether the schema says something about values of this kind, with or without "type". */
static bool js_speaks_of(const struct js_loader *l, const struct tree *json, enum js_kind kind)
{
    static const struct {
        const char *keyword;
        enum js_kind kind;
        enum js_draft first, last;
    } keywords[] = {
        {"items", JS_ARRAY, JS_DRAFT_4, JS_DRAFT_2019},
        {"additionalItems", JS_ARRAY, JS_DRAFT_4, JS_DRAFT_7},
        {"uniqueItems", JS_ARRAY, JS_DRAFT_4, JS_DRAFT_2019},
        {"contains", JS_ARRAY, JS_DRAFT_6, JS_DRAFT_2019},
        {"prefixItems", JS_ARRAY, JS_DRAFT_2019, JS_DRAFT_2019},
        {"unevaluatedItems", JS_ARRAY, JS_DRAFT_2019, JS_DRAFT_2019},
        {"properties", JS_OBJECT, JS_DRAFT_4, JS_DRAFT_2019},
        {"required", JS_OBJECT, JS_DRAFT_4, JS_DRAFT_2019},
        {"patternProperties", JS_OBJECT, JS_DRAFT_4, JS_DRAFT_2019},
        {"additionalProperties", JS_OBJECT, JS_DRAFT_4, JS_DRAFT_2019},
        {"dependencies", JS_OBJECT, JS_DRAFT_4, JS_DRAFT_7},
        {"propertyNames", JS_OBJECT, JS_DRAFT_6, JS_DRAFT_2019},
        {"dependentRequired", JS_OBJECT, JS_DRAFT_2019, JS_DRAFT_2019},
        {"dependentSchemas", JS_OBJECT, JS_DRAFT_2019, JS_DRAFT_2019},
        {"unevaluatedProperties", JS_OBJECT, JS_DRAFT_2019, JS_DRAFT_2019},
        {"multipleOf", JS_NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
        {"pattern", JS_STRING, JS_DRAFT_4, JS_DRAFT_2019},
        {"format", JS_STRING, JS_DRAFT_4, JS_DRAFT_7},
        {"if", JS_CONDITION, JS_DRAFT_7, JS_DRAFT_2019},
        {"then", JS_CONDITION, JS_DRAFT_7, JS_DRAFT_7},
        {"else", JS_CONDITION, JS_DRAFT_7, JS_DRAFT_7},
    };
    for (size_t i = 0; i < ARRAY_COUNT(keywords); i++) {
        bool applies = keywords[i].kind == kind && l->draft >= keywords[i].first && l->draft <= keywords[i].last;
        if (applies && tree_get(l->work, json, keywords[i].keyword)) return true;
    }
    for (const struct js_limit *limit = js_limits; limit->keyword; limit++) {
        if (limit->kind == kind && tree_get(l->work, json, limit->keyword)) return true;
    }
    return false;
}

static struct js_node *js_add_part(struct js_loader *l, struct js_node *all, enum js_kind kind)
{
    struct js_node *part = js_new_node(l->work, kind, all->json);
    items_add(l->work, &all->parts, part);
    return part;
}

static void js_load_values(struct js_loader *l, struct js_node *all, enum js_kind kind, struct items values)
{
    struct items texts = {0};
    ITEMS_FOR_EACH (l->work, values, const struct tree, value) {
        items_add(l->work, &texts, work_boxed(l->work, tree_print(l->work, tree_sorted(l->work, value))));
    }
    js_add_part(l, all, kind)->parts = items_by_name(l->work, texts);
}

/* Under the modern drafts the registry takes the parts of an alternative for alternatives of their own. Its verdicts depend on that. */
static struct items js_load_alternatives(struct js_loader *l, const struct tree *list)
{
    struct items nodes = js_load_list(l, list), flat = {0};
    if (l->draft < JS_DRAFT_2019) return nodes;
    ITEMS_FOR_EACH (l->work, nodes, struct js_node, node) {
        if (!node->is_implied) items_add(l->work, &flat, node);
        for (uint32_t i = 0; node->is_implied && i < node->parts.count; i++) items_add(l->work, &flat, node->parts.at[i]);
    }
    return flat;
}

static void js_load_parts(struct js_loader *l, struct js_node *all)
{
    static const char *const conditions[] = {"if", "then", "else"};
    const struct tree *json = all->json;
    if (js_keyword(l, json, "$ref", KIND(TREE_STRING))) {
        items_add(l->work, &l->references, js_add_part(l, all, JS_REFERENCE));
        if (l->draft < JS_DRAFT_2019) return; /* the older drafts ignore what stands beside it */
    }
    struct tree *values = js_keyword(l, json, "enum", KIND(TREE_ARRAY)), *constant = tree_get(l->work, json, "const");
    if (values) js_load_values(l, all, JS_ENUM, values->items);
    if (constant && l->draft > JS_DRAFT_4) js_load_values(l, all, JS_CONST, (struct items){(void *[]){constant}, 1, 0});
    for (unsigned kind = JS_ALL_OF; kind <= JS_ONE_OF; kind++) {
        const struct tree *list = js_keyword(l, json, js_kind_names[kind], KIND(TREE_ARRAY));
        if (list) js_add_part(l, all, kind)->parts = js_load_alternatives(l, list);
    }
    struct js_node *negated = js_load_keyword(l, json, "not");
    if (negated) js_add_part(l, all, JS_NOT)->only = negated;
    unsigned covered = 0;
    struct tree *type = js_keyword(l, json, "type", KIND(TREE_STRING) | KIND(TREE_ARRAY));
    if (type) items_add(l->work, &all->parts, js_load_type(l, json, type, &covered));
    for (unsigned kind = JS_ARRAY; kind <= JS_STRING; kind++) {
        if (!(covered & KIND(kind)) && js_speaks_of(l, json, kind)) items_add(l->work, &all->parts, js_load_typed(l, json, kind));
    }
    if (!js_speaks_of(l, json, JS_CONDITION)) return;
    (void)js_add_part(l, all, JS_CONDITION);
    for (size_t i = 0; i < 3; i++) (void)js_load_keyword(l, json, conditions[i]);
}

static struct js_node *js_load(struct js_loader *l, struct tree *json, struct slice keyword)
{
    struct work *work = l->work;
    struct js_node *node = map_get(l->loaded, MAP_KEY(&json));
    work_spend(work, 8);
    if (node) return node;
    node = js_new_node(work, slice_equal_str(json->text, "false") ? JS_NOTHING : JS_ANYTHING, json);
    if (!tree_is(js_checked(l, json, keyword, SCHEMA), TREE_OBJECT) || work->failed) return node;
    js_load_parts(l, node);
    node->is_implied = node->parts.count > 1;
    if (node->is_implied) node->kind = JS_ALL_OF;
    if (node->parts.count == 1) node = node->parts.at[0];
    (void)js_keyword(l, json, "title", KIND(TREE_STRING));
    (void)js_keyword(l, json, "description", KIND(TREE_STRING));
    (void)js_keyword(l, json, l->documents.id_keyword, KIND(TREE_STRING));
    if (l->draft == JS_DRAFT_2019) (void)js_load_members(l, json, "$defs", ~0u);
    const struct tree *initial = tree_get(work, json, "default");
    node->has_default = initial && !(initial->kind == TREE_NULL && l->draft == JS_DRAFT_2019);
    node->is_bytes = slice_equal_str(tree_get_string(work, json, "connect.type"), "bytes");
    map_put(l->loaded, MAP_KEY(&node->json), node);
    return node;
}

/* The list grows meanwhile. A comparison takes the standard's own schemas on trust, as Confluent's does. */
static void js_load_targets(struct js_loader *l)
{
    ITEMS_FOR_EACH (l->work, l->references, struct js_node, reference) {
        const struct tree *keyword = tree_get(l->work, reference->json, "$ref");
        if (!keyword) continue;
        struct tree *target = keyword->target;
        if (target && !js_is_built_in(target)) {
            reference->only = js_load(l, target, keyword->text);
        } else if (!target && l->is_new && !js_standard_path(keyword->text).p) {
            work_fail(l->work, "The $ref \"%.*s\" points to nothing in the schema or in its references; URLs are not fetched",
                      BRIEF(keyword->text));
        }
    }
}

void *json_schema_parse(struct work *work, const struct schema_source *source)
{
    struct tree *json = tree_parse(work, source->text, TREE_JSON_SCHEMA);
    enum js_draft draft = js_draft_of(tree_get_string(work, json, "$schema"));
    struct js_documents documents = {work, draft, draft == JS_DRAFT_4 ? "id" : "$id", work_map(work), .names_in_data = work_map(work)};
    struct js_loader l = {.work = work, .is_new = source->is_new, .draft = draft, .documents = documents, .loaded = work_map(work)};
    struct slice none = SLICE_LITERAL(""), id = tree_get_string(work, json, documents.id_keyword);
    js_add_document(&l.documents, none, json);
    for (size_t i = 0; i < source->reference_count && !work->failed; i++) {
        work->reference = source->references[i].name;
        struct tree *document = tree_parse(work, source->references[i].text, TREE_JSON_SCHEMA);
        js_add_document(&l.documents, js_resolve_url(work, id.p ? id : none, work->reference), document);
    }
    work->reference = SLICE_NULL;
    js_link_documents(&l.documents);
    struct js_node *root = js_load(&l, json, SLICE_LITERAL("#"));
    js_load_targets(&l);
    struct items *anchors = WORK_NEW(work, struct items);
    *anchors = l.documents.dynamic_anchors;
    root->dynamic_anchors = anchors;
    return root;
}

struct slice json_schema_print(struct work *work, const void *schema, enum schema_form form)
{
    const struct js_node *root = schema;
    return tree_print(work, form == SCHEMA_NORMALIZED ? tree_sorted(work, root->json) : root->json);
}

struct items json_schema_fields(struct work *work, const void *schema)
{
    const struct tree *properties = tree_get(work, ((const struct js_node *)schema)->json, "properties");
    return tree_is(properties, TREE_OBJECT) ? properties->items : (struct items){0};
}
