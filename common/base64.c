#include "common/base64.h"

static const char *const BASE64_DIGITS[] = {
    [BASE64_PADDED] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
    [BASE64_URL] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
};

struct slice base64_encode(struct arena *arena, enum base64_form form, struct slice bytes)
{
    char *text = arena_alloc(arena, (bytes.n + 2) / 3 * 4 + 1);
    size_t size = 0;
    uint32_t bits = 0, bit_count = 0;
    for (size_t i = 0; i < bytes.n; i++) {
        bits = bits << 8 | bytes.p[i];
        for (bit_count += 8; bit_count >= 6; bit_count -= 6) text[size++] = BASE64_DIGITS[form][bits >> (bit_count - 6) & 63];
    }
    if (bit_count) text[size++] = BASE64_DIGITS[form][bits << (6 - bit_count) & 63];
    while (form == BASE64_PADDED && size % 4) text[size++] = '=';
    return slice_make(text, size);
}

struct slice base64_decode(struct arena *arena, enum base64_form form, struct slice text)
{
    if (form == BASE64_PADDED && text.n % 4) return SLICE_NULL;
    for (int i = 0; form == BASE64_PADDED && i < 2 && text.n > 0 && text.p[text.n - 1] == '='; i++) text.n--;
    uint8_t *bytes = arena_alloc(arena, text.n / 4 * 3 + 2);
    size_t size = 0;
    uint32_t bits = 0, bit_count = 0;
    for (size_t i = 0; i < text.n; i++) {
        const char *digit = memchr(BASE64_DIGITS[form], text.p[i], 64);
        if (!digit) return SLICE_NULL;
        bits = bits << 6 | (uint32_t)(digit - BASE64_DIGITS[form]);
        bit_count += 6;
        if (bit_count < 8) continue;
        bit_count -= 8;
        bytes[size++] = (uint8_t)(bits >> bit_count);
    }
    return bit_count < 6 && (bits & ((1u << bit_count) - 1)) == 0 ? slice_make(bytes, size) : SLICE_NULL;
}
