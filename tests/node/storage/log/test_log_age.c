/* Retention and producer ids when the wall clock is wrong (L-CLOCK): at the start, by a jump, or in what clients write. */
#include "tests/node/fixture/log.h"

#include "broker/storage/log/log_internal.h"
#include "common/crc32c.h"
#include "tests/support/suite.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)
#define WEEK_MS (7 * DAY_MS)

static void begin(struct bench *bench, uint64_t seed)
{
    bench_begin(bench, seed);
    sim_disk_set_cold_rate(bench->host.node, 0); /* test_damage.c lets retention wait for the disk */
    bench_start_with_log(bench);
}

/* Several closed segments and an open one. */
static void append(struct bench *bench, int64_t timestamp_ms)
{
    for (int i = 0; i < 40; i++) {
        struct batch_wish wish = {.records = 10, .value_bytes = 50, .timestamp_ms = timestamp_ms};
        CHECK(bench_append(bench, &wish) == PLOG_APPENDED);
    }
    CHECK(bench->log->segment_count > 3);
}

/* No record has a time, and the header says so. */
static void append_without_times(struct bench *bench)
{
    for (int i = 0; i < 40; i++) {
        struct batch_wish wish = {.records = 10, .value_bytes = 50, .timestamp_ms = 0};
        struct plog_batch batch = wish_batch(&wish);
        uint8_t *max_timestamp = batch.buf->data + 35, *crc = batch.buf->data + 17;
        memset(max_timestamp, 0xff, 8);
        uint32_t sum = crc32c(slice_make(batch.buf->data + 21, batch.size - 21));
        for (int b = 0; b < 4; b++) crc[b] = (uint8_t)(sum >> (24 - 8 * b));
        CHECK(plog_append_leader(bench->log, &batch, 1, 0) == ERR_OK && batch.verdict == PLOG_APPENDED);
        buf_unref(batch.buf);
    }
    CHECK(bench->log->segment_count > 3);
}

/* The process ends, and the next one opens the log; in between the clock is set to something else. */
static void restart(struct bench *bench, bool is_clean, int64_t shift_ms)
{
    struct plog_recovery report;
    CHECK(bench_flush(bench));
    sim_run_for(bench->sim, SIM_SECOND);
    if (is_clean) CHECK(plog_close_clean(bench->log) == ERR_OK);
    struct plog_claims claims = {
        .recovery_point = plog_recovery_point(bench->log), .log_start = plog_start(bench->log), .is_clean = is_clean};
    sim_node_crash(bench->host.node, SIM_CRASH_PROCESS);
    sim_node_shift_wall_clock(bench->host.node, shift_ms);
    bench_start(bench);
    CHECK(bench_open(bench, &claims, &report) == ERR_OK);
}

/* A retention check; true when it deleted all that it may delete. */
static bool check(struct bench *bench, int64_t retention_ms)
{
    uint32_t count = plog_delete_old_segments(bench->log, retention_ms, -1, env_wall_ms(bench->host.env), plog_end(bench->log));
    CHECK(count == 0 || plog_start(bench->log) == plog_end(bench->log));
    return count > 0;
}

/* A check every five minutes. */
static void pass(struct bench *bench, int64_t ms, int64_t retention_ms)
{
    for (; ms > 0; ms -= 300000) {
        bench_pass(bench, 300000 * (int64_t)SIM_MS);
        ck_assert(!check(bench, retention_ms));
    }
}

