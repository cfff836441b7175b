#include "common/json.h"

#include "common/assert.h"
#include "common/charset.h"

#include <math.h>

static void print_json_string(FILE *out, struct slice text)
{
    (void)fputc('"', out);
    for (size_t at = 0; at < text.n;) {
        uint8_t first = text.p[at];
        size_t size = charset_utf8_size(text.p + at, text.n - at);
        if (size == 0)
            (void)fputs("\\ufffd", out);
        else if (charset_is_control(text.p + at, size))
            (void)fprintf(out, "\\u%04x", text.p[at + size - 1]);
        else if (first == '"' || first == '\\')
            (void)fprintf(out, "\\%c", first);
        else
            (void)fwrite(text.p + at, 1, size, out);
        at += size ? size : 1;
    }
    (void)fputc('"', out);
}

static void begin_json_value(struct json *json, const char *key)
{
    ASSERT((key != NULL) == (json->depth > 0 && json->closers[json->depth - 1] == '}'));
    if (json->needs_comma) (void)fputc(',', json->out);
    json->needs_comma = true;
    if (!key) return;
    print_json_string(json->out, slice_str(key));
    (void)fputc(':', json->out);
}

static void open_json_bracket(struct json *json, const char *key, char opener, char closer)
{
    ASSERT(json->depth < JSON_DEPTH_MAX);
    begin_json_value(json, key);
    (void)fputc(opener, json->out);
    json->closers[json->depth++] = closer;
    json->needs_comma = false;
}

void json_begin_object(struct json *json, const char *key) { open_json_bracket(json, key, '{', '}'); }
void json_begin_array(struct json *json, const char *key) { open_json_bracket(json, key, '[', ']'); }

void json_end(struct json *json)
{
    ASSERT(json->depth > 0);
    (void)fputc(json->closers[--json->depth], json->out);
    json->needs_comma = json->depth > 0;
    if (json->depth > 0 || json->is_inline) return;
    (void)fputc('\n', json->out);
    (void)fflush(json->out);
}

void json_put_text(struct json *json, const char *key, struct slice text)
{
    begin_json_value(json, key);
    if (slice_is_null(text))
        (void)fputs("null", json->out);
    else
        print_json_string(json->out, text);
}

void json_put_number(struct json *json, const char *key, int64_t number)
{
    begin_json_value(json, key);
    (void)fprintf(json->out, "%lld", (long long)number);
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
    (void)fputs(flag ? "true" : "false", json->out);
}

void json_put_real(struct json *json, const char *key, double number)
{
    begin_json_value(json, key);
    if (isfinite(number))
        (void)fprintf(json->out, "%.17g", number);
    else
        (void)fputs("null", json->out);
}

void json_put_base64(struct json *json, const char *key, struct slice bytes)
{
    static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (slice_is_null(bytes)) {
        json_put_text(json, key, bytes);
        return;
    }
    begin_json_value(json, key);
    (void)fputc('"', json->out);
    for (size_t at = 0; at < bytes.n; at += 3) {
        uint32_t bits = 0;
        for (size_t i = 0; i < 3; i++) bits = bits << 8 | (at + i < bytes.n ? bytes.p[at + i] : 0u);
        for (size_t i = 0; i < 4; i++) (void)fputc(at + i <= bytes.n ? DIGITS[bits >> (18 - 6 * i) & 63] : '=', json->out);
    }
    (void)fputc('"', json->out);
}
