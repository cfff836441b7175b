/* The syntax of the filter language:
 *
 *   expression = all {"or" all}
 *   all        = one {"and" one}
 *   one        = "not" one | "(" expression ")" | ["key" | "value"] "cannot be decoded" | [field] "contains" literal
 *              | field "exists" | field comparison literal
 *   field      = ("key" | "value") {"." name | "[" (string | index | "*") "]"} | "header" ["." name | "[" string "]"]
 *              | "topic" | "partition" | "offset" | "time" */
#include "broker/cli/reader/filter_internal.h"
#include "broker/cli/reader/json_text.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define QUOTED_MAX 40 /* bytes of the user's text in an error */

struct filter_parser {
    struct record_filter *filter;
    struct slice text;
    size_t at;
    unsigned depth;
    struct filter_error *error;
    bool has_failed;
};

/* Only the first error is kept. */
PRINTF_LIKE(3, 4) static void fail_filter_at(struct filter_parser *parser, size_t at, const char *format, ...)
{
    if (parser->has_failed) return;
    parser->has_failed = true;
    parser->error->at = at;
    STR_FORMAT_ARGUMENTS(parser->error->message, format);
}

/* ---- words ---- */

static bool is_filter_digit(uint8_t c) { return c >= '0' && c <= '9'; }
static uint8_t ascii_lower(uint8_t c) { return c >= 'A' && c <= 'Z' ? c | 0x20 : c; }

bool filter_looks_like_date(struct slice text)
{
    static const char FORM[] = "0000-00-00";
    for (size_t i = 0; FORM[i]; i++)
        if (i >= text.n || (FORM[i] == '-' ? text.p[i] != '-' : !is_filter_digit(text.p[i]))) return false;
    return true;
}

bool filter_parse_seconds(struct slice text, struct decimal *seconds)
{
    return text.n > 1 && text.p[text.n - 1] == 's' && decimal_parse(slice_make(text.p, text.n - 1), seconds);
}

static struct slice rest_of_filter(const struct filter_parser *parser)
{
    return slice_make(parser->text.p + parser->at, parser->text.n - parser->at);
}

/* Returns the place of the next token. Text from a web page may have blanks that do not break. */
static size_t skip_filter_blanks(struct filter_parser *parser)
{
    struct slice rest = str_trim(rest_of_filter(parser));
    return parser->at = rest.n > 0 ? (size_t)(rest.p - parser->text.p) : parser->text.n;
}

/* Letters, digits and `signs`, without taking them. */
static struct slice peek_filter_word(const struct filter_parser *parser, const char *signs)
{
    struct slice rest = rest_of_filter(parser), word = slice_make(rest.p, 0);
    for (; word.n < rest.n; word.n++) {
        uint8_t c = ascii_lower(rest.p[word.n]);
        bool is_letter =
            (c >= 'a' && c <= 'z') || (c >= 0x80 && !str_begins_with(slice_make(rest.p + word.n, rest.n - word.n), "\xc2\xa0"));
        if (!is_letter && !is_filter_digit(c) && !(c && strchr(signs, c))) break;
    }
    return word;
}

static bool take_filter_sign(struct filter_parser *parser, const char *sign)
{
    bool is_there = str_begins_with(rest_of_filter(parser), sign);
    if (is_there) parser->at += strlen(sign);
    return is_there;
}

static bool take_filter_keyword(struct filter_parser *parser, const char *keyword)
{
    (void)skip_filter_blanks(parser);
    struct slice word = peek_filter_word(parser, "_");
    if (word.n != strlen(keyword)) return false;
    for (size_t i = 0; i < word.n; i++)
        if (ascii_lower(word.p[i]) != (uint8_t)keyword[i]) return false;
    parser->at += word.n;
    return true;
}

static int quoted_size(struct slice word) { return (int)decoder_utf8_prefix(slice_make(word.p, min_size(word.n, QUOTED_MAX))); }
#define QUOTED(word) quoted_size(word), (const char *)(word).p

