/* The journal of a log directory, one story each: what it saves, whose entries count, the way back, disks that fail or are full. */
#include "broker/storage/log/checkpoint.h"
#include "tests/node/fixture/directory.h"
#include "tests/support/suite.h"

#define SWEEP_US (6 * SIM_SECOND)

static struct rig *rig;

static void create_rig(void) { rig = rig_create(1); }
static void destroy_rig(void) { rig_destroy(rig); }

static struct plog *log_of(int partition) { return rig->logs[partition].bench.log; }
static uint64_t marks(const char *name) { return sim_mark_count(rig->sim, name); }

static void append_durably(int partition, size_t bytes)
{
    rig_append(rig, partition, bytes);
    CHECK(rig_settle(rig));
}

/* Afterwards each log has one record in its file, and two that are durable only in the journal. */
static void fill_logs(void)
{
    for (int n = 0; n < 3; n++) {
        for (int i = 0; i < RIG_LOGS; i++) rig_append(rig, i, 500);
        CHECK(rig_settle(rig));
    }
    for (int i = 0; i < RIG_LOGS; i++) CHECK(plog_is_journaled(log_of(i)));
}

static void start_and_fill(void)
{
    CHECK(rig_start(rig));
    fill_logs();
}

static void check_start_is_whole(void)
{
    CHECK_THAT(rig_start(rig), "%s", rig->reason);
    CHECK_EQ(rig->claims.directories[0].written_epoch, rig->broker_epoch - 1);
    rig_check_recovered(rig);
}

static void check_power_cut_loses_nothing(void)
{
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_start_is_whole();
}

static bool has_journal_file(void)
{
    size_t size = 0;
    return sim_disk_read(rig->host.node, RIG_JOURNAL, NULL, 0, &size);
}

static void put_back(const char *path, struct buf *bytes)
{
    rig_write_file(rig, path, bytes);
    buf_unref(bytes);
}

/* ---- what it saves ---- */

START_TEST(small_appends_of_a_turn_share_one_write)
{
    start_and_fill();
    for (int i = 0; i < RIG_LOGS; i++) rig_append(rig, i, 100);
    uint64_t before = sim_disk_operations(rig->host.node);
    CHECK(rig_settle(rig));
    CHECK(sim_disk_operations(rig->host.node) == before + 2); /* a durable write counts as a write and a commit */
    check_power_cut_loses_nothing();
    CHECK(marks("log: the journal had records that a file lacked") == 3 * RIG_LOGS);
}
END_TEST

