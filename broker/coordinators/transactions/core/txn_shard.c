/* The events of a shard, its timers, and ids that expire. See txn_shard.h. */
#include "broker/coordinators/transactions/core/txn_internal.h"

#include "common/checked.h"
#include "common/mutant.h"

#define EXPIRIES_MAX    10000 /* at a time, so that the loop serves others in between */
#define EXPIRY_PAUSE_MS 1000
#define VAIN_SWEEP_PAUSE_MS 60000

void txn_shard_init(struct txn_shard *shard, const struct txn_config *config, uint64_t seed)
{
    *shard = (struct txn_shard){.config = *config, .spare_producer_id = -1};
    map_init(&shard->entries, seed);
    map_init(&shard->appends, seed);
    heap_init(&shard->timers);
    list_init(&shard->requests);
    list_init(&shard->starved);
}

void txn_shard_deinit(struct txn_shard *shard)
{
    MAP_FOR_EACH (&shard->entries, struct txn_entry, entry) txn_entry_destroy(shard, entry);
    map_deinit(&shard->entries);
    map_deinit(&shard->appends);
    heap_deinit(&shard->timers);
}

const struct txn_value *txn_shard_find(const struct txn_shard *shard, struct slice transactional_id)
{
    const struct txn_entry *entry = map_get(&shard->entries, transactional_id);
    return entry && entry->value.state != TXN_DEAD ? &entry->value : NULL;
}

/* ---- loading ---- */

static bool load_txn_record(struct txn_shard *shard, struct slice key, struct slice value)
{
    struct slice id;
    if (!txn_record_parse_key(key, &id)) return false;
    struct txn_entry *entry = txn_entry_obtain(shard, id);
    struct buf *record = slice_is_null(value) ? NULL : buf_copy(value);
    bool is_sound = txn_entry_replay(shard, entry, record);
    buf_unref(record);
    if (entry->value.state == TXN_DEAD) txn_entry_destroy(shard, entry);
    return is_sound;
}

/* A transaction keeps the age that it had under the coordinator before, as far as the wall clock can be trusted. Whatever that clock says,
 * it is aborted at the latest one timeout from now. */
static void resume_loaded_txns(struct txn_shard *shard)
{
    const struct txn_event *event = shard->event;
    shard->is_serving = true;
    shard->sweep_ms = event->now_ms + shard->config.expiration_interval_ms;
    MAP_FOR_EACH (&shard->entries, struct txn_entry, entry) {
        int64_t age_ms = clock_trust_age_ms(event->trust, entry->value.started_ms, event->now_ms * 1000);
        entry->opened_ms = event->now_ms - min_i64(max_i64(age_ms, 0), INT32_MAX);
        entry->touched_ms = event->now_ms;
        entry->is_loaded = true;
        entry->cause = TXN_BY_EARLIER_COORDINATOR;
        entry->is_marked = txn_is_prepared(entry->value.state) && MUTANT("txn_load_forgets_markers");
        if (txn_is_prepared(entry->value.state) && !entry->is_marked) list_push_back(&shard->actions->decided, &entry->decided);
        txn_entry_advance(shard, entry);
    }
}

/* ---- requests ---- */

static enum kafka_error check_txn_request(const struct txn_shard *shard, const struct txn_request *request)
{
    if (request->type == TXN_INIT && (request->timeout_ms <= 0 || request->timeout_ms > shard->config.timeout_max_ms))
        return KAFKA_INVALID_TRANSACTION_TIMEOUT;
    return shard->request_count < TXN_REQUESTS_MAX ? KAFKA_NONE : KAFKA_CONCURRENT_TRANSACTIONS;
}

/* Such a question need not wait for its turn. If an end is just being written, its marker comes after the partition took its guard. */
static bool is_verified_at_once(const struct txn_shard *shard, const struct txn_request *request)
{
    const struct txn_value *value = request->type == TXN_VERIFY ? txn_shard_find(shard, request->transactional_id) : NULL;
    return value && shard->event->is_sure && txn_covers(value, request);
}

static void hasten_txn_sweep(struct txn_shard *shard)
{
    shard->sweep_ms = min_i64(shard->sweep_ms, shard->event->now_ms + EXPIRY_PAUSE_MS);
}

