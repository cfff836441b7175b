/* The verbs of `skiff transactions` that ask partitions (KIP-664). A transaction hangs if it is open in a partition, and no coordinator has
 * that partition in the producer's transaction. */
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/admin/transactions_internal.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/table.h"
#include "common/checked.h"

#define MINUTE_MS             60000

/* One replica of a partition. */
struct asked_replica {
    const struct metadata_response *metadata;
    struct slice topic;
    int32_t partition, broker;
};

static bool check_replica_answer(struct txn_tool *t, const struct asked_replica *at, enum kafka_error error)
{
    return !error || txn_tool_check(t, TEXT_OF(t->tool.arena, "%.*s-%d", SLICE_ARG(at->topic), at->partition), error);
}

/* All topics, if the topic, the partition and the broker of the options exist. */
static const struct metadata_response *look_up_txn_options(struct txn_tool *t)
{
    const struct metadata_response *metadata = topic_lookup_all(&t->tool);
    if (!metadata) return NULL;
    const struct metadata_response_topics *topic = t->topic ? topic_lookup(metadata, slice_str(t->topic)) : NULL;
    if (t->topic && !topic) {
        tool_report_failure(&t->tool, "there is no topic %s, or you may not see it", t->topic);
        topic_lookup_suggest(&t->tool, metadata, t->topic);
    } else if (topic && t->partition >= topic->partitions_count) {
        tool_report_failure(&t->tool, "topic %s has no partition %lld: its last is %d", t->topic, (long long)t->partition,
                            topic->partitions_count - 1);
    } else if (t->broker >= 0 && !ids_contain(tool_node_ids(&t->tool), (int32_t)t->broker)) {
        tool_report_failure(&t->tool, "broker %lld does not serve: skiff node list shows the nodes", (long long)t->broker);
    } else {
        return metadata;
    }
    cli_set_error(KAFKA_RESOURCE_NOT_FOUND);
    return NULL;
}

static bool is_on_chosen_broker(const struct txn_tool *t, const struct metadata_response_partitions *partition)
{
    return t->broker < 0 || ids_contain(IDS_OF(partition->replica_nodes), (int32_t)t->broker);
}

/* Sets at->broker: that of --broker-id, otherwise the leader. */
static bool choose_asked_replica(struct txn_tool *t, struct asked_replica *at)
{
    const struct metadata_response_partitions *partition = topic_lookup_partition(at->metadata, at->topic, at->partition);
    if (!partition || !is_on_chosen_broker(t, partition))
        return TOOL_FAIL_AS(&t->tool, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "broker %lld has no replica of %.*s-%d", (long long)t->broker,
                            SLICE_ARG(at->topic), at->partition);
    at->broker = t->broker >= 0 ? (int32_t)t->broker : partition->leader_id;
    return at->broker >= 0 || check_replica_answer(t, at, client_judge(t->tool.client, KAFKA_LEADER_NOT_AVAILABLE, SLICE_NULL));
}

static bool find_named_replica(struct txn_tool *t, struct asked_replica *at)
{
    *at = (struct asked_replica){.metadata = look_up_txn_options(t), .topic = slice_str(t->topic), .partition = (int32_t)t->partition};
    return at->metadata && choose_asked_replica(t, at);
}

/* ---- producers ---- */

static const struct describe_producers_response_partitions *ask_replica_producers(struct txn_tool *t, struct asked_replica at)
{
    struct admin_partition partition = {.topic = at.topic, .index = at.partition};
    struct describe_producers_response_partitions *result;
    return check_replica_answer(t, &at, admin_describe_producers(t->tool.client, at.broker, partition, &result)) ? result : NULL;
}

static const struct describe_producers_response_active_producers *producer_open_at(const struct describe_producers_response_partitions *all,
                                                                                   int64_t start_offset)
{
    for (int32_t i = 0; i < all->active_producers_count; i++)
        if (all->active_producers[i].current_txn_start_offset == start_offset) return &all->active_producers[i];
    return NULL;
}

static void put_producer_epochs(struct txn_tool *t, const struct describe_producers_response_active_producers *producer)
{
    txn_tool_put(t, producer->producer_id);
    txn_tool_put(t, producer->producer_epoch);
    txn_tool_put(t, producer->coordinator_epoch);
}

