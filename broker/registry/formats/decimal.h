/* Numbers of JSON with all their digits. No state: any thread. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_DECIMAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_DECIMAL_H

#include "common/attr.h"
#include "common/slice.h"

/* A number of JSON, exactly: the digits of `head` and `tail`, times 10 to the `exponent`. The digits neither begin nor end with 0, so zero
 * has none. */
struct decimal {
    bool is_negative;
    struct slice head, tail;
    int64_t exponent;
};
/* False unless the whole text is a number. */
NODISCARD bool decimal_parse(struct slice text, struct decimal *number);
static inline size_t decimal_digit_count(const struct decimal *number) { return number->head.n + number->tail.n; }
/* The digit at `index` from the left, and 0 behind the last. */
unsigned decimal_digit(const struct decimal *number, size_t index);
int decimal_compare(const struct decimal *a, const struct decimal *b);
/* The number in two's complement. False unless it is an integer that fits `bits` bits. */
NODISCARD bool decimal_to_integer(const struct decimal *number, unsigned bits, bool is_signed, uint64_t *integer);

#endif
