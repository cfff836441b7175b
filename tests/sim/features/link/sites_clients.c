/* An idempotent producer, and a pipeline. Each transaction of that consumes all of in-0, writes the next offset to both output partitions,
 * and commits it for its group. See sites.h. */
#include "proto/records/record_batch.h"
#include "tests/sim/features/link/sites.h"

#define REQUEST_US      (2L * SIM_SECOND)
#define PRODUCER_ID     7000 /* both clusters could have given it out */
#define PRODUCE_VERSION 12

enum { TXN_INIT, TXN_FETCH_OFFSET, TXN_FIRST_OUTPUT, TXN_SECOND_OUTPUT, TXN_OFFSET, TXN_END };

/* ---- any client ---- */

void site_client_rest(struct site_client *c)
{
    struct env *env = c->sites->clients.env;
    env_timer_set(env, &c->timer, env_now_us(env) + (int64_t)(env_random64(env) % 100) * SIM_MS);
}

void site_client_start(struct site_client *c, void (*on_due)(struct env_timer *timer, int64_t now_us))
{
    env_timer_init(&c->timer, on_due);
    site_client_rest(c);
}

static void disconnect_site_client(struct site_client *c)
{
    if (c->channel) channel_close(c->channel);
    c->channel = NULL;
}

void site_client_send(struct site_client *c, const struct site_node *to, int16_t api_key, int16_t version, const void *request)
{
    struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &c->channel};
    if (to != c->peer) disconnect_site_client(c);
    c->peer = to;
    if (!to) {
        site_client_rest(c);
        return;
    }
    if (!c->channel)
        c->channel = channel_open(c->sites->clients.env, NULL, to->host.name, BROKER_PORT, "site", REQUEST_US, 1 << 20, &handler);
    c->call.api_key = api_key;
    c->call.api_version = version;
    c->is_busy = true;
    CHECK_EQ(channel_request(c->channel, &c->call, request, REQUEST_US), ERR_OK);
}

/* Both internal topics have one partition. */
void site_client_ask_coordinator(struct site_client *c, int16_t api_key, int16_t version, const void *request)
{
    const struct site *site = c->sites->clients_site;
    bool is_group = api_key != API_INIT_PRODUCER_ID && api_key != API_END_TXN;
    const struct site_node *leader = site_leader(site, is_group ? "__consumer_offsets" : "__transaction_state", 0);
    struct find_coordinator_request creation = {.key = SLICE_LITERAL(PIPELINE), .key_type = is_group ? 0 : 1};
    if (leader)
        site_client_send(c, leader, api_key, version, request);
    else
        site_client_send(c, site_leader(site, TOPIC_OUT, 0), API_FIND_COORDINATOR, 3, &creation);
}

/* Keys differ in how often they come, so that some stay deleted for long. */
void site_client_produce(struct site_client *c, const char *topic_name, int32_t index, int32_t sequence)
{
    uint64_t draw = map_hash(0, MAP_KEY(&c->serial));
    uint8_t key = (uint8_t)(draw % SITE_KEYS * (draw / SITE_KEYS % SITE_KEYS) / SITE_KEYS);
    bool is_tombstone = strcmp(topic_name, TOPIC_KEYED) == 0 && draw >> 63;
    struct record_batch_spec spec = {.is_transactional = c->transactional_id != NULL,
                                     .producer_id = sequence < 0 ? -1 : c->producer_id,
                                     .producer_epoch = (int16_t)(sequence < 0 ? -1 : c->epoch),
                                     .base_sequence = sequence};
    struct record_batch_builder builder;
    char text[32];
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, env_wall_ms(c->sites->clients.env), MAP_KEY(&key),
                             is_tombstone ? SLICE_NULL : slice_str(site_value(c->serial, text)), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data partition = {.index = index, .records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = slice_str(topic_name), .partition_data = &partition, .partition_data_count = 1};
    struct produce_request request = {
        .transactional_id = slice_str(c->transactional_id), .acks = -1, .timeout_ms = 1000, .topic_data = &topic, .topic_data_count = 1};
    site_client_send(c, site_leader(c->sites->clients_site, topic_name, index), API_PRODUCE, PRODUCE_VERSION, &request);
    buf_unref(batch);
}

