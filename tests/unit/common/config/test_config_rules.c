/* What Apache Kafka 4.3.1 says of a server.properties with these lines: tests/compat/ConfigValues.java asks it. */
#include "common/config/config.h"
#include "common/mem.h"
#include "tests/support/suite.h"

#include <stdio.h>

/* The error, or "" when the node would start. */
static void judge(const char *text, char error[static CONFIG_LINE_MAX])
{
    struct config *config = mem_alloc(sizeof *config);
    config_init(config, NULL, NULL);
    enum err err = config_load(config, "f", slice_str(text));
    if (!err) err = config_finish(config);
    (void)snprintf(error, CONFIG_LINE_MAX, "%s", err ? config->error : "");
    config_deinit(config);
    mem_free(config);
}

static const struct {
    const char *text, *error; /* a part of it */
} refused[] = {
    /* Retention 0 would delete every record at the next check. */
    {"log.retention.hours=0", "log.retention.hours=0: "},
    {"log.retention.minutes=0", "log.retention.minutes=0: "},
    {"log.retention.ms=0", "log.retention.ms=0: it must be a whole number: -1 or less, or 1 or more"},
    {"log.retention.hours=5\nlog.retention.minutes=0", "log.retention.minutes=0: "},
    {"compression.gzip.level=0", "compression.gzip.level=0: it must be a whole number: -1, or from 1 to 9"},
    {"compression.gzip.level=-2", "it must be a whole number: -1, or from 1 to 9"},
    {"compression.gzip.level=10", "it must be a whole number: -1, or from 1 to 9"},
    {"log.cleaner.min.compaction.lag.ms=5\nlog.cleaner.max.compaction.lag.ms=4", "log.cleaner.min.compaction.lag.ms=5 must be at most "
                                                                                 "log.cleaner.max.compaction.lag.ms=4"},
    {"replica.fetch.wait.max.ms=40000\nreplica.lag.time.max.ms=50000", "must be at most replica.socket.timeout.ms=30000"},
    {"replica.fetch.wait.max.ms=20000\nreplica.lag.time.max.ms=15000", "must be at most replica.lag.time.max.ms=15000"},
    {"queued.max.request.bytes=5", "socket.request.max.bytes=104857600 must be at most queued.max.request.bytes=5"},
    {"connections.max.idle.ms=100", "connection.failed.authentication.delay.ms=100 must be less than connections.max.idle.ms=100"},
    {"max.connections.per.ip=0", "max.connections.per.ip=0: "},
    {"log.cleaner.threads=0", "log.cleaner.threads=0: "},
    {"log.cleaner.threads=200", "log.cleaner.dedupe.buffer.size=134217728: "},
    {"group.consumer.session.timeout.ms=5000", "must be at most group.consumer.session.timeout.ms=5000"},
    {"group.consumer.heartbeat.interval.ms=50000", "must be at most group.consumer.max.heartbeat.interval.ms=15000"},
    {"group.streams.num.standby.replicas=3", "must be at most group.streams.max.standby.replicas=2"},
    {"group.share.delivery.count.limit=1", "it must be a whole number from 2 to 10"},
    {"group.share.max.size=1000\ngroup.share.max.share.sessions=999",
     "group.share.max.size=1000 must be at most group.share.max.share.sessions=999"},
    {"group.share.assignors=simple,other", "group.share.assignors=simple,other: "},
    {"group.coordinator.rebalance.protocols=consumer", "group.coordinator.rebalance.protocols=consumer: "},
    {"group.consumer.migration.policy=sometimes", "it must be one of "},
    {"offsets.topic.compression.codec=5", "it must be a whole number from 0 to 4"},
    {"remote.log.storage.manager.impl.prefix=", "it must not be empty"},
    {"ssl.client.auth=NONE", "it must be one of "},
    /* Lists have no empty items; some have at least one. */
    {"log.cleanup.policy=delete,,compact", "log.cleanup.policy=delete,,compact: "},
    {"log.cleanup.policy=,", "log.cleanup.policy=,: "},
    {"log.dirs=/a,", "log.dirs=/a,: it has an empty item"},
    {"log.dirs=", "log.dirs=: it must not be empty"},
    {"log.dir=", "log.dir=: it must not be empty"},
    {"log.cleaner.min.cleanable.ratio=1.1", "it must be a number from 0 to 1"},
};

START_TEST(what_kafka_refuses_is_refused)
{
    char error[CONFIG_LINE_MAX];
    judge(refused[_i].text, error);
    ck_assert_msg(strstr(error, refused[_i].error) != NULL, "%s: %s", refused[_i].text, *error ? error : "accepted");
}
END_TEST

static const char *const taken[] = {
    "log.retention.hours=0\nlog.retention.ms=5", /* the finest unit counts */
    "log.retention.hours=-5",
    "log.retention.ms=-7",
    "log.retention.bytes=-7",
    "log.retention.bytes=0",
    "log.cleanup.policy=delete,delete",
    "log.cleanup.policy=delete , compact",
    "log.cleanup.policy=",
    "log.dirs=/a,/a",
    "num.partitions=007",
    "num.partitions=+7",
    "auto.create.topics.enable= TRUE ",
    "connections.max.idle.ms=-9",
    "queued.max.request.bytes=-5",
    "group.consumer.migration.policy=Upgrade",
    "group.coordinator.rebalance.protocols=classic",
    "compression.gzip.level=-1",
    "compression.gzip.level=1",
};

START_TEST(what_kafka_takes_is_taken)
{
    char error[CONFIG_LINE_MAX];
    judge(taken[_i], error);
    ck_assert_msg(!*error, "%s: %s", taken[_i], error);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(what_kafka_refuses_is_refused, 0, (int)(sizeof refused / sizeof *refused)),
        TEST_LOOP(what_kafka_takes_is_taken, 0, (int)(sizeof taken / sizeof *taken)),
    };
    return check_main("config_rules", tests, COUNT_OF(tests), NULL, NULL);
}
