#include "broker/cli/records/java_settings.h"

#include "broker/cli/offline/value_type.h"
#include "broker/cli/records/java_login.h"
#include "broker/client/credentials.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"
#include "proto/without_topic_ids.h"

#include <fnmatch.h>
#include <stdlib.h>

#define NO_NUMBER   "no number"
#define RANGE_WORDS "allowed range "

static const struct renamed_setting {
    const char *java, *name;
    int64_t unit;
} RENAMED_SETTINGS[] = {
    {"buffer.memory", "queue.buffering.max.kbytes", 1024},
    {"fetch.max.wait.ms", "fetch.wait.max.ms", 1},
    {"max.block.ms", "topic.metadata.propagation.max.ms", 1},
    {"max.request.size", "message.max.bytes", 1},
    {"metadata.max.age.ms", "topic.metadata.refresh.interval.ms", 1},
    {"receive.buffer.bytes", "socket.receive.buffer.bytes", 1},
    {"send.buffer.bytes", "socket.send.buffer.bytes", 1},
};

/* librdkafka demands that the first is not below the second. Java's client does not. */
static const struct ordered_settings {
    const char *greater, *less;
    int64_t gap;
} ORDERED_SETTINGS[] = {
    {"max.poll.interval.ms", "session.timeout.ms", 0},
    {"fetch.max.bytes", "message.max.bytes", 0},
    {"reconnect.backoff.max.ms", "reconnect.backoff.ms", 0},
    {"message.timeout.ms", "queue.buffering.max.ms", 1000},
};

static const struct unused_setting {
    const char *pattern;
    const char *why; /* NULL: not worth a line */
} UNUSED_SETTINGS[] = {
    {"*serializer", NULL},       /* Kafka's tools replace these, too */
    {"partitioner.class", NULL}, /* sender.c reads these two, and receiver.c the next */
    {"partitioner.ignore.keys", NULL},
    {"exclude.internal.topics", NULL},
    {"allow.auto.create.topics", "a consumer waits for its topic, and creates none"},
    {"metadata.broker.list", NULL}, /* console_connect() has found the brokers */
    {"max.poll.records", NULL},
    {"config.providers*", NULL}, /* console.c has filled in their values */
    {"schema.registry.*", NULL}, /* these three are for registry_client.c */
    {"basic.auth.*", NULL},
    {"bearer.auth.*", NULL},
    {"https.ca.location", NULL}, /* credentials.c reads it */
    {"zookeeper.*", "there is no ZooKeeper"},
    {"security.protocol", NULL}, /* java_login.c translates it, and with it ssl.* and sasl.* */
    {"ssl.*", "security.protocol is PLAINTEXT"},
    {"sasl.*", "security.protocol is PLAINTEXT"},
    {"*.class*", "Java classes cannot be loaded"},
    {"group.protocol", "this tool speaks the classic protocol"},
};

/* librdkafka cannot offer eager and cooperative assignors together, so the first of the list decides the kind. */
static const char *translate_assignors(struct console *console, const char *classes)
{
    const char *list = "";
    for (struct slice rest = slice_str(classes), part; str_split(&rest, ',', &part) && strlen(list) < CONSOLE_ERROR_MAX;) {
        const char *name = java_simple_name(CONSOLE_TEXT(console, "%.*s", SLICE_ARG(str_trim(part))));
        bool is_sticky = strstr(name, "StickyAssignor") != NULL;
        if (is_sticky && !*list) return "cooperative-sticky";
        if (strcmp(name, "RangeAssignor") == 0) name = "range";
        if (strcmp(name, "RoundRobinAssignor") == 0) name = "roundrobin";
        if (!is_sticky) list = CONSOLE_TEXT(console, "%s%s%s", list, *list ? "," : "", name);
    }
    return list;
}

static struct pair translate_setting(struct console *console, struct pair pair)
{
    const char *codec = pairs_get(&console->settings, "compression.type", "none");
    int64_t number = 0;
    if (strcmp(pair.key, "partition.assignment.strategy") == 0) pair.value = translate_assignors(console, pair.value);
    if (strcmp(pair.key, "auto.offset.reset") == 0 && strcmp(pair.value, "none") == 0) pair.value = "error";
    if (strcmp(pair.key, CONSOLE_TEXT(console, "compression.%s.level", codec)) == 0) pair.key = "compression.level";
    if (strcmp(pair.key, "auto.offset.reset") == 0 && str_begins_with(slice_str(pair.value), RESET_BY_DURATION)) pair.value = "earliest";
    const char *ending = strrchr(pair.key, '.');
    if (!ending || !str_list_has(SLICE_LITERAL(".ms,.bytes,.size,.memory,.connection"), slice_str(ending))) return pair;
    bool is_number = str_parse_i64(slice_str(pair.value + (*pair.value == '+')), &number);
    for (size_t i = 0; i < ARRAY_COUNT(RENAMED_SETTINGS); i++) {
        if (strcmp(pair.key, RENAMED_SETTINGS[i].java) != 0) continue;
        pair.key = RENAMED_SETTINGS[i].name;
        if (number > 0) number /= RENAMED_SETTINGS[i].unit;
    }
    if (is_number) /* librdkafka would cut it to 32 bits, and read 010 as 8 */
        pair.value = CONSOLE_TEXT(console, "%lld", (long long)max_i64(INT32_MIN, min_i64(number, INT32_MAX)));
    else if (pair.value[strspn(pair.value, "0123456789.")])
        pair.value = NO_NUMBER; /* it would read 10s as 10 */
    return pair;
}

