/* Q-ACKS1 on whole nodes: no early change of the leader loses a record that was acknowledged with acks=1. */
#include "tests/node/fixture/one_partition.h"

#include "controller/metadata/demotion.h"

#define HICCUP_US  (2500L * SIM_MS)
#define REBALANCES "auto.leader.rebalance.enable=true\n"

static int64_t acked_end;

static const struct image_partition *state_of(const char *topic) { return &fixture_topic(f, 4, topic)->partitions[0]; }
static const struct image_partition *state(void) { return state_of(TOPIC); }

static void send_one(int16_t acks)
{
    struct buf *batch = fixture_batch("value");
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL(TOPIC), .partition_data = &data, .partition_data_count = 1};
    caller_send(&f->caller, API_PRODUCE, 9,
                &(struct produce_request){.acks = acks, .timeout_ms = acks == 1 ? 0 : 1000, .topic_data = &topic, .topic_data_count = 1});
    buf_unref(batch);
}

/* An offset that is given twice shows a loss. */
static int16_t take_answer(void)
{
    ck_assert(caller_wait(&f->caller, 30L * SIM_SECOND));
    if (f->caller.err) return KAFKA_NETWORK_EXCEPTION;
    const struct produce_response *response = caller_answer(&f->caller);
    const struct produce_response_partition_responses *answer = &response->responses[0].partition_responses[0];
    if (answer->error_code != KAFKA_NONE) return answer->error_code;
    ck_assert_int_ge(answer->base_offset, acked_end);
    acked_end = answer->base_offset + 1;
    return KAFKA_NONE;
}

static int16_t produce_one(int16_t acks)
{
    if (f->caller.is_closed) return KAFKA_NETWORK_EXCEPTION;
    send_one(acks);
    return take_answer();
}

static void produce_to_leader_for(int64_t duration_us)
{
    for (int64_t until_us = sim_now_us(f->sim) + duration_us; sim_now_us(f->sim) < until_us;) {
        if (produce_one(1) == KAFKA_NONE) continue;
        sim_run_for(f->sim, 20L * SIM_MS);
        fixture_connect_to(f, state()->leader);
    }
}

static void begin_with_acks_one(const char *settings)
{
    begin_with(settings, 3);
    fixture_create_topic_on(f, "other", (int32_t[]){0, 1, 2}, 3);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    acked_end = 0;
    ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    sim_run_for(f->sim, 100L * SIM_MS);
}

/* From now on the followers get nothing, but for too short a time to be reported. */
static void acknowledge_alone(void)
{
    sim_node_pause(host_of(1));
    sim_node_pause(host_of(2));
    for (int i = 0; i < 5; i++) ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    sim_run_for(f->sim, 10L * SIM_MS);
}

static void resume_followers(void)
{
    sim_node_resume(host_of(1));
    sim_node_resume(host_of(2));
}

static void check_nothing_is_lost(void)
{
    AWAIT(state()->leader != NO_LEADER && state()->isr_count == 3);
    sim_run_for(f->sim, SIM_SECOND);
    fixture_connect_to(f, state()->leader);
    ck_assert_int_eq(produce_one(-1), KAFKA_NONE);
    fixture_end(f);
}

START_TEST(q_acks1_a_leader_that_is_stopped_or_cut_off_keeps_only_its_partitions_with_acks_one)
{
    begin_with_acks_one(REBALANCES);
    acknowledge_alone();
    if (_i) sim_net_partition(f->sim, 1, 0x1e);
    if (!_i) sim_node_pause(host_of(0));
    resume_followers();
    sim_run_for(f->sim, HICCUP_US);
    ck_assert_int_eq(state_of("other")->leader, 1);
    ck_assert_int_eq(state()->leader, 0);
    sim_node_resume(host_of(0));
    sim_net_heal(f->sim);
    AWAIT(state_of("other")->leader == 0 && state_of("other")->isr_count == 3);
    ck_assert_int_eq(state()->leader_epoch, 0);
    check_nothing_is_lost();
}
END_TEST

