/* S-RESET on whole nodes: a request to make or to delete the state of a share group arrives after a later one. */
#include "tests/node/fixture/one_partition.h"

#include "broker/coordinators/share/state_coordinator.h"

#define GROUP SLICE_LITERAL("workers")

static void move_topic(const char *topic, int32_t node)
{
    fixture_connect(f);
    CHECK_EQ(fixture_reassign(f, topic, &node, 1), KAFKA_NONE);
    AWAIT(fixture_topic(f, node, topic)->partitions->replica_count == 1 && fixture_topic(f, node, topic)->partitions->leader == node);
    fixture_connect_to(f, node);
}

static void send_offset(int64_t offset)
{
    struct alter_share_group_offsets_request_partitions partition = {0, offset};
    struct alter_share_group_offsets_request_topics topic = {SLICE_LITERAL(TOPIC), &partition, 1};
    caller_send(&f->caller, API_ALTER_SHARE_GROUP_OFFSETS, 0, &(struct alter_share_group_offsets_request){GROUP, &topic, 1});
}

static bool set_offset(int64_t offset)
{
    send_offset(offset);
    CHECK(caller_wait(&f->caller, 30L * SIM_SECOND));
    const struct alter_share_group_offsets_response *response = caller_answer(&f->caller);
    return response->error_code == KAFKA_NONE && response->responses->partitions->error_code == KAFKA_NONE;
}

static void send_deletion(void)
{
    struct delete_share_group_offsets_request_topics topic = {SLICE_LITERAL(TOPIC)};
    caller_send(&f->caller, API_DELETE_SHARE_GROUP_OFFSETS, 0, &(struct delete_share_group_offsets_request){GROUP, &topic, 1});
}

static bool delete_group(void)
{
    struct slice group = GROUP;
    const struct delete_groups_response *response = fixture_ask(f, API_DELETE_GROUPS, 2, &(struct delete_groups_request){&group, 1});
    return response->results->error_code == KAFKA_NONE;
}

static int64_t stored_offset(int32_t node)
{
    struct read_share_group_state_summary_request_partitions partition = {0};
    struct read_share_group_state_summary_request_topics topic = {topic_id, &partition, 1};
    const struct read_share_group_state_summary_request request = {GROUP, &topic, 1};
    const struct read_share_group_state_summary_response *response = NULL;
    fixture_connect_to(f, node);
    AWAIT((response = fixture_ask(f, API_READ_SHARE_GROUP_STATE_SUMMARY, 1, &request))->results->partitions->error_code == KAFKA_NONE);
    return response->results->partitions->start_offset;
}

/* Node 3 coordinates the group, and node 4 its state. */
static void begin_with_state(void)
{
    begin("broker.demotion.enable=false\noffsets.topic.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n");
    (void)fixture_ask(f, API_FIND_COORDINATOR, 3, &(struct find_coordinator_request){.key = GROUP});
    AWAIT(fixture_topic(f, 3, "__consumer_offsets"));
    move_topic("__consumer_offsets", 3);
    AWAIT(set_offset(5));
    move_topic(SHARE_STATE_TOPIC, 4);
    fixture_connect_to(f, 3);
    AWAIT(set_offset(7));
}

START_TEST(s_reset_a_delayed_order_of_an_earlier_group_coordinator_changes_nothing)
{
    begin_with_state();
    sim_net_hold(f->sim, 1 << 3, 1 << 4);
    if (_i) send_offset(44);
    if (!_i) send_deletion();
    CHECK(!caller_wait(&f->caller, 200L * SIM_MS));
    move_topic("__consumer_offsets", 2);
    AWAIT(delete_group());
    AWAIT(set_offset(21));
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    CHECK_EQ(stored_offset(4), 21);
    fixture_end(f);
}
END_TEST

static int16_t delete_state(struct order_stamp stamp)
{
    struct delete_share_group_state_request_partitions partition = {0, stamp.metadata_index, stamp.sent_us, stamp.broker_id};
    struct delete_share_group_state_request_topics topic = {topic_id, &partition, 1};
    const struct delete_share_group_state_response *response =
        fixture_ask(f, API_DELETE_SHARE_GROUP_STATE, 0, &(struct delete_share_group_state_request){GROUP, &topic, 1});
    return response->results->partitions->error_code;
}

/* In the second case the share coordinator has restarted, and has forgotten the stamps. A released node sends none. */
START_TEST(s_reset_an_overtaken_try_of_the_same_group_coordinator_is_refused)
{
    begin_with_state();
    const struct order_stamp old = {broker_node_image(f->nodes[3].broker)->index, env_now_us(f->nodes[3].host.env), 3};
    CHECK(set_offset(21));
    if (_i) {
        sim_node_crash(host_of(4), SIM_CRASH_PROCESS);
        sim_node_start(host_of(4));
        CHECK(sim_wait(f->sim, fixture_is_active, f, 60L * SIM_SECOND));
    }
    CHECK_EQ(stored_offset(4), 21);
    CHECK_EQ(delete_state(old), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    CHECK_EQ(stored_offset(4), 21);
    CHECK_EQ(delete_state((struct order_stamp){0}), KAFKA_NONE);
    CHECK_EQ(stored_offset(4), -1);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(s_reset_a_delayed_order_of_an_earlier_group_coordinator_changes_nothing, 0, 2),
        TEST_LOOP(s_reset_an_overtaken_try_of_the_same_group_coordinator_is_refused, 0, 2),
    };
    return check_main("late_orders", tests, COUNT_OF(tests), NULL, NULL);
}
