/* Q-LONGEST on whole nodes: all replicas crash before a checkpoint has the high watermark, and one returns from an old copy. */
#include "tests/node/fixture/one_partition.h"

#define OLD_RECORDS     10
#define ALL_RECORDS     100
#define RESOURCE_BROKER 4

static const struct image_partition *state(void) { return &fixture_topic(f, 4, TOPIC)->partitions[0]; }
static int32_t tails_on(int32_t node)
{
    return replica_manager_activity(replicas_with(f->nodes[node].broker, topic_id, 0)).unconfirmed_tails;
}

enum old_copy { COPY_OF_SAME_EPOCH, COPY_OF_EMPTY_LOG, COPY_OF_EARLIER_EPOCH, COPY_KINDS };

/* The nodes crash in the order 0, 1, 2, so the ELR has the last min.insync.replicas of them. */
static void crash_all_and_put_back(int32_t old, const char *min_insync, enum old_copy kind)
{
    begin_with("num.shards=1\nreplica.high.watermark.checkpoint.interval.ms=600000", 3);
    set_topic("min.insync.replicas", min_insync);
    if (kind == COPY_OF_EMPTY_LOG) sim_disk_keep_copy(host_of(old));
    fixture_fill(f, TOPIC, -1, OLD_RECORDS, fixture_batch("old"));
    if (kind != COPY_OF_EMPTY_LOG) sim_disk_keep_copy(host_of(old));
    if (kind == COPY_OF_EARLIER_EPOCH) {
        sim_node_pause(host_of(0));
        AWAIT(state()->leader == 1);
        sim_node_resume(host_of(0));
        AWAIT(state()->isr_count == 3);
        fixture_connect_to(f, 1);
    }
    fixture_fill(f, TOPIC, -1, ALL_RECORDS - OLD_RECORDS, fixture_batch("new"));
    for (int32_t node = 0; node < 3; node++) {
        sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
        if (node < 2) sim_run_for(f->sim, 500L * SIM_MS);
    }
    sim_disk_put_back_beside(host_of(old), "/data/controller");
}

START_TEST(q_longest_the_replica_that_starts_first_does_not_lead_with_a_short_log)
{
    const int32_t old = _i % 3;
    crash_all_and_put_back(old, _i % 6 < 3 ? "2" : "1", (enum old_copy)(_i / 6));
    for (int32_t i = 0; i < 3; i++) {
        sim_node_start(host_of((old + i) % 3));
        sim_run_for(f->sim, 1500L * SIM_MS);
    }
    ck_assert_msg(state()->leader != NO_LEADER, "all have reported, so nothing is waited for");
    AWAIT(state()->isr_count == 3);
    for (int32_t node = 0; node < 3; node++) {
        AWAIT(replica_on(node).high_watermark == ALL_RECORDS);
        ck_assert_int_eq(tails_on(node), 0);
    }
    fixture_end(f);
}
END_TEST

static void note_stopped(void *is_stopped, bool is_clean) { *(bool *)is_stopped = is_clean; }

START_TEST(q_longest_a_clean_restart_does_not_hide_the_crash_before_it)
{
    static bool is_stopped = false;
    crash_all_and_put_back(2, "2", COPY_OF_SAME_EPOCH);
    sim_node_start(host_of(2));
    sim_run_for(f->sim, SIM_SECOND);
    broker_node_stop(f->nodes[2].broker, 5000, note_stopped, &is_stopped);
    AWAIT(is_stopped);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    sim_node_start(host_of(2));
    sim_run_for(f->sim, SIM_SECOND);
    for (int32_t node = 0; node < 2; node++) sim_node_start(host_of(node));
    AWAIT(state()->isr_count == 3);
    ck_assert_int_eq(replica_on(2).log_end, ALL_RECORDS);
    fixture_end(f);
}
END_TEST

START_TEST(q_longest_the_election_waits_five_seconds_and_a_longer_log_is_then_set_aside)
{
    crash_all_and_put_back(2, "2", COPY_OF_SAME_EPOCH);
    sim_node_start(host_of(2));
    AWAIT(state()->isr_count == 0 && image_is_active(broker_node_image(f->nodes[4].broker), 2));
    sim_run_for(f->sim, 4L * SIM_SECOND);
    ck_assert_int_eq(state()->leader, NO_LEADER);
    sim_run_for(f->sim, 2500L * SIM_MS);
    ck_assert_int_eq(state()->leader, 2);
    sim_node_start(host_of(0));
    AWAIT(state()->isr_count == 2);
    ck_assert_int_eq(tails_on(0), 1);
    fixture_end(f);
}
END_TEST

START_TEST(q_longest_the_wait_begins_with_the_first_candidate)
{
    crash_all_and_put_back(2, "2", COPY_OF_SAME_EPOCH);
    sim_disk_wipe(host_of(0));
    sim_node_start(host_of(0));
    sim_run_for(f->sim, 20L * SIM_SECOND);
    sim_node_start(host_of(2));
    sim_run_for(f->sim, 3L * SIM_SECOND);
    sim_node_start(host_of(1));
    AWAIT(state()->leader != NO_LEADER);
    ck_assert_int_eq(state()->leader, 1);
    fixture_end(f);
}
END_TEST

START_TEST(a_member_of_the_elr_that_has_not_crashed_is_elected_without_a_wait)
{
    begin("replica.lag.time.max.ms=1000");
    fixture_fill(f, TOPIC, -1, 1, fixture_batch("committed"));
    sim_net_partition(f->sim, 1, 2);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("only on the leader"));
    AWAIT(state()->elr_count == 1);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_run_for(f->sim, 500L * SIM_MS);
    ck_assert_int_eq(state()->leader, 1);
    fixture_end(f);
}
END_TEST

START_TEST(a_partition_that_began_with_too_few_replicas_outlives_the_disk_of_its_leader)
{
    f = fixture_create_nodes("num.shards=1", 5);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, "", "min.insync.replicas", 0, "2"), KAFKA_NONE);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    AWAIT(!image_is_active(broker_node_image(f->nodes[4].broker), 1));
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1}, 2);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_wipe(host_of(0));
    sim_node_start(host_of(_i));
    sim_run_for(f->sim, 20L * SIM_SECOND);
    sim_node_start(host_of(1 - _i));
    AWAIT(state()->isr_count == 2);
    ck_assert_int_le(state()->unclean_epoch, 0);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_longest_the_replica_that_starts_first_does_not_lead_with_a_short_log, 0, 6 * COPY_KINDS),
        TEST(q_longest_a_clean_restart_does_not_hide_the_crash_before_it),
        TEST(q_longest_the_election_waits_five_seconds_and_a_longer_log_is_then_set_aside),
        TEST(q_longest_the_wait_begins_with_the_first_candidate),
        TEST(a_member_of_the_elr_that_has_not_crashed_is_elected_without_a_wait),
        TEST_LOOP(a_partition_that_began_with_too_few_replicas_outlives_the_disk_of_its_leader, 0, 2),
    };
    return check_main("longest_log", tests, COUNT_OF(tests), NULL, NULL);
}
