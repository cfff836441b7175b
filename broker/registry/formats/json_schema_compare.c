/* The rules of Confluent's registry for JSON Schema. They compare the form of two schemas, keyword by keyword; they do not prove that one
 * takes every value of the other. An object or a tuple is "open" if it takes any further properties or items.
 *
 * Alternatives are tried in probes, which report nothing. Each pair of nodes is judged once in a round, and a pair that is met again within
 * itself counts as readable. If that pair then fails, verdicts that relied on it may be wrong: another round follows, which keeps only the
 * failures. */
#include "broker/registry/formats/json_schema_internal.h"

#include "common/str.h"

#include <stdio.h>

/* The state of a pair is one of these, or the last round in which it counted as readable. */
enum { JS_FAILED_IN_PROBE = -1, JS_REPORTED = -2 };

struct js_comparison {
    struct work *work;
    struct sides sides;
    struct map *pairs;
    int round;
    bool probing, reused_a_verdict, has_new_failure;
};

#define JS_REFUSE(c, ...) ((c)->probing ? (void)0 : work_report((c)->work, __VA_ARGS__), false)
#define AT(parent, name)  (&(struct place){(parent), slice_str(name)})

static bool js_reads(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at);

static bool js_probe(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer)
{
    bool was_probing = c->probing;
    c->probing = true;
    bool ok = js_reads(c, reader, writer, NULL);
    c->probing = was_probing;
    return ok;
}

/* ---- single values ---- */

static const struct tree *js_number(struct work *work, const struct js_node *node, const char *keyword)
{
    const struct tree *value = tree_get(work, node->json, keyword);
    return tree_is_number(value) ? value : NULL;
}

static bool js_keeps_limit(struct js_comparison *c, const struct js_limit *limit, const struct tree *reader, const struct tree *writer,
                           const struct place *at)
{
    if (!reader) return true;
    double growth = writer ? tree_double(c->work, reader) - tree_double(c->work, writer) : 0;
    if (writer && !(limit->is_upper ? growth < 0 : growth > 0)) return true;
    char type[48];
    (void)snprintf(type, sizeof type, "%s_%s", limit->label, !writer ? "ADDED" : limit->is_upper ? "DECREASED" : "INCREASED");
    struct slice before = writer ? writer->text : SLICE_LITERAL("not set");
    return JS_REFUSE(c, type, AT(at, limit->keyword), "the limit is %.*s in the %s schema and %.*s in the %s schema", BRIEF(reader->text),
                     c->sides.reader, BRIEF(before), c->sides.writer);
}

/* The number as digits times a power of ten, without zeros at the end. False if it has more than 17 digits, or is 0. */
static bool js_decimal(struct slice text, uint64_t *digits, int64_t *exponent)
{
    struct slice mantissa;
    *digits = 0;
    *exponent = 0;
    if (!str_split(&text, 'E', &mantissa)) return false;
    if (str_begins_with(text, "+")) text = slice_make(text.p + 1, text.n - 1);
    if (text.p && !str_parse_i64(text, exponent)) return false;
    for (size_t i = 0; i < mantissa.n; i++) {
        if (mantissa.p[i] == '.') *exponent -= (int64_t)(mantissa.n - i - 1);
        if (mantissa.p[i] >= '0') *digits = *digits * 10 + (uint64_t)(mantissa.p[i] - '0');
        if (*digits >= UINT64_C(100000000000000000)) return false;
    }
    for (; *digits && *digits % 10 == 0; *digits /= 10) ++*exponent;
    return *digits != 0;
}

/* Exact, which doubles are not: 0.1 divides 0.3. */
static bool js_divides(struct work *work, const struct tree *divisor, const struct tree *multiple)
{
    uint64_t a, b;
    int64_t a_exponent, b_exponent;
    work_spend(work, 64 + divisor->text.n + multiple->text.n);
    if (tree_equal(work, divisor, multiple)) return true;
    if (!js_decimal(divisor->text, &a, &a_exponent) || !js_decimal(multiple->text, &b, &b_exponent) || b_exponent < a_exponent)
        return false;
    for (int64_t i = 0; i < b_exponent - a_exponent && i < 64; i++) b = b % a * 10; /* no divisor has more twos or fives */
    return b % a == 0;
}

