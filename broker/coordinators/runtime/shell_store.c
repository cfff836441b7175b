/* Writes the appends of an office to its log, and tells the binding their outcomes in the order of the log. See coordinator_shell.h. */
#include "broker/coordinators/runtime/shell_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"

#define DOUBT_POLL_US     20000
#define STORE_BYTES_MAX   (256 << 10) /* of the appends of a turn that share one record batch */
#define STORE_TIMEOUT_MS  (1ll << 40) /* practically none: a core has its own timeout */
#define STORE_API_VERSION 11

/* One record batch on its way into the log. */
struct shell_store {
    struct list_node node;
    struct office *office; /* NULL: it was closed meanwhile, and nothing waits for the outcome */
    enum { STORE_PLAIN, STORE_IN_TXN, STORE_MARKER } kind;
    struct record_batch_builder builder; /* until the end of the turn; not for a marker */
    struct buf *records;                 /* from then on */
    size_t bytes;                        /* of keys and values */
    int64_t wall_ms;
    struct replica_produce produce;
    struct produce_partition partition;
    int64_t doubt_end; /* in doubt: committed when the high watermark has reached this offset; NO_OFFSET: not in doubt */
    uint64_t *tokens;
    size_t count, capacity;
    /* A marker. */
    struct replica_marker *asker; /* NULL: it has its answer */
    int64_t producer_id;
    bool is_abort;
};

static struct shell_store *store_of(struct list_node *node) { return node ? CONTAINER_OF(node, struct shell_store, node) : NULL; }

static void store_destroy(struct shell_store *store)
{
    list_remove(&store->node);
    if (store->records)
        buf_unref(store->records);
    else
        record_batch_builder_deinit(&store->builder);
    mem_free(store->tokens);
    mem_free(store);
}

/* ---- the outcome ---- */

static void answer_marker_asker(struct shell_store *store, enum kafka_error error, int64_t now_us)
{
    struct replica_marker *asker = store->asker;
    if (!asker) return;
    store->asker = NULL;
    asker->error = error;
    asker->offset = error ? NO_OFFSET : store->partition.base_offset;
    asker->done(asker, now_us);
}

static void tell_binding(struct shell_store *store, enum kafka_error error, int64_t now_us)
{
    struct office *office = store->office;
    const struct shell_binding *binding = office->shell->binding;
    int64_t end = store->doubt_end == NO_OFFSET ? store->partition.base_offset + store->partition.last_offset_delta + 1 : NO_OFFSET;
    for (size_t i = 0; i < store->count; i++) binding->appended(office, store->tokens[i], error, now_us);
    if (!error && store->kind == STORE_MARKER) binding->replay_marker(office, store->producer_id, store->is_abort, now_us);
    answer_marker_asker(store, error, now_us);
    if (!error && binding->grown) binding->grown(office, (int64_t)store->records->size, end, now_us);
    store_destroy(store);
}

static bool is_in_doubt(enum kafka_error error)
{
    return error == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND || error == KAFKA_REQUEST_TIMED_OUT;
}

/* `until` is committed, and so is everything that was appended before it: ends the doubt about those batches. */
static void settle_before(const struct shell_store *until, int64_t now_us)
{
    LIST_FOR_EACH (&until->office->sent, node) {
        if (node == &until->node) break;
        if (store_of(node)->doubt_end != NO_OFFSET) tell_binding(store_of(node), KAFKA_NONE, now_us);
    }
}

static void on_stored(struct replica_produce *produce, int64_t now_us)
{
    struct shell_store *store = CONTAINER_OF(produce, struct shell_store, produce);
    struct office *office = store->office;
    struct replica_info info;
    if (!office) {
        store_destroy(store);
        return;
    }
    if (!is_in_doubt(store->partition.error)) {
        if (!store->partition.error) settle_before(store, now_us);
        tell_binding(store, store->partition.error, now_us);
        return;
    }
    bool is_here = replica_manager_info(office->shell->replicas, office->topic_id, office->partition, &info);
    store->doubt_end = is_here ? info.log_end : INT64_MAX;
    env_timer_set(office->shell->env, &office->doubt_poll, now_us + DOUBT_POLL_US);
    answer_marker_asker(store, store->partition.error, now_us);
}

/* Tells the binding of the batches in doubt that the high watermark has passed, but of none before an earlier batch. */
static void on_doubt_poll(struct env_timer *timer, int64_t now_us)
{
    struct office *office = CONTAINER_OF(timer, struct office, doubt_poll);
    struct replica_info info;
    bool is_here = replica_manager_info(office->shell->replicas, office->topic_id, office->partition, &info);
    LIST_FOR_EACH (&office->sent, node) {
        struct shell_store *store = store_of(node);
        if (store->doubt_end == NO_OFFSET) continue;
        if (!is_here || info.high_watermark < store->doubt_end || node != list_first(&office->sent)) {
            env_timer_set(office->shell->env, timer, now_us + DOUBT_POLL_US);
            return;
        }
        tell_binding(store, KAFKA_NONE, now_us);
    }
}

/* ---- appending ---- */

static struct shell_store *store_create(struct office *office)
{
    struct coordinator_shell *shell = office->shell;
    struct shell_store *store = mem_alloc(sizeof *store);
    ASSERT(office->is_serving);
    store->office = office;
    store->doubt_end = NO_OFFSET;
    store->wall_ms = env_wall_ms(shell->env);
    store->partition = (struct produce_partition){.topic_id = office->topic_id, .partition = office->partition};
    /* The batch may wait for its check. Appended in a later epoch, it would lie behind what the next office loads (G-RACE). */
    store->partition.guard = (struct txn_guard){.is_taken = true, .leader_epoch = office->leader_epoch, .log_end = INT64_MAX};
    store->produce = (struct replica_produce){.acks = -1,
                                              .api_version = STORE_API_VERSION,
                                              .timeout_ms = STORE_TIMEOUT_MS,
                                              .partitions = &store->partition,
                                              .partition_count = 1,
                                              .done = on_stored};
    list_push_back(&office->unsent, &store->node);
    if (!list_is_linked(&office->to_store)) list_push_back(&shell->to_store, &office->to_store);
    env_at_turn_end(shell->env, &shell->turn_end);
    return store;
}

