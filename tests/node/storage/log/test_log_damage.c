/* Damage in the closed segments of one log: reads, inspections and patches. The model plays the healthy replica. */
#include "tests/node/fixture/keyed.h"
#include "tests/node/fixture/ward.h"
#include "tests/support/suite.h"

START_TEST(a_flip_in_any_byte_is_found_withheld_and_repaired)
{
    struct ward w;
    struct plog_flaw flaw;
    ward_begin(&w, 1, _i == 1);
    struct buf *whole = ward_file(&w, FIRST_FILE(".log"));
    int64_t size = ward_batch_bytes(&w);
    for (int64_t bit = 0; bit < 8 * (int64_t)whole->size; bit++) {
        int64_t at = bit / 8, batch = at / size;
        if (at % size >= RECORD_BATCH_CRC_FROM + 6 && bit % 8 != at % 8) continue; /* all bits only of the fields that steer a walk */
        CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), at, (unsigned)bit % 8));
        ward_restart(&w);
        CHECK_THAT(ward_refused(&w) >> batch & 1, "bit %lld", (long long)bit);
        CHECK_EQ(plog_next_suspect(w.bench.log, 0), 0);
        CHECK_EQ(ward_inspect(&w), ERR_OK);
        CHECK(plog_next_flaw(w.bench.log, 0, &flaw) && flaw.position == batch * size && flaw.offset == 2 * batch);
        /* Where gaps are allowed, two overlapping batches are both in doubt. */
        bool is_pair = _i == 1 && at % size < 8 && flaw.size == 2 * size;
        CHECK_EQ(ward_refused(&w), (is_pair ? 3 : 1) << batch);
        CHECK_EQ(plog_next_suspect(w.bench.log, 0), -1);
        CHECK_EQ(ward_heal(&w, 3), ERR_OK);
        ward_check_file(&w, FIRST_FILE(".log"), whole);
        CHECK_EQ(plog_next_damaged(w.bench.log, 0), -1);
    }
    CHECK_EQ((int64_t)w.care.rebuilt_indexes, 0);
    buf_unref(whole);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_flip_in_any_bit_of_an_index_misleads_no_read_and_is_repaired)
{
    struct ward w;
    const char *path = _i == 0 ? FIRST_FILE(".index") : FIRST_FILE(".timeindex");
    ward_begin(&w, 1, false);
    struct buf *whole = ward_file(&w, path);
    CHECK(whole->size >= 24);
    for (int64_t bit = 0; bit < 8 * (int64_t)whole->size; bit++) {
        sim_disk_write(w.bench.host.node, path, whole->data, whole->size);
        CHECK(sim_disk_flip_bit(w.bench.host.node, path, bit / 8, (unsigned)bit % 8));
        ward_restart(&w);
        CHECK(bench_flush(&w.bench));
        (void)ward_refused(&w);
        if (plog_next_suspect(w.bench.log, 0) == 0) CHECK_EQ(ward_inspect(&w), ERR_OK);
        ward_check_whole(&w);
        ward_scrub(&w);
        ward_check_file(&w, path, whole);
    }
    CHECK_EQ((int64_t)w.care.found_flaws, 0);
    buf_unref(whole);
    bench_end(&w.bench);
}
END_TEST

START_TEST(written_bytes_are_trusted_until_the_segment_is_read_from_the_disk)
{
    struct ward w;
    struct plog_read read = {.limit = INT64_MAX, .file_limit = INT64_MAX, .bytes_max = 1000};
    ward_begin(&w, 1, false);
    sim_disk_set_cold_rate(w.bench.host.node, 0);
    CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), 70, 0));
    CHECK(plog_read(w.bench.log, &read) == ERR_OK && read.pieces[0].file);
    plog_read_release(&read);
    sim_disk_set_cold_rate(w.bench.host.node, 1000000);
    CHECK_EQ(plog_read(w.bench.log, &read), ERR_AGAIN);
    plog_read_release(&read);
    sim_disk_set_cold_rate(w.bench.host.node, 0);
    CHECK_EQ(bench_read(&w.bench, &read), ERR_CORRUPT);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_copy_that_is_damaged_or_of_another_history_is_refused)
{
    struct ward w;
    ward_begin(&w, 1, false);
    CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), 70, 0));
    ward_scrub(&w);
    for (int64_t at = 0; at < ward_batch_bytes(&w); at++) {
        struct buf *copy = ward_copy(&w, 0, 2);
        copy->data[at] ^= 1;
        CHECK_EQ(ward_patch(&w, 0, copy), ERR_CORRUPT);
    }
    CHECK_EQ(ward_patch(&w, 0, ward_copy(&w, 2, 2)), ERR_CORRUPT);
    CHECK_EQ(ward_refused(&w), 1);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_wrong_list_of_epochs_withholds_no_batch)
{
    struct ward w;
    ward_begin(&w, 1, false);
    CHECK(sim_disk_flip_bit(w.bench.host.node, BENCH_DIR "/" BENCH_NAME "/leader-epoch-checkpoint", 4, 1));
    ward_restart(&w);
    CHECK_EQ(plog_epoch_at(w.bench.log, 0), 0);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    ward_check_whole(&w);
    bench_end(&w.bench);
}
END_TEST

