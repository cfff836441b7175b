/* What the active controller does about brokers that live but cannot lead: full disks, cut networks. */
#include "tests/node/fixture/controllers.h"
#include "tests/support/suite.h"

static const struct image_topic *topic_seen_by(const struct controllers *cluster, int32_t id)
{
    return image_topic_by_name(&cluster->brokers[id].image, SLICE_LITERAL("t"));
}

static int32_t led_by(const struct controllers *cluster, int32_t id)
{
    int32_t count = 0;
    const struct image_topic *topic = topic_seen_by(cluster, id);
    for (int32_t i = 0; i < topic->partition_count; i++) count += topic->partitions[i].leader == id;
    return count;
}

static bool leads_nothing(void *context)
{
    const struct model_broker *broker = context;
    return led_by(CONTAINER_OF(broker->peers, struct controllers, brokers[0]), broker->id) == 0;
}

static void set_full(struct model_broker *broker, bool is_full)
{
    broker->is_full = is_full;
    env_timer_set(broker->host.env, &broker->timer, env_now_us(broker->host.env));
}

START_TEST(q_leader_a_full_broker_gives_its_leaderships_away_and_tells_the_next_controller)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 700);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    struct model_broker *broker = &cluster.brokers[(controllers_leader(&cluster) + 1) % 3];
    ck_assert_int_eq(led_by(&cluster, broker->id), 3);
    set_full(broker, true);
    ck_assert(sim_wait(cluster.sim, leads_nothing, broker, 50 * SIM_MS));
    int32_t controller = controllers_leader(&cluster);
    sim_node_crash(cluster.brokers[controller].host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_int_eq(led_by(&cluster, broker->id), 0);
    ck_assert_int_ne(topic_seen_by(&cluster, broker->id)->partitions[0].leader, NO_LEADER);
    controllers_end(&cluster);
}
END_TEST

START_TEST(q_leader_where_all_brokers_are_full_leaderships_stay)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 710);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    for (int32_t i = 0; i < 3; i++) set_full(&cluster.brokers[i], true);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    const struct image_topic *topic = topic_seen_by(&cluster, 0);
    for (int32_t i = 0; i < 9; i++) ck_assert_int_ne(topic->partitions[i].leader, NO_LEADER);
    int64_t index = cluster.brokers[0].image.index;
    sim_run_for(cluster.sim, 10 * SIM_SECOND);
    ck_assert_msg(cluster.brokers[0].image.index == index, "nothing moves to and fro");
    controllers_end(&cluster);
}
END_TEST

/* ---- cut off --------------------------------------------------------------------------------------------------------- */

/* Nothing passes between the node and all others, in either direction, and nobody is told. */
static void black_hole(const struct controllers *cluster, int32_t id)
{
    for (int32_t i = 0; i < cluster->count; i++) {
        if (i == id) continue;
        sim_net_block(cluster->sim, cluster->brokers[i].host.node, cluster->brokers[id].host.node);
        sim_net_block(cluster->sim, cluster->brokers[id].host.node, cluster->brokers[i].host.node);
    }
}

static int32_t absent;

/* Seen by the others: it leads nothing, is in no ISR, and everything has a leader. */
static bool is_replaced(void *context)
{
    const struct controllers *cluster = context;
    const struct image_topic *topic = topic_seen_by(cluster, (absent + 1) % cluster->count);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *p = &topic->partitions[i];
        if (p->leader == absent || p->leader == NO_LEADER || node_ids_contain(image_isr(p), absent)) return false;
    }
    return true;
}

static void begin_with_topic(struct controllers *cluster, int32_t voters, int32_t count, uint64_t seed)
{
    controllers_start_mixed(cluster, voters, count, seed);
    ck_assert(sim_wait(cluster->sim, controllers_are_settled, cluster, 10 * SIM_SECOND));
    controllers_create_topic(cluster, "t", 9, (int16_t)(count < 3 ? count : 3), KAFKA_NONE);
    sim_run_for(cluster->sim, 2 * SIM_SECOND);
}

static bool is_active_for(const struct controllers *cluster, int32_t viewer, int32_t id)
{
    return image_is_active(&cluster->brokers[viewer].image, id);
}

START_TEST(q_leader_a_machine_that_is_cut_off_is_replaced_in_1500_ms)
{
    /* Every node both, and roles apart; a broker, and the active controller. */
    static const int32_t shapes[][2] = {{3, 3}, {1, 3}, {3, 5}, {5, 5}};
    const int32_t *shape = shapes[_i % 4];
    bool is_controller = _i / 4 % 2 && shape[0] > 1;
    struct controllers cluster;
    begin_with_topic(&cluster, shape[0], shape[1], (uint64_t)_i + 800);
    absent = is_controller ? controllers_leader(&cluster) : (controllers_leader(&cluster) + 1) % shape[1];
    int64_t begin = sim_now_us(cluster.sim);
    black_hole(&cluster, absent);
    ck_assert_msg(sim_wait(cluster.sim, is_replaced, &cluster, 1500 * SIM_MS), "node %d still leads", absent);
    int32_t other = (absent + 1) % shape[1];
    ck_assert_msg(is_active_for(&cluster, other, absent), "its session goes on: it may hold a lease");
    sim_run_until(cluster.sim, begin + 12 * SIM_SECOND);
    ck_assert(!is_active_for(&cluster, other, absent));
    sim_net_heal(cluster.sim);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 15 * SIM_SECOND));
    controllers_end(&cluster);
}
END_TEST

