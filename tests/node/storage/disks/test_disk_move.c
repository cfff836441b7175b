/* D-MOVE, D-HOME: a log moves between two directories and back while it is written, and something fails at each step of that. */
#include "tests/node/fixture/directory.h"

#include "tests/support/suite.h"

static const char *const BOTH[] = {BENCH_DIR, "/other"};

static struct rig *start_two_dirs(uint64_t seed)
{
    struct rig *rig = rig_create(seed);
    rig->options.paths = BOTH;
    rig->options.path_count = 2;
    rig->config.segment_bytes = 1500;
    CHECK(rig_start(rig));
    return rig;
}

static struct log_dir *dir_number(const struct rig *rig, int dir) { return disks_find_dir(rig->disks, slice_str(BOTH[dir])); }
static bool is_frozen(const struct rig *rig) { return plog_is_frozen(rig->logs[0].bench.log); }
static bool is_moving(const struct rig *rig) { return disk_log_future(rig->logs[0].disk).dir || is_frozen(rig); }

static void fill_first_log(struct rig *rig, int records)
{
    for (int i = 0; i < records; i++) rig_append(rig, 0, 500);
    CHECK(rig_settle(rig) && rig_pass(rig, 6 * SIM_SECOND));
}

struct name_count {
    const char *part;
    int count;
};

static void count_name(void *context, const char *name, bool is_directory)
{
    struct name_count *names = context;
    names->count += is_directory && strstr(name, names->part);
}

/* Also counts copies, and logs that were set aside. */
static int count_directories(const struct rig *rig, const char *part)
{
    struct name_count names = {part, 0};
    for (int i = 0; i < 2; i++) CHECK_EQ(env_list(rig->host.env, BOTH[i], count_name, &names), ERR_OK);
    return names.count;
}

/* Returns false when the process has died, or the log is offline. */
static bool write_a_while(struct rig *rig, int64_t us)
{
    const struct rig_log *log = &rig->logs[0];
    if (!rig_pass(rig, us) || log->is_stranded || !log_dir_is_online(disk_log_dir(log->disk))) return false;
    if (!is_frozen(rig)) rig_append(rig, 0, 150);
    return rig_pass(rig, 1);
}

static bool move_under_load(struct rig *rig, int dir)
{
    if (disk_log_move(rig->logs[0].disk, dir_number(rig, dir)) != ERR_OK) return false;
    for (int turns = 0, after = 0; after < 2; after += !is_moving(rig)) {
        CHECK(turns++ < 1000);
        if (!write_a_while(rig, 1500)) return false;
    }
    return true;
}

static bool move_there_and_back(struct rig *rig) { return move_under_load(rig, 1) && move_under_load(rig, 0); }

static void check_one_whole_log(struct rig *rig)
{
    CHECK(rig_start(rig));
    /* A log that was never flushed may have lost its topic id. */
    int strays = rig->logs[0].durable == 0 && sim_mark_count(rig->sim, "a stray log was set aside") > 0;
    CHECK(rig->claims.lost_count == 0);
    rig_check_recovered(rig);
    CHECK(rig_pass(rig, SIM_SECOND) && !is_moving(rig));
    fill_first_log(rig, 1);
    bench_check_all(&rig->logs[0].bench);
    CHECK_EQ(count_directories(rig, BENCH_NAME), 1 + strays);
}

/* The other directory is lost. This one may vouch for the log only if it has all of it. */
static void check_claim_of_dir(struct rig *rig, int dir)
{
    rig->options.paths = &BOTH[dir];
    rig->options.path_count = 1;
    CHECK(rig_start(rig));
    const struct directory_claims *claims = &rig->claims.directories[0];
    for (size_t i = 0; i < claims->held_count; i++)
        if (claims->held[i].partition == 0) rig_check_recovered(rig);
}

static void check_after_fault(struct rig *rig, int variant)
{
    if (variant < 2)
        check_claim_of_dir(rig, variant);
    else
        check_one_whole_log(rig);
    rig_destroy(rig);
}

