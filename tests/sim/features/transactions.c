/* A run with transactions: what its seed draws, and its end. See txn_history.h. */
#include "tests/sim/cluster/faults_internal.h"
#include "tests/sim/workloads/txn_client.h"

#define STAGE_US    (60 * (int64_t)SIM_SECOND)
#define COMMITS_MIN 5 /* with fewer a run has shown nothing */

/* ---- drawing ------------------------------------------------------------------------------------------------------- */

/* Its topics come first, so its partitions have the numbers from 0. */
static void draw_transactions(struct cluster *cluster, struct prng *prng)
{
    struct txn_history *history = cluster->workload.txns = &cluster->txns;
    cluster->workload.client_count = TXN_IDS;
    cluster->workload.think_us = prng_range(prng, 20, 80) * SIM_MS;
    workload_add_topic(&cluster->workload, TXN_IDS)->is_transactional = true;
    workload_add_topic(&cluster->workload, 1)->is_transactional = true;
    ASSERT(cluster->workload.partition_count == TXN_PARTITIONS);
    if (prng_chance(prng, 1, 2)) cluster->segment_bytes = prng_range(prng, 1200, 3000);
    history->workload = &cluster->workload;
    history->on_request = plot_on_request;
    history->version = (int16_t)(prng_chance(prng, 3, 4) ? 2 : prng_below(prng, 2));
    history->first_epoch = (int16_t)(prng_chance(prng, 1, 2) ? INT16_MAX - prng_range(prng, 1, 12) : 0);
    history->timeout_ms = (int32_t)prng_range(prng, 500, 5000);
    history->id_expiration_ms = prng_chance(prng, 1, 6) ? (int32_t)prng_range(prng, 500, 3000) : 0;
    /* A short grace shows that no live transaction is taken for a hanging one. A long one shows that none hangs. */
    history->hanging_grace_ms = prng_chance(prng, 1, 4) ? (int32_t)prng_range(prng, 50, 500) : 0;
    history->mishap_percent = (uint32_t)prng_below(prng, 4) * 4;
    history->has_zombies = prng_chance(prng, 1, 2);
}

static void configure_transactions(const struct cluster_node *node, struct config *config)
{
    const struct txn_history *txns = &node->cluster->txns;
    config->values[CONFIG_TRANSACTION_STATE_LOG_NUM_PARTITIONS].number = 2;
    config->values[CONFIG_TRANSACTION_MAX_TIMEOUT_MS].number = txns->timeout_ms;
    config->values[CONFIG_TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS].number = 200;
    config->values[CONFIG_TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS].number = 300;
    if (txns->id_expiration_ms) config->values[CONFIG_TRANSACTIONAL_ID_EXPIRATION_MS].number = txns->id_expiration_ms;
    if (txns->hanging_grace_ms) config->values[CONFIG_TRANSACTION_HANGING_GRACE_MS].number = txns->hanging_grace_ms;
}

static void begin_txn_client(struct cluster *cluster, struct client *client)
{
    txn_client_begin(client);
    if (client->index == 0) txn_admin_begin(cluster, client);
}

static bool have_all_ids_committed(struct cluster *cluster, int64_t since_us)
{
    const struct txn_history *history = &cluster->txns;
    uint32_t ids = 0;
    for (uint32_t i = history->count; i-- > 0 && history->txns[i].began_us >= since_us;)
        if (history->txns[i].outcome == MODEL_COMMITTED) ids |= 1u << history->txns[i].id;
    return ids == (1u << TXN_IDS) - 1 || history->count == TXN_COUNT_MAX;
}

/* ---- the end ------------------------------------------------------------------------------------------------------- */

/* One part of the end, which each client goes through. */
struct stage {
    void (*begin)(struct cluster *cluster, struct client *client); /* optional */
    /* If not, it fails the verdict unless that is NULL. */
    bool (*is_over)(const struct txn_client *client, struct verdict *verdict);
    struct cluster *cluster;
};

static bool are_producers_idle(const struct txn_client *client, struct verdict *verdict)
{
    for (uint32_t id = 0; id < TXN_IDS; id++) {
        enum txn_step step = client->producers[id].step;
        if (step == STEP_DEAD || step == STEP_READY) continue;
        const char *wish = step == STEP_INITING ? "get an epoch" : step == STEP_WRITING ? "write" : "end its transaction";
        if (verdict) verdict_fail(verdict, "T-HANG", "a producer of id%u cannot %s", id, wish);
        return false;
    }
    return true;
}