START_TEST(a_large_append_goes_past_the_journal)
{
    start_and_fill();
    struct buf *before = rig_read_file(rig, RIG_JOURNAL);
    append_durably(0, RIG_APPEND_MAX);
    struct buf *after = rig_read_file(rig, RIG_JOURNAL);
    CHECK(slice_equal(buf_slice(before), buf_slice(after)) && !plog_is_journaled(log_of(0)));
    buf_unref(before);
    buf_unref(after);
    append_durably(0, 100);
    CHECK(plog_is_journaled(log_of(0)));
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(an_idle_directory_is_swept_and_then_writes_nothing)
{
    start_and_fill();
    CHECK(rig_pass(rig, 3 * SWEEP_US));
    uint64_t before = sim_disk_operations(rig->host.node);
    CHECK(rig_pass(rig, 3 * SWEEP_US) && sim_disk_operations(rig->host.node) == before);
    check_power_cut_loses_nothing();
    CHECK(marks("log: the journal had records that a file lacked") == 0);
}
END_TEST

START_TEST(logs_beyond_the_limit_of_open_files_flush_their_own)
{
    rig->options.open_files_max = 4;
    CHECK(rig_start(rig));
    for (int i = 0; i < 2 * RIG_LOGS; i++) append_durably(i / 2, 100);
    CHECK(plog_is_journaled(log_of(0)) && plog_is_journaled(log_of(1)) && !plog_is_journaled(log_of(2)));
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(the_old_journal_is_replayed_whatever_the_new_size)
{
    const int64_t sizes[] = {0, 1, 4 * JOURNAL_BYTES_MIN + 1};
    start_and_fill();
    rig->options.journal_bytes = sizes[_i];
    check_power_cut_loses_nothing();
    CHECK(has_journal_file() == (_i > 0));
    for (int i = 0; i < 100; i++) append_durably(i % RIG_LOGS, 1000);
    check_power_cut_loses_nothing();
}
END_TEST

/* ---- whose entries count ---- */

START_TEST(j_life_truncated_records_do_not_come_back)
{
    start_and_fill();
    CHECK(rig_truncate(rig, 0, 2) && rig_truncate(rig, 1, 1));
    append_durably(1, RIG_APPEND_MAX);
    check_power_cut_loses_nothing();
}
END_TEST

/* _i = 0: a topic of the same name. 1: the same topic, whose replica was moved away and back. The journal is put back as it was before the
 * deletion, which causes a sweep. */
START_TEST(j_life_a_new_log_gets_nothing_of_a_deleted_one)
{
    start_and_fill();
    struct buf *journal = rig_read_file(rig, RIG_JOURNAL);
    CHECK(rig_recreate(rig, 0, _i ? BENCH_TOPIC_ID : (struct uuid){{9}}));
    append_durably(0, 500);
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    put_back(RIG_JOURNAL, journal);
    check_start_is_whole();
    CHECK_EQ(plog_end(log_of(0)), 1);
}
END_TEST

static struct log_dir_meta read_meta(void)
{
    struct log_dir_meta meta;
    struct buf *text = rig_read_file(rig, RIG_META);
    CHECK(log_dir_meta_parse(&meta, buf_slice(text)));
    buf_unref(text);
    return meta;
}

static void write_meta(const struct log_dir_meta *meta)
{
    struct writer w;
    writer_init(&w, 256);
    log_dir_meta_write(meta, &w);
    put_back(RIG_META, writer_take(&w));
}

static void check_start_claims_nothing(void)
{
    CHECK(rig_start(rig));
    CHECK_EQ(rig->claims.directories[0].written_epoch, -1);
}

START_TEST(j_life_the_journal_of_another_directory_is_not_replayed)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    struct log_dir_meta meta = read_meta();
    meta.directory_id = (struct uuid){{7}};
    write_meta(&meta);
    check_start_claims_nothing();
    CHECK_EQ(plog_end(log_of(0)), 1);
}
END_TEST

START_TEST(j_lost_a_journal_of_an_earlier_start_proves_nothing)
{
    start_and_fill();
    struct buf *journal = rig_read_file(rig, RIG_JOURNAL);
    check_power_cut_loses_nothing();
    fill_logs();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    put_back(RIG_JOURNAL, journal);
    check_start_claims_nothing();
}
END_TEST

static void commit_names(const char *directory) { CHECK(env_commit_wait(rig->host.env, NULL, 0, &directory, 1) == ERR_OK); }

START_TEST(j_lost_a_missing_journal_proves_nothing)
{
    start_and_fill();
    CHECK(env_unlink(rig->host.env, RIG_JOURNAL) == ERR_OK);
    commit_names(BENCH_DIR);
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_start_claims_nothing();
}
END_TEST

START_TEST(j_lost_a_rotten_frame_before_a_good_one_is_no_torn_end)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    CHECK(sim_disk_flip_bit(rig->host.node, RIG_JOURNAL, ENV_BLOCK + 200, 3));
    check_start_claims_nothing();
}
END_TEST

/* Without `_i` the last frame is whole. */
START_TEST(a_bad_last_frame_is_reported)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    struct buf *journal = rig_read_file(rig, RIG_JOURNAL);
    size_t last = 0;
    for (size_t at = 0; at < journal->size; at += ENV_BLOCK)
        if (memcmp(journal->data + at, "SKJ1", 4) == 0) last = at;
    buf_unref(journal);
    if (_i) CHECK(sim_disk_flip_bit(rig->host.node, RIG_JOURNAL, (int64_t)last + 200, 3));
    CHECK(rig_start(rig));
    CHECK_EQ((int)marks("recovery skipped the last frame of a journal"), _i);
}
END_TEST

START_TEST(j_lost_an_older_log_is_completed_if_the_journal_reaches_back)
{
    start_and_fill();
    struct buf *older = rig_read_file(rig, RIG_SEGMENT(0));
    append_durably(0, 100);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    put_back(RIG_SEGMENT(0), older);
    check_start_is_whole();
}
END_TEST