static bool js_reads_number(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    const struct tree *reading = js_number(c->work, reader, "multipleOf"), *writing = js_number(c->work, writer, "multipleOf");
    if (reader->kind == JS_INTEGER && writer->kind == JS_NUMBER) {
        return JS_REFUSE(c, "TYPE_NARROWED", at, "the %s schema takes only integers, the %s schema any number", c->sides.reader,
                         c->sides.writer);
    }
    if (!reading || (writing && js_divides(c->work, reading, writing))) return true;
    const char *type = !writing                                ? "MULTIPLE_OF_ADDED"
                       : js_divides(c->work, writing, reading) ? "MULTIPLE_OF_EXPANDED"
                                                               : "MULTIPLE_OF_CHANGED";
    return JS_REFUSE(c, type, AT(at, "multipleOf"), "only the %s schema requires multiples of %.*s", c->sides.reader, BRIEF(reading->text));
}

static bool js_reads_string(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    struct slice reading = tree_get_string(c->work, reader->json, "pattern"), writing = tree_get_string(c->work, writer->json, "pattern");
    if (!reading.p || (writing.p && work_same(c->work, reading, writing))) return true;
    return JS_REFUSE(c, writing.p ? "PATTERN_CHANGED" : "PATTERN_ADDED", AT(at, "pattern"), "only the %s schema has the pattern %.*s",
                     c->sides.reader, BRIEF(reading));
}

/* The first of `some` that `all` lacks, or NULL. */
static const struct slice *js_first_missing(struct work *work, struct items some, struct items all)
{
    ITEMS_FOR_EACH (work, some, const struct slice, one) {
        if (!items_find(work, all, *one)) return one;
    }
    return NULL;
}

static bool js_reads_values(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    const struct slice *lost = js_first_missing(c->work, writer->parts, reader->parts);
    if (!lost) return true;
    return JS_REFUSE(c, js_first_missing(c->work, reader->parts, writer->parts) ? "ENUM_ARRAY_CHANGED" : "ENUM_ARRAY_NARROWED",
                     AT(at, js_kind_names[reader->kind]), "the %s schema lacks the value %.*s", c->sides.reader, BRIEF(*lost));
}

/* ---- objects and arrays ---- */

static bool js_is_open(const struct js_node *node)
{
    return !node->is_closed && !node->additional && node->patterns.count == 0 &&
           (!node->unevaluated || node->unevaluated->kind == JS_ANYTHING);
}

static bool js_pattern_finds(struct work *work, struct slice expression, struct slice name)
{
    struct js_pattern pattern = js_pattern_prepare(work, expression);
    work_spend(work, pattern.compile_steps);
    const char *wrong = work->failed ? NULL : js_pattern_compile(&pattern);
    if (wrong) work_fail(work, "The pattern %.*s in patternProperties cannot be evaluated: %s", BRIEF(expression), wrong);
    return !work->failed && js_pattern_search(work, &pattern, name);
}

/* The schema for a property or an item that the node does not list; NULL if it has none. */
static const struct js_node *js_schema_of_unlisted(struct work *work, const struct js_node *node, struct slice name)
{
    ITEMS_FOR_EACH (work, node->patterns, const struct js_member, pattern) {
        if (js_pattern_finds(work, pattern->name, name)) return pattern->schema;
    }
    if (node->additional || node->is_closed || !node->unevaluated) return node->additional;
    return node->unevaluated->kind == JS_ANYTHING || node->unevaluated->kind == JS_NOTHING ? NULL : node->unevaluated;
}

/* A property or an item that only the writer lists. `at` ends with its name. */
static bool js_reads_unlisted(struct js_comparison *c, const struct js_node *reader, const struct js_node *written, const struct place *at)
{
    bool is_item = reader->kind == JS_ARRAY;
    if (js_is_open(reader)) return true;
    const struct js_node *other = js_schema_of_unlisted(c->work, reader, at->name);
    if (other ? js_reads(c, other, written, at) : written->kind == JS_NOTHING || (c->sides.is_lenient && !is_item)) return true;
    static const char *const types[2][2] = {
        {"PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"},
        {"ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"}};
    return JS_REFUSE(c, types[is_item][other != NULL], at, "the %s schema does not list this %s, and does not take it as a further one",
                     c->sides.reader, is_item ? "item" : "property");
}

