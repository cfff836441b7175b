/* Whole nodes, when files are gone or old: no replica that has acknowledged records gives them up for one that lacks them. */
#include "tests/node/fixture/one_partition.h"

#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_aside.h"

#include <stdio.h>

#define RECORDS 20

static int32_t asides_on(int32_t node)
{
    return replica_manager_activity(replicas_with(f->nodes[node].broker, topic_id, 0)).set_aside_logs;
}

/* The followers know the high watermark, and the checkpoints have it. */
static void produce_and_settle(void)
{
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    sim_run_for(f->sim, 6L * SIM_SECOND);
}

/* Node 1 leaves the ISR first, and both may be elected. Then node 0 is back before it. */
static void restart_both(void (*before_start)(struct fixture_node *node), bool puts_copy_back)
{
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    if (puts_copy_back) sim_disk_put_back(host_of(0));
    f->nodes[0].before_start = before_start;
    sim_node_start(host_of(0));
    sim_run_for(f->sim, 7L * SIM_SECOND); /* the election waits five seconds for node 1 */
}

/* ---- files that are gone ---- */

struct removal {
    struct env *env;
    const char *directory, *ending;
};

static void remove_matching(void *context, const char *name, bool is_directory)
{
    const struct removal *removal = context;
    char path[PATH_BYTES_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", removal->directory, name);
    if (strcmp(name, CHECKPOINT_META) == 0 || strcmp(name, "controller") == 0) return;
    if (is_directory)
        CHECK_EQ(env_list(removal->env, path, remove_matching, &(struct removal){removal->env, path, removal->ending}), ERR_OK);
    if (strstr(name, removal->ending)) CHECK_EQ((is_directory ? env_rmdir : env_unlink)(removal->env, path), ERR_OK);
}

static void remove_files(struct fixture_node *node, const char *ending)
{
    CHECK_EQ(env_list(node->host.env, "/data", remove_matching, &(struct removal){node->host.env, "/data", ending}), ERR_OK);
}

static void remove_all(struct fixture_node *node) { remove_files(node, ""); }

static void remove_segments_and_checkpoints(struct fixture_node *node)
{
    remove_files(node, ".log");
    remove_files(node, "-checkpoint");
}

/* Without a journal, whose absence would show the loss, too. */
START_TEST(d_claim_a_replica_whose_files_were_removed_is_not_elected)
{
    begin("num.shards=1\nlog.journal.bytes=0");
    produce_and_settle();
    restart_both(_i ? remove_segments_and_checkpoints : remove_all, false);
    ck_assert_int_ne(replica_on(0).role, PARTITION_LEADER);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_end == RECORDS && replica_on(1).log_end == RECORDS && asides_on(1) == 0);
    fixture_end(f);
}
END_TEST

/* ---- a leader that has lost records ---- */

static void find_stray(void *found, const char *name, bool is_directory)
{
    if (is_directory && strstr(name, "-stray")) (void)snprintf(found, PATH_BYTES_MAX, "/data/%s", name);
}

/* Checks that node 1 has set the offsets from `first` on aside, and returns the path of the note. */
static void check_set_aside(int64_t first, int64_t end, char note[static PATH_BYTES_MAX + 32])
{
    static uint8_t bytes[1 << 16];
    char directory[PATH_BYTES_MAX] = "", path[PATH_BYTES_MAX + 32];
    struct record_batch batch;
    size_t size = 0;
    CHECK_EQ(env_list(f->nodes[1].host.env, "/data", find_stray, directory), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/%020lld.log", directory, (long long)first);
    (void)snprintf(note, PATH_BYTES_MAX + 32, "%s/" PLOG_ASIDE_NOTE, directory);
    ck_assert(sim_disk_read(host_of(1), path, bytes, sizeof bytes, &size));
    for (size_t at = 0; at < size; at += record_batch_size(&batch), first++) {
        CHECK_EQ(record_batch_parse(slice_make(bytes + at, size - at), &batch), ERR_OK);
        ck_assert(record_batch_is_crc_valid(&batch) && batch.base_offset == first);
    }
    ck_assert_int_eq(first, end);
}

/* A copy from after the node's last registration is not noticed. `has_half`: it has half of the records, otherwise none. */
static void let_old_copy_lead(const char *settings, int has_half, const char *min_insync)
{
    begin(settings);
    set_topic("min.insync.replicas", min_insync);
    if (has_half) produce_and_settle();
    sim_disk_keep_copy(host_of(0));
    produce_and_settle();
    restart_both(NULL, true);
    AWAIT(replica_on(0).role == PARTITION_LEADER);
}

/* Afterwards a follower does not refuse to truncate. */
static void call_last_election_unclean(void)
{
    const struct image *image = broker_node_image(f->nodes[0].broker);
    struct records records;
    struct partition_state state;
    partition_state_of(image, fixture_topic(f, 0, TOPIC), 0, &state);
    state.unclean_epoch = state.leader_epoch;
    state.partition_epoch++;
    records_init(&records);
    records_add_partition_change(&records, topic_id, 0, &state);
    fixture_commit_records(f, &records);
}

static void let_follower_give_way(const char *settings, int has_half, const char *min_insync)
{
    let_old_copy_lead(settings, has_half, min_insync);
    call_last_election_unclean();
}

START_TEST(q_aside_a_follower_keeps_what_its_leader_has_lost)
{
    char note[PATH_BYTES_MAX + 32];
    const int64_t kept = _i ? RECORDS : 0;
    let_follower_give_way("num.shards=1", _i, "2");
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2);
    ck_assert(replica_on(1).log_end == kept && asides_on(1) == 1);
    sim_node_crash(host_of(1), SIM_CRASH_POWER);
    sim_node_start(host_of(1));
    AWAIT(fixture_is_active(f));
    check_set_aside(kept, kept + RECORDS, note);
    ck_assert_int_eq(asides_on(1), 1);
    CHECK_EQ(env_unlink(f->nodes[1].host.env, note), ERR_OK);
    ck_assert_int_eq(asides_on(1), 0);
    fixture_end(f);
}
END_TEST

