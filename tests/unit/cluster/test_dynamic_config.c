/* Settings of brokers that change while they run: the rules of the file hold for them, too, and what released nodes stored does no
 * harm. */
#include "broker/cluster/dynamic_config.h"
#include "broker/cluster/topic_settings.h"
#include "controller/metadata/dynamic_rules.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

static struct meta meta;
static struct config config;
static char lines[4096];

static void sink(void *, enum log_level level, const char *, const char *text)
{
    ck_assert_int_eq(level, LOG_WARN);
    size_t n = strlen(lines);
    (void)snprintf(lines + n, sizeof lines - n, "%s\n", text);
}

static void setup(void)
{
    meta_init(&meta, 3);
    meta_start_brokers(&meta, 1);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 1, 1, 1), 0);
    config_init(&config, NULL, NULL);
    ck_assert_int_eq(config_load(&config, "f", SLICE_LITERAL("node.id=0\nlog.retention.hours=1\nmax.connections.per.ip=5")), ERR_OK);
    ck_assert_int_eq(config_finish(&config), ERR_OK);
    *lines = '\0';
}
static void teardown(void)
{
    config_deinit(&config);
    meta_deinit(&meta);
}

/* As a released controller stored it, without today's checks. */
static void store(Skiff__ConfigResource kind, const char *whose, const char *name, const char *value)
{
    records_add_config(&meta.records, kind, whose, name, value);
    records_cut(&meta.records);
    meta_commit(&meta);
    struct logger logger = {.level = LOG_INFO, .sink = sink};
    dynamic_config_report(&meta.image, &meta.delta, 0, &logger);
}
static void store_broker(const char *whose, const char *name, const char *value)
{
    store(SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, whose, name, value);
}

static int64_t retention_ms(void)
{
    struct topic_settings node = topic_settings_default, settings;
    node.retention_ms = config_retention_ms(&config);
    topic_settings_resolve(&node, &meta.image, 0, image_topic_by_name(&meta.image, SLICE_LITERAL("t")), &settings);
    return settings.retention_ms;
}

START_TEST(a_stored_retention_of_nothing_does_not_count)
{
    store_broker("", "log.retention.ms", "0");
    ck_assert_int_eq(retention_ms(), 3600000);
    ck_assert_str_eq(lines, "log.retention.ms=0 is stored for all brokers and is ignored: it must be a whole number: -1 or less, or 1 or "
                            "more. To remove it: kafka-configs --alter --entity-type brokers --entity-default --delete-config "
                            "log.retention.ms\n");
    store_broker("0", "log.retention.ms", "5000");
    ck_assert_int_eq(retention_ms(), 5000);
    store_broker("0", "log.retention.ms", "0");
    ck_assert_int_eq(retention_ms(), 3600000);
    ck_assert_ptr_nonnull(strstr(lines, "stored for broker 0 and is ignored"));
    store(SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "0");
    ck_assert_msg(retention_ms() == 0, "a topic may keep nothing");
}
END_TEST

START_TEST(a_stored_value_of_a_topic_is_reported_with_its_topic)
{
    store(SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, "t", "compression.gzip.level", "0");
    struct topic_settings settings;
    topic_settings_resolve(&topic_settings_default, &meta.image, 0, image_topic_by_name(&meta.image, SLICE_LITERAL("t")), &settings);
    ck_assert_int_eq(settings.gzip_level, -1);
    ck_assert_ptr_nonnull(strstr(lines, "compression.gzip.level=0 is stored for topic t and is ignored"));
    ck_assert_ptr_nonnull(strstr(lines, "--entity-type topics --entity-name t --delete-config compression.gzip.level"));
}
END_TEST

static bool goes(bool is_of_all, bool replaces, const char *name, const char *value, char reason[static CONFIG_LINE_MAX])
{
    struct dynamic_config_change change = {slice_str(name), slice_str(value)};
    return dynamic_config_check(&meta.image, &config, is_of_all ? NO_BROKER : config_node_id(&config), replaces, &change, 1, reason);
}

START_TEST(rules_between_settings_hold_for_changes)
{
    char reason[CONFIG_LINE_MAX];
    ck_assert(goes(false, false, "log.cleaner.min.compaction.lag.ms", "100", reason));
    store_broker("", "log.cleaner.max.compaction.lag.ms", "50");
    ck_assert(!goes(false, false, "log.cleaner.min.compaction.lag.ms", "100", reason));
    ck_assert_str_eq(reason,
                     "log.cleaner.min.compaction.lag.ms=100 must be at most log.cleaner.max.compaction.lag.ms=50: change one of them");
    ck_assert(!goes(true, false, "log.cleaner.min.compaction.lag.ms", "100", reason));
    ck_assert_msg(goes(true, true, "log.cleaner.min.compaction.lag.ms", "100", reason), "the other one is removed: %s", reason);

    ck_assert(!goes(false, false, "max.connections.per.ip", "0", reason));
    store_broker("0", "max.connections.per.ip.overrides", "127.0.0.1:9");
    ck_assert(goes(false, false, "max.connections.per.ip", "0", reason));
    store_broker("0", "max.connections.per.ip", "0");
    ck_assert_msg(!goes(false, false, "max.connections.per.ip.overrides", NULL, reason), "nobody could connect");
    ck_assert_msg(goes(false, true, "max.connections.per.ip.overrides", "127.0.0.1:8", reason), "%s", reason);
    ck_assert_msg(goes(false, false, "log.retention.ms", "5", reason), "what is wrong already does not stop other changes: %s", reason);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_stored_retention_of_nothing_does_not_count),
        TEST(a_stored_value_of_a_topic_is_reported_with_its_topic),
        TEST(rules_between_settings_hold_for_changes),
    };
    return check_main("dynamic_config", tests, COUNT_OF(tests), setup, teardown);
}
