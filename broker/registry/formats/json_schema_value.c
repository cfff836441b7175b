/* Checks a JSON value by a JSON Schema. The wire format is the JSON text, so decoding and encoding only check it and drop its blanks.
 *
 * `seen` has a flag for each item of the current array or object, which a keyword sets when it has evaluated that item. It is NULL unless
 * "unevaluatedItems" or "unevaluatedProperties" asks for it.
 *
 * A part of the schema that cannot be evaluated lets its value pass, and counts as a guess. So false is always certain, but true is only if
 * no guess was added: "not", "oneOf", "if" and "maxContains" must not refuse a value because of an uncertain fit. */
#include "broker/registry/formats/json_schema_value_internal.h"

#include "common/charset.h"
#include "common/checked.h"

#define DIVISOR_DIGITS_MAX 18u

/* The resources that the check has entered, from the last to the first. A dynamic reference goes to the first that has its anchor. */
struct js_scope {
    const struct tree *resource;
    const struct js_scope *outer;
};

enum js_outcome { JS_FAILS, JS_MAY_FIT, JS_FITS };

static bool js_check(struct value_codec *codec, struct js_rule *rule, const struct tree *value, bool *seen);
static enum js_outcome js_outcome_of(struct value_codec *codec, struct js_rule *rule, const struct tree *value, bool *seen);

static bool js_guess(struct value_codec *codec)
{
    codec->js_guesses++;
    return !codec->work.failed;
}

static struct js_rule *js_only_rule(const struct js_plan *plan, enum js_keyword keyword)
{
    return plan->rules[keyword].count ? plan->rules[keyword].at[0] : NULL;
}

static bool js_is_true(const struct tree *flag) { return tree_is(flag, TREE_BOOLEAN) && flag->text.p[0] == 't'; }

static struct decimal js_decimal_of(struct value_codec *codec, const struct tree *number)
{
    struct decimal decimal;
    work_spend(&codec->work, 2 + number->text.n / 8);
    return decimal_parse(number->text, &decimal) ? decimal : (struct decimal){0};
}

static size_t js_halvings(size_t count) { return count < 2 ? 1 : 1 + js_halvings(count / 2); }

static bool js_refuse_by(struct value_codec *codec, const struct tree *keyword, const char *wanted, const struct tree *value)
{
    if (codec->trials > 0) return false;
    struct slice shown =
        keyword->kind > TREE_STRING || slice_equal_str(keyword->name, "const") ? tree_print(&codec->work, keyword) : keyword->text;
    return value_expected(codec, (const char *)work_printf(&codec->work, "%s %.*s", wanted, BRIEF(shown)).p, value);
}

/* ---- any value ---- */

static bool js_check_type(struct value_codec *codec, const struct js_plan *plan, const struct tree *value)
{
    static const enum js_kind kinds[] = {[TREE_NULL] = JS_NULL,    [TREE_BOOLEAN] = JS_BOOLEAN, [TREE_INTEGER] = JS_NUMBER,
                                         [TREE_REAL] = JS_NUMBER,  [TREE_STRING] = JS_STRING,   [TREE_ARRAY] = JS_ARRAY,
                                         [TREE_OBJECT] = JS_OBJECT};
    if (plan->types >> kinds[value->kind] & 1) return true;
    bool is_integer =
        value->kind == TREE_INTEGER || (value->kind == TREE_REAL && !plan->is_draft_4 && js_decimal_of(codec, value).exponent >= 0);
    return (is_integer && plan->types >> JS_INTEGER & 1) || js_refuse_by(codec, plan->keywords[JS_KEY_TYPE], "the type", value);
}

static bool js_check_listed(struct value_codec *codec, const struct js_plan *plan, const struct tree *value)
{
    const struct tree *constant = plan->keywords[JS_KEY_CONST], *list = plan->keywords[JS_KEY_ENUM];
    if (!constant && !list) return true;
    js_pay_for_comparisons(&codec->work, value, js_halvings(plan->values.count));
    /* Draft 4 has no "const", but many validators obey it anyway, and schemas rely on that in "oneOf". */
    bool differs = constant && js_order_of_values(constant, value) != 0;
    if (differs && !(plan->is_draft_4 && js_guess(codec))) return js_refuse_by(codec, constant, "the constant", value);
    for (uint32_t low = 0, high = plan->values.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order = js_order_of_values(value, plan->values.at[middle]);
        if (order == 0) return true;
        if (order > 0) low = middle + 1;
        if (order < 0) high = middle;
    }
    return !list || js_refuse_by(codec, list, "one of", value);
}