START_TEST(q_aside_no_power_cut_loses_the_records_meanwhile)
{
    char note[PATH_BYTES_MAX + 32];
    let_follower_give_way("num.shards=1", 1, "2");
    sim_node_start(host_of(1));
    AWAIT(fixture_is_active(f) || replica_on(1).role == PARTITION_FOLLOWER);
    sim_disk_crash_at(host_of(1), sim_disk_operations(host_of(1)) + 1 + (uint64_t)_i);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    if (!sim_node_is_running(host_of(1))) sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2 && sim_node_is_running(host_of(1)));
    check_set_aside(RECORDS, (int64_t)2 * RECORDS, note);
    fixture_end(f);
}
END_TEST

START_TEST(q_aside_without_room_the_follower_keeps_its_log)
{
    char note[PATH_BYTES_MAX + 32];
    let_follower_give_way("num.shards=1", 1, "2");
    sim_net_partition(f->sim, 1, 2);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_FOLLOWER);
    sim_disk_set_capacity(host_of(1), sim_disk_used(host_of(1)) + 100);
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 40L * SIM_SECOND);
    ck_assert(replica_on(1).log_end == 2L * RECORDS && asides_on(1) == 0);
    sim_disk_set_capacity(host_of(1), INT64_MAX);
    AWAIT(replica_on(0).isr_count == 2);
    check_set_aside(RECORDS, 2L * RECORDS, note);
    fixture_end(f);
}
END_TEST

static void count_aside_failure(void *count, enum log_level, const char *, const char *text)
{
    *(int *)count += strstr(text, "cannot be set aside") != NULL;
}

struct name_search {
    const char *part;
    bool is_found;
};

static void match_name(void *context, const char *name, bool)
{
    struct name_search *search = context;
    search->is_found |= strstr(name, search->part) != NULL;
}

static bool follower_has_name(const char *directory, const char *part)
{
    struct name_search search = {.part = part};
    CHECK_EQ(env_list(f->nodes[1].host.env, directory, match_name, &search), ERR_OK);
    return search.is_found;
}

/* The segment goes before the copy has opened it. 0: retention has deleted it. 1: a person has. */
START_TEST(q_aside_a_segment_that_is_gone_is_an_error_unless_retention_has_deleted_it)
{
    int failures = 0;
    const struct logger counter = {LOG_ERROR, count_aside_failure, &failures};
    let_follower_give_way("num.shards=1\nlog.retention.check.interval.ms=100\nlog.initial.task.delay.ms=0\nlog.segment.delete.delay.ms=0",
                          1, "2");
    fixture_connect(f);
    sim_net_partition(f->sim, 1, 2);
    sim_node_start(host_of(1));
    f->nodes[1].host.env->logger = &counter;
    AWAIT(replica_on(1).role == PARTITION_FOLLOWER);
    sim_run_for(f->sim, SIM_SECOND);
    sim_disk_set_commit_latency(host_of(1), 10L * SIM_SECOND, SIM_MS);
    sim_net_heal(f->sim);
    AWAIT(follower_has_name("/data", "-delete"));
    sim_disk_set_commit_latency(host_of(1), SIM_MS, SIM_MS);
    sim_net_partition(f->sim, 1, 2); /* a fetch for an empty log would cancel the copy */
    if (_i)
        CHECK_EQ(env_unlink(f->nodes[1].host.env, "/data/kept-0/00000000000000000000.log"), ERR_OK);
    else
        set_topic("retention.ms", "1");
    AWAIT(!follower_has_name("/data", "-delete"));
    ck_assert_int_eq(failures, _i);
    ck_assert_int_eq(asides_on(1), 0);
    sim_net_heal(f->sim);
    if (!_i) AWAIT(replica_on(0).isr_count == 2);
    fixture_end(f);
}
END_TEST

