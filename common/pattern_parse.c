/* Compiles an expression in one pass. An atom is what a repetition applies to: a character, a class, a position or a group.
 * Only "does it match" is asked, so groups capture nothing, and a lazy repetition is the same as a greedy one. */
#include "common/pattern_internal.h"

#include "common/array.h"
#include "common/checked.h"

#define REPEAT_MAX  1000 /* RE2's */
#define NESTING_MAX 100
#define UNBOUNDED   (-1)
#define NO_ATOM     (-1)

#define DIGITS_OF(number) #number
#define LIMIT_TEXT(limit) DIGITS_OF(limit)

void pattern_fail(struct pattern_parser *parser, const char *error)
{
    if (!parser->error) parser->error = error;
    parser->rest.n = 0;
}

bool pattern_skip(struct pattern_parser *parser, const char *text)
{
    size_t n = 0;
    for (; text[n]; n++)
        if (n == parser->rest.n || parser->rest.p[n] != (uint8_t)text[n]) return false;
    parser->rest = slice_make(parser->rest.p + n, parser->rest.n - n);
    return true;
}

struct slice pattern_take_until(struct pattern_parser *parser, const char *end)
{
    struct slice all = parser->rest;
    for (size_t n = 0; n < all.n; n++) {
        parser->rest = slice_make(all.p + n, all.n - n);
        if (pattern_skip(parser, end)) return slice_make(all.p, n);
    }
    parser->rest = all;
    return SLICE_NULL;
}

/* ---- the program ----------------------------------------------------------------------------------------------------- */

static int32_t program_end(const struct pattern_parser *parser) { return (int32_t)parser->pattern->size; }

/* No jump may lead across `at`. Does nothing after an error. */
static void insert_instruction(struct pattern_parser *parser, int32_t at, enum pattern_op op, int32_t argument)
{
    struct pattern *pattern = parser->pattern;
    if (++pattern->written + pattern->range_count > PATTERN_SIZE_MAX)
        pattern_fail(parser,
                     "expression too large: with its repetitions written out it has more than " LIMIT_TEXT(PATTERN_SIZE_MAX) " parts");
    if (parser->error) return;
    ARRAY_GROW(pattern->program, pattern->size, parser->capacity, 16);
    memmove(pattern->program + at + 1, pattern->program + at, (size_t)(program_end(parser) - at) * sizeof *pattern->program);
    pattern->program[at] = (struct pattern_instruction){op, argument};
    pattern->size++;
}

/* Returns its index. */
static int32_t append_instruction(struct pattern_parser *parser, enum pattern_op op, int32_t argument)
{
    int32_t at = program_end(parser);
    insert_instruction(parser, at, op, argument);
    return at;
}

static int32_t append_character(struct pattern_parser *parser, int32_t c)
{
    if ((parser->flags & PATTERN_ANY_CASE) && pattern_is_letter(c)) return append_instruction(parser, PATTERN_LETTER, c | 0x20);
    return append_instruction(parser, PATTERN_CHARACTER, c);
}

/* ---- repetitions ----------------------------------------------------------------------------------------------------- */

/* Takes a number without leading zeros. One that is too large becomes REPEAT_MAX + 1. */
static bool take_repeat_count(struct slice *rest, int32_t *count)
{
    struct slice all = *rest;
    for (*count = 0; rest->n > 0 && rest->p[0] >= '0' && rest->p[0] <= '9';)
        *count = min_i32(*count * 10 + pattern_take_character(rest) - '0', REPEAT_MAX + 1);
    return all.n - rest->n == 1 || (all.n > rest->n && all.p[0] != '0');
}

/* Takes {n}, {n,} or {n,m}. Any other brace is an ordinary character. */
static bool take_braces(struct pattern_parser *parser, struct pattern_range *times)
{
    if (!pattern_skip(parser, "{") || !take_repeat_count(&parser->rest, &times->low)) return false;
    if (pattern_skip(parser, ",}")) return true;
    times->high = times->low;
    return (!pattern_skip(parser, ",") || take_repeat_count(&parser->rest, &times->high)) && pattern_skip(parser, "}");
}