/* A limit that is no natural number is ignored. */
static bool js_check_count(struct value_codec *codec, const struct tree *least, const struct tree *most, size_t count, const char *unit)
{
    for (int i = 0; i < 2; i++) {
        const struct tree *keyword = i == 0 ? least : most;
        if (!keyword) continue;
        struct decimal number = js_decimal_of(codec, keyword);
        uint64_t limit;
        if (decimal_to_integer(&number, 64, false, &limit) && (i == 0 ? count < limit : count > limit))
            return value_refuse(codec, "it has %zu %s, but %.*s is %.*s", count, unit, BRIEF(keyword->name), BRIEF(keyword->text));
    }
    return true;
}

/* ---- numbers and strings ---- */

bool js_can_divide_by(const struct tree *divisor)
{
    struct decimal number;
    return decimal_parse(divisor->text, &number) && decimal_digit_count(&number) <= DIVISOR_DIGITS_MAX;
}

/* Exact, so 0.3 is a multiple of 0.1. */
static bool js_is_multiple(struct value_codec *codec, const struct decimal *number, const struct tree *keyword)
{
    struct decimal divisor = js_decimal_of(codec, keyword);
    if (!js_can_divide_by(keyword)) return js_guess(codec);
    uint64_t digits = 0, rest = 0;
    for (size_t i = 0; i < decimal_digit_count(&divisor); i++) digits = 10 * digits + decimal_digit(&divisor, i);
    if (digits == 0 || decimal_digit_count(number) == 0) return true;
    if (number->exponent < divisor.exponent) return false;
    /* The divisor has fewer than 64 factors 2 and 5, so further zeros change nothing. */
    size_t count = decimal_digit_count(number) + (size_t)min_i64(number->exponent - divisor.exponent, 64);
    work_spend(&codec->work, count);
    for (size_t i = 0; i < count; i++) rest = (10 * rest + decimal_digit(number, i)) % digits;
    return rest == 0;
}

/* `sign` is 1 for an upper limit, and -1 for a lower one. */
static bool js_check_limit(struct value_codec *codec, const struct tree *limit, int sign, bool is_exclusive, const struct tree *value)
{
    if (!tree_is_number(limit)) return true;
    struct decimal number = js_decimal_of(codec, value), edge = js_decimal_of(codec, limit);
    if (sign * decimal_compare(&number, &edge) < (is_exclusive ? 0 : 1)) return true;
    return js_refuse_by(codec, limit, is_exclusive ? (sign > 0 ? "less than" : "more than") : (sign > 0 ? "at most" : "at least"), value);
}

static bool js_check_number(struct value_codec *codec, const struct js_plan *plan, const struct tree *value)
{
    const struct tree *const *keywords = plan->keywords, *below = keywords[JS_KEY_EXCLUSIVE_MAXIMUM],
                             *above = keywords[JS_KEY_EXCLUSIVE_MINIMUM];
    if (!js_check_limit(codec, keywords[JS_KEY_MAXIMUM], 1, js_is_true(below), value) || !js_check_limit(codec, below, 1, true, value))
        return false;
    if (!js_check_limit(codec, keywords[JS_KEY_MINIMUM], -1, js_is_true(above), value) || !js_check_limit(codec, above, -1, true, value))
        return false;
    if (!keywords[JS_KEY_MULTIPLE_OF]) return true;
    struct decimal number = js_decimal_of(codec, value);
    return js_is_multiple(codec, &number, keywords[JS_KEY_MULTIPLE_OF]) ||
           js_refuse_by(codec, keywords[JS_KEY_MULTIPLE_OF], "a multiple of", value);
}

static bool js_check_string(struct value_codec *codec, struct js_plan *plan, const struct tree *value)
{
    const struct tree *least = plan->keywords[JS_KEY_MIN_LENGTH], *most = plan->keywords[JS_KEY_MAX_LENGTH],
                      *pattern = plan->keywords[JS_KEY_PATTERN];
    size_t characters = 0;
    if (least || most) work_spend(&codec->work, value->text.n / 8);
    for (size_t i = 0; (least || most) && i < value->text.n; i++) characters += (value->text.p[i] & 0xc0) != 0x80;
    if (!js_check_count(codec, least, most, characters, "characters")) return false;
    if (!pattern) return true;
    if (!js_has_pattern(codec, &plan->pattern)) return js_guess(codec);
    return js_finds_pattern(codec, &plan->pattern, value->text) || js_refuse_by(codec, pattern, "a match of the pattern", value);
}