/* The last two runs begin with a log that has no files yet. */
START_TEST(a_power_cut_at_any_file_operation_leaves_one_whole_log)
{
    static const enum sim_disk_outcome outcomes[] = {SIM_DISK_DROP_ALL, SIM_DISK_KEEP_ALL, SIM_DISK_KEEP_ALL, SIM_DISK_DROP_ALL,
                                                     SIM_DISK_RANDOM,   SIM_DISK_DROP_ALL, SIM_DISK_RANDOM};
    static const int variants[] = {0, 1, 2, 2, 2, 0, 2};
    bool is_through = false;
    for (uint64_t operation = 1; !is_through; operation++) {
        struct rig *rig = start_two_dirs((uint64_t)_i + 1);
        fill_first_log(rig, _i < 5 ? 3 : 0);
        sim_disk_set_outcome(rig->host.node, outcomes[_i]);
        sim_disk_crash_at(rig->host.node, sim_disk_operations(rig->host.node) + operation);
        is_through = move_there_and_back(rig);
        CHECK(!is_through || sim_mark_count(rig->sim, "a log moved to another directory") == 2);
        sim_disk_crash_at(rig->host.node, 0);
        rig_cut_power(rig, outcomes[_i]);
        check_after_fault(rig, variants[_i]);
    }
}
END_TEST

/* Begins a move and runs so many events of it. Returns false if it is over by then. */
static bool move_for(struct rig *rig, int events)
{
    fill_first_log(rig, 3);
    rig_append(rig, 0, 10);
    CHECK_EQ(disk_log_move(rig->logs[0].disk, dir_number(rig, 1)), ERR_OK);
    for (int i = 0; i < events; i++) CHECK(sim_step(rig->sim));
    return is_moving(rig);
}

START_TEST(a_failed_flush_at_any_moment_loses_nothing)
{
    int stranded = 0;
    bool is_under_way = true;
    for (int events = 0; is_under_way; events++) {
        struct rig *rig = start_two_dirs(1);
        is_under_way = move_for(rig, events);
        sim_disk_fail_commits(rig->host.node, 1);
        for (int i = 0; i < 3 && write_a_while(rig, 50 * SIM_MS); i++) continue;
        stranded += rig->logs[0].is_stranded;
        rig_cut_power(rig, _i == 0 ? SIM_DISK_DROP_ALL : SIM_DISK_KEEP_ALL);
        check_after_fault(rig, _i);
    }
    ck_assert_int_gt(stranded, 0);
}
END_TEST

static void kill_in_move(struct rig *rig)
{
    sim_node_crash(rig->host.node, SIM_CRASH_PROCESS);
    sim_run_for(rig->sim, SIM_MS);
    check_one_whole_log(rig);
    CHECK(disk_log_dir(rig->logs[0].disk) == dir_number(rig, 1));
}

static void stop_in_move(struct rig *rig)
{
    CHECK(rig_stop_clean(rig));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_one_whole_log(rig);
    CHECK(rig->claims.was_clean && disk_log_dir(rig->logs[0].disk) == dir_number(rig, 1));
}

static void cancel_in_move(struct rig *rig) { CHECK(move_under_load(rig, 0) && disk_log_dir(rig->logs[0].disk) == dir_number(rig, 0)); }

static void delete_in_move(struct rig *rig) { CHECK(rig_recreate(rig, 0, BENCH_TOPIC_ID)); }

/* The log grows beyond its old size again, with other bytes. */
static void truncate_in_move(struct rig *rig)
{
    if (!is_frozen(rig)) CHECK(rig_truncate(rig, 0, 1));
    for (int i = 0; i < 4 && !is_frozen(rig); i++) rig_append(rig, 0, 600);
}

static void retain_in_move(struct rig *rig) { rig_retain(rig, 0); }

static void fill_disk_in_move(struct rig *rig)
{
    sim_disk_set_capacity(rig->host.node, sim_disk_used(rig->host.node));
    CHECK(rig_pass(rig, 12 * SIM_SECOND) && !is_frozen(rig));
    sim_disk_set_capacity(rig->host.node, INT32_MAX);
}

