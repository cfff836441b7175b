/* Topics with schema.check. One client keeps writing new schemas to `_schemas`, and the producers use each id as soon as it is
 * acknowledged. So batches wait for lookups all the time, and the producers' invariants (workload.h) must hold nevertheless.
 *
 *   REG-CHECK  a record with a registered schema is never refused, and a bad one is never accepted
 *
 * A producer's record names its schema in a header, and the schema is "bytes". So its value stays what the other checkers expect. */
#include "tests/sim/cluster/cluster.h"

#include "common/str.h"
#include "proto/records/record_batch.h"
#include "tests/sim/features/registry.h"

#include <stdio.h>

#define PAUSE_US           (150L * SIM_MS)
#define REQUEST_TIMEOUT_US (4L * SIM_SECOND)
#define ID_OF_BOOLEAN      1 /* each later id is "bytes" */
#define ID_OF_NOTHING      1000000

struct schema_checks {
    struct client_call register_call, probe_call;
    struct env_timer timer;
    bool may_begin;
    int32_t registered_id; /* the last that was acknowledged */
    uint64_t refusals, postponements;
};

static struct schema_checks *schema_checks_in(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_SCHEMA_CHECK); }

static void produce_built_batch(struct client_call *call, int32_t leader, const char *topic, struct record_batch_builder *builder)
{
    struct buf *batch = record_batch_builder_finish(builder);
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic_data = {.name = slice_str(topic), .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {.acks = -1, .timeout_ms = 2000, .topic_data = &topic_data, .topic_data_count = 1};
    client_send(call, leader, API_PRODUCE, 9, &request, REQUEST_TIMEOUT_US);
    buf_unref(batch);
}

static void begin_plain_batch(struct record_batch_builder *builder)
{
    struct record_batch_spec spec;
    record_batch_spec_init(&spec);
    record_batch_builder_init(builder, &spec);
}

static const struct produce_response_partition_responses *only_answer_of(enum err err, const struct produce_response *response)
{
    return err == ERR_OK ? response->responses->partition_responses : NULL;
}

static void register_next_schema(struct schema_checks *checks, int32_t leader)
{
    const struct client *client = checks->register_call.client;
    const int32_t id = checks->registered_id + 1;
    struct record_batch_builder builder;
    begin_plain_batch(&builder);
    for (uint32_t t = 0; t < client->workload->first_life_count; t++) {
        char subject[80], key[160], value[200];
        if (!client->workload->topics[t].checks_schemas) continue;
        (void)snprintf(subject, sizeof subject, "\"subject\":\"%s-value\",\"version\":%d", client->workload->topics[t].name, id);
        (void)snprintf(key, sizeof key, "{\"keytype\":\"SCHEMA\",%s,\"magic\":1}", subject);
        (void)snprintf(value, sizeof value, "{%s,\"id\":%d,\"schema\":\"{\\\"type\\\":\\\"%s\\\",\\\"n\\\":%d}\"}", subject, id,
                       id == ID_OF_BOOLEAN ? "boolean" : "bytes", id);
        record_batch_builder_add(&builder, env_wall_ms(client->env), slice_str(key), slice_str(value), NULL, 0);
    }
    produce_built_batch(&checks->register_call, leader, SCHEMAS_TOPIC, &builder);
}

static void on_schema_registered(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct schema_checks *checks = CONTAINER_OF(call, struct schema_checks, register_call);
    const struct produce_response_partition_responses *answer = only_answer_of(err, response);
    if (answer && answer->error_code == KAFKA_NONE && ++checks->registered_id > ID_OF_BOOLEAN)
        call->client->workload->schema_id = checks->registered_id;
}

/* Without an id, with an id that nobody registers, and with a boolean that is 2. The first lookup also creates `_schemas`. */
static void send_bad_record(struct schema_checks *checks)
{
    struct client *client = checks->probe_call.client;
    const struct workload_topic *topic = &client->workload->topics[prng_below(&client->prng, client->workload->topic_count)];
    const int32_t leader = client->partitions[topic->first].leader;
    if (!topic->checks_schemas || leader < 0) return;
    uint8_t value[6] = {prng_chance(&client->prng, 1, 4), [5] = 2};
    big_endian_store(value + 1, prng_chance(&client->prng, 1, 2) ? ID_OF_NOTHING : ID_OF_BOOLEAN, 4);
    struct record_batch_builder builder;
    begin_plain_batch(&builder);
    record_batch_builder_add(&builder, env_wall_ms(client->env), SLICE_LITERAL("key"), slice_make(value, sizeof value), NULL, 0);
    produce_built_batch(&checks->probe_call, leader, topic->name, &builder);
}

static void on_bad_record_answered(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct schema_checks *checks = CONTAINER_OF(call, struct schema_checks, probe_call);
    const struct produce_response_partition_responses *answer = only_answer_of(err, response);
    if (!answer) return;
    if (answer->error_code == KAFKA_NONE) verdict_fail(call->client->workload->verdict, "REG-CHECK", "a bad record was accepted");
    checks->refusals += answer->error_code == KAFKA_INVALID_RECORD;
    checks->postponements += str_begins_with(answer->error_message, "Schema ");
}

static void on_schema_check_timer(struct env_timer *timer, int64_t now_us)
{
    struct schema_checks *checks = CONTAINER_OF(timer, struct schema_checks, timer);
    struct client *client = checks->probe_call.client;
    if (client->workload->is_stopping) return;
    env_timer_set(client->env, timer, now_us + client_pause_us(client, PAUSE_US));
    const struct image *image = cluster_newest_image(client->workload->context);
    const struct image_topic *schemas = image ? image_topic_by_name(image, SLICE_LITERAL(SCHEMAS_TOPIC)) : NULL;
    if (checks->may_begin && !client_call_is_pending(&checks->probe_call)) send_bad_record(checks);
    if (schemas && schemas->partitions[0].leader >= 0 && !client_call_is_pending(&checks->register_call))
        register_next_schema(checks, schemas->partitions[0].leader);
}

static void draw_schema_checks(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    bool has_one = false;
    sim_give_jansson_memory();
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        topic->checks_schemas = topic->is_expendable && (!has_one || prng_chance(prng, 1, 2));
        has_one |= topic->checks_schemas;
    }
    schema_checks_in(cluster)->registered_id = has_one ? 0 : -1;
}