/* The second case has no demotion, and gives way after log.flush.stall.ms. Both get their leadership back under load. */
START_TEST(q_acks1_a_leader_whose_disk_hangs_lets_its_followers_catch_up)
{
    begin_with_acks_one(_i ? REBALANCES "broker.demotion.enable=false\nlog.flush.stall.ms=1000" : REBALANCES);
    sim_disk_stall_commits(host_of(0), sim_now_us(f->sim) + 4L * SIM_SECOND);
    produce_to_leader_for(3500L * SIM_MS);
    ck_assert_int_eq(state()->leader, 1);
    produce_to_leader_for(8L * SIM_SECOND);
    ck_assert_int_eq(state()->leader, 0);
    check_nothing_is_lost();
}
END_TEST

/* The leader's clock is behind, or its disk stalls. Just then the followers' disks are slow, but not for long enough to be reported. */
START_TEST(q_acks1_a_handover_waits_for_followers_that_are_behind)
{
    begin_with_acks_one(_i ? "broker.demotion.enable=false\nlog.flush.stall.ms=1000" : "");
    if (_i) {
        sim_disk_stall_commits(host_of(0), sim_now_us(f->sim) + (5L * SIM_SECOND));
        produce_to_leader_for(600L * SIM_MS);
    } else {
        sim_node_shift_wall_clock(host_of(0), -2L * 3600 * 1000);
    }
    for (int32_t node = 1; node <= 2; node++) {
        if (_i) sim_env_hold_up(f->nodes[node].host.env, 900L * SIM_MS); /* with three disks that hang, the quorum would decide nothing */
        if (!_i) sim_disk_stall_commits(host_of(node), sim_now_us(f->sim) + (900L * SIM_MS));
    }
    produce_to_leader_for(3L * SIM_SECOND);
    ck_assert_int_ne(state()->leader, 0);
    check_nothing_is_lost();
}
END_TEST

static void hold_up_metadata(int64_t duration_us)
{
    sim_env_hold_up(f->nodes[0].controller_loop, duration_us);
    fixture_connect_to(f, 4);
    fixture_create_topic_on(f, "news", (int32_t[]){4}, 1);
    fixture_connect(f);
}

static void elect_another_controller(void)
{
    sim_node_pause(host_of(0));
    sim_run_for(f->sim, HICCUP_US);
    sim_node_resume(host_of(0));
    sim_run_for(f->sim, 7L * SIM_SECOND);
}

/* Their controllers vote at once, but their brokers register only after the election. */
static void restart_followers_slowly(void)
{
    for (int32_t node = 1; node <= 2; node++) sim_node_crash(host_of(node), SIM_CRASH_PROCESS);
    AWAIT(state()->isr_count == 1);
    for (int32_t node = 1; node <= 2; node++) {
        sim_node_start(host_of(node));
        sim_env_hold_up(f->nodes[node].host.env, 12L * SIM_SECOND);
    }
}

/* In the second case the followers restart, and the leader never learns their new broker epochs. */
START_TEST(q_acks1_a_leader_that_applies_no_metadata_resigns_when_its_followers_have_caught_up)
{
    begin_with_acks_one(REBALANCES);
    if (_i) restart_followers_slowly();
    elect_another_controller();
    ck_assert_int_eq(state()->isr_count, _i ? 1 : 3);
    hold_up_metadata(80L * SIM_SECOND);
    for (int i = 0; i < 5; i++) ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    AWAIT(state()->leader > 0);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(replica_on(state()->leader).log_end, acked_end);
    fixture_connect(f);
    send_one(1);
    ck_assert(!caller_wait(&f->caller, 25L * SIM_SECOND) || take_answer() != KAFKA_NONE);

    AWAIT(state()->leader == 0);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    produce_to_leader_for(100L * SIM_MS);
    acknowledge_alone();
    resume_followers();
    check_nothing_is_lost();
}
END_TEST