static struct buf *batch_of_tombstone(uint8_t key)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, env_wall_ms(f->nodes[0].host.env), slice_make(&key, 1), SLICE_NULL, NULL, 0);
    return record_batch_builder_finish(&builder);
}

/* A delete horizon makes each of these batches longer. The copy begins just before the cleaner replaces their segment. */
START_TEST(q_aside_a_copy_is_made_again_if_compaction_has_moved_its_batches)
{
    char note[PATH_BYTES_MAX + 32];
    begin("num.shards=1\nlog.cleaner.backoff.ms=100");
    for (uint8_t key = 0; key < 2 * RECORDS; key++) {
        fixture_fill(f, TOPIC, -1, 1, batch_of_tombstone(key));
        if (key % RECORDS == RECORDS - 1) sim_run_for(f->sim, 6L * SIM_SECOND);
        if (key == RECORDS - 1) sim_disk_keep_copy(host_of(0));
    }
    restart_both(NULL, true);
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    call_last_election_unclean();
    fixture_connect(f);
    set_topic("cleanup.policy", "compact");
    set_topic("max.compaction.lag.ms", "1");
    sim_net_partition(f->sim, 1, 2);
    sim_node_start(host_of(1));
    while (!follower_has_name("/data/kept-0", ".cleaned")) ck_assert(sim_step(f->sim));
    sim_disk_set_commit_latency(host_of(1), 3L * SIM_SECOND, SIM_MS);
    AWAIT(follower_has_name("/data/kept-0", ".swap"));
    sim_net_heal(f->sim);
    AWAIT(follower_has_name("/data", "-delete"));
    ck_assert(follower_has_name("/data/kept-0", ".swap"));
    sim_disk_set_commit_latency(host_of(1), SIM_MS, 2L * SIM_MS);
    AWAIT(replica_on(0).isr_count == 2);
    check_set_aside(RECORDS, 2L * RECORDS, note);
    fixture_end(f);
}
END_TEST

static int32_t unconfirmed_tails_on(int32_t node)
{
    return replica_manager_activity(replicas_with(f->nodes[node].broker, topic_id, 0)).unconfirmed_tails;
}

/* The follower dies before its checkpoint has the high watermark. */
START_TEST(q_aside_an_unconfirmed_tail_stays_until_retention_passes_it)
{
    char note[PATH_BYTES_MAX + 32];
    begin("num.shards=1\nlog.retention.check.interval.ms=500");
    set_topic("min.insync.replicas", "2");
    produce_and_settle();
    sim_disk_keep_copy(host_of(0));
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    restart_both(NULL, true);
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2);
    sim_node_crash(host_of(1), SIM_CRASH_POWER);
    sim_node_start(host_of(1));
    AWAIT(fixture_is_active(f) && replica_on(0).isr_count == 2);
    fixture_connect(f);
    produce_and_settle();
    ck_assert(unconfirmed_tails_on(1) == 1 && asides_on(1) == 0);
    check_set_aside(RECORDS, 2L * RECORDS, note);
    set_topic("retention.ms", "1");
    AWAIT(unconfirmed_tails_on(1) == 0);
    fixture_end(f);
}
END_TEST

START_TEST(q_aside_a_tail_that_was_never_committed_is_just_cut)
{
    begin("num.shards=1");
    set_topic("min.insync.replicas", "1");
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("the controller hears of acks=1"));
    produce_and_settle();
    sim_net_partition(f->sim, 1, 30);
    fixture_fill(f, TOPIC, 1, 5, fixture_batch("only at the leader"));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    sim_net_heal(f->sim);
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_end == RECORDS + 1 && asides_on(0) == 0 && unconfirmed_tails_on(0) == 0);
    fixture_end(f);
}
END_TEST

/* ---- records behind damage ---- */

struct segment_names {
    int seen;
    char second[PATH_BYTES_MAX];
};

static void find_second_segment(void *context, const char *name, bool is_directory)
{
    struct segment_names *names = context;
    if (!is_directory && strstr(name, ".log") && ++names->seen == 2) (void)snprintf(names->second, PATH_BYTES_MAX, "/data/kept-0/%s", name);
}

/* Without a recovery point all segments are read, and the gap ends the log. */
static void remove_second_segment(struct fixture_node *node)
{
    struct segment_names names = {0};
    CHECK_EQ(env_list(node->host.env, "/data/kept-0", find_second_segment, &names), ERR_OK);
    CHECK(names.seen > 2 && env_unlink(node->host.env, names.second) == ERR_OK);
    remove_files(node, "leader-epoch-checkpoint");
    remove_files(node, "recovery-point-offset-checkpoint");
}

/* Each has one record. */
static void produce_segments(int count)
{
    set_topic("segment.ms", "1000");
    for (int i = 0; i < count; i++) {
        struct batch_wish wish = {.records = 1, .value_bytes = 10, .timestamp_ms = env_wall_ms(f->nodes[0].host.env)};
        fixture_fill(f, TOPIC, -1, 1, batch_make(&wish));
        sim_run_for(f->sim, 2L * SIM_SECOND);
    }
}

