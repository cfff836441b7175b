/* Damage that meets a start, retention or a truncation. The ward's segments begin at the offsets 0, 16 and 32, and the log ends at 40. */
#include "tests/node/fixture/ward.h"

#include "broker/storage/log/log_internal.h"
#include "tests/support/suite.h"

#define LATER_FILE(name) BENCH_DIR "/" BENCH_NAME "/000000000000000000" name

static void flip_in_ward(struct ward *w, const char *path, int64_t batch, int64_t at)
{
    CHECK(sim_disk_flip_bit(w->bench.host.node, path, batch * ward_batch_bytes(w) + at, 0));
}

static enum err reopen_ward(struct ward *w, struct plog_claims claims)
{
    struct plog_recovery report;
    sim_node_crash(w->bench.host.node, SIM_CRASH_POWER);
    bench_start(&w->bench);
    return bench_open(&w->bench, &claims, &report);
}

static void append_to_ward(struct ward *w, int count)
{
    for (int i = 0; i < count; i++)
        CHECK_EQ(bench_append(&w->bench, &(struct batch_wish){.epoch = 9, .records = 2, .value_bytes = 8, .timestamp_ms = 2000 + i}),
                 PLOG_APPENDED);
}

static uint32_t delete_before_ms(struct ward *w, int64_t time_ms)
{
    int64_t now_ms = env_wall_ms(w->bench.host.env);
    uint32_t count = plog_delete_old_segments(w->bench.log, now_ms - time_ms, -1, now_ms, plog_end(w->bench.log));
    if (plog_awaits_age(w->bench.log)) CHECK_EQ(ward_wait(w, plog_confirm_age(w->bench.log, &w->care)), ERR_OK);
    return count;
}

/* The newest record is of 1071 ms. 0: its entry loses a bit. 1: the entry is lost. 2: the index is made without its damaged batch. */
START_TEST(a_wrong_time_index_makes_retention_delete_nothing)
{
    struct ward w;
    ward_begin(&w, 1, false);
    struct buf *times = ward_file(&w, FIRST_FILE(".timeindex"));
    if (_i == 0) times->data[times->size - 6] = 0;
    sim_disk_write(w.bench.host.node, FIRST_FILE(".timeindex"), times->data, times->size - (_i == 1 ? 12 : _i == 2 ? 1 : 0));
    buf_unref(times);
    if (_i == 2) flip_in_ward(&w, FIRST_FILE(".log"), 7, 70);
    ward_restart(&w);
    bench_pass(&w.bench, CLOCK_TRUST_AFTER_US + SIM_SECOND);
    CHECK_EQ(delete_before_ms(&w, 1067), 0);
    CHECK_EQ(plog_next_suspect(w.bench.log, 0), 0);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(delete_before_ms(&w, 1067), 0);
    CHECK_EQ(ward_heal(&w, 1), ERR_OK);
    CHECK_EQ(delete_before_ms(&w, 1075), 1);
    bench_end(&w.bench);
}
END_TEST