/* In double or single quotes, with the escapes of JSON. Null if no quote comes next. */
static struct slice take_filter_string(struct filter_parser *parser)
{
    struct slice rest = rest_of_filter(parser);
    if (rest.n == 0 || (rest.p[0] != '"' && rest.p[0] != '\'')) return SLICE_NULL;
    struct writer *out = filter_scratch(parser->filter, 0);
    size_t end = 1, copied = 1;
    for (; end < rest.n && rest.p[end] != rest.p[0]; end++) {
        if (rest.p[end] != '\\') continue;
        end++;
        if (end == rest.n || rest.p[end] != '\'') continue;
        json_text_unescape(slice_make(rest.p + copied, end - 1 - copied), out);
        copied = end;
    }
    if (end >= rest.n) {
        fail_filter_at(parser, parser->at, "this text has no end: add %c behind it", rest.p[0]);
        return SLICE_LITERAL("");
    }
    json_text_unescape(slice_make(rest.p + copied, end - copied), out);
    parser->at += end + 1;
    return arena_copy(&parser->filter->arena, writer_slice(out));
}

/* ---- fields ---- */

static struct filter_node *make_filter_node(struct filter_parser *parser, enum filter_operator op)
{
    struct filter_node *node = arena_alloc(&parser->filter->arena, sizeof *node);
    node->op = op;
    node->next_made = parser->filter->made;
    return parser->filter->made = node;
}

static void parse_bracket_step(struct filter_parser *parser, struct filter_step *step)
{
    size_t at = skip_filter_blanks(parser);
    struct slice index = peek_filter_word(parser, "");
    step->name = take_filter_string(parser);
    if (take_filter_sign(parser, step->name.p ? "" : "*"))
        step->index = ALL_ELEMENTS;
    else if (str_parse_i64(index, &step->index))
        parser->at += index.n;
    else
        fail_filter_at(parser, at, "write [0] for the first element, [*] for any, or [\"name\"] for a field");
    at = skip_filter_blanks(parser);
    if (!take_filter_sign(parser, "]")) fail_filter_at(parser, at, "a ] is missing here");
}

/* Returns false if none comes next. `signs` are those that a name may have. */
static bool parse_filter_step(struct filter_parser *parser, const char *signs, struct filter_step *step)
{
    *step = (struct filter_step){0};
    if (take_filter_sign(parser, "[")) {
        parse_bracket_step(parser, step);
    } else if (take_filter_sign(parser, ".")) {
        step->name = peek_filter_word(parser, signs);
        if (step->name.n == 0)
            fail_filter_at(parser, parser->at, "a name is missing here; write [\"a name\"] for one with blanks or signs");
        parser->at += step->name.n;
    } else {
        return false;
    }
    return !parser->has_failed;
}

static void parse_filter_path(struct filter_parser *parser, struct filter_node *node)
{
    struct filter_step step, steps[FILTER_DEPTH_MAX] = {0};
    size_t count = 0;
    for (size_t at = parser->at; parse_filter_step(parser, "_-$@", &step); at = parser->at) {
        if (count == FILTER_DEPTH_MAX) fail_filter_at(parser, at, "a path has at most %d steps", FILTER_DEPTH_MAX);
        if (count < FILTER_DEPTH_MAX) steps[count++] = step;
    }
    node->steps = memcpy(arena_calloc(&parser->filter->arena, count, sizeof step), steps, count * sizeof step);
    node->step_count = count;
}

