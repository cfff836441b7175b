/* An idempotent producer, and a pipeline. Each transaction of that writes its serial to both output partitions, and commits it as the
 * group's offset. See sites.h. */
#include "proto/records/record_batch.h"
#include "tests/sim/link_scenario/sites.h"

#include <stdio.h>

#define REQUEST_US      (2L * SIM_SECOND)
#define PRODUCER_ID     7000 /* both clusters could have given it out */
#define PRODUCE_VERSION 12
#define STATE_TOPIC     "__transaction_state"
#define GROUPS_TOPIC    "__consumer_offsets"

enum { TXN_INIT, TXN_FIRST_OUTPUT, TXN_SECOND_OUTPUT, TXN_OFFSET, TXN_END };

const char *site_value(int64_t serial, char text[static 32])
{
    (void)snprintf(text, 32, "<%09lld>", (long long)serial);
    return text;
}

const void *site_request(struct fixture *f, const struct fixture_node *node, int16_t api_key, int16_t version, const void *request)
{
    if (!node) return NULL;
    fixture_connect_to(f, node->id);
    caller_send(&f->caller, api_key, version, request);
    const void *response = caller_wait(&f->caller, REQUEST_US) && !f->caller.err ? caller_answer(&f->caller) : NULL;
    caller_disconnect(&f->caller);
    return response;
}

static void rest_site_client(struct site_client *c)
{
    struct env *env = c->sites->clients.env;
    env_timer_set(env, &c->timer, env_now_us(env) + (int64_t)(env_random64(env) % 100) * SIM_MS);
}

static void disconnect_site_client(struct site_client *c)
{
    if (c->channel) channel_close(c->channel);
    c->channel = NULL;
}

static void send_from_client(struct site_client *c, const struct fixture_node *to, int16_t api_key, int16_t version, const void *request)
{
    struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &c->channel};
    if (to != c->peer) disconnect_site_client(c);
    c->peer = to;
    if (!to) {
        rest_site_client(c);
        return;
    }
    if (!c->channel)
        c->channel = channel_open(c->sites->clients.env, NULL, to->host.name, BROKER_PORT, "site", REQUEST_US, 1 << 20, &handler);
    c->call.api_key = api_key;
    c->call.api_version = version;
    CHECK_EQ(channel_request(c->channel, &c->call, request, REQUEST_US), ERR_OK);
}

/* Keys differ in how often they come, so that some stay deleted for long. */
static void send_site_record(struct site_client *c, enum site_log log)
{
    uint64_t draw = map_hash(0, MAP_KEY(&c->serial));
    uint8_t key = (uint8_t)(draw % SITE_KEYS * (draw / SITE_KEYS % SITE_KEYS) / SITE_KEYS);
    struct record_batch_spec spec = {
        .is_transactional = log > LOG_KEYED, .producer_id = c->producer_id, .producer_epoch = c->epoch, .base_sequence = c->sequences[log]};
    struct record_batch_builder builder;
    char text[32];
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, env_wall_ms(c->sites->clients.env), MAP_KEY(&key),
                             log == LOG_KEYED && draw >> 63 ? SLICE_NULL : slice_str(site_value(c->serial, text)), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data partition = {.index = site_partition(log), .records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = slice_str(site_topic(log)), .partition_data = &partition, .partition_data_count = 1};
    struct produce_request request = {.transactional_id = slice_str(spec.is_transactional ? SITE_GROUP : NULL),
                                      .acks = -1,
                                      .timeout_ms = 1000,
                                      .topic_data = &topic,
                                      .topic_data_count = 1};
    send_from_client(c, site_leader(c->sites->clients_site, site_topic(log), partition.index), API_PRODUCE, PRODUCE_VERSION, &request);
    buf_unref(batch);
}

/* ---- the producer: its step is the partition ---- */

static void on_producer_due(struct env_timer *timer, int64_t now_us)
{
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    (void)now_us;
    if (!c->serial && c->sites->is_writing) c->serial = ++c->sites->last_serial;
    if (c->serial)
        send_site_record(c, (enum site_log)c->step);
    else
        rest_site_client(c);
}

static void on_site_produced(struct typed_call *call, enum err err, const void *response, int64_t now_us)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    struct sites *s = c->sites;
    (void)now_us;
    rest_site_client(c);
    if (err) disconnect_site_client(c);
    if (err) return;
    const struct produce_response_partition_responses *result = ((const struct produce_response *)response)->responses->partition_responses;
    if (result->error_code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)
        sites_fail(s, "X-PRODUCERS", "sequence %d is refused in log %d", c->sequences[c->step], c->step);
    if (result->error_code) return;
    CHECK(result->base_offset < SITE_OFFSETS_MAX);
    if (c->step < LOG_KEYED && s->acked[c->step][result->base_offset])
        sites_fail(s, "X-PRODUCERS", "offset %lld of in-%d was acknowledged for a second record", (long long)result->base_offset, c->step);
    if (c->step < LOG_KEYED) s->acked[c->step][result->base_offset] = c->serial;
    s->acked_count++;
    c->sequences[c->step]++;
    c->serial = 0;
    c->step = (c->step + 1) % LOG_OUT_0;
}

