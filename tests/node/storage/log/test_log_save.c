/* D-SAVE. Saves of the open segment that recovery must not believe, and look-ups in index files. test_log_recovery.c cuts the power in
 * saves. */
#include "tests/node/fixture/directory.h"
#include "tests/support/suite.h"

#define FIRST_SEGMENT BENCH_DIR "/" BENCH_NAME "/00000000000000000000"
#define NOTES         BENCH_DIR "/" BENCH_NAME "/saved-index"
#define RESUMED       "log: recovery began in the middle of a segment"

static const char *const saved_files[] = {NOTES, FIRST_SEGMENT ".index", FIRST_SEGMENT ".timeindex"};

static void append_until_saved(struct rig *rig)
{
    for (int i = 0; i < 6; i++) rig_append(rig, 0, 400);
    CHECK(rig_settle(rig) && rig_pass(rig, 11 * SIM_SECOND));
}

static struct rig *rig_with_two_saves(void)
{
    struct rig *rig = rig_create(1);
    rig->config.segment_bytes = 12000;
    rig->config.index_interval_bytes = 100;
    CHECK(rig_start(rig));
    append_until_saved(rig);
    append_until_saved(rig);
    return rig;
}

static void check_found_by_time(struct bench *bench)
{
    for (size_t i = 0; i < bench->model.count; i++) {
        struct record_batch head;
        struct plog_found_offset found;
        CHECK(record_batch_parse(buf_slice(bench->model.batches[i].bytes), &head) == ERR_OK);
        CHECK(bench_find_time(bench, head.max_timestamp, &found) == ERR_OK);
        CHECK_EQ(found.offset, record_batch_last_offset(&head));
    }
}

/* Destroys the rig. */
static bool starts_from_save(struct rig *rig)
{
    CHECK(rig_start(rig));
    rig_check_recovered(rig);
    check_found_by_time(&rig->logs[0].bench);
    bool is_resumed = sim_mark_count(rig->sim, RESUMED) > 0;
    rig_destroy(rig);
    return is_resumed;
}

START_TEST(a_save_outlives_a_clean_stop_and_a_power_cut_and_is_not_repeated)
{
    struct rig *rig = rig_with_two_saves();
    ck_assert(rig_stop_clean(rig) && rig_start(rig));
    ck_assert(!plog_wants_save(rig->logs[0].bench.log));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    ck_assert(starts_from_save(rig));
}
END_TEST

START_TEST(a_log_is_saved_again_after_a_truncation)
{
    struct rig *rig = rig_with_two_saves();
    ck_assert(rig_truncate(rig, 0, _i ? 9 : 12) && rig_pass(rig, 11 * SIM_SECOND));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    ck_assert(starts_from_save(rig));
}
END_TEST

/* The older note helps if only the newer entries are hit. */
START_TEST(a_flipped_bit_in_a_save_costs_only_time)
{
    int64_t position = 0, resumed = 0;
    for (bool is_flipped = true; is_flipped; position++) {
        struct rig *rig = rig_with_two_saves();
        rig_cut_power(rig, SIM_DISK_DROP_ALL);
        is_flipped = sim_disk_flip_bit(rig->host.node, saved_files[_i], position, (unsigned)position % 3);
        resumed += starts_from_save(rig);
    }
    ck_assert_int_gt(position, 40);
    ck_assert_int_gt(resumed, position / 2);
    ck_assert(_i == 0 || resumed < position * 2 / 3);
}
END_TEST

/* The new batches have the offsets and sizes of the old ones. */
START_TEST(a_save_of_another_history_is_not_believed)
{
    struct rig *rig = rig_with_two_saves();
    struct buf *old[COUNT_OF(saved_files)];
    for (size_t i = 0; i < COUNT_OF(old); i++) old[i] = rig_read_file(rig, saved_files[i]);
    ck_assert(rig_truncate(rig, 0, 2));
    append_until_saved(rig);
    append_until_saved(rig);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    for (size_t i = 0; i < COUNT_OF(old); i++) {
        rig_write_file(rig, saved_files[i], old[i]);
        buf_unref(old[i]);
    }
    ck_assert(!starts_from_save(rig));
}
END_TEST

START_TEST(without_the_journal_every_batch_of_the_open_segment_is_checked)
{
    struct rig *rig = rig_with_two_saves();
    ck_assert_int_eq(env_unlink(rig->host.env, RIG_JOURNAL), ERR_OK);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    ck_assert(sim_disk_flip_bit(rig->host.node, RIG_SEGMENT(0), 700, 0));
    ck_assert(rig_start(rig));
    ck_assert_uint_eq(rig->claims.damaged_count, 1);
    rig_destroy(rig);
}
END_TEST

/* Times and offsets are spread so unevenly that guesses miss. */
START_TEST(every_batch_is_found_through_long_index_files)
{
    struct bench bench;
    struct plog_recovery report;
    bench_begin(&bench, 1);
    bench.config.segment_bytes = 250000;
    bench.config.segment_ms = INT64_MAX;
    bench.config.index_interval_bytes = 0;
    bench_start_with_log(&bench);
    for (int64_t i = 0; i < 2500; i++) {
        struct batch_wish wish = {.records = i < 300 ? 40 : 1, .value_bytes = 1, .timestamp_ms = 100 * i + (i / 2000 << 40) + 1};
        CHECK(bench_append(&bench, &wish) == PLOG_APPENDED);
    }
    ck_assert_int_gt(plog_size(bench.log), bench.config.segment_bytes);
    ck_assert_int_eq(plog_close_clean(bench.log), ERR_OK);
    sim_node_crash(bench.host.node, SIM_CRASH_POWER);
    bench_start(&bench);
    ck_assert_int_eq(bench_open(&bench, &(struct plog_claims){.is_clean = true}, &report), ERR_OK);
    check_found_by_time(&bench);
    bench_check_all(&bench);
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_save_outlives_a_clean_stop_and_a_power_cut_and_is_not_repeated),
        TEST_LOOP(a_log_is_saved_again_after_a_truncation, 0, 2),
        TEST_LOOP(a_flipped_bit_in_a_save_costs_only_time, 0, (int)COUNT_OF(saved_files)),
        TEST(a_save_of_another_history_is_not_believed),
        TEST(without_the_journal_every_batch_of_the_open_segment_is_checked),
        TEST(every_batch_is_found_through_long_index_files),
    };
    return check_main("log_save", tests, COUNT_OF(tests), NULL, NULL);
}
