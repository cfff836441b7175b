/* Makes up a value of a JSON Schema. No construction meets every combination of keywords, so each value is chosen among a few candidates,
 * by the check. If none fits, the first stands in for the user to correct. */
#include "broker/registry/formats/json_schema_value_internal.h"

#include "common/array.h"
#include "common/checked.h"

#define PARTS_MAX       256u
#define SIZE_WANTED_MAX 4096
#define WHOLE_MAX       1e15 /* up to here a double holds every integer */

/* The search for one value. */
struct js_search {
    struct value_codec *codec;
    const struct js_search *outer;
    struct items rules;    /* that the value must fit */
    struct items parts;    /* of struct js_rule, with plans: those rules, what they refer to, and one of their alternatives */
    uint32_t alternatives; /* the most that one of the parts has */
    bool has_room, fits;
    const struct tree *value; /* the candidate that fits, or else the first; NULL without one */
};

static struct js_search js_search_value(struct value_codec *codec, const struct js_search *outer, struct items rules);

static void js_offer(struct js_search *s, const struct tree *candidate)
{
    if (!candidate || s->fits) return;
    bool fits = true;
    ITEMS_FOR_EACH (&s->codec->work, s->rules, struct js_rule, rule) fits = fits && js_fits(s->codec, rule, candidate);
    if (fits || !s->value) s->value = candidate;
    s->fits = fits;
}

static void js_add_parts(struct js_search *s, struct items rules, uint32_t alternative)
{
    ITEMS_FOR_EACH (&s->codec->work, rules, struct js_rule, rule) {
        const struct js_plan *plan = rule->json->kind == TREE_OBJECT && s->parts.count < PARTS_MAX ? js_plan_of(s->codec, rule) : NULL;
        if (!plan) continue;
        items_add(&s->codec->work, &s->parts, rule);
        js_add_parts(s, plan->rules[JS_KEY_REF], alternative);
        if (plan->rules[JS_KEY_DYNAMIC_REF].count > 0)
            js_add_parts(s, (struct items){plan->rules[JS_KEY_DYNAMIC_REF].at, 1, 0}, alternative);
        js_add_parts(s, plan->rules[JS_KEY_ALL_OF], alternative);
        for (int i = 0; i < 2; i++) {
            struct items list = plan->rules[i == 0 ? JS_KEY_ANY_OF : JS_KEY_ONE_OF];
            if (list.count > s->alternatives) s->alternatives = list.count;
            if (list.count > 0) js_add_parts(s, (struct items){&list.at[alternative % list.count], 1, 0}, alternative);
        }
    }
}

/* From the first part that has it, or NULL. */
static const struct tree *js_wanted(const struct js_search *s, enum js_keyword keyword)
{
    ITEMS_FOR_EACH (&s->codec->work, s->parts, const struct js_rule, part) {
        if (part->plan->keywords[keyword]) return part->plan->keywords[keyword];
    }
    return NULL;
}

static size_t js_wanted_size(const struct js_search *s, enum js_keyword keyword, size_t otherwise)
{
    int64_t size;
    return tree_integer(js_wanted(s, keyword), 0, SIZE_WANTED_MAX, &size) ? (size_t)size : otherwise;
}

static bool js_is_part_of_outer(const struct js_search *s, const struct js_rule *part)
{
    for (const struct js_search *outer = s->outer; outer; outer = outer->outer) {
        ITEMS_FOR_EACH (&s->codec->work, outer->parts, const struct js_rule, other) {
            if (other->json == part->json) return true;
        }
    }
    return false;
}

