/* Whole nodes, when files are gone or old: no replica that has acknowledged records gives them up for one that lacks them. */
#include "tests/node/fixture/nodes.h"

#include "broker/log/checkpoint.h"
#include "broker/log/log_aside.h"
#include "proto/errors.h"
#include "tests/unit/suite.h"

#include <stdio.h>

#define TOPIC          "kept"
#define RESOURCE_TOPIC 2
#define RECORDS        20

static struct fixture *f;
static struct uuid topic_id;

#define AWAIT(condition)                                                                                                                   \
    for (int64_t until_us = sim_now_us(f->sim) + (60L * SIM_SECOND); !(condition); sim_run_for(f->sim, 10L * SIM_MS))                      \
    CHECK_THAT(sim_now_us(f->sim) < until_us, "waited in vain for %s", #condition)

static struct sim_node *host_of(int32_t node) { return f->nodes[node].host.node; }

static struct replica_info replica_on(int32_t node)
{
    struct replica_info info = {0};
    (void)broker_node_replica_info(f->nodes[node].broker, topic_id, 0, &info);
    return info;
}

static int32_t asides_on(int32_t node)
{
    return replica_manager_activity(replicas_with(f->nodes[node].broker, topic_id, 0)).set_aside_logs;
}

static void set_topic(const char *name, const char *value)
{
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, TOPIC, name, 0, value), KAFKA_NONE);
}

/* Nodes 0 and 1 have the replicas, and 0 leads. The other three keep the quorum. */
static void begin(const char *settings)
{
    f = fixture_create_nodes(settings, 5);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1}, 2);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_topic("min.insync.replicas", "2");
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
    sim_run_for(f->sim, 5L * SIM_SECOND);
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

/* A copy from after the node's last registration is not noticed. `_i`: it has half of the records, otherwise none. */
static void let_old_copy_lead(int has_half)
{
    begin("num.shards=1");
    if (has_half) produce_and_settle();
    sim_disk_keep_copy(host_of(0));
    produce_and_settle();
    restart_both(NULL, true);
    AWAIT(replica_on(0).role == PARTITION_LEADER);
}

START_TEST(q_aside_a_follower_keeps_what_its_leader_has_lost)
{
    char note[PATH_BYTES_MAX + 32];
    const int64_t kept = _i ? RECORDS : 0;
    let_old_copy_lead(_i);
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
    let_old_copy_lead(1);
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

START_TEST(q_aside_a_tail_that_was_never_committed_is_just_cut)
{
    begin("num.shards=1");
    set_topic("min.insync.replicas", "1");
    produce_and_settle();
    sim_net_partition(f->sim, 1, 30);
    fixture_fill(f, TOPIC, 1, 5, fixture_batch("only at the leader"));
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    sim_net_heal(f->sim);
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert(replica_on(0).log_end == RECORDS && asides_on(0) == 0);
    fixture_end(f);
}
END_TEST

/* ---- flush.messages and flush.ms ---- */

static const char *const policies[] = {"log.flush.policy=fsync", "log.flush.policy=os"};

START_TEST(q_dur_with_flush_messages_an_answer_waits_for_the_flush)
{
    begin(policies[_i]);
    set_topic("flush.messages", "1");
    for (int acks = -1; acks <= 1; acks += 2) {
        sim_disk_stall_commits(host_of(0), sim_now_us(f->sim) + SIM_SECOND);
        fixture_fill(f, TOPIC, (int16_t)acks, 1, fixture_batch("flushed"));
        ck_assert_int_eq(replica_on(0).durable_end, replica_on(0).log_end);
    }
    sim_disk_stall_commits(host_of(1), sim_now_us(f->sim) + SIM_SECOND);
    fixture_fill(f, TOPIC, -1, 1, fixture_batch("flushed"));
    ck_assert_int_eq(replica_on(1).durable_end, 3);
    fixture_end(f);
}
END_TEST

START_TEST(q_dur_with_the_policy_os_a_flush_comes_after_so_many_records_or_so_long)
{
    begin(policies[1]);
    set_topic("flush.messages", "5");
    fixture_fill(f, TOPIC, 1, 9, fixture_batch("counted"));
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert_int_eq(replica_on(0).durable_end, 5);
    set_topic("flush.ms", "500");
    sim_run_for(f->sim, SIM_SECOND);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("timed"));
    sim_run_for(f->sim, 400L * SIM_MS);
    ck_assert_int_eq(replica_on(0).durable_end, 9);
    sim_run_for(f->sim, 200L * SIM_MS);
    ck_assert(replica_on(0).durable_end == 10 && replica_on(1).durable_end == 10);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(d_claim_a_replica_whose_files_were_removed_is_not_elected, 0, 2),
        TEST_LOOP(q_aside_a_follower_keeps_what_its_leader_has_lost, 0, 2),
        TEST_LOOP(q_aside_no_power_cut_loses_the_records_meanwhile, 0, 16),
        TEST(q_aside_a_tail_that_was_never_committed_is_just_cut),
        TEST_LOOP(q_dur_with_flush_messages_an_answer_waits_for_the_flush, 0, 2),
        TEST(q_dur_with_the_policy_os_a_flush_comes_after_so_many_records_or_so_long),
    };
    return check_main("set_aside", tests, COUNT_OF(tests), NULL, NULL);
}
