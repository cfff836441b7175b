/* See txn_coordinator.h. */
#include "broker/coordinators/transactions/txn_internal.h"

#include "broker/cluster/dynamic_config.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/str.h"
#include "controller/metadata/features.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/links.h"

/* An office's core. */
struct txn_desk {
    struct txn_shard shard;
    struct producer_id_request id_request;
    bool wants_id, is_asking;
};

static struct txn_coordinator *txn_coordinator_of(const struct office *office)
{
    return CONTAINER_OF(office->shell, struct txn_coordinator, shell);
}

static struct txn_shard *txn_shard_of(const struct office *office) { return &((struct txn_desk *)office->core)->shard; }

/* ---- steps ---- */

static void store_txn_append(struct office *office, const struct txn_append *append)
{
    size_t bytes = 0;
    for (size_t i = 0; i < append->count; i++) bytes += append->key->size + (append->values[i] ? append->values[i]->size : 0);
    (append->is_ending ? office_append_urgent : office_append)(office, append->token, bytes);
    for (size_t i = 0; i < append->count; i++)
        office_add_record(office, buf_slice(append->key), append->values[i] ? buf_slice(append->values[i]) : SLICE_NULL);
}

static void carry_out_decision(struct office *office, struct txn_entry *entry, int64_t now_us)
{
    struct txn_coordinator *c = txn_coordinator_of(office);
    const struct logger *logger = env_logger(c->shell.env);
    c->ended_counts[entry->cause]++;
    if (entry->cause == TXN_BY_EARLIER_COORDINATOR) env_mark(c->shell.env, "transactions: a decision was inherited");
    if (entry->value.next_producer_id >= 0) env_mark(c->shell.env, "transactions: the epochs ran out");
    if (entry->cause == TXN_BY_TIMEOUT && log_limit_admits(logger, &c->timeout_log, now_us, "transactions that timed out", "transactions"))
        log_line(logger, LOG_INFO, "transactions",
                 "a transaction of producer %lld is aborted, since its transaction.timeout.ms of %d is over; transactional id %.*s",
                 (long long)entry->value.producer.id, entry->value.timeout_ms, SLICE_ARG(entry->id));
    txn_markers_send(&c->markers, office, entry);
}

/* An id mostly comes from inside the call, and its step may want the next one. The loop keeps the stack flat. */
static void ask_for_producer_ids(struct office *office)
{
    struct txn_desk *desk = office->core;
    desk->wants_id = true;
    if (desk->is_asking) return;
    desk->is_asking = true;
    while (desk->wants_id) {
        desk->wants_id = false;
        controller_channel_next_producer_id(office->shell->controller, &desk->id_request);
    }
    desk->is_asking = false;
}

/* The answers come late, since each may bring the next request, and with it another step. */
static void step_txn_office(struct office *office, struct txn_event event, int64_t now_us)
{
    struct txn_coordinator *c = txn_coordinator_of(office);
    struct txn_actions actions;
    event.now_ms = now_us / 1000;
    event.wall_ms = env_wall_ms(c->shell.env);
    event.trust = &c->trust;
    event.expiration_ms = c->expiration_ms;
    event.is_sure = shell_holds_lease(&c->shell);
    event.is_flexible = image_feature_level(c->shell.image, FEATURE_TRANSACTION) >= 1;
    clock_trust_look(&c->trust, event.wall_ms, now_us);
    if (event.type == TXN_EVENT_REQUEST && !event.is_sure) controller_channel_renew_lease(c->shell.controller);
    txn_shard_step(txn_shard_of(office), &event, &actions);
    for (struct list_node *node; (node = list_pop_front(&actions.appends));)
        store_txn_append(office, CONTAINER_OF(node, struct txn_append, node));
    for (struct list_node *node; (node = list_pop_front(&actions.decided));)
        carry_out_decision(office, CONTAINER_OF(node, struct txn_entry, decided), now_us);
    office_wake_at(office, actions.deadline_ms);
    for (struct list_node *node; (node = list_pop_front(&actions.completed));) {
        struct txn_call *call = CONTAINER_OF(node, struct txn_call, request.node);
        call->done(call);
    }
    if (actions.wants_producer_id) ask_for_producer_ids(office);
}

static void on_spare_producer_id(struct producer_id_request *request, enum kafka_error error, int64_t producer_id, int64_t now_us)
{
    ASSERT(error == KAFKA_NONE); /* the channel asks until it has a block */
    step_txn_office(request->user, (struct txn_event){.type = TXN_EVENT_PRODUCER_ID, .producer_id = producer_id}, now_us);
}

