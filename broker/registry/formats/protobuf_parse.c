/* From the text of a .proto file to its tree. Like the parser of Confluent's registry, this knows words, strings and single signs; a word
 * may have dots and dashes. */
#include "broker/registry/formats/protobuf_internal.h"
#include "common/array.h"
#include "common/str.h"

#include <stdlib.h>

struct pb_parser {
    struct work *work;
    struct slice text;
    size_t at;
    unsigned nesting;
    struct pb_node *file;
};

static void pb_refuse(const struct pb_parser *p, const char *what)
{
    if (p->work->failed) return;
    struct text_position position = text_position(p->text, p->at);
    work_fail(p->work, "Invalid Protobuf at line %zu, column %zu: %s", position.line, position.column, what);
}

static struct slice pb_rest(const struct pb_parser *p) { return slice_make(p->text.p + p->at, p->text.n - p->at); }

static bool pb_skip_past(struct pb_parser *p, const char *end)
{
    while (p->at < p->text.n && !str_begins_with(pb_rest(p), end)) p->at++;
    if (p->at == p->text.n) return false;
    p->at += strlen(end);
    return true;
}

/* Skips blanks and comments. -1 at the end of the text, and after a failure. */
static int pb_peek(struct pb_parser *p)
{
    while (p->at < p->text.n && !p->work->failed) {
        uint8_t c = p->text.p[p->at];
        if (c == ' ' || (c >= '\t' && c <= '\r')) {
            p->at++;
        } else if (c != '/') {
            return c;
        } else if (str_begins_with(pb_rest(p), "/*")) {
            p->at += 2;
            if (!pb_skip_past(p, "*/")) pb_refuse(p, "the comment does not end");
        } else {
            if (!str_begins_with(pb_rest(p), "//")) return c;
            while (p->at < p->text.n && p->text.p[p->at] != '\n' && p->text.p[p->at] != '\r') p->at++;
        }
    }
    return -1;
}

static bool pb_take(struct pb_parser *p, char sign)
{
    if (pb_peek(p) != sign) return false;
    p->at++;
    return true;
}

static void pb_expect(struct pb_parser *p, char sign)
{
    char what[] = "expected ' '";
    what[sizeof what - 3] = sign;
    if (!pb_take(p, sign)) pb_refuse(p, what);
}

static bool pb_is_digit(int c) { return c >= '0' && c <= '9'; }

static size_t pb_word_size(struct slice text, bool with_dots)
{
    size_t n = 0;
    for (; n < text.n; n++) {
        int c = text.p[n];
        bool in_exponent = c == '+' && n > 1 && (text.p[n - 1] | 0x20) == 'e' && pb_is_digit(text.p[n - 2]);
        if (!pb_is_digit(c) && !((c | 0x20) >= 'a' && (c | 0x20) <= 'z') && c != '_' && c != '-' && !(c == '.' && with_dots) &&
            !in_exponent)
            break;
    }
    return n;
}

bool pb_is_word(struct slice text) { return text.n > 0 && pb_word_size(text, true) == text.n; }

static struct slice pb_read_part(struct pb_parser *p, bool with_dots)
{
    size_t n = pb_peek(p) < 0 ? 0 : pb_word_size(pb_rest(p), with_dots);
    if (n == 0) pb_refuse(p, p->at == p->text.n ? "the text ends too early" : "expected a name or a number");
    p->at += n;
    return slice_make(p->text.p + p->at - n, n);
}

static struct slice pb_read_word(struct pb_parser *p) { return pb_read_part(p, true); }

static bool pb_take_word(struct pb_parser *p, const char *word)
{
    if (pb_peek(p) != word[0] || !str_begins_with(pb_rest(p), word) || pb_word_size(pb_rest(p), true) != strlen(word)) return false;
    p->at += strlen(word);
    return true;
}

static int64_t pb_read_number(struct pb_parser *p)
{
    const char *word = (const char *)work_copy(p->work, pb_read_word(p)).p;
    char *end;
    long long number = strtoll(word, &end, strpbrk(word, "xX") ? 16 : 10);
    if (*end || number < INT32_MIN || number > INT32_MAX) pb_refuse(p, "expected an integer of 32 bits");
    return number;
}

