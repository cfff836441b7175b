#include "broker/storage/compaction/key_map.h"
#include "common/map.h"
#include "tests/support/suite.h"

static const uint64_t seeds[2] = {1, 2};

static bool put_number(struct key_map *map, int64_t key, int64_t offset)
{
    return key_map_put(map, key_map_hash(map, MAP_KEY(&key)), offset);
}

START_TEST(it_grows_up_to_its_memory_and_forgets_no_key)
{
    const size_t bytes_max = 1 << 20;
    struct key_map map;
    int64_t count = 0, found = 0;
    key_map_init(&map, bytes_max, 0.9, INT64_MAX, seeds);
    size_t last_slots = map.slot_count;
    ck_assert_uint_lt(last_slots, 2000);
    for (; put_number(&map, count, 1000 + count); count++) {
        if (map.slot_count != last_slots) ck_assert_uint_le((map.slot_count + last_slots) * sizeof *map.slots + map.span / 8, bytes_max);
        last_slots = map.slot_count;
    }
    ck_assert_int_gt(count, 40000);
    for (int64_t key = 0; key < count + 1000; key++) found += key_map_has(&map, key_map_hash(&map, MAP_KEY(&key))) == (key < count);
    ck_assert_int_eq(found, count + 1000);
    ck_assert_msg(put_number(&map, 70, 1000 + count), "a known key needs no room");
    ck_assert_int_eq(key_map_count_newest(&map, 0, INT64_MAX), count);
    ck_assert_int_eq(key_map_count_newest(&map, 1070, 1071), 0);
    ck_assert_int_eq(key_map_count_newest(&map, 1060, 1130), 69);
    key_map_deinit(&map);
}
END_TEST

START_TEST(the_first_key_fits_without_memory_and_after_any_gap)
{
    struct key_map map;
    key_map_init(&map, 0, -1, INT64_MAX, seeds);
    ck_assert(put_number(&map, 1, INT64_C(1) << 40));
    ck_assert(!put_number(&map, 2, (INT64_C(1) << 40) + 1));
    ck_assert(!put_number(&map, 1, INT64_C(1) << 41));
    key_map_deinit(&map);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(it_grows_up_to_its_memory_and_forgets_no_key),
        TEST(the_first_key_fits_without_memory_and_after_any_gap),
    };
    return check_main("key_map", tests, COUNT_OF(tests), NULL, NULL);
}