/* The log start that the owner was told is durable must survive in whichever directory. */
static void raise_start_in_move(struct rig *rig)
{
    struct rig_log *log = &rig->logs[0];
    CHECK(plog_advance_start(log->bench.log, 1));
    log->bench.model.start = 1;
    disk_log_want_durable_start(log->disk);
    for (int i = 0; log->durable_start < 1 || disk_log_future(log->disk).dir; i++) CHECK(i < 1000 && sim_step(rig->sim));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_one_whole_log(rig);
    CHECK_EQ(plog_start(log->bench.log), 1);
}

static void (*const DISTURBANCES[])(struct rig *) = {kill_in_move,     stop_in_move,   cancel_in_move,    delete_in_move,
                                                     truncate_in_move, retain_in_move, fill_disk_in_move, raise_start_in_move};

START_TEST(a_move_may_be_disturbed_at_any_moment)
{
    bool is_under_way = true;
    for (int events = 0; is_under_way; events++) {
        struct rig *rig = start_two_dirs(2);
        is_under_way = move_for(rig, events);
        DISTURBANCES[_i](rig);
        CHECK(rig_pass(rig, 3 * SIM_SECOND) && !is_moving(rig));
        fill_first_log(rig, 1);
        CHECK_THAT(!rig->reason[0], "%s", rig->reason);
        CHECK_EQ(count_directories(rig, BENCH_NAME), 1);
        rig_cut_power(rig, SIM_DISK_RANDOM);
        check_one_whole_log(rig);
        rig_destroy(rig);
    }
}
END_TEST

START_TEST(a_large_segment_is_copied_and_committed_in_parts)
{
    struct rig *rig = start_two_dirs(6);
    rig->config.segment_bytes = 1 << 30;
    plog_configure(rig->logs[0].bench.log, &rig->config);
    struct batch_wish wish = {.records = 100, .value_bytes = 2000, .timestamp_ms = 1};
    for (int i = 0; i < 90; i++) CHECK(bench_append(&rig->logs[0].bench, &wish) == PLOG_APPENDED);
    CHECK(rig_settle(rig) && move_under_load(rig, 1) && disk_log_dir(rig->logs[0].disk) == dir_number(rig, 1));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_one_whole_log(rig);
    rig_destroy(rig);
}
END_TEST

/* Both directories then have a log of that name, and the same broker epoch. */
START_TEST(a_topic_that_is_made_again_while_its_directory_is_offline_keeps_its_new_log)
{
    struct rig *rig = start_two_dirs(3);
    fill_first_log(rig, 3);
    disk_log_on_error(rig->logs[0].disk, "a test", ERR_IO);
    disk_log_release(rig->logs[0].disk);
    rig->logs[0].topic_id.bytes[0]++;
    rig->logs[0].disk = disks_attach(rig->disks, "topic", 0, rig->logs[0].topic_id, &rig->config, &rig->logs[0]);
    (void)disk_log_use(rig->logs[0].disk, "topic", &rig->config);
    CHECK(rig_recreate(rig, 0, rig->logs[0].topic_id));
    fill_first_log(rig, 2);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    CHECK(rig_start(rig));
    rig_check_recovered(rig);
    CHECK_EQ(count_directories(rig, "-stray"), 1);
    rig_destroy(rig);
}
END_TEST

START_TEST(a_replica_that_a_failed_directory_may_still_show_is_made_in_no_other)
{
    struct rig *rig = start_two_dirs(4);
    fill_first_log(rig, 3);
    disk_log_on_error(rig->logs[0].disk, "a test", ERR_IO);
    CHECK(rig_recreate(rig, 0, BENCH_TOPIC_ID));
    CHECK(!log_dir_is_online(disk_log_dir(rig->logs[0].disk)));
    rig_destroy(rig);
}
END_TEST

