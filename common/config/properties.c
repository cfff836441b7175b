#include "common/config/properties.h"

#include "common/charset.h"
#include "common/str.h"

void properties_begin(struct properties *properties, struct slice text)
{
    static const uint8_t bom[] = {0xef, 0xbb, 0xbf};
    if (text.n >= sizeof bom && memcmp(text.p, bom, sizeof bom) == 0) text = slice_make(text.p + sizeof bom, text.n - sizeof bom);
    *properties = (struct properties){.rest = text, .next_line = 1};
}

/* One line of the file; CR, LF and CR LF end it. */
static bool next_property_line(struct properties *properties, struct slice *line)
{
    struct slice rest = properties->rest;
    if (rest.n == 0) return false;
    size_t n = 0;
    while (n < rest.n && rest.p[n] != '\n' && rest.p[n] != '\r') n++;
    *line = slice_make(rest.p, n);
    if (n < rest.n) n += rest.p[n] == '\r' && n + 1 < rest.n && rest.p[n + 1] == '\n' ? 2 : 1;
    properties->rest = slice_make(rest.p + n, rest.n - n);
    properties->next_line++;
    return true;
}

static bool ends_in_backslash(struct slice text)
{
    size_t n = 0;
    while (n < text.n && text.p[text.n - 1 - n] == '\\') n++;
    return n % 2 == 1; /* each pair stands for one backslash in the value */
}

/* As in Java, a backslash continues the line only if nothing follows it. With a blank behind it does not: it would swallow the next
 * setting. */
static struct slice take_property_part(struct slice line, bool *is_continued, bool *has_blank)
{
    struct slice part = str_trim(line);
    *is_continued = ends_in_backslash(line);
    *has_blank = !*is_continued && ends_in_backslash(part);
    if (*is_continued || *has_blank) part.n--;
    return part;
}

static void note_property(const struct properties *properties, int line, const char *text)
{
    if (properties->on_note) properties->on_note(properties->user, line, text);
}

/* The continued lines as one, each without its blanks. */
static struct slice join_property(struct properties *properties, struct arena *arena, struct slice first)
{
    struct slice line = first;
    size_t size = 0, end = 0;
    struct properties ahead = *properties;
    for (bool more = true; more; more = ends_in_backslash(line) && next_property_line(&ahead, &line)) size += line.n;
    uint8_t *text = arena_alloc(arena, size + 1);
    line = first;
    for (bool more = true, has_blank = false; more; more = more && next_property_line(properties, &line)) {
        struct slice part = take_property_part(line, &more, &has_blank);
        memcpy(text + end, part.p, part.n);
        end += part.n;
        if (has_blank)
            note_property(properties, properties->next_line - 1,
                          "a blank follows the backslash at the end: the next line does not belong to it");
    }
    return slice_make(text, end);
}

static bool parse_hex4(struct slice text, unsigned *code)
{
    *code = 0;
    if (text.n < 4) return false;
    for (size_t i = 0; i < 4; i++) {
        unsigned c = text.p[i];
        unsigned digit = c >= '0' && c <= '9' ? c - '0' : (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10 : 16;
        if (digit == 16) return false;
        *code = *code * 16 + digit;
    }
    return true;
}

static bool is_letter_or_digit(uint8_t c) { return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z'); }

/* Reads "\uXXXX", or two of them for a character above U+FFFF. Returns how many bytes of the text that takes, or 0 if there is none. */
static size_t parse_unicode(struct slice text, uint32_t *code)
{
    unsigned high = 0, low = 0;
    if (text.n < 6 || text.p[1] != 'u' || !parse_hex4(slice_make(text.p + 2, 4), &high)) return 0;
    *code = high;
    if (high < 0xd800 || high >= 0xe000) return 6;
    *code = 0xfffd; /* one half of a pair */
    if (text.n < 12 || text.p[6] != '\\' || text.p[7] != 'u' || !parse_hex4(slice_make(text.p + 8, 4), &low)) return 6;
    if (high >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return 6;
    *code = 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
    return 12;
}

/* Resolves backslashes. One before a character that needs none is left out, as in Java. Notes quote nothing, since the value may be a
 * password. */
static struct slice unescape(const struct properties *properties, int line, struct arena *arena, struct slice text)
{
    uint8_t *out = arena_alloc(arena, text.n + 4);
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        struct slice rest = slice_make(text.p + i, text.n - i);
        uint32_t code = 0;
        size_t taken = 0;
        if (rest.p[0] != '\\' || rest.n == 1) {
            out[n++] = rest.p[0];
        } else if ((taken = parse_unicode(rest, &code)) > 0) {
            n += charset_put_utf8(out + n, code);
            i += taken - 1;
        } else if (rest.p[1] == 'u') {
            note_property(properties, line,
                          "four hexadecimal digits must follow \\u, so it is taken as it stands; write \\\\ for a backslash");
            out[n++] = '\\';
        } else {
            uint8_t c = text.p[++i], meant = c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : c == 'f' ? '\f' : c;
            if (meant == c && is_letter_or_digit(c))
                note_property(properties, line, "the backslash is left out; write \\\\ for a backslash");
            out[n++] = meant;
        }
    }
    return slice_make(out, n);
}

/* The key ends at the first '=', ':' or blank that is not escaped. */
static void split(struct slice line, struct slice *key, struct slice *value)
{
    size_t n = 0;
    while (n < line.n && line.p[n] != '=' && line.p[n] != ':' && line.p[n] != ' ' && line.p[n] != '\t') n += line.p[n] == '\\' ? 2 : 1;
    if (n > line.n) n = line.n;
    *key = str_trim(slice_make(line.p, n));
    struct slice rest = str_trim(slice_make(line.p + n, line.n - n));
    if (rest.n > 0 && (rest.p[0] == '=' || rest.p[0] == ':')) rest = str_trim(slice_make(rest.p + 1, rest.n - 1));
    *value = rest;
}

bool properties_next(struct properties *properties, struct arena *arena, struct property *out)
{
    struct slice line;
    int number = properties->next_line;
    while (next_property_line(properties, &line)) {
        struct slice text = str_trim(line), key, value;
        if (text.n == 0 || text.p[0] == '#' || text.p[0] == '!') {
            number = properties->next_line;
            continue;
        }
        split(join_property(properties, arena, line), &key, &value);
        *out = (struct property){
            .key = unescape(properties, number, arena, key), .value = unescape(properties, number, arena, value), .line = number};
        return true;
    }
    return false;
}
