/* Derives the plans of a JSON Schema, runs its patterns, and orders values. */
#include "broker/registry/formats/json_schema_value_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define KIND(kind) (1u << (kind))
#define SCHEMA     (KIND(TREE_OBJECT) | KIND(TREE_BOOLEAN))
#define NUMBER     (KIND(TREE_INTEGER) | KIND(TREE_REAL))
#define MEMBERS    (KIND(TREE_OBJECT) | HAS_PARTS)
#define LIST       (KIND(TREE_ARRAY) | HAS_PARTS)
#define HAS_PARTS  KIND(TREE_OBJECT + 1) /* each item is a rule, not the value as a whole */

static const struct js_keyword_row {
    const char *name;
    enum js_keyword keyword;
    unsigned kinds;
    enum js_draft first, last;
} js_keyword_rows[] = {
    {"$dynamicRef", JS_KEY_DYNAMIC_REF, KIND(TREE_STRING), JS_DRAFT_2019, JS_DRAFT_2019},
    {"$recursiveRef", JS_KEY_DYNAMIC_REF, KIND(TREE_STRING), JS_DRAFT_2019, JS_DRAFT_2019},
    {"$ref", JS_KEY_REF, KIND(TREE_STRING), JS_DRAFT_4, JS_DRAFT_2019},
    {"additionalItems", JS_KEY_ADDITIONAL_ITEMS, SCHEMA, JS_DRAFT_4, JS_DRAFT_2019},
    {"additionalProperties", JS_KEY_ADDITIONAL_PROPERTIES, SCHEMA, JS_DRAFT_4, JS_DRAFT_2019},
    {"allOf", JS_KEY_ALL_OF, LIST, JS_DRAFT_4, JS_DRAFT_2019},
    {"anyOf", JS_KEY_ANY_OF, LIST, JS_DRAFT_4, JS_DRAFT_2019},
    {"const", JS_KEY_CONST, ~HAS_PARTS, JS_DRAFT_4, JS_DRAFT_2019},
    {"contains", JS_KEY_CONTAINS, SCHEMA, JS_DRAFT_6, JS_DRAFT_2019},
    {"dependencies", JS_KEY_DEPENDENT_SCHEMAS, MEMBERS, JS_DRAFT_4, JS_DRAFT_7},
    {"dependentRequired", JS_KEY_DEPENDENT_REQUIRED, MEMBERS, JS_DRAFT_2019, JS_DRAFT_2019},
    {"dependentSchemas", JS_KEY_DEPENDENT_SCHEMAS, MEMBERS, JS_DRAFT_2019, JS_DRAFT_2019},
    {"else", JS_KEY_ELSE, SCHEMA, JS_DRAFT_7, JS_DRAFT_2019},
    {"enum", JS_KEY_ENUM, KIND(TREE_ARRAY), JS_DRAFT_4, JS_DRAFT_2019},
    {"exclusiveMaximum", JS_KEY_EXCLUSIVE_MAXIMUM, NUMBER | KIND(TREE_BOOLEAN), JS_DRAFT_4, JS_DRAFT_2019},
    {"exclusiveMinimum", JS_KEY_EXCLUSIVE_MINIMUM, NUMBER | KIND(TREE_BOOLEAN), JS_DRAFT_4, JS_DRAFT_2019},
    {"if", JS_KEY_IF, SCHEMA, JS_DRAFT_7, JS_DRAFT_2019},
    {"items", JS_KEY_ITEMS, SCHEMA, JS_DRAFT_4, JS_DRAFT_2019},
    {"items", JS_KEY_PREFIX_ITEMS, LIST, JS_DRAFT_4, JS_DRAFT_2019},
    {"maxContains", JS_KEY_MAX_CONTAINS, NUMBER, JS_DRAFT_2019, JS_DRAFT_2019},
    {"maxItems", JS_KEY_MAX_ITEMS, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"maxLength", JS_KEY_MAX_LENGTH, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"maxProperties", JS_KEY_MAX_PROPERTIES, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"maximum", JS_KEY_MAXIMUM, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"minContains", JS_KEY_MIN_CONTAINS, NUMBER, JS_DRAFT_2019, JS_DRAFT_2019},
    {"minItems", JS_KEY_MIN_ITEMS, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"minLength", JS_KEY_MIN_LENGTH, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"minProperties", JS_KEY_MIN_PROPERTIES, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"minimum", JS_KEY_MINIMUM, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"multipleOf", JS_KEY_MULTIPLE_OF, NUMBER, JS_DRAFT_4, JS_DRAFT_2019},
    {"not", JS_KEY_NOT, SCHEMA, JS_DRAFT_4, JS_DRAFT_2019},
    {"oneOf", JS_KEY_ONE_OF, LIST, JS_DRAFT_4, JS_DRAFT_2019},
    {"pattern", JS_KEY_PATTERN, KIND(TREE_STRING), JS_DRAFT_4, JS_DRAFT_2019},
    {"patternProperties", JS_KEY_PATTERN_PROPERTIES, MEMBERS, JS_DRAFT_4, JS_DRAFT_2019},
    {"prefixItems", JS_KEY_PREFIX_ITEMS, LIST, JS_DRAFT_2019, JS_DRAFT_2019},
    {"properties", JS_KEY_PROPERTIES, MEMBERS, JS_DRAFT_4, JS_DRAFT_2019},
    {"propertyNames", JS_KEY_PROPERTY_NAMES, SCHEMA, JS_DRAFT_6, JS_DRAFT_2019},
    {"required", JS_KEY_REQUIRED, KIND(TREE_ARRAY), JS_DRAFT_4, JS_DRAFT_2019},
    {"then", JS_KEY_THEN, SCHEMA, JS_DRAFT_7, JS_DRAFT_2019},
    {"type", JS_KEY_TYPE, KIND(TREE_STRING) | KIND(TREE_ARRAY), JS_DRAFT_4, JS_DRAFT_2019},
    {"unevaluatedItems", JS_KEY_UNEVALUATED_ITEMS, SCHEMA, JS_DRAFT_2019, JS_DRAFT_2019},
    {"unevaluatedProperties", JS_KEY_UNEVALUATED_PROPERTIES, SCHEMA, JS_DRAFT_2019, JS_DRAFT_2019},
    {"uniqueItems", JS_KEY_UNIQUE_ITEMS, KIND(TREE_BOOLEAN), JS_DRAFT_4, JS_DRAFT_2019},
};

