/* D-TRIM. Topics with a disk.priority on disks that fill: which are refused, which are trimmed, and by how much. */
#include "tests/node/fixture/nodes.h"
#include "tests/support/suite.h"

#define MIB ((int64_t)1 << 20)
/* Trimmed below 9 MiB, scarce below 5 MiB, full below 1 MiB. */
#define LIMITS "log.dir.reserved.bytes=1048576\nlog.dir.priority.bytes=8388608\nlog.segment.bytes=1048576\n"

static void set_config(struct fixture *f, const char *topic, const char *name, const char *value)
{
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, topic, name, 0, value), 0);
}

/* Node 0 leads it. Each segment has one record of nearly a MiB. */
static void create(struct fixture *f, const char *topic, const char *priority, int segments)
{
    fixture_create_topic_on(f, topic, (int32_t[]){0, 1, 2}, f->node_count);
    if (priority) set_config(f, topic, "disk.priority", priority);
    static char value[MIB - 1000];
    memset(value, 'x', sizeof value - 1);
    fixture_fill(f, topic, -1, segments, fixture_batch(value));
}

static void leave_free(struct fixture *f, int32_t node, double mebibytes)
{
    sim_run_for(f->sim, SIM_SECOND);
    sim_disk_set_capacity(f->nodes[node].host.node, sim_disk_used(f->nodes[node].host.node) + (int64_t)(mebibytes * MIB));
    sim_run_for(f->sim, 3 * SIM_SECOND);
}

static struct replica_info info_on(const struct fixture *f, int32_t node, const char *topic)
{
    struct replica_info info;
    ck_assert(broker_node_replica_info(f->nodes[node].broker, fixture_topic(f, node, topic)->id, 0, &info));
    return info;
}

static char reason[1024]; /* of the last refusal */

static int16_t produce(struct fixture *f, const char *topic)
{
    struct buf *batch = fixture_batch("value");
    fixture_connect_to(f, info_on(f, 0, topic).leader_id);
    const struct produce_response_partition_responses *answer = fixture_produce(f, 12, topic, -1, batch)->responses[0].partition_responses;
    buf_unref(batch);
    (void)snprintf(reason, sizeof reason, "%.*s", SLICE_ARG(answer->error_message));
    return answer->error_code;
}

START_TEST(a_low_topic_is_refused_first)
{
    static const struct {
        double free;
        bool takes_low, takes_normal;
    } steps[] = {{5.5, true, true}, {4.5, false, true}, {0.5, false, false}, {5.5, false, true}, {6.5, true, true}};
    struct fixture *f = fixture_create(LIMITS);
    create(f, "orders", NULL, 0);
    create(f, "logs", "low", 0);
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        leave_free(f, 0, steps[i].free);
        ck_assert_int_eq(produce(f, "orders"), steps[i].takes_normal ? KAFKA_NONE : KAFKA_NOT_ENOUGH_REPLICAS);
        ck_assert_int_eq(produce(f, "logs"), steps[i].takes_low ? KAFKA_NONE : KAFKA_NOT_ENOUGH_REPLICAS);
        if (!steps[i].takes_low) ck_assert_msg(strstr(reason, steps[i].takes_normal ? "priority needs 6.0 MiB" : "is full"), "%s", reason);
    }
    fixture_end(f);
}
END_TEST

/* The scarce disk is the leader's, or a follower's. */
START_TEST(a_low_topic_goes_on_without_a_scarce_disk)
{
    struct fixture *f = fixture_create_nodes(LIMITS, 3);
    create(f, "orders", NULL, 0);
    create(f, "logs", "low", 0);
    leave_free(f, _i, 3);
    ck_assert_int_eq(produce(f, "logs"), KAFKA_NONE);
    ck_assert_int_eq(produce(f, "orders"), KAFKA_NONE);
    ck_assert_int_eq(info_on(f, _i, "logs").log_end, 0);
    ck_assert_int_eq(info_on(f, _i, "orders").log_end, 1);
    ck_assert_int_eq(info_on(f, _i, "orders").leader_id, 0);
    set_config(f, "logs", "disk.priority", "normal");
    sim_run_for(f->sim, 10 * SIM_SECOND);
    ck_assert_int_eq(info_on(f, _i, "logs").log_end, 1);
    ck_assert_int_eq(fixture_topic(f, 0, "logs")->partitions[0].isr_count, 3);
    fixture_end(f);
}
END_TEST

