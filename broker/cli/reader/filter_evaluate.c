/* The meaning of the filter language. A test holds if it holds for any value at its path, and a field that is missing counts as null. */
#include "broker/cli/reader/filter_internal.h"
#include "broker/cli/reader/json_text.h"
#include "common/array.h"
#include "common/str.h"

#include <inttypes.h>
#include <stdio.h>

#define NOT_COMPARABLE  2 /* beside -1, 0 and 1 */
#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

struct field_value {
    enum field_kind { FIELD_MISSING, FIELD_NULL, FIELD_FLAG, FIELD_NUMBER, FIELD_STRING, FIELD_CONTAINER } kind;
    struct slice text; /* a string's content, or else JSON */
    bool is_time;
    int64_t time_ms;
};

struct field_test {
    struct record_filter *filter;
    struct filter_node *node;
    const struct record_part *part; /* for ROOT_KEY and ROOT_VALUE */
};

static bool has_backslash(struct slice text) { return text.n > 0 && memchr(text.p, '\\', text.n); }

static struct slice without_escapes(struct record_filter *filter, size_t scratch, struct slice text)
{
    if (!has_backslash(text)) return text;
    struct writer *out = filter_scratch(filter, scratch);
    json_text_unescape(text, out);
    return writer_slice(out);
}

/* ---- one value ---- */

static int order_of_field(const struct field_test *test, struct field_value value)
{
    const struct filter_literal *literal = &test->node->literal;
    const struct filter_clock *clock = &test->filter->clock;
    struct decimal number;
    if (literal->kind == LITERAL_NULL || value.kind <= FIELD_NULL)
        return literal->kind == LITERAL_NULL && value.kind <= FIELD_NULL ? 0 : NOT_COMPARABLE;
    if (literal->kind == LITERAL_FLAG) return slice_equal(value.text, literal->text) ? 0 : NOT_COMPARABLE;
    /* Protobuf's 64-bit integers, headers and plain keys are numbers in strings. */
    if (literal->is_number && (literal->kind == LITERAL_NUMBER || value.kind == FIELD_NUMBER) && decimal_parse(value.text, &number))
        return decimal_compare(&number, &literal->number);
    if (literal->is_duration && filter_parse_seconds(value.text, &number)) return decimal_compare(&number, &literal->seconds);
    if (literal->is_time && value.kind == FIELD_STRING && filter_looks_like_date(value.text))
        value.is_time = clock->parse_time(value.text, clock->now_ms, &value.time_ms);
    if (literal->is_time && value.is_time) return compare_i64_values(value.time_ms, literal->time_ms);
    if (literal->kind != LITERAL_STRING || (value.kind != FIELD_STRING && value.kind != FIELD_FLAG)) return NOT_COMPARABLE;
    return compare_i64_values(slice_compare(value.text, literal->text), 0);
}

/* JSON within a text or a field may have escaped what is looked for. */
static bool field_contains_literal(const struct field_test *test, struct field_value value)
{
    struct caseless *wanted = test->node->caseless;
    if (value.kind <= FIELD_NULL) return false;
    return caseless_is_in(wanted, value.text) ||
           (has_backslash(value.text) && caseless_is_in(wanted, without_escapes(test->filter, 1, value.text)));
}

static bool test_field_value(const struct field_test *test, struct field_value value)
{
    enum filter_operator op = test->node->op;
    test->node->was_seen |= value.kind != FIELD_MISSING;
    if (op == OP_EXISTS) return value.kind != FIELD_MISSING;
    if (op == OP_CONTAINS) return field_contains_literal(test, value);
    int order = order_of_field(test, value);
    if (value.kind > FIELD_NULL && test->node->literal.kind > LITERAL_FLAG)
        *(order == NOT_COMPARABLE ? &test->node->was_unfit : &test->node->was_applied) = true;
    if (order == 0) return op == OP_EQ || op == OP_LE || op == OP_GE;
    return op == OP_NE || (order == -1 && (op == OP_LT || op == OP_LE)) || (order == 1 && (op == OP_GT || op == OP_GE));
}

static bool test_missing_field(const struct field_test *test)
{
    return test_field_value(test, (struct field_value){.kind = FIELD_MISSING});
}

static bool test_field_bytes(const struct field_test *test, struct slice bytes)
{
    return test_field_value(test, (struct field_value){bytes.p ? FIELD_STRING : FIELD_NULL, .text = bytes});
}

/* ---- JSON ---- */