static void parse_filter_field(struct filter_parser *parser, struct filter_node *node)
{
    static const struct {
        const char *name;
        enum filter_root root;
    } ROOTS[] = {{"key", ROOT_KEY},        {"value", ROOT_VALUE},    {"header", ROOT_HEADER},
                 {"headers", ROOT_HEADER}, {"topic", ROOT_TOPIC},    {"partition", ROOT_PARTITION},
                 {"offset", ROOT_OFFSET},  {"timestamp", ROOT_TIME}, {"time", ROOT_TIME}};
    size_t begin = skip_filter_blanks(parser), i = 0;
    struct slice word = peek_filter_word(parser, "_.");
    struct filter_step step;
    while (i < ARRAY_COUNT(ROOTS) && !take_filter_keyword(parser, ROOTS[i].name)) i++;
    if (i == ARRAY_COUNT(ROOTS)) {
        if (word.n > 0)
            fail_filter_at(parser, begin, "a field begins with key, value, header, topic, partition, offset or time: write value%s%.*s",
                           word.p[0] == '.' ? "" : ".", QUOTED(word));
        if (take_filter_sign(parser, "!")) fail_filter_at(parser, begin, "write 'not' in place of !");
        fail_filter_at(parser, begin, "a condition is missing here, such as value.status == \"NEW\" or contains \"text\"");
        return;
    }
    node->root = ROOTS[i].root;
    if (node->root <= ROOT_VALUE) parse_filter_path(parser, node);
    if (node->root == ROOT_HEADER && parse_filter_step(parser, "_-$@.", &step)) {
        if (!step.name.p) fail_filter_at(parser, begin, "a header is chosen by its name: write header.NAME or header[\"NAME\"]");
        node->header = step.name;
    }
    if (node->step_count || node->header.p)
        node->path = arena_text(&parser->filter->arena, slice_make(parser->text.p + begin, parser->at - begin));
}

/* ---- tests ---- */

static bool read_literal_duration(struct record_filter *filter, struct filter_literal *literal)
{
    if (filter_parse_seconds(literal->text, &literal->seconds)) return true;
    if (!literal->is_time || literal->is_number || !is_filter_digit(literal->text.p[0]) || filter_looks_like_date(literal->text))
        return false;
    return decimal_parse(arena_printf(&filter->arena, "%llde-3", (long long)(filter->clock.now_ms - literal->time_ms)), &literal->seconds);
}

/* Our word for one of Python, SQL or Go, or NULL. */
static const char *respell_filter_word(struct slice word)
{
    if (str_list_has(SLICE_LITERAL("True,TRUE"), word)) return "true";
    if (str_list_has(SLICE_LITERAL("False,FALSE"), word)) return "false";
    return str_list_has(SLICE_LITERAL("None,NULL,Null,nil"), word) ? "null" : NULL;
}

static void parse_filter_literal(struct filter_parser *parser, struct filter_literal *literal)
{
    const struct filter_clock *clock = &parser->filter->clock;
    size_t at = skip_filter_blanks(parser);
    *literal = (struct filter_literal){LITERAL_STRING, .text = take_filter_string(parser)};
    bool is_quoted = literal->text.p != NULL;
    if (!is_quoted) literal->text = peek_filter_word(parser, "_-+.:@");
    literal->is_number = decimal_parse(literal->text, &literal->number);
    literal->is_time = clock->parse_time(literal->text, clock->now_ms, &literal->time_ms);
    literal->is_duration = read_literal_duration(parser->filter, literal);
    if (is_quoted) return;
    const char *respelt = respell_filter_word(literal->text);
    parser->at += literal->text.n;
    if (literal->is_number)
        literal->kind = LITERAL_NUMBER;
    else if (slice_equal_str(literal->text, "null"))
        literal->kind = LITERAL_NULL;
    else if (slice_equal_str(literal->text, "true") || slice_equal_str(literal->text, "false"))
        literal->kind = LITERAL_FLAG;
    else if (literal->text.n == 0)
        fail_filter_at(parser, at, "a value is missing here: write a text in quotes, a number, a time, true, false or null");
    else if (str_begins_with(literal->text, "\xe2\x80"))
        fail_filter_at(parser, at, "write plain quotes such as \"text\", not typographic ones");
    else if (respelt)
        fail_filter_at(parser, at, "write %s, or \"%.*s\" for the text", respelt, QUOTED(literal->text));
    else if (!literal->is_time)
        fail_filter_at(parser, at, "a text needs quotes: write \"%.*s\"", QUOTED(literal->text));
}