static void on_txn_marked(struct office *office, struct txn_entry *entry, int64_t now_us)
{
    struct txn_event event = {.type = TXN_EVENT_MARKED, .marked = entry};
    MAP_FOR_EACH (&office->shell->image->markers, const struct image_marker, marker)
        event.has_pending_marker |= marker->key.producer_id == entry->value.producer.id;
    step_txn_office(office, event, now_us);
}

/* ---- the binding ---- */

static void open_txn_office(struct office *office)
{
    struct txn_desk *desk = office->core;
    desk->id_request = (struct producer_id_request){.done = on_spare_producer_id, .user = office};
    txn_shard_init(&desk->shard, &txn_coordinator_of(office)->config, env_random64(office->shell->env));
}

static void replay_txn_record(struct office *office, const struct record_batch *, const struct record *record, int64_t)
{
    struct txn_actions none;
    txn_shard_step(txn_shard_of(office), &(struct txn_event){.type = TXN_EVENT_RECORD, .record = {record->key, record->value}}, &none);
}

static void on_txn_office_loaded(struct office *office, int64_t now_us)
{
    const struct txn_shard *shard = txn_shard_of(office);
    const struct logger *logger = env_logger(office->shell->env);
    step_txn_office(office, (struct txn_event){.type = TXN_EVENT_LOADED}, now_us);
    if (office->end_offset > 0)
        log_line(logger, LOG_INFO, "transactions",
                 "coordinator of " TRANSACTIONS_TOPIC "-%d (leader epoch %d) serves: %u transactional ids from %llu records, %lld ms",
                 office->partition, office->leader_epoch, map_count(&shard->entries), (unsigned long long)shard->records_loaded,
                 (long long)(now_us - office->began_us) / 1000);
    office->has_skipped_records = shard->records_skipped > 0;
    if (shard->records_skipped + office->unreadable_count > 0)
        log_line(logger, LOG_WARN, "transactions",
                 TRANSACTIONS_TOPIC "-%d holds %llu records and %llu batches that cannot be read: they were skipped", office->partition,
                 (unsigned long long)shard->records_skipped, (unsigned long long)office->unreadable_count);
}

static void on_txn_appended(struct office *office, uint64_t token, enum kafka_error error, int64_t now_us)
{
    if (error && error != KAFKA_NOT_LEADER_OR_FOLLOWER)
        log_line_limited(env_logger(office->shell->env), &txn_coordinator_of(office)->refusal_log, now_us, "refused transactions",
                         "transactions", TRANSACTIONS_TOPIC "-%d takes no records (%s): its transactions wait", office->partition,
                         kafka_error_name(error));
    step_txn_office(office, (struct txn_event){.type = TXN_EVENT_APPENDED, .appended = {token, error == KAFKA_NONE}}, now_us);
}

static void tick_txn_office(struct office *office, int64_t now_us)
{
    const struct pool *pool = &txn_coordinator_of(office)->pool;
    uint64_t before = txn_shard_of(office)->expired_early_count;
    step_txn_office(office, (struct txn_event){.type = TXN_EVENT_TICK}, now_us);
    if (txn_shard_of(office)->expired_early_count == before) return;
    env_mark(office->shell->env, "transactions: ids expired early");
    budget_reached(env_budgets(office->shell->env), BUDGET_TRANSACTION_BYTES,
                   "transactional ids take %zu of %zu bytes, of which one user may have three quarters. The longest unused ones of the "
                   "largest user expire early: lower transactional.id.expiration.ms, or give the node more memory",
                   pool->used, pool->size);
}

static void close_txn_office(struct office *office, int64_t now_us)
{
    struct txn_desk *desk = office->core;
    controller_channel_cancel_producer_id(&desk->id_request);
    txn_markers_forget(&txn_coordinator_of(office)->markers, office);
    step_txn_office(office, (struct txn_event){.type = TXN_EVENT_UNLOADED}, now_us);
    txn_shard_deinit(&desk->shard);
}

static const struct shell_binding TXN_BINDING = {.topic = TRANSACTIONS_TOPIC,
                                                 .core_size = sizeof(struct txn_desk),
                                                 .open = open_txn_office,
                                                 .replay = replay_txn_record,
                                                 .loaded = on_txn_office_loaded,
                                                 .appended = on_txn_appended,
                                                 .tick = tick_txn_office,
                                                 .close = close_txn_office};

/* ---- life ---- */

