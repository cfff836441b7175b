/* A flush fails, the process ends, and the next one finds in the page cache what the medium does not have. */
#include "tests/node/fixture/log.h"
#include "tests/support/suite.h"

static void append(struct bench *bench, int batches, size_t value_bytes)
{
    for (int i = 0; i < batches; i++) {
        struct batch_wish wish = {.records = 3, .value_bytes = value_bytes, .timestamp_ms = env_wall_ms(bench->host.env)};
        CHECK(bench_append(bench, &wish) == PLOG_APPENDED);
    }
}

static void restart(struct bench *bench, enum sim_crash how, const struct plog_claims *claims)
{
    struct plog_recovery report;
    sim_node_crash(bench->host.node, how);
    bench_start(bench);
    enum err err = bench_open(bench, claims, &report);
    ck_assert_msg(err == ERR_OK, "%s", report.reason);
    ck_assert_int_ne(report.found, PLOG_DAMAGED);
}

/* What a recovered log calls flushed survives a power cut, and so does its topic's id. */
START_TEST(what_a_failed_flush_left_in_the_cache_is_not_called_durable)
{
    struct bench bench;
    bench_begin(&bench, 100 + (uint64_t)_i);
    bench.config.segment_bytes = _i % 2 ? 4000 : 1 << 20;
    bench_start_with_log(&bench);
    if (_i % 3) {
        append(&bench, 5, 300);
        ck_assert(bench_flush(&bench));
        plog_write_epochs(bench.log);
        sim_run_for(bench.sim, SIM_SECOND);
    }
    int64_t flushed = plog_flushed_end(bench.log);
    struct plog_claims claims = {.recovery_point = plog_recovery_point(bench.log), .high_watermark = flushed};
    append(&bench, 20, 300);
    sim_disk_fail_commits(bench.host.node, 1);
    ck_assert(!bench_flush(&bench));
    ck_assert(plog_is_failed(bench.log));
    restart(&bench, SIM_CRASH_PROCESS, &claims);
    ck_assert_int_ge(plog_end(bench.log), flushed);
    model_truncate(&bench.model, plog_end(bench.log));
    bench_check_all(&bench);
    append(&bench, 3, 300);
    ck_assert(bench_flush(&bench));
    sim_disk_set_outcome(bench.host.node, SIM_DISK_DROP_ALL);
    claims.high_watermark = plog_flushed_end(bench.log);
    claims.recovery_point = plog_recovery_point(bench.log);
    restart(&bench, SIM_CRASH_POWER, &claims);
    bench_check_all(&bench);
    struct uuid id = plog_topic_id(bench.log), expected = BENCH_TOPIC_ID;
    ck_assert(uuid_equal(id, expected));
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(what_a_failed_flush_left_in_the_cache_is_not_called_durable, 0, 12),
    };
    return check_main("log_lost_pages", tests, COUNT_OF(tests), NULL, NULL);
}
