#include "broker/console/java_settings.h"

#include "broker/client/credentials.h"
#include "broker/dump/value_type.h"
#include "common/checked.h"
#include "common/io/io.h"
#include "common/str.h"

#include <fnmatch.h>

/* Java allows numbers outside of librdkafka's range, such as Long.MAX_VALUE for "for ever". They become the nearest one inside. */
static const struct numeric_setting {
    const char *java, *name;
    int64_t min, max, unit;
} NUMERIC_SETTINGS[] = {
    {"batch.size", "batch.size", 1, INT32_MAX, 1},
    {"buffer.memory", "queue.buffering.max.kbytes", 1, INT32_MAX, 1024},
    {"fetch.max.wait.ms", "fetch.wait.max.ms", 0, 300000, 1},
    {"max.block.ms", "topic.metadata.propagation.max.ms", 0, 3600000, 1},
    {"max.request.size", "message.max.bytes", 1000, 1000000000, 1},
    {"metadata.max.age.ms", "topic.metadata.refresh.interval.ms", 1, 3600000, 1},
    {"receive.buffer.bytes", "socket.receive.buffer.bytes", 0, 100000000, 1},
    {"send.buffer.bytes", "socket.send.buffer.bytes", 0, 100000000, 1},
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
    {"zookeeper.*", "there is no ZooKeeper"},
    {"security.protocol", NULL}, /* apply_credentials() translates it, and with it ssl.* and sasl.* */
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
    for (size_t i = 0; i < sizeof NUMERIC_SETTINGS / sizeof *NUMERIC_SETTINGS; i++) {
        const struct numeric_setting *setting = &NUMERIC_SETTINGS[i];
        if (strcmp(pair.key, setting->java) != 0) continue;
        pair.key = setting->name;
        if (!str_parse_i64(slice_str(pair.value), &number))
            pair.value = NULL;
        else if (number >= -1)
            pair.value = CONSOLE_TEXT(console, "%lld", (long long)min_i64(max_i64(number / setting->unit, setting->min), setting->max));
        break;
    }
    return pair;
}

static void note_unused_setting(const struct console *console, const char *key, const char *why)
{
    if (why && console->handle_count == 0) cli_note(console->command, "the setting %s is ignored: %s", key, why);
}

static bool apply_java_setting(struct console *console, rd_kafka_conf_t *conf, const struct pair *given)
{
    char why[CONSOLE_ERROR_MAX] = "it takes a whole number";
    for (size_t i = 0; i < sizeof UNUSED_SETTINGS / sizeof *UNUSED_SETTINGS; i++) {
        if (fnmatch(UNUSED_SETTINGS[i].pattern, given->key, 0) != 0) continue;
        bool is_credential = credentials_get() && (fnmatch("ssl.*", given->key, 0) == 0 || fnmatch("sasl.*", given->key, 0) == 0);
        if (!is_credential) note_unused_setting(console, given->key, UNUSED_SETTINGS[i].why);
        return true;
    }
    struct pair pair = translate_setting(console, *given);
    rd_kafka_conf_res_t result = pair.value ? console->rd.conf_set(conf, pair.key, pair.value, why, sizeof why) : RD_KAFKA_CONF_INVALID;
    if (result == RD_KAFKA_CONF_UNKNOWN) note_unused_setting(console, given->key, "librdkafka, this tool's client, has none of that name");
    if (result == RD_KAFKA_CONF_INVALID)
        cli_note(console->command, "%s=%s cannot be used: %.*s", given->key, given->value, SLICE_ARG(str_trim(slice_str(why))));
    return result != RD_KAFKA_CONF_INVALID;
}

/* Goes around apply_java_setting(), which would quote a value in its complaint. */
static bool apply_credentials(struct console *console, rd_kafka_conf_t *conf, const struct credentials *credentials)
{
    char why[TLS_REASON_MAX] = "";
    struct tls_pem pem = {0};
    const struct sasl_login *login = &credentials->login;
    if (login->is_token) (void)snprintf(why, sizeof why, "librdkafka, this tool's client, cannot log in with a delegation token");
    bool is_good = !login->is_token && (!credentials->has_tls || io_tls_export(&credentials->tls, &pem, why));
    const char *settings[][2] = {{"security.protocol", credentials->protocol},
                                 {"ssl.key.pem", pem.key},
                                 {"ssl.certificate.pem", pem.chain},
                                 {"ssl.ca.pem", pem.trusted},
                                 {"ssl.endpoint.identification.algorithm", credentials->tls.checks_host ? "https" : "none"},
                                 {"sasl.mechanism", login->user ? sasl_mechanism_name(login->mechanism) : NULL},
                                 {"sasl.username", login->user},
                                 {"sasl.password", login->password}};
    for (size_t i = 0; is_good && i < sizeof settings / sizeof *settings; i++)
        is_good = !settings[i][1] || console->rd.conf_set(conf, settings[i][0], settings[i][1], why, sizeof why) == RD_KAFKA_CONF_OK;
    tls_pem_deinit(&pem);
    if (!is_good) cli_note(console->command, "%s", why);
    return is_good;
}

bool java_settings_apply(struct console *console, rd_kafka_conf_t *conf)
{
    for (const struct pair *pair = console->settings.first; pair; pair = pair->next)
        if (!apply_java_setting(console, conf, pair)) return false;
    return !credentials_get() || apply_credentials(console, conf, credentials_get());
}