static uint32_t pb_escaped_number(struct slice literal, size_t *at, int base, size_t digits_max)
{
    uint32_t value = 0;
    for (int digit; digits_max > 0 && *at < literal.n && (digit = text_hex_digit(literal.p[*at])) >= 0 && digit < base; digits_max--) {
        value = value * (uint32_t)base + (uint32_t)digit;
        ++*at;
    }
    return value;
}

static const char pb_escape_letters[] = "abfnrtv\\'\"", pb_escaped_bytes[] = "\a\b\f\n\r\t\v\\'\"";

struct slice pb_unescape(struct work *work, struct slice literal)
{
    struct text out = {.work = work};
    for (size_t at = 0; at < literal.n;) {
        uint8_t c = literal.p[at++];
        if (c != '\\' || at == literal.n) {
            text_byte(&out, c);
        } else if (literal.p[at] >= '0' && literal.p[at] <= '7') {
            text_byte(&out, (uint8_t)pb_escaped_number(literal, &at, 8, 3));
        } else if (((c = literal.p[at++]) | 0x20) == 'x') {
            text_byte(&out, (uint8_t)pb_escaped_number(literal, &at, 16, 2));
        } else if ((c | 0x20) == 'u') {
            uint32_t code = pb_escaped_number(literal, &at, 16, c == 'u' ? 4 : 8);
            text_code_point(&out, code <= 0x10ffff ? code : 0xfffd);
        } else {
            const char *letter = c ? strchr(pb_escape_letters, c) : NULL;
            text_byte(&out, letter ? (uint8_t)pb_escaped_bytes[letter - pb_escape_letters] : c);
        }
    }
    return text_slice(&out);
}

void pb_escape(struct text *out, struct slice bytes, bool ascii_only)
{
    bool keeps_high_bytes = !ascii_only && text_is_utf8(bytes);
    for (size_t i = 0; i < bytes.n; i++) {
        uint8_t c = bytes.p[i];
        const char *known = c ? strchr(pb_escaped_bytes, c) : NULL;
        if (known) {
            text_add(out, slice_make((char[]){'\\', pb_escape_letters[known - pb_escaped_bytes]}, 2));
        } else if (c == 0 || (c < ' ' && ascii_only) || (c > '~' && !keeps_high_bytes)) {
            text_add(out, slice_make((char[]){'\\', (char)('0' + (c >> 6)), (char)('0' + (c >> 3 & 7)), (char)('0' + (c & 7))}, 4));
        } else {
            text_byte(out, c);
        }
    }
}

static bool pb_at_string(struct pb_parser *p) { return pb_peek(p) == '"' || pb_peek(p) == '\''; }

/* Strings that follow each other are one. */
static struct slice pb_read_string(struct pb_parser *p)
{
    struct text out = {.work = p->work};
    if (!pb_at_string(p)) pb_refuse(p, "expected a string in quotes");
    while (pb_at_string(p)) {
        size_t start = ++p->at, end = start;
        while (end < p->text.n && p->text.p[end] != p->text.p[start - 1]) end += p->text.p[end] == '\\' ? 2 : 1;
        if (end >= p->text.n) {
            pb_refuse(p, "the string does not end");
            break;
        }
        text_add(&out, pb_unescape(p->work, slice_make(p->text.p + start, end - start)));
        p->at = end + 1;
    }
    return text_slice(&out);
}

static void pb_nest(struct pb_parser *p)
{
    if (++p->nesting > NESTING_MAX) work_fail(p->work, "The schema is nested more than %u levels deep", NESTING_MAX);
}

/* Takes the closing sign. Also true after a failure, so that every loop ends. */
static bool pb_closes(struct pb_parser *p, char sign) { return pb_take(p, sign) || p->work->failed; }

static void pb_read_value(struct pb_parser *p, struct pb_option *option);

/* The values of a key that comes several times make a list. */
static void pb_add_entry(struct work *work, struct pb_option *map, struct pb_option *entry)
{
    ITEMS_FOR_EACH (work, map->items, struct pb_option, earlier) {
        if (!work_same(work, earlier->name, entry->name)) continue;
        if (earlier->kind != PB_LIST) {
            struct pb_option first = *earlier;
            *earlier = (struct pb_option){.name = first.name, .kind = PB_LIST};
            *pb_add_option(work, &earlier->items, SLICE_NULL, PB_LIST, SLICE_NULL) = first;
        }
        if (entry->kind != PB_LIST) items_add(work, &earlier->items, entry);
        for (uint32_t i = 0; entry->kind == PB_LIST && i < entry->items.count; i++) items_add(work, &earlier->items, entry->items.at[i]);
        return;
    }
    items_add(work, &map->items, entry);
}

