/* The requests of transactional clients: finding coordinators, retries, and mishaps.
 *
 * A mishap is what a proxy or a broken connection can do to one request: its answer is lost, or it arrives late on another connection, with
 * or without a copy that came in time. */
#include "tests/sim/workloads/txn_client.h"

#include "proto/api.h"

#define REQUEST_TIMEOUT_US (2 * (int64_t)SIM_SECOND)
#define BACKOFF_US         (30 * SIM_MS)
#define SAFE_DOWNGRADE     2

struct slice txn_key_name(uint32_t key)
{
    static const char *const names[TXN_KEYS] = {"id0", "id1", "id2", "group0", "group1"};
    return slice_str(names[key]);
}

/* ---- late requests ------------------------------------------------------------------------------------------------- */

struct late_request {
    struct client *client;
    struct env_timer timer;
    struct channel_call call;
    struct channel *channel;
    struct env_piece body;
    int32_t node;
};

static void on_late_closed(void *user, struct channel *, enum err, int64_t) { mem_free(user); }

static void on_late_answer(struct channel_call *call, enum err err, struct buf *, struct slice, int64_t)
{
    struct late_request *late = CONTAINER_OF(call, struct late_request, call);
    if (err != ERR_OK && err != ERR_TIMEOUT) return;
    channel_close(late->channel);
    mem_free(late);
}

static void on_late_timer(struct env_timer *timer, int64_t)
{
    struct late_request *late = CONTAINER_OF(timer, struct late_request, timer);
    log_line(env_logger(late->client->env), LOG_INFO, "txn", "a late %s leaves for node %d", api_name(late->call.api_key), late->node);
    late->channel = client_dial(late->client, late->node, &(struct channel_handler){.on_closed = on_late_closed, .user = late});
    channel_send(late->channel, &late->call, &late->body, 1, REQUEST_TIMEOUT_US);
}

/* After 0.1 ms to 1.2 s: during the same step of the protocol, or some transactions later. */
static void send_late(struct client *client, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    struct late_request *late = mem_alloc(sizeof *late);
    *late = (struct late_request){.client = client, .call.done = on_late_answer, .node = node};
    late->body = client_encode(&late->call, api_key, version, request);
    env_timer_init(&late->timer, on_late_timer);
    int64_t mean_us = INT64_C(200) << prng_below(&client->prng, 13);
    env_timer_set(client->env, &late->timer, env_now_us(client->env) + client_pause_us(client, mean_us));
}

/* ---- asking -------------------------------------------------------------------------------------------------------- */

void txn_call_later(struct txn_call *call, int64_t mean_us)
{
    struct client *client = txn_client_of(call);
    env_timer_set(client->env, &call->timer, env_now_us(client->env) + client_pause_us(client, mean_us));
}

void txn_call_cancel(struct txn_call *call)
{
    env_timer_clear(txn_client_of(call)->env, &call->timer);
    channel_cancel(&call->call.call);
}

void txn_call_node(struct txn_call *call, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    struct client *client = txn_client_of(call);
    const struct txn_history *history = txn_history_of(call);
    bool is_of_producer = call->producer && node >= 0;
    bool has_mishap = is_of_producer && !client->workload->is_stopping && txn_chance(call, history->mishap_percent);
    call->key = -1;
    call->asked_us = txn_now_us(call);
    call->loses_answer = has_mishap && txn_chance(call, 40);
    if (is_of_producer) history->on_request(client->workload->context, api_key, node, client->txns->coordinators[call->producer->id]);
    if (has_mishap && !call->loses_answer) {
        send_late(client, node, api_key, version, request);
        txn_producer_on_lingering(call->producer, api_key);
        if (txn_chance(call, 50)) {
            txn_call_later(call, BACKOFF_US);
            return;
        }
    }
    client_send(&call->call, node, api_key, version, request, REQUEST_TIMEOUT_US);
}

