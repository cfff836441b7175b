/* What the active controller's log tells an operator: who changed what, and what became of partitions. */
#include "common/config/config.h"
#include "common/log_limit.h"
#include "controller/node/change_text.h"
#include "tests/node/fixture/controllers.h"
#include "tests/support/suite.h"

static char lines[1 << 20];
static size_t lines_size;

static void keep_line(void *, enum log_level level, const char *, const char *text)
{
    if (lines_size + strlen(text) + 16 > sizeof lines) return;
    lines_size += (size_t)snprintf(lines + lines_size, sizeof lines - lines_size, "%s %s\n", log_level_name(level), text);
}

static const struct logger READER = {.level = LOG_INFO, .sink = keep_line};

static uint32_t count_lines(const char *part)
{
    uint32_t count = 0;
    for (const char *at = lines; (at = strstr(at, part)); at++) count++;
    return count;
}
#define ck_assert_told(part) ck_assert_msg(count_lines(part) == 1, "told %u times: %s\n%s", count_lines(part), part, lines)

static void listen_to(struct controllers *cluster)
{
    ck_assert(sim_wait(cluster->sim, controllers_are_settled, cluster, 10 * SIM_SECOND));
    for (int32_t i = 0; i < cluster->count; i++) cluster->brokers[i].controller_env->logger = &READER;
    lines[lines_size = 0] = 0;
}

START_TEST(a_change_is_told_with_its_client_once_it_is_committed)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, 1);
    listen_to(&cluster);
    controllers_create_topic(&cluster, "orders", 3, 2, KAFKA_NONE);
    ck_assert_told("INFO client the-tool at 10.1.2.3 (User:ops) created 1 topic: orders (partitions 3, replicas 2)");
    controllers_create_topic(&cluster, "orders", 3, 2, KAFKA_TOPIC_ALREADY_EXISTS);
    ck_assert_uint_eq(count_lines("created"), 1);
    struct incremental_alter_configs_request_configs configs[] = {
        {.name = SLICE_LITERAL("cleanup.policy"), .value = SLICE_LITERAL("compact")},
        {.name = SLICE_LITERAL("retention.ms"), .config_operation = 1}};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = 2, .resource_name = SLICE_LITERAL("orders"), .configs = configs, .configs_count = 2};
    struct incremental_alter_configs_request change = {.resources = &resource, .resources_count = 1, .validate_only = true};
    struct incremental_alter_configs_response changed;
    controllers_forward(&cluster, 0, API_INCREMENTAL_ALTER_CONFIGS, 1, &change, &changed);
    ck_assert_msg(count_lines("setting") == 0, "a check changes nothing");
    change.validate_only = false;
    controllers_forward(&cluster, 0, API_INCREMENTAL_ALTER_CONFIGS, 1, &change, &changed);
    ck_assert_told("changed 2 settings: topic orders: cleanup.policy=compact, topic orders: retention.ms removed");
    ck_assert_msg(count_lines("keeps all its records") == 0, "a new cluster compacts");
    controllers_end(&cluster);
}
END_TEST

START_TEST(leaders_that_move_and_partitions_without_any_are_told_together)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, 2);
    listen_to(&cluster);
    controllers_create_topic(&cluster, "wide", 90, 3, KAFKA_NONE);
    controllers_create_topic(&cluster, "single", 30, 1, KAFKA_NONE);
    int32_t killed = (controllers_leader(&cluster) + 1) % 3;
    sim_node_crash(cluster.brokers[killed].host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    ck_assert_told("INFO 30 partitions have other leaders: wide-");
    ck_assert_told(" and 25 more");
    ck_assert_told("is fenced: its connection has ended, and its port refuses new ones");
    ck_assert_told("ERROR 10 partitions are offline until brokers with all their records are back: single-");
    char needed[32];
    snprintf(needed, sizeof needed, "(broker %d)", killed);
    ck_assert_uint_eq(count_lines(needed), 5);
    sim_node_start(cluster.brokers[killed].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    ck_assert_told("INFO 10 partitions are online again: single-");
    ck_assert_msg(count_lines("(epoch ") + count_lines("gets no leader") == 0, "a plain restart needs no explanation:\n%s", lines);
    controllers_end(&cluster);
}
END_TEST

/* A broker that is cut off keeps the partitions that only it has. When it returns, it is fenced for a few milliseconds. */
START_TEST(a_gap_in_the_network_is_no_news_of_what_nobody_else_has)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, 4);
    listen_to(&cluster);
    controllers_create_topic(&cluster, "single", 9, 1, KAFKA_NONE);
    sim_run_for(cluster.sim, 2 * SIM_SECOND);
    int32_t absent = (controllers_leader(&cluster) + 1) % 3;
    sim_net_partition(cluster.sim, 1u << absent, 7u & ~(1u << absent));
    sim_run_for(cluster.sim, 1500 * SIM_MS);
    sim_net_heal(cluster.sim);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    char heard[64];
    snprintf(heard, sizeof heard, "INFO broker %d is reachable again", absent);
    ck_assert_told(heard);
    ck_assert_msg(count_lines("offline") + count_lines("online") == 0, "%s", lines);
    ck_assert(controllers_are_settled(&cluster));
    controllers_end(&cluster);
}
END_TEST