/* _i = 0: a large append is missing between the two. 1: the copy is from before a truncation. 2: from before the journal. */
START_TEST(j_lost_an_older_log_that_the_journal_does_not_continue_is_damaged)
{
    start_and_fill();
    struct buf *older = rig_read_file(rig, RIG_SEGMENT(0));
    if (_i == 0) append_durably(0, RIG_APPEND_MAX);
    if (_i == 1) CHECK(rig_truncate(rig, 0, 1));
    append_durably(0, 100);
    if (_i == 1)
        CHECK(env_rename(rig->host.env, BENCH_DIR "/topic-0/journal-generation-4", BENCH_DIR "/topic-0/journal-generation-1") == ERR_OK);
    if (_i == 2) CHECK(env_unlink(rig->host.env, BENCH_DIR "/topic-0/journal-generation-1") == ERR_OK);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    rig_write_file(rig, RIG_SEGMENT(0), older);
    CHECK(rig_start(rig) && rig->claims.damaged_count == 1 && rig->claims.damaged[0].partition == 0);
    struct buf *now = rig_read_file(rig, RIG_SEGMENT(0));
    CHECK(slice_equal(buf_slice(now), buf_slice(older)));
    buf_unref(now);
    buf_unref(older);
}
END_TEST

static void find_set_aside(void *path, const char *name, bool is_directory)
{
    if (is_directory && strstr(name, "-stray")) (void)snprintf(path, PATH_BYTES_MAX, BENCH_DIR "/%s/00000000000000000004.log", name);
}

/* The large append is lost with the file. Only the journal has the two after it, and the start overwrites the journal. */
START_TEST(j_lost_entries_that_do_not_continue_their_log_are_set_aside)
{
    char path[PATH_BYTES_MAX] = "";
    start_and_fill();
    struct buf *older = rig_read_file(rig, RIG_SEGMENT(0));
    append_durably(0, RIG_APPEND_MAX);
    struct buf *before = rig_read_file(rig, RIG_SEGMENT(0));
    append_durably(0, 100);
    append_durably(0, 200);
    struct buf *whole = rig_read_file(rig, RIG_SEGMENT(0));
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    put_back(RIG_SEGMENT(0), older);
    CHECK(rig_start(rig) && env_list(rig->host.env, BENCH_DIR, find_set_aside, path) == ERR_OK && path[0] != '\0');
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    struct buf *aside = rig_read_file(rig, path);
    CHECK(slice_equal(buf_slice(aside), slice_make(whole->data + before->size, whole->size - before->size)));
    buf_unref(aside);
    buf_unref(whole);
    buf_unref(before);
}
END_TEST

START_TEST(j_lost_damage_is_not_forgotten_by_a_start_that_never_registers)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    sim_disk_write(rig->host.node, RIG_SEGMENT(0), "", 0);
    sim_node_start(rig->host.node);
    rig->disks = disks_create(rig->host.env, &rig->options);
    CHECK(disks_recover(rig->disks, rig->reason, sizeof rig->reason) == ERR_OK && disks_claims(rig->disks).damaged_count == 1);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    check_start_claims_nothing();
}
END_TEST

START_TEST(j_lost_a_journal_that_was_cut_short_proves_nothing)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    struct buf *journal = rig_read_file(rig, RIG_JOURNAL);
    CHECK_EQ((long long)journal->size, rig->options.journal_bytes);
    journal->size = 2 * ENV_BLOCK;
    put_back(RIG_JOURNAL, journal);
    check_start_claims_nothing();
}
END_TEST

/* ---- the way back ---- */

static bool has_released_epoch(void)
{
    static const char key[] = "skiff.broker.epoch=";
    struct buf *text = rig_read_file(rig, RIG_META);
    bool has = memmem(text->data, text->size, key, sizeof key - 1) != NULL;
    buf_unref(text);
    return has;
}

START_TEST(j_back_a_released_node_finds_its_epoch_only_when_the_files_lack_nothing)
{
    start_and_fill();
    CHECK(!has_released_epoch() && rig_stop_clean(rig));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    CHECK(has_released_epoch());
    sim_disk_write(rig->host.node, RIG_JOURNAL, "", 0);
    check_start_is_whole();
}
END_TEST

START_TEST(j_back_the_journal_is_void_once_a_released_node_has_run)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    struct log_dir_meta meta = read_meta();
    meta.journal_id = UUID_ZERO;
    write_meta(&meta);
    CHECK(rig_start(rig));
    CHECK_EQ(plog_end(log_of(0)), 1);
}
END_TEST

/* ---- disks that fail ---- */

