/* The sessions of a transactional producer: it gets an epoch, and then writes, commits, aborts, dawdles or dies.
 *
 * It asks and retries as the Java client does, with one difference. In version 1 of the protocol a late request can hit the next
 * transaction (KAFKA-17754), and no broker can prevent that. So a producer of that version gets a new epoch before the next transaction
 * if a request may still be on its way. */
#include "tests/sim/workloads/txn_client.h"

#include "common/assert.h"
#include "proto/api.h"

#define LINGER_US (20 * (int64_t)SIM_SECOND) /* longer than any pause of a node or a network */
#define ZOMBIE_US (8 * (int64_t)SIM_SECOND)  /* until a client takes over the id of another one */

static struct workload *workload_of(const struct txn_producer *producer) { return txn_client_of(&producer->call)->workload; }
static int64_t timeout_us(const struct txn_producer *producer) { return (int64_t)workload_of(producer)->txns->timeout_ms * SIM_MS; }

/* The producer of the same id in that client. NULL: it is this one, or the client has not begun. */
static struct txn_producer *rival_in(const struct txn_producer *producer, uint32_t client)
{
    struct txn_client *other = workload_of(producer)->clients[client]->txns;
    return other && &other->producers[producer->id] != producer ? &other->producers[producer->id] : NULL;
}

static void enter_step(struct txn_producer *producer, enum txn_step step, int64_t after_us)
{
    producer->step = step;
    txn_call_later(&producer->call, after_us);
}

static void stop_writers(struct txn_producer *producer)
{
    for (uint32_t i = 0; producer->txn && i < producer->txn->write_count; i++) {
        txn_call_cancel(&producer->writers[i].call);
        producer->needs_epoch |= !producer->writers[i].is_acked;
    }
}

/* An open transaction is left to the next session, or to the timeout. */
static void end_session(struct txn_producer *producer)
{
    struct client *client = txn_client_of(&producer->call);
    stop_writers(producer);
    txn_call_cancel(&producer->call);
    producer->txn = NULL;
    producer->step = STEP_DEAD;
    if (client->index == producer->id)
        txn_call_later(&producer->call, producer->session_us && txn_chance(&producer->call, 25) ? timeout_us(producer) : 100 * SIM_MS);
    else if (client->workload->txns->has_zombies)
        txn_call_later(&producer->call, prng_range(&client->prng, 0, 2 * ZOMBIE_US));
}

/* ---- errors -------------------------------------------------------------------------------------------------------- */

void txn_producer_on_lingering(struct txn_producer *producer, int16_t api_key)
{
    producer->needs_epoch = true;
    if (api_key != API_INIT_PRODUCER_ID || producer->producer_id >= 0) return;
    workload_of(producer)->txns->init_lingers_until_us[producer->id] = txn_now_us(&producer->call) + LINGER_US;
    producer->has_rival = true;
}

/* Whether a broker may think that `limit_ms` have passed. Clocks drift by a tenth, and those of two nodes differ by 100 ms. */
static bool may_have_passed(const struct txn_producer *producer, int64_t since_us, int32_t limit_ms)
{
    int64_t passed_ms = (txn_now_us(&producer->call) - since_us) / SIM_MS;
    return limit_ms > 0 && (workload_of(producer)->txns->has_clock_jumped || passed_ms + 100 >= limit_ms * 9 / 10);
}

static void check_refusal(struct txn_producer *producer, int16_t api_key, int16_t error)
{
    struct txn_history *history = txn_history_of(&producer->call);
    bool is_fencing = error == KAFKA_PRODUCER_FENCED || error == KAFKA_INVALID_PRODUCER_EPOCH || error == KAFKA_INVALID_TXN_STATE ||
                      error == KAFKA_TRANSACTION_ABORTABLE || error == KAFKA_INVALID_PRODUCER_ID_MAPPING;
    bool is_late = may_have_passed(producer, producer->began_us, history->timeout_ms) ||
                   may_have_passed(producer, producer->active_us, history->id_expiration_ms);
    if (!is_fencing || producer->producer_id < 0 || !(producer->has_rival || is_late))
        verdict_fail(history->workload->verdict, "T-SELF", "id%u, producer %lld in epoch %d: %s gets %s without a reason", producer->id,
                     (long long)producer->producer_id, producer->epoch, api_name(api_key), kafka_error_name(error));
    history->counts.fencings += producer->is_zombie;
    history->counts.timeouts += !producer->has_rival;
}

