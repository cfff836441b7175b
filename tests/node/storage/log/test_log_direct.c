/* When a log writes past the page cache, and what others see meanwhile. test_log_recovery.c cuts the power during such writes. */
#include "tests/node/fixture/log.h"
#include "tests/support/suite.h"

#define SEGMENT_PATH BENCH_DIR "/" BENCH_NAME "/00000000000000000000.log"
#define LARGE        1500
#define SMALL        10

static enum plog_verdict append(struct bench *bench, size_t bytes)
{
    return bench_append(bench, &(struct batch_wish){.records = 1, .value_bytes = bytes, .timestamp_ms = 1000 + bench->model.end});
}

/* Appends and flushes `count` times. Returns how many of these flushes were direct. */
static int flush_batches(struct bench *bench, int count, size_t bytes)
{
    int direct = 0;
    for (int i = 0; i < count; i++) {
        int64_t before = bench->shared.direct.written_bytes;
        CHECK(append(bench, bytes) == PLOG_APPENDED && bench_flush(bench));
        direct += bench->shared.direct.written_bytes > before;
    }
    return direct;
}

static void begin_direct(struct bench *bench, int seed)
{
    bench_begin(bench, (uint64_t)seed);
    bench->is_direct = true;
    bench->config.segment_bytes = 1 << 20;
    bench->tail_bytes_max = 10000;
    sim_disk_set_cold_rate(bench->host.node, 0);
    bench_start_with_log(bench);
    bench->shared.direct.flush_bytes_min = 1000;
    ck_assert_int_eq(flush_batches(bench, 20, LARGE), 12);
}

static int64_t file_size(const struct bench *bench)
{
    size_t size = 0;
    CHECK(sim_disk_read(bench->host.node, SEGMENT_PATH, NULL, 0, &size));
    return (int64_t)size;
}

static struct plog_read read_from(int64_t offset)
{
    return (struct plog_read){.offset = offset, .limit = INT64_MAX, .file_limit = INT64_MAX, .bytes_max = 1 << 20, .may_check_async = true};
}

static void check_read(struct bench *bench, int64_t offset)
{
    struct plog_read read = read_from(offset);
    CHECK(bench_read(bench, &read) == ERR_OK && read.bytes > 0);
    bench_check_read(bench, &read);
    plog_read_release(&read);
}

static void begin_flush(struct bench *bench, struct plog_flush *flush, struct bench_op *wait)
{
    struct file_set set = {0};
    CHECK(plog_flush_begin(bench->log, &set, flush) && plog_is_writing(bench->log));
    file_set_commit(&set, bench->host.env, &wait->commit);
    file_set_deinit(&set);
}

static void check_after_power_cut(struct bench *bench)
{
    struct plog_recovery report;
    sim_disk_set_outcome(bench->host.node, SIM_DISK_DROP_ALL);
    sim_node_crash(bench->host.node, SIM_CRASH_POWER);
    bench_start(bench);
    ck_assert_int_eq(bench_open(bench, &(struct plog_claims){0}, &report), ERR_OK);
    ck_assert_int_eq(plog_end(bench->log), bench->model.end);
    bench_check_all(bench);
    bench_end(bench);
}

