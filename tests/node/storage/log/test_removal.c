/* D-REMOVAL: the lines and counts of broker/storage/log/removal.h, its refusals, and the reasons that whole nodes give it. */
#include "tests/node/fixture/log.h"
#include "tests/node/fixture/one_partition.h"

#include "common/metrics.h"

#define RECORDS       20
#define FIRST_SEGMENT BENCH_DIR "/" BENCH_NAME "/00000000000000000000.log"

/* ---- one log ---- */

static struct bench bench;
static char lines[4096];

static void keep_line(void *, enum log_level, const char *, const char *text)
{
    size_t used = strlen(lines);
    (void)snprintf(lines + used, sizeof lines - used, "%s\n", text);
}

/* Five segments with ten offsets each. Returns the bytes of one. */
static int64_t begin_bench(void)
{
    static const struct logger logger = {.level = LOG_INFO, .sink = keep_line};
    bench_begin(&bench, 1);
    bench.config.segment_bytes = 1500;
    bench_start_with_log(&bench);
    bench.host.env->logger = &logger;
    for (int i = 0; i < 5; i++) CHECK(bench_append(&bench, &(struct batch_wish){.records = 10, .value_bytes = 100}) == PLOG_APPENDED);
    CHECK(bench_flush(&bench));
    lines[0] = '\0';
    return plog_size(bench.log) / 5;
}

START_TEST(d_removal_a_batch_of_segments_has_one_line_for_each_reason)
{
    char expected[sizeof lines];
    long long bytes = begin_bench();
    CHECK(plog_advance_start(bench.log, 15));
    CHECK_EQ(plog_delete_old_segments(bench.log, -1, 0, 0, 35), 3);
    (void)snprintf(expected, sizeof expected,
                   "removing offsets 0 to 9 (%lld bytes) of topic-0: DeleteRecords, retention or the leader has moved the log start to "
                   "offset 15\nremoving offsets 10 to 29 (%lld bytes) of topic-0: retention.ms or retention.bytes expires what is "
                   "committed below offset 35\n",
                   bytes, 2 * bytes);
    bench_pass(&bench, SIM_SECOND);
    ck_assert_str_eq(lines, expected);
    const struct removal_counts counts = {.files = {[REMOVE_LOG_START] = 1, [REMOVE_RETENTION] = 2}};
    ck_assert_mem_eq(&bench.shared.removed, &counts, sizeof counts);
    bench_end(&bench);
}
END_TEST

START_TEST(d_removal_the_evidence_must_cover_every_offset)
{
    const struct removal_range range = {.first = 10, .end = 30, .bytes = 1000};
    CHECK(removal_is_covered((struct removal_cause){.reason = REMOVE_IN_STORE, .offset = 30}, &range));
    CHECK(!removal_is_covered((struct removal_cause){.reason = REMOVE_IN_STORE, .offset = 29}, &range));
    CHECK(!removal_is_covered((struct removal_cause){.reason = REMOVE_IN_STORE, .offset = 30}, NULL));
    CHECK(removal_is_covered((struct removal_cause){.reason = REMOVE_UNCOMMITTED, .offset = 10}, &range));
    CHECK(!removal_is_covered((struct removal_cause){.reason = REMOVE_UNCOMMITTED, .offset = 11}, &range));
    CHECK(!removal_is_covered((struct removal_cause){0}, &range));
}
END_TEST

/* The cut takes the whole batch, and so empties the log. Its cause need not cover the offsets between the log start and the cut. */
START_TEST(d_removal_a_cut_that_empties_the_log_needs_evidence_only_from_the_cut_on)
{
    struct bench_op cut = bench_op_make();
    (void)begin_bench();
    CHECK(plog_advance_start(bench.log, 15));
    cut.op.cause = (struct removal_cause){.reason = REMOVE_SET_ASIDE, .offset = 17};
    plog_truncate_to(bench.log, 17, &cut.op);
    CHECK(bench_wait(&bench, &cut) && cut.err == ERR_OK);
    CHECK_EQ(plog_start(bench.log), 15);
    CHECK_EQ(plog_end(bench.log), 15);
    bench_end(&bench);
}
END_TEST