/* A property or an item that only the reader lists. The writer may have put something there all the same. */
static bool js_reads_listed(struct js_comparison *c, const struct js_node *read, const struct js_node *writer, bool is_required,
                            const struct place *at)
{
    bool is_item = writer->kind == JS_ARRAY;
    if (js_is_open(writer)) {
        if (read->kind == JS_ANYTHING || (c->sides.is_lenient && !is_item && (!is_required || read->has_default))) return true;
        const char *type = is_item             ? "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"
                           : !is_required      ? "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
                           : read->has_default ? "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"
                                               : "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL";
        return JS_REFUSE(
            c, type, at, "only the %s schema lists this %s, and the %s schema allows any value there: it is not closed by \"%s\": false",
            c->sides.reader, is_item ? "item" : "property", c->sides.writer, is_item ? "additionalItems" : "additionalProperties");
    }
    const struct js_node *other = js_schema_of_unlisted(c->work, writer, at->name);
    if (other && !js_reads(c, read, other, at)) {
        return JS_REFUSE(c,
                         is_item ? "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"
                                 : "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                         at, "only the %s schema lists this, and the %s schema allows other values there", c->sides.reader,
                         c->sides.writer);
    }
    if (!is_required || read->has_default) return true;
    return JS_REFUSE(c, "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", at,
                     "only the %s schema has this required property, and it has no default", c->sides.reader);
}

static bool js_refuse_further(struct js_comparison *c, const char *label, bool takes_none, const struct place *at)
{
    char type[48];
    (void)snprintf(type, sizeof type, "%s_%s", label, takes_none ? "REMOVED" : "NARROWED");
    return JS_REFUSE(c, type, at, "the %s schema takes %s, unlike the %s schema", c->sides.reader, takes_none ? "none" : "only some",
                     c->sides.writer);
}

static bool js_reads_further(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer,
                             const struct place *parent)
{
    bool is_array = reader->kind == JS_ARRAY, may_narrow = c->sides.is_lenient && !is_array, ok = true;
    const struct place *at = AT(parent, is_array ? "additionalItems" : "additionalProperties");
    if (!writer->is_closed && (reader->is_closed || (reader->additional && !writer->additional))) {
        ok = may_narrow || js_refuse_further(c, is_array ? "ADDITIONAL_ITEMS" : "ADDITIONAL_PROPERTIES", reader->is_closed, at);
    } else if (reader->additional && writer->additional) {
        ok = js_reads(c, reader->additional, writer->additional, at);
    }
    const struct js_node *reading = reader->unevaluated, *writing = writer->unevaluated;
    if (!reading || (writing && (writing->kind == JS_NOTHING || reading->kind == JS_ANYTHING))) return ok;
    at = AT(parent, is_array ? "unevaluatedItems" : "unevaluatedProperties");
    if (writing && writing->kind != JS_ANYTHING && reading->kind != JS_NOTHING) return js_reads(c, reading, writing, at) && ok;
    if (may_narrow) return ok;
    return js_refuse_further(c, is_array ? "UNEVALUATED_ITEMS" : "UNEVALUATED_PROPERTIES", reading->kind == JS_NOTHING, at);
}

static bool js_reads_dependencies(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer,
                                  const struct place *at)
{
    bool ok = true;
    ITEMS_FOR_EACH (c->work, reader->needed_names, const struct js_member, read) {
        const struct js_member *written = items_find(c->work, writer->needed_names, read->name);
        const struct slice *added = js_first_missing(c->work, read->names, written ? written->names : (struct items){0});
        if (!added) continue;
        const char *type = !written                                                 ? "DEPENDENCY_ARRAY_ADDED"
                           : js_first_missing(c->work, written->names, read->names) ? "DEPENDENCY_ARRAY_CHANGED"
                                                                                    : "DEPENDENCY_ARRAY_EXTENDED";
        ok = JS_REFUSE(c, type, at, "only in the %s schema does %.*s require %.*s", c->sides.reader, BRIEF(read->name), BRIEF(*added));
    }
    ITEMS_FOR_EACH (c->work, reader->needed_schemas, const struct js_member, read) {
        const struct js_member *written = items_find(c->work, writer->needed_schemas, read->name);
        struct place place = {at, read->name};
        ok &= written ? js_reads(c, read->schema, written->schema, &place)
                      : JS_REFUSE(c, "DEPENDENCY_SCHEMA_ADDED", &place, "only the %s schema has this dependency", c->sides.reader);
    }
    return ok;
}

