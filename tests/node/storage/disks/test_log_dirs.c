/* Whole nodes with two log directories: what a failed or lost one costs (D-CLAIM), and AlterReplicaLogDirs. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_internal.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_clean.h"
#include "common/hidden_name.h"
#include "tests/support/suite.h"

#define TWO_DIRS        "log.dirs=/data,/other\n"
#define RESOURCE_TOPIC  2
#define RESOURCE_BROKER 4
#define MOVE_RATE       "replica.alter.log.dirs.io.max.bytes.per.second"

static int16_t ask_move(struct fixture *f, const char *name, int32_t partition, const char *path)
{
    struct alter_replica_log_dirs_request_topics topic = {.name = slice_str(name), .partitions = &partition, .partitions_count = 1};
    struct alter_replica_log_dirs_request_dirs dir = {.path = slice_str(path), .topics = &topic, .topics_count = 1};
    struct alter_replica_log_dirs_request request = {.dirs = &dir, .dirs_count = 1};
    const struct alter_replica_log_dirs_response *response = fixture_ask(f, API_ALTER_REPLICA_LOG_DIRS, 2, &request);
    CHECK(response->results_count == 1 && response->results->partitions->partition_index == partition);
    return response->results->partitions->error_code;
}

/* Partition 0 as DescribeLogDirs shows it in that directory; the size is -1 if it does not. */
static struct describe_log_dirs_response_partitions described(struct fixture *f, const char *name, int dir)
{
    struct describe_log_dirs_request_topics topic = {.topic = slice_str(name), .partitions = &(int32_t){0}, .partitions_count = 1};
    struct describe_log_dirs_request request = {.topics = &topic, .topics_count = 1};
    const struct describe_log_dirs_response *response = fixture_ask(f, API_DESCRIBE_LOG_DIRS, 4, &request);
    if (response->results[dir].topics_count == 0) return (struct describe_log_dirs_response_partitions){.partition_size = -1};
    return *response->results[dir].topics->partitions;
}

static const struct replica *first_replica(const struct fixture *f, const char *name)
{
    return replica_find(first_replicas(f->broker), fixture_topic(f, 0, name)->id, 0);
}

static const char *dir_of(const struct fixture *f, const char *name) { return log_dir_path(first_replica(f, name)->dir); }

