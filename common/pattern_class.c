/* The parts of an expression that stand for one character: escapes and classes. */
#include "common/pattern_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define CHARACTER_MAX 0x10ffff
#define BAD_CLASS     "invalid character class range"

/* `ranges` has the first and the last character of each range in ASCII. A list ends with a row without a name. */
struct named_class {
    const char *name, *ranges;
    size_t size;
};
#define NAMED(name, ranges)                                                                                                                \
    {                                                                                                                                      \
        name, ranges, sizeof(ranges) - 1                                                                                                   \
    }

static const struct named_class perl_classes[] = {NAMED("d", "09"), NAMED("s", "\t\n\f\r  "), NAMED("w", "09AZ__az"), {0}};
static const struct named_class posix_classes[] = {NAMED("alnum", "09AZaz"),
                                                   NAMED("alpha", "AZaz"),
                                                   NAMED("ascii", "\0\x7f"),
                                                   NAMED("blank", "\t\t  "),
                                                   NAMED("cntrl", "\0\x1f\x7f\x7f"),
                                                   NAMED("digit", "09"),
                                                   NAMED("graph", "!~"),
                                                   NAMED("lower", "az"),
                                                   NAMED("print", " ~"),
                                                   NAMED("punct", "!/:@[`{~"),
                                                   NAMED("space", "\t\r  "),
                                                   NAMED("upper", "AZ"),
                                                   NAMED("word", "09AZ__az"),
                                                   NAMED("xdigit", "09AFaf"),
                                                   {0}};
static const struct named_class unicode_classes[] = {NAMED("C", "\0\x1f\x7f\x7f"),
                                                     NAMED("Cc", "\0\x1f\x7f\x7f"),
                                                     NAMED("Common", "\0@[`{\x7f"),
                                                     NAMED("L", "AZaz"),
                                                     NAMED("Latin", "AZaz"),
                                                     NAMED("Ll", "az"),
                                                     NAMED("Lu", "AZ"),
                                                     NAMED("N", "09"),
                                                     NAMED("Nd", "09"),
                                                     NAMED("P", "!#%*,/:;?@[]__{{}}"),
                                                     NAMED("Pc", "__"),
                                                     NAMED("Pd", "--"),
                                                     NAMED("Pe", "))]]}}"),
                                                     NAMED("Po", "!#%'**,,./:;?@\\\\"),
                                                     NAMED("Ps", "(([[{{"),
                                                     NAMED("S", "$$++<>^^``||~~"),
                                                     NAMED("Sc", "$$"),
                                                     NAMED("Sk", "^^``"),
                                                     NAMED("Sm", "++<>||~~"),
                                                     NAMED("Z", "  "),
                                                     NAMED("Zs", "  "),
                                                     {0}};
/* Unicode's other categories and scripts, as far as RE2/J knows them. */
static const char classes_without_ascii[] =
    "Cf Co Cs Lm Lo Lt M Mc Me Mn Nl No Pf Pi So Zl Zp Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille "
    "Buginese Buhid Canadian_Aboriginal Carian Cham Cherokee Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari Egyptian_Hieroglyphs "
    "Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul Hanunoo Hebrew Hiragana Imperial_Aramaic Inherited "
    "Inscriptional_Pahlavi Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Lepcha Limbu Linear_B "
    "Lisu Lycian Lydian Malayalam Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian "
    "Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian Sinhala Sundanese "
    "Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai Tibetan Tifinagh Ugaritic Unknown Vai Yi";
static const struct named_class empty_class = NAMED("", "");

/* ---- escapes --------------------------------------------------------------------------------------------------------- */

/* Takes up to `most` digits. Returns NO_CHARACTER if there are fewer than `least`, or if they name no character. */
static int32_t take_code_digits(struct slice *rest, int32_t base, size_t least, size_t most)
{
    int32_t code = 0;
    size_t count = 0;
    for (; count < most && rest->n > 0 && code <= CHARACTER_MAX; count++) {
        int32_t c = rest->p[0], digit = c >= '0' && c <= '9' ? c - '0' : pattern_is_letter(c) ? (c | 0x20) - 'a' + 10 : base;
        if (digit >= base) break;
        code = code * base + digit;
        (void)pattern_take_character(rest);
    }
    return count >= least && code <= CHARACTER_MAX ? code : NO_CHARACTER;
}

/* Takes what follows a backslash. A single digit from 1 on would be a backreference, which RE2 does not have. */
static int32_t take_escaped(struct pattern_parser *parser)
{
    static const char letters[] = "afnrtv", controls[] = "\a\f\n\r\t\v";
    int32_t c = parser->rest.p[0];
    if (c >= '0' && c <= '7') return take_code_digits(&parser->rest, 8, c == '0' ? 1 : 2, 3);
    if (pattern_skip(parser, "x{")) {
        c = take_code_digits(&parser->rest, 16, 1, SIZE_MAX);
        return pattern_skip(parser, "}") ? c : NO_CHARACTER;
    }
    c = pattern_take_character(&parser->rest);
    if (c == 'x') return take_code_digits(&parser->rest, 16, 2, 2);
    for (size_t i = 0; letters[i]; i++)
        if (c == letters[i]) return controls[i];
    return c == '_' || !pattern_is_word(c) ? c : NO_CHARACTER;
}

int32_t pattern_take_literal(struct pattern_parser *parser)
{
    if (!pattern_skip(parser, "\\")) return pattern_take_character(&parser->rest);
    bool is_last = parser->rest.n == 0;
    int32_t c = is_last ? NO_CHARACTER : take_escaped(parser);
    if (c == NO_CHARACTER) pattern_fail(parser, is_last ? "trailing backslash at end of expression" : "invalid escape sequence");
    return c;
}

