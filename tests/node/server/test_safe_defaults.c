/* The defaults that keep records where Kafka's lose them, on whole nodes. tests/system/defaults/ has those that need commands. */
#include "tests/node/fixture/txn_offsets_client.h"

#include "controller/metadata/notes.h"
#include "controller/metadata/safe_defaults.h"

#define RESOURCE_TOPIC 2
#define DAY_MS         INT64_C(86400000)
#define QUICK                                                                                                                              \
    SETTINGS SKIFF_DEFAULTS "log.retention.check.interval.ms=200\nbroker.session.timeout.ms=2000\nbroker.heartbeat.interval.ms=500\n"

static struct fixture *f;

static struct sim_node *host_of(int32_t node) { return f->nodes[node].host.node; }
static void pass_seconds(int64_t seconds) { sim_run_for(f->sim, seconds * SIM_SECOND); }

/* A node believes its wall clock only when it has run for an hour. The client asks meanwhile, or its timers would stand still. */
static void pass_an_hour(void)
{
    for (int minute = 0; minute < 62; minute++) {
        pass_seconds(60 - 1);
        fixture_connect(f);
        (void)answer_to(f, API_METADATA, 9, &(struct metadata_request){0});
    }
}

static void start_node(int32_t node)
{
    sim_node_start(host_of(node));
    EVENTUALLY(f, sim_node_is_running(host_of(node)) && broker_node_is_active(f->nodes[node].broker));
}

static void restart_with(int32_t node, const char *own_settings)
{
    sim_node_crash(host_of(node), SIM_CRASH_POWER);
    f->nodes[node].own_settings = own_settings;
    start_node(node);
}

static void set_topic(const char *name, const char *value)
{
    (void)go_to_leader(f, TOPIC);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, TOPIC, name, 0, value), KAFKA_NONE);
}

/* The record's timestamp is in 1970, as if it were given in seconds. */
static int16_t try_produce(void)
{
    struct buf *batch = fixture_batch("value");
    (void)go_to_leader(f, TOPIC);
    int16_t error = fixture_produce(f, 9, TOPIC, -1, batch)->responses->partition_responses->error_code;
    buf_unref(batch);
    return error;
}

static void produce(int count)
{
    for (int i = 0; i < count; i++) EVENTUALLY(f, try_produce() == KAFKA_NONE);
}

static int64_t count_records(void)
{
    struct replica_info info = replica_at(f, go_to_leader(f, TOPIC), TOPIC);
    return info.log_end - info.log_start;
}

static void create_without_factor(const char *name)
{
    struct create_topics_request_topics topic = {.name = slice_str(name), .num_partitions = 1, .replication_factor = -1};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    fixture_connect(f);
    CHECK_EQ(((const struct create_topics_response *)answer_to(f, API_CREATE_TOPICS, 7, &request))->topics->error_code, KAFKA_NONE);
}

static const struct image_partition *partition_of(const char *name) { return fixture_topic(f, 0, name)->partitions; }

/* ---- replicas ---- */

START_TEST(a_topic_grows_with_the_cluster_and_then_needs_two_replicas)
{
    f = fixture_create_nodes(QUICK, 3);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    pass_seconds(5);
    struct unregister_broker_request leave = {.broker_id = 2};
    CHECK_EQ(((const struct unregister_broker_response *)answer_to(f, API_UNREGISTER_BROKER, 0, &leave))->error_code, KAFKA_NONE);
    EVENTUALLY(f, !image_broker_get(broker_node_image(f->broker), 2));
    create_without_factor(TOPIC);
    CHECK_EQ(partition_of(TOPIC)->replica_count, 2);
    CHECK_EQ(image_min_isr_configured(broker_node_image(f->broker), fixture_topic(f, 0, TOPIC)), 1);
    produce(5);
    start_node(2);
    EVENTUALLY(f, partition_of(TOPIC)->isr_count == 3);
    EVENTUALLY(f, image_min_isr_configured(broker_node_image(f->broker), fixture_topic(f, 0, TOPIC)) == 2);
    CHECK_EQ(replica_at(f, 2, TOPIC).log_end, 5);
    fixture_end(f);
}
END_TEST

