/* What the seed of a tiered run draws: settings, and the faults of the store. See features/tiers.h. */
#include "tests/sim/cluster/faults_internal.h"

#include "common/checked.h"

#define LATE_MAX_MS 1000 /* less than the 20 task intervals after which brokers expect no more of a failed call */

static enum sim_checksums draw_checksums(struct prng *prng)
{
    return prng_chance(prng, 1, 2) ? SIM_CHECKSUMS_VERIFIED : (enum sim_checksums)prng_below(prng, SIM_CHECKSUMS_KINDS);
}

static void draw_tiers(struct cluster *cluster, struct prng *prng)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    tiers->prng = sim_prng(cluster->sim, "store");
    tiers->interval_ms = prng_range(prng, 100, 400);
    /* A dozen readers of transactions jump about, and each chunk that they leave stays for 2 s: a cache of one chunk would take minutes. */
    tiers->cache_bytes = INT64_C(32768) << prng_range(prng, cluster->workload.txns ? 2 : 0, 3);
    if (cluster_has(cluster, WITH(SHARDS))) tiers->cache_bytes *= 4; /* shards divide it, and each part must hold several indexes */
    tiers->copiers = prng_range(prng, 1, 3);
    tiers->fault_mean_us = prng_chance(prng, 1, 5) ? 0 : prng_range(prng, 300, 4000) * SIM_MS;
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
    sim_store_faults(cluster->sim)->late_us = prng_range(prng, 0, LATE_MAX_MS) * SIM_MS;
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        struct workload_topic *topic = &cluster->workload.topics[t];
        topic->is_tiered = t == 0 || prng_chance(prng, 3, 4);
        topic->local_retention_ms = prng_chance(prng, 1, 2) ? (int32_t)prng_range(prng, 1, 1000) : -2;
        topic->local_retention_bytes = topic->local_retention_ms < 0 ? (int32_t)prng_below(prng, 3) * 4000 + 1 : -2;
    }
    sim_store_faults(cluster->sim)->ignores_conditions = prng_chance(prng, 1, 3);
    sim_store_faults(cluster->sim)->checksums = draw_checksums(&tiers->prng);
    tiers_watch_store(cluster);
}

static void configure_tiers(const struct cluster_node *node, struct config *config)
{
    const struct cluster *cluster = node->cluster;
    static const char lines[] = "remote.log.storage.system.enable=true\nremote.log.storage.url=s3://simulated\n";
    enum err err = config_load(config, "simulated", slice_str(lines));
    ASSERT(err == ERR_OK);
    config->values[CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS].number = cluster->tiers.interval_ms;
    config->values[CONFIG_REMOTE_LOG_CACHE_BYTES].number = cluster->tiers.cache_bytes;
    config->values[CONFIG_REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE].number = cluster->tiers.copiers;
    config->values[CONFIG_REMOTE_FETCH_MAX_WAIT_MS].number = 50; /* the producers' requests wait behind a fetch on the connection */
}

static void mend_store(struct cluster *cluster)
{
    struct sim_store_faults *faults = sim_store_faults(cluster->sim);
    *faults = (struct sim_store_faults){.least_us = 500,
                                        .mean_us = SIM_MS,
                                        .timeout_us = faults->timeout_us,
                                        .late_us = faults->late_us,
                                        .ignores_conditions = faults->ignores_conditions,
                                        .checksums = faults->checksums};
    cluster->tiers.undo_at = 0;
}

static void spoil_store(struct cluster *cluster)
{
    struct prng *prng = &cluster->faults;
    struct sim_store_faults *faults = sim_store_faults(cluster->sim);
    uint64_t nodes = prng_chance(prng, 1, 2) ? SIM_STORE_EVERYBODY : UINT64_C(1) << prng_below(prng, cluster->node_count);
    static const char *const names[] = {"store refuses",         "store hangs",       "store fails",
                                        "store flips bits",      "store forbids",     "store loses an object",
                                        "store loses an object", "store is replaced", "store is slow"};
    const uint64_t kind = prng_below(prng, sizeof names / sizeof *names);
    faults_tell(cluster, names[kind], NULL);
    switch (kind) {
    case 0: faults->refused |= nodes; break;
    case 1: faults->unanswered |= nodes; break;
    case 2: faults->failing_percent = (uint32_t)prng_range(prng, 5, 60); break;
    case 3: faults->wrong_percent = (uint32_t)prng_range(prng, 5, 60); break;
    case 4: faults->forbidden |= 1u << (prng_chance(prng, 1, 2) ? STORE_DELETE : STORE_LIST); break;
    case 5:
    case 6: tiers_lose_object(cluster); break;
    case 7: faults->checksums = draw_checksums(prng); break;
    default: faults->mean_us = prng_range(prng, 5, 100) * SIM_MS;
    }
    cluster->tiers.fault_count++;
}

static void tick_store(struct cluster *cluster)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    int64_t now_us = sim_now_us(cluster->sim);
    if (tiers->undo_at && (now_us >= tiers->undo_at || !cluster->injects)) mend_store(cluster);
    if (!cluster->injects || tiers->fault_mean_us == 0 || now_us < tiers->next_fault_at) return;
    if (faults_allow(cluster, "store")) spoil_store(cluster);
    tiers->undo_at = now_us + prng_range(&tiers->prng, 50, 2000) * SIM_MS;
    tiers->next_fault_at = now_us + prng_range(&tiers->prng, 0, 2 * tiers->fault_mean_us);
}

static void report_tiers(struct cluster *cluster, struct seed_run *run)
{
    seed_count_work(run, "segments copied", sim_mark_count(cluster->sim, "a segment was copied"), 4);
    seed_count(run, "compacted segments copied again", sim_mark_count(cluster->sim, "a compacted segment was copied again"), 20);
    seed_count(run, "reads from the store", sim_mark_count(cluster->sim, "records were read from the object store"), 4);
    seed_count(run, "replicas that began at the store's end", sim_mark_count(cluster->sim, "a replica began where the object store ends"),
               20);
    seed_count(run, "chunks found without a download", sim_mark_count(cluster->sim, "a chunk was found without a download"), 30);
    seed_count(run, "sweeps that found orphans", sim_mark_count(cluster->sim, "a sweep found orphans"), 20);
    seed_count(run, "faults of the store", cluster->tiers.fault_count, 8);
    seed_count(run, "objects lost", cluster->tiers.loss_count, 20);
    seed_count(run, "manifests rebuilt", sim_mark_count(cluster->sim, "a leader rebuilt a manifest"), 40);
    seed_count(run, "calls that took effect after their end", sim_mark_count(cluster->sim, "store: a call took effect after its end"), 20);
    /* Among all features and faults, hundreds of seeds can pass without this. */
    if (cluster->fault_counts[FAULT_UNCLEAN] > 0 && (cluster->options->with & WITH(TIERS)))
        seed_count(run, "times a new leader lacked stored records",
                   sim_mark_count(cluster->sim, "a new leader lacked records of the object store"), 5);
}

const struct sim_feature with_tiers = {
    "tiers",
    30,
    .draw = draw_tiers,
    .configure = configure_tiers,
    .tick = tick_store,
    .look = tiers_look,
    .finish = tiers_finish,
    .report = report_tiers,
};