static void store_add_token(struct shell_store *store, uint64_t token)
{
    ARRAY_GROW(store->tokens, store->count, store->capacity, 4);
    store->tokens[store->count++] = token;
}

static void append_plain(struct office *office, uint64_t token, size_t bytes, bool may_use_reserve)
{
    struct shell_store *store = store_of(list_last(&office->unsent));
    if (!store || store->kind != STORE_PLAIN || store->produce.may_use_reserve != may_use_reserve ||
        store->bytes + bytes > STORE_BYTES_MAX) {
        struct record_batch_spec spec;
        record_batch_spec_init(&spec);
        store = store_create(office);
        store->produce.may_use_reserve = may_use_reserve;
        record_batch_builder_init(&store->builder, &spec);
    }
    store_add_token(store, token);
}

void office_append(struct office *office, uint64_t token, size_t bytes) { append_plain(office, token, bytes, false); }

/* While there is space, it shares its record batch with ordinary appends. */
void office_append_urgent(struct office *office, uint64_t token, size_t bytes)
{
    append_plain(office, token, bytes, replica_manager_lacks_space(office->shell->replicas, office->topic_id, office->partition));
}

void office_append_in_txn(struct office *office, uint64_t token, const struct office_txn *txn)
{
    struct shell_store *store = store_create(office);
    struct record_batch_spec spec;
    record_batch_spec_init(&spec);
    spec.is_transactional = true;
    spec.producer_id = txn->producer_id;
    spec.producer_epoch = txn->producer_epoch;
    spec.base_sequence = 0;
    record_batch_builder_init(&store->builder, &spec);
    store->kind = STORE_IN_TXN;
    store->produce.transaction_version = txn->transaction_version;
    if (txn->guard.is_taken) store->partition.guard = txn->guard;
    store_add_token(store, token);
}

void office_write_marker(struct office *office, struct replica_marker *marker)
{
    struct shell_store *store = store_create(office);
    struct txn_marker content = {.is_abort = marker->is_abort, .coordinator_epoch = marker->coordinator_epoch};
    store->kind = STORE_MARKER;
    store->records = record_batch_make_marker(marker->producer_id, marker->producer_epoch, content, store->wall_ms);
    store->produce.transaction_version = marker->transaction_version;
    store->produce.timeout_ms = marker->timeout_ms;
    store->asker = marker;
    store->producer_id = marker->producer_id;
    store->is_abort = marker->is_abort;
}

void office_add_record(struct office *office, struct slice key, struct slice value)
{
    struct shell_store *store = store_of(list_last(&office->unsent));
    ASSERT(store != NULL);
    store->bytes += key.n + value.n;
    record_batch_builder_add(&store->builder, store->wall_ms, key, value, NULL, 0);
}

static void store_send(struct shell_store *store)
{
    list_push_back(&store->office->sent, &store->node);
    if (store->kind != STORE_MARKER) store->records = record_batch_builder_finish(&store->builder);
    store->produce.is_from_coordinator = store->kind != STORE_PLAIN;
    store->produce.buf = store->records;
    store->partition.records = buf_slice(store->records);
    replica_manager_produce(store->office->shell->replicas, &store->produce);
}

static void on_shell_turn_end(struct env_turn_end *turn_end, int64_t)
{
    struct coordinator_shell *shell = CONTAINER_OF(turn_end, struct coordinator_shell, turn_end);
    for (struct list_node *node; (node = list_pop_front(&shell->to_store));) {
        struct office *office = CONTAINER_OF(node, struct office, to_store);
        for (struct shell_store *store; (store = store_of(list_pop_front(&office->unsent)));) store_send(store);
    }
}

/* ---- life ---- */

void office_begin_storing(struct office *office)
{
    env_timer_init(&office->doubt_poll, on_doubt_poll);
    list_init(&office->unsent);
    list_init(&office->sent);
}

void office_end_storing(struct office *office, int64_t now_us)
{
    env_timer_clear(office->shell->env, &office->doubt_poll);
    if (list_is_linked(&office->to_store)) list_remove(&office->to_store);
    LIST_FOR_EACH (&office->unsent, node) {
        answer_marker_asker(store_of(node), KAFKA_NOT_LEADER_OR_FOLLOWER, now_us);
        store_destroy(store_of(node));
    }
    for (struct shell_store *store; (store = store_of(list_pop_front(&office->sent)));) {
        answer_marker_asker(store, KAFKA_NOT_LEADER_OR_FOLLOWER, now_us);
        store->office = NULL;
        list_push_back(&office->shell->orphans, &store->node);
        if (store->doubt_end != NO_OFFSET) store_destroy(store); /* its produce has ended: no callback will come */
    }
}

void shell_init_stores(struct coordinator_shell *shell)
{
    shell->turn_end.run = on_shell_turn_end;
    list_init(&shell->to_store);
    list_init(&shell->orphans);
}

void shell_deinit_stores(struct coordinator_shell *shell)
{
    env_cancel_turn_end(shell->env, &shell->turn_end);
    LIST_FOR_EACH (&shell->orphans, node) store_destroy(store_of(node));
}