static bool js_reads_object(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    bool ok = true;
    const struct place *properties = AT(at, "properties");
    ITEMS_FOR_EACH (c->work, reader->properties, const struct js_member, read) {
        const struct js_member *written = items_find(c->work, writer->properties, read->name);
        bool is_required = items_find(c->work, reader->required, read->name) != NULL;
        struct place place = {properties, read->name};
        ok &= written ? js_reads(c, read->schema, written->schema, &place) : js_reads_listed(c, read->schema, writer, is_required, &place);
        if (written && is_required && !read->schema->has_default && !items_find(c->work, writer->required, read->name)) {
            ok = JS_REFUSE(c, "REQUIRED_ATTRIBUTE_ADDED", &place, "only the %s schema requires this property, and it has no default",
                           c->sides.reader);
        }
        if (!ok && c->probing) return false;
    }
    ITEMS_FOR_EACH (c->work, writer->properties, const struct js_member, written) {
        if (items_find(c->work, reader->properties, written->name)) continue;
        ok &= js_reads_unlisted(c, reader, written->schema, &(struct place){properties, written->name});
    }
    ok &= js_reads_dependencies(c, reader, writer, AT(at, "dependencies"));
    return js_reads_further(c, reader, writer, at) && ok;
}

static bool js_keeps_contained(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    static const struct js_limit limits[] = {{"maxContains", "MAX_CONTAINS", JS_ARRAY, true},
                                             {"minContains", "MIN_CONTAINS", JS_ARRAY, false}};
    const struct tree one = {.kind = TREE_INTEGER, .text = SLICE_LITERAL("1")};
    bool ok = true;
    for (size_t i = 0; i < 2 && reader->counts_contained; i++) {
        const struct tree *absent = limits[i].is_upper ? NULL : &one;
        const struct tree *reading = js_number(c->work, reader, limits[i].keyword),
                          *writing = js_number(c->work, writer, limits[i].keyword);
        ok &= js_keeps_limit(c, &limits[i], reading ? reading : absent, !writer->counts_contained ? NULL : writing ? writing : absent, at);
    }
    return ok;
}

static bool js_wants_unique(struct work *work, const struct js_node *node)
{
    const struct tree *unique = tree_get(work, node->json, "uniqueItems");
    return unique && slice_equal_str(unique->text, "true");
}

static bool js_reads_array(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    const struct place *items = AT(at, "items");
    bool ok = js_keeps_contained(c, reader, writer, at);
    if (reader->only) {
        ok &= writer->only ? js_reads(c, reader->only, writer->only, items)
                           : JS_REFUSE(c, "SCHEMA_ADDED", items, "only the %s schema has a schema for all items", c->sides.reader);
    }
    for (uint32_t i = 0; (i < reader->parts.count || i < writer->parts.count) && !c->work->failed; i++) {
        char index[16];
        work_spend(c->work, 4);
        (void)snprintf(index, sizeof index, "%u", i);
        const struct place *place = AT(items, index);
        ok &= i >= reader->parts.count   ? js_reads_unlisted(c, reader, writer->parts.at[i], place)
              : i >= writer->parts.count ? js_reads_listed(c, reader->parts.at[i], writer, false, place)
                                         : js_reads(c, reader->parts.at[i], writer->parts.at[i], place);
    }
    if (js_wants_unique(c->work, reader) && !js_wants_unique(c->work, writer)) {
        ok = JS_REFUSE(c, "UNIQUE_ITEMS_ADDED", AT(at, "uniqueItems"), "only the %s schema requires that items differ", c->sides.reader);
    }
    return js_reads_further(c, reader, writer, at) && ok;
}

/* ---- allOf, anyOf, oneOf ---- */

/* Pairs the writer's parts with parts of the reader that read them, each with its own: a bipartite matching by augmenting paths. */
struct js_matching {
    struct items reading, writing;
    struct js_seat {
        uint32_t taken_by, visited_for; /* indexes of the writer's parts, plus 1 */
    } * seats;
};

