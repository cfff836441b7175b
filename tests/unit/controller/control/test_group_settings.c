/* Settings of groups and of client metrics: what is refused, what is stored, and what a coordinator gets. */
#include "broker/cluster/group_settings.h"
#include "controller/control/config_control.h"
#include "controller/control/feature_control.h"
#include "controller/metadata/config_describe.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#include <stdio.h>

#define GROUP    CONFIG_RESOURCE_GROUP
#define METRICS  CONFIG_RESOURCE_CLIENT_METRICS
#define INTERVAL "consumer.assignment.interval.ms"

static struct meta meta;
static struct config file;

static void setup(void)
{
    meta_init(&meta, 1);
    config_init(&file, NULL, NULL);
    meta.settings.file = &file;
    feature_bootstrap(&meta.control);
    meta_commit(&meta);
}

static void teardown(void)
{
    config_deinit(&file);
    meta_deinit(&meta);
}

/* A value of NULL removes the setting. */
static int16_t set(int8_t type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_configs change = {
        .name = slice_str(key), .config_operation = value ? CONFIG_SET : CONFIG_DELETE, .value = slice_str(value)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = type, .resource_name = slice_str(name), .configs = &change, .configs_count = 1};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &(struct incremental_alter_configs_request){.resources = &resource, .resources_count = 1},
                             &response);
    int16_t error = response.responses->error_code;
    ck_assert_uint_eq(meta_commit(&meta), !error);
    return error;
}

static int32_t interval_of(const char *group)
{
    return group_settings_number(&meta.image, &file, slice_str(group), GROUP_CONFIG_CONSUMER_ASSIGNMENT_INTERVAL_MS);
}

static int32_t count_listed(int8_t type)
{
    struct list_config_resources_response response;
    config_list_resources(&meta.image, 1, &(struct list_config_resources_request){.resource_types = &type, .resource_types_count = 1},
                          &meta.arena, &response);
    return response.config_resources_count;
}

START_TEST(a_group_has_its_own_value_within_the_bounds_of_the_node)
{
    ck_assert_int_eq(interval_of("g"), 1000);
    ck_assert_int_eq(set(CONFIG_RESOURCE_BROKER, "", "group." INTERVAL, "2000"), 0);
    ck_assert_int_eq(set(GROUP, "g", INTERVAL, " +9000"), 0);
    ck_assert_int_eq(interval_of("g"), 9000);
    ck_assert_int_eq(interval_of("other"), 2000);
    ck_assert_int_eq(config_override(&file, "group.consumer.max.assignment.interval.ms=3000"), ERR_OK);
    ck_assert_int_eq(interval_of("g"), 3000);
    ck_assert_int_eq(set(GROUP, "g", INTERVAL, NULL), 0);
    ck_assert_int_eq(interval_of("g"), 2000);
    ck_assert_int_eq(count_listed(GROUP), 0);
}
END_TEST

START_TEST(values_are_checked_alone_and_together)
{
    static const struct {
        int8_t type;
        int16_t error;
        const char *key, *value;
    } rows[] = {
        {GROUP, KAFKA_INVALID_CONFIG, "min.insync.replicas", "2"},
        {GROUP, KAFKA_INVALID_CONFIG, "consumer.session.timeout.ms", "60001"},
        {GROUP, KAFKA_INVALID_CONFIG, "consumer.heartbeat.interval.ms", "4999"},
        {GROUP, KAFKA_NONE, "consumer.session.timeout.ms", "6000"},
        {GROUP, KAFKA_INVALID_CONFIG, "consumer.heartbeat.interval.ms", "6000"},
        {GROUP, KAFKA_NONE, "share.auto.offset.reset", "by_duration:P1DT2.5S"},
        {GROUP, KAFKA_INVALID_CONFIG, "share.auto.offset.reset", "by_duration:PT"},
        {METRICS, KAFKA_INVALID_REQUEST, "interval", "100"},
        {METRICS, KAFKA_INVALID_REQUEST, "interval.ms", "99"},
        {METRICS, KAFKA_INVALID_CONFIG, "interval.ms", "soon"},
        {METRICS, KAFKA_NONE, "match", "client_id=a.*, client_source_port=\\d{4}"},
        {METRICS, KAFKA_INVALID_CONFIG, "match", "client_id=("},
        {METRICS, KAFKA_INVALID_CONFIG, "match", "client_id"},
        {METRICS, KAFKA_INVALID_CONFIG, "match", "colour=red"},
    };
    ck_assert_int_eq(config_override(&file, "group.consumer.min.session.timeout.ms=1"), ERR_OK);
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        ck_assert_msg(set(rows[i].type, "x", rows[i].key, rows[i].value) == rows[i].error, "row %zu", i);
    ck_assert_int_eq(set(GROUP, "", INTERVAL, "1"), KAFKA_INVALID_REQUEST);
}
END_TEST

START_TEST(names_values_and_subscriptions_are_bounded)
{
    char text[1002];
    (void)snprintf(text, sizeof text, "%01001d", 1);
    ck_assert_int_eq(set(GROUP, text, INTERVAL, "1"), KAFKA_POLICY_VIOLATION);
    ck_assert_int_eq(set(GROUP, text + 1, INTERVAL, "1"), KAFKA_NONE);
    (void)snprintf(text, sizeof text, "by_duration:PT%0100dS", 1);
    ck_assert_int_eq(set(GROUP, "g", "share.auto.offset.reset", text), KAFKA_INVALID_CONFIG);
    for (int i = 0; i <= 1000; i++) {
        (void)snprintf(text, sizeof text, "%d", i);
        ck_assert_int_eq(set(METRICS, text, "metrics", "*"), i < 1000 ? KAFKA_NONE : KAFKA_POLICY_VIOLATION);
    }
}
END_TEST

START_TEST(a_snapshot_keeps_both_kinds_apart)
{
    struct writer bytes = {0};
    ck_assert(!set(GROUP, "x", INTERVAL, "7") && !set(METRICS, "x", "metrics", "*") && !set(METRICS, "y", "metrics", ""));
    snapshot_write(&meta.image, &bytes);
    ck_assert_int_eq(snapshot_load(&meta.image, writer_slice(&bytes), meta.image.index, &meta.delta, NULL), ERR_OK);
    writer_deinit(&bytes);
    ck_assert_int_eq(interval_of("x"), 7);
    ck_assert_int_eq(count_listed(GROUP), 1);
    ck_assert_int_eq(count_listed(METRICS), 2);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_group_has_its_own_value_within_the_bounds_of_the_node),
        TEST(values_are_checked_alone_and_together),
        TEST(names_values_and_subscriptions_are_bounded),
        TEST(a_snapshot_keeps_both_kinds_apart),
    };
    return check_main("group_settings", tests, COUNT_OF(tests), setup, teardown);
}
