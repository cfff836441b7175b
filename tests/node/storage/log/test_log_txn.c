/* Transactions in one log: its last stable offset and its aborted transactions, against the full history. */
#include "broker/storage/log/damage_internal.h"
#include "tests/node/fixture/keyed.h"
#include "tests/support/suite.h"

#include <stdlib.h>

#define FILE_OF(two_digits, suffix) BENCH_DIR "/" BENCH_NAME "/000000000000000000" two_digits suffix
#define PRODUCERS                   8

static struct keyed *k;
static struct plog_care care;
static enum err care_result;
static int64_t restarted_end; /* below it a high watermark may get too low a last stable offset */

/* ---- steps ---- */

static void on_txn_care(struct plog_care *, enum err err, int64_t) { care_result = err; }

static void begin_txn_log(uint64_t seed, bool is_compacted)
{
    k = keyed_create(seed);
    k->bench.config.is_compacted = is_compacted;
    k->bench.config.index_interval_bytes = 100;
    plog_configure(k->bench.log, &k->bench.config);
    care = (struct plog_care){.done = on_txn_care};
    restarted_end = 0;
}

static bool is_txn_care_over(void *context) { return !((struct plog_care *)context)->job; }

static enum err await_txn_care(enum err begun)
{
    CHECK(sim_wait(k->bench.sim, is_txn_care_over, &care, 60 * SIM_SECOND));
    return begun ? begun : care_result;
}

static enum err begin_first_rebuild(void) { return plog_rebuild_aborts(k->bench.log, plog_next_doubted(k->bench.log, 0), &care); }

static void restart_txn_log(enum sim_crash how)
{
    keyed_restart(k, how);
    restarted_end = k->end;
}

/* With `commits` false a power cut may leave any part of it. */
static void save_txn_log(bool commits)
{
    struct file_set set;
    file_set_init(&set);
    if (keyed_is_alive(k) && plog_save(k->bench.log, &set) == ERR_OK && commits && file_set_commit_wait(&set, k->bench.host.env) == ERR_OK)
        k->claims.high_watermark = plog_durable_watermark(k->bench.log, k->watermark);
    file_set_deinit(&set);
}

/* "3a" is a batch of producer 3 (keyed.h). '|' closes the segment, 's' flushes and saves, 'c' cleans, and '<' cuts off two offsets. */
static void play_txns(const char *script)
{
    for (const char *at = script; *at && keyed_is_alive(k); at++) {
        if (*at == '|') keyed_settle(k);
        if (*at == '<') keyed_truncate(k, k->end - 2);
        if (*at == 'c' && keyed_begin_cleaning(k)) (void)keyed_end_cleaning(k);
        if (*at == 's') bench_pass(&k->bench, 100 * SIM_MS); /* a save waits for the file of the epochs */
        if (*at == 's' && keyed_is_alive(k) && bench_flush(&k->bench)) save_txn_log(true);
        if (*at < '0' || *at > '9') continue;
        keyed_append(k, at[0] - '0', (char[]){at[1], '\0'});
        at++;
    }
}

/* ---- checks ---- */

static int64_t marker_of_record(int64_t offset)
{
    int64_t producer = k->history[offset].producer;
    for (int64_t at = offset; at < k->end; at++)
        if (producer < KEYED_TXN_FIRST || (k->history[at].producer == producer && strchr("+-", k->history[at].kind))) return at;
    return INT64_MAX;
}

static int64_t model_stable_end(int64_t from, int64_t watermark)
{
    while (from < watermark && marker_of_record(from) < watermark) from++;
    return from;
}

/* T-LSO. A transaction whose records are all deleted may hold the offset back, but need not. */
static void check_stable_ends(void)
{
    int64_t start = plog_start(k->bench.log);
    for (int64_t watermark = max_i64(k->watermark, start); watermark <= k->end; watermark++) {
        int64_t found = plog_stable_end(k->bench.log, watermark);
        CHECK(found >= start && found <= model_stable_end(start, watermark));
        CHECK(watermark < restarted_end || found >= model_stable_end(0, watermark));
    }
}