START_TEST(only_closed_segments_of_expendable_topics_are_trimmed)
{
    struct fixture *f = fixture_create(LIMITS);
    const char *kept[] = {"orders", "logs", "table"};
    create(f, "orders", NULL, 2);
    create(f, "logs", "low", 2);
    create(f, "table", "expendable", 2);
    set_config(f, "table", "cleanup.policy", "");
    create(f, "traces", "expendable", 3);
    leave_free(f, 0, 0.5);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    for (size_t i = 0; i < COUNT_OF(kept); i++) ck_assert_int_eq(info_on(f, 0, kept[i]).log_start, 0);
    ck_assert_int_eq(info_on(f, 0, "traces").log_start, 2);
    ck_assert_int_eq(produce(f, "traces"), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_int_eq(produce(f, "orders"), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

/* In the second round the disk takes seconds to give the space back. */
START_TEST(the_largest_log_gives_what_lacks_and_no_more)
{
    struct fixture *f = fixture_create(LIMITS);
    create(f, "small", "expendable", 3);
    create(f, "large", "expendable", 6);
    sim_disk_stall_commits(f->nodes[0].host.node, sim_now_us(f->sim) + _i * 6 * SIM_SECOND);
    leave_free(f, 0, 7.5);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    ck_assert_int_eq(info_on(f, 0, "small").log_start, 0);
    ck_assert_int_eq(info_on(f, 0, "large").log_start, 2);
    ck_assert_int_eq(produce(f, "large"), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

START_TEST(retention_comes_before_trimming)
{
    struct fixture *f = fixture_create(LIMITS);
    create(f, "orders", NULL, 3);
    create(f, "traces", "expendable", 3);
    set_config(f, "orders", "retention.bytes", "1");
    leave_free(f, 0, 7.5);
    ck_assert_int_eq(info_on(f, 0, "orders").log_start, 2);
    ck_assert_int_eq(info_on(f, 0, "traces").log_start, 0);
    fixture_end(f);
}
END_TEST

START_TEST(a_follower_trims_its_own_copy_and_a_leader_all)
{
    struct fixture *f = fixture_create_nodes(LIMITS, 3);
    create(f, "traces", "expendable", 3);
    leave_free(f, _i, 8.5);
    ck_assert_int_eq(produce(f, "traces"), KAFKA_NONE);
    for (int32_t node = 0; node < 3; node++) {
        ck_assert_int_eq(info_on(f, node, "traces").log_start, _i == 0 || node == _i);
        ck_assert_int_eq(info_on(f, node, "traces").log_end, 4);
    }
    fixture_end(f);
}
END_TEST

START_TEST(the_setting_is_described_only_where_set_and_as_read_only)
{
    struct fixture *f = fixture_create("");
    create(f, "logs", _i ? "low" : NULL, 0);
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, "logs", "disk.priority", 0, "Low"), KAFKA_INVALID_CONFIG);
    struct slice key = SLICE_LITERAL("disk.priority");
    struct describe_configs_request_resources topic = {
        .resource_type = 2, .resource_name = SLICE_LITERAL("logs"), .configuration_keys = &key, .configuration_keys_count = 1};
    const struct describe_configs_response *response =
        fixture_ask(f, API_DESCRIBE_CONFIGS, 4, &(struct describe_configs_request){.resources = &topic, .resources_count = 1});
    ck_assert_int_eq(response->results[0].configs_count, _i);
    if (_i) ck_assert(response->results[0].configs[0].read_only);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_low_topic_is_refused_first),
        TEST_LOOP(a_low_topic_goes_on_without_a_scarce_disk, 0, 2),
        TEST(only_closed_segments_of_expendable_topics_are_trimmed),
        TEST_LOOP(the_largest_log_gives_what_lacks_and_no_more, 0, 2),
        TEST(retention_comes_before_trimming),
        TEST_LOOP(a_follower_trims_its_own_copy_and_a_leader_all, 0, 2),
        TEST_LOOP(the_setting_is_described_only_where_set_and_as_read_only, 0, 2),
    };
    return check_main("disk priority", tests, COUNT_OF(tests), NULL, NULL);
}