/* What the schema says about this byte of the part's text, or NULL. */
static const struct value_note *find_part_note(const struct record_part *part, const uint8_t *place)
{
    for (size_t low = 0, high = part->notes.count; low < high;) {
        size_t middle = low + (high - low) / 2;
        const uint8_t *noted = part->text.p + part->notes.at[middle].at;
        if (noted == place) return &part->notes.at[middle];
        if (noted < place)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

/* Avro wraps a member of a union of several types, as in {"long":1}. */
static struct slice unwrap_avro_union(const struct record_part *part, struct slice json)
{
    const struct value_note *note = find_part_note(part, json.p);
    struct json_items items = json_items_of(json);
    struct slice name, value;
    return note && note->kind == VALUE_UNION && json_items_next(&items, &name, &value) ? value : json;
}

static void find_time_of_field(const struct record_part *part, struct field_value *value)
{
    const struct value_note *note = find_part_note(part, value->text.p);
    value->is_time = note && value_note_is_time(note);
    if (value->is_time) value->time_ms = note->ms;
}

static bool test_json_value(const struct field_test *test, struct slice json)
{
    if (json.p[0] == '{') json = unwrap_avro_union(test->part, json);
    struct field_value value = {FIELD_NUMBER, .text = json};
    uint8_t first = json.p[0];
    if (first == '"')
        value = (struct field_value){FIELD_STRING, .text = without_escapes(test->filter, 0, slice_make(json.p + 1, json.n - 2))};
    if (first == 'n') value.kind = FIELD_NULL;
    if (first == 't' || first == 'f') value.kind = FIELD_FLAG;
    if (first == '{' || first == '[') value.kind = FIELD_CONTAINER;
    if (value.kind == FIELD_NUMBER && test->node->literal.is_time) find_time_of_field(test->part, &value);
    return test_field_value(test, value);
}

/* Protobuf's fields may also be named as in the schema. */
static bool is_name_of_step(const struct field_test *test, struct slice name, const struct filter_step *step)
{
    const struct value_note *note = test->part->message ? find_part_note(test->part, name.p + name.n + 1) : NULL;
    if (name.n > step->name.n) name = without_escapes(test->filter, 0, name);
    return slice_equal(name, step->name) || (note && note->kind == VALUE_FIELD_NAME && slice_equal(note->name, step->name));
}

/* The last member with that name counts. Null if there is none, or if `object` is not one JSON object. */
static struct slice find_json_member(const struct field_test *test, struct slice object, const struct filter_step *step)
{
    ASSERT(test->filter);
    struct member_index *index = step == test->node->steps ? &test->filter->members : NULL;
    struct json_items items = json_items_of(object);
    struct slice name, value, found = SLICE_NULL;
    size_t count = 0;
    if (index && index->object == object.p) {
        for (size_t i = index->count; i-- > 0;)
            if (is_name_of_step(test, index->names[i], step)) return index->values[i];
        return SLICE_NULL;
    }
    for (; json_items_next(&items, &name, &value); count++) {
        if (is_name_of_step(test, name, step)) found = value;
        if (index && count < INDEXED_MEMBERS_MAX) index->names[count] = name, index->values[count] = value;
    }
    if (index) index->object = items.at == items.end && count <= INDEXED_MEMBERS_MAX ? object.p : NULL, index->count = count;
    test->filter->has_met_broken_json |= items.at != items.end;
    return items.at == items.end ? found : SLICE_NULL;
}

static bool test_json_path(const struct field_test *test, struct slice json, size_t depth)
{
    if (depth == test->node->step_count) return test_json_value(test, json);
    const struct filter_step *step = &test->node->steps[depth];
    struct slice name, value;
    if (step->name.p) {
        value = json.p[0] == '{' ? find_json_member(test, json, step) : SLICE_NULL;
        return value.p ? test_json_path(test, value, depth + 1) : test_missing_field(test);
    }
    bool is_any = step->index == ALL_ELEMENTS;
    if (json.p[0] != '[' && !(is_any && json.p[0] == '{')) return test_missing_field(test);
    struct json_items items = json_items_of(json);
    for (int64_t index = 0; json_items_next(&items, &name, &value); index++) {
        if (!is_any && index == step->index) return test_json_path(test, value, depth + 1);
        if (is_any && test_json_path(test, value, depth + 1)) return true;
    }
    return !is_any && test_missing_field(test);
}

/* ---- the parts of a record ---- */

/* Bytes that are not decoded are a text, and have fields if they are JSON. The search for a member checks its object. */
static bool test_part_field(const struct field_test *test)
{
    const struct record_part *part = test->part;
    if (part->is_json) return test_json_path(test, part->text, 0);
    if (test->node->step_count == 0) return part->text.p ? test_field_bytes(test, part->text) : test_missing_field(test);
    size_t mark_size = str_begins_with(part->data, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
    struct slice json = json_text_trim(mark_size ? slice_make(part->data.p + mark_size, part->data.n - mark_size) : part->data);
    bool is_json = json.n > 0 && (test->node->steps[0].name.p || json_text_is_value(json));
    return is_json ? test_json_path(test, json, 0) : test_missing_field(test);
}

/* Binary keys such as UUIDs begin like a schema id now and then, which must not spoil each search. */
const char *filter_doubt_of_part(const struct record_part *part, bool reads_fields)
{
    if (reads_fields && part->notes.is_cut) return "it has more than a million timestamps, unions and Protobuf fields";
    return part->mark == MARK_UNDECODED && (reads_fields || !part->may_be_plain) ? part->reason : NULL;
}

static enum filter_truth test_record_part(struct field_test *test, struct record_reader *reader, const char **reason)
{
    enum filter_operator op = test->node->op;
    const struct record_part *part = test->part = record_reader_part(reader, (enum part_side)test->node->root, op != OP_UNDECODABLE);
    bool is_unchecked = op == OP_UNDECODABLE && part->mark == MARK_UNSURE && !part->is_json;
    const char *doubt = is_unchecked ? part->reason : filter_doubt_of_part(part, test->node->step_count > 0);
    if (doubt && !(op == OP_CONTAINS && test_part_field(test))) {
        *reason = doubt;
        return TRUTH_UNKNOWN;
    }
    test->node->was_sought = true;
    if (op == OP_UNDECODABLE && test->node->root == ROOT_VALUE && part->bytes.p) {
        enum decoder_kind chosen = record_reader_decoder(reader, PART_VALUE);
        bool has_format = part->is_json || part->mark == MARK_BAD || (chosen != DECODER_AUTO && chosen != DECODER_RAW);
        *(has_format ? &test->node->was_applied : &test->node->was_unfit) = true;
    }
    return (op == OP_UNDECODABLE ? part->mark == MARK_BAD : test_part_field(test)) ? TRUTH_YES : TRUTH_NO;
}

static bool test_record_headers(const struct field_test *test, const struct plain_record *record)
{
    bool is_there = false;
    test->node->was_sought = true;
    for (size_t i = 0; i < record->header_count; i++) {
        if (test->node->header.p && !slice_equal(record->headers[i].key, test->node->header)) continue;
        if (test_field_bytes(test, record->headers[i].value)) return true;
        is_there = true;
    }
    return !is_there && test_missing_field(test);
}

static bool test_record_place(const struct field_test *test, const struct plain_record *record)
{
    char digits[sizeof "-9223372036854775808"];
    enum filter_root root = test->node->root;
    if (root == ROOT_TOPIC) return test_field_bytes(test, slice_str(record->topic));
    if (root == ROOT_TIME && record->timestamp < 0) return test_missing_field(test);
    if (root == ROOT_TIME) return test_field_value(test, (struct field_value){FIELD_NUMBER, .is_time = true, .time_ms = record->timestamp});
    (void)snprintf(digits, sizeof digits, "%" PRId64, root == ROOT_PARTITION ? record->partition : record->offset);
    return test_field_value(test, (struct field_value){FIELD_NUMBER, .text = slice_str(digits)});
}

enum filter_truth filter_evaluate(struct record_filter *filter, struct filter_node *node, struct record_reader *reader, const char **reason)
{
    struct field_test test = {.filter = filter, .node = node};
    if (node->op == OP_NOT) return (enum filter_truth)(TRUTH_YES - filter_evaluate(filter, node->first, reader, reason));
    if (node->op < OP_NOT && node->root <= ROOT_VALUE) return test_record_part(&test, reader, reason);
    if (node->op < OP_NOT)
        return (node->root == ROOT_HEADER ? test_record_headers : test_record_place)(&test, record_reader_record(reader)) ? TRUTH_YES
                                                                                                                          : TRUTH_NO;
    enum filter_truth decisive = node->op == OP_AND ? TRUTH_NO : TRUTH_YES, result = node->op == OP_AND ? TRUTH_YES : TRUTH_NO;
    for (struct filter_node *operand = node->first; operand && result != decisive; operand = operand->next) {
        enum filter_truth truth = filter_evaluate(filter, operand, reader, reason);
        if (truth == decisive || truth == TRUTH_UNKNOWN) result = truth;
    }
    return result;
}