/* ---- classes --------------------------------------------------------------------------------------------------------- */

static void add_characters(struct pattern_parser *parser, struct pattern_class *set, int32_t low, int32_t high)
{
    struct pattern *pattern = parser->pattern;
    for (int32_t c = low; c <= high && c < ASCII_COUNT; c++) {
        set->ascii[c / 64] |= UINT64_C(1) << c % 64;
        if ((parser->flags & PATTERN_ANY_CASE) && pattern_is_letter(c)) set->ascii[c / 64] |= UINT64_C(1) << (c ^ 0x20) % 64;
    }
    if (high < ASCII_COUNT) return;
    ARRAY_GROW_BY_COUNT(pattern->ranges, pattern->range_count);
    pattern->ranges[pattern->range_count++] = (struct pattern_range){low, high};
    set->range_count++;
}

/* `named` is NULL if the name is unknown. */
static void add_named_class(struct pattern_parser *parser, struct pattern_class *set, const struct named_class *named, bool is_negated)
{
    struct pattern_class part = {0};
    if (!named) pattern_fail(parser, BAD_CLASS);
    for (size_t i = 0; named && i < named->size; i += 2) add_characters(parser, &part, named->ranges[i], named->ranges[i + 1]);
    for (size_t i = 0; i < ASCII_COUNT / 64; i++) set->ascii[i] |= is_negated ? ~part.ascii[i] : part.ascii[i];
    if (is_negated) add_characters(parser, set, ASCII_COUNT, CHARACTER_MAX);
}

static const struct named_class *find_named_class(const struct named_class *list, struct slice name)
{
    while (list->name && !slice_equal_str(name, list->name)) list++;
    return list->name ? list : NULL;
}

static bool strip_caret(struct slice *name) { return name->n > 0 && name->p[0] == '^' && pattern_take_character(name) == '^'; }

/* Takes what follows \p or \P: one letter, or a name in braces. */
static void take_unicode_class(struct pattern_parser *parser, struct pattern_class *set, bool is_negated)
{
    struct slice name = slice_make(parser->rest.p, min_size(parser->rest.n, 1)), others = slice_str(classes_without_ascii), other;
    if (pattern_take_character(&parser->rest) == '{') name = pattern_take_until(parser, "}");
    if (strip_caret(&name)) is_negated = !is_negated;
    const struct named_class *named = find_named_class(unicode_classes, name);
    if (slice_equal_str(name, "Any")) named = &empty_class, is_negated = !is_negated;
    while (!named && str_split(&others, ' ', &other))
        if (slice_equal(name, other)) named = &empty_class;
    add_named_class(parser, set, named, is_negated);
}

/* The capital letter negates the class. */
static bool take_escaped_class(struct pattern_parser *parser, struct pattern_class *set)
{
    if (parser->rest.n < 2 || parser->rest.p[0] != '\\') return false;
    uint8_t letter = parser->rest.p[1], small = letter | 0x20;
    const struct named_class *named = find_named_class(perl_classes, slice_make(&small, 1));
    if (!named && small != 'p') return false;
    parser->rest = slice_make(parser->rest.p + 2, parser->rest.n - 2);
    if (named)
        add_named_class(parser, set, named, letter != small);
    else
        take_unicode_class(parser, set, letter != small);
    return true;
}

static bool take_posix_class(struct pattern_parser *parser, struct pattern_class *set)
{
    struct slice all = parser->rest;
    if (parser->has_no_posix_class || !pattern_skip(parser, "[:")) return false;
    struct slice name = pattern_take_until(parser, ":]");
    if (slice_is_null(name)) {
        parser->has_no_posix_class = true;
        parser->rest = all;
        return false;
    }
    bool is_negated = strip_caret(&name);
    add_named_class(parser, set, find_named_class(posix_classes, name), is_negated);
    return true;
}

/* Takes "a" or "a-z". A hyphen before the closing bracket is an ordinary character. */
static void take_character_range(struct pattern_parser *parser, struct pattern_class *set)
{
    int32_t low = pattern_take_literal(parser), high = low;
    if (parser->rest.n >= 2 && parser->rest.p[1] != ']' && pattern_skip(parser, "-")) high = pattern_take_literal(parser);
    if (low < 0)
        pattern_fail(parser, "missing closing ]");
    else if (high < low)
        pattern_fail(parser, BAD_CLASS);
    else
        add_characters(parser, set, low, high);
}

bool pattern_take_class(struct pattern_parser *parser)
{
    struct pattern *pattern = parser->pattern;
    struct pattern_class set = {.first_range = pattern->range_count};
    if (pattern_skip(parser, ".")) {
        set.is_negated = true;
        if (!(parser->flags & PATTERN_DOT_ALL)) add_characters(parser, &set, '\n', '\n');
    } else if (pattern_skip(parser, "[")) {
        set.is_negated = pattern_skip(parser, "^");
        do {
            if (!take_posix_class(parser, &set) && !take_escaped_class(parser, &set)) take_character_range(parser, &set);
        } while (!parser->error && !pattern_skip(parser, "]"));
    } else if (!take_escaped_class(parser, &set)) {
        return false;
    }
    ARRAY_GROW_BY_COUNT(pattern->classes, pattern->class_count);
    pattern->classes[pattern->class_count++] = set;
    return true;
}
