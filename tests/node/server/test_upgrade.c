/* M-UPGRADE: whole nodes start on metadata of a lower skiff.version. tests/system/released has the data of real releases. */
#include "tests/node/fixture/one_partition.h"

#include "controller/control/upgrade_control.h"

#define RECORDS 20
#define NODES   5

static const struct image *image_on(int32_t node) { return controller_node_image(f->nodes[node].controller); }
static uint32_t level_of(const char *feature) { return image_feature_level(image_on(0), feature); }

static void crash_running(enum sim_crash how)
{
    for (int32_t node = 0; node < NODES; node++)
        if (sim_node_is_running(host_of(node))) sim_node_crash(host_of(node), how);
}

static void start_nodes_before(int32_t end)
{
    for (int32_t node = 0; node < end; node++)
        if (!sim_node_is_running(host_of(node))) sim_node_start(host_of(node));
}

/* Leaves the metadata as a release with that level would have, and no node running. */
static void stop_at_level(uint32_t level)
{
    struct records records;
    struct partition_state state;
    records_init(&records);
    records_add_feature(&records, FEATURE_SKIFF, level);
    records_add_feature(&records, FEATURE_TRANSACTION, level < 5 ? 0 : 1);
    records_add_feature(&records, FEATURE_SHARE, level < 7 ? 0 : 1);
    partition_state_of(image_on(0), image_topic_by_id(image_on(0), topic_id), 0, &state);
    state.unclean_epoch = 0;
    state.partition_epoch++;
    if (level < 8) records_add_partition_change(&records, topic_id, 0, &state);
    fixture_commit_records(f, &records);
    crash_running(SIM_CRASH_PROCESS);
}

static void begin_with_records(const char *settings)
{
    begin_with(settings, 3);
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    sim_run_for(f->sim, 6L * SIM_SECOND); /* the checkpoints have the high watermark */
}

static void check_nothing_is_served(int32_t node_count, uint32_t level)
{
    sim_run_for(f->sim, 20L * SIM_SECOND);
    ck_assert_uint_eq(level_of(FEATURE_SKIFF), level);
    for (int32_t node = 0; node < node_count; node++)
        ck_assert(!broker_node_is_active(f->nodes[node].broker) && !controller_node_is_leader(f->nodes[node].controller));
}

static bool has_all_records(void)
{
    for (int32_t node = 0; node < 3; node++)
        if (replica_on(node).log_end != RECORDS || replica_on(node).isr_count != 3) return false;
    return true;
}

/* With `_i` the last node is named as lost, and never starts. */
START_TEST(m_upgrade_waits_for_every_node_that_is_not_named_as_lost)
{
    begin_with_records("num.shards=1\nupgrade.lost.nodes=7");
    stop_at_level(8);
    start_nodes_before(NODES - 1);
    check_nothing_is_served(NODES - 1, 8);
    if (_i) crash_running(SIM_CRASH_PROCESS);
    if (_i) f->settings = "num.shards=1\nupgrade.lost.nodes=7, 4";
    start_nodes_before(_i ? NODES - 1 : NODES);
    AWAIT(has_all_records());
    ck_assert_uint_eq(level_of(FEATURE_SKIFF), SKIFF_LEVEL_MIN);
    fixture_end(f);
}
END_TEST

/* With min.insync.replicas=1, only the last replica that leaves the ISR may lead. */
START_TEST(m_upgrade_a_lost_node_leaves_the_isr_first)
{
    begin_with_records("num.shards=1\nupgrade.lost.nodes=2");
    set_topic("min.insync.replicas", "1");
    stop_at_level(8);
    sim_net_partition(f->sim, 0b00100, 0b11011); /* so its port does not refuse connections */
    for (int32_t node = 0; node < NODES; node++)
        if (node != 2) sim_node_start(host_of(node));
    AWAIT(replica_on(0).isr_count == 2 && replica_on(0).high_watermark == RECORDS);
    fixture_end(f);
}
END_TEST