static void parse_compared_literal(struct filter_parser *parser, struct filter_node *node)
{
    const struct filter_literal *literal = &node->literal;
    size_t at = skip_filter_blanks(parser);
    parse_filter_literal(parser, &node->literal);
    if (node->op > OP_NE && literal->kind <= LITERAL_FLAG) fail_filter_at(parser, at, "true, false and null are compared with == or !=");
    if ((node->root == ROOT_PARTITION || node->root == ROOT_OFFSET) && !literal->is_number)
        fail_filter_at(parser, at, "partitions and offsets are numbers: write one such as 0");
    if (node->root == ROOT_TIME && !literal->is_time && literal->kind != LITERAL_NULL)
        fail_filter_at(parser, at, "write a time such as 2026-12-27, 2026-12-27T09:30, 2026-12-27T09:30:00+01:00 or 1h (ago)");
    if (node->root == ROOT_TIME) node->literal.is_number = false;
}

static void parse_contained_literal(struct filter_parser *parser, struct filter_node *node)
{
    size_t at = skip_filter_blanks(parser);
    node->op = OP_CONTAINS;
    parse_filter_literal(parser, &node->literal);
    if (node->root > ROOT_TOPIC) fail_filter_at(parser, at, "partition, offset and time are compared with ==, !=, <, <=, > or >=");
    if (!parser->has_failed) node->caseless = caseless_create(node->literal.text);
    if (!node->caseless) fail_filter_at(parser, at, "'contains' needs the library PCRE2 from 10.36 on: install libpcre2-8-0");
}

static bool take_undecodable_words(struct filter_parser *parser)
{
    size_t at = skip_filter_blanks(parser);
    bool is_one_word = take_filter_keyword(parser, "undecodable");
    if (!is_one_word && !take_filter_keyword(parser, "cannot")) return false;
    if (!is_one_word && (!take_filter_keyword(parser, "be") || !take_filter_keyword(parser, "decoded")))
        fail_filter_at(parser, at, "write 'cannot be decoded'");
    parser->filter->needs_formats = true;
    return true;
}

/* Without a field a test is one of the key or the value, and "contains" also one of the headers. */
static struct filter_node *parse_test_of_any(struct filter_parser *parser, enum filter_operator op)
{
    struct filter_node *any = make_filter_node(parser, OP_OR);
    size_t at = parser->at;
    for (int root = op == OP_CONTAINS ? ROOT_HEADER : ROOT_VALUE; root >= ROOT_KEY; root--) {
        struct filter_node *node = make_filter_node(parser, op);
        node->root = (enum filter_root)root;
        node->next = any->first;
        any->first = node;
        parser->at = at;
        if (op == OP_CONTAINS) parse_contained_literal(parser, node);
    }
    return any;
}

static bool take_filter_comparison(struct filter_parser *parser, enum filter_operator *op)
{
    static const struct {
        const char *sign;
        enum filter_operator op;
    } SIGNS[] = {{"==", OP_EQ}, {"!=", OP_NE}, {"<>", OP_NE}, {"<=", OP_LE}, {">=", OP_GE}, {"<", OP_LT}, {">", OP_GT}, {"=", OP_EQ}};
    for (size_t i = 0; i < ARRAY_COUNT(SIGNS); i++) {
        *op = SIGNS[i].op;
        if (take_filter_sign(parser, SIGNS[i].sign)) return true;
    }
    return false;
}

