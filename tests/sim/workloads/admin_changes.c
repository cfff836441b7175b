/* What an admin changes while everybody works: settings of topics, and registrations of brokers that live. Each is asked for once: it may
 * happen at any time, or never. */
#include "tests/sim/workloads/client.h"

#include "common/checked.h"

#include <stdio.h>

#define REQUEST_TIMEOUT_US (5 * (int64_t)SIM_SECOND)
#define RESOURCE_TOPIC     2
#define ELECTION_UNCLEAN   1
#define VALUES_MAX         5

/* Nothing that a topic holds may go, or change its meaning, by any of these. */
static const struct setting {
    const char *name, *values[VALUES_MAX]; /* NULL: back to the default */
} settings[] = {
    {"compression.type", {"gzip", "lz4", "zstd", "snappy", NULL}},
    {"message.timestamp.type", {"LogAppendTime", NULL}},
    {"segment.ms", {"100", "2000", NULL}},
    {"segment.jitter.ms", {"50", NULL}},
    {"retention.ms", {"3600000", "-1", NULL}},
    {"max.compaction.lag.ms", {"300", NULL}},
    {"min.compaction.lag.ms", {"200", NULL}},
    {"index.interval.bytes", {"1", "500", NULL}},
};
#define SETTING_COUNT (sizeof settings / sizeof *settings)

static void on_answered(struct client_call *call, enum err err, const void *message, int64_t)
{
    if (err != ERR_OK) return;
    const struct incremental_alter_configs_response *altered = message;
    const struct unregister_broker_response *unregistered = message;
    bool is_setting = call == &call->client->change_call;
    int16_t error = is_setting ? altered->responses[0].error_code : unregistered->error_code;
    if (error == KAFKA_NONE) env_mark(call->client->env, is_setting ? "a setting was changed" : "a broker was unregistered");
}

/* The least number of replicas in sync may fall, to two at least where it was so: one disk may still be lost. */
static void draw_change(struct client *client, const struct workload_topic *topic, struct incremental_alter_configs_request_configs *change,
                        char number[static 8])
{
    uint64_t which = prng_below(&client->prng, SETTING_COUNT + 1);
    *change = (struct incremental_alter_configs_request_configs){.name = SLICE_LITERAL("min.insync.replicas")};
    if (which == SETTING_COUNT) {
        (void)snprintf(number, 8, "%lld", (long long)prng_range(&client->prng, min_i64(topic->min_insync, 2), topic->min_insync));
        change->value = slice_str(number);
        return;
    }
    uint64_t count = 1;
    while (count < VALUES_MAX && settings[which].values[count - 1]) count++;
    const char *value = settings[which].values[prng_below(&client->prng, count)];
    change->name = slice_str(settings[which].name);
    change->config_operation = value ? 0 : 1;
    change->value = value ? slice_str(value) : SLICE_NULL;
}

static void send_change(struct client_call *call, const struct workload_topic *topic,
                        struct incremental_alter_configs_request_configs change)
{
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_TOPIC, .resource_name = slice_str(topic->name), .configs = &change, .configs_count = 1};
    struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};
    client_send(call, -1, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, REQUEST_TIMEOUT_US);
}

static void change_setting(struct client *client, const struct workload_topic *topic)
{
    char number[8];
    struct incremental_alter_configs_request_configs change;
    draw_change(client, topic, &change, number);
    send_change(&client->change_call, topic, change);
}

static void on_kept(struct client_call *call, enum err err, const void *message, int64_t)
{
    const struct incremental_alter_configs_response *response = message;
    call->client->workload->topics[call->client->keeping].is_kept = err == ERR_OK && response->responses[0].error_code == KAFKA_NONE;
}

/* Unlike the other changes this one is repeated until it is answered: the final read needs logs that stand still. */
static void end_retention(struct client *client)
{
    for (uint32_t t = 0; t < client->workload->topic_count && !client_call_is_pending(&client->keep_call); t++) {
        const struct workload_topic *topic = &client->workload->topics[t];
        if (!topic->retention_ms || topic->is_kept || !topic->is_created || topic->is_deleted) continue;
        client->keeping = t;
        send_change(
            &client->keep_call, topic,
            (struct incremental_alter_configs_request_configs){.name = SLICE_LITERAL("retention.ms"), .value = SLICE_LITERAL("-1")});
    }
}

static void on_elected(struct client_call *call, enum err, const void *, int64_t) { client_refresh(call->client); }

void admin_make_changes(struct client *client)
{
    struct workload *workload = client->workload;
    if (workload->wants_election && !client_call_is_pending(&client->elect_call)) {
        struct elect_leaders_request request = {.election_type = ELECTION_UNCLEAN, .topic_partitions_count = -1, .timeout_ms = 3000};
        workload->wants_election = false;
        client_send(&client->elect_call, -1, API_ELECT_LEADERS, 2, &request, REQUEST_TIMEOUT_US);
    }
    if (workload->is_stopping) end_retention(client);
    if (workload->wants_change && !client_call_is_pending(&client->change_call)) {
        workload->wants_change = false;
        const struct workload_topic *topic = &workload->topics[prng_below(&client->prng, workload->topic_count)];
        if (topic->is_created && !topic->is_deleted) change_setting(client, topic);
    }
    if (workload->unregisters != WORKLOAD_NOBODY && !client_call_is_pending(&client->unregister_call)) {
        struct unregister_broker_request request = {.broker_id = workload->unregisters};
        workload->unregisters = WORKLOAD_NOBODY;
        client_send(&client->unregister_call, -1, API_UNREGISTER_BROKER, 0, &request, REQUEST_TIMEOUT_US);
    }
}

void admin_changes_init(struct client *client)
{
    client->change_call = (struct client_call){.client = client, .done = on_answered};
    client->elect_call = (struct client_call){.client = client, .done = on_elected};
    client->keep_call = (struct client_call){.client = client, .done = on_kept};
    client->unregister_call = (struct client_call){.client = client, .done = on_answered};
}