bool txn_tool_describe_producers(struct txn_tool *t)
{
    struct asked_replica at;
    const struct describe_producers_response_partitions *all = find_named_replica(t, &at) ? ask_replica_producers(t, at) : NULL;
    for (int32_t i = 0; all && i < all->active_producers_count; i++) {
        const struct describe_producers_response_active_producers *producer = &all->active_producers[i];
        put_producer_epochs(t, producer);
        txn_tool_put(t, producer->last_sequence);
        txn_tool_put(t, producer->last_timestamp);
        txn_tool_put_optional(t, producer->current_txn_start_offset >= 0, producer->current_txn_start_offset);
    }
    return all != NULL;
}

/* ---- does it hang? ---- */

/* Without this check the transactions of a coordinator that is down would seem to hang. */
static bool check_all_coordinators_serve(struct txn_tool *t, const struct metadata_response *metadata, struct ids brokers)
{
    struct asked_replica at = {.topic = SLICE_LITERAL(COORDINATORS_OF_TRANSACTIONS)};
    const struct metadata_response_topics *topic = topic_lookup(metadata, at.topic);
    for (; topic && at.partition < topic->partitions_count; at.partition++)
        if (!ids_contain(brokers, topic->partitions[at.partition].leader_id))
            return check_replica_answer(t, &at,
                                        client_judge(t->tool.client, KAFKA_LEADER_NOT_AVAILABLE,
                                                     SLICE_LITERAL("it has no leader, so hanging transactions cannot be detected")));
    return true;
}

/* That no coordinator lists a producer proves nothing if its id, or a coordinator that is down, can be hidden from this user. */
static bool check_all_transactions_visible(struct txn_tool *t)
{
    struct client *client = t->tool.client;
    struct metadata_response_topics *topic = NULL;
    if (t->has_checked_rights) return true;
    enum kafka_error error = admin_describe_topic(client, CLIENT_ANY_NODE, SLICE_LITERAL(COORDINATORS_OF_TRANSACTIONS), &topic);
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        client_complain(client, "this user may not Describe the topic " COORDINATORS_OF_TRANSACTIONS);
    else if (topic)
        error = list_gaps_check_rights(client, CLIENT_ANY_NODE, ACL_TRANSACTIONAL_ID);
    if (error && !t->tool.command.kafka_name) return txn_tool_check(t, "cannot tell whether an open transaction hangs", error);
    if (error) cli_note(&t->tool.command, "these transactions may not hang: %s", client_reason(client));
    t->has_checked_rights = true;
    return true;
}

/* Sets *id if a coordinator has the partition in the producer's transaction. */
static bool find_transaction_owner(struct txn_tool *t, const struct asked_replica *at, int64_t producer_id, struct slice *id)
{
    struct ids brokers = tool_node_ids(&t->tool);
    bool is_listed = false;
    if (!check_all_coordinators_serve(t, at->metadata, brokers)) return false;
    for (int32_t b = 0; b < brokers.count; b++) {
        const struct list_transactions_response *listed = txn_tool_list(t, brokers.at[b], producer_id);
        if (!listed) return false;
        if (listed->transaction_states_count == 0) continue;
        is_listed = true;
        const struct describe_transactions_response_transaction_states *state =
            txn_tool_describe(t, brokers.at[b], listed->transaction_states->transactional_id);
        if (!state) return false;
        for (int32_t i = 0; i < state->topics_count; i++)
            if (slice_equal(state->topics[i].topic, at->topic) && ids_contain(IDS_OF(state->topics[i].partitions), at->partition))
                *id = state->transactional_id;
    }
    return is_listed || check_all_transactions_visible(t);
}

struct hang_verdict {
    bool hangs;
    struct slice owner; /* the transactional id that will end it; null: none */
};

/* Asks the partition again at the end: the coordinator also knows nothing of a transaction that has just ended. */
static bool judge_open_transaction(struct txn_tool *t, struct asked_replica at,
                                   const struct describe_producers_response_active_producers *producer, struct hang_verdict *verdict)
{
    *verdict = (struct hang_verdict){0};
    if (!find_transaction_owner(t, &at, producer->producer_id, &verdict->owner)) return false;
    if (!slice_is_null(verdict->owner)) return true;
    const struct describe_producers_response_partitions *now = ask_replica_producers(t, at);
    verdict->hangs = now && producer_open_at(now, producer->current_txn_start_offset);
    return now != NULL;
}