/* The broker comes back with a new disk, and no other broker has its records. */
START_TEST(partitions_whose_last_complete_replica_is_gone_are_told_with_the_way_out)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, 5);
    listen_to(&cluster);
    controllers_create_topic(&cluster, "single", 9, 1, KAFKA_NONE);
    int32_t replaced = (controllers_leader(&cluster) + 1) % 3;
    sim_node_crash(cluster.brokers[replaced].host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    cluster.brokers[replaced].disk = 100;
    sim_node_start(cluster.brokers[replaced].host.node);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    ck_assert_told("ERROR 3 partitions have no replica left that proves to have all records");
    ck_assert_told("kafka-leader-election.sh --election-type unclean");
    ck_assert_told("its replicas no longer count as complete: one of its log directories is missing or new");
    ck_assert_uint_eq(count_lines("may lack acknowledged records, and unclean election is off"), 3);
    ck_assert_uint_eq(count_lines("online again"), 0);
    controllers_end(&cluster);
}
END_TEST

START_TEST(values_that_may_be_secret_are_not_told)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct incremental_alter_configs_request_configs configs[] = {
        {.name = SLICE_LITERAL("ssl.key.password"), .value = SLICE_LITERAL("hunter2")},
        {.name = SLICE_LITERAL("no.such.setting"), .value = SLICE_LITERAL("hunter2")},
        {.name = SLICE_LITERAL("log.retention.ms"), .value = SLICE_LITERAL("5000")}};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = 4, .resource_name = SLICE_LITERAL(""), .configs = configs, .configs_count = 3};
    struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};
    struct incremental_alter_configs_response_responses done = {0};
    struct incremental_alter_configs_response response = {.responses = &done, .responses_count = 1};
    struct slice text = change_settings(&arena, &request, &response).summary;
    ck_assert_msg(slice_equal_str(text, "changed 3 settings: all brokers: ssl.key.password=(hidden), all brokers: "
                                        "no.such.setting=(hidden), all brokers: log.retention.ms=5000"),
                  "%.*s", SLICE_ARG(text));
    done.error_code = KAFKA_INVALID_CONFIG;
    ck_assert(slice_is_null(change_settings(&arena, &request, &response).summary));
    arena_deinit(&arena);
}
END_TEST

START_TEST(a_thousand_topics_make_one_line)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    static struct delete_topics_response_responses topics[1000];
    struct delete_topics_response response = {.responses = topics, .responses_count = 1000};
    for (int i = 0; i < 1000; i++) topics[i].name = SLICE_LITERAL("t");
    ck_assert(slice_equal_str(change_deleted_topics(&arena, &response).summary, "deleted 1000 topics: t, t, t, t, t and 995 more"));
    static uint8_t name[249];
    memset(name, 'x', sizeof name);
    for (int i = 0; i < 1000; i++) topics[i].name = slice_make(name, sizeof name);
    ck_assert_uint_lt(change_deleted_topics(&arena, &response).summary.n, 700);
    arena_deinit(&arena);
}
END_TEST

/* The setting was on when the cluster was created, and has been removed from the file since. */
START_TEST(an_unclean_setting_of_the_metadata_is_told_with_the_way_to_remove_it)
{
    struct controllers cluster;
    static struct config file;
    config_init(&file, NULL, NULL);
    ck_assert_int_eq(config_finish(&file), ERR_OK);
    struct incremental_alter_configs_request_configs config = {.name = SLICE_LITERAL("unclean.leader.election.enable"),
                                                               .value = SLICE_LITERAL("true")};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = 4, .resource_name = SLICE_LITERAL(""), .configs = &config, .configs_count = 1};
    struct incremental_alter_configs_request change = {.resources = &resource, .resources_count = 1};
    struct incremental_alter_configs_response changed;
    controllers_start(&cluster, 3, 3);
    listen_to(&cluster);
    for (int32_t i = 0; i < 3; i++) cluster.brokers[i].controller->config.settings.file = &file;
    controllers_forward(&cluster, 0, API_INCREMENTAL_ALTER_CONFIGS, 1, &change, &changed);
    sim_node_crash(cluster.brokers[controllers_leader(&cluster)].host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, 2 * SIM_SECOND);
    ck_assert_told("--delete-config unclean.leader.election.enable");
    controllers_end(&cluster);
    config_deinit(&file);
}
END_TEST

/* ---- refusals ---- */

/* Returns a broker whose node is not the active controller. */
static struct model_broker *begin_listening(struct controllers *cluster)
{
    controllers_start(cluster, 3, 6);
    listen_to(cluster);
    return &cluster->brokers[(controllers_leader(cluster) + 1) % 3];
}