START_TEST(l_clock_a_clock_that_was_behind_at_the_start_takes_nothing)
{
    struct bench bench;
    begin(&bench, 1);
    append(&bench, env_wall_ms(bench.host.env));
    restart(&bench, _i, -30 * DAY_MS);
    ck_assert(!check(&bench, WEEK_MS));
    append(&bench, env_wall_ms(bench.host.env) + 30 * DAY_MS); /* clients have the right time */
    sim_node_shift_wall_clock(bench.host.node, 30 * DAY_MS);
    ck_assert(!check(&bench, WEEK_MS));
    pass(&bench, 3 * HOUR_MS, WEEK_MS);
    bench_pass(&bench, WEEK_MS * SIM_MS);
    ck_assert(check(&bench, WEEK_MS)); /* in its time all goes, also what the wrong clock saw */
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_what_a_clock_that_was_behind_has_stamped_is_not_old)
{
    struct bench bench;
    begin(&bench, 2);
    sim_node_shift_wall_clock(bench.host.node, -30 * DAY_MS);
    append(&bench, env_wall_ms(bench.host.env));
    sim_node_shift_wall_clock(bench.host.node, 30 * DAY_MS);
    ck_assert(!check(&bench, WEEK_MS));
    pass(&bench, 3 * HOUR_MS, WEEK_MS);
    bench_pass(&bench, WEEK_MS * SIM_MS);
    ck_assert(check(&bench, WEEK_MS));
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_a_clock_that_jumps_ahead_takes_nothing)
{
    struct bench bench;
    begin(&bench, 3);
    append(&bench, env_wall_ms(bench.host.env));
    if (_i) restart(&bench, _i == 1, 0);
    pass(&bench, 2 * HOUR_MS, WEEK_MS);
    sim_node_shift_wall_clock(bench.host.node, 30 * DAY_MS);
    ck_assert(!check(&bench, WEEK_MS));
    pass(&bench, HOUR_MS / 2, WEEK_MS);
    sim_node_shift_wall_clock(bench.host.node, -30 * DAY_MS); /* somebody has noticed */
    pass(&bench, 3 * HOUR_MS, WEEK_MS);
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_old_records_go_once_the_clock_has_proven_itself)
{
    struct bench bench;
    begin(&bench, 4);
    append(&bench, env_wall_ms(bench.host.env) - 30 * DAY_MS);
    if (_i) restart(&bench, _i == 1, 0);
    ck_assert(!check(&bench, WEEK_MS));
    pass(&bench, HOUR_MS - 300000, WEEK_MS);
    bench_pass(&bench, 300000 * (int64_t)SIM_MS);
    ck_assert(check(&bench, WEEK_MS));
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_a_short_retention_does_not_wait_for_the_clock)
{
    struct bench bench;
    begin(&bench, 5);
    append(&bench, env_wall_ms(bench.host.env));
    if (_i) restart(&bench, _i == 1, 0);
    ck_assert(!check(&bench, 60000));
    bench_pass(&bench, 61 * (int64_t)SIM_SECOND);
    ck_assert(check(&bench, 60000));
    bench_end(&bench);
}
END_TEST

/* Seconds where milliseconds are due, or a test's own small numbers: Kafka deletes them at the next check. */
START_TEST(l_clock_records_of_1970_go_at_once)
{
    struct bench bench;
    begin(&bench, 6);
    append(&bench, 1000);
    if (_i) restart(&bench, _i == 1, 0);
    ck_assert(check(&bench, WEEK_MS));
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_records_of_the_future_stay_until_their_time_has_come)
{
    struct bench bench;
    begin(&bench, 7);
    append(&bench, env_wall_ms(bench.host.env) + 30 * DAY_MS);
    if (_i) restart(&bench, _i == 1, 0);
    pass(&bench, 2 * HOUR_MS, WEEK_MS);
    bench_pass(&bench, 30 * DAY_MS * SIM_MS);
    ck_assert(!check(&bench, WEEK_MS));
    bench_pass(&bench, WEEK_MS * SIM_MS);
    ck_assert(check(&bench, WEEK_MS));
    bench_end(&bench);
}
END_TEST