/* Node 0 leads it. */
static void create_in(struct fixture *f, const char *name, const char *path, int32_t replicas, int records)
{
    CHECK_EQ(ask_move(f, name, 0, path), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_create_topic_on(f, name, (int32_t[]){0, 1, 2}, replicas);
    fixture_fill(f, name, -1, records, fixture_batch("value"));
    ck_assert_str_eq(dir_of(f, name), path);
}

/* ---- directories that fail or are lost ---- */

static struct fixture *create_filled(const char *settings)
{
    struct fixture *f = fixture_create_nodes(settings, 3);
    create_in(f, "safe", "/data", 1, 5);
    create_in(f, "unused", "/data", 1, 0);
    create_in(f, "single", "/other", 1, 5);
    create_in(f, "triple", "/other", 3, 5);
    sim_run_for(f->sim, 6 * SIM_SECOND);
    return f;
}

static void restart_first(struct fixture *f)
{
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_start(f->nodes[0].host.node);
    CHECK(sim_wait(f->sim, fixture_is_active, f, 30 * SIM_SECOND));
    sim_run_for(f->sim, 6 * SIM_SECOND);
}

static void rename_on_first(struct fixture *f, const char *from, const char *to)
{
    CHECK_EQ(env_rename(f->nodes[0].host.env, from, to), ERR_OK);
}

/* As node 1 tells clients. */
static void expect_state(struct fixture *f, const char *name, int32_t in_sync, int32_t offline)
{
    struct metadata_request_topics topic = {.name = slice_str(name)};
    fixture_connect_to(f, 1);
    const struct metadata_response *response =
        fixture_ask(f, API_METADATA, 12, &(struct metadata_request){.topics = &topic, .topics_count = 1});
    const struct metadata_response_partitions *told = response->topics->partitions;
    CHECK_THAT(told->isr_nodes_count == in_sync && told->offline_replicas_count == offline && (told->leader_id >= 0) == (in_sync > 0),
               "%s: leader %d, %d in sync, %d offline", name, told->leader_id, told->isr_nodes_count, told->offline_replicas_count);
    fixture_connect(f);
}

static void expect_served(struct fixture *f, const char *name, int32_t in_sync, int64_t end)
{
    expect_state(f, name, in_sync, 0);
    CHECK_EQ(plog_end(first_replica(f, name)->log), end);
}

static void expect_other_offline(struct fixture *f)
{
    expect_served(f, "safe", 1, 5);
    expect_served(f, "unused", 1, 0);
    expect_state(f, "single", 0, 1);
    expect_state(f, "triple", 2, 1);
    CHECK_EQ(ask_move(f, "safe", 0, "/other"), KAFKA_KAFKA_STORAGE_ERROR);
    CHECK_EQ(ask_move(f, "single", 0, "/data"), KAFKA_KAFKA_STORAGE_ERROR);
}

static void block_other(struct fixture *f)
{
    rename_on_first(f, "/other", "/away");
    sim_disk_write(f->nodes[0].host.node, "/other", "", 0);
    restart_first(f);
}

static void unblock_other(struct fixture *f)
{
    rename_on_first(f, "/other", "/file");
    rename_on_first(f, "/away", "/other");
    restart_first(f);
}

START_TEST(a_directory_that_is_offline_over_restarts_comes_back_with_its_replicas)
{
    struct fixture *f = create_filled(TWO_DIRS);
    if (_i == 1) {
        disk_log_on_error(first_replica(f, "single")->disk, "a test", ERR_IO);
        sim_run_for(f->sim, SIM_SECOND);
        expect_other_offline(f);
    }
    block_other(f);
    expect_other_offline(f);
    create_in(f, "later", "/data", 1, 2);
    restart_first(f);
    expect_other_offline(f);
    unblock_other(f);
    expect_served(f, "single", 1, 5);
    expect_served(f, "triple", 3, 5);
    expect_served(f, "later", 1, 2);
    ck_assert_uint_eq(fixture_topic(f, 1, "single")->configs.count, fixture_topic(f, 1, "safe")->configs.count);
    fixture_end(f);
}
END_TEST

START_TEST(a_replica_that_is_too_new_for_the_inventory_is_not_lost)
{
    struct fixture *f = fixture_create_nodes(TWO_DIRS "replica.high.watermark.checkpoint.interval.ms=600000", 3);
    create_in(f, "new", "/other", 1, 0);
    disk_log_on_error(first_replica(f, "new")->disk, "a test", ERR_IO);
    sim_run_for(f->sim, SIM_SECOND);
    expect_state(f, "new", 0, 1);
    restart_first(f);
    expect_served(f, "new", 1, 0);
    fixture_end(f);
}
END_TEST

enum loss { EMPTIED, EMPTIED_UNFLUSHED, EMPTIED_AFTER_OFFLINE, TAKEN_OUT, LOGS_REMOVED, LOSS_COUNT };

START_TEST(lost_replicas_are_refilled_and_never_lead_empty)
{
    struct fixture *f = create_filled(_i == EMPTIED_UNFLUSHED ? TWO_DIRS "log.flush.policy=os" : TWO_DIRS);
    if (_i == EMPTIED_AFTER_OFFLINE) block_other(f);
    if (_i == TAKEN_OUT) f->settings = "";
    if (_i < TAKEN_OUT) rename_on_first(f, "/other", "/gone");
    if (_i == LOGS_REMOVED) rename_on_first(f, "/other/single-0", "/other/gone");
    if (_i == LOGS_REMOVED) rename_on_first(f, "/other/triple-0", "/other/gone_too");
    for (int i = 0; i < 2; i++) {
        restart_first(f);
        expect_served(f, "safe", 1, 5);
        expect_served(f, "unused", 1, 0);
        expect_served(f, "triple", 3, 5);
        expect_state(f, "single", 0, 0);
        ck_assert_str_eq(dir_of(f, "triple"), _i == TAKEN_OUT ? "/data" : "/other");
    }
    fixture_end(f);
}
END_TEST

static void note_stop(void *is_stopped, bool is_clean) { *(bool *)is_stopped = is_clean; }

static void close_broker(struct fixture *f, int32_t node)
{
    bool is_stopped = false;
    broker_node_stop(f->nodes[node].broker, 1000, note_stop, &is_stopped);
    CHECK(sim_wait(f->sim, is_true, &is_stopped, 10 * SIM_SECOND));
}

static void stop_in_order(struct fixture *f, int32_t node)
{
    close_broker(f, node);
    sim_node_exit(f->nodes[node].host.node);
}

/* The leader loses its records in a power cut, and is stopped once more while the controllers have no quorum. Its follower has them all. */
START_TEST(q_lost_a_clean_stop_before_the_registration_does_not_hide_a_power_cut)
{
    struct fixture *f = fixture_create_nodes("log.flush.policy=os", 3);
    fixture_create_topic_on(f, "t", (int32_t[]){0, 1}, 2);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, "t", "min.insync.replicas", 0, "2"), KAFKA_NONE);
    fixture_fill(f, "t", -1, 20, fixture_batch("value"));
    stop_in_order(f, 1);
    sim_disk_set_outcome(f->nodes[0].host.node, SIM_DISK_DROP_ALL);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_POWER);
    sim_net_partition(f->sim, 1, 6);
    sim_node_start(f->nodes[0].host.node);
    sim_run_for(f->sim, SIM_SECOND);
    stop_in_order(f, 0);
    sim_net_heal(f->sim);
    sim_node_start(f->nodes[0].host.node);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    sim_node_start(f->nodes[1].host.node);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    expect_served(f, "t", 2, 20);
    fixture_end(f);
}
END_TEST

