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

START_TEST(the_processors_instructions_agree_with_the_table_at_each_size)
{
    static uint8_t bytes[3400];
    struct prng prng;
    prng_init(&prng, 2);
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)prng_next(&prng);
    for (size_t size = 0; size <= sizeof bytes; size++) {
        const struct slice end = slice_make(bytes + sizeof bytes - size, size);
        const uint32_t before = (uint32_t)prng_next(&prng);
        ck_assert_uint_eq(crc32c_extend(before, end), crc32c_extend_portable(before, end));
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(the_value_of_two_pieces_is_that_of_the_whole),
        TEST(the_processors_instructions_agree_with_the_table_at_each_size),
    };
    return check_main("crc32c", tests, COUNT_OF(tests), NULL, NULL);
}
