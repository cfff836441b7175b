#include "broker/registry/formats/tree_internal.h"

#include "common/str.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBER_BYTES_MAX 1000u
#define EXPONENT_MAX     999999999
#define CONVERSION_STEPS 40u /* between digits and a double */

struct tree_parser {
    struct work *work;
    struct slice text;
    size_t at;
    enum tree_dialect dialect;
};

static void tree_refuse(const struct tree_parser *p, const char *what)
{
    if (p->work->failed) return;
    struct text_position position = text_position(p->text, p->at);
    work_fail(p->work, "Invalid JSON at line %zu, column %zu: %s", position.line, position.column, what);
}

static int tree_peek(const struct tree_parser *p) { return p->at < p->text.n && !p->work->failed ? p->text.p[p->at] : -1; }

static bool tree_take(struct tree_parser *p, const char *word)
{
    if (tree_peek(p) != word[0] || !str_begins_with(slice_make(p->text.p + p->at, p->text.n - p->at), word)) return false;
    p->at += strlen(word);
    return true;
}

static void tree_skip_blanks(struct tree_parser *p)
{
    for (;;) {
        int c = tree_peek(p);
        if (c == ' ' || c == '\t' || c == '\n' || c == '\r') {
            p->at++;
        } else if (p->dialect == TREE_AVRO && tree_take(p, "//")) {
            while ((c = tree_peek(p)) >= 0 && c != '\n' && c != '\r') p->at++;
        } else if (p->dialect == TREE_AVRO && tree_take(p, "/*")) {
            while (tree_peek(p) >= 0 && !str_begins_with(slice_make(p->text.p + p->at, p->text.n - p->at), "*/")) p->at++;
            if (!tree_take(p, "*/")) tree_refuse(p, "the comment does not end");
        } else {
            return;
        }
    }
}

static uint32_t tree_read_utf16(struct tree_parser *p)
{
    uint32_t unit = 0;
    for (int i = 0; i < 4; i++, p->at++) {
        int digit = text_hex_digit(tree_peek(p));
        if (digit < 0) {
            tree_refuse(p, "\\u needs four hexadecimal digits");
            return 0;
        }
        unit = unit << 4 | (uint32_t)digit;
    }
    return unit;
}

static const char escape_letters[] = "\"\\bfnrt/", escaped_bytes[] = "\"\\\b\f\n\r\t/";

static uint32_t tree_read_escape(struct tree_parser *p)
{
    if (!tree_take(p, "u")) {
        const char *letter = tree_peek(p) > 0 ? strchr(escape_letters, tree_peek(p)) : NULL;
        if (!letter) {
            tree_refuse(p, "unknown escape");
            return 0;
        }
        p->at++;
        return (uint8_t)escaped_bytes[letter - escape_letters];
    }
    uint32_t high = tree_read_utf16(p);
    if (high < 0xd800 || high > 0xdfff) return high;
    size_t behind = p->at;
    uint32_t low = high < 0xdc00 && tree_take(p, "\\u") ? tree_read_utf16(p) : 0;
    if (low >= 0xdc00 && low <= 0xdfff) return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
    if (p->dialect != TREE_JSON_VALUE) tree_refuse(p, "half of a surrogate pair");
    p->at = behind;
    return p->work->failed ? 0 : high;
}

/* Behind the opening quote. */
static struct slice tree_read_string(struct tree_parser *p)
{
    struct text out = {.work = p->work};
    for (;;) {
        size_t start = p->at;
        int c;
        while ((c = tree_peek(p)) >= ' ' && c != '"' && c != '\\') p->at++;
        if (c < ' ') tree_refuse(p, c < 0 ? "the string does not end" : "a control character in a string must be escaped");
        if (c < ' ') return SLICE_LITERAL("");
        struct slice plain = slice_make(p->text.p + start, p->at++ - start);
        if (c == '"' && out.n == 0) return plain;
        text_add(&out, plain);
        if (c == '"') return text_slice(&out);
        text_code_point(&out, tree_read_escape(p));
    }
}