START_TEST(d_removal_a_segment_needs_a_permit)
{
    (void)begin_bench();
    struct env *env = bench.host.env;
    const char *index = BENCH_DIR "/" BENCH_NAME "/00000000000000000000.index";
    CHECK_EQ(removal_unlink_other(env, FIRST_SEGMENT), ERR_INVALID);
    CHECK_EQ(removal_rename_other(env, FIRST_SEGMENT, index), ERR_INVALID);
    CHECK_EQ(removal_rename_other(env, index, FIRST_SEGMENT), ERR_INVALID);
    bench_check_all(&bench);
    CHECK_EQ(removal_unlink_other(env, index), ERR_OK);
    bench_end(&bench);
}
END_TEST

/* ---- whole nodes ---- */

/* `label` NULL: the sum of all series. */
static int64_t metric_on(int32_t node, enum metric_id id, const char *label)
{
    struct metrics metrics;
    int64_t count = 0;
    metrics_init(&metrics, 100);
    measure_all_shards(f->nodes[node].broker, &metrics);
    for (const struct metric_sample *sample = metrics.series[id].first; sample; sample = sample->next)
        if (!label || slice_equal_str(sample->labels[0], label)) count += (int64_t)sample->value;
    metrics_deinit(&metrics);
    return count;
}

static int64_t removed_on(int32_t node, const char *reason) { return metric_on(node, METRIC_REMOVED_FILES, reason); }

static void begin_filled(const char *settings)
{
    begin(settings);
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
}

static void end_with_one_removal(int32_t node, const char *reason)
{
    AWAIT(removed_on(node, reason) > 0);
    CHECK_EQ(removed_on(node, NULL), 1);
    fixture_end(f);
}

START_TEST(d_removal_counts_delete_records)
{
    begin_filled("log.segment.delete.delay.ms=0\nlog.retention.check.interval.ms=1000");
    fixture_delete_records(f, TOPIC, RECORDS);
    end_with_one_removal(_i, "log_start");
}
END_TEST

START_TEST(d_removal_counts_a_reassignment)
{
    begin_filled("");
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){0, 2}, 2), KAFKA_NONE);
    end_with_one_removal(1, "reassigned");
}
END_TEST

START_TEST(d_removal_counts_a_tail_that_was_never_committed)
{
    begin_filled("num.shards=1");
    set_topic("min.insync.replicas", "1");
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("the controller hears of acks=1"));
    sim_run_for(f->sim, SIM_SECOND);
    sim_net_partition(f->sim, 1, 30);
    fixture_fill(f, TOPIC, 1, 5, fixture_batch("only at the leader"));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    sim_net_heal(f->sim);
    end_with_one_removal(0, "uncommitted");
}
END_TEST

/* The threads that recover the logs count for themselves. */
START_TEST(d_removal_counts_what_a_start_finds_deleted)
{
    begin_filled("log.segment.delete.delay.ms=3600000\nlog.retention.check.interval.ms=1000");
    fixture_delete_records(f, TOPIC, RECORDS);
    AWAIT(metric_on(0, METRIC_DIR_DELETED_BYTES, NULL) > 0);
    CHECK_EQ(removed_on(0, NULL), 0);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_node_start(host_of(0));
    AWAIT(fixture_is_active(f));
    end_with_one_removal(0, "resumed");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(d_removal_a_batch_of_segments_has_one_line_for_each_reason),
        TEST(d_removal_the_evidence_must_cover_every_offset),
        TEST(d_removal_a_cut_that_empties_the_log_needs_evidence_only_from_the_cut_on),
        TEST(d_removal_a_segment_needs_a_permit),
        TEST_LOOP(d_removal_counts_delete_records, 0, 2),
        TEST(d_removal_counts_a_reassignment),
        TEST(d_removal_counts_a_tail_that_was_never_committed),
        TEST(d_removal_counts_what_a_start_finds_deleted),
    };
    return check_main("removal", tests, COUNT_OF(tests), NULL, NULL);
}