#define EARLY_OPERATIONS 15 /* so many of a start's file operations include all that deal with what it finds */

/* The first start ends in that file operation, counted from 0. */
static void restart_first_twice(struct fixture *f, int operation)
{
    struct sim_node *node = f->nodes[0].host.node;
    sim_node_crash(node, SIM_CRASH_PROCESS);
    sim_disk_set_outcome(node, SIM_DISK_KEEP_ALL);
    sim_disk_crash_at(node, sim_disk_operations(node) + 1 + (uint64_t)operation);
    sim_node_start(node);
    sim_run_for(f->sim, SIM_SECOND);
    CHECK(!sim_node_is_running(node));
    restart_first(f);
}

/* Both directories have a log of the replica, and the same epoch. In the last run the one with the records has lost its journal. */
START_TEST(q_lost_a_directory_that_gives_up_its_epoch_does_not_let_a_second_log_win)
{
    struct fixture *f = fixture_create_nodes(TWO_DIRS, 3);
    struct sim_node *node = f->nodes[0].host.node;
    bool loses_journal = _i == EARLY_OPERATIONS;
    char id[128];
    size_t size = 0;
    create_in(f, "t", loses_journal ? "/other" : "/data", 1, 5);
    sim_run_for(f->sim, 6 * SIM_SECOND);
    CHECK(sim_disk_read(node, loses_journal ? "/other/t-0/partition.metadata" : "/data/t-0/partition.metadata", id, sizeof id, &size));
    CHECK_EQ(env_mkdir(f->nodes[0].host.env, loses_journal ? "/data/t-0" : "/other/t-0"), ERR_OK);
    sim_disk_write(node, loses_journal ? "/data/t-0/partition.metadata" : "/other/t-0/partition.metadata", id, size);
    if (loses_journal) {
        rename_on_first(f, "/other/skiff.journal", "/other/gone");
        restart_first(f);
    } else {
        restart_first_twice(f, _i);
    }
    expect_state(f, "t", 0, 0);
    fixture_end(f);
}
END_TEST

/* Only the mark of the clean stop shows that the directory has had checkpoints. */
START_TEST(q_lost_a_start_that_ends_early_does_not_hide_that_a_directory_was_cleared)
{
    struct fixture *f = fixture_create_nodes(TWO_DIRS, 3);
    create_in(f, "t", "/other", 1, 5);
    close_broker(f, 0);
    rename_on_first(f, "/other/t-0", "/other/gone");
    CHECK_EQ(env_unlink(f->nodes[0].host.env, "/other/" INVENTORY_FILE), ERR_OK);
    CHECK_EQ(env_unlink(f->nodes[0].host.env, "/other/" CHECKPOINT_RECOVERY_POINT), ERR_OK);
    CHECK_EQ(env_unlink(f->nodes[0].host.env, "/other/" CHECKPOINT_HIGH_WATERMARK), ERR_OK);
    restart_first_twice(f, _i);
    expect_state(f, "t", 0, 0);
    fixture_end(f);
}
END_TEST

START_TEST(a_directory_from_an_earlier_start_proves_nothing)
{
    struct fixture *f = create_filled(TWO_DIRS);
    char meta[512];
    size_t size = 0;
    CHECK(sim_disk_read(f->nodes[0].host.node, "/other/meta.properties", meta, sizeof meta - 1, &size));
    meta[size] = '\0';
    *strstr(meta, "skiff.journal.id") = '#'; /* so that only its epoch speaks against it */
    restart_first(f);
    sim_disk_write(f->nodes[0].host.node, "/other/meta.properties", meta, size);
    restart_first(f);
    expect_served(f, "safe", 1, 5);
    expect_state(f, "single", 0, 0);
    fixture_end(f);
}
END_TEST