enum js_holding js_holding_of(struct slice keyword)
{
    if (slice_equal_str(keyword, "definitions") || slice_equal_str(keyword, "$defs")) return JS_HOLDS_NAMED_SCHEMAS;
    for (const struct js_keyword_row *row = js_keyword_rows; row < js_keyword_rows + ARRAY_COUNT(js_keyword_rows); row++) {
        if (row->keyword < JS_KEY_DYNAMIC_REF && slice_equal_str(keyword, row->name))
            return row->kinds == MEMBERS ? JS_HOLDS_NAMED_SCHEMAS : JS_HOLDS_SCHEMA;
    }
    return JS_HOLDS_DATA;
}

static struct js_rule *js_new_rule(struct work *work, const struct tree *json)
{
    struct js_rule *rule = WORK_NEW(work, struct js_rule);
    *rule = (struct js_rule){.name = json->name, .json = json};
    return rule;
}

struct js_rule *js_rule_of(struct value_codec *codec, const struct tree *json)
{
    struct js_rule *rule = map_get(codec->plans, MAP_KEY(&json));
    if (rule) return rule;
    rule = js_new_rule(&codec->lasting, json);
    map_put(codec->plans, MAP_KEY(&rule->json), rule);
    return rule;
}

/* A reference is dynamic only if its own target has the anchor that it names. */
static void js_plan_dynamic_targets(struct value_codec *codec, struct items *rules, const struct tree *keyword)
{
    struct work *work = &codec->lasting;
    struct slice name = keyword->text, address;
    struct items anchors = *((const struct js_node *)codec->parsed)->dynamic_anchors, same = {0};
    bool is_dynamic = false, is_recursive = slice_equal_str(keyword->name, "$recursiveRef");
    if (!str_split(&name, '#', &address) || (name.n == 0) != is_recursive) return;
    ITEMS_FOR_EACH (work, anchors, const struct js_anchor, anchor) {
        if (!work_same(work, anchor->name, name)) continue;
        items_add(work, &same, js_rule_of(codec, anchor->json));
        is_dynamic |= anchor->json == keyword->target;
    }
    for (uint32_t i = 0; is_dynamic && i < same.count; i++) items_add(work, rules, same.at[i]);
}

static void js_plan_keyword(struct value_codec *codec, struct js_plan *plan, const struct js_keyword_row *row, const struct tree *value)
{
    struct work *work = &codec->lasting;
    if (plan->keywords[row->keyword]) return;
    plan->keywords[row->keyword] = value;
    if (row->keyword > JS_KEY_REF) return;
    struct items *rules = &plan->rules[row->keyword], parts = value->kind == TREE_OBJECT ? value->by_name : value->items;
    if (row->keyword >= JS_KEY_DYNAMIC_REF) {
        if (value->target) items_add(work, rules, js_rule_of(codec, value->target));
        if (value->target && row->keyword == JS_KEY_DYNAMIC_REF) js_plan_dynamic_targets(codec, rules, value);
    } else if (row->kinds & HAS_PARTS) {
        ITEMS_FOR_EACH (work, parts, const struct tree, part) items_add(work, rules, js_new_rule(work, part));
    } else {
        items_add(work, rules, js_new_rule(work, value));
    }
}

/* A name that is no type allows anything, as in json_schema_parse.c. */
static unsigned js_types_of(struct work *work, const struct tree *type)
{
    if (!type) return ~0u;
    int kind = word_index(js_kind_names, type->text);
    if (type->kind != TREE_ARRAY) return kind >= 0 && kind <= JS_INTEGER ? KIND(kind) : ~0u;
    unsigned types = 0;
    ITEMS_FOR_EACH (work, type->items, const struct tree, name) types |= js_types_of(work, name);
    return types;
}