/* Java allows numbers outside of librdkafka's range, such as Long.MAX_VALUE for "for ever". They become the nearest one inside. Only its
 * error tells the range, which differs between versions. */
static rd_kafka_conf_res_t set_within_range(struct console *console, rd_kafka_conf_t *conf, struct pair pair,
                                            char why[static CONSOLE_ERROR_MAX])
{
    rd_kafka_conf_res_t result = console->rd.conf_set(conf, pair.key, pair.value, why, CONSOLE_ERROR_MAX);
    char *range = result == RD_KAFKA_CONF_INVALID ? strstr(why, RANGE_WORDS) : NULL;
    int64_t number = 0;
    if (!range || !str_parse_i64(slice_str(pair.value), &number) || strstr(pair.key, "acks")) return result;
    if (number < -1 && strcmp(pair.key, "compression.level") != 0) return result;
    int64_t least = strtoll(range + strlen(RANGE_WORDS), &range, 10), most = strtoll(range + strspn(range, "."), NULL, 10);
    return console->rd.conf_set(conf, pair.key, CONSOLE_TEXT(console, "%lld", (long long)(number < least ? least : most)), why,
                                CONSOLE_ERROR_MAX);
}

static int64_t number_in_effect(const struct console *console, const rd_kafka_conf_t *conf, const char *name)
{
    char text[32] = "";
    (void)console->rd.conf_get(conf, name, text, &(size_t){sizeof text});
    return *text ? strtoll(text, NULL, 10) : -1;
}

static void order_settings(struct console *console, rd_kafka_conf_t *conf)
{
    char why[CONSOLE_ERROR_MAX];
    for (size_t i = 0; i < ARRAY_COUNT(ORDERED_SETTINGS); i++) {
        const struct ordered_settings *pair = &ORDERED_SETTINGS[i];
        int64_t greater = number_in_effect(console, conf, pair->greater), less = number_in_effect(console, conf, pair->less);
        bool is_endless = pair->gap > 0 && greater == 0;
        if (greater >= 0 && greater <= less && !is_endless)
            (void)console->rd.conf_set(conf, pair->greater, CONSOLE_TEXT(console, "%lld", (long long)(less + pair->gap)), why, sizeof why);
    }
}

static void note_unused_setting(const struct console *console, const char *key, const char *why)
{
    if (why && console->handle_count == 0) cli_note(console->command, "the setting %s is ignored: %s", key, why);
}

static bool apply_java_setting(struct console *console, rd_kafka_conf_t *conf, const struct pair *given)
{
    char why[CONSOLE_ERROR_MAX] = "";
    for (size_t i = 0; i < ARRAY_COUNT(UNUSED_SETTINGS); i++) {
        if (fnmatch(UNUSED_SETTINGS[i].pattern, given->key, 0) != 0) continue;
        bool is_credential = credentials_get() && (fnmatch("ssl.*", given->key, 0) == 0 || fnmatch("sasl.*", given->key, 0) == 0);
        if (!is_credential) note_unused_setting(console, given->key, UNUSED_SETTINGS[i].why);
        return true;
    }
    struct pair pair = translate_setting(console, *given);
    rd_kafka_conf_res_t result = set_within_range(console, conf, pair, why);
    if (strcmp(pair.value, NO_NUMBER) == 0) (void)snprintf(why, sizeof why, "it takes a whole number");
    if (result == RD_KAFKA_CONF_UNKNOWN) note_unused_setting(console, given->key, "librdkafka, this tool's client, has none of that name");
    if (result == RD_KAFKA_CONF_INVALID)
        cli_note(console->command, "%s=%s cannot be used: %.*s", given->key, given->value, SLICE_ARG(str_trim(slice_str(why))));
    return result != RD_KAFKA_CONF_INVALID;
}

#define RDKAFKA_2_4  0x02040000
#define RDKAFKA_2_10 0x020a0000

/* The static program's library is repaired (deploy/static/libraries.sh). */
static bool crashes_on_new_topic_id(const struct rdkafka *rd)
{
#ifdef SKIFF_STATIC
    (void)rd;
    return false;
#else
    return rd->version() >= RDKAFKA_2_4 && rd->version() < RDKAFKA_2_10;
#endif
}

bool java_settings_apply(struct console *console, rd_kafka_conf_t *conf)
{
    if (crashes_on_new_topic_id(&console->rd))
        (void)console->rd.conf_set(conf, "client.software.name", SOFTWARE_WITHOUT_TOPIC_IDS, NULL, 0);
    for (const struct pair *pair = console->settings.first; pair; pair = pair->next)
        if (!apply_java_setting(console, conf, pair)) return false;
    order_settings(console, conf);
    return !credentials_get() || java_login_apply(console, conf, credentials_get());
}