/* Whether the items or properties would be described only by parts that already describe a value around this one. */
static bool js_repeats_outer(const struct js_search *s)
{
    bool repeats = false;
    ITEMS_FOR_EACH (&s->codec->work, s->parts, const struct js_rule, part) {
        const struct tree *const *keywords = part->plan->keywords;
        if (!keywords[JS_KEY_PROPERTIES] && !keywords[JS_KEY_ITEMS] && !keywords[JS_KEY_PREFIX_ITEMS] && !keywords[JS_KEY_CONTAINS] &&
            !tree_is(keywords[JS_KEY_ADDITIONAL_PROPERTIES], TREE_OBJECT))
            continue;
        if (!js_is_part_of_outer(s, part)) return false;
        repeats = true;
    }
    return repeats;
}

/* ---- single values ---- */

static void js_offer_named_values(struct js_search *s)
{
    struct work *work = &s->codec->work;
    ITEMS_FOR_EACH (work, s->parts, const struct js_rule, part) {
        const struct tree *examples = tree_get(work, part->json, "examples"), *initial = tree_get(work, part->json, "default"),
                          *list = part->plan->keywords[JS_KEY_ENUM];
        js_offer(s, part->plan->keywords[JS_KEY_CONST]);
        if (tree_is(examples, TREE_ARRAY) && examples->items.count > 0) js_offer(s, examples->items.at[0]);
        if (!tree_is(initial, TREE_NULL)) js_offer(s, initial);
        for (uint32_t i = 0; list && !s->fits && i < list->items.count && work_goes_on(work); i++) js_offer(s, list->items.at[i]);
    }
}

static void js_offer_text(struct js_search *s, struct slice text) { js_offer(s, tree_new(&s->codec->work, TREE_STRING, text)); }

static void js_offer_strings(struct js_search *s)
{
    static const char *const FORMATS[][2] = {{"date", "2026-01-01"},      {"date-time", "2026-01-01T00:00:00Z"},
                                             {"duration", "PT1H"},        {"email", "name@example.com"},
                                             {"hostname", "example.com"}, {"ipv4", "192.0.2.1"},
                                             {"ipv6", "2001:db8::1"},     {"time", "00:00:00Z"},
                                             {"uuid", EXAMPLE_UUID},      {"uri", "https://example.com/"}};
    struct work *work = &s->codec->work;
    ITEMS_FOR_EACH (work, s->parts, const struct js_rule, part) {
        struct slice format = tree_get_string(work, part->json, "format");
        for (size_t i = 0; i < ARRAY_COUNT(FORMATS); i++) {
            if (slice_equal_str(format, FORMATS[i][0])) js_offer_text(s, slice_str(FORMATS[i][1]));
        }
    }
    size_t least = js_wanted_size(s, JS_KEY_MIN_LENGTH, 0);
    struct text plain = {.work = work};
    do text_put(&plain, EXAMPLE_STRING);
    while (plain.n < least && !work->failed);
    plain.n = min_size(plain.n, js_wanted_size(s, JS_KEY_MAX_LENGTH, SIZE_MAX));
    js_offer_text(s, text_slice(&plain));
    const struct tree *pattern = js_wanted(s, JS_KEY_PATTERN);
    if (pattern) js_offer_text(s, js_pattern_example(work, pattern->text, 1));
    if (pattern && least > 1) js_offer_text(s, js_pattern_example(work, pattern->text, least));
}

static void js_offer_number(struct js_search *s, double number)
{
    struct work *work = &s->codec->work;
    if (!(number > -WHOLE_MAX && number < WHOLE_MAX)) return;
    struct slice text = work_printf(work, "%.15g", number);
    js_offer(s, tree_new(work, strpbrk((const char *)text.p, ".e") ? TREE_REAL : TREE_INTEGER, text));
}