static struct js_plan *js_make_plan(struct value_codec *codec, const struct tree *json)
{
    struct work *work = &codec->lasting;
    struct js_plan *plan = WORK_NEW(work, struct js_plan);
    enum js_draft draft = js_draft_of(tree_get_string(work, ((const struct js_node *)codec->parsed)->json, "$schema"));
    bool is_only_ref = draft < JS_DRAFT_2019 && tree_get_string(work, json, "$ref").p;
    for (const struct js_keyword_row *row = js_keyword_rows; row < js_keyword_rows + ARRAY_COUNT(js_keyword_rows); row++) {
        bool applies = draft >= row->first && draft <= row->last && (!is_only_ref || row->keyword == JS_KEY_REF);
        const struct tree *value = applies ? tree_get(work, json, row->name) : NULL;
        if (value && (row->kinds & KIND(value->kind))) js_plan_keyword(codec, plan, row, value);
    }
    /* Behind a tuple, "additionalItems" is what 2020-12 calls "items". */
    if (tree_is(tree_get(work, json, "items"), TREE_ARRAY)) plan->rules[JS_KEY_ITEMS] = plan->rules[JS_KEY_ADDITIONAL_ITEMS];
    if (plan->keywords[JS_KEY_ENUM]) plan->values = items_sorted(work, plan->keywords[JS_KEY_ENUM]->items, js_order_of_values);
    if (plan->keywords[JS_KEY_PATTERN]) plan->pattern.name = plan->keywords[JS_KEY_PATTERN]->text;
    plan->types = js_types_of(work, plan->keywords[JS_KEY_TYPE]);
    plan->is_draft_4 = draft == JS_DRAFT_4;
    return plan;
}

struct js_plan *js_plan_of(struct value_codec *codec, struct js_rule *rule)
{
    if (rule->plan) return rule->plan;
    rule->plan = js_make_plan(codec, rule->json);
    return value_pay_for_plans(codec) ? rule->plan : NULL;
}

/* ---- patterns ---- */

/* The steps are paid before they are taken, because compiling cannot be stopped. */
bool js_has_pattern(struct value_codec *codec, struct js_rule *rule)
{
    if (js_pattern_is_compiled(&rule->pattern) || rule->pattern_error) return !rule->pattern_error && !codec->work.failed;
    const char *missing = value_missing_library(SCHEMA_JSON);
    if (missing) {
        work_fail(&codec->work, "its pattern cannot be checked: %s", missing);
        return false;
    }
    if (!rule->pattern.expression.p) rule->pattern = js_pattern_prepare(&codec->lasting, rule->name);
    value_allow_steps(codec, codec->work.steps_max + rule->pattern.compile_steps);
    work_spend(&codec->work, rule->pattern.compile_steps);
    if (!value_pay_for_plans(codec)) return false;
    rule->pattern_error = js_pattern_compile(&rule->pattern);
    return value_pay_for_plans(codec) && !rule->pattern_error;
}

/* PCRE2 takes only valid UTF-8, so U+FFFD stands in for half of a surrogate pair. */
static struct slice js_without_surrogates(struct work *work, struct slice text)
{
    if (js_find_surrogate(text) == text.n) return text;
    uint8_t *copy = memcpy(work_alloc(work, text.n), text.p, text.n);
    for (size_t at = 0; (at += js_find_surrogate(slice_make(copy + at, text.n - at))) < text.n; at += JS_SURROGATE_BYTES)
        memcpy(copy + at, (const uint8_t[]){0xef, 0xbf, 0xbd}, JS_SURROGATE_BYTES);
    return slice_make(copy, text.n);
}

bool js_finds_pattern(struct value_codec *codec, struct js_rule *rule, struct slice text)
{
    bool is_found = js_pattern_search(&codec->work, &rule->pattern, js_without_surrogates(&codec->work, text));
    return value_pay_for_plans(codec) && is_found;
}

/* ---- the order of values ---- */

int js_order_of_values(const void *a, const void *b)
{
    const struct tree *one = a, *other = b;
    struct decimal x, y;
    if (tree_is_number(one) && tree_is_number(other) && decimal_parse(one->text, &x) && decimal_parse(other->text, &y))
        return decimal_compare(&x, &y);
    if (one->kind != other->kind) return one->kind > other->kind ? 1 : -1;
    if (one->kind <= TREE_STRING) return slice_compare(one->text, other->text);
    if (one->items.count != other->items.count) return one->items.count > other->items.count ? 1 : -1;
    bool is_object = one->kind == TREE_OBJECT;
    int order = 0;
    for (uint32_t i = 0; order == 0 && i < one->items.count; i++) {
        const struct tree *left = (is_object ? one->by_name : one->items).at[i], *right = (is_object ? other->by_name : other->items).at[i];
        if (is_object) order = slice_compare(left->name, right->name);
        if (order == 0) order = js_order_of_values(left, right);
    }
    return order;
}

void js_pay_for_comparisons(struct work *work, const struct tree *value, size_t count)
{
    work_spend(work, count * (2 + (value->name.n + value->text.n) / 16));
    ITEMS_FOR_EACH (work, value->items, const struct tree, item) js_pay_for_comparisons(work, item, count);
}