static struct slice tree_read_digits(struct tree_parser *p)
{
    size_t start = p->at;
    while (tree_peek(p) >= '0' && tree_peek(p) <= '9') p->at++;
    if (p->at == start) tree_refuse(p, "expected a value");
    return slice_make(p->text.p + start, p->at - start);
}

/* Writes the digits with a point behind the first `point` of them, which may lie outside. */
static void put_with_point(struct text *out, struct slice digits, int64_t point)
{
    if (point <= 0) text_put(out, "0.");
    for (int64_t i = point; i < 0; i++) text_put(out, "0");
    for (int64_t i = 0; i < (int64_t)digits.n || i < point; i++) {
        if (i == point && i > 0) text_put(out, ".");
        text_byte(out, i < (int64_t)digits.n ? digits.p[i] : '0');
    }
}

/* As Java prints a BigDecimal. */
static struct slice decimal_text(struct work *work, bool negative, struct slice whole, struct slice fraction, int64_t exponent)
{
    struct slice digits = work_printf(work, "%.*s%.*s", SLICE_ARG(whole), SLICE_ARG(fraction));
    while (digits.n > 1 && digits.p[0] == '0') digits = slice_make(digits.p + 1, digits.n - 1);
    exponent -= (int64_t)fraction.n;
    int64_t point = (int64_t)digits.n + exponent;
    if (llabs(point - 1) > EXPONENT_MAX) work_fail(work, "A number has an exponent beyond %d", EXPONENT_MAX);
    bool plain = exponent <= 0 && point > -6;
    struct text out = {.work = work};
    if (negative && digits.p[0] != '0') text_put(&out, "-");
    put_with_point(&out, digits, plain ? point : 1);
    if (!plain) {
        text_put(&out, point > 0 ? "E+" : "E");
        text_number(&out, point - 1);
    }
    return text_slice(&out);
}

static struct tree *tree_read_number(struct tree_parser *p)
{
    size_t start = p->at;
    bool negative = tree_take(p, "-");
    struct slice whole = tree_read_digits(p), fraction = tree_take(p, ".") ? tree_read_digits(p) : SLICE_NULL;
    if (whole.n > 1 && whole.p[0] == '0') tree_refuse(p, "a number must not begin with 0");
    bool is_scaled = tree_take(p, "e") || tree_take(p, "E");
    int64_t exponent = 0, sign = is_scaled && !tree_take(p, "+") && tree_take(p, "-") ? -1 : 1;
    if (is_scaled && !str_parse_i64(tree_read_digits(p), &exponent)) exponent = INT64_MAX;
    if (exponent > EXPONENT_MAX) tree_refuse(p, "the exponent is too large");
    struct tree *number = tree_new(p->work, TREE_INTEGER, slice_make(p->text.p + start, p->at - start));
    if (number->text.n > NUMBER_BYTES_MAX) tree_refuse(p, "the number is longer than 1000 characters");
    if (p->dialect >= TREE_VALUE && (is_scaled || fraction.p)) number->kind = TREE_REAL;
    if (p->work->failed || p->dialect >= TREE_VALUE) return number;
    if (!is_scaled && !fraction.p) {
        if (whole.p[0] == '0') number->text = whole;
        return number;
    }
    if (p->dialect == TREE_AVRO) return tree_new_real(p->work, tree_double(p->work, number), false);
    number = tree_new(p->work, TREE_REAL, decimal_text(p->work, negative, whole, fraction, sign * exponent));
    if (number->text.n > NUMBER_BYTES_MAX) tree_refuse(p, "the number is longer than 1000 characters");
    return number;
}

static void tree_index_members(struct work *work, struct tree *object)
{
    object->by_name = items_by_name(work, object->items);
    if (!items_repeated(object->by_name)) return;
    struct tree *first = NULL;
    ITEMS_FOR_EACH (work, object->by_name, struct tree, member) {
        if (first && slice_equal(first->name, member->name)) {
            *first = *member;
            member->name = SLICE_NULL;
        } else {
            first = member;
        }
    }
    struct items kept = {0};
    ITEMS_FOR_EACH (work, object->items, struct tree, member) {
        if (member->name.p) items_add(work, &kept, member);
    }
    object->items = kept;
    object->by_name = items_by_name(work, kept);
}