/* With `_i` there is no other replica, and an unclean election takes what is left. */
START_TEST(q_aside_what_follows_a_missing_segment_stays_until_the_replica_is_refilled)
{
    begin_with("num.shards=1\nlog.journal.bytes=0", _i ? 1 : 2);
    set_topic("unclean.leader.election.enable", _i ? "true" : "false");
    produce_segments(4);
    restart_both(remove_second_segment, false);
    ck_assert(replica_on(0).log_end == 1 && asides_on(0) == 1);
    sim_node_start(host_of(1));
    sim_run_for(f->sim, 20L * SIM_SECOND);
    ck_assert(replica_on(0).isr_count == 2 - (size_t)_i && replica_on(0).log_end == (_i ? 1 : 4));
    ck_assert_int_eq(asides_on(0), _i);
    fixture_end(f);
}
END_TEST

/* The leader has deleted all that was committed, and node 0 has one more record. Power fails in operation `_i` of removing that. */
START_TEST(q_lost_an_electable_follower_keeps_its_end_through_a_power_cut_while_it_truncates)
{
    begin("num.shards=1\nlog.retention.check.interval.ms=100\nlog.initial.task.delay.ms=0");
    produce_segments(4);
    sim_run_for(f->sim, 6L * SIM_SECOND);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("uncommitted"));
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    fixture_connect_to(f, 1);
    set_topic("retention.ms", "1");
    AWAIT(replica_on(1).log_start == 4);
    sim_node_start(host_of(0));
    while (replica_on(0).log_end != 4) ck_assert(sim_step(f->sim));
    sim_disk_crash_at(host_of(0), sim_disk_operations(host_of(0)) + 1 + (uint64_t)_i);
    sim_run_for(f->sim, SIM_SECOND);
    if (sim_node_is_running(host_of(0))) sim_node_crash(host_of(0), SIM_CRASH_POWER);
    sim_disk_crash_at(host_of(0), 0);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    sim_node_start(host_of(0));
    AWAIT(replica_on(0).log_end > 0);
    ck_assert_int_ge(replica_on(0).log_end, 4);
    fixture_end(f);
}
END_TEST

static void remove_log_directory(struct fixture_node *node)
{
    struct removal removal = {node->host.env, "/data/kept-0", ""};
    CHECK_EQ(env_list(removal.env, removal.directory, remove_matching, &removal), ERR_OK);
    CHECK_EQ(env_rmdir(removal.env, removal.directory), ERR_OK);
}

static void remove_identity(struct fixture_node *node) { CHECK_EQ(env_unlink(node->host.env, "/data/" CHECKPOINT_META), ERR_OK); }

static void remove_log_and_fill_disk(struct fixture_node *node)
{
    remove_log_directory(node);
    sim_disk_set_capacity(node->host.node, sim_disk_used(node->host.node));
}

/* The start overwrites the journal, which may have the last copy. 0: the log is gone. 1: the file that names the journal is. 2: as 0, and
 * only the reserved space is left. */
START_TEST(q_aside_what_recovery_cannot_take_from_the_journal_stays_until_the_replica_is_refilled)
{
    char note[PATH_BYTES_MAX + 32];
    begin("num.shards=1");
    if (_i == 2) {
        sim_disk_keep_reservations(host_of(1));
        sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
        sim_node_start(host_of(1));
        AWAIT(replica_on(1).isr_count == 2);
    }
    produce_and_settle();
    sim_run_for(f->sim, 10L * SIM_SECOND);
    fixture_fill(f, TOPIC, -1, 3, fixture_batch("journaled"));
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    f->nodes[1].before_start = _i == 0 ? remove_log_directory : _i == 1 ? remove_identity : remove_log_and_fill_disk;
    sim_node_start(host_of(1));
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_int_eq(asides_on(1), 1);
    check_set_aside(RECORDS, RECORDS + 3, note);
    sim_disk_set_capacity(host_of(1), INT64_MAX);
    sim_node_start(host_of(0));
    AWAIT(replica_on(0).isr_count == 2 && asides_on(1) == 0);
    ck_assert_int_eq(replica_on(1).log_end, RECORDS + 3);
    fixture_end(f);
}
END_TEST

START_TEST(d_claim_a_log_that_is_removed_before_its_first_checkpoint_is_missed)
{
    begin("num.shards=1\nreplica.high.watermark.checkpoint.interval.ms=60000");
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    restart_both(remove_log_directory, false);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_end == RECORDS && replica_on(1).log_end == RECORDS);
    fixture_end(f);
}
END_TEST

static void remove_segments(struct fixture_node *node) { remove_files(node, ".log"); }