/* Zero, each limit, the multiples beside it, and the middle between the limits. */
static void js_offer_numbers(struct js_search *s)
{
    static const enum js_keyword LIMITS[] = {JS_KEY_MINIMUM, JS_KEY_EXCLUSIVE_MINIMUM, JS_KEY_MAXIMUM, JS_KEY_EXCLUSIVE_MAXIMUM};
    struct work *work = &s->codec->work;
    const struct tree *divisor = js_wanted(s, JS_KEY_MULTIPLE_OF);
    double unit = divisor ? tree_double(work, divisor) : 1, sum = 0;
    js_offer_number(s, 0);
    for (size_t i = 0; i < ARRAY_COUNT(LIMITS); i++) {
        const struct tree *limit = js_wanted(s, LIMITS[i]);
        if (!tree_is_number(limit)) continue;
        js_offer(s, limit);
        double edge = tree_double(work, limit), units = unit > 0 ? edge / unit : 0;
        for (int64_t step = -1; step <= 1 && units > -WHOLE_MAX && units < WHOLE_MAX; step++)
            js_offer_number(s, (double)((int64_t)units + step) * unit);
        sum += edge;
    }
    js_offer_number(s, sum / 2);
}

/* ---- arrays and objects ---- */

static void js_add_rules(struct work *work, struct items *rules, struct items more)
{
    ITEMS_FOR_EACH (work, more, struct js_rule, rule) items_add(work, rules, rule);
}

/* Adds an item that fits the rules. One that is needed is added even if it does not fit. False if there is none. */
static bool js_add_item(const struct js_search *s, struct tree *container, struct slice name, struct items rules, bool is_needed)
{
    if (!value_enter(s->codec)) return false;
    struct js_search item = js_search_value(s->codec, s, rules);
    bool is_added = item.value && (item.fits || is_needed);
    if (is_added) tree_put(&s->codec->work, container, name, item.value);
    return value_leave(s->codec, is_added);
}

static const struct tree *js_make_array(const struct js_search *s, bool is_full)
{
    struct work *work = &s->codec->work;
    struct tree *array = tree_new(work, TREE_ARRAY, SLICE_NULL);
    const struct tree *tuple = js_wanted(s, JS_KEY_PREFIX_ITEMS);
    size_t least = js_wanted_size(s, JS_KEY_MIN_ITEMS, 0), wanted = !is_full ? 0 : tuple ? tuple->items.count : 1;
    for (uint32_t i = 0; i < max_size(least, wanted); i++) {
        struct items rules = {0};
        ITEMS_FOR_EACH (work, s->parts, const struct js_rule, part) {
            struct items leading = part->plan->rules[JS_KEY_PREFIX_ITEMS];
            js_add_rules(work, &rules, i < leading.count ? (struct items){&leading.at[i], 1, 0} : part->plan->rules[JS_KEY_ITEMS]);
            if (i == 0) js_add_rules(work, &rules, part->plan->rules[JS_KEY_CONTAINS]);
        }
        if (!js_add_item(s, array, SLICE_NULL, rules, i < least)) break;
    }
    return array;
}

static bool js_has_name(struct work *work, const struct tree *list, struct slice name)
{
    ITEMS_FOR_EACH (work, list->items, const struct tree, item) {
        if (work_same(work, list->kind == TREE_OBJECT ? item->name : item->text, name)) return true;
    }
    return false;
}

static void js_add_property(const struct js_search *s, struct tree *object, struct slice name, bool is_full)
{
    struct work *work = &s->codec->work;
    struct items rules = {0};
    bool is_needed = false;
    ITEMS_FOR_EACH (work, s->parts, const struct js_rule, part) {
        const struct tree *required = part->plan->keywords[JS_KEY_REQUIRED];
        struct js_rule *own = items_find(work, part->plan->rules[JS_KEY_PROPERTIES], name);
        if (own) items_add(work, &rules, own);
        if (!own) js_add_rules(work, &rules, part->plan->rules[JS_KEY_ADDITIONAL_PROPERTIES]);
        is_needed |= required && js_has_name(work, required, name);
    }
    if ((is_needed || is_full) && !js_has_name(work, object, name)) (void)js_add_item(s, object, name, rules, is_needed);
}