/* 0: the first file is empty. 1: it lacks its last batch. 2: the second file is missing. */
START_TEST(lost_batches_of_a_compacted_topic_are_no_gap)
{
    struct ward w;
    ward_begin(&w, 1, true);
    struct buf *bytes = ward_file(&w, FIRST_FILE(".log"));
    if (_i < 2) sim_disk_write(w.bench.host.node, FIRST_FILE(".log"), bytes->data, (size_t)(_i * 7 * ward_batch_bytes(&w)));
    buf_unref(bytes);
    if (_i == 2) CHECK_EQ(env_unlink(w.bench.host.env, LATER_FILE("16.log")), ERR_OK);
    sim_disk_set_outcome(w.bench.host.node, SIM_DISK_KEEP_ALL);
    ward_restart(&w);
    CHECK(bench_flush(&w.bench));
    CHECK_EQ(ward_refused(&w), _i == 0 ? 0xff : _i == 1 ? 0x80 : 0xff00);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(ward_heal(&w, 3), ERR_OK);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_segment_that_kafka_has_compacted_may_end_early)
{
    struct ward w;
    ward_begin(&w, 1, true);
    struct buf *bytes = ward_file(&w, FIRST_FILE(".log"));
    sim_disk_write(w.bench.host.node, FIRST_FILE(".log"), bytes->data, (size_t)(7 * ward_batch_bytes(&w)));
    buf_unref(bytes);
    CHECK_EQ(reopen_ward(&w, (struct plog_claims){.is_clean = true, .kafka_cleaned_end = 32}), ERR_OK);
    ward_scrub(&w);
    CHECK_EQ(plog_next_damaged(w.bench.log, 0), -1);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_crash_cuts_nothing_behind_a_known_flaw_of_the_active_segment)
{
    struct ward w;
    ward_begin(&w, 1, false);
    flip_in_ward(&w, LATER_FILE("32.log"), 1, RECORD_BATCH_MAGIC_AT);
    CHECK_EQ(ward_wait(&w, plog_inspect(w.bench.log, 32, &w.care)), ERR_OK);
    if (_i) CHECK_EQ(bench_append(&w.bench, &(struct batch_wish){.epoch = 8, .records = 1}), PLOG_APPENDED);
    CHECK(bench_flush(&w.bench));
    CHECK_EQ(plog_recovery_point(w.bench.log), 40 + _i);
    ward_restart(&w);
    CHECK_EQ(plog_epoch_at(w.bench.log, 39), 8);
    CHECK_EQ(ward_wait(&w, plog_inspect(w.bench.log, 32, &w.care)), ERR_OK);
    CHECK_EQ(ward_refused(&w), 1 << 17);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_splice_commits_no_records)
{
    struct ward w;
    ward_begin(&w, 1, true);
    flip_in_ward(&w, FIRST_FILE(".log"), 1, 70);
    ward_scrub(&w);
    CHECK_EQ(ward_patch(&w, 2, ward_copy(&w, 4, 1)), ERR_OK);
    ward_restart(&w);
    CHECK(plog_rewritten_end(w.bench.log) == 16 && plog_committed_end(w.bench.log) == 4);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_truncation_that_meets_a_bad_header_cuts_no_more_than_it_must)
{
    struct ward w;
    ward_begin(&w, 1, false);
    struct bench_op cut = bench_op_make();
    flip_in_ward(&w, FIRST_FILE(".log"), _i, RECORD_BATCH_MAGIC_AT);
    plog_truncate_to(w.bench.log, 10, &cut.op);
    model_truncate(&w.bench.model, 10);
    CHECK(bench_wait(&w.bench, &cut) && cut.err == ERR_OK && plog_end(w.bench.log) == 10);
    append_to_ward(&w, 3);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(ward_refused(&w), 1 << _i & 0x1f);
    CHECK_EQ(ward_heal(&w, 1), ERR_OK);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

START_TEST(an_index_that_reaches_beyond_the_active_segment_is_made_again)
{
    struct ward w;
    ward_begin(&w, 1, false);
    const char *path = _i ? LATER_FILE("32.timeindex") : LATER_FILE("32.index");
    struct buf *bytes = ward_file(&w, path);
    flip_in_ward(&w, path, 0, (int64_t)bytes->size - (_i ? 4 : 8));
    buf_unref(bytes);
    CHECK_EQ(reopen_ward(&w, (struct plog_claims){.is_clean = true}), ERR_OK);
    append_to_ward(&w, 3);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_flaw_around_the_log_start_is_repaired)
{
    struct ward w;
    ward_begin(&w, 1, false);
    for (int batch = 1; batch < 5; batch++) flip_in_ward(&w, FIRST_FILE(".log"), batch, 70);
    ward_scrub(&w);
    CHECK(plog_advance_start(w.bench.log, w.bench.model.start = 7));
    CHECK_EQ(ward_patch(&w, 2, ward_copy(&w, 8, 1)), ERR_CORRUPT);
    CHECK_EQ(ward_patch(&w, 2, ward_copy(&w, 7, 1)), ERR_OK);
    CHECK_EQ(ward_heal(&w, 1), ERR_OK);
    CHECK_EQ(reopen_ward(&w, (struct plog_claims){.log_start = 7}), ERR_OK);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_torn_snapshot_is_written_again)
{
    struct ward w;
    ward_begin(&w, 1, false);
    CHECK_EQ(bench_append(&w.bench, &(struct batch_wish){.epoch = 9, .records = 1, .producer_id = 7}), PLOG_APPENDED);
    CHECK_EQ(plog_close_clean(w.bench.log), ERR_OK);
    CHECK_EQ(plog_recovery_point(w.bench.log), 41);
    sim_disk_write(w.bench.host.node, LATER_FILE("41.snapshot"), "", (size_t)_i);
    ward_restart(&w);
    CHECK_EQ(plog_delete_old_segments(w.bench.log, -1, 0, env_wall_ms(w.bench.host.env), 41), 3);
    bench_pass(&w.bench, SIM_SECOND);
    ward_restart(&w);
    CHECK(plog_knows_producer(w.bench.log, 7));
    bench_end(&w.bench);
}
END_TEST

/* ---- errors of single calls ---- */

static const struct env_ops *sound_ops;
static struct env_ops faulty_ops;
static const char *unopenable;

static struct env_ops *make_ops_faulty(struct env *env)
{
    sound_ops = env->ops;
    faulty_ops = *env->ops;
    env->ops = &faulty_ops;
    return &faulty_ops;
}

static enum err open_without_descriptors(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    return strstr(path, unopenable) ? ERR_LIMIT : sound_ops->open(env, path, flags, out);
}

static enum err read_first_block_only(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    *got = 0;
    return (size_t)position + size > ENV_BLOCK ? ERR_IO : sound_ops->pread_wait(env, file, into, size, position, got);
}

START_TEST(a_lack_of_descriptors_is_not_taken_for_a_missing_file)
{
    struct ward w;
    ward_begin(&w, 1, false);
    struct plog_recovery report;
    sim_node_crash(w.bench.host.node, SIM_CRASH_POWER);
    bench_start(&w.bench);
    unopenable = _i ? ".snapshot" : "partition.metadata";
    make_ops_faulty(w.bench.host.env)->open = open_without_descriptors;
    CHECK_EQ(bench_open(&w.bench, &(struct plog_claims){0}, &report), ERR_LIMIT);
    w.bench.host.env->ops = sound_ops;
    CHECK_EQ(bench_open(&w.bench, &(struct plog_claims){0}, &report), ERR_OK);
    CHECK_EQ(w.bench.log->unsynced.file_count, 0);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_flaw_before_an_unreadable_sector_is_listed)
{
    struct ward w;
    ward_begin(&w, 1, false);
    struct plog_flaw flaw;
    w.bench.config.segment_bytes = 1 << 20;
    plog_configure(w.bench.log, &w.bench.config);
    append_to_ward(&w, 60);
    flip_in_ward(&w, LATER_FILE("32.log"), 1, 70);
    make_ops_faulty(w.bench.host.env)->pread_wait = read_first_block_only;
    CHECK_EQ(ward_wait(&w, plog_inspect(w.bench.log, 32, &w.care)), ERR_IO);
    CHECK(plog_next_flaw(w.bench.log, 0, &flaw) && flaw.offset == 34 && flaw.next_offset == 36 && !plog_next_flaw(w.bench.log, 36, &flaw));
    w.bench.host.env->ops = sound_ops;
    bench_end(&w.bench);
}
END_TEST

/* The checkpoint of the log start became durable, and the records before it did not. */
START_TEST(a_log_that_ends_below_its_start_begins_there_empty)
{
    struct ward w;
    ward_begin(&w, (uint64_t)_i + 1, _i % 2);
    struct plog_claims claims = {.recovery_point = w.bench.model.end, .log_start = w.bench.model.end + 5};
    model_clear(&w.bench.model, claims.log_start);
    for (int i = 0; i < 2; i++) {
        struct plog_recovery report;
        sim_node_crash(w.bench.host.node, SIM_CRASH_POWER);
        bench_start(&w.bench);
        CHECK_EQ(bench_open(&w.bench, &claims, &report), ERR_OK);
        CHECK_EQ(plog_start(w.bench.log), claims.log_start);
        CHECK_EQ(plog_end(w.bench.log), claims.log_start + i);
        CHECK(!sim_disk_read(w.bench.host.node, FIRST_FILE(".log"), NULL, 0, &(size_t){0}));
        CHECK_EQ(bench_append(&w.bench, &(struct batch_wish){.epoch = 9, .records = 1, .timestamp_ms = 2000}), PLOG_APPENDED);
        CHECK(bench_flush(&w.bench));
        bench_check_all(&w.bench);
    }
    bench_end(&w.bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_wrong_time_index_makes_retention_delete_nothing, 0, 3),
        TEST_LOOP(lost_batches_of_a_compacted_topic_are_no_gap, 0, 3),
        TEST(a_segment_that_kafka_has_compacted_may_end_early),
        TEST_LOOP(a_crash_cuts_nothing_behind_a_known_flaw_of_the_active_segment, 0, 2),
        TEST(a_splice_commits_no_records),
        TEST_LOOP(a_truncation_that_meets_a_bad_header_cuts_no_more_than_it_must, 0, 7),
        TEST_LOOP(an_index_that_reaches_beyond_the_active_segment_is_made_again, 0, 2),
        TEST(a_flaw_around_the_log_start_is_repaired),
        TEST_LOOP(a_torn_snapshot_is_written_again, 0, 2),
        TEST_LOOP(a_lack_of_descriptors_is_not_taken_for_a_missing_file, 0, 2),
        TEST(a_flaw_before_an_unreadable_sector_is_listed),
        TEST_LOOP(a_log_that_ends_below_its_start_begins_there_empty, 0, 4),
    };
    return check_main("log_rot", tests, COUNT_OF(tests), NULL, NULL);
}
