/* DescribeTransactions, ListTransactions and DescribeProducers, each about the newest transaction of an id that has written a record.
 *
 *   T-VIEW  they show no older epoch than that of the record, and no commit that nobody asked for
 *
 * If they do not show the transaction as open before its producer asks to commit, it counts as aborted, and T-ATOM holds it to that. */
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/workloads/poller.h"
#include "tests/sim/workloads/txn_client.h"

#define PAUSE_US (100L * SIM_MS)

struct txn_admin {
    struct poller poller;
    struct cluster *cluster;
    struct coordinator_key ids[TXN_IDS];
    /* What the request under way is about. */
    struct model_txn *txn;
    const struct model_write *write;
    struct slice topic;
    int32_t partition, leader_epoch;
};

static bool choose_write(struct txn_admin *admin, uint32_t id)
{
    struct txn_history *history = &admin->cluster->txns;
    for (uint32_t number = history->count; number-- > 0;) {
        struct model_txn *txn = admin->txn = &history->txns[number];
        for (admin->write = txn->writes; txn->id == id && admin->write < txn->writes + txn->write_count; admin->write++)
            if (admin->write->record_count > 0 && admin->write->base_offset >= 0) return true;
    }
    return false;
}

static void step_txn_admin(struct poller *poller)
{
    struct txn_admin *admin = CONTAINER_OF(poller, struct txn_admin, poller);
    const uint32_t id = poller_draw(poller, TXN_IDS), what = poller_draw(poller, 3);
    if (!choose_write(admin, id) || !poller_find(poller, &admin->ids[id])) return;
    const struct workload_topic *topic = workload_topic_of(&admin->cluster->workload, admin->write->target);
    const struct checker_partition *state = &admin->cluster->checker.partitions[admin->write->target];
    struct coordinator_key *key = poller_draw(poller, 3) ? &admin->ids[id] : NULL;
    struct slice name = txn_key_name(id);
    admin->topic = slice_str(topic->name);
    admin->partition = (int32_t)(admin->write->target - topic->first);
    admin->leader_epoch = state->leader_epoch;
    struct describe_producers_request_topics wanted = {admin->topic, &admin->partition, 1};
    if (what == 0)
        poller_send(poller, key, API_DESCRIBE_TRANSACTIONS, 0, &(struct describe_transactions_request){&name, 1});
    else if (what == 1)
        poller_send(poller, key, API_LIST_TRANSACTIONS, 2,
                    &(struct list_transactions_request){.duration_filter = -1, .transactional_id_pattern = name});
    else if (state->leader >= 0)
        poller_send_to(poller, state->leader, API_DESCRIBE_PRODUCERS, 0, &(struct describe_producers_request){&wanted, 1});
}

static void fail_view(const struct txn_admin *admin, const char *what)
{
    verdict_fail(&admin->cluster->verdict, "T-VIEW", "after transaction %u of id%u has written, %s shows %s", admin->txn->number,
                 admin->txn->id, api_name(admin->poller.call.call.api_key), what);
}

static void learn_whether_open(struct txn_admin *admin, bool is_open)
{
    struct txn_history *history = &admin->cluster->txns;
    history->counts.seen_open += is_open;
    if (!is_open && !admin->txn->is_commit_asked)
        txn_history_learn(history, admin->txn, MODEL_ABORTED, api_name(admin->poller.call.call.api_key));
}

/* Returns whether they are those of the transaction. */
static bool check_producer(const struct txn_admin *admin, int64_t producer_id, int32_t epoch)
{
    if (producer_id == admin->txn->producer_id && epoch < admin->txn->epoch) fail_view(admin, "an older epoch");
    return producer_id == admin->txn->producer_id && epoch == admin->txn->epoch;
}

/* Returns whether the state is that of an open transaction. */
static bool check_state(const struct txn_admin *admin, struct slice state)
{
    const struct txn_history *history = &admin->cluster->txns;
    bool may_commit = false;
    for (const struct model_txn *txn = admin->txn; txn < history->txns + history->count; txn++)
        may_commit |= txn->id == admin->txn->id && txn->is_commit_asked;
    if (!may_commit && (slice_equal_str(state, "PrepareCommit") || slice_equal_str(state, "CompleteCommit")))
        fail_view(admin, "a commit that nobody asked for");
    return slice_equal_str(state, "Ongoing");
}

static void on_described(struct txn_admin *admin, const struct describe_transactions_response *response)
{
    const struct describe_transactions_response_transaction_states *found = response->transaction_states;
    uint32_t partitions = 0;
    if (poller_must_retry(&admin->poller, found->error_code)) return;
    if (found->error_code && (found->error_code != KAFKA_TRANSACTIONAL_ID_NOT_FOUND || !admin->cluster->txns.id_expiration_ms))
        fail_view(admin, kafka_error_name(found->error_code));
    for (int32_t i = 0; i < found->topics_count; i++)
        if (slice_equal(found->topics[i].topic, admin->topic))
            partitions |= member_set_of(found->topics[i].partitions, found->topics[i].partitions_count);
    const bool is_same = !found->error_code && check_producer(admin, found->producer_id, found->producer_epoch);
    learn_whether_open(admin, check_state(admin, found->transaction_state) && is_same && (partitions >> admin->partition & 1));
}

static void on_listed(struct txn_admin *admin, const struct list_transactions_response *response)
{
    const struct list_transactions_response_transaction_states *found = response->transaction_states;
    if (response->transaction_states_count == 0) return;
    if (response->transaction_states_count > 1 || !slice_equal(found->transactional_id, txn_key_name(admin->txn->id)))
        fail_view(admin, "ids that do not match");
    learn_whether_open(admin, check_state(admin, found->transaction_state) && found->producer_id == admin->txn->producer_id);
}

/* Any replica responds, and only the leader is sure to have the record. */
static void on_producers(struct txn_admin *admin, const struct describe_producers_response *response)
{
    const struct describe_producers_response_partitions *found = response->topics->partitions;
    const struct model_write *write = admin->write;
    bool is_open = false;
    if (found->error_code || admin->cluster->checker.partitions[write->target].leader_epoch != admin->leader_epoch) return;
    if (write->base_offset < admin->cluster->workload.history.partitions[write->target].trim_asked) return;
    for (int32_t i = 0; i < found->active_producers_count; i++) {
        const struct describe_producers_response_active_producers *producer = &found->active_producers[i];
        is_open |= check_producer(admin, producer->producer_id, producer->producer_epoch) && producer->current_txn_start_offset >= 0 &&
                   producer->current_txn_start_offset <= write->base_offset;
    }
    learn_whether_open(admin, is_open);
}

static void on_txn_admin_response(struct poller *poller, int16_t api_key, const void *response)
{
    struct txn_admin *admin = CONTAINER_OF(poller, struct txn_admin, poller);
    if (!response) return;
    if (api_key == API_DESCRIBE_TRANSACTIONS) on_described(admin, response);
    if (api_key == API_LIST_TRANSACTIONS) on_listed(admin, response);
    if (api_key == API_DESCRIBE_PRODUCERS) on_producers(admin, response);
}

void txn_admin_begin(struct cluster *cluster, struct client *client)
{
    struct txn_admin *admin = mem_alloc(sizeof *admin);
    *admin = (struct txn_admin){{step_txn_admin, on_txn_admin_response, .pause_us = PAUSE_US}, .cluster = cluster};
    for (uint32_t id = 0; id < TXN_IDS; id++)
        admin->ids[id] = (struct coordinator_key){(const char *)txn_key_name(id).p, .is_transactional = true};
    poller_start(&admin->poller, client, CONNECTION_TXN_ADMIN);
}