/* ---- arrays and objects ---- */

static void js_at_item(struct value_codec *codec, const struct tree *container, uint32_t index)
{
    value_at_index(codec, index);
    if (container->kind == TREE_OBJECT) value_at_name(codec, ((const struct tree *)container->items.at[index])->name);
}

static bool js_check_item(struct value_codec *codec, struct js_rule *rule, const struct tree *container, uint32_t index, bool *seen)
{
    if (!rule) return true;
    if (seen) seen[index] = true;
    js_at_item(codec, container, index);
    return js_check(codec, rule, container->items.at[index], NULL);
}

static bool js_check_unique(struct value_codec *codec, const struct tree *array)
{
    js_pay_for_comparisons(&codec->work, array, js_halvings(array->items.count));
    if (codec->work.failed) return false;
    struct items sorted = items_sorted(&codec->work, array->items, js_order_of_values);
    for (uint32_t i = 1; i < sorted.count; i++) {
        if (js_order_of_values(sorted.at[i - 1], sorted.at[i]) == 0)
            return value_refuse(codec, "its items must be unique, but two are equal");
    }
    return true;
}

static bool js_check_contains(struct value_codec *codec, const struct js_plan *plan, const struct tree *array, bool *seen)
{
    static const char unit[] = "items that fit \"contains\"";
    size_t count = 0, certain = 0;
    ITEMS_FOR_EACH (&codec->work, array->items, const struct tree, item) {
        enum js_outcome outcome = js_outcome_of(codec, plan->rules[JS_KEY_CONTAINS].at[0], item, NULL);
        if (outcome == JS_FAILS) continue;
        count++;
        certain += outcome == JS_FITS;
        if (seen) seen[item_at] = true;
    }
    if (count == 0 && !plan->keywords[JS_KEY_MIN_CONTAINS]) return value_refuse(codec, "none of its items fits \"contains\"");
    return js_check_count(codec, plan->keywords[JS_KEY_MIN_CONTAINS], NULL, count, unit) &&
           js_check_count(codec, NULL, plan->keywords[JS_KEY_MAX_CONTAINS], certain, unit);
}

static bool js_check_array(struct value_codec *codec, const struct js_plan *plan, const struct tree *array, bool *seen)
{
    const struct items *tuple = &plan->rules[JS_KEY_PREFIX_ITEMS];
    if (!js_check_count(codec, plan->keywords[JS_KEY_MIN_ITEMS], plan->keywords[JS_KEY_MAX_ITEMS], array->items.count, "items"))
        return false;
    if (js_is_true(plan->keywords[JS_KEY_UNIQUE_ITEMS]) && !js_check_unique(codec, array)) return false;
    if (plan->keywords[JS_KEY_CONTAINS] && !js_check_contains(codec, plan, array, seen)) return false;
    for (uint32_t i = 0; i < array->items.count && work_goes_on(&codec->work); i++) {
        if (!js_check_item(codec, i < tuple->count ? tuple->at[i] : js_only_rule(plan, JS_KEY_ITEMS), array, i, seen)) return false;
    }
    return true;
}

static bool js_check_required(struct value_codec *codec, const struct tree *names, const struct tree *object)
{
    ITEMS_FOR_EACH (&codec->work, names->items, const struct tree, name) {
        if (name->kind != TREE_STRING || items_find(&codec->work, object->by_name, name->text)) continue;
        value_at_name(codec, name->text);
        return value_refuse(codec, "it is required, but missing");
    }
    return true;
}

static bool js_check_member(struct value_codec *codec, const struct js_plan *plan, const struct tree *object, uint32_t index, bool *seen)
{
    const struct tree *member = object->items.at[index];
    struct js_rule *own = items_find(&codec->work, plan->rules[JS_KEY_PROPERTIES], member->name),
                   *names = js_only_rule(plan, JS_KEY_PROPERTY_NAMES);
    value_at_name(codec, member->name);
    if (names && !js_check(codec, names, &(struct tree){.kind = TREE_STRING, .text = member->name}, NULL)) return false;
    if (!js_check_item(codec, own, object, index, seen)) return false;
    bool is_described = own != NULL;
    ITEMS_FOR_EACH (&codec->work, plan->rules[JS_KEY_PATTERN_PROPERTIES], struct js_rule, rule) {
        bool is_known = js_has_pattern(codec, rule);
        if (is_known && !js_finds_pattern(codec, rule, member->name)) continue;
        if (!(is_known ? js_check_item(codec, rule, object, index, seen) : js_guess(codec))) return false;
        if (seen) seen[index] = true;
        is_described = true;
    }
    return is_described || js_check_item(codec, js_only_rule(plan, JS_KEY_ADDITIONAL_PROPERTIES), object, index, seen);
}