static void take_txn_request(struct txn_shard *shard, struct txn_request *request)
{
    enum kafka_error error = check_txn_request(shard, request);
    if (error || is_verified_at_once(shard, request)) {
        txn_request_finish(shard, request, error);
        return;
    }
    request->entry = txn_entry_obtain(shard, request->transactional_id);
    if (!request->is_of_broker) pool_assign(shard->config.pool, &request->entry->memory, request->user);
    bool may_make_room = request->entry->value.state == TXN_DEAD && shard->event->now_ms >= shard->early_from_ms;
    if (may_make_room && pool_percent_used(shard->config.pool, NULL, request->user, 0) >= TXN_CROWDED_PERCENT) hasten_txn_sweep(shard);
    request->deadline_ms = shard->event->now_ms + TXN_WAIT_MS;
    list_push_back(&request->entry->requests, &request->node);
    list_push_back(&shard->requests, &request->by_age);
    shard->request_count++;
    txn_entry_advance(shard, request->entry);
}

static struct txn_request *oldest_txn_request(const struct txn_shard *shard)
{
    struct list_node *node = list_first(&shard->requests);
    return node ? CONTAINER_OF(node, struct txn_request, by_age) : NULL;
}

static void take_spare_producer_id(struct txn_shard *shard, int64_t producer_id)
{
    shard->has_asked_for_id = false;
    shard->spare_producer_id = producer_id;
    for (struct list_node *node; shard->spare_producer_id >= 0 && (node = list_first(&shard->starved));)
        txn_entry_advance(shard, CONTAINER_OF(node, struct txn_entry, starved));
}

/* ---- time ---- */

/* -1: the id is in use. */
static int64_t txn_id_idle_ms(const struct txn_shard *shard, const struct txn_entry *entry)
{
    if (txn_is_open(entry->value.state) || entry->value.state == TXN_DEAD || entry->append || !list_is_empty(&entry->requests)) return -1;
    int64_t by_record = entry->is_loaded ? clock_trust_age_ms(shard->event->trust, entry->value.updated_ms, entry->touched_ms * 1000) : 0;
    return max_i64(shard->event->now_ms - entry->touched_ms, by_record);
}

/* Which ids expire early: those of this user that have been idle for so long. */
struct early_expiry {
    const struct pool_user *user;
    int64_t idle_ms;
    bool spares_reused;
};

/* With transaction version 2 each transaction raises the epoch, so that survives a change of the coordinator. */
static bool is_txn_id_reused(const struct txn_shard *shard, const struct txn_entry *entry)
{
    return entry->ended_count > 1 || entry->value.producer.epoch > shard->config.first_epoch + 2;
}

/* The oldest tenth, by age, of the largest user's ids. Ids are spread evenly over the partitions, so these are among the node's oldest,
 * too. Those that have served several transactions stay while they are the minority, because their producer may only be pausing. */
static struct early_expiry plan_early_expiry(const struct txn_shard *shard)
{
    struct early_expiry early = {.user = pool_largest_user(shard->config.pool), .idle_ms = INT64_MAX};
    int64_t longest_ms[2] = {0};
    size_t counts[2] = {0};
    if (pool_percent_used(shard->config.pool, NULL, pool_user_id(early.user), 0) < TXN_CROWDED_PERCENT) return early;
    MAP_FOR_EACH (&shard->entries, const struct txn_entry, entry) {
        bool is_reused = is_txn_id_reused(shard, entry);
        if (entry->memory.user != early.user) continue;
        longest_ms[is_reused] = max_i64(longest_ms[is_reused], txn_id_idle_ms(shard, entry));
        counts[is_reused]++;
    }
    early.spares_reused = counts[false] > counts[true];
    early.idle_ms = max_i64(max_i64(longest_ms[false], early.spares_reused ? 0 : longest_ms[true]) / 10 * 9, TXN_IDLE_LEAST_MS);
    return early;
}

/* Some programs, such as Flink, take a new id for each transaction. Theirs make room, so that nobody is refused a new one. */
static void expire_txn_ids(struct txn_shard *shard)
{
    const struct early_expiry early = plan_early_expiry(shard);
    size_t count = 0;
    MAP_FOR_EACH (&shard->entries, struct txn_entry, entry) {
        int64_t idle_ms = txn_id_idle_ms(shard, entry);
        bool is_early = idle_ms < shard->config.expiration_ms;
        if (is_early &&
            (idle_ms < early.idle_ms || entry->memory.user != early.user || (early.spares_reused && is_txn_id_reused(shard, entry))))
            continue;
        shard->expired_early_count += is_early;
        txn_entry_expire(shard, entry);
        if (++count == EXPIRIES_MAX) break;
    }
    if (count == 0 && early.idle_ms != INT64_MAX) shard->early_from_ms = shard->event->now_ms + VAIN_SWEEP_PAUSE_MS;
    shard->sweep_ms = shard->event->now_ms + (count == EXPIRIES_MAX ? EXPIRY_PAUSE_MS : shard->config.expiration_interval_ms);
}