START_TEST(l_clock_records_without_a_time_are_as_old_as_their_file)
{
    struct bench bench;
    begin(&bench, 8);
    append_without_times(&bench);
    pass(&bench, 24 * HOUR_MS, WEEK_MS);
    if (_i) restart(&bench, _i == 1, 0);
    pass(&bench, 2 * HOUR_MS, WEEK_MS);
    bench_pass(&bench, (WEEK_MS - 25 * HOUR_MS) * SIM_MS);
    ck_assert(check(&bench, WEEK_MS));
    bench_end(&bench);
}
END_TEST

static void zero_time_index(struct bench *bench, int64_t base_offset)
{
    static const uint8_t zeros[4096];
    char *path = segment_path(bench->log->directory, base_offset, ".timeindex");
    struct env_file *file = NULL;
    int64_t size = 0;
    ck_assert_int_eq(env_open(bench->host.env, path, ENV_OPEN_WRITE, &file), ERR_OK);
    ck_assert_int_eq(env_file_size(file, &size), ERR_OK);
    ck_assert(size > 0 && size <= (int64_t)sizeof zeros);
    struct slice bytes = slice_make(zeros, (size_t)size);
    ck_assert_int_eq(env_pwritev(bench->host.env, file, &bytes, 1, 0), ERR_OK);
    env_file_unref(file);
    mem_free(path);
}

/* A power cut may keep the size of a file and lose its bytes. Zeros in a time index are no record of 1970. */
START_TEST(l_clock_a_lost_time_index_makes_no_record_old)
{
    struct bench bench;
    begin(&bench, 10);
    append(&bench, env_wall_ms(bench.host.env));
    for (uint32_t i = 0; i + 1 < bench.log->segment_count; i++) zero_time_index(&bench, bench.log->segments[i]->base_offset);
    restart(&bench, _i, 0);
    ck_assert(!check(&bench, WEEK_MS));
    bench_check_max_timestamp(&bench);
    bench_end(&bench);
}
END_TEST

/* The answer to a producer is lost, the clock jumps by a day, the producer sends again. */
START_TEST(i_dup_a_clock_that_jumps_makes_no_retry_a_duplicate)
{
    struct bench bench;
    begin(&bench, 9);
    struct batch_wish wish = {.records = 3, .value_bytes = 5, .timestamp_ms = env_wall_ms(bench.host.env), .producer_id = 7};
    ck_assert_int_eq(bench_append(&bench, &wish), PLOG_APPENDED);
    if (_i) restart(&bench, _i == 1, 0);
    sim_node_shift_wall_clock(bench.host.node, 2 * DAY_MS);
    plog_expire_producers(bench.log, INT64_MAX);
    ck_assert_int_eq(bench_append(&bench, &wish), PLOG_DUPLICATE);
    bench_pass(&bench, DAY_MS * SIM_MS);
    plog_expire_producers(bench.log, INT64_MAX);
    ck_assert(!plog_knows_producer(bench.log, 7));
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        /* 0: without a restart, 1: after an orderly one, 2: after a crash of the process. */
        TEST_LOOP(l_clock_a_clock_that_was_behind_at_the_start_takes_nothing, 0, 2),
        TEST(l_clock_what_a_clock_that_was_behind_has_stamped_is_not_old),
        TEST_LOOP(l_clock_a_clock_that_jumps_ahead_takes_nothing, 0, 3),
        TEST_LOOP(l_clock_old_records_go_once_the_clock_has_proven_itself, 0, 3),
        TEST_LOOP(l_clock_a_short_retention_does_not_wait_for_the_clock, 0, 3),
        TEST_LOOP(l_clock_records_of_1970_go_at_once, 0, 3),
        TEST_LOOP(l_clock_records_of_the_future_stay_until_their_time_has_come, 0, 3),
        TEST_LOOP(l_clock_records_without_a_time_are_as_old_as_their_file, 0, 3),
        TEST_LOOP(l_clock_a_lost_time_index_makes_no_record_old, 0, 2),
        TEST_LOOP(i_dup_a_clock_that_jumps_makes_no_retry_a_duplicate, 0, 3),
    };
    return check_main("log_age", tests, COUNT_OF(tests), NULL, NULL);
}