/* Each client reads another replica. */
static void begin_final_records(struct cluster *cluster, struct client *client)
{
    for (uint32_t p = 0; p < TXN_PARTITIONS; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        struct node_ids replicas =
            image_replicas(&image_topic_by_id(cluster_newest_image(cluster), topic->id)->partitions[p - topic->first]);
        txn_reader_begin_final(&client->txns->readers[p], replicas.ids[client->index % replicas.count]);
    }
}

static bool are_records_read(const struct txn_client *client, struct verdict *verdict)
{
    for (const struct txn_reader *reader = client->readers; reader < client->readers + TXN_PARTITIONS; reader++) {
        if (reader->is_done) continue;
        if (verdict)
            verdict_fail(verdict, "T-HANG", "partition %u on node %d: a consumer stays at offset %lld; %lld of %lld are stable",
                         reader->partition, reader->final_node, (long long)reader->offset, (long long)reader->stable,
                         (long long)reader->high_watermark);
        return false;
    }
    return true;
}

static void begin_final_offsets(struct cluster *, struct client *client)
{
    for (uint32_t group = 0; group < TXN_GROUPS; group++) txn_offset_reader_begin_final(&client->txns->offset_readers[group]);
}

static bool are_offsets_read(const struct txn_client *client, struct verdict *verdict)
{
    for (uint32_t group = 0; group < TXN_GROUPS; group++) {
        if (client->offset_readers[group].is_done) continue;
        if (verdict) verdict_fail(verdict, "T-HANG", "the offsets of group%u do not become stable", group);
        return false;
    }
    return true;
}

static void begin_final_session(struct cluster *, struct client *client)
{
    txn_producer_begin_session(&client->txns->producers[client->index]);
}

static bool is_over_for_all(const struct stage *stage, struct verdict *verdict)
{
    const struct workload *workload = &stage->cluster->workload;
    for (uint32_t i = 0; i < workload->client_count; i++)
        if (!workload->clients[i]->txns || !stage->is_over(workload->clients[i]->txns, verdict)) return false;
    return true;
}

static bool has_stage_ended(void *context)
{
    const struct stage *stage = context;
    return stage->cluster->verdict.id || is_over_for_all(stage, NULL);
}

/* The new sessions come last: they would abort what the timeouts have to abort. */
static void read_transactions(struct cluster *cluster)
{
    struct stage stages[] = {{NULL, are_producers_idle, cluster},
                             {begin_final_records, are_records_read, cluster},
                             {begin_final_offsets, are_offsets_read, cluster},
                             {begin_final_session, are_producers_idle, cluster}};
    for (struct stage *stage = stages; stage < stages + sizeof stages / sizeof *stages; stage++) {
        for (uint32_t i = 0; stage->begin && i < cluster->workload.client_count; i++) stage->begin(cluster, cluster->workload.clients[i]);
        sim_wait(cluster->sim, has_stage_ended, stage, STAGE_US);
        if (cluster->verdict.id || !is_over_for_all(stage, &cluster->verdict)) return;
    }
    if (sim_mark_count(cluster->sim, "transactions: a hanging one was aborted") > 0)
        verdict_fail(&cluster->verdict, "T-HANG", "a broker aborted a transaction as hanging, though every write was verified");
    txn_history_check_final(&cluster->txns);
}

static void report_transactions(struct cluster *cluster, struct seed_run *run)
{
    const struct txn_counts *counts = &cluster->txns.counts;
    run->is_vacuous |= counts->commits < COMMITS_MIN || counts->aborts == 0;
    seed_count_work(run, "transactions committed", counts->commits, 1);
    seed_count_work(run, "transactions aborted", counts->aborts, 1);
    seed_count(run, "refusals of zombies", counts->fencings, 20);
    seed_count(run, "refusals after a timeout", counts->timeouts, 40);
    seed_count(run, "changes of the producer id", counts->new_producer_ids, 40);
    seed_count(run, "committed records read", counts->records_read, 4);
    seed_count(run, "aborted records skipped", counts->records_skipped, 4);
    seed_count(run, "offsets of transactions read", counts->offsets_read, 4);
    seed_count(run, "transactions described as open", counts->seen_open, 4);
    seed_count(run, "unstable offsets", counts->offsets_unstable, 20);
}

const struct sim_feature with_transactions = {
    "transactions",
    25,
    .has_coordinator = true,
    .draw = draw_transactions,
    .override = configure_transactions,
    .begin_client = begin_txn_client,
    .has_progressed = have_all_ids_committed,
    .read = read_transactions,
    .report = report_transactions,
};