/* Only the checkpoint of log starts has been written. */
START_TEST(d_claim_a_log_with_a_start_and_no_segment_is_damaged)
{
    struct delete_records_request_partitions half = {.offset = RECORDS / 2};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &half, .partitions_count = 1};
    begin("num.shards=1\nlog.journal.bytes=0\nreplica.high.watermark.checkpoint.interval.ms=60000");
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    (void)fixture_ask(f, API_DELETE_RECORDS, 2, &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 10000});
    restart_both(remove_segments, false);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_end == RECORDS && replica_on(1).log_end == RECORDS);
    fixture_end(f);
}
END_TEST

/* Any change of the metadata makes the nodes look at what they have set aside. */
static void check_asides_stay_on_follower(int32_t count)
{
    sim_run_for(f->sim, 10L * SIM_SECOND);
    fixture_connect(f);
    set_topic("segment.ms", "2000");
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(asides_on(1), count);
}

/* The leader is an old copy, and its new records get the offsets of those that the follower's recovery has set aside. */
START_TEST(q_aside_a_refill_with_another_history_removes_nothing)
{
    begin("num.shards=1\nlog.journal.bytes=0");
    produce_segments(1);
    sim_disk_keep_copy(host_of(0));
    produce_segments(3);
    restart_both(NULL, true);
    f->nodes[1].before_start = remove_second_segment;
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2 && asides_on(1) == 1);
    fixture_connect(f);
    produce_segments(4);
    check_asides_stay_on_follower(1);
    fixture_end(f);
}
END_TEST

/* Node 0 is away while its replica is taken from it. With `_i` it had the only copy, and node 1 was elected uncleanly. */
START_TEST(q_aside_a_stray_log_raises_the_alert_if_it_may_be_the_last_copy)
{
    struct alter_partition_reassignments_request_partitions partition = {.replicas = (int32_t[]){1}, .replicas_count = 1};
    struct alter_partition_reassignments_request_topics topic = {
        .name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct alter_partition_reassignments_request move = {.timeout_ms = 10000, .topics = &topic, .topics_count = 1};
    char stray[PATH_BYTES_MAX] = "";
    begin("num.shards=1");
    set_topic("min.insync.replicas", "1");
    set_topic("unclean.leader.election.enable", "true");
    if (_i) sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    produce_and_settle();
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    if (_i) sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    fixture_connect_to(f, 1);
    move.allow_replication_factor_change = true;
    (void)fixture_ask(f, API_ALTER_PARTITION_REASSIGNMENTS, 1, &move);
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_start(host_of(0));
    AWAIT(fixture_is_active(f));
    CHECK(env_list(f->nodes[0].host.env, "/data", find_stray, stray) == ERR_OK && stray[0]);
    ck_assert_int_eq(asides_on(0), _i);
    fixture_end(f);
}
END_TEST

/* ---- the oldest segment is missing ---- */

static void remove_oldest_segment(struct fixture_node *node) { remove_files(node, "00000000000000000000.log"); }

static void let_node_without_oldest_segment_lead(const char *settings, const char *min_insync)
{
    begin(settings);
    set_topic("min.insync.replicas", min_insync);
    produce_segments(4);
    restart_both(remove_oldest_segment, false);
    f->nodes[0].before_start = NULL;
    ck_assert(replica_on(0).role == PARTITION_LEADER && replica_on(0).log_start == 1);
}

/* `_i` is odd: the leader restarts once more before its follower is back. From 2 on the follower is not in the ELR. */
START_TEST(q_missing_a_follower_with_the_oldest_segment_takes_over_and_refills_the_leader)
{
    let_node_without_oldest_segment_lead("num.shards=1", _i < 2 ? "2" : "1");
    sim_run_for(f->sim, 10L * SIM_SECOND);
    if (_i % 2) sim_node_crash(host_of(0), SIM_CRASH_POWER);
    if (_i % 2) sim_node_start(host_of(0));
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER && replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_start == 0 && replica_on(0).log_end == 4);
    ck_assert(replica_on(1).log_start == 0 && asides_on(0) + asides_on(1) == 0);
    fixture_end(f);
}
END_TEST

/* The follower keeps the segment, and does not reach the controller to take over. */
START_TEST(q_trim_a_deletion_of_missing_segments_is_not_answered_while_a_replica_has_them)
{
    struct delete_records_request_partitions first = {.offset = 1};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &first, .partitions_count = 1};
    struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 500};
    let_node_without_oldest_segment_lead("num.shards=1", "2");
    sim_node_start(host_of(1));
    while (replica_on(0).isr_count != 2) ck_assert(sim_step(f->sim));
    sim_net_partition(f->sim, 0b00010, 0b11100);
    sim_run_for(f->sim, 100L * SIM_MS);
    fixture_connect(f);
    const struct delete_records_response *response = fixture_ask(f, API_DELETE_RECORDS, 2, &request);
    ck_assert_int_eq(response->topics[0].partitions[0].error_code, KAFKA_REQUEST_TIMED_OUT);
    ck_assert_int_eq(replica_on(1).log_start, 0);
    sim_net_heal(f->sim);
    AWAIT(fixture_is_active(f) && replica_on(0).isr_count == 2 && replica_on(1).role == PARTITION_LEADER);
    fixture_connect_to(f, 1);
    fixture_delete_records(f, TOPIC, 1);
    ck_assert(replica_on(0).log_start == 1 && replica_on(1).log_start == 1);
    fixture_end(f);
}
END_TEST

