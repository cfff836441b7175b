/* Dynamic configs: Kafka's operations, codes and texts. */
#include "controller/control/config_control.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

static struct meta meta;

static void setup(void)
{
    meta_init(&meta, 3);
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 2, 3, 1), 0);
}
static void teardown(void) { meta_deinit(&meta); }

enum { SET, DELETE, APPEND, SUBTRACT };

static char message[512];

/* One change of one resource; the error code. */
static int16_t alter(int8_t type, const char *resource_name, const char *name, int8_t operation, const char *value, bool validate_only)
{
    struct incremental_alter_configs_request_configs change = {slice_str(name), operation, slice_str(value)};
    struct incremental_alter_configs_request_resources resource = {type, slice_str(resource_name), &change, 1};
    struct incremental_alter_configs_request request = {&resource, 1, validate_only};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &request, &response);
    int16_t error = response.responses[0].error_code;
    snprintf(message, sizeof message, "%.*s", SLICE_ARG(response.responses[0].error_message));
    ck_assert((error == 0) == slice_is_null(response.responses[0].error_message));
    meta_commit(&meta);
    return error;
}

static const char *value_of(const char *name)
{
    return image_configs_get(&image_topic_by_name(&meta.image, SLICE_LITERAL("t"))->configs, name);
}

START_TEST(sets_and_deletes)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "1000", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("retention.ms"), "1000");
    ck_assert_uint_eq(meta.delta.topics_configured.count, 1);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "2000", true), KAFKA_NONE);
    ck_assert_msg(strcmp(value_of("retention.ms"), "1000") == 0, "validate_only changes nothing");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", DELETE, NULL, false), KAFKA_NONE);
    ck_assert_ptr_null(value_of("retention.ms"));
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", DELETE, NULL, false), KAFKA_NONE);
}
END_TEST

START_TEST(appends_and_subtracts)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", APPEND, "compact", false), KAFKA_NONE);
    ck_assert_msg(strcmp(value_of("cleanup.policy"), "delete,compact") == 0, "the default is part of the list");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", APPEND, "compact", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("cleanup.policy"), "delete,compact");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", SUBTRACT, "delete", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("cleanup.policy"), "compact");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", APPEND, "1", false), KAFKA_INVALID_CONFIG);
}
END_TEST

START_TEST(a_resource_named_twice_is_not_changed)
{
    struct incremental_alter_configs_request_configs change = {SLICE_LITERAL("retention.ms"), SET, SLICE_LITERAL("1")};
    struct incremental_alter_configs_request_resources twice[] = {{CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), &change, 1},
                                                                  {CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), &change, 1}};
    struct incremental_alter_configs_request request = {twice, 2, false};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(response.responses[1].error_code, KAFKA_INVALID_REQUEST);
    meta_commit(&meta);
    ck_assert_ptr_null(value_of("retention.ms"));
}
END_TEST

START_TEST(blanks_around_a_number_do_not_count)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, " 5000 ", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "preallocate", SET, "FALSE ", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.cleanable.dirty.ratio", SET, " 0.7 ", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.cleanable.dirty.ratio", SET, "2", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.cleanable.dirty.ratio", SET, "nan", false), KAFKA_INVALID_CONFIG);
}
END_TEST

static const char *const throttled[] = {"*", "", " * ", "0:1,,1:2", "0:1,0:1", " 0:1 , 1:0 ", "0:1,1:2", "0:1"};
static const char *const not_throttled[][2] = {{"foo", "foo"}, {"0:a", "0:a"},     {"0", "0"},       {"*,0:1", "*, 0:1"}, {"-1:0", "-1:0"},
                                               {":", ":"},     {"0:1:2", "0:1:2"}, {"none", "none"}, {"0: 1", "0: 1"},    {"**", "**"}};