struct txn_coordinator *txn_coordinator_create(struct env *env, const struct config *config, const struct image *image,
                                               struct replica_manager *replicas, struct controller_channel *controller,
                                               struct group_coordinator *groups, int16_t first_producer_epoch)
{
    struct txn_coordinator *c = mem_alloc(sizeof *c);
    c->shell = (struct coordinator_shell){.binding = &TXN_BINDING,
                                          .env = env,
                                          .image = image,
                                          .replicas = replicas,
                                          .controller = controller,
                                          .node_id = config_node_id(config)};
    c->config = (struct txn_config){
        .timeout_max_ms = (int32_t)config_number(config, CONFIG_TRANSACTION_MAX_TIMEOUT_MS),
        .expiration_ms = config_number(config, CONFIG_TRANSACTIONAL_ID_EXPIRATION_MS),
        .expiration_interval_ms = config_number(config, CONFIG_TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS),
        .pool = &c->pool,
        .first_epoch = first_producer_epoch,
    };
    c->pool.size = config_budget(config, BUDGET_TRANSACTION_BYTES);
    env_budgets(env)->pools[BUDGET_TRANSACTION_BYTES] = &c->pool;
    c->pool.partner = env_budgets(env)->pools[BUDGET_GROUP_BYTES];
    c->pool.partner->partner = &c->pool;
    c->markers = (struct txn_markers){.shell = &c->shell, .groups = groups, .done = on_txn_marked};
    clock_trust_init(&c->trust, env_wall_ms(env), env_now_us(env));
    shell_init(&c->shell);
    txn_markers_init(&c->markers);
    txn_verifier_init(c);
    return c;
}

static void read_txn_expiration(struct txn_coordinator *c, int64_t now_us)
{
    const char *text = dynamic_config_value(c->shell.image, c->shell.node_id, CONFIG_TRANSACTIONAL_ID_EXPIRATION_MS);
    int64_t before = c->expiration_ms;
    uint32_t position = 0;
    if (!text || !str_parse_i64(slice_str(text), &c->expiration_ms)) c->expiration_ms = c->config.expiration_ms;
    for (struct office *office; c->expiration_ms != before && (office = shell_next_office(&c->shell, &position));)
        tick_txn_office(office, now_us);
}

void txn_coordinator_apply(struct txn_coordinator *c, const struct image_delta *delta, int64_t now_us)
{
    if (delta->deleted_changed || delta->brokers.count > 0) c->undelete_index = c->shell.image->index;
    shell_apply(&c->shell, delta, now_us);
    read_txn_expiration(c, now_us);
    if (delta->partition_count == 0 && delta->topics_removed.count == 0) return;
    txn_markers_reroute(&c->markers);
    coordinator_caller_reroute(&c->verifier.calls);
}

void txn_coordinator_stop(struct txn_coordinator *c, int64_t now_us)
{
    shell_stop(&c->shell, now_us);
    coordinator_caller_stop(&c->verifier.calls, now_us);
}

void txn_coordinator_destroy(struct txn_coordinator *c)
{
    if (!c) return;
    txn_verifier_deinit(c);
    txn_markers_deinit(&c->markers);
    shell_deinit(&c->shell);
    mem_free(c);
}

/* ---- requests ---- */

const struct image_partition *txn_find_partition(const struct image *image, struct slice topic, int32_t partition)
{
    const struct image_topic *found = image_topic_by_name(image, topic);
    return found && partition >= 0 && partition < found->partition_count ? &found->partitions[partition] : NULL;
}

static struct office *find_txn_office(const struct txn_coordinator *c, struct slice transactional_id, enum kafka_error *error)
{
    if (transactional_id.n > 0 && transactional_id.n <= INT16_MAX) return shell_office_of(&c->shell, transactional_id, error);
    *error = KAFKA_INVALID_REQUEST;
    return NULL;
}

/* Each transaction that joined a read-only topic would add a marker, and the promotion of its copy would never see the end. */
static bool is_topic_moving_away(const struct image *image, struct slice name)
{
    const struct image_topic *topic = image_topic_by_name(image, name);
    return topic && image_configs_get(&topic->configs, NOTE_READ_ONLY);
}

static enum kafka_error look_up_txn_partitions(const struct image *image, struct txn_request *request)
{
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = 0; i < request->partition_count; i++) {
        struct txn_partition *wanted = &request->partitions[i];
        wanted->is_missing = !txn_find_partition(image, wanted->topic, wanted->partition);
        if (wanted->is_missing) error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (!error && is_topic_moving_away(image, wanted->topic)) error = KAFKA_POLICY_VIOLATION;
    }
    return error;
}

/* D-UNDELETE: a leader that has missed both the deletion and the undelete knows nothing of the marker in the metadata. It would add the
 * producer's next records to the transaction that is still open there. So the next one waits until a leader knows. */
static bool awaits_undeleted_leader(const struct txn_coordinator *c, const struct txn_request *request)
{
    const struct image *image = c->shell.image;
    if (request->type != TXN_ADD || map_count(&image->markers) == 0) return false;
    bool do_all_know = controller_channel_lease(c->shell.controller)->others_applied >= c->undelete_index;
    for (const struct txn_partition *added = request->partitions; added < request->partitions + request->partition_count; added++) {
        const struct image_topic *topic = image_topic_by_name(image, added->topic);
        if (!topic || (do_all_know && topic->partitions[added->partition].leader != NO_LEADER)) continue;
        MAP_FOR_EACH (&image->markers, const struct image_marker, marker)
            if (marker->key.producer_id == request->producer.id && marker->key.partition == added->partition &&
                uuid_equal(marker->key.topic_id, topic->id))
                return true;
    }
    return false;
}

