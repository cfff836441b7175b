/* DescribeTransactions and ListTransactions: the committed state of the ids that this broker coordinates. */
#include "broker/coordinators/transactions/producer_search.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/handler.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/pattern.h"

#include <stdlib.h>

#define LIST_PATTERN_STEPS_MAX 50000000 /* some tenths of a second of the loop */

/* ---- DescribeTransactions ---- */

static void describe_transaction(struct call *call, struct slice id, struct describe_transactions_response_transaction_states *to)
{
    enum kafka_error error = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    const struct txn_value *value = call_may(call, id) ? txn_coordinator_find(call->dispatch->transactions, id, &error) : NULL;
    to->error_code = error;
    to->transactional_id = id;
    to->transaction_state = slice_str(value ? txn_state_name(value->state) : "");
    if (!value) return;
    to->transaction_timeout_ms = value->timeout_ms;
    to->transaction_start_time_ms = value->started_ms;
    to->producer_id = value->producer.id;
    to->producer_epoch = value->producer.epoch;
    to->topics = arena_calloc(&call->arena, value->partition_count, sizeof *to->topics);
    for (size_t at = 0; at < value->partition_count;) {
        size_t count = txn_value_run(value, at);
        /* The name is copied so that it counts against the limit of an answer. */
        if (access_would_allow(&call->access, ACL_DESCRIBE, ACL_TOPIC, value->partitions[at].topic))
            to->topics[to->topics_count++] = (struct describe_transactions_response_topics){
                arena_copy(&call->arena, value->partitions[at].topic), txn_value_numbers(value, at, count, &call->arena), (int32_t)count};
        at += count;
    }
}

enum request_progress handle_describe_transactions(struct call *call, const void *message)
{
    const struct describe_transactions_request *request = message;
    struct describe_transactions_response response = {.transaction_states_count = request->transactional_ids_count};
    size_t count = (size_t)request->transactional_ids_count;
    if (!call_has_room(call, count, sizeof *response.transaction_states)) return call_refuse_too_much(call);
    response.transaction_states = arena_calloc(&call->arena, count, sizeof *response.transaction_states);
    for (size_t i = 0; i < count; i++) {
        describe_transaction(call, request->transactional_ids[i], &response.transaction_states[i]);
        if (call_is_too_much(call)) return call_refuse_too_much(call);
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- ListTransactions ---- */

struct txn_listing {
    struct call *call;
    const struct list_transactions_request *request; /* with its producer ids sorted */
    unsigned states;                                 /* a bit for each that is wanted */
    int64_t started_before_ms;
    struct pattern *pattern;
    struct list_transactions_response response;
    size_t capacity;
};

static int compare_listed_producers(const void *left, const void *right)
{
    const int64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static void read_state_filters(struct txn_listing *listing)
{
    const struct list_transactions_request *request = listing->request;
    struct list_transactions_response *response = &listing->response;
    response->unknown_state_filters = arena_calloc(&listing->call->arena, (size_t)request->state_filters_count, sizeof(struct slice));
    listing->states = request->state_filters_count == 0 ? ~0u : 0;
    for (int32_t i = 0; i < request->state_filters_count; i++) {
        enum txn_state state = TXN_EMPTY;
        while (state < TXN_STATE_COUNT && !slice_equal_str(request->state_filters[i], txn_state_name(state))) state++;
        if (state == TXN_STATE_COUNT) response->unknown_state_filters[response->unknown_state_filters_count++] = request->state_filters[i];
        listing->states |= 1u << state;
    }
    listing->states &= ~(1u << TXN_DEAD);
}

static enum kafka_error read_txn_filters(struct txn_listing *listing)
{
    const struct list_transactions_request *request = listing->request;
    char reason[PATTERN_REASON_MAX];
    read_state_filters(listing);
    if (request->producer_id_filters_count > 0)
        qsort(request->producer_id_filters, (size_t)request->producer_id_filters_count, sizeof(int64_t), compare_listed_producers);
    listing->started_before_ms =
        request->duration_filter < 0 ? INT64_MAX : saturating_add_i64(env_wall_ms(listing->call->dispatch->env), -request->duration_filter);
    if (request->transactional_id_pattern.n == 0) return KAFKA_NONE;
    listing->pattern = pattern_create(request->transactional_id_pattern, reason);
    return listing->pattern ? KAFKA_NONE : KAFKA_INVALID_REGULAR_EXPRESSION;
}

static bool passes_txn_filters(const struct txn_listing *listing, const struct txn_value *value)
{
    size_t count = (size_t)listing->request->producer_id_filters_count;
    if (!(listing->states & 1u << value->state) || value->started_ms >= listing->started_before_ms) return false;
    return count == 0 ||
           bsearch(&value->producer.id, listing->request->producer_id_filters, count, sizeof(int64_t), compare_listed_producers);
}

static void list_transaction(struct txn_listing *listing, const struct txn_entry *entry)
{
    struct list_transactions_response *response = &listing->response;
    ARRAY_GROW(response->transaction_states, response->transaction_states_count, listing->capacity, 16);
    response->transaction_states[response->transaction_states_count++] = (struct list_transactions_response_transaction_states){
        entry->id, entry->value.producer.id, slice_str(txn_state_name(entry->value.state))};
}

/* An expression that would keep the loop busy for long counts as invalid. */
static enum kafka_error list_txn_shard(struct txn_listing *listing, const struct txn_shard *shard)
{
    struct pattern *pattern = listing->pattern;
    MAP_FOR_EACH (&shard->entries, const struct txn_entry, entry) {
        if (!passes_txn_filters(listing, &entry->value)) continue;
        if (!listing->request->skiff_include_offices && !call_may_see(listing->call, entry->id)) continue;
        if (pattern && pattern_steps(pattern) + pattern_size(pattern) * entry->id.n > LIST_PATTERN_STEPS_MAX)
            return KAFKA_INVALID_REGULAR_EXPRESSION;
        if (!pattern || pattern_matches(pattern, entry->id)) list_transaction(listing, entry);
    }
    return KAFKA_NONE;
}

enum request_progress handle_list_transactions(struct call *call, const void *message)
{
    const struct txn_coordinator *coordinator = call->dispatch->transactions;
    struct txn_listing listing = {.call = call, .request = message};
    enum kafka_error error = txn_coordinator_check_all(coordinator);
    uint32_t position = 0;
    /* A broker takes an id that is missing in this answer for proof that a transaction hangs. So it gets all of them, or an error. */
    if (listing.request->skiff_include_offices && !access_allows_cluster(&call->access, ACL_CLUSTER_ACTION))
        return call_deny(call, message, ACL_CLUSTER);
    if (!error) error = read_txn_filters(&listing);
    for (const struct txn_shard *shard; !error && (shard = txn_coordinator_next(coordinator, &position));)
        error = list_txn_shard(&listing, shard);
    listing.response.error_code = error;
    if (error) listing.response.transaction_states_count = listing.response.unknown_state_filters_count = 0;
    if (!error && listing.request->skiff_include_offices)
        producer_search_name_offices(txn_coordinator_shell(coordinator), &call->arena, &listing.response);
    call_respond(call, &listing.response);
    mem_free(listing.response.transaction_states);
    pattern_destroy(listing.pattern);
    return REQUEST_DONE;
}
