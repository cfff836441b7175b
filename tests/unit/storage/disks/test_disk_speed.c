/* Which appends the journal takes on disks of known speeds. */
#include "broker/storage/disks/disk_speed.h"
#include "tests/support/suite.h"

#define KIB   INT64_C(1024)
#define BATCH (128 * KIB)

static void write_often(struct disk_speed *speed, int64_t bytes, int64_t flush_us, int64_t bytes_per_us)
{
    for (int i = 0; i < 200; i++) disk_speed_note(speed, (size_t)bytes, flush_us + (bytes / bytes_per_us));
}

START_TEST(one_fast_write_corrects_a_slow_guess)
{
    struct disk_speed speed = disk_speed_guess(20000);
    disk_speed_note(&speed, 4096, 100);
    ck_assert(!disk_speed_is_slow(&speed) && disk_speed_journal_bytes(&speed) == 0);
}
END_TEST

START_TEST(one_slow_write_changes_little_and_many_do)
{
    struct disk_speed speed = disk_speed_guess(100);
    disk_speed_note(&speed, 4096, 1000000);
    ck_assert(!disk_speed_is_slow(&speed));
    write_often(&speed, 4096, 5000, 1000);
    ck_assert_int_eq(speed.flush_us, 5004);
}
END_TEST

START_TEST(large_batches_are_written_twice_only_where_flushes_are_the_limit)
{
    struct disk_speed desktop = disk_speed_guess(5000), cloud = disk_speed_guess(1000);
    write_often(&desktop, 5 * BATCH, 5000, 1000);
    write_often(&cloud, 5 * BATCH, 1000, 125);
    ck_assert_int_ge(disk_speed_journal_bytes(&desktop), 4 * BATCH);
    ck_assert_int_lt(disk_speed_journal_bytes(&cloud), BATCH / 2);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(one_fast_write_corrects_a_slow_guess),
        TEST(one_slow_write_changes_little_and_many_do),
        TEST(large_batches_are_written_twice_only_where_flushes_are_the_limit),
    };
    return check_main("disk_speed", tests, COUNT_OF(tests), NULL, NULL);
}