static bool take_repetition(struct pattern_parser *parser, struct pattern_range *times)
{
    struct slice all = parser->rest;
    *times = (struct pattern_range){0, UNBOUNDED};
    if (pattern_skip(parser, "+")) {
        times->low = 1;
    } else if (pattern_skip(parser, "?")) {
        times->high = 1;
    } else if (!pattern_skip(parser, "*") && !take_braces(parser, times)) {
        parser->rest = all;
        return false;
    }
    if (times->low > REPEAT_MAX || times->high > REPEAT_MAX || (times->high != UNBOUNDED && times->high < times->low))
        pattern_fail(parser, "invalid repeat count");
    (void)pattern_skip(parser, "?");
    return true;
}

/* The atom is the end of the program. Each copy that may be left out has a fork before it, which leads behind the last copy. */
static void repeat_atom(struct pattern_parser *parser, int32_t atom, struct pattern_range times)
{
    int32_t size = program_end(parser) - atom, copies = max_i32(times.low, times.high);
    if (times.high == 0 || size == 0 || parser->pattern->is_only_checked) {
        parser->pattern->size = (uint32_t)atom;
        return;
    }
    for (int32_t copy = 1; copy < copies && !parser->error; copy++) {
        if (copy >= times.low) append_instruction(parser, PATTERN_FORK, (copies - copy) * (size + 1));
        for (int32_t i = atom; i < atom + size; i++)
            append_instruction(parser, parser->pattern->program[i].op, parser->pattern->program[i].argument);
    }
    if (times.high == UNBOUNDED) append_instruction(parser, PATTERN_FORK, -size);
    if (times.low == 0) insert_instruction(parser, atom, PATTERN_FORK, program_end(parser) - atom + 1);
}

/* ---- groups ---------------------------------------------------------------------------------------------------------- */

static void parse_alternatives(struct pattern_parser *parser);

static void take_capture_name(struct pattern_parser *parser)
{
    struct slice name = pattern_take_until(parser, ">");
    bool is_valid = name.n > 0;
    for (size_t i = 0; i < name.n; i++) is_valid &= pattern_is_word(name.p[i]);
    if (!is_valid)
        pattern_fail(parser, "invalid named capture");
    else if (map_get(&parser->group_names, name))
        pattern_fail(parser, "duplicate capture group name");
    else
        map_put(&parser->group_names, name, parser);
}

static uint32_t take_flag_letters(struct pattern_parser *parser)
{
    static const char letters[] = "imsU";
    uint32_t flags = 0;
    for (const char *letter; parser->rest.n > 0 && (letter = memchr(letters, parser->rest.p[0], sizeof letters - 1));) {
        flags |= 1u << (letter - letters);
        (void)pattern_take_character(&parser->rest);
    }
    return flags;
}

/* Takes what follows "(?". Returns true for "i-s:", which opens a group, and false for "i-s)", which holds to the end of the outer one. */
static bool take_group_flags(struct pattern_parser *parser)
{
    uint32_t on = take_flag_letters(parser);
    bool has_minus = pattern_skip(parser, "-");
    uint32_t off = take_flag_letters(parser);
    bool opens_group = pattern_skip(parser, ":");
    if ((has_minus && !off) || (!opens_group && !pattern_skip(parser, ")"))) pattern_fail(parser, "invalid or unsupported Perl syntax");
    parser->flags = (parser->flags | on) & ~off;
    return opens_group;
}