static void pb_read_map(struct pb_parser *p, struct pb_option *map)
{
    while (!pb_closes(p, '}')) {
        bool is_extension = pb_take(p, '[');
        struct pb_option *entry = pb_add_option(p->work, NULL, pb_read_word(p), PB_WORD, SLICE_NULL);
        if (is_extension) {
            pb_expect(p, ']');
            entry->name = work_printf(p->work, "[%.*s]", SLICE_ARG(entry->name));
        }
        if (pb_peek(p) != '{') pb_expect(p, ':');
        pb_read_value(p, entry);
        pb_add_entry(p->work, map, entry);
        if (!pb_take(p, ',')) (void)pb_take(p, ';');
    }
}

static void pb_read_value(struct pb_parser *p, struct pb_option *option)
{
    option->kind = pb_take(p, '{') ? PB_MAP : pb_take(p, '[') ? PB_LIST : pb_at_string(p) ? PB_STRING : PB_WORD;
    if (option->kind == PB_STRING || option->kind == PB_WORD) {
        option->text = option->kind == PB_STRING ? pb_read_string(p) : pb_read_word(p);
        return;
    }
    pb_nest(p);
    if (option->kind == PB_MAP) pb_read_map(p, option);
    while (option->kind == PB_LIST && !pb_closes(p, ']')) {
        pb_read_value(p, pb_add_option(p->work, &option->items, SLICE_NULL, PB_WORD, SLICE_NULL));
        if (pb_peek(p) != ']') pb_expect(p, ',');
    }
    p->nesting--;
}

/* `is_part`: behind a dot in the option's name. */
static void pb_read_option(struct pb_parser *p, struct items *options, bool is_part)
{
    bool in_parentheses = pb_take(p, '(');
    struct pb_option *option = pb_add_option(p->work, options, pb_read_part(p, in_parentheses || !is_part), PB_PATH, SLICE_NULL);
    option->in_parentheses = in_parentheses;
    if (in_parentheses) pb_expect(p, ')');
    if ((in_parentheses || is_part) && pb_take(p, '.')) {
        pb_nest(p);
        pb_read_option(p, &option->items, true);
        p->nesting--;
    } else {
        pb_expect(p, '=');
        pb_read_value(p, option);
    }
}

/* "[a = 1, b = 2];" or ";" */
static void pb_read_end(struct pb_parser *p, struct pb_node *node)
{
    if (pb_take(p, '[')) {
        do pb_read_option(p, &node->options, false);
        while (pb_take(p, ','));
        pb_expect(p, ']');
    }
    pb_expect(p, ';');
}

static struct pb_type pb_read_type(struct pb_parser *p)
{
    struct slice name = pb_read_word(p);
    while (pb_peek(p) == '.' || (name.n > 0 && name.p[name.n - 1] == '.' && !p->work->failed)) {
        struct slice more = pb_read_word(p);
        name = work_printf(p->work, "%.*s%.*s", SLICE_ARG(name), SLICE_ARG(more));
    }
    return (struct pb_type){.name = name, .scalar = pb_scalar(name)};
}

/* The default and the JSON name are no options in a descriptor, and the registry prints them last. */
static void pb_order_field_options(struct pb_parser *p, struct pb_node *field)
{
    static const char *const names[] = {"default", "json_name", NULL};
    struct items given = field->options;
    field->options = (struct items){0};
    ITEMS_FOR_EACH (p->work, given, struct pb_option, option) {
        if (option->in_parentheses || word_index(names, option->name) < 0) items_add(p->work, &field->options, option);
    }
    for (size_t i = 0; names[i]; i++) {
        const struct pb_option *option = pb_option_named(p->work, given, names[i]);
        if (!option) continue;
        if (!option->text.p) pb_refuse(p, "default and json_name take a single value");
        bool is_string = i == 1 || field->type.scalar == PB_TYPE_STRING || field->type.scalar == PB_TYPE_BYTES || !pb_is_word(option->text);
        pb_add_option(p->work, &field->options, option->name, is_string ? PB_STRING : PB_WORD, option->text);
    }
}