START_TEST(a_directory_that_fails_during_recovery_keeps_its_logs_for_a_later_start)
{
    struct rig *rig = start_two_dirs(5);
    fill_first_log(rig, 3);
    rig_append(rig, 0, 10);
    CHECK(rig_settle(rig));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    (_i ? sim_disk_fail_writes : sim_disk_fail_reads)(rig->host.node, 1);
    CHECK(rig_start(rig) && rig->claims.has_offline && rig->claims.directory_count == 1);
    CHECK(!rig_stop_clean(rig));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_one_whole_log(rig);
    CHECK(!rig->claims.directories[0].was_clean && rig->claims.directories[1].was_clean);
    rig_destroy(rig);
}
END_TEST

/* ---- faults of one directory ---- */

static struct {
    struct env_ops real, ops;
    const char *prefix;
    enum err err;
} fault;

static bool is_faulty_path(const char *path) { return fault.err != ERR_OK && strncmp(path, fault.prefix, strlen(fault.prefix)) == 0; }

static enum err open_with_fault(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    bool is_hit = is_faulty_path(path) && (fault.err != ERR_NO_SPACE || (flags & ENV_OPEN_CREATE));
    return is_hit ? fault.err : fault.real.open(env, path, flags, out);
}

static enum err rename_with_fault(struct env *env, const char *from, const char *to)
{
    return is_faulty_path(to) && fault.err == ERR_IO ? ERR_IO : fault.real.rename(env, from, to);
}

/* Paths that begin with `prefix` get this error, also in later processes. */
static void set_path_fault(struct rig *rig, const char *prefix, enum err err)
{
    fault.real = fault.ops = *rig->host.env->ops;
    fault.ops.open = open_with_fault;
    fault.ops.rename = rename_with_fault;
    fault.prefix = prefix;
    fault.err = err;
    rig->host.env->ops = rig->ops = &fault.ops;
}

#define COPIED_SEGMENT "/other/topic-0/00000000000000000000.log"

static bool has_rig_file(const struct rig *rig, const char *path) { return sim_disk_read(rig->host.node, path, NULL, 0, &(size_t){0}); }

/* Runs a move up to its first or second rename. */
static struct rig *move_until_renamed(bool has_left)
{
    struct rig *rig = start_two_dirs(6);
    CHECK(move_for(rig, 0));
    for (int i = 0; !has_rig_file(rig, COPIED_SEGMENT) || (has_left && has_rig_file(rig, RIG_SEGMENT(0))); i++)
        CHECK(i < 1000 && sim_step(rig->sim));
    return rig;
}

START_TEST(the_original_is_kept_if_its_copy_does_not_recover)
{
    struct rig *rig = move_until_renamed(_i % 2 == 1);
    if (_i >= 2) set_path_fault(rig, COPIED_SEGMENT, ERR_IO);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    /* 0: a closed segment, which becomes suspect. 1: the open one, at which the log is cut. */
    if (_i < 2) sim_disk_write(rig->host.node, _i == 0 ? COPIED_SEGMENT : "/other/topic-0/00000000000000000002.log", "", 0);
    CHECK(rig_recover(rig) && (_i < 2 ? rig->claims.damaged_count == (size_t)_i : rig->claims.has_offline));
    CHECK_EQ(count_directories(rig, "-stray"), 1);
    rig_destroy(rig);
}
END_TEST

START_TEST(a_deleted_original_is_kept_while_the_target_is_unread)
{
    struct rig *rig = move_until_renamed(true);
    set_path_fault(rig, "/other", ERR_IO);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    CHECK(rig_recover(rig) && rig->claims.has_offline);
    CHECK_EQ(count_directories(rig, "-delete"), 1);
    fault.err = ERR_OK;
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    check_one_whole_log(rig);
    rig_destroy(rig);
}
END_TEST

START_TEST(a_source_that_cannot_give_up_its_original_stays_unread)
{
    struct rig *rig = move_until_renamed(false);
    set_path_fault(rig, BENCH_DIR "/topic-0.", ERR_IO);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    CHECK(rig_start(rig) && !log_dir_is_online(dir_number(rig, 0)) && disk_log_dir(rig->logs[0].disk) == dir_number(rig, 1));
    rig_check_recovered(rig);
    rig_destroy(rig);
}
END_TEST