static void remove_oldest_segments(struct fixture_node *node)
{
    remove_oldest_segment(node);
    remove_files(node, "00000000000000000001.log");
}

START_TEST(q_missing_a_follower_that_is_too_far_behind_sets_its_records_aside)
{
    char note[PATH_BYTES_MAX + 32];
    begin("num.shards=1");
    set_topic("min.insync.replicas", "1");
    produce_segments(1);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    produce_segments(3);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    f->nodes[0].before_start = remove_oldest_segments;
    sim_node_start(host_of(0));
    sim_node_start(host_of(1));
    AWAIT(fixture_is_active(f) && replica_on(0).isr_count == 2);
    ck_assert(replica_on(1).log_start == 2 && asides_on(1) == 1);
    check_set_aside(0, 1, note);
    fixture_end(f);
}
END_TEST

/* The epochs begin with the second segment, as an earlier start without the first one leaves them. */
static void remove_oldest_segment_and_identity(struct fixture_node *node)
{
    remove_oldest_segment(node);
    CHECK_EQ(file_replace_wait(node->host.env, "/data/kept-0", "leader-epoch-checkpoint", SLICE_LITERAL("0\n1\n0 1\n")), ERR_OK);
    remove_identity(node);
}

/* Until the node has registered again, its meta.properties looks like Apache Kafka's, whose checkpoint has no log starts. */
START_TEST(q_missing_is_not_forgotten_with_meta_properties)
{
    begin("num.shards=1");
    produce_segments(4);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    f->nodes[1].before_start = remove_oldest_segment_and_identity;
    sim_node_start(host_of(1));
    sim_run_for(f->sim, 10L * SIM_SECOND);
    AWAIT(fixture_is_active(f) && replica_on(0).isr_count == 2);
    ck_assert(replica_on(1).log_start == 0 && replica_on(1).log_end == 4);
    fixture_end(f);
}
END_TEST

/* Node 2 gets its log from node 0, which has lost the oldest segment. With `_i` it restarts then. It leads when node 1 is back. */
START_TEST(q_missing_passes_on_to_a_follower_that_copies_such_a_log)
{
    begin_with("num.shards=1", 3);
    set_topic("min.insync.replicas", "1");
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    produce_segments(4);
    restart_both(remove_oldest_segment, false);
    f->nodes[0].before_start = NULL;
    sim_node_start(host_of(2));
    AWAIT(replica_on(0).isr_count == 2 && replica_on(2).log_start == 1);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    if (_i) sim_node_crash(host_of(2), SIM_CRASH_POWER);
    if (_i) sim_node_start(host_of(2));
    sim_run_for(f->sim, 10L * SIM_SECOND);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    AWAIT(replica_on(2).role == PARTITION_LEADER);
    sim_node_start(host_of(0));
    AWAIT(replica_on(2).isr_count == 2);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER && replica_on(1).isr_count == 3);
    for (int32_t node = 0; node < 3; node++) ck_assert(replica_on(node).log_start == 0 && replica_on(node).log_end == 4);
    fixture_end(f);
}
END_TEST

static void remove_three_oldest_segments(struct fixture_node *node)
{
    remove_oldest_segments(node);
    remove_files(node, "00000000000000000002.log");
}

/* Offset 2 is only in what the follower's recovery has set aside, and offset 0 in what it sets aside to start over. */
START_TEST(q_missing_a_refill_without_the_oldest_segments_removes_nothing)
{
    begin("num.shards=1\nlog.journal.bytes=0");
    produce_segments(4);
    restart_both(remove_three_oldest_segments, false);
    f->nodes[1].before_start = remove_second_segment;
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2);
    check_asides_stay_on_follower(2);
    fixture_end(f);
}
END_TEST

/* So some operators free a disk. */
START_TEST(q_missing_without_another_copy_the_partition_goes_on)
{
    begin_with("num.shards=1", _i + 1);
    produce_segments(4);
    f->nodes[1].before_start = remove_oldest_segment;
    restart_both(remove_oldest_segment, false);
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).role == PARTITION_LEADER && replica_on(0).isr_count == (size_t)_i + 1);
    ck_assert(replica_on(0).log_start == 1 && replica_on(0).log_end == 4 && asides_on(0) + asides_on(1) == 0);
    fixture_end(f);
}
END_TEST

/* ---- a follower that refuses ---- */

static bool is_whole_on(int32_t node, size_t replicas)
{
    return replica_on(node).role != PARTITION_IDLE && replica_on(node).isr_count == replicas;
}