static bool js_seat_part(struct js_comparison *c, struct js_matching *m, uint32_t part, uint32_t search)
{
    const uint32_t count = m->reading.count;
    if (count == 0 || !work_descend(c->work)) return false;
    bool seated = false;
    /* Free seats first, beginning at the part's own index: most schemas keep their order. */
    for (uint32_t i = 0; !seated && i < 2 * count && !c->work->failed; i++) {
        uint32_t index = (part + i) % count;
        struct js_seat *seat = &m->seats[index];
        work_spend(c->work, 1);
        if (seat->visited_for == search || (seat->taken_by != 0) != (i >= count)) continue;
        if (!js_probe(c, m->reading.at[index], m->writing.at[part])) continue;
        seat->visited_for = search;
        seated = !seat->taken_by || js_seat_part(c, m, seat->taken_by - 1, search);
        if (seated) seat->taken_by = part + 1;
    }
    work_ascend(c->work);
    return seated;
}

static bool js_reads_parts(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    struct js_matching m = {reader->parts, writer->parts, work_alloc(c->work, reader->parts.count * sizeof *m.seats)};
    const struct js_node *left_over = NULL;
    uint32_t seated = 0;
    ITEMS_FOR_EACH (c->work, writer->parts, const struct js_node, part) {
        if (js_seat_part(c, &m, part_at, part_at + 1)) {
            seated++;
        } else {
            left_over = part;
        }
    }
    if (!left_over || seated == reader->parts.count) return true;
    if (c->probing) return false;
    work_report(c->work, "COMBINED_TYPE_SUBSCHEMAS_CHANGED", at,
                "no part of the %s in the %s schema is left that reads the part \"%s\" of the %s schema", js_kind_names[reader->kind],
                c->sides.reader, js_kind_names[left_over->kind], c->sides.writer);
    /* If one part was meant for it, say what is wrong with that one. */
    ITEMS_FOR_EACH (c->work, reader->parts, const struct js_node, part) {
        if (!m.seats[part_at].taken_by && seated + 1 == reader->parts.count) (void)js_reads(c, part, left_over, at);
    }
    return false;
}

static bool js_reads_combined(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    uint32_t reading = reader->parts.count, writing = writer->parts.count;
    bool widens = reader->kind == writer->kind || reader->kind == JS_ANY_OF ||
                  (writing == 1 && (reading == 1 || reader->kind == JS_ONE_OF)) || (reading == 1 && writer->kind == JS_ALL_OF);
    const char *type = !widens                                          ? "COMBINED_TYPE_CHANGED"
                       : reading > writing && reader->kind == JS_ALL_OF ? "PRODUCT_TYPE_EXTENDED"
                       : reading < writing && writer->kind != JS_ALL_OF ? "SUM_TYPE_NARROWED"
                                                                        : NULL;
    if (!type) return js_reads_parts(c, reader, writer, at);
    return JS_REFUSE(c, type, at, "the %s schema has %s with %u parts, the %s schema %s with %u", c->sides.reader,
                     js_kind_names[reader->kind], reading, c->sides.writer, js_kind_names[writer->kind], writing);
}

static bool js_is_combined(const struct js_node *node) { return node->kind >= JS_ALL_OF && node->kind <= JS_ONE_OF; }

/* One side is combined: one alternative of a reader is enough, and so is one condition of a writer. */
static bool js_reads_by_part(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer)
{
    const struct js_node *combined = js_is_combined(reader) ? reader : writer;
    if (combined->parts.count > 1 && (combined->kind == JS_ALL_OF) != (combined == writer)) return false;
    ITEMS_FOR_EACH (c->work, combined->parts, const struct js_node, part) {
        if (js_probe(c, combined == reader ? part : reader, combined == reader ? writer : part)) return true;
    }
    return false;
}

/* ---- any two nodes ---- */

static enum js_kind js_class(const struct js_node *node)
{
    return node->kind == JS_INTEGER ? JS_NUMBER : js_is_combined(node) ? JS_ALL_OF : node->kind;
}