START_TEST(a_broker_that_is_down_counts_and_a_chosen_factor_stays)
{
    f = fixture_create_nodes(QUICK, 3);
    fixture_create_topic_on(f, "chosen", (int32_t[]){0}, 1);
    sim_node_crash(host_of(2), SIM_CRASH_PROCESS);
    EVENTUALLY(f, !image_is_active(broker_node_image(f->broker), 2));
    create_without_factor(TOPIC);
    CHECK(partition_of(TOPIC)->replica_count == 3 && partition_of(TOPIC)->isr_count == 2);
    start_node(2);
    pass_seconds(10);
    CHECK_EQ(partition_of("chosen")->replica_count, 1);
    fixture_end(f);
}
END_TEST

/* ---- the cluster's settings ---- */

START_TEST(retention_changes_only_when_all_running_brokers_name_it)
{
    static const char *const BRIEF = "log.retention.ms=1000\nlog.retention.by.arrival=false";
    f = fixture_create_nodes(QUICK "log.retention.hours=-1", 3);
    CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
    produce(5);
    f->settings = QUICK;
    for (int32_t node = 0; node < 3; node++) restart_with(node, node < 2 ? BRIEF : "");
    for (int32_t node = 0; node < 3; node++) {
        fixture_connect(f);
        move_to(f, TOPIC, node);
        pass_seconds(15);
        CHECK_EQ(count_records(), 5);
    }
    restart_with(2, BRIEF);
    EVENTUALLY(f, count_records() == 0);
    fixture_end(f);
}
END_TEST

/* ---- L-ARRIVAL ---- */

enum { UNDISTURBED, RESTARTED, MOVED, MOVED_AND_RESTARTED, DISTURBANCES };

START_TEST(l_arrival_a_record_stays_for_the_retention_and_no_longer)
{
    f = fixture_create_nodes(SETTINGS SKIFF_DEFAULTS "log.retention.check.interval.ms=1000", 2);
    if (_i == MOVED) pass_an_hour();
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0}, 1);
    set_topic("retention.ms", "60000");
    produce(5);
    int64_t arrived_us = sim_now_us(f->sim);
    pass_seconds(30);
    int32_t holder = _i >= MOVED ? 1 : 0;
    if (holder) move_to(f, TOPIC, holder);
    if (_i == RESTARTED || _i == MOVED_AND_RESTARTED) restart_with(holder, "");
    sim_run_for(f->sim, arrived_us + 58L * SIM_SECOND - sim_now_us(f->sim));
    CHECK_EQ(count_records(), 5);
    /* After a restart records stay longer, until the node believes its clock again. */
    if (_i == UNDISTURBED || _i == MOVED) {
        pass_seconds(5);
        CHECK_EQ(count_records(), 0);
    }
    fixture_end(f);
}
END_TEST

START_TEST(l_arrival_a_topic_can_choose_the_rule_of_kafka)
{
    f = fixture_create(QUICK);
    CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
    produce(5);
    pass_seconds(5);
    CHECK_EQ(count_records(), 5);
    set_topic("retention.by.arrival", "false");
    EVENTUALLY(f, count_records() == 0);
    fixture_end(f);
}
END_TEST

/* ---- G-UNREAD ---- */