/* T-G1A: filters the batches as a consumer does. */
static void check_filtered_read(const struct plog_read *read, const struct plog_aborted *aborted)
{
    bool is_aborting[PRODUCERS] = {false};
    struct buf *bytes = bench_bytes(&k->bench, read);
    struct record_batch batch;
    for (size_t at = 0, next = 0; at < bytes->size; at += record_batch_size(&batch)) {
        CHECK(record_batch_parse(slice_make(bytes->data + at, bytes->size - at), &batch) == ERR_OK);
        for (; next < aborted->count && aborted->txns[next].first_offset <= record_batch_last_offset(&batch); next++)
            is_aborting[aborted->txns[next].producer_id] = true;
        if (!record_batch_is_transactional(&batch) || batch.count == 0) continue;
        bool is_aborted = k->history[marker_of_record(batch.base_offset)].kind == '-';
        if (record_batch_is_control(&batch))
            is_aborting[batch.producer_id] &= !is_aborted;
        else
            CHECK_THAT(is_aborting[batch.producer_id] == is_aborted, "offset %lld is %s", (long long)batch.base_offset,
                       is_aborted ? "shown" : "hidden");
    }
    buf_unref(bytes);
}

/* Moves *offset on, unless the log must first read from the disk or doubts an index. */
static enum err read_committed_once(struct plog *log, int64_t *offset)
{
    struct plog_read read = {.offset = *offset, .limit = plog_stable_end(log, k->end), .bytes_max = 400, .is_first_whole = true};
    struct plog_aborted aborted = {0};
    struct bench_op wait = bench_op_make();
    enum err err = plog_read(log, &read);
    if (!err) err = plog_find_aborted(log, &read, &aborted);
    if (!err) check_filtered_read(&read, &aborted);
    if (!err) *offset = read.bytes > 0 ? read.next_offset : k->end;
    if (err == ERR_AGAIN) plog_fetch_from_disk(k->bench.host.env, &wait.disk_read, &read.want);
    if (err == ERR_AGAIN) CHECK(bench_wait(&k->bench, &wait));
    mem_free(aborted.txns);
    plog_read_release(&read);
    return err == ERR_AGAIN ? ERR_OK : err;
}

static void check_committed_view(void)
{
    check_stable_ends();
    for (int64_t offset = plog_start(k->bench.log); offset < k->end;) {
        enum err err = read_committed_once(k->bench.log, &offset);
        if (err == ERR_CORRUPT) err = await_txn_care(begin_first_rebuild());
        CHECK_THAT(err == ERR_OK || err == ERR_AGAIN, "%s", err_text(err));
    }
}

static void check_no_rebuild_after(enum sim_crash how)
{
    uint64_t before = care.rebuilt_indexes;
    restart_txn_log(how);
    check_committed_view();
    CHECK(care.rebuilt_indexes == before);
}

/* ---- tests ---- */

/* The second segment begins at offset 4, and aborts a transaction of the first. */
#define THREE_SEGMENTS "3a 4b 0c 5d | 3e 3- 4+ 4f 4- 3g 3+ | 5- 0h |"

static void check_second_index(void)
{
    const int64_t entries[][4] = {{3, 0, 5, 1}, {4, 7, 8, 3}};
    struct writer expected = {0};
    uint8_t found[256];
    size_t size = 0;
    for (size_t i = 0; i < 8; i++) {
        if (i % 4 == 0) writer_i16(&expected, 0);
        writer_i64(&expected, entries[i / 4][i % 4]);
    }
    CHECK(!sim_disk_read(k->bench.host.node, FILE_OF("00", ".txnindex"), found, sizeof found, &size));
    CHECK(sim_disk_read(k->bench.host.node, FILE_OF("04", ".txnindex"), found, sizeof found, &size));
    CHECK(slice_equal(slice_make(found, size), writer_slice(&expected)));
    writer_deinit(&expected);
}

static void check_second_is_rebuilt(void)
{
    care.rebuilt_indexes = 0;
    restart_txn_log(SIM_CRASH_PROCESS);
    restart_txn_log(SIM_CRASH_POWER);
    check_committed_view();
    CHECK(care.rebuilt_indexes == 1);
    check_second_index();
    check_no_rebuild_after(SIM_CRASH_POWER);
}

static void begin_three_segments(void)
{
    begin_txn_log(1, false);
    play_txns(THREE_SEGMENTS "0i |");
    check_second_index();
}

