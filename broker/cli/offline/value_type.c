#include "broker/cli/offline/value_type.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/checked.h"
#include "common/reader.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#define REAL_TEXT_MAX 48

enum value_kind { VALUE_RAW, VALUE_TEXT, VALUE_ESCAPED, VALUE_WHOLE, VALUE_REAL, VALUE_FLAG };

struct value_type {
    const char *name; /* without "Deserializer" or "Decoder" */
    enum value_kind kind;
    uint32_t size; /* 0: any */
};

static const struct value_type VALUE_TYPES[] = {
    {"String", VALUE_TEXT, 0},   {"Long", VALUE_WHOLE, 8},    {"Integer", VALUE_WHOLE, 4},  {"Short", VALUE_WHOLE, 2},
    {"Double", VALUE_REAL, 8},   {"Float", VALUE_REAL, 4},    {"Boolean", VALUE_FLAG, 1},   {"UUID", VALUE_TEXT, 0},
    {"Bytes", VALUE_ESCAPED, 0}, {"ByteArray", VALUE_RAW, 0}, {"ByteBuffer", VALUE_RAW, 0}, {"Default", VALUE_RAW, 0},
};

const char *java_simple_name(const char *class_name)
{
    for (const char *mark; (mark = strpbrk(class_name, ".$"));) class_name = mark + 1;
    return class_name;
}

const struct value_type *value_type_find(const struct cli_command *command, const char *class_name)
{
    const char *name = java_simple_name(class_name);
    for (size_t i = 0; i < ARRAY_COUNT(VALUE_TYPES); i++) {
        size_t size = strlen(VALUE_TYPES[i].name);
        if (strncmp(name, VALUE_TYPES[i].name, size) != 0) continue;
        if (strcmp(name + size, "Deserializer") == 0 || strcmp(name + size, "Decoder") == 0) return &VALUE_TYPES[i];
    }
    cli_note(command,
             "%s is not built in, and Java classes cannot be loaded: take one of Kafka's, such as StringDeserializer, "
             "LongDeserializer or BytesDeserializer",
             class_name);
    return NULL;
}

bool value_fits(const struct cli_command *command, const struct value_type *type, struct slice bytes, const char *what, int64_t offset)
{
    if (!type || !type->size || slice_is_null(bytes) || bytes.n == type->size) return true;
    cli_note(command, "the %s at offset %lld is not a valid %s: it has %zu bytes, not %u; choose another deserializer", what,
             (long long)offset, type->name, bytes.n, type->size);
    return false;
}

static int64_t whole_number_of(struct slice bytes)
{
    struct reader r = reader_make(bytes);
    return bytes.n == sizeof(int16_t) ? reader_i16(&r) : bytes.n == sizeof(int32_t) ? reader_i32(&r) : reader_i64(&r);
}

static double real_number_of(struct slice bytes)
{
    union {
        int64_t bits;
        double value;
    } wide = {whole_number_of(bytes)};
    union {
        int32_t bits;
        float value;
    } narrow = {(int32_t)wide.bits};
    return bytes.n == sizeof(float) ? (double)narrow.value : wide.value;
}

/* Java prints the fewest digits that give the number back, with an exponent below 0.001 and from 10,000,000 on. */
static void print_java_real(double value, bool is_float)
{
    char text[REAL_TEXT_MAX];
    int decimals = -1;
    if (!isfinite(value)) {
        (void)fputs(isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity", stdout);
        return;
    }
    do (void)snprintf(text, sizeof text, "%.*e", ++decimals, value);
    while (decimals < DBL_DECIMAL_DIG && (is_float ? (double)strtof(text, NULL) : strtod(text, NULL)) != value);
    size_t digits = strcspn(text, "e");
    int exponent = (int)strtol(text + digits + 1, NULL, 10);
    if (exponent >= -3 && exponent < 7)
        (void)printf("%.*f", max_i32(decimals - exponent, 1), value);
    else
        (void)printf("%.*s%sE%d", (int)digits, text, decimals ? "" : ".0", exponent);
}

static size_t utf8_prefix_size(struct slice bytes)
{
    size_t at = 0;
    for (size_t size = 1; at < bytes.n && size; at += size) size = charset_utf8_size(bytes.p + at, bytes.n - at);
    return at;
}

static void print_as_utf8(struct slice bytes)
{
    for (;;) {
        size_t size = utf8_prefix_size(bytes);
        (void)fwrite(bytes.p, 1, size, stdout);
        if (size == bytes.n) return;
        (void)fputs("\uFFFD", stdout);
        bytes = slice_make(bytes.p + size + 1, bytes.n - size - 1);
    }
}

void value_print(const struct value_type *type, struct slice bytes)
{
    switch (type ? type->kind : VALUE_RAW) {
    case VALUE_RAW: (void)fwrite(bytes.p, 1, bytes.n, stdout); break;
    case VALUE_TEXT: print_as_utf8(bytes); break;
    case VALUE_WHOLE: (void)printf("%lld", (long long)whole_number_of(bytes)); break;
    case VALUE_REAL: print_java_real(real_number_of(bytes), bytes.n == sizeof(float)); break;
    case VALUE_FLAG: (void)fputs(bytes.p[0] ? "true" : "false", stdout); break;
    case VALUE_ESCAPED:
        for (const uint8_t *c = bytes.p; c < bytes.p + bytes.n; c++)
            (void)printf(*c >= ' ' && *c <= '~' && *c != '\\' ? "%c" : "\\x%02X", *c);
        break;
    }
}

void value_put_json(const struct value_type *type, struct json *json, const char *key, struct slice bytes)
{
    enum value_kind kind = type && !slice_is_null(bytes) ? type->kind : VALUE_RAW;
    if (kind == VALUE_WHOLE) {
        json_put_number(json, key, whole_number_of(bytes));
    } else if (kind == VALUE_REAL) {
        json_put_real(json, key, real_number_of(bytes));
    } else if (kind == VALUE_FLAG) {
        json_put_flag(json, key, bytes.p[0]);
    } else if (slice_is_null(bytes) || utf8_prefix_size(bytes) == bytes.n) {
        json_put_text(json, key, bytes);
    } else {
        json_begin_object(json, key);
        json_put_base64(json, "base64", bytes);
        json_end(json);
    }
}