/* `_i` is odd: the copy has half of the records. From 2 on the follower is not in the ELR. */
START_TEST(q_refuse_a_follower_with_committed_records_takes_over)
{
    const int64_t end = _i % 2 ? 2 * RECORDS : RECORDS;
    let_old_copy_lead("num.shards=1", _i % 2, _i < 2 ? "2" : "1");
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    AWAIT(is_whole_on(0, 2));
    ck_assert(replica_on(0).log_end == end && replica_on(1).log_end == end && asides_on(0) + asides_on(1) == 0);
    fixture_end(f);
}
END_TEST

/* The leader has acknowledged fewer records of its own than it lost, or with `_i` more. */
START_TEST(q_refuse_of_two_histories_the_shorter_one_is_set_aside)
{
    const int own = _i ? RECORDS + 5 : 5;
    const int32_t loser = _i;
    let_old_copy_lead("num.shards=1", 1, "1");
    fixture_connect(f);
    fixture_fill(f, TOPIC, -1, own, fixture_batch("of the old copy"));
    sim_node_start(host_of(1));
    AWAIT(asides_on(loser) == 1 && is_whole_on(0, 2) && is_whole_on(1, 2));
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_int_eq(replica_on(loser).log_end, RECORDS + (_i ? own : RECORDS));
    ck_assert(asides_on(loser) == 1 && asides_on(1 - loser) == 0 && is_whole_on(loser, 2));
    fixture_end(f);
}
END_TEST

static const struct image_partition *partition_state(void) { return &fixture_topic(f, 4, TOPIC)->partitions[0]; }

/* Node 2 proves the loss, but lacks the last records itself. */
START_TEST(q_refuse_the_partition_waits_for_a_replica_that_has_everything)
{
    begin_with("num.shards=1", 3);
    sim_disk_keep_copy(host_of(0));
    produce_and_settle();
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    produce_and_settle();
    restart_both(NULL, true);
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    sim_node_start(host_of(2));
    AWAIT(partition_state()->leader == NO_LEADER);
    sim_run_for(f->sim, 40L * SIM_SECOND);
    ck_assert(partition_state()->leader == NO_LEADER && replica_on(2).log_end == RECORDS);
    sim_node_start(host_of(1));
    AWAIT(is_whole_on(0, 3));
    ck_assert(replica_on(0).log_end == 2L * RECORDS && asides_on(1) + asides_on(2) == 0);
    fixture_end(f);
}
END_TEST

/* The leader has long stopped recovering when node 2 comes back. */
START_TEST(q_refuse_an_unclean_election_is_not_undone)
{
    begin_with("num.shards=1", 3);
    set_topic("unclean.leader.election.enable", "true");
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    fixture_connect_to(f, 1);
    produce_and_settle();
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    sim_node_start(host_of(0));
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    sim_node_start(host_of(1));
    AWAIT(is_whole_on(0, 2) && !partition_state()->recovering);
    sim_node_start(host_of(2));
    AWAIT(is_whole_on(0, 3));
    ck_assert(replica_on(2).log_end == 0 && asides_on(2) == 1);
    fixture_end(f);
}
END_TEST

/* In the first case its start is just the new leader's end, so that its first fetch looks as if it had caught up. */
START_TEST(q_match_an_empty_follower_does_not_join_with_its_start_from_before_an_unclean_election)
{
    begin_with("num.shards=1", 3);
    set_topic("min.insync.replicas", "1");
    set_topic("unclean.leader.election.enable", "true");
    for (int32_t node = 1; node <= 2; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    AWAIT(partition_state()->isr_count == 1);
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("deleted"));
    fixture_delete_records(f, TOPIC, 10);
    sim_node_start(host_of(1));
    AWAIT(partition_state()->isr_count == 2);
    for (int32_t node = 0; node <= 1; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    sim_node_start(host_of(2));
    AWAIT(replica_on(2).role == PARTITION_LEADER);
    fixture_connect_to(f, 2);
    fixture_fill(f, TOPIC, -1, 10 + _i, fixture_batch("acknowledged"));
    sim_disk_set_commit_latency(host_of(1), 50L * SIM_MS, 51L * SIM_MS);
    sim_node_start(host_of(1));
    AWAIT(partition_state()->isr_count == 2);
    ck_assert_int_eq(replica_on(1).log_start, 0);
    ck_assert_int_eq(replica_on(1).durable_end, 10 + _i);
    fixture_end(f);
}
END_TEST

START_TEST(q_match_a_follower_gets_back_what_it_had_compacted_before_an_unclean_election)
{
    begin("num.shards=1\nlog.cleaner.backoff.ms=100");
    set_topic("min.insync.replicas", "1");
    set_topic("unclean.leader.election.enable", "true");
    fixture_fill(f, TOPIC, -1, 1, batch_of_value(1, 1, "survives"));
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    AWAIT(partition_state()->isr_count == 1);
    fixture_fill(f, TOPIC, -1, 3, batch_of_value(1, 1, "is lost"));
    set_topic("cleanup.policy", "compact");
    set_topic("max.compaction.lag.ms", "1");
    AWAIT(replica_on(0).cleaned_end == 4);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_node_start(host_of(1));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    sim_node_start(host_of(0));
    AWAIT(partition_state()->isr_count == 2);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).role == PARTITION_LEADER && replica_on(0).high_watermark == 1);
    fixture_connect(f);
    struct record_batch batch;
    ck_assert_int_eq(record_batch_parse(fixture_fetch(f, 11, TOPIC, 0, 0, "")->responses->partitions->records, &batch), ERR_OK);
    ck_assert(batch.base_offset == 0 && batch.count == 1);
    fixture_end(f);
}
END_TEST