static struct tree *tree_read_value(struct tree_parser *p, unsigned nesting);

static struct slice tree_read_name(struct tree_parser *p)
{
    tree_skip_blanks(p);
    if (!tree_take(p, "\"")) tree_refuse(p, "expected a name in double quotes");
    struct slice name = tree_read_string(p);
    tree_skip_blanks(p);
    if (!tree_take(p, ":")) tree_refuse(p, "expected ':'");
    return name;
}

static void tree_check_nesting(struct work *work, unsigned nesting)
{
    if (nesting >= NESTING_MAX) work_fail(work, "The %s is nested more than %u levels deep", work->subject, NESTING_MAX);
}

static struct tree *tree_read_items(struct tree_parser *p, enum tree_kind kind, unsigned nesting)
{
    const char *end = kind == TREE_OBJECT ? "}" : "]";
    struct tree *tree = tree_new(p->work, kind, SLICE_NULL);
    tree_check_nesting(p->work, nesting);
    tree_skip_blanks(p);
    if (tree_take(p, end)) return tree;
    do {
        struct slice name = kind == TREE_OBJECT ? tree_read_name(p) : SLICE_NULL;
        struct tree *item = tree_read_value(p, nesting + 1);
        item->name = name;
        items_add(p->work, &tree->items, item);
        tree_skip_blanks(p);
    } while (tree_take(p, ","));
    if (!tree_take(p, end)) tree_refuse(p, kind == TREE_OBJECT ? "expected ',' or '}'" : "expected ',' or ']'");
    if (kind == TREE_OBJECT) tree_index_members(p->work, tree);
    return tree;
}

static struct tree *tree_read_value(struct tree_parser *p, unsigned nesting)
{
    tree_skip_blanks(p);
    if (tree_take(p, "\"")) return tree_new(p->work, TREE_STRING, tree_read_string(p));
    if (tree_take(p, "{")) return tree_read_items(p, TREE_OBJECT, nesting);
    if (tree_take(p, "[")) return tree_read_items(p, TREE_ARRAY, nesting);
    if (tree_take(p, "null")) return tree_new(p->work, TREE_NULL, SLICE_LITERAL("null"));
    if (tree_take(p, "true")) return tree_new(p->work, TREE_BOOLEAN, SLICE_LITERAL("true"));
    if (tree_take(p, "false")) return tree_new(p->work, TREE_BOOLEAN, SLICE_LITERAL("false"));
    return tree_read_number(p);
}

struct tree *tree_parse(struct work *work, struct slice text, enum tree_dialect dialect)
{
    struct tree_parser p = {work, text, 0, dialect};
    struct tree *tree = tree_read_value(&p, 0);
    tree_skip_blanks(&p);
    if (p.at < text.n) tree_refuse(&p, "there is text after the end");
    return tree;
}

static void tree_print_string(struct text *out, struct slice string)
{
    text_put(out, "\"");
    for (size_t i = 0; i < string.n; i++) {
        uint8_t c = string.p[i];
        if (c >= ' ' && c != '"' && c != '\\') {
            text_byte(out, c);
            continue;
        }
        const char *known = c ? strchr(escaped_bytes, c) : NULL;
        char escape[8];
        (void)snprintf(escape, sizeof escape, known ? "\\%c" : "\\u%04X", known ? escape_letters[known - escaped_bytes] : c);
        text_put(out, escape);
    }
    text_put(out, "\"");
}

static void tree_print_value(struct text *out, const struct tree *tree, unsigned nesting)
{
    if (tree->kind == TREE_STRING) tree_print_string(out, tree->text);
    if (tree->kind < TREE_STRING) text_add(out, tree->text);
    if (tree->kind <= TREE_STRING) return;
    tree_check_nesting(out->work, nesting);
    text_put(out, tree->kind == TREE_OBJECT ? "{" : "[");
    ITEMS_FOR_EACH (out->work, tree->items, const struct tree, item) {
        if (item_at > 0) text_put(out, ",");
        if (tree->kind == TREE_OBJECT) {
            tree_print_string(out, item->name);
            text_put(out, ":");
        }
        tree_print_value(out, item, nesting + 1);
    }
    text_put(out, tree->kind == TREE_OBJECT ? "}" : "]");
}

