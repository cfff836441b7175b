/* The texts of Amazon's protocols. Its XML has no CDATA and no attributes where we read, so an element is found by its tags. */
#include "common/array.h"
#include "common/store/aws_internal.h"

#include <stdio.h>

#define MESSAGE_SHOWN_MAX 160

bool aws_has_only(struct slice text, const char *signs)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_alphanumeric && (c == 0 || !strchr(signs, c))) return false;
    }
    return true;
}

bool aws_is_header_value(const char *text)
{
    size_t size = 0;
    while (text[size] >= ' ' && text[size] <= '~') size++;
    return text[size] == 0 && size > 0 && size <= AWS_TEXT_MAX;
}

const char *aws_encode(struct arena *arena, const char *text)
{
    char *encoded = arena_alloc(arena, 3 * strlen(text) + 1), *end = encoded;
    for (; *text; text++) {
        if (aws_has_only(slice_make(text, 1), "-_.~"))
            *end++ = *text;
        else
            end += snprintf(end, sizeof "%00", "%%%02X", (unsigned char)*text);
    }
    return encoded;
}

const char *aws_encode_path(struct arena *arena, const char *path)
{
    char *encoded = arena_alloc(arena, (3 * strlen(path)) + 1), *end = encoded;
    for (; *path; path++) end = stpcpy(end, *path == '/' ? "/" : aws_encode(arena, (const char[]){*path, 0}));
    return encoded;
}

/* Returns what stands before the tag, and moves *rest behind it. */
static struct slice cut_at_tag(struct slice *rest, const char *slash, const char *name)
{
    char tag[48];
    size_t size = (size_t)snprintf(tag, sizeof tag, "<%s%s>", slash, name);
    const uint8_t *found = rest->p ? memmem(rest->p, rest->n, tag, size) : NULL;
    if (!found) return SLICE_NULL;
    struct slice before = slice_make(rest->p, (size_t)(found - rest->p));
    *rest = slice_make(found + size, rest->n - before.n - size);
    return before;
}

struct slice aws_xml_next(struct slice *rest, const char *name)
{
    return slice_is_null(cut_at_tag(rest, "", name)) ? SLICE_NULL : cut_at_tag(rest, "/", name);
}

/* Takes one character off a text that is not empty. */
static char take_xml_character(struct slice *text)
{
    static const struct {
        const char *name;
        char character;
    } ENTITIES[] = {{"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&#34;", '"'}, {"&apos;", '\''}, {"&#39;", '\''}};
    char character = (char)text->p[0];
    size_t size = 1;
    for (size_t i = 0; text->p[0] == '&' && i < ARRAY_COUNT(ENTITIES); i++) {
        size_t length = strlen(ENTITIES[i].name);
        if (length <= text->n && memcmp(text->p, ENTITIES[i].name, length) == 0) character = ENTITIES[i].character, size = length;
    }
    *text = slice_make(text->p + size, text->n - size);
    return character;
}

const char *aws_xml_text(struct arena *arena, struct slice document, const char *name)
{
    struct slice text = aws_xml_next(&document, name);
    if (text.n > AWS_TEXT_MAX) return "";
    char *plain = arena_alloc(arena, text.n + 1);
    for (char *end = plain; text.n > 0;) *end++ = take_xml_character(&text);
    return plain;
}

const char *aws_error_words(struct arena *arena, struct slice document, const char *secret, const char *token)
{
    const char *code = aws_xml_text(arena, document, "Code"), *message = aws_xml_text(arena, document, "Message");
    if ((secret && strstr(message, secret)) || (token && strstr(message, token))) message = "";
    return AWS_FORMAT(arena, "%.40s%s%.*s", *code ? code : "without a code", *message ? ": " : "", MESSAGE_SHOWN_MAX, message);
}