/* Takes what follows "(". Returns false if that only sets flags. */
static bool parse_parentheses(struct pattern_parser *parser)
{
    uint32_t outer_flags = parser->flags;
    if (pattern_skip(parser, "?P<") || pattern_skip(parser, "?<"))
        take_capture_name(parser);
    else if (pattern_skip(parser, "?") && !take_group_flags(parser))
        return false;
    if (++parser->depth > NESTING_MAX) pattern_fail(parser, "expression nests too deeply: more than " LIMIT_TEXT(NESTING_MAX) " levels");
    parse_alternatives(parser);
    if (!pattern_skip(parser, ")")) pattern_fail(parser, "missing closing )");
    parser->depth--;
    parser->flags = outer_flags;
    return true;
}

/* ---- expressions ----------------------------------------------------------------------------------------------------- */

/* 0: the rest begins with no position. */
static int32_t take_text_position(struct pattern_parser *parser)
{
    bool is_multiline = parser->flags & PATTERN_MULTILINE;
    if (pattern_skip(parser, "^")) return is_multiline ? AT_LINE_START : AT_TEXT_START;
    if (pattern_skip(parser, "$")) return is_multiline ? AT_LINE_END : AT_TEXT_END;
    if (pattern_skip(parser, "\\A")) return AT_TEXT_START;
    if (pattern_skip(parser, "\\z")) return AT_TEXT_END;
    if (pattern_skip(parser, "\\b")) return AT_WORD_EDGE;
    return pattern_skip(parser, "\\B") ? AT_NO_WORD_EDGE : 0;
}

/* Returns where the last atom of the program begins. That is still `last` after flags or an empty quotation. */
static int32_t parse_atom(struct pattern_parser *parser, int32_t last)
{
    int32_t start = program_end(parser), position = take_text_position(parser);
    if (position) return append_instruction(parser, PATTERN_AT, position);
    if (pattern_skip(parser, "(")) return parse_parentheses(parser) ? start : last;
    if (pattern_take_class(parser)) return append_instruction(parser, PATTERN_CLASS, (int32_t)parser->pattern->class_count - 1);
    if (!pattern_skip(parser, "\\Q")) return append_character(parser, pattern_take_literal(parser));
    while (parser->rest.n > 0 && !pattern_skip(parser, "\\E")) last = append_character(parser, pattern_take_character(&parser->rest));
    return last;
}

static void parse_atoms(struct pattern_parser *parser)
{
    int32_t atom = NO_ATOM;
    bool is_repeated = false;
    while (parser->rest.n > 0 && parser->rest.p[0] != '|' && parser->rest.p[0] != ')') {
        struct pattern_range times;
        bool is_repetition = take_repetition(parser, &times);
        if (!is_repetition)
            atom = parse_atom(parser, atom);
        else if (is_repeated)
            pattern_fail(parser, "invalid nested repetition operator");
        else if (atom == NO_ATOM)
            pattern_fail(parser, "missing argument to repetition operator");
        else
            repeat_atom(parser, atom, times);
        is_repeated = is_repetition;
    }
}

/* Each alternative but the last has a fork to the next one before it, and a jump behind it. That jump leads to the end of the next
 * alternative, and so from jump to jump to the end of all. */
static void parse_alternatives(struct pattern_parser *parser)
{
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
        int32_t start = program_end(parser);
        parse_atoms(parser);
        is_last = !pattern_skip(parser, "|");
        if (!is_last) insert_instruction(parser, start, PATTERN_FORK, program_end(parser) - start + 2);
        if (!is_first && !parser->error) parser->pattern->program[start - 1].argument = program_end(parser) - start + 1;
        if (!is_last) append_instruction(parser, PATTERN_JUMP, 0);
    }
}

const char *pattern_parse(struct pattern *pattern, struct slice expression)
{
    struct pattern_parser parser = {.pattern = pattern, .rest = expression};
    map_init(&parser.group_names, map_hash(0, expression));
    parse_alternatives(&parser);
    if (parser.rest.n > 0) pattern_fail(&parser, "unexpected )");
    append_instruction(&parser, PATTERN_MATCH, 0);
    map_deinit(&parser.group_names);
    return parser.error;
}