START_TEST(only_a_run_of_small_flushes_returns_to_the_page_cache)
{
    struct bench bench;
    begin_direct(&bench, 1);
    ck_assert_int_eq(flush_batches(&bench, 20, SMALL), 8);
    ck_assert_int_eq(file_size(&bench), plog_size(bench.log));
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(an_idle_log_loses_its_padding)
{
    struct bench bench;
    begin_direct(&bench, 1);
    ck_assert(!plog_end_idle_direct(bench.log));
    ck_assert_int_gt(file_size(&bench), plog_size(bench.log));
    bench_pass(&bench, 2L * SIM_SECOND);
    ck_assert(plog_end_idle_direct(bench.log) && bench_flush(&bench) && !plog_end_idle_direct(bench.log));
    ck_assert_int_eq(file_size(&bench), plog_size(bench.log));
    ck_assert_uint_eq(bench.shared.direct.held_bytes, 0);
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(l_direct_no_padding_stays_before_a_later_segment)
{
    struct bench bench;
    begin_direct(&bench, 1);
    bench.config.segment_bytes = plog_size(bench.log);
    plog_configure(bench.log, &bench.config);
    ck_assert_int_eq(flush_batches(&bench, 1, LARGE), 1);
    check_after_power_cut(&bench);
}
END_TEST

/* This one reads every ten seconds, so the first two pauses are too short. */
START_TEST(only_a_reader_behind_the_tail_cache_gets_the_page_cache)
{
    struct bench bench;
    begin_direct(&bench, 1);
    check_read(&bench, bench.model.end - 2);
    ck_assert_int_eq(flush_batches(&bench, 10, LARGE), 10);
    for (int i = 0; i < 5; i++) {
        check_read(&bench, bench.model.end - 10);
        ck_assert_int_eq(flush_batches(&bench, 10, LARGE), 0);
        bench_pass(&bench, 10L * SIM_SECOND);
        ck_assert_int_eq(flush_batches(&bench, 10, LARGE), i < 2 ? 10 : 0);
    }
    bench_pass(&bench, 10L * SIM_SECOND);
    ck_assert_int_eq(flush_batches(&bench, 10, LARGE), 10);
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(a_read_of_the_file_waits_for_a_direct_write)
{
    struct bench bench;
    struct plog_flush flush;
    struct bench_op commit = bench_op_make(), reader = bench_op_make();
    struct plog_read read = read_from(0);
    begin_direct(&bench, _i);
    ck_assert_int_eq(append(&bench, LARGE), PLOG_APPENDED);
    begin_flush(&bench, &flush, &commit);
    ck_assert_int_eq(plog_read(bench.log, &read), ERR_AGAIN);
    plog_fetch_from_disk(bench.host.env, &reader.disk_read, &read.want);
    ck_assert(bench_wait(&bench, &commit) && !reader.is_done);
    ck_assert(plog_flush_done(bench.log, &flush, commit.err) && bench_wait(&bench, &reader));
    bench_check_all(&bench);
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(l_direct_a_flush_whose_write_was_cancelled_does_not_count)
{
    struct bench bench;
    struct plog_flush flush;
    struct bench_op commit = bench_op_make();
    begin_direct(&bench, _i);
    ck_assert_int_eq(append(&bench, LARGE), PLOG_APPENDED);
    begin_flush(&bench, &flush, &commit);
    ck_assert_int_eq(append(&bench, LARGE), PLOG_APPENDED);
    ck_assert(bench_wait(&bench, &commit) && !plog_flush_done(bench.log, &flush, commit.err) && bench_flush(&bench));
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(l_direct_a_full_disk_refuses_the_append_and_not_its_flush)
{
    struct bench bench;
    begin_direct(&bench, 1);
    sim_disk_set_capacity(bench.host.node, sim_disk_used(bench.host.node) + 1000);
    while (append(&bench, LARGE) == PLOG_APPENDED) ck_assert(bench_flush(&bench));
    ck_assert(!plog_is_failed(bench.log));
    sim_disk_set_capacity(bench.host.node, 1 << 30);
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(l_direct_a_batch_with_acks_1_is_in_the_file_at_once)
{
    struct bench bench;
    begin_direct(&bench, 1);
    ck_assert_int_eq(append(&bench, LARGE), PLOG_APPENDED);
    struct plog_batch batch = wish_batch(&(struct batch_wish){.records = 1, .value_bytes = LARGE});
    batch.skips_flush = true;
    ck_assert_int_eq(plog_append_leader(bench.log, &batch, 1, 0), ERR_OK);
    ck_assert_int_eq(file_size(&bench), plog_size(bench.log));
    buf_unref(batch.buf);
    bench_end(&bench);
}
END_TEST

START_TEST(batches_that_wait_for_a_flush_take_limited_memory)
{
    struct bench bench;
    begin_direct(&bench, 1);
    for (int i = 0; i < 200; i++) {
        CHECK(append(&bench, LARGE) == PLOG_APPENDED);
        CHECK(bench.shared.direct.held_bytes < 2 * bench.shared.direct.held_bytes_max);
    }
    ck_assert(bench_flush(&bench));
    check_after_power_cut(&bench);
}
END_TEST

START_TEST(bytes_from_the_disk_are_checked_on_another_thread)
{
    struct bench bench;
    struct plog_read read = read_from(10);
    begin_direct(&bench, 1);
    if (_i) ck_assert(sim_disk_flip_bit(bench.host.node, SEGMENT_PATH, plog_size(bench.log) / 20 * 15 + 100, 1));
    ck_assert_int_eq(bench_read(&bench, &read), ERR_OK);
    ck_assert_int_eq(read.next_offset, _i ? 15 : 20);
    ck_assert_uint_eq(sim_mark_count(bench.sim, "log: another thread has checked a read"), _i ? 0 : 1);
    plog_read_release(&read);
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(only_a_run_of_small_flushes_returns_to_the_page_cache),
        TEST(an_idle_log_loses_its_padding),
        TEST(l_direct_no_padding_stays_before_a_later_segment),
        TEST(only_a_reader_behind_the_tail_cache_gets_the_page_cache),
        TEST_LOOP(a_read_of_the_file_waits_for_a_direct_write, 0, 8),
        TEST_LOOP(l_direct_a_flush_whose_write_was_cancelled_does_not_count, 0, 8),
        TEST(l_direct_a_full_disk_refuses_the_append_and_not_its_flush),
        TEST(l_direct_a_batch_with_acks_1_is_in_the_file_at_once),
        TEST(batches_that_wait_for_a_flush_take_limited_memory),
        TEST_LOOP(bytes_from_the_disk_are_checked_on_another_thread, 0, 2),
    };
    return check_main("log_direct", tests, COUNT_OF(tests), NULL, NULL);
}