START_TEST(a_frame_that_fails_takes_the_directory_offline)
{
    start_and_fill();
    rig_append(rig, 0, 100);
    if (_i == 0) sim_disk_fail_writes(rig->host.node, 1);
    if (_i == 1) sim_disk_fail_commits(rig->host.node, 1);
    CHECK(!rig_settle(rig) && strstr(rig->reason, "a write to the journal"));
    CHECK_EQ(rig->logs[0].durable, 3);
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(a_frame_that_stalls_counts_when_it_is_written)
{
    start_and_fill();
    rig_append(rig, 0, 100);
    sim_disk_stall_commits(rig->host.node, sim_now_us(rig->sim) + 20 * SIM_SECOND);
    CHECK(rig_pass(rig, 11 * SIM_SECOND) && disk_log_is_stalled(rig->logs[0].disk));
    CHECK_EQ(rig->logs[0].durable, 3);
    CHECK(rig_pass(rig, 10 * SIM_SECOND) && !disk_log_is_stalled(rig->logs[0].disk));
    CHECK_EQ(rig->logs[0].durable, 4);
    check_power_cut_loses_nothing();
}
END_TEST

/* The seventh frame fills half of the ring, so its end begins a sweep. That round is under way afterwards, and will fail. */
static void fail_next_write_back(void)
{
    start_and_fill();
    for (int i = 0; i < 3; i++) append_durably(0, 100);
    rig_append(rig, 0, 100);
    CHECK(rig_pass(rig, RIG_TURN_US));
    sim_disk_fail_commits(rig->host.node, 1);
    CHECK(rig_settle(rig));
}

START_TEST(j_repair_a_failed_write_back_is_repaired_from_the_journal)
{
    fail_next_write_back();
    for (int i = 0; i < _i; i++) {
        rig_append(rig, i % RIG_LOGS, 200);
        CHECK(rig_pass(rig, 60));
    }
    CHECK(rig_pass(rig, SWEEP_US) && marks("a failed write-back was repaired") == 1);
    check_power_cut_loses_nothing();
    CHECK(marks("log: the journal had records that a file lacked") == 0);
}
END_TEST

/* After kill -9 the page cache still shows the records that the medium lacks. */
START_TEST(j_repair_if_that_is_not_possible_the_next_start_repairs)
{
    fail_next_write_back();
    if (_i == 0) sim_disk_fail_commits(rig->host.node, 1);
    if (_i == 1) sim_disk_fail_reads(rig->host.node, 1);
    if (_i == 2) rig_append(rig, 1, RIG_APPEND_MAX); /* of which there is no copy */
    CHECK(!rig_pass(rig, SIM_SECOND) && strstr(rig->reason, "a flush failed"));
    sim_node_crash(rig->host.node, SIM_CRASH_PROCESS);
    check_start_is_whole();
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(j_repair_an_offline_directory_lets_go_of_its_logs_and_keeps_their_entries)
{
    start_and_fill();
    sim_disk_fail_commits(rig->host.node, 1);
    CHECK(!rig_truncate(rig, 0, 2) && !rig_pass(rig, SIM_SECOND));
    CHECK(!disk_log_is_truncating(rig->logs[0].disk) && !plog_is_journaled(log_of(0)) && !plog_is_journaled(log_of(1)));
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(no_log_is_attached_when_setting_a_stray_aside_fails_in_the_last_directory)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    sim_node_start(rig->host.node);
    rig->disks = disks_create(rig->host.env, &rig->options);
    CHECK(disks_recover(rig->disks, rig->reason, sizeof rig->reason) == ERR_OK);
    sim_disk_fail_commits(rig->host.node, 1);
    CHECK(!disks_may_attach(rig->disks, "topic", 0, (struct uuid){{9}}) && strstr(rig->reason, "setting a stray log aside"));
}
END_TEST

START_TEST(a_journal_that_cannot_be_read_stops_the_start)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    sim_node_start(rig->host.node);
    rig->disks = disks_create(rig->host.env, &rig->options);
    CHECK(env_rename(rig->host.env, RIG_JOURNAL, RIG_JOURNAL ".away") == ERR_OK && env_mkdir(rig->host.env, RIG_JOURNAL) == ERR_OK);
    CHECK(disks_recover(rig->disks, rig->reason, sizeof rig->reason) != ERR_OK && strstr(rig->reason, JOURNAL_FILE " cannot be read"));
}
END_TEST

/* ---- disks that are full ---- */

START_TEST(the_journal_has_its_space_from_the_start)
{
    start_and_fill();
    CHECK(sim_disk_used(rig->host.node) > rig->options.journal_bytes);
    rig_append(rig, 0, 100);
    sim_disk_set_capacity(rig->host.node, sim_disk_used(rig->host.node));
    CHECK(rig_settle(rig) && plog_is_journaled(log_of(0)));
}
END_TEST

START_TEST(a_frame_without_space_leaves_the_directory_online_and_is_written_later)
{
    start_and_fill();
    rig_append(rig, 0, 100);
    sim_disk_copy_on_write(rig->host.node, true);
    sim_disk_set_capacity(rig->host.node, sim_disk_used(rig->host.node));
    CHECK(rig_settle(rig) && disks_is_any_online(rig->disks) && marks("a frame of a journal found no space") == 1);
    CHECK(plog_flushed_end(log_of(0)) == plog_end(log_of(0)));
    sim_disk_set_capacity(rig->host.node, INT32_MAX);
    if (_i > 0) append_durably(1, 100);
    if (_i > 1) {
        sim_run_for(rig->sim, 2 * SWEEP_US);
        append_durably(0, 100);
        CHECK(plog_is_journaled(log_of(0)));
    }
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(without_space_for_a_journal_the_files_are_flushed)
{
    sim_disk_set_capacity(rig->host.node, rig->options.journal_bytes / 2);
    CHECK(rig_start(rig) && !has_journal_file() && has_released_epoch());
    for (int i = 0; i < 3; i++) append_durably(0, 100);
    check_power_cut_loses_nothing();
}
END_TEST

START_TEST(without_space_for_the_replay_the_start_says_so_and_loses_nothing)
{
    start_and_fill();
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    sim_disk_set_capacity(rig->host.node, sim_disk_used(rig->host.node) + 1500);
    CHECK(!rig_start(rig) && strstr(rig->reason, "no space to write them"));
    sim_disk_set_capacity(rig->host.node, INT32_MAX);
    check_power_cut_loses_nothing();
}
END_TEST

#define REPAIR_EVENTS 10

START_TEST(j_repair_a_power_cut_at_any_step_of_it_loses_nothing)
{
    fail_next_write_back();
    for (int i = 0; i < _i; i++) CHECK(sim_step(rig->sim));
    CHECK(_i < REPAIR_EVENTS || marks("a failed write-back was repaired") == 1);
    check_power_cut_loses_nothing();
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(small_appends_of_a_turn_share_one_write),
        TEST(a_large_append_goes_past_the_journal),
        TEST(an_idle_directory_is_swept_and_then_writes_nothing),
        TEST(logs_beyond_the_limit_of_open_files_flush_their_own),
        TEST_LOOP(the_old_journal_is_replayed_whatever_the_new_size, 0, 3),
        TEST(j_life_truncated_records_do_not_come_back),
        TEST_LOOP(j_life_a_new_log_gets_nothing_of_a_deleted_one, 0, 2),
        TEST(j_life_the_journal_of_another_directory_is_not_replayed),
        TEST(j_lost_a_journal_of_an_earlier_start_proves_nothing),
        TEST(j_lost_a_missing_journal_proves_nothing),
        TEST(j_lost_a_rotten_frame_before_a_good_one_is_no_torn_end),
        TEST_LOOP(a_bad_last_frame_is_reported, 0, 2),
        TEST(j_lost_an_older_log_is_completed_if_the_journal_reaches_back),
        TEST_LOOP(j_lost_an_older_log_that_the_journal_does_not_continue_is_damaged, 0, 3),
        TEST(j_lost_entries_that_do_not_continue_their_log_are_set_aside),
        TEST(j_lost_damage_is_not_forgotten_by_a_start_that_never_registers),
        TEST(j_lost_a_journal_that_was_cut_short_proves_nothing),
        TEST(j_back_a_released_node_finds_its_epoch_only_when_the_files_lack_nothing),
        TEST(j_back_the_journal_is_void_once_a_released_node_has_run),
        TEST_LOOP(a_frame_that_fails_takes_the_directory_offline, 0, 2),
        TEST(a_frame_that_stalls_counts_when_it_is_written),
        TEST_LOOP(j_repair_a_failed_write_back_is_repaired_from_the_journal, 0, 8),
        TEST_LOOP(j_repair_if_that_is_not_possible_the_next_start_repairs, 0, 3),
        TEST(j_repair_an_offline_directory_lets_go_of_its_logs_and_keeps_their_entries),
        TEST(no_log_is_attached_when_setting_a_stray_aside_fails_in_the_last_directory),
        TEST(a_journal_that_cannot_be_read_stops_the_start),
        TEST(the_journal_has_its_space_from_the_start),
        TEST_LOOP(a_frame_without_space_leaves_the_directory_online_and_is_written_later, 0, 3),
        TEST(without_space_for_a_journal_the_files_are_flushed),
        TEST(without_space_for_the_replay_the_start_says_so_and_loses_nothing),
        TEST_LOOP(j_repair_a_power_cut_at_any_step_of_it_loses_nothing, 0, REPAIR_EVENTS + 1),
    };
    return check_main("journal", tests, COUNT_OF(tests), create_rig, destroy_rig);
}