static const struct tree *js_make_object(const struct js_search *s, bool is_full)
{
    struct work *work = &s->codec->work;
    struct tree *object = tree_new(work, TREE_OBJECT, SLICE_NULL);
    ITEMS_FOR_EACH (work, s->parts, const struct js_rule, part) {
        const struct tree *properties = part->plan->keywords[JS_KEY_PROPERTIES], *required = part->plan->keywords[JS_KEY_REQUIRED];
        for (uint32_t i = 0; properties && i < properties->items.count; i++)
            js_add_property(s, object, ((const struct tree *)properties->items.at[i])->name, is_full);
        for (uint32_t i = 0; required && i < required->items.count; i++) {
            const struct tree *name = required->items.at[i];
            if (name->kind == TREE_STRING) js_add_property(s, object, name->text, is_full);
        }
    }
    if (is_full && !js_wanted(s, JS_KEY_PROPERTIES) && js_wanted(s, JS_KEY_ADDITIONAL_PROPERTIES))
        js_add_property(s, object, SLICE_LITERAL("key"), true);
    object->by_name = items_by_name(work, object->items);
    return object;
}

static void js_offer_containers(struct js_search *s, const struct tree *(*make)(const struct js_search *s, bool is_full))
{
    if (s->fits || js_repeats_outer(s)) return;
    if (s->has_room) js_offer(s, make(s, true));
    if (!s->fits) js_offer(s, make(s, false));
}

/* ---- any value ---- */

/* A bit for each enum js_kind. Without "type", the other keywords tell what is meant. */
static unsigned js_wanted_types(const struct js_search *s)
{
    unsigned types = ~0u;
    ITEMS_FOR_EACH (&s->codec->work, s->parts, const struct js_rule, part) {
        unsigned own = part->plan->types;
        types &= own | (own >> JS_NUMBER & 1) << JS_INTEGER;
    }
    if (types != ~0u) return types;
    if (!js_wanted(s, JS_KEY_PROPERTIES) && !js_wanted(s, JS_KEY_REQUIRED)) types &= ~(1u << JS_OBJECT);
    if (!js_wanted(s, JS_KEY_ITEMS) && !js_wanted(s, JS_KEY_PREFIX_ITEMS)) types &= ~(1u << JS_ARRAY);
    /* A string would fit in place of a container that repeats, but nobody means that. */
    unsigned containers = types & (1u << JS_OBJECT | 1u << JS_ARRAY);
    return containers ? containers : types;
}

static struct js_search js_search_value(struct value_codec *codec, const struct js_search *outer, struct items rules)
{
    struct js_search s = {.codec = codec, .outer = outer, .rules = rules, .alternatives = 1, .has_room = example_has_room(codec)};
    struct work *work = &codec->work;
    bool may_be_null = false;
    for (uint32_t i = 0; i < s.alternatives && !s.fits && work_goes_on(work); i++) {
        s.parts = (struct items){0};
        js_add_parts(&s, rules, i);
        js_offer_named_values(&s);
        unsigned types = js_wanted_types(&s);
        if (types >> JS_OBJECT & 1) js_offer_containers(&s, js_make_object);
        if (types >> JS_ARRAY & 1) js_offer_containers(&s, js_make_array);
        if (types >> JS_STRING & 1 && !s.fits) js_offer_strings(&s);
        if (types >> JS_INTEGER & 1 && !s.fits) js_offer_numbers(&s);
        if (types >> JS_BOOLEAN & 1) js_offer(&s, tree_new(work, TREE_BOOLEAN, SLICE_LITERAL("false")));
        may_be_null |= types >> JS_NULL & 1;
    }
    if (may_be_null) js_offer(&s, tree_new(work, TREE_NULL, SLICE_LITERAL("null")));
    return s;
}

bool json_schema_write_example(struct value_codec *codec, struct slice)
{
    void *root = js_rule_of(codec, ((const struct js_node *)codec->parsed)->json);
    const struct tree *value = js_search_value(codec, NULL, (struct items){&root, 1, 0}).value;
    if (!value) return value_refuse(codec, "the schema allows no type of value");
    js_print_value(codec, value);
    return true;
}