static bool js_check_object(struct value_codec *codec, const struct js_plan *plan, const struct tree *object, bool *seen)
{
    const struct tree *const *keywords = plan->keywords;
    if (!js_check_count(codec, keywords[JS_KEY_MIN_PROPERTIES], keywords[JS_KEY_MAX_PROPERTIES], object->items.count, "properties"))
        return false;
    if (keywords[JS_KEY_REQUIRED] && !js_check_required(codec, keywords[JS_KEY_REQUIRED], object)) return false;
    for (uint32_t i = 0; i < object->items.count && work_goes_on(&codec->work); i++) {
        if (!js_check_member(codec, plan, object, i, seen)) return false;
    }
    return true;
}

static bool js_check_dependencies(struct value_codec *codec, struct items rules, const struct tree *object, bool *seen)
{
    ITEMS_FOR_EACH (&codec->work, rules, struct js_rule, rule) {
        if (!items_find(&codec->work, object->by_name, rule->name)) continue;
        bool fits = rule->json->kind != TREE_ARRAY ? js_check(codec, rule, object, seen)
                                                   : value_enter(codec) && value_leave(codec, js_check_required(codec, rule->json, object));
        if (!fits) return false;
    }
    return true;
}

static bool js_check_by_kind(struct value_codec *codec, struct js_plan *plan, const struct tree *value, bool *seen)
{
    if (tree_is_number(value)) return js_check_number(codec, plan, value);
    if (value->kind == TREE_STRING) return js_check_string(codec, plan, value);
    if (value->kind == TREE_ARRAY) return value_enter(codec) && value_leave(codec, js_check_array(codec, plan, value, seen));
    return value->kind != TREE_OBJECT || (value_enter(codec) && value_leave(codec, js_check_object(codec, plan, value, seen)) &&
                                          js_check_dependencies(codec, plan->rules[JS_KEY_DEPENDENT_REQUIRED], value, seen) &&
                                          js_check_dependencies(codec, plan->rules[JS_KEY_DEPENDENT_SCHEMAS], value, seen));
}

/* ---- schemas that apply to the same value ---- */

static bool *js_new_flags(struct value_codec *codec, const struct tree *value)
{
    work_spend(&codec->work, value->items.count / 4);
    return work_alloc(&codec->work, value->items.count * sizeof(bool));
}

/* What a schema has evaluated counts only if the value fits it. */
static enum js_outcome js_outcome_of(struct value_codec *codec, struct js_rule *rule, const struct tree *value, bool *seen)
{
    bool *own = seen ? js_new_flags(codec, value) : NULL;
    uint64_t guesses = codec->js_guesses;
    codec->trials++;
    bool fits = js_check(codec, rule, value, own);
    codec->trials--;
    for (uint32_t i = 0; fits && seen && i < value->items.count; i++) seen[i] |= own[i];
    if (!fits) codec->js_guesses = guesses;
    return !fits ? JS_FAILS : codec->js_guesses == guesses ? JS_FITS : JS_MAY_FIT;
}

bool js_fits(struct value_codec *codec, struct js_rule *rule, const struct tree *value)
{
    return js_outcome_of(codec, rule, value, NULL) != JS_FAILS;
}

/* If only one alternative allows the value's type, as for an optional field, that one explains the refusal. */
static bool js_refuse_alternatives(struct value_codec *codec, const struct js_plan *plan, enum js_keyword keyword, const struct tree *value)
{
    struct js_rule *candidate = NULL;
    size_t count = 0;
    if (codec->trials > 0) return false;
    codec->trials++;
    ITEMS_FOR_EACH (&codec->work, plan->rules[keyword], struct js_rule, rule) {
        if (rule->plan && !js_check_type(codec, rule->plan, value)) continue;
        candidate = rule;
        count++;
    }
    codec->trials--;
    if (count == 1) return js_check(codec, candidate, value, NULL);
    return value_expected(codec, keyword == JS_KEY_ANY_OF ? "a value that fits \"anyOf\"" : "a value that fits \"oneOf\"", value);
}

