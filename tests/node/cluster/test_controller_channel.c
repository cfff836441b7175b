/* A broker's channel to a scripted controller: what its heartbeats report, and how the answers change its lease. */
#include "tests/node/fixture/partitions.h"
#include "tests/support/suite.h"

#define SESSION_US (9 * SIM_SECOND)

/* The controller's next answers, and what it was told. */
static struct {
    struct scripted_controller scripted;
    bool says_fenced, knows_nobody;
    uint32_t heartbeats;
    size_t full_count; /* replicas in the last heartbeat */
} controller;

static struct buf *answer_registration(Skiff__Outcome *outcome)
{
    Skiff__RegisterBrokerResponse response;
    skiff__register_broker_response__init(&response);
    response.outcome = outcome;
    response.broker_epoch = 1;
    response.cluster_id = pb_lend("the-cluster");
    return pb_pack(&response.base);
}

static struct buf *answer_heartbeat(struct world *w, Skiff__Outcome *outcome, struct slice body)
{
    struct arena arena;
    Skiff__BrokerHeartbeatResponse response;
    arena_init(&arena, pb_unpack_budget(body.n));
    const Skiff__BrokerHeartbeatRequest *request = pb_unpack(&skiff__broker_heartbeat_request__descriptor, body, &arena);
    controller.heartbeats++;
    controller.full_count = 0;
    for (size_t i = 0; i < request->n_full; i++) controller.full_count += request->full[i]->n_partitions;
    arena_deinit(&arena);
    skiff__broker_heartbeat_response__init(&response);
    response.outcome = outcome;
    response.is_fenced = controller.says_fenced;
    response.session_timeout_us = controller.says_fenced ? 0 : SESSION_US;
    response.index = w->meta.image.index;
    return pb_pack(&response.base);
}

static enum request_progress on_controller_request(void *user, struct request *request)
{
    struct world *w = user;
    Skiff__Outcome outcome;
    skiff__outcome__init(&outcome);
    if (controller.knows_nobody)
        outcome.error_code =
            request->api_key == PRIVATE_API_REGISTER_BROKER ? KAFKA_DUPLICATE_BROKER_REGISTRATION : KAFKA_BROKER_ID_NOT_REGISTERED;
    request_respond_buf(request, request->api_key == PRIVATE_API_REGISTER_BROKER ? answer_registration(&outcome)
                                                                                 : answer_heartbeat(w, &outcome, request->body));
    return REQUEST_DONE;
}

static bool has_lease(void *context) { return controller_channel_holds_lease(((struct world *)context)->channel); }
static bool has_no_lease(void *context) { return !has_lease(context); }

static void begin(struct world *w, uint64_t seed)
{
    memset(&controller, 0, sizeof controller);
    world_begin_with(w, seed, 1, (struct world_options){.registers = true});
    scripted_controller_start(&controller.scripted, w->sim, (struct server_handler){.on_request = on_controller_request, .user = w});
    controller_channel_on_leader(w->channel, 7, "controller", 9093, 1);
    ck_assert(sim_wait(w->sim, has_lease, w, SIM_SECOND));
}

START_TEST(g_offmon_an_answer_that_says_fenced_ends_the_lease)
{
    struct world w;
    begin(&w, 1);
    controller.says_fenced = true;
    controller_channel_ask(w.channel);
    ck_assert_msg(sim_wait(w.sim, has_no_lease, &w, 10 * SIM_MS), "others may lead by now");
    controller.says_fenced = false;
    controller_channel_ask(w.channel);
    ck_assert(sim_wait(w.sim, has_lease, &w, 10 * SIM_MS));
    world_end(&w);
}
END_TEST

/* The machine slept; its monotonic clock did not notice, and the first to ask is a client. */
START_TEST(g_offmon_a_turn_that_comes_late_by_the_wall_clock_finds_no_lease)
{
    struct world w;
    begin(&w, 2);
    sim_node_shift_wall_clock(w.host.node, SESSION_US / 1000);
    ck_assert(!has_lease(&w));
    uint32_t heartbeats = controller.heartbeats;
    for (int i = 0; i < 1000; i++) controller_channel_renew_lease(w.channel); /* each request that is refused */
    ck_assert_msg(sim_wait(w.sim, has_lease, &w, 50 * SIM_MS), "it is renewed at once");
    sim_run_for(w.sim, SIM_SECOND);
    ck_assert_uint_le(controller.heartbeats, heartbeats + 2);
    world_end(&w);
}
END_TEST

START_TEST(refused_questions_do_not_flood_a_controller_that_promises_nothing)
{
    struct world w;
    begin(&w, 3);
    controller.says_fenced = true;
    controller_channel_ask(w.channel);
    ck_assert(sim_wait(w.sim, has_no_lease, &w, 10 * SIM_MS));
    uint32_t heartbeats = controller.heartbeats;
    for (int i = 0; i < 1000; i++) {
        controller_channel_renew_lease(w.channel);
        sim_run_for(w.sim, SIM_MS);
    }
    ck_assert_uint_le(controller.heartbeats, heartbeats + 51);
    world_end(&w);
}
END_TEST

START_TEST(full_replicas_are_told_in_each_heartbeat_until_they_have_space)
{
    struct world w;
    struct topic_id_partition full[3] = {{meta_uuid(1), 0}, {meta_uuid(1), 5}, {meta_uuid(2), 0}};
    begin(&w, 4);
    controller_channel_set_full(w.channel, full, 3);
    sim_run_for(w.sim, 10 * SIM_MS);
    ck_assert_uint_eq(controller.full_count, 3);
    sim_run_for(w.sim, 5 * SIM_SECOND);
    ck_assert_uint_eq(controller.full_count, 3);
    controller_channel_set_full(w.channel, NULL, 0);
    sim_run_for(w.sim, 10 * SIM_MS);
    ck_assert_uint_eq(controller.full_count, 0);
    world_end(&w);
}
END_TEST

static void on_producer_id(struct producer_id_request *, enum kafka_error, int64_t, int64_t) {}

/* UnregisterBroker: the broker asks to be registered again, and what it has to say meanwhile must wait without keeping its loop busy. */
START_TEST(a_broker_that_registers_anew_waits_without_haste)
{
    struct world w;
    struct producer_id_request request = {.done = on_producer_id};
    begin(&w, 5);
    controller.knows_nobody = true;
    controller_channel_ask(w.channel);
    ck_assert(sim_wait(w.sim, has_no_lease, &w, 10 * SIM_MS));
    controller_channel_next_producer_id(w.channel, &request);
    uint64_t events = sim_event_count(w.sim);
    sim_run_for(w.sim, SIM_SECOND);
    ck_assert_uint_le(sim_event_count(w.sim) - events, 1000);
    world_end(&w);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(g_offmon_an_answer_that_says_fenced_ends_the_lease),
        TEST(g_offmon_a_turn_that_comes_late_by_the_wall_clock_finds_no_lease),
        TEST(refused_questions_do_not_flood_a_controller_that_promises_nothing),
        TEST(full_replicas_are_told_in_each_heartbeat_until_they_have_space),
        TEST(a_broker_that_registers_anew_waits_without_haste),
    };
    return check_main("controller_channel", tests, COUNT_OF(tests), NULL, NULL);
}
