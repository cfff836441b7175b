/* What clients are told of settings, and which of them new topics get. */
#include "common/config/topic_config.h"
#include "tests/node/fixture/nodes.h"
#include "tests/support/suite.h"

enum { TOPIC = 2, BROKER = 4, LOGGER = 8 };
enum { SOURCE_TOPIC = 1, SOURCE_OWN = 2, SOURCE_ALL = 3, SOURCE_FILE = 4, SOURCE_DEFAULT = 5, SOURCE_LOGGER = 6 };

/* One setting of the resource; NULL: it is not described. */
static const struct describe_configs_response_configs *told(struct fixture *f, int8_t type, const char *whose, const char *name)
{
    struct slice key = slice_str(name);
    struct describe_configs_request_resources resource = {
        .resource_type = type, .resource_name = slice_str(whose), .configuration_keys = &key, .configuration_keys_count = 1};
    struct describe_configs_request request = {.resources = &resource, .resources_count = 1, .include_synonyms = true};
    const struct describe_configs_response *response = fixture_ask(f, API_DESCRIBE_CONFIGS, 4, &request);
    ck_assert_int_eq(response->results_count, 1);
    ck_assert_int_eq(response->results[0].error_code, 0);
    ck_assert_int_le(response->results[0].configs_count, 1);
    return response->results[0].configs_count ? response->results[0].configs : NULL;
}

static void expect(struct fixture *f, int8_t type, const char *whose, const char *name, const char *value, int8_t source)
{
    const struct describe_configs_response_configs *config = told(f, type, whose, name);
    ck_assert_msg(config != NULL, "%s", name);
    ck_assert_msg(slice_equal_str(config->value, value), "%s=%.*s", name, SLICE_ARG(config->value));
    ck_assert_int_eq(config->config_source, source);
}

START_TEST(what_a_value_means_is_told_not_what_was_typed)
{
    struct fixture *f = fixture_create("auto.create.topics.enable=FALSE\nlog.retention.hours=007\nlog.cleanup.policy=delete , delete\n"
                                       "log.cleaner.min.cleanable.ratio=.50\n");
    ck_assert_int_eq(fixture_create_topic(f, "t", 1), 0);
    expect(f, BROKER, "0", "auto.create.topics.enable", "false", SOURCE_FILE);
    expect(f, BROKER, "0", "log.retention.hours", "7", SOURCE_FILE);
    expect(f, BROKER, "0", "log.cleanup.policy", "delete", SOURCE_FILE);
    expect(f, BROKER, "0", "log.cleaner.min.cleanable.ratio", "0.5", SOURCE_FILE);
    expect(f, TOPIC, "t", "retention.ms", "25200000", SOURCE_DEFAULT); /* as Kafka, because the file has another unit */
    ck_assert_int_eq(fixture_alter_config(f, 1, TOPIC, "t", "retention.ms", 0, " 0099 "), 0);
    expect(f, TOPIC, "t", "retention.ms", "99", SOURCE_TOPIC);
    static const char *const ratios[][2] = {{"1", "1.0"}, {"0", "0.0"}, {"5e-1", "0.5"}, {"0.0001", "1.0E-4"}};
    for (size_t i = 0; i < sizeof ratios / sizeof *ratios; i++) {
        ck_assert_int_eq(fixture_alter_config(f, 1, TOPIC, "t", "min.cleanable.dirty.ratio", 0, ratios[i][0]), 0);
        expect(f, TOPIC, "t", "min.cleanable.dirty.ratio", ratios[i][1], SOURCE_TOPIC);
    }
    fixture_end(f);
}
END_TEST

START_TEST(throttles_are_told_while_they_are_set)
{
    static const char *const rates[] = {"leader.replication.throttled.rate", "follower.replication.throttled.rate",
                                        "replica.alter.log.dirs.io.max.bytes.per.second"};
    struct fixture *f = fixture_create("");
    ck_assert_int_eq(fixture_create_topic(f, "t", 1), 0);
    for (size_t i = 0; i < sizeof rates / sizeof *rates; i++) {
        ck_assert_ptr_null(told(f, BROKER, "0", rates[i]));
        ck_assert_int_eq(fixture_alter_config(f, 1, BROKER, "0", rates[i], 0, "1000"), 0);
        expect(f, BROKER, "0", rates[i], "1000", SOURCE_OWN);
        ck_assert_int_eq(fixture_alter_config(f, 1, BROKER, "0", rates[i], 1, NULL), 0);
        ck_assert_ptr_null(told(f, BROKER, "0", rates[i]));
    }
    expect(f, TOPIC, "t", "leader.replication.throttled.replicas", "", SOURCE_DEFAULT);
    ck_assert_int_eq(told(f, TOPIC, "t", "leader.replication.throttled.replicas")->synonyms_count, 0);
    fixture_end(f);
}
END_TEST

START_TEST(loggers_that_are_listed_are_described)
{
    struct fixture *f = fixture_create("");
    expect(f, LOGGER, "0", "root", "DEBUG", SOURCE_LOGGER);
    ck_assert_ptr_null(told(f, LOGGER, "0", "kafka.server"));
    fixture_end(f);
}
END_TEST

START_TEST(rules_hold_while_a_node_runs)
{
    struct fixture *f = fixture_create("");
    for (int16_t version = 0; version <= 1; version++) {
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "", "log.retention.ms", 0, "0"), KAFKA_INVALID_REQUEST);
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "0", "log.retention.ms", 0, "0"), KAFKA_INVALID_REQUEST);
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "0", "compression.gzip.level", 0, "0"), KAFKA_INVALID_REQUEST);
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "0", "max.connections.per.ip", 0, "0"), KAFKA_INVALID_REQUEST);
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "", "log.cleaner.max.compaction.lag.ms", 0, "9"), 0);
        ck_assert_int_eq(fixture_alter_config(f, version, BROKER, "0", "log.cleaner.min.compaction.lag.ms", 0, "10"),
                         KAFKA_INVALID_REQUEST);
    }
    expect(f, BROKER, "0", "log.retention.hours", "168", SOURCE_DEFAULT);
    fixture_end(f);
}
END_TEST

static int32_t partitions_of_new_topic(const char *settings)
{
    struct fixture *f = fixture_create(settings);
    struct metadata_request_topics topic = {.name = SLICE_LITERAL("wanted")};
    struct metadata_request request = {.topics = &topic, .topics_count = 1, .allow_auto_topic_creation = true};
    (void)fixture_ask(f, API_METADATA, 12, &request);
    sim_run_for(f->sim, SIM_SECOND);
    int32_t count = ((const struct metadata_response *)fixture_ask(f, API_METADATA, 12, &request))->topics[0].partitions_count;
    fixture_end(f);
    return count;
}

/* The controller of the fixture gives one partition. */
START_TEST(topics_that_a_broker_creates_are_as_its_own_file_says)
{
    ck_assert_int_eq(partitions_of_new_topic(""), 1);
    ck_assert_int_eq(partitions_of_new_topic("num.partitions=5\n"), 5);
    ck_assert_msg(partitions_of_new_topic("default.replication.factor=2\n") == 0, "there is no second broker");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(what_a_value_means_is_told_not_what_was_typed),
        TEST(throttles_are_told_while_they_are_set),
        TEST(loggers_that_are_listed_are_described),
        TEST(rules_hold_while_a_node_runs),
        TEST(topics_that_a_broker_creates_are_as_its_own_file_says),
    };
    return check_main("settings_told", tests, COUNT_OF(tests), NULL, NULL);
}