/* SIGSTOP: its kernel goes on accepting. */
START_TEST(q_leader_a_process_that_stands_still_for_5_s_is_not_replaced)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 3, 3, (uint64_t)_i + 830);
    int32_t controller = controllers_leader(&cluster), stopped = (controller + 1) % 3;
    int64_t index = cluster.brokers[controller].image.index;
    sim_node_pause(cluster.brokers[stopped].host.node);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_int_eq(cluster.brokers[controller].image.index, index);
    sim_node_resume(cluster.brokers[stopped].host.node);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_int_eq(cluster.brokers[controller].image.index, index);
    controllers_end(&cluster);
}
END_TEST

/* The controller misses it, a majority does not. */
START_TEST(q_leader_one_broken_link_replaces_nobody)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 3, 3, (uint64_t)_i + 840);
    int32_t controller = controllers_leader(&cluster), other = (controller + 1) % 3;
    int64_t index = cluster.brokers[controller].image.index;
    sim_net_block(cluster.sim, cluster.brokers[other].host.node, cluster.brokers[controller].host.node);
    sim_net_block(cluster.sim, cluster.brokers[controller].host.node, cluster.brokers[other].host.node);
    sim_run_for(cluster.sim, 1900 * SIM_MS); /* Raft's patience with a silent leader is 2 s */
    ck_assert_int_eq(cluster.brokers[controller].image.index, index);
    controllers_end(&cluster);
}
END_TEST

/* Of two nobody can tell who is cut off. */
START_TEST(q_leader_one_of_two_keeps_its_session)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 1, 2, 850);
    int64_t index = cluster.brokers[0].image.index;
    black_hole(&cluster, 1);
    sim_run_for(cluster.sim, 6 * SIM_SECOND);
    ck_assert_int_eq(cluster.brokers[0].image.index, index);
    sim_run_for(cluster.sim, 6 * SIM_SECOND);
    ck_assert(!is_active_for(&cluster, 0, 1));
    controllers_end(&cluster);
}
END_TEST

/* A moment without network: what it led comes back. */
START_TEST(q_leader_who_is_heard_of_again_is_in_time)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 3, 3, (uint64_t)_i + 860);
    absent = (controllers_leader(&cluster) + 1) % 3;
    black_hole(&cluster, absent);
    ck_assert(sim_wait(cluster.sim, is_replaced, &cluster, 1500 * SIM_MS));
    sim_net_heal(cluster.sim);
    sim_run_for(cluster.sim, 3 * SIM_SECOND);
    ck_assert_msg(!reach_has_cut_off(&cluster.brokers[controllers_leader(&cluster)].controller->reach), "its replicas may join again");
    ck_assert(controllers_are_settled(&cluster));
    controllers_end(&cluster);
}
END_TEST

static bool is_stepping_out(void *controller) { return sessions_is_stepping(controller, absent); }
static bool has_fenced_absent(void *controller) { return !image_is_active(controller_node_image(controller), absent); }
static bool has_proposed(void *controller) { return !list_is_empty(&((struct controller_node *)controller)->proposed); }

/* The fence ends the wait for its lease. Here it waits for its locks behind a shutdown, which moves leaderships. */
START_TEST(a_returning_broker_is_fenced_only_when_it_knows_of_the_latest_moves)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 1, 3, (uint64_t)_i + 880);
    struct controller_node *controller = cluster.brokers[0].controller;
    const struct model_broker *returning = &cluster.brokers[1];
    absent = returning->id;
    black_hole(&cluster, absent);
    ck_assert(sim_wait(cluster.sim, is_replaced, &cluster, 1500L * SIM_MS));
    sim_disk_stall_commits(cluster.brokers[0].host.node, sim_now_us(cluster.sim) + (60L * SIM_SECOND));
    cluster.brokers[2].wants_shutdown = true;
    ck_assert(sim_wait(cluster.sim, has_proposed, controller, SIM_SECOND));
    sim_net_heal(cluster.sim);
    ck_assert(sim_wait(cluster.sim, is_stepping_out, controller, 5L * SIM_SECOND));
    int64_t known_index = returning->image.index;
    sim_env_hold_up(returning->host.env, SIM_SECOND);
    sim_disk_end_stall(cluster.brokers[0].host.node);
    ck_assert(sim_wait(cluster.sim, has_fenced_absent, controller, 3L * SIM_SECOND));
    ck_assert_int_gt(controller->set_aside_index, known_index);
    ck_assert_int_ge(returning->image.index, controller->set_aside_index);
    controllers_end(&cluster);
}
END_TEST