static const struct {
    int8_t type; /* 0: preferred, 1: unclean */
    int16_t replicas;
    bool is_back; /* the broker has started again; a model broker never catches up */
    const char *outcome, *reason;
} ELECTIONS[] = {
    {0, 3, false, "does not get its preferred leader", "is fenced"},
    {0, 3, true, "does not get its preferred leader", "is not in sync"},
    {1, 1, false, "gets no leader", "is fenced"},
};

START_TEST(refused_elections_are_explained_within_a_limit)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    controllers_create_topic(&cluster, "t", 90, ELECTIONS[_i].replicas, KAFKA_NONE);
    sim_node_crash(broker->host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, SIM_SECOND);
    if (ELECTIONS[_i].is_back) sim_node_start(broker->host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    struct elect_leaders_request request = {.election_type = ELECTIONS[_i].type, .topic_partitions_count = -1};
    struct elect_leaders_response response;
    for (int i = 0; i < 5; i++) controllers_forward(&cluster, controllers_leader(&cluster), API_ELECT_LEADERS, 2, &request, &response);
    char line[100];
    snprintf(line, sizeof line, "%s: broker %d %s", ELECTIONS[_i].outcome, broker->id, ELECTIONS[_i].reason);
    ck_assert_uint_eq(count_lines(line), LOG_LIMIT_LINES);
    sim_run_for(cluster.sim, LOG_LIMIT_INTERVAL_US + 2 * SIM_SECOND);
    ck_assert_told("refused elections of partition leaders: 10 more");
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_broker_that_stays_fenced_is_explained_once_a_minute)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    broker->is_starting = true;
    sim_run_for(cluster.sim, 2 * SIM_SECOND);
    ck_assert_uint_eq(count_lines("stays fenced"), 0);
    sim_run_for(cluster.sim, 55 * SIM_SECOND);
    ck_assert_told("stays fenced: it reports that it is still starting");
    sim_run_for(cluster.sim, 10 * SIM_SECOND);
    ck_assert_uint_eq(count_lines("stays fenced"), 2);
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_fence_that_waits_for_the_timeout_is_explained)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    sim_node_pause(broker->host.node);
    sim_net_cut(cluster.sim, broker->host.node, NULL);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_told("but is fenced only after 9000 ms of silence");
    ck_assert_told(":9092 does not refuse connections");
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_told("is fenced: it has sent no heartbeat for 9000 ms");
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_shutdown_that_waits_for_another_broker_is_explained)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    sim_node_pause(cluster.brokers[(broker->id + 1) % 3].host.node);
    broker->wants_shutdown = true;
    sim_run_for(cluster.sim, 6 * SIM_SECOND);
    ck_assert_told("may not exit yet: another broker has not applied");
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_second_process_with_the_same_id_is_explained)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    broker->epoch = 777;
    broker->incarnation++;
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    ck_assert_told("it has no registration with epoch 777");
    ck_assert_told("may not register: Another broker is registered with id");
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_refused_vote_is_explained)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    sim_net_block(cluster.sim, cluster.brokers[controllers_leader(&cluster)].host.node, broker->host.node);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    ck_assert_uint_gt(count_lines("does not get the vote of this one: "), 0);
    controllers_end(&cluster);
}
END_TEST

START_TEST(short_breaks_of_a_connection_do_not_add_up_to_a_long_one)
{
    struct controllers cluster;
    struct model_broker *broker = begin_listening(&cluster);
    for (int i = 0; i < 3; i++) {
        sim_net_cut(cluster.sim, broker->host.node, NULL);
        sim_run_for(cluster.sim, 3 * SIM_SECOND);
    }
    ck_assert_uint_eq(count_lines("has no connection"), 0);
    controllers_end(&cluster);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_change_is_told_with_its_client_once_it_is_committed),
        TEST(leaders_that_move_and_partitions_without_any_are_told_together),
        TEST(a_gap_in_the_network_is_no_news_of_what_nobody_else_has),
        TEST(partitions_whose_last_complete_replica_is_gone_are_told_with_the_way_out),
        TEST(an_unclean_setting_of_the_metadata_is_told_with_the_way_to_remove_it),
        TEST(values_that_may_be_secret_are_not_told),
        TEST(a_thousand_topics_make_one_line),
        TEST_LOOP(refused_elections_are_explained_within_a_limit, 0, COUNT_OF(ELECTIONS)),
        TEST(a_broker_that_stays_fenced_is_explained_once_a_minute),
        TEST(a_fence_that_waits_for_the_timeout_is_explained),
        TEST(a_shutdown_that_waits_for_another_broker_is_explained),
        TEST(a_second_process_with_the_same_id_is_explained),
        TEST(a_refused_vote_is_explained),
        TEST(short_breaks_of_a_connection_do_not_add_up_to_a_long_one),
    };
    return check_main("controller_news", tests, COUNT_OF(tests), NULL, NULL);
}