/* ---- log.flush.policy=os ---- */

/* All crash, and node 0, which leads to the last, loses half of its log. With `_i` node 2 stays away. */
START_TEST(q_leader_after_crashes_without_flushes_the_longest_log_leads)
{
    begin_with("num.shards=1\nlog.flush.policy=os\nunclean.recovery.timeout.ms=20000", 3);
    produce_and_settle();
    sim_disk_keep_copy(host_of(0));
    produce_and_settle();
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_SECOND);
    restart_both(NULL, true);
    sim_node_start(host_of(1));
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(partition_state()->leader, NO_LEADER);
    if (!_i) sim_node_start(host_of(2));
    sim_run_for(f->sim, (_i ? 8L : 1L) * SIM_SECOND);
    ck_assert_int_ne(partition_state()->leader, NO_LEADER);
    AWAIT(is_whole_on(0, _i ? 2 : 3));
    ck_assert(replica_on(0).log_end == 2L * RECORDS && asides_on(0) + asides_on(1) == 0);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(d_claim_a_replica_whose_files_were_removed_is_not_elected, 0, 2),
        TEST_LOOP(q_aside_a_follower_keeps_what_its_leader_has_lost, 0, 2),
        TEST_LOOP(q_aside_no_power_cut_loses_the_records_meanwhile, 0, 16),
        TEST(q_aside_an_unconfirmed_tail_stays_until_retention_passes_it),
        TEST(q_aside_a_tail_that_was_never_committed_is_just_cut),
        TEST(q_aside_without_room_the_follower_keeps_its_log),
        TEST_LOOP(q_aside_a_segment_that_is_gone_is_an_error_unless_retention_has_deleted_it, 0, 2),
        TEST(q_aside_a_copy_is_made_again_if_compaction_has_moved_its_batches),
        TEST_LOOP(q_aside_what_follows_a_missing_segment_stays_until_the_replica_is_refilled, 0, 2),
        TEST_LOOP(q_aside_what_recovery_cannot_take_from_the_journal_stays_until_the_replica_is_refilled, 0, 3),
        TEST(d_claim_a_log_that_is_removed_before_its_first_checkpoint_is_missed),
        TEST(d_claim_a_log_with_a_start_and_no_segment_is_damaged),
        TEST(q_aside_a_refill_with_another_history_removes_nothing),
        TEST_LOOP(q_aside_a_stray_log_raises_the_alert_if_it_may_be_the_last_copy, 0, 2),
        TEST_LOOP(q_lost_an_electable_follower_keeps_its_end_through_a_power_cut_while_it_truncates, 0, 16),
        TEST(q_missing_a_refill_without_the_oldest_segments_removes_nothing),
        TEST_LOOP(q_missing_a_follower_with_the_oldest_segment_takes_over_and_refills_the_leader, 0, 4),
        TEST(q_trim_a_deletion_of_missing_segments_is_not_answered_while_a_replica_has_them),
        TEST(q_missing_a_follower_that_is_too_far_behind_sets_its_records_aside),
        TEST(q_missing_is_not_forgotten_with_meta_properties),
        TEST_LOOP(q_missing_passes_on_to_a_follower_that_copies_such_a_log, 0, 2),
        TEST_LOOP(q_missing_without_another_copy_the_partition_goes_on, 0, 2),
        TEST_LOOP(q_refuse_a_follower_with_committed_records_takes_over, 0, 4),
        TEST_LOOP(q_refuse_of_two_histories_the_shorter_one_is_set_aside, 0, 2),
        TEST(q_refuse_the_partition_waits_for_a_replica_that_has_everything),
        TEST_LOOP(q_match_an_empty_follower_does_not_join_with_its_start_from_before_an_unclean_election, 0, 2),
        TEST(q_match_a_follower_gets_back_what_it_had_compacted_before_an_unclean_election),
        TEST(q_refuse_an_unclean_election_is_not_undone),
        TEST_LOOP(q_leader_after_crashes_without_flushes_the_longest_log_leads, 0, 2),
    };
    return check_main("set_aside", tests, COUNT_OF(tests), NULL, NULL);
}