/* ---- the pipeline ---- */

static void send_to_coordinator(struct site_client *c, int16_t api_key, const void *request)
{
    const struct fixture *f = c->sites->clients_site;
    bool is_group = api_key == API_TXN_OFFSET_COMMIT;
    const struct fixture_node *leader = site_leader(f, is_group ? GROUPS_TOPIC : STATE_TOPIC, 0);
    struct find_coordinator_request creation = {.key = SLICE_LITERAL(SITE_GROUP), .key_type = is_group ? 0 : 1};
    if (leader)
        send_from_client(c, leader, api_key, 5, request);
    else
        send_from_client(c, site_leader(f, "out", 0), API_FIND_COORDINATOR, 3, &creation);
}

static void on_pipeline_due(struct env_timer *timer, int64_t now_us)
{
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    const struct slice name = SLICE_LITERAL(SITE_GROUP);
    (void)now_us;
    if (c->step == TXN_FIRST_OUTPUT && !c->serial && c->sites->is_writing) c->serial = ++c->sites->last_serial;
    struct txn_offset_commit_request_partitions offset = {.committed_offset = c->serial, .committed_leader_epoch = -1};
    struct txn_offset_commit_request_topics topic = {.name = SLICE_LITERAL("in"), .partitions = &offset, .partitions_count = 1};
    struct txn_offset_commit_request commit;
    CODEC_INIT(txn_offset_commit_request, &commit);
    commit.transactional_id = commit.group_id = name;
    commit.producer_id = c->producer_id;
    commit.producer_epoch = c->epoch;
    commit.topics = &topic;
    commit.topics_count = 1;
    if (c->step == TXN_INIT)
        send_to_coordinator(c, API_INIT_PRODUCER_ID,
                            &(struct init_producer_id_request){
                                .transactional_id = name, .transaction_timeout_ms = 8000, .producer_id = -1, .producer_epoch = -1});
    else if (!c->serial)
        rest_site_client(c);
    else if (c->step < TXN_OFFSET)
        send_site_record(c, c->step == TXN_FIRST_OUTPUT ? LOG_OUT_0 : LOG_OUT_1);
    else if (c->step == TXN_OFFSET)
        send_to_coordinator(c, API_TXN_OFFSET_COMMIT, &commit);
    else
        send_to_coordinator(
            c, API_END_TXN,
            &(struct end_txn_request){
                .transactional_id = name, .producer_id = c->producer_id, .producer_epoch = c->epoch, .committed = c->serial % 4 != 0});
}

static int16_t take_pipeline_response(struct site_client *c, const void *response)
{
    if (c->step == TXN_OFFSET) return ((const struct txn_offset_commit_response *)response)->topics->partitions->error_code;
    if (c->call.api_key == API_PRODUCE) return ((const struct produce_response *)response)->responses->partition_responses->error_code;
    if (c->step == TXN_INIT) {
        const struct init_producer_id_response *given = response;
        c->producer_id = given->producer_id;
        c->epoch = given->producer_epoch;
        return given->error_code;
    }
    const struct end_txn_response *ended = response;
    c->epoch = ended->producer_epoch;
    if (!ended->error_code && c->serial % 4 != 0) c->sites->last_commit = c->serial;
    return ended->error_code;
}

/* After any failure it begins again, which aborts its transaction. */
static void on_pipeline_response(struct typed_call *call, enum err err, const void *response, int64_t now_us)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    (void)now_us;
    rest_site_client(c);
    if (err) disconnect_site_client(c);
    if (call->api_key == API_FIND_COORDINATOR) return;
    c->step = err || take_pipeline_response(c, response) ? TXN_INIT : c->step % TXN_END + 1;
    if (c->step <= TXN_FIRST_OUTPUT) c->serial = 0;
}

/* ---- both ---- */

void sites_start_clients(struct sites *s)
{
    if (sim_node_is_running(s->clients.node)) sim_node_crash(s->clients.node, SIM_CRASH_PROCESS);
    sim_node_start(s->clients.node);
    s->producer = (struct site_client){s, .call.done = on_site_produced, .producer_id = PRODUCER_ID + s->disaster_count};
    s->pipeline = (struct site_client){s, .call.done = on_pipeline_response};
    env_timer_init(&s->producer.timer, on_producer_due);
    env_timer_init(&s->pipeline.timer, on_pipeline_due);
    rest_site_client(&s->producer);
    rest_site_client(&s->pipeline);
}

bool sites_are_clients_idle(const struct sites *s) { return !s->producer.serial && !s->pipeline.serial && s->pipeline.step != TXN_INIT; }
