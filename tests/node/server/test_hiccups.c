/* Whole nodes whose processes, networks or disks hang for a while: afterwards all is as before, without an operator. */
#include "tests/node/fixture/one_partition.h"

static const struct image_partition *state(void) { return &fixture_topic(f, 4, TOPIC)->partitions[0]; }
static void produce_all(void) { fixture_fill(f, TOPIC, -1, 1, fixture_batch("value")); }

static void send_all(void) { fixture_send_record(&f->caller, TOPIC, 0); }

/* The cases: the follower or the leader, stopped or cut off. */
START_TEST(no_hiccup_leaves_one_replica_in_sync)
{
    const int32_t sick = _i % 2;
    begin("");
    set_topic("min.insync.replicas", "1");
    sim_run_for(f->sim, 2L * SIM_SECOND);
    if (_i < 2) sim_node_pause(host_of(sick));
    if (_i >= 2) sim_net_partition(f->sim, 1u << sick, 0x1f & ~(1u << sick));
    sim_run_for(f->sim, 4L * SIM_SECOND);
    ck_assert_int_eq(state()->leader, 1 - sick);
    ck_assert_int_eq(state()->isr_count, 2);
    fixture_end(f);
}
END_TEST

START_TEST(a_follower_rejoins_at_once_after_each_hiccup)
{
    begin_with("", 3);
    for (int hiccup = 0; hiccup < 6; hiccup++) {
        sim_run_for(f->sim, SIM_SECOND);
        sim_node_pause(host_of(2));
        produce_all();
        ck_assert_uint_eq(replica_on(0).isr_count, 2);
        sim_node_resume(host_of(2));
        sim_run_for(f->sim, SIM_SECOND);
        ck_assert_int_eq(state()->isr_count, 3);
    }
    fixture_end(f);
}
END_TEST

START_TEST(all_nodes_go_on_when_shared_storage_comes_back)
{
    begin_with("", 3);
    produce_all();
    for (int32_t node = 0; node < (_i ? 3 : 5); node++) sim_disk_stall_commits(host_of(node), sim_now_us(f->sim) + 12L * SIM_SECOND);
    send_all();
    sim_run_for(f->sim, 11L * SIM_SECOND);
    ck_assert_uint_ge(sim_mark_count(f->sim, "a log directory stalled"), 1);
    sim_run_for(f->sim, 4L * SIM_SECOND);
    for (int32_t node = 0; node < 5; node++) ck_assert(sim_node_is_running(host_of(node)));
    ck_assert_int_eq(state()->isr_count, 3);
    fixture_connect_to(f, state()->leader);
    produce_all();
    fixture_end(f);
}
END_TEST

START_TEST(the_replicas_of_a_stalled_directory_give_way_and_come_back)
{
    begin_with("broker.demotion.enable=false", 3);
    sim_disk_stall_commits(host_of(_i), sim_now_us(f->sim) + 15L * SIM_SECOND);
    send_all();
    sim_run_for(f->sim, 9L * SIM_SECOND);
    ck_assert_int_eq(state()->isr_count, 3);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert(!node_ids_contain(image_isr(state()), _i));
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[_i].broker, topic_id, 0)).stalled_dirs, 1);
    fixture_connect_to(f, state()->leader);
    produce_all();
    sim_run_for(f->sim, 5L * SIM_SECOND);
    ck_assert_int_eq(state()->isr_count, 3);
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[_i].broker, topic_id, 0)).stalled_dirs, 0);
    fixture_end(f);
}
END_TEST

START_TEST(a_stalled_follower_is_not_proposed_for_the_isr)
{
    begin("");
    fixture_create_topic_on(f, "idle", (int32_t[]){0, 1}, 2);
    sim_disk_stall_commits(host_of(1), sim_now_us(f->sim) + (40L * SIM_SECOND));
    send_all();
    sim_run_for(f->sim, 35L * SIM_SECOND);
    const struct image_partition *idle = &fixture_topic(f, 4, "idle")->partitions[0];
    ck_assert_int_eq(idle->isr_count, 1);
    ck_assert_int_lt(idle->partition_epoch, 10);
    sim_run_for(f->sim, 7L * SIM_SECOND);
    ck_assert_int_eq(idle->isr_count, 2);
    fixture_end(f);
}
END_TEST

static int16_t error_of_sent(void)
{
    const struct produce_response *response = caller_answer(&f->caller);
    ck_assert_ptr_nonnull(response);
    return response->responses->partition_responses->error_code;
}

/* Q-ACK. The leader's flush is slow, and its followers have the batch. */
START_TEST(a_demoted_leader_acknowledges_what_its_successor_commits)
{
    begin_with("", 3);
    produce_all();
    sim_run_for(f->sim, 2L * SIM_SECOND);
    sim_env_stall_commits(f->nodes[0].host.env, sim_now_us(f->sim) + (_i ? 20L : 3L) * SIM_SECOND);
    send_all();
    ck_assert_int_eq(error_of_sent(), _i ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_NONE);
    ck_assert_int_ne(state()->leader, 0);
    ck_assert_int_eq(replica_on(state()->leader).high_watermark, 2);
    fixture_end(f);
}
END_TEST

/* The successor has other batches at these offsets. With `_i` it has deleted one, and no longer knows where its own epoch began. */
START_TEST(a_demoted_leader_refuses_what_its_successor_never_had)
{
    static struct caller waiting[2];
    begin_with("", 3);
    produce_all();
    for (size_t i = 0; i < COUNT_OF(waiting); i++) caller_connect(&waiting[i], &f->client, &f->nodes[0].host, BROKER_PORT);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    sim_node_pause(host_of(0));
    for (size_t i = 0; i < COUNT_OF(waiting); i++) fixture_send_record(&waiting[i], TOPIC, 0);
    AWAIT(state()->leader > 0 && replica_on(state()->leader).role == PARTITION_LEADER);
    fixture_connect_to(f, state()->leader);
    produce_all();
    struct delete_records_request_topics topic = {SLICE_LITERAL(TOPIC), &(struct delete_records_request_partitions){.offset = 2}, 1};
    if (_i) (void)fixture_ask(f, API_DELETE_RECORDS, 2, &(struct delete_records_request){&topic, 1, .timeout_ms = 1});
    sim_node_resume(host_of(0));
    for (size_t i = 0; i < COUNT_OF(waiting); i++) {
        const struct produce_response *response = caller_answer(&waiting[i]);
        ck_assert_int_eq(response->responses->partition_responses->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
        caller_end(&waiting[i]);
    }
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(no_hiccup_leaves_one_replica_in_sync, 0, 4),
        TEST(a_follower_rejoins_at_once_after_each_hiccup),
        TEST_LOOP(all_nodes_go_on_when_shared_storage_comes_back, 0, 2),
        TEST_LOOP(the_replicas_of_a_stalled_directory_give_way_and_come_back, 0, 2),
        TEST_LOOP(a_demoted_leader_acknowledges_what_its_successor_commits, 0, 2),
        TEST_LOOP(a_demoted_leader_refuses_what_its_successor_never_had, 0, 2),
        TEST(a_stalled_follower_is_not_proposed_for_the_isr),
    };
    return check_main("hiccups", tests, COUNT_OF(tests), NULL, NULL);
}