/* 0: zeros over four batches, which are patched in place. 1, 2: the file is cut in or before a batch, which takes splices. */
static void ward_wound(struct ward *w, int kind)
{
    struct buf *bytes = ward_file(w, FIRST_FILE(".log"));
    size_t size = (size_t)ward_batch_bytes(w);
    if (kind == 0) memset(bytes->data + 3 * size + 70, 0, 3 * size);
    sim_disk_write(w->bench.host.node, FIRST_FILE(".log"), bytes->data, kind == 0 ? bytes->size : 5 * size + (kind == 1 ? 30 : 0));
    buf_unref(bytes);
}

/* Returns false if the repair was over before that operation. */
static bool crash_in_repair(int kind, enum sim_disk_outcome outcome, uint64_t operation)
{
    struct ward w;
    ward_begin(&w, operation, false);
    struct sim_node *node = w.bench.host.node;
    struct buf *whole = ward_file(&w, FIRST_FILE(".log"));
    ward_wound(&w, kind);
    ward_restart(&w);
    CHECK(bench_flush(&w.bench));
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    uint32_t refused = ward_refused(&w);
    CHECK_EQ(refused, kind == 0 ? 0x78 : 0xe0);
    sim_disk_set_outcome(node, outcome);
    sim_disk_crash_at(node, sim_disk_operations(node) + operation);
    bool has_crashed = ward_heal(&w, 2) != ERR_OK;
    sim_disk_crash_at(node, 0);
    CHECK(has_crashed == !sim_node_is_running(node));
    ward_restart(&w);
    CHECK(bench_flush(&w.bench));
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(ward_refused(&w) & (has_crashed ? ~refused : ~0u), 0);
    CHECK_EQ(ward_heal(&w, 2), ERR_OK);
    ward_check_whole(&w);
    ward_check_file(&w, FIRST_FILE(".log"), whole);
    bench_check_all(&w.bench);
    buf_unref(whole);
    bench_end(&w.bench);
    return has_crashed;
}

START_TEST(a_power_cut_at_any_step_of_a_repair_loses_no_good_batch)
{
    for (int outcome = 0; outcome < SIM_DISK_OUTCOME_COUNT; outcome++) {
        uint64_t operation = 1;
        while (crash_in_repair(_i, (enum sim_disk_outcome)outcome, operation)) operation++;
        CHECK(operation > 4);
    }
}
END_TEST

START_TEST(a_truncation_ends_a_patch_and_cuts_at_a_batch_without_a_header)
{
    struct ward w;
    struct bench_op cut = bench_op_make();
    ward_begin(&w, 1, false);
    CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), 3 * ward_batch_bytes(&w) + RECORD_BATCH_MAGIC_AT, 0));
    ward_scrub(&w);
    struct buf *copy = ward_copy(&w, 6, 1);
    CHECK_EQ(plog_patch(w.bench.log, 6, buf_slice(copy), &w.care), ERR_OK);
    plog_truncate_to(w.bench.log, 6, &cut.op);
    model_truncate(&w.bench.model, 6);
    CHECK_EQ(ward_wait(&w, ERR_OK), ERR_AGAIN);
    CHECK(bench_wait(&w.bench, &cut) && cut.err == ERR_OK);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    ward_check_whole(&w);
    buf_unref(copy);
    bench_end(&w.bench);
}
END_TEST

START_TEST(a_segment_keeps_its_end_when_the_other_replica_has_compacted_that_away)
{
    struct ward w;
    struct record_batch batch;
    ward_begin(&w, 1, true);
    int64_t last = 7 * ward_batch_bytes(&w);
    CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), last + 70, 0));
    ward_scrub(&w);
    CHECK_EQ(ward_patch(&w, 14, ward_copy(&w, 18, 1)), ERR_OK);
    ward_restart(&w);
    CHECK(plog_gaps_end(w.bench.log) == 16 && plog_next_damaged(w.bench.log, 0) == -1);
    struct buf *bytes = ward_file(&w, FIRST_FILE(".log"));
    CHECK_EQ(record_batch_parse(slice_make(bytes->data + last, bytes->size - (size_t)last), &batch), ERR_OK);
    CHECK(batch.count == 0 && record_batch_next_offset(&batch) == 16 && batch.partition_leader_epoch == 4);
    buf_unref(bytes);
    bench_end(&w.bench);
}
END_TEST