START_TEST(throttled_replicas_are_pairs_or_a_star)
{
    static const char *const names[] = {"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"};
    char expected[512];
    for (size_t side = 0; side < 2; side++) {
        for (size_t i = 0; i < sizeof throttled / sizeof *throttled; i++)
            ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", names[side], SET, throttled[i], false), KAFKA_NONE);
        for (size_t i = 0; i < sizeof not_throttled / sizeof *not_throttled; i++) {
            ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", names[side], SET, not_throttled[i][0], false), KAFKA_INVALID_CONFIG);
            (void)snprintf(expected, sizeof expected,
                           "Invalid value [%s] for configuration %s: %s must be the literal '*' or a list of replicas in the following "
                           "format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
                           not_throttled[i][1], names[side], names[side]);
            ck_assert_str_eq(message, expected);
        }
        ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", names[side], APPEND, "x", false), KAFKA_INVALID_CONFIG);
        ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", names[side], APPEND, "1:2", false), KAFKA_NONE);
        ck_assert_str_eq(value_of(names[side]), "0:1,1:2");
    }
}
END_TEST

/* "x,x,..." as long as a string can be: the text that quotes it once took half a gigabyte to write. */
START_TEST(a_long_list_takes_little_memory)
{
    static char list[32767];
    for (size_t i = 0; i + 1 < sizeof list; i++) list[i] = i % 2 ? ',' : 'x';
    struct incremental_alter_configs_request_configs change = {SLICE_LITERAL("leader.replication.throttled.replicas"), SET,
                                                               slice_str(list)};
    struct incremental_alter_configs_request_resources resource = {CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), &change, 1};
    struct incremental_alter_configs_request request = {&resource, 1, false};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, KAFKA_INVALID_CONFIG);
    ck_assert_uint_lt(meta.arena.used, 65536);
}
END_TEST

/* Distinct items, as many as a string holds; each is in the result once. */
START_TEST(a_long_list_is_joined_once)
{
    static char list[32767];
    static const char *const name = "follower.replication.throttled.replicas";
    size_t size = 0;
    for (int i = 0; size + 12 < sizeof list; i++) size += (size_t)snprintf(list + size, sizeof list - size, "%s%d:1", i ? "," : "", i);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", name, SET, list, false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", name, APPEND, list, false), KAFKA_NONE);
    ck_assert_str_eq(value_of(name), list);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", name, SUBTRACT, list + 4, false), KAFKA_NONE);
    ck_assert_str_eq(value_of(name), "0:1");
}
END_TEST

START_TEST(refuses_what_is_wrong)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "a b", "retention.ms", SET, "1", false), KAFKA_INVALID_TOPIC_EXCEPTION);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "", "retention.ms", SET, "1", false), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "nope", "retention.ms", SET, "1", false), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention", SET, "1", false), KAFKA_INVALID_CONFIG);
    ck_assert_str_eq(message, "Unknown topic config name: retention");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "soon", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.insync.replicas", SET, "0", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", SET, "shred", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "remote.storage.enable", SET, "true", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, NULL, false), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "one", "log.retention.ms", SET, "1", false), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "17", "log.retention.ms", SET, "1", false), KAFKA_BROKER_ID_NOT_REGISTERED);
    /* A released broker forwards it. */
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "log.retention.ms", SET, "0", false), KAFKA_INVALID_CONFIG);
    ck_assert_int_eq(alter(99, "x", "y", SET, "1", false), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", 9, "1", false), KAFKA_INVALID_REQUEST);
    ck_assert_uint_eq(image_topic_by_name(&meta.image, SLICE_LITERAL("t"))->configs.count, 1);
}
END_TEST

START_TEST(values_are_stored_in_one_form)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "+007", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("retention.ms"), "7");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "preallocate", SET, " FALSE", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("preallocate"), "false");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", SET, "compact , delete,compact", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("cleanup.policy"), "compact,delete");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.cleanable.dirty.ratio", SET, ".250", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("min.cleanable.dirty.ratio"), "0.25");
}
END_TEST

static void expect_default(enum topic_config key, const char *text, enum config_source source)
{
    const struct topic_default *defaults = topic_defaults_find(&meta.control);
    ck_assert_msg(slice_equal_str(defaults[key].text, text), "%.*s", SLICE_ARG(defaults[key].text));
    ck_assert_int_eq(defaults[key].source, source);
}