void site_client_init_producer(struct site_client *c)
{
    struct init_producer_id_request request = {
        .transactional_id = slice_str(c->transactional_id), .transaction_timeout_ms = 8000, .producer_id = -1, .producer_epoch = -1};
    site_client_ask_coordinator(c, API_INIT_PRODUCER_ID, 5, &request);
}

void site_client_end_transaction(struct site_client *c, bool commits)
{
    struct end_txn_request request = {.transactional_id = slice_str(c->transactional_id),
                                      .producer_id = c->producer_id,
                                      .producer_epoch = c->epoch,
                                      .committed = commits};
    site_client_ask_coordinator(c, API_END_TXN, 5, &request);
}

static int16_t take_site_response(struct site_client *c, const void *response)
{
    const struct init_producer_id_response *given = response;
    const struct end_txn_response *ended = response;
    const struct offset_fetch_response *fetched = response;
    switch (c->call.api_key) {
    case API_PRODUCE: return ((const struct produce_response *)response)->responses->partition_responses->error_code;
    case API_TXN_OFFSET_COMMIT: return ((const struct txn_offset_commit_response *)response)->topics->partitions->error_code;
    case API_OFFSET_COMMIT: return ((const struct offset_commit_response *)response)->topics->partitions->error_code;
    case API_OFFSET_FETCH: return (int16_t)(fetched->error_code ? fetched->error_code : fetched->topics->partitions->error_code);
    case API_INIT_PRODUCER_ID:
        c->producer_id = given->producer_id;
        c->epoch = given->producer_epoch;
        return given->error_code;
    case API_END_TXN: c->epoch = ended->producer_epoch; return ended->error_code;
    default: return KAFKA_UNKNOWN_SERVER_ERROR;
    }
}

bool site_client_take(struct site_client *c, enum err err, const void *response)
{
    c->is_busy = false;
    site_client_rest(c);
    if (err) disconnect_site_client(c);
    return !err && !take_site_response(c, response);
}

/* ---- the producer: its steps are the partitions of TOPIC_IN, and then TOPIC_KEYED ---- */

static void on_producer_due(struct env_timer *timer, int64_t)
{
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    if (!c->serial && c->sites->is_writing) c->serial = ++c->sites->last_serial;
    if (c->serial)
        site_client_produce(c, c->step < SITE_INPUTS ? TOPIC_IN : TOPIC_KEYED, c->step % SITE_INPUTS, c->sequences[c->step]);
    else
        site_client_rest(c);
}

static void on_site_produced(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    struct sites *s = c->sites;
    (void)site_client_take(c, err, response);
    if (err) return;
    const struct produce_response_partition_responses *result = ((const struct produce_response *)response)->responses->partition_responses;
    if (result->error_code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)
        sites_fail(s, "X-PRODUCERS", "sequence %d is refused in log %d", c->sequences[c->step], c->step);
    if (result->error_code) return;
    CHECK(result->base_offset < SITE_OFFSETS_MAX);
    if (c->step < SITE_INPUTS && s->acked[c->step][result->base_offset])
        sites_fail(s, "X-PRODUCERS", "offset %lld of in-%d was acknowledged for a second record", (long long)result->base_offset, c->step);
    if (c->step < SITE_INPUTS) s->acked[c->step][result->base_offset] = c->serial;
    if (c->step == 0) s->input_end = result->base_offset + 1;
    s->acked_count++;
    c->sequences[c->step]++;
    c->serial = 0;
    c->step = (c->step + 1) % (SITE_INPUTS + 1);
}

/* ---- the pipeline ---- */