/* One of its followers dies. In the second case its only follower applies no metadata either. In the third its only follower dies, and
 * never falls behind, because the partition is idle. */
START_TEST(a_leader_that_applies_no_metadata_goes_on_without_a_successor)
{
    int32_t replicas = _i ? 2 : 3;
    begin_with("", replicas);
    acked_end = 0;
    sim_node_pause(host_of(1));
    ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    elect_another_controller();
    sim_node_resume(host_of(1));
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(state()->isr_count, replicas);
    if (_i == 1) sim_env_hold_up(f->nodes[1].controller_loop, 70L * SIM_SECOND);
    hold_up_metadata(70L * SIM_SECOND);
    if (_i != 1) sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    int idle_seconds = _i == 2 ? 35 : 0;
    sim_run_for(f->sim, (int64_t)idle_seconds * SIM_SECOND);
    for (int second = idle_seconds; second < 50; second++) {
        fixture_connect(f);
        ck_assert_int_eq(produce_one(1), KAFKA_NONE);
        ck_assert_int_eq(state()->leader, 0);
        sim_run_for(f->sim, SIM_SECOND);
    }
    sim_run_for(f->sim, 25L * SIM_SECOND);
    fixture_end(f);
}
END_TEST

/* The outsider fetches, but cannot join the ISR, because the leader does not learn of its return. The successor dies while the partition
 * is idle. Neither is the active controller, as the leader would not find the next one. */
START_TEST(a_leader_that_applies_no_metadata_does_not_resign_for_a_live_replica_outside_the_isr)
{
    begin_with_acks_one("");
    elect_another_controller();
    int32_t successor = controller_node_is_leader(f->nodes[1].controller) ? 3 : 1;
    int32_t outsider = controller_node_is_leader(f->nodes[2].controller) ? 3 : 2;
    fixture_connect(f);
    ck_assert_int_eq(fixture_reassign(f, TOPIC, (int32_t[]){0, successor, outsider}, 3), KAFKA_NONE);
    AWAIT(state()->replica_count == 3 && state()->isr_count == 3);
    sim_node_crash(host_of(outsider), SIM_CRASH_PROCESS);
    AWAIT(fixture_topic(f, 0, TOPIC)->partitions->isr_count == 2);
    hold_up_metadata(70L * SIM_SECOND);
    ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    sim_node_start(host_of(outsider));
    AWAIT(replica_on(successor).log_end == acked_end && image_is_active(broker_node_image(f->nodes[4].broker), outsider));
    sim_node_crash(host_of(successor), SIM_CRASH_PROCESS);
    sim_run_for(f->sim, 35L * SIM_SECOND);
    ck_assert_int_eq(replica_on(outsider).log_end, acked_end);
    ck_assert(!node_ids_contain(image_isr(state()), outsider));
    fixture_connect(f);
    send_one(1);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    ck_assert_int_eq(take_answer(), KAFKA_NONE);
    ck_assert_int_eq(state()->leader, 0);
    AWAIT(fixture_topic(f, 0, "news"));
    fixture_end(f);
}
END_TEST

START_TEST(a_leader_that_applies_no_metadata_resigns_if_its_dead_follower_has_all_acknowledged_records)
{
    begin_with_acks_one("");
    elect_another_controller();
    hold_up_metadata(50L * SIM_SECOND);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    ck_assert_int_ne(produce_one(-1), KAFKA_NONE);
    sim_run_for(f->sim, 40L * SIM_SECOND);
    ck_assert_int_eq(state()->leader, 1);
    sim_node_start(host_of(2));
    check_nothing_is_lost();
}
END_TEST