static bool js_check_alternatives(struct value_codec *codec, const struct js_plan *plan, enum js_keyword keyword, const struct tree *value,
                                  bool *seen)
{
    size_t count = 0, certain = 0;
    ITEMS_FOR_EACH (&codec->work, plan->rules[keyword], struct js_rule, rule) {
        enum js_outcome outcome = js_outcome_of(codec, rule, value, seen);
        count += outcome != JS_FAILS;
        certain += outcome == JS_FITS;
        if (count > 0 && keyword == JS_KEY_ANY_OF && !seen) break;
        if (certain > 1 && keyword == JS_KEY_ONE_OF) return value_refuse(codec, "it fits more than one alternative of \"oneOf\"");
    }
    return count > 0 || js_refuse_alternatives(codec, plan, keyword, value);
}

/* What a reference without a target would evaluate is not known, so it may be everything. */
static bool js_check_reference(struct value_codec *codec, struct items targets, const struct tree *value, bool *seen)
{
    if (targets.count == 0 && seen) memset(seen, true, value->items.count);
    if (targets.count == 0) return js_guess(codec);
    struct js_rule *target = targets.at[0];
    for (const struct js_scope *scope = targets.count > 1 ? codec->js_scope : NULL; scope; scope = scope->outer) {
        ITEMS_FOR_EACH (&codec->work, targets, struct js_rule, anchor) {
            if (anchor->json->target == scope->resource) target = anchor;
        }
    }
    return js_check(codec, target, value, seen);
}

static bool js_check_condition(struct value_codec *codec, const struct js_plan *plan, const struct tree *value, bool *seen)
{
    struct js_rule *then = js_only_rule(plan, JS_KEY_THEN), *otherwise = js_only_rule(plan, JS_KEY_ELSE);
    enum js_outcome outcome = js_outcome_of(codec, plan->rules[JS_KEY_IF].at[0], value, seen);
    if (outcome == JS_MAY_FIT) {
        bool fits_otherwise = !otherwise || js_outcome_of(codec, otherwise, value, seen) != JS_FAILS;
        if (fits_otherwise && then) (void)js_outcome_of(codec, then, value, seen);
        if (fits_otherwise) return true;
    }
    struct js_rule *consequence = outcome == JS_FAILS ? otherwise : then;
    return !consequence || js_check(codec, consequence, value, seen);
}

static bool js_check_combined(struct value_codec *codec, const struct js_plan *plan, const struct tree *value, bool *seen)
{
    const struct tree *const *keywords = plan->keywords;
    if (keywords[JS_KEY_REF] && !js_check_reference(codec, plan->rules[JS_KEY_REF], value, seen)) return false;
    if (keywords[JS_KEY_DYNAMIC_REF] && !js_check_reference(codec, plan->rules[JS_KEY_DYNAMIC_REF], value, seen)) return false;
    ITEMS_FOR_EACH (&codec->work, plan->rules[JS_KEY_ALL_OF], struct js_rule, rule) {
        if (!js_check(codec, rule, value, seen)) return false;
    }
    if (keywords[JS_KEY_ANY_OF] && !js_check_alternatives(codec, plan, JS_KEY_ANY_OF, value, seen)) return false;
    if (keywords[JS_KEY_ONE_OF] && !js_check_alternatives(codec, plan, JS_KEY_ONE_OF, value, seen)) return false;
    if (keywords[JS_KEY_NOT] && js_outcome_of(codec, plan->rules[JS_KEY_NOT].at[0], value, NULL) == JS_FITS)
        return value_expected(codec, "a value that \"not\" does not rule out", value);
    return !keywords[JS_KEY_IF] || js_check_condition(codec, plan, value, seen);
}

static bool js_check_unevaluated(struct value_codec *codec, struct js_rule *rule, const struct tree *value, const bool *own, bool *seen)
{
    for (uint32_t i = 0; i < value->items.count; i++) {
        if (!own[i] && !js_check_item(codec, rule, value, i, NULL)) return false;
        if (seen) seen[i] = true;
    }
    return true;
}

/* Only the first visit of a resource matters, so the scope is never longer than the list of resources. */
static bool js_enters_resource(struct value_codec *codec, const struct tree *resource)
{
    if (((const struct js_node *)codec->parsed)->dynamic_anchors->count == 0) return false;
    const struct js_scope *scope = codec->js_scope;
    while (scope && scope->resource != resource && work_goes_on(&codec->work)) scope = scope->outer;
    return !scope;
}

