/* What the seed of a tiered run draws: settings, and the faults of the store. See cluster_tiers.h. */
#include "tests/sim/cluster/cluster.h"

#include "common/checked.h"

#define LATE_MAX_MS 1000 /* less than the 20 task intervals after which brokers expect no more of a failed call */

void tiers_draw(struct cluster *cluster)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    struct prng *prng = &tiers->prng;
    *tiers = (struct cluster_tiers){.is_on = true, .prng = sim_prng(cluster->sim, "tiers")};
    tiers->interval_ms = prng_range(prng, 100, 400);
    tiers->cache_bytes = INT64_C(32768) << prng_below(prng, 4);
    tiers->copiers = prng_range(prng, 1, 3);
    tiers->fault_mean_us = prng_chance(prng, 1, 5) ? 0 : prng_range(prng, 300, 4000) * SIM_MS;
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
    sim_store_faults(cluster->sim)->late_us = prng_range(prng, 0, LATE_MAX_MS) * SIM_MS;
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        struct workload_topic *topic = &cluster->workload.topics[t];
        topic->is_tiered = true;
        topic->local_retention_ms = prng_chance(prng, 1, 2) ? (int32_t)prng_range(prng, 1, 1000) : -2;
        topic->local_retention_bytes = topic->local_retention_ms < 0 ? (int32_t)prng_below(prng, 3) * 4000 + 1 : -2;
    }
    sim_store_faults(cluster->sim)->ignores_conditions = prng_chance(prng, 1, 3);
    tiers_watch_store(cluster);
}

void tiers_configure_node(const struct cluster *cluster, struct config *config)
{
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
                                        .ignores_conditions = faults->ignores_conditions};
    cluster->tiers.undo_at = 0;
}

static void spoil_store(struct cluster *cluster)
{
    struct prng *prng = &cluster->tiers.prng;
    struct sim_store_faults *faults = sim_store_faults(cluster->sim);
    uint64_t nodes = prng_chance(prng, 1, 2) ? SIM_STORE_EVERYBODY : UINT64_C(1) << prng_below(prng, cluster->node_count);
    switch (prng_below(prng, 8)) {
    case 0: faults->refused |= nodes; break;
    case 1: faults->unanswered |= nodes; break;
    case 2: faults->failing_percent = (uint32_t)prng_range(prng, 5, 60); break;
    case 3: faults->wrong_percent = (uint32_t)prng_range(prng, 5, 60); break;
    case 4: faults->forbidden |= 1u << (prng_chance(prng, 1, 2) ? STORE_DELETE : STORE_LIST); break;
    case 5:
    case 6: tiers_lose_object(cluster); break;
    default: faults->mean_us = prng_range(prng, 5, 100) * SIM_MS;
    }
    cluster->tiers.fault_count++;
}

void tiers_tick(struct cluster *cluster)
{
    struct cluster_tiers *tiers = &cluster->tiers;
    int64_t now_us = sim_now_us(cluster->sim);
    if (tiers->undo_at && (now_us >= tiers->undo_at || !cluster->injects)) mend_store(cluster);
    if (!cluster->injects || tiers->fault_mean_us == 0 || now_us < tiers->next_fault_at) return;
    spoil_store(cluster);
    tiers->undo_at = now_us + prng_range(&tiers->prng, 50, 2000) * SIM_MS;
    tiers->next_fault_at = now_us + prng_range(&tiers->prng, 0, 2 * tiers->fault_mean_us);
}
