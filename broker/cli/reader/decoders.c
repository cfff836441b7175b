#include "broker/cli/reader/decoders.h"

#include "broker/cli/reader/coordinator_record.h"
#include "broker/cli/reader/json_text.h"
#include "common/charset.h"
#include "common/str.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#define NUMBER_TEXT_MAX 40

struct slice decoder_name(enum decoder_kind kind)
{
    struct slice names = SLICE_LITERAL(DECODER_NAMES "|schema"), name = SLICE_NULL;
    for (unsigned i = 0; i <= kind; i++) (void)str_split(&names, '|', &name);
    return name;
}

bool decoder_parse(struct slice name, enum decoder_kind *kind)
{
    for (*kind = DECODER_AUTO; *kind < DECODER_SCHEMA; ++*kind)
        if (slice_equal(decoder_name(*kind), name)) return true;
    return false;
}

PRINTF_LIKE(2, 3) static bool refuse_decoding(struct value_error *error, const char *format, ...)
{
    error->path[0] = 0;
    STR_FORMAT_ARGUMENTS(error->message, format);
    return false;
}

/* ---- text ---- */

size_t decoder_utf8_prefix(struct slice bytes)
{
    size_t at = 0;
    for (size_t size = 1; at < bytes.n && size; at += size) size = bytes.p[at] < 0x80 ? 1 : charset_utf8_size(bytes.p + at, bytes.n - at);
    return at;
}

static bool check_decoded_text(struct slice bytes, struct value_error *error)
{
    size_t size = decoder_utf8_prefix(bytes);
    return size == bytes.n || refuse_decoding(error, "it is not UTF-8: its byte %zu is 0x%02x", size + 1, bytes.p[size]);
}

static bool decode_plain_json(struct slice bytes, struct writer *out, struct value_error *error)
{
    struct slice json = json_text_trim(bytes);
    size_t size = json_text_value_size(json);
    if (!check_decoded_text(bytes, error)) return false;
    if (size == 0) return refuse_decoding(error, "it is not valid JSON");
    if (size < json.n) return refuse_decoding(error, "it is not valid JSON: %zu bytes follow the end of the value", json.n - size);
    json_text_compact(json, false, out);
    return true;
}

static void decode_as_hex(struct slice bytes, struct writer *out)
{
    static const char DIGITS[] = "0123456789abcdef";
    for (size_t i = 0; i < bytes.n; i++) {
        const char pair[] = {' ', DIGITS[bytes.p[i] >> 4], DIGITS[bytes.p[i] & 15]};
        writer_bytes(out, i ? slice_make(pair, 3) : slice_make(pair + 1, 2));
    }
}

/* ---- numbers ---- */

/* The fewest digits that give the number back. JSON has no word for what is not finite, so that is a string, as for schemas. */
static void format_decoded_real(int64_t bits, bool is_float, char text[static NUMBER_TEXT_MAX])
{
    int32_t narrow_bits = (int32_t)bits;
    float narrow;
    double real;
    memcpy(&narrow, &narrow_bits, sizeof narrow);
    memcpy(&real, &bits, sizeof real);
    if (is_float) real = (double)narrow;
    int digits = is_float ? FLT_DIG : DBL_DIG;
    do (void)snprintf(text, NUMBER_TEXT_MAX, "%.*g", digits, real);
    while (digits++ < DBL_DECIMAL_DIG && (is_float ? (double)strtof(text, NULL) : strtod(text, NULL)) != real);
    if (!isfinite(real)) (void)snprintf(text, NUMBER_TEXT_MAX, "\"%s\"", isnan(real) ? "NaN" : real > 0 ? "Infinity" : "-Infinity");
}

static bool decode_as_number(enum decoder_kind kind, struct slice bytes, struct writer *out, struct value_error *error)
{
    size_t size = kind == DECODER_SHORT ? 2 : kind == DECODER_INT || kind == DECODER_FLOAT ? 4 : 8;
    struct reader in = reader_make(bytes);
    char text[NUMBER_TEXT_MAX];
    if (bytes.n != size)
        return refuse_decoding(error, "it has %zu bytes, but the type %.*s has %zu", bytes.n, SLICE_ARG(decoder_name(kind)), size);
    int64_t bits = size == 2 ? reader_i16(&in) : size == 4 ? reader_i32(&in) : reader_i64(&in);
    if (kind >= DECODER_FLOAT)
        format_decoded_real(bits, kind == DECODER_FLOAT, text);
    else
        (void)snprintf(text, sizeof text, "%" PRId64, bits);
    writer_bytes(out, slice_str(text));
    return true;
}

bool decode_without_schema(enum decoder_kind kind, struct slice bytes, struct writer *out, struct value_error *error)
{
    if (kind == DECODER_TEXT) return check_decoded_text(bytes, error);
    if (kind == DECODER_JSON) return decode_plain_json(bytes, out, error);
    if (kind != DECODER_HEX) return decode_as_number(kind, bytes, out, error);
    decode_as_hex(bytes, out);
    return true;
}

/* ---- the coordinators' topics ---- */

static bool find_coordinator_topic(const char *name, enum coordinator_topic *topic)
{
    for (*topic = TOPIC_OF_GROUPS; *topic <= TOPIC_OF_SHARE_STATES; ++*topic)
        if (strcmp(name, coordinator_topic_name(*topic)) == 0) return true;
    return false;
}

bool decoder_is_internal_topic(const char *topic) { return find_coordinator_topic(topic, &(enum coordinator_topic){0}); }

static void put_internal_part(struct coordinator_record *record, struct writer *out)
{
    struct json json = {.buffer = out, .is_inline = true};
    json_begin_object(&json, NULL);
    if (record->value.fields) {
        json_put_number(&json, "version", record->value.version);
        coordinator_record_put_value(record, &json, true);
    } else {
        json_put_number(&json, "type", record->type);
        coordinator_record_put_key(record, &json);
    }
    json_end(&json);
}

bool decode_internal_record(const char *topic, struct slice key, struct slice value, struct writer *out, struct value_error *error)
{
    struct coordinator_record record;
    enum coordinator_topic kind;
    if (!find_coordinator_topic(topic, &kind))
        return refuse_decoding(error, "the decoder internal reads only %s, %s and %s", coordinator_topic_name(TOPIC_OF_GROUPS),
                               coordinator_topic_name(TOPIC_OF_TRANSACTIONS), coordinator_topic_name(TOPIC_OF_SHARE_STATES));
    enum err err = coordinator_record_init(&record, kind, key, value);
    if (!err) put_internal_part(&record, out);
    coordinator_record_deinit(&record);
    if (err == ERR_NOT_FOUND) return refuse_decoding(error, "its key has the unknown type %d", record.type);
    return !err || refuse_decoding(error, "it is no record of %s: %s", topic, err_text(err));
}