START_TEST(m_upgrade_switches_on_only_the_features_that_the_old_level_lacked)
{
    static const uint32_t cases[][3] = {{2, 2, 2}, {5, 1, 2}, {7, 1, 1}};
    begin_with_records("num.shards=1");
    stop_at_level(cases[_i][0]);
    start_nodes_before(NODES);
    AWAIT(has_all_records());
    ck_assert(level_of(FEATURE_TRANSACTION) == cases[_i][1] && level_of(FEATURE_SHARE) == cases[_i][2]);
    fixture_end(f);
}
END_TEST

/* 0: the topic asks for compaction. 1: the config of a single node does. */
START_TEST(m_upgrade_does_not_begin_to_compact_a_topic)
{
    begin_with_records("num.shards=1\nlog.cleaner.enable=false");
    if (!_i) set_topic("cleanup.policy", "compact,delete");
    stop_at_level(2);
    f->settings = "num.shards=1";
    if (_i) f->nodes[2].own_settings = "log.cleanup.policy=compact";
    start_nodes_before(NODES);
    check_nothing_is_served(NODES, 2);
    crash_running(SIM_CRASH_PROCESS);
    f->settings = "num.shards=1\nlog.cleaner.enable=false";
    start_nodes_before(NODES);
    AWAIT(has_all_records());
    fixture_end(f);
}
END_TEST

/* Node 2 has the records that an unclean election gave up, and the metadata of level 7 does not record that election. */
static void stop_after_unrecorded_election(void)
{
    begin_with("num.shards=1", 3);
    set_topic("unclean.leader.election.enable", "true");
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    fixture_connect_to(f, 1);
    fixture_fill(f, TOPIC, -1, 2 * RECORDS, fixture_batch("given up"));
    sim_run_for(f->sim, 6L * SIM_SECOND);
    for (int32_t node = 1; node <= 2; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    sim_node_start(host_of(0));
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    sim_node_start(host_of(1));
    AWAIT(replica_on(0).isr_count == 2);
    fixture_connect(f);
    set_topic("unclean.leader.election.enable", "false");
    fixture_fill(f, TOPIC, -1, RECORDS, fixture_batch("acknowledged"));
    stop_at_level(7);
}

static uint64_t count_disk_operations(void)
{
    uint64_t count = 0;
    for (int32_t node = 0; node < NODES; node++) count += sim_disk_operations(host_of(node));
    return count;
}

static bool is_raised_everywhere(void) { return sim_mark_count(f->sim, "a cluster was raised from a lower level") == NODES; }

/* Each of the runs takes every CUT_STRIDE-th operation, from the start of the nodes until all have applied the new level. */
#define CUT_STRIDE 4
START_TEST(m_upgrade_all_nodes_lose_power_at_every_operation)
{
    bool is_over = false;
    for (uint64_t operations = (uint64_t)_i; !is_over; operations += CUT_STRIDE) {
        stop_after_unrecorded_election();
        start_nodes_before(NODES);
        const uint64_t cut_at = count_disk_operations() + operations;
        const int64_t limit_us = sim_now_us(f->sim) + 60L * SIM_SECOND;
        while (count_disk_operations() < cut_at && !(is_over = is_raised_everywhere()))
            ck_assert(sim_step(f->sim) && sim_now_us(f->sim) < limit_us);
        crash_running(SIM_CRASH_POWER);
        start_nodes_before(NODES);
        AWAIT(has_all_records());
        ck_assert_int_eq(replica_manager_activity(first_replicas(f->nodes[2].broker)).set_aside_logs, 1);
        fixture_end(f);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(m_upgrade_waits_for_every_node_that_is_not_named_as_lost, 0, 2),
        TEST(m_upgrade_a_lost_node_leaves_the_isr_first),
        TEST_LOOP(m_upgrade_switches_on_only_the_features_that_the_old_level_lacked, 0, 3),
        TEST_LOOP(m_upgrade_does_not_begin_to_compact_a_topic, 0, 2),
        TEST_LOOP(m_upgrade_all_nodes_lose_power_at_every_operation, 0, CUT_STRIDE),
    };
    return check_main("upgrade", tests, COUNT_OF(tests), NULL, NULL);
}
