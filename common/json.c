#include "common/json.h"

#include "common/assert.h"
#include "common/charset.h"

#include <math.h>
#include <stdio.h>

static void emit_json(struct json *json, struct slice bytes)
{
    if (json->buffer)
        writer_bytes(json->buffer, bytes);
    else
        json->print(bytes, false);
}

static void emit_json_string(struct json *json, struct slice text)
{
    size_t plain = 0; /* start of the pending bytes that need no escape */
    emit_json(json, SLICE_LITERAL("\""));
    for (size_t at = 0; at < text.n;) {
        const uint8_t *first = text.p + at;
        size_t size = charset_utf8_size(first, text.n - at);
        bool needs_code = size == 0 || charset_is_control(first, size);
        at += size ? size : 1;
        if (!needs_code && *first != '"' && *first != '\\') continue;
        char escape[sizeof "\\ufffd"] = {'\\', (char)*first};
        if (needs_code) (void)snprintf(escape, sizeof escape, "\\u%04x", size ? first[size - 1] : 0xfffd);
        emit_json(json, slice_make(text.p + plain, (size_t)(first - text.p) - plain));
        emit_json(json, slice_str(escape));
        plain = at;
    }
    emit_json(json, slice_make(text.p + plain, text.n - plain));
    emit_json(json, SLICE_LITERAL("\""));
}

static void begin_json_value(struct json *json, const char *key)
{
    ASSERT((key != NULL) == (json->depth > 0 && json->closers[json->depth - 1] == '}'));
    if (json->needs_comma) emit_json(json, SLICE_LITERAL(","));
    json->needs_comma = true;
    if (!key) return;
    emit_json_string(json, slice_str(key));
    emit_json(json, SLICE_LITERAL(":"));
}

static void open_json_bracket(struct json *json, const char *key, char opener, char closer)
{
    ASSERT(json->depth < JSON_DEPTH_MAX);
    begin_json_value(json, key);
    emit_json(json, slice_make(&opener, 1));
    json->closers[json->depth++] = closer;
    json->needs_comma = false;
}

void json_begin_object(struct json *json, const char *key) { open_json_bracket(json, key, '{', '}'); }
void json_begin_array(struct json *json, const char *key) { open_json_bracket(json, key, '[', ']'); }

void json_end(struct json *json)
{
    ASSERT(json->depth > 0);
    emit_json(json, slice_make(&json->closers[--json->depth], 1));
    json->needs_comma = json->depth > 0;
    if (json->depth > 0 || json->is_inline) return;
    emit_json(json, SLICE_LITERAL("\n"));
    if (!json->buffer) json->print(SLICE_LITERAL(""), true);
}

void json_put_members(struct json *json, struct slice members)
{
    if (members.n > 0 && json->needs_comma) emit_json(json, SLICE_LITERAL(","));
    json->needs_comma |= members.n > 0;
    emit_json(json, members);
}

void json_put_text(struct json *json, const char *key, struct slice text)
{
    begin_json_value(json, key);
    if (slice_is_null(text))
        emit_json(json, slice_str("null"));
    else
        emit_json_string(json, text);
}

void json_put_number(struct json *json, const char *key, int64_t number)
{
    char text[32];
    (void)snprintf(text, sizeof text, "%lld", (long long)number);
    begin_json_value(json, key);
    emit_json(json, slice_str(text));
}

void json_put_known(struct json *json, const char *key, int64_t number)
{
    if (number < 0)
        json_put_text(json, key, SLICE_NULL);
    else
        json_put_number(json, key, number);
}

void json_put_flag(struct json *json, const char *key, bool flag)
{
    begin_json_value(json, key);
    emit_json(json, slice_str(flag ? "true" : "false"));
}

void json_put_real(struct json *json, const char *key, double number)
{
    char text[32] = "null";
    if (isfinite(number)) (void)snprintf(text, sizeof text, "%.17g", number);
    begin_json_value(json, key);
    emit_json(json, slice_str(text));
}

void json_put_base64(struct json *json, const char *key, struct slice bytes)
{
    static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (slice_is_null(bytes)) {
        json_put_text(json, key, bytes);
        return;
    }
    begin_json_value(json, key);
    emit_json(json, SLICE_LITERAL("\""));
    for (size_t at = 0; at < bytes.n; at += 3) {
        uint32_t bits = 0;
        for (size_t i = 0; i < 3; i++) bits = bits << 8 | (at + i < bytes.n ? bytes.p[at + i] : 0u);
        char digits[] = "====";
        for (size_t i = 0; i < 4 && at + i <= bytes.n; i++) digits[i] = DIGITS[bits >> (18 - 6 * i) & 63];
        emit_json(json, slice_make(digits, 4));
    }
    emit_json(json, SLICE_LITERAL("\""));
}

void json_put_texts(struct json *json, const char *key, const char *const *texts, size_t count)
{
    json_begin_array(json, key);
    for (size_t i = 0; i < count; i++) json_put_text(json, NULL, slice_str(texts[i]));
    json_end(json);
}

void json_put_ids(struct json *json, const char *key, const int32_t *ids, size_t count)
{
    json_begin_array(json, key);
    for (size_t i = 0; i < count; i++) json_put_number(json, NULL, ids[i]);
    json_end(json);
}

void json_put_pair(struct json *json, const char *key, struct slice text, const char *other_key, const char *other_text)
{
    json_begin_object(json, NULL);
    json_put_text(json, key, text);
    json_put_text(json, other_key, slice_str(other_text));
    json_end(json);
}