START_TEST(broker_defaults_hold_for_topics)
{
    struct config file;
    config_init(&file, NULL, NULL);
    ck_assert_int_eq(config_load(&file, "f", SLICE_LITERAL("node.id=1\nlog.retention.hours=2\nlog.cleanup.policy=compact")), ERR_OK);
    expect_default(TOPIC_CONFIG_RETENTION_MS, "604800000", CONFIG_SOURCE_DEFAULT);
    meta.settings.file = &file;
    expect_default(TOPIC_CONFIG_RETENTION_MS, "7200000", CONFIG_SOURCE_STATIC);
    expect_default(TOPIC_CONFIG_CLEANUP_POLICY, "compact", CONFIG_SOURCE_STATIC);
    expect_default(TOPIC_CONFIG_SEGMENT_MS, "604800000", CONFIG_SOURCE_DEFAULT);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "log.retention.ms", SET, "77", false), KAFKA_NONE);
    ck_assert_uint_eq(meta.delta.broker_configs.count, 1);
    expect_default(TOPIC_CONFIG_RETENTION_MS, "77", CONFIG_SOURCE_BROKER_DEFAULT);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "1", "log.retention.ms", SET, "78", false), KAFKA_NONE);
    expect_default(TOPIC_CONFIG_RETENTION_MS, "78", CONFIG_SOURCE_BROKER);
    config_deinit(&file);
}
END_TEST

/* A list that was never set begins with Kafka's default, whatever the brokers have. */
START_TEST(appending_to_a_list_that_is_not_set)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "log.cleanup.policy", SET, "compact", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "cleanup.policy", APPEND, "delete", false), KAFKA_NONE);
    ck_assert_str_eq(value_of("cleanup.policy"), "delete");
}
END_TEST

START_TEST(the_lags_of_compaction_go_together)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "max.compaction.lag.ms", SET, "5", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.compaction.lag.ms", SET, "6", false), KAFKA_INVALID_CONFIG);
    ck_assert_str_eq(message, "min.compaction.lag.ms=6 must be at most max.compaction.lag.ms=5: change one of them");
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.compaction.lag.ms", SET, "5", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "max.compaction.lag.ms", DELETE, NULL, false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "log.cleaner.max.compaction.lag.ms", SET, "7", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.compaction.lag.ms", SET, "8", false), KAFKA_INVALID_CONFIG);
    /* Broken from outside, the topic can still be changed. */
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "log.cleaner.max.compaction.lag.ms", SET, "4", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "8", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.compaction.lag.ms", SET, "6", false), KAFKA_INVALID_CONFIG);
}
END_TEST

START_TEST(p_isr_min_isr_of_all_brokers_stays)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "min.insync.replicas", SET, "2", false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "min.insync.replicas", DELETE, NULL, false), KAFKA_INVALID_CONFIG);
    ck_assert_ptr_nonnull(strstr(message, "cannot be removed"));
    ck_assert_str_eq(image_configs_get(image_broker_configs(&meta.image, NO_BROKER), "min.insync.replicas"), "2");
}
END_TEST

START_TEST(p_isr_min_isr_of_the_cluster_reaches_topics_without_their_own)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.insync.replicas", DELETE, NULL, false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "min.insync.replicas", SET, "3", false), KAFKA_NONE);
    meta_fence(&meta, 1);
    ck_assert_uint_eq(meta_partition(&meta, "t", 0)->elr_count, 1);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "min.insync.replicas", SET, "2", false), KAFKA_NONE);
    ck_assert_uint_eq(meta_partition(&meta, "t", 0)->elr_count, 0);
    ck_assert_uint_eq(meta_partition(&meta, "t", 1)->elr_count, 0);
}
END_TEST

