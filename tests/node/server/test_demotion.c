/* Whole nodes, one of which is unhealthy. The loops make each node the unhealthy one, and so also the active controller. */
#include "tests/node/fixture/nodes.h"

#include "controller/metadata/demotion.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

#define BOUND_US   (2L * SIM_SECOND)
#define FAULT_US   (4L * SIM_SECOND)
#define REBALANCES "auto.leader.rebalance.enable=true\n"

enum ailment { DISK_HANGS, PROXY_HANGS, INBOUND_HANGS, OUTBOUND_HANGS, STOPPED, AILMENT_COUNT };

static struct fixture *f;
static int32_t sick, next, third;

static const struct image_partition *partition_of(const char *topic) { return &fixture_topic(f, next, topic)->partitions[0]; }
static uint64_t count_demotions(void) { return sim_mark_count(f->sim, "a broker was demoted"); }

static bool is_replaced(void *) { return partition_of("led")->leader == next; }

static bool is_restored(void *)
{
    return partition_of("led")->leader == sick && partition_of("followed")->isr_count == 3 && partition_of("idle")->isr_count == 3;
}

static void begin(const char *settings, int32_t count, int round)
{
    f = fixture_create_nodes(settings, count);
    sick = round % count;
    next = (sick + 1) % count;
    third = (sick + 2) % count;
    fixture_create_topic_on(f, "led", (int32_t[]){sick, next, third}, 3);
    fixture_create_topic_on(f, "followed", (int32_t[]){next, sick, third}, 3);
    fixture_create_topic_on(f, "idle", (int32_t[]){third, sick, next}, 3);
    sim_run_for(f->sim, 2 * SIM_SECOND + round * 37 * SIM_MS);
}

static void afflict(enum ailment ailment)
{
    const uint64_t self = 1u << sick, nodes = (1u << f->node_count) - 1;
    if (ailment == STOPPED) sim_node_pause(f->nodes[sick].host.node);
    if (ailment == DISK_HANGS) sim_disk_stall_commits(f->nodes[sick].host.node, sim_now_us(f->sim) + FAULT_US);
    if (ailment == PROXY_HANGS || ailment == INBOUND_HANGS) sim_net_hold(f->sim, nodes, self);
    if (ailment == PROXY_HANGS || ailment == OUTBOUND_HANGS) sim_net_hold(f->sim, self, nodes);
}

static void heal(void)
{
    sim_node_resume(f->nodes[sick].host.node);
    sim_net_heal(f->sim);
}

static void send_record(int32_t node, const char *topic, int32_t sequence)
{
    struct buf *batch = batch_of_producer(1, 7, sequence);
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic_data = {.name = slice_str(topic), .partition_data = &data, .partition_data_count = 1};
    fixture_connect_to(f, node);
    caller_send(&f->caller, API_PRODUCE, 9,
                &(struct produce_request){.acks = -1, .timeout_ms = 30000, .topic_data = &topic_data, .topic_data_count = 1});
    buf_unref(batch);
}

static int16_t await_error(void)
{
    return ((const struct produce_response *)caller_answer(&f->caller))->responses[0].partition_responses[0].error_code;
}

static void produce(int32_t node, const char *topic, int32_t sequence)
{
    send_record(node, topic, sequence);
    ck_assert_int_eq(await_error(), KAFKA_NONE);
}