static void report_silent(struct controllers *cluster, int32_t witness, int32_t silent)
{
    Skiff__Sender sender;
    Skiff__ProbeReport report, *reports = &report;
    Skiff__WatchRequest request;
    skiff__sender__init(&sender);
    skiff__probe_report__init(&report);
    skiff__watch_request__init(&request);
    sender.node_id = witness;
    report.broker_id = silent, report.is_silent = true;
    request.sender = &sender, request.n_reports = 1, request.reports = &reports;
    caller_connect(&cluster->caller, &cluster->brokers[witness].host, &cluster->brokers[controllers_leader(cluster)].host, CONTROLLER_PORT);
    caller_send_raw(&cluster->caller, PRIVATE_API_WATCH, 0, false, pb_pack(&request.base));
    sim_run_for(cluster->sim, 10 * SIM_MS);
    caller_disconnect(&cluster->caller);
}

/* Two missed it for a moment, and it is elected again, or was never replaced. */
START_TEST(q_leader_the_active_controller_is_not_cut_off)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 3, 3, 870);
    int32_t controller = controllers_leader(&cluster);
    for (int32_t i = 1; i < 3; i++) report_silent(&cluster, (controller + i) % 3, controller);
    ck_assert(!reach_has_cut_off(&cluster.brokers[controller].controller->reach));
    controllers_end(&cluster);
}
END_TEST

static int watches_to_refuse;

static enum request_progress refuse_first_watches(void *controller, struct request *request)
{
    if (request->api_key != PRIVATE_API_WATCH || watches_to_refuse == 0) return controller_on_request(controller, request);
    watches_to_refuse--;
    request_close(request, "the test refuses this watch");
    return REQUEST_DONE;
}

static bool is_watched_by_all(void *controller)
{
    const struct controller_node *node = controller;
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(&node->image, &at));)
        if (broker->id != node->config.raft.node_id && !reach_is_watching(&node->reach, broker->id, env_now_us(node->env))) return false;
    return true;
}

/* A node whose certificate is refused sees the same: its connection closes without an answer. */
START_TEST(a_node_watches_a_controller_that_has_refused_its_first_connections)
{
    struct controllers cluster;
    controllers_start_mixed(&cluster, 1, 2, 890);
    struct controller_node *controller = cluster.brokers[0].controller;
    watches_to_refuse = 6;
    controller->server.handler.on_request = refuse_first_watches;
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10L * SIM_SECOND));
    ck_assert(sim_wait(cluster.sim, is_watched_by_all, controller, 30L * SIM_SECOND));
    ck_assert_int_eq(watches_to_refuse, 0);
    controllers_end(&cluster);
}
END_TEST

/* ---- answers --------------------------------------------------------------------------------------------------------- */

static bool has_leader(void *context) { return controllers_leader(context) >= 0; }

START_TEST(a_topic_is_created_quickly_after_the_controller_was_killed)
{
    struct controllers cluster;
    begin_with_topic(&cluster, 3, 3, (uint64_t)_i + 900);
    int32_t killed = controllers_leader(&cluster);
    sim_node_crash(cluster.brokers[killed].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(cluster.sim, has_leader, &cluster, SIM_SECOND));
    int64_t begin = sim_now_us(cluster.sim);
    controllers_create_topic(&cluster, "u", 3, 2, KAFKA_NONE);
    ck_assert_msg(sim_now_us(cluster.sim) - begin < 100 * SIM_MS, "took %lld us", (long long)(sim_now_us(cluster.sim) - begin));
    controllers_end(&cluster);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_leader_a_full_broker_gives_its_leaderships_away_and_tells_the_next_controller, 0, 5),
        TEST(q_leader_where_all_brokers_are_full_leaderships_stay),
        TEST_LOOP(q_leader_a_machine_that_is_cut_off_is_replaced_in_1500_ms, 0, 24),
        TEST_LOOP(q_leader_a_process_that_stands_still_for_5_s_is_not_replaced, 0, 5),
        TEST_LOOP(q_leader_one_broken_link_replaces_nobody, 0, 5),
        TEST(q_leader_the_active_controller_is_not_cut_off),
        TEST(a_node_watches_a_controller_that_has_refused_its_first_connections),
        TEST(q_leader_one_of_two_keeps_its_session),
        TEST_LOOP(q_leader_who_is_heard_of_again_is_in_time, 0, 5),
        TEST_LOOP(a_returning_broker_is_fenced_only_when_it_knows_of_the_latest_moves, 0, 3),
        TEST_LOOP(a_topic_is_created_quickly_after_the_controller_was_killed, 0, 10),
    };
    return check_main("controller_sessions", tests, COUNT_OF(tests), NULL, NULL);
}