static bool list_hanging_of_partition(struct txn_tool *t, struct asked_replica at)
{
    const struct describe_producers_response_partitions *all = choose_asked_replica(t, &at) ? ask_replica_producers(t, at) : NULL;
    for (int32_t i = 0; all && i < all->active_producers_count; i++) {
        const struct describe_producers_response_active_producers *producer = &all->active_producers[i];
        int64_t silent_ms = env_wall_ms(client_env(t->tool.client)) - max_i64(producer->last_timestamp, 0);
        struct hang_verdict verdict;
        if (producer->current_txn_start_offset < 0 || silent_ms <= (t->silent_ms >= 0 ? t->silent_ms : t->timeout_minutes * MINUTE_MS))
            continue;
        if (!judge_open_transaction(t, at, producer, &verdict)) return false;
        if (!verdict.hangs) continue;
        NAMES_ADD(&t->cells, "%.*s", SLICE_ARG(at.topic));
        txn_tool_put(t, at.partition);
        put_producer_epochs(t, producer);
        txn_tool_put(t, producer->current_txn_start_offset);
        txn_tool_put(t, producer->last_timestamp);
        txn_tool_put(t, silent_ms / MINUTE_MS);
    }
    return all != NULL;
}

bool txn_tool_find_hanging(struct txn_tool *t)
{
    const struct metadata_response *metadata = look_up_txn_options(t);
    for (int32_t i = 0; metadata && i < metadata->topics_count; i++) {
        const struct metadata_response_topics *topic = &metadata->topics[i];
        if (t->topic && !slice_equal_str(topic->name, t->topic)) continue;
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            if (t->partition >= 0 ? p != t->partition : !is_on_chosen_broker(t, &topic->partitions[p])) continue;
            struct arena_mark answers = arena_mark(client_arena(t->tool.client));
            if (!list_hanging_of_partition(t, (struct asked_replica){.metadata = metadata, .topic = topic->name, .partition = p}))
                return false;
            arena_rewind(client_arena(t->tool.client), answers);
        }
    }
    return metadata != NULL;
}

/* ---- abort ---- */

/* Finds the producer for --start-offset. A transaction that does not hang could still commit in its other partitions, so only Kafka's name
 * aborts it here. */
static bool identify_aborted_producer(struct txn_tool *t, struct asked_replica at)
{
    const struct describe_producers_response_partitions *all = ask_replica_producers(t, at);
    if (!all) return false;
    const struct describe_producers_response_active_producers *producer = producer_open_at(all, t->start_offset);
    struct hang_verdict verdict = {.hangs = true};
    if (producer && !t->tool.command.kafka_name && !judge_open_transaction(t, at, producer, &verdict)) return false;
    struct slice owner = table_printable(t->tool.arena, verdict.owner);
    if (owner.n > 0)
        return TOOL_FAIL(&t->tool, "that transaction does not hang, and may still commit elsewhere. To abort all of it: %s %.*s",
                         txn_tool_is_verb(t) ? "skiff txn terminate" : "forceTerminateTransaction --transactional-id", SLICE_ARG(owner));
    if (!producer || !verdict.hangs)
        return TOOL_FAIL_AS(&t->tool, KAFKA_RESOURCE_NOT_FOUND,
                            "no open transaction begins at offset %lld of %s-%d: %s shows those that are open", (long long)t->start_offset,
                            t->topic, at.partition, txn_tool_is_verb(t) ? "skiff txn producers" : "describe-producers");
    t->producer_id = producer->producer_id;
    t->producer_epoch = producer->producer_epoch;
    t->coordinator_epoch = producer->coordinator_epoch;
    return true;
}

bool txn_tool_abort(struct txn_tool *t)
{
    struct tool *tool = &t->tool;
    struct asked_replica at;
    if (!find_named_replica(t, &at) || (t->start_offset >= 0 && !identify_aborted_producer(t, at))) return false;
    if (txn_tool_is_verb(t) && !t->is_confirmed &&
        !confirm(&tool->command, tool->client,
                 "abort the transaction of producer %lld in %s-%d; read_committed consumers never get its records",
                 (long long)t->producer_id, t->topic, at.partition))
        return false;
    t->is_confirmed = true;
    enum kafka_error error =
        admin_abort_transaction(tool->client, at.broker, (struct admin_partition){.topic = at.topic, .index = at.partition}, t->producer_id,
                                (int16_t)t->producer_epoch, (int32_t)max_i64(t->coordinator_epoch, 0));
    if (!check_replica_answer(t, &at, error)) return false;
    if (txn_tool_is_verb(t))
        tool_print(tool, "Aborted the transaction at offset %lld of %s-%d.\n", (long long)t->start_offset, t->topic, at.partition);
    tool_put_result(tool, "topic", t->topic, "aborted");
    return true;
}