static void pb_read_block(struct pb_parser *p, struct pb_node *node, struct pb_node *scope);

static void pb_read_group(struct pb_parser *p, struct pb_node *field, struct pb_node *scope)
{
    field->type = (struct pb_type){.name = field->name};
    field->group = pb_add_node(p->work, scope, PB_MESSAGE, field->name);
    field->group->group = field;
    uint8_t *lower = work_alloc(p->work, field->name.n);
    for (size_t i = 0; i < field->name.n; i++)
        lower[i] = field->name.p[i] >= 'A' && field->name.p[i] <= 'Z' ? field->name.p[i] | 0x20 : field->name.p[i];
    field->name.p = lower;
    pb_read_block(p, field->group, field->group);
}

/* `scope` is the message or the file around `parent`, or `parent` itself. */
static void pb_read_field(struct pb_parser *p, struct pb_node *parent, struct pb_node *scope)
{
    struct pb_node *field = pb_add_node(p->work, parent, PB_FIELD, SLICE_NULL);
    for (int label = PB_OPTIONAL; label <= PB_REPEATED && !field->label; label++) {
        if (pb_take_word(p, pb_label_names[label])) field->label = (enum pb_label)label;
    }
    if (field->label == PB_REQUIRED && p->file->syntax == 3) pb_refuse(p, "proto3 has no required fields");
    if (field->label && parent->kind == PB_ONEOF) pb_refuse(p, "a field in a oneof takes no label");
    bool is_map = pb_take_word(p, "map"), is_group = !is_map && pb_take_word(p, "group");
    if (is_map) {
        if (field->label) pb_refuse(p, "a map takes no label");
        pb_expect(p, '<');
        field->other = pb_read_type(p);
        pb_expect(p, ',');
    } else if (!field->label && p->file->syntax != 3 && parent->kind != PB_ONEOF) {
        pb_refuse(p, "expected optional, required or repeated; a file without syntax = \"proto3\" is proto2");
    }
    if (!is_group) field->type = pb_read_type(p);
    if (is_map) pb_expect(p, '>');
    if (pb_is_digit(pb_peek(p))) pb_refuse(p, "a name must not begin with a digit");
    field->name = pb_read_word(p);
    pb_expect(p, '=');
    field->number = pb_read_number(p);
    if (is_group) {
        pb_read_group(p, field, scope);
    } else {
        pb_read_end(p, field);
        pb_order_field_options(p, field);
    }
}

static void pb_read_ranges(struct pb_parser *p, struct pb_node *node)
{
    do {
        struct pb_node *range = pb_add_node(p->work, node, PB_RANGE, SLICE_NULL);
        if (node->kind == PB_RESERVED && pb_at_string(p)) {
            range->name = pb_read_string(p);
            range->number = INT32_MAX; /* sorts names behind numbers */
            continue;
        }
        range->number = range->last = pb_read_number(p);
        range->is_span = pb_take_word(p, "to");
        if (range->is_span) range->last = pb_take_word(p, "max") ? PB_NUMBER_MAX : pb_read_number(p);
    } while (pb_take(p, ','));
    pb_read_end(p, node);
}

static void pb_read_rpc(struct pb_parser *p, struct pb_node *service)
{
    struct pb_node *rpc = pb_add_node(p->work, service, PB_RPC, pb_read_word(p));
    for (int i = 0; i < 2; i++) {
        if (i == 1 && !pb_take_word(p, "returns")) pb_refuse(p, "expected 'returns'");
        pb_expect(p, '(');
        rpc->streams[i] = pb_take_word(p, "stream");
        *(i ? &rpc->other : &rpc->type) = pb_read_type(p);
        pb_expect(p, ')');
    }
    if (!pb_take(p, ';')) pb_read_block(p, rpc, rpc);
}

static void pb_read_constant(struct pb_parser *p, struct pb_node *parent)
{
    if (pb_is_digit(pb_peek(p))) pb_refuse(p, "a name must not begin with a digit");
    struct pb_node *constant = pb_add_node(p->work, parent, PB_CONSTANT, pb_read_word(p));
    pb_expect(p, '=');
    constant->number = pb_read_number(p);
    pb_read_end(p, constant);
}