START_TEST(t_g1a_a_bit_flips_in_every_byte_of_the_index_and_its_seal)
{
    begin_three_segments();
    for (int64_t at = 0; at < 68 + 12; at++) {
        CHECK(sim_disk_flip_bit(k->bench.host.node, at < 68 ? FILE_OF("04", ".txnindex") : FILE_OF("04", ".seal"), at % 68,
                                (unsigned)at % 8));
        check_second_is_rebuilt();
    }
    keyed_destroy(k);
}
END_TEST

static const char *const lost_files[][4] = {
    {FILE_OF("04", ".txnindex")},
    {FILE_OF("04", ".seal")},
    {FILE_OF("04", ".txnindex"), FILE_OF("04", ".snapshot")},
    {FILE_OF("04", ".txnindex"), FILE_OF("04", ".seal"), FILE_OF("04", ".index"), BENCH_DIR "/" BENCH_NAME "/segments-with-aborts"},
    {FILE_OF("04", ".txnindex"), FILE_OF("04", ".seal")},
};

START_TEST(t_g1a_files_are_lost)
{
    begin_three_segments();
    for (size_t i = 0; i < 4 && lost_files[_i][i]; i++) CHECK_EQ(env_unlink(k->bench.host.env, lost_files[_i][i]), ERR_OK);
    check_second_is_rebuilt();
    keyed_destroy(k);
}
END_TEST