START_TEST(without_an_inventory_only_a_directory_that_lacks_nothing_keeps_its_claims)
{
    struct fixture *f = create_filled(TWO_DIRS);
    bool is_log_gone = _i >= 2;
    const char *inventory = is_log_gone ? "/other/skiff.inventory" : "/data/skiff.inventory";
    sim_disk_write(f->nodes[0].host.node, inventory, "garbled", 7);
    if (_i % 2 == 1) CHECK_EQ(env_unlink(f->nodes[0].host.env, inventory), ERR_OK);
    if (is_log_gone) rename_on_first(f, "/other/single-0", "/other/gone");
    restart_first(f);
    expect_served(f, "safe", 1, 5);
    expect_served(f, "unused", 1, 0);
    expect_served(f, "triple", 3, 5);
    expect_state(f, "single", is_log_gone ? 0 : 1, 0);
    fixture_end(f);
}
END_TEST

static void move_until_file(struct fixture *f, const char *name, const char *path, bool is_there)
{
    CHECK_EQ(ask_move(f, name, 0, "/other"), 0);
    for (int i = 0; sim_disk_read(f->nodes[0].host.node, path, NULL, 0, &(size_t){0}) != is_there; i++)
        CHECK(i < 10000 && sim_step(f->sim));
}

START_TEST(a_replica_that_has_just_moved_to_an_unusable_directory_is_not_lost)
{
    struct fixture *f = create_filled(TWO_DIRS);
    move_until_file(f, "safe", "/data/safe-0/partition.metadata", false);
    block_other(f);
    expect_state(f, "safe", 0, 1);
    restart_first(f);
    expect_state(f, "safe", 0, 1);
    unblock_other(f);
    expect_served(f, "safe", 1, 5);
    fixture_end(f);
}
END_TEST

START_TEST(an_outdated_copy_does_not_win_while_the_current_one_is_offline)
{
    struct fixture *f = fixture_create_nodes("log.dirs=/data,/other,/old", 3);
    create_in(f, "t", "/old", 1, 5);
    move_until_file(f, "t", "/other/t-0/partition.metadata", true);
    f->settings = TWO_DIRS;
    restart_first(f);
    fixture_connect(f);
    fixture_fill(f, "t", -1, 2, fixture_batch("value"));
    f->settings = "log.dirs=/data,/other,/old";
    rename_on_first(f, "/other", "/away");
    sim_disk_write(f->nodes[0].host.node, "/other", "", 0);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_start(f->nodes[0].host.node);
    CHECK(!sim_wait(f->sim, fixture_is_active, f, 30 * SIM_SECOND));
    if (_i == 1) {
        rename_on_first(f, "/old/t-0", "/old/gone");
        restart_first(f);
        expect_state(f, "t", 0, 1);
    }
    unblock_other(f);
    expect_served(f, "t", 1, 7);
    fixture_end(f);
}
END_TEST

/* ---- AlterReplicaLogDirs ---- */