static enum err clean_keyed(struct keyed *keyed)
{
    CHECK(keyed_begin_cleaning(keyed));
    return keyed_end_cleaning(keyed);
}

/* 0: the other replica is compacted, and the cleaner finds the damage. 1: only the damaged one is compacted. */
START_TEST(a_compacted_replica_and_one_that_is_not_repair_each_other)
{
    struct keyed *pair[] = {keyed_create(1), keyed_create(1)}, *damaged = pair[_i], *other = pair[1 - _i];
    struct ward w = {.bench.sim = damaged->bench.sim, .bench.log = damaged->bench.log, .care.done = on_ward_done};
    struct plog_read read = {.limit = INT64_MAX, .bytes_max = FILE_BYTES_MAX};
    for (size_t i = 0; i < 2; i++) {
        keyed_append(pair[i], 0, "abc");
        keyed_append(pair[i], 0, "ab");
        keyed_settle(pair[i]);
    }
    CHECK_EQ(clean_keyed(pair[1]), ERR_OK);
    CHECK(sim_disk_flip_bit(damaged->bench.host.node, FIRST_FILE(".log"), 64, 0));
    CHECK_EQ(_i == 0 ? clean_keyed(damaged) : bench_read(&damaged->bench, &read), ERR_CORRUPT);
    CHECK(plog_next_suspect(w.bench.log, 0) == 0 && !keyed_begin_cleaning(damaged));
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(bench_read(&other->bench, &read), ERR_OK);
    CHECK_EQ(ward_patch(&w, 0, bench_bytes(&other->bench, &read)), ERR_OK);
    plog_read_release(&read);
    ck_assert_str_eq(keyed_check(damaged), keyed_check(other));
    keyed_restart(damaged, SIM_CRASH_POWER);
    keyed_settle(damaged);
    CHECK_EQ(clean_keyed(damaged), ERR_OK);
    ck_assert_str_eq(keyed_check(damaged), "c ab");
    for (size_t i = 0; i < 2; i++) keyed_destroy(pair[i]);
}
END_TEST

START_TEST(a_look_up_by_time_answers_with_no_rotten_offset)
{
    struct ward w;
    struct plog_found_offset found;
    ward_begin(&w, 1, false);
    CHECK(sim_disk_flip_bit(w.bench.host.node, FIRST_FILE(".log"), ward_batch_bytes(&w) + 7, 3));
    ward_restart(&w);
    CHECK_EQ(bench_find_time(&w.bench, 1010, &found), ERR_CORRUPT);
    CHECK_EQ(plog_next_suspect(w.bench.log, 0), 0);
    bench_end(&w.bench);
}
END_TEST

START_TEST(the_records_of_an_emptied_file_come_back_with_few_copies)
{
    struct ward w;
    ward_begin(&w, 1, false);
    for (int i = 0; i < 8; i++) (void)bench_append(&w.bench, &(struct batch_wish){.epoch = 9, .records = 2, .value_bytes = 8});
    CHECK_EQ(plog_close_clean(w.bench.log), ERR_OK);
    sim_disk_write(w.bench.host.node, BENCH_DIR "/" BENCH_NAME "/00000000000000000016.log", "", 0);
    ward_restart(&w);
    CHECK_EQ(plog_next_suspect(w.bench.log, 0), 0);
    CHECK_EQ(ward_refused(&w), 0xff00);
    CHECK_EQ(ward_inspect(&w), ERR_OK);
    CHECK_EQ(ward_heal(&w, 1), ERR_OK);
    CHECK(sim_mark_count(w.bench.sim, "log: a flaw was patched by a splice") <= 3);
    ward_check_whole(&w);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_flip_in_any_byte_is_found_withheld_and_repaired, 0, 2),
        TEST_LOOP(a_flip_in_any_bit_of_an_index_misleads_no_read_and_is_repaired, 0, 2),
        TEST(written_bytes_are_trusted_until_the_segment_is_read_from_the_disk),
        TEST(a_copy_that_is_damaged_or_of_another_history_is_refused),
        TEST(a_wrong_list_of_epochs_withholds_no_batch),
        TEST_LOOP(a_power_cut_at_any_step_of_a_repair_loses_no_good_batch, 0, 3),
        TEST(a_truncation_ends_a_patch_and_cuts_at_a_batch_without_a_header),
        TEST(a_segment_keeps_its_end_when_the_other_replica_has_compacted_that_away),
        TEST_LOOP(a_compacted_replica_and_one_that_is_not_repair_each_other, 0, 2),
        TEST(a_look_up_by_time_answers_with_no_rotten_offset),
        TEST(the_records_of_an_emptied_file_come_back_with_few_copies),
    };
    return check_main("log_damage", tests, COUNT_OF(tests), NULL, NULL);
}