static bool js_check(struct value_codec *codec, struct js_rule *rule, const struct tree *value, bool *seen)
{
    if (!work_goes_on(&codec->work)) return false;
    if (rule->json->kind != TREE_OBJECT)
        return rule->json->kind != TREE_BOOLEAN || js_is_true(rule->json) || value_refuse(codec, "the schema does not allow it");
    struct js_plan *plan = js_plan_of(codec, rule);
    if (!plan || !work_descend(&codec->work)) return false;
    struct js_rule *rest = js_only_rule(plan, value->kind == TREE_ARRAY ? JS_KEY_UNEVALUATED_ITEMS : JS_KEY_UNEVALUATED_PROPERTIES);
    bool *own = rest && value->items.count > 0 ? js_new_flags(codec, value) : NULL;
    const struct js_scope scope = {rule->json->target, codec->js_scope};
    if (js_enters_resource(codec, scope.resource)) codec->js_scope = &scope;
    bool fits = js_check_type(codec, plan, value) && js_check_listed(codec, plan, value) &&
                js_check_by_kind(codec, plan, value, own ? own : seen) && js_check_combined(codec, plan, value, own ? own : seen) &&
                (!own || (value_enter(codec) && value_leave(codec, js_check_unevaluated(codec, rest, value, own, seen))));
    codec->js_scope = scope.outer;
    work_ascend(&codec->work);
    return fits;
}

/* ---- the text ---- */

/* Only an escape can spell half of a surrogate pair. Such a string is rare, so it is simply written with escapes throughout. */
static void js_print_string(struct value_codec *codec, struct slice text)
{
    if (js_find_surrogate(text) == text.n) {
        value_put_string(codec, text);
        return;
    }
    value_put_word(codec, "\"");
    for (size_t at = 0, size; at < text.n && work_goes_on(&codec->work); at += size) {
        const uint8_t *c = text.p + at;
        size = charset_utf8_size(c, text.n - at);
        if (size == 0) {
            size = JS_SURROGATE_BYTES;
            value_put_format(codec, "\\u%04x", 0xd000u | (c[1] & 0x3fu) << 6 | (c[2] & 0x3fu));
        } else if (*c == '"' || *c == '\\' || charset_is_control(c, size)) {
            value_put_format(codec, "\\u%04x", c[size - 1]);
        } else {
            value_put(codec, slice_make(c, size));
        }
    }
    value_put_word(codec, "\"");
}

void js_print_value(struct value_codec *codec, const struct tree *value)
{
    if (value->kind == TREE_STRING) js_print_string(codec, value->text);
    if (value->kind < TREE_STRING) value_put(codec, value->text);
    if (value->kind <= TREE_STRING) return;
    value_put_word(codec, value->kind == TREE_OBJECT ? "{" : "[");
    ITEMS_FOR_EACH (&codec->work, value->items, const struct tree, item) {
        if (item_at > 0) value_put_word(codec, ",");
        if (value->kind == TREE_OBJECT) {
            js_print_string(codec, item->name);
            value_put_word(codec, ":");
        }
        js_print_value(codec, item);
    }
    value_put_word(codec, value->kind == TREE_OBJECT ? "}" : "]");
}

bool json_schema_write_value(struct value_codec *codec, struct slice, const struct tree *json)
{
    bool fits = value_pay_for_plans(codec) && js_check(codec, js_rule_of(codec, ((const struct js_node *)codec->parsed)->json), json, NULL);
    if (fits && codec->prints) js_print_value(codec, json);
    return fits;
}

const struct tree *js_read_tree(struct value_codec *codec, const struct value_frame *frame)
{
    if (!text_is_utf8(frame->data) && !value_refuse(codec, "the JSON is not valid UTF-8")) return NULL;
    const struct tree *json = tree_parse(&codec->work, frame->data, TREE_JSON_VALUE);
    return !codec->work.failed && json_schema_write_value(codec, SLICE_NULL, json) ? json : NULL;
}

bool json_schema_read_value(struct value_codec *codec, const struct value_frame *frame) { return js_read_tree(codec, frame) != NULL; }

struct slice json_schema_type_name(struct value_codec *codec, const struct value_frame *)
{
    struct slice title = tree_get_string(&codec->work, ((const struct js_node *)codec->parsed)->json, "title");
    if (title.n == 0) (void)value_refuse(codec, "the schema has no title to name its subject after");
    return title.n ? title : SLICE_NULL;
}