struct slice tree_print(struct work *work, const struct tree *tree)
{
    struct text out = {.work = work};
    tree_print_value(&out, tree, 0);
    return text_slice(&out);
}

struct tree *tree_get(struct work *work, const struct tree *object, const char *name)
{
    return object ? items_find(work, object->by_name, slice_str(name)) : NULL;
}

struct slice tree_get_string(struct work *work, const struct tree *object, const char *name)
{
    const struct tree *member = tree_get(work, object, name);
    return tree_is(member, TREE_STRING) ? member->text : SLICE_NULL;
}

bool tree_integer(const struct tree *tree, int64_t least, int64_t most, int64_t *value)
{
    return tree_is(tree, TREE_INTEGER) && str_parse_i64(tree->text, value) && *value >= least && *value <= most;
}

double tree_double(struct work *work, const struct tree *number)
{
    char digits[NUMBER_BYTES_MAX + 32];
    work_spend(work, CONVERSION_STEPS + number->text.n);
    (void)snprintf(digits, sizeof digits, "%.*s", SLICE_ARG(number->text));
    return strtod(digits, NULL);
}

bool tree_equal(struct work *work, const struct tree *a, const struct tree *b)
{
    if (!a || !b) return a == b;
    if (a->kind != b->kind || a->items.count != b->items.count || !work_same(work, a->text, b->text)) return false;
    ITEMS_FOR_EACH (work, a->items, const struct tree, item) {
        if (!tree_equal(work, item, a->kind == TREE_OBJECT ? items_find(work, b->by_name, item->name) : b->items.at[item_at])) return false;
    }
    return true;
}

struct tree *tree_new(struct work *work, enum tree_kind kind, struct slice text)
{
    struct tree *tree = WORK_NEW(work, struct tree);
    tree->kind = kind;
    tree->text = text;
    return tree;
}

/* The fewest digits, two at least, that read back as `value`. Sets *exponent to the power of ten of the first. */
static struct slice shortest_digits(struct work *work, double value, bool is_float, int64_t *exponent)
{
    char text[32];
    int decimals = 0;
    do {
        work_spend(work, CONVERSION_STEPS);
        (void)snprintf(text, sizeof text, "%.*e", ++decimals, value);
    } while (decimals < 16 && (is_float ? (double)strtof(text, NULL) : strtod(text, NULL)) != value);
    *exponent = strtol(text + decimals + 3, NULL, 10);
    text[1] = text[0];
    return work_copy(work, slice_make(text + 1, text[decimals + 1] == '0' ? (size_t)decimals : (size_t)decimals + 1));
}

struct tree *tree_new_real(struct work *work, double value, bool is_float)
{
    if (is_float) value = (double)(float)value;
    if (!isfinite(value)) return tree_new(work, TREE_STRING, slice_str(isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity"));
    int64_t exponent;
    struct slice digits = shortest_digits(work, fabs(value), is_float, &exponent);
    bool plain = exponent >= -3 && exponent < 7;
    int64_t point = plain ? exponent + 1 : 1;
    struct text out = {.work = work};
    if (signbit(value)) text_put(&out, "-");
    put_with_point(&out, digits, point);
    if (point >= (int64_t)digits.n) text_put(&out, ".0");
    if (!plain) {
        text_put(&out, "E");
        text_number(&out, exponent);
    }
    return tree_new(work, TREE_REAL, text_slice(&out));
}

void tree_put(struct work *work, struct tree *object, struct slice name, const struct tree *value)
{
    struct tree *member = WORK_NEW(work, struct tree);
    *member = *value;
    member->name = name;
    items_add(work, &object->items, member);
}

struct tree *tree_sorted(struct work *work, const struct tree *tree)
{
    struct tree *copy = tree_new(work, tree->kind, tree->text);
    struct items items = tree->kind == TREE_OBJECT ? tree->by_name : tree->items;
    copy->name = tree->name;
    ITEMS_FOR_EACH (work, items, const struct tree, item) items_add(work, &copy->items, tree_sorted(work, item));
    return copy;
}
