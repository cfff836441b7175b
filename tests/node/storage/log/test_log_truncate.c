/* A follower that truncates a large segment must not block the broker's loop while it reads that segment. */
#include "tests/node/fixture/log.h"
#include "tests/support/suite.h"

#define BATCHES    250
#define BYTES      3900
#define STILL_MOST (20 * (int64_t)SIM_MS) /* a few headers around the cut; the segment as a whole would take a second */

struct cut {
    struct bench bench;
    struct bench_op op;
    struct env_timer timer;
    int64_t still_us; /* the longest standstill */
};

static void on_time(struct env_timer *timer, int64_t)
{
    struct cut *cut = CONTAINER_OF(timer, struct cut, timer);
    plog_truncate_to(cut->bench.log, plog_end(cut->bench.log) - 5, &cut->op.op);
}

static void after_event(void *context)
{
    struct cut *cut = context;
    cut->still_us = max_i64(cut->still_us, sim_last_standstill(cut->bench.sim)->duration_us);
}

START_TEST(a_truncation_does_not_stop_the_loop)
{
    struct cut cut = {.op = bench_op_make()};
    struct bench *bench = &cut.bench;
    struct plog_read read = {.limit = INT64_MAX, .file_limit = INT64_MAX, .bytes_max = 1 << 20};
    bench_begin(bench, 1);
    bench->config.segment_bytes = 2 << 20;
    bench->tail_bytes_max = 0;
    bench_start_with_log(bench);
    for (int32_t i = 0; i < BATCHES; i++) {
        struct batch_wish wish = {.records = 1,
                                  .value_bytes = BYTES,
                                  .timestamp_ms = env_wall_ms(bench->host.env),
                                  .producer_id = 1 + i / 100,
                                  .sequence = i % 100};
        ck_assert_int_eq(bench_append(bench, &wish), PLOG_APPENDED);
    }
    ck_assert(bench_flush(bench));
    if (_i) ck_assert_int_eq(bench_read(bench, &read), ERR_OK); /* somebody is being sent all of it: it is copied */
    sim_after_each_event(bench->sim, after_event, &cut);
    env_timer_init(&cut.timer, on_time);
    env_timer_set(bench->host.env, &cut.timer, 0);
    ck_assert(bench_wait(bench, &cut.op) && cut.op.err == ERR_OK);
    ck_assert_msg(cut.still_us <= STILL_MOST, "%lld us", (long long)cut.still_us);
    plog_read_release(&read);
    model_truncate(&bench->model, BATCHES - 5);
    bench_check_all(bench);
    /* It knows the last batches of each producer that is left, and nothing of what was cut. */
    struct batch_wish known = {.records = 1, .value_bytes = BYTES, .producer_id = 3, .sequence = BATCHES % 100 - 6};
    struct batch_wish cut_off = {.records = 1, .value_bytes = BYTES, .producer_id = 3, .sequence = BATCHES % 100 - 5};
    ck_assert_int_eq(bench_append(bench, &known), PLOG_DUPLICATE);
    ck_assert_int_eq(bench_append(bench, &cut_off), PLOG_APPENDED);
    bench_end(bench);
}
END_TEST

/* ---- disks that are full or fail ----------------------------------------------------------------------------------- */

/* One segment of 100 records, all flushed, in batches of ten; checkpoints claim them. */
static struct plog_claims begin_claimed(struct bench *bench, uint64_t seed)
{
    bench_begin(bench, seed);
    bench->config.segment_bytes = 2 << 20;
    bench->tail_bytes_max = 0;
    bench_start_with_log(bench);
    for (int i = 0; i < 10; i++) {
        struct batch_wish wish = {.records = 10, .value_bytes = 900, .timestamp_ms = env_wall_ms(bench->host.env)};
        ck_assert_int_eq(bench_append(bench, &wish), PLOG_APPENDED);
    }
    ck_assert(bench_flush(bench));
    plog_write_epochs(bench->log);
    sim_run_for(bench->sim, SIM_SECOND);
    return (struct plog_claims){.recovery_point = plog_recovery_point(bench->log),
                                .high_watermark = plog_durable_watermark(bench->log, 100)};
}

static void reopen(struct bench *bench, const struct plog_claims *claims, enum sim_crash how)
{
    struct plog_recovery report;
    sim_disk_set_outcome(bench->host.node, SIM_DISK_DROP_ALL);
    sim_node_crash(bench->host.node, how);
    bench_start(bench);
    enum err err = bench_open(bench, claims, &report);
    ck_assert_msg(err == ERR_OK, "%s", report.reason);
}

START_TEST(a_full_disk_does_not_fail_a_truncation)
{
    struct bench bench;
    struct bench_op op = bench_op_make();
    struct plog_read read = {.limit = INT64_MAX, .file_limit = INT64_MAX, .bytes_max = 1 << 20};
    struct plog_claims claims = begin_claimed(&bench, 2);
    if (_i) ck_assert_int_eq(bench_read(&bench, &read), ERR_OK);
    int64_t used = sim_disk_used(bench.host.node);
    sim_disk_set_capacity(bench.host.node, used + 5000);
    plog_truncate_to(bench.log, 55, &op.op);
    /* A copy needs space, and waits for it without holding what little there is. */
    ck_assert(bench_wait(&bench, &op) == !_i);
    ck_assert_int_le(sim_disk_used(bench.host.node), used + 100);
    ck_assert(!plog_is_failed(bench.log));
    sim_disk_set_capacity(bench.host.node, INT64_MAX / 2);
    ck_assert(bench_wait(&bench, &op) && op.err == ERR_OK);
    plog_read_release(&read);
    model_truncate(&bench.model, 55);
    bench_check_all(&bench);
    reopen(&bench, &claims, SIM_CRASH_POWER);
    bench_check_all(&bench);
    bench_end(&bench);
}
END_TEST

START_TEST(a_read_error_leaves_the_log_as_it_was)
{
    struct bench bench;
    struct plog_claims claims = begin_claimed(&bench, 3);
    for (uint32_t fails = 1; fails < 5; fails++) {
        struct bench_op op = bench_op_make();
        sim_disk_fail_reads(bench.host.node, fails);
        plog_truncate_to(bench.log, 55, &op.op);
        ck_assert(bench_wait(&bench, &op));
        ck_assert_int_eq(op.err, ERR_IO);
        sim_disk_fail_reads(bench.host.node, 0);
        reopen(&bench, &claims, fails % 2 ? SIM_CRASH_PROCESS : SIM_CRASH_POWER);
        bench_check_all(&bench);
    }
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_truncation_does_not_stop_the_loop, 0, 2),
        TEST_LOOP(a_full_disk_does_not_fail_a_truncation, 0, 2),
        TEST(a_read_error_leaves_the_log_as_it_was),
    };
    return check_main("log_truncate", tests, COUNT_OF(tests), NULL, NULL);
}