void txn_producer_on_refused(struct txn_producer *producer, int16_t api_key, int16_t error)
{
    check_refusal(producer, api_key, error);
    if (error == KAFKA_PRODUCER_FENCED || error == KAFKA_INVALID_PRODUCER_ID_MAPPING || producer->step != STEP_WRITING)
        end_session(producer);
    else
        txn_producer_abort(producer);
}

/* ---- epochs -------------------------------------------------------------------------------------------------------- */

void txn_producer_begin_session(struct txn_producer *producer)
{
    const struct txn_history *history = txn_history_of(&producer->call);
    producer->producer_id = producer->epoch = -1;
    producer->is_v2 = history->version == 2 && txn_chance(&producer->call, 60);
    producer->is_zombie = false;
    producer->has_rival = txn_now_us(&producer->call) < history->init_lingers_until_us[producer->id];
    producer->began_us = txn_now_us(&producer->call);
    for (uint32_t i = 0; i < history->workload->client_count; i++) {
        struct txn_producer *rival = rival_in(producer, i);
        if (!rival) continue;
        rival->has_rival = true;
        producer->has_rival |= rival->step == STEP_INITING;
    }
    enter_step(producer, STEP_INITING, 0);
}

static void ask_for_epoch(struct txn_producer *producer)
{
    struct init_producer_id_request request = {.transactional_id = txn_key_name(producer->id),
                                               .transaction_timeout_ms = txn_history_of(&producer->call)->timeout_ms,
                                               .producer_id = producer->producer_id,
                                               .producer_epoch = producer->epoch};
    txn_call_coordinator(&producer->call, producer->id, API_INIT_PRODUCER_ID, producer->is_v2 ? 5 : 4, &request);
}

static void take_epoch(struct txn_producer *producer, int64_t producer_id, int16_t epoch)
{
    struct txn_history *history = txn_history_of(&producer->call);
    if (producer_id < 0 || epoch < 0 || epoch == INT16_MAX || (producer_id == producer->producer_id && epoch <= producer->epoch))
        verdict_fail(history->workload->verdict, "T-EPOCH", "id%u goes from producer %lld in epoch %d to %lld in %d", producer->id,
                     (long long)producer->producer_id, producer->epoch, (long long)producer_id, epoch);
    history->counts.new_producer_ids += producer->producer_id >= 0 && producer_id != producer->producer_id;
    producer->producer_id = producer_id;
    producer->epoch = epoch;
    producer->needs_epoch = false;
    memset(producer->sequences, 0, sizeof producer->sequences);
}

static void mark_zombies(const struct txn_producer *producer)
{
    for (uint32_t i = 0; i < workload_of(producer)->client_count; i++) {
        struct txn_producer *rival = rival_in(producer, i);
        if (rival && rival->producer_id >= 0 && rival->session_us < producer->call.asked_us) rival->is_zombie = true;
    }
}

static void on_epoch(struct txn_producer *producer, const struct init_producer_id_response *answer)
{
    if (producer->producer_id < 0) mark_zombies(producer);
    /* An id that has expired belongs to whoever asks first, even to a zombie. */
    if (producer->producer_id < 0 || (answer->producer_id != producer->producer_id && txn_history_of(&producer->call)->id_expiration_ms)) {
        producer->session_us = txn_now_us(&producer->call);
        producer->is_zombie = false;
    }
    take_epoch(producer, answer->producer_id, answer->producer_epoch);
    enter_step(producer, STEP_READY, 0);
}

/* ---- transactions -------------------------------------------------------------------------------------------------- */

static void begin_transaction(struct txn_producer *producer)
{
    struct txn_history *history = txn_history_of(&producer->call);
    struct prng *prng = &txn_client_of(&producer->call)->prng;
    struct model_txn *txn = producer->txn = &history->txns[history->count];
    *txn = (struct model_txn){.number = history->count++, .id = producer->id, .write_count = (uint32_t)prng_range(prng, 1, TXN_WRITES_MAX)};
    txn->producer_id = producer->producer_id;
    txn->epoch = producer->epoch;
    producer->active_us = producer->began_us;
    producer->began_us = txn->began_us = txn_now_us(&producer->call);
    producer->step = STEP_WRITING;
    for (uint32_t i = 0; i < txn->write_count; i++) txn_writer_begin(&producer->writers[i]);
    producer->is_hasty = txn_chance(&producer->call, 15);
    if (producer->is_hasty) txn_call_later(&producer->call, INT64_C(500) << prng_below(prng, 6));
}