START_TEST(a_move_is_refused_with_kafkas_codes)
{
    struct fixture *f = fixture_create_nodes(TWO_DIRS, 2);
    char long_name[TOPIC_NAME_MAX] = "";
    memset(long_name, 'x', 214);
    create_in(f, "here", "/other", 1, 1);
    fixture_create_topic_on(f, "coming", (int32_t[]){1}, 1);
    fixture_connect(f);
    ck_assert_int_eq(ask_move(f, "here", 0, "/nowhere"), KAFKA_LOG_DIR_NOT_FOUND);
    ck_assert_int_eq(ask_move(f, "here", 1, "/data"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_int_eq(ask_move(f, "here", -1, "/data"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_int_eq(ask_move(f, long_name, 0, "/data"), KAFKA_INVALID_TOPIC_EXCEPTION);
    ck_assert_int_eq(ask_move(f, "coming", 0, "/other/"), KAFKA_REPLICA_NOT_AVAILABLE);
    ck_assert_int_eq(fixture_reassign(f, "coming", (int32_t[]){0}, 1), 0);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_str_eq(dir_of(f, "coming"), "/other");
    ck_assert_int_eq(fixture_alter_config(f, 1, RESOURCE_BROKER, "0", "cordoned.log.dirs", 0, "*"), 0);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(ask_move(f, "here", 0, "/data"), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    ck_assert_int_eq(ask_move(f, "here", 0, "/other"), 0);
    fixture_end(f);
}
END_TEST

START_TEST(a_throttled_move_shows_its_progress)
{
    struct fixture *f = fixture_create(TWO_DIRS MOVE_RATE "=500");
    create_in(f, "t", "/data", 1, 100);
    int64_t size = described(f, "t", 0).partition_size;
    ck_assert_int_eq(ask_move(f, "t", 0, "/other"), 0);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    struct describe_log_dirs_response_partitions future = described(f, "t", 1);
    ck_assert(future.is_future_key && !described(f, "t", 0).is_future_key);
    ck_assert(future.partition_size >= 5 * 500 && future.partition_size <= 7 * 500);
    ck_assert_int_eq(future.offset_lag, 100 * (size - future.partition_size) / size);
    ck_assert_int_eq(_i ? fixture_alter_config(f, 1, RESOURCE_BROKER, "0", MOVE_RATE, 0, "1000000") : ask_move(f, "t", 0, "/data"), 0);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    ck_assert_int_eq(described(f, "t", _i).partition_size, size);
    ck_assert_int_eq(described(f, "t", !_i).partition_size, -1);
    fixture_end(f);
}
END_TEST

START_TEST(producers_and_the_isr_notice_nothing_of_moves)
{
    struct fixture *f = fixture_create_nodes(TWO_DIRS, 3);
    create_in(f, "t", "/data", 3, 10);
    int32_t epoch = fixture_topic(f, 0, "t")->partitions->partition_epoch;
    for (int32_t node = 2; node >= 0; node--) {
        fixture_connect_to(f, node);
        ck_assert_int_eq(ask_move(f, "t", 0, "/other"), 0);
    }
    fixture_fill(f, "t", -1, 90, fixture_batch("value"));
    ck_assert_uint_eq(sim_mark_count(f->sim, "a log moved to another directory"), 3);
    expect_served(f, "t", 3, 100);
    ck_assert_int_eq(fixture_topic(f, 0, "t")->partitions->partition_epoch, epoch);
    fixture_end(f);
}
END_TEST

/* All records have one key. The last one begins a new segment, so that the others can be compacted. */
static void fill_and_await_compaction(struct fixture *f)
{
    fixture_fill(f, "t", -1, 50, batch_of_value(1, env_wall_ms(f->client.env), "old"));
    int64_t size = plog_size(first_replica(f, "t")->log);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    fixture_fill(f, "t", -1, 1, batch_of_value(1, env_wall_ms(f->client.env), "new"));
    sim_run_for(f->sim, 30 * SIM_SECOND);
    ck_assert_int_lt(plog_size(first_replica(f, "t")->log), size / 4);
}

START_TEST(a_compacted_log_moves_with_its_gaps_and_is_compacted_on)
{
    struct fixture *f = fixture_create(TWO_DIRS "log.cleanup.policy=compact\nlog.roll.ms=2000");
    create_in(f, "t", "/data", 1, 0);
    fill_and_await_compaction(f);
    int64_t gaps_end = plog_gaps_end(first_replica(f, "t")->log);
    ck_assert_int_eq(ask_move(f, "t", 0, "/other"), 0);
    sim_run_for(f->sim, SIM_SECOND);
    if (_i == 1) restart_first(f);
    fixture_connect(f);
    ck_assert_str_eq(dir_of(f, "t"), "/other");
    ck_assert(gaps_end > 0 && plog_gaps_end(first_replica(f, "t")->log) == gaps_end);
    fill_and_await_compaction(f);
    ck_assert_int_eq(plog_end(first_replica(f, "t")->log), 102);
    fixture_end(f);
}
END_TEST

static bool has_first_file(const struct fixture *f, const char *path)
{
    return sim_disk_read(f->nodes[0].host.node, path, NULL, 0, &(size_t){0});
}

START_TEST(a_replica_whose_target_fails_during_the_switch_is_offline_until_a_restart)
{
    struct fixture *f = create_filled(TWO_DIRS);
    CHECK_EQ(ask_move(f, "triple", 0, "/data"), KAFKA_NONE);
    for (int i = 0; !has_first_file(f, "/data/triple-0/partition.metadata"); i++) CHECK(i < 10000 && sim_step(f->sim));
    disk_log_on_error(first_replica(f, "safe")->disk, "a test", ERR_IO);
    sim_run_for(f->sim, SIM_SECOND);
    expect_state(f, "triple", 2, 1);
    expect_served(f, "single", 1, 5);
    restart_first(f);
    expect_served(f, "triple", 3, 5);
    fixture_end(f);
}
END_TEST

static void count_stray(void *count, const char *name, bool is_directory) { *(int *)count += is_directory && strstr(name, "-stray"); }

/* A directory was away, and its replica was refilled in the other one. The old or the new log has the name of a deleted topic. */
START_TEST(of_a_log_under_both_of_its_names_the_newer_one_stays)
{
    struct fixture *f = create_filled(TWO_DIRS);
    char hidden[HIDDEN_NAME_SIZE], path[PATH_BYTES_MAX];
    (void)hidden_name_write(SLICE_LITERAL("triple"), fixture_topic(f, 0, "triple")->id, hidden);
    f->settings = "";
    restart_first(f);
    fixture_connect_to(f, fixture_topic(f, 0, "triple")->partitions[0].leader);
    fixture_fill(f, "triple", -1, 2, fixture_batch("value"));
    sim_run_for(f->sim, 6 * SIM_SECOND);
    (void)snprintf(path, sizeof path, "%s/%s-0", _i ? "/data" : "/other", hidden);
    rename_on_first(f, _i ? "/data/triple-0" : "/other/triple-0", path);
    f->settings = TWO_DIRS;
    restart_first(f);
    expect_served(f, "triple", 3, 7);
    ck_assert_str_eq(dir_of(f, "triple"), "/data");
    int strays = 0;
    CHECK_EQ(env_list(f->nodes[0].host.env, "/other", count_stray, &strays), ERR_OK);
    CHECK_EQ(strays, 1);
    fixture_end(f);
}
END_TEST

/* A directory was away. "triple" was refilled, and "single" began again, with fewer or more records than it has lost. */
START_TEST(the_older_of_two_logs_raises_the_alert_if_the_newer_lacks_its_records)
{
    struct fixture *f = create_filled(TWO_DIRS "unclean.leader.election.enable=true\n");
    f->settings = "unclean.leader.election.enable=true\n";
    restart_first(f);
    fixture_connect(f);
    fixture_fill(f, "single", -1, _i ? 7 : 2, fixture_batch("value"));
    sim_run_for(f->sim, 6 * SIM_SECOND);
    f->settings = TWO_DIRS;
    restart_first(f);
    CHECK_EQ(replica_manager_activity(first_replicas(f->broker)).set_aside_logs, 1);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(the_older_of_two_logs_raises_the_alert_if_the_newer_lacks_its_records, 0, 2),
        TEST_LOOP(a_directory_that_is_offline_over_restarts_comes_back_with_its_replicas, 0, 2),
        TEST(a_replica_that_is_too_new_for_the_inventory_is_not_lost),
        TEST_LOOP(lost_replicas_are_refilled_and_never_lead_empty, 0, LOSS_COUNT),
        TEST(q_lost_a_clean_stop_before_the_registration_does_not_hide_a_power_cut),
        TEST_LOOP(q_lost_a_directory_that_gives_up_its_epoch_does_not_let_a_second_log_win, 0, EARLY_OPERATIONS + 1),
        TEST_LOOP(q_lost_a_start_that_ends_early_does_not_hide_that_a_directory_was_cleared, 0, EARLY_OPERATIONS),
        TEST(a_directory_from_an_earlier_start_proves_nothing),
        TEST_LOOP(without_an_inventory_only_a_directory_that_lacks_nothing_keeps_its_claims, 0, 4),
        TEST(a_replica_that_has_just_moved_to_an_unusable_directory_is_not_lost),
        TEST_LOOP(an_outdated_copy_does_not_win_while_the_current_one_is_offline, 0, 2),
        TEST(a_move_is_refused_with_kafkas_codes),
        TEST_LOOP(a_throttled_move_shows_its_progress, 0, 2),
        TEST_LOOP(a_compacted_log_moves_with_its_gaps_and_is_compacted_on, 0, 2),
        TEST(producers_and_the_isr_notice_nothing_of_moves),
        TEST(a_replica_whose_target_fails_during_the_switch_is_offline_until_a_restart),
        TEST_LOOP(of_a_log_under_both_of_its_names_the_newer_one_stays, 0, 2),
    };
    return check_main("log_dirs", tests, COUNT_OF(tests), NULL, NULL);
}