static bool checks_any_topic(const struct cluster *cluster) { return schema_checks_in(cluster)->registered_id >= 0; }

static void begin_schema_checks(struct cluster *cluster, struct client *client)
{
    struct schema_checks *checks = schema_checks_in(cluster);
    if (client->index > 0 || !checks_any_topic(cluster)) return;
    checks->register_call = (struct client_call){.client = client, .done = on_schema_registered, .connection = CONNECTION_SCHEMAS};
    checks->probe_call = (struct client_call){.client = client, .done = on_bad_record_answered, .connection = CONNECTION_BAD_RECORDS};
    env_timer_init(&checks->timer, on_schema_check_timer);
    env_timer_set(client->env, &checks->timer, env_now_us(client->env));
}

/* The first lookup waits for all brokers, so that `_schemas` gets three replicas. */
static bool has_first_schema(struct cluster *cluster)
{
    struct schema_checks *checks = schema_checks_in(cluster);
    checks->may_begin = checks->may_begin || cluster_is_converged(cluster);
    return cluster->workload.schema_id > 0 || !checks_any_topic(cluster);
}

static void report_schema_checks(struct cluster *cluster, struct seed_run *run)
{
    const struct schema_checks *checks = schema_checks_in(cluster);
    if (!checks_any_topic(cluster)) return;
    seed_count_work(run, "schemas for checked topics", (uint64_t)checks->registered_id, 1);
    seed_count_work(run, "bad records refused", checks->refusals, 1);
    seed_count(run, "batches postponed for their schema", checks->postponements, 150);
}

const struct sim_feature with_schema_check = {
    "schema-check",
    12,
    .excluded = WITH(REGISTRY),
    .has_coordinator = true,
    .state_size = sizeof(struct schema_checks),
    .draw = draw_schema_checks,
    .begin_client = begin_schema_checks,
    .is_ready = has_first_schema,
    .report = report_schema_checks,
};