void txn_producer_abort(struct txn_producer *producer)
{
    bool is_begun = false;
    stop_writers(producer);
    ASSERT(producer->txn != NULL);
    for (uint32_t i = 0; i < producer->txn->write_count; i++) is_begun |= producer->writers[i].is_added;
    enter_step(producer, is_begun ? STEP_ENDING : STEP_INITING, 0);
}

void txn_producer_on_written(struct txn_producer *producer)
{
    for (uint32_t i = 0; i < producer->txn->write_count; i++)
        if (!producer->writers[i].is_acked) return;
    int64_t pause_us = txn_chance(&producer->call, 50) ? 0 : 2 * workload_of(producer)->think_us;
    producer->is_hasty = false;
    txn_call_later(&producer->call, txn_chance(&producer->call, 2) ? timeout_us(producer) : pause_us);
}

static void decide_outcome(struct txn_producer *producer)
{
    if (txn_chance(&producer->call, workload_of(producer)->is_stopping ? 50 : 3)) {
        end_session(producer);
    } else if (producer->is_hasty || txn_chance(&producer->call, 20)) {
        txn_producer_abort(producer);
    } else {
        producer->txn->is_commit_asked = true;
        producer->txn->is_of_zombie = producer->is_zombie;
        enter_step(producer, STEP_ENDING, 0);
    }
}

static void ask_for_end(struct txn_producer *producer)
{
    struct end_txn_request request = {.transactional_id = txn_key_name(producer->id),
                                      .producer_id = producer->producer_id,
                                      .producer_epoch = producer->epoch,
                                      .committed = producer->txn->is_commit_asked};
    txn_call_coordinator(&producer->call, producer->id, API_END_TXN, producer->is_v2 ? 5 : 4, &request);
}

static void on_transaction_ended(struct txn_producer *producer, const struct end_txn_response *answer)
{
    struct model_txn *txn = producer->txn;
    txn_history_learn(txn_history_of(&producer->call), txn, txn->is_commit_asked ? MODEL_COMMITTED : MODEL_ABORTED, "EndTxn");
    if (producer->is_v2) take_epoch(producer, answer->producer_id, answer->producer_epoch);
    int64_t pause_us = txn_chance(&producer->call, 50) ? 0 : 4 * workload_of(producer)->think_us;
    enter_step(producer, producer->needs_epoch ? STEP_INITING : STEP_READY, pause_us);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void producer_ask(struct txn_call *call)
{
    struct txn_producer *producer = call->producer;
    bool is_over = workload_of(producer)->is_stopping || txn_history_of(call)->count == TXN_COUNT_MAX;
    switch (producer->step) {
    case STEP_DEAD:
        if (!is_over) txn_producer_begin_session(producer);
        break;
    case STEP_INITING: ask_for_epoch(producer); break;
    case STEP_READY:
        if (!is_over) begin_transaction(producer);
        break;
    case STEP_WRITING: decide_outcome(producer); break;
    case STEP_ENDING: ask_for_end(producer); break;
    }
}

static void producer_answered(struct txn_call *call, int16_t error, const void *response)
{
    if (error != KAFKA_NONE)
        txn_producer_on_refused(call->producer, call->call.call.api_key, error);
    else if (call->producer->step == STEP_INITING)
        on_epoch(call->producer, response);
    else
        on_transaction_ended(call->producer, response);
}

void txn_producer_begin(struct txn_producer *producer, struct client *client, uint32_t id)
{
    *producer = (struct txn_producer){.call = {.ask = producer_ask, .answered = producer_answered, .producer = producer}, .id = id};
    txn_call_init(&producer->call, client);
    for (uint32_t i = 0; i < TXN_WRITES_MAX; i++) txn_writer_init(&producer->writers[i], producer);
    end_session(producer);
}