static bool js_reads_same_class(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    enum js_kind kind = js_class(reader);
    bool ok = true;
    for (const struct js_limit *limit = js_limits; limit->keyword; limit++) {
        if (limit->kind != kind) continue;
        ok &= js_keeps_limit(c, limit, js_number(c->work, reader, limit->keyword), js_number(c->work, writer, limit->keyword), at);
    }
    if (kind == JS_NUMBER) ok &= js_reads_number(c, reader, writer, at);
    if (kind == JS_STRING) ok &= js_reads_string(c, reader, writer, at);
    if (kind == JS_ENUM || kind == JS_CONST) ok &= js_reads_values(c, reader, writer, at);
    if (kind == JS_OBJECT) ok &= js_reads_object(c, reader, writer, at);
    if (kind == JS_ARRAY) ok &= js_reads_array(c, reader, writer, at);
    if (kind == JS_ALL_OF) ok &= js_reads_combined(c, reader, writer, at);
    if (kind == JS_NOT && !js_probe(c, writer->only, reader->only)) {
        ok = JS_REFUSE(c, "NOT_TYPE_EXTENDED", AT(at, "not"), "the %s schema excludes more than the %s schema", c->sides.reader,
                       c->sides.writer);
    }
    if (kind == JS_REFERENCE && !tree_equal(c->work, tree_get(c->work, reader->json, "$ref"), tree_get(c->work, writer->json, "$ref"))) {
        ok = JS_REFUSE(c, "TYPE_CHANGED", at, "the two $ref differ, and their targets are not known");
    }
    return ok;
}

static bool js_reads_resolved(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    if (js_class(reader) == js_class(writer)) return js_reads_same_class(c, reader, writer, at);
    if (writer->kind == JS_NOTHING || reader->kind == JS_ANYTHING || (reader->is_bytes && writer->is_bytes)) return true;
    if ((js_is_combined(reader) || js_is_combined(writer)) && js_reads_by_part(c, reader, writer)) return true;
    return JS_REFUSE(c, "TYPE_CHANGED", at, "\"%s\" in the %s schema does not take all values of \"%s\" in the %s schema",
                     js_kind_names[reader->kind], c->sides.reader, js_kind_names[writer->kind], c->sides.writer);
}

static const struct js_node *js_target(struct work *work, const struct js_node *node)
{
    for (unsigned hops = 0; node->kind == JS_REFERENCE && node->only && !work->failed; node = node->only) {
        work_spend(work, 1);
        if (++hops == WORK_DEPTH_MAX) work_fail(work, "A $ref leads through more than %u others, or in a circle", WORK_DEPTH_MAX);
    }
    return node;
}

static bool js_has_schemas_within(const struct js_node *node) { return node->kind <= JS_OBJECT || node->kind >= JS_NOT; }

static bool js_reads(struct js_comparison *c, const struct js_node *reader, const struct js_node *writer, const struct place *at)
{
    reader = js_target(c->work, reader);
    writer = js_target(c->work, writer);
    int unshared = 0;
    int *state =
        js_has_schemas_within(reader) || js_has_schemas_within(writer) ? work_pair_state(c->work, c->pairs, reader, writer) : &unshared;
    c->reused_a_verdict |= *state == c->round;
    if (*state == c->round) return true;
    if (*state == JS_REPORTED || (*state == JS_FAILED_IN_PROBE && c->probing) || !work_descend(c->work)) return false;
    bool failed_before = *state == JS_FAILED_IN_PROBE; /* then it is walked again only for its messages */
    *state = failed_before ? JS_REPORTED : c->round;
    bool ok = js_reads_resolved(c, reader, writer, at) && !failed_before;
    if (!ok) *state = c->probing ? JS_FAILED_IN_PROBE : JS_REPORTED;
    c->has_new_failure |= !ok && state != &unshared;
    work_ascend(c->work);
    return ok;
}

void json_schema_compare(struct work *work, const void *reader, const void *writer, struct sides sides)
{
    struct js_comparison c = {.work = work, .sides = sides, .pairs = work_map(work)};
    bool ok = false;
    do {
        c.round++;
        c.reused_a_verdict = c.has_new_failure = false;
        ok = js_reads(&c, reader, writer, NULL);
    } while (ok && c.reused_a_verdict && c.has_new_failure);
    if (!ok && work->findings.count == 0)
        work_report(work, "TYPE_CHANGED", NULL, "the %s schema cannot read the %s schema", sides.reader, sides.writer);
}
