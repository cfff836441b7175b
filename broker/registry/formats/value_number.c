/* Numbers between JSON and the binary formats. Integers and decimals never pass through a double, which would round them. */
#include "broker/registry/formats/value_internal.h"

#include "common/checked.h"
#include "common/str.h"

#include <float.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#define REAL_STEPS        40u /* of one conversion between digits and a double */
#define REAL_TEXT_MAX     1000u
#define SHORTEST_TEXT_MAX 40
#define WHOLE_TEXT_LIMIT  1e37 /* an integer below it fits such a text with all its digits */
#define UINT64_DIGITS_MAX 20

static struct slice take_decimal_digits(struct reader *in)
{
    size_t count = 0;
    while (count < in->left && in->p[count] >= '0' && in->p[count] <= '9') count++;
    if (count == 0) reader_fail(in);
    return reader_bytes(in, count);
}

static bool take_one_of(struct reader *in, const char *signs) { return in->left > 0 && *in->p && strchr(signs, *in->p) && reader_u8(in); }

static void drop_leading_zeros(struct slice *digits)
{
    while (digits->n > 0 && digits->p[0] == '0') *digits = slice_make(digits->p + 1, digits->n - 1);
}

static void drop_trailing_zeros(struct slice *digits, int64_t *exponent)
{
    for (; digits->n > 0 && digits->p[digits->n - 1] == '0'; digits->n--) ++*exponent;
}

bool decimal_parse(struct slice text, struct decimal *number)
{
    struct reader in = reader_make(text);
    *number = (struct decimal){.is_negative = take_one_of(&in, "-")};
    number->head = take_decimal_digits(&in);
    if (take_one_of(&in, ".")) number->tail = take_decimal_digits(&in);
    if (take_one_of(&in, "eE")) {
        bool is_small = !take_one_of(&in, "+") && take_one_of(&in, "-");
        if (!str_parse_i64(take_decimal_digits(&in), &number->exponent) || number->exponent > INT32_MAX) return false;
        if (is_small) number->exponent = -number->exponent;
    }
    number->exponent -= (int64_t)number->tail.n;
    drop_trailing_zeros(&number->tail, &number->exponent);
    if (number->tail.n == 0) drop_trailing_zeros(&number->head, &number->exponent);
    drop_leading_zeros(&number->head);
    if (number->head.n == 0) drop_leading_zeros(&number->tail);
    if (decimal_digit_count(number) == 0) *number = (struct decimal){0};
    return reader_done(&in);
}

unsigned decimal_digit(const struct decimal *number, size_t index)
{
    if (index < number->head.n) return number->head.p[index] & 15u;
    return index - number->head.n < number->tail.n ? number->tail.p[index - number->head.n] & 15u : 0;
}

static int decimal_sign(const struct decimal *number) { return number->is_negative ? -1 : decimal_digit_count(number) > 0; }

int decimal_compare(const struct decimal *a, const struct decimal *b)
{
    int sign = decimal_sign(a);
    if (sign != decimal_sign(b)) return sign > decimal_sign(b) ? 1 : -1;
    int64_t difference = ((int64_t)decimal_digit_count(a) + a->exponent) - ((int64_t)decimal_digit_count(b) + b->exponent);
    size_t count = max_size(decimal_digit_count(a), decimal_digit_count(b));
    for (size_t i = 0; difference == 0 && i < count; i++) difference = (int64_t)decimal_digit(a, i) - decimal_digit(b, i);
    return difference == 0 ? 0 : difference > 0 ? sign : -sign;
}

bool decimal_to_integer(const struct decimal *number, unsigned bits, bool is_signed, uint64_t *integer)
{
    int64_t count = (int64_t)decimal_digit_count(number) + number->exponent;
    if (number->exponent < 0 || count > UINT64_DIGITS_MAX || (number->is_negative && !is_signed)) return false;
    uint64_t magnitude = 0;
    for (size_t i = 0; i < (size_t)count; i++) {
        if (ckd_mul(&magnitude, magnitude, 10u) || ckd_add(&magnitude, magnitude, decimal_digit(number, i))) return false;
    }
    *integer = number->is_negative ? 0 - magnitude : magnitude;
    return magnitude <= (UINT64_MAX >> (64 - bits + is_signed)) + number->is_negative;
}

union real {
    float narrow;
    double wide;
    uint32_t narrow_bits;
    uint64_t wide_bits;
};

static double real_from_text(const char *text, size_t size)
{
    return size == sizeof(float) ? (double)strtof(text, NULL) : strtod(text, NULL);
}

double value_real_from_bits(uint64_t bits, size_t size)
{
    const union real as_float = {.narrow_bits = (uint32_t)bits}, as_double = {.wide_bits = bits};
    return size == sizeof(float) ? (double)as_float.narrow : as_double.wide;
}

static void print_shortest_real(struct work *work, double real, size_t size, char text[static SHORTEST_TEXT_MAX])
{
    int digits = size == sizeof(float) ? FLT_DIG : DBL_DIG;
    do {
        work_spend(work, REAL_STEPS);
        (void)snprintf(text, SHORTEST_TEXT_MAX, "%.*g", digits, real);
    } while (digits++ < DBL_DECIMAL_DIG && real_from_text(text, size) != real);
}

bool value_real_keeps_digits(struct work *work, const struct tree *json, uint64_t bits, size_t size)
{
    char text[SHORTEST_TEXT_MAX];
    struct decimal given, kept;
    if (!tree_is_number(json) || !decimal_parse(json->text, &given)) return true;
    double real = value_real_from_bits(bits, size);
    print_shortest_real(work, real, size, text);
    if (given.exponent >= 0 && fabs(real) < WHOLE_TEXT_LIMIT) (void)snprintf(text, sizeof text, "%.0f", real);
    return decimal_parse(slice_str(text), &kept) && decimal_compare(&given, &kept) == 0;
}

void value_put_real(struct value_codec *codec, uint64_t bits, size_t size)
{
    if (!codec->prints) return;
    double real = value_real_from_bits(bits, size);
    if (!isfinite(real)) {
        value_put_word(codec, isnan(real) ? "\"NaN\"" : real > 0 ? "\"Infinity\"" : "\"-Infinity\"");
        return;
    }
    char text[SHORTEST_TEXT_MAX];
    print_shortest_real(&codec->work, real, size, text);
    value_put_word(codec, text);
    if (!strpbrk(text, ".e")) value_put_word(codec, ".0");
}

bool value_parse_real(struct value_codec *codec, const struct tree *json, size_t size, bool may_be_quoted, uint64_t *bits)
{
    static const char *const not_finite[] = {"NaN", "Infinity", "-Infinity", NULL};
    struct decimal number;
    bool is_string = json->kind == TREE_STRING, is_named = is_string && word_index(not_finite, json->text) >= 0;
    bool is_number = tree_is_number(json) || (is_string && may_be_quoted && decimal_parse(json->text, &number));
    if ((!is_named && !is_number) || json->text.n > REAL_TEXT_MAX) return false;
    char text[REAL_TEXT_MAX + 1];
    work_spend(&codec->work, REAL_STEPS + json->text.n);
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(json->text));
    double real = real_from_text(text, size);
    const union real as_float = {.narrow = size == sizeof(float) ? (float)real : 0}, as_double = {.wide = real};
    *bits = size == sizeof(float) ? as_float.narrow_bits : as_double.wide_bits;
    return is_named || isfinite(real);
}