static void warn_if_txn_pool_full(struct txn_coordinator *c, const struct txn_request *request)
{
    if (pool_percent_used(&c->pool, NULL, request->user, 0) < 99) return; /* a new id counts before it is judged */
    budget_reached(env_budgets(c->shell.env), BUDGET_TRANSACTION_BYTES,
                   "transactional ids take %zu of %zu bytes, of which one user may have three quarters. The user of %.*s gets no new ones: "
                   "let producers keep their ids, or "
                   "lower transactional.id.expiration.ms",
                   c->pool.used, c->pool.size, (int)min_size(request->transactional_id.n, CLIENT_ID_MAX),
                   (const char *)request->transactional_id.p);
}

void txn_coordinator_send(struct txn_coordinator *c, struct txn_call *call)
{
    struct txn_request *request = &call->request;
    int64_t now_us = env_now_us(c->shell.env);
    request->granted = TXN_NO_PRODUCER;
    request->error = look_up_txn_partitions(c->shell.image, request);
    struct office *office = request->error ? NULL : find_txn_office(c, request->transactional_id, &request->error);
    if (office && awaits_undeleted_leader(c, request)) {
        controller_channel_ask(c->shell.controller);
        request->error = shell_holds_lease(&c->shell) ? KAFKA_CONCURRENT_TRANSACTIONS : KAFKA_NOT_COORDINATOR;
        office = NULL;
    }
    if (!office) {
        call->done(call);
        return;
    }
    if (request->type == TXN_INIT) warn_if_txn_pool_full(c, request);
    step_txn_office(office, (struct txn_event){.type = TXN_EVENT_REQUEST, .request = request}, now_us);
}

enum kafka_error txn_call_error_at(const struct txn_call *call, size_t partition)
{
    enum kafka_error error = call->request.error;
    if (call->request.partitions[partition].is_missing) return error ? error : KAFKA_TRANSACTION_ABORTABLE;
    return error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ? KAFKA_OPERATION_NOT_ATTEMPTED : error;
}

const struct txn_value *txn_coordinator_find(const struct txn_coordinator *c, struct slice transactional_id, enum kafka_error *error)
{
    const struct office *office = find_txn_office(c, transactional_id, error);
    if (!office) return NULL;
    const struct txn_value *value = txn_shard_find(txn_shard_of(office), transactional_id);
    *error = !shell_holds_lease(&c->shell) ? KAFKA_NOT_COORDINATOR : value ? KAFKA_NONE : KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
    return *error ? NULL : value;
}

const struct coordinator_shell *txn_coordinator_shell(const struct txn_coordinator *c) { return &c->shell; }

enum kafka_error txn_coordinator_check_all(const struct txn_coordinator *c) { return shell_check_all(&c->shell); }

const struct txn_shard *txn_coordinator_next(const struct txn_coordinator *c, uint32_t *position)
{
    const struct office *office = shell_next_office(&c->shell, position);
    return office ? txn_shard_of(office) : NULL;
}

bool txn_coordinator_admit_markers(struct txn_coordinator *c, const struct write_txn_markers_request *request)
{
    return txn_markers_admit(&c->markers, request);
}

void txn_coordinator_measure(const struct txn_coordinator *c, struct metrics *metrics)
{
    static const char *const causes[] = {
        [TXN_BY_COMMIT] = "commit", [TXN_BY_ABORT] = "abort", [TXN_BY_TIMEOUT] = "timeout", [TXN_BY_FENCE] = "fence"};
    for (enum txn_state state = TXN_EMPTY; state < TXN_DEAD; state++) {
        uint32_t position = 0, count = 0;
        for (const struct txn_shard *shard; (shard = txn_coordinator_next(c, &position));) count += shard->counts[state];
        metrics_put_one(metrics, METRIC_TRANSACTIONAL_IDS, txn_state_name(state), count);
    }
    for (size_t i = 0; i < ARRAY_COUNT(causes); i++)
        metrics_put_one(metrics, METRIC_TRANSACTIONS_ENDED, causes[i], (double)c->ended_counts[i]);
    metrics_put(metrics, METRIC_TXN_MARKERS_PENDING, (double)c->markers.pending_count);
    metrics_put(metrics, METRIC_TXN_MARKER_RETRIES, (double)c->markers.retry_count);
    metrics_put(metrics, METRIC_TXN_VERIFICATION_FAILURES, (double)c->verifier.failure_count);
}
