#include "broker/cli/reader/json_text.h"

#include "common/attr.h"
#include "common/charset.h"

#include <stdio.h>

#define UNIT_ESCAPE_SIZE (sizeof "\\u0000" - 1)

static bool is_json_blank(uint8_t c) { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r'); }

static ALWAYS_INLINE const uint8_t *skip_json_blanks(const uint8_t *at, const uint8_t *end)
{
    while (at < end && is_json_blank(*at)) at++;
    return at;
}

struct slice json_text_trim(struct slice text)
{
    while (text.n > 0 && is_json_blank(text.p[0])) text = slice_make(text.p + 1, text.n - 1);
    while (text.n > 0 && is_json_blank(text.p[text.n - 1])) text.n--;
    return text;
}

/* ---- escapes ---- */

static bool read_unit_escape(const uint8_t *at, const uint8_t *end, uint32_t *unit)
{
    if ((size_t)(end - at) < UNIT_ESCAPE_SIZE || at[0] != '\\' || at[1] != 'u') return false;
    *unit = 0;
    for (size_t i = 2; i < UNIT_ESCAPE_SIZE; i++) {
        uint32_t digit = at[i] - (uint32_t)'0', letter = (at[i] | 0x20u) - 'a';
        if (digit > 9 && letter > 5) return false;
        *unit = *unit << 4 | (digit <= 9 ? digit : letter + 10);
    }
    return true;
}

static bool is_surrogate_unit(uint32_t code) { return code >> 11 == 0xd800 >> 11; }

/* The size of the escape at `at`; 0 if it is none. Half of a surrogate pair is an escape, but stands for no character. */
static size_t read_json_escape(const uint8_t *at, const uint8_t *end, uint32_t *code)
{
    static const char LETTERS[] = "\"\\/bfnrt", MEANINGS[] = "\"\\/\b\f\n\r\t";
    const char *letter = end - at >= 2 && at[1] ? strchr(LETTERS, at[1]) : NULL;
    uint32_t low = 0;
    if (letter) *code = (uint8_t)MEANINGS[letter - LETTERS];
    if (letter) return 2;
    if (!read_unit_escape(at, end, code)) return 0;
    if (*code >> 10 != 0xd800 >> 10 || !read_unit_escape(at + UNIT_ESCAPE_SIZE, end, &low) || low >> 10 != 0xdc00 >> 10)
        return UNIT_ESCAPE_SIZE;
    *code = 0x10000 + ((*code & 0x3ff) << 10 | (low & 0x3ff));
    return 2 * UNIT_ESCAPE_SIZE;
}

static NOINLINE size_t size_of_json_escape(const uint8_t *at, const uint8_t *end) { return read_json_escape(at, end, &(uint32_t){0}); }

void json_text_unescape(struct slice escaped, struct writer *out)
{
    for (size_t at = 0, size; at < escaped.n; at += size) {
        const uint8_t *first = escaped.p + at, *backslash = memchr(first, '\\', escaped.n - at);
        uint8_t character[4];
        uint32_t code = 0;
        size = backslash == first ? read_json_escape(first, escaped.p + escaped.n, &code) : 0;
        if (size && !is_surrogate_unit(code)) {
            writer_bytes(out, slice_make(character, charset_put_utf8(character, code)));
            continue;
        }
        size = backslash == first ? 1 : backslash ? (size_t)(backslash - first) : escaped.n - at;
        writer_bytes(out, slice_make(first, size));
    }
}

struct slice json_text_unescaped(struct arena *arena, struct slice escaped)
{
    if (!memchr(escaped.p, '\\', escaped.n)) return escaped;
    LOCAL_WRITER(text, 0);
    json_text_unescape(escaped, &text);
    return arena_copy(arena, writer_slice(&text));
}

/* ---- syntax: these return the end of what begins at `at`, or NULL. Calls would take most of a scan's time. ---- */

static ALWAYS_INLINE const uint8_t *skip_json_string(const uint8_t *at, const uint8_t *end)
{
    for (at++; at < end; at++) {
        if (*at > '"' && *at != '\\') continue;
        if (*at == '"') return at + 1;
        size_t size = *at == '\\' ? size_of_json_escape(at, end) : *at >= ' ';
        if (size == 0) return NULL;
        at += size - 1;
    }
    return NULL;
}

static const uint8_t *skip_json_digits(const uint8_t *at, const uint8_t *end)
{
    const uint8_t *first = at;
    while (at < end && *at >= '0' && *at <= '9') at++;
    return at > first ? at : NULL;
}

static const uint8_t *skip_json_number(const uint8_t *at, const uint8_t *end)
{
    at += *at == '-';
    at = at < end && *at == '0' ? at + 1 : skip_json_digits(at, end);
    if (at && at < end && *at == '.') at = skip_json_digits(at + 1, end);
    if (at && at < end && (*at | 0x20) == 'e') at = skip_json_digits(at + 1 + (at + 1 < end && (at[1] == '+' || at[1] == '-')), end);
    return at;
}

static const uint8_t *skip_json_word(const uint8_t *at, const uint8_t *end, struct slice word)
{
    return (size_t)(end - at) >= word.n && memcmp(at, word.p, word.n) == 0 ? at + word.n : NULL;
}

static const uint8_t *skip_json_container(const uint8_t *at, const uint8_t *end, unsigned depth);

static ALWAYS_INLINE const uint8_t *skip_json_value(const uint8_t *at, const uint8_t *end, unsigned depth)
{
    if (at == end) return NULL;
    switch (*at) {
    case '"': return skip_json_string(at, end);
    case '{':
    case '[': return skip_json_container(at, end, depth);
    case 't': return skip_json_word(at, end, SLICE_LITERAL("true"));
    case 'f': return skip_json_word(at, end, SLICE_LITERAL("false"));
    case 'n': return skip_json_word(at, end, SLICE_LITERAL("null"));
    default: return skip_json_number(at, end);
    }
}

/* With the colon, and the blanks behind it. */
static ALWAYS_INLINE const uint8_t *skip_json_name(const uint8_t *at, const uint8_t *end, struct slice *name)
{
    const uint8_t *behind = at < end && *at == '"' ? skip_json_string(at, end) : NULL;
    if (!behind) return NULL;
    *name = slice_make(at + 1, (size_t)(behind - at) - 2);
    behind = skip_json_blanks(behind, end);
    return behind < end && *behind == ':' ? skip_json_blanks(behind + 1, end) : NULL;
}

static ALWAYS_INLINE bool take_json_item(struct json_items *items, struct slice *name, struct slice *value)
{
    const uint8_t *end = items->end, *at = skip_json_blanks(items->at, end);
    if (at < end && *at == items->closer) {
        items->at = at + 1;
        return false;
    }
    if (items->has_begun) at = at < end && *at == ',' ? skip_json_blanks(at + 1, end) : NULL;
    items->has_begun = true;
    *name = SLICE_NULL;
    if (at && items->closer == '}') at = skip_json_name(at, end, name);
    items->at = at ? skip_json_value(at, end, items->depth) : NULL;
    if (items->at) *value = slice_make(at, (size_t)(items->at - at));
    return items->at != NULL;
}

static const uint8_t *skip_json_container(const uint8_t *at, const uint8_t *end, unsigned depth)
{
    struct json_items items = json_items_of(slice_make(at, (size_t)(end - at)));
    struct slice name, value;
    items.depth = depth + 1;
    if (items.depth > JSON_TEXT_DEPTH_MAX) return NULL;
    while (take_json_item(&items, &name, &value)) continue;
    return items.at;
}

size_t json_text_value_size(struct slice text)
{
    const uint8_t *end = text.n > 0 ? skip_json_value(text.p, text.p + text.n, 0) : NULL;
    return end ? (size_t)(end - text.p) : 0;
}

struct json_items json_items_of(struct slice text)
{
    return (struct json_items){.at = text.p + 1, .end = text.p + text.n, .depth = 1, .closer = text.p[0] == '{' ? '}' : ']'};
}

bool json_items_next(struct json_items *items, struct slice *name, struct slice *value) { return take_json_item(items, name, value); }

/* ---- the compact form ---- */

static void put_string_character(uint32_t code, struct writer *out)
{
    uint8_t character[4];
    char escape[UNIT_ESCAPE_SIZE + 1];
    size_t size = is_surrogate_unit(code) ? 0 : charset_put_utf8(character, code);
    if (code == '"' || code == '\\') writer_u8(out, '\\');
    if (size && !charset_is_control(character, size)) {
        writer_bytes(out, slice_make(character, size));
        return;
    }
    (void)snprintf(escape, sizeof escape, "\\u%04x", code & 0xffff);
    writer_bytes(out, slice_make(escape, UNIT_ESCAPE_SIZE));
}

/* The size of the escape or control character at `at`; 0 for any other. */
static size_t read_string_special(const uint8_t *at, const uint8_t *end, uint32_t *code)
{
    if (*at == '\\') return read_json_escape(at, end, code);
    size_t size = *at == 0xc2 && end - at >= 2 && at[1] >= 0x80 ? 2 : 1;
    *code = at[size - 1];
    return charset_is_control(at, size) ? size : 0;
}

static bool is_json_punctuation(uint8_t c) { return c == ':' || c == ',' || (c | 0x20) == '{' || (c | 0x20) == '}'; }

void json_text_compact(struct slice text, bool begins_in_string, struct writer *out)
{
    if (text.n == 0) return;
    const uint8_t *end = text.p + text.n, *copied = text.p;
    bool is_in_string = begins_in_string;
    for (const uint8_t *at = text.p; at < end;) {
        uint32_t code = 0;
        size_t size = is_in_string ? read_string_special(at, end, &code) : (size_t)(skip_json_blanks(at, end) - at);
        if (size == 0) {
            is_in_string ^= *at++ == '"';
            continue;
        }
        if (is_in_string || (at > text.p && is_json_punctuation(at[-1])) || (at + size < end && is_json_punctuation(at[size]))) {
            writer_bytes(out, slice_make(copied, (size_t)(at - copied)));
            copied = at + size;
        }
        if (is_in_string) put_string_character(code, out);
        at += size;
    }
    writer_bytes(out, slice_make(copied, (size_t)(end - copied)));
}