static int16_t try_commit(const char *group, int64_t offset)
{
    struct offset_commit_request_partitions partition = {.committed_offset = offset, .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = slice_str(group),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    return ((const struct offset_commit_response *)answer_to(f, API_OFFSET_COMMIT, 8, &request))->topics->partitions->error_code;
}

static void begin_with_overdue_offset(const char *settings)
{
    f = begin_with_group(settings, 1);
    set_topic("retention.ms", "-1");
    produce(5);
    CHECK_EQ(try_commit(GROUP, 3), KAFKA_NONE);
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_node_shift_wall_clock(host_of(0), 8 * DAY_MS);
    start_node(0);
    pass_an_hour();
}

START_TEST(g_unread_an_offset_stays_while_its_record_does_unless_a_retention_is_set)
{
    begin_with_overdue_offset(_i ? QUICK "offsets.retention.check.interval.ms=500\noffsets.retention.minutes=10080"
                                 : QUICK "offsets.retention.check.interval.ms=500");
    CHECK_EQ(group_offset(f, false), _i ? -1 : 3);
    fixture_delete_records(f, TOPIC, 5);
    EVENTUALLY(f, group_offset(f, false) == -1);
    fixture_end(f);
}
END_TEST

START_TEST(g_unread_a_full_pool_evicts_an_overdue_group)
{
    begin_with_overdue_offset(QUICK "offsets.retention.check.interval.ms=500");
    CHECK_EQ(try_commit("current", 1), KAFKA_NONE);
    pass_seconds(3);
    CHECK_EQ(group_offset(f, false), 3);
    struct pool *pool = env_budgets(f->nodes[0].host.env)->pools[BUDGET_GROUP_BYTES];
    pool->size = pool->used;
    (void)try_commit("newcomer", 1);
    EVENTUALLY(f, group_offset(f, false) == -1);
    CHECK(pool->used > 0); /* the current group stays */
    fixture_end(f);
}
END_TEST

/* ---- the cluster's own topics ---- */

static int16_t try_delete_offsets_topic(void)
{
    struct delete_topics_request request = {.topic_names = &SLICE_LITERAL(OFFSETS_TOPIC), .topic_names_count = 1, .timeout_ms = 10000};
    return ((const struct delete_topics_response *)answer_to(f, API_DELETE_TOPICS, 5, &request))->responses->error_code;
}

START_TEST(the_topics_of_coordinators_go_only_with_a_setting)
{
    f = begin_with_group(QUICK, 1);
    struct delete_records_request_partitions partition = {.offset = -1};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL(OFFSETS_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct delete_records_request trim = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    CHECK(((const struct delete_records_response *)answer_to(f, API_DELETE_RECORDS, 2, &trim))->topics->partitions->error_code !=
          KAFKA_NONE);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, OFFSETS_TOPIC, "cleanup.policy", 0, "delete"), KAFKA_POLICY_VIOLATION);
    CHECK_EQ(try_delete_offsets_topic(), KAFKA_POLICY_VIOLATION);
    restart_with(0, "delete.internal.topic.enable=true");
    fixture_connect(f);
    CHECK_EQ(try_delete_offsets_topic(), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

START_TEST(the_package_lists_the_same_values_of_kafka)
{
    FILE *file = fopen("deploy/package/config/kafka-defaults.properties", "re");
    char line[CONFIG_LINE_MAX], expected[CONFIG_LINE_MAX];
    size_t count = 0;
    CHECK(file);
    while (fgets(line, sizeof line, file)) {
        if (line[0] == '#') continue;
        CHECK(count < SAFE_DEFAULT_COUNT);
        const struct safe_default *row = &SAFE_DEFAULTS[count++];
        (void)snprintf(expected, sizeof expected, "%s=%s\n", config_table[row->key].name, row->kafka_text);
        ck_assert_str_eq(line, expected);
    }
    CHECK(count == SAFE_DEFAULT_COUNT);
    CHECK_EQ(fclose(file), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_topic_grows_with_the_cluster_and_then_needs_two_replicas),
        TEST(a_broker_that_is_down_counts_and_a_chosen_factor_stays),
        TEST(retention_changes_only_when_all_running_brokers_name_it),
        TEST_LOOP(l_arrival_a_record_stays_for_the_retention_and_no_longer, 0, DISTURBANCES),
        TEST(l_arrival_a_topic_can_choose_the_rule_of_kafka),
        TEST_LOOP(g_unread_an_offset_stays_while_its_record_does_unless_a_retention_is_set, 0, 2),
        TEST(g_unread_a_full_pool_evicts_an_overdue_group),
        TEST(the_topics_of_coordinators_go_only_with_a_setting),
        TEST(the_package_lists_the_same_values_of_kafka),
    };
    return check_main("safe defaults", tests, COUNT_OF(tests), NULL, NULL);
}
