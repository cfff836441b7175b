#include "broker/cli/records/plain_encoders.h"

#include "broker/cli/reader/json_text.h"
#include "broker/registry/formats/decimal.h"
#include "common/str.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

static bool encode_plain_integer(struct slice json, unsigned size, struct writer *out)
{
    struct decimal number;
    uint64_t bits = 0;
    if (!decimal_parse(json, &number) || !decimal_to_integer(&number, 8 * size, true, &bits)) return false;
    writer_big_endian(out, bits, size);
    return true;
}

static bool encode_plain_real(struct slice json, bool is_float, struct arena *arena, struct writer *out)
{
    struct decimal number;
    bool is_named = str_list_has(SLICE_LITERAL("\"NaN\",\"Infinity\",\"-Infinity\""), json);
    if (!is_named && !decimal_parse(json, &number)) return false;
    const char *text = arena_text(arena, json) + is_named;
    const union {
        float real;
        uint32_t bits;
    } narrow = {strtof(text, NULL)};
    const union {
        double real;
        uint64_t bits;
    } wide = {strtod(text, NULL)};
    writer_big_endian(out, is_float ? narrow.bits : wide.bits, is_float ? sizeof narrow : sizeof wide);
    return is_named || isfinite(is_float ? (double)narrow.real : wide.real);
}

static bool encode_plain_hex(struct slice json, struct writer *out)
{
    for (size_t at = 1; json.p[0] == '"' && at + 1 < json.n; at += json.p[at] == ' ' ? 1 : 2) {
        if (json.p[at] == ' ') continue;
        if (!isxdigit(json.p[at]) || !isxdigit(json.p[at + 1])) return false;
        writer_u8(out, (uint8_t)strtoul((const char[]){(char)json.p[at], (char)json.p[at + 1], 0}, NULL, 16));
    }
    return json.p[0] == '"';
}

struct slice plain_encode(enum decoder_kind kind, struct slice json, struct arena *arena)
{
    LOCAL_WRITER(out, 0);
    bool fits = kind == DECODER_JSON;
    if (kind == DECODER_JSON) json_text_compact(json, false, &out);
    if (kind >= DECODER_SHORT && kind <= DECODER_LONG) fits = encode_plain_integer(json, 2u << (kind - DECODER_SHORT), &out);
    if (kind == DECODER_FLOAT || kind == DECODER_DOUBLE) fits = encode_plain_real(json, kind == DECODER_FLOAT, arena, &out);
    if (kind == DECODER_HEX) fits = encode_plain_hex(json, &out);
    return fits ? arena_copy(arena, writer_slice(&out)) : SLICE_NULL;
}