void txn_call_coordinator(struct txn_call *call, uint32_t key, int16_t api_key, int16_t version, const void *request)
{
    const struct find_coordinator_request find = {.key = txn_key_name(key), .key_type = key < TXN_IDS};
    int32_t node = txn_client_of(call)->txns->coordinators[key];
    if (node < 0)
        txn_call_node(call, -1, API_FIND_COORDINATOR, 3, &find);
    else
        txn_call_node(call, node, api_key, version, request);
    call->key = (int32_t)key;
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

/* Every request but OffsetFetch is about one partition at most. */
static int16_t error_of_answer(int16_t api_key, const void *response)
{
#define AS(name) ((const struct name##_response *)response)
    switch (api_key) {
    case API_FIND_COORDINATOR: return AS(find_coordinator)->error_code;
    case API_UPDATE_FEATURES: return AS(update_features)->error_code;
    case API_INIT_PRODUCER_ID: return AS(init_producer_id)->error_code;
    case API_ADD_PARTITIONS_TO_TXN:
        return AS(add_partitions_to_txn)->results_by_topic_v3_and_below->results_by_partition->partition_error_code;
    case API_ADD_OFFSETS_TO_TXN: return AS(add_offsets_to_txn)->error_code;
    case API_PRODUCE: return AS(produce)->responses->partition_responses->error_code;
    case API_TXN_OFFSET_COMMIT: return AS(txn_offset_commit)->topics->partitions->error_code;
    case API_END_TXN: return AS(end_txn)->error_code;
    case API_FETCH: /* a broker that stops may answer with no partition */
        if (AS(fetch)->responses_count == 0) return KAFKA_NOT_LEADER_OR_FOLLOWER;
        return AS(fetch)->responses->partitions->error_code;
    case API_LIST_OFFSETS: return AS(list_offsets)->topics->partitions->error_code;
    case API_OFFSET_FETCH: return AS(offset_fetch)->error_code;
    default: UNREACHABLE();
    }
#undef AS
}

static void retry_call(struct txn_call *call, int16_t error)
{
    struct client *client = txn_client_of(call);
    bool is_busy = error == KAFKA_CONCURRENT_TRANSACTIONS || error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    if (!is_busy && call->key >= 0) client->txns->coordinators[call->key] = -1;
    if (!is_busy && call->key < 0) client_refresh(client);
    txn_call_later(call, call->producer ? BACKOFF_US : 4 * BACKOFF_US);
}

static void on_call_done(struct client_call *base, enum err err, const void *response, int64_t)
{
    struct txn_call *call = CONTAINER_OF(base, struct txn_call, call);
    struct txn_producer *producer = call->producer;
    int16_t api_key = base->call.api_key, error = KAFKA_NETWORK_EXCEPTION;
    if (err == ERR_OK) error = error_of_answer(api_key, response);
    if (producer && api_key != API_FIND_COORDINATOR) {
        log_line(env_logger(base->client->env), LOG_INFO, "txn", "id%u (%lld, %d), transaction %d: %s v%d of %lld ms: %s%s", producer->id,
                 (long long)producer->producer_id, producer->epoch, producer->txn ? (int)producer->txn->number : -1, api_name(api_key),
                 base->call.api_version, (long long)call->asked_us / SIM_MS, kafka_error_name(error), call->loses_answer ? ", lost" : "");
        if (err != ERR_OK && err != ERR_REFUSED) txn_producer_on_lingering(producer, api_key);
    }
    if (call->loses_answer || (error != KAFKA_NONE && kafka_error_is_retriable(error))) {
        retry_call(call, error);
    } else if (api_key == API_FIND_COORDINATOR) {
        ASSERT(error == KAFKA_NONE);
        base->client->txns->coordinators[call->key] = ((const struct find_coordinator_response *)response)->node_id;
        txn_call_later(call, 0);
    } else {
        call->answered(call, error, response);
    }
}

static void on_call_timer(struct env_timer *timer, int64_t)
{
    struct txn_call *call = CONTAINER_OF(timer, struct txn_call, timer);
    call->ask(call);
}

void txn_call_init(struct txn_call *call, struct client *client)
{
    call->call = (struct client_call){.client = client, .done = on_call_done, .connection = CONNECTION_TXNS};
    env_timer_init(&call->timer, on_call_timer);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void ask_for_version(struct txn_call *call)
{
    struct update_features_request_feature_updates update = {.feature = SLICE_LITERAL("transaction.version"),
                                                             .max_version_level = txn_history_of(call)->version,
                                                             .upgrade_type = SAFE_DOWNGRADE};
    struct update_features_request request = {.timeout_ms = 1000, .feature_updates = &update, .feature_updates_count = 1};
    txn_call_node(call, -1, API_UPDATE_FEATURES, 2, &request);
}

static void on_version_set(struct txn_call *, int16_t error, const void *) { ASSERT(error == KAFKA_NONE); }

void txn_client_begin(struct client *client)
{
    struct txn_client *txns = client->txns = mem_alloc(sizeof *txns);
    for (uint32_t key = 0; key < TXN_KEYS; key++) txns->coordinators[key] = -1;
    for (uint32_t id = 0; id < TXN_IDS; id++) txn_producer_begin(&txns->producers[id], client, id);
    txn_readers_begin(client);
    txns->version_call = (struct txn_call){.ask = ask_for_version, .answered = on_version_set};
    txn_call_init(&txns->version_call, client);
    if (client->index == 0 && client->workload->txns->version < 2) txn_call_later(&txns->version_call, SIM_SECOND);
}