/* The third segment has only the marker of its aborted transaction. */
START_TEST(t_g1a_the_scrubber_finds_that_all_files_of_aborts_are_lost)
{
    static const char *const files[] = {FILE_OF("04", ".txnindex"), FILE_OF("04", ".seal"), FILE_OF("11", ".txnindex"),
                                        FILE_OF("11", ".seal"), BENCH_DIR "/" BENCH_NAME "/segments-with-aborts"};
    begin_three_segments();
    for (size_t i = 0; i < COUNT_OF(files); i++) CHECK_EQ(env_unlink(k->bench.host.env, files[i]), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    CHECK_EQ(plog_next_doubted(k->bench.log, 0), -1);
    CHECK_EQ(await_txn_care(plog_scrub(k->bench.log, 4, INT32_MAX, &care)), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    check_committed_view();
    check_second_index();
    check_no_rebuild_after(SIM_CRASH_PROCESS);
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_the_scrubber_misses_no_abort_between_the_batches_of_another_producer)
{
    static const char *const files[] = {FILE_OF("00", ".txnindex"), FILE_OF("00", ".seal"),
                                        BENCH_DIR "/" BENCH_NAME "/segments-with-aborts"};
    begin_txn_log(1, false);
    play_txns("3a 4b 3- 4+ | 0c | 0d s");
    for (size_t i = 0; i < COUNT_OF(files); i++) CHECK_EQ(env_unlink(k->bench.host.env, files[i]), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    CHECK_EQ(plog_next_doubted(k->bench.log, 0), -1);
    CHECK_EQ(await_txn_care(plog_scrub(k->bench.log, 0, INT32_MAX, &care)), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    check_committed_view();
    keyed_destroy(k);
}
END_TEST

START_TEST(the_scrubber_expects_no_index_for_an_abort_without_records)
{
    begin_txn_log(1, false);
    play_txns("3a 4- 3+ 3- | 0b |");
    CHECK_EQ(await_txn_care(plog_scrub(k->bench.log, 0, INT32_MAX, &care)), ERR_OK);
    CHECK_EQ(plog_next_doubted(k->bench.log, 0), -1);
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_aborts_come_while_the_active_index_is_made_again)
{
    begin_txn_log((uint64_t)_i, false);
    play_txns("0a | 3a 3- 4b 5c 0d 0e 0f s");
    CHECK_EQ(env_unlink(k->bench.host.env, FILE_OF("01", ".seal")), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    play_txns("4-");
    CHECK_EQ(begin_first_rebuild(), ERR_OK);
    for (int i = 0; care.job; i++) {
        if (i < 100) play_txns("3x 3-");
        bench_pass(&k->bench, 50 << _i);
    }
    play_txns("5- |");
    CHECK(care.rebuilt_indexes == 1);
    check_no_rebuild_after(SIM_CRASH_POWER);
    keyed_destroy(k);
}
END_TEST

static struct buf *copy_of_segment_at(int64_t offset)
{
    struct plog_read read = {.offset = offset, .limit = INT64_MAX, .bytes_max = 4096};
    CHECK_EQ(bench_read(&k->bench, &read), ERR_OK);
    struct buf *bytes = bench_bytes(&k->bench, &read);
    plog_read_release(&read);
    return bytes;
}

static void patch_without_inspection(int64_t offset, struct buf *copy)
{
    plog_suspect(k->bench.log, 0);
    CHECK_EQ(await_txn_care(plog_inspect(k->bench.log, 0, &care)), ERR_OK);
    keyed_settle(k);
    CHECK_EQ(await_txn_care(plog_patch(k->bench.log, offset, buf_slice(copy), &care)), ERR_OK);
    buf_unref(copy);
}

static void patch_first_segment(int64_t offset, struct buf *copy)
{
    patch_without_inspection(offset, copy);
    CHECK_EQ(await_txn_care(plog_inspect(k->bench.log, 0, &care)), ERR_OK);
}

START_TEST(t_g1a_the_segment_with_the_marker_is_lost_and_repaired)
{
    begin_three_segments();
    struct buf *copy = copy_of_segment_at(4);
    if (_i) sim_disk_write(k->bench.host.node, FILE_OF("04", ".log"), "", 0);
    if (!_i) CHECK_EQ(env_unlink(k->bench.host.env, FILE_OF("04", ".log")), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    restart_txn_log(SIM_CRASH_PROCESS);
    CHECK_EQ(plog_next_doubted(k->bench.log, 0), 0);
    CHECK_EQ(await_txn_care(begin_first_rebuild()), ERR_CORRUPT);
    patch_first_segment(4, copy);
    check_committed_view();
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_a_patch_brings_back_aborted_records_that_were_cleaned)
{
    begin_txn_log(1, true);
    play_txns("3a 0b | 3- 3d 3e 3f 3g 3h 3+ |");
    struct buf *copy = copy_of_segment_at(0);
    play_txns("c");
    CHECK(sim_disk_flip_bit(k->bench.host.node, FILE_OF("00", ".log"), 30, 1));
    patch_without_inspection(0, copy);
    CHECK_EQ(plog_next_doubted(k->bench.log, 0), 0); /* the inspection finds only aborts within one segment */
    CHECK_EQ(await_txn_care(plog_inspect(k->bench.log, 0, &care)), ERR_OK);
    restart_txn_log(SIM_CRASH_POWER);
    CHECK(keyed_check(k)[0] == 'a');
    check_committed_view();
    keyed_destroy(k);
}
END_TEST

/* The cut skips the first batch of producer 5, the only one of producer 1, and the marker of producer 3. */
static void skip_batches_and_patch(uint64_t seed)
{
    begin_txn_log(seed, false);
    k->bench.config.index_interval_bytes = 4096;
    plog_configure(k->bench.log, &k->bench.config);
    play_txns("3a");
    int64_t position = plog_size(k->bench.log);
    play_txns("5b 1c 3- | 0d 0e 0f");
    struct buf *copy = copy_of_segment_at(1);
    CHECK(sim_disk_flip_bit(k->bench.host.node, FILE_OF("00", ".log"), position + RECORD_BATCH_MAGIC_AT, 0));
    CHECK_EQ(env_unlink(k->bench.host.env, FILE_OF("04", ".snapshot")), ERR_OK);
    play_txns("< 5g 5-");
    CHECK_EQ(plog_roll(k->bench.log), ERR_OK); /* writes a wrong snapshot and a wrong index */
    play_txns("0h |");
    CHECK(!plog_knows_producer(k->bench.log, 1) && plog_stable_end(k->bench.log, k->end) == 0);
    if (seed % 2) restart_txn_log(SIM_CRASH_POWER);
    CHECK_EQ(await_txn_care(plog_remake_producers(k->bench.log, &care)), ERR_CORRUPT);
    patch_first_segment(1, copy);
}

static void check_remade_producers(void)
{
    CHECK(!plog_doubts_producers(k->bench.log) && plog_knows_producer(k->bench.log, 1));
    CHECK_EQ(plog_stable_end(k->bench.log, k->end), model_stable_end(0, k->end));
    restarted_end = k->end;
    check_committed_view();
    keyed_check_copy(k);
}

START_TEST(i_repl_skipped_batches_count_after_their_repair_beside_appends)
{
    skip_batches_and_patch((uint64_t)_i);
    CHECK_EQ(plog_remake_producers(k->bench.log, &care), ERR_OK);
    for (int i = 0; care.job; i++) {
        CHECK(i < 900);
        play_txns(i % 2 ? "4-" : "4x");
        bench_pass(&k->bench, 100 << _i);
    }
    check_remade_producers();
    restart_txn_log(SIM_CRASH_PROCESS);
    check_remade_producers();
    keyed_destroy(k);
}
END_TEST

START_TEST(i_repl_the_power_fails_while_the_producers_are_made_again)
{
    for (uint64_t operation = 1, is_over = false; !is_over; operation++) {
        skip_batches_and_patch(1);
        sim_disk_set_outcome(k->bench.host.node, (enum sim_disk_outcome)_i);
        sim_disk_crash_at(k->bench.host.node, sim_disk_operations(k->bench.host.node) + operation);
        if (plog_remake_producers(k->bench.log, &care) == ERR_OK) bench_pass(&k->bench, SIM_SECOND);
        is_over = keyed_is_alive(k);
        sim_disk_crash_at(k->bench.host.node, 0);
        restart_txn_log(SIM_CRASH_POWER);
        if (plog_doubts_producers(k->bench.log)) CHECK_EQ(await_txn_care(plog_remake_producers(k->bench.log, &care)), ERR_OK);
        check_remade_producers();
        keyed_destroy(k);
    }
}
END_TEST

/* The cut skips the marker of a committed transaction, so the abort of the next one seems to end both. */
START_TEST(t_g1a_no_outcome_is_reported_for_a_transaction_whose_marker_was_skipped)
{
    int64_t before = 0, behind = 7;
    begin_txn_log(1, false);
    k->bench.config.index_interval_bytes = 4096;
    plog_configure(k->bench.log, &k->bench.config);
    play_txns("3a | 0b");
    int64_t position = plog_active(k->bench.log)->size;
    play_txns("0c 3+ 0d 0e 0f");
    CHECK(sim_disk_flip_bit(k->bench.host.node, FILE_OF("01", ".log"), position + RECORD_BATCH_MAGIC_AT, 0));
    play_txns("| 0g 0h");
    CHECK_EQ(env_unlink(k->bench.host.env, FILE_OF("07", ".snapshot")), ERR_OK);
    play_txns("< 3i 3- |");
    CHECK(plog_doubts_producers(k->bench.log));
    CHECK_EQ(read_committed_once(k->bench.log, &before), ERR_CORRUPT);
    while (behind < k->end) CHECK_EQ(read_committed_once(k->bench.log, &behind), ERR_OK);
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_a_patched_transaction_is_not_read_before_the_producers_are_made_again)
{
    int64_t offset = 1;
    skip_batches_and_patch(0);
    play_txns("3i 3+");
    CHECK_EQ(read_committed_once(k->bench.log, &offset), ERR_CORRUPT);
    CHECK_EQ(await_txn_care(plog_remake_producers(k->bench.log, &care)), ERR_OK);
    check_remade_producers();
    keyed_destroy(k);
}
END_TEST

START_TEST(a_flaw_blocks_the_new_index_until_its_records_are_deleted)
{
    begin_three_segments();
    CHECK(sim_disk_flip_bit(k->bench.host.node, FILE_OF("04", ".log"), 70, 1));
    CHECK_EQ(env_unlink(k->bench.host.env, FILE_OF("04", ".seal")), ERR_OK);
    restart_txn_log(SIM_CRASH_PROCESS);
    CHECK_EQ(await_txn_care(begin_first_rebuild()), ERR_CORRUPT);
    CHECK_EQ(await_txn_care(plog_inspect(k->bench.log, plog_next_suspect(k->bench.log, 0), &care)), ERR_OK);
    CHECK_EQ(begin_first_rebuild(), ERR_CORRUPT);
    CHECK(plog_advance_start(k->bench.log, 5));
    check_committed_view();
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_the_disk_is_full_when_the_segment_is_closed)
{
    begin_txn_log(1, false);
    play_txns("3a 3- 4b");
    sim_disk_set_capacity(k->bench.host.node, sim_disk_used(k->bench.host.node));
    play_txns("|");
    check_committed_view();
    sim_disk_set_capacity(k->bench.host.node, INT32_MAX);
    play_txns(_i ? "4- |" : "4-");
    check_no_rebuild_after(SIM_CRASH_PROCESS);
    keyed_destroy(k);
}
END_TEST

START_TEST(t_lso_after_a_clean_stop_a_deletion_and_an_unclean_cut)
{
    struct bench_op wait = bench_op_make();
    begin_txn_log(1, false);
    play_txns("0a 3b 3c | 0d 3+");
    bench_pass(&k->bench, SIM_SECOND);
    CHECK_EQ(plog_close_clean(k->bench.log), ERR_OK);
    k->claims = (struct plog_claims){.is_clean = true, .recovery_point = 5, .high_watermark = 4};
    restart_txn_log(SIM_CRASH_POWER);
    CHECK_EQ(plog_stable_end(k->bench.log, 4), 1);
    CHECK_EQ(plog_stable_end(k->bench.log, 5), 5);
    plog_note_watermark(k->bench.log, 5);
    plog_truncate_to(k->bench.log, 4, &wait.op);
    CHECK_EQ(plog_stable_end(k->bench.log, 4), 0);
    CHECK(bench_wait(&k->bench, &wait));
    CHECK_EQ(plog_stable_end(k->bench.log, 4), 1);
    CHECK(plog_advance_start(k->bench.log, 2));
    CHECK_EQ(plog_stable_end(k->bench.log, 4), 2);
    keyed_destroy(k);
}
END_TEST

START_TEST(a_follower_makes_its_own_index)
{
    begin_three_segments();
    struct plog *copy = plog_create(&k->bench.shared, BENCH_DIR, "copy", 0, BENCH_TOPIC_ID, &k->bench.config);
    while (plog_end(copy) < k->end) {
        struct buf *bytes = copy_of_segment_at(plog_end(copy));
        CHECK_EQ(plog_append_follower(copy, bytes, 0, bytes->size, 0, &(struct plog_follower_append){0}), ERR_OK);
        buf_unref(bytes);
    }
    for (int64_t at = 0; at <= k->end; at++) CHECK_EQ(plog_stable_end(copy, at), model_stable_end(0, at));
    for (int64_t offset = 0; offset < k->end;) CHECK_EQ(read_committed_once(copy, &offset), ERR_OK);
    plog_destroy(copy);
    keyed_destroy(k);
}
END_TEST

START_TEST(t_g1a_a_crash_brings_back_what_retention_was_removing_beside_a_cleaning)
{
    begin_txn_log(1, true);
    for (int i = 0; i < 60; i++) play_txns("3a |");
    play_txns("3- 0b 0b |");
    CHECK_EQ(plog_delete_old_segments(k->bench.log, -1, 0, 0, 60), 60);
    play_txns("c");
    restart_txn_log(SIM_CRASH_PROCESS);
    CHECK(plog_start(k->bench.log) < 60);
    check_committed_view();
    keyed_destroy(k);
}
END_TEST

static void append_unrecorded(struct buf *bytes)
{
    struct plog_batch batch = {.buf = bytes, .size = bytes->size};
    CHECK(plog_append_leader(k->bench.log, &batch, 1, 0) == ERR_OK && batch.verdict == PLOG_APPENDED);
    buf_unref(bytes);
}

START_TEST(many_aborts_close_the_segment_and_share_the_last_unstable_span)
{
    begin_txn_log(1, false);
    plog_configure(k->bench.log, &plog_config_default);
    for (int32_t i = 0; i <= ABORTS_A_SEGMENT_MAX; i++) {
        CHECK_EQ(plog_oldest_bytes(k->bench.log, INT64_MAX), 0);
        append_unrecorded(batch_make(&(struct batch_wish){.records = 1, .producer_id = 3, .sequence = i, .is_transactional = true}));
        append_unrecorded(record_batch_make_marker(3, 0, (struct txn_marker){.is_abort = true}, 0));
        if (i % 100 == 0) CHECK(bench_flush(&k->bench));
    }
    int64_t end = plog_end(k->bench.log);
    CHECK(plog_oldest_bytes(k->bench.log, INT64_MAX) > 0);
    CHECK_EQ(plog_stable_end(k->bench.log, end - 1), 2046);
    CHECK_EQ(plog_stable_end(k->bench.log, end), end);
    keyed_destroy(k);
}
END_TEST

/* The first cleaning stops at the open transaction of producer 5, with an aborted one behind it. The cut turns an abort into a commit. */
START_TEST(t_g1a_the_power_fails_at_every_operation)
{
    for (uint64_t operation = 1, is_over = false; !is_over; operation++) {
        begin_txn_log(operation, true);
        sim_disk_set_outcome(k->bench.host.node, (enum sim_disk_outcome)_i);
        sim_disk_crash_at(k->bench.host.node, sim_disk_operations(k->bench.host.node) + operation);
        play_txns("3a 4b 3- | 0b 5c 4d 4- | c 4a 4- 3e 0f 3- 0g s < 3+ 0h 4i 0j 0k s 4- 5- | c");
        is_over = keyed_is_alive(k);
        sim_disk_crash_at(k->bench.host.node, 0);
        restart_txn_log(SIM_CRASH_POWER);
        if (operation % 2) check_committed_view();
        play_txns("3+ 4+ 5- 3x 3+ s");
        restart_txn_log(SIM_CRASH_POWER);
        check_committed_view();
        keyed_destroy(k);
    }
}
END_TEST

START_TEST(random_transactions_against_the_full_history)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        begin_txn_log(seed, true);
        if (seed % 2) k->policy.min_lag_ms = INT64_MAX;
        sim_disk_set_cold_rate(k->bench.host.node, 20000);
        for (int i = 0; i < 500; i++) {
            uint64_t drawn = map_hash(seed, MAP_KEY(&i));
            keyed_step(k, (uint8_t)drawn, (uint8_t)(drawn >> 8));
            if (drawn % 64 == 3 * 8) restarted_end = k->end;
            plog_note_watermark(k->bench.log, k->watermark);
            if (i % 7 == 0) save_txn_log(drawn >> 16 & 1);
            if (i % 20 == 19) check_committed_view();
        }
        keyed_destroy(k);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(t_g1a_a_bit_flips_in_every_byte_of_the_index_and_its_seal),
        TEST_LOOP(t_g1a_files_are_lost, 0, COUNT_OF(lost_files)),
        TEST(t_g1a_the_scrubber_finds_that_all_files_of_aborts_are_lost),
        TEST(t_g1a_the_scrubber_misses_no_abort_between_the_batches_of_another_producer),
        TEST(the_scrubber_expects_no_index_for_an_abort_without_records),
        TEST_LOOP(t_g1a_aborts_come_while_the_active_index_is_made_again, 0, 5),
        TEST_LOOP(t_g1a_the_segment_with_the_marker_is_lost_and_repaired, 0, 2),
        TEST(t_g1a_a_patch_brings_back_aborted_records_that_were_cleaned),
        TEST_LOOP(i_repl_skipped_batches_count_after_their_repair_beside_appends, 0, 6),
        TEST_LOOP(i_repl_the_power_fails_while_the_producers_are_made_again, 0, SIM_DISK_OUTCOME_COUNT),
        TEST(t_g1a_no_outcome_is_reported_for_a_transaction_whose_marker_was_skipped),
        TEST(t_g1a_a_patched_transaction_is_not_read_before_the_producers_are_made_again),
        TEST(a_flaw_blocks_the_new_index_until_its_records_are_deleted),
        TEST_LOOP(t_g1a_the_disk_is_full_when_the_segment_is_closed, 0, 2),
        TEST(t_lso_after_a_clean_stop_a_deletion_and_an_unclean_cut),
        TEST(a_follower_makes_its_own_index),
        TEST_LOOP(t_g1a_the_power_fails_at_every_operation, 0, SIM_DISK_OUTCOME_COUNT),
        TEST(t_g1a_a_crash_brings_back_what_retention_was_removing_beside_a_cleaning),
        TEST(many_aborts_close_the_segment_and_share_the_last_unstable_span),
        TEST(random_transactions_against_the_full_history),
    };
    return check_main("log_txn", tests, COUNT_OF(tests), NULL, NULL);
}