static struct filter_node *parse_filter_test(struct filter_parser *parser)
{
    if (take_undecodable_words(parser)) return parse_test_of_any(parser, OP_UNDECODABLE);
    if (take_filter_keyword(parser, "contains")) return parse_test_of_any(parser, OP_CONTAINS);
    struct filter_node *node = make_filter_node(parser, OP_EXISTS);
    parse_filter_field(parser, node);
    size_t at = skip_filter_blanks(parser);
    if (take_filter_keyword(parser, "exists")) return node;
    if (take_filter_keyword(parser, "contains")) {
        parse_contained_literal(parser, node);
    } else if (take_undecodable_words(parser)) {
        node->op = OP_UNDECODABLE;
        if (node->root > ROOT_VALUE || node->step_count)
            fail_filter_at(parser, at, "write 'key' or 'value' alone before 'cannot be decoded'");
    } else if (take_filter_comparison(parser, &node->op)) {
        parse_compared_literal(parser, node);
    } else {
        fail_filter_at(parser, at, "a comparison is missing here: write ==, !=, <, <=, >, >=, contains or exists");
    }
    return node;
}

/* ---- expressions ---- */

static struct filter_node *parse_filter_list(struct filter_parser *parser, enum filter_operator op);

/* `opened_at` is the place of the parenthesis that must end here, or NULL for the end of the text. */
static void end_filter_expression(struct filter_parser *parser, const size_t *opened_at)
{
    size_t at = skip_filter_blanks(parser);
    if (opened_at ? take_filter_sign(parser, ")") : at == parser->text.n) return;
    if (opened_at && at == parser->text.n) fail_filter_at(parser, *opened_at, "this ( is not closed: add a )");
    if (take_filter_sign(parser, ")")) fail_filter_at(parser, at, "this ) has no ( before it");
    if (take_filter_sign(parser, "&")) fail_filter_at(parser, at, "write 'and' in place of &&");
    if (take_filter_sign(parser, "|")) fail_filter_at(parser, at, "write 'or' in place of ||");
    fail_filter_at(parser, at, "write 'and' or 'or' between two conditions, and quotes around a text with blanks");
}

static struct filter_node *parse_filter_operand(struct filter_parser *parser)
{
    size_t at = skip_filter_blanks(parser);
    bool is_negated = take_filter_keyword(parser, "not");
    if (!is_negated && !take_filter_sign(parser, "(")) return parse_filter_test(parser);
    struct filter_node *node = make_filter_node(parser, is_negated ? OP_NOT : OP_AND);
    if (++parser->depth > FILTER_DEPTH_MAX)
        fail_filter_at(parser, at, "at most %d of ( and 'not' may be within each other", FILTER_DEPTH_MAX);
    if (!parser->has_failed) node->first = is_negated ? parse_filter_operand(parser) : parse_filter_list(parser, OP_OR);
    if (!is_negated) end_filter_expression(parser, &at);
    parser->depth--;
    return node;
}

static struct filter_node *parse_filter_list(struct filter_parser *parser, enum filter_operator op)
{
    struct filter_node *list = make_filter_node(parser, op), **link = &list->first;
    do {
        *link = op == OP_OR ? parse_filter_list(parser, OP_AND) : parse_filter_operand(parser);
        link = &(*link)->next;
    } while (!parser->has_failed && take_filter_keyword(parser, op == OP_OR ? "or" : "and"));
    return list->first->next ? list : list->first;
}

struct filter_node *filter_parse(struct record_filter *filter, struct slice text, struct filter_error *error)
{
    struct filter_parser parser = {.filter = filter, .error = error};
    size_t valid_size = decoder_utf8_prefix(slice_make(text.p, min_size(text.n, FILTER_BYTES_MAX)));
    if (text.n > FILTER_BYTES_MAX)
        fail_filter_at(&parser, valid_size, "a filter has at most %d bytes, but this has %zu", FILTER_BYTES_MAX, text.n);
    if (valid_size < text.n) fail_filter_at(&parser, valid_size, "the filter is not UTF-8 here");
    if (parser.has_failed) return NULL;
    parser.text = slice_make(arena_text(&filter->arena, text), text.n);
    struct filter_node *expression = parse_filter_list(&parser, OP_OR);
    end_filter_expression(&parser, NULL);
    return parser.has_failed ? NULL : expression;
}