static void commit_pipeline_offset(struct site_client *c)
{
    struct txn_offset_commit_request_partitions offset = {.committed_offset = c->serial % SERIALS_PER_START, .committed_leader_epoch = -1};
    struct txn_offset_commit_request commit;
    CODEC_INIT(txn_offset_commit_request, &commit);
    commit.transactional_id = commit.group_id = SLICE_LITERAL(PIPELINE);
    commit.producer_id = c->producer_id;
    commit.producer_epoch = c->epoch;
    commit.topics =
        &(struct txn_offset_commit_request_topics){.name = SLICE_LITERAL(TOPIC_IN), .partitions = &offset, .partitions_count = 1};
    commit.topics_count = 1;
    site_client_ask_coordinator(c, API_TXN_OFFSET_COMMIT, 5, &commit);
}

static bool is_pipeline_aborting(const struct site_client *c) { return map_hash((uint64_t)c->epoch, MAP_KEY(&c->serial)) % 4 == 0; }

static void on_pipeline_due(struct env_timer *timer, int64_t)
{
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    const struct sites *s = c->sites;
    struct offset_fetch_request_topics input = {
        .name = SLICE_LITERAL(TOPIC_IN), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct offset_fetch_request fetch = {.group_id = SLICE_LITERAL(PIPELINE), .topics = &input, .topics_count = 1, .require_stable = true};
    if (c->step == TXN_FIRST_OUTPUT && !c->serial && s->is_writing && s->input_end > c->offset)
        c->serial = s->start_count * SERIALS_PER_START + s->input_end;
    if (c->step == TXN_INIT)
        site_client_init_producer(c);
    else if (c->step == TXN_FETCH_OFFSET)
        site_client_ask_coordinator(c, API_OFFSET_FETCH, 7, &fetch);
    else if (!c->serial)
        site_client_rest(c);
    else if (c->step < TXN_OFFSET)
        site_client_produce(c, TOPIC_OUT, c->step - TXN_FIRST_OUTPUT, 0);
    else if (c->step == TXN_OFFSET)
        commit_pipeline_offset(c);
    else
        site_client_end_transaction(c, !is_pipeline_aborting(c));
}

/* After any failure it begins again, which aborts its transaction. */
static void on_pipeline_response(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    bool commits = c->step == TXN_END && !is_pipeline_aborting(c), has_succeeded = site_client_take(c, err, response);
    if (call->api_key == API_FIND_COORDINATOR) return;
    if (has_succeeded && c->step == TXN_FETCH_OFFSET)
        c->offset = max_i64(((const struct offset_fetch_response *)response)->topics->partitions->committed_offset, 0);
    if (has_succeeded && commits) c->offset = c->sites->last_commit = c->serial % SERIALS_PER_START;
    c->step = !has_succeeded ? TXN_INIT : c->step == TXN_END ? TXN_FIRST_OUTPUT : c->step + 1;
    if (c->step <= TXN_FIRST_OUTPUT) c->serial = 0;
}

/* ---- all of them ---- */

void sites_start_clients(struct sites *s)
{
    if (sim_node_is_running(s->clients.node)) sim_node_crash(s->clients.node, SIM_CRASH_PROCESS);
    sim_node_start(s->clients.node);
    s->start_count++;
    s->input_end = s->last_commit = 0;
    s->producer = (struct site_client){s, .call.done = on_site_produced, .producer_id = PRODUCER_ID + s->disaster_count};
    s->pipeline = (struct site_client){s, .call.done = on_pipeline_response, .transactional_id = PIPELINE};
    site_client_start(&s->producer, on_producer_due);
    site_client_start(&s->pipeline, on_pipeline_due);
    sites_start_life(s);
}

bool sites_are_clients_idle(const struct sites *s)
{
    const struct site_client *const transactional[] = {&s->pipeline, &s->slow[0], &s->slow[1]};
    for (size_t i = 0; i < sizeof transactional / sizeof(void *); i++)
        if (transactional[i]->serial || transactional[i]->step == TXN_INIT) return false;
    return !s->producer.serial && !s->life.is_busy;
}