/* The second log is unused, so it could move only with a new inventory. */
START_TEST(a_move_out_of_a_directory_without_a_free_byte_ends)
{
    struct rig *rig = start_two_dirs(7);
    fill_first_log(rig, _i == 0 ? 3 : 0);
    set_path_fault(rig, BENCH_DIR, ERR_NO_SPACE);
    CHECK_EQ(disk_log_move(rig->logs[0].disk, dir_number(rig, 1)), ERR_OK);
    CHECK(rig_pass(rig, SIM_SECOND) && !is_moving(rig) && disk_log_dir(rig->logs[0].disk) == dir_number(rig, _i == 0));
    CHECK(has_rig_file(rig, BENCH_DIR "/reserved-space")); /* checkpoints get only half of it */
    CHECK(_i == 0 || disks_may_attach(rig->disks, "new", 9, BENCH_TOPIC_ID));
    rig_destroy(rig);
}
END_TEST

START_TEST(an_outdated_inventory_gets_no_new_epoch_and_is_not_removed)
{
    struct rig *rig = move_until_renamed(false);
    set_path_fault(rig, BENCH_DIR "/skiff.inventory", ERR_NO_SPACE);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    CHECK(rig_recover(rig));
    rig_write_epoch(rig);
    CHECK(rig_pass(rig, 7 * SIM_SECOND) && !rig->has_epoch && has_rig_file(rig, BENCH_DIR "/skiff.inventory"));
    fault.err = ERR_OK;
    CHECK(rig_pass(rig, 7 * SIM_SECOND) && rig->has_epoch);
    rig_destroy(rig);
}
END_TEST

START_TEST(checkpoints_wait_for_a_free_descriptor)
{
    const char *path = BENCH_DIR "/recovery-point-offset-checkpoint";
    struct rig *rig = start_two_dirs(8);
    set_path_fault(rig, path, ERR_LIMIT);
    fill_first_log(rig, 1);
    CHECK(rig_pass(rig, 70 * SIM_SECOND) && !rig->reason[0] && !has_rig_file(rig, path));
    fault.err = ERR_OK;
    CHECK(rig_pass(rig, 70 * SIM_SECOND) && !rig->reason[0] && has_rig_file(rig, path));
    rig_destroy(rig);
}
END_TEST

START_TEST(epochs_wait_for_a_free_descriptor)
{
    const char *path = BENCH_DIR "/topic-0/leader-epoch-checkpoint";
    struct rig *rig = start_two_dirs(8);
    set_path_fault(rig, path, ERR_LIMIT);
    fill_first_log(rig, 1);
    CHECK(!has_rig_file(rig, path));
    fault.err = ERR_OK;
    CHECK(rig_pass(rig, 6 * SIM_SECOND) && !rig->reason[0] && has_rig_file(rig, path));
    rig_destroy(rig);
}
END_TEST

static enum err open_from_reserve(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    enum err err = fault.real.open(env, path, flags, out);
    if (!err) (*out)->is_from_reserve = true;
    return err;
}

START_TEST(epochs_leave_the_last_descriptors_to_appends)
{
    const char *first = BENCH_DIR "/topic-0/leader-epoch-checkpoint", *second = BENCH_DIR "/topic-1/leader-epoch-checkpoint";
    struct rig *rig = rig_create(8);
    CHECK(rig_start(rig));
    set_path_fault(rig, "", ERR_OK);
    fault.ops.open = open_from_reserve;
    rig_append(rig, 1, 500);
    fill_first_log(rig, 1);
    CHECK(has_rig_file(rig, first) != has_rig_file(rig, second));
    CHECK(rig_pass(rig, 6 * SIM_SECOND) && has_rig_file(rig, first) && has_rig_file(rig, second));
    rig_destroy(rig);
}
END_TEST

/* ---- starts that never register ---- */