START_TEST(n_demote_writes_go_on_within_two_seconds)
{
    const enum ailment ailment = (enum ailment)(_i / 8);
    begin(REBALANCES, _i % 8 < 3 ? 3 : 5, _i);
    const int64_t began_us = sim_now_us(f->sim);
    afflict(ailment);
    produce(next, "followed", 0);
    ck_assert(sim_wait(f->sim, is_replaced, NULL, BOUND_US));
    produce(next, "led", 0);
    ck_assert_int_le(sim_now_us(f->sim) - began_us, BOUND_US);

    const struct image *image = broker_node_image(f->nodes[next].broker);
    sim_run_for(f->sim, 100L * SIM_MS);
    const int64_t index = image->index;
    sim_run_until(f->sim, began_us + FAULT_US);
    ck_assert_msg(image->index == index, "nothing changes while the fault lasts");
    ck_assert(image_is_active(image, sick));
    heal();
    ck_assert(sim_wait(f->sim, is_restored, NULL, 10L * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(a_producer_that_waits_at_a_replaced_leader_is_released)
{
    begin("", 3, _i);
    afflict((enum ailment)(_i / 3));
    send_record(sick, "led", 0);
    ck_assert(caller_wait(&f->caller, BOUND_US));
    send_record(sick, "led", 0);
    ck_assert_msg(caller_wait(&f->caller, SIM_SECOND), "also if it comes back");
    heal();
    sim_run_for(f->sim, FAULT_US); /* the node ends the abandoned requests */
    fixture_end(f);
}
END_TEST

START_TEST(a_broker_with_stale_metadata_serves_only_records)
{
    begin("", 3, _i);
    fixture_create_topic_on(f, "sole", &sick, 1);
    afflict(INBOUND_HANGS);
    sim_run_for(f->sim, FAULT_US);
    produce(sick, "sole", 0);
    ck_assert_ptr_null(fixture_ask(f, API_METADATA, 8, &(struct metadata_request){0}));
    fixture_end(f);
}
END_TEST

/* The lease still holds, and the controller's thread is the last to run again. OUT_OF_ORDER_SEQUENCE_NUMBER would end the producer. */
START_TEST(a_leader_that_resumes_does_not_judge_sequences)
{
    begin("", 3, _i);
    produce(sick, "led", 0);
    afflict(STOPPED);
    ck_assert(sim_wait(f->sim, is_replaced, NULL, BOUND_US));
    produce(next, "led", 1);
    send_record(sick, "led", 2);
    sim_run_for(f->sim, 10L * SIM_MS);
    sim_env_hold_up(f->nodes[sick].controller_loop, 50L * SIM_MS);
    heal();
    ck_assert_int_eq(await_error(), KAFKA_NOT_LEADER_OR_FOLLOWER);
    fixture_end(f);
}
END_TEST

START_TEST(a_broker_whose_clock_is_behind_only_follows)
{
    begin(REBALANCES, 3, _i);
    sim_node_shift_wall_clock(f->nodes[sick].host.node, -55L * 60000);
    ck_assert(!sim_wait(f->sim, is_replaced, NULL, FAULT_US));
    sim_node_shift_wall_clock(f->nodes[sick].host.node, -10L * 60000);
    ck_assert(sim_wait(f->sim, is_replaced, NULL, SIM_SECOND));
    ck_assert(!sim_wait(f->sim, is_restored, NULL, 20L * SIM_SECOND));
    ck_assert_int_eq(partition_of("led")->isr_count, 3);
    sim_node_shift_wall_clock(f->nodes[sick].host.node, 200L * 60000); /* a clock that is ahead accuses nobody */
    ck_assert(sim_wait(f->sim, is_restored, NULL, 10L * SIM_SECOND));
    ck_assert_uint_eq(count_demotions(), 1);
    fixture_end(f);
}
END_TEST

START_TEST(trouble_that_all_share_demotes_nobody)
{
    begin("", 3, _i);
    for (int32_t i = 0; i < 3; i++) sim_disk_stall_commits(f->nodes[i].host.node, sim_now_us(f->sim) + FAULT_US + i * 100L * SIM_MS);
    produce(sick, "led", 0);
    sim_run_for(f->sim, SIM_SECOND);
    const int64_t index = broker_node_image(f->broker)->index;
    for (int32_t i = 0; i < 3; i++) sim_node_pause(f->nodes[i].host.node);
    sim_run_for(f->sim, 1500L * SIM_MS);
    for (int32_t i = 0; i < 3; i++) {
        sim_node_resume(f->nodes[(sick + i) % 3].host.node);
        sim_run_for(f->sim, 100L * SIM_MS);
    }
    sim_run_for(f->sim, FAULT_US);
    ck_assert_int_eq(broker_node_image(f->broker)->index, index);
    ck_assert_uint_eq(count_demotions(), 0);
    fixture_end(f);
}
END_TEST

/* The nodes take turns, as on one overloaded core, so each exchange between them takes seconds. */
START_TEST(nodes_that_all_starve_keep_their_clients)
{
    begin("", 3, _i);
    fixture_connect_to(f, sick);
    for (int32_t i = 0; i < 3; i++) sim_node_pause(f->nodes[i].host.node);
    for (int32_t turn = 0; turn < 60; turn++) {
        sim_run_for(f->sim, 400L * SIM_MS);
        sim_node_resume(f->nodes[turn % 3].host.node);
        sim_run_for(f->sim, SIM_MS);
        sim_node_pause(f->nodes[turn % 3].host.node);
    }
    ck_assert(!f->caller.is_closed);
    ck_assert_uint_eq(count_demotions(), 0);
    fixture_end(f);
}
END_TEST

/* As on one core beside many busy processes: each node runs for a millisecond, and then waits for up to 300. */
START_TEST(nodes_that_wait_for_a_busy_core_keep_their_leaderships)
{
    static const char *const topics[] = {"led", "followed", "idle"};
    begin("", 3, _i);
    produce(sick, "led", 0);
    produce(next, "followed", 0);
    produce(third, "idle", 0);
    const int64_t index = broker_node_image(f->broker)->index;
    for (int32_t record = 3; record < 30; record++) {
        send_record((sick + record) % 3, topics[record % 3], record / 3);
        for (int32_t i = 0; i < 3; i++) sim_node_pause(f->nodes[i].host.node);
        for (int32_t turn = 0; turn < 30; turn++) {
            sim_run_for(f->sim, ((turn * 37L) + (record * 53L)) % 100 * SIM_MS);
            sim_node_resume(f->nodes[turn % 3].host.node);
            sim_run_for(f->sim, SIM_MS);
            sim_node_pause(f->nodes[turn % 3].host.node);
        }
        for (int32_t i = 0; i < 3; i++) sim_node_resume(f->nodes[i].host.node);
        ck_assert_int_eq(await_error(), KAFKA_NONE);
    }
    /* Each demotion, fence, change of an ISR and new controller would be in the metadata log. */
    ck_assert_int_eq(broker_node_image(f->broker)->index, index);
    fixture_end(f);
}
END_TEST

START_TEST(one_broken_link_demotes_nobody)
{
    begin("", 3, _i);
    sim_net_partition(f->sim, 1u << sick, 1u << third);
    sim_run_for(f->sim, FAULT_US);
    ck_assert_uint_eq(count_demotions(), 0);
    fixture_end(f);
}
END_TEST

START_TEST(settings_delay_or_prevent_a_demotion)
{
    static const char *const settings[] = {"broker.demotion.timeout.ms=5000\n", "broker.demotion.enable=false\n"};
    begin(settings[_i / 3], 3, _i);
    afflict(STOPPED);
    ck_assert(!sim_wait(f->sim, is_replaced, NULL, FAULT_US));
    ck_assert(sim_wait(f->sim, is_replaced, NULL, BOUND_US) == (_i < 3));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(n_demote_writes_go_on_within_two_seconds, 0, 8 * AILMENT_COUNT),
        TEST_LOOP(a_producer_that_waits_at_a_replaced_leader_is_released, 0, 3 * STOPPED),
        TEST_LOOP(a_broker_with_stale_metadata_serves_only_records, 0, 3),
        TEST_LOOP(a_leader_that_resumes_does_not_judge_sequences, 0, 3),
        TEST_LOOP(a_broker_whose_clock_is_behind_only_follows, 0, 3),
        TEST_LOOP(trouble_that_all_share_demotes_nobody, 0, 3),
        TEST_LOOP(nodes_that_all_starve_keep_their_clients, 0, 3),
        TEST_LOOP(nodes_that_wait_for_a_busy_core_keep_their_leaderships, 0, 3),
        TEST_LOOP(one_broken_link_demotes_nobody, 0, 3),
        TEST_LOOP(settings_delay_or_prevent_a_demotion, 0, 6),
    };
    return check_main("demotion", tests, COUNT_OF(tests), NULL, NULL);
}