static void tick_txn_shard(struct txn_shard *shard)
{
    int64_t now_ms = shard->event->now_ms;
    for (struct txn_request *request; (request = oldest_txn_request(shard)) && request->deadline_ms <= now_ms;) {
        struct txn_entry *entry = request->entry;
        /* Only behind markers is it sure that this broker is the right one to ask again. */
        bool is_behind_markers = shard->event->is_sure && !entry->append && txn_is_prepared(entry->value.state);
        txn_request_finish(shard, request, is_behind_markers ? KAFKA_CONCURRENT_TRANSACTIONS : KAFKA_COORDINATOR_NOT_AVAILABLE);
        txn_entry_advance(shard, entry);
    }
    for (struct heap_node *timer; (timer = heap_first(&shard->timers)) && timer->key <= now_ms;)
        txn_entry_advance(shard, CONTAINER_OF(timer, struct txn_entry, timer));
    if (shard->sweep_ms <= now_ms) expire_txn_ids(shard);
}

static int64_t next_txn_deadline(const struct txn_shard *shard)
{
    const struct txn_request *request = oldest_txn_request(shard);
    const struct heap_node *timer = heap_first(&shard->timers);
    if (!shard->is_serving || map_count(&shard->entries) == 0) return INT64_MAX;
    return min_i64(shard->sweep_ms, min_i64(request ? request->deadline_ms : INT64_MAX, timer ? timer->key : INT64_MAX));
}

/* ---- the step ---- */

/* Their partitions were checked before the deletion, and must be checked again. */
static void refuse_waiting_adds(struct txn_shard *shard, struct txn_entry *entry)
{
    LIST_FOR_EACH (&entry->requests, node) {
        struct txn_request *request = CONTAINER_OF(node, struct txn_request, node);
        if (request->type == TXN_ADD) txn_request_finish(shard, request, KAFKA_CONCURRENT_TRANSACTIONS);
    }
}

static void take_txn_event(struct txn_shard *shard, const struct txn_event *event)
{
    switch (event->type) {
    case TXN_EVENT_RECORD:
        shard->records_loaded++;
        shard->records_skipped += !load_txn_record(shard, event->record.key, event->record.value);
        break;
    case TXN_EVENT_LOADED: resume_loaded_txns(shard); break;
    case TXN_EVENT_REQUEST: take_txn_request(shard, event->request); break;
    case TXN_EVENT_APPENDED: {
        const struct txn_append *append = map_get(&shard->appends, MAP_KEY(&event->appended.token));
        ASSERT(append != NULL);
        txn_entry_appended(shard, append->entry, event->appended.is_committed);
        break;
    }
    case TXN_EVENT_MARKED:
        ASSERT(txn_is_prepared(event->marked->value.state) && !event->marked->is_marked);
        event->marked->is_marked = true;
        if (event->has_pending_marker) refuse_waiting_adds(shard, event->marked);
        txn_entry_advance(shard, event->marked);
        break;
    case TXN_EVENT_PRODUCER_ID: take_spare_producer_id(shard, event->producer_id); break;
    case TXN_EVENT_TICK: tick_txn_shard(shard); break;
    case TXN_EVENT_UNLOADED:
        shard->is_serving = false;
        for (struct txn_request *request; (request = oldest_txn_request(shard));) txn_request_finish(shard, request, KAFKA_NOT_COORDINATOR);
        break;
    }
}

/* Each state was checked when it was drafted. */
static void txn_shard_invariants(const struct txn_shard *shard)
{
    uint32_t count = 0;
    for (size_t i = 0; i < TXN_STATE_COUNT; i++) count += shard->counts[i];
    ASSERT(count == map_count(&shard->entries));
    ASSERT(list_is_empty(&shard->requests) == (shard->request_count == 0));
    ASSERT(list_is_empty(&shard->starved) || shard->spare_producer_id < 0);
}

void txn_shard_step(struct txn_shard *shard, const struct txn_event *event, struct txn_actions *actions)
{
    ASSERT(event->type == TXN_EVENT_UNLOADED || shard->is_serving == (event->type > TXN_EVENT_LOADED));
    list_init(&actions->appends);
    list_init(&actions->decided);
    list_init(&actions->completed);
    shard->event = event;
    shard->actions = actions;
    if (event->expiration_ms > 0 && event->expiration_ms != shard->config.expiration_ms) {
        shard->config.expiration_ms = event->expiration_ms;
        hasten_txn_sweep(shard);
    }
    take_txn_event(shard, event);
    actions->deadline_ms = next_txn_deadline(shard);
    actions->wants_producer_id = shard->is_serving && !shard->has_asked_for_id && !list_is_empty(&shard->starved);
    shard->has_asked_for_id |= actions->wants_producer_id;
    shard->event = NULL;
    shard->actions = NULL;
    txn_shard_invariants(shard);
}