/* Each would be decided on what the other is about to change: two changes of one partition, or a minimum that never was. */
START_TEST(p_isr_min_isr_of_a_topic_and_of_all_brokers_do_not_change_at_once)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "min.insync.replicas", DELETE, NULL, false), KAFKA_NONE);
    ck_assert_int_eq(alter(CONFIG_RESOURCE_BROKER, "", "min.insync.replicas", SET, "2", false), KAFKA_NONE);
    meta_fence(&meta, 1);
    meta_fence(&meta, 2);
    ck_assert_uint_eq(meta_partition(&meta, "t", 0)->elr_count, 1);
    struct incremental_alter_configs_request_configs change = {SLICE_LITERAL("min.insync.replicas"), SET, SLICE_LITERAL("1")};
    struct incremental_alter_configs_request_resources both[] = {{CONFIG_RESOURCE_BROKER, SLICE_LITERAL(""), &change, 1},
                                                                 {CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), &change, 1}};
    struct incremental_alter_configs_request request = {both, 2, false};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, KAFKA_NONE);
    ck_assert_int_eq(response.responses[1].error_code, KAFKA_INVALID_REQUEST);
    meta_commit(&meta);
    ck_assert_uint_eq(meta_partition(&meta, "t", 0)->elr_count, 0);
}
END_TEST

START_TEST(old_alter_replaces_the_whole)
{
    ck_assert_int_eq(alter(CONFIG_RESOURCE_TOPIC, "t", "retention.ms", SET, "1000", false), KAFKA_NONE);
    struct alter_configs_request_configs config = {SLICE_LITERAL("retention.bytes"), SLICE_LITERAL("5")};
    struct alter_configs_request_resources resource = {CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), &config, 1};
    struct alter_configs_request request = {&resource, 1, false};
    struct alter_configs_response response = {0};
    config_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, 0);
    meta_commit(&meta);
    ck_assert_str_eq(value_of("retention.bytes"), "5");
    ck_assert_ptr_null(value_of("retention.ms"));
    ck_assert_ptr_null(value_of("min.insync.replicas"));

    resource.configs = NULL;
    resource.configs_count = 0;
    config_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, 0);
    meta_commit(&meta);
    ck_assert_ptr_null(value_of("retention.bytes"));
}
END_TEST

START_TEST(one_wrong_key_leaves_the_resource_alone)
{
    struct incremental_alter_configs_request_configs changes[] = {{SLICE_LITERAL("retention.ms"), SET, SLICE_LITERAL("1")},
                                                                  {SLICE_LITERAL("retention.ms"), SET, SLICE_LITERAL("2")}};
    struct incremental_alter_configs_request_resources resources[] = {{CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), changes, 2},
                                                                      {CONFIG_RESOURCE_TOPIC, SLICE_LITERAL("t"), changes, 1}};
    struct incremental_alter_configs_request request = {resources, 2, false};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &request, &response);
    ck_assert_int_eq(response.responses[0].error_code, KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(response.responses[1].error_code, KAFKA_INVALID_REQUEST);
    ck_assert_uint_eq(meta_commit(&meta), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(sets_and_deletes),
        TEST(appends_and_subtracts),
        TEST(a_resource_named_twice_is_not_changed),
        TEST(blanks_around_a_number_do_not_count),
        TEST(refuses_what_is_wrong),
        TEST(values_are_stored_in_one_form),
        TEST(throttled_replicas_are_pairs_or_a_star),
        TEST(a_long_list_takes_little_memory),
        TEST(a_long_list_is_joined_once),
        TEST(broker_defaults_hold_for_topics),
        TEST(appending_to_a_list_that_is_not_set),
        TEST(the_lags_of_compaction_go_together),
        TEST(p_isr_min_isr_of_all_brokers_stays),
        TEST(p_isr_min_isr_of_the_cluster_reaches_topics_without_their_own),
        TEST(p_isr_min_isr_of_a_topic_and_of_all_brokers_do_not_change_at_once),
        TEST(old_alter_replaces_the_whole),
        TEST(one_wrong_key_leaves_the_resource_alone),
    };
    return check_main("config_control", tests, COUNT_OF(tests), setup, teardown);
}
