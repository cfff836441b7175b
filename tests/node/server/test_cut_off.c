/* Three whole nodes, one of which silently loses its network for a moment. test_controller_sessions.c tests the controller's part. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/node/fixture/await.h"
#include "tests/support/suite.h"

static const struct image_partition *partition_seen_by(const struct fixture *f, int32_t node)
{
    return &fixture_topic(f, node, "idle")->partitions[0];
}

static int32_t absent;

static bool is_set_aside(void *context)
{
    const struct image_partition *partition = partition_seen_by(context, (absent + 1) % 3);
    return !node_ids_contain(image_isr(partition), absent) && partition->leader != absent;
}

static bool is_whole(void *context)
{
    for (int32_t i = 0; i < 3; i++)
        if (partition_seen_by(context, i)->isr_count != 3) return false;
    return true;
}

/* Nobody writes, so no fetch tells the leader anything new: its connections even outlive the gap. */
START_TEST(p_isr_an_idle_replica_is_back_in_sync_after_a_gap_in_its_network)
{
    struct fixture *f = fixture_create_nodes("", 3);
    ck_assert_int_eq(fixture_create_topic(f, "idle", 1), KAFKA_NONE);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    absent = _i % 3;
    sim_net_partition(f->sim, 1u << absent, 7u & ~(1u << absent));
    ck_assert(sim_wait(f->sim, is_set_aside, f, 1500 * SIM_MS));
    sim_run_for(f->sim, _i * 100 * SIM_MS);
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 5 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

static int16_t fetch_error_at(struct fixture *f, int32_t node, int64_t offset)
{
    fixture_connect_to(f, node);
    return fixture_fetch(f, 11, "idle", offset, 0, "")->responses[0].partitions[0].error_code;
}

static int16_t produce_error_at(struct fixture *f, int32_t node, int32_t sequence)
{
    struct buf *batch = batch_of_producer(1, 7, sequence);
    fixture_connect_to(f, node);
    int16_t error = fixture_produce(f, 9, "idle", -1, batch)->responses[0].partition_responses[0].error_code;
    buf_unref(batch);
    return error;
}

/* Clients have gone on at the new leader. Told that they are wrong, a consumer would reset its offset, and a producer would give up. */
START_TEST(a_replaced_leader_does_not_judge_offsets_and_sequences)
{
    struct fixture *f = fixture_create_nodes("", 3);
    absent = _i % 3;
    int32_t next = (absent + 1) % 3;
    fixture_create_topic_on(f, "idle", (int32_t[]){absent, next, (absent + 2) % 3}, 3);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    ck_assert_int_eq(produce_error_at(f, absent, 0), KAFKA_NONE);
    ck_assert_int_eq(produce_error_at(f, absent, 2), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(fetch_error_at(f, absent, 2), KAFKA_OFFSET_OUT_OF_RANGE);
    sim_net_partition(f->sim, 1u << absent, 7u & ~(1u << absent));
    ck_assert(sim_wait(f->sim, is_set_aside, f, 1500 * SIM_MS));
    sim_run_for(f->sim, _i / 3 * 3 * SIM_SECOND); /* at once, later in its lease, and after it */
    ck_assert_int_eq(produce_error_at(f, next, 1), KAFKA_NONE);
    ck_assert_int_eq(produce_error_at(f, absent, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(fetch_error_at(f, next, 2), KAFKA_NONE);
    ck_assert_int_eq(fetch_error_at(f, absent, 0), KAFKA_NONE);
    ck_assert_int_eq(fetch_error_at(f, absent, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 30 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(a_leader_judges_offsets_again_when_its_controller_only_paused)
{
    struct fixture *f = fixture_create_nodes("", 3);
    int32_t leader = (_i + 1) % 3;
    fixture_create_topic_on(f, "idle", (int32_t[]){leader, _i}, 2);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    sim_node_pause(f->nodes[_i].host.node);
    sim_run_for(f->sim, 800 * SIM_MS);
    sim_node_resume(f->nodes[_i].host.node);
    sim_run_for(f->sim, 200 * SIM_MS);
    ck_assert_int_eq(fetch_error_at(f, leader, 2), KAFKA_OFFSET_OUT_OF_RANGE);
    fixture_end(f);
}
END_TEST

static int32_t active_controller_but(const struct fixture *f, int32_t other)
{
    for (int32_t i = 0; i < f->node_count; i++)
        if (i != other && controller_node_is_leader(f->nodes[i].controller)) return i;
    return -1;
}

static bool has_acl(const struct fixture *f, int32_t node)
{
    return map_count(&controller_node_image(f->nodes[node].controller)->acls.entries) > 0;
}

/* In the image of the replaced controller there is no ACL to delete. */
START_TEST(m_ack_a_replaced_controller_does_not_acknowledge_a_change_that_it_takes_for_needless)
{
    /* A broker that fears a demotion closes the connection on which the answer is awaited. */
    struct fixture *f = fixture_create_nodes("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
                                             "super.users=User:ANONYMOUS\nbroker.demotion.enable=false",
                                             3);
    const struct slice name = SLICE_LITERAL("idle"), user = SLICE_LITERAL("User:former"), host = SLICE_LITERAL("*");
    struct create_acls_request_creations acl = {ACL_TOPIC, name, ACL_LITERAL, user, host, ACL_READ, ACL_ALLOW};
    struct delete_acls_request_filters filter = {ACL_TOPIC, name, ACL_LITERAL, user, host, ACL_READ, ACL_ALLOW};
    sim_run_for(f->sim, 2 * SIM_SECOND);
    absent = active_controller_but(f, -1);
    int32_t next = (absent + 1) % 3;
    sim_net_partition(f->sim, 1u << absent, 7u & ~(1u << absent));
    AWAIT(active_controller_but(f, absent) >= 0);
    fixture_connect_to(f, next);
    caller_send(&f->caller, API_CREATE_ACLS, 1, &(struct create_acls_request){&acl, 1});
    AWAIT(has_acl(f, next));
    fixture_connect_to(f, absent);
    caller_send(&f->caller, API_DELETE_ACLS, 1, &(struct delete_acls_request){&filter, 1});
    sim_run_for(f->sim, 50 * SIM_MS);
    ck_assert(controller_node_is_leader(f->nodes[absent].controller));
    sim_net_heal(f->sim);
    const struct delete_acls_response *response = caller_answer(&f->caller);
    ck_assert_int_eq(response->filter_results[0].error_code, KAFKA_NONE);
    ck_assert(!has_acl(f, active_controller_but(f, absent)));
    fixture_end(f);
}
END_TEST

static int32_t leader_seen_by(const struct fixture *f, int32_t node) { return partition_seen_by(f, node)->leader; }

static bool is_led_by_absent(void *context) { return leader_seen_by(context, absent) == absent; }

/* With one broken link it is neither cut off nor demoted, and stays in the ISR. But it would not learn that it leads, so the partition
 * would stand still until its session ends. */
START_TEST(a_broker_that_has_lost_the_controller_gets_its_preferred_partition_only_afterwards)
{
    struct fixture *f = fixture_create_nodes("auto.leader.rebalance.enable=true", 3);
    int32_t controller = active_controller_but(f, -1), third = (controller + 2 - _i) % 3;
    absent = (controller + 1 + _i) % 3;
    fixture_create_topic_on(f, "idle", (int32_t[]){third, absent, controller}, 3);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    fixture_connect_to(f, third);
    ck_assert_int_eq(fixture_reassign(f, "idle", (int32_t[]){absent, third, controller}, 3), KAFKA_NONE);
    sim_net_partition(f->sim, 1u << absent, 1u << controller);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_int_eq(leader_seen_by(f, controller), third);
    ck_assert_int_eq(produce_error_at(f, third, 0), KAFKA_NONE);
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_led_by_absent, f, 6 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(a_broker_that_has_lost_the_controller_is_the_last_to_succeed_a_leader)
{
    struct fixture *f = fixture_create_nodes("", 3);
    int32_t controller = active_controller_but(f, -1), third = (controller + 2) % 3;
    absent = (controller + 1) % 3;
    fixture_create_topic_on(f, "idle", (int32_t[]){third, absent, controller}, 3);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    sim_net_partition(f->sim, 1u << absent, 1u << controller);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    fixture_connect_to(f, third);
    ck_assert_int_eq(fixture_reassign(f, "idle", (int32_t[]){absent, controller}, 2), KAFKA_NONE);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(leader_seen_by(f, controller), controller);
    fixture_end(f);
}
END_TEST

START_TEST(a_broker_that_has_lost_the_controller_leads_no_new_partition)
{
    struct fixture *f = fixture_create_nodes("", 3);
    int32_t controller = active_controller_but(f, -1), third = (controller + 2) % 3;
    absent = (controller + 1) % 3;
    sim_run_for(f->sim, 2 * SIM_SECOND);
    sim_net_partition(f->sim, 1u << absent, 1u << controller);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    fixture_connect_to(f, third);
    fixture_create_topic_on(f, "idle", (int32_t[]){absent, third, controller}, 3);
    ck_assert_int_eq(leader_seen_by(f, controller), third);
    fixture_end(f);
}
END_TEST

/* The broker has kept no watch at this controller, so it cannot fall silent there. */
START_TEST(a_new_controller_gives_no_preferred_partition_to_a_broker_that_it_has_not_heard_of)
{
    struct fixture *f = fixture_create_nodes("auto.leader.rebalance.enable=true\nbroker.demotion.enable=false", 5);
    int32_t former = active_controller_but(f, -1), leader = (former + 2) % 5;
    absent = (former + 1) % 5;
    fixture_create_topic_on(f, "idle", (int32_t[]){leader, absent}, 2);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    fixture_connect_to(f, leader);
    ck_assert_int_eq(fixture_reassign(f, "idle", (int32_t[]){absent, leader}, 2), KAFKA_NONE);
    sim_node_pause(f->nodes[absent].host.node);
    sim_net_partition(f->sim, 1u << former, 31u & ~(1u << former));
    AWAIT(active_controller_but(f, former) >= 0);
    sim_run_for(f->sim, 4 * SIM_SECOND);
    ck_assert_int_eq(leader_seen_by(f, leader), leader);
    sim_node_resume(f->nodes[absent].host.node);
    ck_assert(sim_wait(f->sim, is_led_by_absent, f, 6 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(p_isr_an_idle_replica_is_back_in_sync_after_a_gap_in_its_network, 0, 12),
        TEST_LOOP(a_replaced_leader_does_not_judge_offsets_and_sequences, 0, 9),
        TEST_LOOP(a_leader_judges_offsets_again_when_its_controller_only_paused, 0, 3),
        TEST(m_ack_a_replaced_controller_does_not_acknowledge_a_change_that_it_takes_for_needless),
        TEST_LOOP(a_broker_that_has_lost_the_controller_gets_its_preferred_partition_only_afterwards, 0, 2),
        TEST(a_broker_that_has_lost_the_controller_is_the_last_to_succeed_a_leader),
        TEST(a_broker_that_has_lost_the_controller_leads_no_new_partition),
        TEST(a_new_controller_gives_no_preferred_partition_to_a_broker_that_it_has_not_heard_of),
    };
    return check_main("cut_off", tests, COUNT_OF(tests), NULL, NULL);
}