/* A successor would not wait for its lease, so two coordinators could answer at once. */
START_TEST(a_returning_broker_is_not_fenced_out_of_a_leadership)
{
    begin("");
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    elect_another_controller();
    int32_t epoch = state()->leader_epoch;
    sim_net_partition(f->sim, 1, 0x1e);
    sim_run_for(f->sim, HICCUP_US);
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_int_eq(state()->leader_epoch, epoch);
    fixture_end(f);
}
END_TEST

START_TEST(q_acks1_the_first_batch_waits_for_the_consent)
{
    begin_with("", 3);
    acked_end = 0;
    for (int32_t node = 1; node < 5; node++) sim_node_pause(host_of(node));
    send_one(1);
    ck_assert(!caller_wait(&f->caller, 300L * SIM_MS));
    for (int32_t node = 2; node < 5; node++) sim_node_resume(host_of(node));
    ck_assert_int_eq(take_answer(), KAFKA_NONE);
    ck_assert_int_eq(replica_on(1).log_end, 0);
    AWAIT(state()->leader_acks == LEADER_ACKS_ON);
    fixture_end(f);
}
END_TEST

START_TEST(leader_acks_end_when_nobody_uses_them)
{
    begin_with_acks_one("replica.lag.time.max.ms=1000");
    ck_assert_int_eq(state()->leader_acks, LEADER_ACKS_ON);
    sim_run_for(f->sim, 9L * SIM_SECOND);
    ck_assert_int_eq(state()->leader_acks, LEADER_ACKS_ON);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert_int_eq(state()->leader_acks, LEADER_ACKS_OFF);
    fixture_end(f);
}
END_TEST

START_TEST(acks_one_works_below_min_insync_replicas)
{
    begin("");
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    AWAIT(state()->isr_count == 1);
    acked_end = 0;
    ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

/* Node 0 reaches only its follower, and so is demoted without hearing of it. It commits all the while. */
START_TEST(a_broker_that_makes_progress_answers_before_it_closes_a_connection)
{
    begin("");
    sim_run_for(f->sim, 2L * SIM_SECOND);
    acked_end = 0;
    ck_assert_int_eq(produce_one(1), KAFKA_NONE);
    AWAIT(state()->leader_acks == LEADER_ACKS_ON);
    sim_disk_set_commit_latency(host_of(1), 200L * SIM_MS, 201L * SIM_MS);
    sim_net_hold(f->sim, 0x1c, 1);
    int64_t answered = 1;
    for (int i = 0; i < 30 && produce_one(-1) == KAFKA_NONE; i++) answered++;
    ck_assert_uint_eq(sim_mark_count(f->sim, "a broker that may be demoted disconnected its clients"), 1);
    ck_assert_int_eq(replica_on(0).log_end, answered);
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 4L * SIM_SECOND);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_acks1_a_leader_that_is_stopped_or_cut_off_keeps_only_its_partitions_with_acks_one, 0, 2),
        TEST_LOOP(q_acks1_a_leader_whose_disk_hangs_lets_its_followers_catch_up, 0, 2),
        TEST_LOOP(q_acks1_a_handover_waits_for_followers_that_are_behind, 0, 2),
        TEST_LOOP(q_acks1_a_leader_that_applies_no_metadata_resigns_when_its_followers_have_caught_up, 0, 2),
        TEST_LOOP(a_leader_that_applies_no_metadata_goes_on_without_a_successor, 0, 3),
        TEST(a_leader_that_applies_no_metadata_does_not_resign_for_a_live_replica_outside_the_isr),
        TEST(a_leader_that_applies_no_metadata_resigns_if_its_dead_follower_has_all_acknowledged_records),
        TEST(a_returning_broker_is_not_fenced_out_of_a_leadership),
        TEST(q_acks1_the_first_batch_waits_for_the_consent),
        TEST(leader_acks_end_when_nobody_uses_them),
        TEST(acks_one_works_below_min_insync_replicas),
        TEST(a_broker_that_makes_progress_answers_before_it_closes_a_connection),
    };
    return check_main("leader_acks", tests, COUNT_OF(tests), NULL, NULL);
}