/* Reads a declaration with a block, if one begins here that `parent` may have. */
static bool pb_read_nested(struct pb_parser *p, struct pb_node *parent)
{
    static const struct {
        const char *word;
        enum pb_kind kind;
        bool in_file, in_message;
    } blocks[] = {{"message", PB_MESSAGE, true, true},
                  {"enum", PB_ENUM, true, true},
                  {"extend", PB_EXTEND, true, true},
                  {"service", PB_SERVICE, true, false},
                  {"oneof", PB_ONEOF, false, true}};
    for (size_t i = 0; i < ARRAY_COUNT(blocks); i++) {
        bool allowed = parent->kind == PB_FILE ? blocks[i].in_file : parent->kind == PB_MESSAGE && blocks[i].in_message;
        if (!allowed || !pb_take_word(p, blocks[i].word)) continue;
        struct pb_node *node = pb_add_node(p->work, parent, blocks[i].kind, pb_read_word(p));
        if (node->kind == PB_EXTEND) node->type.name = node->name;
        pb_read_block(p, node, node->kind == PB_MESSAGE ? node : parent);
        return true;
    }
    return false;
}

static void pb_read_header(struct pb_parser *p)
{
    if (pb_take_word(p, "package")) {
        p->file->name = pb_read_word(p);
    } else if (pb_take_word(p, "import")) {
        enum pb_import how = pb_take_word(p, "public") ? PB_PUBLIC_IMPORT : pb_take_word(p, "weak") ? PB_WEAK_IMPORT : PB_PLAIN_IMPORT;
        pb_add_node(p->work, p->file, PB_IMPORT, pb_read_string(p))->import = how;
    } else if (pb_take_word(p, "edition")) {
        pb_refuse(p, "editions are not supported; use syntax = \"proto3\" or \"proto2\"");
    } else {
        pb_refuse(p, pb_take_word(p, "syntax") ? "syntax must come first"
                                               : "expected package, import, option, message, enum, extend or service");
    }
    pb_expect(p, ';');
}

static void pb_read_declaration(struct pb_parser *p, struct pb_node *parent, struct pb_node *scope)
{
    enum pb_kind in = parent->kind;
    if (pb_take(p, ';') || pb_read_nested(p, parent)) return;
    if (pb_take_word(p, "option")) {
        pb_read_option(p, &parent->options, false);
        pb_expect(p, ';');
    } else if ((in == PB_MESSAGE || in == PB_ENUM) && pb_take_word(p, "reserved")) {
        pb_read_ranges(p, pb_add_node(p->work, parent, PB_RESERVED, SLICE_NULL));
    } else if (in == PB_MESSAGE && pb_take_word(p, "extensions")) {
        pb_read_ranges(p, pb_add_node(p->work, parent, PB_EXTENSIONS, SLICE_NULL));
    } else if (in == PB_MESSAGE || in == PB_ONEOF || in == PB_EXTEND) {
        pb_read_field(p, parent, scope);
    } else if (in == PB_ENUM) {
        pb_read_constant(p, parent);
    } else if (in == PB_FILE) {
        pb_read_header(p);
    } else if (in == PB_SERVICE && pb_take_word(p, "rpc")) {
        pb_read_rpc(p, parent);
    } else {
        pb_refuse(p, in == PB_SERVICE ? "expected rpc, option or '}'" : "expected option or '}'");
    }
}

static void pb_read_block(struct pb_parser *p, struct pb_node *node, struct pb_node *scope)
{
    pb_expect(p, '{');
    pb_nest(p);
    while (!pb_closes(p, '}')) {
        if (pb_peek(p) < 0) pb_expect(p, '}');
        pb_read_declaration(p, node, scope);
    }
    p->nesting--;
}

struct pb_node *pb_parse_text(struct work *work, struct slice text)
{
    static const char *const syntaxes[] = {"proto2", "proto3", NULL};
    struct pb_parser p = {.work = work, .text = text, .file = pb_add_node(work, NULL, PB_FILE, SLICE_NULL)};
    if (pb_take_word(&p, "syntax")) {
        pb_expect(&p, '=');
        p.file->syntax = 2 + word_index(syntaxes, pb_read_string(&p));
        if (p.file->syntax < 2) pb_refuse(&p, "the syntax must be proto2 or proto3");
        pb_expect(&p, ';');
    }
    while (pb_peek(&p) >= 0) pb_read_declaration(&p, p.file, p.file);
    return p.file;
}
