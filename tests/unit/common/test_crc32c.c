/* The CRC of two adjacent pieces, combined from the CRC of each; and the fast implementations. */
#include "common/crc32c.h"
#include "common/prng.h"
#include "tests/support/suite.h"

START_TEST(the_value_of_two_pieces_is_that_of_the_whole)
{
    static uint8_t bytes[5000];
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)prng_next(&prng);
    uint32_t whole = crc32c(slice_make(bytes, sizeof bytes));
    for (size_t cut = 0; cut <= sizeof bytes; cut += 1 + cut / 3) {
        uint32_t first = crc32c(slice_make(bytes, cut)), second = crc32c(slice_make(bytes + cut, sizeof bytes - cut));
        ck_assert_uint_eq(crc32c_combine(first, second, sizeof bytes - cut), whole);
    }
}
END_TEST

static uint32_t extend_bit_by_bit(uint32_t crc, struct slice bytes)
{
    crc = ~crc;
    for (size_t i = 0; i < 8 * bytes.n; i++) crc = crc >> 1 ^ ((crc ^ (uint32_t)(bytes.p[i / 8] >> i % 8)) & 1 ? 0x82f63b78 : 0);
    return ~crc;
}

START_TEST(all_methods_of_this_processor_agree_with_the_definition_at_each_size)
{
    static uint8_t bytes[6400];
    struct prng prng;
    prng_init(&prng, 2);
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)prng_next(&prng);
    for (size_t size = 0; size <= sizeof bytes; size += size < 3400 ? 1 : 97) {
        const struct slice end = slice_make(bytes + sizeof bytes - size, size);
        const uint32_t before = (uint32_t)prng_next(&prng), expected = extend_bit_by_bit(before, end);
        for (enum crc32c_method method = CRC32C_TABLES; method <= crc32c_best_method(); method++)
            ck_assert_uint_eq(crc32c_extend_by(method, before, end), expected);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(the_value_of_two_pieces_is_that_of_the_whole),
        TEST(all_methods_of_this_processor_agree_with_the_definition_at_each_size),
    };
    return check_main("crc32c", tests, COUNT_OF(tests), NULL, NULL);
}