START_TEST(damage_that_no_controller_has_heard_of_outlives_the_process)
{
    struct rig *rig = start_two_dirs(9);
    fill_first_log(rig, 1);
    CHECK(rig_stop_clean(rig));
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    sim_disk_write(rig->host.node, RIG_SEGMENT(0), "", 0);
    CHECK(rig_recover(rig) && rig->claims.damaged_count == 1 && rig_pass(rig, 6 * SIM_SECOND));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    CHECK(rig_recover(rig));
    CHECK_EQ(rig->claims.directories[0].written_epoch, -1);
    CHECK_EQ(rig->claims.directories[1].written_epoch, rig->broker_epoch);
    rig_destroy(rig);
}
END_TEST

START_TEST(a_refused_start_leaves_the_marks_as_it_found_them)
{
    struct rig *rig = start_two_dirs(10);
    fill_first_log(rig, 3);
    CHECK(_i == 0 || rig_stop_clean(rig));
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    CHECK(rig_recover(rig));
    disks_put_marks_back(rig->disks);
    rig_cut_power(rig, SIM_DISK_DROP_ALL);
    check_one_whole_log(rig);
    CHECK_EQ(rig->claims.was_clean, _i);
    rig_destroy(rig);
}
END_TEST

/* Before the switch the move is given up. During it the log gives way to other replicas, until the disk is back. */
START_TEST(a_stalled_disk_leaves_no_log_frozen_unnoticed)
{
    int stalled = 0, given_up = 0;
    bool is_under_way = true;
    for (int events = 0; is_under_way; events++) {
        struct rig *rig = start_two_dirs(1);
        const struct rig_log *log = &rig->logs[0];
        is_under_way = move_for(rig, events);
        bool was_frozen = is_frozen(rig);
        sim_disk_stall_commits(rig->host.node, sim_now_us(rig->sim) + 11 * SIM_SECOND);
        sim_run_for(rig->sim, 10500 * SIM_MS);
        CHECK(disk_log_is_stalled(log->disk) || !is_frozen(rig));
        stalled += is_frozen(rig);
        given_up += was_frozen && !is_frozen(rig) && disk_log_dir(log->disk) == dir_number(rig, 0);
        sim_run_for(rig->sim, SIM_SECOND);
        CHECK(!log->is_stranded && log_dir_is_online(disk_log_dir(log->disk)) && !disk_log_is_stalled(log->disk));
        rig_cut_power(rig, SIM_DISK_RANDOM);
        check_after_fault(rig, _i);
    }
    CHECK(stalled > 0 && given_up > 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_power_cut_at_any_file_operation_leaves_one_whole_log, 0, 7),
        TEST_LOOP(a_failed_flush_at_any_moment_loses_nothing, 0, 3),
        TEST_LOOP(a_move_may_be_disturbed_at_any_moment, 0, COUNT_OF(DISTURBANCES)),
        TEST(a_large_segment_is_copied_and_committed_in_parts),
        TEST(a_topic_that_is_made_again_while_its_directory_is_offline_keeps_its_new_log),
        TEST(a_replica_that_a_failed_directory_may_still_show_is_made_in_no_other),
        TEST_LOOP(a_directory_that_fails_during_recovery_keeps_its_logs_for_a_later_start, 0, 2),
        TEST_LOOP(the_original_is_kept_if_its_copy_does_not_recover, 0, 4),
        TEST(a_deleted_original_is_kept_while_the_target_is_unread),
        TEST(a_source_that_cannot_give_up_its_original_stays_unread),
        TEST_LOOP(a_move_out_of_a_directory_without_a_free_byte_ends, 0, 2),
        TEST(an_outdated_inventory_gets_no_new_epoch_and_is_not_removed),
        TEST(checkpoints_wait_for_a_free_descriptor),
        TEST(epochs_wait_for_a_free_descriptor),
        TEST(epochs_leave_the_last_descriptors_to_appends),
        TEST(damage_that_no_controller_has_heard_of_outlives_the_process),
        TEST_LOOP(a_refused_start_leaves_the_marks_as_it_found_them, 0, 2),
        TEST_LOOP(a_stalled_disk_leaves_no_log_frozen_unnoticed, 0, 3),
    };
    return check_main("disk_move", tests, COUNT_OF(tests), NULL, NULL);
}
